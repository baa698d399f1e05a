#include "server/node/breath.h"

#include "server/node/effects.h"
#include "server/node/state.h"

static void on_steps(void *context)
{
    node_breathe(context);
}

void node_breath_init(struct node *node)
{
    const uint32_t period = node->options.breath_steps;

    node->steps = (struct steps){ .breathe = on_steps,
                                  .context = node,
                                  .period = period != 0 ? period : NODE_BREATH_STEPS };
    node->store_source.steps = node->steps;
}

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
    node_send_heartbeats(node);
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

uint64_t node_calm_since_ns(const struct node *node, uint64_t since_ns)
{
    return since_ns > node->busy_ns ? since_ns : node->busy_ns;
}
