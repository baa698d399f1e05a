/* XPENDING and XINFO: reports about streams and their consumer groups. */
#include "kv/types/stream_changes.h"
#include "kv/types/stream_group.h"
#include "kv/types/stream_pel.h"
#include "kv/types/stream_reply.h"

static void reply_consumer(const struct op_context *ctx, const struct stream *stream,
                           uint64_t number)
{
    const struct stream_name called = stream_name(STREAM_CALLED, &number, 1, NULL);
    const struct kv_argument name = stream_text(stream, &called);

    op_reply_bytes(ctx, name.bytes, name.size);
}

/* -- XPENDING ---------------------------------------------------------------------------------- */

/* The summary form of XPENDING: the size of the PEL, its first and last id, and how many entries
 * each consumer has. */
static void reply_summary(const struct op_context *ctx, const struct stream *stream,
                          const struct group *group)
{
    const struct range all = part_of(stream, STREAM_PENDING, group->number);
    struct consumers consumers = consumers_of(stream, group);
    uint32_t busy = 0;

    op_reply_array(ctx, 4);
    op_reply_number(ctx, (int64_t)all.size);
    if (all.size == 0) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        op_reply_plain(ctx, KV_REPLY_NULL);
        op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
        return;
    }
    const struct stream_id first = pending_at(stream, all.from);
    const struct stream_id last = pending_at(stream, all.from + all.size - 1);
    stream_reply_id(ctx, &first);
    stream_reply_id(ctx, &last);
    work_count(stream->kv, ctx, consumers.left.size * WORK_CHANGE);
    while (consumers_next(&consumers))
        busy += part_of(stream, STREAM_OWNED, consumers.consumer.number).size > 0;
    op_reply_array(ctx, busy);
    for (consumers = consumers_of(stream, group); consumers_next(&consumers);) {
        const uint64_t count = part_of(stream, STREAM_OWNED, consumers.consumer.number).size;
        if (count == 0)
            continue;
        op_reply_array(ctx, 2);
        op_reply_bytes(ctx, consumers.name.bytes, consumers.name.size);
        op_reply_cursor(ctx, count);
    }
}

/* The PEL entries that XPENDING asks for: those of a group or of one consumer, between two ids. */
struct wanted {
    enum stream_part part;
    uint64_t owner, now_ms, end;
    struct stream_id from, to;
};

/* Counts the wanted PEL entries, and replies with them if `is_sent`. */
static uint32_t visit(const struct op_context *ctx, const struct stream *stream,
                      const struct group *group, const struct wanted *wanted, bool is_sent)
{
    const int64_t most = ctx->op->numbers[0], idle_min = ctx->op->numbers[1];
    const uint32_t from = pending_before(stream, wanted->part, wanted->owner, &wanted->from);
    struct element element;
    struct walk walk;
    uint32_t count = 0;

    collection_walk(&walk, &stream->opened.elements, from, (uint32_t)wanted->end - from, false);
    while (count < most && collection_next(&walk, &element)) {
        const struct stream_id id = pending_id(&element);
        struct pending pending = { .since_ms = wanted->now_ms };
        if (stream_compare(&id, &wanted->to) > 0)
            break;
        if (wanted->part == STREAM_PENDING)
            (void)stream_read(&element.value, &pending, sizeof pending);
        else
            (void)pending_find(stream, group, &id, &pending);
        work_count(stream->kv, ctx, WORK_LOOK / 2);
        const int64_t idle_ms = (int64_t)(wanted->now_ms - pending.since_ms);
        if (idle_min > 0 && idle_ms < idle_min)
            continue;
        count++;
        if (!is_sent)
            continue;
        op_reply_array(ctx, 4);
        stream_reply_id(ctx, &id);
        reply_consumer(ctx, stream, pending.consumer);
        op_reply_number(ctx, idle_ms > 0 ? idle_ms : 0);
        op_reply_number(ctx, (int64_t)pending.times);
    }
    return count;
}

