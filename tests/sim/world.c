/* The course of a run:
 *
 *     nodes start -> clients come -> faults, for the plan's duration
 *                 -> faults stop for a random core, a majority that is not damaged; the others stay
 *                    broken in one way or another
 *                 -> the core must elect a leader (L1), serve (L7), catch up (L4), answer everybody (L2),
 *                    converge (L3), compact (L8), and then be quiet (L9)
 *
 * A run without faults is held to more: its first leader stays (L5). Where only disks are slow, it nearly does
 * (L12). */
#include "tests/sim/world.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/machine/node_process.h"
#include "tests/sim/restored.h"
#include "tests/sim/world_state.h"

#define START_SPREAD_NS (200 * MS_NS)
#define CLIENTS_BEGIN_NS (500 * MS_NS)
/* Turns that begin after the same deadline (L14). */
#define LATE_TURNS_MAX 30
/* In a minute in which only disks are slow (L12). */
#define SLOW_ELECTIONS_MAX 2

/* -- Words --------------------------------------------------------------------------------------- */

enum struck world_role(const struct world *world, int slot)
{
    const struct machine *machine = &world->machines[slot].machine;

    if (machine->process == NULL)
        return STRUCK_DOWN;
    switch (machine->type->raft(machine->process)->role) {
    case RAFT_FOLLOWER:
        return STRUCK_FOLLOWER;
    case RAFT_PRE_CANDIDATE:
        return STRUCK_PRE_CANDIDATE;
    case RAFT_CANDIDATE:
        return STRUCK_CANDIDATE;
    default:
        return STRUCK_LEADER;
    }
}

static struct world_machine *holder(struct machine *machine)
{
    return (struct world_machine *)(void *)machine; /* its first member */
}

static bool joins(const struct world *world, int slot)
{
    return slot >= world->plan->first_count;
}

/* -- A node's life ------------------------------------------------------------------------------- */

/* Of the starts that are planned for a node, only the newest counts. */
static void start_event(void *owner, uint64_t argument)
{
    struct world *world = owner;
    int slot = (int)(argument % LINKS_MACHINES_MAX);
    struct world_machine *node = &world->machines[slot];

    bool is_outside = world->is_ending || (world->faults_stopped && (world->core >> slot & 1) == 0);
    if (is_outside) /* it stays broken */
        return;
    if (argument / LINKS_MACHINES_MAX == node->start_number && node->machine.process == NULL &&
        !node->is_absent)
        world_start_node(world, slot);
}

void world_start_later(struct world *world, int slot, uint64_t after_ns)
{
    uint64_t number = ++world->machines[slot].start_number;

    if (after_ns != UINT64_MAX)
        timeline_at(world->timeline, timeline_now_ns(world->timeline) + after_ns, start_event,
                    world, number * LINKS_MACHINES_MAX + (uint64_t)slot);
}

static uint64_t time_to_restart(struct world *world)
{
    return random_between(&world->other, 20, WORLD_RESTART_MS_MAX) * MS_NS;
}

void world_ask_to_stop(struct world *world, int slot)
{
    world->machines[slot].is_stopping = true;
    oracle_stopping(world->oracle, slot);
    machine_signal(&world->machines[slot].machine, 15);
}

static void after_death(struct world *world, int slot)
{
    struct world_machine *node = &world->machines[slot];

    oracle_crashed(world->oracle, slot);
    stable_log_reset(node->stable_log);
    node->is_stopping = false;
}

void world_crash_node(struct world *world, int slot, bool power, enum disk_tear tear,
                      uint64_t down_ns)
{
    struct machine *machine = &world->machines[slot].machine;

    trace_line(world->trace, slot, "%s", power ? "loses power" : "is killed");
    machine_crash(machine, power, tear);
    after_death(world, slot);
    world_start_later(world, slot, down_ns);
}

bool world_bring_down(struct world *world, int slot, struct random *random)
{
    struct machine *machine = &world->machines[slot].machine;
    uint64_t down_ns = random_between(random, 50, 2000) * MS_NS;

    if (machine->process != NULL)
        world_crash_node(world, slot, true, DISK_TEAR_SECTORS, down_ns);
    return machine->os == NULL;
}

