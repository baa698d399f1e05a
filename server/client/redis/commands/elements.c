#include "server/client/redis/commands/elements.h"

/* With values, the reply has twice as many elements. */
MAKER(make_hrandfield)
{
    const struct kv_op *op = &scratch->op;
    const char *error = words_read(command, input, scratch);

    if (error != NULL)
        return error;
    if ((op->options & KV_WITH_VALUES) != 0 &&
        (op->numbers[1] > INT64_MAX / 2 || op->numbers[1] < -INT64_MAX / 2))
        return "ERR value is out of range";
    return op_make(scratch, request);
}

/* The op needs no number of keys: it has nothing but keys. */
MAKER(make_sintercard)
{
    int64_t *numbers = scratch->op.numbers, keys;

    if (input->count < 3)
        return command_error(command, scratch, command_wrong_count);
    if (command->opcode == KV_OP_SINTERCARD && argument_number(ARGUMENT(1), &keys) &&
        keys > input->count - 2)
        return "ERR Number of keys can't be greater than number of args";
    const char *error = words_read(command, input, scratch);
    numbers[0] = numbers[1];
    numbers[1] = 0;
    return error != NULL ? error : op_make(scratch, request);
}

/* The second number of the op says how many elements: the first may be a random one. */
MAKER(make_pop)
{
    const bool is_of_one = command->opcode == KV_OP_LPOP || command->opcode == KV_OP_ZPOP;
    const uint32_t waits = (command->flags & COMMAND_BLOCKING) != 0; /* one argument more */
    int64_t *numbers = scratch->op.numbers;

    if (command->opcode == KV_OP_ZPOP && input->count > 3)
        return command_syntax_error;
    if (is_of_one ? input->count > 3 : input->count < 4 + waits)
        return command_error(command, scratch, command_wrong_count);
    const char *error = words_read(command, input, scratch);

    if (error == NULL && !is_of_one &&
        input->count > numbers[0] + 5 + waits) /* COUNT is there twice */
        error = command_syntax_error;
    if (is_of_one)
        numbers[1] = numbers[0];
    else if ((scratch->op.options & KV_WITH_COUNT) == 0)
        numbers[1] = 1;
    scratch->op.options |= is_of_one ? 0 : KV_WITH_COUNT;
    numbers[0] = 0;
    return error != NULL ? error : op_make(scratch, request);
}
