/* What the naive twin does with calls on sorted sets. The value of an element is its score. */
#include <stdlib.h>
#include <string.h>

#include "kv/types/set.h"
#include "kv/types/zset.h"
#include "tests/unit/kv_twin_seen.h"

static struct twin_list set, result;

/* Scores as the store packs them: numbers with the same order. */
static void pack_score(double score, uint8_t bytes[8])
{
    uint64_t bits;
    score += 0.0;
    memcpy(&bits, &score, 8);
    bits = bits >> 63 != 0 ? ~bits : bits | UINT64_C(1) << 63;
    memcpy(bytes, &bits, 8);
}

double twin_score_of(const struct twin_element *element)
{
    double score;
    uint64_t bits;
    memcpy(&bits, element->value.bytes, 8);
    bits = bits >> 63 != 0 ? bits ^ UINT64_C(1) << 63 : ~bits;
    memcpy(&score, &bits, 8);
    return score;
}

static double score_in(const struct kv_argument *argument)
{
    double score;
    memcpy(&score, argument->bytes, 8);
    return score;
}

static int compare_names(const struct kv_argument *a, const struct kv_argument *b)
{
    int order = memcmp(a->bytes, b->bytes, a->size < b->size ? a->size : b->size);
    return order != 0 ? order : (a->size > b->size) - (a->size < b->size);
}

/* The scores that this call has written, so that elements can point to them. */
static uint8_t scores[TWIN_ELEMENTS_MAX][8];
static uint32_t score_count;

/* Takes the member out, and puts it where its new score belongs. */
static void put(struct twin_list *list, const struct kv_argument *name, double score)
{
    struct twin_element element = { *name, { scores[score_count], 8 } };
    uint32_t i = twin_find(list, name);
    pack_score(score, scores[score_count++]);
    if (i < list->count) /* replaced at once: it does not become packed in between */
        memmove(&list->elements[i], &list->elements[i + 1], (--list->count - i) * sizeof(element));
    for (i = 0; i < list->count; i++) {
        double other = twin_score_of(&list->elements[i]);
        if (other > score || (other == score && compare_names(&list->elements[i].name, name) > 0))
            break;
    }
    twin_splice(list, i, 0, &element);
}

/* `is_change`: the key keeps its expiry, and takes a version also if it goes. */
static void write_set(const struct seen *seen, int key, const struct twin_list *list,
                      bool is_change)
{
    const struct twin_item *item = twin_alive(seen->twin, key);
    seen->twin->last_version += is_change && list->count == 0;
    twin_write_list(seen->twin, key, list, is_change && item != NULL ? item->expires_ms : 0);
}

void twin_say_score(const struct seen *seen, double score)
{
    int64_t bits;
    memcpy(&bits, &score, 8);
    heard_tell(seen->heard, &(struct kv_reply){ .type = KV_REPLY_SCORE, .number = bits });
}

static void say_member(const struct seen *seen, const struct twin_element *member, bool has_score)
{
    say_bytes(seen->heard, KV_REPLY_BYTES, member->name.bytes, member->name.size);
    if (has_score)
        twin_say_score(seen, twin_score_of(member));
}

static void say_count(const struct seen *seen, enum kv_reply_type type, int64_t count)
{
    heard_tell(seen->heard, &(struct kv_reply){ .type = type, .number = count });
}

static void add(const struct seen *seen)
{
    const bool is_new = set.count == 0;
    int64_t added = 0, changed = 0;
    uint64_t expires_ms;
    for (uint32_t i = 1; i < seen->op->count; i++)
        if (seen->arguments[i].size > seen->op->value_max) {
            say_error(seen->heard, KV_TOO_LONG);
            return;
        }
    if (!twin_expires_later(seen, &expires_ms))
        return;
    for (uint32_t i = 1; i < seen->op->count; i += 2) {
        const struct kv_argument *name = &seen->arguments[i + 1];
        uint32_t at = twin_find(&set, name);
        bool exists = at < set.count;
        double old = exists ? twin_score_of(&set.elements[at]) : 0,
               score = score_in(&seen->arguments[i]);
        if (has(seen, ZADD_INCR))
            score += old;
        if (score != score && !has(seen, ZADD_NX)) {
            say_error(seen->heard, KV_NOT_A_SCORE);
            return;
        }
        bool is_refused = has(seen, exists ? ZADD_NX : ZADD_XX) ||
                          (exists && has(seen, ZADD_GT) && score <= old) ||
                          (exists && has(seen, ZADD_LT) && score >= old);
        if (has(seen, ZADD_INCR) && is_refused)
            say(seen->heard, KV_REPLY_NULL);
        else if (has(seen, ZADD_INCR))
            twin_say_score(seen, score);
        if (is_refused || (exists && old == score))
            continue;
        put(&set, name, score);
        added += !exists;
        changed++;
    }
    if (changed > 0)
        write_set(seen, seen->key, &set, true);
    if (changed > 0 && is_new)
        seen->twin->items[seen->key].expires_ms = expires_ms;
    if (!has(seen, ZADD_INCR))
        say_number(seen->heard, has(seen, ZADD_CH) ? changed : added);
}

