#include "tests/unit/kv_twin.h"

#include <assert.h>
#include <check.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "kv/store/digest.h"

const uint8_t twin_hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

uint64_t twin_any64(struct twin *twin)
{
    twin->random ^= twin->random << 13;
    twin->random ^= twin->random >> 7;
    twin->random ^= twin->random << 17;
    return twin->random * UINT64_C(2685821657736338717);
}

uint32_t twin_any(struct twin *twin, uint32_t below)
{
    return (uint32_t)((twin_any64(twin) >> 32) * below >> 32);
}

static uint32_t any_size(struct twin *twin, uint32_t largest)
{
    switch (twin_any(twin, 20)) {
    case 0:
        return twin_any(twin, largest + 1);
    case 1:
        return 0;
    case 2:
    case 3:
        return twin_any(twin, 2000);
    case 4:
        return 240 + twin_any(twin, 30);
    default:
        return twin_any(twin, 64);
    }
}

static uint8_t *make_bytes(struct twin *twin, size_t size)
{
    uint8_t *bytes = (uint8_t *)malloc(size + (size == 0)); /* exact: guarded by the sanitizer */
    assert(bytes != NULL);
    uint64_t word = twin_any64(twin);
    for (size_t i = 0; i < size; i++) {
        if (i % 64 < 8)
            bytes[i] = (uint8_t)(word >> i % 8 * 8);
        else
            bytes[i] = (uint8_t)i;
    }
    return bytes;
}

static bool has_key(const struct twin *twin, int count, const struct twin_key *key)
{
    for (int i = 0; i < count; i++)
        if (twin->keys[i].size == key->size &&
            memcmp(twin->keys[i].bytes, key->bytes, key->size) == 0)
            return true;
    return false;
}

static void make_pool(struct twin *twin)
{
    for (int i = 0; i < TWIN_KEYS; i++) {
        struct twin_key *key = &twin->keys[i];
        do {
            free(key->bytes);
            bool rare = i % 20 == 0;
            key->size =
                (uint16_t)(i == 0 ? KV_KEY_SIZE_MAX : any_size(twin, rare ? KV_KEY_SIZE_MAX : 300));
            key->bytes = make_bytes(twin, key->size);
            if (i % 3 == 1 && key->size >= 3)
                memcpy(key->bytes, "{t}", 3); /* a third in one slot */
        } while (has_key(twin, i, key));
    }
}

static bool is_dead(const struct twin *twin, const struct twin_item *item)
{
    return item->expires_ms != 0 && item->expires_ms <= twin->clock_ms;
}

static uint64_t twin_key_hash(const struct twin *twin, int i)
{
    return siphash_bytes(&twin->key_hash, twin->keys[i].bytes, twin->keys[i].size);
}

static bool dies_before(const struct twin *twin, int a, int b)
{
    if (twin->items[a].expires_ms != twin->items[b].expires_ms)
        return twin->items[a].expires_ms < twin->items[b].expires_ms;
    return twin_key_hash(twin, a) < twin_key_hash(twin, b);
}

void twin_forget(struct twin *twin, int i)
{
    free(twin->items[i].value);
    twin->items[i] = (struct twin_item){ .exists = false };
}

void twin_use(struct twin *twin, uint32_t database)
{
    ck_assert_uint_lt(database, TWIN_DATABASES);
    twin->items = twin->databases[database];
}

/* The first to die in the database in use; -1: none is dead. */
static int first_dead(const struct twin *twin)
{
    int first = -1;
    for (int i = 0; i < TWIN_KEYS; i++)
        if (twin->items[i].exists && is_dead(twin, &twin->items[i]))
            if (first < 0 || dies_before(twin, i, first))
                first = i;
    return first;
}

