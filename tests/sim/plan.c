/* Each part of a plan is drawn from a stream of its own (purposes below), so that to take one part away
 * changes nothing in the others. Sizes and times lean to the small end: a cluster is most interesting
 * where its limits are. */
#include "tests/sim/plan.h"

#include <stdio.h>
#include <string.h>

#include "tests/sim/machine/os_sim.h"

#define MS_NS UINT64_C(1000000)
#define S_NS (1000 * MS_NS)
/* Machines beside those that begin the cluster. */
#define OTHERS_MAX 4
#define LARGE_STORE_BYTES (128 * 1024)
/* Of a full store, besides the tables of its databases. */
#define FULL_STORE_BYTES (1024 * 1024)
/* Of a heartbeat's time: how far away a node is at most, and by how much that varies. */
#define WAY_PARTS 3

/* Of a stream of chance. */
enum purpose {
    PURPOSE_CLUSTER = 100,
    PURPOSE_LIMITS,
    PURPOSE_WORKLOAD,
    PURPOSE_FAULTS,
    PURPOSE_MACHINES,
    PURPOSE_TIME,
    PURPOSE_MEMBERS,
    PURPOSE_READS,
    PURPOSE_WAYS,
    PURPOSE_SETTINGS,
    PURPOSE_TLS,
    PURPOSE_FEATURES,
    PURPOSE_IDLERS,
    PURPOSE_POPS
};

const struct fault_kind fault_kinds[FAULT_COUNT] = {
#define FAULT(name, text, what) [FAULT_##name] = { text, what },
    FAULTS(FAULT)
#undef FAULT
};

static bool one_in(struct random *random, uint64_t n)
{
    return random_below(random, n) == 0;
}

/* -- The cluster -------------------------------------------------------------------------------- */

/* Ids grow with the slots, so that who comes later has the higher one: they are never used again. */
static void draw_server(struct config *config, int slot, uint32_t id)
{
    struct config_server *server = &config->servers[slot];

    server->id = id;
    snprintf(server->host, sizeof server->host, OS_SIM_HOST_FORMAT, slot);
    server->client_port = (uint16_t)(9000 + slot);
    server->log_port = (uint16_t)(8000 + slot);
}

static void draw_servers(struct plan *plan, struct random *random, int count_max)
{
    static const uint8_t counts[] = { 1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 5, 5, 6, 7 };
    struct config *config = &plan->config;

    plan->node_count = counts[random_below(random, sizeof counts)];
    uint32_t id = (uint32_t)random_below(random, 3);
    if (count_max != 0 && plan->node_count > count_max)
        plan->node_count = count_max;
    config->server_count = plan->first_count = plan->node_count;
    for (int slot = 0; slot < plan->node_count; slot++) {
        draw_server(config, slot, id);
        id += 1 + (uint32_t)random_below(random, 3);
    }
}

/* Machines that wait to be added. */
static void draw_others(struct plan *plan, struct random *random)
{
    struct config *config = &plan->config;
    int room = LINKS_NODES_MAX - plan->first_count;
    int count = (int)random_between(random, 1, OTHERS_MAX);
    uint32_t id = config->servers[plan->first_count - 1].id;

    plan->node_count += count < room ? count : room;
    config->server_count = plan->node_count;
    for (int slot = plan->first_count; slot < plan->node_count; slot++) {
        id += 1 + (uint32_t)random_below(random, 3);
        draw_server(config, slot, id);
    }
}

static void draw_times(struct plan *plan, struct random *random)
{
    struct config *config = &plan->config;

    config->heartbeat_ms = 50;
    config->election_ms_min = 150;
    config->election_ms_max = 300;
    if (one_in(random, 4)) {
        config->heartbeat_ms = (uint32_t)random_between(random, 10, 100);
        config->election_ms_min = config->heartbeat_ms * (uint32_t)random_between(random, 3, 6);
        config->election_ms_max =
            config->election_ms_min * (uint32_t)random_between(random, 15, 30) / 10;
    }
}

/* In one run of two. The plan has the longest times then, and the highest limits. */
static void draw_differences(struct plan *plan, struct random *random)
{
    plan->settings_differ = one_in(random, 2);
    if (plan->settings_differ)
        plan->config.election_ms_max *= (uint32_t)random_between(random, 1, 4);
}

