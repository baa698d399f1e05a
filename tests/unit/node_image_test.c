/* The store on its way to a snapshot and back: what was saved while writes went on is what is loaded,
 * and content that no store can have written is refused by a sentence, whatever its checksums say. */
#include <check.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/node/snapshots/image.h"
#include "tests/sim/rules/kv_result.h"
#include "tests/unit/forked.h"
#include "tests/unit/members_same.h"
#include "tests/unit/storage_fixture.h"

#define KEYS 400

struct world {
    struct os *os;
    struct storage *storage;
    struct storage_recovered recovered;
    struct history *history;
    struct kv *kv;
    uint64_t random;
};

#define MEMBER(id_, votes_, host_) \
    { \
        .id = (id_), .votes = (votes_), .incarnation = 77, .replaces = RAFT_NODE_NONE, \
        .client_port = 9000, .log_port = 8000, .host = host_ \
    }

static const struct node_image who = {
    .identity = { .cluster_id = { 9, 8, 7, 6, 5, 4, 3, 2, 1, 0, 1, 2, 3, 4, 5, 6 },
                  .hash_key = { 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16 },
                  .feature_level = ENTRY_FEATURE_LEVEL },
    .members_index = 2,
    .members = { .count = 3,
                 .highest_id = 8,
                 .items = { MEMBER(1, RAFT_VOTER, "one"),
                            MEMBER(2, RAFT_VOTER | RAFT_OLD_VOTER, "2"),
                            MEMBER(7, 0, "seven.example") } },
};

static bool is_who(const struct node_image *image)
{
    return memcmp(&image->identity, &who.identity, sizeof who.identity) == 0 &&
           image->members_index == who.members_index && members_same(&image->members, &who.members);
}

static uint64_t draw(struct world *world, uint64_t below)
{
    world->random = world->random * 6364136223846793005u + 1442695040888963407u;
    return (world->random >> 33) % below;
}

static struct world world_new(uint64_t seed)
{
    struct world world = { .os = os_disk_new(seed), .history = history_new(), .random = seed };
    world.storage = fixture_open(world.os, STORAGE_FLUSH_SYNC, &world.recovered);
    ck_assert_int_eq(history_entry(world.history, world.storage, 1, 1, 100), 0);
    ck_assert_int_eq(history_entry(world.history, world.storage, 2, 1, 100), 0);
    ck_assert_int_eq(history_flush(world.history, world.storage), 0);
    ck_assert_int_eq(history_collect(world.history, world.storage), 0);
    world.kv = kv_new(&node_store_allocator, who.identity.hash_key);
    return world;
}

static void world_free(struct world *world)
{
    kv_free(world->kv);
    storage_close(world->storage);
    history_free(world->history);
    os_disk_free(world->os);
}

/* One write of any kind; values up to some blocks of a file. */
static void write_one(struct world *world)
{
    static uint8_t value[3 * STORAGE_SNAPSHOT_BLOCK];
    char key[32];
    struct kv_record command = { .type = KV_RECORD_SET,
                                 .key = (const uint8_t *)key,
                                 .value = value };
    struct kv_result result;

    command.key_size = (uint16_t)snprintf(key, sizeof key, "key%d", (int)draw(world, KEYS));
    if (draw(world, 4) == 0)
        command.type = KV_RECORD_DELETE;
    command.value_size = command.type == KV_RECORD_DELETE
                             ? 0
                             : (uint32_t)draw(world, draw(world, 50) == 0 ? sizeof value : 60);
    memset(value, (int)draw(world, 256), command.value_size);
    command.ttl_ms = draw(world, 5) == 0 ? 1 + draw(world, 500) : 0;
    if (command.type == KV_RECORD_DELETE)
        command.ttl_ms = 0;
    kv_apply_for(world->kv, &command, &result);
}

static struct storage_base position(const struct world *world)
{
    struct storage_snapshot header = fixture_header(world->history, 2);
    return (struct storage_base){ header.index, header.term, header.chain, header.clock_ms };
}

