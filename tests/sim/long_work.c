/* Long work, which is no fault: now and then a step of some command takes seconds, as if it were a loop
 * over millions of elements. It strikes one node, or all at once as an entry does, each for a time of
 * its own. The node breathes meanwhile (server/node/breath.h), and the world goes on. */
#include <string.h>

#include "tests/sim/machine/node_process.h"
#include "tests/sim/world_state.h"

#define PURPOSE 600 /* of the random stream */
#define STEPS_BEFORE_MAX 8
/* Longer than any patience of a node. */
#define LONGEST_MS 7000

static void plan_next(struct world *world);

static void give_work(struct world *world, int slot, uint64_t most_ns)
{
    struct world_machine *node = &world->machines[slot];
    struct random *random = &world->long_work;
    struct machine_work work = { 0 };

    if (node->machine.process == NULL || node->is_stopping)
        return;
    work.steps_before = random_below(random, STEPS_BEFORE_MAX);
    work.ns = random_between(random, most_ns / 4, most_ns);
    work.look_ns = node->config.heartbeat_ms * MS_NS / random_between(random, 2, 4);
    machine_give_work(&node->machine, &work);
}

static void work_event(void *owner, uint64_t argument)
{
    struct world *world = owner;
    struct random *random = &world->long_work;
    const uint64_t most_ms = random_chance(random, 200) ? LONGEST_MS : LONGEST_MS / 8;
    const bool is_for_all = random_chance(random, 400);
    const int one = (int)random_below(random, (uint64_t)world->plan->node_count);

    (void)argument;
    if (world->faults_stopped)
        return;
    for (int slot = 0; slot < world->plan->node_count; slot++)
        if (is_for_all || slot == one)
            give_work(world, slot, most_ms * MS_NS);
    plan_next(world);
}

static void plan_next(struct world *world)
{
    const uint64_t wait_ns = random_between(&world->long_work, 500, 8000) * MS_NS;

    timeline_at(world->timeline, timeline_now_ns(world->timeline) + wait_ns, work_event, world, 0);
}

void long_work_start(struct world *world)
{
    world->long_work = random_stream(world->plan->seed, PURPOSE);
    if (workload_has(&world->plan->workload, FEATURE_LONG_WORK))
        plan_next(world);
}

void long_work_check_line(struct world *world, int slot, const char *line, size_t size)
{
    static const char *const troubles[] = { "peer down", "disk is slow", "commits stalled",
                                            "loop is late", "no leader known" };
    static const char sending[] = "sending a snapshot";

    world->has_sent_snapshot |= memmem(line, size, sending, sizeof sending - 1) != NULL;
    for (size_t i = 0; i < sizeof troubles / sizeof troubles[0] && world->is_untroubled; i++)
        if (memmem(line, size, troubles[i], strlen(troubles[i])) != NULL)
            trace_fail(world->trace, "L5", "without any fault, node %d says: %s", slot,
                       troubles[i]);
}

uint64_t long_work_given_up(const struct world *world)
{
    uint64_t count = 0;

    for (int slot = 0; slot < world->plan->node_count; slot++)
        if (world->machines[slot].machine.process != NULL)
            count += node_process_given_up(&world->machines[slot].machine);
    return count;
}
