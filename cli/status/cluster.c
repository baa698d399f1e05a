#include "cli/status/cluster.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/status/facts.h"
#include "cli/status/links.h"
#include "server/base/date.h"

#define DAY_MS 86400000ull

_Static_assert(SURVEY_NODES_MAX <= 64, "a set of nodes is a number");

static bool is_single(uint64_t set)
{
    return set != 0 && (set & (set - 1)) == 0;
}

uint64_t cluster_find(const struct survey *survey, const char *name, const char *value)
{
    uint64_t set = 0;

    for (int i = 0; i < survey->count; i++)
        set |= (uint64_t)survey_is(&survey->nodes[i], name, value) << i;
    return set;
}

void cluster_put_nodes(FILE *facts, const char *name, const struct survey *survey, uint64_t set)
{
    const char *before = is_single(set) ? "node " : "nodes ";

    (void)fprintf(facts, "%s", name);
    for (int i = 0; i < survey->count; i++)
        if ((set >> i & 1) != 0) {
            (void)fprintf(facts, "%s%" PRIu32, before, survey_id(&survey->nodes[i]));
            before = ", ";
        }
}

/* Users are the same at all nodes: a follower that says otherwise than its leader has yet to hear of
 * them. */
uint64_t cluster_find_open(const struct survey *survey, const char *name, const char *value)
{
    const struct survey_node *leader = survey_leader(survey);

    return leader != NULL && survey_is(leader, "guard", "users")
               ? 0
               : cluster_find(survey, name, value);
}

/* -- Certificates ------------------------------------------------------------------------------ */

uint64_t cluster_find_mistaken(const struct survey *survey)
{
    uint64_t set = 0;

    for (int i = 0; i < survey->count; i++)
        if (survey_find(survey->nodes[i].status, "certificate_mistake").size > 0)
            set |= UINT64_C(1) << i;
    return set & ~cluster_find(survey, "certificate_mistake", "none");
}

/* Dates in ISO 8601 are in order as texts too. */
uint64_t cluster_find_ending(const struct survey *survey)
{
    uint64_t set = 0;
    char limit[DATE_SIZE];

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        const struct survey_text until = survey_find(node->status, "certificate_until");
        (void)date_text(survey_number(node, "wall_clock_ms") + CLUSTER_ENDING_DAYS * DAY_MS, limit);
        if (until.size >= DATE_DAY && strncmp(until.bytes, limit, DATE_DAY) < 0)
            set |= UINT64_C(1) << i;
    }
    return set & ~cluster_find_mistaken(survey);
}

/* All nodes may have the same one, so the first one speaks for the others. */
static void put_certificates(FILE *facts, const struct survey *survey)
{
    const uint64_t mistaken = cluster_find_mistaken(survey), ending = cluster_find_ending(survey);
    const struct survey_node *first = survey->nodes;

    if ((mistaken | ending) == 0)
        return;
    while (((mistaken != 0 ? mistaken : ending) >> (first - survey->nodes) & 1) == 0)
        first++;
    const struct survey_text mistake = survey_find(first->status, "certificate_mistake"),
                             until = survey_find(first->status, "certificate_until");
    (void)fprintf(facts, "certificate %s\nmistake %.*s\nends %.*s\nname_of_node %s",
                  mistaken != 0 ? "bad" : "ending", mistake.size, mistake.bytes,
                  until.size < DATE_DAY ? until.size : DATE_DAY, until.bytes, first->address.host);
    cluster_put_nodes(facts, "\ncertified ", survey, mistaken != 0 ? mistaken : ending);
    (void)fputc('\n', facts);
}

/* -- Several clusters of one name -------------------------------------------------------------- */

bool cluster_is_rival(const struct survey *survey, const struct survey_node *node)
{
    return node->is_other_cluster &&
           survey_is_same(node, &survey->nodes[survey->source], "cluster");
}

/* The set of nodes in the same cluster as `node`; empty if `node` does not know its cluster's
 * id. */
