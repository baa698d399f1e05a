/* A small call costs little, however large its collection is, and whatever else the store has. That
 * costs are bounds of any call is in kv_twin_call_test.c. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/draft.h"
#include "kv/fields.h"
#include "kv/job.h"
#include "tests/unit/kv_counting_allocator.h"

#define LENGTH_OF(array) ((int)(sizeof(array) / sizeof((array)[0])))
#define LONG_SIZE 1000000u
#define MEMBERS 20000u
#define LITTLE 100000u /* far less than a long value, or all members */

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";
static struct counting counting;
static struct kv_allocator allocator;
static struct kv *kv;

static void open_kv(void)
{
    counting = (struct counting){ .fill = 0xa5 };
    allocator = counting_allocator(&counting);
    kv = kv_new(&allocator, hash_key);
}

static void close_kv(void)
{
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}

/* -- Calls ------------------------------------------------------------------------------------- */

/* Words are arguments. '' is an empty one, *5 has five bytes, =5 is a score, [5 the same as a bound,
 * #5 a number of 8 bytes, @5 the id 5-0, and ^5 a bit field that adds 1 to byte 5 unless it is full. */
struct said {
    enum kv_opcode opcode;
    const char *words;
    int64_t numbers[2];
    uint16_t options;
};

static struct kv_argument argument_of(const char *word, uint32_t size)
{
    static uint8_t bytes[LONG_SIZE];
    const uint64_t number = strtoull(word + 1, NULL, 10);
    const double score = (double)number;

    memset(bytes, 0, KV_FIELD_SIZE);
    switch (word[0]) {
    case '\'':
        return (struct kv_argument){ bytes, 0 };
    case '*':
        memset(bytes, 0xff, number);
        return (struct kv_argument){ bytes, (uint32_t)number };
    case '=':
    case '[':
        memcpy(bytes, &score, 8);
        return (struct kv_argument){ bytes, word[0] == '=' ? 8 : 9 };
    case '#':
    case '@':
        bytes_store(bytes, 8, number);
        return (struct kv_argument){ bytes, word[0] == '#' ? 8 : 16 };
    case '^':
        kv_field_encode(&(struct kv_field){ .action = KV_FIELD_ADD,
                                            .overflow = KV_FIELD_FAIL,
                                            .bits = 8,
                                            .offset = 8 * number,
                                            .number = 1 },
                        bytes);
        return (struct kv_argument){ bytes, KV_FIELD_SIZE };
    default:
        return (struct kv_argument){ (const uint8_t *)word, size };
    }
}

/* Valid until the next one is made. */
static struct kv_call make(const struct said *said)
{
    static uint8_t bytes[2 * LONG_SIZE];
    struct kv_call call = { .opcode = said->opcode,
                            .options = said->options,
                            .value_max = 2 * LONG_SIZE,
                            .numbers = { said->numbers[0], said->numbers[1] },
                            .arguments = bytes };

    for (const char *word = said->words; *word != '\0'; call.count++) {
        const uint32_t size = (uint32_t)strcspn(word, " ");
        const struct kv_argument argument = argument_of(word, size);
        call.arguments_size += kv_argument_encode(&argument, bytes + call.arguments_size);
        word += size + (word[size] == ' ');
    }
    if (!kv_call_is_proper(&call))
        ck_abort_msg("%s is not proper", said->words);
    return call;
}

struct heard {
    uint64_t size;
    struct kv_answer first;
};

static void hear(void *context, const struct kv_answer *answer)
{
    struct heard *heard = (struct heard *)context;

    if (heard->size == 0)
        heard->first = *answer;
    heard->size += JOB_ANSWER_BYTES + answer->size;
}

static struct heard run(const struct said *said)
{
    const struct kv_call call = make(said);
    struct heard heard = { 0 };

    kv_call(kv, &call, &(struct kv_listener){ hear, &heard });
    return heard;
}

#define SAID(opcode_, ...) (&(struct said){ .opcode = KV_CALL_##opcode_, .words = __VA_ARGS__ })
#define RUN(...) run(SAID(__VA_ARGS__))
#define ROW(opcode_, ...) \
    { \
        .opcode = KV_CALL_##opcode_, .words = __VA_ARGS__ \
    }

/* Carries out both calls, and returns what the second was to cost while the first was under way.
 * `first` may be NULL. */
