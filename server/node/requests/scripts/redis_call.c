/* The commands inside scripts and transactions. redis.call() becomes an op, which is executed on
 * the overlay. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/client/auth/acl.h"
#include "server/client/encode.h"
#include "server/client/redis/arguments.h"
#include "server/client/redis/session.h"
#include "server/node/state.h"
#include "server/script/stored_reply.h"

#define NOTES_MAX 10 /* the most lines that redis.log() writes in a turn */
#define WORK_MARGIN 8192u
#define KEYS_A_PART 512u
/* An overlay may use as much memory as StoreBytes, and at least this much. */
#define OVERLAY_BYTES_MIN (UINT64_C(1) << 30)

/* Replies to TIME: seconds and microseconds, as bulk strings. */
static void reply_time(struct node *node, struct buffer *reply)
{
    const uint64_t us = os_wall_us(node->os);
    const uint64_t numbers[] = { us / 1000000, us % 1000000 };
    char text[32];

    stored_reply_put(reply, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .number = 2 });
    for (int i = 0; i < 2; i++) {
        int size = snprintf(text, sizeof text, "%" PRIu64, numbers[i]);
        stored_reply_put(reply, &(struct kv_reply){ .type = KV_REPLY_BYTES,
                                                    .bytes = (const uint8_t *)text,
                                                    .size = (uint32_t)size });
    }
}

uint64_t node_reply_room(const struct node *node, const struct buffer *reply)
{
    const uint64_t most = node_reply_max(node);

    return reply->size < most ? most - reply->size : 0;
}

/* Returns the limit that the script run would exceed with another write of `size` bytes and so many
 * `arguments`, or NULL. The limits are lower while nodes of an older release may be members: those
 * accept no larger record than they would write, and send no heartbeats during long work. */
static const char *why_too_much(const struct node *node, size_t size, uint32_t arguments,
                                const struct kv_cost *cost)
{
    const struct node_script_run *run = &node->scripts.run;
    const size_t all = KV_OP_HEADER_SIZE + run->writes.size + kv_argument_size(size);

    if (node->identity.feature_level < ENTRY_LEVEL_0_3 &&
        (run->argument_count + arguments + 1 > KV_OP_ARGUMENTS_MAX ||
         all > SCRIPT_SHARED_BYTES_MAX))
        return "ERR until all nodes are upgraded, a script writes at most 65536 commands, keys and "
               "values, and 32 MiB";
    if (node_stalls_older(node,
                          kv_overlay_work(node->scripts.overlay) + cost->work - run->cost.work))
        return node_too_much_for_older;
    if (all > SCRIPT_SHARED_BYTES_MAX && !node_runs_long_script(node))
        /* abort the run and restart it as a long script, which has a log entry of its own */
        return script_too_slow;
    return all > KV_OP_SIZE_MAX ? "ERR one script writes at most 256 MiB" : NULL;
}

/* Lowers the estimated growth of the run's writes to what the overlay has measured. The sum of
 * the estimates is far too high, since each op counts the pages that it may have to copy. `more`
 * is growth that the overlay does not show. */
static struct kv_cost lower_growth(const struct node *node, struct kv_cost cost, uint64_t more)
{
    const uint64_t known =
        kv_overlay_bytes(node->scripts.overlay).keys + node->scripts.run.unheld + more;

    cost.memory_bytes = known < cost.memory_bytes ? known : cost.memory_bytes;
    return cost;
}

/* The bytes that an op will cost the store but not the overlay. COPY shares pages in the
 * overlay. FLUSHDB frees the overlay's memory at once, but the store's only after the entry. */
static uint64_t unheld_by(const struct node *node, const struct kv_op *op,
                          const struct kv_cost *cost)
{
    if (!kv_op_has_flag(op, OP_FLUSHES))
        return kv_op_has_flag(op, OP_SHARES_PAGES) ? cost->memory_bytes : 0;
    const struct kv_overlay_bytes bytes = kv_overlay_bytes(node->scripts.overlay);
    return bytes.keys + bytes.pages;
}

struct kv_cost node_script_run_cost(const struct node *node)
{
    return lower_growth(node, node->scripts.run.cost,
                        kv_overlay_bytes(node->scripts.overlay).pages);
}

const char node_script_out_of_room[] =
    "OOM command not allowed: the store (StoreBytes), the log or the disk is full";

