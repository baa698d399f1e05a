/* A small call costs little, however large its collection is, and whatever else the store has. That
 * costs are bounds of any call is in kv_twin_op_test.c. */
#include "kv/types/keys.h"
#include "kv/types/list.h"
#include "kv/types/set.h"
#include "kv/types/stream_group.h"
#include "kv/types/zset.h"
#include "tests/unit/kv_said.h"

#define LITTLE 100000u /* far less than a long value, or all members */

/* Carries out both calls, and returns what the second was to cost while the first was under way.
 * `first` may be NULL. */
static struct kv_cost run_after(const struct said *first, const struct said *said)
{
    struct kv_cost cost = { 0 };
    struct kv_op op;

    if (first != NULL) {
        op = make(first);
        kv_op_cost(kv, &op, NULL, &cost);
    }
    const struct kv_in_flight pending = {
        .longest = cost.longest,
        .memory_bytes = cost.memory_bytes,
        .pel_entries = cost.pel_entries,
        .element = cost.element,
        .page_bytes = cost.page_bytes,
        .moved_weight = cost.moved_weight,
    };
    op = make(said);
    kv_op_cost(kv, &op, &pending, &cost);
    if (first != NULL)
        (void)run(first);
    const struct heard heard = run(said);
    ck_assert_msg(heard.first.type != KV_REPLY_ERROR, "%s fails", said->words);
    ck_assert_msg(heard.size <= cost.reply_bytes, "%s tells more than %" PRIu64, said->words,
                  cost.reply_bytes);
    return cost;
}

static void check_little(const struct said *first, const struct said *said)
{
    const struct kv_cost cost = run_after(first, said);

    ck_assert_msg(cost.reply_bytes < LITTLE && cost.work < 8 * LONG_SIZE &&
                      cost.memory_bytes < LITTLE,
                  "opcode %d, %s: tells %" PRIu64 ", works %" PRIu64 ", adds %" PRIu64,
                  said->opcode, said->words, cost.reply_bytes, cost.work, cost.memory_bytes);
}

/* -- Long values elsewhere --------------------------------------------------------------------- */

static const struct said at_places[] = {
    ROW(LPOP, "l"),
    ROW(LPOP, "l", { 0, 100 }, KV_WITH_COUNT | LIST_RIGHT),
    ROW(LMPOP, "none l", { 0, 100 }, KV_WITH_COUNT),
    ROW(LMOVE, "l l", .options = LIST_RIGHT),
    ROW(LINDEX, "l", { -2 }),
    ROW(LRANGE, "l", { 0, 99 }),
    ROW(ZPOP, "z", { 0, 100 }, KV_WITH_COUNT),
    ROW(HMGET, "h m1 m2"),
};

static const struct said by_chance[] = {
    ROW(SPOP, "s", { 7, 100 }, KV_WITH_COUNT),
    ROW(SRANDMEMBER, "s", { 7, -100 }, KV_WITH_COUNT),
    ROW(HRANDFIELD, "h", { 7, 50 }, KV_WITH_COUNT | KV_WITH_VALUES),
};

START_TEST(a_long_string_is_no_element)
{
    const struct said *set = SAID(SET, "long *1000000");

    fill();
    (void)run(set);
    for (int i = 0; i < LENGTH_OF(at_places); i++)
        check_little(NULL, &at_places[i]);
    for (int i = 0; i < LENGTH_OF(by_chance); i++)
        check_little(NULL, &by_chance[i]);
    check_little(set, SAID(LPOP, "l", { 0, 100 }, KV_WITH_COUNT));
    check_little(set, SAID(HMGET, "h m1 m2"));
    check_little(SAID(LPUSH, "l *1000000"), SAID(MGET, "a b"));
}
END_TEST

START_TEST(elements_at_known_places_cost_their_own_size)
{
    fill();
    RUN(LPUSH, "other *1000000");
    for (int i = 0; i < LENGTH_OF(at_places); i++)
        check_little(NULL, &at_places[i]);
}
END_TEST

/* The second element is long. */
static const struct said reaching[] = {
    ROW(LPOP, "l"),
    ROW(LPOP, "l", { 0, 2 }, KV_WITH_COUNT),
    ROW(LMOVE, "l m"),
    ROW(LINDEX, "l"),
    ROW(LRANGE, "l", { 0, 0 }),
};

START_TEST(a_pop_under_way_may_bring_a_long_element_to_the_end)
{
    RUN(LPUSH, "l c *1000000 a");
    ck_assert_uint_gt(run_after(SAID(LPOP, "l"), &reaching[_i]).reply_bytes, LONG_SIZE);
}
END_TEST

