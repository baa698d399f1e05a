/* Entries: encoding, checksum and chain. The byte table is in entry.h.
 *
 * Each entry has two sums. The CRC32C detects bytes changed by a disk or the network. The chain is
 * a 64-bit hash over the whole entry and the chain of the previous entry. If two logs have the same
 * chain at an index, they are equal up to there (except with a chance of 2^-64). So it detects a
 * log that is intact, byte for byte, but still the wrong one. It does not protect against an
 * attacker who can choose colliding entries: peers are trusted.
 *
 * The chain is the hash of the entry's own bytes, with 0 in place of the checksum, and the previous
 * entry's chain in place of its own. Four lanes take 8 bytes each in turn,
 *
 *     lane = fold(lane ^ word, K)        fold(a, b): both halves of the 128-bit a * b, xored
 *
 * since a multiplication takes four cycles, and four of them can overlap. The end is padded with
 * zeros to 32 bytes, and the lanes are folded into one. (The header has the size, so padding cannot
 * be mistaken for content.) Numbers are little-endian on every machine. */
#include "server/entry.h"

#include <assert.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"

enum {
    AT_SUM = 0,
    AT_SIZE = 4,
    AT_VERSION = 8,
    AT_KIND = 10,
    AT_GROUP = 12,
    AT_TERM = 16,
    AT_INDEX = 24,
    AT_CLOCK = 32,
    AT_CHAIN = 40,
    AT_COUNT = 48,
    AT_RESERVED = 52,
};
_Static_assert(AT_RESERVED + 12 == ENTRY_HEADER_SIZE, "the header has no other fields");

#define LANES 4
#define STRIPE (LANES * 8)
_Static_assert(ENTRY_HEADER_SIZE == 2 * STRIPE, "the header is two stripes");

/* Odd numbers without a pattern: from the square roots of 2, 3, 5, 7, 11, 13, 17 and 19. */
static const uint64_t keys[2 * LANES] = {
    0x6a09e667f3bcc909, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b, 0xa54ff53a5f1d36f1,
    0x510e527fade682d1, 0x9b05688c2b3e6c1f, 0x1f83d9abfb41bd6b, 0x5be0cd19137e2179,
};

static inline uint64_t fold(uint64_t a, uint64_t b)
{
    __extension__ typedef unsigned __int128 uint128;
    uint128 product = (uint128)a * b;
    return (uint64_t)product ^ (uint64_t)(product >> 64);
}

/* Unrolled by hand; otherwise a compiler keeps the lanes in memory. */
static inline void mix_stripe(uint64_t lanes[LANES], const uint8_t *stripe)
{
    lanes[0] = fold(lanes[0] ^ load_u64(stripe), keys[0]);
    lanes[1] = fold(lanes[1] ^ load_u64(stripe + 8), keys[1]);
    lanes[2] = fold(lanes[2] ^ load_u64(stripe + 16), keys[2]);
    lanes[3] = fold(lanes[3] ^ load_u64(stripe + 24), keys[3]);
}

static uint64_t chain_of(const uint8_t *bytes, uint32_t size, uint64_t previous,
                         struct steps *steps)
{
    uint8_t header[ENTRY_HEADER_SIZE];
    memcpy(header, bytes, sizeof header);
    store_u32(header + AT_SUM, 0);
    store_u64(header + AT_CHAIN, previous);

    uint64_t lanes[LANES] = { keys[4], keys[5], keys[6], keys[7] };
    mix_stripe(lanes, header);
    mix_stripe(lanes, header + STRIPE);

    uint32_t at = ENTRY_HEADER_SIZE;
    while (size - at >= STRIPE)
        for (size_t left = steps_piece(steps, size - at); left >= STRIPE;
             left -= STRIPE, at += STRIPE)
            mix_stripe(lanes, bytes + at);
    if (at < size) {
        uint8_t last[STRIPE] = { 0 };
        memcpy(last, bytes + at, size - at);
        mix_stripe(lanes, last);
    }

    uint64_t hash = keys[LANES];
    for (int i = 0; i < LANES; i++)
        hash = fold(hash ^ lanes[i], keys[LANES - 1 - i]);
    return fold(hash ^ hash >> 32, keys[5]);
}

static uint32_t sum_of(const uint8_t *bytes, uint32_t size, struct steps *steps)
{
    uint32_t sum = 0;

    for (size_t at = AT_SIZE, piece; at < size; at += piece) {
        piece = steps_piece(steps, size - at);
        sum = crc32c(sum, bytes + at, piece);
    }
    return sum;
}

