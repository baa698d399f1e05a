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
/* By the log clock. It is longer than RECEIPT_QUIET_NS, so an origin that lives confirms first. */
#define HELD_ORPHAN_MS 5000
/* For so long after a change of leader, or a break of the link to it, a client that closes its
 * connection confirms nothing: it may have dropped its job since another request has failed. */
#define HELD_FAILOVER_MS 3000

/* Whether this node's clients get their elements at least once: the setting, and the cluster's feature
 * level allows it. */
bool node_holds_pops(const struct node *node);
/* How many elements the store holds, for the clients of all nodes. */
uint64_t node_count_held(const struct node *node);
/* Confirms or returns a held pop of this node: clients_owner.on_receipt. */
void node_on_receipt(void *context, struct client_receipt receipt, enum receipt_outcome outcome);
/* Begins HELD_FAILOVER_MS. */
void node_held_on_failover(struct node *node);
/* Counts elements that the store has returned: kv_observer.on_return. */
void node_on_return(void *context, uint32_t elements, bool is_lost);

/* -- For blocking/ ----------------------------------------------------------------------------- */

/* Queues the return of all held pops of this node, after the releases that are queued already. */
void held_return_own(struct node *node);
/* Logs the return of as many orphans as the turn's batch can take. */
void held_return_orphans(struct node *node);
