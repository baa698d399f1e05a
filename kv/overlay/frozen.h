/* A frozen collection: one key as it was at one moment, to be read in parts while the store goes
 * on.
 *
 * It shares its pages with the store, as a COPY does, so it is made in O(1) at any size. It is
 * no part of the state: only this node has it. Until it is freed, it keeps the old version of
 * each page that the store changes or deletes. */
#pragma once

#include "kv/kv.h"

struct kv_frozen; /* opaque */

/* Freezes the collection at the first key of `op`, as it is at `clock_ms`. Returns NULL if the key
 * is missing or a string. Free the result before `kv`. */
struct kv_frozen *kv_freeze(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms);
void kv_frozen_free(struct kv_frozen *frozen); /* accepts NULL */

/* Whether the op can be answered from the frozen collection: it only reads the elements, type or
 * expiry of that key, and no other key. */
bool kv_frozen_covers(const struct kv_frozen *frozen, const struct kv_op *op);
/* The store to pass to kv_op_cost() and kv_ask(), with the clock 0, for an op that the frozen
 * collection covers. Its clock stands still, so the key never expires there. */
const struct kv *kv_frozen_store(const struct kv_frozen *frozen);
