/* A large sorted set has a second tree, the index: the same members, ordered by name, for look-ups
 * such as ZSCORE. An index entry is stale if the set itself no longer has the member. So a million
 * members can be removed from the set at once, and from the index lazily: each write checks the
 * next few index entries and removes the stale ones; kv/store/sweep.c does the rest. There are
 * stale entries exactly if the index has more elements than the set. */
#include "kv/collection/collection.h"

#include <assert.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/collection/element_layout.h"

#define SWEEP 4u       /* index entries that each write checks for staleness */
#define CUT_NOW 64u    /* a range of up to this many members leaves the index at once */
#define INDEX_NOW 512u /* a set up to this size rebuilds its index if most of it is stale */

/* Counts a step of work (kv/base/memory.h) for an element that is found, changed or visited. */
static void step(const struct collection *collection, size_t size)
{
    memory_step_bytes(&collection->elements.pages->memory, size);
}

/* -- Elements ---------------------------------------------------------------------------------- */

static struct tree_point point_of(const struct collection *collection, const struct bound *bound)
{
    const uint64_t key = collection->type == KV_TYPE_STREAM
                             ? tree_name_key(&collection->elements, bound->name)
                             : key_of_score(bound->score);
    return (struct tree_point){ key, bound->name, bound->is_after };
}

/* An element as the one or two strings that a tree stores; a score becomes 8 bytes. */
struct strings {
    struct kv_argument list[2];
    uint8_t score[8];
};

static void to_strings(enum kv_type type, const struct element *element, struct strings *strings)
{
    strings->list[0] = element->name;
    strings->list[1] = element->value;
    if (type == KV_TYPE_ZSET) {
        bytes_store(strings->score, 8, key_of_score(element->score));
        strings->list[1] = (struct kv_argument){ strings->score, 8 };
    }
}

static uint32_t read_element(const struct collection *collection, const uint8_t *bytes,
                             struct element *element)
{
    const struct tree *tree = &collection->elements;
    const uint32_t size = string_size(bytes);

    *element = (struct element){ .score = 0 };
    string_read(tree->pages, bytes, &element->name);
    if (collection->type == KV_TYPE_ZSET)
        element->score = score_of_key(bytes_load(bytes + size + 1, 8));
    else if (tree->strings == 2)
        string_read(tree->pages, bytes + size, &element->value);
    return tree->strings == 1 ? size : size + string_size(bytes + size);
}

uint32_t element_size(enum kv_type type, const struct element *element)
{
    struct strings strings;
    uint32_t size = 0;
    to_strings(type, element, &strings);
    for (uint32_t i = 0; i < strings_of(type); i++)
        size += string_packed_size(strings.list[i].size);
    return size;
}

void element_encode(enum kv_type type, const struct element *element, uint8_t *bytes)
{
    struct strings strings;
    to_strings(type, element, &strings);
    for (uint32_t i = 0; i < strings_of(type); i++)
        bytes += string_pack(&strings.list[i], bytes);
}

/* -- Packed elements --------------------------------------------------------------------------- */

/* A range of bytes within a packed collection. */
struct span {
    uint32_t from, to;
};

/* The bytes of the element with this name; an empty span at the end if there is none. */
static struct span packed_find(const struct collection *collection, const struct kv_argument *name,
                               struct element *element)
{
    struct span span = { 0, 0 };
    for (; span.to < collection->packed_size; span.from = span.to) {
        span.to += read_element(collection, collection->packed + span.from, element);
        const struct kv_argument *other = &element->name;
        if (other->size == name->size &&
            (name->size == 0 || memcmp(other->bytes, name->bytes, name->size) == 0))
            break;
    }
    return span;
}

/* The bytes of `count` elements, starting at `rank`. */
static struct span packed_at(const struct collection *collection, uint32_t rank, uint32_t count)
{
    struct span span = { 0, 0 };
    for (; rank > 0; rank--)
        span.from += tree_size(&collection->elements, collection->packed + span.from);
    for (span.to = span.from; count > 0; count--)
        span.to += tree_size(&collection->elements, collection->packed + span.to);
    return span;
}

/* -- Values ------------------------------------------------------------------------------------ */

struct root {
    struct branch elements;
    uint32_t longest;
    struct branch index; /* this field and the next are stored only for sorted sets */
    uint32_t swept;
};
#define SHORT_ROOT_SIZE offsetof(struct root, index)
_Static_assert(sizeof(struct root) <= COLLECTION_ROOT_MAX, "the header says how long a root is");

