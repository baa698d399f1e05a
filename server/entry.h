/* One entry of the log as bytes: the batch of a turn. The leader that proposes it encodes it once.
 * It is never split or merged afterwards: every disk and every link has the same bytes, for ever.
 *
 *     offset size
 *     0      4    CRC32C of bytes 4..size
 *     4      4    size: header and payload, in bytes
 *     8      2    format version: ENTRY_VERSION
 *     10     2    kind (enum entry_kind)
 *     12     4    group: 0
 *     16     8    term
 *     24     8    index
 *     32     8    clock: the leader's log clock, ms; never decreases along the log
 *     40     8    chain: hash of the previous entry's chain and of this entry
 *     48     4    count: commands in the payload; in a no-op, a random mark below ENTRY_MARK_END
 *     52     12   0
 *     64     …    payload
 *
 * Numbers are little-endian. The chain before index 1 is 0. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/shared.h"
#include "server/base/steps.h"
#include "server/members.h"

#define ENTRY_HEADER_SIZE 64
/* The largest entry: a call of 256 MiB with its headers, and some spare room. A node accepts
 * entries of this size from others, whatever its own limits are. Below ENTRY_LEVEL_0_3, no entry has
 * more than 65 MiB. */
#define ENTRY_SIZE_MAX (257u << 20)
#define ENTRY_VERSION 1
#define ENTRY_GROUP 0
/* Older programs take the mark for a number of commands, and apply about so many in a turn. */
#define ENTRY_MARK_END 4096

enum entry_kind {
    ENTRY_GENESIS = 1,  /* index 1: the cluster's random identity; payload below */
    ENTRY_NOOP = 2,     /* opens a term (Raft §8); no payload */
    ENTRY_COMMANDS = 3, /* payload: kv/record.h */
    ENTRY_CLOCK = 4,    /* moves the log clock; no payload */
    ENTRY_MEMBERS = 5,  /* the members from here on; payload: server/members.h */
    ENTRY_LEVEL = 6,    /* raises the feature level; payload: the new one (4 bytes), 4 bytes 0 */
};
#define ENTRY_LEVEL_SIZE 8

/* The identity that a cluster gets once, when its first leader writes the first entry:
 *
 *     0      16   cluster id: random, distinguishes clusters of the same name
 *     16     16   key of the keyed hash
 *     32     4    the cluster's feature level
 *     36     4    0 */
#define ENTRY_CLUSTER_ID_SIZE 16
#define ENTRY_HASH_KEY_SIZE 16
#define CLUSTER_IDENTITY_SIZE (ENTRY_CLUSTER_ID_SIZE + ENTRY_HASH_KEY_SIZE + 8)
/* Feature levels (server/node/members/feature_level.h). */
#define ENTRY_FEATURE_LEVEL 2   /* of a new cluster */
#define ENTRY_LEVEL_OPS 3       /* KV_RECORD_OP in the log */
#define ENTRY_LEVEL_DATABASES 4 /* databases other than 0, collections, Pub/Sub, users */
#define ENTRY_LEVEL_0_3 5       /* no node is older than release 0.3.0 */
/* The highest that the previous release knows, and that this one knows. */
#define ENTRY_LEVEL_PREVIOUS ENTRY_LEVEL_DATABASES
#define ENTRY_LEVEL_KNOWN ENTRY_LEVEL_0_3

struct cluster_identity {
    uint8_t cluster_id[ENTRY_CLUSTER_ID_SIZE];
    uint8_t hash_key[ENTRY_HASH_KEY_SIZE];
    uint32_t feature_level;
};

/* The payload of ENTRY_GENESIS, which is also the no-op of the first term: the identity, followed
 * by the cluster's first members, encoded as in ENTRY_MEMBERS. Level 1 was never released. It had
 * another payload: 24 + 4n bytes, without cluster id and addresses. */
