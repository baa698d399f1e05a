/* Who fails, and who comes back: each command strikes at once. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "server/os/os.h"
#include "server/storage/log/format.h"
#include "tests/sim/machine/os_sim.h"
#include "tests/sim/stories/script_state.h"

static struct machine *machine_of(struct script_run *run, int slot)
{
    return &run->world->machines[slot].machine;
}

static bool is_up(struct script_run *run, int slot)
{
    return machine_of(run, slot)->process != NULL;
}

/* -- Processes ----------------------------------------------------------------------------------- */

/* The rest of the line is nodes; each is to be up, or down, for what the command does. */
static bool each(struct script_run *run, bool up, void (*act)(struct script_run *run, int slot))
{
    uint32_t nodes;
    bool is_all = script_has_more(run) && strcmp(run->step->words[run->at], "all") == 0;

    if (!script_want_nodes(run, &nodes) || !script_want_end(run))
        return false;
    for (int slot = 0; slot < run->node_count && !run->is_check; slot++) {
        if ((nodes >> slot & 1) == 0)
            continue;
        if (is_up(run, slot) == up)
            act(run, slot);
        else if (!is_all)
            return script_differs(run, "node %d is %s already", slot + 1, up ? "down" : "up");
    }
    return true;
}

static void kill_one(struct script_run *run, int slot)
{
    script_crash_node(run, slot, false);
}

static void cut_power(struct script_run *run, int slot)
{
    script_crash_node(run, slot, true);
}

/* What the life before has logged goes: else an `expect log` is met by it. */
static void start_one(struct script_run *run, int slot)
{
    run->nodes[slot].has_crashed = false;
    run->nodes[slot].index_before = run->nodes[slot].last_index;
    run->nodes[slot].line_count = 0;
    memset(run->nodes[slot].lines, 0, sizeof run->nodes[slot].lines);
    world_start_node(run->world, slot);
    const struct machine *machine = machine_of(run, slot);
    if (machine->process != NULL)
        run->nodes[slot].last_index = machine->type->raft(machine->process)->last_index;
    run->nodes[slot].index_recovered = run->nodes[slot].last_index;
}

static void move_one(struct script_run *run, int slot)
{
    addresses_move(run->world, slot);
}

static void pause_one(struct script_run *run, int slot)
{
    machine_pause(machine_of(run, slot));
}

static void resume_one(struct script_run *run, int slot)
{
    machine_resume(machine_of(run, slot));
}

static void terminate(struct script_run *run, int slot)
{
    world_ask_to_stop(run->world, slot);
}

/* work NODE TIME */
static bool work(struct script_run *run)
{
    struct machine_work given = { .look_ns = run->plan.config.heartbeat_ms * MS_NS / 4,
                                  .is_of_write = true };
    int slot;

    if (!workload_has(&run->plan.workload, FEATURE_LONG_WORK))
        return script_mistake(run, "the setting `long-work` before it");
    if (!script_want_node(run, &slot) || !script_want_time(run, &given.ns) || !script_want_end(run))
        return false;
    if (!run->is_check)
        machine_give_work(machine_of(run, slot), &given);
    return true;
}

static bool kill_nodes(struct script_run *run)
{
    return each(run, true, kill_one);
}

static bool power(struct script_run *run)
{
    return each(run, true, cut_power);
}

static bool start(struct script_run *run)
{
    return each(run, false, start_one);
}

static bool move(struct script_run *run)
{
    return each(run, false, move_one);
}

static bool pause_nodes(struct script_run *run)
{
    return each(run, true, pause_one);
}

static bool resume(struct script_run *run)
{
    return each(run, true, resume_one);
}

static bool term(struct script_run *run)
{
    return each(run, true, terminate);
}

/* crash NODE at call|flush N [power] [after NODE says TEXT]: from now on, or from when that is said. Of a
 * node that is down, the calls of its next life count. */
