/* Replies with entries of a stream, and bounds on their size. */
#pragma once

#include "kv/types/stream_field_names.h"

/* For costs: the size of the elements at these places. */
uint64_t stream_bytes(const struct stream *stream, struct range range);
/* An answer has so many bytes, or these entries: as the store is now. Writes under way may add
 * entries, which is counted. They may also move the range: in a long stream, the entries that are
 * told instead count as if they were as long as these. */
void stream_tells(const struct estimate *estimate, uint64_t told);
void stream_tells_entries(const struct estimate *estimate, const struct stream *stream,
                          struct range wanted);

/* The first 7 pairs of XINFO STREAM. */
struct stream_summary {
    uint64_t count, added; /* entries; all that there ever were */
    struct stream_id first, last, deleted;
};
void stream_reply_summary(const struct op_context *ctx, const struct stream_summary *summary);
/* Array of the entries at these places. */
void stream_reply_entries(const struct op_context *ctx, const struct stream *stream,
                          struct range range);
/* For the maps of XINFO: a name alone, a name and a count, and a name and an id. */
void stream_reply_word(const struct op_context *ctx, const char *word);
void stream_reply_count(const struct op_context *ctx, const char *word, uint64_t count);
void stream_reply_named_id(const struct op_context *ctx, const char *word, const struct stream_id *id);
