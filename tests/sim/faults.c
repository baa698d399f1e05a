/* Faults: each class comes at its own times, from its own stream of chance, and strikes a node whose
 * role is drawn first, so that the short-lived roles get their share: where no node has that role,
 * the fault waits a while for one.
 *
 * Faults of the links are kept in a list of those under way; the state of the links is computed from
 * that list at each change, so that they may overlap in any way. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "server/storage/log/format.h"
#include "tests/sim/machine/node_process.h"
#include "tests/sim/machine/os_sim.h"
#include "tests/sim/world_state.h"

/* How long a fault waits for a node of its role. */
#define WAIT_NS (5 * S_NS)
#define RUSH_TRIPS 8   /* before a fault, pipelines make no pause */
#define EVENT_SLOTS 64 /* an event's argument is class * EVENT_SLOTS + slot */

static uint64_t now_ns(const struct world *world)
{
    return timeline_now_ns(world->timeline);
}

/* -- Links --------------------------------------------------------------------------------------- */

static void worsen(struct link *link, const struct link *by)
{
    link->lose = by->lose > link->lose ? by->lose : link->lose;
    link->reset = by->reset > link->reset ? by->reset : link->reset;
    if (by->bytes_per_s != 0 && (link->bytes_per_s == 0 || link->bytes_per_s > by->bytes_per_s))
        link->bytes_per_s = by->bytes_per_s;
    link->delay_min_ns += by->delay_min_ns;
    link->delay_max_ns += by->delay_max_ns;
}

static void compute_link(struct world *world, int from, int to)
{
    struct link *link = &world->links.of[from][to];
    bool was_cut = link->cut;

    *link = plan_link(world->plan, from, to);
    for (int i = 0; i < DISTURBANCES_MAX; i++) {
        const struct disturbance *disturbance = &world->disturbances[i];
        if (!disturbance->is_active)
            continue;
        link->cut = link->cut || (disturbance->cut[from] >> to & 1) != 0;
        if (disturbance->affected[from] >> to & 1)
            worsen(link, &disturbance->link);
    }
    world->links.cut_generation += link->cut != was_cut;
}

void faults_compute_links(struct world *world)
{
    for (int from = 0; from < LINKS_MACHINES_MAX; from++)
        for (int to = 0; to < LINKS_MACHINES_MAX; to++)
            compute_link(world, from, to);
    net_links_changed(world->net);
}

int faults_disturb(struct world *world, const struct disturbance *disturbance)
{
    for (int i = 0; i < DISTURBANCES_MAX; i++) {
        if (world->disturbances[i].is_active)
            continue;
        world->disturbances[i] = *disturbance;
        world->disturbances[i].is_active = true;
        faults_compute_links(world);
        return i;
    }
    return -1;
}

void faults_calm(struct world *world, int slot)
{
    world->disturbances[slot].is_active = false;
    faults_compute_links(world);
}

static void calm_event(void *owner, uint64_t slot)
{
    struct world *world = owner;

    if (!world->faults_stopped)
        faults_calm(world, (int)slot);
}

static bool disturb_for(struct world *world, const struct disturbance *disturbance, uint64_t ns)
{
    int slot = faults_disturb(world, disturbance);

    if (slot >= 0)
        timeline_at(world->timeline, now_ns(world) + ns, calm_event, world, (uint64_t)slot);
    return slot >= 0;
}

static void cut_both_ways(struct disturbance *disturbance, int one, int other)
{
    disturbance->cut[one] |= (uint16_t)(1u << other);
    disturbance->cut[other] |= (uint16_t)(1u << one);
}

static void cut_from(struct disturbance *disturbance, int from, int to)
{
    disturbance->cut[from] |= (uint16_t)(1u << to);
}

static int another(const struct world *world, struct random *random, int slot)
{
    int step = 1 + (int)random_below(random, (uint64_t)world->plan->node_count - 1);

    return (slot + step) % world->plan->node_count;
}

/* The node on one side, with chance's choice of others. */
static void split(const struct world *world, struct random *random, int slot,
                  struct disturbance *disturbance)
{
    uint32_t side = UINT32_C(1) << slot;

