/* Writes metrics for Prometheus. Most are facts of `status` with the names and units that
 * Prometheus wants: seconds and bytes, and counters that end with _total. The rest are histograms,
 * and facts about each other node.
 *
 * There are two formats. OpenMetrics leaves out the suffix _total where it declares a counter, and
 * ends with a line "# EOF". */
#include "server/node/report/metrics.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/node/state.h"

struct page {
    struct node_text *text;
    bool is_openmetrics;
};

static bool ends_with(const char *name, size_t size, const char *suffix)
{
    size_t suffix_size = strlen(suffix);

    return size >= suffix_size && memcmp(name + size - suffix_size, suffix, suffix_size) == 0;
}

/* Prints help and type of the samples that follow. The type depends on how the name ends, as
 * Prometheus advises. */
static void begin_family(struct page *page, const char *name, const char *help)
{
    static const struct {
        const char *suffix, *type, *openmetrics_type;
    } types[] = {
        { "_total", "counter", "counter" },
        { "_info", "gauge", "info" },
        { "_duration_seconds", "histogram", "histogram" },
        { "", "gauge", "gauge" },
    };
    size_t size = strcspn(name, "{");
    int i = 0;

    while (!ends_with(name, size, types[i].suffix))
        i++;
    if (page->is_openmetrics && i < 2)
        size -= strlen(types[i].suffix);
    node_put(page->text, "# HELP %.*s %s\n# TYPE %.*s %s\n", (int)size, name, help, (int)size, name,
             page->is_openmetrics ? types[i].openmetrics_type : types[i].type);
}

/* -- Facts ------------------------------------------------------------------------------------- */

/* Metrics of one name with different labels follow each other; the first one has the help. */
static const struct metric {
    const char *fact, *name, *help;
} metrics[] = {
    { "members", "raftkv_members", "Members of the cluster, as this node knows them." },
    { "term", "raftkv_term", "Raft term." },
    { "ready", "raftkv_ready", "1 if the node knows the leader and has caught up." },
    { "barred", "raftkv_barred", "1 while damaged data is recovered from other nodes." },
    { "last_index", "raftkv_last_index", "Last entry of the log." },
    { "durable_index", "raftkv_durable_index", "Last entry on the disk of this node." },
    { "commit_index", "raftkv_commit_index", "Last entry known to be committed." },
    { "applied_index", "raftkv_applied_index", "Last entry in the store." },
    { "keys", "raftkv_keys", "Keys in the store." },
    { "store_bytes", "raftkv_store_bytes", "Memory of the store." },
    { "changes_bytes", "raftkv_changes_bytes", "Memory of the last changes, for those who watch." },
    { "uptime_ms", "raftkv_uptime_seconds", "Age of the process." },
    { "segments", "raftkv_log_segments", "Files of the log." },
    { "log_bytes", "raftkv_log_bytes", "Size of the log." },
    { "snapshot_index", "raftkv_snapshot_index", "Last entry in the newest snapshot." },
    { "snapshot_bytes", "raftkv_snapshot_bytes", "Size of the newest snapshot." },
    { "log_bytes_since_snapshot", "raftkv_log_since_snapshot_bytes",
      "Log that a start would have to apply." },
    { "log_cache_bytes", "raftkv_log_cache_bytes", "Log entries in memory." },
    { "appended_bytes", "raftkv_log_appended_bytes_total", "Written to the log." },
    { "disk_free_bytes", "raftkv_disk_free_bytes",
      "Free space of the file system that holds the data." },
    { "disk_total_bytes", "raftkv_disk_total_bytes",
      "Size of the file system that holds the data." },
    { "disk_nearly_full", "raftkv_disk_nearly_full",
      "1 while another log file and the next snapshot would not fit on the disk." },
    { "disk_full", "raftkv_disk_full", "1 while the disk has no space for the largest write." },
    { "disk_slow", "raftkv_disk_slow", "1 while flushes take longer than ElectionMinMs." },
    { "clients", "raftkv_clients", "Client connections." },
    { "clients_accepted", "raftkv_clients_accepted_total", "Client connections accepted." },
    { "clients_refused", "raftkv_clients_refused_total", "Client connections refused." },
    { "clients_memory_bytes", "raftkv_clients_memory_bytes", "Buffers of client connections." },
    { "clients_waiting", "raftkv_clients_waiting", "Clients that wait for an element." },
    { "clients_encrypted", "raftkv_clients_encrypted", "Those of them that speak TLS." },
    { "elements_held", "raftkv_elements_held", "Popped elements whose delivery is not confirmed." },
    { "elements_returned", "raftkv_elements_returned_total", "Held elements that were put back." },
    { "certificate_days", "raftkv_certificate_days", "Until the certificate for clients ends." },
    { "requests", "raftkv_requests_total", "Requests received." },
    { "requests_waiting", "raftkv_requests_waiting", "Requests without a reply." },
    { "requests_malformed", "raftkv_requests_malformed_total", "Malformed requests." },
    { "wrong_passwords", "raftkv_wrong_passwords_total", "Wrong passwords of clients." },
    { "password_reads_failed", "raftkv_password_reads_failed_total",
      "Times that PasswordFile could not be read again." },
    { "closed_slow_reader", "raftkv_clients_closed_total{reason=\"slow_reader\"}",
      "Client connections closed at a limit." },
    { "closed_slow_request", "raftkv_clients_closed_total{reason=\"slow_request\"}", "" },
    { "closed_memory", "raftkv_clients_closed_total{reason=\"memory\"}", "" },
    { "peers_up", "raftkv_peers_up", "Other nodes that are connected." },
    { "peers_connects", "raftkv_peers_connects_total", "Connections made with other nodes." },
    { "peers_refused", "raftkv_peers_refused_total", "Connections with other nodes refused." },
    { "peers_bad_frames", "raftkv_peers_bad_frames_total",
      "Connections closed because of invalid data." },
    { "peers_sent_bytes", "raftkv_peers_sent_bytes_total", "Sent to other nodes." },
    { "peers_received_bytes", "raftkv_peers_received_bytes_total", "Received from other nodes." },
    { "redirected", "raftkv_requests_refused_total{reason=\"redirect\"}",
      "Requests refused, or with an unknown outcome." },
    { "refused_unavailable", "raftkv_requests_refused_total{reason=\"unavailable\"}", "" },
    { "refused_busy", "raftkv_requests_refused_total{reason=\"busy\"}", "" },
    { "refused_no_space", "raftkv_requests_refused_total{reason=\"no_space\"}", "" },
    { "refused_changes", "raftkv_requests_refused_total{reason=\"refused\"}", "" },
    { "unknown_outcome", "raftkv_requests_refused_total{reason=\"unknown_outcome\"}", "" },
    { "elections", "raftkv_elections_total", "Times that this node stood for election." },
    { "leader_changes", "raftkv_leader_changes_total",
      "Times that the leader changed or was lost." },
    { "disk_handovers", "raftkv_disk_handovers_total",
      "Times that this node gave up the lead for its disk." },
    { "batches", "raftkv_batches_total", "Log entries with writes, made as the leader." },
    { "commands", "raftkv_commands_total", "Writes in them." },
    { "reads", "raftkv_reads_total", "Reads answered from the store." },
    { "read_rounds", "raftkv_read_rounds_total", "Confirmations by a majority for reads." },
    { "snapshots_saved", "raftkv_snapshots_total{event=\"saved\"}", "Snapshots." },
    { "snapshots_sent", "raftkv_snapshots_total{event=\"sent\"}", "" },
    { "snapshots_installed", "raftkv_snapshots_total{event=\"installed\"}", "" },
    { "snapshots_failed", "raftkv_snapshots_total{event=\"failed\"}", "" },
    { "log_lines_dropped", "raftkv_log_lines_dropped_total", "Lines for stderr that nobody read." },
};

