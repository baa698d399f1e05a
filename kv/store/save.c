/* Saves a snapshot while writes go on: in slices, without a fork, a copy or a mark on any item.
 *
 * A scan visits every item once: database by database, slot by slot, and within a slot in cursor
 * order (kv/store/table.h), which does not change when the table grows or shrinks. Two comparisons
 * show which items are still to be saved:
 *
 *     version <= the counter at the start    the item is part of the snapshot. Each write gives
 *                                            a later version, so newer items are not.
 *     (slot, cursor) >= the scan's           the scan has not passed it.
 *
 * An item for which both hold is saved just before it is overwritten, deleted or freed. After that
 * it is newer, or gone, so the scan skips it. All other items are saved when the scan reaches them,
 * and none of those can have changed. So each item of the snapshot is saved exactly once, as it was
 * at the start.
 *
 * The price: a write to such an item also copies the old one, and a kv_begin() that frees
 * KV_EXPIRE_MAX expired keys may save all of them.
 *
 * A large collection is not saved at once. The save takes a reference to it
 * (kv/collection/collection.h), and each step first saves parts of such collections. */
#include <assert.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/store/state.h"

/* One step of a save reads at most this many buckets. The limit matters where buckets yield nothing
 * to save: they are empty, or their items are newer than the snapshot. Each takes about 0.1 µs on a
 * cache miss. */
#define STEP_BUCKETS_MAX 2048
/* One step of a save skips about this many empty slots at most, which takes some 20 µs. */
#define STEP_SLOTS_MAX 4096u
/* A large collection is saved in parts of at most this many bytes; a longer element is a part of
 * its own. Loading a part takes up to a millisecond, within one turn of the event loop. */
#define PART_BYTES_MAX 8192u

void kv_save_start(struct kv *kv, kv_save_item *save, void *context, struct kv_image *image)
{
    struct store *store = kv->store;
    struct kv_stats stats;

    assert(save != NULL);
    assert(!store->is_saving);
    assert(!store->is_loading);
    store->is_saving = true;
    store->save = save;
    store->save_context = context;
    for (uint32_t i = 0; i < KV_ALL_DATABASES; i++) {
        struct kv *saved = &store->databases[i];
        if (saved->keys == 0)
            continue;
        store->saved[i] = saved;
        saved->saving = (struct saving){
            .is_under_way = true,
            .database = i,
            .last_version = store->last_version,
            .keys_left = saved->keys,
        };
    }
    kv_stats(kv, &stats);
    *image = (struct kv_image){
        .last_version = store->last_version,
        .clock_ms = store->clock_ms,
        .keys = stats.keys + stats.users + stats.held,
        .digest = kv_digest(kv),
        .unix_ms = store->unix_ms,
        .last_change = store->own_feed.last,
    };
}

/* -- Large collections ------------------------------------------------------------------------- */

static size_t held_size(const struct kv_item *item)
{
    return sizeof(struct held) + item->value_size + item->key_size;
}

static void hold(struct store *store, const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);
    struct held *held = (struct held *)memory_alloc(&store->memory, held_size(item));
    uint8_t *bytes = (uint8_t *)(held + 1);
    struct collection collection;

    collection_hold(&store->pages, &value);
    collection_open(&collection, &store->pages, &value);
    *held = (struct held){ .item = *item, .count = collection_count(&collection) };
    held->item.value = memcpy(bytes, item->value, item->value_size);
    held->item.key = memcpy(bytes + item->value_size, item->key, item->key_size);
    if (store->held == NULL)
        store->held = held;
    else
        store->last->next = held;
    store->last = held;
}

static void release_first(struct store *store)
{
    struct held *first = store->held;
    const struct collection_value value = kv_collection_of(&first->item);

    collection_drop(&store->pages, &value);
    store->held = first->next;
    memory_release(&store->memory, first, held_size(&first->item));
}

static void give(struct store *store, const struct kv_item *item)
{
    store->step_bytes += KV_ITEM_HEAD_SIZE + (uint64_t)item->key_size + item->value_size;
    store->save(store->save_context, item);
}

/* Writes the next elements to `bytes`, and returns their size: at most `bytes_max`. */
static uint32_t write_part(struct held *held, const struct collection *collection, uint8_t *bytes,
                           uint32_t bytes_max)
{
    struct element element;
    struct walk walk;
    uint32_t at = 0;

    collection_walk(&walk, collection, held->rank, held->count - held->rank, false);
    while (collection_next(&walk, &element)) {
        uint32_t size = element_size(held->item.type, &element);
        if (size > bytes_max - at)
            break;
        element_encode(held->item.type, &element, bytes + at);
        at += size;
        held->rank++;
    }
    return at;
}

