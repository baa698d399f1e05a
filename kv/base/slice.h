/* A byte string that somebody else owns: a key, a value, an element, an argument of an op. */
#pragma once

#include <stdint.h>

struct kv_argument {
    const uint8_t *bytes;
    uint32_t size;
};
