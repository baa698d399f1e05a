/* Raft: a majority of nodes agrees on one log. These are pure functions over memory: no sockets,
 * files, clock, threads or keys. The same events give the same effects, byte for byte.
 *
 * There is one entry point:
 *
 *     struct raft_effects effects;
 *     raft_step(&raft, &event, &effects);
 *     ... drop, keep and persist entries; send effects.messages; answer released reads ...
 *
 * raft_step() returns nothing, allocates nothing and cannot fail. The messages in `effects` may be
 * sent at once: those that must wait for the disk are held back inside, and come out of
 * RAFT_PERSISTED. The core does not know the bytes of entries (only their terms), addresses (only
 * node ids) or the time (every event brings `now_ms`).
 *
 * The caller must keep this contract:
 *   - Before each step: raft_runs_spare(raft) >= RAFT_RUNS_SPARE (see raft_give_runs).
 *   - After each step, before the next: carry out `effects` in the order of the struct's members.
 *   - Entry bytes and vote go to stable storage in the order in which the effects came. When all of
 *     them up to `write_seq` are durable, step RAFT_PERSISTED. Completions may be merged, never
 *     reordered.
 *   - While raft_append_due() is true for a peer whose link has room, step RAFT_SEND for it. So a
 *     turn's entries, commit index and read round leave in one message.
 *   - Step RAFT_TIMEOUT when now_ms >= raft->deadline_ms. Early or repeated timeouts do no harm.
 *   - A configuration is an entry that holds raft->members: the very first entry, and those of
 *     RAFT_CHANGE and RAFT_LEAVE. The caller decodes the configurations in its log and snapshots,
 *     and passes them back with RAFT_APPEND, with RAFT_INSTALLED and at the start. A snapshot holds
 *     the configuration in force at its end. Nodes that are not members, as far as we know, may
 *     send us messages, and are answered if there is a link to them.
 *   - Snapshots belong to the caller (§7; dissertation §5): the core knows which part of the log
 *     they cover, not what is in them. Put one in place, where a restart finds it, only while
 *     raft->durable_term == raft->term. Put a received one in place only if raft->leader sent it in
 *     this term, and raft_snapshot_wanted(). The reason: it claims for ever that its part of the
 *     log has committed. A crash must not take us back to the term of an older leader, whose log
 *     may differ there: we would acknowledge entries to it that it does not have.
 *   - An append that contradicts our committed entries (effects.contradicted) comes from a group in
 *     which a majority has forgotten entries: its sender's log and ours have diverged. Step
 *     RAFT_PEER_DIVERGED, however this was found, and from then on pass no message between the two
 *     nodes (diverged.c).
 *   - A node whose disk has lost a part of its log, but neither term nor vote, may start `barred`
 *     with the rest. It acknowledges entries, but does not vote until it has back what it may have
 *     acknowledged (barred.c). This requires that no message outlives its connection, and no
 *     connection the process at either end. RAFT_PEER_REPLACED comes before the first message to or
 *     from the new life of a peer.
 *
 * Sections in comments: § alone is the Raft paper, extended version (Ongaro and Ousterhout 2014);
 * 'dissertation §' is Ongaro's dissertation. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Voters of one configuration. */
#define RAFT_VOTERS_MAX 9
/* All members: voters of an old and a new configuration together, and learners. */
#define RAFT_MEMBERS_MAX 16
/* Members except us. We may not be a member ourselves. */
#define RAFT_PEERS_MAX RAFT_MEMBERS_MAX
/* No node: no vote given, or no leader known. */
#define RAFT_NODE_NONE UINT32_MAX
#define RAFT_APPEND_ENTRIES_MAX 64
/* Writes to storage that RAFT_PERSISTED has not confirmed. Further ones are merged into the
 * newest. */
#define RAFT_WRITES_MAX 64
/* Read rounds that wait for their majority. Further ones are refused with RAFT_REFUSED_BUSY. */
#define RAFT_ROUNDS_MAX 8
/* Entries sent to one follower and not yet acknowledged. */
#define RAFT_IN_FLIGHT_ENTRIES_MAX 256
/* Term runs that one step may add. */
#define RAFT_RUNS_SPARE (RAFT_APPEND_ENTRIES_MAX + 1)
/* Messages that one step may send: one to each peer, and one reply. */
#define RAFT_MESSAGES_MAX (RAFT_PEERS_MAX + 1)

