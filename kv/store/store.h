/* The keyspace as a whole: its life cycle, clock, statistics, scans, saving and loading. kv/kv.h
 * explains the terms. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/base/allocator.h"
#include "kv/base/slice.h"
#include "kv/base/slot.h"
#include "kv/store/image.h"

/* One kv_begin() frees at most this many expired keys. */
#define KV_EXPIRE_MAX 256

struct kv; /* opaque */

/* Creates an empty store. `hash_key` (KV_HASH_KEY_SIZE bytes) is drawn at random once for a
 * cluster, and replicated. It keeps clients from choosing keys that collide, and makes a scan's
 * cursor mean the same on every node. */
struct kv *kv_new(const struct kv_allocator *allocator, const uint8_t *hash_key);
void kv_free(struct kv *kv); /* accepts NULL */
/* Frees a store in steps, since a large one takes long. Each call releases about `blocks` (at least
 * 1) of the allocator's blocks. Returns the store, with which the caller may then do nothing else,
 * or NULL when everything is freed. */
struct kv *kv_free_some(struct kv *kv, uint32_t blocks);

/* Each store has KV_DATABASES databases, numbered from 0, and each may have the same keys. kv_new()
 * returns database 0, which stands for all of them in functions about the whole store. This one
 * returns another database of the same store, for kv_scan(). */
const struct kv *kv_database(const struct kv *kv, uint32_t number);
/* kv_stats()'s counts of keys and of keys with an expiry, for one database. */
void kv_count_keys(const struct kv *kv, uint32_t number, uint64_t *keys, uint64_t *expiring);

/* KV_OP_FLUSHDB (kv/op/op.h) empties a large store at once, and puts the old content aside; the same
 * goes for a large collection that is deleted or cut. kv_has_cleared() says whether some of it can be
 * freed now. kv_free_cleared() releases about `blocks` (at least 1) of the allocator's blocks; call
 * it once a turn until nothing is left. Content that is being saved stays until the save ends. */
bool kv_has_cleared(const struct kv *kv);
void kv_free_cleared(struct kv *kv, uint32_t blocks);

/* The work budget, in about nanoseconds: some 17 s (kv/op/work.h). It bounds the data-dependent
 * work of one entry's writes, or of one read; and the fixed work of one request. All nodes must
 * agree on this number. */
#define KV_WORK_MAX (UINT64_C(1) << 34)
/* The work budget that all reads within the transactions of one log entry share (kv/op/work.h). */
#define KV_ENTRY_READ_WORK_MAX (KV_WORK_MAX / 4)

/* Limits on ops, which hold until they are set again. A new store is below feature level 5, and has
 * no limit on replies. */
struct kv_limits {
    /* Whether the log has feature level 5. Below it, writes are not bounded by KV_WORK_MAX, but
     * KV_OP_LINSERT and KV_OP_LREM fail in a long list. */
    bool is_level_5;
    uint64_t reply_max; /* this node refuses a read if its reply may have more bytes */
};
void kv_set_limits(struct kv *kv, const struct kv_limits *limits);

/* The work of all writes since this store was made or loaded, in about nanoseconds (kv/op/work.h).
 * It is the same on every node for the same entries. */
uint64_t kv_work_done(const struct kv *kv);

/* Begins the next entry, which carries the log clock `clock_ms`. If the clock is lower than the one
 * before, it does not change. */
void kv_begin(struct kv *kv, uint64_t clock_ms);

/* Makes the next version greater than `last` (at most KV_VERSION_MAX) and than every version
 * before. A store that continues from an older state needs this, because clients may have seen
 * later versions. */
void kv_skip_versions(struct kv *kv, uint64_t last);

struct kv_value {
    const uint8_t *bytes; /* borrowed until the next kv_begin, kv_apply or kv_free */
    uint32_t size;
    uint64_t version;
    uint64_t expires_ms; /* log clock; 0: never; at most KV_EXPIRES_MS_MAX */
    void *reference;     /* what kv_allocator.keep() returned for the bytes; or NULL */
    enum kv_type type;
    bool is_large; /* the bytes are the root of a large collection (kv/collection/collection.h) */
};

/* Keys that kv_apply() or kv_ask() will look up next, at most KV_PREFETCH_MAX. kv_prefetch() loads
 * what they need from memory into the processor's caches, for all of them at the same time. That
 * makes a group of look-ups two to three times as fast. It is optional. */
struct kv_key {
    const uint8_t *bytes;
    uint32_t size;     /* at most KV_KEY_SIZE_MAX */
    uint32_t database; /* the number of the key's database */
    /* Where the store looks for the key; kv_prefetch() sets it. */
    uint32_t slot;
    uint64_t hash; /* 0: not known yet */
};
#define KV_PREFETCH_MAX 32
void kv_prefetch(const struct kv *kv, struct kv_key *keys, uint32_t count);

