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

    return job_parse(argument->bytes, argument->size, &inner) && inner.opcode != KV_OP_MULTI &&
           kv_op_check(&inner, breath);
}

bool job_together_is_proper(const struct kv_op *op, const struct kv_breath *breath)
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
        job_breathe_at(breath, offset, &due);
    }
    return true;
}

/* -- The calls within it ----------------------------------------------------------------------- */

bool job_next_watched(const struct kv_op *op, struct watched *watched)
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

void job_together_start(const struct kv_op *op, size_t *offset)
{
    struct kv_argument skipped;

    *offset = 0;
    for (int64_t i = 0; i < 2 * op->numbers[0]; i++)
        (void)kv_op_next(op, offset, &skipped);
}

bool job_together_next(const struct kv_op *op, size_t *offset, struct kv_op *inner)
{
    struct kv_argument argument;
    return kv_op_next(op, offset, &argument) && job_parse(argument.bytes, argument.size, inner);
}

uint32_t kv_op_argument_count(const struct kv_op *op)
{
    uint32_t words = op->count;
    struct kv_op inner;
    size_t offset;

    if (op->opcode != KV_OP_MULTI)
        return words;
    job_together_start(op, &offset);
    while (job_together_next(op, &offset, &inner))
        words += inner.count;
    return words;
}

bool job_together_changes(const struct kv_op *op)
{
    struct kv_op inner;
    size_t offset;

    job_together_start(op, &offset);
    while (job_together_next(op, &offset, &inner))
        if (kv_op_is_write(&inner))
            return true;
    return false;
}

/* -- Carrying out ------------------------------------------------------------------------------ */

/* Whether every watched key has the expected version. Answers with the start of an array, or with a
 * null array if a version differs. */
static bool begin(const struct kv *kv, const struct job *job, size_t *offset)
{
    const struct kv_op *op = job->op;
    struct watched watched = { 0 };
    struct found found;

    while (job_next_watched(op, &watched)) {
        (void)job_find(kv_database(kv, watched.database), &watched.key, &found);
        if (found.item.version != watched.version) {
            job_tell(job, KV_ANSWER_NULL_ARRAY);
            return false;
        }
    }
    *offset = watched.offset;
    job_tell_array(job, op->count - 2 * (uint32_t)op->numbers[0]);
    return true;
}

void job_together(struct kv *kv, const struct job *job)
{
    struct kv_op inner;
    size_t offset;

    if (!begin(kv, job, &offset))
        return;
    while (job_together_next(job->op, &offset, &inner)) {
        kv_op_apply(kv, &inner, job->listener);
        kv_step(kv, 0);
    }
}

/* It has the bounds of an entry, but is no part of one. */
void job_together_read(const struct kv *kv, const struct job *job)
{
    struct store *store = kv->store;
    const uint64_t of_entry = store->read_work;
    struct kv_op inner;
    size_t offset;

    if (!begin(kv, job, &offset))
        return;
    const struct kv_listener counting = told_begin(store, job->listener);
    store->read_work = 0;
    while (job_together_next(job->op, &offset, &inner)) {
        kv_ask(kv, &inner, job->clock_ms, &counting);
        kv_step(kv, 0);
    }
    store->read_work = of_entry;
    told_end(store);
}
