/* A frozen collection: one key as it was at one moment, to be read in parts while the store goes on.
 *
 * It shares its pages with the store, as a COPY does, so it is made in O(1) at any size. It is no part
 * of the state: only this node has it. Until it is freed, it keeps in memory what the store changes or
 * deletes of the collection. */
#pragma once

#include "kv/op/op.h"

struct kv_frozen; /* opaque */

/* Freezes the first key of `call`, as it is at `clock_ms`. NULL: it is a string, or missing. Free it
 * before `kv`. */
struct kv_frozen *kv_freeze(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms);
void kv_frozen_free(struct kv_frozen *frozen); /* accepts NULL */

/* Whether the call reads the elements, type or expiry of that key, and no other key. */
bool kv_frozen_covers(const struct kv_frozen *frozen, const struct kv_op *op);
/* The store to pass to kv_op_cost() and kv_ask() for such a call, with the clock 0. Its time stands
 * still. */
const struct kv *kv_frozen_store(const struct kv_frozen *frozen);
