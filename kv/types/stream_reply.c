#include "kv/types/stream_reply.h"

#include "kv/types/stream.h"

void stream_reply_entries(const struct op_context *ctx, const struct stream *stream,
                          struct range range)
{
    struct stream_names names = { 0 };
    struct element entry;
    struct walk walk;

    op_reply_array(ctx, (uint32_t)range.size);
    collection_walk(&walk, &stream->opened.elements, (uint32_t)range.from, (uint32_t)range.size,
                    op_has(ctx, XRANGE_REV));
    while (collection_next(&walk, &entry))
        stream_reply_entry(ctx, stream, &names, &entry);
}

/* -- XINFO ------------------------------------------------------------------------------------- */

void stream_reply_word(const struct op_context *ctx, const char *word)
{
    op_reply_bytes(ctx, (const uint8_t *)word, (uint32_t)strlen(word));
}

/* XSETID and XGROUP can set a counter just below INT64_MAX, and new entries then take it beyond.
 * The reply is capped at what those commands accept, so that an export can be imported. */
void stream_reply_count(const struct op_context *ctx, const char *word, uint64_t count)
{
    stream_reply_word(ctx, word);
    op_reply_number(ctx, count < INT64_MAX ? (int64_t)count : INT64_MAX);
}

void stream_reply_named_id(const struct op_context *ctx, const char *word,
                           const struct stream_id *id)
{
    stream_reply_word(ctx, word);
    stream_reply_id(ctx, id);
}

/* XINFO reports the size of Redis's radix tree. raftkv has none, and makes up one with so many
 * entries a node. */
#define NODE_ENTRIES 100

void stream_reply_summary(const struct op_context *ctx, const struct stream_summary *summary)
{
    const uint64_t count = summary->count;
    const uint64_t nodes = count / NODE_ENTRIES + (count % NODE_ENTRIES > 0);

    stream_reply_count(ctx, "length", count);
    stream_reply_count(ctx, "radix-tree-keys", nodes);
    stream_reply_count(ctx, "radix-tree-nodes", 1 + nodes);
    stream_reply_named_id(ctx, "last-generated-id", &summary->last);
    stream_reply_named_id(ctx, "max-deleted-entry-id", &summary->deleted);
    stream_reply_count(ctx, "entries-added", summary->added);
    stream_reply_named_id(ctx, "recorded-first-entry-id", &summary->first);
}

/* -- Costs ------------------------------------------------------------------------------------- */

/* For entries of up to so many bytes, a cost does not count the fields, but assumes one for each
 * byte. */
#define SURELY_SHORT (8u << 10)
/* What the headers of a reply take, even without any entry. */
#define HEADS_MIN (16 * OP_REPLY_BYTES)

uint64_t stream_bytes(const struct stream *stream, struct range range)
{
    const struct collection *elements = &stream->opened.elements;

    return collection_bytes_before(elements, (uint32_t)(range.from + range.size)) -
           collection_bytes_before(elements, (uint32_t)range.from);
}

/* The size of a reply with these entries. It stops counting once the reply would be refused. */
static uint64_t reply_bytes_of(const struct estimate *estimate, const struct stream *stream,
                               struct range range)
{
    const uint64_t bytes = stream_bytes(stream, range);
    struct stream_names names = { 0 };
    struct element entry;
    struct walk walk;
    uint64_t reply_bytes = 0;

    if (bytes <= SURELY_SHORT)
        return bytes * (1 + OP_REPLY_BYTES);
    if (cost_is_too_long(estimate, bytes))
        return bytes;
    collection_walk(&walk, &stream->opened.elements, (uint32_t)range.from, (uint32_t)range.size,
                    false);
    while (!cost_is_too_long(estimate, reply_bytes) && collection_next(&walk, &entry))
        reply_bytes += stream_entry_reply_bytes(stream, &names, &entry);
    return reply_bytes;
}

void stream_cost_reply(const struct estimate *estimate, uint64_t reply_bytes)
{
    estimate->cost->reply_bytes += reply_bytes + cost_unknown(estimate) + HEADS_MIN;
}

void stream_cost_entries(const struct estimate *estimate, const struct stream *stream,
                         struct range wanted)
{
    const uint32_t first = estimate->in_flight.longest > 0 ? stream_first(stream) : 0;
    const struct range all = { first, collection_count(&stream->opened.elements) - first };
    const bool may_move =
        estimate->in_flight.longest > 0 && stream_bytes(stream, all) <= SURELY_SHORT;

    stream_cost_reply(estimate, reply_bytes_of(estimate, stream, may_move ? all : wanted));
}
