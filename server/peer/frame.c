/* Encodes and decodes frames, by one table of their fields. frame.h describes the format and the
 * checks. */
#include "server/peer/frame.h"

#include <assert.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"

/* -- The fields -------------------------------------------------------------------------------- */

enum field_kind {
    U16,
    CODE, /* 2 bytes; in memory an enum */
    U32,
    U48, /* in memory 8 bytes, like the next two */
    U64,
    NUMBER, /* a term, an index or a number of bytes: at most FRAME_NUMBER_MAX */
    BOOL,   /* a byte, 0 or 1 */
    NAME,   /* visible ASCII, not empty, padded with at least one zero */
    BYTES,
    ZEROS, /* reserved */
};

struct field {
    enum field_kind kind;
    uint32_t at;   /* in the frame */
    size_t place;  /* in the member of struct frame */
    uint32_t size; /* of the last three kinds */
};

static const struct field hello_fields[] = {
    { U16, 32, offsetof(struct frame_hello, protocol_min), 0 },
    { U16, 34, offsetof(struct frame_hello, protocol_max), 0 },
    { U32, 36, offsetof(struct frame_hello, servers), 0 },
    { U64, 40, offsetof(struct frame_hello, features), 0 },
    { U64, 48, offsetof(struct frame_hello, incarnation), 0 },
    { U64, 56, offsetof(struct frame_hello, boot), 0 },
    { NAME, 64, offsetof(struct frame_hello, cluster), FRAME_CLUSTER_MAX },
    { BYTES, 128, offsetof(struct frame_hello, cluster_id), FRAME_CLUSTER_ID_SIZE },
};
static const struct field refusal_fields[] = {
    { U16, 32, offsetof(struct frame_refusal, reason), 0 },
    { U16, 34, offsetof(struct frame_refusal, protocol_min), 0 },
    { U16, 36, offsetof(struct frame_refusal, protocol_max), 0 },
    { ZEROS, 38, 0, 2 },
    { NAME, 40, offsetof(struct frame_refusal, cluster), FRAME_CLUSTER_MAX },
};
static const struct field append_fields[] = {
    { NUMBER, 32, offsetof(struct raft_message, term), 0 },
    { NUMBER, 40, offsetof(struct raft_message, append.prev.term), 0 },
    { NUMBER, 48, offsetof(struct raft_message, append.prev.index), 0 },
    { NUMBER, 56, offsetof(struct raft_message, append.commit_index), 0 },
    { U64, 64, offsetof(struct raft_message, append.round), 0 },
    { U32, 72, offsetof(struct raft_message, append.entry_count), 0 },
    { BOOL, 76, offsetof(struct raft_message, append.wants_promise), 0 },
    { ZEROS, 77, 0, 3 },
};
static const struct field append_reply_fields[] = {
    { NUMBER, 32, offsetof(struct raft_message, term), 0 },
    { BOOL, 40, offsetof(struct raft_message, append_reply.success), 0 },
    { BOOL, 41, offsetof(struct raft_message, append_reply.full), 0 },
    { BOOL, 42, offsetof(struct raft_message, append_reply.barred), 0 },
    { ZEROS, 43, 0, 1 },
    { U32, 44, offsetof(struct raft_message, append_reply.promised_ms), 0 },
    { U64, 48, offsetof(struct raft_message, append_reply.round), 0 },
    { NUMBER, 56, offsetof(struct raft_message, append_reply.durable_index), 0 },
    { NUMBER, 64, offsetof(struct raft_message, append_reply.rejected_index), 0 },
    { NUMBER, 72, offsetof(struct raft_message, append_reply.last_index), 0 },
    { NUMBER, 80, offsetof(struct raft_message, append_reply.conflict.term), 0 },
    { NUMBER, 88, offsetof(struct raft_message, append_reply.conflict.index), 0 },
};
static const struct field vote_fields[] = {
    { NUMBER, 32, offsetof(struct raft_message, term), 0 },
    { NUMBER, 40, offsetof(struct raft_message, vote.last.term), 0 },
    { NUMBER, 48, offsetof(struct raft_message, vote.last.index), 0 },
    { BOOL, 56, offsetof(struct raft_message, vote.pre_vote), 0 },
    { BOOL, 57, offsetof(struct raft_message, vote.transfer), 0 },
    { U48, 58, offsetof(struct raft_message, vote.directory), 0 },
};
static const struct field vote_reply_fields[] = {
    { NUMBER, 32, offsetof(struct raft_message, term), 0 },
    { BOOL, 40, offsetof(struct raft_message, vote_reply.granted), 0 },
    { BOOL, 41, offsetof(struct raft_message, vote_reply.pre_vote), 0 },
    { ZEROS, 42, 0, 6 },
};
static const struct field timeout_now_fields[] = {
    { NUMBER, 32, offsetof(struct raft_message, term), 0 },
};
static const struct field snapshot_fields[] = {
    { U32, 20, offsetof(struct peer_snapshot, size), 0 },
    { NUMBER, 32, offsetof(struct peer_snapshot, term), 0 },
    { NUMBER, 40, offsetof(struct peer_snapshot, index), 0 },
    { NUMBER, 48, offsetof(struct peer_snapshot, snapshot_term), 0 },
    { U64, 56, offsetof(struct peer_snapshot, chain), 0 },
    { NUMBER, 64, offsetof(struct peer_snapshot, bytes), 0 },
    { NUMBER, 72, offsetof(struct peer_snapshot, offset), 0 },
};
static const struct field snapshot_reply_fields[] = {
    { NUMBER, 32, offsetof(struct peer_snapshot_reply, term), 0 },
    { NUMBER, 40, offsetof(struct peer_snapshot_reply, index), 0 },
    { NUMBER, 48, offsetof(struct peer_snapshot_reply, snapshot_term), 0 },
    { NUMBER, 56, offsetof(struct peer_snapshot_reply, received), 0 },
    { CODE, 64, offsetof(struct peer_snapshot_reply, status), 0 },
    { ZEROS, 66, 0, 6 },
};
static const struct field echo_fields[] = {
    { U64, 32, offsetof(struct frame_echo, number), 0 },
    { BOOL, 40, offsetof(struct frame_echo, answer), 0 },
    { ZEROS, 41, 0, 7 },
};
static const struct field part_fields[] = {
    { U32, 20, offsetof(struct frame_part, size), 0 },
    { U64, 32, offsetof(struct frame_part, position), 0 },
};
static const struct field address_fields[] = {
    { NUMBER, 32, offsetof(struct peer_address, members_index), 0 },
    { U16, 40, offsetof(struct peer_address, client_port), 0 },
    { U16, 42, offsetof(struct peer_address, log_port), 0 },
    { ZEROS, 45, 0, 3 },
};
static const struct field piece_fields[] = {
    { U32, 20, offsetof(struct peer_piece, size), 0 },
    { NUMBER, 32, offsetof(struct peer_piece, term), 0 },
    { NUMBER, 40, offsetof(struct peer_piece, index), 0 },
    { U64, 48, offsetof(struct peer_piece, chain), 0 },
    { U32, 56, offsetof(struct peer_piece, entry_size), 0 },
    { U32, 60, offsetof(struct peer_piece, offset), 0 },
};
static const struct field report_fields[] = {
    { NUMBER, 32, offsetof(struct peer_report, settled.term), 0 },
    { NUMBER, 40, offsetof(struct peer_report, settled.index), 0 },
    { U64, 48, offsetof(struct peer_report, settled.chain), 0 },
    { U64, 56, offsetof(struct peer_report, settled.first_index), 0 },
    { U64, 64, offsetof(struct peer_report, settled.first_chain), 0 },
    { NUMBER, 72, offsetof(struct peer_report, last.term), 0 },
    { NUMBER, 80, offsetof(struct peer_report, last.index), 0 },
    { U64, 88, offsetof(struct peer_report, last.chain), 0 },
    { U64, 96, offsetof(struct peer_report, last.first_index), 0 },
    { U64, 104, offsetof(struct peer_report, last.first_chain), 0 },
    { U16, 112, offsetof(struct peer_report, vote), 0 },
    { BOOL, 114, offsetof(struct peer_report, diverged), 0 },
    { ZEROS, 115, 0, 5 },
};
static const struct field channel_fields[] = {
    { U32, 20, offsetof(struct peer_channel, size), 0 },
    { U64, 32, offsetof(struct peer_channel, number), 0 },
    { U64, 40, offsetof(struct peer_channel, position), 0 },
    { U64, 48, offsetof(struct peer_channel, taken), 0 },
    { BOOL, 56, offsetof(struct peer_channel, is_reply), 0 },
    { ZEROS, 57, 0, 7 },
};
static const struct field summary_fields[] = {
    { NUMBER, 32, offsetof(struct peer_summary, term), 0 },
    { U32, 40, offsetof(struct peer_summary, leader), 0 },
    { U16, 44, offsetof(struct peer_summary, role), 0 },
    { U16, 46, offsetof(struct peer_summary, marks), 0 },
    { NUMBER, 48, offsetof(struct peer_summary, last_index), 0 },
    { NUMBER, 56, offsetof(struct peer_summary, durable_index), 0 },
    { NUMBER, 64, offsetof(struct peer_summary, commit_index), 0 },
    { NUMBER, 72, offsetof(struct peer_summary, applied_index), 0 },
    { U64, 80, offsetof(struct peer_summary, keys), 0 },
    { U64, 88, offsetof(struct peer_summary, store_bytes), 0 },
    { U32, 96, offsetof(struct peer_summary, writes), 0 },
    { U32, 100, offsetof(struct peer_summary, reads), 0 },
    { U32, 104, offsetof(struct peer_summary, request_us_p50), 0 },
    { U32, 108, offsetof(struct peer_summary, request_us_p99), 0 },
    { U32, 112, offsetof(struct peer_summary, flush_us_p99), 0 },
    { U32, 116, offsetof(struct peer_summary, clients), 0 },
    { NAME, 120, offsetof(struct peer_summary, version), PEER_VERSION_MAX },
};
static const struct field wait_fields[] = {
    { U32, 20, offsetof(struct peer_block, size), 0 },
    { NUMBER, 32, offsetof(struct peer_block, term), 0 },
    { U64, 40, offsetof(struct peer_block, origin), 0 },
    { U64, 48, offsetof(struct peer_block, number), 0 },
    { U64, 56, offsetof(struct peer_block, waited_ns), 0 },
    { U16, 64, offsetof(struct peer_block, kind), 0 },
    { ZEROS, 66, 0, 6 },
};
static const struct field audience_fields[] = {
    { U32, 20, offsetof(struct peer_numsub, size), 0 },
    { U64, 32, offsetof(struct peer_numsub, number), 0 },
    { U32, 40, offsetof(struct peer_numsub, count), 0 },
    { BOOL, 44, offsetof(struct peer_numsub, is_reply), 0 },
    { BOOL, 45, offsetof(struct peer_numsub, is_sharded), 0 },
    { ZEROS, 46, 0, 2 },
};
static const struct field script_fields[] = {
    { U32, 20, offsetof(struct peer_script, size), 0 },
    { U64, 32, offsetof(struct peer_script, number), 0 },
    { BYTES, 40, offsetof(struct peer_script, hash), SHA1_TEXT_SIZE },
    { U32, 80, offsetof(struct peer_script, offset), 0 },
    { U32, 84, offsetof(struct peer_script, total), 0 },
    { U16, 88, offsetof(struct peer_script, kind), 0 },
    { BOOL, 90, offsetof(struct peer_script, is_loaded), 0 },
    { ZEROS, 91, 0, 5 },
};

