/* Decimal numbers, added digit by digit. There is no floating point, so the sum is exact, and the
 * same on every machine.
 *
 *     0.1 + 0.2 = 0.3          1.5e3 + .25 = 1500.25          5 + -5.00 = 0
 *
 * A text is an optional sign, digits with at most one point before, among or after them, and
 * optionally an exponent: `e`, an optional sign, digits. A number has DECIMAL_WHOLE digits before
 * the point and DECIMAL_PLACES after it. Further places are rounded to the nearest, halves away
 * from zero. `inf` and `infinity`, with or without a sign, are too large. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define DECIMAL_WHOLE 64
#define DECIMAL_PLACES 17
#define DECIMAL_DIGITS (DECIMAL_WHOLE + DECIMAL_PLACES)
#define DECIMAL_PRINTED_MAX (DECIMAL_DIGITS + 2) /* the digits, a sign and a point */
#define DECIMAL_TEXT_MAX 5120                    /* as in Redis, a longer text is not a number */

struct decimal {
    bool is_negative;
    uint8_t digits[DECIMAL_DIGITS]; /* least significant first */
};

enum decimal_text { DECIMAL_READ, DECIMAL_MALFORMED, DECIMAL_TOO_LARGE };

/* Parses `text`. Sets `number` only if the result is DECIMAL_READ. */
enum decimal_text decimal_read(const uint8_t *text, uint32_t size, struct decimal *number);

/* Adds `added` to `sum`. Returns false if the result has too many digits; `sum` is then
 * undefined. */
bool decimal_add(struct decimal *sum, const struct decimal *added);

/* Prints the shortest form: no exponent, no trailing zeros after the point, no -0. Returns the
 * size. */
uint32_t decimal_print(const struct decimal *number, uint8_t text[DECIMAL_PRINTED_MAX]);
