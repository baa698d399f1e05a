/* Calls on the entries of streams. */
#include "kv/types/stream_state.h"

#include "kv/base/bytes.h"

#define VALUE_NUMBERS_MAX 6

/* -- Elements ---------------------------------------------------------------------------------- */

static struct kv_argument bytes_of(const struct stream_name *name)
{
    return (struct kv_argument){ name->bytes, name->size };
}

struct stream_name stream_name(enum stream_part part, const uint64_t *numbers, uint32_t count,
                               const struct kv_argument *rest)
{
    struct stream_name name;

    name.size = part != STREAM_ENTRY;
    name.bytes[0] = (uint8_t)part;
    name.size += stream_put(numbers, count, name.bytes + name.size);
    if (rest != NULL && rest->size > 0) {
        memcpy(name.bytes + name.size, rest->bytes, rest->size);
        name.size += rest->size;
    }
    return name;
}

struct stream_name stream_name_of_id(const struct stream_id *id)
{
    return stream_name(STREAM_ENTRY, (uint64_t[]){ id->ms, id->seq }, 2, NULL);
}

bool stream_read(const struct kv_argument *from, void *value, size_t size)
{
    uint64_t numbers[VALUE_NUMBERS_MAX];

    if (stream_take(from, numbers, (uint32_t)(size / 8)) == 0)
        return false;
    memcpy(value, numbers, size);
    return true;
}

bool stream_get(const struct stream *stream, const struct stream_name *name, void *value,
                size_t size)
{
    const struct kv_argument wanted = bytes_of(name);
    struct element element;

    return collection_get(&stream->opened.elements, &wanted, &element) &&
           stream_read(&element.value, value, size);
}

struct kv_argument stream_text(const struct stream *stream, const struct stream_name *name)
{
    const struct kv_argument wanted = bytes_of(name);
    struct element element;

    return collection_get(&stream->opened.elements, &wanted, &element)
               ? element.value
               : (struct kv_argument){ (const uint8_t *)"", 0 };
}

bool stream_find_entry(const struct stream *stream, const struct stream_id *id,
                       struct element *entry)
{
    const struct stream_name name = stream_name_of_id(id);
    const struct kv_argument wanted = bytes_of(&name);

    return collection_get(&stream->opened.elements, &wanted, entry);
}

void stream_set_text(struct kv *kv, struct stream *stream, const struct stream_name *name,
                     const struct kv_argument *text)
{
    (void)op_put(kv, &stream->opened, &(struct element){ .name = bytes_of(name), .value = *text });
}

void stream_set(struct kv *kv, struct stream *stream, const struct stream_name *name,
                const void *value, size_t size)
{
    uint8_t bytes[VALUE_NUMBERS_MAX * STREAM_NUMBER_MAX];
    uint64_t numbers[VALUE_NUMBERS_MAX];

    memcpy(numbers, value, size);
    const uint32_t used = stream_put(numbers, (uint32_t)(size / 8), bytes);
    stream_set_text(kv, stream, name, &(struct kv_argument){ bytes, used });
}

void stream_set_head(struct kv *kv, struct stream *stream)
{
    const struct stream_name name = stream_name(STREAM_HEAD, NULL, 0, NULL);

    stream_set(kv, stream, &name, &stream->head, sizeof stream->head);
}

void stream_remove(struct kv *kv, struct stream *stream, const struct stream_name *name)
{
    const struct kv_argument gone = bytes_of(name);

    op_begin_change(kv, &stream->opened);
    (void)collection_remove(&stream->opened.elements, &gone);
}

/* No element comes before the head. */
void stream_open(const struct kv *kv, const struct op_context *ctx, const struct kv_argument *key,
                 struct stream *stream)
{
    const struct collection *elements = &stream->opened.elements;
    struct element first;

    stream->kv = kv;
    op_open_key(kv, ctx, key, &stream->opened);
    stream->head = (struct stream_head){ .removed = 0 };
    if (collection_bytes(elements) == 0)
        return;
    collection_at(elements, 0, &first);
    if (first.name.bytes[0] == STREAM_HEAD)
        (void)stream_read(&first.value, &stream->head, sizeof stream->head);
}

/* -- Places ------------------------------------------------------------------------------------ */

uint32_t stream_before(const struct stream *stream, const struct stream_name *name)
{
    const struct kv_argument bytes = bytes_of(name);

    return collection_before(&stream->opened.elements, &(struct bound){ .name = &bytes });
}

