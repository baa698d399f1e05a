#include "cli/status/facts.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/status/cluster.h"
#include "cli/status/links.h"
#include "cli/terminal/columns.h"

#define CLOCK_AHEAD_MS 1000 /* a smaller difference is normal */
#define FEW_ENTRIES 50      /* so many entries are always on their way to a follower */

/* -- Commands for a node ----------------------------------------------------------------------- */

const char *facts_quote(struct survey_text word, char *quoted, size_t size)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-+:@%,=";
    char *to = quoted;

    quoted[0] = '\0';
    for (int i = 0; i < word.size; i++)
        if ((unsigned char)word.bytes[i] < ' ' || word.bytes[i] == 0x7f)
            return quoted;                /* a control character cannot be typed */
    if (4 * (size_t)word.size + 3 > size) /* a quote needs four letters */
        return quoted;
    if (word.size > 0 && strspn(word.bytes, plain) >= (size_t)word.size) {
        (void)snprintf(quoted, size, "%.*s", word.size, word.bytes);
        return quoted;
    }
    *to++ = '\'';
    for (int i = 0; i < word.size; i++) {
        if (word.bytes[i] == '\'') {
            memcpy(to, "'\\'", 3);
            to += 3;
        }
        *to++ = word.bytes[i];
    }
    *to++ = '\'';
    *to = '\0';
    return quoted;
}

/* Whether the server.json of `node` lists `other`. A node that runs with the wrong file does not
 * count. */
static bool lists(const struct survey_node *node, const struct survey_node *other)
{
    struct survey_text servers = survey_find(node->status, "servers");
    char address[ADDRESS_TEXT_MAX];

    return !node->is_other_cluster && survey_number(node, "id") == node->id &&
           survey_has_word(servers, address_text(&other->address, address), NULL);
}

/* Returns the path of a server.json that lists `node`: that of the node itself, or else that of
 * another node, since they may share one file. "FILE": none is known. */
static struct survey_text find_config(const struct survey *survey, const struct survey_node *node)
{
    const struct survey_node *source = lists(node, node) ? node : NULL;

    if (survey->source < 0)
        return (struct survey_text){ survey->config_file, (int)strlen(survey->config_file) };

    for (int i = 0; i < survey->count && source == NULL; i++)
        if (lists(&survey->nodes[i], node))
            source = &survey->nodes[i];
    return source != NULL ? survey_find(source->status, "config_file")
                          : (struct survey_text){ "FILE", 4 };
}

/* Writes the command that starts the node: "raftkv-server --config FILE 3". A learner, or a node
 * that no known file lists, may have no data yet. It gets --join, as otherwise it could begin a new
 * cluster. */
static void put_server(FILE *facts, const struct survey *survey, const struct survey_node *node)
{
    const struct survey_node *source = survey->source >= 0 ? &survey->nodes[survey->source] : node;
    char file[FACTS_COMMAND_MAX / 2], address[ADDRESS_TEXT_MAX];

    (void)facts_quote(find_config(survey, node), file, sizeof file);
    (void)fprintf(facts, "raftkv-server --config %s", file[0] != '\0' ? file : "FILE");
    if (source != node && (strcmp(file, "FILE") == 0 || strcmp(node->role, "learner") == 0))
        (void)fprintf(facts, " --join %s", survey_log_address(source, address));
    (void)fprintf(facts, " %" PRIu32 "\n", node->id);
}

/* Whether the node runs as a systemd service (debian/raftkv@.service). A node that does not answer
 * is taken to run like the one that named it. Older versions do not report `service`. */
static bool is_service(const struct survey *survey, const struct survey_node *node)
{
    if (node->status[0] == '\0' && survey->source < 0)
        return survey->has_services;
    if (node->status[0] == '\0')
        node = &survey->nodes[survey->source];
    return survey_is(node, "config_file", CONFIG_SERVICE_FILE) && !survey_is(node, "service", "no");
}

/* Shell code for the process id of a node, found by its port: an id that the node reports could be
 * that of a container. `ss` is on nearly every machine; `fuser` is not. */
#define PROCESS "$(ss -Hltnp sport = :%u | grep -m1 -oP 'raftkv-server\",pid=\\K\\d+')"

/* Writes the commands that start, restart, reload and stop the node, and the one that continues a
 * suspended process. systemd restarts a service that ends by itself, so `stop` must disable it. On SIGTERM, a
 * node first transfers its leadership, which takes a moment. */
static void put_commands(FILE *facts, const struct survey *survey, const struct survey_node *node,
                         uint32_t id)
{
    unsigned port = node->address.port;

    if (is_service(survey, node)) {
        (void)fprintf(facts,
                      "service yes\nstop systemctl disable --now raftkv@%" PRIu32
                      "\nwake systemctl kill --signal=CONT raftkv@%" PRIu32
                      "\nreload systemctl reload raftkv@%" PRIu32
                      "\nrestart systemctl restart raftkv@%" PRIu32 "\n",
                      id, id, id, id);
        return;
    }
    (void)fprintf(facts,
                  "service no\nstop kill " PROCESS "\nwake kill -CONT " PROCESS
                  "\nreload kill -HUP " PROCESS "\nserver ",
                  port, port, port);
    put_server(facts, survey, node);
    if (survey_is(node, "spawned", "yes")) {
        (void)fprintf(facts, "restart kill " PROCESS "\n", port);
    } else {
        (void)fprintf(facts, "restart set " PROCESS "; kill $1; tail --pid=$1 -f /dev/null; ",
                      port);
        put_server(facts, survey, node);
    }
}

