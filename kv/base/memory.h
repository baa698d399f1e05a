/* The caller's allocator, with a count of the bytes that are allocated.
 *
 * Invariant: `bytes` is the sum of the sizes of everything that is allocated. All structures of the
 * store take their memory here, so that kv_stats() can return the memory use in O(1). */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "kv/base/allocator.h"

struct memory {
    struct kv_allocator allocator;
    uint64_t bytes;
    int64_t steps_left; /* steps until the next call of kv_allocator.breathe */
};

#define MEMORY_STEP_BYTES 1024u

/* Every loop that may be long counts its steps. Every so many steps, kv_allocator.breathe is
 * called, so that a busy node still sends heartbeats. A step is about a microsecond or less, or a
 * KiB that is copied or compared. No result may depend on the count: it differs between nodes. */
void memory_breathe(struct memory *memory);

static inline void memory_steps(struct memory *memory, size_t count)
{
    memory->steps_left -= (int64_t)count;
    if (memory->steps_left <= 0)
        memory_breathe(memory);
}

static inline void memory_step(struct memory *memory)
{
    memory_steps(memory, 1);
}

static inline void memory_step_bytes(struct memory *memory, size_t size)
{
    memory_steps(memory, 1 + size / MEMORY_STEP_BYTES);
}

/* None of these returns NULL. New memory is not initialized. `size` is at least 1. */
void *memory_alloc(struct memory *memory, size_t size);
void *memory_resize(struct memory *memory, void *block, size_t size, size_t new_size);
void memory_release(struct memory *memory, void *block, size_t size);

/* Takes a reference to the caller's bytes instead of copying them (kv_allocator.keep). Returns the
 * reference, or NULL if they must be copied. They count as allocated memory, since the caller would
 * free them if the store did not need them. */
void *memory_reference(struct memory *memory, const uint8_t *bytes, size_t size);
void memory_unreference(struct memory *memory, void *reference, size_t size);
