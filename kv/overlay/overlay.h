/* Drafts: a trial run of calls. They give answers and see each other's changes, but the store does
 * not change. If the same calls are then carried out as the next thing in the log, at the same log
 * clock, they give the same answers.
 *
 *     kv_draft_begin(draft, kv, clock_ms)
 *     kv_draft_apply(draft, &call, &listener)            each sees the changes of the earlier ones
 *     kv_draft_end(draft)                               before the store changes
 *
 * A draft holds copies of only those keys that its calls have named. Values of more than 1 KiB are
 * not copied, and of large collections only the pages that its calls change. */
#pragma once

#include "kv/op/op.h"

struct kv_draft; /* opaque */

/* Creates a draft that can be used again and again. It takes half a MiB for each
 * database whose keys it has looked up. Any `hash_key` will do. */
struct kv_draft *kv_draft_new(const struct kv_allocator *allocator, const uint8_t *hash_key);
void kv_draft_free(struct kv_draft *draft); /* accepts NULL */

/* Borrows `kv` until kv_draft_end(). `clock_ms` is the clock of the log entry that the calls would
 * be in; not 0. */
void kv_draft_begin(struct kv_draft *draft, const struct kv *kv, uint64_t clock_ms);
void kv_draft_end(struct kv_draft *draft); /* harmless if none has begun */

/* The memory that the draft holds. The store counts `pages` among its own while the draft lasts. */
struct kv_draft_bytes {
    uint64_t keys;  /* all that its calls have named, and their tables */
    uint64_t pages; /* of large collections: new ones and copies */
};
struct kv_draft_bytes kv_draft_bytes(const struct kv_draft *draft);

/* The version of the key in that database after the calls so far; 0: no such key. */
uint64_t kv_draft_version(struct kv_draft *draft, uint32_t database, const struct kv_argument *key);

/* What its calls so far add to kv_work_done(). */
uint64_t kv_draft_work(const struct kv_draft *draft);

/* kv_draft_cost() is kv_op_cost() for the next call of the draft. For a search, the size of the
 * answer is only known when it runs. kv_draft_apply() carries out a call. It accepts neither
 * KV_OP_MULTI nor KV_OP_SET_UNIX_TIME, nor KV_OP_KEYS, since scans do the same. */
void kv_draft_cost(struct kv_draft *draft, const struct kv_op *op, struct kv_cost *cost);
void kv_draft_apply(struct kv_draft *draft, const struct kv_op *op,
                    const struct kv_listener *listener);
