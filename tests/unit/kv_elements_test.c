/* Hashes and sets where chance, size and time count. What each call does is in kv_op_test.c, and
 * beside a naive twin in kv_twin_op_test.c. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/kv.h"
#include "kv/op/opened.h"
#include "kv/op/work.h"
#include "kv/store/state.h"
#include "kv/types/set.h"
#include "tests/unit/kv_counting_allocator.h"

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

static struct kv *open_kv(struct counting *counting)
{
    struct kv_allocator allocator = counting_allocator(counting);
    return kv_new(&allocator, hash_key);
}

static void close_kv(struct kv *kv, const struct counting *counting)
{
    struct kv_stats stats;
    kv_stats(kv, &stats);
    ck_assert_uint_eq(stats.memory_bytes + stats.cleared_bytes, counting->bytes);
    kv_free(kv);
    ck_assert_uint_eq(counting->blocks, 0);
}

/* -- Calls ------------------------------------------------------------------------------------- */

#define HEARD_MAX 3000

/* The texts of an answer. */
struct heard {
    uint32_t count;
    char texts[HEARD_MAX][24];
    int64_t number;
};

static void hear(void *context, const struct kv_reply *answer)
{
    struct heard *heard = (struct heard *)context;
    ck_assert_int_ne(answer->type, KV_REPLY_ERROR);
    heard->number = answer->number;
    if (answer->type != KV_REPLY_BYTES)
        return;
    ck_assert_uint_lt(heard->count, HEARD_MAX);
    (void)snprintf(heard->texts[heard->count++], sizeof(heard->texts[0]), "%.*s", (int)answer->size,
                   (const char *)answer->bytes);
}

/* `name` and `value`, if not NULL, follow the key "k". */
static void op(struct kv *kv, enum kv_opcode opcode, const char *name,
               const struct kv_argument *value, const int64_t numbers[2], uint16_t options,
               struct heard *heard)
{
    static uint8_t bytes[1 << 20];
    const struct kv_argument key = { (const uint8_t *)"k", 1 };
    const struct kv_listener listener = { hear, heard };
    struct kv_op made = { .opcode = opcode,
                          .options = options,
                          .value_max = KV_VALUE_SIZE_MAX,
                          .numbers = { numbers[0], numbers[1] },
                          .count = 1u + (name != NULL) + (value != NULL),
                          .arguments = bytes };
    made.arguments_size = kv_argument_encode(&key, bytes);
    if (name != NULL) {
        const struct kv_argument argument = { (const uint8_t *)name, (uint32_t)strlen(name) };
        made.arguments_size += kv_argument_encode(&argument, bytes + made.arguments_size);
    }
    if (value != NULL)
        made.arguments_size += kv_argument_encode(value, bytes + made.arguments_size);
    ck_assert(kv_op_is_valid(&made));
    heard->count = 0;
    kv_op_apply(kv, &made, &listener);
}

static struct heard heard;
static const int64_t no_numbers[2];

static void add_members(struct kv *kv, uint32_t first, uint32_t end)
{
    char name[24];
    for (uint32_t i = first; i < end; i++) {
        (void)snprintf(name, sizeof(name), "member %u", i);
        op(kv, KV_OP_SADD, name, NULL, no_numbers, 0, &heard);
    }
}

/* -- Chance ------------------------------------------------------------------------------------ */

static uint32_t number_of(const char *name)
{
    uint32_t i = 0;
    ck_assert_int_eq(sscanf(name, "member %u", &i), 1);
    return i;
}

