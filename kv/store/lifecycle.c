/* Creating and freeing a store, moving its clock, and its statistics (kv/store/store.h). */
#include <assert.h>
#include <string.h>

#include "kv/store/notify.h"
#include "kv/store/state.h"

struct kv *kv_new(const struct kv_allocator *allocator, const uint8_t *hash_key)
{
    struct memory memory = { .allocator = *allocator };
    struct store *store = (struct store *)memory_alloc(&memory, sizeof(*store));
    memset(store, 0, sizeof(*store));
    store->memory = memory;
    pages_init(&store->pages, allocator, hash_key);
    array_init(&store->stale, sizeof(struct stale_key));
    change_feed_init(&store->own_feed, allocator);
    store->changes = &store->own_feed;
    store->limits.reply_max = UINT64_MAX;
    for (uint32_t i = 0; i < KV_ALL_DATABASES; i++) {
        struct kv *kv = &store->databases[i];
        kv->store = store;
        kv->memory.allocator = *allocator;
        items_init(&kv->items, &kv->memory, hash_key);
        kv->items.pages = &store->pages;
        kv->digest_key = digest_key(hash_key);
        kv_make_empty(kv);
    }
    kv_make_slots(store->databases);
    return store->databases;
}

void kv_free(struct kv *kv)
{
    while (kv != NULL)
        kv = kv_free_some(kv, UINT32_MAX);
}

struct kv *kv_free_some(struct kv *kv, uint32_t blocks)
{
    struct store *store = kv->store;

    kv_save_stop(kv);
    kv_release_arrivals(kv);
    if (array_release(&store->stale, &store->memory, blocks) == 0)
        return kv;
    if (kv_has_cleared(kv)) {
        kv_free_cleared(kv, blocks);
        return kv;
    }
    for (; store->database_count > 0; store->database_count--) {
        struct kv *last = &store->databases[store->database_count - 1];
        blocks = kv_release_database(last, blocks);
        if (blocks == 0)
            return kv;
        assert(last->memory.bytes == 0);
    }
    blocks = pages_release(&store->pages, blocks);
    if (blocks == 0 || change_feed_release(&store->own_feed, blocks) == 0)
        return kv;
    struct memory memory = store->memory;
    assert(memory.bytes == sizeof(*store)); /* everything but the store itself has been freed */
    memory_release(&memory, store, sizeof(*store));
    return NULL;
}

/* The database whose next key expires first, and when; on a tie, the one with the lower number.
 * NULL if no key has an expiry. */
static struct kv *next_to_expire(const struct store *store, uint64_t *expires_ms)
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

void kv_begin(struct kv *kv, uint64_t clock_ms)
{
    struct store *store = kv->store;
    uint64_t expires_ms;

    assert(!store->is_loading);
    if (clock_ms > store->clock_ms)
        store->clock_ms = clock_ms;
    store->work_before = store->work;
    store->read_work = 0;
    if (store->pages.shared == 0)
        store->copied_bytes = 0;
    for (int i = 0; i < KV_EXPIRE_MAX; i++) {
        struct kv *next = next_to_expire(store, &expires_ms);
        if (next == NULL || expires_ms > store->clock_ms)
            return;
        uint32_t item = expiry_first(&next->expiry, &expires_ms);
        notify_expired(next, item);
        kv_remove_item(next, item);
    }
}

/* What copies would take if they shared no pages, besides the `taken` bytes of pages. Both limits are
 * estimates that are too high; the second keeps a store without copies at its exact size. */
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
    (void)next_to_expire(store, &stats->next_expiry_ms);
    for (uint32_t i = 0; i < store->database_count; i++) {
        *(i == KV_USERS ? &stats->users : &stats->keys) += store->databases[i].keys;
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

bool kv_has_expired(const struct kv *kv)
{
    uint64_t expires_ms;
    return next_to_expire(kv->store, &expires_ms) != NULL && expires_ms <= kv->store->clock_ms;
}

void kv_set_limits(struct kv *kv, const struct kv_limits *limits)
{
    kv->store->limits = *limits;
}

uint64_t kv_work_done(const struct kv *kv)
{
    return kv->store->work;
}
