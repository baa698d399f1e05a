#include "kv/dispatch.h"

#include <assert.h>

#include "kv/multi.h"
#include "kv/op/cost.h"

/* -- Descriptors ------------------------------------------------------------------------------- */

#define FIRST_READ_INDEX (KV_OPCODE_INDEXES / 2)
#define DECLARE(name, number) extern const struct kv_op_def kv_op_def_##name;
#define LOGGED(name, number) [number] = &kv_op_def_##name,
#define READ(name, number) [FIRST_READ_INDEX + number - KV_FIRST_READ] = &kv_op_def_##name,

KV_LOGGED_OPCODES(DECLARE)
KV_READ_OPCODES(DECLARE)

static const struct kv_op_def unknown;
static const struct kv_op_def *const defs[KV_OPCODE_INDEXES] = { KV_LOGGED_OPCODES(LOGGED)
                                                                     KV_READ_OPCODES(READ) };

/* The index of an opcode in `defs`; 0 if the opcode is out of range. */
static inline uint32_t index_of(uint32_t opcode)
{
    if (opcode < FIRST_READ_INDEX)
        return opcode;
    return opcode - KV_FIRST_READ < FIRST_READ_INDEX ? opcode - KV_FIRST_READ + FIRST_READ_INDEX
                                                     : 0;
}

static inline const struct kv_op_def *def_of(uint32_t opcode)
{
    const struct kv_op_def *def = defs[index_of(opcode)];

    return def != NULL ? def : &unknown;
}

const struct kv_op_def *kv_op_def(uint32_t opcode)
{
    return def_of(opcode);
}

uint8_t kv_opcode_index(uint32_t opcode)
{
    const uint32_t index = index_of(opcode);

    return defs[index] != NULL ? (uint8_t)index : 0;
}

const char *kv_opcode_name(uint8_t index)
{
    return defs[index] != NULL ? defs[index]->name : NULL;
}

/* -- Checking ---------------------------------------------------------------------------------- */

static bool options_fit(const struct kv_op_def *def, uint32_t options)
{
    if ((options & ~(uint32_t)def->options) != 0)
        return false;
    for (size_t i = 0; options != 0 && i < OP_RIVALS_MAX; i++) {
        const uint32_t chosen = options & def->rivals[i];
        if ((chosen & (chosen - 1)) != 0)
            return false;
    }
    return true;
}

static bool number_fits(enum op_number kind, uint32_t options, int64_t number)
{
    switch (kind) {
    case OP_UNUSED:
        return number == 0;
    case OP_INTEGER:
        return true;
    case OP_NEGATABLE:
        return number != INT64_MIN;
    case OP_NATURAL:
        return number >= 0;
    case OP_BOOLEAN:
        return number == 0 || number == 1;
    case OP_ONE_OF_4:
        return number >= 0 && number <= 3;
    case OP_ONE_OF_3:
        return number >= 0 && number <= 2;
    case OP_ONE_OF_5:
        return number >= 0 && number <= 4;
    case OP_TIME:
        return number == 0 || (options & KV_AT_TIME) != 0;
    case OP_REQUIRED_TIME:
        return (options & KV_AT_TIME) != 0 || ((options & KV_AT_NEVER) != 0 && number == 0);
    case OP_DATABASE:
        return number >= 0 && number < KV_DATABASES;
    }
    return false;
}

static bool count_fits(const struct op_arguments *arguments, uint32_t count)
{
    const uint32_t fixed = (uint32_t)arguments->keys + arguments->values;

    if (arguments->repeat > 0)
        return count > fixed && (count - fixed) % arguments->repeat == 0;
    return count >= fixed && count - fixed <= arguments->optional;
}

/* Whether the op has as many arguments as its header says and its descriptor allows, and no key among
 * them is too long. */
static bool arguments_fit(const struct kv_op_def *def, const struct kv_op *op,
                          const struct kv_breath *breath)
{
    struct kv_argument argument;
    size_t offset = 0, due = KV_BREATH_BYTES;
    uint32_t i = 0;

    if (kv_op_size(op) > KV_OP_SIZE_MAX || !count_fits(&def->arguments, op->count))
        return false;
    for (; kv_op_next(op, &offset, &argument); i++) {
        if (argument.size > KV_KEY_SIZE_MAX && op_def_has_key_at(def, i))
            return false;
        op_breathe_at(breath, offset, &due);
    }
    return i == op->count && offset == op->arguments_size;
}

