#include "cli/resp/resp_client.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/resp/pace.h"
#include "cli/terminal/escape.h"

#define NS_PER_MS 1000000u
/* A node that takes longer to answer a PING is frozen or busy: the next one is tried. */
#define GREETING_NS (1000ull * NS_PER_MS)
#define BYTES_MAX (64 << 20) /* the largest value that a node can store */

struct resp_client *resp_client_of(struct cli *cli)
{
    if (cli->client == NULL) {
        cli->client = calloc(1, sizeof *cli->client);
        if (cli->client == NULL)
            abort();
        cli->client->cli = cli;
    }
    return cli->client;
}

void resp_client_free(struct resp_client *client)
{
    if (client != NULL)
        connection_close(&client->connection);
    free(client);
}

int cli_read_word(struct cli *cli, int i, struct resp_word *word)
{
    char *text = cli->arguments.words[i];
    struct error error;

    *word = (struct resp_word){ text, strlen(text) };
    if (cli_value(cli, OPTION_RAW) != NULL)
        return 0;
    if (escape_read(text, (uint8_t *)text, &word->size, &error) < 0)
        return cli_say(CLI_MISUSED, "%s", error.text);
    return 0;
}

/* -- Requests ---------------------------------------------------------------------------------- */

static void put(struct buffer *buffer, const void *bytes, size_t size)
{
    if (!buffer_reserve(buffer, size))
        abort(); /* server/os/process.c has printed "out of memory" */
    buffer_add(buffer, bytes, size);
}

void resp_encode_request(struct buffer *buffer, int count, const struct resp_word *words)
{
    char head[32];

    put(buffer, head, (size_t)snprintf(head, sizeof head, "*%d\r\n", count));
    for (int i = 0; i < count; i++) {
        put(buffer, head, (size_t)snprintf(head, sizeof head, "$%zu\r\n", words[i].size));
        put(buffer, words[i].bytes, words[i].size);
        put(buffer, "\r\n", 2);
    }
}

void resp_client_request(struct resp_client *client, int count, const struct resp_word *words)
{
    resp_encode_request(&client->connection.out, count, words);
}

void resp_client_send(struct resp_client *client, const struct buffer *requests)
{
    connection_send(&client->connection, buffer_front(requests), requests->size);
}

/* -- Replies ----------------------------------------------------------------------------------- */

/* Parses a line of a reply. Its first letter is the type. */
static bool read_head(const uint8_t *line, size_t size, struct resp_reply *reply)
{
    static const char letters[] = "+-:$*";
    static const enum resp_reply_type types[] = { RESP_REPLY_STATUS, RESP_REPLY_ERROR,
                                                  RESP_REPLY_INTEGER, RESP_REPLY_BULK,
                                                  RESP_REPLY_ARRAY };
    const char *letter = size > 3 ? strchr(letters, line[0]) : NULL;

    if (letter == NULL || *letter == '\0' || line[size - 2] != '\r')
        return false;
    *reply = (struct resp_reply){ .type = types[letter - letters], .size = size - 3 };
    if (reply->type == RESP_REPLY_STATUS || reply->type == RESP_REPLY_ERROR)
        return true;
    reply->number = strtoll((const char *)line + 1, NULL, 10); /* the CR ends the number */
    if (reply->type != RESP_REPLY_INTEGER && reply->number < 0)
        reply->type = RESP_REPLY_NULL;
    return reply->type != RESP_REPLY_BULK || reply->number <= BYTES_MAX;
}

/* Reads the part of a reply that begins `at` bytes after the front, and moves `at` after it.
 * Returns the offset of its bytes; 0: it has not come. */
static size_t take_part(struct resp_client *client, uint64_t deadline_ns, size_t *at,
                        struct resp_reply *reply)
{
    struct connection *connection = &client->connection;
    size_t size = connection_need_line(connection, *at, deadline_ns);

    if (size == 0 || !read_head(buffer_front(&connection->in) + *at, size, reply))
        return 0;
    size_t bytes = *at + 1;
    *at += size;
    if (reply->type != RESP_REPLY_BULK)
        return bytes;
    bytes = *at;
    reply->size = (size_t)reply->number;
    *at += reply->size + 2;
    return connection_need(connection, *at, deadline_ns) ? bytes : 0;
}

#define REPLIES_MAX 16

static bool take_replies(struct resp_client *client, uint64_t deadline_ns, int count,
                         struct resp_reply *replies)
{
    size_t bytes[REPLIES_MAX], at = 0;

    assert(count <= REPLIES_MAX);
    buffer_take(&client->connection.in, client->reply);
    client->reply = 0;
    for (int i = 0; i < count; i++) {
        bytes[i] = take_part(client, deadline_ns, &at, &replies[i]);
        if (bytes[i] == 0)
            return false;
    }
    for (int i = 0; i < count; i++) /* the buffer no longer moves */
        replies[i].bytes = buffer_front(&client->connection.in) + bytes[i];
    client->reply = at;
    return true;
}

