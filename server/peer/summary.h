/* The state of a node in a few numbers. Each node sends it to the others once a second, so that any
 * of them can show the whole cluster. It also decides how soon events are told, how
 * long a busy node is waited for, and whether a large write is refused for lack of disk space. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#define PEER_VERSION_MAX 16 /* with the final NUL; longer ones are cut */

enum {
    PEER_IS_READY = 1,         /* it knows the leader, and has caught up */
    PEER_RECOVERS = 2,         /* recovers damaged data from other nodes; does not vote */
    PEER_DISK_IS_FULL = 4,     /* and the node takes no writes */
    PEER_DISK_IS_SLOW = 8,     /* flushes take as long as an election timeout */
    PEER_LOOP_IS_LATE = 16,    /* its machine has delayed it for longer than a follower waits */
    PEER_COMMITS_STALLED = 32, /* it leads, and no entry commits */
    PEER_DISK_FILLS_UP = 64,   /* the disk fills up; the node still takes writes */
    PEER_HEARS_EVENTS = 128,   /* or entries of streams: tell it of each commit at once */
    PEER_IS_BUSY = 256         /* in long work: it may answer nothing, and its numbers may be old */
};

/* The bits of `marks` above these say how large an entry the node's disk has room for. 0: it may have
 * room for any, or the node is of release 0.2.0. */
#define PEER_ROOM_SHIFT 9
#define PEER_ROOM_UNIT (UINT64_C(2) << 20)

/* The marks of a node that has no room for more than `bytes`. */
static inline uint16_t peer_marks_of_room(uint64_t bytes)
{
    const uint64_t units = bytes / PEER_ROOM_UNIT + 1;

    return units <= UINT16_MAX >> PEER_ROOM_SHIFT ? (uint16_t)(units << PEER_ROOM_SHIFT) : 0;
}

/* Whether a node with these marks certainly had no room for an entry of this size. */
static inline bool peer_lacks_room(uint16_t marks, uint64_t entry_bytes)
{
    const uint64_t units = marks >> PEER_ROOM_SHIFT;

    return units > 0 && entry_bytes >= units * PEER_ROOM_UNIT;
}

struct peer_summary {
    uint64_t term;
    uint32_t leader; /* as far as it knows; RAFT_NODE_NONE: none */
    uint16_t role;   /* enum raft_role; or one that this program does not know */
    uint16_t marks;  /* the bits above */
    uint64_t last_index, durable_index, commit_index, applied_index;
    uint64_t keys, store_bytes;
    /* In the last second: the requests answered to its own clients, and how long they took. */
    uint32_t writes, reads;
    uint32_t request_us_p50, request_us_p99, flush_us_p99;
    uint32_t clients;
    char version[PEER_VERSION_MAX];
};
