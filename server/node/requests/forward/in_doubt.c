#include "server/node/requests/forward/in_doubt.h"

#include <string.h>

#include "server/base/endian.h"
#include "server/client/forward_codec.h"
#include "server/node/state.h"
#include "server/script/stored_reply.h"

/* -- While entries are applied ----------------------------------------------------------------- */

static bool is_too_long(const struct forward_queue *queue, size_t before)
{
    return queue->kept.size > QUEUE_KEPT_BYTES_MAX &&
           queue->kept.size - before > QUEUE_SHORT_BYTES_MAX;
}

/* Collects a reply in `kept`, but stops once the reply is too long to be kept. */
static void keep_element(void *context, const struct kv_reply *element)
{
    struct forward_queue *queue = context;

    if (!is_too_long(queue, queue->kept_before))
        stored_reply_put(&queue->kept, element);
}

static size_t begin_reply(struct forward_queue *queue, struct kv_listener *listener)
{
    *listener = (struct kv_listener){ .on_reply = keep_element, .context = queue };
    return queue->kept_before = queue->kept.size;
}

/* Records the outcome of the request `seen`, whose reply begins at offset `before` of `kept`. A
 * reply that is too long is dropped. */
static void end_reply(struct forward_queue *queue, size_t before)
{
    struct node_forwarded *next = forward_queue_at(queue, queue->seen);

    next->outcome = FORWARDED_REPLIED;
    if (is_too_long(queue, before)) {
        next->outcome = next->is_write ? FORWARDED_REPLY_LOST : FORWARDED_REFUSED;
        queue->kept.size = before;
    }
    next->kept = (uint32_t)(queue->kept.size - before);
}

static void pass_seen(struct forward_queue *queue)
{
    queue->seen_bytes += forward_queue_at(queue, queue->seen)->size;
    queue->seen++;
}

/* Serves a forwarded read from the local store, just before the next write of its channel is
 * applied. Returns false if the request is a script that writes. */
static bool read_now(struct node *node, struct forward_queue *queue)
{
    struct kv_listener listener;
    struct kv_stats stats;
    struct request request;

    size_t before = begin_reply(queue, &listener);
    forward_codec_read_request(buffer_front(&queue->requests) + queue->seen_bytes, &request);
    kv_stats(node->kv, &stats);
    if (!node_acl_is_current(node, request.acl_hash))
        node_reply_acl_changed(&listener);
    else if (request.type != REQUEST_SCRIPT)
        kv_ask(node->kv, &request.op, stats.clock_ms, &listener);
    else if (!node_read_by_script(node, forward_queue_at(queue, queue->seen)->client, &request,
                                  stats.clock_ms, &queue->kept))
        return false;
    end_reply(queue, before);
    return true;
}

/* Keeps the reply of a script that this node ran as the leader. That reply is stored after the
 * encoded request. */
static void keep_own_reply(struct node *node, struct forward_queue *queue)
{
    const uint8_t *bytes = buffer_front(&queue->requests) + queue->seen_bytes;
    size_t before = queue->kept.size;
    uint32_t front = load_u32(bytes);
    uint32_t size = forward_queue_at(queue, queue->seen)->size - front;

    buffer_must_add_long(&queue->kept, bytes + front, size, &node->steps);
    end_reply(queue, before);
}

/* Decides the outcome of the oldest undecided request (number `seen`), which has no record in the
 * log although a later request of its channel has one. */
static void pass_over(struct node *node, struct forward_queue *queue)
{
    struct node_forwarded *next = forward_queue_at(queue, queue->seen);
    bool may_read = !next->is_write || queue == &node->forward.queues[QUEUE_SCRIPTS];

    if (!next->is_write && queue == &node->deposed.queues[DEPOSED_SCRIPTS])
        keep_own_reply(node, queue);
    /* the store has jumped to a snapshot, so a read served now could see later writes of its own
     * connection */
    else if (queue->seen < queue->in_snapshot)
        next->outcome = next->is_write ? FORWARDED_IN_SNAPSHOT : FORWARDED_REFUSED;
    else if (!may_read || !read_now(node, queue))
        next->outcome = FORWARDED_REFUSED;
    pass_seen(queue);
}

/* Keeps the reply of a forwarded script. The leader logs that reply as the last op of the
 * script's record, unless it exceeds SCRIPT_LOGGED_BYTES_MAX. */
static void keep_logged_reply(struct node *node, struct forward_queue *queue,
                              const struct kv_record *record)
{
    const struct kv_op op = kv_record_op(record);
    struct kv_argument item = { 0 };
    struct kv_argument literal;
    size_t offset = 0;

    while (kv_op_next(&op, &offset, &item))
        steps_add(&node->steps);
    size_t before = queue->kept.size;
    if (!kv_multi_ends_with_literal(&op, &item, &literal)) {
        forward_queue_at(queue, queue->seen)->outcome = FORWARDED_REPLY_LOST;
        return;
    }
    buffer_must_add(&queue->kept, literal.bytes, literal.size);
    end_reply(queue, before);
}

