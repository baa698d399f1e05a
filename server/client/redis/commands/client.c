/* CLIENT: information about the connections that speak RESP to this node, and ways to end them. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/buffer.h"
#include "server/client/redis/commands/pubsub.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/state.h"

#define LINE_SIZE_MAX (640 + (int)KV_USER_NAME_MAX)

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

/* -- LIST and INFO ----------------------------------------------------------------------------- */

/* Whether CLIENT shows this connection. One that has sent nothing yet may speak RESP. */
static bool is_there(const struct client *client)
{
    bool may_speak = client->session != NULL || !client->has_protocol;

    return client->is_open && !client->is_ending && may_speak;
}

#define ADDRESS_SIZE 64

static void find_address(const struct client *client, char text[ADDRESS_SIZE])
{
    struct os_address address;

    *text = '\0';
    if (os_peer_address(client->clients->os, client->source.fd, &address) == 0)
        os_address_format(&address, text, ADDRESS_SIZE);
}

static void find_own_address(const struct client *client, char text[ADDRESS_SIZE])
{
    struct os_address address;

    *text = '\0';
    if (os_own_address(client->clients->os, client->source.fd, &address) == 0)
        os_address_format(&address, text, ADDRESS_SIZE);
}

/* Writes a line in Redis's format, with all fields, since some clients need them. Returns its
 * size. */
static size_t describe(const struct client *client, char *line)
{
    const struct session silent = { .version = RESP_2,
                                    .began_ns = client->stalled_ns,
                                    .last_ns = client->stalled_ns };
    const struct session *session = client->session != NULL ? client->session : &silent;
    uint64_t now_ns = client->clients->now_ns;
    char address[ADDRESS_SIZE], own_address[ADDRESS_SIZE];
    const uint32_t *subscribed = session->subscribed;

    find_address(client, address);
    find_own_address(client, own_address);
    int size = snprintf(
        line, LINE_SIZE_MAX,
        "id=%" PRIu64 " addr=%s laddr=%s fd=%d name=%s age=%" PRIu64 " idle=%" PRIu64
        " flags=%s db=%" PRIu32 " sub=%" PRIu32 " psub=%" PRIu32 " ssub=%" PRIu32 " multi=%" PRId64
        " qbuf=%zu qbuf-free=%zu argv-mem=0"
        " multi-mem=%zu obl=%zu oll=0 omem=0 tot-mem=%zu events=r cmd=%s user=%s redir=-1"
        " resp=%d lib-name=%s\n",
        client_id(client), address, own_address, client->source.fd, session->name,
        (now_ns - session->began_ns) / 1000000000u, (now_ns - session->last_ns) / 1000000000u,
        session->is_in_multi             ? "x"
        : session_is_subscriber(session) ? "P"
        : client->is_blocked             ? "b"
                                         : "N",
        session->database, subscribed[OF_CHANNELS], subscribed[OF_PATTERNS], subscribed[OF_SHARDS],
        session->is_in_multi ? (int64_t)session->queued.count : INT64_C(-1),
        client->input_end - client->input_start,
        client->input_capacity - (client->input_end - client->input_start), session->queued.size,
        client->output.size,
        client->input_capacity + client->output.size + session->queued.capacity,
        session->last == NULL ? "NULL" : session->last->name, client_user(client), session->version,
        session->library);
    return size < LINE_SIZE_MAX ? (size_t)size : LINE_SIZE_MAX - 1;
}

static enum step reply_info(struct client *client, const struct command_input *input)
{
    (void)input;
    char line[LINE_SIZE_MAX];

    session_reply_lines(client, line, describe(client, line));
    return STEP_DONE;
}

/* -- Some of them: LIST and KILL --------------------------------------------------------------- */

enum { ANY_TYPE, NORMAL, PUBSUB, NO_CLIENT };

/* Parses TYPE. `master` and `replica` match no client: nodes use links of their own. */
static const char *parse_client_type(const struct kv_argument *word, int *type)
{
    static const struct {
        const char *name;
        int type;
    } types[] = { { "normal", NORMAL },
                  { "pubsub", PUBSUB },
                  { "master", NO_CLIENT },
                  { "replica", NO_CLIENT },
                  { "slave", NO_CLIENT } };

    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (!argument_is(word, types[i].name))
            continue;
        *type = types[i].type;
        return NULL;
    }
    return "ERR Unknown client type";
}

static bool is_of_type(const struct client *client, int type)
{
    bool is_subscriber = client->session != NULL && session_is_subscriber(client->session);

    return type == ANY_TYPE || type == (is_subscriber ? PUBSUB : NORMAL);
}