static uint32_t some_of(struct random *random, uint32_t most)
{
    return (uint32_t)random_between(random, most / 2 + 1, most);
}

/* As where they are changed node by node: some have timeouts that are many times as long as those of others. */
static void draw_node_times(struct random *random, struct config *config)
{
    uint32_t shortest = config->election_ms_min, longest = config->election_ms_max;
    uint32_t patience = one_in(random, 2) ? longest : shortest;

    config->heartbeat_ms =
        (uint32_t)random_between(random, config->heartbeat_ms / 3 + 1, config->heartbeat_ms);
    config->election_ms_min = (uint32_t)random_between(random, shortest, patience);
    config->election_ms_max = (uint32_t)random_between(
        random, config->election_ms_min, patience == longest ? longest : (shortest + longest) / 2);
}

/* In one run of four, all links are encrypted; in another one, those of nodes that both have the key. */
static void draw_tls(struct plan *plan, struct random *random)
{
    struct config *config = &plan->config;
    uint64_t choice = random_below(random, 4);

    plan->workload.is_encrypted = workload_has(&plan->workload, FEATURE_TLS);
    if (plan->workload.is_encrypted) {
        snprintf(config->certificate_file, sizeof config->certificate_file, PLAN_CERTIFICATE_FILE);
        snprintf(config->certificate_key_file, sizeof config->certificate_key_file,
                 PLAN_CERTIFICATE_FILE);
    }
    if (choice > 1)
        return;
    snprintf(config->cluster_key_file, sizeof config->cluster_key_file, PLAN_KEY_FILE);
    config->peer_tls = choice == 0 ? CONFIG_TLS_REQUIRE : CONFIG_TLS_ALLOW;
}

void plan_draw_settings(const struct plan *plan, struct random *random, struct config *config)
{
    struct config_limits *limits = &config->limits;

    if (config->peer_tls == CONFIG_TLS_ALLOW && one_in(random, 3))
        config->cluster_key_file[0] = '\0';
    if (!plan->settings_differ)
        return;
    draw_node_times(random, config);
    config->flush = one_in(random, 5) ? CONFIG_FLUSH_SYNC : CONFIG_FLUSH_AIO;
    if (one_in(random, 4))
        config->reads = CONFIG_READS_MAJORITY;
    config->forwards_text = one_in(random, 2);
    if (config->holds_pops && one_in(random, 4))
        config->holds_pops = false;
    limits->batch_bytes = some_of(random, limits->batch_bytes);
    limits->peer_window_bytes = some_of(random, limits->peer_window_bytes);
    limits->pipeline = some_of(random, limits->pipeline);
}

/* A snapshot for every few entries, or never; and then all of the log it covers goes, or the most of it
 * stays. */
static void draw_compaction(struct config_limits *limits, struct random *random)
{
    limits->snapshot_log_bytes = UINT64_C(4096) << random_below(random, 9);
    limits->log_tail_bytes = 0;
    bool keeps_a_tail = one_in(random, 2);
    uint64_t tail = random_between(random, 0, 2 * limits->snapshot_log_bytes);
    if (keeps_a_tail)
        limits->log_tail_bytes = tail;
    if (one_in(random, 8))
        limits->snapshot_log_bytes = UINT64_C(1) << 40;
}

static void draw_limits(struct plan *plan, struct random *random)
{
    struct config_limits *limits = &plan->config.limits;

    *limits = (struct config_limits){
        .key_bytes = 1024,
        .value_bytes = 64 * 1024,
        .clients = 64,
        .pipeline = 1024,
        .output_bytes = 1 << 20,
        .client_memory_bytes = 16 << 20,
        .request_timeout_ms = 10000,
        .script_ms = 60000,
        .uncommitted_bytes = 8 << 20,
        .batch_bytes = 256 * 1024,
        .store_bytes = 64 << 20,
        .changes_bytes = 1 << 20,
        .log_cache_bytes = 1 << 20,
        .peer_window_bytes = 1 << 20,
        .segment_bytes = 1 << 20,
    };
    draw_compaction(limits, random);
    if (one_in(random, 2)) { /* tiny */
        limits->value_bytes = 4096;
        limits->clients = 8;
        limits->pipeline = (uint32_t)random_between(random, 1, 16);
        limits->output_bytes = 8192;
        limits->batch_bytes = (uint32_t)random_between(random, 512, 8192);
        limits->uncommitted_bytes = random_between(random, 8192, 65536);
        limits->log_cache_bytes = random_between(random, 1, 65536);
        limits->peer_window_bytes = UINT32_C(2048) << random_below(random, 6);
        limits->segment_bytes = 65536;
    }
}

