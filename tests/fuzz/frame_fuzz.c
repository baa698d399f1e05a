/* Frames from hostile bytes. What must hold whatever they are: no read beyond them, a bounded wish
 * for more, and whatever is taken for a frame encodes to the very bytes that it was read from.
 *
 * Each input is tried as it is, and once more with magic, sizes and checksums made to agree, so
 * that the fuzzer gets behind the checksum. */
#include <assert.h>
#include <inttypes.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/peer/frame.h"
#include "tests/fuzz/fuzz.h"

#define BYTES_MAX (FRAME_SIZE_MAX + (128u << 10))
_Static_assert(BYTES_MAX > FRAME_SIZE_MAX + PEER_CHUNK_BYTES_MAX, "a whole chunk fits");

static size_t add_load(uint8_t *bytes, size_t size, const uint8_t *load, uint32_t load_size)
{
    if (load_size > 0)
        memcpy(bytes + size, load, load_size);
    return size + load_size;
}

static size_t encode_hello(uint8_t *bytes, const struct frame *frame)
{
    size_t size = frame_encode(FRAME_HELLO, bytes, frame->from, frame->to, &frame->hello);

    store_u32(bytes + 16, frame->group); /* the encoder only knows ours */
    store_u32(bytes + 4, crc32c(0, bytes + 8, size - 8));
    return size;
}

static size_t encode_message(uint8_t *bytes, const struct frame *frame, const struct entry *entries)
{
    const struct raft_append *append = &frame->message.append;
    struct entry entry = { .term = append->entry_terms[0],
                           .index = append->prev.index + 1,
                           .size = frame->entry_size };

    if (frame->entry_size > 0)
        return frame_encode_piecewise(bytes, &frame->message, &entry);
    size_t size = frame_encode_message(bytes, &frame->message, entries);
    uint32_t count = frame->type == FRAME_APPEND ? frame->message.append.entry_count : 0;

    for (uint32_t i = 0; i < count; i++)
        size = add_load(bytes, size, entries[i].bytes, entries[i].size);
    return size;
}

static size_t encode(uint8_t *bytes, const struct frame *frame, const struct entry *entries)
{
    uint32_t from = frame->from, to = frame->to;

    switch (frame->type) {
    case FRAME_HELLO:
        return encode_hello(bytes, frame);
    case FRAME_REFUSAL:
        return frame_encode(FRAME_REFUSAL, bytes, from, to, &frame->refusal);
    case FRAME_ALIVE:
        return frame_encode(FRAME_ALIVE, bytes, from, to, NULL);
    case FRAME_SNAPSHOT:
        return add_load(bytes, frame_encode(FRAME_SNAPSHOT, bytes, from, to, &frame->snapshot),
                        frame->snapshot.chunk, frame->snapshot.size);
    case FRAME_SNAPSHOT_REPLY:
        return frame_encode(FRAME_SNAPSHOT_REPLY, bytes, from, to, &frame->snapshot_reply);
    case FRAME_ECHO:
        return frame_encode(FRAME_ECHO, bytes, from, to, &frame->echo);
    case FRAME_PART:
        return add_load(bytes, frame_encode(FRAME_PART, bytes, from, to, &frame->part),
                        frame->part.bytes, frame->part.size);
    case FRAME_PIECE:
        return add_load(bytes, frame_encode(FRAME_PIECE, bytes, from, to, &frame->piece),
                        frame->piece.bytes, frame->piece.size);
    case FRAME_ADDRESS:
        return frame_encode(FRAME_ADDRESS, bytes, from, to, &frame->address);
    case FRAME_REPORT:
        return frame_encode(FRAME_REPORT, bytes, from, to, &frame->report);
    case FRAME_SUMMARY:
        return frame_encode(FRAME_SUMMARY, bytes, from, to, &frame->summary);
    case FRAME_AUDIENCE:
        return add_load(bytes, frame_encode(FRAME_AUDIENCE, bytes, from, to, &frame->audience),
                        frame->audience.bytes, frame->audience.size);
    case FRAME_SCRIPT:
        return add_load(bytes, frame_encode(FRAME_SCRIPT, bytes, from, to, &frame->script),
                        frame->script.bytes, frame->script.size);
    case FRAME_WAIT:
        return add_load(bytes, frame_encode(FRAME_WAIT, bytes, from, to, &frame->wait),
                        frame->wait.bytes, frame->wait.size);
    case FRAME_CHANNEL:
        return add_load(bytes, frame_encode(FRAME_CHANNEL, bytes, from, to, &frame->channel),
                        frame->channel.bytes, frame->channel.size);
    default:
        return encode_message(bytes, frame, entries);
    }
}

