/* Prepares the next segment: fills a file with zeros, piece by piece, under a temporary name; then
 * renames it and flushes the directory. Only then may records go there.
 *
 *     begin -> piece, flush; piece, flush … -> rename, flush of the directory -> ready
 *
 * A flush of the log waits for other writes on the disk: with 4 MiB of zeros ahead of it, 8 to 10
 * ms. So the pieces are small, one is under way at a time, and they follow the growth of the log. A
 * segment is filled twice as fast as the current one, so it is ready when that is half full. If the
 * log grows slowly, the pieces are small and delay little; if it grows faster than they do, they
 * get larger.
 *
 * A segment that the log no longer needs is used again (compact.c): it is renamed, durably, gets a
 * new header and is ready. It needs no space and no zeros, since its old content never counts again
 * (format.c).
 *
 * All segments have the usual size, except one for an entry that is larger than that: other nodes
 * may have higher limits, and this node may have had.
 *
 * A lack of space (or of descriptors) is not fatal here: what has been written stays, and the work
 * goes on from there later. If records need the segment now, the rest happens at once and blocks
 * for a few flushes.
 *
 * A prepared segment has its blocks allocated, so that records cannot fail for lack of space. But
 * some file systems copy what is overwritten: zfs always, btrfs and xfs if the file shares its
 * blocks with a snapshot or a copy. There, a full disk can refuse a record that Raft already has.
 * Then the prepared space serves as the reserve: it is freed, the record takes it, and from then on
 * the disk counts as full. */
#include <assert.h>
#include <errno.h>

#include "server/storage/log/log.h"

#define PREPARE_PIECE_BYTES_MIN (128 * 1024)
#define PREPARE_PIECE_BYTES_MAX (1024 * 1024)
#define PREPARE_AHEAD_BYTES (2 * 1024 * 1024) /* ready in the next segment at any time */
#define PREPARE_FORGET_BYTES (1024 * 1024)    /* in one turn: 0.1 to 0.5 ms */
#define PREPARE_HASTE_BYTES (4 * 1024 * 1024) /* otherwise os_make_zeros() */
#define PREPARE_RETRY_NS UINT64_C(1000000000)

void prepare_init(struct prepare *prepare)
{
    *prepare = (struct prepare){ .fd = -1 };
}

void prepare_release(struct storage *storage)
{
    if (storage->prepare.fd >= 0)
        (void)os_close(storage->os, storage->prepare.fd);
    prepare_init(&storage->prepare);
}

/* Gives up the file, and starts over later. */
static void discard(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    char path[SEGMENT_PATH_MAX];
    (void)os_close(storage->os, prepare->fd);
    (void)os_unlink(storage->os, /* if it stays, begin() overwrites it */
                    segment_path(storage->log_path, prepare->name, SEGMENT_TEMPORARY, path));
    prepare->fd = -1;
    prepare->flush_ticket = 0;
}

/* Decides whether an error is final. Returns -ENOSPC or the final error. */
static int handle_error(struct storage *storage, int code)
{
    if (storage->code < 0 || !storage_is_shortage(code))
        return log_fail(storage, code);
    storage->prepare.shortage = code;
    storage->prepare.retry_at_ns = 0;
    return -ENOSPC;
}

/* The size of a segment for records of `bytes` in total: the usual size, or if that is too small,
 * one with room for the reserve too. */
static uint64_t size_for(const struct storage *storage, uint64_t bytes)
{
    uint64_t size = FORMAT_HEADER_SIZE + bytes + FORMAT_SEAL_BYTES;
    if (size <= storage->segment_bytes)
        return storage->segment_bytes;
    return size + STORAGE_RESERVE_BYTES + LOG_KEPT_BYTES;
}

static uint64_t wanted_size(const struct storage *storage)
{
    const struct prepare *prepare = &storage->prepare;
    return prepare->size_wanted == 0 ? storage->segment_bytes : prepare->size_wanted;
}

bool prepare_is_short(const struct storage *storage, uint64_t bytes)
{
    return storage->prepare.shortage < 0 && size_for(storage, bytes) >= wanted_size(storage);
}

