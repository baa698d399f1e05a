/* Finds elements in a tree, by rank or by key. tree.c changes it. */
#include <assert.h>
#include <string.h>

#include "kv/collection/tree_layout.h"

/* Finds a leaf by rank. Counts from the nearer end of each page, since queues and streams are read
 * at both ends. */
struct tree_leaf tree_leaf(const struct tree *tree, uint32_t rank)
{
    assert(rank < tree->root.count);
    const struct branch *branch = &tree->root;
    const struct page *page = page_at(tree->pages, branch->page);
    struct tree_leaf leaf = { .first = 0 };
    for (; page->level > 0; page = page_at(tree->pages, branch->page)) {
        if (rank - leaf.first < branch->count / 2) {
            for (branch = branch_at(page, 0); rank - leaf.first >= branch->count; branch++) {
                leaf.first += branch->count;
                leaf.before += branch->bytes;
            }
            continue;
        }
        leaf.first += branch->count;
        leaf.before += branch->bytes;
        for (branch = branch_at(page, last_branch(page) + 1); leaf.first > rank;) {
            branch--;
            leaf.first -= branch->count;
            leaf.before -= branch->bytes;
        }
    }
    leaf.bytes = page->content;
    leaf.size = page->size;
    return leaf;
}

const uint8_t *tree_at(const struct tree *tree, uint32_t rank)
{
    const struct tree_leaf leaf = tree_leaf(tree, rank);
    return leaf.bytes + size_of_first(tree, leaf.bytes, rank - leaf.first);
}

uint32_t tree_offsets(const struct tree *tree, const uint8_t *bytes, uint32_t size,
                      uint16_t *offsets)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < size; i += tree_size(tree, bytes + i))
        offsets[count++] = (uint16_t)i;
    return count;
}

/* Compares an element, which has this key, with a search point, like memcmp(): 0 if the point is just
 * before it. */
static int compare(const struct tree *tree, const uint8_t *element, uint64_t key,
                   const struct tree_point *point)
{
    if (key != point->key)
        return key < point->key ? -1 : 1;
    int order = 0;
    if (point->name != NULL) {
        struct kv_argument name;
        string_read(tree->pages, element, &name);
        order = tree_compare_names(&name, point->name);
    }
    if (order != 0)
        return order;
    return point->is_after ? -1 : point->name == NULL;
}

/* Whether a search point is at or after the first element of a subtree. That element is read only
 * if the keys are equal. */
static bool has_reached(const struct tree *tree, const struct branch *branch,
                        const struct tree_point *point)
{
    if (branch->key != point->key)
        return branch->key < point->key;
    const struct page *page = page_at(tree->pages, branch->page);
    while (page->level > 0)
        page = page_at(tree->pages, branch_at(page, 0)->page);
    return compare(tree, page->content, branch->key, point) <= 0;
}

static const uint8_t *set_spot(struct tree_spot *spot, uint32_t passed, uint32_t offset,
                               const uint8_t *found)
{
    spot->passed = passed;
    spot->offset = offset;
    return found;
}

/* Searches a leaf by score, linearly: comparing a score costs less than skipping an element, so
 * binary search would gain nothing. */
static const uint8_t *find_score(const struct tree *tree, const uint8_t *bytes, uint32_t size,
                                 const struct tree_point *point, struct tree_spot *spot)
{
    uint32_t passed = 0, at = 0;

    for (; at < size; passed++) {
        const uint32_t score = at + string_size(bytes + at) + 1;
        const uint64_t key = bytes_load(bytes + score, 8);
        const int order = key < point->key ? -1 : compare(tree, bytes + at, key, point);
        if (order >= 0)
            return set_spot(spot, passed, at, order == 0 ? bytes + at : NULL);
        at = score + 8;
    }
    return set_spot(spot, passed, at, NULL);
}

/* A linear scan of a leaf or a packed collection, with the elements passed so far. */
struct leaf_walk {
    const uint8_t *bytes;
    uint32_t size, count;
    /* where each passed element begins, and where the last one ends */
    uint16_t offsets[PAGE_SIZE_MAX + 1];
};

/* Walks to the element with this name, or to the end. `strings` is a constant in each copy of this
 * loop. Names mostly differ at their ends, so those are compared first: the bytes of `end_size`. */
static inline __attribute__((always_inline)) bool walk_to_name(struct leaf_walk *elements,
                                                               uint32_t strings,
                                                               const struct kv_argument *name,
                                                               uint32_t end_size)
{
    const uint8_t *bytes = elements->bytes;
    const uint32_t size = elements->size, mark = end_size > 0 ? name->size : UINT32_MAX;
    const uint64_t end = end_size > 0 ? bytes_load(name->bytes + mark - end_size, end_size) : 0;
    size_t at = 0, count = 0;

    while (at < size) {
        const uint8_t *element = bytes + at;
        if (*element == mark && bytes_load(element + 1 + mark - end_size, end_size) == end &&
            memcmp(element + 1, name->bytes, mark) == 0)
            break;
        elements->offsets[count++] = (uint16_t)at;
        at += *element == mark ? 1 + mark : string_size(element);
        if (strings == 2)
            at += string_size(bytes + at);
    }
    elements->count = (uint32_t)count;
    elements->offsets[count] = (uint16_t)at;
    return at < size;
}

