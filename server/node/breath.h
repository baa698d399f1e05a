/* The breath: signs of life from a node that is in the middle of long work.
 *
 * A node has one thread, and a command on millions of elements keeps it for seconds. So every loop
 * that may be long counts its steps (base/steps.h, kv/base/memory.h), and now and then the node looks at
 * the clock. Every half HeartbeatMs it then
 *
 *   - sends a heartbeat to each follower, if it leads. That opens no read round and renews no lease.
 *     It has the commit index, so followers apply a long entry at the same time as the leader;
 *   - sends its last summary with the mark PEER_IS_BUSY, by which its leader knows that it lives;
 *   - feeds the watchdog.
 *
 * A breath only sends. It reads no input, and touches neither Raft, the store, the disk, a client
 * nor `now_ns`, so it may come in the middle of any of them. A busy leader that was deposed learns
 * that later, which does no harm: its heartbeats are refused, what it applies has committed, and
 * what it reads was confirmed before.
 *
 * Time in long work is not time spent waiting: the answers may lie unread in our sockets, or wait for
 * another busy node. node_resume() moves the timers of Raft and of the links on by the pause, and
 * whoever gives up after some time counts it from node_calm_since_ns(). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct kv_op;
struct node;

/* Steps between two looks at the clock. */
#define NODE_BREATH_STEPS 1024
/* After so long in one piece of work, other nodes are sent nothing more, and elect another leader.
 * The watchdog is still fed: a restart would only apply the same entry again. */
#define NODE_BUSY_MS 60000

struct node_breath {
    bool is_allowed;     /* within a turn, and no append is being made */
    uint64_t since_ns;   /* when the long work began; 0: there was no breath since node_resume() */
    uint64_t looked_ns;  /* the last look at the clock, or the beginning of the turn */
    uint64_t told_ns;    /* when other nodes were last told that we are busy */
    uint64_t gap_ns;     /* the longest time between two looks in this turn */
    uint64_t gap_ns_max; /* and in any turn */
    uint64_t count;
};

/* Looks at the clock, and breathes if it is time. Loops call it by steps_add(&node->steps). */
void node_breathe(struct node *node);
/* For long work that is spread over many turns: call it in each. Nobody runs out of patience
 * meanwhile. */
void node_stay_busy(struct node *node);

/* A turn calls these: first, after each of its steps, and last. node_resume() does nothing unless
 * there was a breath; then it also reads `now_ns` anew. */
void node_breath_begin(struct node *node);
void node_resume(struct node *node);
void node_breath_end(struct node *node, uint64_t now_ns);

/* After so much silence, a follower that received the last heartbeat in time may start an election. */
uint64_t node_late_ns(const struct node *node);
/* Logs a command that has taken so long. Call it after one during which `breath.looked_ns` has moved
 * on from `begun_ns`. `call`: NULL for a write of the text protocol. */
void node_note_long(struct node *node, const struct kv_op *op, uint64_t begun_ns);

/* `since_ns`, or the last time at which a node was busy, if that is later. */
uint64_t node_calm_since_ns(const struct node *node, uint64_t since_ns);