static void check_message(const struct raft_message *message, const struct entry *entries)
{
    uint64_t term = message->append.prev.term;

    assert(message->type < RAFT_MESSAGE_TYPE_COUNT);
    if (message->type != RAFT_APPEND)
        return;
    assert(message->append.entry_count <= RAFT_APPEND_ENTRIES_MAX);
    for (uint32_t i = 0; i < message->append.entry_count; i++) {
        assert(entries[i].size <= ENTRY_SIZE_MAX);
        assert(entries[i].index == message->append.prev.index + 1 + i);
        assert(entries[i].term == message->append.entry_terms[i]);
        assert(entries[i].term >= term);
        term = entries[i].term;
        assert(i == 0 || entry_follows(&entries[i], entries[i - 1].chain, NULL));
    }
    assert(term <= message->term);
}

static void check_snapshot(const struct peer_snapshot *snapshot)
{
    assert(snapshot->index > 0);
    assert(snapshot->snapshot_term > 0);
    assert(snapshot->snapshot_term <= snapshot->term);
    assert(snapshot->bytes % PEER_BLOCK_BYTES == 0);
    assert(snapshot->offset % PEER_BLOCK_BYTES == 0);
    assert(snapshot->size % PEER_BLOCK_BYTES == 0);
    assert(snapshot->size <= PEER_CHUNK_BYTES_MAX);
    assert(snapshot->offset <= snapshot->bytes);
    assert(snapshot->size <= snapshot->bytes - snapshot->offset);
    for (uint32_t at = 0; at < snapshot->size; at += PEER_BLOCK_BYTES)
        assert(load_u32(snapshot->chunk + at) ==
               crc32c(0, snapshot->chunk + at + 4, PEER_BLOCK_BYTES - 4));
}

static void try_bytes(const uint8_t *data, size_t size)
{
    static uint8_t again[BYTES_MAX];
    static struct frame frame;
    static struct entry entries[RAFT_APPEND_ENTRIES_MAX];

    enum frame_fault fault = frame_decode(data, size, &frame, entries);
    assert(frame_fault_text(fault) != NULL);
    if (fault == FRAME_CUT) {
        assert(frame.size > size);
        assert(frame.size <= FRAME_SIZE_MAX + FRAME_LOAD_BYTES_MAX);
    }
    if (fault != FRAME_WHOLE)
        return;
    assert(frame.size <= size);
    assert(frame.size <= BYTES_MAX);
    if (frame.type >= FRAME_APPEND && frame.type <= FRAME_TIMEOUT_NOW && frame.entry_size == 0)
        check_message(&frame.message, entries);
    if (frame.type == FRAME_SNAPSHOT)
        check_snapshot(&frame.snapshot);
    assert(encode(again, &frame, entries) == frame.size);
    assert(memcmp(again, data, frame.size) == 0);
}

/* Let the entries that an append's sizes cut out of the bytes be sealed, each behind the last. */
static void mend_entries(uint8_t *bytes, size_t size)
{
    size_t body_end = load_u32(bytes + 8);
    uint8_t *at = bytes + body_end;
    uint64_t chain = 0;
    uint32_t total = 0;

    for (uint32_t i = 0; i < (body_end - FRAME_APPEND_SIZE) / 4; i++) {
        uint8_t *entry_size = bytes + FRAME_APPEND_SIZE + 4 * i;
        struct entry entry = { .kind = ENTRY_COMMANDS,
                               .term = load_u64(bytes + 32),
                               .index = load_u64(bytes + 48) + 1 + i,
                               .clock_ms = i,
                               .count = 1,
                               .size = ENTRY_HEADER_SIZE + load_u32(entry_size) % 128 };
        if (entry.size > size - (size_t)(at - bytes) || entry.term == 0 || entry.index == 0)
            break;
        store_u32(entry_size, entry.size);
        entry_seal(at, chain, &entry, NULL);
        chain = entry.chain;
        at += entry.size;
        total += entry.size;
        store_u32(bytes + 72, i + 1);
    }
    store_u32(bytes + 20, total);
}

