/* Saves a snapshot: the caller's bytes, split into blocks, under a temporary name.
 *
 *     WRITING -> (all put) -> FLUSHING -> VERIFYING -> rename -> FLUSHING (the name) -> SAVED
 *
 * The file is read back before it counts, since the log that it replaces will be removed. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/storage/log/log.h"

static int save_fail(struct storage *storage, int code, const char *what)
{
    struct snapshot_save *save = &storage->snapshots.save;
    free(save->batch);
    save->batch = NULL;
    return snapshot_fail(storage, &save->transfer, code, what);
}

/* -- Writing ----------------------------------------------------------------------------------- */

static uint8_t *open_block(const struct snapshot_save *save)
{
    return save->batch + (size_t)save->batch_blocks * STORAGE_SNAPSHOT_BLOCK;
}

static int write_batch(struct storage *storage)
{
    struct snapshot_save *save = &storage->snapshots.save;
    size_t size = (size_t)save->batch_blocks * STORAGE_SNAPSHOT_BLOCK;
    if (size == 0)
        return 0;
    int code = snapshot_output_write(storage, &save->transfer.output, save->batch, size);
    if (code < 0)
        return save_fail(storage, code, "cannot write the snapshot");
    save->batch_blocks = 0;
    return 0;
}

static int add_block(struct storage *storage)
{
    struct snapshot_save *save = &storage->snapshots.save;
    enum snapshot_fault fault = snapshot_walk_take(&save->transfer.walk, open_block(save));
    assert(fault == SNAPSHOT_GOOD); /* we have just made it */
    (void)fault;
    save->used = 0;
    save->batch_blocks++;
    steps_add_bytes(&storage->steps, STORAGE_SNAPSHOT_BLOCK);
    return save->batch_blocks < SNAPSHOT_BATCH_BLOCKS ? 0 : write_batch(storage);
}

static int seal_content(struct storage *storage)
{
    struct snapshot_save *save = &storage->snapshots.save;
    struct snapshot_head head = {
        .used = save->used,
        .number = save->transfer.walk.next,
        .kind = SNAPSHOT_CONTENT,
        .salt = save->transfer.snapshot.salt,
    };
    snapshot_block_seal(open_block(save), &head);
    return add_block(storage);
}

static void check_owner(const struct storage *storage, const struct storage_snapshot *snapshot)
{
    assert(snapshot->index >= 1);
    assert(snapshot->term >= 1);
    assert(snapshot->meta_size <= STORAGE_SNAPSHOT_META_MAX);
    if (storage->segments.count == 0) /* the directory is being created, and has no log yet */
        return;
    assert(snapshot->index <= storage->positions.last);
    if (snapshot->index >= storage->positions.base)
        assert(snapshot->chain == storage_chain(storage, snapshot->index));
}

int snapshot_save_start(struct storage *storage, const struct storage_snapshot *snapshot,
                        struct error *error)
{
    struct snapshot_save *save = &storage->snapshots.save;
    struct snapshot_transfer *transfer = &save->transfer;
    check_owner(storage, snapshot);
    snapshot_save_abort(storage);
    if (snapshot->index <= storage->snapshots.newest.index)
        return error_set(error, -EEXIST, "the newest snapshot is not older than the one to save");
    save->batch = malloc(SNAPSHOT_BATCH_BYTES);
    if (save->batch == NULL)
        return error_set_errno(error, -ENOMEM, "cannot save a snapshot");

    *transfer = (struct snapshot_transfer){ .snapshot = *snapshot, .output = { .fd = -1 } };
    while (transfer->snapshot.salt == 0)
        os_random(storage->os, &transfer->snapshot.salt, sizeof transfer->snapshot.salt);
    save->batch_blocks = save->used = 0;
    save->back = (struct snapshot_walk){ 0 };
    int code = snapshot_output_open(storage, transfer, SNAPSHOT_TEMPORARY);
    if (code < 0) {
        free(save->batch);
        save->batch = NULL;
        return error_set_errno(error, code, "cannot begin a snapshot in '%s'",
                               storage->snapshots.path);
    }
    transfer->state = SNAPSHOT_WRITING;
    snapshot_header_encode(&transfer->snapshot, storage->cluster_hash, save->batch);
    snapshot_leave_header(&transfer->snapshot);
    return add_block(storage); /* only one block, so nothing is written yet */
}

int snapshot_save_put(struct storage *storage, const void *bytes, size_t size)
{
    struct snapshot_save *save = &storage->snapshots.save;
    const uint8_t *from = bytes;
    if (save->transfer.state == SNAPSHOT_FAILED)
        return save->transfer.code;
    assert(save->transfer.state == SNAPSHOT_WRITING);
    while (size > 0) {
        size_t piece = SNAPSHOT_CONTENT_SIZE - save->used;
        if (piece > size)
            piece = size;
        memcpy(open_block(save) + SNAPSHOT_HEAD_SIZE + save->used, from, piece);
        save->used += (uint32_t)piece;
        from += piece;
        size -= piece;
        int code = save->used == SNAPSHOT_CONTENT_SIZE ? seal_content(storage) : 0;
        if (code < 0)
            return code;
    }
    return 0;
}

