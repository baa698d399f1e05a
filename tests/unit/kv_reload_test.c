/* A store that is loaded goes on as the one that was saved, at random: a store is saved while it is
 * written, is loaded from what was saved, and the new one does again what the old one did meanwhile.
 * Then both go on, and the next save begins. */
#include <check.h>
#include <stdlib.h>

#include "kv/kv.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/kv_twin.h"
#include "tests/unit/slow.h"

static void close_kv(struct kv *kv, struct counting *counting)
{
    struct kv_stats stats;
    kv_stats(kv, &stats);
    ck_assert_uint_eq(stats.memory_bytes, counting->bytes);
    kv_free(kv);
    ck_assert_uint_eq(counting->blocks, 0);
    ck_assert_uint_eq(counting->bytes, 0);
}

static struct kv *open_kv(struct counting *counting)
{
    struct kv_allocator allocator = counting_allocator(counting);
    return kv_new(&allocator, twin_hash_key);
}

#define CALLS_MAX 4000

struct call {
    bool is_begin;
    uint64_t clock_ms;        /* of a begin */
    struct kv_record command; /* of the others; its value is owned */
    struct kv_result result;
};

struct history {
    struct twin twin;
    struct counting counting;
    struct kv *kv; /* is saved */
    struct counting loaded_counting[2];
    struct kv *loaded; /* from the last save; goes on as `kv` does */
    int now;           /* which of the two it uses */
    struct twin_image image;
    struct call calls[CALLS_MAX]; /* since the save began */
    int call_count;
    uint64_t memory_then; /* when it began */
    int saves, dead;
};

static void forget_calls(struct history *history)
{
    for (int i = 0; i < history->call_count; i++)
        free((void *)(uintptr_t)history->calls[i].command.value);
    history->call_count = 0;
}

static void begin(struct history *history, uint64_t clock_ms)
{
    kv_begin(history->kv, clock_ms);
    kv_begin(history->loaded, clock_ms);
    twin_begin(&history->twin, clock_ms);
    history->calls[history->call_count++] = (struct call){ .is_begin = true, .clock_ms = clock_ms };
}

static void apply(struct history *history, int i, const struct kv_record *command)
{
    struct call *call = &history->calls[history->call_count++];
    *call = (struct call){ .command = *command };
    struct kv_result result;
    kv_apply_for(history->kv, command, &call->result);
    kv_apply_for(history->loaded, command, &result);
    struct kv_result expected = twin_apply(&history->twin, i, command);
    twin_check_result(&call->result, &expected);
    twin_check_result(&result, &expected);
}

static void replay(const struct history *history, struct kv *kv)
{
    for (int i = 0; i < history->call_count; i++) {
        const struct call *call = &history->calls[i];
        if (call->is_begin) {
            kv_begin(kv, call->clock_ms);
            continue;
        }
        struct kv_result result;
        kv_apply_for(kv, &call->command, &result);
        twin_check_result(&result, &call->result);
    }
}

static void shuffle(struct history *history)
{
    struct twin_image *image = &history->image;
    for (int n = image->count - 1; n > 0; n--) {
        int other = (int)twin_any(&history->twin, (uint32_t)n + 1);
        int key = image->order[n];
        image->order[n] = image->order[other];
        image->order[other] = key;
    }
}

static struct kv *load(const struct history *history, struct counting *counting)
{
    const struct twin_image *image = &history->image;
    struct kv_allocator allocator = counting_allocator(counting);
    struct kv *kv = kv_load_start(&allocator, twin_hash_key, &image->image);
    for (int n = 0; n < image->count; n++) {
        twin_image_load(image, n, kv);
    }
    ck_assert(kv_load_end(kv));
    return kv;
}

static void check_same(struct kv *a, struct kv *b)
{
    ck_assert_uint_eq(kv_digest(a), kv_digest(b));
    for (uint32_t slot = 0; slot < KV_SLOTS; slot++)
        if (kv_slot_digest(a, slot) != kv_slot_digest(b, slot))
            ck_abort_msg("slot %u", slot);
    struct kv_stats x, y;
    kv_stats(a, &x);
    kv_stats(b, &y);
    x.memory_bytes = y.memory_bytes = x.store_bytes = y.store_bytes = 0; /* tell of the past */
    ck_assert_mem_eq(&x, &y, sizeof(x));
}

static void check_all(struct twin *twin, struct kv *kv)
{
    for (int i = 0; i < TWIN_KEYS; i++)
        twin_check_get(twin, kv, i);
    twin_check_sums(twin, kv);
    twin_check_scan(twin, kv);
}

