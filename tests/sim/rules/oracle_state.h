/* What the oracle keeps, for its own files only:
 *
 *     oracle.c          beginning and end; entries that were ever seen; counts
 *     oracle_raft.c     the rules of nodes and their steps: S1-S7, S9-S11, S20
 *     oracle_lease.c    promises, and reads by them: S25
 *     oracle_members.c  who belongs to the cluster: S12, S13
 *     oracle_durable.c  what is on disks, and what a start must find there: S4, S14, S22
 *     oracle_ledger.c   what has committed, and the state that follows from it: S8, S9, S18, S19
 *     oracle_ops.c    calls in the ledger, transactions among them: S17, S19
 *     oracle_client.c   what clients were told: S15-S17, S19
 *     oracle_exec.c     what they were told of transactions: S15-S17
 *     oracle_scan.c     and of scans: S16
 *     oracle_users.c    what they may do: S33
 *     oracle_blocked.c    which waits may be served: S36
 *     oracle_unknown.c  when they were told nothing: S29
 *     oracle_history.c  the clients' history as text, and for tests/histcheck */
#pragma once

#include "kv/kv.h"
#include "kv/store/notify.h"
#include "tests/sim/machine/memory.h"
#include "tests/sim/machine/timeline.h"
#include "tests/sim/rules/oracle.h"
#include "tests/sim/rules/shadow.h"
#include "tests/sim/rules/voters.h"

/* Who belongs to the cluster from an entry on. */
struct configuration {
    const struct known *entry; /* NULL: what the first nodes were told to begin with */
    struct raft_members votes;
    struct voters voters; /* by slots, as `is` */
    struct oracle_members is;
    uint64_t directories[RAFT_VOTERS_MAX]; /* by slots: their incarnations; 0: not known yet */
};

/* An entry that was seen somewhere: its bytes are kept once for all nodes, to the end of the run.
 * There is one for each index and term (S6), so to be the same entry is to be the same pointer. */
struct known {
    uint64_t index, term, chain;
    const struct known
        *previous;         /* the entry before it; NULL for index 1, or if only told by a disk */
    uint32_t ever_durable; /* a bit for each node that had it durably */
    uint32_t size;
    uint8_t *bytes;                            /* owned; NULL if only told by a disk */
    const struct configuration *configuration; /* in force from here on; NULL like `bytes` */
};

/* One node's log; entry `index` is at[index - 1]. What a snapshot covers has committed, and is here as
 * the ledger has it: so a log that begins late is as long as any. */
struct mirror {
    struct known **at;
    uint64_t last;
    size_t capacity;
};

/* The node has dropped its log from `index` on, and the disk has not yet heard of it: that will be when
 * it tells of `by` (NULL: still to come), or of a log that begins anew behind `base` (0: of none). */
struct drop {
    uint64_t index;
    const struct known *by;
    uint64_t base;
};

struct drops {
    struct drop *items;
    size_t count, capacity;
};

/* A read round that was opened: how much had committed by then. */
#define ROUNDS_KEPT 32
struct round_begun {
    uint64_t term, round, committed;
};

/* A round of a leader, and what its log clock showed at least when it began. */
struct spoken {
    uint64_t term, round, clock_ms;
};

/* What a node had promised by a directory that is gone. */
struct lost {
    uint64_t directory; /* 0: none is */
    struct mirror durable;
    uint64_t vote_term;
    uint32_t vote;
};

/* Of a disk, as it was. */
struct copied {
    const struct known *last; /* of its log; NULL: there is no copy that could be put back */
    uint64_t snapshot_index, term;
    uint32_t vote;
};

/* What a leader knows of another node (oracle_blocked.c). */
struct follower {
    uint64_t match;
    uint64_t stuck_ms;    /* for so long that has stayed as it is, below the commit index */
    const char *unable;   /* why it can deliver no element; NULL: it can */
    uint64_t batches;     /* entries of commands that the leader has made since it cannot */
    uint64_t batch_match; /* `match` when the leader last made one */
};

