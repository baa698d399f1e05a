/* Bitmaps: SETBIT, BITOP and their kin. As in Redis, bit 0 is the highest bit of the first byte. */
#include "kv/types/bitmap.h"

#include <string.h>

#include "kv/op/cost.h"

static uint32_t bit_at(const uint8_t *bytes, uint64_t bit)
{
    return (uint32_t)bytes[bit / 8] >> (7 - bit % 8) & 1u;
}

/* -- One bit ----------------------------------------------------------------------------------- */

static void getbit(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;
    uint64_t bit = (uint64_t)ctx->op->numbers[0];

    (void)op_find_first(kv, ctx, &found);
    op_reply_number(ctx, bit / 8 < found.item.value_size ? bit_at(found.item.value, bit) : 0);
}

/* GETBIT key; offset -> the bit. */
OP_DEFINE(GETBIT, LEVEL(3), ACL(OP_READS), .name = "getbit", .types = OP_TYPE_STRING,
          .arguments = { .keys = 1 }, .numbers = { OP_NATURAL }, .read = getbit,
          .cost = cost_small);

static bool bit_changes(const struct kv_op *op, const struct kv_item *item)
{
    const uint64_t bit = (uint64_t)op->numbers[0];

    return bit / 8 >= item->value_size || bit_at(item->value, bit) != op->numbers[1];
}

static void setbit(struct kv *kv, const struct op_context *ctx)
{
    struct found old;
    uint64_t bit = (uint64_t)ctx->op->numbers[0];
    uint32_t wanted = (uint32_t)ctx->op->numbers[1];

    (void)op_find_first(kv, ctx, &old);
    uint64_t old_size = old.item.value_size;
    bool is_within = bit / 8 < old_size;
    uint64_t size = is_within ? old_size : bit / 8 + 1;
    uint32_t was = is_within ? bit_at(old.item.value, bit) : 0;
    if (!op_may_stretch(kv, ctx, old_size, size))
        return;
    if (bit_changes(ctx->op, &old.item)) {
        uint8_t byte = is_within ? old.item.value[bit / 8] : 0;
        if (was != wanted)
            byte ^= (uint8_t)(0x80u >> bit % 8);
        (void)op_write_part(kv, ctx, &old, bit / 8, &(struct kv_argument){ &byte, 1 });
    }
    op_reply_number(ctx, was);
}

static void setbit_cost(const struct estimate *estimate)
{
    cost_extends(estimate, (uint64_t)estimate->op->numbers[0] / 8 + 1);
}

/* SETBIT key; offset, 0 or 1 -> the old bit. Setting a bit to its old value is no change of the
 * key. */
OP_DEFINE(SETBIT, LEVEL(3), ACL(OP_UPDATES), .name = "setbit", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM, .arguments = { .keys = 1 }, .numbers = { OP_NATURAL, OP_BOOLEAN },
          .options = KV_IN_PARTS, .apply = setbit, .cost = setbit_cost,
          .event = { KV_EVENT_STRING, "setbit" });

/* -- Several values ---------------------------------------------------------------------------- */

static void combine_part(uint8_t *bits, const uint8_t *other, uint32_t size,
                         enum bitop_operation how)
{
    for (uint32_t i = 0; i < size; i++) {
        if (how == BITOP_AND)
            bits[i] &= other[i];
        else if (how == BITOP_OR)
            bits[i] |= other[i];
        else
            bits[i] ^= other[i];
    }
}

static void combine(const struct kv *kv, uint8_t *bits, const struct kv_item *item,
                    enum bitop_operation how)
{
    for (uint32_t at = 0; at < item->value_size; at += CHUNK_HASH_BYTES) {
        const uint32_t left = item->value_size - at;
        combine_part(bits + at, item->value + at, left < CHUNK_HASH_BYTES ? left : CHUNK_HASH_BYTES,
                     how);
        kv_step(kv, 0);
    }
}

