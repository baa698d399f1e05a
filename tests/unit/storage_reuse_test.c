/* Segments that are used again keep their old bytes: records of before, each just where the next one might stand.
 * None ever counts, whatever is lost; and nothing is written but records. */
#include "server/base/endian.h"
#include "tests/unit/storage_late.h"

#define ROUNDS 6
#define ROUND_ENTRIES 26 /* two segments, nearly */
#define LAST_TERM 90
#define LAST_VOTE 7

static void round_of(struct subject *subject, uint64_t term)
{
    vote(subject, term, (uint32_t)term);
    append(subject, subject->history->last + ROUND_ENTRIES, term);
}

/* What the log has up to `kept` goes, behind a snapshot. */
static void compact(struct subject *subject, uint64_t kept)
{
    save(subject, subject->history->last);
    history_compact(subject->history, subject->storage, kept + 1);
    work(subject);
}

static uint8_t *first_block(const struct subject *subject, uint64_t number)
{
    size_t size;
    uint8_t *bytes = os_disk_bytes(subject->os, fixture_segment(number), &size);
    ck_assert_ptr_nonnull(bytes);
    return bytes + STORAGE_BLOCK;
}

/* A log of which each file has been in use before, the one that is ready too. */
static struct subject subject_reused(void)
{
    struct subject subject = subject_new(STORAGE_FLUSH_SYNC);
    for (uint64_t term = 1; term <= ROUNDS; term++) {
        round_of(&subject, term);
        compact(&subject, subject.history->last - 3);
    }
    append(&subject, subject.history->last + ROUND_ENTRIES / 4, ROUNDS);
    vote(&subject, LAST_TERM, LAST_VOTE);
    work(&subject);
    os_disk_settle(subject.os);
    return subject;
}

static uint64_t last_segment(const struct subject *subject)
{
    uint64_t number = first_segment(subject);
    while (os_disk_exists(subject->os, fixture_segment(number + 1)))
        number++;
    return number;
}

START_TEST(only_records_are_written)
{
    struct subject subject = subject_reused();
    struct storage_stats before, after;
    uint64_t written = 0;
    compact(&subject, subject.history->last - 3);
    storage_stats(subject.storage, &before);
    for (uint64_t round = 1; round <= ROUNDS; round++) {
        uint64_t from = os_disk_written(subject.os);
        round_of(&subject, LAST_TERM + round);
        written += os_disk_written(subject.os) - from;
        save(&subject, subject.history->last);
        from = os_disk_written(subject.os);
        history_compact(subject.history, subject.storage, subject.history->last - 3);
        work(&subject);
        written += os_disk_written(subject.os) - from;
    }
    storage_stats(subject.storage, &after);
    uint64_t appended = after.appended_bytes - before.appended_bytes;
    ck_assert_uint_ge(appended, ROUNDS * ROUND_ENTRIES * STORAGE_BLOCK);
    /* A header for each segment of 15 other blocks. */
    ck_assert_uint_le(written, appended + appended / 10);
    cut_and_open(&subject);
    subject_free(&subject);
}
END_TEST

/* Each start finds its end in the middle of old records, and removes nothing. */
START_TEST(the_log_ends_where_old_records_begin)
{
    struct subject subject = subject_reused();
    for (int i = 0; i < 5; i++) {
        ck_assert_uint_ne(first_block(&subject, last_segment(&subject))[4], 0);
        cut_and_open(&subject);
        ck_assert_uint_eq(subject.recovered.torn_bytes, 0);
        vote(&subject, LAST_TERM + 1 + (uint64_t)i, 1);
        work(&subject);
    }
    subject_free(&subject);
}
END_TEST

START_TEST(spares_outlive_a_restart)
{
    struct subject subject = subject_reused();
    compact(&subject, subject.history->last);
    int spares = spare_files(&subject);
    ck_assert_int_ge(spares, 1);
    os_disk_settle(subject.os);
    os_disk_put(subject.os, fixture_spare(50), "half", 4); /* was being filled */
    cut_and_open(&subject);
    ck_assert(!os_disk_exists(subject.os, fixture_spare(50)));
    ck_assert_int_eq(spare_files(&subject), spares);
    uint64_t truncates = os_disk_count(subject.os, OS_DISK_TRUNCATE);
    append(&subject, subject.history->last + 14 * (uint64_t)spares, LAST_TERM);
    ck_assert_uint_eq(os_disk_count(subject.os, OS_DISK_TRUNCATE), truncates);
    ck_assert_int_eq(spare_files(&subject), 0);
    cut_and_open(&subject);
    subject_free(&subject);
}
END_TEST

