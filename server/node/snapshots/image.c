#include "server/node/snapshots/image.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"

/* -- Memory of the store ----------------------------------------------------------------------- */

/* Applying an entry cannot fail, or replicas would differ. Limits are checked before a command
 * enters the log, and a node that runs out of memory stops. `source` may be NULL. */
static _Noreturn void run_out(const struct store_source *source)
{
    if (source != NULL && source->on_shortage != NULL)
        source->on_shortage(source->owner, true);
    abort();
}

static void count_taken(struct store_source *source, size_t size)
{
    source->room -= (int64_t)size;
    if (source->room >= 0 || source->on_shortage == NULL)
        return;
    source->on_shortage(source->owner, false);
    source->room = INT64_MAX / 2; /* once is enough */
}

static void *store_alloc(void *context, size_t size)
{
    void *memory = malloc(size);
    if (memory == NULL)
        run_out(context);
    return memory;
}

static void *store_resize(void *context, void *memory, size_t size, size_t new_size)
{
    (void)size;
    void *resized = realloc(memory, new_size);
    if (resized == NULL)
        run_out(context);
    return resized;
}

static void store_release(void *context, void *memory, size_t size)
{
    (void)context;
    (void)size;
    free(memory);
}

const struct kv_allocator node_store_allocator = { .alloc = store_alloc,
                                                   .resize = store_resize,
                                                   .release = store_release };

/* Keeps the buffer that a value is in, so that the store need not copy the value. Only if the value
 * is at least half of the buffer, since all of it stays in memory. Values that a call has computed
 * are in other memory. */
static void *store_keep(void *context, const uint8_t *bytes, size_t size)
{
    const struct store_source *source = context;
    if (source->shared == NULL || size < source->size / 2 || size > source->size)
        return NULL;
    const uintptr_t begin = (uintptr_t)source->shared->bytes, at = (uintptr_t)bytes;
    if (at < begin || at - begin > source->size - size)
        return NULL;
    return shared_hold(source->shared);
}

static void store_let_go(void *context, void *reference)
{
    (void)context;
    shared_drop(reference);
}

/* Larger blocks get their pages from the kernel at once. Most are chunks for items (kv/base/slab.h),
 * which are filled one after the other. */
#define PREFAULT_BYTES_MIN (16u * 1024)

static bool is_ready(struct store_source *source, const void *memory)
{
    for (uint32_t i = 0; i < STORE_READY_MAX; i++)
        if (source->ready[i] == (uintptr_t)memory) {
            source->ready[i] = 0;
            return true;
        }
    return false;
}

static void *store_alloc_ready(void *context, size_t size)
{
    struct store_source *source = context;
    void *memory = store_alloc(source, size);
    if (size < PREFAULT_BYTES_MIN)
        return memory;
    count_taken(source, size);
    /* Steps count all the same: where malloc() puts a block must not change a simulated run. */
    const bool has_pages = is_ready(source, memory) && size <= STEPS_PIECE_BYTES;
    for (size_t at = 0, piece; at < size; at += piece) {
        piece = steps_piece(&source->steps, size - at);
        if (!has_pages)
            os_prefault(source->os, (uint8_t *)memory + at, piece);
    }
    return memory;
}

static void store_release_ready(void *context, void *memory, size_t size)
{
    struct store_source *source = context;
    if (size >= PREFAULT_BYTES_MIN) {
        source->ready[source->ready_last++ % STORE_READY_MAX] = (uintptr_t)memory;
        source->room += (int64_t)size;
    }
    free(memory);
}

static void store_breathe(void *context)
{
    const struct store_source *source = context;

    source->steps.breathe(source->steps.context);
}

struct kv_allocator node_overlay_allocator(struct store_source *source)
{
    struct kv_allocator allocator = node_store_allocator;
    allocator.breathe = source->steps.breathe != NULL ? store_breathe : NULL;
    allocator.breath_steps = source->steps.period;
    allocator.context = source;
    return allocator;
}

