/* Commands about the connection or the server, which need no store. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/client/frozen.h"
#include "server/client/redis/commands/pubsub.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/commands/sentinel.h"
#include "server/client/redis/state.h"

/* Limit for subcommands: some compare each argument with all connections, settings or commands. */
#define ARGUMENTS_MAX 1000

static enum step refuse(struct client *client, const char *error)
{
    session_reply_error(client, error);
    return STEP_DONE;
}

static enum step reply_ok(struct client *client)
{
    session_reply(client, KV_REPLY_OK);
    return STEP_DONE;
}

/* "ERR <text> '<argument>'<end>" */
static const char *explain_argument(struct command_scratch *scratch, const char *text,
                                    const struct kv_argument *argument, const char *end)
{
    snprintf(scratch->error, sizeof scratch->error, "ERR %s '%.*s'%s", text,
             argument->size > 128 ? 128 : (int)argument->size, (const char *)argument->bytes, end);
    return scratch->error;
}

static enum step refuse_argument(struct client *client, const char *text,
                                 const struct kv_argument *argument, const char *end)
{
    struct command_scratch *scratch = &client->clients->redis->memory.scratch;

    return refuse(client, explain_argument(scratch, text, argument, end));
}

static const char *explain_unknown(const struct command_input *input,
                                   struct command_scratch *scratch)
{
    char end[64];

    snprintf(end, sizeof end, ". Try %s HELP.", command_find(ARGUMENT(0))->name);
    for (char *at = end + strlen(". Try "); *at != ' '; at++)
        *at = (char)(*at & ~0x20);
    return explain_argument(scratch, "unknown subcommand", ARGUMENT(input->count > 1 ? 1 : 0), end);
}

enum step session_refuse_subcommand(struct client *client, const struct command_input *input)
{
    if (!argument_is(ARGUMENT(input->count > 1 ? 1 : 0), "help"))
        return refuse(client, explain_unknown(input, &client->clients->redis->memory.scratch));
    if (input->count > 2) {
        char name[64];
        int size = snprintf(name, sizeof name, "%s|help", command_find(ARGUMENT(0))->name);
        const struct kv_argument word = { (const uint8_t *)name, (uint32_t)size };
        return refuse_argument(client, "wrong number of arguments for", &word, " command");
    }
    session_reply_array(client, 1);
    session_reply_status(client, command_find(ARGUMENT(0))->summary);
    return STEP_DONE;
}

static const struct subcommand *find_subcommand(const struct command *command,
                                                const struct command_input *input)
{
    const struct subcommand *at = command->subcommands;

    while (at->name != NULL && !argument_is(ARGUMENT(1), at->name))
        at++;
    return at;
}

const char *session_check_subcommand(const struct command *command,
                                     const struct command_input *input,
                                     struct command_scratch *scratch)
{
    char name[64];

    if (command->subcommands == NULL || input->count < 2 || argument_is(ARGUMENT(1), "help"))
        return NULL;
    const struct subcommand *found = find_subcommand(command, input);
    if (found->name == NULL && command->opcode != 0)
        return NULL; /* `make` knows the subcommand or refuses it */
    if (found->name == NULL)
        return explain_unknown(input, scratch);
    if (input->count > ARGUMENTS_MAX)
        return "ERR too many arguments at once";
    if (command_takes(found->arity, input->count))
        return NULL;
    int size = snprintf(name, sizeof name, "%s|%s", command->name, found->name);
    const struct kv_argument word = { (const uint8_t *)name, (uint32_t)size };
    return explain_argument(scratch, "wrong number of arguments for", &word, " command");
}

bool session_handles(const struct command *command, const struct command_input *input)
{
    if (command->opcode == 0)
        return true;
    return command->subcommands != NULL &&
           (argument_is(ARGUMENT(1), "help") || find_subcommand(command, input)->name != NULL);
}

enum step session_run_subcommand(struct client *client, const struct command_input *input)
{
    const struct command *command = command_find(ARGUMENT(0));
    const char *error =
        session_check_subcommand(command, input, &client->clients->redis->memory.scratch);

    if (error != NULL)
        return refuse(client, error);
    const struct subcommand *found = find_subcommand(command, input);
    return found->name != NULL ? found->run(client, input)
                               : session_refuse_subcommand(client, input);
}

