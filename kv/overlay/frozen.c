#include "kv/overlay/frozen.h"

#include "kv/op/key.h"

struct kv_frozen {
    struct kv *own; /* a private store with only this key; it shares the real store's pages */
    uint32_t database, slot;
};

struct kv_frozen *kv_freeze(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms)
{
    static const uint8_t any_hash_key[KV_HASH_KEY_SIZE];
    const struct store *store = kv->store;
    const struct op_context ctx = {
        .op = op,
        .clock_ms = clock_ms > store->clock_ms ? clock_ms : store->clock_ms,
    };
    struct kv_allocator allocator = store->memory.allocator;
    struct found found;

    if (!op_find_first(kv_database(kv, op->database), &ctx, &found) ||
        found.item.type == KV_TYPE_STRING)
        return NULL;
    allocator.keep = NULL;
    struct kv *own = kv_new_without_digests(&allocator, any_hash_key);
    struct kv *database = kv_database_of(own, op->database);
    struct key_position position = kv_find_position(database, found.item.key, found.item.key_size);
    const struct collection_value value = kv_collection_of(&found.item);
    database->items.pages = kv->items.pages;
    own->store->clock_ms = ctx.clock_ms;
    own->store->unix_ms = store->unix_ms;
    own->store->limits = store->limits;
    own->store->element_size_max = store->element_size_max;
    collection_hold(database->items.pages, &value);
    kv_write_item(database, &position, &found.item);

    struct kv_frozen *frozen = allocator.alloc(allocator.context, sizeof *frozen);
    *frozen = (struct kv_frozen){ own, op->database, position.slot };
    return frozen;
}

void kv_frozen_free(struct kv_frozen *frozen)
{
    if (frozen == NULL)
        return;
    const struct kv_allocator allocator = frozen->own->store->memory.allocator;
    kv_empty_slot(kv_database_of(frozen->own, frozen->database),
                  frozen->slot); /* drops the reference to the collection */
    kv_free(frozen->own);
    allocator.release(allocator.context, frozen, sizeof *frozen);
}

bool kv_frozen_covers(const struct kv_frozen *frozen, const struct kv_op *op)
{
    const struct kv *database = kv_database(frozen->own, op->database);
    struct kv_argument argument;
    size_t offset = 0;
    bool has_key = false;

    if (kv_op_is_write(op) || kv_op_has_flag(op, OP_NOT_FROZEN))
        return false;
    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++) {
        if (!kv_op_has_key_at(op, i))
            continue;
        if (kv_find_position(database, argument.bytes, argument.size).link == NULL)
            return false;
        has_key = true;
    }
    return has_key;
}

const struct kv *kv_frozen_store(const struct kv_frozen *frozen)
{
    return frozen->own;
}
