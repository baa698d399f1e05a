/* The end of a run, and what must hold for a core that is whole: it elects a leader (L1), serves (L7),
 * brings up who lags while it serves (L4), answers everybody (L2), agrees (L3), keeps no more of its log
 * than it has to (L8), and then is quiet (L9). */
#include <inttypes.h>
#include <stdio.h>

#include "raft/disks.h"
#include "server/storage/storage.h"
#include "tests/sim/world_state.h"

/* An orderly stop ends within 5 s (server/node/state.h); the simulated disk may add its own. */
#define STOP_NS_MAX (6 * S_NS)
/* Bounds of the end: for a leader, in election timeouts (L1); for service and convergence. */
#define ELECTIONS_MAX 10
/* How late a message can be: the longest delay of FAULT_DELAY, and its tail (links.c). */
#define LATE_ELECTIONS (2 * 17)
/* Flushes under way when a majority was slow, those of an election, and the patience that they have taught. */
#define SLOW_ELECTIONS 40
#define SERVICE_NS_MAX (10 * S_NS)
#define WATCHED_NS (300 * MS_NS)
#define SERVICE_NS (2 * S_NS)
#define ANSWER_NS_MAX (10 * S_NS)
/* A small PeerWindowBytes takes one entry in a round trip, and trips are long between some nodes. */
#define CONVERGE_NS_MAX (60 * S_NS)
/* For an operator: a request waits for its entry for as long as any; and the node that has it may start. */
#define OPERATOR_NS_MAX (30 * S_NS)
/* A node that has lost a part of its log has it back by then (L10), though clients write
 * meanwhile. */
#define CATCH_UP_NS_MAX (20 * S_NS)
/* Before a change ends, two that take the place of others may have to catch up, on links that vary. */
#define CHANGE_NS_MAX (2 * CATCH_UP_NS_MAX)
/* A snapshot that failed is tried again after a minute at the latest. */
#define RETRY_NS_MAX (61 * S_NS)
/* After an election, to answer what has waited for it; and how long the node is down that led before. */
#define ANSWER_LATE_NS S_NS
/* Before it dies, nothing else has happened for so long. */
#define CALM_NS (S_NS / 10)
#define DEAD_LEADER_NS (3 * S_NS)
/* A quiet cluster: turns of a node in a second, beyond those that each heartbeat costs. */
#define QUIET_TURNS_MAX 100
#define QUIET_NS (2 * S_NS)

/* Those of `core` that are members still: a change that was under way may end behind the faults. */
static uint32_t serving(const struct world *world, uint32_t core)
{
    struct oracle_members members;

    oracle_members(world->oracle, &members);
    return core & members.all;
}

typedef bool condition(struct world *world, uint32_t core);

/* Until `holds`, looked at ten times in a heartbeat; false if it does not within `ns`. */
static bool run_until_holds(struct world *world, condition *holds, uint32_t core, uint64_t ns)
{
    uint64_t end = timeline_now_ns(world->timeline) + ns;
    uint64_t step = world->plan->config.heartbeat_ms * MS_NS / 10;

    while (!holds(world, core)) {
        if (timeline_now_ns(world->timeline) >= end)
            return false;
        world_run_for(world, step);
    }
    return true;
}

static bool core_is_up(struct world *world, uint32_t core)
{
    for (int slot = 0; slot < world->plan->node_count; slot++) {
        const struct machine *machine = &world->machines[slot].machine;
        if ((core >> slot & 1) != 0 && (machine->process == NULL || machine->is_stuck))
            return false;
    }
    return true;
}

static bool core_has_leader(struct world *world, uint32_t core)
{
    uint64_t term;
    int leader = oracle_newest_leader(world->oracle, &term);

    return leader >= 0 && (core >> leader & 1) != 0 && world_role(world, leader) == STRUCK_LEADER &&
           !world->machines[leader].machine.is_paused;
}

static bool core_converged(struct world *world, uint32_t core)
{
    char why[200];

    return oracle_converged(world->oracle, serving(world, core), why, sizeof why);
}

static bool operator_is_done(struct world *world, uint32_t core)
{
    (void)core;
    return admin_is_idle(world->admin);
}

static bool core_is_healed(struct world *world, uint32_t core)
{
    return (serving(world, core) & world_damaged(world)) == 0;
}

static bool clients_idle(struct world *world, uint32_t core)
{
    (void)core;
    return sessions_idle(world->sessions) && resp_sessions_idle(world->resp_sessions) &&
           listeners_idle(world->listeners) && workers_idle(world->workers) &&
           pipelines_idle(world->pipelines);
}

