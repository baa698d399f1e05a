#include "kv/store/change_feed.h"

#include <assert.h>
#include <string.h>

/* A block holds about 300 changes, which a look-up scans linearly. With its header, it stays below
 * the size for which allocators ask the system directly. Only a change with a long key gets a
 * larger block. */
#define BLOCK_BYTES 16000u
#define BLOCKS_MIN 64u

struct change_block {
    struct kv_change_id last;
    uint32_t size, used, length;
    uint8_t bytes[]; /* for each change a struct head, then the key, padded to 8 bytes */
};

struct head {
    const char *name;
    uint64_t entry, version;
    uint32_t place;
    uint16_t key_size;
    uint8_t database;
    char type;
};
_Static_assert(sizeof(struct head) == 32, "what a change takes besides its key");

static bool is_before(const struct kv_change_id *a, const struct kv_change_id *b)
{
    return a->entry != b->entry ? a->entry < b->entry : a->place < b->place;
}

static uint32_t size_of(uint32_t key_size)
{
    return (uint32_t)sizeof(struct head) + ((key_size + 7) & ~7u);
}

static struct change_block *block_at(const struct changes *changes, uint32_t i)
{
    return changes->blocks[(changes->first + i) % changes->capacity];
}

void changes_init(struct changes *changes, const struct kv_allocator *allocator)
{
    *changes = (struct changes){ .memory = { .allocator = *allocator } };
}

/* -- Adding and removing ----------------------------------------------------------------------- */

static void remove_oldest(struct changes *changes)
{
    struct change_block *oldest = block_at(changes, 0);

    changes->missing = oldest->last;
    changes->length -= oldest->length;
    changes->first = (changes->first + 1) % changes->capacity;
    changes->count--;
    memory_release(&changes->memory, oldest, sizeof *oldest + oldest->size);
}

uint32_t changes_release(struct changes *changes, uint32_t blocks)
{
    for (; blocks > 0 && changes->count > 0; blocks--)
        remove_oldest(changes);
    if (blocks == 0 || changes->capacity == 0)
        return blocks;
    memory_release(&changes->memory, changes->blocks, changes->capacity * sizeof *changes->blocks);
    changes->capacity = 0;
    return blocks - 1;
}

static void grow_ring(struct changes *changes)
{
    const uint32_t capacity = changes->capacity == 0 ? BLOCKS_MIN : 2 * changes->capacity;
    struct change_block **blocks =
        (struct change_block **)memory_alloc(&changes->memory, capacity * sizeof *blocks);

    for (uint32_t i = 0; i < changes->count; i++)
        blocks[i] = block_at(changes, i);
    if (changes->capacity > 0)
        memory_release(&changes->memory, changes->blocks,
                       changes->capacity * sizeof *changes->blocks);
    changes->blocks = blocks;
    changes->capacity = capacity;
    changes->first = 0;
}

static struct change_block *add_block(struct changes *changes, uint32_t size)
{
    struct change_block *block;

    size = size > BLOCK_BYTES ? size : BLOCK_BYTES;
    if (changes->count == changes->capacity)
        grow_ring(changes);
    block = (struct change_block *)memory_alloc(&changes->memory, sizeof *block + size);
    *block = (struct change_block){ .size = size };
    changes->blocks[(changes->first + changes->count++) % changes->capacity] = block;
    return block;
}

void changes_add(struct changes *changes, uint64_t entry, const struct kv_event *event,
                 uint64_t bytes_max)
{
    const uint32_t size = size_of(event->key.size);
    struct change_block *block = changes->count > 0 ? block_at(changes, changes->count - 1) : NULL;
    const bool is_first = changes->last.entry != entry;

    assert(changes->last.entry <= entry);
    if (block == NULL || block->size - block->used < size)
        block = add_block(changes, size);
    changes->last = (struct kv_change_id){ entry, is_first ? 0 : changes->last.place + 1 };
    const struct head head = {
        .name = event->name,
        .entry = entry,
        .version = event->version,
        .place = (uint32_t)changes->last.place,
        .key_size = (uint16_t)event->key.size,
        .database = (uint8_t)event->database,
        .type = event->type,
    };
    memcpy(block->bytes + block->used, &head, sizeof head);
    if (event->key.size > 0)
        memcpy(block->bytes + block->used + sizeof head, event->key.bytes, event->key.size);
    block->used += size;
    block->last = changes->last;
    block->length++;
    changes->length++;
    while (changes->memory.bytes > bytes_max && changes->count > 1)
        remove_oldest(changes);
}

/* -- Reading ----------------------------------------------------------------------------------- */

bool changes_next(struct changes_walk *walk, struct change *change)
{
    const struct changes *changes = walk->changes;
    struct head head;

    if (walk->block == changes->count)
        return false;
    const struct change_block *block = block_at(changes, walk->block);
    const uint8_t *bytes = block->bytes + walk->offset;
    memcpy(&head, bytes, sizeof head);
    *change = (struct change){
        .id = { head.entry, head.place },
        .event = { .type = head.type,
                   .name = head.name,
                   .database = head.database,
                   .version = head.version,
                   .key = { bytes + sizeof head, head.key_size } },
    };
    walk->offset += size_of(head.key_size);
    if (walk->offset == block->used) {
        walk->block++;
        walk->offset = 0;
    }
    return true;
}

/* Binary search for the first block that has a change after this id. */
static uint32_t find_block(const struct changes *changes, const struct kv_change_id *after)
{
    uint32_t from = 0, to = changes->count;

    while (from < to) {
        const uint32_t middle = from + (to - from) / 2;
        if (is_before(after, &block_at(changes, middle)->last))
            to = middle;
        else
            from = middle + 1;
    }
    return from;
}

bool changes_from(const struct changes *changes, const struct kv_change_id *after,
                  struct changes_walk *walk)
{
    struct changes_walk next = { changes, find_block(changes, after), 0 };
    struct change change;

    if (is_before(after, &changes->missing))
        return false;
    do
        *walk = next;
    while (changes_next(&next, &change) && !is_before(after, &change.id));
    return true;
}

void changes_from_last(const struct changes *changes, struct changes_walk *walk)
{
    struct changes_walk next = { changes, changes->count - (changes->count > 0), 0 };
    struct change change;

    do
        *walk = next;
    while (changes_next(&next, &change) && next.block < changes->count);
}