static uint64_t find_allies(const struct survey *survey, const struct survey_node *node)
{
    uint64_t set = 0;

    for (int i = 0; i < survey->count; i++)
        if (survey_knows_cluster(node) && survey_knows_cluster(&survey->nodes[i]) &&
            survey_is_same_cluster(&survey->nodes[i], node))
            set |= UINT64_C(1) << i;
    return set;
}

static void put_clusters(FILE *facts, const struct survey *survey)
{
    const char *before = "groups ";
    char address[ADDRESS_TEXT_MAX];
    int count = 0;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        uint64_t allies = find_allies(survey, node), keys = survey_number(node, "keys");
        if ((allies & ((UINT64_C(2) << i) - 1)) != UINT64_C(1) << i ||
            !survey_is_same(node, &survey->nodes[survey->source], "cluster"))
            continue; /* an earlier node has listed this cluster, or its name differs */
        cluster_put_nodes(facts, before, survey, allies);
        (void)fprintf(facts, " (%" PRIu64 " key%s, --join %s)", keys, keys == 1 ? "" : "s",
                      survey_log_address(node, address));
        before = "; ";
        count++;
    }
    (void)fprintf(facts, "\nclusters %d\nsplit %s\n", count, count > 1 ? "yes" : "no");
}

/* -- A single voter ---------------------------------------------------------------------------- */

/* Whether the node is a learner that an operator could promote. A learner that replaces another
 * node is promoted by itself. */
static bool could_vote(const struct survey *survey, const struct survey_node *node)
{
    const char *members = survey->nodes[survey->source].members;

    return links_takes_part(node) && strcmp(node->role, "learner") == 0 &&
           !survey_has_word(survey_member(members, node->id), "replaces=", NULL);
}

static void put_voters(FILE *facts, const struct survey *survey, const char *self)
{
    uint64_t voters = 0, learners = 0;
    const char *before = "promote ";

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        if (node->id != SURVEY_NO_ID && strcmp(node->role, "learner") != 0) {
            voters |= UINT64_C(1) << i;
        } else if (could_vote(survey, node)) {
            (void)fprintf(facts, "%s%s member promote %" PRIu32, before, self, node->id);
            before = "; ";
            learners |= UINT64_C(1) << i;
        }
    }
    (void)fprintf(facts, "\none_voter %s", learners != 0 && is_single(voters) ? "yes" : "no");
    cluster_put_nodes(facts, "\nvoter ", survey, voters);
    cluster_put_nodes(facts, "\nlearners ", survey, learners);
    (void)fprintf(facts, "\n");
}

/* -- No leader --------------------------------------------------------------------------------- */

/* Whether the leader is connected to a majority. A leader that has just lost its majority still
 * leads for a moment; only its connections show it. */
static bool has_majority(const struct survey *survey, const struct survey_node *leader)
{
    int voters = 0, connected = 0;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        if (strcmp(node->role, "voter") != 0)
            continue;
        voters++;
        connected += node == leader || links_reports(leader, node->id);
    }
    return connected > voters / 2;
}

/* If no leader answers, a follower may still know one that cannot be reached from here. */
bool cluster_has_leader(const struct survey *survey)
{
    const struct survey_node *leader = survey_leader(survey);

    if (survey->source < 0)
        return false;
    if (leader != NULL)
        return has_majority(survey, leader);
    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        if (!links_takes_part(node) || survey_is(node, "leader", "none"))
            continue;
        leader = survey_node(survey, (uint32_t)survey_number(node, "leader"));
        if (leader == NULL ||
            (leader->contact != SURVEY_ANSWERED && leader->contact != SURVEY_REFUSED))
            return true;
    }
    return false;
}

static bool are_all_silent(const struct survey *survey)
{
    for (int i = 0; i < survey->count; i++)
        if (survey->nodes[i].contact != SURVEY_SILENT)
            return false;
    return true;
}

