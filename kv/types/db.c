/* Whole databases: FLUSHDB, FLUSHALL, SWAPDB and DBSIZE. */
#include "kv/op/cost.h"

static void flush(struct kv *kv, uint64_t *few)
{
    if (kv->keys > 0)
        observe_database(kv, "flushdb");
    kv_clear(kv, few);
    kv_clear_held(kv);
}

static void notify_swap(const struct store *store)
{
    if (store->observer != NULL && store->observer->on_swap != NULL)
        store->observer->on_swap(store->observer->context);
}

static void flushdb(struct kv *kv, const struct op_context *ctx)
{
    uint64_t few = KV_CLEAR_KEYS_MAX;

    if (ctx->op->numbers[0] == 0)
        flush(kv, &few);
    for (uint32_t i = 0; ctx->op->numbers[0] != 0 && i < KV_DATABASES; i++)
        flush(kv_database_of(kv, i), &few);
    notify_swap(kv->store);
    op_reply_plain(ctx, KV_REPLY_OK);
}

/* A flush replaces the KV_SLOTS table headers of each database, so their size is its estimated
 * work. The number of keys is not counted: many keys are freed later (kv/store/clear.c). */
static void flushdb_cost(const struct estimate *estimate)
{
    uint64_t databases = estimate->op->numbers[0] == 0 ? 1 : estimate->kv->store->database_count;

    estimate->cost->work = databases * KV_SLOTS * sizeof(struct slot);
    cost_replies(estimate, 0);
}

/* FLUSHDB; 1 for FLUSHALL -> OK. */
OP_DEFINE(FLUSHDB, LEVEL(3), ACL(OP_UPDATES | OP_ON_ALL_KEYS), .name = "flushall",
          .flags = OP_FLUSHES, .numbers = { OP_BOOLEAN }, .apply = flushdb, .cost = flushdb_cost);

/* Exchanges the two structs, which are small however many keys they point to. */
static void swapdb(struct kv *kv, const struct op_context *ctx)
{
    struct kv *one = kv_database_of(kv, (uint32_t)ctx->op->numbers[0]);
    struct kv *other = kv_database_of(kv, (uint32_t)ctx->op->numbers[1]);
    struct store *store = kv->store;
    struct kv was_one;

    for (uint32_t i = 0; i < KV_DATABASES; i++)
        if (store->saved[i] == one || store->saved[i] == other)
            store->saved[i] = store->saved[i] == one ? other : one;
    was_one = *one;
    *one = *other;
    *other = was_one;
    one->items.memory = &one->memory;
    other->items.memory = &other->memory;
    for (int i = 0; i < 2; i++)
        if (store->database_count <= ctx->op->numbers[i])
            store->database_count = (uint32_t)ctx->op->numbers[i] + 1;
    observe_database(one, "swapdb");
    observe_database(other, "swapdb");
    notify_swap(store);
    op_reply_plain(ctx, KV_REPLY_OK);
}

/* After SWAPDB, any key may have any value of the other database. */
static void swapdb_cost(const struct estimate *estimate)
{
    const int64_t *numbers = estimate->op->numbers;

    estimate->cost->moved_weight =
        cost_weight_of_bytes(COLLECTION_PACKED_MAX +
                             larger(kv_database(estimate->kv, (uint32_t)numbers[0])->pages_bytes,
                                    kv_database(estimate->kv, (uint32_t)numbers[1])->pages_bytes));
    estimate->cost->takes = true;
    cost_writes_value(estimate, estimate->kv->store->value_size_max);
    cost_adds_element(estimate, estimate->kv->store->element_size_max);
    cost_replies(estimate, 0);
}

/* SWAPDB; two databases -> OK. The databases exchange their keys. */
OP_DEFINE(SWAPDB, LEVEL(4), ACL(OP_UPDATES | OP_ON_ALL_KEYS), .name = "swapdb",
          .numbers = { OP_DATABASE, OP_DATABASE }, .apply = swapdb, .cost = swapdb_cost);

static void dbsize(const struct kv *kv, const struct op_context *ctx)
{
    op_reply_number(ctx, (int64_t)kv->keys);
}

/* DBSIZE -> the number of keys, including expired ones that are not yet freed. */
OP_DEFINE(DBSIZE, LEVEL(3), ACL(OP_WITHOUT_KEYS), .name = "dbsize", .flags = OP_SEARCHES_KEYSPACE,
          .read = dbsize, .cost = cost_small);
