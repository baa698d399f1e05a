/* Collections beside a naive twin: an array. Each world has the same collection twice, with large
 * pages and with pages of 64 bytes, so that 300 elements make four levels. Both must equal the
 * twin, and each other in all that is state: how a tree is cut into pages shows nowhere. */
#include "kv/collection/collection.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/forked.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/slow.h"

/* -- Texts ------------------------------------------------------------------------------------- */

/* A text is named by a number. Some are longer than a page, one is empty. */
#define TEXT_MAX 1100
struct text {
    uint8_t bytes[TEXT_MAX];
};

static uint32_t size_of(uint32_t number)
{
    static const uint32_t sizes[] = { 4, 5, 8, 9, 16, 17, 100, 127, 128, 239, 240, 1003, 1005 };
    if (number == 3)
        return 0;
    return number % 8 != 7 ? 4 + number % 5 : sizes[number / 8 % 13];
}

static struct kv_argument text_of(uint32_t number, struct text *text)
{
    uint32_t size = size_of(number);
    memset(text->bytes, 'x', size);
    memcpy(text->bytes, &number, sizeof(number));
    return (struct kv_argument){ text->bytes, size };
}

static uint32_t number_of(const struct kv_argument *bytes)
{
    struct text text;
    uint32_t number = 3;
    if (bytes->size > 0)
        memcpy(&number, bytes->bytes, sizeof(number));
    struct kv_argument expected = text_of(number, &text);
    if (expected.size != bytes->size || memcmp(text.bytes, bytes->bytes, bytes->size) != 0)
        ck_abort_msg("%u is not itself", number);
    return number;
}

/* -- The twin ---------------------------------------------------------------------------------- */

#define NAMES 1500
#define TWIN_MAX 3000

struct naive {
    uint32_t name, value;
    double score;
};

struct twin {
    enum kv_type type;
    bool is_large;
    uint32_t count;
    struct naive list[TWIN_MAX]; /* in the order of the collection */
};

static uint64_t hashes[NAMES]; /* of the names */

static bool has_values(enum kv_type type)
{
    return type == KV_TYPE_HASH || type == KV_TYPE_STREAM;
}

/* Whether small ones have the order of large ones. */
static bool is_ordered(enum kv_type type)
{
    return type == KV_TYPE_ZSET || type == KV_TYPE_STREAM;
}

static uint32_t packed_size(uint32_t text)
{
    uint32_t size = size_of(text);
    return size + (size < 240 ? 1 : 5);
}

static uint32_t twin_bytes(const struct twin *twin)
{
    uint32_t bytes = 0;
    for (uint32_t i = 0; i < twin->count; i++) {
        bytes += packed_size(twin->list[i].name);
        if (has_values(twin->type))
            bytes += packed_size(twin->list[i].value);
        if (twin->type == KV_TYPE_ZSET)
            bytes += 9;
    }
    return bytes;
}

static void twin_cut(struct twin *twin, uint32_t from, uint32_t count)
{
    twin->count -= count;
    memmove(&twin->list[from], &twin->list[from + count],
            (twin->count - from) * sizeof(struct naive));
}

static void twin_insert(struct twin *twin, uint32_t place, const struct naive *element)
{
    memmove(&twin->list[place + 1], &twin->list[place],
            (twin->count - place) * sizeof(struct naive));
    twin->list[place] = *element;
    twin->count++;
}

static uint32_t twin_find(const struct twin *twin, uint32_t name)
{
    uint32_t i = 0;
    while (i < twin->count && twin->list[i].name != name)
        i++;
    return i;
}

static bool is_before(const struct twin *twin, const struct naive *a, const struct naive *b)
{
    if (!is_ordered(twin->type))
        return hashes[a->name] < hashes[b->name];
    if (a->score != b->score)
        return a->score < b->score;
    if (size_of(a->name) == 0 || size_of(b->name) == 0)
        return size_of(a->name) == 0 && size_of(b->name) != 0;
    return memcmp(&a->name, &b->name, sizeof(a->name)) < 0; /* the first bytes of their texts */
}

static uint32_t twin_before(const struct twin *twin, const struct naive *element)
{
    uint32_t i = 0;
    while (i < twin->count && is_before(twin, &twin->list[i], element))
        i++;
    return i;
}

