/* node_step() passes an event to Raft and carries out the effects, all in this one place. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "server/node/apply.h"
#include "server/node/effects.h"
#include "server/node/state.h"

void node_fail(struct node *node, const char *what, const char *why)
{
    char quoted[LOGGER_QUOTE_MAX];

    if (node->phase == NODE_FAILED)
        return;
    node->phase = NODE_FAILED;
    if (node->failure != NULL) {
        (void)error_set(node->failure, -EPROTONOSUPPORT, "%s: %s", what, why);
        return;
    }
    logger_write(&node->logger, LOGGER_ERROR, "node stops", "what=\"%s\" why=%s", what,
                 logger_quote(why, quoted));
}

void node_fail_with_code(struct node *node, const char *what, int code)
{
    struct error error;

    if (code == -ESTALE) {
        what = "the data directory was moved or replaced";
        error_set(&error, code,
                  "'%s/%" PRIu32
                  "' or its log was renamed, removed, replaced or mounted over. All acknowledged "
                  "data is in the original directory: put that back before the next start",
                  node->config->path, node->self->id);
    } else {
        error_set_errno(&error, code, "a system call failed");
    }
    node_fail(node, what, error.text);
}

/* Appends an entry to the log. After a failure the log ends before it, and nothing may follow. */
static void keep_entry(struct node *node, const struct entry *entry)
{
    if (node->phase == NODE_FAILED)
        return;
    int code = storage_append(node->storage, entry);
    if (code < 0)
        node_fail_with_code(node, "cannot append to the log", code);
    node_terms_note(&node->terms, entry->term, entry->index, entry->chain);
    log_clock_note(&node->clock, entry->clock_ms, node->now_ns);
}

static void keep_leaders_entries(struct node *node, const struct raft_effects *effects,
                                 const struct entry *entries)
{
    for (uint64_t index = effects->first; index <= effects->last; index++) {
        const struct entry *entry = &entries[effects->skip + (index - effects->first)];
        assert(entry->index == index);
        keep_entry(node, entry);
    }
}

/* The entry has our term, since only a leader adds entries. */
void node_keep_own_entry(struct node *node, enum entry_kind kind, uint8_t *bytes, size_t size,
                         uint32_t count)
{
    struct entry entry = {
        .size = (uint32_t)size,
        .kind = (uint16_t)kind,
        .term = node->raft.term,
        .index = node->raft.last_index,
        .clock_ms =
            node->entry_ms != 0 ? node->entry_ms : log_clock_next_ms(&node->clock, node->now_ns),
        .count = count,
    };
    if (node->pending.proposed != NULL && bytes == node->pending.proposed->bytes)
        entry.shared = node->pending.proposed;
    /* a start takes entries of any other kind as proof that the first entry has committed */
    assert(kind == ENTRY_GENESIS || kind == ENTRY_NOOP || node->kv != NULL);
    entry_seal(bytes, storage_chain(node->storage, entry.index - 1), &entry, &node->steps);
    keep_entry(node, &entry);
}

/* A random number that makes the first entries of two leaders differ. If most data directories are
 * set back to older copies, a term may come again, with the same first entry, even to the
 * millisecond. */
static uint32_t draw_mark(struct node *node)
{
    uint32_t drawn;

    os_random(node->os, &drawn, sizeof drawn);
    return drawn % ENTRY_MARK_END;
}

/* Appends the no-op that begins our term (Raft §8). In a new cluster, it is the genesis entry
 * instead: it has the random id and hash key of the cluster, and its first members. */
static void keep_noop(struct node *node)
{
    uint8_t bytes[ENTRY_HEADER_SIZE + ENTRY_GENESIS_SIZE_MAX] = { 0 };
    struct entry_genesis genesis = { .identity.feature_level = ENTRY_FEATURE_LEVEL };

    if (node->raft.last_index > 1) {
        node_keep_own_entry(node, ENTRY_NOOP, bytes, ENTRY_HEADER_SIZE, draw_mark(node));
        return;
    }
    os_random(node->os, genesis.identity.cluster_id, sizeof genesis.identity.cluster_id);
    os_random(node->os, genesis.identity.hash_key, sizeof genesis.identity.hash_key);
    genesis.members = node->members.now;
    node_record_directories(node, &genesis.members);
    size_t size = entry_genesis_encode(bytes + ENTRY_HEADER_SIZE, &genesis);
    node_keep_own_entry(node, ENTRY_GENESIS, bytes, ENTRY_HEADER_SIZE + size, 0);
}

static void note_role(struct node *node, const struct raft_event *event)
{
    const struct raft *raft = &node->raft;

    if (raft->role == RAFT_LEADER || raft->role == RAFT_FOLLOWER)
        logger_write(&node->logger, LOGGER_INFO,
                     raft->role == RAFT_LEADER ? "became leader" : "became follower",
                     "term=%" PRIu64 " last_index=%" PRIu64 " commit_index=%" PRIu64 "%s",
                     raft->term, raft->last_index, raft->commit_index,
                     raft->role == RAFT_LEADER ? "" : " hint=\"another node leads, or will soon\"");
    else
        logger_write(&node->logger, LOGGER_DEBUG, "campaigns", "role=%s term=%" PRIu64,
                     raft_role_name(raft->role), raft->term);
    if (raft->role == RAFT_CANDIDATE)
        node->counters.elections++;
    if (raft->role == RAFT_LEADER) {
        node->commits.moved_ns = node->now_ns; /* it may have been paused before */
        node_find_changes_of_users(node);
    }
    if (raft->role != RAFT_LEADER) {
        if (event->type != RAFT_APPEND) /* otherwise carry_out() has done it */
            node_depose(node);
        node_fail_pending(node, "the leadership was lost before the answer was certain");
        node_leader_queue_clear(node);
        node_end_channels(node);
    }
}

