/* Sends keyspace notifications to the store's observer, and adds them to the change feed. */
#pragma once

#include "kv/store/event.h"
#include "kv/store/store.h"

/* The id of the newest change in the change feed; all 0 if there was none. */
struct kv_change_id kv_last_change(const struct kv *kv);

/* Sets who is notified. `observer` is borrowed until the next kv_observe() or kv_free(); it may
 * be NULL. */
void kv_observe(struct kv *kv, const struct kv_observer *observer);

/* For the ops, while the store has an observer. `version`: as in struct kv_event. */
void notify_key(const struct kv *kv, char type, const char *name, const struct kv_argument *key,
                uint64_t version);
/* Sends `expired`, if anybody listens. Call it before the item is freed. */
void notify_expired(const struct kv *kv, uint32_t item);
