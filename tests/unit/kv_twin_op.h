/* What the naive twin (kv_twin.h) does with calls: each one written down anew, as Redis's manual has it, in the
 * simplest way that there is. It knows all but those that look for keys, whose order is the store's own. */
#pragma once

#include "kv/kv.h"
#include "tests/unit/kv_twin.h"

/* All answers, one after the other: a listener's context. */
struct heard {
    uint8_t *bytes;
    size_t size, capacity;
};
void heard_tell(void *context, const struct kv_reply *answer);
void heard_add(struct heard *heard, const void *bytes, size_t size); /* of others that were heard */
void heard_release(struct heard *heard);

void twin_call(struct twin *twin, const struct kv_op *op, struct heard *heard);

/* A proper call with keys of the pool. Its arguments are the caller's to free. */
struct kv_op twin_any_call(struct twin *twin);
