/* The follower takes entries from the leader and votes for candidates.
 *
 * Some of its replies wait for the disk. Up to three can be pending at once;
 * follower_on_persisted() sends them all:
 *
 *     vote_due      a granted vote               until the vote is durable
 *     ack_due       an acknowledged append       until the entries are durable; may go in parts
 *     refusal_due   a refused append             until the term that it names is durable
 *
 * Replies to a leader are dropped when that leader is gone. A granted vote stays pending until the
 * next term. */
#include <assert.h>
#include <stddef.h>

#include "raft/barred.h"
#include "raft/core.h"
#include "raft/disks.h"
#include "raft/diverged.h"
#include "raft/durable.h"
#include "raft/lease.h"
#include "raft/log.h"
#include "raft/members.h"

/* Whether the event's configurations are valid, and belong to different entries of the message. */
static bool members_are_possible(const struct raft_event *event)
{
    const struct raft_append *append = &event->message->append;
    uint64_t before = append->prev.index;
    for (uint32_t i = 0; i < event->members_count; i++) {
        const struct raft_members_at *at = &event->members[i];
        if (at->index <= before || !raft_members_valid(&at->members))
            return false;
        before = at->index;
    }
    return before <= append->prev.index + append->entry_count;
}

/* An honest leader never sends an append that fails this. A damaged message must not reach the
 * log. */
static bool append_is_possible(const struct raft_event *event)
{
    const struct raft_message *message = event->message;
    const struct raft_append *append = &message->append;
    if (append->entry_count > RAFT_APPEND_ENTRIES_MAX || append->prev.index > RAFT_INDEX_MAX)
        return false;
    if ((append->prev.index == 0) != (append->prev.term == 0))
        return false;
    uint64_t term = append->prev.index == 0 ? 1 : append->prev.term;
    for (uint32_t i = 0; i < append->entry_count; i++) {
        if (append->entry_terms[i] < term)
            return false;
        term = append->entry_terms[i];
    }
    return term <= message->term && members_are_possible(event);
}

/* Notes the sender as the leader of our term. Two leaders in one term would break all safety
 * (§5.2). */
static void hear_leader(struct raft *raft, uint32_t leader)
{
    assert(raft->leader == RAFT_NODE_NONE || raft->leader == leader);
    raft->leader = leader;
    raft->leader_heard_ms = raft->now_ms;
    raft->vote_needed = false;
    raft->campaign_ms = 0; /* the election is decided */
    raft->lost_leader = RAFT_NODE_NONE;
    raft_restart_election_timer(raft);
    raft->deadline_ms += raft_patience_ms(raft->disk_ms);
}

/* The consistency check (§5.3). What our snapshot covers has committed, so it always matches. */
static bool prev_fits(const struct raft *raft, struct raft_pos prev)
{
    if (prev.index > raft->last_index)
        return false;
    return prev.index < raft->snapshot.index || raft_term_at(raft, prev.index) == prev.term;
}

static void send_refusal(struct raft *raft, struct raft_effects *effects)
{
    raft->refusal.round = raft->round_seen;
    raft->refusal.promised_ms = raft_lease_promise(raft);
    raft->refusal.full = raft->is_full;
    raft->refusal.barred = raft->barred;
    raft_post(raft, RAFT_APPEND_REPLY, raft->leader, effects)->append_reply = raft->refusal;
    raft->refusal_due = false;
}

/* Name the conflicting term and where it begins, so that the leader goes back by one term, not by
 * one entry (§5.3, end). */
static void refuse_append(struct raft *raft, uint64_t prev_index, struct raft_effects *effects)
{
    raft->refusal = (struct raft_append_reply){
        .rejected_index = prev_index,
        .last_index = raft->last_index,
    };
    if (prev_index <= raft->last_index) {
        raft->refusal.conflict.term = raft_term_at(raft, prev_index);
        raft->refusal.conflict.index = raft_log_run_first(raft, prev_index);
    }
    raft->refusal_due = true;
    if (raft_durable_has_term(raft))
        send_refusal(raft, effects);
}

/* How many of the entries are already in our log: an entry with the same index and term is the same
 * entry (§5.3). */
static uint32_t count_present(const struct raft *raft, const struct raft_append *append)
{
    uint32_t count = 0;
    for (; count < append->entry_count; count++) {
        uint64_t index = append->prev.index + 1 + count;
        if (index > raft->last_index)
            break;
        bool compacted = index <= raft->snapshot.index;
        if (!compacted && raft_term_at(raft, index) != append->entry_terms[count])
            break;
    }
    return count;
}