static bool nothing_is_held(struct world *world, uint32_t core)
{
    (void)core;
    return !oracle_holds_elements(world->oracle);
}

static bool listeners_are_told(struct world *world, uint32_t core)
{
    return listeners_know_all(world->listeners, serving(world, core));
}

static bool watchers_are_told(struct world *world, uint32_t core)
{
    return watchers_know_all(world->watchers, serving(world, core));
}

/* The slots in any order of chance. */
static void draw_order(struct world *world, int order[LINKS_NODES_MAX])
{
    int count = world->plan->node_count;

    for (int slot = 0; slot < count; slot++)
        order[slot] = slot;
    for (int i = count - 1; i > 0; i--) {
        int other = (int)random_below(&world->other, (uint64_t)i + 1);
        int slot = order[i];
        order[i] = order[other];
        order[other] = slot;
    }
}

/* Those that the cluster needs to go on, among the members that are whole; some more of them; and most of the
 * damaged ones, which the others must heal. */
static uint32_t draw_core(struct world *world)
{
    int order[LINKS_NODES_MAX];
    uint32_t core = 0, absent = 0, damaged = world_damaged(world);
    struct oracle_members members;

    for (int slot = 0; slot < world->plan->node_count; slot++)
        absent |= (uint32_t)world->machines[slot].is_absent << slot;
    oracle_members(world->oracle, &members);
    if ((members.voters & absent) != 0)
        trace_fail(world->trace, "L6", "of the voters %x, %x are not there, and never had the log",
                   (unsigned)members.voters, (unsigned)(members.voters & absent));
    draw_order(world, order);
    uint32_t more_per_mille = (uint32_t)random_below(&world->other, 1001);
    for (int i = 0; i < world->plan->node_count; i++) {
        uint32_t bit = UINT32_C(1) << order[i];
        bool is_enough = oracle_can_go_on(world->oracle, (core & ~damaged) | absent) &&
                         oracle_can_elect(world->oracle, core & ~damaged);
        if ((absent & bit) != 0 || (is_enough && serving(world, bit) == 0))
            continue;
        uint32_t per_mille = (damaged & bit) != 0 ? 800 : is_enough ? more_per_mille : 1000;
        if (random_chance(&world->other, per_mille))
            core |= bit;
    }
    if (!oracle_can_go_on(world->oracle, (core & ~damaged) | absent))
        trace_fail(world->trace, "members", "more is broken than the cluster can do without");
    return core;
}

static void repair_core_node(struct world *world, int slot)
{
    struct machine *machine = &world->machines[slot].machine;

    /* Clocks of one cluster may differ by less than heartbeat and election timeout do (docs/configuration.md). */
    machine_set_rate(machine, (uint32_t)random_between(&world->other, 900, 1100));
    machine_resume(machine);
    if (machine->process == NULL)
        world_start_later(world, slot, 0);
}

/* Those outside of the core: dead, standing still, cut off, or deaf: heard, and hearing nobody. Such a
 * leader must step down, or the core would follow it for ever. Who is no member may run on as well: it
 * disturbs nobody. */
static void break_outsider(struct world *world, int slot)
{
    struct machine *machine = &world->machines[slot].machine;
    struct disturbance cut = { .fault = FAULT_ISOLATE };

    static const char *const ways[] = { "down", "paused", "cut off", "deaf", "as it is" };
    bool is_member = serving(world, UINT32_C(1) << slot) != 0;
    uint64_t way = random_below(&world->other, is_member ? 4 : 5);
    uint64_t term;
    if (slot == oracle_newest_leader(world->oracle, &term) && random_chance(&world->other, 500))
        way = 3;
    trace_line(world->trace, slot, "stays %s", ways[way]);
    switch (way) {
    case 0:
        if (machine->process != NULL)
            world_crash_node(world, slot, true, DISK_TEAR_SECTORS, UINT64_MAX);
        break;
    case 1:
        if (machine->process != NULL)
            machine_pause(machine);
        break;
    case 4:
        machine_resume(machine);
        break;
    default:
        for (int other = 0; other < world->plan->node_count; other++)
            if (other != slot) {
                cut.cut[slot] |= (uint16_t)(way == 2 ? 1u << other : 0);
                cut.cut[other] |= (uint16_t)(1u << slot);
            }
        (void)faults_disturb(world, &cut);
        machine_resume(machine);
    }
}

