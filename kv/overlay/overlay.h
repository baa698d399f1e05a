/* Overlays: a copy-on-write view of the store, on which scripts run. Ops reply and see each other's
 * writes, but the store does not change. If the same ops are then applied as the next thing in the
 * log, at the same log clock, they give the same replies.
 *
 *     kv_overlay_begin(overlay, kv, clock_ms)
 *     kv_overlay_apply(overlay, &op, &listener)     each sees the writes of the earlier ones
 *     kv_overlay_end(overlay)                       before the store changes
 *
 * An overlay holds copies of only those keys that its ops have named. Values of more than 1 KiB are
 * not copied, and of large collections only the pages that its ops change. */
#pragma once

#include "kv/kv.h"

struct kv_overlay; /* opaque */

/* Creates a reusable overlay. It takes half a MiB for each database whose keys it has looked up.
 * `hash_key` must be the hash key of the stores that it will overlay. */
struct kv_overlay *kv_overlay_new(const struct kv_allocator *allocator, const uint8_t *hash_key);
void kv_overlay_free(struct kv_overlay *overlay); /* accepts NULL */

/* Borrows `kv` until kv_overlay_end(). `clock_ms` is the clock of the log entry that the ops
 * would be in; not 0. */
void kv_overlay_begin(struct kv_overlay *overlay, const struct kv *kv, uint64_t clock_ms);
void kv_overlay_end(struct kv_overlay *overlay); /* does nothing if the overlay has not begun */

/* The memory that an overlay holds. Until the overlay ends, the store's memory figure includes
 * `pages` too. */
struct kv_overlay_bytes {
    /* bytes of the keys that the overlay's ops have named, and of their hash tables */
    uint64_t keys;
    /* bytes of the pages of large collections that the overlay has made or copied */
    uint64_t pages;
};
struct kv_overlay_bytes kv_overlay_bytes(const struct kv_overlay *overlay);

/* The version of the key in that database after the ops so far; 0: no such key. */
uint64_t kv_overlay_version(struct kv_overlay *overlay, uint32_t database,
                            const struct kv_argument *key);

/* The work that the overlay's ops so far will add to kv_work_done() when they are applied. */
uint64_t kv_overlay_work(const struct kv_overlay *overlay);

/* kv_overlay_cost() is kv_op_cost() for the overlay's next op; for SCAN and the like, the size of
 * the reply is known only when it runs. It leaves the hash of the first key in the op, so that it is
 * computed only once. kv_overlay_apply() executes an op. It accepts neither
 * KV_OP_MULTI nor KV_OP_SET_UNIX_TIME, nor KV_OP_KEYS, for which callers use SCAN. */
void kv_overlay_cost(struct kv_overlay *overlay, struct kv_op *op, struct kv_cost *cost);
void kv_overlay_apply(struct kv_overlay *overlay, const struct kv_op *op,
                      const struct kv_listener *listener);

/* -- Entries that the store has not applied yet ------------------------------------------------ */

/* An overlay can replay log entries that its store has not applied yet. Begin it with the log clock
 * of the first entry, and replay that entry's records. Call kv_overlay_next_entry() before each
 * further entry, since each has its own log clock and work budget. */
void kv_overlay_next_entry(struct kv_overlay *overlay, uint64_t clock_ms);
/* Applies a log record to the overlay, before the store applies it. The record's bytes are borrowed
 * until kv_overlay_end(). Returns false if the record changes more than keys, such as ACL users:
 * the caller must then end the overlay. The change feed does not show replayed records. */
bool kv_overlay_replay(struct kv_overlay *overlay, const struct kv_record *record);
/* Whether a key whose expiry was set by a replayed log record may have expired, by the overlay's
 * clock. */
bool kv_overlay_has_expired(const struct kv_overlay *overlay);
