/* Streams: adding, trimming and reading entries. Consumer groups are in stream_group.c. */
#include "kv/types/stream.h"

#include "kv/types/elements_cost.h"
#include "kv/types/stream_changes.h"
#include "kv/types/stream_reply.h"

/* -- Adding and removing ----------------------------------------------------------------------- */

/* The id after this one. The highest possible id is returned unchanged. */
static struct stream_id next_id(const struct stream_id *id)
{
    if (id->seq < UINT64_MAX)
        return (struct stream_id){ id->ms, id->seq + 1 };
    return id->ms < UINT64_MAX ? (struct stream_id){ id->ms + 1, 0 } : *id;
}

/* Chooses the id of a new entry. `given` has 16 bytes for a full id, 8 for "ms-*", and none for
 * "*". If no id above `last` fits, replies with an error. */
static bool choose_id(const struct kv *kv, const struct op_context *ctx,
                      const struct kv_argument *given, const struct stream_id *last,
                      struct stream_id *id)
{
    const struct stream_id next = next_id(last);

    if (stream_compare(&next, last) == 0) {
        op_reply_error(ctx, KV_NO_MORE_IDS);
        return false;
    }
    if (given->size == 16) {
        *id = stream_read_id(given);
    } else {
        const uint64_t ms = given->size == 8 ? bytes_load(given->bytes, 8) : stream_now(kv, ctx);
        const bool goes_on = given->size == 8 ? ms == last->ms : ms <= last->ms;
        *id = goes_on ? next : (struct stream_id){ ms, 0 };
        if (given->size == 8 && id->ms != ms)
            *id = *last;
    }
    if (stream_compare(id, last) > 0)
        return true;
    op_reply_error(ctx, KV_ID_TOO_SMALL);
    return false;
}

/* How many entries a trim with "~" removes at a time: as many as a node of a Redis stream would
 * hold. To remove a hundred entries costs little more than to remove one. */
static uint32_t batch_of(const struct stream *stream)
{
    const struct collection *elements = &stream->opened.elements;
    const uint64_t batch =
        (uint64_t)XTRIM_BATCH_BYTES * collection_count(elements) / collection_bytes(elements);

    return batch > XTRIM_BATCH ? XTRIM_BATCH : batch < 1 ? 1 : (uint32_t)batch;
}

/* Removes the oldest entries, by MAXLEN or by the MINID in `least`, and at most LIMIT of them.
 * Returns how many. */
static uint32_t trim(struct kv *kv, const struct op_context *ctx, struct stream *stream,
                     const struct kv_argument *least)
{
    const int64_t kept = ctx->op->numbers[0], most = ctx->op->numbers[1];
    uint32_t removed = 0;

    if (!op_has(ctx, XTRIM_MAXLEN) && least->size == 0)
        return 0;
    const uint32_t first = stream_first(stream);
    const uint32_t count = collection_count(&stream->opened.elements) - first;
    if (op_has(ctx, XTRIM_MAXLEN)) {
        removed = count > kept ? count - (uint32_t)kept : 0;
    } else {
        const struct stream_id id = stream_read_id(least);
        removed = stream_before_id(stream, &id) - first;
    }
    if (op_has(ctx, XTRIM_ABOUT) && removed < count)
        removed -= removed % batch_of(stream);
    removed = most > 0 && removed > most ? (uint32_t)most : removed;
    if (removed == 0)
        return 0;
    stream->head.last = stream_last(stream);
    stream->head.removed += removed;
    op_begin_change(kv, &stream->opened);
    collection_cut(&stream->opened.elements, first, removed);
    stream_set_head(kv, stream);
    return removed;
}

/* Packs the fields and values of an XADD into `bytes`. */
static struct kv_argument pack_fields(const struct kv_op *op, uint8_t *bytes)
{
    struct kv_argument argument, fields = { bytes, 0 };
    size_t at = 0;

    for (uint32_t i = 0; kv_op_next(op, &at, &argument); i++)
        if (i >= 3)
            fields.size += string_pack(&argument, bytes + fields.size);
    return fields;
}