/* Any bytes as a name, with zeros behind it. */
static void mend_name(uint8_t *name, size_t room)
{
    size_t length = 1 + name[0] % (room - 1);

    for (size_t i = 0; i < room; i++)
        name[i] = i < length ? (uint8_t)('!' + name[i] % 94) : 0;
}

static void mend_cluster(uint8_t *cluster)
{
    mend_name(cluster, FRAME_CLUSTER_MAX);
}

/* As many channels as the load has numbers. */
static void mend_audience(uint8_t *bytes, size_t size)
{
    size_t load = (size - FRAME_AUDIENCE_SIZE) % PEER_NUMSUB_BYTES_MAX & ~(size_t)3;

    store_u32(bytes + 20, (uint32_t)load);
    store_u32(bytes + 40, (uint32_t)load / 4);
    store_u32(bytes + 44, load_u32(bytes + 44) & 0x0101);
}

static void mend_summary(uint8_t *bytes)
{
    for (size_t at = 48; at < 80; at += 8)
        bytes[at + 7] &= 0x7f;
    mend_name(bytes + 120, PEER_VERSION_MAX);
}

/* Fields that may be so: a bit of each still comes from the fuzzer. The chunk is as many blocks as
 * the bytes hold. */
static void mend_snapshot(uint8_t *bytes, size_t size)
{
    size_t blocks = (size - FRAME_SNAPSHOT_SIZE) / PEER_BLOCK_BYTES % 5;
    uint64_t offset = bytes[73] % 8u * (uint64_t)PEER_BLOCK_BYTES;
    uint64_t term = load_u64(bytes + 32);

    store_u64(bytes + 40, (load_u64(bytes + 40) & INT64_MAX) | 1);
    store_u64(bytes + 48, term == 0 ? 1 : 1 + load_u64(bytes + 48) % term);
    store_u64(bytes + 64, offset + (blocks + bytes[65] % 2u) * PEER_BLOCK_BYTES);
    store_u64(bytes + 72, offset);
    store_u32(bytes + 20, (uint32_t)(blocks * PEER_BLOCK_BYTES));
    for (size_t i = 0; i < blocks; i++) {
        uint8_t *block = bytes + FRAME_SNAPSHOT_SIZE + i * PEER_BLOCK_BYTES;
        store_u32(block, crc32c(0, block + 4, PEER_BLOCK_BYTES - 4));
    }
}

static void mend_snapshot_reply(uint8_t *bytes)
{
    bytes[32] |= 1;
    store_u64(bytes + 40, (load_u64(bytes + 40) & INT64_MAX) | 1);
    store_u64(bytes + 48, (load_u64(bytes + 48) & INT64_MAX) | 1);
    store_u64(bytes + 56, load_u64(bytes + 56) & INT64_MAX & ~(uint64_t)(PEER_BLOCK_BYTES - 1));
    store_u16(bytes + 64, bytes[64] % (PEER_SNAPSHOT_STATUS_COUNT + 1));
    memset(bytes + 66, 0, 6);
}

/* The types that came with snapshots. */
static void mend_bulk(uint8_t *bytes, uint16_t type, size_t size)
{
    if (type == FRAME_SNAPSHOT)
        mend_snapshot(bytes, size);
    if (type == FRAME_SNAPSHOT_REPLY)
        mend_snapshot_reply(bytes);
    if (type == FRAME_ECHO) {
        bytes[40] &= 1;
        memset(bytes + 41, 0, 7);
    }
    if (type == FRAME_PART && size > FRAME_PART_SIZE)
        store_u32(bytes + 20, 1 + bytes[20] % (uint32_t)(size - FRAME_PART_SIZE));
}