static inline struct root root_of(const struct collection_value *value)
{
    struct root root = { .swept = 0 };
    if (value->is_large && value->size == sizeof(root))
        memcpy(&root, value->bytes, sizeof(root));
    else if (value->is_large && value->size > 0)
        memcpy(&root, value->bytes, SHORT_ROOT_SIZE);
    return root;
}

struct collection_sums collection_sums(const struct collection_value *value)
{
    const struct root root = root_of(value);
    return (struct collection_sums){ root.elements.count, root.elements.bytes };
}

/* For the memory estimate: pages add less than a seventh to the size of their strings (headers,
 * rounding, ids and parents). A long string has a page of its own, which adds this many bytes, and
 * at most half of the string's size. */
#define LONG_STRING_BYTES 112u

uint64_t collection_memory(const struct pages *pages, const struct collection_value *value)
{
    const struct root root = root_of(value);
    const uint64_t bytes = root.elements.bytes;
    uint64_t memory = bytes + bytes / 7;

    if (root.longest > string_here_max(pages)) {
        const uint64_t strings =
            (uint64_t)root.elements.count * (value->type == KV_TYPE_HASH ? 2 : 1);
        memory += strings * LONG_STRING_BYTES < bytes / 2 ? strings * LONG_STRING_BYTES : bytes / 2;
    }
    return value->type == KV_TYPE_ZSET ? 2 * memory : memory;
}

void collection_hold(struct pages *pages, const struct collection_value *value)
{
    struct root root = root_of(value);
    if (root.elements.page != 0)
        page_hold(pages, root.elements.page);
    if (root.index.page != 0)
        page_hold(pages, root.index.page);
}

void collection_drop(struct pages *pages, const struct collection_value *value)
{
    struct root root = root_of(value);
    if (root.elements.page != 0)
        page_drop(pages, root.elements.page);
    if (root.elements.page != 0 && pages->dropped == root.elements.page)
        pages->dropped_bytes += collection_memory(pages, value);
    if (root.index.page != 0)
        page_drop(pages, root.index.page);
}

uint64_t collection_hash(const struct pages *pages, const struct collection_value *value)
{
    struct root root = root_of(value);
    return siphash_words(&pages->hash, (uint64_t[]){ root.elements.count, root.elements.digest },
                         2);
}

void collection_open(struct collection *collection, struct pages *pages,
                     const struct collection_value *value)
{
    static const enum tree_order orders[] = { [KV_TYPE_LIST] = BY_RANK,
                                              [KV_TYPE_SET] = BY_NAME,
                                              [KV_TYPE_HASH] = BY_NAME,
                                              [KV_TYPE_ZSET] = BY_SCORE,
                                              [KV_TYPE_STREAM] = BY_BYTES };
    struct root root = root_of(value);

    assert(value->type != KV_TYPE_STRING);
    collection->type = value->type;
    collection->is_large = value->is_large;
    collection->elements = (struct tree){ pages, orders[value->type], strings_of(value->type),
                                          false, root.elements,       root.longest };
    collection->index = (struct tree){ pages, BY_NAME, 2, true, root.index, 0 };
    if (root.elements.page == 0)
        tree_empty(&collection->elements);
    collection->swept = root.swept;
    collection->packed = value->bytes;
    collection->packed_size = value->is_large ? 0 : value->size;
}

struct collection_value collection_value(struct collection *collection)
{
    struct collection_value value = { collection->type, collection->is_large, collection->packed,
                                      collection->packed_size };
    if (collection->is_large) {
        const struct root root = { collection->elements.root, collection->elements.longest,
                                   collection->index.root, collection->swept };
        value.bytes = collection->buffer;
        value.size = collection->type == KV_TYPE_ZSET ? sizeof(root) : SHORT_ROOT_SIZE;
        memcpy(collection->buffer, &root, value.size);
    }
    return value;
}

uint32_t collection_count(const struct collection *collection)
{
    uint32_t count = 0;
    if (collection->is_large)
        return collection->elements.root.count;
    for (uint32_t i = 0; i < collection->packed_size; count++)
        i += tree_size(&collection->elements, collection->packed + i);
    return count;
}

uint64_t collection_bytes(const struct collection *collection)
{
    return collection->is_large ? collection->elements.root.bytes : collection->packed_size;
}

