/* Who belongs to the cluster, as recovery finds it: the newest two entries of the log that say so, and
 * none that has been replaced or dropped. */
#include <check.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "tests/unit/members_same.h"
#include "tests/unit/slow.h"
#include "tests/unit/storage_late.h"

static void say(struct subject *subject, uint16_t kind, uint64_t index, uint64_t term)
{
    ck_assert_int_eq(history_members(subject->history, subject->storage, kind, index, term), 0);
    flush(subject);
    work(subject);
}

/* Entry 1 is the genesis, the last one that `last`; members at the indices given, 0 at the end. */
static struct subject begun(enum storage_flush_kind kind, uint64_t last, const uint64_t *members)
{
    struct subject subject = subject_new(kind);
    say(&subject, ENTRY_GENESIS, 1, 1);
    for (; *members != 0; members++) {
        append(&subject, *members - 1, 1);
        say(&subject, ENTRY_MEMBERS, *members, 1);
    }
    append(&subject, last, 1);
    return subject;
}
#define BEGUN(last, ...) \
    begun(_i % 2 == 0 ? STORAGE_FLUSH_AIO : STORAGE_FLUSH_SYNC, last, \
          (const uint64_t[]){ __VA_ARGS__, 0 })

/* After a power cut. */
static void finds(struct subject *subject, uint64_t newest, uint64_t before)
{
    cut_and_open(subject);
    ck_assert_uint_eq(subject->recovered.members_index[0], newest);
    ck_assert_uint_eq(subject->recovered.members_index[1], before);
    for (int i = 0; i < 2; i++) {
        uint64_t index = subject->recovered.members_index[i];
        struct entry entry;
        struct error error;
        struct members members, expected;
        if (index == 0)
            continue;
        ck_assert_int_eq(storage_entry(subject->storage, index, &entry, &error), 0);
        ck_assert(entry_kind_has_members(entry.kind));
        ck_assert(entry_members(&entry, &members));
        expected = history_members_of(index, entry.term);
        ck_assert(members_same(&members, &expected));
    }
}

START_TEST(the_newest_two_are_found)
{
    static const uint64_t none[] = { 0 }, one[] = { 3, 0 }, many[] = { 2, 3, 30, 31, 44, 0 };
    enum storage_flush_kind kind = _i == 0 ? STORAGE_FLUSH_AIO : STORAGE_FLUSH_SYNC;
    struct subject subject = subject_new(kind);
    finds(&subject, 0, 0);
    append(&subject, 20, 1);
    finds(&subject, 0, 0);
    subject_free(&subject);
    subject = begun(kind, 1, none);
    finds(&subject, 1, 0);
    append(&subject, 20, 2);
    finds(&subject, 1, 0);
    subject_free(&subject);
    subject = begun(kind, 5, one);
    finds(&subject, 3, 1);
    subject_free(&subject);
    subject = begun(kind, 60, many);
    finds(&subject, 44, 31);
    say(&subject, ENTRY_MEMBERS, 61, 1);
    finds(&subject, 61, 44);
    subject_free(&subject);
}
END_TEST

/* -- Replaced suffixes --------------------------------------------------------------------------- */

static const struct replaced {
    uint64_t from;     /* the first index that is replaced, in the log below */
    bool by_members;   /* by an entry of that kind; or by commands */
    uint64_t found[2]; /* then */
} replacements[] = {
    { 42, false, { 41, 40 } }, { 42, true, { 42, 41 } }, { 41, false, { 40, 20 } },
    { 41, true, { 41, 40 } },  { 40, false, { 20, 4 } }, { 40, true, { 40, 20 } },
    { 21, false, { 20, 4 } },  { 20, false, { 4, 1 } },  { 20, true, { 20, 4 } },
    { 5, false, { 4, 1 } },    { 4, false, { 1, 0 } },   { 4, true, { 4, 1 } },
    { 2, false, { 1, 0 } },    { 2, true, { 2, 1 } },    { 1, false, { 0, 0 } },
    { 1, true, { 1, 0 } },
};
#define REPLACEMENTS ((int)(sizeof replacements / sizeof replacements[0]))

