/* The internals of the store, for the files that implement it: keyspace.c (commands and look-ups),
 * prefetch.c, save.c and load.c (images), db.c, and those that carry out calls (context.h). */
#pragma once

#include <assert.h>

#include "kv/base/memory.h"
#include "kv/collection/builder.h"
#include "kv/collection/collection.h"
#include "kv/kv.h"
#include "kv/store/change_feed.h"
#include "kv/store/chunk_hash.h"
#include "kv/store/digest.h"
#include "kv/store/expiry_heap.h"
#include "kv/store/item.h"
#include "kv/store/notify.h"
#include "kv/store/table.h"

struct slot {
    struct table table;
    uint64_t digest;
};

/* A save under way, of one database. The walk goes over the slots, and in each along the line of
 * kv/store/table.h. */
struct saving {
    bool is_under_way;
    uint32_t database;     /* its number in the image */
    uint64_t last_version; /* the image's; items with a later version are not part of it */
    uint64_t keys_left;    /* keys of the image that are still to be handed out */
    uint32_t slot;         /* the slots before it are done */
    uint64_t cursor;       /* the point that the walk has reached in `slot` */
};

/* A large collection of the image, as it was at the start. Its elements are handed out in parts. */
struct held {
    struct held *next;
    struct kv_item item; /* key and root are behind this struct */
    uint32_t count;      /* elements */
    uint32_t place;      /* those before it have been handed out */
};

/* A large collection that is being loaded. */
struct incoming {
    struct builder builder;
    struct kv_item item; /* its key is behind this struct */
};

/* A loaded item that is in no table yet. */
struct arrival {
    uint64_t hash; /* of its key */
    uint32_t item;
    uint16_t slot, database;
};

/* A sorted set whose index is to be swept (sweep.c). */
struct stale_key {
    uint64_t hash;
    uint32_t slot;
};

/* A database. */
struct kv {
    struct store *store; /* that it belongs to */
    struct memory memory;
    struct items items;
    struct expiry expiry;
    struct hash_key digest_key;
    uint64_t digest_of_slots;        /* the sum of digest_slot() over all that are not `changed` */
    uint64_t changed[KV_SLOTS / 64]; /* a bit for each slot: kv_digest() adds them */
    uint64_t keys;                   /* the sum of the tables' */
    uint64_t pages_bytes;            /* the sum of kv_pages_size() over all items */
    bool has_added;                  /* the key that was written last was new */
    struct saving saving;
    struct kv *next_cleared; /* of one that was put aside (db.c) */
    uint32_t slots_freed;
    struct slot *slots; /* KV_SLOTS of them; NULL: it has had no key */
};

/* All databases, and what they have in common. Callers know it by its first database, whose place
 * never changes. */
struct store {
    struct kv databases[KV_ALL_DATABASES];
    uint32_t database_count; /* those from this number on have had no key */
    struct memory memory;
    struct pages pages; /* of all large collections */
    /* The sum of kv_pages_size() over all that COPY has copied since no page was shared. */
    uint64_t copied_bytes;
    uint64_t last_version;
    uint64_t clock_ms;
    int64_t unix_ms;                       /* Unix time less the log clock; 0: never told */
    uint32_t key_size_max, value_size_max; /* ever */
    uint32_t element_size_max;             /* the same in collections, packed */
    struct kv_limits limits;
    uint64_t work, work_before; /* of all changes; of those before this entry (kv/op/work.h) */
    uint64_t read_work;         /* of the reads in this entry's transactions */
    const struct kv_listener *counted;  /* who gets the answer that is counted; or NULL */
    uint64_t told;                      /* its bytes so far */
    const struct kv_observer *observer; /* or NULL */
    const struct kv_op *observed; /* that is carried out; NULL: nobody wants to know its events */
    struct changes own_changes;
    const struct changes *changes; /* for readers: a draft has those of the real store */
    bool is_saving;
    kv_save_item *save; /* while it is saving */
    void *save_context;
    /* By the number that it had when the save began: where that database is now; NULL: it has been
     * handed out. */
    struct kv *saved[KV_ALL_DATABASES];
    uint64_t step_bytes;      /* handed out in this step */
    struct held *held, *last; /* in the order in which they are handed out; or NULL */
    /* What was put aside, the latest first; and the one of these that is being given back, which is
     * in that list no more. */
    struct kv *cleared, *freed;
    uint64_t cleared_bytes;
    struct array stale; /* struct stale_key */
    bool is_loading;
    struct kv_image expected; /* while it is loading: what it shall be */
    uint64_t loaded_keys;
    struct arrival *arrivals; /* and a group of items; or NULL */
    uint32_t arrival_count;
    struct incoming *incoming; /* or NULL */
};

