#include "cli/secure/closing.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/secure/steps.h"
#include "cli/status/cluster.h"
#include "cli/status/links.h"
#include "cli/terminal/columns.h"
#include "server/base/date.h"

/* Nodes as sets, like those of cluster_find(). */
struct nodes {
    const struct survey *survey;
    uint64_t members, silent, old;
    uint64_t without_key, without_certificate, mistaken, ending;
    uint64_t with_other_key, with_old_certificate;
    uint64_t open_links, open_clients; /* these accept plain ones */
    uint64_t with_plain_links, with_plain_clients;
};

static uint64_t plain_clients(const struct survey_node *node, bool is_plain)
{
    uint64_t all = survey_number(node, "clients"), with = survey_number(node, "clients_encrypted");

    if (survey_is(node, "clients_plain_from", "none") || all < with + is_plain)
        return 0;
    return all - with - is_plain;
}

/* Those that the others refuse; where that is not clear, all that refuse any. */
static uint64_t find_other_keys(const struct survey *survey)
{
    uint64_t refused = 0, refusing = 0;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        if (links_lacks_key(survey, node))
            refused |= UINT64_C(1) << i;
        if (survey_find(node->status, "other_key").size > 0 &&
            !survey_is(node, "other_key", "none"))
            refusing |= UINT64_C(1) << i;
    }
    return refused != 0 ? refused : refusing;
}

static void sort(struct nodes *nodes, bool is_plain)
{
    const struct survey *survey = nodes->survey;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        const uint64_t one = UINT64_C(1) << i;
        if (node->id == SURVEY_NO_ID || node->is_other_cluster)
            continue;
        nodes->members |= one;
        if (node->contact != SURVEY_ANSWERED)
            nodes->silent |= one;
        else if (survey_find(node->status, "client_tls").size == 0)
            nodes->old |= one;
        if (plain_clients(node, is_plain) > 0)
            nodes->with_plain_clients |= one;
    }
    nodes->without_key = nodes->members & cluster_find(survey, "peer_tls", "off");
    nodes->without_certificate = nodes->members & cluster_find(survey, "client_tls", "off");
    nodes->open_links = nodes->members & cluster_find(survey, "peer_tls", "allow");
    nodes->open_clients = nodes->members & cluster_find(survey, "client_tls", "allow");
    nodes->with_plain_links =
        nodes->members & ~nodes->silent & ~cluster_find(survey, "plain_links", "none");
    nodes->mistaken = nodes->members & cluster_find_mistaken(survey);
    nodes->ending = nodes->members & cluster_find_ending(survey);
    nodes->with_other_key = nodes->without_key != 0 ? 0 : nodes->members & find_other_keys(survey);
    nodes->with_old_certificate = nodes->members & cluster_find(survey, "certificate_kept", "yes");
}

/* -- The table --------------------------------------------------------------------------------- */

static void put_node(FILE *file, const struct survey_node *node, bool is_plain)
{
    const struct survey_text until = survey_find(node->status, "certificate_until"),
                             links = survey_find(node->status, "peer_tls"),
                             plain_links = survey_find(node->status, "plain_links"),
                             clients = survey_find(node->status, "client_tls");
    char address[ADDRESS_TEXT_MAX];

    (void)fprintf(file, "%" PRIu32 "\t%s\t", node->id, address_text(&node->address, address));
    if (node->contact != SURVEY_ANSWERED || until.size == 0) {
        (void)fprintf(file, "%s\t\t\t\t\n",
                      until.size == 0 && node->contact == SURVEY_ANSWERED
                          ? "too old"
                          : survey_contact_text(node));
        return;
    }
    (void)fprintf(file, "%.*s\t%.*s\t%.*s\t%" PRIu64 "\t%.*s\n", links.size, links.bytes,
                  plain_links.size, plain_links.bytes, clients.size, clients.bytes,
                  plain_clients(node, is_plain), until.size < DATE_DAY ? until.size : DATE_DAY,
                  until.bytes);
}

