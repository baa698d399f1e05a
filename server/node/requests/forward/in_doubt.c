#include "server/node/requests/forward/in_doubt.h"

#include <string.h>

#include "server/base/endian.h"
#include "server/client/forward_codec.h"
#include "server/node/state.h"
#include "server/script/answer.h"

/* -- While entries are applied ----------------------------------------------------------------- */

static bool is_too_long(const struct node_lane *lane, size_t before)
{
    return lane->kept.size > LANE_KEPT_BYTES_MAX && lane->kept.size - before > LANE_SHORT_BYTES_MAX;
}

/* An answer that will be dropped is not collected to its end. */
static void keep_piece(void *context, const struct kv_reply *answer)
{
    struct node_lane *lane = context;

    if (!is_too_long(lane, lane->kept_before))
        answer_put(&lane->kept, answer);
}

static size_t begin_answer(struct node_lane *lane, struct kv_listener *listener)
{
    *listener = (struct kv_listener){ .tell = keep_piece, .context = lane };
    return lane->kept_before = lane->kept.size;
}

/* `before`: the size of `kept` before the answer to the next request. */
static void end_answer(struct node_lane *lane, size_t before)
{
    struct node_forwarded *next = node_lane_at(lane, lane->seen);

    next->outcome = FORWARDED_ANSWERED;
    if (is_too_long(lane, before)) {
        next->outcome = next->is_write ? FORWARDED_MUTE : FORWARDED_REFUSED;
        lane->kept.size = before;
    }
    next->kept = (uint32_t)(lane->kept.size - before);
}

static void pass_seen(struct node_lane *lane)
{
    lane->seen_bytes += node_lane_at(lane, lane->seen)->size;
    lane->seen++;
}

/* Answers a read as of now, since the next write of its stream is about to be applied. Returns false
 * if it is a script that writes. */
static bool read_now(struct node *node, struct node_lane *lane)
{
    struct kv_listener listener;
    struct kv_stats stats;
    struct request request;

    size_t before = begin_answer(lane, &listener);
    forward_codec_read_request(buffer_front(&lane->requests) + lane->seen_bytes, &request);
    kv_stats(node->kv, &stats);
    if (!node_has_rights(node, request.acl_hash))
        node_tell_lost_rights(&listener);
    else if (request.type != REQUEST_SCRIPT)
        kv_ask(node->kv, &request.op, stats.clock_ms, &listener);
    else if (!node_read_by_script(node, node_lane_at(lane, lane->seen)->client, &request,
                                  stats.clock_ms, &lane->kept))
        return false;
    end_answer(lane, before);
    return true;
}

/* Of a script that this node has run as the leader: the answer follows the request. */
static void keep_own_answer(struct node_lane *lane)
{
    const uint8_t *bytes = buffer_front(&lane->requests) + lane->seen_bytes;
    size_t before = lane->kept.size;
    uint32_t front = load_u32(bytes);
    uint32_t size = node_lane_at(lane, lane->seen)->size - front;

    buffer_must_add(&lane->kept, bytes + front, size);
    end_answer(lane, before);
}

/* The leader has passed over the next request, since it took a later one. */
static void pass_over(struct node *node, struct node_lane *lane)
{
    struct node_forwarded *next = node_lane_at(lane, lane->seen);
    bool may_read = !next->is_write || lane == &node->forward.lanes[LANE_SCRIPTS];

    if (!next->is_write && lane == &node->deposed.lanes[DEPOSED_SCRIPTS])
        keep_own_answer(lane);
    else if (lane->seen < lane->missed) /* a read could see later writes of its connection */
        next->outcome = next->is_write ? FORWARDED_MISSED : FORWARDED_REFUSED;
    else if (!may_read || !read_now(node, lane))
        next->outcome = FORWARDED_REFUSED;
    pass_seen(lane);
}

/* The answer of a script is the last thing in its command, unless it is too long
 * (SCRIPT_LOGGED_BYTES_MAX). */
static void keep_logged_answer(struct node_lane *lane, const struct kv_record *record)
{
    const struct kv_op op = kv_record_op(record);
    struct kv_argument item = { 0 };
    struct kv_argument said;
    struct kv_op last;
    size_t offset = 0;

    while (kv_op_next(&op, &offset, &item))
        ;
    size_t before = lane->kept.size;
    offset = 0;
    if (op.opcode != KV_OP_MULTI || !kv_op_decode(item.bytes, item.size, &last) ||
        last.opcode != KV_OP_LITERAL || !kv_op_next(&last, &offset, &said)) {
        node_lane_at(lane, lane->seen)->outcome = FORWARDED_MUTE;
        return;
    }
    buffer_must_add(&lane->kept, said.bytes, said.size);
    end_answer(lane, before);
}