static void settle(struct world *world)
{
    enum snapshot_state state;

    do {
        ck_assert_int_eq(history_collect(world->history, world->storage), 0);
        state = snapshot_save_poll(world->storage, STORAGE_SNAPSHOT_BLOCK);
    } while (state != SNAPSHOT_SAVED && state != SNAPSHOT_FAILED);
    ck_assert_int_eq(state, SNAPSHOT_SAVED);
}

/* The newest snapshot as a store, or NULL with the reason. */
static struct kv *load(struct world *world, size_t step, struct error *error)
{
    struct storage_snapshot header;
    struct snapshot_reader *reader = snapshot_open(world->storage, SNAPSHOT_NEWEST, &header, error);
    ck_assert_ptr_nonnull(reader);
    struct image_loader *loader = image_load_new(reader, &header, &node_store_allocator, error);
    if (loader == NULL)
        return NULL;
    int code = 1;
    while (code == 1)
        code = image_load_step(loader, step, error);
    struct kv *kv = NULL;
    ck_assert(is_who(image_load_header(loader)));
    if (code == 0) {
        kv = image_load_take(loader);
        ck_assert(is_who(image_load_header(loader)));
    } else {
        ck_assert_int_eq(code, -EPROTONOSUPPORT); /* no damage: nothing is to be given up for it */
    }
    image_load_free(loader);
    return kv;
}

START_TEST(what_is_loaded_is_what_was_saved)
{
    struct world world = world_new((uint64_t)_i + 1);
    struct image_saver saver;
    struct error error;
    struct storage_base pos = position(&world);

    for (int i = 0; i < 600; i++) {
        if (i % 20 == 0)
            kv_begin(world.kv, (uint64_t)i * 10);
        write_one(&world);
    }
    uint64_t digest = kv_digest(world.kv);
    ck_assert_int_eq(image_save_start(&saver, world.kv, world.storage, &pos, &who, &error), 0);
    int code = 1;
    uint64_t clock_ms = 6000;
    while (code == 1) {
        code = image_save_step(&saver, 1 + draw(&world, 3000));
        ck_assert_int_ge(code, 0);
        kv_begin(world.kv, clock_ms += draw(&world, 60));
        for (uint64_t writes = draw(&world, 10); writes > 0; writes--)
            write_one(&world);
    }
    settle(&world);
    ck_assert_uint_ne(kv_digest(world.kv), digest);
    struct kv *loaded = load(&world, 1 + (size_t)draw(&world, 100000), &error);
    ck_assert_msg(loaded != NULL, "%s", error.text);
    ck_assert_uint_eq(kv_digest(loaded), digest);
    kv_free(loaded);
    world_free(&world);
}
END_TEST

/* A value that stands in an entry is held, and written a slice a step: whatever becomes of its key. */
START_TEST(a_large_value_is_saved_in_slices)
{
    enum { SIZE = 3 << 20, SLICE = 64 * 1024 };
    struct world world = world_new(4);
    struct store_source source = { .size = SIZE };
    const struct kv_allocator allocator = node_store_allocator_from(&source);
    struct shared *shared[2];
    struct kv_result result;

    kv_free(world.kv);
    world.kv = kv_new(&allocator, who.identity.hash_key);
    for (int i = 0; i < 2; i++) {
        source.shared = shared[i] = shared_new(world.os, SIZE);
        ck_assert_ptr_nonnull(shared[i]);
        memset(shared[i]->bytes, 'a' + i, SIZE);
        const struct kv_record large = { .type = KV_RECORD_SET,
                                         .key = shared[i]->bytes,
                                         .key_size = 1,
                                         .value = shared[i]->bytes + 1,
                                         .value_size = SIZE - 1 };
        kv_apply_for(world.kv, &large, &result);
        ck_assert_uint_eq(shared[i]->holders, 2);
    }
    source.shared = NULL;
    uint64_t digest = kv_digest(world.kv);
    struct storage_base pos = position(&world);
    struct image_saver saver;
    ck_assert_int_eq(image_save_start(&saver, world.kv, world.storage, &pos, &who, NULL), 0);
    int steps = 0;
    for (int code = 1; code == 1; steps++) {
        code = image_save_step(&saver, SLICE);
        ck_assert_int_ge(code, 0);
        if (steps != 10)
            continue;
        for (int i = 0; i < 2; i++) { /* one is on its way, and one is still to come */
            const struct kv_record small = { .type = KV_RECORD_SET,
                                             .key = (const uint8_t *)(i == 0 ? "a" : "b"),
                                             .key_size = 1 };
            kv_apply_for(world.kv, &small, &result);
        }
        ck_assert_uint_eq(shared[0]->holders + shared[1]->holders, 3);
    }
    ck_assert_int_gt(steps, SIZE / SLICE);
    ck_assert_uint_eq(shared[0]->holders + shared[1]->holders, 2);
    settle(&world);
    struct kv *loaded = load(&world, SLICE, NULL);
    ck_assert_uint_eq(kv_digest(loaded), digest);
    kv_free(loaded);
    shared_drop(shared[0]);
    shared_drop(shared[1]);
    world_free(&world);
}
END_TEST

