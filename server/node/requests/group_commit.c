#include "server/node/requests/group_commit.h"

#include "server/node/apply.h"
#include "server/node/state.h"

/* Whether several clients write through this forward channel, which carries the writes of all
 * clients of another node. A lone writer there has no write in flight when it sends the next
 * one. */
static bool is_of_many(const struct node *node, const struct client *client)
{
    uint64_t last_write = client_cookie(client);

    return client_is_forwarded(client) && last_write >= node->pending.batch_first &&
           last_write < node->pending.batch_last;
}

static bool has_batch_in_flight(const struct node *node)
{
    return node->pending.batch_first != node->pending.batch_last;
}

static void join(struct node *node, uint32_t writers, uint32_t pops)
{
    struct node_group *group = &node->group;

    if (node->pending.commands == 0) {
        group->members = (struct group_members){ 0 };
        group->began_ns = node->now_ns;
    }
    group->members.writers += writers;
    group->members.pops += pops;
}

void node_group_add(struct node *node, const struct client *client, bool is_first)
{
    struct node_group *group = &node->group;

    join(node, is_first, 0);
    if (client_id(client) != group->writer || is_of_many(node, client)) {
        group->writer = client_id(client);
        group->other_written_ns = group->written_ns;
    }
    group->written_ns = node->now_ns;
}

/* A blocked client has no other request in flight, so several pops mean several clients. */
void node_group_add_pop(struct node *node)
{
    struct node_group *group = &node->group;

    join(node, 0, 1);
    if (group->members.pops > 1 || has_batch_in_flight(node))
        group->written_ns = group->other_written_ns = node->now_ns;
}

void node_group_passed(struct node *node, struct group_members members)
{
    struct node_group *group = &node->group;

    if (node->pending.commands > 0) {
        members.writers += group->members.writers;
        members.pops += group->members.pops;
    }
    group->expected = members;
    group->passed_ns = node->now_ns;
}

static bool has_all(const struct node_group *group)
{
    const struct group_members *members = &group->members, *expected = &group->expected;

    return members->writers >= expected->writers &&
           (members->writers > 0 || members->pops >= expected->pops);
}

/* Whether the turn's batch has a reason to wait for more writers, the time limit aside. */
static bool may_hold(const struct node *node)
{
    const struct node_pending *state = &node->pending;
    const struct node_group *group = &node->group;

    bool is_alone = group->other_written_ns == 0 ||
                    group->written_ns - group->other_written_ns > GROUP_COMPANY_NS;
    bool is_full = state->size > node->config->limits.batch_bytes / 2 ||
                   state->work > GROUP_GATHER_NS || state->commands >= NODE_ENTRY_COMMANDS_MAX;
    if (state->commands == 0 || is_alone || is_full || node->phase != NODE_RUNNING ||
        node->scripts.requests.count > 0 || node->large.is_taken)
        return false;
    return has_batch_in_flight(node) || !has_all(group);
}

static uint64_t limit_ns(const struct node *node)
{
    const struct node_group *group = &node->group;

    if (has_batch_in_flight(node))
        return group->began_ns + GROUP_IN_FLIGHT_NS;
    return (group->passed_ns > group->began_ns ? group->passed_ns : group->began_ns) +
           GROUP_GATHER_NS;
}

uint64_t node_group_deadline_ns(const struct node *node)
{
    if (!node_can_propose_batch(node) || node_scripts_hold_batch(node))
        return 0;
    return may_hold(node) ? limit_ns(node) : NODE_AT_ONCE;
}

bool node_group_is_due(const struct node *node)
{
    uint64_t deadline_ns = node_group_deadline_ns(node);

    return deadline_ns != 0 && node->now_ns >= deadline_ns;
}
