/* Calls on sorted sets: scores, and ranges by rank, by score and by name. In calls a score is the 8
 * bytes of a double. KV_AT_RIGHT: from the highest score down. */
#include "kv/base/bytes.h"
#include "kv/collection/set_builder.h"
#include "kv/op/context.h"
#include "kv/op/work.h"

double op_read_score(const struct kv_argument *argument)
{
    const uint64_t bits = bytes_load(argument->bytes, 8);
    double score;

    memcpy(&score, &bits, sizeof score);
    return score;
}

bool op_is_score(const struct kv_argument *argument)
{
    return argument->size >= 8 && op_read_score(argument) == op_read_score(argument); /* no NaN */
}

void op_reply_score(const struct op_context *ctx, double score, enum kv_form form)
{
    int64_t bits;

    memcpy(&bits, &score, sizeof bits);
    op_reply(ctx, &(struct kv_reply){ KV_REPLY_SCORE, .form = form, .number = bits });
}

static void tell_name(const struct op_context *ctx, const struct element *member)
{
    op_reply_bytes(ctx, member->name.bytes, member->name.size);
}

static void tell_pair(const struct op_context *ctx, const struct element *member,
                      enum kv_reply_type type)
{
    if (type != KV_REPLY_OK)
        op_reply(ctx, &(struct kv_reply){ type, .number = 2 });
    tell_name(ctx, member);
    op_reply_score(ctx, member->score, KV_FORM_DOUBLE);
}

/* -- Adding ------------------------------------------------------------------------------------ */

/* Whether the call wants this change; `old` is NULL if there is no such member. */
static bool is_wanted(const struct op_context *ctx, const struct element *old, double score)
{
    if (old == NULL)
        return !op_has(ctx, KV_IF_PRESENT);
    return !op_has(ctx, KV_IF_ABSENT) && !(op_has(ctx, KV_IF_LATER) && score <= old->score) &&
           !(op_has(ctx, KV_IF_EARLIER) && score >= old->score);
}

void op_put_members(struct kv *kv, const struct op_context *ctx)
{
    const bool adds = op_has(ctx, KV_ADD_SCORE);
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
        if (member.score != member.score && !op_has(ctx, KV_IF_ABSENT)) {
            op_reply_error(ctx, KV_NOT_A_SCORE);
            return;
        }
        const bool changes = is_wanted(ctx, exists ? old : NULL, member.score);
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
        op_reply_number(ctx, op_has(ctx, KV_COUNT_CHANGED) ? changed : added);
}

/* -- Ranges ------------------------------------------------------------------------------------ */

/* How many members are before this name; or up to it, if `is_after`. Names have an order where all
 * scores are the same, or rise with the names. */
static uint32_t before_name(const struct collection *set, const struct kv_argument *name,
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

/* How many members are before a bound: of a score, that and whether to leave it out; of a name, one
 * of "-", "+", "[" and "(", and the name. `is_end`: what the bound names is before it, unless it is
 * left out. */
static uint32_t before(const struct op_context *ctx, const struct collection *set,
                       const struct kv_argument *argument, bool is_end)
{
    struct bound bound = { .is_after = is_end };

    if (op_has(ctx, KV_BY_SCORE)) {
        bound.score = op_read_score(argument);
        bound.is_after ^= argument->bytes[8] != 0;
        return collection_before(set, &bound);
    }
    if (argument->bytes[0] == '-' || argument->bytes[0] == '+')
        return argument->bytes[0] == '+' ? collection_count(set) : 0;
    const struct kv_argument name = { argument->bytes + 1, argument->size - 1 };
    return before_name(set, &name, is_end ^ (argument->bytes[0] == '('));
}

/* The places that the call's last two arguments enclose, less what its numbers leave out: how many
 * at first, and how many after so many (negative: none). Without KV_BY_SCORE and KV_BY_NAME, the
 * numbers are ranks. */
struct range op_members(const struct op_context *ctx, const struct collection *set)
{
    const bool is_down = op_has(ctx, KV_AT_RIGHT);
    const uint32_t count = collection_count(set);
    struct kv_argument bounds[2] = { { NULL, 0 } }, next;
    size_t at = 0;

    if (!op_has(ctx, KV_BY_SCORE | KV_BY_NAME)) {
        struct range range = op_index_range(ctx->op, count);
        if (is_down)
            range.from = count - range.from - range.size;
        return range;
    }
    while (kv_op_next(ctx->op, &at, &next)) {
        bounds[0] = bounds[1];
        bounds[1] = next;
    }
    const uint32_t from = before(ctx, set, &bounds[is_down], false);
    const uint32_t to = before(ctx, set, &bounds[!is_down], true);
    const uint64_t all = to > from ? to - from : 0;
    const uint64_t skipped = (uint64_t)ctx->op->numbers[0];
    const uint64_t left = skipped < all ? all - skipped : 0;
    const int64_t wanted = ctx->op->numbers[1];
    const uint64_t size = wanted >= 0 && (uint64_t)wanted < left ? (uint64_t)wanted : left;
    return (struct range){ is_down ? from + left - size : from + all - left, size };
}

void op_count_members(const struct kv *kv, const struct op_context *ctx)
{
    struct opened set;

    op_open(kv, ctx, &set);
    op_reply_number(ctx, (int64_t)op_members(ctx, &set.elements).size);
}

/* Tells the members in a range: with their scores, if the call wants them. */
static void tell_members(const struct op_context *ctx, const struct collection *set,
                         struct range range)
{
    const bool with_scores = op_has(ctx, KV_WITH_VALUES);
    struct element member;
    struct walk walk;

    op_reply(ctx, &(struct kv_reply){ with_scores ? KV_REPLY_PAIRS : KV_REPLY_ARRAY,
                                      .number = (int64_t)range.size });
    collection_walk(&walk, set, (uint32_t)range.from, (uint32_t)range.size,
                    op_has(ctx, KV_AT_RIGHT));
    while (collection_next(&walk, &member))
        if (with_scores)
            tell_pair(ctx, &member, KV_REPLY_PAIR);
        else
            tell_name(ctx, &member);
}

void op_reply_scored(const struct op_context *ctx, const struct collection *set)
{
    tell_members(ctx, set, (struct range){ 0, collection_count(set) });
}

void op_get_members(const struct kv *kv, const struct op_context *ctx)
{
    struct opened set;

    op_open(kv, ctx, &set);
    tell_members(ctx, &set.elements, op_members(ctx, &set.elements));
}

static void cut(struct kv *kv, struct opened *set, struct range range)
{
    if (range.size > 0) {
        op_begin_change(kv, set);
        collection_cut(&set->elements, (uint32_t)range.from, (uint32_t)range.size);
    }
    op_end_change(kv, set);
}

void op_remove_members(struct kv *kv, const struct op_context *ctx)
{
    struct opened set;

    op_open(kv, ctx, &set);
    const struct range range = op_members(ctx, &set.elements);
    cut(kv, &set, range);
    op_reply_number(ctx, (int64_t)range.size);
}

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
    const struct range range = op_members(ctx, &set.elements);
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
    set_builder_end(&members, KV_TAKE_SUM, result);
    return true;
}