/* -- Parts of large collections ---------------------------------------------------------------- */

/* Each alone, and after a write. */
static void check_all_little(const struct said *rows, int count)
{
    for (int i = 0; i < count; i++) {
        check_little(NULL, &rows[i]);
        check_little(SAID(ZADD, "z =6 new"), &rows[i]);
    }
}

START_TEST(a_long_element_costs_other_collections_nothing)
{
    fill();
    RUN(LPUSH, "other *1000000");
    check_all_little(at_places, LENGTH_OF(at_places));
    check_all_little(by_chance, LENGTH_OF(by_chance));
}
END_TEST

static const struct said ranges[] = {
    ROW(ZRANGESTORE, "d z '' ''", { 0, 9 }),
    ROW(ZRANGESTORE, "d z [5 [7", { 0, -1 }, ZRANGE_BYSCORE),
    ROW(ZRANGE, "z [5 [7", { 0, -1 }, ZRANGE_BYSCORE | KV_WITH_VALUES),
    ROW(LRANGE, "l", { MEMBERS - 10, -1 }),
};

START_TEST(a_range_costs_what_it_has)
{
    fill();
    check_all_little(ranges, LENGTH_OF(ranges));
    RUN(ZADD, "z =7 *1000000"); /* it comes within the limit when the one before it goes */
    (void)run_after(SAID(ZREM, "z m7"), SAID(ZRANGE, "z [7 [8", { 0, 1 }, ZRANGE_BYSCORE));
}
END_TEST

static const struct said with_few[] = {
    ROW(SCOMBINE, "s few", { SETS_INTER }),
    ROW(SCOMBINE, "few s", { SETS_DIFF }),
    ROW(SSTORE, "d s few", { SETS_INTER }),
    ROW(ZSTORE, "d '' z =1 few =1", { SETS_INTER }),
    ROW(SINTERCARD, "s few"),
};

START_TEST(an_intersection_costs_what_its_smallest_set_has)
{
    fill();
    RUN(SADD, "few m1 x");
    check_all_little(with_few, LENGTH_OF(with_few));
}
END_TEST

/* -- Searches ---------------------------------------------------------------------------------- */

START_TEST(a_search_with_a_length_costs_that)
{
    fill();
    check_all_little(SAID(LPOS, "l m2 #10", { 1, 0 }, KV_WITH_COUNT), 1);
}
END_TEST

/* -- What writes under way bring to a key ------------------------------------------------------ */

static const struct said bringing[] = {
    ROW(RENAME, "s t"),
    ROW(COPY, "s t"),
    ROW(SSTORE, "t s", { SETS_UNION }),
    ROW(SADD, "t {20000 m%"),
};

static const struct said copying[] = {
    ROW(SSTORE, "d t t t2", { SETS_UNION }),
    ROW(SSTORE, "d t none", { SETS_DIFF }),
    ROW(ZSTORE, "d '' t =1 t =2", { SETS_UNION }),
    ROW(ZSTORE, "d '' t =1 t =2", { SETS_INTER }),
};

/* The bound also covers what a call needs only while it runs. */
START_TEST(a_copy_is_charged_for_what_comes_to_its_key)
{
    const struct said *first = &bringing[_i / LENGTH_OF(copying)];
    struct kv_cost before, cost;

    RUN(SADD, "s {20000 m%");
    struct kv_op op = make(first);
    kv_op_cost(kv, &op, NULL, &before);
    op = make(&copying[_i % LENGTH_OF(copying)]);
    kv_op_cost(kv, &op,
               &(struct kv_in_flight){ .page_bytes = before.page_bytes,
                                       .moved_weight = before.moved_weight },
               &cost);
    (void)run(first);
    op = make(&copying[_i % LENGTH_OF(copying)]);
    kv_op_cost(kv, &op, NULL, &before);
    const uint64_t bytes = counting.bytes_max = counting.bytes;
    ck_assert_int_eq(run(&copying[_i % LENGTH_OF(copying)]).first.number, MEMBERS);
    ck_assert_uint_le(counting.bytes_max - bytes, cost.memory_bytes);
    ck_assert_uint_le(counting.bytes_max - bytes,
                      before.memory_bytes + 2 * 65536); /* and two blocks */
    ck_assert_uint_ge(counting.bytes_max - bytes, before.memory_bytes / 2);
}
END_TEST