/* Small sets and hashes keep the order in which elements came. */
static void twin_put(struct twin *twin, const struct naive *element)
{
    uint32_t i = twin_find(twin, element->name);
    if (i < twin->count && twin->type != KV_TYPE_ZSET) {
        twin->list[i] = *element;
        return;
    }
    if (i < twin->count)
        twin_cut(twin, i, 1);
    bool is_sorted = twin->is_large || is_ordered(twin->type);
    twin_insert(twin, is_sorted ? twin_before(twin, element) : twin->count, element);
}

static void twin_finish(struct twin *twin)
{
    uint32_t bytes = twin_bytes(twin);
    if (twin->is_large) {
        twin->is_large = bytes >= COLLECTION_PACKED_MIN;
        return;
    }
    twin->is_large = bytes > COLLECTION_PACKED_MAX;
    if (twin->is_large && twin->type != KV_TYPE_LIST) {
        static struct twin old;
        old = *twin;
        twin->count = 0;
        for (uint32_t i = 0; i < old.count; i++)
            twin_insert(twin, twin_before(twin, &old.list[i]), &old.list[i]);
    }
}

/* -- A collection and its pages ---------------------------------------------------------------- */

struct item {
    struct collection_value value;
    uint8_t bytes[COLLECTION_PACKED_MAX];
};

struct side {
    struct counting counting;
    struct pages pages;
    struct item item;
    struct collection open;
};

static void write_item(struct item *item, const struct collection_value *value)
{
    item->value = *value;
    if (value->size > 0)
        memcpy(item->bytes, value->bytes, value->size);
    item->value.bytes = item->bytes;
}

static bool is_same(enum kv_type type, const struct element *element, const struct naive *naive)
{
    return number_of(&element->name) == naive->name &&
           (!has_values(type) || number_of(&element->value) == naive->value) &&
           element->score == naive->score;
}

static void check_item(struct side *side, const struct item *item, const struct twin *twin)
{
    static struct collection open;
    static struct walk walk;
    struct element element;

    ck_assert_int_eq(item->value.is_large, twin->is_large);
    collection_open(&open, &side->pages, &item->value);
    ck_assert_uint_eq(collection_count(&open), twin->count);
    ck_assert_uint_eq(collection_bytes(&open), twin_bytes(twin));
    for (uint32_t i = 0; i < twin->count; i++)
        if (packed_size(twin->list[i].name) > collection_longest(&open))
            ck_abort_msg("element %u is longer than the longest", i);
    for (int backwards = 0; backwards < 2; backwards++) {
        uint32_t i = 0;
        collection_walk(&walk, &open, 0, twin->count, backwards == 1);
        for (; collection_next(&walk, &element); i++)
            if (!is_same(twin->type, &element,
                         &twin->list[backwards == 1 ? twin->count - 1 - i : i]))
                ck_abort_msg("element %u of %u", i, twin->count);
        ck_assert_uint_eq(i, twin->count);
    }
}

/* -- Worlds ------------------------------------------------------------------------------------ */

#define MOMENTS 3

struct world {
    uint32_t random, names;
    struct side sides[2];
    struct twin twin;
    struct moment {
        bool is_held;
        struct twin twin;
        struct item items[2];
    } moments[MOMENTS];
};

static uint32_t any(struct world *world, uint32_t below)
{
    world->random = world->random * 1664525u + 1013904223u;
    return (uint32_t)((uint64_t)world->random * below >> 32);
}

static void start(struct world *world, enum kv_type type, uint32_t seed)
{
    static const uint8_t hash_key[KV_HASH_KEY_SIZE] = { 1, 2, 3 };
    memset(world, 0, sizeof(*world));
    world->twin.type = type;
    world->random = seed;
    world->names = seed % 3 == 0 ? 60 : NAMES;
    for (int i = 0; i < 2; i++) {
        struct side *side = &world->sides[i];
        side->counting.fill = i == 0 ? 0xa5 : 0x3c;
        const struct kv_allocator allocator = counting_allocator(&side->counting);
        pages_init(&side->pages, &allocator, hash_key);
        side->item.value.type = type;
        side->item.value.bytes = side->item.bytes;
    }
    world->sides[1].pages.size_max = 64;
    for (uint32_t i = 0; i < NAMES; i++) {
        struct text text;
        struct kv_argument name = text_of(i, &text);
        hashes[i] = siphash_bytes(&world->sides[0].pages.hash, name.bytes, name.size);
    }
}

