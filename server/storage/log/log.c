/* The growing end of the log: append and write. (log_flush.c tracks what is durable.)
 *
 * An appended record gets its position in the stream, and waits in memory. storage_flush() writes
 * all waiting records, with one system call for each segment, and then starts a flush. So a turn
 * costs one write and one flush, however much it has appended, and errors come out where the caller
 * can handle them.
 *
 * A write that fails for lack of space is not fatal, since nothing depends on it yet. Raft already
 * has the records, and other nodes may commit them. So they stay staged, keep their positions in
 * the stream, and are written when there is space. Until then storage_room() refuses everything,
 * votes included, and storage_done() does not report them: so the node promises nothing that a
 * crash could undo. A partial write looks like a torn tail, and the next write overwrites it. A
 * *flush* that fails is final, even for lack of space. */
#include "server/storage/log/log.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"

int log_fail(struct storage *storage, int code)
{
    assert(code < 0);
    /* -ENOSPC means that the caller may try again; this error is final. */
    if (storage->code == 0)
        storage->code = code == -ENOSPC ? -EIO : code;
    return storage->code;
}

/* -- Writing ----------------------------------------------------------------------------------- */

/* Whether most of the record is written in advance, in slices. The loop must not wait for the disk,
 * and writing megabytes would take long. */
static bool is_sliced(const struct log_staged *staged)
{
    return staged->frame.content_size > LOG_SLICE_BYTES;
}

/* The number of content bytes in a record's first block. */
#define FIRST_BYTES (STORAGE_BLOCK - FORMAT_FRAME_SIZE)

static struct iovec part_of(const void *bytes, size_t size)
{
    return (struct iovec){ .iov_base = (void *)(uintptr_t)bytes, .iov_len = size };
}

/* The rest of a record's last block. It is written too: the system would have to read the rest of a
 * partly written block, and a reused segment has old bytes there. */
static struct iovec padding_of(uint32_t content_size)
{
    return part_of(segment_zeros,
                   format_record_bytes(content_size) - FORMAT_FRAME_SIZE - content_size);
}

/* Writes the next slice of the part after the first block. Recovery ignores it until the frame is
 * written. */
static int write_slice(struct storage *storage, const struct log_staged *staged)
{
    const struct segment *segment = &storage->segments.items[staged->slot];
    uint32_t from = FIRST_BYTES + storage->sliced, size = staged->frame.content_size - from;
    struct iovec parts[2] = { part_of(staged->content + from, size),
                              padding_of(staged->frame.content_size) };
    int part_count = 2;
    if (size > LOG_SLICE_BYTES) {
        size = LOG_SLICE_BYTES;
        parts[0].iov_len = size;
        part_count = 1;
    }
    uint64_t at = staged->frame.position + STORAGE_BLOCK + storage->sliced;
    int code = segment_write(storage->os, segment->fd, parts, part_count, at - segment->start);
    if (code == 0)
        storage->sliced += size;
    return code;
}

/* Where flushes block, all slices are written in one turn, and each is flushed: the node can breathe
 * between short flushes, but not within a long one. */
static int flush_slice(struct storage *storage, const struct log_staged *staged)
{
    const int code = os_fdatasync(storage->os, storage->segments.items[staged->slot].fd);

    steps_add_bytes(&storage->steps, LOG_SLICE_BYTES);
    return code < 0 ? log_fail(storage, code) : 0;
}

/* Writes `count` staged records, all of one segment. Of a sliced record, only the first block is
 * left to write. */
static int write_run(struct storage *storage, const struct log_staged *run, uint32_t count)
{
    uint8_t frames[LOG_STAGE_RECORDS][FORMAT_FRAME_SIZE];
    struct iovec parts[3 * LOG_STAGE_RECORDS];
    int part_count = 0;
    struct segment *segment = &storage->segments.items[run->slot];

    for (uint32_t i = 0; i < count; i++) {
        struct format_frame frame = run[i].frame;
        frame.durable = storage->durable;
        frame.term = storage->term;
        frame.voted_for = storage->voted_for;
        format_frame_encode(&frame, segment->salt, frames[i]);
        parts[part_count++] = part_of(frames[i], FORMAT_FRAME_SIZE);
        const uint8_t *content = run[i].content == NULL ? run[i].small : run[i].content;
        if (is_sliced(&run[i])) {
            parts[part_count++] = part_of(content, FIRST_BYTES);
        } else {
            parts[part_count++] = part_of(content, frame.content_size);
            parts[part_count++] = padding_of(frame.content_size);
        }
    }
    int code = segment_write(storage->os, segment->fd, parts, part_count,
                             run->frame.position - segment->start);
    if (code < 0)
        return code;
    const struct format_frame *last = &run[count - 1].frame;
    segment->written = last->position + format_record_bytes(last->content_size);
    segment->is_sealed = last->type == FORMAT_SEAL;
    return 0;
}