static void save_part(struct store *store)
{
    struct held *held = store->held;
    const struct collection_value value = kv_collection_of(&held->item);
    struct kv_item part = { .is_part = true, .version = held->item.version };
    struct collection collection;
    struct element next;

    if (held->rank == 0) {
        uint8_t count[4];
        struct kv_item head = held->item;
        bytes_store(count, sizeof count, held->count);
        head.value = count;
        head.value_size = sizeof count;
        give(store, &head);
    }
    collection_open(&collection, &store->pages, &value);
    collection_at(&collection, held->rank, &next);
    uint32_t size = element_size(held->item.type, &next);
    size = size > PART_BYTES_MAX ? size : PART_BYTES_MAX;
    uint8_t *bytes = (uint8_t *)memory_alloc(&store->memory, size);
    part.value = bytes;
    part.value_size = write_part(held, &collection, bytes, size);
    give(store, &part);
    memory_release(&store->memory, bytes, size);
    if (held->rank == held->count)
        release_first(store);
}

/* -- Items ------------------------------------------------------------------------------------- */

static void save_item(struct kv *kv, uint32_t handle)
{
    struct saving *saving = &kv->saving;
    struct kv_item item = kv_item_at(kv, handle);
    if (item.version > saving->last_version)
        return;
    assert(saving->keys_left > 0);
    saving->keys_left--;
    item.database = saving->database;
    if (item.is_large)
        hold(kv->store, &item);
    else
        give(kv->store, &item);
}

void kv_save_before_change(struct kv *kv, const struct key_position *position)
{
    const struct saving *saving = &kv->saving;
    bool is_passed = position->slot == saving->slot ? table_point(position->hash) < saving->cursor
                                                    : position->slot < saving->slot;
    if (!is_passed)
        save_item(kv, *position->link);
}

static void visit(void *context, uint32_t item)
{
    save_item((struct kv *)context, item);
}

/* Moves the scan past empty slots, which are most in a small database. Returns how many. */
static uint32_t skip_empty_slots(struct kv *kv)
{
    struct saving *saving = &kv->saving;
    uint32_t count = 0;

    while (count < STEP_SLOTS_MAX && saving->cursor == 0 && saving->slot < KV_SLOTS &&
           kv->slots[saving->slot].table.keys == 0) {
        saving->slot++;
        count++;
    }
    return count;
}

static void walk_bucket(struct kv *kv)
{
    struct saving *saving = &kv->saving;
    assert(saving->slot < KV_SLOTS); /* otherwise the walk has missed some items */
    const struct table *table = &kv->slots[saving->slot].table;
    saving->cursor = table_scan(table, &kv->items, saving->cursor, visit, kv);
    if (saving->cursor == 0)
        saving->slot++;
}

static void end_database(struct store *store, uint32_t number)
{
    if (store->saved[number] != NULL)
        store->saved[number]->saving.is_under_way = false;
    store->saved[number] = NULL;
}

/* The first database that still has items to save, or NULL. Since the save began, FLUSHDB may have
 * detached it, or SWAPDB given it another number. */
static struct kv *next_saved(struct store *store)
{
    for (uint32_t i = 0; i < KV_ALL_DATABASES; i++) {
        struct kv *saved = store->saved[i];
        if (saved != NULL && saved->saving.keys_left > 0)
            return saved;
        end_database(store, i);
    }
    return NULL;
}

bool kv_save_step(struct kv *kv, size_t bytes)
{
    struct store *store = kv->store;
    struct kv *saved = next_saved(store);
    uint32_t buckets = 0, slots = 0;

    assert(store->is_saving);
    store->step_bytes = 0;
    do {
        if (store->held != NULL) {
            save_part(store);
        } else if (saved != NULL) {
            slots += skip_empty_slots(saved);
            if (buckets++ % KV_PREFETCH_MAX == 0)
                kv_prefetch_line(saved, saved->saving.slot, saved->saving.cursor);
            walk_bucket(saved);
            if (saved->saving.keys_left == 0)
                saved = next_saved(store);
        }
        store->is_saving = saved != NULL || store->held != NULL;
    } while (store->is_saving && store->step_bytes < bytes && buckets < STEP_BUCKETS_MAX &&
             slots < STEP_SLOTS_MAX);
    return store->is_saving;
}

void kv_save_stop(struct kv *kv)
{
    for (uint32_t i = 0; i < KV_ALL_DATABASES; i++)
        end_database(kv->store, i);
    while (kv->store->held != NULL)
        release_first(kv->store);
    kv->store->is_saving = false;
}

bool kv_is_saving(const struct kv *kv)
{
    return kv->store->is_saving;
}
