/* Loading: what is refused. kv_reload_test.c has what becomes of the stores that are loaded. */
#include <check.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "kv/kv.h"
#include "kv/store/state.h"
#include "tests/sim/rules/kv_result.h"
#include "tests/unit/forked.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/kv_twin.h"

static struct kv *open_kv(struct counting *counting)
{
    struct kv_allocator allocator = counting_allocator(counting);
    return kv_new(&allocator, twin_hash_key);
}

static struct kv *start_load(struct counting *counting, const struct kv_image *image)
{
    struct kv_allocator allocator = counting_allocator(counting);
    return kv_load_start(&allocator, twin_hash_key, image);
}

static void close_kv(struct kv *kv, struct counting *counting)
{
    struct kv_stats stats;
    kv_stats(kv, &stats);
    ck_assert_uint_eq(stats.memory_bytes, counting->bytes);
    kv_free(kv);
    ck_assert_uint_eq(counting->blocks, 0);
    ck_assert_uint_eq(counting->bytes, 0);
}

/* A small image: three items of a store that has written five times, at clock 1000. */

#define ITEM(key_text, value_text, its_version, its_expiry) \
    { \
        .key = (const uint8_t *)(key_text), .value = (const uint8_t *)(value_text), \
        .key_size = sizeof(key_text) - 1, .value_size = sizeof(value_text) - 1, \
        .version = (its_version), .expires_ms = (its_expiry) \
    }

static const struct kv_item small_items[3] = {
    ITEM("motto", "hello", 2, 0),
    ITEM("", "", 3, 900), /* an empty key, and dead */
    ITEM("soon", "gone", 5, 1500),
};

static void small_set(struct kv *kv, const struct kv_item *item, uint64_t ttl_ms)
{
    const struct kv_record command = {
        .type = KV_RECORD_SET,
        .key = item->key,
        .key_size = (uint16_t)item->key_size,
        .value = item->value,
        .value_size = item->value_size,
        .ttl_ms = ttl_ms,
    };
    struct kv_result result;
    kv_apply_for(kv, &command, &result);
    ck_assert_uint_eq(result.version, item->version);
}

static void count_item(void *context, const struct kv_item *item)
{
    (void)item;
    ++*(int *)context;
}

/* The image of a store that was written as the items say; checks that it is the same as theirs. */
static struct kv_image small_image(void)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    const struct kv_item lost = ITEM("motto", "", 1, 0), lost_too = ITEM("soon", "", 4, 0);
    kv_begin(kv, 800);
    small_set(kv, &lost, 0);
    small_set(kv, &small_items[0], 0);
    small_set(kv, &small_items[1], 100);
    small_set(kv, &lost_too, 0);
    small_set(kv, &small_items[2], 700);
    kv->store->clock_ms = 1000; /* and none taken back yet */

    struct kv_image image;
    int count = 0;
    kv_save_start(kv, count_item, &count, &image);
    while (kv_save_step(kv, 1000))
        ;
    ck_assert_int_eq(count, 3);
    close_kv(kv, &counting);
    return image;
}

START_TEST(what_was_saved_is_loaded_in_any_order)
{
    static const int orders[6][3] = { { 0, 1, 2 }, { 0, 2, 1 }, { 1, 0, 2 },
                                      { 1, 2, 0 }, { 2, 0, 1 }, { 2, 1, 0 } };
    const struct kv_image image = small_image();
    struct counting counting = { .fill = 0x3c };
    struct kv *kv = start_load(&counting, &image);
    for (int n = 0; n < 3; n++)
        ck_assert(kv_load_item(kv, &small_items[orders[_i][n]]));
    ck_assert(kv_load_end(kv));
    ck_assert_uint_eq(kv_digest(kv), image.digest);

    struct kv_value value;
    ck_assert(kv_get(kv, (const uint8_t *)"motto", 5, &value));
    ck_assert_uint_eq(value.version, 2);
    ck_assert_mem_eq(value.bytes, "hello", 5);
    ck_assert(!kv_get(kv, NULL, 0, &value)); /* dead */
    ck_assert(kv_has_expired(kv));
    close_kv(kv, &counting);
}
END_TEST