uint64_t prepare_held_bytes(const struct storage *storage)
{
    const struct prepare *prepare = &storage->prepare;
    const uint64_t spares = (uint64_t)storage->compact.spare_count * storage->segment_bytes;

    if (prepare->fd < 0)
        return spares;
    return spares + (prepare->written > prepare->reused ? prepare->written : prepare->reused);
}

bool prepare_is_futile(const struct storage *storage, uint64_t bytes)
{
    const uint64_t size = size_for(storage, bytes), held = prepare_held_bytes(storage);

    return size > storage->segment_bytes && size > held &&
           !os_has_space(storage->os, storage->log_path, size - held);
}

static struct format_segment next_segment(struct storage *storage)
{
    const struct segment_list *segments = &storage->segments;
    struct format_segment segment = {
        .number = storage->heal.first == 0 ? 1 : storage->heal.first,
        .size = wanted_size(storage),
        .incarnation = storage->incarnation,
        .cluster_hash = storage->cluster_hash,
        .node = storage->node,
    };
    if (segments->count > 0) {
        const struct segment *last = &segments->items[segments->count - 1];
        segment.number = last->number + 1;
        segment.start = segment_end(last);
    }
    os_random(storage->os, &segment.salt, sizeof segment.salt);
    return segment;
}

/* If a flush of the directory fails, the name on disk is unknown: that is final. But if no
 * descriptor was left to open the directory with, nothing was flushed, and the file can wait. */
static int fail_name(struct storage *storage, int code)
{
    return code == -EMFILE || code == -ENFILE ? code : log_fail(storage, code);
}

static int sync_name(struct storage *storage)
{
    int code = os_sync_dir(storage->os, storage->log_path);
    if (code < 0)
        return fail_name(storage, code);
    storage->prepare.has_durable_name = true;
    return 0;
}

static int flush_name(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    int code = flush_start_dir(&storage->flush, storage->log_path, &prepare->flush_ticket);
    if (code == -ENOSYS)
        return sync_name(storage);
    prepare->flushes_name = true;
    return code < 0 && code != -EAGAIN ? fail_name(storage, code) : 0;
}

static int write_header(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    uint8_t block[FORMAT_HEADER_SIZE];
    format_header_encode(&prepare->segment, block);
    struct iovec part = { .iov_base = block, .iov_len = sizeof block };
    int code = segment_write(storage->os, prepare->fd, &part, 1, 0);
    if (code == 0)
        prepare->written = sizeof block;
    return code;
}

/* The wanted size has changed since the file was begun. A larger size extends the file; a smaller
 * one discards it, which frees the space, and begins anew. */
static int change_size(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    uint64_t size = wanted_size(storage), written = prepare->written;
    if (prepare->fd < 0 || prepare->is_named || !prepare->has_durable_name ||
        size == prepare->segment.size)
        return 0;
    if (size < prepare->segment.size) {
        discard(storage);
        return 0;
    }
    prepare->segment.size = size;
    int code = written == 0 ? 0 : write_header(storage);
    prepare->written = written;
    return code;
}

/* If there is no space for the header, close the file: a spare may be available later. */
static int begin_file(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    int code = os_truncate(storage->os, prepare->fd, 0);
    if (code == 0)
        code = write_header(storage);
    if (code < 0) {
        (void)os_close(storage->os, prepare->fd);
        prepare->fd = -1;
    }
    return code;
}

static int begin(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    struct format_segment segment = next_segment(storage);
    char path[SEGMENT_PATH_MAX];
    uint64_t name = segment.number;
    int fd = compact_take_spare(storage, &name);
    bool is_spare = fd != -ENOENT;
    if (!is_spare)
        fd = os_open(storage->os, segment_path(storage->log_path, name, SEGMENT_TEMPORARY, path),
                     OS_READ | OS_WRITE | OS_CREATE | OS_IN_PLACE);
    if (fd < 0)
        return fd;
    prepare->fd = fd;
    prepare->name = name;
    prepare->segment = segment;
    prepare->reused = is_spare ? storage->segment_bytes : 0;
    prepare->written = prepare->flushed = 0;
    prepare->flush_ticket = 0;
    prepare->is_named = false;
    prepare->has_durable_name = !is_spare; /* a new file may lose its temporary name */
    return is_spare ? 0 : begin_file(storage);
}

