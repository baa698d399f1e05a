/* Calls about several sets, or sorted sets. */
#include "kv/job.h"
#include "kv/members.h"

void job_move_member(struct kv *kv, const struct job *job)
{
    struct kv_argument arguments[3]; /* from, to, member */
    struct element member;
    struct opened set;

    job_arguments(job, arguments, 3);
    job_open(kv, job, &set);
    bool exists = collection_get(&set.elements, &arguments[2], &member);
    if (exists && !job_is_same(&arguments[0], &arguments[1])) {
        job_begin_change(kv, &set);
        (void)collection_remove(&set.elements, &arguments[2]);
        job_end_change(kv, &set);
        job_open_key(kv, job, &arguments[1], &set);
        if (!collection_get(&set.elements, &arguments[2], &member)) {
            (void)job_put(kv, &set, &(struct element){ .name = arguments[2] });
            job_end_change(kv, &set);
        }
    }
    job_tell_number(job, exists);
}

/* -- Combining --------------------------------------------------------------------------------- */

/* A set or a sorted set that a call combines with others. */
struct source {
    struct opened opened;
    double weight;
};

struct sources {
    const struct job *job;
    struct memory *memory;
    enum kv_set_combination how;
    enum kv_aggregate scores;
    uint32_t count;
    struct source *list;
    uint32_t from; /* whose members are visited */
    struct members members;
};

/* Opens the sets that the call's arguments from `first` on name: `group` arguments each, the second
 * of which is a weight. */
static void open_sources(const struct kv *kv, const struct job *job, uint32_t first, uint32_t group,
                         struct sources *sources)
{
    struct kv_argument argument;
    size_t at = 0;

    *sources = (struct sources){ .job = job, .memory = &kv->items.pages->memory };
    sources->count = job->call->count / group - first;
    sources->list =
        (struct source *)memory_alloc(sources->memory, sources->count * sizeof *sources->list);
    for (uint32_t i = 0; kv_call_next(job->call, &at, &argument); i++) {
        if (i / group < first)
            continue;
        struct source *source = &sources->list[i / group - first];
        if (i % group == 0) {
            job_open_key(kv, job, &argument, &source->opened);
            source->weight = 1;
        } else {
            source->weight = job_read_score(&argument);
        }
    }
}

static void close_sources(const struct sources *sources)
{
    memory_release(sources->memory, sources->list, sources->count * sizeof *sources->list);
}

static const struct collection *set_of(const struct sources *sources, uint32_t i)
{
    return &sources->list[i].opened.elements;
}

/* The set that has all members of the intersection, with the least others. */
static uint32_t find_smallest(const struct sources *sources)
{
    uint32_t smallest = 0;

    for (uint32_t i = 1; i < sources->count; i++)
        if (collection_count(set_of(sources, i)) < collection_count(set_of(sources, smallest)))
            smallest = i;
    return smallest;
}

/* A member of a set has the score 1. */
static double weighted(const struct source *source, const struct element *member)
{
    const bool is_set = source->opened.elements.type == KV_TYPE_SET;
    const double score = source->weight * (is_set ? 1 : member->score);

    return score == score ? score : 0; /* 0 times infinity */
}

/* Whether what one set has belongs to an intersection or a difference: looks it up in the others.
 * Adds their scores. */
static bool belongs(const struct sources *sources, struct element *member)
{
    const bool is_wanted = sources->how == KV_SETS_INTERSECT;
    struct element found;

    for (uint32_t i = 0; i < sources->count; i++) {
        if (i == sources->from)
            continue;
        if (collection_get(set_of(sources, i), &member->name, &found) != is_wanted)
            return false;
        if (is_wanted)
            member->score =
                score_join(sources->scores, member->score, weighted(&sources->list[i], &found));
    }
    return true;
}

static void visit(void *context, const struct element *element)
{
    struct sources *sources = (struct sources *)context;
    struct element member = { .name = element->name };

    member.score = weighted(&sources->list[sources->from], element);
    if (sources->how == KV_SETS_UNITE || belongs(sources, &member))
        members_add(&sources->members, &member);
}

/* What the members of set `i` take in the result, at most. Those of a set get a score if others have
 * one: 9 bytes. */
static void make_room(const struct sources *sources, uint32_t i, enum kv_type type,
                      struct members_room *room)
{
    const struct collection *set = set_of(sources, i);
    const uint32_t count = collection_count(set);

    room->count += count;
    room->bytes += collection_bytes(set) + (set->type != type ? UINT64_C(9) * count : 0);
}

/* Visits the members of one set, or of all if they are united. */
static void combine(const struct kv *kv, const struct job *job, uint32_t first,
                    struct collection *result)
{
    const bool has_scores = job_takes_type(job->call, KV_TYPE_SORTED_SET);
    const enum kv_type type = has_scores ? KV_TYPE_SORTED_SET : KV_TYPE_SET;
    struct members_room room = { 0 };
    struct sources sources;

    open_sources(kv, job, first, has_scores ? 2 : 1, &sources);
    sources.how = (enum kv_set_combination)job->call->numbers[0];
    sources.scores = (enum kv_aggregate)job->call->numbers[1];
    const bool unites = sources.how == KV_SETS_UNITE;
    const uint32_t from = sources.how == KV_SETS_INTERSECT ? find_smallest(&sources) : 0;
    const uint32_t end = unites ? sources.count : from + 1;

    for (uint32_t i = from; i < end; i++)
        make_room(&sources, i, type, &room);
    members_start(&sources.members, kv->items.pages, type, &room);
    for (sources.from = from; sources.from < end; sources.from++)
        collection_each(set_of(&sources, sources.from), visit, &sources);
    members_end(&sources.members, sources.scores, result);
    close_sources(&sources);
}

void job_combine_sets(const struct kv *kv, const struct job *job)
{
    const bool has_scores = job_takes_type(job->call, KV_TYPE_SORTED_SET);

    job_tell_result(kv, job, combine, has_scores ? job_tell_scored : job_tell_members);
}

void job_store_sets(struct kv *kv, const struct job *job)
{
    job_store_result(kv, job, combine);
}

/* With a limit, it is a search that may end early. */
void job_count_common(const struct kv *kv, const struct job *job)
{
    const int64_t most = job->call->numbers[0] > 0 ? job->call->numbers[0] : INT64_MAX;
    const uint64_t work_max = job->call->numbers[0] > 0 ? JOB_SEARCH_WORK_MAX : UINT64_MAX;
    struct sources sources;
    struct element member;
    struct walk walk;
    int64_t common = 0;
    uint64_t work = 0;

    open_sources(kv, job, 0, 1, &sources);
    sources.from = find_smallest(&sources);
    const struct collection *set = set_of(&sources, sources.from);
    collection_walk(&walk, set, 0, collection_count(set), false);
    while (common < most && work <= work_max && collection_next(&walk, &member)) {
        common += belongs(&sources, &member);
        work += (uint64_t)sources.count * (member.name.size + JOB_MEMBER_WORK);
    }
    if (work > work_max)
        job_tell_error(job, KV_TOO_MUCH);
    else
        job_tell_number(job, common);
    close_sources(&sources);
}
