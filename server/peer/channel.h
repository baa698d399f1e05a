/* A forward channel carries the requests of a follower's clients to the leader, and the replies back:
 * bytes in each direction, cut anywhere. The caller interprets the bytes.
 *
 * A repeated or late frame must do no harm. The follower numbers its channels. On the wire, the boot
 * numbers of both processes are added to that number, so no channel number is ever used twice. Each
 * frame also has its position in the channel. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define PEER_CHANNEL_BYTES_MAX 65536u /* in one frame */
#define PEER_CHANNEL_NUMBER_MAX UINT32_MAX

struct peer_channel {
    uint64_t number;   /* 1 to PEER_CHANNEL_NUMBER_MAX */
    uint64_t position; /* of the first byte, in this direction; see also receiver.h */
    union {
        uint64_t taken; /* in the last frame of replies: how many requests were processed */
        uint64_t term;  /* of requests: in which the channel was opened */
    };
    bool is_reply;        /* from the leader; otherwise requests to it */
    uint32_t size;        /* 0: the last frame */
    const uint8_t *bytes; /* borrowed */
};