uint32_t stream_up_to(const struct stream *stream, const struct stream_name *name)
{
    const struct kv_argument bytes = bytes_of(name);

    return collection_before(&stream->opened.elements,
                             &(struct bound){ .name = &bytes, .is_after = true });
}

uint32_t stream_before_id(const struct stream *stream, const struct stream_id *id)
{
    const struct stream_name name = stream_name_of_id(id);

    return stream_before(stream, &name);
}

uint32_t stream_up_to_id(const struct stream *stream, const struct stream_id *id)
{
    const struct stream_name name = stream_name_of_id(id);

    return stream_up_to(stream, &name);
}

uint32_t stream_first(const struct stream *stream)
{
    return stream_before_id(stream, &(struct stream_id){ 0, 0 });
}

uint32_t stream_entries(const struct stream *stream)
{
    return collection_count(&stream->opened.elements) - stream_first(stream);
}

struct stream_id stream_id_of(const struct element *entry)
{
    uint64_t id[2] = { 0, 0 };

    (void)stream_take(&entry->name, id, 2); /* of all parts, only an entry begins with a number */
    return (struct stream_id){ id[0], id[1] };
}

struct stream_id stream_id_at(const struct stream *stream, uint32_t place)
{
    struct element entry;

    collection_at(&stream->opened.elements, place, &entry);
    return stream_id_of(&entry);
}

struct stream_id stream_last(const struct stream *stream)
{
    const uint32_t count = collection_count(&stream->opened.elements);
    struct stream_id last = { 0, 0 };

    if (count > 0)
        last = stream_id_at(stream, count - 1);
    return stream_compare(&last, &stream->head.last) > 0 ? last : stream->head.last;
}

/* -- Ids --------------------------------------------------------------------------------------- */

struct stream_id stream_read_id(const struct kv_argument *argument)
{
    return (struct stream_id){ bytes_load(argument->bytes, 8), bytes_load(argument->bytes + 8, 8) };
}

/* The next id; the highest one stays. */
static struct stream_id next_id(const struct stream_id *id)
{
    if (id->seq < UINT64_MAX)
        return (struct stream_id){ id->ms, id->seq + 1 };
    return id->ms < UINT64_MAX ? (struct stream_id){ id->ms + 1, 0 } : *id;
}

uint64_t stream_now(const struct kv *kv, const struct op_context *ctx)
{
    return ctx->clock_ms + (uint64_t)kv->store->unix_ms;
}

static uint32_t print(uint8_t *text, uint32_t at, uint64_t number)
{
    do
        text[--at] = (uint8_t)('0' + number % 10);
    while ((number /= 10) > 0);
    return at;
}

uint32_t stream_print_id(const struct stream_id *id, uint8_t text[STREAM_ID_TEXT_MAX])
{
    uint32_t at = print(text, STREAM_ID_TEXT_MAX, id->seq);

    text[--at] = '-';
    return print(text, at, id->ms);
}

void stream_reply_id(const struct op_context *ctx, const struct stream_id *id)
{
    uint8_t text[STREAM_ID_TEXT_MAX];
    const uint32_t from = stream_print_id(id, text);

    op_reply_bytes(ctx, text + from, STREAM_ID_TEXT_MAX - from);
}

/* -- Adding and removing ----------------------------------------------------------------------- */

/* The id of a new entry: what the client gave has 16 bytes, or 8 without the second number, or
 * none. If there is no such id, answers with an error. */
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

/* Removes the first entries: all but as many as the first number says, with KV_TO_GIVEN, or those
 * before `least`, if that is an id. The second number, unless it is 0, is the most to remove. */
