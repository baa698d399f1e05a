/* Saving, rule by rule. kv_twin_test.c and kv_reload_test.c have it at random. */
#include <check.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "kv/kv.h"
#include "tests/sim/rules/kv_result.h"
#include "tests/unit/forked.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/slow.h"

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

static struct kv *open_kv(struct counting *counting)
{
    struct kv_allocator allocator = counting_allocator(counting);
    return kv_new(&allocator, hash_key);
}

static void close_kv(struct kv *kv, struct counting *counting)
{
    kv_free(kv);
    ck_assert_uint_eq(counting->blocks, 0);
    ck_assert_uint_eq(counting->bytes, 0);
}

#define KEYS_MAX 40000

/* The items of the moment when a save began, and what came of them. Key i is "{tag}i". */
struct moment {
    bool exists[KEYS_MAX];
    uint64_t version[KEYS_MAX], expires_ms[KEYS_MAX];
    uint32_t value_size[KEYS_MAX]; /* of 'v' */
    int handed_out[KEYS_MAX];
    uint32_t handed_out_in_all;
    uint64_t bytes; /* as they would be encoded */
    uint64_t largest;
    struct kv_image image;
};

static void check_item(void *context, const struct kv_item *item)
{
    struct moment *moment = (struct moment *)context;
    char text[32] = "";
    unsigned i;
    if (item->key_size >= sizeof(text))
        ck_abort_msg("a key of %u bytes", item->key_size);
    memcpy(text, item->key, item->key_size);
    if (sscanf(text, "{%*[a-z]}%u", &i) != 1 || i >= KEYS_MAX || !moment->exists[i])
        ck_abort_msg("'%s' is handed out", text);
    if (item->version != moment->version[i] || item->expires_ms != moment->expires_ms[i] ||
        item->value_size != moment->value_size[i])
        ck_abort_msg("'%s' is handed out in another state", text);
    for (uint32_t at = 0; at < item->value_size; at++)
        if (item->value[at] != 'v')
            ck_abort_msg("'%s' is handed out with another value", text);
    moment->handed_out[i]++;
    moment->handed_out_in_all++;
    uint64_t size = (uint64_t)KV_ITEM_HEAD_SIZE + item->key_size + item->value_size;
    moment->bytes += size;
    moment->largest = size > moment->largest ? size : moment->largest;
}

static void check_all_handed_out(const struct moment *moment)
{
    for (int i = 0; i < KEYS_MAX; i++)
        if (moment->handed_out[i] != (moment->exists[i] ? 1 : 0))
            ck_abort_msg("key %d is handed out %d times", i, moment->handed_out[i]);
    ck_assert_uint_eq(moment->handed_out_in_all, moment->image.keys);
}

static struct kv_record command_of(enum kv_record_type type, char *key)
{
    return (struct kv_record){
        .type = type,
        .key = (const uint8_t *)key,
        .key_size = (uint16_t)strlen(key),
    };
}

struct setting {
    const char *tag;
    char fill;
    uint32_t value_size;
    uint64_t ttl_ms;
};

static uint64_t set(struct kv *kv, const struct setting *setting, unsigned i)
{
    static char value[4096];
    char key[48];
    (void)snprintf(key, sizeof(key), "{%s}%u", setting->tag, i);
    memset(value, setting->fill, setting->value_size);
    struct kv_record command = command_of(KV_RECORD_SET, key);
    command.value = (const uint8_t *)value;
    command.value_size = setting->value_size;
    command.ttl_ms = setting->ttl_ms;
    struct kv_result result;
    kv_apply_for(kv, &command, &result);
    ck_assert_int_eq(result.status, KV_OK);
    return result.version;
}

static void drop(struct kv *kv, const char *tag, unsigned i)
{
    char key[48];
    (void)snprintf(key, sizeof(key), "{%s}%u", tag, i);
    struct kv_record command = command_of(KV_RECORD_DELETE, key);
    struct kv_result result;
    kv_apply_for(kv, &command, &result);
}

