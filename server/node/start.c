/* Starts a node: opens the ports, loads the state (load_state.c), listens. Also frees it at the
 * end. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/node/load_state.h"
#include "server/node/start.h"
#include "server/node/state.h"
#include "server/node/turn.h"
#include "server/script/script.h"

_Static_assert(ENTRY_HEADER_SIZE + KV_RECORD_HEADER_SIZE + KV_RECORD_IDENTITY_SIZE +
                       KV_KEY_SIZE_MAX + KV_OP_SIZE_MAX <=
                   ENTRY_SIZE_MAX,
               "any command fits an entry");

#define USUAL_VALUE_BYTES (1u << 20)

size_t node_usual_entry(const struct config *config)
{
    const struct config_limits *limits = &config->limits;
    size_t value =
        limits->value_bytes < USUAL_VALUE_BYTES ? limits->value_bytes : USUAL_VALUE_BYTES;
    size_t one_command = ENTRY_HEADER_SIZE + KV_RECORD_HEADER_SIZE + KV_RECORD_IDENTITY_SIZE +
                         KV_KEY_SIZE_MAX + value;

    return limits->batch_bytes > one_command ? limits->batch_bytes : one_command;
}

void node_set_peers_tls(struct node *node)
{
    enum config_tls choice = node->config->peer_tls;
    bool is_off =
        choice == CONFIG_TLS_OFF || node->tls == NULL || node->config->cluster_key_file[0] == '\0';

    peers_set_tls(node->peers, is_off ? NULL : node->tls, choice != CONFIG_TLS_ALLOW);
}

static int start_peers(struct node *node, struct error *error)
{
    const struct config *config = node->config;
    struct peers_owner owner = {
        .context = node,
        .on_message = node_on_message,
        .on_report = node_on_report,
        .on_channel = node_on_channel,
        .on_summary = node_on_summary,
        .on_audience = node_on_numsub,
        .on_script = node_on_script,
        .on_block = node_on_block,
        .on_part = node_on_part,
        .on_up = node_on_peer_up,
        .on_down = node_on_peer_down,
        .on_refused = node_on_peer_refused,
        .on_snapshot = node_on_snapshot,
        .on_snapshot_reply = node_on_snapshot_reply,
        .on_address = node_on_address,
        .on_hello = node_on_hello,
        .on_refused_by_peer = node_on_refused_by_peer,
        .steps = node->steps,
    };
    if (node_start_encryption(node, error) < 0)
        return NODE_EXIT_REFUSED;
    struct peers_options options = {
        .id = node->self->id,
        .listener = &node->peer_port.listener,
        .cluster = config->cluster,
        .incarnation = node->incarnation,
        .seed.port = node->options.join_port,
        .heartbeat_ms = config->heartbeat_ms,
    };
    if (node->options.join_host != NULL)
        snprintf(options.seed.host, sizeof options.seed.host, "%s", node->options.join_host);
    memcpy(options.cluster_id, node->identity.cluster_id, sizeof options.cluster_id);
    int code = 0;
    node->peers = peers_new(node->os, node->reactor, &options, &owner, node->now_ns, &code);
    if (node->peers == NULL)
        return node_refuse_port(&node->peer_port, code, error);
    node_set_peers_tls(node);
    node_set_peers_members(node);
    return 0;
}

static void on_client_note(void *context, const char *message, const char *why)
{
    struct node *node = context;
    char quoted[LOGGER_QUOTE_MAX];

    logger_write(&node->logger, LOGGER_WARN, message, "why=%s", logger_quote(why, quoted));
}

struct clients_limits node_client_limits(struct node *node)
{
    const struct config_limits *limits = &node->config->limits;
    const bool has_tls = node->client_tls != NULL && node->config->certificate_file[0] != '\0' &&
                         node->config->client_tls != CONFIG_TLS_OFF;

    return (struct clients_limits){
        .connections = limits->clients,
        .key_bytes = limits->key_bytes,
        .value_bytes = limits->value_bytes,
        .pipeline = limits->pipeline,
        .output_bytes = limits->output_bytes,
        .memory_bytes = limits->client_memory_bytes,
        .store_bytes = limits->store_bytes,
        .request_timeout_ms = limits->request_timeout_ms,
        .passwords = node->config->password_file[0] != '\0' ? &node->passwords : NULL,
        .tls = has_tls ? node->client_tls : NULL,
        .needs_tls = has_tls && node->config->client_tls == CONFIG_TLS_REQUIRE,
        .service = node->config->service_name[0] != '\0' ? node->config->service_name : NULL,
    };
}

static int start_clients(struct node *node, struct error *error)
{
    struct clients_limits limits = node_client_limits(node);
    struct clients_owner owner = { .context = node,
                                   .on_request = node_on_request,
                                   .value_size = node_value_size,
                                   .add_subscriber_counts = node_count_subscribers,
                                   .on_unblock = node_on_unblock,
                                   .on_receipt = node_on_receipt,
                                   .on_note = on_client_note,
                                   .steps = node->steps };
    int code = 0;

    if (limits.passwords != NULL &&
        passwords_read(&node->passwords, node->os, node->config->password_file, error) < 0)
        return NODE_EXIT_REFUSED;
    node->clients =
        clients_new(node->os, node->reactor, &node->client_port.listener, &limits, &owner, &code);
    return node->clients == NULL ? node_refuse_port(&node->client_port, code, error) : 0;
}

/* Adds the node's own event sources to the loop: signals and finished flushes. */
static int start_reactor(struct node *node, struct error *error)
{
    int code = 0;

    node->reactor = reactor_new(node->os, &code);
    if (node->reactor == NULL) {
        error_set_errno(error, code, "cannot create the epoll descriptor");
        return NODE_EXIT_FAILED;
    }
    node->signal_source = (struct reactor_source){ .fd = os_signal_create(node->os),
                                                   .phase = REACTOR_SIGNAL,
                                                   .on_ready = node_on_signal,
                                                   .owner = node };
    code = node->signal_source.fd;
    if (code >= 0)
        code = reactor_add(node->reactor, &node->signal_source);
    if (code < 0) {
        error_set_errno(error, code, "cannot watch for signals");
        return NODE_EXIT_FAILED;
    }
    node->disk_source = (struct reactor_source){ .fd = storage_fd(node->storage),
                                                 .phase = REACTOR_DISK,
                                                 .on_ready = node_on_flushed,
                                                 .owner = node };
    if (node->disk_source.fd >= 0 && (code = reactor_add(node->reactor, &node->disk_source)) < 0) {
        error_set_errno(error, code, "cannot watch the disk");
        return NODE_EXIT_FAILED;
    }
    return 0;
}

