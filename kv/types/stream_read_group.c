/* XREADGROUP, XACK, XCLAIM and XAUTOCLAIM: delivering entries to the consumers of a group. */
#include "kv/types/elements_cost.h"
#include "kv/types/stream_group.h"
#include "kv/types/stream_pel.h"
#include "kv/types/stream_reply.h"

/* -- XREADGROUP -------------------------------------------------------------------------------- */

/* One of the streams that an XREADGROUP reads. */
struct reading {
    struct kv_argument key, after, group_name, consumer_name;
    struct stream stream;
    struct group group;
    struct consumer consumer;
    uint32_t unread; /* entries that the group has not read */
};

/* Opens the next stream that XREADGROUP names. Returns false after the last. */
static bool next_reading(const struct kv *kv, const struct op_context *ctx, size_t *at,
                         struct reading *reading, bool *has_group)
{
    const struct kv_op *op = ctx->op;

    if (!kv_op_next(op, at, &reading->key) || !kv_op_next(op, at, &reading->after) ||
        !kv_op_next(op, at, &reading->group_name) || !kv_op_next(op, at, &reading->consumer_name))
        return false;
    stream_open(kv, ctx, &reading->key, &reading->stream);
    *has_group = group_find(&reading->stream, &reading->group_name, &reading->group);
    reading->unread = *has_group && reading->after.size == 0
                          ? group_unread_count(&reading->stream, &reading->group)
                          : 0;
    return true;
}

static uint32_t at_most(const struct op_context *ctx, uint64_t count)
{
    const int64_t most = ctx->op->numbers[0];

    return most > 0 && (uint64_t)most < count ? (uint32_t)most : (uint32_t)count;
}

/* Without COUNT, XREADGROUP delivers at most so many new entries and bytes, and the next one
 * delivers more. These limits decide what an op in the log does, so they never change. */
#define UNREAD_MAX 1000u
#define UNREAD_BYTES_MAX (1u << 20)

/* How many of the `count` new entries from rank `from` on XREADGROUP delivers. */
static uint32_t given(const struct op_context *ctx, const struct stream *stream, uint32_t from,
                      uint32_t count)
{
    uint32_t least = count > 0;
    uint32_t most = count < UNREAD_MAX ? count : UNREAD_MAX;

    if (ctx->op->numbers[0] > 0)
        return at_most(ctx, count);
    while (least < most) {
        const uint32_t middle = most - (most - least) / 2;
        if (stream_bytes(stream, (struct range){ from, middle }) <= UNREAD_BYTES_MAX)
            least = middle;
        else
            most = middle - 1;
    }
    return least;
}

static void reply_unread(struct kv *kv, const struct op_context *ctx, struct reading *reading)
{
    const struct pending pending = { reading->consumer.number, stream_now(kv, ctx), 1 };
    struct stream *stream = &reading->stream;
    const uint32_t unread = reading->unread;
    const uint32_t count =
        given(ctx, stream, collection_count(&stream->opened.elements) - unread, unread);
    struct element entry;

    op_reply_array(ctx, count);
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t rank = collection_count(&stream->opened.elements) - unread + i;
        collection_at(&stream->opened.elements, rank, &entry);
        const struct stream_id id = stream_id_of(&entry);
        stream_reply_entry(ctx, stream, &(struct stream_names){ 0 }, &entry);
        group_note_read(stream, &reading->group, &id);
        if (!op_has(ctx, XREADGROUP_NOACK))
            pending_set(kv, stream, &reading->group, &id, &pending);
    }
    if (count > 0 && !op_has(ctx, XREADGROUP_NOACK))
        reading->consumer.active_ms_1 = pending.since_ms + 1;
    group_set(kv, stream, &reading->group_name, &reading->group);
}

