/* Streams: what files may hold, and what logs mean. What each call does is compared with a naive twin in
 * kv_twin_op_test.c. */
#include <check.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/collection/stream_layout.h"
#include "kv/kv.h"
#include "kv/types/stream.h"
#include "kv/types/stream_group.h"
#include "tests/unit/kv_counting_allocator.h"

#define BYTES(text) \
    { \
        (const uint8_t *)(text), sizeof(text) - 1 \
    }

/* -- Elements ---------------------------------------------------------------------------------- */

static const struct {
    const char *what;
    bool is_proper;
    struct kv_argument name, value;
} elements[] = {
    { "an entry", true, BYTES("\x11\x05\x10"), BYTES("\1f\1v") },
    { "two fields, one of them empty", true, BYTES("\x11\x05\x11\x01"), BYTES("\1f\1v\0\0") },
    { "no fields", false, BYTES("\x11\x05\x10"), BYTES("") },
    { "a field without a value", false, BYTES("\x11\x05\x10"), BYTES("\1f") },
    { "a field that is cut off", false, BYTES("\x11\x05\x10"), BYTES("\1f\2v") },
    { "values whose names are shared", true, BYTES("\x11\x05\x10"), BYTES("\xf1\x01\1v\0") },
    { "shared names without a value", false, BYTES("\x11\x05\x10"), BYTES("\xf1\x01") },
    { "a value that is cut off", false, BYTES("\x11\x05\x10"), BYTES("\xf1\x01\2v") },
    { "half an id", false, BYTES("\x11\x05"), BYTES("\1f\1v") },
    { "more than an id", false, BYTES("\x11\x05\x10\x10"), BYTES("\1f\1v") },
    { "a number with a leading zero", false, BYTES("\x12\0\x05\x10"), BYTES("\1f\1v") },
    { "a number that is cut off", false, BYTES("\x11\x05\x12\x01"), BYTES("\1f\1v") },
    { "a number of nine bytes", false, BYTES("\x19\1\1\1\1\1\1\1\1\1\x10"), BYTES("\1f\1v") },
    { "a head", true, BYTES("\0"), BYTES("\x10\x10\x11\x03\x10\x10\x10") },
    { "a head with a name", false, BYTES("\0a"), BYTES("\x10\x10\x11\x03\x10\x10\x10") },
    { "a head that lacks a number", false, BYTES("\0"), BYTES("\x10\x10\x10\x10\x10") },
    { "a group", true, BYTES("\1workers"), BYTES("\x11\x01\x10\x10\x10") },
    { "a consumer", true, BYTES("\2\x11\x01me"), BYTES("\x11\x02\x10\x10") },
    { "a consumer of no group", false, BYTES("\2"), BYTES("\x11\x02\x10\x10") },
    { "a pending entry", true, BYTES("\3\x11\x01\x11\x05\x10"), BYTES("\x11\x02\x10\x11\x01") },
    { "one that nobody has", false, BYTES("\3\x11\x01\x11\x05\x10"), BYTES("") },
    { "one that a consumer owns", true, BYTES("\4\x11\x02\x11\x05\x10"), BYTES("") },
    { "what a consumer is called", true, BYTES("\5\x11\x02"), BYTES("me") },
    { "what nobody is called", false, BYTES("\5"), BYTES("me") },
    { "names of fields", true, BYTES("\6\x11\x01"), BYTES("\1f") },
    { "names without a number", false, BYTES("\6"), BYTES("\1f") },
    { "an unknown part", false, BYTES("\7"), BYTES("") },
    { "no name", false, BYTES(""), BYTES("") },
};

START_TEST(a_file_has_only_what_a_stream_can_have)
{
    const struct element element = { .name = elements[_i].name, .value = elements[_i].value };
    uint8_t bytes[64];
    struct element got;
    const uint32_t size = element_size(KV_TYPE_STREAM, &element);

    element_encode(KV_TYPE_STREAM, &element, bytes);
    ck_assert_msg(element_decode(KV_TYPE_STREAM, bytes, size, &got) ==
                      (elements[_i].is_proper ? size : 0),
                  "%s", elements[_i].what);
}
END_TEST

/* -- Logs -------------------------------------------------------------------------------------- */

static struct kv_op make(enum kv_opcode opcode, const struct kv_argument *arguments, uint32_t count,
                         const int64_t *numbers)
{
    static uint8_t bytes[(2u << 20) + 4096];
    struct kv_op op = {
        .opcode = opcode,
        .options = opcode == KV_OP_XTRIM ? XTRIM_MAXLEN : 0,
        .value_max = sizeof bytes,
        .numbers = { numbers[0], numbers[1] },
        .count = count,
        .arguments = bytes,
    };
    for (uint32_t i = 0; i < count; i++)
        op.arguments_size += kv_argument_encode(&arguments[i], bytes + op.arguments_size);
    ck_assert(kv_op_is_valid(&op));
    return op;
}