/* So much leaves whether the node lives or not. */
#define SENT_AT_ONCE_BYTES 16384u

/* The time-out limits silence only: a large value may take longer, in either direction. */
bool resp_client_read_many(struct resp_client *client, int count, struct resp_reply *replies)
{
    const struct connection *connection = &client->connection;
    size_t received, unsent;

    do {
        received = connection->in.size - client->reply;
        unsent = connection->out.size > SENT_AT_ONCE_BYTES ? connection->out.size : 0;
        if (take_replies(client, cli_deadline_ns(client->cli), count, replies))
            return true;
    } while (connection->state == CONNECTION_UP &&
             (connection->in.size > received || connection->out.size < unsent));
    return false;
}

bool resp_client_read(struct resp_client *client, struct resp_reply *reply)
{
    return resp_client_read_many(client, 1, reply);
}

/* -- The connection ---------------------------------------------------------------------------- */

void resp_client_close(struct resp_client *client)
{
    connection_close(&client->connection);
    client->reply = 0;
    client->is_open = false;
    client->database = 0;
    client->address_index = (client->address_index + 1) % client->cli->addresses.count;
}

static bool begins_with(const struct resp_reply *error, const char *code)
{
    size_t size = strlen(code);

    return error->size > size && memcmp(error->bytes, code, size) == 0 && error->bytes[size] == ' ';
}

/* Connects to the node and sends a PING. Returns whether it accepts us. `wants_password`: it
 * answers, but wants a password or another one. Any other refusal stays at the front of the input. */
static bool greet(struct resp_client *client, bool *wants_password)
{
    struct cli *cli = client->cli;
    struct resp_reply reply;
    uint64_t timeout_ns = cli->timeout_ns < GREETING_NS ? cli->timeout_ns : GREETING_NS;
    uint64_t deadline_ns = os_now_ns(cli->os) + timeout_ns;
    const char *password = cli->password;
    bool replies = true;

    connection_start(&client->connection, &cli->network,
                     &cli->addresses.items[client->address_index]);
    if (password[0] != '\0') {
        const char *user = cli->user;
        const struct resp_word word = { password, strlen(password) };
        if (user == NULL)
            resp_client_request(client, 2, (struct resp_word[]){ RESP_WORD("AUTH"), word });
        else
            resp_client_request(
                client, 3, (struct resp_word[]){ RESP_WORD("AUTH"), { user, strlen(user) }, word });
        resp_client_request(client, 1, (struct resp_word[]){ RESP_WORD("PING") });
        /* the reply to AUTH; that to PING tells whether the default user needs a password */
        replies = take_replies(client, deadline_ns, 1, &reply);
        const bool is_refused = replies && reply.type == RESP_REPLY_ERROR;
        const bool is_wrong = is_refused && begins_with(&reply, "WRONGPASS");
        *wants_password = is_wrong && user != NULL;
        if (is_refused && (user != NULL || !(is_wrong || begins_with(&reply, "ERR AUTH"))))
            return false;
    } else {
        resp_client_request(client, 1, (struct resp_word[]){ RESP_WORD("PING") });
    }
    replies = replies && take_replies(client, deadline_ns, 1, &reply);
    /* The user may have no right to PING. */
    bool is_denied = replies && resp_error_is_noperm(&reply);
    *wants_password = replies && reply.type == RESP_REPLY_ERROR && begins_with(&reply, "NOAUTH");
    /* Then the next request is refused too, and its caller knows whether to wait or give up. */
    client->takes_no_writes =
        replies && reply.type == RESP_REPLY_ERROR && begins_with(&reply, "LOADING");
    return replies && (reply.type == RESP_REPLY_STATUS || is_denied || client->takes_no_writes);
}

/* Whether the connection is still open. The node may have closed it since the last request. */
static bool is_still_open(struct resp_client *client)
{
    if (client->is_open && client->connection.in.size == client->reply)
        (void)connection_wait(&client->connection, 0);
    if (client->is_open && client->connection.state == CONNECTION_ENDED)
        resp_client_close(client);
    return client->is_open;
}

/* Selects the database of --db. Returns 0, an exit code after printing the reason, or -1: the node
 * does not answer. */
static int choose_database(struct resp_client *client)
{
    const char *database = cli_value(client->cli, OPTION_DATABASE);
    struct resp_reply reply;

    if (database == NULL)
        database = "0";
    if (strtol(database, NULL, 10) == client->database)
        return 0;
    resp_client_request(
        client, 2, (struct resp_word[]){ RESP_WORD("SELECT"), { database, strlen(database) } });
    if (!resp_client_read(client, &reply))
        return -1;
    if (reply.type != RESP_REPLY_ERROR) {
        client->database = (int)strtol(database, NULL, 10);
        return 0;
    }
    int code = resp_client_print_error(client, &reply);
    resp_client_close(client); /* the node would refuse all else on this connection */
    return code;
}

