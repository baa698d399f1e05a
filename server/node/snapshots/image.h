/* The replicated state in a snapshot, and how it is saved and loaded. Both work in small steps, so
 * that no client waits for them.
 *
 *     header   the cluster's identity and members, the checksums of the store, and how the
 *              terms of the log began (struct node_image)
 *     content  the items, one after the other: head (kv.h), key, value
 *
 * These functions work without a node. */
#pragma once

#include "kv/kv.h"
#include "kv/store/image.h"
#include "server/base/error.h"
#include "server/base/steps.h"
#include "server/entry.h"
#include "server/node/members.h"
#include "server/storage/snapshots/snapshot.h"
#include "server/storage/storage.h"

/* Allocates the store's memory from the system. */
extern const struct kv_allocator node_store_allocator;
/* The same for a node's own store, which may be large. The store can keep large values without
 * copying them: during kv_apply(), `source` tells which buffer they are in. */
#define STORE_READY_MAX 16u
struct store_source {
    struct os *os;
    struct steps steps;    /* how the store breathes */
    struct shared *shared; /* the buffer; NULL: values must be copied */
    size_t size;
    /* While an entry is applied: called once when the entry has taken more than `room` bytes, and before
     * the process aborts because an allocation has failed. Otherwise NULL. */
    void (*on_shortage)(void *owner, bool has_failed);
    void *owner;
    int64_t room;
    /* Addresses of larger blocks that were freed last. malloc() often returns them again, and their
     * pages are still there. */
    uintptr_t ready[STORE_READY_MAX];
    uint32_t ready_last;
};
struct kv_allocator node_store_allocator_from(struct store_source *source);
/* For a draft: it breathes too, and keeps no buffers. */
struct kv_allocator node_overlay_allocator(struct store_source *source);

#define NODE_IMAGE_VERSION_MIN 2
#define NODE_IMAGE_VERSION_UNIX 3
#define NODE_IMAGE_VERSION 4
#define NODE_IMAGE_SIZE_MAX \
    (8 + KV_IMAGE_SIZE + CLUSTER_IDENTITY_SIZE + 8 + MEMBERS_SIZE_MAX + 8 + 16)

struct node_image {
    struct cluster_identity identity;
    /* index of the entry that has `members`: from 1 to the snapshot's index */
    uint64_t members_index;
    struct members members;  /* in force at the end of the snapshot */
    struct kv_image store;   /* from a version that has no last change: the last possible one */
    struct node_terms terms; /* up to the end of the snapshot */
};

/* Writes everything except the terms, which a snapshot stores apart. Returns how many bytes, at
 * most NODE_IMAGE_SIZE_MAX. */
size_t node_image_encode(uint8_t *bytes, const struct node_image *image);
/* Reads the same. Returns false and leaves `image` unchanged if the bytes are malformed or have
 * another version. */
bool node_image_decode(const uint8_t *bytes, size_t size, struct node_image *image);

/* Reads the image in a snapshot's header, with the terms. Returns 0, or -errno with advice in
 * `error`. */
int node_image_read(const struct storage_snapshot *header, struct node_image *image,
                    struct error *error);

/* -- Saving ------------------------------------------------------------------------------------ */

struct image_saver {
    struct kv *kv;
    struct storage *storage;
    int code;       /* the first error of the disk, which ends the snapshot */
    uint64_t saved; /* bytes of items saved so far */
    bool has_all;   /* the store has passed on all items */
    /* If the last item's value is in a shared buffer, it is written step by step: the buffer, and
     * what is still to be written. */
    struct shared *shared;
    const uint8_t *rest;
    size_t rest_size;
};

/* Begins to save `kv` as it is now. `pos`: the last applied entry. `image`: the identity and
 * members there; its `store` is ignored and made from `kv`. Returns 0, or -errno with `error` set;
 * then nothing has begun. */
int image_save_start(struct image_saver *saver, struct kv *kv, struct storage *storage,
                     const struct storage_base *pos, const struct node_image *image,
                     struct error *error);
/* Saves about `bytes` more. Returns 1: there is more to do; 0: the storage has everything and
 * completes the file (snapshot_save_poll); negative: it has failed (-errno; snapshot_save_error):
 * call image_save_stop(). */
int image_save_step(struct image_saver *saver, size_t bytes);
/* Does nothing if no snapshot is being saved. */
void image_save_stop(struct image_saver *saver);

/* -- Loading ----------------------------------------------------------------------------------- */

struct image_loader; /* opaque */

/* Begins to load the snapshot of `reader` into a new store. The loader owns the reader from now on.
 * Returns NULL with `error` set if the header is not valid. */
struct image_loader *image_load_new(struct snapshot_reader *reader,
                                    const struct storage_snapshot *header,
                                    const struct kv_allocator *allocator, struct error *error);
/* Loads about `bytes` more. Returns 1: there is more to do; 0: the store is complete and equals the
 * saved one; negative: it does not (-errno, `error` set). -EBADMSG: the file is damaged;
 * -EPROTONOSUPPORT: it is intact, but a newer version or a bug wrote it. */
int image_load_step(struct image_loader *loader, size_t bytes, struct error *error);
/* Loads everything; blocks. `on_progress` is told how many of `of` bytes are loaded; it may be
 * NULL. */
int image_load_all(struct image_loader *loader, uint64_t of,
                   void (*on_progress)(void *context, uint64_t bytes, uint64_t of), void *context,
                   struct error *error);
/* How many bytes of content were loaded so far. */
uint64_t image_load_progress(const struct image_loader *loader);
/* The header; valid until the loader is freed. */
const struct node_image *image_load_header(const struct image_loader *loader);
/* Returns the complete store, which the caller owns from now on. Call it once. */
struct kv *image_load_take(struct image_loader *loader);
void image_load_free(struct image_loader *loader); /* accepts NULL */