static void op(struct kv *kv, enum kv_opcode opcode, const struct kv_argument *arguments,
               uint32_t count, const int64_t *numbers)
{
    const struct kv_op made = make(opcode, arguments, count, numbers);

    kv_op_apply(kv, &made, NULL);
}

static void note_number(void *context, const struct kv_reply *reply)
{
    *(int64_t *)context = reply->number;
}

static const struct {
    uint16_t options;
    uint32_t value_size;
    int64_t kept, limit, removed; /* of 1000 entries */
} trims[] = {
    { 0, 1, 999, 0, 1 },
    { XTRIM_ABOUT, 1, 901, 0, 0 },
    { XTRIM_ABOUT, 1, 900, 0, 100 },
    { XTRIM_ABOUT, 1, 444, 0, 500 },
    { XTRIM_ABOUT, 1, 1, 0, 900 },
    { XTRIM_ABOUT, 1300, 0, 0, 1000 },
    { XTRIM_ABOUT, 1, 444, 30, 30 },
    { XTRIM_ABOUT, 1, 950, 30, 0 },
    { XTRIM_ABOUT, 1000, 990, 0, 8 },
    { XTRIM_ABOUT, 5000, 999, 0, 1 },
};

START_TEST(about_trims_whole_batches)
{
    static const uint8_t any_key[KV_HASH_KEY_SIZE], value[5000];
    struct counting counting = { 0 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, any_key);
    const struct kv_argument add[] = {
        BYTES("jobs"), BYTES(""), BYTES(""), BYTES("f"), { value, trims[_i].value_size }
    };
    int64_t removed = -1;

    kv_begin(kv, 1);
    for (int i = 0; i < 1000; i++)
        op(kv, KV_OP_XADD, add, 5, (int64_t[]){ 0, 0 });
    struct kv_op trim = make(KV_OP_XTRIM, add, 2, (int64_t[]){ trims[_i].kept, trims[_i].limit });
    trim.options |= trims[_i].options;
    kv_op_apply(kv, &trim, &(struct kv_listener){ note_number, &removed });
    ck_assert_int_eq(removed, trims[_i].removed);
    kv_free(kv);
}
END_TEST

/* Logs and snapshots outlive the program that wrote them. So these digests never change. */
static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

static const struct {
    struct kv_argument field;
    uint32_t entries;
    int64_t kept;
    uint64_t digest;
} pinned[] = {
    { BYTES("field"), 10, 0, UINT64_C(0x62826ff767567fa0) },  /* packed */
    { BYTES("field"), 100, 0, UINT64_C(0x29e241613e349f85) }, /* large */
    { BYTES("field"), 100, 5, UINT64_C(0xb110356aef38880c) }, /* packed again */
    { BYTES("a field that is shared"), 100, 0, UINT64_C(0xc726d43e7de698bf) },
};

START_TEST(a_log_means_the_same_for_ever)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);
    uint8_t id[16] = { 0 };

    for (uint32_t i = 1; i <= pinned[_i].entries; i++) {
        const struct kv_argument add[] = {
            BYTES("jobs"), { id, i % 2 == 0 ? 16 : 0 }, BYTES(""), pinned[_i].field, BYTES("value")
        };
        bytes_store(id, 8, 1000 * i);
        kv_begin(kv, 1000 * i - 500);
        op(kv, KV_OP_XADD, add, 5, (int64_t[]){ 0, 0 });
    }
    bytes_store(id, 8, 4000);
    op(kv, KV_OP_XDEL, (struct kv_argument[]){ BYTES("jobs"), { id, 16 } }, 2, (int64_t[]){ 0, 0 });
    if (pinned[_i].kept > 0)
        op(kv, KV_OP_XTRIM, (struct kv_argument[]){ BYTES("jobs"), BYTES("") }, 2,
           (int64_t[]){ pinned[_i].kept, 0 });
    ck_assert_msg(kv_digest(kv) == pinned[_i].digest, "%016" PRIx64, kv_digest(kv));
    kv_free(kv);
}
END_TEST

/* -- Groups ------------------------------------------------------------------------------------ */

#define LOWEST BYTES("\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0")
#define HIGHEST BYTES("\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff")
#define GROUP BYTES("jobs"), BYTES("workers")

static void note_first(void *context, const struct kv_reply *answer)
{
    enum kv_reply_type *first = (enum kv_reply_type *)context;

    if (*first == KV_REPLY_OK)
        *first = answer->type;
}

