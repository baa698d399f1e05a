/* Work and answers are bounded by the store in which a call is carried out (kv/op/work.h). That the work
 * does not depend on the past of a store is in kv_twin_op_test.c. */
#include "kv/kv.h"
#include "kv/op/work.h"
#include "kv/overlay/overlay.h"
#include "kv/types/bitmap.h"
#include "kv/types/list.h"
#include "kv/types/set.h"
#include "kv/types/stream_group.h"
#include "tests/unit/kv_said.h"

static void set_limits(bool is_level_5, uint64_t reply_max)
{
    kv_set_limits(kv, &(struct kv_limits){ is_level_5, reply_max });
}

static bool is_refusal(const struct kv_reply *answer, enum kv_bound bound)
{
    return answer->type == KV_REPLY_ERROR && answer->error == KV_TOO_MUCH &&
           answer->number == bound;
}

static void check_refused(const struct said *said, enum kv_bound bound)
{
    const uint64_t digest = kv_digest(kv);
    const struct heard heard = run(said);

    ck_assert_msg(is_refusal(&heard.first, bound), "opcode %d, %s is not refused", said->opcode,
                  said->words);
    ck_assert_uint_eq(heard.size, OP_REPLY_BYTES);
    ck_assert_uint_eq(kv_digest(kv), digest);
}

static void check_done(const struct said *said)
{
    ck_assert_msg(run(said).first.type != KV_REPLY_ERROR, "opcode %d, %s fails", said->opcode,
                  said->words);
}

/* A transaction of `times` times the same call. Valid until the next one is made. */
static struct kv_op repeat(const struct said *said, uint32_t times)
{
    static uint8_t bytes[4 * LONG_SIZE];
    const struct kv_op inner = make(said);
    struct kv_op op = { .opcode = KV_OP_MULTI, .count = times, .arguments = bytes };

    for (uint32_t i = 0; i < times; i++) {
        kv_op_encode_argument(&inner, bytes + op.arguments_size);
        op.arguments_size += kv_argument_size(kv_op_size(&inner));
    }
    return op;
}

/* Besides fill(): a long string b, a list e with a long element, and the stream x, of which the group g
 * has read half. */
static void fill_all(void)
{
    fill();
    RUN(SET, "b *1000000");
    RUN(LPUSH, "e *1000000");
    RUN(XGROUP, "x g @0", { XGROUP_CREATE }, XGROUP_MKSTREAM);
    for (uint32_t i = 0; i < 2000; i++)
        RUN(XADD, "x '' '' f *100");
    RUN(XREADGROUP, "x '' g me", { 1000 });
}

/* -- Changes ----------------------------------------------------------------------------------- */

static const struct said beyond_an_entry[] = {
    ROW(SSTORE, "d {2000 s", { SETS_UNION }),
    ROW(SSTORE, "d {4000 s", { SETS_INTER }),
    ROW(SSTORE, "d s {4000 none", { SETS_DIFF }),
    ROW(ZSTORE, "d '' {2000 z =1", { SETS_UNION }),
    ROW(BITOP, "d {20000 b", { BITOP_OR }),
    ROW(XREADGROUP, "{10000 x @0 g me"),
    ROW(SCOMBINE, "{2000 s", { SETS_UNION }),
    ROW(ZCOMBINE, "{4000 z =1", { SETS_INTER }),
    ROW(SINTERCARD, "{4000 s"),
    ROW(ZINTERCARD, "{4000 z", { MEMBERS }),
};

START_TEST(too_much_work_is_refused_before_it_begins)
{
    fill_all();
    const uint64_t bytes = counting.bytes_max = counting.bytes;
    for (int i = 0; i < LENGTH_OF(beyond_an_entry); i++)
        check_refused(&beyond_an_entry[i], KV_BOUND_WORK);
    ck_assert_uint_lt(counting.bytes_max - bytes, LONG_SIZE);
    ck_assert_int_eq(RUN(SINTERCARD, "{4000 s", { 3 }).first.number, 3);
}
END_TEST

