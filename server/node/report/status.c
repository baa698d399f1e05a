/* All facts that a node reports about itself, in one list, with two formats: lines and JSON. The
 * names never change their meaning. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/date.h"
#include "server/node/start.h"
#include "server/node/state.h"
#include "server/storage/snapshots/snapshot.h"
#include "server/tls/certificates.h"

#define DAY_MS UINT64_C(86400000)

/* -- The facts --------------------------------------------------------------------------------- */

static void put_number(const struct node_fact_writer *to, const char *name, uint64_t number)
{
    to->put(to->context, &(struct node_fact){ .name = name, .number = number });
}

static void put_word(const struct node_fact_writer *to, const char *name, const char *word)
{
    to->put(to->context, &(struct node_fact){ .name = name, .word = word });
}

static void put_bool(const struct node_fact_writer *to, const char *name, bool truth)
{
    put_word(to, name, truth ? "yes" : "no");
}

/* The random id of the cluster, which distinguishes clusters of the same name. */
static void put_cluster_id(const struct node_fact_writer *to,
                           const struct cluster_identity *identity)
{
    static const uint8_t unknown[ENTRY_CLUSTER_ID_SIZE];
    char id[2 * ENTRY_CLUSTER_ID_SIZE + 1];
    struct node_text text = { .bytes = id, .capacity = sizeof id };

    for (size_t i = 0; i < ENTRY_CLUSTER_ID_SIZE; i++)
        node_put(&text, "%02x", identity->cluster_id[i]);
    bool is_known = memcmp(identity->cluster_id, unknown, sizeof unknown) != 0;
    put_word(to, "cluster_id", is_known ? id : "none");
}

bool node_is_open(const struct node *node)
{
    const struct listener *listener = &node->client_port.listener;
    bool is_reachable = false;

    for (int i = 0; i < listener->count; i++)
        is_reachable |= !os_address_is_loopback(&listener->sockets[i].address);
    return is_reachable && clients_are_open(node->clients) &&
           !config_needs_certificates(node->config);
}

/* What keeps out a client that has nothing to show. The first is the same at all nodes. */
static const char *find_guard(const struct node *node)
{
    if (!clients_is_default_open(node->clients))
        return "users";
    if (!clients_are_open(node->clients))
        return "file";
    return config_needs_certificates(node->config) ? "certificates" : "none";
}

static void put_access(const struct node_fact_writer *to, const struct node *node)
{
    const bool has_file = node->config->password_file[0] != '\0';

    put_bool(to, "password", !clients_are_open(node->clients));
    put_bool(to, "password_public", has_file && node->passwords.valid.is_public);
    put_bool(to, "open", node_is_open(node));
    put_word(to, "guard", find_guard(node));
}

/* Who may read along between clients and this node. */
static void put_encryption(const struct node_fact_writer *to, const struct node *node)
{
    static const char *const words[] = { "off", "off", "allow", "require" };
    const bool has_certificate = node->client_tls != NULL;
    const enum config_tls unset = has_certificate ? CONFIG_TLS_ALLOW : CONFIG_TLS_OFF;
    const enum config_tls choice = node->config->client_tls;
    char plain[CLIENTS_PLAIN_TEXT], text[TLS_MISTAKE_MAX], date[DATE_SIZE] = "none";
    const char *mistake = node_certificate_mistake(node, text);
    const char *fault = node_certificate_fault(node);
    const uint64_t now_ms = os_wall_ms(node->os);
    struct clients_stats stats;
    uint64_t ends_ms = 0;

    clients_stats(node->clients, &stats);
    clients_list_plain(node->clients, plain);
    if (has_certificate)
        ends_ms = tls_server_certificate(node->client_tls)->ends_ms;
    put_word(to, "client_tls", words[choice == CONFIG_TLS_UNSET ? unset : choice]);
    put_number(to, "clients_encrypted", stats.encrypted);
    put_word(to, "clients_plain_from", plain[0] == '\0' ? "none" : plain);
    put_word(to, "certificate_until", has_certificate ? date_text(ends_ms, date) : date);
    put_word(to, "certificate_mistake", mistake == NULL ? "none" : mistake);
    put_bool(to, "certificate_kept", fault != NULL);
    put_word(to, "certificate_fault", fault == NULL ? "none" : fault);
    if (has_certificate)
        put_number(to, "certificate_days", ends_ms > now_ms ? (ends_ms - now_ms) / DAY_MS : 0);
}

