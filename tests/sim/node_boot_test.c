/* Real nodes on simulated machines: what they tell their users, and how much they do in a turn. */
#include <check.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/node/requests/forward/step_down.h"
#include "tests/sim/machine/node_process.h"
#include "tests/sim/machine/os_sim.h"

#define NODES_MAX 5
#define MS UINT64_C(1000000)
#define S (1000 * MS)
#define CLIENT_PORT 9000
#define LOG_PORT 8000
#define ADMIN_PORT 7000

struct world {
    struct timeline *timeline;
    struct trace *trace;
    struct links links;
    struct net *net;
    struct config config;
    struct machine machines[NODES_MAX];
    int count;
    int exits, crashes;
    int exit_code;
    char last_line[512];
    char said[1 << 18]; /* all lines since it was emptied */
};

static void on_exited(void *context, struct machine *machine, int exit_code)
{
    struct world *world = context;
    (void)machine;
    world->exits++;
    world->exit_code = exit_code;
}

static void on_crashed(void *context, struct machine *machine)
{
    struct world *world = context;
    world->crashes++;
    machine_crash(machine, machine->crash_cuts_power, DISK_TEAR_BYTES);
}

static void on_said(void *context, struct machine *machine, const char *line, size_t size)
{
    struct world *world = context;
    (void)machine;
    (void)snprintf(world->last_line, sizeof world->last_line, "%.*s", (int)size, line);
    size_t used = strlen(world->said);
    (void)snprintf(world->said + used, sizeof world->said - used, "%.*s", (int)size, line);
}

/* What the service manager is told stands between the lines of the log. */
static void on_notified(void *context, struct machine *machine, const char *lines)
{
    on_said(context, machine, lines, strlen(lines));
}

static void fill_config(struct config *config, int count)
{
    *config = (struct config){
        .path = "data",
        .cluster = "sim",
        .server_count = count,
        .heartbeat_ms = 50,
        .election_ms_min = 150,
        .election_ms_max = 300,
        .flush = CONFIG_FLUSH_AIO,
        .log_level = LOGGER_INFO,
        .limits = { .value_bytes = 4096,
                    .key_bytes = 1024,
                    .clients = 50,
                    .pipeline = 100,
                    .output_bytes = 1 << 20,
                    .client_memory_bytes = 16 << 20,
                    .request_timeout_ms = 10000,
                    .script_ms = 60000,
                    .uncommitted_bytes = 1 << 20,
                    .batch_bytes = 64 << 10,
                    .store_bytes = 16 << 20,
                    .changes_bytes = 1 << 20,
                    .log_cache_bytes = 1 << 20,
                    .peer_window_bytes = 1 << 20,
                    .segment_bytes = 256 << 10 },
    };
    for (int i = 0; i < count; i++) {
        struct config_server *server = &config->servers[i];
        server->id = (uint32_t)i + 1;
        (void)snprintf(server->host, sizeof server->host, OS_SIM_HOST_FORMAT, i);
        server->client_port = CLIENT_PORT;
        server->log_port = LOG_PORT;
        server->admin_port = ADMIN_PORT;
        (void)snprintf(server->admin_listen, sizeof server->admin_listen, OS_SIM_HOST_FORMAT, i);
    }
}

static void init_machine(struct world *world, int slot, uint64_t seed)
{
    struct machine *machine = &world->machines[slot];
    *machine = (struct machine){
        .slot = slot,
        .id = (uint32_t)slot + 1,
        .config = &world->config,
        .type = &node_process,
        .timeline = world->timeline,
        .trace = world->trace,
        .links = &world->links,
        .net = world->net,
        .disk = disk_new(world->trace, slot),
        .random = random_stream(seed, 100 + (uint64_t)slot),
        .clock = { .rate_per_mille = 1000,
                   .offset_ns = (UINT64_C(1) << 31) * MS - 700 * MS * (uint64_t)slot },
        .costs = { .call_ns = 500,
                   .flush_min_ns = 200000,
                   .flush_max_ns = 2000000,
                   .turn_ns = 2000 },
        .events = { .context = world,
                    .exited = on_exited,
                    .crashed = on_crashed,
                    .said = on_said,
                    .notified = on_notified },
    };
    ck_assert_int_eq(disk_mkdir(machine->disk, "data"), 0);
    ck_assert_int_eq(disk_sync_dir(machine->disk, "."), 0);
}

static struct world *world_new(int count, uint64_t seed)
{
    struct world *world = calloc(1, sizeof *world);
    ck_assert_ptr_nonnull(world);
    world->timeline = timeline_new(seed);
    world->trace = trace_new(world->timeline, getenv("SIM_PRINT") != NULL);
    links_init(&world->links);
    world->net = net_new(world->timeline, &world->links, world->trace, seed);
    net_set_window(world->net, 4096, 65536);
    net_set_pieces(world->net, 2000);
    world->count = count;
    fill_config(&world->config, count);
    for (int slot = 0; slot < count; slot++)
        init_machine(world, slot, seed);
    return world;
}

static void world_free(struct world *world)
{
    for (int slot = 0; slot < world->count; slot++) {
        machine_crash(&world->machines[slot], false, DISK_TEAR_NOTHING);
        disk_free(world->machines[slot].disk);
    }
    net_free(world->net);
    trace_free(world->trace);
    timeline_free(world->timeline);
    free(world);
}

static void run_for(struct world *world, uint64_t ns)
{
    uint64_t until = timeline_now_ns(world->timeline) + ns;
    while (timeline_step(world->timeline, until))
        ;
}

static const struct raft *raft_of(const struct world *world, int slot)
{
    const struct machine *machine = &world->machines[slot];
    return machine->process == NULL ? NULL : machine->type->raft(machine->process);
}

/* The slot of the one leader of the newest term, or -1. */
static int leader_of(const struct world *world)
{
    int leader = -1;
    uint64_t term = 0;
    for (int slot = 0; slot < world->count; slot++) {
        const struct raft *raft = raft_of(world, slot);
        if (raft != NULL && raft->role == RAFT_LEADER && raft->term > term) {
            term = raft->term;
            leader = slot;
        }
    }
    return leader;
}

static int wait_for_leader(struct world *world)
{
    for (int i = 0; i < 100 && leader_of(world) < 0; i++)
        run_for(world, 100 * MS);
    run_for(world, 500 * MS); /* everybody has heard of it */
    return leader_of(world);
}

