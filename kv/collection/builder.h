/* Builds a large collection from its elements, which come already sorted, as a snapshot has them
 * (kv/store/save.c). This takes a fraction of the time that single inserts would.
 *
 *     builder_start(&builder, pages, memory, type, count);
 *     builder_add(&builder, packed);                        for each element; then
 *     while (builder_rest(&builder) > 0) ...                in slices, as long as the caller likes
 *     struct collection_value value = collection_value(&builder.collection);
 *
 * The index of a sorted set has another order: that of a hash of the names. So its elements are
 * collected in buckets by the first bits of that hash. Once all have come, one bucket after the
 * other is sorted and appended to the index. */
#pragma once

#include "kv/collection/collection.h"

struct builder_bucket {
    uint8_t *bytes; /* packed elements */
    uint32_t size, capacity;
};

struct builder {
    struct collection collection;
    struct memory *memory;
    uint32_t left;         /* elements that are still to come */
    struct tree_tail tail; /* append state: first of the element tree, then of the index */
    /* sorted sets: members that wait to enter the by-name index; NULL for other types */
    struct builder_bucket *buckets;
    uint32_t bucket_bits;
    uint32_t next; /* the first bucket that is not in the index yet */
};

/* `count`: how many elements there will be, at least 1. */
void builder_start(struct builder *builder, struct pages *pages, struct memory *memory,
                   enum kv_type type, uint32_t count);
/* Appends an element in packed form, which element_decode() has accepted. Returns false if it does
 * not sort after all earlier ones, or if there are more than expected. */
bool builder_add(struct builder *builder, const uint8_t *packed);
/* Call it after the last element: builds the next slice of a sorted set's index, and returns how
 * many bytes it has moved. 0: the collection is complete. */
size_t builder_rest(struct builder *builder);
/* Frees the builder's own memory, but not the collection's pages. May be called at any time. */
void builder_release(struct builder *builder);
