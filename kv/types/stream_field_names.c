/* The fields of entries. Most entries of a stream have the same ones, in the same order, and their names
 * may be longer than their values. So a long stream has up to SETS_MAX sets of names, and an entry names
 * its set instead:
 *
 *     SHARED, number of the set, values
 *
 * A set stays as long as its stream. Names are shared if that saves much; and only if the values have
 * a byte each, on average: so a reply is never much longer than the elements that it contains, which
 * costs rely on (reply_bytes_of() in kv/types/stream.c). */
#include "kv/types/stream_field_names.h"

#define SHARED STREAM_SHARED
#define SETS_MAX STREAM_SETS_MAX
#define SETS_FROM_BYTES 1024u /* a stream of fewer bytes gets no shared names */
#define NAMES_MIN 16u         /* fewer bytes of names are not worth sharing */
#define NAMES_MAX 239u

/* An iterator over the fields of one entry. */
struct fields {
    bool are_shared;
    struct kv_argument names, values; /* without shared names, `values` has both */
};

static void skip(struct kv_argument *strings, uint32_t size)
{
    strings->bytes += size;
    strings->size -= size;
}

static struct fields fields_of(const struct stream *stream, struct stream_names *names,
                               const struct element *entry)
{
    struct fields fields = { .values = entry->value };

    if (fields.values.bytes[0] != SHARED)
        return fields;
    const uint64_t set = fields.values.bytes[1];
    if (names->set != set) {
        const struct stream_name name = stream_name(STREAM_NAMES, &set, 1, NULL);
        *names = (struct stream_names){ set, stream_text(stream, &name) };
    }
    skip(&fields.values, 2);
    fields.are_shared = true;
    fields.names = names->strings;
    return fields;
}

/* Gets the next field. If a damaged snapshot lacks its shared name, the name is empty. */
static bool next_field(struct fields *fields, struct element *field)
{
    struct element name = { .name = { (const uint8_t *)"", 0 } };

    if (fields->values.size == 0)
        return false;
    if (!fields->are_shared) {
        skip(&fields->values,
             element_decode(KV_TYPE_HASH, fields->values.bytes, fields->values.size, field));
        return true;
    }
    skip(&fields->names,
         element_decode(KV_TYPE_LIST, fields->names.bytes, fields->names.size, &name));
    skip(&fields->values,
         element_decode(KV_TYPE_LIST, fields->values.bytes, fields->values.size, field));
    *field = (struct element){ .name = name.name, .value = field->name };
    return true;
}

void stream_reply_entry(const struct op_context *ctx, const struct stream *stream,
                        struct stream_names *names, const struct element *entry)
{
    struct element field;
    uint32_t count = 0;

    /* A write may reply with one entry many times. Nodes without the client skip that work. */
    if (ctx->listener == NULL || !reply_fits(stream->kv->store, ctx, 1))
        return;
    const struct stream_id id = stream_id_of(entry);
    struct fields fields = fields_of(stream, names, entry), counted = fields;
    while (next_field(&counted, &field))
        count++;
    op_reply_array(ctx, 2);
    stream_reply_id(ctx, &id);
    op_reply_array(ctx, 2 * count);
    while (next_field(&fields, &field)) {
        op_reply_bytes(ctx, field.name.bytes, field.name.size);
        op_reply_bytes(ctx, field.value.bytes, field.value.size);
        kv_step(stream->kv, 0);
    }
}

uint64_t stream_entry_reply_bytes(const struct stream *stream, struct stream_names *names,
                                  const struct element *entry)
{
    struct fields fields = fields_of(stream, names, entry);
    uint64_t reply_bytes = 3 * OP_REPLY_BYTES + STREAM_ID_TEXT_MAX;
    struct element field;

    while (next_field(&fields, &field))
        reply_bytes += 2 * OP_REPLY_BYTES + field.name.size + field.value.size;
    kv_step(stream->kv, entry->value.size);
    return reply_bytes;
}

/* -- Sharing ----------------------------------------------------------------------------------- */

/* Packs the names of these fields, if they are to be shared; otherwise returns 0. */
static uint32_t pack_names(const struct kv_argument *packed, uint8_t names[NAMES_MAX])
{
    struct fields fields = { .values = *packed };
    uint32_t size = 0, count = 0, values = 0;
    struct element field;

    for (; next_field(&fields, &field); count++) {
        if (field.name.size > NAMES_MAX || size + string_packed_size(field.name.size) > NAMES_MAX)
            return 0;
        size += string_pack(&field.name, names + size);
        values += field.value.size;
    }
    return size >= NAMES_MIN && values >= count ? size : 0;
}

/* The number of the stream's set with these field names, which is created if need be; 0 if the
 * stream is too short or has too many sets. */
static uint8_t find_set(struct kv *kv, struct stream *stream, const struct kv_argument *names)
{
    const struct collection *elements = &stream->opened.elements;
    const struct stream_name first = stream_name(STREAM_NAMES, NULL, 0, NULL);
    const uint32_t rank = stream_before(stream, &first), left = collection_count(elements) - rank;
    struct element element;
    struct walk walk;
    uint64_t set = 1;

    collection_walk(&walk, elements, rank, left < SETS_MAX ? left : SETS_MAX, false);
    for (; collection_next(&walk, &element) && element.name.bytes[0] == STREAM_NAMES; set++)
        if (op_is_same(&element.value, names))
            return (uint8_t)set;
    if (set > SETS_MAX || collection_bytes(elements) < SETS_FROM_BYTES)
        return 0;
    const struct stream_name name = stream_name(STREAM_NAMES, &set, 1, NULL);
    stream_set_text(kv, stream, &name, names);
    return (uint8_t)set;
}

struct kv_argument stream_share_names(struct kv *kv, struct stream *stream,
                                      const struct kv_argument *packed, uint8_t *bytes)
{
    struct fields fields = { .values = *packed };
    uint8_t names[NAMES_MAX];
    struct element field;

    const uint32_t size = pack_names(packed, names);
    bytes[0] = SHARED;
    bytes[1] = size > 0 ? find_set(kv, stream, &(struct kv_argument){ names, size }) : 0;
    if (bytes[1] == 0)
        return *packed;
    struct kv_argument shared = { bytes, 2 };
    while (next_field(&fields, &field))
        shared.size += string_pack(&field.value, bytes + shared.size);
    return shared;
}
