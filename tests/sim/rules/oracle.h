/* The oracle: sees everything that happens in a simulated cluster, keeps what has been true (the
 * ledger of committed entries and the state that follows from it), and ends the run by trace_fail()
 * at the first broken rule. The rules are S1-S20, S22, S24, S25, S27 to S37 of the list in tests/sim/README.md.
 *
 * It believes no node: what is durable it is told by the disk (not by Raft), what a client was told
 * by the client.
 *
 * Nodes are slots 0 .. node_count - 1; node ids may be any numbers (oracle_options.ids). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/kv.h"
#include "raft/raft.h"
#include "server/entry.h"
#include "tests/sim/clients/collections.h"
#include "tests/sim/clients/op.h"
#include "tests/sim/clients/users.h"
#include "tests/sim/machine/trace.h"
#include "tests/sim/rules/shadow.h"

struct oracle; /* opaque */

/* About what the tables of a database take, from its first key on. */
#define ORACLE_DATABASE_BYTES (600u << 10)

struct oracle_options {
    int node_count;
    int first_count; /* of them, with whom the cluster begins, and who vote; 0: all */
    uint32_t ids[RAFT_VOTERS_MAX];
    struct trace *trace;
    const struct timeline *timeline; /* for S25 and S27; NULL: these are off */
    uint64_t store_bytes;            /* of all nodes, for S34; 0: it is off */
    bool values_by_op;               /* each value is op_value() of its op */
};

struct oracle *oracle_new(const struct oracle_options *options);
void oracle_free(struct oracle *oracle); /* accepts NULL */

/* -- A node's life ------------------------------------------------------------------------------- */

/* What is on the node's stable storage, told by the disk: after a cut that loses all else, the node
 * would begin with this. Term and vote; and each entry, in order (an index that is there already
 * replaces it and all behind it). */
void oracle_durable_vote(struct oracle *oracle, int node, uint64_t term, uint32_t voted_for);
void oracle_durable_entry(struct oracle *oracle, int node, uint64_t index, uint64_t term,
                          uint64_t chain);
/* A snapshot is there under its name, whole: it covers entries 1 .. index, the last of this term and
 * chain, and loading it gives a state of this digest (S14: only what has committed, and nothing else).
 * From then on the node has all of them, whatever its log says: what a log holds of it that does not
 * fit, and all behind that, counts no more. Told again after a restart. */
struct oracle_snapshot {
    uint64_t index, term, chain;
    uint64_t digest;                /* kv_digest() */
    struct raft_members_at members; /* in force where it ends */
};
void oracle_durable_snapshot(struct oracle *oracle, int node,
                             const struct oracle_snapshot *snapshot);
/* A file has a snapshot's name, durably, and is none: it was good once, or should never have got that
 * name (S14). */
_Noreturn void oracle_durable_bad_snapshot(const struct oracle *oracle, int node, uint64_t index,
                                           const char *why);
/* Of a node that is down: its log or its snapshots may have rotted. What they held is still held against
 * it when it starts: it has it by what is left, or starts barred, with its term and vote (S4), and elects
 * nobody before it has all back that has committed by then (S13). */
void oracle_rotted(struct oracle *oracle, int node);
/* Of a node that is down: its data directory is gone, with all that it held (S13). What it had promised
 * counts where the members still name that directory, and nothing that it does in the next one does. */
void oracle_lost(struct oracle *oracle, int node);
/* It has, and the members that have committed do not know it yet. */
bool oracle_is_lost(const struct oracle *oracle, int node);
/* Whether a loss would be noticed by whoever may meet the node: the members name its directory; and each other
 * one but of `broken` has that on its disk, or knows at least that there is a cluster, and says so. */
bool oracle_is_known(const struct oracle *oracle, int node, uint32_t broken);
/* Its log, as far as it is durable, says that there is a cluster. */
bool oracle_knows_cluster(const struct oracle *oracle, int node);
/* A copy is made of what the node's disk holds for certain. It is of use as long as term, vote and members are
 * the same. Then, with the node down, it may take the place of all that is there, if oracle_can_go_back() says
 * so: it lacks something, and a majority of the others has that. */
void oracle_copied(struct oracle *oracle, int node);
bool oracle_copy_is_of_use(const struct oracle *oracle, int node);
bool oracle_can_go_back(const struct oracle *oracle, int node);
void oracle_went_back(struct oracle *oracle, int node);
uint64_t oracle_copied_index(const struct oracle *oracle, int node); /* where its log ends */
/* It has not got back yet what the older copy had taken from it. */
bool oracle_lacks(const struct oracle *oracle, int node);
/* The stable log begins anew here, behind this entry (storage_reset()), which a snapshot that is there
 * covers: what stood before in the log counts no more. */