static void put_metric(void *context, const struct node_fact *fact)
{
    struct page *page = context;
    const struct metric *metric = metrics, *end = metrics + sizeof metrics / sizeof metrics[0];
    uint64_t value = fact->word != NULL ? strcmp(fact->word, "yes") == 0 : fact->number;

    while (metric < end && strcmp(metric->fact, fact->name) != 0)
        metric++;
    if (metric == end)
        return;
    if (metric->help[0] != '\0')
        begin_family(page, metric->name, metric->help);
    node_put(page->text, "%s ", metric->name);
    if (ends_with(fact->name, strlen(fact->name), "_ms"))
        node_put(page->text, "%" PRIu64 ".%03u\n", value / 1000, (unsigned)(value % 1000));
    else
        node_put(page->text, "%" PRIu64 "\n", value);
}

static void put_identity(struct page *page, const struct node *node)
{
    begin_family(page, "raftkv_build_info", "The version of the program.");
    node_put(page->text, "raftkv_build_info{version=\"%s\"} 1\n", RAFTKV_VERSION);
    begin_family(page, "raftkv_node_info", "Which node this is.");
    node_put(page->text, "raftkv_node_info{cluster=\"%s\",id=\"%" PRIu32 "\"} 1\n",
             node->config->cluster, node->self->id);
    begin_family(page, "raftkv_is_leader", "1 if this node leads.");
    node_put(page->text, "raftkv_is_leader %d\n", node->raft.role == RAFT_LEADER);
    begin_family(page, "raftkv_has_leader", "1 if this node knows a leader.");
    node_put(page->text, "raftkv_has_leader %d\n", node->raft.leader != RAFT_NODE_NONE);
}

/* -- Histograms -------------------------------------------------------------------------------- */

/* Only buckets from 16 us to 8 s are printed: faster requests are no problem, and slower ones
 * always are. */
#define FIRST_BUCKET 4
#define LAST_BUCKET 23

static void put_seconds(struct node_text *text, uint64_t ns)
{
    node_put(text, "%" PRIu64 ".%09u", ns / 1000000000u, (unsigned)(ns % 1000000000u));
}

