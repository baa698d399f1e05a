/* The leader replicates entries, commits them, confirms reads, and steps down when it has lost its
 * majority.
 *
 * What it knows of a follower, along its own log (peer->match < peer->next):
 *
 *     1 ......... match ............ next ............. last
 *     durable there | in flight       | still to be sent
 *
 * While `probing`, next is a guess at where the logs differ, and the leader sends one message at a
 * time to find out. The first success ends the probing. From then on next advances without waiting
 * for replies, up to RAFT_IN_FLIGHT_ENTRIES_MAX past match. A lost connection or a refusal starts
 * the probing again.
 *
 * If the logs differ before the beginning of our log, the follower needs a snapshot (§7). Until it
 * has one, heartbeats probe at the beginning of our log. They keep it from campaigning, carry read
 * rounds, and bring its success reply when the snapshot is installed. */
#include <assert.h>
#include <stddef.h>

#include "raft/core.h"
#include "raft/disks.h"
#include "raft/durable.h"
#include "raft/lease.h"
#include "raft/log.h"
#include "raft/members.h"
#include "raft/reads.h"

static uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

void raft_leader_set_deadline(struct raft *raft)
{
    raft->deadline_ms = min_u64(raft->heartbeat_ms_next, raft->quorum_check_ms);
    if (raft->transfer_to != RAFT_NODE_NONE)
        raft->deadline_ms = min_u64(raft->deadline_ms, raft->transfer_deadline_ms);
    if (raft->reads_late_ms > raft->now_ms)
        raft->deadline_ms = min_u64(raft->deadline_ms, raft->reads_late_ms);
}

/* No read is answered until the first entry of our term commits. If a majority of disks is full,
 * that entry needs full disks to commit. They keep a reserve for it, and may have room for the few
 * entries before it. Each entry is offered once: a disk that has refused it reports in a later
 * heartbeat reply when it has room. */
static uint64_t sendable_to_full(const struct raft *raft, const struct raft_peer *peer)
{
    if (raft_term_has_committed(raft) || peer->awaiting || peer->offered == peer->next ||
        peer->next > raft->term_start_index)
        return 0;
    return raft->term_start_index + 1 - peer->next;
}

static uint64_t sendable(const struct raft *raft, const struct raft_peer *peer)
{
    uint64_t pending = raft->last_index + 1 - peer->next;
    if (peer->needs_snapshot)
        return 0;
    if (peer->full)
        return sendable_to_full(raft, peer);
    if (peer->probing)
        return peer->awaiting ? 0 : pending;
    uint64_t in_flight = peer->next - 1 - peer->match;
    if (in_flight >= RAFT_IN_FLIGHT_ENTRIES_MAX)
        return 0;
    return min_u64(pending, RAFT_IN_FLIGHT_ENTRIES_MAX - in_flight);
}

bool raft_append_due(const struct raft *raft, uint32_t peer_id)
{
    const struct raft_peer *peer = raft_find_peer(raft, peer_id);
    if (raft->role != RAFT_LEADER || peer == NULL)
        return false;
    return peer->heartbeat_due || raft_round_due(raft, peer) || sendable(raft, peer) > 0;
}

bool raft_entries_due(const struct raft *raft, uint32_t peer_id)
{
    const struct raft_peer *peer = raft_find_peer(raft, peer_id);
    return raft->role == RAFT_LEADER && peer != NULL && !peer->probing && sendable(raft, peer) > 0;
}

bool raft_snapshot_due(const struct raft *raft, uint32_t peer_id)
{
    const struct raft_peer *peer = raft_find_peer(raft, peer_id);
    return raft->role == RAFT_LEADER && peer != NULL && peer->needs_snapshot && peer->answered;
}

/* A heartbeat carries no entries; they follow in the next message. So its reply waits for no disk,
 * and a slow disk does not look like a lost follower. */
static uint32_t count_to_send(const struct raft *raft, const struct raft_peer *peer,
                              uint32_t entries_max)
{
    if (peer->heartbeat_due)
        return 0;
    uint64_t room = min_u64(entries_max, RAFT_APPEND_ENTRIES_MAX);
    return (uint32_t)min_u64(sendable(raft, peer), room);
}

