#include "server/client/encode.h"

size_t encode_argument(const struct kv_argument *argument, uint8_t *bytes, struct steps *steps)
{
    if (steps != NULL)
        steps_add(steps); /* also for an empty one */
    bytes_store(bytes, 4, argument->size);
    steps_copy(steps, bytes + 4, argument->bytes, argument->size);
    return kv_argument_size(argument->size);
}

void encode_long_call(const struct kv_call *call, uint8_t *bytes, struct steps *steps)
{
    uint8_t *arguments = bytes + KV_CALL_HEADER_SIZE;
    struct kv_call placed = *call;

    if (call->arguments != NULL)
        steps_copy(steps, arguments, call->arguments, call->arguments_size);
    else
        for (size_t i = 0, at = 0; at < call->arguments_size; i++)
            at += encode_argument(&call->pair[i], arguments + at, steps);
    placed.arguments = arguments; /* so only the header is left to write */
    kv_call_encode(&placed, bytes);
}
