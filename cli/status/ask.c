/* Asks all nodes for a survey at the same time, by the text protocol, which every version
 * speaks. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/status/survey.h"
#include "cli/terminal/escape.h"

#define NS_PER_MS 1000000
#define TIMEOUT_NS_MAX (2000ull * NS_PER_MS) /* a healthy node answers sooner */

#define ROUNDS_MAX 3
#define ANSWERS_BYTES_MAX (1u << 20) /* from one node; a real answer is far shorter */

struct question {
    struct survey_node *node;
    struct connection connection;
    uint64_t sent_ns;
    size_t looked_at; /* how much of `connection.in` count_answers() has read */
    int answers;      /* how many requests were answered */
    bool is_refused;  /* a request was refused: the password is missing or wrong */
    bool is_done;
};

/* Whether more lines of the same answer follow this line. */
static bool is_inner(const uint8_t *line, size_t size)
{
    return (size > 5 && memcmp(line, "STAT ", 5) == 0) ||
           (size > 7 && memcmp(line, "MEMBER ", 7) == 0);
}

static void count_answers(struct question *question)
{
    const uint8_t *front = buffer_front(&question->connection.in);
    size_t size = question->connection.in.size;

    while (question->looked_at < size) {
        const uint8_t *line = front + question->looked_at;
        const uint8_t *end = memchr(line, '\n', size - question->looked_at);
        if (end == NULL)
            return;
        question->answers += !is_inner(line, (size_t)(end - line));
        question->is_refused |= end - line > 12 && memcmp(line, "ERR_REFUSED ", 12) == 0;
        question->looked_at = (size_t)(end - front) + 1;
    }
}

/* Copies a line without its CR. It will be printed, and may come from another program than a node:
 * so '?' replaces characters that a terminal would obey. */
static char *take_text(const uint8_t *from, const uint8_t *end, char *to)
{
    while (from < end) {
        size_t count = escape_printable(from, (size_t)(end - from), false);
        if (count == 0 && *from != '\r')
            *to++ = '?';
        memcpy(to, from, count);
        to += count;
        from += count > 0 ? count : 1;
    }
    *to++ = '\n';
    return to;
}

/* Returns all lines that begin with `word`, without that word. The caller frees them. */
static char *take_lines(const struct buffer *in, const char *word)
{
    const uint8_t *at = buffer_front(in), *end = at + in->size;
    size_t word_size = strlen(word);
    char *lines = malloc(in->size + 1), *to = lines;

    if (lines == NULL)
        abort();
    while (at < end) {
        const uint8_t *line_end = memchr(at, '\n', (size_t)(end - at));
        if (line_end == NULL)
            break;
        if ((size_t)(line_end - at) > word_size && memcmp(at, word, word_size) == 0)
            to = take_text(at + word_size, line_end, to);
        at = line_end + 1;
    }
    *to = '\0';
    return lines;
}

static enum survey_contact contact_of(const struct question *question)
{
    const struct connection *connection = &question->connection;

    if (question->node->status[0] != '\0')
        return SURVEY_ANSWERED;
    if (connection_find_fault(connection, &question->node->fault))
        return SURVEY_NO_TLS;
    if (question->answers > 0)
        return question->is_refused ? SURVEY_DENIED : SURVEY_FOREIGN;
    if (connection->in.size > 0)
        return SURVEY_FOREIGN;
    if (connection->state == CONNECTION_UP)
        return SURVEY_SILENT;
    if (connection->was_up || connection->code == -ECONNREFUSED || connection->code == -ECONNRESET)
        return SURVEY_REFUSED; /* perhaps the node has just ended */
    if (connection->state == CONNECTION_LOOKING_UP || connection->code == -ENOENT ||
        connection->code == -EAGAIN)
        return SURVEY_NO_HOST;
    return SURVEY_UNREACHABLE;
}

static void note_clock(struct cli *cli, struct question *question)
{
    struct survey_node *node = question->node;
    uint64_t theirs_ms = survey_number(node, "wall_clock_ms");

    if (theirs_ms == 0)
        return;
    node->clock_ahead_ms = (int64_t)(theirs_ms - os_wall_ms(cli->os));
    node->clock_doubt_ms = (int64_t)((os_now_ns(cli->os) - question->sent_ns) / NS_PER_MS) + 1;
}

