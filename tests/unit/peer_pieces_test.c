/* Large entries on real links: they go in pieces, everything else passes between, and what arrives is what was
 * sent, or nothing. */
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/crc32c.h"
#include "tests/unit/peer_hosts.h"

#define LARGE (9u << 20)
#define FEATURES FRAME_FEATURES

/* -- A leader's part ----------------------------------------------------------------------------- */

static struct entry make_entry(uint64_t index, uint32_t size)
{
    uint8_t *bytes = malloc(size);
    struct entry entry = {
        .kind = ENTRY_COMMANDS, .term = 3, .index = index, .count = 1, .size = size
    };

    ck_assert_ptr_nonnull(bytes);
    for (uint32_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)(i * 7 + i / 251 + index);
    entry_seal(bytes, index * 11, &entry, NULL);
    return entry;
}

static void free_entry(struct entry *entry)
{
    free((void *)(uintptr_t)entry->bytes);
}

static struct peer_piece name_of(const struct entry *entry)
{
    return (struct peer_piece){
        .term = 5, .index = entry->index, .chain = entry->chain, .entry_size = entry->size
    };
}

/* As much as the link takes now, up to `limit` bytes of the entry. True: that has gone. */
static bool send_some(struct host *from, uint32_t to, const struct entry *entry, uint32_t limit)
{
    struct peer_piece piece = name_of(entry);

    ck_assert(peers_next_piece(from->peers, to, &piece));
    while (piece.size > 0 && piece.offset < limit) {
        piece.bytes = entry->bytes + piece.offset;
        peers_send_piece(from->peers, to, &piece);
        ck_assert(peers_next_piece(from->peers, to, &piece));
    }
    return piece.offset >= limit;
}

static void send_its_append(struct host *from, uint32_t to, const struct entry *entry)
{
    struct raft_message message = { .type = RAFT_APPEND, .from = from->id, .to = to, .term = 5 };
    struct entry named = *entry;

    named.bytes = named.payload = NULL; /* nobody looks at them any more */
    message.append.prev = (struct raft_pos){ entry->index == 1 ? 0 : 3, entry->index - 1 };
    message.append.entry_count = 1;
    message.append.entry_terms[0] = 3;
    peers_send(from->peers, &message, &named);
}

/* ------------------------------------------------------------------------------------------------ */

START_TEST(a_large_entry_arrives_whole_and_others_pass_it)
{
    start_pair();
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct entry entry = make_entry(7, LARGE);
    const struct link *link = one->peers->peers[0].link;
    int votes = 0, met = 0;

    while (!send_some(one, 2, &entry, entry.size)) {
        struct raft_message vote = { .type = RAFT_VOTE, .from = 1, .to = 2, .term = 3 };
        peers_send(one->peers, &vote, NULL);
        votes++;
        ck_assert_uint_le(link->output.size, (1u << 20) + 2 * PEER_PIECE_BYTES_MAX);
        turn_all();
        met = two->messages;
    }
    ck_assert_int_gt(met, 5); /* long before the entry */
    ck_assert_uint_eq(two->entry_count, 0);
    ck_assert_uint_eq(two->parts_from, 1);
    ck_assert_uint_eq(two->parts_term, 5);
    ck_assert_int_gt(two->parts, 100);

    send_its_append(one, 2, &entry);
    RUN_UNTIL(two->messages == votes + 1);
    ck_assert_uint_eq(two->entry_count, 1);
    ck_assert_uint_eq(two->entry_sum, crc32c(0, entry.bytes, entry.size));
    ck_assert_int_eq(one->downs + two->downs, 0);
    ck_assert_ptr_null(two->peers->peers[0].link->pieces); /* its memory is given back */
    free_entry(&entry);
}
END_TEST

START_TEST(several_follow_each_other)
{
    start_pair();
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    uint32_t sum = 0;

    for (uint64_t index = 1; index <= 3; index++) {
        struct entry entry = make_entry(index, FRAME_ENTRIES_BYTES_MAX + (uint32_t)index);
        RUN_UNTIL(send_some(one, 2, &entry, entry.size));
        send_its_append(one, 2, &entry);
        sum = crc32c(sum, entry.bytes, entry.size);
        free_entry(&entry);
    }
    RUN_UNTIL(two->entry_count == 3);
    ck_assert_uint_eq(two->entry_sum, sum);
}
END_TEST

/* The leader changes its mind, or loses the leadership: what has come half-way is forgotten. */
START_TEST(a_transfer_that_is_given_up_leaves_nothing_behind)
{
    start_pair();
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct entry first = make_entry(7, LARGE), second = make_entry(7, LARGE + 1);

    RUN_UNTIL(send_some(one, 2, &first, LARGE / 2));
    RUN_UNTIL(send_some(one, 2, &second, second.size));
    send_its_append(one, 2, &second);
    RUN_UNTIL(two->entry_count == 1);
    ck_assert_uint_eq(two->entry_sum, crc32c(0, second.bytes, second.size));

    RUN_UNTIL(send_some(one, 2, &first, LARGE / 2));
    turn_some(20);
    ck_assert_ptr_nonnull(two->peers->peers[0].link->pieces);
    for (int i = 0; i < 15; i++) {
        put_forward(one, PEERS_TIDY_MS);
        put_forward(two, PEERS_TIDY_MS);
        turn_some(3);
    }
    ck_assert_ptr_null(two->peers->peers[0].link->pieces);
    free_entry(&first);
    free_entry(&second);
}
END_TEST

