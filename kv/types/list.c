/* Lists. */
#include "kv/types/list.h"

#include "kv/collection/builder.h"
#include "kv/types/elements.h"

/* Resolves the index in the op's first number; a negative one counts from the tail. Returns false
 * if it is out of range. */
static bool find_index(const struct op_context *ctx, uint32_t count, uint32_t *index)
{
    int64_t given = ctx->op->numbers[0];

    given = given < 0 ? given + count : given;
    *index = (uint32_t)given;
    return given >= 0 && given < count;
}

static void reply_element(const struct op_context *ctx, const struct kv_argument *element)
{
    op_reply_bytes(ctx, element->bytes, element->size);
}

static void insert(struct kv *kv, struct opened *list, uint32_t index,
                   const struct kv_argument *element)
{
    kv_note_size(kv->store, string_packed_size(element->size));
    op_begin_change(kv, list);
    collection_insert(&list->elements, index, element);
}

static void cut(struct kv *kv, struct opened *list, uint32_t from, uint32_t count)
{
    if (count == 0)
        return;
    op_begin_change(kv, list);
    collection_cut(&list->elements, from, count);
}

/* -- At the ends ------------------------------------------------------------------------------- */

static void lpush(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument element;
    struct opened list;
    size_t at = 0;

    if (op_has_too_long(ctx))
        return;
    op_open(kv, ctx, &list);
    if (!op_expires_new(kv, ctx, &list))
        return;
    uint32_t count = collection_count(&list.elements);
    const bool is_wanted = count > 0 || !op_has(ctx, LPUSH_XX);
    (void)kv_op_next(ctx->op, &at, &element); /* the key */
    while (is_wanted && kv_op_next(ctx->op, &at, &element)) {
        insert(kv, &list, op_has(ctx, LIST_RIGHT) ? count : 0, &element);
        count++;
    }
    op_end_change(kv, &list);
    op_reply_number(ctx, count);
}

static void lpush_notify(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                         uint64_t version)
{
    notify_key(kv, KV_EVENT_LIST, (op->options & LIST_RIGHT) != 0 ? "rpush" : "lpush", key,
               version);
}

static uint32_t lpush_count(const struct kv_op *op)
{
    return (op->options & LPUSH_XX) != 0 ? 0 : op->count - 1;
}

/* LPUSH key element…; expiry if the key is new -> the new length of the list. */
OP_DEFINE(LPUSH, LEVEL(4), ACL(OP_WRITES), .name = "lpush", .types = OP_TYPE_LIST,
          .flags = OP_DENYOOM | OP_PUTS_BACK, .arguments = { .keys = 1, .repeat = 1 },
          .numbers = { OP_TIME }, .options = LIST_RIGHT | LPUSH_XX | KV_AT_TIME,
          .rivals = { KV_AT_TIME }, .apply = lpush, .cost = cost_put, .work = { .each = 1024 },
          .notify = lpush_notify, .wakes = { .on = OP_ON_LIST, .count = lpush_count });

/* Replies with up to `wanted` elements from one end of the list, and removes them. */
static void pop(struct kv *kv, const struct op_context *ctx, struct opened *list, int64_t wanted)
{
    const bool is_right = op_has(ctx, LIST_RIGHT);
    const uint32_t count = collection_count(&list->elements);
    const uint32_t popped = wanted < count ? (uint32_t)wanted : count;
    const uint32_t from = is_right ? count - popped : 0;
    struct element element;
    struct walk walk;

    collection_walk(&walk, &list->elements, from, popped, is_right);
    while (collection_next(&walk, &element))
        reply_element(ctx, &element.name);
    cut(kv, list, from, popped);
    op_end_change(kv, list);
}

static void lpop(struct kv *kv, const struct op_context *ctx)
{
    const int64_t wanted = op_count_given(ctx->op);
    struct opened list;

    op_open(kv, ctx, &list);
    const uint32_t count = collection_count(&list.elements);
    if (count == 0)
        op_reply_plain(ctx, op_has(ctx, KV_WITH_COUNT) ? KV_REPLY_NULL_ARRAY : KV_REPLY_NULL);
    else if (op_has(ctx, KV_WITH_COUNT))
        op_reply_array(ctx, wanted < count ? (uint32_t)wanted : count);
    pop(kv, ctx, &list, wanted);
}

