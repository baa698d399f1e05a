/* The entry point of the core: admission, the state table, and role changes.
 *
 *     event -> admit() -> raft_table[event][role] -> effects
 *
 * admit() handles what is the same for every role: a reply from a node that is not a member, an old
 * term, a higher term, and a vote request while a leader lives. After that, both nodes are in one
 * term, and the table has a handler for each event and role. */
#include <assert.h>
#include <stddef.h>
#include <string.h>

#include "raft/barred.h"
#include "raft/core.h"
#include "raft/disks.h"
#include "raft/durable.h"
#include "raft/lease.h"
#include "raft/log.h"
#include "raft/members.h"

/* No honest cluster reaches this term: at a million elections a second it would take 292,000 years.
 * A message with a higher term is damaged. If we adopted its term, none might be left for later
 * elections. */
#define TERM_MAX (UINT64_MAX / 2)
/* Nor can the others get so many terms ahead while a node is away. */
#define TERM_JUMP_MAX (UINT64_C(1) << 32)

static void init_checks(const struct raft_config *config, const struct raft_restored *restored)
{
    assert(config->id != RAFT_NODE_NONE);
    assert(config->heartbeat_ms > 0);
    assert(config->heartbeat_ms < config->election_ms_min);
    assert(config->election_ms_min <= config->election_ms_max);
    assert(restored->commit_index >= restored->snapshot.index);
    assert(restored->commit_index <= restored->last_index);
    assert((restored->run_count > 0) == (restored->last_index > restored->snapshot.index));
    assert(restored->run_count <= restored->run_capacity);
}

static uint64_t zero(const struct raft_peer *peer)
{
    (void)peer;
    return 0;
}

/* A node that is a majority by itself does not wait for a leader. */
static void set_first_deadline(struct raft *raft)
{
    raft_restart_election_timer(raft);
    if (raft_majority(raft, zero, 1) != 0)
        raft->deadline_ms = raft->now_ms;
}

void raft_init(struct raft *raft, const struct raft_config *config,
               const struct raft_restored *restored, uint64_t now_ms)
{
    init_checks(config, restored);
    *raft = (struct raft){
        .id = config->id,
        .election_ms_min = config->election_ms_min,
        .election_ms_max = config->election_ms_max,
        .heartbeat_ms = config->heartbeat_ms,
        .leases = config->leases,
        .term = restored->term,
        .voted_for = restored->voted_for,
        .snapshot = restored->snapshot,
        .last_index = restored->last_index,
        .runs = restored->runs,
        .run_count = restored->run_count,
        .run_capacity = restored->run_capacity,
        .durable_index = restored->last_index,
        .durable_term = restored->term,
        .durable_vote = restored->voted_for,
        .role = RAFT_FOLLOWER,
        .leader = RAFT_NODE_NONE,
        .lost_leader = RAFT_NODE_NONE,
        .commit_index = restored->commit_index,
        .matched_index = restored->commit_index,
        .now_ms = now_ms,
        .restored_until_ms = restored->promised_ms == 0 ? 0 : now_ms + restored->promised_ms,
        .random = config->seed,
        .transfer_to = RAFT_NODE_NONE,
        .barred = restored->barred,
    };
    raft_members_init(raft, restored);
    set_first_deadline(raft);
    assert(raft_log_last(raft).term <= raft->term);
}

bool raft_term_is_possible(const struct raft *raft, uint64_t term)
{
    if (term == 0 || term > TERM_MAX)
        return false;
    return term <= raft->term || term - raft->term <= TERM_JUMP_MAX;
}

/* Whether a leader is known to live, so that an election could only do harm (dissertation §4.2.3,
 * §9.6). A leader that has lost its majority finds out by itself: see leader_on_timeout(). */
static bool leader_lives(const struct raft *raft)
{
    if (raft->role == RAFT_LEADER)
        return true;
    return raft->leader_heard_ms != 0 && raft->now_ms < raft->leader_heard_ms +
                                                            raft->election_ms_min +
                                                            raft_patience_ms(raft->disk_ms);
}

