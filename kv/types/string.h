/* The options of ops on strings. The log contains these bits, so they never change. */
#pragma once

#include "kv/op/op.h"

#define SET_NX 0x0001u
#define SET_XX 0x0002u
#define SET_GET 0x0010u
#define SET_KEEPTTL 0x0020u

#define MSET_NX 0x0001u /* MSETNX and SETNX: sets all keys or none */
