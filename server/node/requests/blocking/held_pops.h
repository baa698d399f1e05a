/* "Pops": "at-least-once". The store holds what a blocking pop has taken (kv/held.h) until one of
 * three releases is logged:
 *
 *   - The origin *confirms* the delivery when its client has got the reply
 *     (server/client/redis/receipts.h). The leader lets that ride on its next entry, so it costs no
 *     flush. Only after HELD_CONFIRM_MS without any write does it make an entry for it.
 *   - The origin *returns* the elements if the client has not got the reply. It also returns all its
 *     held pops after it has received a snapshot, since it may have seen none of them.
 *   - The leader returns the elements of an *orphan*: a pop that is HELD_ORPHAN_MS old, and whose origin
 *     is gone or cannot deliver (leader_queue.h).
 *
 * An origin registers a release like an op that puts elements back (blocked_clients.h), so it outlasts
 * a failover. The first release in the log counts. If that is a return, and the client has got the
 * reply all the same, the element comes twice.
 *
 * The origin's setting decides whether a pop is held, each time that it registers the client. All
 * nodes release held pops, whatever their setting. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/client/client.h"

struct node;

#define HELD_CONFIRM_MS 100
/* The leader puts back the elements of a held pop of this age, by the log clock, if the client's
 * node is gone or cannot deliver. It is longer than RECEIPT_QUIET_NS, so a healthy node confirms
 * the delivery first. */
#define HELD_ORPHAN_MS 5000
/* For this long after a change of leader, or a break of the link to the leader, a client's
 * disconnect does not count as delivery of its held pops. The client may have dropped its job
 * because another of its requests failed. */
#define HELD_FAILOVER_MS 3000

/* Whether blocking pops of this node's clients are delivered at least once: "Pops" is set so, and
 * the cluster's feature level allows it. */
bool node_holds_pops(const struct node *node);
/* How many popped elements the store keeps until their delivery is confirmed, for the clients of
 * all nodes. */
uint64_t node_count_held(const struct node *node);
/* Called when it is known whether a client has got the reply of a held pop
 * (clients_owner.on_receipt). Asks the leader to confirm the delivery, or to put the elements
 * back. */
void node_on_receipt(void *context, struct client_receipt receipt, enum receipt_outcome outcome);
/* Notes a failover: for the next HELD_FAILOVER_MS, a client's disconnect does not count as delivery
 * of its held pops. */
void node_held_on_failover(struct node *node);
/* Counts the elements of a held pop that the store has put back into their key:
 * kv_observer.on_return. */
void node_on_return(void *context, uint32_t elements, bool is_lost);

/* -- For blocking/ ----------------------------------------------------------------------------- */

/* Asks the leader to put back the elements of all held pops of this node's clients. Releases that
 * are already queued go first. */
void held_return_own(struct node *node);
/* On the leader: puts back the elements of old held pops whose client's node is gone or cannot
 * deliver. Logs as many as fit into the turn's batch. */
void held_return_orphans(struct node *node);
