/* Calls about the elements of a collection, whatever its type: of a hash, these are its fields with
 * their values. */
#include <assert.h>

#include "kv/base/glob.h"
#include "kv/op/context.h"
#include "kv/op/work.h"

/* -- Collections of keys ----------------------------------------------------------------------- */

/* Costs are computed before the type is checked. A key of another type then counts as missing. */
static void open_found(const struct kv *kv, const struct op_context *ctx, struct opened *opened)
{
    const enum kv_type type = op_value_type(ctx->op);
    struct collection_value value = { type, false, (const uint8_t *)"", 0 };

    if (opened->found.item.version != 0 && op_takes_type(ctx->op, opened->found.item.type))
        value = kv_collection_of(&opened->found.item);
    opened->has_changed = false;
    collection_open(&opened->elements, kv->items.pages, &value);
}

void op_open(const struct kv *kv, const struct op_context *ctx, struct opened *opened)
{
    (void)op_find_first(kv, ctx, &opened->found);
    open_found(kv, ctx, opened);
}

void op_open_key(const struct kv *kv, const struct op_context *ctx, const struct kv_argument *key,
                 struct opened *opened)
{
    (void)op_find(kv, key, &opened->found);
    open_found(kv, ctx, opened);
}

void op_begin_change(struct kv *kv, struct opened *opened)
{
    const bool is_dead = opened->found.item.version == 0; /* or not there */

    if (!opened->has_changed)
        opened->old = kv_open_item(kv, &opened->found.place, is_dead);
    opened->has_changed = true;
}

static void begin_put(struct kv *kv, struct opened *opened, const struct element *element)
{
    kv_note_size(kv->store, element_size(opened->elements.type, element));
    op_begin_change(kv, opened);
}

bool op_put(struct kv *kv, struct opened *opened, const struct element *element)
{
    begin_put(kv, opened, element);
    return collection_put(&opened->elements, element);
}

void op_put_there(struct kv *kv, struct opened *opened, const struct lookup *lookup,
                  const struct element *element)
{
    begin_put(kv, opened, element);
    collection_put_there(&opened->elements, lookup, element);
}

static struct kv_item item_of(struct kv *kv, const struct place *place,
                              const struct collection_value *value, uint64_t expires_ms)
{
    return (struct kv_item){
        .key = place->key,
        .value = value->bytes,
        .key_size = place->key_size,
        .value_size = value->size,
        .version = ++kv->store->last_version,
        .expires_ms = expires_ms,
        .type = value->type,
        .is_large = value->is_large,
    };
}

void op_end_change(struct kv *kv, struct opened *opened)
{
    const struct collection_value value = collection_value(&opened->elements);
    struct place *place = &opened->found.place;

    if (!opened->has_changed)
        return;
    if (kv->store->observed != NULL)
        observe_elements(kv, place, value.size == 0);
    const struct kv_item item = item_of(kv, place, &value, opened->found.item.expires_ms);
    kv_close_item(kv, place, value.size == 0 ? NULL : &item, opened->old);
}

void op_write_collection(struct kv *kv, const struct kv_argument *key,
                         struct collection *collection)
{
    const struct collection_value value = collection_value(collection);
    struct found old;

    bool exists = op_find(kv, key, &old);
    if (value.size > 0) {
        if (kv->store->observed != NULL)
            observe_write(kv, &old.place);
        const struct kv_item item = item_of(kv, &old.place, &value, 0);
        kv_write_item(kv, &old.place, &item);
    } else if (exists) {
        op_remove(kv, &old.place);
    }
}

bool op_is_full(const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);

    return collection_sums(&value).count > OP_ELEMENTS_MAX;
}

void op_store_result(struct kv *kv, const struct op_context *ctx, op_combine *combine)
{
    struct collection result;
    struct kv_argument to;

    op_arguments(ctx, &to, 1);
    if (!combine(kv, ctx, 1, &result))
        return;
    op_reply_number(ctx, collection_count(&result));
    op_write_collection(kv, &to, &result);
}

void op_reply_result(const struct kv *kv, const struct op_context *ctx, op_combine *combine,
                     void (*tell)(const struct op_context *ctx, const struct collection *result))
{
    const uint64_t pages_bytes = kv->items.pages->memory.bytes;
    struct collection result;

    if (!combine(kv, ctx, 0, &result))
        return;
    tell(ctx, &result);
    const struct collection_value value = collection_value(&result);
    collection_drop(kv->items.pages, &value);
    pages_shrink_to(kv->items.pages, pages_bytes);
}

/* -- Adding and removing ----------------------------------------------------------------------- */

/* Sets `at` to the first argument after the key. */
static void skip_key(const struct kv_op *op, size_t *at)
{
    struct kv_argument key;

    *at = 0;
    (void)kv_op_next(op, at, &key);
}

