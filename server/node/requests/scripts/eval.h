/* Scripts. Only the leader runs a script, once. Its writes enter the log as plain calls, so a
 * script cannot make nodes differ.
 *
 * A script must see all earlier writes, and nothing may come between its reads and its writes. So
 * while scripts wait, nothing new is proposed until the whole log is applied. Then all waiting
 * scripts run in one turn, one after the other, on a draft of the store (kv/overlay/overlay.h), in which each
 * sees the writes of the earlier ones. Their writes come first in the entry at the end of the turn,
 * and the turn's other commands follow. The entry has the same log clock as the scripts. So the
 * calls find the same state as in the draft.
 *
 * A program that reaches a limit answers with an error that names the limit, and none of its writes
 * takes effect. But the draft already has them, so later programs run in a later turn.
 *
 * One that takes more than a few milliseconds is dropped in the same way, and begun again alone
 * (long_script.h).
 *
 * A waiting script stays at its connection (CLIENT_HELD). If the leadership is lost, it goes to the
 * next leader. The answer is kept until the state that the script has seen is certain: until its
 * writes, or those of an earlier script in the same entry, are applied; or, if there are none,
 * until a read round that was opened afterwards is released. */
#pragma once

#include "kv/overlay/overlay.h"
#include "server/client/client.h"
#include "server/client/redis/lookup.h"
#include "server/node/requests/pending_list.h"
#include "server/script/script.h"

struct node;

/* Longer answers are not logged: if the leader is lost before it has sent one, the client learns only
 * that its script has taken effect. */
#define SCRIPT_LOGGED_BYTES_MAX (64u << 10)

/* The writes of a program that shares its entry. The entry's earlier content has the same limit. */
#define SCRIPT_SHARED_BYTES_MAX (KV_VALUE_SIZE_MAX / 2)

/* A program: one EVAL, or one EXEC with scripts and calls. */
struct node_script_run {
    struct scripts *interpreter;
    const struct client *client;
    const struct acl *rights;  /* of its user; NULL: all */
    struct kv_record identity; /* node_identify() */
    struct buffer writes;      /* its writes, encoded as the arguments of one call */
    uint32_t count, argument_count;
    struct kv_cost cost; /* the sum of their bounds */
    uint64_t unheld;     /* its part that the draft does not hold */
    struct script_budget budget;
    uint32_t database; /* that the script at hand has chosen */
    bool reads_only;   /* it ends if it writes */
    /* All its writes may use the reserve of a full store: a script has `allow-oom`, or began by making
     * room, as a worker does that pops a job. Redis lets those go on without a bound. */
    bool uses_reserve;
    bool runs_script; /* otherwise the call at hand is the transaction's own */
};

/* The state of scripts in a turn. */
enum node_script_turn {
    SCRIPTS_WAIT,    /* the log was not applied when the turn began to read clients */
    SCRIPTS_MAY_RUN, /* none has run yet */
    SCRIPTS_RUN,     /* some have run, on a draft of the store */
    SCRIPTS_DONE,    /* the same, but further scripts must wait for a later turn */
};

struct node_scripts {
    struct scripts *interpreter; /* for all but long scripts; this and `draft` may be NULL */
    struct kv_overlay *overlay;
    /* `scratch` is for the current call. `whole` is for a request whose own calls use `scratch`. */
    struct command_scratch scratch, whole;
    struct node_script_run run;

    enum node_script_turn turn;
    bool some_are_held;          /* scripts wait for a turn in which they can run */
    bool some_are_held_again;    /* the same, since this turn began */
    uint64_t clock_ms, began_ns; /* the draft's log clock, and when it was begun */

    /* The scripts' part of this turn's entry, which comes first: commands and operations. */
    struct buffer commands;
    struct pending_list requests;
    size_t reply_bytes;
    uint32_t notes;
    int64_t command_count; /* commands so far, for numbers that differ (struct command_input) */
};

/* Call it once a turn, before clients are read. */
void node_scripts_turn(struct node *node);
/* Runs a script, or lets it wait for a later turn. */
enum client_verdict node_take_script(struct node *node, struct client *client,
                                     const struct request *request,
                                     const struct kv_record *identity);
void node_make_interpreter(struct node *node);
/* Whether the next turn must not block, because the interpreter still has to clean up. */
bool node_scripts_are_busy(const struct node *node);
/* Runs the client's program on the store as it is, at its clock, if the program only reads, and
 * appends its answer to `answer`. Returns false, and appends nothing, if it writes or reaches a limit.
 * For a node that does not lead. */
bool node_read_by_script(struct node *node, const struct client *client,
                         const struct request *request, uint64_t clock_ms, struct buffer *reply);
/* Sends the answer to `op` that was kept in `list`, since the state that the script has seen is
 * certain now. */
void node_reply_to_script(struct node *node, const struct pending_list *list,
                          const struct pending_request *pending);
/* Call it when the turn's batch has been proposed, or will not be. */
void node_end_scripts(struct node *node);
void node_scripts_release(struct node *node);

/* -- The steps of a program, also for long_script.c -------------------------------------------- */

struct scripts *node_new_interpreter(struct node *node);
void node_begin_overlay(struct node *node, uint64_t clock_ms);
void node_begin_script_run(struct node *node, const struct client *client,
                           const struct request *request);
void node_run_script(struct node *node, const struct kv_op *op, struct buffer *reply);
/* Makes the command of a program that has reached no limit, if it needs one: then its `count` is not
 * 0. Returns false if the program must be refused, with node_script_cannot_expire. */
bool node_make_script_record(struct node *node, const struct client *client,
                             const struct buffer *reply, struct kv_record *record);
extern const char node_script_cannot_expire[];
/* Adds the command to the turn's batch, and keeps the answer until the state that the program has
 * seen is certain. */
void node_keep_script_reply(struct node *node, const struct pending_request *pending,
                            const struct request *request, const struct kv_record *record,
                            const struct buffer *reply);

/* -- redis_call.c ---------------------------------------------------------------------------- */

extern const struct script_host node_script_host; /* without `context`, the node, and `seed` */
/* The number of bytes by which an answer may still grow. */
uint64_t node_reply_room(const struct node *node, const struct buffer *reply);
/* Carries out a call of the program on the draft, and appends its answer to `answer`. The answer is
 * complete unless the program has reached a limit. */
void node_script_execute(struct node *node, const struct kv_op *op, struct buffer *reply);
/* The cost of all writes of the program, while its draft lasts. */
struct kv_cost node_script_run_cost(const struct node *node);
/* Whether the log, the store and the disk have room for them. A program cannot wait once it runs, so
 * the last one of a turn may take the entry past UncommittedBytes. */
bool node_script_run_has_room(const struct node *node);
extern const char node_script_out_of_room[]; /* the error */
/* Adds these bytes to what the program writes. They change nothing in the store. */
bool node_may_log_literal(const struct node *node, size_t size);
void node_log_literal(struct node *node, const uint8_t *bytes, size_t size);

/* -- script_cache.c --------------------------------------------------------------------------- */

/* Handles SCRIPT LOAD, EXISTS and FLUSH, which concern only this node. */
enum client_verdict node_take_scripts(struct node *node, struct client *client,
                                      const struct request *request);
/* Replaces the hashes of scripts by their sources. `resolved` is valid until the next call of this
 * function. Returns NULL or an error in Redis's words. */
const char *node_resolve_scripts(struct node *node, const struct request *request,
                                 struct request *resolved);
