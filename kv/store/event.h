/* Notifications from the store: Pub/Sub messages (KV_OP_PUBLISH) and keyspace notifications. Every
 * store that applies the same log emits the same ones, in the same order. An overlay emits none,
 * since its ops enter the log later.
 *
 * Every change of a key has an event, and the latest are kept as the change feed
 * (kv/store/change_feed.h). */
#pragma once

#include <stdbool.h>

#include "kv/base/slice.h"

struct kv_message {
    bool is_sharded;
    struct kv_argument channel, text;
};

/* The classes of keyspace notifications, as the letters of Redis's notify-keyspace-events. */
enum {
    KV_EVENT_GENERIC = 'g',
    KV_EVENT_STRING = '$',
    KV_EVENT_LIST = 'l',
    KV_EVENT_SET = 's',
    KV_EVENT_HASH = 'h',
    KV_EVENT_ZSET = 'z',
    KV_EVENT_STREAM = 't',
    KV_EVENT_EXPIRED = 'x',
    KV_EVENT_NEW = 'n',
    KV_EVENT_FEED_ONLY = '\0', /* Redis has no such notification: only the change feed shows it */
};

/* A keyspace notification, such as `set` or `expired`. One op can cause several. */
struct kv_event {
    char type;        /* KV_EVENT_… */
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
    /* Called when the elements of a held pop are put back (kv/held.h). `is_lost`: their key could
     * not take them, so they are dropped. May be NULL. */
    void (*on_return)(void *context, uint32_t elements, bool is_lost);
    void *context;
    uint64_t changes_max; /* the change feed's size limit in bytes; 0: the feed is off */
    uint64_t entry;       /* index of the log entry that is applied next; not 0 if the feed is on */
};