/* Delivers the entries in the consumer's PEL after an id once more. */
static void reply_again(struct kv *kv, const struct op_context *ctx, struct reading *reading)
{
    const uint64_t consumer = reading->consumer.number;
    struct stream *stream = &reading->stream;
    const struct stream_id after = stream_read_id(&reading->after);
    const struct range owned = part_of(stream, STREAM_OWNED, consumer);
    const uint32_t from = pending_up_to(stream, STREAM_OWNED, consumer, &after);
    const uint32_t count = at_most(ctx, owned.from + owned.size - from);
    struct pending pending;
    struct element entry;

    op_reply_array(ctx, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct stream_id id = pending_at(stream, from + i);
        if (!stream_find_entry(stream, &id, &entry)) {
            op_reply_array(ctx, 2);
            stream_reply_id(ctx, &id);
            op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
            continue;
        }
        stream_reply_entry(ctx, stream, &(struct stream_names){ 0 }, &entry);
        if (!pending_find(stream, &reading->group, &id, &pending) || pending.consumer != consumer)
            continue;
        pending.since_ms = stream_now(kv, ctx);
        pending.times++;
        pending_set(kv, stream, &reading->group, &id, &pending);
    }
}

/* Reads one stream for the consumer. `is_sent`: the header of the reply has counted this stream. */
static void read_group(struct kv *kv, const struct op_context *ctx, struct reading *reading,
                       bool is_sent)
{
    struct stream *stream = &reading->stream;

    (void)consumer_take(kv, ctx, stream, &reading->group, &reading->consumer_name,
                        &reading->consumer);
    reading->consumer.seen_ms = stream_now(kv, ctx);
    if (is_sent) {
        op_reply(ctx, &(struct kv_reply){ KV_REPLY_STREAM, .number = 2 });
        op_reply_bytes(ctx, reading->key.bytes, reading->key.size);
        if (reading->after.size > 0)
            reply_again(kv, ctx, reading);
        else
            reply_unread(kv, ctx, reading);
    }
    consumer_set(kv, stream, &reading->group, &reading->consumer_name, &reading->consumer);
    op_end_change(kv, &stream->opened);
}

/* The most entries that XREADGROUP delivers from this stream. */
static uint64_t count_given(const struct op_context *ctx, const struct reading *reading)
{
    if (reading->after.size > 0)
        return at_most(ctx, part_of(&reading->stream, STREAM_PENDING, reading->group.number).size);
    return ctx->op->numbers[0] == 0 && reading->unread > UNREAD_MAX ? UNREAD_MAX
                                                                    : at_most(ctx, reading->unread);
}

/* The reply leaves out streams without new entries. If a stream is named twice, the second read
 * gets what the first has left. */
static void xreadgroup(struct kv *kv, const struct op_context *ctx)
{
    const uint32_t count = ctx->op->count / 4;
    uint8_t *are_sent = op_scratch(kv, count);
    bool has_group = true, has_all = true;
    struct reading reading;
    uint64_t entries = 0;
    int64_t stream_count = 0;
    size_t at = 0;

    for (uint32_t i = 0; next_reading(kv, ctx, &at, &reading, &has_group); i++) {
        has_all = has_all && has_group;
        are_sent[i] = has_group && (reading.after.size > 0 || reading.unread > 0);
        stream_count += are_sent[i];
        entries += are_sent[i] ? count_given(ctx, &reading) : 0;
    }
    if (!has_all)
        op_reply_error(ctx, KV_NO_GROUP);
    else if (!work_take(kv, ctx, work_times(entries, WORK_CHANGE)))
        has_all = false;
    else if (stream_count == 0)
        op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
    else
        op_reply(ctx, &(struct kv_reply){ KV_REPLY_STREAMS, .number = stream_count });
    if (has_all && count == 1) { /* the only stream is still open */
        read_group(kv, ctx, &reading, are_sent[0] != 0);
    } else if (has_all) {
        at = 0;
        for (uint32_t i = 0; next_reading(kv, ctx, &at, &reading, &has_group); i++)
            read_group(kv, ctx, &reading, are_sent[i] != 0);
    }
    op_scratch_release(kv, are_sent, count);
}

/* -- XACK -------------------------------------------------------------------------------------- */