/* -- The connection ---------------------------------------------------------------------------- */

enum step session_ping(struct client *client, const struct command_input *input)
{
    if (input->count > 2)
        return refuse(client, "ERR wrong number of arguments for 'ping' command");
    if (retries_refuse_ping(client))
        return STEP_DONE;
    bool is_subscriber =
        session_is_subscriber(client->session); /* in RESP 2, a subscriber gets only arrays */
    if (is_subscriber && client->session->version == RESP_2) {
        session_reply_array(client, 2);
        session_reply_text(client, "pong");
    }
    if (input->count == 2)
        session_reply_bytes(client, ARGUMENT(1)->bytes, ARGUMENT(1)->size);
    else if (is_subscriber && client->session->version == RESP_2)
        session_reply_text(client, "");
    else
        session_reply_status(client, "PONG");
    return STEP_DONE;
}

enum step session_echo(struct client *client, const struct command_input *input)
{
    session_reply_bytes(client, ARGUMENT(1)->bytes, ARGUMENT(1)->size);
    return STEP_DONE;
}

static void make_literal(const struct command_input *input, struct command_scratch *scratch,
                         const struct kv_argument *bytes, uint16_t option, struct request *request)
{
    op_begin(input, scratch, KV_OP_LITERAL);
    command_add(scratch, bytes);
    scratch->op.options = option;
    (void)op_make(scratch, request);
}

void session_make_error(const struct command_input *input, struct command_scratch *scratch,
                        const char *error, struct request *request)
{
    const struct kv_argument bytes = { (const uint8_t *)error, (uint32_t)strlen(error) };

    make_literal(input, scratch, &bytes, LITERAL_ERROR, request);
}

const char *session_make_constant(const struct command *command, const struct command_input *input,
                                  struct command_scratch *scratch, struct request *request)
{
    static const struct kv_argument pong = { (const uint8_t *)"PONG", 4 };
    static const struct kv_argument ok = { (const uint8_t *)"OK", 2 };
    if (command->handler == session_ping && input->count > 2)
        return "ERR wrong number of arguments for 'ping' command";
    if (command->handler == session_unwatch)
        make_literal(input, scratch, &ok, LITERAL_STATUS, request);
    else if (input->count == 2)
        make_literal(input, scratch, ARGUMENT(1), 0, request);
    else
        make_literal(input, scratch, &pong, LITERAL_STATUS, request);
    return NULL;
}

const char session_bad_name[] =
    "ERR Client names cannot contain spaces, newlines or special characters.";

bool session_keep_name(char *name, const struct kv_argument *argument)
{
    if (argument->size > SESSION_NAME_MAX)
        return false;
    for (uint32_t i = 0; i < argument->size; i++)
        if (argument->bytes[i] <= ' ' || argument->bytes[i] > '~')
            return false;
    memcpy(name, argument->bytes, argument->size);
    name[argument->size] = '\0';
    return true;
}

/* Checks a password. Returns NULL or an error. */
static const char *authenticate(struct client *client, const struct kv_argument *user,
                                const struct kv_argument *password)
{
    static const char *const errors[] = {
        [PASSWORD_RIGHT] = NULL,
        [PASSWORD_WRONG] = "WRONGPASS invalid username-password pair or user is disabled.",
        [PASSWORD_UNREAD] = "TRYAGAIN " PASSWORD_UNREAD_TEXT,
    };

    const enum password_verdict verdict = client_authenticate(client, user, password);
    if (verdict == PASSWORD_UNREAD)
        retries_on_tryagain(client);
    return errors[verdict];
}

/* AUTH [user] password */
enum step session_auth(struct client *client, const struct command_input *input)
{
    if (input->count > 3)
        return refuse(client, command_syntax_error);
    if (input->count == 2 && client->clients->limits.passwords == NULL &&
        client->clients->users.fallback == NULL)
        return refuse(client, "ERR AUTH <password> called without any password configured for the "
                              "default user: see PasswordFile in server.json");
    const char *error =
        authenticate(client, input->count == 3 ? ARGUMENT(1) : NULL, ARGUMENT(input->count - 1));
    return error == NULL ? reply_ok(client) : refuse(client, error);
}

