#include "kv/collection/tree.h"

#include <assert.h>
#include <string.h>

#include "kv/collection/tree_layout.h"

/* -- Elements ---------------------------------------------------------------------------------- */

uint32_t tree_read(const struct tree *tree, const uint8_t *bytes, struct kv_argument *strings)
{
    uint32_t size = 0;
    for (uint32_t i = 0; i < tree->strings; i++) {
        string_read(tree->pages, bytes + size, &strings[i]);
        size += string_size(bytes + size);
    }
    return size;
}

void tree_write(struct tree *tree, const struct kv_argument *strings, struct tree_element *element)
{
    uint32_t packed = 0;

    element->size = 0;
    element->has_strings = false;
    for (uint32_t i = 0; i < tree->strings; i++) {
        element->size += string_write(tree->pages, &strings[i], element->bytes + element->size);
        element->has_strings |= strings[i].size > string_here_max(tree->pages);
        packed += string_packed_size(strings[i].size);
    }
    if (tree->longest < packed)
        tree->longest = packed;
}

uint64_t tree_name_key(const struct tree *tree, const struct kv_argument *name)
{
    uint8_t first[8] = { 0 };
    if (tree->order == BY_NAME)
        return siphash_bytes(&tree->pages->hash, name->bytes, name->size);
    if (name->size < 8)
        memcpy(first, name->bytes, name->size);
    return __builtin_bswap64(bytes_load(name->size < 8 ? first : name->bytes, 8));
}

int tree_compare_names(const struct kv_argument *a, const struct kv_argument *b)
{
    uint32_t size = a->size < b->size ? a->size : b->size;
    int order = size == 0 ? 0 : memcmp(a->bytes, b->bytes, size);
    return order != 0 ? order : (a->size > b->size) - (a->size < b->size);
}

/* -- Sums -------------------------------------------------------------------------------------- */

/* In a list's digest, the factor by which all elements after `branch` are multiplied; 1 in other
 * trees. */
static uint64_t power_of(const struct tree *tree, const struct branch *branch)
{
    return tree->order == BY_RANK ? branch->key : 1;
}

static struct branch no_elements(const struct tree *tree)
{
    return (struct branch){ .key = tree->order == BY_RANK };
}

void tree_empty(struct tree *tree)
{
    tree->root = no_elements(tree);
}

/* The sums over the elements of `left`, then those of `right`. */
static struct branch sum_of(const struct tree *tree, const struct branch *left,
                            const struct branch *right)
{
    uint64_t power = power_of(tree, left);
    uint64_t first = left->count > 0 ? left->key : right->key;
    return (struct branch){
        .page = left->page,
        .count = left->count + right->count,
        .bytes = left->bytes + right->bytes,
        .key = tree->order == BY_RANK ? power * right->key : first,
        .digest = left->digest + power * right->digest,
    };
}

/* 1 / odd, modulo 2^64. An odd number is its own inverse modulo 8, and each round doubles the bits
 * that are right. */
static uint64_t inverse(uint64_t odd)
{
    uint64_t x = odd;
    for (int bits = 3; bits < 64; bits *= 2)
        x *= 2 - odd * x;
    return x;
}

static uint64_t first_key(const struct tree *tree, const struct page *page)
{
    return page->level == 0 ? key_of(tree, page->content) : branch_at(page, 0)->key;
}

/* Where in a page elements change. A list's digest can be updated incrementally only at the
 * ends. */
enum side { AT_LEFT, INSIDE, AT_RIGHT };

/* Updates a subtree's sums: subtracts those of the removed elements (`gone`), and adds those of the
 * new ones (`come`). The page itself has changed already. */
static void exchange(const struct tree *tree, struct branch *sum, enum side side,
                     const struct branch *gone, const struct branch *come)
{
    if (tree->order != BY_RANK) {
        sum->count += come->count - gone->count;
        sum->bytes += come->bytes - gone->bytes;
        sum->digest += come->digest - gone->digest;
        if (side == AT_LEFT)
            sum->key = first_key(tree, page_at(tree->pages, sum->page));
        return;
    }
    const uint32_t page = sum->page;
    const uint64_t factor = gone->count == 0 ? 1 : inverse(gone->key);
    sum->count -= gone->count;
    sum->bytes -= gone->bytes;
    sum->key *= factor;
    if (side == AT_RIGHT)
        sum->digest -= sum->key * gone->digest;
    else
        sum->digest = (sum->digest - gone->digest) * factor;
    *sum = side == AT_RIGHT ? sum_of(tree, sum, come) : sum_of(tree, come, sum);
    sum->page = page;
}

