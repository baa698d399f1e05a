#include "server/storage/log/scan.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"

#define SCAN_READ_BYTES (1024 * 1024)

/* -- Files ------------------------------------------------------------------------------------- */

const char *scan_path(const struct scan *scan, uint32_t slot, char path[SEGMENT_PATH_MAX])
{
    return segment_path(scan->storage->log_path, scan_segment(scan, slot)->number, SEGMENT_SUFFIX,
                        path);
}

int scan_fail_io(const struct scan *scan, int code, const char *what, uint32_t slot,
                 uint64_t offset)
{
    char path[SEGMENT_PATH_MAX];
    return error_set_errno(scan->error, code, "cannot %s '%s' offset %" PRIu64, what,
                           scan_path(scan, slot, path), offset);
}

void scan_release(struct scan *scan)
{
    free(scan->bytes);
    free(scan->members);
}

int scan_open_segment(const struct scan *scan, uint32_t slot)
{
    struct segment *segment = scan_segment(scan, slot);
    if (segment->fd >= 0)
        return 0;
    char path[SEGMENT_PATH_MAX];
    int fd = os_open(scan->storage->os, scan_path(scan, slot, path), scan_flags(scan));
    if (fd < 0)
        return error_set_errno(scan->error, fd, "cannot open '%s' for reading and writing", path);
    segment->fd = fd;
    return 0;
}

void scan_close_segment(const struct scan *scan, uint32_t slot)
{
    struct segment *segment = scan_segment(scan, slot);
    if (segment->fd >= 0)
        (void)os_close(scan->storage->os, segment->fd); /* all writes to it have been flushed */
    segment->fd = -1;
}

static int reserve_window(struct scan *scan, uint64_t size)
{
    if (size <= scan->capacity)
        return 0;
    uint8_t *grown = realloc(scan->bytes, (size_t)size);
    if (grown == NULL)
        return error_set_errno(scan->error, -ENOMEM, "cannot read the log");
    scan->bytes = grown;
    scan->capacity = (size_t)size;
    return 0;
}

static int read_window(struct scan *scan, uint32_t slot, uint64_t offset, uint64_t size)
{
    const struct segment *segment = scan_segment(scan, slot);
    uint64_t piece = size > SCAN_READ_BYTES ? size : SCAN_READ_BYTES;
    if (piece > segment->size - offset)
        piece = segment->size - offset;
    scan_forget_window(scan);
    int code = reserve_window(scan, piece);
    if (code == 0)
        code = scan_open_segment(scan, slot);
    if (code < 0)
        return code;
    size_t done;
    code = segment_read_front(scan->storage->os, segment->fd, scan->bytes, (size_t)piece, offset,
                              &done);
    if (code == -EIO && done >= size) {
        piece = done; /* the unreadable block is reported when the scan reaches it */
    } else if (code < 0) {
        if (code == -EIO && scan->unreadable_offset == 0) {
            scan->unreadable_slot = slot;
            scan->unreadable_offset = offset + done;
        }
        return scan_fail_io(scan, code, "read", slot, offset + done);
    }
    memset(scan->bytes + done, 0, (size_t)piece - done);
    scan->window_slot = slot;
    scan->window_from = offset;
    scan->window_to = offset + piece;
    return 0;
}

int scan_window(struct scan *scan, uint32_t slot, uint64_t offset, uint64_t size,
                const uint8_t **bytes)
{
    assert(offset + size <= scan_segment(scan, slot)->size);
    if (slot != scan->window_slot || offset < scan->window_from ||
        offset + size > scan->window_to) {
        int code = read_window(scan, slot, offset, size);
        if (code < 0)
            return code;
    }
    *bytes = scan->bytes + (offset - scan->window_from);
    return 0;
}

void scan_forget_window(struct scan *scan)
{
    scan->window_from = scan->window_to = 0;
}

/* -- Records ----------------------------------------------------------------------------------- */

/* For types whose content has a fixed size. */
static const uint8_t small_sizes[FORMAT_TYPE_LAST + 1] = {
    [FORMAT_VOTE] = FORMAT_VOTE_SIZE,
    [FORMAT_BASE] = FORMAT_BASE_SIZE,
    [FORMAT_CUT] = FORMAT_CUT_SIZE,
};

