#include "server/node/requests/scripts/eval.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/client/encode.h"
#include "server/client/forward_codec.h"
#include "server/client/redis/arguments.h"
#include "server/client/redis/session.h"
#include "server/client/script_op.h"
#include "server/node/state.h"
#include "server/script/stored_reply.h"

/* No further script begins in a turn after this much time, or this many bytes of replies. */
#define TURN_NS 5000000u
#define TURN_REPLY_BYTES (1u << 20)
/* A script run that takes longer than this is restarted as a long script. */
#define FIRST_TRY_NS 10000000u
#define FEW_ARGUMENTS 32 /* a script with up to this many arguments needs no allocation for them */

/* -- Script runs------------------------------------------------------------------------------- */

/* Runs an EVAL or EVALSHA op. */
static void run_script(struct node *node, const struct kv_op *op, struct buffer *reply)
{
    struct node_script_run *run = &node->scripts.run;
    struct kv_argument few[FEW_ARGUMENTS], name;
    size_t offset = 0;

    (void)kv_op_next(op, &offset, &name);
    struct known_script known = { .source = name };
    if ((int)op->opcode == SCRIPT_RUN_KNOWN && !scripts_find(run->interpreter, &name, &known)) {
        stored_reply_put_error(reply, node_no_script);
        return;
    }
    const uint32_t count = op->count - 1;
    struct kv_argument *arguments = count <= FEW_ARGUMENTS ? few : calloc(count, sizeof *arguments);
    if (arguments == NULL)
        abort();
    for (uint32_t i = 0; i < count; i++) {
        steps_add(&node->steps);
        (void)kv_op_next(op, &offset, &arguments[i]);
    }
    const struct script script = {
        .source = known.source.bytes,
        .source_size = known.source.size,
        .arguments = arguments,
        .key_count = (uint32_t)op->numbers[0],
        .argument_count = count,
        .reads_only = (op->options & SCRIPT_READS_ONLY) != 0,
        .budget = &run->budget,
        .id = known.id,
    };

    run->budget.reply_bytes = (uint32_t)node_reply_room(node, reply);
    scripts_run(run->interpreter, &script, reply);
    if (arguments != few)
        free(arguments);
}

static bool is_script(const struct kv_op *op)
{
    return ((int)op->opcode == SCRIPT_RUN || (int)op->opcode == SCRIPT_RUN_KNOWN) &&
           op->numbers[0] >= 0 && op->numbers[0] < op->count;
}

/* Runs one script or one plain op of a script run. An unknown op comes from a newer node. */
static void run_one(struct node *node, const struct kv_op *op, struct buffer *reply)
{
    const struct kv_breath breath = breath_of(&node->steps);

    node->scripts.run.database = op->database;
    node->scripts.run.runs_script = is_script(op);
    if (is_script(op))
        run_script(node, op, reply);
    else if (kv_op_check(op, &breath) && !kv_op_has_flag(op, OP_NOT_IN_SCRIPTS))
        node_script_execute(node, op, reply);
    else
        stored_reply_put_error(reply, "ERR the leader does not know what it is asked: upgrade it");
}

/* Whether the version of a watched key has changed. */
static bool has_changed(struct node *node, const struct kv_argument *key,
                        const struct kv_argument *version)
{
    uint32_t database = version->size == KV_WATCHED_SIZE_MAX ? version->bytes[sizeof(uint64_t)] : 0;

    return version->size < sizeof(uint64_t) || version->size > KV_WATCHED_SIZE_MAX ||
           database >= KV_DATABASES || key->size > KV_KEY_SIZE_MAX ||
           load_u64(version->bytes) != kv_overlay_version(node->scripts.overlay, database, key);
}

/* Runs an EXEC. The op's arguments are the watched keys with their versions, then scripts and
 * plain ops. */
