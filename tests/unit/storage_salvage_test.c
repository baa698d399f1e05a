/* Reading what is left of a directory: all that is whole, wherever the damage is; and nothing changes. */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/storage/identity.h"
#include "server/storage/log/format.h"
#include "tests/unit/storage_fixture.h"

#define LAST_INDEX 50
#define SNAPSHOT_INDEX 30

struct subject {
    struct os *os;
    struct history *history;
    struct storage *storage;
    struct storage_recovered recovered;
    struct error error;
};

/* Entries in several segments, each flushed by itself, and a snapshot of some of them. */
static struct subject subject_new(bool is_compacted)
{
    struct subject subject = { .os = os_disk_new(12), .history = history_new() };
    struct history *history = subject.history;
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(subject.os, STORAGE_FLUSH_SYNC, &recovered);
    for (uint64_t index = 1; index <= LAST_INDEX; index++) {
        ck_assert_int_eq(history_entry(history, storage, index, 1 + index / 40, 200), 0);
        ck_assert_int_eq(history_flush(history, storage), 0);
        fixture_prepare(history, storage);
    }
    ck_assert_int_eq(fixture_save(history, storage, SNAPSHOT_INDEX), SNAPSHOT_SAVED);
    if (is_compacted) {
        history_compact(history, storage, SNAPSHOT_INDEX - 2);
        fixture_prepare(history, storage);
    }
    ck_assert_int_eq(history_vote(history, storage, 4, 3), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    storage_close(storage);
    if (is_compacted) /* a spare, which would still tell all */
        os_disk_remove(subject.os, fixture_segment(1));
    os_disk_settle(subject.os);
    return subject;
}

static void subject_free(struct subject *subject)
{
    history_free(subject->history);
    os_disk_free(subject->os);
}

static uint64_t changes(const struct os *os)
{
    static const enum os_disk_call changing[] = {
        OS_DISK_PWRITEV, OS_DISK_TRUNCATE, OS_DISK_FDATASYNC, OS_DISK_RENAME,
        OS_DISK_UNLINK,  OS_DISK_MKDIR,    OS_DISK_SYNC_DIR,  OS_DISK_LINK,
    };
    uint64_t count = os_disk_dirty_names(os);
    for (size_t i = 0; i < sizeof changing / sizeof changing[0]; i++)
        count += os_disk_count(os, changing[i]);
    return count;
}

static void leave(struct subject *subject)
{
    storage_close(subject->storage);
    free(subject->recovered.runs);
    subject->storage = NULL;
    subject->recovered = (struct storage_recovered){ 0 };
}

static bool salvage(struct subject *subject)
{
    const struct storage_options options = { .path = FIXTURE_DIRECTORY };
    struct identity identity;
    uint64_t before = changes(subject->os);
    subject->storage = storage_open_to_read(subject->os, &options, &identity, &subject->recovered,
                                            &subject->error);
    DEMAND(changes(subject->os) == before, "something was changed");
    DEMAND(subject->storage == NULL || identity.node == FIXTURE_NODE, "another node");
    return subject->storage != NULL;
}

/* Snapshot and log have all up to `last`, as it was written. */
static void has_all(struct subject *subject, uint64_t last)
{
    const struct storage_recovered *recovered = &subject->recovered;
    const struct storage_snapshot *snapshot = &recovered->snapshot;
    DEMAND(storage_last(recovered).index == last, "up to %u, not %u", (unsigned)last,
           (unsigned)recovered->last_index);
    DEMAND(recovered->base.index <= snapshot->index, "a gap");
    if (snapshot->index != 0)
        DEMAND(fixture_snapshot_difference(subject->storage, SNAPSHOT_NEWEST, snapshot->index) ==
                   NULL,
               "another snapshot");
    for (uint64_t index = recovered->first_index; index <= last; index++) {
        const struct step *step = &subject->history->steps[index - 1];
        struct entry entry;
        int code = storage_entry(subject->storage, index, &entry, &subject->error);
        DEMAND(code == 0 && entry.size == step->size &&
                   memcmp(entry.bytes, step->bytes, step->size) == 0,
               "entry %u is another", (unsigned)index);
    }
}

static void says(const char *text, const char *words)
{
    ck_assert_msg(strstr(text, words) != NULL, "'%s' is not in: %s", words, text);
}

START_TEST(an_intact_directory_is_read_whole)
{
    for (int is_compacted = 0; is_compacted < 2; is_compacted++) {
        struct subject subject = subject_new(is_compacted);
        ck_assert_msg(salvage(&subject), "%s", subject.error.text);
        has_all(&subject, LAST_INDEX);
        ck_assert_uint_eq(storage_last(&subject.recovered).term, 2);
        ck_assert_str_eq(subject.recovered.damage, "");
        ck_assert_str_eq(subject.recovered.skipped, "");
        ck_assert_str_eq(subject.recovered.dropped, "");
        leave(&subject);
        subject_free(&subject);
    }
}
END_TEST

/* The index of the entry whose record stands in this block; 0: none does. */
static uint64_t entry_at(const uint8_t *segment, size_t offset)
{
    struct format_segment header;
    struct format_frame frame;
    uint64_t found;
    if (offset == 0 || format_header_decode(segment, &header, &found) != FORMAT_HEADER_GOOD ||
        format_frame_decode(segment + offset, header.salt, header.start + offset, &frame) !=
            FORMAT_PLACE_FRAME ||
        frame.type != FORMAT_ENTRY)
        return 0;
    return load_u64(segment + offset + FORMAT_FRAME_SIZE + 24);
}

typedef void spoil_block(struct os *os, const char *path, size_t offset);

static void flip_frame(struct os *os, const char *path, size_t offset)
{
    os_disk_bytes(os, path, NULL)[offset + 20] ^= 1;
}

static void flip_content(struct os *os, const char *path, size_t offset)
{
    os_disk_bytes(os, path, NULL)[offset + FORMAT_FRAME_SIZE + 100] ^= 1;
}

static void flip_entry(struct os *os, uint64_t index)
{
    for (uint64_t number = 1; os_disk_exists(os, fixture_segment(number)); number++)
        for (size_t offset = 0; offset < FIXTURE_SEGMENT_BYTES; offset += STORAGE_BLOCK)
            if (entry_at(os_disk_bytes(os, fixture_segment(number), NULL), offset) == index)
                flip_frame(os, fixture_segment(number), offset);
    os_disk_settle(os);
}

static void make_unreadable(struct os *os, const char *path, size_t offset)
{
    os_disk_spoil(os, path, offset);
}

/* Any one block: what stands before it is there, and if the snapshot covers it, all that stands after it, too. */
START_TEST(a_damaged_block_costs_what_follows_it_and_no_snapshot_covers)
{
    static spoil_block *const ways[] = { flip_frame, flip_content, make_unreadable };
    spoil_block *spoil = ways[_i % 3];
    struct subject subject = subject_new(_i / 3 == 1);
    struct os *os = subject.os;
    int covered = 0, cut = 0;
    for (uint64_t number = 1; number < 8; number++) {
        size_t size;
        const char *path = fixture_segment(number);
        const uint8_t *bytes = os_disk_bytes(os, path, &size);
        for (size_t offset = STORAGE_BLOCK; bytes != NULL && offset < size;
             offset += STORAGE_BLOCK) {
            uint64_t index = entry_at(bytes, offset);
            if (index == 0)
                continue;
            subject.os = os_disk_kill(os);
            spoil(subject.os, path, offset);
            os_disk_settle(subject.os);
            DEMAND(salvage(&subject), "entry %u: %s", (unsigned)index, subject.error.text);
            has_all(&subject, index <= SNAPSHOT_INDEX ? LAST_INDEX : index - 1);
            DEMAND((subject.recovered.damage[0] != '\0') == (index > SNAPSHOT_INDEX),
                   "entry %u: '%s'", (unsigned)index, subject.recovered.damage);
            covered += index <= SNAPSHOT_INDEX;
            cut += index > SNAPSHOT_INDEX;
            leave(&subject);
            os_disk_free(subject.os);
        }
    }
    subject.os = os;
    ck_assert_int_gt(covered, 0);
    ck_assert_int_eq(cut, LAST_INDEX - SNAPSHOT_INDEX);
    subject_free(&subject);
}
END_TEST

START_TEST(a_damaged_snapshot_is_not_needed_where_the_log_begins_with_entry_1)
{
    struct subject subject = subject_new(false);
    os_disk_bytes(subject.os, fixture_snapshot(SNAPSHOT_INDEX, ".snapshot"), NULL)[20000] ^= 1;
    ck_assert_msg(salvage(&subject), "%s", subject.error.text);
    has_all(&subject, LAST_INDEX);
    ck_assert_uint_eq(subject.recovered.snapshot.index, 0);
    says(subject.recovered.skipped, ".snapshot' offset 16384: ");
    leave(&subject);
    subject_free(&subject);
}
END_TEST

START_TEST(without_its_beginning_a_log_is_of_no_use)
{
    struct subject subject = subject_new(true);
    os_disk_bytes(subject.os, fixture_snapshot(SNAPSHOT_INDEX, ".snapshot"), NULL)[20000] ^= 1;
    ck_assert(!salvage(&subject));
    says(subject.error.text, "nothing in 'data/1' can be used: ");
    says(subject.error.text, ".snapshot' offset 16384: ");
    subject_free(&subject);
}
END_TEST

START_TEST(without_a_log_the_snapshot_counts)
{
    struct subject subject = subject_new(true);
    for (uint64_t number = 1; number < 8; number++)
        if (os_disk_exists(subject.os, fixture_segment(number)))
            os_disk_remove(subject.os, fixture_segment(number));
    ck_assert_msg(salvage(&subject), "%s", subject.error.text);
    has_all(&subject, SNAPSHOT_INDEX);
    says(subject.recovered.damage, "is missing");
    leave(&subject);
    subject_free(&subject);
}
END_TEST

/* It has given up its damaged log, and nobody has sent it another. */
START_TEST(of_a_barred_node_the_damaged_log_counts_until_another_is_newer)
{
    struct subject subject = subject_new(false);
    flip_entry(subject.os, 45);

    struct storage_options options = fixture_options(STORAGE_FLUSH_SYNC);
    struct storage_recovered recovered;
    options.has_others = true;
    struct storage *storage = storage_open(subject.os, &options, &recovered, &subject.error);
    ck_assert_msg(storage != NULL, "%s", subject.error.text);
    ck_assert(recovered.barred);
    ck_assert_uint_eq(recovered.last_index, SNAPSHOT_INDEX);
    free(recovered.runs);
    ck_assert_int_eq(storage_flush(storage, 1), 0);
    storage_close(storage);

    ck_assert_msg(salvage(&subject), "%s", subject.error.text);
    has_all(&subject, 44);
    leave(&subject);

    storage = storage_open(subject.os, &options, &recovered, &subject.error);
    ck_assert_msg(storage != NULL, "%s", subject.error.text);
    free(recovered.runs);
    for (uint64_t index = SNAPSHOT_INDEX + 1; index <= 47; index++) {
        const struct step *step = &subject.history->steps[index - 1];
        struct entry entry;
        ck_assert_int_eq(entry_parse(step->bytes, step->size, &entry, NULL), ENTRY_GOOD);
        ck_assert_int_eq(storage_append(storage, &entry), 0);
    }
    ck_assert_int_eq(storage_flush(storage, 1), 0);
    storage_close(storage);
    ck_assert_msg(salvage(&subject), "%s", subject.error.text);
    has_all(&subject, 47);
    leave(&subject);
    subject_free(&subject);
}
END_TEST

START_TEST(a_directory_in_use_is_refused)
{
    struct subject subject = subject_new(false);
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(subject.os, STORAGE_FLUSH_SYNC, &recovered);
    free(recovered.runs);
    ck_assert(!salvage(&subject));
    ck_assert_int_eq(subject.error.code, -EWOULDBLOCK);
    storage_close(storage);
    subject_free(&subject);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("storage_salvage");
    TCase *tcase = tcase_create("salvage");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, an_intact_directory_is_read_whole);
    tcase_add_loop_test(tcase, a_damaged_block_costs_what_follows_it_and_no_snapshot_covers, 0, 6);
    tcase_add_test(tcase, a_damaged_snapshot_is_not_needed_where_the_log_begins_with_entry_1);
    tcase_add_test(tcase, without_its_beginning_a_log_is_of_no_use);
    tcase_add_test(tcase, without_a_log_the_snapshot_counts);
    tcase_add_test(tcase, of_a_barred_node_the_damaged_log_counts_until_another_is_newer);
    tcase_add_test(tcase, a_directory_in_use_is_refused);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
