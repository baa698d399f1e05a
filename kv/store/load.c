/* Rebuilds a store from an image. Items come in any order and need not be trusted. An item that no
 * store can hold is refused at once. Every other error shows in the number of keys and the digest
 * at the end. That also finds a key that occurs twice, since an image describes a store, which has
 * each key once.
 *
 * Most items come slot by slot (kv/store/save.c). They are collected in groups, and each group is put
 * into the tables together. By then the number of keys in each slot is known, and most tables get
 * their final size at once. If tables grew with each key, all keys would be hashed twice. */
#include <assert.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/store/state.h"

/* Loaded items are inserted into the hash tables in batches of this many: about seven slots of a
 * store with ten million keys. */
#define ARRIVALS_MAX 4096

struct kv *kv_load_start(const struct kv_allocator *allocator, const uint8_t *hash_key,
                         const struct kv_image *image)
{
    struct kv *kv = kv_new(allocator, hash_key);
    struct store *store = kv->store;

    store->last_version = image->last_version;
    store->clock_ms = image->clock_ms;
    store->unix_ms = image->unix_ms;
    store->own_feed.missing = store->own_feed.last = image->last_change;
    store->is_loading = true;
    store->expected = *image;
    return kv;
}

/* Whether the slabs have space for the item. They always do for a valid snapshot: the saved store
 * held all its items, and slabs pack equally well in any order. */
static bool has_space(const struct kv *database, const struct kv_item *item)
{
    const struct item_content content = {
        .key_size = item->key_size,
        .value_size = item->value_size,
        .expires = item->expires_ms != 0,
        .is_large = item->is_large,
    };
    return items_have_space(&database->items, &content);
}

static void release_incoming(struct store *store)
{
    struct incoming *incoming = store->incoming;

    store->incoming = NULL;
    if (incoming == NULL)
        return;
    builder_release(&incoming->builder);
    memory_release(&store->memory, incoming, sizeof *incoming + incoming->item.key_size);
}

/* The pages of an unfinished collection are freed with all others. */
void kv_release_arrivals(struct kv *kv)
{
    release_incoming(kv->store);
    if (kv->store->arrivals != NULL)
        memory_release(&kv->store->memory, kv->store->arrivals,
                       ARRIVALS_MAX * sizeof(struct arrival));
    kv->store->arrivals = NULL;
    kv->store->arrival_count = 0;
}

/* Inserts the batch of loaded items into their hash tables, whose `keys` already count them. */
static void put_arrivals(struct kv *kv)
{
    for (uint32_t i = 0; i < kv->store->arrival_count; i++) {
        const struct arrival *arrival = &kv->store->arrivals[i];
        struct kv *database = kv_database_of(kv, arrival->database);
        struct table *table = &database->slots[arrival->slot].table;
        table_put(table, &database->items, arrival->hash, arrival->item);
    }
    kv->store->arrival_count = 0;
}

static void add_arrival(struct kv *kv, const struct arrival *arrival)
{
    struct store *store = kv->store;

    if (store->arrivals == NULL)
        store->arrivals =
            (struct arrival *)memory_alloc(&store->memory, ARRIVALS_MAX * sizeof(struct arrival));
    store->databases[arrival->database].slots[arrival->slot].table.keys++;
    store->arrivals[store->arrival_count++] = *arrival;
    if (store->arrival_count == ARRIVALS_MAX)
        put_arrivals(kv);
}

static void add_item(struct kv *kv, const struct kv_item *item)
{
    struct kv *database = kv_database_of(kv, item->database);
    const struct key_position position = {
        .key = item->key,
        .key_size = item->key_size,
        .slot = kv_slot(item->key, item->key_size),
        .hash = siphash_bytes(&database->items.key_hash, item->key, item->key_size),
    };
    const struct arrival arrival = {
        .hash = position.hash,
        .item = kv_put_item(database, &position, item),
        .slot = (uint16_t)position.slot,
        .database = (uint16_t)item->database,
    };

    add_arrival(kv, &arrival);
}

/* -- Large collections ------------------------------------------------------------------------- */

/* Starts to load a large collection. Its key is added once all its parts have been loaded. */
static bool begin_large(struct store *store, const struct kv_item *item)
{
    struct incoming *incoming;

    if (store->incoming != NULL || item->value_size != 4 || bytes_load(item->value, 4) == 0)
        return false;
    incoming = (struct incoming *)memory_alloc(&store->memory, sizeof *incoming + item->key_size);
    incoming->item = *item;
    incoming->item.key = memcpy(incoming + 1, item->key, item->key_size);
    builder_start(&incoming->builder, &store->pages, &store->memory, item->type,
                  (uint32_t)bytes_load(item->value, 4));
    store->incoming = incoming;
    return true;
}

static bool add_part(struct store *store, const struct kv_item *part)
{
    struct incoming *incoming = store->incoming;
    struct element element;

    if (incoming == NULL || incoming->item.version != part->version)
        return false;
    for (uint32_t at = 0, size; at < part->value_size; at += size) {
        const uint8_t *packed = part->value + at;
        size = element_decode(incoming->item.type, packed, part->value_size - at, &element);
        if (size == 0 || !builder_add(&incoming->builder, packed))
            return false;
        kv_note_size(store, size);
    }
    return true;
}

size_t kv_load_rest(struct kv *kv)
{
    struct incoming *incoming = kv->store->incoming;

    if (incoming == NULL || incoming->builder.left > 0)
        return 0;
    const size_t moved = builder_rest(&incoming->builder);
    if (moved > 0)
        return moved;
    const struct collection_value value = collection_value(&incoming->builder.collection);
    incoming->item.value = value.bytes;
    incoming->item.value_size = value.size;
    add_item(kv, &incoming->item);
    release_incoming(kv->store);
    return 0;
}

/* -- Items ------------------------------------------------------------------------------------- */

static bool is_valid(const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);

    return item->type == KV_TYPE_STRING || item->is_large || collection_is_valid(&value);
}

bool kv_load_item(struct kv *kv, const struct kv_item *item)
{
    struct store *store = kv->store;

    assert(store->is_loading);
    if (!kv_item_is_valid(item) || item->version > store->expected.last_version)
        return false;
    if (item->is_part)
        return add_part(store, item);
    while (kv_load_rest(kv) > 0)
        ;
    if (store->loaded_keys == store->expected.keys ||
        !has_space(kv_database(kv, item->database), item) || !is_valid(item) ||
        (item->is_large && !begin_large(store, item)))
        return false;
    if (!item->is_large)
        add_item(kv, item);
    store->loaded_keys++;
    return true;
}

bool kv_load_end(struct kv *kv)
{
    struct store *store = kv->store;

    assert(store->is_loading);
    while (kv_load_rest(kv) > 0)
        ;
    if (!kv_image_is_valid(&store->expected) || store->incoming != NULL)
        return false;
    put_arrivals(kv);
    kv_release_arrivals(kv);
    if (store->loaded_keys != store->expected.keys || kv_digest(kv) != store->expected.digest)
        return false;
    store->is_loading = false;
    return true;
}
