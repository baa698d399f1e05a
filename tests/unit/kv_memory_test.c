/* What a store counts against StoreBytes is enough to load it again, and what it no longer needs, it
 * gives back. */
#include <check.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/kv.h"
#include "kv/overlay/overlay.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/kv_op_text.h"

#define LENGTH_OF(array) ((int)(sizeof(array) / sizeof((array)[0])))
#define ELEMENT_MAX 5000u
#define COLLECTION_BYTES 150000u
#define COPIES 12

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";
static struct counting counting;
static struct kv *kv;

static void open_kv(void)
{
    counting = (struct counting){ .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    kv = kv_new(&allocator, hash_key);
}

static void close_kv(void)
{
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}

static struct kv_stats stats_of(const struct kv *store)
{
    struct kv_stats stats;

    kv_stats(store, &stats);
    return stats;
}

/* Applies a call in the words of kv_op_text.h, and returns what it was to cost. */
__attribute__((format(printf, 1, 2))) static struct kv_cost run(const char *format, ...)
{
    char text[256];
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    struct kv_op op;
    struct kv_cost cost;
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    ck_assert_msg(kv_op_decode(bytes, call_from_text(text, bytes), &op), "%s", text);
    kv_op_cost(kv, &op, NULL, &cost);
    kv_begin(kv, 1);
    kv_op_apply(kv, &op, NULL);
    return cost;
}

/* Adds `count` different elements of `size` bytes, 8 or more, by LPUSH, SADD, ZADD or HSET. */
static void add(enum kv_opcode opcode, const char *key, uint32_t count, uint32_t size)
{
    static uint8_t element[ELEMENT_MAX], bytes[2 * ELEMENT_MAX + 100];

    for (uint64_t i = 0; i < count; i++) {
        const double score = (double)i;
        struct kv_argument arguments[3] = { { (const uint8_t *)key, (uint32_t)strlen(key) },
                                            { element, size },
                                            { element, size } };
        struct kv_op op = { .opcode = opcode,
                            .value_max = ELEMENT_MAX,
                            .count = opcode == KV_OP_ZADD || opcode == KV_OP_HSET ? 3 : 2,
                            .arguments = bytes };
        memcpy(element, &i, sizeof i);
        if (opcode == KV_OP_ZADD)
            arguments[1] = (struct kv_argument){ (const uint8_t *)&score, sizeof score };
        for (uint32_t j = 0; j < op.count; j++)
            op.arguments_size += kv_argument_encode(&arguments[j], bytes + op.arguments_size);
        kv_op_apply(kv, &op, NULL);
    }
}

static void finish_background_work(void)
{
    while (kv_has_cleared(kv))
        kv_free_cleared(kv, 1024);
}

static void load_item(void *context, const struct kv_item *item)
{
    ck_assert(kv_load_item(*(struct kv **)context, item));
}

/* The memory of the store after a restart. */
static uint64_t loaded_bytes(void)
{
    struct counting own = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&own);
    struct kv_image image;
    struct kv *loaded;

    kv_save_start(kv, load_item, &loaded, &image);
    loaded = kv_load_start(&allocator, hash_key, &image);
    while (kv_save_step(kv, 65536)) {
    }
    ck_assert(kv_load_end(loaded));
    const struct kv_stats stats = stats_of(loaded);
    ck_assert_uint_eq(stats.store_bytes, stats.memory_bytes);
    kv_free(loaded);
    return stats.memory_bytes;
}

/* -- Copies ------------------------------------------------------------------------------------ */

static const enum kv_opcode adders[] = { KV_OP_LPUSH, KV_OP_SADD, KV_OP_ZADD, KV_OP_HSET };
/* On both sides of the sizes at which an element gets a page, a rounded one, and a block. */
static const uint32_t sizes[] = { 8, 100, 145, 146, 237, 250, 1004, 1005, ELEMENT_MAX };