/* A turn that was begun on a slow disk takes as long as the disk was slow then; a start makes several
 * flushes in one turn. */
static void finish_slow_turns(struct world *world, uint32_t core)
{
    uint64_t end_ns = timeline_now_ns(world->timeline);

    for (int slot = 0; slot < world->plan->node_count; slot++)
        if ((core >> slot & 1) != 0 && world->machines[slot].machine.busy_until > end_ns)
            end_ns = world->machines[slot].machine.busy_until;
    world_run_until(world, end_ns);
}

static void require(struct world *world, bool holds, const char *rule, const char *what,
                    uint32_t core)
{
    char why[200] = "";

    if (holds)
        return;
    (void)oracle_converged(world->oracle, serving(world, core), why, sizeof why);
    trace_fail(world->trace, rule, "%s (core %x; %s%s)", what, (unsigned)core, why, world->why);
}

static bool core_has_caught_up(struct world *world, uint32_t core)
{
    core = serving(world, core);
    for (int slot = 0; slot < world->plan->node_count; slot++)
        if ((core >> slot & 1) != 0 && oracle_applied(world->oracle, slot) < world->catch_up_index)
            return false;
    return true;
}

static bool sizes_of(const struct world *world, int slot, struct process_sizes *sizes)
{
    const struct machine *machine = &world->machines[slot].machine;

    if (machine->process == NULL || machine->type->sizes == NULL)
        return false;
    machine->type->sizes(machine->process, sizes);
    return true;
}

/* The largest entry that this workload can make. */
static uint64_t entry_bytes_max(const struct plan *plan)
{
    uint64_t one = plan->workload.value_bytes_max + UINT64_C(1024);

    return one > plan->config.limits.batch_bytes ? one : plan->config.limits.batch_bytes;
}

/* L8, of entries: behind the snapshot there is not more than makes a snapshot due. Before it there is the
 * tail; and, if somebody lagged when it was made, what the log may grow by from one snapshot to the next
 * (docs/data-directory.md). That also holds what is left if a crash or a slow flush of the log came between
 * snapshot and compaction. The store of then may have been larger by a half. */
static bool has_compacted(struct world *world, uint32_t core)
{
    const struct config_limits *limits = &world->plan->config.limits;
    uint64_t slack = 2 * entry_bytes_max(world->plan);
    struct process_sizes sizes;

    core = serving(world, core);

    for (int slot = 0; slot < world->plan->node_count; slot++) {
        if ((core >> slot & 1) == 0 || !sizes_of(world, slot, &sizes))
            continue;
        uint64_t due = limits->snapshot_log_bytes;
        if (due < sizes.snapshot_bytes)
            due = sizes.snapshot_bytes;
        uint64_t growth = 6 * (limits->snapshot_log_bytes + sizes.snapshot_bytes * 3 / 2);
        uint64_t tail = limits->log_tail_bytes + growth + slack;
        if (sizes.bytes_since_snapshot <= due && sizes.bytes_before_snapshot <= tail)
            continue;
        snprintf(world->why, sizeof world->why,
                 "node %d keeps %" PRIu64 " bytes from %" PRIu64 " on before its snapshot %" PRIu64
                 " of %" PRIu64 " bytes, and %" PRIu64 " behind it",
                 slot, sizes.bytes_before_snapshot, sizes.first_index, sizes.snapshot_index,
                 sizes.snapshot_bytes, sizes.bytes_since_snapshot);
        return false;
    }
    return true;
}

/* L8, of files: the segments that the entries need, with a block for each and for votes beside them, a
 * proof behind each of those, and what is made ahead. */
static void check_disk(const struct world *world, int slot, const struct process_sizes *sizes)
{
    const struct raft *raft =
        world->machines[slot].machine.type->raft(world->machines[slot].machine.process);
    uint64_t segment = world->plan->config.limits.segment_bytes;
    uint64_t records = 2 * (raft->last_index + 1 - sizes->first_index + 2 * raft->term) + 64;
    uint64_t most = sizes->bytes + records * STORAGE_BLOCK;

    /* At the end of each, what the next entry did not fit in; header and seal. */
    uint64_t unused = entry_bytes_max(world->plan) + 3 * STORAGE_BLOCK;
    if (unused > segment / 2)
        unused = segment / 2;
    most += most / (segment - unused) * unused + 5 * segment;
    if (sizes->disk_bytes > most)
        trace_fail(world->trace, "L8",
                   "the log of node %d has %" PRIu64 " bytes in entries %" PRIu64 " to %" PRIu64
                   ", and takes %" PRIu64 " on the disk, more than %" PRIu64,
                   slot, sizes->bytes, sizes->first_index, raft->last_index, sizes->disk_bytes,
                   most);
}