#define FORM(size, fields) \
    { \
        size, sizeof(fields) / sizeof(fields)[0], fields, false \
    }
#define LOADED(size, fields) \
    { \
        size, sizeof(fields) / sizeof(fields)[0], fields, true \
    }

/* By type. The body of an append or an address may be longer. */
static const struct form {
    uint32_t size; /* of header and body; 0: no such type */
    uint32_t field_count;
    const struct field *fields;
    bool has_load;
} forms[FRAME_TYPE_END] = {
    [FRAME_ALIVE] = { FRAME_HEADER_SIZE, 0, NULL, false },
    [FRAME_HELLO] = FORM(FRAME_HELLO_SIZE, hello_fields),
    [FRAME_REFUSAL] = FORM(FRAME_REFUSAL_SIZE, refusal_fields),
    [FRAME_APPEND] = LOADED(FRAME_APPEND_SIZE, append_fields),
    [FRAME_APPEND_REPLY] = FORM(FRAME_APPEND_REPLY_SIZE, append_reply_fields),
    [FRAME_VOTE] = FORM(FRAME_VOTE_SIZE, vote_fields),
    [FRAME_VOTE_REPLY] = FORM(FRAME_VOTE_REPLY_SIZE, vote_reply_fields),
    [FRAME_TIMEOUT_NOW] = FORM(FRAME_TIMEOUT_NOW_SIZE, timeout_now_fields),
    [FRAME_SNAPSHOT] = LOADED(FRAME_SNAPSHOT_SIZE, snapshot_fields),
    [FRAME_SNAPSHOT_REPLY] = FORM(FRAME_SNAPSHOT_REPLY_SIZE, snapshot_reply_fields),
    [FRAME_ECHO] = FORM(FRAME_ECHO_SIZE, echo_fields),
    [FRAME_PART] = LOADED(FRAME_PART_SIZE, part_fields),
    [FRAME_ADDRESS] = FORM(FRAME_ADDRESS_SIZE, address_fields),
    [FRAME_PIECE] = LOADED(FRAME_PIECE_SIZE, piece_fields),
    [FRAME_REPORT] = FORM(FRAME_REPORT_SIZE, report_fields),
    [FRAME_CHANNEL] = LOADED(FRAME_CHANNEL_SIZE, channel_fields),
    [FRAME_SUMMARY] = FORM(FRAME_SUMMARY_SIZE, summary_fields),
    [FRAME_AUDIENCE] = LOADED(FRAME_AUDIENCE_SIZE, audience_fields),
    [FRAME_WAIT] = LOADED(FRAME_WAIT_SIZE, wait_fields),
    [FRAME_SCRIPT] = LOADED(FRAME_SCRIPT_SIZE, script_fields),
};

