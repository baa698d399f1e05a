#include "cli/status/status.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/status/judge.h"
#include "cli/status/run.h"
#include "cli/status/survey.h"
#include "cli/terminal/columns.h"
#include "cli/terminal/escape.h"

/* -- The table of nodes ------------------------------------------------------------------------ */

static const struct column columns[] = {
    { "NODE", true, 0 },        { "ADDRESS", false, 0 }, { "ROLE", false, 0 },
    { "REQUESTS/S", true, 10 }, { "TERM", true, 3 },     { "LAST", true, 7 },
    { "COMMITTED", true, 6 },   { "APPLIED", true, 8 },  { "LAG", true, 12 },
    { "DISK", true, 9 },        { "FLUSH", true, 11 },   { "MEMORY", true, 5 },
    { "CLIENTS", true, 4 },     { "UP", true, 1 },       { "VERSION", false, 2 },
};
#define COLUMN_COUNT ((int)(sizeof columns / sizeof columns[0]))

/* A value of the node's `status`, or "-" if it has none of that name. */
static void put_value(FILE *file, const struct survey_node *node, const char *name)
{
    struct survey_text value = survey_find(node->status, name);

    (void)fprintf(file, "%.*s\t", value.size > 0 ? value.size : 1,
                  value.size > 0 ? value.bytes : "-");
}

static void put_identity(FILE *file, const struct survey_node *node)
{
    char address[ADDRESS_TEXT_MAX];

    if (node->id == SURVEY_NO_ID)
        put_value(file, node, "id");
    else
        (void)fprintf(file, "%" PRIu32 "\t", node->id);
    (void)fprintf(file, "%s\t", address_text(&node->address, address));
    if (node->contact != SURVEY_ANSWERED)
        (void)fprintf(file, "%s\t", survey_contact_text(node));
    else if (node->id != SURVEY_NO_ID && strcmp(node->role, "learner") == 0)
        (void)fprintf(file, "learner\t");
    else
        put_value(file, node, node->id == SURVEY_NO_ID ? "membership" : "role");
}

/* Requests a second since the survey before; no text without one. */
static void put_rate(FILE *file, const struct status_view *view, const struct survey_node *node)
{
    const struct survey_node *before =
        view->before != NULL ? survey_node(view->before, node->id) : NULL;
    uint64_t ms =
        before != NULL ? survey_number(node, "uptime_ms") - survey_number(before, "uptime_ms") : 0;

    if (view->before == NULL)
        (void)fprintf(file, "\t");
    else if (node->contact != SURVEY_ANSWERED || before == NULL ||
             before->contact != SURVEY_ANSWERED || ms == 0 || ms > INT32_MAX) /* it has restarted */
        (void)fprintf(file, "-\t");
    else
        (void)fprintf(file, "%" PRIu64 "\t",
                      (survey_number(node, "requests") - survey_number(before, "requests")) * 1000 /
                          ms);
}

/* How many entries of the leader are not on the node's disk. */
static void put_lag(FILE *file, const struct survey_node *leader, const struct survey_node *node)
{
    struct survey_text lag = { leader == node ? "0" : "-", 1 };

    if (leader != NULL && leader != node)
        (void)survey_has_word(survey_member(leader->members, node->id), "behind=", &lag);
    (void)fprintf(file, "%.*s\t", lag.size, lag.bytes);
}

/* The time that 99 of 100 flushes have not exceeded, or the longest recent one if that is
 * longer. */
static void put_flush(FILE *file, const struct survey_node *node)
{
    double usual_ms = (double)survey_number(node, "flush_us_p99") / 1000;
    /* 0: recent flushes were shorter than a heartbeat */
    double recent_ms = (double)survey_number(node, "flush_ms");
    double ms = recent_ms > usual_ms ? recent_ms : usual_ms;

    if (ms > 0)
        (void)fprintf(file, "%.*f ms\t", ms < 9.95 ? 1 : 0, ms < 0.1 ? 0.1 : ms);
    else
        (void)fprintf(file, "-\t"); /* an older version reports slow flushes only */
}

/* One row of the table, in the order of `columns`. */
static void put_node(FILE *file, const struct status_view *view, const struct survey_node *node)
{
    static const char *const log[] = { "term", "last_index", "commit_index", "applied_index" };
    uint64_t disk = survey_number(node, "log_bytes") + survey_number(node, "snapshot_bytes");
    uint64_t memory = survey_number(node, "store_bytes") +
                      survey_number(node, "clients_memory_bytes") +
                      survey_number(node, "log_cache_bytes");
    bool answers = node->contact == SURVEY_ANSWERED;
    char text[COLUMNS_TEXT_MAX];

    put_identity(file, node);
    put_rate(file, view, node);
    for (size_t i = 0; i < sizeof log / sizeof log[0]; i++)
        put_value(file, node, log[i]);
    put_lag(file, survey_leader(view->now), node);
    (void)fprintf(file, "%s\t", answers ? columns_bytes(disk, text) : "-");
    put_flush(file, node);
    (void)fprintf(file, "%s\t", answers ? columns_bytes(memory, text) : "-");
    put_value(file, node, "clients");
    (void)fprintf(file, "%s\t",
                  answers ? columns_time(survey_number(node, "uptime_ms"), text) : "-");
    put_value(file, node, "version");
    (void)fputc('\n', file);
}