    for (int other = 0; other < world->plan->node_count; other++)
        if (random_chance(random, 400))
            side |= UINT32_C(1) << other;
    for (int one = 0; one < world->plan->node_count; one++)
        for (int other = 0; other < one; other++)
            if ((side >> one & 1) != (side >> other & 1))
                cut_both_ways(disturbance, one, other);
}

static void cut_off(const struct world *world, int slot, bool in, bool out,
                    struct disturbance *disturbance)
{
    for (int other = 0; other < world->plan->node_count; other++) {
        if (other == slot)
            continue;
        if (out)
            cut_from(disturbance, slot, other);
        if (in)
            cut_from(disturbance, other, slot);
    }
}

static void affect_all_of(const struct world *world, int slot, struct disturbance *disturbance)
{
    for (int other = 0; other < world->plan->node_count; other++) {
        if (other == slot)
            continue;
        disturbance->affected[slot] |= (uint16_t)(1u << other);
        disturbance->affected[other] |= (uint16_t)(1u << slot);
    }
    disturbance->affected[slot] |= (uint16_t)(1u << LINKS_CLIENTS);
    disturbance->affected[LINKS_CLIENTS] |= (uint16_t)(1u << slot);
}

static void flap(struct world *world, struct random *random, int slot)
{
    struct disturbance cut = { .fault = FAULT_FLAP };
    int other = another(world, random, slot);

    cut_both_ways(&cut, slot, other);
    int held = faults_disturb(world, &cut);
    if (held < 0)
        return;
    timeline_at(world->timeline, now_ns(world) + random_between(random, 10, 500) * MS_NS,
                calm_event, world, (uint64_t)held);
}

/* What others have said to a node is still on its way when they hear of it no more: a leader gets
 * answers to old questions while another leads. The way becomes longer little by little, or they would
 * elect another before. It strikes who leads, if anybody does: to all others it is a delay like any. */
#define STEPS 12

static void mute_event(void *owner, uint64_t argument)
{
    struct world *world = owner;
    enum fault fault = (enum fault)(argument / EVENT_SLOTS);
    struct disturbance cut = { .fault = fault };

    if (world->faults_stopped)
        return;
    cut_off(world, (int)(argument % EVENT_SLOTS), false, true, &cut);
    (void)disturb_for(world, &cut, random_between(&world->chance[fault], 500, 3000) * MS_NS);
}

static void delay_event(void *owner, uint64_t argument)
{
    struct world *world = owner;
    uint64_t election_ns = world->plan->config.election_ms_min * MS_NS;
    struct disturbance step = { .fault = (enum fault)(argument / EVENT_SLOTS),
                                .link.delay_min_ns = election_ns / 3,
                                .link.delay_max_ns = election_ns / 3 };

    affect_all_of(world, (int)(argument % EVENT_SLOTS), &step);
    if (!world->faults_stopped)
        (void)disturb_for(world, &step, 3 * STEPS * election_ns);
}

static bool delay_and_mute(struct world *world, enum fault fault, int slot)
{
    uint64_t election_ns = world->plan->config.election_ms_min * MS_NS;
    uint64_t term;
    int leader = oracle_newest_leader(world->oracle, &term);
    uint64_t argument = (uint64_t)fault * EVENT_SLOTS + (uint64_t)(leader < 0 ? slot : leader);

    for (uint64_t i = 0; i < STEPS; i++)
        timeline_at(world->timeline, now_ns(world) + i * election_ns, delay_event, world, argument);
    timeline_at(world->timeline, now_ns(world) + 2 * STEPS * election_ns, mute_event, world,
                argument);
    return true;
}

/* On streams, old frames are put in at whole frames' bounds, a few in a second. */
static void replay_event(void *owner, uint64_t slot)
{
    struct world *world = owner;
    struct random *random = &world->chance[FAULT_REPLAY];
    int other = another(world, random, (int)slot);
    bool is_sender = random_chance(random, 500);

    if (world->faults_stopped)
        return;
    (void)replayer_replay(world->replayer, is_sender ? (int)slot : other,
                          is_sender ? other : (int)slot, random);
}

