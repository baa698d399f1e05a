#include "server/node/requests/scripts/long_script.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "server/client/forward_codec.h"
#include "server/client/script_op.h"
#include "server/node/state.h"
#include "server/script/stored_reply.h"

#define SLICE_NS 5000000u

static const char too_long[] = "ERR the script has taken too long: the limit is ScriptMs";
static const char killed[] = "ERR Script killed by user with SCRIPT KILL: it has had no effect";
/* an internal marker, which is never sent to a client */
static const char interrupted[] = "ERR the script was interrupted";

bool node_has_long_script(const struct node *node)
{
    return node->long_script.requests.count > 0;
}

bool node_runs_long_script(const struct node *node)
{
    return node->long_script.stack != NULL;
}

bool node_script_refuses_writes(const struct node *node)
{
    return node_has_long_script(node) && node->long_script.is_busy;
}

enum client_verdict node_take_long_script(struct node *node, struct client *client,
                                          const struct request *request)
{
    struct node_long_script *script = &node->long_script;
    const struct forward_codec_request kept = forward_codec_make_request(request);
    struct pending_request pending = node_make_pending(node, client, request);

    assert(!node_has_long_script(node));
    pending.size = (uint32_t)kept.size;
    forward_codec_encode_request(&kept, pending_list_add(&script->requests, &pending),
                                 &node->steps);
    script->identity = node->scripts.run.identity;
    script->began_ns = 0;
    script->is_busy = false;
    return CLIENT_PENDING;
}

/* -- On its own stack -------------------------------------------------------------------------- */

static void run_on_stack(void *context)
{
    struct node *node = context;

    node_run_script(node, &node->long_script.request.op, &node->long_script.reply);
}

static void breathe(void *context)
{
    node_breathe(context);
}

static void pause_run(void *context)
{
    struct node *node = context;

    os_stack_pause(node->os, node->long_script.stack);
}

/* -- Its beginning and its end ----------------------------------------------------------------- */

static void free_interpreter(struct node_long_script *script)
{
    scripts_free(script->interpreter);
    script->interpreter = NULL;
}

static void begin(struct node *node)
{
    struct node_long_script *script = &node->long_script;
    struct node_script_run *run = &node->scripts.run;

    script->interpreter = node_new_interpreter(node);
    node_copy_scripts(node, &script->request.op, script->interpreter);
    script->stack = os_stack_new(node->os, run_on_stack, node);
    if (script->stack == NULL)
        abort();
    if (script->began_ns == 0)
        script->began_ns = node->now_ns;
    node_begin_overlay(node, log_clock_ms(&node->clock, node->now_ns));
    node_begin_script_run(node, script->requests.items[0].client, &script->request);
    run->interpreter = script->interpreter;
    run->identity = script->identity;
    run->budget.on_late = breathe;
    run->budget.pause = pause_run;
}

/* Frees the stack and the overlay of a long script. The overlay is not reused, since its tables
 * may have grown large. */
static void end_run(struct node *node)
{
    struct node_long_script *script = &node->long_script;

    os_stack_free(node->os, script->stack);
    script->stack = NULL;
    buffer_release(&script->reply);
    buffer_release(&node->scripts.run.writes);
    kv_overlay_end(node->scripts.overlay);
    kv_overlay_free(node->scripts.overlay);
    node->scripts.overlay = NULL;
}

/* Aborts the paused script: resumes it with a limit reached, so that it returns at once. */
static void unwind(struct node *node, const char *limit)
{
    node->scripts.run.budget.reached = limit;
    const bool has_returned = os_stack_run(node->os, node->long_script.stack);
    assert(has_returned);
    (void)has_returned;
}

void node_interrupt_script(struct node *node)
{
    if (!node_runs_long_script(node))
        return;
    unwind(node, interrupted);
    end_run(node);
}

/* Forgets the long script, whose request has its reply or is pending in another list, and
 * retries the held requests. */
static void forget(struct node *node)
{
    pending_list_clear(&node->long_script.requests);
    clients_offer_held(node->clients);
}

static void reply_with_error(struct node *node, const char *text)
{
    const struct pending_request *pending = &node->long_script.requests.items[0];
    const struct kv_listener listener = client_listener(pending->client);
    struct buffer reply = { 0 };

    stored_reply_put_error(&reply, text);
    if (!pending->noreply)
        stored_reply_send(buffer_front(&reply), reply.size, &listener);
    buffer_release(&reply);
    node_complete_streamed(node, pending);
    forget(node);
}

/* Finishes a long script that has returned: proposes its writes, or replies with the limit that
 * it has reached. */
