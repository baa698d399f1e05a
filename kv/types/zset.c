/* Sorted sets. kv/types/zset.h describes scores and ranges in ops. */
#include "kv/types/zset.h"

#include "kv/collection/set_builder.h"
#include "kv/types/elements.h"
#include "kv/types/set.h"
#include "kv/types/set_algebra.h"

static bool is_score(const struct kv_argument *argument)
{
    return argument->size >= 8 && op_read_score(argument) == op_read_score(argument); /* no NaN */
}

static void reply_pair(const struct op_context *ctx, const struct element *member,
                       enum kv_reply_type type)
{
    if (type != KV_REPLY_OK)
        op_reply(ctx, &(struct kv_reply){ type, .number = 2 });
    element_reply_name(ctx, member);
    op_reply_score(ctx, member->score, KV_FORM_DOUBLE);
}

/* -- Adding ------------------------------------------------------------------------------------ */

/* Whether NX, XX, GT and LT let ZADD give a member this score. `old` is NULL if the member is
 * new. */
static bool zadd_applies(const struct op_context *ctx, const struct element *old, double score)
{
    if (old == NULL)
        return !op_has(ctx, ZADD_XX);
    return !op_has(ctx, ZADD_NX) && !(op_has(ctx, ZADD_GT) && score <= old->score) &&
           !(op_has(ctx, ZADD_LT) && score >= old->score);
}

static void zadd(struct kv *kv, const struct op_context *ctx)
{
    const bool adds = op_has(ctx, ZADD_INCR);
    struct element member = { 0 };
    struct lookup lookup;
    const struct element *old = &lookup.old;
    struct kv_argument score;
    int64_t added = 0, changed = 0;
    struct opened set;
    size_t at = 0;

    if (op_has_too_long(ctx))
        return;
    op_open(kv, ctx, &set);
    if (!op_expires_new(kv, ctx, &set))
        return;
    (void)kv_op_next(ctx->op, &at, &score); /* the key */
    while (kv_op_next(ctx->op, &at, &score) && kv_op_next(ctx->op, &at, &member.name)) {
        const bool exists = collection_look_up(&set.elements, &member.name, &lookup);
        member.score = op_read_score(&score) + (adds && exists ? old->score : 0);
        if (member.score != member.score && !op_has(ctx, ZADD_NX)) {
            op_reply_error(ctx, KV_NOT_A_SCORE);
            return;
        }
        const bool changes = zadd_applies(ctx, exists ? old : NULL, member.score);
        if (adds && changes)
            op_reply_score(ctx, member.score, KV_FORM_DOUBLE);
        else if (adds)
            op_reply_plain(ctx, KV_REPLY_NULL);
        if (!changes || (exists && old->score == member.score))
            continue;
        op_put_there(kv, &set, &lookup, &member);
        added += !exists;
        changed++;
    }
    op_end_change(kv, &set);
    if (!adds)
        op_reply_number(ctx, op_has(ctx, ZADD_CH) ? changed : added);
}

/* Whether every second argument from `first` on is a score. */
static bool has_scores(const struct kv_op *op, uint32_t first)
{
    struct kv_argument argument;
    size_t offset = 0;

    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++)
        if (i >= first && (i - first) % 2 == 0 && (argument.size != 8 || !is_score(&argument)))
            return false;
    return true;
}

static bool zadd_is_valid(const struct kv_op *op)
{
    return has_scores(op, 1) && ((op->options & ZADD_INCR) == 0 || op->count == 3);
}

static void zadd_notify(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                        uint64_t version)
{
    notify_key(kv, KV_EVENT_ZSET, (op->options & ZADD_INCR) != 0 ? "zincr" : "zadd", key, version);
}

static uint32_t zadd_count(const struct kv_op *op)
{
    return (op->options & ZADD_XX) != 0 ? 0 : (op->count - 1) / 2;
}

/* ZADD key (score member)…; expiry if the key is new -> how many members are new, or with CH new or
 * changed. INCR takes one pair, and replies with the new score or null. */
