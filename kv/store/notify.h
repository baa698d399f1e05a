/* Notifications from the store: Pub/Sub messages (KV_OP_PUBLISH) and keyspace notifications. Every
 * store that applies the same log emits the same ones, in the same order. An overlay emits none,
 * since its ops enter the log later.
 *
 * Every change of a key has an event, and the latest are kept as the change feed
 * (kv/store/change_feed.h). */
#pragma once

#include <stdbool.h>

#include "kv/op/op.h"

struct kv_message {
    bool is_sharded;
    struct kv_argument channel, text;
};

/* A keyspace notification, such as `set` or `expired`. An op can cause several. */
struct kv_event {
    /* Its class in Redis's notify-keyspace-events: '$' strings, 'h' hashes, 's' sets, 'g' any
     * type, 'x' expired, 'n' new key; '\0': Redis has no such event */
    char type;
    const char *name; /* a static string */
    uint32_t database;
    uint64_t version; /* the key's new version; 0 if it was deleted, or for a whole database */
    struct kv_argument key;
};

/* Callbacks for notifications. They run while entries are applied, and must not call the store. The
 * bytes that they get are valid until they return. */
struct kv_observer {
    void (*on_message)(void *context, const struct kv_message *message); /* NULL: ignored */
    void (*on_event)(void *context, const struct kv_event *event); /* NULL: events cost nothing */
    void (*on_swap)(void *context);  /* after SWAPDB, FLUSHDB or FLUSHALL. NULL: ignored */
    void (*on_users)(void *context); /* ACL users have changed (kv/types/acl.h). NULL: ignored */
    void *context;
    uint64_t changes_max; /* the change feed's size limit in bytes; 0: the feed is off */
    uint64_t entry;       /* index of the log entry that is applied next; not 0 if the feed is on */
};

/* The id of the newest change in the change feed; all 0 if there was none. */
struct kv_change_id kv_last_change(const struct kv *kv);

/* Sets who is notified. `observer` is borrowed until the next kv_observe() or kv_free(); it may
 * be NULL. */
void kv_observe(struct kv *kv, const struct kv_observer *observer);
