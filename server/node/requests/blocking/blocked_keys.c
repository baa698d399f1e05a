#include "server/node/requests/blocking/blocked_keys.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/siphash.h"
#include "server/base/endian.h"
#include "server/node/state.h"

#define KEYS_MIN 64u

static const struct kv_argument no_group = { (const uint8_t *)"", 0 };

/* Hashes the name of a blocked key or consumer group. `within` is the key's database, or the hash
 * of the group's stream. */
static uint64_t hash_of(const struct node *node, uint64_t within, const struct kv_argument *name)
{
    const struct siphash_key secret = { load_u64(node->identity.hash_key),
                                        load_u64(node->identity.hash_key + 8) };

    return siphash_chunk(&secret, within, name->bytes, name->size);
}

static struct blocked_key *first_at(const struct blocked_keys *keys, uint64_t hash)
{
    return keys->count == 0 ? NULL : keys->buckets[hash & (keys->capacity - 1)];
}

static bool has_name(const struct blocked_key *key, uint64_t hash, uint32_t database,
                     const struct kv_argument *name)
{
    return key->hash == hash && key->database == database && key->size == name->size &&
           memcmp(key->bytes, name->bytes, name->size) == 0;
}

static struct blocked_key *find(const struct node *node, uint64_t hash, enum blocked_key_kind kind,
                                uint32_t database, const struct kv_argument *name,
                                const struct kv_argument *group)
{
    for (struct blocked_key *key = first_at(&node->blocked_keys, hash); key != NULL;
         key = key->next)
        if (key->kind == kind && has_name(key, hash, database, name) &&
            key->group_size == group->size &&
            (group->size == 0 || memcmp(key->bytes + key->size, group->bytes, group->size) == 0))
            return key;
    return NULL;
}

struct blocked_key *blocked_key_find(const struct node *node, enum blocked_key_kind kind,
                                     uint32_t database, const struct kv_argument *name)
{
    return find(node, hash_of(node, database, name), kind, database, name, &no_group);
}

static void grow(struct blocked_keys *keys)
{
    const uint32_t capacity = keys->capacity == 0 ? KEYS_MIN : 2 * keys->capacity;
    struct blocked_key **buckets = calloc(capacity, sizeof *buckets);

    if (buckets == NULL)
        abort();
    for (uint32_t i = 0; i < keys->capacity; i++) {
        for (struct blocked_key *key = keys->buckets[i], *next; key != NULL; key = next) {
            next = key->next;
            key->next = buckets[key->hash & (capacity - 1)];
            buckets[key->hash & (capacity - 1)] = key;
        }
    }
    free(keys->buckets);
    keys->buckets = buckets;
    keys->capacity = capacity;
}

static struct blocked_key *add(struct node *node, uint64_t hash, enum blocked_key_kind kind,
                               uint32_t database, const struct kv_argument *name,
                               const struct kv_argument *group)
{
    struct blocked_keys *keys = &node->blocked_keys;
    struct blocked_key *key = malloc(sizeof *key + name->size + group->size);

    if (key == NULL)
        abort();
    if (keys->count++ == keys->capacity)
        grow(keys);
    keys->streams += kind == BLOCKED_ON_STREAM;
    *key = (struct blocked_key){
        .hash = hash,
        .kind = kind,
        .database = database,
        .size = name->size,
        .group_size = group->size,
    };
    memcpy(key->bytes, name->bytes, name->size);
    if (group->size > 0)
        memcpy(key->bytes + name->size, group->bytes, group->size);
    if (kind != BLOCKED_ON_GROUP)
        list_init(&key->readers);
    struct blocked_key **bucket = &keys->buckets[key->hash & (keys->capacity - 1)];
    key->next = *bucket;
    *bucket = key;
    return key;
}

struct blocked_key *blocked_key_ref(struct node *node, enum blocked_key_kind kind,
                                    uint32_t database, const struct kv_argument *name,
                                    const struct kv_argument *group)
{
    const uint64_t of_key = hash_of(node, database, name);
    const uint64_t hash = kind == BLOCKED_ON_GROUP ? hash_of(node, of_key, group) : of_key;
    struct blocked_key *key = find(node, hash, kind, database, name, group);

    if (key == NULL)
        key = add(node, hash, kind, database, name, group);
    if (kind == BLOCKED_ON_GROUP && key->stream == NULL) {
        key->stream = blocked_key_ref(node, BLOCKED_ON_GROUPS, database, name, &no_group);
        list_append(&key->stream->groups, &key->in_groups);
    }
    key->references++;
    return key;
}

void blocked_key_unref(struct node *node, struct blocked_key *key)
{
    struct blocked_keys *keys = &node->blocked_keys;
    struct blocked_key **at = &keys->buckets[key->hash & (keys->capacity - 1)];

    if (--key->references > 0)
        return;
    while (*at != key)
        at = &(*at)->next;
    *at = key->next;
    keys->count--;
    keys->streams -= key->kind == BLOCKED_ON_STREAM;
    list_remove(&key->in_changed);
    heap_release(&key->queue);
    if (key->stream != NULL) {
        list_remove(&key->in_groups);
        blocked_key_unref(node, key->stream);
    }
    free(key);
}

void blocked_keys_release(struct blocked_keys *keys)
{
    assert(keys->count == 0);
    free(keys->buckets);
}

bool node_has_blocked_keys(const struct node *node)
{
    return node->blocked_keys.count > 0;
}

static void notify(struct node *node, struct blocked_key *key)
{
    if (key->kind == BLOCKED_ON_STREAM)
        node_wake_readers(node, key);
    else
        node_leader_queue_changed(node, key);
}

void node_key_changed(struct node *node, uint32_t database, const struct kv_argument *name)
{
    if (!node_has_blocked_keys(node))
        return;
    const uint64_t hash = hash_of(node, database, name);
    for (struct blocked_key *key = first_at(&node->blocked_keys, hash); key != NULL;
         key = key->next)
        if (has_name(key, hash, database, name))
            notify(node, key);
}

void node_all_keys_changed(struct node *node)
{
    const struct blocked_keys *keys = &node->blocked_keys;

    for (uint32_t i = 0; i < keys->capacity; i++)
        for (struct blocked_key *key = keys->buckets[i]; key != NULL; key = key->next)
            notify(node, key);
}
