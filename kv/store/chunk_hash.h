/* The hash of a long value that changes in place (APPEND, SETRANGE): the sum of the hashes of its
 * chunks, modulo 2^64. A write subtracts the hashes of the chunks that it touches and adds the new
 * ones, so its cost does not depend on the length of the value. Each chunk is hashed with its
 * number, so that their order counts. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "kv/base/siphash.h"

/* Bytes in a chunk. Only longer values are hashed in chunks, and those are always stored as long
 * items (kv/store/item.h). */
#define CHUNK_HASH_BYTES 1024u

/* The sum of the hashes of all chunks that overlap [from, to); `to` may be beyond the end. For the
 * whole value, pass 0 and `size`. */
uint64_t chunk_hash(const struct siphash_key *key, const uint8_t *value, size_t size, size_t from,
                    size_t to);
