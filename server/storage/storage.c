/* Creates, opens and closes the data directory. The log itself is in log/.
 *
 *     <path>/<node>/lock       held by the process that uses the directory (lock.c)
 *     <path>/<node>/identity   the node and cluster that it belongs to (identity.h)
 *     <path>/<node>/cluster    the id of its cluster (identity.h)
 *     <path>/<node>/address    the node's address, as the other nodes know it (address.c)
 *     <path>/<node>/promise    how long the node may be bound to a leader (promise.c)
 *     <path>/<node>/barred     its log was damaged, and has begun anew (heal.c)
 *     <path>/<node>/log/       segments (format.c)
 *     <path>/<node>/snapshot/  snapshots (snapshots/format.c); created with the first one
 *     <path>/<node>/backup/    the operator's backups; created with the first one
 *
 * A directory is created in this order: the folders, the first segment, the snapshot that it begins
 * with (storage_restore() only), the identity; each is durable before the next. So a directory with
 * an identity is complete. A log without one was either never used, since a start was interrupted,
 * and is created anew; or its identity was removed, and the start is refused. Snapshots without an
 * identity are left by an interrupted restore. Such a directory must not count as empty: the node
 * would begin a cluster without the data. */
#include "server/storage/storage.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/storage/identity.h"
#include "server/storage/log/log.h"
#include "server/storage/log/recover.h"

/* -- Making a directory ------------------------------------------------------------------------ */

static int make_folder(struct storage *storage, const char *path, struct error *error)
{
    int code = os_mkdir(storage->os, path);
    if (code == 0 || code == -EEXIST)
        return 0;
    if (code == -ENOENT)
        return error_set(error, code,
                         "cannot make the data directory '%s': its parent folder does not exist. "
                         "Create that one first, or change the path",
                         path);
    return error_set_errno(error, code,
                           "cannot make the data directory '%s' (the user that runs this program "
                           "must be able to read and write there)",
                           path);
}

int storage_sync_folder(const struct storage *storage, const char *path, struct error *error)
{
    int code = os_sync_dir(storage->os, path);
    return code < 0 ? error_set_errno(error, code, "cannot flush the directory '%s'", path) : 0;
}

/* Whether the segment at `path` has data after its header: 1, 0 or an error. */
static int is_used(struct storage *storage, const char *path)
{
    int fd = os_open(storage->os, path, OS_READ);
    if (fd < 0)
        return fd;
    int result = 0;
    uint8_t block[STORAGE_BLOCK];
    for (uint64_t offset = FORMAT_HEADER_SIZE; result == 0; offset += STORAGE_BLOCK) {
        ptrdiff_t count = segment_read(storage->os, fd, block, sizeof block, offset);
        if (count <= 0) {
            result = (int)count;
            break;
        }
        result = memcmp(block, segment_zeros, (size_t)count) != 0;
    }
    (void)os_close(storage->os, fd); /* only read */
    return result;
}

/* There is no identity, so the log, if any, must never have been used. */
static int clear_half_made(struct storage *storage, struct error *error)
{
    struct segment_numbers found;
    char path[SEGMENT_PATH_MAX];
    int code = segment_numbers_in(storage->os, storage->log_path, SEGMENT_SUFFIX, &found);
    bool is_first = found.count == 1 && found.items[0] == 1;
    free(found.items);
    if (code < 0)
        return error_set_errno(error, code, "cannot list '%s'", storage->log_path);
    if (found.count == 0)
        return 0;
    (void)segment_path(storage->log_path, 1, SEGMENT_SUFFIX, path);
    int used = is_first ? is_used(storage, path) : 1;
    if (used < 0)
        return error_set_errno(error, used, "cannot read '%s'", path);
    if (used > 0)
        return error_set(error, -EBADMSG,
                         "'%s' holds a log, and '%s/identity' is missing: it is unknown which node "
                         "and cluster the log belongs to. Bring the file back from a copy, or move "
                         "the directory away and replace this node",
                         storage->log_path, storage->path);
    code = os_unlink(storage->os, path);
    return code < 0 ? error_set_errno(error, code, "cannot remove the half-made '%s'", path) : 0;
}