/* A node that has made a promise votes for no candidate. While a leader lives, we vote only for a
 * candidate that this leader has told to campaign. */
static bool may_elect(const struct raft *raft, const struct raft_vote *vote)
{
    if (raft_has_promised(raft))
        return false;
    return !leader_lives(raft) || (vote->transfer && !vote->pre_vote);
}

/* False for a pre-vote request and a granted pre-vote: they name a future term. */
static bool carries_own_term(const struct raft_message *message)
{
    if (message->type == RAFT_VOTE)
        return !message->vote.pre_vote;
    if (message->type == RAFT_VOTE_REPLY)
        return !(message->vote_reply.pre_vote && message->vote_reply.granted);
    return true;
}

/* Tell the sender of a request with an old term the current term (§5.1): a stale leader steps down,
 * a stale candidate gives up. Late replies need no answer. */
static void answer_stale(const struct raft *raft, const struct raft_message *message,
                         struct raft_effects *effects)
{
    if (message->type == RAFT_VOTE)
        raft_refuse_vote(raft, message, effects);
    if (message->type == RAFT_APPEND && raft_durable_has_term(raft)) {
        struct raft_message *reply = raft_post(raft, RAFT_APPEND_REPLY, message->from, effects);
        reply->append_reply = (struct raft_append_reply){
            .rejected_index = message->append.prev.index,
            .last_index = raft->last_index,
        };
    }
}

/* Requests may come from any node. The sender may know of a configuration that we have not received
 * yet, and nothing that we grant depends on it (dissertation §4.1). Replies are counted, so they
 * must come from members. */
static bool may_come_from(const struct raft *raft, const struct raft_message *message)
{
    if (message->type == RAFT_APPEND_REPLY || message->type == RAFT_VOTE_REPLY)
        return raft_find_peer(raft, message->from) != NULL;
    return message->from != raft->id && message->from != RAFT_NODE_NONE;
}

/* Whether the message goes on to the table. If not, it has been answered or needs no answer. */
static bool admit_message(struct raft *raft, const struct raft_message *message,
                          struct raft_effects *effects)
{
    if (message->to != raft->id || !may_come_from(raft, message))
        return false;
    if (!raft_term_is_possible(raft, message->term))
        return false;
    if (message->term < raft->term) {
        answer_stale(raft, message, effects);
        return false;
    }
    if (message->type == RAFT_VOTE && !may_elect(raft, &message->vote)) {
        raft_refuse_vote(raft, message, effects); /* without adopting its term */
        return false;
    }
    if (message->term > raft->term && carries_own_term(message))
        raft_become_follower(raft, message->term, effects);
    return true;
}

static bool admit(struct raft *raft, const struct raft_event *event, struct raft_effects *effects)
{
    if (event->type < RAFT_MESSAGE_TYPE_COUNT) {
        assert(event->message->type == event->type);
        return admit_message(raft, event->message, effects);
    }
    if (event->type == RAFT_TIMEOUT)
        return raft->now_ms >= raft->deadline_ms && /* ignore an early timer */
               !raft_lease_puts_off(raft);
    return true;
}

/* Only a leader can serve the request. */
static void refuse_as_follower(struct raft *raft, const struct raft_event *event,
                               struct raft_effects *effects)
{
    (void)raft, (void)event;
    effects->refusal = RAFT_REFUSED_NOT_LEADER;
}

static void ignore(struct raft *raft, const struct raft_event *event, struct raft_effects *effects)
{
    (void)raft, (void)event, (void)effects;
}

