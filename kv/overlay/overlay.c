#include <assert.h>
#include <string.h>

#include "kv/overlay/state.h"

/* The expiry of a key that does not exist: the draft's own store has it as a dead key. So that
 * store has every key that a call has named, and each key is looked up in the real store only
 * once. */
#define LONG_DEAD_MS 1

/* -- Life -------------------------------------------------------------------------------------- */

/* The store does not change while the draft borrows it, so values outside its slabs need no
 * copy. */
static void *keep(void *context, const uint8_t *bytes, size_t size)
{
    (void)context, (void)size;
    return (void *)(uintptr_t)bytes;
}

static void let_go(void *context, void *keeper)
{
    (void)context, (void)keeper;
}

struct kv_draft *kv_draft_new(const struct kv_allocator *allocator, const uint8_t *hash_key)
{
    struct kv_draft *draft = (struct kv_draft *)allocator->alloc(allocator->context, sizeof *draft);
    struct kv_allocator keeping = *allocator;

    memset(draft, 0, sizeof *draft);
    draft->allocator = *allocator;
    keeping.keep = keep;
    keeping.let_go = let_go;
    keeping.kept_bytes_min = SLAB_BLOCK_MAX + 1;
    draft->own = kv_new(&keeping, hash_key);
    return draft;
}

void kv_draft_free(struct kv_draft *draft)
{
    if (draft == NULL)
        return;
    kv_free(draft->own);
    draft->allocator.release(draft->allocator.context, draft, sizeof *draft);
}

static void forget_keys(struct draft_part *part)
{
    if (part->own->keys == 0)
        return;
    for (uint32_t i = 0; i < KV_SLOTS / 64; i++)
        for (; part->slots[i] != 0; part->slots[i] &= part->slots[i] - 1)
            kv_empty_slot(part->own, 64 * i + (uint32_t)__builtin_ctzll(part->slots[i]));
    assert(part->own->keys == 0);
    part->hidden = 0;
}

void kv_draft_begin(struct kv_draft *draft, const struct kv *kv, uint64_t clock_ms)
{
    struct store *own = draft->own->store;
    const struct store *store = kv->store;

    assert(!draft->has_begun && clock_ms >= LONG_DEAD_MS);
    draft->has_begun = true;
    draft->pages_bytes = pages_held_bytes(kv->items.pages);
    for (uint32_t i = 0; i < KV_DATABASES; i++) {
        draft->parts[i].kv = kv_database(kv, i);
        draft->parts[i].own = kv_database_of(draft->own, i);
        draft->parts[i].own->items.pages = kv->items.pages;
        draft->parts[i].is_cleared = false;
    }
    own->clock_ms = clock_ms > store->clock_ms ? clock_ms : store->clock_ms;
    own->last_version = store->last_version;
    own->unix_ms = store->unix_ms;
    own->changes = store->changes;
    own->limits = store->limits;
    own->work_before = own->work; /* its changes will be the first of their entry */
    own->element_size_max = store->element_size_max;
}

void kv_draft_end(struct kv_draft *draft)
{
    for (uint32_t i = 0; draft->has_begun && i < KV_DATABASES; i++)
        forget_keys(&draft->parts[i]);
    draft->has_begun = false;
}

struct kv_draft_bytes kv_draft_bytes(const struct kv_draft *draft)
{
    const struct store *own = draft->own->store;
    const uint64_t pages = pages_held_bytes(draft->own->items.pages);
    struct kv_draft_bytes bytes = {
        .keys = own->memory.bytes,
        .pages = pages > draft->pages_bytes ? pages - draft->pages_bytes : 0,
    };

    for (uint32_t i = 0; i < own->database_count; i++)
        bytes.keys += own->databases[i].memory.bytes;
    return bytes;
}

/* -- Calls ------------------------------------------------------------------------------------- */

/* Adds the key to the draft's own store, unless it is there. If `is_new`, it is copied from the
 * real store; otherwise, or if it does not exist there, it is added as a dead key. */