OP_DEFINE(ZADD, LEVEL(4), ACL(OP_WRITES), .name = "zadd", .types = OP_TYPE_ZSET,
          .flags = OP_DENYOOM | OP_PUTS_BACK, .arguments = { .keys = 1, .repeat = 2 },
          .numbers = { OP_TIME },
          .options = ZADD_NX | ZADD_XX | ZADD_GT | ZADD_LT | ZADD_CH | ZADD_INCR | KV_AT_TIME,
          .rivals = { ZADD_NX | ZADD_XX, ZADD_NX | ZADD_GT | ZADD_LT, KV_AT_TIME },
          .is_valid = zadd_is_valid, .apply = zadd, .cost = cost_put, .work = { .each = 5632 },
          .notify = zadd_notify, .wakes = { .on = OP_ON_ZSET, .count = zadd_count });

/* -- Ranges ------------------------------------------------------------------------------------ */

/* How many members sort before this name; or up to and including it, if `is_after`. As in Redis,
 * this assumes that the members are ordered by name, which they are if all scores are equal. */
static uint32_t rank_of_name(const struct collection *set, const struct kv_argument *name,
                             bool is_after)
{
    uint32_t low = 0, high = collection_count(set);
    struct element member;

    while (low < high) {
        const uint32_t middle = low + (high - low) / 2;
        collection_at(set, middle, &member);
        const uint32_t size = member.name.size < name->size ? member.name.size : name->size;
        int order = memcmp(member.name.bytes, name->bytes, size);
        if (order == 0)
            order = (member.name.size > name->size) - (member.name.size < name->size);
        if (order < 0 || (order == 0 && is_after))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The rank at which a range starts, or after which it ends if `is_end`. The bound is a score with
 * an "exclusive" byte, or a lexicographic bound such as "[name". */
static uint32_t rank_of_bound(const struct op_context *ctx, const struct collection *set,
                              const struct kv_argument *argument, bool is_end)
{
    struct bound bound = { .is_after = is_end };

    if (op_has(ctx, ZRANGE_BYSCORE)) {
        bound.score = op_read_score(argument);
        bound.is_after ^= argument->bytes[8] != 0;
        return collection_before(set, &bound);
    }
    if (argument->bytes[0] == '-' || argument->bytes[0] == '+')
        return argument->bytes[0] == '+' ? collection_count(set) : 0;
    const struct kv_argument name = { argument->bytes + 1, argument->size - 1 };
    return rank_of_name(set, &name, is_end ^ (argument->bytes[0] == '('));
}

/* The ranks of the members in the op's range (kv/types/zset.h), after LIMIT. */
static struct range ranks_of_range(const struct op_context *ctx, const struct collection *set)
{
    const bool is_down = op_has(ctx, ZRANGE_REV);
    const uint32_t count = collection_count(set);
    struct kv_argument bounds[2] = { { NULL, 0 } }, next;
    size_t at = 0;

    if (!op_has(ctx, ZRANGE_BYSCORE | ZRANGE_BYLEX)) {
        struct range range = op_index_range(ctx->op, count);
        if (is_down)
            range.from = count - range.from - range.size;
        return range;
    }
    while (kv_op_next(ctx->op, &at, &next)) {
        bounds[0] = bounds[1];
        bounds[1] = next;
    }
    const uint32_t from = rank_of_bound(ctx, set, &bounds[is_down], false);
    const uint32_t to = rank_of_bound(ctx, set, &bounds[!is_down], true);
    const uint64_t all = to > from ? to - from : 0;
    const uint64_t skipped = (uint64_t)ctx->op->numbers[0];
    const uint64_t left = skipped < all ? all - skipped : 0;
    const int64_t wanted = ctx->op->numbers[1];
    const uint64_t size = wanted >= 0 && (uint64_t)wanted < left ? (uint64_t)wanted : left;
    return (struct range){ is_down ? from + left - size : from + all - left, size };
}

static void zcount(const struct kv *kv, const struct op_context *ctx)
{
    struct opened set;

    op_open(kv, ctx, &set);
    op_reply_number(ctx, (int64_t)ranks_of_range(ctx, &set.elements).size);
}

/* The last two arguments are the bounds of a range of a sorted set. */
static bool range_is_valid(const struct kv_op *op)
{
    const uint32_t kind = op->options & (ZRANGE_BYSCORE | ZRANGE_BYLEX);
    struct kv_argument argument;
    size_t offset = 0;
    bool is_valid = true;

    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++) {
        if (i + 2 < op->count)
            continue;
        if (kind == 0)
            is_valid = is_valid && argument.size == 0;
        else if (kind == ZRANGE_BYSCORE)
            is_valid = is_valid && argument.size == 9 && is_score(&argument);
        else
            is_valid = is_valid && argument.size > 0 && memchr("-+[(", argument.bytes[0], 4);
    }
    return is_valid;
}

/* ZCOUNT key range -> how many members are in the range. */
OP_DEFINE(ZCOUNT, LEVEL(4), ACL(OP_READS), .name = "zcount", .types = OP_TYPE_ZSET,
          .arguments = { .keys = 1, .values = 2 }, .numbers = { OP_INTEGER, OP_INTEGER },
          .options = ZRANGE_BYSCORE | ZRANGE_BYLEX, .rivals = { ZRANGE_BYSCORE | ZRANGE_BYLEX },
          .is_valid = range_is_valid, .read = zcount, .cost = cost_small,
          .work = { .once = 12288 });

/* Replies with the members at these ranks, and with their scores for WITHSCORES. */
static void reply_members(const struct op_context *ctx, const struct collection *set,
                          struct range range)
{
    const bool with_scores = op_has(ctx, KV_WITH_VALUES);
    struct element member;
    struct walk walk;

    op_reply(ctx, &(struct kv_reply){ with_scores ? KV_REPLY_PAIRS : KV_REPLY_ARRAY,
                                      .number = (int64_t)range.size });
    collection_walk(&walk, set, (uint32_t)range.from, (uint32_t)range.size,
                    op_has(ctx, ZRANGE_REV));
    while (collection_next(&walk, &member))
        if (with_scores)
            reply_pair(ctx, &member, KV_REPLY_PAIR);
        else
            element_reply_name(ctx, &member);
}

static void reply_whole(const struct op_context *ctx, const struct collection *set)
{
    reply_members(ctx, set, (struct range){ 0, collection_count(set) });
}

static void zrange(const struct kv *kv, const struct op_context *ctx)
{
    struct opened set;

    op_open(kv, ctx, &set);
    reply_members(ctx, &set.elements, ranks_of_range(ctx, &set.elements));
}

/* The size of a reply with the op's range of this key. Writes in flight shift ranks. But a member gets
 * between two scores only by a write that names it, so twice the growth of those writes covers that. */
static uint64_t range_reply_bytes(const struct estimate *estimate, const struct kv_argument *key)
{
    const uint64_t grown = estimate->in_flight.memory_bytes;
    struct kv_op op = *estimate->op;
    const struct op_context ctx = { .op = &op, .def = estimate->def };
    struct opened set;

    cost_open(estimate, key, &set);
    if (cost_ranks_stay(estimate))
        return cost_reply_at(&set, ranks_of_range(&ctx, &set.elements));
    const struct measured now = cost_measure_opened(&set);
    const uint64_t count = now.count + grown / COLLECTION_ELEMENT_BYTES;
    const uint64_t limited = op.numbers[1] < 0 ? count : smaller((uint64_t)op.numbers[1], count);
    const bool is_by_rank = !op_has(&ctx, ZRANGE_BYSCORE | ZRANGE_BYLEX);
    const uint64_t bytes =
        cost_reply_of_any(estimate, &now, is_by_rank ? cost_range_max(&op, count) : limited);
    if (bytes <= COST_SMALL_REPLY || !op_has(&ctx, ZRANGE_BYSCORE))
        return bytes;
    op.numbers[0] = 0; /* without LIMIT */
    op.numbers[1] = -1;
    return smaller(bytes, cost_reply_at(&set, ranks_of_range(&ctx, &set.elements)) + 2 * grown);
}

static void zrange_cost(const struct estimate *estimate)
{
    cost_replies(estimate, range_reply_bytes(estimate, &estimate->key));
}

/* ZRANGE key range -> array of the members in the range, or of pairs with their scores. */
OP_DEFINE(ZRANGE, LEVEL(4), ACL(OP_READS), .name = "zrange", .types = OP_TYPE_ZSET,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1, .values = 2 },
          .numbers = { OP_INTEGER, OP_INTEGER },
          .options = ZRANGE_BYSCORE | ZRANGE_BYLEX | ZRANGE_REV | KV_WITH_VALUES,
          .rivals = { ZRANGE_BYSCORE | ZRANGE_BYLEX }, .is_valid = range_is_valid, .read = zrange,
          .cost = zrange_cost, .work = { .once = 12288 },
          .quick_reply_bound = cost_quick_reply_of_all);

