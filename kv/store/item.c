#include "kv/store/item.h"

#include <assert.h>
#include <string.h>

#include "kv/collection/collection.h"
#include "kv/store/chunk_hash.h"
#include "kv/store/store.h"

#define FLAG_EXPIRES 0x01u
#define FLAG_LONG 0x02u
#define FLAG_LARGE 0x04u          /* a large collection */
#define TYPE_SHIFT 3              /* three bits: the type of the value */
#define FLAG_CHUNK_HASHED 0x40u   /* `value_hash` is chunk_hash() */
#define FLAG_SPARE_CAPACITY 0x80u /* the body has spare capacity: its size is capacity_for() */

struct item_long {
    struct item_head head;
    uint32_t heap_index;
    uint32_t value_size;
    uint16_t key_size;
    uint16_t slot;
    uint32_t key_hash[2];
    uint32_t value_hash[2];
    uint8_t body[sizeof(uint8_t *)]; /* a pointer, as bytes: blocks are only 4-byte aligned */
    uint8_t
        reference[sizeof(void *)]; /* if the body is the caller's memory, its reference; or NULL */
};

_Static_assert(sizeof(struct item_head) == 16, "the table in kv/store/item.h");
_Static_assert(KV_TYPE_STREAM < 1u << 3, "three bits");
_Static_assert(sizeof(struct item_head) >= SLAB_BLOCK_MIN, "an empty key is an item too");
_Static_assert(KV_SLOTS <= UINT16_MAX + 1, "a long item keeps its slot in 16 bits");

static void put64(uint32_t *words, uint64_t value)
{
    memcpy(words, &value, sizeof(value));
}

static uint64_t get64(const uint32_t *words)
{
    uint64_t value;
    memcpy(&value, words, sizeof(value));
    return value;
}

static void copy(uint8_t *to, const uint8_t *from, size_t size)
{
    if (size > 0) /* `from` may be NULL if the size is 0 */
        memcpy(to, from, size);
}

static struct item_head *head_of(const struct items *items, uint32_t item)
{
    return (struct item_head *)slab_at(&items->slab, item);
}

static bool is_long(const struct item_head *head)
{
    return (head->flags & FLAG_LONG) != 0;
}

static uint8_t flags_of(const struct item_content *content)
{
    return (uint8_t)((uint32_t)content->type << TYPE_SHIFT | (content->expires ? FLAG_EXPIRES : 0) |
                     (content->is_large ? FLAG_LARGE : 0));
}

/* Long items: key and value are in a separate body (item.h). */

static struct item_long *long_of(struct item_head *head)
{
    assert(is_long(head));
    return (struct item_long *)(void *)head;
}

static uint8_t *long_body(const struct item_long *item)
{
    uint8_t *body;
    memcpy(&body, item->body, sizeof(body));
    return body;
}

static void *long_reference(const struct item_long *item)
{
    void *reference;
    memcpy(&reference, item->reference, sizeof(reference));
    return reference;
}

static void long_set_body(struct item_long *item, const uint8_t *body, void *reference)
{
    memcpy(item->body, &body, sizeof(body));
    memcpy(item->reference, &reference, sizeof(reference));
}

/* The capacity of a body that may grow: up to an eighth more than `size`. It stays the same while
 * the content grows within it. */
static size_t capacity_for(size_t size)
{
    size_t step = (size_t)1 << (60 - __builtin_clzll(size)); /* an eighth of the highest bit */
    return (size + step - 1) / step * step;
}

static size_t long_body_size(const struct item_long *item)
{
    size_t size = (size_t)item->key_size + item->value_size;
    return (item->head.flags & FLAG_SPARE_CAPACITY) != 0 ? capacity_for(size) : size;
}

