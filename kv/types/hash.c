/* Hashes. */
#include "kv/types/hash.h"

#include "kv/types/elements.h"
#include "kv/types/increment.h"

static void hset(struct kv *kv, const struct op_context *ctx)
{
    int64_t added;

    if (!elements_put(kv, ctx, !op_has(ctx, HSET_NX), &added))
        return;
    if (op_has(ctx, HSET_OK))
        op_reply_plain(ctx, KV_REPLY_OK);
    else
        op_reply_number(ctx, added);
}

/* HSET key (field value)… -> how many fields are new. */
OP_DEFINE(HSET, LEVEL(4), ACL(OP_WRITES), .name = "hset", .types = OP_TYPE_HASH,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .repeat = 2 },
          .options = HSET_NX | HSET_OK, .apply = hset, .cost = cost_put,
          .event = { KV_EVENT_HASH, "hset" });

/* Writes the sum to the field. If field and sum together are longer than a snapshot can hold,
 * replies with an error and returns false. */
static bool put_sum(struct kv *kv, const struct op_context *ctx, struct opened *hash,
                    const struct kv_argument *field, const struct sum *sum)
{
    const struct element element = { .name = *field, .value = sum->text };

    if (element_size(KV_TYPE_HASH, &element) > KV_VALUE_SIZE_MAX) {
        op_reply_error(ctx, KV_TOO_LONG);
        return false;
    }
    (void)op_put(kv, hash, &element);
    op_end_change(kv, hash);
    return true;
}

static void hincrby(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, field */
    struct element old;
    struct opened hash;
    struct sum sum;

    op_arguments(ctx, arguments, 2);
    op_open(kv, ctx, &hash);
    bool exists = collection_get(&hash.elements, &arguments[1], &old);
    if (!sum_integer(ctx, exists ? &old.value : NULL, KV_FIELD_NOT_A_NUMBER, &sum))
        return;
    if (put_sum(kv, ctx, &hash, &arguments[1], &sum))
        op_reply_number(ctx, sum.number);
}

/* HINCRBY key field; increment -> the sum. */
OP_DEFINE(HINCRBY, LEVEL(4), ACL(OP_UPDATES), .name = "hincrby", .types = OP_TYPE_HASH,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 1 }, .numbers = { OP_INTEGER },
          .apply = hincrby, .cost = cost_put, .work = { .once = 4096 },
          .event = { KV_EVENT_HASH, "hincrby" });

static void hincrbyfloat(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[3]; /* key, field, decimal */
    struct element old;
    struct opened hash;
    struct sum sum;

    op_arguments(ctx, arguments, 3);
    op_open(kv, ctx, &hash);
    bool exists = collection_get(&hash.elements, &arguments[1], &old);
    if (!sum_decimal(ctx, exists ? &old.value : NULL, &arguments[2], KV_FIELD_NOT_A_DECIMAL, &sum))
        return;
    if (put_sum(kv, ctx, &hash, &arguments[1], &sum))
        op_reply_bytes(ctx, sum.text.bytes, sum.text.size);
}

/* HINCRBYFLOAT key field increment -> the sum, as a string. */
OP_DEFINE(HINCRBYFLOAT, LEVEL(4), ACL(OP_UPDATES), .name = "hincrbyfloat", .types = OP_TYPE_HASH,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 2 }, .apply = hincrbyfloat,
          .cost = cost_put, .work = { .once = 4096 }, .event = { KV_EVENT_HASH, "hincrbyfloat" });

static void reply_length(const struct op_context *ctx, const struct element *found)
{
    op_reply_number(ctx, found != NULL ? found->value.size : 0);
}

static void hstrlen(const struct kv *kv, const struct op_context *ctx)
{
    elements_reply_each(kv, ctx, reply_length);
}

/* HSTRLEN key field -> the length of the field's value; 0 if it is missing. */
OP_DEFINE(HSTRLEN, LEVEL(4), ACL(OP_METADATA), .name = "hstrlen", .types = OP_TYPE_HASH,
          .arguments = { .keys = 1, .values = 1 }, .read = hstrlen, .cost = cost_small);

static void hgetall(const struct kv *kv, const struct op_context *ctx)
{
    const bool has_both = !op_has(ctx, HGETALL_KEYS | HGETALL_VALS);
    struct element field;
    struct opened hash;
    struct walk walk;

    op_open(kv, ctx, &hash);
    const uint32_t count = collection_count(&hash.elements);
    op_reply(ctx, &(struct kv_reply){ has_both ? KV_REPLY_MAP : KV_REPLY_ARRAY, .number = count });
    collection_walk(&walk, &hash.elements, 0, count, false);
    while (collection_next(&walk, &field)) {
        if (!op_has(ctx, HGETALL_VALS))
            element_reply_name(ctx, &field);
        if (!op_has(ctx, HGETALL_KEYS))
            element_reply_value(ctx, &field);
    }
}

