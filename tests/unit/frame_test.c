/* Frames: what is encoded decodes to the same, and nothing else decodes at all. */
#include "server/peer/frame.h"

#include <check.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "tests/unit/forked.h"
#include "tests/unit/slow.h"

#define BYTES_MAX (128u << 10)

/* -- Samples: one frame of each kind ----------------------------------------------------------- */

struct sample {
    uint8_t bytes[BYTES_MAX];
    size_t size;
};

static uint64_t next_random(uint64_t *state)
{
    *state = *state * 6364136223846793005u + 1442695040888963407u;
    return *state >> 33;
}

/* Seals `count` entries with the given first position into `bytes`; each half has one term. */
static size_t make_entries(uint8_t *bytes, struct entry *entries, uint32_t count,
                           struct raft_pos first, uint64_t chain, uint32_t payload_size)
{
    uint64_t random = first.index;
    size_t total = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint8_t *at = bytes + total;
        uint32_t size = ENTRY_HEADER_SIZE + payload_size + i % 7;
        for (uint32_t j = ENTRY_HEADER_SIZE; j < size; j++)
            at[j] = (uint8_t)next_random(&random);
        entries[i] = (struct entry){
            .kind = ENTRY_COMMANDS,
            .term = first.term + (i >= count / 2 ? 1 : 0),
            .index = first.index + i,
            .clock_ms = 1000 + i,
            .count = 1,
            .size = size,
        };
        entry_seal(at, chain, &entries[i], NULL);
        chain = entries[i].chain;
        total += size;
    }
    return total;
}

static void make_append(struct sample *sample, struct raft_pos prev, uint32_t count)
{
    static uint8_t bytes[BYTES_MAX];
    struct entry entries[RAFT_APPEND_ENTRIES_MAX] = { 0 };
    struct raft_message message = { .type = RAFT_APPEND, .from = 3, .to = 1, .term = 9 };
    struct raft_pos first = { prev.term == 0 ? 1 : prev.term, prev.index + 1 };
    size_t entries_size = make_entries(bytes, entries, count, first, 77, 40);

    message.append.prev = prev;
    message.append.commit_index = 12345;
    message.append.round = 0x1122334455667788u;
    message.append.entry_count = count;
    for (uint32_t i = 0; i < count; i++)
        message.append.entry_terms[i] = entries[i].term;
    size_t size = frame_encode_message(sample->bytes, &message, entries);
    memcpy(sample->bytes + size, bytes, entries_size);
    sample->size = size + entries_size;
}

static void make_heartbeat(struct sample *sample)
{
    make_append(sample, (struct raft_pos){ 8, 700 }, 0);
}

static void make_append_first(struct sample *sample)
{
    make_append(sample, (struct raft_pos){ 0, 0 }, 1);
}

static void make_append_full(struct sample *sample)
{
    make_append(sample, (struct raft_pos){ 8, 700 }, RAFT_APPEND_ENTRIES_MAX);
}

static void make_message(struct sample *sample, const struct raft_message *message)
{
    sample->size = frame_encode_message(sample->bytes, message, NULL);
}

static void make_time(struct sample *sample)
{
    make_message(sample, &(struct raft_message){
                             .type = RAFT_APPEND,
                             .from = 3,
                             .to = 1,
                             .term = 9,
                             .append = { .prev = { 8, 700 }, .clock_ms = 0x1122334455667788u } });
}

static void make_append_yes(struct sample *sample)
{
    make_message(sample,
                 &(struct raft_message){
                     .type = RAFT_APPEND_REPLY,
                     .from = 1,
                     .to = 3,
                     .term = 9,
                     .append_reply = { .success = true, .round = 5, .durable_index = 764 } });
}

static void make_append_no(struct sample *sample)
{
    make_message(sample, &(struct raft_message){ .type = RAFT_APPEND_REPLY,
                                                 .from = 1,
                                                 .to = 3,
                                                 .term = 9,
                                                 .append_reply = { .round = UINT64_MAX,
                                                                   .rejected_index = 700,
                                                                   .last_index = 720,
                                                                   .conflict = { 4, 650 } } });
}

static void make_pre_vote(struct sample *sample)
{
    make_message(sample, &(struct raft_message){ .type = RAFT_VOTE,
                                                 .from = 2,
                                                 .to = 1,
                                                 .term = 10,
                                                 .vote = { { 9, 800 }, .pre_vote = true } });
}

static void make_transfer_vote(struct sample *sample)
{
    make_message(sample, &(struct raft_message){ .type = RAFT_VOTE,
                                                 .from = 2,
                                                 .to = 1,
                                                 .term = 1,
                                                 .vote = { { 0, 0 }, .transfer = true } });
}

static void make_naming_vote(struct sample *sample)
{
    make_message(sample,
                 &(struct raft_message){ .type = RAFT_VOTE,
                                         .from = 2,
                                         .to = 1,
                                         .term = 10,
                                         .vote = { { 9, 800 }, .directory = 0xc1c2c3c4c5c6 } });
}

static void make_vote_yes(struct sample *sample)
{
    make_message(sample, &(struct raft_message){ .type = RAFT_VOTE_REPLY,
                                                 .from = 2,
                                                 .to = 1,
                                                 .term = 10,
                                                 .vote_reply = { .granted = true } });
}

static void make_pre_vote_no(struct sample *sample)
{
    make_message(sample, &(struct raft_message){ .type = RAFT_VOTE_REPLY,
                                                 .from = 2,
                                                 .to = 1,
                                                 .term = 0,
                                                 .vote_reply = { .pre_vote = true } });
}

static void make_question(struct sample *sample)
{
    make_message(sample, &(struct raft_message){ .type = RAFT_APPEND,
                                                 .from = 3,
                                                 .to = 1,
                                                 .term = 9,
                                                 .append = { .round = 5, .wants_promise = true } });
}

static void make_promise(struct sample *sample)
{
    make_message(sample,
                 &(struct raft_message){
                     .type = RAFT_APPEND_REPLY,
                     .from = 1,
                     .to = 3,
                     .term = 9,
                     .append_reply = { .success = true, .round = 5, .promised_ms = 60000 } });
}

static void make_timeout_now(struct sample *sample)
{
    make_message(sample,
                 &(struct raft_message){
                     .type = RAFT_TIMEOUT_NOW, .from = 3, .to = 1, .term = FRAME_NUMBER_MAX });
}

static void make_hello(struct sample *sample)
{
    struct frame_hello hello = { .protocol_min = 1,
                                 .protocol_max = 3,
                                 .servers = 0x01020304,
                                 .features = 0xf0f1f2f3f4f5f6f7u,
                                 .incarnation = 0xabcdef0123456789u,
                                 .boot = 42,
                                 .cluster = "the-cluster_1.x",
                                 .cluster_id = "sixteen bytes 56" };
    sample->size = frame_encode(FRAME_HELLO, sample->bytes, 0, 0x7fffffff, &hello);
}

static void make_refusal(struct sample *sample)
{
    struct frame_refusal refusal = { .reason = 4711, .protocol_min = 2, .protocol_max = 2 };
    memset(refusal.cluster, 'c', FRAME_CLUSTER_MAX - 1);
    sample->size = frame_encode(FRAME_REFUSAL, sample->bytes, 2, 1, &refusal);
}

static void make_alive(struct sample *sample)
{
    sample->size = frame_encode(FRAME_ALIVE, sample->bytes, 2, 1, NULL);
}

/* Blocks as they stand in a snapshot's file: the sum of the rest, and the rest. */
static void make_blocks(uint8_t *bytes, uint32_t size)
{
    uint64_t random = size;

    for (uint32_t at = 0; at < size; at += PEER_BLOCK_BYTES) {
        for (uint32_t i = 4; i < PEER_BLOCK_BYTES; i++)
            bytes[at + i] = (uint8_t)next_random(&random);
        store_u32(bytes + at, crc32c(0, bytes + at + 4, PEER_BLOCK_BYTES - 4));
    }
}

/* The last `size` bytes of a file of 5 blocks. */
static void make_snapshot(struct sample *sample, uint32_t size)
{
    struct peer_snapshot snapshot = { .term = 9,
                                      .index = 700,
                                      .snapshot_term = 8,
                                      .chain = 0x1122334455667788u,
                                      .bytes = 5 * PEER_BLOCK_BYTES,
                                      .offset = 5 * PEER_BLOCK_BYTES - size,
                                      .size = size };
    size_t body = frame_encode(FRAME_SNAPSHOT, sample->bytes, 3, 1, &snapshot);
    make_blocks(sample->bytes + body, size);
    sample->size = body + size;
}

static void make_offer(struct sample *sample)
{
    make_snapshot(sample, 0);
}

static void make_chunk(struct sample *sample)
{
    make_snapshot(sample, PEER_BLOCK_BYTES);
}

static void make_chunk_full(struct sample *sample)
{
    make_snapshot(sample, PEER_CHUNK_BYTES_MAX);
}

static void make_snapshot_reply(struct sample *sample)
{
    struct peer_snapshot_reply reply = { .term = 9,
                                         .index = 700,
                                         .snapshot_term = 8,
                                         .received = 3 * PEER_BLOCK_BYTES,
                                         .status = PEER_SNAPSHOT_BAD };
    sample->size = frame_encode(FRAME_SNAPSHOT_REPLY, sample->bytes, 1, 3, &reply);
}

