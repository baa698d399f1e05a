/* Looking for keys: every one is told, whatever happens meanwhile, and no call takes long. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/kv.h"
#include "tests/sim/rules/kv_result.h"
#include "tests/unit/kv_counting_allocator.h"

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

#define KEYS_MAX 30000

/* Stores, and what has been told of their keys. Key i is "<tag>i". */
struct world {
    struct counting counting;
    struct kv *kv[2];
    uint64_t random;
    uint32_t told[KEYS_MAX];
    /* Of the call that is being answered. */
    uint64_t cursor, keys, answers;
};

static struct world world;

static uint32_t any(uint32_t below)
{
    world.random ^= world.random << 13;
    world.random ^= world.random >> 7;
    world.random ^= world.random << 17;
    return (uint32_t)((world.random * UINT64_C(2685821657736338717) >> 32) * below >> 32);
}

static void start(uint64_t seed)
{
    memset(&world, 0, sizeof(world));
    world.random = UINT64_C(88172645463325252) + seed;
    struct kv_allocator allocator = counting_allocator(&world.counting);
    for (int i = 0; i < 2; i++)
        world.kv[i] = kv_new(&allocator, hash_key);
}

static void end(void)
{
    kv_free(world.kv[0]);
    kv_free(world.kv[1]);
    ck_assert_uint_eq(world.counting.blocks, 0);
}

static uint16_t key_of(uint32_t i, char key[32])
{
    /* A third in one slot, a third in a few, the others all over the store. */
    static const char *const tags[] = { "{t}%u", "{%u}", "%u" };
    return (uint16_t)(i % 3 == 1 ? snprintf(key, 32, "{%u}%u", i % 50, i)
                                 : snprintf(key, 32, tags[i % 3], i));
}

static void set(int kv, uint32_t i, uint64_t ttl_ms)
{
    char key[32];
    struct kv_result result;
    struct kv_record command = { .type = KV_RECORD_SET,
                                 .key = (const uint8_t *)key,
                                 .ttl_ms = ttl_ms };
    command.key_size = key_of(i, key);
    kv_apply_for(world.kv[kv], &command, &result);
}

static void drop(int kv, uint32_t i)
{
    char key[32];
    struct kv_result result;
    struct kv_record command = { .type = KV_RECORD_DELETE, .key = (const uint8_t *)key };
    command.key_size = key_of(i, key);
    kv_apply_for(world.kv[kv], &command, &result);
}

/* An array of two: cursor, array of keys. */
static void hear_scan(void *context, const struct kv_reply *answer)
{
    char text[32] = "";
    unsigned group, i;
    (void)context;
    if (answer->type == KV_REPLY_ERROR)
        ck_abort_msg("error %d", answer->error);
    if (answer->type == KV_REPLY_ARRAY) {
        world.keys = (uint64_t)answer->number;
        world.answers++;
        return;
    }
    memcpy(text, answer->bytes, answer->size);
    if (world.answers == 1) {
        world.cursor = strtoull(text, NULL, 10);
        return;
    }
    world.keys--;
    if (sscanf(text, "{t}%u", &i) != 1 && sscanf(text, "{%u}%u", &group, &i) != 2 &&
        sscanf(text, "%u", &i) != 1)
        ck_abort_msg("'%s' is told", text);
    world.told[i]++;
}

/* One SCAN from where the last one ended. */
static void scan(int kv, int64_t count, const char *pattern)
{
    uint8_t bytes[64];
    struct kv_argument argument = { (const uint8_t *)pattern, (uint32_t)strlen(pattern) };
    struct kv_op op = {
        .opcode = KV_OP_SCAN,
        .numbers = { (int64_t)world.cursor, count },
        .arguments = bytes,
    };
    struct kv_listener listener = { .on_reply = hear_scan };
    if (argument.size > 0) {
        op.count = 1;
        op.arguments_size = kv_argument_encode(&argument, bytes);
    }
    world.answers = 0;
    ck_assert(kv_op_is_valid(&op));
    kv_ask(world.kv[kv], &op, 0, &listener);
    ck_assert_uint_eq(world.answers, 2);
    ck_assert_uint_eq(world.keys, 0);
    ck_assert_uint_le(world.cursor, KV_CURSOR_MAX);
}

