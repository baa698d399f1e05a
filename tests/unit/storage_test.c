/* The open log: what goes in comes out, from memory and from the file, and what it costs. */
#include <check.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/slow.h"
#include "tests/unit/storage_fixture.h"

static const enum storage_flush_kind kinds[] = { STORAGE_FLUSH_AIO, STORAGE_FLUSH_SYNC };

START_TEST(a_fresh_directory_is_empty_and_says_so)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, kinds[_i], &recovered);
    ck_assert(recovered.fresh);
    ck_assert_uint_eq(recovered.last_index, 0);
    ck_assert_uint_eq(recovered.first_index, 1);
    ck_assert_uint_eq(recovered.term, 0);
    ck_assert_uint_eq(recovered.voted_for, UINT32_MAX);
    ck_assert_uint_eq(recovered.segment_count, 1);
    ck_assert_uint_eq(recovered.torn_bytes, 0);
    ck_assert_str_eq(recovered.torn_at, "");
    ck_assert_str_eq(storage_flush_name(storage), _i == 0 ? "aio" : "sync");
    ck_assert_int_eq(storage_fd(storage) >= 0, _i == 0);
    uint64_t incarnation = recovered.incarnation;
    storage_close(storage);
    ck_assert_int_eq(os_disk_open_count(os), 0);

    storage = fixture_open(os, kinds[_i], &recovered);
    ck_assert(!recovered.fresh);
    ck_assert_uint_eq(recovered.incarnation, incarnation);
    ck_assert_uint_eq(recovered.last_index, 0);
    storage_close(storage);
    os_disk_free(os);
}
END_TEST

START_TEST(what_was_appended_is_there_before_and_after_a_restart)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, kinds[_i], &recovered);
    struct history *history = history_new();
    ck_assert_int_eq(history_vote(history, storage, 1, 2), 0);
    for (uint64_t index = 1; index <= 60; index++) {
        ck_assert_int_eq(
            history_entry(history, storage, index, 1 + index / 20, (uint32_t)(64 + index * 97)), 0);
        ck_assert_int_eq(history_flush(history, storage), 0);
        ck_assert_int_eq(history_collect(history, storage), 0);
    }
    ck_assert_int_eq(history_vote(history, storage, 9, UINT32_MAX), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, history->step_count);
    storage_close(storage);

    storage = fixture_open(os, kinds[_i], &recovered);
    const char *difference = history_difference(history, history->step_count, storage, &recovered);
    ck_assert_msg(difference == NULL, "%s", difference);
    ck_assert_uint_gt(recovered.segment_count, 4);
    ck_assert_uint_eq(recovered.torn_bytes, 0);
    free(recovered.runs);
    storage_close(storage);
    ck_assert_int_eq(os_disk_open_count(os), 0);
    history_free(history);
    os_disk_free(os);
}
END_TEST

static struct storage *reopen(struct os *os, struct storage *storage,
                              struct storage_recovered *recovered)
{
    free(recovered->runs);
    storage_close(storage);
    return fixture_open(os, STORAGE_FLUSH_SYNC, recovered);
}

