/* What the ops on hashes, sets and sorted sets share. An element of a hash is a field with its value. */
#include "kv/types/elements.h"

#include <assert.h>

#include "kv/base/glob.h"
#include "kv/types/scan.h"

/* -- Adding and removing ----------------------------------------------------------------------- */

/* Sets `at` to the first argument after the key. */
static void skip_key(const struct kv_op *op, size_t *at)
{
    struct kv_argument key;

    *at = 0;
    (void)kv_op_next(op, at, &key);
}

bool elements_put(struct kv *kv, const struct op_context *ctx, bool replaces, int64_t *added)
{
    const bool has_values = op_takes_type(ctx, KV_TYPE_HASH);
    struct element element = { 0 };
    struct lookup lookup;
    struct opened opened;
    size_t at;

    if (op_has_too_long(ctx))
        return false;
    *added = 0;
    op_open(kv, ctx, &opened);
    skip_key(ctx->op, &at);
    while (kv_op_next(ctx->op, &at, &element.name) &&
           (!has_values || kv_op_next(ctx->op, &at, &element.value))) {
        const bool is_new = !collection_look_up(&opened.elements, &element.name, &lookup);
        if (is_new || replaces)
            op_put_there(kv, &opened, &lookup, &element);
        *added += is_new;
    }
    op_end_change(kv, &opened);
    return true;
}

void elements_remove(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument name;
    struct opened opened;
    struct element old;
    int64_t removed = 0;
    size_t at;

    op_open(kv, ctx, &opened);
    skip_key(ctx->op, &at);
    while (kv_op_next(ctx->op, &at, &name)) {
        if (!opened.has_changed && !collection_get(&opened.elements, &name, &old))
            continue;
        op_begin_change(kv, &opened);
        removed += collection_remove(&opened.elements, &name);
    }
    op_end_change(kv, &opened);
    op_reply_number(ctx, removed);
}

/* -- Reading ----------------------------------------------------------------------------------- */

void elements_count(const struct kv *kv, const struct op_context *ctx)
{
    struct opened opened;

    op_open(kv, ctx, &opened);
    op_reply_number(ctx, collection_count(&opened.elements));
}

void elements_reply_each(const struct kv *kv, const struct op_context *ctx,
                         void (*reply)(const struct op_context *ctx, const struct element *found))
{
    struct kv_argument name;
    struct element found;
    struct opened opened;
    size_t at;

    op_open(kv, ctx, &opened);
    skip_key(ctx->op, &at);
    while (kv_op_next(ctx->op, &at, &name))
        reply(ctx, collection_get(&opened.elements, &name, &found) ? &found : NULL);
}

void element_reply_value(const struct op_context *ctx, const struct element *found)
{
    if (found != NULL && op_value_type(ctx) == KV_TYPE_ZSET)
        op_reply_score(ctx, found->score, KV_FORM_DOUBLE);
    else if (found != NULL)
        op_reply_bytes(ctx, found->value.bytes, found->value.size);
    else
        op_reply_plain(ctx, KV_REPLY_NULL);
}

void element_reply_presence(const struct op_context *ctx, const struct element *found)
{
    op_reply_number(ctx, found != NULL);
}

void elements_get(const struct kv *kv, const struct op_context *ctx)
{
    elements_reply_each(kv, ctx, element_reply_value);
}

void elements_get_many(const struct kv *kv, const struct op_context *ctx)
{
    op_reply_array(ctx, ctx->op->count - 1);
    elements_reply_each(kv, ctx, element_reply_value);
}

void elements_has(const struct kv *kv, const struct op_context *ctx)
{
    elements_reply_each(kv, ctx, element_reply_presence);
}

void op_reply_set(const struct op_context *ctx, uint32_t count)
{
    op_reply(ctx, &(struct kv_reply){ KV_REPLY_ARRAY, .form = KV_FORM_SET, .number = count });
}

void op_reply_members(const struct op_context *ctx, const struct collection *set)
{
    const uint32_t count = collection_count(set);
    struct element member;
    struct walk walk;

    op_reply_set(ctx, count);
    collection_walk(&walk, set, 0, count, false);
    while (collection_next(&walk, &member))
        element_reply_name(ctx, &member);
}

/* -- Random elements --------------------------------------------------------------------------- */

/* The i-th rank of a random permutation of `count` ranks: a Feistel network over the rank's bits,
 * repeated while the result is out of range. So distinct ranks are drawn without remembering the
 * earlier ones. */
static uint32_t shuffled(uint32_t i, uint32_t count, uint64_t random)
{
    uint32_t half = 1;

    while (((uint64_t)count - 1) >> 2 * half != 0)
        half++;
    const uint32_t mask = (1u << half) - 1;
    do {
        uint32_t left = i >> half, right = i & mask;
        for (uint32_t round = 0; round < 4; round++) {
            uint32_t next =
                left ^ ((uint32_t)op_mix(random ^ (uint64_t)round << 32 ^ right) & mask);
            left = right;
            right = next;
        }
        i = left << half | right;
    } while (i >= count);
    return i;
}

uint32_t elements_random_rank(uint32_t count, uint64_t *random)
{
    *random = op_mix(*random + UINT64_C(0x9e3779b97f4a7c15));
    return (uint32_t)((*random >> 32) * count >> 32);
}

