/* Prefetching: waits for memory once for a group of keys, not once for each key.
 *
 * Finding a key takes a chain of reads: its slot, its bucket, the item there, perhaps one more
 * item. In a large store each of them waits for memory, and that takes longer than everything else
 * in a command. So a group of keys takes these steps together: first step one for all keys, then
 * step two for all keys. Nothing waits until the next step, and by then most of the data has
 * arrived.
 *
 * These are only hints to the processor. They change no result. */
#include "kv/store/state.h"

#define LINE_SIZE 64
#define ITEM_BYTES_MAX 256 /* bytes to prefetch of an item; the processor fetches the rest */
#define ITEMS_MAX 2        /* items to prefetch of a bucket; few buckets have more */

/* Prefetches the item that `link` holds. Returns the link to the next item, which must not be read
 * before this one has arrived. */
static const uint32_t *prefetch_item(const struct items *items, const uint32_t *link)
{
    if (link == NULL || *link == ITEM_NONE)
        return NULL;
    uint32_t size = slab_chunk(&items->slab, *link)->stride;
    if (size > ITEM_BYTES_MAX)
        size = ITEM_BYTES_MAX;
    const uint8_t *block = (const uint8_t *)slab_at(&items->slab, *link);
    for (uint32_t at = 0; at < size; at += LINE_SIZE)
        __builtin_prefetch(block + at);
    __builtin_prefetch(block + size - 1); /* a block need not be aligned to a cache line */
    return item_next(items, *link);
}

struct bucket {
    const struct items *items; /* the items of the bucket's database */
    const uint32_t *link;      /* the link to the next item to prefetch; NULL: none */
};

/* Prefetches the items of these buckets. Overwrites their links. */
static void prefetch_buckets(struct bucket *buckets, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(buckets[i].link);
    for (int depth = 0; depth < ITEMS_MAX; depth++)
        for (uint32_t i = 0; i < count; i++)
            buckets[i].link = prefetch_item(buckets[i].items, buckets[i].link);
}

void kv_prefetch_line(const struct kv *kv, uint32_t slot, uint64_t cursor)
{
    struct bucket buckets[KV_PREFETCH_MAX];
    uint32_t count = 0;

    while (kv->slots != NULL && count < KV_PREFETCH_MAX && slot < KV_SLOTS) {
        const struct table *table = &kv->slots[slot].table;
        buckets[count++] = (struct bucket){ &kv->items, table_bucket(table, table_point(cursor)) };
        cursor = table_next(table, cursor);
        slot += cursor == 0;
    }
    prefetch_buckets(buckets, count);
}

void kv_prefetch(const struct kv *kv, struct kv_key *keys, uint32_t count)
{
    struct bucket buckets[KV_PREFETCH_MAX];

    assert(count <= KV_PREFETCH_MAX);
    if (count < 2)
        return; /* a single key gains nothing */
    for (uint32_t i = 0; i < count; i++) {
        const struct kv *database = kv_database_of(kv, keys[i].database);
        struct kv_key *key = &keys[i];
        key->slot = kv_slot(key->bytes, key->size);
        if (database->slots != NULL) {
            __builtin_prefetch(&database->slots[key->slot].table);
            __builtin_prefetch(&database->slots[key->slot].digest);
        }
        key->hash = siphash_bytes(&kv->items.key_hash, key->bytes, key->size);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct kv *database = kv_database_of(kv, keys[i].database);
        buckets[i] = (struct bucket){ .items = &database->items };
        if (database->slots != NULL)
            buckets[i].link = table_bucket(&database->slots[keys[i].slot].table, keys[i].hash);
    }
    prefetch_buckets(buckets, count);
}

void kv_prefetch_growth(const struct kv *kv, const struct kv_key *keys, uint32_t count)
{
    struct bucket buckets[KV_PREFETCH_MAX];
    uint32_t growing = 0;

    for (uint32_t i = 0; i < count && count > 1; i++) {
        const struct kv *database = kv_database_of(kv, keys[i].database);
        if (database->has_added && database->slots != NULL)
            buckets[growing++] =
                (struct bucket){ &database->items,
                                 table_next_split(&database->slots[keys[i].slot].table) };
    }
    prefetch_buckets(buckets, growing);
}