/* Of a packed set and of a large one. */
START_TEST(each_member_has_the_same_chance)
{
    enum { DRAWS = 20000 };
    const uint32_t members = _i == 0 ? 10 : 100, wanted = members / 3;
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    uint32_t found[100] = { 0 }, first[100] = { 0 };
    add_members(kv, 0, members);
    for (int64_t i = 0; i < DRAWS; i++) {
        op(kv, KV_OP_SRANDMEMBER, NULL, NULL, (int64_t[]){ i, wanted }, KV_WITH_COUNT, &heard);
        ck_assert_uint_eq(heard.count, wanted);
        uint32_t seen[100] = { 0 };
        for (uint32_t n = 0; n < wanted; n++) {
            uint32_t member = number_of(heard.texts[n]);
            ck_assert_uint_eq(seen[member]++, 0);
            found[member]++;
        }
        first[number_of(heard.texts[0])]++;
    }
    for (uint32_t i = 0; i < members; i++) { /* five standard deviations */
        uint32_t expected = DRAWS * wanted / members, once = DRAWS / members;
        ck_assert_uint_gt(found[i], expected * 9 / 10);
        ck_assert_uint_lt(found[i], expected * 11 / 10);
        ck_assert_uint_gt(first[i], once * 6 / 10);
        ck_assert_uint_lt(first[i], once * 14 / 10);
    }
    close_kv(kv, &counting);
}
END_TEST

START_TEST(popping_takes_each_member_once)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    uint32_t seen[1000] = { 0 }, left = 1000;
    add_members(kv, 0, left);
    for (int64_t i = 1; left > 0; i++) {
        op(kv, KV_OP_SPOP, NULL, NULL, (int64_t[]){ i, i }, KV_WITH_COUNT, &heard);
        ck_assert_uint_eq(heard.count, i < left ? (uint32_t)i : left);
        left -= heard.count;
        for (uint32_t n = 0; n < heard.count; n++)
            ck_assert_uint_eq(seen[number_of(heard.texts[n])]++, 0);
    }
    op(kv, KV_OP_EXISTS, NULL, NULL, no_numbers, 0, &heard);
    ck_assert_int_eq(heard.number, 0);
    close_kv(kv, &counting);
}
END_TEST

/* -- Scans ------------------------------------------------------------------------------------- */

/* It grows from packed to large, and shrinks again, while it is scanned. */
START_TEST(a_scan_finds_each_member_that_stays)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    for (uint32_t round = 0; round < 20; round++) {
        uint32_t seen[30] = { 0 }, steps = 0;
        int64_t cursor = 0;
        add_members(kv, 0, 30);
        if (round % 2 == 0)
            add_members(kv, 30, 2000);
        do {
            op(kv, KV_OP_SSCAN, NULL, NULL, (int64_t[]){ cursor, 10 }, 0, &heard);
            cursor = strtoll(heard.texts[0], NULL, 10);
            for (uint32_t i = 1; i < heard.count; i++)
                if (number_of(heard.texts[i]) < 30)
                    seen[number_of(heard.texts[i])]++;
            for (uint32_t i = 0; i < 50; i++) {
                char name[24];
                (void)snprintf(name, sizeof(name), "member %u", 30 + (steps * 50 + i) % 1970);
                op(kv, round % 2 == 0 ? KV_OP_SREM : KV_OP_SADD, name, NULL, no_numbers, 0, &heard);
            }
        } while (cursor != 0 && steps++ < 1000);
        for (uint32_t i = 0; i < 30; i++)
            ck_assert_msg(seen[i] > 0, "round %u: member %u is missed", round, i);
        op(kv, KV_OP_DEL, NULL, NULL, no_numbers, 0, &heard);
    }
    close_kv(kv, &counting);
}
END_TEST

enum { BEFORE_CUT = 20000, AFTER_CUT = 600 };

/* A sorted set, whose index still has most of the members that were cut out. */
static void cut_most_members(struct kv *kv)
{
    static const char score[] = "@@@@@@@@"; /* 32.5 */
    for (uint32_t i = 0; i < BEFORE_CUT; i++) {
        char name[24];
        const struct kv_argument member = { (const uint8_t *)name, 8 };
        (void)snprintf(name, sizeof(name), "m%07u", i);
        op(kv, KV_OP_ZADD, score, &member, no_numbers, 0, &heard);
    }
    op(kv, KV_OP_ZREMRANGE, "", &(struct kv_argument){ (const uint8_t *)"", 0 },
       (int64_t[]){ 0, -AFTER_CUT - 1 }, 0, &heard);
    ck_assert_int_eq(heard.number, BEFORE_CUT - AFTER_CUT);
}