bool kv_op_check(const struct kv_op *op, const struct kv_breath *breath)
{
    const struct kv_op_def *def = def_of(op->opcode);

    return def != &unknown && op->value_max <= KV_VALUE_SIZE_MAX && op->database < KV_DATABASES &&
           options_fit(def, op->options) &&
           number_fits(def->numbers[0], op->options, op->numbers[0]) &&
           number_fits(def->numbers[1], op->options, op->numbers[1]) &&
           arguments_fit(def, op, breath) && (def->is_valid == NULL || def->is_valid(op)) &&
           (!kv_op_is_multi(op) || multi_is_valid(op, breath));
}

bool kv_op_decode(const uint8_t *bytes, size_t size, struct kv_op *op)
{
    struct kv_op found;
    if (!op_parse(bytes, size, &found) || !kv_op_is_valid(&found))
        return false;
    *op = found;
    return true;
}

/* -- Facts about a valid op -------------------------------------------------------------------- */

bool kv_op_has_key_at(const struct kv_op *op, uint32_t i)
{
    return op_def_has_key_at(def_of(op->opcode), i);
}

uint32_t op_key_database(const struct kv_op *op, uint32_t i)
{
    const struct kv_op_def *def = def_of(op->opcode);

    return i == 1 && def->destination_database != NULL ? def->destination_database(op)
                                                       : op->database;
}

struct kv_key kv_op_key(const uint8_t *bytes)
{
    const struct kv_op_def *def = def_of((uint32_t)bytes_load(bytes, 2));
    const uint8_t *first = bytes + KV_OP_HEADER_SIZE;

    assert(def != &unknown);
    if (def->arguments.keys == 0 && !def->arguments.repeats_key)
        return (struct kv_key){ .bytes = bytes };
    return (struct kv_key){
        .bytes = first + 4,
        .size = (uint32_t)bytes_load(first, 4),
        .database = (uint32_t)bytes_load(bytes + 28, 4),
    };
}

static bool writes(const struct kv_op *op)
{
    return def_of(op->opcode)->apply != NULL;
}

static bool copies(const struct kv_op *op)
{
    return kv_op_has_flag(op, OP_COPIES);
}

/* Whether the op passes the test; for a transaction, whether an op within it does. `noted` is the
 * bit of the op's `contents` that saves the walk. */
static inline bool executes_any(const struct kv_op *op, bool (*test)(const struct kv_op *op),
                                uint8_t noted)
{
    if (!kv_op_is_multi(op))
        return test(op);
    return op->contents != 0 ? (op->contents & noted) != 0 : multi_has(op, test, NULL);
}

bool kv_op_is_write(const struct kv_op *op)
{
    return executes_any(op, writes, MULTI_HAS_WRITE);
}

bool kv_op_copies(const struct kv_op *op)
{
    return executes_any(op, copies, MULTI_HAS_COPY);
}

/* The default fixed work (kv/op/work.h) for each key or element that an op names. It applies if the
 * op's descriptor sets no price. */
static uint32_t usual_work(const struct kv_op_def *def)
{
    if ((def->types & (OP_TYPE_ZSET | OP_TYPE_STREAM)) != 0)
        return 2 * WORK_CHANGE;
    return (def->types & (OP_TYPE_LIST | OP_TYPE_SET | OP_TYPE_HASH)) != 0 ? WORK_CHANGE : WORK_KEY;
}

uint64_t kv_op_fixed_work(const struct kv_op *op, const struct kv_breath *breath)
{
    if (kv_op_is_multi(op))
        return multi_fixed_work(op, breath);
    const struct kv_op_def *def = def_of(op->opcode);
    const struct op_arguments *arguments = &def->arguments;
    const uint32_t first = (uint32_t)arguments->keys + arguments->values;
    const uint32_t size = def == &unknown || arguments->optional == OP_MANY ? 1 : arguments->repeat;
    const uint64_t groups = size > 0 && op->count > first + size ? (op->count - first) / size : 1;

    if (def->work.once == 0 && def->work.each == 0)
        return groups * usual_work(def);
    return def->work.once + groups * def->work.each;
}