struct entry_genesis {
    struct cluster_identity identity;
    struct members members;
};
#define ENTRY_GENESIS_SIZE_MAX (CLUSTER_IDENTITY_SIZE + MEMBERS_SIZE_MAX)

struct entry {
    uint32_t size; /* with the header */
    uint16_t version;
    uint16_t kind; /* may be unknown to this program: entry_kind_known() */
    uint32_t group;
    uint64_t term, index;
    uint64_t clock_ms;
    uint64_t chain;
    uint32_t count;
    const uint8_t *bytes;   /* the whole entry; borrowed */
    const uint8_t *payload; /* bytes + ENTRY_HEADER_SIZE */
    /* The shared bytes that hold a large entry, or NULL. Hold them to keep the entry without a
     * copy. */
    struct shared *shared;
};

/* Encodes an entry with the kind, term, index, clock_ms, count and size of `entry`. The payload
 * must already be in `bytes`, after the room for the header. Writes the header, computes the chain
 * (from `chain`, that of the previous entry) and the checksum, and completes `entry`.
 *
 * Here and below, `steps` counts the work on the entry's bytes; it may be NULL. */
void entry_seal(uint8_t *bytes, uint64_t chain, struct entry *entry, struct steps *steps);

enum entry_fault {
    ENTRY_GOOD,
    ENTRY_CUT,         /* fewer bytes than its size, or than a header */
    ENTRY_BAD_SUM,     /* wrong checksum */
    ENTRY_BAD_VERSION, /* intact, but of a format that this program does not know */
    ENTRY_BAD_FIELD,   /* intact, but a size, group or reserved field is out of range */
};

/* Decodes the entry at the front of `bytes`. `entry` is set only for ENTRY_GOOD; for
 * ENTRY_BAD_VERSION, only its `version`. `shared` is NULL. */
enum entry_fault entry_parse(const uint8_t *bytes, size_t size, struct entry *entry,
                             struct steps *steps);
/* Decodes bytes that were sealed or parsed before and have not changed, without checks. */
void entry_read(const uint8_t *bytes, struct entry *entry);
/* The size given in the bytes at the front; 0 if there are fewer than 8. It may be wrong. */
uint32_t entry_claimed_size(const uint8_t *bytes, size_t size);

bool entry_follows(const struct entry *entry, uint64_t chain, struct steps *steps);
bool entry_kind_known(uint16_t kind);
/* Writes a genesis payload (at most ENTRY_GENESIS_SIZE_MAX bytes) and returns its size. */
size_t entry_genesis_encode(uint8_t *payload, const struct entry_genesis *genesis);
/* Decodes it. False, with `genesis` unchanged, if it is malformed or of level 1. The caller must
 * refuse a level that is too high. */
bool entry_genesis_decode(const uint8_t *payload, size_t size, struct entry_genesis *genesis);
/* The feature level in a genesis payload, even if that cannot be decoded; 0: none. */
uint32_t entry_genesis_level(const uint8_t *payload, size_t size);

void entry_level_encode(uint8_t payload[ENTRY_LEVEL_SIZE], uint32_t level);
/* The level in an ENTRY_LEVEL; 0: malformed. */
uint32_t entry_level(const struct entry *entry);

/* Whether entries of this kind contain the members: genesis and members. */
bool entry_kind_has_members(uint16_t kind);
/* Decodes these members; `entry` is of such a kind. False, with `members` unchanged, if it is
 * malformed. */
bool entry_members(const struct entry *entry, struct members *members);

/* Encodes the identity alone, as in the table above; snapshots have it too. */
void cluster_identity_encode(const struct cluster_identity *identity,
                             uint8_t bytes[CLUSTER_IDENTITY_SIZE]);
/* False, with `identity` unchanged, if the level is below 2, or reserved bytes are not 0. */
bool cluster_identity_decode(const uint8_t bytes[CLUSTER_IDENTITY_SIZE],
                             struct cluster_identity *identity);
