/* Group commit: clients that write at about the same time share one flush.
 *
 * A batch has the writes that arrived during the last flush. But clients that get their replies
 * together send their next writes within about ten microseconds. The first of them would get its
 * own flush, and the others would wait for the next flush. So a batch waits in two cases:
 *
 *   - while an earlier batch is in flight, for at most GROUP_IN_FLIGHT_NS: slower disks and
 *     networks do better with several batches at a time;
 *   - then until it has as many writers as the last batch replied to, plus those that had
 *     written by then; for at most GROUP_GATHER_NS, since they may have nothing more to write.
 *
 * Blocked clients whose pops are in the batch (leader_queue.h) count only while the batch has no
 * writer, since writers supply the elements that they wait for.
 *
 * A client that writes alone never waits, on any node. A batch that has half of its bytes or all
 * of its records does not wait either. Membership changes, leadership transfers and scripts
 * propose the batch at once; scripts wait for a batch in flight before they run (scripts/eval.h). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct client;
struct node;

#define GROUP_IN_FLIGHT_NS 1000000u
#define GROUP_GATHER_NS 500000u
/* Two clients that write within this time of each other count as concurrent writers. */
#define GROUP_COMPANY_NS 10000000u

/* The connections that get a reply when a batch is applied. */
struct group_members {
    /* how many connections have writes in the batch, and how many blocked clients have pops */
    uint32_t writers, pops;
};

struct node_group {
    struct group_members members;  /* the connections of the turn's batch */
    struct group_members expected; /* how many connections the batch waits for */
    uint64_t began_ns;             /* when the turn's batch got its first record */
    uint64_t passed_ns;            /* when the previous batch was applied */
    uint64_t writer;               /* client_id() of the last client that wrote */
    /* when `writer` last wrote, and when another client did */
    uint64_t written_ns, other_written_ns;
};

/* Call it when a client's write joins the turn's batch. `is_first`: the client has no other
 * write in this batch. */
void node_group_add(struct node *node, const struct client *client, bool is_first);
/* Call it when a pop for a blocked client joins the turn's batch. */
void node_group_add_pop(struct node *node);
/* Call it when a batch with these connections has been applied. */
void node_group_passed(struct node *node, struct group_members members);
/* node_group_is_due() says whether to propose the turn's batch now. If not,
 * node_group_deadline_ns() is the latest time to propose it; 0: not before some other event. */
bool node_group_is_due(const struct node *node);
uint64_t node_group_deadline_ns(const struct node *node);