static bool walk_to_point(const struct tree *tree, struct leaf_walk *elements,
                          const struct tree_point *point)
{
    const struct kv_argument *name = point->name;

    if (point->is_after || name == NULL || name->size == 0 || name->size > STRING_SHORT_MAX)
        return walk_to_name(elements, tree->strings, name, 0);
    if (name->size < 8)
        return walk_to_name(elements, tree->strings, name, 1);
    return tree->strings == 1 ? walk_to_name(elements, 1, name, 8)
                              : walk_to_name(elements, 2, name, 8);
}

/* The lowest and the highest sort key that a page can hold. */
struct key_range {
    uint64_t low, high;
};

/* Which of `count` elements to compare next, by interpolation search. Hashes are spread evenly, and
 * each comparison computes one. A leaf of 40 elements takes 3 comparisons, where binary search
 * takes 5.4. */
static uint32_t guess(const struct tree *tree, const struct key_range *keys, uint64_t key,
                      uint32_t count)
{
    if (tree->order != BY_NAME || key < keys->low || key > keys->high)
        return count / 2;
    const uint64_t keys_for_each =
        ((keys->high - keys->low) / 2) / count + 1; /* halves: no overflow */
    return (uint32_t)((key - keys->low) / 2 / keys_for_each);
}

/* Looks for an equal name first, which needs no hashing. Only if there is none does it search by
 * key for the position to insert at. */
static const uint8_t *find_in(const struct tree *tree, const uint8_t *bytes, uint32_t size,
                              struct key_range keys, const struct tree_point *point,
                              struct tree_spot *spot)
{
    struct leaf_walk elements;
    const uint16_t *offsets = elements.offsets;
    const uint8_t *found = NULL;

    if (tree->order == BY_SCORE)
        return find_score(tree, bytes, size, point, spot);
    elements.bytes = bytes;
    elements.size = size;
    const bool is_here = walk_to_point(tree, &elements, point);
    uint32_t low = 0, high = elements.count;
    if (is_here)
        return set_spot(spot, high, offsets[high], bytes + offsets[high]);
    while (low < high) {
        const uint32_t middle = low + guess(tree, &keys, point->key, high - low);
        const uint64_t key = key_of(tree, bytes + offsets[middle]);
        const int order = compare(tree, bytes + offsets[middle], key, point);
        if (order == 0)
            found = bytes + offsets[middle];
        if (order < 0) {
            low = middle + 1;
            keys.low = key;
        } else {
            high = middle;
            keys.high = key;
        }
    }
    return set_spot(spot, low, offsets[low], found);
}

const uint8_t *tree_find_in(const struct tree *tree, const uint8_t *bytes, uint32_t size,
                            const struct tree_point *point, struct tree_spot *spot)
{
    return find_in(tree, bytes, size, (struct key_range){ 0, UINT64_MAX }, point, spot);
}

/* Loads all of a page into the processor's caches at once, instead of line after line. */
static const struct page *fetch(const struct pages *pages, uint32_t id)
{
    const struct page *page = page_at(pages, id);
    for (uint32_t i = 0; i < SLAB_BLOCK_MAX; i += 64)
        __builtin_prefetch((const uint8_t *)page + i);
    return page;
}

/* Binary search for the child that covers a search point: the last that begins at or before it, or
 * else the first. */
static uint32_t find_branch(const struct tree *tree, const struct page *page,
                            const struct tree_point *point)
{
    uint32_t i = 0;

    for (uint32_t left = last_branch(page) + 1; left > 1; left -= left / 2)
        i += has_reached(tree, branch_at(page, i + left / 2), point) * (left / 2);
    return i;
}

const uint8_t *tree_find(const struct tree *tree, const struct tree_point *point,
                         struct tree_spot *spot)
{
    if (tree->root.page == 0)
        return set_spot(spot, 0, 0, NULL);
    const struct page *page = page_at(tree->pages, tree->root.page);
    struct key_range keys = { 0, UINT64_MAX };
    while (page->level > 0) {
        const uint32_t step = find_branch(tree, page, point);
        keys.low = branch_at(page, step)->key;
        if (step < last_branch(page))
            keys.high = branch_at(page, step + 1)->key;
        spot->steps[page->level] = (uint8_t)step;
        page = fetch(tree->pages, branch_at(page, step)->page);
    }
    return find_in(tree, page->content, page->size, keys, point, spot);
}

uint32_t tree_rank(const struct tree *tree, const struct tree_spot *spot)
{
    uint32_t rank = spot->passed;

    if (tree->root.page == 0)
        return rank;
    const struct page *page = page_at(tree->pages, tree->root.page);
    while (page->level > 0) {
        const uint32_t step = spot->steps[page->level];
        for (uint32_t i = 0; i < step; i++)
            rank += branch_at(page, i)->count;
        page = page_at(tree->pages, branch_at(page, step)->page);
    }
    return rank;
}