/* Only for entries that are new here: the configurations of the others are already known. */
static void adopt_members(struct raft *raft, const struct raft_event *event,
                          struct raft_effects *effects)
{
    for (uint32_t i = 0; i < event->members_count; i++) {
        const struct raft_members_at *at = &event->members[i];
        if (at->index >= effects->first)
            raft_members_adopt(raft, &at->members, at->index, effects);
    }
}

/* Bring the log in line with the message (figure 2, AppendEntries 3 and 4). Only an entry that
 * differs truncates the log: a late message that ends before our log does not shorten it. False if
 * the message contradicts what this same leader has sent before. */
static bool keep_entries(struct raft *raft, const struct raft_event *event,
                         struct raft_effects *effects)
{
    const struct raft_append *append = &event->message->append;
    uint32_t skip = count_present(raft, append);
    if (skip == append->entry_count)
        return true;

    uint64_t first = append->prev.index + 1 + skip;
    if (first <= raft->last_index) {
        assert(first > raft->commit_index); /* else raft_contradicts() has refused it */
        if (first <= raft->matched_index)
            return false; /* a leader never changes its own log (§5.3) */
        effects->drop_from = first;
        raft_log_truncate(raft, first);
        raft_members_roll_back(raft, first, effects);
    }
    for (uint32_t i = skip; i < append->entry_count; i++)
        raft_log_append(raft, append->entry_terms[i]);
    effects->first = first;
    effects->last = raft->last_index;
    effects->skip = skip;
    adopt_members(raft, event, effects);

    assert(raft->last_index == append->prev.index + append->entry_count);
    return true;
}

/* What may be acknowledged: entries that are proven to equal the leader's log and are durable
 * here. */
static uint64_t acked_index(const struct raft *raft)
{
    return raft->durable_index < raft->matched_index ? raft->durable_index : raft->matched_index;
}

static void send_ack(const struct raft *raft, struct raft_effects *effects)
{
    assert(raft_durable_has_term(raft));
    raft_post(raft, RAFT_APPEND_REPLY, raft->leader, effects)->append_reply =
        (struct raft_append_reply){
            .success = true,
            .full = raft->is_full,
            .barred = raft->barred,
            .round = raft->round_seen,
            .promised_ms = raft_lease_promise(raft),
            .durable_index = acked_index(raft),
        };
}

/* `urgent`: a read round or the leader's quorum check waits for the answer. It asks whether we
 * follow, not what our disk has done. */
void raft_acknowledge(struct raft *raft, bool urgent, struct raft_effects *effects)
{
    raft->refusal_due = false; /* this answer replaces the refusal */
    if (!raft_durable_has_term(raft)) {
        raft->ack_due = true;
        return;
    }
    bool all_durable = raft->durable_index >= raft->matched_index;
    if (urgent || all_durable)
        send_ack(raft, effects);
    raft->ack_due = !all_durable;
}

/* An append from the leader (§5.3; figure 2, AppendEntries).
 *
 * Our commit index follows the leader's only as far as our log is proven to equal the leader's, not
 * to our last entry: entries after the proven part may differ. It need not wait for our disk: the
 * leader has counted enough others. */
void follower_on_append(struct raft *raft, const struct raft_event *event,
                        struct raft_effects *effects)
{
    const struct raft_message *message = event->message;
    const struct raft_append *append = &message->append;

    assert(message->term == raft->term);
    if (!append_is_possible(event))
        return;
    if (raft_contradicts(raft, append)) {
        effects->contradicted = true;
        return;
    }
    hear_leader(raft, message->from);
    raft->is_full = append->no_room;
    raft_barred_note_commit(raft, append->commit_index);
    if (raft->heard_commit_index < append->commit_index)
        raft->heard_commit_index = append->commit_index;
    bool new_round = append->round > raft->round_seen;
    if (new_round) {
        raft->round_seen = append->round;
        raft_lease_on_round(raft, event);
    }
    if (!prev_fits(raft, append->prev)) {
        refuse_append(raft, append->prev.index, effects);
        return;
    }
    if (!keep_entries(raft, event, effects))
        return;