START_TEST(what_has_committed_is_known_after_a_restart)
{
    struct os *os = os_disk_new(1);
    struct history *history = history_new();
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, STORAGE_FLUSH_SYNC, &recovered);
    struct storage_stats stats;

    ck_assert_uint_eq(recovered.committed, 0);
    for (uint64_t index = 1; index <= 5; index++)
        ck_assert_int_eq(history_entry(history, storage, index, 1, 100), 0);
    storage_note_committed(storage, 3);
    ck_assert_int_eq(history_flush(history, storage), 0);
    storage = reopen(os, storage, &recovered);
    ck_assert_uint_eq(recovered.committed, 0); /* no record has followed */

    storage_note_committed(storage, 3);
    ck_assert_int_eq(history_entry(history, storage, 6, 1, 100), 0);
    storage_note_committed(storage, 5);
    ck_assert_int_eq(history_flush(history, storage), 0);
    storage = reopen(os, storage, &recovered);
    ck_assert_uint_eq(recovered.committed, 3);

    fixture_prepare(history, storage);
    storage_note_committed(storage, 5);
    ck_assert(storage_prove(storage));
    storage_note_committed(storage, 6); /* known only now: it is worth another proof, */
    ck_assert(storage_prove(storage));
    ck_assert(storage_prove(storage)); /* and then no more */
    storage_stats(storage, &stats);
    ck_assert_uint_eq(stats.appended_bytes, 2 * STORAGE_BLOCK);
    storage = reopen(os, storage, &recovered);
    ck_assert_uint_eq(recovered.committed, 6);
    free(recovered.runs);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(a_vote_of_an_older_term_binds_nobody)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, kinds[_i], &recovered);
    struct history *history = history_new();
    ck_assert_int_eq(history_vote(history, storage, 3, 1), 0);
    ck_assert_int_eq(history_vote(history, storage, 5, 2), 0);
    ck_assert_int_eq(history_vote(history, storage, 4, 7), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    storage_close(storage);
    storage = fixture_open(os, kinds[_i], &recovered);
    ck_assert_uint_eq(recovered.term, 5);
    ck_assert_uint_eq(recovered.voted_for, 2);
    /* An entry of a later term, too, ends what was voted. */
    ck_assert_int_eq(history_entry(history, storage, 1, 6, 64), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    storage_close(storage);
    storage = fixture_open(os, kinds[_i], &recovered);
    ck_assert_uint_eq(recovered.term, 6);
    ck_assert_uint_eq(recovered.voted_for, UINT32_MAX);
    free(recovered.runs);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

/* -- Against a naive twin ------------------------------------------------------------------------ */

static uint64_t random_next(uint64_t *state)
{
    *state ^= *state << 13;
    *state ^= *state >> 7;
    *state ^= *state << 17;
    return *state >> 11;
}

static void compare_with_twin(const struct history *history, struct storage *storage,
                              uint64_t *state)
{
    static struct twin twin;
    twin_replay(history, history->step_count, &twin);
    uint64_t first = 1 + random_next(state) % twin.last;
    uint64_t last = first + random_next(state) % (twin.last - first + 1);
    uint64_t span = 0;
    for (uint64_t index = first; index <= last; index++)
        span += history->steps[twin.steps[index - 1]].size;
    ck_assert_uint_eq(storage_span(storage, first, last), span);
    ck_assert_uint_eq(storage_span(storage, first, first - 1), 0);
    uint64_t whole = storage_stretch(storage, first, twin.last);
    uint64_t rest = storage_stretch(storage, last + 1, twin.last);
    ck_assert_uint_eq(storage_stretch(storage, first, last) + rest, whole);
    ck_assert_uint_ge(whole - rest, span);
    for (uint64_t index = first; index <= last && index < first + 8; index++) {
        const struct step *step = &history->steps[twin.steps[index - 1]];
        struct entry entry;
        struct error error;
        ck_assert_int_eq(storage_entry(storage, index, &entry, &error), 0);
        ck_assert_uint_eq(entry.size, step->size);
        ck_assert_int_eq(memcmp(entry.bytes, step->bytes, step->size), 0);
        ck_assert_uint_eq(storage_chain(storage, index), step->chain);
        ck_assert_uint_eq(storage_size(storage, index), step->size);
    }
}

/* Many at once, from memory and from the file: all borrowed together. */
static void compare_run_with_twin(const struct history *history, struct storage *storage,
                                  uint64_t *state)
{
    static struct twin twin;
    twin_replay(history, history->step_count, &twin);
    struct entry entries[40];
    uint64_t first = 1 + random_next(state) % twin.last;
    uint32_t count = (uint32_t)(1 + random_next(state) % 40);
    if (count > twin.last - first + 1)
        count = (uint32_t)(twin.last - first + 1);
    struct error error;
    ck_assert_int_eq(storage_entries(storage, first, count, entries, &error), 0);
    for (uint32_t i = 0; i < count; i++) {
        const struct step *step = &history->steps[twin.steps[first - 1 + i]];
        ck_assert_uint_eq(entries[i].index, first + i);
        ck_assert_uint_eq(entries[i].size, step->size);
        ck_assert_int_eq(memcmp(entries[i].bytes, step->bytes, step->size), 0);
        ck_assert_ptr_eq(entries[i].payload, entries[i].bytes + ENTRY_HEADER_SIZE);
    }
}

static const struct {
    const char *name;
    uint64_t cache_bytes;
} caches[] = { { "no cache", 0 }, { "a little", 40000 }, { "all of it", 1 << 30 } };

START_TEST(appends_and_replacements_agree_with_a_naive_twin)
{
    uint64_t state = 88172645463325252u + (uint64_t)_i;
    struct os *os = os_disk_new(5);
    struct storage_options options = fixture_options(kinds[_i % 2]);
    options.cache_bytes = caches[_i % 3].cache_bytes;
    options.segment_bytes = 1 << 18;
    struct storage_recovered recovered;
    struct error error = { .text = "" };
    struct storage *storage = storage_open(os, &options, &recovered, &error);
    ck_assert_msg(storage != NULL, "%s", error.text);
    struct history *history = history_new();
    uint64_t term = 1, now = 0;
    for (int turn = 0; turn < 700 / (int)test_stride(); turn++) {
        uint64_t what = random_next(&state) % 10;
        uint64_t next = history->last + 1;
        if (what == 0)
            term++;
        if (what == 0 && history->last > 0)
            next =
                history->last + 1 - random_next(&state) % (history->last < 30 ? history->last : 30);
        if (what == 1)
            ck_assert_int_eq(history_vote(history, storage, ++term, (uint32_t)turn), 0);
        for (uint64_t count = 1 + random_next(&state) % 4; count > 0; count--, next++) {
            uint32_t size = (uint32_t)(ENTRY_HEADER_SIZE + random_next(&state) % 9000);
            ck_assert_int_eq(history_entry(history, storage, next, term, size), 0);
        }
        ck_assert_int_eq(history_flush(history, storage), 0);
        if (what > 3)
            ck_assert_int_eq(history_collect(history, storage), 0);
        while (what % 2 == 0 && storage_background(storage, ++now))
            continue;
        compare_with_twin(history, storage, &state);
        compare_run_with_twin(history, storage, &state);
        struct storage_stats stats;
        storage_stats(storage, &stats);
        ck_assert_uint_le(stats.cache_bytes, options.cache_bytes);
        ck_assert_uint_le(stats.flushes_in_flight, 2);
        if (turn % 100 != 99)
            continue;
        history_collect(history, storage);
        history_collect(history, storage);
        ck_assert_int_eq(history->acked_steps, history->step_count);
        storage_close(storage);
        storage = storage_open(os, &options, &recovered, &error);
        ck_assert_msg(storage != NULL, "%s", error.text);
        const char *difference =
            history_difference(history, history->step_count, storage, &recovered);
        ck_assert_msg(difference == NULL, "%s: %s", caches[_i % 3].name, difference);
        free(recovered.runs);
        recovered.runs = NULL;
    }
    storage_close(storage);
    ck_assert_int_eq(os_disk_open_count(os), 0);
    history_free(history);
    os_disk_free(os);
}
END_TEST

static size_t segment_size(struct os *os, uint64_t number)
{
    size_t size = 0;
    (void)os_disk_bytes(os, fixture_segment(number), &size);
    return size;
}

/* Of each size twice: what fits the usual segment just so, one byte more, and ten times as much. */
START_TEST(a_segment_is_as_large_as_its_entry_needs)
{
    const uint32_t usual = FIXTURE_SEGMENT_BYTES - 2 * STORAGE_BLOCK - 64;
    const uint32_t sizes[] = { usual, usual, usual + 1, usual + 1, 10 * usual, 10 * usual, 100 };
    const int count = sizeof sizes / sizeof sizes[0];
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, kinds[_i / 2], &recovered);
    struct history *history = history_new();
    for (int i = 0; i < count; i++) {
        if (_i % 2 == 1) /* who asks first, or does not */
            ck_assert(storage_room(storage, sizes[i], false));
        ck_assert_int_eq(history_entry(history, storage, (uint64_t)i + 1, 1, sizes[i]), 0);
    }
    ck_assert_int_eq(history_vote(history, storage, 2, 1), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    for (int i = 0; i < 10; i++)
        ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, count + 1);
    size_t largest = 0;
    for (uint64_t number = 1; segment_size(os, number) > 0; number++)
        if (segment_size(os, number) > largest)
            largest = segment_size(os, number);
    ck_assert_uint_ge(largest, 10 * usual);
    ck_assert_uint_le(largest, 10 * usual + 32 * STORAGE_BLOCK);
    storage_close(storage);
    storage = fixture_open(os, kinds[_i / 2], &recovered);
    const char *difference = history_difference(history, count + 1, storage, &recovered);
    ck_assert_msg(difference == NULL, "%s", difference);
    free(recovered.runs);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

/* Read back as what it was, by whoever wants to hold it too; from the file when it has been let go. */
START_TEST(an_entry_that_is_shared_is_held_and_not_copied)
{
    struct os *os = os_disk_new(1);
    struct storage_options options = fixture_options(kinds[_i]);
    options.cache_bytes = 0;
    struct storage_recovered recovered;
    struct storage *storage = storage_open(os, &options, &recovered, NULL);
    ck_assert_ptr_nonnull(storage);
    const uint32_t size = 300000;
    struct shared *shared[3];
    uint64_t chain = 0, seq = 0;
    int code;
    for (uint64_t i = 0; i < 3; i++) {
        struct entry entry = {
            .kind = ENTRY_COMMANDS, .term = 1, .index = i + 1, .count = 1, .size = size
        };
        shared[i] = shared_new(os, size);
        ck_assert_ptr_nonnull(shared[i]);
        memset(shared[i]->bytes, (int)i, size);
        entry_seal(shared[i]->bytes, chain, &entry, NULL);
        chain = entry.chain;
        entry.shared = shared[i];
        ck_assert_int_eq(storage_append(storage, &entry), 0);
        ck_assert_uint_eq(shared[i]->holders, 2);
        ck_assert_int_eq(storage_flush(storage, i + 1), 0);
        while (!storage_done(storage, &seq, &code))
            ck_assert_int_eq(code, 0);
    }
    /* The newest stays, however little may be kept: it is about to be applied. */
    ck_assert_uint_eq(shared[0]->holders + shared[1]->holders, 2);
    ck_assert_uint_eq(shared[2]->holders, 2);
    for (uint64_t i = 0; i < 3; i++) {
        struct entry entry;
        ck_assert_int_eq(storage_entry(storage, i + 1, &entry, NULL), 0);
        ck_assert_int_eq(memcmp(entry.bytes, shared[i]->bytes, size), 0);
        ck_assert_ptr_eq(entry.shared, i == 2 ? shared[2] : NULL);
        const uint8_t *piece;
        ck_assert_int_eq(storage_piece(storage, i + 1, 100001, 70000, &piece, NULL), 0);
        ck_assert_int_eq(memcmp(piece, shared[i]->bytes + 100001, 70000), 0);
    }
    storage_close(storage);
    for (int i = 0; i < 3; i++) {
        ck_assert_uint_eq(shared[i]->holders, 1);
        shared_drop(shared[i]);
    }
    os_disk_free(os);
}
END_TEST

/* The one limit is that of the format. */
START_TEST(an_entry_beyond_the_largest_is_refused_and_nothing_has_happened)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, kinds[_i], &recovered);
    const struct entry entry = { .index = 1, .term = 1, .size = ENTRY_SIZE_MAX + 1 };
    ck_assert_int_eq(storage_append(storage, &entry), -EFBIG);
    ck_assert_int_eq(storage_error(storage), 0);
    struct storage_stats stats;
    storage_stats(storage, &stats);
    ck_assert_uint_eq(stats.appended_bytes, 0);
    storage_close(storage);
    os_disk_free(os);
}
END_TEST