/* The members that are connected to this node; those of them whose links are not encrypted; and those
 * that have no key in common with this node. */
static void put_links(const struct node_fact_writer *to, const struct node *node)
{
    const struct members *now = &node->members.now;
    char links[16 * RAFT_MEMBERS_MAX] = "", plain_links[16 * RAFT_MEMBERS_MAX] = "";
    struct node_text all = { .bytes = links, .capacity = sizeof links };
    struct node_text plain = { .bytes = plain_links, .capacity = sizeof plain_links };
    char other_key[16 * RAFT_MEMBERS_MAX] = "";
    struct node_text others = { .bytes = other_key, .capacity = sizeof other_key };
    static const char *const choices[] = { "require", "off", "allow", "require" };

    for (uint32_t i = 0; i < now->count; i++) {
        uint32_t id = now->items[i].id;
        if (peers_lacks_key(node->peers, id))
            node_put(&others, "%s%" PRIu32, others.size == 0 ? "" : ",", id);
        if (!peers_is_up(node->peers, id))
            continue;
        node_put(&all, "%s%" PRIu32, all.size == 0 ? "" : ",", id);
        if (!peers_is_encrypted(node->peers, id))
            node_put(&plain, "%s%" PRIu32, plain.size == 0 ? "" : ",", id);
    }
    put_word(to, "links", all.size == 0 ? "none" : links);
    put_word(to, "plain_links", plain.size == 0 ? "none" : plain_links);
    put_word(to, "peer_tls", node->tls == NULL ? "off" : choices[node->config->peer_tls]);
    put_word(to, "other_key", others.size == 0 ? "none" : other_key);
}

/* The client addresses in server.json. A node that knows no members can still lead to some by
 * them. */
static void put_servers(const struct node_fact_writer *to, const struct config *config)
{
    char servers[CONFIG_SERVERS_MAX * (OS_HOST_MAX + 10)] = "";
    struct node_text text = { .bytes = servers, .capacity = sizeof servers };

    for (int i = 0; i < config->server_count; i++) {
        const struct config_server *server = &config->servers[i];
        bool needs_brackets = strchr(server->host, ':') != NULL;
        node_put(&text, "%s%s%s%s:%u", i > 0 ? "," : "", needs_brackets ? "[" : "", server->host,
                 needs_brackets ? "]" : "", (unsigned)server->client_port);
    }
    put_word(to, "servers", servers);
}

/* Makes a path absolute, for operators in other folders or on other machines. `full` has room for
 * it. */
static const char *full_path(const struct node *node, const char *path, char full[CONFIG_PATH_MAX])
{
    const char *folder = node->options.folder;

    while (strncmp(path, "./", 2) == 0)
        path += 2;
    bool is_full = folder != NULL && path[0] != '/' &&
                   snprintf(full, CONFIG_PATH_MAX, "%s/%s", folder, path) < CONFIG_PATH_MAX;
    return is_full ? full : path;
}

/* The node's address, in the form that `member add` takes. */
static void put_address(const struct node_fact_writer *to, const struct config_server *self)
{
    char address[OS_HOST_MAX + 16];

    snprintf(address, sizeof address, "%s %u %u", self->host, (unsigned)self->client_port,
             (unsigned)self->log_port);
    put_word(to, "address", address);
}

static void put_raft(const struct node_fact_writer *to, const struct node *node)
{
    const struct raft *raft = &node->raft;

    put_word(to, "role", raft_role_name(raft->role));
    put_number(to, "term", raft->term);
    if (raft->leader == RAFT_NODE_NONE)
        put_word(to, "leader", "none");
    else
        put_number(to, "leader", raft->leader);
    put_bool(to, "ready", node_is_ready(node));
    put_bool(to, "barred", raft->barred);
    put_bool(to, "lease", raft_has_lease(raft, node->now_ns / NODE_NS_PER_MS));
    put_number(to, "last_index", raft->last_index);
    put_number(to, "durable_index", raft->durable_index);
    put_number(to, "commit_index", raft->commit_index);
    put_number(to, "applied_index", node->applied_index);
}