/* -- Ranges ------------------------------------------------------------------------------------- */

/* The order of a member and a name. Where names have no order, since scores are not the same, the
 * place counts that halving finds. */
static int order_of_name(const struct twin_element *member, const struct kv_argument *bound,
                         bool is_upper)
{
    struct kv_argument name = { bound->bytes + 1, bound->size - 1 };
    int64_t low = 0, high = set.count;
    if (bound->bytes[0] == '-' || bound->bytes[0] == '+')
        return bound->bytes[0] == '-' ? 1 : -1;
    while (low < high) {
        int64_t middle = (low + high) / 2;
        int order = compare_names(&set.elements[middle].name, &name);
        if (order < 0 || (order == 0 && is_upper != (bound->bytes[0] == '(')))
            low = middle + 1;
        else
            high = middle;
    }
    return member - set.elements < low ? -1 : 1;
}

/* Whether a member is beyond a bound: below the lower one, or above the upper one. */
static bool is_beyond(const struct seen *seen, const struct twin_element *member,
                      const struct kv_argument *bound, bool is_upper)
{
    int order;
    bool is_open = false;
    if (has(seen, ZRANGE_BYSCORE)) {
        double score = twin_score_of(member), limit = score_in(bound);
        order = (score > limit) - (score < limit);
        is_open = bound->bytes[8] != 0;
    } else {
        order = order_of_name(member, bound, is_upper);
    }
    return (order == 0 && is_open) || (is_upper ? order > 0 : order < 0);
}

/* Collects the places in the range, in the order in which they are told. */
static uint32_t collect(const struct seen *seen, uint32_t *places)
{
    const struct kv_argument *bounds = &seen->arguments[seen->op->count - 2];
    int64_t from = seen->op->numbers[0], to = seen->op->numbers[1], rank = 0;
    bool is_down = has(seen, ZRANGE_REV), is_by_rank = !has(seen, ZRANGE_BYSCORE | ZRANGE_BYLEX);
    uint32_t count = 0;
    if (is_by_rank) {
        from += from < 0 ? set.count : 0;
        to += to < 0 ? set.count : 0;
    }
    for (uint32_t n = 0; n < set.count; n++) {
        uint32_t i = is_down ? set.count - 1 - n : n;
        if (is_by_rank) {
            if (n >= from && n <= to)
                places[count++] = i;
            continue;
        }
        if (is_beyond(seen, &set.elements[i], &bounds[is_down], false) ||
            is_beyond(seen, &set.elements[i], &bounds[!is_down], true))
            continue;
        if (from >= 0 && rank++ >= from && (to < 0 || count < to))
            places[count++] = i;
    }
    return count;
}

static void range(const struct seen *seen)
{
    static uint32_t places[TWIN_ELEMENTS_MAX];
    enum kv_opcode opcode = seen->op->opcode;
    bool with_scores = has(seen, KV_WITH_VALUES);
    if (opcode == KV_OP_ZRANGESTORE)
        twin_read_list(twin_alive(seen->twin, key_at(seen, 1)), KV_TYPE_ZSET, &set);
    uint32_t count = collect(seen, places);
    if (opcode == KV_OP_ZRANGE) {
        say_count(seen, with_scores ? KV_REPLY_PAIRS : KV_REPLY_ARRAY, count);
        for (uint32_t i = 0; i < count; i++) {
            if (with_scores)
                say_count(seen, KV_REPLY_PAIR, 2);
            say_member(seen, &set.elements[places[i]], with_scores);
        }
        return;
    }
    say_number(seen->heard, count);
    twin_read_list(NULL, KV_TYPE_ZSET, &result);
    for (uint32_t i = 0; i < count && opcode == KV_OP_ZRANGESTORE; i++)
        put(&result, &set.elements[places[i]].name, twin_score_of(&set.elements[places[i]]));
    if (opcode == KV_OP_ZRANGESTORE)
        write_set(seen, seen->key, &result, false);
    if (opcode != KV_OP_ZREMRANGE || count == 0)
        return;
    twin_splice(&set, places[0], count, NULL);
    write_set(seen, seen->key, &set, true);
}