static struct kv_cost run_after(const struct said *first, const struct said *said)
{
    struct kv_cost cost = { 0 };
    struct kv_call call;

    if (first != NULL) {
        call = make(first);
        kv_call_cost(kv, &call, NULL, &cost);
    }
    const struct kv_pending pending = {
        .longest = cost.longest,
        .grown = cost.grown,
        .given = cost.given,
        .element = cost.element,
    };
    call = make(said);
    kv_call_cost(kv, &call, &pending, &cost);
    if (first != NULL)
        (void)run(first);
    const struct heard heard = run(said);
    ck_assert_msg(heard.first.type != KV_ANSWER_ERROR, "%s fails", said->words);
    ck_assert_msg(heard.size <= cost.told, "%s tells more than %" PRIu64, said->words, cost.told);
    return cost;
}

static void check_little(const struct said *first, const struct said *said)
{
    const struct kv_cost cost = run_after(first, said);

    ck_assert_msg(cost.told < LITTLE && cost.moved < LONG_SIZE && cost.grown < LITTLE,
                  "opcode %d, %s: tells %" PRIu64 ", moves %" PRIu64 ", adds %" PRIu64,
                  said->opcode, said->words, cost.told, cost.moved, cost.grown);
}

/* The list l, the set s, the sorted set z and the hash h, of m0, m1 and so on. */
static void fill(void)
{
    char words[64];

    for (uint32_t i = 0; i < MEMBERS; i++) {
        (void)snprintf(words, sizeof words, "l m%u", i);
        RUN(LPUSH, words, .options = KV_AT_RIGHT);
        words[0] = 's';
        RUN(SADD, words);
        (void)snprintf(words, sizeof words, "z =%u m%u", i, i);
        RUN(ZADD, words);
        (void)snprintf(words, sizeof words, "h m%u v", i);
        RUN(HSET, words);
    }
}

/* -- Long values elsewhere --------------------------------------------------------------------- */

static const struct said at_places[] = {
    ROW(LPOP, "l"),
    ROW(LPOP, "l", { 0, 100 }, KV_TO_GIVEN | KV_AT_RIGHT),
    ROW(LMPOP, "none l", { 0, 100 }, KV_TO_GIVEN),
    ROW(LMOVE, "l l", .options = KV_AT_RIGHT),
    ROW(LINDEX, "l", { -2 }),
    ROW(LRANGE, "l", { 0, 99 }),
    ROW(ZPOP, "z", { 0, 100 }, KV_TO_GIVEN),
    ROW(HMGET, "h m1 m2"),
};

static const struct said by_chance[] = {
    ROW(SPOP, "s", { 7, 100 }, KV_TO_GIVEN),
    ROW(SRANDMEMBER, "s", { 7, -100 }, KV_TO_GIVEN),
    ROW(HRANDFIELD, "h", { 7, 50 }, KV_TO_GIVEN | KV_WITH_VALUES),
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
    check_little(set, SAID(LPOP, "l", { 0, 100 }, KV_TO_GIVEN));
    check_little(set, SAID(HMGET, "h m1 m2"));
    check_little(SAID(LPUSH, "l *1000000"), SAID(GET_MANY, "a b"));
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
    ROW(LPOP, "l", { 0, 2 }, KV_TO_GIVEN),
    ROW(LMOVE, "l m"),
    ROW(LINDEX, "l"),
    ROW(LRANGE, "l", { 0, 0 }),
};

START_TEST(a_pop_under_way_may_bring_a_long_element_to_the_end)
{
    RUN(LPUSH, "l c *1000000 a");
    ck_assert_uint_gt(run_after(SAID(LPOP, "l"), &reaching[_i]).told, LONG_SIZE);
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
    ROW(ZRANGESTORE, "d z [5 [7", { 0, -1 }, KV_BY_SCORE),
    ROW(ZRANGE, "z [5 [7", { 0, -1 }, KV_BY_SCORE | KV_WITH_VALUES),
    ROW(LRANGE, "l", { MEMBERS - 10, -1 }),
};

START_TEST(a_range_costs_what_it_has)
{
    fill();
    check_all_little(ranges, LENGTH_OF(ranges));
    RUN(ZADD, "z =7 *1000000"); /* it comes within the limit when the one before it goes */
    (void)run_after(SAID(ZREM, "z m7"), SAID(ZRANGE, "z [7 [8", { 0, 1 }, KV_BY_SCORE));
}
END_TEST

