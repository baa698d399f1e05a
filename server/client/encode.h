/* The encoders of kv/op/op.h and kv/op/record.h for requests of any size: they count their steps
 * (base/steps.h). `steps` may be NULL. */
#pragma once

#include <assert.h>

#include "kv/op/op.h"
#include "kv/op/record.h"
#include "server/base/steps.h"

/* Less is copied in a few microseconds, and the budget of a turn limits how often. */
#define ENCODE_SHORT_BYTES 16384u

/* The same breath, for the checks of calls and commands. */
static inline struct kv_breath breath_of(const struct steps *steps)
{
    return steps == NULL ? (struct kv_breath){ 0 }
                         : (struct kv_breath){ steps->breathe, steps->context };
}

void encode_long_call(const struct kv_call *call, uint8_t *bytes, struct steps *steps);

static inline void encode_call(const struct kv_call *call, uint8_t *bytes, struct steps *steps)
{
    if (call->arguments_size <= ENCODE_SHORT_BYTES)
        kv_call_encode(call, bytes);
    else
        encode_long_call(call, bytes, steps);
}

/* The call as an argument of another one. */
static inline void encode_inner_call(const struct kv_call *call, uint8_t *bytes,
                                     struct steps *steps)
{
    bytes_store(bytes, 4, kv_call_size(call));
    encode_call(call, bytes + 4, steps);
}

/* These return the size. */
size_t encode_argument(const struct kv_argument *argument, uint8_t *bytes, struct steps *steps);

static inline size_t encode_command(const struct kv_command *command, uint8_t *bytes,
                                    struct steps *steps)
{
    if (command->call == NULL || command->value_size <= ENCODE_SHORT_BYTES)
        return kv_command_encode(command, bytes);
    const struct kv_breath breath = breath_of(steps);
    const bool is_proper = kv_call_check(command->call, &breath);
    assert(is_proper &&
           command->call->opcode < KV_CALL_GET); /* otherwise no node could decode it */
    const size_t front = kv_command_encode_front(command, bytes);
    encode_long_call(command->call, bytes + front, steps);
    return front + command->value_size;
}