void twin_begin(struct twin *twin, uint64_t clock_ms)
{
    if (clock_ms > twin->clock_ms)
        twin->clock_ms = clock_ms;
    for (int taken = 0; taken < KV_EXPIRE_MAX; taken++) {
        uint32_t database = TWIN_DATABASES;
        uint64_t expires_ms = UINT64_MAX;
        for (uint32_t d = 0; d < TWIN_DATABASES; d++) {
            twin_use(twin, d);
            int i = first_dead(twin);
            if (i < 0 || twin->items[i].expires_ms >= expires_ms)
                continue;
            database = d;
            expires_ms = twin->items[i].expires_ms;
        }
        if (database < TWIN_DATABASES) {
            twin_use(twin, database);
            twin_forget(twin, first_dead(twin));
        }
        twin_use(twin, 0);
        if (database == TWIN_DATABASES)
            return;
    }
}

static uint8_t *copy_of(const uint8_t *bytes, uint32_t size)
{
    uint8_t *copy = (uint8_t *)malloc((size_t)size + (size == 0));
    assert(copy != NULL);
    memcpy(copy, bytes, size);
    return copy;
}

const struct twin_item *twin_alive(const struct twin *twin, int i)
{
    const struct twin_item *item = &twin->items[i];
    return item->exists && !is_dead(twin, item) ? item : NULL;
}

void twin_copy(struct twin *twin, int i, const struct twin_item *from, uint64_t expires_ms)
{
    struct twin_item item = *from;
    item.exists = true;
    item.value = copy_of(from->value, from->value_size);
    item.version = ++twin->last_version;
    item.expires_ms = expires_ms;
    item.is_chunk_hashed = false;
    twin_forget(twin, i);
    twin->items[i] = item;
}

void twin_put(struct twin *twin, int i, const uint8_t *value, uint32_t size, uint64_t expires_ms)
{
    const struct twin_item from = { .value = (uint8_t *)(uintptr_t)value, .value_size = size };
    twin_copy(twin, i, &from, expires_ms);
}

/* -- Collections ------------------------------------------------------------------------------- */

static uint32_t packed_size(const struct kv_argument *bytes)
{
    return bytes->size + (bytes->size < 240 ? 1 : 5);
}

/* Of a sorted set: scores. */
static bool has_values(enum kv_type type)
{
    return type != KV_TYPE_LIST && type != KV_TYPE_SET;
}

static uint32_t element_bytes(const struct twin_list *list, uint32_t i)
{
    bool has_value = has_values(list->type);
    return packed_size(&list->elements[i].name) +
           (has_value ? packed_size(&list->elements[i].value) : 0);
}

static uint32_t list_bytes(const struct twin_list *list)
{
    uint32_t size = 0;
    for (uint32_t i = 0; i < list->count; i++)
        size += element_bytes(list, i);
    return size;
}

static uint8_t *write_bytes(uint8_t *to, const struct kv_argument *bytes)
{
    *to++ = bytes->size < 240 ? (uint8_t)bytes->size : 240;
    if (bytes->size >= 240) {
        memcpy(to, &bytes->size, 4);
        to += 4;
    }
    if (bytes->size > 0)
        memcpy(to, bytes->bytes, bytes->size);
    return to + bytes->size;
}

static const uint8_t *read_bytes(const uint8_t *from, struct kv_argument *bytes)
{
    bytes->size = *from++;
    if (bytes->size == 240) {
        memcpy(&bytes->size, from, 4);
        from += 4;
    }
    bytes->bytes = from;
    return from + bytes->size;
}

void twin_read_list(const struct twin_item *item, enum kv_type type, struct twin_list *list)
{
    list->type = type;
    list->is_large = item != NULL && item->is_large;
    list->count = 0;
    if (item == NULL)
        return;
    const uint8_t *at = item->value;
    while (at < item->value + item->value_size) {
        struct twin_element *element = &list->elements[list->count++];
        *element = (struct twin_element){ .value = { NULL, 0 } };
        at = read_bytes(at, &element->name);
        if (has_values(type))
            at = read_bytes(at, &element->value);
    }
}