struct progress {
    int calls;
    uint64_t bytes, of;
};

static void note_progress(void *context, uint64_t bytes, uint64_t of)
{
    struct progress *progress = context;
    ck_assert_uint_gt(bytes, progress->bytes);
    ck_assert_uint_lt(bytes, of);
    *progress = (struct progress){ progress->calls + 1, bytes, of };
}

START_TEST(a_start_says_behind_each_segment_how_far_it_is)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, STORAGE_FLUSH_SYNC, &recovered);
    struct history *history = history_new();
    for (uint64_t index = 1; index <= 5; index++) /* a segment each */
        ck_assert_int_eq(
            history_entry(history, storage, index, 1, FIXTURE_SEGMENT_BYTES - 3 * STORAGE_BLOCK),
            0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    storage_close(storage);

    struct progress progress = { 0 };
    struct storage_options options = fixture_options(STORAGE_FLUSH_SYNC);
    options.on_progress = note_progress;
    options.progress_context = &progress;
    storage = storage_open(os, &options, &recovered, NULL);
    ck_assert_ptr_nonnull(storage);
    ck_assert_uint_eq(recovered.last_index, 5);
    ck_assert_int_ge(progress.calls, 4);
    ck_assert_uint_eq(progress.of % FIXTURE_SEGMENT_BYTES, 0);
    free(recovered.runs);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(a_new_segment_size_holds_for_new_segments)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct history *history = history_new();
    static const uint32_t sizes[] = { 65536, 262144, 131072, 65536 };
    for (int i = 0; i < 4; i++) {
        struct storage_options options = fixture_options(STORAGE_FLUSH_AIO);
        options.segment_bytes = sizes[i];
        struct error error = { .text = "" };
        struct storage *storage = storage_open(os, &options, &recovered, &error);
        ck_assert_msg(storage != NULL, "%s", error.text);
        const char *difference =
            history_difference(history, history->step_count, storage, &recovered);
        ck_assert_msg(difference == NULL, "%d: %s", i, difference);
        free(recovered.runs);
        for (int entry = 0; entry < 5; entry++)
            ck_assert_int_eq(history_entry(history, storage, history->last + 1, 1,
                                           sizes[i] - 2 * STORAGE_BLOCK - 64),
                             0);
        ck_assert_int_eq(history_flush(history, storage), 0);
        storage_close(storage);
    }
    size_t size;
    ck_assert(os_disk_bytes(os, fixture_segment(1), &size) != NULL);
    ck_assert_uint_eq(size, 65536);
    ck_assert(os_disk_bytes(os, fixture_segment(9), &size) != NULL);
    ck_assert_uint_eq(size, 262144);
    history_free(history);
    os_disk_free(os);
}
END_TEST

