/* Makes requests for commands that their words cannot fully describe. */
#include <stdio.h>
#include <string.h>

#include "server/client/redis/arguments.h"

#define ARGUMENT(i) (&input->arguments[i])
/* The bit of the row's n-th word. */
#define WORD(n) (1u << (n))

MAKER(make_decrby)
{
    const char *error = words_read(command, input, scratch);

    if (error != NULL)
        return error;
    if (scratch->op.numbers[0] == INT64_MIN)
        return "ERR decrement would overflow";
    scratch->op.numbers[0] *= -1;
    return op_make(scratch, request);
}

/* Without options it is GET. */
MAKER(make_getex)
{
    static const struct command get = { .opcode = KV_OP_GET, .flags = COMMAND_PLAIN };

    if (input->count == 2)
        return command_make(&get, input, scratch, request);
    const char *error = words_read(command, input, scratch);
    return error != NULL ? error : op_make(scratch, request);
}

/* In the call, the time is the first number, as in all calls. */
MAKER(make_freeze)
{
    const char *error = words_read(command, input, scratch);

    error = error != NULL ? error : op_make(scratch, request);
    request->freezes = true;
    return error;
}

MAKER(make_cas)
{
    const char *error = words_read(command, input, scratch);
    int64_t *numbers = scratch->op.numbers, version = numbers[0];

    numbers[0] = numbers[1];
    numbers[1] = version;
    return error != NULL ? error : op_make(scratch, request);
}

/* Redis has special errors for these options. */
static const char *check_conditions(const struct command_input *input,
                                    struct command_scratch *scratch)
{
    static const char *const names[] = { "nx", "xx", "gt", "lt" };
    uint32_t given = 0;

    for (uint32_t i = 3; command_has(input, i); i++) {
        int n = 0;
        while (n < 4 && !argument_is(ARGUMENT(i), names[n]))
            n++;
        if (n == 4) {
            snprintf(scratch->error, sizeof scratch->error, "ERR Unsupported option %.*s",
                     ARGUMENT(i)->size > 128 ? 128 : (int)ARGUMENT(i)->size,
                     (const char *)ARGUMENT(i)->bytes);
            return scratch->error;
        }
        given |= WORD(n);
    }
    if ((given & WORD(0)) != 0 && given != WORD(0))
        return "ERR NX and XX, GT or LT options at the same time are not compatible";
    if ((given & WORD(2)) != 0 && (given & WORD(3)) != 0)
        return "ERR GT and LT options at the same time are not compatible";
    return NULL;
}

MAKER(make_expire)
{
    const char *error = check_conditions(input, scratch);

    if (error == NULL)
        error = words_read(command, input, scratch);
    return error != NULL ? error : op_make(scratch, request);
}

MAKER(make_copy)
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
    op->options = replaces ? 0 : (uint16_t)KV_IF_ABSENT;
    op->numbers[0] = 0;
    if (to != input->database) {
        op->options |= KV_TO_GIVEN;
        op->numbers[0] = to;
    }
    return op_make(scratch, request);
}

/* The call names the key twice: it could be another one there. */
MAKER(make_move)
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

MAKER(make_swap)
{
    int64_t number;

    if (!argument_number(ARGUMENT(1), &number))
        return "ERR invalid first DB index";
    if (!argument_number(ARGUMENT(2), &number))
        return "ERR invalid second DB index";
    const char *error = words_read(command, input, scratch);
    for (int i = 0; i < 2 && error == NULL; i++)
        error = command_check_database(input, scratch->op.numbers[i]);
    return error != NULL ? error : op_make(scratch, request);
}

/* Where there is one database, older nodes must understand the call. */
MAKER(make_flushall)
{
    const char *error = words_read(command, input, scratch);

    scratch->op.database = 0;
    scratch->op.numbers[0] = input->level >= ENTRY_LEVEL_DATABASES;
    return error != NULL ? error : op_make(scratch, request);
}

MAKER(make_publish)
{
    const char *error = words_read(command, input, scratch);

    if (error == NULL && ARGUMENT(1)->size > KV_CHANNEL_SIZE_MAX)
        error = command_channel_too_long;
    return error != NULL ? error : op_make(scratch, request);
}

MAKER(make_lcs)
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
    op->numbers[1] = is_length    ? KV_COMMON_SIZE
                     : !is_index  ? KV_COMMON_BYTES
                     : with_sizes ? KV_COMMON_MATCHES_AND_SIZES
                                  : KV_COMMON_MATCHES;
    return op_make(scratch, request);
}

MAKER(make_bitop)
{
    struct kv_op *op = &scratch->op;
    const char *error = words_read(command, input, scratch);

    if (error != NULL)
        return error;
    while (op->options > WORD(op->numbers[0])) /* in the order of kv_combination */
        op->numbers[0]++;
    op->options = 0;
    return op->numbers[0] == KV_COMBINE_NOT && op->count != 2
               ? "ERR BITOP NOT must be called with a single source key."
               : op_make(scratch, request);
}

/* With values, the answer has twice as many parts. */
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

/* The call needs no number of keys: it has nothing but keys. */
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

/* The second number of the call says how many elements: the first may be a random one. */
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
    else if ((scratch->op.options & KV_TO_GIVEN) == 0)
        numbers[1] = 1;
    scratch->op.options |= is_of_one ? 0 : KV_TO_GIVEN;
    numbers[0] = 0;
    return error != NULL ? error : op_make(scratch, request);
}

/* LREM and LPOS. For LREM, the smallest number means the same as the next one. */
MAKER(make_from_end)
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

/* OBJECT ENCODING | REFCOUNT key. The other subcommands need the time of the last use, which is not
 * tracked. */
MAKER(make_object)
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
MAKER(make_memory)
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
