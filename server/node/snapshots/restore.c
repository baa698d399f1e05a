/* Begins a new cluster with a backup (--restore).
 *
 * One node restores the backup and is at once a cluster by itself, as its only voter. The other
 * servers of server.json are members too, but learners. Each is started with --join, receives the
 * state, and becomes a voter when the operator says `member promote`. So the new cluster begins in
 * exactly one place.
 *
 * Alternatively, every node could start with the same file. Then all would have to compute the same
 * cluster id, and a node left over from an earlier attempt with that file would be accepted in a
 * later one, although its log has other entries at the same indexes. Here each restore draws its
 * own id, so nodes refuse connections from other attempts and from the original cluster (frame.h).
 *
 * Half of the id is random, and half is the salt of the file, which differs between files. So a
 * data directory always knows which file it began with, and a restart with the same command line
 * just continues.
 *
 * Such a restart does not need the file, which may be gone, and warns that the option should be
 * removed. If it stayed in a service file, it would begin another cluster beside the live one on
 * the day when this node gets a new disk. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/client/auth/acl.h"
#include "server/node/state.h"

#define DRAWN_SIZE (ENTRY_CLUSTER_ID_SIZE - 8)

/* Clients may know versions that the old cluster gave after the backup. A compare-and-set with one
 * of these must fail in the new cluster. Nobody knows how many there were, and another new cluster
 * may have begun with the same backup. So versions continue from the Unix time in microseconds,
 * which is ahead of every cluster that writes less than a million keys a second; if the clock is
 * wrong, they continue after a large step at least. Both stay below 2^53 for long: clients in
 * JavaScript and Lua read versions exactly up to there. */
#define VERSIONS_SKIPPED (UINT64_C(1) << 40)

static void skip_versions(struct node *node)
{
    struct kv_stats stats;

    kv_stats(node->kv, &stats);
    uint64_t last = stats.last_version + VERSIONS_SKIPPED, now_us = 1000 * os_wall_ms(node->os);
    if (last < now_us)
        last = now_us;
    kv_skip_versions(node->kv, last < KV_VERSION_MAX ? last : KV_VERSION_MAX);
}

/* Names this data directory as that of the only voter. If it is lost, the node that replaces it
 * first receives this list, and must not become leader by it. */
void node_renew_cluster(struct node *node, const struct storage_snapshot *header,
                        struct node_image *image, uint64_t incarnation)
{
    uint8_t *id = image->identity.cluster_id;

    os_random(node->os, id, DRAWN_SIZE);
    store_u64(id + DRAWN_SIZE, header->salt);
    node_first_members(node->config, &image->members);
    for (uint32_t i = 0; i < image->members.count; i++) {
        struct member *member = &image->members.items[i];
        if (member->id == node->self->id)
            member->incarnation = incarnation;
        else
            member->votes = 0;
    }
    image->members_index = header->index;
    skip_versions(node);
}

/* Loads the whole store: its digest changes with the new versions. */
static int load(struct node *node, const struct storage_options *options,
                struct snapshot_reader *reader, const struct storage_snapshot *header,
                struct node_image *image, struct error *error)
{
    struct image_loader *loader = image_load_new(reader, header, &node_store_allocator, error);

    if (loader == NULL)
        return error->code;
    int code = image_load_all(loader, header->bytes, options->on_progress,
                              options->progress_context, error);
    *image = *image_load_header(loader);
    if (code == 0)
        node->kv = image_load_take(loader);
    image_load_free(loader);
    return code;
}

/* Frees the store. Returns how many keys it had. */
static uint64_t sum_up(struct node *node, struct kv_image *sums)
{
    struct kv_stats stats;

    kv_stats(node->kv, &stats);
    sums->last_version = stats.last_version;
    sums->digest = kv_digest(node->kv);
    kv_free(node->kv);
    node->kv = NULL;
    return stats.keys;
}

#define NAMES_BYTES 200 /* fits into a line of the log */