bool op_has_too_long(const struct op_context *ctx)
{
    struct kv_argument argument;
    uint32_t longest = 0;
    size_t at;

    for (skip_key(ctx->op, &at); kv_op_next(ctx->op, &at, &argument);)
        longest = argument.size > longest ? argument.size : longest;
    return op_is_too_long(ctx, longest);
}

/* Fields with their values, or members. A member that is already there changes nothing. */
void op_put_elements(struct kv *kv, const struct op_context *ctx)
{
    const bool has_values = op_value_type(ctx->op) == KV_TYPE_HASH;
    const bool is_new_only = !has_values || op_has(ctx, KV_IF_ABSENT);
    struct element element = { 0 };
    struct lookup lookup;
    struct opened opened;
    int64_t added = 0;
    size_t at;

    if (op_has_too_long(ctx))
        return;
    op_open(kv, ctx, &opened);
    skip_key(ctx->op, &at);
    while (kv_op_next(ctx->op, &at, &element.name) &&
           (!has_values || kv_op_next(ctx->op, &at, &element.value))) {
        const bool is_new = !collection_look_up(&opened.elements, &element.name, &lookup);
        if (is_new || !is_new_only)
            op_put_there(kv, &opened, &lookup, &element);
        added += is_new;
    }
    op_end_change(kv, &opened);
    if (op_has(ctx, KV_AS_WORD))
        op_reply_plain(ctx, KV_REPLY_OK);
    else
        op_reply_number(ctx, added);
}

void op_remove_elements(struct kv *kv, const struct op_context *ctx)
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

void op_count_elements(const struct kv *kv, const struct op_context *ctx)
{
    struct opened opened;

    op_open(kv, ctx, &opened);
    op_reply_number(ctx, collection_count(&opened.elements));
}

/* Tells something about each element that the call names; `found` is NULL if there is none. */
static void tell_each(const struct kv *kv, const struct op_context *ctx,
                      void (*tell)(const struct op_context *ctx, const struct element *found))
{
    struct kv_argument name;
    struct element found;
    struct opened opened;
    size_t at;

    op_open(kv, ctx, &opened);
    skip_key(ctx->op, &at);
    while (kv_op_next(ctx->op, &at, &name))
        tell(ctx, collection_get(&opened.elements, &name, &found) ? &found : NULL);
}

/* Of a member of a sorted set, the score. */
static void tell_value(const struct op_context *ctx, const struct element *found)
{
    if (found != NULL && op_value_type(ctx->op) == KV_TYPE_ZSET)
        op_reply_score(ctx, found->score, KV_FORM_DOUBLE);
    else if (found != NULL)
        op_reply_bytes(ctx, found->value.bytes, found->value.size);
    else
        op_reply_plain(ctx, KV_REPLY_NULL);
}

static void tell_length(const struct op_context *ctx, const struct element *found)
{
    op_reply_number(ctx, found != NULL ? found->value.size : 0);
}

static void tell_presence(const struct op_context *ctx, const struct element *found)
{
    op_reply_number(ctx, found != NULL);
}

void op_get_value(const struct kv *kv, const struct op_context *ctx)
{
    tell_each(kv, ctx, tell_value);
}

void op_get_values(const struct kv *kv, const struct op_context *ctx)
{
    op_reply_array(ctx, ctx->op->count - 1);
    tell_each(kv, ctx, tell_value);
}

void op_value_length(const struct kv *kv, const struct op_context *ctx)
{
    tell_each(kv, ctx, tell_length);
}

void op_has_element(const struct kv *kv, const struct op_context *ctx)
{
    tell_each(kv, ctx, tell_presence);
}

void op_has_elements(const struct kv *kv, const struct op_context *ctx)
{
    op_reply_array(ctx, ctx->op->count - 1);
    tell_each(kv, ctx, tell_presence);
}

static void tell_name(const struct op_context *ctx, const struct element *element)
{
    op_reply_bytes(ctx, element->name.bytes, element->name.size);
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
        tell_name(ctx, &member);
}

void op_all_members(const struct kv *kv, const struct op_context *ctx)
{
    struct opened set;

    op_open(kv, ctx, &set);
    op_reply_members(ctx, &set.elements);
}

void op_all_fields(const struct kv *kv, const struct op_context *ctx)
{
    const bool has_both = !op_has(ctx, KV_ONLY_NAMES | KV_ONLY_VALUES);
    struct element field;
    struct opened hash;
    struct walk walk;

    op_open(kv, ctx, &hash);
    const uint32_t count = collection_count(&hash.elements);
    op_reply(ctx, &(struct kv_reply){ has_both ? KV_REPLY_MAP : KV_REPLY_ARRAY, .number = count });
    collection_walk(&walk, &hash.elements, 0, count, false);
    while (collection_next(&walk, &field)) {
        if (!op_has(ctx, KV_ONLY_VALUES))
            tell_name(ctx, &field);
        if (!op_has(ctx, KV_ONLY_NAMES))
            tell_value(ctx, &field);
    }
}

