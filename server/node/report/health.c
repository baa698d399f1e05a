#include "server/node/report/health.h"

#include <inttypes.h>

#include "server/node/state.h"

uint64_t node_lasted_ms(const struct node *node, uint64_t since_ns)
{
    return (node->now_ns - since_ns) / NODE_NS_PER_MS;
}

static void note_late(struct node *node, uint64_t late_ns)
{
    struct node_loop *loop = &node->loop;
    uint64_t late_ms = late_ns / NODE_NS_PER_MS;

    if (loop->late_since_ns == 0) {
        loop->late_since_ns = node->now_ns;
        logger_write(&node->logger, LOGGER_WARN, "loop is late",
                     "late_ms=%" PRIu64 " hint=\"the process was stopped, or its machine is "
                     "overloaded\"",
                     late_ms);
    }
    loop->late_ns = node->now_ns;
    loop->late_turns++;
    if (late_ns > loop->longest_ns)
        loop->longest_ns = late_ns;
}

static void note_quiet(struct node *node)
{
    struct node_loop *loop = &node->loop;
    uint64_t longest_ms = loop->longest_ns / NODE_NS_PER_MS;
    uint64_t lasted_ms = (loop->late_ns - loop->late_since_ns + loop->longest_ns) / NODE_NS_PER_MS;

    logger_write(&node->logger, LOGGER_INFO, "loop is on time again",
                 "lasted_ms=%" PRIu64 " late_turns=%" PRIu64 " longest_ms=%" PRIu64, lasted_ms,
                 loop->late_turns, longest_ms);
    loop->late_since_ns = loop->late_turns = loop->longest_ns = 0;
}

/* How much too late the turn began. */
static uint64_t find_delay(const struct node_loop *loop, uint64_t begun_ns)
{
    uint64_t due_ns = loop->wake_ns > loop->ended_ns ? loop->wake_ns : loop->ended_ns;

    return loop->wake_ns == 0 || loop->ended_ns == 0 || begun_ns < due_ns ? 0 : begun_ns - due_ns;
}

void node_watch_loop(struct node *node, uint64_t begun_ns)
{
    struct node_loop *loop = &node->loop;
    uint64_t delay_ns = find_delay(loop, begun_ns);

    loop->ended_ns = os_now_ns(node->os);
    uint64_t took_ns = loop->ended_ns - begun_ns;
    durations_add(&node->turns, took_ns);
    node_breath_end(node, loop->ended_ns);
    /* The other nodes have heard from us in long work. */
    uint64_t late_ns = delay_ns + (node->breath.told_ns > begun_ns ? node->breath.gap_ns : took_ns);
    if (late_ns >= node_late_ns(node))
        note_late(node, late_ns);
    else if (loop->late_since_ns != 0 && begun_ns - loop->late_ns >= NODE_QUIET_MS * NODE_NS_PER_MS)
        note_quiet(node);
}