START_TEST(an_empty_store_is_a_snapshot_too)
{
    struct world world = world_new(1);
    struct image_saver saver;
    struct error error;
    struct storage_base pos = position(&world);

    ck_assert_int_eq(image_save_start(&saver, world.kv, world.storage, &pos, &who, &error), 0);
    while (image_save_step(&saver, 1000) == 1)
        ;
    settle(&world);
    struct kv *loaded = load(&world, 1, &error);
    ck_assert_msg(loaded != NULL, "%s", error.text);
    ck_assert_uint_eq(kv_digest(loaded), kv_digest(world.kv));
    kv_free(loaded);
    world_free(&world);
}
END_TEST

START_TEST(a_save_that_is_stopped_leaves_nothing)
{
    struct world world = world_new(1);
    struct image_saver saver;
    struct error error;
    struct storage_base pos = position(&world);

    for (int i = 0; i < 100; i++)
        write_one(&world);
    ck_assert_int_eq(image_save_start(&saver, world.kv, world.storage, &pos, &who, &error), 0);
    ck_assert_int_eq(image_save_step(&saver, 100), 1);
    image_save_stop(&saver);
    image_save_stop(&saver);
    ck_assert(!kv_is_saving(world.kv));
    struct storage_snapshot header;
    ck_assert_ptr_null(snapshot_open(world.storage, SNAPSHOT_NEWEST, &header, &error));
    ck_assert_int_eq(image_save_start(&saver, world.kv, world.storage, &pos, &who, &error), 0);
    while (image_save_step(&saver, 1000) == 1)
        ;
    settle(&world);
    world_free(&world);
}
END_TEST

/* -- Content that no store has written ----------------------------------------------------------- */

struct forged {
    const char *name, *why;
    uint64_t keys, last_version;
    struct {
        const char *key;
        uint32_t key_size, value_size;
        uint64_t version;
    } items[2];
    size_t cut; /* bytes of the last item that are missing */
};

static const struct forged forgeries[] = {
    { "half a head", "half an item", 1, 5, { { "a", 1, 0, 1 } }, 20 },
    { "half a value", "half an item", 1, 5, { { "a", 1, 100, 1 } }, 1 },
    { "a key that is too long", "impossible", 1, 5, { { "a", 66000, 0, 1 } }, 0 },
    { "a version of 0", "impossible", 1, 5, { { "a", 1, 0, 0 } }, 0 },
    { "a version to come", "contradicts", 1, 5, { { "a", 1, 0, 6 } }, 0 },
    { "a key twice", "do not match", 2, 5, { { "a", 1, 0, 1 }, { "a", 1, 0, 2 } }, 0 },
    { "one key more", "contradicts", 1, 5, { { "a", 1, 0, 1 }, { "b", 1, 0, 2 } }, 0 },
    { "one key less", "do not match", 2, 5, { { "a", 1, 0, 1 } }, 0 },
    { "another digest", "do not match", 2, 5, { { "a", 1, 0, 1 }, { "b", 1, 0, 2 } }, 0 },
    { "none of them", "do not match", 1, 5, { { NULL, 0, 0, 0 } }, 0 },
};

