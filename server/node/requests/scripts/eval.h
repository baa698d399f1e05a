/* Lua scripts. Only the leader runs a script, once. The script's writes enter the log as plain
 * ops, so a script cannot make nodes differ. A *script run* is one EVAL, or one EXEC with
 * scripts.
 *
 * A script must see all earlier writes, and nothing may come between its reads and its writes.
 * So the scripts of a turn run one after the other on a copy-on-write overlay of the store
 * (kv/overlay/overlay.h). It has the entries that are not applied yet (tail.h), and the writes of
 * the turn's earlier scripts. The scripts' writes come first in the entry at the end of the turn,
 * and the turn's other records follow. The entry has the same log clock as the scripts. So the
 * logged ops find the same state as they found in the overlay.
 *
 * While an entry is in flight, scripts wait for it as long as other writes do (group_commit.h).
 * On fast disks it is applied by then, and nothing has to be replayed. While scripts wait for the
 * log, nothing new is proposed.
 *
 * A run that reaches a limit replies with an error that names the limit, and none of its writes
 * takes effect. But the overlay already has those writes, so further runs wait for a later turn.
 *
 * A run that takes more than a few milliseconds is discarded in the same way, and restarted
 * alone (long_script.h).
 *
 * A script that cannot run yet stays at its connection (CLIENT_QUEUED). If the leader steps down,
 * the script goes to the next leader. A script's reply is kept until the state that the script
 * has seen is certain: until its writes, or those of an earlier script in the same entry, are
 * applied; or, if there are none, until the entries that it has seen are applied, and a read round
 * that was opened afterwards is confirmed. */
#pragma once

#include "kv/overlay/overlay.h"
#include "server/client/client.h"
#include "server/client/redis/lookup.h"
#include "server/node/requests/pending_list.h"
#include "server/script/script.h"

struct node;

/* A longer reply is not logged with its script's writes. If the leader is lost before it has
 * sent such a reply, the client learns only that its script has taken effect. */
#define SCRIPT_LOGGED_BYTES_MAX (64u << 10)

/* The most bytes that a script run may write if it shares its log entry with other runs. The writes
 * that are already in the entry have the same limit. */
#define SCRIPT_SHARED_BYTES_MAX (KV_VALUE_SIZE_MAX / 2)

/* A script run: one EVAL, or one EXEC with scripts and plain ops. */
struct node_script_run {
    struct scripts *interpreter;
    const struct client *client;
    /* the ACL rules of the client's user; NULL: everything is allowed */
    const struct acl *acl;
    struct kv_record identity; /* the identity of a forwarded request: node_identify() */
    struct buffer writes;      /* the run's writes, encoded as the arguments of one MULTI op */
    uint32_t count, argument_count;
    uint64_t fixed_work; /* the sum of kv_op_fixed_work() over the ops in `writes` */
    struct kv_cost cost; /* the sum of the estimated costs of the writes */
    /* the bytes of `cost` that the store will need, but that the overlay's memory does not show */
    uint64_t unheld;
    struct script_budget budget;
    uint32_t database; /* the database that the current script has selected */
    bool reads_only;   /* the script must not write: a write ends the run with an error */
    /* Whether all writes of the run may use the reserve of a full store: a script has
     * `allow-oom`, or began by freeing space, as a worker does that pops a job. Redis lets such
     * scripts go on without a bound. */
    bool uses_reserve;
    /* true: the current op is a script; false: it is a plain command of the transaction */
    bool runs_script;
};

/* Whether scripts can run in the current turn of the event loop. */
enum node_script_turn {
    SCRIPTS_WAIT,    /* scripts must wait until proposed log entries are applied */
    SCRIPTS_MAY_RUN, /* no script has run in this turn yet */
    SCRIPTS_RUN,     /* some scripts have run, on an overlay of the store */
    SCRIPTS_DONE,    /* some scripts have run, and further ones must wait for a later turn */
};

struct node_scripts {
    /* the Lua interpreter for all but long scripts; it and `overlay` may be NULL */
    struct scripts *interpreter;
    struct kv_overlay *overlay;
    /* `scratch` builds the current op. `whole` builds a request whose inner ops are built in
     * `scratch`. */
    struct command_scratch scratch, whole;
    struct node_script_run run;