static void xack(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2], id; /* key, group */
    struct stream stream;
    struct group group;
    int64_t removed = 0;
    size_t at = 0;

    (void)(kv_op_next(ctx->op, &at, &arguments[0]) && kv_op_next(ctx->op, &at, &arguments[1]));
    stream_open(kv, ctx, &arguments[0], &stream);
    const bool has_group = group_find(&stream, &arguments[1], &group);
    while (has_group && kv_op_next(ctx->op, &at, &id)) {
        const struct stream_id done = stream_read_id(&id);
        removed += pending_remove(kv, &stream, &group, &done);
    }
    op_end_change(kv, &stream.opened);
    op_reply_number(ctx, removed);
}

static bool xack_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_GROUP_NAME, STREAM_ID);
}

/* XACK key group id… -> how many of the entries were in the group's PEL. */
OP_DEFINE(XACK, LEVEL(4), ACL(OP_WRITES), .name = "xack", .types = OP_TYPE_STREAM,
          .arguments = { .keys = 1, .values = 1, .repeat = 1 }, .is_valid = xack_is_valid,
          .apply = xack, .cost = cost_remove, .event = { KV_EVENT_FEED_ONLY, "xack" });

/* -- XCLAIM, XAUTOCLAIM ------------------------------------------------------------------------ */

/* The state of an XCLAIM or XAUTOCLAIM. It collects ids first, and replies when all are claimed. */
struct claim {
    struct stream stream;
    struct group group;
    struct consumer consumer;
    uint64_t now_ms, since_ms;
    uint64_t times_1;      /* RETRYCOUNT + 1; 0: count a delivery, unless JUSTID */
    struct stream_id *ids; /* claimed ones from the front, deleted ones from the back */
    uint32_t claimed, gone, room;
};

/* As in Redis, XAUTOCLAIM looks at up to ten times as many PEL entries as its COUNT. */
#define LOOKS 10

/* The work of XAUTOCLAIM. XCLAIM needs none counted: it names its entries, so its size bounds its
 * work. */
static uint64_t work_to_claim(const struct kv_op *op, const struct stream *stream,
                              const struct group *group)
{
    if (op->opcode != KV_OP_XAUTOCLAIM)
        return 0;
    const uint64_t pending = part_of(stream, STREAM_PENDING, group->number).size;
    const uint64_t most = (uint64_t)op->numbers[1];
    return (most < pending / LOOKS ? most * LOOKS : pending) * WORK_CHANGE;
}

/* Opens the stream, the group and the consumer in the op's first three arguments. Returns false if
 * it has replied with an error. */
static bool begin_claim(struct kv *kv, const struct op_context *ctx, struct claim *claim)
{
    struct kv_argument arguments[3];

    op_arguments(ctx, arguments, 3);
    stream_open(kv, ctx, &arguments[0], &claim->stream);
    if (!group_find(&claim->stream, &arguments[1], &claim->group)) {
        op_reply_error(ctx, KV_NO_GROUP);
        return false;
    }
    if (!work_take(kv, ctx, work_to_claim(ctx->op, &claim->stream, &claim->group)))
        return false;
    (void)consumer_take(kv, ctx, &claim->stream, &claim->group, &arguments[2], &claim->consumer);
    claim->now_ms = claim->since_ms = claim->consumer.seen_ms = stream_now(kv, ctx);
    claim->times_1 = 0;
    claim->claimed = claim->gone = 0;
    return true;
}

static void reserve_ids(struct kv *kv, struct claim *claim, uint32_t room)
{
    claim->room = room;
    claim->ids = (struct stream_id *)(void *)op_scratch(kv, room * sizeof *claim->ids);
}

/* Claims one entry, if it has been idle for long enough. One that was deleted from the stream
 * leaves the PEL instead. */