/* Whether the log entry's work budget (kv/op/work.h) allows removing this range of members from the
 * sorted set. If not, replies with an error. */
static bool may_cut(const struct kv *kv, const struct op_context *ctx, const struct collection *set,
                    uint64_t count)
{
    return !set->is_large || work_take(kv, ctx, work_to_unindex(count));
}

static void cut(struct kv *kv, struct opened *set, struct range range)
{
    if (range.size > 0) {
        op_begin_change(kv, set);
        collection_cut(&set->elements, (uint32_t)range.from, (uint32_t)range.size);
    }
    op_end_change(kv, set);
}

static void zremrange(struct kv *kv, const struct op_context *ctx)
{
    struct opened set;

    op_open(kv, ctx, &set);
    const struct range range = ranks_of_range(ctx, &set.elements);
    if (!may_cut(kv, ctx, &set.elements, range.size))
        return;
    cut(kv, &set, range);
    op_reply_number(ctx, (int64_t)range.size);
}

static void zremrange_notify(const struct kv *kv, const struct kv_op *op,
                             const struct kv_argument *key, uint64_t version)
{
    const char *name = (op->options & ZRANGE_BYSCORE) != 0 ? "zremrangebyscore"
                       : (op->options & ZRANGE_BYLEX) != 0 ? "zremrangebylex"
                                                           : "zremrangebyrank";

    notify_key(kv, KV_EVENT_ZSET, name, key, version);
}