/* One scan looks at a bounded number of them, and the scans together find all that are left. */
START_TEST(a_scan_ends_early_where_many_members_were_cut_out)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    uint32_t found = 0, steps = 0;
    int64_t cursor = 0;
    cut_most_members(kv);
    do {
        op(kv, KV_OP_ZSCAN, NULL, NULL, (int64_t[]){ cursor, BEFORE_CUT }, 0, &heard);
        cursor = strtoll(heard.texts[0], NULL, 10);
        found += heard.count - 1;
    } while (cursor != 0 && steps++ < BEFORE_CUT);
    ck_assert_uint_eq(found, AFTER_CUT);
    ck_assert_uint_ge(steps, BEFORE_CUT / 2000);
    close_kv(kv, &counting);
}
END_TEST

/* -- Size -------------------------------------------------------------------------------------- */

/* What a turn does of it has a bound, however large the set is. */
START_TEST(a_large_set_is_deleted_at_once_and_freed_in_slices)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    const uint64_t empty = counting.bytes;
    struct kv_stats stats;
    add_members(kv, 0, 100000);
    const uint64_t full = counting.bytes;
    counting.calls = 0;
    op(kv, KV_OP_DEL, NULL, NULL, no_numbers, 0, &heard);
    ck_assert_int_eq(heard.number, 1);
    ck_assert_uint_lt(counting.calls, 10);
    kv_stats(kv, &stats); /* there is room for others at once */
    ck_assert_uint_lt(stats.memory_bytes - empty, (full - empty) / 4);
    uint32_t slices = 0;
    for (; kv_has_cleared(kv); slices++) {
        counting.calls = 0;
        kv_free_cleared(kv, 100);
        ck_assert_uint_le(counting.calls, 2 * 100);
    }
    ck_assert_uint_gt(slices, 10);
    ck_assert_uint_lt(counting.bytes - empty, (full - empty) / 4);
    close_kv(kv, &counting);
}
END_TEST

/* Also if it gets another name at once, and nobody writes it afterwards. */
START_TEST(what_is_cut_out_of_a_sorted_set_leaves_its_index_in_slices)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    uint32_t slices = 0;
    cut_most_members(kv);
    op(kv, KV_OP_RENAME, "other", NULL, no_numbers, 0, &heard);
    const uint64_t digest = kv_digest(kv), full = counting.bytes;
    for (; kv_has_cleared(kv); slices++)
        kv_free_cleared(kv, 100);
    ck_assert_uint_gt(slices, (BEFORE_CUT - 2 * AFTER_CUT) / 100);
    ck_assert_uint_gt(full - counting.bytes, 2 * 16 * (BEFORE_CUT - 2 * AFTER_CUT));
    ck_assert_uint_eq(kv_digest(kv), digest);
    close_kv(kv, &counting);
}
END_TEST

static void hear_error(void *context, const struct kv_reply *answer)
{
    *(int *)context = answer->type == KV_REPLY_ERROR ? (int)answer->error : -1;
}

START_TEST(a_store_with_a_large_set_is_freed_in_slices)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    add_members(kv, 0, 5000);
    int slices = 0;
    for (; kv != NULL; slices++)
        kv = kv_free_some(kv, 20);
    ck_assert_int_gt(slices, 2);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

