#include "tests/sim/rules/raft_check.h"

#include <assert.h>

const char *raft_event_name(enum raft_event_type type)
{
    static const char *const names[RAFT_EVENT_COUNT] = {
        [RAFT_APPEND] = "append",
        [RAFT_APPEND_REPLY] = "append-reply",
        [RAFT_VOTE] = "vote",
        [RAFT_VOTE_REPLY] = "vote-reply",
        [RAFT_TIMEOUT_NOW] = "timeout-now",
        [RAFT_TIMEOUT] = "timeout",
        [RAFT_PROPOSE] = "propose",
        [RAFT_READ] = "read",
        [RAFT_SEND] = "send",
        [RAFT_PERSISTED] = "persisted",
        [RAFT_TELL] = "tell",
        [RAFT_PEER_READS] = "peer-reads",
        [RAFT_PEER_LOST] = "peer-lost",
        [RAFT_PEER_REPLACED] = "peer-replaced",
        [RAFT_PEER_DIVERGED] = "peer-diverged",
        [RAFT_HEARD] = "heard",
        [RAFT_PAUSED] = "paused",
        [RAFT_TRANSFER] = "transfer",
        [RAFT_COMPACT] = "compact",
        [RAFT_INSTALLED] = "installed",
        [RAFT_CHANGE] = "change",
        [RAFT_LEAVE] = "leave",
    };
    assert(type < RAFT_EVENT_COUNT);
    return names[type];
}

const char *raft_refusal_name(enum raft_refusal refusal)
{
    static const char *const names[] = {
        [RAFT_ACCEPTED] = "accepted",
        [RAFT_REFUSED_NOT_LEADER] = "not the leader",
        [RAFT_REFUSED_TRANSFERRING] = "leadership is being transferred",
        [RAFT_REFUSED_BUSY] = "too many read rounds are open",
        [RAFT_REFUSED_NO_TARGET] = "no voter can take over the leadership",
        [RAFT_REFUSED_CHANGING] = "another membership change is under way",
        [RAFT_REFUSED_NOT_READY] = "the leader has not committed an entry of its term yet",
        [RAFT_REFUSED_IMPOSSIBLE] = "invalid set of members",
        [RAFT_REFUSED_BEHIND] = "a new voter has not caught up yet",
        [RAFT_REFUSED_NO_MAJORITY] = "a majority of the new voters is not responding",
    };
    assert(refusal <= RAFT_REFUSED_NO_MAJORITY);
    return names[refusal];
}