static bool crash(struct script_run *run)
{
    struct script_order order = { .text = "" };

    if (!script_want_node(run, &order.slot) || !script_want(run, "at"))
        return false;
    order.is_flush = script_take(run, "flush");
    if ((!order.is_flush && !script_want(run, "call")) || !script_want_number(run, &order.nth))
        return false;
    order.cuts_power = script_take(run, "power");
    if (script_take(run, "after")) {
        if (!script_want_node(run, &order.from) || !script_want(run, "says"))
            return false;
        if (script_word(run) == NULL)
            return script_mistake(run, "a text that is in a log line");
        memcpy(order.text, run->word, sizeof order.text);
    }
    if (!script_want_end(run))
        return false;
    run->order = order;
    if (!run->is_check && order.text[0] == '\0')
        script_arm_crash(run, &order);
    return true;
}

static bool tear(struct script_run *run)
{
    static const char *const names[] = { [DISK_TEAR_NOTHING] = "nothing",
                                         [DISK_TEAR_SECTORS] = "sectors",
                                         [DISK_TEAR_BYTES] = "bytes" };
    const char *word = script_word(run);

    for (int i = 0; word != NULL && i < (int)(sizeof names / sizeof names[0]); i++) {
        if (strcmp(names[i], word) != 0)
            continue;
        run->tear = (enum disk_tear)i;
        return script_want_end(run);
    }
    return script_mistake(run, "nothing, sectors or bytes");
}

/* wall NODE +1h: seconds, minutes or hours. */
static bool wall(struct script_run *run)
{
    uint32_t nodes;
    const char *sign = NULL;
    uint64_t seconds;
    int slot;

    nodes = script_take(run, "all") ? (UINT32_C(1) << run->node_count) - 1 : 0;
    if (nodes == 0) {
        if (!script_want_node(run, &slot))
            return false;
        nodes = UINT32_C(1) << slot;
    }
    sign = script_take(run, "forward") ? "+" : script_take(run, "back") ? "-" : NULL;
    if (sign == NULL || !script_want_time(run, &seconds))
        return sign == NULL ? (run->at++, script_mistake(run, "'forward' or 'back'")) : false;
    int64_t ms = (int64_t)(seconds / MS_NS);
    for (slot = 0; slot < run->node_count && !run->is_check; slot++)
        if (nodes >> slot & 1)
            machine_of(run, slot)->clock.wall_offset_ms += sign[0] == '+' ? ms : -ms;
    return script_want_end(run);
}

/* clock NODE PERCENT: of the world's speed. */
static bool set_clock(struct script_run *run)
{
    int slot;
    uint64_t percent;

    if (!script_want_node(run, &slot) || !script_want_number(run, &percent))
        return false;
    if (percent < 1 || percent > 1000)
        return script_mistake(run, "1 to 1000 percent");
    if (!run->is_check) {
        machine_set_rate(machine_of(run, slot), (uint32_t)percent * 10);
        if (percent * 10 < PLAN_LEASE_RATE_MIN || percent * 10 > PLAN_LEASE_RATE_MAX)
            oracle_expect_wild_clocks(run->world->oracle);
    }
    return script_want_end(run);
}

/* -- Links --------------------------------------------------------------------------------------- */

static bool want_end_of_link(struct script_run *run, int *machine)
{
    if (script_take(run, "clients")) {
        *machine = LINKS_CLIENTS;
        return true;
    }
    return script_want_node(run, machine);
}

static void disturb(struct script_run *run, struct disturbance *disturbance)
{
    disturbance->fault = FAULT_PARTIAL;
    if (!run->is_check)
        (void)faults_disturb(run->world, disturbance);
}

/* cut A B, cut A -> B */
static bool cut(struct script_run *run)
{
    struct disturbance disturbance = { .is_active = false };
    int from, to;

    if (!want_end_of_link(run, &from))
        return false;
    bool is_one_way = script_take(run, "->");
    if (!want_end_of_link(run, &to) || !script_want_end(run))
        return false;
    disturbance.cut[from] |= (uint16_t)(1u << to);
    if (!is_one_way)
        disturbance.cut[to] |= (uint16_t)(1u << from);
    disturb(run, &disturbance);
    return true;
}

