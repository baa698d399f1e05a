/* The calls of scripts and transactions. redis.call() becomes a call to the store, which is carried
 * out on the draft. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/client/auth/acl.h"
#include "server/client/redis/arguments.h"
#include "server/client/redis/session.h"
#include "server/node/state.h"
#include "server/script/answer.h"

#define NOTES_MAX 10 /* lines of redis.log() in a turn */
#define KEYS_A_PART 512u
/* A draft may take as much memory as the store, and this much in any case. */
#define DRAFT_BYTES_MIN (UINT64_C(1) << 30)

/* Answers TIME: seconds and microseconds, as bulk strings. */
static void tell_time(struct node *node, struct buffer *answer)
{
    const uint64_t us = os_wall_us(node->os);
    const uint64_t numbers[] = { us / 1000000, us % 1000000 };
    char text[32];

    answer_put(answer, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .number = 2 });
    for (int i = 0; i < 2; i++) {
        int size = snprintf(text, sizeof text, "%" PRIu64, numbers[i]);
        answer_put(answer, &(struct kv_reply){ .type = KV_REPLY_BYTES,
                                               .bytes = (const uint8_t *)text,
                                               .size = (uint32_t)size });
    }
}

uint64_t node_answer_room(const struct node *node, const struct buffer *answer)
{
    const uint64_t most = node_reply_max(node);

    return answer->size < most ? most - answer->size : 0;
}

/* Returns the limit that the program would exceed with `size` more bytes of writes that have so many
 * arguments, or NULL. Older nodes read no more than they would write, and do not breathe. */
static const char *why_too_much(const struct node *node, size_t size, uint32_t arguments,
                                const struct kv_cost *cost)
{
    const struct node_program *program = &node->scripts.program;
    const size_t all = KV_OP_HEADER_SIZE + program->calls.size + kv_argument_size(size);

    if (node->identity.feature_level < ENTRY_LEVEL_0_3 &&
        (program->argument_count + arguments + 1 > KV_OP_ARGUMENTS_MAX ||
         all > SCRIPT_SHARED_BYTES_MAX))
        return "ERR until all nodes are upgraded, a script writes at most 65536 commands, keys and "
               "values, and 32 MiB";
    if (node_stalls_older(node,
                          kv_overlay_work(node->scripts.overlay) + cost->work - program->cost.work))
        return node_too_much_for_older;
    if (all > SCRIPT_SHARED_BYTES_MAX && !node_runs_long_script(node))
        return script_too_slow; /* it needs an entry of its own */
    return all > KV_OP_SIZE_MAX ? "ERR one script writes at most 256 MiB" : NULL;
}

/* The sum of the bounds of many calls is far too high: each counts the pages that it may have to
 * copy. The draft knows better, except for what it does not hold. `more`: bytes that it lacks. */
static struct kv_cost lower_growth(const struct node *node, struct kv_cost cost, uint64_t more)
{
    const uint64_t known =
        kv_overlay_bytes(node->scripts.overlay).keys + node->scripts.program.unheld + more;

    cost.grown = known < cost.grown ? known : cost.grown;
    return cost;
}

/* What the next call will cost the store, but not the draft. COPY shares pages. And the draft frees at
 * once what it clears, but the store only after the entry. */
static uint64_t unheld_by(const struct node *node, const struct kv_op *op,
                          const struct kv_cost *cost)
{
    if (op->opcode != KV_OP_FLUSHDB)
        return op->opcode == KV_OP_COPY ? cost->grown : 0;
    const struct kv_overlay_bytes bytes = kv_overlay_bytes(node->scripts.overlay);
    return bytes.keys + bytes.pages;
}

struct kv_cost node_program_cost(const struct node *node)
{
    return lower_growth(node, node->scripts.program.cost,
                        kv_overlay_bytes(node->scripts.overlay).pages);
}

const char node_script_out_of_room[] =
    "OOM command not allowed: the store (StoreBytes), the log or the disk is full";

/* Whether the log, the store or the disk has no room if the program writes a call of `size` more
 * bytes, which may grow the store by `grown`. `sum`: of all its writes. The draft's pages count in the
 * store already. */