/* Names those who may log in to the new cluster: the operator may not know them any more. */
static void tell_users(struct node *node, const struct node_listener *listener)
{
    struct users users, none = { 0 };
    char names[NAMES_BYTES] = "", quoted[LOGGER_QUOTE_MAX], line[LOGGER_QUOTE_MAX + 32];
    struct node_text text = { .bytes = names, .capacity = sizeof names - 24 };
    uint32_t more = 0;

    users_load(&users, node->kv, &none);
    for (uint32_t i = 0; i < users.count; i++) {
        const struct acl *user = users.all[i];
        if (user->is_on && !text.is_cut)
            node_put(&text, "%s%s", text.size > 0 ? ", " : "", user->name);
        more += user->is_on && text.is_cut;
    }
    users_release(&users);
    if (more > 0)
        (void)snprintf(names + text.size, sizeof names - text.size, " and %" PRIu32 " more", more);
    if (names[0] == '\0')
        return;
    snprintf(line, sizeof line, "users who may log in: %s", logger_quote(names, quoted));
    if (listener != NULL)
        listener->on_line(listener->context, line);
    else
        logger_write(&node->logger, LOGGER_INFO, "the backup has users", "may_log_in=%s", quoted);
}

/* Makes the data directory from the backup. Closes the reader. */
static int restore(struct node *node, const struct storage_options *options,
                   const struct node_listener *listener, struct snapshot_reader *reader,
                   const struct storage_snapshot *header, struct error *error)
{
    struct node_image image;
    uint8_t meta[NODE_IMAGE_SIZE_MAX];
    struct storage_backup backup = { .file = node->options.restore_file, .meta = meta };
    char quoted[LOGGER_QUOTE_MAX];

    (void)logger_quote(backup.file, quoted);
    logger_write(&node->logger, LOGGER_INFO, "reading a backup",
                 "file=%s index=%" PRIu64 " bytes=%" PRIu64, quoted, header->index, header->bytes);
    if (load(node, options, reader, header, &image, error) < 0)
        return NODE_EXIT_REFUSED;
    os_random(node->os, &backup.incarnation, sizeof backup.incarnation);
    node_renew_cluster(node, header, &image, backup.incarnation);
    tell_users(node, listener);
    const uint64_t keys = sum_up(node, &image.store);
    backup.meta_size = (uint32_t)node_image_encode(meta, &image);
    int code = storage_restore(node->os, options, &backup, error);
    if (code == -EEXIST) /* node_check_restored() checks whether it was begun with this file */
        return 0;
    if (code < 0)
        return NODE_EXIT_REFUSED;
    logger_write(&node->logger, LOGGER_INFO, "beginning a new cluster with a backup",
                 "file=%s index=%" PRIu64 " keys=%" PRIu64
                 " hint=\"start the other nodes with --join, then promote them\"",
                 quoted, header->index, keys);
    return 0;
}

/* Warns that the node already has data. Whether it began with this file can be checked only if the
 * file still exists. */
static void note_done(struct node *node, const struct snapshot_reader *reader)
{
    char quoted[LOGGER_QUOTE_MAX];

    logger_write(&node->logger, LOGGER_WARN,
                 "--restore has already been done: the data directory is in use",
                 "file=%s readable=%s hint=\"remove it from the command line: it is for the first "
                 "start only\"",
                 logger_quote(node->options.restore_file, quoted), reader != NULL ? "yes" : "no");
}

int node_restore(struct node *node, const struct storage_options *options,
                 const struct node_listener *listener, uint64_t *salt, struct error *error)
{
    struct storage_snapshot header;
    struct snapshot_reader *reader = NULL;
    int exit_code = NODE_EXIT_REFUSED;
    int used = storage_is_used(node->os, options, error);

    if (used >= 0)
        reader = snapshot_open_file(node->os, node->options.restore_file, &header, error);
    if (reader != NULL)
        *salt = header.salt;
    if (used > 0) {
        note_done(node, reader);
        exit_code = 0;
    } else if (reader != NULL) {
        exit_code = restore(node, options, listener, reader, &header, error);
        reader = NULL;
    }
    snapshot_close(reader);
    return exit_code;
}

int node_check_restored(const struct node *node, uint64_t salt, struct error *error)
{
    if (salt == 0 || load_u64(node->identity.cluster_id + DRAWN_SIZE) == salt)
        return 0;
    error_set(error, -EEXIST,
              "the data directory '%s/%" PRIu32 "' is in use, and was not begun with '%s'. Leave "
              "--restore out, or give this node an empty Path",
              node->config->path, node->self->id, node->options.restore_file);
    return NODE_EXIT_REFUSED;
}
