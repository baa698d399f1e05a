/* A draft tells what the same calls do when they are carried out for real, and leaves the store as it is. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/kv.h"
#include "kv/overlay/overlay.h"
#include "kv/store/state.h"
#include "tests/sim/rules/kv_result.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/kv_op_text.h"
#include "tests/unit/kv_twin_op.h"
#include "tests/unit/slow.h"

#define ROUNDS 2000
#define CALLS_MAX 12

/* Two are never in a draft; and how many keys there are also depends on how many dead ones are still in memory. */
static struct kv_op any_call(struct twin *twin)
{
    for (;;) {
        struct kv_op op = twin_any_call(twin);
        if (op.opcode != KV_OP_MULTI && op.opcode != KV_OP_SET_UNIX_TIME &&
            op.opcode != KV_OP_DBSIZE)
            return op;
        free((void *)(uintptr_t)op.arguments);
    }
}

START_TEST(a_draft_tells_what_will_be)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv_allocator allocator = counting_allocator(&counting);
    struct twin twin; /* its keys and chances; the store is compared with itself */
    uint64_t clock_ms = 1;

    twin_start(&twin, (uint64_t)_i);
    struct kv *kv = kv_new(&allocator, twin_hash_key);
    struct kv_overlay *overlay = kv_overlay_new(&allocator, twin_hash_key);
    for (int round = 0; round < ROUNDS / (int)test_stride(); round++) {
        struct kv_op calls[CALLS_MAX];
        struct heard drafted = { 0 }, heard = { 0 };
        const struct kv_listener to_draft = { heard_tell, &drafted },
                                 listener = { heard_tell, &heard };
        int count = 1 + (int)twin_any(&twin, CALLS_MAX);

        clock_ms += twin_any(&twin, 20);
        uint64_t digest = kv_digest(kv);
        kv_overlay_begin(overlay, kv, clock_ms);
        for (int i = 0; i < count; i++) {
            struct kv_cost cost;
            size_t before = drafted.size;
            calls[i] = any_call(&twin);
            kv_overlay_cost(overlay, &calls[i], &cost);
            kv_overlay_apply(overlay, &calls[i], &to_draft);
            ck_assert_uint_le(drafted.size - before, cost.reply_bytes);
        }
        kv_overlay_end(overlay);
        ck_assert_uint_eq(kv_digest(kv), digest);

        kv_begin(kv, clock_ms);
        for (int i = 0; i < count; i++) {
            kv_op_apply(kv, &calls[i], &listener);
            free((void *)(uintptr_t)calls[i].arguments);
        }
        if (heard.size != drafted.size || memcmp(heard.bytes, drafted.bytes, heard.size) != 0)
            ck_abort_msg("round %d: the draft has told something else", round);
        heard_release(&drafted);
        heard_release(&heard);
    }
    kv_overlay_free(overlay);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
    twin_end(&twin);
}
END_TEST

#define ENTRIES_MAX 4

static bool sets_unix_time(const struct kv_op *op)
{
    return op->opcode == KV_OP_SET_UNIX_TIME;
}

/* Replays a random write, and returns it. */
static struct kv_op replay_any(struct twin *twin, struct kv_overlay *overlay)
{
    for (;;) {
        struct kv_op op = twin_any_call(twin);
        if (kv_op_is_write(&op) &&
            !(kv_op_is_multi(&op) ? multi_has(&op, sets_unix_time, NULL) : sets_unix_time(&op))) {
            uint8_t *bytes = (uint8_t *)malloc(kv_op_size(&op));
            const struct kv_record record = { .type = KV_RECORD_OP,
                                              .value = bytes,
                                              .value_size = (uint32_t)kv_op_size(&op) };
            ck_assert_ptr_nonnull(bytes);
            kv_op_encode(&op, bytes);
            ck_assert(kv_overlay_replay(overlay, &record));
            free(bytes); /* only the short records lend their values */
            return op;
        }
        free((void *)(uintptr_t)op.arguments);
    }
}