/* One step of a scan over a slot. Calls `visit` for each live key in a bounded piece of the slot,
 * and returns the cursor for the next step. Start with 0; when it returns 0, the scan is complete.
 * Every key that exists from the first step to the last is visited at least once, even if the store
 * grows meanwhile. A cursor means the same on every node. */
typedef void kv_visit(void *context, const uint8_t *key, size_t key_size,
                      const struct kv_value *value);
uint64_t kv_scan(const struct kv *kv, uint32_t slot, uint64_t cursor, kv_visit *visit,
                 void *context);

/* The digest of the whole state: all slots, the version counter and the clock. It recomputes only
 * the slots that were written since the last call: 0.2 ms if that is all of them. */
uint64_t kv_digest(struct kv *kv);

struct kv_stats {
    uint64_t keys;         /* includes expired keys that are not yet freed */
    uint64_t expiring;     /* how many of them have an expiry */
    uint64_t users;        /* ACL users (kv/types/acl.h) */
    uint64_t held;         /* the number of keys that store held pops (kv/held.h) */
    uint64_t memory_bytes; /* allocated for keys, values and all structures */
    /* The memory if COPY had shared no pages. A snapshot has each copy whole, so a restart needs
     * this much. */
    uint64_t store_bytes;
    uint64_t cleared_bytes; /* allocated for what kv_free_cleared() will free */
    uint64_t changes_bytes; /* allocated for the change feed; not included in the fields above */
    uint64_t last_version;  /* the highest version ever given */
    uint64_t clock_ms;      /* the last applied log clock */
};
void kv_stats(const struct kv *kv, struct kv_stats *stats); /* O(1) */

/* The earliest expiry of any key, in the log clock, expired keys included; 0: no key expires. */
uint64_t kv_next_expiry_ms(const struct kv *kv);
/* Whether there are expired keys to free. If so, the leader appends another clock entry. */
bool kv_has_expired(const struct kv *kv);

/* Saving hands out all items as they are at one moment, in slices, while the store goes on being
 * written. It copies only those pages of large collections that are changed meanwhile. Replies and
 * digests are the same as without a save.
 *
 *     kv_save_start(kv, write_item, file, &image);      the moment
 *     while (kv_save_step(kv, 65536))                   a slice a turn
 *         …                                             kv_begin, kv_apply: as usual
 *
 * Each item of that moment is handed out exactly once, as it was then; so are expired keys that are
 * not yet freed. kv_save_step() hands out most of them. If an item is about to change before its
 * turn, the kv_apply() or kv_begin() that changes it hands it out first. The order of the items has
 * no meaning, except that the parts of a large collection follow its own item, in their order
 * (kv/store/image.h).
 *
 * The store calls `save` until the save ends. `save` must not call the store, and may use an item's
 * bytes only until it returns. */
typedef void kv_save_item(void *context, const struct kv_item *item);

/* Begins a save; none may be in progress. Describes what is being saved in `image`. Hands out nothing
 * yet. */
void kv_save_start(struct kv *kv, kv_save_item *save, void *context, struct kv_image *image);

/* Hands out more items, until their encoded size reaches `bytes` or a bounded number of buckets was
 * searched. A bucket of the hash table is always handed out whole, so there may be a few items
 * more. Returns false when all items have been handed out, which ends the save. A save must be
 * in progress. */
bool kv_save_step(struct kv *kv, size_t bytes);

/* Cancels the save; harmless if none is in progress. kv_free() does the same. */
void kv_save_stop(struct kv *kv);
bool kv_is_saving(const struct kv *kv);

/* Loading builds a store that equals the saved one. From then on the same ops give the same
 * results, digests and versions, and keys expire in the same order. Only the sizes in bytes and the
 * bounds of kv_op_cost() may be lower, and scans may be divided into different steps, since these
 * depend on the past of a store. A cursor of one store is valid in the other.
 *
 *     kv = kv_load_start(&allocator, hash_key, &image);
 *     kv_load_item(kv, &item)                           for each, in any order; parts as saved
 *     kv_load_end(kv)                                   true: it is that store
 *
 * Images and items need not be trusted. Until kv_load_end() has returned true, only these
 * functions, kv_stats() and kv_free() may be called on the store. `hash_key` is the key of the
 * saved store. */
struct kv *kv_load_start(const struct kv_allocator *allocator, const uint8_t *hash_key,
                         const struct kv_image *image);

/* Returns false, and does nothing, if the image cannot contain the item: if the item is
 * not valid (kv/store/image.h), if its version is later than the image's, or if there are too many items.
 * Also returns false if the store has no room for the item; the saved store had. */
bool kv_load_item(struct kv *kv, const struct kv_item *item);

/* After the last part of a large sorted set is loaded, its by-name index is still to be built. This
 * builds a slice of it, and returns how many bytes it has moved; 0: nothing is left. kv_load_item()
 * and kv_load_end() finish it. */
size_t kv_load_rest(struct kv *kv);

/* Whether the image is valid, and the number of keys and the digest match it. They do not match
 * if a key came twice. If it returns false, the store can only be freed. */
bool kv_load_end(struct kv *kv);
