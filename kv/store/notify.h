/* What a store tells besides the answers to calls: the messages of KV_OP_PUBLISH, and the events of
 * keys. Every store that applies the same log tells the same, in the same order. A draft tells
 * nothing, since its calls enter the log later.
 *
 * Every change of a key has an event, and the last ones are kept for readers (kv/store/change_feed.h). */
#pragma once

#include <stdbool.h>

#include "kv/op/op.h"

struct kv_message {
    bool is_sharded;
    struct kv_argument channel, text;
};

/* An event as Redis has it, such as `set` or `expired`. A call can cause several. */
struct kv_event {
    /* Redis's letter: '$' strings, 'h' hashes, 's' sets, 'g' any type, 'x' expired, 'n' new key;
     * '\0': Redis has no such event */
    char type;
    const char *name; /* static */
    uint32_t database;
    uint64_t
        version; /* that the key has now; 0: it has gone, or the event is about the whole database */
    struct kv_argument key;
};

/* These functions are called while entries are applied, and must not call the store. They may use the
 * bytes that they are passed until they return. */
struct kv_observer {
    void (*on_message)(void *context, const struct kv_message *message); /* NULL: ignored */
    void (*on_event)(void *context, const struct kv_event *event); /* NULL: events cost nothing */
    void (*on_swap)(void *context);  /* databases were exchanged or emptied. NULL: ignored */
    void (*on_users)(void *context); /* users were changed (kv/types/acl.h). NULL: ignored */
    void *context;
    uint64_t
        changes_max; /* bytes for the last changes; 0: none are kept, and nobody may read them */
    uint64_t entry;  /* of the log, that is applied next: not 0 if changes are kept */
};

/* The last change; all 0: there was none. */
struct kv_change_id kv_last_change(const struct kv *kv);

/* `observer` is borrowed until the next kv_observe() or kv_free(); it may be NULL. */
void kv_observe(struct kv *kv, const struct kv_observer *observer);
