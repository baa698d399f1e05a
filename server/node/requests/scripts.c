#include "server/node/requests/scripts.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/client/redis/command_arguments.h"
#include "server/client/redis/session.h"
#include "server/client/relay.h"
#include "server/client/script_call.h"
#include "server/node/state.h"
#include "server/script/answer.h"

/* No further script begins in a turn after this much time, or this many bytes of answers. */
#define TURN_NS 5000000u
#define TURN_ANSWER_BYTES (1u << 20)
/* By the clock, a program takes this many times HeartbeatMs at most. */
#define WAITS_MAX 10
/* For so long, the processor's time is not read. */
#define SHORT_NS 1000000u
/* The interpreter's memory limit, in addition to four values of the largest size. */
#define MEMORY_BYTES ((size_t)32 << 20)
/* The largest size of one program's writes (script_calls.c). The entry's earlier content has the
 * same limit. */
#define HALF_ENTRY_BYTES (KV_VALUE_SIZE_MAX / 2)

/* -- Programs ---------------------------------------------------------------------------------- */

/* The limit for the answer of one script. A piece of an answer is never larger than a value. */
static uint32_t answer_bytes_max(const struct node *node)
{
    uint32_t half = node->config->limits.output_bytes / 2;

    return half < KV_VALUE_SIZE_MAX ? half : KV_VALUE_SIZE_MAX;
}

/* Runs the script in a call, with the call's keys and arguments. */
static void run_script(struct node *node, const struct kv_call *call, struct buffer *answer)
{
    struct script_budget *budget = &node->scripts.program.budget;
    uint64_t room = node_answer_room(node, answer);
    size_t offset = 0;

    budget->answer_bytes = room < answer_bytes_max(node) ? (uint32_t)room : answer_bytes_max(node);
    struct kv_argument *arguments = calloc(call->count, sizeof *arguments);
    if (arguments == NULL)
        abort();
    for (uint32_t i = 0; i < call->count; i++)
        (void)kv_call_next(call, &offset, &arguments[i]);
    const struct script script = {
        .source = arguments[0].bytes,
        .source_size = arguments[0].size,
        .arguments = arguments + 1,
        .key_count = (uint32_t)call->numbers[0],
        .argument_count = call->count - 1,
        .reads_only = (call->options & SCRIPT_READS_ONLY) != 0,
        .budget = budget,
    };

    scripts_run(node->scripts.interpreter, &script, answer);
    free(arguments);
}

static bool is_script(const struct kv_call *call)
{
    return (int)call->opcode == SCRIPT_RUN && call->count > 0 && call->numbers[0] >= 0 &&
           call->numbers[0] < call->count;
}

/* Runs one script or call of a program. An unknown one comes from a newer node. */
static void run_one(struct node *node, const struct kv_call *call, struct buffer *answer)
{
    node->scripts.program.database = call->database;
    node->scripts.program.runs_script = is_script(call);
    if (is_script(call))
        run_script(node, call, answer);
    else if (kv_call_is_proper(call) && call->opcode != KV_CALL_TOGETHER &&
             call->opcode != KV_CALL_SET_UNIX_TIME)
        node_carry_out(node, call, answer);
    else
        answer_put_error(answer, "ERR the leader does not know what it is asked: upgrade it");
}

/* Whether the version of a watched key has changed. */
static bool has_changed(struct node *node, const struct kv_argument *key,
                        const struct kv_argument *version)
{
    uint32_t database = version->size == KV_WATCHED_SIZE_MAX ? version->bytes[sizeof(uint64_t)] : 0;

    return version->size < sizeof(uint64_t) || version->size > KV_WATCHED_SIZE_MAX ||
           database >= KV_DATABASES || key->size > KV_KEY_SIZE_MAX ||
           load_u64(version->bytes) != kv_draft_version(node->scripts.draft, database, key);
}

/* EXEC. The arguments are keys with their versions, then scripts and calls. */
static void run_together(struct node *node, const struct kv_call *call, struct buffer *answer)
{
    const struct script_budget *budget = &node->scripts.program.budget;
    struct kv_argument key, version = { 0 }, item;
    struct kv_call one;
    size_t offset = 0;

    for (int64_t i = 0; i < call->numbers[0]; i++) {
        (void)kv_call_next(call, &offset, &key);
        (void)kv_call_next(call, &offset, &version);
        if (has_changed(node, &key, &version)) {
            answer_put(answer, &(struct kv_answer){ .type = KV_ANSWER_NULL_ARRAY });
            return;
        }
    }
    answer_put(answer, &(struct kv_answer){ .type = KV_ANSWER_ARRAY,
                                            .number = call->count - 2 * call->numbers[0] });
    while (kv_call_next(call, &offset, &item)) {
        if (!kv_call_parse(item.bytes, item.size, &one))
            one = (struct kv_call){ 0 };
        run_one(node, &one, answer);
        if (budget->reached != NULL) {
            buffer_take(answer, answer->size);
            answer_put_error(answer, budget->reached);
            return;
        }
    }
}