static void reply_pending(const struct kv *kv, const struct op_context *ctx,
                          const struct stream *stream, const struct group *group)
{
    struct kv_argument arguments[5]; /* key, group, from, to, consumer */
    struct wanted wanted = { STREAM_PENDING, group->number, stream_now(kv, ctx), .end = 0 };
    struct consumer consumer;

    op_arguments(ctx, arguments, ctx->op->count);
    if (ctx->op->count == 5) {
        if (!consumer_find(stream, group, &arguments[4], &consumer)) {
            op_reply_array(ctx, 0);
            return;
        }
        wanted.part = STREAM_OWNED;
        wanted.owner = consumer.number;
    }
    const struct range all = part_of(stream, wanted.part, wanted.owner);
    wanted.end = all.from + all.size;
    wanted.from = stream_read_id(&arguments[2]);
    wanted.to = stream_read_id(&arguments[3]);
    op_reply_array(ctx, visit(ctx, stream, group, &wanted, false));
    (void)visit(ctx, stream, group, &wanted, true);
}

static void xpending(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, group */
    struct stream stream;
    struct group group;

    op_arguments(ctx, arguments, 2);
    stream_open(kv, ctx, &arguments[0], &stream);
    if (!group_find(&stream, &arguments[1], &group))
        op_reply_error(ctx, KV_NO_GROUP);
    else if (ctx->op->count == 2)
        reply_summary(ctx, &stream, &group);
    else
        reply_pending(kv, ctx, &stream, &group);
}

/* -- XINFO ------------------------------------------------------------------------------------- */

static void reply_map(const struct op_context *ctx, uint32_t pairs)
{
    op_reply(ctx, &(struct kv_reply){ KV_REPLY_MAP, .number = pairs });
}

static void reply_name(const struct op_context *ctx, const struct kv_argument *name)
{
    stream_reply_word(ctx, "name");
    op_reply_bytes(ctx, name->bytes, name->size);
}

/* Replies with a name and a count that may be unknown. `count_1` is the count plus 1, or 0 for
 * unknown. */
static void reply_known(const struct op_context *ctx, const char *word, uint64_t count_1)
{
    stream_reply_word(ctx, word);
    if (count_1 == 0)
        op_reply_plain(ctx, KV_REPLY_NULL);
    else
        op_reply_number(ctx, (count_1 < INT64_MAX ? (int64_t)count_1 : INT64_MAX) - 1);
}

static void reply_lag(const struct op_context *ctx, const struct stream *stream,
                      const struct group *group)
{
    int64_t lag;

    stream_reply_word(ctx, "lag");
    if (group_lag(stream, group, &lag))
        op_reply_number(ctx, lag);
    else
        op_reply_plain(ctx, KV_REPLY_NULL);
}

static void reply_stream(const struct op_context *ctx, const struct stream *stream)
{
    const uint32_t count = stream_entries(stream);

    stream_reply_summary(ctx, &(struct stream_summary){
                                  .count = count,
                                  .added = stream->head.removed + count,
                                  .first = count > 0 ? stream_id_at(stream, stream_first(stream))
                                                     : (struct stream_id){ 0, 0 },
                                  .last = stream_last(stream),
                                  .deleted = stream->head.deleted,
                              });
}

/* Walks over the groups of a stream. */
struct groups {
    const struct stream *stream;
    uint32_t rank, end;
    struct kv_argument name;
    struct group group;
};

static struct groups groups_of(const struct stream *stream)
{
    const struct stream_name first = stream_name(STREAM_GROUP, NULL, 0, NULL);
    const struct stream_name behind = stream_name(STREAM_CONSUMER, NULL, 0, NULL);

    return (struct groups){ stream,
                            stream_before(stream, &first),
                            stream_before(stream, &behind),
                            { NULL, 0 },
                            { .number = 0 } };
}

static bool next_group(struct groups *groups)
{
    struct element element;

    if (groups->rank == groups->end)
        return false;
    collection_at(&groups->stream->opened.elements, groups->rank++, &element);
    groups->name = (struct kv_argument){ element.name.bytes + 1, element.name.size - 1 };
    (void)stream_read(&element.value, &groups->group, sizeof groups->group);
    return true;
}

static void reply_edge(const struct op_context *ctx, const struct stream *stream, const char *word,
                       uint32_t rank)
{
    struct element entry;

    stream_reply_word(ctx, word);
    if (stream_entries(stream) == 0) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    collection_at(&stream->opened.elements, rank, &entry);
    stream_reply_entry(ctx, stream, &(struct stream_names){ 0 }, &entry);
}

