#include "server/base/buffer.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/steps.h"

bool buffer_reserve(struct buffer *buffer, size_t room)
{
    if (buffer_room(buffer) >= room)
        return true;

    /* Moving `size` bytes must gain room for half as many new ones. Otherwise a full queue would be
     * moved for each small piece that a slow reader takes. */
    size_t wanted = buffer->size + buffer->size / 2 + room;
    if (wanted <= buffer->capacity) {
        memmove(buffer->memory, buffer->memory + buffer->start, buffer->size);
        buffer->start = 0;
        return true;
    }

    size_t capacity = BUFFER_BYTES_MIN;
    while (capacity < wanted)
        capacity *= 2;
    /* realloc() moves the pages of a large block, and copies nothing. */
    const bool is_moved = buffer->start == 0 && buffer->size > BUFFER_BYTES_KEPT;
    uint8_t *memory = realloc(is_moved ? buffer->memory : NULL, capacity);
    if (memory == NULL)
        return false;
    if (!is_moved && buffer->size > 0)
        memcpy(memory, buffer->memory + buffer->start, buffer->size);
    if (!is_moved)
        free(buffer->memory);
    buffer->memory = memory;
    buffer->capacity = capacity;
    buffer->start = 0;
    return true;
}

void buffer_must_reserve(struct buffer *buffer, size_t room)
{
    if (!buffer_reserve(buffer, room))
        abort();
}

void buffer_must_add(struct buffer *buffer, const void *bytes, size_t count)
{
    buffer_must_reserve(buffer, count);
    buffer_add(buffer, bytes, count);
}

void buffer_must_add_long(struct buffer *buffer, const void *bytes, size_t count,
                          struct steps *steps)
{
    buffer_must_reserve(buffer, count);
    if (count > 0)
        steps_copy(steps, buffer_end(buffer), bytes, count);
    buffer_added(buffer, count);
}

uint8_t *buffer_end(struct buffer *buffer)
{
    return buffer->memory + buffer->start + buffer->size;
}

size_t buffer_room(const struct buffer *buffer)
{
    return buffer->capacity - buffer->start - buffer->size;
}

void buffer_added(struct buffer *buffer, size_t count)
{
    assert(count <= buffer_room(buffer));
    buffer->size += count;
    if (buffer->size > buffer->peak)
        buffer->peak = buffer->size;
}

void buffer_add(struct buffer *buffer, const void *bytes, size_t count)
{
    assert(count <= buffer_room(buffer));
    if (count > 0) /* the pointers may be NULL */
        memcpy(buffer_end(buffer), bytes, count);
    buffer_added(buffer, count);
}

const uint8_t *buffer_front(const struct buffer *buffer)
{
    return buffer->memory + buffer->start;
}

void buffer_take(struct buffer *buffer, size_t count)
{
    assert(count <= buffer->size);
    buffer->start += count;
    buffer->size -= count;
    if (buffer->size == 0)
        buffer->start = 0;
}

void buffer_tidy(struct buffer *buffer)
{
    if (buffer->size == 0 && buffer->capacity > BUFFER_BYTES_MIN &&
        buffer->peak <= buffer->capacity / 4)
        buffer_release(buffer);
    buffer->peak = buffer->size;
}

void buffer_let_go(struct buffer *buffer)
{
    if (buffer->size == 0 && buffer->capacity > BUFFER_BYTES_KEPT)
        buffer_release(buffer);
}

void buffer_release(struct buffer *buffer)
{
    free(buffer->memory);
    *buffer = (struct buffer){ 0 };
}
