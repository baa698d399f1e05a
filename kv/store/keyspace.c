/* How the parts make a store:
 *
 *     key --kv_slot()--> slot: digest, table (kv/store/table.h)
 *                                        | buckets
 *                                        v
 *     heap of expiries (kv/store/expiry_heap.h) <-> items (kv/store/item.h), in slabs (kv/base/slab.h)
 *                                        | roots of large collections (kv/collection/collection.h)
 *                                        v
 *                                        pages (kv/collection/pages.h)
 *
 * Two places hold an item's handle: one link of its slot's table, and, if the item expires, its
 * entry in the heap. Every change of an item goes through kv_write_item() or kv_remove_key().
 * They keep both places, the digests and the count up to date, and let a snapshot in progress
 * save the old item first (kv_open_item). */
#include <assert.h>
#include <string.h>

#include "kv/collection/collection.h"
#include "kv/store/state.h"

/* One kv_scan() reads this many buckets. They hold about 16 keys, since there are about as many
 * buckets as keys. */
#define SCAN_BUCKETS 16

const struct kv *kv_database(const struct kv *kv, uint32_t number)
{
    return kv_database_of(kv, number);
}

void kv_make_empty(struct kv *kv)
{
    slab_init(&kv->items.slab);
    expiry_init(&kv->expiry);
    kv->slots = NULL;
    kv->digest_of_slots = 0;
    memset(kv->changed, 0xff, sizeof(kv->changed));
    kv->keys = 0;
    kv->pages_bytes = 0;
}

void kv_make_slots(struct kv *kv)
{
    const uint32_t number = (uint32_t)(kv - kv->store->databases);

    if (kv->slots != NULL)
        return;
    kv->slots = (struct slot *)memory_alloc(&kv->memory, KV_SLOTS * sizeof(struct slot));
    for (uint32_t i = 0; i < KV_SLOTS; i++) {
        table_init(&kv->slots[i].table);
        kv->slots[i].digest = 0;
    }
    if (kv->store->database_count <= number)
        kv->store->database_count = number + 1;
}

uint32_t kv_release_database(struct kv *kv, uint32_t blocks)
{
    blocks = expiry_release(&kv->expiry, &kv->memory, blocks);
    while (blocks > 0 && kv->slots != NULL && kv->slots_freed < KV_SLOTS) {
        blocks = table_release(&kv->slots[kv->slots_freed].table, &kv->memory, blocks);
        kv->slots_freed += blocks > 0;
    }
    if (blocks > 0)
        blocks = items_release(&kv->items, blocks);
    if (blocks == 0 || kv->slots == NULL)
        return blocks;
    memory_release(&kv->memory, kv->slots, KV_SLOTS * sizeof(struct slot));
    kv->slots = NULL;
    return blocks - 1;
}

/* Looks the key up, and sets `place->link`. A hash of 0 means that slot and hash are still to be
 * computed. */
static void look_up(const struct kv *kv, struct key_position *position)
{
    if (position->hash == 0) {
        position->slot = kv_slot(position->key, position->key_size);
        position->hash = siphash_bytes(&kv->items.key_hash, position->key, position->key_size);
    }
    position->link = NULL;
    if (kv->slots != NULL)
        position->link = table_find(&kv->slots[position->slot].table, &kv->items, position->hash,
                                    position->key, position->key_size);
}

struct key_position kv_find_position(const struct kv *kv, const uint8_t *key, size_t key_size)
{
    assert(key_size <= KV_KEY_SIZE_MAX);
    struct key_position position = { .key = key, .key_size = (uint32_t)key_size };
    look_up(kv, &position);
    return position;
}

struct key_position kv_find_key(const struct kv *kv, const struct kv_key *key)
{
    struct key_position position = {
        .key = key->bytes,
        .key_size = key->size,
        .slot = key->slot,
        .hash = key->hash,
    };
    look_up(kv, &position);
    return position;
}

static uint64_t expires_ms_of(const struct kv *kv, const struct item_view *view)
{
    return view->expires ? expiry_at(&kv->expiry, view->heap_index) : 0;
}

