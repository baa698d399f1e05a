#include "kv/types/elements_cost.h"

#include "kv/base/decimal.h"
#include "kv/types/scan.h"

/* What each element takes in a reply besides its bytes. */
static uint64_t reply_overhead(const struct opened *opened)
{
    const enum kv_type type = opened->elements.type;

    return type == KV_TYPE_LIST || type == KV_TYPE_SET ? OP_REPLY_BYTES : COST_ELEMENT_REPLY_BYTES;
}

void cost_open(const struct estimate *estimate, const struct kv_argument *key,
               struct opened *opened)
{
    const struct op_context ctx = cost_context(estimate);

    op_open_key(estimate->kv, &ctx, key, opened);
}

struct measured cost_measure_opened(const struct opened *opened)
{
    const uint64_t count = collection_count(&opened->elements);
    const uint64_t bytes = collection_bytes(&opened->elements);

    return (struct measured){ count, bytes, bytes + reply_overhead(opened) * count,
                              collection_longest(&opened->elements) };
}

struct measured cost_measure(const struct estimate *estimate, const struct kv_argument *key)
{
    struct opened opened;

    cost_open(estimate, key, &opened);
    return cost_measure_opened(&opened);
}

bool cost_ranks_stay(const struct estimate *estimate)
{
    return estimate->in_flight.longest == 0;
}

uint64_t cost_bytes_at(const struct opened *opened, struct range range)
{
    return collection_bytes_before(&opened->elements, (uint32_t)(range.from + range.size)) -
           collection_bytes_before(&opened->elements, (uint32_t)range.from);
}

uint64_t cost_reply_at(const struct opened *opened, struct range range)
{
    return cost_bytes_at(opened, range) + reply_overhead(opened) * range.size;
}

uint64_t cost_longest_element(const struct estimate *estimate)
{
    return larger(estimate->kv->store->element_size_max, estimate->in_flight.element);
}

uint64_t cost_bytes_of_any(const struct estimate *estimate, const struct measured *now,
                           uint64_t count)
{
    const bool may_be_other = estimate->in_flight.takes || estimate->in_flight.moved_weight > 0;
    const uint64_t longest = may_be_other ? cost_longest_element(estimate) : now->longest;

    count = smaller(count, UINT32_MAX);
    const uint64_t old = smaller(count * longest, now->bytes);
    return smaller(count * cost_longest_element(estimate), old + cost_unknown(estimate));
}

uint64_t cost_reply_unknown(const struct estimate *estimate)
{
    return estimate->in_flight.memory_bytes +
           estimate->in_flight.moved_weight * (COST_ELEMENT_REPLY_BYTES / OP_WEIGHT_BYTES);
}

uint64_t cost_reply_of_any(const struct estimate *estimate, const struct measured *now,
                           uint64_t count)
{
    return smaller(cost_bytes_of_any(estimate, now, count) +
                       COST_ELEMENT_REPLY_BYTES * smaller(count, UINT32_MAX),
                   now->reply_bytes + cost_reply_unknown(estimate));
}

/* The memory for changing `count` elements, whose pages are copied if a snapshot or a COPY shares
 * them. */
static uint64_t size_copied(const struct estimate *estimate, uint64_t count)
{
    struct opened opened;

    if (!estimate->kv->store->is_saving && estimate->kv->items.pages->shared == 0)
        return 0;
    cost_open(estimate, &estimate->key, &opened);
    return smaller(count * collection_copied_max(&opened.elements),
                   2 * kv_pages_size(estimate->kv, &opened.found.item));
}

void cost_puts(const struct estimate *estimate, uint64_t changed)
{
    const struct kv_op *op = estimate->op;

    estimate->cost->memory_bytes = size_copied(estimate, changed) + op->arguments_size +
                                   COST_ITEM_BYTES + DECIMAL_PRINTED_MAX +
                                   (uint64_t)op->count * COLLECTION_ELEMENT_BYTES;
    estimate->cost->page_bytes = COST_PAGES_FACTOR * (op->arguments_size + DECIMAL_PRINTED_MAX);
    cost_writes_value(estimate, COLLECTION_PACKED_MAX);
    cost_adds_element(estimate, smaller(op->arguments_size, 2 * (uint64_t)op->value_max) +
                                    DECIMAL_PRINTED_MAX);
    cost_replies(estimate, DECIMAL_PRINTED_MAX);
}

uint64_t cost_range_max(const struct kv_op *op, uint64_t count)
{
    const int64_t from = op->numbers[0], to = op->numbers[1];

    if (from >= 0 && to < 0)
        return count - smaller((uint64_t)from, count);
    if (from < 0 && to >= 0)
        return smaller((uint64_t)to + 1, 0 - (uint64_t)from);
    return to < from ? 0 : (uint64_t)(to - from) + 1;
}

