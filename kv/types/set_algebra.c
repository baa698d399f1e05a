/* Union, intersection and difference, of sets and of sorted sets. */
#include "kv/types/set_algebra.h"

#include "kv/collection/set_builder.h"
#include "kv/types/elements.h"
#include "kv/types/set.h"

/* more bytes than any machine has: a larger union certainly aborted release 0.2.0 */
#define OLD_BYTES_MAX (UINT64_C(1) << 45)
/* Below feature level 5, a large union is built in rounds, to bound its memory. Each round takes
 * sets until their copies need at least this much memory, or none is left. */
#define ROUND_BYTES (UINT64_C(32) << 20)

/* A set or a sorted set that an op combines with others. */
struct source {
    struct collection_value value;
    double weight;
};
_Static_assert(sizeof(struct source) <= OP_SOURCE_BYTES, "the cost counts that");

struct sources {
    struct pages *pages;
    enum kv_set_combination how;
    enum kv_aggregate scores;
    uint32_t count;
    struct source *list;
    uint32_t from; /* the index of the set whose members are being visited */
    struct set_builder members;
};

/* Opens the sets that the op's arguments from `first` on name: `group` arguments each, the second
 * of which is a weight. */
static void open_sources(const struct kv *kv, const struct op_context *ctx, uint32_t first,
                         uint32_t group, struct sources *sources)
{
    struct kv_argument argument;
    struct found found;
    size_t at = 0;

    *sources = (struct sources){ .pages = kv->items.pages };
    sources->count = ctx->op->count / group - first;
    sources->list = (struct source *)memory_alloc(&sources->pages->memory,
                                                  sources->count * sizeof *sources->list);
    for (uint32_t i = 0; kv_op_next(ctx->op, &at, &argument); i++) {
        if (i / group < first)
            continue;
        struct source *source = &sources->list[i / group - first];
        if (i % group == 0) {
            *source = (struct source){ { KV_TYPE_SET, false, (const uint8_t *)"", 0 }, 1 };
            if (op_find(kv, &argument, &found))
                source->value = kv_collection_of(&found.item);
        } else {
            source->weight = op_read_score(&argument);
        }
    }
}

static void close_sources(const struct sources *sources)
{
    memory_release(&sources->pages->memory, sources->list, sources->count * sizeof *sources->list);
}

/* Opens source `i` into `set`, and returns `set`. */
static const struct collection *open_set(const struct sources *sources, uint32_t i,
                                         struct collection *set)
{
    memory_step(&sources->pages->memory);
    collection_open(set, sources->pages, &sources->list[i].value);
    return set;
}

/* The index of the smallest set: an intersection need only visit its members. */
static uint32_t find_smallest(const struct sources *sources)
{
    uint32_t smallest = 0, least = UINT32_MAX;
    struct collection set;

    for (uint32_t i = 0; i < sources->count; i++) {
        const uint32_t count = collection_count(open_set(sources, i, &set));
        smallest = count < least ? i : smallest;
        least = count < least ? count : least;
    }
    return smallest;
}

/* A member of a set has the score 1. */
static double weighted(const struct source *source, const struct element *member)
{
    const bool is_set = source->value.type == KV_TYPE_SET;
    const double score = source->weight * (is_set ? 1 : member->score);

    return score == score ? score : 0; /* 0 times infinity */
}

/* Whether a member of the visited set belongs to the intersection or difference, by a look-up in
 * each other set. For an intersection, it aggregates the scores too. */