void oracle_durable_base(struct oracle *oracle, int node, uint64_t index, uint64_t term,
                         uint64_t chain);
/* What a compaction has left of the log begins with this entry. It may be one that was dropped: nothing
 * counts then until an entry follows the newest snapshot. */
void oracle_durable_first(struct oracle *oracle, int node, uint64_t index);
/* A start finds neither an entry nor a base in what a compaction has left of the log: it goes on behind the
 * newest snapshot, and nothing will say so. */
void oracle_durable_empty(struct oracle *oracle, int node);
/* The stable log ends with the seal of segment `number`, whose successor is not stable: recovery could
 * only refuse it (S22). */
_Noreturn void oracle_durable_dead_end(const struct oracle *oracle, int node, uint64_t number);
/* The process starts with this, recovered: checked against what was durable (S4, S15, S22), or
 * against nothing where `damaged` says that more was lost than a correct disk may lose. Then
 * oracle_begins_behind() if the log begins late (raft->snapshot; index 0 does no harm), then
 * oracle_appended() for each recovered entry, in order, then oracle_started(). That the state loaded
 * from a snapshot is what it must be, the first oracle_turn_end() finds out. */
void oracle_starting(struct oracle *oracle, int node, bool damaged);
void oracle_begins_behind(struct oracle *oracle, int node, struct raft_pos base);
void oracle_started(struct oracle *oracle, int node, const struct raft *raft);
void oracle_crashed(struct oracle *oracle, int node);
void oracle_stopping(struct oracle *oracle, int node); /* it is asked to stop */

/* Before and after each raft_step(): S1-S5, S7, S9-S11, S14, S20. Counts the cells of the state table.
 * It sees by itself what RAFT_COMPACT and RAFT_INSTALLED do (a reset of the log included); both need a
 * snapshot that oracle_durable_snapshot() has been told of. */
void oracle_step_begin(struct oracle *oracle, int node, const struct raft *raft,
                       const struct raft_event *event);
void oracle_step_end(struct oracle *oracle, int node, const struct raft *raft,
                     const struct raft_event *event, const struct raft_effects *effects);
/* Clocks run at speeds with which leases promise nothing (raft/lease.h): S25 is off. */
void oracle_expect_wild_clocks(struct oracle *oracle);
/* S27: an entry with writes of scripts has the time at which they began. The first says that none has begun yet; the
 * second, that the node's next entry is such a one. */
void oracle_runs_no_script(struct oracle *oracle, int node);
void oracle_logs_scripts(struct oracle *oracle, int node, uint64_t unapplied);
/* The node keeps an entry in its log (not yet durable), one it made or received: S6. */
void oracle_appended(struct oracle *oracle, int node, const struct entry *entry);
/* The end of a turn : commits against the ledger (S8), state against it (S18).
 * `kv` may be NULL before the genesis entry. */
void oracle_turn_end(struct oracle *oracle, int node, const struct raft *raft, struct kv *kv,
                     uint64_t applied_index);

/* -- Clients ------------------------------------------------------------------------------------- */

/* A request leaves its client; later exactly one oracle_returned() for it (S24 is the client's own
 * check: one reply a request, in order), or none: then it is open for ever. `op` is copied. */
void oracle_invoked(struct oracle *oracle, const struct op *op);
/* S15, S16, S17, S19. */
void oracle_returned(struct oracle *oracle, uint64_t op_number, const struct outcome *outcome);

/* The node has told the client that the outcome is unknown (S29). */
void oracle_told_unknown(const struct oracle *oracle, int node, bool is_text, uint64_t op_number);

/* WATCH: the versions that its keys had at one moment between the two calls. The first fills `from`, the
 * second `to`. */
#define ORACLE_WATCHED_MAX 3
struct oracle_watch {
    int count;
    char keys[ORACLE_WATCHED_MAX][OP_KEY_MAX];
    struct shadow_place from, to;
    size_t first_glimpse; /* the oracle's own */
};
void oracle_watch_asked(struct oracle *oracle, struct oracle_watch *watch);
void oracle_watch_answered(struct oracle *oracle, struct oracle_watch *watch);
/* MULTI, the `count` operations of `ops`, EXEC. `watch`: what is watched, of count 0 if nothing is. Later exactly one
 * oracle_exec_answered(), by the number of the first operation, or none (S15 to S17). */
void oracle_exec_asked(struct oracle *oracle, const struct op *ops, int count,
                       const struct oracle_watch *watch);
void oracle_exec_answered(struct oracle *oracle, uint64_t first,
                          const struct exec_outcome *outcome);

/* A script that does the same, at most one of the operations being a write: if its key has the value of `written_by`,
 * or whatever that has if it is 0. If it has another value, the end is EXEC_CHANGED. */