static void post_append(const struct raft *raft, const struct raft_peer *peer, uint32_t count,
                        struct raft_effects *effects)
{
    struct raft_append *append = &raft_post(raft, RAFT_APPEND, peer->id, effects)->append;
    append->prev = (struct raft_pos){ raft_term_at(raft, peer->next - 1), peer->next - 1 };
    append->commit_index = raft->commit_index;
    append->round = peer->sent_round;
    append->wants_promise = raft->asks_promises;
    append->entry_count = count;
    for (uint32_t i = 0; i < count; i++)
        append->entry_terms[i] = raft_term_at(raft, peer->next + i);
}

/* The link to a follower has room (§5.3).
 *
 * An append with entries also carries the open read rounds, so that their acknowledgement confirms
 * these rounds. Otherwise a write could be answered before an earlier read of its connection
 * (node/requests/pending.c). If no round is open, a follower that is not asked gets no new round in
 * its message: it would reply at once, and again when its disk is done. */
void leader_on_send(struct raft *raft, const struct raft_event *event, struct raft_effects *effects)
{
    struct raft_peer *peer = raft_peer(raft, event->send.peer);
    if (peer == NULL)
        return;
    uint32_t count = count_to_send(raft, peer, event->send.entries_max);
    bool is_due = peer->heartbeat_due || raft_round_due(raft, peer);
    if (count == 0 && !is_due)
        return;

    if (is_due || raft->round_count > 0)
        peer->sent_round = raft->round;
    post_append(raft, peer, count, effects);
    if (count > 0)
        raft_disks_note_sent(raft, peer, peer->next + count - 1);
    if (count > 0 && peer->full)
        peer->offered = peer->next;
    peer->asked = !peer->answered;
    peer->sent_commit = raft->commit_index;
    peer->heartbeat_due = false;
    if (peer->probing)
        peer->awaiting = peer->awaiting || count > 0;
    else
        peer->next += count;

    assert(peer->next <= raft->last_index + 1);
}

/* Whether an entry of our own term has committed. Only then does commit_index cover every entry
 * that was ever acknowledged (§8; dissertation §6.4). */
bool raft_term_has_committed(const struct raft *raft)
{
    return raft->commit_index >= raft->term_start_index;
}

static uint64_t get_match(const struct raft_peer *peer)
{
    return peer->match;
}

/* Commit the entries that are durable on a majority. Our own disk counts like any other; the others
 * may be enough without it. Only entries of our term commit by counting. An older entry can still
 * be overwritten even if a majority has it; it commits with the first entry of our term after it
 * (§5.4.2, figure 8). */
static void advance_commit(struct raft *raft)
{
    uint64_t index = raft_majority(raft, get_match, raft->durable_index);

    if (index <= raft->commit_index || raft_term_at(raft, index) != raft->term)
        return;
    raft->commit_index = index;

    assert(raft_term_has_committed(raft));
    assert(raft->commit_index <= raft->last_index);
}

/* The target has the whole log and may campaign now (dissertation §3.10). We tell it once: a second
 * message could reach it after it has already led, and start another election. */
static void hand_over_if_ready(struct raft *raft, struct raft_effects *effects)
{
    if (raft->transfer_to == RAFT_NODE_NONE || raft->transfer_sent)
        return;
    const struct raft_peer *target = raft_find_peer(raft, raft->transfer_to);
    if (target->match < raft->last_index || !raft_lease_is_over(raft, target))
        return;
    raft_post(raft, RAFT_TIMEOUT_NOW, raft->transfer_to, effects);
    raft->transfer_sent = true;
}

/* A follower may skip a heartbeat if it has nothing new to report. */
bool raft_heard_lately(const struct raft *raft, const struct raft_peer *peer)
{
    return raft->now_ms < raft_silent_since_ms(peer) + raft->election_ms_min + raft->heartbeat_ms;
}

/* A successor must be a voter, and in a joint configuration one of the new voters, since those
 * stay. */
static bool is_new_voter(const struct raft *raft, uint32_t id)
{
    return id != raft->id && (raft_votes_of(&raft->members, id) & RAFT_VOTER) != 0;
}