void elements_random(const struct kv *kv, const struct op_context *ctx)
{
    const bool with_values = op_has(ctx, KV_WITH_VALUES), has_count = op_has(ctx, KV_WITH_COUNT);
    const int64_t wanted = op_count_given(ctx->op);
    uint64_t random = op_mix((uint64_t)ctx->op->numbers[0]);
    struct element element;
    struct opened opened;

    op_open(kv, ctx, &opened);
    const uint32_t count = collection_count(&opened.elements);
    int64_t picks = count == 0 ? 0 : wanted < 0 ? -wanted : wanted > count ? count : wanted;
    if (has_count)
        op_reply(ctx, &(struct kv_reply){ with_values ? KV_REPLY_PAIRS : KV_REPLY_ARRAY,
                                          .number = picks });
    else if (count == 0)
        op_reply_plain(ctx, KV_REPLY_NULL);
    for (int64_t i = 0; i < picks; i++) {
        uint32_t rank = wanted < 0 ? elements_random_rank(count, &random)
                                   : shuffled((uint32_t)i, count, random);
        collection_at(&opened.elements, rank, &element);
        if (with_values)
            op_reply(ctx, &(struct kv_reply){ KV_REPLY_PAIR, .number = 2 });
        element_reply_name(ctx, &element);
        if (with_values)
            element_reply_value(ctx, &element);
    }
}

/* -- Scans ------------------------------------------------------------------------------------- */

struct scan {
    const struct op_context *ctx;
    struct glob glob;
    bool has_pattern;
    uint32_t visited, matched, looked_at_again, replied;
    uint64_t bytes; /* size of the elements that matched */
    uint64_t matches[(SCAN_KEYS_MAX + SCAN_BUCKET_KEYS_MAX) / 64];
};
_Static_assert(COLLECTION_PACKED_MAX <= SCAN_KEYS_MAX, "a packed collection is visited whole");

static void match(void *context, const struct element *element)
{
    struct scan *scan = (struct scan *)context;
    uint32_t i = scan->visited++;

    assert(i / 64 < sizeof scan->matches / sizeof scan->matches[0]);
    if (scan->has_pattern && !glob_matches(&scan->glob, element->name.bytes, element->name.size))
        return;
    scan->matches[i / 64] |= UINT64_C(1) << i % 64;
    scan->matched++;
    scan->bytes += (uint64_t)element->name.size + element->value.size;
}

static void reply_match(void *context, const struct element *element)
{
    struct scan *scan = (struct scan *)context;
    uint32_t i = scan->looked_at_again++;

    if ((scan->matches[i / 64] >> i % 64 & 1) == 0 || scan->replied == scan->matched)
        return;
    element_reply_name(scan->ctx, element);
    if (op_value_type(scan->ctx) == KV_TYPE_HASH)
        element_reply_value(scan->ctx, element);
    else if (op_value_type(scan->ctx) == KV_TYPE_ZSET)
        op_reply_score(scan->ctx, element->score, KV_FORM_PLAIN);
    scan->replied++;
}

/* Finds matching elements from `cursor` on, and returns the next cursor. If the pattern runs out of
 * steps, the scan stops before the elements that it was comparing. A step may visit nothing, if it
 * meets only stale entries in a sorted set's index. */
static uint32_t find_matches(struct scan *scan, const struct collection *collection,
                             uint32_t cursor)
{
    const int64_t wanted = scan->ctx->op->numbers[1];
    uint32_t steps = 0;

    do {
        const uint32_t visited = scan->visited, matched = scan->matched;
        uint32_t next = collection_scan(collection, cursor, 1, match, scan);
        if (scan->glob.steps == 0) {
            scan->visited = visited;
            scan->matched = matched;
            return cursor;
        }
        cursor = next;
    } while (cursor != 0 && scan->visited < wanted && scan->visited < SCAN_KEYS_MAX &&
             ++steps < SCAN_KEYS_MAX && scan->bytes < SCAN_BYTES_MAX);
    return cursor;
}

void elements_scan(const struct kv *kv, const struct op_context *ctx)
{
    const uint32_t from = (uint32_t)ctx->op->numbers[0];
    const uint32_t per_element = op_value_type(ctx) == KV_TYPE_SET ? 1 : 2;
    struct scan scan = { .ctx = ctx };
    struct kv_argument pattern = { 0 };
    struct opened opened;
    size_t at;

    op_open(kv, ctx, &opened);
    skip_key(ctx->op, &at);
    scan.has_pattern = kv_op_next(ctx->op, &at, &pattern);
    scan.glob = (struct glob){ pattern.bytes, pattern.size, SCAN_STEPS_MAX };
    uint32_t next = find_matches(&scan, &opened.elements, from);
    op_count_search(kv, ctx, scan.visited, SCAN_STEPS_MAX - scan.glob.steps);
    if (scan.glob.steps == 0 && scan.visited == 0) {
        op_reply_error(ctx, KV_TOO_MANY);
        return;
    }
    op_reply_array(ctx, 2);
    op_reply_cursor(ctx, next);
    op_reply_array(ctx, scan.matched * per_element);
    for (uint32_t cursor = from; scan.replied < scan.matched;)
        cursor = collection_scan(&opened.elements, cursor, 1, reply_match, &scan);
}
