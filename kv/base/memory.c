#include "kv/base/memory.h"

#include <assert.h>

void memory_breathe(struct memory *memory)
{
    const struct kv_allocator *allocator = &memory->allocator;

    memory->steps_left = allocator->breathe == NULL ? INT64_MAX : allocator->breath_steps;
    if (allocator->breathe != NULL)
        allocator->breathe(allocator->context);
}

void *memory_alloc(struct memory *memory, size_t size)
{
    assert(size > 0);
    void *block = memory->allocator.alloc(memory->allocator.context, size);
    assert(block != NULL);
    memory->bytes += size;
    return block;
}

void *memory_resize(struct memory *memory, void *block, size_t size, size_t new_size)
{
    assert(size > 0 && size <= memory->bytes);
    assert(new_size > 0);
    void *resized = memory->allocator.resize(memory->allocator.context, block, size, new_size);
    assert(resized != NULL);
    memory->bytes = memory->bytes - size + new_size;
    return resized;
}

void memory_release(struct memory *memory, void *block, size_t size)
{
    assert(size > 0 && size <= memory->bytes);
    memory->bytes -= size;
    memory->allocator.release(memory->allocator.context, block, size);
}

void *memory_reference(struct memory *memory, const uint8_t *bytes, size_t size)
{
    if (memory->allocator.keep == NULL || size < memory->allocator.kept_bytes_min)
        return NULL;
    void *reference = memory->allocator.keep(memory->allocator.context, bytes, size);
    if (reference != NULL)
        memory->bytes += size;
    return reference;
}

void memory_unreference(struct memory *memory, void *reference, size_t size)
{
    assert(size <= memory->bytes);
    memory->bytes -= size;
    memory->allocator.unreference(memory->allocator.context, reference);
}
