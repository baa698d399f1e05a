/* The rules of nodes and their steps. For each step: the state before it is copied (some hundred
 * bytes), and what the step says, sends and changes is held against the logs, disks and ledger that
 * the oracle keeps. What a node has on disk it is told by the disk, never by the node:
 *
 *     S1   one leader a term                         when a node begins to lead
 *     S2   one vote a term, counting votes sent      for each vote that leaves, and each on a disk
 *     S3   durable before promised                   for each message
 *     S4   nothing goes back                         each step; each start against the disk
 *     S5   a leader's log only grows                 each step
 *     S6   equal index and term, equal log           each entry that joins a log, or leaves in a message
 *     S7   a leader has all that has committed       when a node begins to lead
 *     S10  commit within what is proven              when a commit index moves (oracle_ledger.c)
 *     S11  match within what is durable there        when a match index moves
 *     S16  reads: rounds release no past             when a round is released
 *     S25  promises (oracle_lease.c)                 each vote; each read by a lease
 *     S20  the table's cell fits the state           each step; raft_check() too
 *     S12  members: see oracle_members.c             each step; each change
 *     S13  who does not vote elects nobody           when a node begins to lead
 *     S14  the log begins where a snapshot ends      when its beginning moves
 *     S22  recovery invents nothing                  each recovered entry
 *
 * An entry joins the node's log behind the step that let it in, so what needs the step's own entries
 * waits for the next call for that node. */
#include <assert.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/rules/oracle_state.h"
#include "tests/sim/rules/raft_check.h"

#define POS "%" PRIu64 "/%" PRIu64 /* term/index */

void raft_check_length(const struct oracle *oracle, int slot, const struct raft *raft)
{
    const struct watched *node = &oracle->nodes[slot];

    if (raft->last_index != node->log.last)
        trace_fail(oracle->options.trace, "S6",
                   "node %d counts %" PRIu64 " entries, and has kept %" PRIu64, slot,
                   raft->last_index, node->log.last);
}

/* -- The log ------------------------------------------------------------------------------------- */

static void drop(struct oracle *oracle, int slot, uint64_t index)
{
    struct watched *node = &oracle->nodes[slot];

    if (index <= node->commit_index)
        trace_fail(oracle->options.trace, "S8",
                   "node %d drops its log from %" PRIu64 " on, and has committed %" PRIu64, slot,
                   index, node->commit_index);
    if (index > node->log.last)
        return;
    durable_on_drop(oracle, slot, index, 0);
    node->log.last = index - 1;
}

/* Its bytes are here for the first time: they must be what they say, and continue the log. */
static void take_bytes(struct oracle *oracle, int slot, struct known *known,
                       const struct known *previous, const struct entry *entry)
{
    struct entry parsed;
    uint64_t chain = previous == NULL ? 0 : previous->chain;
    bool is_good = entry_parse(entry->bytes, entry->size, &parsed, NULL) == ENTRY_GOOD &&
                   parsed.size == entry->size && parsed.index == entry->index &&
                   parsed.term == entry->term && parsed.chain == entry->chain;

    if (!is_good || !entry_follows(entry, chain, NULL))
        trace_fail(oracle->options.trace, "S6", "node %d keeps an entry " POS " that %s", slot,
                   entry->term, entry->index,
                   is_good ? "does not continue its log" : "is not whole");
    known->bytes = malloc(entry->size);
    if (known->bytes == NULL)
        abort();
    memcpy(known->bytes, entry->bytes, entry->size);
    known->size = entry->size;
    known->previous = previous;
    members_note_entry(oracle, known, &parsed);
}

static void check_copy(const struct oracle *oracle, int slot, const struct known *known,
                       const struct known *previous, const struct entry *entry)
{
    if (known->previous != previous)
        trace_fail(oracle->options.trace, "S6",
                   "node %d has entry " POS " behind other entries than those it was made for",
                   slot, entry->term, entry->index);
    if (entry->bytes == NULL) /* recovered, and not read: its chain says what it is */
        return;
    if (known->size != entry->size || memcmp(known->bytes, entry->bytes, entry->size) != 0)
        trace_fail(oracle->options.trace, "S6",
                   "node %d has entry " POS " with other bytes than it was made of", slot,
                   entry->term, entry->index);
}