void twin_write_list(struct twin *twin, int i, const struct twin_list *list, uint64_t expires_ms)
{
    uint32_t size = list_bytes(list);
    uint8_t *bytes = (uint8_t *)malloc(size + 1), *at = bytes;
    assert(bytes != NULL);
    for (uint32_t n = 0; n < list->count; n++) {
        at = write_bytes(at, &list->elements[n].name);
        if (has_values(list->type))
            at = write_bytes(at, &list->elements[n].value);
    }
    const struct twin_item from = {
        .type = list->type, .is_large = list->is_large, .value = bytes, .value_size = size
    };
    if (list->count > 0)
        twin_copy(twin, i, &from, expires_ms);
    else
        twin_forget(twin, i);
    free(bytes);
}

uint32_t twin_find(const struct twin_list *list, const struct kv_argument *name)
{
    uint32_t i = 0;
    while (i < list->count && (list->elements[i].name.size != name->size ||
                               memcmp(list->elements[i].name.bytes, name->bytes, name->size) != 0))
        i++;
    return i;
}

uint64_t twin_name_hash(const struct twin *twin, const struct kv_argument *name)
{
    return siphash_bytes(&twin->element_hash, name->bytes, name->size);
}

void twin_insert(const struct twin *twin, struct twin_list *list,
                 const struct twin_element *element)
{
    uint32_t i = list->count++;
    ck_assert_uint_lt(i, TWIN_ELEMENTS_MAX);
    for (; list->is_large && i > 0 &&
           twin_name_hash(twin, &list->elements[i - 1].name) > twin_name_hash(twin, &element->name);
         i--)
        list->elements[i] = list->elements[i - 1];
    list->elements[i] = *element;
}

bool twin_put_element(const struct twin *twin, struct twin_list *list,
                      const struct twin_element *element)
{
    uint32_t i = twin_find(list, &element->name), count = list->count;
    if (i < count)
        list->elements[i] = *element;
    else
        twin_insert(twin, list, element);
    if (!list->is_large && list_bytes(list) > 704) {
        static struct twin_list old;
        old = *list;
        list->is_large = true;
        list->count = 0;
        for (uint32_t n = 0; n < old.count; n++)
            twin_insert(twin, list, &old.elements[n]);
    }
    list->is_large = list->is_large && list_bytes(list) >= 352;
    return i < count;
}

bool twin_remove_element(struct twin_list *list, const struct kv_argument *name)
{
    uint32_t i = twin_find(list, name);
    if (i == list->count)
        return false;
    for (list->count--; i < list->count; i++)
        list->elements[i] = list->elements[i + 1];
    list->is_large = list->is_large && list_bytes(list) >= 352;
    return true;
}

static uint64_t hash_of_value(const struct twin *twin, const struct twin_item *item)
{
    uint64_t sum = 0;

    if (!item->is_chunk_hashed)
        return siphash_bytes(&twin->value_hash, item->value, item->value_size);
    for (uint32_t i = 0; i < item->value_size; i += 1024)
        sum += siphash_chunk(&twin->value_hash, i / 1024, item->value + i,
                             item->value_size - i < 1024 ? item->value_size - i : 1024);
    return sum;
}

void twin_splice(struct twin_list *list, uint32_t place, uint32_t removed,
                 const struct twin_element *added)
{
    struct twin_element *elements = &list->elements[place];
    list->count -= removed;
    memmove(elements + (added != NULL), elements + removed,
            (list->count - place) * sizeof(*elements));
    if (added != NULL)
        *elements = *added;
    list->count += added != NULL;
    ck_assert_uint_lt(list->count, TWIN_ELEMENTS_MAX);
    list->is_large = list_bytes(list) > (list->is_large ? 351 : 704);
}

/* In the digest of a list, the hash of the i-th element is multiplied by the i-th power of this. */
static uint64_t factor_of_lists(void)
{
    return (siphash_key_derive(twin_hash_key, 5).k0 & ~UINT64_C(7)) | 5;
}

