/* The options of ops on streams. The log contains these bits, so they never change.
 *
 * An id in an op is 16 bytes: its two numbers. Times are those of the log. */
#pragma once

#include "kv/op/op.h"

#define XADD_NOMKSTREAM 0x0002u
#define XTRIM_MAXLEN 0x0800u /* XTRIM and XADD */
/* The "~" of XTRIM and XADD, from feature level 5 on. Entries are removed in whole batches, unless
 * all are due. A batch has XTRIM_BATCH entries; or fewer, at least one, that have XTRIM_BATCH_BYTES
 * at the average size of the stream's elements. LIMIT applies after that. */
#define XTRIM_ABOUT 0x0004u
#define XTRIM_BATCH 100u
#define XTRIM_BATCH_BYTES 4096u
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
