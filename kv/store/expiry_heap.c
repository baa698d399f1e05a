#include "kv/store/expiry_heap.h"

#include <assert.h>
#include <string.h>

#define CHILDREN 4u

/* A heap entry. Its numbers are stored as 16-bit words, since padding would otherwise make it 24
 * bytes long. */
struct entry {
    uint16_t expires_ms[4];
    uint16_t item[2];
    uint16_t hash_top;
};

_Static_assert(sizeof(struct entry) == 14, "what kv/store/expiry_heap.h says an entry costs");

/* A heap entry, unpacked for comparison. The key's full hash is computed only if expiry and
 * `hash_top` are equal. */
struct candidate {
    uint64_t expires_ms;
    uint32_t item;
    uint16_t hash_top;
};

static struct candidate candidate_at(const struct expiry *expiry, uint32_t index)
{
    const struct entry *entry = (const struct entry *)array_at(&expiry->heap, index);
    struct candidate candidate = { .hash_top = entry->hash_top };
    memcpy(&candidate.expires_ms, entry->expires_ms, sizeof(candidate.expires_ms));
    memcpy(&candidate.item, entry->item, sizeof(candidate.item));
    return candidate;
}

static void put_at(struct expiry *expiry, uint32_t index, const struct candidate *candidate)
{
    struct entry *entry = (struct entry *)array_at(&expiry->heap, index);
    memcpy(entry->expires_ms, &candidate->expires_ms, sizeof(candidate->expires_ms));
    memcpy(entry->item, &candidate->item, sizeof(candidate->item));
    entry->hash_top = candidate->hash_top;
}

static void settle_at(struct expiry *expiry, struct items *items, uint32_t index,
                      const struct candidate *candidate)
{
    put_at(expiry, index, candidate);
    item_set_heap_index(items, candidate->item, index);
}

static bool key_before(const struct items *items, uint32_t a, uint32_t b)
{
    struct item_view x, y;
    item_view(items, a, &x);
    item_view(items, b, &y);
    uint32_t common = x.key_size < y.key_size ? x.key_size : y.key_size;
    int order = memcmp(x.key, y.key, common);
    return order != 0 ? order < 0 : x.key_size < y.key_size;
}

static bool before(const struct items *items, const struct candidate *a, const struct candidate *b)
{
    if (a->expires_ms != b->expires_ms)
        return a->expires_ms < b->expires_ms;
    if (a->hash_top != b->hash_top)
        return a->hash_top < b->hash_top;
    uint64_t a_hash = item_key_hash(items, a->item);
    uint64_t b_hash = item_key_hash(items, b->item);
    if (a_hash != b_hash)
        return a_hash < b_hash;
    return key_before(items, a->item, b->item);
}

/* Sifts up from the hole at `index`. Returns the index at which `candidate` belongs. */
static uint32_t sift_up(struct expiry *expiry, struct items *items, uint32_t index,
                        const struct candidate *candidate)
{
    while (index > 0) {
        uint32_t above = (index - 1) / CHILDREN;
        struct candidate parent = candidate_at(expiry, above);
        if (!before(items, candidate, &parent))
            break;
        settle_at(expiry, items, index, &parent);
        index = above;
    }
    return index;
}

/* Sifts down from the hole at `index`. Returns the index at which `candidate` belongs. */
static uint32_t sift_down(struct expiry *expiry, struct items *items, uint32_t index,
                          const struct candidate *candidate)
{
    for (;;) {
        uint64_t child = (uint64_t)index * CHILDREN + 1;
        uint64_t end = child + CHILDREN;
        if (end > expiry->heap.count)
            end = expiry->heap.count;
        if (child >= end)
            return index;

        uint32_t least_index = (uint32_t)child;
        struct candidate least = candidate_at(expiry, least_index);
        for (child++; child < end; child++) {
            struct candidate other = candidate_at(expiry, (uint32_t)child);
            if (before(items, &other, &least)) {
                least = other;
                least_index = (uint32_t)child;
            }
        }
        if (!before(items, &least, candidate))
            return index;
        settle_at(expiry, items, index, &least);
        index = least_index;
    }
}

/* Fills the hole at `index` with `candidate`, and restores the heap order. */
static void fill(struct expiry *expiry, struct items *items, uint32_t index,
                 const struct candidate *candidate)
{
    uint32_t found = sift_up(expiry, items, index, candidate);
    if (found == index)
        found = sift_down(expiry, items, index, candidate);
    settle_at(expiry, items, found, candidate);
}

void expiry_init(struct expiry *expiry)
{
    array_init(&expiry->heap, sizeof(struct entry));
}

uint32_t expiry_release(struct expiry *expiry, struct memory *memory, uint32_t blocks)
{
    return array_release(&expiry->heap, memory, blocks);
}

void expiry_add(struct expiry *expiry, struct items *items, const struct expiry_key *added)
{
    assert(added->expires_ms != 0);
    const struct candidate candidate = {
        .expires_ms = added->expires_ms,
        .item = added->item,
        .hash_top = (uint16_t)(added->hash >> 48),
    };
    (void)array_push(&expiry->heap, items->memory);
    uint32_t index = sift_up(expiry, items, expiry->heap.count - 1, &candidate);
    settle_at(expiry, items, index, &candidate);
}

void expiry_remove(struct expiry *expiry, struct items *items, uint32_t index)
{
    assert(index < expiry->heap.count);
    uint32_t end = expiry->heap.count - 1;
    struct candidate last = candidate_at(expiry, end);
    array_pop(&expiry->heap, items->memory);
    if (index != end)
        fill(expiry, items, index, &last);
}

void expiry_change(struct expiry *expiry, struct items *items, uint32_t index, uint64_t expires_ms)
{
    assert(expires_ms != 0);
    struct candidate changed = candidate_at(expiry, index);
    changed.expires_ms = expires_ms;
    fill(expiry, items, index, &changed);
}

void expiry_moved(struct expiry *expiry, uint32_t index, uint32_t item)
{
    struct candidate moved = candidate_at(expiry, index);
    moved.item = item;
    put_at(expiry, index, &moved);
}

uint64_t expiry_at(const struct expiry *expiry, uint32_t index)
{
    return candidate_at(expiry, index).expires_ms;
}

uint32_t expiry_first(const struct expiry *expiry, uint64_t *expires_ms)
{
    if (expiry->heap.count == 0)
        return ITEM_NONE;
    struct candidate first = candidate_at(expiry, 0);
    *expires_ms = first.expires_ms;
    return first.item;
}