static void run_multi(struct node *node, const struct kv_op *op, struct buffer *reply)
{
    struct script_budget *budget = &node->scripts.run.budget;
    struct kv_argument key, version = { 0 }, item;
    struct kv_op one;
    size_t offset = 0;

    for (int64_t i = 0; i < op->numbers[0]; i++) {
        (void)kv_op_next(op, &offset, &key);
        (void)kv_op_next(op, &offset, &version);
        steps_add(&node->steps);
        if (has_changed(node, &key, &version)) {
            stored_reply_put(reply, &(struct kv_reply){ .type = KV_REPLY_NULL_ARRAY });
            return;
        }
    }
    stored_reply_put(reply, &(struct kv_reply){ .type = KV_REPLY_ARRAY,
                                                .number = op->count - 2 * op->numbers[0] });
    while (kv_op_next(op, &offset, &item)) {
        if (!kv_op_parse(item.bytes, item.size, &one))
            one = (struct kv_op){ 0 };
        run_one(node, &one, reply);
        if (!script_spend_or_pause(budget, 1)) {
            buffer_take(reply, reply->size);
            stored_reply_put_error(reply, budget->reached);
            return;
        }
    }
}

void node_run_script(struct node *node, const struct kv_op *op, struct buffer *reply)
{
    if (kv_op_is_multi(op) && op->numbers[0] >= 0 && op->numbers[0] <= op->count / 2)
        run_multi(node, op, reply);
    else
        run_one(node, op, reply);
}

/* -- The turn ---------------------------------------------------------------------------------- */

static bool is_applied(const struct node *node)
{
    return node->kv != NULL && node->applied_index == node->raft.last_index;
}

static bool may_use_tail(const struct node *node)
{
    return !node->scripts.needs_applied_log && node_tail_is_short(node);
}

/* The time at which scripts stop waiting for the entries in flight to be applied. Their writes join
 * the turn's batch, so they wait no longer than group commit holds that batch. */
static uint64_t gathered_ns(const struct node *node)
{
    uint64_t since_ns = node->scripts.some_are_held ? node->scripts.held_ns : node->now_ns;

    if (node->pending.commands > 0 && node->group.began_ns < since_ns)
        since_ns = node->group.began_ns;
    return since_ns + GROUP_IN_FLIGHT_NS;
}

uint64_t node_scripts_deadline_ns(const struct node *node)
{
    const struct node_scripts *scripts = &node->scripts;
    const bool waits = scripts->turn == SCRIPTS_WAIT || scripts->was_cut_short;

    return scripts->some_are_held && waits && may_use_tail(node) ? gathered_ns(node) : 0;
}

void node_scripts_turn(struct node *node)
{
    struct node_scripts *scripts = &node->scripts;

    node_long_script_turn(node);
    scripts->needs_applied_log &= !is_applied(node);
    scripts->turn = is_applied(node) || (node->now_ns >= gathered_ns(node) && may_use_tail(node))
                        ? SCRIPTS_MAY_RUN
                        : SCRIPTS_WAIT;
    scripts->some_are_held_again = false;
    scripts->reply_bytes = 0;
    scripts->notes = 0;
    if (scripts->interpreter != NULL)
        scripts_clean(scripts->interpreter);
    if (scripts->some_are_held && scripts->turn != SCRIPTS_WAIT)
        clients_offer_held(node->clients);
}

bool node_scripts_are_busy(const struct node *node)
{
    return node->scripts.interpreter != NULL && !scripts_are_clean(node->scripts.interpreter);
}

struct scripts *node_new_interpreter(struct node *node)
{
    struct script_host host = node_script_host;

    host.context = node;
    os_random(node->os, &host.seed, sizeof host.seed);
    struct scripts *interpreter = scripts_new(&host, SCRIPT_MEMORY_MAX);
    if (interpreter == NULL)
        abort();
    return interpreter;
}

void node_make_interpreter(struct node *node)
{
    if (node->scripts.interpreter == NULL)
        node->scripts.interpreter = node_new_interpreter(node);
}

static uint64_t now_ns(void *context)
{
    const struct node *node = context;

    return os_now_ns(node->os);
}

void node_begin_overlay(struct node *node, uint64_t clock_ms)
{
    struct node_scripts *scripts = &node->scripts;

    if (scripts->overlay == NULL) {
        const struct kv_allocator allocator = node_overlay_allocator(&node->store_source);
        scripts->overlay = kv_overlay_new(&allocator, node->identity.hash_key);
    }
    kv_overlay_begin(scripts->overlay, node->kv, clock_ms);
    scripts->clock_ms = clock_ms;
    scripts->is_on_tail = false;
}