_Static_assert(FRAME_SIZE_MAX == 336, "frame.h says so");
_Static_assert(FRAME_HELLO_SIZE <= FRAME_SIZE_MAX, "the append is the largest frame");
_Static_assert(FRAME_ADDRESS_SIZE + OS_HOST_MAX <= FRAME_SIZE_MAX,
               "the append is the largest frame");
_Static_assert(FRAME_APPEND + RAFT_TIMEOUT_NOW == FRAME_TIMEOUT_NOW,
               "messages have the order of raft.h");
_Static_assert(PEER_CHUNK_BYTES_MAX <= FRAME_LOAD_BYTES_MAX, "any load is within its bound");
_Static_assert(FRAME_PART_BYTES_MAX <= FRAME_LOAD_BYTES_MAX, "any load is within its bound");
_Static_assert(FRAME_ENTRIES_BYTES_MAX <= FRAME_LOAD_BYTES_MAX, "what we send is taken");

static void store_field(const struct field *field, uint8_t *bytes, const uint8_t *from)
{
    uint64_t number;

    switch (field->kind) {
    case U16:
        store_u16(bytes, *(const uint16_t *)(const void *)from);
        return;
    case CODE:
        store_u16(bytes, (uint16_t) * (const unsigned *)(const void *)from);
        return;
    case U32:
        store_u32(bytes, *(const uint32_t *)(const void *)from);
        return;
    case U48:
        memcpy(&number, from, sizeof number);
        assert(number >> 48 == 0);
        store_u16(bytes, (uint16_t)number);
        store_u32(bytes + 2, (uint32_t)(number >> 16));
        return;
    case U64:
    case NUMBER:
        memcpy(&number, from, sizeof number);
        store_u64(bytes, number);
        return;
    case BOOL:
        *bytes = *(const bool *)from;
        return;
    case NAME:
        assert(memchr(from, '\0', field->size) != NULL);
        memcpy(bytes, from, strlen((const char *)from));
        return;
    case BYTES:
        memcpy(bytes, from, field->size);
        return;
    case ZEROS:
        return;
    }
}

