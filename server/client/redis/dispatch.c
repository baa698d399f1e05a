/* From a RESP request to its command: splits it into arguments, looks the command up, checks what
 * the connection may do now, and then queues it after MULTI, runs it here or passes it to the node. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/frozen.h"
#include "server/client/redis/arguments.h"
#include "server/client/redis/commands/pubsub.h"
#include "server/client/redis/state.h"

/* Ends the process if out of memory, as everywhere: the request must get a reply. */
static void *grow(void *memory, size_t size)
{
    memory = realloc(memory, size);
    if (memory == NULL)
        abort();
    return memory;
}

/* Splits a request into arguments. A line of words is copied first, since unquoting changes it.
 * Returns the number of arguments. */
static uint32_t cut(struct client *client, const uint8_t *bytes, const struct resp_parsed *parsed)
{
    struct session_memory *memory = &client->clients->redis->memory;
    struct steps *steps = &client->clients->owner.steps;
    uint32_t most = resp_count(&client->session->progress, parsed);

    if (most > memory->argument_capacity) {
        memory->argument_capacity = most + most / 4;
        memory->arguments =
            grow(memory->arguments, memory->argument_capacity * sizeof *memory->arguments);
    }
    if (bytes[0] == '*')
        return resp_arguments((uint8_t *)(uintptr_t)bytes, parsed, memory->arguments, steps);
    if (memory->line == NULL)
        memory->line = grow(NULL, RESP_LINE_SIZE_MAX);
    memcpy(memory->line, bytes, parsed->used);
    return resp_arguments(memory->line, parsed, memory->arguments, steps);
}

/* Replies with an error after which the start of the next request is unknown, and ends the
 * connection. */
static enum step end_with_error(struct client *client, const char *text)
{
    if (!input_may_reply(client))
        return STEP_WAITS;
    client->clients->stats.malformed++;
    session_reply_error(client, text);
    client_end(client);
    return STEP_ENDS;
}

/* Keeps what ACL LOG shows, if the user had no right to it. */
static void note_denied(struct client *client, const char *error)
{
    const struct command_scratch *scratch = &client->clients->redis->memory.scratch;

    if (strncmp(error, "NOPERM ", 7) == 0)
        acl_log_add(client, acl_denial_reason(error), &scratch->denied, NULL);
}

static enum step refuse(struct client *client, const char *error)
{
    if (!input_may_reply(client))
        return STEP_WAITS;
    note_denied(client, error);
    client->clients->stats.malformed++;
    client->session->is_aborted = client->session->is_in_multi;
    session_reply_error(client, error);
    return STEP_DONE;
}

/* Any error in EXEC ends the transaction. */
static enum step refuse_exec(struct client *client, const char *error)
{
    char text[512];

    if (!input_may_reply(client))
        return STEP_WAITS;
    note_denied(client, error);
    client->clients->stats.malformed++;
    session_end_multi(client->session);
    snprintf(text, sizeof text, "EXECABORT Transaction discarded because of: %s",
             strncmp(error, "ERR ", 4) == 0 ? error + 4 : error);
    session_reply_error(client, text);
    return STEP_DONE;
}

/* Refuses a SELECT. Whatever the reason, the client will assume that it is in that database, so
 * later commands are refused too, unless it has selected the one it is in, as libraries do. */
static enum step refuse_select(struct client *client, const struct command_input *input,
                               const char *error)
{
    int64_t database;

    if (!input_may_reply(client))
        return STEP_WAITS;
    client->session->select_failed = input->count != 2 ||
                                     !argument_number(&input->arguments[1], &database) ||
                                     database != input->database;
    return refuse(client, error);
}

/* Returns an error if the command is not allowed in the present state of the connection; otherwise
 * NULL. */
static const char *why_not_here(const struct client *client, const struct command *command,
                                struct command_scratch *scratch)
{
    const struct session *session = client->session;
    /* Allow MULTI: if it were refused, commands after a queued SELECT 0 would run outside the
     * transaction. */
    bool is_harmless = (command->flags & COMMAND_NO_AUTH) != 0 ||
                       command->handler == session_select || command->handler == session_multi ||
                       command->handler == session_discard;