static void cas(struct kv *kv, const char *tag, unsigned i, uint64_t compare)
{
    char key[48];
    (void)snprintf(key, sizeof(key), "{%s}%u", tag, i);
    struct kv_record command = command_of(KV_RECORD_CAS, key);
    command.compare = compare;
    struct kv_result result;
    kv_apply_for(kv, &command, &result);
}

/* Set key i before the save begins, when the clock is 0. */
static void set_before(struct kv *kv, struct moment *moment, const struct setting *setting,
                       unsigned i)
{
    moment->exists[i] = true;
    moment->version[i] = set(kv, setting, i);
    moment->expires_ms[i] = setting->ttl_ms;
    moment->value_size[i] = setting->value_size;
}

/* To the end; returns the number of steps. */
static uint32_t finish(struct kv *kv, size_t bytes)
{
    uint32_t steps = 1;
    while (kv_save_step(kv, bytes))
        steps++;
    ck_assert(!kv_is_saving(kv));
    return steps;
}

START_TEST(a_store_without_keys_is_saved_in_one_step)
{
    static struct moment moment;
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    memset(&moment, 0, sizeof(moment));
    kv_begin(kv, 5);
    kv_save_start(kv, check_item, &moment, &moment.image);
    ck_assert(kv_is_saving(kv));
    ck_assert_uint_eq(finish(kv, 0), 1);
    ck_assert_uint_eq(moment.image.keys, 0);
    ck_assert_uint_eq(moment.image.clock_ms, 5);
    ck_assert_uint_eq(moment.image.digest, kv_digest(kv));
    close_kv(kv, &counting);
}
END_TEST

/* What may happen to a key while the store is saved. */
enum {
    NOTHING,
    SAME_SIZE,
    OTHER_SIZE,
    MADE_LONG,
    GETS_EXPIRY,
    DELETED,
    DELETED_AND_SET,
    SET_TWICE,
    CAS_SUCCEEDS,
    CAS_FAILS,
    TAKEN_BACK,
    WRITES
};

static void change(struct kv *kv, const char *tag, unsigned i, int write)
{
    const struct setting same = { tag, 'w', 10, 0 }, other = { tag, 'w', 50, 0 };
    const struct setting made_long = { tag, 'w', 2000, 0 }, expiring = { tag, 'w', 10, 777 };
    switch (write) {
    case SAME_SIZE:
        set(kv, &same, i);
        return;
    case OTHER_SIZE:
        set(kv, &other, i);
        return;
    case MADE_LONG:
        set(kv, &made_long, i);
        return;
    case GETS_EXPIRY:
        set(kv, &expiring, i);
        return;
    case DELETED:
        drop(kv, tag, i);
        return;
    case DELETED_AND_SET:
        drop(kv, tag, i);
        set(kv, &same, i);
        return;
    case SET_TWICE:
        set(kv, &same, i);
        set(kv, &same, i);
        return;
    case CAS_SUCCEEDS:
        cas(kv, tag, i, i + 1); /* the version of key i: they are set in order */
        return;
    case CAS_FAILS:
        cas(kv, tag, i, 1000);
        return;
    case TAKEN_BACK: /* with all others that expire */
        kv_begin(kv, 500);
        return;
    default:
        return;
    }
}

struct trial {
    unsigned keys;    /* in three slots; every second expires */
    unsigned point;   /* how many have been handed out */
    unsigned written; /* the key that is then written to, */
    int write;        /* and how */
};

static void try(const struct trial *trial)
{
    static const char *const tags[] = { "b", "a", "c" };
    static struct moment moment;
    memset(&moment, 0, sizeof(moment));
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    for (unsigned i = 0; i < trial->keys; i++) {
        const struct setting before = { tags[i % 3], 'v', 10, i % 2 == 0 ? 0 : 500 };
        set_before(kv, &moment, &before, i);
    }
    kv_save_start(kv, check_item, &moment, &moment.image);
    while (moment.handed_out_in_all < trial->point && kv_save_step(kv, 0))
        ;
    change(kv, tags[trial->written % 3], trial->written, trial->write);
    if (kv_is_saving(kv))
        finish(kv, 0);
    check_all_handed_out(&moment);
    close_kv(kv, &counting);
}

