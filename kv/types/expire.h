/* The options of ops on expiries. The log contains these bits, so they never change. */
#pragma once

#include "kv/op/op.h"

#define EXPIRE_NX 0x0001u
#define EXPIRE_XX 0x0002u
#define EXPIRE_GT 0x0004u /* a key without an expiry counts as expiring last */
#define EXPIRE_LT 0x0008u

#define TTL_SECONDS 0x0200u /* the reply is in seconds, rounded as in Redis */
