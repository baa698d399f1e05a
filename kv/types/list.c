/* Calls on lists. KV_AT_RIGHT means the end of a list; without it, a call is about its start. */
#include "kv/base/bytes.h"
#include "kv/collection/builder.h"
#include "kv/op/context.h"
#include "kv/op/work.h"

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

/* The place that the call's first number means. Returns false if the list has no such place. */
static bool find_place(const struct op_context *ctx, uint32_t count, uint32_t *place)
{
    int64_t index = ctx->op->numbers[0];

    index = index < 0 ? index + count : index;
    *place = (uint32_t)index;
    return index >= 0 && index < count;
}

static void tell(const struct op_context *ctx, const struct kv_argument *element)
{
    op_reply_bytes(ctx, element->bytes, element->size);
}

static void insert(struct kv *kv, struct opened *list, uint32_t place,
                   const struct kv_argument *element)
{
    kv_note_size(kv->store, string_packed_size(element->size));
    op_begin_change(kv, list);
    collection_insert(&list->elements, place, element);
}

static void cut(struct kv *kv, struct opened *list, uint32_t from, uint32_t count)
{
    if (count == 0)
        return;
    op_begin_change(kv, list);
    collection_cut(&list->elements, from, count);
}

/* -- At the ends ------------------------------------------------------------------------------- */

void op_push(struct kv *kv, const struct op_context *ctx)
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
    const bool is_wanted = count > 0 || !op_has(ctx, KV_IF_PRESENT);
    (void)kv_op_next(ctx->op, &at, &element); /* the key */
    while (is_wanted && kv_op_next(ctx->op, &at, &element)) {
        insert(kv, &list, op_has(ctx, KV_AT_RIGHT) ? count : 0, &element);
        count++;
    }
    op_end_change(kv, &list);
    op_reply_number(ctx, count);
}

/* Tells `wanted` elements from one end on, and removes them. */
static void pop(struct kv *kv, const struct op_context *ctx, struct opened *list, int64_t wanted)
{
    const bool is_right = op_has(ctx, KV_AT_RIGHT);
    const uint32_t count = collection_count(&list->elements);
    const uint32_t popped = wanted < count ? (uint32_t)wanted : count;
    const uint32_t from = is_right ? count - popped : 0;
    struct element element;
    struct walk walk;

    collection_walk(&walk, &list->elements, from, popped, is_right);
    while (collection_next(&walk, &element))
        tell(ctx, &element.name);
    cut(kv, list, from, popped);
    op_end_change(kv, list);
}

void op_pop(struct kv *kv, const struct op_context *ctx)
{
    const int64_t wanted = op_count_given(ctx->op);
    struct opened list;

    op_open(kv, ctx, &list);
    const uint32_t count = collection_count(&list.elements);
    if (count == 0)
        op_reply_plain(ctx, op_has(ctx, KV_TO_GIVEN) ? KV_REPLY_NULL_ARRAY : KV_REPLY_NULL);
    else if (op_has(ctx, KV_TO_GIVEN))
        op_reply_array(ctx, wanted < count ? (uint32_t)wanted : count);
    pop(kv, ctx, &list, wanted);
}

/* From the first of the lists that has elements. */
void op_pop_any(struct kv *kv, const struct op_context *ctx)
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
        tell(ctx, &key);
        if (op_has(ctx, KV_TO_GIVEN))
            op_reply_array(ctx, wanted < count ? (uint32_t)wanted : count);
        pop(kv, ctx, &list, wanted);
        return;
    }
    op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
}

/* The element is copied, since other bytes move when it is removed. A list that gives it to itself
 * does not become empty in between. */
void op_move_element(struct kv *kv, const struct op_context *ctx)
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
    const uint32_t from = op_has(ctx, KV_AT_RIGHT) ? count - 1 : 0;
    collection_at(&list.elements, from, &element);
    const uint32_t size = element.name.size;
    if (!work_take(kv, ctx, (uint64_t)size * WORK_BYTE))
        return;
    tell(ctx, &element.name);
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
    insert(kv, &list, op_has(ctx, KV_TO_RIGHT) ? count : 0, &moved);
    op_end_change(kv, &list);
    op_scratch_release(kv, bytes, size + 1);
}

/* -- By place ---------------------------------------------------------------------------------- */