uint32_t collection_longest(const struct collection *collection)
{
    return collection->is_large ? collection->elements.longest : collection->packed_size;
}

uint64_t collection_bytes_before(const struct collection *collection, uint32_t rank)
{
    struct element element;
    if (!collection->is_large)
        return packed_at(collection, rank, 0).from;
    if (rank == collection->elements.root.count)
        return collection->elements.root.bytes;
    struct tree_leaf leaf = tree_leaf(&collection->elements, rank);
    for (; leaf.first < rank; leaf.first++) {
        leaf.bytes += read_element(collection, leaf.bytes, &element);
        leaf.before += element_size(collection->type, &element);
    }
    return leaf.before;
}

uint32_t collection_copied_max(const struct collection *collection)
{
    const struct tree *tree = &collection->elements;
    if (tree->root.page == 0)
        return 0;
    uint32_t trees = collection->type == KV_TYPE_ZSET ? 2 : 1;
    return (page_at(tree->pages, tree->root.page)->level + 2u) * SLAB_BLOCK_MAX * trees;
}

/* -- Changing packed elements ------------------------------------------------------------------ */

/* An element in packed form, if it is short enough. */
struct packed_element {
    uint32_t size;
    uint8_t bytes[COLLECTION_PACKED_MAX];
};

static void packed_replace(struct collection *collection, const struct span *span,
                           const struct packed_element *added)
{
    uint8_t *buffer = collection->buffer;
    uint32_t rest = collection->packed_size - span->to;

    assert(span->from + added->size + rest <= COLLECTION_PACKED_MAX);
    if (collection->packed != buffer && collection->packed_size > 0)
        memcpy(buffer, collection->packed, collection->packed_size);
    collection->packed = buffer;
    memmove(buffer + span->from + added->size, buffer + span->to, rest);
    memcpy(buffer + span->from, added->bytes, added->size);
    collection->packed_size = span->from + added->size + rest;
}

static const struct packed_element nothing = { .size = 0 };

/* Replaces the elements in `span` by `element`. Returns false if the collection would exceed
 * COLLECTION_PACKED_MAX. */
static bool packed_put(struct collection *collection, const struct span *span,
                       const struct element *element)
{
    struct packed_element added;
    struct span target = *span;

    added.size = element_size(collection->type, element);
    if ((uint64_t)added.size + collection->packed_size - (span->to - span->from) >
        COLLECTION_PACKED_MAX)
        return false;
    element_encode(collection->type, element, added.bytes);
    if (collection->type == KV_TYPE_ZSET || collection->type == KV_TYPE_STREAM) {
        struct element copy;
        packed_replace(collection, span, &nothing);
        (void)read_element(collection, added.bytes, &copy);
        const struct bound bound = { copy.score, &copy.name, false };
        target = packed_at(collection, collection_before(collection, &bound), 0);
    }
    packed_replace(collection, &target, &added);
    return true;
}

/* -- Large ------------------------------------------------------------------------------------- */

static const uint8_t *find_name(const struct tree *tree, const struct kv_argument *name,
                                struct tree_spot *spot)
{
    return tree_find(tree, &(struct tree_point){ tree_name_key(tree, name), name, false }, spot);
}

static bool find_member(const struct collection *collection, const struct element *member,
                        struct tree_spot *spot)
{
    const struct tree_point point = { key_of_score(member->score), &member->name, false };
    return tree_find(&collection->elements, &point, spot) != NULL;
}

static bool has_stale(const struct collection *collection)
{
    return collection->index.root.count > collection->elements.root.count;
}

static bool is_stale(const struct collection *collection, const struct element *element)
{
    struct tree_spot spot;
    return has_stale(collection) && !find_member(collection, element, &spot);
}

/* The tree for look-ups by name: a sorted set's index, otherwise the element tree. */
static const struct tree *by_name(const struct collection *collection)
{
    return collection->type == KV_TYPE_ZSET ? &collection->index : &collection->elements;
}

static void remove_member(struct collection *collection, const struct element *member)
{
    struct tree_spot spot;
    const bool is_there = find_member(collection, member, &spot);
    assert(is_there);
    tree_replace_at(&collection->elements, &spot, true, NULL);
}

/* Adds a member to a large sorted set, or changes its score. Each change moves pages, and a
 * borrowed name with them: so the name is read from our own copy, `added`. */
