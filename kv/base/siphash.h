/* SipHash-1-3: a keyed 64-bit hash. Without the key, clients cannot choose inputs that collide.
 *
 * It takes one round for each 8 bytes and three at the end (Aumasson and Bernstein, "SipHash: a
 * fast short-input PRF"): 13 ns for 16 bytes, 35 ns for 128. For long values it reaches 5.4 GB/s,
 * no slower than the checksum and the copies that each value needs anyway, so the digests use it
 * too.
 *
 * It has two uses: the bucket of a key in its hash table, where chosen collisions would make
 * look-ups slow, and the digests. Each use has its own key, derived from the cluster's. */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct siphash_key {
    uint64_t k0, k1;
};

/* Derives an independent SipHash key for each value of `use` from the cluster's key, `bytes`
 * (KV_HASH_KEY_SIZE of them). */
struct siphash_key siphash_key_derive(const uint8_t *bytes, uint64_t use);

/* `bytes` may be NULL if `size` is 0. */
uint64_t siphash_bytes(const struct siphash_key *key, const uint8_t *bytes, size_t size);

/* Hashes a chunk of a long value, prefixed with the chunk's number. */
uint64_t siphash_chunk(const struct siphash_key *key, uint64_t number, const uint8_t *bytes,
                       size_t size);

/* The hash of the words' little-endian bytes. */
uint64_t siphash_words(const struct siphash_key *key, const uint64_t *words, size_t count);
