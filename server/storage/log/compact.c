/* Compaction: when a snapshot covers the front of the log, its segments are removed, or kept as
 * spare files for new segments.
 *
 *     storage_compact(first_kept)  entries before it are dropped from memory at once
 *     a cut is appended            "segments before number n may be gone", with the current vote
 *     … it is durable
 *     one file a call              renamed: a spare has a temporary name; or unlinked
 *     prepare.c wants a new one    the directory is flushed; a spare gets a new header and its name
 *
 * It keeps as many spares as one snapshot frees, since the log needs them until the next snapshot.
 * It keeps one more, since a log that grows evenly frees sometimes one more and sometimes one less.
 * So in the steady state no file is created or removed, and only records are written. If the node
 * needs the space for something else, spares are deleted.
 *
 * A crash at any point leaves a directory that opens:
 *
 *   - A segment is removed only when a durable cut allows it, and that cut is in a segment that
 *     stays. So recovery still notices a segment that is missing for another reason. The cut also
 *     repeats the current vote, which may have been in a removed segment. Files are removed in any
 *     order: segments before a hole are leftovers.
 *   - storage_compact() asserts that a durable snapshot covers the dropped entries.
 *   - A spare keeps its bytes until it is needed, and its temporary name is durable before any of
 *     them changes. So no start can find new bytes under the old name, which a power cut may bring
 *     back.
 *   - A start finds the spares by their temporary names.
 *
 * A cut needs a block of the stream. One is kept free for it at the end of the prepared segments,
 * so compaction works on a full disk: there is room for the cut, and a spare needs no space to
 * become a segment. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include "server/storage/log/log.h"

#define FORGET_BYTES_MIN (32u << 20) /* a smaller file is removed in a few milliseconds */
#define FORGET_BYTES (4u << 20)      /* a multiple of the largest pages */

void storage_compact(struct storage *storage, uint64_t first_kept)
{
    struct positions *positions = &storage->positions;
    assert(first_kept <= storage->snapshots.newest.index + 1);
    assert(first_kept <= positions->last + 1);
    if (first_kept > positions->base + 1) {
        storage->base_chain = storage_chain(storage, first_kept - 1);
        positions_drop(positions, first_kept - 1);
    }
    uint32_t slot = storage->current;
    if (positions->base < positions->last)
        slot = segment_list_find(&storage->segments,
                                 positions_get(positions, positions->base + 1)->position);
    struct compact *compact = &storage->compact;
    if (storage->segments.items[slot].number == compact->wanted)
        return;
    compact->wanted = storage->segments.items[slot].number;
    compact->spares_max = slot < COMPACT_SPARES_MAX ? slot + 1 : COMPACT_SPARES_MAX;
}

/* -- The list of segments ---------------------------------------------------------------------- */

static void drop_first(struct storage *storage)
{
    assert(storage->current > 0 && storage->flush_slot > 0 && storage->open_slot > 0);
    segment_list_drop_first(&storage->segments);
    storage->current--;
    storage->flush_slot--;
    storage->open_slot--;
    for (uint32_t i = 0; i < storage->staged_count; i++) {
        assert(storage->staged[i].slot > 0);
        storage->staged[i].slot--;
    }
    for (int i = 0; i < storage->flush_count; i++) {
        assert(storage->flushes[i].slot > 0);
        storage->flushes[i].slot--;
    }
    if (storage->prepare.unsettled_ticket != 0) {
        assert(storage->prepare.unsettled_slot > 0);
        storage->prepare.unsettled_slot--;
    }
}

/* The number of the first segment that must stay, as far as is durable. */
static uint64_t first_needed(const struct storage *storage)
{
    const struct compact *compact = &storage->compact;
    bool is_durable = compact->cut_number != 0 && storage->durable >= compact->cut_end;
    /* A cut found at the start allows nothing until storage_compact() is called: entries before it
     * may still be read. */
    uint64_t number = is_durable ? compact->cut_number : 0;
    return number < compact->wanted ? number : compact->wanted;
}

/* -- Steps ------------------------------------------------------------------------------------- */

static void append_cut(struct storage *storage)
{
    struct compact *compact = &storage->compact;
    struct format_cut cut = {
        .number = compact->wanted,
        .term = storage->term,
        .voted_for = storage->voted_for,
    };
    if (log_cut(storage, &cut) < 0)
        return;
    compact->cut_number = compact->wanted;
    compact->cut_end = storage->position;
    (void)log_flush(storage); /* log_flush() keeps the error in `storage` */
}

static void unlink_segment(struct storage *storage, uint64_t number, const char *suffix)
{
    char path[SEGMENT_PATH_MAX];
    /* If it stays, the next start removes it. */
    (void)flush_remove(&storage->flush, segment_path(storage->log_path, number, suffix, path));
}

/* A file that a start has adopted may have the number of a segment that came later. */
static bool is_name_taken(const struct storage *storage, uint64_t number)
{
    const struct prepare *prepare = &storage->prepare;
    for (uint32_t i = 0; i < storage->compact.spare_count; i++)
        if (storage->compact.spares[i] == number)
            return true;
    return prepare->fd >= 0 && !prepare->is_named && prepare->name == number;
}