static void check_origin(const struct oracle *oracle, int slot, const struct entry *entry)
{
    const struct watched *node = &oracle->nodes[slot];

    if (entry->index < 1 || entry->index > node->log.last + 1)
        trace_fail(oracle->options.trace, "S6",
                   "node %d keeps entry " POS " behind a log that ends at %" PRIu64, slot,
                   entry->term, entry->index, node->log.last);
    if (node->is_starting && !node->is_damaged &&
        oracle_find_known(oracle, entry->index, entry->term) == NULL)
        trace_fail(oracle->options.trace, "S22",
                   "node %d recovers entry " POS ", which nobody has ever made", slot, entry->term,
                   entry->index);
}

void oracle_appended(struct oracle *oracle, int slot, const struct entry *entry)
{
    struct watched *node = &oracle->nodes[slot];

    assert(node->runs || node->is_starting);
    check_origin(oracle, slot, entry);
    if (entry->index <= node->log.last)
        drop(oracle, slot, entry->index);

    struct memory *before = memory_enter(NULL);
    const struct known *previous = mirror_at(&node->log, entry->index - 1);
    struct known *known =
        oracle_get_known(oracle, slot, "log", entry->index, entry->term, entry->chain);
    bool is_own = known->bytes == NULL && node->runs;
    if (known->bytes == NULL)
        take_bytes(oracle, slot, known, previous, entry);
    else
        check_copy(oracle, slot, known, previous, entry);
    mirror_put(&node->log, known);
    memory_enter(before);
    if (is_own) {
        clock_on_entry(oracle, slot, entry);
        waits_on_entry(oracle, slot, entry);
    }

    struct drops *drops = &node->drops;
    if (drops->count > 0 && drops->items[drops->count - 1].by == NULL)
        drops->items[drops->count - 1].by = known;
}

/* -- Leaders ------------------------------------------------------------------------------------- */

static void note_leader(struct oracle *oracle, int slot, const struct raft *raft)
{
    struct memory *before = memory_enter(NULL);
    oracle->leaders = oracle_grow(oracle->leaders, oracle->leader_count, &oracle->leader_capacity,
                                  sizeof *oracle->leaders);
    memory_enter(before);
    size_t place = oracle->leader_count;
    while (place > 0 && oracle->leaders[place - 1].term >= raft->term)
        place--;
    if (place < oracle->leader_count && oracle->leaders[place].term == raft->term)
        trace_fail(oracle->options.trace, "S1",
                   "node %d leads term %" PRIu64 ", which node %d has led", slot, raft->term,
                   oracle->leaders[place].node);
    memmove(&oracle->leaders[place + 1], &oracle->leaders[place],
            (oracle->leader_count - place) * sizeof *oracle->leaders);
    oracle->leaders[place] = (struct leader_of_term){ .term = raft->term, .node = slot };
    oracle->leader_count++;
    oracle->stats.elections++;
}

/* The node has begun to lead: S1, S7. A late winner of an old term need not have what leaders of newer
 * terms have committed meanwhile. */
static void check_new_leader(struct oracle *oracle, int slot, const struct raft *raft)
{
    uint64_t committed = oracle->ledger.last;

    while (committed > 0 && oracle->commit_terms[committed - 1] >= raft->term)
        committed--;
    note_leader(oracle, slot, raft);
    members_check_votes(oracle, slot, raft);
    if (mirror_at(&oracle->nodes[slot].log, committed) != mirror_at(&oracle->ledger, committed))
        trace_fail(oracle->options.trace, "S7",
                   "node %d leads term %" PRIu64 " without entry " POS ", which has committed",
                   slot, raft->term, mirror_at(&oracle->ledger, committed)->term, committed);
    trace_line(oracle->options.trace, slot, "leads term %" PRIu64 " from %" PRIu64, raft->term,
               raft->last_index);
}

/* S11, for each match that has moved. */
static void check_matches(const struct oracle *oracle, int slot, const struct raft *raft)
{
    const struct raft *before = &oracle->before;
    bool is_new = before->role != RAFT_LEADER || before->term != raft->term;

    for (int i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        bool same = !is_new && peer->match == before->peers[i].match;
        if (same || peer->match == 0)
            continue;
        int other = oracle_slot_of(oracle, peer->id);
        const struct known *known = mirror_at(&oracle->nodes[slot].log, peer->match);
        if (known == NULL || other < 0 || (known->ever_durable >> other & 1) == 0)
            trace_fail(oracle->options.trace, "S11",
                       "node %d believes that node %d has its log up to %" PRIu64
                       " durably, which it never had",
                       slot, other, peer->match);
        if (peer->next <= peer->match)
            trace_fail(oracle->options.trace, "S11",
                       "node %d would send node %d index %" PRIu64 " next, which matches already",
                       slot, other, peer->next);
    }
}

