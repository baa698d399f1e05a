/* Notices a late loop: the machine has no time for this process, or a turn took too long. Then
 * heartbeats are late too, and followers look for another leader. The log gets one line when that
 * begins, and another with its duration after NODE_QUIET_MS without a late turn. A turn
 * that breathes (node/breath.h) is late only by the time between two breaths. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct node;

#define NODE_QUIET_MS 10000

struct node_loop {
    uint64_t wake_ns;  /* when the turn should have begun at the latest; 0: it had no deadline */
    uint64_t ended_ns; /* when the last turn ended; 0: there was none */
    /* Since the last quiet period. */
    uint64_t late_since_ns, late_ns; /* when the first and the last late turn were; 0: none */
    uint64_t late_turns, longest_ns;
};

/* How many milliseconds have passed since `since_ns`. */
uint64_t node_lasted_ms(const struct node *node, uint64_t since_ns);
/* Call it at the end of the turn that began at `begun_ns`: records how long and how late it was. */
void node_watch_loop(struct node *node, uint64_t begun_ns);