static void note_listening(struct node *node)
{
    char clients[NODE_PORT_TEXT_MAX], peers[NODE_PORT_TEXT_MAX], operators[NODE_PORT_TEXT_MAX];

    logger_write(
        &node->logger, LOGGER_INFO, "listens",
        "cluster=%s host=%s client_port=%u log_port=%u members=%" PRIu32
        " clients=\"%s\" peers=\"%s\" operators=\"%s\"",
        node->config->cluster, node->self->host, node->self->client_port, node->self->log_port,
        node->members.now.count, node_port_text(&node->client_port, clients),
        node_port_text(&node->peer_port, peers), node_port_text(&node->admin_port, operators));
    if (scripts_lack() != NULL)
        logger_write(&node->logger, LOGGER_WARN, "scripts will fail", "why=\"%s\"", scripts_lack());
}

static int start(struct node *node, struct error *error)
{
    static int (*const steps[])(struct node * node, struct error * error) = {
        node_take_ports, node_recover, start_reactor, start_peers, start_clients, node_start_admin,
    };

    node->start_noted_ns = node->now_ns;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        int exit_code = steps[i](node, error);
        if (exit_code != 0)
            return exit_code;
    }
    node_recall_address(node);
    node_compact(node);
    note_listening(node);
    return 0;
}

uint64_t node_lag(const struct node *node)
{
    const struct raft *raft = &node->raft;
    uint64_t commit_index = raft->heard_commit_index > raft->commit_index ? raft->heard_commit_index
                                                                          : raft->commit_index;

    return commit_index > node->applied_index ? commit_index - node->applied_index : 0;
}

/* A new leader may report a commit index that is too low until an entry of its own term has
 * committed. So the node must have applied such an entry. Some entries are always on their way. */
bool node_is_ready(const struct node *node)
{
    const struct raft *raft = &node->raft;

    return raft->leader != RAFT_NODE_NONE &&
           raft_term_at(raft, node->applied_index) == raft->term &&
           node_lag(node) <= RAFT_APPEND_ENTRIES_MAX;
}