/* Those other than 0 that have keys, if there are any. */
static void put_databases(const struct node_fact_writer *to, const struct node *node)
{
    char list[KV_DATABASES * 48];
    size_t size = 0;
    uint64_t keys, expiring;

    for (uint32_t i = 1; node->kv != NULL && i < KV_DATABASES; i++) {
        kv_count_keys(node->kv, i, &keys, &expiring);
        if (keys > 0)
            size += (size_t)snprintf(list + size, sizeof list - size,
                                     "%s%" PRIu32 ":%" PRIu64 ":%" PRIu64, size == 0 ? "" : ",", i,
                                     keys, expiring);
    }
    if (size > 0)
        put_word(to, "databases", list);
}

static void put_store(const struct node_fact_writer *to, const struct node *node)
{
    struct kv_stats stats = { 0 };
    char digest[17], marks[NODE_MARKS_MAX * 40] = "";
    struct node_text text = { .bytes = marks, .capacity = sizeof marks };

    if (node->kv != NULL)
        kv_stats(node->kv, &stats);
    snprintf(digest, sizeof digest, "%016" PRIx64, node->kv == NULL ? 0 : kv_digest(node->kv));
    put_word(to, "digest", digest);
    node_put_marks(&text, &node->marks);
    put_word(to, "digests", marks);
    put_number(to, "keys", stats.keys);
    put_number(to, "keys_expiring", stats.expiring);
    put_databases(to, node);
    put_number(to, "store_bytes", stats.store_bytes);
    put_number(to, "changes_bytes", stats.changes_bytes);
    put_number(to, "last_version", stats.last_version);
    put_number(to, "log_clock_ms", stats.clock_ms);
}

static void put_storage(const struct node_fact_writer *to, const struct node *node)
{
    struct storage_stats stats;

    storage_stats(node->storage, &stats);
    put_word(to, "flush", storage_flush_name(node->storage));
    put_number(to, "flushes", stats.flushes);
    put_number(to, "flush_ms", node->raft.disk_ms);
    put_number(to, "segments", stats.segments);
    put_number(to, "log_bytes", stats.log_bytes);
    put_number(to, "log_first_index", stats.first_index);
    put_number(to, "snapshot_index", stats.snapshot_index);
    put_number(to, "snapshot_bytes", stats.snapshot_bytes);
    put_number(to, "log_bytes_since_snapshot", stats.bytes_since_snapshot);
    put_number(to, "log_cache_bytes", stats.cache_bytes);
    put_number(to, "appended_bytes", stats.appended_bytes);
    put_number(to, "disk_free_bytes", node->disk.space.free_bytes);
    put_number(to, "disk_total_bytes", node->disk.space.total_bytes);
    put_bool(to, "disk_nearly_full", node->disk.room != NODE_ROOM);
    put_bool(to, "disk_full", node->disk.room == NODE_NO_ROOM);
    put_number(to, "disk_full_backups",
               node->disk.room == NODE_NO_ROOM ? snapshot_backups_on_full_disk(node->storage) : 0);
    put_bool(to, "disk_slow", node->disk.is_slow);
}

static void put_snapshots(const struct node_fact_writer *to, const struct node *node)
{
    const struct node_snapshot *own = &node->snapshot;
    static const char *const own_words[] = { "none", "saving", "settling" };
    static const char *const incoming_words[] = {
        [NODE_INCOMING_NONE] = "none",         [NODE_INCOMING_RECEIVING] = "receiving",
        [NODE_INCOMING_SETTLING] = "settling", [NODE_INCOMING_LOADING] = "loading",
        [NODE_INCOMING_READY] = "ready",       [NODE_INCOMING_NAMING] = "ready",
    };

    put_word(to, "snapshot_phase", own_words[own->phase]);
    put_number(to, "snapshot_took_ms", own->took_ms);
    put_number(to, "snapshot_slices", own->slices.total);
    put_number(to, "snapshot_slice_us_p99", durations_us(&own->slices, 99));
    put_number(to, "snapshot_slice_us_max", durations_us(&own->slices, 100));
    put_word(to, "install_phase", incoming_words[node->incoming.phase]);
    put_number(to, "install_received_bytes",
               node_is_installing(node) ? node->incoming.received : 0);
}

