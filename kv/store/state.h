/* The internals of the store, for the files that implement it: those of kv/store/, and the ops
 * (kv/op/context.h). */
#pragma once

#include <assert.h>

#include "kv/base/memory.h"
#include "kv/collection/builder.h"
#include "kv/collection/collection.h"
#include "kv/store/change_feed.h"
#include "kv/store/chunk_hash.h"
#include "kv/store/digest.h"
#include "kv/store/event.h"
#include "kv/store/expiry_heap.h"
#include "kv/store/item.h"
#include "kv/store/store.h"
#include "kv/store/table.h"

struct slot {
    struct table table;
    uint64_t digest;
};

/* The progress of a snapshot in one database. It scans slot by slot, each in cursor order
 * (kv/store/table.h). */
struct saving {
    bool is_under_way;
    uint32_t database;     /* the database's number when the snapshot began */
    uint64_t last_version; /* items with a later version are not part of the snapshot */
    uint64_t keys_left;    /* keys of the snapshot that are still to be saved */
    uint32_t slot;         /* the slots before it are done */
    uint64_t cursor;       /* the scan cursor within `slot` */
};

/* A large collection as it was when the snapshot began, waiting to be saved in parts. */
struct held {
    struct held *next;
    struct kv_item item; /* the key's bytes and the tree's root follow this struct in memory */
    uint32_t count;      /* elements in the collection */
    uint32_t rank;       /* the rank of the next element to save */
};

/* A large collection that is being loaded. */
struct incoming {
    struct builder builder;
    struct kv_item item; /* the key's bytes follow this struct in memory */
};

/* A loaded item that is not in its slot's hash table yet. */
struct arrival {
    uint64_t hash; /* the hash of its key */
    uint32_t item;
    uint16_t slot, database;
};

/* The bucket of a sorted set whose index has stale entries to remove (sweep.c). */
struct stale_key {
    uint64_t hash;
    uint32_t slot;
};

/* A database. */
struct kv {
    struct store *store; /* the store that it belongs to */
    struct memory memory;
    struct items items;
    struct expiry expiry;
    struct siphash_key digest_key;
    uint64_t digest_of_slots; /* the sum of digest_slot() over slots that are not `changed` */
    uint64_t changed[KV_SLOTS / 64]; /* a bit for each slot that kv_digest() has yet to add */
    uint64_t keys;                   /* keys in all slots */
    uint64_t pages_bytes;            /* the sum of kv_pages_size() over all items */
    bool has_added;                  /* the last write created its key: a hint for prefetching */
    struct saving saving;
    struct kv *next_cleared; /* links flushed databases that wait to be freed */
    uint32_t slots_freed;
    struct slot *slots; /* KV_SLOTS of them; NULL until the first key is added */
};

/* All databases, and what they share. Callers refer to the store by a pointer to database 0, whose
 * address never changes. */