static bool replay(struct world *world, int slot)
{
    struct random *random = &world->chance[FAULT_REPLAY];

    for (int i = 0; i < 20; i++)
        timeline_at(world->timeline, now_ns(world) + random_below(random, 2 * S_NS), replay_event,
                    world, (uint64_t)slot);
    return true;
}

static bool disturb_links(struct world *world, enum fault fault, int slot)
{
    struct random *random = &world->chance[fault];
    struct disturbance disturbance = { .fault = fault };
    struct link *link = &disturbance.link;
    uint64_t election_ns = world->plan->config.election_ms_max * MS_NS;

    switch (fault) {
    case FAULT_LOSS:
        link->lose = (uint32_t)random_between(random, 10, 300);
        break;
    case FAULT_DELAY:
        link->delay_max_ns = random_between(random, election_ns / 100, 2 * election_ns);
        link->delay_min_ns = random_below(random, link->delay_max_ns);
        if (random_chance(random, 400))
            return delay_and_mute(world, fault, slot);
        break;
    case FAULT_REPLAY:
        return replay(world, slot);
    case FAULT_RESET:
        link->reset = (uint32_t)random_between(random, 100, 20000);
        break;
    case FAULT_THIN:
        link->bytes_per_s = random_between(random, THIN_BYTES_MIN, 10 * THIN_BYTES_MIN);
        break;
    case FAULT_SPLIT:
        split(world, random, slot, &disturbance);
        break;
    case FAULT_ONE_WAY: {
        bool is_deaf = random_chance(random, 500);
        if (!is_deaf && random_chance(random, 700))
            return delay_and_mute(world, fault, slot);
        cut_off(world, slot, is_deaf, !is_deaf, &disturbance);
        break;
    }
    case FAULT_PARTIAL:
        cut_both_ways(&disturbance, slot, another(world, random, slot));
        break;
    default:
        cut_off(world, slot, true, true, &disturbance);
        if (random_chance(random, 300))
            cut_both_ways(&disturbance, slot, LINKS_CLIENTS);
        break;
    }
    if (fault < FAULT_SPLIT)
        affect_all_of(world, slot, &disturbance);
    uint64_t lasts_ms = random_between(random, 50, 8000);
    if (fault == FAULT_ISOLATE && random_chance(random, 200))
        lasts_ms *= 3;
    if (fault == FAULT_ISOLATE && world->plan->isolates_leaders)
        lasts_ms = random_between(random, election_ns, 2 * election_ns) / MS_NS;
    return disturb_for(world, &disturbance, lasts_ms * MS_NS);
}

/* -- Faults of a machine that have an end --------------------------------------------------------- */

static void undo(struct world *world, enum fault fault, int slot)
{
    struct world_machine *node = &world->machines[slot];
    struct machine *machine = &node->machine;

    switch (fault) {
    case FAULT_PAUSE:
        machine_resume(machine);
        break;
    case FAULT_DISK_SLOW:
    case FAULT_SLOW_MAJORITY:
        machine->flush_slowness = 1;
        break;
    case FAULT_DISK_STALL:
        machine->flush_hangs = false;
        break;
    case FAULT_DISK_FULL:
        disk_set_space(machine->disk, UINT64_MAX);
        break;
    case FAULT_CLOCK_RATE:
        machine_set_rate(machine, 1000);
        break;
    case FAULT_DESCRIPTORS:
        machine->descriptor_limit = MACHINE_DESCRIPTORS;
        break;
    case FAULT_NAMES:
        machine->names = MACHINE_NAMES_GOOD;
        break;
    case FAULT_TERM:
        if (node->is_stopping && machine->process != NULL && !machine->is_paused &&
            !machine->flush_hangs && machine->busy_until <= timeline_now_ns(world->timeline))
            trace_fail(world->trace, "P8", "node %d was asked to stop and has not, in time", slot);
        break;
    default:
        break;
    }
}