static void finish(struct node *node)
{
    struct node_long_script *script = &node->long_script;
    const struct node_script_run *run = &node->scripts.run;
    const struct pending_request *pending = &script->requests.items[0];
    const char *limit = run->budget.reached;
    struct kv_record record;

    if (limit == NULL && run->count > 0 && !node_script_run_has_room(node))
        limit = node_script_out_of_room; /* space has run out since the script's last write */
    if (script->is_busy)
        logger_write(&node->logger, LOGGER_INFO, "long script ended",
                     "ms=%" PRIu64 " writes=%" PRIu32,
                     (uint64_t)((node->now_ns - script->began_ns) / NODE_NS_PER_MS),
                     limit == NULL ? run->count : 0);
    if (limit != NULL) {
        client_note_limit(pending->client, &script->request.op, limit);
        end_run(node);
        reply_with_error(node, limit);
        return;
    }
    if (node_make_script_record(node, pending->client, &script->reply, &record))
        node_keep_script_reply(node, pending, &script->request, &record, &script->reply);
    else
        node_refuse_read(node, pending, node_script_cannot_expire);
    end_run(node);
    forget(node);
    /* propose now, so that no later write gets the script's old log clock */
    node_propose_batch(node);
}

/* Refuses the long script because this node is stopping. A forwarded script gets no reply: its
 * channel ends, and its sender retries with the next leader. */
static void give_up(struct node *node)
{
    struct pending_request *pending = &node->long_script.requests.items[0];

    if (client_is_forwarded(pending->client)) {
        client_refuse_more(pending->client);
        pending->noreply = true;
    }
    node_refuse_read(node, pending, "this node is stopping: ask another one");
    forget(node);
}

/* -- The turn ---------------------------------------------------------------------------------- */

/* Whether the long script is its connection's only pending request, so that it can get its reply
 * at any time. */
static bool is_next(const struct node *node)
{
    return node_has_long_script(node) &&
           client_outstanding(node->long_script.requests.items[0].client) == 1;
}

static bool may_begin(const struct node *node)
{
    return is_next(node) && node->raft.transfer_to == RAFT_NODE_NONE &&
           node->applied_index == node->raft.last_index && node->pending.commands == 0;
}

bool node_long_script_is_due(const struct node *node)
{
    return node->long_script.interpreter != NULL || may_begin(node);
}

static bool has_taken(const struct node *node, uint64_t ms)
{
    return node->now_ns - node->long_script.began_ns >= ms * NODE_NS_PER_MS;
}

static void run_slice(struct node *node)
{
    struct node_long_script *script = &node->long_script;

    node_stay_busy(node);
    if (!script->is_busy && has_taken(node, LONG_SCRIPT_BUSY_MS)) {
        script->is_busy = true;
        logger_write(&node->logger, LOGGER_WARN, "long script: writes are refused",
                     "hint=\"SCRIPT KILL ends it without any effect\"");
        clients_offer_held(node->clients);
    }
    node->scripts.run.budget.until_ns = os_now_ns(node->os) + SLICE_NS;
    if (has_taken(node, node->config->limits.script_ms))
        unwind(node, too_long);
    else if (!os_stack_run(node->os, script->stack))
        return;
    finish(node);
}

static void try_to_begin(struct node *node)
{
    struct node_long_script *script = &node->long_script;

    if (!may_begin(node))
        return;
    const struct pending_request *pending = &script->requests.items[0];
    forward_codec_read_request(pending_list_bytes(&script->requests, pending), &script->request);
    if (node_acl_is_current(node, script->request.acl_hash))
        begin(node);
    else
        reply_with_error(node, node_acl_changed_error);
}

void node_long_script_turn(struct node *node)
{
    if (node->phase != NODE_RUNNING) {
        node_interrupt_script(node);
        if (is_next(node))
            give_up(node);
    }
    if (!node_runs_long_script(node)) {
        free_interpreter(&node->long_script);
        try_to_begin(node);
    }
    if (node_runs_long_script(node))
        run_slice(node);
}

void node_long_script_release(struct node *node)
{
    node_interrupt_script(node);
    free_interpreter(&node->long_script);
    pending_list_release(&node->long_script.requests);
}

/* -- Other requests ---------------------------------------------------------------------------- */

bool node_is_held_by_script(const struct request *request)
{
    switch (request->type) {
    case REQUEST_OP:
        return kv_op_is_write(&request->op);
    case REQUEST_SCRIPT:
        return !script_is_kill(request);
    case REQUEST_MEMBER_ADD:
    case REQUEST_MEMBER_PROMOTE:
    case REQUEST_MEMBER_REMOVE:
    case REQUEST_MEMBER_REPLACE:
        return true;
    default:
        return false;
    }
}

enum client_verdict node_kill_script(struct node *node, struct client *client,
                                     const struct request *request)
{
    struct buffer reply = { 0 };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    if (!node_runs_long_script(node))
        return node_reply_error(client, request, "NOTBUSY No scripts in execution right now.");
    unwind(node, killed);
    finish(node);
    stored_reply_put(&reply, &(struct kv_reply){ .type = KV_REPLY_OK });
    const enum client_verdict verdict = node_reply_elements(client, request, &reply);
    buffer_release(&reply);
    return verdict;
}
