/* The fields of a stream's entries, whose names several entries may share. */
#pragma once

#include "kv/types/stream_state.h"

/* A cache of the shared field names that the previous entry used. Zero it at first, and after each
 * change of the stream. */
struct stream_names {
    uint64_t set;
    struct kv_argument strings;
};
void stream_reply_entry(const struct op_context *ctx, const struct stream *stream,
                        struct stream_names *names, const struct element *entry);
/* For costs: the size of a reply with this entry. */
uint64_t stream_entry_reply_bytes(const struct stream *stream, struct stream_names *names,
                                  const struct element *entry);
/* Returns what to store for a new entry: the packed fields as they are, or a form with shared
 * names, which is written to `bytes` and is at most 2 bytes longer. May add a set of names to the
 * stream. */
struct kv_argument stream_share_names(struct kv *kv, struct stream *stream,
                                      const struct kv_argument *packed, uint8_t *bytes);