static void long_fill(struct item_long *item, const struct item_content *content)
{
    put64(item->head.version, content->version);
    item->head.flags = (uint8_t)(FLAG_LONG | flags_of(content) |
                                 (content->is_chunk_hashed ? FLAG_CHUNK_HASHED : 0) |
                                 (item->head.flags & FLAG_SPARE_CAPACITY));
    item->head.short_key_size = 0;
    item->head.short_value_size = 0;
    item->value_size = content->value_size;
    item->key_size = (uint16_t)content->key_size;
    item->slot = (uint16_t)content->slot;
    put64(item->key_hash, content->key_hash);
    put64(item->value_hash, content->value_hash);
    if (long_reference(item) != NULL)
        return; /* the body is the caller's memory, which has key and value */
    copy(long_body(item), content->key, content->key_size);
    copy(long_body(item) + content->key_size, content->value, content->value_size);
}

static void long_drop_body(struct items *items, const struct item_long *item)
{
    if (long_reference(item) != NULL)
        memory_unreference(items->memory, long_reference(item), long_body_size(item));
    else
        memory_release(items->memory, long_body(item), long_body_size(item));
}

/* Gives a long item its body: a reference to the caller's bytes if the allocator allows that,
 * otherwise memory for a copy. `has_body`: the item already has a body of this size. */
static void long_give_body(struct items *items, struct item_long *item,
                           const struct item_content *content, bool has_body)
{
    size_t size = (size_t)content->key_size + content->value_size;
    void *reference = NULL;
    if (content->value == content->key + content->key_size)
        reference = memory_reference(items->memory, content->key, size);
    if (has_body && reference == NULL && long_reference(item) == NULL)
        return;
    if (has_body)
        long_drop_body(items, item);
    item->head.flags = FLAG_LONG;
    if (reference != NULL)
        long_set_body(item, content->key, reference);
    else
        long_set_body(item, (uint8_t *)memory_alloc(items->memory, size), NULL);
}

/* Short items: key and value are in the slab block (item.h). */

static uint32_t *short_heap_index(struct item_head *head)
{
    assert((head->flags & (FLAG_EXPIRES | FLAG_LONG)) == FLAG_EXPIRES);
    return (uint32_t *)(void *)(head + 1);
}

static uint8_t *short_key(struct item_head *head)
{
    uint8_t *bytes = (uint8_t *)(head + 1);
    return (head->flags & FLAG_EXPIRES) != 0 ? bytes + sizeof(uint32_t) : bytes;
}

/* Writes a short item's header and value, but not its key. */
static void short_fill(struct item_head *head, const struct item_content *content)
{
    put64(head->version, content->version);
    head->flags = flags_of(content);
    head->short_key_size = (uint8_t)content->key_size;
    head->short_value_size = (uint16_t)content->value_size;
    copy(short_key(head) + content->key_size, content->value, content->value_size);
}

/* The size of a short item with this content; 0 if the item must be long. */
static uint32_t short_size(const struct item_content *content)
{
    uint64_t size = sizeof(struct item_head);
    if (content->expires)
        size += sizeof(uint32_t);
    size += content->key_size;
    size += content->value_size;
    bool fits = content->key_size <= UINT8_MAX && size <= SLAB_BLOCK_MAX && !content->is_large;
    return fits ? (uint32_t)size : 0;
}

/* Items of either kind, short or long. */

void items_init(struct items *items, struct memory *memory, const uint8_t *hash_key)
{
    items->memory = memory;
    slab_init(&items->slab);
    items->key_hash = siphash_key_derive(hash_key, 1);
    items->value_hash = siphash_key_derive(hash_key, 2);
}

uint32_t items_release(struct items *items, uint32_t blocks)
{
    /* Long items have a body besides their block. So all items of their block size are dropped
     * first, one by one. */
    for (; blocks > 0; blocks--) {
        uint32_t last = slab_last(&items->slab, sizeof(struct item_long));
        if (last == ITEM_NONE)
            return slab_release(&items->slab, items->memory, blocks);
        item_drop_root(items, last);
        (void)item_drop(items, last); /* dropping the last one moves no other */
    }
    return 0;
}

/* The size of the item's block, short or long. */
static uint32_t block_size(const struct item_content *content)
{
    uint32_t size = short_size(content);
    return size != 0 ? size : (uint32_t)sizeof(struct item_long);
}

bool items_have_space(const struct items *items, const struct item_content *content)
{
    return slab_has_space(&items->slab, block_size(content));
}

