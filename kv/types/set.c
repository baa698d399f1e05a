/* Sets. */
#include "kv/types/set.h"

#include "kv/types/elements.h"
#include "kv/types/set_algebra.h"

static void sadd(struct kv *kv, const struct op_context *ctx)
{
    int64_t added;

    if (elements_put(kv, ctx, false, &added))
        op_reply_number(ctx, added);
}

/* SADD key member… -> how many members are new. */
OP_DEFINE(SADD, LEVEL(4), ACL(OP_WRITES), .name = "sadd", .types = OP_TYPE_SET, .flags = OP_DENYOOM,
          .arguments = { .keys = 1, .repeat = 1 }, .apply = sadd, .cost = cost_put,
          .event = { KV_EVENT_SET, "sadd" });

static void smembers(const struct kv *kv, const struct op_context *ctx)
{
    struct opened set;

    op_open(kv, ctx, &set);
    op_reply_members(ctx, &set.elements);
}

/* SMEMBERS key -> the whole set. */
OP_DEFINE(SMEMBERS, LEVEL(4), ACL(OP_READS), .name = "smembers", .types = OP_TYPE_SET,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1 }, .read = smembers, .cost = cost_all,
          .quick_reply_bound = cost_quick_reply_of_all);

static void spop(struct kv *kv, const struct op_context *ctx)
{
    const bool has_count = op_has(ctx, KV_WITH_COUNT);
    const int64_t wanted = op_count_given(ctx->op);
    uint64_t random = (uint64_t)ctx->op->numbers[0];
    struct element member;
    struct opened set;

    op_open(kv, ctx, &set);
    uint32_t count = collection_count(&set.elements);
    const uint32_t least = wanted < count ? count - (uint32_t)wanted : 0;
    if (!work_take(kv, ctx, (uint64_t)(count - least) * WORK_CHANGE))
        return;
    if (has_count)
        op_reply_set(ctx, count - least);
    else if (count == 0)
        op_reply_plain(ctx, KV_REPLY_NULL);
    for (; count > least; count--) {
        uint32_t rank = elements_random_rank(count, &random);
        op_begin_change(kv, &set);
        collection_at(&set.elements, rank, &member);
        element_reply_name(ctx, &member);
        collection_cut(&set.elements, rank, 1);
    }
    op_end_change(kv, &set);
}

static void spop_cost(const struct estimate *estimate)
{
    estimate->cost->work = cost_pops(estimate, COST_ANYWHERE) * WORK_CHANGE;
}

/* SPOP key; a random number, COUNT -> set of the removed members. Without COUNT: a member or
 * null. */
OP_DEFINE(SPOP, LEVEL(4), ACL(OP_UPDATES), .name = "spop", .types = OP_TYPE_SET,
          .arguments = { .keys = 1 }, .numbers = { OP_INTEGER, OP_NATURAL },
          .options = KV_WITH_COUNT, .apply = spop, .cost = spop_cost, .work = { .once = 4096 },
          .event = { KV_EVENT_SET, "spop" });

static void smismember(const struct kv *kv, const struct op_context *ctx)
{
    op_reply_array(ctx, ctx->op->count - 1);
    elements_reply_each(kv, ctx, element_reply_presence);
}

/* SMISMEMBER key member… -> array with 1 for each member that the set has, else 0. */
OP_DEFINE(SMISMEMBER, LEVEL(4), ACL(OP_READS), .name = "smismember", .types = OP_TYPE_SET,
          .arguments = { .keys = 1, .repeat = 1 }, .read = smismember, .cost = cost_numbers);

static void smove(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[3]; /* from, to, member */
    struct element member;
    struct opened set;

    op_arguments(ctx, arguments, 3);
    op_open(kv, ctx, &set);
    bool exists = collection_get(&set.elements, &arguments[2], &member);
    if (exists && !op_is_same(&arguments[0], &arguments[1])) {
        op_begin_change(kv, &set);
        (void)collection_remove(&set.elements, &arguments[2]);
        op_end_change(kv, &set);
        op_open_key(kv, ctx, &arguments[1], &set);
        if (!collection_get(&set.elements, &arguments[2], &member)) {
            (void)op_put(kv, &set, &(struct element){ .name = arguments[2] });
            op_end_change(kv, &set);
        }
    }
    op_reply_number(ctx, exists);
}