static void mend_address(uint8_t *bytes, uint32_t host_size)
{
    bytes[40] |= 1;
    bytes[42] |= 1;
    bytes[44] = (uint8_t)host_size;
    memset(bytes + 45, 0, 3);
    for (uint32_t i = 0; i < host_size; i++)
        bytes[FRAME_ADDRESS_SIZE + i] = (uint8_t)('!' + bytes[FRAME_ADDRESS_SIZE + i] % 94);
}

static void mend_report(uint8_t *bytes)
{
    for (size_t at = 32; at < 112; at += 8)
        store_u64(bytes + at, (load_u64(bytes + at) & INT32_MAX) | 1);
    store_u64(bytes + 40, load_u64(bytes + 40) + load_u64(bytes + 56));
    store_u64(bytes + 72, load_u64(bytes + 32) + load_u64(bytes + 72));
    store_u64(bytes + 80, load_u64(bytes + 40) + load_u64(bytes + 80) + load_u64(bytes + 96));
    bytes[114] &= 1;
    memset(bytes + 115, 0, 5);
}

/* The last frame of answers, or any other. */
static void mend_channel(uint8_t *bytes, size_t size)
{
    uint32_t load = (uint32_t)((size - FRAME_CHANNEL_SIZE) % (PEER_CHANNEL_BYTES_MAX + 1));

    bytes[56] &= 1;
    memset(bytes + 57, 0, 7);
    store_u32(bytes + 20, load);
    if (load > 0 || bytes[56] == 0)
        store_u64(bytes + 48, 0);
}

static void mend_wait(uint8_t *bytes, size_t size)
{
    uint32_t load = (uint32_t)((size - FRAME_WAIT_SIZE) % (PEER_BLOCK_BYTES_MAX + 1));

    bytes[39] &= 0x7f;
    store_u32(bytes + 20, load);
    bytes[64] =
        (uint8_t)(load > 0 ? PEER_BLOCK_PART + (bytes[64] & 1) : bytes[64] % PEER_BLOCK_PART);
    memset(bytes + 65, 0, 7);
}

static void mend_script(uint8_t *bytes, size_t size)
{
    store_u32(bytes + 20, (uint32_t)((size - FRAME_SCRIPT_SIZE) % (PEER_SCRIPT_BYTES_MAX + 1)));
    store_u16(bytes + 88, bytes[88] % PEER_SCRIPT_KIND_END);
    bytes[90] &= 1;
    memset(bytes + 91, 0, 5);
}

static void mend_piece(uint8_t *bytes, size_t size)
{
    uint32_t piece = 1 + bytes[21] % (uint32_t)(size - FRAME_PIECE_SIZE);
    uint32_t offset = load_u32(bytes + 60) % (ENTRY_SIZE_MAX - ENTRY_HEADER_SIZE - piece);

    bytes[32] |= 1;
    bytes[40] |= 1;
    bytes[47] &= 0x7f;
    store_u32(bytes + 20, piece);
    store_u32(bytes + 60, offset);
    store_u32(bytes + 56, offset + piece + ENTRY_HEADER_SIZE);
}

/* An append of one entry that has come before it: whose size any bytes say. */
static void mend_piecewise(uint8_t *bytes)
{
    uint32_t size = load_u32(bytes + FRAME_APPEND_SIZE) % ENTRY_SIZE_MAX;

    bytes[32] |= 1;
    store_u32(bytes + 72, 1);
    store_u32(bytes + FRAME_APPEND_SIZE, size < ENTRY_HEADER_SIZE ? ENTRY_HEADER_SIZE : size);
}