/* on_ handles the event, refuse_ answers no, never_ stops the node. `ignore` is right for
 *
 *     APPEND_REPLY    the reply to an append that we sent as leader of this term, before we stepped
 *                     down
 *     VOTE_REPLY      the election is over: we have won it, lost it, or given it up for a newer one
 *     TIMEOUT_NOW     the old leader's request has been met: we are a candidate or leader already
 *     SEND            the caller asked raft_append_due() while we led
 *     PEER_LOST       a campaigner has no leader to lose, and sends a lost vote request again at
 *                     the next election timeout
 *     PEER_REPLACED   only a leader tracks what other nodes have acknowledged
 *     HEARD           a candidate follows the leader when its next heartbeat arrives
 *     INSTALLED       the snapshot was on its way when we were elected. Our log has what had
 *                     committed by then (§5.4.3), and we have committed everything since ourselves
 */
/* clang-format off */
static raft_handler *const raft_table[RAFT_EVENT_COUNT][RAFT_ROLE_COUNT] = {
    /*                       FOLLOWER                 PRE_CANDIDATE                CANDIDATE                LEADER                  */
    [RAFT_APPEND]        = { follower_on_append,      campaigner_on_append,        campaigner_on_append,    never_second_leader     },
    [RAFT_APPEND_REPLY]  = { ignore,                  ignore,                      ignore,                  leader_on_append_reply  },
    [RAFT_VOTE]          = { follower_on_vote,        pre_candidate_on_vote,       candidate_on_vote,       refuse_vote             },
    [RAFT_VOTE_REPLY]    = { ignore,                  pre_candidate_on_vote_reply, candidate_on_vote_reply, ignore                  },
    [RAFT_TIMEOUT_NOW]   = { follower_on_timeout_now, follower_on_timeout_now,     ignore,                  ignore                  },
    [RAFT_TIMEOUT]       = { follower_on_timeout,     pre_candidate_on_timeout,    candidate_on_timeout,    leader_on_timeout       },
    [RAFT_PROPOSE]       = { refuse_as_follower,      refuse_as_follower,          refuse_as_follower,      leader_on_propose       },
    [RAFT_READ]          = { refuse_as_follower,      refuse_as_follower,          refuse_as_follower,      leader_on_read          },
    [RAFT_SEND]          = { ignore,                  ignore,                      ignore,                  leader_on_send          },
    [RAFT_PERSISTED]     = { follower_on_persisted,   follower_on_persisted,       candidate_on_persisted,  leader_on_persisted     },
    [RAFT_TELL]          = { ignore,                  ignore,                      ignore,                  leader_on_tell          },
    [RAFT_PEER_READS]    = { refuse_as_follower,      refuse_as_follower,          refuse_as_follower,      leader_on_peer_reads    },
    [RAFT_PEER_LOST]     = { follower_on_peer_lost,   ignore,                      ignore,                  leader_on_peer_lost     },
    [RAFT_PEER_REPLACED] = { ignore,                  ignore,                      ignore,                  leader_on_peer_replaced },
    [RAFT_PEER_DIVERGED] = { on_peer_diverged,        on_peer_diverged,            on_peer_diverged,        on_peer_diverged        },
    [RAFT_HEARD]         = { follower_on_heard,       ignore,                      ignore,                  leader_on_heard         },
    [RAFT_PAUSED]        = { follower_on_paused,      follower_on_paused,          follower_on_paused,      leader_on_paused        },
    [RAFT_TRANSFER]      = { refuse_as_follower,      refuse_as_follower,          refuse_as_follower,      leader_on_transfer      },
    [RAFT_COMPACT]       = { follower_on_compact,     follower_on_compact,         follower_on_compact,     leader_on_compact       },
    [RAFT_INSTALLED]     = { follower_on_installed,   campaigner_on_installed,     campaigner_on_installed, ignore                  },
    [RAFT_CHANGE]        = { refuse_as_follower,      refuse_as_follower,          refuse_as_follower,      leader_on_change        },
    [RAFT_LEAVE]         = { refuse_as_follower,      refuse_as_follower,          refuse_as_follower,      leader_on_change        },
};
/* clang-format on */

