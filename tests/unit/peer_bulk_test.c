/* What is large on links: snapshots in their own stream, entries, and how both leave heartbeats in
 * peace (peer_hosts.h). Thin links are relays, which pass on so many bytes in a millisecond of the
 * hosts' clocks, and keep all others waiting: however much that is. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/peer/core.h"
#include "tests/unit/forked.h"
#include "tests/unit/peer_hosts.h"

#define BLOCK PEER_BLOCK_BYTES
#define BLOCKS_MAX 1024
#define QUEUE_MS (HEARTBEAT_MS / 4) /* that the window allows */

/* -- A file, its giver and its taker ----------------------------------------------------------- */

static struct {
    uint8_t *bytes;
    uint64_t size;
} file;

static void set_file(uint64_t blocks)
{
    unsigned seed = (unsigned)blocks;

    ck_assert_uint_le(blocks, BLOCKS_MAX);
    free(file.bytes);
    file.size = blocks * BLOCK;
    file.bytes = malloc(file.size);
    ck_assert_ptr_nonnull(file.bytes);
    for (uint64_t at = 0; at < file.size; at += 4)
        store_u32(file.bytes + at, (uint32_t)rand_r(&seed));
    for (uint64_t at = 0; at < file.size; at += BLOCK)
        store_u32(file.bytes + at, crc32c(0, file.bytes + at + 4, BLOCK - 4));
}

/* The leader's side, as a node would do it. */
static struct {
    bool is_offered, is_wanted;
    uint64_t next, received;
    int replies;
    uint64_t sent_bytes;
    enum peer_snapshot_status status;
} giver;

/* The follower's side. */
static struct {
    int offers, chunks;
    uint64_t received;
    uint8_t *bytes;
    bool is_silent;   /* does not reply */
    bool is_refusing; /* breaks off */
    struct peer_snapshot newest;
} taker;

static struct peer_snapshot snapshot_at(uint64_t offset, uint32_t size)
{
    return (struct peer_snapshot){ .term = 9,
                                   .index = 700,
                                   .snapshot_term = 8,
                                   .chain = 0x1234567890abcdefu,
                                   .bytes = file.size,
                                   .offset = offset,
                                   .chunk = size > 0 ? file.bytes + offset : NULL,
                                   .size = size };
}

static bool on_snapshot(void *context, uint32_t from, const struct peer_snapshot *snapshot)
{
    struct host *host = context;

    ck_assert(host->is_up[from]);
    taker.newest = *snapshot;
    taker.offers += snapshot->size == 0;
    taker.chunks += snapshot->size > 0;
    if (snapshot->size > 0 && snapshot->offset == taker.received) {
        memcpy(taker.bytes + snapshot->offset, snapshot->chunk, snapshot->size);
        taker.received += snapshot->size;
    }
    struct peer_snapshot_reply reply = { .term = snapshot->term,
                                         .index = snapshot->index,
                                         .snapshot_term = snapshot->snapshot_term,
                                         .received = taker.received };
    if (taker.received == snapshot->bytes)
        reply.status = PEER_SNAPSHOT_INSTALLED;
    if (!taker.is_silent)
        peers_send_snapshot_reply(host->peers, from, &reply);
    return !taker.is_refusing;
}

static bool on_snapshot_reply(void *context, uint32_t from, const struct peer_snapshot_reply *reply)
{
    struct host *host = context;

    ck_assert(host->is_up[from]);
    ck_assert_uint_eq(reply->term, 9);
    ck_assert_uint_eq(reply->index, 700);
    ck_assert_uint_eq(reply->snapshot_term, 8);
    giver.replies++;
    giver.received = reply->received;
    giver.status = reply->status;
    if (!giver.is_wanted)
        giver.next = reply->received;
    giver.is_wanted = true;
    return true;
}

/* One turn's worth, in chunks of random sizes. */
static void give(struct host *host, uint32_t to)
{
    static unsigned seed = 1;

    if (!host->is_up[to]) {
        giver.is_offered = giver.is_wanted = false;
        return;
    }
    if (!giver.is_offered) {
        struct peer_snapshot offer = snapshot_at(0, 0);
        peers_send_snapshot(host->peers, to, &offer);
        giver.is_offered = true;
    }
    while (giver.is_wanted && giver.next < file.size) {
        uint64_t size = (1 + (unsigned)rand_r(&seed) % 4) * BLOCK;
        size_t room = peers_snapshot_room(host->peers, to);
        ck_assert_uint_eq(room % BLOCK, 0);
        if (room == 0)
            return;
        size = size < room ? size : room;
        size = size < file.size - giver.next ? size : file.size - giver.next;
        struct peer_snapshot chunk = snapshot_at(giver.next, (uint32_t)size);
        peers_send_snapshot(host->peers, to, &chunk);
        giver.next += size;
        giver.sent_bytes += size;
    }
}

static void set_transfer(uint64_t blocks)
{
    set_file(blocks);
    memset(&giver, 0, sizeof giver);
    free(taker.bytes);
    memset(&taker, 0, sizeof taker);
    taker.bytes = calloc(1, file.size);
    ck_assert_ptr_nonnull(taker.bytes);
}

static void set_snapshot_cluster(int count)
{
    set_cluster(count);
    cluster.on_snapshot = on_snapshot;
    cluster.on_snapshot_reply = on_snapshot_reply;
}

static void start_snapshot_pair(void)
{
    set_snapshot_cluster(2);
    start_host(2);
    start_host(1);
    RUN_UNTIL(cluster.hosts[0].is_up[2] && cluster.hosts[1].is_up[1]);
}

static void release_transfer(void)
{
    free(file.bytes);
    free(taker.bytes);
    file.bytes = taker.bytes = NULL;
    stop_all();
}

static bool give_until_installed(struct host *host, uint32_t to)
{
    give(host, to);
    return giver.status == PEER_SNAPSHOT_INSTALLED;
}

static struct link *link_of(struct host *host)
{
    return host->peers->peers[0].link;
}

/* -- Snapshots arrive -------------------------------------------------------------------------- */

static const uint64_t file_rows[] = { 1, 2, 3, 4, 5, 64, BLOCKS_MAX };

START_TEST(a_snapshot_arrives_byte_for_byte)
{
    set_transfer(file_rows[_i]);
    start_snapshot_pair();
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];

    ck_assert(peers_is_up(one->peers, 2));
    RUN_UNTIL(give_until_installed(one, 2));
    ck_assert_uint_eq(giver.received, file.size);
    ck_assert_uint_eq(giver.sent_bytes, file.size);
    ck_assert_uint_eq(taker.received, file.size);
    ck_assert_mem_eq(taker.bytes, file.bytes, file.size);
    ck_assert_int_eq(taker.offers, 1);
    ck_assert_uint_eq(taker.newest.term, 9);
    ck_assert_uint_eq(taker.newest.chain, 0x1234567890abcdefu);
    ck_assert_uint_eq(taker.newest.bytes, file.size);
    ck_assert_int_eq(one->downs + two->downs, 0);
    ck_assert_int_eq(one->messages + two->messages, 0);
}
END_TEST