static void on_crashed(void *context, struct machine *machine)
{
    struct world *world = context;
    bool power = machine->crash_cuts_power;
    enum disk_tear tear = (enum disk_tear)random_below(&world->other, 3);

    world_crash_node(world, machine->slot, power, tear, time_to_restart(world));
}

/* A process that ends by itself, or will not start, must have a reason: it was asked to stop, or its
 * disk failed. */
static void on_exited(void *context, struct machine *machine, int exit_code)
{
    struct world *world = context;
    struct world_machine *node = holder(machine);
    bool lacks = machine->descriptor_limit < MACHINE_DESCRIPTORS ||
                 node->until[FAULT_DISK_FULL] > timeline_now_ns(world->timeline);
    bool may_fail = node->failures_due > 0 || (node->is_starting && lacks);
    bool is_expected = exit_code == 0 ? node->is_stopping : may_fail;

    trace_line(world->trace, machine->slot, "exits with %d", exit_code);
    if (!is_expected)
        trace_fail(world->trace, "exit", "node %d ends with %d, for no reason that is known",
                   machine->slot, exit_code);
    after_death(world, machine->slot);
    bool was_disk = exit_code != 0 && !(node->is_starting && lacks);
    node->failures_due -= was_disk && node->failures_due > 0;
    world_start_later(world, machine->slot, time_to_restart(world));
}

/* S24. A node closes a connection whose request it cannot answer. To the client, that looks like any fault. */
static void on_said(void *context, struct machine *machine, const char *line, size_t size)
{
    static const char words[] = "no whole answer";
    struct world *world = context;

    if (memmem(line, size, words, sizeof words - 1) != NULL)
        trace_fail(world->trace, "S24", "node %d has no answer to a request", machine->slot);
    long_work_check_line(world, machine->slot, line, size);
}

void world_damage(struct world *world, int slot)
{
    struct world_machine *node = &world->machines[slot];

    node->is_damaged = true;
    if (world->plan->first_count ==
        1) /* its file names nobody who could heal it (docs/data-directory.md) */
        node->must_join = true;
    if (world->notice.slot == slot) /* it says so itself */
        world->notice.is_due = false;
    stable_log_expect_damage(node->stable_log);
    oracle_rotted(world->oracle, slot);
}

/* Those who began the cluster and have lost their directories since are a majority of them now: by the command
 * line that they had, they could begin another one. */
static bool would_begin_again(const struct world *world, int slot)
{
    int lost = 0;

    for (int other = 0; other < world->plan->first_count; other++)
        lost += world->machines[other].has_lost_directory;
    return slot < world->plan->first_count && 2 * lost > world->plan->first_count;
}

void world_lose_directory(struct world *world, int slot)
{
    struct world_machine *node = &world->machines[slot];

    node->has_lost_directory = true;
    node->has_log = false;
    trace_line(world->trace, slot, "has lost its data directory");
    oracle_lost(world->oracle, slot);
    disk_replace(node->machine.disk, NULL);
    node->must_join = would_begin_again(world, slot);
    node->is_damaged = false;
    if (world->notice.slot == slot)
        world->notice.is_due = false;
    replayer_forget(world->replayer, slot);
}

/* The file `barred` is there from the moment when a start gives a damaged log up until all is back, and a
 * power cut may bring it back. */
static bool is_barred(const struct world *world, int slot)
{
    const struct machine *machine = &world->machines[slot].machine;
    char path[CONFIG_PATH_MAX + 32];
    size_t size;

    snprintf(path, sizeof path, "%s/%u/barred", world->plan->config.path, (unsigned)machine->id);
    return disk_stable_bytes(machine->disk, path, &size) != NULL;
}

static bool is_damaged(const struct world *world, int slot)
{
    return world->machines[slot].is_damaged || oracle_is_lost(world->oracle, slot) ||
           oracle_lacks(world->oracle, slot) || is_barred(world, slot);
}

uint32_t world_damaged(const struct world *world)
{
    uint32_t damaged = 0;

    for (int slot = 0; slot < world->plan->node_count; slot++)
        damaged |= (uint32_t)is_damaged(world, slot) << slot;
    return damaged;
}

