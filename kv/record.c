#include "kv/record.h"

#include <assert.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/dispatch.h"
#include "kv/held.h"
#include "kv/store/state.h"

#define FLAG_IDENTITY 0x01u

/* Whether the type is known, its unused fields are 0, and the value is not too long. */
static bool is_valid(const struct kv_record *record)
{
    if (record->value_size > (record->type == KV_RECORD_OP ? KV_OP_SIZE_MAX : KV_VALUE_SIZE_MAX))
        return false;
    switch (record->type) {
    case KV_RECORD_SET:
        return record->compare == 0;
    case KV_RECORD_CAS:
        return true;
    case KV_RECORD_DELETE:
        return record->value_size == 0 && record->ttl_ms == 0 && record->compare == 0;
    case KV_RECORD_OP:
        return record->key_size == 0 && record->ttl_ms == 0 && record->compare == 0;
    }
    return false;
}

/* Whether the value of a KV_RECORD_OP is a valid op that changes something. Other records may have
 * any value. */
static bool has_valid_value(const struct kv_record *record, const struct kv_breath *breath)
{
    struct kv_op op;
    if (record->type != KV_RECORD_OP)
        return true;
    if (record->op != NULL)
        return kv_op_check(record->op, breath) && kv_opcode_is_logged(record->op->opcode);
    if (record->value_size < KV_OP_HEADER_SIZE)
        return false;
    kv_op_read(record->value, record->value_size, &op);
    return kv_op_check(&op, breath) && kv_opcode_is_logged(op.opcode);
}

/* -- Ops --------------------------------------------------------------------------------------- */

enum kv_record_type kv_record_type_of(const struct kv_op *op)
{
    bool has_time = (op->options & KV_AT_FROM_NOW) != 0;
    bool is_plain = op->database == 0 && (op->options & ~(KV_AT_FROM_NOW | KV_AT_OLD)) == 0 &&
                    (!has_time || op->numbers[0] > 0);
    const enum op_short_record form =
        is_plain ? kv_op_def(op->opcode)->short_record : OP_NO_SHORT_RECORD;

    if (form == OP_SHORT_SET)
        return KV_RECORD_SET;
    if (form == OP_SHORT_CAS)
        return KV_RECORD_CAS;
    return form == OP_SHORT_DELETE && op->count == 1 ? KV_RECORD_DELETE : KV_RECORD_OP;
}

struct kv_record kv_record_of(const struct kv_op *op)
{
    struct kv_argument key = { 0 }, value = { 0 };
    enum kv_record_type type = kv_record_type_of(op);
    size_t offset = 0;

    if (type == KV_RECORD_OP)
        return (struct kv_record){ .type = KV_RECORD_OP,
                                   .op = op,
                                   .value_size = (uint32_t)kv_op_size(op) };
    (void)(kv_op_next(op, &offset, &key) && kv_op_next(op, &offset, &value));
    return (struct kv_record){
        .type = type,
        .ttl_ms = (uint64_t)op->numbers[0],
        .compare = (uint64_t)op->numbers[1],
        .key_size = (uint16_t)key.size,
        .value_size = value.size,
        .key = key.bytes,
        .value = value.bytes,
    };
}

struct kv_op kv_record_op(const struct kv_record *record)
{
    static const enum kv_opcode opcodes[] = {
        [KV_RECORD_SET] = KV_OP_SET, [KV_RECORD_CAS] = KV_OP_CAS, [KV_RECORD_DELETE] = KV_OP_DEL
    };
    struct kv_op op;

    assert(record->type >= KV_RECORD_SET && record->type <= KV_RECORD_OP);
    if (record->type == KV_RECORD_OP) {
        kv_op_read(record->value, record->value_size, &op);
    } else {
        op = (struct kv_op){
            .opcode = opcodes[record->type],
            .options = record->type == KV_RECORD_DELETE ? 0 : KV_AT_OLD,
            .value_max = KV_VALUE_SIZE_MAX,
            .numbers = { (int64_t)record->ttl_ms, (int64_t)record->compare },
        };
        kv_op_add(&op, record->key, record->key_size);
        if (record->type != KV_RECORD_DELETE)
            kv_op_add(&op, record->value, record->value_size);
    }
    op.slot = record->slot;
    op.key_hash = record->key_hash;
    return op;
}

/* -- Bytes ------------------------------------------------------------------------------------- */

size_t kv_record_size(const struct kv_record *record)
{
    size_t size = KV_RECORD_HEADER_SIZE;
    if (record->has_identity)
        size += KV_RECORD_IDENTITY_SIZE;
    return size + record->key_size + record->value_size;
}

