#include "cli/cluster/admin_client.h"

#include <stdio.h>
#include <string.h>

#include "cli/resp/pace.h"
#include "cli/status/cluster.h"
#include "cli/terminal/progress.h"

#define LOOK_NS 200000000ull /* how often progress is updated */

/* Finds a node that wants a password, another one, or TLS. The leader may be such a node. */
static const struct survey_node *find_denied(const struct survey *survey)
{
    for (int i = 0; i < survey->count; i++)
        if (survey->nodes[i].contact == SURVEY_DENIED || survey->nodes[i].contact == SURVEY_NO_TLS)
            return &survey->nodes[i];
    return NULL;
}

int admin_client_refuse(const struct cli *cli, const struct survey *survey)
{
    const struct survey_node *denied = find_denied(survey);
    char address[ADDRESS_TEXT_MAX];

    if (denied == NULL)
        return cli_say(CLI_NOT_DONE, "no leader was found: `raftkv status` says what to do");
    if (denied->contact == SURVEY_NO_TLS)
        return cli_say(CLI_NOT_DONE, "%s: %s", denied->fault.what, denied->fault.remedy);
    return cli_say(CLI_NOT_DONE, "%s wants %s, or a user with more rights: see --password-file",
                   address_text(&denied->address, address),
                   cli->password[0] == '\0' ? "a password" : "another password");
}

/* Whether another cluster of the same name has a leader. */
static bool has_rival(const struct survey *survey)
{
    for (int i = 0; i < survey->count; i++)
        if (cluster_is_rival(survey, &survey->nodes[i]) &&
            !survey_is(&survey->nodes[i], "leader", "none"))
            return true;
    return false;
}

/* Checks that the nodes belong to the cluster that the user means. Returns 0, or an exit code after
 * printing the reason. */
static int check_cluster(const struct cli *cli, const struct survey *survey)
{
    const struct survey_node *source = &survey->nodes[survey->source];
    struct survey_text name = survey_find(source->status, "cluster");
    char address[ADDRESS_TEXT_MAX];

    if (has_rival(survey))
        return cli_say(CLI_NOT_DONE,
                       "another cluster has the same name: `raftkv status` says how to end one");
    if (cli->has_config && !survey_is(source, "cluster", cli->config.cluster))
        return cli_say(CLI_NOT_DONE, "%s is for the cluster '%s', and %s belongs to '%.*s'",
                       cli->config.file, cli->config.cluster,
                       address_text(&source->address, address), name.size, name.bytes);
    return 0;
}

int admin_client_survey(struct cli *cli, struct survey *survey, const struct survey_node **leader)
{
    uint64_t deadline_ns = cli_deadline_ns(cli);
    struct progress progress;

    *survey = (struct survey){ .source = -1, .config_file = "" };
    int code = cli_find_nodes(cli);
    if (code != 0)
        return code;
    progress_begin(&progress, cli->os, "looking for a leader");
    survey_take(cli, survey);
    while (survey_leader(survey) == NULL && find_denied(survey) == NULL &&
           os_now_ns(cli->os) < deadline_ns) {
        survey_release(survey); /* an election may be under way, or the nodes are starting */
        progress_time(&progress);
        pace_retry();
        survey_take(cli, survey);
    }
    progress_end(&progress);
    *leader = survey_leader(survey);
    if (*leader == NULL)
        return admin_client_refuse(cli, survey);
    return check_cluster(cli, survey);
}

/* -- Sending a request ------------------------------------------------------------------------- */

static void send_line(struct connection *connection, const char *word, const char *rest)
{
    connection_send(connection, word, strlen(word));
    connection_send(connection, rest, strlen(rest));
    connection_send(connection, "\r\n", 2);
}

/* Reads a line without its line end. False: it has not come in time. */
static bool take_line(struct connection *connection, uint64_t deadline_ns,
                      char line[static ADMIN_LINE_MAX])
{
    size_t size = connection_need_line(connection, 0, deadline_ns);
    size_t kept = size < ADMIN_LINE_MAX ? size : ADMIN_LINE_MAX - 1;

    if (size == 0)
        return false;
    memcpy(line, buffer_front(&connection->in), kept);
    line[kept] = '\0';
    line[strcspn(line, "\r\n")] = '\0';
    buffer_take(&connection->in, size);
    return true;
}