/* What the operator has asked for may still be heard, and change who counts. */
bool world_can_spare(const struct world *world, int slot)
{
    return admin_is_idle(world->admin) &&
           oracle_can_go_on(world->oracle, ~(world_damaged(world) | UINT32_C(1) << slot));
}

/* A barred node begins a life of its own, and a log of its own. */
static void begin_life(struct world *world, int slot)
{
    replayer_forget(world->replayer, slot);
    stable_log_rescan(world->machines[slot].stable_log);
}

/* What a node has recovered. */
static void tell_oracle(struct world *world, const struct machine *machine)
{
    const struct raft *raft = machine->type->raft(machine->process);

    oracle_starting(world->oracle, machine->slot, world->damaged >> machine->slot & 1);
    oracle_begins_behind(world->oracle, machine->slot, raft->snapshot);
    for (uint64_t index = raft->snapshot.index + 1; index <= raft->last_index; index++) {
        struct entry entry = { .index = index,
                               .term = raft_term_at(raft, index),
                               .chain = node_process_chain(machine, index) };
        oracle_appended(world->oracle, machine->slot, &entry);
    }
    oracle_started(world->oracle, machine->slot, raft);
}

/* Its command line names a member, any one by now. Who is the only one has a log that says so. */
static void draw_seed(struct world *world, int slot)
{
    struct node_options *options = &world->machines[slot].options;
    struct oracle_members members;
    int other = (int)random_below(&world->other, (uint64_t)world->plan->node_count);

    oracle_members(world->oracle, &members);
    uint32_t others = members.all & ~(UINT32_C(1) << slot);
    *options = (struct node_options){ 0 };
    if (others == 0)
        return;
    while ((others >> other & 1) == 0)
        other = (other + 1) % world->plan->node_count;
    options->join_host = world->servers[other].host;
    options->join_port = world->servers[other].log_port;
}

/* The cluster's key or a certificate, as an operator copies it to a new machine: at the first try or a
 * later one, and also if there is no room for more data. */
static void write_key(struct disk *disk, const char *file_name)
{
    static const char key[] = "0123456789abcdef0123456789abcdef\n";
    const uint64_t space = disk_space(disk);
    uint64_t done = 0;
    struct disk_file *file;

    int code = disk_open(disk, file_name, OS_READ, &file);
    if (code == 0) {
        disk_release(disk, file);
        return;
    }
    code = disk_open(disk, file_name, OS_WRITE | OS_CREATE, &file);
    assert(code == 0);
    disk_set_space(disk, UINT64_MAX);
    while (done < sizeof key - 1) {
        const struct iovec part = { (void *)(uintptr_t)(key + done), sizeof key - 1 - done };
        const ptrdiff_t size = disk_write(disk, file, &part, 1, done);
        done += size > 0 ? (uint64_t)size : 0;
    }
    disk_set_space(disk, space);
    disk_flush_end(disk, file, disk_flush_begin(disk, file), 0);
    code = disk_sync_dir(disk, ".");
    assert(code == 0);
    disk_release(disk, file);
}

void world_start_node(struct world *world, int slot)
{
    struct world_machine *node = &world->machines[slot];
    struct machine *machine = &node->machine;

    trace_line(world->trace, slot, "starts");
    stable_log_rescan(node->stable_log);
    if (joins(world, slot) || node->must_join)
        draw_seed(world, slot);
    node->options.breath_steps = workload_has(&world->plan->workload, FEATURE_LONG_WORK) ? 1 : 0;
    addresses_write(world, slot);
    plan_draw_settings(world->plan, &node->settings, &node->config);
    if (node->config.cluster_key_file[0] != '\0')
        write_key(machine->disk, PLAN_KEY_FILE);
    if (node->config.certificate_file[0] != '\0')
        write_key(machine->disk, PLAN_CERTIFICATE_FILE);
    node->is_starting = node->is_on = true;
    hooks_enter(
        NULL,
        0); /* a turn that would wait has no end; the oracle hears of a start when it is over */
    bool started = machine_start(machine);
    node->is_starting = false;
    if (!started)
        return;
    node->is_damaged = false; /* all that counts was read, and fits, or is given up */
    tell_oracle(world, machine);
    if (machine->type->raft(machine->process)->barred)
        begin_life(world, slot);
}