void node_begin_script_run(struct node *node, const struct client *client,
                           const struct request *request)
{
    struct node_script_run *run = &node->scripts.run;

    buffer_take(&run->writes, run->writes.size);
    *run = (struct node_script_run){
        .interpreter = node->scripts.interpreter,
        .client = client,
        .acl = node_acl_of(node, request->acl_hash),
        .writes = run->writes,
        .budget = { .now_ns = now_ns, .context = node, .until_ns = now_ns(node) + FIRST_TRY_NS },
    };
}

/* Begins the overlay on which the scripts of this turn run, unless they must wait. This is decided
 * at the first script, since an entry may have been proposed after the turn began. */
static void begin_first(struct node *node, uint64_t clock_ms)
{
    struct node_scripts *scripts = &node->scripts;

    scripts->turn = SCRIPTS_WAIT;
    if (!is_applied(node) && !may_use_tail(node))
        return;
    scripts->needs_applied_log = !node_begin_overlay_on_tail(node, clock_ms);
    if (scripts->needs_applied_log)
        return;
    scripts->turn = SCRIPTS_RUN;
    scripts->last_index = node->raft.last_index;
    scripts->began_ns = os_now_ns(node->os);
}

/* Prepares to run a script. Returns false if the script must wait for a later turn. No script
 * runs in the turn in which a long script has ended: the requests that were held up go first, or
 * the next script could hold them up again. */
static bool begin(struct node *node)
{
    struct node_scripts *scripts = &node->scripts;
    uint64_t clock_ms = log_clock_ms(&node->clock, node->now_ns);

    if (scripts->turn == SCRIPTS_WAIT || scripts->turn == SCRIPTS_DONE ||
        node_scripts_are_busy(node) || node_has_long_script(node) ||
        node->long_script.interpreter != NULL || clock_ms == 0 || !node_round_can_open(node) ||
        !node_has_batch_left(node) || node_large_is_next(node) || node_awaits_room(node) ||
        node->pending.size + scripts->commands.size > SCRIPT_SHARED_BYTES_MAX)
        return false;
    node_make_interpreter(node);
    if (scripts->turn == SCRIPTS_MAY_RUN)
        begin_first(node, clock_ms);
    return scripts->turn == SCRIPTS_RUN && scripts->last_index == node->raft.last_index;
}

bool node_read_by_script(struct node *node, const struct client *client,
                         const struct request *request, uint64_t clock_ms, struct buffer *reply)
{
    struct node_scripts *scripts = &node->scripts;
    struct buffer own = { 0 };

    if (scripts->turn == SCRIPTS_RUN || scripts->turn == SCRIPTS_DONE ||
        node_scripts_are_busy(node) || clock_ms == 0)
        return false;
    node_make_interpreter(node);
    node_begin_overlay(node, clock_ms);
    node_begin_script_run(node, client, request);
    scripts->run.reads_only = true;
    node_run_script(node, &request->op, &own);
    kv_overlay_end(scripts->overlay);
    bool has_read = scripts->run.budget.reached == NULL;
    if (has_read)
        buffer_must_add(reply, buffer_front(&own), own.size);
    buffer_release(&own);
    return has_read;
}

/* Whether the run may have treated keys as expired that are still alive by the store's clock.
 * Then the run needs a log entry even if it writes nothing, to advance the log clock. Otherwise
 * other clients could still see keys that the script has reported as expired. */
static bool has_seen_ahead(const struct node *node)
{
    const uint64_t expiry_ms = kv_next_expiry_ms(node->kv);

    return (expiry_ms != 0 && expiry_ms <= node->scripts.clock_ms) ||
           kv_overlay_has_expired(node->scripts.overlay);
}

/* Another node's client must get its reply even if this leader is lost, so the reply is logged
 * with the script's writes (in_doubt.h). */
static void log_reply(struct node *node, const struct client *client, const struct buffer *reply)
{
    if (client_is_forwarded(client) && reply->size <= SCRIPT_LOGGED_BYTES_MAX &&
        node_may_log_literal(node, reply->size))
        node_log_literal(node, buffer_front(reply), reply->size);
}

