/* Clearing a store: at once, and whatever is under way goes on. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/slab.h"
#include "kv/kv.h"
#include "tests/sim/rules/kv_result.h"
#include "tests/unit/kv_counting_allocator.h"

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

/* An empty store may keep a chunk of a slab, and the list that it stands in. */
#define SPARE_BYTES (SLAB_CHUNK_SIZE + 1024u)

static struct kv *open_kv(struct counting *counting)
{
    struct kv_allocator allocator = counting_allocator(counting);
    return kv_new(&allocator, hash_key);
}

/* Many of the values are long, and some keys expire. */
static void set(struct kv *kv, uint32_t i)
{
    static uint8_t value[3000];
    char key[16];
    struct kv_result result;
    struct kv_record command = {
        .type = KV_RECORD_SET,
        .key = (const uint8_t *)key,
        .key_size = (uint16_t)snprintf(key, sizeof(key), "%u", i),
        .value = value,
        .value_size = i % 3 == 0 ? 3000 : i % 100,
        .ttl_ms = i % 5 == 0 ? 100000 + i : 0,
    };
    kv_apply_for(kv, &command, &result);
}

static void fill(struct kv *kv, uint32_t keys)
{
    for (uint32_t i = 0; i < keys; i++)
        set(kv, i);
}

static void hear(void *context, const struct kv_reply *answer)
{
    ck_assert_int_eq(answer->type, KV_REPLY_OK);
    (*(int *)context)++;
}

static void clear(struct kv *kv)
{
    int answers = 0;
    const struct kv_op op = { .opcode = KV_OP_FLUSHDB };
    const struct kv_listener listener = { .on_reply = hear, .context = &answers };
    ck_assert(kv_op_is_valid(&op));
    kv_op_apply(kv, &op, &listener);
    ck_assert_int_eq(answers, 1);
}

static struct kv_stats stats_of(const struct kv *kv)
{
    struct kv_stats stats;
    kv_stats(kv, &stats);
    return stats;
}

static void free_all_cleared(struct kv *kv, const struct counting *counting)
{
    while (kv_has_cleared(kv)) {
        kv_free_cleared(kv, 1000);
        struct kv_stats stats = stats_of(kv);
        ck_assert_uint_eq(stats.memory_bytes + stats.cleared_bytes, counting->bytes);
    }
}

static const uint32_t counts[] = { 0, 1, 1024, 1025, 50000 };

/* A store that never had a key, but for what it counts. */
START_TEST(what_is_left_is_an_empty_store)
{
    struct counting counting = { .fill = 0xa5 }, other_counting = { .fill = 0x3c };
    struct kv *kv = open_kv(&counting), *other = open_kv(&other_counting);
    fill(kv, counts[_i]);
    counting.calls = 0;
    clear(kv);
    if (counts[_i] > 1024)
        ck_assert_uint_le(counting.calls, 1); /* whatever the size */

    struct kv_stats stats = stats_of(kv), empty = stats_of(other);
    ck_assert_uint_eq(stats.keys, 0);
    ck_assert_uint_eq(stats.last_version, counts[_i]);
    ck_assert_uint_eq(kv_next_expiry_ms(kv), 0);
    ck_assert_uint_le(stats.memory_bytes, empty.memory_bytes + SPARE_BYTES);
    ck_assert_uint_eq(stats.memory_bytes + stats.cleared_bytes, counting.bytes);
    for (uint32_t slot = 0; slot < KV_SLOTS; slot++) {
        ck_assert_uint_eq(kv_slot_digest(kv, slot), 0);
        ck_assert_uint_eq(kv_slot_keys(kv, slot), 0);
    }
    fill(other, counts[_i]); /* the same by hand */
    for (uint32_t i = 0; i < counts[_i]; i++) {
        char key[16];
        struct kv_result result;
        struct kv_record command = { .type = KV_RECORD_DELETE, .key = (const uint8_t *)key };
        command.key_size = (uint16_t)snprintf(key, sizeof(key), "%u", i);
        kv_apply_for(other, &command, &result);
        ck_assert_int_eq(result.status, KV_OK);
    }
    ck_assert_uint_eq(kv_digest(kv), kv_digest(other));
    set(kv, 7);
    set(other, 7);
    ck_assert_uint_eq(kv_digest(kv), kv_digest(other));
    free_all_cleared(kv, &counting);
    ck_assert_uint_eq(stats_of(kv).cleared_bytes, 0);
    ck_assert_uint_eq(kv_digest(kv), kv_digest(other));
    kv_free(kv);
    kv_free(other);
    ck_assert_uint_eq(counting.blocks + other_counting.blocks, 0);
}
END_TEST