struct store {
    struct kv databases[KV_ALL_DATABASES];
    uint32_t database_count; /* databases from this number on have never had a key */
    struct memory memory;
    struct pages pages; /* the pages of all large collections */
    /* The sum of kv_pages_size() over the collections that COPY has copied. It restarts at 0
     * whenever no page is shared. */
    uint64_t copied_bytes;
    uint64_t last_version;
    uint64_t clock_ms;
    int64_t unix_ms; /* Unix time minus the log clock; 0 until the log sets it */
    uint32_t key_size_max, value_size_max; /* the longest key and value ever stored */
    uint32_t element_size_max;             /* the largest packed element of any collection so far */
    struct kv_limits limits;
    /* the work of all writes so far, and of those before the current entry (kv/op/work.h) */
    uint64_t work, work_before;
    /* A meter for the work of reads within transactions, which fail once it reaches KV_WORK_MAX. It
     * does not start at 0, but at KV_WORK_MAX less the budget of the log entry's reads, or of the
     * read-only transaction. */
    uint64_t read_work;
    const struct kv_listener *counted;  /* the listener whose reply is being measured; or NULL */
    uint64_t reply_bytes;               /* the size of that reply so far */
    const struct kv_observer *observer; /* gets notifications; or NULL */
    /* The op that is being applied; NULL if nobody listens to its keyspace notifications. */
    const struct op_context *observed;
    struct change_feed own_feed;
    const struct change_feed
        *changes; /* the change feed that reads see; in an overlay, the real store's */
    bool is_saving;
    kv_save_item *save; /* receives each item while `is_saving` */
    void *save_context;
    /* The databases that the snapshot has yet to finish, indexed by their numbers when it began
     * (SWAPDB and FLUSHDB move them). NULL: done. */
    struct kv *saved[KV_ALL_DATABASES];
    uint64_t step_bytes;      /* bytes saved in the current step */
    struct held *held, *last; /* the queue of large collections to save; NULL if empty */
    /* Flushed databases whose memory is still to be freed, the latest first; and the one that is
     * being freed now, which has left that list. */
    struct kv *cleared, *freed;
    uint64_t cleared_bytes;
    struct array stale; /* struct stale_key: sorted sets to sweep */
    bool is_loading;
    struct kv_image expected; /* while loading: the counters and digest that the result must have */
    uint64_t loaded_keys;
    struct arrival *arrivals; /* loaded items that are in no hash table yet; or NULL */
    uint32_t arrival_count;
    struct incoming *incoming; /* the large collection being loaded; or NULL */
};

/* Whether ops must produce events: for keyspace notifications, or for the change feed. */
static inline bool kv_is_observed(const struct store *store)
{
    return store->observer != NULL &&
           (store->observer->on_event != NULL || store->observer->changes_max > 0);
}

/* Records that some collection has an element of up to this size. Cost estimates use the
 * maximum. */
static inline void kv_note_size(struct store *store, uint32_t size)
{
    if (store->element_size_max < size)
        store->element_size_max = size;
}

/* Counts a step of long work that handles `size` bytes (kv/base/memory.h). */
static inline void kv_step(const struct kv *kv, size_t size)
{
    memory_step_bytes(&kv->items.pages->memory, size);
}

/* Like kv_database(), but not const: for writes. */
static inline struct kv *kv_database_of(const struct kv *kv, uint32_t number)
{
    assert(number < KV_ALL_DATABASES);
    return &kv->store->databases[number];
}

/* An item's value, as the argument of the collection_*() functions. */
static inline struct collection_value kv_collection_of(const struct kv_item *item)
{
    return (struct collection_value){ item->type, item->is_large, item->value, item->value_size };
}

/* collection_memory() of an item of any type. */
static inline uint64_t kv_pages_size(const struct kv *kv, const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);

    return item->is_large ? collection_memory(kv->items.pages, &value) : 0;
}

/* kv_new() for a store that is never compared or saved, such as an overlay's. It hashes no value. */
struct kv *kv_new_without_digests(const struct kv_allocator *allocator, const uint8_t *hash_key);

/* Where a key is in the hash table, or would be: its slot and hash, and its item if it exists. */
struct key_position {
    const uint8_t *key;
    uint32_t key_size;
    uint32_t slot;
    uint64_t hash;
    uint32_t *link; /* the link to the item in the slot's table; NULL: no such key */
};

struct key_position kv_find_position(const struct kv *kv, const uint8_t *key, size_t key_size);
struct key_position kv_find_key(const struct kv *kv, const struct kv_key *key);

/* Prefetches the next KV_PREFETCH_MAX buckets from `cursor` on, for a caller that scans the slots
 * in cursor order (kv/store/table.h). */
void kv_prefetch_line(const struct kv *kv, uint32_t slot, uint64_t cursor);
/* Prefetches the buckets that adding these keys would split. Call it after kv_prefetch() if the
 * keys are about to be written: if the last write added a key, these probably do too. */
void kv_prefetch_growth(const struct kv *kv, const struct kv_key *keys, uint32_t count);

