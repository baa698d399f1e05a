/* Digests: 64 bits to compare stores. All are keyed with the cluster's key.
 *
 *     of an item    hash(hash of key, type of value, sizes of key and value, hash of value,
 *                   version, expiry)
 *     of a slot     the sum of its items' digests, 0 if it is empty
 *     of all slots  the sum of digest_slot(slot, digest of the slot)
 *     of the store  hash(the sum over all slots of database 0, version counter, clock, and, unless
 *                   0, Unix time minus the log clock). If other databases have keys, Unix time
 *                   always follows, then the number of each of these and the sum over its slots
 *
 * Sums are modulo 2^64: the order does not matter, and an item is removed by subtraction. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/base/limits.h"
#include "kv/base/siphash.h"
#include "kv/store/image.h"

struct digest_item {
    uint64_t key_hash, value_hash;
    uint32_t key_size, value_size;
    uint64_t version;
    uint64_t expires_ms; /* 0: never */
    enum kv_type type;
};

struct siphash_key digest_key(const uint8_t *hash_key);
uint64_t digest_item(const struct siphash_key *key, const struct digest_item *item);
uint64_t digest_slot(const struct siphash_key *key, uint32_t slot, uint64_t slot_digest);

struct digest_whole {
    uint64_t slots[KV_ALL_DATABASES]; /* the sum over all slots of each database */
    bool has_keys[KV_ALL_DATABASES];  /* ignored for database 0, which always counts */
    uint64_t last_version, clock_ms;
    int64_t unix_ms;
};
uint64_t digest_whole(const struct siphash_key *key, const struct digest_whole *whole);
