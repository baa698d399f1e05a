#include "server/script/blocks.h"

#include <stdlib.h>
#include <string.h>

#ifndef BLOCKS_ARE_POISONED
#define ASAN_POISON_MEMORY_REGION(bytes, size) ((void)0)
#define ASAN_UNPOISON_MEMORY_REGION(bytes, size) ((void)0)
#endif

struct free_block {
    struct free_block *next;
};

static size_t list_of(size_t size)
{
    return (size + BLOCKS_SIZE_STEP - 1) / BLOCKS_SIZE_STEP;
}

void *blocks_get(struct blocks *blocks, size_t size)
{
    if (size > BLOCKS_SIZE_MAX)
        return malloc(size);
    const size_t list = list_of(size);
    struct free_block *block = blocks->lists[list];
    if (block == NULL)
        return malloc(list * BLOCKS_SIZE_STEP);
    ASAN_UNPOISON_MEMORY_REGION(block, list * BLOCKS_SIZE_STEP);
    blocks->lists[list] = block->next;
    blocks->kept_bytes -= list * BLOCKS_SIZE_STEP;
    return block;
}

void *blocks_resize(struct blocks *blocks, void *block, size_t old_size, size_t size)
{
    if (old_size > BLOCKS_SIZE_MAX && size > BLOCKS_SIZE_MAX)
        return realloc(block, size);
    if (list_of(old_size) == list_of(size))
        return block;
    void *other = blocks_get(blocks, size);
    if (other == NULL)
        return NULL;
    memcpy(other, block, size < old_size ? size : old_size);
    blocks_put(blocks, block, old_size);
    return other;
}

void blocks_put(struct blocks *blocks, void *block, size_t size)
{
    const size_t list = list_of(size), kept_bytes = blocks->kept_bytes + list * BLOCKS_SIZE_STEP;
    struct free_block *freed = block;

    if (size > BLOCKS_SIZE_MAX || kept_bytes > BLOCKS_KEPT_BYTES_MAX) {
        free(block);
        return;
    }
    freed->next = blocks->lists[list];
    ASAN_POISON_MEMORY_REGION(freed + 1, list * BLOCKS_SIZE_STEP - sizeof *freed);
    blocks->lists[list] = freed;
    blocks->kept_bytes = kept_bytes;
}

void blocks_release(struct blocks *blocks)
{
    for (size_t list = 1; list <= list_of(BLOCKS_SIZE_MAX); list++)
        while (blocks->lists[list] != NULL)
            free(blocks_get(blocks, list * BLOCKS_SIZE_STEP));
}
