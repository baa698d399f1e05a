/* Calls about keys, whatever their values. */
#include "kv/op/context.h"
#include "kv/op/work.h"

/* Whether the entry has the work left to give this value another key. If
 * not, answers with an error. */
static bool may_copy(const struct kv *kv, const struct job *job, const struct kv_item *item)
{
    const struct collection_value value = kv_collection_of(item);
    const struct collection_sums sums = collection_sums(&value);
    const uint64_t work = job->op->opcode == KV_OP_COPY ? work_to_walk(sums.count, sums.bytes) : 0;

    return work_take(kv, job, work + (uint64_t)item->value_size * WORK_BYTE);
}

/* Gives the key `to` the value and expiry of `from`. */
static void copy_key(struct kv *kv, const struct found *from, const struct kv_argument *to)
{
    struct place place = kv_find_place(kv, to->bytes, to->size);

    job_write_copy(kv, &place, &from->item, from->item.expires_ms);
}

void job_rename(struct kv *kv, const struct job *job)
{
    struct kv_argument arguments[2]; /* key, new key */
    struct found old, new;

    job_arguments(job, arguments, 2);
    if (!job_find(kv, &arguments[0], &old)) {
        job_tell_error(job, KV_NO_KEY);
        return;
    }
    if (job_has(job, KV_IF_ABSENT) && job_find(kv, &arguments[1], &new)) {
        job_tell_number(job, 0);
        return;
    }
    if (!job_is_same(&arguments[0], &arguments[1])) {
        if (!may_copy(kv, job, &old.item))
            return;
        copy_key(kv, &old, &arguments[1]);
        (void)job_find(kv, &arguments[0], &old); /* the write may have moved the item */
        job_remove(kv, &old.place);
    }
    if (job_has(job, KV_IF_ABSENT))
        job_tell_number(job, 1);
    else
        job_tell(job, KV_ANSWER_OK);
}

void job_copy(struct kv *kv, const struct job *job)
{
    struct kv *to = kv_database_of(kv, job_database(job->op, 1));
    struct kv_argument arguments[2]; /* key, new key */
    struct found old, new;

    job_arguments(job, arguments, 2);
    bool is_possible = job_find(kv, &arguments[0], &old) &&
                       !(job_has(job, KV_IF_ABSENT) && job_find(to, &arguments[1], &new));
    if (is_possible && !may_copy(kv, job, &old.item))
        return;
    if (is_possible) {
        kv->store->copied_bytes += kv_pages_size(kv, &old.item);
        copy_key(to, &old, &arguments[1]);
    }
    job_tell_number(job, is_possible);
}

void job_move(struct kv *kv, const struct job *job)
{
    struct kv *to = kv_database_of(kv, job_database(job->op, 1));
    struct kv_argument arguments[2]; /* key, new key */
    struct found old, new;

    job_arguments(job, arguments, 2);
    bool is_possible = job_find(kv, &arguments[0], &old) && !job_find(to, &arguments[1], &new);
    if (is_possible && !may_copy(kv, job, &old.item))
        return;
    if (is_possible) {
        copy_key(to, &old, &arguments[1]);
        (void)job_find(kv, &arguments[0], &old); /* the items may have moved */
        job_remove(kv, &old.place);
    }
    job_tell_number(job, is_possible);
}

void job_keys(const struct kv *kv, const struct job *job)
{
    job_tell_number(job, (int64_t)kv->keys);
}

/* Approximate: slabs round sizes up, and other structures have spare room. */
#define ITEM_BYTES 24
#define EXPIRY_BYTES 18

void job_memory(const struct kv *kv, const struct job *job)
{
    struct found found;

    if (!job_find_first(kv, job, &found)) {
        job_tell(job, KV_ANSWER_NULL);
        return;
    }
    uint64_t size = (uint64_t)found.item.key_size + found.item.value_size + ITEM_BYTES;
    if (found.item.expires_ms != 0)
        size += EXPIRY_BYTES;
    job_tell_number(job, (int64_t)(size + kv_pages_size(kv, &found.item)));
}
