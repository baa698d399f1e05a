#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/cluster/chown.h"
#include "cli/cluster/run.h"
#include "cli/terminal/columns.h"
#include "cli/terminal/progress.h"
#include "server/node/survivor.h"
#include "server/os/os_linux.h"

#define ANSWER_MAX 80

/* A data directory that could begin the new cluster. Each has its own `os`, which holds the lock of
 * the folder. */
struct candidate {
    struct os *os;
    struct survivor *survivor;
};

static void drop(struct candidate *candidate)
{
    survivor_close(candidate->survivor);
    os_linux_free(candidate->os);
    *candidate = (struct candidate){ 0 };
}

/* Prints what `folder` has, and keeps it as `best` if its last entry is newer. */
static int look_at(const char *folder, const struct node_listener *listener, struct candidate *best)
{
    struct candidate next = { .os = os_linux_new() };
    struct error error;
    int code = 0;

    if (next.os == NULL)
        return cli_say(CLI_NOT_DONE, "out of memory");
    next.survivor = survivor_open(next.os, folder, listener, &error);
    if (next.survivor == NULL)
        code = cli_say(error.code == -ENOENT ? CLI_MISUSED : CLI_NOT_DONE, "%s", error.text);
    else
        survivor_tell(next.survivor, listener);
    if (code == 0 && best->survivor != NULL &&
        !survivor_is_of_cluster(next.survivor, best->survivor))
        code = cli_say(CLI_MISUSED, "'%s' and '%s' are of two clusters", folder,
                       survivor_folder(best->survivor));
    if (code == 0 && (best->survivor == NULL || survivor_is_ahead(next.survivor, best->survivor))) {
        struct candidate before = *best;
        *best = next;
        next = before;
    }
    drop(&next);
    return code;
}

static void explain(const struct cli *cli, const struct survivor *survivor)
{
    static const char *const points[] = {
        "If other nodes are left elsewhere, look at their folders too. Take the one whose last "
        "entry has the highest term, and of those the highest index.",
        "All entries are taken as committed, also writes that were never acknowledged. What only "
        "the lost nodes had is lost.",
        "The new cluster refuses a lost node that comes back. But a majority of the old voters is "
        "the old cluster again, and takes writes beside the new one: start none of them with its "
        "old data.",
    };

    printf("\nA new cluster can begin with '%s'%s. Before it does:\n", survivor_folder(survivor),
           cli->arguments.count > 1 ? ", which has the newest entry" : "");
    for (size_t i = 0; i < sizeof points / sizeof points[0]; i++) {
        printf("- ");
        columns_wrap(stdout, points[i], 2, 2);
    }
    printf("\n");
}

static int ask(const struct cli *cli, const char *path)
{
    char answer[ANSWER_MAX];

    if (cli_value(cli, OPTION_YES) != NULL)
        return 0;
    if (isatty(STDIN_FILENO) != 1)
        return cli_say(CLI_NO, "nothing has been done: add --yes to begin a new cluster in '%s'",
                       path);
    printf("Begin a new cluster in '%s'? (yes or no) ", path);
    (void)fflush(stdout);
    if (fgets(answer, sizeof answer, stdin) == NULL || strcmp(answer, "yes\n") != 0)
        return cli_say(CLI_NO, "nothing has been done");
    return 0;
}

static int begin(struct cli *cli, struct survivor *survivor)
{
    struct progress progress;
    char path[CONFIG_PATH_MAX + 16];
    uint32_t id = survivor_id(survivor);
    struct owner owner;
    struct error error;

    explain(cli, survivor);
    int code = cli_read_config(cli);
    if (code != 0)
        return code;
    if (survivor_check(survivor, cli->os, &cli->config, &error) < 0)
        return cli_say(error.code == -EEXIST ? CLI_NO : CLI_MISUSED, "%s", error.text);
    (void)snprintf(path, sizeof path, "%s/%" PRIu32, cli->config.path, id);
    code = ask(cli, path);
    if (code != 0)
        return code;
    chown_find(&owner, path);
    (void)snprintf(owner.like, sizeof owner.like, "%s", survivor_folder(survivor));
    progress_begin(&progress, cli->os, NULL);
    code = survivor_begin(survivor, cli->os, &cli->config, &progress.listener, &error);
    progress_end(&progress);
    if (code < 0)
        return cli_say(CLI_NOT_DONE, "%s", error.text);
    printf("'%s' holds a new cluster: start node %" PRIu32 ", and the others with --join\n", path,
           id);
    return chown_give(&owner);
}

int run_recover(struct cli *cli)
{
    struct progress progress;
    struct candidate best = { 0 };
    int code = 0;

    progress_begin(&progress, cli->os, NULL);
    for (int i = 0; i < cli->arguments.count && code == 0; i++)
        code = look_at(cli->arguments.words[i], &progress.listener, &best);
    progress_end(&progress);
    if (code == 0)
        code = begin(cli, best.survivor);
    drop(&best);
    return code;
}
