/* Reads entries: from memory if they are there, otherwise from the file, where they are checked
 * again.
 *
 * One read fetches one record, unless the previous entry was read just before: then the caller is
 * working through the log, and a larger piece is read. Bytes before the written position never
 * change, so a piece stays valid until it is replaced. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/storage/log/log.h"

#define READER_AHEAD_BYTES (512 * 1024)
#define READER_BYTES_KEPT (4u << 20)

void reader_init(struct reader *reader)
{
    *reader = (struct reader){ .spare_fd = -1 };
}

void reader_release(struct reader *reader, struct os *os)
{
    for (size_t i = 0; i < sizeof reader->open / sizeof reader->open[0]; i++)
        if (reader->open[i].number != 0)
            (void)os_close(os, reader->open[i].fd); /* only read */
    if (reader->spare_fd >= 0)
        (void)os_close(os, reader->spare_fd);
    free(reader->bytes);
    free(reader->gathered);
    reader_init(reader);
}

void reader_let_go(struct reader *reader)
{
    if (reader->capacity <= READER_BYTES_KEPT)
        return;
    free(reader->bytes);
    reader->bytes = NULL;
    reader->capacity = 0;
    reader->from = reader->to = 0;
}

void reader_forget(struct storage *storage, uint64_t number)
{
    struct reader *reader = &storage->reader;
    for (size_t i = 0; i < sizeof reader->open / sizeof reader->open[0]; i++) {
        if (reader->open[i].number != number)
            continue;
        (void)os_close(storage->os, reader->open[i].fd); /* only read */
        reader->open[i].number = 0;
    }
    /* The closed file may have used the spare descriptor: take it back before other code does. */
    if (reader->spare_fd < 0)
        (void)reader_hold_spare(storage);
}

int reader_hold_spare(struct storage *storage)
{
    char path[SEGMENT_PATH_MAX];
    int fd = os_open(storage->os, segment_join(storage->path, "lock", path), OS_READ);
    if (fd < 0)
        return fd;
    storage->reader.spare_fd = fd;
    return 0;
}

/* Closes one of our descriptors, so that another file can be opened. False: there is none left. */
static bool give_one_back(struct reader *reader, struct os *os)
{
    if (reader->spare_fd >= 0) {
        (void)os_close(os, reader->spare_fd);
        reader->spare_fd = -1;
        return true;
    }
    for (size_t i = 0; i < sizeof reader->open / sizeof reader->open[0]; i++) {
        if (reader->open[i].number == 0)
            continue;
        (void)os_close(os, reader->open[i].fd);
        reader->open[i].number = 0;
        return true;
    }
    return false;
}

/* A descriptor for reading `segment`. Segments that the log has closed are opened again, a few at a
 * time. */
static int descriptor_of(struct storage *storage, const struct segment *segment)
{
    if (segment->fd >= 0)
        return segment->fd;
    struct reader *reader = &storage->reader;
    const uint32_t open_max = sizeof reader->open / sizeof reader->open[0];
    for (uint32_t i = 0; i < open_max; i++)
        if (reader->open[i].number == segment->number)
            return reader->open[i].fd;
    char path[SEGMENT_PATH_MAX];
    int fd =
        os_open(storage->os, segment_path(storage->log_path, segment->number, SEGMENT_SUFFIX, path),
                OS_READ);
    while ((fd == -EMFILE || fd == -ENFILE) && give_one_back(reader, storage->os))
        fd = os_open(storage->os, path, OS_READ);
    if (fd < 0)
        return fd;
    uint32_t taken = reader->next_open++ % open_max;
    if (reader->open[taken].number != 0)
        (void)os_close(storage->os, reader->open[taken].fd);
    reader->open[taken].number = segment->number;
    reader->open[taken].fd = fd;
    return fd;
}

