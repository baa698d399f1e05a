/* The keyspace notifications of the op that is being applied, as its descriptor names them. */
#pragma once

#include "kv/op/context.h"
#include "kv/store/notify.h"

/* Call these before the key at `position` is written or removed, if `store->observed` is set. */
void observe_write(const struct kv *kv, const struct key_position *position);
void observe_removal(const struct kv *kv, const struct key_position *position);
/* Like observe_write(), for a collection whose elements have changed, and whose key is removed if
 * it is empty. */
void observe_elements(const struct kv *kv, const struct key_position *position, bool is_empty);

/* Sends one more notification about the key, if anybody listens. `version`: the key's after the op. */
void observe_besides(const struct kv *kv, const struct key_position *position,
                     struct op_event event, uint64_t version);
/* Notes in the change feed that all keys of the database were removed or replaced. */
void observe_database(const struct kv *kv, const char *name);