/* The first key gets what the second one has in the range. */
void op_store_members(struct kv *kv, const struct op_context *ctx)
{
    op_store_result(kv, ctx, copy_range);
}

void op_rank(const struct kv *kv, const struct op_context *ctx)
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
                    op_has(ctx, KV_AT_RIGHT) ? collection_count(&set.elements) - 1 - rank : rank);
}

/* -- Popping ----------------------------------------------------------------------------------- */

static struct range ends(const struct op_context *ctx, const struct collection *set)
{
    const uint32_t count = collection_count(set);
    const int64_t wanted = op_count_given(ctx->op);
    const uint32_t size = wanted < count ? (uint32_t)wanted : count;

    return (struct range){ op_has(ctx, KV_AT_RIGHT) ? count - size : 0, size };
}

/* Tells the members in pairs of this type, and removes them. */
static void pop(struct kv *kv, const struct op_context *ctx, struct opened *set,
                enum kv_reply_type type)
{
    const struct range range = ends(ctx, &set->elements);
    struct element member;
    struct walk walk;

    collection_walk(&walk, &set->elements, (uint32_t)range.from, (uint32_t)range.size,
                    op_has(ctx, KV_AT_RIGHT));
    while (collection_next(&walk, &member))
        tell_pair(ctx, &member, type);
    cut(kv, set, range);
}

/* Without a number of members there is one array of both. */
void op_pop_scored(struct kv *kv, const struct op_context *ctx)
{
    const bool has_count = op_has(ctx, KV_TO_GIVEN);
    struct opened set;

    op_open(kv, ctx, &set);
    const uint32_t size = (uint32_t)ends(ctx, &set.elements).size;
    if (has_count)
        op_reply(ctx, &(struct kv_reply){ KV_REPLY_PAIRS, .number = size });
    else
        op_reply_array(ctx, 2 * size);
    pop(kv, ctx, &set, has_count ? KV_REPLY_PAIR : KV_REPLY_OK);
}

void op_pop_scored_any(struct kv *kv, const struct op_context *ctx)
{
    const bool has_count = op_has(ctx, KV_TO_GIVEN);
    struct kv_argument key;
    struct opened set;
    size_t at = 0;

    while (kv_op_next(ctx->op, &at, &key)) {
        op_open_key(kv, ctx, &key, &set);
        if (collection_count(&set.elements) == 0)
            continue;
        op_reply_array(ctx, has_count ? 2 : 3);
        op_reply_bytes(ctx, key.bytes, key.size);
        if (has_count)
            op_reply_array(ctx, (uint32_t)ends(ctx, &set.elements).size);
        pop(kv, ctx, &set, has_count ? KV_REPLY_ARRAY : KV_REPLY_OK);
        return;
    }
    op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
}
