/* Makes a set or a sorted set of members that come in any order, some of them several times.
 *
 *     members_start(&members, pages, KV_TYPE_ZSET, &room);
 *     members_add(&members, &element);                     for each; a list is not told apart
 *     members_end(&members, KV_TAKE_SUM, &set);
 *
 * They are copied, sorted, and put into the trees page by page. That takes a fraction of the time
 * that single changes would; least if they come in the order of their names. */
#pragma once

#include "kv/collection/collection.h"

/* An element in packed form, and its key in a tree. */
struct keyed {
    uint64_t key;
    uint8_t *packed;
};
/* Sorts elements by their keys, and those with the same key by their names. Equal ones stay in
 * their order. What is sorted already costs one look at each. `spare` has room for half of them. */
void keyed_sort(const struct tree *tree, struct keyed *elements, uint32_t count,
                struct keyed *spare);

/* How much is added, at most. */
struct members_room {
    uint64_t count;
    uint64_t bytes; /* with element_size() */
};

struct members {
    struct pages *pages;
    enum kv_type type;
    size_t room;        /* bytes allocated at `list` */
    struct keyed *list; /* then as many spare ones, and the packed elements */
    struct keyed *spare;
    uint8_t *end; /* of the packed elements */
    uint32_t count;
};
void members_start(struct members *members, struct pages *pages, enum kv_type type,
                   const struct members_room *room);
/* No page may change until members_end(): what is added may be in one. */
void members_add(struct members *members, const struct element *member);
/* Makes the set, and frees all else. What came several times gets one score of all. */
void members_end(struct members *members, enum kv_aggregate how, struct collection *set);

double score_join(enum kv_aggregate how, double a, double b);
