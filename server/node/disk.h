/* The node's own disk: flushes, free space, speed, and what a leader does if it is full or
 * hangs. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/entry.h"

struct node;

/* If the commit index of a leader has not moved for so many election timeouts, although entries
 * wait and a majority answers (disks are full or hang), the leader tells its clients that the
 * outcome is unknown. */
#define NODE_STALL_ELECTIONS 10
/* If a leader's own disk has been full for so many minimum election timeouts, it transfers its
 * leadership to a node whose disk is not. It waits as long before it tries again. */
#define NODE_DISK_ELECTIONS 3

/* A slow disk that has nothing to do counts as slow for so long. */
#define NODE_DISK_QUIET_MS 30000

/* The least time between two checks of the free space. An idle node does not wake up for them. */
#define NODE_SPACE_LOOK_MS 1000

/* Room for log entries on our disk. */
enum node_room {
    NODE_ROOM,
    NODE_ROOM_ENDS, /* no space for another segment of the log and the next snapshot */
    NODE_NO_ROOM,   /* no space for the largest entry */
};

/* The state of our own disk. */
struct node_disk {
    uint64_t write_seq;     /* number of the newest write that Raft asked for */
    uint64_t flushed_seq;   /* the newest write for which a flush was started */
    bool vote_due;          /* a full disk had no room for term and vote: nothing may be promised */
    bool is_busy;           /* the next segment is being prepared */
    bool is_slow;           /* as last logged */
    enum node_room room;    /* as last logged */
    struct os_space space;  /* as of the last check */
    uint64_t space_next_ns; /* when to check again */
    uint64_t slow_since_ns, full_since_ns; /* when that was first logged */
    uint64_t slow_ns;                      /* when the disk was last slow */
    uint64_t flush_ns, paused_ns;          /* long work has taken so long since that flush began */
    uint32_t pace_ms;                      /* raft->disk_ms in the last turn */
    uint32_t refused_bytes;    /* size of the last entry that did not fit; 0: the last one did */
    uint64_t full_ns;          /* since when we have led with a full disk */
    uint64_t next_handover_ns; /* when we may next transfer leadership because of the disk */
};

/* Whether a leader's entries commit. */
struct node_commits {
    uint64_t moved_ns;    /* when the commit index last moved, or no entry waited */
    uint64_t index;       /* the commit index at that time */
    bool are_stalled;     /* it has not moved for NODE_STALL_ELECTIONS */
    uint64_t room_term;   /* our last term in which we knew whether a majority has room */
    uint64_t told_term;   /* our last term whose first commit was told to the followers */
    uint64_t told_index;  /* the last commit that they were told at once */
    bool has_message;     /* a message was applied since then */
    bool is_room_awaited; /* a write waits to learn whether a majority has room */
    /* The number of the request that is held at a limit and goes next, if it is offered by then. */
    uint64_t next_write, next_write_ns;
};

/* Saves Raft's new term or vote. */
void node_save_vote(struct node *node);
/* Writes and flushes everything that was appended since the last flush. If the flush blocks, this
 * tells Raft that it is done; otherwise node_on_flushed() does. */
void node_flush(struct node *node);
void node_on_flushed(void *owner, uint32_t events);
/* How long the oldest flush of the log that has not returned has taken; 0: there is none. */
uint64_t node_flushing_ms(const struct node *node);
/* After long work: a flush may have returned long ago. */
void node_disk_resume(struct node *node, uint64_t pause_ns);
/* Whether the log has room for the largest entry that we could make, and for the last one that did
 * not fit. */
bool node_has_room(const struct node *node);
/* Whether there is room for a vote and the first entry of a term of ours, if necessary in the
 * reserve. */
bool node_has_room_to_lead(const struct node *node);
/* The same for a candidate, which has written its vote. */
bool node_has_room_to_win(const struct node *node);
/* How many of a leader's entries fit, starting with the first. */
uint32_t node_take_room(struct node *node, const struct raft_message *append,
                        const struct entry *entries);
/* The marks that tell other nodes how large an entry our disk has room for (peer/summary.h). */
uint16_t node_room_marks(const struct node *node);
/* Whether an entry of this size could not commit, because of the room that followers have reported. */
bool node_majority_lacks_room(const struct node *node, uint64_t entry_bytes);
/* Checks the free space, unless that was just done, and logs changes. */
void node_watch_room(struct node *node);
/* Prepares the next segment of the log, and checks the disk. */
void node_prepare_disk(struct node *node);
/* A leader whose disk is full or stalled transfers leadership to a node with a better disk. */
void node_watch_disk(struct node *node);
/* If a leader's entries have not committed for long, tells the waiting clients. */
void node_watch_commits(struct node *node);
