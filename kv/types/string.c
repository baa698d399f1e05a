/* Calls that read and write strings, whole and in part. */
#include <assert.h>
#include <string.h>

#include "kv/op/context.h"

/* -- Writing whole values ---------------------------------------------------------------------- */

static void write_argument(struct kv *kv, struct place *place, const struct kv_argument *value,
                           uint64_t expires_ms)
{
    const struct content content = { value->bytes, value->size, expires_ms };
    job_write(kv, place, &content);
}

void job_set(struct kv *kv, const struct job *job)
{
    struct kv_argument arguments[2]; /* key, value */
    struct found old;
    uint64_t expires_ms;

    job_arguments(job, arguments, 2);
    if (job_is_too_long(job, arguments[1].size) || !job_expires_later(kv, job, &expires_ms))
        return;
    bool is_plain = !job_has(job, KV_IF_ABSENT | KV_IF_PRESENT | KV_WITH_OLD | KV_KEEP_EXPIRY);
    if (is_plain) /* the old value does not matter */
        old.place = job_first_place(kv, job);
    bool exists = !is_plain && job_find_first(kv, job, &old);
    bool is_refused = exists ? job_has(job, KV_IF_ABSENT) : job_has(job, KV_IF_PRESENT);
    if (exists && job_has(job, KV_WITH_OLD))
        job_tell_value(job, &old.item);
    else if (is_refused || job_has(job, KV_WITH_OLD))
        job_tell(job, KV_ANSWER_NULL);
    if (is_refused)
        return;
    if (exists && job_has(job, KV_KEEP_EXPIRY))
        expires_ms = old.item.expires_ms;
    write_argument(kv, &old.place, &arguments[1], expires_ms);
    if (!job_has(job, KV_WITH_OLD))
        job_tell_answer(job, &(struct kv_answer){ .type = KV_ANSWER_OK,
                                                  .number = (int64_t)kv->store->last_version });
}

void job_set_version(struct kv *kv, const struct job *job)
{
    struct kv_argument arguments[2]; /* key, value */
    struct found old;
    uint64_t expires_ms;

    job_arguments(job, arguments, 2);
    if (job_is_too_long(job, arguments[1].size) || !job_expires_later(kv, job, &expires_ms))
        return;
    uint64_t version = job_find_first(kv, job, &old) ? old.item.version : 0;
    if (version != (uint64_t)job->op->numbers[1]) {
        const struct kv_answer answer = {
            .type = KV_ANSWER_ERROR,
            .error = KV_OTHER_VERSION,
            .number = (int64_t)version,
        };
        job_tell_answer(job, &answer);
        return;
    }
    write_argument(kv, &old.place, &arguments[1], expires_ms);
    job_tell_answer(job, &(struct kv_answer){ .type = KV_ANSWER_NUMBER,
                                              .form = KV_FORM_VERSION,
                                              .number = (int64_t)kv->store->last_version });
}

/* Whether the key of any pair exists. */
static bool any_exists(const struct kv *kv, const struct kv_op *op)
{
    struct kv_argument key, value;
    struct found found;
    struct keys keys = { 0 };

    while (job_next_key(kv, op, 2, &keys, &key) && kv_op_next(op, &keys.offset, &value))
        if (job_find(kv, &key, &found))
            return true;
    return false;
}

static uint32_t longest_value(const struct kv_op *op)
{
    struct kv_argument key, value;
    size_t offset = 0;
    uint32_t longest = 0;

    while (kv_op_next(op, &offset, &key) && kv_op_next(op, &offset, &value))
        longest = value.size > longest ? value.size : longest;
    return longest;
}

void job_set_many(struct kv *kv, const struct job *job)
{
    struct kv_argument key, value;
    struct keys keys = { 0 };

    if (job_is_too_long(job, longest_value(job->op)))
        return;
    if (job_has(job, KV_IF_ABSENT) && any_exists(kv, job->op)) {
        job_tell_number(job, 0);
        return;
    }
    while (job_next_key(kv, job->op, 2, &keys, &key) && kv_op_next(job->op, &keys.offset, &value)) {
        kv_step(kv, key.size);
        struct place place = kv_find_place(kv, key.bytes, key.size);
        write_argument(kv, &place, &value, 0);
    }
    if (job_has(job, KV_IF_ABSENT))
        job_tell_number(job, 1);
    else
        job_tell(job, KV_ANSWER_OK);
}

void job_delete(struct kv *kv, const struct job *job)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };
    int64_t deleted = 0;

    while (job_next_key(kv, job->op, 1, &keys, &key)) {
        if (!(keys.count == 1 ? job_find_first(kv, job, &found) : job_find(kv, &key, &found)))
            continue;
        if (job_has(job, KV_WITH_OLD))
            job_tell_value(job, &found.item);
        job_remove(kv, &found.place);
        deleted++;
    }
    if (!job_has(job, KV_WITH_OLD))
        job_tell_number(job, deleted);
    else if (deleted == 0)
        job_tell(job, KV_ANSWER_NULL);
}

/* -- Writing a part ---------------------------------------------------------------------------- */

/* Answers with the new length. */
static void overwrite(struct kv *kv, const struct job *job, struct found *old, uint64_t offset,
                      const struct kv_argument *bytes)
{
    uint64_t size = old->item.value_size;

    if (offset + bytes->size > size) /* no overflow: `offset` was a signed number */
        size = offset + bytes->size;
    if (job_may_stretch(kv, job, old->item.value_size, size))
        job_tell_number(job, job_write_part(kv, job, old, offset, bytes));
}

