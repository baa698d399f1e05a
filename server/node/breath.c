#include "server/node/breath.h"

#include <inttypes.h>

#include "server/node/effects.h"
#include "server/node/state.h"

static void look(struct node_breath *breath, uint64_t now_ns)
{
    if (breath->gap_ns < now_ns - breath->looked_ns)
        breath->gap_ns = now_ns - breath->looked_ns;
    breath->looked_ns = now_ns;
}

static bool is_due(const struct node *node, uint64_t since_ns, uint64_t now_ns)
{
    return now_ns >= since_ns + node->raft.heartbeat_ms * NODE_NS_PER_MS / 2;
}

void node_breathe(struct node *node)
{
    struct node_breath *breath = &node->breath;

    if (!breath->is_allowed || node->phase == NODE_FAILED)
        return;
    const uint64_t now_ns = os_now_ns(node->os);
    look(breath, now_ns);
    if (!is_due(node, breath->since_ns == 0 ? node->now_ns : breath->told_ns, now_ns))
        return;
    if (breath->since_ns == 0)
        breath->since_ns = node->now_ns;
    breath->told_ns = now_ns;
    breath->count++;
    node_service_breathe(node, now_ns);
    if (now_ns - breath->since_ns >= NODE_BUSY_MS * NODE_NS_PER_MS)
        return;
    node_send_heartbeats(node, now_ns);
    node_send_busy(node);
    peers_breathe(node->peers);
}

void node_stay_busy(struct node *node)
{
    node->busy_ns = node->now_ns;
    if (!is_due(node, node->breath.told_ns, node->now_ns))
        return;
    node->breath.told_ns = node->now_ns;
    node_send_busy(node);
}

void node_breath_begin(struct node *node)
{
    node->breath.is_allowed = true;
    node->breath.looked_ns = node->now_ns;
    node->breath.gap_ns = 0;
}

void node_resume(struct node *node)
{
    if (node->breath.since_ns == 0)
        return;
    node->busy_ns = node->now_ns = os_now_ns(node->os);
    const uint64_t pause_ns = node->now_ns - node->breath.since_ns;
    struct raft_event event = { .type = RAFT_PAUSED, .pause_ms = pause_ns / NODE_NS_PER_MS };

    node->breath.since_ns = 0;
    node_step(node, &event, NULL);
    peers_resume(node->peers, node->now_ns, pause_ns);
    clients_resume(node->clients, node->now_ns, pause_ns);
    node_disk_resume(node, pause_ns);
}

void node_breath_end(struct node *node, uint64_t now_ns)
{
    struct node_breath *breath = &node->breath;

    breath->is_allowed = false;
    look(breath, now_ns);
    if (breath->gap_ns_max < breath->gap_ns)
        breath->gap_ns_max = breath->gap_ns;
}

uint64_t node_late_ns(const struct node *node)
{
    return (node->raft.election_ms_min - node->raft.heartbeat_ms) * NODE_NS_PER_MS;
}

static const char *name_of(const struct kv_op *op)
{
    if (op == NULL)
        return "set";
    if (kv_op_def(op->opcode)->log_name != NULL)
        return kv_op_def(op->opcode)->log_name;
    const char *name = kv_opcode_name(kv_opcode_index(op->opcode));
    return name != NULL ? name : "other";
}

void node_note_long(struct node *node, const struct kv_op *op, uint64_t begun_ns)
{
    const uint64_t took_ns = node->breath.looked_ns - begun_ns;

    if (took_ns >= node_late_ns(node))
        logger_write(&node->logger, LOGGER_INFO, "long command", "command=%s took_ms=%" PRIu64,
                     name_of(op), (uint64_t)(took_ns / NODE_NS_PER_MS));
}

uint64_t node_calm_since_ns(const struct node *node, uint64_t since_ns)
{
    return since_ns > node->busy_ns ? since_ns : node->busy_ns;
}