    if (session_is_subscriber(session) && session->version == RESP_2 &&
        (command->flags & COMMAND_SUBSCRIBER) == 0) {
        snprintf(scratch->error, sizeof scratch->error,
                 "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / "
                 "RESET are allowed in this context",
                 command->name);
        return scratch->error;
    }
    if (session_is_subscriber(session) && (command->flags & COMMAND_SUBSCRIBER) != 0)
        return NULL; /* it must be able to unsubscribe before it can SELECT */
    if (session->select_failed && !is_harmless)
        return "ERR the database that this connection has chosen was refused: SELECT 0 first";
    return NULL;
}

/* Handles a command between MULTI and EXEC. If its arguments are wrong, EXEC replies with the
 * error in the command's place. */
static enum step collect(struct client *client, const struct command *command,
                         struct command_input *input)
{
    struct command_scratch *scratch = &client->clients->redis->memory.scratch;
    struct request request = { 0 };

    if (!input_may_reply(client))
        return STEP_WAITS;
    if ((command->flags & COMMAND_NO_MULTI) != 0)
        return refuse(client, "ERR Command not allowed inside a transaction");
    const char *error = session_check_subcommand(command, input, scratch);
    if (error == NULL && command->handler == session_select) /* else later commands would run */
        error =
            session_try_database(client, &input->arguments[1], &client->session->queued_database);
    if (error != NULL)
        return refuse(client, error);
    if (session_handles(command, input) && command->make == NULL) {
        session_queue_own(client, input);
        return STEP_DONE;
    }
    error = command_make(command, input, scratch, &request);
    if (error == command_too_much_work || (error != NULL && strncmp(error, "NOPERM ", 7) == 0))
        return refuse(client, error);
    if (error != NULL) {
        client_note_refused(client, input->arguments, input->count, error);
        session_make_error(input, scratch, error, &request);
    }
    session_queue(client, &request);
    return STEP_DONE;
}

/* Whether the command needs a feature level that the cluster is about to have. */
static bool comes_too_early(const struct clients *clients, const struct command *command,
                            const struct command_input *input)
{
    int64_t database;

    if (clients->level_soon <= clients->level || clients->is_stopped)
        return false;
    bool selects = command->handler == session_select && input->count == 2 &&
                   argument_number(&input->arguments[1], &database) && database > 0 &&
                   database < KV_DATABASES;
    uint32_t level = selects ? ENTRY_LEVEL_DATABASES : kv_opcode_level((uint32_t)command->opcode);
    return level > clients->level && level <= clients->level_soon;
}

static enum step execute(struct client *client, const struct command *command,
                         struct command_input *input)
{
    struct command_scratch *scratch = &client->clients->redis->memory.scratch;
    struct request request = { 0 };

    if (client->session->is_in_multi && (command->flags & COMMAND_AT_ONCE) == 0)
        return collect(client, command, input);
    if (session_handles(command, input))
        return session_run_handler(client, command, input);
    scratch->wait_ms = -1;
    const char *error = command_make(command, input, scratch, &request);
    if (error != NULL)
        return refuse(client, error);
    request.noreply = session_is_silent(client->session);
    if (scratch->wait_ms >= 0) {
        request.type = REQUEST_WAIT;
        request.wait_ms = (uint64_t)scratch->wait_ms;
    }
    if (client->frozen != NULL && request.type == REQUEST_OP)
        request.is_frozen = kv_frozen_covers(client->frozen, &request.op) && !request.freezes;
    return input_offer(client, &request);
}

/* Tries the last command first, since most connections repeat it. */
static const struct command *find_command(const struct session *session,
                                          const struct kv_argument *name)
{
    return session->last != NULL && argument_is(name, session->last->name) ? session->last
                                                                           : command_find(name);
}

static enum step take(struct client *client, const uint8_t *bytes, const struct resp_parsed *parsed)
{
    struct clients *clients = client->clients;
    struct session_memory *memory = &clients->redis->memory;
    uint32_t count = cut(client, bytes, parsed);
    struct command_input input = {
        .arguments = memory->arguments,
        .count = count,
        .key_max = clients->limits.key_bytes,
        .value_max = clients->limits.value_bytes,
        .unix_ms = clients->unix_ms,
        .random = (clients->unix_ms << 20) + (int64_t)++memory->requests,
        .database = client->session->is_in_multi ? client->session->queued_database
                                                 : client->session->database,
        .level = clients->level,
        .acl = client->acl,
        .steps = &clients->owner.steps,
    };