struct oracle_compare {
    char key[OP_KEY_MAX];
    uint64_t written_by;
    uint32_t value_size;
};
void oracle_script_asked(struct oracle *oracle, const struct op *ops, int count,
                         const struct oracle_compare *compare);

/* A scan, from cursor 0 until a node says 0 again, by any nodes. In the end it has shown each key that was there all
 * the time, and none that was not there when its piece was asked for (S16). */
struct oracle_scan; /* opaque */
struct oracle_scan *oracle_scan_new(struct oracle *oracle, uint32_t database);
void oracle_scan_free(struct oracle_scan *scan);  /* accepts NULL */
void oracle_scan_asked(struct oracle_scan *scan); /* a piece of it */
void oracle_scan_shows(struct oracle_scan *scan, const uint8_t *name, size_t name_size);
void oracle_scan_ends(struct oracle_scan *scan);

/* A request about collections. Its answer is what the reference says: of one that writes, where it has committed; of a
 * read, at some moment since it was asked (S15 to S17). Then it has ended, with EXEC_DONE; or it ends without one. */
void oracle_collections_asked(struct oracle *oracle, const struct collections_request *request);
void oracle_collections_answered(struct oracle *oracle, uint64_t number, const uint8_t *answer,
                                 size_t size);
void oracle_collections_ended(struct oracle *oracle, uint64_t number, enum exec_end end);
/* The node says that the outcome is unknown (S29). */
void oracle_collections_unknown(const struct oracle *oracle, int node, uint64_t number);

/* Keys with these words in their names, in this database, are checked by their clients (clients/pipeline.h). */
#define PIPELINE_MARK "piped:"
#define PIPELINE_DATABASE 13
/* Whether the node may say so of what a client that speaks RESP has asked then (S29). */
bool oracle_may_be_unknown(const struct oracle *oracle, int node, uint64_t asked_ns);

/* Messages, which clients publish with numbers from 1 on. What came of one; returns its place among all that have
 * committed, 0: it has not (S15, S17). */
uint64_t oracle_message_answered(struct oracle *oracle, uint64_t number, enum exec_end end);
uint64_t oracle_message_place(const struct oracle *oracle, uint64_t number);
uint64_t oracle_message_moment(const struct oracle *oracle,
                               uint64_t number); /* of one that has committed: oracle_users_now() */
uint64_t oracle_message_count(const struct oracle *oracle); /* that have committed */

/* A client was told the entries of a stream of ELEMENTS_DATABASE, or the changes of keys, after this
 * id, which becomes that of the last one that it has heard of (S32). */
void oracle_stream_told(const struct oracle *oracle, const char *stream, struct kv_change_id *after,
                        const char *answer, size_t size);
struct kv_change_id oracle_stream_last(const struct oracle *oracle, const char *stream);

/* Elements, which clients bring with numbers from 1 on. What came of one; that a client has got one; and that a request
 * which may have taken some has ended without an answer, or with one that does not say (S15, S17, S30). `has_heard_all`:
 * the client has left, and has heard all that its node had sent. What returns a number says when the
 * ledger has given the element, by oracle_users_now(); _judged(): when its leader must have judged
 * whether the client may bring it, at the earliest. */
void oracle_element_pushed(struct oracle *oracle, uint64_t number, enum exec_end end);
uint64_t oracle_element_judged(const struct oracle *oracle, uint64_t number);
uint64_t oracle_element_taken(struct oracle *oracle, uint64_t number);
void oracle_taker_lost(struct oracle *oracle, bool has_heard_all);
/* The client that has got an element has had another reply on the same connection (S40). Whether an
 * element was held and has returned; and whether any is held now (L16). */
void oracle_element_kept(struct oracle *oracle, uint64_t number);
bool oracle_element_has_returned(const struct oracle *oracle, uint64_t number);
bool oracle_holds_elements(const struct oracle *oracle);
/* A client reads an entry of a stream. */
uint64_t oracle_element_seen(struct oracle *oracle, uint64_t number);
/* XREADGROUP by a consumer of the name "r<number>", with the number that the first returns (S31). */
uint64_t oracle_group_asked(struct oracle *oracle, int node);
uint64_t oracle_group_told(struct oracle *oracle, uint64_t read, uint64_t number);
void oracle_group_ended(struct oracle *oracle, uint64_t read, enum exec_end end);
/* Its node has answered that the outcome is unknown (S36). */
void oracle_group_given_up(struct oracle *oracle, uint64_t number);
/* What an answer may say is not there: an element of a list or sorted set, an entry that the group has not read, or
 * the group. */