/* What the digest of an item has of its value. */
static uint64_t value_hash_of(const struct twin *twin, const struct twin_item *item)
{
    static struct twin_list list;
    if (!item->is_large)
        return hash_of_value(twin, item);
    uint64_t sum = 0, power = 1;
    twin_read_list(item, item->type, &list);
    for (uint32_t i = 0; i < list.count; i++) {
        const struct twin_element *element = &list.elements[i];
        uint64_t hashes[2] = { twin_name_hash(twin, &element->name),
                               twin_name_hash(twin, &element->value) };
        sum += power *
               (has_values(list.type) ? siphash_words(&twin->element_hash, hashes, 2) : hashes[0]);
        power *= list.type == KV_TYPE_LIST ? factor_of_lists() : 1;
    }
    return siphash_words(&twin->element_hash, (uint64_t[]){ list.count, sum }, 2);
}

/* -- Against a store --------------------------------------------------------------------------- */

struct kv_result twin_apply(struct twin *twin, int i, const struct kv_record *command)
{
    struct twin_item *item = &twin->items[i];
    bool alive = item->exists && !is_dead(twin, item);
    if (command->type == KV_RECORD_DELETE) {
        if (!alive)
            return (struct kv_result){ .status = KV_NOT_FOUND };
        twin_forget(twin, i);
        return (struct kv_result){ .status = KV_OK };
    }
    if (command->type == KV_RECORD_CAS && alive && item->version != command->compare)
        return (struct kv_result){ .status = KV_VERSION_DIFFERS, .version = item->version };
    if (command->type == KV_RECORD_CAS && !alive && command->compare != 0)
        return (struct kv_result){ .status = KV_NOT_FOUND };

    uint64_t left = UINT64_MAX - 1 - twin->clock_ms;
    uint64_t ttl_ms = command->ttl_ms < left ? command->ttl_ms : left;
    twin_put(twin, i, command->value, command->value_size,
             command->ttl_ms == 0 ? 0 : twin->clock_ms + ttl_ms);
    return (struct kv_result){ .status = KV_OK, .version = item->version };
}

static uint32_t number_in_use(const struct twin *twin)
{
    return (uint32_t)((twin->items - twin->databases[0]) / TWIN_KEYS);
}

/* Of the database in use: digests and keys, from nothing. Returns the sum over its slots. */
static uint64_t check_slots(const struct twin *twin, const struct kv *kv, uint64_t *all)
{
    static uint64_t digests[KV_SLOTS], keys[KV_SLOTS];
    uint64_t sum = 0, expected = 0, expiring = 0, found, found_expiring;
    memset(digests, 0, sizeof(digests));
    memset(keys, 0, sizeof(keys));
    for (int i = 0; i < TWIN_KEYS; i++) {
        const struct twin_item *item = &twin->items[i];
        if (!item->exists)
            continue;
        if (!item->is_large)
            ck_assert_uint_le(item->value_size, kv->store->value_size_max);
        struct digest_item digest = {
            .key_hash = twin_key_hash(twin, i),
            .value_hash = value_hash_of(twin, item),
            .type = item->type,
            .key_size = twin->keys[i].size,
            .value_size = item->is_large ? 0 : item->value_size,
            .version = item->version,
            .expires_ms = item->expires_ms,
        };
        uint32_t slot = kv_slot(twin->keys[i].bytes, twin->keys[i].size);
        digests[slot] += digest_item(&twin->digest, &digest);
        keys[slot]++;
        expected++;
        expiring += item->expires_ms != 0;
    }
    const struct kv *database = kv_database(kv, number_in_use(twin));
    for (uint32_t slot = 0; slot < KV_SLOTS; slot++) {
        if (kv_slot_digest(database, slot) != digests[slot] ||
            kv_slot_keys(database, slot) != keys[slot])
            ck_abort_msg("database %u, slot %u", number_in_use(twin), slot);
        sum += digest_slot(&twin->digest, slot, digests[slot]);
    }
    kv_count_keys(kv, number_in_use(twin), &found, &found_expiring);
    ck_assert_uint_eq(found, expected);
    ck_assert_uint_eq(found_expiring, expiring);
    *all += expected;
    return sum;
}