static void bitop(struct kv *kv, const struct op_context *ctx)
{
    const enum bitop_operation how = (enum bitop_operation)ctx->op->numbers[0];
    struct kv_argument to, key;
    struct found found;
    struct keys keys = { 0 };
    uint64_t size = 0, shortest = UINT64_MAX, all = 0;

    (void)op_next_key(kv, ctx->op, 1, &keys, &to);
    const struct keys sources = keys;
    while (op_next_key(kv, ctx->op, 1, &keys, &key)) {
        (void)op_find(kv, &key, &found);
        size = found.item.value_size > size ? found.item.value_size : size;
        shortest = found.item.value_size < shortest ? found.item.value_size : shortest;
        all += found.item.value_size;
    }
    if (op_is_too_long(ctx, size) || !work_take(kv, ctx, all + size * WORK_BYTE))
        return;
    uint8_t *bits = op_scratch(kv, size);
    /* The neutral start: combining it with the first value gives that value, or its inverse for
     * NOT. */
    memset(bits, how == BITOP_AND || how == BITOP_NOT ? 0xff : 0, size);
    keys = sources;
    while (op_next_key(kv, ctx->op, 1, &keys, &key)) {
        (void)op_find(kv, &key, &found);
        combine(kv, bits, &found.item, how);
    }
    if (how == BITOP_AND)
        memset(bits + shortest, 0, size - shortest);
    const struct content content = { bits, (uint32_t)size, 0 };
    bool exists = op_find(kv, &to, &found);
    if (size > 0)
        op_write(kv, &found.position, &content);
    else if (exists)
        op_remove(kv, &found.position);
    op_scratch_release(kv, bits, size);
    op_reply_number(ctx, (int64_t)size);
}

/* The result of BITOP is as long as its longest source. */
static void bitop_cost(const struct estimate *estimate)
{
    const struct kv_argument *to = &estimate->key;
    struct kv_argument key;
    size_t offset = kv_argument_size(to->size);
    uint64_t longest = 0;

    while (kv_op_next(estimate->op, &offset, &key)) {
        uint64_t size = cost_value_size(estimate, &key);
        estimate->cost->work += size;
        longest = larger(longest, size);
    }
    estimate->cost->work += longest * WORK_BYTE;
    estimate->cost->sources = 1; /* the result is as long as one source, however many there are */
    estimate->cost->memory_bytes += longest + to->size + COST_ITEM_BYTES;
    cost_writes_value(estimate, longest);
    cost_replies(estimate, 0);
}

static bool bitop_is_valid(const struct kv_op *op)
{
    return op->numbers[0] != BITOP_NOT || op->count == 2;
}

/* BITOP destination key…; enum bitop_operation -> the length of the result. Shorter strings are
 * padded with zeros. */
OP_DEFINE(BITOP, LEVEL(3), ACL(OP_WRITES, OP_READS), .name = "bitop", .types = OP_TYPE_STRING,
          .flags = OP_DENYOOM | OP_COPIES | OP_STORES,
          .arguments = { .keys = 1, .repeat = 1, .repeats_key = true }, .numbers = { OP_ONE_OF_4 },
          .is_valid = bitop_is_valid, .apply = bitop, .cost = bitop_cost,
          .event = { KV_EVENT_STRING, "set" });

/* -- Ranges of bits ---------------------------------------------------------------------------- */

static uint64_t load_8(const uint8_t *bytes)
{
    uint64_t word;
    memcpy(&word, bytes, sizeof(word));
    return word;
}

static uint32_t ones(uint64_t word)
{
    word -= word >> 1 & UINT64_C(0x5555555555555555);
    word = (word & UINT64_C(0x3333333333333333)) + (word >> 2 & UINT64_C(0x3333333333333333));
    word = (word + (word >> 4)) & UINT64_C(0x0f0f0f0f0f0f0f0f);
    return (uint32_t)(word * UINT64_C(0x0101010101010101) >> 56);
}

/* Counts single bits up to the first whole byte, then eight bytes at a time, then single bits
 * again. */
static uint64_t count_ones(const uint8_t *bytes, struct range range)
{
    uint64_t at = range.from, end = range.from + range.size, count = 0;

    for (; at < end && at % 8 != 0; at++)
        count += bit_at(bytes, at);
    for (; at + 64 <= end; at += 64)
        count += ones(load_8(bytes + at / 8));
    for (; at < end; at++)
        count += bit_at(bytes, at);
    return count;
}

