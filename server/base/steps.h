/* Counts the steps of work that may be long, so that the node can breathe meanwhile
 * (server/node/breath.h). A step is one round of a loop, about a microsecond or less; or a KiB that
 * is copied, summed or written. The store has the same in kv/base/memory.h.
 *
 *     for (size_t i = 0; i < count; i++) {
 *         steps_add(steps);
 *         ...
 *
 * A breath only writes to other nodes. So count anywhere, except while a frame for one of them is
 * half queued, or inside of a call to TLS. A struct of zeros never breathes. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define STEPS_BYTES 1024u
/* Cut longer copies, sums and writes into pieces of this size, and count each. */
#define STEPS_PIECE_BYTES (1u << 20)

struct steps {
    void (*breathe)(void *context);
    void *context;
    uint32_t period; /* breathe() is called after so many steps */
    int64_t left;
};

static inline void steps_add_many(struct steps *steps, size_t count)
{
    steps->left -= (int64_t)count;
    if (steps->left > 0)
        return;
    steps->left = steps->period;
    if (steps->breathe != NULL)
        steps->breathe(steps->context);
}

static inline void steps_add(struct steps *steps)
{
    steps_add_many(steps, 1);
}

static inline void steps_add_bytes(struct steps *steps, size_t size)
{
    steps_add_many(steps, 1 + size / STEPS_BYTES);
}

/* The size of the next piece of `left` bytes, which it counts. `steps` may be NULL. */
static inline size_t steps_piece(struct steps *steps, size_t left)
{
    const size_t size = left < STEPS_PIECE_BYTES ? left : STEPS_PIECE_BYTES;

    if (steps != NULL)
        steps_add_bytes(steps, size);
    return size;
}

/* Whether memcmp() would return 0. */
static inline bool steps_are_equal(struct steps *steps, const void *a, const void *b, size_t size)
{
    for (size_t at = 0, piece; at < size; at += piece) {
        piece = steps_piece(steps, size - at);
        if (memcmp((const uint8_t *)a + at, (const uint8_t *)b + at, piece) != 0)
            return false;
    }
    return true;
}

/* memcpy() of any size, also of 0 bytes. `steps` may be NULL. */
static inline void steps_copy(struct steps *steps, void *to, const void *from, size_t size)
{
    for (size_t at = 0, piece; at < size; at += piece) {
        piece = steps_piece(steps, size - at);
        memcpy((uint8_t *)to + at, (const uint8_t *)from + at, piece);
    }
}

/* memmove() of any size, to a lower address. */
static inline void steps_move_down(struct steps *steps, void *to, const void *from, size_t size)
{
    for (size_t at = 0, piece; at < size; at += piece) {
        piece = steps_piece(steps, size - at);
        memmove((uint8_t *)to + at, (const uint8_t *)from + at, piece);
    }
}