size_t kv_record_encode_front(const struct kv_record *record, uint8_t *bytes)
{
    assert(is_valid(record)); /* otherwise no node could decode it */
    /* A longer op was checked by the caller, which can send signs of life meanwhile. */
    assert(record->value_size > KV_BREATH_BYTES || has_valid_value(record, NULL));

    bytes_store(bytes, 1, record->type);
    bytes_store(bytes + 1, 1, record->has_identity ? FLAG_IDENTITY : 0);
    bytes_store(bytes + 2, 2, record->key_size);
    bytes_store(bytes + 4, 4, record->value_size);
    bytes_store(bytes + 8, 8, record->ttl_ms);
    bytes_store(bytes + 16, 8, record->compare);
    uint8_t *end = bytes + KV_RECORD_HEADER_SIZE;
    if (record->has_identity) {
        bytes_store(end, 8, record->client);
        bytes_store(end + 8, 8, record->sequence);
        end += KV_RECORD_IDENTITY_SIZE;
    }
    if (record->key_size > 0)
        memcpy(end, record->key, record->key_size);
    end += record->key_size;

    assert((size_t)(end - bytes) == kv_record_size(record) - record->value_size);
    return (size_t)(end - bytes);
}

size_t kv_record_encode(const struct kv_record *record, uint8_t *bytes)
{
    size_t size = kv_record_encode_front(record, bytes);
    if (record->op != NULL)
        kv_op_encode(record->op, bytes + size);
    else if (record->value_size > 0)
        memcpy(bytes + size, record->value, record->value_size);
    return size + record->value_size;
}

/* Sizes are compared with the bytes that remain, and never added up, so that no input can cause an
 * overflow. */
size_t kv_record_check(const uint8_t *bytes, size_t size, struct kv_record *record,
                       const struct kv_breath *breath)
{
    if (size < KV_RECORD_HEADER_SIZE)
        return 0;
    uint8_t type = bytes[0];
    uint8_t flags = bytes[1];
    if (type < KV_RECORD_SET || type > KV_RECORD_OP || (flags & ~FLAG_IDENTITY) != 0)
        return 0;

    struct kv_record found = {
        .type = (enum kv_record_type)type,
        .has_identity = (flags & FLAG_IDENTITY) != 0,
        .key_size = (uint16_t)bytes_load(bytes + 2, 2),
        .value_size = (uint32_t)bytes_load(bytes + 4, 4),
        .ttl_ms = bytes_load(bytes + 8, 8),
        .compare = bytes_load(bytes + 16, 8),
    };
    if (!is_valid(&found))
        return 0;

    const uint8_t *rest = bytes + KV_RECORD_HEADER_SIZE;
    size_t rest_size = size - KV_RECORD_HEADER_SIZE;
    if (found.has_identity) {
        if (rest_size < KV_RECORD_IDENTITY_SIZE)
            return 0;
        found.client = bytes_load(rest, 8);
        found.sequence = bytes_load(rest + 8, 8);
        rest += KV_RECORD_IDENTITY_SIZE;
        rest_size -= KV_RECORD_IDENTITY_SIZE;
    }
    if (rest_size < found.key_size)
        return 0;
    found.key = rest;
    rest += found.key_size;
    rest_size -= found.key_size;
    if (rest_size < found.value_size)
        return 0;
    found.value = rest;
    rest += found.value_size;
    if (!has_valid_value(&found, breath))
        return 0;

    *record = found;
    return (size_t)(rest - bytes);
}

/* -- Applying ---------------------------------------------------------------------------------- */

void kv_apply(struct kv *kv, const struct kv_record *record, const struct kv_listener *listener)
{
    const struct kv_op op = kv_record_op(record);

    if (record->has_identity && kv_op_holds(&op))
        held_apply_pop(kv, &op, record->client, record->sequence, listener);
    else
        kv_op_apply(kv, &op, listener);
}

/* Prefetches only the first key of each record. An op with many keys prefetches the others
 * itself. */
void kv_prefetch_records(const struct kv *kv, struct kv_record *records, uint32_t count)
{
    struct kv_key keys[KV_PREFETCH_MAX];

    assert(count <= KV_PREFETCH_MAX);
    if (count == 0)
        return;
    for (uint32_t i = 0; i < count; i++) {
        const struct kv_record *record = &records[i];
        keys[i] = record->type == KV_RECORD_OP
                      ? kv_op_key(record->value)
                      : (struct kv_key){ .bytes = record->key, .size = record->key_size };
    }
    kv_prefetch(kv, keys, count);
    kv_prefetch_growth(kv, keys, count);
    for (uint32_t i = 0; i < count; i++) {
        records[i].slot = keys[i].slot;
        records[i].key_hash = keys[i].hash;
    }
}