/* Keeps the segment's file as a spare. False: there are enough, or it could not be renamed. */
static bool make_spare(struct storage *storage, const struct segment *segment)
{
    struct compact *compact = &storage->compact;
    char from[SEGMENT_PATH_MAX], to[SEGMENT_PATH_MAX];
    if (compact->spare_count >= compact->spares_max || segment->size != storage->segment_bytes ||
        is_name_taken(storage, segment->number) ||
        os_rename(storage->os,
                  segment_path(storage->log_path, segment->number, SEGMENT_SUFFIX, from),
                  segment_path(storage->log_path, segment->number, SEGMENT_TEMPORARY, to)) < 0)
        return false;
    compact->spares[compact->spare_count++] = segment->number;
    return true;
}

/* Most of the time to remove a large file goes into freeing its pages in the system's cache. */
static void forget_pages(struct storage *storage, const struct segment *segment)
{
    char path[SEGMENT_PATH_MAX];
    const int fd =
        os_open(storage->os, segment_path(storage->log_path, segment->number, SEGMENT_SUFFIX, path),
                OS_READ);

    if (fd < 0)
        return;
    for (uint64_t at = 0; at < segment->size; at += FORGET_BYTES) {
        os_forget(storage->os, fd, at, FORGET_BYTES);
        steps_add_bytes(&storage->steps, FORGET_BYTES);
    }
    (void)os_close(storage->os, fd); /* only read */
}

static void remove_first(struct storage *storage)
{
    struct segment first = storage->segments.items[0];
    assert(segment_end(&first) <= storage->durable);
    assert(first.fd < 0 && first.twin_fd < 0);
    drop_first(storage);
    reader_forget(storage, first.number);
    if (make_spare(storage, &first))
        return;
    if (first.size > FORGET_BYTES_MIN)
        forget_pages(storage, &first);
    unlink_segment(storage, first.number, SEGMENT_SUFFIX);
}

/* Whether a half-prepared segment lacks space that a spare could free. */
static bool helps_preparation(const struct storage *storage)
{
    const struct prepare *prepare = &storage->prepare;
    return storage->compact.spare_count > 0 && prepare->fd >= 0 &&
           segment_wants_space(prepare->shortage);
}

static bool cut_is_due(const struct storage *storage)
{
    const struct compact *compact = &storage->compact;
    return compact->wanted > compact->cut_number &&
           compact->wanted > storage->segments.items[0].number;
}

static bool has_removable(const struct storage *storage)
{
    return storage->segments.items[0].number < first_needed(storage);
}

bool compact_background(struct storage *storage)
{
    struct compact *compact = &storage->compact;
    if (has_removable(storage)) {
        remove_first(storage);
    } else if (cut_is_due(storage) && log_has_room_for_cut(storage)) {
        append_cut(storage);
    } else if (helps_preparation(storage)) {
        unlink_segment(storage, compact->spares[--compact->spare_count], SEGMENT_TEMPORARY);
        storage->prepare.retry_at_ns = 1; /* now there is space: retry at once */
    } else {
        return false;
    }
    return storage->code == 0;
}

bool compact_reclaim(struct storage *storage)
{
    struct compact *compact = &storage->compact;
    char path[SEGMENT_PATH_MAX];
    if (compact->spare_count == 0)
        return false;
    uint64_t number = compact->spares[--compact->spare_count];
    return os_unlink(storage->os,
                     segment_path(storage->log_path, number, SEGMENT_TEMPORARY, path)) == 0;
}

/* Not while the log begins anew (heal.c): its positions begin anew too, and a file must never hold
 * an old record of another log at the position where a new one will be. */
bool compact_adopt_spare(struct storage *storage, uint64_t number)
{
    struct compact *compact = &storage->compact;
    char path[SEGMENT_PATH_MAX];
    if (storage->heal.phase != HEAL_NONE || compact->spare_count == COMPACT_SPARES_MAX)
        return false;
    int fd = os_open(storage->os, segment_path(storage->log_path, number, SEGMENT_TEMPORARY, path),
                     OS_READ);
    int64_t size = fd < 0 ? fd : os_file_size(storage->os, fd);
    if (fd >= 0)
        (void)os_close(storage->os, fd); /* only read */
    if (size != storage->segment_bytes)  /* another size, or a file that was being filled */
        return false;
    compact->spares[compact->spare_count++] = number;
    return true;
}

int compact_take_spare(struct storage *storage, uint64_t *name)
{
    struct compact *compact = &storage->compact;
    char path[SEGMENT_PATH_MAX];
    if (compact->spare_count == 0)
        return -ENOENT;
    uint64_t number = compact->spares[compact->spare_count - 1];
    int fd = os_open(storage->os, segment_path(storage->log_path, number, SEGMENT_TEMPORARY, path),
                     OS_READ | OS_WRITE | OS_IN_PLACE);
    if (storage_is_shortage(fd))
        return fd;
    compact->spare_count--;
    if (fd == -EOPNOTSUPP) { /* a new file takes less space than overwriting this one */
        unlink_segment(storage, number, SEGMENT_TEMPORARY);
        return -ENOENT;
    }
    *name = number;
    return fd;
}
