/* Forwards requests to the leader, so that every node can serve every client.
 *
 * Each request is kept, in order, until its reply arrives. While there is no leader, requests
 * wait, so a client sees an election as a pause. If the leader is lost before it has replied,
 * the log shows which requests have taken effect (in_doubt.h). The others are sent to the next
 * leader, which may be this node. So clients do not notice a failover either.
 *
 * There are three queues, each with its own *forward channel* to the leader: one for ordinary
 * requests; one for scripts, which the leader runs before other requests that arrive with them
 * (eval.h); and one for ReadIndex requests (read_index.h, dissertation §6.4).
 *
 * No request takes effect twice, because a queue has one channel at a time. A request is sent
 * again in the next channel only in three cases: not all of its bytes were sent, so no leader
 * has the whole request; the leader has reported that it did not take the request, and takes no
 * more from that channel; or the log proves that the request never takes effect.
 *
 * While the reply of a long script holds up its channel, this node refuses the other connections'
 * writes in that queue with BUSY, as soon as the leader would (receiver.h). */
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
    uint64_t last_number; /* the number of the newest channel */
    uint64_t alone_ns;    /* since when no leader is reachable; 0: one is */
};

/* Forwards a request of this node's client to the leader. */
enum client_verdict node_forward_request(struct node *node, struct client *client,
                                         const struct request *request);
/* Forwards SCRIPT KILL in the ReadIndex queue, which no script can block. The connection must
 * have no other pending request. */
enum client_verdict node_forward_kill(struct node *node, struct client *client,
                                      const struct request *request);
/* Forwards a request that this node had taken as the leader, and that has not taken effect.
 * `bytes` is the encoded request. */
void node_forward_again(struct node *node, const struct node_forwarded *forwarded,
                        const uint8_t *bytes);
/* node_lacks_leader() returns why requests are refused after a long time without a leader, or
 * NULL. node_alone_deadline_ns() is when those refusals begin; 0: there is a leader. */
const char *node_lacks_leader(struct node *node);
uint64_t node_alone_deadline_ns(const struct node *node);
/* The time at which there will have been no leader for NODE_DOUBT_MS; 0: there is a leader. */
uint64_t node_alone_doubt_ns(const struct node *node);
/* Sends a ReadIndex request to the leader (read_index.h). One of node_on_read_index(),
 * node_on_read_index_refused() and node_on_read_index_lost() follows. */
void node_forward_read_index(struct node *node);
/* Sends as many requests as the link takes, and refuses those that have waited too long for a
 * leader. Call it once a turn. */
void node_forward_turn(struct node *node);
/* when node_forward_turn() is due; 0: never */
uint64_t node_forward_deadline_ns(const struct node *node);
/* Handles a frame of replies from node `from`. */
void node_forward_replies(struct node *node, uint32_t from, const struct peer_channel *channel);
/* Closes this node's forward channels to `peer`, because the link to it is lost. Requests that were
 * sent are then in doubt. */
void node_forward_lost(struct node *node, uint32_t peer);
/* Fails all forwarded requests, because this node is stopping. */
void node_forward_stop(struct node *node);
void node_forward_release(struct node *node);
