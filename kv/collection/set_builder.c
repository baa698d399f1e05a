#include "kv/collection/set_builder.h"

#include <assert.h>
#include <string.h>

#define AHEAD 8u          /* how many members ahead to prefetch */
#define STEP_ELEMENTS 64u /* elements that are merged in one step of work */
/* A large array is copied in pieces of this many elements, so that the node can send heartbeats
 * between them (kv/base/memory.h). */
#define COPY_ELEMENTS 65536u

/* -- Sorting ----------------------------------------------------------------------------------- */

static bool is_before(const struct tree *tree, const struct keyed *a, const struct keyed *b)
{
    struct kv_argument names[2];
    if (a->key != b->key)
        return a->key < b->key;
    string_read(tree->pages, a->packed, &names[0]);
    string_read(tree->pages, b->packed, &names[1]);
    memory_step_bytes(&tree->pages->memory, names[0].size);
    return tree_compare_names(&names[0], &names[1]) < 0;
}

static void copy(const struct tree *tree, struct keyed *to, const struct keyed *from,
                 uint32_t count)
{
    for (uint32_t at = 0, here; at < count; at += here) {
        here = count - at < COPY_ELEMENTS ? count - at : COPY_ELEMENTS;
        memcpy(to + at, from + at, here * sizeof(*to));
        memory_step_bytes(&tree->pages->memory, here * sizeof(*to));
    }
}

/* Merges the first `half` elements with the others; both parts are sorted. */
static void merge(const struct tree *tree, struct keyed *elements, uint32_t half, uint32_t count,
                  struct keyed *spare)
{
    if (!is_before(tree, &elements[half], &elements[half - 1]))
        return;
    copy(tree, spare, elements, half);
    uint32_t left = 0, right = half;
    while (left < half && right < count) { /* branch-free: the comparison is unpredictable */
        const struct keyed *next = &elements[right], *kept = &spare[left];
        bool is_right = next->key < kept->key;
        if (next->key == kept->key)
            is_right = is_before(tree, next, kept);
        const struct keyed *const taken[] = { kept, next };
        elements[left + right - half] = *taken[is_right];
        right += is_right;
        left += !is_right;
        if ((left + right) % STEP_ELEMENTS == 0)
            memory_step(&tree->pages->memory);
    }
    copy(tree, &elements[left + right - half], &spare[left], half - left);
}

void keyed_sort(const struct tree *tree, struct keyed *elements, uint32_t count,
                struct keyed *spare)
{
    for (uint64_t half = 1; half < count; half *= 2)
        for (uint64_t i = 0; i + half < count; i += 2 * half) {
            const uint64_t here = count - i < 2 * half ? count - i : 2 * half;
            merge(tree, &elements[i], (uint32_t)half, (uint32_t)here, spare);
            if (i % STEP_ELEMENTS == 0)
                memory_step(&tree->pages->memory);
        }
}

/* -- Collecting -------------------------------------------------------------------------------- */

void set_builder_start(struct set_builder *builder, struct pages *pages, enum kv_type type,
                       const struct set_builder_limits *limits)
{
    assert(limits->count < UINT32_MAX);
    const size_t lists = ((size_t)limits->count + 1) * 2 * sizeof(struct keyed);
    *builder = (struct set_builder){ .pages = pages, .type = type, .size = lists + limits->bytes };
    builder->list = (struct keyed *)memory_alloc(&pages->memory, builder->size);
    builder->spare = builder->list + limits->count + 1;
    builder->end = (uint8_t *)builder->list + lists;
}

void set_builder_add(struct set_builder *builder, const struct element *member)
{
    const uint64_t key =
        siphash_bytes(&builder->pages->hash, member->name.bytes, member->name.size);
    builder->list[builder->count++] = (struct keyed){ key, builder->end };
    element_encode(builder->type, member, builder->end);
    builder->end += element_size(builder->type, member);
    assert(builder->end <= (uint8_t *)builder->list + builder->size);
}

/* -- Making the set ---------------------------------------------------------------------------- */

