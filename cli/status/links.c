#include "cli/status/links.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define CONNECT_MS 3000 /* a node may need so long after its start to connect to the others */

bool links_has_lost_data(const struct survey_node *node)
{
    return survey_is(node, "membership", "other-directory") ||
           (survey_is(node, "membership", "none") && strcmp(node->role, "voter") == 0 &&
            survey_number(node, "uptime_ms") >= CONNECT_MS);
}

bool links_takes_part(const struct survey_node *node)
{
    return node->contact == SURVEY_ANSWERED && node->id != SURVEY_NO_ID &&
           !node->is_other_cluster && !links_has_lost_data(node) &&
           !survey_is(node, "membership", "diverged") && survey_number(node, "id") == node->id;
}

bool links_reports(const struct survey_node *node, uint32_t other)
{
    struct survey_text links = survey_find(node->status, "links");
    char id[16];

    (void)snprintf(id, sizeof id, "%" PRIu32, other);
    return links.size == 0 || node->contact != SURVEY_ANSWERED || survey_has_word(links, id, NULL);
}

bool links_exist(const struct survey_node *one, const struct survey_node *other)
{
    return links_reports(one, other->id) && links_reports(other, one->id);
}

static bool refuses_key(const struct survey_node *node, uint32_t other)
{
    char id[16];

    (void)snprintf(id, sizeof id, "%" PRIu32, other);
    return survey_has_word(survey_find(node->status, "other_key"), id, NULL);
}

bool links_lacks_key(const struct survey *survey, const struct survey_node *node)
{
    const struct survey_node *leader = survey_leader(survey);
    int refusing = 0, others = 0;

    if (node->id == SURVEY_NO_ID || node->contact != SURVEY_ANSWERED)
        return false;
    if (leader != NULL)
        return refuses_key(leader, node->id);
    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *other = &survey->nodes[i];
        if (other == node || !links_takes_part(other))
            continue;
        others++;
        refusing += refuses_key(other, node->id);
    }
    return 2 * refusing > others;
}

static bool should_be_linked(const struct survey_node *node)
{
    return links_takes_part(node) && survey_number(node, "uptime_ms") >= CONNECT_MS;
}

/* Finds a voter that is connected to all other running nodes; NULL: there is none. */
static const struct survey_node *find_center(const struct survey *survey)
{
    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        bool is_center = links_takes_part(node) && strcmp(node->role, "voter") == 0;
        for (int k = 0; k < survey->count && is_center; k++)
            is_center = k == i || !links_takes_part(&survey->nodes[k]) ||
                        links_exist(node, &survey->nodes[k]);
        if (is_center)
            return node;
    }
    return NULL;
}

bool links_are_cut(const struct survey_node *one, const struct survey_node *other)
{
    return should_be_linked(one) && should_be_linked(other) && !links_exist(one, other) &&
           !refuses_key(one, other->id) && !refuses_key(other, one->id);
}

void links_put_facts(FILE *facts, const struct survey *survey, const struct survey_node *one,
                     const struct survey_node *other)
{
    const struct survey_node *leader = survey_leader(survey), *center = find_center(survey);
    bool has_leader = leader == one || leader == other;

    (void)fprintf(facts,
                  "node %" PRIu32 "\nhost %s\nlog_port %u\nother %" PRIu32
                  "\nother_host %s\nother_port %u\n",
                  one->id, one->address.host, (unsigned)one->log_port, other->id,
                  other->address.host, (unsigned)other->log_port);
    if (!has_leader)
        (void)fprintf(facts, "cut followers\n");
    else if (center == NULL)
        (void)fprintf(facts, "cut yes\n");
    else
        (void)fprintf(facts, "cut leader\nleader %" PRIu32 "\ncenter %" PRIu32 "\n", leader->id,
                      center->id);
}
