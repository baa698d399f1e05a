#include <assert.h>
#include <string.h>

#include "kv/overlay/state.h"

/* The expiry of a tombstone: the overlay's own store has a missing key as one that expired long
 * ago. So that store has every key that an op has named, and each key is looked up in the real
 * store only once. */
#define TOMBSTONE_MS 1
#define BLOCKS_A_STEP 8

/* -- Life -------------------------------------------------------------------------------------- */

/* Lets the overlay share a large value of the store instead of copying it. That is safe for values
 * outside the store's slabs, since the store does not change while the overlay borrows it. */
static void *keep(void *context, const uint8_t *bytes, size_t size)
{
    (void)context, (void)size;
    return (void *)(uintptr_t)bytes;
}

static void unreference(void *context, void *reference)
{
    (void)context, (void)reference;
}

struct kv_overlay *kv_overlay_new(const struct kv_allocator *allocator, const uint8_t *hash_key)
{
    struct kv_overlay *overlay =
        (struct kv_overlay *)allocator->alloc(allocator->context, sizeof *overlay);
    struct kv_allocator keeping = *allocator;

    memset(overlay, 0, sizeof *overlay);
    overlay->allocator = *allocator;
    keeping.keep = keep;
    keeping.unreference = unreference;
    keeping.kept_bytes_min = SLAB_BLOCK_MAX + 1;
    overlay->own = kv_new_without_digests(&keeping, hash_key);
    return overlay;
}

void kv_overlay_free(struct kv_overlay *overlay)
{
    if (overlay == NULL)
        return;
    kv_free(overlay->own);
    overlay->allocator.release(overlay->allocator.context, overlay, sizeof *overlay);
}

/* Empties one database of the overlay by freeing whole tables and slabs. Removing the keys one by
 * one would hash each of them again. */
static void forget_keys(struct overlay_part *part)
{
    struct kv *own = part->own;

    if (own->keys == 0)
        return;
    for (uint32_t i = 0; i < KV_SLOTS / 64; i++) {
        for (; part->slots[i] != 0; part->slots[i] &= part->slots[i] - 1) {
            struct table *table =
                &own->slots[64 * i + (uint32_t)__builtin_ctzll(part->slots[i])].table;
            own->keys -= table->keys;
            do
                memory_step(&own->memory);
            while (table_release(table, &own->memory, BLOCKS_A_STEP) == 0);
        }
    }
    assert(own->keys == 0);
    while (expiry_release(&own->expiry, &own->memory, BLOCKS_A_STEP) == 0 ||
           items_release(&own->items, BLOCKS_A_STEP) == 0)
        memory_step(&own->memory);
    slab_init(&own->items.slab);
    own->pages_bytes = 0;
    part->hidden = 0;
}

void kv_overlay_begin(struct kv_overlay *overlay, const struct kv *kv, uint64_t clock_ms)
{
    struct store *own = overlay->own->store;
    const struct store *store = kv->store;

    assert(!overlay->has_begun && clock_ms >= TOMBSTONE_MS);
    assert(overlay->own->items.key_hash.k0 == kv->items.key_hash.k0);
    overlay->has_begun = true;
    overlay->replayed_expiry_ms = UINT64_MAX;
    overlay->pages_bytes = pages_held_bytes(kv->items.pages);
    for (uint32_t i = 0; i < KV_DATABASES; i++) {
        overlay->parts[i].kv = kv_database(kv, i);
        overlay->parts[i].own = kv_database_of(overlay->own, i);
        overlay->parts[i].own->items.pages = kv->items.pages;
        overlay->parts[i].is_cleared = false;
    }
    own->clock_ms = clock_ms > store->clock_ms ? clock_ms : store->clock_ms;
    own->last_version = store->last_version;
    own->unix_ms = store->unix_ms;
    own->changes = store->changes;
    own->limits = store->limits;
    /* the overlay's writes come first in their log entry, so they have its whole work budget */
    own->work_before = own->work;
    own->element_size_max = store->element_size_max;
}

void kv_overlay_end(struct kv_overlay *overlay)
{
    for (uint32_t i = 0; overlay->has_begun && i < KV_DATABASES; i++)
        forget_keys(&overlay->parts[i]);
    overlay->has_begun = false;
}

struct kv_overlay_bytes kv_overlay_bytes(const struct kv_overlay *overlay)
{
    const struct store *own = overlay->own->store;
    const uint64_t pages = pages_held_bytes(overlay->own->items.pages);
    struct kv_overlay_bytes bytes = {
        .keys = own->memory.bytes,
        .pages = pages > overlay->pages_bytes ? pages - overlay->pages_bytes : 0,
    };

    for (uint32_t i = 0; i < own->database_count; i++)
        bytes.keys += own->databases[i].memory.bytes;
    return bytes;
}

/* -- Ops --------------------------------------------------------------------------------------- */

/* Adds the key to the overlay's own store, unless it is there. If `is_new`, it is copied from the
 * real store; otherwise, or if it does not exist there, it is added as a tombstone. Sets the key's
 * slot and hash, which are the same in both stores. */
static void note_key(struct overlay_part *part, struct kv_key *key, bool is_new)
{
    struct key_position position = kv_find_key(part->own, key);
    struct found found;

    key->slot = position.slot;
    key->hash = position.hash;
    if (position.link != NULL)
        return;
    bool is_there = is_new && !part->is_cleared && op_find_key(part->kv, key, &found);
    part->hidden += is_there;
    if (!is_there)
        found.item = (struct kv_item){
            .key = key->bytes,
            .key_size = key->size,
            .value = (const uint8_t *)"",
            .version = 1,
            .expires_ms = TOMBSTONE_MS,
        };
    const struct collection_value value = kv_collection_of(&found.item);
    collection_hold(part->own->items.pages, &value);
    kv_write_item(part->own, &position, &found.item);
    part->slots[position.slot / 64] |= UINT64_C(1) << position.slot % 64;
}