static bool is_zero(const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (bytes[i] != 0)
            return false;
    }
    return true;
}

static bool is_visible(const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        if (bytes[i] <= ' ' || bytes[i] >= 0x7f)
            return false;
    }
    return true;
}

static bool load_field(const struct field *field, const uint8_t *bytes, uint8_t *to)
{
    uint64_t number;
    size_t size;

    switch (field->kind) {
    case U16:
        *(uint16_t *)(void *)to = load_u16(bytes);
        return true;
    case CODE:
        *(unsigned *)(void *)to = load_u16(bytes);
        return true;
    case U32:
        *(uint32_t *)(void *)to = load_u32(bytes);
        return true;
    case U48:
        number = load_u16(bytes) | (uint64_t)load_u32(bytes + 2) << 16;
        memcpy(to, &number, sizeof number);
        return true;
    case U64:
    case NUMBER:
        number = load_u64(bytes);
        memcpy(to, &number, sizeof number);
        return field->kind == U64 || number <= FRAME_NUMBER_MAX;
    case BOOL:
        *(bool *)to = *bytes == 1;
        return *bytes <= 1;
    case NAME:
        size = strnlen((const char *)bytes, field->size);
        memcpy(to, bytes, field->size);
        return size > 0 && size < field->size && is_visible(bytes, size) &&
               is_zero(bytes + size, field->size - size);
    case BYTES:
        memcpy(to, bytes, field->size);
        return true;
    case ZEROS:
        return is_zero(bytes, field->size);
    }
    return false;
}

/* -- What must hold between them --------------------------------------------------------------- */

/* Only the start of the log, 0/0, has zeros. */
static bool is_pos(struct raft_pos pos)
{
    return (pos.term == 0) == (pos.index == 0);
}

static bool is_blocks(uint64_t bytes)
{
    return bytes % PEER_BLOCK_BYTES == 0;
}

