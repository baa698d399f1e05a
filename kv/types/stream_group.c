/* XGROUP: creating and removing the consumer groups of a stream, and their consumers. */
#include "kv/types/stream_group.h"

#include "kv/types/elements_cost.h"
#include "kv/types/stream_pel.h"

/* -- Removing ---------------------------------------------------------------------------------- */

static void cut(struct kv *kv, struct stream *stream, struct range range)
{
    op_begin_change(kv, &stream->opened);
    if (range.size > 0)
        collection_cut(&stream->opened.elements, (uint32_t)range.from, (uint32_t)range.size);
}

static void remove_consumer(struct kv *kv, struct stream *stream, const struct group *group,
                            const struct kv_argument *name, uint64_t number)
{
    const struct stream_name of = stream_name(STREAM_CONSUMER, &group->number, 1, name);
    const struct stream_name called = stream_name(STREAM_CALLED, &number, 1, NULL);

    cut(kv, stream, part_of(stream, STREAM_OWNED, number));
    stream_remove(kv, stream, &called);
    stream_remove(kv, stream, &of);
}

static void remove_group(struct kv *kv, struct stream *stream, const struct kv_argument *name,
                         const struct group *group)
{
    const struct stream_name of = stream_name(STREAM_GROUP, NULL, 0, name);
    struct consumers left;

    while (left = consumers_of(stream, group), consumers_next(&left))
        remove_consumer(kv, stream, group, &left.name, left.consumer.number);
    cut(kv, stream, part_of(stream, STREAM_PENDING, group->number));
    stream_remove(kv, stream, &of);
}

/* An iterator over runs of a consumer's PEL entries that are adjacent in the PEL of its group. Both
 * PELs are ordered by id. */
struct runs {
    const struct stream *stream;
    uint64_t group;
    struct range owned;
    uint64_t end; /* the rank after the group's PEL */
};

static struct runs runs_of(const struct stream *stream, const struct group *group,
                           const struct consumer *consumer)
{
    const struct range all = part_of(stream, STREAM_PENDING, group->number);

    return (struct runs){ stream, group->number, part_of(stream, STREAM_OWNED, consumer->number),
                          all.from + all.size };
}

/* Whether the consumer's next `count` PEL entries are exactly those of the group from rank `from`
 * on. */
static bool is_run(const struct runs *runs, uint64_t from, uint64_t count)
{
    if (count > runs->owned.size || from + count > runs->end)
        return false;
    const struct stream_id own = pending_at(runs->stream, runs->owned.from + count - 1);
    const struct stream_id there = pending_at(runs->stream, from + count - 1);
    return stream_compare(&own, &there) == 0;
}

/* Takes the next run in O(log n) look-ups, and returns its ranks in the group's PEL. That range is
 * empty if a damaged snapshot lacks the entry there. */
static struct range take_run(struct runs *runs)
{
    const struct stream_id first = pending_at(runs->stream, runs->owned.from);
    const uint32_t from = pending_before(runs->stream, STREAM_PENDING, runs->group, &first);
    uint64_t size = 0;

    for (uint64_t step = 1; step > 0;) {
        const bool is_longer = is_run(runs, from, size + step);
        size += is_longer ? step : 0;
        step = is_longer && size <= 2 * step ? size : step / 2; /* doubles, then halves */
    }
    const uint64_t taken = size > 0 ? size : 1;
    runs->owned = (struct range){ runs->owned.from + taken, runs->owned.size - taken };
    return (struct range){ from, size };
}

/* Deletes a consumer, and removes its entries from the group's PEL. Returns how many those were. */
static uint64_t drop_consumer(struct kv *kv, struct stream *stream, const struct group *group,
                              const struct kv_argument *name)
{
    struct consumer consumer;

    if (!consumer_find(stream, group, name, &consumer))
        return 0;
    struct runs runs = runs_of(stream, group, &consumer);
    const uint64_t count = runs.owned.size;
    while (runs.owned.size > 0) {
        const struct range run = take_run(&runs);
        cut(kv, stream, run);
        runs.owned.from -= run.size; /* both PELs have moved down */
        runs.end -= run.size;
    }
    remove_consumer(kv, stream, group, name, consumer.number);
    return count;
}

/* The work (kv/op/work.h) of XGROUP DESTROY, which removes the group's consumers one by one, or of
 * DELCONSUMER, which removes the consumer's PEL entries run by run. A run ends at an entry of
 * another consumer. */
static uint64_t work_to_drop(int64_t action, const struct stream *stream, const struct group *group,
                             const struct kv_argument *name)
{
    struct consumer consumer;

    if (action == XGROUP_DESTROY)
        return part_of(stream, STREAM_CONSUMER, group->number).size * 2 * WORK_CHANGE;
    if (action != XGROUP_DELCONSUMER || !consumer_find(stream, group, name, &consumer))
        return 0;
    const uint64_t owned = part_of(stream, STREAM_OWNED, consumer.number).size;
    const uint64_t all = part_of(stream, STREAM_PENDING, group->number).size;
    return smaller(owned, (all > owned ? all - owned : 0) + 1) * 2 * WORK_CHANGE;
}

/* -- XGROUP ------------------------------------------------------------------------------------ */

/* Sets a group's last delivered id (empty: the stream's last) and its ENTRIESREAD. */
static void set_read(const struct op_context *ctx, const struct stream *stream,
                     const struct kv_argument *id, struct group *group)
{
    group->last = id->size > 0 ? stream_read_id(id) : stream_last(stream);
    group->read_1 = (uint64_t)ctx->op->numbers[1];
}

