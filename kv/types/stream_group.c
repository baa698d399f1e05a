#include "kv/op/work.h"
#include "kv/types/stream_pel.h"

/* -- Elements ---------------------------------------------------------------------------------- */

bool group_find(const struct stream *stream, const struct kv_argument *name, struct group *group)
{
    const struct stream_name wanted = stream_name(STREAM_GROUP, NULL, 0, name);

    return stream_get(stream, &wanted, group, sizeof *group);
}

void group_set(struct kv *kv, struct stream *stream, const struct kv_argument *name,
               const struct group *group)
{
    const struct stream_name of = stream_name(STREAM_GROUP, NULL, 0, name);

    stream_set(kv, stream, &of, group, sizeof *group);
}

bool consumer_find(const struct stream *stream, const struct group *group,
                   const struct kv_argument *name, struct consumer *consumer)
{
    const struct stream_name wanted = stream_name(STREAM_CONSUMER, &group->number, 1, name);

    return stream_get(stream, &wanted, consumer, sizeof *consumer);
}

void consumer_set(struct kv *kv, struct stream *stream, const struct group *group,
                  const struct kv_argument *name, const struct consumer *consumer)
{
    const struct stream_name of = stream_name(STREAM_CONSUMER, &group->number, 1, name);

    stream_set(kv, stream, &of, consumer, sizeof *consumer);
}

struct range part_of(const struct stream *stream, enum stream_part part, uint64_t owner)
{
    const struct stream_name first = stream_name(part, (uint64_t[]){ owner }, 1, NULL);
    const struct stream_name behind = stream_name(part, (uint64_t[]){ owner + 1 }, 1, NULL);
    const uint32_t from = stream_before(stream, &first);

    return (struct range){ from, stream_before(stream, &behind) - from };
}

struct consumers consumers_of(const struct stream *stream, const struct group *group)
{
    return (struct consumers){
        .stream = stream,
        .left = part_of(stream, STREAM_CONSUMER, group->number),
    };
}

bool consumers_next(struct consumers *consumers)
{
    struct element element;
    uint64_t group;

    if (consumers->left.size == 0)
        return false;
    collection_at(&consumers->stream->opened.elements, (uint32_t)consumers->left.from, &element);
    const struct kv_argument name = { element.name.bytes + 1, element.name.size - 1 };
    const uint32_t used = stream_take(&name, &group, 1);
    consumers->name = (struct kv_argument){ name.bytes + used, name.size - used };
    (void)stream_read(&element.value, &consumers->consumer, sizeof consumers->consumer);
    consumers->left.from++;
    consumers->left.size--;
    return true;
}

/* -- Pending entries --------------------------------------------------------------------------- */

static struct stream_name name_of(enum stream_part part, uint64_t owner, const struct stream_id *id)
{
    return stream_name(part, (uint64_t[]){ owner, id->ms, id->seq }, 3, NULL);
}

uint32_t pending_before(const struct stream *stream, enum stream_part part, uint64_t owner,
                        const struct stream_id *id)
{
    const struct stream_name name = name_of(part, owner, id);

    return stream_before(stream, &name);
}

uint32_t pending_up_to(const struct stream *stream, enum stream_part part, uint64_t owner,
                       const struct stream_id *id)
{
    const struct stream_name name = name_of(part, owner, id);

    return stream_up_to(stream, &name);
}

struct stream_id pending_id(const struct element *element)
{
    const struct kv_argument name = { element->name.bytes + 1, element->name.size - 1 };
    uint64_t numbers[3] = { 0, 0, 0 };

    (void)stream_take(&name, numbers, 3);
    return (struct stream_id){ numbers[1], numbers[2] };
}

struct stream_id pending_at(const struct stream *stream, uint64_t place)
{
    struct element element;

    collection_at(&stream->opened.elements, (uint32_t)place, &element);
    return pending_id(&element);
}

bool pending_find(const struct stream *stream, const struct group *group,
                  const struct stream_id *id, struct pending *pending)
{
    const struct stream_name name = name_of(STREAM_PENDING, group->number, id);

    return stream_get(stream, &name, pending, sizeof *pending);
}

