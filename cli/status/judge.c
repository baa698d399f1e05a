#include "cli/status/judge.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "cli/status/cluster.h"
#include "cli/status/links.h"
#include "server/node/troubles.h"

/* What troubles are looked for in: the whole cluster, a node, or a pair of nodes that are not
 * connected. */
struct subject {
    uint32_t node; /* SURVEY_NO_ID: the subject is not a single member */
    char *facts;   /* owned */
    size_t size;
    const char *told; /* the last trouble reported of this subject; NULL: none */
};

struct subjects {
    const char *self;
    int count;
    struct subject items[JUDGE_FINDINGS_MAX];
};

/* Adds a subject, and returns the file for its facts; NULL: there is no room. */
static FILE *begin(struct subjects *subjects, uint32_t node)
{
    if (subjects->count == JUDGE_FINDINGS_MAX)
        return NULL;
    struct subject *subject = &subjects->items[subjects->count++];
    *subject = (struct subject){ .node = node };
    FILE *facts = open_memstream(&subject->facts, &subject->size);
    if (facts == NULL)
        abort();
    (void)fprintf(facts, "self %s\n", subjects->self);
    return facts;
}

static void end(FILE *facts)
{
    if (fclose(facts) != 0)
        abort(); /* out of memory */
}

/* Whether a finding about this node alone makes sense. Without any member list, only silent nodes
 * of server.json can be judged; a wrong password, or a lack of TLS, concerns the whole cluster. */
static bool can_judge(const struct survey *survey, const struct survey_node *node)
{
    if (survey->source >= 0)
        return !cluster_is_rival(survey, node);
    return node->id != SURVEY_NO_ID && node->contact != SURVEY_ANSWERED &&
           node->contact != SURVEY_FOREIGN && node->contact != SURVEY_DENIED &&
           node->contact != SURVEY_NO_TLS;
}

static void gather(const struct survey *survey, struct subjects *subjects)
{
    FILE *facts = begin(subjects, SURVEY_NO_ID);
    cluster_put_facts(facts, survey, subjects->self);
    end(facts);
    for (int i = 0; i < survey->count; i++)
        if (can_judge(survey, &survey->nodes[i])) {
            facts = begin(subjects, survey->nodes[i].id);
            facts_put_node(facts, survey, &survey->nodes[i]);
            end(facts);
        }
    for (int i = 0; i < survey->count; i++)
        for (int k = i + 1; k < survey->count; k++)
            if (links_are_cut(&survey->nodes[i], &survey->nodes[k]) &&
                (facts = begin(subjects, survey->nodes[i].id)) != NULL) {
                links_put_facts(facts, survey, &survey->nodes[i], &survey->nodes[k]);
                end(facts);
            }
}

/* Those about settings that may be intended, or that are in time; and long work, which ends. */
static bool is_warning(const char *name)
{
    static const char *const names[] = { "open", "expiring", "plain", "busy" };

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(names[i], name) == 0)
            return true;
    return false;
}

/* Problems stand before warnings, whichever is found first. */
static struct finding *make_room(struct judge_verdict *verdict, const char *name)
{
    struct finding *warnings = &verdict->findings[verdict->count];

    if (is_warning(name))
        return &warnings[verdict->warning_count++];
    memmove(warnings + 1, warnings, (size_t)verdict->warning_count * sizeof *warnings);
    verdict->count++;
    return warnings;
}

static void keep(const struct trouble *trouble, const struct subject *subject,
                 struct judge_verdict *verdict)
{
    struct finding *finding = make_room(verdict, trouble->name);
    const char *command = trouble->command != NULL ? trouble->command : "";
    bool is_there = command[0] == '@';

    *finding = (struct finding){ .name = trouble->name,
                                 .is_warning = is_warning(trouble->name),
                                 .node = subject->node };
    if (strcmp(trouble->name, "no-majority") == 0)
        verdict->state = JUDGE_NO_MAJORITY;
    else if (verdict->state == JUDGE_HEALTHY && !finding->is_warning)
        verdict->state = JUDGE_DEGRADED;
    (void)trouble_write(trouble->sentence, subject->facts, finding->text, sizeof finding->text - 1);
    (void)strcat(finding->text, ".");
    (void)trouble_write(trouble->advice, subject->facts, finding->remedy, sizeof finding->remedy);
    if (!trouble_write(command + is_there, subject->facts, finding->command,
                       sizeof finding->command))
        finding->command[0] = '\0'; /* a command that was cut may do something else */
    if (is_there)
        (void)trouble_write("{host}", subject->facts, finding->where, sizeof finding->where);
}

/* Goes through the table of troubles in its order, so the worst come first. The cluster may have
 * several troubles, each reported once; any other subject has one. */
void judge(const struct survey *survey, const char *self, struct judge_verdict *verdict)
{
    struct subjects subjects = { .self = self };

    *verdict = (struct judge_verdict){ .state = JUDGE_HEALTHY };
    gather(survey, &subjects);
    for (const struct trouble *trouble = troubles; trouble->name != NULL; trouble++)
        for (int i = 0; i < subjects.count; i++) {
            struct subject *subject = &subjects.items[i];
            bool is_told =
                subject->told != NULL && (i > 0 || strcmp(subject->told, trouble->name) == 0);
            if (is_told || !trouble_holds(trouble, subject->facts))
                continue;
            subject->told = trouble->name;
            if (verdict->count + verdict->warning_count < JUDGE_FINDINGS_MAX)
                keep(trouble, subject, verdict);
        }
    for (int i = 0; i < subjects.count; i++)
        free(subjects.items[i].facts);
}

const char *judge_state_name(enum judge_state state)
{
    static const char *const names[] = { "healthy", "degraded", "no majority" };

    assert(state <= JUDGE_NO_MAJORITY);
    return names[state];
}