/* Whether the leader ran a forwarded transaction as a script, which it does if the cost may be
 * too high. The record then differs from the request: it has the writes, and then the reply. */
static bool ran_as_script(struct node *node, const struct forward_queue *queue,
                          const struct kv_record *record)
{
    const struct kv_op op = kv_record_op(record);
    struct request request;

    if (!kv_op_is_multi(&op) || queue != &node->forward.queues[QUEUE_REQUESTS])
        return false;
    forward_codec_read_request(buffer_front(&queue->requests) + queue->seen_bytes, &request);
    return request.op.arguments_size != op.arguments_size ||
           !steps_are_equal(&node->steps, request.op.arguments, op.arguments, op.arguments_size);
}

static void apply_next(struct node *node, struct forward_queue *queue,
                       const struct kv_record *record)
{
    struct kv_listener listener;
    size_t before = begin_reply(queue, &listener);

    if (queue == &node->deposed.queues[DEPOSED_SCRIPTS]) {
        kv_apply(node->kv, record, NULL);
        keep_own_reply(node, queue);
    } else if (queue == &node->forward.queues[QUEUE_SCRIPTS] ||
               ran_as_script(node, queue, record)) {
        kv_apply(node->kv, record, NULL);
        keep_logged_reply(node, queue, record);
    } else {
        kv_apply(node->kv, record, &listener);
        end_reply(queue, before);
    }
    pass_seen(queue);
}

/* Whether the record comes from a script that wrote nothing, and only advances the log clock. A
 * leader of release 0.2.0 gives such a record the request's identity, although it holds no
 * reply. */
static bool only_moves_clock(const struct kv_record *record)
{
    const struct kv_op op = kv_record_op(record);

    return kv_multi_is_only_literal(&op);
}

/* Finds the queue with the forwarded request that became this record, and the request's number. */
static struct forward_queue *find_forwarded(struct node *node, uint64_t term,
                                            const struct kv_record *record, uint64_t *number)
{
    for (int i = 0; i < QUEUE_COUNT; i++) {
        struct forward_queue *queue = &node->forward.queues[i];
        *number = queue->base + record->sequence;
        if (queue->identity == record->client && queue->term == term)
            /* NULL if the request's outcome is already known */
            return *number >= queue->seen && *number < queue->last ? queue : NULL;
    }
    return NULL;
}

/* Finds the queue and number of a write that this node proposed for its own client before it
 * stepped down. */
static struct forward_queue *find_deposed(struct node *node, struct raft_pos pos, uint32_t position,
                                          uint64_t *number)
{
    for (int i = 0; i < DEPOSED_COUNT; i++) {
        struct forward_queue *queue = &node->deposed.queues[i];
        if (queue->term < pos.term)
            continue;
        for (*number = queue->seen; *number < queue->in_doubt; (*number)++) {
            const struct node_forwarded *forwarded = forward_queue_at(queue, *number);
            if (forwarded->pos.term == pos.term && forwarded->pos.index == pos.index &&
                forwarded->position == position)
                return queue;
            if (raft_pos_before(pos, forwarded->pos))
                break;
        }
    }
    return NULL;
}

bool node_apply_forwarded(struct node *node, struct raft_pos pos, uint32_t position,
                          const struct kv_record *record)
{
    uint64_t number;
    struct forward_queue *queue = record->has_identity
                                      ? find_forwarded(node, pos.term, record, &number)
                                      : find_deposed(node, pos, position, &number);

    if (queue == NULL || (record->has_identity && only_moves_clock(record)))
        return false;
    while (queue->seen < number)
        pass_over(node, queue);
    apply_next(node, queue, record);
    return true;
}

/* -- When the channel is closed ---------------------------------------------------------------- */

/* The error replies for forwarded requests whose real reply is not available, by outcome. */
static const struct reply replies[] = {
    [FORWARDED_OPEN] = { .type = REPLY_ERROR,
                         .error = REPLY_TIMEOUT,
                         .text = "the leader was lost before it answered: this may or may not take "
                                 "effect" },
    [FORWARDED_REFUSED] = { .type = REPLY_ERROR,
                            .error = REPLY_BUSY,
                            .text =
                                "the leader was lost, and has not carried this out: try again" },
    [FORWARDED_REPLY_LOST] = { .type = REPLY_ERROR,
                               .error = REPLY_TIMEOUT,
                               .text = "this has taken effect, but its answer was lost with the "
                                       "leader" },
    [FORWARDED_IN_SNAPSHOT] = { .type = REPLY_ERROR,
                                .error = REPLY_TIMEOUT,
                                .text = "the leader was lost, and this node has only a snapshot of "
                                        "what "
                                        "it did: this may or may not have taken effect" },
};

