/* Carries out several calls as one, if each watched key still has the expected version. */
#include "kv/base/bytes.h"
#include "kv/op/context.h"
#include "kv/op/work.h"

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

/* A call within KV_OP_MULTI cannot be another KV_OP_MULTI, so this recurses only once. */
static bool is_proper_inner(const struct kv_argument *argument, const struct kv_breath *breath)
{
    struct kv_op inner;

    return op_parse(argument->bytes, argument->size, &inner) && inner.opcode != KV_OP_MULTI &&
           kv_op_check(&inner, breath);
}

bool op_multi_is_valid(const struct kv_op *op, const struct kv_breath *breath)
{
    struct kv_argument argument;
    size_t offset = 0, due = KV_BREATH_BYTES;

    if (op->numbers[0] > op->count / 2)
        return false;
    for (int64_t i = 0; i < op->numbers[0]; i++)
        if (!kv_op_next(op, &offset, &argument) || argument.size > KV_KEY_SIZE_MAX ||
            !kv_op_next(op, &offset, &argument) || !is_watched_version(&argument))
            return false;
    while (kv_op_next(op, &offset, &argument)) {
        if (!is_proper_inner(&argument, breath))
            return false;
        op_breathe_at(breath, offset, &due);
    }
    return true;
}

/* -- The calls within it ----------------------------------------------------------------------- */

bool op_next_watched(const struct kv_op *op, struct watched *watched)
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

void op_multi_start(const struct kv_op *op, size_t *offset)
{
    struct kv_argument skipped;

    *offset = 0;
    for (int64_t i = 0; i < 2 * op->numbers[0]; i++)
        (void)kv_op_next(op, offset, &skipped);
}

bool op_multi_next(const struct kv_op *op, size_t *offset, struct kv_op *inner)
{
    struct kv_argument argument;
    return kv_op_next(op, offset, &argument) && op_parse(argument.bytes, argument.size, inner);
}

uint32_t kv_op_argument_count(const struct kv_op *op)
{
    uint32_t words = op->count;
    struct kv_op inner;
    size_t offset;

    if (op->opcode != KV_OP_MULTI)
        return words;
    op_multi_start(op, &offset);
    while (op_multi_next(op, &offset, &inner))
        words += inner.count;
    return words;
}

bool op_multi_changes(const struct kv_op *op)
{
    struct kv_op inner;
    size_t offset;

    op_multi_start(op, &offset);
    while (op_multi_next(op, &offset, &inner))
        if (kv_op_is_write(&inner))
            return true;
    return false;
}

/* -- Carrying out ------------------------------------------------------------------------------ */

/* Whether every watched key has the expected version. Answers with the start of an array, or with a
 * null array if a version differs. */
static bool begin(const struct kv *kv, const struct op_context *ctx, size_t *offset)
{
    const struct kv_op *op = ctx->op;
    struct watched watched = { 0 };
    struct found found;

    while (op_next_watched(op, &watched)) {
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

void op_multi(struct kv *kv, const struct op_context *ctx)
{
    struct kv_op inner;
    size_t offset;

    if (!begin(kv, ctx, &offset))
        return;
    while (op_multi_next(ctx->op, &offset, &inner)) {
        kv_op_apply(kv, &inner, ctx->listener);
        kv_step(kv, 0);
    }
}

/* It has the bounds of an entry, but is no part of one. */
void op_multi_read(const struct kv *kv, const struct op_context *ctx)
{
    struct store *store = kv->store;
    const uint64_t of_entry = store->read_work;
    struct kv_op inner;
    size_t offset;

    if (!begin(kv, ctx, &offset))
        return;
    const struct kv_listener counting = reply_count_begin(store, ctx->listener);
    store->read_work = 0;
    while (op_multi_next(ctx->op, &offset, &inner)) {
        kv_ask(kv, &inner, ctx->clock_ms, &counting);
        kv_step(kv, 0);
    }
    store->read_work = of_entry;
    reply_count_end(store);
}
