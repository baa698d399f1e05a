/* The hash table of keys on which clients are blocked: this node's clients, and on the leader
 * those of all nodes. A key has one entry for each kind of blocking, so a write to the key costs
 * one lookup however many clients are blocked. A stream may have thousands of consumer groups,
 * so their entries are hashed by group, and one entry of the stream lists them. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/kv.h"
#include "server/base/heap.h"
#include "server/base/list.h"

struct node;

enum blocked_key_kind {
    /* BLPOP and the like: the leader pops from the list for the client (leader_queue.h) */
    BLOCKED_ON_LIST,
    BLOCKED_ON_ZSET,
    BLOCKED_ON_GROUP,  /* XREADGROUP: the leader reads new entries for one consumer group */
    BLOCKED_ON_GROUPS, /* has no clients; lists the BLOCKED_ON_GROUP entries of a stream */
    BLOCKED_ON_STREAM, /* XREAD: this node reads the stream by itself (xread.h) */
};

struct blocked_key {
    struct blocked_key *next; /* the next entry of the hash bucket */
    uint64_t hash;
    uint32_t references;
    uint32_t database;
    enum blocked_key_kind kind;
    union {
        /* BLOCKED_ON_STREAM: the clients that are blocked in XREAD on this stream */
        struct list_link readers;
        struct list_link groups;    /* BLOCKED_ON_GROUPS: the entries of the stream's groups */
        struct list_link in_groups; /* BLOCKED_ON_GROUP: the link in `stream->groups` */
    };
    /* BLOCKED_ON_GROUP: a reference to the entry that lists this group */
    struct blocked_key *stream;
    /* The following fields are used only on the leader (leader_queue.h). */
    struct list_link in_changed;
    /* the clients that are blocked on this key and have no pop in the log yet, oldest first */
    struct heap queue;
    /* the number of the last batch that pops elements which the key already had; the key is not
     * checked for elements again until that batch is applied */
    uint64_t batch;
    /* the number of the last batch whose pops may find the key empty, since they follow a write
     * that may push nothing */
    uint64_t unsure_batch;
    uint32_t size, group_size;
    uint8_t bytes[]; /* the key's name, then the consumer group's */
};

/* The table of blocked keys. All zero is an empty table. */
struct blocked_keys {
    struct blocked_key **buckets; /* the hash buckets, each a chain of entries */
    uint32_t count, capacity;
    uint32_t streams;      /* how many entries are of kind BLOCKED_ON_STREAM */
    bool have_all_changed; /* the log entry being applied may have changed any key */
};

/* Returns the key's entry of this kind, or NULL. `kind` must not be BLOCKED_ON_GROUP. */
struct blocked_key *blocked_key_find(const struct node *node, enum blocked_key_kind kind,
                                     uint32_t database, const struct kv_argument *name);
/* Returns a reference to the key's entry, and creates the entry if needed. The last
 * blocked_key_unref() frees it. `group` is empty except for BLOCKED_ON_GROUP. */
struct blocked_key *blocked_key_ref(struct node *node, enum blocked_key_kind kind,
                                    uint32_t database, const struct kv_argument *name,
                                    const struct kv_argument *group);
void blocked_key_unref(struct node *node, struct blocked_key *key);
void blocked_keys_release(struct blocked_keys *keys);

/* Whether any client is blocked on a key, so that the store must report changed keys. */
bool node_has_blocked_keys(const struct node *node);
/* Marks a key as changed: it is checked for its blocked clients in this turn. */
void node_key_changed(struct node *node, uint32_t database, const struct kv_argument *name);
void node_all_keys_changed(struct node *node);