static void forget_staged(struct storage *storage, uint32_t count)
{
    storage->staged_count -= count;
    if (storage->staged_count > 0) {
        memmove(storage->staged, storage->staged + count,
                storage->staged_count * sizeof storage->staged[0]);
        return;
    }
    storage->staged_bytes = 0;
    cache_trim(&storage->cache);
}

/* How many staged records, from `first` on, one call may write. */
static uint32_t run_length(const struct storage *storage, uint32_t first)
{
    const struct log_staged *run = &storage->staged[first];
    uint32_t count = 1, left = storage->staged_count - first;
    if (is_sliced(run))
        return 1;
    while (count < left && count < LOG_STAGE_RECORDS && run[count].slot == run->slot &&
           !is_sliced(&run[count]))
        count++;
    return count;
}

int log_write_staged(struct storage *storage)
{
    uint32_t first = 0;
    int code = storage->code;
    while (first < storage->staged_count && code == 0) {
        const struct log_staged *run = &storage->staged[first];
        if (is_sliced(run) && FIRST_BYTES + storage->sliced < run->frame.content_size) {
            code = write_slice(storage, run);
            if (code < 0 || !flush_is_inline(&storage->flush))
                break;
            code = flush_slice(storage, run);
            continue;
        }
        uint32_t count = run_length(storage, first);
        code = write_run(storage, run, count);
        if (code < 0)
            break;
        first += count;
        storage->sliced = 0;
    }
    if (storage->code < 0)
        return storage->code;
    forget_staged(storage, first);
    storage->space_error = segment_wants_space(code) ? code : 0;
    return code < 0 && storage->space_error == 0 ? log_fail(storage, code) : 0;
}

int log_write_staged_with_reclaim(struct storage *storage)
{
    int code;
    do
        code = log_write_staged(storage);
    while (code == 0 && storage->space_error < 0 && prepare_reclaim(storage, storage->current));
    return code;
}

static int reserve_staged(struct storage *storage)
{
    if (storage->staged_count < storage->staged_capacity)
        return 0;
    uint32_t capacity = storage->staged_capacity + LOG_STAGE_RECORDS;
    struct log_staged *staged = realloc(storage->staged, capacity * sizeof *staged);
    if (staged == NULL)
        return log_fail(storage, -ENOMEM);
    storage->staged = staged;
    storage->staged_capacity = capacity;
    return 0;
}

/* Gives a record its position at the end of the stream. There must be room for it. */
static void stage(struct storage *storage, enum format_type type, const uint8_t *content,
                  uint32_t content_size, uint32_t content_sum)
{
    assert(storage->staged_count < storage->staged_capacity);
    uint64_t bytes = format_record_bytes(content_size);
    assert(storage->position + bytes <= segment_end(log_current_segment(storage)));

    storage->staged[storage->staged_count++] = (struct log_staged){
        .frame =
            {
                .type = (uint16_t)type,
                .version = FORMAT_VERSION,
                .group = FORMAT_GROUP,
                .content_size = content_size,
                .content_sum = content_sum,
                .position = storage->position,
                .committed = storage->committed,
            },
        .slot = storage->current,
        .content = content,
    };
    storage->proof.committed = storage->committed;
    storage->position += bytes;
    storage->staged_bytes += bytes;
    storage->appended_bytes += bytes;
}

/* The bytes left for records in this ready segment, before its seal. */

static uint64_t room_in(const struct storage *storage, uint32_t slot)
{
    const struct segment *segment = &storage->segments.items[slot];
    uint64_t from = segment->start + FORMAT_HEADER_SIZE;
    if (slot == storage->current)
        from = storage->position;
    return segment_end(segment) - FORMAT_SEAL_BYTES - from;
}

static uint64_t room_to_seal(const struct storage *storage)
{
    return room_in(storage, storage->current);
}

/* The room left in the current segment. If no next segment is ready, it excludes LOG_KEPT_BYTES. */
static uint64_t room_here(const struct storage *storage)
{
    uint64_t room = room_to_seal(storage);
    uint64_t kept = log_has_next(storage) ? 0 : LOG_KEPT_BYTES;
    return room > kept ? room - kept : 0;
}