static void write_reason(const struct connection *connection, char *text, size_t size)
{
    const uint8_t *front = buffer_front(&connection->in);
    struct connection_fault fault;
    char address[ADDRESS_TEXT_MAX];
    int end = 1;

    if (connection->in.size == 0 || connection_find_fault(connection, &fault)) {
        (void)connection_reason(connection, text, size);
        return;
    }
    while ((size_t)end < connection->in.size && front[end] >= ' ' && front[end] <= '~')
        end++;
    (void)address_text(&connection->address, address);
    if (*front == '-')
        (void)snprintf(text, size, "%s says: %.*s", address, end - 1, (const char *)front + 1);
    else
        (void)snprintf(text, size, "%s does not know Redis's protocol: is it an older raftkv?",
                       address);
}

/* Tries each node once. Returns like choose_database(): -1, with the reason of the last one, if no
 * node answers, or if they want a password. `may_be_busy`: one took the connection, and was silent. */
static int try_nodes(struct resp_client *client, bool *wants_password, bool *may_be_busy,
                     char reason[static CONNECTION_REASON_MAX])
{
    int code = -1;

    *may_be_busy = false;
    for (int i = 0; i < client->cli->addresses.count && code < 0 && !*wants_password; i++) {
        if (client->is_open)
            resp_client_close(client);
        client->is_open = greet(client, wants_password);
        if (client->is_open)
            code = choose_database(client);
        if (code >= 0 || *wants_password)
            break;
        *may_be_busy |=
            client->connection.state == CONNECTION_UP && client->connection.in.size == 0;
        write_reason(&client->connection, reason, CONNECTION_REASON_MAX);
        resp_client_close(client);
    }
    return code;
}

int resp_client_open(struct resp_client *client)
{
    return resp_client_open_until(client, 0);
}

int resp_client_open_until(struct resp_client *client, uint64_t deadline_ns)
{
    char reason[CONNECTION_REASON_MAX] = "";
    bool wants_password = false, may_be_busy = false;
    const uint64_t busy_until_ns = cli_deadline_ns(client->cli);

    int code = cli_find_nodes(client->cli);
    if (code != 0)
        return code;
    code = is_still_open(client) ? choose_database(client) : -1;
    if (code < 0)
        code = try_nodes(client, &wants_password, &may_be_busy, reason);
    while (code < 0 && !wants_password &&
           os_now_ns(client->cli->os) <
               (may_be_busy && deadline_ns < busy_until_ns ? busy_until_ns : deadline_ns)) {
        pace_retry();
        code = try_nodes(client, &wants_password, &may_be_busy, reason);
    }
    if (code >= 0)
        return code;
    connection_close(&client->connection);
    if (wants_password)
        return cli_say(CLI_MISUSED, "the nodes want %s: see --password-file",
                       client->cli->password[0] == '\0' ? "a password" : "another password");
    return cli_say(CLI_NOT_DONE, "no node answers: %s", reason);
}

/* -- Databases --------------------------------------------------------------------------------- */

static void ask_for_database(struct resp_client *client, int database)
{
    char digits[12];
    int size = snprintf(digits, sizeof digits, "%d", database);

    resp_client_request(client, 2,
                        (struct resp_word[]){ RESP_WORD("SELECT"), { digits, (size_t)size } });
}

int resp_client_count_keys(struct resp_client *client, uint64_t keys[static KV_DATABASES])
{
    struct resp_reply replies[2], last;
    int code = 0;

    for (int i = 0; i < KV_DATABASES; i++) {
        ask_for_database(client, i);
        resp_client_request(client, 1, (struct resp_word[]){ RESP_WORD("DBSIZE") });
    }
    ask_for_database(client, client->database);
    for (int i = 0; i < KV_DATABASES; i++) {
        if (!resp_client_read_many(client, 2, replies))
            return cli_say(CLI_NOT_DONE, "the node has stopped answering");
        bool exists = replies[0].type != RESP_REPLY_ERROR; /* older nodes have one */
        if (exists && replies[1].type == RESP_REPLY_ERROR && code == 0)
            code = resp_client_print_error(client, &replies[1]);
        keys[i] = exists && replies[1].type == RESP_REPLY_INTEGER ? (uint64_t)replies[1].number : 0;
    }
    return resp_client_read(client, &last)
               ? code
               : cli_say(CLI_NOT_DONE, "the node has stopped answering");
}

/* -- Errors ------------------------------------------------------------------------------------ */

