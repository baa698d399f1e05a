/* Serves reads from this node's store, and runs the leader's read rounds. The head of pending.c
 * explains at which point of the log each read is served. */
#pragma once

#include "server/client/client.h"
#include "server/node/requests/pending_list.h"

struct node;
struct raft_released;

/* Opens the turn's read round: asks a majority to confirm that this node still leads. */
void node_open_round(struct node *node);
/* Asks for a read round without a read. The ticket that it returns is at most `ticket_confirmed` once
 * a majority has confirmed, after this call, that this node leads. */
uint64_t node_confirm_leader(struct node *node);
/* Releases the reads of all rounds up to `released->round`. */
void node_release_reads(struct node *node, const struct raft_released *released);
/* Answers another node with the index that its store must have applied before it reads. */
void node_reply_read_index(const struct node *node, struct client *client, uint64_t index);
/* Serves one read of `list` from the store as it is now. */
void node_serve_read(struct node *node, const struct pending_list *list,
                     const struct pending_request *pending);
/* Answers the reads of a list. `ended`: the list for reads that must wait for a key to expire
 * (expired_keys.h). */
void node_serve_reads(struct node *node, struct pending_list *list, struct pending_list *expiring);
/* Answers the reads of released rounds whose index the store has applied. */
void node_serve_rounds(struct node *node);
