/* The internals of an overlay, for the files overlay*.c. */
#pragma once

#include "kv/op/key.h"
#include "kv/overlay/overlay.h"

/* The overlay's view of one database. */
struct overlay_part {
    const struct kv *kv; /* the real database beneath it; SWAPDB on the overlay changes which */
    struct kv *own;      /* every key that an op has named; a missing one as a tombstone */
    uint64_t slots[KV_SLOTS / 64]; /* a bit for each slot in which `own` has keys */
    uint64_t hidden;               /* keys of `kv` that are in `own` too */
    bool is_cleared;               /* after FLUSHDB: keys that are not in `own` count as deleted */
};

struct kv_overlay {
    struct kv_allocator allocator;
    bool has_begun;
    uint64_t pages_bytes; /* the store's page memory when the overlay began */
    uint64_t
        replayed_expiry_ms; /* the earliest expiry that a replayed op gives; UINT64_MAX: none */
    struct kv *own;
    struct overlay_part parts[KV_DATABASES];
};

/* Executes SCAN, DBSIZE or RANDOMKEY on one database of an overlay. */
void overlay_scan(struct overlay_part *overlay, const struct kv_op *op,
                  const struct kv_listener *listener);