/* Writes how each node failed to answer, for when none answers as a member. */
static void put_silence(FILE *facts, const struct survey *survey)
{
    const char *before = "contacts ", *silent = are_all_silent(survey) ? "frozen" : "yes";
    char address[ADDRESS_TEXT_MAX];

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        (void)fprintf(facts, "%s%s (%s)", before, address_text(&node->address, address),
                      survey_contact_text(node));
        before = ", ";
        if (node->contact == SURVEY_DENIED)
            silent = "password";
        else if (node->contact == SURVEY_NO_TLS && strcmp(silent, "yes") == 0)
            silent = "tls";
    }
    (void)fprintf(facts, "\nsilent %s\n", silent);
    for (int i = 0; i < survey->count; i++)
        if (survey->nodes[i].contact == SURVEY_NO_TLS)
            facts_put_fault(facts, &survey->nodes[i].fault); /* the first one counts */
}

static void put_majority(FILE *facts, const struct survey *survey)
{
    int voters = 0, there = 0;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        bool votes = strcmp(node->role, "voter") == 0;
        voters += votes;
        there += votes && (links_takes_part(node) || links_has_lost_data(node));
    }
    (void)fprintf(facts, "majority %s\nthere %d\nvoters %d\nneeded %d\n",
                  there > voters / 2 ? "yes" : "no", there, voters, voters / 2 + 1);
}

/* Writes why there is no leader, as a node reports it. Older versions have no name for the reason,
 * only the sentence for clients. */
static void put_reason(FILE *facts, const struct survey_node *node)
{
    struct survey_text reason = survey_find(node->status, "leaderless_reason");
    struct survey_text sentence = survey_find(node->status, "leaderless");

    if (sentence.size == 0 ||
        survey_is(node, "leaderless", "no")) /* the node has not noticed yet */
        reason = (struct survey_text){ "none", 4 };
    (void)fprintf(facts,
                  "lacks_leader yes\nno_leader There is no leader: \nnode %" PRIu64
                  "\nreason %.*s\nleaderless %.*s\n",
                  survey_number(node, "id"), reason.size, reason.bytes, sentence.size,
                  sentence.bytes);
}

void cluster_put_facts(FILE *facts, const struct survey *survey, const char *self)
{
    uint64_t slow = cluster_find(survey, "disk_slow", "yes");
    uint64_t open = cluster_find_open(survey, "open", "yes");
    uint64_t without = cluster_find_open(survey, "password", "no");
    uint64_t plain =
        cluster_find(survey, "peer_tls", "allow") | cluster_find(survey, "client_tls", "allow");
    bool has_password = cluster_find(survey, "password", "yes") != 0;

    /* A user may be allowed to see the members, and nothing else: that says nothing of a majority. */
    if (survey->source >= 0 && survey->nodes[survey->source].contact != SURVEY_DENIED) {
        put_clusters(facts, survey);
        put_voters(facts, survey, self);
        if (!cluster_has_leader(survey)) {
            put_majority(facts, survey);
            put_reason(facts, &survey->nodes[survey->source]);
        }
    } else if (survey->count > 0 && survey->nodes[0].contact == SURVEY_ANSWERED) {
        put_reason(facts, &survey->nodes[0]); /* the node is not a member, and knows no members */
    } else {
        put_silence(facts, survey);
    }
    put_certificates(facts, survey);
    for (int i = 0; i < survey->count; i++)
        has_password |= survey->nodes[i].contact == SURVEY_DENIED;
    (void)fprintf(facts, "may_be_plain %s\nslow_disks %s\nis_open %s\nis_mixed %s",
                  plain != 0 ? "yes" : "no", slow == 0 || is_single(slow) ? "no" : "yes",
                  open != 0 ? "yes" : "no", has_password && without != 0 ? "yes" : "no");
    cluster_put_nodes(facts, "\nslow_nodes ", survey, slow);
    cluster_put_nodes(facts, "\nopen_nodes ", survey, open);
    cluster_put_nodes(facts, "\nplain_nodes ", survey, plain);
    cluster_put_nodes(facts, "\nwithout_password ", survey, without);
    (void)fprintf(facts, "\n");
}