START_TEST(copies_count_as_much_as_they_take_after_a_restart)
{
    const uint32_t size = sizes[_i / LENGTH_OF(adders)];

    add(adders[_i % LENGTH_OF(adders)], "big", COLLECTION_BYTES / size, size);
    const struct kv_stats alone = stats_of(kv);
    ck_assert_uint_eq(alone.store_bytes, alone.memory_bytes);
    for (int i = 0; i < COPIES; i++) {
        const uint64_t before = stats_of(kv).store_bytes;
        const uint64_t grown = run("COPY big copy%d", i).memory_bytes;
        ck_assert_uint_le(stats_of(kv).store_bytes, before + grown + (i == 0 ? 65536 : 1024));
    }
    const uint64_t counted = stats_of(kv).store_bytes, loaded = loaded_bytes();
    ck_assert_uint_le(loaded, counted);
    ck_assert_uint_le(counted, loaded + loaded * 6 / 10);
}
END_TEST

static const char *const removals[] = { "DEL copy", "SET copy v", "LTRIM copy ; 0 0",
                                        "RENAME copy big", "EXPIRE copy ; -1 AT_FROM_NOW" };

START_TEST(a_copy_that_goes_makes_room)
{
    add(KV_OP_LPUSH, "big", 10000, 100);
    const uint64_t alone = stats_of(kv).store_bytes;
    run("COPY big copy");
    ck_assert_uint_gt(stats_of(kv).store_bytes, alone + 1000000);
    run("%s", removals[_i]);
    finish_background_work();
    run("GET none");
    ck_assert_uint_lt(stats_of(kv).store_bytes, alone + 100000);
}
END_TEST

/* Such a database is put aside whole, with its roots. */
START_TEST(copies_go_with_a_large_database)
{
    add(KV_OP_LPUSH, "big", 10000, 100);
    const uint64_t alone = stats_of(kv).store_bytes;
    for (int i = 0; i < 2000; i++)
        run("COPY big copy%d ; 1 COPY_DB", i);
    run("SWAPDB ; 1 2");
    ck_assert_uint_gt(stats_of(kv).store_bytes, 2000 * UINT64_C(1000000));
    run("2 FLUSHDB");
    ck_assert_uint_lt(stats_of(kv).store_bytes, alone + 200000);
}
END_TEST

/* The source of the last COPY is small, or missing, before the transaction. */
static const char *const detours[] = {
    "RENAME big a | COPY a b",
    "COPY big a | DEL big | COPY a b",
    "MOVE big big ; 1 | 1 COPY big b",
    "SWAPDB ; 0 1 | 1 COPY big b",
    "SSTORE a big ; 1 | DEL big | COPY a b | COPY a c | COPY a d",
};

START_TEST(a_copy_costs_what_its_source_is_by_then)
{
    add(KV_OP_SADD, "big", 10000, 100);
    run("1 SET k v");
    const uint64_t before = stats_of(kv).store_bytes;
    const uint64_t grown = run("MULTI | %s", detours[_i]).memory_bytes;
    finish_background_work();
    ck_assert_uint_gt(stats_of(kv).store_bytes, before + 900000);
    ck_assert_uint_le(stats_of(kv).store_bytes, before + grown);
}
END_TEST

/* -- Growth without new bytes ------------------------------------------------------------------ */

/* A sorted set has each member twice. Any eight bytes are a weight. */
static const char *const sorted_stores[] = { "ZSTORE new '' big AAAAAAAA ; 1",
                                             "ZRANGESTORE new big '' '' ; 0 -1" };

START_TEST(a_stored_sorted_set_costs_what_it_takes)
{
    add(KV_OP_ZADD, "big", 200, ELEMENT_MAX);
    const uint64_t before = stats_of(kv).store_bytes;
    const uint64_t grown = run("%s", sorted_stores[_i]).memory_bytes;
    ck_assert_uint_gt(stats_of(kv).store_bytes, before + 2000000);
    ck_assert_uint_le(stats_of(kv).store_bytes, before + grown + 65536);
}
END_TEST

