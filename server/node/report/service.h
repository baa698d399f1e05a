/* Messages to the service manager (systemd) that started this process, if it wants any:
 *
 *     READY      the start is over: the node serves; or it has made no progress for
 *                NODE_START_ELECTIONS, and waits for others. So a rolling restart waits until
 *                each node has caught up, and the first nodes of a cluster are not ended for
 *                waiting for the rest.
 *     STATUS     role, term and lag; or why there is no leader, and what to do
 *     WATCHDOG   the loop works or breathes, and no flush has taken longer than NODE_FLUSH_LIMIT_MS
 *     STOPPING   the node was asked to stop
 *
 * While a long start makes progress, the service manager is asked for more time. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct node;

#define NODE_START_ELECTIONS 10 /* times the longest election timeout */

struct node_service {
    bool has_manager;
    bool is_started;      /* READY was sent */
    uint64_t watchdog_ns; /* after so long a silence the manager ends the process; 0: never */
    uint64_t fed_ns;      /* when WATCHDOG was last sent */
    uint64_t pace_ns;     /* how often to check whether there is news */
    uint64_t next_ns;
    uint64_t progress, progress_ns; /* how far the start is, and since when */
    char status[512];               /* the last STATUS that was sent */
};

void node_service_begin(struct node *node);
/* Reports the progress of a long start, before the loop runs. `done` and `of` are bytes. */
void node_service_note_start(struct node *node, const char *what, uint64_t done, uint64_t of);
void node_service_turn(struct node *node);
/* In a breath: feeds the watchdog, and asks for more time if the node is still starting. */
void node_service_breathe(struct node *node, uint64_t now_ns);
uint64_t node_service_deadline_ns(const struct node *node); /* 0: no deadline */
void node_service_stop(struct node *node);