/* Makes one MULTI record of the run's writes. The record borrows their bytes. */
static void make_record(struct node *node, struct kv_record *record)
{
    struct node_scripts *scripts = &node->scripts;
    const struct node_script_run *run = &scripts->run;
    const struct command_input input = { .value_max = node->config->limits.value_bytes };

    op_begin(&input, &scripts->scratch, KV_OP_MULTI);
    scripts->scratch.op.arguments = buffer_front(&run->writes);
    scripts->scratch.op.arguments_size = run->writes.size;
    scripts->scratch.op.count = run->count;
    *record = kv_record_of(&scripts->scratch.op);
}

/* Makes the record of a run that has written nothing but may have seen keys expire. The record
 * only advances the log clock. It lacks the request's identity, which would mean that the script
 * has written (in_doubt.h). Returns false if the disks have no space for it. */
static bool make_clock_record(struct node *node, struct kv_record *record)
{
    node_log_literal(node, (const uint8_t *)"", 0);
    make_record(node, record);
    return node_why_no_room(node, kv_record_size(record)) == NULL;
}

const char node_script_cannot_expire[] =
    "a key has expired, but the disks have no room to log that";

const char node_script_needs_applied_log[] =
    "ERR the script runs again"; /* an internal marker, which is never sent to a client */

bool node_make_script_record(struct node *node, const struct client *client,
                             const struct buffer *reply, struct kv_record *record)
{
    const struct node_script_run *run = &node->scripts.run;

    if (run->count == 0)
        return !has_seen_ahead(node) || make_clock_record(node, record);
    log_reply(node, client, reply);
    make_record(node, record);
    record->has_identity = run->identity.has_identity;
    record->client = run->identity.client;
    record->sequence = run->identity.sequence;
    return true;
}

/* Appends a script's pending request to `list`, with its reply. The encoded request comes before
 * the reply, size first (server/client/forward_codec.h), so that it can go to the next leader if
 * this one steps down (step_down.h). A forwarded request is left out, since its sender keeps it. */
static void push(struct node *node, struct pending_list *list, struct pending_request *pending,
                 const struct request *request, const struct buffer *reply)
{
    const struct forward_codec_request kept = forward_codec_make_request(request);
    uint32_t front = client_is_forwarded(pending->client) ? sizeof front : (uint32_t)kept.size;

    pending->size = front + (uint32_t)reply->size;
    uint8_t *bytes = pending_list_add(list, pending);
    if (front == kept.size)
        forward_codec_encode_request(&kept, bytes, &node->steps);
    else
        store_u32(bytes, front);
    steps_copy(&node->steps, bytes + front, buffer_front(reply), reply->size);
}

/* Appends the run's record to the scripts' part of the batch. The record may have hundreds of
 * megabytes, so it is copied in parts. */
static void add_record(struct node *node, const struct kv_record *record)
{
    struct buffer *commands = &node->scripts.commands;
    const size_t size = kv_record_size(record);
    const struct kv_cost cost = node_script_run_cost(node);

    node_count_record(&node->pending, size, &cost);
    buffer_must_reserve(commands, size);
    buffer_added(commands, encode_record(record, buffer_end(commands), &node->steps));
}

void node_keep_script_reply(struct node *node, const struct pending_request *pending,
                            const struct request *request, const struct kv_record *record,
                            const struct buffer *reply)
{
    struct node_scripts *scripts = &node->scripts;
    struct pending_request kept = *pending;

    kept.is_write = scripts->run.count > 0;
    if (!kept.is_write && scripts->requests.count == 0) {
        kept.after = node_unapplied_batch(&node->pending, node->pending.batch_last - 1);
        push(node, &node_collecting_round(&node->pending)->requests, &kept, request, reply);
        return;
    }
    push(node, &scripts->requests, &kept, request, reply);
    client_set_cookie(pending->client, node->pending.batch_last);
    if (kept.is_write)
        add_record(node, record);
}

/* Leaves a script waiting at its connection until it can run. The script is refused instead if
 * commits are stalled, or if a full disk keeps the cluster from raising its feature level, since
 * either may last for any time. */