/* -- Messages ------------------------------------------------------------------------------------ */

/* A pre-vote and its yes bind nobody. */
static bool binds(const struct raft_message *message)
{
    if (message->type == RAFT_VOTE)
        return !message->vote.pre_vote;
    if (message->type == RAFT_VOTE_REPLY)
        return !(message->vote_reply.pre_vote && message->vote_reply.granted);
    return true;
}

/* S2 and S3 of a vote that leaves: for itself, or for the one it is sent to. */
static void check_vote(struct oracle *oracle, int slot, uint64_t term, uint32_t candidate)
{
    struct watched *node = &oracle->nodes[slot];

    if (node->durable_term != term || node->durable_vote != candidate)
        trace_fail(oracle->options.trace, "S3",
                   "node %d votes for %" PRIu32 " in term %" PRIu64
                   ", and that vote is not on its disk",
                   slot, candidate, term);
    bool is_second = node->sent_vote_term == term && node->sent_vote != candidate;
    if (is_second || node->sent_vote_term > term)
        trace_fail(oracle->options.trace, "S2",
                   "node %d votes for %" PRIu32 " in term %" PRIu64 ", and has voted for %" PRIu32
                   " in term %" PRIu64,
                   slot, candidate, term, node->sent_vote, node->sent_vote_term);
    node->sent_vote_term = term;
    node->sent_vote = candidate;
}

/* S13: who has lost a part of its log helps to elect nobody before it has back what it may have helped to
 * commit: a leader without that may be what comes of it. What has committed without it, others hold. */
static void check_elector(const struct oracle *oracle, int slot)
{
    const struct watched *node = &oracle->nodes[slot];

    if (mirror_at(&node->durable, node->owed) != mirror_at(&oracle->ledger, node->owed))
        trace_fail(oracle->options.trace, "S13",
                   "node %d has lost a part of its log, and helps to elect without entry %" PRIu64
                   ", which has committed",
                   slot, node->owed);
}

/* S13: who has lost its directory knows nothing, and must not help to elect one who lags, and who says that
 * there is a cluster. Who does not know that himself may get the vote, and it counts for nothing, since he knows
 * which directory is lost (oracle_is_known). Where both logs are empty, one of the two would begin another
 * cluster: S1 and S8 see that. */
static void check_memory(const struct oracle *oracle, int slot, uint32_t candidate)
{
    int other = oracle_slot_of(oracle, candidate);
    bool is_empty = oracle->nodes[slot].log.last == 0;

    if (is_empty && oracle_is_lost(oracle, slot) && members_know_cluster(&oracle->nodes[other].log))
        trace_fail(oracle->options.trace, "S13",
                   "node %d has lost its data directory, and votes for %" PRIu32, slot, candidate);
}

/* S3 of an acknowledgement. */
static void check_ack(const struct oracle *oracle, int slot, const struct raft_append_reply *reply)
{
    const struct watched *node = &oracle->nodes[slot];
    uint64_t index = reply->durable_index;
    const struct known *own = mirror_at(&node->log, index);

    if (index > 0 && (own == NULL || mirror_at(&node->durable, index) != own))
        trace_fail(oracle->options.trace, "S3",
                   "node %d acknowledges index %" PRIu64 ", and its disk has its log up to %" PRIu64
                   " at most",
                   slot, index, node->durable.last);
}

static bool has_at(const struct watched *node, uint64_t index, uint64_t term)
{
    const struct known *known = mirror_at(&node->log, index);
    return known == NULL ? index == 0 && term == 0 : known->term == term;
}

/* S6: what a leader sends is its own log. */
static void check_sent(const struct oracle *oracle, int slot, const struct raft_append *append)
{
    const struct watched *node = &oracle->nodes[slot];
    bool is_own = has_at(node, append->prev.index, append->prev.term);

    for (uint32_t i = 0; is_own && i < append->entry_count; i++)
        is_own = has_at(node, append->prev.index + 1 + i, append->entry_terms[i]);
    if (!is_own)
        trace_fail(oracle->options.trace, "S6",
                   "node %d sends %" PRIu32 " entries behind " POS ", which is not its log", slot,
                   append->entry_count, append->prev.term, append->prev.index);
}