/* Even keys are there all the time. The other half comes and goes in both stores, not in the same way; each call
 * asks one or the other. */
START_TEST(a_scan_tells_every_key_that_is_there_all_the_time_while_tables_grow_and_on_another_node)
{
    start((uint64_t)_i);
    uint32_t keys = 1 + any(any(2) == 0 ? 100 : KEYS_MAX);
    for (uint32_t i = 0; i < keys; i += 2) {
        set(0, i, 0);
        set(1, i, 0);
    }
    uint32_t calls = 0;
    do {
        scan((int)any(2), 1 + any(30), "");
        for (uint32_t n = any(40); n > 0; n--) {
            uint32_t i = any(keys) | 1;
            if (i >= KEYS_MAX)
                continue;
            if (any(5) < (calls / 200 % 2 == 0 ? 4u : 1u)) /* grow for a time, then shrink */
                set((int)any(2), i, 0);
            else
                drop((int)any(2), i);
        }
        calls++;
    } while (world.cursor != 0);
    for (uint32_t i = 0; i < keys; i += 2)
        if (world.told[i] == 0)
            ck_abort_msg("key %u is not told, of %u in %u calls", i, keys, calls);
    ck_assert_uint_le(calls, keys + 1);
    end();
}
END_TEST

START_TEST(in_a_store_at_rest_each_key_is_told_once)
{
    start(1);
    for (uint32_t i = 0; i < 5000; i++)
        set(0, i, i % 7 == 0 ? 10 : 0);
    kv_begin(world.kv[0], 9);
    uint32_t calls = 0;
    do {
        scan(0, 100, "");
        calls++;
    } while (world.cursor != 0);
    ck_assert_uint_le(calls, 51);
    for (uint32_t i = 0; i < 5000; i++)
        ck_assert_uint_eq(world.told[i], 1);
    kv_begin(world.kv[0], 10); /* takes some of the dead back */
    do
        scan(0, 1000, "");
    while (world.cursor != 0);
    for (uint32_t i = 0; i < 5000; i++)
        ck_assert_uint_eq(world.told[i], i % 7 == 0 ? 1 : 2);
    end();
}
END_TEST

START_TEST(a_pattern_filters)
{
    start(1);
    for (uint32_t i = 0; i < 3000; i++)
        set(0, i, 0);
    do
        scan(0, 1000, "*99?");
    while (world.cursor != 0);
    for (uint32_t i = 0; i < 3000; i++)
        ck_assert_uint_eq(world.told[i], i / 10 % 100 == 99);
    end();
}
END_TEST

START_TEST(an_empty_or_sparse_store_is_passed_at_once)
{
    start(1);
    scan(0, 10, "");
    ck_assert_uint_eq(world.cursor, 0);
    for (uint32_t i = 0; i < 9; i++)
        set(0, i, 0);
    scan(0, 10, "");
    ck_assert_uint_eq(world.cursor, 0);
    for (uint32_t i = 0; i < 9; i++)
        ck_assert_uint_eq(world.told[i], 1);
    world.cursor = KV_CURSOR_MAX;
    scan(0, 10, "");
    ck_assert_uint_eq(world.cursor, 0);
    end();
}
END_TEST

START_TEST(a_scan_that_wants_all_gets_a_part)
{
    start(1);
    for (uint32_t i = 0; i < KEYS_MAX; i++)
        set(0, i, 0);
    uint32_t calls = 0;
    do {
        uint64_t before = 0, after = 0;
        for (uint32_t i = 0; i < KEYS_MAX; i++)
            before += world.told[i];
        scan(0, INT64_MAX, "");
        for (uint32_t i = 0; i < KEYS_MAX; i++)
            after += world.told[i];
        ck_assert_uint_le(after - before, 1100);
        calls++;
    } while (world.cursor != 0);
    ck_assert_uint_le(calls, KEYS_MAX / 1000 + 1);
    end();
}
END_TEST

