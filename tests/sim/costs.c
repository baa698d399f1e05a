/* What requests cost three nodes, in numbers that are the same on every machine:
 *
 *     costs FILE            compare with the budgets in FILE; exit code 1: one is exceeded by more than 2 %
 *     costs FILE --write    what it costs now is the budget (`ninja -C build budgets`)
 *     costs --run N         only do it, with N pipelines of each kind, for a profiler (metrics_share.py)
 *
 * A client sends 1,024 pipelines of `depth` requests, each when the one before is answered: a quarter each are SET and
 * GET by the text protocol and by RESP, of values of 128 bytes. The nodes are the server's own object files on
 * simulated machines, where nothing comes late and all flushes take equally long. All has been done once before, so
 * that buffers have their size and the keys are there. Segments of the log are small, so that some begin.
 *
 * Before it compares, it also checks that "Pops": "at-least-once" adds no flush and no wait to a blocking pop.
 *
 * What is counted is what crosses os.h, by --wrap. A function that is not in the table counts as "others". Clocks are
 * not counted: Linux reads them without a system call. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/machine/machine.h"
#include "tests/sim/machine/node_process.h"
#include "tests/sim/machine/os_sim.h"

#define NODES 3
#define PIPELINES_OF_A_KIND 256
#define KEYS 256
#define VALUE_SIZE 128
#define BLOCK 4096
#define OVER_PERCENT 2
#define MS UINT64_C(1000000)
#define PATIENCE_NS (10000 * MS)

enum cost {
    COST_WAKE_UPS,
    COST_CALLS,
    COST_WAIT,
    COST_RECV,
    COST_SEND,
    COST_WRITE,
    COST_FLUSH,
    COST_FLUSH_DONE,
    COST_TIMER,
    COST_OTHERS,
    COST_ALLOCATIONS,
    COST_DISK_BYTES,
    COST_NETWORK_BYTES,
    COST_COUNT
};

/* The indented ones are the system calls by kind. */
static const char *const cost_names[COST_COUNT] = {
    [COST_WAKE_UPS] = "wake-ups",
    [COST_CALLS] = "system calls",
    [COST_WAIT] = "  wait",
    [COST_RECV] = "  receive",
    [COST_SEND] = "  send",
    [COST_WRITE] = "  write",
    [COST_FLUSH] = "  flush",
    [COST_FLUSH_DONE] = "  flush done",
    [COST_TIMER] = "  timer",
    [COST_OTHERS] = "  others",
    [COST_ALLOCATIONS] = "allocations",
    [COST_DISK_BYTES] = "disk bytes",
    [COST_NETWORK_BYTES] = "network bytes",
};

/* More calls of one kind are fine if there are fewer of another; but not if they are flushes. */
static bool has_budget(int cost)
{
    return cost_names[cost][0] != ' ' || cost == COST_FLUSH;
}

enum column { LEADER_1, FOLLOWERS_1, LEADER_16, FOLLOWERS_16, COLUMN_COUNT };

static const char *const column_names[COLUMN_COUNT] = { "leader, depth 1", "followers, depth 1",
                                                        "leader, depth 16", "followers, depth 16" };

struct table {
    uint64_t cells[COST_COUNT][COLUMN_COUNT];
};

/* -- Counting ------------------------------------------------------------------------------------ */

struct counter {
    uint64_t costs[COST_COUNT];
    uint64_t clock_reads, waits_begun;
    bool sleeps; /* since a wait that has found nothing */
};

/* Static, since the functions below have no argument for it. */
static struct machine machines[NODES];
static struct counter counters[NODES];

static struct counter *counter_of(const struct os *os)
{
    int slot = 0;
    while (machines[slot].os != os)
        slot++;
    return &counters[slot];
}

int __real_os_epoll_wait(struct os *os, int epoll_fd, struct os_event *events, int event_max,
                         bool block);
int __wrap_os_epoll_wait(struct os *os, int epoll_fd, struct os_event *events, int event_max,
                         bool block);
ptrdiff_t __real_os_recv(struct os *os, int fd, void *bytes, size_t size);
ptrdiff_t __wrap_os_recv(struct os *os, int fd, void *bytes, size_t size);
ptrdiff_t __real_os_sendv(struct os *os, int fd, const struct iovec *parts, int part_count);
ptrdiff_t __wrap_os_sendv(struct os *os, int fd, const struct iovec *parts, int part_count);
ptrdiff_t __real_os_pwritev(struct os *os, int fd, const struct iovec *parts, int part_count,
                            uint64_t offset);
ptrdiff_t __wrap_os_pwritev(struct os *os, int fd, const struct iovec *parts, int part_count,
                            uint64_t offset);