/* How much of the segment should be ready by now. All of it if records wait for it. */
static uint64_t due_bytes(const struct storage *storage)
{
    const struct prepare *prepare = &storage->prepare;
    uint64_t grown = storage->position - log_current_segment(storage)->start;
    uint64_t due = PREPARE_AHEAD_BYTES + 2 * grown;
    return due < prepare->segment.size && prepare->shortage == 0 ? due : prepare->segment.size;
}

/* Before more zeros are written, or when the file is complete. */
static bool wants_flush(const struct prepare *prepare)
{
    return prepare->written == prepare->segment.size ||
           (prepare->written > prepare->reused &&
            prepare->written - prepare->flushed >= PREPARE_PIECE_BYTES_MIN);
}

/* Whether the next step may run now. Only writing zeros waits for the log to grow. */
static bool is_due(const struct storage *storage)
{
    const struct prepare *prepare = &storage->prepare;
    uint64_t due = due_bytes(storage);
    return prepare->fd < 0 || prepare->written == 0 || prepare->written < prepare->reused ||
           wants_flush(prepare) || due == prepare->segment.size ||
           prepare->written + PREPARE_PIECE_BYTES_MIN <= due;
}

static int write_piece(struct storage *storage, uint64_t size)
{
    struct prepare *prepare = &storage->prepare;
    uint64_t left = prepare->segment.size - prepare->written, written;
    int code = segment_write_zeros(storage->os, prepare->fd, prepare->written,
                                   size < left ? size : left, &written);
    prepare->written += written;
    return code;
}

/* Drops old bytes and zeros from the page cache before records are written. The system caches large
 * writes in pages of up to 1 MiB, and counts the whole page as written with each record in it. A
 * process that seems to write so much is slowed down. */
static void forget_old_bytes(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    uint64_t size = prepare->reused - prepare->written;
    if (size > PREPARE_FORGET_BYTES)
        size = PREPARE_FORGET_BYTES;
    os_forget(storage->os, prepare->fd, prepare->written, size);
    prepare->written += size;
}

/* Writes an eighth of what is due, so that the pieces grow as the preparation falls back. */
static int write_next_piece(struct storage *storage)
{
    const struct prepare *prepare = &storage->prepare;
    if (prepare->written == 0)
        return write_header(storage);
    if (prepare->written < prepare->reused) {
        forget_old_bytes(storage);
        return 0;
    }
    uint64_t due = due_bytes(storage);
    uint64_t size = due > prepare->written ? (due - prepare->written) / 8 : 0;
    size -= size % STORAGE_BLOCK;
    if (size < PREPARE_PIECE_BYTES_MIN)
        size = PREPARE_PIECE_BYTES_MIN;
    if (size > PREPARE_PIECE_BYTES_MAX)
        size = PREPARE_PIECE_BYTES_MAX;
    return write_piece(storage, size);
}

/* The whole file is on stable storage: gives it its final name. */
static int give_name(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    char from[SEGMENT_PATH_MAX], to[SEGMENT_PATH_MAX];
    int code = os_rename(
        storage->os, segment_path(storage->log_path, prepare->name, SEGMENT_TEMPORARY, from),
        segment_path(storage->log_path, prepare->segment.number, SEGMENT_SUFFIX, to));
    if (code < 0)
        return code;
    prepare->is_named = true;
    prepare->has_durable_name = false;
    prepare->flushes_name = false; /* a flush still under way is for the old name */
    return 0;
}