    uint64_t matched = append->prev.index + append->entry_count;
    if (raft->matched_index < matched)
        raft->matched_index = matched;
    uint64_t commit =
        append->commit_index < raft->matched_index ? append->commit_index : raft->matched_index;
    if (raft->commit_index < commit)
        raft->commit_index = commit;
    raft_acknowledge(raft, new_round || append->entry_count == 0, effects);

    assert(raft->matched_index <= raft->last_index);
    assert(raft->commit_index <= raft->matched_index);
}

static bool log_is_current(const struct raft *raft, const struct raft_message *request)
{
    return !raft_pos_before(request->vote.last, raft_log_last(raft));
}

/* One vote a term (§5.2), and only for a candidate whose log is at least as complete as ours
 * (§5.4.1). A barred node cannot compare: its log may have been longer. */
bool raft_grants_vote(const struct raft *raft, const struct raft_message *request)
{
    bool free = raft->voted_for == RAFT_NODE_NONE || raft->voted_for == request->from;
    return free && log_is_current(raft, request) && !raft->barred;
}

/* Whether a campaign that we take part in may still be won: see candidate.c. Our disk is still
 * writing its term, or other disks may be, which we estimate by ours. On healthy disks the result
 * is there at once. */
static bool campaign_is_open(const struct raft *raft)
{
    return !raft_durable_has_term(raft) ||
           raft->now_ms < raft->campaign_ms + raft_patience_ms(raft->disk_ms);
}

/* Answer whether we would vote for the sender in the term that it names (dissertation §9.6). The
 * answer is not binding, so it needs no flush. */
void raft_answer_pre_vote(struct raft *raft, const struct raft_message *request,
                          struct raft_effects *effects)
{
    assert(request->vote.pre_vote);
    bool granted = request->term > raft->term ? log_is_current(raft, request) && !raft->barred
                                              : raft_grants_vote(raft, request);
    if (!granted || campaign_is_open(raft)) {
        raft_refuse_vote(raft, request, effects);
        return;
    }
    if (request->from < raft->id)
        raft->asks_pre_votes = false;
    struct raft_message *reply = raft_post(raft, RAFT_VOTE_REPLY, request->from, effects);
    reply->term = request->term;
    reply->vote_reply = (struct raft_vote_reply){ .granted = true, .pre_vote = true };
}

/* A granted vote leaves only once it is durable: a node that forgets its vote in a crash can vote
 * twice. */
static void send_vote_if_durable(struct raft *raft, struct raft_effects *effects)
{
    if (!raft->vote_due || !raft_durable_has_vote(raft))
        return;
    raft_post(raft, RAFT_VOTE_REPLY, raft->voted_for, effects)->vote_reply =
        (struct raft_vote_reply){ .granted = true };
    raft->vote_due = false;
}

/* A learner that a candidate needs may stand for election itself: see raft_hindrance(). */
static void note_vote_needed(struct raft *raft, const struct raft_message *request)
{
    if (raft_is_learner(&raft->members, raft->id) && !log_is_current(raft, request))
        raft->vote_needed = true;
}

/* A candidate asks for our vote (§5.2, §5.4.1). If it asks again, we grant the vote again: the
 * first reply may be lost. */
void follower_on_vote(struct raft *raft, const struct raft_event *event,
                      struct raft_effects *effects)
{
    const struct raft_message *request = event->message;

    note_vote_needed(raft, request);
    if (request->vote.pre_vote) {
        raft_answer_pre_vote(raft, request, effects);
        return;
    }
    assert(request->term == raft->term);
    if (!raft_grants_vote(raft, request)) {
        raft_refuse_vote(raft, request, effects);
        return;
    }
    if (raft->voted_for == RAFT_NODE_NONE) {
        raft->voted_for = request->from;
        effects->save_vote = true;
    }
    raft->vote_due = true;
    raft->campaign_ms = raft->now_ms;
    raft->lost_leader = RAFT_NODE_NONE; /* the winner gets time to send its first append */
    raft_restart_election_timer(raft);
    raft->deadline_ms += raft_patience_ms(raft->disk_ms);
    send_vote_if_durable(raft, effects);

    assert(raft->voted_for == request->from);
}

/* The leader transfers leadership to us: campaign at once, without a pre-vote (dissertation §3.10).
 * Accept this only from our leader, or from any node while we know no leader; and only if we may
 * campaign. */