static void undo_event(void *owner, uint64_t argument)
{
    struct world *world = owner;
    enum fault fault = (enum fault)(argument / EVENT_SLOTS);
    int slot = (int)(argument % EVENT_SLOTS);

    if (!world->faults_stopped && now_ns(world) >= world->machines[slot].until[fault])
        undo(world, fault, slot);
}

static void undo_after(struct world *world, enum fault fault, int slot, uint64_t ns)
{
    world->machines[slot].until[fault] = now_ns(world) + ns;
    timeline_at(world->timeline, now_ns(world) + ns, undo_event, world,
                (uint64_t)fault * EVENT_SLOTS + (uint64_t)slot);
}

/* -- Bit rot ------------------------------------------------------------------------------------- */

/* The part of a segment that records behind it prove durable: from its start, in bytes. What nothing
 * proves may be taken for a torn tail, and rot there is beyond the promise (docs/data-directory.md). But the header
 * of a segment that is ready says what it is, and so does an old record behind it. */
static uint64_t proven_bytes(const uint8_t *bytes, size_t size)
{
    struct format_segment segment, before;
    struct format_frame frame;
    uint64_t found, proven = 0;

    if (size < STORAGE_BLOCK || format_header_decode(bytes, &segment, &found) != FORMAT_HEADER_GOOD)
        return 0;
    for (size_t at = STORAGE_BLOCK; at + FORMAT_FRAME_SIZE <= size; at += STORAGE_BLOCK)
        if (format_frame_decode(bytes + at, segment.salt, segment.start + at, &frame) ==
                FORMAT_PLACE_FRAME &&
            frame.durable > segment.start && frame.durable - segment.start <= at)
            proven = frame.durable - segment.start;
    if (proven == 0 && format_segment_guess(bytes + STORAGE_BLOCK, STORAGE_BLOCK, &before) &&
        before.start < segment.start)
        return STORAGE_BLOCK;
    return proven;
}

/* The file of this number among those whose bytes count; NULL beyond the last. */
static const char *name_of(const struct disk *disk, const char *prefix, int number)
{
    const char *name;

    for (int i = 0; (name = disk_name(disk, prefix, i)) != NULL; i++)
        if (strstr(name, ".new") == NULL && number-- == 0)
            break;
    return name;
}

/* Any file of a folder, any byte of it that nothing but rot can change. False: there is none. */
static bool draw_place(struct world *world, int slot, const char *folder, char *name,
                       size_t name_size, uint64_t *offset)
{
    const struct machine *machine = &world->machines[slot].machine;
    struct random *random = &world->chance[FAULT_BIT_ROT];
    bool is_log = strcmp(folder, "log") == 0;
    char prefix[CONFIG_PATH_MAX + 32];
    size_t size = 0;
    int count = 0;

    snprintf(prefix, sizeof prefix, "%s/%u/%s/", world->plan->config.path, (unsigned)machine->id,
             folder);
    while (name_of(machine->disk, prefix, count) != NULL)
        count++;
    if (count == 0)
        return false;
    bool is_newest =
        random_chance(random, 300); /* a segment that is ready has nothing but its header to lose */
    int number = is_newest ? count - 1 : (int)random_below(random, (uint64_t)count);
    snprintf(name, name_size, "%s", /* the disk's own would not outlive a crash */
             name_of(machine->disk, prefix, number));
    const uint8_t *bytes = disk_visible_bytes(machine->disk, name, &size);
    uint64_t proven = bytes == NULL ? 0 : is_log ? proven_bytes(bytes, size) : size;
    if (proven == 0)
        return false;
    *offset = random_below(random, proven);
    return true;
}

/* Half of the time a bit flips. Or a whole block holds what belongs elsewhere in the file, as after a write
 * that went astray: each checksum in it is good. Or it cannot be read at all. */
static bool spoil(struct world *world, int slot, const char *name, size_t block, uint64_t offset)
{
    struct disk *disk = world->machines[slot].machine.disk;
    struct random *random = &world->chance[FAULT_BIT_ROT];
    uint64_t way = random_below(random, 4);
    size_t size = 0;

    if (way == 0)
        return disk_spoil(disk, name, offset);
    if (way > 1)
        return disk_flip(disk, name, offset, (unsigned)random_below(random, 8));
    (void)disk_visible_bytes(disk, name, &size);
    uint64_t from = random_below(random, size) / block * block, to = offset / block * block;
    return from != to && disk_misplace(disk, name, from, to, block);
}