/* LIST ID id… */
static const char *check_ids(const struct command_input *input)
{
    int64_t id;

    for (uint32_t i = 3; command_has(input, i); i++)
        if (!argument_number(ARGUMENT(i), &id))
            return "ERR Invalid client ID";
    return NULL;
}

static bool has_one_of(const struct client *client, const struct command_input *input)
{
    int64_t id;

    for (uint32_t i = 3; command_has(input, i); i++)
        if (argument_number(ARGUMENT(i), &id) && (uint64_t)id == client_id(client))
            return true;
    return false;
}

/* CLIENT LIST [TYPE type | ID id…] */
static enum step list(struct client *client, const struct command_input *input)
{
    const struct list_link *all = &client->clients->all;
    struct buffer lines = { 0 };
    bool is_by_id = input->count > 3 && argument_is(ARGUMENT(2), "id");
    const char *error = is_by_id ? check_ids(input) : NULL;
    int type = ANY_TYPE;

    if (input->count == 4 && argument_is(ARGUMENT(2), "type"))
        error = parse_client_type(ARGUMENT(3), &type);
    else if (input->count > 2 && !is_by_id)
        error = command_syntax_error;
    if (error != NULL)
        return refuse(client, error);
    for (const struct list_link *at = all->next; at != all; at = at->next) {
        const struct client *one = CONTAINER_OF(at, struct client, in_all);
        if (!is_there(one) || !is_of_type(one, type) || (is_by_id && !has_one_of(one, input)) ||
            !buffer_reserve(&lines, LINE_SIZE_MAX))
            continue;
        buffer_added(&lines, describe(one, (char *)buffer_end(&lines)));
    }
    session_reply_lines(client, buffer_front(&lines), lines.size);
    buffer_release(&lines);
    return STEP_DONE;
}

struct victims {
    const struct kv_argument *address, *own_address, *user; /* NULL: any */
    int64_t id;                                             /* 0: any */
    int type;
    bool with_itself;
};

/* Whether the client is logged in as this user, in any protocol. */
static bool is_of_user(const struct client *client, const struct kv_argument *user)
{
    const char *name = client_user(client);

    return client->is_open && !client->is_ending && !client_is_forwarded(client) &&
           strlen(name) == user->size && memcmp(name, user->bytes, user->size) == 0;
}

static bool is_victim(const struct victims *victims, const struct client *client)
{
    char address[ADDRESS_SIZE], own_address[ADDRESS_SIZE];

    if (!(victims->user != NULL ? is_of_user(client, victims->user) : is_there(client)) ||
        !is_of_type(client, victims->type))
        return false;
    if (victims->id != 0 && (uint64_t)victims->id != client_id(client))
        return false;
    find_address(client, address);
    find_own_address(client, own_address);
    return (victims->address == NULL || argument_is(victims->address, address)) &&
           (victims->own_address == NULL || argument_is(victims->own_address, own_address));
}

/* Ends connections, after their requests have their replies. */
static int64_t end_all(struct client *client, const struct victims *victims)
{
    const struct list_link *all = &client->clients->all;
    int64_t count = 0;

    for (const struct list_link *at = all->next; at != all; at = at->next) {
        struct client *one = CONTAINER_OF(at, struct client, in_all);
        if ((one == client && !victims->with_itself) || !is_victim(victims, one))
            continue;
        if (one->is_blocked) /* its reply may never come */
            client_close_later(one, NULL, NULL);
        else
            client_end(one);
        count++;
    }
    return count;
}

/* Parses one filter. Returns NULL or an error. */
static const char *choose_victims(const struct kv_argument *filter, const struct kv_argument *value,
                                  struct victims *victims)
{
    if (argument_is(filter, "type"))
        return parse_client_type(value, &victims->type);
    if (argument_is(filter, "addr"))
        victims->address = value;
    else if (argument_is(filter, "laddr"))
        victims->own_address = value;
    else if (argument_is(filter, "user"))
        victims->user = value;
    else if (argument_is(filter, "skipme") &&
             (argument_is(value, "yes") || argument_is(value, "no")))
        victims->with_itself = argument_is(value, "no");
    else if (!argument_is(filter, "id"))
        return command_syntax_error;
    else if (!argument_number(value, &victims->id) || victims->id < 1)
        return "ERR client-id should be greater than 0";
    return NULL;
}

static enum step refuse_user(struct client *client, const struct kv_argument *name)
{
    char error[160];

    snprintf(error, sizeof error, "ERR No such user '%.*s'",
             name->size > 128 ? 128 : (int)name->size, (const char *)name->bytes);
    return refuse(client, error);
}

/* CLIENT KILL address | [ID id] [ADDR address] [LADDR address] [TYPE type] [USER name] [SKIPME yes|no] */
static enum step kill_clients(struct client *client, const struct command_input *input)
{
    struct victims victims = { 0 };