/* Writes the address that the node reports, since users of --connect may have no server.json. It
 * may come from another program than a node, so only plain characters are taken. */
static void put_address(FILE *facts, const struct survey_node *node)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-:_ ";
    struct survey_text address = survey_find(node->status, "address");
    bool is_plain = address.size > 0 && strspn(address.bytes, plain) >= (size_t)address.size;

    (void)fprintf(facts, "own_address %s%.*s\n", is_plain ? " " : "", is_plain ? address.size : 0,
                  address.bytes);
}

/* -- The disk ---------------------------------------------------------------------------------- */

/* Writes the path of the node's disk, its free space, and how slow it is, as far as the node
 * reports them. */
static void put_disk(FILE *facts, const struct survey_node *node)
{
    struct survey_text path = survey_find(node->status, "path");
    uint64_t total_bytes = survey_number(node, "disk_total_bytes");
    uint64_t flush_ms = survey_number(node, "flush_ms");
    char left[COLUMNS_TEXT_MAX], all[COLUMNS_TEXT_MAX], folder[FACTS_COMMAND_MAX / 2];
    bool is_known = path.size > 0 && facts_quote(path, folder, sizeof folder)[0] != '\0';

    if (is_known)
        (void)fprintf(facts, "folder %s/%" PRIu32 "\n", folder, node->id);
    (void)fprintf(facts, "folder_known %s\nbackups %s\nspace  (Path '%.*s' on %s",
                  is_known ? "yes" : "no",
                  is_known && survey_number(node, "disk_full_backups") > 0 ? "yes" : "no",
                  path.size, path.bytes, node->address.host);
    if (total_bytes > 0)
        (void)fprintf(facts, ", %s of %s free",
                      columns_bytes(survey_number(node, "disk_free_bytes"), left),
                      columns_bytes(total_bytes, all));
    if (flush_ms > 0)
        (void)fprintf(facts, ")\nflush : a write took %" PRIu64 " ms\n", flush_ms);
    else
        (void)fprintf(facts, ")\nflush : a write has not ended yet\n");
}

/* -- Versions and clocks ----------------------------------------------------------------------- */

/* Below 0 if version `one` is older than `other`: "0.9.1" is older than "0.10". */
static int compare_versions(struct survey_text one, struct survey_text other)
{
    char first[32], second[32];

    (void)snprintf(first, sizeof first, "%.*s", one.size, one.bytes);
    (void)snprintf(second, sizeof second, "%.*s", other.size, other.bytes);
    return strverscmp(first, second);
}

static struct survey_text find_newest_version(const struct survey *survey)
{
    struct survey_text newest = { "", 0 };

    for (int i = 0; i < survey->count; i++) {
        struct survey_text version = survey_find(survey->nodes[i].status, "version");
        if (version.size > 0 && (newest.size == 0 || compare_versions(version, newest) > 0))
            newest = version;
    }
    return newest;
}

/* Whether the node reports `open`, which older builds do not. Builds between two releases may have
 * the same version number. */
static bool tells_all(const struct survey_node *node)
{
    return survey_find(node->status, "open").size > 0;
}

/* In what the node is older than others: "version", "build" or "no". */
static const char *find_age(const struct survey *survey, const struct survey_node *node)
{
    struct survey_text version = survey_find(node->status, "version");

    if (compare_versions(version, find_newest_version(survey)) < 0)
        return "version";
    for (int i = 0; i < survey->count; i++)
        if (tells_all(&survey->nodes[i]) && !tells_all(node))
            return "build";
    return "no";
}

static int compare_numbers(const void *one, const void *other)
{
    int64_t first = *(const int64_t *)one, second = *(const int64_t *)other;

    return first < second ? -1 : first > second;
}

/* The median of all clocks, as milliseconds ahead of ours. Our clock counts too: if two nodes
 * differ, it decides which one is wrong. */
static int64_t find_clock(const struct survey *survey)
{
    int64_t ahead_ms[SURVEY_NODES_MAX + 1] = { 0 };
    size_t count = 1;

    for (int i = 0; i < survey->count; i++)
        if (survey_number(&survey->nodes[i], "wall_clock_ms") != 0)
            ahead_ms[count++] = survey->nodes[i].clock_ahead_ms;
    qsort(ahead_ms, count, sizeof ahead_ms[0], compare_numbers);
    return ahead_ms[count / 2];
}