/* Fills the reader like segment_read(). */
static ptrdiff_t read_in_steps(struct storage *storage, int fd, size_t size, uint64_t offset)
{
    size_t done = 0;

    while (done < size) {
        const size_t piece = steps_piece(&storage->steps, size - done);
        const ptrdiff_t count =
            segment_read(storage->os, fd, storage->reader.bytes + done, piece, offset + done);
        if (count < 0)
            return count;
        done += (size_t)count;
        if ((size_t)count < piece)
            break;
    }
    return (ptrdiff_t)done;
}

/* Reads [position, position + size) into the reader, with read-ahead up to `ahead` bytes in
 * total. */
static int fetch(struct storage *storage, const struct segment *segment, uint64_t position,
                 uint64_t size, uint64_t ahead)
{
    struct reader *reader = &storage->reader;
    if (position >= reader->from && position + size <= reader->to)
        return 0;
    /* Never read past the written position: later writes would be missing from the piece. */
    uint64_t end = segment->written;
    if (position + size > end)
        return -EBADMSG;
    if (end - position > (size > ahead ? size : ahead))
        end = position + (size > ahead ? size : ahead);
    if (end - position > reader->capacity) {
        uint8_t *bytes = realloc(reader->bytes, (size_t)(end - position));
        if (bytes == NULL)
            return -ENOMEM;
        reader->bytes = bytes;
        reader->capacity = (size_t)(end - position);
    }
    reader->from = reader->to = 0;
    int fd = descriptor_of(storage, segment);
    if (fd < 0)
        return fd;
    ptrdiff_t count =
        read_in_steps(storage, fd, (size_t)(end - position), position - segment->start);
    if (count < 0)
        return (int)count;
    if ((uint64_t)count < size)
        return -EBADMSG;
    reader->from = position;
    reader->to = position + (uint64_t)count;
    return 0;
}

static bool is_the_entry(struct storage *storage, const struct segment *segment, uint64_t index,
                         const uint8_t *bytes, struct entry *entry)
{
    const struct position_item *item = positions_get(&storage->positions, index);
    struct format_frame frame;
    uint32_t size = storage_size(storage, index);
    struct entry parsed;
    if (format_frame_decode(bytes, segment->salt, item->position, &frame) != FORMAT_PLACE_FRAME ||
        frame.type != FORMAT_ENTRY || frame.content_size != size)
        return false;
    if (entry_parse(bytes + FORMAT_FRAME_SIZE, size, &parsed, &storage->steps) != ENTRY_GOOD ||
        parsed.size != size || parsed.index != index || parsed.chain != item->chain)
        return false;
    *entry = parsed;
    return true;
}

static int read_entry(struct storage *storage, uint64_t index, struct entry *entry,
                      struct error *error)
{
    const struct position_item *item = positions_get(&storage->positions, index);
    const struct segment *segment =
        &storage->segments.items[segment_list_find(&storage->segments, item->position)];
    uint64_t size = FORMAT_FRAME_SIZE + (uint64_t)storage_size(storage, index);
    uint64_t ahead = index == storage->reader.last_index + 1 ? READER_AHEAD_BYTES : 0;

    char path[SEGMENT_PATH_MAX];
    (void)segment_path(storage->log_path, segment->number, SEGMENT_SUFFIX, path);
    int code = fetch(storage, segment, item->position, size, ahead);
    if (code < 0 && code != -EBADMSG)
        return error_set_errno(error, code,
                               "cannot read entry %" PRIu64 " from '%s' offset %" PRIu64, index,
                               path, item->position - segment->start);
    if (code < 0 ||
        !is_the_entry(storage, segment, index,
                      storage->reader.bytes + (item->position - storage->reader.from), entry))
        return error_set(error, -EBADMSG,
                         "'%s' offset %" PRIu64 ": entry %" PRIu64
                         " was written here, and other bytes came back: the disk or another "
                         "program has changed them",
                         path, item->position - segment->start, index);
    storage->reader.last_index = index;
    return 0;
}

/* Whether the cached entry was appended in this turn and is not written yet. It has just been
 * created or checked, so its checksum is not verified again for each follower. Entries that wait
 * for space, or are written in slices, may be older. */