/* HELLO [2 | 3 [AUTH user password] [SETNAME name]] */
enum step session_hello(struct client *client, const struct command_input *input)
{
    struct session *session = client->session;
    int64_t version = session->version;

    if (input->count > 1 && !argument_number(ARGUMENT(1), &version))
        return refuse(client, "ERR Protocol version is not an integer or out of range");
    if (version < 2 || version > 3)
        return refuse(client, "NOPROTO unsupported protocol version");
    for (uint32_t i = 2; command_has(input, i); i++) {
        if (argument_is(ARGUMENT(i), "auth") && i + 2 < input->count) {
            const char *error = authenticate(client, ARGUMENT(i + 1), ARGUMENT(i + 2));
            if (error != NULL)
                return refuse(client, error);
            i += 2;
        } else if (argument_is(ARGUMENT(i), "setname") && i + 1 < input->count) {
            if (!session_keep_name(session->name, ARGUMENT(++i)))
                return refuse(client, session_bad_name);
        } else {
            return refuse_argument(client, "Syntax error in HELLO option", ARGUMENT(i), "");
        }
    }
    if (!client->is_trusted)
        return refuse(client,
                      "NOAUTH HELLO must be called with the client already authenticated, "
                      "otherwise the HELLO <proto> AUTH <user> <pass> option can be used to "
                      "authenticate the client and select the RESP protocol version at the "
                      "same time");
    session->version = (enum resp_version)version;
    session_reply_map(client, 7);
    session_reply_pair(client, "server", "redis");
    session_reply_pair(client, "version", SESSION_REDIS_VERSION);
    session_reply_text(client, "proto");
    session_reply_number(client, version);
    session_reply_text(client, "id");
    session_reply_number(client, (int64_t)client->id);
    session_reply_pair(client, "mode", "standalone");
    session_reply_pair(client, "role", "master"); /* every node accepts every request */
    session_reply_text(client, "modules");
    session_reply_array(client, 0);
    return STEP_DONE;
}

/* Most clients continue after an error from SELECT. Their commands must then not change the keys of
 * another application. */
const char *session_try_database(struct client *client, const struct kv_argument *argument,
                                 uint32_t *database)
{
    const struct command_input input = { .level = client->clients->level };
    int64_t number;

    const char *error = argument_number(argument, &number) ? command_check_database(&input, number)
                                                           : command_no_number;
    client->session->select_failed = error != NULL;
    if (error == NULL)
        *database = (uint32_t)number;
    return error;
}

enum step session_select(struct client *client, const struct command_input *input)
{
    const char *error = session_try_database(client, ARGUMENT(1), &client->session->database);

    return error == NULL ? reply_ok(client) : refuse(client, error);
}

enum step session_quit(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply(client, KV_REPLY_OK);
    client_end(client);
    return STEP_ENDS;
}

enum step session_reset(struct client *client, const struct command_input *input)
{
    struct session *session = client->session;

    (void)input;
    session_end_multi(session);
    session_unsubscribe_all(client);
    client_thaw(client);
    client_begin_login(client);
    session->version = RESP_2;
    session->select_failed = false;
    session->database = 0;
    session->is_silent = false;
    session->name[0] = '\0';
    session_reply_status(client, "RESET");
    return STEP_DONE;
}

/* -- The server -------------------------------------------------------------------------------- */

enum step session_time(struct client *client, const struct command_input *input)
{
    const uint64_t us = os_wall_us(client->clients->os);
    char text[32];

    (void)input;
    session_reply_array(client, 2);
    snprintf(text, sizeof text, "%" PRIu64, us / 1000000);
    session_reply_text(client, text);
    snprintf(text, sizeof text, "%" PRIu64, us % 1000000);
    session_reply_text(client, text);
    return STEP_DONE;
}

/* -- What the node's status tells -------------------------------------------------------------- */

enum step session_ask_status(struct client *client, const struct command_input *input)
{
    (void)input;
    return input_offer(client, &(struct request){ .type = REQUEST_STATUS });
}

enum step session_ask_members(struct client *client, const struct command_input *input)
{
    (void)input;
    return input_offer(client, &(struct request){ .type = REQUEST_MEMBERS });
}