/* -- Popping ------------------------------------------------------------------------------------ */

static void pop(const struct seen *seen, int key, int64_t wanted, enum kv_reply_type type)
{
    if (wanted == 0 || set.count == 0)
        return;
    for (; wanted > 0 && set.count > 0; wanted--) {
        uint32_t i = has(seen, ZPOP_MAX) ? set.count - 1 : 0;
        if (type != KV_REPLY_OK)
            say_count(seen, type, 2);
        say_member(seen, &set.elements[i], true);
        twin_splice(&set, i, 1, NULL);
    }
    write_set(seen, key, &set, true);
}

static void pop_one(const struct seen *seen)
{
    bool has_count = has(seen, KV_WITH_COUNT);
    int64_t wanted = has_count ? seen->op->numbers[1] : 1;
    int64_t size = wanted < set.count ? wanted : set.count;
    say_count(seen, has_count ? KV_REPLY_PAIRS : KV_REPLY_ARRAY, has_count ? size : 2 * size);
    pop(seen, seen->key, wanted, has_count ? KV_REPLY_PAIR : KV_REPLY_OK);
}

static void pop_any(const struct seen *seen)
{
    int64_t wanted = has(seen, KV_WITH_COUNT) ? seen->op->numbers[1] : 1;
    for (uint32_t i = 0; i < seen->op->count; i++) {
        twin_read_list(twin_alive(seen->twin, key_at(seen, i)), KV_TYPE_ZSET, &set);
        if (set.count == 0)
            continue;
        bool has_count = has(seen, KV_WITH_COUNT);
        say_array(seen->heard, has_count ? 2 : 3);
        say_bytes(seen->heard, KV_REPLY_BYTES, seen->arguments[i].bytes, seen->arguments[i].size);
        if (has_count)
            say_array(seen->heard, wanted < set.count ? (uint32_t)wanted : set.count);
        pop(seen, key_at(seen, i), wanted, has_count ? KV_REPLY_ARRAY : KV_REPLY_OK);
        return;
    }
    say(seen->heard, KV_REPLY_NULL_ARRAY);
}

/* -- Combining ---------------------------------------------------------------------------------- */

/* What a set gives to the result. A member of a set has the score 1. */
static double weighted(const struct seen *seen, uint32_t pair, const struct twin_element *member)
{
    double weight = score_in(&seen->arguments[2 * pair + 1]);
    double score = weight * (member->value.size == 8 ? twin_score_of(member) : 1);
    return score == score ? score : 0;
}

static double join(const struct seen *seen, double a, double b)
{
    if (seen->op->numbers[1] != AGGREGATE_SUM)
        return (a < b) == (seen->op->numbers[1] == AGGREGATE_MIN) ? a : b;
    return a + b == a + b ? a + b : 0;
}

static void read_source(const struct seen *seen, uint32_t pair, struct twin_list *list)
{
    const struct twin_item *item = twin_alive(seen->twin, key_at(seen, 2 * pair));
    twin_read_list(item, item != NULL ? item->type : KV_TYPE_ZSET, list);
}

/* Scores are small whole numbers, or infinite: their order does not change the sum, but for that of
 * both infinities, which these weights do not make. */
static void combine(const struct seen *seen, uint32_t first)
{
    static struct twin_list other;
    int64_t how = seen->op->numbers[0];
    uint32_t pairs = seen->op->count / 2;
    twin_read_list(NULL, KV_TYPE_ZSET, &result);
    for (uint32_t pair = first; pair < (how == SETS_UNION ? pairs : first + 1); pair++) {
        read_source(seen, pair, &set);
        for (uint32_t i = 0; i < set.count; i++) {
            double score = weighted(seen, pair, &set.elements[i]);
            bool belongs = true;
            for (uint32_t next = first + 1; next < pairs && how != SETS_UNION; next++) {
                read_source(seen, next, &other);
                uint32_t at = twin_find(&other, &set.elements[i].name);
                belongs = belongs && (at < other.count) == (how == SETS_INTER);
                if (at < other.count)
                    score = join(seen, score, weighted(seen, next, &other.elements[at]));
            }
            uint32_t at = twin_find(&result, &set.elements[i].name);
            if (at < result.count)
                score = join(seen, twin_score_of(&result.elements[at]), score);
            if (belongs)
                put(&result, &set.elements[i].name, score);
        }
    }
}