static void print_table(FILE *file, const struct nodes *nodes, bool is_plain)
{
    static const struct column columns[] = {
        { "NODE", true, 0 },
        { "ADDRESS", false, 0 },
        { "LINKS", false, 0 },
        { "PLAIN LINKS", false, 0 },
        { "CLIENTS", false, 0 },
        { "PLAIN CLIENTS", true, 0 },
        { "CERTIFICATE UNTIL", false, 0 },
    };
    struct columns_rows rows;
    FILE *table = columns_begin(&rows);

    for (int i = 0; i < nodes->survey->count; i++)
        if ((nodes->members >> i & 1) != 0)
            put_node(table, &nodes->survey->nodes[i], is_plain);
    columns_print(file, &rows, columns, sizeof columns / sizeof columns[0], 0);
    (void)fputc('\n', file);
}

/* -- The next step ----------------------------------------------------------------------------- */

/* Prints "Node 1 has" or "Nodes 1, 2 have", and the rest of the sentence. */
static void print_nodes(FILE *file, const struct nodes *nodes, uint64_t set, const char *rest)
{
    char *text = NULL;
    size_t size = 0;
    FILE *memory = open_memstream(&text, &size);

    if (memory == NULL)
        abort();
    cluster_put_nodes(memory, "", nodes->survey, set);
    if (fclose(memory) != 0)
        abort();
    text[0] = 'N';
    (void)fprintf(file, "%s%s", text, rest);
    free(text);
}

/* Prints from where plain clients come, each address once. */
static void print_plain_clients(FILE *file, const struct nodes *nodes)
{
    struct survey_text seen[SURVEY_NODES_MAX];
    const char *before = "";

    for (int i = 0; i < nodes->survey->count; i++) {
        seen[i] = (struct survey_text){ "", 0 };
        if ((nodes->with_plain_clients >> i & 1) == 0)
            continue;
        seen[i] = survey_find(nodes->survey->nodes[i].status, "clients_plain_from");
        for (const char *at = seen[i].bytes; at < seen[i].bytes + seen[i].size;) {
            char address[64];
            int size = (int)strcspn(at, ",\n"), k = 0;
            (void)snprintf(address, sizeof address, "%.*s", size, at);
            while (k < i && !survey_has_word(seen[k], address, NULL))
                k++;
            if (k == i) {
                (void)fprintf(file, "%s%s", before, address);
                before = ", ";
            }
            at += size + 1;
        }
    }
}

/* Prints the sentence that ends a step in server.json. */
static void print_reload(FILE *file, const struct nodes *nodes)
{
    const struct survey *survey = nodes->survey;
    uint16_t ports[SURVEY_NODES_MAX];
    int count = 0;

    for (int i = 0; i < survey->count; i++)
        if ((nodes->members >> i & 1) != 0)
            ports[count++] = survey->nodes[i].address.port;
    (void)fputs(", and let the nodes read it:\n    ", file);
    steps_print_reload(file, cluster_find(survey, "service", "yes") != 0, ports, count);
}

static void print_other_key(FILE *file, const struct nodes *nodes)
{
    print_nodes(file, nodes, nodes->with_other_key,
                ": another cluster key than other nodes have.\n  Give all the same ClusterKeyFile");
    print_reload(file, nodes);
}

/* All nodes may have the same files, so the first one speaks for the others. */
static void print_old_certificate(FILE *file, const struct nodes *nodes)
{
    int first = 0;

    while ((nodes->with_old_certificate >> first & 1) == 0)
        first++;
    const struct survey_text fault =
        survey_find(nodes->survey->nodes[first].status, "certificate_fault");
    print_nodes(file, nodes, nodes->with_old_certificate, ": the old certificate stays in use: ");
    (void)fprintf(file, "%.*s.\n  Mend the files", fault.size, fault.bytes);
    print_reload(file, nodes);
}

/* Steps that come before all others. Returns whether there is one. */
static bool print_first_step(FILE *file, const struct nodes *nodes)
{
    if (nodes->old != 0)
        print_nodes(file, nodes, nodes->old,
                    " cannot do this yet.\n  Install the version of the others there first.\n");
    else if (nodes->without_certificate == nodes->members)
        (void)fprintf(
            file,
            "%s.\n  Make keys and certificates; it says what to do with them:\n    raftkv "
            "secure init\n",
            nodes->without_key == nodes->members ? "Nothing is encrypted"
                                                 : "Clients cannot speak TLS");
    else if (nodes->with_other_key != 0)
        print_other_key(file, nodes);
    else if (nodes->with_old_certificate != 0)
        print_old_certificate(file, nodes);
    else if (nodes->mistaken != 0)
        print_nodes(file, nodes, nodes->mistaken,
                    ": clients do not accept the certificate.\n  Make another one:\n    raftkv "
                    "secure renew\n");
    else if (nodes->ending != 0)
        print_nodes(file, nodes, nodes->ending,
                    ": the certificate ends soon.\n  Make another one:\n    raftkv secure renew\n");
    else
        return false;
    return true;
}