struct watched { /* a node */
    bool runs, is_starting, is_damaged;
    bool has_rotted;         /* since it was last up */
    bool was_damaged;        /* once in the run */
    bool is_barred;          /* it has started so, and not otherwise since */
    uint64_t owed;           /* what it had had of what had committed: before, it elects nobody */
    struct mirror log;       /* as the process has it */
    struct mirror durable;   /* as its disk has it, for certain: by log or snapshot */
    uint64_t snapshot_index; /* of the newest durable one; 0: none */
    bool log_is_dead; /* the durable log does not continue it, and counts no more until it does */
    bool
        begins_dead; /* what is left of the durable log begins with entries that had been dropped */
    struct drops drops;
    const struct known *promised; /* while it is down: the last entry that must be there again */
    struct raft_pos base;         /* while it starts: where its log begins */
    uint64_t durable_term;
    uint32_t durable_vote;
    uint64_t sent_vote_term; /* the newest vote that left */
    uint32_t sent_vote;
    struct lost lost; /* of the newest loss; all else is about the directory that it has now */
    struct copied copied;
    const struct known *lacks; /* up to there an older copy has taken from it; NULL: none has */
    struct round_begun rounds[ROUNDS_KEPT]; /* a ring */
    uint64_t rounds_begun;
    uint64_t round_ns;                 /* when its leader's newest round came */
    uint64_t bound_until_ns;           /* before, it elects nobody */
    uint64_t bound_term;               /* but the leader of this one */
    struct spoken spoken[ROUNDS_KEPT]; /* a ring */
    uint64_t spoken_count;
    uint64_t now_ms; /* its own time, in its newest step */
    uint64_t clock_ms,
        clock_at_ms;     /* its log clock showed that at least, when its own time was this */
    uint64_t scripts_ms; /* and that, before its newest scripts began */
    bool logs_scripts;
    uint64_t clock_term; /* whose leader it has last heard */

    struct follower followers[RAFT_VOTERS_MAX]; /* by slots, while it leads */
    uint64_t origin; /* its process in the calls of waits; 0: not known */

    /* as last seen in this life */
    uint64_t term, commit_index, applied_index;
    const struct configuration *configuration; /* it was found to go by */
    bool commit_unchecked; /* against the ledger, when the log has the step's entries */
    uint64_t digest, digest_index;
    bool is_stopping;      /* it was asked to */
    uint64_t election_ns;  /* at least so long is its longest election time-out */
    bool awaits_commit;    /* it leads, and has entries that have not committed */
    uint64_t committed_ns; /* when its commit index has last moved, or nothing waited for that */
    uint64_t committed_ms; /* the same by its own clock, which a flush that blocks moves on */
    uint64_t stalled_ns;   /* when it has last led without that for long; 0: never */
    uint64_t installed_term;
    uint64_t installed_ns; /* when it has last got a snapshot in the place of its store */
};

struct asked { /* an operation of a client */
    struct op op;
    uint64_t asked_ns;
    uint64_t committed;             /* the ledger's length when it was asked */
    struct shadow_place floor;      /* what had been seen by anybody by then */
    uint64_t leader_term, clock_ms; /* the log clock of that leader, at least */
    bool is_invoked, has_returned, has_place;
    size_t deleted;              /* of a delete: its key's place in oracle->deleted */
    struct shadow_effect effect; /* in the ledger, if has_place */
    struct outcome outcome;      /* if has_returned */
    size_t exec;                 /* 1 + its transaction's place in oracle->execs; 0: it is alone */
};

struct exec { /* MULTI … EXEC of a client, or EVAL */
    uint64_t first;
    int count; /* operations, from `first` on */
    struct oracle_watch watch;
    bool is_script; /* then only its writes are in the log, and nothing if there is none */
    struct oracle_compare compare;
    bool was_refused; /* or it was a script that had nothing to do */
    bool has_place;   /* it is in the ledger, at `place`, */
    bool was_done;    /* where no watched key had changed */
    uint64_t told;    /* the size of the values that it has read there */
    struct shadow_place place;
};