static enum client_verdict hold(struct node *node, struct client *client,
                                const struct request *request)
{
    const struct kv_record nothing = { .type = KV_RECORD_OP };
    const struct kv_cost no_cost = { 0 };
    enum reply_error error;
    const char *why = node->commits.are_stalled || !node_takes_ops(node)
                          ? node_why_full(node, &nothing, &no_cost, &error)
                          : NULL;

    if (why != NULL && (node->commits.are_stalled || error == REPLY_NO_SPACE))
        return node_refuse(client, request, error, why,
                           error == REPLY_BUSY ? &node->counters.busy : &node->counters.no_space);
    if (!node->scripts.some_are_held)
        node->scripts.held_ns = node->now_ns;
    node->scripts.some_are_held = node->scripts.some_are_held_again = true;
    return CLIENT_QUEUED;
}

enum client_verdict node_take_script(struct node *node, struct client *client,
                                     const struct request *request,
                                     const struct kv_record *identity)
{
    struct node_scripts *scripts = &node->scripts;
    struct buffer reply = { 0 };
    struct kv_record record;

    if (script_is_kill(request))
        return node_kill_script(node, client, request);
    if (!node_takes_ops(node) || !begin(node))
        return hold(node, client, request);
    node_begin_script_run(node, client, request);
    scripts->run.identity = *identity;
    node_run_script(node, &request->op, &reply);
    const char *limit = scripts->run.budget.reached;
    if (limit == script_too_slow || limit == node_script_needs_applied_log) {
        scripts->turn = SCRIPTS_DONE;
        scripts->needs_applied_log = true;
        buffer_release(&reply);
        return limit == script_too_slow ? node_take_long_script(node, client, request)
                                        : hold(node, client, request);
    }
    if (limit != NULL) {
        scripts->run.count = 0;
        client_note_limit(client, &request->op, limit);
    }
    const bool has_room = limit != NULL || node_make_script_record(node, client, &reply, &record);
    if (has_room) {
        const struct pending_request pending = node_make_pending(node, client, request);
        node_keep_script_reply(node, &pending, request, &record, &reply);
        if (scripts->run.count > 0)
            node_wake_after(node, &scripts->scratch.op);
    }
    scripts->reply_bytes += reply.size;
    if (limit != NULL || os_now_ns(node->os) - scripts->began_ns > TURN_NS ||
        scripts->reply_bytes > TURN_REPLY_BYTES ||
        scripts->commands.size > node->config->limits.batch_bytes ||
        node_bytes_ahead(node) > node->config->limits.uncommitted_bytes)
        scripts->turn = SCRIPTS_DONE;
    buffer_release(&reply);
    if (!has_room)
        return node_refuse(client, request, REPLY_UNAVAILABLE, node_script_cannot_expire,
                           &node->counters.unavailable);
    return CLIENT_PENDING;
}

static void give_back(struct command_scratch *scratch)
{
    if (scratch->capacity > BUFFER_BYTES_KEPT)
        command_scratch_release(scratch);
}

void node_end_scripts(struct node *node)
{
    struct node_scripts *scripts = &node->scripts;

    give_back(&scripts->scratch);
    give_back(&scripts->whole);
    if (!node_runs_long_script(node)) {
        buffer_take(&scripts->run.writes, scripts->run.writes.size);
        buffer_let_go(&scripts->run.writes);
    }

    scripts->was_cut_short = scripts->turn == SCRIPTS_DONE;
    if (scripts->turn == SCRIPTS_WAIT)
        return;
    if (scripts->turn != SCRIPTS_MAY_RUN)
        kv_overlay_end(scripts->overlay);
    scripts->turn = SCRIPTS_MAY_RUN;
    scripts->some_are_held = scripts->some_are_held_again;
}

void node_scripts_release(struct node *node)
{
    struct node_scripts *scripts = &node->scripts;

    for (int i = 0; i < NODE_KNOWN_MAX; i++)
        exchange_peer_release(&node->known[i].exchange);
    buffer_release(&node->exchange.hashes);
    kv_overlay_free(scripts->overlay);
    scripts_free(scripts->interpreter);
    command_scratch_release(&scripts->scratch);
    command_scratch_release(&scripts->whole);
    buffer_release(&scripts->run.writes);
    buffer_release(&scripts->tail);
    buffer_release(&scripts->commands);
    pending_list_release(&scripts->requests);
}
