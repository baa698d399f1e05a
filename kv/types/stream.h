/* The options of ops on streams. The log contains these bits, so they never change.
 *
 * An id in an op is 16 bytes: its two numbers. Times are those of the log. */
#pragma once

#include "kv/op/op.h"

#define XADD_NOMKSTREAM 0x0002u
#define XTRIM_MAXLEN 0x0800u /* also of XADD */
#define XSETID_ENTRIESADDED 0x0800u
#define XRANGE_REV 0x0200u
/* For a client that blocks if there is no entry: the reply is then an array with the id after which to
 * go on reading each stream, 16 bytes each. */
#define XREAD_OR_IDS 0x0400u

/* Whether the op is an XREAD whose client blocks if it finds nothing. */
static inline bool xread_may_block(const struct kv_op *op)
{
    return op->opcode == KV_OP_XREAD && (op->options & XREAD_OR_IDS) != 0;
}
