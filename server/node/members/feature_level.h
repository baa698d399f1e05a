/* The cluster's feature level decides which entries its log may hold. A cluster begins at
 * ENTRY_FEATURE_LEVEL, since the previous release refuses any other level in entry 1. The first
 * leader raises it at once to the highest level that this release and the previous one know; older
 * releases cannot connect (server/peer/handshake.h). It raises it to the highest level of this
 * release when no node that has connected is of the previous one, which cannot connect from then
 * on. For a member that has not connected yet, it waits some seconds. The level never falls.
 *
 * A node asks for what needs a level only after it has applied that level. Every later leader has
 * that entry too, so no older node is asked. Each opcode has its level in its row (kv/op/op.c).
 *
 * From ENTRY_LEVEL_OPS on, each leader also records the difference between the log clock and Unix
 * time, by its own wall clock. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct node;

struct node_level {
    uint64_t index, term; /* of our entry that raises the level; 0: we have made none */
    uint64_t timed_term;  /* the last term in which we recorded Unix time, */
    uint64_t timed_ns;    /* and when that was */
    int64_t unix_ms;      /* the recorded difference: Unix time minus the log clock */
};

/* Whether calls may enter the log now. If not, ask again soon: the leader must append another entry
 * first. */
bool node_takes_ops(const struct node *node);
/* Once a turn, before requests are read: appends the entries that a leader still has to make. */
void node_level_turn(struct node *node);
