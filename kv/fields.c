/* Calls about bit fields. */
#include "kv/fields.h"

#include <string.h>

#include "kv/bytes.h"
#include "kv/job.h"

/* Holds the sum of any two numbers of 64 bits. */
__extension__ typedef __int128 wide;

void kv_field_encode(const struct kv_field *field, uint8_t bytes[KV_FIELD_SIZE])
{
    const uint8_t head[] = { (uint8_t)field->action, (uint8_t)field->overflow, field->is_signed,
                             field->bits };

    memcpy(bytes, head, sizeof head);
    bytes_store(bytes + 4, 8, field->offset);
    bytes_store(bytes + 12, 8, (uint64_t)field->number);
}

/* Reads the next field. Returns false if there is none or it is not valid. */
static bool next_field(const struct kv_call *call, size_t *at, struct kv_field *field)
{
    struct kv_argument argument;

    if (!kv_call_next(call, at, &argument) || argument.size != KV_FIELD_SIZE)
        return false;
    const uint8_t *bytes = argument.bytes;
    *field = (struct kv_field){
        .action = (enum kv_field_action)bytes[0],
        .overflow = (enum kv_field_overflow)bytes[1],
        .is_signed = bytes[2] == 1,
        .bits = bytes[3],
        .offset = bytes_load(bytes + 4, 8),
        .number = (int64_t)bytes_load(bytes + 12, 8),
    };
    return bytes[0] <= KV_FIELD_ADD && bytes[1] <= KV_FIELD_FAIL && bytes[2] <= 1 &&
           field->bits >= 1 && field->bits <= 63 + field->is_signed &&
           field->offset < 8 * (uint64_t)KV_VALUE_SIZE_MAX;
}

/* Sets `at` to the first argument after the key. */
static void start(const struct kv_call *call, size_t *at)
{
    struct kv_argument key;

    *at = 0;
    (void)kv_call_next(call, at, &key);
}

bool job_fields_are_proper(const struct kv_call *call)
{
    struct kv_field field;
    size_t at;

    start(call, &at);
    for (uint32_t i = 1; i < call->count; i++)
        if (!next_field(call, &at, &field) ||
            (call->opcode == KV_CALL_GET_FIELDS && field.action != KV_FIELD_GET))
            return false;
    return true;
}

uint64_t job_fields_end(const struct kv_call *call)
{
    struct kv_field field;
    uint64_t end = 0;
    size_t at;

    start(call, &at);
    while (next_field(call, &at, &field)) {
        uint64_t own = (field.offset + field.bits + 7) / 8;
        end = field.action != KV_FIELD_GET && own > end ? own : end;
    }
    return end;
}

/* -- One field --------------------------------------------------------------------------------- */

/* Reads a field. Bits after the end of the value are 0. */
static wide load(const struct kv_field *field, const uint8_t *value, uint64_t size)
{
    uint64_t number = 0;

    for (uint64_t at = field->offset; at < field->offset + field->bits; at++)
        number = number << 1 | (at / 8 < size ? (uint32_t)value[at / 8] >> (7 - at % 8) & 1u : 0);
    bool is_negative = field->is_signed && number >> (field->bits - 1) != 0;
    return is_negative ? (wide)number - ((wide)1 << field->bits) : (wide)number;
}

static void store(const struct kv_field *field, uint8_t *value, uint64_t number)
{
    for (uint64_t at = field->offset + field->bits; at-- > field->offset; number >>= 1) {
        uint8_t mask = (uint8_t)(0x80u >> at % 8);
        value[at / 8] = (uint8_t)((value[at / 8] & ~mask) | ((number & 1) != 0 ? mask : 0));
    }
}

/* Computes the new value of the field. Returns false if the field must not change. */
static bool change(const struct kv_field *field, wide was, wide *number)
{
    const wide least = field->is_signed ? -((wide)1 << (field->bits - 1)) : 0;
    const wide most = ((wide)1 << (field->bits - field->is_signed)) - 1;

    if (field->action == KV_FIELD_ADD)
        *number = was + field->number;
    else /* as in Redis, a negative number in an unsigned field is a very large one */
        *number = field->is_signed ? (wide)field->number : (wide)(uint64_t)field->number;
    if (*number >= least && *number <= most)
        return true;
    if (field->overflow == KV_FIELD_NEAREST)
        *number = *number < least ? least : most;
    return field->overflow != KV_FIELD_FAIL;
}

/* -- Calls ------------------------------------------------------------------------------------- */

void job_get_fields(const struct kv *kv, const struct job *job)
{
    struct kv_field field;
    struct found found;
    size_t at;

    (void)job_find_first(kv, job, &found);
    job_tell_array(job, job->call->count - 1);
    start(job->call, &at);
    while (next_field(job->call, &at, &field))
        job_tell_number(job, (int64_t)load(&field, found.item.value, found.item.value_size));
}

bool job_fields_change(const struct kv_call *call, const struct kv_item *item)
{
    struct kv_field field;
    wide number;
    size_t at;

    start(call, &at);
    while (next_field(call, &at, &field))
        if (field.action != KV_FIELD_GET &&
            change(&field, load(&field, item->value, item->value_size), &number))
            return true;
    return job_fields_end(call) > item->value_size;
}

/* As in Redis, the value grows to hold all fields that are to be written, even if none of them
 * changes in the end. */
void job_change_fields(struct kv *kv, const struct job *job)
{
    struct kv_field field;
    struct found old;
    size_t at;

    (void)job_find_first(kv, job, &old);
    uint64_t old_size = old.item.value_size, size = job_fields_end(job->call);
    bool has_changed = size > old_size;
    size = has_changed ? size : old_size;
    if (job_is_too_long(job, size))
        return;
    uint8_t *value = job_scratch(kv, size);
    memcpy(value, old.item.value, old_size);
    memset(value + old_size, 0, size - old_size);
    job_tell_array(job, job->call->count - 1);
    start(job->call, &at);
    while (next_field(job->call, &at, &field)) {
        wide was = load(&field, value, size), number;
        if (field.action != KV_FIELD_GET && !change(&field, was, &number)) {
            job_tell(job, KV_ANSWER_NULL);
            continue;
        }
        if (field.action != KV_FIELD_GET) {
            store(&field, value, (uint64_t)number);
            has_changed = true;
        }
        if (field.action == KV_FIELD_ADD)
            was = load(&field, value, size);
        job_tell_number(job, (int64_t)was);
    }
    if (has_changed) {
        const struct content content = { value, (uint32_t)size, old.item.expires_ms };
        job_write(kv, &old.place, &content);
    }
    job_scratch_release(kv, value, size);
}