struct kv_allocator node_store_allocator_from(struct store_source *source)
{
    struct kv_allocator allocator = node_overlay_allocator(source);
    allocator.alloc = store_alloc_ready;
    allocator.release = store_release_ready;
    allocator.keep = store_keep;
    allocator.unreference = store_let_go;
    allocator.kept_bytes_min = KV_KEPT_BYTES_MIN;
    return allocator;
}

/* -- The header -------------------------------------------------------------------------------- */

/* The header of a snapshot:
 *
 *     offset size
 *     0      4    version: 2; 3 if the cluster's feature level allows calls in the log; 4 if it
 *                 allows databases other than 0
 *     4      4    size of the member list
 *     8      32   checksums and counters of the store (kv/store/image.h)
 *     40     40   identity of the cluster (entry.h)
 *     80     8    index of the entry that has the member list
 *     88     …    members in force (members.h)
 *     …      8    versions 3 and 4: Unix time minus the log clock, ms (kv/store/image.h)
 *     …      16   version 4: the last change: its entry, and its place there (kv/store/change_feed.h) */
enum {
    AT_VERSION = 0,
    AT_MEMBERS_SIZE = 4,
    AT_STORE = 8,
    AT_IDENTITY = AT_STORE + KV_IMAGE_SIZE,
    AT_LEVEL = AT_IDENTITY + ENTRY_CLUSTER_ID_SIZE + ENTRY_HASH_KEY_SIZE,
    AT_MEMBERS_INDEX = AT_IDENTITY + CLUSTER_IDENTITY_SIZE,
    AT_MEMBERS = AT_MEMBERS_INDEX + 8,
};
_Static_assert(AT_MEMBERS == 88 && AT_MEMBERS + MEMBERS_SIZE_MAX + 24 == NODE_IMAGE_SIZE_MAX,
               "the table above");
_Static_assert(NODE_IMAGE_SIZE_MAX <= STORAGE_SNAPSHOT_META_MAX, "a snapshot holds any header");

/* What follows the members. */
static size_t rest_size(uint32_t version)
{
    return version == NODE_IMAGE_VERSION_MIN ? 0 : version == NODE_IMAGE_VERSION_UNIX ? 8 : 24;
}

static uint32_t version_of(const struct cluster_identity *identity)
{
    if (identity->feature_level < ENTRY_LEVEL_OPS)
        return NODE_IMAGE_VERSION_MIN;
    return identity->feature_level < ENTRY_LEVEL_DATABASES ? NODE_IMAGE_VERSION_UNIX
                                                           : NODE_IMAGE_VERSION;
}

size_t node_image_encode(uint8_t *bytes, const struct node_image *image)
{
    uint32_t version = version_of(&image->identity);
    size_t members_size = members_encode(bytes + AT_MEMBERS, &image->members);
    size_t size = AT_MEMBERS + members_size;

    assert(image->members_index >= 1);
    store_u32(bytes + AT_VERSION, version);
    store_u32(bytes + AT_MEMBERS_SIZE, (uint32_t)members_size);
    kv_image_encode(&image->store, bytes + AT_STORE);
    cluster_identity_encode(&image->identity, bytes + AT_IDENTITY);
    store_u64(bytes + AT_MEMBERS_INDEX, image->members_index);
    if (version >= NODE_IMAGE_VERSION_UNIX)
        store_u64(bytes + size, (uint64_t)image->store.unix_ms);
    if (version == NODE_IMAGE_VERSION) {
        store_u64(bytes + size + 8, image->store.last_change.entry);
        store_u64(bytes + size + 16, image->store.last_change.place);
    }
    return size + rest_size(version);
}

