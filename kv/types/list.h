/* The options of ops on lists. The log contains these bits, so they never change. */
#pragma once

#include "kv/op/op.h"

#define LIST_RIGHT 0x0200u     /* RPUSH, RPOP, LMPOP RIGHT, and the source of LMOVE: the tail */
#define LPUSH_XX 0x0002u       /* LPUSHX, RPUSHX: only if the list exists */
#define LMOVE_TO_RIGHT 0x0400u /* to the tail of the destination */
#define LINSERT_AFTER 0x0200u