static bool is_snapshot(const struct peer_snapshot *snapshot)
{
    return snapshot->index > 0 && snapshot->snapshot_term > 0 &&
           snapshot->snapshot_term <= snapshot->term && is_blocks(snapshot->bytes) &&
           snapshot->bytes > 0 && is_blocks(snapshot->offset) && is_blocks(snapshot->size) &&
           snapshot->size <= PEER_CHUNK_BYTES_MAX && snapshot->offset <= snapshot->bytes &&
           snapshot->size <= snapshot->bytes - snapshot->offset;
}

static bool is_snapshot_reply(const struct peer_snapshot_reply *reply)
{
    return reply->term > 0 && reply->index > 0 && reply->snapshot_term > 0 &&
           is_blocks(reply->received) && reply->status < PEER_SNAPSHOT_STATUS_COUNT;
}

static bool is_piece(const struct peer_piece *piece)
{
    return piece->term > 0 && piece->index > 0 && piece->entry_size >= ENTRY_HEADER_SIZE &&
           piece->entry_size <= ENTRY_SIZE_MAX && piece->size > 0 &&
           piece->size <= PEER_PIECE_BYTES_MAX && piece->offset <= piece->entry_size &&
           piece->size <= piece->entry_size - piece->offset;
}

/* Term and index follow the rule of a log position. The chain may be any number, but is 0 if there
 * is no entry. */
static bool is_entry(const struct peer_entry *entry)
{
    return is_pos((struct raft_pos){ entry->term, entry->index }) &&
           (entry->index != 0 || entry->chain == 0) && entry->first_index <= entry->index &&
           (entry->first_index != 0 || entry->first_chain == 0);
}

static bool is_report(const struct peer_report *report)
{
    return is_entry(&report->settled) && is_entry(&report->last) &&
           report->settled.index <= report->last.index && report->settled.term <= report->last.term;
}

static bool is_channel(const struct peer_channel *channel)
{
    return channel->size <= PEER_CHANNEL_BYTES_MAX &&
           (channel->taken == 0 || !channel->is_reply || channel->size == 0);
}

/* The names of a question are its receiver's to check. */
static bool is_audience(const struct peer_numsub *audience)
{
    uint64_t numbers = sizeof(uint32_t) * (uint64_t)audience->count;

    return audience->count > 0 && audience->size <= PEER_NUMSUB_BYTES_MAX &&
           (audience->is_reply ? audience->size == numbers : audience->size >= numbers);
}

static bool is_wait(const struct peer_block *wait)
{
    return wait->kind < PEER_BLOCK_KIND_END && wait->size <= PEER_BLOCK_BYTES_MAX &&
           (wait->size > 0) == (wait->kind >= PEER_BLOCK_PART);
}

static bool is_script(const struct peer_script *script)
{
    return script->kind < PEER_SCRIPT_KIND_END && script->size <= PEER_SCRIPT_BYTES_MAX;
}

/* -- Parts whose size varies ------------------------------------------------------------------- */

static bool load_host(const uint8_t *bytes, uint32_t size, struct peer_address *address)
{
    size_t host_size = bytes[44];

    if (host_size < 1 || host_size >= OS_HOST_MAX || size != FRAME_ADDRESS_SIZE + host_size ||
        !is_visible(bytes + FRAME_ADDRESS_SIZE, host_size))
        return false;
    memset(address->host, 0, sizeof address->host);
    memcpy(address->host, bytes + FRAME_ADDRESS_SIZE, host_size);
    return address->client_port != 0 && address->log_port != 0;
}

/* Decodes the clock that may follow an append without entries. */
static bool load_clock(const uint8_t *bytes, uint32_t size, struct raft_append *append)
{
    bool has_clock = size == FRAME_APPEND_SIZE + FRAME_CLOCK_SIZE;

    append->clock_ms = has_clock ? load_u64(bytes + FRAME_APPEND_SIZE) : 0;
    return has_clock ? append->clock_ms != 0 : size == FRAME_APPEND_SIZE;
}