static void make_echo(struct sample *sample)
{
    struct frame_echo echo = { .number = UINT64_MAX };
    sample->size = frame_encode(FRAME_ECHO, sample->bytes, 3, 1, &echo);
}

static void make_echo_answer(struct sample *sample)
{
    struct frame_echo echo = { .number = 7, .answer = true };
    sample->size = frame_encode(FRAME_ECHO, sample->bytes, 1, 3, &echo);
}

static void make_part_of(struct sample *sample, uint32_t size)
{
    struct frame_part part = { .position = 0xfedcba9876543210u, .size = size };
    size_t body = frame_encode(FRAME_PART, sample->bytes, 3, 1, &part);
    memset(sample->bytes + body, 0x89, size);
    sample->size = body + size;
}

static void make_part(struct sample *sample)
{
    make_part_of(sample, 777);
}

/* The last one but a byte. */
static void make_piece_of(struct sample *sample, uint32_t size)
{
    struct peer_piece piece = { .term = 9,
                                .index = 701,
                                .chain = 0x1122334455667788u,
                                .entry_size = ENTRY_SIZE_MAX,
                                .offset = ENTRY_SIZE_MAX - size - 1,
                                .size = size };
    size_t body = frame_encode(FRAME_PIECE, sample->bytes, 3, 1, &piece);
    memset(sample->bytes + body, 0x89, size);
    sample->size = body + size;
}

static void make_piece(struct sample *sample)
{
    make_piece_of(sample, 777);
}

static const uint64_t piecewise_chain = 0x8877665544332211u;
static uint8_t piecewise_bytes[ENTRY_HEADER_SIZE + 1000];

/* An append whose one entry has gone before it, into piecewise_bytes. */
static void make_piecewise(struct sample *sample)
{
    struct entry entry = { .kind = ENTRY_COMMANDS,
                           .term = 8,
                           .index = 701,
                           .clock_ms = 5,
                           .count = 1,
                           .size = sizeof piecewise_bytes };
    struct raft_message message = { .type = RAFT_APPEND, .from = 3, .to = 1, .term = 9 };

    memset(piecewise_bytes, 0x5a, sizeof piecewise_bytes);
    entry_seal(piecewise_bytes, piecewise_chain, &entry, NULL);
    message.append.prev = (struct raft_pos){ 8, 700 };
    message.append.entry_count = 1;
    message.append.entry_terms[0] = 8;
    sample->size = frame_encode_piecewise(sample->bytes, &message, &entry);
}

static void make_address(struct sample *sample)
{
    struct peer_address address = { .members_index = 0x1122334455667788u,
                                    .client_port = 9000,
                                    .log_port = 8000,
                                    .host = "db-7.example.org" };
    sample->size = frame_encode(FRAME_ADDRESS, sample->bytes, 1, 3, &address);
}

static void make_longest_address(struct sample *sample)
{
    struct peer_address address = { .client_port = 65535, .log_port = 1 };
    memset(address.host, '~', OS_HOST_MAX - 1);
    sample->size = frame_encode(FRAME_ADDRESS, sample->bytes, 1, 3, &address);
}

static void make_report(struct sample *sample)
{
    struct peer_report report = { .settled = { 3, 24, 0x1122334455667788u, 20,
                                               0x0102030405060708u },
                                  .last = { 4, 31, 0x99aabbccddeeff00u, 29, 0x0807060504030201u },
                                  .vote = PEER_IS_BARRED,
                                  .diverged = true };
    sample->size = frame_encode(FRAME_REPORT, sample->bytes, 3, 1, &report);
}

static void make_summary(struct sample *sample)
{
    struct peer_summary summary = {
        .term = 1,
        .leader = 2,
        .role = 3,
        .marks = 0x8004,
        .last_index = 5,
        .durable_index = 6,
        .commit_index = 7,
        .applied_index = 8,
        .keys = 9,
        .store_bytes = UINT64_MAX,
        .writes = 11,
        .reads = 12,
        .request_us_p50 = 13,
        .request_us_p99 = 14,
        .flush_us_p99 = 15,
        .clients = UINT32_MAX,
        .version = "1.22.333-rc4444",
    };
    sample->size = frame_encode(FRAME_SUMMARY, sample->bytes, 3, 1, &summary);
}

/* Two channels of 3 and 0 bytes; or how many have subscribed to them. */
static void make_audience(struct sample *sample, const struct peer_numsub *audience)
{
    size_t body = frame_encode(FRAME_AUDIENCE, sample->bytes, 3, 1, audience);
    memcpy(sample->bytes + body, "\3\0\0\0abc\0\0\0\0", audience->size);
    sample->size = body + audience->size;
}

static void make_audience_question(struct sample *sample)
{
    make_audience(sample, &(struct peer_numsub){
                              .number = UINT64_MAX, .is_sharded = true, .count = 2, .size = 11 });
}

static void make_audience_answer(struct sample *sample)
{
    make_audience(sample,
                  &(struct peer_numsub){ .number = 7, .is_reply = true, .count = 2, .size = 8 });
}

static void make_wait(struct sample *sample)
{
    const struct peer_block wait = {
        .term = 7,
        .origin = UINT64_MAX,
        .number = 9,
        .waited_ns = 10,
        .kind = PEER_BLOCK,
        .size = 5,
        .bytes = (const uint8_t *)"a call",
    };
    sample->size = frame_encode(FRAME_WAIT, sample->bytes, 3, 1, &wait);
    memcpy(sample->bytes + sample->size, wait.bytes, wait.size);
    sample->size += wait.size;
}

static void make_script(struct sample *sample)
{
    const struct peer_script script = { .number = UINT64_MAX,
                                        .hash = "e0e1f9fabfc9d4800c877a703b823ac0578ff8d",
                                        .offset = 3,
                                        .total = 8,
                                        .kind = PEER_SCRIPT_FOUND,
                                        .is_loaded = true,
                                        .size = 5 };

    sample->size = frame_encode(FRAME_SCRIPT, sample->bytes, 3, 1, &script);
    memcpy(sample->bytes + sample->size, "urn 1", script.size);
    sample->size += script.size;
}

static void make_wait_ended(struct sample *sample)
{
    const struct peer_block wait = {
        .term = 7, .origin = 8, .number = 9, .kind = PEER_BLOCK_ENDED
    };
    sample->size = frame_encode(FRAME_WAIT, sample->bytes, 3, 1, &wait);
}

static void make_report_of_nothing(struct sample *sample)
{
    struct peer_report report = { .vote = PEER_HAS_NO_DATA };
    sample->size = frame_encode(FRAME_REPORT, sample->bytes, 3, 1, &report);
}

static void make_channel(struct sample *sample, const struct peer_channel *channel)
{
    size_t body = frame_encode(FRAME_CHANNEL, sample->bytes, 1, 3, channel);
    memset(sample->bytes + body, 0x2a, channel->size);
    sample->size = body + channel->size;
}

static void make_requests(struct sample *sample)
{
    make_channel(sample, &(struct peer_channel){ .number = UINT64_MAX, .term = 9, .size = 1 });
}

static void make_answers(struct sample *sample)
{
    make_channel(sample, &(struct peer_channel){ .number = 0x1122334455667788u,
                                                 .position = 0xfedcba9876543210u,
                                                 .is_reply = true,
                                                 .size = PEER_CHANNEL_BYTES_MAX });
}

static void make_last_answer(struct sample *sample)
{
    make_channel(sample, &(struct peer_channel){ .number = 7, .taken = 300, .is_reply = true });
}

static const struct {
    const char *name;
    void (*make)(struct sample *sample);
    enum frame_type type;
} kinds[] = {
    { "hello", make_hello, FRAME_HELLO },
    { "refusal", make_refusal, FRAME_REFUSAL },
    { "alive", make_alive, FRAME_ALIVE },
    { "heartbeat", make_heartbeat, FRAME_APPEND },
    { "heartbeat that wants a promise", make_question, FRAME_APPEND },
    { "heartbeat that tells the time", make_time, FRAME_APPEND },
    { "promise", make_promise, FRAME_APPEND_REPLY },
    { "append of the first entry", make_append_first, FRAME_APPEND },
    { "append of 64 entries", make_append_full, FRAME_APPEND },
    { "append reply, yes", make_append_yes, FRAME_APPEND_REPLY },
    { "append reply, no", make_append_no, FRAME_APPEND_REPLY },
    { "pre-vote", make_pre_vote, FRAME_VOTE },
    { "vote of a transfer", make_transfer_vote, FRAME_VOTE },
    { "vote that names a directory", make_naming_vote, FRAME_VOTE },
    { "vote reply, yes", make_vote_yes, FRAME_VOTE_REPLY },
    { "pre-vote reply, no", make_pre_vote_no, FRAME_VOTE_REPLY },
    { "timeout now", make_timeout_now, FRAME_TIMEOUT_NOW },
    { "offer of a snapshot", make_offer, FRAME_SNAPSHOT },
    { "chunk of a snapshot", make_chunk, FRAME_SNAPSHOT },
    { "snapshot reply", make_snapshot_reply, FRAME_SNAPSHOT_REPLY },
    { "echo", make_echo, FRAME_ECHO },
    { "answer to an echo", make_echo_answer, FRAME_ECHO },
    { "part", make_part, FRAME_PART },
    { "piece", make_piece, FRAME_PIECE },
    { "append of an entry that has come", make_piecewise, FRAME_APPEND },
    { "address", make_address, FRAME_ADDRESS },
    { "longest address", make_longest_address, FRAME_ADDRESS },
    { "report", make_report, FRAME_REPORT },
    { "summary", make_summary, FRAME_SUMMARY },
    { "question about an audience", make_audience_question, FRAME_AUDIENCE },
    { "answer about an audience", make_audience_answer, FRAME_AUDIENCE },
    { "wait", make_wait, FRAME_WAIT },
    { "piece of a script", make_script, FRAME_SCRIPT },
    { "end of a wait", make_wait_ended, FRAME_WAIT },
    { "report of an empty log", make_report_of_nothing, FRAME_REPORT },
    { "requests", make_requests, FRAME_CHANNEL },
    { "answers", make_answers, FRAME_CHANNEL },
    { "the last answer", make_last_answer, FRAME_CHANNEL },
};
#define KIND_COUNT ((int)(sizeof kinds / sizeof kinds[0]))