static bool rot_file(struct world *world, int slot)
{
    bool is_snapshot = random_chance(&world->chance[FAULT_BIT_ROT], 500);
    char name[CONFIG_PATH_MAX + 64];
    uint64_t offset;

    if (!draw_place(world, slot, is_snapshot ? "snapshot" : "log", name, sizeof name, &offset))
        return false;
    trace_line(world->trace, slot, "rots at byte %llu of %s", (unsigned long long)offset, name);
    return spoil(world, slot, name, is_snapshot ? STORAGE_SNAPSHOT_BLOCK : STORAGE_BLOCK, offset);
}

/* No more nodes are damaged than the others can do without. */
static bool rot(struct world *world, int slot)
{
    struct world_machine *node = &world->machines[slot];

    if ((world_damaged(world) >> slot & 1) == 0 && !world_can_spare(world, slot))
        return false;
    /* The cut comes first: what it takes may be the proof. */
    if (node->machine.process != NULL)
        world_crash_node(world, slot, true, DISK_TEAR_SECTORS,
                         random_between(&world->chance[FAULT_BIT_ROT], 50, 2000) * MS_NS);
    if (!rot_file(world, slot))
        return false;
    world_damage(world, slot);
    return true;
}

/* -- Striking ------------------------------------------------------------------------------------ */

/* Some are gone for so long that the others' logs do not reach back to them. */
static uint64_t draw_absence_ns(struct random *random)
{
    bool is_long = random_chance(random, 200);
    uint64_t short_ns = random_between(random, 20, 4000) * MS_NS;
    uint64_t long_ns = random_between(random, 4000, 20000) * MS_NS;

    return is_long ? long_ns : short_ns;
}

static bool strike_process(struct world *world, enum fault fault, int slot)
{
    struct world_machine *node = &world->machines[slot];
    struct machine *machine = &node->machine;
    struct random *random = &world->chance[fault];
    uint64_t down_ns = draw_absence_ns(random);

    if (machine->process == NULL)
        return false;
    switch (fault) {
    case FAULT_KILL:
        world_crash_node(world, slot, false, DISK_TEAR_NOTHING, down_ns);
        return true;
    case FAULT_POWER:
        /* Half of them among its next calls: there are writes under way to be torn. */
        if (random_chance(random, 500))
            machine_arm_crash(machine, random_between(random, 1, 12), true);
        else
            world_crash_node(world, slot, true, (enum disk_tear)random_below(random, 3), down_ns);
        return true;
    case FAULT_INSIDE: {
        bool is_power_cut = random_chance(random, 700); /* arguments have no order */
        machine_arm_crash(machine, random_between(random, 1, 60), is_power_cut);
        return true;
    }
    case FAULT_PAUSE:
        machine_pause(machine);
        undo_after(world, fault, slot, random_between(random, 10, 3000) * MS_NS);
        return true;
    default: /* FAULT_TERM */
        if (machine->is_paused || machine->flush_hangs || node->is_stopping)
            return false;
        world_ask_to_stop(world, slot);
        undo_after(world, fault, slot, 8 * S_NS + machine->work.ns);
        return true;
    }
}

/* Those of all nodes, or of a majority from `slot` on: a flush takes up to one to four election timeouts, in
 * a plan of its own until the faults stop. */
static bool slow_majority(struct world *world, int slot)
{
    const struct plan *plan = world->plan;
    struct random *random = &world->chance[FAULT_SLOW_MAJORITY];
    uint64_t longest_ns = random_between(random, 1000, 4000) * plan->config.election_ms_max * 1000;
    uint64_t lasts_ns = random_between(random, 500, 10000) * MS_NS;
    int count = random_chance(random, 500) ? plan->node_count : plan->node_count / 2 + 1;

    for (int i = 0; i < count; i++) {
        int struck = (slot + i) % plan->node_count;
        world->machines[struck].machine.flush_slowness = longest_ns / plan->costs.flush_max_ns;
        if (!plan->is_slow)
            undo_after(world, FAULT_SLOW_MAJORITY, struck, lasts_ns);
    }
    return true;
}

