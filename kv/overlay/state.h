/* The internals of a draft, for overlay.c and overlay_scan.c. */
#pragma once

#include "kv/op/context.h"
#include "kv/overlay/overlay.h"

/* What the draft knows of one database. */
struct overlay_part {
    const struct kv *kv; /* the database in the store that had this number, or was exchanged */
    struct kv *own; /* every key that was named, with its current state; a missing key is dead */
    uint64_t slots[KV_SLOTS / 64]; /* one bit for each slot: `own` has keys in it */
    uint64_t hidden;               /* keys of `kv` that are in `own` too */
    bool is_cleared;               /* all keys that are not in `own` are deleted */
};

struct kv_overlay {
    struct kv_allocator allocator;
    bool has_begun;
    uint64_t pages_bytes; /* of the store, at the beginning */
    struct kv *own;
    struct overlay_part parts[KV_DATABASES];
};

/* overlay_scan.c: SCAN, KEYS and RANDOM. */
void overlay_scan(struct overlay_part *overlay, const struct kv_op *op,
                  const struct kv_listener *listener);
