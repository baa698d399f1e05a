/* Frames: the bytes that travel on a link between two nodes. Pure functions over memory: no socket,
 * no clock, no memory of their own. Decoding accepts any bytes: the result is a complete frame,
 * "not yet", or a named fault.
 *
 * A frame has a header, a body that depends on its type, and in some types a load: the entries of
 * an append, or the chunk of a snapshot, exactly as they are on disk; or a part of the second
 * stream:
 *
 *     offset size  header
 *     0      4     magic: 89 'r' 'k' 'f' (no text begins like this, so a stray HTTP
 *                  request is recognised at once)
 *     4      4     CRC32C of bytes 8..size
 *     8      4     size: header and body, in bytes; the load not included
 *     12     2     version of the frame: FRAME_VERSION
 *     14     2     type (enum frame_type)
 *     16     4     group: 0
 *     20     4     load: bytes after the body, in the types that have some
 *     24     4     from: id of the sender
 *     28     4     to: id of the receiver
 *
 *     32           hello (1): opens a connection, once in each direction
 *     32     2     lowest protocol version that the sender speaks
 *     34     2     highest
 *     36     4     CRC32C of the ids of the sender's servers, ascending, 4 bytes each; 0: none
 *                  yet, it joins
 *     40     8     feature bits; ignore unknown ones
 *     48     8     incarnation of the sender's data directory
 *     56     8     boot: random, drawn by each process when it starts, never 0
 *     64     64    name of the cluster, padded with 0; the last byte is 0
 *     128    16    id of the cluster; 0: not known yet
 *     144
 *                  `to` in the header may be 2^32 - 1: any node
 *
 *     32           refusal (2): the last frame of a connection, with the reason
 *     32     2     reason (enum frame_reason)
 *     34     2     lowest protocol version that the sender speaks
 *     36     2     highest
 *     38     2     0
 *     40     64    name of the sender's cluster, as above
 *     104
 *
 *     32           alive (3): a sign of life, without data
 *
 *     32           append (4)
 *     32     8     term
 *     40     16    prev: term, index
 *     56     8     commit index
 *     64     8     round
 *     72     4     count of entries, at most RAFT_APPEND_ENTRIES_MAX
 *     76     1     wants a promise
 *     77     3     0
 *     80     4·n   size of each entry
 *     80+4·n …     the entries (entry.h), without gaps
 *                  Without entries, 8 bytes may follow: the sender's log clock, ms, not 0
 *
 *     32           append reply (5)                       32           vote (6)
 *     32     8     term                                   32     8     term
 *     40     1     success                                40     16    last: term, index
 *     41     1     full: takes no entries now             56     1     pre-vote
 *     42     1     barred: does not vote now              57     1     transfer
 *     43     1     0                                      58     6     receiver's directory: the
 *     44     4     promised: ms, or 0                                  end of its incarnation, as
 *     48     8     round                                               the sender knows it; 0: none
 *     56     8     durable index                          64
 *     64     8     rejected index
 *     72     8     last index                             32           vote reply (7)
 *     80     16    conflict: term, index                  32     8     term
 *     96                                                  40     1     granted
 *                                                         41     1     pre-vote
 *     32           timeout now (8)                        42     6     0
 *     32     8     term                                   48
 *     40
 *
 *     32           snapshot (9): an offer, or a chunk      32           snapshot reply (10)
 *     32     8     term                                   32     8     term
 *     40     8     index of the last entry in it          40     8     index
 *     48     8     term of that entry                     48     8     term of that entry
 *     56     8     chain of that entry                    56     8     received: bytes of the file
 *     64     8     bytes of the file                      64     2     status
 *     72     8     offset of the chunk                    66     6     0
 *     80     …     the chunk: whole blocks of the file,   72
 *                  at most 64 KiB; none: an offer
 *                                                         32           part (12)
 *     32           echo (11)                              32     8     position
 *     32     8     number                                 40     …     1 to 65536 bytes of the
 *     40     1     answer                                              second stream
 *     41     7     0
 *     48
 *
 *     32           address (13): a member's own address, for the leader
 *     32     8     index of the entry with the members that the sender knows
 *     40     2     port for clients
 *     42     2     port for peers
 *     44     1     size of the host's name, 1 to 253
 *     45     3     0
 *     48     …     the host's name
 *
 *     32           piece (15): of an entry whose append comes later
 *     32     8     term of the sender
 *     40     8     index of the entry
 *     48     8     chain of the entry
 *     56     4     size of the entry
 *     60     4     offset of the piece in it
 *     64     …     1 to 65536 bytes of the entry
 *
 *     32           report (16; report.h)
 *     32     40    settled: term, index, chain; index and chain of the first entry of that term,
 *                  0: unknown
 *     72     40    last: the same
 *     112    2     vote: 0 votes, 1 has no data, 2 barred; other numbers do not vote either
 *     114    1     diverged
 *     115    5     0
 *     120
 *
 *     32           channel (17; channel.h)
 *     32     8     number, and the boot numbers of both nodes added (mod 2^64)
 *     40     8     position; in the last frame of replies: see receiver.h, else 0
 *     48     8     replies: 0, in the last frame the number of requests processed; requests: the
 *                  term in which the channel was opened
 *     56     1     is_reply
 *     57     7     0
 *     64     …     0 to 65536 bytes: requests, or replies; none: the last frame
 *
 *     32           summary (18; summary.h)
 *     32     8     term
 *     40     4     leader; 2^32 - 1: none
 *     44     2     role
 *     46     2     marks; the upper 7 bits: room on the disk
 *     48     32    indices: last, durable, commit, applied
 *     80     16    keys, bytes of the store
 *     96     24    in the last second: writes, reads, their median and 99th percentile in us,
 *                  that of flushes; clients
 *     120    16    version, padded with 0; the last byte is 0
 *     136
 *
 *     32           audience (19; numsub.h)
 *     32     8     number of the question
 *     40     4     count of channels, not 0
 *     44     1     answer
 *     45     1     sharded channels
 *     46     2     0
 *     48     …     question: up to 65536 bytes, for each channel the size of its name, 4 bytes,
 *                  and the name; answer: for each channel its subscribers, 4 bytes
 *
 *     32           wait (20; block.h)
 *     32     8     term
 *     40     8     home: identity of the process whose client waits
 *     48     8     number
 *     56     8     waited so far, ns; in a refusal, the index that the node needs;
 *                  in an end, 1 if the client has left
 *     64     2     kind
 *     66     6     0
 *     72     …     0 to 65536 bytes: the call, or a part of it
 *
 *     32           script (21; script.h): only to nodes with PEER_FEATURE_0_3
 *     32     8     number of the request
 *     40     40    hash of the source, in hexadecimal digits
 *     80     4     offset of the piece
 *     84     4     size of the source
 *     88     2     kind
 *     90     1     loaded
 *     91     5     0
 *     96     …     0 to 16384 bytes of the source
 *
 * An append of one entry may have a load of 0: then the entry was sent before it, in pieces
 * (piece.h).
 *
 * The second stream. Snapshots are frames like the others, but they travel inside parts: in a byte
 * stream of their own, cut anywhere, whose first byte has position 0. Other frames can pass between
 * two parts, so a heartbeat waits for one part, never for a whole chunk.
 *
 * An echo is answered at once, with the same number. Its round trip is that of a heartbeat sent at
 * the same time, and determines how much may be in flight (window.h).
 *
 * Numbers are little-endian; booleans are 0 or 1. Every value has one encoding: decoding and
 * encoding a frame gives the same bytes.
 *
 * The checks, in this order. So no length is used before it is bounded, and the decoder never waits
 * for bytes whose number no checksum has confirmed:
 *   1. the magic, as far as it has arrived;
 *   2. size and load are within their bounds (336 bytes, and two of the largest entries);
 *   3. header and body are complete, and their checksum is right;
 *   4. version, type, group, and each field of the body;
 *   5. the load is complete. Each entry has a right checksum, the size given in the body, the index
 *      that follows from prev, a term and a clock that do not fall, and the chain of the previous
 *      entry. (The node checks whether the first one fits its log.) Each block of a chunk has a
 *      right checksum. A part is not checked, since the frame that it belongs to is checked once it
 *      is complete. Nor is a channel, whose bytes come from a client, and go to one, without a
 *      checksum; nor an audience, which ends in an answer to a client; nor a script, whose receiver computes its hash.
 * The frame's checksum covers the size of the load, not its bytes: they have checksums of their
 * own, so that 4 MiB are summed only once.
 *
 * Versions. Hello and refusal keep this layout for ever, so that any two programs can at least tell
 * each other why they disconnect. All other types follow the highest protocol version that both
 * know. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "raft/raft.h"
#include "server/entry.h"
#include "server/peer/address.h"
#include "server/peer/block.h"
#include "server/peer/channel.h"
#include "server/peer/numsub.h"
#include "server/peer/piece.h"
#include "server/peer/reason.h"
#include "server/peer/report.h"
#include "server/peer/script.h"
#include "server/peer/snapshot.h"
#include "server/peer/summary.h"

#define FRAME_MAGIC 0x666b7289u /* as a number: 89 'r' 'k' 'f' */
#define FRAME_VERSION 1
#define FRAME_GROUP 0
/* Protocol versions that this program speaks, and the feature bits that it has. */
#define FRAME_PROTOCOL_MIN 2
#define FRAME_PROTOCOL_MAX 2
/* Each release adds one bit, and works with nodes of the previous release, whose bits it
 * requires. */