/* ZREMRANGE key range -> how many members were removed. */
OP_DEFINE(ZREMRANGE, LEVEL(4), ACL(OP_WRITES), .name = "zremrangebyscore", .types = OP_TYPE_ZSET,
          .arguments = { .keys = 1, .values = 2 }, .numbers = { OP_INTEGER, OP_INTEGER },
          .options = ZRANGE_BYSCORE | ZRANGE_BYLEX, .rivals = { ZRANGE_BYSCORE | ZRANGE_BYLEX },
          .is_valid = range_is_valid, .apply = zremrange, .cost = cost_remove,
          .work = { .once = 12288 }, .notify = zremrange_notify);

static bool copy_range(const struct kv *kv, const struct op_context *ctx, uint32_t first,
                       struct collection *result)
{
    struct kv_argument keys[2];
    struct set_builder members;
    struct element member;
    struct opened set;
    struct walk walk;

    op_arguments(ctx, keys, 2);
    op_open_key(kv, ctx, &keys[first], &set);
    const struct range range = ranks_of_range(ctx, &set.elements);
    const uint32_t from = (uint32_t)range.from, to = (uint32_t)(range.from + range.size);
    const struct set_builder_limits room = { range.size,
                                             collection_bytes_before(&set.elements, to) -
                                                 collection_bytes_before(&set.elements, from) };
    if (!work_take(kv, ctx, work_to_build(room.count, room.bytes)))
        return false;
    set_builder_start(&members, kv->items.pages, KV_TYPE_ZSET, &room);
    collection_walk(&walk, &set.elements, from, (uint32_t)range.size, false);
    while (collection_next(&walk, &member))
        set_builder_add(&members, &member);
    set_builder_end(&members, AGGREGATE_SUM, result);
    return true;
}

static void zrangestore(struct kv *kv, const struct op_context *ctx)
{
    op_store_result(kv, ctx, copy_range);
}