static const struct said priced[] = {
    ROW(SETRANGE, "new x", { 100000 }, KV_IN_PARTS),
    ROW(SETBIT, "new2", { 800000, 1 }, KV_IN_PARTS),
    ROW(BITFIELD, "new3 ^100000", .options = KV_IN_PARTS),
    ROW(COPY, "b d"),
    ROW(COPY, "l d"),
    ROW(BITOP, "d b", { BITOP_NOT }),
    ROW(LMOVE, "e e"),
    ROW(LINSERT, "l m19999 new"),
    ROW(LREM, "l m19999", { 1 }),
    ROW(SPOP, "s", { 7, 100 }, KV_WITH_COUNT),
    ROW(SSTORE, "d s", { SETS_UNION }),
    ROW(ZSTORE, "d '' z =1", { SETS_UNION }),
    ROW(ZRANGESTORE, "d z '' ''", { 0, -1 }),
    ROW(XREADGROUP, "x '' g me"),
    ROW(XREADGROUP, "x @0 g me"),
    ROW(XAUTOCLAIM, "x g you @0", { 0, 100 }),
    ROW(RENAME, "b b2"),
    ROW(MOVE, "new new", { 1 }),
};

static const struct said short_ones[] = {
    ROW(SET, "k v"),
    ROW(APPEND, "b more", .options = KV_IN_PARTS),
    ROW(LPUSH, "l first"),
    ROW(LMOVE, "l l", .options = LIST_RIGHT | LMOVE_TO_RIGHT),
    ROW(LPOP, "l"),
    ROW(SPOP, "s"),
    ROW(RENAME, "h h2"),
    ROW(XREADGROUP, "x '' g me", { 1 }),
    ROW(XGROUP, "x g me", { XGROUP_DELCONSUMER }),
    ROW(LPOS, "l m19999", { 1 }),
    ROW(DEL, "z"),
};

/* A batch that is filled by the guesses stays within the bound. */
START_TEST(the_changes_of_an_entry_share_their_bound)
{
    struct kv_cost cost;

    fill_all();
    for (int i = 0; i < LENGTH_OF(priced); i++) {
        const struct kv_op op = make(&priced[i]);
        kv_op_cost(kv, &op, NULL, &cost);
        kv->store->work += KV_WORK_MAX;
        check_refused(&priced[i], KV_BOUND_WORK);
        kv_begin(kv, 0);
        const uint64_t before = kv_work_done(kv);
        check_done(&priced[i]);
        const bool searches = op.opcode == KV_OP_LINSERT || op.opcode == KV_OP_LREM;
        const uint64_t most = cost.work * (searches ? KV_WORK_MAX / 2 / KV_BATCH_WORK : 1);
        ck_assert_msg(kv_work_done(kv) - before <= most + WORK_SHORT, "%s is more work",
                      priced[i].words);
    }
}
END_TEST

/* Each removes elements one by one, or makes a copy that has to. */
static const struct said removals[] = {
    ROW(COPY, "short d"),
    ROW(ZPOP, "z", { 0, 64 }, KV_WITH_COUNT),
    ROW(ZMPOP, "none z", { 0, 64 }, KV_WITH_COUNT),
    ROW(ZREMRANGE, "z '' ''", { 100, 163 }),
    ROW(ZREMRANGE, "z '' ''", { 0, -500 }),
    ROW(XGROUP, "x turns me", { XGROUP_DELCONSUMER }),
    ROW(XGROUP, "x many ''", { XGROUP_DESTROY }),
};

START_TEST(removals_pay_for_what_goes_one_by_one)
{
    fill_all();
    RUN(ZADD, "short {100 =% m%");
    RUN(XGROUP, "x turns @0", { XGROUP_CREATE });
    RUN(XREADGROUP, "{100 x '' turns me x '' turns you", { 1 });
    RUN(XGROUP, "x many @0", { XGROUP_CREATE });
    RUN(XREADGROUP, "{100 x '' many c%", { 1 });
    for (int i = 0; i < LENGTH_OF(removals); i++) {
        kv_begin(kv, 0);
        kv->store->work += KV_WORK_MAX - 63 * WORK_CHANGE;
        check_refused(&removals[i], KV_BOUND_WORK);
        kv_begin(kv, 0);
        check_done(&removals[i]);
    }
}
END_TEST

/* The limits in the manual: ten times the sizes that applications are known to bring, where they bring them. */
static const struct {
    struct said said;
    uint32_t allowed, refused;
} fixed[] = {
    { ROW(SET, "k v"), 16000000, 17000000 },   { ROW(MSET, "{1000 k v"), 16000, 17000 },
    { ROW(LPUSH, "l {1000 x"), 16000, 17000 }, { ROW(HSET, "h f v"), 8000000, 9000000 },
    { ROW(SADD, "s {1000 m"), 8000, 9000 },    { ROW(ZADD, "z =1 m"), 3000000, 3100000 },
    { ROW(ZADD, "z {1000 =1 m"), 3000, 3100 }, { ROW(XADD, "x '' '' {10 f v"), 3000000, 3400000 },
    { ROW(LSET, "l x"), 650000, 700000 },      { ROW(LMOVE, "l l"), 500000, 550000 },
};