    if (input->count == 3) {
        victims.address = ARGUMENT(2);
        victims.with_itself = true;
        return end_all(client, &victims) > 0 ? reply_ok(client)
                                             : refuse(client, "ERR No such client");
    }
    for (uint32_t i = 2; command_has(input, i); i += 2) {
        const char *error = i + 1 < input->count
                                ? choose_victims(ARGUMENT(i), ARGUMENT(i + 1), &victims)
                                : command_syntax_error;
        if (error != NULL)
            return refuse(client, error);
    }
    if (victims.user != NULL && !acl_is_default_user(victims.user) &&
        users_find(&client->clients->users, victims.user) == NULL)
        return refuse_user(client, victims.user);
    session_reply_number(client, end_all(client, &victims));
    return STEP_DONE;
}

/* -- Settings of the connection ---------------------------------------------------------------- */

static enum step reply_id(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply_number(client, (int64_t)client->id);
    return STEP_DONE;
}

static enum step reply_name(struct client *client, const struct command_input *input)
{
    (void)input;
    if (client->session->name[0] == '\0')
        session_reply(client, KV_REPLY_NULL);
    else
        session_reply_text(client, client->session->name);
    return STEP_DONE;
}

static enum step set_name(struct client *client, const struct command_input *input)
{
    return session_keep_name(client->session->name, ARGUMENT(2)) ? reply_ok(client)
                                                                 : refuse(client, session_bad_name);
}

static enum step set_library(struct client *client, const struct command_input *input)
{
    if (argument_is(ARGUMENT(2), "lib-name") &&
        !session_keep_name(client->session->library, ARGUMENT(3)))
        return refuse(client,
                      "ERR lib-name cannot contain spaces, newlines or special characters.");
    return reply_ok(client);
}

/* CLIENT REPLY ON | OFF | SKIP */
static enum step set_silence(struct client *client, const struct command_input *input)
{
    struct session *session = client->session;
    const struct kv_argument *word = ARGUMENT(2);

    if (argument_is(word, "on")) {
        session->is_silent = false;
        session->skips = 0;
        return reply_ok(client);
    }
    if (argument_is(word, "off"))
        session->is_silent = true;
    else if (argument_is(word, "skip"))
        session->skips = session->is_silent ? 0 : 2; /* this request and the next */
    else
        return refuse(client, command_syntax_error);
    return STEP_DONE;
}

/* Keys are never evicted, and their use is not tracked. */
static enum step change_nothing(struct client *client, const struct command_input *input)
{
    bool is_word = argument_is(ARGUMENT(2), "on") || argument_is(ARGUMENT(2), "off");

    return is_word ? reply_ok(client) : refuse(client, command_syntax_error);
}

/* CLIENT UNBLOCK id [TIMEOUT | ERROR] */
static enum step unblock(struct client *client, const struct command_input *input)
{
    const bool is_error = input->count > 3 && argument_is(ARGUMENT(3), "error");
    const struct list_link *all = &client->clients->all;
    const struct clients_owner *owner = &client->clients->owner;
    int64_t id;

    if (input->count > 4 ||
        (input->count == 4 && !is_error && !argument_is(ARGUMENT(3), "timeout")))
        return refuse(client, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    if (!argument_number(ARGUMENT(2), &id))
        return refuse(client, command_no_number);
    for (const struct list_link *at = all->next; at != all; at = at->next) {
        struct client *one = CONTAINER_OF(at, struct client, in_all);
        if (!is_there(one) || (uint64_t)id != one->id || !one->is_blocked)
            continue;
        owner->on_unblock(owner->context, one, is_error ? CLIENT_UNBLOCK_ERROR : CLIENT_UNBLOCK);
        session_reply_number(client, 1);
        return STEP_DONE;
    }
    session_reply_number(client, 0);
    return STEP_DONE;
}

const struct subcommand session_client[] = {
    { "getname", 2, reply_name },
    { "id", 2, reply_id },
    { "info", 2, reply_info },
    { "kill", -3, kill_clients },
    { "list", -2, list },
    { "no-evict", 3, change_nothing },
    { "no-touch", 3, change_nothing },
    { "reply", 3, set_silence },
    { "setinfo", 4, set_library },
    { "setname", 3, set_name },
    { "unblock", -3, unblock },
    { .name = NULL },
};

const struct command client_commands[] = {
    { "client", "value [value+]", SUBCOMMANDS(client), 0, "connection", "2.4.0",
      "inspect and manage the connections of this node: "
      "ID GETNAME SETNAME SETINFO INFO LIST KILL UNBLOCK REPLY NO-EVICT NO-TOUCH" },
};