/* The root of a set says that it has as many members as can be counted. */
START_TEST(a_full_set_takes_no_more)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    struct kv_argument key = { (const uint8_t *)"k", 1 };
    struct kv_op add = { .opcode = KV_OP_SADD, .value_max = KV_VALUE_SIZE_MAX };
    struct found found;
    struct branch root, full;
    int error;
    add_members(kv, 0, 1000);
    ck_assert(op_find(kv, &key, &found) && found.item.is_large);
    memcpy(&root, found.item.value, sizeof(root));
    full = root;
    full.count = OP_ELEMENTS_MAX + 1;
    memcpy((uint8_t *)(uintptr_t)found.item.value, &full, sizeof(full));
    kv_op_add(&add, key.bytes, key.size);
    kv_op_add(&add, (const uint8_t *)"new", 3);
    kv_op_apply(kv, &add, &(struct kv_listener){ hear_error, &error });
    ck_assert_int_eq(error, KV_FULL);
    memcpy((uint8_t *)(uintptr_t)found.item.value, &root, sizeof(root));
    kv_op_apply(kv, &add, &(struct kv_listener){ hear_error, &error });
    ck_assert_int_eq(error, -1);
    close_kv(kv, &counting);
}
END_TEST

struct copy {
    struct kv *kv;
    uint32_t parts, longest;
};

static void load(void *context, const struct kv_item *item)
{
    struct copy *copy = (struct copy *)context;
    copy->parts += item->is_part;
    copy->longest = item->value_size > copy->longest ? item->value_size : copy->longest;
    ck_assert(kv_load_item(copy->kv, item));
}

START_TEST(a_large_hash_is_saved_in_parts)
{
    static uint8_t bytes[300000];
    struct counting counting = { .fill = 0xa5 }, other = { .fill = 0x3c };
    struct kv *kv = open_kv(&counting);
    struct kv_allocator allocator = counting_allocator(&other);
    struct copy copy = { 0 };
    struct kv_image image;
    char name[24];
    for (uint32_t i = 0; i < 1000; i++) { /* one value is longer than a part */
        const struct kv_argument value = { bytes, i == 500 ? sizeof(bytes) : i };
        (void)snprintf(name, sizeof(name), "field %u", i);
        op(kv, KV_OP_HSET, name, &value, no_numbers, 0, &heard);
    }
    kv_save_start(kv, load, &copy, &image);
    copy.kv = kv_load_start(&allocator, hash_key, &image);
    op(kv, KV_OP_DEL, NULL, NULL, no_numbers, 0, &heard); /* it is saved all the same */
    while (kv_save_step(kv, 1))
        ;
    ck_assert(kv_load_end(copy.kv));
    ck_assert_uint_gt(copy.parts, 7);
    ck_assert_uint_lt(copy.longest, sizeof(bytes) + 100);
    op(copy.kv, KV_OP_HLEN, NULL, NULL, no_numbers, 0, &heard);
    ck_assert_int_eq(heard.number, 1000);
    close_kv(kv, &counting);
    close_kv(copy.kv, &other);
}
END_TEST

/* -- Images that are not to be trusted --------------------------------------------------------- */

/* H: the head of a sorted set with three members; a, b, c: a part with one, in this order; x: one of
 * another version; s: a string; 2: a part with two. */
static const struct {
    const char *items;
    bool is_whole;
} images[] = {
    { "Habc", true },  { "Ha2", true },    { "Hasbc", true }, { "sHabc", true }, { "aHabc", false },
    { "Hab", false },  { "Habca", false }, { "Haab", false }, { "Haxc", false }, { "HHabc", false },
    { "Ha22", false }, { "Hzbc", false },  { "Hacb", false },
};