/* Sets the key at `position` to `item`, and updates digests and expiry. The caller assigns the
 * version. If the value is a large collection, the store takes over the reference to its tree; the
 * old value's tree is released. */
void kv_write_item(struct kv *kv, struct key_position *position, const struct kv_item *item);
/* kv_write_item() in two steps, for a caller that changes the old value in place. kv_open_item()
 * lets a snapshot in progress save the old item, and then either drops its root or hands it over to
 * the caller. It returns the item's digest, which kv_close_item() takes as `old`. A NULL `item`
 * removes the key. */
uint64_t kv_open_item(struct kv *kv, const struct key_position *position, bool drops_value);
void kv_close_item(struct kv *kv, struct key_position *position, const struct kv_item *item,
                   uint64_t old);

/* Changes a part of a value that is longer than CHUNK_HASH_BYTES, and its version and expiry. The cost
 * is that of the change (item_change()). */
struct kv_change {
    struct item_change value;
    uint64_t version, expires_ms;
};
void kv_change_item(struct kv *kv, struct key_position *position, const struct kv_change *change);

/* Creates an item for this key, and adds its digest to that of the slot. The caller adds the item
 * to the table, and the slot to the digest of all slots. Returns the item's handle. */
uint32_t kv_put_item(struct kv *kv, const struct key_position *position,
                     const struct kv_item *item);

/* Frees the loader's batch of items and its unfinished collection, if any, when loading ends or is
 * given up. */
void kv_release_arrivals(struct kv *kv);

/* Forgets all keys without freeing their memory: for a database that has no keys yet, or has handed
 * them over. */
void kv_make_empty(struct kv *kv);
/* Allocates a database's slots, unless it has them. Call it before a key is added. */
void kv_make_slots(struct kv *kv);
/* Frees a database with all its keys incrementally, like array_release(). */
uint32_t kv_release_database(struct kv *kv, uint32_t blocks);

/* Call kv_note_stale() for each large collection that is written: it queues a sorted set whose
 * index has many stale entries. kv_sweep() checks `count` index entries of one queued set. */
void kv_note_stale(struct kv *kv, const struct key_position *position, const struct kv_item *item);
void kv_sweep(struct store *store, uint32_t count);

/* Empties a database. If it has at most `*few` keys, they are removed one by one and subtracted from
 * `*few`, which begins at KV_CLEAR_KEYS_MAX. Otherwise it is put aside for kv_free_cleared(). */
#define KV_CLEAR_KEYS_MAX 1024
void kv_clear(struct kv *kv, uint64_t *few);
/* Removes all keys from a slot, one by one. */
void kv_empty_slot(struct kv *kv, uint32_t slot);

/* The hash tag with which the names of a database's held pops begin (kv/held.h), and their slot. */
#define KV_HELD_TAG_SIZE 3
void kv_held_tag(uint32_t database, uint8_t tag[KV_HELD_TAG_SIZE]);
uint32_t kv_held_slot(uint32_t database);
/* Deletes the held pops (kv/held.h) that were taken from this database. */
void kv_clear_held(struct kv *kv);

/* Removes a key, given the result of its look-up or its item's handle. */
void kv_remove_key(struct kv *kv, struct key_position *position);
void kv_remove_item(struct kv *kv, uint32_t item);

/* The expiry of a key that lives for `ttl_ms` from `clock_ms` on. A `ttl_ms` of 0 gives 0: it never
 * expires. */
uint64_t kv_expires_ms(uint64_t clock_ms, uint64_t ttl_ms);

/* The content of an item. It is valid until the next write to the store. */
struct kv_item kv_item_at(const struct kv *kv, uint32_t item);

/* Call it before an item is changed or removed. If the snapshot in progress has yet to reach the
 * item, it is saved now. */
void kv_save_before_change(struct kv *kv, const struct key_position *position);

/* The database whose next key expires first, and when; on a tie, the one with the lower number.
 * NULL if no key has an expiry. */
struct kv *kv_next_to_expire(const struct store *store, uint64_t *expires_ms);
