#include "server/node/members/feature_level.h"

#include <inttypes.h>

#include "server/node/effects.h"
#include "server/node/state.h"

#define LEVEL_BYTES_MAX 256     /* the entries that this file makes are smaller */
#define UNKNOWN_MS 10000        /* a member that has not connected by then counts as down */
#define RAISED_MS 15000         /* after a start, the level has usually been raised by then */
#define WALL_CLOCK_STEP_MS 1000 /* a larger difference means that the wall clock was set */

static bool has_room(const struct node *node)
{
    return storage_room(node->storage, LEVEL_BYTES_MAX, false);
}

/* Whether our entry that raises the level is still on its way. One of an earlier term may have been
 * lost. */
static bool is_being_raised(const struct node *node)
{
    return node->level.term == node->raft.term && node->level.index > node->applied_index;
}

bool node_takes_ops(const struct node *node)
{
    return node->identity.feature_level >= ENTRY_LEVEL_OPS &&
           (node->level.timed_term == node->raft.term ||
            !has_room(node)); /* on a full disk, the call is refused in any case */
}

/* The level that the cluster is to have next; the one that it has: none. */
static uint32_t next_level(const struct node *node)
{
    uint32_t level = node->identity.feature_level;

    if (level < ENTRY_LEVEL_PREVIOUS)
        return ENTRY_LEVEL_PREVIOUS;
    if (level == ENTRY_LEVEL_KNOWN || node->level.timed_term != node->raft.term ||
        peers_have_older(node->peers))
        return level;
    bool has_waited = node->now_ns - node->level.timed_ns >= UNKNOWN_MS * NODE_NS_PER_MS;
    return has_waited || !peers_have_unknown(node->peers) ? ENTRY_LEVEL_KNOWN : level;
}

/* The level that a node which has just started is about to learn of; 0: it has run for longer. */
static uint32_t level_soon(const struct node *node)
{
    if (node->now_ns - node->started_ns >= RAISED_MS * NODE_NS_PER_MS)
        return 0;
    return peers_have_older(node->peers) ? ENTRY_LEVEL_PREVIOUS : ENTRY_LEVEL_KNOWN;
}

static void raise_level(struct node *node, uint32_t level)
{
    uint8_t bytes[ENTRY_HEADER_SIZE + ENTRY_LEVEL_SIZE];

    entry_level_encode(bytes + ENTRY_HEADER_SIZE, level);
    node->level.term = node->raft.term;
    node->level.index = node_propose(node, ENTRY_LEVEL, bytes, sizeof bytes, 0);
    logger_write(&node->logger, LOGGER_INFO, "raising the cluster's feature level",
                 "level=%" PRIu32 " index=%" PRIu64, level, node->level.index);
}

/* Unix time minus the log clock. Both are rounded down, so 1 ms is added: no key lives longer than
 * until its given time. */
static int64_t unix_ms(const struct node *node)
{
    return (int64_t)os_wall_ms(node->os) - (int64_t)log_clock_ms(&node->clock, node->now_ns) + 1;
}

/* Whether the wall clock was set since we recorded it. A machine that has just booted may correct
 * its clock by hours. */
static bool was_wall_clock_set(const struct node *node)
{
    int64_t by_ms = unix_ms(node) - node->level.unix_ms;

    return by_ms > WALL_CLOCK_STEP_MS || by_ms < -WALL_CLOCK_STEP_MS;
}

static void tell_unix_time(struct node *node)
{
    uint8_t call_bytes[KV_OP_HEADER_SIZE];
    uint8_t bytes[ENTRY_HEADER_SIZE + KV_RECORD_HEADER_SIZE + sizeof call_bytes];

    node->level.unix_ms = unix_ms(node);
    const struct kv_op op = {
        .opcode = KV_OP_SET_UNIX_TIME,
        .numbers = { node->level.unix_ms },
    };
    const struct kv_record record = {
        .type = KV_RECORD_OP,
        .value = call_bytes,
        .value_size = sizeof call_bytes,
    };

    node->level.timed_term = node->raft.term;
    node->level.timed_ns = node->now_ns;
    kv_op_encode(&op, call_bytes);
    (void)kv_record_encode(&record, bytes + ENTRY_HEADER_SIZE);
    node_propose(node, ENTRY_COMMANDS, bytes, sizeof bytes, 1);
}

void node_level_turn(struct node *node)
{
    const struct raft *raft = &node->raft;
    bool is_raised = node->identity.feature_level >= ENTRY_LEVEL_OPS;

    if (node->identity.feature_level == ENTRY_LEVEL_KNOWN)
        peers_refuse_older(node->peers);
    clients_set_level(node->clients, node->identity.feature_level, level_soon(node));
    if (raft->role != RAFT_LEADER || raft->transfer_to != RAFT_NODE_NONE || node->kv == NULL ||
        node->long_script.stack != NULL || !has_room(node))
        return;
    if (next_level(node) > node->identity.feature_level && !is_being_raised(node)) {
        raise_level(node, next_level(node));
    } else if (is_raised && node->level.timed_term != raft->term) {
        tell_unix_time(node);
    } else if (is_raised && was_wall_clock_set(node)) {
        logger_write(&node->logger, LOGGER_INFO, "the wall clock was set: telling it to all nodes",
                     "by_ms=%" PRId64, unix_ms(node) - node->level.unix_ms);
        tell_unix_time(node);
    }
}
