/* The place where the next record should be is all that is kept: the segment, its header once it could
 * be read, and the offset. A call reads from there as far as good records go, so each record is decoded
 * once in a life, and a call that finds a hole costs one frame.
 *
 * A good record: a frame that belongs where it stands (salt and position, server/storage/log/format.h) and
 * a content that fits its checksum. Nothing else of recovery is repeated here: whether terms, indices
 * and chains fit is the oracle's question, and a tail that is not whole is simply not there yet.
 *
 * A seal sends the reader to the next segment. It is written only when that one is durable under its
 * name, or a power cut would leave a log that recovery has to refuse: S22. */
#include "tests/sim/rules/stable_log.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/endian.h"
#include "server/storage/log/format.h"
#include "tests/sim/machine/memory.h"
#include "tests/sim/rules/stable_snapshot.h"

#define PATH_SIZE 1024
#define PATH_FORMAT "%s%016" PRIx64 ".segment"
#define SEGMENT_SUFFIX ".segment"
#define SNAPSHOT_SUFFIX ".snapshot"
#define NUMBER_DIGITS 16

struct stable_log {
    struct oracle *oracle;
    const struct disk *disk;
    int node;
    char prefix[PATH_SIZE]; /* <path>/<node_id>/log/ */
    size_t prefix_size;
    char snapshots[PATH_SIZE]; /* <path>/<node_id>/snapshot/ */
    bool follows;              /* between a rescan and a reset */
    bool expects_damage;
    bool has_beginning; /* an entry or a base was read since the last rescan */

    char path[PATH_SIZE + 32]; /* of the segment of the next record */
    uint64_t number;
    bool has_header;
    struct format_segment segment; /* if has_header */
    uint64_t offset;
};

static void go_to_segment(struct stable_log *log, uint64_t number)
{
    log->number = number;
    log->has_header = false;
    log->offset = FORMAT_HEADER_SIZE;
    int size = snprintf(log->path, sizeof log->path, PATH_FORMAT, log->prefix, number);
    assert(size > 0 && (size_t)size < sizeof log->path);
}

struct stable_log *stable_log_new(struct oracle *oracle, const struct disk *disk, int node,
                                  const char *path, uint32_t node_id)
{
    struct memory *before = memory_enter(NULL);
    struct stable_log *log = calloc(1, sizeof *log);
    if (log == NULL)
        abort();
    memory_enter(before);
    log->oracle = oracle;
    log->disk = disk;
    log->node = node;
    int size = snprintf(log->prefix, sizeof log->prefix, "%s/%" PRIu32 "/log/", path, node_id);
    assert(size > 0 && (size_t)size < sizeof log->prefix);
    log->prefix_size = (size_t)size;
    size =
        snprintf(log->snapshots, sizeof log->snapshots, "%s/%" PRIu32 "/snapshot/", path, node_id);
    assert(size > 0 && (size_t)size < sizeof log->snapshots);
    go_to_segment(log, 1);
    log->follows = true;
    return log;
}

void stable_log_free(struct stable_log *log)
{
    if (log == NULL)
        return;
    struct memory *before = memory_enter(NULL);
    free(log);
    memory_enter(before);
}

/* -- Records ------------------------------------------------------------------------------------- */

/* An entry carries its own checksum, of all but these four bytes; other contents are summed whole. */
static bool content_fits(const struct format_frame *frame, const uint8_t *content,
                         struct entry *entry)
{
    switch (frame->type) {
    case FORMAT_ENTRY:
        return frame->content_size >= ENTRY_HEADER_SIZE &&
               load_u32(content) == frame->content_sum &&
               entry_parse(content, frame->content_size, entry, NULL) == ENTRY_GOOD &&
               entry->size == frame->content_size;
    case FORMAT_VOTE:
        return frame->content_size == FORMAT_VOTE_SIZE &&
               crc32c(0, content, FORMAT_VOTE_SIZE) == frame->content_sum;
    case FORMAT_BASE:
        return frame->content_size == FORMAT_BASE_SIZE &&
               crc32c(0, content, FORMAT_BASE_SIZE) == frame->content_sum;
    case FORMAT_CUT:
        return frame->content_size == FORMAT_CUT_SIZE &&
               crc32c(0, content, FORMAT_CUT_SIZE) == frame->content_sum;
    case FORMAT_SEAL:
    case FORMAT_PROOF:
        return frame->content_size == 0;
    default:
        return false;
    }
}

static void tell(struct stable_log *log, const struct format_frame *frame, const uint8_t *content,
                 const struct entry *entry)
{
    struct storage_base base;
    struct format_cut cut;
    uint64_t term;
    uint32_t voted_for;

    if (frame->type == FORMAT_ENTRY && !log->has_beginning)
        oracle_durable_first(log->oracle, log->node, entry->index);
    log->has_beginning |= frame->type == FORMAT_ENTRY || frame->type == FORMAT_BASE;
    switch (frame->type) {
    case FORMAT_ENTRY:
        oracle_durable_entry(log->oracle, log->node, entry->index, entry->term, entry->chain);
        break;
    case FORMAT_VOTE:
        if (format_vote_decode(content, &term, &voted_for))
            oracle_durable_vote(log->oracle, log->node, term, voted_for);
        break;
    case FORMAT_BASE:
        format_base_decode(content, &base);
        oracle_durable_base(log->oracle, log->node, base.index, base.term, base.chain);
        break;
    case FORMAT_CUT: /* with the vote in force, which may stand in what goes */
        if (format_cut_decode(content, &cut))
            oracle_durable_vote(log->oracle, log->node, cut.term, cut.voted_for);
        break;
    default:
        break;
    }
}

