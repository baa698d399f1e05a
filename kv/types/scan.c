/* Ops that look for keys: SCAN, KEYS and RANDOMKEY.
 *
 * All keys lie on one line: ordered by slot, and in each slot along the line of kv/store/table.h, where a
 * key never moves. A cursor is a point on it: 14 bits for the slot, and the upper 38 bits of the
 * point in the slot. A scan stops between buckets. A table has less than 2^32 buckets, so each
 * begins at a point whose lower 26 bits are 0. So a cursor stays valid when tables grow or shrink,
 * and on every node of the cluster.
 *
 * An array starts with its length. So the keys are walked twice: to count those that match, and to
 * reply with them. */
#include "kv/types/scan.h"

#include <assert.h>

#include "kv/base/glob.h"
#include "kv/op/cost.h"

#define STEP_SLOTS 512 /* so many empty slots count as one step of long work */
#define POINT_BITS 38
_Static_assert((uint64_t)KV_SLOTS << POINT_BITS == KV_CURSOR_MAX + 1,
               "slot and point fill a cursor");

/* -- The line of all keys ---------------------------------------------------------------------- */

struct key_walk {
    const struct kv *kv;
    uint32_t slot; /* KV_SLOTS once the scan is complete */
    uint64_t point;
    uint32_t steps;
};

static struct key_walk walk_from(const struct kv *kv, uint64_t cursor)
{
    return (struct key_walk){
        .kv = kv,
        .slot = cursor <= KV_CURSOR_MAX ? (uint32_t)(cursor >> POINT_BITS) : KV_SLOTS,
        .point = cursor << (64 - POINT_BITS),
    };
}

static uint64_t cursor_of(const struct key_walk *walk)
{
    if (walk->slot == KV_SLOTS)
        return 0;
    assert(walk->point << POINT_BITS == 0);
    return (uint64_t)walk->slot << POINT_BITS | walk->point >> (64 - POINT_BITS);
}

/* Moves on to the next slot that has keys. Returns false if there is none. */
static bool skip_empty(struct key_walk *walk)
{
    if (walk->kv->keys == 0)
        walk->slot = KV_SLOTS;
    while (walk->slot < KV_SLOTS && walk->kv->slots[walk->slot].table.keys == 0) {
        walk->slot++;
        walk->point = 0;
        if (walk->slot % STEP_SLOTS == 0)
            kv_step(walk->kv, 0);
    }
    return walk->slot < KV_SLOTS;
}

/* Visits the next bucket. Returns false if there is none. */
static bool step(struct key_walk *walk, table_visit *visit, void *context)
{
    if (!skip_empty(walk))
        return false;
    if (walk->steps++ % KV_PREFETCH_MAX == 0)
        kv_prefetch_line(walk->kv, walk->slot, walk->point);
    kv_step(walk->kv, 0);
    const struct table *table = &walk->kv->slots[walk->slot].table;
    walk->point = table_scan(table, &walk->kv->items, walk->point, visit, context);
    walk->slot += walk->point == 0;
    return true;
}

/* -- SCAN and KEYS ----------------------------------------------------------------------------- */

bool op_may_show(const struct kv_op *op, const uint8_t *key, uint32_t key_size, uint64_t *steps)
{
    struct kv_argument pattern;
    size_t offset = 0;

    if (op->count < 2)
        return true;
    (void)kv_op_next(op, &offset, &pattern);
    while (kv_op_next(op, &offset, &pattern)) {
        struct glob glob = { pattern.bytes, pattern.size, *steps };
        const bool is_match = glob_matches(&glob, key, key_size);
        *steps = glob.steps;
        if (is_match)
            return true;
    }
    return false;
}

/* The work of a search, which visits each key and runs each pattern twice. */
static uint64_t work_to_search(uint64_t keys, uint64_t steps)
{
    return keys * (WORK_LOOK / 2) + steps * WORK_BYTE;
}

void op_count_search(const struct kv *kv, const struct op_context *ctx, uint64_t visited,
                     uint64_t steps)
{
    kv_step(kv, 2 * steps);
    work_count(kv, ctx, work_to_search(visited, steps));
}

struct search {
    const struct op_context *ctx;
    const struct kv *kv;
    struct glob glob;
    bool has_pattern;
    uint64_t visited, matched, replied;
    uint64_t bytes; /* size of the keys that matched */
};

static bool matches(struct search *search, const struct kv_item *item)
{
    const struct kv_op *op = search->ctx->op;
    const uint64_t steps = search->glob.steps;

    if ((item->expires_ms != 0 && item->expires_ms <= search->kv->store->clock_ms) ||
        !op_scans_type(op, item->type))
        return false;
    const bool is_match =
        (!search->has_pattern || glob_matches(&search->glob, item->key, item->key_size)) &&
        op_may_show(op, item->key, item->key_size, &search->glob.steps);
    kv_step(search->kv, item->key_size + steps - search->glob.steps);
    return is_match;
}