/* What a client has seen of a key without an operation of its own: for the history. */
struct glimpse {
    char key[OP_KEY_MAX]; /* empty: of none, after all */
    bool is_watch;        /* else: a whole scan has not shown it */
    size_t exec;          /* of a watch: as in struct asked */
};

/* A delete in the ledger: it does not say whose it is. */
struct deletion {
    struct shadow_effect effect;
    bool is_claimed;
};

struct deleted_key {
    char key[OP_KEY_MAX];
    struct deletion *items; /* in the order of the log */
    size_t count, capacity;
    uint64_t asked, refused; /* deletes of clients */
};

/* What was published with a number. */
struct message {
    uint64_t place;  /* among all in the ledger, from 1 on; 0: it has not committed */
    uint64_t moment; /* see oracle_users_now() */
    bool was_refused;
};

struct event {
    bool is_return, is_glimpse;
    uint64_t number; /* of an operation, or a place in oracle->glimpses */
};

/* The identity in the log of a request that has got elements. */
struct served {
    uint64_t client, sequence;
};
#define SERVED_KEPT 1024

/* An element of a held pop (oracle_held.c). */
struct held_element {
    uint64_t number;
    uint64_t client, sequence, clock_ms; /* of the pop */
};

/* Of a list, sorted set or stream (oracle_elements.c). */
struct followed {
    bool has_come, was_refused, was_taken, is_there;
    bool is_held, was_kept;  /* oracle_held.c */
    uint32_t returns;        /* how often it was held, and has returned */
    uint32_t repeats;        /* how often a client has got it after the first one */
    uint64_t brought, taken; /* when it has last come, and gone: see oracle_users_now() */
    uint64_t judged;         /* its leader knew the users of that moment at least */
    uint64_t reader;         /* the number of the XREADGROUP that has got it; 0: none */
};

/* XREADGROUP: how many entries the log gives to its consumer, and how many its client was told. */
struct group_read {
    uint64_t given, told;
    int node; /* that was asked */
    uint64_t asked_ns;
    uint64_t snapshot_term; /* a snapshot from the leader of this term has ended it; 0: none has */
    uint64_t given_up_before; /* that node has ended it before this entry was made; 0: it has not */
    bool was_refused;
};

/* Of users (oracle_users.c). */
struct user_asked {
    struct user_change change;
    uint64_t moment; /* 0: it has not committed */
    bool was_refused;
};

/* After a change has committed. */
struct user_moment {
    uint64_t index; /* of its entry */
    int changed;    /* the user */
    uint32_t has[USERS_COUNT];
};

struct oracle {
    struct oracle_options options;
    bool clocks_are_wild;
    struct oracle_stats stats;
    struct watched nodes[RAFT_VOTERS_MAX];
    struct raft before; /* the step under way, as it began; its writes are not copied */

    struct known **table; /* open addressing by index and term; a power of 2 */
    size_t table_size, known_count;
    struct leader_of_term {
        uint64_t term;
        int node;
    } * leaders; /* in the order of terms */
    size_t leader_count, leader_capacity;

    struct configuration first;  /* with which the cluster begins */
    struct configuration **made; /* all others, committed or not; owned */
    size_t made_count, made_capacity;

    struct mirror ledger;
    uint64_t *commit_terms; /* of the leader that first committed each index; they never fall */
    size_t commit_term_capacity;
    uint64_t *digests; /* of the reference after each index */
    size_t digest_capacity;
    struct kv *reference; /* NULL before the genesis entry */
    struct shadow *shadow;

