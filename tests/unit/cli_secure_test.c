/* What `raftkv secure` says: the names of certificates, when an authority needs a successor, and how a cluster is
 * closed, step by step. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/secure/authority.h"
#include "cli/secure/closing.h"
#include "cli/secure/names.h"

#define NODES 3
#define COUNT(table) ((int)(sizeof(table) / sizeof((table)[0])))

/* -- Names ------------------------------------------------------------------------------------- */

static const struct {
    const char *list, *found; /* all that there are then, or the error */
} lists[] = {
    { "db0", "db0" },
    { "db0,db1, 10.0.0.3", "db0, db1, 10.0.0.3" },
    { "db0,DB0,db0", "db0" },
    { "::1,0:0:0:0:0:0:0:1,0::1", "::1" },
    { "*.db.example.org", "*.db.example.org" },
    { "",
      "'' is no host: a name has letters, digits, '.', '-' and '_', and does not begin with '-'" },
    { "db0,",
      "'' is no host: a name has letters, digits, '.', '-' and '_', and does not begin with '-'" },
    { "db0:9000", "'db0:9000' is no host: give the port separately (ClientPort, LogPort)" },
    { "https://db0",
      "'https://db0' is no host: give the host alone, without http:// and without a path" },
    { "db 0", "'db 0' is no host: it has a space" },
    { "db*.org", "'db*.org' is no host: a name has letters, digits, '.', '-' and '_', and does not "
                 "begin with '-'" },
    { "1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20,21,22,23,24,25,26,27,28,29,30,31,32,33",
      "a certificate has at most 32 names" },
};

START_TEST(names_are_hosts_and_each_is_there_once)
{
    struct names names = { 0 };
    struct error error;
    char text[NAMES_TEXT_MAX];
    const char *found =
        names_add(&names, lists[_i].list, &error) < 0 ? error.text : names_text(&names, text);

    ck_assert_str_eq(found, lists[_i].found);
}
END_TEST

/* -- The authority ----------------------------------------------------------------------------- */

static const struct {
    uint32_t days; /* until it ends */
    bool has_next;
    enum authority_step step;
} ages[] = {
    { 3650, false, AUTHORITY_STAYS },    { 398, false, AUTHORITY_STAYS },
    { 396, false, AUTHORITY_GETS_NEXT }, { 1, false, AUTHORITY_GETS_NEXT },
    { 396, true, AUTHORITY_STAYS },      { 61, true, AUTHORITY_STAYS },
    { 59, true, AUTHORITY_IS_REPLACED }, { 0, true, AUTHORITY_IS_REPLACED },
    { 0, false, AUTHORITY_IS_REPLACED },
};

START_TEST(clients_hear_of_the_next_authority_before_it_signs)
{
    const uint64_t now_ms = 20000 * AUTHORITY_DAY_MS;
    const uint64_t ends_ms = now_ms + ages[_i].days * AUTHORITY_DAY_MS;

    ck_assert_int_eq(authority_step(ends_ms, ages[_i].has_next, now_ms), ages[_i].step);
}
END_TEST

/* -- Closing a cluster ------------------------------------------------------------------------- */

#define HEAD "NODE  ADDRESS  LINKS    PLAIN LINKS  CLIENTS  PLAIN CLIENTS  CERTIFICATE UNTIL\n"
#define BOTH "peer_tls allow\nclient_tls allow\n"
#define CLOSED "peer_tls require\nclient_tls require\n"
#define PLAIN "clients 3\nclients_encrypted 1\nclients_plain_from 10.0.0.7,10.0.0.8\n"
#define RELOAD \
    "and let the nodes read it:\n    kill -HUP $(ss -Hltnp sport = :1 | " \
    "grep -oP 'raftkv-server\",pid=\\K\\d+')\n"