/* There is no identity. A new restore may replace the leftovers of an interrupted one, unless a
 * file has a final snapshot name: that may come from a used directory. */
static int check_half_restored(const struct storage *storage, bool restores, struct error *error)
{
    struct segment_numbers found;
    int code = segment_numbers_in(storage->os, storage->snapshots.path, SNAPSHOT_SUFFIX, &found);
    bool has_snapshot = found.count > 0;
    free(found.items);
    if (code == -ENOENT || (code == 0 && restores && !has_snapshot))
        return 0;
    if (code < 0)
        return error_set_errno(error, code, "cannot list '%s'", storage->snapshots.path);
    if (has_snapshot)
        return error_set(error, -EBADMSG,
                         "'%s' holds a snapshot, and '%s/identity' is missing. If a --restore was "
                         "cut short here, remove '%s' and start it again; if not, bring the file "
                         "back from a copy",
                         storage->snapshots.path, storage->path, storage->path);
    return error_set(error, -EBADMSG,
                     "a --restore into '%s' was cut short: start it again, or remove the directory "
                     "to begin with nothing",
                     storage->path);
}

/* Flushes the parent folder of `path`. If we may not open it, another user has created `path` and
 * is responsible for it. */
static int sync_parent(struct storage *storage, const char *path, struct error *error)
{
    char parent[SEGMENT_PATH_MAX];
    (void)snprintf(parent, sizeof parent, "%s", path);
    size_t size = strlen(parent);
    while (size > 1 && parent[size - 1] == '/')
        size--;
    while (size > 0 && parent[size - 1] != '/')
        size--;
    while (size > 1 && parent[size - 1] == '/')
        size--;
    parent[size] = '\0';
    int code = os_sync_dir(storage->os, size == 0 ? "." : parent);
    if (code < 0 && code != -EACCES)
        return error_set_errno(error, code, "cannot flush the directory '%s'",
                               size == 0 ? "." : parent);
    return 0;
}

int storage_make_first_segment(struct storage *storage, struct error *error)
{
    int code = prepare_now(storage, 0);
    if (code < 0 && storage->prepare.shortage < 0)
        code = storage->prepare.shortage; /* the actual error, more exact than -ENOSPC */
    segment_list_release(&storage->segments, storage->os);
    return code < 0 ? error_set_errno(error, code,
                                      "cannot make the first segment in '%s' (%" PRIu32 " bytes)",
                                      storage->log_path, storage->segment_bytes)
                    : 0;
}

/* `backup`: NULL for a node that begins without data. */
static int make_directory(struct storage *storage, const struct storage_options *options,
                          const struct storage_backup *backup, struct identity *identity,
                          struct error *error)
{
    int code = check_half_restored(storage, backup != NULL, error);
    if (code == 0 && backup != NULL) /* first, so that an interrupted restore is recognised */
        code = make_folder(storage, storage->snapshots.path, error);
    if (code == 0)
        code = make_folder(storage, storage->log_path, error);
    if (code == 0)
        code = clear_half_made(storage, error);
    if (code == 0)
        code = sync_parent(storage, options->path, error);
    if (code == 0)
        code = storage_sync_folder(storage, options->path, error);
    if (code == 0)
        code = storage_sync_folder(storage, storage->path, error);
    if (code < 0)
        return code;

    *identity = (struct identity){ .node = options->node };
    (void)snprintf(identity->cluster, sizeof identity->cluster, "%s", options->cluster);
    if (backup != NULL)
        identity->incarnation = backup->incarnation;
    else
        os_random(storage->os, &identity->incarnation, sizeof identity->incarnation);
    storage->incarnation = identity->incarnation;
    code = storage_make_first_segment(storage, error);
    if (code == 0 && backup != NULL)
        code = snapshot_begin_with(storage, backup, error);
    return code < 0 ? code : identity_write(storage->os, storage->path, identity, error);
}