static void run_program(struct node *node, const struct kv_call *call, struct buffer *answer)
{
    if (call->opcode == KV_CALL_TOGETHER && call->numbers[0] >= 0 &&
        call->numbers[0] <= call->count / 2)
        run_together(node, call, answer);
    else
        run_one(node, call, answer);
}

/* -- The turn ---------------------------------------------------------------------------------- */

static bool is_applied(const struct node *node)
{
    return node->kv != NULL && node->applied_index == node->raft.last_index;
}

void node_scripts_turn(struct node *node)
{
    struct node_scripts *scripts = &node->scripts;

    scripts->turn = is_applied(node) ? SCRIPTS_MAY_RUN : SCRIPTS_WAIT;
    scripts->some_wait_again = false;
    scripts->answer_bytes = 0;
    scripts->notes = 0;
    if (scripts->interpreter != NULL)
        scripts_clean(scripts->interpreter);
    if (scripts->some_wait && scripts->turn != SCRIPTS_WAIT)
        clients_offer_held(node->clients);
}

bool node_scripts_are_busy(const struct node *node)
{
    return node->scripts.interpreter != NULL && !scripts_are_clean(node->scripts.interpreter);
}

bool node_scripts_hold_batch(const struct node *node)
{
    return node->scripts.some_wait && node->scripts.turn == SCRIPTS_WAIT;
}

void node_make_interpreter(struct node *node)
{
    struct node_scripts *scripts = &node->scripts;
    struct script_host host = node_script_host;
    size_t memory_max = MEMORY_BYTES + 4 * (size_t)node->config->limits.value_bytes;

    if (scripts->interpreter != NULL) {
        scripts_change_memory(scripts->interpreter, memory_max); /* the limits may have changed */
        return;
    }
    host.context = node;
    os_random(node->os, &host.seed, sizeof host.seed);
    scripts->interpreter = scripts_new(&host, memory_max);
    if (scripts->interpreter == NULL)
        abort();
}

static uint64_t now_ns(void *context)
{
    return os_now_ns(context);
}

static uint64_t processor_ns(void *context)
{
    return os_processor_ns(context);
}

static struct script_budget make_budget(struct node *node)
{
    uint64_t began_ns = os_now_ns(node->os), limit_ns = node->config->heartbeat_ms * NODE_NS_PER_MS;

    return (struct script_budget){
        .now_ns = now_ns,
        .processor_ns = processor_ns,
        .context = node->os,
        .until_ns = began_ns + SHORT_NS,
        .processor_max_ns = limit_ns,
        .last_ns = began_ns + WAITS_MAX * limit_ns,
    };
}

static void begin_draft(struct node *node, uint64_t clock_ms)
{
    struct node_scripts *scripts = &node->scripts;

    if (scripts->draft == NULL) {
        const struct kv_allocator allocator = node_draft_allocator(&node->store_source);
        scripts->draft = kv_draft_new(&allocator, node->identity.hash_key);
    }
    kv_draft_begin(scripts->draft, node->kv, clock_ms);
}

static void begin_program(struct node *node)
{
    struct node_program *program = &node->scripts.program;

    buffer_take(&program->calls, program->calls.size);
    *program = (struct node_program){ .calls = program->calls, .budget = make_budget(node) };
}

/* Prepares to run a script. Returns false if it must wait for a later turn. */
static bool begin(struct node *node)
{
    struct node_scripts *scripts = &node->scripts;
    uint64_t clock_ms = log_clock_ms(&node->clock, node->now_ns);

    if (scripts->turn == SCRIPTS_WAIT || scripts->turn == SCRIPTS_DONE ||
        node_scripts_are_busy(node) || !is_applied(node) || clock_ms == 0 ||
        !node_round_can_open(node) || !node_has_batch_left(node) || node_large_is_next(node) ||
        node_awaits_room(node) || node->waiting.size + scripts->commands.size > HALF_ENTRY_BYTES)
        return false;
    node_make_interpreter(node);
    if (scripts->turn == SCRIPTS_MAY_RUN) {
        begin_draft(node, clock_ms);
        scripts->turn = SCRIPTS_RUN;
        scripts->clock_ms = clock_ms;
        scripts->began_ns = os_now_ns(node->os);
    }
    begin_program(node);
    return true;
}