/* What is normal here must not look like a fault: a round trip with its flushes takes a heartbeat's
 * time at most. */
static void draw_machines(struct plan *plan, struct random *random)
{
    uint64_t heartbeat_us = plan->config.heartbeat_ms * UINT64_C(1000);

    plan->costs = (struct machine_costs){
        .call_ns = 1000,
        .turn_ns = 1000,
        .flush_min_ns = random_between(random, 50, heartbeat_us / 50) * 1000,
    };
    plan->costs.flush_max_ns = plan->costs.flush_min_ns * random_between(random, 1, 8);
    plan->delay_min_ns = random_between(random, 20, heartbeat_us / 50) * 1000;
    plan->delay_max_ns = plan->delay_min_ns * random_between(random, 1, 8);
    plan->window_max = random_between(random, 2048, 262144);
    plan->window_min = one_in(random, 2) ? plan->window_max : 1024;
    plan->piece_max = one_in(random, 3) ? random_between(random, 1, 200) : 65536;
    for (int slot = 0; slot < LINKS_NODES_MAX; slot++) {
        static const uint64_t crossings_ms[] = { UINT64_C(1) << 31, UINT64_C(1) << 32 };
        struct clock_setting *clock = &plan->clocks[slot];
        clock->rate_per_mille = 1000;
        clock->offset_ns = random_between(random, 1, 1000000) * MS_NS;
        if (one_in(random, 8)) /* an uptime about to cross 2^31 or 2^32 ms */
            clock->offset_ns = (crossings_ms[random_below(random, 2)] - 2000) * MS_NS;
        clock->wall_offset_ms = (int64_t)(UINT64_C(1700000000000) + random_below(random, 1 << 30));
    }
}

/* In one run of three, and wherever there is much to send, some nodes are far from each other, or their frames take
 * now longer and now less. */
static void draw_ways(struct plan *plan, struct random *random)
{
    uint64_t longest_ns = plan->config.heartbeat_ms * MS_NS / WAY_PARTS;

    if (!one_in(random, plan->workload.large != 0 ? 1 : 3))
        return;
    for (int from = 0; from < LINKS_NODES_MAX; from++)
        for (int to = 0; to < from; to++) {
            uint64_t far_ns = random_below(random, longest_ns);
            uint64_t vary_ns = random_below(random, longest_ns);
            bool is_far = one_in(random, 2), varies = one_in(random, 2);
            plan->ways[from][to].far_ns = is_far ? far_ns : 0;
            plan->ways[from][to].vary_ns = varies ? vary_ns : 0;
            plan->ways[to][from] = plan->ways[from][to];
        }
}

static uint64_t longest_way_ns(const struct plan *plan)
{
    uint64_t longest_ns = 0;

    for (int from = 0; from < LINKS_NODES_MAX; from++)
        for (int to = 0; to < LINKS_NODES_MAX; to++) {
            const struct way *way = &plan->ways[from][to];
            if (way->far_ns + way->vary_ns > longest_ns)
                longest_ns = way->far_ns + way->vary_ns;
        }
    return plan->delay_max_ns + longest_ns;
}

struct link plan_link(const struct plan *plan, int from, int to)
{
    bool is_between_nodes = from < LINKS_NODES_MAX && to < LINKS_NODES_MAX;
    struct way way = is_between_nodes ? plan->ways[from][to] : (struct way){ 0 };

    return (struct link){ .delay_min_ns = plan->delay_min_ns + way.far_ns,
                          .delay_max_ns = plan->delay_max_ns + way.far_ns,
                          .vary_ns = way.vary_ns };
}

/* In one run of three; and there each clock is as wrong as it may be (raft/lease.h). */
static void draw_reads(struct plan *plan, struct random *random)
{
    if (!one_in(random, 3))
        return;
    plan->config.reads = CONFIG_READS_LEASE;
    for (int slot = 0; slot < LINKS_NODES_MAX; slot++)
        plan->clocks[slot].rate_per_mille =
            (uint32_t)random_between(random, PLAN_LEASE_RATE_MIN, PLAN_LEASE_RATE_MAX);
}

