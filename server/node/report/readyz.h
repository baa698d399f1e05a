/* /readyz: whether this node can answer a linearizable read now.
 *
 * The node finds out by asking the leader for an index, as for such a read (read_index.h): a majority
 * must confirm the leader, and this node's store must have applied that index. The question costs
 * work for the leader and the nodes that confirm it. So there is one question at a time for all
 * requests, and its answer is valid for NODE_READY_MS. However many requests come, a node asks at
 * most ten questions a second, each of a few small messages. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct node;

#define NODE_READY_MS 100
/* Without an answer in this time, the node is not ready. The probes of Kubernetes give up after 1
 * s. */
#define NODE_READY_LIMIT_MS 800

struct node_ready {
    uint64_t asked_ns; /* when the first HTTP request for the current probe came */
    uint64_t probe;    /* that probe is over when `count` of struct read_probes reaches this */
};

enum node_readiness { NODE_IS_READY, NODE_IS_NOT_READY, NODE_IS_ASKING };

/* Returns whether the node is ready, or asks. `why`: the reason, as a sentence; borrowed until the
 * next turn. */
enum node_readiness node_ask_ready(struct node *node, const char **why);
uint64_t node_ready_deadline_ns(const struct node *node); /* 0: none */