static void count_match(void *context, uint32_t handle)
{
    struct search *search = (struct search *)context;
    const struct kv_item item = kv_item_at(search->kv, handle);

    search->visited++;
    if (!matches(search, &item))
        return;
    search->matched++;
    search->bytes += item.key_size;
}

static void reply_match(void *context, uint32_t handle)
{
    struct search *search = (struct search *)context;
    const struct kv_item item = kv_item_at(search->kv, handle);

    if (search->replied == search->matched || !matches(search, &item))
        return;
    op_reply_bytes(search->ctx, item.key, item.key_size);
    search->replied++;
}

static void reply_matches(struct search *search, struct key_walk from)
{
    search->glob.steps = UINT64_MAX; /* the counting pass stayed within the limit */
    op_reply_array(search->ctx, (uint32_t)search->matched);
    while (search->replied < search->matched)
        (void)step(&from, reply_match, search);
}

static void start(struct search *search, const struct kv *kv, const struct op_context *ctx,
                  uint64_t steps)
{
    struct kv_argument pattern = { 0 };
    size_t offset = 0;

    *search = (struct search){ .ctx = ctx, .kv = kv };
    search->has_pattern = kv_op_next(ctx->op, &offset, &pattern);
    search->glob = (struct glob){ pattern.bytes, pattern.size, steps };
}

/* If the pattern runs out of steps in a bucket, the scan stops before that bucket, and the client's
 * next SCAN begins there with a fresh limit. */
static void scan(const struct kv *kv, const struct op_context *ctx)
{
    int64_t wanted = ctx->op->numbers[1] < SCAN_KEYS_MAX ? ctx->op->numbers[1] : SCAN_KEYS_MAX;
    struct key_walk from = walk_from(kv, (uint64_t)ctx->op->numbers[0]);
    struct search search;

    start(&search, kv, ctx, SCAN_STEPS_MAX);
    (void)skip_empty(&from);
    struct key_walk to = from;
    if (op_has(ctx, SCAN_NO_TYPE))
        to.slot = KV_SLOTS;
    for (int buckets = 0; buckets < SCAN_BUCKETS_MAX && skip_empty(&to); buckets++) {
        const struct key_walk before = to;
        const uint64_t matched = search.matched;
        (void)step(&to, count_match, &search);
        if (search.glob.steps == 0) {
            to = before;
            search.matched = matched;
            break;
        }
        if (search.visited >= (uint64_t)wanted || search.bytes >= SCAN_BYTES_MAX)
            break;
    }
    (void)skip_empty(&to);
    op_count_search(kv, ctx, search.visited, SCAN_STEPS_MAX - search.glob.steps);
    if (search.glob.steps == 0 && cursor_of(&to) == cursor_of(&from)) {
        op_reply_error(ctx, KV_TOO_MANY);
        return;
    }
    op_reply_array(ctx, 2);
    op_reply_cursor(ctx, cursor_of(&to));
    reply_matches(&search, from);
}

/* Counts a search that visits up to `keys_max` of the database's present keys, and may reply with
 * all of them. */
static void searches(const struct estimate *estimate, uint64_t keys_max, uint64_t bytes_max)
{
    uint64_t keys = smaller(estimate->kv->keys, keys_max);
    uint64_t bytes = smaller(keys * estimate->kv->store->key_size_max, bytes_max);

    estimate->cost->work = keys * WORK_LOOK;
    estimate->cost->reply_bytes += keys * OP_REPLY_BYTES + bytes;
    cost_replies(estimate, OP_REPLY_BYTES); /* the cursor */
}

/* SCAN finishes its last bucket, so it may return more keys than COUNT. */
static void scan_cost(const struct estimate *estimate)
{
    uint64_t keys = smaller((uint64_t)estimate->op->numbers[1], SCAN_KEYS_MAX);
    searches(estimate, keys + SCAN_BUCKET_KEYS_MAX, 2 * SCAN_BYTES_MAX + KV_KEY_SIZE_MAX);
}

/* SCAN [pattern [ACL pattern…]]; cursor, COUNT -> array: the next cursor, array of keys. A key must
 * match the first pattern, and one of the others if there are any. */
OP_DEFINE(SCAN, LEVEL(3), ACL(OP_LISTS_KEYS), .name = "scan", .flags = OP_SEARCHES_KEYSPACE,
          .arguments = { .optional = OP_MANY }, .numbers = { OP_NATURAL, OP_NATURAL },
          .options = SCAN_NO_TYPE | SCAN_ANY_TYPE, .read = scan, .cost = scan_cost,
          .work = { .once = 8192 });

