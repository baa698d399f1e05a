/* The turn of the loop, and the orderly stop. ARCHITECTURE.md explains the order of the steps, and
 * the path of a write. */
#include "server/node/node.h"

#include <inttypes.h>
#include <string.h>

#include "server/base/deadline.h"
#include "server/node/apply.h"
#include "server/node/effects.h"
#include "server/node/memory.h"
#include "server/node/promise.h"
#include "server/node/start.h"
#include "server/node/state.h"
#include "server/node/turn.h"

/* -- Stopping ---------------------------------------------------------------------------------- */

static void enter_phase(struct node *node, enum node_phase phase, uint64_t limit_ms)
{
    node->phase = phase;
    node->phase_deadline_ns = node->now_ns + limit_ms * NODE_NS_PER_MS;
}

static void begin_stop(struct node *node, int number)
{
    logger_write(&node->logger, LOGGER_INFO, "asked to stop", "signal=%d", number);
    node_service_stop(node);
    clients_stop(node->clients);
    node_unblock_all(node);
    enter_phase(node, NODE_DRAINING, NODE_DRAIN_MS);
}

static void cut_off(struct node *node, uint32_t ms)
{
    logger_write(&node->logger, LOGGER_WARN, "cut off from the other nodes",
                 "by=server-spawner ms=%" PRIu32, ms);
    peers_cut_off(node->peers, node->now_ns + ms * NODE_NS_PER_MS);
}

void node_on_signal(void *owner, uint32_t events)
{
    struct node *node = owner;
    uint32_t ms;
    int number;

    (void)events;
    while ((number = os_signal_take(node->os, node->signal_source.fd, &ms)) != 0) {
        if (number == OS_SIGHUP)
            node->wants_config = true;
        else if (number == OS_CUT_OFF)
            cut_off(node, ms);
        else if (node->phase == NODE_RUNNING)
            begin_stop(node, number);
    }
}

static void hand_over(struct node *node)
{
    struct raft_event event = { .type = RAFT_TRANSFER, .peer = RAFT_NODE_NONE };

    node_fail_blocked(node);
    node_deposed_stop(node);
    node_forward_stop(node);
    node_keep_time(node);
    enter_phase(node, NODE_HANDING, NODE_HANDOVER_MS);
    if (node->raft.role == RAFT_LEADER)
        node_step(node, &event, NULL);
    node_send(node);
}

/* Does the next step of an orderly stop: answer clients, transfer leadership, flush. Each has a
 * time limit, so the process ends within 5 s whatever the other nodes do. */
static void stop_in_order(struct node *node)
{
    bool late = node->now_ns >= node->phase_deadline_ns;

    if (node->phase == NODE_DRAINING &&
        (late || (clients_drained(node->clients) && node->blocking.count == 0)))
        hand_over(node);
    if (node->phase == NODE_HANDING &&
        (late || node->raft.role != RAFT_LEADER || node->raft.transfer_to == RAFT_NODE_NONE))
        enter_phase(node, NODE_FLUSHING, NODE_HANDOVER_MS);
    if (node->phase == NODE_FLUSHING &&
        (late || (node->raft.write_count == 0 && storage_prove(node->storage) &&
                  clients_delivered(node->clients)))) {
        logger_write(&node->logger, LOGGER_INFO, "stopped", "durable_index=%" PRIu64,
                     node->raft.durable_index);
        node->phase = NODE_STOPPED;
    }
}

/* -- When the next turn is due ----------------------------------------------------------------- */

static uint64_t next_deadline(const struct node *node)
{
    uint64_t deadline = node->raft.deadline_ms * NODE_NS_PER_MS;

    sooner(&deadline, peers_deadline_ns(node->peers));
    sooner(&deadline, clients_deadline_ns(node->clients));
    sooner(&deadline, node_expiry_deadline_ns(node));
    sooner(&deadline, node_snapshot_deadline_ns(node));
    sooner(&deadline, node_backup_deadline_ns(node));
    sooner(&deadline, node_transfer_deadline_ns(node));
    sooner(&deadline, node_forward_deadline_ns(node));
    sooner(&deadline, node_deposed_deadline_ns(node));
    sooner(&deadline, node_reads_deadline_ns(node));
    sooner(&deadline, node_blocking_deadline_ns(node));
    sooner(&deadline, node_leader_queue_deadline_ns(node));
    sooner(&deadline, node_group_deadline_ns(node));
    sooner(&deadline, node_scripts_deadline_ns(node));
    sooner(&deadline, node_admin_deadline_ns(node));
    sooner(&deadline, node_service_deadline_ns(node));
    sooner(&deadline, node_encryption_deadline_ns(node));
    if (node->phase != NODE_RUNNING)
        sooner(&deadline, node->phase_deadline_ns);
    if (node->phase ==
        NODE_FLUSHING) /* there is no event for the delivery of the last replies, so look often */
        sooner(&deadline, node->now_ns + NODE_DELIVERY_MS * NODE_NS_PER_MS);
    return deadline;
}

static void take_timeout(struct node *node)
{
    struct raft_event event = { .type = RAFT_TIMEOUT };

    if (node->now_ns / NODE_NS_PER_MS < node->raft.deadline_ms)
        return;
    node_step(node, &event, NULL);
    node_watch_leaderless(node);
}