/* What XREADGROUP answers: streams, or a null array. */
static enum kv_reply_type read_group(struct kv *kv, const struct kv_argument *after)
{
    const struct kv_argument arguments[] = { BYTES("jobs"), *after, BYTES("workers"), BYTES("me") };
    const struct kv_op made = make(KV_OP_XREADGROUP, arguments, 4, (int64_t[]){ 0, 0 });
    enum kv_reply_type first = KV_REPLY_OK;

    kv_op_apply(kv, &made, &(struct kv_listener){ .on_reply = note_first, .context = &first });
    return first;
}

static void keep_number(void *context, const struct kv_reply *answer)
{
    int64_t *number = (int64_t *)context;

    *number = answer->type == KV_REPLY_NUMBER ? answer->number : -1;
}

/* -1: there is no such group. */
static int64_t count_unread(const struct kv *kv, const struct kv_argument *group)
{
    const struct kv_argument arguments[] = { BYTES("jobs"), *group };
    const struct kv_op made = make(KV_OP_XINFO, arguments, 2, (int64_t[]){ XINFO_UNREAD, 0 });
    int64_t number = 0;

    kv_ask(kv, &made, 0, &(struct kv_listener){ .on_reply = keep_number, .context = &number });
    return number;
}

static void count_ids(void *context, const struct kv_reply *reply)
{
    *(int *)context +=
        reply->type == KV_REPLY_BYTES && memchr(reply->bytes, '-', reply->size) != NULL;
}

/* The number of entries in a consumer's PEL, as XPENDING lists them. */
static int count_pending(const struct kv *kv, const struct kv_argument *consumer)
{
    static const uint8_t lowest[16];
    const struct kv_argument arguments[] = { GROUP, { lowest, sizeof lowest }, HIGHEST, *consumer };
    const struct kv_op made = make(KV_OP_XPENDING, arguments, 5, (int64_t[]){ 10, 0 });
    int count = 0;

    kv_ask(kv, &made, 0, &(struct kv_listener){ .on_reply = count_ids, .context = &count });
    return count;
}

START_TEST(an_entry_leaves_its_consumer_when_claimed_or_acknowledged)
{
    static const uint8_t zeros[24];
    static const int64_t none[2];
    const struct kv_argument empty = BYTES(""), me = BYTES("me"), you = BYTES("you");
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);

    op(kv, KV_OP_XADD, (struct kv_argument[]){ BYTES("jobs"), HIGHEST, empty, me, me }, 5, none);
    op(kv, KV_OP_XGROUP, (struct kv_argument[]){ GROUP, { zeros, 16 } }, 3,
       (int64_t[]){ XGROUP_CREATE, 0 });
    ck_assert_int_eq(read_group(kv, &empty), KV_REPLY_STREAMS);
    ck_assert_int_eq(count_pending(kv, &me), 1);

    op(kv, KV_OP_XCLAIM, (struct kv_argument[]){ GROUP, you, { zeros, 24 }, HIGHEST }, 5, none);
    ck_assert_int_eq(count_pending(kv, &me), 0);
    ck_assert_int_eq(count_pending(kv, &you), 1);

    op(kv, KV_OP_XACK, (struct kv_argument[]){ GROUP, HIGHEST }, 3, none);
    ck_assert_int_eq(count_pending(kv, &you), 0);
    kv_free(kv);
}
END_TEST

START_TEST(a_group_reads_the_highest_id_once)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);

    op(kv, KV_OP_XADD,
       (struct kv_argument[]){ BYTES("jobs"), HIGHEST, BYTES(""), BYTES("f"), BYTES("v") }, 5,
       (int64_t[]){ 0, 0 });
    op(kv, KV_OP_XGROUP, (struct kv_argument[]){ GROUP, LOWEST }, 3, (int64_t[]){ 0, 0 });
    ck_assert_int_eq(count_unread(kv, &(struct kv_argument)BYTES("others")), -1);
    ck_assert_int_eq(count_unread(kv, &(struct kv_argument)BYTES("workers")), 1);
    ck_assert_int_eq(read_group(kv, &(struct kv_argument)BYTES("")), KV_REPLY_STREAMS);
    ck_assert_int_eq(count_unread(kv, &(struct kv_argument)BYTES("workers")), 0);
    ck_assert_int_eq(read_group(kv, &(struct kv_argument)BYTES("")), KV_REPLY_NULL_ARRAY);
    kv_free(kv);
}
END_TEST