static void replace(struct subject *subject, const struct replaced *replaced, uint64_t term)
{
    if (replaced->by_members)
        say(subject, replaced->from == 1 ? ENTRY_GENESIS : ENTRY_MEMBERS, replaced->from, term);
    else
        ck_assert_int_eq(
            history_entry(subject->history, subject->storage, replaced->from, term, 300), 0);
    flush(subject);
}

START_TEST(a_replaced_suffix_takes_its_members_along)
{
    const struct replaced *replaced = &replacements[_i / 2];
    struct subject subject = BEGUN(45, 4, 20, 40, 41);
    finds(&subject, 41, 40);
    replace(&subject, replaced, 2);
    append(&subject, 50, 2);
    finds(&subject, replaced->found[0], replaced->found[1]);
    subject_free(&subject);
}
END_TEST

/* One replacement after the other, all read back by one start. */
START_TEST(replaced_suffixes_are_replaced_again)
{
    struct subject subject = BEGUN(45, 4, 20, 40, 41);
    uint64_t term = 2;
    for (int i = 0; i < REPLACEMENTS; i++) {
        if (replacements[i].from > subject.history->last)
            continue;
        replace(&subject, &replacements[i], term++);
        say(&subject, ENTRY_MEMBERS, replacements[i].from + 1, term);
        append(&subject, replacements[i].from + 3, term++);
        replace(&subject, &(struct replaced){ .from = replacements[i].from + 1 }, term++);
    }
    finds(&subject, 1, 0);
    subject_free(&subject);
}
END_TEST

START_TEST(what_was_not_flushed_does_not_count)
{
    struct subject subject = BEGUN(30, 20);
    ck_assert_int_eq(history_members(subject.history, subject.storage, ENTRY_MEMBERS, 31, 1), 0);
    subject.history->step_count--;
    free(subject.history->steps[subject.history->step_count].bytes);
    finds(&subject, 20, 1);
    subject_free(&subject);
}
END_TEST

/* -- Logs that begin late ------------------------------------------------------------------------ */

START_TEST(a_base_drops_all_members)
{
    struct subject subject = BEGUN(30, 20, 25);
    const struct storage_base base = { .index = 50, .term = 3, .chain = 77, .clock_ms = 5000 };
    install(&subject, &base, true);
    flush(&subject);
    finds(&subject, 0, 0);
    append(&subject, 55, 3);
    finds(&subject, 0, 0);
    say(&subject, ENTRY_MEMBERS, 56, 3);
    finds(&subject, 56, 0);
    replace(&subject, &(struct replaced){ .from = 52 }, 4);
    finds(&subject, 0, 0);
    subject_free(&subject);
}
END_TEST

/* A crash between the snapshot and the base: the start drops the log. */
START_TEST(a_log_that_is_given_up_has_no_members)
{
    struct subject subject = BEGUN(30, 20, 25);
    const struct storage_base base = { .index = 50, .term = 3, .chain = 77, .clock_ms = 5000 };
    install(&subject, &base, false);
    storage_close(subject.storage);
    open_it(&subject);
    ck_assert_str_ne(subject.recovered.dropped, "");
    ck_assert_uint_eq(subject.recovered.members_index[0], 0);
    ck_assert_uint_eq(subject.recovered.members_index[1], 0);
    history_base(subject.history, &base);
    flush(&subject);
    finds(&subject, 0, 0);
    subject_free(&subject);
}
END_TEST

START_TEST(what_a_compaction_has_taken_does_not_count)
{
    struct subject subject = BEGUN(60, 4, 20, 58);
    save(&subject, 57);
    history_compact(subject.history, subject.storage, 57);
    work(&subject);
    settle_spares(&subject);
    os_disk_settle(subject.os); /* the names too */
    finds(&subject, 58, 0);
    ck_assert_uint_gt(subject.recovered.first_index, 20);
    append(&subject, 100, 1);
    save(&subject, 100);
    history_compact(subject.history, subject.storage, 101);
    work(&subject);
    settle_spares(&subject);
    os_disk_settle(subject.os); /* the names too */
    finds(&subject, 0, 0);
    subject_free(&subject);
}
END_TEST

