/* Sweeps the indices of sorted sets of which much was cut out (kv/collection.c), though nobody writes
 * them any more: their memory would stay for ever. An index is no part of the state, so each node
 * does this when it likes.
 *
 * A set is noted whenever it is written with such an index, under whatever name. A note names a
 * bucket, in all databases, so that it needs no memory and outlives SWAPDB. A set that finds no room
 * for its note has to wait for its next write. */
#include "kv/job.h"

void kv_note_stale(struct kv *kv, const struct place *place, const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);
    struct store *store = kv->store;

    if (!collection_is_wasteful(&value))
        return;
    for (uint32_t i = 0; i < store->stale_count; i++)
        if (store->stale[i].hash == place->hash)
            return;
    if (store->stale_count < KV_STALE_MAX)
        store->stale[store->stale_count++] = (struct stale_key){ place->hash, place->slot };
}

/* Returns whether the item needed it. */
static bool sweep_item(struct kv *kv, uint32_t handle, uint32_t count)
{
    const struct kv_item item = kv_item_at(kv, handle);
    struct collection_value value = kv_collection_of(&item);
    struct collection set;

    if (!collection_is_wasteful(&value))
        return false;
    collection_open(&set, kv->items.pages, &value);
    collection_sweep(&set, count);
    value = collection_value(&set);
    item_set_root(&kv->items, handle, value.bytes, value.size);
    return true;
}

static bool sweep_bucket(struct kv *kv, const struct stale_key *key, uint32_t count)
{
    const uint32_t *link =
        kv->slots == NULL ? NULL : table_bucket(&kv->slots[key->slot].table, key->hash);

    for (; link != NULL && *link != ITEM_NONE; link = item_next(&kv->items, *link))
        if (sweep_item(kv, *link, count))
            return true;
    return false;
}

void kv_sweep(struct store *store, uint32_t count)
{
    for (; store->stale_count > 0; store->stale_count--)
        for (uint32_t i = 0; i < store->database_count; i++)
            if (sweep_bucket(&store->databases[i], &store->stale[store->stale_count - 1], count))
                return;
}
