/* Drafts: a trial run of calls. They give answers and see each other's changes, but the store does
 * not change. If the same calls are then carried out as the next thing in the log, at the same log
 * clock, they give the same answers.
 *
 *     kv_overlay_begin(draft, kv, clock_ms)
 *     kv_overlay_apply(draft, &call, &listener)            each sees the changes of the earlier ones
 *     kv_overlay_end(draft)                               before the store changes
 *
 * A draft holds copies of only those keys that its calls have named. Values of more than 1 KiB are
 * not copied, and of large collections only the pages that its calls change. */
#pragma once

#include "kv/op/op.h"

struct kv_overlay; /* opaque */

/* Creates a draft that can be used again and again. It takes half a MiB for each
 * database whose keys it has looked up. Any `hash_key` will do. */
struct kv_overlay *kv_overlay_new(const struct kv_allocator *allocator, const uint8_t *hash_key);
void kv_overlay_free(struct kv_overlay *overlay); /* accepts NULL */

/* Borrows `kv` until kv_overlay_end(). `clock_ms` is the clock of the log entry that the calls would
 * be in; not 0. */
void kv_overlay_begin(struct kv_overlay *overlay, const struct kv *kv, uint64_t clock_ms);
void kv_overlay_end(struct kv_overlay *overlay); /* harmless if none has begun */

/* The memory that the draft holds. The store counts `pages` among its own while the draft lasts. */
struct kv_overlay_bytes {
    uint64_t keys;  /* all that its calls have named, and their tables */
    uint64_t pages; /* of large collections: new ones and copies */
};
struct kv_overlay_bytes kv_overlay_bytes(const struct kv_overlay *overlay);

/* The version of the key in that database after the calls so far; 0: no such key. */
uint64_t kv_overlay_version(struct kv_overlay *overlay, uint32_t database,
                            const struct kv_argument *key);

/* What its calls so far add to kv_work_done(). */
uint64_t kv_overlay_work(const struct kv_overlay *overlay);

/* kv_overlay_cost() is kv_op_cost() for the next call of the draft. For a search, the size of the
 * answer is only known when it runs. kv_overlay_apply() carries out a call. It accepts neither
 * KV_OP_MULTI nor KV_OP_SET_UNIX_TIME, nor KV_OP_KEYS, since scans do the same. */
void kv_overlay_cost(struct kv_overlay *overlay, const struct kv_op *op, struct kv_cost *cost);
void kv_overlay_apply(struct kv_overlay *overlay, const struct kv_op *op,
                      const struct kv_listener *listener);