/* Without a number, a group reads a long stream in parts. */
static const struct {
    uint32_t entries, size; /* of the value of each */
    uint32_t given[3];
} backlogs[] = {
    { 2, 1, { 2, 0, 0 } },
    { 1001, 1, { 1000, 1, 0 } },
    { 5, 300000, { 3, 2, 0 } },
    { 2, 2000000, { 1, 1, 0 } },
};

static void count_entries(void *context, const struct kv_reply *answer)
{
    *(uint32_t *)context +=
        answer->type == KV_REPLY_BYTES && answer->size == 1 && *answer->bytes == 'f';
}

START_TEST(a_backlog_is_given_in_parts)
{
    static const uint8_t value[2000000];
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);
    struct kv_cost cost;

    for (uint32_t i = 0; i < backlogs[_i].entries; i++)
        op(kv, KV_OP_XADD,
           (struct kv_argument[]){
               BYTES("jobs"), BYTES(""), BYTES(""), BYTES("f"), { value, backlogs[_i].size } },
           5, (int64_t[]){ 0, 0 });
    op(kv, KV_OP_XGROUP, (struct kv_argument[]){ GROUP, LOWEST }, 3, (int64_t[]){ 0, 0 });
    for (int i = 0; i < 3; i++) {
        const struct kv_argument arguments[] = { BYTES("jobs"), BYTES(""), BYTES("workers"),
                                                 BYTES("me") };
        const struct kv_op made = make(KV_OP_XREADGROUP, arguments, 4, (int64_t[]){ 0, 0 });
        uint32_t count = 0;
        kv_op_cost(kv, &made, NULL, &cost);
        ck_assert_uint_le(cost.work, 32u << 20);
        kv_op_apply(kv, &made,
                    &(struct kv_listener){ .on_reply = count_entries, .context = &count });
        ck_assert_uint_eq(count, backlogs[_i].given[i]);
    }
    kv_free(kv);
}
END_TEST

/* A stream of 5000 short entries, of which 4000 are pending, in a store with a long value. A part of
 * it costs what that part is, also while writes are under way. */
static const struct part {
    const char *what;
    enum kv_opcode opcode;
    uint32_t count;
    struct kv_argument arguments[4];
    int64_t numbers[2];
    uint64_t told_max, work_max;
} parts[] = {
    { "XRANGE", KV_OP_XRANGE, 3, { BYTES("jobs"), LOWEST, HIGHEST }, { 1000, 0 }, 300000, 300000 },
    { "XREAD", KV_OP_XREAD, 2, { BYTES("jobs"), LOWEST }, { 1000, 0 }, 300000, 300000 },
    { "XREADGROUP",
      KV_OP_XREADGROUP,
      4,
      { BYTES("jobs"), BYTES(""), BYTES("workers"), BYTES("me") },
      { 500, 0 },
      200000,
      UINT64_MAX },
    { "XREADGROUP again",
      KV_OP_XREADGROUP,
      4,
      { BYTES("jobs"), LOWEST, BYTES("workers"), BYTES("me") },
      { 10, 0 },
      10000,
      UINT64_MAX },
    { "XAUTOCLAIM",
      KV_OP_XAUTOCLAIM,
      4,
      { GROUP, BYTES("me"), LOWEST },
      { 0, 10 },
      40000,
      UINT64_MAX },
    { "XINFO GROUPS", KV_OP_XINFO, 1, { BYTES("jobs") }, { XINFO_GROUPS, 0 }, 10000, 10000 },
    { "XPENDING", KV_OP_XPENDING, 2, { GROUP }, { 0, 0 }, 600000, 600000 },
    { "XGROUP DELCONSUMER",
      KV_OP_XGROUP,
      3,
      { GROUP, BYTES("other") },
      { XGROUP_DELCONSUMER, 0 },
      1000,
      50000 },
};

START_TEST(a_part_of_a_stream_costs_no_more_than_that)
{
    static const uint8_t value[3000];
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);
    struct kv_op made =
        make(KV_OP_SET, (struct kv_argument[]){ BYTES("long"), { value, sizeof value } }, 2,
             (int64_t[]){ 0, 0 });
    struct kv_cost cost;

    made.value_max = sizeof value;
    kv_op_apply(kv, &made, NULL);
    for (uint32_t i = 0; i < 5000; i++)
        op(kv, KV_OP_XADD,
           (struct kv_argument[]){ BYTES("jobs"), BYTES(""), BYTES(""), BYTES("f"), BYTES("v") }, 5,
           (int64_t[]){ 0, 0 });
    op(kv, KV_OP_XGROUP, (struct kv_argument[]){ GROUP, LOWEST }, 3, (int64_t[]){ 0, 0 });
    op(kv, KV_OP_XREADGROUP,
       (struct kv_argument[]){ BYTES("jobs"), BYTES(""), BYTES("workers"), BYTES("me") }, 4,
       (int64_t[]){ 4000, 0 });
    for (size_t i = 0; i < 2 * sizeof(parts) / sizeof(parts[0]); i++) {
        const struct part *part = &parts[i / 2];
        const struct kv_in_flight pending = { .longest = i % 2 * sizeof value };
        made = make(part->opcode, part->arguments, part->count, part->numbers);
        kv_op_cost(kv, &made, &pending, &cost);
        ck_assert_msg(cost.reply_bytes <= part->told_max && cost.work <= part->work_max,
                      "%s tells %" PRIu64 " and works %" PRIu64, part->what, cost.reply_bytes,
                      cost.work);
    }
    kv_free(kv);
}
END_TEST