static void put_member(struct collection *collection, const struct lookup *lookup,
                       const struct strings *strings)
{
    struct tree *index = &collection->index;
    struct tree_element added, indexed;
    struct element member;
    struct tree_spot spot;

    tree_write(&collection->elements, strings->list, &added);
    if (lookup->found == NULL || !tree_set_value(index, lookup->found, &strings->list[1])) {
        tree_write(index, strings->list, &indexed);
        tree_replace_at(index, &lookup->spot, lookup->found != NULL, &indexed);
    }
    if (lookup->is_there) {
        (void)read_element(collection, added.bytes, &member);
        member.score = lookup->old.score;
        remove_member(collection, &member);
    }
    (void)read_element(collection, added.bytes, &member);
    (void)find_member(collection, &member, &spot);
    tree_replace_at(&collection->elements, &spot, false, &added);
}

/* Whether two elements with the same name also have the same value or score. */
static bool is_same(enum kv_type type, const struct element *a, const struct element *b)
{
    if (type == KV_TYPE_ZSET)
        return a->score == b->score;
    return strings_of(type) == 1 ||
           (a->value.size == b->value.size && tree_compare_names(&a->value, &b->value) == 0);
}

static void put_at(struct collection *collection, uint32_t rank, uint32_t removed,
                   const struct kv_argument *element)
{
    struct tree_element added;
    tree_write(&collection->elements, element, &added);
    tree_replace(&collection->elements, rank, removed, &added);
}

/* Inserts or replaces an element of a large collection. If it is unchanged, no page is written. */
static void put_large(struct collection *collection, const struct lookup *lookup,
                      const struct element *element)
{
    struct tree_element added;
    struct strings strings;

    if (lookup->is_there && is_same(collection->type, &lookup->old, element))
        return;
    to_strings(collection->type, element, &strings);
    if (collection->type == KV_TYPE_ZSET) {
        put_member(collection, lookup, &strings);
    } else {
        tree_write(&collection->elements, strings.list, &added);
        tree_replace_at(&collection->elements, &lookup->spot, lookup->is_there, &added);
    }
}

static void put(struct collection *collection, const struct element *element)
{
    struct lookup lookup;

    if (collection->type == KV_TYPE_LIST) {
        put_at(collection, collection->elements.root.count, 0, &element->name);
        return;
    }
    (void)collection_look_up(collection, &element->name, &lookup);
    put_large(collection, &lookup, element);
}

static void make_large(struct collection *collection)
{
    struct element element;
    collection->is_large = true;
    for (uint32_t i = 0; i < collection->packed_size;) {
        i += read_element(collection, collection->packed + i, &element);
        put(collection, &element);
    }
}

static void make_packed(struct collection *collection)
{
    struct element element;
    struct walk walk;
    uint32_t size = 0;

    collection_walk(&walk, collection, 0, collection->elements.root.count, false);
    while (collection_next(&walk, &element)) {
        element_encode(collection->type, &element, collection->buffer + size);
        size += element_size(collection->type, &element);
    }
    tree_replace(&collection->elements, 0, collection->elements.root.count, NULL);
    tree_replace(&collection->index, 0, collection->index.root.count, NULL);
    collection->packed = collection->buffer;
    collection->packed_size = size;
    collection->is_large = false;
}

static void index_anew(struct collection *collection)
{
    struct tree *index = &collection->index;
    struct element element;
    struct tree_element indexed;
    struct strings strings;
    struct tree_spot spot;

    tree_replace(index, 0, index->root.count, NULL);
    for (uint32_t i = 0; i < collection->elements.root.count; i++) {
        collection_at(collection, i, &element);
        to_strings(collection->type, &element, &strings);
        (void)find_name(index, &element.name, &spot);
        tree_write(index, strings.list, &indexed);
        tree_replace_at(index, &spot, false, &indexed);
    }
}

void collection_sweep(struct collection *set, uint32_t count)
{
    struct tree *index = &set->index;
    struct element element;

    for (; count > 0 && has_stale(set); count--) {
        if (set->swept >= index->root.count)
            set->swept = 0;
        (void)read_element(set, tree_at(index, set->swept), &element);
        if (is_stale(set, &element))
            tree_replace(index, set->swept, 1, NULL);
        else
            set->swept++;
    }
}

