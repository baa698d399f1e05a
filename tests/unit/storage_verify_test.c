/* An offline look: it finds what a start would find, and what the owner would; and changes nothing. */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/slow.h"
#include "tests/unit/storage_fixture.h"

#define TEXT_MAX 8192

struct subject {
    struct os *os;
    struct history *history;
    bool has_others;
    char text[TEXT_MAX]; /* all lines */
    uint64_t bytes;      /* of files that it has gone over to their ends */
    struct error error;
};

static void on_line(void *context, const char *line)
{
    struct subject *subject = context;
    size_t used = strlen(subject->text);
    snprintf(subject->text + used, sizeof subject->text - used, "%s\n", line);
    ck_assert_ptr_null(strchr(line, '\n'));
}

static void on_progress(void *context, uint64_t bytes, uint64_t of)
{
    struct subject *subject = context;
    ck_assert_uint_le(bytes, of);
    subject->bytes += bytes == of ? of : 0;
}

static int verify(struct subject *subject)
{
    static const enum os_disk_call changing[] = {
        OS_DISK_PWRITEV, OS_DISK_TRUNCATE, OS_DISK_FDATASYNC, OS_DISK_RENAME,
        OS_DISK_UNLINK,  OS_DISK_MKDIR,    OS_DISK_SYNC_DIR,  OS_DISK_LINK,
    };
    uint64_t before = 0, after = 0;
    struct storage_options options = fixture_options(STORAGE_FLUSH_SYNC);
    options.cluster = NULL;
    options.has_others = subject->has_others;
    options.on_progress = on_progress;
    options.progress_context = subject;
    for (size_t i = 0; i < sizeof changing / sizeof changing[0]; i++)
        before += os_disk_count(subject->os, changing[i]);
    size_t names = os_disk_dirty_names(subject->os);
    subject->text[0] = subject->error.text[0] = '\0';
    int open = os_disk_open_count(subject->os);
    int code = storage_verify(subject->os, &options, on_line, subject, &subject->error);
    for (size_t i = 0; i < sizeof changing / sizeof changing[0]; i++)
        after += os_disk_count(subject->os, changing[i]);
    if (before != after || names != os_disk_dirty_names(subject->os))
        ck_abort_msg("something was changed");
    if (open != os_disk_open_count(subject->os) || (code == 0) != (subject->error.text[0] == 0))
        ck_abort_msg("a descriptor is left open, or no reason was told");
    return code;
}

static void says(const struct subject *subject, const char *words)
{
    ck_assert_msg(strstr(subject->text, words) != NULL, "'%s' is not in: %s", words, subject->text);
}

/* A log without its front, behind a snapshot, with a vote. */
static struct subject *subject_new(void)
{
    struct subject *subject = calloc(1, sizeof *subject);
    subject->os = os_disk_new(12);
    subject->history = history_new();
    struct history *history = subject->history;
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(subject->os, STORAGE_FLUSH_SYNC, &recovered);
    ck_assert_int_eq(history_vote(history, storage, 1, 1), 0);
    for (uint64_t index = 1; index <= 50; index++) {
        ck_assert_int_eq(history_entry(history, storage, index, 1 + index / 40, 200), 0);
        ck_assert_int_eq(history_flush(history, storage), 0);
        fixture_prepare(history, storage);
    }
    ck_assert_int_eq(fixture_save(history, storage, 20), SNAPSHOT_SAVED);
    ck_assert_int_eq(snapshot_back_up(storage, "monday", NULL), 0);
    ck_assert_int_eq(fixture_save(history, storage, 40), SNAPSHOT_SAVED);
    history_compact(history, storage, 35);
    fixture_prepare(history, storage);
    ck_assert_int_eq(history_vote(history, storage, 4, 3), 0);
    ck_assert_int_eq(history_flush(history, storage), 0);
    storage_close(storage);
    os_disk_settle(subject->os);
    return subject;
}

static void subject_free(struct subject *subject)
{
    history_free(subject->history);
    os_disk_free(subject->os);
    free(subject);
}

START_TEST(a_good_directory_is_told)
{
    struct subject *subject = subject_new();
    int code = verify(subject);
    ck_assert_msg(code == 0, "%s", subject->text);
    says(subject, "identity: node 1 of cluster 'test'");
    says(subject, "segment 0000000000000003: 65536 bytes from position 131072, ");
    says(subject, " to 50, ");
    says(subject, "log: entries 29 to 50, ");
    says(subject, "term 2: from entry 40");
    says(subject, "vote: term 4, node 3");
    says(subject, "0028.snapshot': entry 2/40, 4 blocks, all good");
    says(subject, "backup 'data/1/backup/monday': entry 1/20, 5 blocks, all good");
    ck_assert_uint_eq(subject->bytes, (4 + 5) * STORAGE_SNAPSHOT_BLOCK);
    ck_assert_ptr_null(strstr(subject->text, "wrong"));
    subject_free(subject);
}
END_TEST