START_TEST(the_fixed_work_of_a_transaction_is_that_of_its_commands)
{
    for (int i = 0; i < LENGTH_OF(fixed); i++) {
        const struct kv_op ten = repeat(&fixed[i].said, 10);
        const uint64_t most = KV_WORK_MAX / (kv_op_fixed_work(&ten, NULL) / 10);
        ck_assert_msg(most >= fixed[i].allowed && most < fixed[i].refused, "%" PRIu64 " of row %d",
                      most, i);
    }
}
END_TEST

/* Any 500,000 short commands are allowed, and smaller ops than KV_OP_HUGE_SIZE need not be priced. */
START_TEST(no_price_is_too_high)
{
    for (uint32_t opcode = 0; opcode < 2 * KV_OP_GET; opcode++) {
        const struct op_arguments *arguments = &kv_op_def(opcode)->arguments;
        struct kv_op op = { .opcode = (enum kv_opcode)opcode,
                            .count =
                                (uint32_t)arguments->keys + arguments->values + arguments->repeat };
        ck_assert_uint_le(kv_op_fixed_work(&op, NULL), KV_WORK_MAX / 500000);
        ck_assert_uint_le(kv_op_fixed_work(&op, NULL),
                          KV_WORK_MAX / 4 / (KV_OP_HUGE_SIZE / KV_OP_HEADER_SIZE));
        op.count = KV_OP_HUGE_SIZE / 4;
        ck_assert_uint_le(kv_op_fixed_work(&op, NULL), KV_WORK_MAX / 4);
    }
}
END_TEST

START_TEST(a_huge_transaction_leaves_less_for_the_data)
{
    enum { SIZE = 4 + KV_OP_HEADER_SIZE + 2 * 5, COUNT = 400000 };
    uint8_t *bytes = malloc((size_t)COUNT * SIZE);
    const struct kv_op inner = make(SAID(LMOVE, "a b"));

    for (size_t i = 0; i < COUNT; i++)
        kv_op_encode_argument(&inner, bytes + i * SIZE);
    struct kv_op all = { KV_OP_MULTI, .count = COUNT, .arguments = bytes,
                         .arguments_size = (size_t)COUNT * SIZE };
    kv_op_apply(kv, &all, NULL);
    ck_assert_uint_eq(kv_work_done(kv), kv_op_fixed_work(&all, NULL) - KV_WORK_MAX / 4);
    kv_begin(kv, 0);
    ck_assert_uint_eq(KV_WORK_MAX - kv->store->read_work, KV_WORK_MAX / 4); /* for its reads */
    free(bytes);
}
END_TEST

static void count_breath(void *context)
{
    ++*(uint32_t *)context;
}

/* A request is asked many times whether it writes. */
START_TEST(a_long_transaction_is_walked_once_and_with_breaths)
{
    static const struct said contents[] = { ROW(GET, "k"), ROW(SET, "k v"), ROW(COPY, "k d") };

    for (int i = 0; i < LENGTH_OF(contents); i++) {
        struct kv_op all = repeat(&contents[i], 50000);
        uint32_t breaths = 0;
        const struct kv_breath breath = { count_breath, &breaths };
        (void)kv_op_fixed_work(&all, &breath);
        ck_assert_uint_ge(breaths, all.arguments_size / KV_BREATH_BYTES - 1);
        kv_op_note_contents(&all, &breath);
        ck_assert_uint_ge(breaths, (uint32_t)(3 - i) * (all.arguments_size / KV_BREATH_BYTES - 1));
        all.arguments_size = 0;
        ck_assert(kv_op_is_write(&all) == (i >= 1) && kv_op_copies(&all) == (i == 2));
    }
}
END_TEST

START_TEST(short_calls_are_never_refused)
{
    fill_all();
    kv->store->work += KV_WORK_MAX;
    for (int i = 0; i < LENGTH_OF(short_ones); i++)
        check_done(&short_ones[i]);
}
END_TEST

/* COPY takes no time for its work. So a list of 70 MB is copied a thousand times. */
static void fill_long_list(void)
{
    RUN(LPUSH, "l last");
    for (uint32_t i = 0; i < 70; i++)
        RUN(LPUSH, "l *1000000");
    RUN(LPUSH, "l first");
}