static void start_all(struct world *world)
{
    for (int slot = 0; slot < world->count; slot++)
        ck_assert_msg(machine_start(&world->machines[slot]), "slot %d: %s", slot, world->last_line);
}

/* -- A client ------------------------------------------------------------------------------------ */

static void look_later(void *owner, struct net_end *end)
{
    (void)owner, (void)end;
}

static struct net_end *connect_to(struct world *world, int slot, uint16_t port)
{
    struct net_end *end = net_connect(world->net, LINKS_CLIENTS, slot, port, look_later, NULL);
    for (int i = 0; i < 100 && net_state(end) == NET_CONNECTING; i++)
        run_for(world, MS);
    ck_assert_int_eq(net_state(end), NET_OPEN);
    return end;
}

static struct net_end *client_connect(struct world *world, int slot)
{
    return connect_to(world, slot, CLIENT_PORT);
}

static void client_send(struct net_end *end, const char *text)
{
    struct iovec part = { .iov_base = (void *)(uintptr_t)text, .iov_len = strlen(text) };
    ck_assert_int_eq(net_sendv(end, &part, 1), (ptrdiff_t)part.iov_len);
}

/* What comes in up to the end of `line_count` lines. */
static void client_read(struct world *world, struct net_end *end, char *text, size_t size,
                        int line_count)
{
    size_t have = 0;
    for (int i = 0; i < 5000; i++) {
        ptrdiff_t count = net_recv(end, text + have, size - 1 - have);
        if (count > 0)
            have += (size_t)count;
        text[have] = '\0';
        int lines = 0;
        for (const char *at = text; (at = strchr(at, '\n')) != NULL; at++)
            lines++;
        if (lines >= line_count)
            return;
        run_for(world, MS);
    }
    ck_abort_msg("after 5 s: \"%s\"", text);
}

static void ask(struct world *world, struct net_end *end, const char *request, const char *expected)
{
    char text[512];
    client_send(end, request);
    int lines = 0;
    for (const char *at = expected; (at = strchr(at, '\n')) != NULL; at++)
        lines++;
    client_read(world, end, text, sizeof text, lines);
    ck_assert_str_eq(text, expected);
}

/* -- Tests --------------------------------------------------------------------------------------- */

static const int counts[] = { 1, 3, 5 };

START_TEST(a_node_that_is_asked_to_stop_gives_everything_back)
{
    struct world *world = world_new(counts[_i], 8);
    start_all(world);
    int leader = wait_for_leader(world);
    struct net_end *end = client_connect(world, leader);
    ask(world, end, "set a 0 1\r\nx\r\n", "OK 1\r\n");
    machine_signal(&world->machines[leader], SIGTERM);
    run_for(world, 5 * S);
    ck_assert_ptr_nonnull(strstr(world->said, "STOPPING=1"));
    ck_assert_int_eq(world->exits, 1); /* and nothing leaked: machine.c checks it */
    ck_assert_int_eq(world->exit_code, 0);
    ck_assert(world->machines[leader].process == NULL);
    ck_assert(world->count == 1 || leader_of(world) >= 0);
    world_free(world);
}
END_TEST

/* A disk whose flushes hang: the leader goes on talking, and when the hang is over the write is there. */
START_TEST(a_hung_flush_ends_with_the_hang)
{
    struct world *world = world_new(1, 13);
    start_all(world);
    struct net_end *end = client_connect(world, wait_for_leader(world));
    world->machines[0].flush_hangs = true;
    client_send(end, "set a 0 1\r\nx\r\n");
    run_for(world, S);
    ck_assert_uint_eq(net_readable(end), 0);
    world->machines[0].flush_hangs = false;
    char text[64];
    client_read(world, end, text, sizeof text, 1);
    ck_assert_str_eq(text, "OK 1\r\n");
    world_free(world);
}
END_TEST

/* It still leads: what its clients have to look at is the disk. */
START_TEST(a_stalled_disk_is_named_to_those_who_wait_for_it)
{
    struct world *world = world_new(1, 21);
    start_all(world);
    struct net_end *end = client_connect(world, wait_for_leader(world));
    world->machines[0].flush_hangs = true;
    ask(world, end, "set a 0 1\r\nx\r\n",
        "ERR_TIMEOUT nothing commits: the disks of a majority are full or not responding: this may "
        "or may not take effect\r\n");
    ask(world, end, "set a 0 1\r\nx\r\n",
        "ERR_BUSY nothing commits: the disks of a majority are not responding\r\n");
    ck_assert_int_eq(leader_of(world), 0);
    world_free(world);
}
END_TEST

/* What a probe is told, by a connection of its own. */
static void expect_probe(struct world *world, int slot, const char *path, const char *expected)
{
    char request[64], text[2048] = "";
    size_t have = 0;
    struct net_end *end = connect_to(world, slot, ADMIN_PORT);

    (void)snprintf(request, sizeof request, "GET %s HTTP/1.0\n\n", path);
    client_send(end, request);
    for (int i = 0; i < 2000 && strstr(text, expected) == NULL; i++) {
        ptrdiff_t count = net_recv(end, text + have, sizeof text - 1 - have);
        have += count > 0 ? (size_t)count : 0;
        text[have] = '\0';
        run_for(world, MS);
    }
    net_close(end);
    ck_assert_msg(strstr(text, expected) != NULL, "%s: not '%s' but: %s", path, expected, text);
}

/* To start it anew would help with a disk that hangs for good, and with nothing else. */
START_TEST(probes_tell_what_a_restart_would_mend)
{
    struct world *world = world_new(3, 19);
    start_all(world);
    int leader = wait_for_leader(world), other = (leader + 1) % 3;
    for (int slot = 0; slot < 3; slot++) {
        expect_probe(world, slot, "/livez", "200 OK");
        expect_probe(world, slot, "/readyz", "200 OK");
        expect_probe(world, slot, "/leader", slot == leader ? "200 OK" : "503 ");
    }
    world->machines[other].flush_hangs = true;
    struct net_end *end = client_connect(world, leader);
    ask(world, end, "set a 0 1\r\nx\r\n", "OK 1\r\n");
    run_for(world, 50 * S);
    expect_probe(world, other, "/livez", "200 OK");
    run_for(world, 15 * S);
    expect_probe(world, other, "/livez", "the disk has not finished a flush for 6");
    expect_probe(world, other, "/readyz", "200 OK");
    world->machines[other].flush_hangs = false;
    run_for(world, S);
    expect_probe(world, other, "/livez", "200 OK");

    for (int slot = 0; slot < 3; slot++)
        if (slot != other)
            machine_crash(&world->machines[slot], false, DISK_TEAR_NOTHING);
    run_for(world, 65 * S);
    expect_probe(world, other, "/livez", "200 OK");
    expect_probe(world, other, "/readyz", "503 Service Unavailable");
    world_free(world);
}
END_TEST

