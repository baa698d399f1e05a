/* SCAN, DBSIZE and RANDOMKEY on an overlay. The reply is the store's, without the keys that the
 * overlay has removed and with those that it has added. A SCAN returns all added keys at cursor 0:
 * a scan that began before they were added need not return them. */
#include <assert.h>

#include "kv/base/glob.h"
#include "kv/overlay/state.h"
#include "kv/types/scan.h"

#define RANDOM_TRIES 64

/* Calls `visit` for each live key in the overlay's own store. */
static void each_own_key(const struct overlay_part *overlay, kv_visit *visit, void *context)
{
    for (uint32_t slot = 0; slot < KV_SLOTS; slot++) {
        uint64_t cursor = 0;
        while ((overlay->slots[slot / 64] >> slot % 64 & 1) != 0) {
            memory_step(&overlay->own->memory);
            cursor = kv_scan(overlay->own, slot, cursor, visit, context);
            if (cursor == 0)
                break;
        }
    }
}

/* Whether the overlay has removed the key or changed its type, or the key has expired since the
 * store's last entry. */
static bool is_removed(const struct overlay_part *overlay, const struct kv_op *op,
                       const struct kv_reply *key)
{
    const struct kv_argument argument = { key->bytes, key->size };
    struct found found;

    if (op_find(overlay->own, &argument, &found))
        return !op_scans_type(op, found.item.type);
    if (found.position.link != NULL || !op_find(overlay->kv, &argument, &found))
        return true;
    return found.item.expires_ms != 0 && found.item.expires_ms <= overlay->own->store->clock_ms;
}

/* -- SCAN -------------------------------------------------------------------------------------- */

/* The state of a SCAN that merges the store's keys with the overlay's. A reply array starts with
 * its length, so the store's keys are collected first, without a copy, and the new ones are
 * counted. */
struct merge {
    const struct overlay_part *overlay;
    const struct kv_op *op;
    const struct kv_listener *listener;
    struct glob glob;
    bool has_pattern;
    int elements; /* how many elements of the store's SCAN reply have arrived so far */
    uint32_t found_count;
    int64_t new_count;
    struct kv_argument found[SCAN_KEYS_MAX + SCAN_BUCKET_KEYS_MAX];
};

static void reply(const struct merge *merge, const struct kv_reply *element)
{
    merge->listener->on_reply(merge->listener->context, element);
}

/* Receives the store's reply to SCAN, element by element: an array, the cursor, an array, and the
 * keys. Or a single error. */
static void on_element(void *context, const struct kv_reply *element)
{
    struct merge *merge = (struct merge *)context;
    int i = merge->elements++;

    if (i < 2)
        reply(merge, element);
    if (i <= 2 || is_removed(merge->overlay, merge->op, element))
        return;
    assert(merge->found_count < sizeof merge->found / sizeof merge->found[0]);
    merge->found[merge->found_count++] = (struct kv_argument){ element->bytes, element->size };
}

static void reply_key(const struct merge *merge, const struct kv_argument *key)
{
    const struct kv_reply element = { .type = KV_REPLY_BYTES,
                                      .bytes = key->bytes,
                                      .size = key->size };

    reply(merge, &element);
}

static bool is_new(struct merge *merge, const struct kv_argument *key, const struct kv_value *value)
{
    struct found found;

    memory_steps(&merge->overlay->own->memory,
                 (FIND_STEPS_MAX - merge->glob.steps) / MEMORY_STEP_BYTES);
    merge->glob.steps = FIND_STEPS_MAX;
    return op_scans_type(merge->op, value->type) &&
           !(op_find(merge->overlay->kv, key, &found) &&
             op_scans_type(merge->op, found.item.type)) &&
           (!merge->has_pattern || glob_matches(&merge->glob, key->bytes, key->size)) &&
           op_may_show(merge->op, key->bytes, key->size, &merge->glob.steps);
}

static void count_new(void *context, const uint8_t *key, size_t key_size,
                      const struct kv_value *value)
{
    struct merge *merge = (struct merge *)context;
    const struct kv_argument argument = { key, (uint32_t)key_size };

    merge->new_count += is_new(merge, &argument, value);
}

static void reply_new(void *context, const uint8_t *key, size_t key_size,
                      const struct kv_value *value)
{
    struct merge *merge = (struct merge *)context;
    const struct kv_argument argument = { key, (uint32_t)key_size };

    if (is_new(merge, &argument, value))
        reply_key(merge, &argument);
}