static bool is_staged(const struct storage *storage, uint64_t index)
{
    return storage->staged_count > 0 && storage->space_error == 0 && storage->sliced == 0 &&
           positions_get(&storage->positions, index)->position >= storage->staged[0].frame.position;
}

int storage_entry(struct storage *storage, uint64_t index, struct entry *entry, struct error *error)
{
    assert(index > storage->positions.base);
    assert(index <= storage->positions.last);

    uint64_t base = positions_bytes_end(&storage->positions, index - 1);
    struct shared *shared = NULL;
    const uint8_t *bytes = cache_find(&storage->cache, index, base, &shared);
    if (bytes == NULL)
        return read_entry(storage, index, entry, error);
    if (is_staged(storage, index))
        entry_read(bytes, entry);
    else if (entry_parse(bytes, storage_size(storage, index), entry, &storage->steps) != ENTRY_GOOD)
        return error_set(error, -EBADMSG, "entry %" PRIu64 " has changed in this process's memory",
                         index);
    entry->shared = shared;
    return 0;
}

int storage_piece(struct storage *storage, uint64_t index, uint32_t offset, uint32_t size,
                  const uint8_t **bytes, struct error *error)
{
    assert(offset + (uint64_t)size <= storage_size(storage, index));
    uint64_t base = positions_bytes_end(&storage->positions, index - 1);
    const uint8_t *cached = cache_find(&storage->cache, index, base, NULL);
    if (cached != NULL) {
        *bytes = cached + offset;
        return 0;
    }
    uint64_t at = positions_get(&storage->positions, index)->position + FORMAT_FRAME_SIZE + offset;
    const struct segment *segment =
        &storage->segments.items[segment_list_find(&storage->segments, at)];
    int code = fetch(storage, segment, at, size, READER_AHEAD_BYTES);
    char path[SEGMENT_PATH_MAX];
    if (code < 0)
        return error_set_errno(
            error, code, "cannot read entry %" PRIu64 " from '%s' offset %" PRIu64, index,
            segment_path(storage->log_path, segment->number, SEGMENT_SUFFIX, path),
            at - segment->start);
    *bytes = storage->reader.bytes + (at - storage->reader.from);
    return 0;
}

/* Copies an entry out of the reader's buffer, which the next read may overwrite. */
static int gather(struct reader *reader, size_t *gathered, struct entry *entry)
{
    if (*gathered + entry->size > reader->gathered_capacity)
        return -ENOMEM;
    uint8_t *bytes = reader->gathered + *gathered;
    memcpy(bytes, entry->bytes, entry->size);
    entry->bytes = bytes;
    entry->payload = bytes + ENTRY_HEADER_SIZE;
    *gathered += entry->size;
    return 0;
}

static int reserve_gathered(struct reader *reader, uint64_t size)
{
    if (size <= reader->gathered_capacity)
        return 0;
    uint8_t *bytes = realloc(reader->gathered, (size_t)size);
    if (bytes == NULL)
        return -ENOMEM;
    reader->gathered = bytes;
    reader->gathered_capacity = (size_t)size;
    return 0;
}

int storage_entries(struct storage *storage, uint64_t first, uint32_t count, struct entry *entries,
                    struct error *error)
{
    struct reader *reader = &storage->reader;
    size_t gathered = 0;

    for (uint32_t i = 0; i < count; i++) {
        uint64_t base = positions_bytes_end(&storage->positions, first + i - 1);
        bool is_cached = cache_find(&storage->cache, first + i, base, NULL) != NULL;
        int code = storage_entry(storage, first + i, &entries[i], error);
        if (code < 0)
            return code;
        if (is_cached || count == 1)
            continue;
        /* Reserve room for all entries at once, so that the earlier ones do not move. */
        if (gathered == 0)
            code = reserve_gathered(reader, storage_span(storage, first, first + count - 1));
        if (code == 0)
            code = gather(reader, &gathered, &entries[i]);
        if (code < 0)
            return error_set_errno(error, code, "cannot gather entries %" PRIu64 " to %" PRIu64,
                                   first, first + count - 1);
    }
    return 0;
}