START_TEST(parts_belong_to_the_collection_before_them)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv_allocator allocator = counting_allocator(&counting);
    static const uint8_t count[] = { 3, 0, 0, 0 };
    const struct kv_image image = { .last_version = 9, .keys = 3 };
    struct kv *kv = kv_load_start(&allocator, hash_key, &image);
    bool is_whole = true;
    for (const char *at = images[_i].items; *at != '\0'; at++) {
        const uint8_t member[] = { 1, (uint8_t)*at, 8, 0, 0, 0, 0, 0, 0, 0, 128 };
        const uint8_t two[] = { 1, 'b', 8, 0, 0, 0, 0, 0, 0, 0, 128,
                                1, 'c', 8, 0, 0, 0, 0, 0, 0, 0, 128 };
        const uint8_t broken[] = { 19, 'z', 8, 0, 0, 0, 0, 0, 0, 0, 128 };
        struct kv_item item = {
            .is_part = true, .version = 7, .value = member, .value_size = sizeof(member)
        };
        if (*at == 'H')
            item = (struct kv_item){ .is_large = true,
                                     .type = KV_TYPE_ZSET,
                                     .key = count,
                                     .key_size = 1,
                                     .value = count,
                                     .value_size = 4,
                                     .version = 7 };
        else if (*at == 's')
            item = (struct kv_item){ .key = two, .key_size = 1, .version = 8, .value = two };
        else if (*at == '2')
            item.value = two, item.value_size = sizeof(two);
        else if (*at == 'z')
            item.value = broken;
        item.version -= *at == 'x';
        is_whole = is_whole && kv_load_item(kv, &item);
    }
    while (kv_load_rest(kv) > 0)
        ;
    is_whole = is_whole && kv->store->incoming == NULL;
    ck_assert_msg(is_whole == images[_i].is_whole, "%s", images[_i].items);
    (void)kv_load_end(kv); /* the digest is none */
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

static void hear_too_long(void *context, const struct kv_reply *answer)
{
    *(bool *)context = answer->type == KV_REPLY_ERROR && answer->error == KV_TOO_LONG;
}

/* A sum has more digits than its call had bytes. */
START_TEST(no_sum_makes_a_field_too_long_for_a_snapshot)
{
    enum { DIGITS = 61, MARKS = 6 };
    const uint32_t longest = KV_VALUE_SIZE_MAX - DIGITS - MARKS;
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    uint8_t *field = (uint8_t *)calloc(1, KV_VALUE_SIZE_MAX);
    uint8_t *bytes = (uint8_t *)malloc(KV_VALUE_SIZE_MAX + 100);
    for (uint32_t more = 0; more < 2; more++) {
        const struct kv_argument arguments[] = { { (const uint8_t *)"k", 1 },
                                                 { field, longest + more },
                                                 { (const uint8_t *)"1e60", 4 } };
        struct kv_op made = { .opcode = KV_OP_HINCRBYFLOAT,
                              .value_max = KV_VALUE_SIZE_MAX,
                              .count = 3,
                              .arguments = bytes };
        for (int i = 0; i < 3; i++)
            made.arguments_size += kv_argument_encode(&arguments[i], bytes + made.arguments_size);
        ck_assert_uint_le(kv_op_size(&made), KV_VALUE_SIZE_MAX);
        bool is_too_long = false;
        kv_op_apply(kv, &made, &(struct kv_listener){ hear_too_long, &is_too_long });
        ck_assert_int_eq(is_too_long, more == 1);
    }
    free(field);
    free(bytes);
    close_kv(kv, &counting);
}
END_TEST

/* Logs and snapshots outlive the program that wrote them. So these digests never change, and with
 * them: when a collection is packed, in which order, how it is hashed, and what a pop takes. */
static const struct {
    enum kv_opcode opcode;
    uint32_t elements;
    int64_t popped;
    uint64_t digest;
} pinned[] = {
    { KV_OP_SADD, 30, 10, UINT64_C(0x6258bf663299d87e) },  /* packed */
    { KV_OP_SADD, 100, 10, UINT64_C(0xbaddc4598e74e018) }, /* large */
    { KV_OP_SADD, 100, 75, UINT64_C(0xda7507cf8864e0d3) }, /* packed again */
    { KV_OP_HSET, 30, 0, UINT64_C(0x0d38f3e3aa00f066) },
    { KV_OP_HSET, 100, 0, UINT64_C(0x1c002968a2937112) },
};