uint32_t item_put(struct items *items, const struct item_content *content)
{
    assert(content->key_size <= KV_KEY_SIZE_MAX);
    uint32_t size = short_size(content);
    if (size != 0) {
        uint32_t item = slab_alloc(&items->slab, items->memory, size);
        short_fill(head_of(items, item), content);
        copy(short_key(head_of(items, item)), content->key, content->key_size);
        return item;
    }
    uint32_t item = slab_alloc(&items->slab, items->memory, sizeof(struct item_long));
    struct item_long *added = (struct item_long *)slab_at(&items->slab, item);
    long_give_body(items, added, content, false);
    long_fill(added, content);
    return item;
}

/* Whether the block of a short item has the right size for this content. */
static bool fits_block(const struct items *items, uint32_t item, const struct item_content *content)
{
    uint32_t size = short_size(content);
    return size != 0 && slab_stride(size) == slab_chunk(&items->slab, item)->stride;
}

bool item_rewrite(struct items *items, uint32_t item, const struct item_content *content)
{
    struct item_head *head = head_of(items, item);
    bool expires = (head->flags & FLAG_EXPIRES) != 0;
    if (content->expires != expires)
        return false;
    if (is_long(head)) {
        if (short_size(content) != 0 || content->value_size != long_of(head)->value_size)
            return false;
        assert(content->key_size == long_of(head)->key_size);
        long_give_body(items, long_of(head), content, true);
        long_fill(long_of(head), content);
        return true;
    }
    if ((content->is_large || content->value_size != head->short_value_size) &&
        !fits_block(items, item, content))
        return false;
    assert(content->key_size == head->short_key_size);
    short_fill(head, content);
    return true;
}

void item_drop_root(struct items *items, uint32_t item)
{
    struct item_view view;

    item_view(items, item, &view);
    if (view.is_large)
        collection_drop(items->pages,
                        &(struct collection_value){ view.type, true, view.value, view.value_size });
}

void item_set_root(struct items *items, uint32_t item, const uint8_t *root, uint32_t size)
{
    const struct item_long *changed = long_of(head_of(items, item));

    assert(changed->value_size == size && long_reference(changed) == NULL);
    memcpy(long_body(changed) + changed->key_size, root, size);
}

/* Gives a long item a private body with capacity for a value of `value_size` bytes, and moves its
 * content there. */
static void long_reserve(struct items *items, struct item_long *item, uint32_t value_size)
{
    const size_t size = capacity_for((size_t)item->key_size + value_size);
    const size_t old_size = long_body_size(item);
    uint8_t *body = long_body(item);

    if (long_reference(item) != NULL) {
        body = (uint8_t *)memory_alloc(items->memory, size);
        memcpy(body, long_body(item), old_size);
        long_drop_body(items, item);
    } else if (size != old_size) {
        body = (uint8_t *)memory_resize(items->memory, body, old_size, size);
    }
    long_set_body(item, body, NULL);
    item->head.flags |= FLAG_SPARE_CAPACITY;
}

static uint64_t hash_chunks(const struct items *items, const uint8_t *value, size_t size,
                            size_t from, size_t to)
{
    return items->has_no_digests ? 0 : chunk_hash(&items->value_hash, value, size, from, to);
}

void item_change(struct items *items, uint32_t item, const struct item_change *change)
{
    struct item_long *changed = long_of(head_of(items, item));
    const uint32_t old_size = changed->value_size;
    const size_t from = change->offset < old_size ? change->offset : old_size;
    const size_t to =
        change->value_size > old_size ? change->value_size : change->offset + change->size;

    assert(old_size > CHUNK_HASH_BYTES);
    assert(change->value_size >= old_size && to <= change->value_size);
    if (change->size == 0 && change->value_size == old_size)
        return;
    const bool is_whole =
        long_reference(changed) != NULL || (changed->head.flags & FLAG_CHUNK_HASHED) == 0;
    memory_step_bytes(items->memory, is_whole ? change->value_size : to - from);
    long_reserve(items, changed, change->value_size);
    uint8_t *value = long_body(changed) + changed->key_size;
    uint64_t hash = get64(changed->value_hash);
    bool was_chunk_hashed = (changed->head.flags & FLAG_CHUNK_HASHED) != 0;
    if (was_chunk_hashed)
        hash -= hash_chunks(items, value, old_size, from, to);
    memset(value + old_size, 0, change->value_size - old_size);
    copy(value + change->offset, change->bytes, change->size);
    changed->value_size = change->value_size;
    if (was_chunk_hashed)
        hash += hash_chunks(items, value, change->value_size, from, to);
    else
        hash = hash_chunks(items, value, change->value_size, 0, change->value_size);
    put64(changed->value_hash, hash);
    changed->head.flags |= FLAG_CHUNK_HASHED;
}