/* A link carries in a heartbeat's time what may be under way to a follower, and the largest entry:
 * heartbeats queue behind them (docs/slowness.md). */
static void fit_windows(struct plan *plan)
{
    struct config_limits *limits = &plan->config.limits;
    uint64_t heartbeat_ns = plan->config.heartbeat_ms * MS_NS;
    uint64_t round_trip_ns = 2 * longest_way_ns(plan);
    uint64_t largest = limits->batch_bytes;

    if (largest < plan->workload.value_bytes_max + 4096)
        largest = plan->workload.value_bytes_max + 4096;
    uint64_t needed = largest * round_trip_ns / heartbeat_ns + 1024;
    if (plan->window_min < needed)
        plan->window_min = needed;
    if (plan->window_max < plan->window_min)
        plan->window_max = plan->window_min;
    /* Each piece costs its receiver a turn: a network of tiny ones carries no large snapshots, and the core
     * may need a node that lags before it can commit anything (L7). */
    uint64_t store = (uint64_t)plan->workload.keys * plan->workload.value_bytes_max;
    bool is_large = plan->workload.large != 0 || store > LARGE_STORE_BYTES ||
                    workload_has(&plan->workload, FEATURE_FULL_STORE);
    if (is_large && plan->piece_max < 4096)
        plan->piece_max = 4096;
    uint64_t carried = plan->window_min * heartbeat_ns / round_trip_ns;
    if (limits->peer_window_bytes > carried)
        limits->peer_window_bytes = (uint32_t)carried;
}

/* A transaction of four reads has room for its whole answer. */
static void fit_output(struct plan *plan)
{
    uint32_t needed = 8 * plan->workload.value_bytes_max;

    if (plan->config.limits.output_bytes < needed)
        plan->config.limits.output_bytes = needed;
}

/* -- What clients do ----------------------------------------------------------------------------- */

static void make_heavy(struct plan *plan, struct random *random)
{
    struct workload *workload = &plan->workload;

    workload->keys = (int)random_between(random, 20, 100);
    workload->value_bytes_max = plan->config.limits.value_bytes;
    workload->large = (uint32_t)random_between(random, 200, 600);
    workload->set += 5;
    if (workload->pipeline_max >
        3) /* or too much is under way to be judged when a connection ends */
        workload->pipeline_max = 3;
}

static uint32_t feature_per_mille(uint32_t feature)
{
    return feature == FEATURE_FULL_STORE ? 100 : feature >= FEATURE_LONG_WORK ? 200 : 600;
}

/* One run in four has the text protocol alone, and one in eight has all features. Any two meet in a third of the
 * runs. A full store refuses much, and long work holds up the rest: they come less often. */
static uint32_t draw_features(struct random *random)
{
    const uint64_t kind = random_below(random, 8);
    uint32_t features = 0;

    for (uint32_t feature = 1; feature < FEATURES_ALL; feature <<= 1)
        if (kind == 0 || random_chance(random, feature_per_mille(feature)))
            features |= feature;
    if (kind >= 6)
        features &= FEATURE_EXPIRY | FEATURE_TLS;
    return features & (FEATURE_FULL_STORE | FEATURE_LONG_SCRIPTS) ? features | FEATURE_PIPELINES
                                                                  : features;
}

/* The clients that speak RESP. */
static void draw_resp_clients(struct plan *plan, struct random *random)
{
    const uint32_t of_transactors =
        FEATURE_TRANSACTIONS | FEATURE_SCRIPTS | FEATURE_SCANS | FEATURE_COLLECTIONS;
    struct workload *workload = &plan->workload;

    if ((workload->features & ~(uint32_t)(FEATURE_EXPIRY | FEATURE_TLS | FEATURE_LONG_WORK)) != 0)
        workload->resp = (uint32_t)random_between(random, 200, 1000);
    if ((workload->features & of_transactors) != 0)
        workload->transactors = (int)random_between(random, 1, 3);
    if (workload_has(workload, FEATURE_WAITS))
        workload->workers = (int)random_between(random, 1, 4);
    if (workload_has(workload, FEATURE_PIPELINES))
        workload->pipelines = (int)random_between(random, 1, 3);
    workload->has_users = workload_has(workload, FEATURE_USERS);
    if (workload->has_users && workload->workers == 0) /* it is they who change users */
        workload->workers = 1;
    plan->config.limits.clients += (uint32_t)workload->pipelines;
}