int snapshot_save_end(struct storage *storage)
{
    struct snapshot_save *save = &storage->snapshots.save;
    if (save->transfer.state == SNAPSHOT_FAILED)
        return save->transfer.code;
    assert(save->transfer.state == SNAPSHOT_WRITING);
    int code = save->used > 0 ? seal_content(storage) : 0;
    if (code == 0) {
        snapshot_footer_encode(&save->transfer.walk, open_block(save));
        code = add_block(storage);
    }
    if (code == 0)
        code = write_batch(storage);
    if (code < 0)
        return code;
    assert(save->transfer.walk.is_complete);
    save->transfer.state = SNAPSHOT_FLUSHING;
    code = snapshot_output_settle(storage, &save->transfer.output);
    return code < 0 ? save_fail(storage, code, "cannot flush the snapshot") : 0;
}

/* -- Reading back ------------------------------------------------------------------------------ */

/* Checks up to `budget` bytes. Returns 1 after the last of them. */
static int read_back(struct storage *storage, uint64_t budget)
{
    struct snapshot_save *save = &storage->snapshots.save;
    const struct snapshot_output *output = &save->transfer.output;
    uint64_t offset = save->back.next * STORAGE_SNAPSHOT_BLOCK;
    uint64_t left = output->written - offset;
    uint64_t piece = budget / STORAGE_SNAPSHOT_BLOCK * STORAGE_SNAPSHOT_BLOCK;
    if (piece == 0)
        piece = STORAGE_SNAPSHOT_BLOCK;
    if (piece > SNAPSHOT_BATCH_BYTES)
        piece = SNAPSHOT_BATCH_BYTES;
    if (piece > left)
        piece = left;
    ptrdiff_t count = segment_read(storage->os, output->fd, save->batch, (size_t)piece, offset);
    if (count < 0)
        return (int)count;
    for (ptrdiff_t at = 0; at < count; at += STORAGE_SNAPSHOT_BLOCK)
        if (snapshot_walk_take(&save->back, save->batch + at) != SNAPSHOT_GOOD)
            return -EBADMSG;
    if ((uint64_t)count < piece)
        return -EBADMSG;
    return save->back.next == save->back.blocks;
}

static int verify(struct storage *storage, uint64_t budget)
{
    struct snapshot_save *save = &storage->snapshots.save;
    int code = 0;
    save->back.blocks = save->transfer.walk.next;
    for (uint64_t done = 0; code == 0 && (done == 0 || done + STORAGE_SNAPSHOT_BLOCK <= budget);) {
        uint64_t before = save->back.next;
        code = read_back(storage, budget - done);
        done += (save->back.next - before) * STORAGE_SNAPSHOT_BLOCK;
    }
    if (code <= 0)
        return code;
    /* The bytes read equal those written, and nothing follows them. */
    int64_t size = os_file_size(storage->os, save->transfer.output.fd);
    if (size < 0)
        return (int)size;
    if ((uint64_t)size != save->transfer.output.written ||
        save->back.sums != save->transfer.walk.sums)
        return -EBADMSG;
    return 1;
}

static void settle_name(struct storage *storage)
{
    struct snapshots *snapshots = &storage->snapshots;
    struct snapshot_save *save = &snapshots->save;
    int code = snapshot_output_settle_name(storage, &save->transfer.output, snapshots->path,
                                           &snapshots->has_durable_folder);
    if (code < 0)
        (void)save_fail(storage, code, "cannot flush the name of");
    if (code <= 0)
        return;
    snapshot_output_publish(storage, &save->transfer);
    free(save->batch);
    save->batch = NULL;
    save->transfer.state = SNAPSHOT_SAVED;
}

static void give_name(struct storage *storage)
{
    struct snapshot_save *save = &storage->snapshots.save;
    int code = snapshot_output_name(storage, &save->transfer);
    if (code < 0) {
        (void)save_fail(storage, code,
                        code == -ESTALE ? "a newer one was installed than" : "cannot name");
        return;
    }
    save->transfer.state = SNAPSHOT_FLUSHING;
    settle_name(storage);
}

static void settle(struct storage *storage)
{
    struct snapshot_save *save = &storage->snapshots.save;
    int code = snapshot_output_settle(storage, &save->transfer.output);
    if (code < 0)
        (void)save_fail(storage, code, "cannot flush the snapshot");
    else if (code > 0)
        save->transfer.state = SNAPSHOT_VERIFYING;
}

enum snapshot_state snapshot_save_poll(struct storage *storage, uint64_t budget)
{
    struct snapshot_save *save = &storage->snapshots.save;
    if (save->transfer.state == SNAPSHOT_FLUSHING && save->transfer.output.is_named) {
        settle_name(storage);
    } else if (save->transfer.state == SNAPSHOT_FLUSHING) {
        settle(storage);
    } else if (save->transfer.state == SNAPSHOT_VERIFYING) {
        int code = verify(storage, budget);
        if (code < 0)
            (void)save_fail(storage, code,
                            code == -EBADMSG ? "the disk returned other bytes than were written to"
                                             : "cannot read back the snapshot");
        else if (code > 0)
            give_name(storage);
    }
    return save->transfer.state;
}

void snapshot_save_abort(struct storage *storage)
{
    struct snapshot_save *save = &storage->snapshots.save;
    if (!snapshot_output_keep(storage, &save->transfer))
        snapshot_output_remove(storage, &save->transfer);
    free(save->batch);
    save->batch = NULL;
    save->transfer.state = SNAPSHOT_IDLE;
    save->transfer.code = 0;
}

int snapshot_save_error(const struct storage *storage, struct error *error)
{
    return snapshot_transfer_error(&storage->snapshots.save.transfer, error);
}
