/* The unsent bytes for one client: a queue of blocks that is filled at the end and sent from the
 * front.
 *
 * The first block is small, since most connections send one short reply in a turn. Further blocks
 * are larger. A large value gets a block of its exact size, or is not copied at all if it is
 * shared. Small blocks return to a pool. An empty output holds no block. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "server/base/shared.h"

struct output_block; /* opaque */

struct output_pool {
    struct output_block *free;
    uint32_t free_count;
    uint64_t memory_bytes; /* of all blocks in use */
};

struct output {
    struct output_block *first, *last;
    size_t size; /* unsent bytes */
};

#define OUTPUT_PARTS_MAX 64

void output_pool_release(struct output_pool *pool);

/* Appends a copy of the bytes if there is room already. Otherwise returns false, and adds
 * nothing. */
bool output_fill(struct output *output, const void *bytes, size_t size);
/* The memory that must be allocated to append `size` bytes. */
size_t output_growth(const struct output *output, size_t size);
/* Appends a copy of the bytes. Returns false, and adds nothing, if out of memory. */
bool output_append(struct output *output, struct output_pool *pool, const void *bytes, size_t size);
/* Like output_append(), without a copy. The bytes are in `shared`, which is referenced until they
 * are sent. */
bool output_lend(struct output *output, struct output_pool *pool, const uint8_t *bytes, size_t size,
                 struct shared *shared);
/* Gets the front of the queue for one vectored write. Returns the number of parts. */
int output_parts(const struct output *output, struct iovec parts[OUTPUT_PARTS_MAX]);
/* Removes the first `size` bytes, after they were sent. */
void output_consume(struct output *output, struct output_pool *pool, size_t size);
void output_release(struct output *output, struct output_pool *pool);
