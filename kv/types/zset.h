/* The options of ops on sorted sets. The log contains these bits, so they never change.
 *
 * A score in an op is the 8 bytes of a double. A range is the op's two numbers and its last two
 * arguments:
 *
 *                       numbers                              arguments
 *     by rank           start, stop (negative: from the end) both empty
 *     ZRANGE_BYSCORE    LIMIT offset, count (negative: all)  each a score and a byte; 1: exclusive
 *     ZRANGE_BYLEX      the same                             each "[name", "(name", "-" or "+" */
#pragma once

#include "kv/op/op.h"

#define ZADD_NX 0x0001u
#define ZADD_XX 0x0002u
#define ZADD_GT 0x0004u
#define ZADD_LT 0x0008u
#define ZADD_CH 0x0400u
#define ZADD_INCR 0x1000u

#define ZRANGE_REV 0x0200u
#define ZRANGE_BYSCORE 0x0400u /* ZRANGE, ZCOUNT, ZREMRANGE and ZRANGESTORE */
#define ZRANGE_BYLEX 0x1000u

#define ZRANK_REV 0x0200u /* ZREVRANK */
#define ZPOP_MAX 0x0200u  /* ZPOPMAX, ZMPOP MAX */
