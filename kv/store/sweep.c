/* Sweeps the indices of sorted sets of which much was cut out (kv/collection/collection.c), though nobody writes
 * them any more: their memory would stay for ever. An index is no part of the state, so each node
 * does this when it likes.
 *
 * A set is noted whenever it is written with such an index, under whatever name. A note names a
 * bucket, in all databases, so that it needs no copy of the key and outlives SWAPDB. */
#include "kv/op/context.h"

/* A new note is compared with so many of the latest. A second note of one set does no harm. */
#define NOTES_COMPARED 256u

static const struct stale_key *note_at(const struct store *store, uint32_t age)
{
    return array_at(&store->stale, store->stale.count - 1 - age);
}

void kv_note_stale(struct kv *kv, const struct place *place, const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);
    struct store *store = kv->store;
    const bool is_draft = kv->items.pages != &store->pages; /* which nothing sweeps */

    if (is_draft || !collection_is_wasteful(&value))
        return;
    for (uint32_t i = 0; i < store->stale.count && i < NOTES_COMPARED; i++)
        if (note_at(store, i)->hash == place->hash)
            return;
    *(struct stale_key *)array_push(&store->stale, &store->memory) =
        (struct stale_key){ place->hash, place->slot };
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
    for (uint32_t notes = 0; notes < count && store->stale.count > 0; notes++) {
        for (uint32_t i = 0; i < store->database_count; i++)
            if (sweep_bucket(&store->databases[i], note_at(store, 0), count))
                return;
        array_pop(&store->stale, &store->memory);
    }
}
