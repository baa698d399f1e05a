#include "kv/store/table.h"

#include <assert.h>

/* Sets all bits up to the highest bit of `count`: 2^(L+1) - 1. */
static uint32_t mask_of(uint32_t count)
{
    return count == 0 ? 0 : UINT32_MAX >> __builtin_clz(count);
}

static uint32_t bucket_of(const struct table *table, uint64_t hash)
{
    uint32_t count = table->buckets.count;
    uint32_t mask = mask_of(count);
    uint32_t bucket = (uint32_t)hash & mask;
    return bucket < count ? bucket : bucket & mask >> 1;
}

static uint32_t *bucket_at(const struct table *table, uint32_t bucket)
{
    return (uint32_t *)array_at(&table->buckets, bucket);
}

/* The bucket from which `bucket` is split off, and into which it is merged again. */
static uint32_t origin_of(uint32_t bucket)
{
    return bucket & mask_of(bucket) >> 1;
}

/* Adds a bucket, and moves its items there from the bucket that held them. */
static void split(struct table *table, struct items *items)
{
    uint32_t added = table->buckets.count;
    *(uint32_t *)array_push(&table->buckets, items->memory) = ITEM_NONE;

    uint32_t mask = mask_of(added);
    uint32_t bit = mask ^ mask >> 1;
    uint32_t *kept = bucket_at(table, origin_of(added));
    uint32_t *moved = bucket_at(table, added);
    while (*kept != ITEM_NONE) {
        uint32_t item = *kept;
        uint32_t *next = item_next(items, item);
        if ((item_key_hash(items, item) & bit) != 0) {
            *kept = *next;
            *next = *moved;
            *moved = item;
        } else {
            kept = next;
        }
    }
}

/* Adds buckets until there is one for each key. */
static void grow(struct table *table, struct items *items)
{
    if (table->buckets.count == 0) {
        array_extend(&table->buckets, items->memory, table->keys);
        for (uint32_t i = 0; i < table->keys; i++)
            *bucket_at(table, i) = ITEM_NONE;
    }
    while (table->buckets.count < table->keys)
        split(table, items);
}

/* Moves the keys of the last bucket back to where they came from, and removes the bucket. */
static void merge(struct table *table, struct items *items)
{
    uint32_t last = table->buckets.count - 1;
    uint32_t first_item = *bucket_at(table, last);
    if (first_item != ITEM_NONE) {
        assert(last > 0); /* the only bucket is removed with the last key */
        uint32_t *end = bucket_at(table, origin_of(last));
        while (*end != ITEM_NONE)
            end = item_next(items, *end);
        *end = first_item;
    }
    array_pop(&table->buckets, items->memory);
}

void table_init(struct table *table)
{
    array_init(&table->buckets, sizeof(uint32_t));
    table->keys = 0;
}

uint32_t table_release(struct table *table, struct memory *memory, uint32_t blocks)
{
    table->keys = 0;
    return array_release(&table->buckets, memory, blocks);
}

uint32_t *table_bucket(const struct table *table, uint64_t hash)
{
    return table->keys == 0 ? NULL : bucket_at(table, bucket_of(table, hash));
}

uint32_t *table_find(const struct table *table, const struct items *items, uint64_t hash,
                     const uint8_t *key, size_t key_size)
{
    uint32_t *link = table_bucket(table, hash);
    if (link == NULL)
        return NULL;
    while (*link != ITEM_NONE && !item_has_key(items, *link, key, key_size))
        link = item_next(items, *link);
    return *link == ITEM_NONE ? NULL : link;
}

uint32_t *table_link(const struct table *table, const struct items *items, uint64_t hash,
                     uint32_t item)
{
    uint32_t *link = table_bucket(table, hash);
    assert(link != NULL);
    while (*link != item) {
        assert(*link != ITEM_NONE);
        link = item_next(items, *link);
    }
    return link;
}

uint32_t *table_next_split(const struct table *table)
{
    uint32_t count = table->buckets.count;
    return count == 0 || table->keys < count ? NULL : bucket_at(table, origin_of(count));
}

void table_add(struct table *table, struct items *items, uint64_t hash, uint32_t item)
{
    table->keys++;
    table_put(table, items, hash, item);
}

void table_put(struct table *table, struct items *items, uint64_t hash, uint32_t item)
{
    if (table->keys > table->buckets.count)
        grow(table, items);
    uint32_t *bucket = bucket_at(table, bucket_of(table, hash));
    *item_next(items, item) = *bucket;
    *bucket = item;
}

/* A table grows at keys = buckets, and shrinks at keys = 3/4 buckets. The gap keeps a table from
 * doing both in turn when its number of keys goes up and down. Each removed key removes at most two
 * buckets, since it is worth 4/3 of one. */
void table_remove(struct table *table, struct items *items, uint32_t *link)
{
    assert(table->keys > 0);
    *link = *item_next(items, *link);
    table->keys--;
    while ((uint64_t)table->keys * 4 < (uint64_t)table->buckets.count * 3)
        merge(table, items);
}

static uint64_t reverse(uint64_t x)
{
    x = (x >> 1 & UINT64_C(0x5555555555555555)) | (x & UINT64_C(0x5555555555555555)) << 1;
    x = (x >> 2 & UINT64_C(0x3333333333333333)) | (x & UINT64_C(0x3333333333333333)) << 2;
    x = (x >> 4 & UINT64_C(0x0f0f0f0f0f0f0f0f)) | (x & UINT64_C(0x0f0f0f0f0f0f0f0f)) << 4;
    x = (x >> 8 & UINT64_C(0x00ff00ff00ff00ff)) | (x & UINT64_C(0x00ff00ff00ff00ff)) << 8;
    x = (x >> 16 & UINT64_C(0x0000ffff0000ffff)) | (x & UINT64_C(0x0000ffff0000ffff)) << 16;
    return x >> 32 | x << 32;
}

uint64_t table_point(uint64_t hash)
{
    return reverse(hash);
}

/* A mask of the hash bits that decide whether a key belongs to `bucket`. */
static uint32_t bucket_mask(const struct table *table, uint32_t bucket)
{
    uint32_t count = table->buckets.count;
    uint32_t mask = mask_of(count);
    uint32_t half = mask >> 1;
    /* the bucket was split at this level, or is the result of such a split */
    bool is_cut = (bucket | (mask ^ half)) < count;
    return is_cut ? mask : half;
}

/* The highest cursor that falls into this bucket: all bits that do not select the bucket are 1. */
static uint64_t last_point(const struct table *table, uint32_t bucket)
{
    return reverse(bucket) | ~reverse(bucket_mask(table, bucket));
}

uint64_t table_next(const struct table *table, uint64_t cursor)
{
    return table->keys == 0 ? 0 : last_point(table, bucket_of(table, reverse(cursor))) + 1;
}

uint64_t table_scan(const struct table *table, const struct items *items, uint64_t cursor,
                    table_visit *visit, void *context)
{
    if (table->keys == 0)
        return 0;
    uint32_t bucket = bucket_of(table, reverse(cursor));
    uint64_t start = reverse(bucket), end = last_point(table, bucket);
    assert(start <= cursor && cursor <= end);

    uint32_t next;
    for (uint32_t item = *bucket_at(table, bucket); item != ITEM_NONE; item = next) {
        next = *item_next(items, item);
        if (cursor == start || table_point(item_key_hash(items, item)) >= cursor)
            visit(context, item);
    }
    return end + 1;
}