static void put(struct world *world, const void *bytes, size_t size)
{
    ck_assert_int_eq(snapshot_save_put(world->storage, bytes, size), 0);
}

static size_t forge_item(const struct forged *forged, int which, uint8_t *bytes)
{
    uint8_t *at = bytes;
    uint64_t numbers[2] = { forged->items[which].version, 0 };

    memcpy(at, &forged->items[which].key_size, 4);
    memcpy(at + 4, &forged->items[which].value_size, 4);
    memcpy(at + 8, numbers, sizeof numbers);
    at += KV_ITEM_HEAD_SIZE;
    memset(at, forged->items[which].key[0], forged->items[which].key_size);
    at += forged->items[which].key_size + forged->items[which].value_size;
    return (size_t)(at - bytes);
}

START_TEST(content_that_cannot_be_is_refused)
{
    const struct forged *forged = &forgeries[_i];
    static uint8_t bytes[2][70000];
    struct world world = world_new(1);
    struct node_image image = who;
    image.store = (struct kv_image){ .last_version = forged->last_version,
                                     .keys = forged->keys,
                                     .digest = 12345 };
    uint8_t meta[NODE_IMAGE_SIZE_MAX];
    struct storage_snapshot header = fixture_header(world.history, 2);
    struct error error;

    header.meta = meta;
    header.meta_size = (uint32_t)node_image_encode(meta, &image);
    ck_assert_int_eq(snapshot_save_start(world.storage, &header, &error), 0);
    for (int i = 0; i < 2 && forged->items[i].key != NULL; i++) {
        size_t size = forge_item(forged, i, bytes[i]);
        put(&world, bytes[i], size - forged->cut);
    }
    ck_assert_int_eq(snapshot_save_end(world.storage), 0);
    settle(&world);
    ck_assert_ptr_null(load(&world, 1 << 20, &error));
    ck_assert_msg(strstr(error.text, forged->why) != NULL, "%s: %s", forged->name, error.text);
    world_free(&world);
}
END_TEST

static size_t encode_header(uint8_t *meta, const struct node_image *image)
{
    memset(meta, 0, NODE_IMAGE_SIZE_MAX + 1);
    return node_image_encode(meta, image);
}

static bool decodes(const uint8_t *meta, size_t size)
{
    struct node_image read, before;
    memset(&read, 0x5a, sizeof read);
    before = read;
    bool is_good = node_image_decode(meta, size, &read);
    if (!is_good)
        ck_assert_mem_eq(&read, &before, sizeof read);
    return is_good;
}

START_TEST(a_header_is_what_the_table_says)
{
    struct node_image image = who, read;
    uint8_t meta[NODE_IMAGE_SIZE_MAX + 1], part[MEMBERS_SIZE_MAX];
    image.store = (struct kv_image){ .last_version = 7, .clock_ms = 8, .keys = 6, .digest = 9 };
    image.members_index = 0x0102030405060708;
    size_t size = encode_header(meta, &image);

    size_t members_size = members_encode(part, &who.members);
    ck_assert_uint_eq(size, 88 + members_size);
    ck_assert_mem_eq(meta + 88, part, members_size);
    static const uint8_t index[8] = { 8, 7, 6, 5, 4, 3, 2, 1 };
    ck_assert_mem_eq(meta + 80, index, sizeof index);
    cluster_identity_encode(&who.identity, part);
    ck_assert_mem_eq(meta + 40, part, 40);
    kv_image_encode(&image.store, part);
    ck_assert_mem_eq(meta + 8, part, 32);
    const uint8_t head[8] = { 2, 0, 0, 0, (uint8_t)members_size };
    ck_assert_mem_eq(meta, head, sizeof head);

    ck_assert(node_image_decode(meta, size, &read));
    ck_assert_uint_eq(read.members_index, image.members_index);
    ck_assert_mem_eq(&read.store, &image.store, sizeof read.store);
    read.members_index = who.members_index;
    ck_assert(is_who(&read));
}
END_TEST