bool kv_op_hits_expired_key(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms)
{
    struct kv_argument argument;
    size_t offset = 0;

    if (kv_op_is_multi(op))
        return multi_hits_expired_key(kv, op, clock_ms);
    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++)
        if (kv_op_has_key_at(op, i) &&
            op_expires_by(kv_database(kv, op_key_database(op, i)), &argument, clock_ms))
            return true;
    return false;
}

uint32_t kv_op_blocking_keys(const struct kv_op *op)
{
    const struct kv_op_def *def = def_of(op->opcode);

    if (def->blocks.on == OP_NOT_BLOCKED)
        return 0;
    return def->arguments.repeats_key ? op->count / def->arguments.repeat : 1;
}

bool kv_op_moves_element(const struct kv_op *op)
{
    const struct kv_op_def *def = def_of(op->opcode);

    return def->blocks.on != OP_NOT_BLOCKED && def->wakes.on != OP_NOT_BLOCKED;
}

/* A flushed database needs new hash tables, and frees the old ones only after the entry. That
 * memory is not counted for the first op of an entry, so that a full store can still be flushed. */
void kv_cost_add(struct kv_cost *sum, const struct kv_op *op, const struct kv_cost *cost)
{
    const bool is_first = sum->reply_bytes == 0; /* every op adds to the reply */

    if (cost->memory_bytes > 0)
        sum->uses_reserve = cost->uses_reserve && (sum->memory_bytes == 0 || sum->uses_reserve);
    sum->memory_bytes += cost->memory_bytes;
    if (!is_first && kv_op_has_flag(op, OP_FLUSHES))
        sum->memory_bytes += cost->work;
    sum->work += cost->work;
    sum->sources += cost->sources;
    sum->reply_bytes += cost->reply_bytes;
    sum->pel_entries += cost->pel_entries;
    sum->page_bytes += cost->page_bytes;
    sum->moved_weight += cost->moved_weight;
    sum->pel_bytes += cost->pel_bytes;
    sum->longest = cost->longest > sum->longest ? cost->longest : sum->longest;
    sum->element = cost->element > sum->element ? cost->element : sum->element;
    sum->takes |= cost->takes;
}

/* -- Executing --------------------------------------------------------------------------------- */

/* Checks that the op's keys hold values of its type, and that a collection it adds to is not full.
 * If not, replies with an error. The look-up of the first key is kept in `first`, for
 * op_find_first(). */
static bool types_fit(const struct kv *kv, struct op_context *ctx, struct found *first)
{
    const struct kv_op_def *def = ctx->def;
    const bool needs_value = def->get_option == 0 || op_has(ctx, def->get_option);
    struct found other, *found = first;
    struct kv_argument key;
    size_t offset = 0;

    if (def->types == 0 || !needs_value)
        return true;
    for (uint32_t i = 0; kv_op_next(ctx->op, &offset, &key); i++) {
        if (i >= def->arguments.keys && !def->arguments.repeats_key)
            return true;
        if (!op_def_has_key_at(def, i))
            continue;
        if (def->types == OP_TYPE_STREAM && kv_is_changes(&key)) {
            if ((def->flags & OP_READS_FEED) != 0)
                continue;
            op_reply_error(ctx, KV_IS_CHANGES);
            return false;
        }
        bool exists = i == 0 ? op_find_first(kv, ctx, found) : op_find(kv, &key, found);
        ctx->first = first;
        bool may_be_any = i == 0 && (def->flags & OP_STORES) != 0;
        if (exists && !may_be_any && (def->types & OP_TYPE(found->item.type)) == 0) {
            op_reply_error(ctx, KV_WRONG_TYPE);
            return false;
        }
        if (!may_be_any && (def->flags & OP_DENYOOM) != 0 && op_is_full(&found->item)) {
            op_reply_error(ctx, KV_FULL);
            return false;
        }
        if ((def->flags & (exists ? OP_TAKES_FIRST_FOUND : OP_NEEDS_SOURCE)) != 0)
            return true;
        found = &other;
    }
    return true;
}