static struct kv_cost cost_of_scan(int64_t count)
{
    const struct kv_op op = { .opcode = KV_OP_SCAN, .numbers = { 0, count } };
    struct kv_cost cost;
    ck_assert(kv_op_is_valid(&op));
    kv_op_cost(world.kv[0], &op, NULL, &cost);
    return cost;
}

/* A node answers only as much at once as its limits allow: many small scans, or a few large ones. */
START_TEST(a_scan_is_charged_for_the_keys_that_it_wants)
{
    start(1);
    for (uint32_t i = 0; i < KEYS_MAX; i++)
        set(0, i, 0);
    struct kv_cost few = cost_of_scan(10), many = cost_of_scan(1000), all = cost_of_scan(INT64_MAX);
    ck_assert_uint_gt(many.reply_bytes, 10 * few.reply_bytes);
    ck_assert_uint_gt(many.work, 10 * few.work);
    ck_assert_uint_lt(all.reply_bytes, 2 * many.reply_bytes); /* it gets a part */
    ck_assert_uint_lt(all.work, 2 * many.work);
    end();
}
END_TEST

/* Keys and a pattern that are made to take long: a call goes as far as it can, and one that can do nothing says
 * so. */
struct heard {
    enum kv_reply_type type;
    enum kv_error error;
    uint64_t keys;
};

static void hear(void *context, const struct kv_reply *answer)
{
    struct heard *heard = (struct heard *)context;
    if (heard->keys++ > 0)
        return;
    heard->type = answer->type;
    heard->error = answer->error;
}

START_TEST(a_pattern_that_takes_too_long_is_an_error)
{
    static uint8_t key[KV_KEY_SIZE_MAX], bytes[1024];
    static const enum kv_opcode opcodes[] = { KV_OP_SCAN, KV_OP_KEYS };
    struct kv_record command = { .type = KV_RECORD_SET, .key = key, .key_size = KV_KEY_SIZE_MAX };
    struct kv_result result;
    start(1);
    memset(key, 'a', sizeof(key));
    kv_apply_for(world.kv[0], &command, &result);
    uint8_t pattern[500];
    memset(pattern, 'a', sizeof(pattern));
    pattern[0] = '*';
    pattern[499] = 'b';
    struct kv_argument argument = { pattern, sizeof(pattern) };
    for (int i = 0; i < 2; i++) {
        struct heard heard = { 0 };
        struct kv_listener listener = { .on_reply = hear, .context = &heard };
        const struct kv_op op = {
            .opcode = opcodes[i],
            .numbers = { 0, opcodes[i] == KV_OP_SCAN ? 10 : 0 },
            .count = 1,
            .arguments = bytes,
            .arguments_size = kv_argument_encode(&argument, bytes),
        };
        ck_assert(kv_op_is_valid(&op));
        kv_ask(world.kv[0], &op, 0, &listener);
        ck_assert_int_eq(heard.type, KV_REPLY_ERROR);
        ck_assert_int_eq(heard.error, KV_TOO_MANY);
    }
    end();
}
END_TEST

/* -- FIND and RANDOM ---------------------------------------------------------------------------- */

static void hear_key(void *context, const struct kv_reply *answer)
{
    (void)context;
    world.answers = 1;
    if (answer->type == KV_REPLY_NULL)
        world.keys = UINT64_MAX;
    else if (answer->type == KV_REPLY_ERROR)
        world.cursor = 1 + (uint64_t)answer->error;
    else if (answer->type == KV_REPLY_BYTES) {
        world.answers = 2;
        world.keys = 0;
        hear_scan(NULL, answer);
    }
}