/* A position in the log. Terms and indices are both 64-bit numbers; kept together, they cannot be
 * swapped. */
struct raft_pos {
    uint64_t term, index;
};

/* Compares terms first, then indices (§5.4.1). */
static inline bool raft_pos_before(struct raft_pos a, struct raft_pos b)
{
    return a.term < b.term || (a.term == b.term && a.index < b.index);
}

/* How a member votes, as bits. No bits: a learner, which receives everything and counts nowhere. */
enum {
    RAFT_VOTER = 1,
    RAFT_OLD_VOTER = 2, /* in a joint configuration: votes in the old one */
    RAFT_STAYS = 4      /* with RAFT_OLD_VOTER alone: becomes a learner, and is not removed */
};

struct raft_member {
    uint32_t id;
    uint32_t votes;
};

/* A configuration of the cluster (§6; dissertation §4): its members, and which of them vote.
 *
 *     1 2 3 (4)           voters 1, 2, 3; learner 4
 *     1 2 3 => 1 5 (3)    joint: a majority of 1, 2, 3 and one of 1, 5 are needed
 *
 * It is joint if some member has RAFT_OLD_VOTER: the old voters have that bit, the new ones
 * RAFT_VOTER. A node that is to join has no members yet: they are unknown. */
struct raft_members {
    uint32_t count;
    struct raft_member items[RAFT_MEMBERS_MAX]; /* ids ascending, no two the same */
    /* These members trust a data directory of ours that is lost. Until we know newer members, we do
     * not stand for election. */
    bool lost_directory;
};

/* A configuration and the index of its entry. Index 0: it has no entry; the node was started with
 * it. */
struct raft_members_at {
    uint64_t index;
    struct raft_members members;
};

enum raft_role { RAFT_FOLLOWER, RAFT_PRE_CANDIDATE, RAFT_CANDIDATE, RAFT_LEADER, RAFT_ROLE_COUNT };

/* The rows of the state table. The first five are also the types of messages. */
enum raft_event_type {
    RAFT_APPEND,        /* message: entries, or none as a heartbeat (§5.3) */
    RAFT_APPEND_REPLY,  /* message */
    RAFT_VOTE,          /* message: also the pre-vote (dissertation §9.6) */
    RAFT_VOTE_REPLY,    /* message */
    RAFT_TIMEOUT_NOW,   /* message: campaign at once (dissertation §3.10) */
    RAFT_TIMEOUT,       /* raft->deadline_ms has passed */
    RAFT_PROPOSE,       /* one entry, the batch of a turn */
    RAFT_READ,          /* opens a read round (dissertation §6.4) */
    RAFT_SEND,          /* the link to `peer` has room for `entries_max` entries */
    RAFT_PERSISTED,     /* all writes up to `write_seq` are on stable storage */
    RAFT_TELL,          /* the followers are to learn the commit index at once */
    RAFT_PEER_READS,    /* `reader` serves reads from its own store, and asks for a read index */
    RAFT_PEER_LOST,     /* the connection to `peer` has closed; what was in flight may be lost */
    RAFT_PEER_REPLACED, /* `peer` has started anew: entries that it acknowledged may be gone */
    RAFT_PEER_DIVERGED, /* whether the log of `peer` has `diverged` from ours */
    RAFT_HEARD,         /* a sign of life: part of a leader's large message, or a busy follower */
    RAFT_PAUSED,        /* the last `pause_ms` went into long work, and not into waiting */
    RAFT_TRANSFER,      /* transfer leadership to `peer`, or to the best one for RAFT_NODE_NONE */
    RAFT_COMPACT,       /* drop the log up to `compact_index`: see there */
    RAFT_INSTALLED,     /* another node's snapshot, up to `installed`, is in place */
    RAFT_CHANGE,        /* change the members to `target` (§6; dissertation §4) */
    RAFT_LEAVE,         /* leave a joint configuration for the new one: when raft_leave_due() */
    RAFT_EVENT_COUNT
};
#define RAFT_MESSAGE_TYPE_COUNT (RAFT_TIMEOUT_NOW + 1)