static bool is_full_for(const struct node *node, size_t size, uint64_t grown,
                        const struct kv_cost *sum)
{
    const struct kv_record written = {
        .type = KV_RECORD_OP,
        .has_identity = true, /* if it was forwarded */
        .value_size = (uint32_t)(node->scripts.program.calls.size + size + KV_OP_HEADER_SIZE),
    };
    const uint64_t overtaken = node_overtaken_bytes(&node->waiting, sum);

    if (overtaken == 0 && node_why_no_space(node, &written, sum) == NULL)
        return false;
    struct kv_cost cost = lower_growth(node, *sum, grown);
    cost.grown += overtaken;
    return node_why_no_space(node, &written, &cost) != NULL;
}

bool node_program_has_room(const struct node *node)
{
    return !is_full_for(node, 0, 0, &node->scripts.program.cost);
}

bool node_may_log_saying(const struct node *node, size_t size)
{
    const struct kv_cost *sum = &node->scripts.program.cost;

    size = KV_OP_HEADER_SIZE + kv_argument_size(size);
    return why_too_much(node, size, 1, sum) == NULL && !is_full_for(node, size, 0, sum);
}

/* Adds the call to those that enter the log. */
static void keep_call(struct node_program *program, const struct kv_op *op)
{
    size_t size = kv_argument_size(kv_op_size(op));

    buffer_must_reserve(&program->calls, size);
    kv_op_encode_argument(op, buffer_end(&program->calls));
    buffer_added(&program->calls, size);
    program->count++;
    program->argument_count += op->count + 1;
}

void node_log_saying(struct node *node, const uint8_t *bytes, size_t size)
{
    const struct kv_argument said = { bytes, (uint32_t)size };
    const struct command_input input = { .value_max = node->config->limits.value_bytes };
    struct command_scratch *scratch = &node->scripts.scratch;
    struct request request = { 0 };

    op_begin(&input, scratch, KV_OP_LITERAL);
    command_add(scratch, &said);
    const char *error = op_make(scratch, &request);
    assert(error == NULL);
    (void)error;
    keep_call(&node->scripts.program, &request.op);
}

/* The program goes on, and may hide the error. */
static void refuse_call(struct node *node, const struct kv_op *op, const char *error,
                        struct buffer *answer)
{
    client_note_limit(node->scripts.program.client, op, error);
    answer_put_error(answer, error);
}

/* Whether the program may make this write. If there is no room, and a script that has written
 * nothing yet makes the call, only this call fails; otherwise the program ends. So a transaction is
 * not done in part. `sum` is the cost of all its writes, this one included. */
static bool may_write(struct node *node, const struct kv_op *op, const struct kv_cost *cost,
                      const struct kv_cost *sum, struct buffer *answer)
{
    const char *full = node_script_out_of_room;
    struct node_program *program = &node->scripts.program;
    const char *limit = why_too_much(node, kv_op_size(op), op->count, sum);

    if (limit == NULL && !is_full_for(node, kv_op_size(op), cost->grown, sum))
        return true;
    if (limit == NULL && program->count == 0 && program->runs_script)
        refuse_call(node, op, full, answer);
    else
        program->budget.reached = limit == NULL ? full : limit;
    return false;
}

/* -- Answers ----------------------------------------------------------------------------------- */

/* Receives the answer of a call. Pieces after the program has reached a limit are dropped. */
struct hearing {
    const struct clients *clients;
    struct script_budget *budget;
    struct buffer *answer;
    uint64_t reply_max; /* bytes */
};

static void hear(void *context, const struct kv_reply *told)
{
    const struct hearing *hearing = context;
    struct kv_reply counted = *told, *piece = &counted;

    clients_count_subscribers(hearing->clients, piece);
    if (hearing->answer->size + piece->size > hearing->reply_max)
        hearing->budget->reached = script_answer_too_long;
    if (script_spend(hearing->budget, 1 + piece->size / SCRIPT_BYTES_A_STEP))
        answer_put(hearing->answer, piece);
}

/* -- Calls ------------------------------------------------------------------------------------- */

/* KEYS is carried out as a scan. The answer to a scan begins with two additional pieces: an array
 * and the cursor. */