static int check_frame(const struct scan *scan, const struct format_frame *frame)
{
    if (frame->version != FORMAT_VERSION)
        return scan_refuse(scan, FAULT_RECORD_VERSION, frame->version, FORMAT_VERSION);
    if (frame->group != FORMAT_GROUP)
        return scan_refuse(scan, FAULT_RECORD_GROUP, frame->group, FORMAT_GROUP);
    if (frame->type < FORMAT_ENTRY || frame->type > FORMAT_TYPE_LAST)
        return scan_refuse(scan, FAULT_RECORD_TYPE, frame->type, FORMAT_TYPE_LAST);
    if (frame->durable > frame->position)
        return scan_refuse(scan, FAULT_RECORD_DURABLE, frame->durable, frame->position);

    uint64_t left = scan_segment(scan, scan->slot)->size - scan->offset; /* at least a block */
    uint64_t size_min = small_sizes[frame->type];
    uint64_t size_max = left > FORMAT_SEAL_BYTES ? size_min : 0;
    if (frame->type == FORMAT_ENTRY) {
        size_min = ENTRY_HEADER_SIZE;
        size_max = left - FORMAT_SEAL_BYTES;
        size_max -= size_max == 0 ? 0 : FORMAT_FRAME_SIZE;
    }
    if (frame->content_size < size_min || frame->content_size > size_max)
        return scan_refuse(scan, FAULT_RECORD_SIZE, frame->content_size, size_max);
    return 0;
}

static bool content_fits(const struct format_frame *frame, const uint8_t *content)
{
    if (frame->type != FORMAT_ENTRY)
        return crc32c(0, content, frame->content_size) == frame->content_sum;
    if (load_u32(content) != frame->content_sum ||
        entry_claimed_size(content, frame->content_size) != frame->content_size)
        return false;
    struct entry entry;
    enum entry_fault fault = entry_parse(content, frame->content_size, &entry, NULL);
    return fault != ENTRY_BAD_SUM && fault != ENTRY_CUT;
}

void scan_note_proof(struct scan *scan, const struct format_frame *frame)
{
    if (frame->durable > scan->proven) {
        scan->proven = frame->durable;
        scan->proof_position = frame->position;
    }
}

static void report_progress(const struct scan *scan)
{
    const struct storage *storage = scan->storage;
    uint64_t start = storage->segments.items[0].start;
    uint64_t end = segment_end(&storage->segments.items[storage->segments.count - 1]);

    log_note_progress(storage, scan_segment(scan, scan->slot)->start - start, end - start);
}

/* Moves past a good record; after a seal, to the next segment. False: there is no next one. */
static bool step_over(struct scan *scan, const struct format_frame *frame)
{
    struct segment *segment = scan_segment(scan, scan->slot);
    scan->offset += format_record_bytes(frame->content_size);
    segment->written = segment->start + scan->offset;
    scan->recovered->records++;
    scan->recovered->bytes += format_record_bytes(frame->content_size);
    if (frame->type != FORMAT_SEAL)
        return true;
    if (scan->slot + 1 == scan->storage->segments.count)
        return false;
    scan_close_segment(scan, scan->slot);
    scan->slot++;
    scan->offset = FORMAT_HEADER_SIZE;
    report_progress(scan);
    return true;
}

/* An unreadable block is reported as a place, not as an error: recover.c decides what it means. */
static int refuse_or_place(const struct scan *scan, int code, enum recover_place *place)
{
    if (!scan_is_unreadable(scan, code))
        return code;
    *place = RECOVER_UNREADABLE;
    return 0;
}

int scan_record(struct scan *scan, enum recover_place *place)
{
    const struct segment *segment = scan_segment(scan, scan->slot);
    const uint8_t *bytes;
    int code = scan_window(scan, scan->slot, scan->offset, STORAGE_BLOCK, &bytes);
    if (code < 0)
        return refuse_or_place(scan, code, place);
    struct format_frame frame;
    switch (format_frame_decode(bytes, segment->salt, segment->start + scan->offset, &frame)) {
    case FORMAT_PLACE_BLANK:
        *place = RECOVER_BLANK;
        return 0;
    case FORMAT_PLACE_GARBAGE:
        *place = RECOVER_GARBAGE;
        return 0;
    case FORMAT_PLACE_FOREIGN:
        *place = RECOVER_FOREIGN;
        return 0;
    case FORMAT_PLACE_FRAME:
        break;
    }
    code = check_frame(scan, &frame);
    if (code == 0)
        code = scan_window(scan, scan->slot, scan->offset,
                           FORMAT_FRAME_SIZE + (uint64_t)frame.content_size, &bytes);
    if (code < 0)
        return refuse_or_place(scan, code, place);
    scan_note_proof(scan, &frame);
    if (!content_fits(&frame, bytes + FORMAT_FRAME_SIZE)) {
        *place = RECOVER_HALF;
        return 0;
    }
    code = scan_accept(scan, &frame, bytes + FORMAT_FRAME_SIZE);
    if (code < 0)
        return code;
    scan->has_proof = frame.type == FORMAT_PROOF;
    if (scan->recovered->committed < frame.committed)
        scan->recovered->committed = frame.committed;
    if (!step_over(scan, &frame)) {
        *place = RECOVER_NO_SEGMENT;
        return 0;
    }
    return 1;
}