START_TEST(both_ends_may_give_and_take_at_once)
{
    set_transfer(8);
    start_snapshot_pair();
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct stream stream = { 0 };

    for (int i = 0; i < 8; i++) {
        struct peer_snapshot chunk = snapshot_at((uint64_t)i * BLOCK, BLOCK);
        RUN_UNTIL(peers_snapshot_room(one->peers, 2) > 0 && peers_snapshot_room(two->peers, 1) > 0);
        peers_send_snapshot(one->peers, 2, &chunk);
        peers_send_snapshot(two->peers, 1, &chunk);
        RUN_UNTIL(send_append(one, 2, &stream, 3, 1000));
    }
    RUN_UNTIL(taker.chunks == 16 && two->entry_count == stream.count);
    ck_assert_uint_eq(two->entry_sum, stream.sum);
    ck_assert_mem_eq(taker.bytes, file.bytes, file.size);
}
END_TEST

START_TEST(memory_of_a_transfer_is_bounded_and_given_back)
{
    set_transfer(BLOCKS_MAX);
    start_snapshot_pair();
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];

    while (giver.status != PEER_SNAPSHOT_INSTALLED) {
        give(one, 2);
        turn_all();
        ck_assert_uint_le(link_of(one)->bulk_out.capacity, 4 * PEERS_BULK_BYTES_MAX);
        ck_assert_uint_le(link_of(one)->output.capacity, 8 * PEER_CHUNK_BYTES_MAX);
        ck_assert_uint_le(link_of(two)->bulk_in.capacity, 4 * PEER_CHUNK_BYTES_MAX);
    }
    for (int i = 0; i < 3; i++) { /* the peak's own period, and one without it */
        put_forward(one, PEERS_TIDY_MS);
        put_forward(two, PEERS_TIDY_MS);
        turn_some(3);
    }
    ck_assert_uint_le(link_of(one)->bulk_out.capacity, BUFFER_BYTES_MIN);
    ck_assert_uint_le(link_of(one)->output.capacity, BUFFER_BYTES_MIN);
    ck_assert_uint_le(link_of(two)->bulk_in.capacity, BUFFER_BYTES_MIN);
    ck_assert_uint_le(link_of(two)->input.capacity, BUFFER_BYTES_MIN);
}
END_TEST

START_TEST(who_has_no_use_for_snapshots_ignores_them)
{
    set_transfer(1);
    set_cluster(2); /* no callbacks */
    struct host *two = start_host(2), *one = start_host(1);
    RUN_UNTIL(one->is_up[2] && two->is_up[1]);
    struct peer_snapshot chunk = snapshot_at(0, BLOCK);
    struct peer_snapshot_reply reply = { .term = 1, .index = 1, .snapshot_term = 1 };

    peers_send_snapshot(one->peers, 2, &chunk);
    peers_send_snapshot_reply(two->peers, 1, &reply);
    peers_send(one->peers, &a_vote, NULL);
    RUN_UNTIL(two->messages == 1);
    turn_some(20);
    ck_assert_int_eq(one->downs + two->downs, 0);
    ck_assert_uint_eq(stats_of(two).bad_frames, 0);
}
END_TEST

START_TEST(a_snapshot_that_the_node_refuses_costs_the_link)
{
    set_transfer(1);
    start_snapshot_pair();
    struct host *two = &cluster.hosts[1];
    struct peer_snapshot offer = snapshot_at(0, 0);

    taker.is_refusing = true;
    peers_send_snapshot(cluster.hosts[0].peers, 2, &offer);
    RUN_UNTIL(two->downs == 1);
    ck_assert_msg(strstr(two->why_down, "breaks the protocol") != NULL, "%s", two->why_down);
}
END_TEST

/* -- Room -------------------------------------------------------------------------------------- */

#define UNRECEIVED PEERS_UNRECEIVED_BYTES_MAX

static uint64_t fill_room(struct host *host, uint64_t offset)
{
    size_t room;

    for (int i = 0; i < 3; i++) { /* nothing more comes */
        turn_some(30);
        while ((room = peers_snapshot_room(host->peers, 2)) > 0) {
            uint32_t size = room < PEER_CHUNK_BYTES_MAX ? (uint32_t)room : PEER_CHUNK_BYTES_MAX;
            struct peer_snapshot chunk = snapshot_at(offset, size);
            peers_send_snapshot(host->peers, 2, &chunk);
            offset += size;
            turn_some(5);
        }
    }
    return offset;
}

START_TEST(no_more_is_sent_than_may_be_unreceived)
{
    set_transfer(512);
    start_snapshot_pair();
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct peer_snapshot_reply reply = { .term = 9, .index = 700, .snapshot_term = 8 };
    taker.is_silent = true;

    ck_assert_uint_eq(fill_room(one, 0), UNRECEIVED);
    reply.received = 5 * BLOCK;
    peers_send_snapshot_reply(two->peers, 1, &reply);
    RUN_UNTIL(giver.replies == 1);
    ck_assert_uint_eq(fill_room(one, UNRECEIVED), UNRECEIVED + 5 * BLOCK);

    /* An offer begins anew. What it offers from is there. */
    struct peer_snapshot offer = snapshot_at(16 * BLOCK, 0);
    peers_send_snapshot(one->peers, 2, &offer);
    ck_assert_uint_eq(fill_room(one, 16 * BLOCK), 16 * BLOCK + UNRECEIVED);

    /* So does another snapshot, and word of the first says nothing about it. */
    struct peer_snapshot other = snapshot_at(0, 0);
    other.index = 800;
    peers_send_snapshot(one->peers, 2, &other);
    reply.received = UNRECEIVED;
    peers_send_snapshot_reply(two->peers, 1, &reply);
    RUN_UNTIL(giver.replies == 2);
    ck_assert_uint_eq(one->peers->peers[0].transfer.received, 0);

    /* Back to where the peer says it is: what was sent beyond that counts until it is sent again. */
    peers_send_snapshot(one->peers, 2, &offer);
    ck_assert_uint_eq(fill_room(one, 16 * BLOCK), 16 * BLOCK + UNRECEIVED);
    reply.received = 4 * BLOCK;
    peers_send_snapshot_reply(two->peers, 1, &reply);
    RUN_UNTIL(giver.replies == 3);
    ck_assert_uint_eq(peers_snapshot_room(one->peers, 2), 0);
    offer.offset = 4 * BLOCK;
    peers_send_snapshot(one->peers, 2, &offer);
    ck_assert_uint_eq(fill_room(one, 4 * BLOCK), 4 * BLOCK + UNRECEIVED);
    ck_assert_int_eq(one->downs + two->downs, 0);
}
END_TEST

START_TEST(a_new_link_has_all_its_room)
{
    set_transfer(128);
    start_snapshot_pair();
    struct host *one = &cluster.hosts[0];
    size_t room = peers_snapshot_room(one->peers, 2);
    taker.is_silent = true;

    ck_assert_uint_eq(fill_room(one, 0), UNRECEIVED);
    stop_host(&cluster.hosts[1]);
    RUN_UNTIL(!one->is_up[2]);
    ck_assert_uint_eq(peers_snapshot_room(one->peers, 2), 0);
    start_host(2);
    RUN_UNTIL(one->is_up[2]);
    ck_assert_uint_eq(peers_snapshot_room(one->peers, 2), room);
}
END_TEST

