/* The change feed: a window of the last changes that a store has applied, in their order. Clients
 * read it as a stream that nobody writes:
 *
 *     XREAD STREAMS raftkv.changes 81230-4
 *         ->  81231-0  event set  database 0  key motto  version 97
 *
 * The changes are the keyspace notifications (kv/store/notify.h), and those that Redis has no event
 * for. An id is the index of the log entry, and the sequence number of the change in it. So all
 * stores that apply the same log give the same ids, and a reader can go on at any of them.
 *
 * The window has a limit in bytes, and the oldest changes leave it. It knows the last one that is
 * missing. A reader that asks for the changes after an older one gets an error, never a gap.
 *
 * It is no part of the state: a store that was loaded begins with an empty window, and knows the
 * id of its last change from the snapshot. Nor does it count as memory of the store. */
#pragma once

#include "kv/base/memory.h"
#include "kv/store/event.h"
#include "kv/store/image.h"

struct change {
    struct kv_change_id id;
    struct kv_event event;
};

struct change_feed {
    struct memory memory;
    struct change_block **blocks; /* a ring, the oldest first */
    uint32_t capacity, first, count;
    uint64_t length;             /* changes in all blocks */
    struct kv_change_id missing; /* the newest change that has left the window */
    struct kv_change_id last;
};

void change_feed_init(struct change_feed *feed, const struct kv_allocator *allocator);
/* Frees the feed incrementally, like array_release(). */
uint32_t change_feed_release(struct change_feed *feed, uint32_t blocks);

/* Adds a change that log entry `entry` has made. Then evicts the oldest blocks while the feed takes
 * more than `bytes_max`, but never the newest block. */
void change_feed_add(struct change_feed *feed, uint64_t entry, const struct kv_event *event,
                     uint64_t bytes_max);

/* An iterator over the change feed. change_feed_from() starts it after an id, change_feed_from_last() at
 * the newest change. */
struct change_feed_cursor {
    const struct change_feed *feed;
    uint32_t block, offset; /* where the next change is */
};
/* Returns false if changes after this id have already left the window. */
bool change_feed_from(const struct change_feed *feed, const struct kv_change_id *after,
                      struct change_feed_cursor *walk);
void change_feed_from_last(const struct change_feed *feed, struct change_feed_cursor *walk);
/* Reads the next change; false at the end. Its key is valid until the next change_feed_add(). */
bool change_feed_next(struct change_feed_cursor *walk, struct change *change);
