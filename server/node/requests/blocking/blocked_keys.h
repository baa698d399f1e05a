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

enum awaited_kind {
    AWAITED_LIST, /* the leader takes what comes: leader_queue.h */
    AWAITED_SORTED_SET,
    AWAITED_GROUP,  /* the same, of what a group of a stream has not read */
    AWAITED_GROUPS, /* has no waits, but the entries of a stream's groups */
    AWAITED_STREAM, /* this node reads it: xread.h */
};

struct awaited_key {
    struct awaited_key *next; /* in the bucket */
    uint64_t hash;
    uint32_t holders;
    uint32_t database;
    enum awaited_kind kind;
    union {
        struct list_link readers;   /* AWAITED_STREAM */
        struct list_link groups;    /* AWAITED_GROUPS */
        struct list_link in_groups; /* AWAITED_GROUP */
    };
    struct awaited_key *stream; /* AWAITED_GROUP: the entry that lists it, which it holds */
    /* For leader_queue.c. */
    struct list_link in_changed;
    struct heap free; /* the waits that no call was logged for, by their age */
    uint64_t batch; /* has calls for elements that were there; the key waits until it is applied */
    uint64_t doubted; /* this batch has calls behind a write that may bring nothing */
    uint32_t size, group_size;
    uint8_t bytes[]; /* the key's name, and that of the group */
};

/* All zero: none. */
struct awaited_keys {
    struct awaited_key **buckets; /* by hash */
    uint32_t count, capacity;
    uint32_t streams;      /* of kind AWAITED_STREAM */
    bool have_all_changed; /* by the entry that is being applied */
};

/* NULL: the key has no such entry. Not for AWAITED_GROUP. */
struct awaited_key *awaited_find(const struct node *node, enum awaited_kind kind, uint32_t database,
                                 const struct kv_argument *name);
/* Makes the entry if there is none. It exists until all have let it go. `group` is empty but for
 * AWAITED_GROUP. */
struct awaited_key *awaited_hold(struct node *node, enum awaited_kind kind, uint32_t database,
                                 const struct kv_argument *name, const struct kv_argument *group);
void awaited_let_go(struct node *node, struct awaited_key *key);
void awaited_release(struct awaited_keys *keys);

/* Whether events of the store are needed. */
bool node_awaits_keys(const struct node *node);
/* Those who wait for the key look at it again in this turn. */
void node_key_changed(struct node *node, uint32_t database, const struct kv_argument *name);
void node_all_keys_changed(struct node *node);
