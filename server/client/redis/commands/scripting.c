/* Makes requests for the commands about scripts. */
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/session.h"
#include "server/client/script_op.h"

/* EVAL source keys key… argument…. EVALSHA has a hash instead of the source. */
static MAKER(make_eval)
{
    int64_t keys;

    if (!argument_number(ARGUMENT(2), &keys))
        return command_no_number;
    if (keys < 0)
        return "ERR Number of keys can't be negative";
    if (keys > input->count - 3)
        return "ERR Number of keys can't be greater than number of args";
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    scratch->op.options = command->options;
    scratch->op.numbers[0] = keys;
    command_add(scratch, ARGUMENT(1));
    command_add_all(input, scratch, 3);
    return op_make_script(scratch, REQUEST_SCRIPT, request);
}

/* SCRIPT LOAD source | EXISTS hash… | FLUSH [SYNC | ASYNC] | KILL */
static MAKER(make_script)
{
    const struct kv_argument *word = ARGUMENT(1);
    enum script_opcode opcode;
    bool is_right;

    if (argument_is(word, "load")) {
        opcode = SCRIPT_LOAD;
        is_right = input->count == 3;
    } else if (argument_is(word, "exists")) {
        opcode = SCRIPT_EXISTS;
        is_right = input->count > 2;
    } else if (argument_is(word, "flush")) {
        opcode = SCRIPT_FLUSH;
        is_right = input->count == 2 || (input->count == 3 && (argument_is(ARGUMENT(2), "sync") ||
                                                               argument_is(ARGUMENT(2), "async")));
    } else if (argument_is(word, "kill")) {
        opcode = SCRIPT_KILL;
        is_right = input->count == 2;
    } else {
        return "ERR unknown subcommand: SCRIPT has LOAD, EXISTS, FLUSH and KILL";
    }
    if (!is_right)
        return opcode == SCRIPT_FLUSH ? "ERR SCRIPT FLUSH only support SYNC|ASYNC option"
                                      : command_error(command, scratch, command_wrong_count);
    op_begin(input, scratch, (enum kv_opcode)opcode);
    command_add_all(input, scratch, 2);
    return op_make_script(scratch, opcode == SCRIPT_KILL ? REQUEST_SCRIPT : REQUEST_SCRIPTS,
                          request);
}

const struct command scripting_commands[] = {
    { "eval", "value script-keys key* [value+]", SCRIPT(RUN), 0, "scripting", "2.6.0",
      "run a Lua script, given its source, the number of keys, keys and arguments",
      .make = make_eval },
    { "eval_ro", "value script-keys key* [value+]", SCRIPT(RUN), READONLY, "scripting", "7.0.0",
      "run a Lua script that may not write, given its source", .options = SCRIPT_READS_ONLY,
      .make = make_eval },
    { "evalsha", "value script-keys key* [value+]", SCRIPT(RUN_KNOWN), 0, "scripting", "2.6.0",
      "run a Lua script that this node knows by its SHA-1", .make = make_eval },
    { "evalsha_ro", "value script-keys key* [value+]", SCRIPT(RUN_KNOWN), READONLY, "scripting",
      "7.0.0", "run a Lua script that may not write, and that this node knows by its SHA-1",
      .options = SCRIPT_READS_ONLY, .make = make_eval },
    { "function", "value [value+]", HERE(function), 0, "scripting", "7.0.0",
      "accept FLUSH and do nothing, since raftkv has no functions" },
    { "script", "value [value+]", SCRIPT(LOAD), NO_MULTI, "scripting", "2.6.0",
      "manage the Lua scripts that this node knows, or end a long one: LOAD EXISTS FLUSH KILL",
      .make = make_script },
};