static struct sample sample;
static struct frame frame;
static struct entry entries[RAFT_APPEND_ENTRIES_MAX];

/* From memory of exactly `size` bytes, so that a sanitizer sees a read beyond them. */
static enum frame_fault decode(const uint8_t *bytes, size_t size)
{
    static uint8_t *exact;
    free(exact);
    exact = malloc(size > 0 ? size : 1);
    ck_assert_ptr_nonnull(exact);
    memcpy(exact, bytes, size);
    return frame_decode(exact, size, &frame, entries);
}

/* `size` and the load behind it. */
static size_t add_load(uint8_t *bytes, size_t size, const uint8_t *load, uint32_t load_size)
{
    if (load_size > 0)
        memcpy(bytes + size, load, load_size);
    return size + load_size;
}

static size_t encode_message_again(uint8_t *bytes)
{
    struct entry entry = { .term = frame.message.append.entry_terms[0],
                           .index = frame.message.append.prev.index + 1,
                           .size = frame.entry_size };
    if (frame.type == FRAME_APPEND && frame.entry_size > 0)
        return frame_encode_piecewise(bytes, &frame.message, &entry);
    size_t size = frame_encode_message(bytes, &frame.message, entries);
    uint32_t count = frame.type == FRAME_APPEND ? frame.message.append.entry_count : 0;
    for (uint32_t i = 0; i < count; i++)
        size = add_load(bytes, size, entries[i].bytes, entries[i].size);
    return size;
}

/* The same bytes again, from what was decoded. */
static size_t encode_again(uint8_t *bytes)
{
    switch (frame.type) {
    case FRAME_HELLO:
        return frame_encode(FRAME_HELLO, bytes, frame.from, frame.to, &frame.hello);
    case FRAME_REFUSAL:
        return frame_encode(FRAME_REFUSAL, bytes, frame.from, frame.to, &frame.refusal);
    case FRAME_ALIVE:
        return frame_encode(FRAME_ALIVE, bytes, frame.from, frame.to, NULL);
    case FRAME_SNAPSHOT:
        return add_load(bytes,
                        frame_encode(FRAME_SNAPSHOT, bytes, frame.from, frame.to, &frame.snapshot),
                        frame.snapshot.chunk, frame.snapshot.size);
    case FRAME_SNAPSHOT_REPLY:
        return frame_encode(FRAME_SNAPSHOT_REPLY, bytes, frame.from, frame.to,
                            &frame.snapshot_reply);
    case FRAME_ECHO:
        return frame_encode(FRAME_ECHO, bytes, frame.from, frame.to, &frame.echo);
    case FRAME_PART:
        return add_load(bytes, frame_encode(FRAME_PART, bytes, frame.from, frame.to, &frame.part),
                        frame.part.bytes, frame.part.size);
    case FRAME_PIECE:
        return add_load(bytes, frame_encode(FRAME_PIECE, bytes, frame.from, frame.to, &frame.piece),
                        frame.piece.bytes, frame.piece.size);
    case FRAME_ADDRESS:
        return frame_encode(FRAME_ADDRESS, bytes, frame.from, frame.to, &frame.address);
    case FRAME_REPORT:
        return frame_encode(FRAME_REPORT, bytes, frame.from, frame.to, &frame.report);
    case FRAME_SUMMARY:
        return frame_encode(FRAME_SUMMARY, bytes, frame.from, frame.to, &frame.summary);
    case FRAME_AUDIENCE:
        return add_load(bytes,
                        frame_encode(FRAME_AUDIENCE, bytes, frame.from, frame.to, &frame.audience),
                        frame.audience.bytes, frame.audience.size);
    case FRAME_SCRIPT:
        return add_load(bytes,
                        frame_encode(FRAME_SCRIPT, bytes, frame.from, frame.to, &frame.script),
                        frame.script.bytes, frame.script.size);
    case FRAME_WAIT:
        return add_load(bytes, frame_encode(FRAME_WAIT, bytes, frame.from, frame.to, &frame.wait),
                        frame.wait.bytes, frame.wait.size);
    case FRAME_CHANNEL:
        return add_load(bytes,
                        frame_encode(FRAME_CHANNEL, bytes, frame.from, frame.to, &frame.channel),
                        frame.channel.bytes, frame.channel.size);
    default:
        return encode_message_again(bytes);
    }
}

static void reseal(void)
{
    store_u32(sample.bytes + 4, crc32c(0, sample.bytes + 8, load_u32(sample.bytes + 8) - 8));
}

/* -- Whole, cut, flipped ----------------------------------------------------------------------- */

START_TEST(what_is_encoded_decodes_and_encodes_to_the_same_bytes)
{
    static uint8_t again[BYTES_MAX];
    kinds[_i].make(&sample);

    ck_assert_msg(decode(sample.bytes, sample.size) == FRAME_WHOLE, "%s", kinds[_i].name);
    ck_assert_int_eq(frame.type, kinds[_i].type);
    ck_assert_uint_eq(frame.size, sample.size);
    ck_assert_uint_eq(encode_again(again), sample.size);
    ck_assert_msg(memcmp(again, sample.bytes, sample.size) == 0, "%s", kinds[_i].name);
}
END_TEST

/* A decoded message keeps nothing of what stood in the caller's memory before. */
START_TEST(what_is_not_sent_is_not_set)
{
    make_append_first(&sample);
    memset(&frame, 0xff, sizeof frame);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert(!frame.message.append.no_room);
}
END_TEST

START_TEST(bytes_behind_a_frame_are_not_looked_at)
{
    kinds[_i].make(&sample);
    size_t size = sample.size;
    memset(sample.bytes + size, 0xa5, 100);

    ck_assert_int_eq(decode(sample.bytes, size + 100), FRAME_WHOLE);
    ck_assert_uint_eq(frame.size, size);
}
END_TEST

START_TEST(a_truncated_frame_is_not_yet_whole)
{
    kinds[_i].make(&sample);

    for (size_t size = 0; size < sample.size; size++) {
        enum frame_fault fault = decode(sample.bytes, size);
        ck_assert_msg(fault == FRAME_CUT, "%s cut to %zu: %s", kinds[_i].name, size,
                      frame_fault_text(fault));
        ck_assert_msg(frame.size > size && frame.size <= sample.size,
                      "%s cut to %zu waits for %zu of %zu", kinds[_i].name, size, frame.size,
                      sample.size);
    }
}
END_TEST

/* Of a part, and of a piece, only what is put together from it says whether its load is good; of a stream, an
 * audience or a wait, nothing does. */
START_TEST(a_changed_byte_is_never_read_as_a_frame)
{
    kinds[_i].make(&sample);
    size_t end = kinds[_i].type == FRAME_PART       ? FRAME_PART_SIZE
                 : kinds[_i].type == FRAME_PIECE    ? FRAME_PIECE_SIZE
                 : kinds[_i].type == FRAME_CHANNEL  ? FRAME_CHANNEL_SIZE
                 : kinds[_i].type == FRAME_AUDIENCE ? FRAME_AUDIENCE_SIZE
                 : kinds[_i].type == FRAME_SCRIPT   ? FRAME_SCRIPT_SIZE
                 : kinds[_i].type == FRAME_WAIT     ? FRAME_WAIT_SIZE
                                                    : sample.size;
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE); /* and leaves its traces */

    for (size_t at = 0; at < end; at += test_stride()) {
        for (int bit = 0; bit < 9; bit++) {
            uint8_t change = (uint8_t)(bit == 8 ? 0xff : 1 << bit);
            if (sample.size > 1000 && bit > 0 && bit < 7)
                continue; /* thousands of bytes: one low bit, one high bit and all are enough */
            sample.bytes[at] ^= change;
            enum frame_fault fault = decode(sample.bytes, sample.size);
            sample.bytes[at] ^= change;
            ck_assert_msg(fault != FRAME_WHOLE, "%s with byte %zu changed by 0x%02x",
                          kinds[_i].name, at, change);
            ck_assert_msg(fault != FRAME_CUT || frame.size > sample.size, "%s byte %zu",
                          kinds[_i].name, at);
        }
    }
}
END_TEST

