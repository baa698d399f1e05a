/* Calls about expiries, and the conversion between the two clocks: keys expire by the log clock,
 * but clients use Unix time. The store's `unix_ms` is Unix time minus the log clock, and 0 until
 * the log has a KV_OP_SET_UNIX_TIME. */
#include <assert.h>

#include "kv/op/context.h"

/* -- Time -------------------------------------------------------------------------------------- */

static int64_t signed_ms(uint64_t ms)
{
    return ms > INT64_MAX ? INT64_MAX : (int64_t)ms;
}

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

int64_t op_left_ms(const struct op_context *ctx, uint64_t expires_ms)
{
    if (expires_ms == 0)
        return -1;
    return expires_ms > ctx->clock_ms ? signed_ms(expires_ms - ctx->clock_ms) : 0;
}

void op_set_unix_time(struct kv *kv, const struct op_context *ctx)
{
    kv->store->unix_ms = ctx->op->numbers[0];
    op_reply_plain(ctx, KV_REPLY_OK);
}

/* -- Expiries ---------------------------------------------------------------------------------- */

/* Sets the expiry of a key. If the expiry has passed, the key is removed. */
static void change_expiry(struct kv *kv, struct found *found, uint64_t expires_ms)
{
    if (expires_ms != 0 && expires_ms <= kv->store->clock_ms)
        op_remove(kv, &found->place);
    else
        op_write_expiry(kv, found, expires_ms);
}

/* Whether the options allow a change of the expiry from `old_ms` to `new_ms`. An `old_ms` of 0
 * means never, which is the latest. */
static bool may_expire(const struct op_context *ctx, uint64_t old_ms, uint64_t new_ms)
{
    if (op_has(ctx, KV_IF_ABSENT) && old_ms != 0)
        return false;
    if (op_has(ctx, KV_IF_PRESENT) && old_ms == 0)
        return false;
    if (op_has(ctx, KV_IF_LATER) && (old_ms == 0 || new_ms <= old_ms))
        return false;
    return !op_has(ctx, KV_IF_EARLIER) || old_ms == 0 || new_ms < old_ms;
}

void op_expire(struct kv *kv, const struct op_context *ctx)
{
    struct found found;
    uint64_t expires_ms;

    if (!op_expires_ms(kv, ctx->op, &expires_ms)) {
        op_reply_error(ctx, KV_BAD_TIME);
        return;
    }
    if (!op_find_first(kv, ctx, &found) || !may_expire(ctx, found.item.expires_ms, expires_ms)) {
        op_reply_number(ctx, 0);
        return;
    }
    change_expiry(kv, &found, expires_ms);
    op_reply_number(ctx, 1);
}

void op_persist(struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    bool expires = op_find_first(kv, ctx, &found) && found.item.expires_ms != 0;
    if (expires)
        op_write_expiry(kv, &found, 0);
    op_reply_number(ctx, expires);
}

static bool has_ended(const struct kv *kv, const struct kv_argument *key, uint64_t clock_ms)
{
    struct found found;

    return op_find(kv, key, &found) && found.item.expires_ms != 0 &&
           found.item.expires_ms <= clock_ms;
}

bool kv_op_hits_expired_key(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms)
{
    struct kv_argument argument;
    struct watched watched = { 0 };
    struct kv_op inner;
    size_t offset = 0;

    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++)
        if (kv_op_has_key_at(op, i) &&
            has_ended(kv_database(kv, op_key_database(op, i)), &argument, clock_ms))
            return true;
    if (op->opcode != KV_OP_MULTI)
        return false;
    while (op_next_watched(op, &watched))
        if (has_ended(kv_database(kv, watched.database), &watched.key, clock_ms))
            return true;
    op_multi_start(op, &offset);
    while (op_multi_next(op, &offset, &inner))
        if (kv_op_hits_expired_key(kv, &inner, clock_ms))
            return true;
    return false;
}

/* As in Redis, a missing key is reported before an invalid time. */
void op_get_expire(struct kv *kv, const struct op_context *ctx)
{
    struct found found;
    uint64_t expires_ms;

    if (!op_find_first(kv, ctx, &found)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    if (!op_expires_later(kv, ctx, &expires_ms))
        return;
    op_reply_value(ctx, &found.item);
    if (expires_ms != 0 || found.item.expires_ms != 0)
        change_expiry(kv, &found, expires_ms);
}

/* Returns 0 to INT64_MAX. */
static int64_t unix_ms_of(const struct kv *kv, uint64_t expires_ms)
{
    int64_t ms;

    if (__builtin_add_overflow(signed_ms(expires_ms), kv->store->unix_ms, &ms))
        return INT64_MAX;
    return ms > 0 ? ms : 0;
}

/* Rounds to the nearest second, as Redis does. */
static int64_t in_seconds(int64_t ms)
{
    return ms / 1000 + (ms % 1000 >= 500);
}

void op_expiry(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    if (!op_find_first(kv, ctx, &found)) {
        op_reply_number(ctx, -2);
        return;
    }
    if (found.item.expires_ms == 0) {
        op_reply_number(ctx, -1);
        return;
    }
    int64_t ms = op_has(ctx, KV_AT_UNIX) ? unix_ms_of(kv, found.item.expires_ms)
                                         : op_left_ms(ctx, found.item.expires_ms);
    op_reply_number(ctx, op_has(ctx, KV_IN_SECONDS) ? in_seconds(ms) : ms);
}
