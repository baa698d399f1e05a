/* The commands on bitmaps. */
#include "kv/types/bitmap.h"
#include "server/client/redis/commands/rows.h"

static MAKER(make_bitop)
{
    struct kv_op *op = &scratch->op;
    const char *error = words_read(command, input, scratch);

    if (error != NULL)
        return error;
    while (op->options > WORD(op->numbers[0])) /* in the order of bitop_operation */
        op->numbers[0]++;
    op->options = 0;
    return op->numbers[0] == BITOP_NOT && op->count != 2
               ? "ERR BITOP NOT must be called with a single source key."
               : op_make(scratch, request);
}

const struct command bitmap_commands[] = {
    { "bitcount", "key [number number [BYTE|BIT]]", OP(BITCOUNT), 0, "bitmap", "2.6.0",
      "count the bits of a string that are 1", .numbers = { 0, -1 }, .bits = BITS(0, BITMAP_BIT) },
    { "bitop", "(AND|OR|XOR|NOT) key key+", OP(BITOP), 0, "bitmap", "2.6.0",
      "combine strings bit by bit, and store the result: AND OR XOR NOT", .make = make_bitop },
    { "bitpos", "key wanted [number [last [BYTE|BIT]]]", OP(BITPOS), 0, "bitmap", "2.8.7",
      "find the first bit of a string that is 0, or 1", .numbers = { 0, -1 },
      .bits = BITS(0, BITMAP_BIT) },
    { "getbit", "key bit-offset", OP(GETBIT), FAST, "bitmap", "2.2.0",
      "return one bit of a string" },
    { "setbit", "key bit-offset bit", OP(SETBIT), 0, "bitmap", "2.2.0",
      "set one bit of a string, and return the old bit", .options = KV_IN_PARTS },
};