static void xadd(struct kv *kv, const struct op_context *ctx)
{
    const size_t size = ctx->op->arguments_size + ctx->op->count; /* bounds the packed fields */
    struct kv_argument arguments[3];                              /* key, id, MINID */
    struct stream stream;
    struct stream_id id;

    op_arguments(ctx, arguments, 3);
    stream_open(kv, ctx, &arguments[0], &stream);
    if (op_has(ctx, XADD_NOMKSTREAM) && !stream_exists(&stream)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    const struct stream_id last = stream_last(&stream);
    if (!choose_id(kv, ctx, &arguments[1], &last, &id))
        return;
    const struct stream_name name = stream_name_of_id(&id);
    uint8_t *bytes = op_scratch(kv, 2 * size);
    struct element entry = { .name = bytes_of(&name), .value = pack_fields(ctx->op, bytes) };
    if (!op_is_too_long(ctx, element_size(KV_TYPE_STREAM, &entry))) {
        entry.value = stream_share_names(kv, &stream, &entry.value, bytes + size);
        (void)op_put(kv, &stream.opened, &entry);
        const uint32_t trimmed = trim(kv, ctx, &stream, &arguments[2]);
        stream_reply_id(ctx, &id);
        op_end_change(kv, &stream.opened);
        if (trimmed > 0)
            observe_besides(kv, &stream.opened.found.position,
                            (struct op_event){ KV_EVENT_STREAM, "xtrim" }, kv->store->last_version);
    }
    op_scratch_release(kv, bytes, 2 * size);
}

/* XADD may change five elements: the entry, its shared field names, the stream's head, and both
 * ends of the trimmed range. */
static void xadd_cost(const struct estimate *estimate)
{
    cost_puts(estimate, 5);
    estimate->cost->memory_bytes += STRING_SHORT_MAX + COLLECTION_ELEMENT_BYTES;
}

static bool xadd_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_NEW_ID, STREAM_ID_OR_NONE, STREAM_ANY);
}

/* XADD key id minid (field value)…; MAXLEN, LIMIT -> the id of the new entry, or null. It trims as
 * XTRIM does. */
OP_DEFINE(XADD, LEVEL(4), ACL(OP_WRITES), .name = "xadd", .types = OP_TYPE_STREAM,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 2, .repeat = 2 },
          .numbers = { OP_NATURAL, OP_NATURAL },
          .options = XTRIM_MAXLEN | XTRIM_ABOUT | XADD_NOMKSTREAM, .is_valid = xadd_is_valid,
          .apply = xadd, .cost = xadd_cost, .work = { .once = 5120 },
          .event = { KV_EVENT_STREAM, "xadd" }, .wakes = { .on = OP_ON_GROUP });

static void xtrim(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, MINID */
    struct stream stream;

    op_arguments(ctx, arguments, 2);
    stream_open(kv, ctx, &arguments[0], &stream);
    op_reply_number(ctx, trim(kv, ctx, &stream, &arguments[1]));
    op_end_change(kv, &stream.opened);
}

static bool xtrim_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_ID_OR_NONE);
}

/* XTRIM key minid (empty: none); MAXLEN, LIMIT (0: none) -> how many entries were removed. */
OP_DEFINE(XTRIM, LEVEL(4), ACL(OP_WRITES), .name = "xtrim", .types = OP_TYPE_STREAM,
          .arguments = { .keys = 1, .values = 1 }, .numbers = { OP_NATURAL, OP_NATURAL },
          .options = XTRIM_MAXLEN | XTRIM_ABOUT, .is_valid = xtrim_is_valid, .apply = xtrim,
          .cost = cost_remove, .event = { KV_EVENT_STREAM, "xtrim" });

static void xdel(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument argument;
    struct element entry;
    struct stream stream;
    int64_t removed = 0;
    size_t at = 0;

    (void)kv_op_next(ctx->op, &at, &argument);
    stream_open(kv, ctx, &argument, &stream);
    const struct stream_id last = stream_last(&stream);
    while (kv_op_next(ctx->op, &at, &argument)) {
        const struct stream_id id = stream_read_id(&argument);
        const struct stream_name name = stream_name_of_id(&id);
        const struct kv_argument bytes = bytes_of(&name);
        if (!collection_get(&stream.opened.elements, &bytes, &entry))
            continue;
        stream_remove(kv, &stream, &name);
        if (stream_compare(&id, &stream.head.deleted) > 0)
            stream.head.deleted = id;
        removed++;
    }
    if (removed > 0) {
        stream.head.last = last;
        stream.head.removed += (uint64_t)removed;
        stream_set_head(kv, &stream);
    }
    op_end_change(kv, &stream.opened);
    op_reply_number(ctx, removed);
}

static bool ids_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_ID);
}

/* XDEL key id… -> how many entries were deleted. */
OP_DEFINE(XDEL, LEVEL(4), ACL(OP_WRITES), .name = "xdel", .types = OP_TYPE_STREAM,
          .arguments = { .keys = 1, .repeat = 1 }, .is_valid = ids_is_valid, .apply = xdel,
          .cost = cost_remove, .event = { KV_EVENT_STREAM, "xdel" });

