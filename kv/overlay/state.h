/* The internals of an overlay, for the files overlay*.c. */
#pragma once

#include "kv/op/key.h"
#include "kv/overlay/overlay.h"

/* The overlay's view of one database. */
struct overlay_part {
    /* the real database that this part overlays; a SWAPDB on the overlay changes it */
    const struct kv *kv;
    /* private copies of the keys that ops have named; a missing key is stored as a tombstone */
    struct kv *own;
    uint64_t slots[KV_SLOTS / 64]; /* a bit for each slot in which `own` has keys */
    uint64_t hidden; /* how many keys of the real database `kv` are shadowed by a key in `own` */
    bool is_cleared; /* after FLUSHDB: keys that are not in `own` count as deleted */
};

struct kv_overlay {
    struct kv_allocator allocator;
    bool has_begun;
    uint64_t pages_bytes; /* the store's page memory when the overlay began */
    /* the earliest expiry that a replayed op has set; UINT64_MAX: none */
    uint64_t replayed_expiry_ms;
    struct kv *own;
    struct overlay_part parts[KV_DATABASES];
};

/* Executes SCAN, DBSIZE or RANDOMKEY on one database of an overlay. */
void overlay_scan(struct overlay_part *overlay, const struct kv_op *op,
                  const struct kv_listener *listener);