START_TEST(a_longer_name_takes_from_the_reserve)
{
    run("SET k v");
    const struct kv_cost longer = run("RENAME k longer");
    ck_assert_uint_eq(longer.memory_bytes, strlen("longer") - strlen("k"));
    ck_assert(longer.uses_reserve);
    ck_assert_uint_eq(run("RENAME longer k").memory_bytes, 0);
    ck_assert_uint_eq(run("MOVE k k ; 1").memory_bytes, 0);
}
END_TEST

/* -- Memory that is given back ------------------------------------------------------------------ */

START_TEST(many_sorted_sets_that_are_cut_at_once_are_all_swept)
{
    enum { SETS = 400 };
    char key[16];

    for (int i = 0; i < SETS; i++) {
        (void)snprintf(key, sizeof key, "z%d", i);
        add(KV_OP_ZADD, key, 3000, 8);
    }
    for (int i = 0; i < SETS; i++)
        run("ZREMRANGE z%d '' '' ; 600 -1", i);
    finish_background_work();
    const uint64_t loaded = loaded_bytes();
    ck_assert_uint_lt(stats_of(kv).memory_bytes, loaded + loaded / 3);
}
END_TEST

/* Nothing sweeps a draft, so notes of its sets would pile up. */
START_TEST(a_draft_keeps_nothing_of_the_sorted_sets_that_it_has_cut)
{
    enum { SETS = 300, ROUNDS = 20 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv_overlay *overlay = kv_overlay_new(&allocator, hash_key);
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    uint64_t after_first = 0;
    struct kv_op op;
    char text[64];

    add(KV_OP_ZADD, "z", 3000, 8);
    for (int i = 0; i < SETS; i++)
        run("COPY z z%d", i);
    for (int i = 0; i < ROUNDS * SETS; i++) {
        (void)snprintf(text, sizeof text, "ZREMRANGE z%d '' '' ; 600 -1", i % SETS);
        ck_assert(kv_op_decode(bytes, call_from_text(text, bytes), &op));
        kv_overlay_begin(overlay, kv, 1);
        kv_overlay_apply(overlay, &op, NULL);
        kv_overlay_end(overlay);
        finish_background_work();
        if (i == SETS)
            after_first = counting.bytes;
    }
    ck_assert_uint_le(counting.bytes, after_first + 16384);
    kv_overlay_free(overlay);
}
END_TEST

/* Another list stays, which has the highest ids of pages. */
START_TEST(the_table_of_pages_shrinks)
{
    const uint64_t empty = stats_of(kv).memory_bytes;

    add(KV_OP_LPUSH, "big", 100000, 150);
    add(KV_OP_LPUSH, "small", 10, 150);
    const uint64_t full = stats_of(kv).memory_bytes;
    run("DEL big");
    finish_background_work();
    ck_assert_uint_lt(stats_of(kv).memory_bytes - empty, (full - empty) / 100);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("memory");
    tcase_set_timeout(tc, 60);
    tcase_add_checked_fixture(tc, open_kv, close_kv);
    tcase_add_loop_test(tc, copies_count_as_much_as_they_take_after_a_restart, 0,
                        LENGTH_OF(adders) * LENGTH_OF(sizes));
    tcase_add_loop_test(tc, a_copy_that_goes_makes_room, 0, LENGTH_OF(removals));
    tcase_add_test(tc, copies_go_with_a_large_database);
    tcase_add_loop_test(tc, a_copy_costs_what_its_source_is_by_then, 0, LENGTH_OF(detours));
    tcase_add_loop_test(tc, a_stored_sorted_set_costs_what_it_takes, 0, LENGTH_OF(sorted_stores));
    tcase_add_test(tc, a_longer_name_takes_from_the_reserve);
    tcase_add_test(tc, a_draft_keeps_nothing_of_the_sorted_sets_that_it_has_cut);
    tcase_add_test(tc, many_sorted_sets_that_are_cut_at_once_are_all_swept);
    tcase_add_test(tc, the_table_of_pages_shrinks);

    Suite *suite = suite_create("kv_memory");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
