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

static struct change_block *block_at(const struct change_feed *feed, uint32_t i)
{
    return feed->blocks[(feed->first + i) % feed->capacity];
}

void change_feed_init(struct change_feed *feed, const struct kv_allocator *allocator)
{
    *feed = (struct change_feed){ .memory = { .allocator = *allocator } };
}

/* -- Adding and removing ----------------------------------------------------------------------- */

static void remove_oldest(struct change_feed *feed)
{
    struct change_block *oldest = block_at(feed, 0);

    feed->missing = oldest->last;
    feed->length -= oldest->length;
    feed->first = (feed->first + 1) % feed->capacity;
    feed->count--;
    memory_release(&feed->memory, oldest, sizeof *oldest + oldest->size);
}

uint32_t change_feed_release(struct change_feed *feed, uint32_t blocks)
{
    for (; blocks > 0 && feed->count > 0; blocks--)
        remove_oldest(feed);
    if (blocks == 0 || feed->capacity == 0)
        return blocks;
    memory_release(&feed->memory, feed->blocks, feed->capacity * sizeof *feed->blocks);
    feed->capacity = 0;
    return blocks - 1;
}

static void grow_ring(struct change_feed *feed)
{
    const uint32_t capacity = feed->capacity == 0 ? BLOCKS_MIN : 2 * feed->capacity;
    struct change_block **blocks =
        (struct change_block **)memory_alloc(&feed->memory, capacity * sizeof *blocks);

    for (uint32_t i = 0; i < feed->count; i++)
        blocks[i] = block_at(feed, i);
    if (feed->capacity > 0)
        memory_release(&feed->memory, feed->blocks, feed->capacity * sizeof *feed->blocks);
    feed->blocks = blocks;
    feed->capacity = capacity;
    feed->first = 0;
}

static struct change_block *add_block(struct change_feed *feed, uint32_t size)
{
    struct change_block *block;

    size = size > BLOCK_BYTES ? size : BLOCK_BYTES;
    if (feed->count == feed->capacity)
        grow_ring(feed);
    block = (struct change_block *)memory_alloc(&feed->memory, sizeof *block + size);
    *block = (struct change_block){ .size = size };
    feed->blocks[(feed->first + feed->count++) % feed->capacity] = block;
    return block;
}

void change_feed_add(struct change_feed *feed, uint64_t entry, const struct kv_event *event,
                     uint64_t bytes_max)
{
    const uint32_t size = size_of(event->key.size);
    struct change_block *block = feed->count > 0 ? block_at(feed, feed->count - 1) : NULL;
    const bool is_first = feed->last.entry != entry;

    assert(feed->last.entry <= entry);
    if (block == NULL || block->size - block->used < size)
        block = add_block(feed, size);
    feed->last = (struct kv_change_id){ entry, is_first ? 0 : feed->last.place + 1 };
    const struct head head = {
        .name = event->name,
        .entry = entry,
        .version = event->version,
        .place = (uint32_t)feed->last.place,
        .key_size = (uint16_t)event->key.size,
        .database = (uint8_t)event->database,
        .type = event->type,
    };
    memcpy(block->bytes + block->used, &head, sizeof head);
    if (event->key.size > 0)
        memcpy(block->bytes + block->used + sizeof head, event->key.bytes, event->key.size);
    block->used += size;
    block->last = feed->last;
    block->length++;
    feed->length++;
    while (feed->memory.bytes > bytes_max && feed->count > 1)
        remove_oldest(feed);
}

/* -- Reading ----------------------------------------------------------------------------------- */

bool change_feed_next(struct change_feed_cursor *walk, struct change *change)
{
    const struct change_feed *feed = walk->feed;
    struct head head;

    if (walk->block == feed->count)
        return false;
    const struct change_block *block = block_at(feed, walk->block);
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
static uint32_t find_block(const struct change_feed *feed, const struct kv_change_id *after)
{
    uint32_t from = 0, to = feed->count;

    while (from < to) {
        const uint32_t middle = from + (to - from) / 2;
        if (is_before(after, &block_at(feed, middle)->last))
            to = middle;
        else
            from = middle + 1;
    }
    return from;
}

bool change_feed_from(const struct change_feed *feed, const struct kv_change_id *after,
                      struct change_feed_cursor *walk)
{
    struct change_feed_cursor next = { feed, find_block(feed, after), 0 };
    struct change change;

    if (is_before(after, &feed->missing))
        return false;
    do
        *walk = next;
    while (change_feed_next(&next, &change) && !is_before(after, &change.id));
    return true;
}

void change_feed_from_last(const struct change_feed *feed, struct change_feed_cursor *walk)
{
    struct change_feed_cursor next = { feed, feed->count - (feed->count > 0), 0 };
    struct change change;

    do
        *walk = next;
    while (change_feed_next(&next, &change) && next.block < feed->count);
}