enum lack {
    LACK_JOBS0 = 1 << 0,
    LACK_JOBS1 = 1 << 1,
    LACK_STASH0 = 1 << 2,
    LACK_STASH1 = 1 << 3,
    LACK_RANKS0 = 1 << 4,
    LACK_RANKS1 = 1 << 5,
    LACK_LOG0 = 1 << 6,
    LACK_LOG1 = 1 << 7,
    LACK_GROUP0 = 1 << 8,
    LACK_GROUP1 = 1 << 9,
    LACK_OWN = 1 << 10, /* never true: an element that only its own client asks for */
};
/* Whether all of `lacks` were true together, at some moment since oracle_lacks_now() returned `since` (S37). */
uint64_t oracle_lacks_now(const struct oracle *oracle);
bool oracle_has_lacked(const struct oracle *oracle, uint64_t since, uint32_t lacks);

/* Changes of users, with numbers from 1 on; `moment`: how many have committed (S15, S17). */
void oracle_user_change_asked(struct oracle *oracle, const struct user_change *change);
void oracle_user_change_ended(struct oracle *oracle, uint64_t number, enum exec_end end);
uint64_t oracle_users_now(const struct oracle *oracle);
/* The newest change that was asked for and gives the user a password; 0: there is none. */
uint64_t oracle_user_password(const struct oracle *oracle, int user);
/* The rights by which a client asks. */
struct oracle_right {
    int user;
    uint32_t needs;
    uint64_t known;   /* the newest change that was acknowledged by then */
    uint64_t applied; /* and the newest one that the asked node had applied */
};
void oracle_right_asked(const struct oracle *oracle, int node, struct oracle_right *right);
/* The client has got what it needs them for, by its rights at one of these moments; and it was
 * refused (S33). */
void oracle_right_used(const struct oracle *oracle, const struct oracle_right *right, uint64_t from,
                       uint64_t until);
void oracle_right_denied(const struct oracle *oracle, const struct oracle_right *right);

/* -- The end ------------------------------------------------------------------------------------- */

/* All of `nodes` (a bit each) are the healthy core, and have had time: equal commit index, applied,
 * digest and log; every acknowledged write is in the ledger. */
bool oracle_converged(const struct oracle *oracle, uint32_t nodes, char *why, size_t why_size);
/* Refused requests (OUTCOME_REFUSED) never took effect (S17): looks through the ledger. */
void oracle_check_end(struct oracle *oracle);
/* The history of all clients in the format of tests/histcheck, to the path. */
void oracle_write_history(const struct oracle *oracle, const char *path);
/* The same, judged at once by the library of tests/histcheck: a cross-check of S16. */
void oracle_check_history(struct oracle *oracle);

struct oracle_stats {
    uint64_t committed; /* entries */
    uint64_t invoked, acked, refused, unknown;
    uint64_t elections; /* leaders that came to be */
    uint64_t snapshots; /* that came to a disk, saved or received */
    uint64_t compactions, installs;
    uint64_t resets;            /* installs that have replaced a log */
    uint64_t changes;           /* of the members, that have committed */
    uint64_t script_entries[4]; /* by how many unapplied entries their scripts ran on top of */
    uint64_t term_max;
    uint64_t cells[RAFT_EVENT_COUNT][RAFT_ROLE_COUNT]; /* of the state table: how often taken */
};
void oracle_stats(const struct oracle *oracle, struct oracle_stats *stats);

/* How much has committed; and how much of it this node's state holds, as last seen in this life. */
uint64_t oracle_committed(const struct oracle *oracle);
uint64_t oracle_applied(const struct oracle *oracle, int node);
/* Who belongs to the cluster, by the newest members that have committed: a bit for each node. */
struct oracle_members {
    uint32_t all, voters; /* in a joint configuration, voters old and new */
    bool is_joint;
    uint32_t taking_over; /* learners that are to vote in another's place, or in their own again */
    uint32_t returning;   /* of them, those in their own */
    uint32_t used;        /* who is a member, or can never be one: ids are not used again */
};
void oracle_members(const struct oracle *oracle, struct oracle_members *members);
/* The same, by the entry at `index` or the newest before it. False: so much has not committed. */
bool oracle_members_at(const struct oracle *oracle, uint64_t index, struct oracle_members *members);
/* `nodes` alone are enough for the cluster to go on, whichever members are in force: those that have
 * committed, or some that a log has behind them and that may still commit. */
bool oracle_can_go_on(const struct oracle *oracle, uint32_t nodes);
/* Whether one of `nodes` could be elected by them, as their logs are. A majority may not be enough: who
 * holds a change that has not committed needs one by that; and the log of a learner, which never stands,
 * may be the newest. */
bool oracle_can_elect(const struct oracle *oracle, uint32_t nodes);
/* The same, if those of `joining` came to vote, and those of `leaving` did not any more. */
bool oracle_can_change(const struct oracle *oracle, uint32_t nodes, uint32_t joining,
                       uint32_t leaving);
/* The term and slot of the newest leader that ever was; -1: none yet. */
int oracle_newest_leader(const struct oracle *oracle, uint64_t *term);