/* -- What it costs ------------------------------------------------------------------------------- */

START_TEST(a_turn_costs_one_write_and_one_flush)
{
    struct os *os = os_disk_new(1);
    struct storage_options options = fixture_options(kinds[_i]);
    options.segment_bytes = 1 << 20;
    struct storage_recovered recovered;
    struct storage *storage = storage_open(os, &options, &recovered, NULL);
    ck_assert(storage != NULL);
    struct history *history = history_new();
    fixture_prepare(history, storage);
    for (int turn = 1; turn <= 50; turn++) {
        uint64_t writes = os_disk_count(os, OS_DISK_PWRITEV);
        uint64_t all = os_disk_count_all(os);
        if (turn % 10 == 0)
            ck_assert_int_eq(history_vote(history, storage, (uint64_t)turn, 1), 0);
        for (int entry = 0; entry < 1 + turn % 3; entry++)
            ck_assert_int_eq(
                history_entry(history, storage, history->last + 1, (uint64_t)turn, 500), 0);
        ck_assert_int_eq(history_flush(history, storage), 0);
        ck_assert_uint_eq(os_disk_count(os, OS_DISK_PWRITEV) - writes, 1);
        ck_assert_uint_eq(os_disk_count_all(os) - all, 2);
        ck_assert_int_eq(history_collect(history, storage), 0);
        ck_assert_int_eq(history->acked_steps, history->step_count);
        ck_assert_uint_eq(os_disk_count_all(os) - all, _i == 0 ? 3 : 2);
        ck_assert(!storage_background(storage, 1));
        /* Nothing under way: looking costs nothing. */
        ck_assert_int_eq(history_collect(history, storage), 0);
        ck_assert_uint_eq(os_disk_count_all(os) - all, _i == 0 ? 3 : 2);
    }
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

static uint64_t size_of(struct os *os, const char *path)
{
    size_t size = 0;
    (void)os_disk_bytes(os, path, &size);
    return size;
}

/* A flush of the log waits for what the disk writes meanwhile: so zeros come in small pieces, and no faster than they
 * are needed. */
START_TEST(the_next_segment_is_filled_as_the_log_grows)
{
    const uint64_t segment = 8 << 20, entry = 64 << 10, ahead = 3 << 20;
    struct os *os = os_disk_new(1);
    struct storage_options options = fixture_options(STORAGE_FLUSH_SYNC);
    options.segment_bytes = (uint32_t)segment;
    struct storage_recovered recovered;
    struct storage *storage = storage_open(os, &options, &recovered, NULL);
    ck_assert(storage != NULL);
    struct history *history = history_new();
    for (uint64_t grown = 0; grown < segment / 2; grown += entry) {
        fixture_prepare(history, storage);
        ck_assert(size_of(os, fixture_spare(2)) <= ahead + 2 * grown);
        ck_assert_int_eq(
            history_entry(history, storage, history->last + 1, 1, (uint32_t)entry - 64), 0);
        ck_assert_int_eq(history_flush(history, storage), 0);
        uint64_t written = os_disk_written(os);
        (void)storage_background(storage, 1);
        ck_assert_uint_le(os_disk_written(os) - written, 512 << 10);
    }
    fixture_prepare(history, storage);
    ck_assert_uint_eq(size_of(os, fixture_segment(2)), segment);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(reading_the_log_through_takes_few_reads)
{
    struct os *os = os_disk_new(1);
    struct storage_options options = fixture_options(STORAGE_FLUSH_SYNC);
    options.segment_bytes = 1 << 20;
    options.cache_bytes = 0;
    struct storage_recovered recovered;
    struct storage *storage = storage_open(os, &options, &recovered, NULL);
    struct history *history = history_new();
    for (uint64_t index = 1; index <= 1000; index++)
        ck_assert_int_eq(history_entry(history, storage, index, 1, 200), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    uint64_t reads = os_disk_count(os, OS_DISK_PREAD);
    struct entry entry;
    for (uint64_t index = 1; index <= 1000; index++)
        ck_assert_int_eq(storage_entry(storage, index, &entry, NULL), 0);
    /* 4 MB in pieces of half a megabyte, cut at the ends of four segments. */
    ck_assert_uint_le(os_disk_count(os, OS_DISK_PREAD) - reads, 16);
    /* Jumping about costs one read each, and no more bytes than the record. */
    reads = os_disk_count(os, OS_DISK_PREAD);
    for (uint64_t index = 1000; index >= 500; index -= 7)
        ck_assert_int_eq(storage_entry(storage, index, &entry, NULL), 0);
    ck_assert_uint_le(os_disk_count(os, OS_DISK_PREAD) - reads, 72);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(descriptors_do_not_grow_with_the_log)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage_options options = fixture_options(kinds[_i]);
    options.cache_bytes = 0;
    struct storage *storage = storage_open(os, &options, &recovered, NULL);
    struct history *history = history_new();
    for (uint64_t index = 1; index <= 160; index++) {
        ck_assert_int_eq(history_entry(history, storage, index, 1, 9000), 0);
        ck_assert_int_eq(history_flush(history, storage), 0);
        ck_assert_int_eq(history_collect(history, storage), 0);
        struct entry entry;
        ck_assert_int_eq(storage_entry(storage, 1 + index * 7 % index, &entry, NULL), 0);
        ck_assert_int_eq(storage_entry(storage, 1 + index * 5 % index, &entry, NULL), 0);
        ck_assert_int_le(os_disk_open_count(os), 10);
    }
    struct storage_stats stats;
    storage_stats(storage, &stats);
    ck_assert_uint_ge(stats.segments, 30);
    ck_assert_uint_eq(stats.log_bytes, stats.segments * FIXTURE_SEGMENT_BYTES);
    storage_close(storage);
    ck_assert_int_eq(os_disk_open_count(os), 0);
    history_free(history);
    os_disk_free(os);
}
END_TEST

/* -- Reading back ------------------------------------------------------------------------------- */

START_TEST(an_entry_that_has_changed_on_disk_is_not_given_out)
{
    struct os *os = os_disk_new(1);
    struct storage_options options = fixture_options(STORAGE_FLUSH_SYNC);
    options.cache_bytes = 0;
    struct storage_recovered recovered;
    struct storage *storage = storage_open(os, &options, &recovered, NULL);
    struct history *history = history_new();
    for (uint64_t index = 1; index <= 3; index++)
        ck_assert_int_eq(history_entry(history, storage, index, 1, 300), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    struct error error = { .text = "" };
    struct entry entry;
    ck_assert_int_eq(storage_entry(storage, 3, &entry, &error), 0);
    entry.index = 77;
    os_disk_fail(os, OS_DISK_PREAD, 1, -EIO);
    ck_assert_int_eq(storage_entry(storage, 2, &entry, &error), -EIO);
    ck_assert_ptr_nonnull(strstr(error.text, "0000000000000001.segment' offset 8192"));
    ck_assert_uint_eq(entry.index, 77);
    for (size_t at = 8192; at < 8192 + 364; at++) {
        uint8_t *bytes = os_disk_bytes(os, fixture_segment(1), NULL);
        bytes[at] ^= 0x10;
        ck_assert_int_eq(storage_entry(storage, 2, &entry, &error), -EBADMSG);
        ck_assert_ptr_nonnull(strstr(error.text, "0000000000000001.segment' offset 8192"));
        ck_assert_uint_eq(entry.index, 77);
        bytes[at] ^= 0x10;
        /* Another record, so that the piece in memory is not this one. */
        struct entry other;
        ck_assert_int_eq(storage_entry(storage, 1, &other, &error), 0);
        ck_assert_int_eq(storage_entry(storage, 3, &other, &error), 0);
    }
    ck_assert_int_eq(storage_entry(storage, 2, &entry, &error), 0);
    /* The content of another entry of this size in this one's frame. */
    uint8_t *bytes = os_disk_bytes(os, fixture_segment(1), NULL);
    memcpy(bytes + 8192 + 64, bytes + 4096 + 64, 300);
    ck_assert_int_eq(storage_entry(storage, 1, &entry, &error), 0);
    ck_assert_int_eq(storage_entry(storage, 3, &entry, &error), 0);
    ck_assert_int_eq(storage_entry(storage, 2, &entry, &error), -EBADMSG);
    /* The record of another entry, whole, in this one's place: misdirected. */
    memcpy(bytes + 8192, bytes + 4096, 4096);
    ck_assert_int_eq(storage_entry(storage, 1, &entry, &error), 0);
    ck_assert_int_eq(storage_entry(storage, 3, &entry, &error), 0);
    ck_assert_int_eq(storage_entry(storage, 2, &entry, &error), -EBADMSG);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(an_entry_that_has_changed_in_memory_is_not_given_out)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, STORAGE_FLUSH_SYNC, &recovered);
    struct history *history = history_new();
    struct error error = { .text = "" };
    struct entry entry;

    ck_assert_int_eq(history_entry(history, storage, 1, 1, 300), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    ck_assert_int_eq(storage_entry(storage, 1, &entry, &error), 0);
    uint8_t *byte = (uint8_t *)(uintptr_t)entry.payload;
    *byte ^= 0x10;
    ck_assert_int_eq(storage_entry(storage, 1, &entry, &error), -EBADMSG);
    ck_assert_ptr_nonnull(strstr(error.text, "entry 1 has changed in this process's memory"));
    *byte ^= 0x10;
    ck_assert_int_eq(storage_entry(storage, 1, &entry, &error), 0);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

/* -- Flushes ------------------------------------------------------------------------------------- */

START_TEST(flushes_count_in_the_order_of_the_stream)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, STORAGE_FLUSH_AIO, &recovered);
    struct history *history = history_new();
    ck_assert_int_eq(history_entry(history, storage, 1, 1, 100), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, 1);
    os_disk_hold_flushes(os, true);

    for (uint64_t index = 2; index <= 6; index++) {
        ck_assert_int_eq(history_entry(history, storage, index, 1, 100), 0);
        ck_assert_int_eq(history_flush(history, storage), 0);
        ck_assert_int_eq(os_disk_held(os), index < 3 ? 1 : 2); /* two, and no more */
    }
    os_disk_finish(os, 1, 0); /* the later one is done first */
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, 1);
    os_disk_finish(os, 0, 0);
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, 3);
    ck_assert_int_eq(os_disk_held(os), 1); /* the three that waited share one */
    os_disk_finish(os, 0, 0);
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, 6);
    ck_assert_int_eq(os_disk_held(os), 0);

    /* Nothing new, and asked for all the same: it comes back by a flush, so somebody is woken. */
    ck_assert_int_eq(history_flush(history, storage), 0);
    ck_assert_int_eq(os_disk_held(os), 1);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(a_turn_across_segments_waits_for_each_of_them)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, STORAGE_FLUSH_AIO, &recovered);
    struct history *history = history_new();
    os_disk_hold_flushes(os, true);
    for (uint64_t index = 1; index <= 12; index++)
        ck_assert_int_eq(history_entry(history, storage, index, 1, 16000), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    struct storage_stats stats;
    storage_stats(storage, &stats);
    ck_assert_uint_ge(stats.segments, 4);
    ck_assert_int_eq(os_disk_held(os), 3); /* the probe of the queue, and two of ours */
    os_disk_finish(os, 0, 0);
    int flushes = 0;
    while (os_disk_held(os) > 0) {
        ck_assert_int_eq(history->acked_steps, 0);
        os_disk_finish(os, 0, 0);
        flushes++;
        ck_assert_int_eq(history_collect(history, storage), 0);
    }
    ck_assert_int_eq(history->acked_steps, 12);
    ck_assert_int_eq(flushes, 4);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

/* A segment that is finished in haste, with a flush of the background under way: whatever comes of
 * that one, comes before anything in the segment counts. */
START_TEST(haste_does_not_forget_a_flush_under_way)
{
    struct os *os = os_disk_new(1);
    struct storage_options options = fixture_options(STORAGE_FLUSH_AIO);
    options.segment_bytes = 131072;
    struct storage_recovered recovered;
    struct storage *storage = storage_open(os, &options, &recovered, NULL);
    struct history *history = history_new();
    ck_assert_int_eq(history_collect(history, storage), 0);
    os_disk_hold_flushes(os, true);
    while (storage_background(storage, 1))
        continue;
    ck_assert_int_eq(os_disk_held(os), 1);
    /* Two segments in haste: the first one is the one whose flush is under way. */
    for (uint64_t index = 1; index <= 17; index++)
        ck_assert_int_eq(history_entry(history, storage, index, 1, 16000), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    while (os_disk_held(os) > 1) {
        os_disk_finish(os, 1, 0);
        ck_assert_int_eq(history_collect(history, storage), 0);
    }
    ck_assert_int_eq(history->acked_steps, 0);
    os_disk_finish(os, 0, _i == 0 ? 0 : -EIO);
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(history_collect(history, storage), _i == 0 ? 0 : -EIO);
        if (os_disk_held(os) > 0)
            os_disk_finish(os, 0, 0);
    }
    ck_assert_int_eq(history->acked_steps, _i == 0 ? 17 : 0);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(a_failed_flush_is_final)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, kinds[_i], &recovered);
    struct history *history = history_new();
    ck_assert_int_eq(history_entry(history, storage, 1, 1, 100), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    ck_assert_int_eq(history_collect(history, storage), 0);

    os_disk_hold_flushes(os, true);
    os_disk_fail(os, OS_DISK_FDATASYNC, 1, -EIO);
    ck_assert_int_eq(history_entry(history, storage, 2, 1, 100), 0);
    int code = history_flush(history, storage);
    ck_assert_int_eq(code, _i == 0 ? 0 : -EIO);
    if (_i == 0) {
        ck_assert_int_eq(history_entry(history, storage, 3, 1, 100), 0);
        ck_assert_int_eq(history_flush(history, storage), 0);
        os_disk_finish(os, 0, -EIO);
        os_disk_finish(os, 0, 0); /* the next one says that all is well: it is not */
    }
    ck_assert_int_eq(history_collect(history, storage), -EIO);
    ck_assert_int_eq(history->acked_steps, 1);
    uint64_t flushes =
        os_disk_count(os, OS_DISK_FDATASYNC) + os_disk_count(os, OS_DISK_FLUSH_START);
    ck_assert_int_eq(storage_vote(storage, 5, 1), -EIO);
    ck_assert_int_eq(storage_flush(storage, 9), -EIO);
    ck_assert_int_eq(history_collect(history, storage), -EIO);
    ck_assert(!storage_background(storage, 1));
    ck_assert(!storage_room(storage, 100, true));
    ck_assert_uint_eq(os_disk_count(os, OS_DISK_FDATASYNC) + os_disk_count(os, OS_DISK_FLUSH_START),
                      flushes);
    ck_assert_int_eq(history->acked_steps, 1);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(a_failed_write_is_final)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, STORAGE_FLUSH_SYNC, &recovered);
    struct history *history = history_new();
    ck_assert_int_eq(history_entry(history, storage, 1, 1, 100), 0);
    os_disk_fail(os, OS_DISK_PWRITEV, 1, -EIO);
    ck_assert_int_eq(history_flush(history, storage), -EIO);
    ck_assert_int_eq(history_flush(history, storage), -EIO);
    ck_assert_int_eq(history_collect(history, storage), -EIO);
    ck_assert_int_eq(history->acked_steps, 0);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(short_writes_are_continued)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    os_disk_write_max(os, 777);
    struct storage *storage = fixture_open(os, kinds[_i], &recovered);
    struct history *history = history_new();
    for (uint64_t index = 1; index <= 20; index++) {
        ck_assert_int_eq(history_entry(history, storage, index, 1, (uint32_t)(64 + index * 401)),
                         0);
        if (index % 2 == 0)
            ck_assert_int_eq(history_flush(history, storage), 0);
        ck_assert_int_eq(history_collect(history, storage), 0);
    }
    storage_close(storage);
    struct os *after = os_disk_crash(os, NULL, NULL, 0, 0);
    storage = fixture_open(after, kinds[_i], &recovered);
    const char *difference = history_difference(history, 20, storage, &recovered);
    ck_assert_msg(difference == NULL, "%s (last index %" PRIu64 ") %s", difference,
                  recovered.last_index, recovered.torn_at);
    free(recovered.runs);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
    os_disk_free(after);
}
END_TEST