static void reply_short(const struct op_context *ctx, const struct stream *stream)
{
    const struct groups groups = groups_of(stream);

    reply_map(ctx, 10);
    reply_stream(ctx, stream);
    stream_reply_count(ctx, "groups", groups.end - groups.rank);
    reply_edge(ctx, stream, "first-entry", stream_first(stream));
    reply_edge(ctx, stream, "last-entry", collection_count(&stream->opened.elements) - 1);
}

static void reply_groups(const struct op_context *ctx, const struct stream *stream)
{
    struct groups groups = groups_of(stream);

    op_reply_array(ctx, groups.end - groups.rank);
    while (next_group(&groups)) {
        const struct group *group = &groups.group;
        reply_map(ctx, 6);
        reply_name(ctx, &groups.name);
        stream_reply_count(ctx, "consumers", part_of(stream, STREAM_CONSUMER, group->number).size);
        stream_reply_count(ctx, "pending", part_of(stream, STREAM_PENDING, group->number).size);
        stream_reply_named_id(ctx, "last-delivered-id", &group->last);
        reply_known(ctx, "entries-read", group->read_1);
        reply_lag(ctx, stream, group);
    }
}

static void reply_consumers(const struct kv *kv, const struct op_context *ctx,
                            const struct stream *stream, const struct group *group)
{
    struct consumers consumers = consumers_of(stream, group);
    const uint64_t now_ms = stream_now(kv, ctx);

    op_reply_array(ctx, (uint32_t)consumers.left.size);
    while (consumers_next(&consumers)) {
        const struct consumer *consumer = &consumers.consumer;
        const int64_t idle_ms = (int64_t)(now_ms - consumer->seen_ms);
        const int64_t inactive_ms = (int64_t)(now_ms - (consumer->active_ms_1 - 1));
        reply_map(ctx, 4);
        reply_name(ctx, &consumers.name);
        stream_reply_count(ctx, "pending", part_of(stream, STREAM_OWNED, consumer->number).size);
        stream_reply_word(ctx, "idle");
        op_reply_number(ctx, idle_ms > 0 ? idle_ms : 0);
        stream_reply_word(ctx, "inactive");
        op_reply_number(ctx, consumer->active_ms_1 == 0 ? -1 : inactive_ms > 0 ? inactive_ms : 0);
    }
}

/* -- XINFO STREAM FULL ------------------------------------------------------------------------- */

/* Replies with the first PEL entries of a group, each with its consumer's name; or with those of
 * the consumer `of`. */
static void reply_all_pending(const struct op_context *ctx, const struct stream *stream,
                              const struct group *group, const struct consumer *of)
{
    const struct range all = of == NULL ? part_of(stream, STREAM_PENDING, group->number)
                                        : part_of(stream, STREAM_OWNED, of->number);
    const uint64_t most = (uint64_t)ctx->op->numbers[1];
    const uint64_t count = most > 0 && most < all.size ? most : all.size;

    stream_reply_count(ctx, "pel-count", all.size);
    stream_reply_word(ctx, "pending");
    op_reply_array(ctx, (uint32_t)count);
    for (uint64_t i = 0; i < count; i++) {
        const struct stream_id id = pending_at(stream, all.from + i);
        struct pending pending = { .times = 0 };
        (void)pending_find(stream, group, &id, &pending);
        op_reply_array(ctx, of == NULL ? 4 : 3);
        stream_reply_id(ctx, &id);
        if (of == NULL)
            reply_consumer(ctx, stream, pending.consumer);
        op_reply_number(ctx, (int64_t)pending.since_ms);
        op_reply_number(ctx, (int64_t)pending.times);
    }
}

static void reply_full_group(const struct op_context *ctx, const struct stream *stream,
                             const struct groups *groups)
{
    const struct group *group = &groups->group;
    struct consumers consumers = consumers_of(stream, group);

    reply_map(ctx, 7);
    reply_name(ctx, &groups->name);
    stream_reply_named_id(ctx, "last-delivered-id", &group->last);
    reply_known(ctx, "entries-read", group->read_1);
    reply_lag(ctx, stream, group);
    reply_all_pending(ctx, stream, group, NULL);
    stream_reply_word(ctx, "consumers");
    op_reply_array(ctx, (uint32_t)consumers.left.size);
    while (consumers_next(&consumers)) {
        const struct consumer *consumer = &consumers.consumer;
        reply_map(ctx, 5);
        reply_name(ctx, &consumers.name);
        stream_reply_count(ctx, "seen-time", consumer->seen_ms);
        stream_reply_count(ctx, "active-time", consumer->active_ms_1 - 1);
        reply_all_pending(ctx, stream, group, consumer);
    }
}

