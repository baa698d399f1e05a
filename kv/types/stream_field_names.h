/* The fields of a stream's entries, whose names several entries may share. */
#pragma once

#include "kv/types/stream_state.h"

/* The names that the last entry shares with others. Begin with all 0, also after each change. */
struct stream_names {
    uint64_t set;
    struct kv_argument strings;
};
void stream_reply_entry(const struct op_context *ctx, const struct stream *stream,
                        struct stream_names *names, const struct element *entry);
/* For costs: the size of an answer with this entry. */
uint64_t stream_told(const struct stream *stream, struct stream_names *names,
                     const struct element *entry);
/* The value of a new entry with these fields: either as they are, or written to `bytes`, at most 2
 * more than they have. May add to the stream. */
struct kv_argument stream_share_names(struct kv *kv, struct stream *stream,
                                      const struct kv_argument *packed, uint8_t *bytes);