static uint64_t snapshots_made(const struct process_sizes *sizes)
{
    return sizes->saved + sizes->sent + sizes->installed + sizes->failed;
}

static void check_quiet(struct world *world, uint32_t core)
{
    const struct config *config = &world->plan->config;
    uint64_t turns[LINKS_NODES_MAX], made[LINKS_NODES_MAX] = { 0 };
    uint64_t term, term_in_the_end;
    struct process_sizes sizes;

    if (world->net != NULL)
        net_set_pieces(world->net, 0); /* each piece of a message would cost its receiver a turn */
    /* Messages that the faults have made late, one upon another, still come, and each costs a turn. */
    world_run_for(world, S_NS + 2 * LATE_ELECTIONS * config->election_ms_max * MS_NS);
    core = serving(world, core);
    for (int slot = 0; slot < world->plan->node_count; slot++) {
        turns[slot] = world->machines[slot].machine.turns;
        if (sizes_of(world, slot, &sizes))
            made[slot] = snapshots_made(&sizes);
    }
    int leader = oracle_newest_leader(world->oracle, &term);
    world_run_for(world, QUIET_NS);
    if (oracle_newest_leader(world->oracle, &term_in_the_end) != leader || term_in_the_end != term)
        trace_fail(world->trace, "L5",
                   "node %d led a quiet core, and somebody has disturbed it: term %" PRIu64
                   " came after %" PRIu64,
                   leader, term_in_the_end, term);
    uint64_t heartbeats = QUIET_NS / (config->heartbeat_ms * MS_NS) + 1;
    uint64_t turns_max = heartbeats * 8 * (uint64_t)world->plan->node_count + 2 * QUIET_TURNS_MAX;
    for (int slot = 0; slot < world->plan->node_count; slot++) {
        uint64_t turned = world->machines[slot].machine.turns - turns[slot];
        if ((core >> slot & 1) == 0)
            continue;
        if (turned > turns_max)
            trace_fail(world->trace, "L9",
                       "idle node %d made %" PRIu64 " turns in 2 s, more than %" PRIu64, slot,
                       turned, turns_max);
        if (!sizes_of(world, slot, &sizes))
            continue;
        if (snapshots_made(&sizes) > made[slot] + 1) /* a key may have expired */
            trace_fail(world->trace, "L8",
                       "idle node %d has saved, sent or installed %" PRIu64 " snapshots in 2 s",
                       slot, snapshots_made(&sizes) - made[slot]);
        check_disk(world, slot, &sizes);
    }
}

/* L1. Flushes that were slow when the faults stopped end as they would have, and messages that were
 * late still come: an old leader's keep the others waiting. On streams, a connection whose other end
 * has vanished is noticed after 40 heartbeats, and dialled again with growing pauses. */
uint64_t world_election_ns(const struct world *world)
{
    const struct plan *plan = world->plan;
    uint64_t election = plan->config.election_ms_max * MS_NS;
    uint64_t slowest_flush = 100 * plan->costs.flush_max_ns;
    uint64_t bound = ELECTIONS_MAX * election + slowest_flush;
    bool has_late_messages = (plan->faults >> FAULT_DELAY & 1) != 0;

    if (has_late_messages)
        bound += LATE_ELECTIONS * election;
    if ((plan->faults >> FAULT_SLOW_MAJORITY & 1) != 0)
        bound += SLOW_ELECTIONS * election;
    /* After hanging disks, a deaf leader is patient with its followers, and then they with it. */
    if ((plan->faults >> FAULT_DISK_STALL & 1) != 0)
        bound += 2 * election * RAFT_PATIENCE_ELECTIONS;
    if ((plan->faults >> FAULT_THIN & 1) != 0) /* what is on its way still takes its time */
        bound += 2 * plan->window_max * S_NS / THIN_BYTES_MIN;
    return bound + 40 * plan->config.heartbeat_ms * MS_NS + 4 * S_NS;
}