static bool keep_all(void *context, size_t sector)
{
    (void)context, (void)sector;
    return true;
}

/* What a power cut leaves now: the first entry, which was acknowledged, and the others whole or not at all. */
static uint64_t last_after_cut(const struct os *os, const struct history *history, bool keeps)
{
    struct os *after = os_disk_crash(os, keeps ? keep_all : NULL, NULL, UINT64_MAX, 0);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(after, STORAGE_FLUSH_AIO, &recovered);
    const char *difference =
        history_difference(history, (int)recovered.last_index, storage, &recovered);
    ck_assert_msg(difference == NULL, "%s (last index %" PRIu64 ") %s", difference,
                  recovered.last_index, recovered.torn_at);
    ck_assert(!recovered.barred);
    uint64_t last_index = recovered.last_index;
    free(recovered.runs);
    storage_close(storage);
    os_disk_free(after);
    return last_index;
}

static void count_breath(void *context)
{
    ++*(int *)context;
}

START_TEST(a_large_entry_is_flushed_and_read_between_breaths)
{
    enum { MIBS = 6 };
    struct os *os = os_disk_new(1);
    struct storage_options options = fixture_options(STORAGE_FLUSH_SYNC);
    struct storage_recovered recovered;
    struct history *history = history_new();
    struct error error;
    struct entry entry;
    int breaths = 0;

    options.steps = (struct steps){ count_breath, &breaths, 1024, 1024 };
    struct storage *storage = storage_open(os, &options, &recovered, &error);
    ck_assert_ptr_nonnull(storage);
    free(recovered.runs);
    ck_assert_int_eq(history_entry(history, storage, 1, 1, MIBS << 20), 0);
    breaths = 0;
    ck_assert_int_eq(history_flush(history, storage), 0);
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, 1);
    ck_assert_int_ge(breaths, MIBS / 2);
    storage_close(storage);

    storage = storage_open(os, &options, &recovered, &error);
    ck_assert_ptr_nonnull(storage);
    breaths = 0;
    ck_assert_int_eq(storage_entry(storage, 1, &entry, &error), 0);
    ck_assert_int_ge(breaths, 2 * MIBS - 1); /* to read, and to check */
    ck_assert_ptr_null(history_difference(history, 1, storage, &recovered));
    free(recovered.runs);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(a_large_entry_is_written_in_slices)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, STORAGE_FLUSH_AIO, &recovered);
    struct history *history = history_new();
    int slices = 0, code = 0;
    uint64_t seq = 0;
    ck_assert_int_eq(history_entry(history, storage, 1, 1, 100), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history_entry(history, storage, 2, 1, 9 << 20), 0);
    ck_assert_int_eq(history_entry(history, storage, 3, 1, 100), 0);
    for (code = storage_flush(storage, 99); !storage_done(storage, &seq, &code); slices++) {
        ck_assert_int_eq(code, 0);
        ck_assert_uint_eq(last_after_cut(os, history, false), 1);
        uint64_t last = last_after_cut(os, history, true);
        ck_assert(last == 1 || last == 3);
    }
    ck_assert_uint_eq(seq, 99);
    ck_assert_int_ge(slices, 3);
    ck_assert_uint_eq(last_after_cut(os, history, false), 3);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(without_a_queue_flushes_are_inline)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    /* The queue is not to be had; or it is, and refuses this file system. */
    os_disk_fail(os, _i == 0 ? OS_DISK_FLUSH_OPEN : OS_DISK_FLUSH_START, 1,
                 _i == 0 ? -ENOSYS : -EINVAL);
    struct storage *storage = fixture_open(os, STORAGE_FLUSH_AIO, &recovered);
    ck_assert_str_eq(storage_flush_name(storage), "sync");
    ck_assert_int_eq(storage_fd(storage), -1);
    struct history *history = history_new();
    ck_assert_int_eq(history_entry(history, storage, 1, 1, 100), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, 1);
    storage_close(storage);
    ck_assert_int_eq(os_disk_open_count(os), 0);
    history_free(history);
    os_disk_free(os);
}
END_TEST