/* What waits goes behind a full socket's queue no more than behind many entries. */
START_TEST(parts_wait_until_the_output_is_short)
{
    set_transfer(4);
    start_snapshot_pair();
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct peer_snapshot chunk = snapshot_at(0, BLOCK);
    struct stream stream = { 0 };

    peers_send_snapshot(one->peers, 2, &chunk);
    link_of(one)->write_blocked = true;
    peers_flush(one->peers);
    ck_assert_uint_eq(link_of(one)->bulk_sent, 0);
    ck_assert_uint_eq(link_of(one)->output.size, 0);

    ck_assert(send_append(one, 2, &stream, 1, PEERS_BULK_OUTPUT_MAX));
    link_of(one)->write_blocked = false;
    link_of(one)->window.bytes = WINDOW_BYTES_MAX; /* no hindrance */
    peers_flush(one->peers);
    ck_assert_uint_eq(link_of(one)->bulk_sent, 0);
    RUN_UNTIL(taker.chunks == 1);
    ck_assert_uint_eq(two->entry_count, 1);
}
END_TEST

START_TEST(a_chunk_beyond_the_room_stops)
{
    set_transfer(64);
    start_snapshot_pair();
    struct host *one = &cluster.hosts[0];

    for (uint64_t at = 0; at < 4; at++) {
        struct peer_snapshot chunk = snapshot_at(at * PEER_CHUNK_BYTES_MAX, PEER_CHUNK_BYTES_MAX);
        peers_send_snapshot(one->peers, 2, &chunk);
    }
}
END_TEST

static const struct {
    uint64_t window;
    size_t room;
} room_rows[] = {
    { WINDOW_BYTES_MIN, BLOCK },
    { (2 * BLOCK + FRAME_SNAPSHOT_SIZE) / 4 - 1, BLOCK },
    { (2 * BLOCK + FRAME_SNAPSHOT_SIZE) / 4, 2 * BLOCK },
    { 20000, 4 * BLOCK },
    { WINDOW_BYTES_MAX, 8 * BLOCK },
};

START_TEST(the_queue_is_some_windows_worth)
{
    set_transfer(64);
    start_snapshot_pair();
    struct host *one = &cluster.hosts[0];
    struct peer_snapshot chunk = snapshot_at(0, BLOCK);

    link_of(one)->window.bytes = room_rows[_i].window;
    ck_assert_uint_eq(peers_snapshot_room(one->peers, 2), room_rows[_i].room);
    size_t room;
    while ((room = peers_snapshot_room(one->peers, 2)) > 0) {
        peers_send_snapshot(one->peers, 2, &chunk);
        ck_assert_uint_lt(peers_snapshot_room(one->peers, 2), room);
    }
    ck_assert_uint_le(link_of(one)->bulk_out.size, PEERS_BULK_BYTES_MAX);
    ck_assert_uint_ge(link_of(one)->bulk_out.size, room_rows[_i].room - BLOCK);
}
END_TEST

START_TEST(offers_without_end_cost_the_link_and_not_the_memory)
{
    set_transfer(1);
    start_snapshot_pair();
    struct host *one = &cluster.hosts[0];
    struct peer_snapshot offer = snapshot_at(0, 0);

    for (int i = 0; i < 100000; i++)
        peers_send_snapshot(one->peers, 2, &offer);
    ck_assert_uint_le(link_of(one)->bulk_out.size, PEERS_BULK_BYTES_MAX + PEERS_SMALL_BYTES_MAX);
    RUN_UNTIL(one->downs == 1);
}
END_TEST

/* -- Nodes of an older version ----------------------------------------------------------------- */

/* Takes the frames at the front of what was heard, and counts them by type. */
struct tally {
    int of[FRAME_TYPE_END];
    uint64_t part_bytes;
    uint64_t newest_echo; /* number of the newest that wants an answer */
};

static bool raw_answers; /* echoes */

static void raw_take(struct raw *raw, struct tally *tally)
{
    static uint8_t bytes[512 << 10];
    static struct entry entries[RAFT_APPEND_ENTRIES_MAX];
    static size_t size;
    static int fd;
    struct frame frame;
    size_t at = 0;

    if (fd != raw->fd)
        size = 0;
    fd = raw->fd;
    ssize_t count = recv(raw->fd, bytes + size, sizeof bytes - size, MSG_DONTWAIT);
    size += count > 0 ? (size_t)count : 0;
    while (at < size && frame_decode(bytes + at, size - at, &frame, entries) == FRAME_WHOLE) {
        tally->of[frame.type]++;
        if (frame.type == FRAME_PART)
            tally->part_bytes += frame.part.size;
        if (frame.type == FRAME_ECHO && !frame.echo.answer) {
            uint8_t answer[FRAME_ECHO_SIZE];
            tally->newest_echo = frame.echo.number;
            frame.echo.answer = true;
            if (raw_answers)
                raw_say(raw, answer, frame_encode(FRAME_ECHO, answer, 1, 2, &frame.echo));
        }
        at += frame.size;
    }
    memmove(bytes, bytes + at, size - at);
    size -= at;
}

START_TEST(nothing_is_for_nobody)
{
    set_transfer(1);
    set_snapshot_cluster(2);
    struct host *two = start_host(2);
    struct peer_snapshot offer = snapshot_at(0, 0);
    struct peer_snapshot_reply reply = { .term = 1, .index = 1, .snapshot_term = 1 };

    for (uint32_t id = 1; id < 100; id += 98) {
        ck_assert(!peers_is_up(two->peers, id));
        ck_assert_uint_eq(peers_snapshot_room(two->peers, id), 0);
        ck_assert_uint_eq(peers_entries_room(two->peers, id, 1), 0);
        peers_send_snapshot(two->peers, id, &offer);
        peers_send_snapshot_reply(two->peers, id, &reply);
    }
}
END_TEST

/* -- Pieces and sins --------------------------------------------------------------------------- */

/* An offer, a chunk of `blocks` and an offer, as they stand in the second stream. */
static size_t make_stream(uint8_t *bytes, uint32_t blocks)
{
    struct peer_snapshot offer = snapshot_at(0, 0);
    struct peer_snapshot chunk = snapshot_at(0, blocks * BLOCK);
    size_t size = frame_encode(FRAME_SNAPSHOT, bytes, 1, 2, &offer);

    size += frame_encode(FRAME_SNAPSHOT, bytes + size, 1, 2, &chunk);
    memcpy(bytes + size, chunk.chunk, chunk.size);
    size += chunk.size;
    return size + frame_encode(FRAME_SNAPSHOT, bytes + size, 1, 2, &offer);
}