enum step session_ask_sentinel(struct client *client, const struct command_input *input)
{
    const char *error = session_check_subcommand(command_find(ARGUMENT(0)), input,
                                                 &client->clients->redis->memory.scratch);

    return error != NULL ? refuse(client, error) : session_ask_members(client, input);
}

/* WAIT replicas ms, WAITAOF local replicas ms. They never wait, but check their arguments. */
enum step session_wait(struct client *client, const struct command_input *input)
{
    const uint32_t last = input->count - 1;
    int64_t number;

    for (uint32_t i = 1; i < last; i++)
        if (!argument_number(ARGUMENT(i), &number))
            return refuse(client, command_no_number);
    if (!argument_number(ARGUMENT(last), &number))
        return refuse(client, "ERR timeout is not an integer or out of range");
    return number < 0 ? refuse(client, "ERR timeout is negative")
                      : session_ask_members(client, input);
}

enum step session_cluster(struct client *client, const struct command_input *input)
{
    (void)input;
    return refuse(client, "ERR This instance has cluster support disabled");
}

/* Accepts only FUNCTION FLUSH, with which valkey's tests begin. */
enum step session_function(struct client *client, const struct command_input *input)
{
    return argument_is(ARGUMENT(1), "flush") ? reply_ok(client)
                                             : session_refuse_subcommand(client, input);
}

/* -- Transactions ------------------------------------------------------------------------------ */

enum step session_multi(struct client *client, const struct command_input *input)
{
    (void)input;
    if (client->session->is_in_multi)
        return refuse(client, "ERR MULTI calls can not be nested");
    client->session->is_in_multi = true;
    client->session->select_failed_before = client->session->select_failed;
    client->session->queued_database = client->session->database;
    session_forget_own(client->session);
    return reply_ok(client);
}

enum step session_discard(struct client *client, const struct command_input *input)
{
    (void)input;
    if (!client->session->is_in_multi)
        return refuse(client, "ERR DISCARD without MULTI");
    client->session->select_failed = false; /* a SELECT that failed was part of the transaction */
    session_end_multi(client->session);
    return reply_ok(client);
}

enum step session_unwatch(struct client *client, const struct command_input *input)
{
    (void)input;
    session_forget_watched(client->session);
    return reply_ok(client);
}

const struct command connection_commands[] = {
    { "asking", "", HERE(cluster), FAST, "server", "3.0.0",
      "refused, since raftkv is no Redis Cluster", .acl_category = "connection" },
    { "auth", "value [value]", HERE(auth), FAST | NO_MULTI | NO_AUTH, "connection", "1.0.0",
      "log in with a password, or with a user and a password" },
    { "cluster", "value [value+]", HERE(cluster), 0, "server", "3.0.0",
      "refused, since raftkv is no Redis Cluster" },
    { "echo", "value", HERE(echo), FAST, "connection", "1.0.0", "return the argument",
      .make = session_make_constant },
    { "hello", "[value+]", HERE(hello), FAST | NO_MULTI | NO_AUTH, "connection", "6.0.0",
      "choose RESP 2 or 3, and return facts about the server: AUTH SETNAME" },
    { "ping", "[value+]", HERE(ping), FAST | SUBSCRIBER, "connection", "1.0.0",
      "return PONG, or the argument", .make = session_make_constant },
    { "quit", "[value+]", HERE(quit), FAST | NO_MULTI | NO_AUTH | AT_ONCE | SUBSCRIBER,
      "connection", "1.0.0", "end the connection" },
    { "readonly", "", HERE(cluster), FAST, "server", "3.0.0",
      "refused, since raftkv is no Redis Cluster", .acl_category = "connection" },
    { "readwrite", "", HERE(cluster), FAST, "server", "3.0.0",
      "refused, since raftkv is no Redis Cluster", .acl_category = "connection" },
    { "reset", "", HERE(reset), FAST | NO_MULTI | NO_AUTH | AT_ONCE | SUBSCRIBER, "connection",
      "6.2.0", "put the connection back into the state of a new one" },
    { "select", "value", HERE(select), FAST, "connection", "1.0.0",
      "choose one of 16 databases: 0 to 15" },
    { "time", "", HERE(time), FAST, "server", "2.6.0", "return the Unix time of this node" },
};