/* -- Turns --------------------------------------------------------------------------------------- */

static void before_turn(void *context, struct machine *machine)
{
    hooks_enter(context, machine->slot);
}

/* L14: a turn does what was due by then, or it is not due. */
static void check_deadline(struct world *world, struct world_machine *node)
{
    uint64_t due_ns = node_process_due_ns(&node->machine);
    bool is_as_before = due_ns != 0 && due_ns == node->due_ns;

    node->late_turns = is_as_before ? node->late_turns + 1 : 0;
    node->due_ns = due_ns;
    if (node->late_turns > LATE_TURNS_MAX)
        trace_fail(world->trace, "L14", "node %d has made %d turns for a deadline that stays",
                   node->machine.slot, node->late_turns);
}

/* S39 */
static void check_script(struct world *world, const struct machine *machine)
{
    const struct raft *raft = machine->type->raft(machine->process);

    if (!node_process_runs_script(machine))
        oracle_runs_no_script(world->oracle, machine->slot);
    else if (raft->role != RAFT_LEADER ||
             raft->last_index != machine->type->applied(machine->process))
        trace_fail(world->trace, "S39",
                   "node %d runs a long script, and its store is about to change", machine->slot);
}

static void after_turn(void *context, struct machine *machine)
{
    struct world *world = context;
    const struct process_type *type = machine->type;

    hooks_enter(NULL, 0);
    oracle_turn_end(world->oracle, machine->slot, type->raft(machine->process),
                    type->kv(machine->process), type->applied(machine->process));
    holder(machine)->has_log |= type->raft(machine->process)->durable_index > 0;
    directories_check(world, machine->slot);
    check_deadline(world, holder(machine));
    check_script(world, machine);
    faults_after_turn(world, machine->slot);
}

/* -- Making -------------------------------------------------------------------------------------- */

static void on_stable(void *context, const char *path)
{
    struct world_machine *node = context;

    stable_log_on_stable(node->stable_log, path);
}

static void make_machine(struct world *world, int slot)
{
    const struct plan *plan = world->plan;
    struct world_machine *node = &world->machines[slot];

    node->machine = (struct machine){
        .slot = slot,
        .id = plan->config.servers[slot].id,
        .config = &node->config,
        .type = &node_process,
        .timeline = world->timeline,
        .trace = world->trace,
        .links = &world->links,
        .net = world->net,
        .disk = disk_new(world->trace, slot),
        .random = random_stream(plan->seed, 1000 + (uint64_t)slot),
        .clock = plan->clocks[slot],
        .costs = plan->costs,
        .events = { .context = world,
                    .before_turn = before_turn,
                    .after_turn = after_turn,
                    .crashed = on_crashed,
                    .exited = on_exited,
                    .said = on_said },
        .user = &node->options,
        .flush_slowness = 1,
        .descriptor_limit = MACHINE_DESCRIPTORS,
    };
    node->stable_log = stable_log_new(world->oracle, node->machine.disk, slot, plan->config.path,
                                      node->machine.id);
    node->settings = random_stream(plan->seed, 2000 + (uint64_t)slot);
    disk_on_stable(node->machine.disk, on_stable, node);
}

static void make_oracle(struct world *world)
{
    const struct plan *plan = world->plan;
    struct oracle_options options = { .node_count = plan->node_count,
                                      .first_count = plan->first_count,
                                      .trace = world->trace,
                                      .timeline = world->timeline,
                                      .store_bytes = plan->config.limits.store_bytes,
                                      .values_by_op = true };

    for (int slot = 0; slot < plan->node_count; slot++)
        options.ids[slot] = plan->config.servers[slot].id;
    world->oracle = oracle_new(&options);
}

