#include "server/client/encode.h"

size_t encode_argument(const struct kv_argument *argument, uint8_t *bytes, struct steps *steps)
{
    if (steps != NULL)
        steps_add(steps); /* also for an empty one */
    bytes_store(bytes, 4, argument->size);
    steps_copy(steps, bytes + 4, argument->bytes, argument->size);
    return kv_argument_size(argument->size);
}

void encode_long_op(const struct kv_op *op, uint8_t *bytes, struct steps *steps)
{
    uint8_t *arguments = bytes + KV_OP_HEADER_SIZE;
    struct kv_op placed = *op;

    if (op->arguments != NULL)
        steps_copy(steps, arguments, op->arguments, op->arguments_size);
    else
        for (size_t i = 0, at = 0; at < op->arguments_size; i++)
            at += encode_argument(&op->pair[i], arguments + at, steps);
    placed.arguments = arguments; /* so only the header is left to write */
    kv_op_encode(&placed, bytes);
}