/* What stands before the snapshot and is still there counts: the log says it as well. */
START_TEST(members_before_the_snapshot_count_while_they_are_there)
{
    struct subject subject = BEGUN(60, 40, 50);
    save(&subject, 55);
    finds(&subject, 50, 40);
    history_compact(subject.history, subject.storage, 45);
    work(&subject);
    cut_and_open(&subject);
    ck_assert_uint_eq(subject.recovered.members_index[0], 50);
    subject_free(&subject);
}
END_TEST

/* -- Payloads that cannot be --------------------------------------------------------------------- */

/* An entry at index 1, and no more. */
static struct subject with_payload(uint16_t kind, const uint8_t *payload, size_t size)
{
    struct subject subject = subject_new(STORAGE_FLUSH_SYNC);
    uint8_t bytes[ENTRY_HEADER_SIZE + ENTRY_GENESIS_SIZE_MAX];
    struct entry entry = {
        .size = (uint32_t)(ENTRY_HEADER_SIZE + size), .kind = kind, .term = 1, .index = 1
    };
    memcpy(bytes + ENTRY_HEADER_SIZE, payload, size);
    entry_seal(bytes, 0, &entry, NULL);
    ck_assert_int_eq(storage_append(subject.storage, &entry), 0);
    ck_assert_int_eq(storage_flush(subject.storage, 1), 0);
    return subject;
}

START_TEST(members_that_cannot_be_are_refused)
{
    const struct members members = history_members_of(1, 1);
    uint8_t payload[MEMBERS_SIZE_MAX];
    size_t size = members_encode(payload, &members);
    payload[0] ^= 1;
    struct subject subject = with_payload(ENTRY_MEMBERS, payload, size);
    REFUSED(&subject, fixture_segment(1), "offset 4096", "without a valid list of members",
            "index 1; its kind is 5", "keep the directory");
    subject_free(&subject);
}
END_TEST

static const struct {
    uint32_t level, reserved;
    const char *words[2];
} levels[] = {
    { 0, 0, { "without a valid list of members", "index 1; its kind is 1" } },
    { 1, 0, { "of feature level 1; this program knows level 2", "begin the cluster anew" } },
    { 3, 0, { "of feature level 3; this program knows level 2", "or a newer one" } },
    { 2, 1, { "without a valid list of members", "index 1; its kind is 1" } },
};

START_TEST(a_genesis_of_another_level_is_refused)
{
    struct entry_genesis genesis = { .identity.feature_level = ENTRY_FEATURE_LEVEL,
                                     .members = history_members_of(1, 1) };
    uint8_t payload[ENTRY_GENESIS_SIZE_MAX];
    size_t size = entry_genesis_encode(payload, &genesis);
    store_u32(payload + 32, levels[_i].level);
    store_u32(payload + 36, levels[_i].reserved);
    struct subject subject = with_payload(ENTRY_GENESIS, payload, size);
    REFUSED(&subject, "offset 4096", levels[_i].words[0], levels[_i].words[1]);
    subject_free(&subject);
}
END_TEST

/* As level 1 wrote it: hash key, level, number of voters, their ids. */
START_TEST(a_genesis_of_level_1_is_refused)
{
    uint8_t payload[24 + 4 * 3] = { 0 };
    store_u32(payload + 16, 1);
    store_u32(payload + 20, 3);
    struct subject subject = with_payload(ENTRY_GENESIS, payload, sizeof payload);
    REFUSED(&subject, fixture_segment(1), "a genesis entry of feature level 1",
            "begin the cluster anew, with empty data directories");
    subject_free(&subject);
}
END_TEST

/* -- Random lives -------------------------------------------------------------------------------- */

static uint64_t draw(uint64_t *state, uint64_t below)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return (*state >> 33) % below;
}