/* So much the log has needed from one snapshot to the next, and needs again; not more. */
START_TEST(as_many_spares_stay_as_a_snapshot_frees)
{
    struct subject subject = subject_new(STORAGE_FLUSH_SYNC);
    append(&subject, 150, 1);
    int freed = segment_files(&subject);
    compact(&subject, 150);
    freed -= segment_files(&subject);
    ck_assert_int_ge(freed, 10);
    ck_assert_int_eq(spare_files(&subject), freed);
    append(&subject, 180, 1);
    compact(&subject, 180);
    ck_assert_int_ge(spare_files(&subject), 8);
    for (uint64_t last = 210; last <= 300; last += 30) {
        append(&subject, last, 1);
        compact(&subject, last);
    }
    ck_assert_int_le(spare_files(&subject), 4);
    subject_free(&subject);
}
END_TEST

START_TEST(a_snapshot_takes_the_space_of_spares)
{
    struct subject subject = subject_reused();
    while (fixture_content_size(subject.history->last + 1) > 15000) /* that one has three blocks */
        append(&subject, subject.history->last + 1, LAST_TERM);
    compact(&subject, subject.history->last);
    append(&subject, subject.history->last + 1, LAST_TERM);
    int spares = spare_files(&subject);
    uint64_t space = 0;
    do /* up to a block of it is free */
        os_disk_space(subject.os, space += STORAGE_BLOCK);
    while (!os_has_space(subject.os, FIXTURE_DIRECTORY, 1));
    save(&subject, subject.history->last);
    ck_assert_int_lt(spare_files(&subject), spares);
    os_disk_space(subject.os, UINT64_MAX);
    cut_and_open(&subject);
    subject_free(&subject);
}
END_TEST

/* As a leader and as a follower, which also reports that room. */
START_TEST(a_large_entry_takes_the_space_of_spares)
{
    struct subject subject = subject_new(STORAGE_FLUSH_SYNC);
    const struct entry large = { .size = 5 * FIXTURE_SEGMENT_BYTES, .term = 1 };
    uint64_t space = 0;

    append(&subject, 150, 1);
    compact(&subject, 150);
    const int spares = spare_files(&subject);
    do
        os_disk_space(subject.os, space += STORAGE_BLOCK);
    while (!os_has_space(subject.os, FIXTURE_DIRECTORY, 1));
    ck_assert(!storage_room(subject.storage, 20 * FIXTURE_SEGMENT_BYTES, false));
    ck_assert_int_eq(spare_files(&subject), spares); /* to try would be futile */
    if (_i == 0) {
        ck_assert(storage_room(subject.storage, large.size, false));
    } else {
        ck_assert_uint_ge(storage_room_at_most(subject.storage, STORAGE_BLOCK), large.size);
        ck_assert_uint_eq(storage_room_for(subject.storage, &large, 1, 1), 1);
    }
    ck_assert_int_eq(history_entry(subject.history, subject.storage, 151, 1, large.size), 0);
    flush(&subject);
    os_disk_space(subject.os, UINT64_MAX);
    cut_and_open(&subject);
    subject_free(&subject);
}
END_TEST

/* A large record needs the next segment while the temporary name of its file is being flushed. Its own name finds no
 * descriptor to be flushed by: what ends then is the flush of the other one. */
START_TEST(a_flush_of_the_old_name_does_not_stand_for_the_new_one)
{
    struct subject subject = subject_new(STORAGE_FLUSH_AIO);
    append(&subject, 150, 1);
    compact(&subject, 150);
    for (int i = 0; i < 20; i++) { /* into the segment that was ready */
        ck_assert_int_eq(
            history_entry(subject.history, subject.storage, subject.history->last + 1, 1, 300), 0);
        flush(&subject);
    }
    os_disk_hold_flushes(subject.os, true);
    while (os_disk_held(subject.os) == 0)
        ck_assert(storage_background(subject.storage, 1) || os_disk_held(subject.os) > 0);
    os_disk_fail(subject.os, OS_DISK_SYNC_DIR, 2, -ENFILE);
    ck_assert_int_eq(
        history_entry(subject.history, subject.storage, subject.history->last + 1, 1, 50000),
        -ENOSPC);
    os_disk_finish(subject.os, 0, 0);
    os_disk_hold_flushes(subject.os, false);
    struct storage_stats stats = { .full = true };
    for (uint64_t now = 1; stats.full; now += 100000000) {
        ck_assert_int_eq(history_collect(subject.history, subject.storage), 0);
        (void)storage_background(subject.storage, now);
        storage_stats(subject.storage, &stats);
    }
    for (uint64_t term = 2; term < 16; term++) /* more than the current segment takes */
        vote(&subject, term, 1);
    ck_assert_int_eq(subject.history->acked_steps, subject.history->step_count);
    cut_and_open(&subject);
    subject_free(&subject);
}
END_TEST

/* A start keeps a whole file that was never renamed as a spare, under the number of a segment to come. That segment is
 * compacted just while the spare is being prepared: it must not take the spare's name. */