#define SCAN_PIECES 2

struct parts {
    int64_t cursor;
    int pieces;            /* pieces of this part so far, from -SCAN_PIECES on */
    struct kv_reply first; /* the first piece; its number is the sum over all parts */
    struct hearing others;
};

static int64_t read_cursor(const struct kv_reply *piece)
{
    int64_t cursor = 0;

    for (uint32_t i = 0; i < piece->size; i++)
        cursor = 10 * cursor + (piece->bytes[i] - '0');
    return cursor;
}

static void on_part(void *context, const struct kv_reply *piece)
{
    struct parts *parts = context;
    int64_t number = parts->first.number;

    if (piece->type == KV_REPLY_ERROR) { /* an error is the whole answer */
        parts->pieces = 0;
        buffer_take(parts->others.answer, parts->others.answer->size);
    }
    if (parts->pieces == -1)
        parts->cursor = read_cursor(piece);
    if (parts->pieces == 0) {
        parts->first = *piece;
        parts->first.number += number;
    }
    if (parts->pieces++ > 0)
        hear(&parts->others, piece);
}

static void find_keys(struct node *node, const struct kv_op *op, const struct hearing *hearing)
{
    struct buffer others = { 0 };
    struct parts parts = {
        .others = { hearing->clients, hearing->budget, &others,
                    hearing->reply_max - hearing->answer->size },
    };
    const struct kv_listener listener = { on_part, &parts };
    struct kv_op part = *op;

    part.opcode = KV_OP_SCAN;
    part.numbers[1] = KEYS_A_PART;
    do {
        parts.pieces = -SCAN_PIECES;
        part.numbers[0] = parts.cursor;
        kv_overlay_apply(node->scripts.overlay, &part, &listener);
    } while (parts.cursor != 0 && parts.first.type == KV_REPLY_ARRAY &&
             script_look(hearing->budget));
    answer_put(hearing->answer, &parts.first);
    buffer_must_reserve(hearing->answer, others.size);
    steps_copy(&node->steps, buffer_end(hearing->answer), buffer_front(&others), others.size);
    buffer_added(hearing->answer, others.size);
    buffer_release(&others);
}

/* Reads and deletions fill a draft too, and StoreBytes does not stop them. */
static void check_draft(struct node *node)
{
    const struct kv_overlay_bytes bytes = kv_overlay_bytes(node->scripts.overlay);
    const uint64_t all = bytes.keys + bytes.pages;

    if (all > DRAFT_BYTES_MIN && all > node->config->limits.store_bytes)
        node->scripts.program.budget.reached =
            "ERR the script has used too many keys: the limit is StoreBytes, and at least 1 GiB";
}

void node_carry_out(struct node *node, const struct kv_op *op, struct buffer *answer)
{
    struct node_program *program = &node->scripts.program;
    struct hearing hearing = { node->clients, &program->budget, answer,
                               answer->size + node_answer_room(node, answer) };
    const struct kv_listener listener = { hear, &hearing };
    struct kv_cost cost, sum = program->cost;

    if (program->budget.reached != NULL)
        return;
    if (kv_op_is_write(op) && program->reads_only) {
        program->budget.reached = "ERR this program may only read";
        return;
    }
    if (kv_op_is_write(op)) {
        kv_overlay_cost(node->scripts.overlay, op, &cost);
        if (program->runs_script && program->count == 0 && (cost.grown == 0 || cost.uses_reserve))
            program->uses_reserve = true;
        kv_cost_add(&sum, op, &cost);
        sum.uses_reserve |= program->uses_reserve;
        if (!may_write(node, op, &cost, &sum, answer))
            return;
        keep_call(program, op);
        program->cost = sum;
        program->unheld += unheld_by(node, op, &cost);
    }
    if (op->opcode == KV_OP_KEYS)
        find_keys(node, op, &hearing);
    else
        kv_overlay_apply(node->scripts.overlay, op, &listener);
    if (script_look(&program->budget) && node_runs_long_script(node)) /* any call may take long */
        check_draft(node);
}

/* -- redis.call() ------------------------------------------------------------------------------ */

/* Whether scripts may use the command: calls to the store, and commands with an answer that needs
 * no connection. */