static void xsetid(struct kv *kv, const struct op_context *ctx)
{
    const uint64_t added = (uint64_t)ctx->op->numbers[0];
    const bool has_added = op_has(ctx, XSETID_ENTRIESADDED);
    struct kv_argument arguments[3]; /* key, last id, MAXDELETEDID */
    struct stream stream;

    op_arguments(ctx, arguments, 3);
    stream_open(kv, ctx, &arguments[0], &stream);
    const struct stream_id id = stream_read_id(&arguments[1]);
    const uint32_t count = stream_entries(&stream);
    const struct stream_id top =
        count > 0 ? stream_id_at(&stream, stream_first(&stream) + count - 1) : id;
    if (!stream_exists(&stream)) {
        op_reply_error(ctx, KV_NO_KEY);
    } else if (stream_compare(&id, &top) < 0) {
        op_reply_error(ctx, KV_ID_BELOW_LAST);
    } else if (stream_compare(&id, &stream.head.deleted) < 0) {
        op_reply_error(ctx, KV_ID_BELOW_DELETED);
    } else if (has_added && count > 0 && added < count) {
        op_reply_error(ctx, KV_FEWER_THAN_THERE_ARE);
    } else {
        stream.head.last = id;
        if (has_added)
            stream.head.removed = added - count;
        if (arguments[2].size > 0)
            stream.head.deleted = stream_read_id(&arguments[2]);
        stream_set_head(kv, &stream);
        op_end_change(kv, &stream.opened);
        op_reply_plain(ctx, KV_REPLY_OK);
    }
}

static bool xsetid_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS(op, STREAM_ANY, STREAM_ID, STREAM_ID_OR_NONE);
}

/* XSETID key last-id max-deleted-id (empty: unchanged); ENTRIESADDED -> OK. */
OP_DEFINE(XSETID, LEVEL(4), ACL(OP_WRITES), .name = "xsetid", .types = OP_TYPE_STREAM,
          .arguments = { .keys = 1, .values = 2 }, .numbers = { OP_NATURAL },
          .options = XSETID_ENTRIESADDED, .is_valid = xsetid_is_valid, .apply = xsetid,
          .cost = cost_put, .event = { KV_EVENT_STREAM, "xsetid" });

/* -- Reading ----------------------------------------------------------------------------------- */

static void xlen(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct stream stream;

    op_arguments(ctx, &key, 1);
    if (kv_is_changes(&key)) {
        op_reply_number(ctx, (int64_t)kv->store->changes->length);
        return;
    }
    stream_open(kv, ctx, &key, &stream);
    op_reply_number(ctx, stream_entries(&stream));
}

/* XLEN key -> the number of entries. */
OP_DEFINE(XLEN, LEVEL(4), ACL(OP_METADATA), .name = "xlen", .types = OP_TYPE_STREAM,
          .flags = OP_READS_FEED, .arguments = { .keys = 1 }, .read = xlen, .cost = cost_small);

/* The ranks of the entries that XRANGE returns: between its two ids, both included, and at most
 * COUNT. */
static struct range ranks_between_ids(const struct op_context *ctx, const struct stream *stream)
{
    const int64_t most = ctx->op->numbers[0];
    struct kv_argument arguments[3]; /* key, start, end */

    op_arguments(ctx, arguments, 3);
    const struct stream_id first = stream_read_id(&arguments[1]);
    const struct stream_id last = stream_read_id(&arguments[2]);
    const uint32_t from = stream_before_id(stream, &first), to = stream_up_to_id(stream, &last);
    const uint32_t all = to > from ? to - from : 0;
    const uint32_t size = most >= 0 && most < all ? (uint32_t)most : all;
    return (struct range){ op_has(ctx, XRANGE_REV) ? from + all - size : from, size };
}

static void xrange(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct stream stream;

    op_arguments(ctx, &key, 1);
    stream_open(kv, ctx, &key, &stream);
    if (ctx->op->numbers[0] == 0 && stream_exists(&stream))
        op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
    else
        stream_reply_entries(ctx, &stream, ranks_between_ids(ctx, &stream));
}

static void xrange_cost(const struct estimate *estimate)
{
    const struct op_context ctx = cost_context(estimate);
    struct stream stream;

    stream_open(estimate->kv, &ctx, &estimate->key, &stream);
    stream_cost_entries(estimate, &stream, ranks_between_ids(&ctx, &stream));
}

/* XRANGE key start end; COUNT (negative: all) -> array of entries, each an array of its id and an
 * array of its fields and values. */
OP_DEFINE(XRANGE, LEVEL(4), ACL(OP_READS), .name = "xrange", .types = OP_TYPE_STREAM,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1, .values = 2 },
          .numbers = { OP_INTEGER }, .options = XRANGE_REV, .is_valid = ids_is_valid,
          .read = xrange, .cost = xrange_cost, .work = { .once = 8192 });

/* The ranks of the entries that XREAD returns from one stream, at most COUNT. `after` is an id of
 * 16 bytes, 1 byte for "+" (the last entry), or empty for "$" (none). */