START_TEST(a_pop_is_charged_for_what_comes_to_its_key)
{
    fill();
    (void)run_after(SAID(RENAME, "l t"), SAID(LPOP, "t", { 0, MEMBERS }, KV_WITH_COUNT));
    (void)run_after(SAID(COPY, "z t"), SAID(ZPOP, "t", { 0, MEMBERS }, COPY_DB));
}
END_TEST

static struct kv_cost exact_cost(const struct said *said)
{
    const struct kv_op op = make(said);
    struct kv_cost cost;

    kv_op_cost(kv, &op, &(struct kv_in_flight){ .is_exact = true }, &cost);
    return cost;
}

START_TEST(only_a_new_expiry_takes_memory)
{
    const struct said *expire = SAID(EXPIRE, "k", { 1000 }, KV_AT_FROM_NOW);

    RUN(SET, "k v");
    ck_assert(exact_cost(expire).memory_bytes > 0 && exact_cost(expire).uses_reserve);
    ck_assert_uint_eq(exact_cost(SAID(EXPIRE, "k", { 0 }, KV_AT_FROM_NOW)).memory_bytes, 0);
    (void)run(expire);
    ck_assert_uint_eq(exact_cost(expire).memory_bytes, 0);
}
END_TEST

/* -- Bits -------------------------------------------------------------------------------------- */

START_TEST(bit_fields_change_in_place)
{
    const struct said *add = SAID(BITFIELD, "b ^7 ^1000001 ^7", .options = KV_IN_PARTS);

    RUN(SETBIT, "b", { 8 * LONG_SIZE - 1, 0 });
    const uint64_t version = kv->store->last_version;
    check_little(NULL, add);
    check_little(NULL, add);
    ck_assert_uint_eq(kv->store->last_version, version + 2);
    const struct kv_reply value = RUN(GET, "b").first;
    ck_assert_uint_eq(value.size, LONG_SIZE + 2);
    ck_assert(value.bytes[7] == 4 && value.bytes[LONG_SIZE + 1] == 2);
}
END_TEST

/* -- Many removals ----------------------------------------------------------------------------- */

/* The linker has the store call these in the place of those that remove elements. */
void __real_collection_cut(struct collection *collection, uint32_t from, uint32_t count);
void __wrap_collection_cut(struct collection *collection, uint32_t from, uint32_t count);
bool __real_collection_remove(struct collection *collection, const struct kv_argument *name);
bool __wrap_collection_remove(struct collection *collection, const struct kv_argument *name);
static uint64_t removals;

void __wrap_collection_cut(struct collection *collection, uint32_t from, uint32_t count)
{
    removals++;
    __real_collection_cut(collection, from, count);
}

bool __wrap_collection_remove(struct collection *collection, const struct kv_argument *name)
{
    removals++;
    return __real_collection_remove(collection, name);
}

/* The stream x with the group g, which has read nothing. */
static void fill_stream(void)
{
    RUN(XGROUP, "x g @0", { XGROUP_CREATE }, XGROUP_MKSTREAM);
    for (uint32_t i = 0; i < MEMBERS; i++)
        RUN(XADD, "x '' '' f v");
}

START_TEST(pending_entries_of_a_consumer_go_in_runs)
{
    static const int64_t runs[] = { 1, 2, 3, 7, 1, 1000, 8191, 64 };
    int64_t owned = 0;

    fill_stream();
    for (int i = 0; i < LENGTH_OF(runs); i++) {
        RUN(XREADGROUP, "x '' g gone", { runs[i] });
        RUN(XREADGROUP, "x '' g stays", { 1 + i % 2 });
        owned += runs[i];
    }
    RUN(COPY, "x y");
    removals = 0;
    RUN(XGROUP, "x g gone", { XGROUP_DELCONSUMER });
    ck_assert_uint_eq(removals, LENGTH_OF(runs) + 3);
    ck_assert_int_eq(RUN(XPENDING, "x g @0 @99999", { MEMBERS }).first.number, 12);
    ck_assert_int_eq(RUN(XPENDING, "x g @0 @99999 stays", { MEMBERS }).first.number, 12);
    ck_assert_int_eq(RUN(XGROUP, "y g gone", { XGROUP_DELCONSUMER }).first.number, owned);
}
END_TEST

START_TEST(full_information_costs_what_its_count_allows)
{
    fill_stream();
    RUN(XREADGROUP, "x '' g *1024", { MEMBERS });
    check_all_little(SAID(XINFO, "x", { XINFO_FULL, 10 }), 1);
    (void)run_after(NULL, SAID(XINFO, "x", { XINFO_FULL, 0 }));
}
END_TEST