/* A successor must also have answered lately, have room on its disk, and not be barred. */
bool raft_may_take_over(const struct raft *raft, const struct raft_peer *peer)
{
    return is_new_voter(raft, peer->id) && raft_heard_lately(raft, peer) && !peer->full &&
           !peer->barred;
}

static bool is_better(const struct raft_peer *peer, const struct raft_peer *than)
{
    if (peer->match != than->match)
        return peer->match > than->match;
    return peer->disk_ms < than->disk_ms;
}

/* The peer with the longest matching log; of equals, the one with the fastest disk, since its
 * campaign waits for that disk. */
static uint32_t best_successor(const struct raft *raft)
{
    const struct raft_peer *best = NULL;
    for (int i = 0; i < raft->peer_count; i++) {
        const struct raft_peer *peer = &raft->peers[i];
        if (raft_may_take_over(raft, peer) && (best == NULL || is_better(peer, best)))
            best = peer;
    }
    return best == NULL ? RAFT_NODE_NONE : best->id;
}

/* A leader that is no longer a voter leads until the configuration without it has committed. Then a
 * voter has every entry that it had (dissertation §4.2.2), and it steps down. It tells a successor
 * to campaign at once, so that no election timeout passes. */
static void step_down_if_removed(struct raft *raft, struct raft_effects *effects)
{
    if (raft_must_stay_leader(raft) || raft_votes_of(&raft->members, raft->id) != 0)
        return;
    uint32_t successor = best_successor(raft);
    if (successor != RAFT_NODE_NONE && !raft->transfer_sent)
        raft_post(raft, RAFT_TIMEOUT_NOW, successor, effects);
    raft->vote_needed = false; /* a majority of the voters now has the entries that only we had */
    raft_become_follower(raft, raft->term, effects);
}

/* A write has finished here or on a follower. */
static void make_progress(struct raft *raft, struct raft_effects *effects)
{
    advance_commit(raft);
    raft_release_rounds(raft, effects);
    hand_over_if_ready(raft, effects);
    step_down_if_removed(raft, effects);
}

static void note_success(const struct raft *raft, struct raft_peer *peer, uint64_t durable_index)
{
    if (durable_index > raft->last_index)
        return; /* impossible: it cannot have entries that we do not have */
    if (peer->match < durable_index)
        peer->match = durable_index;
    raft_disks_note_match(raft, peer);
    if (peer->next <= peer->match)
        peer->next = peer->match + 1;
    if (peer->needs_snapshot && peer->match < raft->snapshot.index)
        return; /* the reply to an earlier append, or its disk is not done yet */
    peer->needs_snapshot = false;
    peer->probing = false;
    peer->awaiting = false;
}

/* The next entry that the follower needs is gone from our log. */
static void require_snapshot(const struct raft *raft, struct raft_peer *peer)
{
    peer->needs_snapshot = true;
    peer->probing = true;
    peer->awaiting = false;
    peer->next = raft->snapshot.index + 1;

    assert(peer->match < raft->snapshot.index);
}

/* The follower's disk is full: heartbeats go on from its last entry, and new entries wait in our
 * log. */
static void wait_for_full_disk(const struct raft *raft, struct raft_peer *peer,
                               uint64_t durable_index)
{
    note_success(raft, peer, durable_index);
    raft_disks_forget_sent(peer);
    peer->probing = true;
    if (peer->match > raft->snapshot.index)
        peer->next = peer->match + 1;
}

/* Where to try next after a refusal (§5.3, end). If our log has the conflicting term: after our
 * last entry of it. If not: where that term begins at the follower. Always before the refused
 * index. */
static uint64_t next_after_refusal(const struct raft *raft, const struct raft_append_reply *reply)
{
    if (reply->conflict.term == 0)
        return min_u64(reply->rejected_index - 1, reply->last_index) + 1;
    uint64_t term_last = raft_log_term_last(raft, reply->conflict.term);
    if (term_last > 0 && term_last < reply->rejected_index)
        return term_last + 1;
    return min_u64(reply->rejected_index, reply->conflict.index);
}

/* A refusal is stale if later replies have proven more than it denies, or if it answers an earlier
 * probe. */