    struct asked *asked; /* by op number */
    size_t asked_count, asked_capacity;
    struct shadow_place seen;               /* by anybody: no later read may be older */
    struct shadow_place *connection_floors; /* by number of the connection */
    size_t connection_count, connection_capacity;
    struct exec *execs;
    size_t exec_count, exec_capacity;
    struct deleted_key *deleted;
    size_t deleted_count, deleted_capacity;
    size_t *deleted_table; /* open addressing: 1 + place in `deleted`; a power of 2 */
    size_t deleted_table_size;
    struct glimpse *glimpses;
    size_t glimpse_count, glimpse_capacity;
    struct kv_observer observer;           /* of the reference */
    struct about_collections *collections; /* by number, from 1 on */
    size_t collections_count, collections_capacity;
    size_t collections_first; /* those before it have ended */
    uint64_t queue_trimmed;   /* entries before this one may have gone */
    struct message *messages; /* by number */
    size_t message_count, message_capacity;
    uint64_t message_last;     /* the newest place */
    struct followed *elements; /* by number */
    size_t element_count, element_capacity;
    struct group_read *group_reads; /* by number, from 1 on */
    size_t group_read_count, group_read_capacity;
    uint16_t *lacks; /* of enum lack, after each call about elements that has changed them */
    size_t lack_count, lack_capacity;
    uint64_t elements_returned; /* came again */
    uint64_t takers_lost;       /* requests for elements whose end is not known */
    uint64_t takers_heard;      /* of these: all that was sent to the client has come */
    bool has_lost_waits;        /* a process has ended, or a snapshot has replaced a store */
    bool has_installed;         /* a snapshot has replaced a store */
    struct held_element *held;
    size_t held_count, held_capacity;
    struct served served[SERVED_KEPT]; /* a ring */
    uint64_t served_count;
    struct user_asked *user_asked; /* by number, from 1 on */
    size_t user_asked_count, user_asked_capacity;
    struct user_moment *user_moments;
    size_t user_moment_count, user_moment_capacity;
    uint64_t newest_term;  /* of an entry in the ledger, */
    uint64_t users_before; /* and the last moment before it */
    uint64_t users_known;  /* the newest moment of an acknowledged change */
    struct event *events;  /* in real time */
    size_t event_count, event_capacity;
};

/* realloc() for arrays: room for at least one more than `count`. Aborts without memory. */
void *oracle_grow(void *items, size_t count, size_t *capacity, size_t size_of_one);

/* 0: nobody measures time. */
static inline uint64_t oracle_now_ns(const struct oracle *oracle)
{
    return oracle->options.timeline == NULL ? 0 : timeline_now_ns(oracle->options.timeline);
}

/* -- oracle.c ------------------------------------------------------------------------------------ */

struct known *oracle_find_known(const struct oracle *oracle, uint64_t index, uint64_t term);
/* The entry with this identity; made if it is not known. Fails the run if index and term are known
 * with another chain (S6); `where` says who came with it. */
struct known *oracle_get_known(struct oracle *oracle, int node, const char *where, uint64_t index,
                               uint64_t term, uint64_t chain);
/* NULL if the log has no such entry, or for index 0. */
struct known *mirror_at(const struct mirror *mirror, uint64_t index);
/* Puts it at its index, which is at most one behind the last: all behind it is gone. */
void mirror_put(struct mirror *mirror, struct known *known);
/* Entries 1 .. index as the ledger has them, and none behind. */
void mirror_cover(struct mirror *mirror, const struct mirror *ledger, uint64_t index);
int oracle_slot_of(const struct oracle *oracle, uint32_t id); /* -1: no such node */

/* -- oracle_durable.c ---------------------------------------------------------------------------- */

/* Up to `pos` all has committed, or the run fails (S14); `what` says what node has or does up to there. */
void durable_check_committed(const struct oracle *oracle, int node, struct raft_pos pos,
                             const char *what);
/* The node has dropped its log from `index` on; `base` as in struct drop. */
void durable_on_drop(struct oracle *oracle, int node, uint64_t index, uint64_t base);

/* -- oracle_raft.c ------------------------------------------------------------------------------- */

