/* The commands for members and leadership. The leader decides whether a change is possible and
 * explains a refusal, for example if the cluster would lose its majority. This file does the
 * waiting: a new node is a learner until it has all data, and then becomes a voter. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cluster/admin_client.h"
#include "cli/cluster/run.h"
#include "cli/resp/pace.h"
#include "cli/status/judge.h"
#include "cli/status/links.h"
#include "cli/status/status.h"
#include "cli/terminal/columns.h"
#include "cli/terminal/progress.h"

#define ID_MAX INT32_MAX
#define PATIENCE_NS (60 * 1000000000ull) /* how long to wait for a node that is not connected */
#define NEAR_BYTES (1u << 20)
#define HINT_NS (2 * 1000000000ull)

/* -- Arguments --------------------------------------------------------------------------------- */

/* Reads argument `i` as the id of a node. Returns 0, or an exit code after printing the reason. */
static int read_id(const struct cli *cli, int i, uint32_t *id)
{
    const char *word = cli->arguments.words[i];
    uint64_t number = 0;

    *id = 0;
    if (!arguments_number(word, 0, ID_MAX, &number))
        return cli_say(CLI_MISUSED, "the id of a node is a number from 0 to %d, not '%s'", ID_MAX,
                       word);
    *id = (uint32_t)number;
    return 0;
}

/* Writes "HOST CLIENTPORT LOGPORT" of node `id`: arguments `i` to `i` + 2, or, without them, its
 * address in server.json. */
static int read_address(struct cli *cli, int i, uint32_t id, char address[static ADMIN_LINE_MAX])
{
    char *const *words = cli->arguments.words;

    if (cli->arguments.count == i + 3) {
        (void)snprintf(address, ADMIN_LINE_MAX, "%s %s %s", words[i], words[i + 1], words[i + 2]);
        return 0;
    }
    if (cli->arguments.count != i)
        return cli_say(CLI_MISUSED, "an address has three parts: HOST CLIENTPORT LOGPORT");
    int code = cli_read_config(cli);
    if (code != 0)
        return code;
    const struct config_server *server = config_find(&cli->config, id);
    if (server == NULL)
        return cli_say(CLI_MISUSED,
                       "%s does not list node %" PRIu32 ": give its HOST CLIENTPORT LOGPORT",
                       cli->config.file, id);
    (void)snprintf(address, ADMIN_LINE_MAX, "%s %u %u", server->host, (unsigned)server->client_port,
                   (unsigned)server->log_port);
    return 0;
}

/* -- Waiting for a learner --------------------------------------------------------------------- */

struct waiting {
    struct cli *cli;
    uint32_t id;
    bool promotes;       /* this command must promote the learner; else the leader does it */
    uint64_t most_bytes; /* the most that the learner has lacked */
    uint64_t left_bytes; /* what the learner lacked at the last look */
    uint64_t up_ns;      /* when the learner was last connected */
    bool has_hint;
    bool votes; /* the node is a voter now */
    struct progress progress;
};

#define WAIT_ON (-1) /* not an exit code: the waiting goes on */

/* Whether the learner lacks so little data that it can be promoted: from then on, writes may have
 * to wait for it. If clients write all the time, it is near when it no longer gets nearer. */
static bool is_near(struct waiting *waiting, struct survey_text line)
{
    struct survey_text value = { "0", 1 };

    (void)survey_has_word(line, "behind_bytes=", &value);
    uint64_t left = strtoull(value.bytes, NULL, 10);
    if (left > waiting->most_bytes)
        waiting->most_bytes = left;
    progress_note(&waiting->progress, waiting->most_bytes - left, waiting->most_bytes);
    bool is_near = left < NEAR_BYTES || left >= waiting->left_bytes;
    waiting->left_bytes = left;
    return is_near;
}

/* Prints what `raftkv status` says about the node that does not connect. */
static void explain(const struct waiting *waiting, const struct survey *survey,
                    const struct survey_node *node)
{
    struct judge_verdict *verdict = status_judge(waiting->cli, survey);

    (void)cli_say(0, "node %" PRIu32 " is not connected", waiting->id);
    for (int i = 0; i < verdict->count; i++) {
        const struct finding *finding = &verdict->findings[i];
        if (finding->node == waiting->id ||
            (finding->node == SURVEY_NO_ID && node->is_other_cluster))
            status_print_finding(stderr, &waiting->cli->terminal, finding);
    }
    free(verdict);
}

