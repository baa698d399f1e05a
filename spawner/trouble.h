/* `--trouble`: the leader is killed, stopped, paused or cut off every few seconds, in the order of
 * a seed (plan.h), so that an application is tried against bad days.
 *
 * There is one trouble at a time. The next one waits until each node serves and has all entries; so
 * a majority lives on at any time, and clients see no more than a pause, or lose the connection to
 * a node that ends or is cut off for long.
 *
 * The node does nothing special, except that it cuts itself off when this spawner asks for it: that
 * needs no privileges, and no link is touched but those between the nodes (os_signal_create()). */
#pragma once

#include "spawner/child.h"
#include "spawner/plan.h"

/* With fewer, none may fail. */
#define TROUBLE_NODES_MIN 3
/* After so long a wait for the nodes to be well, the log names the one that is not. */
#define TROUBLE_PATIENCE_MS 10000

struct trouble {
    struct child *children; /* borrowed */
    int child_count;
    struct output *output; /* borrowed */
    uint32_t election_ms_max;
    int fd; /* reports.h */
    struct plan plan;
    struct plan_step step; /* the trouble of `victim`, or else the next one */
    int number;
    struct child *victim; /* NULL: there is peace */
    uint64_t began_ms;    /* the trouble, or the peace */
    bool has_complained;
};

/* Call it before any node is started: they get an environment variable. What is borrowed and
 * `election_ms_max` are set already. Returns 0 or -errno. */
int trouble_init(struct trouble *trouble, uint32_t seed, uint64_t now_ms);
void trouble_close(struct trouble *trouble);
/* Begins or ends a trouble that is due. Call it after each event, and at the time of the deadline.
 */
void trouble_turn(struct trouble *trouble, uint64_t now_ms);
/* UINT64_MAX: none. */
uint64_t trouble_deadline_ms(const struct trouble *trouble, uint64_t now_ms);
