/* The commands on lists. */
#include "kv/types/list.h"
#include "server/client/redis/commands/elements.h"
#include "server/client/redis/commands/rows.h"

/* LREM and LPOS. For LREM, the smallest number means the same as the next one. */
static MAKER(make_from_end)
{
    const char *error = words_read(command, input, scratch);
    int64_t *number = &scratch->op.numbers[0];

    if (error == NULL && command->opcode == KV_OP_LPOS && *number == 0)
        error = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second "
                "... or use negative to start from the end of the list";
    else if (error == NULL && command->opcode == KV_OP_LPOS && *number == INT64_MIN)
        error = "ERR value is out of range, value must between -9223372036854775807 and "
                "9223372036854775807";
    *number += *number == INT64_MIN;
    return error != NULL ? error : op_make(scratch, request);
}

const struct command list_commands[] = {
    { "blmove", "key key (LEFT|RIGHT) (LEFT|RIGHT) timeout", OP(LMOVE), BLOCKING, "list", "6.2.0",
      "move an element from one list to another, or block until there is one",
      .bits = BITS(0, LIST_RIGHT, 0, LMOVE_TO_RIGHT) },
    { "blmpop", "timeout numkeys key* (LEFT|RIGHT) [COUNT pieces]", OP(LMPOP), BLOCKING, "list",
      "7.0.0", "pop elements from the first list that has any, or block until one has: COUNT",
      .bits = BITS(0, LIST_RIGHT, 0), .make = make_pop },
    { "blpop", "key+ timeout", OP(LMPOP), BLOCKING, "list", "2.0.0",
      "pop the head of the first list that has one, or block until one has" },
    { "brpop", "key+ timeout", OP(LMPOP), BLOCKING, "list", "2.0.0",
      "pop the tail of the first list that has one, or block until one has",
      .options = LIST_RIGHT },
    { "brpoplpush", "key key timeout", OP(LMOVE), BLOCKING, "list", "2.2.0",
      "move the tail of a list to the head of another, or block until there is one",
      .options = LIST_RIGHT },
    { "lindex", "key number", OP(LINDEX), 0, "list", "1.0.0",
      "return the element at an index of a list" },
    { "linsert", "key (BEFORE|AFTER) value value", OP(LINSERT), 0, "list", "2.2.0",
      "insert an element into a list, before or after a given one",
      .bits = BITS(0, LINSERT_AFTER) },
    { "llen", "key", OP(LLEN), FAST, "list", "1.0.0", "count the elements of a list" },
    { "lmove", "key key (LEFT|RIGHT) (LEFT|RIGHT)", OP(LMOVE), 0, "list", "6.2.0",
      "move an element from one end of a list to an end of another",
      .bits = BITS(0, LIST_RIGHT, 0, LMOVE_TO_RIGHT) },
    { "lmpop", "numkeys key* (LEFT|RIGHT) [COUNT pieces]", OP(LMPOP), 0, "list", "7.0.0",
      "pop elements from the first list that has any: COUNT", .bits = BITS(0, LIST_RIGHT, 0),
      .make = make_pop },
    { "lpop", "key [pops]", OP(LPOP), FAST, "list", "1.0.0",
      "remove elements from the head of a list, and return them", .make = make_pop },
    { "lpos", "key value [RANK number] [COUNT matches] [MAXLEN most]", OP(LPOS), 0, "list", "6.0.6",
      "return the index of an element in a list: RANK COUNT MAXLEN", .numbers = { 1 },
      .bits = BITS(0, 0, 0), .make = make_from_end },
    { "lpush", "key value+", OP(LPUSH), FAST, "list", "1.0.0",
      "insert elements at the head of a list" },
    { "lpushx", "key value+", OP(LPUSH), FAST, "list", "2.2.0",
      "insert elements at the head of a list, only if the list exists", .options = LPUSH_XX },
    { "lrange", "key number number", OP(LRANGE), 0, "list", "1.0.0",
      "return the elements of a list between two indexes" },
    { "lrem", "key number value", OP(LREM), 0, "list", "1.0.0",
      "remove the elements of a list that equal a given one", .make = make_from_end },
    { "lset", "key number value", OP(LSET), 0, "list", "1.0.0",
      "replace the element at an index of a list" },
    { "ltrim", "key number number", OP(LTRIM), 0, "list", "1.0.0",
      "keep only the elements of a list between two indexes" },
    { "rpop", "key [pops]", OP(LPOP), FAST, "list", "1.0.0",
      "remove elements from the tail of a list, and return them", .options = LIST_RIGHT,
      .make = make_pop },
    { "rpoplpush", "key key", OP(LMOVE), 0, "list", "1.2.0",
      "move the tail of a list to the head of another", .options = LIST_RIGHT },
    { "rpush", "key value+", OP(LPUSH), FAST, "list", "1.0.0",
      "insert elements at the tail of a list", .options = LIST_RIGHT },
    { "rpushx", "key value+", OP(LPUSH), FAST, "list", "2.2.0",
      "insert elements at the tail of a list, only if the list exists",
      .options = LIST_RIGHT | LPUSH_XX },
};
