/* The hash of a long value that changes in place: the sum of the hashes of its parts, modulo
 * 2^64. A change subtracts those of the parts that it touches, and adds the new ones, whatever the
 * length of the value. Each part is hashed with its number, so that their order counts. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "kv/base/siphash.h"

/* Shorter values are never hashed in parts. Long items have longer ones only (kv/store/item.h). */
#define PART_SIZE 1024u

/* Of the parts that have a byte in [from, to); `to` may be beyond the end. All: 0 to `size`. */
uint64_t parts_hash(const struct hash_key *key, const uint8_t *value, size_t size, size_t from,
                    size_t to);