void pending_set(struct kv *kv, struct stream *stream, const struct group *group,
                 const struct stream_id *id, const struct pending *pending)
{
    const struct stream_name name = name_of(STREAM_PENDING, group->number, id);
    const struct stream_name owned = name_of(STREAM_OWNED, pending->consumer, id);
    struct pending old;

    const bool was_pending = pending_find(stream, group, id, &old);
    const bool is_moved = was_pending && old.consumer != pending->consumer;
    if (is_moved) {
        const struct stream_name gone = name_of(STREAM_OWNED, old.consumer, id);
        stream_remove(kv, stream, &gone);
    }
    stream_set(kv, stream, &name, pending, sizeof *pending);
    if (is_moved || !was_pending)
        stream_set_text(kv, stream, &owned, &(struct kv_argument){ (const uint8_t *)"", 0 });
}

bool pending_remove(struct kv *kv, struct stream *stream, const struct group *group,
                    const struct stream_id *id)
{
    const struct stream_name name = name_of(STREAM_PENDING, group->number, id);
    struct pending old;

    if (!pending_find(stream, group, id, &old))
        return false;
    const struct stream_name owned = name_of(STREAM_OWNED, old.consumer, id);
    stream_remove(kv, stream, &name);
    stream_remove(kv, stream, &owned);
    return true;
}

/* -- What a group has read --------------------------------------------------------------------- */

static uint64_t entries_ever(const struct stream *stream)
{
    return stream->head.removed + stream_entries(stream);
}

/* Whether an entry that is not before the first one was deleted. Then counts do not tell how many
 * there are between two ids. */
static bool has_gaps(const struct stream *stream)
{
    const struct stream_id *deleted = &stream->head.deleted;

    if ((deleted->ms == 0 && deleted->seq == 0) || stream_entries(stream) == 0)
        return false;
    const struct stream_id first = stream_id_at(stream, stream_first(stream));
    return stream_compare(&first, deleted) <= 0;
}

static bool has_gap_from(const struct stream *stream, const struct stream_id *id)
{
    return has_gaps(stream) && stream_compare(id, &stream->head.deleted) <= 0;
}

/* How many entries there ever were up to this id, and 1; 0 if it cannot be known. */
static uint64_t read_up_to_1(const struct stream *stream, const struct stream_id *id)
{
    const uint64_t ever = entries_ever(stream), count = stream_entries(stream);
    const struct stream_id last = stream_last(stream);
    const int order = stream_compare(id, &last);

    if (ever == 0)
        return 1;
    if (order == 0 || (count == 0 && order < 0))
        return ever + 1;
    if (order > 0 || has_gaps(stream))
        return 0;
    const struct stream_id first = stream_id_at(stream, stream_first(stream));
    const int from_first = stream_compare(id, &first);
    return from_first > 0 ? 0 : ever - count + (from_first == 0) + 1;
}

uint32_t group_news(const struct stream *stream, const struct group *group)
{
    return collection_count(&stream->opened.elements) - stream_up_to_id(stream, &group->last);
}

void group_note_read(const struct stream *stream, struct group *group, const struct stream_id *id)
{
    if (group->read_1 != 0 && !has_gap_from(stream, id))
        group->read_1++;
    else
        group->read_1 = read_up_to_1(stream, id);
    group->last = *id;
}

bool group_lag(const struct stream *stream, const struct group *group, int64_t *lag)
{
    const uint64_t ever = entries_ever(stream);
    const bool is_known = group->read_1 != 0 && !has_gap_from(stream, &group->last);
    const uint64_t read_1 = is_known ? group->read_1 : read_up_to_1(stream, &group->last);

    *lag = ever == 0 ? 0 : (int64_t)(ever + 1 - read_1);
    return ever == 0 || read_1 != 0;
}

/* -- Making and removing ----------------------------------------------------------------------- */

/* Groups and consumers have numbers, so that what is pending need not repeat their names. */
static uint64_t next_number(struct kv *kv, struct stream *stream)
{
    stream->head.named++;
    stream_set_head(kv, stream);
    return stream->head.named;
}

bool consumer_take(struct kv *kv, const struct op_context *ctx, struct stream *stream,
                   const struct group *group, const struct kv_argument *name,
                   struct consumer *consumer)
{
    if (consumer_find(stream, group, name, consumer))
        return false;
    *consumer = (struct consumer){ next_number(kv, stream), stream_now(kv, ctx), 0 };
    const struct stream_name called = stream_name(STREAM_CALLED, &consumer->number, 1, NULL);
    stream_set_text(kv, stream, &called, name);
    consumer_set(kv, stream, group, name, consumer);
    observe_besides(kv, &stream->opened.found.place, "txgroup-createconsumer",
                    kv->store->last_version + 1);
    return true;
}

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

/* What is left of a consumer's entries, and of its group's pending ones. Both are ordered by id. */
struct runs {
    const struct stream *stream;
    uint64_t group;
    struct range owned;
    uint64_t end; /* of the group's */
};

