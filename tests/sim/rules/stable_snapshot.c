#include "tests/sim/rules/stable_snapshot.h"

#include <stdlib.h>
#include <string.h>

#include "kv/collection/collection.h"
#include "kv/store/chunk_hash.h"
#include "kv/store/digest.h"
#include "kv/store/image.h"
#include "server/base/endian.h"
#include "server/node/snapshots/image.h"
#include "server/storage/snapshots/format.h"

/* Whose cluster it is, is not asked: the header's own word for it. */
#define CLUSTER_HASH_OFFSET (SNAPSHOT_HEAD_SIZE + 40)

/* The blocks fit each other; their content goes, put together, to `content` (as long as the file). */
static const char *take_blocks(const uint8_t *bytes, size_t size, uint8_t *content,
                               size_t *content_size)
{
    struct snapshot_walk walk = { .blocks = size / STORAGE_SNAPSHOT_BLOCK };

    *content_size = 0;
    if (size < SNAPSHOT_BYTES_MIN || size % STORAGE_SNAPSHOT_BLOCK != 0)
        return "its size is not that of a snapshot";
    for (const uint8_t *block = bytes; block < bytes + size; block += STORAGE_SNAPSHOT_BLOCK) {
        struct snapshot_head head;
        enum snapshot_fault fault = snapshot_walk_take(&walk, block);
        if (fault == SNAPSHOT_GOOD)
            fault = snapshot_block_decode(block, &head);
        if (fault != SNAPSHOT_GOOD)
            return snapshot_fault_name(fault);
        if (head.kind != SNAPSHOT_CONTENT)
            continue;
        memcpy(content + *content_size, block + SNAPSHOT_HEAD_SIZE, head.used);
        *content_size += head.used;
    }
    return walk.is_complete ? NULL : "it has no footer";
}

/* What the digest of a store is made of (kv/store/digest.h), so that it comes from the items alone. A store of its
 * own for each of the thousands of snapshots that a run makes would take a third of its time. */
struct sums {
    uint8_t hash_key[KV_HASH_KEY_SIZE];
    bool has_key;
    struct siphash_key of_store, of_keys, of_values, of_elements;
    uint64_t factor_of_lists; /* the hash of the i-th element counts for its i-th power */
    uint64_t empty;           /* all slots, with nothing in them */
    uint64_t slots[KV_ALL_DATABASES][KV_SLOTS]; /* 0 between two snapshots */
};

static struct sums sums;

static void take_key(const uint8_t *hash_key)
{
    if (sums.has_key && memcmp(sums.hash_key, hash_key, sizeof sums.hash_key) == 0)
        return;
    memcpy(sums.hash_key, hash_key, sizeof sums.hash_key);
    sums.has_key = true;
    sums.of_store = digest_key(hash_key);
    sums.of_keys = siphash_key_derive(hash_key, 1);
    sums.of_values = siphash_key_derive(hash_key, 2);
    sums.of_elements = siphash_key_derive(hash_key, 4);
    sums.factor_of_lists = (siphash_key_derive(hash_key, 5).k0 & ~UINT64_C(7)) | 5;
    sums.empty = 0;
    for (uint32_t slot = 0; slot < KV_SLOTS; slot++)
        sums.empty += digest_slot(&sums.of_store, slot, 0);
}

static uint64_t hash_of_value(const struct kv_item *item)
{
    return item->is_chunk_hashed
               ? chunk_hash(&sums.of_values, item->value, item->value_size, 0, item->value_size)
               : siphash_bytes(&sums.of_values, item->value, item->value_size);
}

static uint64_t digest_of(const struct kv_item *item, uint64_t value_hash)
{
    const struct digest_item digest = {
        .key_hash = siphash_bytes(&sums.of_keys, item->key, item->key_size),
        .value_hash = value_hash,
        .key_size = item->key_size,
        .value_size = item->is_large ? 0 : item->value_size,
        .version = item->version,
        .expires_ms = item->expires_ms,
        .type = item->type,
    };
    return digest_item(&sums.of_store, &digest);
}

static uint64_t *slot_of(const struct kv_item *item)
{
    return &sums.slots[item->database][kv_slot(item->key, item->key_size)];
}

/* Exchange the part of the item's slot in `whole` for what it is with the item in it. */
static void add_item(struct digest_whole *whole, const struct kv_item *item, uint64_t value_hash)
{
    const uint32_t slot = kv_slot(item->key, item->key_size);
    uint64_t *digest = slot_of(item);
    uint64_t *database = &whole->slots[item->database];

    *database -= digest_slot(&sums.of_store, slot, *digest);
    *digest += digest_of(item, value_hash);
    *database += digest_slot(&sums.of_store, slot, *digest);
    whole->has_keys[item->database] = true;
}

