#include "kv/types/stream_state.h"

#define VALUE_NUMBERS_MAX 6 /* 64-bit numbers in the largest struct that an element holds */

/* -- Elements ---------------------------------------------------------------------------------- */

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

/* If the stream has a head, that is its first element. */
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

/* -- Ranks ------------------------------------------------------------------------------------- */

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

    (void)stream_take(&entry->name, id, 2); /* leaves 0-0 if the element is no entry */
    return (struct stream_id){ id[0], id[1] };
}

struct stream_id stream_id_at(const struct stream *stream, uint32_t rank)
{
    struct element entry;

    collection_at(&stream->opened.elements, rank, &entry);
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

/* -- Arguments --------------------------------------------------------------------------------- */

static bool argument_fits(enum stream_argument kind, uint32_t size)
{
    switch (kind) {
    case STREAM_ANY:
        return true;
    case STREAM_ID:
        return size == 16;
    case STREAM_ID_OR_NONE:
        return size == 16 || size == 0;
    case STREAM_NEW_ID:
        return size == 16 || size == 8 || size == 0;
    case STREAM_READ_ID:
        return size == 16 || size <= 1;
    case STREAM_GROUP_NAME:
        return size <= KV_GROUP_NAME_MAX;
    case STREAM_TIME_AND_ID:
        return size == 24;
    }
    return false;
}

bool stream_arguments_fit(const struct kv_op *op, const enum stream_argument *kinds, size_t count,
                          bool is_cyclic)
{
    struct kv_argument argument;
    size_t offset = 0;

    for (size_t i = 0; kv_op_next(op, &offset, &argument); i++)
        if (!argument_fits(kinds[is_cyclic ? i % count : i < count ? i : count - 1], argument.size))
            return false;
    return true;
}