/* A sweep reads the whole index, so it is worthwhile only once more than a ninth is stale. */
bool collection_is_wasteful(const struct collection_value *value)
{
    const struct root root = root_of(value);
    const uint64_t count = root.elements.count;

    return root.index.count > count + count / 8 + CUT_NOW;
}

static void sweep_index(struct collection *set)
{
    const uint32_t count = set->elements.root.count;

    if (count <= INDEX_NOW && count < set->index.root.count / 2)
        index_anew(set);
    collection_sweep(set, SWEEP);
}

/* Runs after each write: packs a tree that has become small, or sweeps a few stale index
 * entries. */
static void finish(struct collection *collection)
{
    if (!collection->is_large)
        return;
    if (collection_bytes(collection) < COLLECTION_PACKED_MIN)
        make_packed(collection);
    else if (collection->type == KV_TYPE_ZSET)
        sweep_index(collection);
}

/* -- By name ----------------------------------------------------------------------------------- */

bool collection_look_up(const struct collection *collection, const struct kv_argument *name,
                        struct lookup *lookup)
{
    step(collection, name->size);
    if (!collection->is_large) {
        const struct span span = packed_find(collection, name, &lookup->old);
        lookup->from = span.from;
        lookup->to = span.to;
        return lookup->is_there = span.to > span.from;
    }
    lookup->found = find_name(by_name(collection), name, &lookup->spot);
    if (lookup->found != NULL)
        (void)read_element(collection, lookup->found, &lookup->old);
    return lookup->is_there = lookup->found != NULL && !is_stale(collection, &lookup->old);
}

bool collection_get(const struct collection *collection, const struct kv_argument *name,
                    struct element *element)
{
    struct lookup lookup;

    if (collection_look_up(collection, name, &lookup))
        *element = lookup.old;
    return lookup.is_there;
}

void collection_put_there(struct collection *collection, const struct lookup *lookup,
                          const struct element *element)
{
    if (collection->is_large) {
        put_large(collection, lookup, element);
    } else if (!packed_put(collection, &(struct span){ lookup->from, lookup->to }, element)) {
        make_large(collection);
        put(collection, element);
    }
    finish(collection);
}

bool collection_put(struct collection *collection, const struct element *element)
{
    struct lookup lookup;

    if (collection->type == KV_TYPE_LIST) {
        collection_insert(collection, collection_count(collection), &element->name);
        return true;
    }
    (void)collection_look_up(collection, &element->name, &lookup);
    collection_put_there(collection, &lookup, element);
    return !lookup.is_there;
}

bool collection_remove(struct collection *collection, const struct kv_argument *name)
{
    struct lookup lookup;

    const bool is_there = collection_look_up(collection, name, &lookup);
    if (!collection->is_large) {
        packed_replace(collection, &(struct span){ lookup.from, lookup.to }, &nothing);
        return is_there;
    }
    const bool is_sorted = collection->type == KV_TYPE_ZSET;
    if (is_sorted && is_there)
        remove_member(collection, &lookup.old);
    if (lookup.found != NULL)
        tree_replace_at(is_sorted ? &collection->index : &collection->elements, &lookup.spot, true,
                        NULL);
    finish(collection);
    return is_there;
}

/* -- By rank ----------------------------------------------------------------------------------- */

void collection_at(const struct collection *collection, uint32_t rank, struct element *element)
{
    const uint8_t *bytes = collection->is_large
                               ? tree_at(&collection->elements, rank)
                               : collection->packed + packed_at(collection, rank, 0).from;
    (void)read_element(collection, bytes, element);
    step(collection, element->name.size);
}

/* Removes a range of ranks from a sorted set's index, before it is removed from the set itself. */
static void cut_from_index(struct collection *collection, uint32_t from, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        struct element element;
        struct tree_spot spot;
        collection_at(collection, from + i, &element);
        if (find_name(&collection->index, &element.name, &spot) != NULL)
            tree_replace_at(&collection->index, &spot, true, NULL);
    }
}

void collection_cut(struct collection *collection, uint32_t from, uint32_t count)
{
    step(collection, 8 * PAGE_SIZE_MAX); /* the digests of up to 8 pages are recomputed */
    if (!collection->is_large) {
        struct span span = packed_at(collection, from, count);
        packed_replace(collection, &span, &nothing);
        return;
    }
    if (collection->type == KV_TYPE_ZSET && count <= CUT_NOW)
        cut_from_index(collection, from, count);
    tree_replace(&collection->elements, from, count, NULL);
    finish(collection);
}