void item_set_expires(struct items *items, uint32_t item, bool expires)
{
    struct item_head *head = head_of(items, item);

    assert(is_long(head));
    head->flags = (uint8_t)((head->flags & ~FLAG_EXPIRES) | (expires ? FLAG_EXPIRES : 0));
}

void item_set_version(struct items *items, uint32_t item, uint64_t version)
{
    put64(head_of(items, item)->version, version);
}

uint32_t item_drop(struct items *items, uint32_t item)
{
    struct item_head *head = head_of(items, item);
    if (is_long(head))
        long_drop_body(items, long_of(head));
    return slab_free(&items->slab, items->memory, item);
}

void item_view(const struct items *items, uint32_t item, struct item_view *view)
{
    struct item_head *head = head_of(items, item);
    view->version = get64(head->version);
    view->type = (enum kv_type)(head->flags >> TYPE_SHIFT & 7u);
    view->is_large = (head->flags & FLAG_LARGE) != 0;
    view->expires = (head->flags & FLAG_EXPIRES) != 0;
    view->is_chunk_hashed = (head->flags & FLAG_CHUNK_HASHED) != 0;
    view->heap_index = 0;
    view->reference = NULL;
    if (is_long(head)) {
        const struct item_long *seen = long_of(head);
        view->key = long_body(seen);
        view->reference = long_reference(seen);
        view->key_size = seen->key_size;
        view->value_size = seen->value_size;
        if (view->expires)
            view->heap_index = seen->heap_index;
    } else {
        view->key = short_key(head);
        view->key_size = head->short_key_size;
        view->value_size = head->short_value_size;
        if (view->expires)
            view->heap_index = *short_heap_index(head);
    }
    view->value = view->key + view->key_size;
}

bool item_has_key(const struct items *items, uint32_t item, const uint8_t *key, size_t key_size)
{
    struct item_head *head = head_of(items, item);
    const uint8_t *own = is_long(head) ? long_body(long_of(head)) : short_key(head);
    size_t own_size = is_long(head) ? long_of(head)->key_size : head->short_key_size;
    return own_size == key_size && (key_size == 0 || memcmp(own, key, key_size) == 0);
}

uint64_t item_key_hash(const struct items *items, uint32_t item)
{
    struct item_head *head = head_of(items, item);
    if (is_long(head))
        return get64(long_of(head)->key_hash);
    return siphash_bytes(&items->key_hash, short_key(head), head->short_key_size);
}

uint64_t item_value_hash(const struct items *items, uint32_t item)
{
    struct item_head *head = head_of(items, item);
    if (is_long(head))
        return get64(long_of(head)->value_hash);
    const uint8_t *value = short_key(head) + head->short_key_size;
    return siphash_bytes(&items->value_hash, value, head->short_value_size);
}

uint32_t item_slot(const struct items *items, uint32_t item)
{
    struct item_head *head = head_of(items, item);
    if (is_long(head))
        return long_of(head)->slot;
    return kv_slot(short_key(head), head->short_key_size);
}

void item_set_heap_index(struct items *items, uint32_t item, uint32_t index)
{
    struct item_head *head = head_of(items, item);
    assert((head->flags & FLAG_EXPIRES) != 0);
    if (is_long(head))
        long_of(head)->heap_index = index;
    else
        *short_heap_index(head) = index;
}
