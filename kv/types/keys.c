/* Calls about keys, whatever their values. */
#include "kv/op/context.h"
#include "kv/op/work.h"

/* Whether the entry has the work left to give this value another key. If
 * not, answers with an error. */
static bool may_copy(const struct kv *kv, const struct op_context *ctx, const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);
    const struct collection_sums sums = collection_sums(&value);
    const uint64_t work = ctx->op->opcode == KV_OP_COPY ? work_to_walk(sums.count, sums.bytes) : 0;

    return work_take(kv, ctx, work + (uint64_t)item->value_size * WORK_BYTE);
}

/* Gives the key `to` the value and expiry of `from`. */
static void copy_key(struct kv *kv, const struct found *from, const struct kv_argument *to)
{
    struct place place = kv_find_place(kv, to->bytes, to->size);

    op_write_copy(kv, &place, &from->item, from->item.expires_ms);
}

void op_rename(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, new key */
    struct found old, new;

    op_arguments(ctx, arguments, 2);
    if (!op_find(kv, &arguments[0], &old)) {
        op_reply_error(ctx, KV_NO_KEY);
        return;
    }
    if (op_has(ctx, KV_IF_ABSENT) && op_find(kv, &arguments[1], &new)) {
        op_reply_number(ctx, 0);
        return;
    }
    if (!op_is_same(&arguments[0], &arguments[1])) {
        if (!may_copy(kv, ctx, &old.item))
            return;
        copy_key(kv, &old, &arguments[1]);
        (void)op_find(kv, &arguments[0], &old); /* the write may have moved the item */
        op_remove(kv, &old.place);
    }
    if (op_has(ctx, KV_IF_ABSENT))
        op_reply_number(ctx, 1);
    else
        op_reply_plain(ctx, KV_REPLY_OK);
}

void op_copy(struct kv *kv, const struct op_context *ctx)
{
    struct kv *to = kv_database_of(kv, op_key_database(ctx->op, 1));
    struct kv_argument arguments[2]; /* key, new key */
    struct found old, new;

    op_arguments(ctx, arguments, 2);
    bool is_possible = op_find(kv, &arguments[0], &old) &&
                       !(op_has(ctx, KV_IF_ABSENT) && op_find(to, &arguments[1], &new));
    if (is_possible && !may_copy(kv, ctx, &old.item))
        return;
    if (is_possible) {
        kv->store->copied_bytes += kv_pages_size(kv, &old.item);
        copy_key(to, &old, &arguments[1]);
    }
    op_reply_number(ctx, is_possible);
}

void op_move(struct kv *kv, const struct op_context *ctx)
{
    struct kv *to = kv_database_of(kv, op_key_database(ctx->op, 1));
    struct kv_argument arguments[2]; /* key, new key */
    struct found old, new;

    op_arguments(ctx, arguments, 2);
    bool is_possible = op_find(kv, &arguments[0], &old) && !op_find(to, &arguments[1], &new);
    if (is_possible && !may_copy(kv, ctx, &old.item))
        return;
    if (is_possible) {
        copy_key(to, &old, &arguments[1]);
        (void)op_find(kv, &arguments[0], &old); /* the items may have moved */
        op_remove(kv, &old.place);
    }
    op_reply_number(ctx, is_possible);
}

void op_keys(const struct kv *kv, const struct op_context *ctx)
{
    op_reply_number(ctx, (int64_t)kv->keys);
}

/* Approximate: slabs round sizes up, and other structures have spare room. */
#define ITEM_BYTES 24
#define EXPIRY_BYTES 18

void op_memory(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    if (!op_find_first(kv, ctx, &found)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    uint64_t size = (uint64_t)found.item.key_size + found.item.value_size + ITEM_BYTES;
    if (found.item.expires_ms != 0)
        size += EXPIRY_BYTES;
    op_reply_number(ctx, (int64_t)(size + kv_pages_size(kv, &found.item)));
}