/* Computes the sums (count, bytes, key, digest) of the single element at `bytes`. Returns its
 * size. */
static uint32_t sum_of_element(const struct tree *tree, const uint8_t *bytes, struct branch *sum)
{
    struct kv_argument strings[2];
    uint32_t size = tree_read(tree, bytes, strings);
    const bool needs_hash = !tree->has_no_digest || tree->order == BY_NAME;
    uint64_t name = needs_hash ? string_hash(tree->pages, bytes) : 0;
    *sum = (struct branch){ .count = 1, .digest = name };
    for (uint32_t i = 0; i < tree->strings; i++)
        sum->bytes += string_packed_size(strings[i].size);
    if (tree->has_no_digest) {
        sum->digest = 0;
    } else if (tree->strings == 2) {
        uint64_t value = string_hash(tree->pages, bytes + string_size(bytes));
        sum->digest = siphash_words(&tree->pages->hash, (uint64_t[]){ name, value }, 2);
    }
    if (tree->order == BY_RANK)
        sum->key = tree->pages->factor;
    else
        sum->key = tree->order == BY_NAME ? name : key_of(tree, bytes);
    return size;
}

static struct branch sum_of_page(const struct tree *tree, uint32_t id)
{
    const struct page *page = page_at(tree->pages, id);
    struct branch sum = no_elements(tree);
    for (uint32_t i = 0; i < page->size;) {
        struct branch next;
        if (page->level == 0) {
            i += sum_of_element(tree, page->content + i, &next);
        } else {
            memcpy(&next, page->content + i, BRANCH_SIZE);
            i += BRANCH_SIZE;
        }
        sum = sum_of(tree, &sum, &next);
    }
    sum.page = id;
    return sum;
}

/* Like exchange(), but the page may have split: if `rest` has a page, that is the right half, and
 * gets its own sums. */
static void sum_up(const struct tree *tree, struct branch *self, enum side side,
                   const struct branch *gone, const struct branch *come, struct branch *rest)
{
    const struct branch none = no_elements(tree);
    if (rest->page != 0)
        *rest = sum_of_page(tree, rest->page);
    if (tree->order == BY_RANK && side == INSIDE) {
        *self = sum_of_page(tree, self->page);
        return;
    }
    exchange(tree, self, side, gone, come);
    if (rest->page != 0)
        exchange(tree, self, AT_RIGHT, rest, &none);
}

/* -- Pages ------------------------------------------------------------------------------------- */

static uint32_t size_max(const struct tree *tree, uint32_t level)
{
    uint32_t branches = tree->pages->size_max / BRANCH_SIZE;
    return level == 0 ? tree->pages->size_max : (branches < 4 ? 4 : branches) * BRANCH_SIZE;
}

/* Encoded elements to insert, at most a page of them. */
struct added {
    const uint8_t *bytes;
    uint32_t size;
    bool has_strings;
};

struct change {
    const struct tree *tree;
    const struct added *added; /* NULL: the change only removes */
    bool is_first, is_last;    /* the insert is at the very start, or end, of the tree */
};

/* The offset at which an overflowing page is split. */
static uint32_t find_cut(const struct change *change, const uint8_t *content, uint32_t size,
                         uint32_t level)
{
    uint32_t added = level == 0 ? change->added->size : BRANCH_SIZE;
    if (change->is_first)
        return added;
    if (change->is_last)
        return size - added;
    uint32_t cut = 0;
    while (cut < size / 2)
        cut += level == 0 ? tree_size(change->tree, content + cut) : BRANCH_SIZE;
    return cut;
}

/* Replaces a part of a page's content. If the page overflows, it is split: returns the id of the
 * new right half; otherwise 0. */
static uint32_t rewrite(const struct change *change, uint32_t id, const struct page_part *part)
{
    struct pages *pages = change->tree->pages;
    const struct page *page = page_at(pages, id);
    uint8_t content[2 * PAGE_SIZE_MAX];
    uint32_t size = page->size - (part->to - part->from) + part->size;

    if (size <= size_max(change->tree, page->level)) {
        (void)page_change(pages, id, part);
        return 0;
    }
    memcpy(content, page->content, part->from);
    memcpy(content + part->from, part->bytes, part->size);
    memcpy(content + part->from + part->size, page->content + part->to, page->size - part->to);

    uint32_t cut = find_cut(change, content, size, page->level);
    page = page_change(pages, id, &(struct page_part){ 0, page->size, content, cut });
    uint32_t rest = page_new(pages, page->level, size - cut);
    memcpy(page_at(pages, rest)->content, content + cut, size - cut);
    page_at(pages, rest)->has_strings = page_at(pages, id)->has_strings;
    return rest;
}