START_TEST(an_empty_store_is_loaded)
{
    struct counting counting = { .fill = 0x3c };
    struct kv *kv = open_kv(&counting);
    kv_begin(kv, 7);
    struct kv_image image;
    int count = 0;
    kv_save_start(kv, count_item, &count, &image);
    close_kv(kv, &counting);

    kv = start_load(&counting, &image);
    ck_assert(kv_load_end(kv));
    close_kv(kv, &counting);
}
END_TEST

/* One way to spoil an item or the image. */
enum spoil {
    KEY_TOO_LONG,
    VALUE_TOO_LONG,
    NO_VERSION,
    VERSION_TO_COME,
    EXPIRY_TOO_FAR,
    ONE_TOO_MANY,
    ITEM_SPOILS,
    KEY_TWICE = ITEM_SPOILS,
    OTHER_KEY,
    OTHER_VALUE,
    OTHER_VERSION,
    VERSION_OF_ANOTHER,
    OTHER_EXPIRY,
    NO_EXPIRY,
    ITEM_MISSES,
    OTHER_CLOCK,
    OTHER_COUNTER,
    OTHER_KEY_COUNT,
    OTHER_DIGEST,
    OTHER_HASH_KEY,
    SPOILS
};

static struct kv_item spoilt_item(enum spoil spoil)
{
    static const uint8_t too_long[KV_KEY_SIZE_MAX + 1];
    struct kv_item item = small_items[2];
    switch (spoil) {
    case KEY_TOO_LONG:
        item.key = too_long;
        item.key_size = sizeof(too_long);
        break;
    case VALUE_TOO_LONG: /* its bytes must not be looked at */
        item.value_size = KV_VALUE_SIZE_MAX + 1;
        break;
    case NO_VERSION:
        item.version = 0;
        break;
    case VERSION_TO_COME:
        item.version = 6;
        break;
    case EXPIRY_TOO_FAR:
        item.expires_ms = UINT64_MAX;
        break;
    case KEY_TWICE:
        item = small_items[1];
        item.version = 4;
        break;
    case OTHER_KEY:
        item.key = (const uint8_t *)"Soon";
        break;
    case OTHER_VALUE:
        item.value = (const uint8_t *)"gonE";
        break;
    case OTHER_VERSION:
        item.version = 4;
        break;
    case VERSION_OF_ANOTHER:
        item.version = 2;
        break;
    case OTHER_EXPIRY:
        item.expires_ms++;
        break;
    case NO_EXPIRY:
        item.expires_ms = 0;
        break;
    default:
        break;
    }
    return item;
}

START_TEST(an_item_that_the_image_cannot_have_is_refused_and_does_nothing)
{
    const struct kv_image image = small_image();
    struct counting counting = { .fill = 0x3c };
    struct kv *kv = start_load(&counting, &image);
    ck_assert(kv_load_item(kv, &small_items[0]));
    ck_assert(kv_load_item(kv, &small_items[1]));
    if (_i == ONE_TOO_MANY)
        ck_assert(kv_load_item(kv, &small_items[2]));

    struct kv_item item = spoilt_item((enum spoil)_i);
    if (_i == ONE_TOO_MANY)
        item.key_size--; /* another key */
    uint64_t memory = counting.bytes;
    ck_assert(!kv_load_item(kv, &item));
    ck_assert_uint_eq(counting.bytes, memory);
    if (_i != ONE_TOO_MANY)
        ck_assert(kv_load_item(kv, &small_items[2]));
    ck_assert(kv_load_end(kv));
    close_kv(kv, &counting);
}
END_TEST

