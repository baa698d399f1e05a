/* Forwards requests to the leader, so that every node can serve every client.
 *
 * Each request is kept, in order, until its answer arrives. While there is no leader, requests
 * wait, so a client sees an election as a pause. If the leader is lost before it has answered, the
 * log tells which requests have taken effect (in_doubt.h). The others are sent to the next leader,
 * which may be this node. So clients do not notice that either.
 *
 * There are three lanes, each with its own stream: requests; scripts, which the leader runs before
 * other requests that arrive with them (eval.h); and questions for the index that this node's
 * store must have applied before it answers a read by itself (dissertation §6.4).
 *
 * No request takes effect twice, because streams follow one another. A request is sent in the next
 * stream only in three cases: if not all of its bytes were sent in the last one, so that no leader
 * has the whole request; if the leader has reported that it did not take it, and takes no more from
 * that stream; or if the log proves that it never takes effect. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/client/client.h"
#include "server/node/requests/forward/queue.h"
#include "server/peer/channel.h"

struct node;

enum forward_queue_name { QUEUE_REQUESTS, QUEUE_SCRIPTS, QUEUE_READ_INDEX, QUEUE_COUNT };

struct node_forward {
    struct forward_queue queues[QUEUE_COUNT];
    uint64_t last_number; /* the number of the last stream */
    uint64_t alone_ns;    /* since when no node takes requests; 0: a leader does */
};

/* Forwards a request of this node's client to the leader. */
enum client_verdict node_forward_request(struct node *node, struct client *client,
                                         const struct request *request);
/* The same for SCRIPT KILL, which goes with the questions: nothing blocks their lane. The connection
 * must have no other request. */
enum client_verdict node_forward_kill(struct node *node, struct client *client,
                                      const struct request *request);
/* Forwards a request that this node had taken as the leader, and that has not taken effect. `bytes`:
 * the encoded request. */
void node_forward_again(struct node *node, const struct node_forwarded *forwarded,
                        const uint8_t *bytes);
/* Why requests are refused, since there has been no leader for long; NULL: they are not. And when that
 * is due; 0: there is a leader. */
const char *node_lacks_leader(struct node *node);
uint64_t node_alone_deadline_ns(const struct node *node);
/* When there will have been no leader for NODE_DOUBT_MS; 0: there is one. */
uint64_t node_alone_doubt_ns(const struct node *node);
/* Asks the leader for an index (read_index.h). node_on_read_index(), node_on_read_index_refused() or
 * node_on_read_index_lost() follows. */
void node_forward_read_index(struct node *node);
/* Call it once a turn. Sends as much as there is room for, and refuses requests that have waited
 * too long. */
void node_forward_turn(struct node *node);
uint64_t node_forward_deadline_ns(const struct node *node); /* 0: none */
/* Call it with answers from node `from`. */
void node_forward_answers(struct node *node, uint32_t from, const struct peer_channel *channel);
/* Call it when the link to `peer` is lost. */
void node_forward_lost(struct node *node, uint32_t peer);
/* Answers all waiting requests, because this node is stopping. */
void node_forward_stop(struct node *node);
void node_forward_release(struct node *node);
