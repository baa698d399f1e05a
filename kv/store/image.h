/* Images: a store as a snapshot holds it (kv.h describes saving and loading). An image is the
 * store's sums and its items, in any order. Its bytes never change, like those of log records.
 *
 * The sums, KV_IMAGE_SIZE bytes:
 *
 *     offset size
 *     0      8    version counter: the highest version ever given, at most KV_VERSION_MAX
 *     8      8    clock, ms
 *     16     8    keys, with expired keys that are not yet freed, users and held pops
 *     24     8    digest of the whole state (kv_digest)
 *
 * An item is a header of KV_ITEM_HEAD_SIZE bytes, then its key, then its value. That of a
 * collection is its elements (kv/collection/collection.h). Those of a large one come in parts, each
 * an item of its own without a key; other items may stand between them:
 *
 *     0      2    key size, 0 to KV_KEY_SIZE_MAX
 *     2      1    0; 1: the value is hashed in chunks (kv/store/chunk_hash.h); 2: a large collection: the value
 *                 is its number of elements, 4 bytes, and parts follow; 255: a part of the last
 *                 large collection, with the same version
 *     3      1    type of the value (enum kv_type); in the upper 4 bits: number of the database;
 *                 15: a user (kv/types/acl.h); 14, from feature level 5 on: a held pop (kv/held.h)
 *     4      4    value size, 0 to KV_VALUE_SIZE_MAX
 *     8      8    version, 1 to KV_VERSION_MAX
 *     16     8    expiry, ms of the log clock; 0: never; at most KV_EXPIRES_MS_MAX
 *
 * Numbers are little-endian. Nothing here detects damage: the caller must add checksums when it
 * stores the bytes. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/base/limits.h"
#include "kv/collection/value_type.h"

#define KV_IMAGE_SIZE 32
#define KV_ITEM_HEAD_SIZE 24
/* No store ever reaches this version. So a higher one in a snapshot means corruption, and
 * incrementing a version never overflows. */
#define KV_VERSION_MAX (UINT64_MAX / 2)
/* Stands for any expiry that is too late for 64 bits. */
#define KV_EXPIRES_MS_MAX (UINT64_MAX - 1)

/* An id in the change feed: the index of the log entry, and the change's sequence number in it. */
struct kv_change_id {
    uint64_t entry, place;
};

struct kv_image {
    uint64_t last_version, clock_ms, keys, digest;
    /* Unix time minus the log clock (kv/op/op.h); 0 if the log has no KV_OP_SET_UNIX_TIME. It is
     * newer than the format above, and not part of it: the caller must store it as well. */
    int64_t unix_ms;
    /* The newest change that the image includes (kv/store/change_feed.h). Like `unix_ms`, it is not
     * in the format above, and the caller must store it. */
    struct kv_change_id last_change;
};

struct kv_item {
    const uint8_t *key, *value; /* borrowed; may be NULL where the size is 0 */
    uint32_t key_size, value_size;
    uint64_t version;
    uint64_t expires_ms; /* 0: never */
    enum kv_type type;
    /* A large collection. In the store, the value is its root (kv/collection/collection.h). In an image, it is
     * the number of elements, and parts follow, which have no key and the same version. */
    bool is_large, is_part;
    uint32_t database;
    bool is_chunk_hashed; /* the value is hashed in chunks (kv/store/chunk_hash.h) */
    void *reference;      /* only while saving: the caller's reference to the value (kv_value) */
};

/* Whether the image's counters are consistent. Each key has its own version, so there are never
 * more keys than versions. */
bool kv_image_is_valid(const struct kv_image *image);

/* Writes KV_IMAGE_SIZE bytes. kv_image_is_valid() must hold. */
void kv_image_encode(const struct kv_image *image, uint8_t *bytes);

/* Returns false, and does not change `image`, if the image is not valid. Sets `unix_ms` and
 * `last_change` to 0; the caller sets them afterwards. */
bool kv_image_decode(const uint8_t *bytes, struct kv_image *image);

/* Whether a store can hold an item with these sizes, version and expiry. Does not read key and
 * value. */
bool kv_item_is_valid(const struct kv_item *item);

/* Writes the header; key and value follow it unchanged. The item must be valid. */
void kv_item_head_encode(const struct kv_item *item, uint8_t *bytes);

/* Returns false, and does not change `item`, if the item is not valid. Sets key and value to
 * NULL; the caller sets them when it has their bytes. */
bool kv_item_head_decode(const uint8_t *bytes, struct kv_item *item);
