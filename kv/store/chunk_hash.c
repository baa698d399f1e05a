#include "kv/store/chunk_hash.h"

uint64_t parts_hash(const struct hash_key *key, const uint8_t *value, size_t size, size_t from,
                    size_t to)
{
    uint64_t sum = 0;

    for (size_t at = from / PART_SIZE * PART_SIZE; at < size && at < to; at += PART_SIZE) {
        size_t left = size - at;
        sum += hash_part(key, at / PART_SIZE, value + at, left < PART_SIZE ? left : PART_SIZE);
    }
    return sum;
}