/* A leader runs a transaction as a program if it may be too much work. Then the log has other calls than
 * the request, and the answer behind them. */
static bool was_program(const struct node *node, const struct node_lane *lane,
                        const struct kv_record *record)
{
    const struct kv_op op = kv_record_op(record);
    struct request request;

    if (op.opcode != KV_OP_MULTI || lane != &node->forward.lanes[LANE_REQUESTS])
        return false;
    forward_codec_read_request(buffer_front(&lane->requests) + lane->seen_bytes, &request);
    return request.op.arguments_size != op.arguments_size ||
           memcmp(request.op.arguments, op.arguments, op.arguments_size) != 0;
}

static void apply_next(struct node *node, struct node_lane *lane, const struct kv_record *record)
{
    struct kv_listener listener;
    size_t before = begin_answer(lane, &listener);

    if (lane == &node->deposed.lanes[DEPOSED_SCRIPTS]) {
        kv_apply(node->kv, record, NULL);
        keep_own_answer(lane);
    } else if (lane == &node->forward.lanes[LANE_SCRIPTS] || was_program(node, lane, record)) {
        kv_apply(node->kv, record, NULL);
        keep_logged_answer(lane, record);
    } else {
        kv_apply(node->kv, record, &listener);
        end_answer(lane, before);
    }
    pass_seen(lane);
}

/* Whether the command is of a program that has written nothing, and only moves the log clock. A leader
 * of release 0.2.0 gives it the request's identity, though it has no answer. */
static bool only_moves_clock(const struct kv_record *record)
{
    const struct kv_op op = kv_record_op(record);
    struct kv_argument item;
    struct kv_op only;
    size_t offset = 0;

    return op.opcode == KV_OP_MULTI && op.count == 1 && kv_op_next(&op, &offset, &item) &&
           kv_op_decode(item.bytes, item.size, &only) && only.opcode == KV_OP_LITERAL;
}

/* Finds the lane that has the command, and its number there. */
static struct node_lane *find_forwarded(struct node *node, uint64_t term,
                                        const struct kv_record *record, uint64_t *number)
{
    for (int i = 0; i < LANE_COUNT; i++) {
        struct node_lane *lane = &node->forward.lanes[i];
        *number = lane->base + record->sequence;
        if (lane->identity == record->client && lane->term == term)
            return *number >= lane->seen && *number < lane->last ? lane : NULL; /* answered */
    }
    return NULL;
}

/* The same for a write of this node's own clients. */
static struct node_lane *find_deposed(struct node *node, struct raft_pos pos, uint32_t place,
                                      uint64_t *number)
{
    for (int i = 0; i < DEPOSED_COUNT; i++) {
        struct node_lane *lane = &node->deposed.lanes[i];
        if (lane->term < pos.term)
            continue;
        for (*number = lane->seen; *number < lane->doubted; (*number)++) {
            const struct node_forwarded *forwarded = node_lane_at(lane, *number);
            if (forwarded->pos.term == pos.term && forwarded->pos.index == pos.index &&
                forwarded->place == place)
                return lane;
            if (raft_pos_before(pos, forwarded->pos))
                break;
        }
    }
    return NULL;
}

bool node_apply_forwarded(struct node *node, struct raft_pos pos, uint32_t place,
                          const struct kv_record *record)
{
    uint64_t number;
    struct node_lane *lane = record->has_identity ? find_forwarded(node, pos.term, record, &number)
                                                  : find_deposed(node, pos, place, &number);

    if (lane == NULL || (record->has_identity && only_moves_clock(record)))
        return false;
    while (lane->seen < number)
        pass_over(node, lane);
    apply_next(node, lane, record);
    return true;
}

/* -- When the stream is closed ----------------------------------------------------------------- */

/* For outcomes without an answer. */
static const struct reply replies[] = {
    [FORWARDED_OPEN] = { .type = REPLY_ERROR,
                         .error = REPLY_TIMEOUT,
                         .text = "the leader was lost before it answered: this may or may not take "
                                 "effect" },
    [FORWARDED_REFUSED] = { .type = REPLY_ERROR,
                            .error = REPLY_BUSY,
                            .text =
                                "the leader was lost, and has not carried this out: try again" },
    [FORWARDED_MUTE] = { .type = REPLY_ERROR,
                         .error = REPLY_TIMEOUT,
                         .text = "this has taken effect, but its answer was lost with the leader" },
    [FORWARDED_MISSED] = { .type = REPLY_ERROR,
                           .error = REPLY_TIMEOUT,
                           .text = "the leader was lost, and this node has only a snapshot of what "
                                   "it did: this may or may not have taken effect" },
};

