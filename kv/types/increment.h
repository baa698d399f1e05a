/* The arithmetic of INCRBY and INCRBYFLOAT, which HINCRBY and HINCRBYFLOAT share. */
#pragma once

#include "kv/base/decimal.h"
#include "kv/op/key.h"

/* The new value: as a number, if it is an integer, and as text, which points into `room`. */
struct sum {
    int64_t number;
    uint8_t room[DECIMAL_PRINTED_MAX];
    struct kv_argument text;
};

/* Adds the op's first number to `old`; NULL counts as 0. If that fails, replies with an error and
 * returns false. `not_a_number` is the error for an old value that is no integer. */
bool sum_integer(const struct op_context *ctx, const struct kv_argument *old,
                 enum kv_error not_a_number, struct sum *sum);
/* Like sum_integer(), for the decimals of INCRBYFLOAT (kv/base/decimal.h). */
bool sum_decimal(const struct op_context *ctx, const struct kv_argument *old,
                 const struct kv_argument *increment, enum kv_error not_a_decimal, struct sum *sum);