bool node_read_by_script(struct node *node, const struct client *client,
                         const struct request *request, uint64_t clock_ms, struct buffer *answer)
{
    struct node_scripts *scripts = &node->scripts;
    struct buffer own = { 0 };

    if (scripts->turn == SCRIPTS_RUN || scripts->turn == SCRIPTS_DONE ||
        node_scripts_are_busy(node) || clock_ms == 0)
        return false;
    node_make_interpreter(node);
    begin_draft(node, clock_ms);
    begin_program(node);
    scripts->program.reads_only = true;
    scripts->client = client;
    scripts->rights = node_rights(node, request->rights);
    run_program(node, &request->call, &own);
    scripts->client = NULL;
    kv_draft_end(scripts->draft);
    bool has_read = scripts->program.budget.reached == NULL;
    if (has_read && !buffer_reserve(answer, own.size))
        abort();
    if (has_read)
        buffer_add(answer, buffer_front(&own), own.size);
    buffer_release(&own);
    return has_read;
}

/* Whether the program may have treated keys as expired that are still alive by the store's clock.
 * Then it needs an entry even if it writes nothing, to move the log clock. Otherwise other clients
 * could still see keys after the program has answered that they have expired. */
static bool has_seen_ahead(const struct node *node)
{
    struct kv_stats stats;

    kv_stats(node->kv, &stats);
    return stats.next_expiry_ms != 0 && stats.next_expiry_ms <= node->scripts.clock_ms;
}

/* Another node's client must get its answer even if this leader is lost, so the answer is logged with
 * the writes (outcomes.h). */
static void log_answer(struct node *node, const struct client *client, const struct buffer *answer)
{
    const struct node_program *program = &node->scripts.program;

    if (client_is_stream(client) && answer->size <= SCRIPT_LOGGED_BYTES_MAX &&
        program->argument_count + 2 <= KV_CALL_ARGUMENTS_MAX &&
        !node_is_full_for(node, KV_CALL_HEADER_SIZE + answer->size, &program->cost))
        node_log_saying(node, buffer_front(answer), answer->size);
}

/* Makes one command of the program's writes. */
static void make_command(struct node *node, struct kv_command *command)
{
    struct node_scripts *scripts = &node->scripts;
    const struct node_program *program = &scripts->program;
    const struct command_input input = { .value_max = node->config->limits.value_bytes };
    struct request request;

    call_begin(&input, &scripts->scratch, KV_CALL_TOGETHER);
    call_add_encoded(&scripts->scratch, buffer_front(&program->calls), program->calls.size,
                     program->count);
    const char *error = call_make(&scripts->scratch, &request);
    assert(error == NULL); /* each call is valid, and the sum is within the limits */
    (void)error;
    *command = kv_command_of(&scripts->scratch.call);
}

/* Makes the command of a program that has written nothing and has seen ahead. It moves the log clock,
 * and lacks the request's identity, which would say that it has written (outcomes.h). Returns false
 * if the disks have no room for it. */
static bool make_clock_command(struct node *node, struct kv_command *command)
{
    node_log_saying(node, (const uint8_t *)"", 0);
    make_command(node, command);
    return node_why_no_room(node, kv_command_size(command)) == NULL;
}

/* Adds the operation with the answer. In front of it is the request, with its size first
 * (server/client/relay.h): if this leader is deposed, the next one gets it (deposed.h). The node that
 * forwards a request has that itself. */
static void push(struct op_list *list, struct op *op, const struct request *request,
                 const struct buffer *answer)
{
    const struct relay_request kept = relay_make_request(request);
    uint32_t front = client_is_stream(op->client) ? sizeof front : (uint32_t)kept.size;

    op->asked_size = front + (uint32_t)answer->size;
    uint8_t *bytes = op_list_add(list, op);
    if (front == kept.size)
        relay_encode_request(&kept, bytes);
    else
        store_u32(bytes, front);
    memcpy(bytes + front, buffer_front(answer), answer->size);
}

/* Keeps the answer until the state that the program has seen is certain. `command`: its writes, or
 * NULL. */
static void wait_for_answer(struct node *node, struct client *client, const struct request *request,
                            const struct kv_command *command, const struct buffer *answer)
{
    struct node_waiting *waiting = &node->waiting;
    struct node_scripts *scripts = &node->scripts;
    struct op op = node_make_op(node, client, request);

    op.is_write = command != NULL;
    if (command == NULL && scripts->ops.count == 0) {
        push(&node_collecting_round(waiting)->ops, &op, request, answer);
        return;
    }
    if (command != NULL) {
        size_t size = kv_command_size(command);
        node_count_command(waiting, size, &scripts->program.cost);
        if (!buffer_reserve(&scripts->commands, size))
            abort();
        buffer_added(&scripts->commands,
                     kv_command_encode(command, buffer_end(&scripts->commands)));
    }
    push(&scripts->ops, &op, request, answer);
    client_set_mark(client, waiting->batch_last);
}

