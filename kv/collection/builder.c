#include "kv/collection/builder.h"

#include <assert.h>
#include <string.h>

#include "kv/collection/set_builder.h"

/* The target number of elements in a bucket, and the limit of buckets: with at most 2^14, the write
 * positions of all buckets stay in the processor's caches. */
#define BUCKET_ELEMENTS 512u
#define BUCKET_BITS_MAX 14u
#define BUCKET_BYTES_MIN 256u

void builder_start(struct builder *builder, struct pages *pages, struct memory *memory,
                   enum kv_type type, uint32_t count)
{
    memset(builder, 0, sizeof(*builder));
    collection_open(&builder->collection, pages, &(struct collection_value){ .type = type });
    builder->collection.is_large = true;
    builder->memory = memory;
    builder->left = count;
    if (type != KV_TYPE_ZSET)
        return;
    while (builder->bucket_bits < BUCKET_BITS_MAX &&
           count >> builder->bucket_bits > BUCKET_ELEMENTS)
        builder->bucket_bits++;
    const size_t size = sizeof(struct builder_bucket) << builder->bucket_bits;
    builder->buckets = (struct builder_bucket *)memory_alloc(memory, size);
    memset(builder->buckets, 0, size);
}

/* -- Buckets ----------------------------------------------------------------------------------- */

static void add_to_bucket(struct builder *builder, const uint8_t *packed,
                          const struct kv_argument *name)
{
    const struct tree *index = &builder->collection.index;
    const uint64_t first = tree_name_key(index, name) >> 1 >> (63 - builder->bucket_bits);
    struct builder_bucket *bucket = &builder->buckets[first];
    const uint32_t size = tree_size(index, packed);
    const uint32_t wanted = bucket->size + size;

    if (wanted > bucket->capacity) {
        const uint32_t old = bucket->capacity;
        bucket->capacity = wanted + wanted / 2 + BUCKET_BYTES_MIN;
        bucket->bytes = (uint8_t *)(old == 0 ? memory_alloc(builder->memory, bucket->capacity)
                                             : memory_resize(builder->memory, bucket->bytes, old,
                                                             bucket->capacity));
    }
    memcpy(bucket->bytes + bucket->size, packed, size);
    bucket->size = wanted;
}

static void release_bucket(struct builder *builder, struct builder_bucket *bucket)
{
    if (bucket->capacity > 0)
        memory_release(builder->memory, bucket->bytes, bucket->capacity);
    *bucket = (struct builder_bucket){ .size = 0 };
}

static void index_bucket(struct builder *builder, const struct builder_bucket *bucket)
{
    struct tree *index = &builder->collection.index;
    struct kv_argument strings[2];
    uint32_t count = 0;

    for (uint32_t at = 0; at < bucket->size; at += tree_size(index, bucket->bytes + at))
        count++;
    if (count == 0)
        return;
    const size_t size = 2 * (size_t)count * sizeof(struct keyed);
    struct keyed *elements = (struct keyed *)memory_alloc(builder->memory, size);
    for (uint32_t i = 0, at = 0; i < count; i++) {
        elements[i].packed = bucket->bytes + at;
        at += tree_read(index, elements[i].packed, strings);
        elements[i].key = tree_name_key(index, &strings[0]);
    }
    keyed_sort(index, elements, count, elements + count);
    for (uint32_t i = 0; i < count; i++) {
        (void)tree_read(index, elements[i].packed, strings);
        (void)tree_append(index, &builder->tail, strings);
    }
    memory_release(builder->memory, elements, size);
}

/* -- Building ---------------------------------------------------------------------------------- */

bool builder_add(struct builder *builder, const uint8_t *packed)
{
    struct tree *elements = &builder->collection.elements;
    struct kv_argument strings[2];

    (void)tree_read(elements, packed, strings);
    if (builder->left == 0)
        return false;
    if (builder->buckets !=
        NULL) /* do this first: appending may move the page that holds the strings */
        add_to_bucket(builder, packed, &strings[0]);
    if (!tree_append(elements, &builder->tail, strings))
        return false;
    if (--builder->left == 0) {
        tree_append_rest(elements, &builder->tail);
        builder->tail.has_last = false;
    }
    return true;
}

size_t builder_rest(struct builder *builder)
{
    assert(builder->left == 0);
    if (builder->buckets == NULL || builder->next >> builder->bucket_bits != 0)
        return 0;
    struct builder_bucket *bucket = &builder->buckets[builder->next++];
    const size_t size = bucket->size + sizeof(*bucket);
    index_bucket(builder, bucket);
    release_bucket(builder, bucket);
    if (builder->next >> builder->bucket_bits != 0)
        tree_append_rest(&builder->collection.index, &builder->tail);
    return size;
}

void builder_release(struct builder *builder)
{
    if (builder->buckets == NULL)
        return;
    for (uint32_t i = builder->next; i >> builder->bucket_bits == 0; i++)
        release_bucket(builder, &builder->buckets[i]);
    memory_release(builder->memory, builder->buckets,
                   sizeof(struct builder_bucket) << builder->bucket_bits);
    builder->buckets = NULL;
}