static bool strike_disk(struct world *world, enum fault fault, int slot)
{
    struct world_machine *node = &world->machines[slot];
    struct machine *machine = &node->machine;
    struct random *random = &world->chance[fault];
    uint64_t lasts_ns = random_between(random, 50, 5000) * MS_NS;

    if (random_chance(random, 200)) /* longer than any request waits */
        lasts_ns *= 4;
    switch (fault) {
    case FAULT_DISK_SLOW:
        machine->flush_slowness = random_between(random, 10, 100);
        undo_after(world, fault, slot, lasts_ns);
        return true;
    case FAULT_DISK_STALL:
        machine->flush_hangs = true;
        undo_after(world, fault, slot, lasts_ns);
        return true;
    case FAULT_FLUSH_FAIL:
        machine->flush_fails = 1;
        node->failures_due++;
        return true;
    case FAULT_WRITE_FAIL: {
        bool is_short = random_chance(random, 500);
        node->failures_due += !is_short;
        disk_fail_write(machine->disk, random_between(random, 1, 20), is_short ? 0 : -EIO);
        return true;
    }
    default: /* FAULT_DISK_FULL */
        disk_copy_on_write(machine->disk, random_chance(random, 333));
        disk_set_space(machine->disk, disk_used(machine->disk) + random_below(random, 1 << 18));
        undo_after(world, fault, slot, lasts_ns);
        return true;
    }
}

static bool strike_clock(struct world *world, enum fault fault, int slot)
{
    struct machine *machine = &world->machines[slot].machine;
    struct random *random = &world->chance[fault];

    if (fault == FAULT_CLOCK_RATE) {
        bool has_leases = world->plan->config.reads == CONFIG_READS_LEASE;
        uint64_t min = has_leases ? PLAN_LEASE_RATE_MIN : 500;
        uint64_t max = has_leases ? PLAN_LEASE_RATE_MAX : 2000;
        machine_set_rate(machine, (uint32_t)random_between(random, min, max));
        undo_after(world, fault, slot, random_between(random, 500, 10000) * MS_NS);
    } else {
        int64_t day_ms = 24 * 3600 * 1000;
        machine->clock.wall_offset_ms +=
            (int64_t)random_below(random, 2 * (uint64_t)day_ms) - day_ms;
    }
    return true;
}

/* Not by a client: so that it is asked of any role, and at any time. */
static bool ask_for_snapshot(struct world *world, int slot)
{
    struct machine *machine = &world->machines[slot].machine;

    if (machine->process == NULL || machine->is_paused || machine->is_dead || machine->is_working)
        return false;
    node_process_ask_for_snapshot(machine);
    machine_wake(machine, now_ns(world));
    return true;
}

/* Others have taken all that are free, or nearly: what the process has, it keeps. */
static bool take_descriptors(struct world *world, int slot)
{
    struct machine *machine = &world->machines[slot].machine;
    int open = machine->os == NULL ? 3 : os_sim_descriptors(machine->os);

    machine->descriptor_limit = 3 + open + (int)random_below(&world->chance[FAULT_DESCRIPTORS], 4);
    undo_after(world, FAULT_DESCRIPTORS, slot, 2 * S_NS);
    return true;
}

static bool lose_names(struct world *world, int slot)
{
    struct machine *machine = &world->machines[slot].machine;
    struct random *random = &world->chance[FAULT_NAMES];

    if (machine->os != NULL && random_chance(random, 300))
        os_sim_kill_names(machine->os);
    machine->names = random_chance(random, 500) ? MACHINE_NAMES_SILENT : MACHINE_NAMES_FAIL;
    undo_after(world, FAULT_NAMES, slot, random_between(random, 100, 20000) * MS_NS);
    return true;
}

/* Now and then who is asked has just been cut off: what it has changed is dropped, if another leads then. And
 * now and then two things are wanted at once, and only one can be. */