/* The digest of a stored item; the caller knows the hash of its key. */
static uint64_t stored_digest(const struct kv *kv, uint32_t item, const struct item_view *view,
                              uint64_t key_hash)
{
    if (kv->items.has_no_digests)
        return 0;
    const struct digest_item digest = {
        .key_hash = key_hash,
        .value_hash = item_value_hash(&kv->items, item),
        .type = view->type,
        .key_size = view->key_size,
        .value_size = view->is_large ? 0 : view->value_size,
        .version = view->version,
        .expires_ms = expires_ms_of(kv, view),
    };
    return digest_item(&kv->digest_key, &digest);
}

/* Replaces an item's digest in the digest of its slot; 0 stands for no item. */
static void change_digest(struct kv *kv, uint32_t slot, uint64_t old, uint64_t new)
{
    uint64_t *digest = &kv->slots[slot].digest;
    uint64_t bit = UINT64_C(1) << slot % 64;
    if ((kv->changed[slot / 64] & bit) == 0) {
        kv->changed[slot / 64] |= bit;
        kv->digest_of_slots -= digest_slot(&kv->digest_key, slot, *digest);
    }
    *digest += new - old;
}

/* Adds the digests of the changed slots to `digest_of_slots`. This is done lazily, since a slot
 * usually changes many times between two reads of the digest. */
static void sum_up_slots(struct kv *kv)
{
    for (uint32_t i = 0; i < KV_SLOTS / 64; i++) {
        for (uint64_t left = kv->changed[i]; left != 0; left &= left - 1) {
            uint32_t slot = i * 64 + (uint32_t)__builtin_ctzll(left);
            uint64_t digest = kv->slots == NULL ? 0 : kv->slots[slot].digest;
            kv->digest_of_slots += digest_slot(&kv->digest_key, slot, digest);
        }
        kv->changed[i] = 0;
    }
}

/* Updates the table and the heap after an item has moved from handle `old` to `item`. */
static void note_moved(struct kv *kv, uint32_t old, uint32_t item)
{
    struct item_view view;
    item_view(&kv->items, item, &view);
    const struct table *table = &kv->slots[item_slot(&kv->items, item)].table;
    *table_link(table, &kv->items, item_key_hash(&kv->items, item), old) = item;
    if (view.expires)
        expiry_moved(&kv->expiry, view.heap_index, item);
}

/* Removes an item from its hash table and the expiry heap, and frees it. The caller updates the
 * digests. */
static void remove_item(struct kv *kv, struct key_position *position)
{
    uint32_t item = *position->link;
    struct item_view view;
    item_view(&kv->items, item, &view);
    if (view.expires)
        expiry_remove(&kv->expiry, &kv->items, view.heap_index);
    table_remove(&kv->slots[position->slot].table, &kv->items, position->link);
    position->link = NULL;
    kv->keys--;

    uint32_t moved = item_drop(&kv->items, item);
    if (moved != ITEM_NONE)
        note_moved(kv, moved, item);
}

/* Allocates an item and adds it to the expiry heap. The caller updates hash table and digests. */
static uint32_t put_item(struct kv *kv, const struct item_content *content, uint64_t expires_ms)
{
    uint32_t item = item_put(&kv->items, content);
    kv->keys++;
    if (content->expires) {
        const struct expiry_key key = { item, expires_ms, content->key_hash };
        expiry_add(&kv->expiry, &kv->items, &key);
    }
    return item;
}

static void add_item(struct kv *kv, const struct key_position *position,
                     const struct item_content *content, uint64_t expires_ms)
{
    uint32_t item = put_item(kv, content, expires_ms);
    table_add(&kv->slots[position->slot].table, &kv->items, position->hash, item);
}

/* Replaces the item at `position`, in the same block if possible. */
static void replace_item(struct kv *kv, struct key_position *position,
                         const struct item_content *content, uint64_t expires_ms)
{
    if (!item_rewrite(&kv->items, *position->link, content)) {
        remove_item(kv, position);
        add_item(kv, position, content, expires_ms);
        return;
    }
    if (content->expires) {
        struct item_view view;
        item_view(&kv->items, *position->link, &view);
        expiry_change(&kv->expiry, &kv->items, view.heap_index, expires_ms);
    }
}