static void claim_entry(struct kv *kv, const struct op_context *ctx, struct claim *claim,
                        const struct stream_id *id)
{
    struct pending pending = { .times = 1 };
    struct element entry;

    const bool is_pending = pending_find(&claim->stream, &claim->group, id, &pending);
    if (!stream_find_entry(&claim->stream, id, &entry)) {
        if (pending_remove(kv, &claim->stream, &claim->group, id))
            claim->ids[claim->room - ++claim->gone] = *id;
        return;
    }
    const int64_t idle_ms = (int64_t)(claim->now_ms - pending.since_ms);
    if (is_pending ? idle_ms < ctx->op->numbers[0] : !op_has(ctx, XCLAIM_FORCE))
        return;
    pending.consumer = claim->consumer.number;
    pending.since_ms = claim->since_ms;
    pending.times =
        claim->times_1 > 0 ? claim->times_1 - 1 : pending.times + !op_has(ctx, XCLAIM_JUSTID);
    pending_set(kv, &claim->stream, &claim->group, id, &pending);
    claim->ids[claim->claimed++] = *id;
}

static void end_claim(struct kv *kv, const struct op_context *ctx, struct claim *claim)
{
    struct kv_argument arguments[3];
    struct element entry;

    op_arguments(ctx, arguments, 3);
    if (claim->claimed > 0)
        claim->consumer.active_ms_1 = claim->now_ms + 1;
    consumer_set(kv, &claim->stream, &claim->group, &arguments[2], &claim->consumer);
    op_reply_array(ctx, claim->claimed);
    for (uint32_t i = 0; i < claim->claimed; i++)
        if (op_has(ctx, XCLAIM_JUSTID))
            stream_reply_id(ctx, &claim->ids[i]);
        else if (stream_find_entry(&claim->stream, &claim->ids[i], &entry))
            stream_reply_entry(ctx, &claim->stream, &(struct stream_names){ 0 }, &entry);
}

static void release_claim(struct kv *kv, struct claim *claim)
{
    op_end_change(kv, &claim->stream.opened);
    op_scratch_release(kv, (uint8_t *)claim->ids, claim->room * sizeof *claim->ids);
}

static void xclaim(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[4], argument;
    struct claim claim;
    size_t at = 0;

    op_arguments(ctx, arguments, 4);
    if (!begin_claim(kv, ctx, &claim))
        return;
    reserve_ids(kv, &claim, ctx->op->count - 4);
    const uint64_t time = bytes_load(arguments[3].bytes, 8);
    const uint64_t since_ms = op_has(ctx, KV_AT_FROM_NOW) ? claim.now_ms - time : time;
    if (op_has(ctx, KV_AT_FROM_NOW | KV_AT_UNIX) && since_ms <= claim.now_ms)
        claim.since_ms = since_ms;
    const struct stream_id read =
        stream_read_id(&(struct kv_argument){ arguments[3].bytes + 8, 16 });
    if (stream_compare(&read, &claim.group.last) > 0) {
        claim.group.last = read;
        group_set(kv, &claim.stream, &arguments[1], &claim.group);
    }
    claim.times_1 = (uint64_t)ctx->op->numbers[1];
    for (uint32_t i = 0; kv_op_next(ctx->op, &at, &argument); i++) {
        if (i < 4)
            continue;
        const struct stream_id id = stream_read_id(&argument);
        claim_entry(kv, ctx, &claim, &id);
    }
    end_claim(kv, ctx, &claim);
    release_claim(kv, &claim);
}

static void xautoclaim(struct kv *kv, const struct op_context *ctx)
{
    const uint64_t most = (uint64_t)ctx->op->numbers[1];
    struct kv_argument arguments[4]; /* key, group, consumer, start */
    struct stream_id next = { 0, 0 };
    struct claim claim;

    op_arguments(ctx, arguments, 4);
    if (!begin_claim(kv, ctx, &claim))
        return;
    const struct stream_id first = stream_read_id(&arguments[3]);
    const struct range pending = part_of(&claim.stream, STREAM_PENDING, claim.group.number);
    uint64_t end = pending.from + pending.size;
    uint64_t rank = pending_before(&claim.stream, STREAM_PENDING, claim.group.number, &first);
    reserve_ids(kv, &claim, (uint32_t)(most < pending.size ? most : pending.size));
    for (uint64_t looks = LOOKS * (uint64_t)claim.room;
         looks > 0 && rank < end && claim.claimed + claim.gone < claim.room; looks--) {
        const struct stream_id id = pending_at(&claim.stream, rank);
        const uint32_t gone = claim.gone;
        claim_entry(kv, ctx, &claim, &id);
        end -= claim.gone - gone;
        rank += claim.gone == gone;
    }
    if (rank < end)
        next = pending_at(&claim.stream, rank);
    op_reply_array(ctx, 3);
    stream_reply_id(ctx, &next);
    end_claim(kv, ctx, &claim);
    op_reply_array(ctx, claim.gone);
    for (uint32_t i = 1; i <= claim.gone; i++)
        stream_reply_id(ctx, &claim.ids[claim.room - i]);
    release_claim(kv, &claim);
}

