/* A growing array that never moves more than a few kilobytes at once.
 *
 * Elements are in segments of ARRAY_SEGMENT. Only the smallest level is allocated in part:
 *
 *     up to 1024 elements      root -> elements
 *     up to 512 segments       root -> [ segment, segment, … ]
 *     beyond                   root -> [ page, page, … ],  page -> [ segment × 512 ]
 *
 * The allocated size depends only on the count, with at most an eighth to spare. So it need not be
 * stored, and arrays with the same count take the same memory. One push or pop allocates at most
 * one segment and one page. It copies at most a root: 1024 elements, or 64 KiB of page pointers at
 * 2^32 elements.
 *
 * A pointer to an element is valid until the next push or pop, since small arrays move. */
#pragma once

#include <assert.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/base/memory.h"

#define ARRAY_SEGMENT 1024u /* elements in a segment */
#define ARRAY_PAGE 512u     /* segments in a page */

struct array {
    void *root; /* NULL if empty */
    uint32_t count;
    uint32_t element_size;
};

void array_init(struct array *array, uint32_t element_size); /* takes no memory */
/* Frees the array incrementally: at most `blocks` allocations in one call. Returns the unused part
 * of that budget; 0 means that the caller must call again. */
uint32_t array_release(struct array *array, struct memory *memory, uint32_t blocks);

/* Adds an element at the end. Its bytes are not initialized. */
void *array_push(struct array *array, struct memory *memory);
/* Adds `more` elements at the end. */
void array_extend(struct array *array, struct memory *memory, uint32_t more);
/* Removes the last element. */
void array_pop(struct array *array, struct memory *memory);

static inline void *array_segment(const struct array *array, uint32_t segment)
{
    void **directory = (void **)array->root;
    if (array->count <= ARRAY_SEGMENT * ARRAY_PAGE)
        return directory[segment];
    void **page = (void **)directory[segment / ARRAY_PAGE];
    return page[segment % ARRAY_PAGE];
}

static inline void *array_at(const struct array *array, uint32_t i)
{
    assert(i < array->count);
    uint8_t *elements = (uint8_t *)array->root;
    if (array->count > ARRAY_SEGMENT)
        elements = (uint8_t *)array_segment(array, i / ARRAY_SEGMENT);
    return elements + (size_t)(i % ARRAY_SEGMENT) * array->element_size;
}
