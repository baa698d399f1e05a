/* Serves reads from this node's store, and runs the leader's read rounds. The head of pending.c
 * explains at which point of the log each read is served. */
#pragma once

#include "server/client/client.h"
#include "server/node/requests/pending_list.h"

struct node;
struct raft_released;

/* Opens the turn's read round: asks a majority to confirm that this node still leads. */
void node_open_round(struct node *node);
/* Requests a read round without a read, and returns a ticket. `ticket_confirmed` reaches the
 * ticket once a majority has confirmed, after this call, that this node is the leader. */
uint64_t node_confirm_leader(struct node *node);
/* Releases the reads of all rounds up to `released->round`, which a majority has confirmed. */
void node_release_reads(struct node *node, const struct raft_released *released);
/* Replies to another node's ReadIndex request with `index` and the log clock. */
void node_reply_read_index(const struct node *node, struct client *client, uint64_t index);
/* Serves one read of `list` from the store as it is now. */
void node_serve_read(struct node *node, const struct pending_list *list,
                     const struct pending_request *pending);
/* Serves all reads of a list, and clears the list. Reads that must wait for a key to expire move
 * to `expiring` (expired_keys.h). */
void node_serve_reads(struct node *node, struct pending_list *list, struct pending_list *expiring);
/* Serves the reads of confirmed rounds whose index the store has applied. */
void node_serve_rounds(struct node *node);