/* From the other nodes; its clients still reach it. */
static bool isolate(struct script_run *run)
{
    struct disturbance disturbance = { .is_active = false };
    int slot;

    if (!script_want_node(run, &slot) || !script_want_end(run))
        return false;
    for (int other = 0; other < run->node_count; other++) {
        if (other == slot)
            continue;
        disturbance.cut[slot] |= (uint16_t)(1u << other);
        disturbance.cut[other] |= (uint16_t)(1u << slot);
    }
    disturb(run, &disturbance);
    return true;
}

/* thin N: links between nodes carry so many bytes a second. */
static bool thin(struct script_run *run)
{
    struct disturbance disturbance = { .is_active = false };

    if (!script_want_number(run, &disturbance.link.bytes_per_s) || !script_want_end(run))
        return false;
    for (int from = 0; from < run->node_count; from++)
        disturbance.affected[from] = (uint16_t)((1u << run->node_count) - 1);
    disturb(run, &disturbance);
    return true;
}

/* far T [vary T]: frames between nodes take so much longer, and up to so much more, each by chance. */
static bool far(struct script_run *run)
{
    struct way way = { 0 };

    if (!script_want_time(run, &way.far_ns) ||
        (script_take(run, "vary") && !script_want_time(run, &way.vary_ns)) || !script_want_end(run))
        return false;
    if (run->is_check)
        return true;
    for (int from = 0; from < run->node_count; from++)
        for (int to = 0; to < run->node_count; to++)
            run->plan.ways[from][to] = way;
    faults_compute_links(run->world);
    return true;
}

/* times HEARTBEAT MIN MAX: so says server.json from now on, and each node at its next start goes by it. */
static bool times(struct script_run *run)
{
    uint64_t heartbeat_ns, min_ns, max_ns;

    if (!script_want_time(run, &heartbeat_ns) || !script_want_time(run, &min_ns) ||
        !script_want_time(run, &max_ns) || !script_want_end(run))
        return false;
    if (run->is_check)
        return true;
    run->plan.config.heartbeat_ms = (uint32_t)(heartbeat_ns / MS_NS);
    run->plan.config.election_ms_min = (uint32_t)(min_ns / MS_NS);
    run->plan.config.election_ms_max = (uint32_t)(max_ns / MS_NS);
    return true;
}

static bool heal(struct script_run *run)
{
    for (int i = 0; i < DISTURBANCES_MAX && !run->is_check; i++)
        if (run->world->disturbances[i].is_active)
            faults_calm(run->world, i);
    return script_want_end(run);
}

/* -- Disks --------------------------------------------------------------------------------------- */

static void disk_hang(struct machine *machine)
{
    machine->flush_hangs = true;
}

static void disk_mend(struct machine *machine)
{
    machine->flush_hangs = false;
    machine->flush_slowness = 1;
    if (machine->disk != NULL)
        disk_set_space(machine->disk, UINT64_MAX);
}

static void disk_fill(struct machine *machine)
{
    disk_set_space(machine->disk, disk_used(machine->disk));
}

static void disk_fill_copying(struct machine *machine)
{
    disk_copy_on_write(machine->disk, true);
    disk_fill(machine);
}

static void disk_fail_a_flush(struct machine *machine)
{
    machine->flush_fails = 1;
}

static void directory_name(struct script_run *run, int slot, char *name, size_t size)
{
    snprintf(name, size, "%s/%u/", run->plan.config.path, (unsigned)machine_of(run, slot)->id);
}