static void put_clients(const struct node_fact_writer *to, const struct node *node)
{
    struct clients_stats stats;

    clients_stats(node->clients, &stats);
    put_number(to, "clients", stats.clients);
    put_number(to, "clients_accepted", stats.accepted);
    put_number(to, "clients_refused", stats.refused);
    put_number(to, "clients_memory_bytes", stats.memory_bytes);
    put_number(to, "clients_waiting", node->blocking.count - node->blocking.releases);
    put_word(to, "pops", node_holds_pops(node) ? "at-least-once" : "at-most-once");
    put_number(to, "elements_held", node_count_held(node));
    put_number(to, "elements_returned", node->counters.elements_returned);
    put_number(to, "requests", stats.requests);
    put_number(to, "requests_waiting", node->pending.count);
    put_number(to, "requests_malformed", stats.malformed);
    put_number(to, "wrong_passwords", stats.wrong_passwords);
    put_number(to, "password_reads_failed", stats.password_reads_failed);
    put_number(to, "closed_slow_reader", stats.closed_slow_reader);
    put_number(to, "closed_slow_request", stats.closed_slow_request);
    put_number(to, "closed_memory", stats.closed_memory);
}

static void put_peers(const struct node_fact_writer *to, const struct node *node)
{
    struct peers_stats stats;

    peers_stats(node->peers, &stats);
    put_number(to, "peers_up", stats.up);
    put_number(to, "peers_connects", stats.connects);
    put_number(to, "peers_refused", stats.refused_handshakes);
    put_number(to, "peers_bad_frames", stats.bad_frames);
    put_number(to, "peers_sent_bytes", stats.sent_bytes);
    put_number(to, "peers_received_bytes", stats.received_bytes);
}

static void put_counters(const struct node_fact_writer *to, const struct node_counters *counters)
{
    put_number(to, "redirected", counters->redirected);
    put_number(to, "refused_unavailable", counters->unavailable);
    put_number(to, "refused_busy", counters->busy);
    put_number(to, "refused_no_space", counters->no_space);
    put_number(to, "refused_changes", counters->refused_changes);
    put_number(to, "unknown_outcome", counters->unknown_outcome);
    put_number(to, "elections", counters->elections);
    put_number(to, "leader_changes", counters->leader_changes);
    put_number(to, "broken_chains", counters->broken_chains);
    put_number(to, "stripped_appends", counters->stripped_appends);
    put_number(to, "disk_handovers", counters->disk_handovers);
    put_number(to, "batches", counters->batches);
    put_number(to, "commands", counters->commands);
    put_number(to, "reads", counters->reads);
    put_number(to, "read_rounds", counters->read_rounds);
    put_number(to, "snapshots_saved", counters->snapshots_saved);
    put_number(to, "snapshots_sent", counters->snapshots_sent);
    put_number(to, "snapshots_installed", counters->snapshots_installed);
    put_number(to, "snapshots_failed", counters->snapshots_failed);
    put_number(to, "incomplete_backups", counters->incomplete_backups);
    put_number(to, "apply_commands_max", counters->apply_commands_max);
    put_number(to, "apply_bytes_max", counters->apply_bytes_max);
}

static void put_turns(const struct node_fact_writer *to, const struct durations *turns)
{
    char histogram[DURATIONS_BUCKETS * 32] = "";
    struct node_text text = { .bytes = histogram, .capacity = sizeof histogram };

    put_number(to, "turns", turns->total);
    put_number(to, "turn_us_p50", durations_us(turns, 50));
    put_number(to, "turn_us_p99", durations_us(turns, 99));
    put_number(to, "turn_us_max", durations_us(turns, 100));
    const char *comma = "";
    for (int bucket = 0; bucket < DURATIONS_BUCKETS; bucket++) {
        if (turns->counts[bucket] == 0)
            continue;
        node_put(&text, "%s%" PRIu64 ":%" PRIu64, comma, UINT64_C(1) << bucket,
                 turns->counts[bucket]);
        comma = ",";
    }
    put_word(to, "turn_us_histogram", histogram);
}