START_TEST(reading_again_costs_what_the_consumer_may_have)
{
    const struct said *again = SAID(XREADGROUP, "x @0 g me");

    RUN(XADD, "x @1 '' f v");
    fill_stream();
    RUN(XREADGROUP, "x '' g me", { 10 });
    check_little(SAID(XADD, "other '' '' f v"), again);
    check_little(SAID(XREADGROUP, "x '' g me", { 5 }), again);
    (void)run_after(SAID(XREADGROUP, "x '' g me", { 5000 }), again);
    (void)run_after(SAID(XAUTOCLAIM, "x g you @0", { 0, 3000 }), SAID(XREADGROUP, "x @0 g you"));
}
END_TEST

START_TEST(a_group_that_is_set_back_has_entries_to_give)
{
    struct kv_cost cost;

    fill_stream();
    RUN(XGROUP, "x g ''", { XGROUP_SETID });
    const struct kv_in_flight pending = {
        .moved_weight = exact_cost(SAID(XGROUP, "x g @0", { XGROUP_SETID })).moved_weight
    };
    const struct kv_op op = make(SAID(XREADGROUP, "x '' g me", { 5000 }));
    kv_op_cost(kv, &op, &pending, &cost);
    ck_assert_uint_ge(cost.pel_bytes, 5000 * KV_PEL_ENTRY_BYTES);
}
END_TEST

/* All of them, or those in one half. */
START_TEST(a_list_that_loses_many_is_built_anew)
{
    static const int64_t counts[] = { 0, MEMBERS / 2, -(int64_t)MEMBERS / 2 };
    const int64_t count = counts[_i];
    char words[32];
    struct found got, expected;

    for (uint32_t i = 0; i < MEMBERS; i++) {
        const bool stays = count != 0 && (count > 0) == (i >= MEMBERS / 2);
        (void)snprintf(words, sizeof words, i % 1000 == 0 ? "l *%u x" : "l m%u x", i);
        RUN(LPUSH, words, .options = LIST_RIGHT);
        words[0] = 'k';
        words[strlen(words) - (stays ? 0 : 2)] = '\0';
        RUN(LPUSH, words, .options = LIST_RIGHT);
    }
    RUN(COPY, "l copy");
    removals = 0;
    ck_assert_int_eq(RUN(LREM, "l x", { count }).first.number, count == 0 ? MEMBERS : MEMBERS / 2);
    ck_assert_uint_eq(removals, 0);
    ck_assert(op_find(kv, &(struct kv_argument){ (const uint8_t *)"l", 1 }, &got));
    ck_assert(op_find(kv, &(struct kv_argument){ (const uint8_t *)"k", 1 }, &expected));
    ck_assert_uint_eq(item_value_hash(&kv->items, *got.position.link),
                      item_value_hash(&kv->items, *expected.position.link));
    ck_assert_int_eq(RUN(LPOS, "copy x", { 1, 0 }, KV_WITH_COUNT).first.number, MEMBERS);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("cost");
    tcase_set_timeout(tc, 60);
    tcase_add_checked_fixture(tc, open_kv, close_kv);
    tcase_add_test(tc, a_long_string_is_no_element);
    tcase_add_test(tc, elements_at_known_places_cost_their_own_size);
    tcase_add_test(tc, a_long_element_costs_other_collections_nothing);
    tcase_add_loop_test(tc, a_pop_under_way_may_bring_a_long_element_to_the_end, 0,
                        LENGTH_OF(reaching));
    tcase_add_test(tc, a_range_costs_what_it_has);
    tcase_add_test(tc, an_intersection_costs_what_its_smallest_set_has);
    tcase_add_test(tc, a_search_with_a_length_costs_that);
    tcase_add_loop_test(tc, a_copy_is_charged_for_what_comes_to_its_key, 0,
                        LENGTH_OF(bringing) * LENGTH_OF(copying));
    tcase_add_test(tc, a_pop_is_charged_for_what_comes_to_its_key);
    tcase_add_test(tc, only_a_new_expiry_takes_memory);
    tcase_add_test(tc, a_group_that_is_set_back_has_entries_to_give);
    tcase_add_test(tc, bit_fields_change_in_place);
    tcase_add_test(tc, pending_entries_of_a_consumer_go_in_runs);
    tcase_add_test(tc, full_information_costs_what_its_count_allows);
    tcase_add_test(tc, reading_again_costs_what_the_consumer_may_have);
    tcase_add_loop_test(tc, a_list_that_loses_many_is_built_anew, 0, 3);

    Suite *suite = suite_create("kv_cost");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