static const char *segment_name(struct script_run *run, int slot, uint64_t number)
{
    char prefix[CONFIG_PATH_MAX + 32];
    const struct machine *machine = machine_of(run, slot);

    snprintf(prefix, sizeof prefix, "%s/%u/log/%016llx.segment", run->plan.config.path,
             (unsigned)machine->id, (unsigned long long)number);
    return disk_name(machine->disk, prefix, 0);
}

/* disk NODE flip SEGMENT OFFSET */
static bool flip(struct script_run *run, int slot)
{
    uint64_t number, offset;

    if (!script_want_number(run, &number) || !script_want_number(run, &offset) ||
        !script_want_end(run))
        return false;
    if (run->is_check)
        return true;
    const char *name = segment_name(run, slot, number);
    if (name == NULL || !disk_flip(machine_of(run, slot)->disk, name, offset, 3))
        return script_differs(run, "there is no such byte");
    if (!is_up(run, slot))
        oracle_rotted(run->world->oracle, slot);
    return true;
}

/* The last byte that is not zero behind a segment's header; 0: there is none. */
static size_t used_end(const uint8_t *bytes, size_t size)
{
    while (size > STORAGE_BLOCK && bytes[size - 1] == 0)
        size--;
    return size > STORAGE_BLOCK ? size : 0;
}

/* The newest segment that has records. */
static const char *newest_used(struct script_run *run, int slot, size_t *end)
{
    const char *name, *newest = NULL;
    size_t size;

    for (uint64_t number = 1; (name = segment_name(run, slot, number)) != NULL; number++) {
        const uint8_t *bytes = disk_visible_bytes(machine_of(run, slot)->disk, name, &size);
        size_t used = bytes == NULL ? 0 : used_end(bytes, size);
        if (used == 0)
            break;
        newest = name;
        *end = used;
    }
    return newest;
}

/* Writes zeros, for good: such a tail is what segments have that are prepared ahead. */
static bool overwrite(struct disk *disk, const char *name, size_t from, size_t end)
{
    static const uint8_t zeros[4096];
    struct disk_file *file;

    if (disk_open(disk, name, OS_WRITE, &file) != 0)
        return false;
    while (from < end) {
        size_t size = end - from < sizeof zeros ? end - from : sizeof zeros;
        struct iovec part = { .iov_base = (void *)(uintptr_t)zeros, .iov_len = size };
        if (disk_write(disk, file, &part, 1, from) != (ptrdiff_t)size)
            break;
        from += size;
    }
    disk_flush_end(disk, file, disk_flush_begin(disk, file), 0);
    disk_release(disk, file);
    return from == end;
}

/* disk NODE cut N: the last N bytes of its log are gone. It has lost what it promised, and the oracle
 * is told: what it says of its log from then on is believed. */
static bool cut_log(struct script_run *run, int slot)
{
    uint64_t count;
    size_t end = 0;

    if (!script_want_number(run, &count) || !script_want_end(run))
        return false;
    if (run->is_check)
        return true;
    if (is_up(run, slot))
        return script_differs(run, "node %d is up: its log cannot be cut", slot + 1);
    const char *name = newest_used(run, slot, &end);
    if (name == NULL || count > end - STORAGE_BLOCK ||
        !overwrite(machine_of(run, slot)->disk, name, end - (size_t)count, end))
        return script_differs(run, "the newest segment has not so many bytes");
    run->world->damaged |= UINT32_C(1) << slot;
    return true;
}

/* Its files go, for good. */
static bool empty_folder(struct disk *disk, const char *folder)
{
    const char *name;

    while ((name = disk_name(disk, folder, 0)) != NULL)
        if (disk_unlink(disk, name) != 0)
            return false;
    return true;
}

static bool put_file(struct disk *disk, const char *path, const uint8_t *bytes, size_t size)
{
    struct iovec part = { .iov_base = (void *)(uintptr_t)bytes, .iov_len = size };
    struct disk_file *file;

    if (disk_open(disk, path, OS_WRITE | OS_CREATE, &file) != 0)
        return false;
    bool is_whole = disk_write(disk, file, &part, 1, 0) == (ptrdiff_t)size;
    disk_flush_end(disk, file, disk_flush_begin(disk, file), 0);
    disk_release(disk, file);
    return is_whole;
}

