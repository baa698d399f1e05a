#include "kv/op/cost.h"

/* The length of the key's value in the store as it is now. */
static uint64_t size_now(const struct estimate *estimate, const struct kv_argument *key)
{
    struct found found;
    (void)op_find(estimate->kv, key, &found);
    return found.item.value_size;
}

uint64_t cost_value_size(const struct estimate *estimate, const struct kv_argument *key)
{
    uint64_t most = estimate->kv->store->value_size_max;
    if (most > estimate->in_flight.longest && most > COST_SMALL_VALUE)
        most = size_now(estimate, key);
    return larger(most, estimate->in_flight.longest);
}

void cost_rewrites(const struct estimate *estimate, uint64_t added, uint64_t size)
{
    const struct kv_argument *key = &estimate->key;
    uint64_t value_max = estimate->op->value_max;

    size = larger(smaller(size, value_max), cost_value_size(estimate, key));
    estimate->cost->memory_bytes += smaller(added, value_max) + key->size + COST_ITEM_BYTES;
    estimate->cost->work = smaller(added, value_max) * WORK_BYTE;
    cost_writes_value(estimate, size);
    cost_replies(estimate, 0);
}

void cost_extends(const struct estimate *estimate, uint64_t size)
{
    uint64_t now = estimate->in_flight.takes ? 0 : size_now(estimate, &estimate->key);
    cost_rewrites(estimate, size > now ? size - now : 0, size);
}

uint64_t cost_weight_of_bytes(uint64_t bytes)
{
    return bytes * (1 + OP_WEIGHT_BYTES);
}

uint64_t cost_weight(const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);
    const struct collection_sums sums = collection_sums(&value);

    if (item->is_large)
        return sums.bytes + (uint64_t)sums.count * OP_WEIGHT_BYTES;
    return item->type == KV_TYPE_STRING ? 0 : cost_weight_of_bytes(item->value_size);
}

uint64_t kv_cost_of_copies(uint64_t sources, uint64_t weight)
{
    return work_times(sources, COST_PAGES_FACTOR * weight);
}

uint64_t cost_copies(const struct estimate *estimate, uint32_t count)
{
    const struct kv_in_flight *in_flight = &estimate->in_flight;

    estimate->cost->sources = count;
    return kv_cost_of_copies(count, in_flight->moved_weight + in_flight->page_bytes);
}

void cost_small(const struct estimate *estimate)
{
    cost_replies(estimate, estimate->op->arguments_size + OP_REPLY_BYTES);
}

void cost_numbers(const struct estimate *estimate)
{
    cost_replies(estimate, (uint64_t)estimate->op->count * OP_REPLY_BYTES);
}

void cost_replies_values(const struct estimate *estimate)
{
    struct kv_argument key;
    size_t offset = 0;

    while (kv_op_next(estimate->op, &offset, &key))
        cost_replies(estimate, cost_value_size(estimate, &key));
}