/* Decodes what follows the fields of an append: the sizes of the entries, or the clock. */
static bool load_sizes(const uint8_t *bytes, uint32_t size, struct raft_message *message)
{
    struct raft_append *append = &message->append;
    uint64_t total = 0;

    append->no_room = false; /* only set by the receiver */
    append->clock_ms = 0;
    if (message->term == 0 || !is_pos(append->prev) || append->prev.term > message->term ||
        append->entry_count > RAFT_APPEND_ENTRIES_MAX)
        return false;
    if (append->entry_count == 0)
        return load_clock(bytes, size, append) && load_u32(bytes + 20) == 0;
    if (size != FRAME_APPEND_SIZE + 4 * append->entry_count)
        return false;
    for (uint32_t i = 0; i < append->entry_count; i++) {
        uint32_t entry_size = load_u32(bytes + FRAME_APPEND_SIZE + 4 * i);
        if (entry_size < ENTRY_HEADER_SIZE || entry_size > ENTRY_SIZE_MAX)
            return false;
        total += entry_size;
    }
    bool is_piecewise = append->entry_count == 1 && load_u32(bytes + 20) == 0;
    if (is_piecewise)
        append->entry_terms[0] = 0; /* unknown until the entry is decoded */
    return total == load_u32(bytes + 20) || is_piecewise;
}

/* -- Decoding ---------------------------------------------------------------------------------- */

/* Checks the fields against each other, and decodes what the table does not describe. */
static bool complete(const uint8_t *bytes, struct frame *frame)
{
    const uint8_t *load = bytes + forms[frame->type].size;
    uint32_t size = load_u32(bytes + 8);

    switch (frame->type) {
    case FRAME_HELLO:
        return frame->hello.protocol_min <= frame->hello.protocol_max && frame->hello.boot != 0;
    case FRAME_REFUSAL:
        return frame->refusal.reason != FRAME_ACCEPTED &&
               frame->refusal.protocol_min <= frame->refusal.protocol_max;
    case FRAME_APPEND:
        return load_sizes(bytes, size, &frame->message);
    case FRAME_VOTE:
        return is_pos(frame->message.vote.last);
    case FRAME_SNAPSHOT:
        frame->snapshot.chunk = frame->snapshot.size > 0 ? load : NULL;
        return is_snapshot(&frame->snapshot);
    case FRAME_SNAPSHOT_REPLY:
        return is_snapshot_reply(&frame->snapshot_reply);
    case FRAME_PART:
        frame->part.bytes = load;
        return frame->part.size > 0 && frame->part.size <= FRAME_PART_BYTES_MAX;
    case FRAME_ADDRESS:
        return load_host(bytes, size, &frame->address);
    case FRAME_PIECE:
        frame->piece.bytes = load;
        return is_piece(&frame->piece);
    case FRAME_REPORT:
        return is_report(&frame->report);
    case FRAME_CHANNEL:
        frame->channel.bytes = load;
        return is_channel(&frame->channel);
    case FRAME_AUDIENCE:
        frame->audience.bytes = load;
        return is_audience(&frame->audience);
    case FRAME_WAIT:
        frame->wait.bytes = load;
        return is_wait(&frame->wait);
    case FRAME_SCRIPT:
        frame->script.bytes = load;
        return is_script(&frame->script);
    default:
        return true;
    }
}

static bool decode_fields(const uint8_t *bytes, struct frame *frame)
{
    const struct form *form = &forms[frame->type];
    uint8_t *to = (uint8_t *)&frame->hello; /* all members of the union begin here */

    if (frame->type >= FRAME_APPEND && frame->type <= FRAME_TIMEOUT_NOW) {
        frame->message.type = (enum raft_event_type)(frame->type - FRAME_APPEND);
        frame->message.from = frame->from;
        frame->message.to = frame->to;
    }
    for (uint32_t i = 0; i < form->field_count; i++) {
        const struct field *field = &form->fields[i];
        if (!load_field(field, bytes + field->at, to + field->place))
            return false;
    }
    return complete(bytes, frame);
}

static bool has_size(enum frame_type type, uint32_t size)
{
    bool goes_on = type == FRAME_APPEND || type == FRAME_ADDRESS;

    return size == forms[type].size || (goes_on && size > forms[type].size);
}

/* Decodes header and body, whose checksum is right. */
static enum frame_fault decode_body(const uint8_t *bytes, struct frame *frame)
{
    uint32_t size = load_u32(bytes + 8);
    uint16_t type = load_u16(bytes + 14);

    if (load_u16(bytes + 12) != FRAME_VERSION)
        return FRAME_BAD_VERSION;
    if (type >= FRAME_TYPE_END || forms[type].size == 0)
        return FRAME_BAD_TYPE;
    frame->type = (enum frame_type)type;
    frame->group = load_u32(bytes + 16);
    frame->from = load_u32(bytes + 24);
    frame->to = load_u32(bytes + 28);
    if (!has_size(frame->type, size))
        return FRAME_BAD_FIELD;
    if (load_u32(bytes + 20) != 0 && !forms[type].has_load)
        return FRAME_BAD_FIELD;
    if (frame->type != FRAME_HELLO && frame->group != FRAME_GROUP)
        return FRAME_BAD_FIELD;
    return decode_fields(bytes, frame) ? FRAME_WHOLE : FRAME_BAD_FIELD;
}

