/* The interface through which the store gets all its memory. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Where the store's memory comes from. `alloc` and `resize` never return NULL: a process that runs
 * out of memory while it applies an entry must stop, or replicas would disagree. `size` is the size
 * that was requested. */
struct kv_allocator {
    void *(*alloc)(void *context, size_t size);
    void *(*resize)(void *context, void *memory, size_t size, size_t new_size);
    void (*release)(void *context, void *memory, size_t size);
    /* May be NULL. Lets the store use a large item without a copy. Key and value are at `bytes`,
     * one after the other, as the caller passed them to kv_apply() or kv_load_item(). If they will
     * stay there unchanged, keep() returns a non-NULL reference, and the store calls unreference() with it
     * when it no longer needs them. If keep() returns NULL, the store makes a copy. */
    void *(*keep)(void *context, const uint8_t *bytes, size_t size);
    void (*unreference)(void *context, void *reference);
    size_t kept_bytes_min; /* keep() is not called if key and value are smaller together */
    /* May be NULL. Called in the middle of long work, after every `breath_steps` steps of it, so that
     * the caller can send signs of life. It must not use the store. */
    void (*breathe)(void *context);
    uint32_t breath_steps;
    void *context;
};
/* A good `kept_bytes_min` for callers that keep log entries: below it, keeping costs more than
 * copying. */
#define KV_KEPT_BYTES_MIN (1u << 20)
