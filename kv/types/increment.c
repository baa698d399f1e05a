/* Calls that add to a number: a string, or a field of a hash. */
#include "kv/base/decimal.h"
#include "kv/op/context.h"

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

/* -- Sums -------------------------------------------------------------------------------------- */

/* The new value. */
struct sum {
    int64_t number;
    uint8_t room[DECIMAL_PRINTED_MAX];
    struct kv_argument text;
};

/* These compute the sum of the call's number and an old value; an empty one is no number. If there
 * is no sum, they answer with an error and return false. */

static bool add(const struct op_context *ctx, const struct kv_argument *old,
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

static bool add_decimal(const struct op_context *ctx, const struct kv_argument *old,
                        const struct kv_argument *increment, enum kv_error not_a_decimal,
                        struct sum *sum)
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

/* -- Strings ----------------------------------------------------------------------------------- */

static void write_sum(struct kv *kv, struct found *old, const struct sum *sum)
{
    const struct content content = { sum->text.bytes, sum->text.size, old->item.expires_ms };

    op_write(kv, &old->place, &content);
}

void op_add(struct kv *kv, const struct op_context *ctx)
{
    struct found old;
    struct sum sum;

    bool exists = op_find_first(kv, ctx, &old);
    const struct kv_argument value = { old.item.value, old.item.value_size };
    if (!add(ctx, exists ? &value : NULL, KV_NOT_A_NUMBER, &sum))
        return;
    write_sum(kv, &old, &sum);
    op_reply_number(ctx, sum.number);
}

void op_add_decimal(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, decimal */
    struct found old;
    struct sum sum;

    op_arguments(ctx, arguments, 2);
    bool exists = op_find_first(kv, ctx, &old);
    const struct kv_argument value = { old.item.value, old.item.value_size };
    if (!add_decimal(ctx, exists ? &value : NULL, &arguments[1], KV_NOT_A_DECIMAL, &sum))
        return;
    write_sum(kv, &old, &sum);
    op_reply_bytes(ctx, sum.text.bytes, sum.text.size);
}

/* -- Fields of hashes -------------------------------------------------------------------------- */

/* Returns false if no snapshot could have the element, since the sum can be longer than the call's
 * number. It has then answered with an error. */
static bool put_sum(struct kv *kv, const struct op_context *ctx, struct opened *hash,
                    const struct kv_argument *field, const struct sum *sum)
{
    const struct element element = { .name = *field, .value = sum->text };

    if (element_size(KV_TYPE_HASH, &element) > KV_VALUE_SIZE_MAX) {
        op_reply_error(ctx, KV_TOO_LONG);
        return false;
    }
    (void)op_put(kv, hash, &element);
    op_end_change(kv, hash);
    return true;
}

void op_add_to_field(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, field */
    struct element old;
    struct opened hash;
    struct sum sum;

    op_arguments(ctx, arguments, 2);
    op_open(kv, ctx, &hash);
    bool exists = collection_get(&hash.elements, &arguments[1], &old);
    if (!add(ctx, exists ? &old.value : NULL, KV_FIELD_NOT_A_NUMBER, &sum))
        return;
    if (put_sum(kv, ctx, &hash, &arguments[1], &sum))
        op_reply_number(ctx, sum.number);
}

void op_add_decimal_to_field(struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[3]; /* key, field, decimal */
    struct element old;
    struct opened hash;
    struct sum sum;

    op_arguments(ctx, arguments, 3);
    op_open(kv, ctx, &hash);
    bool exists = collection_get(&hash.elements, &arguments[1], &old);
    if (!add_decimal(ctx, exists ? &old.value : NULL, &arguments[2], KV_FIELD_NOT_A_DECIMAL, &sum))
        return;
    if (put_sum(kv, ctx, &hash, &arguments[1], &sum))
        op_reply_bytes(ctx, sum.text.bytes, sum.text.size);
}