static uint64_t hash_value(const struct kv *kv, const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);

    if (kv->items.has_no_digests)
        return 0;
    if (item->is_large)
        return collection_hash(kv->items.pages, &value);
    if (item->is_chunk_hashed)
        return chunk_hash(&kv->items.value_hash, item->value, item->value_size, 0,
                          item->value_size);
    return siphash_bytes(&kv->items.value_hash, item->value, item->value_size);
}

/* An item as the store keeps it, and its digest. */
struct written {
    struct item_content content;
    uint64_t digest;
};

static struct written written_as(struct kv *kv, const struct key_position *position,
                                 const struct kv_item *item)
{
    assert(kv_item_is_valid(item));
    const uint64_t value_hash = hash_value(kv, item);
    const struct digest_item digest = {
        .key_hash = position->hash,
        .value_hash = value_hash,
        .type = item->type,
        .key_size = item->key_size,
        .value_size = item->is_large ? 0 : item->value_size,
        .version = item->version,
        .expires_ms = item->expires_ms,
    };
    if (item->type != KV_TYPE_STRING) /* a loaded collection's elements have not been measured */
        kv_note_size(kv->store, item->value_size);
    kv->pages_bytes += kv_pages_size(kv, item);
    if (kv->store->value_size_max < item->value_size)
        kv->store->value_size_max = item->value_size;
    if (kv->store->key_size_max < item->key_size)
        kv->store->key_size_max = item->key_size;
    return (struct written){
        .content = {
            .key = item->key,
            .value = item->value,
            .key_size = item->key_size,
            .value_size = item->value_size,
            .slot = position->slot,
            .key_hash = position->hash,
            .value_hash = value_hash,
            .version = item->version,
            .type = item->type,
            .is_large = item->is_large,
            .expires = item->expires_ms != 0,
            .is_chunk_hashed = item->is_chunk_hashed,
        },
        .digest = kv->items.has_no_digests ? 0 : digest_item(&kv->digest_key, &digest),
    };
}

uint64_t kv_open_item(struct kv *kv, const struct key_position *position, bool drops_value)
{
    if (position->link == NULL)
        return 0;
    if (kv->saving.is_under_way)
        kv_save_before_change(kv, position);
    struct item_view view;
    item_view(&kv->items, *position->link, &view);
    if (view.is_large) {
        const struct collection_value value = { view.type, true, view.value, view.value_size };
        kv->pages_bytes -= collection_memory(kv->items.pages, &value);
    }
    if (drops_value)
        item_drop_root(&kv->items, *position->link);
    return stored_digest(kv, *position->link, &view, position->hash);
}

static void close_item(struct kv *kv, struct key_position *position, const struct kv_item *item,
                       uint64_t old)
{
    const struct written new = written_as(kv, position, item);

    if (item->value_size >= MEMORY_STEP_BYTES)
        kv_step(kv, item->value_size);
    kv->has_added = position->link == NULL;
    if (position->link != NULL) {
        replace_item(kv, position, &new.content, item->expires_ms);
    } else {
        kv_make_slots(kv);
        add_item(kv, position, &new.content, item->expires_ms);
    }
    change_digest(kv, position->slot, old, new.digest);
    if (item->is_large)
        kv_note_stale(kv, position, item);
}

void kv_close_item(struct kv *kv, struct key_position *position, const struct kv_item *item,
                   uint64_t old)
{
    if (item != NULL) {
        close_item(kv, position, item, old);
    } else if (position->link != NULL) {
        remove_item(kv, position);
        change_digest(kv, position->slot, old, 0);
    }
}

uint32_t kv_put_item(struct kv *kv, const struct key_position *position, const struct kv_item *item)
{
    const struct written new = written_as(kv, position, item);
    kv_make_slots(kv);
    kv->slots[position->slot].digest += new.digest;
    return put_item(kv, &new.content, item->expires_ms);
}