static void reply_full(const struct op_context *ctx, const struct stream *stream)
{
    const uint64_t most = (uint64_t)ctx->op->numbers[1];
    const uint32_t count = stream_entries(stream);
    struct groups groups = groups_of(stream);

    reply_map(ctx, 9);
    reply_stream(ctx, stream);
    stream_reply_word(ctx, "entries");
    stream_reply_entries(
        ctx, stream,
        (struct range){ stream_first(stream), most > 0 && most < count ? most : count });
    stream_reply_word(ctx, "groups");
    op_reply_array(ctx, groups.end - groups.rank);
    while (next_group(&groups))
        reply_full_group(ctx, stream, &groups);
}

static void xinfo(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, group */
    struct stream stream;
    struct group group;

    op_arguments(ctx, arguments, ctx->op->count);
    if (kv_is_changes(&arguments[0])) {
        changes_reply_info(kv, ctx);
        return;
    }
    stream_open(kv, ctx, &arguments[0], &stream);
    if (!stream_exists(&stream)) {
        op_reply_error(ctx, KV_NO_KEY);
        return;
    }
    switch ((enum kv_stream_info)ctx->op->numbers[0]) {
    case XINFO_STREAM:
        reply_short(ctx, &stream);
        break;
    case XINFO_FULL:
        reply_full(ctx, &stream);
        break;
    case XINFO_GROUPS:
        reply_groups(ctx, &stream);
        break;
    case XINFO_CONSUMERS:
        if (group_find(&stream, &arguments[1], &group))
            reply_consumers(kv, ctx, &stream, &group);
        else
            op_reply_error(ctx, KV_NO_GROUP);
        break;
    case XINFO_UNREAD:
        if (group_find(&stream, &arguments[1], &group))
            op_reply_number(ctx, group_unread_count(&stream, &group));
        else
            op_reply_error(ctx, KV_NO_GROUP);
        break;
    }
}

/* -- Costs ------------------------------------------------------------------------------------- */

/* The most that a PEL entry or a consumer takes in a reply, besides the consumer's name. */
#define PENDING_REPLY_BYTES (16 * OP_REPLY_BYTES)
/* A summary allows for so many more consumers, to which writes in flight may deliver their first
 * entry. */
#define CONSUMERS_SOON 1024u

static void xpending_cost(const struct estimate *estimate)
{
    const bool is_summary = estimate->op->count == 2;
    const struct op_context ctx = cost_context(estimate);
    struct stream stream;
    struct group group;
    uint64_t count = 0;

    stream_open(estimate->kv, &ctx, &estimate->key, &stream);
    if (group_find(&stream, &estimate->second, &group))
        count = part_of(&stream, is_summary ? STREAM_CONSUMER : STREAM_PENDING, group.number).size;
    if (estimate->op->numbers[1] > 0) /* IDLE may have to pass the whole PEL */
        estimate->cost->work = count * WORK_LOOK;
    if (estimate->in_flight.longest > 0) /* writes in flight may add to the PEL */
        count += is_summary ? CONSUMERS_SOON : stream_entries(&stream);
    if (!is_summary && count > (uint64_t)estimate->op->numbers[0])
        count = (uint64_t)estimate->op->numbers[0];
    stream_cost_reply(estimate, count * PENDING_REPLY_BYTES);
}

/* The ranks of the groups or consumers that XINFO reports; with FULL, of both. */
static struct range ranks_of_groups(const struct estimate *estimate, const struct stream *stream)
{
    struct group group;