/* The name is durable too: adds the segment to the list. */
static int hand_over(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    const struct format_segment *made = &prepare->segment;
    struct segment segment = {
        .number = made->number,
        .start = made->start,
        .size = made->size,
        .salt = made->salt,
        .fd = prepare->fd,
        .twin_fd = -1,
        .written = made->start + FORMAT_HEADER_SIZE,
        .flushing = made->start + FORMAT_HEADER_SIZE,
    };
    int code = segment_open_twin(&segment, storage->os, storage->log_path, SEGMENT_SUFFIX);
    if (code < 0)
        return code;
    if (!segment_list_push(&storage->segments, &segment))
        return log_fail(storage, -ENOMEM);
    if (prepare->flush_ticket != 0) {
        assert(prepare->unsettled_ticket == 0);
        prepare->unsettled_ticket = prepare->flush_ticket;
        prepare->unsettled_slot = storage->segments.count - 1;
        prepare->flush_ticket = 0;
    }
    prepare->fd = -1;
    prepare->shortage = 0;
    prepare->size_wanted = 0;
    prepare->is_reclaimed = false;
    return 0;
}

/* Writes all that is missing. A whole segment of zeros would block the loop until the disk has it,
 * so the file system is asked to mark the range as zeros instead. That makes later flushes of
 * records there more expensive. */
static int write_rest(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    int code = prepare->written == 0 ? write_header(storage) : 0;
    if (code == 0 && prepare->written < prepare->reused)
        prepare->written = prepare->reused;
    uint64_t left = prepare->segment.size - prepare->written;
    if (code == 0 && left > PREPARE_HASTE_BYTES) {
        code = os_make_zeros(storage->os, prepare->fd, prepare->written, left);
        if (code == 0)
            prepare->written = prepare->segment.size;
        else if (code == -EOPNOTSUPP)
            code = 0;
    }
    while (code == 0 && prepare->written < prepare->segment.size) {
        steps_add_bytes(&storage->steps, PREPARE_PIECE_BYTES_MAX);
        code = write_piece(storage, PREPARE_PIECE_BYTES_MAX);
    }
    return code;
}

static int finish_now(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    int code = change_size(storage);
    if (code == 0 && prepare->fd < 0)
        code = begin(storage);
    if (code == 0 && !prepare->has_durable_name)
        code = sync_name(storage);
    if (code == 0)
        code = write_rest(storage);
    if (code < 0)
        return code;
    if (prepare->flushed < prepare->segment.size && !prepare->is_named) {
        code = os_fdatasync(storage->os, prepare->fd);
        if (code < 0) {
            discard(storage);
            return code;
        }
        prepare->flushed = prepare->segment.size;
    }
    if (!prepare->is_named)
        code = give_name(storage);
    if (code == 0 && !prepare->has_durable_name)
        code = sync_name(storage);
    return code < 0 ? code : hand_over(storage);
}

int prepare_now(struct storage *storage, uint64_t bytes)
{
    storage->prepare.size_wanted = size_for(storage, bytes);
    int code = finish_now(storage);
    while (storage->code == 0 && segment_wants_space(code) && compact_reclaim(storage))
        code = finish_now(storage);
    return code < 0 ? handle_error(storage, code) : 0;
}

/* Removes the last prepared segment, which is empty. The removal of the segment after it must be
 * durable first: otherwise a power cut could leave a hole in the numbers. */
static bool reclaim_ready(struct storage *storage)
{
    struct segment *last = &storage->segments.items[storage->segments.count - 1];
    char path[SEGMENT_PATH_MAX];
    if (sync_name(storage) < 0 ||
        os_unlink(storage->os,
                  segment_path(storage->log_path, last->number, SEGMENT_SUFFIX, path)) < 0)
        return false;
    segment_close(last, storage->os); /* no record was written to it */
    segment_list_drop_last(&storage->segments);
    return true;
}

bool prepare_reclaim(struct storage *storage, uint32_t last_needed)
{
    struct prepare *prepare = &storage->prepare;
    prepare->is_reclaimed = true;
    prepare->shortage = -ENOSPC;
    prepare->retry_at_ns = 0;
    if (compact_reclaim(storage))
        return true;
    if (prepare->fd >= 0 && !prepare->is_named) {
        discard(storage);
        return true;
    }
    /* A file is between two steps: its flush or its rename is under way. The caller tries again
     * soon. */
    if (prepare->fd >= 0 || prepare->unsettled_ticket != 0)
        return false;
    return storage->segments.count > last_needed + 1 && reclaim_ready(storage);
}

