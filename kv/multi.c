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

/* A call within KV_CALL_TOGETHER cannot be another KV_CALL_TOGETHER, so this recurses only once. */
static bool is_proper_inner(const struct kv_argument *argument, const struct kv_breath *breath)
{
    struct kv_call inner;

    return job_parse(argument->bytes, argument->size, &inner) && inner.opcode != KV_CALL_TOGETHER &&
           kv_call_check(&inner, breath);
}

bool job_together_is_proper(const struct kv_call *call, const struct kv_breath *breath)
{
    struct kv_argument argument;
    size_t offset = 0, due = KV_BREATH_BYTES;

    if (call->numbers[0] > call->count / 2)
        return false;
    for (int64_t i = 0; i < call->numbers[0]; i++)
        if (!kv_call_next(call, &offset, &argument) || argument.size > KV_KEY_SIZE_MAX ||
            !kv_call_next(call, &offset, &argument) || !is_watched_version(&argument))
            return false;
    while (kv_call_next(call, &offset, &argument)) {
        if (!is_proper_inner(&argument, breath))
            return false;
        job_breathe_at(breath, offset, &due);
    }
    return true;
}

/* -- The calls within it ----------------------------------------------------------------------- */

bool job_next_watched(const struct kv_call *call, struct watched *watched)
{
    struct kv_argument version = { 0 };

    if (watched->count == call->numbers[0])
        return false;
    watched->count++;
    (void)kv_call_next(call, &watched->offset, &watched->key);
    (void)kv_call_next(call, &watched->offset, &version);
    watched->version = bytes_load(version.bytes, VERSION_SIZE);
    watched->database = version.size > VERSION_SIZE ? version.bytes[VERSION_SIZE] : 0;
    return true;
}

void job_together_start(const struct kv_call *call, size_t *offset)
{
    struct kv_argument skipped;

    *offset = 0;
    for (int64_t i = 0; i < 2 * call->numbers[0]; i++)
        (void)kv_call_next(call, offset, &skipped);
}

bool job_together_next(const struct kv_call *call, size_t *offset, struct kv_call *inner)
{
    struct kv_argument argument;
    return kv_call_next(call, offset, &argument) && job_parse(argument.bytes, argument.size, inner);
}

uint32_t kv_call_words(const struct kv_call *call)
{
    uint32_t words = call->count;
    struct kv_call inner;
    size_t offset;

    if (call->opcode != KV_CALL_TOGETHER)
        return words;
    job_together_start(call, &offset);
    while (job_together_next(call, &offset, &inner))
        words += inner.count;
    return words;
}

bool job_together_changes(const struct kv_call *call)
{
    struct kv_call inner;
    size_t offset;

    job_together_start(call, &offset);
    while (job_together_next(call, &offset, &inner))
        if (kv_call_changes(&inner))
            return true;
    return false;
}

/* -- Carrying out ------------------------------------------------------------------------------ */

/* Whether every watched key has the expected version. Answers with the start of an array, or with a
 * null array if a version differs. */
static bool begin(const struct kv *kv, const struct job *job, size_t *offset)
{
    const struct kv_call *call = job->call;
    struct watched watched = { 0 };
    struct found found;

    while (job_next_watched(call, &watched)) {
        (void)job_find(kv_database(kv, watched.database), &watched.key, &found);
        if (found.item.version != watched.version) {
            job_tell(job, KV_ANSWER_NULL_ARRAY);
            return false;
        }
    }
    *offset = watched.offset;
    job_tell_array(job, call->count - 2 * (uint32_t)call->numbers[0]);
    return true;
}

void job_together(struct kv *kv, const struct job *job)
{
    struct kv_call inner;
    size_t offset;

    if (!begin(kv, job, &offset))
        return;
    while (job_together_next(job->call, &offset, &inner)) {
        kv_call(kv, &inner, job->listener);
        kv_step(kv, 0);
    }
}

/* It has the bounds of an entry, but is no part of one. */
void job_together_read(const struct kv *kv, const struct job *job)
{
    struct store *store = kv->store;
    const uint64_t of_entry = store->read_work;
    struct kv_call inner;
    size_t offset;

    if (!begin(kv, job, &offset))
        return;
    const struct kv_listener counting = told_begin(store, job->listener);
    store->read_work = 0;
    while (job_together_next(job->call, &offset, &inner)) {
        kv_ask(kv, &inner, job->clock_ms, &counting);
        kv_step(kv, 0);
    }
    store->read_work = of_entry;
    told_end(store);
}