/* The receiver has let go of what had come: the append brings nothing, and nobody is to blame for it. */
START_TEST(an_append_whose_entry_is_not_there_is_one_without_entries)
{
    start_pair();
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct entry entry = make_entry(7, LARGE);

    RUN_UNTIL(send_some(one, 2, &entry, LARGE / 2));
    turn_some(20);
    pieces_forget(two->peers->peers[0].link);
    RUN_UNTIL(send_some(one, 2, &entry, entry.size));
    send_its_append(one, 2, &entry);
    RUN_UNTIL(two->messages == 1);
    ck_assert_uint_eq(two->entry_count, 0);
    ck_assert_uint_eq(two->newest.append.prev.index, 6);
    ck_assert_int_eq(two->downs, 0);

    RUN_UNTIL(send_some(one, 2, &entry, entry.size)); /* from the beginning */
    send_its_append(one, 2, &entry);
    RUN_UNTIL(two->entry_count == 1);
    free_entry(&entry);
}
END_TEST

START_TEST(small_entries_go_with_their_append)
{
    start_pair();
    struct host *one = &cluster.hosts[0];
    struct peer_piece piece = { .index = 1, .chain = 5, .entry_size = 16384 };
    struct window *window = &one->peers->peers[0].link->window;

    ck_assert(!peers_next_piece(one->peers, 2, &piece)); /* on a connection that is new */
    piece.entry_size = 16385;
    ck_assert(peers_next_piece(one->peers, 2, &piece));
    window->bytes =
        1u << 20; /* in 12 ms and a round trip: it carries 8 MiB between two heartbeats */
    piece.entry_size = FRAME_ENTRIES_BYTES_MAX;
    ck_assert(!peers_next_piece(one->peers, 2, &piece));
    piece.entry_size++;
    ck_assert(peers_next_piece(one->peers, 2, &piece));
    window->bytes = 100000; /* thin */
    piece.entry_size = 800001;
    ck_assert(peers_next_piece(one->peers, 2, &piece));
}
END_TEST

/* An older leader sends a large entry in one frame, and is silent until all of it has gone. */
START_TEST(parts_of_a_whole_append_are_told_too)
{
    set_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);
    struct entry entry = make_entry(1, 300000);
    struct raft_message message = { .type = RAFT_APPEND, .from = 1, .to = 2, .term = 6 };
    uint8_t bytes[FRAME_SIZE_MAX];

    message.append.entry_count = 1;
    message.append.entry_terms[0] = 3;
    size_t size = frame_encode_message(bytes, &message, &entry);
    raw_say(&raw, bytes, size - 1);
    turn_some(10);
    ck_assert_int_eq(two->parts, 0); /* nothing says yet what it is */
    raw_say(&raw, bytes + size - 1, 1);
    for (uint32_t at = 0; at < entry.size; at += 100000) {
        int parts = two->parts;
        RUN_UNTIL(two->parts > parts);
        ck_assert_uint_eq(two->parts_term, 6);
        turn_some(10);
        raw_say(&raw, entry.bytes + at, 100000);
    }
    RUN_UNTIL(two->entry_count == 1);
    free_entry(&entry);
    close(raw.fd);
}
END_TEST

/* -- What a peer must not do ----------------------------------------------------------------------- */

enum { OTHERS_PIECE, PIECE_FOR_OTHERS, DAMAGED_ENTRY, WRONG_PIECES };

static const char *const complaints[WRONG_PIECES] = {
    [OTHERS_PIECE] = "another node's id",
    [PIECE_FOR_OTHERS] = "another node's id",
    [DAMAGED_ENTRY] = "damaged or out of place",
};

START_TEST(a_wrong_piece_costs_the_link)
{
    set_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);
    struct entry entry = make_entry(1, 30000);
    struct peer_piece piece = name_of(&entry);
    struct raft_message message = { .type = RAFT_APPEND, .from = 1, .to = 2, .term = 5 };
    uint8_t bytes[FRAME_SIZE_MAX];

    piece.size = entry.size;
    raw_say(&raw, bytes,
            frame_encode(FRAME_PIECE, bytes, _i == OTHERS_PIECE ? 3 : 1,
                         _i == PIECE_FOR_OTHERS ? 1 : 2, &piece));
    if (_i == DAMAGED_ENTRY)
        ((uint8_t *)(uintptr_t)entry.bytes)[20000] ^= 1;
    raw_say(&raw, entry.bytes, entry.size);
    if (_i == DAMAGED_ENTRY) {
        message.append.entry_count = 1;
        message.append.entry_terms[0] = 3;
        raw_say(&raw, bytes, frame_encode_piecewise(bytes, &message, &entry));
    }
    RUN_UNTIL(two->downs == 1);
    ck_assert_msg(strstr(two->why_down, complaints[_i]) != NULL, "%s", two->why_down);
    free_entry(&entry);
    close(raw.fd);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("peer_pieces");
    TCase *tcase = tcase_create("pieces");

    tcase_set_timeout(tcase, 120);
    tcase_add_checked_fixture(tcase, NULL, stop_all);
    tcase_add_test(tcase, a_large_entry_arrives_whole_and_others_pass_it);
    tcase_add_test(tcase, several_follow_each_other);
    tcase_add_test(tcase, a_transfer_that_is_given_up_leaves_nothing_behind);
    tcase_add_test(tcase, an_append_whose_entry_is_not_there_is_one_without_entries);
    tcase_add_test(tcase, small_entries_go_with_their_append);
    tcase_add_test(tcase, parts_of_a_whole_append_are_told_too);
    tcase_add_loop_test(tcase, a_wrong_piece_costs_the_link, 0, WRONG_PIECES);
    suite_add_tcase(suite, tcase);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