struct raft_append {
    struct raft_pos prev;  /* the entry before the first one of this message */
    uint64_t commit_index; /* the leader's */
    uint64_t round;        /* read round to confirm, echoed by the reply; never reused in a term */
    bool no_room;          /* never sent: the receiving node sets it when its own disk is full */
    bool wants_promise;   /* asks for a promise to elect no other node (lease.h); follows `round` */
    uint64_t clock_ms;    /* the time by the leader's node; 0: not given. Raft ignores it */
    uint32_t entry_count; /* the entries have the indices prev.index + 1, … */
    uint64_t entry_terms[RAFT_APPEND_ENTRIES_MAX];
};

struct raft_append_reply {
    bool success;
    bool full;      /* the sender's disk takes no or few entries: see sendable_to_full() */
    bool barred;    /* the sender does not vote: do not make a majority that needs it */
    uint64_t round; /* the highest round that the sender has seen from this leader in this term */
    uint32_t promised_ms; /* the sender elects no other node for so long after that round arrived */
    /* Success: entries up to here match the leader's log and are durable at the sender. */
    uint64_t durable_index;
    /* Refusal (§5.3, end): the prev.index that did not match, the sender's last index, and the term
     * of the sender's own entry at prev.index with the first index of that term. conflict.term 0:
     * the sender's log ends before prev.index. */
    uint64_t rejected_index;
    uint64_t last_index;
    struct raft_pos conflict;
};

struct raft_vote {
    struct raft_pos last; /* the last entry of the candidate's log */
    bool pre_vote;        /* the message's `term` is then the term of the planned campaign */
    bool transfer;        /* the leader itself wants this election: do not refuse it */
    uint64_t directory;   /* the receiver's data directory, as the sender knows it: directories.c */
};

struct raft_vote_reply {
    bool granted;
    /* Copied from the request. A granted pre-vote carries the request's term; a refusal the
     * sender's own. */
    bool pre_vote;
};

struct raft_message {
    enum raft_event_type type; /* below RAFT_MESSAGE_TYPE_COUNT */
    uint32_t from, to;
    uint64_t term;
    union {
        struct raft_append append;
        struct raft_append_reply append_reply;
        struct raft_vote vote;
        struct raft_vote_reply vote_reply;
    };
};

struct raft_event {
    enum raft_event_type type;
    uint64_t now_ms; /* monotonic: never lower than in the event before */
    /* With leases, for RAFT_READ and RAFT_APPEND: the same clock, read after the message or the
     * reads arrived. `now_ms` may be older than that. Otherwise 0. */
    uint64_t fresh_ms;
    /* RAFT_TIMEOUT, RAFT_TIMEOUT_NOW: our disk has no room for our vote and the first entry of our
     * term. */
    bool lacks_room;
    union {
        struct {
            const struct raft_message *message; /* for message types: borrowed during the step */
            /* RAFT_APPEND: the configurations among the message's entries, in the order of the log.
             * Borrowed during the step. */
            const struct raft_members_at *members;
            uint32_t members_count;
        };
        uint64_t write_seq; /* RAFT_PERSISTED */
        struct {
            uint32_t peer; /* RAFT_PEER_LOST, _REPLACED and _DIVERGED, RAFT_TRANSFER */
            bool diverged; /* RAFT_PEER_DIVERGED */
        };
        /* RAFT_COMPACT: after raft->snapshot.index, and at most raft->commit_index,
         * raft->durable_index and the end of a snapshot in place. Free the entries' bytes after the
         * step. */
        uint64_t compact_index;
        struct {
            struct raft_pos installed; /* RAFT_INSTALLED: see effects.log_reset */
            /* The configuration in force at that position. Its index is at most that of the
             * position. */
            const struct raft_members_at *installed_members;
        };
        /* RAFT_CHANGE: the new members, and RAFT_VOTER for those that vote. May equal the current
         * members. Borrowed during the step. */
        const struct raft_members *target;
        struct {
            uint32_t peer;
            uint32_t entries_max; /* 0: the link has room for a heartbeat only */
        } send;                   /* RAFT_SEND */
        struct {
            uint32_t peer;
            uint64_t term; /* the reader's term when it took its reads */
        } reader;          /* RAFT_PEER_READS */
        struct {
            uint32_t from;
            uint64_t term; /* the sender's */
        } heard;           /* RAFT_HEARD */
        uint64_t pause_ms; /* RAFT_PAUSED: at most the time since the last event */
    };
};