bool node_image_decode(const uint8_t *bytes, size_t size, struct node_image *image)
{
    struct node_image found = { 0 };

    if (size < AT_MEMBERS || !kv_image_decode(bytes + AT_STORE, &found.store) ||
        !cluster_identity_decode(bytes + AT_IDENTITY, &found.identity))
        return false;
    uint32_t version = load_u32(bytes + AT_VERSION);
    size_t members_size = load_u32(bytes + AT_MEMBERS_SIZE);
    found.members_index = load_u64(bytes + AT_MEMBERS_INDEX);
    if (version != version_of(&found.identity) || found.members_index == 0 ||
        size - AT_MEMBERS != members_size + rest_size(version) ||
        !members_decode(bytes + AT_MEMBERS, members_size, &found.members))
        return false;
    const uint8_t *rest = bytes + AT_MEMBERS + members_size;
    if (version >= NODE_IMAGE_VERSION_UNIX)
        found.store.unix_ms = (int64_t)load_u64(rest);
    if (version == NODE_IMAGE_VERSION)
        found.store.last_change = (struct kv_change_id){ load_u64(rest + 8), load_u64(rest + 16) };
    *image = found;
    return true;
}

int node_image_read(const struct storage_snapshot *header, struct node_image *image,
                    struct error *error)
{
    if (header->meta_size >= 4 && load_u32(header->meta) < NODE_IMAGE_VERSION_MIN)
        return error_set(error, -EPROTONOSUPPORT,
                         "snapshot %" PRIu64 ": its header is of version %" PRIu32
                         ", which was never released, and this program knows version %d: begin "
                         "the cluster anew, with empty data directories",
                         header->index, load_u32(header->meta), NODE_IMAGE_VERSION_MIN);
    uint32_t level = header->meta_size < AT_MEMBERS ? 0 : load_u32(header->meta + AT_LEVEL);
    if (level > ENTRY_LEVEL_KNOWN)
        return error_set(error, -EPROTONOSUPPORT,
                         "snapshot %" PRIu64 ": the cluster's feature level is %" PRIu32
                         ", and this version knows %d: upgrade",
                         header->index, level, ENTRY_LEVEL_KNOWN);
    if (!node_image_decode(header->meta, header->meta_size, image))
        return error_set(error, -EBADMSG,
                         "snapshot %" PRIu64 ": its header is not a raftkv header (%" PRIu32
                         " bytes): it was written by a newer version, or by another program",
                         header->index, header->meta_size);
    if (image->members_index > header->index)
        return error_set(error, -EBADMSG,
                         "snapshot %" PRIu64 ": its header has the members of entry %" PRIu64
                         ", which is after its end: a bug wrote it like this",
                         header->index, image->members_index);
    if (load_u32(header->meta) < NODE_IMAGE_VERSION)
        image->store.last_change = (struct kv_change_id){ header->index, UINT64_MAX };
    if (image->store.last_change.entry > header->index)
        return error_set(error, -EBADMSG,
                         "snapshot %" PRIu64 ": its header has a change by entry %" PRIu64
                         ", which is after its end: a bug wrote it like this",
                         header->index, image->store.last_change.entry);
    if (header->terms == NULL || !node_terms_decode(header->terms, &image->terms))
        node_terms_reset(&image->terms, header->index, header->term);
    return 0;
}

/* -- Saving ------------------------------------------------------------------------------------ */

static void save_rest(struct image_saver *saver, size_t bytes_max)
{
    size_t size = saver->rest_size < bytes_max ? saver->rest_size : bytes_max;

    if (size == 0)
        return;
    saver->code = snapshot_save_put(saver->storage, saver->rest, size);
    saver->rest += size;
    saver->rest_size -= size;
    if (saver->rest_size > 0)
        return;
    shared_drop(saver->shared);
    saver->shared = NULL;
}

/* The store calls this for each item, even in the middle of a write that cannot fail. So errors are
 * kept for the next step. */