static void raw_part(struct raw *raw, uint64_t position, const uint8_t *bytes, size_t size)
{
    static uint8_t frame[FRAME_PART_SIZE + FRAME_PART_BYTES_MAX];
    struct frame_part part = { .position = position, .size = (uint32_t)size };
    size_t body = frame_encode(FRAME_PART, frame, 1, 2, &part);

    memcpy(frame + body, bytes, size);
    for (size_t at = 0; at < body + size;) {
        ssize_t count = send(raw->fd, frame + at, body + size - at, MSG_NOSIGNAL | MSG_DONTWAIT);
        ck_assert(count > 0 || errno == EAGAIN);
        at += count > 0 ? (size_t)count : 0;
        if (at < body + size)
            turn_all();
    }
}

static const uint32_t piece_rows[] = { 1,     2,     3,     7,     32,    79,    80,    81,
                                       159,   160,   161,   1280,  4096,  16383, 16384, 16463,
                                       16464, 16465, 16543, 16544, 16545, 40000, 65535, 65536 };

START_TEST(a_chunk_may_be_cut_into_pieces_of_any_size)
{
    static uint8_t bytes[2 * PEER_CHUNK_BYTES_MAX];
    uint32_t piece = piece_rows[_i], blocks = piece < 100 ? 1 : 4;
    set_transfer(4);
    set_snapshot_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);
    size_t size = make_stream(bytes, blocks);

    for (size_t at = 0; at < size; at += piece)
        raw_part(&raw, at, bytes + at, piece < size - at ? piece : size - at);
    RUN_UNTIL(taker.offers == 2);
    ck_assert_int_eq(taker.chunks, 1);
    ck_assert_uint_eq(taker.received, blocks * BLOCK);
    ck_assert_mem_eq(taker.bytes, file.bytes, blocks * BLOCK);
    ck_assert_uint_eq(link_of(two)->bulk_in.size, 0);
    close(raw.fd);
}
END_TEST

START_TEST(pieces_may_be_of_different_sizes)
{
    static uint8_t bytes[2 * PEER_CHUNK_BYTES_MAX];
    unsigned seed = 99;
    set_transfer(4);
    set_snapshot_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);
    size_t size = make_stream(bytes, 4);
    uint64_t position = 0;

    for (int round = 1; round <= 30; round++) {
        for (size_t at = 0; at < size;) {
            size_t piece = 1 + (size_t)rand_r(&seed) % (round % 2 == 0 ? 3000 : 65536);
            piece = piece < size - at ? piece : size - at;
            raw_part(&raw, position, bytes + at, piece);
            at += piece;
            position += piece;
            if (rand_r(&seed) % 4 == 0)
                raw_message(&raw, &a_vote); /* comes between */
        }
        RUN_UNTIL(taker.offers == 2 * round);
        ck_assert_int_eq(taker.chunks, round);
    }
    ck_assert_int_gt(two->messages, 30);
    close(raw.fd);
}
END_TEST

enum sin {
    POSITION_AHEAD,
    POSITION_AGAIN,
    DAMAGED_BLOCK,
    DAMAGED_HEADER,
    FLIPPED_SUM,
    VOTE_IN_A_PART,
    APPEND_IN_A_PART,
    WHOLE_APPEND_IN_A_PART,
    PART_IN_A_PART,
    TEXT_IN_A_PART,
    OTHERS_PART,
    PART_FOR_OTHERS,
    OTHERS_SNAPSHOT,
    BARE_SNAPSHOT,
    OTHERS_REPLY,
    SIN_COUNT
};

static const char *const sin_rows[SIN_COUNT] = {
    [POSITION_AHEAD] = "left out a part",
    [POSITION_AGAIN] = "left out a part",
    [DAMAGED_BLOCK] = "damaged block",
    [DAMAGED_HEADER] = "checksum does not match",
    [FLIPPED_SUM] = "damaged block",
    [VOTE_IN_A_PART] = "wrong stream",
    [APPEND_IN_A_PART] = "wrong stream",
    [WHOLE_APPEND_IN_A_PART] = "wrong stream",
    [PART_IN_A_PART] = "wrong stream",
    [TEXT_IN_A_PART] = "does not begin with a frame header",
    [OTHERS_PART] = "another node's id",
    [PART_FOR_OTHERS] = "another node's id",
    [OTHERS_SNAPSHOT] = "another node's id",
    [BARE_SNAPSHOT] = "wrong time",
    [OTHERS_REPLY] = "another node's id",
};

/* The beginning of an append that will be large. */
static size_t make_append_head(uint8_t *bytes)
{
    struct entry entry = { .term = 7, .index = 1, .size = 1u << 20 };
    struct raft_message message = { .type = RAFT_APPEND, .from = 1, .to = 2, .term = 7 };

    message.append.entry_count = 1;
    message.append.entry_terms[0] = 7;
    return frame_encode_message(bytes, &message, &entry);
}

/* One that is all there, its entry too. */
static size_t make_whole_append(uint8_t *bytes)
{
    uint8_t noop[ENTRY_HEADER_SIZE] = { 0 };
    struct entry entry = { .term = 7, .index = 1, .size = sizeof noop, .kind = ENTRY_NOOP };
    struct raft_message message = { .type = RAFT_APPEND, .from = 1, .to = 2, .term = 7 };

    entry_seal(noop, 0, &entry, NULL);
    message.append.entry_count = 1;
    message.append.entry_terms[0] = 7;
    size_t size = frame_encode_message(bytes, &message, &entry);
    memcpy(bytes + size, noop, sizeof noop);
    return size + sizeof noop;
}

/* What goes wrong inside the second stream; returns the stream's size. */
static size_t make_bulk_sin(enum sin sin, uint8_t *bytes, size_t size)
{
    struct peer_snapshot offer = snapshot_at(0, 0);
    struct frame_part part = { .size = 10 };

    switch (sin) {
    case DAMAGED_BLOCK:
        bytes[FRAME_SNAPSHOT_SIZE * 2 + 777] ^= 1;
        return size;
    case FLIPPED_SUM:
        bytes[FRAME_SNAPSHOT_SIZE * 2 + 1] ^= 1;
        return size;
    case DAMAGED_HEADER:
        bytes[FRAME_SNAPSHOT_SIZE + 50] ^= 1;
        return size;
    case VOTE_IN_A_PART:
        return frame_encode_message(bytes, &a_vote, NULL);
    case APPEND_IN_A_PART:
        return make_append_head(bytes);
    case WHOLE_APPEND_IN_A_PART:
        return make_whole_append(bytes);
    case PART_IN_A_PART:
        return frame_encode(FRAME_PART, bytes, 1, 2, &part) + 10;
    case TEXT_IN_A_PART:
        return (size_t)sprintf((char *)bytes, "GET / HTTP/1.1\r\n\r\n");
    case OTHERS_SNAPSHOT:
        return frame_encode(FRAME_SNAPSHOT, bytes, 3, 2, &offer);
    default:
        return size;
    }
}

