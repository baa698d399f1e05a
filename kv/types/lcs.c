/* The longest common subsequence of two values, as in Redis's LCS: bytes in the same order, but not
 * necessarily adjacent.
 *
 *     ohmytext, mynewtext  ->  mytext
 *
 * This is dynamic programming over prefixes: the first i bytes of one value and the first j of the
 * other. If the last bytes of both prefixes are equal, they belong to the sequence. Otherwise one
 * of them is left out. Which one is all that is needed to find the sequence from the end backwards,
 * so one bit is kept for each pair (i, j), and only one row of lengths. If both choices are equally
 * good, the result is the same as Redis's. */
#include "kv/types/lcs.h"

#include <string.h>

#include "kv/op/cost.h"

/* The maximum number of pairs (i, j): as many as Redis allows with a limit of 1 MiB. Comparing them
 * takes far less than 1 ms. It follows that the shorter value has less than 512 bytes. */
#define CELLS_MAX (1u << 18)
#define SHORTER_MAX 512

struct common {
    const uint8_t *a, *b;
    uint32_t a_size, b_size;
    uint16_t length;
    uint8_t leaves_a[CELLS_MAX / 8]; /* bit (i, j), from 0: leave out the byte of `a` */
};

static uint32_t cell(const struct common *common, uint32_t i, uint32_t j)
{
    return i * common->b_size + j;
}

/* Steps along the longer value, so that the row is only as long as the shorter one. */
static void compare(struct common *common)
{
    const bool is_along_a = common->a_size >= common->b_size;
    const uint32_t steps = is_along_a ? common->a_size : common->b_size;
    const uint32_t width = is_along_a ? common->b_size : common->a_size;
    uint16_t line[SHORTER_MAX] = { 0 }; /* [n]: length for n bytes of the shorter value */

    memset(common->leaves_a, 0, (common->a_size * common->b_size + 7) / 8);
    for (uint32_t step = 0; step < steps; step++) {
        uint16_t without_both = 0;
        for (uint32_t n = 0; n < width; n++) {
            const uint32_t i = is_along_a ? step : n, j = is_along_a ? n : step;
            const uint16_t without_longer = line[n + 1], without_shorter = line[n];
            if (common->a[i] == common->b[j]) {
                line[n + 1] = (uint16_t)(without_both + 1);
            } else {
                const uint16_t without_a = is_along_a ? without_longer : without_shorter;
                const uint16_t without_b = is_along_a ? without_shorter : without_longer;
                const uint32_t at = cell(common, i, j);
                if (without_a > without_b)
                    common->leaves_a[at / 8] |= (uint8_t)(1u << at % 8);
                line[n + 1] = without_a > without_b ? without_a : without_b;
            }
            without_both = without_longer;
        }
    }
    common->length = line[width];
}

/* A part that is equal in both values, byte for byte. */
struct match {
    uint32_t a, b, size;
};

/* Finds the next match on the way back from the ends of both values, where `*i` and `*j` start.
 * Returns false if there is none. */
static bool next_match(const struct common *common, uint32_t *i, uint32_t *j, struct match *match)
{
    match->size = 0;
    while (*i > 0 && *j > 0) {
        const uint32_t at = cell(common, *i - 1, *j - 1);
        if (common->a[*i - 1] == common->b[*j - 1]) {
            --*i;
            --*j;
            *match = (struct match){ *i, *j, match->size + 1 };
            continue;
        }
        if (match->size > 0)
            return true;
        if ((common->leaves_a[at / 8] >> at % 8 & 1) != 0)
            --*i;
        else
            --*j;
    }
    return match->size > 0;
}

static void reply_sequence(const struct op_context *ctx, const struct common *common)
{
    uint8_t bytes[SHORTER_MAX];
    uint32_t i = common->a_size, j = common->b_size, at = common->length;
    struct match match;

    while (next_match(common, &i, &j, &match)) {
        at -= match.size;
        memcpy(bytes + at, common->a + match.a, match.size);
    }
    op_reply_bytes(ctx, bytes, common->length);
}

static void reply_part(const struct op_context *ctx, uint32_t from, uint32_t size)
{
    op_reply_array(ctx, 2);
    op_reply_number(ctx, from);
    op_reply_number(ctx, from + size - 1);
}

/* An array starts with its length, so the matches are walked twice: once to count them, once to
 * send them. */
static void reply_matches(const struct op_context *ctx, const struct common *common)
{
    const int64_t least = ctx->op->numbers[0];
    const bool with_sizes = ctx->op->numbers[1] == LCS_MATCHES_AND_SIZES;
    uint32_t i = common->a_size, j = common->b_size, count = 0;
    struct match match;

    while (next_match(common, &i, &j, &match))
        count += match.size >= least;
    op_reply(ctx, &(struct kv_reply){ .type = KV_REPLY_MAP, .number = 2 });
    op_reply_bytes(ctx, (const uint8_t *)"matches", 7);
    op_reply_array(ctx, count);
    i = common->a_size;
    j = common->b_size;
    while (next_match(common, &i, &j, &match)) {
        if (match.size < least)
            continue;
        op_reply_array(ctx, 2 + with_sizes);
        reply_part(ctx, match.a, match.size);
        reply_part(ctx, match.b, match.size);
        if (with_sizes)
            op_reply_number(ctx, match.size);
    }
    op_reply_bytes(ctx, (const uint8_t *)"len", 3);
    op_reply_number(ctx, common->length);
}

static void lcs(const struct kv *kv, const struct op_context *ctx)
{
    struct kv_argument keys[2];
    struct found a, b;
    struct common common;

    op_arguments(ctx, keys, 2);
    (void)op_find(kv, &keys[0], &a);
    (void)op_find(kv, &keys[1], &b);
    if ((a.item.value_size + UINT64_C(1)) * (b.item.value_size + UINT64_C(1)) > CELLS_MAX) {
        op_reply_error(ctx, KV_TOO_LONG);
        return;
    }
    common.a = a.item.value;
    common.b = b.item.value;
    common.a_size = a.item.value_size;
    common.b_size = b.item.value_size;
    compare(&common);
    kv_step(kv, (size_t)WORK_BYTE * common.a_size * common.b_size);
    work_count(kv, ctx, (uint64_t)WORK_BYTE * common.a_size * common.b_size);
    if (ctx->op->numbers[1] == LCS_BYTES)
        reply_sequence(ctx, &common);
    else if (ctx->op->numbers[1] == LCS_SIZE)
        op_reply_number(ctx, common.length);
    else
        reply_matches(ctx, &common);
}

/* The reply has up to SHORTER_MAX matches, with 8 elements each. */
static void lcs_cost(const struct estimate *estimate)
{
    estimate->cost->work = CELLS_MAX * WORK_BYTE;
    cost_replies(estimate, SHORTER_MAX * 8 * OP_REPLY_BYTES);
}

/* LCS key key; MINMATCHLEN, enum lcs_reply -> the longest common subsequence, its length, or its
 * matches. */
OP_DEFINE(LCS, LEVEL(3), ACL(OP_READS), .name = "lcs", .types = OP_TYPE_STRING,
          .arguments = { .keys = 2 }, .numbers = { OP_NATURAL, OP_ONE_OF_4 }, .read = lcs,
          .cost = lcs_cost);