/* Whether `entry` may follow `before` (NULL: it is the first one, after prev). */
static bool entry_fits(const struct entry *entry, const struct entry *before,
                       const struct raft_message *message)
{
    struct raft_pos prev = message->append.prev;

    if (entry->term > message->term)
        return false;
    if (before == NULL)
        return entry->index == prev.index + 1 && entry->term >= prev.term && entry->term > 0;
    return entry->index == before->index + 1 && entry->term >= before->term &&
           entry->clock_ms >= before->clock_ms && entry_follows(entry, before->chain, NULL);
}

/* Decodes entry number i of the message, which has `size` bytes. The entries before it are
 * decoded. */
static enum frame_fault decode_entry(const uint8_t *bytes, uint32_t size, uint32_t i,
                                     struct raft_message *message, struct entry *entries,
                                     struct steps *steps)
{
    enum entry_fault fault = entry_parse(bytes, size, &entries[i], steps);

    if (fault == ENTRY_BAD_VERSION)
        return FRAME_ENTRY_VERSION;
    if (fault != ENTRY_GOOD || entries[i].size != size ||
        !entry_fits(&entries[i], i == 0 ? NULL : &entries[i - 1], message))
        return FRAME_BAD_ENTRY;
    message->append.entry_terms[i] = entries[i].term;
    return FRAME_WHOLE;
}

static enum frame_fault decode_entries(const uint8_t *bytes, struct raft_message *message,
                                       struct entry *entries)
{
    const uint8_t *at = bytes + load_u32(bytes + 8);
    enum frame_fault fault = FRAME_WHOLE;

    for (uint32_t i = 0; i < message->append.entry_count && fault == FRAME_WHOLE; i++) {
        uint32_t entry_size = load_u32(bytes + FRAME_APPEND_SIZE + 4 * i);
        fault = decode_entry(at, entry_size, i, message, entries, NULL);
        at += entry_size;
    }
    return fault;
}

enum frame_fault frame_decode_piecewise(const uint8_t *bytes, struct frame *frame,
                                        struct entry *entry, struct steps *steps)
{
    assert(frame->type == FRAME_APPEND && frame->entry_size > 0);
    return decode_entry(bytes, frame->entry_size, 0, &frame->message, entry, steps);
}

static enum frame_fault check_blocks(const struct peer_snapshot *snapshot)
{
    for (uint32_t at = 0; at < snapshot->size; at += PEER_BLOCK_BYTES) {
        const uint8_t *block = snapshot->chunk + at;
        if (load_u32(block) != crc32c(0, block + 4, PEER_BLOCK_BYTES - 4))
            return FRAME_BAD_BLOCK;
    }
    return FRAME_WHOLE;
}

enum frame_fault frame_decode(const uint8_t *bytes, size_t size, struct frame *frame,
                              struct entry *entries)
{
    uint8_t magic[4];

    store_u32(magic, FRAME_MAGIC);
    if (memcmp(bytes, magic, size < sizeof magic ? size : sizeof magic) != 0)
        return FRAME_NOT_ONE;
    frame->type = (enum frame_type)0;
    frame->entry_size = 0;
    frame->size = FRAME_HEADER_SIZE;
    if (size < frame->size)
        return FRAME_CUT;

    uint32_t body_end = load_u32(bytes + 8);
    uint32_t load_size = load_u32(bytes + 20);
    if (body_end < FRAME_HEADER_SIZE || body_end > FRAME_SIZE_MAX ||
        load_size > FRAME_LOAD_BYTES_MAX)
        return FRAME_TOO_LARGE;
    frame->size = body_end;
    if (size < frame->size)
        return FRAME_CUT;

    if (load_u32(bytes + 4) != crc32c(0, bytes + 8, body_end - 8))
        return FRAME_BAD_SUM;
    enum frame_fault fault = decode_body(bytes, frame);
    if (fault != FRAME_WHOLE)
        return fault;

    frame->size = (size_t)body_end + load_size;
    if (size < frame->size)
        return FRAME_CUT;
    if (frame->type == FRAME_APPEND && load_size == 0 && frame->message.append.entry_count > 0)
        frame->entry_size = load_u32(bytes + FRAME_APPEND_SIZE);
    else if (frame->type == FRAME_APPEND)
        return decode_entries(bytes, &frame->message, entries);
    return frame->type == FRAME_SNAPSHOT ? check_blocks(&frame->snapshot) : FRAME_WHOLE;
}