static void say_result(const struct seen *seen)
{
    bool with_scores = has(seen, KV_WITH_VALUES);
    say_count(seen, with_scores ? KV_REPLY_PAIRS : KV_REPLY_ARRAY, result.count);
    for (uint32_t i = 0; i < result.count; i++) {
        if (with_scores)
            say_count(seen, KV_REPLY_PAIR, 2);
        say_member(seen, &result.elements[i], with_scores);
    }
}

/* The members may be those of sets. */
static bool read_members(const struct seen *seen, uint32_t key, struct twin_list *members)
{
    const struct twin_item *item = twin_alive(seen->twin, key_at(seen, key));
    enum kv_type type = item != NULL ? item->type : KV_TYPE_SET;
    bool is_right = type == KV_TYPE_SET || type == KV_TYPE_ZSET;
    if (is_right)
        twin_read_list(item, type, members);
    return is_right;
}

static void count_common(const struct seen *seen)
{
    int64_t most = seen->op->numbers[0], common = 0;
    for (uint32_t key = seen->op->count; key-- > 0;)
        if (!read_members(seen, key, &set)) {
            say_error(seen->heard, KV_WRONG_TYPE);
            return;
        }
    for (uint32_t i = 0; i < set.count; i++) {
        bool belongs = true;
        for (uint32_t key = 1; key < seen->op->count; key++) {
            (void)read_members(seen, key, &result);
            belongs = belongs && twin_find(&result, &set.elements[i].name) < result.count;
        }
        common += belongs;
    }
    say_number(seen->heard, most > 0 && most < common ? most : common);
}

/* -- All of them -------------------------------------------------------------------------------- */

static void get(const struct seen *seen)
{
    if (seen->op->opcode == KV_OP_ZMSCORE)
        say_array(seen->heard, seen->op->count - 1);
    for (uint32_t n = 1; n < seen->op->count; n++) {
        uint32_t i = twin_find(&set, &seen->arguments[n]);
        if (i == set.count)
            say(seen->heard, KV_REPLY_NULL);
        else if (seen->op->opcode == KV_OP_ZRANK)
            say_number(seen->heard, has(seen, ZRANK_REV) ? set.count - 1 - i : i);
        else
            twin_say_score(seen, twin_score_of(&set.elements[i]));
    }
}

static void remove_names(const struct seen *seen)
{
    int64_t removed = 0;
    for (uint32_t n = 1; n < seen->op->count; n++) {
        uint32_t i = twin_find(&set, &seen->arguments[n]);
        if (i == set.count)
            continue;
        twin_splice(&set, i, 1, NULL);
        removed++;
    }
    if (removed > 0)
        write_set(seen, seen->key, &set, true);
    say_number(seen->heard, removed);
}

/* Whether a key that is combined has a value of another type. */
static bool has_other_type(const struct seen *seen, uint32_t first)
{
    for (uint32_t pair = first; pair < seen->op->count / 2; pair++) {
        const struct twin_item *item = twin_alive(seen->twin, key_at(seen, 2 * pair));
        if (item != NULL && item->type != KV_TYPE_SET && item->type != KV_TYPE_ZSET)
            return true;
    }
    return false;
}

bool twin_call_scores(struct seen *seen)
{
    enum kv_opcode opcode = seen->op->opcode;
    bool stores = opcode == KV_OP_ZSTORE;
    if ((opcode < KV_OP_ZADD || opcode > KV_OP_ZSTORE) &&
        (opcode < KV_OP_ZCARD || opcode > KV_OP_ZINTERCARD))
        return false;
    score_count = 0;
    if (stores || opcode == KV_OP_ZCOMBINE) {
        if (has_other_type(seen, stores)) {
            say_error(seen->heard, KV_WRONG_TYPE);
            return true;
        }
        combine(seen, stores);
        if (!stores)
            return say_result(seen), true;
        say_number(seen->heard, result.count);
        return write_set(seen, seen->key, &result, false), true;
    }
    if (opcode == KV_OP_ZINTERCARD)
        return count_common(seen), true;
    if (opcode != KV_OP_ZRANGESTORE)
        twin_read_list(seen->item, KV_TYPE_ZSET, &set);
    switch (opcode) {
    case KV_OP_ZADD:
        return add(seen), true;
    case KV_OP_ZREM:
        return remove_names(seen), true;
    case KV_OP_ZPOP:
        return pop_one(seen), true;
    case KV_OP_ZMPOP:
        return pop_any(seen), true;
    case KV_OP_ZCARD:
        return say_number(seen->heard, set.count), true;
    case KV_OP_ZSCORE:
    case KV_OP_ZMSCORE:
    case KV_OP_ZRANK:
        return get(seen), true;
    default:
        return range(seen), true;
    }
}
