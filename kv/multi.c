#include "kv/multi.h"

#include "kv/dispatch.h"
#include "kv/op/cost.h"

#define VERSION_SIZE 8

static bool is_watched_version(const struct kv_argument *version)
{
    return version->size == VERSION_SIZE ||
           (version->size == KV_WATCHED_SIZE_MAX && version->bytes[VERSION_SIZE] > 0 &&
            version->bytes[VERSION_SIZE] < KV_DATABASES);
}

uint32_t kv_watched_encode(uint32_t database, uint64_t version, uint8_t *bytes)
{
    bytes_store(bytes, VERSION_SIZE, version);
    bytes[VERSION_SIZE] = (uint8_t)database;
    return database == 0 ? VERSION_SIZE : KV_WATCHED_SIZE_MAX;
}

/* An op within KV_OP_MULTI cannot be another KV_OP_MULTI, so this recurses only once. */
static bool is_valid_inner(const struct kv_argument *argument, const struct kv_breath *breath)
{
    struct kv_op inner;

    return op_parse(argument->bytes, argument->size, &inner) && inner.opcode != KV_OP_MULTI &&
           kv_op_check(&inner, breath);
}

bool multi_is_valid(const struct kv_op *op, const struct kv_breath *breath)
{
    struct kv_argument argument;
    size_t offset = 0, due = KV_BREATH_BYTES;

    if (op->numbers[0] > op->count / 2)
        return false;
    for (int64_t i = 0; i < op->numbers[0]; i++) {
        if (!kv_op_next(op, &offset, &argument) || argument.size > KV_KEY_SIZE_MAX ||
            !kv_op_next(op, &offset, &argument) || !is_watched_version(&argument))
            return false;
        op_breathe_at(breath, offset, &due);
    }
    while (kv_op_next(op, &offset, &argument)) {
        if (!is_valid_inner(&argument, breath))
            return false;
        op_breathe_at(breath, offset, &due);
    }
    return true;
}

/* -- The ops within it ------------------------------------------------------------------------- */

/* An iterator over the watched keys of a transaction. Begin with all fields 0. */
struct watched {
    size_t offset;
    int64_t count;
    struct kv_argument key;
    uint32_t database;
    uint64_t version;
};

static bool next_watched(const struct kv_op *op, struct watched *watched)
{
    struct kv_argument version = { 0 };

    if (watched->count == op->numbers[0])
        return false;
    watched->count++;
    (void)kv_op_next(op, &watched->offset, &watched->key);
    (void)kv_op_next(op, &watched->offset, &version);
    watched->version = bytes_load(version.bytes, VERSION_SIZE);
    watched->database = version.size > VERSION_SIZE ? version.bytes[VERSION_SIZE] : 0;
    return true;
}

/* Skips the watched keys of a transaction, and returns the offset of its first op. */
static size_t skip_watched(const struct kv_op *op, const struct kv_breath *breath)
{
    struct kv_argument skipped;
    size_t offset = 0, due = KV_BREATH_BYTES;

    for (int64_t i = 0; i < 2 * op->numbers[0] && kv_op_next(op, &offset, &skipped); i++)
        op_breathe_at(breath, offset, &due);
    return offset;
}

static bool next_inner(const struct kv_op *op, size_t *offset, struct kv_op *inner)
{
    struct kv_argument argument;
    return kv_op_next(op, offset, &argument) && op_parse(argument.bytes, argument.size, inner);
}

uint32_t kv_op_argument_count(const struct kv_op *op)
{
    uint32_t words = op->count;
    struct kv_op inner;

    if (op->opcode != KV_OP_MULTI)
        return words;
    size_t offset = skip_watched(op, NULL);
    while (next_inner(op, &offset, &inner))
        words += inner.count;
    return words;
}

bool multi_has(const struct kv_op *op, bool (*is_wanted)(const struct kv_op *inner),
               const struct kv_breath *breath)
{
    struct kv_op inner;
    size_t offset = skip_watched(op, breath), due = KV_BREATH_BYTES;

    while (next_inner(op, &offset, &inner)) {
        if (is_wanted(&inner))
            return true;
        op_breathe_at(breath, offset, &due);
    }
    return false;
}