static void raw_sin(struct raw *raw, enum sin sin)
{
    static uint8_t bytes[2 * PEER_CHUNK_BYTES_MAX];
    struct peer_snapshot offer = snapshot_at(0, 0);
    struct peer_snapshot_reply reply = { .term = 9, .index = 700, .snapshot_term = 8 };
    struct frame_part part = { .size = 1 };
    uint32_t from = sin == OTHERS_PART || sin == OTHERS_REPLY ? 3 : 1;
    uint32_t to = sin == PART_FOR_OTHERS ? 3 : 2;
    size_t size = make_stream(bytes, 1);

    if (sin == BARE_SNAPSHOT) {
        raw_say(raw, bytes, frame_encode(FRAME_SNAPSHOT, bytes, 1, 2, &offer));
    } else if (sin == OTHERS_REPLY) {
        raw_say(raw, bytes, frame_encode(FRAME_SNAPSHOT_REPLY, bytes, from, to, &reply));
    } else if (sin == OTHERS_PART || sin == PART_FOR_OTHERS) {
        raw_say(raw, bytes, frame_encode(FRAME_PART, bytes, from, to, &part) + 1);
    } else if (sin == POSITION_AHEAD) {
        raw_part(raw, 1, bytes, 10);
    } else if (sin == POSITION_AGAIN) {
        raw_part(raw, 0, bytes, 10);
        raw_part(raw, 0, bytes, 10);
    } else {
        size = make_bulk_sin(sin, bytes, size);
        raw_part(raw, 0, bytes, size);
    }
}

START_TEST(a_bad_snapshot_costs_the_link_and_is_not_delivered)
{
    set_transfer(1);
    set_snapshot_cluster(3);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);

    raw_sin(&raw, (enum sin)_i);
    RUN_UNTIL(two->downs == 1);
    ck_assert_msg(strstr(two->why_down, sin_rows[_i]) != NULL, "%s", two->why_down);
    ck_assert_uint_eq(stats_of(two).bad_frames, 1);
    ck_assert_int_eq(taker.chunks, 0);
    ck_assert_int_eq(giver.replies, 0);
    close(raw.fd);

    raw = raw_link(two, 1, 1); /* and it may come back: the stream begins anew */
    uint8_t bytes[FRAME_SNAPSHOT_SIZE];
    struct peer_snapshot offer = snapshot_at(0, 0);
    int offers = taker.offers;
    raw_part(&raw, 0, bytes, frame_encode(FRAME_SNAPSHOT, bytes, 1, 2, &offer));
    RUN_UNTIL(taker.offers == offers + 1);
    close(raw.fd);
}
END_TEST

/* Each of the new frames, said by somebody who has not said hello, or by one who is to answer. */
static size_t make_bulk_frame(enum frame_type type, uint8_t *bytes, uint32_t from, uint32_t to)
{
    struct peer_snapshot offer = snapshot_at(0, 0);
    struct peer_snapshot_reply reply = { .term = 9, .index = 700, .snapshot_term = 8 };
    struct frame_echo echo = { .number = 1 };
    struct frame_part part = { .size = 1 };

    if (type == FRAME_SNAPSHOT)
        return frame_encode(FRAME_SNAPSHOT, bytes, from, to, &offer);
    if (type == FRAME_SNAPSHOT_REPLY)
        return frame_encode(FRAME_SNAPSHOT_REPLY, bytes, from, to, &reply);
    if (type == FRAME_ECHO)
        return frame_encode(FRAME_ECHO, bytes, from, to, &echo);
    bytes[FRAME_PART_SIZE] = 0x89;
    return frame_encode(FRAME_PART, bytes, from, to, &part) + 1;
}

START_TEST(a_stranger_gets_no_answer_to_what_is_not_for_strangers)
{
    uint8_t bytes[FRAME_SIZE_MAX];
    set_transfer(1);
    set_snapshot_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_dial(two);

    raw_say(&raw, bytes, make_bulk_frame((enum frame_type)_i, bytes, 1, 2));
    RUN_UNTIL(raw_ended(&raw));
    ck_assert_uint_eq(raw.size, 0);
    ck_assert(has_note(two, "it must send a hello first"));
    close(raw.fd);
}
END_TEST

START_TEST(an_answer_to_our_hello_is_a_hello)
{
    uint8_t bytes[FRAME_SIZE_MAX];
    set_transfer(1);
    set_snapshot_cluster(2);
    int listener = raw_listen(2, 8);
    struct host *one = start_host(1);
    struct raw raw = raw_accept(listener);

    RUN_UNTIL(raw_has(&raw, FRAME_HELLO_SIZE));
    raw_say(&raw, bytes, make_bulk_frame((enum frame_type)_i, bytes, 2, 1));
    RUN_UNTIL(raw_ended(&raw));
    ck_assert(has_note(one, "at the wrong time"));
    ck_assert_int_eq(one->ups, 0);
    close(raw.fd);
    close(listener);
}
END_TEST

/* -- Echoes ------------------------------------------------------------------------------------ */

START_TEST(an_echo_is_answered_at_once_with_its_number)
{
    set_snapshot_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);
    uint8_t bytes[FRAME_ECHO_SIZE];

    for (uint64_t number = 0; number < 5; number++) {
        struct frame_echo echo = { .number = number - 2 };
        raw.size = 0;
        raw_say(&raw, bytes, frame_encode(FRAME_ECHO, bytes, 1, 2, &echo));
        RUN_UNTIL(raw_has(&raw, FRAME_ECHO_SIZE));
        struct frame frame = raw_frame(&raw);
        ck_assert_int_eq(frame.type, FRAME_ECHO);
        ck_assert(frame.echo.answer);
        ck_assert_uint_eq(frame.echo.number, number - 2);
    }
    close(raw.fd);
}
END_TEST

START_TEST(answers_to_no_echo_change_nothing)
{
    set_snapshot_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);
    uint8_t bytes[FRAME_ECHO_SIZE];
    struct window before = link_of(two)->window;

    for (uint64_t number = 0; number < 300; number++) {
        struct frame_echo echo = { .number = number * 0x0101010101010101u, .answer = true };
        raw_say(&raw, bytes, frame_encode(FRAME_ECHO, bytes, 1, 2, &echo));
    }
    expect_works(two, &raw);
    ck_assert_mem_eq(&link_of(two)->window, &before, sizeof before);
    close(raw.fd);
}
END_TEST

START_TEST(a_flood_of_echoes_that_does_not_read_costs_the_link_and_not_the_memory)
{
    set_snapshot_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);
    uint8_t bytes[1000 * FRAME_ECHO_SIZE];
    struct frame_echo echo = { .number = 1 };
    size_t size = 0;

    while (size < sizeof bytes)
        size += frame_encode(FRAME_ECHO, bytes + size, 1, 2, &echo);
    for (size_t at = 0; two->downs == 0; at %= size) {
        ssize_t count = send(raw.fd, bytes + at, size - at, MSG_NOSIGNAL | MSG_DONTWAIT);
        at += count > 0 ? (size_t)count : 0;
        if (count <= 0)
            turn_all();
        if (link_of(two) != NULL)
            ck_assert_uint_le(link_of(two)->output.size,
                              FRAME_ENTRIES_BYTES_MAX + 2 * PEERS_SMALL_BYTES_MAX);
    }
    ck_assert_msg(strstr(two->why_down, "does not read") != NULL, "%s", two->why_down);
    close(raw.fd);
}
END_TEST

