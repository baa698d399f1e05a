#include "kv/base/array.h"

_Static_assert(sizeof(struct array) <= 16, "there is one for each of 16384 slots");

/* The capacity that is allocated for `count` elements: rounded up in steps of 4 to 64, so at most
 * an eighth more (or 3). */
static uint32_t array_capacity(uint32_t count)
{
    uint32_t step = 4;
    while (step < 64 && count > step * 16)
        step *= 2;
    return (count + step - 1) / step * step;
}

/* Resizes an allocation from `count` elements of `size` bytes to `new_count`. */
static void *fit(struct memory *memory, void *block, uint32_t count, uint32_t new_count,
                 size_t size)
{
    size_t capacity = array_capacity(count) * size;
    size_t new_capacity = array_capacity(new_count) * size;
    if (capacity == new_capacity)
        return block;
    if (capacity == 0)
        return memory_alloc(memory, new_capacity);
    if (new_capacity == 0) {
        memory_release(memory, block, capacity);
        return NULL;
    }
    return memory_resize(memory, block, capacity, new_capacity);
}

/* Adds a level above `inner` (array.h): returns a new array of pointers whose only entry is
 * `inner`. unwrap() frees such an array, and returns its entry. */
static void *wrap(struct memory *memory, void *inner)
{
    void **outer = (void **)fit(memory, NULL, 0, 1, sizeof(void *));
    outer[0] = inner;
    return outer;
}

static void *unwrap(struct memory *memory, void *outer)
{
    void *inner = ((void **)outer)[0];
    (void)fit(memory, outer, 1, 0, sizeof(void *));
    return inner;
}

static size_t segment_size(const struct array *array)
{
    return (size_t)ARRAY_SEGMENT * array->element_size;
}

/* Appends segment number `s` (at least 1) to the array, and adds a level if needed. */
static void add_segment(struct array *array, struct memory *memory, uint32_t s)
{
    if (s == 1)
        array->root = wrap(memory, array->root);
    if (s == ARRAY_PAGE)
        array->root = wrap(memory, array->root);

    void *segment = memory_alloc(memory, segment_size(array));
    if (s < ARRAY_PAGE) {
        array->root = fit(memory, array->root, s, s + 1, sizeof(void *));
        ((void **)array->root)[s] = segment;
        return;
    }
    uint32_t page = s / ARRAY_PAGE;
    if (s % ARRAY_PAGE == 0) {
        array->root = fit(memory, array->root, page, page + 1, sizeof(void *));
        ((void **)array->root)[page] = memory_alloc(memory, ARRAY_PAGE * sizeof(void *));
    }
    void **segments = (void **)((void **)array->root)[page];
    segments[s % ARRAY_PAGE] = segment;
}

/* Drops segment `s`, which is the last one and not the first. The reverse of add_segment(). */
static void drop_segment(struct array *array, struct memory *memory, uint32_t s)
{
    memory_release(memory, array_segment(array, s), segment_size(array));
    if (s < ARRAY_PAGE) {
        array->root = fit(memory, array->root, s + 1, s, sizeof(void *));
    } else if (s % ARRAY_PAGE == 0) {
        uint32_t page = s / ARRAY_PAGE;
        memory_release(memory, ((void **)array->root)[page], ARRAY_PAGE * sizeof(void *));
        array->root = fit(memory, array->root, page + 1, page, sizeof(void *));
    }
    if (s == ARRAY_PAGE)
        array->root = unwrap(memory, array->root);
    if (s == 1)
        array->root = unwrap(memory, array->root);
}

void array_init(struct array *array, uint32_t element_size)
{
    array->root = NULL;
    array->count = 0;
    array->element_size = element_size;
}

uint32_t array_release(struct array *array, struct memory *memory, uint32_t blocks)
{
    for (; array->count > ARRAY_SEGMENT && blocks > 0; blocks--) {
        array->count -= (array->count - 1) %
                        ARRAY_SEGMENT; /* leaves one element in the segment: popping it frees it */
        array_pop(array, memory);
    }
    if (array->count > 0 && blocks > 0) {
        array->root = fit(memory, array->root, array->count, 0, array->element_size);
        array->count = 0;
        blocks--;
    }
    return blocks;
}

void *array_push(struct array *array, struct memory *memory)
{
    uint32_t i = array->count;
    assert(i < UINT32_MAX);
    if (i < ARRAY_SEGMENT)
        array->root = fit(memory, array->root, i, i + 1, array->element_size);
    else if (i % ARRAY_SEGMENT == 0)
        add_segment(array, memory, i / ARRAY_SEGMENT);
    array->count = i + 1;
    return array_at(array, i);
}

void array_extend(struct array *array, struct memory *memory, uint32_t more)
{
    assert(more <= UINT32_MAX - array->count);
    uint32_t count = array->count + more;
    if (array->count < ARRAY_SEGMENT) {
        uint32_t first = count < ARRAY_SEGMENT ? count : ARRAY_SEGMENT;
        array->root = fit(memory, array->root, array->count, first, array->element_size);
        array->count = first;
    }
    while (array->count < count)
        (void)array_push(array, memory);
}

void array_pop(struct array *array, struct memory *memory)
{
    assert(array->count > 0);
    uint32_t last = array->count - 1;
    if (last < ARRAY_SEGMENT)
        array->root = fit(memory, array->root, last + 1, last, array->element_size);
    else if (last % ARRAY_SEGMENT == 0)
        drop_segment(array, memory, last / ARRAY_SEGMENT);
    array->count = last;
}