START_TEST(a_draft_refuses_what_its_entry_will)
{
    struct kv_overlay *overlay = kv_overlay_new(&allocator, hash_key);
    struct heard tried = { 0 }, done = { 0 };

    fill_long_list();
    for (int round = 0; round < 2; round++) {
        const struct kv_op copy = make(SAID(COPY, "l d"));
        uint32_t count = 0;
        kv_overlay_begin(overlay, kv, 1);
        for (tried.last.type = KV_REPLY_OK; tried.last.type != KV_REPLY_ERROR; count++)
            kv_overlay_apply(overlay, &copy, &(struct kv_listener){ hear, &tried });
        const uint64_t work = kv_overlay_work(overlay), before = kv_work_done(kv);
        kv_overlay_end(overlay);
        ck_assert_uint_eq(count, 982); /* part of what a log means */
        const struct kv_op all = repeat(SAID(COPY, "l d"), count);
        kv_begin(kv, 1);
        kv_op_apply(kv, &all, &(struct kv_listener){ hear, &done });
        ck_assert(is_refusal(&done.last, KV_BOUND_WORK));
        ck_assert_uint_eq(kv_work_done(kv) - before, work);
    }
    kv_overlay_free(overlay);
}
END_TEST

/* -- Below level 5 ----------------------------------------------------------------------------- */

static const struct said too_far[] = {
    ROW(LREM, "l first", { -1 }),
    ROW(LINSERT, "l last new"),
    ROW(LREM, "l new", { 0 }),
};

START_TEST(an_old_search_fails_as_it_did)
{
    fill_long_list();
    for (int i = 0; i < LENGTH_OF(too_far); i++) {
        set_limits(false, UINT64_MAX);
        check_refused(&too_far[i], KV_BOUND_OLD_SEARCH);
        set_limits(true, UINT64_MAX);
        ck_assert_int_gt(run(&too_far[i]).first.number, 0);
    }
    set_limits(false, UINT64_MAX);
    ck_assert_int_eq(RUN(LPOS, "l last", { 1 }).first.number, 70); /* a read is in no log */
    ck_assert_int_eq(RUN(LREM, "l last", { -1 }).first.number, 1);
    RUN(LPUSH, "l {10000 x y");
    check_refused(SAID(LREM, "l x", { 10000 }), KV_BOUND_OLD_SEARCH); /* by its cuts */
    ck_assert_int_eq(RUN(LREM, "l x", { 1000 }).first.number, 1000);
}
END_TEST

/* Release 0.2.0 aborts at 2^32 - 1 members, and where it needs more memory than any machine has. */
START_TEST(an_old_change_fails_only_where_it_cannot_be_counted)
{
    RUN(SADD, "s {65535 m%");
    set_limits(false, UINT64_MAX);
    kv->store->work += KV_WORK_MAX;
    check_refused(SAID(SSTORE, "d {65537 s", { SETS_UNION }), KV_BOUND_WORK);
    check_refused(SAID(ZSTORE, "d '' {65537 s =1", { SETS_UNION }), KV_BOUND_WORK);
    ck_assert_int_eq(RUN(SSTORE, "d {65536 s", { SETS_UNION }).first.number, 65535);
    for (uint32_t i = 0; i < 50; i++) {
        char words[32];
        (void)snprintf(words, sizeof words, "l *%u", LONG_SIZE - i);
        RUN(SADD, words);
    }
    check_refused(SAID(SSTORE, "d {750000 l", { SETS_UNION }), KV_BOUND_WORK);
}
END_TEST

/* Sums of scores depend on their order, and a small set keeps the order in which its members came. */
static const struct said old_unions[] = {
    ROW(ZSTORE, "d '' {40 a =1% b =3 c =7%", { SETS_UNION, AGGREGATE_SUM }),
    ROW(ZSTORE, "d '' {40 a =1% b =3 c =7%", { SETS_UNION, AGGREGATE_MIN }),
    ROW(SSTORE, "d {40 a b", { SETS_UNION }),
};

