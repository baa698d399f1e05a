/* Slabs: small blocks with 32-bit handles, packed without holes.
 *
 * Blocks of about the same size share chunks of SLAB_CHUNK_SIZE; only the last chunk of a size is
 * partly filled. To keep it so, slab_free() moves the last block of the size into the hole. So
 * memory use follows what is stored now, whatever was stored before, and there is no free list to
 * search or keep. The price: the caller must be able to find every reference to the block that
 * moved.
 *
 *     handle = number of the chunk (21 bits) | index in the chunk (11 bits);  0 is no block
 *
 * So the slabs hold at most 2^21 - 1 chunks of 32 KiB, 64 GiB. One more chunk would stop the
 * program, so memory limits must stay below that.
 *
 * A pointer from slab_at() is valid until its block, or another block of the same size, is
 * freed. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/base/array.h"
#include "kv/base/memory.h"

#define SLAB_CHUNK_SIZE 32768u
#define SLAB_INDEX_BITS 11
#define SLAB_CHUNKS_MAX ((1u << (32 - SLAB_INDEX_BITS)) - 1)
#define SLAB_BLOCK_MIN 16u
#define SLAB_BLOCK_MAX 1024u
/* Sizes in steps of 4 up to 256 bytes, of 8 up to 512, of 16 up to 1024. */
#define SLAB_CLASSES 128

struct slab_chunk {
    uint8_t *memory;
    uint32_t stride; /* bytes from block to block */
    uint32_t
        previous; /* the previous chunk of this size class; if unused, the next unused chunk number; 0: none */
};

struct slab_class {
    uint32_t chunk; /* the last chunk; 0 if there is none */
    uint32_t count; /* blocks in that chunk */
};

struct slab {
    struct array chunks; /* struct slab_chunk; chunk number n is at index n - 1 */
    uint32_t unused;     /* head of the free list of chunk numbers, or 0 */
    uint8_t *spare;      /* the memory of one free chunk, or NULL */
    struct slab_class classes[SLAB_CLASSES];
};

void slab_init(struct slab *slab); /* allocates nothing */
/* Frees the slab and all its blocks incrementally, like array_release(). Nothing else may be done
 * with the slab afterwards. */
uint32_t slab_release(struct slab *slab, struct memory *memory, uint32_t blocks);

/* The bytes that a block of `size` (SLAB_BLOCK_MIN to SLAB_BLOCK_MAX) occupies, a multiple of 4.
 * Blocks with the same stride are interchangeable. Every block's address is a multiple of 4 too. */
uint32_t slab_stride(uint32_t size);

/* Whether one more block of this size can be allocated without exceeding SLAB_CHUNKS_MAX. */
bool slab_has_space(const struct slab *slab, uint32_t size);

uint32_t slab_alloc(struct slab *slab, struct memory *memory, uint32_t size);

/* Frees a block. If another block has moved to `handle`, returns its old handle, which is no longer
 * valid; otherwise returns 0. */
uint32_t slab_free(struct slab *slab, struct memory *memory, uint32_t handle);

/* The last block of this size, or 0 if there is none. Freeing it moves no other block. */
uint32_t slab_last(const struct slab *slab, uint32_t size);

static inline struct slab_chunk *slab_chunk(const struct slab *slab, uint32_t handle)
{
    return (struct slab_chunk *)array_at(&slab->chunks, (handle >> SLAB_INDEX_BITS) - 1);
}

static inline void *slab_at(const struct slab *slab, uint32_t handle)
{
    const struct slab_chunk *chunk = slab_chunk(slab, handle);
    return chunk->memory + (size_t)(handle & ((1u << SLAB_INDEX_BITS) - 1)) * chunk->stride;
}