START_TEST(a_failed_flush_ends_the_node)
{
    struct world *world = world_new(1, 14);
    start_all(world);
    struct net_end *end = client_connect(world, wait_for_leader(world));
    world->machines[0].flush_fails = 1;
    client_send(end, "set a 0 1\r\nx\r\n");
    run_for(world, S);
    ck_assert_int_eq(world->exits, 1);
    ck_assert_int_eq(world->exit_code, 1);
    ck_assert_msg(net_readable(end) == 0 || net_hung_up(end), "an answer after a failed flush");
    world_free(world);
}
END_TEST

/* Writes of 4,000 bytes, a hundred at a time. */
static void fill_log(struct world *world, struct net_end *end, int hundreds)
{
    static char request[100 * 4100], value[4001], text[100 * 32];
    memset(value, 'v', sizeof value - 1);
    for (int hundred = 0; hundred < hundreds; hundred++) {
        size_t size = 0;
        for (int i = 0; i < 100; i++)
            size += (size_t)snprintf(request + size, sizeof request - size,
                                     "set k%d 0 4000\r\n%s\r\n", i, value);
        for (size_t sent = 0; sent < size; run_for(world, MS)) {
            struct iovec part = { .iov_base = request + sent, .iov_len = size - sent };
            ptrdiff_t count = net_sendv(end, &part, 1);
            sent += count > 0 ? (size_t)count : 0;
        }
        client_read(world, end, text, sizeof text, 100);
    }
}

static uint64_t status_of(struct world *world, int slot, const char *name)
{
    char text[8192], line[64];
    size_t have = 0;
    struct net_end *end = client_connect(world, slot);

    client_send(end, "status\r\n");
    (void)snprintf(line, sizeof line, "\nSTAT %s ", name);
    for (int i = 0; i < 1000; i++) {
        ptrdiff_t count = net_recv(end, text + have, sizeof text - 1 - have);
        have += count > 0 ? (size_t)count : 0;
        text[have] = '\0';
        const char *found = strstr(text, line);
        if (found != NULL && strchr(found + 1, '\n') != NULL) {
            net_close(end);
            return strtoull(found + strlen(line), NULL, 10);
        }
        run_for(world, MS);
    }
    ck_abort_msg("no '%s' in: %s", name, text);
}

static uint64_t status_number(struct world *world, const char *name)
{
    return status_of(world, 0, name);
}

static void expect_in_order(const char *text, const char *const *parts, int count)
{
    const char *at = text;
    for (int i = 0; i < count; i++) {
        const char *found = strstr(at, parts[i]);
        ck_assert_msg(found != NULL, "expected '%s' in: %.2000s", parts[i], at);
        at = found;
    }
}

/* Where each system call takes long, a start does too. */
START_TEST(a_long_start_says_how_far_it_is)
{
    static const char *const steps[] = { "reading the data directory", "listens",
                                         "applying the log", "serves" };
    struct world *world = world_new(1, 15);
    world->config.limits.snapshot_log_bytes = 1 << 30;
    start_all(world);
    struct net_end *end = client_connect(world, wait_for_leader(world));
    fill_log(world, end, 25);
    net_close(end);
    machine_crash(&world->machines[0], false, DISK_TEAR_NOTHING);

    world->said[0] = '\0';
    world->machines[0].costs.call_ns = 200 * MS;
    start_all(world);
    run_for(world, 400 * S);
    expect_in_order(world->said, steps, 4);
    world_free(world);
}
END_TEST

START_TEST(there_are_no_two_snapshots_at_once)
{
    struct world *world = world_new(1, 18);
    char text[64];
    world->config.limits.snapshot_log_bytes = 1 << 30; /* none but those that are asked for */
    start_all(world);
    struct net_end *end = client_connect(world, wait_for_leader(world));
    fill_log(world, end, 1);
    world->machines[0].flush_slowness = 1000;
    client_send(end, "snapshot\r\n");
    client_read(world, end, text, sizeof text, 1);
    ck_assert_msg(strncmp(text, "OK ", 3) == 0, "%s", text);
    ask(world, end, "snapshot\r\n", "ERR_BUSY a snapshot is under way\r\n");
    run_for(world, 20 * S);
    ck_assert_uint_eq(status_number(world, "snapshots_saved"), 1);
    world_free(world);
}
END_TEST

/* On a fast machine a turn applies 4 MiB. On this one a sixteenth, and the entry with which that is full: up to
 * 400 kB. */
START_TEST(where_time_is_short_a_turn_applies_a_part)
{
    const uint64_t limit = 3 << 18;
    struct world *world = world_new(1, 15);
    world->config.limits.snapshot_log_bytes = 1 << 30;
    start_all(world);
    struct net_end *end = client_connect(world, wait_for_leader(world));
    fill_log(world, end, 25);
    net_close(end);
    machine_crash(&world->machines[0], false, DISK_TEAR_NOTHING);

    world->machines[0].costs.call_ns = 20 * MS;
    start_all(world);
    run_for(world, 40 * S);
    world->machines[0].costs.call_ns = 500;
    uint64_t most = status_number(world, "apply_bytes_max");
    ck_assert_uint_gt(most, limit / 8); /* there was a backlog */
    ck_assert_uint_lt(most, limit);
    world_free(world);
}
END_TEST

/* Many clients have written much at once: neither the leader nor a follower takes it for the work of one turn. */
START_TEST(no_turn_applies_more_than_its_share)
{
    enum { CLIENTS = 40, WRITES = 100 };
    struct world *world = world_new(_i, 19);
    struct net_end *ends[CLIENTS];
    char request[WRITES * 32], answers[WRITES * 16];
    world->config.limits.batch_bytes = 1 << 20;
    world->config.limits.segment_bytes = 4 << 20;
    start_all(world);
    int leader = wait_for_leader(world);
    for (int i = 0; i < CLIENTS; i++)
        ends[i] = client_connect(world, leader);
    for (int i = 0; i < CLIENTS; i++) {
        size_t size = 0;
        for (int write = 0; write < WRITES; write++)
            size += (size_t)snprintf(request + size, sizeof request - size,
                                     "set k%d-%d 0 1\r\nv\r\n", i, write);
        client_send(ends[i], request);
    }
    for (int i = 0; i < CLIENTS; i++)
        client_read(world, ends[i], answers, sizeof answers, WRITES);
    run_for(world, S);
    for (int slot = 0; slot < world->count; slot++) {
        ck_assert_uint_eq(status_of(world, slot, "keys"), CLIENTS * WRITES);
        uint64_t most = status_of(world, slot, "apply_commands_max");
        ck_assert_uint_gt(most, 256);  /* there was more than a share */
        ck_assert_uint_le(most, 1025); /* an entry counts too */
    }
    world_free(world);
}
END_TEST