/* How long the stages of a write take. */
static void put_times(const struct node_fact_writer *to, const struct node *node)
{
    const struct durations *flush = storage_flush_times(node->storage);
    const struct durations *commit = &node->times.commit, *apply = &node->times.apply;

    put_number(to, "flush_us_p50", durations_us(flush, 50));
    put_number(to, "flush_us_p99", durations_us(flush, 99));
    put_number(to, "flush_us_max", durations_us(flush, 100));
    put_number(to, "commit_us_p50", durations_us(commit, 50));
    put_number(to, "commit_us_p99", durations_us(commit, 99));
    put_number(to, "commit_us_max", durations_us(commit, 100));
    put_number(to, "apply_us_p50", durations_us(apply, 50));
    put_number(to, "apply_us_p99", durations_us(apply, 99));
    put_number(to, "apply_us_max", durations_us(apply, 100));
}

void node_put_facts(struct node *node, const struct node_fact_writer *to)
{
    char path[CONFIG_PATH_MAX];

    node_watch_room(node); /* an idle node may not have looked at the disk for long */
    put_word(to, "version", RAFTKV_VERSION);
    put_number(to, "id", node->self->id);
    put_word(to, "cluster", node->config->cluster);
    put_cluster_id(to, &node->identity);
    put_word(to, "membership", node_membership(node));
    put_number(to, "members", node->members.now.count);
    put_number(to, "members_index", node->members.index);
    put_number(to, "highest_id", node->members.now.highest_id);
    put_word(to, "leaderless",
             node->raft.leader == RAFT_NODE_NONE ? node_why_no_leader(node) : "no");
    put_word(to, "leaderless_reason", node_leaderless_reason(node));
    put_links(to, node);
    put_encryption(to, node);
    put_raft(to, node);
    put_store(to, node);
    put_number(to, "uptime_ms", (node->now_ns - node->started_ns) / 1000000u);
    put_number(to, "wall_clock_ms", os_wall_ms(node->os));
    put_bool(to, "spawned", node->options.is_spawned);
    put_bool(to, "service", node->service.has_manager);
    put_word(to, "config_file", full_path(node, node->config->file, path));
    put_address(to, node->self);
    put_servers(to, node->config);
    put_access(to, node);
    put_word(to, "path", full_path(node, node->config->path, path));
    put_storage(to, node);
    put_snapshots(to, node);
    put_clients(to, node);
    put_peers(to, node);
    put_counters(to, &node->counters);
    put_turns(to, &node->turns);
    put_number(to, "breaths", node->breath.count);
    put_number(to, "breath_gap_us_max", node->breath.gap_ns_max / 1000);
    put_times(to, node);
    put_number(to, "log_lines_dropped", node->logger.dropped);
}

/* -- The formats ------------------------------------------------------------------------------- */

/* Writes "name value". A value may come from users, such as a path: '?' replaces control
 * characters, so it stays on one line. */
static void put_line(void *context, const struct node_fact *fact)
{
    struct node_text *text = context;
    size_t first = text->size;

    if (fact->word != NULL)
        node_put(text, "%s %s", fact->name, fact->word);
    else
        node_put(text, "%s %" PRIu64, fact->name, fact->number);
    for (size_t i = first; i < text->size; i++)
        if ((unsigned char)text->bytes[i] < ' ' || text->bytes[i] == 0x7f)
            text->bytes[i] = '?';
    node_put(text, "\n");
}

const char *node_status(struct node *node)
{
    struct node_text text = { .bytes = node->status_text, .capacity = sizeof node->status_text };

    node_put_facts(node, &(struct node_fact_writer){ &text, put_line });
    return text.bytes;
}

static void put_json_member(void *context, const struct node_fact *fact)
{
    struct node_text *text = context;

    node_put(text, "%s\n  \"%s\": ", text->bytes[text->size - 1] == '{' ? "" : ",", fact->name);
    if (fact->word != NULL)
        node_put_string(text, fact->word);
    else
        node_put(text, "%" PRIu64, fact->number);
}

void node_put_status(struct node *node, struct node_text *text)
{
    node_put(text, "{");
    node_put_facts(node, &(struct node_fact_writer){ text, put_json_member });
    node_put(text, "\n}\n");
}