/* Makes sure that the overlay's own store has each key that the op names. Returns a copy of the op
 * with the slot and hash of its first key filled in. */
static struct kv_op note_keys(struct kv_overlay *overlay, const struct kv_op *op, bool are_new)
{
    const struct kv_op_def *def = kv_op_def(op->opcode);
    const uint32_t end = def->arguments.repeats_key ? op->count : def->arguments.keys;
    struct kv_op noted = *op;
    struct kv_argument argument;
    size_t offset = 0;

    for (uint32_t i = 0; i < end && kv_op_next(op, &offset, &argument); i++) {
        struct kv_key key = { argument.bytes, argument.size, .slot = op->slot,
                              .hash = i == 0 ? op->key_hash : 0 };
        memory_step(&overlay->own->memory);
        if (!op_def_has_key_at(def, i))
            continue;
        note_key(&overlay->parts[op_key_database(op, i)], &key, are_new);
        if (i == 0) {
            noted.slot = key.slot;
            noted.key_hash = key.hash;
        }
    }
    return noted;
}

uint64_t kv_overlay_version(struct kv_overlay *overlay, uint32_t database,
                            const struct kv_argument *key)
{
    struct overlay_part *part = &overlay->parts[database];
    struct kv_key hashed = { key->bytes, key->size, .database = database };
    struct found found;

    note_key(part, &hashed, true);
    (void)op_find_key(part->own, &hashed, &found);
    return found.item.version;
}

void kv_overlay_cost(struct kv_overlay *overlay, struct kv_op *op, struct kv_cost *cost)
{
    *op = note_keys(overlay, op, true);
    if (kv_op_has_flag(op, OP_SEARCHES_KEYSPACE))
        *cost = (struct kv_cost){ 0 };
    else
        kv_op_cost(overlay->own, op, &(struct kv_in_flight){ .is_exact = true }, cost);
}

uint64_t kv_overlay_work(const struct kv_overlay *overlay)
{
    return overlay->own->store->work - overlay->own->store->work_before;
}

static void clear(struct kv_overlay *overlay, const struct kv_op *op,
                  const struct kv_listener *listener)
{
    const struct op_context ctx = { .op = op,
                                    .listener = listener,
                                    .clock_ms = overlay->own->store->clock_ms };
    bool is_for_all = op->numbers[0] != 0;

    for (uint32_t i = 0; i < KV_DATABASES; i++) {
        if (!is_for_all && i != op->database)
            continue;
        forget_keys(&overlay->parts[i]);
        overlay->parts[i].is_cleared = true;
    }
    op_reply_plain(&ctx, KV_REPLY_OK);
}

/* SWAPDB on an overlay. The two parts change places, but each `own` pointer stays with its number:
 * applying the op to the overlay's own store swaps the contents. */
static void swap(struct kv_overlay *overlay, const struct kv_op *op,
                 const struct kv_listener *listener)
{
    struct overlay_part *one = &overlay->parts[op->numbers[0]];
    struct overlay_part *other = &overlay->parts[op->numbers[1]];
    const struct overlay_part was_one = *one;

    *one = *other;
    *other = was_one;
    one->own = kv_database_of(overlay->own, (uint32_t)op->numbers[0]);
    other->own = kv_database_of(overlay->own, (uint32_t)op->numbers[1]);
    kv_op_apply(overlay->own, op, listener);
}

static void search(struct kv_overlay *overlay, const struct kv_op *op,
                   const struct kv_listener *listener)
{
    struct overlay_part *part = &overlay->parts[op->database];
    struct kv_op there = *op;

    there.database = (uint32_t)(part->kv - part->kv->store->databases);
    if (part->is_cleared && op->opcode == KV_OP_SCAN)
        kv_ask(overlay->own, op, overlay->own->store->clock_ms, listener);
    else
        overlay_scan(part, &there, listener);
}

/* Applies an op that names its keys. Those are first copied into the overlay's own store, as
 * tombstones if they are missing. Keys that the op deletes become tombstones again, so that they
 * still hide the real store's keys. */
static void apply_to_keys(struct kv_overlay *overlay, const struct kv_op *op,
                          const struct kv_listener *listener)
{
    const struct kv_op noted = note_keys(overlay, op, true);
    const struct kv *one = overlay->parts[op->database].own;
    const struct kv *other = overlay->parts[op_key_database(op, 1)].own;
    const uint64_t keys = one->keys + other->keys;

    kv_op_apply(overlay->own, &noted, listener);
    if (one->keys + other->keys != keys)
        (void)note_keys(overlay, &noted, false);
}

void kv_overlay_apply(struct kv_overlay *overlay, const struct kv_op *op,
                      const struct kv_listener *listener)
{
    assert(overlay->has_begun);
    assert(!kv_op_has_flag(op, OP_NOT_IN_SCRIPTS));
    assert(op->opcode != KV_OP_KEYS);
    if (kv_op_has_flag(op, OP_SEARCHES_KEYSPACE)) {
        search(overlay, op, listener);
    } else if (kv_op_has_flag(op, OP_FLUSHES)) {
        clear(overlay, op, listener);
    } else if (op->opcode == KV_OP_SWAPDB) {
        swap(overlay, op, listener);
    } else {
        apply_to_keys(overlay, op, listener);
    }
}
