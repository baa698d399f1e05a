/* Patterns for keys, as in Redis:
 *
 *     *        any bytes, or none           [a-fx]   one of these bytes
 *     ?        one byte                    [^a-fx]  one byte except these
 *     \x       x itself, whatever it is
 *
 * The work is bounded: only one `*` is retried at a time, and each byte of the pattern that is read
 * counts as a step. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct glob {
    const uint8_t *pattern;
    uint32_t size;
    uint64_t steps; /* steps left; 0: gave up, and the result means nothing */
};

/* Takes about pattern size × (text size + 1) steps at most, and never more than `steps`. */
bool glob_matches(struct glob *glob, const uint8_t *text, uint32_t size);