/* -- By chance --------------------------------------------------------------------------------- */

/* The i-th of `count` places, in an order that depends on `random`: a Feistel network over the bits
 * of the places, repeated while it leads beyond them. So places are drawn without a list of those
 * that were. */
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

static uint32_t any_below(uint32_t count, uint64_t *random)
{
    *random = op_mix(*random + UINT64_C(0x9e3779b97f4a7c15));
    return (uint32_t)((*random >> 32) * count >> 32);
}

/* The call's numbers are a random one and how many elements are wanted: one and the same may come
 * several times if it is negative. */
void op_random_elements(const struct kv *kv, const struct op_context *ctx)
{
    const bool with_values = op_has(ctx, KV_WITH_VALUES), has_count = op_has(ctx, KV_TO_GIVEN);
    const int64_t wanted = op_count_given(ctx->op);
    uint64_t random = op_mix((uint64_t)ctx->op->numbers[0]);
    struct element element;
    struct opened opened;

    op_open(kv, ctx, &opened);
    const uint32_t count = collection_count(&opened.elements);
    int64_t told = count == 0 ? 0 : wanted < 0 ? -wanted : wanted > count ? count : wanted;
    if (has_count)
        op_reply(ctx, &(struct kv_reply){ with_values ? KV_REPLY_PAIRS : KV_REPLY_ARRAY,
                                          .number = told });
    else if (count == 0)
        op_reply_plain(ctx, KV_REPLY_NULL);
    for (int64_t i = 0; i < told; i++) {
        uint32_t place =
            wanted < 0 ? any_below(count, &random) : shuffled((uint32_t)i, count, random);
        collection_at(&opened.elements, place, &element);
        if (with_values)
            op_reply(ctx, &(struct kv_reply){ KV_REPLY_PAIR, .number = 2 });
        tell_name(ctx, &element);
        if (with_values)
            tell_value(ctx, &element);
    }
}

void op_pop_members(struct kv *kv, const struct op_context *ctx)
{
    const bool has_count = op_has(ctx, KV_TO_GIVEN);
    const int64_t wanted = op_count_given(ctx->op);
    uint64_t random = (uint64_t)ctx->op->numbers[0];
    struct element member;
    struct opened set;

    op_open(kv, ctx, &set);
    uint32_t count = collection_count(&set.elements);
    const uint32_t least = wanted < count ? count - (uint32_t)wanted : 0;
    if (!work_take(kv, ctx, (uint64_t)(count - least) * WORK_CHANGE))
        return;
    if (has_count)
        op_reply_set(ctx, count - least);
    else if (count == 0)
        op_reply_plain(ctx, KV_REPLY_NULL);
    for (; count > least; count--) {
        uint32_t place = any_below(count, &random);
        op_begin_change(kv, &set);
        collection_at(&set.elements, place, &member);
        tell_name(ctx, &member);
        collection_cut(&set.elements, place, 1);
    }
    op_end_change(kv, &set);
}

/* -- Scans ------------------------------------------------------------------------------------- */

/* An array starts with its length. So the elements are visited twice: the first time, one bit for
 * each records whether it matches. */
struct scan {
    const struct op_context *ctx;
    struct glob glob;
    bool has_pattern;
    uint32_t visited, matched, looked_at_again, told;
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

static void tell_match(void *context, const struct element *element)
{
    struct scan *scan = (struct scan *)context;
    uint32_t i = scan->looked_at_again++;

    if ((scan->matches[i / 64] >> i % 64 & 1) == 0 || scan->told == scan->matched)
        return;
    tell_name(scan->ctx, element);
    if (op_value_type(scan->ctx->op) == KV_TYPE_HASH)
        tell_value(scan->ctx, element);
    else if (op_value_type(scan->ctx->op) == KV_TYPE_ZSET)
        op_reply_score(scan->ctx, element->score, KV_FORM_PLAIN);
    scan->told++;
}

/* Finds matches from `cursor` on, and returns the next cursor. If the pattern runs out of steps,
 * the scan stops before the elements with which it does. A step may visit nothing: in the index of
 * a sorted set, whose members were removed. */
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

void op_scan_elements(const struct kv *kv, const struct op_context *ctx)
{
    const uint32_t from = (uint32_t)ctx->op->numbers[0];
    const uint32_t pieces = op_value_type(ctx->op) == KV_TYPE_SET ? 1 : 2;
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
    op_reply_array(ctx, scan.matched * pieces);
    for (uint32_t cursor = from; scan.told < scan.matched;)
        cursor = collection_scan(&opened.elements, cursor, 1, tell_match, &scan);
}