void twin_check_sums(struct twin *twin, struct kv *kv)
{
    struct digest_whole whole = {
        .last_version = twin->last_version,
        .clock_ms = twin->clock_ms,
        .unix_ms = twin->unix_ms,
    };
    uint64_t next_expiry_ms = 0, all = 0;
    for (uint32_t d = 0; d < TWIN_DATABASES; d++) {
        uint64_t before = all;
        twin_use(twin, d);
        whole.slots[d] = check_slots(twin, kv, &all);
        whole.has_keys[d] = all > before;
        for (int i = 0; i < TWIN_KEYS; i++) {
            const struct twin_item *item = &twin->items[i];
            if (item->exists && item->expires_ms != 0 &&
                (next_expiry_ms == 0 || item->expires_ms < next_expiry_ms))
                next_expiry_ms = item->expires_ms;
        }
    }
    twin_use(twin, 0);
    struct kv_stats stats;
    kv_stats(kv, &stats);
    ck_assert(kv_digest(kv) == digest_whole(&twin->digest, &whole));
    ck_assert_uint_eq(stats.keys, all);
    ck_assert_uint_eq(kv_next_expiry_ms(kv), next_expiry_ms);
    ck_assert_uint_eq(stats.clock_ms, twin->clock_ms);
    ck_assert_uint_eq(stats.last_version, twin->last_version);
}

/* Whether the elements of a large collection are those of the item. */
static bool has_same_elements(const struct twin_item *item, const struct kv *kv,
                              const struct kv_value *value)
{
    static uint8_t bytes[1 << 21];
    static struct collection collection;
    static struct walk walk;
    struct element element;
    uint32_t size = 0;
    collection_open(&collection, &kv->store->pages,
                    &(struct collection_value){ value->type, true, value->bytes, value->size });
    collection_walk(&walk, &collection, 0, collection_count(&collection), false);
    while (collection_next(&walk, &element)) {
        ck_assert_uint_le(size + element_size(value->type, &element), sizeof(bytes));
        element_encode(value->type, &element, bytes + size);
        size += element_size(value->type, &element);
    }
    return size == item->value_size && memcmp(bytes, item->value, size) == 0;
}

static bool matches(const struct twin_item *item, const struct kv *kv, const struct kv_value *value)
{
    if (value->version != item->version || value->expires_ms != item->expires_ms ||
        value->type != item->type)
        return false;
    if (item->is_large)
        return has_same_elements(item, kv, value);
    return value->size == item->value_size && memcmp(value->bytes, item->value, value->size) == 0;
}

void twin_check_get(const struct twin *twin, const struct kv *kv, int i)
{
    const struct twin_item *item = &twin->items[i];
    bool alive = item->exists && !is_dead(twin, item);
    struct kv_value value;
    if (kv_get(kv_database(kv, number_in_use(twin)), twin->keys[i].bytes, twin->keys[i].size,
               &value) != alive)
        ck_abort_msg("key %d should be %s", i, alive ? "there" : "gone");
    if (alive && !matches(item, kv, &value))
        ck_abort_msg("key %d has another value", i);
}

struct twin_scan {
    const struct twin *twin;
    const struct kv *kv;
    uint32_t slot;
    int visits[TWIN_KEYS];
};

static void check_visit(void *context, const uint8_t *key, size_t key_size,
                        const struct kv_value *value)
{
    struct twin_scan *scan = (struct twin_scan *)context;
    ck_assert_uint_eq(kv_slot(key, key_size), scan->slot);
    for (int i = 0; i < TWIN_KEYS; i++) {
        const struct twin_key *own = &scan->twin->keys[i];
        if (own->size != key_size || memcmp(own->bytes, key, key_size) != 0)
            continue;
        scan->visits[i]++;
        if (!matches(&scan->twin->items[i], scan->kv, value))
            ck_abort_msg("key %d is visited with another value", i);
        return;
    }
    ck_abort_msg("a key is visited that nobody set");
}