/* Entries with their own clocks are replayed, transactions among them; then one more op replies. */
START_TEST(an_overlay_runs_ahead_by_whole_entries)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv_allocator allocator = counting_allocator(&counting);
    struct twin twin;
    uint64_t clock_ms = 1;

    twin_start(&twin, (uint64_t)_i);
    struct kv *kv = kv_new(&allocator, twin_hash_key);
    struct kv_overlay *overlay = kv_overlay_new(&allocator, twin_hash_key);
    for (int round = 0; round < ROUNDS / (int)test_stride(); round++) {
        struct kv_op ops[ENTRIES_MAX][CALLS_MAX];
        uint64_t clocks_ms[ENTRIES_MAX];
        struct heard drafted = { 0 }, heard = { 0 };
        const struct kv_listener to_overlay = { heard_tell, &drafted },
                                 to_store = { heard_tell, &heard };
        const int last = 1 + (int)twin_any(&twin, ENTRIES_MAX - 1);

        for (int entry = 0; entry <= last; entry++) {
            clocks_ms[entry] = clock_ms += twin_any(&twin, 20);
            if (entry == 0)
                kv_overlay_begin(overlay, kv, clock_ms);
            else
                kv_overlay_next_entry(overlay, clock_ms);
            for (int i = 0; i < CALLS_MAX; i++) {
                ops[entry][i] = entry == last ? any_call(&twin) : replay_any(&twin, overlay);
                if (entry == last)
                    kv_overlay_apply(overlay, &ops[entry][i], &to_overlay);
            }
        }
        kv_overlay_end(overlay);
        for (int entry = 0; entry <= last; entry++) {
            kv_begin(kv, clocks_ms[entry]);
            for (int i = 0; i < CALLS_MAX; i++) {
                kv_op_apply(kv, &ops[entry][i], entry == last ? &to_store : NULL);
                free((void *)(uintptr_t)ops[entry][i].arguments);
            }
        }
        if (heard.size != drafted.size || memcmp(heard.bytes, drafted.bytes, heard.size) != 0)
            ck_abort_msg("round %d: the overlay has replied something else", round);
        heard_release(&drafted);
        heard_release(&heard);
    }
    kv_overlay_free(overlay);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
    twin_end(&twin);
}
END_TEST

static void tell(struct kv_overlay *overlay, const char *text, const char *expected)
{
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    struct told told = { 0 };
    struct kv_listener listener = told_listener(&told);
    struct kv_op op;

    ck_assert(kv_op_decode(bytes, call_from_text(text, bytes), &op));
    kv_overlay_apply(overlay, &op, &listener);
    ck_assert_str_eq(told.text, expected);
}

static void set(struct kv *kv, const char *key, const uint8_t *value, uint32_t size)
{
    const struct kv_record command = {
        .type = KV_RECORD_SET,
        .key = (const uint8_t *)key,
        .key_size = (uint16_t)strlen(key),
        .value = value,
        .value_size = size,
    };
    struct kv_result result;

    kv_apply_for(kv, &command, &result);
}

START_TEST(all_keys_are_found_as_they_are_by_then)
{
    struct counting counting = { 0 };
    struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, twin_hash_key);
    struct kv_overlay *overlay = kv_overlay_new(&allocator, twin_hash_key);

    kv_begin(kv, 1);
    set(kv, "a", (const uint8_t *)"1", 1);
    set(kv, "b", (const uint8_t *)"1", 1);
    kv_overlay_begin(overlay, kv, 1);
    tell(overlay, "SET c 2", "OK");
    tell(overlay, "SET b 2", "OK");
    tell(overlay, "DEL a", "1");
    tell(overlay, "SCAN ; 0 100", "[\"0\" [\"b\" \"c\"]]");
    tell(overlay, "SCAN c* ; 0 100", "[\"0\" [\"c\"]]");
    tell(overlay, "SCAN a ; 0 100", "[\"0\" []]");
    tell(overlay, "DBSIZE", "2");
    tell(overlay, "DEL b", "1");
    tell(overlay, "RANDOMKEY ; 5", "\"c\"");
    tell(overlay, "DEL c", "1");
    tell(overlay, "RANDOMKEY ; 5", "null");
    tell(overlay, "DBSIZE", "0");
    tell(overlay, "FLUSHDB", "OK");
    tell(overlay, "EXISTS a b", "0");
    tell(overlay, "SET a 3", "OK");
    tell(overlay, "SCAN ; 0 100", "[\"0\" [\"a\"]]");
    kv_overlay_end(overlay);
    kv_overlay_begin(overlay, kv, 1);
    tell(overlay, "MGET a b c", "[\"1\" \"1\" null]");
    kv_overlay_free(overlay);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

START_TEST(databases_are_exchanged_and_cleared)
{
    struct counting counting = { 0 };
    struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, twin_hash_key);
    struct kv_overlay *overlay = kv_overlay_new(&allocator, twin_hash_key);

    kv_begin(kv, 1);
    set(kv, "a", (const uint8_t *)"1", 1);
    kv_overlay_begin(overlay, kv, 1);
    tell(overlay, "SET b 2", "OK");
    tell(overlay, "SWAPDB ; 0 5", "OK");
    tell(overlay, "DBSIZE", "0");
    tell(overlay, "5 DBSIZE", "2");
    tell(overlay, "5 GET a", "\"1\"");
    tell(overlay, "5 SCAN ; 0 100", "[\"0\" [\"a\" \"b\"]]");
    tell(overlay, "5 MOVE a a ; 0", "1");
    tell(overlay, "SCAN ; 0 100", "[\"0\" [\"a\"]]");
    tell(overlay, "FLUSHDB", "OK");
    tell(overlay, "DBSIZE", "0");
    tell(overlay, "5 DBSIZE", "1");
    tell(overlay, "FLUSHDB ; 1", "OK");
    tell(overlay, "5 DBSIZE", "0");
    for (char key[] = "5 GET a"; key[6] <= 'z'; key[6]++)
        tell(overlay, key, "null");
    tell(overlay, "5 DBSIZE", "0");
    tell(overlay, "5 SET one 1", "OK");
    tell(overlay, "5 DBSIZE", "1");
    tell(overlay, "5 RANDOMKEY ; 5", "\"one\"");
    kv_overlay_free(overlay);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

