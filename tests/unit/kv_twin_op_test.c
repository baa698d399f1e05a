/* Random calls on the store and on its naive twin. A second store gets the same with nobody listening, is saved
 * all the time, and is at times replaced by one that is loaded from what was saved. Both tell the same changes, with
 * the same ids, and one for each new version. */
#include <check.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "kv/kv.h"
#include "kv/store/notify.h"
#include "kv/store/state.h"
#include "tests/sim/rules/kv_result.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/kv_twin_op.h"
#include "tests/unit/slow.h"

#define STEPS 20000

/* What a store has told of its changes. */
struct watched {
    struct kv_observer observer;
    uint64_t sum, last_version;
};

struct run {
    struct twin twin;
    struct twin_image image;
    struct counting counting, saved_counting;
    struct kv *kv, *saved;
    struct watched watched, watched_saved;
    uint32_t opcodes[512], errors, nulls;
    uint32_t large; /* collections that were seen */
};

static void on_event(void *context, const struct kv_event *event)
{
    struct watched *watched = (struct watched *)context;
    const uint8_t *key = event->key.bytes;

    if (event->version != 0 && event->version != watched->last_version)
        ck_assert_uint_eq(event->version, ++watched->last_version);
    watched->sum = watched->sum * 31 + event->database * 7 + event->version;
    for (const char *at = event->name; *at != '\0'; at++)
        watched->sum = watched->sum * 31 + (uint8_t)*at;
    for (uint32_t i = 0; i < event->key.size; i++)
        watched->sum = watched->sum * 31 + key[i];
}

static void watch(struct kv *kv, struct watched *watched, uint64_t entry)
{
    watched->observer = (struct kv_observer){
        .on_event = on_event,
        .context = watched,
        .changes_max = 1 << 20,
        .entry = entry,
    };
    kv_observe(kv, &watched->observer);
}

static void check_watched(const struct run *run, int step, int opcode)
{
    const struct kv_change_id last = run->kv->store->changes->last;
    const struct kv_change_id saved = run->saved->store->changes->last;
    struct kv_stats stats;

    kv_stats(run->kv, &stats);
    if (stats.last_version != run->watched.last_version)
        ck_abort_msg("step %d, opcode %d: a change is not told", step, opcode);
    if (run->watched.sum != run->watched_saved.sum || last.entry != saved.entry ||
        last.place != saved.place)
        ck_abort_msg("step %d, opcode %d: the stores tell different changes", step, opcode);
}

/* As it travels in the log. */
static void apply(struct kv *kv, const struct kv_op *op)
{
    uint32_t size = (uint32_t)(KV_OP_HEADER_SIZE + op->arguments_size);
    uint8_t *value = (uint8_t *)malloc(size);
    ck_assert_ptr_nonnull(value);
    kv_op_encode(op, value);
    if (op->arguments_size > 0)
        memcpy(value + KV_OP_HEADER_SIZE, op->arguments, op->arguments_size);
    const struct kv_record command = { .type = KV_RECORD_OP, .value = value, .value_size = size };
    struct kv_result result;
    kv_apply_for(kv, &command, &result);
    ck_assert_int_eq(result.status, KV_OK);
    free(value);
}

/* What all items take, and the longest value. */
static uint64_t measure(const struct twin *twin, uint32_t *longest)
{
    uint64_t bytes = 0;
    *longest = 0;
    for (int i = 0; i < TWIN_DATABASES * TWIN_KEYS; i++) {
        const struct twin_item *item = &twin->databases[0][0] + i;
        if (!item->exists)
            continue;
        bytes += twin->keys[i % TWIN_KEYS].size + item->value_size;
        if (!item->is_large && item->value_size > *longest)
            *longest = item->value_size;
    }
    return bytes;
}

/* It has cost no more than was said before. What streams keep of what was removed or read is not
 * counted (kv/op/cost.c). */
static void check_cost(const struct run *run, const struct kv_cost *cost, uint64_t bytes_before,
                       uint32_t longest_before, const struct heard *heard, int opcode)
{
    uint32_t longest;
    uint64_t bytes = measure(&run->twin, &longest);
    bool makes_room = opcode >= KV_OP_XTRIM && opcode <= KV_OP_XAUTOCLAIM;
    if (bytes > bytes_before + cost->memory_bytes && opcode != KV_OP_MULTI && !makes_room)
        ck_abort_msg("opcode %d: the store grows by more than %" PRIu64, opcode,
                     cost->memory_bytes);
    if (longest > longest_before && longest > cost->longest)
        ck_abort_msg("opcode %d: a value is longer than %" PRIu32, opcode, cost->longest);
    if (heard->size > cost->reply_bytes) /* heads of 32 bytes, as there */
        ck_abort_msg("opcode %d: it tells %zu bytes, not %" PRIu64, opcode, heard->size,
                     cost->reply_bytes);
}