int __real_os_flush_done(struct os *os, int queue_fd, struct os_flush *flushes, int flush_max);
int __wrap_os_flush_done(struct os *os, int queue_fd, struct os_flush *flushes, int flush_max);
int __real_os_timer_set(struct os *os, int fd, uint64_t at_ns);
int __wrap_os_timer_set(struct os *os, int fd, uint64_t at_ns);
void __real_os_timer_clear(struct os *os, int fd);
void __wrap_os_timer_clear(struct os *os, int fd);
uint64_t __real_os_now_ns(struct os *os);
uint64_t __wrap_os_now_ns(struct os *os);
uint64_t __real_os_wall_us(struct os *os);
uint64_t __wrap_os_wall_us(struct os *os);
void __real_machine_call_flush(struct machine *machine);
void __wrap_machine_call_flush(struct machine *machine);

/* One that would block does not come back: the turn begins anew, and waits again, when there is something. */
int __wrap_os_epoll_wait(struct os *os, int epoll_fd, struct os_event *events, int event_max,
                         bool block)
{
    struct counter *counter = counter_of(os);
    bool slept = counter->sleeps;

    counter->waits_begun++;
    counter->sleeps = true;
    int count = __real_os_epoll_wait(os, epoll_fd, events, event_max, block);
    counter->sleeps = false;
    counter->costs[COST_WAIT]++;
    counter->costs[COST_WAKE_UPS] += slept;
    return count;
}

ptrdiff_t __wrap_os_recv(struct os *os, int fd, void *bytes, size_t size)
{
    counter_of(os)->costs[COST_RECV]++;
    return __real_os_recv(os, fd, bytes, size);
}

ptrdiff_t __wrap_os_sendv(struct os *os, int fd, const struct iovec *parts, int part_count)
{
    struct counter *counter = counter_of(os);
    ptrdiff_t count = __real_os_sendv(os, fd, parts, part_count);

    counter->costs[COST_SEND]++;
    counter->costs[COST_NETWORK_BYTES] += count > 0 ? (uint64_t)count : 0;
    return count;
}

/* A disk takes whole blocks. */
ptrdiff_t __wrap_os_pwritev(struct os *os, int fd, const struct iovec *parts, int part_count,
                            uint64_t offset)
{
    struct counter *counter = counter_of(os);
    ptrdiff_t count = __real_os_pwritev(os, fd, parts, part_count, offset);

    counter->costs[COST_WRITE]++;
    if (count > 0) {
        uint64_t end = (offset + (uint64_t)count + BLOCK - 1) / BLOCK;
        counter->costs[COST_DISK_BYTES] += (end - offset / BLOCK) * BLOCK;
    }
    return count;
}

int __wrap_os_flush_done(struct os *os, int queue_fd, struct os_flush *flushes, int flush_max)
{
    counter_of(os)->costs[COST_FLUSH_DONE]++;
    return __real_os_flush_done(os, queue_fd, flushes, flush_max);
}

int __wrap_os_timer_set(struct os *os, int fd, uint64_t at_ns)
{
    counter_of(os)->costs[COST_TIMER]++;
    return __real_os_timer_set(os, fd, at_ns);
}

void __wrap_os_timer_clear(struct os *os, int fd)
{
    counter_of(os)->costs[COST_TIMER]++;
    __real_os_timer_clear(os, fd);
}

uint64_t __wrap_os_now_ns(struct os *os)
{
    counter_of(os)->clock_reads++;
    return __real_os_now_ns(os);
}

uint64_t __wrap_os_wall_us(struct os *os)
{
    counter_of(os)->clock_reads++;
    return __real_os_wall_us(os);
}

/* Every function of os.h that begins a flush calls this. */
void __wrap_machine_call_flush(struct machine *machine)
{
    counters[machine->slot].costs[COST_FLUSH]++;
    __real_machine_call_flush(machine);
}

/* What a node has cost since its start. */
static void read_costs(int slot, uint64_t costs[COST_COUNT])
{
    const struct counter *counter = &counters[slot];
    uint64_t waits_left = counter->waits_begun - counter->costs[COST_WAIT];

    memcpy(costs, counter->costs, sizeof counter->costs);
    costs[COST_CALLS] = machines[slot].calls - counter->clock_reads - waits_left;
    costs[COST_ALLOCATIONS] = memory_allocations(machines[slot].memory);
    costs[COST_OTHERS] = costs[COST_CALLS];
    for (int cost = COST_WAIT; cost < COST_OTHERS; cost++)
        costs[COST_OTHERS] -= costs[cost];
}