static struct runs runs_of(const struct stream *stream, const struct group *group,
                           const struct consumer *consumer)
{
    const struct range all = part_of(stream, STREAM_PENDING, group->number);

    return (struct runs){ stream, group->number, part_of(stream, STREAM_OWNED, consumer->number),
                          all.from + all.size };
}

/* Whether the consumer's next `count` entries are those of the group from this place on. */
static bool is_run(const struct runs *runs, uint64_t from, uint64_t count)
{
    if (count > runs->owned.size || from + count > runs->end)
        return false;
    const struct stream_id own = pending_at(runs->stream, runs->owned.from + count - 1);
    const struct stream_id there = pending_at(runs->stream, from + count - 1);
    return stream_compare(&own, &there) == 0;
}

/* Takes the consumer's next entries that stand together among the group's, in O(log) steps, and returns
 * their places there: none if a file has lacked the first. */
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

/* What was pending at the consumer is not pending any more. Returns how many entries that were. */
static uint64_t drop_consumer(struct kv *kv, const struct op_context *ctx, struct stream *stream,
                              const struct group *group, const struct kv_argument *name)
{
    struct consumer consumer;

    if (!consumer_find(stream, group, name, &consumer))
        return 0;
    struct runs runs = runs_of(stream, group, &consumer);
    const uint64_t count = runs.owned.size;
    while (runs.owned.size > 0) {
        const struct range run = take_run(&runs);
        cut(kv, stream, run);
        runs.owned.from -= run.size; /* the run stood before both */
        runs.end -= run.size;
        work_count(kv, ctx, 2 * WORK_CHANGE); /* never refused: it is how to make room */
    }
    remove_consumer(kv, stream, group, name, consumer.number);
    return count;
}

/* -- XGROUP ------------------------------------------------------------------------------------ */

/* Sets what the group has read: up to an id, or all, and the call's second number of entries. */
static void set_read(const struct op_context *ctx, const struct stream *stream,
                     const struct kv_argument *id, struct group *group)
{
    group->last = id->size > 0 ? stream_read_id(id) : stream_last(stream);
    group->read_1 = (uint64_t)ctx->op->numbers[1];
}

/* Whether there is what the action needs. If not, answers with an error. */
static bool is_possible(const struct op_context *ctx, const struct stream *stream, bool has_group)
{
    const int64_t action = ctx->op->numbers[0];

    if (!stream_exists(stream) && !op_has(ctx, KV_MAKE_STREAM))
        op_reply_error(ctx, KV_NO_STREAM);
    else if (has_group && action == KV_GROUP_CREATE)
        op_reply_error(ctx, KV_GROUP_EXISTS);
    else if (!has_group && action != KV_GROUP_CREATE && action != KV_GROUP_DESTROY)
        op_reply_error(ctx, KV_NO_GROUP);
    else
        return true;
    return false;
}

void op_change_group(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[3]; /* key, group, an id or a consumer */
    struct consumer consumer;
    struct stream stream;
    struct group group;

    op_arguments(ctx, arguments, 3);
    stream_open(kv, ctx, &arguments[0], &stream);
    const bool has_group = group_find(&stream, &arguments[1], &group);
    if (!is_possible(ctx, &stream, has_group))
        return;
    switch ((enum kv_group_action)ctx->op->numbers[0]) {
    case KV_GROUP_CREATE:
        group.number = next_number(kv, &stream);
        set_read(ctx, &stream, &arguments[2], &group);
        group_set(kv, &stream, &arguments[1], &group);
        op_reply_plain(ctx, KV_REPLY_OK);
        break;
    case KV_GROUP_SET_ID:
        set_read(ctx, &stream, &arguments[2], &group);
        group_set(kv, &stream, &arguments[1], &group);
        op_reply_plain(ctx, KV_REPLY_OK);
        break;
    case KV_GROUP_DESTROY:
        if (has_group)
            remove_group(kv, &stream, &arguments[1], &group);
        op_reply_number(ctx, has_group);
        break;
    case KV_GROUP_CREATE_CONSUMER:
        op_reply_number(ctx, consumer_take(kv, ctx, &stream, &group, &arguments[2], &consumer));
        break;
    case KV_GROUP_DELETE_CONSUMER:
        op_reply_number(ctx, (int64_t)drop_consumer(kv, ctx, &stream, &group, &arguments[2]));
        break;
    }
    op_end_change(kv, &stream.opened);
}