static void note_flushed(struct storage *storage, uint64_t bytes)
{
    struct prepare *prepare = &storage->prepare;
    if (prepare->reused == 0) /* zeros: see forget_old_bytes() */
        os_forget(storage->os, prepare->fd, prepare->flushed, bytes - prepare->flushed);
    prepare->flushed = bytes;
}

bool prepare_on_flush(struct storage *storage, const struct os_flush *done)
{
    struct prepare *prepare = &storage->prepare;
    if (done->ticket == prepare->unsettled_ticket) {
        prepare->unsettled_ticket = 0;
        if (done->result < 0)
            (void)log_fail(storage, done->result); /* the segment may already hold records */
        return true;
    }
    if (done->ticket != prepare->flush_ticket)
        return false;
    prepare->flush_ticket = 0;
    if (prepare->flushes_name) {
        prepare->has_durable_name = done->result == 0;
        if (done->result < 0)
            (void)log_fail(storage, done->result);
    } else if (prepare->is_named) { /* finished in a hurry, with its own flush */
        if (done->result < 0)
            (void)log_fail(storage, done->result);
    } else if (done->result < 0) {
        discard(storage);
        (void)handle_error(storage, done->result);
    } else {
        note_flushed(storage, prepare->flush_bytes);
    }
    return true;
}

static int flush_piece(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    if (!flush_is_inline(&storage->flush)) {
        int code = flush_start(&storage->flush, prepare->fd, &prepare->flush_ticket);
        prepare->flush_bytes = prepare->written;
        prepare->flushes_name = false;
        return code == -EAGAIN ? 0 : code; /* the queue is full: try again in the next turn */
    }
    int code = os_fdatasync(storage->os, prepare->fd);
    if (code < 0)
        discard(storage);
    else
        note_flushed(storage, prepare->written);
    return code;
}

static int step(struct storage *storage)
{
    struct prepare *prepare = &storage->prepare;
    if (prepare->fd < 0)
        return begin(storage);
    if (!prepare->has_durable_name)
        return flush_name(storage);
    if (prepare->is_named)
        return hand_over(storage);
    if (prepare->flushed == prepare->segment.size)
        return give_name(storage);
    return wants_flush(prepare) ? flush_piece(storage) : write_next_piece(storage);
}

/* After a reclaim, space is not taken again while records may need it. */
static bool has_space(const struct storage *storage)
{
    const struct prepare *prepare = &storage->prepare;
    uint64_t taken = prepare->written > prepare->reused ? prepare->written : prepare->reused;
    if (prepare->fd < 0)
        taken = 0;
    return !prepare->is_reclaimed ||
           os_has_space(storage->os, storage->log_path,
                        wanted_size(storage) + storage->segment_bytes - taken);
}

static bool may_retry(const struct storage *storage, struct prepare *prepare, uint64_t now_ns)
{
    if (prepare->retry_at_ns == 0)
        prepare->retry_at_ns = now_ns + PREPARE_RETRY_NS;
    if (now_ns < prepare->retry_at_ns)
        return false;
    prepare->retry_at_ns = now_ns + PREPARE_RETRY_NS;
    return has_space(storage);
}

/* One segment is kept ready. If another was needed and could not be made, it is made too:
 * storage_room() refuses as long as there is a shortage. */
static bool is_wanted(const struct storage *storage)
{
    return !log_has_next(storage) || storage->prepare.shortage < 0;
}

bool prepare_background(struct storage *storage, uint64_t now_ns)
{
    struct prepare *prepare = &storage->prepare;
    if (storage->code < 0 || !is_wanted(storage) || prepare->flush_ticket != 0 ||
        prepare->unsettled_ticket != 0 || !is_due(storage))
        return false;
    bool was_short = prepare->shortage < 0;
    if (was_short && !may_retry(storage, prepare, now_ns))
        return false;
    int code = step(storage);
    if (code < 0)
        (void)handle_error(storage, code);
    if (code < 0)
        return false;
    if (was_short)
        prepare->retry_at_ns = now_ns; /* there is space again: continue with the next call */
    return is_wanted(storage) && prepare->flush_ticket == 0 && is_due(storage);
}
