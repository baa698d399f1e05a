/* The store against its naive twin, and against another that is being saved all the time, and looks ahead. */
#include <check.h>
#include <stdlib.h>

#include "kv/kv.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/kv_twin.h"

static struct kv *open_kv(struct counting *counting)
{
    struct kv_allocator allocator = counting_allocator(counting);
    return kv_new(&allocator, twin_hash_key);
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

/* Save a little more; when it is done, look at it and begin anew. */
static void go_on_saving(struct twin_image *image, struct twin *twin, struct kv *kv)
{
    if (kv_is_saving(kv)) {
        if (kv_save_step(kv, twin_any(twin, 3000)))
            return;
        twin_image_check_whole(image);
        twin_image_release(image);
    }
    twin_image_start(image, twin, kv);
}

/* Some keys, there or not, or none: what is known of them leads to the same values. */
static void look_ahead(struct twin *twin, const struct kv *kv)
{
    struct kv_key keys[KV_PREFETCH_MAX];
    uint32_t count = twin_any(twin, KV_PREFETCH_MAX + 1);
    for (uint32_t i = 0; i < count; i++) {
        const struct twin_key *key = &twin->keys[twin_any(twin, TWIN_KEYS)];
        keys[i] = (struct kv_key){ .bytes = key->bytes, .size = key->size };
    }
    kv_prefetch(kv, keys, count);
    for (uint32_t i = 0; i < count; i++) {
        struct kv_value value = { 0 }, known = { 0 };
        bool found = kv_get(kv, keys[i].bytes, keys[i].size, &value);
        /* Not by ck_assert(), which makes a system call each time. */
        if (kv_get_key(kv, &keys[i], &known) != found || known.version != value.version)
            ck_abort_msg("a key that was looked at ahead has another value");
    }
}

/* The command that comes next, alone or among some others. */
static struct kv_record look_ahead_to(struct twin *twin, const struct kv *kv,
                                      const struct kv_record *next)
{
    struct kv_record commands[KV_PREFETCH_MAX];
    uint32_t count = 1 + twin_any(twin, KV_PREFETCH_MAX);
    uint32_t place = twin_any(twin, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct twin_key *key = &twin->keys[twin_any(twin, TWIN_KEYS)];
        commands[i] =
            (struct kv_record){ KV_RECORD_DELETE, .key = key->bytes, .key_size = key->size };
    }
    commands[place] = *next;
    kv_prefetch_records(kv, commands, count);
    return commands[place];
}

#define STEPS 12000

START_TEST(the_store_does_what_its_naive_twin_does_and_so_it_does_while_it_is_saved)
{
    static struct twin twin;
    static struct twin_image image;
    twin_start(&twin, (uint64_t)_i);
    struct counting counting = { .fill = 0xa5 }, saved_counting = { .fill = 0x3c };
    struct kv *kv = open_kv(&counting);
    struct kv *saved = open_kv(&saved_counting);
    int applied[3][3] = { { 0 } }; /* by type and status */
    uint32_t value_size_max = 0;

    for (int step = 0; step < STEPS; step++) {
        if (twin_any(&twin, 8) == 0) {
            uint64_t clock_ms = twin.clock_ms + twin_any(&twin, 20);
            if (twin_any(&twin, 10) == 0)
                clock_ms = twin_any64(&twin) % (twin.clock_ms + 1); /* back */
            kv_begin(kv, clock_ms);
            kv_begin(saved, clock_ms);
            twin_begin(&twin, clock_ms);
        }
        int i = (int)twin_any(&twin, TWIN_KEYS);
        struct kv_record command = twin_any_command(&twin, i);
        struct kv_result result, saved_result;
        struct kv_record known = look_ahead_to(&twin, saved, &command);
        look_ahead(&twin, kv);
        kv_apply_for(kv, &command, &result);
        kv_apply_for(saved, &known, &saved_result);
        struct kv_result expected = twin_apply(&twin, i, &command);
        twin_check_result(&result, &expected);
        twin_check_result(&saved_result, &expected);
        applied[command.type - 1][result.status]++;
        if (result.status == KV_OK && command.value_size > value_size_max)
            value_size_max = command.value_size;
        ck_assert_uint_eq(kv->store->value_size_max, value_size_max);
        free((void *)(uintptr_t)command.value);

        if (twin_any(&twin, 8) == 0)
            go_on_saving(&image, &twin, saved);
        twin_check_get(&twin, kv, i);
        twin_check_get(&twin, kv, (int)twin_any(&twin, TWIN_KEYS));
        bool same = twin_any(&twin, 4) != 0 || kv_digest(kv) == kv_digest(saved);
        if (!same || counting.bytes != saved_counting.bytes)
            ck_abort_msg("step %d: two stores with the same calls differ", step);
        struct kv_stats stats;
        kv_stats(kv, &stats);
        if (stats.memory_bytes != counting.bytes)
            ck_abort_msg("step %d: memory_bytes", step);
        if (step % 1000 == 999) {
            for (i = 0; i < TWIN_KEYS; i++)
                twin_check_get(&twin, kv, i);
            twin_check_sums(&twin, kv);
            twin_check_scan(&twin, kv);
        }
    }
    for (int type = 0; type < 3; type++)
        ck_assert_int_gt(applied[type][KV_OK], 100); /* or nothing was tested */
    ck_assert_int_gt(applied[KV_RECORD_CAS - 1][KV_VERSION_DIFFERS], 100);
    ck_assert_int_gt(applied[KV_RECORD_DELETE - 1][KV_NOT_FOUND], 100);

    twin_image_release(&image);
    close_kv(kv, &counting);
    close_kv(saved, &saved_counting);
    twin_end(&twin);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("twin");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(
        tc, the_store_does_what_its_naive_twin_does_and_so_it_does_while_it_is_saved, 0, 6);

    Suite *suite = suite_create("kv_twin");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
