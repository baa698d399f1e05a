/* Begins a new cluster with the data of one node, after most other nodes are lost: reads its
 * snapshot, applies its log, and saves the result as the first snapshot of the new cluster.
 *
 * Raft needs a majority to know which entries have committed. A single node cannot know, so all its
 * entries count. They include every acknowledged entry that reached this node. Some were perhaps
 * never acknowledged: their clients were told that the outcome is unknown, or nothing.
 *
 * The new cluster has another id, so nodes of the old and the new cluster refuse each other's
 * connections. And it has another data directory: if something goes wrong, the old one is unchanged
 * and can be used again. */
#include "server/node/survivor.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/node/apply.h"
#include "server/node/load_state.h"
#include "server/node/state.h"
#include "server/storage/identity.h"

#define STEP_BYTES (4u << 20)

struct survivor {
    const char *folder;
    struct node *node; /* this node never runs: it holds the storage, and then the state */
    struct identity identity;
    struct storage_recovered found;
    uint64_t keys; /* number of keys in the snapshot */
    struct members members;
};

/* -- Reading the data directory ---------------------------------------------------------------- */

/* Reads the members and the number of keys from the snapshot's header. */
static int read_header(struct survivor *survivor, struct error *error)
{
    struct storage_snapshot header;
    struct node_image image;

    if (survivor->found.snapshot.index == 0)
        return 0;
    struct snapshot_reader *reader =
        snapshot_open(survivor->node->storage, SNAPSHOT_NEWEST, &header, error);
    if (reader == NULL)
        return error->code;
    int code = node_image_read(&header, &image, error);
    snapshot_close(reader);
    if (code == 0) {
        survivor->keys = image.store.keys;
        survivor->members = image.members;
    }
    return code;
}

/* Takes a newer member list from the log, if it has one. */
static int read_members(struct survivor *survivor, struct error *error)
{
    uint64_t index = survivor->found.members_index[0];
    struct entry entry;

    if (index <= survivor->found.snapshot.index)
        return 0;
    int code = storage_entry(survivor->node->storage, index, &entry, error);
    if (code == 0)
        /* cannot fail: storage_open_to_read() has parsed this entry */
        (void)entry_members(&entry, &survivor->members);
    return code;
}

struct survivor *survivor_open(struct os *os, const char *folder,
                               const struct node_listener *listener, struct error *error)
{
    const struct storage_options options = { .path = folder,
                                             .on_progress = listener->on_progress,
                                             .progress_context = listener->context };
    struct survivor *survivor = calloc(1, sizeof *survivor);
    struct node *node = calloc(1, sizeof *node);
    if (survivor == NULL || node == NULL)
        abort();
    node->os = node->store_source.os = os;
    node_pending_init(&node->pending);
    survivor->node = node;
    survivor->folder = folder;
    node->storage =
        storage_open_to_read(os, &options, &survivor->identity, &survivor->found, error);
    int code = node->storage == NULL ? error->code : read_header(survivor, error);
    if (code == 0)
        code = read_members(survivor, error);
    if (code == 0)
        return survivor;
    survivor_close(survivor);
    return NULL;
}

void survivor_close(struct survivor *survivor)
{
    if (survivor == NULL)
        return;
    storage_close(survivor->node->storage);
    kv_free(survivor->node->kv);
    free(survivor->node);
    free(survivor->found.runs);
    free(survivor);
}

/* -- Describing the data ----------------------------------------------------------------------- */

