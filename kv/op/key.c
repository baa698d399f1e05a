#include "kv/op/key.h"

#include <string.h>

/* Gets the item at `found->position`. Returns false if there is none or it is expired. */
static bool look(const struct kv *kv, struct found *found)
{
    const struct key_position *position = &found->position;

    if (position->link != NULL) {
        found->item = kv_item_at(kv, *position->link);
        if (found->item.expires_ms == 0 || found->item.expires_ms > kv->store->clock_ms)
            return true;
    }
    found->item = (struct kv_item){
        .key = position->key,
        .key_size = position->key_size,
        .value = (const uint8_t *)"",
    };
    return false;
}

bool op_find(const struct kv *kv, const struct kv_argument *key, struct found *found)
{
    kv_step(kv, key->size);
    found->position = kv_find_position(kv, key->bytes, key->size);
    return look(kv, found);
}

bool op_find_key(const struct kv *kv, const struct kv_key *key, struct found *found)
{
    kv_step(kv, key->size);
    found->position = kv_find_key(kv, key);
    return look(kv, found);
}

struct key_position op_first_position(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key = { 0 };

    op_arguments(ctx, &key, 1);
    return kv_find_key(kv, &(struct kv_key){ key.bytes, key.size, ctx->op->database, ctx->op->slot,
                                             ctx->op->key_hash });
}

bool op_find_first(const struct kv *kv, const struct op_context *ctx, struct found *found)
{
    if (ctx->first != NULL) {
        *found = *ctx->first;
        return found->item.version != 0;
    }
    found->position = op_first_position(kv, ctx);
    return look(kv, found);
}

static void prefetch(const struct kv *kv, const struct kv_op *op, uint32_t group, size_t offset)
{
    struct kv_key keys[KV_PREFETCH_MAX];
    struct kv_argument argument;
    uint32_t count = 0;

    for (uint32_t i = 0; count < KV_PREFETCH_MAX && kv_op_next(op, &offset, &argument); i++)
        if (i % group == 0)
            keys[count++] =
                (struct kv_key){ argument.bytes, argument.size, .database = op->database };
    kv_prefetch(kv, keys, count);
    if (kv_opcode_is_logged(op->opcode))
        kv_prefetch_growth(kv, keys, count);
}

bool op_next_key(const struct kv *kv, const struct kv_op *op, uint32_t group, struct keys *keys,
                 struct kv_argument *key)
{
    if (keys->count++ % KV_PREFETCH_MAX == 0)
        prefetch(kv, op, group, keys->offset);
    return kv_op_next(op, &keys->offset, key);
}

/* These are Redis's rules. A position before the start counts as the start, so 0 to -100 of "abc"
 * is "a". But -100 to -200 is empty if `is_strict`. */
struct range op_range(const struct kv_op *op, uint64_t total, bool is_strict)
{
    int64_t size = (int64_t)total; /* at most the bits of a value: cannot overflow */
    int64_t from = op->numbers[0], to = op->numbers[1];

    if (is_strict && from < 0 && to < 0 && from > to)
        return (struct range){ 0, 0 };
    from = from < 0 ? from + size : from;
    to = to < 0 ? to + size : to;
    from = from < 0 ? 0 : from;
    to = to < 0 ? 0 : to;
    to = to >= size ? size - 1 : to;
    if (from > to)
        return (struct range){ 0, 0 };
    return (struct range){ (uint64_t)from, (uint64_t)(to - from) + 1 };
}

bool op_is_too_long(const struct op_context *ctx, uint64_t size)
{
    if (size <= ctx->op->value_max)
        return false;
    op_reply_error(ctx, KV_TOO_LONG);
    return true;
}

bool op_may_stretch(const struct kv *kv, const struct op_context *ctx, uint64_t old_size,
                    uint64_t size)
{
    const uint64_t written = op_has(ctx, KV_IN_PARTS) ? size - old_size : size;

    return !op_is_too_long(ctx, size) && work_take(kv, ctx, written * WORK_BYTE);
}

void op_write(struct kv *kv, struct key_position *position, const struct content *content)
{
    if (kv->store->observed != NULL)
        observe_write(kv, position);
    const struct kv_item item = {
        .key = position->key,
        .value = content->value,
        .key_size = position->key_size,
        .value_size = content->size,
        .version = ++kv->store->last_version,
        .expires_ms = content->expires_ms,
    };
    kv_write_item(kv, position, &item);
}

/* Copies the value first, since items move when one is added, or gets or loses an expiry. */
void op_write_copy(struct kv *kv, struct key_position *position, const struct kv_item *from,
                   uint64_t expires_ms)
{
    uint8_t *value = op_scratch(kv, from->value_size);
    const struct collection_value collection = kv_collection_of(from);
    struct kv_item item = *from;

    if (kv->store->observed != NULL)
        observe_write(kv, position);
    collection_hold(kv->items.pages, &collection);
    memcpy(value, from->value, from->value_size);
    kv_step(kv, from->value_size);
    item.key = position->key;
    item.key_size = position->key_size;
    item.value = value;
    item.version = ++kv->store->last_version;
    item.expires_ms = expires_ms;
    item.is_chunk_hashed = false;
    kv_write_item(kv, position, &item);
    op_scratch_release(kv, value, from->value_size);
}