/* Whether the overlay has the same keys as the store. */
static bool is_untouched(const struct overlay_part *overlay)
{
    const uint64_t expiry_ms = kv_next_expiry_ms(overlay->kv);

    return overlay->own->keys == 0 && (expiry_ms == 0 || expiry_ms > overlay->own->store->clock_ms);
}

static void scan(const struct overlay_part *overlay, const struct kv_op *op,
                 const struct kv_listener *listener)
{
    bool has_new = op->numbers[0] == 0 && (op->options & SCAN_NO_TYPE) == 0;
    struct kv_argument pattern = { 0 };
    struct merge merge;
    size_t offset = 0;

    merge.overlay = overlay;
    merge.op = op;
    merge.listener = listener;
    merge.has_pattern = kv_op_next(op, &offset, &pattern);
    merge.elements = 0;
    merge.found_count = 0;
    merge.new_count = 0;
    kv_ask(overlay->kv, op, overlay->own->store->clock_ms,
           &(struct kv_listener){ on_element, &merge });
    if (merge.elements == 1)
        return; /* the store has replied to SCAN with an error */
    merge.glob = (struct glob){ pattern.bytes, pattern.size, FIND_STEPS_MAX };
    if (has_new)
        each_own_key(overlay, count_new, &merge);
    reply(&merge, &(struct kv_reply){ .type = KV_REPLY_ARRAY,
                                      .number = merge.found_count + merge.new_count });
    for (uint32_t i = 0; i < merge.found_count; i++)
        reply_key(&merge, &merge.found[i]);
    if (has_new)
        each_own_key(overlay, reply_new, &merge);
}

/* -- DBSIZE and RANDOMKEY ---------------------------------------------------------------------- */

static void count(void *context, const uint8_t *key, size_t key_size, const struct kv_value *value)
{
    (void)key, (void)key_size, (void)value;
    ++*(uint64_t *)context;
}

static void count_keys(const struct overlay_part *overlay, const struct op_context *ctx)
{
    uint64_t own = 0;

    each_own_key(overlay, count, &own);
    if (!overlay->is_cleared)
        own += overlay->kv->keys - overlay->hidden;
    op_reply_number(ctx, (int64_t)own);
}

struct choice {
    const struct overlay_part *overlay;
    const struct op_context *ctx;
    bool is_made;
};

static void on_random(void *context, const struct kv_reply *element)
{
    struct choice *choice = (struct choice *)context;

    if (element->type != KV_REPLY_BYTES || is_removed(choice->overlay, choice->ctx->op, element))
        return;
    op_reply(choice->ctx, element);
    choice->is_made = true;
}

static void choose_own(void *context, const uint8_t *key, size_t key_size,
                       const struct kv_value *value)
{
    struct choice *choice = (struct choice *)context;

    (void)value;
    if (!choice->is_made)
        op_reply_bytes(choice->ctx, key, (uint32_t)key_size);
    choice->is_made = true;
}

/* RANDOMKEY. Chooses one of the overlay's own keys only if every key that it draws from the store
 * has been removed. */
static void choose_key(const struct overlay_part *overlay, const struct op_context *ctx)
{
    struct choice choice = { .overlay = overlay, .ctx = ctx };
    const struct kv_listener choosing = { on_random, &choice };
    struct kv_op op = *ctx->op;

    for (int i = 0; i < RANDOM_TRIES && !choice.is_made && !overlay->is_cleared;
         i++, op.numbers[0] ^= i)
        kv_ask(overlay->kv, &op, ctx->clock_ms, &choosing);
    if (!choice.is_made)
        each_own_key(overlay, choose_own, &choice);
    if (!choice.is_made)
        op_reply_plain(ctx, KV_REPLY_NULL);
}

void overlay_scan(struct overlay_part *overlay, const struct kv_op *op,
                  const struct kv_listener *listener)
{
    const struct op_context ctx = { .op = op,
                                    .listener = listener,
                                    .clock_ms = overlay->own->store->clock_ms };

    if (op->opcode == KV_OP_DBSIZE)
        count_keys(overlay, &ctx);
    else if (op->opcode == KV_OP_RANDOMKEY)
        choose_key(overlay, &ctx);
    else if (is_untouched(overlay))
        kv_ask(overlay->kv, op, ctx.clock_ms, listener);
    else
        scan(overlay, op, listener);
}
