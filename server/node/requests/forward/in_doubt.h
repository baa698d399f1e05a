/* The outcome of forwarded requests whose leader was lost. Clients need not guess: this node's
 * log shows which requests took effect, and its own store yields their replies.
 *
 * A forwarded write has an identity in the log (kv/record.h): `client` is the number of its
 * forward channel on the wire (server/peer/channel.h), and `sequence` its position in the
 * channel, from 0. The leader takes a channel's requests in order, and only in the term in which
 * the channel was opened (receiver.h). So:
 *
 *   - A write has taken effect exactly if this node applies a record with its identity, in an
 *     entry of that term. (A term has only one leader. In another term, another node's channel
 *     may have the same number.)
 *   - The write never takes effect once this node has applied an entry of a higher term without
 *     seeing it, since the terms of committed entries never fall.
 *   - It never takes effect once a later write of its channel was applied: the leader has
 *     refused it. It is then sent again only if its connection has no later request.
 *   - It never takes effect after the last entry that the same leader, still in that term,
 *     reports for the closed channel. That ends the doubt when only the link was lost.
 *
 * Nothing else decides the outcome. A truncated entry can come back from another node. A new
 * term or leader proves nothing about entries that are not committed yet. A snapshot may cover
 * the entry without showing it.
 *
 * Until then the requests are *in doubt*: they stay first in their queue, and the queue sends
 * nothing. Afterwards, those that took no effect go to the next leader, unless their client has
 * disconnected: it may have retried at another node.
 *
 * The leader's reply may be in transit while the record is applied here, and the leader may die
 * in between. So this node keeps its own reply until the leader's is complete, and passes on one
 * of the two. A read is served from this store just before the next write of its channel is
 * applied, since that entry is newer than the read. So is a script that writes nothing, which
 * has no identity in the log. But a snapshot may have brought later writes of the same
 * connection, so reads from before a snapshot are refused.
 *
 * The outcome stays unknown for a request that a snapshot may cover, and for a request that is
 * in doubt for NODE_DOUBT_MS because no entry of a new leader arrives. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/kv.h"
#include "server/node/requests/forward/queue.h"

struct node;

#define NODE_DOUBT_MS 5000u
/* The limit on the replies that a queue keeps. Beyond it, only short replies such as OK or a
 * number are kept, so that one client's long replies do not cost other clients theirs. For the
 * rest, only the outcome is known. */
#define QUEUE_KEPT_BYTES_MAX (8u << 20)
#define QUEUE_SHORT_BYTES_MAX 256u

/* Applies a record, keeps its reply and returns true if the record is a pending request that
 * this node has forwarded, or had proposed before it stepped down (step_down.h). `position`
 * counts from 0 within the entry at `pos`. */
bool node_apply_forwarded(struct node *node, struct raft_pos pos, uint32_t position,
                          const struct kv_record *record);
/* Whether the queue has requests that the leader of a closed channel may have taken. */
bool forward_queue_is_in_doubt(const struct forward_queue *queue);
/* Whether the outcome of all requests in doubt is certain: those that have not appeared in the log
 * by now never will. */
bool forward_queue_is_decided(const struct node *node, const struct forward_queue *queue);
/* Replies to the requests in doubt whose outcome is known, or frees them to be sent again. Call
 * it when the queue's channel has closed, and then once a turn. */
void node_settle_queue(struct node *node, struct forward_queue *queue);
/* The time at which requests that are still in doubt fail with an unknown outcome. */
uint64_t node_doubt_ends_ns(const struct node *node, const struct forward_queue *queue);
/* Replies to all requests in doubt now. Those that the log has not decided fail with an unknown
 * outcome. */
void node_give_up_in_doubt(struct node *node, struct forward_queue *queue);
/* Refuses the first request of the queue, which must be certain never to take effect. */
void node_refuse_first(struct node *node, struct forward_queue *queue);
/* Notes that a snapshot may cover the requests sent so far. Call it when a snapshot has replaced
 * the store. */
void node_forward_on_snapshot(struct node *node);