static const struct said with_few[] = {
    ROW(SCOMBINE, "s few", { KV_SETS_INTERSECT }),
    ROW(SCOMBINE, "few s", { KV_SETS_SUBTRACT }),
    ROW(SSTORE, "d s few", { KV_SETS_INTERSECT }),
    ROW(ZSTORE, "d '' z =1 few =1", { KV_SETS_INTERSECT }),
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

static struct kv_cost cost_in(struct kv_draft *draft, const struct said *said)
{
    const struct kv_call call = make(said);
    struct kv_cost cost;

    kv_draft_cost(draft, &call, &cost);
    kv_draft_call(draft, &call, NULL);
    return cost;
}

/* The list is too long to be searched to its other end. */
static void fill_beyond_a_search(void)
{
    RUN(LPUSH, "l last");
    for (uint32_t i = 0; i < 70; i++)
        RUN(LPUSH, "l *1000000");
    RUN(LPUSH, "l first");
}

static const struct said near_an_end[] = {
    ROW(LPOS, "l last", { -1 }),
    ROW(LINSERT, "l first new"),
    ROW(LREM, "l first", { 1 }),
    ROW(LREM, "l last", { -1 }),
};

static const struct said too_far[] = {
    ROW(LPOS, "l last", { 1 }),
    ROW(LINSERT, "l last new"),
    ROW(LREM, "l first", { 0 }),
    ROW(LREM, "l first", { -1 }),
};

START_TEST(a_search_is_limited_by_what_it_looks_at)
{
    struct kv_draft *draft = kv_draft_new(&allocator, hash_key);

    fill_beyond_a_search();
    const uint64_t digest = kv_digest(kv);
    for (int i = 0; i < LENGTH_OF(too_far); i++) {
        const struct kv_answer answer = run(&too_far[i]).first;
        ck_assert(answer.type == KV_ANSWER_ERROR && answer.error == KV_TOO_MUCH);
        ck_assert_uint_eq(kv_digest(kv), digest);
    }
    kv_draft_begin(draft, kv, 1);
    for (int i = 0; i < LENGTH_OF(near_an_end); i++)
        ck_assert_uint_lt(cost_in(draft, &near_an_end[i]).moved, LITTLE);
    kv_draft_end(draft);
    kv_draft_free(draft);
    for (int i = 0; i < LENGTH_OF(near_an_end); i++)
        ck_assert_uint_lt(run_after(NULL, &near_an_end[i]).moved, 64u << 20); /* node_work_max() */
    ck_assert_int_eq(RUN(LLEN, "l").first.number, 71);
}
END_TEST

START_TEST(a_search_with_a_length_costs_that)
{
    fill();
    check_all_little(SAID(LPOS, "l m2 #10", { 1, 0 }, KV_TO_GIVEN), 1);
}
END_TEST

START_TEST(a_count_with_a_limit_is_a_search)
{
    char words[1000] = "s";

    fill();
    check_all_little(SAID(SINTERCARD, "s", { 1 }), 1);
    for (size_t i = 1; i < 100; i++)
        memcpy(words + 2 * i - 1, " s", 3);
    ck_assert_uint_lt(run_after(NULL, SAID(SINTERCARD, words, { 10 })).moved, 64u << 20);
    ck_assert_int_eq(RUN(SINTERCARD, words, { MEMBERS }).first.error, KV_TOO_MUCH);
}
END_TEST

/* -- Bits -------------------------------------------------------------------------------------- */

/* Half of the bits are set already, and come first. */
START_TEST(a_script_pays_for_one_copy_of_a_bitmap)
{
    struct kv_draft *draft = kv_draft_new(&allocator, hash_key);
    uint64_t moved = 0;

    RUN(SET, "b *1000000");
    kv_draft_begin(draft, kv, 1);
    for (int64_t i = 0; i < 100; i++) {
        moved += cost_in(draft, SAID(CHANGE_FIELDS, "b ^5000")).moved;
        moved += cost_in(draft, SAID(SET_BIT, "b", { 77 * i, i < 50 }, KV_IN_PARTS)).moved;
    }
    ck_assert_uint_gt(moved, 2 * LONG_SIZE);
    ck_assert_uint_lt(moved, 3 * LONG_SIZE);
    kv_draft_end(draft);
    kv_draft_free(draft);
}
END_TEST

START_TEST(bit_fields_change_in_place)
{
    const struct said *add = SAID(CHANGE_FIELDS, "b ^7 ^1000001 ^7", .options = KV_IN_PARTS);

    RUN(SET_BIT, "b", { 8 * LONG_SIZE - 1, 0 });
    const uint64_t version = kv->store->last_version;
    ck_assert_uint_gt(run_after(NULL, add).moved, LONG_SIZE);
    check_little(NULL, add);
    ck_assert_uint_eq(kv->store->last_version, version + 2);
    const struct kv_answer value = RUN(GET, "b").first;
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
    RUN(XGROUP, "x g @0", { KV_GROUP_CREATE }, KV_MAKE_STREAM);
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
    check_little(NULL, SAID(XGROUP, "x g gone", { KV_GROUP_DELETE_CONSUMER }));
    ck_assert_uint_eq(removals, LENGTH_OF(runs) + 3);
    ck_assert_int_eq(RUN(XPENDING, "x g @0 @99999", { MEMBERS }).first.number, 12);
    ck_assert_int_eq(RUN(XPENDING, "x g @0 @99999 stays", { MEMBERS }).first.number, 12);
    ck_assert_int_eq(RUN(XGROUP, "y g gone", { KV_GROUP_DELETE_CONSUMER }).first.number, owned);
}
END_TEST

START_TEST(full_information_costs_what_its_count_allows)
{
    fill_stream();
    RUN(XREADGROUP, "x '' g *1024", { MEMBERS });
    check_all_little(SAID(XINFO, "x", { KV_INFO_FULL, 10 }), 1);
    (void)run_after(NULL, SAID(XINFO, "x", { KV_INFO_FULL, 0 }));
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
        RUN(LPUSH, words, .options = KV_AT_RIGHT);
        words[0] = 'k';
        words[strlen(words) - (stays ? 0 : 2)] = '\0';
        RUN(LPUSH, words, .options = KV_AT_RIGHT);
    }
    RUN(COPY, "l copy");
    removals = 0;
    ck_assert_int_eq(RUN(LREM, "l x", { count }).first.number, count == 0 ? MEMBERS : MEMBERS / 2);
    ck_assert_uint_eq(removals, 0);
    ck_assert(job_find(kv, &(struct kv_argument){ (const uint8_t *)"l", 1 }, &got));
    ck_assert(job_find(kv, &(struct kv_argument){ (const uint8_t *)"k", 1 }, &expected));
    ck_assert_uint_eq(item_value_hash(&kv->items, *got.place.link),
                      item_value_hash(&kv->items, *expected.place.link));
    ck_assert_int_eq(RUN(LPOS, "copy x", { 1, 0 }, KV_TO_GIVEN).first.number, MEMBERS);
}
END_TEST

