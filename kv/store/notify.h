/* Sends keyspace notifications to the store's observer, and adds them to the change feed. */
#pragma once

#include "kv/store/event.h"
#include "kv/store/store.h"

/* The id of the newest change in the change feed; all 0 if there was none. */
struct kv_change_id kv_last_change(const struct kv *kv);

/* Sets the callbacks that get the store's notifications. `observer` is borrowed until the next
 * kv_observe() or kv_free(); NULL turns notifications off. */
void kv_observe(struct kv *kv, const struct kv_observer *observer);

/* Sends a keyspace notification about `key`. The store must have an observer. `version` is as in
 * struct kv_event. */
void notify_key(const struct kv *kv, char type, const char *name, const struct kv_argument *key,
                uint64_t version);
/* Sends `expired`, if anybody listens. Call it before the item is freed. */
void notify_expired(const struct kv *kv, uint32_t item);
