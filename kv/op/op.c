#include "kv/op/op.h"

#include <assert.h>
#include <string.h>

#include "kv/base/bytes.h"

size_t kv_argument_encode(const struct kv_argument *argument, uint8_t *bytes)
{
    bytes_store(bytes, 4, argument->size);
    if (argument->size > 0)
        memcpy(bytes + 4, argument->bytes, argument->size);
    return kv_argument_size(argument->size);
}

void kv_op_encode_arguments(const struct kv_op *op, uint8_t *bytes)
{
    if (op->arguments == NULL) {
        for (size_t i = 0, at = 0; at < op->arguments_size; i++)
            at += kv_argument_encode(&op->pair[i], bytes + at);
    } else if (op->arguments != bytes && op->arguments_size > 0) {
        memcpy(bytes, op->arguments, op->arguments_size);
    }
}

void kv_op_encode(const struct kv_op *op, uint8_t *bytes)
{
    bytes_store(bytes, 2, op->opcode);
    bytes_store(bytes + 2, 2, op->options);
    bytes_store(bytes + 4, 4, op->value_max);
    bytes_store(bytes + 8, 8, (uint64_t)op->numbers[0]);
    bytes_store(bytes + 16, 8, (uint64_t)op->numbers[1]);
    bytes_store(bytes + 24, 4, op->count);
    bytes_store(bytes + 28, 4, op->database);
    kv_op_encode_arguments(op, bytes + KV_OP_HEADER_SIZE);
}

void kv_op_encode_argument(const struct kv_op *op, uint8_t *bytes)
{
    bytes_store(bytes, 4, kv_op_size(op));
    kv_op_encode(op, bytes + 4);
}

bool op_parse(const uint8_t *bytes, size_t size, struct kv_op *op)
{
    if (size < KV_OP_HEADER_SIZE)
        return false;
    *op = (struct kv_op){
        .opcode = (enum kv_opcode)bytes_load(bytes, 2),
        .options = (uint16_t)bytes_load(bytes + 2, 2),
        .value_max = (uint32_t)bytes_load(bytes + 4, 4),
        .numbers = { (int64_t)bytes_load(bytes + 8, 8), (int64_t)bytes_load(bytes + 16, 8) },
        .count = (uint32_t)bytes_load(bytes + 24, 4),
        .database = (uint32_t)bytes_load(bytes + 28, 4),
        .arguments = bytes + KV_OP_HEADER_SIZE,
        .arguments_size = size - KV_OP_HEADER_SIZE,
    };
    return true;
}

bool kv_op_parse(const uint8_t *bytes, size_t size, struct kv_op *op)
{
    struct kv_argument argument;
    size_t offset = 0;
    uint32_t count = 0;

    if (!op_parse(bytes, size, op) || op->database >= KV_DATABASES)
        return false;
    while (kv_op_next(op, &offset, &argument))
        count++;
    return count == op->count && offset == op->arguments_size;
}

void kv_op_read(const uint8_t *bytes, size_t size, struct kv_op *op)
{
    bool is_whole = op_parse(bytes, size, op);
    assert(is_whole);
}
