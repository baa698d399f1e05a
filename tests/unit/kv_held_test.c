/* Held pops: what a return puts back, what other commands do to them meanwhile, and that they are kept
 * like keys, but are none. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/held.h"
#include "kv/store/notify.h"
#include "kv/store/state.h"
#include "kv/types/list.h"
#include "kv/types/zset.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/kv_op_text.h"

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

#define CLIENT 7
#define SEQUENCE (UINT64_C(1) << 63 | 5)

static struct counting counting;
static struct kv_allocator allocator;
static struct kv *kv;
static struct told told;
static uint32_t returned, lost;

static void on_return(void *context, uint32_t elements, bool is_lost)
{
    (void)context;
    *(is_lost ? &lost : &returned) += elements;
}

static const struct kv_observer observer = { .on_return = on_return };

static void begin(void)
{
    counting = (struct counting){ .fill = 0xa5 };
    allocator = counting_allocator(&counting);
    kv = kv_new(&allocator, hash_key);
    kv_observe(kv, &observer);
    kv_begin(kv, 1000);
    kv_op_apply(kv, &(struct kv_op){ .opcode = KV_OP_SET_UNIX_TIME, .numbers = { 5000 } }, NULL);
    returned = lost = 0;
}

static void end(void)
{
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}

/* Applies an op as the record of a blocked client, and returns the reply. */
static const char *apply(const struct kv_op *op, bool wants_reply)
{
    uint8_t *bytes = malloc(kv_op_size(op));
    const struct kv_record record = { .type = KV_RECORD_OP,
                                      .has_identity = true,
                                      .client = CLIENT,
                                      .sequence = SEQUENCE,
                                      .value = bytes,
                                      .value_size = (uint32_t)kv_op_size(op) };

    ck_assert(kv_op_is_valid(op));
    kv_op_encode(op, bytes);
    told = (struct told){ 0 };
    const struct kv_listener listener = told_listener(&told);
    kv_apply(kv, &record, wants_reply ? &listener : NULL);
    free(bytes);
    return told.text;
}

static const char *run(const char *text, uint16_t options)
{
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    struct kv_op op;

    kv_op_read(bytes, call_from_text(text, bytes), &op);
    op.options |= options;
    return apply(&op, true);
}

static void release(uint32_t database, uint32_t options)
{
    const struct kv_held held = { .client = CLIENT, .sequence = SEQUENCE, .database = database };
    const struct kv_op op = kv_release_of(&held, options);

    ck_assert_str_eq(apply(&op, true), "OK");
}

static void add_elements(void *context, const struct kv_held *held)
{
    ck_assert(held->client == CLIENT && held->sequence == SEQUENCE && held->clock_ms == 1000);
    *(uint32_t *)context += held->elements;
}

static uint32_t count_held(void)
{
    uint32_t elements = 0;

    kv_each_held(kv, add_elements, &elements);
    ck_assert(kv_has_held(kv) == (elements > 0));
    return elements;
}

#define ALL "LRANGE q ; 0 -1"
/* The list q has a, b and c. The pop takes two of them. */
static const struct {
    const char *name;
    uint16_t end;
    const char *before, *meanwhile; /* the pop; or NULL */
    const char *read, *reply;       /* after the return */
    uint32_t returned, lost;
} rows[] = {
    { "the head", 0, NULL, NULL, ALL, "[\"a\" \"b\" \"c\"]", 2, 0 },
    { "the tail", LIST_RIGHT, NULL, NULL, ALL, "[\"a\" \"b\" \"c\"]", 2, 0 },
    { "before newer ones", 0, NULL, "LPUSH q x", ALL, "[\"a\" \"b\" \"x\" \"c\"]", 2, 0 },
    { "a deleted key", 0, NULL, "DEL q", ALL, "[\"a\" \"b\"]", 2, 0 },
    { "its expiry", 0, "EXPIRE q ; 500 AT_FROM_NOW", "DEL q", "TTL q", "500", 2, 0 },
    { "another type", 0, NULL, "SET q v", "GET q", "\"v\"", 0, 2 },
    { "FLUSHDB", 0, NULL, "FLUSHDB", ALL, "[]", 0, 0 },
    { "FLUSHALL", 0, NULL, "3 FLUSHDB ; 1", ALL, "[]", 0, 0 },
    { "FLUSHDB of another", 0, NULL, "3 FLUSHDB", ALL, "[\"a\" \"b\" \"c\"]", 2, 0 },
    { "SWAPDB", 0, NULL, "SWAPDB ; 0 3", ALL, "[\"a\" \"b\"]", 2, 0 },
};

