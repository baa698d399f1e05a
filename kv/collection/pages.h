/* Pages: small blocks that several owners share, named by ids that stay.
 *
 * The trees of large collections are made of them (kv/collection/tree.h). A slab moves its blocks, and a
 * shared page has several parents. So parents name a page by its id, and a table says where it is
 * and how many hold it. A page is changed only while it has one holder; otherwise the writer copies
 * it first. When its last holder drops it, it waits in a list until pages_give_back() frees it and
 * drops the pages that it holds in turn.
 *
 * All stores that hand each other collections use the same `struct pages`: the databases of a node,
 * and the drafts of scripts.
 *
 * The content of a page is branches, strings one after the other, or a single long string. A string
 * begins with a mark:
 *
 *     0x00 to 0xef     its size, and then its bytes
 *     0xf0             4 bytes of size, and then its bytes: outside of pages
 *     0xf1             4 bytes with the id of the page that has it: in pages, for long ones
 *
 * So no page has more than a seventh of its content from one string, and long strings are not
 * copied with their page. */
#pragma once

#include "kv/base/array.h"
#include "kv/base/bytes.h"
#include "kv/base/memory.h"
#include "kv/base/siphash.h"
#include "kv/base/slab.h"
#include "kv/op/op.h"

#define PAGE_SIZE_MAX 1016u /* of the content; the head takes 8 bytes more */
#define STRING_SHORT_MAX 0xefu
#define STRING_MARK_LONG 0xf0u
#define STRING_MARK_PAGE 0xf1u
#define STRING_IN_PAGE_MAX (PAGE_SIZE_MAX / 7 + 1)

struct pages {
    struct memory memory; /* of all pages and their table */
    struct slab slab;
    struct array chunks; /* struct page_chunk, by (id - 1) / PAGE_CHUNK_IDS */
    uint32_t open;       /* 1 + the number of the first chunk with an unused id; or 0 */
    uint32_t dropped;    /* the first page without a holder; or 0 */
    /* About how much memory the dropped pages and those below them take: too much if others hold
     * some of them. */
    uint64_t dropped_bytes;
    uint64_t shared;      /* holders beyond the first, of all pages */
    uint32_t size_max;    /* PAGE_SIZE_MAX; tests make it smaller */
    struct hash_key hash; /* of strings */
    uint64_t factor;      /* in the digest of lists (kv/collection/tree.h) */
};

/* `hash_key`: the cluster's (kv_new). */
void pages_init(struct pages *pages, const struct kv_allocator *allocator, const uint8_t *hash_key);
/* Like array_release(): frees everything, whoever holds it. */
uint32_t pages_release(struct pages *pages, uint32_t blocks);

/* Frees at most `count` pages without a holder; 1024 take about half a millisecond. Returns whether
 * there are more: call it once a turn until there are none. */
bool pages_give_back(struct pages *pages, uint32_t count);
/* Frees pages without a holder until all take no more than `bytes`, or there are no such pages. */
void pages_shrink_to(struct pages *pages, uint64_t bytes);

/* About the memory of the pages that have a holder. */
static inline uint64_t pages_held_bytes(const struct pages *pages)
{
    return pages->dropped_bytes < pages->memory.bytes ? pages->memory.bytes - pages->dropped_bytes
                                                      : 0;
}

/* -- For trees --------------------------------------------------------------------------------- */

/* A page and the sums over all elements in and below it (kv/collection/tree.c). */
struct branch {
    uint32_t page; /* 0: no elements */
    uint32_t count;
    uint64_t bytes, key, digest;
} __attribute__((packed, aligned(4)));

#define PAGE_OF_STRING 255 /* the level of a page that is one long string */

struct page {
    uint32_t id;
    uint16_t size;
    uint8_t level;    /* 0: strings; above it: branches to pages of the level below */
    bool has_strings; /* a leaf: some of its strings are pages of their own */
    uint8_t content[];
};

/* Where a page is. Lists go through the field that says nothing else at the time. */
struct page_place {
    struct page *page;
    uint32_t handle;  /* without a page: the next such place of its chunk */
    uint32_t holders; /* in the list of dropped pages: the next one */
};

/* The places of consecutive ids. They have memory only while one of them has a page, so the table
 * shrinks when collections go, though ids stay. */
#define PAGE_CHUNK_IDS 128u
struct page_chunk {
    struct page_place *places; /* PAGE_CHUNK_IDS of them; NULL: none is used */
    uint32_t next_open;        /* as `open` in struct pages */
    uint8_t used, unused;      /* how many have a page; the first one that has none */
};

static inline struct page_place *page_place(const struct pages *pages, uint32_t id)
{
    const struct page_chunk *chunk = array_at(&pages->chunks, (id - 1) / PAGE_CHUNK_IDS);

    return &chunk->places[(id - 1) % PAGE_CHUNK_IDS];
}

/* The pointer is valid until any page is freed or resized. */
static inline struct page *page_at(const struct pages *pages, uint32_t id)
{
    return page_place(pages, id)->page;
}
/* A page with one holder; its content is not set. Returns its id. */
uint32_t page_new(struct pages *pages, uint8_t level, uint32_t size);
/* Replaces a part of the content. */
struct page_part {
    uint32_t from, to;
    const void *bytes; /* that replace it; not of this page */
    uint32_t size;
};
struct page *page_change(struct pages *pages, uint32_t id, const struct page_part *part);
void page_free(struct pages *pages, uint32_t id); /* drops nothing of what it holds */

void page_hold(struct pages *pages, uint32_t id);
void page_drop(struct pages *pages, uint32_t id);
/* Makes the caller the only holder: if there are others, it gets a copy, and `id` changes. */
struct page *page_own(struct pages *pages, uint32_t *id);

/* Strings. `encoded` is where one begins. */
/* Longer ones get a page of their own. Those of 128 bytes are common. */
static inline uint32_t string_here_max(const struct pages *pages)
{
    return pages->size_max / 7;
}
/* With its mark. */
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
/* Drops the pages that the strings in these bytes name. */
void strings_drop(struct pages *pages, const uint8_t *bytes, uint32_t size);
/* The encoded size outside of pages. */
static inline uint32_t string_packed_size(uint32_t size)
{
    return size + (size <= STRING_SHORT_MAX ? 1 : 5);
}
uint32_t string_pack(const struct kv_argument *string, uint8_t *encoded);
/* Writes a string for a page: at most STRING_IN_PAGE_MAX bytes. Returns the encoded size. */
uint32_t string_write(struct pages *pages, const struct kv_argument *string, uint8_t *encoded);