static void save_item(void *context, const struct kv_item *item)
{
    struct image_saver *saver = context;
    uint8_t head[KV_ITEM_HEAD_SIZE];

    if (saver->code == 0)
        save_rest(saver, SIZE_MAX); /* the rest of the previous item comes first */
    if (saver->code < 0)
        return;
    saver->saved += sizeof head + item->key_size + (uint64_t)item->value_size;
    kv_item_head_encode(item, head);
    saver->code = snapshot_save_put(saver->storage, head, sizeof head);
    if (saver->code == 0)
        saver->code = snapshot_save_put(saver->storage, item->key, item->key_size);
    if (saver->code < 0)
        return;
    if (item->reference == NULL) {
        saver->code = snapshot_save_put(saver->storage, item->value, item->value_size);
        return;
    }
    saver->shared = shared_hold(item->reference);
    saver->rest = item->value;
    saver->rest_size = item->value_size;
}

int image_save_start(struct image_saver *saver, struct kv *kv, struct storage *storage,
                     const struct storage_base *pos, const struct node_image *image,
                     struct error *error)
{
    struct node_image whole = *image;
    uint8_t meta[NODE_IMAGE_SIZE_MAX], terms[STORAGE_SNAPSHOT_TERMS_SIZE];
    struct storage_snapshot header = {
        .index = pos->index,
        .term = pos->term,
        .chain = pos->chain,
        .clock_ms = pos->clock_ms,
        .meta = meta,
        .terms = terms,
    };

    assert(image->members_index <= pos->index);
    *saver = (struct image_saver){ .kv = kv, .storage = storage };
    kv_save_start(kv, save_item, saver, &whole.store);
    header.meta_size = (uint32_t)node_image_encode(meta, &whole);
    node_terms_cut(&whole.terms, pos->index);
    node_terms_encode(&whole.terms, terms);
    int code = snapshot_save_start(storage, &header, error);
    if (code < 0)
        kv_save_stop(kv);
    return code;
}

int image_save_step(struct image_saver *saver, size_t bytes)
{
    if (saver->code == 0 && saver->rest_size > 0)
        save_rest(saver, bytes);
    else if (saver->code == 0 && !saver->has_all)
        saver->has_all = !kv_save_step(saver->kv, bytes);
    bool more = !saver->has_all || saver->rest_size > 0;
    if (saver->code == 0 && !more)
        saver->code = snapshot_save_end(saver->storage);
    return saver->code < 0 ? saver->code : more;
}

void image_save_stop(struct image_saver *saver)
{
    if (saver->kv == NULL)
        return;
    kv_save_stop(saver->kv);
    snapshot_save_abort(saver->storage);
    shared_drop(saver->shared);
    saver->shared = NULL;
    saver->kv = NULL;
}

/* -- Loading ----------------------------------------------------------------------------------- */

/* How much is read ahead of the items. */
#define WINDOW_BYTES (64 * 1024)

struct image_loader {
    struct snapshot_reader *reader;
    struct kv *kv;
    struct node_image image;
    uint8_t *bytes; /* `from` to `to`: content that is read and not yet loaded */
    size_t from, to, capacity;
    bool at_end;
    uint64_t loaded;
    struct steps steps; /* those of the allocator */
};

struct image_loader *image_load_new(struct snapshot_reader *reader,
                                    const struct storage_snapshot *header,
                                    const struct kv_allocator *allocator, struct error *error)
{
    struct image_loader *loader = calloc(1, sizeof *loader);
    if (loader == NULL)
        abort();
    loader->reader = reader;
    loader->steps = (struct steps){ .breathe = allocator->breathe,
                                    .context = allocator->context,
                                    .period = allocator->breath_steps };
    if (node_image_read(header, &loader->image, error) < 0) {
        image_load_free(loader);
        return NULL;
    }
    loader->kv = kv_load_start(allocator, loader->image.identity.hash_key, &loader->image.store);
    return loader;
}

/* Makes room for `wanted` contiguous bytes, with the existing ones moved to the front. */
static void make_room(struct image_loader *loader, size_t wanted)
{
    if (loader->from > 0)
        memmove(loader->bytes, loader->bytes + loader->from, loader->to - loader->from);
    loader->to -= loader->from;
    loader->from = 0;
    if (wanted <= loader->capacity)
        return;
    uint8_t *bytes = realloc(loader->bytes, wanted);
    if (bytes == NULL)
        abort();
    loader->bytes = bytes;
    loader->capacity = wanted;
}