/* Writes the value back, and compares it with that of the other side. */
static void close_side(struct world *world, int i)
{
    struct side *side = &world->sides[i];
    const struct item *a = &world->sides[0].item, *b = &side->item;
    const struct collection_value value = collection_value(&side->open);
    write_item(&side->item, &value);
    ck_assert_int_eq(a->value.is_large, b->value.is_large);
    if (a->value.is_large) {
        ck_assert_uint_eq(collection_hash(&world->sides[0].pages, &a->value),
                          collection_hash(&side->pages, &b->value));
    } else {
        ck_assert_uint_eq(a->value.size, b->value.size);
        ck_assert(memcmp(a->bytes, b->bytes, a->value.size) == 0);
    }
}

/* -- Changes ----------------------------------------------------------------------------------- */

enum kind { PUT, REMOVE, CUT, SET, KINDS };

struct change {
    enum kind kind;
    uint32_t place, count;
    struct naive naive;
};

static struct change any_change(struct world *world, bool grows)
{
    const struct twin *twin = &world->twin;
    struct change change = {
        .kind = any(world, 10) < (grows ? 8 : 3) ? PUT : REMOVE + any(world, 3),
        .place = any(world, twin->count + 1),
        .naive.name = any(world, world->names),
    };
    if (any(world, 3) == 0) /* the ends are special in lists */
        change.place = any(world, 2) * twin->count;
    change.count = any(world, any(world, grows ? 200 : 20) == 0 ? twin->count + 1 : 5);
    if (change.count > twin->count - change.place)
        change.count = twin->count - change.place;
    if (has_values(twin->type))
        change.naive.value = any(world, TWIN_MAX);
    if (twin->type == KV_TYPE_ZSET)
        change.naive.score = (double)any(world, 20) - 10;
    if (change.kind == SET && (twin->type != KV_TYPE_LIST || change.place == twin->count))
        change.kind = PUT;
    if (change.kind == REMOVE && twin->type == KV_TYPE_LIST)
        change.kind = CUT;
    return change;
}

static void change_twin(struct twin *twin, const struct change *change)
{
    uint32_t found = twin_find(twin, change->naive.name);
    if (change->kind == CUT)
        twin_cut(twin, change->place, change->count);
    else if (change->kind == SET)
        twin->list[change->place] = change->naive;
    else if (change->kind == REMOVE)
        twin_cut(twin, found, found < twin->count);
    else if (twin->type == KV_TYPE_LIST)
        twin_insert(twin, change->place, &change->naive);
    else
        twin_put(twin, &change->naive);
    twin_finish(twin);
}

/* `is_there`: the twin has an element of this name. */
static void change_side(struct side *side, const struct change *change, bool is_there)
{
    struct text texts[2];
    struct collection *open = &side->open;
    const struct element element = {
        .name = text_of(change->naive.name, &texts[0]),
        .value = text_of(change->naive.value, &texts[1]),
        .score = change->naive.score,
    };
    collection_open(open, &side->pages, &side->item.value);
    if (change->kind == CUT)
        collection_cut(open, change->place, change->count);
    else if (change->kind == SET)
        collection_set(open, change->place, &element.name);
    else if (change->kind == REMOVE)
        ck_assert_int_eq(collection_remove(open, &element.name), is_there);
    else if (open->type == KV_TYPE_LIST)
        collection_insert(open, change->place, &element.name);
    else
        ck_assert_int_eq(collection_put(open, &element), !is_there);
    if (side->counting.fill == 0xa5 && change->naive.name % 16 == 0) /* as a node likes */
        collection_sweep(open, 50);
}

static void change_both(struct world *world, const struct change *change)
{
    bool is_there = twin_find(&world->twin, change->naive.name) < world->twin.count;
    change_twin(&world->twin, change);
    for (int i = 0; i < 2; i++) {
        change_side(&world->sides[i], change, is_there);
        close_side(world, i);
    }
}