/* -- The cluster --------------------------------------------------------------------------------- */

static const char server_json[] =
    "{ \"Path\": \"data\","
    "\"Limits\": { \"ValueBytes\": 65536, \"BatchBytes\": 65536, \"SegmentBytes\": 1179648 },"
    "\"Servers\": ["
    "{ \"Id\": 0, \"Host\": \"n0\", \"ClientPort\": 9000, \"LogPort\": 8000 },"
    "{ \"Id\": 1, \"Host\": \"n1\", \"ClientPort\": 9000, \"LogPort\": 8000 },"
    "{ \"Id\": 2, \"Host\": \"n2\", \"ClientPort\": 9000, \"LogPort\": 8000 } ] }";

struct cluster {
    struct config config;
    struct timeline *timeline;
    struct trace *trace;
    struct links links;
    struct net *net;
    struct net_end *text, *resp; /* connections of the client, to the leader */
};

static _Noreturn void give_up(const char *why)
{
    fprintf(stderr, "costs: %s\n", why);
    exit(2);
}

static void run_for(struct cluster *cluster, uint64_t ns)
{
    uint64_t until = timeline_now_ns(cluster->timeline) + ns;
    while (timeline_step(cluster->timeline, until))
        ;
}

/* The way to the next node is always the shorter one, so that it does not matter who leads. */
static void set_delays(struct links *links)
{
    links_init(links);
    for (int from = 0; from < LINKS_MACHINES_MAX; from++) {
        for (int to = 0; to < LINKS_MACHINES_MAX; to++) {
            struct link *link = &links->of[from][to];
            bool is_next = from < NODES && to == (from + 1) % NODES;
            link->delay_min_ns = link->delay_max_ns = is_next ? 20000 : 30000;
        }
    }
}

static void start(struct cluster *cluster)
{
    struct error error;

    if (config_parse(server_json, strlen(server_json), "server.json", &cluster->config, &error) < 0)
        give_up(error.text);
    cluster->timeline = timeline_new(1);
    cluster->trace = trace_new(cluster->timeline, getenv("SIM_PRINT") != NULL);
    set_delays(&cluster->links);
    cluster->net = net_new(cluster->timeline, &cluster->links, cluster->trace, 1);
    net_set_window(cluster->net, 1 << 20, 1 << 20);
    for (int slot = 0; slot < NODES; slot++) {
        struct machine *machine = &machines[slot];
        *machine = (struct machine){
            .slot = slot,
            .id = (uint32_t)slot,
            .config = &cluster->config,
            .type = &node_process,
            .timeline = cluster->timeline,
            .trace = cluster->trace,
            .links = &cluster->links,
            .net = cluster->net,
            .disk = disk_new(cluster->trace, slot),
            .random = random_stream(1, (uint64_t)slot),
            .costs = { .call_ns = 500,
                       .flush_min_ns = 150000,
                       .flush_max_ns = 150000,
                       .turn_ns = 2000 },
            .is_steady = true,
        };
        if (disk_mkdir(machine->disk, cluster->config.path) < 0 || !machine_start(machine))
            give_up("a node does not start (SIM_PRINT=1 shows why)");
    }
}

static void end(struct cluster *cluster)
{
    for (int slot = 0; slot < NODES; slot++) {
        machine_crash(&machines[slot], false, DISK_TEAR_NOTHING);
        disk_free(machines[slot].disk);
    }
    net_free(cluster->net);
    trace_free(cluster->trace);
    timeline_free(cluster->timeline);
}

static int find_leader(struct cluster *cluster)
{
    for (int tries = 0; tries < 100; tries++) {
        run_for(cluster, 100 * MS);
        for (int slot = 0; slot < NODES; slot++)
            if (node_process.raft(machines[slot].process)->role == RAFT_LEADER)
                return slot;
    }
    give_up("no leader");
}

/* -- The client ---------------------------------------------------------------------------------- */

static void look_later(void *owner, struct net_end *end)
{
    (void)owner, (void)end;
}

static struct net_end *connect_to(struct cluster *cluster, int slot)
{
    struct net_end *end = net_connect(cluster->net, LINKS_CLIENTS, slot, 9000, look_later, NULL);
    run_for(cluster, MS);
    if (net_state(end) != NET_OPEN)
        give_up("the leader takes no connection");
    return end;
}

struct kind {
    bool is_resp;
    int lines; /* of an answer */
    const char *format;
};