static bool change_members(struct world *world, int slot)
{
    struct random *random = &world->chance[FAULT_MEMBERS];
    struct disturbance cut = { .fault = FAULT_MEMBERS };

    if (random_chance(random, 200)) {
        cut_off(world, slot, true, true, &cut);
        (void)disturb_for(world, &cut, random_between(random, 100, 3000) * MS_NS);
    }
    if (random_chance(random, 300))
        (void)admin_ask(world->admin, slot, random);
    return admin_ask(world->admin, slot, random);
}

static bool strike(struct world *world, enum fault fault, int slot)
{
    switch (fault) {
    case FAULT_KILL:
    case FAULT_POWER:
    case FAULT_INSIDE:
    case FAULT_PAUSE:
    case FAULT_TERM:
        return strike_process(world, fault, slot);
    case FAULT_FLAP:
        flap(world, &world->chance[fault], slot);
        return true;
    case FAULT_DISK_SLOW:
    case FAULT_DISK_STALL:
    case FAULT_FLUSH_FAIL:
    case FAULT_WRITE_FAIL:
    case FAULT_DISK_FULL:
        return strike_disk(world, fault, slot);
    case FAULT_BIT_ROT:
        return rot(world, slot);
    case FAULT_WIPE:
        return directories_wipe(world, slot);
    case FAULT_ROLLBACK:
        return directories_roll_back(world, slot);
    case FAULT_CLOCK_RATE:
    case FAULT_WALL_JUMP:
        return strike_clock(world, fault, slot);
    case FAULT_DESCRIPTORS:
        return take_descriptors(world, slot);
    case FAULT_NAMES:
        return lose_names(world, slot);
    case FAULT_MOVE:
        return addresses_strike(world, slot);
    case FAULT_SNAPSHOT:
        return ask_for_snapshot(world, slot);
    case FAULT_MEMBERS:
        return change_members(world, slot);
    case FAULT_SLOW_MAJORITY:
        return slow_majority(world, slot);
    default:
        return disturb_links(world, fault, slot);
    }
}

bool faults_strike(struct world *world, enum fault fault, int slot)
{
    enum struck role = world_role(world, slot);

    trace_line(world->trace, slot, "fault: %s", fault_kinds[fault].name);
    if (!strike(world, fault, slot))
        return false;
    world->struck[fault][role]++;
    return true;
}

/* -- When ---------------------------------------------------------------------------------------- */

/* An older copy of a directory is found harmless before anything is done to the node: few are. */
static bool can_strike(const struct world *world, enum fault fault, int slot)
{
    return fault != FAULT_ROLLBACK || directories_can_roll_back(world, slot);
}

static int find_role(struct world *world, struct random *random, enum struck role, enum fault fault)
{
    int first = (int)random_below(random, (uint64_t)world->plan->node_count);

    for (int i = 0; i < world->plan->node_count; i++) {
        int slot = (first + i) % world->plan->node_count;
        if (world_role(world, slot) == role && can_strike(world, fault, slot))
            return slot;
    }
    return -1;
}

/* Which a class can strike: a dead process cannot die, but its disk can rot. */
static enum struck draw_role(struct random *random, enum fault fault)
{
    if (fault == FAULT_MEMBERS && random_chance(random, 600))
        return STRUCK_LEADER;
    bool needs_process = fault == FAULT_KILL || fault == FAULT_POWER || fault == FAULT_INSIDE ||
                         fault == FAULT_PAUSE || fault == FAULT_TERM || fault == FAULT_SNAPSHOT ||
                         fault == FAULT_MEMBERS;

    return (enum struck)random_below(random, needs_process ? STRUCK_DOWN : STRUCK_COUNT);
}

static void plan_next(struct world *world, enum fault fault);

/* It strikes the next node that has this role. */
static void want(struct world *world, enum fault fault, enum struck role)
{
    world->wanted[role] |= UINT32_C(1) << fault;
    world->wanted_until[fault] = now_ns(world) + WAIT_NS;
}

