/* Pages: small reference-counted blocks with stable ids, copied on write.
 *
 * The trees of large collections are made of them (kv/collection/tree.h). A slab moves its blocks,
 * and a shared page has several parents. So parents refer to a page by its id, and a table has its
 * address and reference count. A page is changed only while it has one reference; otherwise the
 * writer copies it first. When its last reference is dropped, it waits in a list until
 * pages_give_back() frees it and drops the pages that it refers to in turn.
 *
 * All stores that share collections use the same `struct pages`: the databases of a node, and the
 * overlays of scripts.
 *
 * A page contains branches, or a sequence of strings, or a single long string. A string begins with
 * a tag byte:
 *
 *     0x00 to 0xef     its size, and then its bytes
 *     0xf0             4 bytes of size, and then its bytes: outside of pages
 *     0xf1             4 bytes with the id of the page that has it: in pages, for long ones
 *
 * So no string takes more than a seventh of a page, and long strings are not copied with the page
 * that refers to them. */
#pragma once

#include "kv/base/array.h"
#include "kv/base/bytes.h"
#include "kv/base/limits.h"
#include "kv/base/memory.h"
#include "kv/base/siphash.h"
#include "kv/base/slab.h"
#include "kv/base/slice.h"
#include "kv/collection/value_type.h"

#define PAGE_SIZE_MAX 1016u /* bytes of content; the header takes 8 more */
#define STRING_SHORT_MAX 0xefu
#define STRING_MARK_LONG 0xf0u
#define STRING_MARK_PAGE 0xf1u
#define STRING_IN_PAGE_MAX (PAGE_SIZE_MAX / 7 + 1)

struct pages {
    struct memory memory; /* accounts for all pages and the table of ids */
    struct slab slab;
    struct array chunks; /* struct page_chunk, by (id - 1) / PAGE_CHUNK_IDS */
    uint32_t open;       /* 1 + the number of the first chunk with an unused id; or 0 */
    uint32_t dropped;    /* head of the list of unreferenced pages; or 0 */
    /* An estimate of the memory in dropped pages and their descendants. It is too high if some of
     * those are still referenced elsewhere. */
    uint64_t dropped_bytes;
    uint64_t shared;         /* references beyond the first, summed over all pages */
    uint32_t size_max;       /* PAGE_SIZE_MAX; tests make it smaller */
    struct siphash_key hash; /* the key for hashing strings */
    uint64_t factor;         /* the base of a list's polynomial digest (tree.h) */
};

/* `hash_key`: the cluster's hash key, as for kv_new(). */
void pages_init(struct pages *pages, const struct kv_allocator *allocator, const uint8_t *hash_key);
/* Frees all pages incrementally, like array_release(), even those that are still referenced. */
uint32_t pages_release(struct pages *pages, uint32_t blocks);

/* Frees at most `count` unreferenced pages; 1024 take about half a millisecond. Returns whether
 * there are more: call it once a turn until there are none. */
bool pages_give_back(struct pages *pages, uint32_t count);
/* Frees unreferenced pages until all pages take at most `bytes`, or none is left to free. */
void pages_shrink_to(struct pages *pages, uint64_t bytes);

/* An estimate of the memory in pages that are still referenced. */
static inline uint64_t pages_held_bytes(const struct pages *pages)
{
    return pages->dropped_bytes < pages->memory.bytes ? pages->memory.bytes - pages->dropped_bytes
                                                      : 0;
}

/* -- For trees --------------------------------------------------------------------------------- */

/* A pointer to a child page, with the sums over all elements in its subtree
 * (kv/collection/tree.h). */
struct branch {
    uint32_t page; /* the child's id; 0: the subtree is empty */
    uint32_t count;
    uint64_t bytes, key, digest;
} __attribute__((packed, aligned(4)));

#define PAGE_OF_STRING 255 /* the level of a page that is one long string */