void kv_op_note_contents(struct kv_op *op, const struct kv_breath *breath)
{
    if (kv_op_is_multi(op))
        op->contents = MULTI_IS_NOTED |
                       (multi_has(op, kv_op_is_write, breath) ? MULTI_HAS_WRITE : 0) |
                       (multi_has(op, kv_op_copies, breath) ? MULTI_HAS_COPY : 0);
}

uint64_t multi_fixed_work(const struct kv_op *op, const struct kv_breath *breath)
{
    uint64_t work = (uint64_t)op->numbers[0] * WORK_KEY;
    struct kv_op inner;
    size_t offset = skip_watched(op, breath), due = KV_BREATH_BYTES;

    while (next_inner(op, &offset, &inner)) {
        work += kv_op_is_multi(&inner) ? 0 : kv_op_fixed_work(&inner, NULL);
        op_breathe_at(breath, offset, &due);
    }
    return work;
}

bool multi_hits_expired_key(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms)
{
    struct watched watched = { 0 };
    struct kv_op inner;

    while (next_watched(op, &watched))
        if (op_expires_by(kv_database(kv, watched.database), &watched.key, clock_ms))
            return true;
    while (next_inner(op, &watched.offset, &inner)) {
        if (kv_op_hits_expired_key(kv, &inner, clock_ms))
            return true;
        kv_step(kv, 0);
    }
    return false;
}

/* -- Executing --------------------------------------------------------------------------------- */

/* Whether every watched key has the expected version. Replies with the start of an array, or with a
 * null array if a version differs. */
static bool begin(const struct kv *kv, const struct op_context *ctx, size_t *offset)
{
    const struct kv_op *op = ctx->op;
    struct watched watched = { 0 };
    struct found found;

    while (next_watched(op, &watched)) {
        (void)op_find(kv_database(kv, watched.database), &watched.key, &found);
        if (found.item.version != watched.version) {
            op_reply_plain(ctx, KV_REPLY_NULL_ARRAY);
            return false;
        }
    }
    *offset = watched.offset;
    op_reply_array(ctx, op->count - 2 * (uint32_t)op->numbers[0]);
    return true;
}

/* By how much this transaction's fixed work reduces the budget for data-dependent work
 * (kv/op/work.h). 0 unless the transaction is huge. */
static uint64_t excess_of(const struct kv *kv, const struct kv_op *op)
{
    if (kv_op_size(op) < KV_OP_HUGE_SIZE)
        return 0;
    const struct kv_breath breath = kv_breath_of(kv);
    return kv_work_excess(multi_fixed_work(op, &breath));
}

static void exec_all(struct kv *kv, const struct op_context *ctx)
{
    struct kv_op inner;
    size_t offset;

    if (!begin(kv, ctx, &offset))
        return;
    work_count(kv, ctx, excess_of(kv, ctx->op));
    while (next_inner(ctx->op, &offset, &inner)) {
        kv_op_apply(kv, &inner, ctx->listener);
        kv_step(kv, 0);
    }
}

/* A transaction of reads only. It has a work budget of its own, as large as that of a log entry. */
static void exec_read(const struct kv *kv, const struct op_context *ctx)
{
    struct store *store = kv->store;
    const uint64_t of_entry = store->read_work;
    struct kv_op inner;
    size_t offset;

    if (!begin(kv, ctx, &offset))
        return;
    const struct kv_listener counting = reply_count_begin(store, ctx->listener);
    store->read_work = excess_of(kv, ctx->op);
    while (next_inner(ctx->op, &offset, &inner)) {
        kv_ask(kv, &inner, ctx->clock_ms, &counting);
        kv_step(kv, 0);
    }
    store->read_work = of_entry;
    reply_count_end(store);
}

#define STEP_OPS 16u /* a transaction counts its steps of long work once for so many ops */