/* Whether the events of calls are told, or kept as changes. */
static inline bool kv_is_observed(const struct store *store)
{
    return store->observer != NULL &&
           (store->observer->on_event != NULL || store->observer->changes_max > 0);
}

/* For the bounds of kv/op/cost.c: a collection has an element of up to this size. */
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

/* kv_database(), for those that write. */
static inline struct kv *kv_database_of(const struct kv *kv, uint32_t number)
{
    assert(number < KV_ALL_DATABASES);
    return &kv->store->databases[number];
}

/* The value of a collection. */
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

/* Where a key is, or would be. */
struct place {
    const uint8_t *key;
    uint32_t key_size;
    uint32_t slot;
    uint64_t hash;
    uint32_t *link; /* the link to the item in the slot's table; NULL: no such key */
};

struct place kv_find_place(const struct kv *kv, const uint8_t *key, size_t key_size);
struct place kv_find_key(const struct kv *kv, const struct kv_key *key);

/* Loads the next KV_PREFETCH_MAX buckets from `cursor` on into the processor's caches, for a caller
 * that walks along the line of the slots (kv/store/table.h). See prefetch.c. */
void kv_prefetch_line(const struct kv *kv, uint32_t slot, uint64_t cursor);
/* Call it after kv_prefetch() if the keys are about to be written. If the last write added a key,
 * these writes probably do too, and their tables grow. */
void kv_prefetch_growth(const struct kv *kv, const struct kv_key *keys, uint32_t count);

/* Sets the key at `place` to `item`, and updates digests and expiry. The caller counts versions.
 * The root of a large collection is the store's from then on; that of the old value is dropped. */
void kv_write_item(struct kv *kv, struct place *place, const struct kv_item *item);
/* The same in two steps, for a caller who changes the old value where it is. kv_open_item() lets a
 * save have it first, and either drops it or hands its root over to the caller. kv_close_item()
 * takes what that has returned. `item` NULL: removes the key. */
uint64_t kv_open_item(struct kv *kv, const struct place *place, bool drops_value);
void kv_close_item(struct kv *kv, struct place *place, const struct kv_item *item, uint64_t old);
/* The same, but does not hash a value that is kept where it is. For stores whose digests are never
 * compared. */
void kv_borrow_item(struct kv *kv, struct place *place, const struct kv_item *item);

/* Changes a part of a value that is longer than PART_SIZE, and its version and expiry. The cost
 * is that of the change (item_change()). */
struct kv_change {
    struct item_change value;
    uint64_t version, expires_ms;
};
void kv_change_item(struct kv *kv, struct place *place, const struct kv_change *change);

/* Creates an item for this key, and adds its digest to that of the slot. The caller adds the item
 * to the table, and the slot to the digest of all slots. Returns the item's handle. */
uint32_t kv_put_item(struct kv *kv, const struct place *place, const struct kv_item *item);

/* Frees the group of arrivals and the incoming collection when loading ends or is given up.
 * Harmless if there are none. */
void kv_release_arrivals(struct kv *kv);

/* Forgets all keys without freeing their memory: for a database that has no keys yet, or has handed
 * them over. */
void kv_make_empty(struct kv *kv);
/* Have slots: before a key is put into the database. */
void kv_make_slots(struct kv *kv);
/* Like array_release(), whatever the database has. */
uint32_t kv_release_database(struct kv *kv, uint32_t blocks);

/* Call kv_note_stale() for each large collection that is written. kv_sweep() looks at `count`
 * elements of one index that needs it. */
void kv_note_stale(struct kv *kv, const struct place *place, const struct kv_item *item);
void kv_sweep(struct store *store, uint32_t count);

/* Removes all keys from a slot, one by one. */
void kv_empty_slot(struct kv *kv, uint32_t slot);

/* Removes an item, given its place or its handle. */
void kv_remove_key(struct kv *kv, struct place *place);
void kv_remove_item(struct kv *kv, uint32_t item);

/* The expiry of a key that lives for `ttl_ms` from `clock_ms` on. A `ttl_ms` of 0 gives 0: it never
 * expires. */
uint64_t kv_expires_ms(uint64_t clock_ms, uint64_t ttl_ms);

/* The content of an item. It is valid until the next write to the store. */
struct kv_item kv_item_at(const struct kv *kv, uint32_t item);

/* Call it before the item at `place` is changed or removed. If the save under way has yet to reach
 * the item, it is handed out now. */
void kv_save_before_change(struct kv *kv, const struct place *place);
