/* Calls about all keys, on a draft. The answer is that of the store, without the keys that the
 * draft has removed and with those that it has added. The first part of a scan has all added keys:
 * a scan that began before they were added need not return them. */
#include <assert.h>

#include "kv/base/glob.h"
#include "kv/overlay/state.h"

#define RANDOM_TRIES 64

/* Calls `visit` for each live key in the draft's own store. */
static void each_own_key(const struct draft_part *draft, kv_visit *visit, void *context)
{
    for (uint32_t slot = 0; slot < KV_SLOTS; slot++) {
        uint64_t cursor = 0;
        while ((draft->slots[slot / 64] >> slot % 64 & 1) != 0) {
            memory_step(&draft->own->memory);
            cursor = kv_scan(draft->own, slot, cursor, visit, context);
            if (cursor == 0)
                break;
        }
    }
}

/* Whether the draft has removed the key or changed its type, or the key has expired since the
 * store's last entry. */
static bool is_removed(const struct draft_part *draft, const struct kv_op *op,
                       const struct kv_answer *key)
{
    const struct kv_argument argument = { key->bytes, key->size };
    struct found found;

    if (job_find(draft->own, &argument, &found))
        return !job_scans_type(op, found.item.type);
    if (found.place.link != NULL || !job_find(draft->kv, &argument, &found))
        return true;
    return found.item.expires_ms != 0 && found.item.expires_ms <= draft->own->store->clock_ms;
}

/* -- SCAN -------------------------------------------------------------------------------------- */

/* An array starts with its length. So the keys that the store finds are collected first, without a
 * copy, and the new ones are counted. */
struct merge {
    const struct draft_part *draft;
    const struct kv_op *op;
    const struct kv_listener *listener;
    struct glob glob;
    bool has_pattern;
    int pieces; /* of the store's answer so far */
    uint32_t found_count;
    int64_t new_count;
    struct kv_argument found[SCAN_KEYS_MAX + SCAN_BUCKET_KEYS_MAX];
};

static void tell(const struct merge *merge, const struct kv_answer *piece)
{
    merge->listener->tell(merge->listener->context, piece);
}

/* The pieces are: an array, the cursor, an array, and the keys. Or a single error. */
static void on_piece(void *context, const struct kv_answer *piece)
{
    struct merge *merge = (struct merge *)context;
    int i = merge->pieces++;

    if (i < 2)
        tell(merge, piece);
    if (i <= 2 || is_removed(merge->draft, merge->op, piece))
        return;
    assert(merge->found_count < sizeof merge->found / sizeof merge->found[0]);
    merge->found[merge->found_count++] = (struct kv_argument){ piece->bytes, piece->size };
}

static void tell_key(const struct merge *merge, const struct kv_argument *key)
{
    const struct kv_answer piece = { .type = KV_ANSWER_BYTES,
                                     .bytes = key->bytes,
                                     .size = key->size };

    tell(merge, &piece);
}

static bool is_new(struct merge *merge, const struct kv_argument *key, const struct kv_value *value)
{
    struct found found;

    memory_steps(&merge->draft->own->memory,
                 (FIND_STEPS_MAX - merge->glob.steps) / MEMORY_STEP_BYTES);
    merge->glob.steps = FIND_STEPS_MAX;
    return job_scans_type(merge->op, value->type) &&
           !(job_find(merge->draft->kv, key, &found) &&
             job_scans_type(merge->op, found.item.type)) &&
           (!merge->has_pattern || glob_matches(&merge->glob, key->bytes, key->size)) &&
           job_may_show(merge->op, key->bytes, key->size, &merge->glob.steps);
}

static void count_new(void *context, const uint8_t *key, size_t key_size,
                      const struct kv_value *value)
{
    struct merge *merge = (struct merge *)context;
    const struct kv_argument argument = { key, (uint32_t)key_size };

    merge->new_count += is_new(merge, &argument, value);
}

static void tell_new(void *context, const uint8_t *key, size_t key_size,
                     const struct kv_value *value)
{
    struct merge *merge = (struct merge *)context;
    const struct kv_argument argument = { key, (uint32_t)key_size };

    if (is_new(merge, &argument, value))
        tell_key(merge, &argument);
}

