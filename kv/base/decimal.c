#include "kv/base/decimal.h"

#include <assert.h>
#include <string.h>

/* -- Reading ----------------------------------------------------------------------------------- */

#define EXPONENT_MAX \
    100000 /* larger exponents make no difference: a text has at most DECIMAL_TEXT_MAX digits */

static bool is_digit(uint8_t character)
{
    return character >= '0' && character <= '9';
}

/* A decimal number as text, split into digits and exponent. */
struct parts {
    const uint8_t *digits; /* may include the point */
    uint32_t size;
    int32_t power; /* the power of ten of the first digit */
};

/* Reads the exponent in [text, end), which may be empty. Returns false if it is malformed. */
static bool read_exponent(const uint8_t *text, const uint8_t *end, int32_t *exponent)
{
    int32_t sum = 0;

    *exponent = 0;
    if (text == end)
        return true;
    if (*text != 'e' && *text != 'E')
        return false;
    text++;
    bool is_negative = text < end && *text == '-';
    text += text < end && (*text == '-' || *text == '+');
    if (text == end)
        return false;
    for (; text < end && is_digit(*text); text++)
        sum = sum < EXPONENT_MAX ? sum * 10 + (*text - '0') : sum;
    *exponent = is_negative ? -sum : sum;
    return text == end;
}

static bool read_parts(const uint8_t *text, const uint8_t *end, struct parts *parts)
{
    uint32_t before = 0, after = 0; /* digits before and after the point */
    int32_t exponent;

    parts->digits = text;
    for (; text < end && is_digit(*text); text++)
        before++;
    if (text < end && *text == '.')
        for (text++; text < end && is_digit(*text); text++)
            after++;
    parts->size = (uint32_t)(text - parts->digits);
    if (before + after == 0 || !read_exponent(text, end, &exponent))
        return false;
    parts->power = (int32_t)before - 1 + exponent;
    return true;
}

/* Adds 1 to the least significant digit. Returns false on overflow. */
static bool round_up(struct decimal *number)
{
    for (int i = 0; i < DECIMAL_DIGITS; i++) {
        if (number->digits[i] < 9) {
            number->digits[i]++;
            return true;
        }
        number->digits[i] = 0;
    }
    return false;
}

/* "inf" or "infinity", in upper or lower case. */
static bool is_infinite(const uint8_t *text, const uint8_t *end)
{
    static const char word[] = "infinity";
    size_t size = (size_t)(end - text);

    if (size != 3 && size != sizeof word - 1)
        return false;
    for (size_t i = 0; i < size; i++)
        if ((text[i] | 0x20) != word[i])
            return false;
    return true;
}

enum decimal_text decimal_read(const uint8_t *text, uint32_t size, struct decimal *number)
{
    struct decimal read = { .is_negative = size > 0 && text[0] == '-' };
    const uint8_t *end = text + size;
    struct parts parts;
    bool is_over_half = false;

    text += size > 0 && (text[0] == '-' || text[0] == '+');
    if (is_infinite(text, end))
        return DECIMAL_TOO_LARGE;
    if (size > DECIMAL_TEXT_MAX || !read_parts(text, end, &parts))
        return DECIMAL_MALFORMED;
    int32_t place = parts.power + DECIMAL_PLACES;
    for (uint32_t i = 0; i < parts.size; i++) {
        if (parts.digits[i] == '.')
            continue;
        uint8_t digit = (uint8_t)(parts.digits[i] - '0');
        if (place >= DECIMAL_DIGITS && digit != 0)
            return DECIMAL_TOO_LARGE;
        if (place >= 0 && place < DECIMAL_DIGITS)
            read.digits[place] = digit;
        if (place == -1)
            is_over_half = digit >= 5;
        place--;
    }
    if (is_over_half && !round_up(&read))
        return DECIMAL_TOO_LARGE;
    *number = read;
    return DECIMAL_READ;
}

/* -- Adding ------------------------------------------------------------------------------------ */

static int compare_size(const struct decimal *a, const struct decimal *b)
{
    for (int i = DECIMAL_DIGITS - 1; i >= 0; i--)
        if (a->digits[i] != b->digits[i])
            return a->digits[i] < b->digits[i] ? -1 : 1;
    return 0;
}

static bool add_digits(struct decimal *sum, const struct decimal *added)
{
    uint8_t carry = 0;
    for (int i = 0; i < DECIMAL_DIGITS; i++) {
        uint8_t digit = (uint8_t)(sum->digits[i] + added->digits[i] + carry);
        carry = digit > 9;
        sum->digits[i] = carry ? (uint8_t)(digit - 10) : digit;
    }
    return carry == 0;
}

/* Ignores the signs. `from` must not be smaller than `subtracted`. */
static void subtract_digits(struct decimal *from, const struct decimal *subtracted)
{
    uint8_t borrow = 0;
    for (int i = 0; i < DECIMAL_DIGITS; i++) {
        uint8_t taken = (uint8_t)(subtracted->digits[i] + borrow);
        borrow = from->digits[i] < taken;
        from->digits[i] = (uint8_t)(from->digits[i] + (borrow ? 10 : 0) - taken);
    }
    assert(borrow == 0);
}

bool decimal_add(struct decimal *sum, const struct decimal *added)
{
    if (sum->is_negative == added->is_negative)
        return add_digits(sum, added);
    if (compare_size(sum, added) >= 0) {
        subtract_digits(sum, added);
        return true;
    }
    struct decimal difference = *added;
    subtract_digits(&difference, sum);
    *sum = difference;
    return true;
}

/* -- Printing ---------------------------------------------------------------------------------- */

uint32_t decimal_print(const struct decimal *number, uint8_t text[DECIMAL_PRINTED_MAX])
{
    int first = DECIMAL_DIGITS - 1, last = 0;
    uint32_t size = 0;

    while (first > DECIMAL_PLACES && number->digits[first] == 0)
        first--;
    while (last < DECIMAL_PLACES && number->digits[last] == 0)
        last++;
    bool is_zero = first == DECIMAL_PLACES && last == first && number->digits[first] == 0;
    if (number->is_negative && !is_zero)
        text[size++] = '-';
    for (int i = first; i >= last; i--) {
        if (i == DECIMAL_PLACES - 1)
            text[size++] = '.';
        text[size++] = (uint8_t)('0' + number->digits[i]);
    }
    return size;
}
