#include "tests/unit/kv_naive.h"

#include <assert.h>
#include <stdlib.h>

#include "kv/types/lcs.h"

/* -- Fields ------------------------------------------------------------------------------------- */

/* The low bits of a sum, as a number of the field. */
static int64_t wrapped(const struct kv_field *field, uint64_t sum)
{
    uint64_t mask = field->bits == 64 ? 0 : UINT64_MAX << field->bits;
    uint64_t sign = UINT64_C(1) << (field->bits - 1);
    return (int64_t)(field->is_signed && (sum & sign) != 0 ? sum | mask : sum & ~mask);
}

/* -1: too small, 1: too large. */
static int overflow_signed(const struct kv_field *field, int64_t value, int64_t added)
{
    int64_t max = field->bits == 64 ? INT64_MAX : (INT64_C(1) << (field->bits - 1)) - 1;
    int64_t min = -max - 1;
    if (value > max || value < min)
        return value > max ? 1 : -1;
    if (added > 0 && (uint64_t)added > (uint64_t)max - (uint64_t)value)
        return 1;
    return added < 0 && 0 - (uint64_t)added > (uint64_t)value - (uint64_t)min ? -1 : 0;
}

static int overflow_unsigned(const struct kv_field *field, uint64_t value, int64_t added)
{
    uint64_t max = (UINT64_C(1) << field->bits) - 1;
    int64_t max_added = (int64_t)(max - value), min_added = (int64_t)(0 - value);
    if (value > max || (added > 0 && added > max_added))
        return 1;
    return added < 0 && added < min_added ? -1 : 0;
}

bool naive_change(const struct kv_field *field, int64_t was, int64_t *becomes)
{
    int64_t value = field->action == KV_FIELD_ADD ? was : field->number;
    int64_t added = field->action == KV_FIELD_ADD ? field->number : 0;
    int overflow = field->is_signed ? overflow_signed(field, value, added)
                                    : overflow_unsigned(field, (uint64_t)value, added);
    *becomes = wrapped(field, (uint64_t)value + (uint64_t)added);
    if (overflow != 0 && field->overflow == KV_FIELD_NEAREST) {
        int64_t max = (int64_t)((UINT64_C(1) << (field->bits - field->is_signed)) - 1);
        *becomes = overflow > 0 ? max : field->is_signed ? -max - 1 : 0;
    }
    return overflow == 0 || field->overflow != KV_FIELD_FAIL;
}

/* -- What two values have in common ------------------------------------------------------------- */

static void say_number(struct heard *heard, enum kv_reply_type type, int64_t number)
{
    heard_tell(heard, &(struct kv_reply){ .type = type, .number = number });
}

static void say_bytes(struct heard *heard, const void *bytes, uint32_t size)
{
    heard_tell(heard, &(struct kv_reply){
                          .type = KV_REPLY_BYTES, .bytes = (const uint8_t *)bytes, .size = size });
}

static void say_range(struct heard *heard, uint32_t from, uint32_t to)
{
    say_number(heard, KV_REPLY_ARRAY, 2);
    say_number(heard, KV_REPLY_NUMBER, from);
    say_number(heard, KV_REPLY_NUMBER, to);
}

void naive_common(const struct kv_argument *a, const struct kv_argument *b, int64_t least,
                  enum lcs_reply form, struct heard *heard)
{
    const uint32_t columns = b->size + 1;
    uint32_t *lengths = (uint32_t *)calloc((a->size + 1) * columns, sizeof *lengths);
    struct heard matches = { 0 };
    int64_t count = 0;
    assert(lengths != NULL);
#define LENGTH(i, j) lengths[(i)*columns + (j)]
    for (uint32_t i = 1; i <= a->size; i++)
        for (uint32_t j = 1; j <= b->size; j++) {
            uint32_t one = LENGTH(i - 1, j), other = LENGTH(i, j - 1);
            LENGTH(i, j) = a->bytes[i - 1] == b->bytes[j - 1] ? LENGTH(i - 1, j - 1) + 1
                           : one > other                      ? one
                                                              : other;
        }
    uint32_t length = LENGTH(a->size, b->size), left = length;
    uint8_t *result = (uint8_t *)malloc(length + 1);
    assert(result != NULL);
    /* The range at hand; none if a_from is the end of `a`. */
    uint32_t a_from = a->size, a_to = 0, b_from = 0, b_to = 0;
    for (uint32_t i = a->size, j = b->size; i > 0 && j > 0;) {
        bool is_complete = false;
        if (a->bytes[i - 1] == b->bytes[j - 1]) {
            result[--left] = a->bytes[i - 1];
            if (a_from == a->size) {
                a_to = i - 1;
                b_to = j - 1;
            }
            a_from = --i;
            b_from = --j;
            is_complete = a_from == 0 || b_from == 0;
        } else {
            is_complete = a_from != a->size;
            if (LENGTH(i - 1, j) > LENGTH(i, j - 1))
                i--;
            else
                j--;
        }
        if (!is_complete)
            continue;
        if (a_to - a_from + 1 >= least) {
            say_number(&matches, KV_REPLY_ARRAY, form == LCS_MATCHES ? 2 : 3);
            say_range(&matches, a_from, a_to);
            say_range(&matches, b_from, b_to);
            if (form == LCS_MATCHES_AND_SIZES)
                say_number(&matches, KV_REPLY_NUMBER, a_to - a_from + 1);
            count++;
        }
        a_from = a->size;
    }
#undef LENGTH
    if (form == LCS_BYTES) {
        say_bytes(heard, result, length);
    } else if (form == LCS_SIZE) {
        say_number(heard, KV_REPLY_NUMBER, length);
    } else {
        say_number(heard, KV_REPLY_MAP, 2);
        say_bytes(heard, "matches", 7);
        say_number(heard, KV_REPLY_ARRAY, count);
        heard_add(heard, matches.bytes, matches.size);
        say_bytes(heard, "len", 3);
        say_number(heard, KV_REPLY_NUMBER, length);
    }
    heard_release(&matches);
    free(result);
    free(lengths);
}
