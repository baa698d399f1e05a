/* EXPIRE, PERSIST, GETEX and TTL. Keys expire by the log clock, but clients use Unix time. The
 * store's `unix_ms` is Unix time minus the log clock, and 0 until the log has a
 * KV_OP_SET_UNIX_TIME. */
#include "kv/types/expire.h"

#include "kv/op/cost.h"

static void set_unix_time(struct kv *kv, const struct op_context *ctx)
{
    kv->store->unix_ms = ctx->op->numbers[0];
    op_reply_plain(ctx, KV_REPLY_OK);
}

/* SET_UNIX_TIME; Unix time minus the log clock, in ms -> OK. Only a leader makes this op. */
OP_DEFINE(SET_UNIX_TIME, LEVEL(3), ACL(OP_WITHOUT_KEYS), .flags = OP_NOT_IN_SCRIPTS,
          .numbers = { OP_INTEGER }, .apply = set_unix_time, .cost = cost_small);

/* Sets the expiry of a key. If the expiry has passed, the key is removed. */
static void change_expiry(struct kv *kv, struct found *found, uint64_t expires_ms)
{
    if (expires_ms != 0 && expires_ms <= kv->store->clock_ms)
        op_remove(kv, &found->position);
    else
        op_write_expiry(kv, found, expires_ms);
}

/* Whether the options allow a change of the expiry from `old_ms` to `new_ms`. An `old_ms` of 0
 * means never, which is the latest. */
static bool may_expire(const struct op_context *ctx, uint64_t old_ms, uint64_t new_ms)
{
    if (op_has(ctx, EXPIRE_NX) && old_ms != 0)
        return false;
    if (op_has(ctx, EXPIRE_XX) && old_ms == 0)
        return false;
    if (op_has(ctx, EXPIRE_GT) && (old_ms == 0 || new_ms <= old_ms))
        return false;
    return !op_has(ctx, EXPIRE_LT) || old_ms == 0 || new_ms < old_ms;
}

static void expire(struct kv *kv, const struct op_context *ctx)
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

#define EXPIRY_BYTES 32u /* the memory of a slot in the expiry heap, at most */

/* Whether the op may give an expiry to a key that has none. */
static bool may_add_expiry(const struct estimate *estimate)
{
    struct found found;

    if (estimate->op->numbers[0] <= 0)
        return false;
    return !estimate->in_flight.is_exact ||
           (op_find(estimate->kv, &estimate->key, &found) && found.item.expires_ms == 0);
}

/* Only the expiry needs memory. It may use the reserve of a full store, since expiring keys free
 * memory. */
static void expire_cost(const struct estimate *estimate)
{
    estimate->cost->memory_bytes = may_add_expiry(estimate) ? EXPIRY_BYTES : 0;
    estimate->cost->uses_reserve = true;
    cost_writes_value(estimate, cost_value_size(estimate, &estimate->key));
    cost_replies(estimate, 0);
}

/* EXPIRE key; expiry -> 1 if the expiry was set, else 0. */
OP_DEFINE(EXPIRE, LEVEL(3), ACL(OP_WRITES), .name = "expire", .arguments = { .keys = 1 },
          .numbers = { OP_REQUIRED_TIME },
          .options = EXPIRE_NX | EXPIRE_XX | EXPIRE_GT | EXPIRE_LT | KV_AT_TIME,
          .rivals = { EXPIRE_NX | EXPIRE_XX, EXPIRE_NX | EXPIRE_GT | EXPIRE_LT, KV_AT_TIME },
          .apply = expire, .cost = expire_cost, .event = { KV_EVENT_GENERIC, "expire" });

static void persist(struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    bool expires = op_find_first(kv, ctx, &found) && found.item.expires_ms != 0;
    if (expires)
        op_write_expiry(kv, &found, 0);
    op_reply_number(ctx, expires);
}

/* PERSIST key -> 1 if it had an expiry, else 0. */
OP_DEFINE(PERSIST, LEVEL(3), ACL(OP_WRITES), .name = "persist", .arguments = { .keys = 1 },
          .apply = persist, .cost = expire_cost, .event = { KV_EVENT_GENERIC, "persist" });

/* As in Redis, a missing key is reported before an invalid time. */
static void getex(struct kv *kv, const struct op_context *ctx)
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

static void getex_cost(const struct estimate *estimate)
{
    expire_cost(estimate);
    estimate->cost->reply_bytes += cost_value_size(estimate, &estimate->key);
}

static void getex_notify(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                         uint64_t version)
{
    notify_key(kv, KV_EVENT_GENERIC, (op->options & KV_AT_TIME) != 0 ? "expire" : "persist", key,
               version);
}

/* GETEX key; new expiry -> the string or null. */
OP_DEFINE(GETEX, LEVEL(3), ACL(OP_UPDATES), .name = "getex", .types = OP_TYPE_STRING,
          .arguments = { .keys = 1 }, .numbers = { OP_REQUIRED_TIME },
          .options = KV_AT_TIME | KV_AT_NEVER, .rivals = { KV_AT_TIME | KV_AT_NEVER },
          .apply = getex, .cost = getex_cost, .notify = getex_notify);

/* Converts an expiry from the log clock to Unix time, clamped to 0 … INT64_MAX. */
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

static void ttl(const struct kv *kv, const struct op_context *ctx)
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
    op_reply_number(ctx, op_has(ctx, TTL_SECONDS) ? in_seconds(ms) : ms);
}

/* TTL key -> ms until it expires, or with KV_AT_UNIX the Unix time of that; -1: never; -2: no such
 * key. */
OP_DEFINE(TTL, LEVEL(3), ACL(OP_READS), .name = "ttl", .arguments = { .keys = 1 },
          .options = KV_AT_UNIX | TTL_SECONDS, .read = ttl, .cost = cost_small);