START_TEST(a_return_undoes_the_pop_once)
{
    (void)run("LPUSH q c b a", 0);
    if (rows[_i].before != NULL)
        (void)run(rows[_i].before, 0);
    ck_assert_str_eq(run("LMPOP none q ; 0 2", KV_HOLD | KV_WITH_COUNT | rows[_i].end),
                     rows[_i].end == 0 ? "[\"q\" [\"a\" \"b\"]]" : "[\"q\" [\"c\" \"b\"]]");
    ck_assert_uint_eq(count_held(), 2);
    if (rows[_i].meanwhile != NULL)
        (void)run(rows[_i].meanwhile, 0);
    release(0, RELEASE_RETURN);
    release(0, RELEASE_RETURN);
    ck_assert_msg(strcmp(run(rows[_i].read, 0), rows[_i].reply) == 0, "%s: %s", rows[_i].name,
                  told.text);
    ck_assert_uint_eq(returned, rows[_i].returned);
    ck_assert_uint_eq(lost, rows[_i].lost);
    ck_assert_uint_eq(count_held(), 0);
}
END_TEST

START_TEST(a_confirmed_or_empty_pop_does_not_return)
{
    (void)run("SET s v", 0);
    ck_assert_str_eq(run("LMPOP q", KV_HOLD), "null-array");
    ck_assert_str_eq(run("LMPOP s", KV_HOLD), "!WRONG_TYPE");
    (void)run("LPUSH q a b", 0);
    (void)run("LMPOP q", 0);
    ck_assert_uint_eq(count_held(), 0);
    (void)run("LMPOP q", KV_HOLD);
    release(0, 0);
    release(0, RELEASE_RETURN);
    ck_assert_str_eq(run(ALL, 0), "[]");
}
END_TEST

#define ONE "%00%00%00%00%00%00%f0%3f"
#define TWO "%00%00%00%00%00%00%00%40"

START_TEST(members_return_with_their_scores_unless_they_have_new_ones)
{
    (void)run("5 ZADD z " ONE " a " ONE " b", 0);
    (void)run("5 ZMPOP z ; 0 9", KV_HOLD | KV_WITH_COUNT | ZPOP_MAX);
    ck_assert_uint_eq(count_held(), 2);
    (void)run("5 ZADD z " TWO " a", 0);
    release(5, RELEASE_RETURN);
    ck_assert_str_eq(run("5 ZMSCORE z a b", 0), "[2 1]");
}
END_TEST

/* Otherwise FLUSHDB would drop the held pops of another database. */
START_TEST(each_database_has_a_slot_of_its_own)
{
    for (uint32_t one = 0; one < KV_DATABASES; one++)
        for (uint32_t other = 0; other < one; other++)
            ck_assert_uint_ne(kv_held_slot(one), kv_held_slot(other));
}
END_TEST

static void load_item(void *context, const struct kv_item *item)
{
    uint8_t head[KV_ITEM_HEAD_SIZE];
    struct kv_item decoded;

    kv_item_head_encode(item, head);
    ck_assert(kv_item_head_decode(head, &decoded));
    decoded.key = item->key;
    decoded.value = item->value;
    ck_assert(kv_load_item(*(struct kv **)context, &decoded));
}

START_TEST(a_pop_of_several_parts_is_counted_saved_and_returned)
{
    const uint32_t size = 2 * KV_HELD_PART_BYTES + 1;
    struct kv_op push = { .opcode = KV_OP_LPUSH, .value_max = size };
    struct kv_op pop = { .opcode = KV_OP_LMPOP, .options = KV_HOLD };
    uint8_t *element = malloc(size);
    struct kv_image image;
    struct kv_stats stats;
    struct kv *loaded;

    for (uint32_t i = 0; i < size; i++)
        element[i] = (uint8_t)(i % 251);
    kv_op_add(&push, (const uint8_t *)"q", 1);
    kv_op_add(&push, element, size);
    kv_op_add(&pop, (const uint8_t *)"q", 1);
    (void)apply(&push, false);
    (void)apply(&pop, false);
    kv_stats(kv, &stats);
    ck_assert_uint_eq(stats.keys, 0);
    ck_assert_uint_gt(stats.store_bytes, size);

    kv_save_start(kv, load_item, &loaded, &image);
    loaded = kv_load_start(&allocator, hash_key, &image);
    while (kv_save_step(kv, 1000))
        ;
    ck_assert(kv_load_end(loaded));
    kv_free(kv);
    kv = loaded;
    ck_assert_uint_eq(count_held(), 1);
    release(0, RELEASE_RETURN);
    push.opcode = KV_OP_LREM;
    push.value_max = 0;
    ck_assert_str_eq(apply(&push, true), "1");
    free(element);
}
END_TEST