/* L2, where a client that waits in vain is not its own fault, and has the patience for an election. */
static void expect_answers(struct world *world, uint32_t core)
{
    const struct workload *workload = &world->plan->workload;
    bool is_fair = workload->slow_reader == 0 && workload->hang_up == 0 && workload->garbage == 0 &&
                   workload->half_close == 0;

    /* A flush that was begun while the disk was slow may still block its node. */
    uint32_t slow = UINT32_C(1) << FAULT_DISK_SLOW | UINT32_C(1) << FAULT_DISK_STALL |
                    UINT32_C(1) << FAULT_SLOW_MAJORITY;
    is_fair = is_fair && (world->plan->faults & slow) == 0;
    /* Who sends a large value in tiny pieces keeps himself waiting, and what he asks behind it. */
    is_fair = is_fair && workload->value_bytes_max <= 4096;
    if (is_fair && workload->timeout_ns >= 6 * world->plan->config.election_ms_max * MS_NS)
        sessions_expect_answers(world->sessions, core);
}

/* Whether nothing but an election can keep a client waiting. */
static bool is_swift(const struct plan *plan)
{
    const struct workload *workload = &plan->workload;
    uint32_t lasting = UINT32_C(1) << FAULT_DISK_SLOW | UINT32_C(1) << FAULT_DISK_STALL |
                       UINT32_C(1) << FAULT_SLOW_MAJORITY | UINT32_C(1) << FAULT_DELAY |
                       UINT32_C(1) << FAULT_DISK_FULL;

    return (plan->faults & lasting) == 0 && workload->slow_reader == 0 && workload->hang_up == 0 &&
           workload->garbage == 0 && workload->half_close == 0 && workload->value_bytes_max <= 200;
}

/* It dies, or is asked to stop, and starts again. */
static void end_leader(struct world *world, int leader)
{
    if (random_chance(&world->other, 500)) {
        world_crash_node(world, leader, false, DISK_TEAR_SECTORS, DEAD_LEADER_NS);
        return;
    }
    world_ask_to_stop(world, leader);
}

/* L13: the leader goes, and the others answer all that they were asked, as soon as one of them leads. (But not
 * what was asked before a power cut, of which the client has heard nothing.) */
static void lose_leader(struct world *world, uint32_t core)
{
    pipelines_rush(world->pipelines, faults_rush_ns(world->plan));
    world_run_for(world, faults_rush_ns(world->plan));

    uint64_t term;
    int leader = oracle_newest_leader(world->oracle, &term);
    uint32_t rest = serving(world, core) & ~(UINT32_C(1) << leader);

    if (world->plan->is_calm || !is_swift(world->plan) || !oracle_can_go_on(world->oracle, rest) ||
        !oracle_can_elect(world->oracle, rest))
        return;
    expect_answers(world, rest);
    uint64_t from_ns = timeline_now_ns(world->timeline) - CALM_NS;
    end_leader(world, leader);
    require(world, run_until_holds(world, core_has_leader, rest, world_election_ns(world)), "L1",
            "the core has no leader after the end of one", rest);
    uint64_t since_ns = timeline_now_ns(world->timeline);
    world_run_for(world, ANSWER_LATE_NS);
    bool has_answered = !sessions_wait_since(world->sessions, rest, from_ns, since_ns) &&
                        !resp_sessions_wait_since(world->resp_sessions, rest, from_ns, since_ns);
    require(world, has_answered, "L13",
            "a request has waited for an election, and still waits after it", rest);
    require(
        world,
        run_until_holds(world, core_is_up, core, DEAD_LEADER_NS + 2 * WORLD_RESTART_MS_MAX * MS_NS),
        "L1", "the leader that has ended does not start", core);
}

/* P8, S21: asked to stop, each ends in good order and leaves nothing behind. */
static void stop_all(struct world *world, uint32_t core)
{
    world->is_ending = true;
    for (int slot = 0; slot < world->plan->node_count; slot++) {
        if ((core >> slot & 1) != 0)
            world_ask_to_stop(world, slot);
    }
    world_run_for(world, STOP_NS_MAX);
    for (int slot = 0; slot < world->plan->node_count; slot++)
        if ((core >> slot & 1) != 0 && world->machines[slot].machine.process != NULL)
            trace_fail(world->trace, "P8", "node %d was asked to stop and has not, in time", slot);
}

/* What the operator has asked for, and somebody may still hear, would change the members behind our back: so
 * then all must answer first. */