/* `label`: "" or `command="get"`. */
static void put_histogram(struct page *page, const char *name, const char *label,
                          const struct durations *durations)
{
    const char *comma = label[0] == '\0' ? "" : ",";
    const char *open = label[0] == '\0' ? "" : "{", *close = label[0] == '\0' ? "" : "}";
    uint64_t count = 0;

    for (int i = 0; i <= LAST_BUCKET; i++) {
        count += durations->counts[i];
        if (i >= FIRST_BUCKET)
            node_put(page->text, "%s_bucket{%s%sle=\"%u.%06u\"} %" PRIu64 "\n", name, label, comma,
                     (1u << i) / 1000000u, (1u << i) % 1000000u, count);
    }
    node_put(page->text, "%s_bucket{%s%sle=\"+Inf\"} %" PRIu64 "\n", name, label, comma,
             durations->total);
    node_put(page->text, "%s_sum%s%s%s ", name, open, label, close);
    put_seconds(page->text, durations->sum_ns);
    node_put(page->text, "\n%s_count%s%s%s %" PRIu64 "\n", name, open, label, close,
             durations->total);
}

static void put_times(struct page *page, const struct node *node)
{
    const struct {
        const char *name, *help;
        const struct durations *durations;
    } times[] = {
        { "raftkv_flush_duration_seconds", "Flushes of the log to the disk.",
          storage_flush_times(node->storage) },
        { "raftkv_commit_duration_seconds",
          "From the proposal of writes to their commit, as the leader.", &node->times.commit },
        { "raftkv_apply_duration_seconds", "Work on the store in one turn of the loop.",
          &node->times.apply },
        { "raftkv_turn_duration_seconds", "Turns of the loop: nothing else is answered meanwhile.",
          &node->turns },
    };
    static const char requests[] = "raftkv_request_duration_seconds";

    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
        begin_family(page, times[i].name, times[i].help);
        put_histogram(page, times[i].name, "", times[i].durations);
    }
    begin_family(page, requests, "Requests about keys, by command.");
    for (int kind = 0; kind < NODE_KIND_COUNT; kind++) {
        char label[40];
        if (node_kind_name(kind) == NULL || node->times.requests[kind].total == 0)
            continue;
        snprintf(label, sizeof label, "command=\"%s\"", node_kind_name(kind));
        put_histogram(page, requests, label, &node->times.requests[kind]);
    }
}

/* -- Other nodes ------------------------------------------------------------------------------- */

static void put_peer_info(struct page *page, struct node *node, uint32_t id)
{
    node_put(page->text, "raftkv_peer_info{peer=\"%" PRIu32 "\",host=", id);
    node_put_string(page->text, members_find(&node->members.now, id)->host);
    node_put(page->text, "} 1\n");
}

static void put_peer_up(struct page *page, struct node *node, uint32_t id)
{
    node_put(page->text, "raftkv_peer_up{peer=\"%" PRIu32 "\"} %d\n", id,
             peers_is_up(node->peers, id));
}

/* Only the leader knows how far its followers are. */
static void put_peer_lag(struct page *page, struct node *node, uint32_t id)
{
    const struct raft_peer *peer = raft_find_peer(&node->raft, id);

    if (node->raft.role == RAFT_LEADER && peer != NULL)
        node_put(page->text, "raftkv_peer_lag_entries{peer=\"%" PRIu32 "\"} %" PRIu64 "\n", id,
                 node->raft.last_index - peer->match);
}

static void put_peer_trip(struct page *page, struct node *node, uint32_t id)
{
    uint64_t trip_ns = peers_trip_ns(node->peers, id);

    if (trip_ns == 0)
        return;
    node_put(page->text, "raftkv_peer_round_trip_seconds{peer=\"%" PRIu32 "\"} ", id);
    put_seconds(page->text, trip_ns);
    node_put(page->text, "\n");
}

static void put_peers(struct page *page, struct node *node)
{
    static const struct {
        const char *name, *help;
        void (*put)(struct page *page, struct node *node, uint32_t id);
    } families[] = {
        { "raftkv_peer_info", "Where the other node is.", put_peer_info },
        { "raftkv_peer_up", "1 if the other node is connected.", put_peer_up },
        { "raftkv_peer_lag_entries",
          "Log entries that the follower lacks, as the leader reports them.", put_peer_lag },
        { "raftkv_peer_round_trip_seconds", "To the other node and back, without any disk.",
          put_peer_trip },
    };
    const struct members *now = &node->members.now;

    for (size_t i = 0; i < sizeof families / sizeof families[0]; i++) {
        begin_family(page, families[i].name, families[i].help);
        for (uint32_t k = 0; k < now->count; k++)
            if (now->items[k].id != node->self->id)
                families[i].put(page, node, now->items[k].id);
    }
}

void node_put_metrics(struct node *node, struct node_text *text, bool is_openmetrics)
{
    struct page page = { .text = text, .is_openmetrics = is_openmetrics };

    put_identity(&page, node);
    node_put_facts(node, &(struct node_fact_writer){ &page, put_metric });
    put_times(&page, node);
    put_peers(&page, node);
    if (is_openmetrics)
        node_put(text, "# EOF\n");
}