START_TEST(an_old_union_needs_no_copy_of_all_its_sources)
{
    uint64_t digests[2], peaks[2];

    for (int is_level_5 = 0; is_level_5 < 2; is_level_5++) {
        close_kv();
        open_kv();
        set_limits(is_level_5, UINT64_MAX);
        RUN(SADD, "a *1000000 {100 m%");
        RUN(SADD, "b *999999 {200 m%");
        RUN(ZADD, "c {300 =123456789012345% m%");
        check_done(&old_unions[_i]);
        digests[is_level_5] = kv_digest(kv);
        peaks[is_level_5] = counting.bytes_max;
    }
    ck_assert_uint_eq(digests[0], digests[1]);
    ck_assert_uint_lt(peaks[0], peaks[1] * 3 / 5);
}
END_TEST

/* -- Reads ------------------------------------------------------------------------------------- */

#define ANSWER_MAX 100000u

static const struct said long_answers[] = {
    ROW(MGET, "b"),
    ROW(HMGET, "h {10000 m1"),
    ROW(HGETALL, "h"),
    ROW(HRANDFIELD, "h", { 7, -10000 }, KV_WITH_COUNT),
    ROW(SMEMBERS, "s"),
    ROW(SRANDMEMBER, "s", { 7, 10000 }, KV_WITH_COUNT),
    ROW(SCOMBINE, "s", { SETS_UNION }),
    ROW(LRANGE, "l", { 0, -1 }),
    ROW(LRANGE, "e", { 0, 0 }),
    ROW(LPOS, "same x", { 1, 0 }, KV_WITH_COUNT),
    ROW(ZRANGE, "z '' ''", { 0, -1 }),
    ROW(ZRANDMEMBER, "z", { 7, -10000 }, KV_WITH_COUNT),
    ROW(ZCOMBINE, "z =1", { SETS_UNION }),
    ROW(XRANGE, "x @0 @99999", { -1 }),
    ROW(XREAD, "x @0"),
    ROW(XINFO, "x", { XINFO_FULL, 0 }),
    ROW(XPENDING, "x g @0 @99999", { 1000 }),
};

START_TEST(a_long_answer_is_refused_as_a_whole)
{
    fill_all();
    RUN(LPUSH, "same {10000 x");
    for (int i = 0; i < LENGTH_OF(long_answers); i++) {
        set_limits(true, ANSWER_MAX);
        check_refused(&long_answers[i], KV_BOUND_REPLY);
        set_limits(true, 50 * ANSWER_MAX);
        check_done(&long_answers[i]);
    }
    check_refused(SAID(SRANDMEMBER, "s", { 7, -INT64_MAX }, KV_WITH_COUNT), KV_BOUND_REPLY);
    set_limits(true, ANSWER_MAX);
    check_done(SAID(LRANGE, "l", { 0, 99 }));
    check_done(SAID(LPOS, "l m7", { 1, 0 }, KV_WITH_COUNT));
    check_done(SAID(GET, "b")); /* one value has any length */
}
END_TEST

/* As a read, and in an entry. */
START_TEST(the_reads_of_a_transaction_share_one_answer)
{
    const struct said *reads[] = { SAID(GET, "v"), SAID(LRANGE, "l", { 0, 99 }) };

    RUN(SET, "v *1000");
    RUN(LPUSH, "l {100 m%");
    set_limits(true, ANSWER_MAX);
    for (int i = 0; i < 4; i++) {
        const struct kv_op all = repeat(reads[i % 2], 1000);
        struct heard heard = { 0 };
        if (i < 2)
            kv_ask(kv, &all, 0, &(struct kv_listener){ hear, &heard });
        else
            kv_op_apply(kv, &all, &(struct kv_listener){ hear, &heard });
        ck_assert(is_refusal(&heard.last, KV_BOUND_REPLY));
        ck_assert(heard.size > ANSWER_MAX && heard.size < 3 * ANSWER_MAX);
        check_done(reads[i % 2]);
    }
}
END_TEST

static const struct said long_reads[] = {
    ROW(BITCOUNT, "b", { 0, -1 }),
    ROW(BITPOS, "b !1", { 0, -1 }),
    ROW(LPOS, "l none", { 1 }),
    ROW(SINTERCARD, "s"),
    ROW(SCOMBINE, "s s", { SETS_DIFF }),
    ROW(SSCAN, "s none", { 0, 1000 }),
    ROW(SCAN, "none", { 0, 1000 }),
    ROW(KEYS, "none"),
    ROW(RANDOMKEY, ""),
    ROW(LCS, "v v"),
    ROW(XPENDING, "x g @0 @99999", { 1, 99999 }),
    ROW(XPENDING, "x g"),
};