enum raft_refusal {
    RAFT_ACCEPTED,
    RAFT_REFUSED_NOT_LEADER,
    RAFT_REFUSED_TRANSFERRING, /* leadership is being transferred: propose again in a moment */
    RAFT_REFUSED_BUSY,         /* RAFT_ROUNDS_MAX read rounds are open */
    RAFT_REFUSED_NO_TARGET,    /* the target is not a voter, will not stay one, or is this node */
    RAFT_REFUSED_BEHIND,       /* the target or a new voter is silent, barred, or far behind */
    /* RAFT_CHANGE and RAFT_LEAVE */
    RAFT_REFUSED_CHANGING,   /* the previous change has not committed, or is still joint */
    RAFT_REFUSED_NOT_READY,  /* no entry of our own term has committed yet: try again in a moment */
    RAFT_REFUSED_IMPOSSIBLE, /* `target` is invalid or too large, or there is nothing to leave */
    RAFT_REFUSED_NO_MAJORITY, /* most of the new voters are silent: no entry would commit */
};

struct raft_released {
    uint64_t round; /* this round, and all earlier rounds that are still open */
    uint64_t index; /* answer its reads once the store has applied at least this index */
};

struct raft_effects {
    /* 1. To persist, in this order, if write_seq is not 0. */
    uint64_t write_seq; /* pass it back with RAFT_PERSISTED */
    bool save_vote;     /* raft->term and raft->voted_for have changed */
    /* The installed snapshot replaces the whole log: drop every entry, and the store to which they
     * were applied. Both begin anew after raft->snapshot. (If RAFT_INSTALLED moves the commit index
     * without this flag, the log has the entries up to there: apply them, or load the snapshot.) */
    bool log_reset;
    uint64_t drop_from; /* if not 0: drop the entries from this index on; they are replaced */
    /* The entries to keep have the indices first..last (0, 0: none). Where they come from:
     *   - RAFT_APPEND: the message, of whose entries the first `skip` are already here
     *   - RAFT_PROPOSE: the proposal
     *   - RAFT_CHANGE and RAFT_LEAVE: create an entry with raft->members
     *   - `noop` is set: create the no-op that opens the leader's term (§8). The very first entry
     *     of the log has raft->members too.
     * All entries that a leader adds have the term raft->term. */
    uint64_t first, last;
    uint32_t skip;
    bool noop;
    bool members_changed; /* raft->members has changed: in force from now on, committed or not */

    /* 2. To send, at once if you like. */
    int message_count; /* of `messages` */

    /* 3. To tell the clients. */
    enum raft_refusal refusal; /* of RAFT_PROPOSE, _READ, _TRANSFER, _CHANGE and _LEAVE */
    uint64_t round;            /* RAFT_READ: the new round */
    uint64_t read_index;       /* RAFT_PEER_READS: what the reader must have applied; 0: open one */
    int released_count; /* of `released`: answer these reads before you apply entries after their
                         * `index` */
    bool commit_moved;  /* raft->commit_index has risen: apply the entries up to it */
    /* raft->role has changed. If we no longer lead, waiting reads are never released, and the
     * outcome of uncommitted proposals is unknown. */
    bool role_changed;
    bool leader_changed; /* raft->leader */
    bool unbarred;       /* the lost entries are durable again: the next start need not be barred */
    bool contradicted; /* RAFT_APPEND: refused: its sender lacks entries that have committed here */

    /* 4. For tests and observers: the column of the state table that handled the event.
     * RAFT_ROLE_COUNT: none, since the event was answered or dropped before. */
    enum raft_role handled_as;

    /* Last, since the counts say what is valid, and a step need not clear 10 kB. */
    struct raft_message messages[RAFT_MESSAGES_MAX];
    struct raft_released released[RAFT_ROUNDS_MAX];
};