START_TEST(it_is_given_back_a_little_at_a_time)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    for (int i = 0; i < 3; i++) {
        fill(kv, 5000);
        clear(kv);
    }
    uint32_t steps = 0;
    for (; kv_has_cleared(kv); steps++) {
        counting.calls = 0;
        kv_free_cleared(kv, 10);
        ck_assert_uint_le(counting.calls, 40);
        if (steps % 100 == 0)
            set(kv, steps);
    }
    ck_assert_uint_gt(steps, 100);
    ck_assert_uint_eq(stats_of(kv).memory_bytes, counting.bytes);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

#define KEYS 20000

/* What a save has handed out: key i had version i + 1 when it began. */
struct saved {
    uint8_t times[KEYS];
    uint32_t count;
};

static void save_item(void *context, const struct kv_item *item)
{
    struct saved *saved = (struct saved *)context;
    char text[16] = "";
    memcpy(text, item->key, item->key_size);
    unsigned long i = strtoul(text, NULL, 10);
    if (i >= KEYS || item->version != i + 1)
        ck_abort_msg("'%s' is handed out, of version %" PRIu64, text, item->version);
    saved->times[i]++;
    saved->count++;
}

/* At any point of a save: nothing has been handed out yet, some, or nearly all; and after some writes. Another
 * store gets the same, and is not saved. */
START_TEST(a_save_under_way_hands_out_all_of_its_moment_once)
{
    static struct saved saved;
    struct counting counting = { .fill = 0xa5 }, other_counting = { .fill = 0x3c };
    struct kv *kv = open_kv(&counting), *other = open_kv(&other_counting);
    struct kv_image image;
    uint32_t keys = _i % 2 == 0 ? KEYS : 900;

    memset(&saved, 0, sizeof(saved));
    fill(kv, keys);
    fill(other, keys);
    kv_save_start(kv, save_item, &saved, &image);
    for (int step = 0; step < _i / 2 * 20 && saved.count < keys / 2; step++)
        (void)kv_save_step(kv, 1000);
    for (uint32_t i = 0; i < keys; i += 50) {
        set(kv, i);
        set(other, i);
    }
    for (int i = 0; i < 3; i++) {
        clear(kv);
        clear(other);
        fill(kv, 3000);
        fill(other, 3000);
        kv_free_cleared(kv, 100);
        ck_assert_uint_eq(kv_digest(kv), kv_digest(other));
    }
    ck_assert(kv_is_saving(kv));
    while (kv_save_step(kv, 5000)) {
        kv_free_cleared(kv, 100);
        set(kv, 1);
    }
    ck_assert(!kv_is_saving(kv));
    ck_assert_uint_eq(saved.count, keys);
    for (uint32_t i = 0; i < keys; i++)
        ck_assert_uint_eq(saved.times[i], 1);
    free_all_cleared(kv, &counting);
    ck_assert_uint_eq(stats_of(kv).cleared_bytes, 0);
    kv_free(kv);
    kv_free(other);
    ck_assert_uint_eq(counting.blocks + other_counting.blocks, 0);
}
END_TEST

static void ignore_item(void *context, const struct kv_item *item)
{
    (void)context;
    (void)item;
}