START_TEST(a_log_means_the_same_for_ever)
{
    const struct kv_argument value = { (const uint8_t *)"value", 5 };
    const bool is_set = pinned[_i].opcode == KV_OP_SADD;
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    char name[24];
    for (uint32_t i = 0; i < pinned[_i].elements; i++) {
        (void)snprintf(name, sizeof(name), "member %u", i);
        op(kv, pinned[_i].opcode, name, is_set ? NULL : &value, no_numbers, 0, &heard);
    }
    if (is_set)
        op(kv, KV_OP_SPOP, NULL, NULL, (int64_t[]){ 7, pinned[_i].popped }, KV_WITH_COUNT, &heard);
    ck_assert_msg(kv_digest(kv) == pinned[_i].digest, "%016" PRIx64, kv_digest(kv));
    close_kv(kv, &counting);
}
END_TEST

/* Few bytes can ask for much work: here, a million look-ups. */
START_TEST(sets_to_look_into_cost_work)
{
    enum { MEMBERS = 1000, OTHERS = 1000 };
    static uint8_t bytes[8 * (OTHERS + 1)];
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    struct kv_op made = {
        .opcode = KV_OP_SCOMBINE, .numbers = { SETS_DIFF }, .count = 1 + OTHERS, .arguments = bytes
    };
    struct kv_cost cost;
    add_members(kv, 0, MEMBERS);
    for (uint32_t i = 0; i <= OTHERS; i++)
        made.arguments_size +=
            kv_argument_encode(&(struct kv_argument){ (const uint8_t *)(i == 0 ? "k" : "none"), 1 },
                               bytes + made.arguments_size);
    kv_op_cost(kv, &made, NULL, &cost);
    ck_assert_uint_gt(cost.work, UINT64_C(32) * MEMBERS * OTHERS);
    close_kv(kv, &counting);
}
END_TEST

/* The linker has the store call this in the place of collection_get(). */
bool __real_collection_get(const struct collection *collection, const struct kv_argument *name,
                           struct element *element);
bool __wrap_collection_get(const struct collection *collection, const struct kv_argument *name,
                           struct element *element);
static uint64_t looks;
bool __wrap_collection_get(const struct collection *collection, const struct kv_argument *name,
                           struct element *element)
{
    looks++;
    return __real_collection_get(collection, name, element);
}

static void ignore(void *context, const struct kv_reply *answer)
{
    (void)context;
    ck_assert_int_ne(answer->type, KV_REPLY_ERROR);
}

static void add_argument(struct kv_op *made, const void *argument, uint32_t size)
{
    made->arguments_size +=
        kv_argument_encode(&(struct kv_argument){ (const uint8_t *)argument, size },
                           (uint8_t *)(uintptr_t)made->arguments + made->arguments_size);
    made->count++;
}

/* Members that others have too. */
static void add_scored(struct kv *kv, const char *key, uint32_t count)
{
    static uint8_t bytes[32768];
    struct kv_op made = { .opcode = KV_OP_ZADD,
                          .value_max = KV_VALUE_SIZE_MAX,
                          .arguments = bytes };
    add_argument(&made, key, 1);
    for (uint32_t i = 0; i <= count; i++) {
        const double score = i;
        char name[24];
        add_argument(&made, &score, sizeof(score));
        add_argument(&made, name, (uint32_t)snprintf(name, sizeof(name), "member %u", i));
    }
    kv_op_apply(kv, &made, NULL);
}

/* Enough for several buckets (kv/collection/builder.h). */
START_TEST(a_loaded_sorted_set_finds_each_member)
{
    enum { MEMBERS = 1200 };
    struct counting counting = { .fill = 0xa5 }, other = { .fill = 0x3c };
    struct kv *kv = open_kv(&counting);
    struct kv_allocator allocator = counting_allocator(&other);
    struct copy copy = { 0 };
    struct kv_image image;
    char name[24];
    add_scored(kv, "k", MEMBERS);
    kv_save_start(kv, load, &copy, &image);
    copy.kv = kv_load_start(&allocator, hash_key, &image);
    while (kv_save_step(kv, 1))
        ;
    ck_assert(kv_load_end(copy.kv));
    for (uint32_t i = 0; i <= MEMBERS; i++) {
        (void)snprintf(name, sizeof(name), "member %u", i);
        op(copy.kv, KV_OP_ZREM, name, NULL, no_numbers, 0, &heard);
        ck_assert_int_eq(heard.number, 1);
    }
    close_kv(kv, &counting);
    close_kv(copy.kv, &other);
}
END_TEST