static void lpop_cost(const struct estimate *estimate)
{
    (void)cost_pops(estimate, (estimate->op->options & LIST_RIGHT) != 0 ? COST_LAST : COST_FIRST);
}

static void lpop_notify(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                        uint64_t version)
{
    notify_key(kv, KV_EVENT_LIST, (op->options & LIST_RIGHT) != 0 ? "rpop" : "lpop", key, version);
}

/* LPOP key; 0, COUNT -> array of the popped elements, or a null array. Without COUNT: an element or
 * null. */
OP_DEFINE(LPOP, LEVEL(4), ACL(OP_UPDATES), .name = "lpop", .types = OP_TYPE_LIST,
          .arguments = { .keys = 1 }, .numbers = { OP_UNUSED, OP_NATURAL },
          .options = LIST_RIGHT | KV_WITH_COUNT, .apply = lpop, .cost = lpop_cost,
          .notify = lpop_notify);

static void lmpop(struct kv *kv, const struct op_context *ctx)
{
    const int64_t wanted = op_count_given(ctx->op);
    struct kv_argument key;
    struct opened list;
    size_t at = 0;

    while (kv_op_next(ctx->op, &at, &key)) {
        op_open_key(kv, ctx, &key, &list);
        const uint32_t count = collection_count(&list.elements);
        if (count == 0)
            continue;
        op_reply_array(ctx, 2);
        reply_element(ctx, &key);
        if (op_has(ctx, KV_WITH_COUNT))
            op_reply_array(ctx, wanted < count ? (uint32_t)wanted : count);
        pop(kv, ctx, &list, wanted);
        return;
    }
    op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
}

static void lmpop_cost(const struct estimate *estimate)
{
    cost_pops_any(estimate, lpop_cost);
}

/* Popped elements return to the end of the list that they came from. */
static struct kv_op lmpop_put_back(const struct kv_op *op)
{
    return (struct kv_op){ .opcode = KV_OP_LPUSH,
                           .options = op->options & LIST_RIGHT,
                           .database = op->database };
}

/* LMPOP, BLPOP and BRPOP: key…; 0, COUNT -> array: the first key that has elements, and an array of
 * the popped ones, or without COUNT the one. A null array if all lists are empty. */
OP_DEFINE(LMPOP, LEVEL(4), ACL(OP_UPDATES), .name = "lmpop", .types = OP_TYPE_LIST,
          .flags = OP_TAKES_FIRST_FOUND, .arguments = { .repeat = 1, .repeats_key = true },
          .numbers = { OP_UNUSED, OP_NATURAL }, .options = LIST_RIGHT | KV_HOLD | KV_WITH_COUNT,
          .apply = lmpop, .cost = lmpop_cost, .notify = lpop_notify,
          .blocks = { .on = OP_ON_LIST, .put_back = lmpop_put_back });

/* LMOVE copies the element, since removing it moves the list's bytes. If source and destination are
 * one list, its key is not deleted in between. */
static void lmove(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument keys[2];
    struct element element;
    struct opened list;

    op_arguments(ctx, keys, 2);
    op_open(kv, ctx, &list);
    uint32_t count = collection_count(&list.elements);
    if (count == 0) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    const uint32_t from = op_has(ctx, LIST_RIGHT) ? count - 1 : 0;
    collection_at(&list.elements, from, &element);
    const uint32_t size = element.name.size;
    if (!work_take(kv, ctx, (uint64_t)size * WORK_BYTE))
        return;
    reply_element(ctx, &element.name);
    uint8_t *bytes = op_scratch(kv, size + 1);
    memcpy(bytes, element.name.bytes, size);
    cut(kv, &list, from, 1);
    count--;
    if (!op_is_same(&keys[0], &keys[1])) {
        op_end_change(kv, &list);
        op_open_key(kv, ctx, &keys[1], &list);
        count = collection_count(&list.elements);
    }
    const struct kv_argument moved = { bytes, size };
    insert(kv, &list, op_has(ctx, LMOVE_TO_RIGHT) ? count : 0, &moved);
    op_end_change(kv, &list);
    op_scratch_release(kv, bytes, size + 1);
}

