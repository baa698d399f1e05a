#include "kv/collection/pages.h"

#include <assert.h>
#include <string.h>

#include "kv/base/bytes.h"

#define MARKED_SIZE 5u /* a tag byte and 4 bytes */

#define NO_PAGE UINT32_MAX /* the reference count of an unused id */

/* The content of a PAGE_OF_STRING. */
struct long_string {
    uint32_t size;
    uint64_t hash;
    uint8_t bytes[]; /* the string; if it is too long for a page, a pointer to it */
} __attribute__((packed, aligned(4)));
#define LONG_STRING_HERE_MAX (PAGE_SIZE_MAX - sizeof(struct long_string))

/* -- Ids --------------------------------------------------------------------------------------- */

#define CHUNK_SIZE (PAGE_CHUNK_IDS * sizeof(struct page_entry))

static uint32_t take_id(struct pages *pages)
{
    if (pages->open == 0) {
        *(struct page_chunk *)array_push(&pages->chunks, &pages->memory) =
            (struct page_chunk){ .entries = NULL };
        pages->open = pages->chunks.count;
    }
    const uint32_t number = pages->open - 1;
    struct page_chunk *chunk = array_at(&pages->chunks, number);
    if (chunk->entries == NULL) {
        chunk->entries = memory_alloc(&pages->memory, CHUNK_SIZE);
        chunk->unused = 0;
        for (uint32_t i = 0; i < PAGE_CHUNK_IDS; i++)
            chunk->entries[i] = (struct page_entry){ .handle = i + 1, .references = NO_PAGE };
    }
    const uint32_t i = chunk->unused;
    chunk->unused = (uint8_t)chunk->entries[i].handle;
    if (++chunk->used == PAGE_CHUNK_IDS)
        pages->open = chunk->next_open;
    return number * PAGE_CHUNK_IDS + i + 1;
}

static void give_id_back(struct pages *pages, uint32_t id)
{
    const uint32_t number = (id - 1) / PAGE_CHUNK_IDS, i = (id - 1) % PAGE_CHUNK_IDS;
    struct page_chunk *chunk = array_at(&pages->chunks, number);

    chunk->entries[i] = (struct page_entry){ .handle = chunk->unused, .references = NO_PAGE };
    chunk->unused = (uint8_t)i;
    if (chunk->used-- == PAGE_CHUNK_IDS) {
        chunk->next_open = pages->open;
        pages->open = number + 1;
    }
    if (chunk->used == 0) {
        memory_release(&pages->memory, chunk->entries, CHUNK_SIZE);
        chunk->entries = NULL;
    }
}

/* -- Life -------------------------------------------------------------------------------------- */

/* The slab block for a page with this much content. Leaves grow by a few bytes at a time, so sizes
 * are rounded up to keep most of them in their block: a move costs two copies, since another page
 * fills the hole. */
static uint32_t block_size(uint32_t size)
{
    uint32_t block = (uint32_t)sizeof(struct page) + size;
    return block <= 256 ? (block < SLAB_BLOCK_MIN ? SLAB_BLOCK_MIN : block)
                        : (block + 63) / 64 * 64;
}

static struct page *set_block(struct pages *pages, uint32_t id, uint32_t handle)
{
    struct page_entry *entry = page_entry(pages, id);
    entry->handle = handle;
    entry->page = (struct page *)slab_at(&pages->slab, handle);
    return entry->page;
}

static struct page *new_block(struct pages *pages, uint32_t id, uint32_t size)
{
    return set_block(pages, id, slab_alloc(&pages->slab, &pages->memory, block_size(size)));
}

static void free_block(struct pages *pages, uint32_t handle)
{
    if (slab_free(&pages->slab, &pages->memory, handle) != 0)
        (void)set_block(pages, ((const struct page *)slab_at(&pages->slab, handle))->id, handle);
}

uint32_t page_new(struct pages *pages, uint8_t level, uint32_t size)
{
    const uint32_t id = take_id(pages);

    page_entry(pages, id)->references = 1;
    *new_block(pages, id, size) = (struct page){ .id = id, .size = (uint16_t)size, .level = level };
    return id;
}

struct page *page_change(struct pages *pages, uint32_t id, const struct page_part *part)
{
    struct page *page = page_at(pages, id), *changed = page;
    const uint32_t old = page_entry(pages, id)->handle, rest = page->size - part->to;
    const uint32_t size = part->from + part->size + rest;

