/* What became of forwarded requests whose leader was lost. No client has to ask itself: this node
 * has the log, which tells it, and its own store has the answers.
 *
 * A forwarded write has an identity in the log (kv/op/record.h): `client` is the number of its stream
 * on the wire (channel.h), `sequence` its place in the stream, from 0. The leader takes the requests
 * of a stream in their order, and only in the term in which it was opened (receiver.h). So:
 *
 *   - a write has taken effect exactly if this node applies a command with its identity, in an
 *     entry of that term. (Only one node leads in a term. In another term, the stream of another
 *     node may have the same number.)
 *   - It never will, once this node has applied an entry of a higher term without having seen it:
 *     the terms of committed entries do not fall.
 *   - Nor will it once a later write of its stream was applied: the leader has refused it. Then only a
 *     connection that has asked for nothing more may have it sent again.
 *   - Nor after an entry that the same leader names, still in that term, after which it takes
 *     nothing more from the stream. That ends the doubt when only the link was lost.
 *
 * Nothing else decides. An entry that was truncated can come back from another node; a new term or
 * a new leader says nothing about entries that it has yet to commit; and a snapshot may cover the
 * entry without showing it.
 *
 * Until then the requests are doubted: they stay first in their lane, and nothing of the lane is
 * sent. Then those that were not taken go to the next leader, except if their client has
 * disconnected: it may have asked another node by now.
 *
 * An answer may be on its way while its command is applied here, and the leader may die in between.
 * So this node keeps its own answer until the leader's is complete, and passes on one of the two. A
 * read is answered from this store as it is before the next write of its stream: that entry is
 * newer than the read. So is a script that writes nothing, which has no identity in the log. But a
 * snapshot may have brought later writes of the same connection: reads from before it are refused.
 *
 * What remains unknown: a request that a snapshot may cover, and one that is doubted for
 * NODE_DOUBT_MS, because no entry of a new leader comes. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/op/record.h"
#include "server/node/requests/forward/queue.h"

struct node;

#define NODE_DOUBT_MS 5000u
/* Answers that are kept. Beyond this, only short ones are, such as OK or a number, so that the long
 * answers of one client do not cost others theirs. Of the rest, only the outcome is known. */
#define QUEUE_KEPT_BYTES_MAX (8u << 20)
#define QUEUE_SHORT_BYTES_MAX 256u

/* If the command, at `place` (from 0) in the entry at `pos`, is a request that this node has
 * forwarded and not answered, or had taken as the leader (step_down.h): applies it, keeps the answer,
 * and returns true. */
bool node_apply_forwarded(struct node *node, struct raft_pos pos, uint32_t position,
                          const struct kv_record *record);
/* Whether the lane has requests that may have been taken by a leader whose stream is closed. */
bool forward_queue_is_in_doubt(const struct forward_queue *queue);
/* Whether all requests that the log has not shown will never take effect. */
bool forward_queue_is_decided(const struct node *node, const struct forward_queue *queue);
/* Call it when the stream of the lane was closed, and then once a turn: answers or releases the
 * doubted requests whose outcome is known. */
void node_settle_queue(struct node *node, struct forward_queue *queue);
/* When those that are still doubted are given up. */
uint64_t node_doubt_ends_ns(const struct node *node, const struct forward_queue *queue);
/* Answers all doubted requests: what is not known by now is unknown. */
void node_give_up_in_doubt(struct node *node, struct forward_queue *queue);
/* Refuses the first request of the lane, which never takes effect. */
void node_refuse_first(struct node *node, struct forward_queue *queue);
/* Call it when a snapshot has replaced the store. */
void node_forward_on_snapshot(struct node *node);