START_TEST(cuts_count_in_a_list_too_long_to_be_built_anew)
{
    fill_beyond_a_search();
    for (uint32_t i = 0; i < 10000; i++)
        RUN(LPUSH, "l x y");
    ck_assert_int_eq(RUN(LREM, "l x", { 10000 }).first.error, KV_TOO_MUCH);
    ck_assert_int_eq(RUN(LREM, "l x", { 1000 }).first.number, 1000);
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
    tcase_add_test(tc, a_search_is_limited_by_what_it_looks_at);
    tcase_add_test(tc, a_search_with_a_length_costs_that);
    tcase_add_test(tc, a_count_with_a_limit_is_a_search);
    tcase_add_test(tc, a_script_pays_for_one_copy_of_a_bitmap);
    tcase_add_test(tc, bit_fields_change_in_place);
    tcase_add_test(tc, pending_entries_of_a_consumer_go_in_runs);
    tcase_add_test(tc, full_information_costs_what_its_count_allows);
    tcase_add_test(tc, reading_again_costs_what_the_consumer_may_have);
    tcase_add_loop_test(tc, a_list_that_loses_many_is_built_anew, 0, 3);
    tcase_add_test(tc, cuts_count_in_a_list_too_long_to_be_built_anew);

    Suite *suite = suite_create("kv_cost");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