/* The store's clock is that of its last entry, and a key may have died since. */
START_TEST(keys_that_die_meanwhile_are_not_found)
{
    struct counting counting = { 0 };
    struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, twin_hash_key);
    struct kv_overlay *overlay = kv_overlay_new(&allocator, twin_hash_key);
    const struct kv_record command = {
        .type = KV_RECORD_SET, .key = (const uint8_t *)"a", .key_size = 1, .ttl_ms = 10
    };
    struct kv_result result;

    kv_begin(kv, 1);
    kv_apply_for(kv, &command, &result);
    kv_overlay_begin(overlay, kv, 10);
    tell(overlay, "SCAN ; 0 100", "[\"0\" [\"a\"]]");
    kv_overlay_end(overlay);
    kv_overlay_begin(overlay, kv, 11);
    tell(overlay, "SCAN ; 0 100", "[\"0\" []]");
    tell(overlay, "RANDOMKEY ; 5", "null");
    tell(overlay, "SET a 3", "OK");
    tell(overlay, "SCAN ; 0 100", "[\"0\" [\"a\"]]");
    kv_overlay_free(overlay);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

START_TEST(large_values_are_not_copied)
{
    struct counting counting = { 0 };
    struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, twin_hash_key);
    struct kv_overlay *overlay = kv_overlay_new(&allocator, twin_hash_key);
    uint32_t size = 100000;
    uint8_t *value = (uint8_t *)calloc(1, size);

    ck_assert_ptr_nonnull(value);
    kv_begin(kv, 1);
    set(kv, "large", value, size);
    uint64_t bytes = counting.bytes;
    kv_overlay_begin(overlay, kv, 1);
    tell(overlay, "STRLEN large", "100000");
    ck_assert_uint_lt(counting.bytes - bytes, size / 2);
    tell(overlay, "EXPIRE large ; 1000 AT_FROM_NOW", "1");
    tell(overlay, "STRLEN large", "100000");
    tell(overlay, "DEL large", "1");
    tell(overlay, "STRLEN large", "0");
    kv_overlay_end(overlay);
    kv_overlay_free(overlay);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
    free(value);
}
END_TEST

static uint32_t breaths;

static void count_breath(void *context)
{
    (void)context;
    breaths++;
}

/* Short and long items, large collections and tombstones, in one slot and in many. */
START_TEST(the_end_gives_all_back_in_steps)
{
    struct counting counting = { 0 };
    struct kv_allocator allocator = counting_allocator(&counting);
    char text[400];

    allocator.breathe = count_breath;
    allocator.breath_steps = 100;
    struct kv *kv = kv_new(&allocator, twin_hash_key);
    struct kv_overlay *overlay = kv_overlay_new(&allocator, twin_hash_key);
    const uint64_t empty = kv_overlay_bytes(overlay).keys;
    kv_begin(kv, 1);
    for (int round = 0; round < 2; round++) {
        kv_overlay_begin(overlay, kv, 1);
        for (int i = 0; i < 3000; i++) {
            snprintf(text, sizeof text, "GET %s%d", i % 2 == 0 ? "{one}" : "", i);
            tell(overlay, text, "null");
            snprintf(text, sizeof text, i % 3 == 0 ? "APPEND %0300d x" : "APPEND short%d x", i);
            tell(overlay, text, "1");
            snprintf(text, sizeof text, "SADD set %d", i);
            tell(overlay, text, "1");
        }
        ck_assert_uint_gt(kv_overlay_bytes(overlay).pages, 0);
        breaths = 0;
        kv_overlay_end(overlay);
        ck_assert_uint_gt(breaths, 10);
        ck_assert_uint_eq(kv_overlay_bytes(overlay).keys, empty);
        ck_assert_uint_ne(kv->store->pages.dropped, 0); /* the set's root */
    }
    kv_overlay_free(overlay);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("overlay");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, a_draft_tells_what_will_be, 0, (int)(3 / test_stride()) + 1);
    tcase_add_loop_test(tc, an_overlay_runs_ahead_by_whole_entries, 0, 2);
    tcase_add_test(tc, all_keys_are_found_as_they_are_by_then);
    tcase_add_test(tc, databases_are_exchanged_and_cleared);
    tcase_add_test(tc, keys_that_die_meanwhile_are_not_found);
    tcase_add_test(tc, large_values_are_not_copied);
    tcase_add_test(tc, the_end_gives_all_back_in_steps);

    Suite *suite = suite_create("kv_overlay");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