/* The size that an entry of this kind must have, with its header; 0: any size. */
static uint32_t kind_size(uint16_t kind)
{
    switch (kind) {
    case ENTRY_NOOP:
    case ENTRY_CLOCK:
        return ENTRY_HEADER_SIZE;
    default:
        return 0;
    }
}

void entry_seal(uint8_t *bytes, uint64_t chain, struct entry *entry, struct steps *steps)
{
    assert(entry->size >= ENTRY_HEADER_SIZE);
    assert(entry->term >= 1);
    assert(entry->index >= 1);
    assert(kind_size(entry->kind) == 0 || kind_size(entry->kind) == entry->size);

    memset(bytes, 0, ENTRY_HEADER_SIZE);
    store_u32(bytes + AT_SIZE, entry->size);
    store_u16(bytes + AT_VERSION, ENTRY_VERSION);
    store_u16(bytes + AT_KIND, entry->kind);
    store_u32(bytes + AT_GROUP, ENTRY_GROUP);
    store_u64(bytes + AT_TERM, entry->term);
    store_u64(bytes + AT_INDEX, entry->index);
    store_u64(bytes + AT_CLOCK, entry->clock_ms);
    store_u32(bytes + AT_COUNT, entry->count);
    entry->chain = chain_of(bytes, entry->size, chain, steps);
    store_u64(bytes + AT_CHAIN, entry->chain);
    store_u32(bytes + AT_SUM, sum_of(bytes, entry->size, steps));

    entry->version = ENTRY_VERSION;
    entry->group = ENTRY_GROUP;
    entry->bytes = bytes;
    entry->payload = bytes + ENTRY_HEADER_SIZE;
}

uint32_t entry_claimed_size(const uint8_t *bytes, size_t size)
{
    return size < AT_SIZE + 4 ? 0 : load_u32(bytes + AT_SIZE);
}

static bool fields_in_range(const uint8_t *bytes, uint32_t size)
{
    static const uint8_t reserved[ENTRY_HEADER_SIZE - AT_RESERVED];
    uint32_t size_of_kind = kind_size(load_u16(bytes + AT_KIND));
    return load_u32(bytes + AT_GROUP) == ENTRY_GROUP && load_u64(bytes + AT_TERM) >= 1 &&
           load_u64(bytes + AT_INDEX) >= 1 && (size_of_kind == 0 || size_of_kind == size) &&
           memcmp(bytes + AT_RESERVED, reserved, sizeof reserved) == 0;
}

void entry_read(const uint8_t *bytes, struct entry *entry)
{
    *entry = (struct entry){
        .size = load_u32(bytes + AT_SIZE),
        .version = load_u16(bytes + AT_VERSION),
        .kind = load_u16(bytes + AT_KIND),
        .group = load_u32(bytes + AT_GROUP),
        .term = load_u64(bytes + AT_TERM),
        .index = load_u64(bytes + AT_INDEX),
        .clock_ms = load_u64(bytes + AT_CLOCK),
        .chain = load_u64(bytes + AT_CHAIN),
        .count = load_u32(bytes + AT_COUNT),
        .bytes = bytes,
        .payload = bytes + ENTRY_HEADER_SIZE,
    };
}

enum entry_fault entry_parse(const uint8_t *bytes, size_t size, struct entry *entry,
                             struct steps *steps)
{
    if (size < ENTRY_HEADER_SIZE)
        return ENTRY_CUT;
    uint32_t claimed = entry_claimed_size(bytes, size);
    if (claimed < ENTRY_HEADER_SIZE)
        return ENTRY_BAD_FIELD;
    if (claimed > size)
        return ENTRY_CUT;
    if (sum_of(bytes, claimed, steps) != load_u32(bytes + AT_SUM))
        return ENTRY_BAD_SUM;
    /* The other fields can only be interpreted once the version is known. */
    uint16_t version = load_u16(bytes + AT_VERSION);
    if (version != ENTRY_VERSION) {
        entry->version = version;
        return ENTRY_BAD_VERSION;
    }
    if (!fields_in_range(bytes, claimed))
        return ENTRY_BAD_FIELD;

    entry_read(bytes, entry);
    return ENTRY_GOOD;
}

bool entry_follows(const struct entry *entry, uint64_t chain, struct steps *steps)
{
    return chain_of(entry->bytes, entry->size, chain, steps) == entry->chain;
}