/* Clients of each kind have databases of their own, and so have users and held pops. */
static void fit_store(struct plan *plan)
{
    const struct workload *workload = &plan->workload;
    const int databases = 2 + 2 * (workload->transactors > 0) + (workload->workers > 0) +
                          2 * workload_has(workload, FEATURE_COLLECTIONS) + workload->has_users +
                          plan->config.holds_pops;

    if (workload_has(workload, FEATURE_FULL_STORE))
        plan->config.limits.store_bytes =
            (uint64_t)databases * ORACLE_DATABASE_BYTES + FULL_STORE_BYTES;
}

static void draw_workload(struct plan *plan, uint32_t features, struct random *random)
{
    struct workload *workload = &plan->workload;
    uint32_t largest = plan->config.limits.value_bytes;

    /* A statement for each: the parts of an initialiser have no order. */
    *workload = (struct workload){ .features = features };
    workload->clients = (int)random_between(random, 1, 6);
    workload->keys = (int)random_between(random, 1, 12);
    workload->get = (uint32_t)random_between(random, 0, 10);
    workload->getm = (uint32_t)random_between(random, 1, 10);
    workload->set = (uint32_t)random_between(random, 1, 10);
    workload->cas = (uint32_t)random_between(random, 0, 10);
    workload->del = (uint32_t)random_between(random, 0, 4);
    workload->expire = workload_has(workload, FEATURE_EXPIRY) ? 200 : 0;
    workload->value_bytes_max = one_in(random, 8) ? largest : 200;
    workload->pipeline_max = (int)random_between(random, 1, 8);
    workload->think_ns_max = random_between(random, 20, 200) * MS_NS;
    workload->timeout_ns = random_between(random, 1000, 5000) * MS_NS;
    workload->any_node = one_in(random, 2);
    workload->same_slot = one_in(random, 4);
    if (workload->same_slot && one_in(random, 2)) /* so that buckets of the store split and merge */
        workload->keys = (int)random_between(random, 50, 400);
    if (one_in(random, 6)) /* so that a snapshot takes many slices, and many pieces on its way */
        make_heavy(plan, random);
    workload->noreply = one_in(random, 3) ? 100 : 0;
    workload->slow_reader = one_in(random, 4) ? 200 : 0;
    workload->half_close = one_in(random, 4) ? 200 : 0;
    workload->hang_up = one_in(random, 4) ? 200 : 0;
    workload->garbage = one_in(random, 4) ? 100 : 0;
    if (workload->large != 0)
        workload->slow_reader = workload->hang_up = 0;
    draw_resp_clients(plan, random);
    if (one_in(random, 2)) /* scans meet buckets that split and merge where there are few */
        workload->same_slot |= workload_has(workload, FEATURE_SCANS);
    workload->ttl_s_max = one_in(random, 2) ? 5 : 60; /* to end, or to tell what is left */
}

/* -- Faults -------------------------------------------------------------------------------------- */

static bool applies(enum fault fault, int node_count)
{
    bool needs_two = fault >= FAULT_LOSS && fault <= FAULT_FLAP;

    return !needs_two || node_count >= 2;
}

static uint32_t only_applying(uint32_t faults, const struct plan *plan)
{
    for (int fault = 0; fault < FAULT_COUNT; fault++)
        if (!applies((enum fault)fault, plan->node_count))
            faults &= ~(UINT32_C(1) << fault);
    return faults;
}

/* Few are struck: there must be a majority without them, and others that know them. While an operator lets a
 * wiped one in again, no other may lose what it has: so older copies come in runs of their own, with leaders
 * that pause, or none would be put back on a candidate. */
static void lose_directories(struct plan *plan, struct random *random)
{
    bool is_by_copies = one_in(random, 2);
    const enum fault often[] = { is_by_copies ? FAULT_PAUSE : FAULT_WIPE, FAULT_ROLLBACK };

    if (is_by_copies)
        plan->faults &= ~(UINT32_C(1) << FAULT_WIPE);
    for (size_t i = 0; i < sizeof often / sizeof often[0]; i++) {
        plan->faults |= UINT32_C(1) << often[i];
        plan->gap_ns[often[i]] /= 4;
    }
    plan->faults = only_applying(plan->faults, plan);
}