/* -- Opening ----------------------------------------------------------------------------------- */

int storage_check_identity(const struct storage *storage, uint32_t node, const char *cluster,
                           const struct identity *identity, struct error *error)
{
    if (strcmp(identity->cluster, cluster) != 0)
        return error_set(error, -EPERM,
                         "data directory '%s' belongs to node %" PRIu32
                         " of cluster '%s', and this "
                         "is node %" PRIu32 " of cluster '%s'. Use the path of this cluster, or "
                         "correct the cluster's name in the configuration",
                         storage->path, identity->node, identity->cluster, node, cluster);
    if (identity->node != node)
        return error_set(error, -EPERM,
                         "data directory '%s' belongs to node %" PRIu32
                         " of this cluster, and this "
                         "is node %" PRIu32 ". Start it with the id %" PRIu32
                         ", or use the path that holds node %" PRIu32,
                         storage->path, identity->node, node, identity->node, node);
    return 0;
}

int storage_set_folder(struct storage *storage, const char *folder, struct error *error)
{
    size_t size = strlen(folder);
    if (size > SEGMENT_PATH_MAX - SEGMENT_BELOW_MAX)
        return error_set(error, -ENAMETOOLONG, "the path '%.200s…' is too long", folder);
    memcpy(storage->path, folder, size + 1);
    (void)segment_join(folder, "log", storage->log_path);
    (void)segment_join(folder, "snapshot", storage->snapshots.path);
    (void)segment_join(folder, "backup", storage->snapshots.backup_path);
    return 0;
}

int storage_set_paths(struct storage *storage, const char *path, struct error *error)
{
    char folder[SEGMENT_PATH_MAX]; /* storage_set_folder() refuses one that was cut */
    (void)snprintf(folder, sizeof folder, "%s/%" PRIu32, path, storage->node);
    return storage_set_folder(storage, folder, error);
}

static int enter_directory(struct storage *storage, const struct storage_options *options,
                           struct error *error)
{
    int code = make_folder(storage, options->path, error);
    if (code == 0)
        code = make_folder(storage, storage->path, error);
    return code < 0 ? code : lock_take(storage, error);
}

static int open_directory(struct storage *storage, const struct storage_options *options,
                          struct storage_recovered *recovered, struct error *error)
{
    int code = enter_directory(storage, options, error);
    if (code < 0)
        return code;

    struct identity identity;
    code = identity_read(storage->os, storage->path, &identity, error);
    recovered->fresh = code == -ENOENT;
    code = recovered->fresh ? make_directory(storage, options, NULL, &identity, error) : code;
    if (code == 0)
        code = storage_check_identity(storage, options->node, options->cluster, &identity, error);
    /* The identity may have got its name just now, or in an earlier process that then ended. The
     * name must be durable before the node acknowledges anything. */
    if (code == 0)
        code = storage_sync_folder(storage, storage->path, error);
    if (code == 0) {
        storage->incarnation = identity.incarnation;
        recovered->incarnation = identity.incarnation;
        code = identity_read_cluster(storage->os, storage->path, storage->cluster_id, error);
        if (code == 0)
            code = recover_log(storage, options->has_others, recovered, error);
        memcpy(recovered->cluster_id, storage->cluster_id, sizeof recovered->cluster_id);
    }
    return code;
}

/* Tests whether the queue can flush files of this file system, while inline flushing is still
 * possible. Uses an empty file, so that no later flush shares its descriptor. */
static void try_flush(struct storage *storage)
{
    uint64_t ticket;
    if (flush_is_inline(&storage->flush) ||
        flush_start(&storage->flush, storage->lock_fd, &ticket) == 0)
        return;
    flush_close(&storage->flush);
    flush_open(&storage->flush, storage->os, STORAGE_FLUSH_SYNC);
}