/* -- Moments ----------------------------------------------------------------------------------- */

static void check_by_name(struct side *side, const struct collection_value *value,
                          const struct twin *twin)
{
    collection_open(&side->open, &side->pages, value);
    for (uint32_t i = 0; i < twin->count && twin->type != KV_TYPE_LIST; i++) {
        struct text text;
        struct element element;
        const struct kv_argument name = text_of(twin->list[i].name, &text);
        ck_assert(collection_get(&side->open, &name, &element));
        ck_assert(is_same(twin->type, &element, &twin->list[i]));
    }
}

static void end_moment(struct world *world, struct moment *moment)
{
    for (int i = 0; i < 2 && moment->is_held; i++) {
        check_item(&world->sides[i], &moment->items[i], &moment->twin);
        check_by_name(&world->sides[i], &moment->items[i].value, &moment->twin);
        collection_drop(&world->sides[i].pages, &moment->items[i].value);
    }
    moment->is_held = false;
}

static void hold_moment(struct world *world, struct moment *moment)
{
    moment->is_held = true;
    moment->twin = world->twin;
    for (int i = 0; i < 2; i++) {
        write_item(&moment->items[i], &world->sides[i].item.value);
        collection_hold(&world->sides[i].pages, &moment->items[i].value);
    }
}

/* -- Questions --------------------------------------------------------------------------------- */

static void check_names(struct world *world, struct side *side)
{
    const struct twin *twin = &world->twin;
    collection_open(&side->open, &side->pages, &side->item.value);
    for (int i = 0; i < 20 && twin->type != KV_TYPE_LIST; i++) {
        struct text text;
        struct element element;
        uint32_t name = any(world, world->names), place = twin_find(twin, name);
        const struct kv_argument bytes = text_of(name, &text);
        bool is_there = collection_get(&side->open, &bytes, &element);
        ck_assert_int_eq(is_there, place < twin->count);
        if (is_there)
            ck_assert(is_same(twin->type, &element, &twin->list[place]));
        if (is_there && is_ordered(twin->type)) {
            const struct bound member = { element.score, &bytes, any(world, 2) == 1 };
            ck_assert_uint_eq(collection_before(&side->open, &member), place + member.is_after);
        }
    }
    for (int i = 0; i < 5 && twin->count > 0; i++) {
        struct element element;
        uint32_t place = any(world, twin->count);
        collection_at(&side->open, place, &element);
        ck_assert(is_same(twin->type, &element, &twin->list[place]));
    }
}

static void check_scores(struct world *world, struct side *side)
{
    for (int score = -11; score <= 11 && world->twin.type == KV_TYPE_ZSET; score++) {
        uint32_t lower = 0, equal = 0;
        for (uint32_t i = 0; i < world->twin.count; i++) {
            lower += world->twin.list[i].score < score;
            equal += world->twin.list[i].score == score;
        }
        const struct bound before = { score, NULL, false }, after = { score, NULL, true };
        ck_assert_uint_eq(collection_before(&side->open, &before), lower);
        ck_assert_uint_eq(collection_before(&side->open, &after), lower + equal);
    }
}

struct visited {
    enum kv_type type;
    uint32_t count;
    uint8_t times[NAMES];
};

static void visit(void *context, const struct element *element)
{
    struct visited *visited = (struct visited *)context;
    visited->times[number_of(&element->name)]++;
    visited->count++;
}

static void check_scan(struct world *world, struct side *side)
{
    struct visited visited = { .count = 0 };
    uint32_t cursor = 0, each = 1 + any(world, 30);
    if (world->twin.type == KV_TYPE_LIST || world->twin.type == KV_TYPE_STREAM)
        return;
    do {
        uint32_t before = visited.count;
        cursor = collection_scan(&side->open, cursor, each, visit, &visited);
        if (cursor != 0 && world->twin.type != KV_TYPE_ZSET)
            ck_assert_uint_ge(visited.count, before + each);
    } while (cursor != 0);
    ck_assert_uint_eq(visited.count, world->twin.count);
    collection_each(&side->open, visit, &visited);
    ck_assert_uint_eq(visited.count, 2 * world->twin.count);
    for (uint32_t i = 0; i < world->twin.count; i++)
        ck_assert_uint_eq(visited.times[world->twin.list[i].name], 2);
}