/* Up to 8 sorted sets of up to 500 members are combined in each way. */
START_TEST(no_combination_looks_up_more_than_it_costs)
{
    static const enum kv_opcode opcodes[] = { KV_OP_ZCOMBINE, KV_OP_ZSTORE, KV_OP_ZINTERCARD };
    const struct kv_listener listener = { ignore, NULL };
    const double one = 1;
    const struct kv_argument score = { (const uint8_t *)&one, sizeof(one) };
    struct counting counting = { .fill = 0xa5 };
    struct kv *kv = open_kv(&counting);
    uint32_t random = (uint32_t)_i;
    for (uint32_t round = 0; round < 50; round++) {
        const enum kv_opcode opcode = opcodes[round % 3];
        const bool has_weights = opcode != KV_OP_ZINTERCARD;
        uint8_t bytes[500];
        struct kv_op made = { .opcode = opcode,
                              .numbers = { has_weights ? round / 3 % 3 : 0 },
                              .arguments = bytes };
        struct kv_cost cost;
        if (opcode == KV_OP_ZSTORE)
            add_argument(&made, "to", 2), add_argument(&made, "", 0);
        for (uint32_t i = 0; i < 2 + round % 7; i++) {
            random = random * 1664525u + 1013904223u;
            const char key[] = { (char)('a' + i), '\0' };
            add_scored(kv, key, random >> 24 << random % 2);
            add_argument(&made, key, 1);
            if (has_weights)
                add_argument(&made, score.bytes, score.size);
        }
        ck_assert(kv_op_is_valid(&made));
        kv_op_cost(kv, &made, NULL, &cost);
        looks = 0;
        if (kv_op_is_write(&made))
            kv_op_apply(kv, &made, &listener);
        else
            kv_ask(kv, &made, 0, &listener);
        ck_assert_msg(looks * WORK_LOOK <= cost.work, "round %u: %" PRIu64 " of %" PRIu64, round,
                      looks * WORK_LOOK, cost.work);
    }
    close_kv(kv, &counting);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("elements");
    tcase_set_timeout(tc, 60);
    tcase_add_loop_test(tc, each_member_has_the_same_chance, 0, 2);
    tcase_add_test(tc, popping_takes_each_member_once);
    tcase_add_test(tc, a_scan_finds_each_member_that_stays);
    tcase_add_test(tc, a_scan_ends_early_where_many_members_were_cut_out);
    tcase_add_test(tc, a_large_set_is_deleted_at_once_and_freed_in_slices);
    tcase_add_test(tc, what_is_cut_out_of_a_sorted_set_leaves_its_index_in_slices);
    tcase_add_test(tc, a_store_with_a_large_set_is_freed_in_slices);
    tcase_add_test(tc, a_full_set_takes_no_more);
    tcase_add_test(tc, a_large_hash_is_saved_in_parts);
    tcase_add_test(tc, sets_to_look_into_cost_work);
    tcase_add_test(tc, a_loaded_sorted_set_finds_each_member);
    tcase_add_loop_test(tc, no_combination_looks_up_more_than_it_costs, 0, 4);
    tcase_add_test(tc, no_sum_makes_a_field_too_long_for_a_snapshot);
    tcase_add_loop_test(tc, a_log_means_the_same_for_ever, 0,
                        (int)(sizeof(pinned) / sizeof(pinned[0])));
    tcase_add_loop_test(tc, parts_belong_to_the_collection_before_them, 0,
                        (int)(sizeof(images) / sizeof(images[0])));

    Suite *suite = suite_create("kv_elements");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