    if (size == page->size) { /* same size: overwrite in place */
        memcpy(page->content + part->from, part->bytes, part->size);
        return page;
    }
    const bool moves = slab_stride(block_size(size)) != slab_stride(block_size(page->size));
    if (moves) {
        changed = new_block(pages, id, size);
        memcpy(changed, page, sizeof(*page) + part->from);
    }
    memmove(changed->content + part->from + part->size, page->content + part->to, rest);
    memcpy(changed->content + part->from, part->bytes, part->size);
    changed->size = (uint16_t)size;
    if (moves)
        free_block(pages, old);
    return page_at(pages, id);
}

static uint8_t *long_bytes(const struct long_string *string)
{
    uint8_t *bytes = (uint8_t *)(uintptr_t)string->bytes;
    if (string->size > LONG_STRING_HERE_MAX)
        memcpy(&bytes, string->bytes, sizeof(bytes));
    return bytes;
}

static void free_long_bytes(struct pages *pages, const struct page *page)
{
    const struct long_string *string = (const struct long_string *)(const void *)page->content;
    if (page->level == PAGE_OF_STRING && string->size > LONG_STRING_HERE_MAX)
        memory_release(&pages->memory, long_bytes(string), string->size);
}

void page_free(struct pages *pages, uint32_t id)
{
    free_long_bytes(pages, page_at(pages, id));
    free_block(pages, page_entry(pages, id)->handle);
    give_id_back(pages, id);
}

void pages_init(struct pages *pages, const struct kv_allocator *allocator, const uint8_t *hash_key)
{
    *pages = (struct pages){
        .memory.allocator = *allocator,
        .size_max = PAGE_SIZE_MAX,
        .hash = siphash_key_derive(hash_key, 4),
    };
    /* A factor of 5 modulo 8 has the longest cycle of powers modulo 2^64. */
    pages->factor = (siphash_key_derive(hash_key, 5).k0 & ~UINT64_C(7)) | 5;
    slab_init(&pages->slab);
    array_init(&pages->chunks, sizeof(struct page_chunk));
}

uint32_t pages_release(struct pages *pages, uint32_t blocks)
{
    pages->dropped = 0; /* otherwise pages_give_back() would visit freed pages */
    while (pages->chunks.count > 0 && blocks > 0) {
        const struct page_chunk *last = array_at(&pages->chunks, pages->chunks.count - 1);
        const uint32_t first = (pages->chunks.count - 1) * PAGE_CHUNK_IDS + 1;
        for (uint32_t i = 0; last->used > 0 && blocks > 0; i++) {
            if (last->entries[i].references == NO_PAGE)
                continue;
            free_long_bytes(pages, last->entries[i].page);
            give_id_back(pages, first + i);
            blocks--;
        }
        if (blocks > 0) {
            array_pop(&pages->chunks, &pages->memory);
            blocks--;
        }
    }
    return slab_release(&pages->slab, &pages->memory, blocks);
}

/* -- References -------------------------------------------------------------------------------- */

void page_hold(struct pages *pages, uint32_t id)
{
    page_entry(pages, id)->references++;
    pages->shared++;
}

void page_drop(struct pages *pages, uint32_t id)
{
    struct page_entry *entry = page_entry(pages, id);
    assert(entry->references > 0 && entry->references != NO_PAGE);
    if (entry->references > 1) {
        entry->references--;
        pages->shared--;
    } else {
        entry->references = pages->dropped;
        pages->dropped = id;
    }
}

typedef void visit(struct pages *pages, uint32_t id);

static void each_string(struct pages *pages, const uint8_t *bytes, uint32_t size, visit *each)
{
    for (uint32_t i = 0; i < size; i += string_size(bytes + i))
        if (bytes[i] == STRING_MARK_PAGE)
            each(pages, (uint32_t)bytes_load(bytes + i + 1, 4));
}

void strings_drop(struct pages *pages, const uint8_t *bytes, uint32_t size)
{
    each_string(pages, bytes, size, page_drop);
}

/* Calls `each` for every page that this one refers to: its children, or its long strings. */
static void each_inner(struct pages *pages, const struct page *page, visit *each)
{
    if (page->has_strings)
        each_string(pages, page->content, page->size, each);
    if (page->level == 0 || page->level == PAGE_OF_STRING)
        return;
    for (uint32_t i = 0; i < page->size; i += (uint32_t)sizeof(struct branch))
        each(pages, ((const struct branch *)(const void *)(page->content + i))->page);
}