/* -- Costs ------------------------------------------------------------------------------------- */

/* Marks the op as one that moves elements, so that the costs of later ops do not rely on ranks. */
static void touches(const struct estimate *estimate)
{
    if (estimate->cost->longest < COLLECTION_PACKED_MAX)
        estimate->cost->longest = COLLECTION_PACKED_MAX;
}

/* Counts that the op delivers so many entries that are new to the consumer. */
static void gives(const struct estimate *estimate, uint64_t entries)
{
    estimate->cost->pel_entries += entries;
    touches(estimate);
}

/* Counts the memory for so many new PEL entries. */
static void adds_pending(const struct estimate *estimate, uint64_t entries)
{
    estimate->cost->pel_bytes += entries * KV_PEL_ENTRY_BYTES;
    estimate->cost->page_bytes += entries * KV_PEL_ENTRY_BYTES;
}

/* Counts the memory for a consumer that the op creates by naming it. Its name is stored twice. */
static void adds_consumer(const struct estimate *estimate, const struct stream *stream,
                          const struct kv_argument *group_name, const struct kv_argument *name)
{
    struct consumer consumer;
    struct group group;

    if (group_find(stream, group_name, &group) && !consumer_find(stream, &group, name, &consumer))
        adds_pending(estimate, 1 + 3 * name->size / KV_PEL_ENTRY_BYTES);
}

/* The size of a reply with up to `most` of the `count` PEL entries from rank `from` on. A deleted
 * entry takes only its id. */
static uint64_t reply_bytes_of_pending(const struct stream *stream, uint64_t from, uint64_t count,
                                       uint64_t most)
{
    uint64_t reply_bytes = 0, longest = 0;

    for (uint64_t i = 0; i < count; i++) {
        const struct stream_id id = pending_at(stream, from + i);
        struct element entry;
        const uint64_t one =
            stream_find_entry(stream, &id, &entry)
                ? stream_entry_reply_bytes(stream, &(struct stream_names){ 0 }, &entry)
                : 0;
        reply_bytes += one;
        longest = one > longest ? one : longest;
    }
    if (most < count && most * longest < reply_bytes)
        reply_bytes = most * longest;
    return reply_bytes + count * 5 * OP_REPLY_BYTES;
}

/* The cost of reading new entries. Writes in flight may set the group back, or put another stream
 * at the key. */
static void cost_unread(const struct estimate *estimate, const struct op_context *ctx,
                        const struct reading *reading, bool has_group)
{
    const struct stream *stream = &reading->stream;
    const uint32_t end = collection_count(&stream->opened.elements);
    const uint32_t from = has_group ? end - reading->unread : stream_first(stream);
    const bool may_read = has_group || estimate->in_flight.longest > 0;
    const uint64_t most = ctx->op->numbers[0] > 0 ? (uint64_t)ctx->op->numbers[0] : UNREAD_MAX;
    uint64_t count = may_read ? given(ctx, stream, from, end - from) : 0;

    stream_cost_entries(estimate, stream, (struct range){ from, count });
    count += estimate->in_flight.moved_weight / OP_WEIGHT_BYTES;
    count = count < most ? count : most;
    gives(estimate, count);
    if (!op_has(ctx, XREADGROUP_NOACK))
        adds_pending(estimate, count);
}

