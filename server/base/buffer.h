/* A queue of bytes in contiguous memory: added at the end, taken from the front, read in place.
 * Used for both directions of a link.
 *
 * All zero is an empty buffer. It grows to the next power of two when more room is needed, and
 * frees memory in buffer_tidy() after a peak. Moving bytes to the front costs no more than the
 * bytes added since, so the total cost is linear in the data that passes through. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BUFFER_BYTES_MIN 8192
#define BUFFER_BYTES_KEPT (1u << 20)

struct buffer {
    uint8_t *memory;
    size_t capacity;
    size_t start; /* of the content */
    size_t size;
    size_t peak; /* the largest `size` since the last buffer_tidy() */
};

/* Makes room for `room` bytes after the end. False: out of memory, and nothing has changed. */
bool buffer_reserve(struct buffer *buffer, size_t room);
/* For callers that cannot go on without the memory: these abort if there is none. The first makes room
 * for `room` bytes. The second copies the bytes to the end. */
void buffer_must_reserve(struct buffer *buffer, size_t room);
void buffer_must_add(struct buffer *buffer, const void *bytes, size_t count);
/* The same for up to hundreds of megabytes: it counts its steps (steps.h). */
struct steps;
void buffer_must_add_long(struct buffer *buffer, const void *bytes, size_t count,
                          struct steps *steps);
/* Where to write the next byte, valid until the next call; and how many fit there. */
uint8_t *buffer_end(struct buffer *buffer);
size_t buffer_room(const struct buffer *buffer);
/* `count` bytes have been written at the end. */
void buffer_added(struct buffer *buffer, size_t count);
/* Copies the bytes to the end. The room must have been reserved. */
void buffer_add(struct buffer *buffer, const void *bytes, size_t count);

const uint8_t *buffer_front(const struct buffer *buffer);
void buffer_take(struct buffer *buffer, size_t count);

/* Call it from time to time: frees the memory of an empty buffer that is much larger than its
 * recent content. */
void buffer_tidy(struct buffer *buffer);
/* For buffers that are mostly empty: frees the memory of an empty buffer that has grown beyond
 * BUFFER_BYTES_KEPT. */
void buffer_let_go(struct buffer *buffer);
void buffer_release(struct buffer *buffer);