START_TEST(a_busy_queue_is_asked_again)
{
    struct os *os = os_disk_new(1);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(os, STORAGE_FLUSH_AIO, &recovered);
    struct history *history = history_new();
    ck_assert_int_eq(history_entry(history, storage, 1, 1, 100), 0);
    os_disk_hold_flushes(os, true);
    ck_assert_int_eq(history_flush(history, storage), 0);
    ck_assert_int_eq(history_entry(history, storage, 2, 1, 100), 0);
    os_disk_fail(os, OS_DISK_FLUSH_START, 1, -EAGAIN);
    ck_assert_int_eq(history_flush(history, storage), 0);
    os_disk_hold_flushes(os, false);
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, 1);
    ck_assert_int_eq(history_collect(history, storage), 0);
    ck_assert_int_eq(history->acked_steps, 2);
    storage_close(storage);
    history_free(history);
    os_disk_free(os);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("storage");
    TCase *tcase = tcase_create("log");
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, a_fresh_directory_is_empty_and_says_so, 0, 2);
    tcase_add_loop_test(tcase, what_was_appended_is_there_before_and_after_a_restart, 0, 2);
    tcase_add_test(tcase, what_has_committed_is_known_after_a_restart);
    tcase_add_loop_test(tcase, a_vote_of_an_older_term_binds_nobody, 0, 2);
    tcase_add_loop_test(tcase, appends_and_replacements_agree_with_a_naive_twin, 0, 6);
    tcase_add_loop_test(tcase, a_segment_is_as_large_as_its_entry_needs, 0, 4);
    tcase_add_loop_test(tcase, an_entry_that_is_shared_is_held_and_not_copied, 0, 2);
    tcase_add_loop_test(tcase, an_entry_beyond_the_largest_is_refused_and_nothing_has_happened, 0,
                        2);
    tcase_add_test(tcase, a_start_says_behind_each_segment_how_far_it_is);
    tcase_add_test(tcase, a_new_segment_size_holds_for_new_segments);
    tcase_add_loop_test(tcase, a_turn_costs_one_write_and_one_flush, 0, 2);
    tcase_add_test(tcase, the_next_segment_is_filled_as_the_log_grows);
    tcase_add_test(tcase, reading_the_log_through_takes_few_reads);
    tcase_add_loop_test(tcase, descriptors_do_not_grow_with_the_log, 0, 2);
    tcase_add_test(tcase, an_entry_that_has_changed_on_disk_is_not_given_out);
    tcase_add_test(tcase, an_entry_that_has_changed_in_memory_is_not_given_out);
    tcase_add_test(tcase, flushes_count_in_the_order_of_the_stream);
    tcase_add_test(tcase, a_turn_across_segments_waits_for_each_of_them);
    tcase_add_loop_test(tcase, haste_does_not_forget_a_flush_under_way, 0, 2);
    tcase_add_loop_test(tcase, a_failed_flush_is_final, 0, 2);
    tcase_add_test(tcase, a_failed_write_is_final);
    tcase_add_loop_test(tcase, short_writes_are_continued, 0, 2);
    tcase_add_test(tcase, a_large_entry_is_written_in_slices);
    tcase_add_test(tcase, a_large_entry_is_flushed_and_read_between_breaths);
    tcase_add_loop_test(tcase, without_a_queue_flushes_are_inline, 0, 2);
    tcase_add_test(tcase, a_busy_queue_is_asked_again);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