/* Reads until `wanted` contiguous bytes are there. Returns 1; 0: the content ends before; or
 * negative: it cannot be read. Memory grows with the bytes that were read, not with the sizes that
 * the file claims. */
static int want(struct image_loader *loader, size_t wanted, struct error *error)
{
    while (loader->to - loader->from < wanted && !loader->at_end) {
        size_t have = loader->to - loader->from;
        size_t room = have + WINDOW_BYTES;
        make_room(loader, room > 2 * have ? room : 2 * have);
        ptrdiff_t count =
            snapshot_read(loader->reader, loader->bytes + loader->to,
                          steps_piece(&loader->steps, loader->capacity - loader->to), error);
        if (count < 0)
            return (int)count;
        loader->at_end = count == 0;
        loader->to += (size_t)count;
    }
    return loader->to - loader->from >= wanted;
}

static int refuse(const struct image_loader *loader, const char *why, struct error *error)
{
    return error_set(error, -EPROTONOSUPPORT,
                     "the snapshot's content, offset %" PRIu64
                     ": %s. Its checksums are right, so a newer version or a bug wrote it like "
                     "this. Start the program that wrote it, or replace this node",
                     loader->loaded, why);
}

/* Loads the next item. Returns 1; 0: there is none left; or negative: an error. */
static int load_item(struct image_loader *loader, struct error *error)
{
    struct kv_item item;
    int code = want(loader, KV_ITEM_HEAD_SIZE, error);

    if (code < 0 || (code == 0 && loader->from == loader->to))
        return code;
    if (code == 0)
        return refuse(loader, "half an item at the end", error);
    if (!kv_item_head_decode(loader->bytes + loader->from, &item))
        return refuse(loader, "an item with an impossible size or version", error);
    size_t size = KV_ITEM_HEAD_SIZE + (size_t)item.key_size + item.value_size;
    code = want(loader, size, error);
    if (code < 0)
        return code;
    if (code == 0)
        return refuse(loader, "half an item at the end", error);
    item.key = loader->bytes + loader->from + KV_ITEM_HEAD_SIZE;
    item.value = item.key + item.key_size;
    if (!kv_load_item(loader->kv, &item))
        return refuse(loader, "an item that contradicts the header", error);
    loader->from += size;
    loader->loaded += size;
    return 1;
}

int image_load_step(struct image_loader *loader, size_t bytes, struct error *error)
{
    uint64_t end = loader->loaded + bytes;
    int code = 1;

    while (code == 1 && loader->loaded < end) {
        const size_t moved = kv_load_rest(loader->kv);
        end -= moved < end ? moved : end;
        if (moved == 0)
            code = load_item(loader, error);
    }
    if (code == 0 && !kv_load_end(loader->kv))
        return refuse(loader, "the items do not match the checksum in the header", error);
    return code;
}

#define LOAD_STEP_BYTES (4u << 20)

int image_load_all(struct image_loader *loader, uint64_t of,
                   void (*on_progress)(void *context, uint64_t bytes, uint64_t of), void *context,
                   struct error *error)
{
    int code = 1;

    while (code > 0) {
        code = image_load_step(loader, LOAD_STEP_BYTES, error);
        if (on_progress != NULL)
            on_progress(context, loader->loaded, of);
    }
    return code;
}

uint64_t image_load_progress(const struct image_loader *loader)
{
    return loader->loaded;
}

const struct node_image *image_load_header(const struct image_loader *loader)
{
    return &loader->image;
}

struct kv *image_load_take(struct image_loader *loader)
{
    struct kv *kv = loader->kv;

    loader->kv = NULL;
    return kv;
}

void image_load_free(struct image_loader *loader)
{
    if (loader == NULL)
        return;
    kv_free(loader->kv);
    snapshot_close(loader->reader);
    free(loader->bytes);
    free(loader);
}