static void draw_faults(struct plan *plan, struct random *random)
{
    int wanted = (int)random_between(random, 1, 6);

    if (one_in(random, 20)) /* nothing goes wrong: then nothing may happen */
        wanted = 0;
    for (int i = 0; i < wanted; i++)
        plan->faults |= UINT32_C(1) << random_below(random, FAULT_RESTORE);
    plan->faults = only_applying(plan->faults, plan);
    for (int fault = 0; fault < FAULT_COUNT; fault++)
        plan->gap_ns[fault] = random_between(random, 300, 10000) * MS_NS;
    if (wanted != 0 && one_in(random, 4))
        lose_directories(plan, random);
    if (one_in(random, 20))
        plan->faults = UINT32_C(1) << FAULT_SLOW_MAJORITY;
}

static bool is_slow(const struct plan *plan)
{
    return plan->faults == UINT32_C(1) << FAULT_SLOW_MAJORITY;
}

/* A segment that is not ready in time is made while the node waits: three flushes, in which a leader is silent.
 * So the log must grow by less than a segment meanwhile (docs/slowness.md). */
static void fit_slow_disks(struct plan *plan)
{
    struct workload *workload = &plan->workload;

    if (plan->config.limits.segment_bytes < 1 << 20)
        plan->config.limits.segment_bytes = 1 << 20;
    if (workload->value_bytes_max > 4096)
        workload->value_bytes_max = 4096;
    workload->large = 0;
}

/* In one run of three with faults. */
static void draw_changes(struct plan *plan, struct random *random)
{
    if (plan->faults != 0 && !is_slow(plan) && one_in(random, 3))
        plan->faults |= UINT32_C(1) << FAULT_MEMBERS;
    plan->gap_ns[FAULT_MEMBERS] = random_between(random, 100, 3000) * MS_NS;
}

/* In three runs of four with waits, faults and small values, clients wait at most nodes, and those often live on
 * though they fall behind or are replaced. Small limits let a disk fill, and a follower need a snapshot, soon. */
static void draw_idlers(struct plan *plan, struct random *random)
{
    static const enum fault often[] = { FAULT_DISK_FULL, FAULT_DISK_STALL, FAULT_ISOLATE };
    struct config_limits *limits = &plan->config.limits;
    struct workload *workload = &plan->workload;

    if (!workload_has(workload, FEATURE_WAITS) || workload->value_bytes_max > 4096 ||
        plan->node_count < 3 || plan->faults == 0 || is_slow(plan) || one_in(random, 4))
        return;
    const enum fault fault = often[random_below(random, sizeof often / sizeof often[0])];
    plan->isolates_leaders = fault == FAULT_ISOLATE;
    if (fault != FAULT_ISOLATE) /* they would take what a former leader is to be asked for */
        workload->idlers = 2 * plan->node_count;
    limits->clients += (uint32_t)workload->idlers;
    limits->snapshot_log_bytes = 4096;
    limits->log_tail_bytes = 0;
    limits->segment_bytes = 65536;
    if (limits->peer_window_bytes > 4096)
        limits->peer_window_bytes = 4096;
    plan->faults |= UINT32_C(1) << fault;
    plan->gap_ns[fault] = random_between(random, 300, 1500) * MS_NS;
}

/* Runs in which a majority gets older data directories have other rules (restored.c), and no other fault. */
#define RESTORES_ONE_IN 40
#define ONLY_RESTORE (UINT32_C(1) << FAULT_RESTORE)
/* Runs in which faults do not wait for clients. When those come, all nodes know that the first entry has committed, and
 * what it has decided for ever: here the first leader dies before. */
#define EARLY_ONE_IN 8