static void print_clients(FILE *file, const struct nodes *nodes)
{
    (void)fprintf(file, "Clients without TLS: from ");
    print_plain_clients(file, nodes);
    (void)fprintf(
        file, ".\n  %s.\n",
        nodes->open_clients != 0
            ? "Let them speak TLS: they need ca.crt"
            : "They connected before it was required, and may go on until they connect again");
}

static void print_step(FILE *file, const struct nodes *nodes)
{
    const uint64_t without = nodes->without_key | nodes->without_certificate;
    const bool can_close_links = nodes->open_links != 0 && nodes->with_plain_links == 0;
    const bool can_close_clients = nodes->open_clients != 0 && nodes->with_plain_clients == 0;

    if (without != 0) {
        print_nodes(
            file, nodes, without,
            ": no cluster key, or no certificate.\n  Copy the folder there, add to server.json "
            "what the others have");
        print_reload(file, nodes);
        return;
    }
    if (nodes->with_plain_links != 0) {
        (void)fprintf(file,
                      "Some links between nodes are not encrypted yet.\n  They are made anew, "
                      "one after the other: ask again in some seconds.\n");
        return;
    }
    if (nodes->with_plain_clients != 0)
        print_clients(file, nodes);
    if (!can_close_links && !can_close_clients)
        return;
    (void)fprintf(file, "%s%s.\n  In server.json, on all machines, set %s%s%s to \"require\"",
                  nodes->with_plain_clients != 0 ? "\n" : "",
                  can_close_clients ? "No client is without TLS now" : "All nodes have the key",
                  can_close_links ? "\"PeerTls\"" : "",
                  can_close_links && can_close_clients ? " and " : "",
                  can_close_clients ? "\"ClientTls\"" : "");
    print_reload(file, nodes);
}

enum closing closing_print(FILE *file, const struct survey *survey, bool is_plain)
{
    struct nodes nodes = { .survey = survey };

    sort(&nodes, is_plain);
    if (nodes.members != 0)
        print_table(file, &nodes, is_plain);
    if (nodes.silent != 0 || nodes.members == 0)
        return CLOSING_UNKNOWN;
    if (print_first_step(file, &nodes))
        return CLOSING_GOES_ON;
    if ((nodes.without_key | nodes.without_certificate | nodes.open_links | nodes.open_clients |
         nodes.with_plain_clients) != 0) {
        print_step(file, &nodes);
        return CLOSING_GOES_ON;
    }
    const uint64_t open_to_all = nodes.members & cluster_find_open(survey, "guard", "none");
    if (open_to_all != 0) {
        (void)fprintf(file, "All connections are encrypted.\n\n");
        print_nodes(file, &nodes, open_to_all,
                    ": clients need no password.\n"
                    "  Make users for them (raftkv user add --help), and one for yourself:\n"
                    "    (umask 077; raftkv user add admin '~*' '&*' +@all > admin.password)\n"
                    "  When all clients log in as their users, let in nobody else:\n"
                    "    raftkv --user admin --password-file admin.password user set default off\n"
                    "  From then on, raftkv needs these two options too.\n");
        return CLOSING_GOES_ON;
    }
    const uint64_t by_certificates =
        nodes.members & cluster_find_open(survey, "guard", "certificates");
    const uint64_t old = nodes.members & cluster_find(survey, "version", "0.2.0");
    if (by_certificates != 0 && old != 0) {
        (void)fprintf(file, "All connections are encrypted.\n\n");
        print_nodes(file, &nodes, old,
                    ": in this version, the certificate of a user who is off or deleted has the "
                    "rights of `default`.\n"
                    "  Upgrade, or switch that user off:\n"
                    "    raftkv user set default off\n");
        return CLOSING_GOES_ON;
    }
    (void)fprintf(
        file, "The cluster is closed: all connections are encrypted, and clients must log in.\n");
    if (by_certificates != 0)
        (void)fprintf(file, "  Until the first user is made, each certificate has all rights.\n");
    return CLOSING_DONE;
}