/* Merges children `i` and `i` + 1 of page `id`, if both exist and fit into one page. */
static bool join(const struct tree *tree, uint32_t id, uint32_t i)
{
    struct pages *pages = tree->pages;
    const struct page *page = page_at(pages, id);
    if ((i + 2) * BRANCH_SIZE > page->size)
        return false;
    struct branch left = *branch_at(page, i);
    struct branch right = *branch_at(page, i + 1);
    uint32_t left_size = page_at(pages, left.page)->size;
    uint32_t right_size = page_at(pages, right.page)->size;
    if (left_size + right_size > size_max(tree, page->level - 1))
        return false;

    (void)page_own(pages, &left.page);
    (void)page_own(pages, &right.page);
    const struct page *gone = page_at(pages, right.page);
    const struct page_part added = { left_size, left_size, gone->content, right_size };
    const bool has_strings = gone->has_strings;
    page_change(pages, left.page, &added)->has_strings |= has_strings;
    page_free(pages, right.page);

    left = sum_of(tree, &left, &right);
    const struct page_part both = { i * BRANCH_SIZE, (i + 2) * BRANCH_SIZE, &left, BRANCH_SIZE };
    (void)rewrite(&(struct change){ .tree = tree }, id, &both);
    return true;
}

static void join_if_small(const struct tree *tree, uint32_t id, uint32_t i)
{
    const struct page *page = page_at(tree->pages, id);
    if (i * BRANCH_SIZE >= page->size)
        return;
    uint32_t size = page_at(tree->pages, branch_at(page, i)->page)->size;
    if (size < size_max(tree, page->level - 1) / 4 && !join(tree, id, i) && i > 0)
        (void)join(tree, id, i - 1);
}

/* -- Changing ---------------------------------------------------------------------------------- */

static enum side side_of(const struct branch *self, uint32_t from, uint32_t removed)
{
    return from == 0 ? AT_LEFT : from + removed == self->count ? AT_RIGHT : INSIDE;
}

/* Prepares the replacement of `removed` elements at `offset` in a leaf: returns the bytes to
 * replace, and computes the sums of the removed and the added elements. Drops the long strings of
 * the removed ones. */
static struct page_part take_part(const struct change *change, struct page *leaf, uint32_t offset,
                                  uint32_t removed, struct branch *gone, struct branch *come)
{
    const struct tree *tree = change->tree;
    struct page_part part = { offset, offset, "", 0 };
    struct branch next;

    for (*gone = *come = no_elements(tree); gone->count < removed;
         *gone = sum_of(tree, gone, &next))
        part.to += sum_of_element(tree, leaf->content + part.to, &next);
    if (leaf->has_strings)
        strings_drop(tree->pages, leaf->content + part.from, part.to - part.from);
    if (change->added != NULL) {
        part.bytes = change->added->bytes;
        part.size = change->added->size;
        leaf->has_strings |= change->added->has_strings;
        for (uint32_t i = 0; i < part.size; *come = sum_of(tree, come, &next))
            i += sum_of_element(tree, change->added->bytes + i, &next);
    }
    return part;
}

/* Replaces elements in the leaf `self`. `rest` becomes the second half if the leaf overflows. */
static void replace_in_leaf(const struct change *change, struct branch *self, uint32_t from,
                            uint32_t removed, struct branch *rest)
{
    const struct tree *tree = change->tree;
    const enum side side = side_of(self, from, removed);
    struct page *leaf = page_at(tree->pages, self->page);
    struct branch gone, come;

    const struct page_part part =
        take_part(change, leaf, size_of_first(tree, leaf->content, from), removed, &gone, &come);
    rest->page = rewrite(change, self->page, &part);
    if (rest->page != 0 && (change->is_first || change->is_last)) {
        /* A split at an end of the tree: one page has only the added elements. */
        const uint32_t first = self->page, last = rest->page;
        *rest = change->is_last ? come : *self;
        *self = change->is_last ? *self : come;
        self->page = first;
        rest->page = last;
        return;
    }
    sum_up(tree, self, side, &gone, &come, rest);
}

