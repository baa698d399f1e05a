/* Group commit: clients that write at about the same time share one flush.
 *
 * A batch has the writes that arrived during the last flush. But clients that are answered together
 * send their next writes within about ten microseconds. The first of them would get its own flush,
 * and the others would wait for the next one. So a batch waits in two cases:
 *
 *   - while an earlier batch is under way, at most GROUP_IN_FLIGHT_NS: slower disks and networks
 *     do better with several batches at a time;
 *   - then until as many connections have written as were answered with the last batch or had
 *     written by then; at most GROUP_GATHER_NS, since they may have nothing more to write.
 *
 * Clients for whom elements are taken (leader_queue.h) count only while nobody writes: what they wait for
 * is brought by those who do.
 *
 * A client that writes alone never waits, on any node. A batch that has half of its bytes or all of
 * its commands does not wait either. Membership changes, leadership transfers and scripts propose
 * the batch at once. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct client;
struct node;

#define GROUP_IN_FLIGHT_NS 1000000u
#define GROUP_GATHER_NS 500000u
/* Clients that write within this time of each other are not alone. */
#define GROUP_COMPANY_NS 10000000u

/* The connections that are answered with a batch. */
struct group_members {
    uint32_t writers, pops; /* those with writes in it, and those for whom it takes elements */
};

struct node_group {
    struct group_members members;          /* of the turn's batch */
    struct group_members expected;         /* how many to wait for */
    uint64_t began_ns;                     /* when the batch got its first command */
    uint64_t passed_ns;                    /* when the last batch was answered */
    uint64_t writer;                       /* client_id() of the last client that wrote */
    uint64_t written_ns, other_written_ns; /* its last write, and the last one of another client */
};

/* Call it when a write of the client joins the turn's batch. `is_first`: its first one in this
 * batch. */
void node_group_add(struct node *node, const struct client *client, bool is_first);
/* Call it when a command joins that takes elements for a client that waits. */
void node_group_add_pop(struct node *node);
/* Call it when a batch with these members is answered. */
void node_group_passed(struct node *node, struct group_members members);
/* node_group_is_due() says whether to propose the turn's batch now. If not,
 * node_group_deadline_ns() is the latest time for it; 0: it depends on another event. */
bool node_group_is_due(const struct node *node);
uint64_t node_group_deadline_ns(const struct node *node);