static void make_clients(struct world *world)
{
    const struct plan *plan = world->plan;
    uint16_t ports[LINKS_NODES_MAX] = { 0 };

    for (int slot = 0; slot < plan->node_count; slot++)
        ports[slot] = plan->config.servers[slot].client_port;
    world->text_clients = text_clients_new(&plan->workload, world->net, world->timeline,
                                           world->trace, plan->seed, ports, plan->node_count);
    struct transport transport = text_clients_transport(world->text_clients);
    world->sessions = sessions_new(&plan->workload, plan->node_count, world->timeline,
                                   world->oracle, world->trace, plan->seed, &transport);
    text_clients_set_sessions(world->text_clients, world->sessions);
    const struct resp_sessions_options options = {
        .workload = &plan->workload,
        .node_count = plan->node_count,
        .servers = world->servers,
        .net = world->net,
        .timeline = world->timeline,
        .trace = world->trace,
        .oracle = world->oracle,
        .sessions = world->sessions,
        .seed = plan->seed,
    };
    world->resp_sessions = resp_sessions_new(&options);
    world->listeners = listeners_new(&options);
    world->workers = workers_new(&options);
    world->watchers = watchers_new(&options);
    world->pipelines = pipelines_new(&options);
}

static void make_network(struct world *world)
{
    const struct plan *plan = world->plan;

    links_init(&world->links);
    for (int from = 0; from < LINKS_MACHINES_MAX; from++)
        for (int to = 0; to < LINKS_MACHINES_MAX; to++)
            world->links.of[from][to] = plan_link(plan, from, to);
    world->net = net_new(world->timeline, &world->links, world->trace, plan->seed);
    net_set_window(world->net, plan->window_min, plan->window_max);
    net_set_pieces(world->net, plan->piece_max);
    world->replayer = replayer_new(world);
    net_on_sent(world->net, replayer_seen, world->replayer);
}

struct world *world_new(const struct plan *plan, const struct world_options *options)
{
    struct world *world = calloc(1, sizeof *world);
    if (world == NULL)
        abort();

    world->plan = plan;
    memcpy(world->servers, plan->config.servers, sizeof world->servers);
    world->options = *options;
    world->timeline = timeline_new(plan->seed);
    world->trace = trace_new(world->timeline, options->print);
    world->other = random_stream(plan->seed, 1);
    make_network(world);
    make_oracle(world);
    make_clients(world);
    world->admin = admin_new(world);
    for (int slot = 0; slot < plan->node_count; slot++)
        make_machine(world, slot);
    return world;
}

static void free_machine(struct world_machine *node)
{
    if (node->machine.process != NULL)
        machine_crash(&node->machine, false, DISK_TEAR_NOTHING);
    stable_log_free(node->stable_log);
    disk_free(node->machine.disk);
    disk_free(node->copy);
}

void world_free(struct world *world)
{
    for (int slot = 0; slot < world->plan->node_count; slot++)
        free_machine(&world->machines[slot]);
    listeners_free(world->listeners);
    workers_free(world->workers);
    watchers_free(world->watchers);
    pipelines_free(world->pipelines);
    resp_sessions_free(world->resp_sessions);
    sessions_free(world->sessions);
    admin_free(world->admin);
    text_clients_free(world->text_clients);
    replayer_free(world->replayer);
    net_free(world->net);
    oracle_free(world->oracle);
    trace_free(world->trace);
    timeline_free(world->timeline);
    free(world);
}

/* -- The course ---------------------------------------------------------------------------------- */

void world_run_until(struct world *world, uint64_t until_ns)
{
    while (timeline_step(world->timeline, until_ns))
        ;
}

void world_run_for(struct world *world, uint64_t ns)
{
    world_run_until(world, timeline_now_ns(world->timeline) + ns);
}

/* L5: without faults, the first leader stays, however long commands take, and no link or request is given up;
 * and who half-closes gets what he has asked for. */