START_TEST(no_spare_takes_the_name_of_another)
{
    static const uint8_t zeros[FIXTURE_SEGMENT_BYTES];
    struct subject subject = subject_new(STORAGE_FLUSH_AIO);
    append(&subject, 20, 1);
    os_disk_put(subject.os, fixture_spare(first_segment(&subject)), zeros, sizeof zeros);
    os_disk_settle(subject.os);
    cut_and_open(&subject);
    work(&subject);
    save(&subject, 20);
    history_compact(subject.history, subject.storage, 21);
    ck_assert(storage_background(subject.storage, 1)); /* the cut */
    for (int i = 0; i < 14; i++) {                     /* into the segment that was ready */
        ck_assert_int_eq(
            history_entry(subject.history, subject.storage, subject.history->last + 1, 1, 300), 0);
        flush(&subject);
    }
    for (int i = 0; i < 5; i++) /* the flush of the spare's name is not collected */
        (void)storage_background(subject.storage, 1);
    append(&subject, subject.history->last + ROUND_ENTRIES, 1);
    cut_and_open(&subject);
    subject_free(&subject);
}
END_TEST

/* -- Lost headers -------------------------------------------------------------------------------- */

static struct storage *open_among_others(struct os *os, struct storage_recovered *recovered,
                                         struct error *error)
{
    struct storage_options options = fixture_options(STORAGE_FLUSH_SYNC);
    options.has_others = true;
    return storage_open(os, &options, recovered, error);
}

/* Whichever it is: the records behind it, or those before it, know the newest vote; old ones do not. */
START_TEST(a_lost_header_costs_no_vote)
{
    struct subject subject = subject_reused();
    uint64_t first = first_segment(&subject), last = last_segment(&subject);
    ck_assert_uint_ge(last - first, 2);
    for (uint64_t number = first; number <= last; number++) {
        struct os *os = os_disk_kill(subject.os);
        struct storage_recovered recovered;
        struct error error = { .text = "" };
        os_disk_bytes(os, fixture_segment(number), NULL)[_i] ^= 1;
        struct storage *storage = open_among_others(os, &recovered, &error);
        ck_assert_msg(storage != NULL, "%" PRIu64 ": %s", number, error.text);
        ck_assert(recovered.barred);
        ck_assert_ptr_nonnull(strstr(recovered.damage, fixture_segment(number)));
        ck_assert_uint_eq(recovered.term, LAST_TERM);
        ck_assert_uint_eq(recovered.voted_for, LAST_VOTE);
        free(recovered.runs);
        storage_close(storage);
        os_disk_free(os);
    }
    subject_free(&subject);
}
END_TEST

/* All that the log still had is lost with the header, and what is left there is older: whom the node has voted for
 * since, nobody knows. */
START_TEST(old_records_do_not_stand_for_lost_ones)
{
    struct subject subject = subject_reused();
    compact(&subject, subject.history->last);
    uint64_t first = first_segment(&subject);
    storage_close(subject.storage);
    subject.storage = NULL;
    for (uint64_t number = first + 1; os_disk_exists(subject.os, fixture_segment(number)); number++)
        if (_i == 0) /* else it says where the first one must have begun */
            os_disk_remove(subject.os, fixture_segment(number));
    uint8_t *block = first_block(&subject, first);
    uint64_t start = load_u64(block + 16);
    block[-STORAGE_BLOCK] ^= 1;
    int lost = 0;
    for (; load_u64(block + 16) >= start; block += STORAGE_BLOCK, lost++)
        memset(block, 0, STORAGE_BLOCK);
    ck_assert_int_ge(lost, 1);
    ck_assert_uint_ne(load_u64(block + 16), 0);
    os_disk_settle(subject.os);

    struct storage_recovered recovered;
    struct error error = { .text = "" };
    ck_assert_ptr_null(open_among_others(subject.os, &recovered, &error));
    ck_assert_ptr_nonnull(strstr(error.text, "replace this node"));
    ck_assert(!os_disk_exists(subject.os, FIXTURE_DIRECTORY "/barred"));
    subject_free(&subject);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("storage_reuse");
    TCase *tcase = tcase_create("reuse");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, only_records_are_written);
    tcase_add_test(tcase, the_log_ends_where_old_records_begin);
    tcase_add_test(tcase, spares_outlive_a_restart);
    tcase_add_test(tcase, as_many_spares_stay_as_a_snapshot_frees);
    tcase_add_test(tcase, a_snapshot_takes_the_space_of_spares);
    tcase_add_loop_test(tcase, a_large_entry_takes_the_space_of_spares, 0, 2);
    tcase_add_test(tcase, a_flush_of_the_old_name_does_not_stand_for_the_new_one);
    tcase_add_test(tcase, no_spare_takes_the_name_of_another);
    tcase_add_loop_test(tcase, a_lost_header_costs_no_vote, 20, 22);
    tcase_add_loop_test(tcase, old_records_do_not_stand_for_lost_ones, 0, 2);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