void plan_draw(struct plan *plan, uint64_t seed, const struct plan_limits *limits)
{
    struct random cluster = random_stream(seed, PURPOSE_CLUSTER);
    struct random sizes = random_stream(seed, PURPOSE_LIMITS);
    struct random workload = random_stream(seed, PURPOSE_WORKLOAD);
    struct random faults = random_stream(seed, PURPOSE_FAULTS);
    struct random machines = random_stream(seed, PURPOSE_MACHINES);
    struct random time = random_stream(seed, PURPOSE_TIME);
    struct random members = random_stream(seed, PURPOSE_MEMBERS);
    struct random reads = random_stream(seed, PURPOSE_READS);
    struct random ways = random_stream(seed, PURPOSE_WAYS);
    struct random settings = random_stream(seed, PURPOSE_SETTINGS);
    struct random tls = random_stream(seed, PURPOSE_TLS);
    struct random features = random_stream(seed, PURPOSE_FEATURES);
    struct random idlers = random_stream(seed, PURPOSE_IDLERS);
    struct random pops = random_stream(seed, PURPOSE_POPS);

    *plan = (struct plan){ .seed = seed };
    struct config *config = &plan->config;
    snprintf(config->file, sizeof config->file, "server.json");
    snprintf(config->path, sizeof config->path, "data");
    snprintf(config->cluster, sizeof config->cluster, "simulated");
    config->log_level = LOGGER_INFO;
    config->flush = one_in(&cluster, 5) ? CONFIG_FLUSH_SYNC : CONFIG_FLUSH_AIO;

    draw_servers(plan, &cluster, limits->node_count_max);
    draw_times(plan, &cluster);
    draw_differences(plan, &settings);
    draw_limits(plan, &sizes);
    draw_workload(plan, draw_features(&features), &workload);
    draw_machines(plan, &machines);
    draw_reads(plan, &reads);
    config->holds_pops = plan->workload.workers > 0 && one_in(&pops, 2);
    draw_ways(plan, &ways);
    fit_windows(plan);
    fit_output(plan);
    fit_store(plan);
    draw_faults(plan, &faults);
    draw_changes(plan, &members);
    draw_idlers(plan, &idlers);
    plan->duration_ns = random_between(&time, 5, 60) * S_NS;
    if (plan->workload.pipelines > 0) /* much happens in each second */
        plan->duration_ns /= 2;
    if (limits->duration_ms != 0 && limits->duration_ms * MS_NS < plan->duration_ns)
        plan->duration_ns = limits->duration_ms * MS_NS;
    bool is_early = one_in(&time, EARLY_ONE_IN) && plan->faults != 0 && !is_slow(plan);
    if (is_early)
        plan->faults |= UINT32_C(1) << FAULT_KILL;
    if (one_in(&time, RESTORES_ONE_IN))
        plan->faults = ONLY_RESTORE;
    if (limits->has_faults)
        plan->faults = only_applying(limits->faults, plan);
    if (plan->faults != ONLY_RESTORE) {
        plan->faults &= ~ONLY_RESTORE;
        draw_tls(plan, &tls);
    }
    if (plan->faults >> FAULT_MEMBERS & 1)
        draw_others(plan, &members);
    plan->is_calm = plan->faults == 0;
    if (plan->is_calm) /* only there is it seen to cost no election */
        plan->workload.features |= FEATURE_LONG_WORK;
    plan->is_slow = is_slow(plan);
    plan->begins_with_faults = is_early && !plan->is_calm && !plan->is_slow;
    if (plan->is_slow)
        fit_slow_disks(plan);
}

/* -- Names --------------------------------------------------------------------------------------- */

static bool find_fault(const char *name, size_t size, uint32_t *bit)
{
    for (int fault = 0; fault < FAULT_COUNT; fault++) {
        const char *candidate = fault_kinds[fault].name;
        if (strlen(candidate) == size && memcmp(candidate, name, size) == 0) {
            *bit = UINT32_C(1) << fault;
            return true;
        }
    }
    return false;
}

bool plan_parse_faults(const char *text, uint32_t *faults)
{
    uint32_t found = 0, bit;

    if (strcmp(text, "none") == 0) {
        *faults = 0;
        return true;
    }
    while (*text != '\0') {
        size_t size = strcspn(text, ",");
        if (!find_fault(text, size, &bit))
            return false;
        found |= bit;
        text += size;
        text += *text == ',';
    }
    *faults = found;
    return true;
}

void plan_print_faults(uint32_t faults, char *text, size_t size)
{
    size_t used = 0;

    snprintf(text, size, "none");
    for (int fault = 0; fault < FAULT_COUNT && used < size; fault++)
        if (faults >> fault & 1)
            used += (size_t)snprintf(text + used, size - used, "%s%s", used == 0 ? "" : ",",
                                     fault_kinds[fault].name);
}
