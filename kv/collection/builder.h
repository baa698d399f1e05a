/* Builds a large collection from its elements, which come in their order, as a save hands them out
 * (kv/store/save.c). This takes a fraction of the time that single changes would.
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
    uint32_t size, room;
};

struct builder {
    struct collection collection;
    struct memory *memory;
    uint32_t left;                  /* elements that are still to come */
    struct tree_tail tail;          /* of the elements, then of the index */
    struct builder_bucket *buckets; /* of a sorted set; or NULL */
    uint32_t bucket_bits;
    uint32_t next; /* the first bucket that is not in the index yet */
};

/* `count`: how many elements there will be, at least 1. */
void builder_start(struct builder *builder, struct pages *pages, struct memory *memory,
                   enum kv_type type, uint32_t count);
/* `packed`: an element for which element_decode() has returned its size. Returns false if it does
 * not come after all others, or if there are more than expected. */
bool builder_add(struct builder *builder, const uint8_t *packed);
/* When no elements are left to come: does some of the remaining work, and returns how many bytes it
 * has moved. 0: the collection is whole. */
size_t builder_rest(struct builder *builder);
/* Frees everything but the pages of the collection: then, or at any time. */
void builder_release(struct builder *builder);