void job_append(struct kv *kv, const struct job *job)
{
    struct kv_argument arguments[2]; /* key, bytes */
    struct found old;

    job_arguments(job, arguments, 2);
    (void)job_find_first(kv, job, &old);
    overwrite(kv, job, &old, old.item.value_size, &arguments[1]);
}

void job_set_range(struct kv *kv, const struct job *job)
{
    struct kv_argument arguments[2]; /* key, bytes */
    struct found old;

    job_arguments(job, arguments, 2);
    (void)job_find_first(kv, job, &old);
    if (arguments[1].size == 0)
        job_tell_number(job, old.item.value_size);
    else
        overwrite(kv, job, &old, (uint64_t)job->op->numbers[0], &arguments[1]);
}

/* -- Reading ----------------------------------------------------------------------------------- */

/* The value, if it is a string. */
static void tell_value(const struct job *job, bool is_there, const struct found *found)
{
    if (is_there && found->item.type == KV_TYPE_STRING)
        job_tell_value(job, &found->item);
    else
        job_tell(job, KV_ANSWER_NULL);
}

void job_get(const struct kv *kv, const struct job *job)
{
    struct found found;

    bool is_there = job_find_first(kv, job, &found);
    tell_value(job, is_there, &found);
}

void job_get_many(const struct kv *kv, const struct job *job)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };

    job_tell_array(job, job->op->count);
    while (job_next_key(kv, job->op, 1, &keys, &key)) {
        bool is_there = job_find(kv, &key, &found);
        tell_value(job, is_there, &found);
    }
}

void job_length(const struct kv *kv, const struct job *job)
{
    struct found found;

    (void)job_find_first(kv, job, &found);
    job_tell_number(job, found.item.value_size);
}

/* All strings are stored in the same way. The answers are what Redis would say of a number, a short
 * value and a long one. */
#define SHORT_SIZE_MAX 44

static const char *encoding_of(const struct kv_item *item)
{
    int64_t number;

    if (item->type == KV_TYPE_STREAM)
        return "stream";
    if (item->type != KV_TYPE_STRING)
        return !item->is_large                    ? "listpack"
               : item->type == KV_TYPE_LIST       ? "quicklist"
               : item->type == KV_TYPE_SORTED_SET ? "skiplist"
                                                  : "hashtable";
    if (job_parse_number(item->value, item->value_size, &number))
        return "int";
    return item->value_size <= SHORT_SIZE_MAX ? "embstr" : "raw";
}

void job_encoding(const struct kv *kv, const struct job *job)
{
    struct found found;

    if (!job_find_first(kv, job, &found)) {
        job_tell(job, KV_ANSWER_NULL);
        return;
    }
    const char *word = encoding_of(&found.item);
    job_tell_bytes(job, (const uint8_t *)word, (uint32_t)strlen(word));
}

void job_get_range(const struct kv *kv, const struct job *job)
{
    struct found found;

    (void)job_find_first(kv, job, &found);
    struct range range = job_range(job->op, found.item.value_size, true);
    job_tell_bytes(job, found.item.value + range.from, (uint32_t)range.size);
}

void job_exists(const struct kv *kv, const struct job *job)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };
    int64_t there = 0;

    while (job_next_key(kv, job->op, 1, &keys, &key))
        there += job_find(kv, &key, &found);
    job_tell_number(job, there);
}

void job_type(const struct kv *kv, const struct job *job)
{
    static const char *const names[] = {
        [KV_TYPE_STRING] = "string",   [KV_TYPE_LIST] = "list", [KV_TYPE_SET] = "set",
        [KV_TYPE_SORTED_SET] = "zset", [KV_TYPE_HASH] = "hash", [KV_TYPE_STREAM] = "stream",
    };
    struct found found;

    job_tell_word(job, job_find_first(kv, job, &found) ? names[found.item.type] : "none");
}

void job_version(const struct kv *kv, const struct job *job)
{
    struct kv_argument key;
    struct found found;
    struct keys keys = { 0 };

    job_tell_array(job, job->op->count);
    while (job_next_key(kv, job->op, 1, &keys, &key)) {
        (void)job_find(kv, &key, &found);
        job_tell_number(job, (int64_t)found.item.version);
    }
}

void job_get_version(const struct kv *kv, const struct job *job)
{
    struct found found;

    if (!job_find_first(kv, job, &found)) {
        job_tell(job, KV_ANSWER_NULL);
        return;
    }
    job_tell_array(job, 3);
    job_tell_value(job, &found.item);
    job_tell_number(job, (int64_t)found.item.version);
    job_tell_number(job, job_left_ms(job, found.item.expires_ms));
}

void job_say(const struct kv *kv, const struct job *job)
{
    struct kv_argument said;

    (void)kv;
    job_arguments(job, &said, 1);
    const struct kv_answer answer = {
        .type = job_has(job, KV_AS_WORD)    ? KV_ANSWER_WORD
                : job_has(job, KV_AS_ERROR) ? KV_ANSWER_REFUSAL
                                            : KV_ANSWER_BYTES,
        .bytes = said.bytes,
        .size = said.size,
    };
    job_tell_answer(job, &answer);
}