static void pass_seal(struct stable_log *log)
{
    size_t size;

    go_to_segment(log, log->number + 1);
    if (disk_stable_bytes(log->disk, log->path, &size) == NULL)
        oracle_durable_dead_end(log->oracle, log->node, log->number - 1);
}

/* Takes the next record in, if it is there. */
static bool take_record(struct stable_log *log, const uint8_t *bytes, size_t size)
{
    struct format_frame frame;
    struct entry entry = { 0 };

    if (log->offset > size || size - log->offset < FORMAT_FRAME_SIZE)
        return false;
    const uint8_t *place = bytes + log->offset;
    uint64_t position = log->segment.start + log->offset;
    if (format_frame_decode(place, log->segment.salt, position, &frame) != FORMAT_PLACE_FRAME)
        return false;
    if (size - log->offset - FORMAT_FRAME_SIZE < frame.content_size)
        return false;
    const uint8_t *content = place + FORMAT_FRAME_SIZE;
    if (!content_fits(&frame, content, &entry))
        return false;
    tell(log, &frame, content, &entry);
    if (frame.type == FORMAT_SEAL)
        pass_seal(log);
    else
        log->offset += format_record_bytes(frame.content_size);
    return true;
}

/* -- The stream ---------------------------------------------------------------------------------- */

static bool read_header(struct stable_log *log, const uint8_t *bytes, size_t size)
{
    uint64_t found;

    if (!log->has_header || log->offset == FORMAT_HEADER_SIZE)
        log->has_header = size >= FORMAT_HEADER_SIZE &&
                          format_header_decode(bytes, &log->segment, &found) == FORMAT_HEADER_GOOD;
    return log->has_header;
}

/* Reads on as far as good records go. The disk's bytes stay where they are meanwhile: nothing here
 * changes a file. */
static void read_on(struct stable_log *log)
{
    for (;;) {
        size_t size = 0;
        uint64_t number = log->number;
        const uint8_t *bytes = disk_stable_bytes(log->disk, log->path, &size);
        if (bytes == NULL || !read_header(log, bytes, size))
            return;
        while (log->number == number)
            if (!take_record(log, bytes, size))
                return;
    }
}

/* -- Names --------------------------------------------------------------------------------------- */

/* The number in the name of a file in this folder, 0: another name. */
static uint64_t number_of(const char *folder, const char *path, const char *suffix)
{
    size_t size = strlen(folder);
    char *end;

    if (strncmp(path, folder, size) != 0 || strlen(path) != size + NUMBER_DIGITS + strlen(suffix))
        return 0;
    uint64_t number = strtoull(path + size, &end, 16);
    return end == path + size + NUMBER_DIGITS && strcmp(end, suffix) == 0 ? number : 0;
}

/* The first segment of those that follow each other up to the last one: what a compaction has left
 * below is no part of the log. */
static uint64_t first_segment(const struct stable_log *log)
{
    uint64_t first = 1, last = 0;
    const char *path;

    for (int i = 0; (path = disk_name(log->disk, log->prefix, i)) != NULL; i++) {
        uint64_t number = number_of(log->prefix, path, SEGMENT_SUFFIX);
        if (number == 0)
            continue;
        if (number != last + 1)
            first = number;
        last = number;
    }
    return first;
}

/* -- Snapshots ----------------------------------------------------------------------------------- */

static void take_snapshot(const struct stable_log *log, const char *path)
{
    struct oracle_snapshot snapshot;
    size_t size;
    uint64_t index = number_of(log->snapshots, path, SNAPSHOT_SUFFIX);
    const uint8_t *bytes = index == 0 ? NULL : disk_stable_bytes(log->disk, path, &size);

    if (bytes == NULL)
        return;
    const char *why = stable_snapshot_read(bytes, size, &snapshot);
    if (why == NULL && snapshot.index != index)
        why = "it is another one than its name says";
    if (why == NULL)
        oracle_durable_snapshot(log->oracle, log->node, &snapshot);
    else if (!log->expects_damage)
        oracle_durable_bad_snapshot(log->oracle, log->node, index, why);
}

static void take_snapshots(const struct stable_log *log)
{
    const char *path;

    for (int i = 0; (path = disk_name(log->disk, log->snapshots, i)) != NULL; i++)
        take_snapshot(log, path);
}

void stable_log_expect_damage(struct stable_log *log)
{
    if (log != NULL)
        log->expects_damage = true;
}

/* ------------------------------------------------------------------------------------------------ */

void stable_log_on_stable(struct stable_log *log, const char *path)
{
    if (!log->follows)
        return;
    struct memory *process = memory_enter(NULL);
    take_snapshot(log, path);
    memory_enter(process);
    if (strncmp(path, log->prefix, log->prefix_size) != 0)
        return;
    /* Of another segment, it matters only where the name of ours came behind its bytes: the reader
     * waits at its beginning then. */
    if (log->has_header && strcmp(path, log->path) != 0)
        return;
    struct memory *before = memory_enter(NULL);
    read_on(log);
    memory_enter(before);
}

void stable_log_reset(struct stable_log *log)
{
    if (log != NULL)
        log->follows = false;
}

void stable_log_rescan(struct stable_log *log)
{
    if (log == NULL)
        return;
    struct memory *before = memory_enter(NULL);
    uint64_t first = first_segment(log);
    log->follows = true;
    log->has_beginning = first == 1;
    take_snapshots(log);
    go_to_segment(log, first);
    read_on(log);
    if (!log->has_beginning)
        oracle_durable_empty(log->oracle, log->node);
    memory_enter(before);
}
