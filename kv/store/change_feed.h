/* The window: the last changes that a store has applied, in their order. Clients read it as a stream
 * that nobody writes:
 *
 *     XREAD STREAMS raftkv.changes 81230-4
 *         ->  81231-0  event set  database 0  key motto  version 97
 *
 * The changes are the events of keys (kv/store/notify.h), and those that Redis has no event for. An id is
 * the number of the log entry, and the place of the change in it. So all stores that apply the same
 * log give the same ids, and a reader can go on at any of them.
 *
 * The window has a limit in bytes, and the oldest changes leave it. It knows the last one that is
 * missing. A reader that asks for the changes after an older one gets an error, never a gap.
 *
 * It is no part of the state: a store that was loaded begins with an empty window, and knows the id
 * of its last change from the image. Nor does it count as memory of the store. */
#pragma once

#include "kv/base/memory.h"
#include "kv/store/notify.h"

struct change {
    struct kv_change_id id;
    struct kv_event event;
};

struct changes {
    struct memory memory;
    struct change_block **blocks; /* a ring, the oldest first */
    uint32_t capacity, first, count;
    uint64_t length;             /* changes in all blocks */
    struct kv_change_id missing; /* the last change before the window */
    struct kv_change_id last;
};

void changes_init(struct changes *changes, const struct kv_allocator *allocator);
/* Like array_release(). */
uint32_t changes_release(struct changes *changes, uint32_t blocks);

/* Adds a change by the entry that is being applied. Then removes the oldest ones while the window
 * takes more than `bytes_max`, but keeps the last few. */
void changes_add(struct changes *changes, uint64_t entry, const struct kv_event *event,
                 uint64_t bytes_max);

/* Walks over the changes after an id; changes_from_last(): over the last one alone. */
struct changes_walk {
    const struct changes *changes;
    uint32_t block, offset; /* of the next one */
};
/* Returns false if some of them are missing. */
bool changes_from(const struct changes *changes, const struct kv_change_id *after,
                  struct changes_walk *walk);
void changes_from_last(const struct changes *changes, struct changes_walk *walk);
/* Its bytes are valid until the next changes_add(). */
bool changes_next(struct changes_walk *walk, struct change *change);
