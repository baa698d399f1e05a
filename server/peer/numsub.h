/* How many clients have subscribed to some channels at the other node: a question and its answer. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define PEER_NUMSUB_BYTES_MAX 65536u

struct peer_numsub {
    uint64_t number; /* of the question; its answer has the same */
    bool is_reply;
    bool is_sharded;      /* the channels of SSUBSCRIBE */
    uint32_t count, size; /* channels; bytes */
    /* Question: the names, each after its size in 4 bytes. Answer: a number of 4 bytes for each
     * channel. Borrowed. */
    const uint8_t *bytes;
};