/* Members, with votes as `votes` has them, in the entry behind the log's last. */
static void append_members(struct subject *subject, const uint32_t *votes, uint32_t count)
{
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(subject->os, STORAGE_FLUSH_SYNC, &recovered);
    struct members members = { .count = count, .highest_id = 10 * count };
    for (uint32_t i = 0; i < count; i++)
        members.items[i] = (struct member){ .id = 10 * (i + 1),
                                            .votes = votes[i],
                                            .replaces = RAFT_NODE_NONE,
                                            .client_port = 1,
                                            .log_port = 2,
                                            .host = "h" };
    uint8_t bytes[ENTRY_HEADER_SIZE + MEMBERS_SIZE_MAX];
    size_t size = ENTRY_HEADER_SIZE + members_encode(bytes + ENTRY_HEADER_SIZE, &members);
    struct entry entry = { .size = (uint32_t)size,
                           .kind = ENTRY_MEMBERS,
                           .term = 4,
                           .index = recovered.last_index + 1,
                           .clock_ms = recovered.last_clock_ms };
    entry_seal(bytes, storage_chain(storage, recovered.last_index), &entry, NULL);
    ck_assert_int_eq(storage_append(storage, &entry), 0);
    ck_assert_int_eq(storage_flush(storage, 1), 0);
    storage_close(storage);
    free(recovered.runs);
    os_disk_settle(subject->os);
}

START_TEST(the_newest_members_are_told)
{
    struct subject *subject = subject_new();
    ck_assert_int_eq(verify(subject), 0);
    ck_assert_ptr_null(strstr(subject->text, "members"));
    append_members(subject, (const uint32_t[]){ RAFT_VOTER, 0, RAFT_VOTER }, 3);
    ck_assert_int_eq(verify(subject), 0);
    says(subject, "\nmembers, by entry 51: 10 voter, 20 learner, 30 voter\n");
    append_members(subject,
                   (const uint32_t[]){ RAFT_OLD_VOTER | RAFT_VOTER, RAFT_OLD_VOTER,
                                       RAFT_OLD_VOTER | RAFT_STAYS, RAFT_VOTER, 0 },
                   5);
    ck_assert_int_eq(verify(subject), 0);
    says(subject, "\nmembers, by entry 52: 10 voter, 20 leaving voter, 30 voter becoming "
                  "learner, 40 joining voter, 50 learner\n");
    ck_assert_ptr_null(strstr(subject->text, "by entry 51"));
    subject_free(subject);
}
END_TEST

START_TEST(a_torn_tail_is_no_damage)
{
    struct subject *subject = subject_new();
    size_t size;
    uint8_t *bytes = os_disk_bytes(subject->os, fixture_segment(4), &size), *end = bytes + size;
    while (*--end == 0)
        ck_assert(end > bytes + STORAGE_BLOCK);
    *end ^= 1; /* of the vote, which no record proves */
    ck_assert_int_eq(verify(subject), 0);
    says(subject, "torn tail: ");
    subject_free(subject);
}
END_TEST

START_TEST(a_directory_in_use_is_left_alone)
{
    struct subject *subject = subject_new();
    struct storage_recovered recovered;
    struct storage *storage = fixture_open(subject->os, STORAGE_FLUSH_SYNC, &recovered);
    free(recovered.runs);
    ck_assert_int_eq(verify(subject), -EWOULDBLOCK);
    says(subject, "'data/1' is locked by another process");
    storage_close(storage);
    subject_free(subject);
}
END_TEST

START_TEST(where_nothing_is_that_is_said)
{
    struct subject subject = { .os = os_disk_new(1) };
    ck_assert_int_eq(verify(&subject), -ENOENT);
    says(&subject, "'data/1' does not exist");
    os_disk_free(subject.os);
}
END_TEST

START_TEST(a_missing_segment_is_wrong)
{
    struct subject *subject = subject_new();
    os_disk_remove(subject->os, fixture_segment(3));
    ck_assert_int_eq(verify(subject), -EBADMSG);
    says(subject, "0003.segment' is missing");
    subject_free(subject);
}
END_TEST

START_TEST(of_a_log_without_its_front_only_what_is_lost_is_told)
{
    struct subject *subject = subject_new();
    os_disk_bytes(subject->os, fixture_segment(3), NULL)[STORAGE_BLOCK + 100] ^= 1;
    ck_assert_int_eq(verify(subject), -EBADMSG);
    says(subject, "is lost: entries before entry 29 (");
    subject_free(subject);
}
END_TEST