static void start_save(struct history *history)
{
    forget_calls(history);
    twin_image_start(&history->image, &history->twin, history->kv);
    struct kv_stats stats;
    kv_stats(history->kv, &stats);
    history->memory_then = stats.memory_bytes;
    history->dead += kv_has_expired(history->kv);
}

/* The save has ended: load it, bring it up to now, and go on with that one. */
static void change_over(struct history *history)
{
    twin_image_check_whole(&history->image);
    if (twin_any(&history->twin, 2) == 0)
        shuffle(history);
    struct counting *counting = &history->loaded_counting[1 - history->now];
    struct kv *kv = load(history, counting);
    ck_assert_uint_le(counting->bytes, history->memory_then);
    check_all(&history->image.then, kv);

    replay(history, kv);
    check_same(history->kv, kv);
    check_all(&history->twin, kv);

    close_kv(history->loaded, &history->loaded_counting[history->now]);
    history->loaded = kv;
    history->now = 1 - history->now;
    twin_image_release(&history->image);
    history->saves++;
}

static void save_some(struct history *history)
{
    if (!kv_is_saving(history->kv)) {
        start_save(history);
        return;
    }
    if (twin_any(&history->twin, 200) == 0) {
        kv_save_stop(history->kv);
        twin_image_release(&history->image);
        start_save(history);
        return;
    }
    uint32_t bytes = twin_any(&history->twin, 10) == 0 ? 100000 : 2000;
    if (!kv_save_step(history->kv, twin_any(&history->twin, bytes))) {
        change_over(history);
        start_save(history);
    }
}

/* No room for more calls. */
static void hurry(struct history *history)
{
    while (kv_save_step(history->kv, 5000))
        ;
    change_over(history);
    start_save(history);
}

/* Everything dies at once: more than one begin may take back. */
static void die(struct history *history)
{
    for (int i = 0; i < TWIN_KEYS; i++) {
        struct kv_record command = twin_any_command(&history->twin, i);
        if (command.type != KV_RECORD_DELETE)
            command.ttl_ms = 1 + twin_any(&history->twin, 3);
        apply(history, i, &command);
    }
    begin(history, history->twin.clock_ms + 5);
}

static void one_call(struct history *history)
{
    struct twin *twin = &history->twin;
    if (twin_any(twin, 8) == 0) {
        uint64_t clock_ms = twin->clock_ms + twin_any(twin, twin_any(twin, 20) == 0 ? 200 : 20);
        if (twin_any(twin, 10) == 0)
            clock_ms = twin_any64(twin) % (twin->clock_ms + 1); /* back */
        begin(history, clock_ms);
        return;
    }
    int i = (int)twin_any(twin, TWIN_KEYS);
    struct kv_record command = twin_any_command(twin, i);
    apply(history, i, &command);
}

START_TEST(a_loaded_store_goes_on_as_the_one_that_was_saved)
{
    if ((unsigned)_i % test_stride() != 0)
        return;
    static struct history history;
    memset(&history, 0, sizeof history);
    twin_start(&history.twin, (uint64_t)_i);
    history.counting.fill = 0xa5;
    history.loaded_counting[0].fill = 0x3c;
    history.loaded_counting[1].fill = 0x77;
    history.kv = open_kv(&history.counting);
    history.loaded = open_kv(&history.loaded_counting[0]);

    for (int step = 0; step < 10000; step++) {
        if (history.call_count + TWIN_KEYS + 2 > CALLS_MAX)
            hurry(&history);
        one_call(&history);
        if (twin_any(&history.twin, 700) == 0)
            die(&history);
        if (kv_digest(history.kv) != kv_digest(history.loaded))
            ck_abort_msg("step %d: the loaded store differs", step);
        if (twin_any(&history.twin, 8) == 0)
            save_some(&history);
        if (!kv_is_saving(history.kv))
            forget_calls(&history);
    }
    check_all(&history.twin, history.kv);
    check_all(&history.twin, history.loaded);
    ck_assert_int_gt(history.saves, 20); /* or nothing was tested */
    ck_assert_int_gt(history.dead, 0);

    twin_image_release(&history.image);
    forget_calls(&history);
    close_kv(history.kv, &history.counting);
    close_kv(history.loaded, &history.loaded_counting[history.now]);
    twin_end(&history.twin);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("reload");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, a_loaded_store_goes_on_as_the_one_that_was_saved, 0, 6);

    Suite *suite = suite_create("kv_reload");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