/* Whether the log, the store or the disk lacks space if the run adds a write of `size` bytes,
 * which may grow the store by `grown`. `sum` is the cost of all its writes. The overlay's pages
 * already count as part of the store. */
static bool is_full_for(const struct node *node, size_t size, uint64_t grown,
                        const struct kv_cost *sum)
{
    const struct kv_record written = {
        .type = KV_RECORD_OP,
        /* assume a forwarded request, whose record is larger since it has an identity */
        .has_identity = true,
        .value_size = (uint32_t)(node->scripts.run.writes.size + size + KV_OP_HEADER_SIZE),
    };
    const uint64_t overtaken = node_overtaken_bytes(&node->pending, sum);

    if (overtaken == 0 && node_why_no_space(node, &written, sum) == NULL)
        return false;
    struct kv_cost cost = lower_growth(node, *sum, grown);
    cost.memory_bytes += overtaken;
    return node_why_no_space(node, &written, &cost) != NULL;
}

bool node_script_run_has_room(const struct node *node)
{
    return !is_full_for(node, 0, 0, &node->scripts.run.cost);
}

bool node_may_log_literal(const struct node *node, size_t size)
{
    const struct kv_cost *sum = &node->scripts.run.cost;

    size = KV_OP_HEADER_SIZE + kv_argument_size(size);
    return why_too_much(node, size, 1, sum) == NULL && !is_full_for(node, size, 0, sum);
}

/* Appends the op to the run's writes, which will enter the log. */
static void keep_op(struct node *node, const struct kv_op *op)
{
    struct node_script_run *run = &node->scripts.run;
    size_t size = kv_argument_size(kv_op_size(op));

    buffer_must_reserve(&run->writes, size);
    encode_inner_op(op, buffer_end(&run->writes), &node->steps);
    buffer_added(&run->writes, size);
    run->count++;
    run->argument_count += op->count + 1;
    run->fixed_work += kv_op_fixed_work(op, NULL);
}

void node_log_literal(struct node *node, const uint8_t *bytes, size_t size)
{
    const struct kv_argument literal = { bytes, (uint32_t)size };
    const struct command_input input = { .value_max = node->config->limits.value_bytes };
    struct command_scratch *scratch = &node->scripts.scratch;
    struct request request = { 0 };

    op_begin(&input, scratch, KV_OP_LITERAL);
    command_add(scratch, &literal);
    const char *error = op_make(scratch, &request);
    assert(error == NULL);
    (void)error;
    keep_op(node, &request.op);
}

/* Fails one op of a script. The script goes on, and may catch the error. */
static void refuse_op(struct node *node, const struct kv_op *op, const char *error,
                      struct buffer *reply)
{
    client_note_limit(node->scripts.run.client, op, error);
    stored_reply_put_error(reply, error);
}

/* Whether the script run may make this write. If space is lacking and the write is a script's
 * first, only this op fails; otherwise the whole run ends, so a transaction is never done in part.
 * On top of unapplied writes, whose sizes are only estimates, the run is instead repeated once
 * those are applied. `sum` is the cost of all the run's writes, this one included. */
static bool may_write(struct node *node, const struct kv_op *op, const struct kv_cost *cost,
                      const struct kv_cost *sum, struct buffer *reply)
{
    const char *full = node_script_out_of_room;
    struct node_script_run *run = &node->scripts.run;
    const char *limit = why_too_much(node, kv_op_size(op), op->count, sum);

    if (limit == NULL && !is_full_for(node, kv_op_size(op), cost->memory_bytes, sum))
        return true;
    if (limit == NULL && (node->scripts.is_on_tail || node->scripts.commands.size > 0))
        run->budget.reached = node_script_needs_applied_log;
    else if (limit == NULL && run->count == 0 && run->runs_script)
        refuse_op(node, op, full, reply);
    else
        run->budget.reached = limit == NULL ? full : limit;
    return false;
}

/* -- Replies ----------------------------------------------------------------------------------- */

/* A listener that collects the reply of an op. Elements are dropped once the run has reached a
 * limit. */
struct collector {
    const struct clients *clients;
    struct script_budget *budget;
    struct buffer *reply;
    uint64_t reply_max; /* the size limit of `reply`, in bytes */
};