/* This error makes a client of the text protocol look for the new leader. */
static const struct reply refusal_in_text = {
    .type = REPLY_ERROR,
    .error = REPLY_UNAVAILABLE,
    .text = "the leadership was lost before this was carried out: ask the next leader",
};

/* Returns the error for a request's outcome, or NULL if its reply was kept. A read without a
 * kept reply is always refused. */
static const struct reply *reply_of(const struct node_forwarded *forwarded)
{
    uint8_t outcome = forwarded->is_write || forwarded->outcome == FORWARDED_REPLIED
                          ? forwarded->outcome
                          : FORWARDED_REFUSED;

    if (outcome == FORWARDED_REPLIED)
        return NULL;
    return outcome == FORWARDED_REFUSED && !client_speaks_resp(forwarded->client)
               ? &refusal_in_text
               : &replies[outcome];
}

/* Replies to the first request of the queue according to its outcome, and removes the request. */
static void reply_to_first(struct node *node, struct forward_queue *queue)
{
    const struct node_forwarded *first = forward_queue_at(queue, queue->first);
    const struct reply *reply = reply_of(first);
    const struct kv_listener listener = client_listener(first->client);

    if (reply == NULL && !first->noreply)
        stored_reply_send(buffer_front(&queue->kept), first->kept, &listener);
    client_complete(first->client, first->noreply, reply);
    node_time_request(node, first->kind, first->asked_ns);
    node->counters.unknown_outcome += reply != NULL && reply->error == REPLY_TIMEOUT;
    node->counters.busy += reply != NULL && reply->error == REPLY_BUSY;
    node->counters.unavailable += reply != NULL && reply->error == REPLY_UNAVAILABLE;
    (void)forward_queue_pop(queue);
}

void node_refuse_first(struct node *node, struct forward_queue *queue)
{
    forward_queue_at(queue, queue->first)->outcome = FORWARDED_REFUSED;
    reply_to_first(node, queue);
}

bool forward_queue_is_in_doubt(const struct forward_queue *queue)
{
    return !queue->is_open && queue->in_doubt > queue->first;
}

void node_give_up_in_doubt(struct node *node, struct forward_queue *queue)
{
    while (forward_queue_is_in_doubt(queue))
        reply_to_first(node, queue);
}

bool forward_queue_is_decided(const struct node *node, const struct forward_queue *queue)
{
    return raft_term_at(&node->raft, node->applied_index) > queue->term ||
           (queue->until != 0 && node->applied_index >= queue->until);
}

/* Takes the reads after the last write out of the requests in doubt, so that they are sent again at
 * once. A read before a write stays in doubt, since if sent again it might see that write. */
static void trust_reads(struct forward_queue *queue)
{
    while (forward_queue_is_in_doubt(queue) &&
           !forward_queue_at(queue, queue->in_doubt - 1)->is_write)
        queue->in_doubt--;
}

/* Whether the first request can be sent to the next leader, although a later request has taken
 * effect before it. That is safe only if its connection has no other pending request. */
static bool may_go_again(const struct forward_queue *queue)
{
    const struct node_forwarded *first = forward_queue_at(queue, queue->first);

    return first->outcome == FORWARDED_REFUSED && client_outstanding(first->client) == 1 &&
           !client_is_gone(first->client);
}

void node_settle_queue(struct node *node, struct forward_queue *queue)
{
    while (queue->first < queue->seen)
        if (may_go_again(queue))
            forward_queue_defer(queue, &node->steps);
        else
            reply_to_first(node, queue);
    trust_reads(queue);
    if (!forward_queue_is_in_doubt(queue))
        return;
    if (forward_queue_is_decided(node, queue)) {
        while (forward_queue_is_in_doubt(queue) && queue->first < queue->in_snapshot) {
            forward_queue_at(queue, queue->first)->outcome = FORWARDED_IN_SNAPSHOT;
            reply_to_first(node, queue);
        }
        forward_queue_drop_gone(queue, queue->in_doubt, &node->steps);
        queue->in_doubt = queue->first;
    } else if (node->now_ns >= node_doubt_ends_ns(node, queue)) {
        node_give_up_in_doubt(node, queue);
    }
}

uint64_t node_doubt_ends_ns(const struct node *node, const struct forward_queue *queue)
{
    return node_calm_since_ns(node, queue->in_doubt_ns) + queue->doubt_ms * NODE_NS_PER_MS;
}

void node_forward_on_snapshot(struct node *node)
{
    for (int i = 0; i < QUEUE_COUNT; i++) {
        struct forward_queue *queue = &node->forward.queues[i];
        queue->in_snapshot = queue->is_open ? queue->last : queue->in_doubt;
    }
    for (int i = 0; i < DEPOSED_COUNT; i++)
        node->deposed.queues[i].in_snapshot = node->deposed.queues[i].in_doubt;
}