/* Replaces elements in the subtree `self`. `rest` becomes the right half if its top page splits. */
static void replace(const struct change *change, struct branch *self, uint32_t from,
                    uint32_t removed, struct branch *rest)
{
    const struct tree *tree = change->tree;
    const struct page *page = page_own(tree->pages, &self->page);
    if (page->level == 0) {
        replace_in_leaf(change, self, from, removed, rest);
        return;
    }
    const enum side side = side_of(self, from, removed);
    struct branch gone = no_elements(tree), come = gone;
    uint32_t i = 0;
    for (; from + (removed > 0) > branch_at(page, i)->count; i++)
        from -= branch_at(page, i)->count;

    const uint32_t first = i;
    do {
        const struct branch was = *branch_at(page_at(tree->pages, self->page), i);
        struct branch now[2] = { was };
        uint32_t here = was.count - from < removed ? was.count - from : removed;
        uint32_t count = 0;
        if (here == was.count && change->added == NULL) {
            page_drop(tree->pages, was.page);
        } else {
            replace(change, &now[0], from, here, &now[1]);
            count = now[1].page == 0 ? 1 : 2;
        }
        const struct page_part part = { i * BRANCH_SIZE, (i + 1) * BRANCH_SIZE, now,
                                        count * BRANCH_SIZE };
        rest->page = rewrite(change, self->page, &part);
        gone = sum_of(tree, &gone, &was);
        for (uint32_t k = 0; k < count; k++)
            come = sum_of(tree, &come, &now[k]);
        removed -= here;
        from = 0;
        i += count;
    } while (removed > 0);

    if (change->added == NULL && i > first + 1)
        join_if_small(tree, self->page, first + 1);
    if (change->added == NULL)
        join_if_small(tree, self->page, first);
    sum_up(tree, self, side, &gone, &come, rest);
}

/* Makes a new root above the two halves of a root that has split. */
static void add_level(struct tree *tree, const struct branch *halves)
{
    uint8_t level = page_at(tree->pages, halves[0].page)->level;
    assert(level + 1 < TREE_LEVELS_MAX);
    uint32_t id = page_new(tree->pages, level + 1, 2 * BRANCH_SIZE);
    memcpy(page_at(tree->pages, id)->content, halves, 2 * BRANCH_SIZE);
    tree->root = sum_of_page(tree, id);
}

/* While the root has a single child, that child becomes the root. The old root may be shared with
 * other trees. */
static void remove_levels(struct tree *tree)
{
    const struct page *page = page_at(tree->pages, tree->root.page);
    while (page->level > 0 && page->size == BRANCH_SIZE) {
        page = page_own(tree->pages, &tree->root.page);
        uint32_t old = tree->root.page;
        tree->root = *branch_at(page, 0);
        page_free(tree->pages, old);
        page = page_at(tree->pages, tree->root.page);
    }
}

static void change_tree(struct tree *tree, uint32_t from, uint32_t removed,
                        const struct added *added)
{
    const struct change change = {
        .tree = tree,
        .added = added,
        .is_first = from == 0 && removed == 0,
        .is_last = from == tree->root.count && removed == 0,
    };
    struct branch halves[2] = { tree->root };

    assert(from <= tree->root.count && removed <= tree->root.count - from);
    if (tree->root.page == 0)
        halves[0].page = page_new(tree->pages, 0, 0);
    if (added == NULL && removed == tree->root.count) {
        page_drop(tree->pages, halves[0].page);
        tree->root = no_elements(tree);
        return;
    }
    replace(&change, &halves[0], from, removed, &halves[1]);
    tree->root = halves[0];
    if (halves[1].page != 0)
        add_level(tree, halves);
    else
        remove_levels(tree);
}

/* The fast path, without split or merge: replaces an element in a leaf, and updates the sums on the
 * path to it. Returns false, and changes no element, if the leaf would overflow or fall below a
 * quarter. `side`: where the position is in the leaf; for lists, in the whole tree. */
static bool change_leaf(struct tree *tree, const struct tree_spot *spot, enum side side,
                        bool removes, const struct added *added)
{
    struct pages *pages = tree->pages;
    uint32_t ids[TREE_LEVELS_MAX];
    struct branch gone, come;

    if (tree->root.page == 0)
        return false;
    struct page *page = page_own(pages, &tree->root.page);
    const uint32_t top = page->level;
    for (ids[top] = page->id; page->level > 0; ids[page->level] = page->id) {
        struct branch *branch = branch_at(page, spot->steps[page->level]);
        uint32_t id = branch->page;
        page = page_own(pages, &id);
        branch->page = id;
    }
    const uint32_t small = size_max(tree, 0) / 4;
    const uint32_t size = page->size + (added != NULL ? added->size : 0) -
                          (removes ? tree_size(tree, page->content + spot->offset) : 0);
    if (size == 0 || size > size_max(tree, 0) || (size < small && page->size >= small))
        return false;

    const struct change change = { .tree = tree, .added = added };
    const struct page_part part = take_part(&change, page, spot->offset, removes, &gone, &come);
    (void)page_change(pages, ids[0], &part);
    for (uint32_t level = 1; level <= top; level++) {
        const uint32_t step = spot->steps[level];
        exchange(tree, branch_at(page_at(pages, ids[level]), step), side, &gone, &come);
        side = side == AT_LEFT && step > 0 ? INSIDE : side;
    }
    exchange(tree, &tree->root, side, &gone, &come);
    return true;
}