double score_join(enum kv_aggregate how, double a, double b)
{
    const double sum = a + b;

    switch (how) {
    case AGGREGATE_MIN:
        return a < b ? a : b;
    case AGGREGATE_MAX:
        return a > b ? a : b;
    case AGGREGATE_SUM:
        break;
    }
    return sum == sum ? sum : 0; /* inf + -inf is 0, as in Redis */
}

/* The i-th member in packed form. Sorted members are scattered in memory, so a later one is
 * prefetched. */
static uint8_t *packed_at(const struct set_builder *builder, uint32_t i)
{
    memory_step_bytes(&builder->pages->memory, string_size(builder->list[i].packed));
    if (i + AHEAD < builder->count)
        __builtin_prefetch(builder->list[i + AHEAD].packed);
    return builder->list[i].packed;
}

static uint32_t read(const struct set_builder *builder, uint32_t i, struct element *member)
{
    return element_decode(builder->type, packed_at(builder, i), builder->size, member);
}

/* Merges adjacent members with the same name: in a sorted set their scores are aggregated, in a set
 * the first is kept. Returns the packed size of those that are left. */
static uint64_t join(struct set_builder *builder, enum kv_aggregate how)
{
    struct element last = { .score = 0 }, next;
    uint64_t size = 0;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < builder->count; i++) {
        const uint32_t here = read(builder, i, &next);
        if (kept == 0 || builder->list[i].key != builder->list[kept - 1].key ||
            tree_compare_names(&last.name, &next.name) != 0) {
            builder->list[kept++] = builder->list[i];
            last = next;
            size += here;
        } else if (builder->type == KV_TYPE_ZSET) {
            last.score = score_join(how, last.score, next.score);
            element_encode(builder->type, &last, builder->list[i].packed);
            last.name = next.name;
            builder->list[kept - 1] = builder->list[i];
        }
    }
    builder->count = kept;
    return size;
}

/* Builds a small, packed set. Members are inserted in their order of arrival, which such a set
 * keeps. */
static void put_each(struct set_builder *builder, struct collection *set)
{
    struct element member;

    for (uint32_t i = 0; i < builder->count; i++)
        builder->list[i].key = (uintptr_t)builder->list[i].packed;
    keyed_sort(&set->elements, builder->list, builder->count, builder->spare);
    for (uint32_t i = 0; i < builder->count; i++) {
        (void)read(builder, i, &member);
        (void)collection_put(set, &member);
    }
}

static void fill(const struct set_builder *builder, struct tree *tree)
{
    struct tree_tail tail = { .size = 0 };
    struct kv_argument strings[2];

    for (uint32_t i = 0; i < builder->count; i++) {
        (void)tree_read(tree, packed_at(builder, i), strings);
        (void)tree_append(tree, &tail, strings);
    }
    tree_append_rest(tree, &tail);
}

static void sort_by_score(struct set_builder *builder, const struct tree *tree)
{
    struct kv_argument strings[2];

    for (uint32_t i = 0; i < builder->count; i++) {
        (void)tree_read(tree, packed_at(builder, i), strings);
        builder->list[i].key = bytes_load(strings[1].bytes, 8);
    }
    keyed_sort(tree, builder->list, builder->count, builder->spare);
}

void set_builder_end(struct set_builder *builder, enum kv_aggregate how, struct collection *set)
{
    const bool is_sorted = builder->type == KV_TYPE_ZSET;

    collection_open(set, builder->pages,
                    &(struct collection_value){ builder->type, false, (const uint8_t *)"", 0 });
    keyed_sort(&set->elements, builder->list, builder->count, builder->spare);
    if (join(builder, how) <= COLLECTION_PACKED_MAX) {
        put_each(builder, set);
    } else {
        set->is_large = true;
        fill(builder, is_sorted ? &set->index : &set->elements);
        if (is_sorted) {
            sort_by_score(builder, &set->elements);
            fill(builder, &set->elements);
        }
    }
    memory_release(&builder->pages->memory, builder->list, builder->size);
}