/* The cost of reading a consumer's PEL again. Writes in flight may deliver more entries to it:
 * their size is estimated by the entries that the group reads next, or by the last ones of the
 * stream. */
static void cost_again(const struct estimate *estimate, const struct op_context *ctx,
                       struct reading *reading, bool has_group)
{
    const struct stream *stream = &reading->stream;
    const struct stream_id after = stream_read_id(&reading->after);
    uint64_t reply_bytes = 0, count = 0;
    struct range more = { 0, 0 };

    if (has_group &&
        consumer_find(stream, &reading->group, &reading->consumer_name, &reading->consumer)) {
        const uint64_t consumer = reading->consumer.number;
        const struct range owned = part_of(stream, STREAM_OWNED, consumer);
        const uint32_t from = pending_up_to(stream, STREAM_OWNED, consumer, &after);
        count = at_most(ctx, owned.from + owned.size - from);
        reply_bytes = reply_bytes_of_pending(stream, from, count, count);
    }
    if (estimate->in_flight.pel_entries > 0) {
        const uint64_t end = collection_count(&stream->opened.elements);
        const uint64_t left = end - stream_up_to_id(stream, &after);
        const uint64_t unread = has_group ? group_unread_count(stream, &reading->group) : left;
        more.size = at_most(
            ctx, estimate->in_flight.pel_entries < left ? estimate->in_flight.pel_entries : left);
        more.from = end - (unread < more.size ? more.size : unread < left ? unread : left);
    }
    stream_cost_entries(estimate, stream, more);
    estimate->cost->reply_bytes += reply_bytes;
    touches(estimate);
}

static void xreadgroup_cost(const struct estimate *estimate)
{
    const struct op_context ctx = cost_context(estimate);
    struct reading reading;
    bool has_group;
    size_t at = 0;

    while (!cost_is_too_long(estimate, 0) &&
           next_reading(estimate->kv, &ctx, &at, &reading, &has_group)) {
        estimate->cost->work += has_group ? count_given(&ctx, &reading) * WORK_CHANGE : 0;
        estimate->cost->reply_bytes += reading.key.size + OP_REPLY_BYTES;
        adds_consumer(estimate, &reading.stream, &reading.group_name, &reading.consumer_name);
        if (reading.after.size > 0)
            cost_again(estimate, &ctx, &reading, has_group);
        else
            cost_unread(estimate, &ctx, &reading, has_group);
    }
}

/* XAUTOCLAIM may claim any PEL entry that it looks at. If writes in flight may add to the PEL, it
 * may claim any entry after its start id. */
static void cost_claim_idle(const struct estimate *estimate, const struct stream *stream,
                            const struct kv_argument *arguments)
{
    const struct stream_id first = stream_read_id(&arguments[3]);
    const uint64_t most = (uint64_t)estimate->op->numbers[1];
    uint64_t claimed = 0;
    struct group group;

    if (estimate->in_flight.longest > 0) {
        const uint32_t from = stream_before_id(stream, &first);
        const uint64_t left = collection_count(&stream->opened.elements) - from;
        claimed = most < left ? most : left;
        stream_cost_entries(estimate, stream, (struct range){ from, claimed });
    }
    if (group_find(stream, &arguments[1], &group)) {
        const struct range pending = part_of(stream, STREAM_PENDING, group.number);
        const uint64_t from = pending_before(stream, STREAM_PENDING, group.number, &first);
        const uint64_t left = pending.from + pending.size - from;
        const uint64_t count = most < left / LOOKS ? most * LOOKS : left;
        const uint64_t reply_bytes = reply_bytes_of_pending(stream, from, count, most);
        estimate->cost->reply_bytes += reply_bytes;
        estimate->cost->work = work_to_claim(estimate->op, stream, &group);
        if (claimed < count)
            claimed = most < count ? most : count;
    }
    gives(estimate, claimed);
}

