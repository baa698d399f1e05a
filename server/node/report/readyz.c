#include "server/node/report/readyz.h"

#include "server/node/state.h"

static bool is_probing(const struct node *node)
{
    return node->reads.probes.count < node->ready.probe;
}

static bool is_within(const struct node *node, uint64_t since_ns, uint64_t limit_ms)
{
    return node->now_ns - since_ns < limit_ms * NODE_NS_PER_MS;
}

/* Whether the limit has passed. A probe without a reply stays open until it is refused. Only
 * then is the next one asked. */
static bool has_waited(const struct node *node)
{
    return !is_within(node, node->ready.asked_ns, NODE_READY_LIMIT_MS);
}

enum node_readiness node_ask_ready(struct node *node, const char **why)
{
    struct node_ready *ready = &node->ready;
    const struct read_probes *probes = &node->reads.probes;

    if (node->phase != NODE_RUNNING) {
        *why = "this node is stopping";
        return NODE_IS_NOT_READY;
    }
    bool is_fresh = probes->finished_ns != 0 && is_within(node, probes->finished_ns, NODE_READY_MS);

    *why = probes->why;
    if (is_fresh)
        return probes->has_succeeded ? NODE_IS_READY : NODE_IS_NOT_READY;
    if (!is_probing(node)) {
        ready->probe = probes->count + node_probe_read(node);
        ready->asked_ns = node->now_ns;
    }
    if (!is_probing(node)) {
        *why = "too many reads wait for the leader";
        return NODE_IS_NOT_READY;
    }
    if (!has_waited(node))
        return NODE_IS_ASKING;
    *why = node->raft.leader == RAFT_NODE_NONE
               ? node_why_no_leader(node)
               : "the leader does not answer, or this node is behind";
    return NODE_IS_NOT_READY;
}

uint64_t node_ready_deadline_ns(const struct node *node)
{
    const struct node_ready *ready = &node->ready;

    return is_probing(node) && !has_waited(node)
               ? ready->asked_ns + NODE_READY_LIMIT_MS * NODE_NS_PER_MS
               : 0;
}