    if (count == 0)
        return end_with_error(client, "ERR Protocol error: unbalanced quotes in request");
    client->session->input = &input;
    const struct command *command = find_command(client->session, &memory->arguments[0]);
    if (command != NULL) {
        client->session->last = command;
        client->session->last_ns = clients->now_ns;
    }
    if (client->is_trusted && command != NULL && comes_too_early(clients, command, &input))
        return STEP_HELD;
    const char *error = command == NULL ? command_unknown(&input, &memory->scratch)
                                        : command_check(command, &input, &memory->scratch);
    if (!client->is_trusted && (command == NULL || (command->flags & COMMAND_NO_AUTH) == 0))
        error = "NOAUTH Authentication required.";
    if (error == NULL)
        error = why_not_here(client, command, &memory->scratch);
    if (error == NULL)
        return execute(client, command, &input);
    if (command != NULL && command->handler == session_watch)
        client->session->is_watch_refused |= input_may_reply(client);
    if (command != NULL && command->handler == session_select)
        return refuse_select(client, &input, error);
    bool is_exec = command != NULL && command->handler == session_exec;
    return is_exec ? refuse_exec(client, error) : refuse(client, error);
}

/* Refuses a request of which only the front has come. It has the same effects as any refusal of its
 * command. */
__attribute__((cold)) static enum step refuse_large(struct client *client, const uint8_t *bytes,
                                                    const struct resp_limits *limits,
                                                    const struct resp_parsed *parsed)
{
    struct session *session = client->session;
    const struct command *command = NULL;
    struct kv_argument name;
    char text[RESP_TEXT_MAX];
    const char *error = text;

    if (!input_may_reply(client))
        return STEP_WAITS;
    if (parsed->status == RESP_TOO_LONG)
        snprintf(text, sizeof text, "ERR a value has at most %" PRIu32 " bytes here (ValueBytes)",
                 limits->argument);
    else if (limits->request < KV_OP_SIZE_MAX)
        snprintf(text, sizeof text,
                 "ERR a command has at most %zu bytes here (ClientMemoryBytes): split it",
                 limits->request);
    else
        error = command_too_large;
    if (resp_name(bytes, &session->progress, &name)) {
        session_note_limit(client, &name, error);
        command = command_find(&name);
    }
    session->rest = parsed->rest;
    session->is_watch_refused |= command != NULL && command->handler == session_watch;
    session->select_failed |= command != NULL && command->handler == session_select;
    bool is_exec = command != NULL && command->handler == session_exec;
    return is_exec ? refuse_exec(client, error) : refuse(client, error);
}

enum step session_parse(struct client *client, const uint8_t *bytes, size_t size, size_t *used)
{
    const struct resp_limits limits = {
        .argument = client->clients->limits.value_bytes,
        .request = client->clients->request_max,
        .is_unauthenticated = !client->is_trusted,
    };
    struct resp_parsed parsed;
    struct kv_argument name;
    enum step step = STEP_DONE;

    retries_on_parse(client);
    if (resp_has_rest(&client->session->rest))
        resp_skip(bytes, size, &client->session->rest, &parsed);
    else
        resp_parse(bytes, size, &limits, &client->session->progress, &parsed);
    switch (parsed.status) {
    case RESP_NEED_MORE:
        client->input_need = parsed.need;
        client->session->whole = parsed.whole;
        return STEP_NEEDS;
    case RESP_SKIPPED:
        break;
    case RESP_REQUEST:
        step = take(client, bytes, &parsed);
        client->session->input = NULL;
        break;
    case RESP_TOO_LONG:
    case RESP_TOO_LARGE:
        step = refuse_large(client, bytes, &limits, &parsed);
        break;
    case RESP_FATAL:
        if (resp_name(bytes, &client->session->progress, &name))
            session_note_limit(client, &name, parsed.text);
        step = end_with_error(client, parsed.text);
        break;
    }
    if (step == STEP_DONE || step == STEP_ENDS) {
        *used = parsed.used;
        client->session->progress = (struct resp_progress){ 0 };
        client->session->skips -= client->session->skips > 0 && parsed.status != RESP_SKIPPED;
    }
    return step;
}