START_TEST(more_elements_return_than_a_script_can_name)
{
    for (uint32_t i = 0; i <= KV_OP_ARGUMENTS_MAX / 4; i++)
        (void)run("LPUSH q a b c d", 0);
    struct kv_op pop = { KV_OP_LMPOP, KV_HOLD | KV_WITH_COUNT, .numbers = { 0, INT64_MAX } };
    kv_op_add(&pop, (const uint8_t *)"q", 1);
    (void)apply(&pop, false);
    release(0, RELEASE_RETURN);
    ck_assert_uint_eq(returned, KV_OP_ARGUMENTS_MAX + 4);
}
END_TEST

/* An image with right checksums can still have any bytes in a held pop. */
#define DAMAGED_SIZE_MAX 128
struct damaged {
    uint8_t bytes[DAMAGED_SIZE_MAX]; /* the key, then the value */
    uint32_t key_size, size;
};

static void copy_part(void *context, const uint8_t *key, size_t key_size,
                      const struct kv_value *value)
{
    struct damaged *part = context;

    part->key_size = (uint32_t)key_size;
    part->size = part->key_size + (uint32_t)value->size;
    ck_assert_uint_le(part->size, DAMAGED_SIZE_MAX);
    memcpy(part->bytes, key, key_size);
    memcpy(part->bytes + key_size, value->bytes, value->size);
}

static void note_held(void *context, const struct kv_held *held)
{
    *(struct kv_op *)context = kv_release_of(held, RELEASE_RETURN);
}

/* Stores the part, and returns what is found as a leader returns an orphan. */
static void return_damaged(const struct damaged *part)
{
    struct kv_op set = { .opcode = KV_OP_MSET, .value_max = DAMAGED_SIZE_MAX, .database = KV_HELD };
    struct kv_op back = { 0 }, again = { 0 };

    kv_op_add(&set, part->bytes, part->key_size);
    kv_op_add(&set, part->bytes + part->key_size, part->size - part->key_size);
    kv_op_apply(kv, &set, NULL);
    kv_each_held(kv, note_held, &back);
    if (back.opcode != 0)
        ck_assert_str_eq(apply(&back, true), "OK");
    kv_each_held(kv, note_held, &again);
    ck_assert_msg(again.opcode == 0, "it is found once");
    (void)run("FLUSHDB ; 1", 0);
}

START_TEST(a_damaged_held_pop_is_released_or_ignored)
{
    struct damaged whole = { .size = 0 };

    (void)run(_i == 0 ? "LPUSH q a" : "ZADD q " ONE " a", 0);
    (void)run(_i == 0 ? "LMPOP q" : "ZMPOP q", KV_HOLD);
    (void)kv_scan(kv_database(kv, KV_HELD), kv_held_slot(0), 0, copy_part, &whole);
    ck_assert_uint_gt(whole.size, 0);
    release(0, 0);
    for (uint32_t at = 0; at < whole.size; at++) {
        struct damaged part = whole;
        part.size = at;
        part.key_size = at < whole.key_size ? at : whole.key_size;
        return_damaged(&part);
        for (uint32_t bit = 0; bit < 8; bit++) {
            part = whole;
            part.bytes[at] ^= (uint8_t)(1u << bit);
            return_damaged(&part);
        }
    }
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("held");
    tcase_add_checked_fixture(tc, begin, end);
    tcase_add_loop_test(tc, a_return_undoes_the_pop_once, 0, (int)(sizeof rows / sizeof rows[0]));
    tcase_add_test(tc, a_confirmed_or_empty_pop_does_not_return);
    tcase_add_test(tc, members_return_with_their_scores_unless_they_have_new_ones);
    tcase_add_test(tc, each_database_has_a_slot_of_its_own);
    tcase_add_test(tc, a_pop_of_several_parts_is_counted_saved_and_returned);
    tcase_add_test(tc, more_elements_return_than_a_script_can_name);
    tcase_add_loop_test(tc, a_damaged_held_pop_is_released_or_ignored, 0, 2);

    Suite *suite = suite_create("kv_held");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