/* The node's log is as long as `raft` counts it (S6). */
void raft_check_length(const struct oracle *oracle, int node, const struct raft *raft);

/* -- oracle_lease.c ------------------------------------------------------------------------------ */

/* The node votes in this term, or says that it would, or stands. */
void lease_check_elector(const struct oracle *oracle, int node, uint64_t term);
void lease_on_step(struct oracle *oracle, int node, const struct raft *raft,
                   const struct raft_event *event, const struct raft_effects *effects);
/* A read is answered without a question to the others. */
void lease_check_read(const struct oracle *oracle, int node);

/* -- oracle_clock.c ------------------------------------------------------------------------------ */

void clock_on_start(struct oracle *oracle, int node, const struct raft *raft);
void clock_on_step(struct oracle *oracle, int node, const struct raft *raft,
                   const struct raft_event *event);
/* The node has made it. */
void clock_on_entry(struct oracle *oracle, int node, const struct entry *entry);
/* A read is asked; it has shown a key that ends then. */
void clock_on_read(const struct oracle *oracle, struct asked *asked);
void clock_check_read(const struct oracle *oracle, const struct asked *asked, uint64_t expires_ms);

/* -- oracle_members.c ---------------------------------------------------------------------------- */

void members_begin(struct oracle *oracle);
/* These members name the directory that the node has lost. */
bool members_name_lost(const struct oracle *oracle, const struct configuration *configuration,
                       int node);
/* `known` has just got its bytes, and its place behind another; `entry` is what they say. */
void members_note_entry(struct oracle *oracle, struct known *known, const struct entry *entry);
const struct configuration *members_of_log(const struct oracle *oracle, const struct mirror *log);
bool members_are(const struct configuration *configuration, const struct raft_members_at *told);
/* The log proves that its first entry has committed: something stands behind it that is more than the beginning
 * of a term. Whoever has it says that there is a cluster. */
bool members_know_cluster(const struct mirror *log);
/* The node goes by the newest members of its log. */
void members_check(struct oracle *oracle, int node, const struct raft *raft);
void members_check_change(const struct oracle *oracle, int node, const struct raft *raft);
/* A new leader has the votes of a majority. */
void members_check_votes(const struct oracle *oracle, int node, const struct raft *raft);

/* -- oracle_ledger.c ----------------------------------------------------------------------------- */

/* The commit index of `node` has moved: check it, and let the ledger grow if it leads. */
void ledger_on_commit(struct oracle *oracle, int node, const struct raft *raft);
/* What could not be checked in the step itself. */
void ledger_check_late(struct oracle *oracle, int node);
void ledger_check_end(struct oracle *oracle); /* the reference against the shadow, key by key */
_Noreturn void ledger_fail_entry(const struct oracle *oracle, const struct entry *entry,
                                 const char *rule, const char *why);
/* Whether the reference and the shadow hold the same under this key. */
bool ledger_agrees_on(const struct oracle *oracle, const uint8_t *key, size_t key_size);

/* -- oracle_ops.c ------------------------------------------------------------------------------ */

/* Apply a command of type KV_RECORD_OP to both stores. */
void calls_apply(struct oracle *oracle, const struct entry *entry, const struct kv_record *command);

/* Applies a call of which the model knows nothing. `listener` may be NULL. */
void calls_apply_to_reference(struct oracle *oracle, const struct kv_op *call,
                              const struct kv_listener *listener);
/* The same for a whole record, whose identity names a held pop. */
void calls_apply_record(struct oracle *oracle, const struct kv_record *record,
                        const struct kv_listener *listener);

/* -- oracle_users.c ------------------------------------------------------------------------------ */

void users_on_entry(struct oracle *oracle, const struct entry *entry); /* before it is applied */
/* Applies a call that changes users. False: it does not. */
bool users_apply(struct oracle *oracle, const struct entry *entry, const struct kv_op *call);

/* -- oracle_messages.c --------------------------------------------------------------------------- */

