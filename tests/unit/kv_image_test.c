/* The bytes of images. */
#include "kv/store/image.h"
#include "tests/unit/forked.h"

#include <check.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

/* The bytes are for ever: these may not change. */
START_TEST(the_layout_of_an_image_is_the_documented_one)
{
    const struct kv_image image = {
        .last_version = UINT64_C(0x4142434445464748),
        .clock_ms = UINT64_C(0x1112131415161718),
        .keys = UINT64_C(0x2122232425262728),
        .digest = UINT64_C(0x3132333435363738),
    };
    static const uint8_t expected[KV_IMAGE_SIZE] = {
        0x48, 0x47, 0x46, 0x45, 0x44, 0x43, 0x42, 0x41, 0x18, 0x17, 0x16,
        0x15, 0x14, 0x13, 0x12, 0x11, 0x28, 0x27, 0x26, 0x25, 0x24, 0x23,
        0x22, 0x21, 0x38, 0x37, 0x36, 0x35, 0x34, 0x33, 0x32, 0x31,
    };
    uint8_t bytes[KV_IMAGE_SIZE];
    kv_image_encode(&image, bytes);
    ck_assert_mem_eq(bytes, expected, sizeof(expected));

    struct kv_image got = { 0 };
    ck_assert(kv_image_decode(bytes, &got));
    ck_assert_mem_eq(&got, &image, sizeof(image));
}
END_TEST

START_TEST(the_layout_of_an_item_is_the_documented_one)
{
    const struct kv_item item = {
        .key = (const uint8_t *)"key",
        .value = (const uint8_t *)"value",
        .key_size = 0x1234,
        .value_size = 0x01020304,
        .version = UINT64_C(0x1112131415161718),
        .expires_ms = UINT64_C(0x2122232425262728),
    };
    static const uint8_t expected[KV_ITEM_HEAD_SIZE] = {
        0x34, 0x12, 0x00, 0x00, 0x04, 0x03, 0x02, 0x01, 0x18, 0x17, 0x16, 0x15,
        0x14, 0x13, 0x12, 0x11, 0x28, 0x27, 0x26, 0x25, 0x24, 0x23, 0x22, 0x21,
    };
    uint8_t bytes[KV_ITEM_HEAD_SIZE];
    kv_item_head_encode(&item, bytes);
    ck_assert_mem_eq(bytes, expected, sizeof(expected));

    struct kv_item got = item;
    ck_assert(kv_item_head_decode(bytes, &got));
    ck_assert_ptr_null(got.key);
    ck_assert_ptr_null(got.value);
    ck_assert_uint_eq(got.key_size, item.key_size);
    ck_assert_uint_eq(got.value_size, item.value_size);
    ck_assert_uint_eq(got.version, item.version);
    ck_assert_uint_eq(got.expires_ms, item.expires_ms);
}
END_TEST

#define VERSION_MAX KV_VERSION_MAX

/* clang-format off */
static const struct {
    const char *name;
    uint64_t last_version, keys;
    bool is_possible;
} images[] = {
    { "of nothing",                           0,               0,               true },
    { "of what has all been deleted",         7,               0,               true },
    { "where no key was ever written again",  7,               7,               true },
    { "with a key that nobody wrote",         7,               8,               false },
    { "with a key in a store without writes", 0,               1,               false },
    { "the last of all versions",             VERSION_MAX,     VERSION_MAX,     true },
    { "one key too many even then",           VERSION_MAX,     VERSION_MAX + 1, false },
    { "a version too many",                   VERSION_MAX + 1, VERSION_MAX,     false },
    { "a version without a next",             UINT64_MAX,      0,               false },
};
/* clang-format on */

/* Eight bytes of a number, put down without the code that is tested. */
static void put(uint8_t *bytes, size_t size, uint64_t value)
{
    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)(value >> (i * 8));
}

START_TEST(an_image_has_no_more_keys_than_versions)
{
    uint8_t bytes[KV_IMAGE_SIZE] = { 0 };
    put(bytes, 8, images[_i].last_version);
    put(bytes + 16, 8, images[_i].keys);
    struct kv_image got = { .clock_ms = 12345 };
    ck_assert_msg(kv_image_decode(bytes, &got) == images[_i].is_possible, "%s", images[_i].name);
    if (!images[_i].is_possible)
        ck_assert_msg(got.clock_ms == 12345, "%s: the result is touched", images[_i].name);
}
END_TEST

#define KEY_MAX KV_KEY_SIZE_MAX
#define VALUE_MAX KV_VALUE_SIZE_MAX

/* clang-format off */
static const struct {
    const char *name;
    uint32_t key_size, value_size;
    uint64_t version, expires_ms;
    bool is_possible;
} heads[] = {
    { "the least",                      0,           0,             1,               0,              true },
    { "no version",                     1,           1,             0,               0,              false },
    { "the last version",               1,           1,             VERSION_MAX,     0,              true },
    { "a version too many",             1,           1,             VERSION_MAX + 1, 0,              false },
    { "the longest key",                KEY_MAX,     0,             1,               0,              true },
    { "a key that is too long",         KEY_MAX + 1, 0,             1,               0,              false },
    { "a key of all there is",          UINT32_MAX,  1,             1,               0,              false },
    { "the longest value",              0,           VALUE_MAX,     1,               0,              true },
    { "a value that is too long",       0,           VALUE_MAX + 1, 1,               0,              false },
    { "a value of all there is",        1,           UINT32_MAX,    1,               0,              false },
    { "the first expiry",               1,           1,             1,               1,              true },
    { "the last expiry",                1,           1,             1,               UINT64_MAX - 1, true },
    { "an expiry that no key can have", 1,           1,             1,               UINT64_MAX,     false },
};
/* clang-format on */

