/* Saves the node's own snapshots, and decides how much of the log to delete. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/kv.h"
#include "server/base/durations.h"
#include "server/node/snapshots/image.h"
#include "server/storage/storage.h"

struct node;

/* How far a snapshot of our own store is. */
enum node_snapshot_phase { NODE_SNAPSHOT_NONE, NODE_SNAPSHOT_SAVING, NODE_SNAPSHOT_SETTLING };

struct node_snapshot {
    enum node_snapshot_phase phase;
    struct image_saver saver;
    uint64_t index;            /* the last entry in the snapshot */
    uint64_t work, work_saved; /* kv_work_done() at that entry; and at the newest whole snapshot */
    uint64_t started_ns;
    uint64_t ended_ns, worked_ns; /* when work on it last ended, and how long that work took */
    /* if the log since the last snapshot exceeds these bytes, this one is late */
    uint64_t log_allowed;
    uint64_t loaded_ns;    /* when the load was last measured */
    uint64_t load_work_ns; /* how long other work had taken until then, in total */
    bool is_busy;          /* other work keeps the node busy */
    bool waits_for_disk;
    bool is_asked_for;           /* an operator wants a snapshot */
    uint64_t retry_ns, retry_ms; /* when to try again after a failure, and the pause before */
    uint64_t took_ms;            /* how long the last snapshot took */
    struct durations slices;
};

/* How many bytes the log may grow from the newest snapshot until the next one is complete. */
uint64_t node_snapshot_growth_bytes(const struct node *node, const struct storage_stats *stats);
/* Saves a slice, if a snapshot is under way or due. */
void node_snapshot_turn(struct node *node);
uint64_t node_snapshot_deadline_ns(const struct node *node); /* 0: no deadline */
/* Asks for a snapshot soon. Returns an index that it, or the existing one, includes at least; 0: a
 * snapshot is being saved or installed. */
uint64_t node_snapshot_ask(struct node *node);
void node_snapshot_stop(struct node *node);
/* Replaces the node's state by that of a snapshot which ends at `index`. The node owns `kv` from
 * now on. */
void node_replace_state(struct node *node, struct kv *kv, const struct node_image *image,
                        uint64_t index);
/* Deletes the part of the log that the newest snapshot includes, except for the tail that is
 * kept. */
void node_compact(struct node *node);
