/* What nobody may be told without need:
 *
 *     S29  a client whose node lives is told that an outcome is unknown only in the cases that the manual lists
 *
 * The node was asked to stop, or is no member; a snapshot has replaced its store; the client has waited for long; or a
 * leader has seen nothing commit for long, as when the disks of a majority hang; or the answer to a script was too long
 * for the log.
 *
 * A node tells clients of the text protocol sooner, since they look for the next leader by themselves. */
#include <inttypes.h>

#include "server/node/disk.h"
#include "server/node/requests/forward/in_doubt.h"
#include "server/node/requests/forward/step_down.h"
#include "tests/sim/rules/oracle_state.h"

/* A node's clock may run at up to double speed. */
#define NS_PER_MS_MIN UINT64_C(500000)
/* A stall may end this long before the node finds out: between two of its turns. */
#define TURN_NS UINT64_C(500000000)
/* Of the values in a script's answer: then the log may lack it (docs/redis/failover.md). */
#define LONG_ANSWER (63u << 10)

void unknown_on_step(struct oracle *oracle, int slot, const struct raft *raft,
                     const struct raft_event *event)
{
    struct watched *node = &oracle->nodes[slot];

    node->election_ns = raft->election_ms_max * NS_PER_MS_MIN;
    if (event->type == RAFT_INSTALLED) {
        node->installed_ns = oracle_now_ns(oracle);
        node->installed_term = raft->term;
        oracle->has_lost_waits = oracle->has_installed = true;
    }
    if (node->awaits_commit &&
        event->now_ms + 1 - node->committed_ms >= NODE_STALL_ELECTIONS * raft->election_ms_max)
        node->stalled_ns = oracle_now_ns(oracle);
    node->awaits_commit = raft->role == RAFT_LEADER && raft->commit_index != raft->last_index;
    if (!node->awaits_commit || raft->commit_index != oracle->before.commit_index) {
        node->committed_ms = event->now_ms;
        node->committed_ns = oracle_now_ns(oracle);
    }
}

void oracle_stopping(struct oracle *oracle, int slot)
{
    oracle->nodes[slot].is_stopping = true;
}

/* Whether a leader has seen nothing commit for long since the request came. It may be another node that tells so. */
static bool has_stalled(const struct oracle *oracle, uint64_t asked_ns)
{
    for (int slot = 0; slot < RAFT_VOTERS_MAX; slot++) {
        const struct watched *node = &oracle->nodes[slot];
        const uint64_t waited_ns = oracle_now_ns(oracle) - node->committed_ns;
        if (node->stalled_ns != 0 && node->stalled_ns + TURN_NS >= asked_ns)
            return true;
        if (node->runs && node->awaits_commit && /* and makes no step to find that out */
            waited_ns >= NODE_STALL_ELECTIONS * node->election_ns)
            return true;
    }
    return false;
}

bool unknown_may_be(const struct oracle *oracle, int slot, bool is_text, uint64_t asked_ns)
{
    const struct watched *node = &oracle->nodes[slot];
    uint64_t doubt_ns =
        is_text ? DEPOSED_ELECTIONS * node->election_ns : NODE_DOUBT_MS * NS_PER_MS_MIN;
    struct oracle_members members;

    oracle_members(oracle, &members);
    return oracle->options.timeline == NULL || node->is_stopping || !node->runs ||
           (members.all >> slot & 1) == 0 || node->installed_ns >= asked_ns ||
           oracle_now_ns(oracle) - asked_ns >= doubt_ns || has_stalled(oracle, asked_ns);
}

bool oracle_may_be_unknown(const struct oracle *oracle, int slot, uint64_t asked_ns)
{
    return unknown_may_be(oracle, slot, false, asked_ns);
}

static bool is_too_long(const struct oracle *oracle, const struct asked *asked)
{
    const struct exec *exec = asked->exec == 0 ? NULL : &oracle->execs[asked->exec - 1];

    return exec != NULL && exec->is_script && exec->has_place && exec->told >= LONG_ANSWER;
}

void oracle_told_unknown(const struct oracle *oracle, int slot, bool is_text, uint64_t op_number)
{
    const struct asked *asked = &oracle->asked[op_number];

    if (!unknown_may_be(oracle, slot, is_text, asked->asked_ns) && !is_too_long(oracle, asked))
        client_fail(oracle, "S29", asked,
                    "its node lives and has the log, and says that the outcome is unknown");
}
