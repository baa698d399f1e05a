/* The change feed (kv/store/change_feed.h), read as the stream raftkv.changes. */
#pragma once

#include "kv/types/stream_state.h"

/* changes_count_after() says how many changes XREAD returns after this id, and
 * changes_reply_after() replies with them. If the feed has dropped some, the count is
 * CHANGES_MISSING, and changes_reply_missing() sends the error. */
#define CHANGES_MISSING UINT32_MAX
uint32_t changes_count_after(const struct kv *kv, const struct op_context *ctx,
                             const struct kv_argument *after);
void changes_reply_after(const struct kv *kv, const struct op_context *ctx,
                         const struct kv_argument *after);
void changes_reply_missing(const struct kv *kv, const struct op_context *ctx);
struct stream_id changes_last(const struct kv *kv);
void changes_reply_info(const struct kv *kv, const struct op_context *ctx);
/* For costs: the size of XREAD's reply with the changes after this id. */
uint64_t changes_reply_bytes(const struct estimate *estimate, const struct kv_argument *after);
