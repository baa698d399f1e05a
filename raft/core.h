/* The inside of the core: what the handlers of all roles share. Only raft/ includes it; all other
 * code uses raft/raft.h.
 *
 * raft_step() calls a handler after admit() has dealt with other terms. So a message that reaches a
 * handler is addressed to us and of our own term, and a reply comes from a member. (A pre-vote
 * request and a granted pre-vote name a future term, and arrive in any term.) Handlers change the
 * state in memory and list in `effects` what the caller must do. raft_step() itself numbers the
 * write and notes what clients must be told, so no handler can forget it. */
#pragma once

#include "raft/raft.h"

typedef void raft_handler(struct raft *raft, const struct raft_event *event,
                          struct raft_effects *effects);

/* Roles change only in these functions. */

/* From every role. A higher term is adopted with no vote cast; `leader` is unknown afterwards. */
void raft_become_follower(struct raft *raft, uint64_t term, struct raft_effects *effects);
void raft_become_pre_candidate(struct raft *raft, struct raft_effects *effects);
/* Raises the term and votes for us. Sends no vote request yet: see candidate_on_persisted(). */
void raft_become_candidate(struct raft *raft, bool transfer, struct raft_effects *effects);
void raft_become_leader(struct raft *raft, struct raft_effects *effects);

/* Helpers for the handlers. */

/* Higher indices are refused: adding a count to one could overflow. */
#define RAFT_INDEX_MAX (UINT64_MAX / 2)
/* Whether an honest cluster can have reached `term`, judged by our own term. */
bool raft_term_is_possible(const struct raft *raft, uint64_t term);
/* Adds a message to `to` to `effects`. Its header is filled in, with our term; everything else is
 * zero. */
struct raft_message *raft_post(const struct raft *raft, enum raft_event_type type, uint32_t to,
                               struct raft_effects *effects);
/* raft_find_peer() for callers that change the peer. */
struct raft_peer *raft_peer(struct raft *raft, uint32_t id);
/* What a leader assumes of a follower that has not answered yet. */
void raft_peer_init(const struct raft *raft, struct raft_peer *peer);
/* A random number from `low` to `high`, both included, from the node's own sequence. */
uint64_t raft_random_between(struct raft *raft, uint64_t low, uint64_t high);
/* Starts a new, random election timeout (§5.2). */
void raft_restart_election_timer(struct raft *raft);
/* If the connection to the leader has closed: stand for election before the timeout. */
void raft_hasten_election(struct raft *raft);
/* The leader of this term is unknown, or no longer known: drop the replies that we owe it. */
void raft_forget_leader(struct raft *raft);
/* Refuses a vote. The reply carries our term, so that a stale candidate learns of it. */
void raft_refuse_vote(const struct raft *raft, const struct raft_message *request,
                      struct raft_effects *effects);

/* Handlers, by file. */

raft_handler follower_on_append, follower_on_vote, follower_on_timeout_now, follower_on_timeout,
    follower_on_persisted, follower_on_peer_lost, follower_on_heard, follower_on_compact,
    follower_on_installed;
raft_handler campaigner_on_append, campaigner_on_installed; /* pre-candidate and candidate */
raft_handler on_peer_diverged;                              /* all roles */

raft_handler pre_candidate_on_vote, pre_candidate_on_vote_reply, pre_candidate_on_timeout;
raft_handler candidate_on_vote, candidate_on_vote_reply, candidate_on_timeout,
    candidate_on_persisted;

raft_handler leader_on_append_reply, leader_on_timeout, leader_on_propose, leader_on_tell,
    leader_on_read, leader_on_peer_reads, leader_on_send, leader_on_persisted, leader_on_peer_lost,
    leader_on_peer_replaced, leader_on_transfer, leader_on_compact, leader_on_change;

raft_handler follower_on_paused, leader_on_paused, leader_on_heard;

raft_handler refuse_vote, never_second_leader;

/* follower.c, for every role but the leader: whether the sender of `request` may have our vote. */
bool raft_grants_vote(const struct raft *raft, const struct raft_message *request);
void raft_answer_pre_vote(struct raft *raft, const struct raft_message *request,
                          struct raft_effects *effects);
/* follower.c: acknowledge an append, with the index up to which our durable log equals the
 * leader's. The reply waits until the term is durable; if it is not `urgent`, also until all
 * entries are. */
void raft_acknowledge(struct raft *raft, bool urgent, struct raft_effects *effects);
/* candidate.c: ask all voters for pre-votes. A sole voter wins at once. */
void raft_ask_pre_votes(struct raft *raft, struct raft_effects *effects);
/* leader.c: sets the time of the next RAFT_TIMEOUT. */
void raft_leader_set_deadline(struct raft *raft);
/* leader.c: whether an entry of our own term has committed. */
bool raft_term_has_committed(const struct raft *raft);
/* leader.c: whether leadership may be transferred to `peer` now. */
bool raft_may_take_over(const struct raft *raft, const struct raft_peer *peer);
/* leader.c: whether `peer` has answered within the last election_ms_min plus a heartbeat. */
bool raft_heard_lately(const struct raft *raft, const struct raft_peer *peer);
/* change.c: whether that member answers, would vote, and has nearly all of the log. */
bool raft_has_caught_up(const struct raft *raft, uint32_t id);