static void collect(void *context, const struct kv_reply *given)
{
    const struct collector *collector = context;
    struct kv_reply counted = *given, *element = &counted;

    clients_count_subscribers(collector->clients, element);
    if (collector->reply->size + element->size > collector->reply_max)
        collector->budget->reached = script_reply_too_long;
    if (script_spend(collector->budget, 1 + element->size / SCRIPT_BYTES_A_STEP))
        stored_reply_put(collector->reply, element);
}

/* -- Ops --------------------------------------------------------------------------------------- */

/* In a script, KEYS is executed as a series of SCANs. A SCAN's reply begins with two extra
 * elements: an array header and the cursor. */
#define SCAN_ELEMENTS 2

struct parts {
    int64_t cursor;
    /* counts the elements of the current SCAN's reply; negative for the array header and the cursor
     * before the keys */
    int elements;
    /* the array header of the reply to KEYS; its length is summed over all SCANs */
    struct kv_reply first;
    struct collector others;
};

static int64_t read_cursor(const struct kv_reply *element)
{
    int64_t cursor = 0;

    for (uint32_t i = 0; i < element->size; i++)
        cursor = 10 * cursor + (element->bytes[i] - '0');
    return cursor;
}

static void on_part(void *context, const struct kv_reply *element)
{
    struct parts *parts = context;
    int64_t number = parts->first.number;

    if (element->type == KV_REPLY_ERROR) { /* an error replaces the whole reply */
        parts->elements = 0;
        buffer_take(parts->others.reply, parts->others.reply->size);
    }
    if (parts->elements == -1)
        parts->cursor = read_cursor(element);
    if (parts->elements == 0) {
        parts->first = *element;
        parts->first.number += number;
    }
    if (parts->elements++ > 0)
        collect(&parts->others, element);
}

static void find_keys(struct node *node, const struct kv_op *op, const struct collector *collector)
{
    struct buffer others = { 0 };
    struct parts parts = {
        .others = { collector->clients, collector->budget, &others,
                    collector->reply_max - collector->reply->size },
    };
    const struct kv_listener listener = { on_part, &parts };
    struct kv_op part = *op;

    part.opcode = KV_OP_SCAN;
    part.numbers[1] = KEYS_A_PART;
    do {
        parts.elements = -SCAN_ELEMENTS;
        part.numbers[0] = parts.cursor;
        kv_overlay_apply(node->scripts.overlay, &part, &listener);
    } while (parts.cursor != 0 && parts.first.type == KV_REPLY_ARRAY &&
             script_look(collector->budget));
    stored_reply_put(collector->reply, &parts.first);
    buffer_must_reserve(collector->reply, others.size);
    steps_copy(&node->steps, buffer_end(collector->reply), buffer_front(&others), others.size);
    buffer_added(collector->reply, others.size);
    buffer_release(&others);
}

/* Ends a run whose overlay has grown too large. Reads and deletions fill an overlay too, and the
 * check of writes against StoreBytes does not stop them. */
static void check_overlay(struct node *node)
{
    const struct kv_overlay_bytes bytes = kv_overlay_bytes(node->scripts.overlay);
    const uint64_t all = bytes.keys + bytes.pages;

    if (all > OVERLAY_BYTES_MIN && all > node->config->limits.store_bytes)
        node->scripts.run.budget.reached =
            "ERR the script has used too many keys: the limit is StoreBytes, and at least 1 GiB";
}

/* Ends a script run whose writes would exceed the work budget of a log entry (kv/op/work.h). When
 * the writes are applied, their fixed work reduces the budget for data-dependent work, and no op
 * that has succeeded on the overlay may fail then. A margin is left for the script's reply, which
 * is logged too. */
static void check_work(struct node *node)
{
    struct node_script_run *run = &node->scripts.run;
    const uint64_t fixed = run->fixed_work + WORK_MARGIN, excess = kv_work_excess(fixed);

    if (excess == 0 || run->budget.reached != NULL)
        return;
    if (!node_runs_long_script(node))
        /* abort the run and restart it as a long script, which comes first in its log entry */
        run->budget.reached = script_too_slow;
    else if (fixed > KV_WORK_MAX || excess + kv_overlay_work(node->scripts.overlay) > KV_WORK_MAX)
        run->budget.reached = command_too_much_work;
}

static bool reads_feed(const struct kv_op *op)
{
    struct kv_argument argument;
    size_t offset = 0;

    while (kv_op_has_flag(op, OP_READS_FEED) && kv_op_next(op, &offset, &argument))
        if (kv_is_changes(&argument))
            return true;
    return false;
}