static void roll(struct storage *storage)
{
    assert(log_has_next(storage));
    stage(storage, FORMAT_SEAL, NULL, 0, 0);
    storage->current++;
    storage->position = log_current_segment(storage)->start + FORMAT_HEADER_SIZE;
}

static int make_room_in_file(struct storage *storage, uint64_t bytes)
{
    int code = 0;
    while (code == 0 && room_here(storage) < bytes) {
        if (!log_has_next(storage))
            code = prepare_now(storage, bytes);
        else if ((code = reserve_staged(storage)) == 0)
            roll(storage);
    }
    return code;
}

/* Makes room for a record of `bytes` in the file and among the staged records. */
static int make_room(struct storage *storage, uint64_t bytes, bool may_use_kept)
{
    int code = 0;
    if (!may_use_kept || room_to_seal(storage) < bytes)
        code = make_room_in_file(storage, bytes);
    bool is_stage_full =
        storage->staged_count >= LOG_STAGE_RECORDS || storage->staged_bytes >= LOG_STAGE_BYTES;
    if (code == 0 && is_stage_full && storage->space_error == 0 && storage->sliced == 0)
        code = log_write_staged(storage);
    return code == 0 ? reserve_staged(storage) : code;
}

/* Whether records of `bytes` in total, split into entries in any way, fit into the prepared
 * segments, and leave `kept` bytes at their end. */
static bool is_ready(const struct storage *storage, uint64_t bytes, uint64_t kept)
{
    const struct segment_list *segments = &storage->segments;
    uint32_t last = segments->count - 1;
    if (room_here(storage) >= bytes + (log_has_next(storage) ? 0 : kept))
        return true;
    kept += LOG_KEPT_BYTES;

    uint64_t smallest = UINT64_MAX, usable_count = 0;
    for (uint32_t slot = storage->current + 1; slot <= last; slot++) {
        uint64_t room = room_in(storage, slot);
        uint64_t kept_here = slot == last ? kept : 0;
        /* Records that did not fit before come here, and they are at most all of `bytes`. */
        if (room >= bytes + kept_here)
            return true;
        if (kept_here > 0)
            continue;
        usable_count++;
        if (room < smallest)
            smallest = room;
    }
    /* The log leaves a segment when the next record does not fit. So two neighbours hold more than
     * the room of one, and k segments more than k / 2 times that room. */
    return usable_count > 0 && usable_count > 2 * bytes / smallest;
}

/* Whether the disk may take more records. If records have used up the space of the prepared
 * segments, only the reserve is left. */
static bool takes_records(const struct storage *storage, bool reserved)
{
    return storage->space_error == 0 && (reserved || !storage->prepare.is_reclaimed);
}

bool storage_room(struct storage *storage, size_t size, bool reserved)
{
    uint64_t bytes = format_record_bytes(size);
    if (reserved && storage->space_error < 0)
        (void)log_write_staged_with_reclaim(storage);
    if (!takes_records(storage, reserved))
        return false;
    while (storage->code == 0 && !is_ready(storage, bytes, reserved ? 0 : STORAGE_RESERVE_BYTES))
        if (prepare_is_short(storage, bytes) || prepare_is_futile(storage, bytes) ||
            prepare_now(storage, bytes) < 0)
            return false;
    return storage->code == 0;
}

bool storage_expects_room(const struct storage *storage, size_t size)
{
    uint64_t bytes = format_record_bytes(size);
    return storage->code == 0 && takes_records(storage, false) &&
           (is_ready(storage, bytes, STORAGE_RESERVE_BYTES) || !prepare_is_short(storage, bytes));
}

/* An entry goes into a ready segment, or into the file that becomes the next one. */
uint64_t storage_room_at_most(const struct storage *storage, uint64_t free_bytes)
{
    const uint64_t held = prepare_held_bytes(storage);
    uint64_t most = free_bytes < UINT64_MAX - held ? free_bytes + held : UINT64_MAX;

    for (uint32_t slot = storage->current; slot < storage->segments.count; slot++)
        most = room_in(storage, slot) > most ? room_in(storage, slot) : most;
    return most;
}

static uint64_t reserve_after(const struct entry *entry, bool reserved)
{
    if (entry->kind == ENTRY_NOOP)
        return 0;
    return reserved ? STORAGE_RESERVE_BYTES / 2 : STORAGE_RESERVE_BYTES;
}

