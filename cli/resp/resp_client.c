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

struct store *store_of(struct cli *cli)
{
    if (cli->store == NULL) {
        cli->store = calloc(1, sizeof *cli->store);
        if (cli->store == NULL)
            abort();
        cli->store->cli = cli;
    }
    return cli->store;
}

void store_free(struct store *store)
{
    if (store != NULL)
        connection_close(&store->connection);
    free(store);
}

int cli_read_word(struct cli *cli, int i, struct store_word *word)
{
    char *text = cli->arguments.words[i];
    struct error error;

    *word = (struct store_word){ text, strlen(text) };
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

void store_put(struct buffer *buffer, int count, const struct store_word *words)
{
    char head[32];

    put(buffer, head, (size_t)snprintf(head, sizeof head, "*%d\r\n", count));
    for (int i = 0; i < count; i++) {
        put(buffer, head, (size_t)snprintf(head, sizeof head, "$%zu\r\n", words[i].size));
        put(buffer, words[i].bytes, words[i].size);
        put(buffer, "\r\n", 2);
    }
}

void store_ask(struct store *store, int count, const struct store_word *words)
{
    store_put(&store->connection.out, count, words);
}

void store_send(struct store *store, const struct buffer *requests)
{
    connection_send(&store->connection, buffer_front(requests), requests->size);
}

/* -- Answers ----------------------------------------------------------------------------------- */

/* Parses a line of an answer. Its first letter is the type. */
static bool read_head(const uint8_t *line, size_t size, struct store_answer *answer)
{
    static const char letters[] = "+-:$*";
    static const enum store_answer_type types[] = { STORE_WORD, STORE_ERROR, STORE_NUMBER,
                                                    STORE_BYTES, STORE_ARRAY };
    const char *letter = size > 3 ? strchr(letters, line[0]) : NULL;

    if (letter == NULL || *letter == '\0' || line[size - 2] != '\r')
        return false;
    *answer = (struct store_answer){ .type = types[letter - letters], .size = size - 3 };
    if (answer->type == STORE_WORD || answer->type == STORE_ERROR)
        return true;
    answer->number = strtoll((const char *)line + 1, NULL, 10); /* the CR ends the number */
    if (answer->type != STORE_NUMBER && answer->number < 0)
        answer->type = STORE_NOTHING;
    return answer->type != STORE_BYTES || answer->number <= BYTES_MAX;
}

/* Reads the part of an answer that begins `at` bytes after the front, and moves `at` after it.
 * Returns the offset of its bytes; 0: it has not come. */
static size_t take_part(struct store *store, uint64_t deadline_ns, size_t *at,
                        struct store_answer *answer)
{
    struct connection *connection = &store->connection;
    size_t size = connection_need_line(connection, *at, deadline_ns);

    if (size == 0 || !read_head(buffer_front(&connection->in) + *at, size, answer))
        return 0;
    size_t bytes = *at + 1;
    *at += size;
    if (answer->type != STORE_BYTES)
        return bytes;
    bytes = *at;
    answer->size = (size_t)answer->number;
    *at += answer->size + 2;
    return connection_need(connection, *at, deadline_ns) ? bytes : 0;
}

#define ANSWERS_MAX 16

static bool take_answers(struct store *store, uint64_t deadline_ns, int count,
                         struct store_answer *answers)
{
    size_t bytes[ANSWERS_MAX], at = 0;

    assert(count <= ANSWERS_MAX);
    buffer_take(&store->connection.in, store->answer);
    store->answer = 0;
    for (int i = 0; i < count; i++) {
        bytes[i] = take_part(store, deadline_ns, &at, &answers[i]);
        if (bytes[i] == 0)
            return false;
    }
    for (int i = 0; i < count; i++) /* the buffer no longer moves */
        answers[i].bytes = buffer_front(&store->connection.in) + bytes[i];
    store->answer = at;
    return true;
}

/* So much leaves whether the node lives or not. */
#define SENT_AT_ONCE_BYTES 16384u

/* The time-out limits silence only: a large value may take longer, in either direction. */
bool store_answers(struct store *store, int count, struct store_answer *answers)
{
    const struct connection *connection = &store->connection;
    size_t received, unsent;

    do {
        received = connection->in.size - store->answer;
        unsent = connection->out.size > SENT_AT_ONCE_BYTES ? connection->out.size : 0;
        if (take_answers(store, cli_deadline_ns(store->cli), count, answers))
            return true;
    } while (connection->state == CONNECTION_UP &&
             (connection->in.size > received || connection->out.size < unsent));
    return false;
}

bool store_answer(struct store *store, struct store_answer *answer)
{
    return store_answers(store, 1, answer);
}

/* -- The connection ---------------------------------------------------------------------------- */

void store_leave(struct store *store)
{
    connection_close(&store->connection);
    store->answer = 0;
    store->is_open = false;
    store->database = 0;
    store->place = (store->place + 1) % store->cli->places.count;
}

static bool begins_with(const struct store_answer *error, const char *code)
{
    size_t size = strlen(code);

    return error->size > size && memcmp(error->bytes, code, size) == 0 && error->bytes[size] == ' ';
}

/* Connects to the node and sends a PING. Returns whether it accepts us. `wants_password`: it
 * answers, but wants a password or another one. Any other refusal stays at the front of the input. */
static bool greet(struct store *store, bool *wants_password)
{
    struct cli *cli = store->cli;
    struct store_answer answer;
    uint64_t timeout_ns = cli->timeout_ns < GREETING_NS ? cli->timeout_ns : GREETING_NS;
    uint64_t deadline_ns = os_now_ns(cli->os) + timeout_ns;
    const char *password = cli->password;
    bool answers = true;

    connection_start(&store->connection, &cli->network, &cli->places.items[store->place]);
    if (password[0] != '\0') {
        const char *user = cli->user;
        const struct store_word word = { password, strlen(password) };
        if (user == NULL)
            store_ask(store, 2, (struct store_word[]){ STORE_TEXT("AUTH"), word });
        else
            store_ask(store, 3,
                      (struct store_word[]){ STORE_TEXT("AUTH"), { user, strlen(user) }, word });
        store_ask(store, 1, (struct store_word[]){ STORE_TEXT("PING") });
        /* the answer to AUTH; that to PING tells whether the default user needs a password */
        answers = take_answers(store, deadline_ns, 1, &answer);
        const bool is_refused = answers && answer.type == STORE_ERROR;
        const bool is_wrong = is_refused && begins_with(&answer, "WRONGPASS");
        *wants_password = is_wrong && user != NULL;
        if (is_refused && (user != NULL || !(is_wrong || begins_with(&answer, "ERR AUTH"))))
            return false;
    } else {
        store_ask(store, 1, (struct store_word[]){ STORE_TEXT("PING") });
    }
    answers = answers && take_answers(store, deadline_ns, 1, &answer);
    /* The user may have no right to PING. */
    bool is_denied = answers && store_is_denied(&answer);
    *wants_password = answers && answer.type == STORE_ERROR && begins_with(&answer, "NOAUTH");
    /* Then the next request is refused too, and its caller knows whether to wait or give up. */
    store->takes_no_writes =
        answers && answer.type == STORE_ERROR && begins_with(&answer, "LOADING");
    return answers && (answer.type == STORE_WORD || is_denied || store->takes_no_writes);
}

/* Whether the connection is still open. The node may have closed it since the last request. */
static bool is_still_open(struct store *store)
{
    if (store->is_open && store->connection.in.size == store->answer)
        (void)connection_wait(&store->connection, 0);
    if (store->is_open && store->connection.state == CONNECTION_ENDED)
        store_leave(store);
    return store->is_open;
}

/* Selects the database of --db. Returns 0, an exit code after printing the reason, or -1: the node
 * does not answer. */
static int choose_database(struct store *store)
{
    const char *database = cli_value(store->cli, OPTION_DATABASE);
    struct store_answer answer;

    if (database == NULL)
        database = "0";
    if (strtol(database, NULL, 10) == store->database)
        return 0;
    store_ask(store, 2,
              (struct store_word[]){ STORE_TEXT("SELECT"), { database, strlen(database) } });
    if (!store_answer(store, &answer))
        return -1;
    if (answer.type != STORE_ERROR) {
        store->database = (int)strtol(database, NULL, 10);
        return 0;
    }
    int code = store_refused(store, &answer);
    store_leave(store); /* the node would refuse all else on this connection */
    return code;
}

static void write_reason(const struct connection *connection, char *text, size_t size)
{
    const uint8_t *front = buffer_front(&connection->in);
    struct connection_fault fault;
    char place[PLACE_TEXT_MAX];
    int end = 1;

    if (connection->in.size == 0 || connection_find_fault(connection, &fault)) {
        (void)connection_reason(connection, text, size);
        return;
    }
    while ((size_t)end < connection->in.size && front[end] >= ' ' && front[end] <= '~')
        end++;
    (void)place_text(&connection->place, place);
    if (*front == '-')
        (void)snprintf(text, size, "%s says: %.*s", place, end - 1, (const char *)front + 1);
    else
        (void)snprintf(text, size, "%s does not know Redis's protocol: is it an older raftkv?",
                       place);
}

/* Tries each node once. Returns like choose_database(): -1, with the reason of the last one, if no
 * node answers, or if they want a password. `may_be_busy`: one took the connection, and was silent. */
static int try_nodes(struct store *store, bool *wants_password, bool *may_be_busy,
                     char reason[static CONNECTION_REASON_MAX])
{
    int code = -1;

    *may_be_busy = false;
    for (int i = 0; i < store->cli->places.count && code < 0 && !*wants_password; i++) {
        if (store->is_open)
            store_leave(store);
        store->is_open = greet(store, wants_password);
        if (store->is_open)
            code = choose_database(store);
        if (code >= 0 || *wants_password)
            break;
        *may_be_busy |= store->connection.state == CONNECTION_UP && store->connection.in.size == 0;
        write_reason(&store->connection, reason, CONNECTION_REASON_MAX);
        store_leave(store);
    }
    return code;
}

int store_open(struct store *store)
{
    return store_open_until(store, 0);
}

int store_open_until(struct store *store, uint64_t deadline_ns)
{
    char reason[CONNECTION_REASON_MAX] = "";
    bool wants_password = false, may_be_busy = false;
    const uint64_t busy_until_ns = cli_deadline_ns(store->cli);

    int code = cli_find_nodes(store->cli);
    if (code != 0)
        return code;
    code = is_still_open(store) ? choose_database(store) : -1;
    if (code < 0)
        code = try_nodes(store, &wants_password, &may_be_busy, reason);
    while (code < 0 && !wants_password &&
           os_now_ns(store->cli->os) <
               (may_be_busy && deadline_ns < busy_until_ns ? busy_until_ns : deadline_ns)) {
        pace_retry();
        code = try_nodes(store, &wants_password, &may_be_busy, reason);
    }
    if (code >= 0)
        return code;
    connection_close(&store->connection);
    if (wants_password)
        return cli_say(CLI_MISUSED, "the nodes want %s: see --password-file",
                       store->cli->password[0] == '\0' ? "a password" : "another password");
    return cli_say(CLI_NOT_DONE, "no node answers: %s", reason);
}

/* -- Databases --------------------------------------------------------------------------------- */

static void ask_for_database(struct store *store, int database)
{
    char digits[12];
    int size = snprintf(digits, sizeof digits, "%d", database);

    store_ask(store, 2, (struct store_word[]){ STORE_TEXT("SELECT"), { digits, (size_t)size } });
}

int store_count_keys(struct store *store, uint64_t keys[static KV_DATABASES])
{
    struct store_answer answers[2], last;
    int code = 0;

    for (int i = 0; i < KV_DATABASES; i++) {
        ask_for_database(store, i);
        store_ask(store, 1, (struct store_word[]){ STORE_TEXT("DBSIZE") });
    }
    ask_for_database(store, store->database);
    for (int i = 0; i < KV_DATABASES; i++) {
        if (!store_answers(store, 2, answers))
            return cli_say(CLI_NOT_DONE, "the node has stopped answering");
        bool exists = answers[0].type != STORE_ERROR; /* older nodes have one */
        if (exists && answers[1].type == STORE_ERROR && code == 0)
            code = store_refused(store, &answers[1]);
        keys[i] = exists && answers[1].type == STORE_NUMBER ? (uint64_t)answers[1].number : 0;
    }
    return store_answer(store, &last) ? code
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
static int refuse_other_version(const struct store_answer *error)
{
    uint64_t version = strtoull((const char *)error->bytes + 8, NULL, 10);

    if (version == 0)
        return cli_say(CLI_NO, "there is no such key");
    return cli_say(CLI_NO, "the key has version %" PRIu64, version);
}

int store_refused(const struct store *store, const struct store_answer *error)
{
    /* Redis's words for a value that is too long. More may follow. */
    const char *text = (const char *)error->bytes;
    int exit_code = CLI_NO;

    for (size_t i = 0; i < REFUSAL_COUNT; i++)
        if (begins_with(error, refusals[i].code))
            exit_code = refusals[i].exit_code;
    /* If several nodes were asked, the reason of the last one does not help. */
    if (store_is_cut_off(error) && store->cli->places.count > 1)
        return cli_say(exit_code, "no node knows a leader: `raftkv status` says what to do");
    if (begins_with(error, "VERSION"))
        return refuse_other_version(error);
    if (store_is_of_type(error))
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

bool store_is_cut_off(const struct store_answer *error)
{
    return begins_with(error, "CLUSTERDOWN");
}

bool store_is_of_type(const struct store_answer *error)
{
    return error->type == STORE_ERROR && begins_with(error, "WRONGTYPE");
}

bool store_is_gone(const struct store_answer *error)
{
    static const char no_key[] = "ERR no such key";

    return error->type == STORE_ERROR &&
           (begins_with(error, "WRONGTYPE") || begins_with(error, "NOGROUP") ||
            (error->size == sizeof no_key - 1 && memcmp(error->bytes, no_key, error->size) == 0));
}

bool store_is_denied(const struct store_answer *error)
{
    return error->type == STORE_ERROR && begins_with(error, "NOPERM");
}

bool store_wants_less(const struct store_answer *error)
{
    static const char end[] = "ask for less at a time";
    const size_t size = sizeof end - 1;

    return error->type == STORE_ERROR && error->size >= size &&
           memcmp(error->bytes + error->size - size, end, size) == 0;
}

bool store_may_pass(const struct store_answer *error)
{
    for (size_t i = 0; i < REFUSAL_COUNT; i++)
        if (begins_with(error, refusals[i].code))
            return refusals[i].may_pass;
    return false;
}

/* -- A request with its answer ------------------------------------------------------------------ */

int store_call(struct cli *cli, bool writes, int count, const struct store_word *words,
               struct store_answer *answer)
{
    struct store *store = store_of(cli);

    for (int i = 0;; i++) {
        int code = store_open(store);
        if (code != 0)
            return code;
        store_ask(store, count, words);
        if (store_answer(store, answer)) {
            if (answer->type != STORE_ERROR)
                return 0;
            if (!store_is_cut_off(answer) || i + 1 >= cli->places.count)
                return store_refused(store, answer);
            store_leave(store);
            continue;
        }
        char reason[CONNECTION_REASON_MAX];
        (void)connection_reason(&store->connection, reason, sizeof reason);
        store_leave(store);
        if (writes && !store->takes_no_writes)
            return cli_say(CLI_UNCERTAIN, "%s: it is not known whether the write was carried out",
                           reason);
        if (i == cli->places.count)
            return cli_say(CLI_NOT_DONE, "no answer: %s", reason);
    }
}
