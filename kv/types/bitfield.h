/* Bit fields within a value: integers of 1 to 64 bits at any bit offset, the highest bit first. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

enum kv_field_action { KV_FIELD_GET, KV_FIELD_SET, KV_FIELD_ADD };
/* What to store if the field cannot hold a number: its lowest bits, the nearest possible number, or
 * nothing. */
enum kv_field_overflow { KV_FIELD_WRAP, KV_FIELD_NEAREST, KV_FIELD_FAIL };

struct kv_field {
    enum kv_field_action action;
    enum kv_field_overflow overflow;
    bool is_signed;
    uint8_t bits;    /* the width: 1 to 64, or 1 to 63 if unsigned */
    uint64_t offset; /* the offset of the field's first bit */
    int64_t number;  /* the value for SET, or the increment for INCRBY */
};

/* A field as an argument of an op (kv/op/op.h):
 *
 *     offset size
 *     0      1    action
 *     1      1    overflow
 *     2      1    1 if it has a sign
 *     3      1    bits
 *     4      8    offset
 *     12     8    number */
#define KV_FIELD_SIZE 20
void kv_field_encode(const struct kv_field *field, uint8_t bytes[KV_FIELD_SIZE]);