START_TEST(an_item_is_handed_out_as_it_was_whatever_is_written_and_when)
{
    struct trial trial = { .keys = (unsigned)_i };
    unsigned trials = 0;
    for (trial.point = 0; trial.point <= trial.keys; trial.point++)
        for (trial.written = 0; trial.written < trial.keys; trial.written++)
            for (trial.write = NOTHING; trial.write < WRITES; trial.write++)
                if (trials++ % test_stride() == 0)
                    try(&trial);
}
END_TEST

/* One slot, which grows to many times its size and shrinks to a part of it while the walk is in it. */
START_TEST(each_item_is_handed_out_once_however_the_slot_grows_and_shrinks)
{
    static struct moment moment;
    const unsigned before = 4000;
    const struct setting old = { "t", 'v', 10, 0 }, new = { "t", 'w', 20, 0 };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    memset(&moment, 0, sizeof(moment));
    for (unsigned i = 0; i < before; i++)
        set_before(kv, &moment, &old, i);
    kv_save_start(kv, check_item, &moment, &moment.image);
    while (moment.handed_out_in_all < 1000)
        ck_assert(kv_save_step(kv, 0));

    uint32_t random = (uint32_t)_i;
    for (unsigned wave = 0; wave < 8 && kv_is_saving(kv); wave++) {
        for (unsigned n = 0; n < 15000; n++) {
            random = random * 1664525u + 1013904223u;
            if (wave % 2 == (unsigned)_i % 2)
                set(kv, &new, before + (random >> 8) % (KEYS_MAX - before));
            else
                drop(kv, "t", before / 10 + (random >> 8) % (KEYS_MAX - before / 10));
        }
        for (int step = 0; step < 100 && kv_is_saving(kv); step++)
            (void)kv_save_step(kv, 100);
    }
    if (kv_is_saving(kv))
        finish(kv, 1000);
    check_all_handed_out(&moment);
    close_kv(kv, &counting);
}
END_TEST

START_TEST(what_is_dead_and_not_yet_taken_back_is_saved_too)
{
    static struct moment moment;
    const unsigned keys = 4 * KV_EXPIRE_MAX;
    const struct setting expiring = { "t", 'v', 10, 100 };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    memset(&moment, 0, sizeof(moment));
    for (unsigned i = 0; i < keys; i++)
        set_before(kv, &moment, &expiring, i);
    kv_begin(kv, 100);
    ck_assert(kv_has_expired(kv));
    /* Which of them have been taken back, nobody can say from outside: those are not handed out. */
    kv_save_start(kv, check_item, &moment, &moment.image);
    ck_assert_uint_eq(moment.image.keys, keys - KV_EXPIRE_MAX);
    (void)kv_save_step(kv, 5000);
    kv_begin(kv, 100);
    (void)kv_save_step(kv, 5000);
    kv_begin(kv, 100);
    finish(kv, 5000);
    ck_assert_uint_eq(moment.handed_out_in_all, keys - KV_EXPIRE_MAX);
    for (unsigned i = 0; i < keys; i++)
        ck_assert_int_le(moment.handed_out[i], 1);
    close_kv(kv, &counting);
}
END_TEST

START_TEST(keys_that_are_new_are_not_saved)
{
    static struct moment moment;
    const struct setting old = { "old", 'v', 10, 0 };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    memset(&moment, 0, sizeof(moment));
    set_before(kv, &moment, &old, 0);
    kv_save_start(kv, check_item, &moment, &moment.image);
    for (unsigned i = 1; i < 2000; i++) { /* in slots before and behind the one of the old key */
        char tag[32] = "a";
        tag[0] = (char)('a' + i % 26);
        tag[1] = (char)('a' + i / 26 % 26);
        const struct setting new = { tag, 'w', 10, 0 };
        set(kv, &new, i);
    }
    finish(kv, 100);
    check_all_handed_out(&moment);
    close_kv(kv, &counting);
}
END_TEST