static void note_refusal(const struct raft *raft, struct raft_peer *peer,
                         const struct raft_append_reply *reply)
{
    if (reply->rejected_index <= peer->match || reply->rejected_index >= peer->next)
        return;
    if (peer->probing && reply->rejected_index != peer->next - 1)
        return;

    uint64_t next = next_after_refusal(raft, reply);
    if (next <= peer->match)
        next = peer->match + 1;
    if (next <= raft->snapshot.index) {
        require_snapshot(raft, peer);
        return;
    }
    raft_disks_forget_sent(peer);
    peer->awaiting = false;
    peer->probing = true;
    peer->next = next;

    assert(peer->match < peer->next);
}

/* A follower of this term answers. Whether it accepts or refuses, it accepts us as its leader
 * (§5.3). */
void leader_on_append_reply(struct raft *raft, const struct raft_event *event,
                            struct raft_effects *effects)
{
    const struct raft_append_reply *reply = &event->message->append_reply;
    struct raft_peer *peer = raft_peer(raft, event->message->from);

    assert(event->message->term == raft->term);
    peer->heard_ms = raft->now_ms;
    raft_confirm_round(raft, peer, reply->round);
    raft_lease_on_reply(raft, peer, reply);
    peer->answered = true;
    peer->asked = false;
    peer->full = reply->full;
    if (!reply->full)
        peer->offered = 0;
    peer->barred = reply->barred;
    if (reply->full && reply->success)
        wait_for_full_disk(raft, peer, reply->durable_index);
    else if (reply->success)
        note_success(raft, peer, reply->durable_index);
    else
        note_refusal(raft, peer, reply);
    make_progress(raft, effects);
}

/* CheckQuorum (dissertation §6.2): the last time at which a majority, we included, had been heard,
 * plus the time that our own disk may have kept us from listening. A leader that has been cut off
 * must not keep its clients waiting. */
static uint64_t majority_heard_ms(const struct raft *raft)
{
    return raft_majority(raft, raft_silent_since_ms, raft->now_ms) +
           raft_patience_ms(raft->disk_ms);
}

static void start_heartbeat(struct raft *raft)
{
    for (int i = 0; i < raft->peer_count; i++)
        raft->peers[i].heartbeat_due = true;
    if (raft->asks_promises)
        raft_open_round(raft);
    raft_forget_nearest(raft);
    raft->heartbeat_ms_next = raft->now_ms + raft->heartbeat_ms;
}

static void end_transfer(struct raft *raft)
{
    raft->transfer_to = RAFT_NODE_NONE;
    raft->transfer_sent = false;
}

void leader_on_timeout(struct raft *raft, const struct raft_event *event,
                       struct raft_effects *effects)
{
    (void)event;
    raft->quorum_check_ms = majority_heard_ms(raft) + raft->election_ms_max;
    if (raft->now_ms >= raft->quorum_check_ms) {
        raft_become_follower(raft, raft->term, effects);
        return;
    }
    if (raft->now_ms >= raft->heartbeat_ms_next)
        start_heartbeat(raft);
    raft_help_late_rounds(raft);
    if (raft->transfer_to != RAFT_NODE_NONE && raft->now_ms >= raft->transfer_deadline_ms)
        end_transfer(raft);
    raft_leader_set_deadline(raft);

    assert(raft->deadline_ms > raft->now_ms);
}

/* The next entries may be long in coming. */
void leader_on_tell(struct raft *raft, const struct raft_event *event, struct raft_effects *effects)
{
    (void)event, (void)effects;
    for (int i = 0; i < raft->peer_count; i++)
        raft->peers[i].heartbeat_due |= raft->peers[i].sent_commit < raft->commit_index;
}

/* The batch of a turn joins the log as one entry (§5.3). The next RAFT_SEND takes it to the
 * followers while our own disk writes it. */
void leader_on_propose(struct raft *raft, const struct raft_event *event,
                       struct raft_effects *effects)
{
    (void)event;
    if (raft->transfer_to != RAFT_NODE_NONE) {
        effects->refusal = RAFT_REFUSED_TRANSFERRING;
        return;
    }
    raft_log_append(raft, raft->term);
    effects->first = raft->last_index;
    effects->last = raft->last_index;
}

