/* Items: a key, its value and their metadata, in one block of a slab.
 *
 * An item is short if its key has at most 255 bytes and the whole item fits a slab block:
 *
 *     offset size
 *     0      4    next item in the bucket
 *     4      8    version
 *     12     1    flags, with the type of the value
 *     13     1    key size
 *     14     2    value size
 *     16     4    index in the expiry heap, if it expires
 *     …           key, value
 *
 * Otherwise it is long: a block of fixed size that starts with the same header and points to a
 * separate body. The body holds key and value, or is a reference to the caller's memory
 * (kv_allocator.keep). An item with a large collection (kv/collection/collection.h) is always long.
 * A long item also stores the hashes of its key and value, so that no walk, move or delete has to
 * read kilobytes. For short items these 16 bytes would cost too much, so their hashes are computed
 * again when needed.
 *
 * A long value can be changed in place, at the cost of the change (item_change()): it is then
 * hashed in chunks (kv/store/chunk_hash.h), and its body has spare capacity. The first such change
 * after it was written copies and hashes all of it.
 *
 * The expiry itself is only in the heap (kv/store/expiry_heap.h). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/base/memory.h"
#include "kv/base/siphash.h"
#include "kv/base/slab.h"
#include "kv/store/image.h"

#define ITEM_NONE 0u /* no handle */

struct items {
    struct memory *memory; /* borrowed */
    struct pages *pages;   /* borrowed: the pages of large collections */
    struct slab slab;
    struct siphash_key key_hash;   /* the SipHash key that chooses a key's bucket */
    struct siphash_key value_hash; /* the SipHash key for values, in digests */
    bool has_no_digests; /* the store is never compared or saved, so values are not hashed */
};

/* The start of every block. */
struct item_head {
    uint32_t next;
    uint32_t version[2]; /* a 64-bit number with 4-byte alignment: use memcpy */
    uint8_t flags;
    uint8_t short_key_size;
    uint16_t short_value_size;
};

/* The content of an item to write. */
struct item_content {
    const uint8_t *key, *value;
    uint32_t key_size, value_size;
    uint32_t slot;
    uint64_t key_hash, value_hash;
    uint64_t version;
    bool expires;
    enum kv_type type;
    bool is_large;        /* the value is a collection's root; the item takes over the reference */
    bool is_chunk_hashed; /* `value_hash` is a chunk hash (kv/store/chunk_hash.h) */
};

/* A stored item. Valid until an item is put, rewritten or dropped. */
struct item_view {
    const uint8_t *key, *value;
    uint32_t key_size, value_size;
    uint64_t version;
    enum kv_type type;
    bool is_large;
    bool expires, is_chunk_hashed;
    uint32_t heap_index; /* 0 if it does not expire */
    void *reference;     /* if the value is the caller's memory, its reference; or NULL */
};

void items_init(struct items *items, struct memory *memory, const uint8_t *hash_key);
/* Frees all items incrementally, like array_release(), and drops the roots of large collections.
 * Nothing else may be done with the items afterwards. */
uint32_t items_release(struct items *items, uint32_t blocks);

/* Whether the slabs have space for an item of these sizes. Reads only the sizes and `expires`. */
bool items_have_space(const struct items *items, const struct item_content *content);

/* Creates an item with a copy of key and value. The caller sets its `next` and its index in the
 * expiry heap. */
uint32_t item_put(struct items *items, const struct item_content *content);

/* Replaces the content of an item in place. The key must be the same; links and heap index stay.
 * Returns false, and changes nothing, if the new content needs a block of another kind or size. */
bool item_rewrite(struct items *items, uint32_t item, const struct item_content *content);

/* Drops the root of a large collection: before the item gets another value or is dropped, unless
 * the caller takes the root over. */
void item_drop_root(struct items *items, uint32_t item);
/* Replaces the root of an item's large collection by one with the same elements, after a sweep of
 * its index. */
void item_set_root(struct items *items, uint32_t item, const uint8_t *root, uint32_t size);
/* Writes `size` bytes at `offset` of a value that is longer than CHUNK_HASH_BYTES. The value grows to
 * `value_size`, never shrinks, and is padded with zeros, as by SETRANGE. With `size` 0 and the
 * same length, the value stays as it is. */
struct item_change {
    const uint8_t *bytes;
    uint64_t offset;
    uint32_t size, value_size;
};
void item_change(struct items *items, uint32_t item, const struct item_change *change);
/* Sets whether a long item has an expiry. The caller updates the expiry heap. */
void item_set_expires(struct items *items, uint32_t item, bool expires);
void item_set_version(struct items *items, uint32_t item, uint64_t version);

/* Frees an item to which nothing refers any more. If that moves another item into its block,
 * returns the old handle of that item, whose handle is now `item`: the caller must update all
 * references to the old one. Otherwise returns ITEM_NONE. */
uint32_t item_drop(struct items *items, uint32_t item);

void item_view(const struct items *items, uint32_t item, struct item_view *view);
bool item_has_key(const struct items *items, uint32_t item, const uint8_t *key, size_t key_size);
uint64_t item_key_hash(const struct items *items, uint32_t item);
uint64_t item_value_hash(const struct items *items, uint32_t item);
uint32_t item_slot(const struct items *items, uint32_t item);
void item_set_heap_index(struct items *items, uint32_t item, uint32_t index);

static inline uint32_t *item_next(const struct items *items, uint32_t item)
{
    return &((struct item_head *)slab_at(&items->slab, item))->next;
}
