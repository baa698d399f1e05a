/* The options of ops on bitmaps. The log contains these bits, so they never change. */
#pragma once

#include "kv/op/op.h"

#define BITMAP_BIT 0x0400u /* BITCOUNT, BITPOS: the range counts bits, not bytes */
#define BITPOS_END 0x0800u /* the client gave the end of the range */

enum bitop_operation { BITOP_AND, BITOP_OR, BITOP_XOR, BITOP_NOT };