/* HGETALL key -> map of all fields; or, with an option, array of their names or values. */
OP_DEFINE(HGETALL, LEVEL(4), ACL(OP_READS), .name = "hgetall", .types = OP_TYPE_HASH,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1 },
          .options = HGETALL_KEYS | HGETALL_VALS, .rivals = { HGETALL_KEYS | HGETALL_VALS },
          .read = hgetall, .cost = cost_all, .quick_reply_bound = cost_quick_reply_of_all);

static void hget_cost(const struct estimate *estimate)
{
    const uint64_t copied = smaller(estimate->in_flight.longest, COLLECTION_PACKED_MAX);
    const uint64_t added = larger(estimate->in_flight.element, copied);
    uint64_t most = estimate->kv->store->element_size_max;
    size_t at = kv_argument_size(estimate->key.size);
    struct element found = { 0 };
    struct kv_argument name;
    struct opened hash;

    const bool are_long = most > added && most > COST_SMALL_VALUE;
    cost_replies(estimate, 0); /* the array's header */
    if (are_long)
        cost_open(estimate, &estimate->key, &hash);
    while (kv_op_next(estimate->op, &at, &name)) {
        if (are_long)
            most = collection_get(&hash.elements, &name, &found) ? found.value.size : 0;
        cost_replies(estimate, larger(most, added));
    }
}

/* HGET key field -> the field's value or null. */
OP_DEFINE(HGET, LEVEL(4), ACL(OP_READS), .name = "hget", .types = OP_TYPE_HASH,
          .arguments = { .keys = 1, .values = 1 }, .read = elements_get, .cost = hget_cost);

static uint64_t hmget_quick_reply_bound(const struct kv *kv, const struct op_context *ctx)
{
    return (uint64_t)(ctx->op->count + 1) * (kv->store->element_size_max + OP_REPLY_BYTES);
}

/* HMGET key field… -> array with each field's value or null. */
OP_DEFINE(HMGET, LEVEL(4), ACL(OP_READS), .name = "hmget", .types = OP_TYPE_HASH,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1, .repeat = 1 },
          .read = elements_get_many, .cost = hget_cost,
          .quick_reply_bound = hmget_quick_reply_bound);

/* HDEL key field… -> how many fields were deleted. */
OP_DEFINE(HDEL, LEVEL(4), ACL(OP_WRITES), .name = "hdel", .types = OP_TYPE_HASH,
          .arguments = { .keys = 1, .repeat = 1 }, .apply = elements_remove, .cost = cost_remove,
          .event = { KV_EVENT_HASH, "hdel" });

/* HLEN key -> the number of fields. */
OP_DEFINE(HLEN, LEVEL(4), ACL(OP_METADATA), .name = "hlen", .types = OP_TYPE_HASH,
          .arguments = { .keys = 1 }, .read = elements_count, .cost = cost_small);

/* HEXISTS key field -> 1 if the hash has the field, else 0. */
OP_DEFINE(HEXISTS, LEVEL(4), ACL(OP_METADATA), .name = "hexists", .types = OP_TYPE_HASH,
          .arguments = { .keys = 1, .values = 1 }, .read = elements_has, .cost = cost_small);

/* HRANDFIELD key; a random number, COUNT (negative: with repetitions) -> array of fields, or of
 * pairs with their values. Without COUNT: a field or null. */
OP_DEFINE(HRANDFIELD, LEVEL(4), ACL(OP_READS), .name = "hrandfield", .types = OP_TYPE_HASH,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1 },
          .numbers = { OP_INTEGER, OP_NEGATABLE }, .options = KV_WITH_COUNT | KV_WITH_VALUES,
          .read = elements_random, .cost = cost_some);

/* HSCAN key [pattern]; cursor, COUNT -> array: the next cursor, array of fields and values. */
OP_DEFINE(HSCAN, LEVEL(4), ACL(OP_READS), .name = "hscan", .types = OP_TYPE_HASH,
          .arguments = { .keys = 1, .optional = 1 }, .numbers = { OP_NATURAL, OP_NATURAL },
          .read = elements_scan, .cost = cost_scan_elements);