/* -- Tests ------------------------------------------------------------------------------------- */

#define SEEDS 6
#define STEPS 3000

static void end(struct world *world)
{
    for (int i = 0; i < MOMENTS; i++)
        end_moment(world, &world->moments[i]);
    for (int i = 0; i < 2; i++) {
        struct side *side = &world->sides[i];
        collection_drop(&side->pages, &side->item.value);
        while (pages_give_back(&side->pages, 100))
            ;
        ck_assert_uint_eq(side->pages.shared, 0);
        for (int class = 0; class < SLAB_CLASSES; class ++)
            ck_assert_uint_eq(side->pages.slab.classes[class].chunk, 0);
        (void)pages_release(&side->pages, UINT32_MAX);
        ck_assert_uint_eq(side->counting.blocks, 0);
    }
}

static void run(enum kv_type type, uint32_t seed)
{
    static struct world world;
    start(&world, type, seed);
    for (uint32_t step = 0; step < STEPS; step++) {
        const struct change change = any_change(&world, step / 1000 % 2 == 0);
        change_both(&world, &change);
        struct moment *moment = &world.moments[any(&world, MOMENTS)];
        if (any(&world, 100) == 0) {
            end_moment(&world, moment);
            hold_moment(&world, moment);
        }
        for (int i = 0; i < 2 && step % 50 == 0; i++) {
            check_item(&world.sides[i], &world.sides[i].item, &world.twin);
            check_names(&world, &world.sides[i]);
            check_scores(&world, &world.sides[i]);
            check_scan(&world, &world.sides[i]);
            (void)pages_give_back(&world.sides[i].pages, any(&world, 200));
        }
    }
    end(&world);
}

START_TEST(collections_are_what_their_twins_are)
{
    if ((unsigned)_i % test_stride() == 0)
        run((enum kv_type)(1 + _i % 5), (uint32_t)_i / 5);
}
END_TEST

/* Lists of every length are held while all but their last few elements are cut out.
 * At some lengths the last page on a level has a single one below it. */
START_TEST(what_is_held_survives_a_cut)
{
    static struct world world;
    static struct twin whole;
    start(&world, KV_TYPE_LIST, 1);
    for (uint32_t count = 0; count < 600; count++) {
        const struct change added = { PUT, .place = count, .naive.name = count };
        const struct change cut = { CUT, .count = count - count % 8 };
        change_both(&world, &added);
        hold_moment(&world, &world.moments[0]);
        whole = world.twin;
        change_both(&world, &cut);
        for (int i = 0; i < 2; i++) {
            check_item(&world.sides[i], &world.sides[i].item, &world.twin);
            collection_drop(&world.sides[i].pages, &world.sides[i].item.value);
            world.sides[i].item = world.moments[0].items[i];
            world.sides[i].item.value.bytes = world.sides[i].item.bytes;
            collection_hold(&world.sides[i].pages, &world.sides[i].item.value);
        }
        world.twin = whole;
        end_moment(&world, &world.moments[0]);
    }
    end(&world);
}
END_TEST

START_TEST(what_is_written_as_it_was_copies_no_page)
{
    static struct world world;
    start(&world, KV_TYPE_HASH, 1);
    for (uint32_t name = 0; name < 300; name++)
        change_both(&world, &(struct change){ PUT, .naive = { .name = name, .value = name } });
    hold_moment(&world, &world.moments[0]);
    const uint64_t shared = world.sides[0].pages.shared;
    for (uint32_t name = 0; name < 300; name++)
        change_both(&world, &(struct change){ PUT, .naive = { .name = name, .value = name } });
    ck_assert_uint_eq(world.sides[0].pages.shared, shared);
    change_both(&world, &(struct change){ PUT, .naive = { .name = 7, .value = 8 } });
    ck_assert_uint_ne(world.sides[0].pages.shared, shared);
    end(&world);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("collections");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, what_is_held_survives_a_cut);
    tcase_add_test(tc, what_is_written_as_it_was_copies_no_page);
    tcase_add_loop_test(tc, collections_are_what_their_twins_are, 0, 5 * SEEDS);

    Suite *suite = suite_create("kv_collection");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