/* disk NODE take OTHER: a copy of the other's data directory, in the place of its own. */
static bool take_directory(struct script_run *run, int slot)
{
    char from[CONFIG_PATH_MAX + 32], to[CONFIG_PATH_MAX + 32], path[2 * CONFIG_PATH_MAX];
    const char *name;
    size_t size;
    int other;

    if (!script_want_node(run, &other) || !script_want_end(run))
        return false;
    if (run->is_check)
        return true;
    if (is_up(run, slot) || is_up(run, other) || slot == other)
        return script_differs(run, "it takes two nodes that are down");
    struct disk *source = machine_of(run, other)->disk, *disk = machine_of(run, slot)->disk;
    directory_name(run, other, from, sizeof from);
    directory_name(run, slot, to, sizeof to);
    stable_log_expect_damage(run->world->machines[slot].stable_log);
    oracle_rotted(run->world->oracle, slot);
    bool is_done = empty_folder(disk, to);
    for (int i = 0; is_done && (name = disk_name(source, from, i)) != NULL; i++) {
        const uint8_t *bytes = disk_visible_bytes(source, name, &size);
        snprintf(path, sizeof path, "%s%s", to, name + strlen(from));
        is_done = put_file(disk, path, bytes, size);
    }
    return is_done || script_differs(run, "it cannot be copied");
}

/* disk NODE fail-write [N]: the Nth from now on; the next. */
static bool fail_write(struct script_run *run, int slot)
{
    uint64_t nth = 1;

    if (script_has_more(run) && !script_want_number(run, &nth))
        return false;
    if (nth == 0)
        return script_mistake(run, "1 (the next write) or more");
    if (!run->is_check)
        disk_fail_write(machine_of(run, slot)->disk, nth, -EIO);
    return script_want_end(run);
}

/* disk NODE wipe: its data directory is gone. */
static bool wipe(struct script_run *run, int slot)
{
    if (!script_want_end(run))
        return false;
    if (run->is_check)
        return true;
    if (is_up(run, slot))
        return script_differs(run, "node %d is up: its directory cannot go", slot + 1);
    world_lose_directory(run->world, slot);
    return true;
}

/* disk NODE copy: its data directory, as it is now. */
static bool copy(struct script_run *run, int slot)
{
    if (!script_want_end(run))
        return false;
    if (!run->is_check)
        directories_copy(run->world, slot);
    return true;
}

/* disk NODE put-back: that copy takes the place of the directory. */
static bool put_back(struct script_run *run, int slot)
{
    if (!script_want_end(run))
        return false;
    if (run->is_check)
        return true;
    if (is_up(run, slot) || run->world->machines[slot].copy == NULL)
        return script_differs(run, "node %d is up, or was never copied", slot + 1);
    if (!oracle_can_go_back(run->world->oracle, slot))
        return script_differs(run, "more than is promised would be lost with node %d", slot + 1);
    directories_put_back(run->world, slot);
    return true;
}

static bool slow(struct script_run *run, int slot)
{
    uint64_t times;

    if (!script_want_number(run, &times) || !script_want_end(run))
        return false;
    if (!run->is_check)
        machine_of(run, slot)->flush_slowness = times;
    return true;
}