static void finish(struct cli *cli, struct question *question)
{
    struct survey_node *node = question->node;

    question->is_done = true;
    free(node->status);
    free(node->members);
    node->status = take_lines(&question->connection.in, "STAT ");
    node->members = take_lines(&question->connection.in, "MEMBER ");
    node->contact = contact_of(question);
    note_clock(cli, question);
    connection_close(&question->connection);
}

static void start(struct cli *cli, struct question *question, struct survey_node *node)
{
    static const char requests[] = "status\r\nmembers\r\nquit\r\n";

    *question = (struct question){ .node = node, .sent_ns = os_now_ns(cli->os) };
    connection_start(&question->connection, &cli->network, &node->address);
    if (cli->password[0] != '\0')
        cli_log_in(cli, &question->connection);
    connection_send(&question->connection, requests, sizeof requests - 1);
}

/* Whether a node has taken the connection, and none has answered: all may apply one long entry. */
static bool may_all_be_busy(const struct survey *survey, const struct question *questions,
                            int count)
{
    bool some_wait = false;

    for (int i = 0; i < survey->count; i++)
        if (survey->nodes[i].contact == SURVEY_ANSWERED)
            return false;
    for (int i = 0; i < count; i++)
        some_wait |= !questions[i].is_done && questions[i].connection.state == CONNECTION_UP;
    return some_wait;
}

/* Asks all nodes that were not asked yet, until all have answered or the time is up. */
static void ask(struct cli *cli, struct survey *survey)
{
    struct question *questions = calloc(SURVEY_NODES_MAX, sizeof *questions);
    struct connection *connections[SURVEY_NODES_MAX];
    int wanted = cli->password[0] != '\0' ? 3 : 2, count = 0, open;
    uint64_t timeout_ns = cli->timeout_ns < TIMEOUT_NS_MAX ? cli->timeout_ns : TIMEOUT_NS_MAX;
    uint64_t deadline_ns = os_now_ns(cli->os) + timeout_ns;
    const uint64_t last_ns = deadline_ns - timeout_ns + cli->timeout_ns;

    if (questions == NULL)
        abort();
    for (int i = 0; i < survey->count; i++)
        if (survey->nodes[i].contact == SURVEY_NOT_ASKED)
            start(cli, &questions[count++], &survey->nodes[i]);
    do {
        open = 0;
        for (int i = 0; i < count; i++) {
            struct question *question = &questions[i];
            if (question->is_done)
                continue;
            count_answers(question);
            if (question->answers >= wanted || question->connection.state == CONNECTION_ENDED ||
                question->connection.in.size > ANSWERS_BYTES_MAX)
                finish(cli, question);
            else
                connections[open++] = &question->connection;
        }
    } while (open > 0 &&
             connections_wait(connections, open,
                              may_all_be_busy(survey, questions, count) ? last_ns : deadline_ns));
    for (int i = 0; i < count; i++)
        if (!questions[i].is_done)
            finish(cli, &questions[i]);
    free(questions);
}

/* Whether systemd runs here (sd_booted(3)) and has the service of the package, whose nodes read this
 * file. In a container, the package is there without systemd. */
static bool is_file_of_services(const char *config_file)
{
    return strcmp(config_file, CONFIG_SERVICE_FILE) == 0 &&
           access("/run/systemd/system", F_OK) == 0 &&
           access("/lib/systemd/system/raftkv@.service", F_OK) == 0;
}

/* Takes what is known of the nodes from server.json, for when no node answers as a member. */
static void name_nodes(const struct cli *cli, struct survey *survey)
{
    survey->config_file = cli->config.file;
    survey->has_services = is_file_of_services(cli->config.file);
    for (int i = 0; i < survey->count; i++)
        for (int k = 0; k < cli->config.server_count; k++) {
            const struct config_server *server = &cli->config.servers[k];
            if (survey->nodes[i].address.port == server->client_port &&
                strcmp(survey->nodes[i].address.host, server->host) == 0)
                survey->nodes[i].id = server->id;
        }
}

void survey_take(struct cli *cli, struct survey *survey)
{
    *survey = (struct survey){ .source = -1, .config_file = "" };
    for (int i = 0; i < cli->addresses.count; i++)
        (void)survey_add(
            survey, &cli->addresses.items[i]); /* cannot fail: a survey has room for all places */
    ask(cli, survey);
    for (int round = 0; survey_arrange(survey) && round < ROUNDS_MAX; round++)
        ask(cli, survey); /* a node that was just found may have a newer member list */
    if (survey->source < 0 && cli->has_config)
        name_nodes(cli, survey);
}
