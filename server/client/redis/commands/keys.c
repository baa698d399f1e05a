/* The commands on keys of any type. */
#include <stdio.h>
#include <string.h>

#include "kv/types/keys.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/session.h"

static MAKER(make_freeze)
{
    const char *error = words_read(command, input, scratch);

    error = error != NULL ? error : op_make(scratch, request);
    request->freezes = true;
    return error;
}

static MAKER(make_copy)
{
    struct kv_op *op = &scratch->op;
    const char *error = words_read(command, input, scratch);
    int64_t to = (op->options & WORD(0)) != 0 ? op->numbers[0] : input->database;

    if (error == NULL)
        error = command_check_database(input, to);
    if (error != NULL)
        return error;
    if (to == input->database && ARGUMENT(1)->size == ARGUMENT(2)->size &&
        memcmp(ARGUMENT(1)->bytes, ARGUMENT(2)->bytes, ARGUMENT(1)->size) == 0)
        return "ERR source and destination objects are the same";
    bool replaces = (op->options & WORD(1)) != 0;
    op->options = replaces ? 0 : (uint16_t)COPY_NX;
    op->numbers[0] = 0;
    if (to != input->database) {
        op->options |= COPY_DB;
        op->numbers[0] = to;
    }
    return op_make(scratch, request);
}

/* The op names the key twice: it could be another one there. */
static MAKER(make_move)
{
    const char *error = words_read(command, input, scratch);

    if (error == NULL)
        error = command_check_database(input, scratch->op.numbers[0]);
    if (error != NULL)
        return error;
    if (scratch->op.numbers[0] == input->database)
        return "ERR source and destination objects are the same";
    command_add(scratch, ARGUMENT(1));
    return op_make(scratch, request);
}

/* OBJECT ENCODING | REFCOUNT key. The other subcommands need the time of the last use, which is not
 * tracked. */
static MAKER(make_object)
{
    bool is_count = argument_is(ARGUMENT(1), "refcount");

    if (!is_count && !argument_is(ARGUMENT(1), "encoding"))
        return "ERR only OBJECT ENCODING and REFCOUNT are known here: use of keys is not tracked";
    if (input->count != 3)
        return is_count ? "ERR wrong number of arguments for 'object|refcount' command"
                        : "ERR wrong number of arguments for 'object|encoding' command";
    op_begin(input, scratch, is_count ? KV_OP_EXISTS : (enum kv_opcode)command->opcode);
    command_add(scratch, ARGUMENT(2));
    return op_make(scratch, request);
}

/* MEMORY USAGE key [SAMPLES n] */
static MAKER(make_memory)
{
    int64_t samples;

    if (!argument_is(ARGUMENT(1), "usage"))
        return "ERR only MEMORY USAGE is known here";
    if (input->count == 2)
        return "ERR wrong number of arguments for 'memory|usage' command";
    if (input->count != 3 && (input->count != 5 || !argument_is(ARGUMENT(3), "samples")))
        return command_syntax_error;
    if (input->count == 5 && !argument_number(ARGUMENT(4), &samples))
        return command_no_number;
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    command_add(scratch, ARGUMENT(2));
    return op_make(scratch, request);
}

const struct command keys_commands[] = {
    { "copy", "key key [DB number] [REPLACE]", OP(COPY), 0, "generic", "6.2.0",
      "copy a value to another key", .make = make_copy },
    { "del", "key+", OP(DEL), 0, "generic", "1.0.0", "delete keys", .plain_count = 2 },
    { "exists", "key+", OP(EXISTS), FAST, "generic", "1.0.0",
      "count how many of the given keys exist" },
    { "getdel", "key", OP(DEL), FAST, "string", "6.2.0", "delete a key and return its string",
      .options = DEL_GET },
    { "memory", "value [key [SAMPLES number]]", .handler = session_run_subcommand, session_memory,
      KV_OP_MEMORY_USAGE, 0, "server", "4.0.0",
      "estimate the memory of a key, or of this node: USAGE STATS DOCTOR PURGE MALLOC-STATS",
      .make = make_memory },
    { "move", "key number", OP(MOVE), FAST, "generic", "1.0.0", "move a key to another database",
      .make = make_move },
    { "object", "value [key]", HELP_OR(OBJECT_ENCODING), 0, "generic", "2.2.3",
      "report how the value of a key is stored: ENCODING REFCOUNT", .make = make_object },
    { "raftkv.freeze", "key", OP(TYPE), FAST | NO_MULTI, "raftkv", "7.0.0",
      "let this connection read a collection as it is now, and return its type",
      .make = make_freeze },
    { "rename", "key key", OP(RENAME), 0, "generic", "1.0.0", "give a key another name" },
    { "renamenx", "key key", OP(RENAME), FAST, "generic", "1.0.0",
      "give a key another name, only if no key has that name", .options = RENAME_NX },
    { "touch", "key+", OP(EXISTS), FAST, "generic", "3.2.1",
      "count how many of the given keys exist; no time of use is recorded" },
    { "type", "key", OP(TYPE), FAST, "generic", "1.0.0",
      "return the type of a key's value, or none" },
    { "unlink", "key+", OP(DEL), FAST, "generic", "4.0.0", "delete keys, exactly as DEL does",
      .plain_count = 2 },
};
