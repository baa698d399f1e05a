#include "kv/op/context.h"

#include <assert.h>
#include <string.h>

void op_arguments(const struct op_context *ctx, struct kv_argument *arguments, uint32_t count)
{
    size_t offset = 0;
    assert(count <= ctx->op->count);
    for (uint32_t i = 0; i < count; i++)
        (void)kv_op_next(ctx->op, &offset, &arguments[i]);
}

void op_reply(const struct op_context *ctx, const struct kv_reply *reply)
{
    if (ctx->listener != NULL)
        ctx->listener->on_reply(ctx->listener->context, reply);
}

void op_reply_plain(const struct op_context *ctx, enum kv_reply_type type)
{
    const struct kv_reply reply = { .type = type };
    op_reply(ctx, &reply);
}

void op_reply_number(const struct op_context *ctx, int64_t number)
{
    const struct kv_reply reply = { .type = KV_REPLY_NUMBER, .number = number };
    op_reply(ctx, &reply);
}

void op_reply_array(const struct op_context *ctx, uint32_t count)
{
    const struct kv_reply reply = { .type = KV_REPLY_ARRAY, .number = count };
    op_reply(ctx, &reply);
}

void op_reply_bytes(const struct op_context *ctx, const uint8_t *bytes, uint32_t size)
{
    const struct kv_reply reply = { .type = KV_REPLY_BYTES, .bytes = bytes, .size = size };
    op_reply(ctx, &reply);
}

void op_reply_word(const struct op_context *ctx, const char *word)
{
    const struct kv_reply reply = {
        .type = KV_REPLY_STATUS,
        .bytes = (const uint8_t *)word,
        .size = (uint32_t)strlen(word),
    };
    op_reply(ctx, &reply);
}

void op_reply_error(const struct op_context *ctx, enum kv_error error)
{
    const struct kv_reply reply = { .type = KV_REPLY_ERROR, .error = error };
    op_reply(ctx, &reply);
}

void op_reply_value(const struct op_context *ctx, const struct kv_item *item)
{
    const struct kv_reply reply = {
        .type = KV_REPLY_BYTES,
        .bytes = item->value,
        .size = item->value_size,
        .reference = item->reference,
    };
    op_reply(ctx, &reply);
}

void op_reply_error_text(const struct op_context *ctx, const char *text)
{
    op_reply(ctx, &(struct kv_reply){ .type = KV_REPLY_ERROR_TEXT,
                                      .bytes = (const uint8_t *)text,
                                      .size = (uint32_t)strlen(text) });
}

void op_reply_score(const struct op_context *ctx, double score, enum kv_form form)
{
    int64_t bits;

    memcpy(&bits, &score, sizeof bits);
    op_reply(ctx, &(struct kv_reply){ KV_REPLY_SCORE, .form = form, .number = bits });
}

void op_reply_cursor(const struct op_context *ctx, uint64_t cursor)
{
    uint8_t text[OP_NUMBER_SIZE];
    uint32_t from = op_print_number(text, (int64_t)cursor);
    op_reply_bytes(ctx, text + from, OP_NUMBER_SIZE - from);
}

bool op_parse_number(const uint8_t *text, uint32_t size, int64_t *number)
{
    bool is_negative = size > 0 && text[0] == '-';
    uint32_t at = is_negative;
    uint64_t limit = (uint64_t)INT64_MAX + is_negative;
    uint64_t sum = 0;

    if (size == 1 && text[0] == '0') {
        *number = 0;
        return true;
    }
    if (at == size || size > OP_NUMBER_SIZE || text[at] == '0')
        return false;
    for (; at < size; at++) {
        uint64_t digit = (uint64_t)text[at] - '0';
        if (digit > 9 || sum > (limit - digit) / 10)
            return false;
        sum = sum * 10 + digit;
    }
    *number = is_negative ? (int64_t)(0 - sum) : (int64_t)sum;
    return true;
}

uint32_t op_print_number(uint8_t text[OP_NUMBER_SIZE], int64_t number)
{
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    uint32_t at = OP_NUMBER_SIZE;

    do {
        text[--at] = (uint8_t)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (number < 0)
        text[--at] = '-';
    return at;
}
