/* Long scripts. A program that is not done after a few milliseconds (eval.h) is dropped, which
 * costs nothing but that time, since its writes were a draft. It is begun again alone, with a stack
 * and an interpreter of its own, and gets a slice of each turn. So the node goes on answering reads,
 * other nodes and operators.
 *
 *     waits   writes and scripts stay at their connections, and no wait is served (leader_queue.h), until
 *             the log is applied
 *     runs    nothing is proposed, so the store stands still. Keys do not expire: reads of those
 *             whose time is up wait (expired_keys.h). After LONG_SCRIPT_BUSY_MS, writes get BUSY
 *
 * Then its writes are proposed as an entry with the log clock of its beginning. SCRIPT KILL, ScriptMs
 * and other limits end it without any effect. That answer needs no read round: if it waited for one
 * and the leader were lost, the next one would run the script again.
 *
 * A node that stops leading, or tries to, ends the run first. The script waits again, and is passed
 * on like any request that was not proposed (step_down.h). A client that leaves changes nothing:
 * otherwise one with a short time-out would never get its backlog done. */
#pragma once

#include "server/base/buffer.h"
#include "server/client/client.h"
#include "server/node/requests/pending_list.h"
#include "server/os/os.h"

struct node;

#define LONG_SCRIPT_BUSY_MS 5000

struct node_long_script {
    struct pending_list requests; /* one, with the encoded request; none: there is no long script */
    struct kv_record identity;    /* node_identify() */
    uint64_t began_ns;            /* of its first run; 0: there was none */
    bool is_busy;                 /* it has taken LONG_SCRIPT_BUSY_MS */

    /* While it runs. */
    struct os_stack *stack; /* NULL: it does not */
    struct request request;
    struct buffer reply;
    struct scripts *interpreter; /* freed in the turn after the end, when the answer has left */
};

/* Whether one waits or runs; whether one runs. */
bool node_has_long_script(const struct node *node);
bool node_runs_long_script(const struct node *node);

/* Takes a request whose program was not done in time. */
enum client_verdict node_take_long_script(struct node *node, struct client *client,
                                          const struct request *request);
/* Whether the request cannot be taken while there is a long script. The second lets it wait, or
 * refuses it. */
bool node_is_held_by_script(const struct request *request);
enum client_verdict node_hold_for_script(struct node *node, struct client *client,
                                         const struct request *request);
/* SCRIPT KILL, at the leader. */
enum client_verdict node_kill_script(struct node *node, struct client *client,
                                     const struct request *request);

/* Call it once a turn, before clients are read. The second: whether the next turn must not block. */
void node_long_script_turn(struct node *node);
bool node_long_script_is_due(const struct node *node);
/* Ends the run, if there is one, so that the store may change. The script waits again. */
void node_interrupt_script(struct node *node);
/* Call it while the store is still there. */
void node_long_script_release(struct node *node);
