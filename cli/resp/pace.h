/* Slows down work on many keys, so that the nodes have most of their time for other clients. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define PACE_RECENT 16

/* Starts all zero, except `writes`. */
struct pace {
    bool writes;
    uint64_t recent_ns[PACE_RECENT]; /* how long the last batches took */
    uint32_t count;
};

/* Pauses after a batch of requests that took `took_ns`. */
void pace_rest(struct pace *pace, uint64_t took_ns);
/* Pauses before a failed request is tried again. */
void pace_retry(void);