START_TEST(the_reads_of_an_entry_share_their_bound)
{
    fill_all();
    RUN(SET, "v *500");
    for (int i = 0; i < LENGTH_OF(long_reads); i++) {
        const struct kv_op all = repeat(&long_reads[i], 2);
        struct heard heard = { 0 };
        kv->store->read_work = KV_WORK_MAX - 1;
        kv_ask(kv, &all, 0, &(struct kv_listener){ hear, &heard });
        ck_assert_int_ne(heard.last.type, KV_REPLY_ERROR);
        kv_op_apply(kv, &all, &(struct kv_listener){ hear, &heard });
        ck_assert_msg(is_refusal(&heard.last, KV_BOUND_WORK), "opcode %d", long_reads[i].opcode);
    }
}
END_TEST

/* The walk that measures an answer is as long however little room is left for it. */
START_TEST(a_refused_read_counts_as_work)
{
    struct heard heard = { 0 };

    fill_all();
    set_limits(true, ANSWER_MAX);
    const struct kv_op all = repeat(SAID(XRANGE, "x @0 @99999", { -1 }), 10);
    const uint64_t before = kv->store->read_work;
    kv->store->reply_bytes = ANSWER_MAX;
    kv_op_apply(kv, &all, &(struct kv_listener){ hear, &heard });
    ck_assert(is_refusal(&heard.last, KV_BOUND_REPLY));
    ck_assert_uint_ge(kv->store->read_work - before, 10 * ANSWER_MAX);
}
END_TEST

/* Nothing else frees them during a long script. */
START_TEST(the_results_of_reads_do_not_pile_up)
{
    fill();
    const struct kv_op unite = make(SAID(SCOMBINE, "s", { SETS_UNION }));
    const uint64_t bytes = counting.bytes;

    for (int i = 0; i < 20; i++)
        kv_ask(kv, &unite, 0, &(struct kv_listener){ hear, &(struct heard){ 0 } });
    ck_assert_uint_lt(counting.bytes, bytes + LONG_SIZE);
}
END_TEST

/* Nodes differ in their limits, and in whether they tell an answer at all. */
START_TEST(a_change_has_its_effect_whatever_its_answer_is)
{
    RUN(XADD, "x @1 '' f *1000000");
    RUN(XGROUP, "x g @0", { XGROUP_CREATE });
    set_limits(true, ANSWER_MAX);
    const struct heard heard = RUN(XCLAIM, "x g me !24 {1000 @1", .options = XCLAIM_FORCE);
    ck_assert(heard.first.number == 1000 && is_refusal(&heard.last, KV_BOUND_REPLY));
    ck_assert_uint_lt(heard.size, 2 * LONG_SIZE);
    ck_assert_int_eq(RUN(XPENDING, "x g @0 @9", { 1 }).last.number, 1001); /* times delivered */
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("work");
    tcase_set_timeout(tc, 60);
    tcase_add_checked_fixture(tc, open_kv, close_kv);
    tcase_add_test(tc, too_much_work_is_refused_before_it_begins);
    tcase_add_test(tc, the_changes_of_an_entry_share_their_bound);
    tcase_add_test(tc, removals_pay_for_what_goes_one_by_one);
    tcase_add_test(tc, the_fixed_work_of_a_transaction_is_that_of_its_commands);
    tcase_add_test(tc, no_price_is_too_high);
    tcase_add_test(tc, a_huge_transaction_leaves_less_for_the_data);
    tcase_add_test(tc, a_long_transaction_is_walked_once_and_with_breaths);
    tcase_add_loop_test(tc, an_old_union_needs_no_copy_of_all_its_sources, 0,
                        LENGTH_OF(old_unions));
    tcase_add_test(tc, short_calls_are_never_refused);
    tcase_add_test(tc, a_draft_refuses_what_its_entry_will);
    tcase_add_test(tc, an_old_search_fails_as_it_did);
    tcase_add_test(tc, an_old_change_fails_only_where_it_cannot_be_counted);
    tcase_add_test(tc, a_long_answer_is_refused_as_a_whole);
    tcase_add_test(tc, the_reads_of_a_transaction_share_one_answer);
    tcase_add_test(tc, the_reads_of_an_entry_share_their_bound);
    tcase_add_test(tc, a_refused_read_counts_as_work);
    tcase_add_test(tc, the_results_of_reads_do_not_pile_up);
    tcase_add_test(tc, a_change_has_its_effect_whatever_its_answer_is);

    Suite *suite = suite_create("kv_work");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