/* 40 clients have up to 200 writes under way each, so that there is always a full entry that is not applied yet; and one
 * wants to run a script. */
START_TEST(a_script_is_run_while_all_entries_are_full)
{
    enum { CLIENTS = 40, WRITES = 100, STEPS = 20000, BEGIN = 5000 };
    struct world *world = world_new(3, 21);
    struct net_end *ends[CLIENTS];
    char request[WRITES * 32], answers[WRITES * 16];
    int lines[CLIENTS] = { 0 }, step = 0;
    world->config.limits.batch_bytes = 1 << 20;
    world->config.limits.segment_bytes = 4 << 20;
    start_all(world);
    int leader = wait_for_leader(world);
    size_t size = 0;
    for (int write = 0; write < WRITES; write++)
        size +=
            (size_t)snprintf(request + size, sizeof request - size, "set k%d 0 1\r\nv\r\n", write);
    struct net_end *script = client_connect(world, leader);
    for (int i = 0; i < CLIENTS; i++) {
        ends[i] = client_connect(world, leader);
        client_send(ends[i], request);
        client_send(ends[i], request);
    }
    while (net_recv(script, answers, sizeof answers) <= 0 && step++ < STEPS) {
        if (step == BEGIN)
            client_send(script, "*3\r\n$4\r\nEVAL\r\n$8\r\nreturn 1\r\n$1\r\n0\r\n");
        run_for(world, MS / 100);
        for (int i = 0; i < CLIENTS; i++) {
            ptrdiff_t count = net_recv(ends[i], answers, sizeof answers);
            for (ptrdiff_t at = 0; at < count; at++)
                lines[i] += answers[at] == '\n';
            if (lines[i] >= WRITES) {
                lines[i] -= WRITES;
                client_send(ends[i], request);
            }
        }
    }
    ck_assert_int_lt(step, STEPS);
    ck_assert_uint_gt(status_of(world, leader, "commands"),
                      512 * status_of(world, leader, "batches"));
    /* In order: the interpreter's libraries take memory by themselves, and only its end gives it back. */
    machine_signal(&world->machines[leader], SIGTERM);
    run_for(world, 6 * S);
    world_free(world);
}
END_TEST

struct crowd {
    int clients, nodes;
    bool by_follower, takes; /* they wait for elements, which are always there */
    uint64_t share_min;      /* of commands in a batch */
    int answers_min;         /* to each client */
};

/* The clients write for 200 ms, each again once it is answered. Returns how many answers came. */
static int write_in_a_loop(struct world *world, int node, const struct crowd *crowd)
{
    const char *request = crowd->takes
                              ? "*4\r\n$10\r\nBRPOPLPUSH\r\n$1\r\nl\r\n$1\r\nl\r\n$1\r\n0\r\n"
                              : "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n";
    struct net_end *ends[20];
    char answer[64];
    int answers = 0;

    for (int i = 0; i < crowd->clients; i++) {
        ends[i] = client_connect(world, node);
        client_send(ends[i], request);
    }
    for (int step = 0; step < 20000; step++) {
        run_for(world, MS / 100);
        for (int i = 0; i < crowd->clients; i++)
            if (net_recv(ends[i], answer, sizeof answer) > 0) {
                answers++;
                client_send(ends[i], request);
            }
    }
    return answers;
}

static const struct crowd crowds[] = {
    { 1, 1, false, false, 1, 480 },   { 1, 3, false, false, 1, 400 },
    { 2, 3, false, false, 2, 380 },   { 20, 1, false, false, 15, 340 },
    { 20, 3, false, false, 15, 300 }, { 1, 3, true, false, 1, 300 },
    { 20, 3, true, false, 15, 250 },  { 20, 3, false, true, 12, 280 },
};

/* A flush takes 300 us, whatever is in it. Alone or not, each client is answered after little more than that. */
START_TEST(those_who_write_together_share_a_flush)
{
    const struct crowd *crowd = &crowds[_i];
    struct world *world = world_new(crowd->nodes, 17);
    for (int from = 0; from < LINKS_MACHINES_MAX; from++)
        for (int to = 0; to < LINKS_MACHINES_MAX; to++)
            world->links.of[from][to] =
                (struct link){ .delay_min_ns = 20000, .delay_max_ns = 50000 };
    for (int slot = 0; slot < world->count; slot++)
        world->machines[slot].costs.flush_min_ns = world->machines[slot].costs.flush_max_ns =
            300000;
    start_all(world);
    int leader = wait_for_leader(world);
    struct net_end *end = client_connect(world, leader);
    client_send(end, "*4\r\n$5\r\nLPUSH\r\n$1\r\nl\r\n$1\r\na\r\n$1\r\nb\r\n");
    run_for(world, 10 * MS);
    const uint64_t commands = status_of(world, leader, "commands");
    const uint64_t batches = status_of(world, leader, "batches");
    int asked = crowd->by_follower ? (leader + 1) % crowd->nodes : leader;
    int answers = write_in_a_loop(world, asked, crowd);
    const uint64_t done = status_of(world, leader, "commands") - commands;
    const uint64_t used = status_of(world, leader, "batches") - batches;
    ck_assert_uint_ge((done + used / 10) / used, crowd->share_min);
    ck_assert_int_ge(answers / crowd->clients, crowd->answers_min);
    world_free(world);
}
END_TEST

START_TEST(a_node_does_not_say_that_it_serves_while_nobody_leads)
{
    struct world *world = world_new(3, 16);
    ck_assert(machine_start(&world->machines[0]));
    run_for(world, 5 * S);
    ck_assert_ptr_nonnull(strstr(world->said, "listens"));
    ck_assert_ptr_null(strstr(world->said, "serves"));
    ck_assert(machine_start(&world->machines[1]));
    wait_for_leader(world);
    ck_assert_ptr_nonnull(strstr(world->said, "node=1 msg=\"serves\""));
    ck_assert_ptr_nonnull(strstr(world->said, "node=2 msg=\"serves\""));
    world_free(world);
}
END_TEST