static void check_message(struct oracle *oracle, int slot, const struct raft *raft,
                          const struct raft_message *message)
{
    const struct watched *node = &oracle->nodes[slot];

    if (message->type == RAFT_VOTE ||
        (message->type == RAFT_VOTE_REPLY && message->vote_reply.granted)) {
        check_elector(oracle, slot);
        lease_check_elector(oracle, slot, message->term);
    }
    if (message->type == RAFT_VOTE_REPLY && message->vote_reply.granted)
        check_memory(oracle, slot, message->to);
    if (!binds(message))
        return;
    if (node->durable_term < message->term)
        trace_fail(oracle->options.trace, "S3",
                   "node %d speaks in term %" PRIu64 ", and its disk knows term %" PRIu64, slot,
                   message->term, node->durable_term);
    if (message->type == RAFT_VOTE)
        check_vote(oracle, slot, message->term, raft->id);
    else if (message->type == RAFT_VOTE_REPLY && message->vote_reply.granted)
        check_vote(oracle, slot, message->term, message->to);
    else if (message->type == RAFT_APPEND_REPLY && message->append_reply.success)
        check_ack(oracle, slot, &message->append_reply);
    else if (message->type == RAFT_APPEND)
        check_sent(oracle, slot, &message->append);
}

/* -- Read rounds --------------------------------------------------------------------------------- */

/* The newest of this number: a read by a lease has that of the round before it. */
static const struct round_begun *find_round(const struct watched *node, uint64_t round)
{
    for (uint64_t i = 1; i <= node->rounds_begun && i <= ROUNDS_KEPT; i++) {
        const struct round_begun *begun = &node->rounds[(node->rounds_begun - i) % ROUNDS_KEPT];
        if (begun->round == round)
            return begun;
    }
    return NULL;
}

/* S16, the core's part: a read sees every commit from before its beginning. */
static void check_rounds(struct oracle *oracle, int slot, const struct raft *raft,
                         const struct raft_effects *effects)
{
    struct watched *node = &oracle->nodes[slot];
    bool is_leased = effects->round != 0 && effects->round == oracle->before.round;

    if (is_leased)
        lease_check_read(oracle, slot);
    if (effects->round != 0)
        node->rounds[node->rounds_begun++ % ROUNDS_KEPT] =
            (struct round_begun){ raft->term, effects->round, oracle->ledger.last };
    for (int i = 0; i < effects->released_count; i++) {
        const struct raft_released *released = &effects->released[i];
        const struct round_begun *begun = find_round(node, released->round);
        if (begun == NULL || begun->term != raft->term)
            trace_fail(oracle->options.trace, "S16",
                       "node %d releases round %" PRIu64 " in term %" PRIu64
                       ", in which it was not opened",
                       slot, released->round, raft->term);
        if (released->index < begun->committed || released->index > raft->commit_index)
            trace_fail(oracle->options.trace, "S16",
                       "node %d releases round %" PRIu64 " for index %" PRIu64 "; %" PRIu64
                       " had committed when it was opened, and its own commit index is %" PRIu64,
                       slot, released->round, released->index, begun->committed,
                       raft->commit_index);
    }
}

/* -- Steps --------------------------------------------------------------------------------------- */

/* All but the writes under way, which no check of a step looks at, and which are most of it. */
static void copy_state(struct raft *to, const struct raft *from)
{
    const size_t writes = offsetof(struct raft, writes), behind = offsetof(struct raft, role);

    memcpy(to, from, writes);
    memcpy((char *)to + behind, (const char *)from + behind, sizeof *from - behind);
}

void oracle_step_begin(struct oracle *oracle, int slot, const struct raft *raft,
                       const struct raft_event *event)
{
    (void)event;
    assert(oracle->nodes[slot].runs);
    raft_check_length(oracle, slot, raft);
    members_check(oracle, slot, raft);
    ledger_check_late(oracle, slot);
    copy_state(&oracle->before, raft);
}

static void check_cell(struct oracle *oracle, int slot, const struct raft *raft,
                       const struct raft_event *event, const struct raft_effects *effects)
{
    enum raft_role role = effects->handled_as, before = oracle->before.role;

    if (role == RAFT_ROLE_COUNT)
        return;
    bool stepped_down = role == RAFT_FOLLOWER && raft->term > oracle->before.term;
    bool fits = role < RAFT_ROLE_COUNT && (role == before || stepped_down);
    if (!fits || event->type >= RAFT_EVENT_COUNT)
        trace_fail(oracle->options.trace, "S20", "node %d took event %d as role %d, being %s", slot,
                   (int)event->type, (int)role, raft_role_name(before));
    oracle->stats.cells[event->type][role]++;
}