void follower_on_timeout_now(struct raft *raft, const struct raft_event *event,
                             struct raft_effects *effects)
{
    bool from_leader = raft->leader == RAFT_NODE_NONE || raft->leader == event->message->from;
    raft->lacks_room = event->lacks_room;
    if (from_leader && raft_may_campaign(raft))
        raft_become_candidate(raft, true, effects);
}

/* No leader for an election timeout (§5.2). A node that may not stand for election waits for
 * another leader: see raft_hindrance(). */
void follower_on_timeout(struct raft *raft, const struct raft_event *event,
                         struct raft_effects *effects)
{
    raft->lacks_room = event->lacks_room;
    if (raft_may_campaign(raft) && raft_durable_has_term(raft)) {
        raft_become_pre_candidate(raft, effects);
        return;
    }
    raft_forget_leader(raft);
    raft_restart_election_timer(raft);
}

/* Writes have finished: send the replies that waited for them. An acknowledgement that would only
 * repeat the last one waits until it covers more. */
void follower_on_persisted(struct raft *raft, const struct raft_event *event,
                           struct raft_effects *effects)
{
    bool had_term = raft_durable_has_term(raft);
    uint64_t acked = acked_index(raft);
    uint64_t patience_ms = raft_patience_ms(raft->disk_ms);

    raft_durable_done(raft, event->write_seq);
    if (raft->leader != RAFT_NODE_NONE && raft_patience_ms(raft->disk_ms) > patience_ms)
        raft->deadline_ms += raft_patience_ms(raft->disk_ms) - patience_ms;
    if (!raft_durable_has_term(raft))
        return;
    send_vote_if_durable(raft, effects);
    if (raft->ack_due && (!had_term || acked_index(raft) > acked)) {
        send_ack(raft, effects);
        raft->ack_due = raft->durable_index < raft->matched_index;
    }
    if (raft->refusal_due)
        send_refusal(raft, effects);
}

/* How many voters stand for election before us: those with lower ids. */
static uint64_t count_asking_first(const struct raft *raft)
{
    uint64_t count = 0;
    for (int i = 0; i < raft->peer_count; i++) {
        uint32_t id = raft->peers[i].id;
        count += id < raft->id && id != raft->lost_leader && raft_votes_of(&raft->members, id) != 0;
    }
    return count;
}

/* A closed connection reveals a dead leader at once, since the kernel closes the connections of a
 * dead process. If only the network was cut, asking for pre-votes does no harm: nodes that still
 * hear the leader refuse.
 *
 * The voters ask one after the other, in the order of their ids, and the first wins before the
 * second asks. With random delays, two would sometimes ask at once and split the votes. An election
 * takes two flushes, so on slow disks the next voter waits longer.
 *
 * A node may fail to win, because others have not noticed yet or have a newer log. It then tries
 * again after four times as long, and so on up to an election timeout. */
void raft_hasten_election(struct raft *raft)
{
    if (raft->lost_leader == RAFT_NODE_NONE)
        return;
    uint64_t election_ms = raft->heartbeat_ms / 5 + raft_patience_ms(raft->disk_ms);
    uint64_t turn_ms = 1 + count_asking_first(raft) * election_ms;
    uint64_t soon_ms = raft->lost_ms + 4 * (raft->now_ms - raft->lost_ms) + turn_ms;
    if (soon_ms < raft->deadline_ms)
        raft->deadline_ms = soon_ms;
}

/* Stand for election before the timeout, and grant votes to others meanwhile. */
void follower_on_peer_lost(struct raft *raft, const struct raft_event *event,
                           struct raft_effects *effects)
{
    (void)effects;
    if (raft->leader != event->peer || raft->leader == RAFT_NODE_NONE)
        return;
    raft_forget_leader(raft);
    raft->lost_leader = event->peer;
    raft->lost_ms = raft->now_ms;
    raft_hasten_election(raft);
}

/* A large message may take longer than an election timeout to arrive on a slow link, or to read.
 * Each part that arrives from our leader shows that it is alive, as a heartbeat does, and has no
 * other effect until the message is complete. (A leader that has been cut off sends no parts.) */
void follower_on_heard(struct raft *raft, const struct raft_event *event,
                       struct raft_effects *effects)
{
    (void)effects;
    if (event->heard.from != raft->leader || event->heard.term != raft->term)
        return;
    raft->leader_heard_ms = raft->now_ms;
    raft_restart_election_timer(raft);
}