/* The learner is not connected: it may have to be started. A node that answers but takes no part
 * will never connect. */
static int wait_for_start(struct waiting *waiting, const struct survey *survey,
                          const struct survey_node *node)
{
    uint64_t away_ns = os_now_ns(waiting->cli->os) - waiting->up_ns;

    if (away_ns > PATIENCE_NS)
        return cli_say(CLI_NOT_DONE, "node %" PRIu32 " has not come, and stays a learner",
                       waiting->id);
    if (away_ns <= HINT_NS || waiting->has_hint)
        return WAIT_ON;
    progress_end(&waiting->progress);
    explain(waiting, survey, node);
    waiting->has_hint = true;
    return node->contact == SURVEY_ANSWERED && !links_takes_part(node) ? CLI_NOT_DONE : WAIT_ON;
}

/* The learner is connected: promotes it when it lacks little data. */
static int wait_for_data(struct waiting *waiting, const struct survey_node *leader,
                         struct survey_text line)
{
    char request[64], answer[ADMIN_LINE_MAX];

    waiting->up_ns = os_now_ns(waiting->cli->os);
    if (!is_near(waiting, line))
        return WAIT_ON;
    if (!waiting->promotes) /* replacing a learner ends with a learner */
        return survey_has_word(line, "replaces=", NULL) ? WAIT_ON : CLI_DONE;
    (void)snprintf(request, sizeof request, "member promote %" PRIu32, waiting->id);
    int code = admin_client_try(waiting->cli, &leader->address, request, answer);
    /* CLI_NO: refused for now, for example while another change is under way */
    return code == CLI_DONE || code == CLI_NO ? WAIT_ON : code;
}

static const char *last_part(const char *path)
{
    const char *slash = strrchr(path, '/');

    return slash != NULL ? slash + 1 : path;
}

/* Refuses to promote a node of another cluster. The nodes of a new server.json may not run yet
 * while those of an older one still have their ports. If they are on this machine, that can be
 * seen: the Path of server.json does not exist, and the node has its data in a folder of another
 * name. */
static int check_folder(const struct cli *cli, const struct survey_node *node)
{
    struct survey_text path = survey_find(node->status, "path");
    char folder[CONFIG_PATH_MAX];

    (void)snprintf(folder, sizeof folder, "%.*s", path.size, path.bytes);
    if (!cli->has_config || access(cli->config.path, F_OK) == 0 || errno != ENOENT ||
        access(folder, F_OK) != 0 || strcmp(last_part(folder), last_part(cli->config.path)) == 0)
        return 0;
    return cli_say(CLI_NOT_DONE,
                   "node %" PRIu32
                   " is not that of %s: its data is in '%s', and not in '%s', which "
                   "does not exist. If it is the one that you mean, name it by --connect",
                   node->id, cli->config.file, folder, cli->config.path);
}

/* Returns WAIT_ON or an exit code. */
static int look_at_member(struct waiting *waiting, const struct survey *survey,
                          const struct survey_node *leader)
{
    struct survey_text line = survey_member(leader->members, waiting->id);
    const struct survey_node *node = survey_node(survey, waiting->id);

    if (line.size == 0 || node == NULL)
        return cli_say(CLI_NO, "node %" PRIu32 " is not a member", waiting->id);
    int code = waiting->promotes ? check_folder(waiting->cli, node) : 0;
    if (code != 0)
        return code;
    waiting->votes =
        survey_has_word(line, "voter", NULL) && !survey_has_word(line, "replaces=", NULL);
    if (waiting->votes)
        return CLI_DONE;
    return survey_has_word(line, "up", NULL) ? wait_for_data(waiting, leader, line)
                                             : wait_for_start(waiting, survey, node);
}

static int look(struct waiting *waiting)
{
    const struct survey_node *leader;
    struct survey survey;

    int code = admin_client_survey(waiting->cli, &survey, &leader);
    if (code == 0)
        code = look_at_member(waiting, &survey, leader);
    survey_release(&survey);
    return code;
}

