/* Little-endian numbers, on any machine. */
#pragma once

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* On a little-endian machine, memcpy() is a single load or store. GCC 12 only sometimes finds that
 * in a loop over bytes. */
#define BYTES_ARE_NATIVE(size) \
    (__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__ && __builtin_constant_p(size))

/* Stores the low `size` bytes of `value`. */
static inline void bytes_store(uint8_t *bytes, size_t size, uint64_t value)
{
    if (BYTES_ARE_NATIVE(size)) {
        memcpy(bytes, &value, size);
        return;
    }
    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)(value >> 8 * i);
}

static inline uint64_t bytes_load(const uint8_t *bytes, size_t size)
{
    uint64_t value = 0;

    if (BYTES_ARE_NATIVE(size)) {
        memcpy(&value, bytes, size);
        return value;
    }
    for (size_t i = 0; i < size; i++)
        value |= (uint64_t)bytes[i] << 8 * i;
    return value;
}
