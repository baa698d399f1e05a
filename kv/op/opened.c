#include "kv/op/opened.h"

/* Costs are computed before the type is checked. A key of another type then counts as missing. */
static void open_found(const struct kv *kv, const struct op_context *ctx, struct opened *opened)
{
    const enum kv_type type = op_value_type(ctx);
    struct collection_value value = { type, false, (const uint8_t *)"", 0 };

    if (opened->found.item.version != 0 && op_takes_type(ctx, opened->found.item.type))
        value = kv_collection_of(&opened->found.item);
    opened->has_changed = false;
    collection_open(&opened->elements, kv->items.pages, &value);
    opened->elements.elements.has_no_digest = kv->items.has_no_digests;
}

void op_open(const struct kv *kv, const struct op_context *ctx, struct opened *opened)
{
    (void)op_find_first(kv, ctx, &opened->found);
    open_found(kv, ctx, opened);
}

void op_open_key(const struct kv *kv, const struct op_context *ctx, const struct kv_argument *key,
                 struct opened *opened)
{
    const struct key_position *first = ctx->first != NULL ? &ctx->first->position : NULL;
    struct kv_key wanted = { key->bytes, key->size, .database = ctx->op->database };

    if (first != NULL && first->key == key->bytes && first->key_size == key->size) {
        wanted.slot = first->slot; /* its item may have changed since, but not its hash */
        wanted.hash = first->hash;
    }
    (void)op_find_key(kv, &wanted, &opened->found);
    open_found(kv, ctx, opened);
}

void op_begin_change(struct kv *kv, struct opened *opened)
{
    const bool is_expired = opened->found.item.version == 0; /* or missing */

    if (!opened->has_changed)
        opened->old = kv_open_item(kv, &opened->found.position, is_expired);
    opened->has_changed = true;
}

static void begin_put(struct kv *kv, struct opened *opened, const struct element *element)
{
    kv_note_size(kv->store, element_size(opened->elements.type, element));
    op_begin_change(kv, opened);
}

bool op_put(struct kv *kv, struct opened *opened, const struct element *element)
{
    begin_put(kv, opened, element);
    return collection_put(&opened->elements, element);
}

void op_put_there(struct kv *kv, struct opened *opened, const struct lookup *lookup,
                  const struct element *element)
{
    begin_put(kv, opened, element);
    collection_put_there(&opened->elements, lookup, element);
}

static struct kv_item item_of(struct kv *kv, const struct key_position *position,
                              const struct collection_value *value, uint64_t expires_ms)
{
    return (struct kv_item){
        .key = position->key,
        .value = value->bytes,
        .key_size = position->key_size,
        .value_size = value->size,
        .version = ++kv->store->last_version,
        .expires_ms = expires_ms,
        .type = value->type,
        .is_large = value->is_large,
    };
}

void op_end_change(struct kv *kv, struct opened *opened)
{
    const struct collection_value value = collection_value(&opened->elements);
    struct key_position *position = &opened->found.position;

    if (!opened->has_changed)
        return;
    if (kv->store->observed != NULL)
        observe_elements(kv, position, value.size == 0);
    const struct kv_item item = item_of(kv, position, &value, opened->found.item.expires_ms);
    kv_close_item(kv, position, value.size == 0 ? NULL : &item, opened->old);
}

void op_write_collection(struct kv *kv, const struct kv_argument *key,
                         struct collection *collection)
{
    const struct collection_value value = collection_value(collection);
    struct found old;

    bool exists = op_find(kv, key, &old);
    if (value.size > 0) {
        if (kv->store->observed != NULL)
            observe_write(kv, &old.position);
        const struct kv_item item = item_of(kv, &old.position, &value, 0);
        kv_write_item(kv, &old.position, &item);
    } else if (exists) {
        op_remove(kv, &old.position);
    }
}

bool op_is_full(const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);

    return collection_sums(&value).count > OP_ELEMENTS_MAX;
}

void op_store_result(struct kv *kv, const struct op_context *ctx, op_combine *combine)
{
    struct collection result;
    struct kv_argument to;

    op_arguments(ctx, &to, 1);
    if (!combine(kv, ctx, 1, &result))
        return;
    op_reply_number(ctx, collection_count(&result));
    op_write_collection(kv, &to, &result);
}

void op_reply_result(const struct kv *kv, const struct op_context *ctx, op_combine *combine,
                     void (*reply)(const struct op_context *ctx, const struct collection *result))
{
    const uint64_t pages_bytes = kv->items.pages->memory.bytes;
    struct collection result;

    if (!combine(kv, ctx, 0, &result))
        return;
    reply(ctx, &result);
    const struct collection_value value = collection_value(&result);
    collection_drop(kv->items.pages, &value);
    pages_shrink_to(kv->items.pages, pages_bytes);
}

bool op_expires_new(const struct kv *kv, const struct op_context *ctx, struct opened *opened)
{
    struct kv_item *item = &opened->found.item;
    uint64_t expires_ms;

    if (!op_expires_later(kv, ctx, &expires_ms))
        return false;
    if (item->version == 0)
        item->expires_ms = expires_ms;
    return true;
}