void op_set_element(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, element */
    struct opened list;
    uint32_t place;

    op_arguments(ctx, arguments, 2);
    if (op_is_too_long(ctx, arguments[1].size))
        return;
    op_open(kv, ctx, &list);
    const uint32_t count = collection_count(&list.elements);
    if (count == 0 || !find_place(ctx, count, &place)) {
        op_reply_error(ctx, count == 0 ? KV_NO_KEY : KV_BAD_INDEX);
        return;
    }
    kv_note_size(kv->store, string_packed_size(arguments[1].size));
    op_begin_change(kv, &list);
    collection_set(&list.elements, place, &arguments[1]);
    op_end_change(kv, &list);
    op_reply_plain(ctx, KV_REPLY_OK);
}

void op_trim(struct kv *kv, const struct op_context *ctx)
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

void op_get_element(const struct kv *kv, const struct op_context *ctx)
{
    struct element element;
    struct opened list;
    uint32_t place;

    op_open(kv, ctx, &list);
    if (!find_place(ctx, collection_count(&list.elements), &place)) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    collection_at(&list.elements, place, &element);
    tell(ctx, &element.name);
}

void op_get_elements(const struct kv *kv, const struct op_context *ctx)
{
    struct element element;
    struct opened list;
    struct walk walk;

    op_open(kv, ctx, &list);
    const struct range range = op_index_range(ctx->op, collection_count(&list.elements));
    op_reply_array(ctx, (uint32_t)range.size);
    collection_walk(&walk, &list.elements, (uint32_t)range.from, (uint32_t)range.size, false);
    while (collection_next(&walk, &element))
        tell(ctx, &element.name);
}

/* -- By value ---------------------------------------------------------------------------------- */

/* Goes on to the next element that is equal to `wanted`, and returns its place; NO_PLACE: there is
 * none. */
#define NO_PLACE UINT32_MAX
static uint32_t find_next(struct walk *walk, const struct kv_argument *wanted)
{
    struct element element;

    for (uint32_t place = walk->rank; collection_next(walk, &element); place = walk->rank)
        if (op_is_same(&element.name, wanted))
            return place;
    return NO_PLACE;
}

/* How many elements the call looks at, at most. */
static uint64_t search_max(const struct kv_op *op)
{
    struct kv_argument arguments[3]; /* key, element, how many to look at */

    if (op->opcode != KV_OP_LPOS || op->count < 3)
        return UINT32_MAX;
    op_arguments(&(struct op_context){ .op = op }, arguments, 3);
    const uint64_t most = bytes_load(arguments[2].bytes, 8);
    return most > 0 && most < UINT32_MAX ? most : UINT32_MAX;
}

/* The call's first number without its sign, which says from which end it searches. */
static uint64_t magnitude(const struct kv_op *op)
{
    return op->numbers[0] < 0 ? 0 - (uint64_t)op->numbers[0] : (uint64_t)op->numbers[0];
}

/* After how many matches the call has enough. */
static uint64_t matches_max(const struct kv_op *op)
{
    if (op->opcode == KV_OP_LINSERT)
        return 1;
    if (op->opcode == KV_OP_LREM)
        return op->numbers[0] == 0 ? UINT64_MAX : magnitude(op);
    return op_count_given(op) == 0 ? UINT64_MAX : magnitude(op) - 1 + (uint64_t)op_count_given(op);
}

/* The elements that are equal to the call's second argument, as far as it searches. */
struct matches {
    struct kv_argument wanted;
    uint32_t count;
    uint32_t runs;     /* of such as stand together */
    uint32_t from, to; /* the places that enclose them */
    uint64_t passed;   /* the length of the search */
};

/* A search is measured by its length: the bytes of the elements that it passes, and some more for
 * each. To cut a run out of a list counts too, since the rest of its page is hashed anew. These
 * numbers are part of what a log means. */
#define ELEMENT_LENGTH UINT64_C(32)
#define CUT_LENGTH UINT64_C(8192)
#define LENGTH_A_WORK 4u                    /* so much is passed for one unit of kv/op/work.h */
#define OLD_LENGTH_MAX (UINT64_C(48) << 20) /* of a change below level 5 */

/* To search all of a list, or to build it anew. */
static uint64_t length_of(const struct collection *list)
{
    return collection_bytes(list) + collection_count(list) * ELEMENT_LENGTH;
}