/* The position of the first or the last element; with `is_behind`, the one after the last. */
static struct tree_spot end_of(const struct tree *tree, enum side side, bool is_behind)
{
    const struct page *page = page_at(tree->pages, tree->root.page);
    struct tree_spot spot = { .offset = 0 };
    uint32_t count = tree->root.count;

    if (side == AT_LEFT)
        return spot;
    for (; page->level > 0; page = page_at(tree->pages, branch_at(page, last_branch(page))->page)) {
        spot.steps[page->level] = (uint8_t)last_branch(page);
        count = branch_at(page, last_branch(page))->count;
    }
    spot.offset = is_behind ? page->size : size_of_first(tree, page->content, count - 1);
    return spot;
}

static const struct added *as_added(const struct tree_element *element, struct added *added)
{
    if (element == NULL)
        return NULL;
    *added = (struct added){ element->bytes, element->size, element->has_strings };
    return added;
}

void tree_replace(struct tree *tree, uint32_t from, uint32_t removed,
                  const struct tree_element *element)
{
    const enum side side = side_of(&tree->root, from, removed);
    struct added buffer;
    const struct added *added = as_added(element, &buffer);

    if (side != INSIDE && removed <= 1 && tree->root.page != 0) {
        const struct tree_spot spot = end_of(tree, side, removed == 0);
        const bool is_first = spot.offset == 0 && tree->order != BY_RANK;
        if (change_leaf(tree, &spot, is_first ? AT_LEFT : side, removed == 1, added))
            return;
    }
    change_tree(tree, from, removed, added);
}

void tree_replace_at(struct tree *tree, const struct tree_spot *spot, bool removes,
                     const struct tree_element *element)
{
    struct added buffer;
    const struct added *added = as_added(element, &buffer);

    assert(tree->order != BY_RANK);
    if (!change_leaf(tree, spot, spot->offset == 0 ? AT_LEFT : INSIDE, removes, added))
        change_tree(tree, tree_rank(tree, spot), removes, added);
}

bool tree_set_value(struct tree *tree, const uint8_t *found, const struct kv_argument *value)
{
    uint8_t *own = (uint8_t *)(uintptr_t)found + string_size(found);
    assert(tree->has_no_digest && tree->order == BY_NAME && string_size(own) == 1 + value->size);
    if (tree->pages->shared > 0)
        return false;
    memcpy(own + 1, value->bytes, value->size);
    return true;
}

/* -- Appending --------------------------------------------------------------------------------- */

static uint64_t key_of_strings(const struct tree *tree, const struct kv_argument *strings)
{
    if (tree->order == BY_RANK)
        return 0;
    return tree->order == BY_SCORE ? bytes_load(strings[1].bytes, 8)
                                   : tree_name_key(tree, &strings[0]);
}

/* Whether an element with this key and name sorts after the last one that was appended. */
static bool is_next(const struct tree *tree, const struct tree_tail *tail, uint64_t key,
                    const struct kv_argument *name)
{
    struct kv_argument last;
    if (tree->order == BY_RANK || !tail->has_last || key != tail->key)
        return tree->order == BY_RANK || !tail->has_last || key > tail->key;
    string_read(tree->pages, tail->bytes + tail->last, &last);
    return tree_compare_names(&last, name) < 0;
}

void tree_append_rest(struct tree *tree, struct tree_tail *tail)
{
    const struct added added = { tail->bytes, tail->size, tail->has_strings };
    if (tail->size > 0)
        change_tree(tree, tree->root.count, 0, &added);
    tail->size = 0;
    tail->has_strings = false;
}

bool tree_append(struct tree *tree, struct tree_tail *tail, const struct kv_argument *strings)
{
    const uint64_t key = key_of_strings(tree, strings);
    struct tree_element element;
    memory_step(&tree->pages->memory);
    if (!is_next(tree, tail, key, &strings[0]))
        return false;
    tree_write(tree, strings, &element);
    if (tail->size + element.size > size_max(tree, 0))
        tree_append_rest(tree, tail);
    memcpy(tail->bytes + tail->size, element.bytes, element.size);
    tail->last = tail->size;
    tail->size += element.size;
    tail->has_strings |= element.has_strings;
    tail->key = key;
    tail->has_last = true;
    return true;
}