/* The next entry, or one in place of others, above all that a snapshot holds. */
static void write_one(struct subject *subject, uint64_t *state, uint64_t *term, uint64_t low)
{
    uint64_t index = subject->history->last + 1;
    if (draw(state, 8) == 0 && low < index) {
        index = low + draw(state, index - low);
        (*term)++;
    }
    struct history *history = subject->history;
    if (draw(state, 4) == 0)
        ck_assert_int_eq(history_members(history, subject->storage, ENTRY_MEMBERS, index, *term),
                         0);
    else
        ck_assert_int_eq(history_entry(history, subject->storage, index, *term,
                                       64 + (uint32_t)draw(state, 6000)),
                         0);
    flush(subject);
    work(subject);
}

/* Everything that moves the log's beginning and its end, and a power cut now and then; cut_and_open()
 * compares with a model that knows every entry. */
START_TEST(any_life_leaves_the_right_members)
{
    uint64_t state = (uint64_t)_i, term = 1, snapshot = 0;
    struct subject subject = subject_new(_i % 2 == 0 ? STORAGE_FLUSH_AIO : STORAGE_FLUSH_SYNC);
    int found[3] = { 0 };
    say(&subject, ENTRY_GENESIS, 1, 1);
    for (int step = 0; step < 150; step++) {
        uint64_t last = subject.history->last, choice = draw(&state, 40);
        if (choice < 32) {
            write_one(&subject, &state, &term, snapshot + 1);
        } else if (choice < 35 && last > snapshot) {
            snapshot += 1 + draw(&state, last - snapshot);
            save(&subject, snapshot);
        } else if (choice < 36 && snapshot > 0) {
            uint64_t kept = snapshot + 1 - draw(&state, snapshot < 4 ? snapshot : 4);
            uint64_t first = storage_first_index(subject.storage);
            history_compact(subject.history, subject.storage, kept > first ? kept : first);
            work(&subject);
            if (draw(&state, 2) == 0) {
                settle_spares(&subject);
                os_disk_settle(subject.os);
            }
        } else if (choice < 37 && step % 3 == 0) {
            snapshot = last + 1 + draw(&state, 5);
            install(&subject,
                    &(struct storage_base){ .index = snapshot,
                                            .term = ++term,
                                            .chain = draw(&state, UINT32_MAX),
                                            .clock_ms = 5000 },
                    true);
            flush(&subject);
        } else if (choice >= 37) {
            cut_and_open(&subject);
            found[subject.recovered.members_index[0] == 0   ? 0
                  : subject.recovered.members_index[1] == 0 ? 1
                                                            : 2]++;
        }
    }
    cut_and_open(&subject);
    ck_assert_int_gt(found[0] + found[1] + found[2], 2);
    subject_free(&subject);
}
END_TEST

#define COUNT(rows) ((int)(sizeof(rows) / sizeof((rows)[0])))

int main(void)
{
    Suite *suite = suite_create("storage_members");
    TCase *tests = tcase_create("storage_members");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, the_newest_two_are_found, 0, 2);
    tcase_add_loop_test(tests, a_replaced_suffix_takes_its_members_along, 0, 2 * REPLACEMENTS);
    tcase_add_loop_test(tests, replaced_suffixes_are_replaced_again, 0, 2);
    tcase_add_loop_test(tests, what_was_not_flushed_does_not_count, 0, 2);
    tcase_add_loop_test(tests, a_base_drops_all_members, 0, 2);
    tcase_add_loop_test(tests, a_log_that_is_given_up_has_no_members, 0, 2);
    tcase_add_loop_test(tests, what_a_compaction_has_taken_does_not_count, 0, 2);
    tcase_add_loop_test(tests, members_before_the_snapshot_count_while_they_are_there, 0, 2);
    tcase_add_test(tests, members_that_cannot_be_are_refused);
    tcase_add_loop_test(tests, a_genesis_of_another_level_is_refused, 0, COUNT(levels));
    tcase_add_test(tests, a_genesis_of_level_1_is_refused);
    tcase_add_loop_test(tests, any_life_leaves_the_right_members, 0, 300 / (int)test_stride());
    suite_add_tcase(suite, tests);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
