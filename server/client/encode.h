/* The encoders of kv/op/op.h and kv/record.h for requests of any size: they count their steps
 * (base/steps.h). `steps` may be NULL. */
#pragma once

#include <assert.h>

#include "kv/kv.h"
#include "server/base/steps.h"

/* Less is copied in a few microseconds, and the budget of a turn limits how often. */
#define ENCODE_SHORT_BYTES 16384u

/* The steps' callback, in the form that the checks of ops and records in kv/ take. */
static inline struct kv_breath breath_of(const struct steps *steps)
{
    return steps == NULL ? (struct kv_breath){ 0 }
                         : (struct kv_breath){ steps->breathe, steps->context };
}

void encode_long_op(const struct kv_op *op, uint8_t *bytes, struct steps *steps);

static inline void encode_op(const struct kv_op *op, uint8_t *bytes, struct steps *steps)
{
    if (op->arguments_size <= ENCODE_SHORT_BYTES)
        kv_op_encode(op, bytes);
    else
        encode_long_op(op, bytes, steps);
}

/* Encodes an op as an argument of another one, such as KV_OP_MULTI. */
static inline void encode_inner_op(const struct kv_op *op, uint8_t *bytes, struct steps *steps)
{
    bytes_store(bytes, 4, kv_op_size(op));
    encode_op(op, bytes + 4, steps);
}

/* These return the size. */
size_t encode_argument(const struct kv_argument *argument, uint8_t *bytes, struct steps *steps);

static inline size_t encode_record(const struct kv_record *record, uint8_t *bytes,
                                   struct steps *steps)
{
    if (record->op == NULL || record->value_size <= ENCODE_SHORT_BYTES)
        return kv_record_encode(record, bytes);
    const struct kv_breath breath = breath_of(steps);
    const bool is_valid = kv_op_check(record->op, &breath);
    assert(is_valid &&
           kv_opcode_is_logged(record->op->opcode)); /* otherwise no node could decode it */
    const size_t front = kv_record_encode_front(record, bytes);
    encode_long_op(record->op, bytes + front, steps);
    return front + record->value_size;
}
