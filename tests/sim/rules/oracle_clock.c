/* The log clock, which keys die by:
 *
 *     S27  it goes on while nothing is written. A node that has heard a leader goes on from what that showed, and
 *          makes no entry of an earlier time; no read shows a key that had ended when it was asked; and what a
 *          read says that is left of a key's time, by whatever node, is right
 *
 * `clock` is what a node must know at least. Between two entries it counts by the node's own time, which may run at
 * another speed than that of the world. When a leader has spoken, its rounds tell: they are older than the heartbeat
 * that carries them. */
#include <inttypes.h>

#include "tests/sim/rules/oracle_state.h"

/* Both clocks count whole milliseconds. */
#define ROUNDED_MS 3
/* A heartbeat that has waited for a node that stood still takes back no more than clocks may differ by. Those of a plan
 * differ by less than this part of the time. */
#define DRIFT_PART 4
/* By so much a node may be ahead of all that this file knows: its clock may have run at double speed while it was cut
 * off for ten seconds, and a heartbeat takes back no more than the above. */
#define AHEAD_MS 3000

static uint64_t clock_of(const struct watched *node)
{
    return node->clock_ms + (node->now_ms - node->clock_at_ms);
}

static void set_clock(struct watched *node, uint64_t clock_ms)
{
    node->clock_ms = clock_ms;
    node->clock_at_ms = node->now_ms;
}

void clock_on_start(struct oracle *oracle, int slot, const struct raft *raft)
{
    struct watched *node = &oracle->nodes[slot];

    node->now_ms = raft->now_ms;
    node->spoken_count = 0;
    node->clock_term = 0;
    set_clock(node, shadow_clock_ms(oracle->shadow, raft->commit_index));
}

static void note_round(struct watched *node, const struct raft *raft)
{
    const struct spoken *newest = &node->spoken[(node->spoken_count - 1) % ROUNDS_KEPT];

    if (node->spoken_count > 0 && newest->term == raft->term && newest->round == raft->round)
        return;
    node->spoken[node->spoken_count++ % ROUNDS_KEPT] =
        (struct spoken){ raft->term, raft->round, clock_of(node) };
}

/* What the leader knew when it began this round; 0: that was long ago. */
static uint64_t clock_of_round(const struct watched *leader, uint64_t term, uint64_t round)
{
    for (uint64_t i = 1; i <= leader->spoken_count && i <= ROUNDS_KEPT; i++) {
        const struct spoken *spoken = &leader->spoken[(leader->spoken_count - i) % ROUNDS_KEPT];
        if (spoken->term == term && spoken->round == round)
            return spoken->clock_ms;
    }
    return 0;
}

void clock_on_step(struct oracle *oracle, int slot, const struct raft *raft,
                   const struct raft_event *event)
{
    struct watched *node = &oracle->nodes[slot];

    node->now_ms = raft->now_ms;
    if (raft->role == RAFT_LEADER)
        note_round(node, raft);
    if (event->type != RAFT_APPEND || event->message->append.entry_count > 0 ||
        event->message->term != raft->term || raft->leader != event->message->from)
        return;
    int leader = oracle_slot_of(oracle, raft->leader);
    uint64_t told_ms =
        clock_of_round(&oracle->nodes[leader], raft->term, event->message->append.round);
    /* Each heartbeat also takes the part of a millisecond that has begun, and reads bring many in one. */
    uint64_t taken_ms = (node->now_ms - node->clock_at_ms) / DRIFT_PART + 1;
    uint64_t least_ms = clock_of(node) > taken_ms ? clock_of(node) - taken_ms : 0;
    bool is_old = node->clock_term == raft->term && told_ms < least_ms;
    if (event->message->append.no_room && told_ms > clock_of(node))
        return; /* it had entries, perhaps, which the node leaves out: then it says no time */
    set_clock(node, is_old ? least_ms : told_ms);
    node->clock_term = raft->term;
}

void oracle_runs_no_script(struct oracle *oracle, int node)
{
    oracle->nodes[node].scripts_ms = clock_of(&oracle->nodes[node]);
}

void oracle_logs_scripts(struct oracle *oracle, int node, uint64_t unapplied)
{
    if (unapplied >= sizeof oracle->stats.script_entries / sizeof(uint64_t))
        trace_fail(oracle->options.trace, "S39",
                   "node %d runs scripts on top of %" PRIu64 " entries", node, unapplied);
    oracle->stats.script_entries[unapplied]++;
    oracle->nodes[node].logs_scripts = true;
}

void clock_on_entry(struct oracle *oracle, int slot, const struct entry *entry)
{
    struct watched *node = &oracle->nodes[slot];
    const uint64_t least_ms = node->logs_scripts ? node->scripts_ms : clock_of(node);

    if (oracle->options.timeline != NULL && entry->clock_ms + ROUNDED_MS < least_ms)
        trace_fail(oracle->options.trace, "S27",
                   "node %d makes entry %" PRIu64 " at %" PRIu64 " ms of the log clock, and knows "
                   "that %" PRIu64 " ms have passed",
                   slot, entry->index, entry->clock_ms, least_ms);
    if (!node->logs_scripts || entry->clock_ms > clock_of(node))
        set_clock(node, entry->clock_ms);
    node->logs_scripts = false;
}

/* The newest leader; NULL: it is none any more. */
static const struct watched *find_leader(const struct oracle *oracle, uint64_t *term)
{
    int slot = oracle_newest_leader(oracle, term);

    return slot >= 0 && oracle->nodes[slot].runs && oracle->nodes[slot].term == *term
               ? &oracle->nodes[slot]
               : NULL;
}

void clock_on_read(const struct oracle *oracle, struct asked *asked)
{
    const struct watched *leader = find_leader(oracle, &asked->leader_term);

    asked->clock_ms = leader == NULL ? 0 : clock_of(leader);
}

/* No node that runs has reason to believe in a later time. */
static uint64_t latest_clock(const struct oracle *oracle)
{
    uint64_t latest_ms = 0;

    for (int slot = 0; slot < oracle->options.node_count; slot++) {
        const struct watched *node = &oracle->nodes[slot];
        if (node->runs && latest_ms < clock_of(node))
            latest_ms = clock_of(node);
    }
    return latest_ms;
}

static void check_left(const struct oracle *oracle, const struct asked *asked, uint64_t expires_ms)
{
    uint64_t told_ms = asked->outcome.ttl_s * 1000; /* rounded up, and at least a second */

    if (told_ms - 1000 + asked->clock_ms > expires_ms + ROUNDED_MS)
        client_fail(oracle, "S27", asked, "less was left of the key's time");
    if (told_ms + latest_clock(oracle) + AHEAD_MS < expires_ms)
        client_fail(oracle, "S27", asked, "more is left of the key's time");
}

void clock_check_read(const struct oracle *oracle, const struct asked *asked, uint64_t expires_ms)
{
    uint64_t term;

    if (oracle->options.timeline == NULL || expires_ms == 0 || find_leader(oracle, &term) == NULL ||
        term != asked->leader_term)
        return;
    if (expires_ms + ROUNDED_MS < asked->clock_ms)
        client_fail(oracle, "S27", asked, "the time of the key was over");
    if (asked->op.type == OP_GETM)
        check_left(oracle, asked, expires_ms);
}