/* Lets the script wait until it can run. It is refused if nothing commits, or if a full disk keeps
 * the feature level down, since that may last for any time. */
static enum client_verdict hold(struct node *node, struct client *client,
                                const struct request *request)
{
    const struct kv_command nothing = { .type = KV_CALL };
    const struct kv_cost no_cost = { 0 };
    enum reply_error error;
    const char *why = node->commits.are_stalled || !node_takes_calls(node)
                          ? node_why_full(node, &nothing, &no_cost, &error)
                          : NULL;

    if (why != NULL && (node->commits.are_stalled || error == REPLY_NO_SPACE))
        return node_refuse(client, request, error, why,
                           error == REPLY_BUSY ? &node->counters.busy : &node->counters.no_space);
    node->scripts.some_wait = node->scripts.some_wait_again = true;
    return CLIENT_HELD;
}

enum client_verdict node_take_script(struct node *node, struct client *client,
                                     const struct request *request)
{
    struct node_scripts *scripts = &node->scripts;
    struct buffer answer = { 0 };
    struct kv_command command;

    if (!node_takes_calls(node) || !begin(node))
        return hold(node, client, request);
    scripts->client = client;
    scripts->rights = node_rights(node, request->rights);
    run_program(node, &request->call, &answer);
    scripts->client = NULL;
    bool is_over = scripts->program.budget.reached != NULL, has_room = true;
    if (is_over) {
        scripts->program.count = 0;
        client_note_limit(client, &request->call, scripts->program.budget.reached);
    } else if (scripts->program.count > 0) {
        log_answer(node, client, &answer);
        make_command(node, &command);
        node_identify(client, &command);
    } else if (has_seen_ahead(node)) {
        has_room = make_clock_command(node, &command);
    }
    if (has_room) {
        wait_for_answer(node, client, request, scripts->program.count > 0 ? &command : NULL,
                        &answer);
        if (scripts->program.count > 0)
            node_serve_behind(node, command.call);
    }
    scripts->answer_bytes += answer.size;
    if (is_over || os_now_ns(node->os) - scripts->began_ns > TURN_NS ||
        scripts->answer_bytes > TURN_ANSWER_BYTES ||
        scripts->commands.size > node->config->limits.batch_bytes ||
        node_bytes_ahead(node) > node->config->limits.uncommitted_bytes)
        scripts->turn = SCRIPTS_DONE;
    buffer_release(&answer);
    if (!has_room)
        return node_refuse(client, request, REPLY_UNAVAILABLE,
                           "a key has expired, but the disks have no room to log that",
                           &node->counters.unavailable);
    return CLIENT_PENDING;
}

void node_put_scripts_first(struct node *node)
{
    struct node_waiting *waiting = &node->waiting;
    struct node_scripts *scripts = &node->scripts;
    size_t size = scripts->commands.size;

    if (size == 0)
        return;
    assert(log_clock_ms(&node->clock, node->now_ns) == scripts->clock_ms);
    node_reserve_batch(waiting, size);
    uint8_t *first = waiting->bytes + ENTRY_HEADER_SIZE;
    memmove(first + size, first, waiting->size - ENTRY_HEADER_SIZE);
    memcpy(first, buffer_front(&scripts->commands), size);
    waiting->size += size;
    buffer_take(&scripts->commands, size);
    buffer_let_go(&scripts->commands);
    op_list_join(&scripts->ops, &waiting->ops);
}

void node_answer_script(struct node *node, const struct op_list *list, const struct op *op)
{
    struct kv_listener listener = client_listener(op->client);
    const uint8_t *bytes = op_list_asked(list, op);
    uint32_t front = load_u32(bytes);

    if (!op->noreply)
        answer_tell(bytes + front, op->asked_size - front, &listener);
    node_complete_streamed(node, op);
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
    buffer_take(&scripts->program.calls, scripts->program.calls.size);
    buffer_let_go(&scripts->program.calls);

    if (scripts->turn == SCRIPTS_WAIT)
        return;
    if (scripts->turn != SCRIPTS_MAY_RUN)
        kv_draft_end(scripts->draft);
    scripts->turn = SCRIPTS_MAY_RUN;
    scripts->some_wait = scripts->some_wait_again;
}

void node_scripts_release(struct node *node)
{
    struct node_scripts *scripts = &node->scripts;

    kv_draft_free(scripts->draft);
    scripts_free(scripts->interpreter);
    command_scratch_release(&scripts->scratch);
    command_scratch_release(&scripts->whole);
    buffer_release(&scripts->program.calls);
    buffer_release(&scripts->commands);
    op_list_release(&scripts->ops);
}
