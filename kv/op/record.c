#include "kv/op/record.h"

#include <assert.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/op/op.h"

#define FLAG_IDENTITY 0x01u

/* Whether the type is known, its unused fields are 0, and the value is not too long. */
static bool is_proper(const struct kv_command *command)
{
    if (command->value_size > (command->type == KV_CALL ? KV_CALL_SIZE_MAX : KV_VALUE_SIZE_MAX))
        return false;
    switch (command->type) {
    case KV_SET:
        return command->compare == 0;
    case KV_CAS:
        return true;
    case KV_DELETE:
        return command->value_size == 0 && command->ttl_ms == 0 && command->compare == 0;
    case KV_CALL:
        return command->key_size == 0 && command->ttl_ms == 0 && command->compare == 0;
    }
    return false;
}

/* Whether the value of a KV_CALL is a valid call that changes something. Other commands may have
 * any value. */
static bool has_proper_value(const struct kv_command *command, const struct kv_breath *breath)
{
    struct kv_call call;
    if (command->type != KV_CALL)
        return true;
    if (command->call != NULL)
        return kv_call_check(command->call, breath) && command->call->opcode < KV_CALL_GET;
    if (command->value_size < KV_CALL_HEADER_SIZE)
        return false;
    kv_call_read(command->value, command->value_size, &call);
    return kv_call_check(&call, breath) && call.opcode < KV_CALL_GET;
}

/* -- Calls ------------------------------------------------------------------------------------- */

enum kv_command_type kv_command_type_of(const struct kv_call *call)
{
    bool has_time = (call->options & KV_AT_FROM_NOW) != 0;
    bool is_plain = call->database == 0 && (call->options & ~(KV_AT_FROM_NOW | KV_AT_OLD)) == 0 &&
                    (!has_time || call->numbers[0] > 0);

    if (is_plain && call->opcode == KV_CALL_SET)
        return KV_SET;
    if (is_plain && call->opcode == KV_CALL_SET_VERSION)
        return KV_CAS;
    return is_plain && call->opcode == KV_CALL_DELETE && call->count == 1 ? KV_DELETE : KV_CALL;
}

struct kv_command kv_command_of(const struct kv_call *call)
{
    struct kv_argument key = { 0 }, value = { 0 };
    enum kv_command_type type = kv_command_type_of(call);
    size_t offset = 0;

    if (type == KV_CALL)
        return (struct kv_command){ .type = KV_CALL,
                                    .call = call,
                                    .value_size = (uint32_t)kv_call_size(call) };
    (void)(kv_call_next(call, &offset, &key) && kv_call_next(call, &offset, &value));
    return (struct kv_command){
        .type = type,
        .ttl_ms = (uint64_t)call->numbers[0],
        .compare = (uint64_t)call->numbers[1],
        .key_size = (uint16_t)key.size,
        .value_size = value.size,
        .key = key.bytes,
        .value = value.bytes,
    };
}

struct kv_call kv_command_call(const struct kv_command *command)
{
    static const enum kv_opcode opcodes[] = {
        [KV_SET] = KV_CALL_SET, [KV_CAS] = KV_CALL_SET_VERSION, [KV_DELETE] = KV_CALL_DELETE
    };
    struct kv_call call;

    assert(command->type >= KV_SET && command->type <= KV_CALL);
    if (command->type == KV_CALL) {
        kv_call_read(command->value, command->value_size, &call);
    } else {
        call = (struct kv_call){
            .opcode = opcodes[command->type],
            .options = command->type == KV_DELETE ? 0 : KV_AT_OLD,
            .value_max = KV_VALUE_SIZE_MAX,
            .numbers = { (int64_t)command->ttl_ms, (int64_t)command->compare },
        };
        kv_call_add(&call, command->key, command->key_size);
        if (command->type != KV_DELETE)
            kv_call_add(&call, command->value, command->value_size);
    }
    call.slot = command->slot;
    call.key_hash = command->key_hash;
    return call;
}

/* -- Bytes ------------------------------------------------------------------------------------- */

size_t kv_command_size(const struct kv_command *command)
{
    size_t size = KV_COMMAND_HEADER_SIZE;
    if (command->has_identity)
        size += KV_COMMAND_IDENTITY_SIZE;
    return size + command->key_size + command->value_size;
}

size_t kv_command_encode_front(const struct kv_command *command, uint8_t *bytes)
{
    assert(is_proper(command)); /* otherwise no node could decode it */
    /* Who encodes a longer one checks it, with a breath. */
    assert(command->value_size > KV_BREATH_BYTES || has_proper_value(command, NULL));

    bytes_store(bytes, 1, command->type);
    bytes_store(bytes + 1, 1, command->has_identity ? FLAG_IDENTITY : 0);
    bytes_store(bytes + 2, 2, command->key_size);
    bytes_store(bytes + 4, 4, command->value_size);
    bytes_store(bytes + 8, 8, command->ttl_ms);
    bytes_store(bytes + 16, 8, command->compare);
    uint8_t *end = bytes + KV_COMMAND_HEADER_SIZE;
    if (command->has_identity) {
        bytes_store(end, 8, command->client);
        bytes_store(end + 8, 8, command->sequence);
        end += KV_COMMAND_IDENTITY_SIZE;
    }
    if (command->key_size > 0)
        memcpy(end, command->key, command->key_size);
    end += command->key_size;

    assert((size_t)(end - bytes) == kv_command_size(command) - command->value_size);
    return (size_t)(end - bytes);
}

size_t kv_command_encode(const struct kv_command *command, uint8_t *bytes)
{
    size_t size = kv_command_encode_front(command, bytes);
    if (command->call != NULL)
        kv_call_encode(command->call, bytes + size);
    else if (command->value_size > 0)
        memcpy(bytes + size, command->value, command->value_size);
    return size + command->value_size;
}

/* Sizes are compared with the bytes that remain, and never added up, so that no input can cause an
 * overflow. */
size_t kv_command_check(const uint8_t *bytes, size_t size, struct kv_command *command,
                        const struct kv_breath *breath)
{
    if (size < KV_COMMAND_HEADER_SIZE)
        return 0;
    uint8_t type = bytes[0];
    uint8_t flags = bytes[1];
    if (type < KV_SET || type > KV_CALL || (flags & ~FLAG_IDENTITY) != 0)
        return 0;

    struct kv_command found = {
        .type = (enum kv_command_type)type,
        .has_identity = (flags & FLAG_IDENTITY) != 0,
        .key_size = (uint16_t)bytes_load(bytes + 2, 2),
        .value_size = (uint32_t)bytes_load(bytes + 4, 4),
        .ttl_ms = bytes_load(bytes + 8, 8),
        .compare = bytes_load(bytes + 16, 8),
    };
    if (!is_proper(&found))
        return 0;

    const uint8_t *rest = bytes + KV_COMMAND_HEADER_SIZE;
    size_t rest_size = size - KV_COMMAND_HEADER_SIZE;
    if (found.has_identity) {
        if (rest_size < KV_COMMAND_IDENTITY_SIZE)
            return 0;
        found.client = bytes_load(rest, 8);
        found.sequence = bytes_load(rest + 8, 8);
        rest += KV_COMMAND_IDENTITY_SIZE;
        rest_size -= KV_COMMAND_IDENTITY_SIZE;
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
    if (!has_proper_value(&found, breath))
        return 0;

    *command = found;
    return (size_t)(rest - bytes);
}
