/* The tree under a large collection (kv/collection/collection.h): a B+ tree of pages
 * (kv/collection/pages.h) with element counts.
 *
 * Elements have ranks, from 0 on. Trees with an order also find the position of a name. An element
 * is one or two strings: its name, and a value.
 *
 *     BY_RANK   as the caller puts them
 *     BY_NAME    by the hash of the name, then by its bytes
 *     BY_SCORE   by the value, which is a number of 8 bytes, then by the bytes of the name
 *     BY_BYTES   by the bytes of the name
 *
 * Each branch has the sums of all elements below it, so that they cost nothing at the root, and a
 * million elements can be cut out in a few steps:
 *
 *     count    elements
 *     bytes    their size in packed form
 *     key      of the first element: the hash, the number or the first 8 bytes by which it is ordered
 *     digest   of their content and, BY_RANK, their order. It does not depend on the borders of
 *              pages: a sum of hashes; BY_RANK, that of the i-th times the i-th power of a secret
 *              odd number. There `key` is the power that the next element would have
 *
 * A page that overflows is split in two halves, except for what is added at either end of the
 * tree: it gets a page of its own, so that queues, logs and loading fill pages whole. A page
 * that falls below a quarter is merged with a neighbour if both fit one page. */
#pragma once

#include "kv/collection/pages.h"

enum tree_order { BY_RANK, BY_NAME, BY_SCORE, BY_BYTES };

struct tree {
    struct pages *pages;
    enum tree_order order;
    uint32_t strings;   /* strings in an element: 1 or 2 */
    bool has_no_digest; /* new elements add nothing to the digest, which saves hashing */
    struct branch root; /* the tree owns one reference to this page */
    uint32_t longest;   /* the largest packed element ever written; may differ between nodes */
};

/* Never reached: each further level takes several times as many writes as the one before. */
#define TREE_LEVELS_MAX 32

/* A position in a tree, as the path from the root. Valid until the tree changes, even if it gains
 * references meanwhile. */
struct tree_spot {
    uint8_t steps[TREE_LEVELS_MAX]; /* for each level: the index of the child that was taken */
    /* within the leaf: how many elements precede the position, and their bytes */
    uint32_t passed, offset;
};

/* Initializes the root of an empty tree. Drops no page. */
void tree_empty(struct tree *tree);

/* An element, encoded for a leaf. The tree that it is inserted into takes over its long strings. */
struct tree_element {
    uint8_t bytes[2 * STRING_IN_PAGE_MAX];
    uint32_t size;
    bool has_strings; /* some of its strings have pages of their own */
};
/* Encodes an element for insertion. `strings` may point into any page, since no page moves. */
void tree_write(struct tree *tree, const struct kv_argument *strings, struct tree_element *element);

/* Replaces `removed` elements from rank `from` on by `element`, or by nothing if it is NULL. */
void tree_replace(struct tree *tree, uint32_t from, uint32_t removed,
                  const struct tree_element *element);
/* Like tree_replace() for one element or none, at a position that a search has already found. Not
 * for lists (BY_RANK). */
void tree_replace_at(struct tree *tree, const struct tree_spot *spot, bool removes,
                     const struct tree_element *element);

/* Overwrites, in place, the value of an element that tree_find() has returned with one of the same
 * length. Returns false, and does nothing, if its page may be shared. Only for trees that have no
 * digest and are not ordered by value, since no sum is updated. */
bool tree_set_value(struct tree *tree, const uint8_t *found, const struct kv_argument *value);

/* To build a tree from elements that come in its order, append them to an empty one: whole pages at a
 * time cost much less than single elements.
 *
 *     struct tree_tail tail = { 0 };
 *     while (…)
 *         is_right = tree_append(&tree, &tail, strings);
 *     tree_append_rest(&tree, &tail); */
struct tree_tail {
    uint8_t bytes[PAGE_SIZE_MAX]; /* elements that are not in the tree yet */
    uint32_t size;
    bool has_strings;
    /* The element that was appended last, if any: its offset in `bytes`, and its key. */
    bool has_last;
    uint32_t last;
    uint64_t key;
};
/* Returns false, and does nothing, if the element does not come after all others. */
bool tree_append(struct tree *tree, struct tree_tail *tail, const struct kv_argument *strings);
void tree_append_rest(struct tree *tree, struct tree_tail *tail);

/* A point between elements: before the element with this key and name; or after it, if `is_after`.
 * Without a name: before or after all with this key. */
struct tree_point {
    uint64_t key;
    const struct kv_argument *name; /* NULL: the key alone decides */
    bool is_after;
};
/* The sort key of elements with this name, in a tree that is BY_NAME or BY_BYTES. */
uint64_t tree_name_key(const struct tree *tree, const struct kv_argument *name);
/* The order of elements with the same key, like memcmp(). */
int tree_compare_names(const struct kv_argument *a, const struct kv_argument *b);
/* Searches for a point, and stores its position in `spot`. Returns the element with the point's key
 * and name, or NULL if there is none. */
const uint8_t *tree_find(const struct tree *tree, const struct tree_point *point,
                         struct tree_spot *spot);
/* Like tree_find(), within one leaf or a packed collection: sorted elements at `bytes`. */
const uint8_t *tree_find_in(const struct tree *tree, const uint8_t *bytes, uint32_t size,
                            const struct tree_point *point, struct tree_spot *spot);
/* The rank of a position: the number of elements before it. */
uint32_t tree_rank(const struct tree *tree, const struct tree_spot *spot);

/* The leaf with the element at `rank`, which must exist. */
struct tree_leaf {
    const uint8_t *bytes;
    uint32_t size;
    uint32_t first;  /* the rank of its first element */
    uint64_t before; /* the packed size of all elements in earlier leaves */
};
struct tree_leaf tree_leaf(const struct tree *tree, uint32_t rank);

/* The encoded element at `rank`. */
const uint8_t *tree_at(const struct tree *tree, uint32_t rank);

/* Where each of the elements in `bytes` begins: those of a leaf, or packed ones. Returns their
 * number, at most PAGE_SIZE_MAX. */
uint32_t tree_offsets(const struct tree *tree, const uint8_t *bytes, uint32_t size,
                      uint16_t *offsets);

/* Reads the one or two strings of the element at `bytes`, and returns its size. */
uint32_t tree_read(const struct tree *tree, const uint8_t *bytes, struct kv_argument *strings);
static inline uint32_t tree_size(const struct tree *tree, const uint8_t *bytes)
{
    const uint32_t size = string_size(bytes);
    return tree->strings == 1 ? size : size + string_size(bytes + size);
}