START_TEST(a_store_that_is_not_the_image_s_is_no_store)
{
    struct kv_image image = small_image();
    image.clock_ms += _i == OTHER_CLOCK;
    image.last_version += _i == OTHER_COUNTER;
    image.keys += _i == OTHER_KEY_COUNT;
    image.digest += _i == OTHER_DIGEST;
    uint8_t key[KV_HASH_KEY_SIZE];
    memcpy(key, twin_hash_key, sizeof(key));
    key[15] ^= _i == OTHER_HASH_KEY;

    struct counting counting = { .fill = 0x3c };
    struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_load_start(&allocator, key, &image);
    struct kv_item item = spoilt_item((enum spoil)_i);
    ck_assert(kv_load_item(kv, &small_items[0]));
    ck_assert(kv_load_item(kv, &small_items[1]));
    if (_i != ITEM_MISSES)
        ck_assert(kv_load_item(kv, &item));
    ck_assert(!kv_load_end(kv));
    close_kv(kv, &counting);
}
END_TEST

/* -- Many keys ---------------------------------------------------------------------------------- */

/* In a few slots, with more than one group of items waits for (kv/store/load.c). The value is the key. */
#define MANY 12000
#define MANY_SLOTS 8

struct many_keys {
    char keys[MANY][16];
    uint64_t versions[MANY];
    int count;
};

static void keep_key(void *context, const struct kv_item *item)
{
    struct many_keys *many = (struct many_keys *)context;
    memcpy(many->keys[many->count], item->key, sizeof(many->keys[0]));
    many->versions[many->count++] = item->version;
}

/* Keep the items in the order in which they are saved. */
static struct kv_image save_many(struct many_keys *many)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    for (int i = 0; i < MANY; i++) {
        char key[sizeof(many->keys[0]) + 1];
        (void)snprintf(key, sizeof(key), "{%d}%013d", i % MANY_SLOTS, i);
        const struct kv_item item = {
            .key = (const uint8_t *)key,
            .value = (const uint8_t *)key,
            .key_size = sizeof(many->keys[0]),
            .value_size = sizeof(many->keys[0]),
            .version = (uint64_t)i + 1,
        };
        small_set(kv, &item, 0);
    }
    struct kv_image image;
    many->count = 0;
    kv_save_start(kv, keep_key, many, &image);
    while (kv_save_step(kv, 100000))
        ;
    close_kv(kv, &counting);
    return image;
}

/* Else a table of 1500 buckets is made larger some 60 times. */
START_TEST(tables_are_given_their_size_at_once)
{
    static struct many_keys many;
    const struct kv_image image = save_many(&many);
    struct counting counting = { .fill = 0x3c };
    struct kv *kv = start_load(&counting, &image);
    counting.calls = 0;
    for (int i = 0; i < MANY; i++) {
        const struct kv_item item = {
            .key = (const uint8_t *)many.keys[i],
            .value = (const uint8_t *)many.keys[i],
            .key_size = sizeof(many.keys[0]),
            .value_size = sizeof(many.keys[0]),
            .version = many.versions[i],
        };
        ck_assert(kv_load_item(kv, &item));
    }
    ck_assert(kv_load_end(kv));
    ck_assert_uint_lt(counting.calls, 100);

    for (int i = 0; i < MANY; i++) {
        struct kv_value value;
        if (!kv_get(kv, (const uint8_t *)many.keys[i], sizeof(many.keys[0]), &value) ||
            value.version != many.versions[i])
            ck_abort_msg("key %.16s", many.keys[i]);
    }
    close_kv(kv, &counting);
}
END_TEST

START_TEST(a_store_can_be_freed_while_items_wait_for_their_tables)
{
    const struct kv_image image = small_image();
    struct counting counting = { .fill = 0x3c };
    struct kv *kv = start_load(&counting, &image);
    ck_assert(kv_load_item(kv, &small_items[2]));
    close_kv(kv, &counting);
}
END_TEST

/* Whatever the image claims, memory is taken for what has come. */
START_TEST(a_large_claim_takes_no_memory)
{
    struct kv_image image = small_image();
    image.keys = image.last_version = UINT64_MAX;
    struct counting counting = { .fill = 0x3c }, empty_counting = { .fill = 0x3c };
    struct kv *kv = start_load(&counting, &image);
    struct kv *empty = open_kv(&empty_counting);
    ck_assert_uint_eq(counting.bytes, empty_counting.bytes);
    close_kv(kv, &counting); /* nothing has come, and it can be freed */
    close_kv(empty, &empty_counting);
}
END_TEST