const char *frame_fault_text(enum frame_fault fault)
{
    static const char *const texts[FRAME_FAULT_COUNT] = {
        [FRAME_WHOLE] = "it is whole",
        [FRAME_CUT] = "it is cut off",
        [FRAME_NOT_ONE] = "it does not begin with a frame header",
        [FRAME_TOO_LARGE] = "its size is beyond what the format allows",
        [FRAME_BAD_SUM] = "its checksum does not match",
        [FRAME_BAD_VERSION] = "its version is unknown to this program",
        [FRAME_BAD_TYPE] = "its type is unknown to this program",
        [FRAME_BAD_FIELD] = "one of its fields is out of range",
        [FRAME_BAD_ENTRY] = "it carries an entry that is damaged or out of place",
        [FRAME_ENTRY_VERSION] = "it carries an entry of a format unknown to this program",
        [FRAME_BAD_BLOCK] = "it carries a damaged block of a snapshot",
    };

    assert(fault < FRAME_FAULT_COUNT);
    return texts[fault];
}

/* -- Encoding ---------------------------------------------------------------------------------- */

static size_t seal(uint8_t *bytes)
{
    size_t size = load_u32(bytes + 8);

    store_u32(bytes + 4, crc32c(0, bytes + 8, size - 8));
    return size;
}

/* Writes a frame of `size` bytes, all but its checksum. */
static void encode(enum frame_type type, uint8_t *bytes, uint32_t from, uint32_t to,
                   const void *body, size_t size)
{
    const struct form *form = &forms[type];

    assert(size <= FRAME_SIZE_MAX);
    memset(bytes, 0, size);
    store_u32(bytes, FRAME_MAGIC);
    store_u32(bytes + 8, (uint32_t)size);
    store_u16(bytes + 12, FRAME_VERSION);
    store_u16(bytes + 14, (uint16_t)type);
    store_u32(bytes + 16, FRAME_GROUP);
    store_u32(bytes + 24, from);
    store_u32(bytes + 28, to);
    for (uint32_t i = 0; i < form->field_count; i++) {
        const struct field *field = &form->fields[i];
        store_field(field, bytes + field->at, (const uint8_t *)body + field->place);
    }
}

size_t frame_encode(enum frame_type type, uint8_t *bytes, uint32_t from, uint32_t to,
                    const void *body)
{
    const struct peer_address *address = body;
    size_t host_size = type == FRAME_ADDRESS ? strlen(address->host) : 0;

    assert(type != FRAME_SNAPSHOT || is_blocks(((const struct peer_snapshot *)body)->size));
    encode(type, bytes, from, to, body, forms[type].size + host_size);
    if (type == FRAME_ADDRESS) {
        assert(host_size > 0);
        bytes[44] = (uint8_t)host_size;
        memcpy(bytes + FRAME_ADDRESS_SIZE, address->host, host_size);
    }
    return seal(bytes);
}

static size_t encode_append(uint8_t *bytes, const struct raft_message *message,
                            const struct entry *entries, bool has_gone)
{
    const struct raft_append *append = &message->append;
    size_t more = append->clock_ms != 0 ? FRAME_CLOCK_SIZE : 4 * (size_t)append->entry_count;
    uint32_t entries_size = 0;

    assert(append->entry_count <= RAFT_APPEND_ENTRIES_MAX);
    assert(append->entry_count == 0 || append->clock_ms == 0);
    encode(FRAME_APPEND, bytes, message->from, message->to, message, FRAME_APPEND_SIZE + more);
    for (uint32_t i = 0; i < append->entry_count; i++) {
        assert(entries[i].term == append->entry_terms[i]);
        assert(entries[i].index == append->prev.index + 1 + i);
        store_u32(bytes + FRAME_APPEND_SIZE + 4 * i, entries[i].size);
        entries_size += entries[i].size;
    }
    if (append->clock_ms != 0)
        store_u64(bytes + FRAME_APPEND_SIZE, append->clock_ms);
    store_u32(bytes + 20, has_gone ? 0 : entries_size);
    return seal(bytes);
}

size_t frame_encode_message(uint8_t *bytes, const struct raft_message *message,
                            const struct entry *entries)
{
    assert(message->type < RAFT_MESSAGE_TYPE_COUNT);
    if (message->type == RAFT_APPEND)
        return encode_append(bytes, message, entries, false);
    return frame_encode((enum frame_type)(FRAME_APPEND + message->type), bytes, message->from,
                        message->to, message);
}

size_t frame_encode_piecewise(uint8_t *bytes, const struct raft_message *message,
                              const struct entry *entry)
{
    assert(message->type == RAFT_APPEND && message->append.entry_count == 1);
    return encode_append(bytes, message, entry, true);
}
