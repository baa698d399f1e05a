#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "cli/cluster/admin_client.h"
#include "cli/cluster/chown.h"
#include "cli/cluster/run.h"
#include "cli/terminal/progress.h"
#include "server/node/node.h"

/* Writes the time in UTC: "2026-12-20T17-04-05". */
static void write_date(struct cli *cli, char *text, size_t size)
{
    const time_t now = (time_t)(os_wall_ms(cli->os) / 1000);
    struct tm date;

    if (gmtime_r(&now, &date) == NULL || strftime(text, size, "%Y-%m-%dT%H-%M-%S", &date) == 0)
        (void)snprintf(text, size, "backup");
}

/* Finds the member that has applied most entries; NULL: none answers. */
static const struct survey_node *find_newest(const struct survey *survey)
{
    const struct survey_node *best = NULL;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        if (node->contact == SURVEY_ANSWERED && node->id != SURVEY_NO_ID &&
            (best == NULL ||
             survey_number(node, "applied_index") > survey_number(best, "applied_index")))
            best = node;
    }
    return best;
}

/* Chooses the node that saves the backup: that of --node; or the leader, whose data has every write
 * that was acknowledged before; or, without a leader, the node with the most data. Returns 0, or an
 * exit code after printing the reason. */
static int choose_node(struct cli *cli, struct survey *survey, const struct survey_node **node)
{
    const char *word = cli_value(cli, OPTION_NODE);
    uint64_t id;

    if (word == NULL) {
        int code = admin_client_survey(cli, survey, node);
        if (*node != NULL)
            return code;
        *node = find_newest(survey);
        return *node != NULL ? 0 : code;
    }
    survey_take(cli, survey);
    *node = arguments_number(word, 0, INT32_MAX, &id) ? survey_node(survey, (uint32_t)id) : NULL;
    return *node != NULL ? 0 : cli_say(CLI_MISUSED, "--node: there is no member '%s'", word);
}

static void print_place(const struct survey_node *node, const char *name)
{
    struct survey_text path = survey_find(node->status, "path");

    if (path.size == 0) {
        (void)cli_say(0,
                      "node %" PRIu32
                      " is of an older version, and does not say where its data is: "
                      "<Path> is that of its server.json",
                      node->id);
        path = (struct survey_text){ "<Path>", 6 };
    }
    bool is_ipv6 = strchr(node->address.host, ':') != NULL;
    printf("%s%s%s:%.*s/%" PRIu32 "/backup/%s\n", is_ipv6 ? "[" : "", node->address.host,
           is_ipv6 ? "]" : "", path.size, path.bytes, node->id, name);
}

/* Warns if the backup may lack writes. Without a leader, the data of one node is better than
 * nothing, but must not pass for a complete backup. The node counts incomplete backups. Older
 * versions do not count them, and a node that has just lost its majority still reports that it
 * leads: so there must also be a leader before and after the backup. */
static int check_complete(struct cli *cli, struct survey *survey, uint32_t id)
{
    static const char counter[] = "incomplete_backups";
    uint64_t before = survey_number(survey_node(survey, id), counter);
    bool has_leader = survey_leader(survey) != NULL;

    survey_release(survey);
    survey_take(cli, survey);
    const struct survey_node *node = survey_node(survey, id);
    if (has_leader && survey_leader(survey) != NULL && node != NULL &&
        survey_number(node, counter) == before)
        return 0;
    return cli_say(CLI_NO, "this is what node %" PRIu32 " has: newer writes may be missing", id);
}

int run_snapshot_save(struct cli *cli)
{
    char date[32], request[ADMIN_LINE_MAX], answer[ADMIN_LINE_MAX];
    const struct survey_node *node = NULL;
    struct survey survey;

    write_date(cli, date, sizeof date);
    const char *name = cli->arguments.count > 0 ? cli->arguments.words[0] : date;
    if (strcmp(name, "-") == 0)
        return cli_say(CLI_MISUSED, "a backup is made on the disk of a node, and needs a name: "
                                    "`raftkv export` writes to the output");
    int code = cli_find_nodes(cli);
    if (code != 0)
        return code;
    code = choose_node(cli, &survey, &node);
    if (code == 0) {
        (void)snprintf(request, sizeof request, "snapshot save %s", name);
        code = admin_client_ask(cli, &node->address, request, "saving", answer);
    }
    if (code == 0) {
        print_place(node, name);
        code = check_complete(cli, &survey, node->id);
    }
    survey_release(&survey);
    return code;
}

/* -- Backup files and data directories --------------------------------------------------------- */

/* Prints what is wrong with a backup file. `code`: -errno. Returns the exit code. */
static int refuse_file(int code, const struct error *error)
{
    int exit_code = CLI_NOT_DONE;

    if (code == -EBADMSG || code == -EEXIST)
        exit_code = CLI_NO;
    else if (code == -ENOENT)
        exit_code = CLI_MISUSED;
    return cli_say(exit_code, "%s", error->text);
}

int run_snapshot_check(struct cli *cli)
{
    struct progress progress;
    struct error error;

    progress_begin(&progress, cli->os, NULL);
    int code = node_check_backup(cli->os, cli->arguments.words[0], &progress.listener, &error);
    progress_end(&progress);
    if (code < 0)
        return refuse_file(code, &error);
    printf("the file is whole\n");
    return CLI_DONE;
}

int run_snapshot_restore(struct cli *cli)
{
    struct progress progress;
    char folder[CONFIG_PATH_MAX + 16];
    struct owner owner;
    struct error error;
    uint32_t id = 0;

    int code = cli_read_server(cli, 1, &id);
    if (code != 0)
        return code;
    (void)snprintf(folder, sizeof folder, "%s/%" PRIu32, cli->config.path, id);
    chown_find(&owner, folder);
    progress_begin(&progress, cli->os, NULL);
    code = node_restore_backup(cli->os, &cli->config, id, cli->arguments.words[0],
                               &progress.listener, &error);
    progress_end(&progress);
    if (code < 0)
        return refuse_file(code, &error);
    printf("%s holds a new cluster: start node %" PRIu32 ", and the others with --join\n", folder,
           id);
    return chown_give(&owner);
}

int run_verify(struct cli *cli)
{
    struct progress progress;
    struct error error;
    uint32_t id = 0;

    int code = cli_read_server(cli, 0, &id);
    if (code != 0)
        return code;
    progress_begin(&progress, cli->os, NULL);
    code = node_verify(cli->os, &cli->config, id, &progress.listener, &error);
    progress_end(&progress);
    if (code == NODE_EXIT_FAILED) /* node_verify() has printed a line for each damage */
        return cli_say(CLI_NO, "the data directory is damaged");
    if (code != NODE_EXIT_OK)
        return cli_say(CLI_NOT_DONE, "the data directory could not be checked");
    printf("no damage\n");
    return CLI_DONE;
}