    enum node_script_turn turn;
    /* some scripts wait at their connections for a turn in which they can run */
    bool some_are_held;
    bool some_are_held_again; /* a script was held during this turn */
    uint64_t held_ns;         /* since when scripts have been waiting at their connections */
    bool was_cut_short;     /* the previous turn could not run all of its scripts (SCRIPTS_DONE) */
    bool needs_applied_log; /* no script may run until all proposed entries are applied (tail.h) */
    /* the overlay includes log entries that the store has not applied yet (tail.h) */
    bool is_on_tail;
    /* a copy of the records of those unapplied entries, which the overlay borrows */
    struct buffer tail;
    uint64_t last_index;         /* the end of the log when the overlay was begun */
    uint64_t clock_ms, began_ns; /* the overlay's log clock, and when the overlay was begun */

    /* The scripts' part of this turn's entry, which comes first: their records and pending
     * requests. */
    struct buffer commands;
    struct pending_list requests;
    size_t reply_bytes;
    uint32_t notes;
    /* counts the calls of redis.call(), so that each command gets another random number */
    int64_t command_count;
};

/* Decides whether scripts may run in this turn. Call it once a turn, before clients are read. */
void node_scripts_turn(struct node *node);
/* Runs a script, or holds it for a later turn. `identity` is the result of node_identify(). */
enum client_verdict node_take_script(struct node *node, struct client *client,
                                     const struct request *request,
                                     const struct kv_record *identity);
void node_make_interpreter(struct node *node);
/* Whether the next turn must not block, because the interpreter still has to clean up. */
bool node_scripts_are_busy(const struct node *node);
/* When held scripts may run, unless an entry is applied sooner; 0: not before some other event. */
uint64_t node_scripts_deadline_ns(const struct node *node);
/* Runs a read-only script on a follower, against the store as it is, and appends the reply to
 * `reply`. Returns false, and appends nothing, if the script writes or reaches a limit. */
bool node_read_by_script(struct node *node, const struct client *client,
                         const struct request *request, uint64_t clock_ms, struct buffer *reply);
/* Ends the turn's overlay. Call it when the turn's batch has been proposed, or will not be. */
void node_end_scripts(struct node *node);
void node_scripts_release(struct node *node);

/* -- The steps of a script run, also for long_script.c ----------------------------------------- */

struct scripts *node_new_interpreter(struct node *node);
void node_begin_overlay(struct node *node, uint64_t clock_ms);
void node_begin_script_run(struct node *node, const struct client *client,
                           const struct request *request);
void node_run_script(struct node *node, const struct kv_op *op, struct buffer *reply);
/* Makes the log record of a run that has reached no limit, if the run needs one: its `count` is
 * then not 0. Returns false if the run must be refused with node_script_cannot_expire. */
bool node_make_script_record(struct node *node, const struct client *client,
                             const struct buffer *reply, struct kv_record *record);
extern const char node_script_cannot_expire[];
/* The reason for aborting a script that runs on top of unapplied writes, and lacks space or reads
 * the change feed there. The script runs again once the log is applied (tail.h). */
extern const char node_script_needs_applied_log[];
/* Adds the run's record to the turn's batch, and keeps the reply until the state that the run
 * has seen is certain. */
void node_keep_script_reply(struct node *node, const struct pending_request *pending,
                            const struct request *request, const struct kv_record *record,
                            const struct buffer *reply);

/* -- redis_call.c ---------------------------------------------------------------------------- */

/* The callbacks through which Lua scripts reach the node. The caller sets `context` to the node,
 * and `seed`. */
extern const struct script_host node_script_host;
/* The number of bytes by which a script's reply may still grow. */
uint64_t node_reply_room(const struct node *node, const struct buffer *reply);
/* Executes one op of the run on the overlay, and appends its reply to `reply`. The reply is
 * complete unless the run has reached a limit. */
void node_script_execute(struct node *node, const struct kv_op *given, struct buffer *reply);
/* The cost of all writes of the run. Valid only while the run's overlay exists. */
struct kv_cost node_script_run_cost(const struct node *node);
/* Whether the log, the store and the disk have space for the run's writes. A script cannot wait
 * once it runs, so the last script of a turn may take the entry past UncommittedBytes. */
bool node_script_run_has_room(const struct node *node);
extern const char node_script_out_of_room[]; /* the OOM error for a run that lacks space */
/* node_log_literal() adds bytes, such as a reply, to the run's record as a literal op, which
 * changes nothing in the store. node_may_log_literal() says whether they fit. */
bool node_may_log_literal(const struct node *node, size_t size);
void node_log_literal(struct node *node, const uint8_t *bytes, size_t size);