#define PEER_FEATURES_0_2 0xff7u
#define PEER_FEATURE_0_3 0x2000u
/* The sender has a cluster key, and speaks TLS after the hello. */
#define PEER_FEATURE_TLS 0x1000u
#define FRAME_FEATURES (PEER_FEATURES_0_2 | PEER_FEATURE_0_3)
/* The protocol version in a refusal to a node without these bits: it can show no other reason. */
#define FRAME_PROTOCOL_OF_RELEASES 3

#define FRAME_HEADER_SIZE 32
#define FRAME_HELLO_SIZE 144
#define FRAME_REFUSAL_SIZE 104
#define FRAME_APPEND_SIZE 80 /* without the sizes of its entries, */
#define FRAME_CLOCK_SIZE 8   /* the clock in an append without entries */
#define FRAME_APPEND_REPLY_SIZE 96
#define FRAME_VOTE_SIZE 64
#define FRAME_VOTE_REPLY_SIZE 48
#define FRAME_TIMEOUT_NOW_SIZE 40
#define FRAME_SNAPSHOT_SIZE 80
#define FRAME_SNAPSHOT_REPLY_SIZE 72
#define FRAME_ECHO_SIZE 48
#define FRAME_PART_SIZE 40
#define FRAME_ADDRESS_SIZE 48 /* without the host's name */
#define FRAME_PIECE_SIZE 64
#define FRAME_REPORT_SIZE 120
#define FRAME_CHANNEL_SIZE 64
#define FRAME_SUMMARY_SIZE 136
#define FRAME_AUDIENCE_SIZE 48
#define FRAME_WAIT_SIZE 72
#define FRAME_SCRIPT_SIZE 96
/* Header and body of the largest frame. */
#define FRAME_SIZE_MAX (FRAME_APPEND_SIZE + 4 * RAFT_APPEND_ENTRIES_MAX)
#define FRAME_CLUSTER_MAX 64 /* with the final NUL */
#define FRAME_CLUSTER_ID_SIZE 16
/* The entries of one append, in bytes: the most that we send, since a larger entry goes in pieces;
 * and the most that we accept. */
