/* Which key expires next: a heap of all keys that have an expiry.
 *
 * The heap is ordered by expiry, then by the hash of the key, then by its bytes. That is a total
 * order of the content, so keys expire in the same order on every node, whatever the order of their
 * writes. Each parent has four children, which gives half the levels of a binary heap. Levels are
 * what costs: each item that moves must store its new heap index, and is usually not in the cache.
 *
 * An entry also stores the top 16 bits of the key's hash, since keys that were set together
 * often expire together. Without them, each comparison of such keys would read and hash both,
 * and freeing one of a million keys would take 6 µs instead of 3. An entry takes 14 bytes. With
 * the 4 bytes for the heap index in the item, an expiry costs 18. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/base/array.h"
#include "kv/store/item.h"

struct expiry {
    struct array heap;
};

void expiry_init(struct expiry *expiry); /* allocates nothing */
/* Frees the heap incrementally, like array_release(). */
uint32_t expiry_release(struct expiry *expiry, struct memory *memory, uint32_t blocks);

struct expiry_key {
    uint32_t item;
    uint64_t expires_ms; /* never 0 */
    uint64_t hash;       /* the hash of the item's key */
};

/* Adding, removing or changing an expiry also updates the heap index that each moved item
 * stores. */
void expiry_add(struct expiry *expiry, struct items *items, const struct expiry_key *added);
void expiry_remove(struct expiry *expiry, struct items *items, uint32_t index);
void expiry_change(struct expiry *expiry, struct items *items, uint32_t index, uint64_t expires_ms);
/* Call it when the item at this heap index has moved in its slab: stores its new handle. */
void expiry_moved(struct expiry *expiry, uint32_t index, uint32_t item);

uint64_t expiry_at(const struct expiry *expiry, uint32_t index);

/* The item that expires first, and its expiry in `expires_ms`. ITEM_NONE if no item expires. */
uint32_t expiry_first(const struct expiry *expiry, uint64_t *expires_ms);