/* The most bytes that the reply to a read can have, in the store as it is now. */
static uint64_t reply_bound(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_cost cost = { .reply_bytes = UINT64_MAX };

    if (ctx->def->quick_reply_bound != NULL)
        cost.reply_bytes = ctx->def->quick_reply_bound(kv, ctx);
    if (cost.reply_bytes >= reply_room(kv->store))
        kv_op_cost(kv, ctx->op, &(struct kv_in_flight){ .is_exact = true }, &cost);
    return cost.reply_bytes;
}

/* Whether a read stays within the limits on work and on the size of its reply. If not, replies with
 * an error. */
static bool may_read(const struct kv *kv, const struct op_context *ctx)
{
    const struct store *store = kv->store;

    if (reply_is_counted(store) && store->read_work >= KV_WORK_MAX) {
        work_refuse(ctx, KV_BOUND_WORK);
        return false;
    }
    if ((ctx->def->flags & (OP_LARGE_REPLY | OP_REPLIES_IN_PARTS)) != OP_LARGE_REPLY)
        return !reply_is_counted(store) || reply_fits(store, ctx, 1);
    const uint64_t size = reply_bound(kv, ctx);
    if (size > reply_room(store)) /* measuring the reply may have walked a collection */
        work_count(kv, ctx, size < store->limits.reply_max ? size : store->limits.reply_max);
    return reply_fits(store, ctx, size);
}

void kv_ask(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms,
            const struct kv_listener *listener)
{
    const uint64_t applied_ms = kv->store->clock_ms;
    const struct kv *database = kv_database(kv, op->database);
    const struct kv_op_def *def = def_of(op->opcode);
    struct op_context ctx = { op, def, listener, clock_ms > applied_ms ? clock_ms : applied_ms,
                              NULL };
    struct found first;

    assert(def->read != NULL);
    if (listener != NULL && types_fit(database, &ctx, &first) && may_read(database, &ctx))
        def->read(database, &ctx);
}

void kv_op_apply(struct kv *kv, const struct kv_op *op, const struct kv_listener *listener)
{
    struct kv *database = kv_database_of(kv, op->database);
    const struct kv_op_def *def = def_of(op->opcode);
    struct op_context ctx = { op, def, listener, kv->store->clock_ms, NULL };
    struct found first;

    assert(!kv->store->is_loading);
    assert(def != &unknown);
    if (listener != NULL && def->apply != NULL && (def->flags & OP_LARGE_REPLY) != 0 &&
        !reply_is_counted(kv->store)) {
        const struct kv_listener counting = reply_count_begin(kv->store, listener);
        kv_op_apply(kv, op, &counting);
        reply_count_end(kv->store);
        return;
    }
    struct pages *pages = database->items.pages;
    const uint64_t pages_bytes = pages->memory.bytes;
    if (kv_is_observed(kv->store))
        kv->store->observed = &ctx;
    if (def->apply == NULL && listener != NULL)
        kv_ask(kv, op, kv->store->clock_ms, listener);
    else if (def->apply != NULL && types_fit(database, &ctx, &first))
        def->apply(database, &ctx);
    kv->store->observed = NULL;
    /* Pages that wait to be freed count against no limit, and one entry may rebuild a collection
     * many times. So an op frees as many of them as it has allocated. */
    if (pages->dropped != 0)
        pages_shrink_to(pages, pages_bytes);
}

void kv_op_cost(const struct kv *kv, const struct kv_op *op, const struct kv_in_flight *in_flight,
                struct kv_cost *cost)
{
    struct estimate estimate = {
        .kv = kv_database(kv, op->database),
        .op = op,
        .def = def_of(op->opcode),
        .in_flight = in_flight != NULL ? *in_flight : (struct kv_in_flight){ 0 },
        .cost = cost,
    };
    size_t offset = 0;

    (void)(kv_op_next(op, &offset, &estimate.key) && kv_op_next(op, &offset, &estimate.second));
    *cost = (struct kv_cost){ 0 };
    estimate.def->cost(&estimate);
}