/* The difference to Unix time is told only where the log can have told it: old programs read all else. */
START_TEST(a_cluster_that_knows_calls_keeps_unix_time)
{
    struct node_image image = who, read;
    uint8_t meta[NODE_IMAGE_SIZE_MAX];
    image.identity.feature_level = ENTRY_LEVEL_OPS;
    image.store.unix_ms = -5;
    size_t size = node_image_encode(meta, &image);
    ck_assert_uint_eq(meta[0], 3);
    ck_assert(node_image_decode(meta, size, &read));
    ck_assert_int_eq(read.store.unix_ms, -5);
    ck_assert(!node_image_decode(meta, size - 1, &read));
    meta[0] = 2;
    ck_assert(!node_image_decode(meta, size, &read));
}
END_TEST

START_TEST(a_cluster_with_databases_says_so_to_older_programs)
{
    struct node_image image = who, read;
    uint8_t meta[NODE_IMAGE_SIZE_MAX];
    image.identity.feature_level = ENTRY_LEVEL_DATABASES;
    image.store.unix_ms = -5;
    image.store.last_change = (struct kv_change_id){ 77, 3 };
    size_t size = node_image_encode(meta, &image);
    ck_assert_uint_eq(meta[0], 4);
    ck_assert(node_image_decode(meta, size, &read));
    ck_assert_int_eq(read.store.unix_ms, -5);
    ck_assert_uint_eq(read.store.last_change.entry, 77);
    ck_assert_uint_eq(read.store.last_change.place, 3);
    meta[0] = 3;
    ck_assert(!node_image_decode(meta, size, &read));
}
END_TEST

/* Older programs do not know which change was the last one. A reader who had it must not be told that there is a gap
 * only if no change can be missing: so it is the last possible one. */
START_TEST(an_old_snapshot_has_its_last_change_at_its_end)
{
    struct node_image image = who, read;
    uint8_t meta[NODE_IMAGE_SIZE_MAX];
    struct storage_snapshot header = { .index = 90, .term = 1, .meta = meta };
    struct error error;

    image.identity.feature_level = ENTRY_LEVEL_OPS;
    header.meta_size = (uint32_t)node_image_encode(meta, &image);
    ck_assert_int_eq(node_image_read(&header, &read, &error), 0);
    ck_assert_uint_eq(read.store.last_change.entry, 90);
    ck_assert_uint_eq(read.store.last_change.place, UINT64_MAX);
    image.identity.feature_level = ENTRY_LEVEL_DATABASES;
    image.store.last_change = (struct kv_change_id){ 90, 3 };
    header.meta_size = (uint32_t)node_image_encode(meta, &image);
    ck_assert_int_eq(node_image_read(&header, &read, &error), 0);
    ck_assert_uint_eq(read.store.last_change.place, 3);
    header.index = 89;
    ck_assert_int_lt(node_image_read(&header, &read, &error), 0);
}
END_TEST

START_TEST(the_largest_header_fits_a_snapshot)
{
    struct node_image image = who;
    static uint8_t meta[NODE_IMAGE_SIZE_MAX + 1];
    image.identity.feature_level = ENTRY_LEVEL_DATABASES;
    image.members.highest_id = RAFT_MEMBERS_MAX;
    for (image.members.count = 0; image.members.count < RAFT_MEMBERS_MAX; image.members.count++) {
        struct member *member = &image.members.items[image.members.count];
        *member = (struct member)MEMBER(image.members.count, 0, "");
        member->votes = image.members.count == 0;
        memset(member->host, 'h', OS_HOST_MAX - 1);
    }
    ck_assert_uint_eq(encode_header(meta, &image), NODE_IMAGE_SIZE_MAX);
    ck_assert(decodes(meta, NODE_IMAGE_SIZE_MAX));
}
END_TEST

