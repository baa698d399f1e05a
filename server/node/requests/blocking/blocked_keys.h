/* The keys that clients wait for, at this node or, if it leads, at any. They have an entry for each
 * way of waiting, so that a write to a key costs one lookup, whoever waits for it. A stream may
 * have thousands of groups, so their entries are not among those of the key: one entry lists them. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/op/op.h"
#include "server/base/heap.h"
#include "server/base/list.h"

struct node;

enum blocked_key_kind {
    BLOCKED_ON_LIST, /* the leader takes what comes: leader_queue.h */
    BLOCKED_ON_ZSET,
    BLOCKED_ON_GROUP,  /* the same, of what a group of a stream has not read */
    BLOCKED_ON_GROUPS, /* has no waits, but the entries of a stream's groups */
    BLOCKED_ON_STREAM, /* this node reads it: xread.h */
};

struct blocked_key {
    struct blocked_key *next; /* in the bucket */
    uint64_t hash;
    uint32_t references;
    uint32_t database;
    enum blocked_key_kind kind;
    union {
        struct list_link readers;   /* BLOCKED_ON_STREAM */
        struct list_link groups;    /* BLOCKED_ON_GROUPS */
        struct list_link in_groups; /* BLOCKED_ON_GROUP */
    };
    struct blocked_key *stream; /* BLOCKED_ON_GROUP: the entry that lists it, which it holds */
    /* For leader_queue.c. */
    struct list_link in_changed;
    struct heap queue; /* the waits that no call was logged for, by their age */
    uint64_t batch; /* has calls for elements that were there; the key waits until it is applied */
    uint64_t unsure_batch; /* this batch has calls behind a write that may bring nothing */
    uint32_t size, group_size;
    uint8_t bytes[]; /* the key's name, and that of the group */
};

/* All zero: none. */
struct blocked_keys {
    struct blocked_key **buckets; /* by hash */
    uint32_t count, capacity;
    uint32_t streams;      /* of kind BLOCKED_ON_STREAM */
    bool have_all_changed; /* by the entry that is being applied */
};

/* NULL: the key has no such entry. Not for BLOCKED_ON_GROUP. */
struct blocked_key *blocked_key_find(const struct node *node, enum blocked_key_kind kind,
                                     uint32_t database, const struct kv_argument *name);
/* Makes the entry if there is none. It exists until all have let it go. `group` is empty but for
 * BLOCKED_ON_GROUP. */
struct blocked_key *blocked_key_ref(struct node *node, enum blocked_key_kind kind,
                                    uint32_t database, const struct kv_argument *name,
                                    const struct kv_argument *group);
void blocked_key_unref(struct node *node, struct blocked_key *key);
void blocked_keys_release(struct blocked_keys *keys);

/* Whether events of the store are needed. */
bool node_has_blocked_keys(const struct node *node);
/* Those who wait for the key look at it again in this turn. */
void node_key_changed(struct node *node, uint32_t database, const struct kv_argument *name);
void node_all_keys_changed(struct node *node);