struct page {
    uint32_t id;
    uint16_t size;
    uint8_t level;    /* 0: a leaf, with strings; otherwise branches to the level below */
    bool has_strings; /* a leaf: some of its strings are pages of their own */
    uint8_t content[];
};

/* An entry in the table of page ids. Two free lists are linked through fields that are unused at
 * the time. */
struct page_entry {
    struct page *page;
    uint32_t handle;     /* the page's slab block; if the id is unused, the next unused one */
    uint32_t references; /* reference count; in the list of dropped pages, the next id */
};

/* The table of ids is allocated in chunks, each only while one of its ids is in use. So the table
 * shrinks when collections are deleted, although ids never change. */
#define PAGE_CHUNK_IDS 128u
struct page_chunk {
    struct page_entry *entries; /* PAGE_CHUNK_IDS of them; NULL if no id is in use */
    uint32_t next_open;         /* 1 + the number of the next chunk with an unused id; or 0 */
    uint8_t used, unused;       /* how many ids are in use; the first unused one */
};

static inline struct page_entry *page_entry(const struct pages *pages, uint32_t id)
{
    const struct page_chunk *chunk = array_at(&pages->chunks, (id - 1) / PAGE_CHUNK_IDS);

    return &chunk->entries[(id - 1) % PAGE_CHUNK_IDS];
}

/* The pointer is valid until any page is freed or resized. */
static inline struct page *page_at(const struct pages *pages, uint32_t id)
{
    return page_entry(pages, id)->page;
}
/* Allocates a page with one reference and uninitialized content. Returns its id. */
uint32_t page_new(struct pages *pages, uint8_t level, uint32_t size);
/* For page_change(): replace bytes [from, to) of a page's content. */
struct page_part {
    uint32_t from, to;
    const void *bytes; /* the new bytes; must not point into the same page */
    uint32_t size;
};
struct page *page_change(struct pages *pages, uint32_t id, const struct page_part *part);
void page_free(struct pages *pages, uint32_t id); /* does not drop the pages that it refers to */

void page_hold(struct pages *pages, uint32_t id);
void page_drop(struct pages *pages, uint32_t id);
/* Copy on write: if the page has other references, the caller gets a private copy, and `id`
 * changes. */
struct page *page_own(struct pages *pages, uint32_t *id);

/* In the functions below, `encoded` points to the tag byte of a string. */
/* The longest string that is stored inline in a leaf; longer ones get a page of their own. The
 * common size of 128 bytes fits. */
static inline uint32_t string_here_max(const struct pages *pages)
{
    return pages->size_max / 7;
}
/* The encoded size of a string, including its tag. */
static inline uint32_t string_size(const uint8_t *encoded)
{
    if (*encoded <= STRING_SHORT_MAX)
        return 1 + *encoded;
    return *encoded == STRING_MARK_PAGE ? 5 : 5 + (uint32_t)bytes_load(encoded + 1, 4);
}
void string_read_long(const struct pages *pages, const uint8_t *encoded,
                      struct kv_argument *string);
static inline void string_read(const struct pages *pages, const uint8_t *encoded,
                               struct kv_argument *string)
{
    if (*encoded <= STRING_SHORT_MAX)
        *string = (struct kv_argument){ encoded + 1, *encoded };
    else
        string_read_long(pages, encoded, string);
}
uint64_t string_hash(const struct pages *pages, const uint8_t *encoded);
/* Drops the references that the encoded strings in `bytes` have to pages of long strings. */
void strings_drop(struct pages *pages, const uint8_t *bytes, uint32_t size);
/* The encoded size of a string of `size` bytes in packed form, where it is always inline. */
static inline uint32_t string_packed_size(uint32_t size)
{
    return size + (size <= STRING_SHORT_MAX ? 1 : 5);
}
uint32_t string_pack(const struct kv_argument *string, uint8_t *encoded);
/* Writes a string for a page: at most STRING_IN_PAGE_MAX bytes. Returns the encoded size. */
uint32_t string_write(struct pages *pages, const struct kv_argument *string, uint8_t *encoded);