/* Whether the draft has the same keys as the store. */
static bool is_untouched(const struct draft_part *draft)
{
    struct kv_stats stats;

    kv_stats(draft->kv, &stats);
    return draft->own->keys == 0 &&
           (stats.next_expiry_ms == 0 || stats.next_expiry_ms > draft->own->store->clock_ms);
}

static void scan(const struct draft_part *draft, const struct kv_op *op,
                 const struct kv_listener *listener)
{
    bool has_new = op->numbers[0] == 0 && (op->options & KV_NO_STRINGS) == 0;
    struct kv_argument pattern = { 0 };
    struct merge merge;
    size_t offset = 0;

    merge.draft = draft;
    merge.op = op;
    merge.listener = listener;
    merge.has_pattern = kv_op_next(op, &offset, &pattern);
    merge.pieces = 0;
    merge.found_count = 0;
    merge.new_count = 0;
    kv_ask(draft->kv, op, draft->own->store->clock_ms, &(struct kv_listener){ on_piece, &merge });
    if (merge.pieces == 1)
        return; /* the only piece is an error */
    merge.glob = (struct glob){ pattern.bytes, pattern.size, FIND_STEPS_MAX };
    if (has_new)
        each_own_key(draft, count_new, &merge);
    tell(&merge, &(struct kv_answer){ .type = KV_ANSWER_ARRAY,
                                      .number = merge.found_count + merge.new_count });
    for (uint32_t i = 0; i < merge.found_count; i++)
        tell_key(&merge, &merge.found[i]);
    if (has_new)
        each_own_key(draft, tell_new, &merge);
}

/* -- KEYS and RANDOM --------------------------------------------------------------------------- */

static void count(void *context, const uint8_t *key, size_t key_size, const struct kv_value *value)
{
    (void)key, (void)key_size, (void)value;
    ++*(uint64_t *)context;
}

static void count_keys(const struct draft_part *draft, const struct job *job)
{
    uint64_t own = 0;

    each_own_key(draft, count, &own);
    if (!draft->is_cleared)
        own += draft->kv->keys - draft->hidden;
    job_tell_number(job, (int64_t)own);
}

struct choice {
    const struct draft_part *draft;
    const struct job *job;
    bool is_made;
};

static void on_random(void *context, const struct kv_answer *piece)
{
    struct choice *choice = (struct choice *)context;

    if (piece->type != KV_ANSWER_BYTES || is_removed(choice->draft, choice->job->op, piece))
        return;
    job_tell_answer(choice->job, piece);
    choice->is_made = true;
}

static void choose_own(void *context, const uint8_t *key, size_t key_size,
                       const struct kv_value *value)
{
    struct choice *choice = (struct choice *)context;

    (void)value;
    if (!choice->is_made)
        job_tell_bytes(choice->job, key, (uint32_t)key_size);
    choice->is_made = true;
}

/* Chooses a new key only if all keys that it finds in the store are removed. */
static void choose_key(const struct draft_part *draft, const struct job *job)
{
    struct choice choice = { .draft = draft, .job = job };
    const struct kv_listener choosing = { on_random, &choice };
    struct kv_op op = *job->op;

    for (int i = 0; i < RANDOM_TRIES && !choice.is_made && !draft->is_cleared;
         i++, op.numbers[0] ^= i)
        kv_ask(draft->kv, &op, job->clock_ms, &choosing);
    if (!choice.is_made)
        each_own_key(draft, choose_own, &choice);
    if (!choice.is_made)
        job_tell(job, KV_ANSWER_NULL);
}

void draft_search(struct draft_part *draft, const struct kv_op *op,
                  const struct kv_listener *listener)
{
    const struct job job = { op, listener, draft->own->store->clock_ms, NULL };

    if (op->opcode == KV_OP_DBSIZE)
        count_keys(draft, &job);
    else if (op->opcode == KV_OP_RANDOMKEY)
        choose_key(draft, &job);
    else if (is_untouched(draft))
        kv_ask(draft->kv, op, job.clock_ms, listener);
    else
        scan(draft, op, listener);
}