/* Whether the stream and the group exist, or are missing, as the subcommand needs. If not, replies
 * with an error. */
static bool is_allowed(const struct op_context *ctx, const struct stream *stream, bool has_group)
{
    const int64_t action = ctx->op->numbers[0];

    if (!stream_exists(stream) && !op_has(ctx, XGROUP_MKSTREAM))
        op_reply_error(ctx, KV_NO_STREAM);
    else if (has_group && action == XGROUP_CREATE)
        op_reply_error(ctx, KV_GROUP_EXISTS);
    else if (!has_group && action != XGROUP_CREATE && action != XGROUP_DESTROY)
        op_reply_error(ctx, KV_NO_GROUP);
    else
        return true;
    return false;
}

static void xgroup(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[3]; /* key, group, an id or a consumer */
    struct consumer consumer;
    struct stream stream;
    struct group group;

    op_arguments(ctx, arguments, 3);
    stream_open(kv, ctx, &arguments[0], &stream);
    const bool has_group = group_find(&stream, &arguments[1], &group);
    if (!is_allowed(ctx, &stream, has_group))
        return;
    if (has_group &&
        !work_take(kv, ctx, work_to_drop(ctx->op->numbers[0], &stream, &group, &arguments[2])))
        return;
    switch ((enum kv_group_action)ctx->op->numbers[0]) {
    case XGROUP_CREATE:
        group.number = group_next_number(kv, &stream);
        set_read(ctx, &stream, &arguments[2], &group);
        group_set(kv, &stream, &arguments[1], &group);
        op_reply_plain(ctx, KV_REPLY_OK);
        break;
    case XGROUP_SETID:
        set_read(ctx, &stream, &arguments[2], &group);
        group_set(kv, &stream, &arguments[1], &group);
        op_reply_plain(ctx, KV_REPLY_OK);
        break;
    case XGROUP_DESTROY:
        if (has_group)
            remove_group(kv, &stream, &arguments[1], &group);
        op_reply_number(ctx, has_group);
        break;
    case XGROUP_CREATECONSUMER:
        op_reply_number(ctx, consumer_take(kv, ctx, &stream, &group, &arguments[2], &consumer));
        break;
    case XGROUP_DELCONSUMER:
        op_reply_number(ctx, (int64_t)drop_consumer(kv, &stream, &group, &arguments[2]));
        break;
    }
    op_end_change(kv, &stream.opened);
}

static uint64_t estimate_drop(const struct estimate *estimate)
{
    const struct op_context ctx = cost_context(estimate);
    struct kv_argument arguments[3]; /* key, group, consumer */
    struct stream stream;
    struct group group;

    op_arguments(&ctx, arguments, 3);
    stream_open(estimate->kv, &ctx, &arguments[0], &stream);
    return group_find(&stream, &arguments[1], &group)
               ? work_to_drop(estimate->op->numbers[0], &stream, &group, &arguments[2])
               : 0;
}

/* Only a new group or consumer takes memory; a consumer's name is stored twice. After SETID a group
 * may have more entries to read, which counts as if they had been moved to its key. */
static void xgroup_cost(const struct estimate *estimate)
{
    const int64_t action = estimate->op->numbers[0];
    struct found found;

    cost_puts(estimate, 4);
    if (action == XGROUP_CREATE || action == XGROUP_CREATECONSUMER)
        estimate->cost->memory_bytes += estimate->op->arguments_size;
    else
        estimate->cost->memory_bytes = 0;
    if (action == XGROUP_DELCONSUMER || action == XGROUP_DESTROY)
        estimate->cost->work = estimate_drop(estimate);
    if (action == XGROUP_SETID && op_find(estimate->kv, &estimate->key, &found))
        estimate->cost->moved_weight = cost_weight(&found.item);
}

static bool xgroup_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_GROUP_NAME,
                            op->numbers[0] <= XGROUP_SETID ? STREAM_ID_OR_NONE : STREAM_GROUP_NAME);
}

/* consumer_take() reports a new consumer, since other ops create consumers too. */
static void xgroup_notify(const struct kv *kv, const struct kv_op *op,
                          const struct kv_argument *key, uint64_t version)
{
    static const char *const names[] = {
        [XGROUP_CREATE] = "xgroup-create",
        [XGROUP_SETID] = "xgroup-setid",
        [XGROUP_DESTROY] = "xgroup-destroy",
        [XGROUP_DELCONSUMER] = "xgroup-delconsumer",
    };

    if (op->numbers[0] != XGROUP_CREATECONSUMER)
        notify_key(kv, KV_EVENT_STREAM, names[op->numbers[0]], key, version);
}

/* XGROUP key group id-or-consumer; enum kv_group_action, ENTRIESREAD + 1 (0: unknown) -> as in
 * Redis. An empty id stands for "$". */
OP_DEFINE(XGROUP, LEVEL(4), ACL(OP_WRITES), .name = "xgroup", .types = OP_TYPE_STREAM,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 2 },
          .numbers = { OP_ONE_OF_5, OP_NATURAL }, .options = XGROUP_MKSTREAM,
          .is_valid = xgroup_is_valid, .apply = xgroup, .cost = xgroup_cost,
          .work = { .once = 6144 }, .notify = xgroup_notify);