static void run_calm(struct world *world)
{
    uint64_t term, term_in_the_end;

    world_run_for(world, world_election_ns(world));
    int leader = oracle_newest_leader(world->oracle, &term);
    uint64_t given_up = long_work_given_up(world);
    long_work_start(world);
    world->is_untroubled = true;
    world_run_for(world, world->plan->duration_ns);
    world->is_untroubled = false;
    if (long_work_given_up(world) != given_up && !world->has_sent_snapshot)
        trace_fail(world->trace, "L5", "without any fault, a node has given up a request");
    int leader_in_the_end = oracle_newest_leader(world->oracle, &term_in_the_end);
    if (leader < 0 || leader_in_the_end != leader || term_in_the_end != term)
        trace_fail(world->trace, "L5",
                   "without any fault, node %d leads in term %" PRIu64
                   " after node %d in term %" PRIu64,
                   leader_in_the_end, term_in_the_end, leader, term);
    struct text_clients_stats stats;
    text_clients_stats(world->text_clients, &stats);
    if (stats.abandoned > 0)
        trace_fail(world->trace, "S24",
                   "without any fault, %" PRIu64 " connections that had "
                   "half-closed were ended with replies owed",
                   stats.abandoned);
}

/* L12: slow disks make a slow service, and hardly an election. One that is needed, as the leader dies, ends. */
static void run_slow(struct world *world)
{
    struct oracle_stats before, after;
    uint64_t minutes = (world->plan->duration_ns + 60 * S_NS - 1) / (60 * S_NS);
    uint64_t term, next_term;

    faults_start(world);
    world_run_for(world, world_election_ns(world));
    int leader = oracle_newest_leader(world->oracle, &term);
    (void)faults_strike(world, FAULT_SLOW_MAJORITY, leader);
    bool dies = world->plan->node_count > 2 && random_chance(&world->other, 500) &&
                faults_strike(world, FAULT_KILL, leader);
    world_run_for(world, world_election_ns(world));
    (void)oracle_newest_leader(world->oracle, &next_term);
    if (dies && next_term == term)
        trace_fail(world->trace, "L12", "disks are slow, and nobody leads after node %d", leader);
    oracle_stats(world->oracle, &before);
    world_run_for(world, world->plan->duration_ns);
    oracle_stats(world->oracle, &after);
    if (after.elections - before.elections > SLOW_ELECTIONS_MAX * minutes)
        trace_fail(world->trace, "L12",
                   "only disks are slow, and %" PRIu64 " leaders were elected in %" PRIu64 " s",
                   after.elections - before.elections, world->plan->duration_ns / S_NS);
}

static void start_all(struct world *world)
{
    for (int slot = 0; slot < world->plan->first_count; slot++)
        world_start_later(world, slot, random_below(&world->other, START_SPREAD_NS));
    world_run_until(world, CLIENTS_BEGIN_NS);
    sessions_start(world->sessions);
    resp_sessions_start(world->resp_sessions);
    listeners_start(world->listeners);
    workers_start(world->workers);
    watchers_start(world->watchers);
    pipelines_start(world->pipelines);
}

static void sum_up(struct world *world, struct run_result *result)
{
    *result = (struct run_result){
        .seed = world->plan->seed,
        .node_count = world->plan->node_count,
        .simulated_ns = timeline_now_ns(world->timeline),
        .events = timeline_events(world->timeline),
        .trace_hash = trace_hash(world->trace),
    };
    memcpy(result->faults, world->struck, sizeof result->faults);
    admin_count(world->admin, result->wishes);
    oracle_stats(world->oracle, &result->oracle);
}

void world_run(const struct plan *plan, const struct world_options *options,
               struct run_result *result)
{
    if (plan->faults == UINT32_C(1) << FAULT_RESTORE) {
        restored_run(plan, options, result);
        return;
    }
    struct world *world = world_new(plan, options);

    if (plan->begins_with_faults)
        faults_start(world);
    start_all(world);
    if (plan->is_calm) {
        run_calm(world);
    } else if (plan->is_slow) {
        run_slow(world);
    } else {
        if (!plan->begins_with_faults)
            faults_start(world);
        long_work_start(world);
        world_run_for(world, plan->duration_ns);
    }
    world_end(world);
    oracle_check_end(world->oracle);
    if (options->history_path != NULL)
        oracle_write_history(world->oracle, options->history_path);
    oracle_check_history(world->oracle);
    sum_up(world, result);
    world_free(world);
}