static void find_all(void)
{
    static const uint8_t star[] = { 1, 0, 0, 0, '*' };
    const struct kv_op op = {
        .opcode = KV_OP_KEYS,
        .count = 1,
        .arguments = star,
        .arguments_size = sizeof(star),
    };
    struct kv_listener listener = { .on_reply = hear_key };
    kv_ask(world.kv[0], &op, 0, &listener);
}

START_TEST(all_keys_are_found_unless_the_answer_is_too_long)
{
    start(1);
    find_all();
    for (uint32_t i = 0; i < KEYS_MAX; i++)
        set(0, i, 0);
    find_all();
    for (uint32_t i = 0; i < KEYS_MAX; i++)
        ck_assert_uint_eq(world.told[i], 1);
    ck_assert_uint_eq(world.cursor, 0);
    for (uint32_t i = KEYS_MAX; i < 70000; i++)
        set(0, i, 1);
    kv_begin(world.kv[0], 1); /* most of these stay, as dead keys */
    kv_set_limits(world.kv[0], &(struct kv_limits){ .reply_max = 32 * KEYS_MAX });
    find_all();
    ck_assert_uint_eq(world.cursor, 0);
    ck_assert_uint_eq(world.told[KEYS_MAX - 1], 2);
    kv_set_limits(world.kv[0], &(struct kv_limits){ .reply_max = 16 * KEYS_MAX });
    find_all();
    ck_assert_uint_eq(world.cursor, 1 + KV_TOO_MUCH);
    end();
}
END_TEST

static void random_key(int64_t number)
{
    const struct kv_op op = { .opcode = KV_OP_RANDOMKEY, .numbers = { number } };
    struct kv_listener listener = { .on_reply = hear_key };
    kv_ask(world.kv[0], &op, 0, &listener);
}

/* With 50 draws for each key, 12 or 120 would be more than five deviations away if all were equal; that one part of
 * a slot holds more keys than another may cost some of them half. */
START_TEST(each_key_is_drawn_about_as_often_as_any_other)
{
    static const uint32_t counts[] = { 1, 2, 10, 300, 3000 };
    uint32_t keys = counts[_i];
    start(1);
    random_key(5);
    ck_assert_uint_eq(world.keys, UINT64_MAX);
    for (uint32_t i = 0; i < keys; i++)
        set(0, i, 0);
    for (uint32_t i = 0; i < keys * 50; i++)
        random_key(i);
    for (uint32_t i = 0; i < keys; i++)
        if (world.told[i] < 8 || world.told[i] > 180)
            ck_abort_msg("key %u of %u: %u times", i, keys, world.told[i]);
    end();
}
END_TEST

START_TEST(no_dead_key_is_drawn)
{
    start(1);
    for (uint32_t i = 0; i < 1000; i++)
        set(0, i, i % 2 == 0 ? 1 : 0);
    kv_begin(world.kv[0], 1);
    for (int64_t i = 0; i < 2000; i++)
        random_key(i);
    for (uint32_t i = 0; i < 1000; i += 2)
        ck_assert_uint_eq(world.told[i], 0);
    end();
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("scan");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(
        tc, a_scan_tells_every_key_that_is_there_all_the_time_while_tables_grow_and_on_another_node,
        0, 30);
    tcase_add_test(tc, in_a_store_at_rest_each_key_is_told_once);
    tcase_add_test(tc, a_pattern_filters);
    tcase_add_test(tc, an_empty_or_sparse_store_is_passed_at_once);
    tcase_add_test(tc, a_scan_that_wants_all_gets_a_part);
    tcase_add_test(tc, a_scan_is_charged_for_the_keys_that_it_wants);
    tcase_add_test(tc, a_pattern_that_takes_too_long_is_an_error);
    tcase_add_test(tc, all_keys_are_found_unless_the_answer_is_too_long);
    tcase_add_loop_test(tc, each_key_is_drawn_about_as_often_as_any_other, 0, 5);
    tcase_add_test(tc, no_dead_key_is_drawn);

    Suite *suite = suite_create("kv_scan");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