static void say(const struct node_listener *listener, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void say(const struct node_listener *listener, const char *format, ...)
{
    char line[ERROR_TEXT_MAX];
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    listener->on_line(listener->context, line);
}

static void tell_keys(const struct survivor *survivor, const struct node_listener *listener)
{
    uint64_t index = survivor->found.snapshot.index;

    if (index != 0)
        say(listener,
            "  keys and users: %" PRIu64 " after entry %" PRIu64 "; entries since then: %" PRIu64,
            survivor->keys, index, survivor->found.last_index - index);
}

void survivor_tell(const struct survivor *survivor, const struct node_listener *listener)
{
    const struct storage_recovered *found = &survivor->found;
    const struct raft_pos last = storage_last(found);
    char voters[NODE_IDS_MAX], others[NODE_IDS_MAX];

    node_list_ids(&survivor->members, true, voters, sizeof voters);
    node_list_ids(&survivor->members, false, others, sizeof others);
    say(listener, "%s: node %" PRIu32 " of cluster '%s'", survivor->folder, survivor->identity.node,
        survivor->identity.cluster);
    say(listener, "  last entry: term %" PRIu64 ", index %" PRIu64, last.term, last.index);
    say(listener, "  voters: %s%s%s", voters, others[0] != '\0' ? "; other members: " : "", others);
    tell_keys(survivor, listener);
    if (found->damage[0] != '\0')
        say(listener, "  damaged: %s", found->damage);
    if (found->skipped[0] != '\0')
        say(listener, "  damaged: %s", found->skipped);
    if (found->dropped[0] != '\0')
        say(listener, "  left out: %s", found->dropped);
}

const char *survivor_folder(const struct survivor *survivor)
{
    return survivor->folder;
}

uint32_t survivor_id(const struct survivor *survivor)
{
    return survivor->identity.node;
}

bool survivor_is_of_cluster(const struct survivor *survivor, const struct survivor *other)
{
    static const uint8_t unknown[ENTRY_CLUSTER_ID_SIZE];
    const uint8_t *id = survivor->found.cluster_id, *other_id = other->found.cluster_id;

    if (memcmp(id, unknown, sizeof unknown) == 0 || memcmp(other_id, unknown, sizeof unknown) == 0)
        return strcmp(survivor->identity.cluster, other->identity.cluster) == 0;
    return memcmp(id, other_id, sizeof unknown) == 0;
}

bool survivor_is_ahead(const struct survivor *survivor, const struct survivor *other)
{
    return raft_pos_before(storage_last(&other->found), storage_last(&survivor->found));
}

/* -- Loading the state ------------------------------------------------------------------------- */

static int load_snapshot(struct node *node, const struct node_listener *listener,
                         struct error *error)
{
    struct storage_snapshot header;
    struct snapshot_reader *reader = snapshot_open(node->storage, SNAPSHOT_NEWEST, &header, error);

    if (reader == NULL)
        return error->code;
    const struct kv_allocator allocator = node_store_allocator_from(&node->store_source);
    struct image_loader *loader = image_load_new(reader, &header, &allocator, error);
    if (loader == NULL)
        return error->code;
    int code =
        image_load_all(loader, header.bytes, listener->on_progress, listener->context, error);
    if (code == 0) {
        const struct node_image image = *image_load_header(loader);
        node_replace_state(node, image_load_take(loader), &image, header.index);
    }
    image_load_free(loader);
    return code;
}

/* Applies the log as if all its entries had committed. */
static int apply_log(struct node *node, uint64_t last_index, const struct node_listener *listener,
                     struct error *error)
{
    uint64_t first = node->applied_index + 1;
    uint64_t of = storage_span(node->storage, first, last_index);

    node->failure = error;
    node->logger = (struct logger){ .os = node->os, .level = LOGGER_WARN };
    node->raft.commit_index = last_index;
    while (node->phase != NODE_FAILED && node->applied_index < last_index) {
        node->now_ns = os_now_ns(node->os);
        (void)node_apply(node);
        listener->on_progress(listener->context,
                              storage_span(node->storage, first, node->applied_index), of);
    }
    return node->phase == NODE_FAILED ? error->code : 0;
}

static int read_state(struct survivor *survivor, const struct node_listener *listener,
                      struct error *error)
{
    struct node *node = survivor->node;
    int code = 0;

    if (survivor->found.snapshot.index != 0)
        code = load_snapshot(node, listener, error);
    if (code == 0)
        code = apply_log(node, survivor->found.last_index, listener, error);
    return code;
}

/* -- The new cluster --------------------------------------------------------------------------- */

int survivor_check(const struct survivor *survivor, struct os *os, const struct config *config,
                   struct error *error)
{
    uint32_t id = survivor->identity.node;
    const struct storage_options options = node_storage_options(config, id);

    if (survivor->found.last_index == 0)
        return error_set(error, -ENOENT, "'%s' holds no data", survivor->folder);
    if (config_find(config, id) == NULL)
        return error_set(error, -EINVAL,
                         "%s: Servers: no server has the Id %" PRIu32
                         ", with which the new cluster begins",
                         config->file, id);
    int used = storage_is_used(os, &options, error);
    if (used > 0)
        return error_set(error, -EEXIST,
                         "the data directory '%s/%" PRIu32
                         "' is in use, and stays as it is: give the new cluster another Path in %s",
                         config->path, id, config->file);
    return used;
}

struct beginning {
    struct node *node;
    const struct node_listener *listener;
    struct storage_base pos;
    struct node_image image;
};

static int save_state(void *context, struct storage *storage, struct error *error)
{
    const struct beginning *beginning = context;
    const struct node_listener *listener = beginning->listener;
    struct image_saver saver;
    int code = image_save_start(&saver, beginning->node->kv, storage, &beginning->pos,
                                &beginning->image, error);

    if (code < 0)
        return code;
    do {
        code = image_save_step(&saver, STEP_BYTES);
        listener->on_progress(listener->context, saver.saved, 0);
    } while (code > 0);
    if (code < 0) {
        (void)snapshot_save_error(storage, error);
        image_save_stop(&saver);
    }
    return code;
}

/* The position of the last entry in the state. */
static struct storage_base end_of(const struct survivor *survivor)
{
    const struct node *node = survivor->node;
    const struct raft_pos last = storage_last(&survivor->found);
    struct kv_stats stats;

    kv_stats(node->kv, &stats);
    return (struct storage_base){ .index = last.index,
                                  .term = last.term,
                                  .chain = storage_chain(node->storage, last.index),
                                  .clock_ms = stats.clock_ms };
}

int survivor_begin(struct survivor *survivor, struct os *os, const struct config *config,
                   const struct node_listener *listener, struct error *error)
{
    struct node *node = survivor->node;
    struct beginning beginning = { .node = node, .listener = listener };
    struct storage_backup backup = { .save = save_state, .context = &beginning };
    struct storage_options options = node_storage_options(config, survivor->identity.node);
    struct storage_snapshot header = { 0 };

    options.on_progress = listener->on_progress;
    options.progress_context = listener->context;
    node->config = config;
    node->self = config_find(config, survivor->identity.node);
    int code = survivor_check(survivor, os, config, error);
    if (code == 0)
        code = read_state(survivor, listener, error);
    if (code < 0)
        return code;
    beginning.pos = end_of(survivor);
    beginning.image.identity = node->identity;
    node_terms_reset(&beginning.image.terms, beginning.pos.index, beginning.pos.term);
    header.index = beginning.pos.index;
    os_random(os, &header.salt, sizeof header.salt);
    os_random(os, &backup.incarnation, sizeof backup.incarnation);
    node_renew_cluster(node, &header, &beginning.image, backup.incarnation);
    code = storage_restore(os, &options, &backup, error);
    if (code == 0) {
        struct kv_stats stats;
        kv_stats(node->kv, &stats);
        say(listener, "keys: %" PRIu64, stats.keys);
    }
    return code;
}