/* A header of every length up to the whole, and with each of its bytes changed. */
START_TEST(a_header_that_is_not_one_is_refused)
{
    uint8_t meta[NODE_IMAGE_SIZE_MAX + 1];
    size_t size = encode_header(meta, &who);

    ck_assert_msg(!decodes(meta, size + 1), "a byte too many");
    for (size_t cut = 0; cut < size; cut++)
        ck_assert(!decodes(meta, cut));
    ck_assert(decodes(meta, size));
    for (size_t at = 0; at < 8; at++) { /* version and size */
        meta[at] ^= 1;
        ck_assert_msg(!decodes(meta, size), "byte %zu", at);
        meta[at] ^= 1;
    }
    meta[76] = 1; /* reserved, of the identity */
    ck_assert(!decodes(meta, size));
    meta[76] = 0;
    meta[80] = 0; /* the members are those of entry 0 */
    ck_assert(!decodes(meta, size));
    meta[80] = 2;
    meta[88] = 4; /* four of them, and there are three */
    ck_assert(!decodes(meta, size));
    meta[88] = 3;
    ck_assert(decodes(meta, size));
}
END_TEST

static const struct {
    uint32_t version, level;
    uint64_t members_index;
    size_t cut;
    const char *why; /* NULL: it is taken */
} headers[] = {
    { 2, 2, 2, 0, NULL },
    { 2, 2, 1, 0, NULL },
    { 2, 2, 3, 0, "after its end" },
    { 2, 2, UINT64_MAX, 0, "after its end" },
    { 2, 6, 2, 0, "feature level is 6, and this version knows 5: upgrade" },
    { 1, 2, 2, 0, "of version 1, which was never released" },
    { 1, 2, 2, 90, "of version 1, which was never released" },
    { 3, 2, 2, 0, "newer version" },
    { 2, 2, 2, 1, "newer version" },
    { 2, 1, 2, 0, "newer version" },
};

START_TEST(a_header_is_refused_by_a_sentence)
{
    struct error error = { 0 };
    uint8_t meta[NODE_IMAGE_SIZE_MAX + 1];
    size_t size = encode_header(meta, &who) - headers[_i].cut;
    struct storage_snapshot header = { .index = 2, .meta = meta, .meta_size = (uint32_t)size };

    memcpy(meta, &headers[_i].version, 4);
    memcpy(meta + 72, &headers[_i].level, 4);
    memcpy(meta + 80, &headers[_i].members_index, 8);
    struct image_loader *loader = image_load_new(NULL, &header, &node_store_allocator, &error);
    ck_assert_int_eq(loader != NULL, headers[_i].why == NULL);
    if (loader == NULL)
        ck_assert_msg(strstr(error.text, headers[_i].why) != NULL, "%s", error.text);
    image_load_free(loader);
}
END_TEST

START_TEST(members_from_behind_the_snapshot_stop)
{
    struct world world = world_new(1);
    struct storage_base pos = position(&world);
    struct node_image image = who;
    struct image_saver saver;
    struct error error;
    image.members_index = pos.index + 1;
    (void)image_save_start(&saver, world.kv, world.storage, &pos, &image, &error);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("node_image");
    TCase *tests = tcase_create("node_image");

    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, what_is_loaded_is_what_was_saved, 0, 40);
    tcase_add_test(tests, an_empty_store_is_a_snapshot_too);
    tcase_add_test(tests, a_large_value_is_saved_in_slices);
    tcase_add_test(tests, a_save_that_is_stopped_leaves_nothing);
    tcase_add_loop_test(tests, content_that_cannot_be_is_refused, 0,
                        (int)(sizeof forgeries / sizeof forgeries[0]));
    tcase_add_test(tests, a_header_is_what_the_table_says);
    tcase_add_test(tests, a_cluster_that_knows_calls_keeps_unix_time);
    tcase_add_test(tests, a_cluster_with_databases_says_so_to_older_programs);
    tcase_add_test(tests, an_old_snapshot_has_its_last_change_at_its_end);
    tcase_add_test(tests, the_largest_header_fits_a_snapshot);
    tcase_add_test(tests, a_header_that_is_not_one_is_refused);
    tcase_add_loop_test(tests, a_header_is_refused_by_a_sentence, 0,
                        (int)(sizeof headers / sizeof headers[0]));
    tcase_add_test_raise_signal(tests, members_from_behind_the_snapshot_stop, SIGABRT);
    suite_add_tcase(suite, tests);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