START_TEST(echo_numbers_of_two_links_have_nothing_in_common)
{
    struct tally first = { 0 }, second = { 0 };
    struct stream stream = { 0 };
    set_snapshot_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);

    ck_assert(send_append(two, 1, &stream, 1, 1000));
    RUN_UNTIL((raw_take(&raw, &first), first.of[FRAME_ECHO] > 0));
    close(raw.fd);
    RUN_UNTIL(two->downs == 1);
    raw = raw_link(two, 1, 1);
    ck_assert(send_append(two, 1, &stream, 1, 1000));
    RUN_UNTIL((raw_take(&raw, &second), second.of[FRAME_ECHO] > 0));
    ck_assert_uint_gt(second.newest_echo - first.newest_echo, UINT64_C(1) << 31);
    close(raw.fd);
}
END_TEST

/* -- Who does not read ------------------------------------------------------------------------- */

/* A peer that reads nothing: of a snapshot, no more is handed to the system than the window says,
 * and entries, replies and heartbeats are put behind that and no more. */
START_TEST(a_reader_that_stands_still_is_given_a_window_and_no_more)
{
    set_transfer(64);
    set_snapshot_cluster(2);
    struct host *two = start_host(2);
    struct raw raw = raw_link(two, 1, 1);
    struct raft_message heartbeat = { .type = RAFT_APPEND, .from = 2, .to = 1, .term = 9 };
    struct peer_snapshot chunk = snapshot_at(0, BLOCK);
    uint8_t alive[FRAME_HEADER_SIZE];

    peers_send_snapshot(two->peers, 1, &chunk);
    for (int i = 0; i < 100; i++) {
        put_forward(two, HEARTBEAT_MS);
        peers_send(two->peers, &heartbeat, NULL);
        raw_say(&raw, alive,
                frame_encode(FRAME_ALIVE, alive, 1, 2, NULL)); /* alive, but reads nothing */
        turn_some(5);
        ck_assert_uint_eq(link_of(two)->bulk_sent, WINDOW_BYTES_MIN);
        ck_assert_uint_eq(link_of(two)->output.size, 0); /* the system has the heartbeats */
    }
    ck_assert_int_eq(two->downs, 0);

    /* And when it reads, they are all there: none but the first part was before them. */
    struct tally tally = { 0 };
    raw_answers = true;
    RUN_UNTIL((raw_take(&raw, &tally), tally.of[FRAME_APPEND] == 100));
    ck_assert_uint_eq(tally.part_bytes, WINDOW_BYTES_MIN);
    RUN_UNTIL((raw_take(&raw, &tally), tally.part_bytes == FRAME_SNAPSHOT_SIZE + chunk.size));
    close(raw.fd);
}
END_TEST

/* -- Thin links -------------------------------------------------------------------------------- */

/* One direction of a relay: a queue without a bound in front of a thin place, and a long way behind
 * it. */
#define DELAY_MS_MAX 128
struct pipe {
    int from, to;
    double bytes_per_ms, credit;
    uint8_t *bytes;
    size_t size, capacity;
    uint64_t delay_ms;
    size_t on_the_way, arrived;   /* of `size`, at its front */
    size_t arrives[DELAY_MS_MAX]; /* of what is on the way, when */
};

static struct {
    int listener;
    uint16_t port; /* of node 2 itself */
    struct pipe there, back;
    uint64_t now_ms;
} relay;

static void pipe_take(struct pipe *pipe)
{
    if (pipe->capacity - pipe->size < 1 << 20) {
        pipe->capacity = 2 * pipe->capacity + (2 << 20);
        pipe->bytes = realloc(pipe->bytes, pipe->capacity);
        ck_assert_ptr_nonnull(pipe->bytes);
    }
    ssize_t count = recv(pipe->from, pipe->bytes + pipe->size, 1 << 20, MSG_DONTWAIT);
    pipe->size += count > 0 ? (size_t)count : 0;
}

static void pipe_give(struct pipe *pipe)
{
    ssize_t count = 0;
    if (pipe->arrived > 0)
        count = send(pipe->to, pipe->bytes, pipe->arrived, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (count <= 0)
        return;
    memmove(pipe->bytes, pipe->bytes + count, pipe->size - (size_t)count);
    pipe->size -= (size_t)count;
    pipe->arrived -= (size_t)count;
}

static void pipe_step(struct pipe *pipe, uint64_t now_ms)
{
    pipe_take(pipe);
    size_t waiting = pipe->size - pipe->on_the_way - pipe->arrived;
    pipe->credit += pipe->bytes_per_ms;
    size_t through = pipe->credit < (double)waiting ? (size_t)pipe->credit : waiting;
    pipe->credit = through < waiting ? pipe->credit - (double)through : 0;
    pipe->arrives[(now_ms + pipe->delay_ms) % DELAY_MS_MAX] += through;
    pipe->on_the_way += through;

    size_t *arrives = &pipe->arrives[now_ms % DELAY_MS_MAX];
    pipe->on_the_way -= *arrives;
    pipe->arrived += *arrives;
    *arrives = 0;
    pipe_give(pipe);
}

static void pipe_empty(struct pipe *pipe)
{
    pipe->size = pipe->on_the_way = pipe->arrived = 0;
    memset(pipe->arrives, 0, sizeof pipe->arrives);
}

/* A millisecond of the hosts' time. */
static void relay_step(void)
{
    relay.now_ms++;
    put_forward(&cluster.hosts[0], 1);
    put_forward(&cluster.hosts[1], 1);
    turn_host(&cluster.hosts[0], false, 0);
    pipe_step(&relay.there, relay.now_ms);
    turn_host(&cluster.hosts[1], false, 0);
    pipe_step(&relay.back, relay.now_ms);
}

/* As the nodes' own sockets: or the system would keep back what we pass on. */
static void at_once(int fd)
{
    int on = 1;
    ck_assert_int_eq(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), 0);
}

/* Takes in who dials: node 1, and passes it on to node 2. */
static void relay_accept(void)
{
    struct sockaddr_in address = loopback(relay.port);
    int dialled = socket(AF_INET, SOCK_STREAM, 0);
    int accepted = -1;

    while (accepted < 0) {
        put_forward(&cluster.hosts[0], 1);
        turn_host(&cluster.hosts[0], false, 0);
        accepted = accept(relay.listener, NULL, NULL);
    }
    ck_assert_int_eq(connect(dialled, (struct sockaddr *)&address, sizeof address), 0);
    at_once(dialled);
    at_once(accepted);
    relay.there.from = relay.back.to = accepted;
    relay.there.to = relay.back.from = dialled;
    pipe_empty(&relay.there);
    pipe_empty(&relay.back);
    while (!cluster.hosts[0].is_up[2] || !cluster.hosts[1].is_up[1])
        relay_step();
}

