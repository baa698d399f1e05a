#include "kv/types/increment.h"

bool sum_integer(const struct op_context *ctx, const struct kv_argument *old,
                 enum kv_error not_a_number, struct sum *sum)
{
    int64_t number = 0;

    if (old != NULL && !op_parse_number(old->bytes, old->size, &number)) {
        op_reply_error(ctx, not_a_number);
        return false;
    }
    if (__builtin_add_overflow(number, ctx->op->numbers[0], &sum->number)) {
        op_reply_error(ctx, KV_OVERFLOW);
        return false;
    }
    uint32_t start = op_print_number(sum->room, sum->number);
    sum->text = (struct kv_argument){ sum->room + start, OP_NUMBER_SIZE - start };
    return !op_is_too_long(ctx, sum->text.size);
}

static bool read_decimal(const struct op_context *ctx, const struct kv_argument *text,
                         enum kv_error not_a_decimal, struct decimal *number)
{
    enum decimal_text result = decimal_read(text->bytes, text->size, number);
    if (result == DECIMAL_READ)
        return true;
    op_reply_error(ctx, result == DECIMAL_TOO_LARGE ? KV_DECIMAL_OVERFLOW : not_a_decimal);
    return false;
}

bool sum_decimal(const struct op_context *ctx, const struct kv_argument *old,
                 const struct kv_argument *increment, enum kv_error not_a_decimal, struct sum *sum)
{
    struct decimal number = { 0 }, added;

    if ((old != NULL && !read_decimal(ctx, old, not_a_decimal, &number)) ||
        !read_decimal(ctx, increment, KV_NOT_A_DECIMAL, &added))
        return false;
    if (!decimal_add(&number, &added)) {
        op_reply_error(ctx, KV_DECIMAL_OVERFLOW);
        return false;
    }
    sum->text = (struct kv_argument){ sum->room, decimal_print(&number, sum->room) };
    return !op_is_too_long(ctx, sum->text.size);
}