void op_remove(struct kv *kv, struct key_position *position)
{
    if (kv->store->observed != NULL)
        observe_removal(kv, position);
    kv_remove_key(kv, position);
}

uint8_t *op_scratch(struct kv *kv, size_t size)
{
    return (uint8_t *)memory_alloc(&kv->memory, size + (size == 0));
}

void op_scratch_release(struct kv *kv, uint8_t *bytes, size_t size)
{
    memory_release(&kv->memory, bytes, size + (size == 0));
}

static void change_in_place(struct kv *kv, struct found *old, const struct item_change *value,
                            uint64_t expires_ms)
{
    if (kv->store->observed != NULL)
        observe_write(kv, &old->position);
    const struct kv_change change = { *value, ++kv->store->last_version, expires_ms };
    kv_change_item(kv, &old->position, &change);
}

uint32_t op_write_part(struct kv *kv, const struct op_context *ctx, struct found *old,
                       uint64_t offset, const struct kv_argument *bytes)
{
    const uint32_t old_size = old->item.value_size;
    uint64_t size = offset + bytes->size > old_size ? offset + bytes->size : old_size;

    if (op_has(ctx, KV_IN_PARTS) && old_size > CHUNK_HASH_BYTES) {
        const struct item_change value = { bytes->bytes, offset, bytes->size, (uint32_t)size };
        change_in_place(kv, old, &value, old->item.expires_ms);
        return (uint32_t)size;
    }
    uint8_t *value = op_scratch(kv, size);
    if (old_size > 0)
        memcpy(value, old->item.value, old_size);
    memset(value + old_size, 0, size - old_size);
    if (bytes->size > 0)
        memcpy(value + offset, bytes->bytes, bytes->size);
    kv_step(kv, size);
    const struct content content = { value, (uint32_t)size, old->item.expires_ms };
    op_write(kv, &old->position, &content);
    op_scratch_release(kv, value, size);
    return (uint32_t)size;
}

void op_write_expiry(struct kv *kv, struct found *found, uint64_t expires_ms)
{
    const struct item_change same = { .value_size = found->item.value_size };

    if (found->item.value_size > CHUNK_HASH_BYTES)
        change_in_place(kv, found, &same, expires_ms);
    else
        op_write_copy(kv, &found->position, &found->item, expires_ms);
}

struct range op_index_range(const struct kv_op *op, uint32_t count)
{
    int64_t from = op->numbers[0], to = op->numbers[1];

    from = from < 0 ? from + count : from;
    to = to < 0 ? to + count : to;
    from = from < 0 ? 0 : from;
    to = to >= count ? (int64_t)count - 1 : to;
    if (from > to)
        return (struct range){ 0, 0 };
    return (struct range){ (uint64_t)from, (uint64_t)(to - from) + 1 };
}

bool op_has_too_long(const struct op_context *ctx)
{
    struct kv_argument argument;
    uint32_t longest = 0;
    size_t at = 0;

    (void)kv_op_next(ctx->op, &at, &argument); /* the key */
    while (kv_op_next(ctx->op, &at, &argument))
        longest = argument.size > longest ? argument.size : longest;
    return op_is_too_long(ctx, longest);
}

/* -- Time -------------------------------------------------------------------------------------- */

/* As in Redis, Unix times have 63 bits. Later times cannot be expressed. */
bool op_expires_ms(const struct kv *kv, const struct kv_op *op, uint64_t *expires_ms)
{
    int64_t now, then = op->numbers[0], left;

    *expires_ms = 0;
    if ((op->options & KV_AT_OLD) != 0)
        *expires_ms = kv_expires_ms(kv->store->clock_ms, (uint64_t)then);
    if ((op->options & (KV_AT_FROM_NOW | KV_AT_UNIX)) == 0)
        return true;
    if (__builtin_add_overflow(signed_ms(kv->store->clock_ms), kv->store->unix_ms, &now))
        return false;
    if ((op->options & KV_AT_FROM_NOW) != 0 && __builtin_add_overflow(now, then, &then))
        return false;
    if (__builtin_sub_overflow(then, now, &left))
        left = then < now ? 0 : INT64_MAX;
    *expires_ms =
        left > 0 ? kv_expires_ms(kv->store->clock_ms, (uint64_t)left) : kv->store->clock_ms;
    if (*expires_ms == 0)
        *expires_ms = 1; /* 0 would mean that the key never expires */
    return true;
}

bool op_expires_later(const struct kv *kv, const struct op_context *ctx, uint64_t *expires_ms)
{
    bool has_time = op_has(ctx, KV_AT_FROM_NOW | KV_AT_UNIX);
    if ((!has_time || ctx->op->numbers[0] > 0) && op_expires_ms(kv, ctx->op, expires_ms))
        return true;
    op_reply_error(ctx, KV_BAD_TIME);
    return false;
}

int64_t op_left_ms(const struct op_context *ctx, uint64_t expires_ms)
{
    if (expires_ms == 0)
        return -1;
    return expires_ms > ctx->clock_ms ? signed_ms(expires_ms - ctx->clock_ms) : 0;
}

bool op_expires_by(const struct kv *kv, const struct kv_argument *key, uint64_t clock_ms)
{
    struct found found;

    return op_find(kv, key, &found) && found.item.expires_ms != 0 &&
           found.item.expires_ms <= clock_ms;
}