void twin_check_scan(const struct twin *twin, const struct kv *kv)
{
    const struct kv *database = kv_database(kv, number_in_use(twin));
    struct twin_scan scan = { .twin = twin, .kv = kv };
    for (uint32_t slot = 0; slot < KV_SLOTS; slot++) {
        scan.slot = slot;
        uint64_t cursor = 0;
        do {
            cursor = kv_scan(database, slot, cursor, check_visit, &scan);
        } while (cursor != 0);
    }
    for (int i = 0; i < TWIN_KEYS; i++) {
        bool alive = twin->items[i].exists && !is_dead(twin, &twin->items[i]);
        if (scan.visits[i] != (alive ? 1 : 0))
            ck_abort_msg("key %d: %d visits", i, scan.visits[i]);
    }
}

struct kv_record twin_any_command(struct twin *twin, int i)
{
    static const enum kv_record_type types[] = { KV_RECORD_SET, KV_RECORD_SET, KV_RECORD_SET,
                                                 KV_RECORD_CAS, KV_RECORD_DELETE };
    struct kv_record command = {
        .type = types[twin_any(twin, 5)],
        .key = twin->keys[i].bytes,
        .key_size = twin->keys[i].size,
    };
    if (command.type == KV_RECORD_DELETE)
        return command;
    const struct twin_item *item = &twin->items[i];
    command.value_size = any_size(twin, twin_any(twin, 10) == 0 ? TWIN_VALUE_MAX : 1100);
    if (item->exists && twin_any(twin, 3) == 0)
        command.value_size = item->value_size;
    command.value = make_bytes(twin, command.value_size);
    uint32_t ttl = twin_any(twin, 20);
    if (ttl == 0)
        command.ttl_ms = UINT64_MAX - twin_any(twin, 100);
    else if (ttl < 10)
        command.ttl_ms = 1 + twin_any(twin, 60);
    if (command.type == KV_RECORD_CAS) {
        uint32_t right = twin_any(twin, 4);
        command.compare = right == 0 ? 0 : item->version;
        if (right == 1)
            command.compare = twin_any64(twin) % (twin->last_version + 2);
    }
    return command;
}

void twin_check_result(const struct kv_result *result, const struct kv_result *expected)
{
    if (result->status != expected->status || result->version != expected->version)
        ck_abort_msg("%d, version %" PRIu64 ", not %d, %" PRIu64, result->status, result->version,
                     expected->status, expected->version);
}

void twin_start(struct twin *twin, uint64_t seed)
{
    memset(twin, 0, sizeof(*twin));
    twin->random = 0x9e3779b97f4a7c15 + seed;
    twin->key_hash = siphash_key_derive(twin_hash_key, 1);
    twin->value_hash = siphash_key_derive(twin_hash_key, 2);
    twin->element_hash = siphash_key_derive(twin_hash_key, 4);
    twin->digest = digest_key(twin_hash_key);
    twin_use(twin, 0);
    make_pool(twin);
}

static void twin_forget_all(struct twin *twin)
{
    for (uint32_t d = 0; d < TWIN_DATABASES; d++) {
        twin_use(twin, d);
        for (int i = 0; i < TWIN_KEYS; i++)
            twin_forget(twin, i);
    }
}

void twin_end(struct twin *twin)
{
    twin_forget_all(twin);
    for (int i = 0; i < TWIN_KEYS; i++)
        free(twin->keys[i].bytes);
}

/* Images. */

int twin_key_number(const struct twin *twin, const uint8_t *key, size_t key_size)
{
    for (int i = 0; i < TWIN_KEYS; i++) {
        const struct twin_key *own = &twin->keys[i];
        if (own->size == key_size && memcmp(own->bytes, key, key_size) == 0)
            return i;
    }
    ck_abort_msg("a key that nobody set");
    return -1;
}

/* Parts of the last large collection, which may come with strings between them. */
static void take_part(struct twin_image *image, const struct kv_item *part)
{
    const struct twin_item *large = image->large;
    ck_assert_msg(large != NULL && part->version == large->version, "a part of nothing");
    ck_assert_uint_le(part->value_size, large->value_size - image->large_size);
    ck_assert_mem_eq(part->value, large->value + image->large_size, part->value_size);
    image->large_size += part->value_size;
    if (image->large_size == large->value_size)
        image->large = NULL;
}