void kv_write_item(struct kv *kv, struct key_position *position, const struct kv_item *item)
{
    kv_close_item(kv, position, item, kv_open_item(kv, position, true));
}

static void change_expiry(struct kv *kv, const struct key_position *position, uint64_t expires_ms)
{
    const uint32_t item = *position->link;
    struct item_view view;

    item_view(&kv->items, item, &view);
    if (view.expires && expires_ms != 0) {
        expiry_change(&kv->expiry, &kv->items, view.heap_index, expires_ms);
        return;
    }
    if (view.expires)
        expiry_remove(&kv->expiry, &kv->items, view.heap_index);
    item_set_expires(&kv->items, item, expires_ms != 0);
    if (expires_ms != 0) {
        const struct expiry_key key = { item, expires_ms, position->hash };
        expiry_add(&kv->expiry, &kv->items, &key);
    }
}

void kv_change_item(struct kv *kv, struct key_position *position, const struct kv_change *change)
{
    uint64_t old = kv_open_item(kv, position, false);
    struct item_view view;

    item_change(&kv->items, *position->link, &change->value);
    item_set_version(&kv->items, *position->link, change->version);
    change_expiry(kv, position, change->expires_ms);
    item_view(&kv->items, *position->link, &view);
    change_digest(kv, position->slot, old,
                  stored_digest(kv, *position->link, &view, position->hash));
    kv->has_added = false;
    if (kv->store->value_size_max < change->value.value_size)
        kv->store->value_size_max = change->value.value_size;
}

uint64_t kv_expires_ms(uint64_t clock_ms, uint64_t ttl_ms)
{
    if (ttl_ms == 0)
        return 0;
    if (clock_ms >= KV_EXPIRES_MS_MAX || ttl_ms > KV_EXPIRES_MS_MAX - clock_ms)
        return KV_EXPIRES_MS_MAX;
    return clock_ms + ttl_ms;
}

void kv_remove_key(struct kv *kv, struct key_position *position)
{
    kv_close_item(kv, position, NULL, kv_open_item(kv, position, true));
}

void kv_remove_item(struct kv *kv, uint32_t item)
{
    struct item_view view;
    item_view(&kv->items, item, &view);
    kv_step(kv, view.value_size / 8); /* freeing costs less than copying */
    struct key_position position = {
        .key = view.key,
        .key_size = view.key_size,
        .slot = item_slot(&kv->items, item),
        .hash = item_key_hash(&kv->items, item),
    };
    position.link = table_link(&kv->slots[position.slot].table, &kv->items, position.hash, item);
    kv_remove_key(kv, &position);
}

struct kv_item kv_item_at(const struct kv *kv, uint32_t item)
{
    struct item_view view;
    item_view(&kv->items, item, &view);
    return (struct kv_item){
        .key = view.key,
        .value = view.value,
        .key_size = view.key_size,
        .value_size = view.value_size,
        .version = view.version,
        .expires_ms = expires_ms_of(kv, &view),
        .type = view.type,
        .is_large = view.is_large,
        .is_chunk_hashed = view.is_chunk_hashed,
        .reference = view.reference,
    };
}

struct scan {
    const struct kv *kv;
    kv_visit *visit;
    void *context;
};

static void visit_alive(void *context, uint32_t handle)
{
    const struct scan *scan = (const struct scan *)context;
    const struct kv_item item = kv_item_at(scan->kv, handle);
    const struct kv_value value = {
        .bytes = item.value,
        .size = item.value_size,
        .version = item.version,
        .expires_ms = item.expires_ms,
        .type = item.type,
        .is_large = item.is_large,
        .reference = item.reference,
    };
    if (item.expires_ms == 0 || item.expires_ms > scan->kv->store->clock_ms)
        scan->visit(scan->context, item.key, item.key_size, &value);
}