void messages_begin(struct oracle *oracle); /* there is a reference */
/* The call changes no key: it publishes, or says the answer of a script, or moves the log's clock for one. */
bool messages_are_all(const struct kv_op *call);

/* -- oracle_collections.c ------------------------------------------------------------------------ */

/* If the call is of a request about collections: apply it, to the reference alone, and return true. */
bool collections_apply(struct oracle *oracle, const struct entry *entry,
                       const struct kv_record *command, const struct kv_op *call);
void collections_on_entry(struct oracle *oracle); /* it has been applied */
void collections_check_end(struct oracle *oracle);
void collections_release(struct oracle *oracle);

/* -- oracle_elements.c --------------------------------------------------------------------------- */

/* The store and the shadow know nothing of each other here. */
#define ELEMENTS_DATABASE 9
/* Applies a call about elements to the reference. False: it is about something else. */
bool elements_apply(struct oracle *oracle, const struct entry *entry,
                    const struct kv_record *command, const struct kv_op *call);
void elements_check_end(struct oracle *oracle);
/* The request of an XREADGROUP; NULL: no client has asked for it. */
struct group_read *elements_find_read(const struct oracle *oracle, const struct kv_op *call);

/* The numbers of waits begin here (server/node/requests/blocking/blocked_clients.h); those of forwarded requests are lower, and belong to
 * a term: in another one they may come again. */
static inline bool is_of_wait(const struct kv_record *command)
{
    return command->has_identity && (command->sequence & INT64_MAX) >= 1u << 24;
}

/* -- oracle_held.c ------------------------------------------------------------------------------- */

/* A committed pop holds an element; a committed record releases a pop. */
void held_note_taken(struct oracle *oracle, const struct entry *entry, const struct kv_record *pop,
                     uint64_t number);
void held_note_release(struct oracle *oracle, const struct entry *entry,
                       const struct kv_record *record);

/* -- oracle_blocked.c ------------------------------------------------------------------------------ */

void waits_on_step(struct oracle *oracle, int node, const struct raft *raft,
                   const struct raft_effects *effects);
/* The node has made it. */
void waits_on_entry(struct oracle *oracle, int node, const struct entry *entry);

/* -- oracle_unknown.c ---------------------------------------------------------------------------- */

void unknown_on_step(struct oracle *oracle, int node, const struct raft *raft,
                     const struct raft_event *event);
/* Whether a node may say that the outcome of what it was asked then is unknown. */
bool unknown_may_be(const struct oracle *oracle, int node, bool is_text, uint64_t asked_ns);

/* -- oracle_history.c ---------------------------------------------------------------------------- */

void history_add(struct oracle *oracle, const struct event *event);
/* `count` of them begin now. Returns the place of the first. */
size_t history_begin_glimpses(struct oracle *oracle, int count);
void history_end_glimpses(struct oracle *oracle, size_t first, int count);

/* -- oracle_client.c ----------------------------------------------------------------------------- */

/* A command has committed, with this effect. */
void client_on_command(struct oracle *oracle, const struct kv_record *command,
                       const struct shadow_effect *effect);
void client_check_end(struct oracle *oracle);
/* An answer has come, and nothing has been made of it yet. */
struct asked *client_returned(struct oracle *oracle, uint64_t number,
                              const struct outcome *outcome);
/* What is answered is true there or later: by what anybody had seen when it was asked, and by the answers that its
 * connection has had. */
struct shadow_place client_floor(const struct oracle *oracle, const struct asked *asked);
void client_saw(struct oracle *oracle, const struct asked *asked, struct shadow_place place);
bool client_fits_effect(const struct outcome *outcome, const struct shadow_effect *effect);
/* Of an operation in a transaction. */
static inline bool exec_writes(const struct asked *asked)
{
    return asked->op.type != OP_GET && asked->op.type != OP_GETM;
}
_Noreturn void client_fail(const struct oracle *oracle, const char *rule, const struct asked *asked,
                           const char *why);