static int wait_for_vote(struct cli *cli, uint32_t id, bool promotes)
{
    struct waiting waiting = { .cli = cli,
                               .id = id,
                               .promotes = promotes,
                               .left_bytes = UINT64_MAX,
                               .up_ns = os_now_ns(cli->os) };
    int code;

    progress_begin(&waiting.progress, cli->os, NULL);
    while ((code = look(&waiting)) == WAIT_ON)
        pace_retry();
    progress_end(&waiting.progress);
    if (code != CLI_DONE)
        return code;
    printf("node %" PRIu32 " %s\n", id, waiting.votes ? "votes" : "has all data, and is a learner");
    return CLI_DONE;
}

/* -- The commands ------------------------------------------------------------------------------ */

static int ask_leader(struct cli *cli, const char *request)
{
    const struct survey_node *leader;
    char answer[ADMIN_LINE_MAX];
    struct survey survey;

    int code = admin_client_survey(cli, &survey, &leader);
    if (code == 0)
        code = admin_client_ask(cli, &leader->address, request, NULL, answer);
    survey_release(&survey);
    return code;
}

int run_member_add(struct cli *cli)
{
    char address[ADMIN_LINE_MAX], request[2 * ADMIN_LINE_MAX];
    uint32_t id;

    int code = read_id(cli, 0, &id);
    if (code == 0)
        code = read_address(cli, 1, id, address);
    if (code != 0)
        return code;
    (void)snprintf(request, sizeof request, "member add %" PRIu32 " %s", id, address);
    code = ask_leader(cli, request);
    if (code != 0)
        return code;
    printf("node %" PRIu32 " is a learner\n", id);
    (void)fflush(stdout);
    return cli_value(cli, OPTION_LEARNER) != NULL ? CLI_DONE : wait_for_vote(cli, id, true);
}

int run_member_promote(struct cli *cli)
{
    uint32_t id;
    int code = read_id(cli, 0, &id);

    return code == 0 ? wait_for_vote(cli, id, true) : code;
}

int run_member_remove(struct cli *cli)
{
    char request[64];
    uint32_t id;

    int code = read_id(cli, 0, &id);
    (void)snprintf(request, sizeof request, "member remove %" PRIu32, id);
    if (code == 0)
        code = ask_leader(cli, request);
    if (code == 0)
        printf("node %" PRIu32 " is no member any more: stop it\n", id);
    return code;
}

/* Returns the line without its first `count` words; size 0: nothing is left. */
static struct survey_text skip_words(struct survey_text line, int count)
{
    const char *end = line.bytes + line.size;

    for (; count > 0 && line.bytes < end; count--)
        line.bytes += strcspn(line.bytes, " \n") + 1;
    line.size = line.bytes < end ? (int)(end - line.bytes) : 0;
    return line;
}

/* Writes the address of a member from the member list: for a node that has lost its data and keeps
 * its address. */
static int find_address(struct cli *cli, uint32_t id, char address[static ADMIN_LINE_MAX])
{
    const struct survey_node *leader;
    struct survey survey;

    int code = admin_client_survey(cli, &survey, &leader);
    const struct survey_node *node = code == 0 ? survey_node(&survey, id) : NULL;
    if (code == 0 && node == NULL)
        code = cli_say(CLI_NO, "node %" PRIu32 " is not a member", id);
    if (code == 0) {
        const struct survey_text fields = skip_words(survey_member(leader->members, id), 1);
        int rest_size = skip_words(fields, 3).size;
        (void)snprintf(address, ADMIN_LINE_MAX, "%.*s", fields.size - rest_size - (rest_size > 0),
                       fields.bytes);
    }
    survey_release(&survey);
    return code;
}

int run_member_replace(struct cli *cli)
{
    char address[ADMIN_LINE_MAX], request[2 * ADMIN_LINE_MAX];
    uint32_t old_id, new_id;

    int code = read_id(cli, 0, &old_id);
    if (code == 0)
        code = read_id(cli, 1, &new_id);
    if (code != 0)
        return code;
    bool stays = old_id == new_id && cli->arguments.count == 2;
    code = stays ? find_address(cli, old_id, address) : read_address(cli, 2, new_id, address);
    if (code != 0)
        return code;
    (void)snprintf(request, sizeof request, "member replace %" PRIu32 " %" PRIu32 " %s", old_id,
                   new_id, address);
    code = ask_leader(cli, request);
    return code == 0 ? wait_for_vote(cli, new_id, false) : code;
}