uint64_t kv_scan(const struct kv *kv, uint32_t slot, uint64_t cursor, kv_visit *visit,
                 void *context)
{
    assert(slot < KV_SLOTS);
    if (kv->slots == NULL)
        return 0;
    struct scan scan = { .kv = kv, .visit = visit, .context = context };
    const struct table *table = &kv->slots[slot].table;
    for (int i = 0; i < SCAN_BUCKETS; i++) {
        cursor = table_scan(table, &kv->items, cursor, visit_alive, &scan);
        if (cursor == 0)
            break;
    }
    return cursor;
}

void kv_skip_versions(struct kv *kv, uint64_t last)
{
    assert(last <= KV_VERSION_MAX);
    if (last > kv->store->last_version)
        kv->store->last_version = last;
}

uint64_t kv_digest(struct kv *kv)
{
    struct store *store = kv->store;
    struct digest_whole whole = {
        .last_version = store->last_version,
        .clock_ms = store->clock_ms,
        .unix_ms = store->unix_ms,
    };

    for (uint32_t i = 0; i < KV_ALL_DATABASES; i++) {
        if (i > 0 && store->databases[i].keys == 0)
            continue;
        sum_up_slots(&store->databases[i]);
        whole.slots[i] = store->databases[i].digest_of_slots;
        whole.has_keys[i] = true;
    }
    return digest_whole(&kv->digest_key, &whole);
}

struct kv *kv_next_to_expire(const struct store *store, uint64_t *expires_ms)
{
    const struct kv *next = NULL;

    for (uint32_t i = 0; i < store->database_count; i++) {
        const struct kv *kv = &store->databases[i];
        uint64_t first_ms;
        if (expiry_first(&kv->expiry, &first_ms) == ITEM_NONE ||
            (next != NULL && first_ms >= *expires_ms))
            continue;
        next = kv;
        *expires_ms = first_ms;
    }
    return next == NULL ? NULL : kv_database_of(next, (uint32_t)(next - store->databases));
}

/* The extra memory that copied collections would take if they shared no pages, on top of the
 * `taken` bytes of pages. It is the lower of two overestimates; the second keeps a store without
 * copies at its exact size. */
static uint64_t shared_bytes(const struct store *store, uint64_t taken)
{
    uint64_t all = 0;

    for (uint32_t i = 0; store->copied_bytes > 0 && i < store->database_count; i++)
        all += store->databases[i].pages_bytes;
    const uint64_t shared = all > taken ? all - taken : 0;
    return shared < store->copied_bytes ? shared : store->copied_bytes;
}

void kv_stats(const struct kv *kv, struct kv_stats *stats)
{
    const struct store *store = kv->store;

    const uint64_t pages = store->pages.memory.bytes;
    const uint64_t dropped = pages - pages_held_bytes(&store->pages);

    *stats = (struct kv_stats){
        .memory_bytes = store->memory.bytes + pages - dropped,
        .cleared_bytes = store->cleared_bytes + dropped,
        .changes_bytes = store->own_feed.memory.bytes,
        .last_version = store->last_version,
        .clock_ms = store->clock_ms,
    };
    for (uint32_t i = 0; i < store->database_count; i++) {
        *(i == KV_USERS  ? &stats->users
          : i == KV_HELD ? &stats->held
                         : &stats->keys) += store->databases[i].keys;
        stats->expiring += store->databases[i].expiry.heap.count;
        stats->memory_bytes += store->databases[i].memory.bytes;
    }
    stats->store_bytes = stats->memory_bytes + shared_bytes(store, pages - dropped);
}

void kv_count_keys(const struct kv *kv, uint32_t number, uint64_t *keys, uint64_t *expiring)
{
    const struct kv *database = kv_database(kv, number);

    *keys = database->keys;
    *expiring = database->expiry.heap.count;
}

uint64_t kv_next_expiry_ms(const struct kv *kv)
{
    uint64_t expires_ms;
    return kv_next_to_expire(kv->store, &expires_ms) != NULL ? expires_ms : 0;
}

bool kv_has_expired(const struct kv *kv)
{
    uint64_t expires_ms;
    return kv_next_to_expire(kv->store, &expires_ms) != NULL && expires_ms <= kv->store->clock_ms;
}