static bool is_behind(const struct node *node)
{
    return node->applied_index < node->raft.commit_index;
}

/* -- The steps of a turn, as ARCHITECTURE.md counts them --------------------------------------- */

/* 1 */
static void wait_for_events(struct node *node)
{
    bool is_busy = peers_busy(node->peers) || clients_busy(node->clients) || is_behind(node) ||
                   node_admin_is_busy(node) || node_scripts_are_busy(node) ||
                   node_long_script_is_due(node) || node->disk.is_busy ||
                   node->memory.is_returned || node->old_kv != NULL ||
                   (node->kv != NULL && kv_has_cleared(node->kv));

    node->loop.wake_ns = next_deadline(node);
    node->now_ns = reactor_wait(node->reactor, node->loop.wake_ns, is_busy);
}

/* 2 */
static void take_flushes(struct node *node)
{
    reactor_dispatch(node->reactor, REACTOR_SIGNAL);
    reactor_dispatch(node->reactor, REACTOR_DISK);
}

/* 3 */
static void read_peers(struct node *node)
{
    reactor_dispatch(node->reactor, REACTOR_PEER);
    peers_set_patience(node->peers, raft_silence_ms(&node->raft));
    peers_turn(node->peers, node->now_ns);
    take_timeout(node);
}

/* 4. Returns whether much was applied. It learns first which clients have gone: what they have waited
 * for goes to others. */
static bool apply_committed(struct node *node)
{
    reactor_dispatch(node->reactor, REACTOR_CLIENT);
    bool has_applied_much = node_apply(node);
    node_refresh_users(node);

    node_serve_follower_reads(node);
    return has_applied_much;
}

/* 5. After much was applied, clients wait for the next turn. But not twice in a row, since a
 * follower that catches up has clients too; and not if a script or a large value waits for its
 * turn, or others would always come first. */
static void read_clients(struct node *node, bool has_applied_much)
{
    bool may_wait =
        !node->leaves_clients && !node->scripts.some_are_held && node->large.shared == NULL;

    node_level_turn(node);
    node_scripts_turn(node);
    node_retry_held_writes(node);
    node_retry_channels(node);
    node_resume(node);
    node->leaves_clients = has_applied_much && may_wait;
    if (!node->leaves_clients)
        clients_turn(node->clients, node->now_ns);
    node_admin_turn(node);
}

/* 6 */
static void propose(struct node *node)
{
    node_blocking_turn(node);
    node_leader_queue_turn(node);
    if (node_group_is_due(node))
        node_propose_batch(node);
    node_report_last_entries(node);
    node_end_scripts(node);
    node_watch_large(node);
    node_search_turn(node);
    node_address_turn(node);
    node_members_turn(node);
    node_open_round(node);
    node_request_read_index(node);
    node_deposed_turn(node);
    node_forward_turn(node);
    node_expire(node);
}

/* 7 */
static void send_and_flush(struct node *node)
{
    node_pulse_turn(node);
    node_send(node);
    node_send_snapshots(node);
    node_flush(node);
}

/* Checks what has become late, full or due since the last turn. */
static void watch(struct node *node)
{
    node_watch_disk(node);
    peers_flush(node->peers); /* a flush that returned at once may have released messages */
    node_watch_commits(node);
    node_watch_expired_reads(node);
    node_watch_ports(node);
    node_watch_start(node);
    node_watch_encryption(node);
    node_forget_promise(node);
    node_service_turn(node);
    node_backup_turn(node);
}

/* 8 */
static void send_replies(struct node *node)
{
    clients_flush(node->clients);
    /* Answers to clients of other nodes are ready only now, and the next turn may be a heartbeat
     * away. */
    peers_flush(node->peers);
}

/* 9 */
static void work_in_background(struct node *node)
{
    node_prepare_disk(node);
    node_snapshot_turn(node);
    node_transfer_turn(node);
    node_memory_turn(node);
}

/* Two orders matter for safety: the proposal comes after the turn's reads and writes were
 * collected, and reads are released before later entries are applied.
 *
 * Any step may hold long work. The next one must know the time, or it would give keys too little of
 * it, and take other nodes for silent. */
bool node_turn(struct node *node)
{
    wait_for_events(node);
    uint64_t begun_ns = node->now_ns;

    node_breath_begin(node);
    take_flushes(node);
    node_resume(node);
    read_peers(node);
    node_resume(node);
    bool has_applied_much = apply_committed(node);
    node_resume(node);
    read_clients(node, has_applied_much);
    node_resume(node);
    propose(node);
    node_resume(node);
    send_and_flush(node);
    if (node->phase == NODE_FAILED)
        return false; /* queued replies may promise something that is not durable */
    node_resume(node);
    watch(node);
    send_replies(node);
    work_in_background(node);
    if (node->phase != NODE_RUNNING)
        stop_in_order(node);
    node_resume(node);
    node_watch_loop(node, begun_ns);
    return node->phase != NODE_STOPPED && node->phase != NODE_FAILED;
}

int node_exit_code(const struct node *node)
{
    if (node->phase != NODE_STOPPED)
        return NODE_EXIT_FAILED;
    bool was_removed = strcmp(node_membership(node), "removed") == 0;
    return node->options.is_spawned && was_removed ? NODE_EXIT_REMOVED : NODE_EXIT_OK;
}