struct storage *storage_new(struct os *os, const struct storage_options *options,
                            struct error *error)
{
    struct storage *storage = calloc(1, sizeof *storage);
    if (storage == NULL) {
        (void)error_set_errno(error, -ENOMEM, "cannot open the data directory");
        return NULL;
    }
    storage->os = os;
    storage->node = options->node;
    storage->on_progress = options->on_progress;
    storage->progress_context = options->progress_context;
    storage->passes = 1;
    storage->folder_fd = storage->lock_fd = -1;
    storage->voted_for = UINT32_MAX;
    cache_init(&storage->cache, options->cache_bytes);
    reader_init(&storage->reader);
    prepare_init(&storage->prepare);
    snapshots_init(&storage->snapshots);
    flush_open(&storage->flush, os, STORAGE_FLUSH_SYNC);
    return storage;
}

/* Creates the object only; the directory is not touched yet. */
static struct storage *storage_for(struct os *os, const struct storage_options *options,
                                   struct error *error)
{
    size_t cluster_size = strlen(options->cluster);
    assert(cluster_size > 0);
    assert(cluster_size < IDENTITY_CLUSTER_MAX);
    assert(strchr(options->cluster, '\n') == NULL);
    assert(options->segment_bytes >= STORAGE_SEGMENT_BYTES_MIN);
    assert(options->segment_bytes % STORAGE_BLOCK == 0);

    struct storage *storage = storage_new(os, options, error);
    if (storage == NULL)
        return NULL;
    storage->cluster_hash = format_cluster_hash(options->cluster);
    storage->segment_bytes = options->segment_bytes;
    storage->steps = options->steps;
    if (storage_set_paths(storage, options->path, error) < 0) {
        storage_close(storage);
        return NULL;
    }
    return storage;
}

/* Returns 0 if the directory has no identity, so no node has used it. */
static int check_unused(const struct storage *storage, struct error *error)
{
    struct identity identity;
    int code = identity_read(storage->os, storage->path, &identity, error);
    if (code == 0)
        return error_set(error, -EEXIST, "data directory '%s' is in use", storage->path);
    return code == -ENOENT ? 0 : code;
}

int storage_is_used(struct os *os, const struct storage_options *options, struct error *error)
{
    struct storage *storage = storage_for(os, options, error);
    if (storage == NULL)
        return -ENOMEM;
    int code = check_unused(storage, error);
    storage_close(storage);
    return code == -EEXIST ? 1 : code;
}

int storage_restore(struct os *os, const struct storage_options *options,
                    const struct storage_backup *backup, struct error *error)
{
    struct storage *storage = storage_for(os, options, error);
    if (storage == NULL)
        return -ENOMEM;
    struct storage_snapshot found;
    struct identity identity;
    storage->passes = SNAPSHOT_RESTORE_PASSES;
    int code = check_unused(storage, error);
    if (code == 0 && backup->file != NULL)
        code = snapshot_check_file(storage, backup->file, SNAPSHOT_ANY_CLUSTER, &found, error);
    if (code == 0)
        code = enter_directory(storage, options, error);
    if (code == 0)
        code = check_unused(storage, error); /* another process may have been faster */
    if (code == 0)
        code = make_directory(storage, options, backup, &identity, error);
    if (code == 0)
        code = storage_sync_folder(storage, storage->path, error);
    storage_close(storage);
    return code;
}

struct storage *storage_open(struct os *os, const struct storage_options *options,
                             struct storage_recovered *recovered, struct error *error)
{
    struct storage *storage = storage_for(os, options, error);
    if (storage == NULL)
        return NULL;
    struct storage_recovered result = { 0 };
    if (open_directory(storage, options, &result, error) < 0) {
        free(result.runs);
        storage_close(storage);
        return NULL;
    }
    flush_open(&storage->flush, os, options->flush);
    try_flush(storage);
    *recovered = result;
    return storage;
}

bool storage_is_shortage(int code)
{
    return code == -ENOSPC || code == -EDQUOT || code == -EFBIG || code == -EMFILE ||
           code == -ENFILE;
}

int storage_shortage(const struct storage *storage)
{
    return storage->space_error < 0 ? storage->space_error : storage->prepare.shortage;
}