static void let_operator_finish(struct world *world)
{
    if (operator_is_done(world, 0))
        return;
    trace_line(world->trace, -1, "the faults stop; the operator waits for answers");
    for (int slot = 0; slot < world->plan->node_count; slot++)
        machine_resume(&world->machines[slot].machine);
    require(world, run_until_holds(world, operator_is_done, 0, OPERATOR_NS_MAX), "L6",
            "the operator has no answer", 0);
}

/* L6: none is half made, and who has come to take another's place has it. */
static bool changes_are_over(struct world *world, uint32_t core)
{
    struct oracle_members members;

    oracle_members(world->oracle, &members);
    return !members.is_joint && (members.taking_over & core) == 0;
}

void world_end(struct world *world)
{
    world->core = UINT32_MAX;
    faults_stop(world);
    let_operator_finish(world);
    uint32_t core = world->core = draw_core(world);
    uint64_t first = sessions_asked(world->sessions); /* that the core must answer by itself */
    trace_line(world->trace, -1, "the faults stop; core %x", (unsigned)core);
    for (int slot = 0; slot < world->plan->node_count; slot++) {
        if (core >> slot & 1)
            repair_core_node(world, slot);
        else
            break_outsider(world, slot);
    }

    finish_slow_turns(world, core);
    /* Who hung in a flush when the faults stopped is killed then, and starts again like anyone; and
     * a flush that had failed by then may still be told. */
    require(world, run_until_holds(world, core_is_up, core, 2 * WORLD_RESTART_MS_MAX * MS_NS), "L1",
            "a node of the core does not start", core);
    require(world, run_until_holds(world, core_has_leader, core, world_election_ns(world)), "L1",
            "the core has no leader", core);
    sessions_list(world->sessions, serving(world, UINT32_MAX));
    /* A client may first wait in vain for some of those outside. */
    uint64_t patience_ns = SERVICE_NS_MAX + 5 * world->plan->workload.timeout_ns;
    uint64_t end_ns = timeline_now_ns(world->timeline) + patience_ns;
    while (sessions_newest_acked(world->sessions) < first &&
           timeline_now_ns(world->timeline) < end_ns)
        world_run_for(world, 100 * MS_NS);
    require(world, sessions_newest_acked(world->sessions) >= first, "L7", "the core serves nobody",
            core);
    expect_answers(world, core);
    world->catch_up_index = oracle_committed(world->oracle);
    world_run_for(world, SERVICE_NS);
    require(world, run_until_holds(world, core_has_caught_up, core, CONVERGE_NS_MAX), "L4",
            "a node of the core does not catch up while clients write", core);
    require(world, run_until_holds(world, core_is_healed, core, CATCH_UP_NS_MAX), "L10",
            "a node of the core does not get back what its disk has lost", core);
    lose_leader(world, core);
    watchers_stop(world->watchers); /* then others still write: each change must wake them */
    world_run_for(world, WATCHED_NS);
    sessions_stop(world->sessions);
    resp_sessions_stop(world->resp_sessions);
    listeners_stop(world->listeners);
    workers_stop(world->workers);
    pipelines_stop(world->pipelines);
    require(world,
            run_until_holds(world, clients_idle, core,
                            world->plan->workload.timeout_ns + ANSWER_NS_MAX),
            "L2", "a request has no answer", core);
    /* Behind the clients: where logs keep no tail, and snapshots are large, who lags gets one after the other
     * while they write. */
    require(world, run_until_holds(world, changes_are_over, core, CHANGE_NS_MAX), "L6",
            "a change of the members does not end", core);
    require(world, run_until_holds(world, addresses_are_known, core, CHANGE_NS_MAX), "L11",
            "the members do not say where all nodes are", core);
    require(world, run_until_holds(world, nothing_is_held, core, CONVERGE_NS_MAX), "L16",
            "an element stays held", core);
    require(world, run_until_holds(world, core_converged, core, CONVERGE_NS_MAX), "L3",
            "the core does not converge", core);
    require(world, run_until_holds(world, listeners_are_told, core, S_NS), "L15",
            "a subscriber is not told the last message", core);
    require(world, run_until_holds(world, watchers_are_told, core, CONVERGE_NS_MAX), "L15",
            "who waits for changes is not told the last one", core);
    require(world, run_until_holds(world, has_compacted, core, RETRY_NS_MAX), "L8",
            "a log does not shrink", core);
    check_quiet(world, core);
    /* A key may have expired meanwhile, by one more entry. */
    require(world, run_until_holds(world, core_converged, core, S_NS), "L3",
            "the core does not stay as it is", core);
    stop_all(world, core);
}