void leader_on_persisted(struct raft *raft, const struct raft_event *event,
                         struct raft_effects *effects)
{
    raft_durable_done(raft, event->write_seq);
    make_progress(raft, effects);
}

/* No answer will come to what was sent. */
static void forget_connection(struct raft_peer *peer)
{
    peer->awaiting = false;
    peer->offered = 0;
    peer->sent_round = peer->acked_round;
    peer->is_near = false;
    peer->sent_commit = 0;
    raft_disks_forget_sent(peer);
}

/* What was on the connection may be lost: entries in flight, and read rounds. If we were probing,
 * `next` is still a good guess. To fall back to match + 1 would then send the whole log to a
 * follower that was never reached. If match + 1 is gone from our log, the follower may still have
 * it: we probe at the beginning of our log, and only a refusal proves that it needs a snapshot. */
void leader_on_peer_lost(struct raft *raft, const struct raft_event *event,
                         struct raft_effects *effects)
{
    (void)effects;
    struct raft_peer *peer = raft_peer(raft, event->peer);
    if (peer == NULL)
        return;
    if (!peer->probing) {
        uint64_t lowest = peer->match > raft->snapshot.index ? peer->match : raft->snapshot.index;
        peer->probing = true;
        peer->next = lowest + 1;
    }
    peer->asked = false;
    forget_connection(peer);
}

/* The follower has started anew, perhaps without its data directory or the end of its log, so
 * entries that it acknowledged may be gone. What has committed with its help stays committed. It
 * counts for nothing more until it has shown what it has. (Everywhere else `match` only grows.) */
void leader_on_peer_replaced(struct raft *raft, const struct raft_event *event,
                             struct raft_effects *effects)
{
    (void)effects;
    struct raft_peer *peer = raft_peer(raft, event->peer);
    if (peer == NULL)
        return;
    peer->replaced++;
    peer->match = 0;
    peer->next = raft->last_index + 1;
    peer->probing = true;
    peer->needs_snapshot = false;
    peer->bound_until_ms = 0;
    forget_connection(peer);
}

/* Followers that have not been sent the entries dropped now will need the snapshot (§7). Entries
 * sent ahead of their acknowledgement are already on their way. */
void leader_on_compact(struct raft *raft, const struct raft_event *event,
                       struct raft_effects *effects)
{
    follower_on_compact(raft, event, effects);
    for (int i = 0; i < raft->peer_count; i++) {
        if (raft->peers[i].next <= raft->snapshot.index)
            require_snapshot(raft, &raft->peers[i]);
    }
}

/* Transfer the leadership (dissertation §3.10). We take no new entries meanwhile, so that the
 * target can catch up. After an election timeout without a successor we take them again. */
void leader_on_transfer(struct raft *raft, const struct raft_event *event,
                        struct raft_effects *effects)
{
    if (raft->transfer_to != RAFT_NODE_NONE) {
        effects->refusal = RAFT_REFUSED_TRANSFERRING;
        return;
    }
    uint32_t target = event->peer == RAFT_NODE_NONE ? best_successor(raft) : event->peer;
    if (!is_new_voter(raft, target)) {
        effects->refusal = RAFT_REFUSED_NO_TARGET;
        return;
    }
    if (event->peer != RAFT_NODE_NONE && !raft_has_caught_up(raft, target)) {
        effects->refusal = RAFT_REFUSED_BEHIND;
        return;
    }
    raft->transfer_to = target;
    raft->transfer_sent = false;
    raft->transfer_deadline_ms = raft->now_ms + raft->election_ms_max +
                                 raft_patience_ms(raft->disk_ms) +
                                 raft_patience_ms(raft_find_peer(raft, target)->disk_ms);
    raft_leader_set_deadline(raft);
    hand_over_if_ready(raft, effects);
}

/* We lead this term: a vote for another node could give it a second leader. */
void refuse_vote(struct raft *raft, const struct raft_event *event, struct raft_effects *effects)
{
    raft_refuse_vote(raft, event->message, effects);
}

/* Election safety (§5.2) is broken, and no action from here would be right. */
void never_second_leader(struct raft *raft, const struct raft_event *event,
                         struct raft_effects *effects)
{
    (void)effects;
    assert(event->message->term < raft->term);
}