/* What a start mends by itself, nobody is sent to mend. */
START_TEST(damage_that_others_make_good_is_told_so)
{
    static const size_t places[] = { 100, STORAGE_BLOCK + 100 }; /* header, and a record */
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        struct subject *subject = subject_new();
        os_disk_bytes(subject->os, fixture_segment(3), NULL)[places[i]] ^= 1;
        ck_assert_int_eq(verify(subject), -EBADMSG);
        says(subject, "start it with --join");
        subject->has_others = true;
        ck_assert_int_eq(verify(subject), -EBADMSG);
        says(subject, "0003.segment' offset");
        says(subject,
             "If the cluster has other voters, the next start recovers the lost data from them");
        ck_assert_ptr_null(strstr(subject->text, "--join"));
        subject_free(subject);
    }
}
END_TEST

START_TEST(what_the_disk_cannot_read_is_told_with_its_place)
{
    struct subject *subject = subject_new();
    subject->has_others = true;
    os_disk_spoil(subject->os, fixture_segment(3), 2 * STORAGE_BLOCK);
    os_disk_spoil(subject->os, fixture_snapshot(40, ".snapshot"), 5 * STORAGE_BLOCK);
    ck_assert_int_eq(verify(subject), -EBADMSG);
    says(subject, "0003.segment' offset 8192: a block that the disk cannot read");
    says(subject,
         "If the cluster has other voters, the next start recovers the lost data from them");
    says(subject, "0028.snapshot' offset 20480: the disk cannot read this block");
    subject_free(subject);
}
END_TEST

START_TEST(a_snapshot_under_another_name_is_wrong)
{
    struct subject *subject = subject_new();
    os_disk_move(subject->os, fixture_snapshot(40, ".snapshot"), fixture_snapshot(41, ".snapshot"));
    ck_assert_int_lt(verify(subject), 0);
    says(subject, "0029.snapshot' holds the snapshot of index 40");
    subject_free(subject);
}
END_TEST

/* Every n-th byte of every file flipped: what a start refuses is wrong here, in the same words; what it
 * takes is good, or it is the content of a snapshot, which a start leaves to the owner. */
START_TEST(what_a_start_refuses_is_wrong_here)
{
    struct subject *subject = subject_new();
    const char *paths[8] = { FIXTURE_DIRECTORY "/identity" };
    int path_count = 1, refused = 0, taken = 0, snapshot_only = 0;
    char names[6][80];
    snprintf(names[0], sizeof names[0], "%s", fixture_snapshot(40, ".snapshot"));
    paths[path_count++] = names[0];
    for (uint64_t number = 3; number <= 5; number++) {
        snprintf(names[number], sizeof names[number], "%s", fixture_segment(number));
        paths[path_count++] = names[number];
    }
    for (int i = 0; i < path_count; i++) {
        size_t size;
        ck_assert_ptr_nonnull(os_disk_bytes(subject->os, paths[i], &size));
        for (size_t at = 0; at < size; at += (at % 4096 < 128 ? 5 : 509) * test_stride()) {
            struct os *os = os_disk_kill(subject->os);
            struct os *before = subject->os;
            subject->os = os;
            os_disk_bytes(os, paths[i], NULL)[at] ^= 0x41;
            os_disk_settle(os);
            int code = verify(subject);
            struct storage_options options = fixture_options(STORAGE_FLUSH_SYNC);
            struct storage_recovered recovered = { 0 };
            struct error error = { .text = "" };
            struct storage *storage = storage_open(os, &options, &recovered, &error);
            if (storage == NULL) {
                refused++;
                if (code == 0 || strcmp(error.text, subject->error.text) != 0)
                    ck_abort_msg("%s %zu: '%s', not '%s'", paths[i], at, subject->error.text,
                                 error.text);
            } else if (code == 0) {
                taken++;
                if (i == 1)
                    ck_abort_msg("%s %zu: not found", paths[i], at);
            } else {
                snapshot_only++;
                if (i != 1)
                    ck_abort_msg("%s %zu: '%s'", paths[i], at, subject->error.text);
            }
            free(recovered.runs);
            storage_close(storage);
            subject->os = before;
            os_disk_free(os);
        }
    }
    ck_assert_int_gt(refused, 0);
    ck_assert_int_gt(taken, 0);
    ck_assert_int_gt(snapshot_only, 0);
    subject_free(subject);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("storage_verify");
    TCase *tcase = tcase_create("verify");
    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_good_directory_is_told);
    tcase_add_test(tcase, the_newest_members_are_told);
    tcase_add_test(tcase, a_torn_tail_is_no_damage);
    tcase_add_test(tcase, a_directory_in_use_is_left_alone);
    tcase_add_test(tcase, where_nothing_is_that_is_said);
    tcase_add_test(tcase, a_missing_segment_is_wrong);
    tcase_add_test(tcase, of_a_log_without_its_front_only_what_is_lost_is_told);
    tcase_add_test(tcase, damage_that_others_make_good_is_told_so);
    tcase_add_test(tcase, what_the_disk_cannot_read_is_told_with_its_place);
    tcase_add_test(tcase, a_snapshot_under_another_name_is_wrong);
    tcase_add_test(tcase, what_a_start_refuses_is_wrong_here);
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
