#include "kv/store/chunk_hash.h"

uint64_t chunk_hash(const struct siphash_key *key, const uint8_t *value, size_t size, size_t from,
                    size_t to)
{
    uint64_t sum = 0;

    for (size_t at = from / CHUNK_HASH_BYTES * CHUNK_HASH_BYTES; at < size && at < to;
         at += CHUNK_HASH_BYTES) {
        size_t left = size - at;
        sum += siphash_chunk(key, at / CHUNK_HASH_BYTES, value + at,
                             left < CHUNK_HASH_BYTES ? left : CHUNK_HASH_BYTES);
    }
    return sum;
}