static bool belongs(const struct sources *sources, struct element *member)
{
    const bool is_wanted = sources->how == SETS_INTER;
    struct collection set;
    struct element found;

    for (uint32_t i = 0; i < sources->count; i++) {
        if (i == sources->from)
            continue;
        if (collection_get(open_set(sources, i, &set), &member->name, &found) != is_wanted)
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
    if (sources->how == SETS_UNION || belongs(sources, &member))
        set_builder_add(&sources->members, &member);
}

/* Adds the most that the members of source `i` can take in the result to `room`. Members of a plain
 * set gain a score if the result is sorted. */
static void make_room(const struct sources *sources, uint32_t i, enum kv_type type,
                      struct set_builder_limits *room)
{
    struct collection set;
    const uint64_t count = collection_count(open_set(sources, i, &set));

    room->count += count;
    room->bytes += collection_bytes(&set) + (set.type != type ? OP_SCORE_BYTES * count : 0);
}

/* Reserves the work for visiting the sets from `sources->from` up to `end`. If too little is left,
 * replies with an error. Below feature level 5, it refuses only what certainly aborted release 0.2.0, which
 * copied all members at once: 2^32 of them, or more bytes than any machine has. */
static bool may_combine(const struct kv *kv, const struct op_context *ctx,
                        const struct sources *sources, uint32_t end)
{
    const uint32_t others = sources->how == SETS_UNION ? 0 : sources->count - 1;
    struct set_builder_limits all = { 0 };

    for (uint32_t i = sources->from; i < end; i++)
        make_room(sources, i, sources->list[i].value.type, &all);
    if (all.count >= UINT32_MAX || all.bytes > OLD_BYTES_MAX) {
        work_refuse(ctx, KV_BOUND_WORK);
        return false;
    }
    return work_take(
        kv, ctx, work_to_build(all.count, all.bytes) + work_to_look(all.count, all.bytes, others));
}

/* Whether source `i` of a union without scores is the same set as the previous source, and so
 * can be skipped. A log entry below feature level 5 may name one set so often that visiting it each
 * time would take many minutes. */
static bool is_repeated(const struct sources *sources, uint32_t i, enum kv_type type)
{
    return type == KV_TYPE_SET && sources->how == SETS_UNION && i > 0 &&
           sources->list[i].value.bytes == sources->list[i - 1].value.bytes;
}

static uint64_t memory_for(const struct set_builder_limits *room)
{
    return room->bytes + room->count * 2 * sizeof(struct keyed);
}

static void visit_earlier(void *context, const struct element *member)
{
    set_builder_add((struct set_builder *)context, member);
}

/* One round of a large union: builds `result` from `earlier`, the result so far, and the next
 * source sets before `end`. It takes all of those, or enough that copying `earlier` again is the
 * smaller part of the work. */
static void build_round(struct sources *sources, uint32_t end, bool takes_all,
                        const struct collection *earlier, struct collection *result)
{
    const enum kv_type type = earlier->type;
    struct set_builder_limits room = { collection_count(earlier), collection_bytes(earlier) };
    const uint64_t enough = takes_all ? UINT64_MAX : ROUND_BYTES + 2 * memory_for(&room);
    struct collection set;
    uint32_t to = sources->from;

    for (; to < end && memory_for(&room) < enough; to++)
        if (!is_repeated(sources, to, type))
            make_room(sources, to, type, &room);
    set_builder_start(&sources->members, sources->pages, type, &room);
    collection_each(earlier, visit_earlier, &sources->members);
    for (; sources->from < to; sources->from++)
        if (!is_repeated(sources, sources->from, type))
            collection_each(open_set(sources, sources->from, &set), visit, sources);
    set_builder_end(&sources->members, sources->scores, result);
}

/* Builds the result of a set operation from the sets `sources->from` up to `end`. A log entry below
 * feature level 5 may unite so many overlapping sets that no memory would hold a copy of each. So
 * the union is built in rounds, which gives the same scores. From level 5 on, an entry is admitted
 * only if one round of all sets fits into memory. */
static void build(const struct kv *kv, struct sources *sources, uint32_t end, enum kv_type type,
                  struct collection *result)
{
    struct collection_value value = { type, false, (const uint8_t *)"", 0 };
    uint8_t bytes[sizeof result->buffer];
    struct collection earlier;

    for (;;) {
        const uint64_t pages_bytes = sources->pages->memory.bytes;
        collection_open(&earlier, sources->pages, &value);
        build_round(sources, end, kv->store->limits.is_level_5, &earlier, result);
        if (value.is_large) {
            collection_drop(sources->pages, &value);
            pages_shrink_to(sources->pages, pages_bytes);
        }
        if (sources->from == end)
            return;
        value = collection_value(result);
        value.bytes = memcpy(bytes, value.bytes, value.size);
    }
}

/* A union visits the members of all sets; an intersection or difference only those of one. */
bool sets_combine(const struct kv *kv, const struct op_context *ctx, uint32_t first,
                  struct collection *result)
{
    const bool has_scores = op_takes_type(ctx, KV_TYPE_ZSET);
    struct sources sources;

    open_sources(kv, ctx, first, has_scores ? 2 : 1, &sources);
    sources.how = (enum kv_set_combination)ctx->op->numbers[0];
    sources.scores = (enum kv_aggregate)ctx->op->numbers[1];
    sources.from = sources.how == SETS_INTER ? find_smallest(&sources) : 0;
    const uint32_t end = sources.how == SETS_UNION ? sources.count : sources.from + 1;
    const bool is_allowed = may_combine(kv, ctx, &sources, end);
    if (is_allowed)
        build(kv, &sources, end, has_scores ? KV_TYPE_ZSET : KV_TYPE_SET, result);
    close_sources(&sources);
    return is_allowed;
}

/* With LIMIT the count may end early, so it is refused beforehand only if even that many members
 * are too much work. */
void sets_count_common(const struct kv *kv, const struct op_context *ctx)
{
    const uint64_t most = ctx->op->numbers[0] > 0 ? (uint64_t)ctx->op->numbers[0] : UINT64_MAX;
    const uint64_t work_max = work_left(kv, ctx);
    uint64_t common = 0, work = 0;
    struct sources sources;
    struct collection set;
    struct element member;
    struct walk walk;

    open_sources(kv, ctx, 0, 1, &sources);
    sources.from = find_smallest(&sources);
    const uint32_t count = collection_count(open_set(&sources, sources.from, &set));
    const bool may_fit = work_to_look(count < most ? count : most, 0, sources.count) <= work_max;
    collection_walk(&walk, &set, 0, count, false);
    while (may_fit && common < most && work <= work_max && collection_next(&walk, &member)) {
        common += belongs(&sources, &member);
        work += work_to_look(1, member.name.size, sources.count);
    }
    work_count(kv, ctx, work);
    if (may_fit && work <= work_max)
        op_reply_number(ctx, (int64_t)common);
    else
        work_refuse(ctx, KV_BOUND_WORK);
    close_sources(&sources);
}

void sets_store(struct kv *kv, const struct op_context *ctx)
{
    op_store_result(kv, ctx, sets_combine);
}

/* -- Costs ------------------------------------------------------------------------------------- */

/* The sets that an op combines. With weights, the arguments are pairs. */
struct combined {
    uint32_t count;
    struct measured sum, first, smallest; /* the smallest has the fewest members */
};

static struct combined measure_sets(const struct estimate *estimate, bool stores)
{
    const struct kv_op *op = estimate->op;
    const uint32_t group = estimate->def->arguments.repeat;
    struct combined sets = { .smallest.count = UINT64_MAX };
    struct kv_argument key;
    size_t at = 0;

    for (uint32_t i = 0; kv_op_next(op, &at, &key); i++) {
        if (i % group != 0 || (stores && i == 0))
            continue;
        const struct measured set = cost_measure(estimate, &key);
        if (sets.count++ == 0)
            sets.first = set;
        if (set.count < sets.smallest.count)
            sets.smallest = set;
        sets.sum.count = work_times(1, sets.sum.count + set.count);
        sets.sum.bytes = work_times(1, sets.sum.bytes + set.bytes);
        sets.sum.longest = larger(sets.sum.longest, set.longest);
    }
    return sets;
}

/* Unless they are united, each member of one set is looked for in the others: of the first for a
 * difference, of the smallest for an intersection. */
void sets_cost(const struct estimate *estimate)
{
    const struct kv_op *op = estimate->op;
    const bool stores = (estimate->def->flags & OP_STORES) != 0;
    const bool counts = estimate->def->read == sets_count_common;
    const int64_t how = counts ? SETS_INTER : op->numbers[0];
    const struct combined sets = measure_sets(estimate, stores);
    const struct measured *visited = how == SETS_UNION   ? &sets.sum
                                     : how == SETS_INTER ? &sets.smallest
                                                         : &sets.first;
    const uint32_t sources = how == SETS_UNION ? sets.count : 1;
    const uint64_t besides =
        estimate->def->types == OP_TYPE_SET ? OP_REPLY_BYTES : COST_ELEMENT_REPLY_BYTES;

    estimate->cost->work = work_to_build(visited->count, visited->bytes) +
                           work_to_look(visited->count, visited->bytes, sets.count - sources);
    if (stores)
        cost_builds(estimate, visited, sources);
    else if (counts)
        cost_replies(estimate, 0);
    else
        cost_replies(estimate, visited->bytes + besides * visited->count +
                                   work_times(sources, cost_reply_unknown(estimate)));
}
