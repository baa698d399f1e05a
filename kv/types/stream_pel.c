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

/* -- The PEL ----------------------------------------------------------------------------------- */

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

struct stream_id pending_at(const struct stream *stream, uint64_t rank)
{
    struct element element;

    collection_at(&stream->opened.elements, (uint32_t)rank, &element);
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

/* Whether XDEL has removed an entry after the present first one. Then the counters do not say how
 * many entries lie between two ids. */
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

/* One more than the number of entries that were ever added up to this id; 0 if that cannot be
 * known. */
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

uint32_t group_unread_count(const struct stream *stream, const struct group *group)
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

uint64_t group_next_number(struct kv *kv, struct stream *stream)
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
    *consumer = (struct consumer){ group_next_number(kv, stream), stream_now(kv, ctx), 0 };
    const struct stream_name called = stream_name(STREAM_CALLED, &consumer->number, 1, NULL);
    stream_set_text(kv, stream, &called, name);
    consumer_set(kv, stream, group, name, consumer);
    observe_besides(kv, &stream->opened.found.position,
                    (struct op_event){ KV_EVENT_STREAM, "xgroup-createconsumer" },
                    kv->store->last_version + 1);
    return true;
}