/* Writes in flight may move any members into the range. */
static void zrangestore_cost(const struct estimate *estimate)
{
    const struct op_context ctx = cost_context(estimate);
    struct opened source;

    cost_open(estimate, &estimate->second, &source);
    struct measured members = cost_measure_opened(&source);
    if (cost_ranks_stay(estimate)) {
        const struct range range = ranks_of_range(&ctx, &source.elements);
        members.count = range.size;
        members.bytes = cost_bytes_at(&source, range);
    } else {
        const uint64_t reply_bytes = range_reply_bytes(estimate, &estimate->second);
        members.count = smaller(members.count, reply_bytes / COST_ELEMENT_REPLY_BYTES);
        members.bytes = smaller(members.bytes, reply_bytes);
    }
    estimate->cost->work = work_to_build(members.count, members.bytes);
    cost_builds(estimate, &members, 1);
}

/* ZRANGESTORE destination source range -> how many members were stored. */
OP_DEFINE(ZRANGESTORE, LEVEL(4), ACL(OP_WRITES, OP_READS), .name = "zrangestore",
          .types = OP_TYPE_ZSET, .flags = OP_DENYOOM | OP_COPIES | OP_STORES,
          .arguments = { .keys = 2, .values = 2 }, .numbers = { OP_INTEGER, OP_INTEGER },
          .options = ZRANGE_BYSCORE | ZRANGE_BYLEX | ZRANGE_REV,
          .rivals = { ZRANGE_BYSCORE | ZRANGE_BYLEX }, .is_valid = range_is_valid,
          .apply = zrangestore, .cost = zrangestore_cost, .work = { .once = 12288 },
          .event = { KV_EVENT_ZSET, "zrangestore" });

