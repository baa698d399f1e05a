/* Replies with entries of a stream, and bounds on their size. */
#pragma once

#include "kv/types/stream_field_names.h"

/* For costs: the size of the elements at these ranks. */
uint64_t stream_bytes(const struct stream *stream, struct range range);
/* These count a reply with so many bytes, or with these entries, plus what writes in flight may
 * add. Those writes may also shift the range. In a long stream, the entries that are returned
 * instead are assumed to be as long as these. */
void stream_cost_reply(const struct estimate *estimate, uint64_t reply_bytes);
void stream_cost_entries(const struct estimate *estimate, const struct stream *stream,
                         struct range wanted);

/* The values behind the first 7 fields of XINFO STREAM. */
struct stream_summary {
    uint64_t count, added; /* entries now, and entries ever added */
    struct stream_id first, last, deleted;
};
void stream_reply_summary(const struct op_context *ctx, const struct stream_summary *summary);
/* Replies with an array of the entries at these ranks. */
void stream_reply_entries(const struct op_context *ctx, const struct stream *stream,
                          struct range range);
/* For the maps of XINFO: a name alone, a name and a count, and a name and an id. */
void stream_reply_word(const struct op_context *ctx, const char *word);
void stream_reply_count(const struct op_context *ctx, const char *word, uint64_t count);
void stream_reply_named_id(const struct op_context *ctx, const char *word,
                           const struct stream_id *id);
