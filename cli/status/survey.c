/* Reads the answers of the nodes, and matches nodes with members. ask.c asks the nodes. */
#include "cli/status/survey.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/node/troubles.h"

const char *survey_contact_name(enum survey_contact contact)
{
    static const char *const names[] = {
        [SURVEY_ANSWERED] = "answers",    [SURVEY_REFUSED] = "down",
        [SURVEY_SILENT] = "frozen",       [SURVEY_UNREACHABLE] = "away",
        [SURVEY_NO_HOST] = "no host",     [SURVEY_DENIED] = "no password",
        [SURVEY_NO_TLS] = "no TLS",       [SURVEY_FOREIGN] = "foreign",
        [SURVEY_NOT_ASKED] = "not asked", [SURVEY_BUSY] = "busy",
    };

    return names[contact];
}

const char *survey_contact_text(const struct survey_node *node)
{
    return node->contact == SURVEY_NO_TLS && node->fault.is_about_certificate
               ? "bad certificate"
               : survey_contact_name(node->contact);
}

/* -- Reading lines of answers ------------------------------------------------------------------ */

struct survey_text survey_find(const char *lines, const char *name)
{
    size_t size;
    const char *value = trouble_fact(lines, name, strlen(name), &size);

    return (struct survey_text){ value != NULL ? value : "", (int)size };
}

uint64_t survey_number(const struct survey_node *node, const char *name)
{
    return strtoull(survey_find(node->status, name).bytes, NULL, 10);
}

bool survey_is(const struct survey_node *node, const char *name, const char *value)
{
    struct survey_text found = survey_find(node->status, name);

    return (size_t)found.size == strlen(value) && memcmp(found.bytes, value, strlen(value)) == 0;
}

uint32_t survey_id(const struct survey_node *node)
{
    return node->contact == SURVEY_ANSWERED ? (uint32_t)survey_number(node, "id") : node->id;
}

/* A node that is not a member reports its own "HOST CLIENTPORT LOGPORT". */
const char *survey_log_address(const struct survey_node *node, char text[static ADDRESS_TEXT_MAX])
{
    struct survey_text address = survey_find(node->status, "address");
    const char *last = memrchr(address.bytes, ' ', (size_t)address.size);
    struct address log_address = node->address;

    log_address.port = last != NULL ? (uint16_t)strtoul(last, NULL, 10) : node->log_port;
    return address_text(&log_address, text);
}

struct survey_text survey_member(const char *members, uint32_t id)
{
    char name[16];

    (void)snprintf(name, sizeof name, "%" PRIu32, id);
    return survey_find(members, name);
}

bool survey_has_word(struct survey_text line, const char *word, struct survey_text *value)
{
    size_t size = strlen(word);
    bool has_value = word[size - 1] == '=';
    const char *at = line.bytes, *end = line.bytes + line.size;

    while (at < end) {
        size_t word_size = strcspn(at, " ,\n");
        if (word_size >= size && memcmp(at, word, size) == 0 && (has_value || word_size == size)) {
            if (value != NULL)
                *value = (struct survey_text){ at + size, (int)(word_size - size) };
            return true;
        }
        at += word_size + 1;
    }
    return false;
}

bool survey_is_same(const struct survey_node *one, const struct survey_node *other,
                    const char *name)
{
    struct survey_text first = survey_find(one->status, name);
    struct survey_text second = survey_find(other->status, name);

    return first.size == second.size && memcmp(first.bytes, second.bytes, (size_t)first.size) == 0;
}

bool survey_knows_cluster(const struct survey_node *node)
{
    return survey_find(node->status, "cluster_id").size > 0 &&
           !survey_is(node, "cluster_id", "none");
}

bool survey_is_same_cluster(const struct survey_node *one, const struct survey_node *other)
{
    return survey_is_same(one, other, "cluster") &&
           (!survey_knows_cluster(one) || !survey_knows_cluster(other) ||
            survey_is_same(one, other, "cluster_id"));
}

/* -- Finding nodes ----------------------------------------------------------------------------- */

const struct survey_node *survey_node(const struct survey *survey, uint32_t id)
{
    for (int i = 0; i < survey->count; i++)
        if (survey->nodes[i].id == id)
            return &survey->nodes[i];
    return NULL;
}

const struct survey_node *survey_leader(const struct survey *survey)
{
    const struct survey_node *leader = NULL;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        if (node->id != SURVEY_NO_ID && !node->is_other_cluster &&
            survey_is(node, "role", "leader") &&
            (leader == NULL || survey_number(node, "term") > survey_number(leader, "term")))
            leader = node;
    }
    return leader;
}

