/* Makes a set or a sorted set of members that come in any order, some of them several times.
 *
 *     set_builder_start(&builder, pages, KV_TYPE_ZSET, &limits);
 *     set_builder_add(&builder, &element);                     for each member
 *     set_builder_end(&builder, AGGREGATE_SUM, &set);
 *
 * They are copied, sorted, and put into the trees page by page. That takes a fraction of the
 * time that single inserts would; least if they come in the order of their names. */
#pragma once

#include "kv/collection/collection.h"

/* An element in packed form, and its key in a tree. */
struct keyed {
    uint64_t key;
    uint8_t *packed;
};
/* A stable merge sort by key, then by name. Input that is already sorted costs one comparison for
 * each element. `spare` must have space for half of the elements. */
void keyed_sort(const struct tree *tree, struct keyed *elements, uint32_t count,
                struct keyed *spare);

/* Upper bounds on what will be added. */
struct set_builder_limits {
    uint64_t count;
    uint64_t bytes; /* the sum of element_size() over all members */
};

struct set_builder {
    struct pages *pages;
    enum kv_type type;
    size_t size;        /* bytes allocated at `list` */
    struct keyed *list; /* followed by as many spare entries, then the packed elements */
    struct keyed *spare;
    uint8_t *end; /* where the next packed element is written */
    uint32_t count;
};
void set_builder_start(struct set_builder *builder, struct pages *pages, enum kv_type type,
                       const struct set_builder_limits *limits);
/* Adds a member. No page may change until set_builder_end(), since the member may point into one. */
void set_builder_add(struct set_builder *builder, const struct element *member);
/* Builds the set and frees the builder. The scores of a repeated member are aggregated by `how`. */
void set_builder_end(struct set_builder *builder, enum kv_aggregate how, struct collection *set);

double score_join(enum kv_aggregate how, double a, double b);