/* What a well-meant frame of these bytes would be: the fuzzer's own bytes stand in the fields. */
static void mend(uint8_t *bytes, size_t size)
{
    static const uint8_t sizes[FRAME_TYPE_END] = { 32, 128, 104, 32, 80, 96,  64, 48,  40, 80, 72,
                                                   48, 40,  48,  32, 64, 120, 64, 136, 48, 72, 96 };
    uint16_t type = bytes[14] % FRAME_TYPE_END;
    uint32_t body_end = sizes[type];
    bool is_piecewise = type == FRAME_APPEND && (bytes[15] & 1) != 0;

    if (is_piecewise)
        body_end += 4;
    else if (type == FRAME_APPEND)
        body_end += 4u * (bytes[72] % (RAFT_APPEND_ENTRIES_MAX + 1));
    if (type == FRAME_ADDRESS)
        body_end += 1 + bytes[44] % (OS_HOST_MAX - 1);
    if (body_end > size)
        return;
    memcpy(bytes, "\x89rkf", 4);
    store_u32(bytes + 8, body_end);
    store_u16(bytes + 12, FRAME_VERSION);
    store_u16(bytes + 14, type);
    if (type != FRAME_PART)
        store_u32(bytes + 20, 0);
    if (type != FRAME_HELLO)
        store_u32(bytes + 16, FRAME_GROUP);
    if (type >= FRAME_APPEND)
        bytes[39] &= 0x7f;
    if (type == FRAME_HELLO) {
        bytes[63] |= 1;
        mend_cluster(bytes + 64);
    }
    if (type == FRAME_REFUSAL) {
        bytes[33] |= 1;
        store_u16(bytes + 38, 0);
        mend_cluster(bytes + 40);
    }
    if (type == FRAME_APPEND) {
        store_u32(bytes + 72, 0);
        store_u32(bytes + 76, 0);
        bytes[55] &= 0x7f;
        bytes[63] &= 0x7f;
        if (is_piecewise)
            mend_piecewise(bytes);
        else
            mend_entries(bytes, size);
    }
    if (type == FRAME_PIECE && size > FRAME_PIECE_SIZE)
        mend_piece(bytes, size);
    if (type >= FRAME_SNAPSHOT)
        mend_bulk(bytes, type, size);
    if (type == FRAME_ADDRESS)
        mend_address(bytes, body_end - FRAME_ADDRESS_SIZE);
    if (type == FRAME_REPORT)
        mend_report(bytes);
    if (type == FRAME_CHANNEL)
        mend_channel(bytes, size);
    if (type == FRAME_AUDIENCE)
        mend_audience(bytes, size);
    if (type == FRAME_SUMMARY)
        mend_summary(bytes);
    if (type == FRAME_WAIT)
        mend_wait(bytes, size);
    if (type == FRAME_SCRIPT)
        mend_script(bytes, size);
    store_u32(bytes + 4, crc32c(0, bytes + 8, body_end - 8));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0 || size > BYTES_MAX)
        return 0;
    try_bytes(data, size);
    if (size < FRAME_APPEND_SIZE)
        return 0;
    uint8_t *mended = malloc(size); /* to the byte: a sanitizer sees what is read beyond it */
    if (mended == NULL)
        return 0;
    memcpy(mended, data, size);
    mend(mended, size);
    try_bytes(mended, size);
    mended[data[size - 1] * size / 256] ^= 1; /* and what was well meant goes wrong */
    try_bytes(mended, size);
    free(mended);
    return 0;
}

/* Mostly small; some that hold a few entries, few that hold blocks of a snapshot. */
static size_t random_size(uint64_t *state)
{
    uint64_t kind = fuzz_random(state) % 64;
    return fuzz_random(state) % (kind == 0 ? 100000 : kind < 8 ? 8192 : 400);
}

/* Random bytes, or mostly zeros with a few of them: both find what the other does not. */
size_t fuzz_input(uint64_t *state, uint8_t *bytes)
{
    size_t size = random_size(state);
    bool is_sparse = fuzz_random(state) % 2 == 0;

    for (size_t i = 0; i < size; i++) {
        uint64_t random = fuzz_random(state);
        bytes[i] = is_sparse && random >> 32 & 7 ? 0 : (uint8_t)random;
    }
    if (size > 14 && fuzz_random(state) % 2 == 0)
        bytes[14] = (uint8_t)(fuzz_random(state) % FRAME_TYPE_END);
    return size;
}