#define FRAME_ENTRIES_BYTES_MAX (4u << 20)
#define FRAME_LOAD_BYTES_MAX (130u << 20)
/* Bytes of the second stream in one part. */
#define FRAME_PART_BYTES_MAX 65536u
/* The highest term or index: a sum with another number cannot overflow. */
#define FRAME_NUMBER_MAX ((uint64_t)INT64_MAX)

enum frame_type {
    FRAME_HELLO = 1,
    FRAME_REFUSAL,
    FRAME_ALIVE,
    FRAME_APPEND,
    FRAME_APPEND_REPLY,
    FRAME_VOTE,
    FRAME_VOTE_REPLY,
    FRAME_TIMEOUT_NOW, /* the last of raft.h's messages */
    FRAME_SNAPSHOT,
    FRAME_SNAPSHOT_REPLY,
    FRAME_ECHO,
    FRAME_PART,
    FRAME_ADDRESS,
    FRAME_PIECE = 15,
    FRAME_REPORT,
    FRAME_CHANNEL,
    FRAME_SUMMARY,
    FRAME_AUDIENCE,
    FRAME_WAIT,
    FRAME_SCRIPT,
    FRAME_TYPE_END
};

struct frame_hello {
    uint16_t protocol_min, protocol_max;
    uint32_t servers; /* handshake_servers() */
    uint64_t features;
    uint64_t incarnation;
    uint64_t boot;
    char cluster[FRAME_CLUSTER_MAX];
    uint8_t cluster_id[FRAME_CLUSTER_ID_SIZE];
};

