/* HyperLogLog in the store. tests/system/redis_test.py compares its bytes and counts with Redis's. */
#include "tests/unit/kv_said.h"

#define DENSE_SIZE 12304

static uint8_t value[40000];

static uint32_t get(const char *key)
{
    const struct kv_reply reply = RUN(GET, key).first;

    memcpy(value, reply.bytes, reply.size);
    return reply.size;
}

static void set(uint32_t size)
{
    struct kv_op op = { .opcode = KV_OP_SET, .value_max = size };

    kv_op_add(&op, (const uint8_t *)"k", 1);
    kv_op_add(&op, value, size);
    kv_op_apply(kv, &op, NULL);
}

START_TEST(a_count_changes_nothing_and_ignores_the_cache)
{
    ck_assert_int_eq(RUN(PFADD, "k a b c a").first.number, 1);
    const uint32_t size = get("k");
    memcpy(value + 8, "\x63\0\0\0\0\0\0\0", 8); /* 99, and not marked as stale */
    set(size);
    const uint64_t digest = kv_digest(kv);
    ck_assert_int_eq(RUN(PFCOUNT, "k").first.number, 3);
    ck_assert_int_eq(RUN(PFADD, "k b").first.number, 0);
    ck_assert_uint_eq(kv_digest(kv), digest);
}
END_TEST

START_TEST(many_elements_make_it_dense)
{
    RUN(PFADD, "k {1000 m%");
    ck_assert_uint_lt(get("k"), 3000);
    RUN(PFADD, "k {20000 m%");
    ck_assert_uint_eq(get("k"), DENSE_SIZE);
    ck_assert_int_lt(llabs(RUN(PFCOUNT, "k").first.number - 20000), 500);
}
END_TEST

/* Redis's count overflows here. */
START_TEST(the_count_of_full_registers_is_the_largest_number)
{
    memcpy(value, "HYLL\0", 5);
    memset(value + 16, 0xff, DENSE_SIZE - 16);
    set(DENSE_SIZE);
    ck_assert_int_eq(RUN(PFCOUNT, "k").first.number, INT64_MAX);
}
END_TEST

START_TEST(a_value_stays_within_the_limit_and_its_cost)
{
    struct kv_op op = make(SAID(PFADD, "k {5000 m%"));
    struct heard heard = { 0 };
    struct kv_cost cost;

    op.value_max = DENSE_SIZE - 1;
    kv_op_apply(kv, &op, &(struct kv_listener){ hear, &heard });
    ck_assert_int_eq(heard.first.error, KV_TOO_LONG);
    ck_assert_int_eq(RUN(EXISTS, "k").first.number, 0);

    RUN(PFADD, "dense {5000 m%");
    op = make(SAID(PFADD, "k a"));
    kv_op_cost(kv, &op, NULL, &cost);
    ck_assert_uint_ge(cost.memory_bytes, DENSE_SIZE);
    op = make(SAID(PFMERGE, "k dense"));
    kv_op_cost(kv, &op, NULL, &cost);
    ck_assert_uint_ge(cost.memory_bytes, DENSE_SIZE);
}
END_TEST

/* Each register has its own run, so each element searches far, and the value never grows. */
START_TEST(searches_are_bounded_work)
{
    RUN(PFADD, "k");
    (void)get("k");
    memset(value + 16, 0xfc, 16384);
    set(16 + 16384);
    kv->store->work += KV_WORK_MAX - 100000;
    ck_assert_int_eq(RUN(PFADD, "k {1000 m%").first.error, KV_TOO_MUCH);
    ck_assert_int_eq(RUN(PFMERGE, "k k").first.error, KV_TOO_MUCH);
}
END_TEST

static uint32_t below(uint64_t *random, uint32_t count)
{
    return (uint32_t)((*random = op_mix(*random + 1)) % count);
}

/* Damaged values, sparse and dense. An op that reports an error has changed nothing, and a value that
 * can be counted can still be counted after any write. */
START_TEST(damaged_values_are_errors)
{
    uint64_t random = 1;
    uint32_t errors = 0;

    RUN(PFADD, "sparse {300 m%");
    RUN(PFADD, "dense {5000 m%");
    for (int round = 0; round < 1000; round++) {
        uint32_t size = get(round % 8 == 0 ? "dense" : "sparse");
        if (below(&random, 4) == 0)
            size = below(&random, 8) == 0 ? below(&random, sizeof value) : size - below(&random, 4);
        for (uint32_t left = below(&random, 3); left > 0 && size > 0; left--)
            value[below(&random, size)] = (uint8_t)below(&random, 256);
        set(size);
        kv_begin(kv, 1);
        const bool is_sound = RUN(PFCOUNT, "k").first.type == KV_REPLY_NUMBER;
        const uint64_t version = kv->store->last_version;
        const struct heard heard =
            round % 3 == 0 ? RUN(PFMERGE, "k sparse") : RUN(PFADD, "k {20 n%");
        if (heard.first.type == KV_REPLY_ERROR_TEXT)
            ck_assert(!is_sound && kv->store->last_version == version);
        ck_assert_int_eq(RUN(PFCOUNT, "k").first.type == KV_REPLY_NUMBER, is_sound);
        errors += !is_sound;
    }
    ck_assert(errors > 100 && errors < 900);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("kv_hyperloglog");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, open_kv, close_kv);
    tcase_add_test(tcase, a_count_changes_nothing_and_ignores_the_cache);
    tcase_add_test(tcase, many_elements_make_it_dense);
    tcase_add_test(tcase, the_count_of_full_registers_is_the_largest_number);
    tcase_add_test(tcase, a_value_stays_within_the_limit_and_its_cost);
    tcase_add_test(tcase, searches_are_bounded_work);
    tcase_add_test(tcase, damaged_values_are_errors);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