/* What a leader knows of another member. `match` < `next`. */
struct raft_peer {
    uint32_t id;
    bool probing;       /* we do not know where the logs differ: send one append at a time */
    bool awaiting;      /* while probing: an append is under way */
    bool heartbeat_due; /* the heartbeat timer has fired */
    bool full;          /* its last reply said that its disk takes no entries */
    bool answered;      /* it has replied since we lead; until then `full` is unknown */
    bool asked;         /* a message is on its way to it, so it will soon reply */
    uint64_t offered;   /* while it is full: entries from here on were offered anyway; 0: none */
    bool barred;        /* its last reply said that it lacks entries it may have acknowledged */
    bool diverged;      /* its log and ours do not share one history: see RAFT_PEER_DIVERGED */
    /* The next entry that it needs is gone from our log: see raft_snapshot_due(). Then `match` <
     * snapshot.index, and heartbeats probe at the beginning of our log. */
    bool needs_snapshot;
    bool pre_vote_granted, pre_vote_answered; /* since we last asked for pre-votes */
    bool vote_granted, vote_answered;         /* in this campaign */
    uint64_t next;                            /* the next index to send */
    uint64_t match; /* entries up to here are durable there and equal ours */
    uint64_t sent_round, acked_round;
    bool is_near;         /* read rounds go to the near peers first: reads.c */
    uint64_t sent_commit; /* the commit index last sent to it */
    uint64_t question;    /* the number of its last RAFT_PEER_READS */
    uint32_t replaced;    /* how often it has started anew since we lead */
    uint64_t heard_ms;    /* when it last replied in this term, or became a peer; for CheckQuorum */
    uint32_t disk_ms;     /* disks.h */
    uint64_t bound_until_ms; /* it elects no other node before this time, by our clock (lease.h) */
    bool promises_nothing;   /* it was asked for a promise, and made none */
    /* The last index of the append sent at timed_ms, until it is acknowledged. 0: none is being
     * timed. */
    uint64_t timed_index, timed_ms;
};

/* The entries from `first` up to the next run are of `term`. Terms grow from run to run. */
struct raft_term_run {
    uint64_t term, first;
};

/* A write on its way to the disk: what it will make durable, without what was dropped since. */
struct raft_write {
    uint64_t seq;
    uint64_t last_index;
    uint64_t term;
    uint32_t voted_for;
    uint64_t since_ms; /* when it was started */
};

struct raft_round {
    uint64_t round;
    uint64_t index; /* must have committed first: early in a term, that of our no-op */
    uint64_t since_ms;
};

/* A plain value that may be copied, except for the runs, which the caller owns. Read its members
 * freely; only raft_step() changes them. */
struct raft {
    /* configuration; fixed */
    uint32_t id;
    uint32_t election_ms_min, election_ms_max, heartbeat_ms;
    bool leases;

    /* persistent state (§5.1 and figure 2) */
    uint64_t term;
    uint32_t voted_for;
    /* The log begins after this position; 0/0: nothing is compacted. Its term is known. The entry
     * itself and all earlier ones are gone, or were never here. The snapshot in place may cover
     * more: the log may keep the end of that part for followers that are a little behind. */
    struct raft_pos snapshot;
    uint64_t last_index;
    struct raft_term_run *runs; /* owned by the caller; in the order of the log */
    uint32_t run_count, run_capacity;
    /* The newest configuration of log and snapshot, in force whether committed or not, and the
     * previous one, which comes back if the newest is dropped. Both are the same if the previous
     * one is unknown or not needed. See members.c. */
    struct raft_members members, members_before;
    uint64_t members_index, members_before_index; /* as in struct raft_members_at */

    /* the part of it that is on stable storage */
    uint64_t durable_index;
    uint64_t durable_term;
    uint32_t durable_vote;
    uint64_t write_seq; /* the number of the newest write */
    int write_count;
    struct raft_write writes[RAFT_WRITES_MAX]; /* oldest first */
    uint32_t disk_ms;                          /* disks.h */

    /* volatile state */
    enum raft_role role;
    uint32_t leader; /* the leader of this term, or RAFT_NODE_NONE */
    uint64_t commit_index;
    uint64_t now_ms;
    uint64_t deadline_ms;     /* when to step RAFT_TIMEOUT */
    uint64_t leader_heard_ms; /* 0: no live leader. Otherwise we refuse votes for election_ms_min */
    uint64_t random;

    /* follower */
    uint64_t matched_index;      /* our log equals the leader's up to here, in this term */
    uint64_t heard_commit_index; /* the highest commit index that any leader has reported */
    uint64_t round_seen;         /* the highest round of this term's leader */
    bool promises;               /* this leader has asked for a promise, and has it */
    uint64_t promised_until_ms;  /* we elect no other node before this: promised in this life, */
    uint64_t restored_until_ms;  /* or perhaps in an earlier life: no vote before this */
    bool is_full;                /* our disk takes no entries, and our replies say so */
    bool ack_due;                /* an acknowledgement waits for the disk */
    bool vote_due;               /* a granted vote waits for the disk */
    bool refusal_due;            /* a refused append waits until the new term is durable */
    struct raft_append_reply refusal;
    uint64_t campaign_ms;  /* when we last asked for votes, or gave ours; 0: election decided */
    uint32_t lost_leader;  /* its connection has closed; RAFT_NODE_NONE: it has a successor */
    uint64_t lost_ms;      /* when its connection closed */
    bool vote_needed;      /* we are a learner, but a candidate with an older log needs our vote */
    bool lacks_room;       /* the disk had no room when we last wanted to stand for election */
    bool barred;           /* the log lacks entries that we may have acknowledged: we do not vote */
    uint64_t barred_until; /* the bar ends with this entry, if it is of this term; 0: not known */