static bool disk_command(struct script_run *run)
{
    static const struct {
        const char *word;
        void (*act)(struct machine *machine);
        bool (*read)(struct script_run *run, int slot);
    } acts[] = {
        { "hang", disk_hang, NULL },
        { "ok", disk_mend, NULL },
        { "slow", NULL, slow },
        { "full", disk_fill, NULL },
        { "full-and-copies", disk_fill_copying, NULL },
        { "fail-flush", disk_fail_a_flush, NULL },
        { "fail-write", NULL, fail_write },
        { "flip", NULL, flip },
        { "cut", NULL, cut_log },
        { "wipe", NULL, wipe },
        { "copy", NULL, copy },
        { "put-back", NULL, put_back },
        { "flip-snapshot", NULL, script_flip_snapshot },
        { "spoil-snapshot", NULL, script_spoil_snapshot },
        { "lose-snapshot", NULL, script_lose_snapshot },
        { "leave", NULL, script_leave_file },
        { "take", NULL, take_directory },
    };
    int slot;

    if (!script_want_node(run, &slot))
        return false;
    for (size_t i = 0; i < sizeof acts / sizeof acts[0]; i++) {
        if (!script_take(run, acts[i].word))
            continue;
        if (acts[i].read != NULL)
            return acts[i].read(run, slot);
        if (!run->is_check)
            acts[i].act(machine_of(run, slot));
        return script_want_end(run);
    }
    run->at++;
    return script_mistake(run,
                          "hang, ok, slow, full, fail-flush, fail-write, flip, cut, wipe, copy, "
                          "put-back, flip-snapshot, spoil-snapshot, lose-snapshot, leave or take");
}

/* descriptors NODE out|ok: what the process has, it keeps; there are no more. */
static bool descriptors(struct script_run *run)
{
    int slot;

    if (!script_want_node(run, &slot))
        return false;
    bool is_out = script_take(run, "out");
    if (!is_out && !script_want(run, "ok"))
        return false;
    struct machine *machine = run->is_check ? NULL : machine_of(run, slot);
    if (machine != NULL && is_out && machine->os == NULL)
        return script_differs(run, "node %d is down: it has no descriptors", slot + 1);
    if (machine != NULL)
        machine->descriptor_limit =
            is_out ? 3 + os_sim_descriptors(machine->os) : MACHINE_DESCRIPTORS;
    return script_want_end(run);
}

/* memory NODE N: it gets no block of more than N bytes. memory NODE ok */
static bool memory(struct script_run *run)
{
    uint64_t size = SIZE_MAX;
    int slot;

    if (!script_want_node(run, &slot) ||
        (!script_take(run, "ok") && !script_want_number(run, &size)) || !script_want_end(run))
        return false;
    if (run->is_check)
        return true;
    if (!is_up(run, slot))
        return script_differs(run, "node %d is down: it has no memory", slot + 1);
    memory_limit(machine_of(run, slot)->memory, (size_t)size);
    return true;
}

/* names NODE silent|fail|ok: what its name servers do. */
static bool names(struct script_run *run)
{
    int slot;

    if (!script_want_node(run, &slot))
        return false;
    enum machine_names names = script_take(run, "silent") ? MACHINE_NAMES_SILENT
                               : script_take(run, "fail") ? MACHINE_NAMES_FAIL
                                                          : MACHINE_NAMES_GOOD;
    if (names == MACHINE_NAMES_GOOD && !script_want(run, "ok"))
        return false;
    if (!run->is_check)
        machine_of(run, slot)->names = names;
    return script_want_end(run);
}

script_command *script_find_fault(const char *word)
{
    static const struct {
        const char *word;
        script_command *command;
    } faults[] = {
        { "kill", kill_nodes },   { "power", power },     { "start", start },
        { "move", move },         { "term", term }, /* SIGTERM */
        { "pause", pause_nodes }, { "resume", resume },   { "crash", crash },
        { "tear", tear },         { "wall", wall },       { "clock", set_clock },
        { "cut", cut },           { "isolate", isolate }, { "heal", heal },
        { "disk", disk_command }, { "work", work },       { "descriptors", descriptors },
        { "memory", memory },     { "names", names },     { "snapshot", script_snapshot },
        { "thin", thin },         { "far", far },         { "times", times },
    };

    for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++)
        if (strcmp(faults[i].word, word) == 0)
            return faults[i].command;
    return NULL;
}