/* In the text protocol, this tells the client to look for the leader. */
static const struct reply refusal_in_text = {
    .type = REPLY_ERROR,
    .error = REPLY_UNAVAILABLE,
    .text = "the leadership was lost before this was carried out: ask the next leader",
};

/* NULL: there is an answer. A read has no other outcome. */
static const struct reply *reply_of(const struct node_forwarded *forwarded)
{
    uint8_t outcome = forwarded->is_write || forwarded->outcome == FORWARDED_ANSWERED
                          ? forwarded->outcome
                          : FORWARDED_REFUSED;

    if (outcome == FORWARDED_ANSWERED)
        return NULL;
    return outcome == FORWARDED_REFUSED && !client_speaks_resp(forwarded->client)
               ? &refusal_in_text
               : &replies[outcome];
}

/* Answers the first request, as its outcome says. */
static void tell_first(struct node *node, struct node_lane *lane)
{
    const struct node_forwarded *first = node_lane_at(lane, lane->first);
    const struct reply *reply = reply_of(first);
    const struct kv_listener listener = client_listener(first->client);

    if (reply == NULL && !first->noreply)
        answer_tell(buffer_front(&lane->kept), first->kept, &listener);
    client_complete(first->client, first->noreply, reply);
    node_time_request(node, first->kind, first->asked_ns);
    node->counters.unknown_outcome += reply != NULL && reply->error == REPLY_TIMEOUT;
    node->counters.busy += reply != NULL && reply->error == REPLY_BUSY;
    node->counters.unavailable += reply != NULL && reply->error == REPLY_UNAVAILABLE;
    (void)node_lane_pop(lane);
}

void node_refuse_first(struct node *node, struct node_lane *lane)
{
    node_lane_at(lane, lane->first)->outcome = FORWARDED_REFUSED;
    tell_first(node, lane);
}

bool node_lane_is_doubted(const struct node_lane *lane)
{
    return !lane->is_open && lane->doubted > lane->first;
}

void node_give_up_doubted(struct node *node, struct node_lane *lane)
{
    while (node_lane_is_doubted(lane))
        tell_first(node, lane);
}

bool node_lane_is_decided(const struct node *node, const struct node_lane *lane)
{
    return raft_term_at(&node->raft, node->applied_index) > lane->term ||
           (lane->until != 0 && node->applied_index >= lane->until);
}

/* A read can be sent again in any case, except before a write of the same client. */
static void trust_reads(struct node_lane *lane)
{
    while (node_lane_is_doubted(lane) && !node_lane_at(lane, lane->doubted - 1)->is_write)
        lane->doubted--;
}

/* Whether the next leader may get the first request, though it has not taken effect and a later one
 * has: only if that is not of the same connection. */
static bool may_go_again(const struct node_lane *lane)
{
    const struct node_forwarded *first = node_lane_at(lane, lane->first);

    return first->outcome == FORWARDED_REFUSED && client_outstanding(first->client) == 1 &&
           !client_is_gone(first->client);
}

void node_settle_lane(struct node *node, struct node_lane *lane)
{
    while (lane->first < lane->seen)
        if (may_go_again(lane))
            node_lane_defer(lane);
        else
            tell_first(node, lane);
    trust_reads(lane);
    if (!node_lane_is_doubted(lane))
        return;
    if (node_lane_is_decided(node, lane)) {
        while (node_lane_is_doubted(lane) && lane->first < lane->missed) {
            node_lane_at(lane, lane->first)->outcome = FORWARDED_MISSED;
            tell_first(node, lane);
        }
        node_lane_drop_gone(lane, lane->doubted);
        lane->doubted = lane->first;
    } else if (node->now_ns >= node_doubt_ends_ns(node, lane)) {
        node_give_up_doubted(node, lane);
    }
}

uint64_t node_doubt_ends_ns(const struct node *node, const struct node_lane *lane)
{
    return node_calm_since_ns(node, lane->doubted_ns) + lane->doubt_ms * NODE_NS_PER_MS;
}

void node_miss_entries(struct node *node)
{
    for (int i = 0; i < LANE_COUNT; i++) {
        struct node_lane *lane = &node->forward.lanes[i];
        lane->missed = lane->is_open ? lane->last : lane->doubted;
    }
    for (int i = 0; i < DEPOSED_COUNT; i++)
        node->deposed.lanes[i].missed = node->deposed.lanes[i].doubted;
}