static bool is_for_scripts(const struct command *command)
{
    return command->opcode != 0 || (command->make != NULL && command->answer != session_unwatch);
}

/* Makes the call to the store for a command of a script. Returns NULL or an error. */
static const char *make_call(struct node *node, const struct command_input *input, bool reads_only,
                             struct request *request)
{
    static const char not_allowed[] = "ERR This Redis command is not allowed from script";
    struct command_scratch *scratch = &node->scripts.scratch;
    const struct command *command = command_find(&input->arguments[0]);

    if (command == NULL)
        return "ERR Unknown Redis command called from script";
    if (!command_takes(command_words(command, scratch)->arity, input->count))
        return "ERR Wrong number of args calling Redis command from script";
    if (!is_for_scripts(command) || (command->flags & COMMAND_NO_MULTI) != 0)
        return not_allowed;
    const char *error = command_check(command, input, scratch);
    if (error == NULL)
        error = command_make(command, input, scratch, request);
    if (error != NULL)
        return error;
    if (request->type != REQUEST_OP)
        return not_allowed;
    if (reads_only && kv_op_is_write(&request->op))
        return "ERR Write commands are not allowed from read-only scripts.";
    return NULL;
}

/* SELECT: for the rest of the script. */
static void choose_database(struct node *node, const struct command_input *input,
                            struct buffer *answer)
{
    int64_t number;
    const char *error = argument_number(&input->arguments[1], &number)
                            ? command_check_database(input, number)
                            : command_no_number;

    if (error != NULL) {
        answer_put_error(answer, error);
        return;
    }
    node->scripts.program.database = (uint32_t)number;
    answer_put(answer, &(struct kv_reply){ .type = KV_REPLY_OK });
}

/* redis.call() */
static void on_call(void *context, const struct kv_argument *arguments, uint32_t count,
                    struct script_flags flags, struct buffer *answer)
{
    struct node *node = context;
    struct request request = { 0 };
    const int64_t unix_ms = (int64_t)os_wall_ms(node->os);
    const struct command_input input = {
        .arguments = arguments,
        .count = count,
        .key_max = node->config->limits.key_bytes,
        .value_max = node->config->limits.value_bytes,
        .unix_ms = unix_ms,
        .random = (unix_ms << 20) + ++node->scripts.requests,
        .database = node->scripts.program.database,
        .level = node->identity.feature_level,
        .rights = node->scripts.program.rights,
    };

    const bool is_time = argument_is(&arguments[0], "time") && count == 1;
    const bool is_select = argument_is(&arguments[0], "select") && count == 2;
    const char *error = is_time || is_select ? acl_check_command(command_find(&arguments[0]),
                                                                 &input, &node->scripts.scratch)
                                             : make_call(node, &input, flags.reads_only, &request);

    node->scripts.program.uses_reserve |= flags.allows_oom;
    if (error != NULL && strncmp(error, "NOPERM ", 7) == 0)
        acl_log_add_script(node->scripts.program.client, input.rights, acl_denial_reason(error),
                           &node->scripts.scratch.denied);
    if (error != NULL) {
        client_note_refused(node->scripts.program.client, arguments, count, error);
        answer_put_error(answer, error);
    } else if (is_time) {
        tell_time(node, answer);
    } else if (is_select) {
        choose_database(node, &input, answer);
    } else {
        node_carry_out(node, &request.op, answer);
    }
}

static void on_note(void *context, const char *text, size_t size)
{
    struct node *node = context;
    char whole[LOGGER_QUOTE_MAX], quoted[LOGGER_QUOTE_MAX];

    if (node->scripts.notes++ >= NOTES_MAX) /* in this turn */
        return;
    snprintf(whole, sizeof whole, "%.*s", size < sizeof whole ? (int)size : LOGGER_QUOTE_MAX - 1,
             text);
    logger_write(&node->logger, LOGGER_INFO, "a script has written to the log", "text=%s",
                 logger_quote(whole, quoted));
}

static void on_breath(void *context)
{
    node_breathe(context);
}

const struct script_host node_script_host = { .op = on_call,
                                              .note = on_note,
                                              .breathe = on_breath };