/* -- Transferring leadership ------------------------------------------------------------------- */

/* Finds the connected voter that lacks the fewest entries; NULL: there is none. */
static const struct survey_node *find_successor(const struct survey *survey,
                                                const struct survey_node *leader)
{
    const struct survey_node *best = NULL;
    uint64_t least = UINT64_MAX;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        struct survey_text line = survey_member(leader->members, node->id), behind;
        if (strcmp(node->role, "voter") != 0 || !survey_has_word(line, "up", NULL) ||
            !survey_has_word(line, "behind=", &behind))
            continue;
        uint64_t entries = strtoull(behind.bytes, NULL, 10);
        if (entries < least) {
            least = entries;
            best = node;
        }
    }
    return best;
}

/* Waits until the node leads, or the time-out is over. */
static int wait_for_lead(struct cli *cli, uint32_t id)
{
    uint64_t deadline_ns = cli_deadline_ns(cli);
    const struct survey_node *leader;
    struct progress progress;
    struct survey survey;
    bool leads = false;

    progress_begin(&progress, cli->os, "handing the lead over");
    do {
        survey_take(cli, &survey);
        leader = survey_leader(&survey);
        leads = leader != NULL && leader->id == id;
        survey_release(&survey);
        progress_time(&progress);
        if (!leads)
            pace_retry();
    } while (!leads && os_now_ns(cli->os) < deadline_ns);
    progress_end(&progress);
    if (!leads)
        return cli_say(CLI_NOT_DONE, "node %" PRIu32 " has not taken the lead: see `raftkv status`",
                       id);
    printf("node %" PRIu32 " leads\n", id);
    return CLI_DONE;
}

int run_transfer(struct cli *cli)
{
    const struct survey_node *leader, *successor;
    char request[64], answer[ADMIN_LINE_MAX];
    struct survey survey;
    uint32_t id = SURVEY_NO_ID;

    int code = cli->arguments.count > 0 ? read_id(cli, 0, &id) : 0;
    if (code != 0)
        return code;
    code = admin_client_survey(cli, &survey, &leader);
    if (code == 0 && id == SURVEY_NO_ID) {
        successor = find_successor(&survey, leader);
        id = successor != NULL ? successor->id : SURVEY_NO_ID;
        if (successor == NULL)
            code = cli_say(CLI_NO, "no other voter is connected");
    }
    if (code == 0) {
        (void)snprintf(request, sizeof request, "transfer %" PRIu32, id);
        code = admin_client_ask(cli, &leader->address, request, NULL, answer);
    }
    survey_release(&survey);
    return code == 0 ? wait_for_lead(cli, id) : code;
}

/* -- member list ------------------------------------------------------------------------------- */

int run_member_list(struct cli *cli)
{
    static const struct column columns[] = {
        { "NODE", true, 0 },    { "ROLE", false, 0 },  { "ADDRESS", false, 0 },
        { "LOGPORT", true, 0 }, { "STATE", false, 0 },
    };
    char address[ADDRESS_TEXT_MAX];
    struct columns_rows rows;
    struct survey survey;

    int code = cli_find_nodes(cli);
    if (code != 0)
        return code;
    survey_take(cli, &survey);
    const struct survey_node *source = survey_leader(&survey);
    if (survey.source < 0) {
        code = admin_client_refuse(cli, &survey);
        survey_release(&survey);
        return code;
    }
    if (source == NULL)
        source = &survey.nodes[survey.source];
    FILE *file = columns_begin(&rows);
    for (int i = 0; i < survey.count && survey.nodes[i].id != SURVEY_NO_ID; i++) {
        const struct survey_node *node = &survey.nodes[i];
        /* A leader adds: leads, up, down, replaces=, behind= and so on. */
        struct survey_text state = skip_words(survey_member(source->members, node->id), 4);
        const char *contact = survey_contact_text(node);
        (void)fprintf(file, "%" PRIu32 "\t%s\t%s\t%u\t%.*s\n", node->id, node->role,
                      address_text(&node->address, address), (unsigned)node->log_port,
                      state.size > 0 ? state.size : (int)strlen(contact),
                      state.size > 0 ? state.bytes : contact);
    }
    columns_print(stdout, &rows, columns, 5, 0);
    survey_release(&survey);
    return CLI_DONE;
}