/* Each changes nodes whose connections may be encrypted, and are. */
static const struct {
    const char *name;
    const char *status[NODES]; /* NULL: the node is down */
    enum closing closing;
    const char *next; /* below the table */
} clusters[] = {
    { "nothing is encrypted",
      { "peer_tls off\nclient_tls off\ncertificate_until none\n",
        "peer_tls off\nclient_tls off\ncertificate_until none\n",
        "peer_tls off\nclient_tls off\ncertificate_until none\n" },
      CLOSING_GOES_ON,
      "Nothing is encrypted.\n  Make keys and certificates; it says what to do with them:\n    "
      "raftkv secure init\n" },
    { "there is a key for nodes alone",
      { "client_tls off\npeer_tls require\ncertificate_until none\n",
        "client_tls off\npeer_tls require\ncertificate_until none\n",
        "client_tls off\npeer_tls require\ncertificate_until none\n" },
      CLOSING_GOES_ON,
      "Clients cannot speak TLS.\n  Make keys and certificates; it says what to do with them:\n    "
      "raftkv secure "
      "init\n" },
    { "one node is down", { BOTH, NULL, BOTH }, CLOSING_UNKNOWN, "" },
    { "one node is of an older version",
      { BOTH, BOTH, "old" },
      CLOSING_GOES_ON,
      "Node 2 cannot do this yet.\n  Install the version of the others there first.\n" },
    { "one has not read its file yet",
      { BOTH, "peer_tls off\nclient_tls off\ncertificate_until none\n", BOTH },
      CLOSING_GOES_ON,
      "Node 1: no cluster key, or no certificate.\n  Copy the folder there, add to server.json "
      "what the others "
      "have, " RELOAD },
    { "links are made anew",
      { BOTH, BOTH "plain_links 2\n", BOTH "plain_links 1\n" },
      CLOSING_GOES_ON,
      "Some links between nodes are not encrypted yet.\n  They are made anew, one after the other: "
      "ask again in some "
      "seconds.\n" },
    { "some clients speak plain",
      { BOTH PLAIN, BOTH, BOTH "clients 1\nclients_encrypted 0\nclients_plain_from 10.0.0.8\n" },
      CLOSING_GOES_ON,
      "Clients without TLS: from 10.0.0.7, 10.0.0.8.\n  Let them speak TLS: they need ca.crt.\n\n"
      "All nodes have the key.\n  In server.json, on all machines, set \"PeerTls\" to "
      "\"require\", " RELOAD },
    { "nobody does",
      { BOTH, BOTH, BOTH },
      CLOSING_GOES_ON,
      "No client is without TLS now.\n  In server.json, on all machines, set \"PeerTls\" and "
      "\"ClientTls\" to "
      "\"require\", " RELOAD },
    { "only clients may still speak plain",
      { "peer_tls require\nclient_tls allow\n", CLOSED, CLOSED },
      CLOSING_GOES_ON,
      "No client is without TLS now.\n  In server.json, on all machines, set \"ClientTls\" to "
      "\"require\", " RELOAD },
    { "one client is left from before",
      { CLOSED, CLOSED PLAIN, CLOSED },
      CLOSING_GOES_ON,
      "Clients without TLS: from 10.0.0.7, 10.0.0.8.\n  They connected before it was required, and "
      "may go on until "
      "they connect again.\n" },
    { "all is closed",
      { CLOSED, CLOSED, CLOSED },
      CLOSING_DONE,
      "The cluster is closed: all connections are encrypted, and clients must log in.\n" },
    { "strangers may speak TLS too",
      { CLOSED "guard file\n", CLOSED "open no\nguard none\n", CLOSED "guard certificates\n" },
      CLOSING_GOES_ON,
      "All connections are encrypted.\n\nNode 1: clients need no password.\n"
      "  Make users for them (raftkv user add --help), and one for yourself:\n"
      "    (umask 077; raftkv user add admin '~*' '&*' +@all > admin.password)\n"
      "  When all clients log in as their users, let in nobody else:\n"
      "    raftkv --user admin --password-file admin.password user set default off\n"
      "  From then on, raftkv needs these two options too.\n" },
    { "certificates alone keep them out",
      { CLOSED "guard certificates\n", CLOSED "guard certificates\n", CLOSED "guard file\n" },
      CLOSING_DONE,
      "The cluster is closed: all connections are encrypted, and clients must log in.\n"
      "  Until the first user is made, each certificate has all rights.\n" },
    { "but not those whose user is gone, in the previous release",
      { CLOSED "guard certificates\n", CLOSED "guard certificates\nversion 0.2.0\n", CLOSED },
      CLOSING_GOES_ON,
      "All connections are encrypted.\n\nNode 1: in this version, the certificate of a user who is "
      "off "
      "or deleted has the rights of `default`.\n  Upgrade, or switch that user off:\n"
      "    raftkv user set default off\n" },
    { "followers have yet to hear of the users",
      { CLOSED "role leader\nguard users\n", CLOSED "guard none\n", CLOSED "guard none\n" },
      CLOSING_DONE,
      "The cluster is closed: all connections are encrypted, and clients must log in.\n" },
    { "one has another key",
      { CLOSED "role leader\nother_key 2\n", CLOSED "other_key 2\n", CLOSED "other_key 0,1\n" },
      CLOSING_GOES_ON,
      "Node 2: another cluster key than other nodes have.\n  Give all the same "
      "ClusterKeyFile, " RELOAD },
    { "two followers have no key in common",
      { CLOSED "role leader\nother_key none\n", CLOSED "other_key 2\n", CLOSED "other_key 1\n" },
      CLOSING_GOES_ON,
      "Nodes 1, 2: another cluster key than other nodes have.\n  Give all the same "
      "ClusterKeyFile, " RELOAD },
    { "one cannot use its new certificate",
      { CLOSED, CLOSED "certificate_kept yes\ncertificate_fault a.crt is for db1\n", CLOSED },
      CLOSING_GOES_ON,
      "Node 1: the old certificate stays in use: a.crt is for db1.\n  Mend the files, " RELOAD },
    { "a certificate ends soon",
      { CLOSED "certificate_until 2026-02-01T00:00:00.000Z\n", CLOSED, CLOSED },
      CLOSING_GOES_ON,
      "Node 0: the certificate ends soon.\n  Make another one:\n    raftkv secure renew\n" },
    { "a certificate is for others",
      { CLOSED, CLOSED, CLOSED "certificate_mistake is for a, not m2\n" },
      CLOSING_GOES_ON,
      "Node 2: clients do not accept the certificate.\n  Make another one:\n    raftkv secure "
      "renew\n" },
};