static void put_clock(FILE *facts, const struct survey *survey, const struct survey_node *node)
{
    int64_t ahead_ms = node->clock_ahead_ms - find_clock(survey);
    bool is_wrong = survey_number(node, "wall_clock_ms") != 0 &&
                    llabs(ahead_ms) >= CLOCK_AHEAD_MS + node->clock_doubt_ms;

    (void)fprintf(facts, "clock %s\nclock_off %lld s %s\n", is_wrong ? "wrong" : "right",
                  (llabs(ahead_ms) + 500) / 1000, ahead_ms > 0 ? "ahead" : "behind");
}

/* -- Membership -------------------------------------------------------------------------------- */

/* Whether the node was removed from the cluster. It may not know that yet, but ids are never
 * reused: an id up to the highest one that is not in the list was removed. */
static bool was_removed(const struct survey *survey, const struct survey_node *node)
{
    return survey_is(node, "membership", "removed") ||
           survey_number(node, "id") <= survey_number(&survey->nodes[survey->source], "highest_id");
}

/* How many entries a voter still lacks while it catches up with the leader. */
static uint64_t count_missing(const struct survey_node *leader, const struct survey_node *node)
{
    if (leader == NULL || !survey_is(node, "ready", "no") || strcmp(node->role, "voter") != 0 ||
        !links_exist(node, leader)) /* without a connection it does not catch up */
        return 0;
    uint64_t commit_index = survey_number(leader, "commit_index");
    uint64_t applied_index = survey_number(node, "applied_index");
    return applied_index < commit_index ? commit_index - applied_index : 0;
}

static void put_membership(FILE *facts, const struct survey *survey, const struct survey_node *node)
{
    const struct survey_node *leader = survey_leader(survey),
                             *source = &survey->nodes[survey->source];
    struct survey_text ours = survey_find(source->status, "cluster");
    uint64_t missing = count_missing(leader, node);
    bool is_member = node->id != SURVEY_NO_ID;
    bool is_up =
        leader != NULL && survey_has_word(survey_member(leader->members, node->id), "up", NULL);
    char address[ADDRESS_TEXT_MAX];

    (void)fprintf(facts, "next %" PRIu64 "\njoin %s\nours %.*s\n",
                  survey_number(source, "highest_id") + 1, survey_log_address(source, address),
                  ours.size, ours.bytes);
    (void)fprintf(facts, "member %s\nstranger %s\nmisplaced %s\nlost %s\nup %s\n",
                  is_member                   ? "yes"
                  : was_removed(survey, node) ? "removed"
                                              : "no",
                  node->is_other_cluster ? "yes" : "no",
                  is_member && survey_number(node, "id") != node->id ? "yes" : "no",
                  links_has_lost_data(node) ? "yes" : "no", is_up ? "yes" : "no");
    (void)fprintf(facts, "behind %s\nentries %" PRIu64 "\n", missing > FEW_ENTRIES ? "yes" : "no",
                  missing);
}

void facts_put_fault(FILE *facts, const struct connection_fault *fault)
{
    const char *remedy = fault->remedy;

    if (strncmp(remedy, "raftkv ", 7) == 0)
        (void)fprintf(facts, "renew yes\nfault %s\nremedy %s\n", fault->what, remedy);
    else
        (void)fprintf(facts, "renew no\nfault %s\nremedy %c%s\n", fault->what,
                      toupper((unsigned char)remedy[0]), remedy + 1);
}

/* The lines that the node itself has sent come last: the first line of a name counts, so they
 * cannot change the advice. */
void facts_put_node(FILE *facts, const struct survey *survey, const struct survey_node *node)
{
    struct survey_text newest = find_newest_version(survey);
    uint32_t id = node->id != SURVEY_NO_ID ? node->id : survey_id(node);
    enum survey_contact contact =
        node->contact == SURVEY_NOT_ASKED ? SURVEY_UNREACHABLE : node->contact;
    const char *has_leader = cluster_has_leader(survey) ? "yes" : "no";
    char address[ADDRESS_TEXT_MAX];

    (void)fprintf(facts,
                  "node %" PRIu32 "\nplace %s\nhost %s\nport %u\ncontact %s\n"
                  "has_leader %s\ncan_replace %s\nold %s\nnewest %.*s\nslow %s\n",
                  id, address_text(&node->address, address), node->address.host,
                  (unsigned)node->address.port, survey_contact_name(contact), has_leader,
                  has_leader, find_age(survey, node), newest.size, newest.bytes,
                  cluster_find(survey, "disk_slow", "yes") == UINT64_C(1) << (node - survey->nodes)
                      ? "yes"
                      : "no");
    (void)fprintf(facts, "lacks_key %s\n", links_lacks_key(survey, node) ? "yes" : "no");
    if (contact == SURVEY_NO_TLS)
        facts_put_fault(facts, &node->fault);
    put_commands(facts, survey, node, id);
    put_address(facts, node);
    put_disk(facts, node);
    put_clock(facts, survey, node);
    if (survey->source >= 0)
        put_membership(facts, survey, node);
    (void)fprintf(facts, "%s", node->status);
}