/* The size of the element of a list at this index; negative: from the end. */
static uint64_t size_of_one(const struct estimate *estimate, int64_t index)
{
    struct opened list;

    if (cost_longest_element(estimate) <= COST_SMALL_REPLY)
        return cost_longest_element(estimate);
    cost_open(estimate, &estimate->key, &list);
    const struct measured now = cost_measure_opened(&list);
    const uint64_t at = (uint64_t)index + (index < 0 ? now.count : 0);
    if (!cost_ranks_stay(estimate))
        return cost_bytes_of_any(estimate, &now, 1);
    return at < now.count ? cost_bytes_at(&list, (struct range){ at, 1 }) : 0;
}

static void lmove_cost(const struct estimate *estimate)
{
    const uint64_t size = size_of_one(estimate, (estimate->op->options & LIST_RIGHT) != 0 ? -1 : 0);

    cost_move_member(estimate);
    estimate->cost->work = size * WORK_BYTE;
    estimate->cost->memory_bytes += size;
    estimate->cost->page_bytes += COST_PAGES_FACTOR * size;
    cost_adds_element(estimate, size);
    cost_replies(estimate, size);
}

/* A list that is both source and destination is written once, and reports the push before the pop. */
static void lmove_notify(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                         uint64_t version)
{
    struct kv_argument keys[2];

    op_arguments(&(struct op_context){ .op = op }, keys, 2);
    if (op_is_same(key, &keys[1]))
        notify_key(kv, KV_EVENT_LIST, (op->options & LMOVE_TO_RIGHT) != 0 ? "rpush" : "lpush", key,
                   version);
    if (op_is_same(key, &keys[0]))
        lpop_notify(kv, op, key, version);
}

/* LMOVE source destination -> the moved element or null. */
OP_DEFINE(LMOVE, LEVEL(4), ACL(OP_UPDATES, OP_WRITES), .name = "lmove", .types = OP_TYPE_LIST,
          .flags = OP_DENYOOM | OP_COPIES | OP_NEEDS_SOURCE, .arguments = { .keys = 2 },
          .options = LIST_RIGHT | LMOVE_TO_RIGHT, .apply = lmove, .cost = lmove_cost,
          .work = { .once = 32768 }, .notify = lmove_notify, .blocks = { .on = OP_ON_LIST },
          .wakes = { .on = OP_ON_LIST, .key = 1 });

/* -- By index ---------------------------------------------------------------------------------- */

static void lset(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, element */
    struct opened list;
    uint32_t index;

    op_arguments(ctx, arguments, 2);
    if (op_is_too_long(ctx, arguments[1].size))
        return;
    op_open(kv, ctx, &list);
    const uint32_t count = collection_count(&list.elements);
    if (count == 0 || !find_index(ctx, count, &index)) {
        op_reply_error(ctx, count == 0 ? KV_NO_KEY : KV_BAD_INDEX);
        return;
    }
    kv_note_size(kv->store, string_packed_size(arguments[1].size));
    op_begin_change(kv, &list);
    collection_set(&list.elements, index, &arguments[1]);
    op_end_change(kv, &list);
    op_reply_plain(ctx, KV_REPLY_OK);
}

/* LSET key element; index (negative: from the tail) -> OK. */
OP_DEFINE(LSET, LEVEL(4), ACL(OP_WRITES), .name = "lset", .types = OP_TYPE_LIST,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 1 }, .numbers = { OP_INTEGER },
          .apply = lset, .cost = cost_put, .work = { .once = 24576 },
          .event = { KV_EVENT_LIST, "lset" });

static void ltrim(struct kv *kv, const struct op_context *ctx)
{
    struct opened list;

    op_open(kv, ctx, &list);
    const uint32_t count = collection_count(&list.elements);
    const struct range kept = op_index_range(ctx->op, count);
    const uint32_t end = (uint32_t)(kept.from + kept.size);
    cut(kv, &list, end, count - end);
    cut(kv, &list, 0, (uint32_t)kept.from);
    op_end_change(kv, &list);
    op_reply_plain(ctx, KV_REPLY_OK);
}

/* LTRIM key; start, stop -> OK. */
OP_DEFINE(LTRIM, LEVEL(4), ACL(OP_WRITES), .name = "ltrim", .types = OP_TYPE_LIST,
          .arguments = { .keys = 1 }, .numbers = { OP_INTEGER, OP_INTEGER }, .apply = ltrim,
          .cost = cost_remove, .work = { .once = 12288 }, .event = { KV_EVENT_LIST, "ltrim" });