static void take_item(void *context, const struct kv_item *item)
{
    struct twin_image *image = (struct twin_image *)context;
    if (item->is_part) {
        take_part(image, item);
        return;
    }
    int i = twin_key_number(&image->then, item->key, item->key_size);
    ck_assert_uint_lt(item->database, TWIN_DATABASES);
    i += (int)item->database * TWIN_KEYS;
    struct twin_item *then = &image->then.databases[0][0] + i;
    const struct kv_value value = { item->value,      item->value_size, item->version,
                                    item->expires_ms, item->reference,  item->type,
                                    item->is_large };
    if (image->is_handed_out[i])
        ck_abort_msg("key %d is handed out twice", i);
    if (!then->exists)
        ck_abort_msg("key %d is handed out, and was not there", i);
    ck_assert_int_eq(item->is_large, then->is_large);
    if (item->is_large) {
        ck_assert_ptr_null(image->large);
        image->large = then;
        image->large_size = 0;
    } else if (!matches(then, NULL, &value)) {
        ck_abort_msg("key %d is handed out in another state", i);
    }
    image->is_handed_out[i] = true;
    image->order[image->count++] = i;
}

void twin_image_start(struct twin_image *image, const struct twin *twin, struct kv *kv)
{
    memset(image, 0, sizeof(*image));
    image->then = *twin;
    twin_use(&image->then, 0);
    for (int i = 0; i < TWIN_DATABASES * TWIN_KEYS; i++) {
        struct twin_item *item = &image->then.databases[0][0] + i;
        if (item->exists)
            item->value = copy_of(item->value, item->value_size);
    }
    kv_save_start(kv, take_item, image, &image->image);
    ck_assert_uint_eq(image->image.last_version, twin->last_version);
    ck_assert_uint_eq(image->image.clock_ms, twin->clock_ms);
    ck_assert_uint_eq(image->image.digest, kv_digest(kv));
}

void twin_image_release(struct twin_image *image)
{
    twin_forget_all(&image->then);
}

void twin_image_check_whole(const struct twin_image *image)
{
    for (int i = 0; i < TWIN_DATABASES * TWIN_KEYS; i++)
        if ((&image->then.databases[0][0] + i)->exists && !image->is_handed_out[i])
            ck_abort_msg("key %d is not handed out", i);
    ck_assert_uint_eq(image->image.keys, (uint64_t)image->count);
    ck_assert_ptr_null(image->large);
}

/* In parts of any size. */
static void load_parts(const struct twin_item *item, struct kv *kv)
{
    static struct twin_list list;
    struct kv_item part = { .is_part = true, .version = item->version, .value = item->value };
    twin_read_list(item, item->type, &list);
    for (uint32_t i = 0; i < list.count; i++) {
        part.value_size += element_bytes(&list, i);
        if (i % 7 != 6 && i + 1 < list.count)
            continue;
        ck_assert(kv_load_item(kv, &part));
        part.value += part.value_size;
        part.value_size = 0;
    }
}

void twin_image_load(const struct twin_image *image, int n, struct kv *kv)
{
    static struct twin_list list;
    int i = image->order[n];
    const struct twin_item *item = &image->then.databases[0][0] + i;
    const struct twin_key *key = &image->then.keys[i % TWIN_KEYS];
    struct kv_item loaded = {
        .key = key->bytes,
        .value = item->value,
        .key_size = key->size,
        .database = (uint32_t)(i / TWIN_KEYS),
        .value_size = item->value_size,
        .version = item->version,
        .expires_ms = item->expires_ms,
        .type = item->type,
        .is_large = item->is_large,
        .is_chunk_hashed = item->is_chunk_hashed,
    };
    if (item->is_large) {
        twin_read_list(item, item->type, &list);
        loaded.value = (const uint8_t *)&list.count;
        loaded.value_size = 4;
    }
    ck_assert(kv_load_item(kv, &loaded));
    if (item->is_large)
        load_parts(item, kv);
}
