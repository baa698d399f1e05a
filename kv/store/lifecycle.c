/* Creating and freeing a store, and moving its clock (kv/store/store.h). */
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

struct kv *kv_new_without_digests(const struct kv_allocator *allocator, const uint8_t *hash_key)
{
    struct kv *kv = kv_new(allocator, hash_key);

    for (uint32_t i = 0; i < KV_ALL_DATABASES; i++)
        kv_database_of(kv, i)->items.has_no_digests = true;
    return kv;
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

void kv_begin(struct kv *kv, uint64_t clock_ms)
{
    struct store *store = kv->store;
    uint64_t expires_ms;

    assert(!store->is_loading);
    if (clock_ms > store->clock_ms)
        store->clock_ms = clock_ms;
    store->work_before = store->work;
    store->read_work = KV_WORK_MAX - KV_ENTRY_READ_WORK_MAX;
    if (store->pages.shared == 0)
        store->copied_bytes = 0;
    for (int i = 0; i < KV_EXPIRE_MAX; i++) {
        struct kv *next = kv_next_to_expire(store, &expires_ms);
        if (next == NULL || expires_ms > store->clock_ms)
            return;
        uint32_t item = expiry_first(&next->expiry, &expires_ms);
        notify_expired(next, item);
        kv_remove_item(next, item);
    }
}

void kv_set_limits(struct kv *kv, const struct kv_limits *limits)
{
    kv->store->limits = *limits;
}

uint64_t kv_work_done(const struct kv *kv)
{
    return kv->store->work;
}