START_TEST(a_save_can_be_given_up_and_begun_anew_after_a_clear)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    struct kv_image image;
    fill(kv, 5000);
    kv_save_start(kv, ignore_item, NULL, &image);
    clear(kv);
    ck_assert(!kv_has_cleared(kv)); /* it is being saved */
    kv_save_stop(kv);
    ck_assert(!kv_is_saving(kv));
    ck_assert(kv_has_cleared(kv));
    fill(kv, 10);
    kv_save_start(kv, ignore_item, NULL, &image);
    ck_assert_uint_eq(image.keys, 10);
    while (kv_save_step(kv, 1000000))
        ;
    fill(kv, 5000);
    kv_save_start(kv, ignore_item, NULL, &image);
    clear(kv);
    kv_free(kv); /* with all of it under way */
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

/* Setting one key and clearing all, again and again, takes no more memory than doing it once. */
START_TEST(small_stores_leave_nothing_behind)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    uint64_t empty = counting.bytes;
    for (int i = 0; i < 1000; i++) {
        set(kv, 1);
        clear(kv);
        ck_assert(!kv_has_cleared(kv));
    }
    ck_assert_uint_le(counting.bytes, empty + SPARE_BYTES);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

/* -- One entry that clears again and again ----------------------------------------------------- */

static size_t add(uint8_t *bytes, const struct kv_op *op)
{
    const struct kv_argument inner = { bytes + kv_argument_size(0), (uint32_t)kv_op_size(op) };
    kv_op_encode(op, bytes + kv_argument_size(0));
    return kv_argument_encode(&inner, bytes);
}

/* As many keys as are not removed one by one, and their end, `times` times. */
START_TEST(tables_that_are_given_back_later_are_counted)
{
    enum { MANY = 1025, TIMES = 10 };
    static uint8_t pairs[MANY * 16], bytes[TIMES * (sizeof(pairs) + 200)];
    const struct kv_op end = { .opcode = KV_OP_FLUSHDB };
    struct kv_op keys = { .opcode = KV_OP_MSET,
                          .value_max = KV_VALUE_SIZE_MAX,
                          .arguments = pairs };
    struct kv_op all = { .opcode = KV_OP_MULTI, .arguments = bytes };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    struct kv_cost cost;

    for (uint32_t i = 0; i < MANY; i++) {
        char key[8];
        const struct kv_argument name = { (uint8_t *)key,
                                          (uint32_t)snprintf(key, sizeof(key), "%u", i) };
        keys.arguments_size += kv_argument_encode(&name, pairs + keys.arguments_size);
        keys.arguments_size += kv_argument_encode(&(struct kv_argument){ (uint8_t *)key, 0 },
                                                  pairs + keys.arguments_size);
        keys.count += 2;
    }
    for (uint32_t i = 0; i < TIMES; i++) {
        all.arguments_size += add(bytes + all.arguments_size, &keys);
        all.arguments_size += add(bytes + all.arguments_size, &end);
        all.count += 2;
    }
    ck_assert(kv_op_is_valid(&all));
    kv_op_cost(kv, &end, NULL, &cost);
    ck_assert_uint_eq(cost.memory_bytes, 0); /* or a full store could not be cleared */
    kv_op_cost(kv, &all, NULL, &cost);
    const uint64_t before = counting.bytes;
    kv_op_apply(kv, &all, NULL);
    ck_assert_uint_gt(counting.bytes - before, TIMES * 500000);
    ck_assert_uint_le(counting.bytes - before, cost.memory_bytes);
    free_all_cleared(kv, &counting);
    kv_free(kv);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("clear");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(tc, what_is_left_is_an_empty_store, 0,
                        (int)(sizeof(counts) / sizeof(counts[0])));
    tcase_add_test(tc, it_is_given_back_a_little_at_a_time);
    tcase_add_loop_test(tc, a_save_under_way_hands_out_all_of_its_moment_once, 0, 12);
    tcase_add_test(tc, a_save_can_be_given_up_and_begun_anew_after_a_clear);
    tcase_add_test(tc, small_stores_leave_nothing_behind);

    tcase_add_test(tc, tables_that_are_given_back_later_are_counted);

    Suite *suite = suite_create("kv_clear");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