/* -- Printing ---------------------------------------------------------------------------------- */

static void print_text(FILE *file, const char *text)
{
    escape_print(file, (const uint8_t *)text, strlen(text), false);
}

void status_print_finding(FILE *file, const struct cli_terminal *terminal,
                          const struct finding *finding)
{
    (void)fprintf(file, "%s", finding->is_warning ? terminal->bold : terminal->red);
    print_text(file, finding->text);
    (void)fprintf(file, "%s\n  ", terminal->plain);
    print_text(file, finding->remedy);
    if (finding->command[0] == '\0') {
        (void)fprintf(file, ".\n");
        return;
    }
    if (finding->where[0] != '\0')
        (void)fprintf(file, " (on %s)", finding->where);
    (void)fprintf(file, ":\n    %s%s%s\n", terminal->bold, finding->command, terminal->plain);
}

void status_print_nodes(FILE *file, const struct cli_terminal *terminal,
                        const struct status_view *view, const struct judge_verdict *verdict)
{
    const struct survey *survey = view->now;
    const struct survey_node *leader = survey_leader(survey);
    const char *colour = verdict->state == JUDGE_HEALTHY ? terminal->green : terminal->red;
    struct columns_rows rows;

    if (survey->source >= 0) {
        struct survey_text cluster = survey_find(survey->nodes[survey->source].status, "cluster");
        (void)fprintf(file, "Cluster %.*s: %s%s%s", cluster.size, cluster.bytes, colour,
                      judge_state_name(verdict->state), terminal->plain);
        if (leader != NULL)
            (void)fprintf(file, ", node %" PRIu32 " leads", leader->id);
        (void)fprintf(file, "\n\n");
        FILE *table = columns_begin(&rows);
        for (int i = 0; i < survey->count; i++)
            put_node(table, view, &survey->nodes[i]);
        columns_print(file, &rows, columns, COLUMN_COUNT, view->width);
        if (verdict->count + verdict->warning_count > 0)
            (void)fputc('\n', file);
    }
}

void status_print_findings(FILE *file, const struct cli_terminal *terminal,
                           const struct judge_verdict *verdict)
{
    for (int i = 0; i < verdict->count + verdict->warning_count; i++) {
        if (i > 0)
            (void)fputc('\n', file);
        status_print_finding(file, terminal, &verdict->findings[i]);
    }
}

/* -- The commands ------------------------------------------------------------------------------ */

/* Writes `raftkv` with the options of this call that name the nodes. */
static void write_self(const struct cli *cli, char *text, size_t size)
{
    static const enum cli_option options[] = {
        OPTION_CONNECT, OPTION_CONFIG, OPTION_CA, OPTION_CERT, OPTION_USER, OPTION_PASSWORD_FILE
    };
    char quoted[FACTS_COMMAND_MAX / 4];
    size_t used = (size_t)snprintf(text, size, "raftkv");

    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++) {
        const char *value = cli_value(cli, options[i]);
        if (value == NULL)
            continue;
        const struct survey_text word = { value, (int)strlen(value) };
        (void)facts_quote(word, quoted, sizeof quoted);
        if (quoted[0] != '\0' && used + strlen(quoted) + 20 < size)
            used += (size_t)snprintf(text + used, size - used, " %s %s",
                                     cli_options[options[i]].name, quoted);
    }
}

struct judge_verdict *status_judge(const struct cli *cli, const struct survey *survey)
{
    struct judge_verdict *verdict = malloc(sizeof *verdict);
    char self[FACTS_COMMAND_MAX / 2];

    if (verdict == NULL)
        abort();
    write_self(cli, self, sizeof self);
    judge(survey, self, verdict);
    return verdict;
}

int run_status(struct cli *cli)
{
    static const int exit_codes[] = { CLI_DONE, CLI_NO,
                                      CLI_NOT_DONE }; /* indexed by enum judge_state */
    const char *output = cli_value(cli, OPTION_OUTPUT);
    struct survey survey;

    int code = cli_find_nodes(cli);
    if (code != 0)
        return code;
    survey_take(cli, &survey);
    struct judge_verdict *verdict = status_judge(cli, &survey);
    if (output != NULL && strcmp(output, "json") == 0) {
        status_print_json(stdout, &survey, verdict);
    } else {
        const struct status_view view = { .now = &survey, .width = cli_columns() };
        status_print_nodes(stdout, &cli->terminal, &view, verdict);
        status_print_findings(stdout, &cli->terminal, verdict);
    }
    code = exit_codes[verdict->state];
    survey_release(&survey);
    free(verdict);
    return code;
}