static void relay_cut(void)
{
    close(relay.there.from);
    close(relay.there.to);
    while (cluster.hosts[0].is_up[2] || cluster.hosts[1].is_up[1])
        relay_step();
}

/* Nodes 1 and 2, up over a link that carries so much each way. */
static void start_thin_pair(double bits_per_s)
{
    set_snapshot_cluster(2);
    memset(&relay, 0, sizeof relay);
    struct host *two = start_host(2);
    relay.port = cluster.members[1].targets[0].port;
    cluster.members[1].targets[0].port = free_port();
    relay.listener = raw_listen(2, 8);
    relay.there.bytes_per_ms = relay.back.bytes_per_ms = bits_per_s / 8e3;
    struct host *one = start_host(1);
    one->still_ns = two->still_ns = host_now_ns(one);
    relay_accept();
}

/* Heartbeats from node 1, four in an interval: how late the latest came. */
#define BEATS_MAX 100000
static struct {
    uint64_t sent_ms[BEATS_MAX];
    int sent, came;
    uint64_t late_ms;
} beats;

static void release_relay(void)
{
    if (relay.listener > 0)
        close(relay.listener);
    free(relay.there.bytes);
    free(relay.back.bytes);
    memset(&relay, 0, sizeof relay);
    memset(&beats, 0, sizeof beats);
    release_transfer();
}

static void beat(void)
{
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct raft_message heartbeat = { .type = RAFT_APPEND, .from = 1, .to = 2, .term = 9 };

    for (; beats.came < two->messages; beats.came++) {
        uint64_t late_ms = relay.now_ms - beats.sent_ms[beats.came];
        beats.late_ms = late_ms > beats.late_ms ? late_ms : beats.late_ms;
    }
    if (relay.now_ms % (HEARTBEAT_MS / 4) != 0)
        return;
    ck_assert_int_lt(beats.sent, BEATS_MAX);
    beats.sent_ms[beats.sent++] = relay.now_ms;
    peers_send(one->peers, &heartbeat, NULL);
}

static const struct {
    double bits_per_s;
    uint64_t blocks;
    double share;     /* of the link that the file gets, at least; the rest is heartbeats */
    uint64_t late_ms; /* at most */
} thin_rows[] = {
    { 64e3, 4, 0.0, 400 }, /* a packet takes 160 ms here, and the heartbeats half of the link */
    { 256e3, 8, 0.5, 100 },
    { 1e6, 32, 0.75, HEARTBEAT_MS / 2 },
    { 2e6, 64, 0.75, HEARTBEAT_MS / 2 },
    { 10e6, 256, 0.85, HEARTBEAT_MS / 2 },
    { 100e6, 1024, 0.85, HEARTBEAT_MS / 2 },
};

START_TEST(heartbeats_are_not_late_while_a_snapshot_is_on_a_thin_link)
{
    if ((unsigned)_i % test_stride() != 0)
        return;
    set_transfer(thin_rows[_i].blocks);
    start_thin_pair(thin_rows[_i].bits_per_s);
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    uint64_t start_ms = relay.now_ms;

    while (giver.status != PEER_SNAPSHOT_INSTALLED) {
        give(one, 2);
        beat();
        relay_step();
        ck_assert_uint_le(link_of(one)->output.size, 2 * PEER_CHUNK_BYTES_MAX);
    }
    double used = (double)file.size / relay.there.bytes_per_ms / (double)(relay.now_ms - start_ms);
    ck_assert_msg(beats.late_ms <= thin_rows[_i].late_ms, "%" PRIu64 " ms late", beats.late_ms);
    ck_assert_msg(used >= thin_rows[_i].share, "only %.0f %% were used", 100 * used);
    ck_assert_int_ge(beats.came, 20);
    ck_assert_mem_eq(taker.bytes, file.bytes, file.size);
    ck_assert_int_eq(one->downs + two->downs, 0);
}
END_TEST

/* 60 ms for a round, more than the window would ever allow to a queue. */
START_TEST(a_long_path_is_no_thin_link)
{
    set_transfer(512);
    start_thin_pair(20e6);
    struct host *one = &cluster.hosts[0];
    relay.there.delay_ms = relay.back.delay_ms = 30;
    uint64_t start_ms = relay.now_ms;

    while (giver.status != PEER_SNAPSHOT_INSTALLED) {
        give(one, 2);
        beat();
        relay_step();
    }
    double used = (double)file.size / relay.there.bytes_per_ms / (double)(relay.now_ms - start_ms);
    ck_assert_msg(used >= 0.6, "only %.0f %% were used", 100 * used);
    uint64_t bound_ms = 30 + HEARTBEAT_MS / 2;
    ck_assert_msg(beats.late_ms <= bound_ms, "%" PRIu64 " ms late", beats.late_ms);
    ck_assert_mem_eq(taker.bytes, file.bytes, file.size);
}
END_TEST

/* The same of entries, by the room that the link says it has for them. */
START_TEST(heartbeats_are_not_late_behind_entries_on_a_thin_link)
{
    if ((unsigned)_i % test_stride() != 0)
        return;
    static const uint32_t sizes[] = { 100, 1000, 4000 };
    uint32_t size = sizes[_i];
    set_transfer(1);
    start_thin_pair(2e6);
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct stream stream = { 0 };
    int appends = 0;

    for (int i = 0; i < 3000; i++) {
        uint32_t count = (uint32_t)(peers_entries_room(one->peers, 2, size) / size);
        count = count < RAFT_APPEND_ENTRIES_MAX ? count : RAFT_APPEND_ENTRIES_MAX;
        if (count > 0) {
            ck_assert(send_append(one, 2, &stream, count, size));
            beats.sent_ms[beats.sent++] = relay.now_ms;
            appends++;
        }
        beat();
        relay_step();
    }
    uint64_t piece_ms = (uint64_t)(size / relay.there.bytes_per_ms);
    uint64_t bound_ms = 2 * QUEUE_MS + piece_ms; /* which cannot be cut */
    ck_assert_msg(beats.late_ms <= bound_ms, "%" PRIu64 " ms late", beats.late_ms);
    double used = (double)two->entry_bytes / relay.there.bytes_per_ms / 3000;
    ck_assert_msg(used >= 0.75, "only %.0f %% were used", 100 * used);
    ck_assert_int_ge(appends, 10);
    ck_assert_int_eq(one->downs + two->downs, 0);
}
END_TEST

START_TEST(a_long_path_is_no_thin_link_for_entries)
{
    set_transfer(1);
    start_thin_pair(20e6);
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct stream stream = { 0 };
    relay.there.delay_ms = relay.back.delay_ms = 30;

    for (int i = 0; i < 4000; i++) {
        if (peers_entries_room(one->peers, 2, 1000) >= 1000)
            ck_assert(send_append(one, 2, &stream, 1, 1000));
        relay_step();
    }
    uint64_t had = two->entry_bytes;
    for (int i = 0; i < 1000; i++) {
        if (peers_entries_room(one->peers, 2, 1000) >= 1000)
            ck_assert(send_append(one, 2, &stream, 1, 1000));
        relay_step();
    }
    ck_assert_uint_ge(two->entry_bytes - had, 900 * 1000); /* all that was asked for: 1 in a ms */
}
END_TEST