/* A leader that is being removed steps down in the very step in which the removal commits. The
 * client that asked for it should hear that it is done, not that the outcome is unknown. But after
 * an append from a new leader, other entries may have committed at the indexes of ours, and the
 * clients that wait for ours must not be told that they are done. This applies a bounded amount, as
 * in a turn: a leader that has just restarted may have its whole log to apply. */
static void answer_committed(struct node *node, const struct raft_event *event)
{
    if (node->pending.count > 0 && event->type != RAFT_APPEND)
        (void)node_apply(node);
}

static void note_leader(struct node *node)
{
    const struct raft *raft = &node->raft;

    if (node->counters.leader_changes > 0) /* the first leader replaces none */
        node_held_on_failover(node);
    node->counters.leader_changes++;
    peers_recheck_links(node->peers);
    if (raft->leader == RAFT_NODE_NONE) {
        logger_write(&node->logger, LOGGER_INFO, "no leader known", "term=%" PRIu64, raft->term);
        return;
    }
    node->peer_refusal = FRAME_ACCEPTED;
    node->leaderless = (struct node_leaderless){ 0 };
    if (node_leader_address(node) != NULL)
        clients_announce_leader(node->clients, node_leader_address(node));
    if (raft->leader != raft->id)
        logger_write(&node->logger, LOGGER_INFO, "follows", "leader=%" PRIu32 " term=%" PRIu64,
                     raft->leader, raft->term);
}

/* Carries out the effects in the order of struct raft_effects. node_propose() appends proposals
 * itself, as it has their bytes. Reads are released before node_apply() may pass their index, so a
 * read never sees a write that the same connection sent after it. */
static void carry_out(struct node *node, const struct raft_event *event,
                      const struct entry *entries)
{
    const struct raft_effects *effects = &node->effects;

    if (effects->role_changed || node->raft.transfer_to != RAFT_NODE_NONE)
        node_interrupt_script(node);
    if (effects->role_changed && event->type == RAFT_APPEND)
        node_depose(node); /* the entries may replace ours */
    if (effects->save_vote)
        node_save_vote(node);
    if (event->type == RAFT_INSTALLED) { /* its entries are not applied, even if the log has them */
        node_forward_on_snapshot(node);
        node_blocking_on_snapshot(node);
    }
    if (effects->log_reset)
        node_reset_log(node);
    if (effects->noop)
        keep_noop(node);
    else if (effects->first != 0 && event->type == RAFT_APPEND)
        keep_leaders_entries(node, effects, entries);
    else if (effects->first != 0 && (event->type == RAFT_CHANGE || event->type == RAFT_LEAVE))
        node_keep_members(node);
    if (effects->members_changed || node_members_moved(node))
        node_members_changed(node, event);
    if (effects->write_seq != 0)
        node->disk.write_seq = effects->write_seq;
    if (effects->unbarred) {
        storage_unbar(node->storage);
        logger_write(&node->logger, LOGGER_INFO, "damaged data recovered", "durable_index=%" PRIu64,
                     node->raft.durable_index);
    }

    if (effects->commit_moved)
        node_time_commits(node);
    node_note_history(node);
    for (int i = 0; i < effects->message_count && node->phase != NODE_FAILED; i++)
        node_send_message(node, &effects->messages[i]);

    for (int i = 0; i < effects->released_count; i++)
        node_release_reads(node, &effects->released[i]);
    if (effects->role_changed) {
        answer_committed(node, event);
        note_role(node, event);
    }
    if (effects->leader_changed)
        note_leader(node);
}

/* Enlarges Raft's list of term runs, which must not grow during a step. */
static void make_room_for_runs(struct node *node)
{
    if (raft_runs_spare(&node->raft) >= RAFT_RUNS_SPARE)
        return;
    uint32_t capacity = 2 * node->raft.run_capacity + RAFT_RUNS_SPARE;
    struct raft_term_run *runs = malloc(capacity * sizeof *runs);
    if (runs == NULL)
        abort();
    free(raft_give_runs(&node->raft, runs, capacity));
}

/* The current time, for reads and appends under leases: the turn began before it read the message
 * or request. */
static uint64_t fresh_ms(const struct node *node, const struct raft_event *event)
{
    bool is_wanted = event->type == RAFT_READ || event->type == RAFT_APPEND;

    return node->raft.leases && is_wanted ? os_now_ns(node->os) / NODE_NS_PER_MS : 0;
}

void node_step(struct node *node, struct raft_event *event, const struct entry *entries)
{
    if (node->phase == NODE_FAILED)
        return;
    make_room_for_runs(node);
    event->now_ms = node->now_ns / NODE_NS_PER_MS;
    event->fresh_ms = fresh_ms(node, event);
    if (event->type == RAFT_TIMEOUT || event->type == RAFT_TIMEOUT_NOW)
        event->lacks_room = node->raft.role != RAFT_LEADER && !node_has_room_to_lead(node);
    raft_step(&node->raft, event, &node->effects);
    carry_out(node, event, entries);
}

uint64_t node_propose(struct node *node, enum entry_kind kind, uint8_t *bytes, size_t size,
                      uint32_t count)
{
    struct raft_event event = { .type = RAFT_PROPOSE };

    assert(!node_runs_long_script(node));
    if (node->raft.commit_index == node->raft.last_index && !node->commits.are_stalled)
        node->commits.moved_ns = node->now_ns; /* a flush in this turn may take long */
    node_step(node, &event, NULL);
    assert(node->phase == NODE_FAILED || node->effects.refusal == RAFT_ACCEPTED);
    if (node->phase != NODE_FAILED)
        node_keep_own_entry(node, kind, bytes, size, count);
    return node->raft.last_index;
}