static void check_call(struct run *run, const struct kv_op *op, int step)
{
    struct heard heard = { 0 }, expected = { 0 };
    const struct kv_listener listener = { .on_reply = heard_tell, .context = &heard };
    struct kv_cost cost;
    uint32_t longest;
    uint64_t bytes = measure(&run->twin, &longest);

    run->opcodes[op->opcode]++;
    kv_op_cost(run->kv, op, NULL, &cost);
    if (kv_op_is_write(op)) {
        const uint64_t apart = kv_work_done(run->kv) - kv_work_done(run->saved);
        kv_op_apply(run->kv, op, &listener);
        apply(run->saved, op);
        if (kv_work_done(run->kv) - kv_work_done(run->saved) != apart)
            ck_abort_msg("step %d: opcode %d is other work in another store", step,
                         (int)op->opcode);
    } else {
        kv_ask(run->kv, op, 0, &listener);
    }
    twin_call(&run->twin, op, &expected);
    if (heard.size != expected.size || memcmp(heard.bytes, expected.bytes, heard.size) != 0)
        ck_abort_msg("step %d: opcode %d, options %x is answered otherwise", step, (int)op->opcode,
                     op->options);
    check_cost(run, &cost, bytes, longest, &heard, (int)op->opcode);
    int64_t type;
    memcpy(&type, heard.bytes, sizeof(type));
    run->errors += type == KV_REPLY_ERROR;
    run->nulls += type == KV_REPLY_NULL || type == KV_REPLY_NULL_ARRAY;
    heard_release(&heard);
    heard_release(&expected);
}

/* Save a little more; when it is done, look at it and begin anew. */
static void go_on_saving(struct run *run)
{
    if (kv_is_saving(run->saved)) {
        if (kv_save_step(run->saved, twin_any(&run->twin, 3000)))
            return;
        twin_image_check_whole(&run->image);
    }
    twin_image_release(&run->image);
    twin_image_start(&run->image, &run->twin, run->saved);
}

static void reload(struct run *run)
{
    struct kv_allocator allocator = counting_allocator(&run->saved_counting);
    kv_save_stop(run->saved);
    twin_image_release(&run->image);
    twin_image_start(&run->image, &run->twin, run->saved);
    while (kv_save_step(run->saved, 100000))
        ;
    twin_image_check_whole(&run->image);
    kv_free(run->saved);
    run->saved = kv_load_start(&allocator, twin_hash_key, &run->image.image);
    for (int n = 0; n < run->image.count; n++) {
        twin_image_load(&run->image, n, run->saved);
    }
    ck_assert(kv_load_end(run->saved));
}

static void check_all(struct run *run)
{
    for (uint32_t d = 0; d < TWIN_DATABASES; d++) {
        twin_use(&run->twin, d);
        for (int i = 0; i < TWIN_KEYS; i++) {
            twin_check_get(&run->twin, run->kv, i);
            run->large += run->twin.items[i].is_large;
        }
        twin_check_scan(&run->twin, run->kv);
    }
    twin_check_sums(&run->twin, run->kv);
}

START_TEST(calls_do_what_the_naive_twin_does)
{
    static struct run run;
    memset(&run, 0, sizeof(run));
    run.counting.fill = 0xa5;
    run.saved_counting.fill = 0x3c;
    twin_start(&run.twin, (uint64_t)_i);
    struct kv_allocator allocator = counting_allocator(&run.counting);
    struct kv_allocator saved_allocator = counting_allocator(&run.saved_counting);
    run.kv = kv_new(&allocator, twin_hash_key);
    run.saved = kv_new(&saved_allocator, twin_hash_key);

    for (int step = 0; step < STEPS; step++) {
        if (step == 0 || twin_any(&run.twin, 8) == 0) {
            uint64_t clock_ms = run.twin.clock_ms + 1 + twin_any(&run.twin, 20);
            watch(run.kv, &run.watched, 1 + (uint64_t)step);
            watch(run.saved, &run.watched_saved, 1 + (uint64_t)step);
            kv_begin(run.kv, clock_ms);
            kv_begin(run.saved, clock_ms);
            twin_begin(&run.twin, clock_ms);
        }
        struct kv_op op = twin_any_call(&run.twin);
        check_call(&run, &op, step);
        free((void *)(uintptr_t)op.arguments);
        if (twin_any(&run.twin, 8) == 0)
            go_on_saving(&run);
        check_watched(&run, step, (int)op.opcode);
        if (twin_any(&run.twin, 3000) == 0) {
            reload(&run);
            kv_observe(run.saved, &run.watched_saved.observer);
        }
        struct kv_stats stats;
        kv_stats(run.kv, &stats);
        if (kv_digest(run.kv) != kv_digest(run.saved) ||
            stats.memory_bytes + stats.cleared_bytes + stats.changes_bytes != run.counting.bytes)
            ck_abort_msg("step %d, opcode %d: digest or memory", step, op.opcode);
        if (step % 1000 == 999)
            check_all(&run);
    }
    for (int opcode = KV_OP_SET; opcode <= KV_OP_XAUTOCLAIM; opcode++)
        if (opcode != KV_OP_INCRBYFLOAT && opcode != KV_OP_HINCRBYFLOAT &&
            kv_opcode_index((uint32_t)opcode) != 0 && run.opcodes[opcode] < 5)
            ck_abort_msg("opcode %d: %u times", opcode, run.opcodes[opcode]);
    ck_assert_uint_gt(run.errors, 500); /* or little was tested */
    ck_assert_uint_gt(run.nulls, 500);
    ck_assert_uint_gt(run.large, 100);

    twin_image_release(&run.image);
    kv_free(run.kv);
    kv_free(run.saved);
    ck_assert_uint_eq(run.counting.blocks + run.saved_counting.blocks, 0);
    twin_end(&run.twin);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("twin_op");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, calls_do_what_the_naive_twin_does, 0, (int)(7 / test_stride()) + 1);

    Suite *suite = suite_create("kv_twin_op");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