static int count_lines(const char *text, const char *part)
{
    int count = 0;
    for (const char *at = text; (at = strstr(at, part)) != NULL; at++)
        count++;
    return count;
}

/* One line when it begins, one with its length when it ends. */
START_TEST(the_log_tells_how_long_each_trouble_lasted)
{
    static const char *const late[] = { "loop is late\" late_ms=1",
                                        "loop is on time again\" lasted_ms=1" };
    static const char *const slow[] = { "disk is slow", "disk is fast again\" lasted_ms=3" };
    static const char *const gone[] = { "peer down", "peer up", " away_ms=3" };
    struct world *world = world_new(3, 20);
    start_all(world);
    int leader = wait_for_leader(world), one = (leader + 1) % 3, other = (leader + 2) % 3;

    world->said[0] = '\0';
    machine_pause(&world->machines[one]);
    run_for(world, 2 * S);
    machine_resume(&world->machines[one]);
    run_for(world, 13 * S);
    expect_in_order(world->said, late, 2);
    ck_assert_int_eq(count_lines(world->said, "loop is"), 2);

    world->said[0] = '\0';
    world->machines[one].flush_hangs = true;
    struct net_end *end = client_connect(world, leader_of(world));
    ask(world, end, "set a 0 1\r\nx\r\n", "OK 1\r\n");
    run_for(world, 3500 * MS);
    world->machines[one].flush_hangs = false;
    run_for(world, 40 * S); /* nothing is written */
    expect_in_order(world->said, slow, 2);
    ck_assert_int_eq(count_lines(world->said, "disk is"), 2);

    world->said[0] = '\0';
    machine_crash(&world->machines[other], false, DISK_TEAR_NOTHING);
    run_for(world, 3 * S);
    ck_assert(machine_start(&world->machines[other]));
    run_for(world, S);
    expect_in_order(world->said, gone, 3);
    world_free(world);
}
END_TEST

#define WIDE (1u << 20) /* 35 MB/s over 30 ms */
#define THIN (16u << 10)

/* Node `away` was away while much was written, and now it is back, 30 ms from the others, on links that
 * carry `window` bytes at a time. */
static struct world *one_comes_back(size_t window, int *leader, int *away, struct net_end **end)
{
    struct world *world = world_new(3, 17);
    start_all(world);
    *leader = wait_for_leader(world);
    *away = (*leader + 1) % 3;
    *end = client_connect(world, *leader);
    machine_crash(&world->machines[*away], false, DISK_TEAR_NOTHING);
    fill_log(world, *end, 10);
    for (int slot = 0; slot < 3; slot++) {
        struct link *link = &world->links.of[*away][slot];
        link->delay_min_ns = link->delay_max_ns = 30 * MS;
    }
    net_links_changed(world->net);
    net_set_window(world->net, window, window);
    world->said[0] = '\0';
    ck_assert(machine_start(&world->machines[*away]));
    return world;
}

/* Snapshots come one after the other, and each time the log before the newest goes: all but what a follower
 * wants who is catching up. If the first one takes long, that may be too much, but not twice. */
START_TEST(a_follower_that_was_away_is_not_sent_one_snapshot_after_the_other)
{
    static const char *const steps[] = { "snapshot installed", "serves" };
    struct net_end *end;
    int leader, away;
    struct world *world = one_comes_back(WIDE, &leader, &away, &end);
    for (int i = 0; i < 30; i++) {
        fill_log(world, end, 1);
        run_for(world, 300 * MS);
    }
    expect_in_order(world->said, steps, 2);
    ck_assert_int_eq(count_lines(world->said, "serves"), 1);
    ck_assert_int_ge(count_lines(world->said, "snapshot sent"), 1);
    ck_assert_int_le(count_lines(world->said, "snapshot sent"), 2);
    ck_assert_uint_ge(raft_of(world, away)->commit_index + 10,
                      raft_of(world, leader)->commit_index);
    world_free(world);
}
END_TEST

/* More is written than its link can carry. When that ends, whatever it was sent last is too old. */
START_TEST(a_follower_that_could_not_keep_up_does_so_in_the_end)
{
    struct net_end *end;
    int leader, away;
    struct world *world = one_comes_back(THIN, &leader, &away, &end);
    fill_log(world, end, 60);
    ck_assert_uint_lt(raft_of(world, away)->commit_index + 10,
                      raft_of(world, leader)->commit_index);
    run_for(world, 10 * S);
    ck_assert_uint_eq(raft_of(world, away)->commit_index, raft_of(world, leader)->commit_index);
    world_free(world);
}
END_TEST

/* One descriptor more each time. What cannot be opened is not therefore damaged: the only voter would have
 * nowhere to get it from. */
START_TEST(a_start_without_descriptors_gives_up_nothing)
{
    struct world *world = world_new(1, 18);
    struct machine *machine = &world->machines[0];
    start_all(world);
    struct net_end *end = client_connect(world, wait_for_leader(world));
    fill_log(world, end, 10);
    net_close(end);
    ck_assert_ptr_nonnull(strstr(world->said, "snapshot saved"));
    machine_crash(machine, false, DISK_TEAR_NOTHING);

    int limit = 3;
    for (; limit < 50 && machine->process == NULL; limit++) {
        machine->descriptor_limit = limit;
        world->said[0] = '\0';
        (void)machine_start(machine);
        ck_assert_msg(strstr(world->said, "damaged") == NULL, "%d: %.2000s", limit, world->said);
        ck_assert_int_eq(world->exit_code, 1); /* a restart may help */
    }
    ck_assert_int_eq(world->exits, limit - 4);
    ck_assert_int_ge(world->exits, 5);
    machine->descriptor_limit = 0;
    end = client_connect(world, wait_for_leader(world));
    ask(world, end, "set k99 0 1\r\nx\r\n", "OK 1001\r\n");
    struct kv_stats stats;
    kv_stats(machine->type->kv(machine->process), &stats);
    ck_assert_uint_eq(stats.keys, 100);
    world_free(world);
}
END_TEST

/* -- The service manager ------------------------------------------------------------------------- */