struct page *page_own(struct pages *pages, uint32_t *id)
{
    if (page_entry(pages, *id)->references > 1) {
        const struct page *shared = page_at(pages, *id);
        uint32_t copied = page_new(pages, shared->level, shared->size);
        struct page *copy = page_at(pages, copied);
        shared = page_at(pages, *id);
        copy->has_strings = shared->has_strings;
        memcpy(copy->content, shared->content, shared->size);
        each_inner(pages, copy, page_hold);
        page_drop(pages, *id);
        *id = copied;
    }
    return page_at(pages, *id);
}

bool pages_give_back(struct pages *pages, uint32_t count)
{
    const uint64_t before = pages->memory.bytes;
    for (; pages->dropped != 0 && count > 0; count--) {
        uint32_t id = pages->dropped;
        pages->dropped = page_entry(pages, id)->references;
        each_inner(pages, page_at(pages, id), page_drop);
        page_free(pages, id);
    }
    const uint64_t freed = before - pages->memory.bytes;
    pages->dropped_bytes -= freed < pages->dropped_bytes ? freed : pages->dropped_bytes;
    if (pages->dropped == 0)
        pages->dropped_bytes = 0;
    return pages->dropped != 0;
}

void pages_shrink_to(struct pages *pages, uint64_t bytes)
{
    while (pages->memory.bytes > bytes && pages_give_back(pages, 1))
        memory_step(&pages->memory);
}

/* -- Strings ----------------------------------------------------------------------------------- */

static const struct long_string *long_string(const struct pages *pages, const uint8_t *encoded)
{
    const struct page *page = page_at(pages, (uint32_t)bytes_load(encoded + 1, 4));
    assert(page->level == PAGE_OF_STRING);
    return (const struct long_string *)(const void *)page->content;
}

void string_read_long(const struct pages *pages, const uint8_t *encoded, struct kv_argument *string)
{
    if (*encoded == STRING_MARK_LONG) {
        *string = (struct kv_argument){ encoded + MARKED_SIZE, string_size(encoded) - MARKED_SIZE };
    } else {
        const struct long_string *found = long_string(pages, encoded);
        *string = (struct kv_argument){ long_bytes(found), found->size };
    }
}

uint64_t string_hash(const struct pages *pages, const uint8_t *encoded)
{
    if (*encoded == STRING_MARK_PAGE)
        return long_string(pages, encoded)->hash;
    struct kv_argument string;
    string_read(pages, encoded, &string);
    return siphash_bytes(&pages->hash, string.bytes, string.size);
}

static uint32_t write_short(const struct kv_argument *string, uint8_t *encoded)
{
    encoded[0] = (uint8_t)string->size;
    if (string->size > 0)
        memcpy(encoded + 1, string->bytes, string->size);
    return 1 + string->size;
}

uint32_t string_pack(const struct kv_argument *string, uint8_t *encoded)
{
    if (string->size <= STRING_SHORT_MAX)
        return write_short(string, encoded);
    encoded[0] = STRING_MARK_LONG;
    bytes_store(encoded + 1, 4, string->size);
    memcpy(encoded + MARKED_SIZE, string->bytes, string->size);
    return MARKED_SIZE + string->size;
}

uint32_t string_write(struct pages *pages, const struct kv_argument *string, uint8_t *encoded)
{
    if (string->size <= string_here_max(pages))
        return write_short(string, encoded);

    bool is_here = string->size <= LONG_STRING_HERE_MAX;
    size_t size = sizeof(struct long_string) + (is_here ? string->size : sizeof(void *));
    uint32_t id = page_new(pages, PAGE_OF_STRING, (uint32_t)size);
    struct long_string *copy = (struct long_string *)(void *)page_at(pages, id)->content;
    copy->size = string->size;
    copy->hash = siphash_bytes(&pages->hash, string->bytes, string->size);
    uint8_t *bytes = copy->bytes;
    if (!is_here) {
        bytes = (uint8_t *)memory_alloc(&pages->memory, string->size);
        memcpy(copy->bytes, &bytes, sizeof(bytes));
    }
    memcpy(bytes, string->bytes, string->size);
    memory_step_bytes(&pages->memory, string->size);
    encoded[0] = STRING_MARK_PAGE;
    bytes_store(encoded + 1, 4, id);
    return MARKED_SIZE;
}
