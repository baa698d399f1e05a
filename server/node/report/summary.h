/* The pulse: once a second each node sends a summary of its state to the others
 * (server/peer/summary.h). So each node can show the whole cluster, and its activity in the last
 * minutes. */
#pragma once

#include <stdint.h>

#include "server/base/durations.h"
#include "server/peer/summary.h"

struct node;

#define NODE_PULSE_MS 1000
#define NODE_PULSES_MAX 300 /* how many seconds are kept */

/* What all nodes together did in one second. */
struct node_beat {
    uint64_t wall_ms;        /* the time, by the wall clock; 0: no data */
    uint32_t writes, reads;  /* requests in this second */
    uint32_t us_p50, us_p99; /* latency of requests, on the slowest node */
};

struct node_pulse {
    uint64_t at_ns;                          /* when the last pulse was */
    struct durations writes, reads, flushes; /* all durations up to the last pulse */
    struct peer_summary own;
    struct node_beat beats[NODE_PULSES_MAX]; /* a ring; second n is at n % NODE_PULSES_MAX */
    uint64_t count;
    struct peer_summary sent; /* the last one */
};

/* Once a turn: sends a summary, if it is time. */
void node_pulse_turn(struct node *node);
/* Queues the last summary again, with PEER_IS_BUSY. Looks at neither store nor clients. */
void node_send_busy(struct node *node);
void node_on_summary(void *context, uint32_t from, const struct peer_summary *summary);
/* The current state of this node, with the rates of the last second. */
struct peer_summary node_summary(struct node *node);
