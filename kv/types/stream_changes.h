/* The change feed (kv/store/change_feed.h), read as the stream raftkv.changes. */
#pragma once

#include "kv/types/stream_state.h"

/* How many changes XREAD wants after this id; CHANGES_MISSING: some are in the window no more. Then
 * changes_reply_missing() answers. changes_reply_news() tells an array of them. */
#define CHANGES_MISSING UINT32_MAX
uint32_t changes_count_news(const struct kv *kv, const struct op_context *ctx,
                            const struct kv_argument *after);
void changes_reply_news(const struct kv *kv, const struct op_context *ctx,
                        const struct kv_argument *after);
void changes_reply_missing(const struct kv *kv, const struct op_context *ctx);
struct stream_id changes_last(const struct kv *kv);
void changes_reply_info(const struct kv *kv, const struct op_context *ctx);
/* For costs: the size of an answer with them. */
uint64_t changes_told(const struct estimate *estimate, const struct kv_argument *after);