void raft_step(struct raft *raft, const struct raft_event *event, struct raft_effects *effects)
{
    const enum raft_role role = raft->role;
    const uint32_t leader = raft->leader;
    const uint64_t commit_index = raft->commit_index;

    assert(event->type < RAFT_EVENT_COUNT);
    assert(event->now_ms >= raft->now_ms);
    assert(raft_runs_spare(raft) >= RAFT_RUNS_SPARE);

    memset(effects, 0, offsetof(struct raft_effects, messages));
    effects->handled_as = RAFT_ROLE_COUNT;
    raft->now_ms = event->now_ms;
    if (admit(raft, event, effects)) {
        effects->handled_as = raft->role;
        raft_table[event->type][raft->role](raft, event, effects);
    }
    raft_barred_try_lift(raft, effects);
    raft_lease_update(raft);

    raft_durable_start(raft, effects);
    effects->commit_moved = raft->commit_index != commit_index;
    effects->role_changed = raft->role != role;
    effects->leader_changed = raft->leader != leader;
}

/* Resets what belongs to one term only. `voted_for` is our vote in the new term. */
static void enter_term(struct raft *raft, uint64_t term, uint32_t voted_for,
                       struct raft_effects *effects)
{
    assert(term > raft->term);

    raft->term = term;
    raft->voted_for = voted_for;
    raft->vote_due = false;
    raft->round_seen = 0;
    raft->promises = false; /* none to the new leader yet; promised_until_ms still binds us */
    raft_barred_forget(raft);
    /* Committed entries are in the log of every later leader (§5.4.3). */
    raft->matched_index = raft->commit_index;
    effects->save_vote = true;
}

static void leave_leadership(struct raft *raft)
{
    raft->round_count = 0;
    raft->transfer_to = RAFT_NODE_NONE;
    raft->transfer_sent = false;
    if (raft->matched_index < raft->commit_index)
        raft->matched_index = raft->commit_index;
}

static void clear_votes(struct raft *raft)
{
    for (int i = 0; i < raft->peer_count; i++) {
        raft->peers[i].vote_granted = false;
        raft->peers[i].vote_answered = false;
    }
}

void raft_become_follower(struct raft *raft, uint64_t term, struct raft_effects *effects)
{
    assert(term >= raft->term);

    if (raft->role == RAFT_LEADER)
        leave_leadership(raft);
    if (term > raft->term)
        enter_term(raft, term, RAFT_NODE_NONE, effects);
    /* A follower's timer runs on: only an append of the leader or a granted vote may restart it
     * (§5.2). */
    if (raft->role != RAFT_FOLLOWER) {
        raft_restart_election_timer(raft);
        raft_hasten_election(raft);
    }
    raft->role = RAFT_FOLLOWER;
    raft->campaign_transfer = false;
    raft_forget_leader(raft);
}

/* Ask whether a majority would vote for us (dissertation §9.6). That changes neither term nor vote,
 * so a node that cannot win an election cannot disturb others with a higher term. */
void raft_become_pre_candidate(struct raft *raft, struct raft_effects *effects)
{
    assert(raft->role != RAFT_LEADER);
    assert(raft_may_campaign(raft));

    raft->role = RAFT_PRE_CANDIDATE;
    raft->campaign_transfer = false;
    raft_forget_leader(raft);
    raft_ask_pre_votes(raft, effects);
}

void raft_become_candidate(struct raft *raft, bool transfer, struct raft_effects *effects)
{
    assert(raft->role != RAFT_LEADER);
    assert(raft->role != RAFT_FOLLOWER || transfer);
    assert(raft_may_campaign(raft));

    raft->role = RAFT_CANDIDATE;
    raft->campaign_transfer = transfer;
    enter_term(raft, raft->term + 1, raft->id, effects);
    raft_forget_leader(raft);
    clear_votes(raft);
    raft_restart_election_timer(raft);

    assert(!raft_durable_has_vote(raft));
}

void raft_peer_init(const struct raft *raft, struct raft_peer *peer)
{
    *peer = (struct raft_peer){
        .id = peer->id,
        .probing = true,
        .heartbeat_due = true, /* announces us as leader (§5.2), and shows where the logs differ */
        .next = raft->last_index + 1,
        .heard_ms = raft->now_ms,
        .disk_ms = peer->disk_ms,
    };
}