static void zrank(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, member */
    struct element member;
    struct opened set;

    op_arguments(ctx, arguments, 2);
    op_open(kv, ctx, &set);
    if (!collection_get(&set.elements, &arguments[1], &member)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    const struct bound bound = { member.score, &arguments[1], false };
    const uint32_t rank = collection_before(&set.elements, &bound);
    op_reply_number(ctx,
                    op_has(ctx, ZRANK_REV) ? collection_count(&set.elements) - 1 - rank : rank);
}

/* ZRANK key member -> the member's rank or null. */
OP_DEFINE(ZRANK, LEVEL(4), ACL(OP_READS), .name = "zrank", .types = OP_TYPE_ZSET,
          .arguments = { .keys = 1, .values = 1 }, .options = ZRANK_REV, .read = zrank,
          .cost = cost_small);

/* -- Popping ----------------------------------------------------------------------------------- */

static struct range ends(const struct op_context *ctx, const struct collection *set)
{
    const uint32_t count = collection_count(set);
    const int64_t wanted = op_count_given(ctx->op);
    const uint32_t size = wanted < count ? (uint32_t)wanted : count;

    return (struct range){ op_has(ctx, ZPOP_MAX) ? count - size : 0, size };
}

/* Pops the op's COUNT of members. The reply has each with its score, under a header of `type`;
 * KV_REPLY_OK: under none. */
static void pop(struct kv *kv, const struct op_context *ctx, struct opened *set,
                enum kv_reply_type type)
{
    const struct range range = ends(ctx, &set->elements);
    struct element member;
    struct walk walk;

    collection_walk(&walk, &set->elements, (uint32_t)range.from, (uint32_t)range.size,
                    op_has(ctx, ZPOP_MAX));
    while (collection_next(&walk, &member))
        reply_pair(ctx, &member, type);
    cut(kv, set, range);
}

static void zpop(struct kv *kv, const struct op_context *ctx)
{
    const bool has_count = op_has(ctx, KV_WITH_COUNT);
    struct opened set;

    op_open(kv, ctx, &set);
    const uint32_t size = (uint32_t)ends(ctx, &set.elements).size;
    if (!may_cut(kv, ctx, &set.elements, size))
        return;
    if (has_count)
        op_reply(ctx, &(struct kv_reply){ KV_REPLY_PAIRS, .number = size });
    else
        op_reply_array(ctx, 2 * size);
    pop(kv, ctx, &set, has_count ? KV_REPLY_PAIR : KV_REPLY_OK);
}

static void zpop_cost(const struct estimate *estimate)
{
    (void)cost_pops(estimate, (estimate->op->options & ZPOP_MAX) != 0 ? COST_LAST : COST_FIRST);
}

static void zpop_notify(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                        uint64_t version)
{
    notify_key(kv, KV_EVENT_ZSET, (op->options & ZPOP_MAX) != 0 ? "zpopmax" : "zpopmin", key,
               version);
}

/* ZPOP key; 0, COUNT -> pairs of the popped members and their scores. Without COUNT: array of one
 * member and its score. */
OP_DEFINE(ZPOP, LEVEL(4), ACL(OP_UPDATES), .name = "zpopmin", .types = OP_TYPE_ZSET,
          .arguments = { .keys = 1 }, .numbers = { OP_UNUSED, OP_NATURAL },
          .options = ZPOP_MAX | KV_WITH_COUNT, .apply = zpop, .cost = zpop_cost,
          .notify = zpop_notify);

static void zmpop(struct kv *kv, const struct op_context *ctx)
{
    const bool has_count = op_has(ctx, KV_WITH_COUNT);
    struct kv_argument key;
    struct opened set;
    size_t at = 0;

    while (kv_op_next(ctx->op, &at, &key)) {
        op_open_key(kv, ctx, &key, &set);
        if (collection_count(&set.elements) == 0)
            continue;
        const uint32_t size = (uint32_t)ends(ctx, &set.elements).size;
        if (!may_cut(kv, ctx, &set.elements, size))
            return;
        op_reply_array(ctx, has_count ? 2 : 3);
        op_reply_bytes(ctx, key.bytes, key.size);
        if (has_count)
            op_reply_array(ctx, size);
        pop(kv, ctx, &set, has_count ? KV_REPLY_ARRAY : KV_REPLY_OK);
        return;
    }
    op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
}

static void zmpop_cost(const struct estimate *estimate)
{
    cost_pops_any(estimate, zpop_cost);
}

/* A member that was added again since the pop keeps its new score. */
static struct kv_op zmpop_put_back(const struct kv_op *op)
{
    return (struct kv_op){ .opcode = KV_OP_ZADD, .options = ZADD_NX, .database = op->database };
}

/* ZMPOP, BZPOPMIN and BZPOPMAX: key…; 0, COUNT -> array: the first key that has members, and an
 * array of the popped pairs, or without COUNT the member and its score. A null array if all are
 * empty. */
OP_DEFINE(ZMPOP, LEVEL(4), ACL(OP_UPDATES), .name = "zmpop", .types = OP_TYPE_ZSET,
          .flags = OP_TAKES_FIRST_FOUND, .arguments = { .repeat = 1, .repeats_key = true },
          .numbers = { OP_UNUSED, OP_NATURAL }, .options = ZPOP_MAX | KV_HOLD | KV_WITH_COUNT,
          .apply = zmpop, .cost = zmpop_cost, .notify = zpop_notify,
          .blocks = { .on = OP_ON_ZSET, .put_back = zmpop_put_back });

/* -- Several sorted sets ----------------------------------------------------------------------- */

static bool weights_are_valid(const struct kv_op *op)
{
    return has_scores(op, op->opcode == KV_OP_ZSTORE ? 3 : 1);
}

static void zcombine(const struct kv *kv, const struct op_context *ctx)
{
    op_reply_result(kv, ctx, sets_combine, reply_whole);
}

/* ZINTER, ZUNION and ZDIFF: (key weight)…; enum kv_set_combination, enum kv_aggregate -> array of
 * members, or of pairs with their scores. A key may be a set, whose members have the score 1. */
OP_DEFINE(ZCOMBINE, LEVEL(4), ACL(OP_READS), .name = "zunion", .types = OP_TYPE_ZSET | OP_TYPE_SET,
          .flags = OP_LARGE_REPLY, .arguments = { .repeat = 2, .repeats_key = true },
          .numbers = { OP_ONE_OF_3, OP_ONE_OF_3 }, .options = KV_WITH_VALUES,
          .is_valid = weights_are_valid, .read = zcombine, .cost = sets_cost);

static void zstore_notify(const struct kv *kv, const struct kv_op *op,
                          const struct kv_argument *key, uint64_t version)
{
    static const char *const names[] = {
        [SETS_INTER] = "zinterstore", [SETS_UNION] = "zunionstore", [SETS_DIFF] = "zdiffstore"
    };

    notify_key(kv, KV_EVENT_ZSET, names[op->numbers[0]], key, version);
}

/* ZINTERSTORE, ZUNIONSTORE and ZDIFFSTORE: destination "" (key weight)…; as ZCOMBINE -> the number
 * of members in the result. */
OP_DEFINE(ZSTORE, LEVEL(4), ACL(OP_WRITES, OP_READS), .name = "zunionstore",
          .types = OP_TYPE_ZSET | OP_TYPE_SET, .flags = OP_DENYOOM | OP_COPIES | OP_STORES,
          .arguments = { .keys = 1, .values = 1, .repeat = 2, .repeats_key = true },
          .numbers = { OP_ONE_OF_3, OP_ONE_OF_3 }, .is_valid = weights_are_valid,
          .apply = sets_store, .cost = sets_cost, .notify = zstore_notify);

/* ZINTERCARD key…; LIMIT (0: none) -> how many members all the sorted sets have in common. */
OP_DEFINE(ZINTERCARD, LEVEL(4), ACL(OP_READS), .name = "zintercard",
          .types = OP_TYPE_ZSET | OP_TYPE_SET, .arguments = { .repeat = 1, .repeats_key = true },
          .numbers = { OP_NATURAL }, .read = sets_count_common, .cost = sets_cost);

/* -- Reading and removing by name -------------------------------------------------------------- */

/* ZREM key member… -> how many members were removed. */
OP_DEFINE(ZREM, LEVEL(4), ACL(OP_WRITES), .name = "zrem", .types = OP_TYPE_ZSET,
          .arguments = { .keys = 1, .repeat = 1 }, .apply = elements_remove, .cost = cost_remove,
          .event = { KV_EVENT_ZSET, "zrem" });

/* ZCARD key -> the number of members. */
OP_DEFINE(ZCARD, LEVEL(4), ACL(OP_METADATA), .name = "zcard", .types = OP_TYPE_ZSET,
          .arguments = { .keys = 1 }, .read = elements_count, .cost = cost_small);

/* ZSCORE key member -> the member's score or null. */
OP_DEFINE(ZSCORE, LEVEL(4), ACL(OP_READS), .name = "zscore", .types = OP_TYPE_ZSET,
          .arguments = { .keys = 1, .values = 1 }, .read = elements_get, .cost = cost_small);

/* ZMSCORE key member… -> array with each member's score or null. */
OP_DEFINE(ZMSCORE, LEVEL(4), ACL(OP_READS), .name = "zmscore", .types = OP_TYPE_ZSET,
          .arguments = { .keys = 1, .repeat = 1 }, .read = elements_get_many, .cost = cost_numbers);

/* ZRANDMEMBER key; a random number, COUNT (negative: with repetitions) -> array of members, or of
 * pairs with their scores. Without COUNT: a member or null. */
OP_DEFINE(ZRANDMEMBER, LEVEL(4), ACL(OP_READS), .name = "zrandmember", .types = OP_TYPE_ZSET,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1 },
          .numbers = { OP_INTEGER, OP_NEGATABLE }, .options = KV_WITH_COUNT | KV_WITH_VALUES,
          .read = elements_random, .cost = cost_some);

/* ZSCAN key [pattern]; cursor, COUNT -> array: the next cursor, array of members and scores. */
OP_DEFINE(ZSCAN, LEVEL(4), ACL(OP_READS), .name = "zscan", .types = OP_TYPE_ZSET,
          .arguments = { .keys = 1, .optional = 1 }, .numbers = { OP_NATURAL, OP_NATURAL },
          .read = elements_scan, .cost = cost_scan_elements);
