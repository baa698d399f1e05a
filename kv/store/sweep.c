/* Removes stale entries from the by-name indexes of sorted sets in the background
 * (kv/collection/collection.c). Without this, a set that is no longer written after a large range
 * was removed would keep that memory for ever. An index is not replicated state, so each node
 * sweeps when it likes.
 *
 * A set is queued whenever it is written with such an index, under whatever key. The queue stores
 * its hash bucket, which is searched in all databases: that needs no copy of the key, and survives
 * SWAPDB. */
#include "kv/store/state.h"

/* Before a set is queued, this many of the latest entries are checked for it. A duplicate is
 * harmless. */
#define NOTES_COMPARED 256u

static const struct stale_key *note_at(const struct store *store, uint32_t age)
{
    return array_at(&store->stale, store->stale.count - 1 - age);
}

void kv_note_stale(struct kv *kv, const struct key_position *position, const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);
    struct store *store = kv->store;
    const bool is_overlay = kv->items.pages != &store->pages; /* overlays are never swept */

    if (is_overlay || !collection_is_wasteful(&value))
        return;
    for (uint32_t i = 0; i < store->stale.count && i < NOTES_COMPARED; i++)
        if (note_at(store, i)->hash == position->hash)
            return;
    *(struct stale_key *)array_push(&store->stale, &store->memory) =
        (struct stale_key){ position->hash, position->slot };
}

/* Sweeps `count` index entries if the item is a sorted set that needs it. Returns whether it
 * was. */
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
    for (uint32_t notes = 0; notes < count && store->stale.count > 0; notes++) {
        for (uint32_t i = 0; i < store->database_count; i++)
            if (sweep_bucket(&store->databases[i], note_at(store, 0), count))
                return;
        array_pop(&store->stale, &store->memory);
    }
}
