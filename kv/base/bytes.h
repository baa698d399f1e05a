/* Little-endian numbers, on any machine.
 *
 * The loops are unrolled so that GCC 12 makes a single load or store of a number whose size it
 * knows. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Stores the low `size` bytes of `value`. */
static inline void bytes_store(uint8_t *bytes, size_t size, uint64_t value)
{
#pragma GCC unroll 8
    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)(value >> 8 * i);
}

static inline uint64_t bytes_load(const uint8_t *bytes, size_t size)
{
    uint64_t value = 0;
#pragma GCC unroll 8
    for (size_t i = 0; i < size; i++)
        value |= (uint64_t)bytes[i] << 8 * i;
    return value;
}