static void list_put(struct collection *list, uint32_t rank, uint32_t removed,
                     const struct kv_argument *element)
{
    assert(list->type == KV_TYPE_LIST);
    step(list, 0);
    if (!list->is_large) {
        struct span span = packed_at(list, rank, removed);
        if (packed_put(list, &span, &(struct element){ .name = *element }))
            return;
        make_large(list);
    }
    put_at(list, rank, removed, element);
    finish(list);
}

void collection_insert(struct collection *collection, uint32_t rank,
                       const struct kv_argument *element)
{
    list_put(collection, rank, 0, element);
}

void collection_set(struct collection *collection, uint32_t rank, const struct kv_argument *element)
{
    list_put(collection, rank, 1, element);
}

uint32_t collection_before(const struct collection *collection, const struct bound *bound)
{
    const struct tree_point point = point_of(collection, bound);
    const struct tree *tree = &collection->elements;
    struct tree_spot spot;

    if (collection->is_large)
        (void)tree_find(tree, &point, &spot);
    else
        (void)tree_find_in(tree, collection->packed, collection->packed_size, &point, &spot);
    return collection->is_large ? tree_rank(tree, &spot) : spot.passed;
}

/* -- Walking ----------------------------------------------------------------------------------- */

static void walk_tree(struct walk *walk, const struct collection *collection,
                      const struct tree *tree, uint32_t rank)
{
    walk->collection = collection;
    walk->tree = tree;
    walk->rank = rank;
    walk->left = tree->root.count - rank;
    walk->is_backwards = false;
    walk->first = walk->count = 0;
}

void collection_walk(struct walk *walk, const struct collection *collection, uint32_t from,
                     uint32_t count, bool is_backwards)
{
    walk_tree(walk, collection, &collection->elements, 0);
    if (!collection->is_large) {
        walk->bytes = collection->packed;
        walk->count = tree_offsets(walk->tree, walk->bytes, collection->packed_size, walk->offsets);
    }
    memory_steps(&walk->tree->pages->memory, walk->count);
    walk->rank = is_backwards ? from + count - 1 : from;
    walk->left = count;
    walk->is_backwards = is_backwards;
}

bool collection_next(struct walk *walk, struct element *element)
{
    if (walk->left == 0)
        return false;
    if (walk->rank - walk->first >= walk->count) {
        struct tree_leaf leaf = tree_leaf(walk->tree, walk->rank);
        walk->bytes = leaf.bytes;
        walk->first = leaf.first;
        walk->count = tree_offsets(walk->tree, leaf.bytes, leaf.size, walk->offsets);
        memory_steps(&walk->tree->pages->memory, walk->count);
    }
    const uint8_t *bytes = walk->bytes + walk->offsets[walk->rank - walk->first];
    (void)read_element(walk->collection, bytes, element);
    if (element->name.size > MEMORY_STEP_BYTES)
        step(walk->collection, element->name.size);
    walk->rank += walk->is_backwards ? UINT32_MAX : 1;
    walk->left--;
    return true;
}

void collection_each(const struct collection *collection, collection_visit *visit, void *context)
{
    struct element element;
    struct walk walk;

    collection_walk(&walk, collection, 0, collection_count(collection), false);
    if (collection->is_large && !has_stale(collection))
        walk.tree = by_name(collection);
    while (collection_next(&walk, &element))
        visit(context, &element);
}

uint32_t collection_scan(const struct collection *collection, uint32_t cursor, uint32_t count,
                         collection_visit *visit, void *context)
{
    const struct tree *tree = by_name(collection);
    const struct tree_point point = { .key = (uint64_t)cursor << 32 };
    struct tree_spot spot;
    struct element element;
    struct walk walk;

    if (!collection->is_large) {
        collection_each(collection, visit, context);
        return 0;
    }
    (void)tree_find(tree, &point, &spot);
    walk_tree(&walk, collection, tree, tree_rank(tree, &spot));
    for (uint32_t visited = 0; collection_next(&walk, &element); visited++) {
        uint64_t hash = siphash_bytes(&tree->pages->hash, element.name.bytes, element.name.size);
        if (visited >= count && hash >> 32 != cursor)
            return (uint32_t)(hash >> 32);
        cursor = (uint32_t)(hash >> 32);
        if (!is_stale(collection, &element))
            visit(context, &element);
    }
    return 0;
}