uint32_t storage_room_for(struct storage *storage, const struct entry *entries, uint32_t count,
                          uint64_t term)
{
    uint32_t slot = storage->current, fitting = 0;
    uint64_t room = room_in(storage, slot);
    while (storage->code == 0 && fitting < count) {
        bool reserved = entries[fitting].kind == ENTRY_NOOP || entries[fitting].term < term;
        if (!takes_records(storage, reserved))
            break;
        uint64_t bytes = format_record_bytes(entries[fitting].size);
        bool is_last = slot + 1 == storage->segments.count;
        uint64_t kept = is_last ? LOG_KEPT_BYTES + reserve_after(&entries[fitting], reserved) : 0;
        if (room >= bytes + kept) {
            room -= bytes;
            fitting++;
        } else if (!is_last) {
            room = room_in(storage, ++slot);
        } else if (prepare_is_short(storage, bytes) || prepare_now(storage, bytes) < 0) {
            break;
        }
    }
    return fitting;
}

/* -- Append ------------------------------------------------------------------------------------ */

int storage_append(struct storage *storage, const struct entry *entry)
{
    assert(entry->index > storage->positions.base);
    assert(entry->index <= storage->positions.last + 1);
    assert(entry->size >= ENTRY_HEADER_SIZE);

    if (storage->code < 0)
        return storage->code;
    if (entry->size > ENTRY_SIZE_MAX)
        return -EFBIG;
    int code = make_room(storage, format_record_bytes(entry->size), false);
    if (code < 0)
        return code;
    uint64_t base = positions_bytes_end(&storage->positions, entry->index - 1);
    if (!positions_reserve(&storage->positions))
        return log_fail(storage, -ENOMEM);
    const uint8_t *kept = cache_put(&storage->cache, base, entry);
    if (kept == NULL)
        return log_fail(storage, -ENOMEM);
    positions_put(&storage->positions, entry->index, storage->position, entry->chain, entry->size);
    uint32_t sum = load_u32(kept); /* an entry begins with the checksum of its other bytes */
    stage(storage, FORMAT_ENTRY, kept, entry->size, sum);
    log_note_term(storage, entry->term);
    return 0;
}

static int append_small(struct storage *storage, enum format_type type, const uint8_t *content,
                        uint32_t size, bool may_use_kept)
{
    assert(size <= FORMAT_SMALL_MAX);
    if (storage->code < 0)
        return storage->code;
    int code = make_room(storage, format_record_bytes(size), may_use_kept);
    if (code < 0)
        return code;
    struct log_staged *staged = &storage->staged[storage->staged_count];
    stage(storage, type, NULL, size, crc32c(0, content, size));
    memcpy(staged->small, content, size);
    return 0;
}

int storage_vote(struct storage *storage, uint64_t term, uint32_t voted_for)
{
    uint8_t vote[FORMAT_VOTE_SIZE];
    format_vote_encode(term, voted_for, vote);
    int code = append_small(storage, FORMAT_VOTE, vote, sizeof vote, false);
    if (code == 0)
        log_note_vote(storage, term, voted_for);
    return code;
}

/* The index is not written by itself: the next record or proof includes it. */
void storage_note_committed(struct storage *storage, uint64_t index)
{
    assert(index <= storage->positions.last);
    if (storage->committed < index)
        storage->committed = index;
}

bool log_has_room_for_cut(const struct storage *storage)
{
    return log_has_next(storage) || room_to_seal(storage) >= format_record_bytes(FORMAT_CUT_SIZE);
}

int log_cut(struct storage *storage, const struct format_cut *cut)
{
    uint8_t content[FORMAT_CUT_SIZE];
    format_cut_encode(cut, content);
    return append_small(storage, FORMAT_CUT, content, sizeof content, true);
}

bool log_is_at_seal(const struct storage *storage)
{
    return room_to_seal(storage) == 0;
}

bool log_has_room_for_proof(const struct storage *storage)
{
    return is_ready(storage, format_record_bytes(0), STORAGE_RESERVE_BYTES);
}

int log_proof(struct storage *storage)
{
    return append_small(storage, FORMAT_PROOF, segment_zeros, 0, false);
}

int storage_reset(struct storage *storage, const struct storage_base *base)
{
    assert((base->index == 0) == (base->term == 0));
    uint8_t content[FORMAT_BASE_SIZE];
    format_base_encode(base, content);
    int code = append_small(storage, FORMAT_BASE, content, sizeof content, true);
    if (code < 0)
        return code;
    /* Staged entries must still be written, before this record. Their bytes stay in the cache,
     * where they are no longer looked up, until the next entry replaces them. */
    positions_reset(&storage->positions, base->index);
    storage->base_chain = base->chain;
    log_note_term(storage, base->term);
    return 0;
}