void node_script_execute(struct node *node, const struct kv_op *given, struct buffer *reply)
{
    /* a copy, since the overlay stores the hash of the key in the op */
    struct kv_op copy = *given, *op = &copy;
    struct node_script_run *run = &node->scripts.run;
    struct collector collector = { node->clients, &run->budget, reply,
                                   reply->size + node_reply_room(node, reply) };
    const struct kv_listener listener = { collect, &collector };
    struct kv_cost cost, sum = run->cost;

    if (run->budget.reached == NULL && node->scripts.is_on_tail && reads_feed(op))
        run->budget.reached = node_script_needs_applied_log;
    if (run->budget.reached != NULL)
        return;
    if (kv_op_is_write(op) && run->reads_only) {
        run->budget.reached = "ERR this program may only read";
        return;
    }
    if (kv_op_is_write(op)) {
        kv_overlay_cost(node->scripts.overlay, op, &cost);
        if (run->runs_script && run->count == 0 && (cost.memory_bytes == 0 || cost.uses_reserve))
            run->uses_reserve = true;
        kv_cost_add(&sum, op, &cost);
        sum.uses_reserve |= run->uses_reserve;
        if (!may_write(node, op, &cost, &sum, reply))
            return;
        keep_op(node, op);
        run->cost = sum;
        run->unheld += unheld_by(node, op, &cost);
    }
    if (op->opcode == KV_OP_KEYS)
        find_keys(node, op, &collector);
    else
        kv_overlay_apply(node->scripts.overlay, op, &listener);
    check_work(node);
    /* any op may take long, so check the time */
    if (script_look(&run->budget) && node_runs_long_script(node))
        check_overlay(node);
}

/* -- redis.call() ------------------------------------------------------------------------------ */

/* Whether scripts may use the command: ops of the store, and commands whose reply needs no
 * connection. */
static bool is_for_scripts(const struct command *command)
{
    return command->opcode != 0 || (command->make != NULL && command->handler != session_unwatch);
}

/* Parses a script's command into an op. Returns NULL or an error. */
static const char *make_op(struct node *node, const struct command_input *input, bool reads_only,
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

/* Handles SELECT, which holds for the rest of the script. */
static void choose_database(struct node *node, const struct command_input *input,
                            struct buffer *reply)
{
    int64_t number;
    const char *error = argument_number(&input->arguments[1], &number)
                            ? command_check_database(input, number)
                            : command_no_number;

    if (error != NULL) {
        stored_reply_put_error(reply, error);
        return;
    }
    node->scripts.run.database = (uint32_t)number;
    stored_reply_put(reply, &(struct kv_reply){ .type = KV_REPLY_OK });
}

/* Executes one redis.call() of a script. */
static void on_call(void *context, const struct kv_argument *arguments, uint32_t count,
                    struct script_flags flags, struct buffer *reply)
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
        .random = (unix_ms << 20) + ++node->scripts.command_count,
        .database = node->scripts.run.database,
        .level = node->identity.feature_level,
        .acl = node->scripts.run.acl,
    };

    const bool is_time = argument_is(&arguments[0], "time") && count == 1;
    const bool is_select = argument_is(&arguments[0], "select") && count == 2;
    const char *error = is_time || is_select ? acl_check_command(command_find(&arguments[0]),
                                                                 &input, &node->scripts.scratch)
                                             : make_op(node, &input, flags.reads_only, &request);

    node->scripts.run.uses_reserve |= flags.allows_oom;
    if (error != NULL && strncmp(error, "NOPERM ", 7) == 0)
        acl_log_add_script(node->scripts.run.client, input.acl, acl_denial_reason(error),
                           &node->scripts.scratch.denied);
    if (error != NULL) {
        client_note_refused(node->scripts.run.client, arguments, count, error);
        stored_reply_put_error(reply, error);
    } else if (is_time) {
        reply_time(node, reply);
    } else if (is_select) {
        choose_database(node, &input, reply);
    } else {
        node_script_execute(node, &request.op, reply);
    }
}

static void on_note(void *context, const char *text, size_t size)
{
    struct node *node = context;
    char whole[LOGGER_QUOTE_MAX], quoted[LOGGER_QUOTE_MAX];

    if (node->scripts.notes++ >= NOTES_MAX) /* the count of redis.log() lines restarts each turn */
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