static struct range unread(const struct op_context *ctx, const struct stream *stream,
                           const struct kv_argument *after)
{
    const uint32_t end = collection_count(&stream->opened.elements);
    const int64_t most = ctx->op->numbers[0];
    uint32_t from = end;

    if (after->size == 16) {
        const struct stream_id id = stream_read_id(after);
        from = stream_up_to_id(stream, &id);
    } else if (after->size == 1) {
        from -= stream_entries(stream) > 0;
    }
    return (struct range){ from, most > 0 && most < end - from ? (uint64_t)most : end - from };
}

/* Replies with the id after which a blocked client goes on reading each stream. */
static void reply_ids(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key, after;
    struct stream stream;
    uint8_t bytes[16];
    size_t at = 0;

    op_reply_array(ctx, ctx->op->count / 2);
    while (kv_op_next(ctx->op, &at, &key) && kv_op_next(ctx->op, &at, &after)) {
        struct stream_id id = changes_last(kv);
        if (after.size == 16) {
            id = stream_read_id(&after);
        } else if (!kv_is_changes(&key)) {
            stream_open(kv, ctx, &key, &stream);
            id = stream_last(&stream);
        }
        bytes_store(bytes, 8, id.ms);
        bytes_store(bytes + 8, 8, id.seq);
        op_reply_bytes(ctx, bytes, sizeof bytes);
    }
}

/* How many entries XREAD returns from one stream; CHANGES_MISSING if the change feed has dropped
 * some of them. */
static uint64_t count_unread(const struct kv *kv, const struct op_context *ctx,
                             const struct kv_argument *key, const struct kv_argument *after)
{
    struct stream stream;

    if (kv_is_changes(key))
        return changes_count_after(kv, ctx, after);
    stream_open(kv, ctx, key, &stream);
    return unread(ctx, &stream, after).size;
}

static void reply_unread(const struct kv *kv, const struct op_context *ctx,
                         const struct kv_argument *key, const struct kv_argument *after)
{
    struct stream stream;

    if (kv_is_changes(key)) {
        changes_reply_after(kv, ctx, after);
        return;
    }
    stream_open(kv, ctx, key, &stream);
    stream_reply_entries(ctx, &stream, unread(ctx, &stream, after));
}

static void xread(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key, after;
    int64_t stream_count = 0;
    size_t at = 0;

    while (kv_op_next(ctx->op, &at, &key) && kv_op_next(ctx->op, &at, &after)) {
        const uint64_t count = count_unread(kv, ctx, &key, &after);
        if (kv_is_changes(&key) && count == CHANGES_MISSING) {
            changes_reply_missing(kv, ctx);
            return;
        }
        stream_count += count > 0;
    }
    if (stream_count == 0 && op_has(ctx, XREAD_OR_IDS))
        reply_ids(kv, ctx);
    if (stream_count == 0 && !op_has(ctx, XREAD_OR_IDS))
        op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
    if (stream_count == 0)
        return;
    op_reply(ctx, &(struct kv_reply){ KV_REPLY_STREAMS, .number = stream_count });
    for (at = 0; kv_op_next(ctx->op, &at, &key) && kv_op_next(ctx->op, &at, &after);) {
        if (count_unread(kv, ctx, &key, &after) == 0)
            continue;
        op_reply(ctx, &(struct kv_reply){ KV_REPLY_STREAM, .number = 2 });
        op_reply_bytes(ctx, key.bytes, key.size);
        reply_unread(kv, ctx, &key, &after);
    }
}

static void xread_cost(const struct estimate *estimate)
{
    const struct op_context ctx = cost_context(estimate);
    struct kv_argument key, after;
    struct stream stream;
    size_t at = 0;

    while (kv_op_next(estimate->op, &at, &key) && kv_op_next(estimate->op, &at, &after)) {
        estimate->cost->reply_bytes += key.size;
        if (kv_is_changes(&key)) {
            stream_cost_reply(estimate, changes_reply_bytes(estimate, &after));
            continue;
        }
        stream_open(estimate->kv, &ctx, &key, &stream);
        stream_cost_entries(estimate, &stream, unread(&ctx, &stream, &after));
    }
}

static bool xread_is_valid(const struct kv_op *op)
{
    return STREAM_ARGUMENTS_EACH(op, STREAM_ANY, STREAM_READ_ID);
}

/* XREAD (key id)…; COUNT (0: all) -> each stream that has entries after its id, with those entries;
 * or a null array. */
OP_DEFINE(XREAD, LEVEL(4), ACL(OP_READS), .name = "xread", .types = OP_TYPE_STREAM,
          .flags = OP_LARGE_REPLY | OP_READS_FEED | OP_NOT_FROZEN,
          .arguments = { .repeat = 2, .repeats_key = true }, .numbers = { OP_NATURAL },
          .options = XREAD_OR_IDS, .is_valid = xread_is_valid, .read = xread, .cost = xread_cost,
          .work = { .each = 10240 }, .blocks = { .on = OP_ON_STREAM });