START_TEST(an_entry_larger_than_the_window_goes_alone)
{
    set_transfer(1);
    start_thin_pair(10e6);
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct stream stream = { 0 };

    for (uint64_t i = 1; i <= 10; i++) {
        while (peers_entries_room(one->peers, 2, 200000) < 200000)
            relay_step();
        ck_assert_uint_eq(two->entry_count, i - 1);
        ck_assert(send_append(one, 2, &stream, 1, 200000));
        ck_assert_uint_eq(peers_entries_room(one->peers, 2, 200000), 0);
        ck_assert_uint_eq(peers_entries_room(one->peers, 2, 1), 0);
        ck_assert_uint_ge(peers_room(one->peers, 2, 1), 200000);
    }
    ck_assert_uint_lt(peers_find_up(one->peers, 2)->link->window.bytes, 200000);
    ck_assert_uint_ge(peers_find_up(one->peers, 2)->link->window.bytes, WINDOW_BYTES_MIN);
}
END_TEST

/* Both at once: entries have the link's room first, and pass what waits of the snapshot. */
START_TEST(entries_pass_a_snapshot_on_a_thin_link)
{
    set_transfer(64);
    start_thin_pair(2e6);
    struct host *one = &cluster.hosts[0], *two = &cluster.hosts[1];
    struct stream stream = { 0 };
    uint64_t sent_ms = 0, late_ms = 0;

    for (int i = 0; i < 3000; i++) {
        if (two->entry_count == stream.count && i % 20 == 0) {
            ck_assert(send_append(one, 2, &stream, 1, 1000));
            sent_ms = relay.now_ms;
        }
        give(one, 2);
        relay_step();
        uint64_t took_ms = relay.now_ms - sent_ms;
        if (two->entry_count < stream.count)
            late_ms = took_ms > late_ms ? took_ms : late_ms;
    }
    ck_assert_uint_ge(stream.count, 50);
    ck_assert_msg(late_ms <= HEARTBEAT_MS / 2, "%" PRIu64 " ms late", late_ms);
    ck_assert_uint_ge(taker.received, 20 * BLOCK);
    ck_assert_int_eq(one->downs + two->downs, 0);
}
END_TEST

START_TEST(a_transfer_goes_on_from_where_its_link_was_lost)
{
    set_transfer(64);
    start_thin_pair(10e6);
    struct host *one = &cluster.hosts[0];

    for (uint64_t cut = 1; cut <= 5; cut++) {
        while (taker.received < cut * 10 * BLOCK) {
            give(one, 2);
            relay_step();
        }
        relay_cut();
        ck_assert_uint_eq(peers_snapshot_room(one->peers, 2), 0);
        give(one, 2);
        relay_accept();
        ck_assert_uint_eq(link_of(one)->bulk_out.size, 0);
    }
    while (giver.status != PEER_SNAPSHOT_INSTALLED) {
        give(one, 2);
        relay_step();
    }
    ck_assert_mem_eq(taker.bytes, file.bytes, file.size);
    ck_assert_int_eq(taker.offers, 6);
    /* A cut costs what was queued and under way, not what had come. */
    ck_assert_uint_le(giver.sent_bytes, file.size + 5 * 10 * BLOCK);
}
END_TEST

static TCase *add_tcase(Suite *suite, const char *name)
{
    TCase *tcase = tcase_create(name);
    suite_add_tcase(suite, tcase);
    tcase_set_timeout(tcase, 120);
    return tcase;
}

static void add_links(Suite *suite)
{
    TCase *tcase = add_tcase(suite, "links");
    tcase_add_checked_fixture(tcase, NULL, release_transfer);

    tcase_add_loop_test(tcase, a_snapshot_arrives_byte_for_byte, 0, COUNT(file_rows));
    tcase_add_test(tcase, both_ends_may_give_and_take_at_once);
    tcase_add_test(tcase, memory_of_a_transfer_is_bounded_and_given_back);
    tcase_add_test(tcase, who_has_no_use_for_snapshots_ignores_them);
    tcase_add_test(tcase, a_snapshot_that_the_node_refuses_costs_the_link);
    tcase_add_test(tcase, no_more_is_sent_than_may_be_unreceived);
    tcase_add_loop_test(tcase, the_queue_is_some_windows_worth, 0, COUNT(room_rows));
    tcase_add_test(tcase, a_new_link_has_all_its_room);
    tcase_add_test(tcase, parts_wait_until_the_output_is_short);
    tcase_add_test_raise_signal(tcase, a_chunk_beyond_the_room_stops, SIGABRT);
    tcase_add_test(tcase, offers_without_end_cost_the_link_and_not_the_memory);
    tcase_add_test(tcase, nothing_is_for_nobody);

    tcase_add_loop_test(tcase, a_chunk_may_be_cut_into_pieces_of_any_size, 0, COUNT(piece_rows));
    tcase_add_test(tcase, pieces_may_be_of_different_sizes);
    tcase_add_loop_test(tcase, a_bad_snapshot_costs_the_link_and_is_not_delivered, 0, SIN_COUNT);
    tcase_add_loop_test(tcase, a_stranger_gets_no_answer_to_what_is_not_for_strangers,
                        FRAME_SNAPSHOT, FRAME_PART + 1);
    tcase_add_loop_test(tcase, an_answer_to_our_hello_is_a_hello, FRAME_SNAPSHOT, FRAME_PART + 1);
    tcase_add_test(tcase, an_echo_is_answered_at_once_with_its_number);
    tcase_add_test(tcase, answers_to_no_echo_change_nothing);
    tcase_add_test(tcase, a_flood_of_echoes_that_does_not_read_costs_the_link_and_not_the_memory);
    tcase_add_test(tcase, echo_numbers_of_two_links_have_nothing_in_common);
    tcase_add_test(tcase, a_reader_that_stands_still_is_given_a_window_and_no_more);
}

static void add_thin_links(Suite *suite)
{
    TCase *tcase = add_tcase(suite, "thin links");
    tcase_add_checked_fixture(tcase, NULL, release_relay);

    tcase_add_loop_test(tcase, heartbeats_are_not_late_while_a_snapshot_is_on_a_thin_link, 0,
                        COUNT(thin_rows));
    tcase_add_test(tcase, a_long_path_is_no_thin_link);
    tcase_add_loop_test(tcase, heartbeats_are_not_late_behind_entries_on_a_thin_link, 0, 3);
    tcase_add_test(tcase, a_long_path_is_no_thin_link_for_entries);
    tcase_add_test(tcase, an_entry_larger_than_the_window_goes_alone);
    tcase_add_test(tcase, entries_pass_a_snapshot_on_a_thin_link);
    tcase_add_test(tcase, a_transfer_goes_on_from_where_its_link_was_lost);
}

int main(void)
{
    Suite *suite = suite_create("peer_bulk");
    add_links(suite);
    add_thin_links(suite);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
