/* Bytes with several holders, to avoid copies: a large entry in the log's cache, on its way to
 * other nodes, and in the store. Their creator may write them while it is the only holder; after
 * that they never change.
 *
 * They are reference-counted, since no holder outlives all others: the cache drops an entry when it
 * is old, the store when its key is overwritten. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "server/os/os.h"

struct shared {
    uint32_t holders;
    _Alignas(8) uint8_t bytes[];
};

struct shared *shared_new(struct os *os, size_t size); /* with one holder; NULL: out of memory */
struct shared *shared_hold(struct shared *shared);     /* adds a holder; returns it */
void shared_drop(struct shared *shared);               /* accepts NULL; the last holder frees it */
/* Like realloc(), for the only holder. */
struct shared *shared_resize(struct shared *shared, size_t size);