    switch ((enum kv_stream_info)estimate->op->numbers[0]) {
    case XINFO_STREAM:
    case XINFO_UNREAD:
        break;
    case XINFO_FULL:
        return (struct range){ 0, part_of(stream, STREAM_PENDING, 0).from };
    case XINFO_GROUPS: {
        const struct groups groups = groups_of(stream);
        return (struct range){ groups.rank, groups.end - groups.rank };
    }
    case XINFO_CONSUMERS:
        if (group_find(stream, &estimate->second, &group))
            return part_of(stream, STREAM_CONSUMER, group.number);
        break;
    }
    return (struct range){ 0, 0 };
}

/* For XINFO STREAM FULL: the size of the reply with the first PEL entries of each group and of each
 * consumer. */
static uint64_t reply_bytes_of_all_pending(const struct stream *stream, uint64_t most)
{
    const struct groups groups = groups_of(stream);
    const uint64_t first = part_of(stream, STREAM_PENDING, 0).from;
    const uint64_t all = part_of(stream, STREAM_OWNED, 0).from - first;
    const uint64_t each = most > 0 && most < all ? most : all;
    const uint64_t of_groups = (groups.end - groups.rank) * each;
    const uint64_t of_consumers = (first - groups.end) * each;

    return (of_groups < all ? of_groups : all) * (PENDING_REPLY_BYTES + KV_GROUP_NAME_MAX) +
           (of_consumers < all ? of_consumers : all) * PENDING_REPLY_BYTES;
}

static void xinfo_cost(const struct estimate *estimate)
{
    const bool is_full = estimate->op->numbers[0] == XINFO_FULL;
    const struct op_context ctx = cost_context(estimate);
    const uint64_t most = (uint64_t)estimate->op->numbers[1];
    struct stream stream;

    if (kv_is_changes(&estimate->key)) {
        stream_cost_reply(estimate, PENDING_REPLY_BYTES * 8 + 2 * KV_KEY_SIZE_MAX);
        return;
    }
    stream_open(estimate->kv, &ctx, &estimate->key, &stream);
    const uint32_t first = stream_first(&stream), count = stream_entries(&stream);
    const struct range besides = ranks_of_groups(estimate, &stream);
    const uint64_t group_bytes =
        stream_bytes(&stream, besides) + besides.size * PENDING_REPLY_BYTES;
    stream_cost_reply(estimate, PENDING_REPLY_BYTES * 4 + 2 * group_bytes +
                                    (is_full ? reply_bytes_of_all_pending(&stream, most) : 0));
    for (uint32_t i = 0; i < 2 && !is_full; i++) { /* writes in flight may add entries */
        if (count == 0)
            stream_cost_reply(estimate, 0);
        else
            stream_cost_entries(estimate, &stream, (struct range){ first + i * (count - 1), 1 });
    }
    if (is_full)
        stream_cost_entries(estimate, &stream,
                            (struct range){ first, most > 0 && most < count ? most : count });
}

static bool xpending_is_valid(const struct kv_op *op)
{
    return op->count != 3 && STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_GROUP_NAME, STREAM_ID,
                                              STREAM_ID, STREAM_GROUP_NAME);
}

/* XPENDING key group [start end [consumer]]; COUNT, IDLE -> the PEL entries between the ids;
 * without ids, a summary of the PEL. */
OP_DEFINE(XPENDING, LEVEL(4), ACL(OP_READS), .name = "xpending", .types = OP_TYPE_STREAM,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1, .values = 1, .optional = 3 },
          .numbers = { OP_NATURAL, OP_NATURAL }, .is_valid = xpending_is_valid, .read = xpending,
          .cost = xpending_cost, .work = { .once = 8192 });

static bool xinfo_is_valid(const struct kv_op *op)
{
    return (op->numbers[0] >= XINFO_CONSUMERS) == (op->count == 2) &&
           STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_GROUP_NAME);
}

/* XINFO key [group]; enum kv_stream_info, COUNT (0: all) -> the maps of Redis's XINFO. */
OP_DEFINE(XINFO, LEVEL(4), ACL(OP_READS), .name = "xinfo", .types = OP_TYPE_STREAM,
          .flags = OP_LARGE_REPLY | OP_READS_FEED, .arguments = { .keys = 1, .optional = 1 },
          .numbers = { OP_ONE_OF_5, OP_NATURAL }, .is_valid = xinfo_is_valid, .read = xinfo,
          .cost = xinfo_cost, .work = { .once = 16384 });