void storage_keep_cluster(struct storage *storage, const uint8_t id[ENTRY_CLUSTER_ID_SIZE])
{
    if (!storage->is_read_only &&
        memcmp(storage->cluster_id, id, sizeof storage->cluster_id) != 0 &&
        identity_write_cluster(storage->os, storage->path, id) == 0)
        memcpy(storage->cluster_id, id, sizeof storage->cluster_id);
}

void storage_close(struct storage *storage)
{
    if (storage == NULL)
        return;
    flush_close(&storage->flush);
    prepare_release(storage);
    snapshots_release(storage);
    reader_release(&storage->reader, storage->os);
    segment_list_release(&storage->segments, storage->os);
    positions_release(&storage->positions);
    cache_release(&storage->cache);
    lock_release(storage);
    free(storage->staged);
    free(storage);
}

bool storage_background(struct storage *storage, uint64_t now_ns)
{
    reader_let_go(&storage->reader);
    if (storage->code == 0)
        lock_background(storage, now_ns);
    if (storage->code == 0)
        log_retry_writes(storage, now_ns);
    if (storage->code < 0)
        return false;
    if (log_write_on(storage))
        return true;
    uint32_t count = storage->segments.count;
    if (prepare_background(storage, now_ns) || storage->segments.count != count)
        return true;
    proof_background(storage, now_ns);
    return compact_background(storage) || snapshot_background(storage) || heal_background(storage);
}

/* -- Queries ----------------------------------------------------------------------------------- */

int storage_fd(const struct storage *storage)
{
    return storage->flush.queue_fd;
}

int storage_error(const struct storage *storage)
{
    return storage->code;
}

const char *storage_flush_name(const struct storage *storage)
{
    return flush_is_inline(&storage->flush) ? "sync" : "aio";
}

uint64_t storage_first_index(const struct storage *storage)
{
    return storage->positions.base + 1;
}

uint64_t storage_chain(const struct storage *storage, uint64_t index)
{
    if (index == 0)
        return 0;
    return index == storage->positions.base ? storage->base_chain
                                            : positions_get(&storage->positions, index)->chain;
}

uint32_t storage_size(const struct storage *storage, uint64_t index)
{
    assert(index <= storage->positions.last);
    return (uint32_t)storage_span(storage, index, index);
}

uint64_t storage_span(const struct storage *storage, uint64_t first, uint64_t last)
{
    if (first > last)
        return 0;
    assert(first > storage->positions.base);
    assert(last <= storage->positions.last);
    return positions_bytes_end(&storage->positions, last) -
           positions_bytes_end(&storage->positions, first - 1);
}

uint64_t storage_stretch(const struct storage *storage, uint64_t first, uint64_t last)
{
    const struct positions *positions = &storage->positions;
    if (first > last)
        return 0;
    uint64_t end =
        last == positions->last ? storage->position : positions_get(positions, last + 1)->position;
    return end - positions_get(positions, first)->position;
}

struct os_space storage_space(const struct storage *storage)
{
    struct os_space space = { 0 };
    (void)os_space(storage->os, storage->lock_fd, &space);
    return space;
}

void storage_stats(const struct storage *storage, struct storage_stats *stats)
{
    const struct segment_list *segments = &storage->segments;
    uint64_t end = segments->count == 0 ? 0 : segment_end(&segments->items[segments->count - 1]);
    uint64_t start = segments->count == 0 ? 0 : segments->items[0].start;
    *stats = (struct storage_stats){
        .segments = segments->count,
        .log_bytes = end - start,
        .first_index = storage_first_index(storage),
        .snapshot_index = storage->snapshots.newest.index,
        .snapshot_bytes = storage->snapshots.newest.bytes,
        .bytes_since_snapshot =
            storage_stretch(storage, storage->snapshots.newest.index + 1, storage->positions.last),
        .flushes = storage->flushes_started,
        .flushes_in_flight = (uint64_t)storage->flush_count,
        .appended_bytes = storage->appended_bytes,
        .cache_bytes = storage->cache.bytes,
        .full = storage_shortage(storage) < 0,
    };
}