void node_watch_start(struct node *node)
{
    const struct raft *raft = &node->raft;

    if (node->has_served)
        return;
    if (node_is_ready(node)) {
        uint64_t took_ms = (node->now_ns - node->started_ns) / NODE_NS_PER_MS;
        node->has_served = true;
        logger_write(&node->logger, LOGGER_INFO, "serves",
                     "leader=%" PRIu32 " applied_index=%" PRIu64 " took_ms=%" PRIu64, raft->leader,
                     node->applied_index, took_ms);
        if (node_is_open(node)) /* the users are known by now */
            logger_write(&node->logger, LOGGER_WARN, "clients of other machines need no password",
                         "hint=\"set PasswordFile, or give the default user a password\"");
    } else if (node->applied_index < raft->commit_index) {
        (void)node_note_progress(node, "applying the log", node->applied_index, raft->commit_index);
    }
}

/* Whether it is a temporary error of the system, and not of the data: next time there may be enough
 * space or memory, or the lock may be free. */
static bool may_pass(int code)
{
    return code == -ENOMEM || code == -EWOULDBLOCK || storage_is_shortage(code);
}

static void on_steps(void *context)
{
    node_breathe(context);
}

static void init_steps(struct node *node)
{
    const uint32_t period = node->options.breath_steps;

    node->steps = (struct steps){ .breathe = on_steps,
                                  .context = node,
                                  .period = period != 0 ? period : NODE_BREATH_STEPS };
    node->store_source.steps = node->steps;
}

struct node *node_new(struct os *os, const struct config *config, uint32_t id,
                      const struct node_options *options, int *exit_code, struct error *error)
{
    struct node *node = calloc(1, sizeof *node);
    if (node == NULL)
        abort();

    node->os = os;
    node->config = config;
    node->self = config_find(config, id);
    assert(node->self != NULL);
    node->logger = (struct logger){ .os = os,
                                    .level = config->log_level,
                                    .format = config->log_format,
                                    .has_priorities = os_log_has_priorities(os),
                                    .node = id };
    node->store_source.os = os;
    if (config->reads == CONFIG_READS_LEASE)
        /* so that a leader that was suspended notices that its lease has ended */
        os_count_suspension(os);
    node_pending_init(&node->pending);
    node_blocking_init(&node->blocking);
    node_leader_queue_init(&node->leader_queue);
    node->signal_source.fd = node->disk_source.fd = -1;
    node->now_ns = node->started_ns = os_now_ns(os);

    if (options != NULL)
        node->options = *options;
    init_steps(node);
    node_service_begin(node);

    *exit_code = start(node, error);
    if (*exit_code == NODE_EXIT_REFUSED && may_pass(error->code))
        *exit_code = NODE_EXIT_FAILED;
    if (*exit_code != 0) {
        node_free(node);
        return NULL;
    }
    return node;
}

void node_free(struct node *node)
{
    if (node == NULL)
        return;
    node_stop_admin(node);
    clients_free(node->clients);
    peers_free(node->peers);
    tls_context_free(node->tls);
    tls_context_free(node->client_tls);
    listener_close(&node->client_port.listener); /* still open if the start failed */
    listener_close(&node->peer_port.listener);
    listener_close(&node->admin_port.listener);
    if (node->reactor != NULL) {
        if (node->disk_source.fd >= 0)
            reactor_remove(node->reactor, &node->disk_source);
        if (node->signal_source.fd >= 0) {
            reactor_remove(node->reactor, &node->signal_source);
            os_close(node->os, node->signal_source.fd);
        }
    }
    reactor_free(node->reactor);
    node_snapshot_stop(node);
    node_transfer_stop(node);
    storage_close(node->storage);
    node_long_script_release(node);
    kv_free(node->kv);
    kv_free(node->old_kv);
    node_pending_release(&node->pending);
    node_blocking_release(node);
    node_leader_queue_clear(node);
    blocked_keys_release(&node->blocked_keys);
    node_reads_release(node);
    node_forward_release(node);
    node_deposed_release(node);
    node_drop_large(node);
    node_scripts_release(node);
    node_numsub_release(&node->numsub);
    free(node->raft.runs);
    free(node);
}

int node_check_files(struct os *os, const struct config *config, struct error *error)
{
    struct passwords passwords;
    int code = 0;

    if (config->password_file[0] != '\0')
        code = passwords_read(&passwords, os, config->password_file, error);
    return code == 0 ? node_check_encryption(os, config, error) : code;
}
