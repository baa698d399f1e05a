/* Long scripts. A script run that is not done after a few milliseconds (eval.h) is discarded.
 * That costs only the time, since its writes went to an overlay. The script is restarted alone,
 * with its own stack and interpreter, and gets a time slice of each turn. So the node goes on
 * serving reads, other nodes and operators. A long script has two phases:
 *
 *   - It waits until the log is applied. Writes and scripts are held at their connections, and
 *     no blocked client is woken (leader_queue.h).
 *   - It runs. Nothing is proposed, so the store does not change. Keys do not expire, and reads
 *     of keys whose time is up are deferred (expired_keys.h). After LONG_SCRIPT_BUSY_MS, writes
 *     get BUSY, and so do blocking pops that have found an element.
 *
 * Then the script's writes are proposed as an entry with the log clock of its start. SCRIPT
 * KILL, ScriptMs and other limits end the script without any effect. That error needs no read
 * round: if it waited for one and the leader were lost, the next leader would run the script
 * again.
 *
 * A leader that steps down, or begins a transfer, aborts the run first. The script is then
 * passed on like any request that was not proposed (step_down.h). A disconnect does not abort
 * the script: otherwise a client with a short timeout would never get its backlog done. */
#pragma once

#include "server/base/buffer.h"
#include "server/client/client.h"
#include "server/node/requests/pending_list.h"
#include "server/os/os.h"

struct node;

#define LONG_SCRIPT_BUSY_MS 5000

struct node_long_script {
    struct pending_list requests; /* the script's encoded request; empty: there is no long script */
    struct kv_record identity;    /* the identity of a forwarded request: node_identify() */
    uint64_t began_ns;            /* when the script first began to run; 0: not yet */
    bool is_busy;                 /* the script has run for LONG_SCRIPT_BUSY_MS */

    /* The state of a long script that is running. */
    struct os_stack *stack; /* NULL: the script is not running */
    struct request request;
    struct buffer reply;
    /* the long script's own Lua interpreter; freed in the turn after the script ends, when its
     * reply has left */
    struct scripts *interpreter;
};

/* Whether a long script is waiting or running; and whether one is running. */
bool node_has_long_script(const struct node *node);
bool node_runs_long_script(const struct node *node);
/* Whether a long script has run for LONG_SCRIPT_BUSY_MS, so that writes get BUSY. */
bool node_script_refuses_writes(const struct node *node);

/* Takes a script whose first run was aborted for taking too long. It becomes the node's one long
 * script, and runs again in time slices. */
enum client_verdict node_take_long_script(struct node *node, struct client *client,
                                          const struct request *request);
/* Whether a request must wait, or gets BUSY, while there is a long script. */
bool node_is_held_by_script(const struct request *request);
/* Handles SCRIPT KILL on the leader. */
enum client_verdict node_kill_script(struct node *node, struct client *client,
                                     const struct request *request);

/* node_long_script_turn() runs a time slice; call it once a turn, before clients are read.
 * node_long_script_is_due() says whether the next turn must start without sleeping. */
void node_long_script_turn(struct node *node);
bool node_long_script_is_due(const struct node *node);
/* Aborts a running long script, so that the store may change. The script goes back to waiting. */
void node_interrupt_script(struct node *node);
/* Frees the long script. Call it before the store is freed. */
void node_long_script_release(struct node *node);
