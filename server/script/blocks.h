/* Memory for Lua. A run makes hundreds of small strings, tables and closures, and the collector
 * frees them in bursts, which overflow the caches of malloc(). So small blocks that are freed wait
 * in a list for each size. All zero is a struct without any. */
#pragma once

#include <stddef.h>

/* The address sanitizer is told which blocks are free, or it would miss a use of a value that Lua
 * has collected. */
#ifdef __SANITIZE_ADDRESS__ /* gcc */
#define BLOCKS_ARE_POISONED
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) /* clang */
#define BLOCKS_ARE_POISONED
#endif
#endif
#ifdef BLOCKS_ARE_POISONED
#include <sanitizer/asan_interface.h>
#endif

#define BLOCKS_SIZE_STEP 16u
#define BLOCKS_SIZE_MAX 1024u            /* larger ones are the C library's */
#define BLOCKS_KEPT_BYTES_MAX (1u << 20) /* in all lists */

struct blocks {
    struct free_block *lists[BLOCKS_SIZE_MAX / BLOCKS_SIZE_STEP + 1];
    size_t kept_bytes;
};

/* As malloc(), realloc() and free(), but the caller knows the size of a block, which is above 0. */
void *blocks_get(struct blocks *blocks, size_t size);
void *blocks_resize(struct blocks *blocks, void *block, size_t old_size, size_t size);
void blocks_put(struct blocks *blocks, void *block, size_t size);

/* Frees those in the lists. */
void blocks_release(struct blocks *blocks);
