#include "kv/collection/set_builder.h"

#include <assert.h>
#include <string.h>

#define AHEAD 8u             /* how many members ahead to prefetch */
#define STEP_ELEMENTS 64u    /* elements that are merged in one step of work */
#define COPY_ELEMENTS 65536u /* elements that one memcpy() copies */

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

void members_start(struct members *members, struct pages *pages, enum kv_type type,
                   const struct members_room *room)
{
    assert(room->count < UINT32_MAX);
    const size_t lists = ((size_t)room->count + 1) * 2 * sizeof(struct keyed);
    *members = (struct members){ .pages = pages, .type = type, .room = lists + room->bytes };
    members->list = (struct keyed *)memory_alloc(&pages->memory, members->room);
    members->spare = members->list + room->count + 1;
    members->end = (uint8_t *)members->list + lists;
}

void members_add(struct members *members, const struct element *member)
{
    const uint64_t key = hash_bytes(&members->pages->hash, member->name.bytes, member->name.size);
    members->list[members->count++] = (struct keyed){ key, members->end };
    element_encode(members->type, member, members->end);
    members->end += element_size(members->type, member);
    assert(members->end <= (uint8_t *)members->list + members->room);
}

/* -- Making the set ---------------------------------------------------------------------------- */

double score_join(enum kv_aggregate how, double a, double b)
{
    const double sum = a + b;

    switch (how) {
    case KV_TAKE_LOWEST:
        return a < b ? a : b;
    case KV_TAKE_HIGHEST:
        return a > b ? a : b;
    case KV_TAKE_SUM:
        break;
    }
    return sum == sum ? sum : 0; /* inf + -inf is 0, as in Redis */
}

/* The i-th member in packed form. Sorted members are scattered in memory, so a later one is
 * prefetched. */
static uint8_t *packed_at(const struct members *members, uint32_t i)
{
    memory_step_bytes(&members->pages->memory, string_size(members->list[i].packed));
    if (i + AHEAD < members->count)
        __builtin_prefetch(members->list[i + AHEAD].packed);
    return members->list[i].packed;
}

static uint32_t read(const struct members *members, uint32_t i, struct element *member)
{
    return element_decode(members->type, packed_at(members, i), members->room, member);
}

/* Merges adjacent members with the same name: in a sorted set their scores are aggregated, in a set
 * the first is kept. Returns the packed size of those that are left. */
static uint64_t join(struct members *members, enum kv_aggregate how)
{
    struct element last = { .score = 0 }, next;
    uint64_t size = 0;
    uint32_t kept = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        const uint32_t here = read(members, i, &next);
        if (kept == 0 || members->list[i].key != members->list[kept - 1].key ||
            tree_compare_names(&last.name, &next.name) != 0) {
            members->list[kept++] = members->list[i];
            last = next;
            size += here;
        } else if (members->type == KV_TYPE_ZSET) {
            last.score = score_join(how, last.score, next.score);
            element_encode(members->type, &last, members->list[i].packed);
            last.name = next.name;
            members->list[kept - 1] = members->list[i];
        }
    }
    members->count = kept;
    return size;
}

/* Builds a small, packed set. Members are inserted in their order of arrival, which such a set
 * keeps. */
static void put_each(struct members *members, struct collection *set)
{
    struct element member;

    for (uint32_t i = 0; i < members->count; i++)
        members->list[i].key = (uintptr_t)members->list[i].packed;
    keyed_sort(&set->elements, members->list, members->count, members->spare);
    for (uint32_t i = 0; i < members->count; i++) {
        (void)read(members, i, &member);
        (void)collection_put(set, &member);
    }
}

static void fill(const struct members *members, struct tree *tree)
{
    struct tree_tail tail = { .size = 0 };
    struct kv_argument strings[2];

    for (uint32_t i = 0; i < members->count; i++) {
        (void)tree_read(tree, packed_at(members, i), strings);
        (void)tree_append(tree, &tail, strings);
    }
    tree_append_rest(tree, &tail);
}

static void sort_by_score(struct members *members, const struct tree *tree)
{
    struct kv_argument strings[2];

    for (uint32_t i = 0; i < members->count; i++) {
        (void)tree_read(tree, packed_at(members, i), strings);
        members->list[i].key = bytes_load(strings[1].bytes, 8);
    }
    keyed_sort(tree, members->list, members->count, members->spare);
}

void members_end(struct members *members, enum kv_aggregate how, struct collection *set)
{
    const bool is_sorted = members->type == KV_TYPE_ZSET;

    collection_open(set, members->pages,
                    &(struct collection_value){ members->type, false, (const uint8_t *)"", 0 });
    keyed_sort(&set->elements, members->list, members->count, members->spare);
    if (join(members, how) <= COLLECTION_PACKED_MAX) {
        put_each(members, set);
    } else {
        set->is_large = true;
        fill(members, is_sorted ? &set->index : &set->elements);
        if (is_sorted) {
            sort_by_score(members, &set->elements);
            fill(members, &set->elements);
        }
    }
    memory_release(&members->pages->memory, members->list, members->room);
}
