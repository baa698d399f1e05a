/* The keys of one slot: a hash table that grows and shrinks one bucket at a time.
 *
 * Linear hashing (Litwin 1980; Larson 1988 for memory). With N buckets, 2^L <= N < 2^(L+1), a hash
 * belongs to the bucket that its low L+1 bits name, or its low L bits if that one does not exist:
 *
 *     N = 6, L = 2        bucket   0    1    2    3    4    5
 *                         takes  000  001  x10  x11  100  101
 *
 * Growing adds bucket N, and moves to it those items of bucket N - 2^L (here 2) whose bit L is set.
 * Shrinking moves the last bucket's items back. So each write that adds or removes a key does a
 * constant amount of this work, however large the table is. A bucket is a linked list of items: it
 * takes 4 bytes, and there are about N <= keys <= 4/3 N buckets.
 *
 * If the bits of a hash are read as a fraction, lowest bit first, each bucket covers an interval:
 *
 *     0                  1/4                 1/2                 3/4                 1
 *     |--------0---------|---------2---------|---------1---------|---------3---------|     N = 4
 *     |---0----|----4----|---------2---------|----1----|----5----|---------3---------|     N = 6
 *
 * Growing divides intervals and shrinking joins them, but a key never moves on this line. A scan's
 * cursor is a point on the line (a hash with its bits reversed): everything before it has been
 * visited. So a cursor stays valid when the table grows or shrinks, and on every node. */
#pragma once

#include <stdint.h>

#include "kv/base/array.h"
#include "kv/store/item.h"

struct table {
    struct array buckets; /* uint32_t each: the handle of the first item */
    uint32_t keys;
};

void table_init(struct table *table); /* allocates nothing */
/* Frees the buckets incrementally, like array_release(). Does not free the items. */
uint32_t table_release(struct table *table, struct memory *memory, uint32_t blocks);

/* The bucket of this hash, as the link that holds its first item. NULL if the table is empty. */
uint32_t *table_bucket(const struct table *table, uint64_t hash);

/* The link that holds the item with this key, or NULL. Valid until the table or an item changes. */
uint32_t *table_find(const struct table *table, const struct items *items, uint64_t hash,
                     const uint8_t *key, size_t key_size);

/* The link that holds the handle `item`, which must be in the table. `hash` is the hash of its
 * key. */
uint32_t *table_link(const struct table *table, const struct items *items, uint64_t hash,
                     uint32_t item);

/* The bucket that is split when the next key is added, as the link that holds its first item. NULL:
 * none is split. */
uint32_t *table_next_split(const struct table *table);

void table_add(struct table *table, struct items *items, uint64_t hash, uint32_t item);
/* table_add() in two steps, for adding many items: add their number to `keys`, then put each of
 * them. The first table_put() allocates buckets for all of them, and an empty table gets its
 * final size at once. Until the last item is put, the table may only be released. */
void table_put(struct table *table, struct items *items, uint64_t hash, uint32_t item);
/* Removes the item that `link` holds. */
void table_remove(struct table *table, struct items *items, uint32_t *link);

/* A hash's position in scan order: its bits reversed. It also turns a cursor back into a hash. */
uint64_t table_point(uint64_t hash);

/* The cursor at which the next bucket in scan order begins; 0 after the last bucket. */
uint64_t table_next(const struct table *table, uint64_t cursor);

/* Visits the items of the bucket with `cursor`, from the cursor on. Returns table_next(). */
typedef void table_visit(void *context, uint32_t item);
uint64_t table_scan(const struct table *table, const struct items *items, uint64_t cursor,
                    table_visit *visit, void *context);
