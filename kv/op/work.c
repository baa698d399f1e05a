#include "kv/op/work.h"

void kv_set_limits(struct kv *kv, const struct kv_limits *limits)
{
    kv->store->limits = *limits;
}

uint64_t kv_work_done(const struct kv *kv)
{
    return kv->store->work;
}

static bool is_change(const struct job *job)
{
    return job->op->opcode < KV_OP_GET;
}

uint64_t work_left(const struct kv *kv, const struct job *job)
{
    const struct store *store = kv->store;
    uint64_t done = told_is_counted(store) ? store->read_work : 0;

    if (is_change(job) && !store->limits.is_level_5)
        return UINT64_MAX;
    if (is_change(job))
        done = store->work - store->work_before;
    return done < KV_WORK_MAX - WORK_SHORT ? KV_WORK_MAX - done : WORK_SHORT;
}

void work_count(const struct kv *kv, const struct job *job, uint64_t work)
{
    if (is_change(job))
        kv->store->work += work;
    else if (told_is_counted(kv->store))
        kv->store->read_work += work;
}

bool work_take(const struct kv *kv, const struct job *job, uint64_t work)
{
    if (work > WORK_SHORT && work > work_left(kv, job)) {
        work_refuse(job, KV_BOUND_WORK);
        return false;
    }
    work_count(kv, job, work);
    return true;
}

void work_refuse(const struct job *job, enum kv_bound bound)
{
    job_tell_answer(job, &(struct kv_answer){ KV_ANSWER_ERROR, KV_TOO_MUCH, .number = bound });
}

/* -- Answers ----------------------------------------------------------------------------------- */

static void count_piece(void *context, const struct kv_answer *piece)
{
    struct store *store = (struct store *)context;

    store->told += TOLD_PIECE_BYTES + (uint64_t)piece->size;
    store->counted->tell(store->counted->context, piece);
}

struct kv_listener told_begin(struct store *store, const struct kv_listener *listener)
{
    assert(!told_is_counted(store));
    store->counted = listener;
    return (struct kv_listener){ count_piece, store };
}

void told_end(struct store *store)
{
    store->counted = NULL;
    store->told = 0;
}

bool told_fits(const struct store *store, const struct job *job, uint64_t size)
{
    if (size > told_room(store))
        work_refuse(job, KV_BOUND_ANSWER);
    return size <= told_room(store);
}