START_TEST(an_item_keeps_the_bounds_of_the_store)
{
    uint8_t bytes[KV_ITEM_HEAD_SIZE];
    put(bytes, 4, heads[_i].key_size);
    put(bytes + 4, 4, heads[_i].value_size);
    put(bytes + 8, 8, heads[_i].version);
    put(bytes + 16, 8, heads[_i].expires_ms);
    struct kv_item got = { .key_size = 12345 };
    ck_assert_msg(kv_item_head_decode(bytes, &got) == heads[_i].is_possible, "%s", heads[_i].name);
    uint32_t key_size = heads[_i].is_possible ? heads[_i].key_size : 12345; /* or it is touched */
    ck_assert_msg(got.key_size == key_size, "%s: key size %u", heads[_i].name, got.key_size);
}
END_TEST

/* The forms that a value can have, by the third and fourth byte. */
static const struct {
    struct kv_item item;
    uint8_t form, type;
} forms[] = {
    { { .value_size = 9 }, 0, 0 },
    { { .value_size = 1000000, .is_chunk_hashed = true }, 1, 0 },
    { { .value_size = 9, .type = KV_TYPE_SET, .database = 15 }, 0, 0xf0 | KV_TYPE_SET },
    { { .value_size = 9, .type = KV_TYPE_HASH, .is_large = true }, 2, KV_TYPE_HASH },
    { { .value_size = 9, .is_part = true }, 255, 0 },
};

START_TEST(each_form_of_a_value_is_loaded_as_it_was_saved)
{
    uint8_t bytes[KV_ITEM_HEAD_SIZE];
    struct kv_item item = forms[_i].item, got;

    item.version = 1;
    kv_item_head_encode(&item, bytes);
    ck_assert_uint_eq(bytes[2], forms[_i].form);
    ck_assert_uint_eq(bytes[3], forms[_i].type);
    ck_assert(kv_item_head_decode(bytes, &got));
    ck_assert_uint_eq(got.type, item.type);
    ck_assert_uint_eq(got.database, item.database);
    ck_assert(got.is_large == item.is_large && got.is_part == item.is_part &&
              got.is_chunk_hashed == item.is_chunk_hashed);
}
END_TEST

/* Any bytes: what is taken is what its encoding gives. */
START_TEST(noise_is_survived)
{
    uint64_t random = UINT64_C(88172645463325252) + (uint64_t)_i;
    int taken = 0;
    for (int round = 0; round < 100000; round++) {
        uint8_t bytes[KV_IMAGE_SIZE], again[KV_IMAGE_SIZE];
        for (size_t i = 0; i < sizeof(bytes); i++) {
            random ^= random << 13;
            random ^= random >> 7;
            random ^= random << 17;
            bytes[i] = random % 4 == 0 ? 0 : (uint8_t)(random >> 8);
        }
        struct kv_image image;
        if (kv_image_decode(bytes, &image)) {
            kv_image_encode(&image, again);
            ck_assert_mem_eq(again, bytes, KV_IMAGE_SIZE);
            taken++;
        }
        if (random % 2 == 0) { /* often past the first checks */
            bytes[2] = bytes[3] = 0;
            bytes[7] %= 4;
            bytes[15] %= 128;
        }
        struct kv_item item;
        if (kv_item_head_decode(bytes, &item)) {
            kv_item_head_encode(&item, again);
            ck_assert_mem_eq(again, bytes, KV_ITEM_HEAD_SIZE);
            taken++;
        }
    }
    ck_assert_int_gt(taken, 10000); /* or nothing was tested */
}
END_TEST

START_TEST(an_item_that_cannot_be_is_not_encoded)
{
    const struct kv_item item = { .version = 0 };
    uint8_t bytes[KV_ITEM_HEAD_SIZE];
    kv_item_head_encode(&item, bytes);
}
END_TEST

START_TEST(an_image_that_cannot_be_is_not_encoded)
{
    const struct kv_image image = { .keys = 1 };
    uint8_t bytes[KV_IMAGE_SIZE];
    kv_image_encode(&image, bytes);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("image");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, the_layout_of_an_image_is_the_documented_one);
    tcase_add_test(tc, the_layout_of_an_item_is_the_documented_one);
    tcase_add_loop_test(tc, an_image_has_no_more_keys_than_versions, 0,
                        (int)(sizeof(images) / sizeof(images[0])));
    tcase_add_loop_test(tc, an_item_keeps_the_bounds_of_the_store, 0,
                        (int)(sizeof(heads) / sizeof(heads[0])));
    tcase_add_loop_test(tc, each_form_of_a_value_is_loaded_as_it_was_saved, 0,
                        sizeof(forms) / sizeof(forms[0]));
    tcase_add_loop_test(tc, noise_is_survived, 0, 4);
    tcase_add_test_raise_signal(tc, an_item_that_cannot_be_is_not_encoded, SIGABRT);
    tcase_add_test_raise_signal(tc, an_image_that_cannot_be_is_not_encoded, SIGABRT);

    Suite *suite = suite_create("kv_image");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