    /* candidate */
    bool asks_pre_votes;    /* we have asked for pre-votes, and count the replies */
    bool campaign_transfer; /* the leader has told us to campaign */

    /* leader */
    uint64_t term_start_index; /* the index of the no-op */
    uint64_t round;            /* the newest read round */
    uint64_t race_round;       /* the first peers to confirm a later round are near: reads.c */
    uint64_t reads_late_ms;    /* if a round is still open then, the near peers are late */
    uint64_t reads_all_ms;     /* they were late: until then, no peer counts as near */
    uint64_t question;         /* the number of the newest RAFT_PEER_READS */
    bool asks_promises;        /* we ask for promises, for a lease (lease.h) */
    uint64_t asked_round;      /* the round since which we do so, or have stopped */
    uint64_t quorum_check_ms;  /* the time of the next CheckQuorum */
    uint64_t heartbeat_ms_next;
    uint32_t transfer_to; /* RAFT_NODE_NONE: no transfer is under way */
    uint64_t transfer_deadline_ms;
    bool transfer_sent;
    int round_count;
    struct raft_round rounds[RAFT_ROUNDS_MAX]; /* oldest first */

    /* The members except us, in the same order. What we know of a peer is kept while it is a
     * member. Its place in the array may change whenever effects.members_changed is set. */
    int peer_count;
    struct raft_peer peers[RAFT_PEERS_MAX];
};

struct raft_config {
    uint32_t id;
    uint32_t heartbeat_ms;
    uint32_t election_ms_min; /* above heartbeat_ms */
    uint32_t election_ms_max; /* at least election_ms_min */
    uint64_t seed;            /* must differ between nodes, or elections split */
    bool leases; /* make promises, and ask for them: see lease.h for what clocks must do */
};

/* The state that stable storage held: a log, and perhaps a snapshot in place that covers its
 * beginning. If the log has no entry with the snapshot's index and term, the snapshot replaces the
 * whole log, and the log is empty: a crash came before it was reset, or before it was written so
 * far. */
struct raft_restored {
    uint64_t term;      /* at least that of the last entry, or of the snapshot if there is none */
    uint32_t voted_for; /* RAFT_NODE_NONE: no vote in `term` */
    struct raft_pos snapshot; /* where the log begins: see struct raft */
    uint64_t commit_index;    /* the end of the snapshot in place: snapshot.index to last_index */
    uint64_t last_index;
    struct raft_term_run *runs; /* terms of snapshot.index + 1 .. last_index; see raft_give_runs */
    uint32_t run_count, run_capacity;
    /* The two newest configurations among the log's entries and the snapshot in place. Without a
     * snapshot, the configuration that the node was started with counts too, at index 0; it may be
     * empty. If there is only one, it is given twice. */
    struct raft_members members, members_before;
    uint64_t members_index, members_before_index;
    /* The log has lost a part, now or before an earlier start. Stays true until effects.unbarred is
     * set and that has been made durable. Useless if this node is the only voter. */
    bool barred;
    /* How long an earlier life may still be bound by a promise to elect no other node: the longest
     * election_ms_min that it has had with leases. 0: it never used leases. */
    uint32_t promised_ms;
};

/* Starts as a follower. All restored state counts as durable, so flush it first. If this node is
 * the only voter, its first RAFT_TIMEOUT is due at once. */
void raft_init(struct raft *raft, const struct raft_config *config,
               const struct raft_restored *restored, uint64_t now_ms);

void raft_step(struct raft *raft, const struct raft_event *event, struct raft_effects *effects);