static void xclaim_cost(const struct estimate *estimate)
{
    const bool looks = estimate->op->opcode == KV_OP_XAUTOCLAIM;
    const struct op_context ctx = cost_context(estimate);
    struct kv_argument arguments[4], argument;
    struct element entry;
    struct stream stream;
    uint64_t reply_bytes = 0;
    size_t at = 0;

    op_arguments(&ctx, arguments, 4);
    stream_open(estimate->kv, &ctx, &arguments[0], &stream);
    adds_consumer(estimate, &stream, &arguments[1], &arguments[2]);
    if (!looks && op_has(&ctx, XCLAIM_FORCE))
        adds_pending(estimate, estimate->op->count - 4);
    if (looks)
        cost_claim_idle(estimate, &stream, arguments);
    for (uint32_t i = 0; !looks && kv_op_next(estimate->op, &at, &argument); i++) {
        if (i < 4)
            continue;
        const struct stream_id id = stream_read_id(&argument);
        if (!cost_is_too_long(estimate, reply_bytes) && stream_find_entry(&stream, &id, &entry))
            reply_bytes += stream_entry_reply_bytes(&stream, &(struct stream_names){ 0 }, &entry);
        gives(estimate, 1);
    }
    stream_cost_reply(estimate, reply_bytes + estimate->op->arguments_size);
}

static bool xreadgroup_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS_EACH(op, STREAM_ANY, STREAM_ID_OR_NONE, STREAM_GROUP_NAME,
                                 STREAM_GROUP_NAME);
}

/* XREADGROUP (key id group consumer)…; COUNT (0: up to UNREAD_MAX new entries, or the whole PEL) ->
 * as XREAD. An empty id stands for ">": entries that the group has not read. Otherwise the reply
 * has the consumer's PEL after the id, with null for entries that were deleted. */
OP_DEFINE(XREADGROUP, LEVEL(4), ACL(OP_READS), .name = "xreadgroup", .types = OP_TYPE_STREAM,
          .flags = OP_LARGE_REPLY, .arguments = { .repeat = 4, .repeats_key = true },
          .numbers = { OP_NATURAL }, .options = XREADGROUP_NOACK, .is_valid = xreadgroup_is_valid,
          .apply = xreadgroup, .cost = xreadgroup_cost, .work = { .each = 16384 },
          .event = { KV_EVENT_FEED_ONLY, "xreadgroup" }, .blocks = { .on = OP_ON_GROUP });

static bool xclaim_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_GROUP_NAME, STREAM_GROUP_NAME,
                            STREAM_TIME_AND_ID, STREAM_ID);
}

/* XCLAIM key group consumer time-and-LASTID id…; min-idle-time, RETRYCOUNT + 1 (0: not given) ->
 * array of the claimed entries. The time is IDLE with KV_AT_FROM_NOW, and TIME with KV_AT_UNIX. */
OP_DEFINE(XCLAIM, LEVEL(4), ACL(OP_WRITES), .name = "xclaim", .types = OP_TYPE_STREAM,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1, .values = 4, .optional = OP_MANY },
          .numbers = { OP_NATURAL, OP_NATURAL },
          .options = XCLAIM_JUSTID | XCLAIM_FORCE | KV_AT_TIME, .rivals = { KV_AT_TIME },
          .is_valid = xclaim_is_valid, .apply = xclaim, .cost = xclaim_cost,
          .work = { .once = 8192, .each = 4096 }, .event = { KV_EVENT_FEED_ONLY, "xclaim" });

static bool xautoclaim_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_GROUP_NAME, STREAM_GROUP_NAME, STREAM_ID);
}

/* XAUTOCLAIM key group consumer start; min-idle-time, COUNT -> array: the id to go on with, the
 * claimed entries, the ids of entries that were deleted. */
OP_DEFINE(XAUTOCLAIM, LEVEL(4), ACL(OP_WRITES), .name = "xautoclaim", .types = OP_TYPE_STREAM,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1, .values = 3 },
          .numbers = { OP_NATURAL, OP_NATURAL }, .options = XCLAIM_JUSTID,
          .is_valid = xautoclaim_is_valid, .apply = xautoclaim, .cost = xclaim_cost,
          .work = { .once = 12288 }, .event = { KV_EVENT_FEED_ONLY, "xautoclaim" });
