/* How an element is stored as strings. Private to collection.c and decode.c. */
#pragma once

#include <string.h>

#include "kv/collection/collection.h"

static inline uint32_t strings_of(enum kv_type type)
{
    return type == KV_TYPE_LIST || type == KV_TYPE_SET ? 1 : 2;
}

/* Maps a score to an unsigned integer that sorts the same way. */
static inline uint64_t key_of_score(double score)
{
    uint64_t bits;
    score += 0.0; /* -0 becomes 0 */
    memcpy(&bits, &score, sizeof(bits));
    return bits >> 63 != 0 ? ~bits : bits | UINT64_C(1) << 63;
}

static inline double score_of_key(uint64_t key)
{
    double score;
    uint64_t bits = key >> 63 != 0 ? key ^ UINT64_C(1) << 63 : ~key;
    memcpy(&score, &bits, sizeof(score));
    return score;
}