/* The pattern's limit on steps is renewed for each bucket, which has about one key. */
static void keys(const struct kv *kv, const struct op_context *ctx)
{
    const struct key_walk from = walk_from(kv, 0);
    struct key_walk to = from;
    struct search search;
    uint64_t steps = 0;

    start(&search, kv, ctx, FIND_STEPS_MAX);
    if (!work_take(kv, ctx, work_to_search(kv->keys, KV_SLOTS)))
        return;
    const uint64_t steps_max = work_left(kv, ctx) / WORK_BYTE;
    while (search.glob.steps > 0 && steps <= steps_max) {
        search.glob.steps = FIND_STEPS_MAX;
        if (!step(&to, count_match, &search))
            break;
        steps += FIND_STEPS_MAX - search.glob.steps;
    }
    work_count(kv, ctx, work_to_search(0, steps));
    if (search.glob.steps == 0)
        op_reply_error(ctx, KV_TOO_MANY);
    else if (steps > steps_max)
        work_refuse(ctx, KV_BOUND_WORK);
    else if (reply_fits(kv->store, ctx, search.bytes + search.matched * REPLY_ELEMENT_BYTES))
        reply_matches(&search, from);
}

static void keys_cost(const struct estimate *estimate)
{
    searches(estimate, UINT32_MAX, UINT64_MAX);
}

/* KEYS pattern [ACL pattern…] -> array of all keys that match, as for SCAN. */
OP_DEFINE(KEYS, LEVEL(3), ACL(OP_LISTS_KEYS), .name = "keys", .flags = OP_SEARCHES_KEYSPACE,
          .arguments = { .values = 1, .optional = OP_MANY }, .read = keys, .cost = keys_cost);

/* -- RANDOMKEY --------------------------------------------------------------------------------- */

/* RANDOMKEY searches a part of a slot with about this many keys, and takes one of them. */
#define CHOICE_KEYS 16
/* If all keys of that part have expired, RANDOMKEY tries another, at most this many times. */
#define CHOICE_TRIES 64

struct choice {
    const struct kv *kv;
    uint64_t from, last; /* the part to search, as a range of table_point() values */
    uint64_t random, least;
    uint32_t item;
};

static void choose(void *context, uint32_t handle)
{
    struct choice *choice = (struct choice *)context;
    const struct kv_item item = kv_item_at(choice->kv, handle);
    uint64_t hash = item_key_hash(&choice->kv->items, handle);
    uint64_t point = table_point(hash), rank = op_mix(hash ^ choice->random);

    if (point < choice->from || point > choice->last ||
        (item.expires_ms != 0 && item.expires_ms <= choice->kv->store->clock_ms))
        return;
    if (choice->item == ITEM_NONE || rank < choice->least) {
        choice->item = handle;
        choice->least = rank;
    }
}

/* The slot of the n-th key. So the chance of a slot is proportional to its keys. */
static uint32_t slot_of_nth(const struct kv *kv, uint64_t n)
{
    uint32_t slot = 0;
    while (n >= kv->slots[slot].table.keys)
        n -= kv->slots[slot++].table.keys;
    return slot;
}

/* Chooses a key from one part of a slot. A slot is divided into equal parts of about CHOICE_KEYS
 * keys. The choice depends only on the keys, not on the layout of the tables. */
static uint32_t choose_item(const struct kv *kv, uint64_t random)
{
    struct key_walk walk = { .kv = kv, .slot = slot_of_nth(kv, random % kv->keys) };
    uint32_t slot = walk.slot, bits = 0;

    while (kv->slots[slot].table.keys >> bits > CHOICE_KEYS)
        bits++;
    struct choice choice = { .kv = kv, .random = op_mix(random), .last = UINT64_MAX >> bits };
    if (bits > 0)
        choice.from = choice.random >> (64 - bits) << (64 - bits);
    choice.last |= choice.from;
    walk.point = choice.from;
    do
        (void)step(&walk, choose, &choice);
    while (walk.slot == slot && walk.point <= choice.last);
    return choice.item;
}

static void randomkey(const struct kv *kv, const struct op_context *ctx)
{
    uint64_t random = op_mix((uint64_t)ctx->op->numbers[0]);
    uint32_t item = ITEM_NONE;

    for (int i = 0; i < CHOICE_TRIES && item == ITEM_NONE && kv->keys > 0; i++) {
        item = choose_item(kv, random);
        kv_step(kv, KV_SLOTS);
        work_count(kv, ctx, KV_SLOTS);
        random = op_mix(random + UINT64_C(0x9e3779b97f4a7c15));
    }
    if (item == ITEM_NONE) {
        op_reply_plain(ctx, KV_REPLY_NULL);
        return;
    }
    const struct kv_item found = kv_item_at(kv, item);
    op_reply_bytes(ctx, found.key, found.key_size);
}

static void randomkey_cost(const struct estimate *estimate)
{
    cost_replies(estimate, estimate->kv->store->key_size_max);
}

/* RANDOMKEY; a random number -> a key, or null if the database is empty. */
OP_DEFINE(RANDOMKEY, LEVEL(3), ACL(OP_READS | OP_ON_ALL_KEYS), .name = "randomkey",
          .flags = OP_SEARCHES_KEYSPACE, .numbers = { OP_INTEGER }, .read = randomkey,
          .cost = randomkey_cost, .work = { .once = 8192 });