/* While the set is built, there is a copy of each member, and 32 bytes more (kv/collection/set_builder.h). */
void cost_builds(const struct estimate *estimate, const struct measured *members, uint32_t sources)
{
    const bool is_sorted = (estimate->def->types & OP_TYPE_ZSET) != 0;
    const uint64_t bytes = members->bytes + (is_sorted ? OP_SCORE_BYTES * members->count : 0);
    const uint64_t pages =
        bytes + (members->longest < STRING_IN_PAGE_MAX ? bytes / 7 : bytes * 2 / 3);

    estimate->cost->memory_bytes = bytes + 32 * members->count + (is_sorted ? 2 * pages : pages) +
                                   estimate->key.size + COST_ITEM_BYTES +
                                   cost_copies(estimate, sources) +
                                   (uint64_t)estimate->op->count * OP_SOURCE_BYTES;
    if (!estimate->kv->store->limits
             .is_level_5) { /* older nodes do not limit the work when the op runs */
        const uint64_t unknown = estimate->in_flight.moved_weight + estimate->in_flight.page_bytes;
        estimate->cost->work +=
            work_times(estimate->op->count, unknown * (WORK_MEMBER / OP_WEIGHT_BYTES));
    }
    estimate->cost->moved_weight = bytes + OP_WEIGHT_BYTES * members->count;
    cost_writes_value(estimate, COLLECTION_PACKED_MAX);
    cost_replies(estimate, 0);
}

void cost_put(const struct estimate *estimate)
{
    const bool has_pairs = (estimate->def->types & (OP_TYPE_HASH | OP_TYPE_ZSET)) != 0;

    cost_puts(estimate, has_pairs ? estimate->op->count / 2 : estimate->op->count - 1);
}

/* No memory is counted, so that a full store still accepts removals. What is left may be packed
 * into the key's value. */
void cost_remove(const struct estimate *estimate)
{
    cost_writes_value(estimate, COLLECTION_PACKED_MIN);
    cost_replies(estimate, 0);
}

void cost_move_member(const struct estimate *estimate)
{
    cost_put(estimate);
    estimate->cost->uses_reserve = true;
}

void cost_all(const struct estimate *estimate)
{
    cost_replies(estimate,
                 cost_measure(estimate, &estimate->key).reply_bytes + cost_reply_unknown(estimate));
}

/* The reply may exceed SCAN_BYTES_MAX by the one element that reaches it. */
void cost_scan_elements(const struct estimate *estimate)
{
    const uint64_t all =
        cost_measure(estimate, &estimate->key).reply_bytes + estimate->in_flight.memory_bytes;
    const uint64_t longest = cost_longest_element(estimate);
    const uint64_t reply_bytes =
        smaller(all, SCAN_BYTES_MAX + longest + UINT64_C(2) * OP_REPLY_BYTES * SCAN_KEYS_MAX);

    estimate->cost->work = SCAN_KEYS_MAX * WORK_LOOK;
    cost_replies(estimate,
                 reply_bytes + 3 * OP_REPLY_BYTES); /* two arrays, and the cursor's digits */
}

/* Counts a reply with the op's COUNT of elements; a negative COUNT allows repetitions. Returns the
 * most elements that the reply can have. */
static uint64_t picks(const struct estimate *estimate, enum cost_pick pick)
{
    const struct kv_op *op = estimate->op;
    const int64_t wanted = op_count_given(op);
    uint64_t count = smaller(wanted < 0 ? 0 - (uint64_t)wanted : (uint64_t)wanted, UINT32_MAX);
    uint64_t reply_bytes = count * (cost_longest_element(estimate) + COST_ELEMENT_REPLY_BYTES);
    struct opened opened;

    if (reply_bytes > COST_SMALL_REPLY) {
        cost_open(estimate, &estimate->key, &opened);
        const struct measured now = cost_measure_opened(&opened);
        if (wanted >= 0)
            count = smaller(count, now.count + cost_unknown(estimate));
        if (wanted < 0) {
            reply_bytes = work_times(count, cost_reply_of_any(estimate, &now, 1));
        } else if (pick != COST_ANYWHERE && cost_ranks_stay(estimate)) {
            const uint64_t size = smaller(count, now.count);
            const uint64_t from = pick == COST_LAST ? now.count - size : 0;
            reply_bytes = cost_reply_at(&opened, (struct range){ from, size });
        } else {
            reply_bytes = cost_reply_of_any(estimate, &now, count);
        }
    }
    cost_replies(estimate, reply_bytes);
    return count;
}

void cost_some(const struct estimate *estimate)
{
    (void)picks(estimate, COST_ANYWHERE);
}

uint64_t cost_pops(const struct estimate *estimate, enum cost_pick pick)
{
    cost_writes_value(estimate, COLLECTION_PACKED_MIN);
    return picks(estimate, pick);
}

void cost_pops_any(const struct estimate *estimate, op_cost_fn *pop)
{
    struct estimate one = *estimate;
    size_t offset = 0;

    while (kv_op_next(estimate->op, &offset, &one.key)) {
        pop(&one);
        cost_replies(estimate, one.key.size + OP_REPLY_BYTES);
    }
}

uint64_t cost_quick_reply_of_all(const struct kv *kv, const struct op_context *ctx)
{
    (void)kv;
    return cost_weight(&ctx->first->item) * (COST_ELEMENT_REPLY_BYTES / OP_WEIGHT_BYTES);
}