static void note_key(struct draft_part *part, const struct kv_argument *key, bool is_new)
{
    struct place place = kv_find_place(part->own, key->bytes, key->size);
    struct found found;

    if (place.link != NULL)
        return;
    bool is_there = is_new && !part->is_cleared && job_find(part->kv, key, &found);
    part->hidden += is_there;
    if (!is_there)
        found.item = (struct kv_item){
            .key = key->bytes,
            .key_size = key->size,
            .value = (const uint8_t *)"",
            .version = 1,
            .expires_ms = LONG_DEAD_MS,
        };
    const struct collection_value value = kv_collection_of(&found.item);
    collection_hold(part->own->items.pages, &value);
    kv_borrow_item(part->own, &place, &found.item);
    part->slots[place.slot / 64] |= UINT64_C(1) << place.slot % 64;
}

static void note_keys(struct kv_draft *draft, const struct kv_op *op, bool are_new)
{
    struct kv_argument argument;
    size_t offset = 0;

    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++) {
        memory_step(&draft->own->memory);
        if (kv_op_has_key_at(op, i))
            note_key(&draft->parts[job_database(op, i)], &argument, are_new);
    }
}

uint64_t kv_draft_version(struct kv_draft *draft, uint32_t database, const struct kv_argument *key)
{
    struct draft_part *part = &draft->parts[database];
    struct found found;

    note_key(part, key, true);
    (void)job_find(part->own, key, &found);
    return found.item.version;
}

static bool is_about_all(const struct kv_op *op)
{
    return op->opcode == KV_OP_SCAN || op->opcode == KV_OP_KEYS || op->opcode == KV_OP_DBSIZE ||
           op->opcode == KV_OP_RANDOMKEY;
}

void kv_draft_cost(struct kv_draft *draft, const struct kv_op *op, struct kv_cost *cost)
{
    note_keys(draft, op, true);
    if (is_about_all(op))
        *cost = (struct kv_cost){ 0 };
    else
        kv_op_cost(draft->own, op, &(struct kv_in_flight){ .is_exact = true }, cost);
}

uint64_t kv_draft_work(const struct kv_draft *draft)
{
    return draft->own->store->work - draft->own->store->work_before;
}

static void clear(struct kv_draft *draft, const struct kv_op *op,
                  const struct kv_listener *listener)
{
    const struct job job = { op, listener, draft->own->store->clock_ms, NULL };
    bool is_for_all = op->numbers[0] != 0;

    for (uint32_t i = 0; i < KV_DATABASES; i++) {
        if (!is_for_all && i != op->database)
            continue;
        forget_keys(&draft->parts[i]);
        draft->parts[i].is_cleared = true;
    }
    job_tell(&job, KV_ANSWER_OK);
}

/* Each keeps the own database of its number, and these are exchanged as those of any store. */
static void swap(struct kv_draft *draft, const struct kv_op *op, const struct kv_listener *listener)
{
    struct draft_part *one = &draft->parts[op->numbers[0]];
    struct draft_part *other = &draft->parts[op->numbers[1]];
    const struct draft_part was_one = *one;

    *one = *other;
    *other = was_one;
    one->own = kv_database_of(draft->own, (uint32_t)op->numbers[0]);
    other->own = kv_database_of(draft->own, (uint32_t)op->numbers[1]);
    kv_op_apply(draft->own, op, listener);
}

static void search(struct kv_draft *draft, const struct kv_op *op,
                   const struct kv_listener *listener)
{
    struct draft_part *part = &draft->parts[op->database];
    struct kv_op there = *op;

    there.database = (uint32_t)(part->kv - part->kv->store->databases);
    if (part->is_cleared && op->opcode == KV_OP_SCAN)
        kv_ask(draft->own, op, draft->own->store->clock_ms, listener);
    else
        draft_search(part, &there, listener);
}

void kv_draft_apply(struct kv_draft *draft, const struct kv_op *op,
                    const struct kv_listener *listener)
{
    assert(draft->has_begun);
    assert(op->opcode != KV_OP_MULTI && op->opcode != KV_OP_SET_UNIX_TIME);
    assert(op->opcode != KV_OP_KEYS);
    if (is_about_all(op)) {
        search(draft, op, listener);
    } else if (op->opcode == KV_OP_FLUSHDB) {
        clear(draft, op, listener);
    } else if (op->opcode == KV_OP_SWAPDB) {
        swap(draft, op, listener);
    } else {
        note_keys(draft, op, true);
        kv_op_apply(draft->own, op, listener);
        note_keys(draft, op, false);
    }
}