static uint32_t trim(struct kv *kv, const struct op_context *ctx, struct stream *stream,
                     const struct kv_argument *least)
{
    const int64_t kept = ctx->op->numbers[0], most = ctx->op->numbers[1];
    uint32_t removed = 0;

    if (!op_has(ctx, KV_TO_GIVEN) && least->size == 0)
        return 0;
    const uint32_t first = stream_first(stream), count = stream_entries(stream);
    if (op_has(ctx, KV_TO_GIVEN)) {
        removed = count > kept ? count - (uint32_t)kept : 0;
    } else {
        const struct stream_id id = stream_read_id(least);
        removed = stream_before_id(stream, &id) - first;
    }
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

/* Packs the arguments from the fourth on. */
static struct kv_argument pack_fields(const struct kv_op *op, uint8_t *bytes)
{
    struct kv_argument argument, fields = { bytes, 0 };
    size_t at = 0;

    for (uint32_t i = 0; kv_op_next(op, &at, &argument); i++)
        if (i >= 3)
            fields.size += string_pack(&argument, bytes + fields.size);
    return fields;
}

void op_add_entry(struct kv *kv, const struct op_context *ctx)
{
    const size_t size =
        ctx->op->arguments_size + ctx->op->count; /* enough, with STREAM_SHARED too */
    struct kv_argument arguments[3];              /* key, id, the least id to be kept */
    struct stream stream;
    struct stream_id id;

    op_arguments(ctx, arguments, 3);
    stream_open(kv, ctx, &arguments[0], &stream);
    if (op_has(ctx, KV_IF_PRESENT) && !stream_exists(&stream)) {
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
            observe_besides(kv, &stream.opened.found.place, "txtrim", kv->store->last_version);
    }
    op_scratch_release(kv, bytes, 2 * size);
}

void op_trim_stream(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, the least id to be kept */
    struct stream stream;

    op_arguments(ctx, arguments, 2);
    stream_open(kv, ctx, &arguments[0], &stream);
    op_reply_number(ctx, trim(kv, ctx, &stream, &arguments[1]));
    op_end_change(kv, &stream.opened);
}

void op_delete_entries(struct kv *kv, const struct op_context *ctx)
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

/* Sets the last id, and, if they are given, how many entries there were and which one was the
 * highest that was deleted. */
void op_set_last_id(struct kv *kv, const struct op_context *ctx)
{
    const uint64_t added = (uint64_t)ctx->op->numbers[0];
    const bool has_added = op_has(ctx, KV_TO_GIVEN);
    struct kv_argument arguments[3]; /* key, id, deleted id */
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

/* -- Reading ----------------------------------------------------------------------------------- */

void stream_reply_entries(const struct op_context *ctx, const struct stream *stream,
                          struct range range)
{
    struct stream_names names = { 0 };
    struct element entry;
    struct walk walk;

    op_reply_array(ctx, (uint32_t)range.size);
    collection_walk(&walk, &stream->opened.elements, (uint32_t)range.from, (uint32_t)range.size,
                    op_has(ctx, KV_AT_RIGHT));
    while (collection_next(&walk, &entry))
        stream_reply_entry(ctx, stream, &names, &entry);
}

void op_count_entries(const struct kv *kv, const struct op_context *ctx)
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

/* The entries from one id to another, both included; at most as many as the number says. */
struct range op_entries(const struct op_context *ctx, const struct stream *stream)
{
    const int64_t most = ctx->op->numbers[0];
    struct kv_argument arguments[3]; /* key, ids */

    op_arguments(ctx, arguments, 3);
    const struct stream_id first = stream_read_id(&arguments[1]);
    const struct stream_id last = stream_read_id(&arguments[2]);
    const uint32_t from = stream_before_id(stream, &first), to = stream_up_to_id(stream, &last);
    const uint32_t all = to > from ? to - from : 0;
    const uint32_t size = most >= 0 && most < all ? (uint32_t)most : all;
    return (struct range){ op_has(ctx, KV_AT_RIGHT) ? from + all - size : from, size };
}

void op_get_entries(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct stream stream;

    op_arguments(ctx, &key, 1);
    stream_open(kv, ctx, &key, &stream);
    if (ctx->op->numbers[0] == 0 && stream_exists(&stream))
        op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
    else
        stream_reply_entries(ctx, &stream, op_entries(ctx, &stream));
}

/* What XREAD wants of a stream: entries after an id of 16 bytes; of 1 byte: the last one; without
 * an id: none. The number is the most that it wants, unless it is 0. */
static struct range news(const struct op_context *ctx, const struct stream *stream,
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

/* Where a client goes on that is to wait for more. */
static void tell_ids(const struct kv *kv, const struct op_context *ctx)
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

/* How many entries XREAD wants of a stream; CHANGES_MISSING: not all of them are there. */
static uint64_t count_news(const struct kv *kv, const struct op_context *ctx,
                           const struct kv_argument *key, const struct kv_argument *after)
{
    struct stream stream;

    if (kv_is_changes(key))
        return changes_count_news(kv, ctx, after);
    stream_open(kv, ctx, key, &stream);
    return news(ctx, &stream, after).size;
}

static void tell_news(const struct kv *kv, const struct op_context *ctx,
                      const struct kv_argument *key, const struct kv_argument *after)
{
    struct stream stream;

    if (kv_is_changes(key)) {
        changes_reply_news(kv, ctx, after);
        return;
    }
    stream_open(kv, ctx, key, &stream);
    stream_reply_entries(ctx, &stream, news(ctx, &stream, after));
}

void op_read_streams(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key, after;
    int64_t told = 0;
    size_t at = 0;

    while (kv_op_next(ctx->op, &at, &key) && kv_op_next(ctx->op, &at, &after)) {
        const uint64_t count = count_news(kv, ctx, &key, &after);
        if (kv_is_changes(&key) && count == CHANGES_MISSING) {
            changes_reply_missing(kv, ctx);
            return;
        }
        told += count > 0;
    }
    if (told == 0 && op_has(ctx, KV_OR_IDS))
        tell_ids(kv, ctx);
    if (told == 0 && !op_has(ctx, KV_OR_IDS))
        op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
    if (told == 0)
        return;
    op_reply(ctx, &(struct kv_reply){ KV_REPLY_STREAMS, .number = told });
    for (at = 0; kv_op_next(ctx->op, &at, &key) && kv_op_next(ctx->op, &at, &after);) {
        if (count_news(kv, ctx, &key, &after) == 0)
            continue;
        op_reply(ctx, &(struct kv_reply){ KV_REPLY_STREAM, .number = 2 });
        op_reply_bytes(ctx, key.bytes, key.size);
        tell_news(kv, ctx, &key, &after);
    }
}

/* -- Costs ------------------------------------------------------------------------------------- */

/* The fields of so many bytes of entries are not counted: each string takes a byte at least. */
#define SURELY_SHORT (8u << 10)
/* Room for the heads of an answer without any entry. */
#define HEADS_MIN (16 * OP_REPLY_BYTES)

uint64_t stream_bytes(const struct stream *stream, struct range range)
{
    const struct collection *elements = &stream->opened.elements;

    return collection_bytes_before(elements, (uint32_t)(range.from + range.size)) -
           collection_bytes_before(elements, (uint32_t)range.from);
}

/* The size of an answer with these entries; or less, if that is too long already. */
static uint64_t told_by(const struct estimate *estimate, const struct stream *stream,
                        struct range range)
{
    const uint64_t bytes = stream_bytes(stream, range);
    struct stream_names names = { 0 };
    struct element entry;
    struct walk walk;
    uint64_t told = 0;

    if (bytes <= SURELY_SHORT)
        return bytes * (1 + OP_REPLY_BYTES);
    if (cost_is_too_long(estimate, bytes))
        return bytes;
    collection_walk(&walk, &stream->opened.elements, (uint32_t)range.from, (uint32_t)range.size,
                    false);
    while (!cost_is_too_long(estimate, told) && collection_next(&walk, &entry))
        told += stream_told(stream, &names, &entry);
    return told;
}

void stream_tells(const struct estimate *estimate, uint64_t told)
{
    estimate->cost->told += told + cost_unknown(estimate) + HEADS_MIN;
}

void stream_tells_entries(const struct estimate *estimate, const struct stream *stream,
                          struct range wanted)
{
    const uint32_t first = estimate->in_flight.longest > 0 ? stream_first(stream) : 0;
    const struct range all = { first, collection_count(&stream->opened.elements) - first };
    const bool may_move =
        estimate->in_flight.longest > 0 && stream_bytes(stream, all) <= SURELY_SHORT;

    stream_tells(estimate, told_by(estimate, stream, may_move ? all : wanted));
}

void cost_get_entries(const struct estimate *estimate)
{
    const struct op_context ctx = { .op = estimate->op };
    struct stream stream;

    stream_open(estimate->kv, &ctx, &estimate->key, &stream);
    stream_tells_entries(estimate, &stream, op_entries(&ctx, &stream));
}

void cost_read_streams(const struct estimate *estimate)
{
    const struct op_context ctx = { .op = estimate->op };
    struct kv_argument key, after;
    struct stream stream;
    size_t at = 0;

    while (kv_op_next(estimate->op, &at, &key) && kv_op_next(estimate->op, &at, &after)) {
        estimate->cost->told += key.size;
        if (kv_is_changes(&key)) {
            stream_tells(estimate, changes_told(estimate, &after));
            continue;
        }
        stream_open(estimate->kv, &ctx, &key, &stream);
        stream_tells_entries(estimate, &stream, news(&ctx, &stream, &after));
    }
}