/* Many runs are not cut: the list is built anew. */
static uint64_t work_to_remove(const struct kv_op *op, uint64_t runs, uint64_t length)
{
    const uint64_t cuts = work_times(runs, CUT_LENGTH);

    return op->opcode != KV_OP_LREM ? 0 : 2 * (cuts < length ? cuts : length);
}

/* Stops when it has passed more than `length_max`. */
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
        const uint32_t place = is_backwards ? count - 1 - i : i;
        const bool is_equal = op_is_same(&element.name, &found.wanted);
        found.passed += ELEMENT_LENGTH + element.name.size;
        found.runs += is_equal && !is_in_run;
        is_in_run = is_equal;
        if (!is_equal)
            continue;
        found.from = found.count == 0 || is_backwards ? place : found.from;
        found.to = found.count == 0 || !is_backwards ? place + 1 : found.to;
        found.count++;
    }
    return found;
}

/* Whether nodes below level 5 refuse the change. */
static bool is_too_long(const struct op_context *ctx, const struct collection *list,
                        const struct matches *found)
{
    if (ctx->op->opcode != KV_OP_LREM)
        return found->passed > OLD_LENGTH_MAX;
    return found->passed + found->runs * CUT_LENGTH > OLD_LENGTH_MAX &&
           length_of(list) > OLD_LENGTH_MAX;
}

/* A search may end at the first element or at the last, so it is not refused beforehand. Returns false
 * if it has answered with an error. */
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

/* Most searches end early, and those of a pipeline are to share entries. So a change is guessed to be as
 * little work as is safe if each goes to the end. Not so for nodes below level 5, which it would stall. */
uint64_t cost_search(const struct estimate *estimate)
{
    const struct kv_op *op = estimate->op;
    struct opened list;

    op_open_key(estimate->kv, &(struct op_context){ .op = op }, &estimate->key, &list);
    const uint64_t all = collection_count(&list.elements) + estimate->in_flight.grown;
    const uint64_t count = search_max(op) < all ? search_max(op) : all;
    const uint64_t some = work_times(count, collection_longest(&list.elements) + ELEMENT_LENGTH);
    uint64_t length = length_of(&list.elements) + estimate->in_flight.collection;

    if (op->opcode == KV_OP_LPOS && some < length)
        length = some;
    if (!estimate->kv->store->limits.is_level_5 && length > OLD_LENGTH_MAX)
        length = OLD_LENGTH_MAX;
    estimate->cost->work = length / LENGTH_A_WORK + work_to_remove(op, matches_max(op), length);
    if (estimate->kv->store->limits.is_level_5 && op->opcode != KV_OP_LPOS)
        estimate->cost->work /= KV_WORK_MAX / 2 / KV_BATCH_WORK;
    return count;
}

void op_insert_element(struct kv *kv, const struct op_context *ctx)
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
    insert(kv, &list, op_has(ctx, KV_AT_RIGHT) ? found.to : found.from, &arguments[2]);
    op_end_change(kv, &list);
    op_reply_number(ctx, (int64_t)count + 1);
}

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

/* The number says how many: 0: all; negative: from the end on. */
void op_remove_equal(struct kv *kv, const struct op_context *ctx)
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

/* The call's numbers are the first match that is wanted, from the end on if it is negative, and how
 * many are, 0: all. An array starts with its length, so the matches are counted first. */
void op_find_element(const struct kv *kv, const struct op_context *ctx)
{
    const uint64_t skipped = magnitude(ctx->op) - 1;
    struct opened list;
    struct walk walk;

    op_open(kv, ctx, &list);
    struct matches found;
    if (!search(kv, ctx, &list.elements, &found))
        return;
    const uint32_t told = found.count > skipped ? found.count - (uint32_t)skipped : 0;
    if (!reply_fits(kv->store, ctx, (uint64_t)told * REPLY_ELEMENT_BYTES))
        return;
    if (op_has(ctx, KV_TO_GIVEN))
        op_reply_array(ctx, told);
    else if (told == 0)
        op_reply_plain(ctx, KV_REPLY_NULL);
    collection_walk(&walk, &list.elements, found.from, found.to - found.from,
                    ctx->op->numbers[0] < 0);
    for (uint32_t i = 0; told > 0 && i < found.count; i++) {
        const uint32_t place = find_next(&walk, &found.wanted);
        if (i >= skipped)
            op_reply_number(ctx, place);
    }
}