bool entry_kind_known(uint16_t kind)
{
    return kind >= ENTRY_GENESIS && kind <= ENTRY_LEVEL;
}

/* -- The cluster's identity -------------------------------------------------------------------- */

enum {
    AT_CLUSTER_ID = 0,
    AT_HASH_KEY = 16,
    AT_LEVEL = 32,
    AT_LEVEL_RESERVED = 36,
};
_Static_assert(AT_LEVEL_RESERVED + 4 == CLUSTER_IDENTITY_SIZE, "the identity has no other fields");

/* Level 1: hash key, level, number of voters, up to nine ids. Every later payload is longer. */
enum {
    AT_LEVEL_1 = 16,
    AT_VOTERS_1 = 20,
    SIZE_1 = 24,
    SIZE_MAX_1 = SIZE_1 + 4 * 9,
};

void cluster_identity_encode(const struct cluster_identity *identity,
                             uint8_t bytes[CLUSTER_IDENTITY_SIZE])
{
    memcpy(bytes + AT_CLUSTER_ID, identity->cluster_id, ENTRY_CLUSTER_ID_SIZE);
    memcpy(bytes + AT_HASH_KEY, identity->hash_key, ENTRY_HASH_KEY_SIZE);
    store_u32(bytes + AT_LEVEL, identity->feature_level);
    store_u32(bytes + AT_LEVEL_RESERVED, 0);
}

bool cluster_identity_decode(const uint8_t bytes[CLUSTER_IDENTITY_SIZE],
                             struct cluster_identity *identity)
{
    if (load_u32(bytes + AT_LEVEL) < 2 || load_u32(bytes + AT_LEVEL_RESERVED) != 0)
        return false;
    memcpy(identity->cluster_id, bytes + AT_CLUSTER_ID, ENTRY_CLUSTER_ID_SIZE);
    memcpy(identity->hash_key, bytes + AT_HASH_KEY, ENTRY_HASH_KEY_SIZE);
    identity->feature_level = load_u32(bytes + AT_LEVEL);
    return true;
}

size_t entry_genesis_encode(uint8_t *payload, const struct entry_genesis *genesis)
{
    assert(genesis->identity.feature_level >= 2);
    cluster_identity_encode(&genesis->identity, payload);
    return CLUSTER_IDENTITY_SIZE +
           members_encode(payload + CLUSTER_IDENTITY_SIZE, &genesis->members);
}

bool entry_genesis_decode(const uint8_t *payload, size_t size, struct entry_genesis *genesis)
{
    struct cluster_identity identity;

    if (size < CLUSTER_IDENTITY_SIZE || !cluster_identity_decode(payload, &identity) ||
        !members_decode(payload + CLUSTER_IDENTITY_SIZE, size - CLUSTER_IDENTITY_SIZE,
                        &genesis->members))
        return false;
    genesis->identity = identity;
    return true;
}

uint32_t entry_genesis_level(const uint8_t *payload, size_t size)
{
    if (size > SIZE_MAX_1)
        return load_u32(payload + AT_LEVEL);
    if (size < SIZE_1 || load_u32(payload + AT_LEVEL_1) != 1 ||
        size - SIZE_1 != 4 * (uint64_t)load_u32(payload + AT_VOTERS_1))
        return 0;
    return 1;
}

void entry_level_encode(uint8_t payload[ENTRY_LEVEL_SIZE], uint32_t level)
{
    store_u32(payload, level);
    store_u32(payload + 4, 0);
}

uint32_t entry_level(const struct entry *entry)
{
    bool is_whole = entry->size == ENTRY_HEADER_SIZE + ENTRY_LEVEL_SIZE;

    return is_whole && load_u32(entry->payload + 4) == 0 ? load_u32(entry->payload) : 0;
}

bool entry_kind_has_members(uint16_t kind)
{
    return kind == ENTRY_GENESIS || kind == ENTRY_MEMBERS;
}

bool entry_members(const struct entry *entry, struct members *members)
{
    size_t size = entry->size - ENTRY_HEADER_SIZE;
    size_t before = entry->kind == ENTRY_GENESIS ? CLUSTER_IDENTITY_SIZE : 0;
    struct cluster_identity identity;

    assert(entry_kind_has_members(entry->kind));
    if (size < before || (before > 0 && !cluster_identity_decode(entry->payload, &identity)))
        return false;
    return members_decode(entry->payload + before, size - before, members);
}