START_TEST(a_step_hands_out_about_what_it_is_asked_for)
{
    static struct moment moment;
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    memset(&moment, 0, sizeof(moment));
    for (unsigned i = 0; i < 20000; i++) {
        const struct setting setting = { _i == 0 ? "t" : "tt", 'v', i % 100, 0 };
        set_before(kv, &moment, &setting, i);
    }
    kv_save_start(kv, check_item, &moment, &moment.image);
    const size_t asked = _i == 0 ? 10000 : 100;
    uint64_t steps = 0;
    bool more;
    do {
        uint64_t before = moment.bytes;
        more = kv_save_step(kv, asked);
        uint64_t got = moment.bytes - before;
        if (got >= asked + 20 * moment.largest) /* a bucket: one item, and by chance a few more */
            ck_abort_msg("%zu bytes asked for, %u handed out", asked, (unsigned)got);
        steps++;
    } while (more);
    ck_assert_uint_le(steps, moment.bytes / asked + KV_SLOTS / 1024); /* no fewer than asked for */
    check_all_handed_out(&moment);
    close_kv(kv, &counting);
}
END_TEST

/* The first key of a slot that the walk comes to last. */
static unsigned key_of_a_late_slot(char *tag)
{
    for (unsigned i = 0; i < 26 * 26 * 26; i++) {
        tag[0] = (char)('a' + i % 26);
        tag[1] = (char)('a' + i / 26 % 26);
        tag[2] = (char)('a' + i / 26 / 26);
        tag[3] = 0;
        if (kv_slot((const uint8_t *)tag, 3) > KV_SLOTS - 100)
            return i;
    }
    ck_abort_msg("no tag of a late slot");
    return 0;
}

START_TEST(a_step_looks_into_a_bounded_number_of_empty_slots)
{
    static struct moment moment;
    char tag[8];
    memset(&moment, 0, sizeof(moment));
    (void)key_of_a_late_slot(tag);
    const struct setting setting = { tag, 'v', 10, 0 };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    set_before(kv, &moment, &setting, 0);
    kv_save_start(kv, check_item, &moment, &moment.image);
    uint32_t steps = finish(kv, 65536);
    ck_assert_uint_ge(steps, KV_SLOTS / 4096); /* a few thousand each */
    ck_assert_uint_le(steps, KV_SLOTS / 1024); /* and no fewer */
    check_all_handed_out(&moment);
    close_kv(kv, &counting);
}
END_TEST

START_TEST(a_step_looks_at_a_bounded_number_of_newer_items)
{
    static struct moment moment;
    const struct setting old = { "a", 'v', 10, 0 }, new = { "t", 'w', 10, 0 };
    char tag[8];
    memset(&moment, 0, sizeof(moment));
    (void)key_of_a_late_slot(tag);
    const struct setting late = { tag, 'v', 10, 0 };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    set_before(kv, &moment, &old, 0);
    set_before(kv, &moment, &late, 1);
    kv_save_start(kv, check_item, &moment, &moment.image);
    for (unsigned i = 2; i < KEYS_MAX; i++)
        set(kv, &new, i);
    ck_assert_uint_ge(finish(kv, 65536), (KV_SLOTS + KEYS_MAX) / 4096);
    check_all_handed_out(&moment);
    close_kv(kv, &counting);
}
END_TEST

START_TEST(the_step_that_hands_out_the_last_item_is_the_last)
{
    static struct moment moment;
    const struct setting setting = { "t", 'v', 10, 0 };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    memset(&moment, 0, sizeof(moment));
    for (unsigned i = 0; i < 100; i++)
        set_before(kv, &moment, &setting, i);
    kv_save_start(kv, check_item, &moment, &moment.image);
    bool more;
    do {
        more = kv_save_step(kv, 0);
        ck_assert_int_eq(more, moment.handed_out_in_all < 100);
    } while (more);
    close_kv(kv, &counting);
}
END_TEST

