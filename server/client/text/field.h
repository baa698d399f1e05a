/* A line of the text protocol, split into fields. Private to server/client/. A field is one or more
 * bytes without a space. Its meaning is not checked here. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define FIELDS_MAX 8 /* the longest request has 7; an 8th is an error */

struct field {
    const uint8_t *bytes;
    size_t size;
    bool has_control;
};

struct line {
    size_t size;      /* without the line end */
    size_t full_size; /* with the line end */
    int field_count;  /* FIELDS_MAX means that many or more */
    struct field fields[FIELDS_MAX];
};

/* Whether the field is this word, in lower or upper case. `word` is in lower case. */
static inline bool field_is(const struct field *field, const char *word)
{
    size_t size = strlen(word);
    if (field->size != size)
        return false;
    for (size_t i = 0; i < size; i++)
        if ((field->bytes[i] | 0x20) !=
            word[i]) /* true only for the upper and lower case of a letter */
            return false;
    return true;
}

enum number { NUMBER_OK, NUMBER_NONE, NUMBER_TOO_LARGE };

static inline enum number field_number(const struct field *field, uint64_t max, uint64_t *number)
{
    uint64_t sum = 0;
    bool is_too_large = false;
    for (size_t i = 0; i < field->size; i++) {
        uint8_t digit = (uint8_t)(field->bytes[i] - '0');
        if (digit > 9)
            return NUMBER_NONE;
        is_too_large |= sum > (max - digit) / 10;
        sum = sum * 10 + digit; /* if this overflows, `is_too_large` is already set */
    }
    if (is_too_large)
        return NUMBER_TOO_LARGE;
    *number = sum;
    return NUMBER_OK;
}