/* Or the readers of a queue would not fit the batch that has their jobs. */
START_TEST(entries_under_way_are_no_work_for_each_reader)
{
    const struct kv_in_flight pending = { .longest = 704, .memory_bytes = 1000000, .element = 800 };
    const struct kv_argument arguments[] = { BYTES("jobs"), BYTES(""), BYTES("workers"),
                                             BYTES("me") };
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);
    struct kv_cost cost;

    for (uint32_t i = 0; i < 100; i++) {
        const struct kv_op made = make(KV_OP_XREADGROUP, arguments, 4, (int64_t[]){ 1, 0 });
        kv_op_cost(kv, &made, &pending, &cost);
        ck_assert_uint_ge(cost.reply_bytes, pending.memory_bytes);
        ck_assert_uint_le(cost.work, 6000);
        op(kv, KV_OP_XADD,
           (struct kv_argument[]){ BYTES("jobs"), BYTES(""), BYTES(""), BYTES("f"), BYTES("v") }, 5,
           (int64_t[]){ 0, 0 });
        if (i == 50)
            op(kv, KV_OP_XGROUP, (struct kv_argument[]){ GROUP, LOWEST }, 3, (int64_t[]){ 0, 0 });
    }
    kv_free(kv);
}
END_TEST

/* A consumer's name is kept twice: to find the consumer, and to name it. The first ones also need
 * structures that the others share. */
START_TEST(consumers_take_no_more_memory_than_was_said)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);
    uint8_t name[300] = { 0 };
    uint64_t said = 0, before = 0;

    op(kv, KV_OP_XADD,
       (struct kv_argument[]){ BYTES("jobs"), BYTES(""), BYTES(""), BYTES("f"), BYTES("v") }, 5,
       (int64_t[]){ 0, 0 });
    op(kv, KV_OP_XGROUP, (struct kv_argument[]){ GROUP, LOWEST }, 3, (int64_t[]){ 0, 0 });
    for (uint32_t i = 0; i < 1000; i++) {
        bytes_store(name, 4, i);
        const struct kv_op made =
            make(KV_OP_XGROUP, (struct kv_argument[]){ GROUP, { name, sizeof name } }, 3,
                 (int64_t[]){ XGROUP_CREATECONSUMER, 0 });
        struct kv_cost cost;
        if (i == 500) {
            before = counting.bytes;
            said = 0;
        }
        kv_op_cost(kv, &made, NULL, &cost);
        said += cost.memory_bytes;
        kv_op_apply(kv, &made, NULL);
    }
    ck_assert_uint_ge(counting.bytes - before, 500 * 2 * sizeof name);
    ck_assert_uint_ge(said, counting.bytes - before);
    kv_free(kv);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("streams");
    tcase_add_loop_test(tc, a_file_has_only_what_a_stream_can_have, 0,
                        (int)(sizeof(elements) / sizeof(elements[0])));
    tcase_add_loop_test(tc, a_log_means_the_same_for_ever, 0,
                        (int)(sizeof(pinned) / sizeof(pinned[0])));
    tcase_add_loop_test(tc, about_trims_whole_batches, 0, (int)(sizeof(trims) / sizeof(trims[0])));
    tcase_add_test(tc, a_group_reads_the_highest_id_once);
    tcase_add_test(tc, an_entry_leaves_its_consumer_when_claimed_or_acknowledged);
    tcase_add_loop_test(tc, a_backlog_is_given_in_parts, 0,
                        (int)(sizeof(backlogs) / sizeof(backlogs[0])));
    tcase_add_test(tc, a_part_of_a_stream_costs_no_more_than_that);
    tcase_add_test(tc, entries_under_way_are_no_work_for_each_reader);
    tcase_add_test(tc, consumers_take_no_more_memory_than_was_said);

    Suite *suite = suite_create("kv_streams");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