/* The cost of a transaction: each op counts the earlier ones as writes in flight. */
static void exec_cost(const struct estimate *estimate)
{
    struct kv_cost *cost = estimate->cost, one;
    struct kv_op inner;
    uint32_t count = 0;
    const struct kv_breath breath = kv_breath_of(estimate->kv);
    size_t offset = skip_watched(estimate->op, &breath);

    while (!cost_is_too_long(estimate, 0) && next_inner(estimate->op, &offset, &inner)) {
        if (++count % STEP_OPS == 0)
            memory_steps(&estimate->kv->items.pages->memory, STEP_OPS);
        const struct kv_in_flight in_flight = {
            .longest = (uint32_t)larger(estimate->in_flight.longest, cost->longest),
            .takes = estimate->in_flight.takes || cost->takes,
            .memory_bytes = estimate->in_flight.memory_bytes + cost->memory_bytes,
            .pel_entries = estimate->in_flight.pel_entries + cost->pel_entries,
            .element = (uint32_t)larger(estimate->in_flight.element, cost->element),
            .page_bytes = estimate->in_flight.page_bytes + cost->page_bytes,
            .moved_weight = estimate->in_flight.moved_weight + cost->moved_weight,
        };
        kv_op_cost(estimate->kv, &inner, &in_flight, &one);
        kv_cost_add(cost, &inner, &one);
    }
    cost_replies(estimate, 0);
}

/* MULTI (key version)… op…; the number of watched keys -> array of the ops' replies; a null array
 * if a watched key has another version. The ACL was checked for each op when it was queued. */
OP_DEFINE(MULTI, LEVEL(3), ACL(OP_WITHOUT_KEYS), .name = "exec",
          .log_name = "\"a transaction or script\"",
          .flags = OP_LARGE_REPLY | OP_REPLIES_IN_PARTS | OP_NOT_IN_SCRIPTS | OP_NOT_FROZEN,
          .arguments = { .optional = OP_MANY }, .numbers = { OP_NATURAL }, .apply = exec_all,
          .read = exec_read, .cost = exec_cost);

/* -- WATCH, and constant replies --------------------------------------------------------------- */

static void watch(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };

    op_reply_array(ctx, ctx->op->count);
    while (op_next_key(kv, ctx->op, 1, &keys, &key)) {
        (void)op_find(kv, &key, &found);
        op_reply_number(ctx, (int64_t)found.item.version);
    }
}

/* WATCH key… -> array of the keys' versions; 0 for a key that is missing. */
OP_DEFINE(WATCH, LEVEL(3), ACL(OP_METADATA), .name = "watch",
          .flags = OP_NOT_FROZEN | OP_INTERNAL_READ,
          .arguments = { .repeat = 1, .repeats_key = true }, .read = watch, .cost = cost_numbers);

static void literal(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument text;

    (void)kv;
    op_arguments(ctx, &text, 1);
    const struct kv_reply reply = {
        .type = op_has(ctx, LITERAL_STATUS)  ? KV_REPLY_STATUS
                : op_has(ctx, LITERAL_ERROR) ? KV_REPLY_ERROR_TEXT
                                             : KV_REPLY_BYTES,
        .bytes = text.bytes,
        .size = text.size,
    };
    op_reply(ctx, &reply);
}

/* LITERAL bytes -> the same bytes. It puts a constant reply, such as that of PING, among those of a
 * transaction. */
OP_DEFINE(LITERAL, LEVEL(3), ACL(OP_WITHOUT_KEYS), .flags = OP_CONSTANT_REPLY | OP_INTERNAL_READ,
          .arguments = { .values = 1 }, .options = LITERAL_STATUS | LITERAL_ERROR,
          .rivals = { LITERAL_STATUS | LITERAL_ERROR }, .read = literal, .cost = cost_small);

bool kv_multi_ends_with_literal(const struct kv_op *op, const struct kv_argument *last,
                                struct kv_argument *text)
{
    struct kv_op inner;
    size_t offset = 0;

    return kv_op_is_multi(op) && kv_op_decode(last->bytes, last->size, &inner) &&
           inner.opcode == KV_OP_LITERAL && kv_op_next(&inner, &offset, text);
}

bool kv_multi_is_only_literal(const struct kv_op *op)
{
    struct kv_argument only, text;
    size_t offset = 0;

    return op->count == 1 && kv_op_next(op, &offset, &only) &&
           kv_multi_ends_with_literal(op, &only, &text);
}