static const struct {
    const char *code;
    int exit_code;
    bool may_pass;
} refusals[] = {
    { "CLUSTERDOWN", CLI_NOT_DONE, true }, { "TRYAGAIN", CLI_NOT_DONE, true },
    { "NOTDONE", CLI_NOT_DONE, true },     { "OOM", CLI_NOT_DONE, false },
    { "UNKNOWN", CLI_UNCERTAIN, true },
};
#define REFUSAL_COUNT (sizeof refusals / sizeof refusals[0])

/* Explains the error "VERSION 7 is the key's". */
static int refuse_other_version(const struct resp_reply *error)
{
    uint64_t version = strtoull((const char *)error->bytes + 8, NULL, 10);

    if (version == 0)
        return cli_say(CLI_NO, "there is no such key");
    return cli_say(CLI_NO, "the key has version %" PRIu64, version);
}

int resp_client_print_error(const struct resp_client *client, const struct resp_reply *error)
{
    /* Redis's words for a value that is too long. More may follow. */
    const char *text = (const char *)error->bytes;
    int exit_code = CLI_NO;

    for (size_t i = 0; i < REFUSAL_COUNT; i++)
        if (begins_with(error, refusals[i].code))
            exit_code = refusals[i].exit_code;
    /* If several nodes were asked, the reason of the last one does not help. */
    if (resp_error_is_clusterdown(error) && client->cli->addresses.count > 1)
        return cli_say(exit_code, "no node knows a leader: `raftkv status` says what to do");
    if (begins_with(error, "VERSION"))
        return refuse_other_version(error);
    if (resp_error_is_wrongtype(error))
        return cli_say(CLI_NO, "the value is no string: `raftkv scan --long` prints it");
    /* Release 0.2.0 has the second words. */
    if (begins_with(error, "ERR a value has at most") ||
        begins_with(error, "ERR Protocol error: invalid bulk length:"))
        return cli_say(CLI_NO, "the value is larger than the node takes (ValueBytes)");
    /* stops at the line end at the latest */
    size_t code_size = strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ");
    /* the exit code replaces the error code */
    code_size = text[code_size] == ' ' ? code_size + 1 : 0;
    return cli_say(exit_code, "%.*s", (int)(error->size - code_size), text + code_size);
}

bool resp_error_is_clusterdown(const struct resp_reply *error)
{
    return begins_with(error, "CLUSTERDOWN");
}

bool resp_error_is_wrongtype(const struct resp_reply *error)
{
    return error->type == RESP_REPLY_ERROR && begins_with(error, "WRONGTYPE");
}

bool resp_error_is_gone(const struct resp_reply *error)
{
    static const char no_key[] = "ERR no such key";

    return error->type == RESP_REPLY_ERROR &&
           (begins_with(error, "WRONGTYPE") || begins_with(error, "NOGROUP") ||
            (error->size == sizeof no_key - 1 && memcmp(error->bytes, no_key, error->size) == 0));
}

bool resp_error_is_noperm(const struct resp_reply *error)
{
    return error->type == RESP_REPLY_ERROR && begins_with(error, "NOPERM");
}

bool resp_error_is_too_much(const struct resp_reply *error)
{
    static const char end[] = "ask for less at a time";
    const size_t size = sizeof end - 1;

    return error->type == RESP_REPLY_ERROR && error->size >= size &&
           memcmp(error->bytes + error->size - size, end, size) == 0;
}

bool resp_error_is_transient(const struct resp_reply *error)
{
    for (size_t i = 0; i < REFUSAL_COUNT; i++)
        if (begins_with(error, refusals[i].code))
            return refusals[i].may_pass;
    return false;
}

/* -- A request with its answer ------------------------------------------------------------------ */

int resp_client_call(struct cli *cli, bool writes, int count, const struct resp_word *words,
                     struct resp_reply *reply)
{
    struct resp_client *client = resp_client_of(cli);

    for (int i = 0;; i++) {
        int code = resp_client_open(client);
        if (code != 0)
            return code;
        resp_client_request(client, count, words);
        if (resp_client_read(client, reply)) {
            if (reply->type != RESP_REPLY_ERROR)
                return 0;
            if (!resp_error_is_clusterdown(reply) || i + 1 >= cli->addresses.count)
                return resp_client_print_error(client, reply);
            resp_client_close(client);
            continue;
        }
        char reason[CONNECTION_REASON_MAX];
        (void)connection_reason(&client->connection, reason, sizeof reason);
        resp_client_close(client);
        if (writes && !client->takes_no_writes)
            return cli_say(CLI_UNCERTAIN, "%s: it is not known whether the write was carried out",
                           reason);
        if (i == cli->addresses.count)
            return cli_say(CLI_NOT_DONE, "no answer: %s", reason);
    }
}