/* A snapshot takes longer on this link than a node waits where nothing moves. */
START_TEST(a_start_is_over_when_the_node_has_caught_up)
{
    static const char *const steps[] = { "EXTEND_TIMEOUT_USEC", "snapshot installed", "READY=1",
                                         "STATUS=follower of node " };
    struct net_end *end;
    int leader, away;
    struct world *world = one_comes_back(1 << 10, &leader, &away, &end);
    run_for(world, 4 * S);
    ck_assert_ptr_null(strstr(world->said, "READY=1"));
    run_for(world, 30 * S);
    expect_in_order(world->said, steps, 4);
    ck_assert_int_eq(count_lines(world->said, "READY=1"), 1);
    world_free(world);
}
END_TEST

START_TEST(a_start_is_over_when_only_others_can_help)
{
    struct world *world = world_new(3, 19);
    ck_assert(machine_start(&world->machines[0]));
    run_for(world, 2900 * MS); /* ten election timeouts are 3 s */
    ck_assert_ptr_null(strstr(world->said, "READY=1"));
    run_for(world, 1200 * MS);
    ck_assert_ptr_nonnull(strstr(world->said, "READY=1"));
    ck_assert_ptr_nonnull(strstr(world->said, "STATUS=no leader is known: a majority"));
    ck_assert(machine_start(&world->machines[1]));
    wait_for_leader(world);
    run_for(world, S);
    ck_assert_ptr_nonnull(strstr(world->said, "STATUS=leader in term "));
    world_free(world);
}
END_TEST

/* The manager waits for 60 s. */
START_TEST(a_watchdog_is_fed_while_the_disk_works)
{
    struct world *world = world_new(1, 20);
    start_all(world);
    struct net_end *end = client_connect(world, wait_for_leader(world));
    run_for(world, 300 * S);
    ck_assert_int_ge(count_lines(world->said, "WATCHDOG=1"), 10);
    world->machines[0].flush_hangs = true;
    client_send(end, "set a 0 1\r\nx\r\n");
    run_for(world, 59 * S);
    world->said[0] = '\0';
    run_for(world, 100 * S);
    ck_assert_int_le(count_lines(world->said, "WATCHDOG=1"), 1);
    world->said[0] = '\0';
    run_for(world, 100 * S);
    ck_assert_int_eq(count_lines(world->said, "WATCHDOG=1"), 0);
    world->machines[0].flush_hangs = false;
    run_for(world, 2 * S);
    ck_assert_int_eq(count_lines(world->said, "WATCHDOG=1"), 1);
    world_free(world);
}
END_TEST

/* What calls may add to the store is counted while they are under way, in places that are used again. */
START_TEST(a_change_of_members_counts_as_no_growth)
{
    struct world *world = world_new(3, 43);
    start_all(world);
    int leader = wait_for_leader(world);
    struct net_end *end = client_connect(world, leader);
    for (int i = 0; i < 1024; i++) /* NODE_BATCHES_MAX */
        ask(world, end, "*4\r\n$8\r\nSETRANGE\r\n$1\r\nk\r\n$1\r\n9\r\n$1\r\nx\r\n", ":10\r\n");
    char request[32], text[64];
    struct net_end *other = client_connect(world, leader);
    (void)snprintf(request, sizeof request, "member remove %d\r\n", (leader + 1) % 3 + 1);
    client_send(other, request);
    client_read(world, other, text, sizeof text, 1);
    ck_assert_msg(strncmp(text, "OK ", 3) == 0, "%s", text);
    ask(world, end, "*3\r\n$6\r\nAPPEND\r\n$1\r\nk\r\n$1\r\nx\r\n", ":11\r\n");
    world_free(world);
}
END_TEST

START_TEST(a_node_tells_how_it_is_however_slow_its_heartbeats)
{
    struct world *world = world_new(1, 44);
    world->config.heartbeat_ms = 3000;
    world->config.election_ms_min = 9000;
    world->config.election_ms_max = 18000;
    start_all(world);
    run_for(world, 10 * S);
    expect_probe(world, 0, "/history", "],\n    ["); /* not once only */
    world_free(world);
}
END_TEST

static void expect_soon(struct world *world, struct net_end *end, const char *text)
{
    char heard[256] = "";

    run_for(world, 50 * MS);
    (void)net_recv(end, heard, sizeof heard - 1);
    ck_assert_msg(strstr(heard, text) != NULL, "'%s' has no '%s'", heard, text);
}

static const struct {
    const char *subscribe, *cause, *told;
} news[] = {
    { "subscribe news\r\n", "publish news hello\r\n", "hello" },
    { "subscribe __keyevent@0__:set\r\n", "set motto hello\r\n", "motto" },
};

/* With a client at the leader, and one at a follower. */
static struct world *start_with_slow_heartbeats(struct net_end **writer, struct net_end **other)
{
    struct world *world = world_new(3, 45);
    world->config.heartbeat_ms = 500;
    world->config.election_ms_min = 1500;
    world->config.election_ms_max = 3000;
    start_all(world);
    int leader = wait_for_leader(world);
    *writer = client_connect(world, leader);
    *other = client_connect(world, (leader + 1) % 3);

    client_send(*writer, "ping\r\n");
    client_send(*other, "ping\r\n");
    run_for(world, 2 * S); /* until the cluster has messages and streams */
    return world;
}

START_TEST(subscribers_at_a_follower_do_not_wait_for_a_heartbeat)
{
    struct net_end *writer, *subscriber;
    struct world *world = start_with_slow_heartbeats(&writer, &subscriber);

    client_send(subscriber, news[_i].subscribe);
    expect_soon(world, subscriber, ":1\r\n");
    for (int i = 0; i < 30; i++) { /* longer than from one summary to the next */
        client_send(writer, news[_i].cause);
        expect_soon(world, subscriber, news[_i].told);
    }
    world_free(world);
}
END_TEST

START_TEST(readers_of_a_stream_at_a_follower_do_not_wait_for_a_heartbeat)
{
    struct net_end *writer, *reader;
    struct world *world = start_with_slow_heartbeats(&writer, &reader);

    for (int i = 0; i < 30; i++) {
        client_send(reader, "xread block 0 streams news $\r\n");
        run_for(world, 20 * MS);
        client_send(writer, "xadd news * text hello\r\n");
        expect_soon(world, reader, "hello");
    }
    world_free(world);
}
END_TEST

/* The node and the others no longer hear each other, or do so again. */
static void isolate(struct world *world, int slot, bool is_cut)
{
    for (int other = 0; other < world->count; other++)
        world->links.of[slot][other].cut = world->links.of[other][slot].cut = is_cut;
    net_links_changed(world->net);
}