/* The term begins with an entry of its own: entries of older terms can only commit together with it
 * (§5.4.2, §8). The very first entry also names the first members, so that every log has them. */
void raft_become_leader(struct raft *raft, struct raft_effects *effects)
{
    assert(raft->role == RAFT_CANDIDATE);
    assert(raft->voted_for == raft->id);
    assert(raft_durable_has_vote(raft));

    raft->role = RAFT_LEADER;
    raft->leader = raft->id;
    raft->lost_leader = RAFT_NODE_NONE;
    raft->campaign_transfer = false;
    raft->round = 0;
    raft->asked_round = 0;
    raft->race_round = 0;
    raft->reads_late_ms = 0;
    raft->reads_all_ms = 0;
    raft->heartbeat_ms_next = raft->now_ms + raft->heartbeat_ms;
    raft->quorum_check_ms = raft->now_ms + raft->election_ms_max; /* see leader_on_timeout() */
    for (int i = 0; i < raft->peer_count; i++)
        raft_peer_init(raft, &raft->peers[i]);

    raft_log_append(raft, raft->term);
    raft->term_start_index = raft->last_index;
    effects->noop = true;
    effects->first = raft->last_index;
    effects->last = raft->last_index;
    if (raft->last_index == 1)
        raft_members_adopt(raft, &raft->members, 1, effects);
    raft_leader_set_deadline(raft);
}

void raft_forget_leader(struct raft *raft)
{
    raft->leader = RAFT_NODE_NONE;
    raft->leader_heard_ms = 0;
    raft->ack_due = false;
    raft->refusal_due = false;
}

struct raft_message *raft_post(const struct raft *raft, enum raft_event_type type, uint32_t to,
                               struct raft_effects *effects)
{
    assert(effects->message_count < RAFT_MESSAGES_MAX);
    struct raft_message *message = &effects->messages[effects->message_count++];
    *message =
        (struct raft_message){ .type = type, .from = raft->id, .to = to, .term = raft->term };
    return message;
}

const struct raft_peer *raft_find_peer(const struct raft *raft, uint32_t peer)
{
    for (int i = 0; i < raft->peer_count; i++) {
        if (raft->peers[i].id == peer)
            return &raft->peers[i];
    }
    return NULL;
}

struct raft_peer *raft_peer(struct raft *raft, uint32_t id)
{
    const struct raft_peer *peer = raft_find_peer(raft, id);
    return peer == NULL ? NULL : &raft->peers[peer - raft->peers];
}

/* splitmix64: every seed, 0 included, gives a full-period sequence. */
uint64_t raft_random_between(struct raft *raft, uint64_t low, uint64_t high)
{
    assert(low <= high);
    raft->random += 0x9e3779b97f4a7c15u;
    uint64_t mixed = raft->random;
    mixed = (mixed ^ (mixed >> 30)) * 0xbf58476d1ce4e5b9u;
    mixed = (mixed ^ (mixed >> 27)) * 0x94d049bb133111ebu;
    mixed ^= mixed >> 31;
    return low + mixed % (high - low + 1);
}

void raft_restart_election_timer(struct raft *raft)
{
    raft->deadline_ms =
        raft->now_ms + raft_random_between(raft, raft->election_ms_min, raft->election_ms_max);
}

/* A refusal promises nothing, but it names our term, which must be durable first. It is not sent
 * later: the candidate loses nothing by our silence. */
void raft_refuse_vote(const struct raft *raft, const struct raft_message *request,
                      struct raft_effects *effects)
{
    if (!raft_durable_has_term(raft))
        return;
    struct raft_message *reply = raft_post(raft, RAFT_VOTE_REPLY, request->from, effects);
    reply->vote_reply = (struct raft_vote_reply){ .pre_vote = request->vote.pre_vote };
}