static const struct kind kinds[] = {
    { false, 1, "set key:%03d 0 128\r\n%s\r\n" },
    { false, 2, "get key:%03d\r\n" },
    { true, 1, "*3\r\n$3\r\nSET\r\n$7\r\nkey:%03d\r\n$128\r\n%s\r\n" },
    { true, 2, "*2\r\n$3\r\nGET\r\n$7\r\nkey:%03d\r\n" },
};

static void await_lines(struct cluster *cluster, struct net_end *end, int lines)
{
    uint64_t until = timeline_now_ns(cluster->timeline) + PATIENCE_NS;
    char bytes[4096];

    while (lines > 0) {
        ptrdiff_t count = net_recv(end, bytes, sizeof bytes);
        for (ptrdiff_t i = 0; i < count; i++)
            lines -= bytes[i] == '\n';
        if (count <= 0 && !timeline_step(cluster->timeline, until))
            give_up("a request is not answered");
    }
}

static void ask(struct cluster *cluster, const struct kind *kind, int first_key, int depth)
{
    struct net_end *end = kind->is_resp ? cluster->resp : cluster->text;
    char value[VALUE_SIZE + 1], text[16 * (VALUE_SIZE + 64)];
    struct iovec part = { .iov_base = text };

    memset(value, 'v', VALUE_SIZE);
    value[VALUE_SIZE] = '\0';
    for (int i = 0; i < depth; i++)
        part.iov_len += (size_t)snprintf(text + part.iov_len, sizeof text - part.iov_len,
                                         kind->format, (first_key + i) % KEYS, value);
    (void)net_sendv(end, &part, 1);
    await_lines(cluster, end, depth * kind->lines);
}

static void ask_all(struct cluster *cluster, int pipelines, int depth)
{
    for (int number = 0; number < pipelines; number++)
        for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
            ask(cluster, &kinds[i], number * depth, depth);
}

/* -- Held pops ----------------------------------------------------------------------------------- */

#define JOBS 256

static void say(struct net_end *end, const char *text)
{
    (void)net_sendv(end, &(struct iovec){ (void *)text, strlen(text) }, 1);
}

struct job_costs {
    uint64_t flushes, ns; /* of all nodes; from the first push to the last reply */
};

/* A worker takes jobs: every other one is there already, and it blocks for the rest. */
static struct job_costs measure_jobs(bool holds_pops, bool is_at_leader)
{
    static const char push[] = "*3\r\n$5\r\nLPUSH\r\n$1\r\nq\r\n$3\r\njob\r\n";
    static const char pop[] = "*3\r\n$5\r\nBRPOP\r\n$1\r\nq\r\n$1\r\n0\r\n";
    static struct cluster cluster;
    struct job_costs costs = { 0 };

    start(&cluster);
    cluster.config.holds_pops = holds_pops;
    const int leader = find_leader(&cluster);
    run_for(&cluster, 1000 * MS);
    struct net_end *producer = connect_to(&cluster, leader);
    struct net_end *worker = connect_to(&cluster, is_at_leader ? leader : (leader + 1) % NODES);
    for (int slot = 0; slot < NODES; slot++)
        costs.flushes -= counters[slot].costs[COST_FLUSH];
    costs.ns -= timeline_now_ns(cluster.timeline);
    for (int job = 0; job < JOBS; job++) {
        if (job % 2 == 0)
            say(worker, pop);
        run_for(&cluster, MS / 2);
        say(producer, push);
        await_lines(&cluster, producer, 1);
        if (job % 2 != 0)
            say(worker, pop);
        await_lines(&cluster, worker, 5);
    }
    costs.ns += timeline_now_ns(cluster.timeline);
    run_for(&cluster, MS);
    for (int slot = 0; slot < NODES; slot++)
        costs.flushes += counters[slot].costs[COST_FLUSH];
    end(&cluster);
    return costs;
}

static bool holding_is_free(bool is_at_leader)
{
    const struct job_costs plain = measure_jobs(false, is_at_leader);
    const struct job_costs held = measure_jobs(true, is_at_leader);
    const bool is_over = held.flushes > plain.flushes || 100 * held.ns > 101 * plain.ns;

    printf("%-5s %d jobs at %s: %" PRIu64 " flushes in %" PRIu64 " us; at least once: %" PRIu64
           " in %" PRIu64 " us\n",
           is_over ? "OVER" : "", JOBS, is_at_leader ? "the leader" : "a follower", plain.flushes,
           plain.ns / 1000, held.flushes, held.ns / 1000);
    return !is_over;
}

/* -- The table ----------------------------------------------------------------------------------- */