/* As ask.c leaves it. The first line of a name counts. The node's clock says 2026-01-10. */
static void add_node(struct survey *survey, int id, const char *status)
{
    static const char usual[] =
        "plain_links none\nclients 1\nclients_encrypted 1\nclients_plain_from none\n"
        "certificate_until 2028-01-21T10:00:00.000Z\ncertificate_mistake none\n"
        "wall_clock_ms 1768003200000\n";
    struct survey_node *node = survey_add(survey, &(struct address){ .port = 1 });
    char text[1024] = "";

    (void)snprintf(node->address.host, sizeof node->address.host, "m%d", id);
    node->id = (uint32_t)id;
    node->contact = status == NULL ? SURVEY_REFUSED : SURVEY_ANSWERED;
    if (status != NULL)
        (void)snprintf(text, sizeof text, "%sid %d\n%s", strcmp(status, "old") == 0 ? "" : status,
                       id, strcmp(status, "old") == 0 ? "" : usual);
    free(node->status);
    node->status = strdup(text);
}

START_TEST(the_next_step_is_said)
{
    struct survey survey = { .count = 0 };
    size_t size;
    char *text;
    FILE *file = open_memstream(&text, &size);

    for (int i = 0; i < NODES; i++)
        add_node(&survey, i, clusters[_i].status[i]);
    enum closing closing = closing_print(file, &survey, false);
    (void)fclose(file);
    const char *next = strstr(text, "\n\n");
    ck_assert_msg(next != NULL && strcmp(next + 2, clusters[_i].next) == 0, "%s:\n%s",
                  clusters[_i].name, text);
    ck_assert_msg(closing == clusters[_i].closing, "%s", clusters[_i].name);
    survey_release(&survey);
    free(text);
}
END_TEST

/* `raftkv` without TLS is a client too, but none that has to be moved. */
START_TEST(the_question_does_not_count)
{
    static const char alone[] =
        CLOSED "clients 1\nclients_encrypted 0\nclients_plain_from 10.0.0.7\n";
    struct survey survey = { .count = 0 };
    size_t size;
    char *text;
    FILE *file = open_memstream(&text, &size);

    for (int i = 0; i < NODES; i++)
        add_node(&survey, i, alone);
    ck_assert_int_eq(closing_print(file, &survey, true), CLOSING_DONE);
    (void)fclose(file);
    ck_assert_msg(strncmp(text, HEAD, sizeof HEAD - 1) == 0, "%s", text);
    survey_release(&survey);
    free(text);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_secure");
    TCase *tcase = tcase_create("secure");
    SRunner *runner = srunner_create(suite);

    tcase_add_loop_test(tcase, names_are_hosts_and_each_is_there_once, 0, COUNT(lists));
    tcase_add_loop_test(tcase, clients_hear_of_the_next_authority_before_it_signs, 0, COUNT(ages));
    tcase_add_loop_test(tcase, the_next_step_is_said, 0, COUNT(clusters));
    tcase_add_test(tcase, the_question_does_not_count);
    suite_add_tcase(suite, tcase);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