struct frame_refusal {
    uint16_t reason; /* enum frame_reason, or an unknown value */
    uint16_t protocol_min, protocol_max;
    char cluster[FRAME_CLUSTER_MAX];
};

struct frame_echo {
    uint64_t number;
    bool answer;
};

struct frame_part {
    uint64_t position;
    uint32_t size;
    const uint8_t *bytes; /* borrowed from the decoded bytes; ignored by the encoder */
};

struct frame {
    enum frame_type type;
    uint32_t group; /* always FRAME_GROUP, except in a hello: the handshake answers that */
    uint32_t from, to;
    size_t size; /* with the load */
    /* FRAME_APPEND: the size of its only entry, if that was sent in pieces: see
     * frame_decode_piecewise(). Otherwise 0. */
    uint32_t entry_size;
    union {
        struct frame_hello hello;
        struct frame_refusal refusal;
        struct raft_message message; /* FRAME_APPEND to FRAME_TIMEOUT_NOW; with from and to */
        struct peer_snapshot snapshot;
        struct peer_snapshot_reply snapshot_reply;
        struct frame_echo echo;
        struct frame_part part;
        struct peer_address address;
        struct peer_piece piece;
        struct peer_report report;
        struct peer_channel channel;
        struct peer_summary summary;
        struct peer_numsub audience;
        struct peer_block wait;
        struct peer_script script;
    };
};

enum frame_fault {
    FRAME_WHOLE,
    FRAME_CUT,       /* good so far: wait until there are frame->size bytes */
    FRAME_NOT_ONE,   /* wrong magic: not a frame */
    FRAME_TOO_LARGE, /* a size above its bound, or below the header's */
    FRAME_BAD_SUM,   /* wrong checksum of header and body */
    FRAME_BAD_VERSION,
    FRAME_BAD_TYPE,
    FRAME_BAD_FIELD,     /* a size, group, boolean or reserved field out of range */
    FRAME_BAD_ENTRY,     /* an entry that is damaged, or not the expected one */
    FRAME_ENTRY_VERSION, /* an intact entry of a format that this program does not know */
    FRAME_BAD_BLOCK,     /* a damaged block of a snapshot */
    FRAME_FAULT_COUNT
};

/* Decodes the frame at the front of `bytes`. `entries` has room for RAFT_APPEND_ENTRIES_MAX entries
 * of an append. They are borrowed from `bytes`, like a chunk, part or piece. Unless the result is
 * FRAME_WHOLE, `frame` and `entries` are undefined, with two exceptions for FRAME_CUT. frame->size
 * is the number of bytes needed, more than there are now, and within its bound. frame->type is 0
 * while header or body is incomplete; otherwise only the load is missing, and the other fields are
 * set. */
enum frame_fault frame_decode(const uint8_t *bytes, size_t size, struct frame *frame,
                              struct entry *entries);
/* Decodes the only entry of an append that has frame->entry_size, from its own bytes, with the same
 * checks. FRAME_WHOLE, or the fault. */
enum frame_fault frame_decode_piecewise(const uint8_t *bytes, struct frame *frame,
                                        struct entry *entry, struct steps *steps);

/* A phrase for messages: "its checksum does not match". */
const char *frame_fault_text(enum frame_fault fault);

/* Each function writes one frame, at most FRAME_SIZE_MAX bytes, and returns its size. The caller
 * appends the load: the bytes of the entries (their number and sizes come from the message and
 * `entries`), the chunk, or the part.
 *
 * `body` is the member of struct frame for the type, or NULL for FRAME_ALIVE. Messages have
 * functions of their own. */
size_t frame_encode(enum frame_type type, uint8_t *bytes, uint32_t from, uint32_t to,
                    const void *body);
size_t frame_encode_message(uint8_t *bytes, const struct raft_message *message,
                            const struct entry *entries);
/* Encodes an append whose only entry was sent in pieces. */
size_t frame_encode_piecewise(uint8_t *bytes, const struct raft_message *message,
                              const struct entry *entry);