static void measure(struct table *table, int pipelines)
{
    static struct cluster cluster;

    start(&cluster);
    int leader = find_leader(&cluster);
    run_for(&cluster, 1000 * MS);
    cluster.text = connect_to(&cluster, leader);
    cluster.resp = connect_to(&cluster, leader);
    ask_all(&cluster, pipelines, 1);
    ask_all(&cluster, pipelines, 16);
    for (int column = LEADER_1; column < COLUMN_COUNT; column += 2) {
        uint64_t before[NODES][COST_COUNT], after[COST_COUNT];
        for (int slot = 0; slot < NODES; slot++)
            read_costs(slot, before[slot]);
        ask_all(&cluster, pipelines, column == LEADER_1 ? 1 : 16);
        for (int slot = 0; slot < NODES; slot++) {
            read_costs(slot, after);
            for (int cost = 0; cost < COST_COUNT; cost++)
                table->cells[cost][column + (slot != leader)] += after[cost] - before[slot][cost];
        }
    }
    end(&cluster);
}

static const char head[] =
    "# What 1,024 pipelines of 1 and of 16 requests cost three nodes, as costs.c counts it: "
    "budgets.\n"
    "# The test sim_costs fails if one is exceeded by more than 2 %. Indented lines but \"flush\" "
    "have\n"
    "# none, and tell where the system calls come from. After a change that is worth its costs:\n"
    "#     ninja -C build budgets\n"
    "#\n"
    "#                         depth 1                 depth 16\n"
    "#                   leader   followers      leader   followers\n";

static void write_table(const char *path, const struct table *table)
{
    FILE *file = fopen(path, "w");

    if (file == NULL)
        give_up("cannot write the file of the budgets");
    fputs(head, file);
    for (int cost = 0; cost < COST_COUNT; cost++) {
        fprintf(file, "%-14s", cost_names[cost]);
        for (int column = 0; column < COLUMN_COUNT; column++)
            fprintf(file, "%12" PRIu64, table->cells[cost][column]);
        fputc('\n', file);
    }
    if (fclose(file) != 0)
        give_up("cannot write the file of the budgets");
}

static void read_table(const char *path, struct table *table)
{
    FILE *file = fopen(path, "r");
    char line[256];
    int cost = 0;

    if (file == NULL)
        give_up("cannot read the file of the budgets");
    while (cost < COST_COUNT && fgets(line, sizeof line, file) != NULL) {
        uint64_t *cells = table->cells[cost];
        size_t size = strlen(cost_names[cost]);
        if (line[0] == '#')
            continue;
        if (strncmp(line, cost_names[cost], size) != 0 ||
            sscanf(line + size, "%" SCNu64 "%" SCNu64 "%" SCNu64 "%" SCNu64, &cells[0], &cells[1],
                   &cells[2], &cells[3]) != COLUMN_COUNT)
            break;
        cost++;
    }
    (void)fclose(file);
    if (cost < COST_COUNT)
        give_up("the file of the budgets is not as this program writes it");
}

/* Prints all that has changed; whether no budget is exceeded. */
static bool compare(const struct table *budgets, const struct table *now)
{
    bool is_kept = true;

    for (int column = 0; column < COLUMN_COUNT; column++) {
        for (int cost = 0; cost < COST_COUNT; cost++) {
            uint64_t budget = budgets->cells[cost][column], count = now->cells[cost][column];
            bool is_over = has_budget(cost) && 100 * count > (100 + OVER_PERCENT) * budget;
            if (count == budget)
                continue;
            printf("%-5s %-20s %-14s %10" PRIu64 " -> %" PRIu64, is_over ? "OVER" : "",
                   column_names[column], cost_names[cost], budget, count);
            if (budget > 0)
                printf(" (%+.1f %%)", 100.0 * ((double)count / (double)budget - 1));
            putchar('\n');
            is_kept = is_kept && !is_over;
        }
    }
    return is_kept;
}

int main(int argc, char **argv)
{
    static struct table budgets, now;
    bool writes = argc == 3 && strcmp(argv[2], "--write") == 0;
    bool runs = argc == 3 && strcmp(argv[1], "--run") == 0;

    if (argc != 2 && !writes && !runs)
        give_up("usage: costs FILE [--write], or costs --run N");
    measure(&now, runs ? atoi(argv[2]) : PIPELINES_OF_A_KIND);
    if (runs)
        return EXIT_SUCCESS;
    if (writes) {
        write_table(argv[1], &now);
        return EXIT_SUCCESS;
    }
    if (!holding_is_free(true) || !holding_is_free(false))
        return EXIT_FAILURE;
    read_table(argv[1], &budgets);
    if (compare(&budgets, &now))
        return EXIT_SUCCESS;
    printf("If that is worth it: `ninja -C build budgets` writes new budgets.\n");
    return EXIT_FAILURE;
}
