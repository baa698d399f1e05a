/* For which waits a leader may log a call:
 *
 *     S36  no element goes to a node that cannot deliver it: not to one whose disk is full, that needs a snapshot, or that
 *          has long taken none of the committed entries that it lacks; and not to a wait that its node has given up
 *
 * A leader is judged by what it has heard. A call may join a batch long before that becomes an entry, but not before the
 * previous batch did: so it counts what the leader has known since then.
 *
 * A call names the process of its wait by a number. The consumer of an XREADGROUP shows which node that is. */
#include <inttypes.h>

#include "raft/disks.h"
#include "tests/sim/rules/oracle_state.h"

/* A leader may notice this many heartbeats late that a follower is stuck. */
#define LATE_HEARTBEATS 3
/* A younger wait may reach the leader together with the word that the snapshot is installed. */
#define TOLD_NS UINT64_C(500000000)

/* A leader that is paused notices nothing, so a step counts for a heartbeat at most. */
static void follow(struct follower *follower, const struct raft *raft, const struct raft_peer *peer,
                   uint64_t passed_ms)
{
    const uint64_t limit_ms = raft->election_ms_min + raft_patience_ms(peer->disk_ms) +
                              LATE_HEARTBEATS * (uint64_t)raft->heartbeat_ms;
    const bool is_stuck = peer->match == follower->match && peer->match < raft->commit_index;

    follower->match = peer->match;
    follower->stuck_ms = !is_stuck ? 0 : follower->stuck_ms + passed_ms;
    follower->unable = peer->full                      ? "has a full disk"
                       : peer->needs_snapshot          ? "needs a snapshot"
                       : follower->stuck_ms > limit_ms ? "has long taken no entry"
                                                       : NULL;
    if (follower->unable == NULL)
        follower->batches = 0;
}

void waits_on_step(struct oracle *oracle, int slot, const struct raft *raft,
                   const struct raft_effects *effects)
{
    struct follower *followers = oracle->nodes[slot].followers;
    const uint64_t passed_ms = raft->now_ms - oracle->before.now_ms;

    if (raft->role != RAFT_LEADER)
        return;
    for (int i = 0; i < RAFT_VOTERS_MAX && (effects->role_changed || effects->members_changed); i++)
        followers[i] = (struct follower){ 0 };
    for (int i = 0; i < raft->peer_count; i++) {
        const int other = oracle_slot_of(oracle, raft->peers[i].id);
        if (other >= 0)
            follow(&followers[other], raft, &raft->peers[i],
                   passed_ms < raft->heartbeat_ms ? passed_ms : raft->heartbeat_ms);
    }
}

/* The node's word may be long on its way. But a leader that has sent it a snapshot needs none. */
void oracle_group_given_up(struct oracle *oracle, uint64_t number)
{
    struct group_read *read = &oracle->group_reads[number - 1];
    const struct watched *node = &oracle->nodes[read->node];
    uint64_t last = oracle->ledger.last;

    for (int slot = 0; slot < RAFT_VOTERS_MAX; slot++)
        if (last < oracle->nodes[slot].log.last)
            last = oracle->nodes[slot].log.last;
    read->given_up_before = last + 1;
    if (node->installed_ns > read->asked_ns + TOLD_NS)
        read->snapshot_term = node->installed_term;
}

/* -1: not known. */
static int home_of(const struct oracle *oracle, const struct kv_record *command)
{
    for (int slot = 0; slot < RAFT_VOTERS_MAX; slot++)
        if (oracle->nodes[slot].origin == command->client)
            return slot;
    return -1;
}

static void check_call(struct oracle *oracle, int leader, const struct entry *entry,
                       const struct kv_record *command)
{
    const struct kv_op call = kv_record_op(command);
    const struct group_read *read =
        call.opcode == KV_OP_XREADGROUP ? elements_find_read(oracle, &call) : NULL;

    if (kv_op_def(call.opcode)->blocks.on == OP_NOT_BLOCKED)
        return; /* it puts something back, or releases a held pop */
    if (read != NULL)
        oracle->nodes[read->node].origin = command->client;
    const int home = home_of(oracle, command);
    if (home < 0 || home == leader)
        return;
    const struct follower *follower = &oracle->nodes[leader].followers[home];
    if (follower->batches > 0)
        trace_fail(oracle->options.trace, "S36",
                   "entry %" PRIu64 " of node %d serves a wait of node %d, which %s", entry->index,
                   leader, home, follower->unable);
    if (read != NULL && read->given_up_before != 0 &&
        (follower->batch_match >= read->given_up_before || entry->term == read->snapshot_term))
        trace_fail(oracle->options.trace, "S36",
                   "entry %" PRIu64 " of node %d serves a wait that node %d has given up",
                   entry->index, leader, home);
}

void waits_on_entry(struct oracle *oracle, int slot, const struct entry *entry)
{
    struct kv_record command;
    size_t size;

    if (entry->kind != ENTRY_COMMANDS)
        return;
    for (size_t at = 0, end = entry->size - ENTRY_HEADER_SIZE;
         at < end && (size = kv_record_decode(entry->payload + at, end - at, &command)) > 0;
         at += size)
        if (is_of_wait(&command))
            check_call(oracle, slot, entry, &command);
    for (int i = 0; i < RAFT_VOTERS_MAX; i++) {
        struct follower *follower = &oracle->nodes[slot].followers[i];
        follower->batches += follower->unable != NULL;
        follower->batch_match = follower->match;
    }
}