/* 64 GiB of items are more than a test can have: only their directory is filled. */
START_TEST(an_item_that_the_slabs_have_no_room_for_is_refused)
{
    struct kv_image image = small_image();
    image.keys = image.last_version; /* never too many */
    struct counting counting = { .fill = 0x3c };
    struct kv *kv = start_load(&counting, &image);
    ck_assert(kv_load_item(kv, &small_items[0]));
    struct slab *slab = &kv->items.slab;
    while (slab->chunks.count < SLAB_CHUNKS_MAX) {
        void *chunk = array_push(&slab->chunks, &kv->memory);
        memset(chunk, 0, sizeof(struct slab_chunk));
    }
    struct kv_item item = small_items[0]; /* of a size that has a chunk already */
    item.key = (const uint8_t *)"Motto";
    ck_assert(kv_load_item(kv, &item));
    item.key_size = 1; /* with an expiry, of the same size again */
    item.expires_ms = 1200;
    ck_assert(kv_load_item(kv, &item));
    ck_assert(!kv_load_item(kv, &small_items[1]));
    close_kv(kv, &counting);
}
END_TEST

START_TEST(a_store_that_is_still_loaded_cannot_be_used)
{
    struct counting counting = { .fill = 0x3c };
    const struct kv_image none = { 0 };
    struct kv *kv = start_load(&counting, &none);
    const struct kv_record command = { .type = KV_RECORD_SET };
    struct kv_result result;
    struct kv_image image;
    switch (_i) {
    case 0:
        kv_begin(kv, 1);
        return;
    case 1:
        kv_apply_for(kv, &command, &result);
        return;
    default:
        kv_save_start(kv, count_item, NULL, &image);
        return;
    }
}
END_TEST

START_TEST(a_store_that_is_loaded_takes_no_more_items)
{
    struct counting counting = { .fill = 0x3c };
    const struct kv_image image = small_image();
    struct kv *kv = start_load(&counting, &image);
    for (int n = 0; n < 3; n++)
        (void)kv_load_item(kv, &small_items[n]);
    if (kv_load_end(kv))
        (void)kv_load_item(kv, &small_items[0]);
}
END_TEST

/* With it, the next write would have no version. */
START_TEST(an_image_that_no_store_can_have_is_not_loaded)
{
    struct counting counting = { .fill = 0x3c };
    struct kv *kv = open_kv(&counting);
    kv->store->last_version = UINT64_MAX;
    const struct kv_image image = { .last_version = UINT64_MAX, .digest = kv_digest(kv) };
    close_kv(kv, &counting);
    kv = start_load(&counting, &image);
    ck_assert(!kv_load_end(kv));
    close_kv(kv, &counting);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("load");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, what_was_saved_is_loaded_in_any_order, 0, 6);
    tcase_add_test(tc, an_empty_store_is_loaded);
    tcase_add_loop_test(tc, an_item_that_the_image_cannot_have_is_refused_and_does_nothing, 0,
                        ITEM_SPOILS);
    tcase_add_loop_test(tc, a_store_that_is_not_the_image_s_is_no_store, ITEM_SPOILS, SPOILS);
    tcase_add_test(tc, an_image_that_no_store_can_have_is_not_loaded);
    tcase_add_test(tc, tables_are_given_their_size_at_once);
    tcase_add_test(tc, a_store_can_be_freed_while_items_wait_for_their_tables);
    tcase_add_test(tc, a_large_claim_takes_no_memory);
    tcase_add_test(tc, an_item_that_the_slabs_have_no_room_for_is_refused);
    tcase_add_loop_test_raise_signal(tc, a_store_that_is_still_loaded_cannot_be_used, SIGABRT, 0,
                                     3);
    tcase_add_test_raise_signal(tc, a_store_that_is_loaded_takes_no_more_items, SIGABRT);

    Suite *suite = suite_create("kv_load");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