START_TEST(what_follows_is_found_at_frame_size)
{
    kinds[_i].make(&sample);
    static uint8_t two[2 * BYTES_MAX];
    size_t size = sample.size;
    memcpy(two, sample.bytes, size);
    make_vote_yes(&sample);
    memcpy(two + size, sample.bytes, sample.size);

    ck_assert_int_eq(decode(two, size + sample.size), FRAME_WHOLE);
    ck_assert_int_eq(decode(two + frame.size, sample.size), FRAME_WHOLE);
    ck_assert_int_eq(frame.type, FRAME_VOTE_REPLY);
}
END_TEST

START_TEST(every_field_arrives)
{
    make_append_no(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    const struct raft_message *message = &frame.message;
    ck_assert_int_eq(message->type, RAFT_APPEND_REPLY);
    ck_assert_uint_eq(message->from, 1);
    ck_assert_uint_eq(message->to, 3);
    ck_assert_uint_eq(message->term, 9);
    ck_assert(!message->append_reply.success);
    ck_assert_uint_eq(message->append_reply.round, UINT64_MAX);
    ck_assert_uint_eq(message->append_reply.durable_index, 0);
    ck_assert_uint_eq(message->append_reply.rejected_index, 700);
    ck_assert_uint_eq(message->append_reply.last_index, 720);
    ck_assert_uint_eq(message->append_reply.conflict.term, 4);
    ck_assert_uint_eq(message->append_reply.conflict.index, 650);

    make_append_yes(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert(message->append_reply.success);
    ck_assert_uint_eq(message->append_reply.durable_index, 764);

    make_time(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(message->append.clock_ms, 0x1122334455667788u);

    make_append_full(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(message->append.prev.term, 8);
    ck_assert_uint_eq(message->append.prev.index, 700);
    ck_assert_uint_eq(message->append.commit_index, 12345);
    ck_assert_uint_eq(message->append.round, 0x1122334455667788u);
    ck_assert_uint_eq(message->append.entry_count, 64);
    ck_assert_uint_eq(message->append.entry_terms[31], 8);
    ck_assert_uint_eq(message->append.entry_terms[32], 9);
    ck_assert_uint_eq(message->append.clock_ms, 0);
    ck_assert_uint_eq(entries[63].index, 764);

    make_pre_vote(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(message->vote.last.term, 9);
    ck_assert_uint_eq(message->vote.last.index, 800);
    ck_assert(message->vote.pre_vote && !message->vote.transfer);
    make_transfer_vote(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert(!message->vote.pre_vote && message->vote.transfer);
    make_vote_yes(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert(message->vote_reply.granted && !message->vote_reply.pre_vote);
    make_pre_vote_no(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert(!message->vote_reply.granted && message->vote_reply.pre_vote);

    make_hello(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(frame.hello.protocol_min, 1);
    ck_assert_uint_eq(frame.hello.protocol_max, 3);
    ck_assert_uint_eq(frame.hello.features, 0xf0f1f2f3f4f5f6f7u);
    ck_assert_uint_eq(frame.hello.incarnation, 0xabcdef0123456789u);
    ck_assert_uint_eq(frame.hello.boot, 42);
    ck_assert_str_eq(frame.hello.cluster, "the-cluster_1.x");
    ck_assert_uint_eq(frame.to, 0x7fffffff);
    make_refusal(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(frame.refusal.reason, 4711);
    ck_assert_uint_eq(frame.refusal.protocol_max, 2);
    ck_assert_uint_eq(strlen(frame.refusal.cluster), FRAME_CLUSTER_MAX - 1);
}
END_TEST

START_TEST(every_field_of_a_snapshot_arrives)
{
    make_chunk_full(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    const struct peer_snapshot *snapshot = &frame.snapshot;
    ck_assert_uint_eq(snapshot->term, 9);
    ck_assert_uint_eq(snapshot->index, 700);
    ck_assert_uint_eq(snapshot->snapshot_term, 8);
    ck_assert_uint_eq(snapshot->chain, 0x1122334455667788u);
    ck_assert_uint_eq(snapshot->bytes, 5 * PEER_BLOCK_BYTES);
    ck_assert_uint_eq(snapshot->offset, PEER_BLOCK_BYTES);
    ck_assert_uint_eq(snapshot->size, PEER_CHUNK_BYTES_MAX);
    ck_assert_mem_eq(snapshot->chunk, sample.bytes + FRAME_SNAPSHOT_SIZE, PEER_CHUNK_BYTES_MAX);

    make_offer(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(snapshot->size, 0);
    ck_assert_ptr_null(snapshot->chunk);

    make_snapshot_reply(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    const struct peer_snapshot_reply *reply = &frame.snapshot_reply;
    ck_assert_uint_eq(reply->term, 9);
    ck_assert_uint_eq(reply->index, 700);
    ck_assert_uint_eq(reply->snapshot_term, 8);
    ck_assert_uint_eq(reply->received, 3 * PEER_BLOCK_BYTES);
    ck_assert_int_eq(reply->status, PEER_SNAPSHOT_BAD);

    make_echo_answer(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(frame.echo.number, 7);
    ck_assert(frame.echo.answer);
    make_echo(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert(!frame.echo.answer);

    make_part(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(frame.part.position, 0xfedcba9876543210u);
    ck_assert_uint_eq(frame.part.size, 777);
    ck_assert_mem_eq(frame.part.bytes, sample.bytes + FRAME_PART_SIZE, 777);
}
END_TEST

START_TEST(every_field_of_an_address_arrives)
{
    make_address(&sample);
    memset(&frame, 0xff, sizeof frame);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(frame.address.members_index, 0x1122334455667788u);
    ck_assert_uint_eq(frame.address.client_port, 9000);
    ck_assert_uint_eq(frame.address.log_port, 8000);
    ck_assert_str_eq(frame.address.host, "db-7.example.org");
}
END_TEST

START_TEST(every_field_of_a_summary_arrives)
{
    make_summary(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    const struct peer_summary *summary = &frame.summary;
    ck_assert_uint_eq(summary->term, 1);
    ck_assert_uint_eq(summary->leader, 2);
    ck_assert_uint_eq(summary->role, 3);
    ck_assert_uint_eq(summary->marks, 0x8004);
    ck_assert_uint_eq(summary->last_index, 5);
    ck_assert_uint_eq(summary->durable_index, 6);
    ck_assert_uint_eq(summary->commit_index, 7);
    ck_assert_uint_eq(summary->applied_index, 8);
    ck_assert_uint_eq(summary->keys, 9);
    ck_assert_uint_eq(summary->store_bytes, UINT64_MAX);
    ck_assert_uint_eq(summary->writes, 11);
    ck_assert_uint_eq(summary->reads, 12);
    ck_assert_uint_eq(summary->request_us_p50, 13);
    ck_assert_uint_eq(summary->request_us_p99, 14);
    ck_assert_uint_eq(summary->flush_us_p99, 15);
    ck_assert_uint_eq(summary->clients, UINT32_MAX);
    ck_assert_str_eq(summary->version, "1.22.333-rc4444");
}
END_TEST

START_TEST(every_field_of_a_report_arrives)
{
    make_report(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    const struct peer_report *report = &frame.report;
    ck_assert_uint_eq(report->settled.term, 3);
    ck_assert_uint_eq(report->settled.index, 24);
    ck_assert_uint_eq(report->settled.chain, 0x1122334455667788u);
    ck_assert_uint_eq(report->settled.first_index, 20);
    ck_assert_uint_eq(report->settled.first_chain, 0x0102030405060708u);
    ck_assert_uint_eq(report->last.term, 4);
    ck_assert_uint_eq(report->last.index, 31);
    ck_assert_uint_eq(report->last.chain, 0x99aabbccddeeff00u);
    ck_assert_uint_eq(report->last.first_index, 29);
    ck_assert_uint_eq(report->last.first_chain, 0x0807060504030201u);
    ck_assert_uint_eq(report->vote, PEER_IS_BARRED);
    ck_assert(report->diverged);
}
END_TEST

/* -- Fields out of range, under a checksum that agrees ----------------------------------------- */

static const struct {
    const char *name;
    void (*make)(struct sample *sample);
    size_t at;
    int width; /* in bytes */
    uint64_t value;
    enum frame_fault expected;
} hostile[] = {
    { "unknown version", make_vote_yes, 12, 2, 2, FRAME_BAD_VERSION },
    { "unknown version of a hello", make_hello, 12, 2, 0, FRAME_BAD_VERSION },
    { "type 0", make_alive, 14, 2, 0, FRAME_BAD_TYPE },
    { "type 14", make_alive, 14, 2, 14, FRAME_BAD_TYPE },
    { "type 65535", make_alive, 14, 2, 65535, FRAME_BAD_TYPE },
    { "another group", make_vote_yes, 16, 4, 1, FRAME_BAD_FIELD },
    { "another group, alive", make_alive, 16, 4, 1, FRAME_BAD_FIELD },
    { "another group in a hello is for the handshake", make_hello, 16, 4, 1, FRAME_WHOLE },
    { "type of another size", make_vote_yes, 14, 2, FRAME_VOTE, FRAME_BAD_FIELD },
    { "larger than its type", make_pre_vote, 14, 2, FRAME_ALIVE, FRAME_BAD_FIELD },
    { "entries behind a vote", make_vote_yes, 20, 4, 64, FRAME_BAD_FIELD },
    { "entries behind a hello", make_hello, 20, 4, 64, FRAME_BAD_FIELD },
    { "entries behind a heartbeat", make_heartbeat, 20, 4, 64, FRAME_BAD_FIELD },
    { "append smaller than its body", make_append_no, 14, 2, FRAME_APPEND, FRAME_BAD_FIELD },
    { "alive as an append", make_alive, 14, 2, FRAME_APPEND, FRAME_BAD_FIELD },

    { "hello, versions upside down", make_hello, 32, 2, 4, FRAME_BAD_FIELD },
    { "hello, no boot number", make_hello, 56, 8, 0, FRAME_BAD_FIELD },
    { "hello, no cluster", make_hello, 64, 1, 0, FRAME_BAD_FIELD },
    { "hello, newline in cluster", make_hello, 66, 1, '\n', FRAME_BAD_FIELD },
    { "hello, high byte in cluster", make_hello, 66, 1, 0x80, FRAME_BAD_FIELD },
    { "hello, delete in cluster", make_hello, 66, 1, 0x7f, FRAME_BAD_FIELD },
    { "hello, bytes behind cluster", make_hello, 126, 1, 'x', FRAME_BAD_FIELD },
    { "refusal without a reason", make_refusal, 32, 2, 0, FRAME_BAD_FIELD },
    { "refusal, versions upside down", make_refusal, 34, 2, 3, FRAME_BAD_FIELD },
    { "refusal, reserved", make_refusal, 39, 1, 1, FRAME_BAD_FIELD },
    { "refusal, cluster without an end", make_refusal, 103, 1, 'c', FRAME_BAD_FIELD },

    { "append in no term", make_heartbeat, 32, 8, 0, FRAME_BAD_FIELD },
    { "append, term beyond all", make_heartbeat, 32, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "append, prev of a later term", make_heartbeat, 40, 8, 10, FRAME_BAD_FIELD },
    { "append, prev of no term", make_heartbeat, 40, 8, 0, FRAME_BAD_FIELD },
    { "append, prev of no index", make_heartbeat, 48, 8, 0, FRAME_BAD_FIELD },
    { "append, prev beyond all", make_heartbeat, 48, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "append, commit beyond all", make_heartbeat, 56, 8, FRAME_NUMBER_MAX + 1, FRAME_BAD_FIELD },
    { "append, more entries than sizes", make_heartbeat, 72, 4, 1, FRAME_BAD_FIELD },
    { "append, far more entries", make_append_full, 72, 4, 65, FRAME_BAD_FIELD },
    { "append, entries wrap round", make_heartbeat, 72, 4, 1u << 30, FRAME_BAD_FIELD },
    { "append, fewer entries", make_append_full, 72, 4, 63, FRAME_BAD_FIELD },
    { "append, no truth", make_heartbeat, 76, 1, 2, FRAME_BAD_FIELD },
    { "append, a clock of 0", make_time, 80, 8, 0, FRAME_BAD_FIELD },
    { "append, a clock where a size should be", make_time, 72, 4, 1, FRAME_BAD_FIELD },
    { "append, reserved", make_heartbeat, 77, 1, 1, FRAME_BAD_FIELD },
    { "append, reserved at the end", make_heartbeat, 79, 1, 1, FRAME_BAD_FIELD },
    { "append, entry smaller than its header", make_append_full, 80, 4, 63, FRAME_BAD_FIELD },
    { "append, entry beyond its limit", make_append_full, 80, 4, ENTRY_SIZE_MAX + 1,
      FRAME_BAD_FIELD },
    { "append, giant entry", make_append_full, 332, 4, UINT32_MAX, FRAME_BAD_FIELD },
    { "append, sizes that do not add up", make_append_full, 80, 4, 105, FRAME_BAD_FIELD },
    { "append, total that does not add up", make_append_full, 20, 4, 6848, FRAME_BAD_FIELD },
    { "append, entries one too few", make_append_full, 48, 8, 699, FRAME_BAD_ENTRY },
    { "append, entries one too many", make_append_full, 48, 8, 701, FRAME_BAD_ENTRY },
    { "append, entries of a later term", make_append_full, 32, 8, 8, FRAME_BAD_ENTRY },
    { "append, prev newer than the first", make_append_full, 40, 8, 9, FRAME_BAD_ENTRY },

    { "reply, success 2", make_append_yes, 40, 1, 2, FRAME_BAD_FIELD },
    { "reply, full 2", make_append_yes, 41, 1, 2, FRAME_BAD_FIELD },
    { "reply, barred", make_append_yes, 42, 1, 1, FRAME_WHOLE },
    { "reply, barred 2", make_append_yes, 42, 1, 2, FRAME_BAD_FIELD },
    { "reply, reserved", make_append_yes, 43, 1, 1, FRAME_BAD_FIELD },
    { "reply, term beyond all", make_append_yes, 32, 8, FRAME_NUMBER_MAX + 1, FRAME_BAD_FIELD },
    { "reply, durable beyond all", make_append_yes, 56, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "reply, rejected beyond all", make_append_no, 64, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "reply, last beyond all", make_append_no, 72, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "reply, conflict term beyond all", make_append_no, 80, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "reply, conflict index beyond all", make_append_no, 88, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "reply, log too short to conflict", make_append_no, 80, 8, 0, FRAME_WHOLE },
    { "vote, last of no term", make_pre_vote, 40, 8, 0, FRAME_BAD_FIELD },
    { "vote, last beyond all", make_pre_vote, 48, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "vote, pre-vote 3", make_pre_vote, 56, 1, 3, FRAME_BAD_FIELD },
    { "vote, transfer 2", make_pre_vote, 57, 1, 2, FRAME_BAD_FIELD },
    { "vote reply, granted 2", make_vote_yes, 40, 1, 2, FRAME_BAD_FIELD },
    { "vote reply, pre-vote 2", make_vote_yes, 41, 1, 2, FRAME_BAD_FIELD },
    { "vote reply, reserved", make_vote_yes, 42, 1, 1, FRAME_BAD_FIELD },
    { "timeout now, term beyond all", make_timeout_now, 32, 8, UINT64_MAX, FRAME_BAD_FIELD },

    /* of term 9 and 8/700, at the last block of 5; b is a block */
    { "snapshot, term of its last entry", make_offer, 32, 8, 8, FRAME_WHOLE },
    { "snapshot of a later term", make_offer, 32, 8, 7, FRAME_BAD_FIELD },
    { "snapshot, highest term", make_offer, 32, 8, FRAME_NUMBER_MAX, FRAME_WHOLE },
    { "snapshot, term beyond all", make_offer, 32, 8, FRAME_NUMBER_MAX + 1, FRAME_BAD_FIELD },
    { "snapshot of nothing", make_offer, 40, 8, 0, FRAME_BAD_FIELD },
    { "snapshot of one entry", make_offer, 40, 8, 1, FRAME_WHOLE },
    { "snapshot, index beyond all", make_offer, 40, 8, FRAME_NUMBER_MAX + 1, FRAME_BAD_FIELD },
    { "snapshot of no term", make_offer, 48, 8, 0, FRAME_BAD_FIELD },
    { "snapshot of the first term", make_offer, 48, 8, 1, FRAME_WHOLE },
    { "snapshot of this term", make_offer, 48, 8, 9, FRAME_WHOLE },
    { "snapshot of the next term", make_offer, 48, 8, 10, FRAME_BAD_FIELD },
    { "snapshot, any chain", make_offer, 56, 8, UINT64_MAX, FRAME_WHOLE },
    { "snapshot, empty file", make_offer, 64, 8, 0, FRAME_BAD_FIELD },
    { "snapshot, file shorter than the offset", make_offer, 64, 8, 4 * 16384, FRAME_BAD_FIELD },
    { "snapshot, file longer by a block", make_offer, 64, 8, 6 * 16384, FRAME_WHOLE },
    { "snapshot, file longer by half a block", make_offer, 64, 8, 5 * 16384 + 8192,
      FRAME_BAD_FIELD },
    { "snapshot, largest file", make_offer, 64, 8, FRAME_NUMBER_MAX - 16383, FRAME_WHOLE },
    { "snapshot, file beyond all", make_offer, 64, 8, FRAME_NUMBER_MAX + 1, FRAME_BAD_FIELD },
    { "offer of an empty rest", make_offer, 72, 8, 5 * 16384, FRAME_WHOLE },
    { "offer beyond the file", make_offer, 72, 8, 6 * 16384, FRAME_BAD_FIELD },
    { "offer from the first block", make_offer, 72, 8, 0, FRAME_WHOLE },
    { "offer from within a block", make_offer, 72, 8, 512, FRAME_BAD_FIELD },
    { "chunk before the last", make_chunk, 72, 8, 3 * 16384, FRAME_WHOLE },
    { "chunk within a block", make_chunk, 72, 8, 3 * 16384 + 1, FRAME_BAD_FIELD },
    { "chunk beyond the file", make_chunk, 72, 8, 5 * 16384, FRAME_BAD_FIELD },
    { "chunk whose end wraps round", make_chunk, 72, 8, UINT64_MAX - 16383, FRAME_BAD_FIELD },
    { "chunk of a longer frame", make_chunk, 8, 4, 84, FRAME_BAD_FIELD },
    { "chunk of a byte less", make_chunk, 20, 4, 16383, FRAME_BAD_FIELD },
    { "chunk of half a block", make_chunk, 20, 4, 8192, FRAME_BAD_FIELD },
    { "chunk of 5 blocks", make_chunk, 20, 4, 5 * 16384, FRAME_BAD_FIELD },
    { "chunk longer than the rest of the file", make_chunk, 20, 4, 2 * 16384, FRAME_BAD_FIELD },
    { "chunk, its first block damaged", make_chunk_full, 84, 1, 0xaa, FRAME_BAD_BLOCK },
    { "chunk, its last block's sum damaged", make_chunk_full, 80 + 49152, 4, 0, FRAME_BAD_BLOCK },
    { "chunk, its last byte damaged", make_chunk_full, 80 + 65535, 1, 0xaa, FRAME_BAD_BLOCK },

    { "snapshot reply of no term", make_snapshot_reply, 32, 8, 0, FRAME_BAD_FIELD },
    { "snapshot reply, term beyond all", make_snapshot_reply, 32, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "snapshot reply of an older term", make_snapshot_reply, 32, 8, 1, FRAME_WHOLE },
    { "snapshot reply about nothing", make_snapshot_reply, 40, 8, 0, FRAME_BAD_FIELD },
    { "snapshot reply, index beyond all", make_snapshot_reply, 40, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "snapshot reply about no term", make_snapshot_reply, 48, 8, 0, FRAME_BAD_FIELD },
    { "snapshot reply about a term beyond all", make_snapshot_reply, 48, 8, UINT64_MAX,
      FRAME_BAD_FIELD },
    { "snapshot reply, nothing received", make_snapshot_reply, 56, 8, 0, FRAME_WHOLE },
    { "snapshot reply, half a block received", make_snapshot_reply, 56, 8, 8192, FRAME_BAD_FIELD },
    { "snapshot reply, received beyond all", make_snapshot_reply, 56, 8, FRAME_NUMBER_MAX + 1,
      FRAME_BAD_FIELD },
    { "snapshot reply, go on", make_snapshot_reply, 64, 2, 0, FRAME_WHOLE },
    { "snapshot reply, status 5", make_snapshot_reply, 64, 2, 5, FRAME_BAD_FIELD },
    { "snapshot reply, status 256", make_snapshot_reply, 64, 2, 256, FRAME_BAD_FIELD },
    { "snapshot reply, reserved", make_snapshot_reply, 66, 1, 1, FRAME_BAD_FIELD },
    { "snapshot reply, reserved at the end", make_snapshot_reply, 71, 1, 1, FRAME_BAD_FIELD },
    { "snapshot reply with a load", make_snapshot_reply, 20, 4, 16384, FRAME_BAD_FIELD },

    { "echo, answer 2", make_echo, 40, 1, 2, FRAME_BAD_FIELD },
    { "echo, reserved", make_echo, 41, 1, 1, FRAME_BAD_FIELD },
    { "echo, reserved at the end", make_echo, 47, 1, 1, FRAME_BAD_FIELD },
    { "echo with a load", make_echo, 20, 4, 1, FRAME_BAD_FIELD },
    { "part of nothing", make_part, 20, 4, 0, FRAME_BAD_FIELD },
    { "part of one byte", make_part, 20, 4, 1, FRAME_WHOLE },
    { "part that is too large", make_part, 20, 4, 65537, FRAME_BAD_FIELD },
    { "part of a longer frame", make_part, 8, 4, 44, FRAME_BAD_FIELD },
    { "part as a snapshot", make_part, 14, 2, FRAME_SNAPSHOT, FRAME_BAD_FIELD },

    { "piece of nothing", make_piece, 20, 4, 0, FRAME_BAD_FIELD },
    { "piece up to the end", make_piece, 20, 4, 778, FRAME_CUT },
    { "piece beyond the end", make_piece, 20, 4, 779, FRAME_BAD_FIELD },
    { "piece from beyond the end", make_piece, 60, 4, ENTRY_SIZE_MAX + 1, FRAME_BAD_FIELD },
    { "piece of no term", make_piece, 32, 8, 0, FRAME_BAD_FIELD },
    { "piece, term beyond all", make_piece, 32, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "piece of entry 0", make_piece, 40, 8, 0, FRAME_BAD_FIELD },
    { "piece of no entry", make_piece, 56, 4, 63, FRAME_BAD_FIELD },
    { "piece of too large an entry", make_piece, 56, 4, ENTRY_SIZE_MAX + 1, FRAME_BAD_FIELD },
    { "piece as a part", make_piece, 14, 2, FRAME_PART, FRAME_BAD_FIELD },
    { "kind of a script", make_script, 88, 2, PEER_SCRIPT_KIND_END, FRAME_BAD_FIELD },
    { "long piece of a script", make_script, 20, 4, PEER_SCRIPT_BYTES_MAX + 1, FRAME_BAD_FIELD },
    { "type 14", make_piece, 14, 2, 14, FRAME_BAD_TYPE },
    { "entry that has come, of no size", make_piecewise, 80, 4, 63, FRAME_BAD_FIELD },
    { "entry that has come, too large", make_piecewise, 80, 4, ENTRY_SIZE_MAX + 1,
      FRAME_BAD_FIELD },
    { "entry that has come, and a load", make_piecewise, 20, 4, 100, FRAME_BAD_FIELD },
    { "no entry has come", make_piecewise, 72, 4, 0, FRAME_BAD_FIELD },

    { "address, of no members", make_address, 32, 8, 0, FRAME_WHOLE },
    { "address, members beyond all", make_address, 32, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "address, no port for clients", make_address, 40, 2, 0, FRAME_BAD_FIELD },
    { "address, no port for peers", make_address, 42, 2, 0, FRAME_BAD_FIELD },
    { "address without a host", make_address, 44, 1, 0, FRAME_BAD_FIELD },
    { "address, host one too short", make_address, 44, 1, 15, FRAME_BAD_FIELD },
    { "address, host one too long", make_address, 44, 1, 17, FRAME_BAD_FIELD },
    { "address, host beyond all", make_longest_address, 44, 1, 254, FRAME_BAD_FIELD },
    { "address, reserved", make_address, 45, 1, 1, FRAME_BAD_FIELD },
    { "address, reserved at the end", make_address, 47, 1, 1, FRAME_BAD_FIELD },
    { "address, space in the host", make_address, 50, 1, ' ', FRAME_BAD_FIELD },
    { "address, control byte in the host", make_address, 63, 1, 0x7f, FRAME_BAD_FIELD },
    { "address, no text in the host", make_address, 48, 1, 0x80, FRAME_BAD_FIELD },
    { "address with a load", make_address, 20, 4, 1, FRAME_BAD_FIELD },
    { "address as an append", make_address, 14, 2, FRAME_APPEND, FRAME_BAD_FIELD },
    { "report, settled without a term", make_report, 32, 8, 0, FRAME_BAD_FIELD },
    { "report, settled beyond the last", make_report, 40, 8, 32, FRAME_BAD_FIELD },
    { "report, settled in a later term", make_report, 32, 8, 5, FRAME_BAD_FIELD },
    { "report, settled is the last", make_report, 40, 8, 31, FRAME_WHOLE },
    { "report, last beyond all", make_report, 80, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "report, a chain of nothing", make_report_of_nothing, 88, 8, 1, FRAME_BAD_FIELD },
    { "report, a term that begins behind its entry", make_report, 56, 8, 25, FRAME_BAD_FIELD },
    { "report, a term that begins with its entry", make_report, 56, 8, 24, FRAME_WHOLE },
    { "report, a first chain of nothing", make_report, 96, 8, 0, FRAME_BAD_FIELD },
    { "report, vote unknown", make_report, 112, 2, 65535, FRAME_WHOLE },
    { "report, diverged 2", make_report, 114, 1, 2, FRAME_BAD_FIELD },
    { "report, reserved", make_report, 115, 1, 1, FRAME_BAD_FIELD },
    { "report, reserved at the end", make_report, 119, 1, 1, FRAME_BAD_FIELD },
    { "report with a load", make_report, 20, 4, 1, FRAME_BAD_FIELD },
    { "summary, a role of the future", make_summary, 44, 2, 99, FRAME_WHOLE },
    { "summary, applied beyond all", make_summary, 72, 8, UINT64_MAX, FRAME_BAD_FIELD },
    { "summary, a version without an end", make_summary, 135, 1, 'x', FRAME_BAD_FIELD },
    { "summary, no version", make_summary, 120, 1, 0, FRAME_BAD_FIELD },
    { "audience, no channels", make_audience_question, 40, 4, 0, FRAME_BAD_FIELD },
    { "audience, more channels than fit", make_audience_question, 40, 4, 3, FRAME_BAD_FIELD },
    { "audience, too few answers", make_audience_answer, 40, 4, 3, FRAME_BAD_FIELD },
    { "audience, too many answers", make_audience_answer, 40, 4, 1, FRAME_BAD_FIELD },
    { "audience, a question of 64 KiB", make_audience_question, 20, 4, 65537, FRAME_BAD_FIELD },
};
#define HOSTILE_COUNT ((int)(sizeof hostile / sizeof hostile[0]))

START_TEST(a_field_out_of_range_is_refused)
{
    uint64_t value = hostile[_i].value;
    hostile[_i].make(&sample);

    for (int i = 0; i < hostile[_i].width; i++)
        sample.bytes[hostile[_i].at + (size_t)i] = (uint8_t)(value >> 8 * i);
    reseal();
    enum frame_fault fault = decode(sample.bytes, sample.size);
    ck_assert_msg(fault == hostile[_i].expected, "%s: %s", hostile[_i].name,
                  frame_fault_text(fault));
}
END_TEST

START_TEST(an_entry_smaller_than_its_header_is_refused_though_the_total_agrees)
{
    make_append_full(&sample);
    uint8_t *sizes = sample.bytes + FRAME_APPEND_SIZE;
    uint32_t missing = load_u32(sizes) - (ENTRY_HEADER_SIZE - 1);

    store_u32(sizes, load_u32(sizes) - missing);
    store_u32(sizes + 4, load_u32(sizes + 4) + missing);
    reseal();
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_BAD_FIELD);
}
END_TEST

START_TEST(a_giant_length_is_refused_before_it_is_waited_for)
{
    static const uint32_t sizes[] = { 0, 31, FRAME_SIZE_MAX + 1, 1u << 20, UINT32_MAX };

    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        make_vote_yes(&sample);
        store_u32(sample.bytes + 8, sizes[i]);
        ck_assert_int_eq(decode(sample.bytes, FRAME_HEADER_SIZE), FRAME_TOO_LARGE);
    }
    make_append_first(&sample);
    store_u32(sample.bytes + 20, FRAME_LOAD_BYTES_MAX + 1);
    ck_assert_int_eq(decode(sample.bytes, FRAME_HEADER_SIZE), FRAME_TOO_LARGE);
    store_u32(sample.bytes + 20, FRAME_LOAD_BYTES_MAX);
    ck_assert_int_eq(decode(sample.bytes, FRAME_HEADER_SIZE), FRAME_CUT);
    ck_assert_msg(frame.size <= FRAME_SIZE_MAX, "entries are waited for on an unchecked word");
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_BAD_SUM);
}
END_TEST

/* What stands behind it is not its own, though it would make good fields. */
START_TEST(a_frame_smaller_than_its_type_is_refused_whatever_follows)
{
    make_alive(&sample);
    store_u16(sample.bytes + 14, FRAME_ECHO);
    reseal();
    memset(sample.bytes + sample.size, 0, FRAME_ECHO_SIZE - sample.size);
    ck_assert_int_eq(decode(sample.bytes, FRAME_ECHO_SIZE), FRAME_BAD_FIELD);
}
END_TEST

/* A load of another frame's size is waited for, if it is within that frame's own bound. */
START_TEST(a_load_is_waited_for_within_its_bound)
{
    static const struct {
        void (*make)(struct sample *sample);
        uint32_t load;
        size_t size; /* that is waited for; 0: refused */
    } rows[] = {
        { make_chunk, 16384, FRAME_SNAPSHOT_SIZE + 16384 },
        { make_chunk, 32768, 0 }, /* beyond the file */
        { make_part, 777, FRAME_PART_SIZE + 777 },
        { make_part, 65536, FRAME_PART_SIZE + 65536 },
        { make_part, 65537, 0 },
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        rows[i].make(&sample);
        store_u32(sample.bytes + 20, rows[i].load);
        reseal();
        size_t body = load_u32(sample.bytes + 8);
        ck_assert_int_eq(decode(sample.bytes, body - 1), FRAME_CUT);
        ck_assert_uint_eq(frame.size, body);
        ck_assert_int_eq(decode(sample.bytes, body),
                         rows[i].size > 0 ? FRAME_CUT : FRAME_BAD_FIELD);
        if (rows[i].size > 0)
            ck_assert_uint_eq(frame.size, rows[i].size);
    }
}
END_TEST

START_TEST(a_snapshot_of_an_empty_file_is_none)
{
    struct peer_snapshot snapshot = { .term = 1, .index = 1, .snapshot_term = 1 };
    sample.size = frame_encode(FRAME_SNAPSHOT, sample.bytes, 3, 1, &snapshot);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_BAD_FIELD);
}
END_TEST

START_TEST(a_chunk_has_four_blocks_at_most)
{
    for (uint32_t blocks = 3; blocks <= 6; blocks++) {
        make_snapshot(&sample, PEER_BLOCK_BYTES);
        store_u64(sample.bytes + 64, 100 * PEER_BLOCK_BYTES);
        store_u64(sample.bytes + 72, 0);
        store_u32(sample.bytes + 20, blocks * PEER_BLOCK_BYTES);
        reseal();
        ck_assert_int_eq(decode(sample.bytes, FRAME_SNAPSHOT_SIZE),
                         blocks <= 4 ? FRAME_CUT : FRAME_BAD_FIELD);
    }
}
END_TEST

/* Each block by itself, in chunks of one to four. */
START_TEST(a_damaged_block_is_found_wherever_it_stands)
{
    for (uint32_t blocks = 1; blocks <= 4; blocks++) {
        make_snapshot(&sample, blocks * PEER_BLOCK_BYTES);
        ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
        for (uint32_t at = 0; at < blocks * PEER_BLOCK_BYTES; at += PEER_BLOCK_BYTES / 4) {
            uint8_t *byte = sample.bytes + FRAME_SNAPSHOT_SIZE + at;
            *byte ^= 0x10;
            ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_BAD_BLOCK);
            *byte ^= 0x10;
        }
    }
}
END_TEST

START_TEST(a_chunk_that_is_no_whole_blocks_stops_the_encoder)
{
    struct peer_snapshot snapshot = {
        .term = 1, .index = 1, .snapshot_term = 1, .bytes = 16384, .size = 100
    };
    (void)frame_encode(FRAME_SNAPSHOT, sample.bytes, 3, 1, &snapshot);
}
END_TEST

START_TEST(other_bytes_are_told_from_frames_at_once)
{
    static const char *const strangers[] = { "GET / HTTP/1.1\r\n",
                                             "*1\r\n$4\r\nPING\r\n",
                                             "\x16\x03\x01",
                                             "\x89PNG",
                                             "\x89rkF",
                                             "get x\n" };

    for (size_t i = 0; i < sizeof strangers / sizeof strangers[0]; i++)
        ck_assert_msg(decode((const uint8_t *)strangers[i], strlen(strangers[i])) == FRAME_NOT_ONE,
                      "%s", strangers[i]);
    ck_assert_int_eq(decode((const uint8_t *)"G", 1), FRAME_NOT_ONE);
}
END_TEST

/* -- Entries ----------------------------------------------------------------------------------- */

/* Three entries behind 8/700, of which one thing is wrong. */
enum wrong {
    NOTHING,
    INDEX_SKIPS,
    TERM_FALLS,
    CLOCK_FALLS,
    CHAIN_BREAKS,
    SIZES_SWAPPED,
    OTHER_VERSION,
    OTHER_KIND,
    SUM_BROKEN,
    SIZE_LIES
};

static void make_three(enum wrong wrong)
{
    struct entry three[3];
    uint8_t *at = sample.bytes + FRAME_APPEND_SIZE + 4 * 3;
    uint64_t chain = 5;
    struct raft_message message = { .type = RAFT_APPEND, .from = 3, .to = 1, .term = 9 };

    message.append.prev = (struct raft_pos){ 8, 700 };
    message.append.entry_count = 3;
    sample.size = FRAME_APPEND_SIZE + 4 * 3;
    for (uint32_t i = 0; i < 3; i++) {
        three[i] = (struct entry){ .kind = ENTRY_COMMANDS,
                                   .term = 8 + (i > 0),
                                   .index = 701 + i,
                                   .clock_ms = 50 + i,
                                   .count = 1,
                                   .size = ENTRY_HEADER_SIZE + 8 + 8 * i };
        memset(at, 'p', three[i].size);
        if (wrong == INDEX_SKIPS && i == 2)
            three[i].index++;
        if (wrong == TERM_FALLS && i == 2)
            three[i].term = 8;
        if (wrong == CLOCK_FALLS && i == 2)
            three[i].clock_ms = 10;
        if (wrong == OTHER_KIND && i == 1)
            three[i].kind = 999;
        if (wrong == SIZE_LIES && i == 1)
            three[i].size -= 8;
        entry_seal(at, wrong == CHAIN_BREAKS && i == 2 ? chain + 1 : chain, &three[i], NULL);
        chain = three[i].chain;
        message.append.entry_terms[i] = three[i].term;
        three[i].index = 701 + i; /* what the encoder is made to believe */
        three[i].size = ENTRY_HEADER_SIZE + 8 + 8 * i;
        at += three[i].size;
        sample.size += three[i].size;
    }
    (void)frame_encode_message(sample.bytes, &message, three);

    uint8_t *sizes = sample.bytes + FRAME_APPEND_SIZE;
    uint8_t *second = sizes + 4 * 3 + load_u32(sizes);
    uint32_t second_size = load_u32(sizes + 4);
    if (wrong == SIZES_SWAPPED) {
        uint32_t first_size = load_u32(sizes);
        store_u32(sizes, second_size);
        store_u32(sizes + 4, first_size);
        reseal();
    }
    if (wrong == SUM_BROKEN)
        second[ENTRY_HEADER_SIZE] ^= 1;
    if (wrong == OTHER_VERSION) {
        store_u16(second + 8, ENTRY_VERSION + 1);
        store_u32(second, crc32c(0, second + 4, second_size - 4));
    }
}

static const struct {
    const char *name;
    enum wrong wrong;
    enum frame_fault expected;
} entry_rows[] = {
    { "three that fit", NOTHING, FRAME_WHOLE },
    { "an index is left out", INDEX_SKIPS, FRAME_BAD_ENTRY },
    { "a term falls", TERM_FALLS, FRAME_BAD_ENTRY },
    { "the clock falls", CLOCK_FALLS, FRAME_BAD_ENTRY },
    { "the chain breaks", CHAIN_BREAKS, FRAME_BAD_ENTRY },
    { "sizes are swapped", SIZES_SWAPPED, FRAME_BAD_ENTRY },
    { "a format to come", OTHER_VERSION, FRAME_ENTRY_VERSION },
    { "a kind to come is for the node", OTHER_KIND, FRAME_WHOLE },
    { "a payload bit has flipped", SUM_BROKEN, FRAME_BAD_ENTRY },
    { "an entry calls itself smaller", SIZE_LIES, FRAME_BAD_ENTRY },
};
#define ENTRY_ROW_COUNT ((int)(sizeof entry_rows / sizeof entry_rows[0]))

START_TEST(entries_stand_in_their_place_or_the_append_is_refused)
{
    make_three(entry_rows[_i].wrong);
    enum frame_fault fault = decode(sample.bytes, sample.size);
    ck_assert_msg(fault == entry_rows[_i].expected, "%s: %s", entry_rows[_i].name,
                  frame_fault_text(fault));
    if (entry_rows[_i].wrong == OTHER_KIND)
        ck_assert_uint_eq(entries[1].kind, 999);
}
END_TEST

/* Whatever the limits are of the node that it comes to. The largest entries come in pieces. */
START_TEST(a_large_entry_passes_and_too_large_a_load_does_not)
{
    struct raft_message message = { .type = RAFT_APPEND, .from = 3, .to = 1, .term = 9 };
    struct entry one = { .kind = ENTRY_COMMANDS, .term = 9, .index = 1, .size = 65 << 20 };
    uint8_t *bytes = calloc(1, FRAME_SIZE_MAX + one.size);

    ck_assert_ptr_nonnull(bytes);
    message.append.entry_count = 1;
    message.append.entry_terms[0] = 9;
    size_t size = frame_encode_message(bytes, &message, &one);
    entry_seal(bytes + size, 0, &one, NULL);
    ck_assert_int_eq(frame_decode(bytes, size + one.size - 1, &frame, entries), FRAME_CUT);
    ck_assert_uint_eq(frame.size, size + one.size);
    ck_assert_int_eq(frame_decode(bytes, size + one.size, &frame, entries), FRAME_WHOLE);
    one.size = FRAME_LOAD_BYTES_MAX + 1;
    size = frame_encode_message(bytes, &message, &one);
    ck_assert_int_eq(frame_decode(bytes, size, &frame, entries), FRAME_TOO_LARGE);
    free(bytes);
}
END_TEST

/* What came in pieces is looked at as closely as what comes with its append. */
START_TEST(an_entry_that_came_in_pieces_is_checked_like_any_other)
{
    make_piecewise(&sample);
    ck_assert_int_eq(decode(sample.bytes, sample.size), FRAME_WHOLE);
    ck_assert_uint_eq(frame.entry_size, sizeof piecewise_bytes);
    ck_assert_int_eq(frame_decode_piecewise(piecewise_bytes, &frame, entries, NULL), FRAME_WHOLE);
    ck_assert_uint_eq(entries[0].index, 701);
    ck_assert_ptr_eq(entries[0].bytes, piecewise_bytes);
    ck_assert_uint_eq(frame.message.append.entry_terms[0], 8);
    ck_assert(entry_follows(&entries[0], piecewise_chain, NULL));

    frame.message.append.prev.index = 701;
    ck_assert_int_eq(frame_decode_piecewise(piecewise_bytes, &frame, entries, NULL),
                     FRAME_BAD_ENTRY);
    frame.message.append.prev.index = 700;
    frame.message.term = 7;
    ck_assert_int_eq(frame_decode_piecewise(piecewise_bytes, &frame, entries, NULL),
                     FRAME_BAD_ENTRY);
    frame.message.term = 9;
    frame.entry_size--;
    ck_assert_int_eq(frame_decode_piecewise(piecewise_bytes, &frame, entries, NULL),
                     FRAME_BAD_ENTRY);
    frame.entry_size++;
    piecewise_bytes[500] ^= 1;
    ck_assert_int_eq(frame_decode_piecewise(piecewise_bytes, &frame, entries, NULL),
                     FRAME_BAD_ENTRY);
}
END_TEST

/* Who has header and body of an append knows whose term it is, long before its entries are there. */
START_TEST(a_cut_append_says_what_it_is)
{
    make_append_full(&sample);
    size_t body_end = load_u32(sample.bytes + 8);
    ck_assert_int_eq(decode(sample.bytes, body_end - 1), FRAME_CUT);
    ck_assert_int_eq(frame.type, 0);
    ck_assert_int_eq(decode(sample.bytes, body_end), FRAME_CUT);
    ck_assert_int_eq(frame.type, FRAME_APPEND);
    ck_assert_uint_eq(frame.message.term, 9);
}
END_TEST

START_TEST(every_fault_has_a_sentence)
{
    for (int fault = 0; fault < FRAME_FAULT_COUNT; fault++)
        ck_assert_ptr_nonnull(frame_fault_text((enum frame_fault)fault));
}
END_TEST

START_TEST(entries_that_do_not_fit_their_message_stop_the_encoder)
{
    struct entry one = { .term = 3, .index = 9, .size = 64 };
    struct raft_message message = { .type = RAFT_APPEND, .term = 3 };
    message.append.entry_count = 1;
    message.append.entry_terms[0] = 3;
    (void)frame_encode_message(sample.bytes, &message, &one); /* prev 0/0: index 1 should follow */
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("frame");
    TCase *tcase = tcase_create("frame");
    suite_add_tcase(suite, tcase);
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, what_is_encoded_decodes_and_encodes_to_the_same_bytes, 0,
                        KIND_COUNT);
    tcase_add_test(tcase, what_is_not_sent_is_not_set);
    tcase_add_loop_test(tcase, bytes_behind_a_frame_are_not_looked_at, 0, KIND_COUNT);
    tcase_add_loop_test(tcase, a_truncated_frame_is_not_yet_whole, 0, KIND_COUNT);
    tcase_add_loop_test(tcase, a_changed_byte_is_never_read_as_a_frame, 0, KIND_COUNT);
    tcase_add_loop_test(tcase, what_follows_is_found_at_frame_size, 0, KIND_COUNT);
    tcase_add_test(tcase, every_field_arrives);
    tcase_add_test(tcase, every_field_of_a_snapshot_arrives);
    tcase_add_test(tcase, every_field_of_an_address_arrives);
    tcase_add_test(tcase, every_field_of_a_report_arrives);
    tcase_add_test(tcase, every_field_of_a_summary_arrives);
    tcase_add_loop_test(tcase, a_field_out_of_range_is_refused, 0, HOSTILE_COUNT);
    tcase_add_test(tcase, an_entry_smaller_than_its_header_is_refused_though_the_total_agrees);
    tcase_add_test(tcase, a_giant_length_is_refused_before_it_is_waited_for);
    tcase_add_test(tcase, a_frame_smaller_than_its_type_is_refused_whatever_follows);
    tcase_add_test(tcase, a_load_is_waited_for_within_its_bound);
    tcase_add_test(tcase, a_snapshot_of_an_empty_file_is_none);
    tcase_add_test(tcase, a_chunk_has_four_blocks_at_most);
    tcase_add_test(tcase, a_damaged_block_is_found_wherever_it_stands);
    tcase_add_test_raise_signal(tcase, a_chunk_that_is_no_whole_blocks_stops_the_encoder, SIGABRT);
    tcase_add_test(tcase, other_bytes_are_told_from_frames_at_once);
    tcase_add_loop_test(tcase, entries_stand_in_their_place_or_the_append_is_refused, 0,
                        ENTRY_ROW_COUNT);
    tcase_add_test(tcase, a_large_entry_passes_and_too_large_a_load_does_not);
    tcase_add_test(tcase, an_entry_that_came_in_pieces_is_checked_like_any_other);
    tcase_add_test(tcase, a_cut_append_says_what_it_is);
    tcase_add_test(tcase, every_fault_has_a_sentence);
    tcase_add_test_raise_signal(tcase, entries_that_do_not_fit_their_message_stop_the_encoder,
                                SIGABRT);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