static void fault_event(void *owner, uint64_t argument)
{
    struct world *world = owner;
    enum fault fault = (enum fault)argument;
    struct random *random = &world->chance[fault];

    if (world->faults_stopped)
        return;
    const bool is_aimed = fault == FAULT_ISOLATE && world->plan->isolates_leaders;
    enum struck role = is_aimed ? STRUCK_LEADER : draw_role(random, fault);
    int slot = find_role(world, random, role, fault);
    if (slot >= 0) {
        (void)faults_strike(world, fault, slot);
    } else {
        want(world, fault, role);
        if (fault == FAULT_ROLLBACK)
            directories_copy_all(world);
    }
    plan_next(world, fault);
}

uint64_t faults_rush_ns(const struct plan *plan)
{
    return RUSH_TRIPS * (2 * plan->delay_max_ns + plan->costs.flush_max_ns);
}

static void rush_event(void *owner, uint64_t ns)
{
    struct world *world = owner;

    if (!world->faults_stopped)
        pipelines_rush(world->pipelines, ns);
}

static void plan_next(struct world *world, enum fault fault)
{
    uint64_t gap = world->plan->gap_ns[fault];
    uint64_t wait = random_between(&world->chance[fault], gap / 2, gap + gap / 2);
    uint64_t rush = faults_rush_ns(world->plan) < wait ? faults_rush_ns(world->plan) : wait;

    timeline_at(world->timeline, now_ns(world) + wait - rush, rush_event, world, rush);
    timeline_at(world->timeline, now_ns(world) + wait, fault_event, world, fault);
}

void faults_start(struct world *world)
{
    for (int fault = 0; fault < FAULT_COUNT; fault++) {
        world->chance[fault] = random_stream(world->plan->seed, 500 + (uint64_t)fault);
        if (world->plan->faults >> fault & 1)
            plan_next(world, (enum fault)fault);
    }
    if (world->plan->begins_with_faults && (world->plan->faults >> FAULT_KILL & 1) != 0)
        want(world, FAULT_KILL, STRUCK_LEADER);
}

static void strike_event(void *owner, uint64_t argument)
{
    struct world *world = owner;
    enum fault fault = (enum fault)(argument / EVENT_SLOTS);

    if (!world->faults_stopped)
        (void)faults_strike(world, fault, (int)(argument % EVENT_SLOTS));
}

void faults_strike_later(struct world *world, enum fault fault, int slot, uint64_t after_ns)
{
    timeline_at(world->timeline, now_ns(world) + after_ns, strike_event, world,
                (uint64_t)fault * EVENT_SLOTS + (uint64_t)slot);
}

/* Not in the middle of the turn's own events, but before anything else happens to the node. */
void faults_after_turn(struct world *world, int slot)
{
    enum struck role = world_role(world, slot);

    for (int fault = 0; world->wanted[role] != 0 && fault < FAULT_COUNT; fault++) {
        if ((world->wanted[role] >> fault & 1) == 0 || !can_strike(world, (enum fault)fault, slot))
            continue;
        world->wanted[role] &= ~(UINT32_C(1) << fault);
        if (now_ns(world) < world->wanted_until[fault])
            timeline_at(world->timeline, now_ns(world), strike_event, world,
                        (uint64_t)fault * EVENT_SLOTS + (uint64_t)slot);
    }
}

static void mend_machine(struct world *world, int slot)
{
    struct machine *machine = &world->machines[slot].machine;

    machine->flush_slowness = 1;
    machine->flush_fails = 0;
    machine->work.ns = 0;
    machine->descriptor_limit = MACHINE_DESCRIPTORS;
    machine->names = MACHINE_NAMES_GOOD;
    machine_arm_crash(machine, 0, false);
    machine->flush_hangs = false;
    disk_set_space(machine->disk, UINT64_MAX);
    disk_fail_write(machine->disk, 0, 0);
}

void faults_stop(struct world *world)
{
    world->faults_stopped = true;
    for (int i = 0; i < DISTURBANCES_MAX; i++)
        world->disturbances[i].is_active = false;
    faults_compute_links(world);
    for (int slot = 0; slot < world->plan->node_count; slot++)
        mend_machine(world, slot);
}
