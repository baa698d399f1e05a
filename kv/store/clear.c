/* Empties a database of any size at once.
 *
 * Up to KV_CLEAR_KEYS_MAX keys are removed one by one. A larger database is put aside whole: its
 * tables, items, heap and a save under way move to a separate `struct kv`, and the database itself
 * is then empty. The save goes on in the old content, which no longer changes. kv_free_cleared()
 * frees that content little by little.
 *
 * The next key then needs new tables, half a MiB. With a lower limit, a client could exhaust the
 * memory by setting one key and clearing all, again and again. */
#include <assert.h>
#include <string.h>

#include "kv/store/state.h"

/* -- Removing ---------------------------------------------------------------------------------- */

static void note(void *context, uint32_t item)
{
    *(uint32_t *)context = item;
}

/* The cursor moves on only when its bucket is empty, so no keys are left before it. */
void kv_empty_slot(struct kv *kv, uint32_t slot)
{
    const struct table *table = &kv->slots[slot].table;
    uint64_t cursor = 0;

    while (table->keys > 0) {
        memory_step(&kv->memory);
        uint32_t item = ITEM_NONE;
        uint64_t next = table_scan(table, &kv->items, cursor, note, &item);
        if (item != ITEM_NONE)
            kv_remove_item(kv, item);
        else
            cursor = next;
    }
}

static void remove_all(struct kv *kv)
{
    kv_step(kv, KV_SLOTS * sizeof(struct slot) / 8);
    for (uint32_t slot = 0; kv->keys > 0; slot++)
        kv_empty_slot(kv, slot);
}

/* -- Held pops --------------------------------------------------------------------------------- */

void kv_held_tag(uint32_t database, uint8_t tag[KV_HELD_TAG_SIZE])
{
    tag[0] = '{';
    tag[1] = (uint8_t)('a' + database);
    tag[2] = '}';
}

uint32_t kv_held_slot(uint32_t database)
{
    uint8_t tag[KV_HELD_TAG_SIZE];

    kv_held_tag(database, tag);
    return kv_slot(tag, sizeof tag);
}

void kv_clear_held(struct kv *kv)
{
    struct kv *held = kv_database_of(kv, KV_HELD);

    if (held->keys > 0)
        kv_empty_slot(held, kv_held_slot((uint32_t)(kv - kv->store->databases)));
}

/* -- Putting aside ----------------------------------------------------------------------------- */

static void put_aside(struct kv *kv)
{
    struct store *store = kv->store;
    struct kv *old = (struct kv *)memory_alloc(&kv->memory, sizeof(*kv));

    memcpy(old, kv, sizeof(*kv)); /* with all memory, its own too */
    old->items.memory = &old->memory;
    old->next_cleared = store->cleared;
    store->cleared = old;
    store->cleared_bytes += old->memory.bytes;
    for (uint32_t i = 0; i < KV_DATABASES; i++)
        if (store->saved[i] == kv)
            store->saved[i] = old;

    kv->memory.bytes = 0;
    kv->saving.is_under_way = false;
    kv_make_empty(kv);
}

void kv_clear(struct kv *kv, uint64_t *few)
{
    if (kv->keys > *few) {
        put_aside(kv);
    } else if (kv->keys > 0) {
        *few -= kv->keys;
        remove_all(kv);
    }
    assert(kv->keys == 0);
}

/* -- Giving back ------------------------------------------------------------------------------- */

/* The link to the first database that can be freed now. Those that are being saved have to wait:
 * at most KV_DATABASES. */
static struct kv **find_cleared(struct store *store)
{
    struct kv **link = &store->cleared;

    while (*link != NULL && (*link)->saving.is_under_way)
        link = &(*link)->next_cleared;
    return link;
}

bool kv_has_cleared(const struct kv *kv)
{
    return kv->store->freed != NULL || *find_cleared(kv->store) != NULL ||
           kv->store->pages.dropped != 0 || kv->store->stale.count > 0;
}

static struct kv *take_from_list(struct store *store)
{
    struct kv **link = find_cleared(store);
    struct kv *taken = *link;
    *link = taken->next_cleared;
    return taken;
}

void kv_free_cleared(struct kv *kv, uint32_t blocks)
{
    struct store *store = kv->store;

    if (!pages_give_back(&store->pages, blocks))
        kv_sweep(store, blocks);
    if (store->freed == NULL && *find_cleared(store) != NULL)
        store->freed = take_from_list(store);
    if (store->freed == NULL)
        return;
    struct memory memory = store->freed->memory;
    const uint64_t before = memory.bytes;
    blocks = kv_release_database(store->freed, blocks);
    memory = store->freed->memory;
    if (blocks > 0) {
        assert(memory.bytes == sizeof(*store->freed));
        memory_release(&memory, store->freed, sizeof(*store->freed));
        store->freed = NULL;
    }
    store->cleared_bytes -= before - memory.bytes;
}