/* -- Choosing a member list -------------------------------------------------------------------- */

static bool has_leader(const struct survey_node *node)
{
    return node->status[0] != '\0' && !survey_is(node, "leader", "none");
}

/* How many nodes belong to the same cluster as `node`. */
static int count_allies(const struct survey *survey, const struct survey_node *node)
{
    int count = 0;

    for (int i = 0; i < survey->count; i++)
        count += survey_is_same_cluster(node, &survey->nodes[i]);
    return count;
}

/* Whether the member list of `node` is better than that of `other`. A removed node has an old list,
 * and a node of another cluster has a wrong one. So a node with a leader wins, then the node of the
 * larger cluster, then the newer list. */
static bool has_better_list(const struct survey *survey, const struct survey_node *node,
                            const struct survey_node *other)
{
    int allies = count_allies(survey, node), other_allies = count_allies(survey, other);

    if (has_leader(node) != has_leader(other))
        return has_leader(node);
    if (allies != other_allies)
        return allies > other_allies;
    return survey_number(node, "members_index") > survey_number(other, "members_index");
}

static int find_teller(const struct survey *survey)
{
    int source = -1;

    for (int i = 0; i < survey->count; i++) {
        const struct survey_node *node = &survey->nodes[i];
        if (node->members[0] != '\0' &&
            (source < 0 || has_better_list(survey, node, &survey->nodes[source])))
            source = i;
    }
    return source;
}

/* -- Matching nodes with members --------------------------------------------------------------- */

/* A parsed line of `members`. */
struct member_line {
    uint32_t id;
    char role[SURVEY_ROLE_MAX];
    struct address address;
    uint16_t log_port;
};

/* Copies the next word of the line, cut to `word_size`. Returns the text after it. */
static const char *take_word(const char *at, char *word, size_t word_size)
{
    size_t size = strcspn(at, " \n");

    (void)snprintf(word, word_size, "%.*s", (int)size, at);
    return at + size + (at[size] == ' ');
}

static const char *take_number(const char *at, uint32_t *number)
{
    char word[16];

    at = take_word(at, word, sizeof word);
    *number = (uint32_t)strtoul(word, NULL, 10);
    return at;
}

/* Parses a line of `members`. False: there is no line. */
static bool read_member(const char *line, struct member_line *member)
{
    uint32_t client_port, log_port;

    if (*line == '\0')
        return false;
    line = take_number(line, &member->id);
    line = take_word(line, member->role, sizeof member->role);
    line = take_word(line, member->address.host, sizeof member->address.host);
    (void)take_number(take_number(line, &client_port), &log_port);
    member->address.port = (uint16_t)client_port;
    member->log_port = (uint16_t)log_port;
    return true;
}

static bool is_same_address(const struct address *one, const struct address *other)
{
    return one->port == other->port && strcmp(one->host, other->host) == 0;
}

/* Finds the node that is this member: by the id that it reports, or by its address. */
static struct survey_node *find_node(struct survey *survey, const struct member_line *member)
{
    const struct survey_node *source = &survey->nodes[survey->source];

    for (int i = 0; i < survey->count; i++) {
        struct survey_node *node = &survey->nodes[i];
        if (node->contact == SURVEY_ANSWERED && survey_number(node, "id") == member->id &&
            survey_is_same_cluster(node, source))
            return node;
    }
    for (int i = 0; i < survey->count; i++)
        if (is_same_address(&survey->nodes[i].address, &member->address))
            return &survey->nodes[i];
    return NULL;
}

struct survey_node *survey_add(struct survey *survey, const struct address *address)
{
    if (survey->count == SURVEY_NODES_MAX)
        return NULL;
    struct survey_node *node = &survey->nodes[survey->count++];
    *node = (struct survey_node){ .contact = SURVEY_NOT_ASKED,
                                  .address = *address,
                                  .id = SURVEY_NO_ID,
                                  .status = strdup(""),
                                  .members = strdup("") };
    if (node->status == NULL || node->members == NULL)
        abort();
    return node;
}

static void place_member(struct survey *survey, const struct member_line *member)
{
    struct survey_node *node = find_node(survey, member);

    if (node == NULL)
        node = survey_add(survey, &member->address);
    if (node == NULL)
        return; /* never happens: a cluster has at most half as many members */
    node->id = member->id;
    node->log_port = member->log_port;
    memcpy(node->role, member->role, sizeof node->role);
}

/* Removes node `i`. If its member list is in use, `i` is the same process as a member, whose list
 * replaces it. */
