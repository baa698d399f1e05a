/* All databases of a store at once: large ones are cleared, exchanged, moved between and saved, and their keys expire.
 *
 * Two stores get the same calls, and one of them is saved meanwhile. What a load accepts has the keys and the digest of
 * the moment at which the save began. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/kv.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/slow.h"

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

#define ROUNDS 300
#define KEYS 2500   /* of the pool: more than are removed one by one */
#define DATABASES 4 /* that are in use: 0, 5, 10 and 15 */

struct world {
    struct counting counting; /* of all stores */
    struct kv *saved, *other;
    struct kv *loading; /* gets what is handed out of `saved`; or NULL */
    uint64_t clock_ms, random;
};

static uint32_t any(struct world *world, uint32_t below)
{
    world->random = world->random * UINT64_C(6364136223846793005) + 1442695040888963407u;
    return (uint32_t)(world->random >> 33) % below;
}

static uint32_t any_database(struct world *world)
{
    return any(world, DATABASES) * 5;
}

static void give(struct world *world, const struct kv_op *op)
{
    ck_assert(kv_op_is_valid(op));
    kv_op_apply(world->saved, op, NULL);
    kv_op_apply(world->other, op, NULL);
}

static void set(struct world *world, uint32_t database, uint32_t key)
{
    static const uint8_t value[2000];
    char name[16];
    struct kv_op op = {
        .opcode = KV_OP_SET,
        .database = database,
        .value_max = sizeof value,
        .options = any(world, 3) == 0 ? KV_AT_FROM_NOW : 0,
    };

    if (op.options != 0)
        op.numbers[0] = 1 + any(world, 2000);
    kv_op_add(&op, (const uint8_t *)name, (uint32_t)snprintf(name, sizeof name, "%u", key));
    kv_op_add(&op, value, any(world, 20) == 0 ? sizeof value : any(world, 50));
    give(world, &op);
}

static void take_away(struct world *world, enum kv_opcode opcode)
{
    char name[16];
    struct kv_op op = { .opcode = opcode, .database = any_database(world) };
    const uint32_t size = (uint32_t)snprintf(name, sizeof name, "%u", any(world, KEYS));

    op.numbers[0] = opcode == KV_OP_MOVE ? any_database(world) : 0;
    kv_op_add(&op, (const uint8_t *)name, size);
    if (opcode == KV_OP_MOVE)
        kv_op_add(&op, (const uint8_t *)name, size);
    give(world, &op);
}

static void do_something(struct world *world)
{
    const uint32_t database = any_database(world), from = any(world, KEYS);

    switch (any(world, 8)) {
    case 0:
        for (uint32_t i = 0; i < KEYS; i++)
            set(world, database, i);
        break;
    case 1:
        give(world, &(struct kv_op){ .opcode = KV_OP_SWAPDB,
                                     .numbers = { database, any_database(world) } });
        break;
    case 2:
        give(world, &(struct kv_op){ .opcode = KV_OP_FLUSHDB,
                                     .database = database,
                                     .numbers = { any(world, 6) == 0 } });
        break;
    case 3:
        world->clock_ms += any(world, 300);
        kv_begin(world->saved, world->clock_ms);
        kv_begin(world->other, world->clock_ms);
        break;
    case 4:
        for (uint32_t i = from; i < KEYS && i < from + 100; i++)
            take_away(world, KV_OP_MOVE);
        break;
    case 5:
        for (uint32_t i = from; i < KEYS && i < from + 100; i++)
            take_away(world, KV_OP_DEL);
        break;
    default:
        for (uint32_t i = from; i < KEYS && i < from + 100; i++)
            set(world, database, i);
    }
}

static void load(void *context, const struct kv_item *item)
{
    ck_assert(kv_load_item(((struct world *)context)->loading, item));
}

static void start_save(struct world *world)
{
    struct kv_allocator allocator = counting_allocator(&world->counting);
    struct kv_image image;

    kv_save_start(world->saved, load, world, &image);
    world->loading = kv_load_start(&allocator, hash_key, &image);
}

/* Ends when all has been handed out, or is given up. */
static void go_on_saving(struct world *world)
{
    if (world->loading == NULL)
        start_save(world);
    if (any(world, 20) == 0)
        kv_save_stop(world->saved);
    else if (kv_save_step(world->saved, any(world, 60000)))
        return;
    else
        ck_assert(kv_load_end(world->loading));
    kv_free(world->loading);
    world->loading = NULL;
}

/* Goes on with what a save without writes gives. */
static void restart(struct world *world)
{
    start_save(world);
    while (kv_save_step(world->saved, 1u << 20))
        ;
    ck_assert(kv_load_end(world->loading));
    kv_free(world->saved);
    world->saved = world->loading;
    world->loading = NULL;
}

static uint64_t bytes_of(const struct kv *kv)
{
    struct kv_stats stats = { 0 };

    if (kv != NULL)
        kv_stats(kv, &stats);
    return stats.memory_bytes + stats.cleared_bytes;
}

START_TEST(all_is_saved_as_it_was_whatever_happens_to_databases)
{
    struct world world = { .counting = { .fill = 0xa5 }, .random = (uint64_t)_i };
    struct kv_allocator allocator = counting_allocator(&world.counting);

    world.saved = kv_new(&allocator, hash_key);
    world.other = kv_new(&allocator, hash_key);
    for (uint32_t i = 0; i < ROUNDS / test_stride(); i++) {
        do_something(&world);
        go_on_saving(&world);
        if (any(&world, 3) == 0)
            kv_free_cleared(world.saved, any(&world, 2000) + 1);
        if (world.loading == NULL && any(&world, 4) == 0)
            restart(&world);
        ck_assert_uint_eq(kv_digest(world.saved), kv_digest(world.other));
        ck_assert_uint_eq(bytes_of(world.saved) + bytes_of(world.other) + bytes_of(world.loading),
                          world.counting.bytes);
    }
    kv_free(world.saved);
    kv_free(world.other);
    kv_free(world.loading);
    ck_assert_uint_eq(world.counting.blocks, 0);
}
END_TEST

/* The same keys, in databases of other numbers. */
START_TEST(the_digest_tells_databases_apart)
{
    uint64_t digests[2];

    for (uint32_t i = 0; i < 2; i++) {
        struct counting counting = { .fill = 0xa5 };
        const struct kv_allocator allocator = counting_allocator(&counting);
        struct kv *kv = kv_new(&allocator, hash_key);
        struct kv_op op = { .opcode = KV_OP_SET, .database = 3 + i, .value_max = 10 };
        kv_op_add(&op, (const uint8_t *)"k", 1);
        kv_op_add(&op, (const uint8_t *)"v", 1);
        kv_op_apply(kv, &op, NULL);
        digests[i] = kv_digest(kv);
        kv_free(kv);
    }
    ck_assert_uint_ne(digests[0], digests[1]);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("databases");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, the_digest_tells_databases_apart);
    tcase_add_loop_test(tc, all_is_saved_as_it_was_whatever_happens_to_databases, 0, 4);

    Suite *suite = suite_create("kv_databases");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