/* The first bit in the range that equals `wanted`; the end of the range if there is none. */
static uint64_t find_bit(const uint8_t *bytes, struct range range, uint32_t wanted)
{
    uint64_t at = range.from, end = range.from + range.size;
    uint64_t others = wanted == 1 ? 0 : UINT64_MAX; /* a word without such a bit */

    for (; at < end && at % 8 != 0; at++)
        if (bit_at(bytes, at) == wanted)
            return at;
    while (at + 64 <= end && load_8(bytes + at / 8) == others)
        at += 64;
    while (at < end && bit_at(bytes, at) != wanted)
        at++;
    return at;
}

static struct range in_bits(struct range bytes)
{
    return (struct range){ bytes.from * 8, bytes.size * 8 };
}

/* The range of bits that the op names. */
static struct range named_bits(const struct op_context *ctx, uint64_t size, bool is_strict)
{
    return op_has(ctx, BITMAP_BIT) ? op_range(ctx->op, size * 8, is_strict)
                                   : in_bits(op_range(ctx->op, size, is_strict));
}

static void note_read(const struct kv *kv, const struct op_context *ctx, uint64_t size)
{
    kv_step(kv, size);
    work_count(kv, ctx, size / 4);
}

static void bitcount(const struct kv *kv, const struct op_context *ctx)
{
    struct found found;

    (void)op_find_first(kv, ctx, &found);
    struct range range = named_bits(ctx, found.item.value_size, true);
    op_reply_number(ctx, (int64_t)count_ones(found.item.value, range));
    note_read(kv, ctx, range.size / 8);
}

static void bitcount_cost(const struct estimate *estimate)
{
    estimate->cost->work = cost_value_size(estimate, &estimate->key) / 4;
    cost_replies(estimate, 0);
}

/* BITCOUNT key; start, end -> how many bits in that range are 1. */
OP_DEFINE(BITCOUNT, LEVEL(3), ACL(OP_READS), .name = "bitcount", .types = OP_TYPE_STRING,
          .arguments = { .keys = 1 }, .numbers = { OP_INTEGER, OP_INTEGER }, .options = BITMAP_BIT,
          .read = bitcount, .cost = bitcount_cost);

/* As in Redis, a value counts as followed by endless zeros, unless the op gives an end. */
static void bitpos(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument arguments[2]; /* key, bit */
    struct found found;

    op_arguments(ctx, arguments, 2);
    uint32_t wanted = arguments[1].bytes[0];
    if (!op_find(kv, &arguments[0], &found)) {
        op_reply_number(ctx, wanted == 0 ? 0 : -1);
        return;
    }
    struct range range = named_bits(ctx, found.item.value_size, false);
    uint64_t at = find_bit(found.item.value, range, wanted);
    note_read(kv, ctx, (at - range.from) / 8);
    bool is_found = at < range.from + range.size;
    bool has_zeros_after = range.size > 0 && wanted == 0 && !op_has(ctx, BITPOS_END);
    op_reply_number(ctx, is_found || has_zeros_after ? (int64_t)at : -1);
}

/* Whether the second argument is one byte, 0 or 1. */
static bool bitpos_is_valid(const struct kv_op *op)
{
    struct kv_argument bit = { 0 };
    size_t offset = 0;

    (void)kv_op_next(op, &offset, &bit);
    (void)kv_op_next(op, &offset, &bit);
    return bit.size == 1 && bit.bytes[0] <= 1;
}

/* BITPOS key bit (one byte: 0 or 1); start, end -> the offset of the first such bit; -1: none. */
OP_DEFINE(BITPOS, LEVEL(3), ACL(OP_READS), .name = "bitpos", .types = OP_TYPE_STRING,
          .arguments = { .keys = 1, .values = 1 }, .numbers = { OP_INTEGER, OP_INTEGER },
          .options = BITMAP_BIT | BITPOS_END, .is_valid = bitpos_is_valid, .read = bitpos,
          .cost = bitcount_cost);