static void lindex(const struct kv *kv, const struct op_context *ctx)
{
    struct element element;
    struct opened list;
    uint32_t index;

    op_open(kv, ctx, &list);
    if (!find_index(ctx, collection_count(&list.elements), &index)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    collection_at(&list.elements, index, &element);
    reply_element(ctx, &element.name);
}

static void lindex_cost(const struct estimate *estimate)
{
    cost_replies(estimate, size_of_one(estimate, estimate->op->numbers[0]));
}

/* LINDEX key; index (negative: from the tail) -> the element or null. */
OP_DEFINE(LINDEX, LEVEL(4), ACL(OP_READS), .name = "lindex", .types = OP_TYPE_LIST,
          .arguments = { .keys = 1 }, .numbers = { OP_INTEGER }, .read = lindex,
          .cost = lindex_cost);

static void lrange(const struct kv *kv, const struct op_context *ctx)
{
    struct element element;
    struct opened list;
    struct walk walk;

    op_open(kv, ctx, &list);
    const struct range range = op_index_range(ctx->op, collection_count(&list.elements));
    op_reply_array(ctx, (uint32_t)range.size);
    collection_walk(&walk, &list.elements, (uint32_t)range.from, (uint32_t)range.size, false);
    while (collection_next(&walk, &element))
        reply_element(ctx, &element.name);
}

static void lrange_cost(const struct estimate *estimate)
{
    struct opened list;

    cost_open(estimate, &estimate->key, &list);
    const struct measured now = cost_measure_opened(&list);
    const uint64_t count = now.count + estimate->in_flight.memory_bytes / COLLECTION_ELEMENT_BYTES;
    if (cost_ranks_stay(estimate))
        cost_replies(estimate,
                     cost_reply_at(&list, op_index_range(estimate->op, (uint32_t)now.count)));
    else
        cost_replies(estimate,
                     cost_reply_of_any(estimate, &now, cost_range_max(estimate->op, count)));
}

/* LRANGE key; start, stop -> array of elements. */
OP_DEFINE(LRANGE, LEVEL(4), ACL(OP_READS), .name = "lrange", .types = OP_TYPE_LIST,
          .flags = OP_LARGE_REPLY, .arguments = { .keys = 1 },
          .numbers = { OP_INTEGER, OP_INTEGER }, .read = lrange, .cost = lrange_cost,
          .quick_reply_bound = cost_quick_reply_of_all);

/* -- By value ---------------------------------------------------------------------------------- */

/* Goes on to the next element that is equal to `wanted`, and returns its index; NO_INDEX: there is
 * none. */
#define NO_INDEX UINT32_MAX
static uint32_t find_next(struct walk *walk, const struct kv_argument *wanted)
{
    struct element element;

    for (uint32_t index = walk->rank; collection_next(walk, &element); index = walk->rank)
        if (op_is_same(&element.name, wanted))
            return index;
    return NO_INDEX;
}

/* How many elements a search may compare: the MAXLEN of LPOS, or all. */
static uint64_t search_max(const struct kv_op *op)
{
    struct kv_argument arguments[3]; /* key, element, MAXLEN */

    if (op->opcode != KV_OP_LPOS || op->count < 3)
        return UINT32_MAX;
    op_arguments(&(struct op_context){ .op = op }, arguments, 3);
    const uint64_t most = bytes_load(arguments[2].bytes, 8);
    return most > 0 && most < UINT32_MAX ? most : UINT32_MAX;
}

/* The count of LREM or the RANK of LPOS, without the sign that gives the direction. */
static uint64_t magnitude(const struct kv_op *op)
{
    return op->numbers[0] < 0 ? 0 - (uint64_t)op->numbers[0] : (uint64_t)op->numbers[0];
}

/* After how many matches a search can stop. */
static uint64_t matches_max(const struct kv_op *op)
{
    if (op->opcode == KV_OP_LINSERT)
        return 1;
    if (op->opcode == KV_OP_LREM)
        return op->numbers[0] == 0 ? UINT64_MAX : magnitude(op);
    return op_count_given(op) == 0 ? UINT64_MAX : magnitude(op) - 1 + (uint64_t)op_count_given(op);
}

/* The result of a search for the op's second argument in a list. */
struct matches {
    struct kv_argument wanted;
    uint32_t count;
    uint32_t runs;     /* groups of adjacent matches */
    uint32_t from, to; /* the indexes from the first match to after the last */
    uint64_t passed;   /* the length of the search */
};

/* The length of a search is the bytes of the elements that it passes, plus ELEMENT_LENGTH for each.
 * Cutting a run of matches out adds CUT_LENGTH, since the rest of its page is hashed anew. These
 * numbers decide whether an op in the log is refused, so they never change. */
#define ELEMENT_LENGTH UINT64_C(32)
#define CUT_LENGTH UINT64_C(8192)
#define LENGTH_A_WORK 4u                    /* a search of this length is one unit of work */
#define OLD_LENGTH_MAX (UINT64_C(48) << 20) /* for LINSERT and LREM below feature level 5 */

/* The length of a search through the whole list, which is also the price of rebuilding it. */
static uint64_t length_of(const struct collection *list)
{
    return collection_bytes(list) + collection_count(list) * ELEMENT_LENGTH;
}

/* The work for LREM to cut out its runs of matches, or to rebuild the list if that is less. */
static uint64_t work_to_remove(const struct kv_op *op, uint64_t runs, uint64_t length)
{
    const uint64_t cuts = work_times(runs, CUT_LENGTH);

    return op->opcode != KV_OP_LREM ? 0 : 2 * (cuts < length ? cuts : length);
}

/* Searches the list, and gives up when the length of the search exceeds `length_max`. */
static struct matches find_matches(const struct op_context *ctx, const struct collection *list,
                                   uint64_t length_max)
{
    const bool is_backwards = ctx->op->numbers[0] < 0;
    const uint64_t most = matches_max(ctx->op), seen_max = search_max(ctx->op);
    const uint32_t count = collection_count(list);
    const uint32_t seen = seen_max < count ? (uint32_t)seen_max : count;
    struct kv_argument arguments[2]; /* key, element */
    struct element element;
    struct walk walk;

    op_arguments(ctx, arguments, 2);
    struct matches found = { .wanted = arguments[1] };
    bool is_in_run = false;
    collection_walk(&walk, list, is_backwards ? count - seen : 0, seen, is_backwards);
    for (uint32_t i = 0;
         found.count < most && found.passed <= length_max && collection_next(&walk, &element);
         i++) {
        const uint32_t index = is_backwards ? count - 1 - i : i;
        const bool is_equal = op_is_same(&element.name, &found.wanted);
        found.passed += ELEMENT_LENGTH + element.name.size;
        found.runs += is_equal && !is_in_run;
        is_in_run = is_equal;
        if (!is_equal)
            continue;
        found.from = found.count == 0 || is_backwards ? index : found.from;
        found.to = found.count == 0 || !is_backwards ? index + 1 : found.to;
        found.count++;
    }
    return found;
}

/* Whether this LINSERT or LREM exceeds the limit that applies below feature level 5. */
static bool is_too_long(const struct op_context *ctx, const struct collection *list,
                        const struct matches *found)
{
    if (ctx->op->opcode != KV_OP_LREM)
        return found->passed > OLD_LENGTH_MAX;
    return found->passed + found->runs * CUT_LENGTH > OLD_LENGTH_MAX &&
           length_of(list) > OLD_LENGTH_MAX;
}

/* Searches the list within the limit on work. The search may end early, so it is refused only when
 * it reaches the limit. Returns false if it has replied with an error. */
static bool search(const struct kv *kv, const struct op_context *ctx, const struct collection *list,
                   struct matches *found)
{
    const bool is_old = !kv->store->limits.is_level_5 && ctx->op->opcode != KV_OP_LPOS;
    const uint64_t length_max = is_old ? OLD_LENGTH_MAX : work_left(kv, ctx) * LENGTH_A_WORK;

    *found = find_matches(ctx, list, length_max);
    work_count(kv, ctx, found->passed / LENGTH_A_WORK);
    if (is_old ? is_too_long(ctx, list, found) : found->passed > length_max) {
        work_refuse(ctx, is_old ? KV_BOUND_OLD_SEARCH : KV_BOUND_WORK);
        return false;
    }
    return work_take(kv, ctx, work_to_remove(ctx->op, found->runs, length_of(list)));
}

/* Estimates the work of LINSERT, LREM or LPOS, and returns how many elements it may compare. Most
 * searches end early, and pipelined ones should share log entries. So from feature level 5 on, a
 * write's estimate is scaled down as far as a full batch of worst cases stays below KV_WORK_MAX. */
static uint64_t cost_search(const struct estimate *estimate)
{
    const struct kv_op *op = estimate->op;
    struct opened list;

    cost_open(estimate, &estimate->key, &list);
    const uint64_t all = collection_count(&list.elements) + estimate->in_flight.memory_bytes;
    const uint64_t count = search_max(op) < all ? search_max(op) : all;
    const uint64_t some = work_times(count, collection_longest(&list.elements) + ELEMENT_LENGTH);
    uint64_t length = length_of(&list.elements) + estimate->in_flight.moved_weight;

    if (op->opcode == KV_OP_LPOS && some < length)
        length = some;
    if (!estimate->kv->store->limits.is_level_5 && length > OLD_LENGTH_MAX)
        length = OLD_LENGTH_MAX;
    estimate->cost->work = length / LENGTH_A_WORK + work_to_remove(op, matches_max(op), length);
    if (estimate->kv->store->limits.is_level_5 && op->opcode != KV_OP_LPOS)
        estimate->cost->work /= KV_WORK_MAX / 2 / KV_BATCH_WORK;
    return count;
}

static void linsert(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[3]; /* key, element to look for, new element */
    struct opened list;

    op_arguments(ctx, arguments, 3);
    if (op_is_too_long(ctx, arguments[2].size))
        return;
    op_open(kv, ctx, &list);
    const uint32_t count = collection_count(&list.elements);
    struct matches found;
    if (!search(kv, ctx, &list.elements, &found))
        return;
    if (found.count == 0) {
        op_reply_number(ctx, count == 0 ? 0 : -1);
        return;
    }
    insert(kv, &list, op_has(ctx, LINSERT_AFTER) ? found.to : found.from, &arguments[2]);
    op_end_change(kv, &list);
    op_reply_number(ctx, (int64_t)count + 1);
}

static void linsert_cost(const struct estimate *estimate)
{
    (void)cost_search(estimate);
    cost_put(estimate);
}

/* LINSERT key pivot element -> the new length of the list; 0 if the key is missing, -1 if the pivot
 * is. */
OP_DEFINE(LINSERT, LEVEL(4), ACL(OP_WRITES), .name = "linsert", .types = OP_TYPE_LIST,
          .flags = OP_DENYOOM, .arguments = { .keys = 1, .values = 2 }, .options = LINSERT_AFTER,
          .apply = linsert, .cost = linsert_cost, .work = { .once = 24576 },
          .event = { KV_EVENT_LIST, "linsert" });

/* How many of the next elements are equal to `wanted`. */
static uint32_t count_next(struct walk *walk, const struct kv_argument *wanted)
{
    struct element element;
    uint32_t count = 0;

    while (collection_next(walk, &element) && op_is_same(&element.name, wanted))
        count++;
    return count;
}

static void cut_runs(struct kv *kv, struct opened *list, const struct matches *found)
{
    uint32_t from = found->from, to = found->to;
    struct walk walk;

    for (uint32_t left = found->runs; left > 0; left--) {
        collection_walk(&walk, &list->elements, from, to - from, false);
        from = find_next(&walk, &found->wanted);
        const uint32_t count = 1 + count_next(&walk, &found->wanted);
        cut(kv, list, from, count);
        to -= count;
    }
}

/* Builds the list anew without the matches; `size` bytes are left. They are copied first, since pages
 * move while others are made. */
static void build_without(struct kv *kv, struct opened *list, const struct matches *found,
                          uint64_t size)
{
    const uint32_t count = collection_count(&list->elements);
    uint8_t *kept = op_scratch(kv, size), *end = kept;
    struct builder builder;
    struct element element;
    struct walk walk;

    op_begin_change(kv, list);
    collection_walk(&walk, &list->elements, 0, count, false);
    for (uint32_t i = 0; collection_next(&walk, &element); i++)
        if (i < found->from || i >= found->to || !op_is_same(&element.name, &found->wanted))
            end += string_pack(&element.name, end);
    builder_start(&builder, kv->items.pages, &kv->memory, KV_TYPE_LIST, count - found->count);
    for (const uint8_t *next = kept; next < end; next += string_size(next))
        (void)builder_add(&builder, next);
    builder_release(&builder);
    op_scratch_release(kv, kept, size);

    const struct collection_value old = collection_value(&list->elements);
    collection_drop(kv->items.pages, &old);
    list->elements = builder.collection;
}

static void lrem(struct kv *kv, const struct op_context *ctx)
{
    struct opened list;

    op_open(kv, ctx, &list);
    struct matches found;
    if (!search(kv, ctx, &list.elements, &found))
        return;
    const uint64_t left = collection_bytes(&list.elements) -
                          (uint64_t)found.count * string_packed_size(found.wanted.size);
    if (left > COLLECTION_PACKED_MAX && found.runs * CUT_LENGTH > length_of(&list.elements))
        build_without(kv, &list, &found, left);
    else
        cut_runs(kv, &list, &found);
    op_end_change(kv, &list);
    op_reply_number(ctx, found.count);
}

static void lrem_cost(const struct estimate *estimate)
{
    (void)cost_search(estimate);
    cost_remove(estimate);
}

/* LREM key element; how many to remove (0: all; negative: from the tail) -> how many were
 * removed. */
OP_DEFINE(LREM, LEVEL(4), ACL(OP_WRITES), .name = "lrem", .types = OP_TYPE_LIST,
          .arguments = { .keys = 1, .values = 1 }, .numbers = { OP_NEGATABLE }, .apply = lrem,
          .cost = lrem_cost, .work = { .once = 24576 }, .event = { KV_EVENT_LIST, "lrem" });

/* An array starts with its length, so LPOS counts the matches before it replies with them. */
static void lpos(const struct kv *kv, const struct op_context *ctx)
{
    const uint64_t skipped = magnitude(ctx->op) - 1;
    struct opened list;
    struct walk walk;

    op_open(kv, ctx, &list);
    struct matches found;
    if (!search(kv, ctx, &list.elements, &found))
        return;
    const uint32_t reply_count = found.count > skipped ? found.count - (uint32_t)skipped : 0;
    if (!reply_fits(kv->store, ctx, (uint64_t)reply_count * REPLY_ELEMENT_BYTES))
        return;
    if (op_has(ctx, KV_WITH_COUNT))
        op_reply_array(ctx, reply_count);
    else if (reply_count == 0)
        op_reply_plain(ctx, KV_REPLY_NULL);
    collection_walk(&walk, &list.elements, found.from, found.to - found.from,
                    ctx->op->numbers[0] < 0);
    for (uint32_t i = 0; reply_count > 0 && i < found.count; i++) {
        const uint32_t index = find_next(&walk, &found.wanted);
        if (i >= skipped)
            op_reply_number(ctx, index);
    }
}

static void lpos_cost(const struct estimate *estimate)
{
    const uint64_t count = cost_search(estimate);
    const uint64_t wanted = (uint64_t)op_count_given(estimate->op);

    cost_replies(estimate, (wanted == 0 ? count : smaller(wanted, count)) * OP_REPLY_BYTES);
}

/* RANK is not 0, and MAXLEN, if given, has 8 bytes. */
static bool lpos_is_valid(const struct kv_op *op)
{
    struct kv_argument argument = { 0 };
    size_t offset = 0;

    while (kv_op_next(op, &offset, &argument))
        ;
    return op->numbers[0] != 0 && (op->count < 3 || argument.size == 8);
}

/* LPOS key element [MAXLEN, 8 bytes]; RANK, COUNT (0: all) -> array of indexes. Without COUNT: an
 * index or null. */
OP_DEFINE(LPOS, LEVEL(4), ACL(OP_READS), .name = "lpos", .types = OP_TYPE_LIST,
          .arguments = { .keys = 1, .values = 1, .optional = 1 },
          .numbers = { OP_NEGATABLE, OP_NATURAL }, .options = KV_WITH_COUNT,
          .is_valid = lpos_is_valid, .read = lpos, .cost = lpos_cost);

/* LLEN key -> the length of the list. */
OP_DEFINE(LLEN, LEVEL(4), ACL(OP_METADATA), .name = "llen", .types = OP_TYPE_LIST,
          .arguments = { .keys = 1 }, .read = elements_count, .cost = cost_small);
