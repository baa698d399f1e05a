/* The options of ops on hashes. The log contains these bits, so they never change. */
#pragma once

#include "kv/op/op.h"

#define HSET_NX 0x0001u /* HSETNX */
#define HSET_OK 0x2000u /* HMSET: the reply is OK */

#define HGETALL_KEYS 0x0001u /* HKEYS */
#define HGETALL_VALS 0x0002u /* HVALS */