/* Why this node would not stand for election if it heard no leader. */
enum raft_hindrance {
    RAFT_UNHINDERED,
    RAFT_HINDERED_NO_VOTER,
    RAFT_HINDERED_BARRED,
    RAFT_HINDERED_LOST_DIRECTORY, /* raft_members.lost_directory */
    RAFT_HINDERED_DIVERGED, /* the logs of so many peers have diverged that no majority is left */
    RAFT_HINDERED_BEHIND,   /* more entries have committed than it holds; a restart forgets this */
    RAFT_HINDERED_NO_ROOM,  /* its disk is full, and so is the reserve for elections */
};
enum raft_hindrance raft_hindrance(const struct raft *raft);

/* Whether the leader has a message for `peer` now. False if we do not lead. */
bool raft_append_due(const struct raft *raft, uint32_t peer);

/* A heartbeat that a leader may send at any moment between two steps, however often: it opens no
 * read round, asks for no promise, and need not be remembered. */
struct raft_message raft_busy_heartbeat(const struct raft *raft, const struct raft_peer *peer);

/* Whether `peer` is due entries, and we know where its log and ours differ. Before that, a large
 * entry could be sent in vain. False if we do not lead. */
bool raft_entries_due(const struct raft *raft, uint32_t peer);

/* Whether the leader should send its newest snapshot to `peer`, since the log no longer has the
 * entries that the peer lacks. It must have replied since we lead: before it knows our term, a
 * snapshot means nothing to it. Entries follow once the peer has shown that it holds the beginning
 * of our log. If that beginning has moved past the snapshot meanwhile, a newer one is due. False if
 * we do not lead. */
bool raft_snapshot_due(const struct raft *raft, uint32_t peer);

/* Whether a snapshot that covers the log up to `pos` is possible and adds something here. Ask
 * before you take a peer's bytes, and again before you put them in place: RAFT_INSTALLED with any
 * other snapshot changes nothing. A leader wants none. */
bool raft_snapshot_wanted(const struct raft *raft, struct raft_pos pos);

/* Whether the joint configuration has committed and the leader should step RAFT_LEAVE. False if we
 * do not lead. */
bool raft_leave_due(const struct raft *raft);

/* Whether `members`, which may come from outside, is a valid configuration: 1 to RAFT_VOTERS_MAX
 * voters in each of its sets, ascending ids, no RAFT_NODE_NONE, no unknown bits. An empty one is
 * not valid. */
bool raft_members_valid(const struct raft_members *members);
bool raft_members_joint(const struct raft_members *members);
const struct raft_member *raft_find_member(const struct raft_members *members, uint32_t id);

/* Whether this node may answer reads at `now_ms` without asking a majority. False if we do not
 * lead. */
bool raft_has_lease(const struct raft *raft, uint64_t now_ms);

/* For a leader: whether enough disks have room for an entry to commit. Followers report theirs in
 * each reply; `own_room` is ours. */
enum raft_room {
    RAFT_NO_ROOM,
    RAFT_ROOM,
    RAFT_ROOM_UNKNOWN, /* we have just begun to lead: the first replies will tell */
};
enum raft_room raft_majority_room(const struct raft *raft, bool own_room);

/* The node that should lead instead of us because our disk is full (`is_full`) or hangs, and its
 * disk does not. RAFT_NODE_NONE: no node is better off, or we do not lead. For RAFT_TRANSFER. */
uint32_t raft_better_disk(const struct raft *raft, bool is_full);

/* The longest that a disk has lately taken, ours or another node's, including our unfinished write.
 * 0 if that is less than a heartbeat. */
uint64_t raft_slowest_disk_ms(const struct raft *raft);

/* How much longer than usual other nodes may be silent because of slow disks: ours and, if we lead,
 * theirs. If a connection is given up earlier, its node seems dead. */
uint64_t raft_silence_ms(const struct raft *raft);

/* What the leader knows of `peer`. NULL if it is not a member, or is this node. */
const struct raft_peer *raft_find_peer(const struct raft *raft, uint32_t peer);

/* The term of the entry at `index`, or of raft->snapshot at its index; otherwise 0. */
uint64_t raft_term_at(const struct raft *raft, uint64_t index);

/* How many term runs can be added before their array is full. */
uint32_t raft_runs_spare(const struct raft *raft);

/* Moves the term runs to a larger array. Returns the old one, which the caller may free. */
struct raft_term_run *raft_give_runs(struct raft *raft, struct raft_term_run *runs,
                                     uint32_t run_capacity);

const char *raft_role_name(enum raft_role role);