/* S4 and S5 of the step itself. */
static void check_progress(const struct oracle *oracle, int slot, const struct raft *raft,
                           const struct raft_effects *effects)
{
    const struct raft *before = &oracle->before;
    struct trace *trace = oracle->options.trace;

    if (raft->term < before->term || raft->commit_index < before->commit_index)
        trace_fail(trace, "S4",
                   "node %d goes back from term %" PRIu64 " commit %" PRIu64 " to term %" PRIu64
                   " commit %" PRIu64,
                   slot, before->term, before->commit_index, raft->term, raft->commit_index);
    if (raft->term == before->term && before->voted_for != RAFT_NODE_NONE &&
        raft->voted_for != before->voted_for)
        trace_fail(trace, "S2",
                   "node %d votes for %" PRIu32 " and then for %" PRIu32 " in term %" PRIu64, slot,
                   before->voted_for, raft->voted_for, raft->term);
    bool drops = effects->drop_from != 0 || effects->log_reset;
    if (raft->role == RAFT_LEADER && (drops || raft->last_index < before->last_index))
        trace_fail(trace, "S5", "node %d leads term %" PRIu64 " and drops a part of its log", slot,
                   raft->term);
}

/* S14 of the step: the log begins later than before, or a snapshot has moved the commit index. */
static void check_snapshot(struct oracle *oracle, int slot, const struct raft *raft,
                           const struct raft_event *event, const struct raft_effects *effects)
{
    struct watched *node = &oracle->nodes[slot];
    const struct raft *before = &oracle->before;
    bool installs = event->type == RAFT_INSTALLED && raft->commit_index > before->commit_index;

    if (raft->snapshot.index < before->snapshot.index)
        trace_fail(oracle->options.trace, "S4",
                   "the log of node %d began behind %" PRIu64 ", and begins behind %" PRIu64 " now",
                   slot, before->snapshot.index, raft->snapshot.index);
    uint64_t needed = installs ? event->installed.index : raft->snapshot.index;
    if (raft->snapshot.index > before->snapshot.index || installs) {
        durable_check_committed(oracle, slot, raft->snapshot, "begins its log behind");
        if (needed > node->snapshot_index)
            trace_fail(oracle->options.trace, "S14",
                       "node %d relies on a snapshot up to %" PRIu64
                       ", and its disk has one up to %" PRIu64,
                       slot, needed, node->snapshot_index);
    }
    if (installs)
        durable_check_committed(oracle, slot, event->installed, "installs a snapshot up to");
    oracle->stats.compactions += event->type == RAFT_COMPACT;
    oracle->stats.installs += installs;
    if (!effects->log_reset)
        return;
    oracle->stats.resets++;
    durable_on_drop(oracle, slot, raft->snapshot.index + 1, raft->snapshot.index);
    struct memory *memory = memory_enter(NULL);
    mirror_cover(&node->log, &oracle->ledger, raft->snapshot.index);
    memory_enter(memory);
}

void oracle_step_end(struct oracle *oracle, int slot, const struct raft *raft,
                     const struct raft_event *event, const struct raft_effects *effects)
{
    struct watched *node = &oracle->nodes[slot];
    const struct raft *before = &oracle->before;

    check_cell(oracle, slot, raft, event, effects);
    check_progress(oracle, slot, raft, effects);
    check_snapshot(oracle, slot, raft, event, effects);
    if (effects->drop_from != 0)
        drop(oracle, slot, effects->drop_from);
    bool leads_now =
        raft->role == RAFT_LEADER && (before->role != RAFT_LEADER || raft->term != before->term);
    if (leads_now)
        check_new_leader(oracle, slot, raft);
    for (int i = 0; i < effects->message_count; i++)
        check_message(oracle, slot, raft, &effects->messages[i]);
    if (raft->role == RAFT_LEADER)
        check_matches(oracle, slot, raft);
    node->term = raft->term;
    if (oracle->stats.term_max < raft->term)
        oracle->stats.term_max = raft->term;
    if (raft->commit_index != node->commit_index) {
        node->commit_index = raft->commit_index;
        ledger_on_commit(oracle, slot, raft);
    }
    lease_on_step(oracle, slot, raft, event, effects);
    clock_on_step(oracle, slot, raft, event);
    unknown_on_step(oracle, slot, raft, event);
    waits_on_step(oracle, slot, raft, effects);
    check_rounds(oracle, slot, raft, effects);
    bool is_change = event->type == RAFT_CHANGE || event->type == RAFT_LEAVE;
    if (is_change && effects->refusal == RAFT_ACCEPTED)
        members_check_change(oracle, slot, raft);
    raft_check(before, raft);
}
