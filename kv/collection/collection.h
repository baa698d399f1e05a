/* Collections: what hashes, sets, sorted sets, lists and streams hold their elements in.
 *
 * A small one is packed: its elements stand one after the other in the value of its item. A larger
 * one is a tree of pages (kv/collection/tree.h), and the value of its item is the root. Nobody but
 * this file need know which, except for those who save and load, since it is part of the state:
 *
 *     more than COLLECTION_PACKED_MAX bytes of elements     it becomes a tree
 *     less than COLLECTION_PACKED_MIN bytes                 it is packed again
 *
 * To read or change one, open it, work, and, if it has changed, put its new value into the item:
 *
 *     struct collection hash;
 *     collection_open(&hash, pages, &(struct collection_value){ KV_TYPE_HASH, false, NULL, 0 });
 *     bool is_new = collection_put(&hash, &(struct element){ .name = field, .value = value });
 *     struct collection_value now = collection_value(&hash);      (write it to the item)
 *
 * A missing key is an empty value: a packed one of 0 bytes. The store has no empty collections, so
 * the caller deletes the key when collection_count() is 0.
 *
 * Elements have ranks, from 0 on, and all but lists find them by name too:
 *
 *     list         in the order of the caller
 *     set, hash    packed: in the order in which they were added; else by a keyed hash of the name
 *     sorted set   by score, then by the bytes of the name
 *     stream       by the bytes of the name (kv/collection/stream_layout.h)
 *
 * So the n-th element is the same on every node. How a tree is cut into pages may differ between
 * nodes, and shows in nothing here but memory.
 *
 * Costs: all that names one element or one rank is O(log n), and so is collection_cut(), however
 * many elements go. Nothing here can fail: memory comes from the store's allocator. */
#pragma once

#include "kv/collection/tree.h"

/* Replaying the log depends on these thresholds: never change them. */
#define COLLECTION_PACKED_MAX 704u
#define COLLECTION_PACKED_MIN 352u

struct element {
    struct kv_argument name;  /* a list's element, a set's member, a hash's field */
    struct kv_argument value; /* hashes and streams only */
    double score;             /* sorted sets only; not a NaN; -0 becomes 0 */
};

/* -- The value of an item ---------------------------------------------------------------------- */

/* The value of a key that holds a collection. If `is_large`, `bytes` is the root of a tree, of at
 * most COLLECTION_ROOT_MAX bytes: it has page ids of this process, so it must not be hashed or
 * saved as it is. The caller stores the type and `is_large` beside the bytes.
 *
 * Roots are reference-counted, and pages are copied on write. So a root that is held keeps the
 * collection as it was at that moment, whatever is written afterwards:
 *
 *     the item                    holds it from collection_value() on
 *     COPY, a save, an overlay    collection_hold() for one more reference
 *     DEL, overwriting            collection_drop() for the reference that goes
 *     RENAME                      nothing: the new item takes the reference over
 *     a write                     nothing: open, change and write back keeps the reference
 *
 * Both functions take O(1) and do nothing for packed collections. The pages of a dropped root are
 * freed later, in slices, by pages_give_back(). */
struct collection_value {
    enum kv_type type;
    bool is_large;
    const uint8_t *bytes;
    uint32_t size;
};
#define COLLECTION_ROOT_MAX 72u

void collection_hold(struct pages *pages, const struct collection_value *value);
void collection_drop(struct pages *pages, const struct collection_value *value);

/* The hash of a large value for the digest of its item; O(1). It depends on the elements, and in a
 * list on their order. The value of a packed one is hashed as its bytes, like a string. */
uint64_t collection_hash(const struct pages *pages, const struct collection_value *value);

/* The element count of a large collection, and its size in packed form; both 0 for a packed one. */
struct collection_sums {
    uint32_t count;
    uint64_t bytes;
};
struct collection_sums collection_sums(const struct collection_value *value);
/* An upper bound on the memory that a large collection's pages take after loading from a snapshot;
 * 0 for a packed one. O(1). */
uint64_t collection_memory(const struct pages *pages, const struct collection_value *value);

/* -- Opening ----------------------------------------------------------------------------------- */

struct collection {
    enum kv_type type;
    bool is_large;
    struct tree elements;  /* the elements, if `is_large` */
    struct tree index;     /* large sorted sets only: members by name (collection.c) */
    uint32_t swept;        /* the rank in `index` at which the sweep goes on */
    uint32_t packed_size;  /* bytes at `packed`, unless `is_large` */
    const uint8_t *packed; /* the value that was opened; `buffer` after the first write */
    uint8_t buffer[COLLECTION_PACKED_MAX];
};

/* `value->bytes` is borrowed until the first change, and at most until the item moves. */
void collection_open(struct collection *collection, struct pages *pages,
                     const struct collection_value *value);
/* The value to store under the key. Its bytes point into `collection`. */
struct collection_value collection_value(struct collection *collection);

uint32_t collection_count(const struct collection *collection); /* O(bytes) if it is packed */
/* The size in packed form of all elements, in O(1), or of those before a rank. */
uint64_t collection_bytes(const struct collection *collection);
uint64_t collection_bytes_before(const struct collection *collection, uint32_t rank);
/* An upper bound on the packed size of any element, in O(1). It may differ between nodes. */
uint32_t collection_longest(const struct collection *collection);
/* For kv_op_cost(): the most memory that one write may take for copies of shared pages. O(1). */
uint32_t collection_copied_max(const struct collection *collection);
/* The memory overhead of an element, on top of its packed size. A sorted set needs both twice,
 * because of its index. */
#define COLLECTION_ELEMENT_BYTES 32u