/* The next item, and where it ends; or why there is none. */
static const char *take_item(const uint8_t *bytes, size_t size, size_t *at, struct kv_item *item)
{
    if (size - *at < KV_ITEM_HEAD_SIZE || !kv_item_head_decode(bytes + *at, item))
        return "it holds no item where one must begin";
    *at += KV_ITEM_HEAD_SIZE;
    if (size - *at < (size_t)item->key_size + item->value_size)
        return "it ends in the middle of an item";
    item->key = bytes + *at;
    item->value = item->key + item->key_size;
    *at += (size_t)item->key_size + item->value_size;
    return NULL;
}

/* A large collection of which parts are still to come (kv/store/image.h). */
struct large {
    struct kv_item item;
    uint64_t count, left;
    uint64_t sum, power; /* over its elements */
};

/* `end`: of its bytes. */
static uint64_t hash_of_element(enum kv_type type, const struct element *element,
                                const uint8_t *end)
{
    const struct kv_argument *name = &element->name;
    const struct kv_argument score = { end - 8, 8 };
    const struct kv_argument *value = type == KV_TYPE_ZSET ? &score : &element->value;
    const uint64_t hash = siphash_bytes(&sums.of_elements, name->bytes, name->size);

    if (type == KV_TYPE_SET || type == KV_TYPE_LIST)
        return hash;
    const uint64_t hashes[] = { hash, siphash_bytes(&sums.of_elements, value->bytes, value->size) };
    return siphash_words(&sums.of_elements, hashes, 2);
}

static const char *take_part(struct large *large, const struct kv_item *part)
{
    const enum kv_type type = large->item.type;
    struct element element;

    if (part->version != large->item.version)
        return "it holds a part of no large value";
    for (uint32_t at = 0, size; at < part->value_size; at += size, large->left--) {
        size = element_decode(type, part->value + at, part->value_size - at, &element);
        if (size == 0 || large->left == 0)
            return "it holds a part that its head excludes";
        large->sum += large->power * hash_of_element(type, &element, part->value + at + size);
        large->power *= type == KV_TYPE_LIST ? sums.factor_of_lists : 1;
    }
    return NULL;
}

/* Adds an item, or a large one with its last part. */
static const char *add_next(struct digest_whole *whole, const struct kv_item *item,
                            struct large *large)
{
    const char *why = item->is_part ? take_part(large, item) : NULL;

    if (item->is_large && item->value_size == 4) {
        *large = (struct large){ .item = *item, .count = load_u32(item->value), .power = 1 };
        large->left = large->count;
    } else if (!item->is_part) {
        add_item(whole, item, hash_of_value(item));
    } else if (why == NULL && large->left == 0) {
        const uint64_t words[] = { large->count, large->sum };
        add_item(whole, &large->item, siphash_words(&sums.of_elements, words, 2));
    }
    return why;
}

static const char *sum_up(const struct kv_image *store, const uint8_t *bytes, size_t size)
{
    struct large large = { 0 };
    struct digest_whole whole = {
        .last_version = store->last_version,
        .clock_ms = store->clock_ms,
        .unix_ms = store->unix_ms,
    };
    const char *why = NULL;
    uint64_t keys = 0;
    struct kv_item item;

    for (int i = 0; i < KV_ALL_DATABASES; i++)
        whole.slots[i] = sums.empty;
    for (size_t at = 0; at < size && why == NULL; keys += !item.is_part) {
        why = take_item(bytes, size, &at, &item);
        if (why == NULL && item.version > store->last_version)
            why = "it holds an item that its header excludes";
        if (why == NULL)
            why = add_next(&whole, &item, &large);
    }
    if (why == NULL &&
        (keys != store->keys || digest_whole(&sums.of_store, &whole) != store->digest))
        why = "its items are not those that its header sums up";
    for (size_t at = 0; at < size && take_item(bytes, size, &at, &item) == NULL;)
        *slot_of(&item) = 0;
    return why;
}

static const char *load(const struct storage_snapshot *header, const uint8_t *content, size_t size,
                        struct oracle_snapshot *snapshot)
{
    struct node_image image;

    if (!node_image_decode(header->meta, header->meta_size, &image))
        return "its header is not that of a store";
    take_key(image.identity.hash_key);
    snapshot->digest = image.store.digest;
    snapshot->members.index = image.members_index;
    members_votes(&image.members, &snapshot->members.members);
    return sum_up(&image.store, content, size);
}

const char *stable_snapshot_read(const uint8_t *bytes, size_t size,
                                 struct oracle_snapshot *snapshot)
{
    struct storage_snapshot header;
    size_t content_size = 0;
    uint8_t *content = malloc(size + 1);
    if (content == NULL)
        abort();

    const char *why = take_blocks(bytes, size, content, &content_size);
    if (why == NULL && snapshot_header_decode(bytes, load_u64(bytes + CLUSTER_HASH_OFFSET),
                                              &header) != SNAPSHOT_GOOD)
        why = "its header has a field that cannot be";
    if (why == NULL)
        why = load(&header, content, content_size, snapshot);
    if (why == NULL) {
        snapshot->index = header.index;
        snapshot->term = header.term;
        snapshot->chain = header.chain;
    }
    free(content);
    return why;
}