START_TEST(saving_takes_no_memory)
{
    static struct moment moment;
    const struct setting setting = { "t", 'v', 10, 0 };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    memset(&moment, 0, sizeof(moment));
    for (unsigned i = 0; i < 1000; i++)
        set_before(kv, &moment, &setting, i);
    counting.calls = 0;
    kv_save_start(kv, check_item, &moment, &moment.image);
    finish(kv, 1000);
    ck_assert_uint_eq(counting.calls, 0);
    close_kv(kv, &counting);
}
END_TEST

START_TEST(a_save_that_was_given_up_leaves_nothing_behind)
{
    static struct moment moment, second;
    const struct setting setting = { "t", 'v', 10, 0 };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    kv_save_stop(kv); /* none is under way */
    for (unsigned i = 0; i < 100; i++)
        set_before(kv, &moment, &setting, i);
    kv_save_start(kv, check_item, &moment, &moment.image);
    while (moment.handed_out_in_all < 50)
        (void)kv_save_step(kv, 100);
    kv_save_stop(kv);
    ck_assert(!kv_is_saving(kv));

    uint32_t handed_out = moment.handed_out_in_all;
    for (unsigned i = 0; i < 100; i++)
        set_before(kv, &second, &setting, i);
    ck_assert_uint_eq(moment.handed_out_in_all, handed_out);
    kv_save_start(kv, check_item, &second, &second.image);
    ck_assert_uint_eq(second.image.last_version, 200);
    finish(kv, 100);
    check_all_handed_out(&second);
    ck_assert_uint_eq(moment.handed_out_in_all, handed_out);
    close_kv(kv, &counting);
}
END_TEST

START_TEST(a_store_can_be_freed_while_it_is_saved)
{
    static struct moment moment;
    const struct setting setting = { "t", 'v', 2000, 0 };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    memset(&moment, 0, sizeof(moment));
    for (unsigned i = 0; i < 100; i++)
        set_before(kv, &moment, &setting, i);
    kv_save_start(kv, check_item, &moment, &moment.image);
    ck_assert(kv_save_step(kv, 1000));
    uint32_t handed_out = moment.handed_out_in_all;
    close_kv(kv, &counting);
    ck_assert_uint_eq(moment.handed_out_in_all, handed_out);
}
END_TEST

START_TEST(two_saves_at_once_stop)
{
    static struct moment moment;
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    memset(&moment, 0, sizeof(moment));
    kv_save_start(kv, check_item, &moment, &moment.image);
    kv_save_start(kv, check_item, &moment, &moment.image);
}
END_TEST

START_TEST(a_step_of_no_save_stops)
{
    struct counting counting = { .fill = 0xa5 };
    (void)kv_save_step(open_kv(&counting), 1);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("save");
    tcase_set_timeout(tc, 120);
    tcase_add_test(tc, a_store_without_keys_is_saved_in_one_step);
    tcase_add_loop_test(tc, an_item_is_handed_out_as_it_was_whatever_is_written_and_when, 1, 9);
    tcase_add_loop_test(tc, each_item_is_handed_out_once_however_the_slot_grows_and_shrinks, 0, 8);
    tcase_add_test(tc, what_is_dead_and_not_yet_taken_back_is_saved_too);
    tcase_add_test(tc, keys_that_are_new_are_not_saved);
    tcase_add_loop_test(tc, a_step_hands_out_about_what_it_is_asked_for, 0, 2);
    tcase_add_test(tc, a_step_looks_into_a_bounded_number_of_empty_slots);
    tcase_add_test(tc, a_step_looks_at_a_bounded_number_of_newer_items);
    tcase_add_test(tc, the_step_that_hands_out_the_last_item_is_the_last);
    tcase_add_test(tc, saving_takes_no_memory);
    tcase_add_test(tc, a_save_that_was_given_up_leaves_nothing_behind);
    tcase_add_test(tc, a_store_can_be_freed_while_it_is_saved);
    tcase_add_test_raise_signal(tc, two_saves_at_once_stop, SIGABRT);
    tcase_add_test_raise_signal(tc, a_step_of_no_save_stops, SIGABRT);

    Suite *suite = suite_create("kv_save");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