static void smove_notify(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                         uint64_t version)
{
    struct kv_argument source;

    op_arguments(&(struct op_context){ .op = op }, &source, 1);
    notify_key(kv, KV_EVENT_SET, op_is_same(key, &source) ? "srem" : "sadd", key, version);
}

/* SMOVE source destination member -> 1, or 0 if the source does not have the member. */
OP_DEFINE(SMOVE, LEVEL(4), ACL(OP_UPDATES, OP_WRITES), .name = "smove", .types = OP_TYPE_SET,
          .flags = OP_DENYOOM | OP_NEEDS_SOURCE, .arguments = { .keys = 2, .values = 1 },
          .apply = smove, .cost = cost_move_member, .work = { .once = 6144 },
          .notify = smove_notify);

static void scombine(const struct kv *kv, const struct op_context *ctx)
{
    op_reply_result(kv, ctx, sets_combine, op_reply_members);
}

/* SINTER, SUNION and SDIFF: key…; enum kv_set_combination -> the resulting set. */
OP_DEFINE(SCOMBINE, LEVEL(4), ACL(OP_READS), .name = "sinter", .types = OP_TYPE_SET,
          .flags = OP_LARGE_REPLY, .arguments = { .repeat = 1, .repeats_key = true },
          .numbers = { OP_ONE_OF_3 }, .read = scombine, .cost = sets_cost);

static void sstore_notify(const struct kv *kv, const struct kv_op *op,
                          const struct kv_argument *key, uint64_t version)
{
    static const char *const names[] = {
        [SETS_INTER] = "sinterstore", [SETS_UNION] = "sunionstore", [SETS_DIFF] = "sdiffstore"
    };

    notify_key(kv, KV_EVENT_SET, names[op->numbers[0]], key, version);
}

/* SINTERSTORE, SUNIONSTORE and SDIFFSTORE: destination key…; enum kv_set_combination -> the number
 * of members in the result. */
OP_DEFINE(SSTORE, LEVEL(4), ACL(OP_WRITES, OP_READS), .name = "sinterstore", .types = OP_TYPE_SET,
          .flags = OP_DENYOOM | OP_COPIES | OP_STORES,
          .arguments = { .keys = 1, .repeat = 1, .repeats_key = true }, .numbers = { OP_ONE_OF_3 },
          .apply = sets_store, .cost = sets_cost, .notify = sstore_notify);

/* SINTERCARD key…; LIMIT (0: none) -> how many members all the sets have in common. */
OP_DEFINE(SINTERCARD, LEVEL(4), ACL(OP_READS), .name = "sintercard", .types = OP_TYPE_SET,
          .arguments = { .repeat = 1, .repeats_key = true }, .numbers = { OP_NATURAL },
          .read = sets_count_common, .cost = sets_cost);

/* SREM key member… -> how many members were removed. */
OP_DEFINE(SREM, LEVEL(4), ACL(OP_WRITES), .name = "srem", .types = OP_TYPE_SET,
          .arguments = { .keys = 1, .repeat = 1 }, .apply = elements_remove, .cost = cost_remove,
          .event = { KV_EVENT_SET, "srem" });

/* SCARD key -> the number of members. */
OP_DEFINE(SCARD, LEVEL(4), ACL(OP_METADATA), .name = "scard", .types = OP_TYPE_SET,
          .arguments = { .keys = 1 }, .read = elements_count, .cost = cost_small);

/* SISMEMBER key member -> 1 if the set has the member, else 0. */
OP_DEFINE(SISMEMBER, LEVEL(4), ACL(OP_METADATA), .name = "sismember", .types = OP_TYPE_SET,
          .arguments = { .keys = 1, .values = 1 }, .read = elements_has, .cost = cost_small);

/* SRANDMEMBER key; a random number, COUNT (negative: with repetitions) -> array of members. Without
 * COUNT: a member or null. */
OP_DEFINE(SRANDMEMBER, LEVEL(4), ACL(OP_READS), .name = "srandmember", .types = OP_TYPE_SET,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1 },
          .numbers = { OP_INTEGER, OP_NEGATABLE }, .options = KV_WITH_COUNT,
          .read = elements_random, .cost = cost_some);

/* SSCAN key [pattern]; cursor, COUNT -> array: the next cursor, array of members. */
OP_DEFINE(SSCAN, LEVEL(4), ACL(OP_READS), .name = "sscan", .types = OP_TYPE_SET,
          .arguments = { .keys = 1, .optional = 1 }, .numbers = { OP_NATURAL, OP_NATURAL },
          .read = elements_scan, .cost = cost_scan_elements);