static void drop(struct survey *survey, int i)
{
    const struct survey_node *same =
        survey_node(survey, (uint32_t)survey_number(&survey->nodes[i], "id"));

    if (i == survey->source && same != NULL)
        survey->source = (int)(same - survey->nodes);
    free(survey->nodes[i].status);
    free(survey->nodes[i].members);
    survey->nodes[i] = survey->nodes[--survey->count];
    if (survey->source == survey->count)
        survey->source = i;
}

#define SURVEY_LIST_MAX (CONFIG_SERVERS_MAX * ADDRESS_TEXT_MAX)

#define UPTIME_DOUBT_MS 2000 /* how far the uptimes in two answers of one process may differ */

/* Whether `node` is the same process as a listed member, reached by another name of its machine. */
static bool is_same_process(const struct survey *survey, const struct survey_node *node)
{
    const struct survey_node *member = survey_node(survey, (uint32_t)survey_number(node, "id"));

    if (member == NULL || member->contact != SURVEY_ANSWERED ||
        !survey_is_same_cluster(node, member))
        return false;
    uint64_t one = survey_number(node, "uptime_ms"), other = survey_number(member, "uptime_ms");
    return (one > other ? one - other : other - one) < UPTIME_DOUBT_MS;
}

static int compare_ids(const void *one, const void *other)
{
    uint32_t first = ((const struct survey_node *)one)->id;
    uint32_t second = ((const struct survey_node *)other)->id;

    return first < second ? -1 : first > second;
}

/* Adds the nodes in the server.json of each node, for when no node knows the members. Returns
 * whether there are new ones. */
static bool add_listed(struct survey *survey)
{
    char list[SURVEY_LIST_MAX];
    struct addresses addresses;
    int count = survey->count;

    for (int i = 0; i < count; i++) {
        struct survey_text servers = survey_find(survey->nodes[i].status, "servers");
        (void)snprintf(list, sizeof list, "%.*s", servers.size, servers.bytes);
        if (servers.size == 0 || addresses_parse(list, &addresses, NULL) < 0)
            continue;
        for (int k = 0; k < addresses.count; k++) {
            int same = 0;
            while (same < survey->count &&
                   !is_same_address(&survey->nodes[same].address, &addresses.items[k]))
                same++;
            if (same == survey->count)
                (void)survey_add(survey, &addresses.items[k]); /* ignored if the survey is full */
        }
    }
    return survey->count > count;
}

static void find_busy(struct survey *survey, struct survey_node *node)
{
    for (int i = 0; i < survey->count && node->contact == SURVEY_SILENT; i++)
        if (!survey->nodes[i].is_other_cluster &&
            survey_has_word(survey_member(survey->nodes[i].members, node->id), "busy", NULL))
            node->contact = SURVEY_BUSY;
}

bool survey_arrange(struct survey *survey)
{
    struct member_line member;
    bool has_new = false;

    survey->source = find_teller(survey);
    if (survey->source < 0)
        return add_listed(survey);
    for (int i = 0; i < survey->count; i++)
        survey->nodes[i].id = SURVEY_NO_ID;
    const char *line = survey->nodes[survey->source].members;
    while (read_member(line, &member)) {
        place_member(survey, &member);
        line += strcspn(line, "\n") + 1;
    }
    for (int i = survey->count - 1; i >= 0; i--)
        if (survey->nodes[i].id == SURVEY_NO_ID && (survey->nodes[i].contact != SURVEY_ANSWERED ||
                                                    is_same_process(survey, &survey->nodes[i])))
            drop(survey, i);
    const char *members = survey->nodes[survey->source].members;
    qsort(survey->nodes, (size_t)survey->count, sizeof survey->nodes[0], compare_ids);
    for (int i = 0; i < survey->count; i++) {
        has_new |= survey->nodes[i].contact == SURVEY_NOT_ASKED;
        if (survey->nodes[i].members == members)
            survey->source = i;
    }
    for (int i = 0; i < survey->count; i++)
        survey->nodes[i].is_other_cluster =
            survey->nodes[i].contact == SURVEY_ANSWERED &&
            !survey_is_same_cluster(&survey->nodes[i], &survey->nodes[survey->source]);
    for (int i = 0; i < survey->count; i++)
        find_busy(survey, &survey->nodes[i]);
    return has_new;
}

void survey_release(struct survey *survey)
{
    for (int i = 0; i < survey->count; i++) {
        free(survey->nodes[i].status);
        free(survey->nodes[i].members);
    }
    survey->count = 0;
}
