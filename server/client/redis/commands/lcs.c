/* LCS. */
#include "kv/types/lcs.h"
#include "server/client/redis/commands/rows.h"

static MAKER(make_lcs)
{
    struct kv_op *op = &scratch->op;
    const char *error = words_read(command, input, scratch);

    if (error != NULL)
        return error;
    bool is_length = (op->options & WORD(0)) != 0, is_index = (op->options & WORD(1)) != 0;
    bool with_sizes = (op->options & WORD(3)) != 0;
    if (is_length && is_index)
        return "ERR If you want both the length and indexes, please just use IDX.";
    op->options = 0;
    op->numbers[0] = is_index && op->numbers[0] > 0 ? op->numbers[0] : 0;
    op->numbers[1] = is_length    ? LCS_SIZE
                     : !is_index  ? LCS_BYTES
                     : with_sizes ? LCS_MATCHES_AND_SIZES
                                  : LCS_MATCHES;
    return op_make(scratch, request);
}

const struct command lcs_commands[] = {
    { "lcs", "key key [LEN] [IDX] [MINMATCHLEN number] [WITHMATCHLEN]", OP(LCS), 0, "string",
      "7.0.0",
      "find the longest common subsequence of two strings: LEN IDX MINMATCHLEN WITHMATCHLEN",
      .make = make_lcs },
};