/* What the functions below return is borrowed until the next change of any collection with the same
 * pages. Elements to be added may themselves be such borrowed ones: they are copied first. */

/* -- By name: all but lists -------------------------------------------------------------------- */

bool collection_get(const struct collection *collection, const struct kv_argument *name,
                    struct element *element);
/* Adds the element, or replaces the one of that name. Returns whether it is new. A list gets it at
 * its end, whatever its name. */
bool collection_put(struct collection *collection, const struct element *element);
/* collection_get() and collection_put() with a single search, for callers that decide by the old
 * element (HSETNX, ZINCRBY). Between the two calls the collection may gain references, but no page
 * may change. */
struct lookup {
    bool is_there;
    struct element old;    /* the existing element, if `is_there` */
    uint32_t from, to;     /* packed: the byte range of the element */
    struct tree_spot spot; /* large: its position in the tree that is ordered by name */
    const uint8_t *found;  /* large: the encoded element, possibly stale; or NULL */
};
bool collection_look_up(const struct collection *collection, const struct kv_argument *name,
                        struct lookup *lookup);
void collection_put_there(struct collection *collection, const struct lookup *lookup,
                          const struct element *element);
/* Removes the element with this name. Returns whether it existed. */
bool collection_remove(struct collection *collection, const struct kv_argument *name);

/* -- By rank ----------------------------------------------------------------------------------- */

/* Gets the element at `rank`, which must be below the count. */
void collection_at(const struct collection *collection, uint32_t rank, struct element *element);
/* Removes `count` elements from `from` on. They must exist. */
void collection_cut(struct collection *collection, uint32_t from, uint32_t count);
/* Lists only: collection_insert() adds an element before the one at `rank`, or at the end if `rank`
 * is the count; collection_set() replaces the one at `rank`. */
void collection_insert(struct collection *collection, uint32_t rank,
                       const struct kv_argument *element);
void collection_set(struct collection *collection, uint32_t rank,
                    const struct kv_argument *element);

/* -- In order: sorted sets and streams --------------------------------------------------------- */

/* A bound of a range. In a sorted set: just before all elements with this score or, with a name,
 * just before that member; just after them if `is_after`. In a stream: before or after this
 * name. */
struct bound {
    double score;
    const struct kv_argument *name; /* NULL: the score alone is the bound */
    bool is_after;
};
/* The number of elements before the bound. So it is the rank of a member, if that is there; and the
 * elements from score a to b are those from { a, NULL, false } up to { b, NULL, true }. */
uint32_t collection_before(const struct collection *collection, const struct bound *bound);

/* After a large range has been removed from a sorted set, its members stay in the by-name index for
 * a while. Each write removes a few; collection_sweep() checks the next `count` index entries,
 * which changes the root but no element. collection_is_wasteful(): whether enough are stale to be
 * worth a sweep. O(1). */
bool collection_is_wasteful(const struct collection_value *value);
void collection_sweep(struct collection *set, uint32_t count);

/* -- Walking ----------------------------------------------------------------------------------- */

/* An iterator over a range of ranks, in either direction:
 *
 *     collection_walk(&walk, &list, 10, 5, false);      ranks 10 to 14; backwards 14 to 10
 *     while (collection_next(&walk, &element))
 *
 * The collection must not change meanwhile. To go on in a later turn, hold its value, open that
 * again and walk from the rank that was reached. */
struct walk {
    const struct collection *collection;
    const struct tree *tree;
    uint32_t rank, left; /* the next element, and how many are still to come */
    bool is_backwards;
    /* The current leaf: its bytes, the rank of its first element, and the offset of each. */
    const uint8_t *bytes;
    uint32_t first, count;
    uint16_t offsets[PAGE_SIZE_MAX];
};
void collection_walk(struct walk *walk, const struct collection *collection, uint32_t from,
                     uint32_t count, bool is_backwards);
bool collection_next(struct walk *walk, struct element *element);

/* HSCAN, SSCAN, ZSCAN: visits at least `count` elements from `cursor` on, unless there are fewer,
 * and returns the next cursor. Start with 0; 0 means that all were visited. An element that is
 * there from the first step to the last is visited at least once. A cursor is 32 bits of the name's
 * hash: it means the same on every node. A packed collection is visited whole. */
typedef void collection_visit(void *context, const struct element *element);
uint32_t collection_scan(const struct collection *collection, uint32_t cursor, uint32_t count,
                         collection_visit *visit, void *context);
/* Visits all elements, in the order of their names' hashes where that costs nothing extra: look-ups
 * of these names in another collection are then faster. */
void collection_each(const struct collection *collection, collection_visit *visit, void *context);

/* -- Saving and loading ------------------------------------------------------------------------ */

/* A packed collection is saved as the bytes of its value. A large one is held, walked in slices,
 * and written as its elements in their order, each in the form that packed ones have too:
 *
 *     a list's element, a set's member   a string
 *     hash, stream                       two strings: name, value
 *     sorted set                         two strings: member, and 8 bytes that sort like the score
 *
 * A string is its size in one byte, if that is at most 239, otherwise 0xf0 and 4 bytes; then its
 * bytes. kv/collection/builder.h loads a large one. */
uint32_t element_size(enum kv_type type, const struct element *element);
void element_encode(enum kv_type type, const struct element *element, uint8_t *bytes);
/* Decodes one packed element. Returns its size, or 0 if it is truncated or invalid. */
uint32_t element_decode(enum kv_type type, const uint8_t *bytes, size_t size,
                        struct element *element);

/* Whether a packed value from a file can be opened. Two equal names are not noticed. */
bool collection_is_valid(const struct collection_value *value);
