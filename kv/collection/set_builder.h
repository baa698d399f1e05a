/* Makes a set or a sorted set of members that come in any order, some of them several times.
 *
 *     members_start(&members, pages, KV_TYPE_ZSET, &room);
 *     members_add(&members, &element);                     for each member
 *     members_end(&members, KV_TAKE_SUM, &set);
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
struct members_room {
    uint64_t count;
    uint64_t bytes; /* the sum of element_size() */
};

struct members {
    struct pages *pages;
    enum kv_type type;
    size_t room;        /* bytes allocated at `list` */
    struct keyed *list; /* followed by as many spare entries, then the packed elements */
    struct keyed *spare;
    uint8_t *end; /* where the next packed element is written */
    uint32_t count;
};
void members_start(struct members *members, struct pages *pages, enum kv_type type,
                   const struct members_room *room);
/* Adds a member. No page may change until members_end(), since the member may point into one. */
void members_add(struct members *members, const struct element *member);
/* Builds the set and frees the builder. The scores of a repeated member are aggregated by `how`. */
void members_end(struct members *members, enum kv_aggregate how, struct collection *set);

double score_join(enum kv_aggregate how, double a, double b);