/* Sends `count` writes of `size` bytes, as fast as they are taken. */
static void send_writes(struct world *world, struct net_end *end, int count, size_t size)
{
    char front[64], *bytes = calloc(1, size);
    struct iovec parts[] = { { front, 0 }, { bytes, size }, { (void *)(uintptr_t) "\r\n", 2 } };

    ck_assert_ptr_nonnull(bytes);
    parts[0].iov_len =
        (size_t)snprintf(front, sizeof front, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%zu\r\n", size);
    for (int i = 0; i < count; i++) {
        for (int waited = 0; net_writable(end) < size + sizeof front; waited++) {
            ck_assert_int_lt(waited, 100);
            run_for(world, MS);
        }
        ck_assert_int_gt(net_sendv(end, parts, 3), (ptrdiff_t)size);
    }
    free(bytes);
}

/* Of what a leader has taken and never commits, it keeps so much for the next one, and its clients do not notice.
 * A connection with more is told to send all of it again: a refusal must not overtake the answers before it. */
START_TEST(a_deposed_leader_keeps_as_much_as_it_may)
{
    enum { SIZE = 60000, COUNT = 100, FEW = 10 };
    _Static_assert(COUNT * SIZE > DEPOSED_BYTES_MAX, "more than is kept");
    char answers[COUNT * 200];
    struct world *world = world_new(3, 46);
    world->config.limits.value_bytes = SIZE;
    world->config.limits.uncommitted_bytes = 16 << 20;
    world->config.limits.pipeline = COUNT;
    world->config.election_ms_min = 1000;
    world->config.election_ms_max = 2000;
    net_set_window(world->net, 1 << 20, 1 << 20);
    start_all(world);
    int leader = wait_for_leader(world);
    struct net_end *modest = client_connect(world, leader), *end = client_connect(world, leader);

    isolate(world, leader, true);
    uint64_t before = raft_of(world, leader)->last_index;
    send_writes(world, modest, FEW, SIZE);
    run_for(world, 50 * MS);
    send_writes(world, end, COUNT, SIZE);
    run_for(world, 100 * MS);
    ck_assert_uint_eq(raft_of(world, leader)->last_index, before + FEW + COUNT);
    while (leader_of(world) == leader)
        run_for(world, 100 * MS);
    isolate(world, leader, false);
    client_read(world, end, answers, sizeof answers, COUNT);
    ck_assert_int_eq(count_lines(answers, "-TRYAGAIN"), COUNT);
    client_read(world, modest, answers, sizeof answers, FEW);
    ck_assert_int_eq(count_lines(answers, "+OK"), FEW);
    world_free(world);
}
END_TEST

static struct net_end *redis_connect(struct world *world, int slot, const char *request)
{
    struct net_end *end = client_connect(world, slot);
    char heard[512];

    ask(world, end, "ping\r\n", "+PONG\r\n");
    client_send(end, request);
    run_for(world, 100 * MS);
    (void)net_recv(end, heard, sizeof heard);
    return end;
}

/* What has come begins with `front`, or is nothing if that is empty; and then the connection ends. */
static void expect_end(struct net_end *end, const char *front)
{
    char heard[1024] = "";

    (void)net_recv(end, heard, sizeof heard - 1);
    ck_assert_msg(strncmp(heard, front, *front == '\0' ? 1 : strlen(front)) == 0, "%s", heard);
    ck_assert_int_eq(net_recv(end, heard, 1), 0);
}

/* The leader, or a follower. */
START_TEST(a_node_that_is_cut_off_sends_redis_clients_elsewhere)
{
    struct world *world = world_new(3, 47);
    start_all(world);
    const int slot = (wait_for_leader(world) + _i) % 3;
    run_for(world, 2 * S); /* until the cluster has messages and lists */
    struct net_end *text = client_connect(world, slot);
    struct net_end *idle = redis_connect(world, slot, "get k\r\n");
    struct net_end *writer = redis_connect(world, slot, "get k\r\n");
    struct net_end *subscriber = redis_connect(world, slot, "subscribe news\r\n");
    struct net_end *listener = redis_connect(world, slot, "subscribe +switch-master\r\n");
    struct net_end *reader = redis_connect(world, slot, "xread block 0 streams s $\r\n");
    struct net_end *popper = redis_connect(world, slot, "brpop jobs 0\r\n");
    struct net_end *caller = redis_connect(world, slot, "rpush asked x\r\nblpop answer 0\r\n");
    struct net_end *mover = redis_connect(world, slot, "blmove jobs mine left left 0\r\n");
    char byte;

    client_send(text, "version\r\n");
    expect_soon(world, text, "VERSION");
    isolate(world, slot, true);
    client_send(writer, "incr n\r\n");
    run_for(world, 2500 * MS);
    expect_end(idle, "");
    expect_end(subscriber, "");
    expect_end(listener, "");
    expect_end(reader, "-CLUSTERDOWN");
    ck_assert_int_eq(net_recv(writer, &byte, 1), -EAGAIN); /* the log may still tell */
    ck_assert_int_eq(net_recv(popper, &byte, 1), -EAGAIN);

    struct net_end *asker = client_connect(world, slot), *greeter = client_connect(world, slot);
    ask(world, asker, "echo a\r\nsentinel masters\r\nsentinel get-master-addr-by-name m\r\n",
        "$1\r\na\r\n*0\r\n*-1\r\n");
    client_send(greeter, "ping\r\n");
    run_for(world, 4500 * MS);
    expect_end(greeter, "-LOADING no leader is known");
    expect_end(writer, "-UNKNOWN");
    expect_end(mover, "-UNKNOWN");
    expect_end(caller, "-UNKNOWN");
    expect_end(popper, "");
    ask(world, asker, "sentinel master m\r\n", "-NOQUORUM no leader is known\r\n");
    client_send(text, "get k\r\n");
    expect_soon(world, text, "ERR_UNAVAILABLE");

    isolate(world, slot, false);
    run_for(world, 5 * S);
    ask(world, asker, "ping\r\nincr m\r\n", "+PONG\r\n:1\r\n");
    world_free(world);
}
END_TEST

/* One value nearly fills the room for writes that are not committed, as a transaction may; and commits take long. */
static struct world *start_with_little_room(uint32_t value_bytes)
{
    struct world *world = world_new(3, 48);
    world->config.limits.value_bytes = value_bytes;
    world->config.limits.uncommitted_bytes = value_bytes + 500;
    for (int i = 0; i < 3 * 3; i++) {
        struct link *link = &world->links.of[i / 3][i % 3];
        link->delay_min_ns = link->delay_max_ns = 25 * MS;
    }
    net_set_window(world->net, 1 << 20, 1 << 20);
    start_all(world);
    (void)wait_for_leader(world);
    run_for(world, S);
    return world;
}

/* One client is at the leader, and the other one too, or at a follower. */
START_TEST(writes_of_redis_clients_wait_for_room_in_the_log)
{
    enum { SIZE = 20000, COUNT = 10 };
    char answers[COUNT * 200];
    struct world *world = start_with_little_room(SIZE);
    const int slot = (wait_for_leader(world) + _i) % 3;
    struct net_end *ends[] = { client_connect(world, slot),
                               client_connect(world, wait_for_leader(world)) };

    for (int i = 0; i < 2; i++)
        send_writes(world, ends[i], COUNT, SIZE);
    for (int i = 0; i < 2; i++) {
        client_read(world, ends[i], answers, sizeof answers, COUNT);
        ck_assert_int_eq(count_lines(answers, "+OK"), COUNT);
    }
    world_free(world);
}
END_TEST

/* Some of them are always under way, so there is never room for it by chance. The second time it is
 * larger than all the room. */
START_TEST(small_writes_do_not_keep_a_large_one_waiting)
{
    enum { LARGE = 20000, SMALL = 1000, SMALL_A_SECOND = 200 };
    char answer[8] = "";
    struct world *world = start_with_little_room(LARGE);
    world->config.limits.uncommitted_bytes /= (uint64_t)_i + 1;
    const int leader = wait_for_leader(world);
    struct net_end *small = client_connect(world, leader), *large = client_connect(world, leader);

    for (int i = 0; i < SMALL_A_SECOND; i++) {
        send_writes(world, small, 1, SMALL);
        if (i == SMALL_A_SECOND / 2)
            send_writes(world, large, 1, LARGE);
        run_for(world, S / SMALL_A_SECOND);
    }
    (void)net_recv(large, answer, sizeof answer - 1);
    ck_assert_str_eq(answer, "+OK\r\n");
    world_free(world);
}
END_TEST

static void save_file(struct world *world, const char *name, const char *text)
{
    struct disk *disk = world->machines[0].disk;
    const struct iovec part = { (void *)(uintptr_t)text, strlen(text) };
    struct disk_file *file;

    ck_assert_int_eq(disk_open(disk, name, OS_WRITE | OS_CREATE, &file), 0);
    ck_assert_int_eq(disk_write(disk, file, &part, 1, 0), (ptrdiff_t)part.iov_len);
    disk_release(disk, file);
}

/* The configuration names the files before they are copied to the machine. */
START_TEST(clients_speak_tls_once_the_certificate_is_there)
{
    struct world *world = world_new(1, 31);
    struct config *config = &world->config;
    start_all(world);
    struct net_end *end = client_connect(world, wait_for_leader(world));
    (void)snprintf(config->certificate_file, sizeof config->certificate_file, "node.crt");
    (void)snprintf(config->certificate_key_file, sizeof config->certificate_key_file, "node.key");
    config->client_tls = CONFIG_TLS_REQUIRE;
    run_for(world, 61 * S);
    ck_assert_ptr_nonnull(strstr(world->said, "certificate not changed"));
    ask(world, end, "get a\r\n", "ERR_NOT_FOUND\r\n");
    save_file(world, "node.crt", "a certificate");
    save_file(world, "node.key", "its key");
    run_for(world, 61 * S);
    ck_assert_ptr_nonnull(strstr(world->said, "certificate read"));
    ask(world, client_connect(world, 0), "get a\r\n",
        "ERR_REFUSED this port needs TLS: raftkv --connect tls://\r\n");
    world_free(world);
}
END_TEST

int main(void)
{
    TCase *tests = tcase_create("node boot");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, a_node_that_is_asked_to_stop_gives_everything_back, 0, 3);
    tcase_add_test(tests, a_hung_flush_ends_with_the_hang);
    tcase_add_test(tests, a_stalled_disk_is_named_to_those_who_wait_for_it);
    tcase_add_test(tests, probes_tell_what_a_restart_would_mend);
    tcase_add_test(tests, the_log_tells_how_long_each_trouble_lasted);
    tcase_add_test(tests, a_failed_flush_ends_the_node);
    tcase_add_test(tests, a_long_start_says_how_far_it_is);
    tcase_add_test(tests, there_are_no_two_snapshots_at_once);
    tcase_add_test(tests, where_time_is_short_a_turn_applies_a_part);
    tcase_add_loop_test(tests, no_turn_applies_more_than_its_share, 1, 4);
    tcase_add_test(tests, a_script_is_run_while_all_entries_are_full);
    tcase_add_loop_test(tests, those_who_write_together_share_a_flush, 0,
                        sizeof crowds / sizeof crowds[0]);
    tcase_add_test(tests, a_node_does_not_say_that_it_serves_while_nobody_leads);
    tcase_add_test(tests, a_follower_that_was_away_is_not_sent_one_snapshot_after_the_other);
    tcase_add_test(tests, a_start_is_over_when_the_node_has_caught_up);
    tcase_add_test(tests, a_start_is_over_when_only_others_can_help);
    tcase_add_test(tests, a_watchdog_is_fed_while_the_disk_works);
    tcase_add_test(tests, a_follower_that_could_not_keep_up_does_so_in_the_end);
    tcase_add_test(tests, a_start_without_descriptors_gives_up_nothing);
    tcase_add_test(tests, a_change_of_members_counts_as_no_growth);
    tcase_add_test(tests, a_node_tells_how_it_is_however_slow_its_heartbeats);
    tcase_add_loop_test(tests, subscribers_at_a_follower_do_not_wait_for_a_heartbeat, 0,
                        sizeof news / sizeof news[0]);
    tcase_add_test(tests, readers_of_a_stream_at_a_follower_do_not_wait_for_a_heartbeat);
    tcase_add_test(tests, a_deposed_leader_keeps_as_much_as_it_may);
    tcase_add_loop_test(tests, a_node_that_is_cut_off_sends_redis_clients_elsewhere, 0, 2);
    tcase_add_loop_test(tests, writes_of_redis_clients_wait_for_room_in_the_log, 0, 2);
    tcase_add_loop_test(tests, small_writes_do_not_keep_a_large_one_waiting, 0, 2);
    tcase_add_test(tests, clients_speak_tls_once_the_certificate_is_there);

    Suite *suite = suite_create("sim");
    suite_add_tcase(suite, tests);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