static bool wait_for_line(struct cli *cli, struct connection *connection, const char *doing,
                          char line[static ADMIN_LINE_MAX])
{
    struct progress progress;
    bool has_line;

    if (doing == NULL)
        return take_line(connection, cli_deadline_ns(cli), line);
    progress_begin(&progress, cli->os, doing);
    do {
        has_line = take_line(connection, os_now_ns(cli->os) + LOOK_NS, line);
        progress_time(&progress);
    } while (!has_line && connection->state != CONNECTION_ENDED);
    progress_end(&progress);
    return has_line;
}

/* -- Reading the answer ------------------------------------------------------------------------ */

static const struct {
    const char *code;
    int exit_code;
} errors[] = {
    { "ERR_REFUSED ", CLI_NO },        { "ERR_UNAVAILABLE ", CLI_NOT_DONE },
    { "ERR_BUSY ", CLI_NOT_DONE },     { "ERR_NO_SPACE ", CLI_NOT_DONE },
    { "ERR_REDIRECT ", CLI_NOT_DONE }, { "ERR_TIMEOUT ", CLI_UNCERTAIN },
    { "ERR_CMD_ERR ", CLI_MISUSED },
};

/* The node's answer may mention `members`, a command of its own protocol: replaces it by the raftkv
 * command. */
static void name_our_command(char line[static ADMIN_LINE_MAX])
{
    static const char theirs[] = "`members`";
    char rest[ADMIN_LINE_MAX];
    char *at = strstr(line, theirs);

    if (at == NULL)
        return;
    (void)snprintf(rest, sizeof rest, "%s", at + sizeof theirs - 1);
    (void)snprintf(at, ADMIN_LINE_MAX - (size_t)(at - line), "`raftkv member list`%s", rest);
}

/* Converts the code at the front of an answer into an exit code, and leaves the text after it. */
static int read_answer(char line[static ADMIN_LINE_MAX])
{
    size_t skipped = strncmp(line, "OK", 2) == 0 ? 2 + (line[2] == ' ') : 0;
    int code = skipped > 0 ? CLI_DONE : CLI_NOT_DONE;

    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (strncmp(line, errors[i].code, strlen(errors[i].code)) == 0) {
            skipped = strlen(errors[i].code);
            code = errors[i].exit_code;
        }
    memmove(line, line + skipped, strlen(line + skipped) + 1);
    name_our_command(line);
    return code;
}

static int request_line(struct cli *cli, const struct address *address, const char *request,
                        const char *doing, char answer[static ADMIN_LINE_MAX])
{
    struct connection connection;
    bool has_answer = true;

    if (strpbrk(request, "\r\n") != NULL) { /* the node would read the rest as another request */
        (void)snprintf(answer, ADMIN_LINE_MAX, "names and addresses have no line end in them");
        return CLI_MISUSED;
    }
    connection_start(&connection, &cli->network, address);
    if (cli->password[0] != '\0') {
        cli_log_in(cli, &connection);
        has_answer = take_line(&connection, cli_deadline_ns(cli), answer);
    }
    bool is_refused = has_answer && cli->user != NULL && strncmp(answer, "OK", 2) != 0;
    if (!is_refused) {
        send_line(&connection, request, "");
        has_answer = has_answer && wait_for_line(cli, &connection, doing, answer);
    }
    if (!has_answer)
        (void)connection_reason(&connection, answer, ADMIN_LINE_MAX);
    bool was_up = connection.was_up;
    connection_close(&connection);
    if (has_answer)
        return read_answer(answer);
    return was_up ? CLI_UNCERTAIN : CLI_NOT_DONE;
}

int admin_client_ask(struct cli *cli, const struct address *address, const char *request,
                     const char *doing, char answer[static ADMIN_LINE_MAX])
{
    int code = request_line(cli, address, request, doing, answer);

    if (code == CLI_UNCERTAIN)
        return cli_say(code, "%s: it is not known whether it was done: see `raftkv status`",
                       answer);
    return code == 0 ? 0 : cli_say(code, "%s", answer);
}

int admin_client_try(struct cli *cli, const struct address *address, const char *request,
                     char answer[static ADMIN_LINE_MAX])
{
    int code = request_line(cli, address, request, NULL, answer);

    return code == 0 || code == CLI_NO ? code : cli_say(code, "%s", answer);
}
