/* Requests of clients: the node answers, refuses or forwards them, or lets them wait. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/client/client.h"
#include "server/entry.h"

struct node;

/* The part of the node that has a connection's unanswered requests: client_holder(). Each part
 * answers in the order of the requests, but knows nothing of the other parts. So only one part at a
 * time may have requests of a connection. */
enum node_holder {
    HOLDER_LOG,            /* this node leads: pending.c */
    HOLDER_LEADER,         /* forwarded to the leader: sender.c */
    HOLDER_STORE,          /* reads: read_index.c */
    HOLDER_SCRIPTS,        /* scripts that ran here before the rest of the turn: eval.c */
    HOLDER_LEADER_SCRIPTS, /* forwarded scripts, which have their own lane */
    HOLDER_DEPOSED,        /* this node led when it took them, and takes no more: step_down.c */
    HOLDER_REFUSER,        /* the same, and it has not kept all of them */
};

/* The size of the answer to a read, for clients_owner.value_size. Never too small: it includes
 * values that a pending write of this client may leave. */
uint32_t node_value_size(void *context, const struct client *client, struct request *request);
enum client_verdict node_on_request(void *context, struct client *client,
                                    const struct request *request);
/* Whether every node serves this client. Others have to find the leader. */
bool node_serves(const struct node *node, const struct client *client);
/* The leader's "HOST PORT" for clients, or NULL if it is unknown. Borrowed until the next call. */
const char *node_leader_address(struct node *node);
/* Refuses the request: now, or after the requests before it. `counter` counts refusals. */
enum client_verdict node_refuse(struct client *client, const struct request *request,
                                enum reply_error error, const char *text, uint64_t *counter);
/* Returns why the disks have no room for `size` more bytes in the turn's batch, or NULL if they have. */
const char *node_why_no_room(const struct node *node, size_t size);
/* The bytes of all commands that were taken and have not committed. */
uint64_t node_bytes_ahead(const struct node *node);
/* Returns why the command cannot enter the log now, or NULL if it can. `cost` is the cost of its
 * calls. The first leaves out the limits that pass as entries commit. */
const char *node_why_no_space(const struct node *node, const struct kv_record *record,
                              const struct kv_cost *cost);
const char *node_why_full(const struct node *node, const struct kv_record *record,
                          const struct kv_cost *cost, enum reply_error *error);
/* Adds the call of a wait to the turn's batch. Returns false if it cannot. Then `no_space` says what
 * is full, which may last for any time; NULL: try again in a later turn. */
bool node_log_own(struct node *node, const struct kv_record *record, const char **no_space);
/* Whether this node has just become the leader, and does not know yet whether a majority has room
 * for an entry. If so, hold the request (CLIENT_HELD). node_retry_held_writes() offers it again
 * once that is known. */
bool node_awaits_room(struct node *node);
void node_retry_held_writes(struct node *node);
/* The longest answer: half of ClientMemoryBytes, up to 2 GiB; at least OutputBytes. */
uint64_t node_reply_max(const struct node *node);
/* Whether the cluster may have nodes that send no signs of life during so much work (kv/op/work.h). */
bool node_stalls_older(const struct node *node, uint64_t work);
extern const char node_too_much_for_older[]; /* the error */
/* Lets the call of a client that waits ask for fewer elements, as long as it would be refused. */
void node_ask_for_less(const struct node *node, struct kv_op *op);
/* Sets the cluster's identity, and passes it to the links. */
void node_set_identity(struct node *node, const struct cluster_identity *identity);
