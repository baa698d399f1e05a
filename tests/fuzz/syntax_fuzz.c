/* Fuzzes the requests of Redis's commands: whatever the arguments are, they make an op that a log may hold, or an
 * error in Redis's words. The op is never newer than the feature level, which only the command's row is checked for.
 *
 * The first byte of an input chooses the command, and each other one is an argument: often one of the words that the
 * command knows. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "server/client/redis/lookup.h"
#include "tests/fuzz/fuzz.h"

#define ARGUMENTS_MAX 12
#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

static const char *const others[] = {
    "k",
    "other",
    "0",
    "1",
    "-1",
    "2",
    "64",
    "5000",
    "",
    "i8",
    "#3",
    "incrby",
    "usage",
    "get",
    "encoding",
    "a key that is too long",
    "ex",
    "1.5",
    "set",
    "load",
    "9223372036854775807",
};
#define OTHERS (sizeof others / sizeof others[0])

static struct kv_argument argument_of(const struct command *command, uint8_t choice)
{
    const char *word = command->words + choice / 2 % (strlen(command->words) + 1);

    word += strcspn(word, CAPITALS);
    size_t size = strspn(word, CAPITALS);
    if (choice % 2 == 0 || size == 0) {
        word = others[choice / 2 % OTHERS];
        size = strlen(word);
    }
    return (struct kv_argument){ (const uint8_t *)word, (uint32_t)size };
}

static uint32_t made, refused; /* is the input any good? */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct command_scratch scratch;
    struct kv_argument arguments[ARGUMENTS_MAX];
    struct command_input input = {
        .arguments = arguments, .key_max = 16, .value_max = 1000, .unix_ms = 1700000000000
    };
    struct request request = { 0 };
    size_t rows = 0;

    while (command_at(rows) != NULL)
        rows++;
    const struct command *command = size == 0 ? NULL : command_at(data[0] % rows);
    if (command == NULL || command->opcode == 0)
        return 0;
    input.level =
        data[size - 1] % 4 != 0
            ? ENTRY_LEVEL_KNOWN
            : ENTRY_LEVEL_OPS + data[size - 1] / 4u % (ENTRY_LEVEL_KNOWN - ENTRY_LEVEL_OPS);
    arguments[input.count++] =
        (struct kv_argument){ (const uint8_t *)command->name, (uint32_t)strlen(command->name) };
    for (size_t i = 1; i < size && input.count < ARGUMENTS_MAX; i++)
        arguments[input.count++] = argument_of(command, data[i]);

    const char *error = command_check(command, &input, &scratch);
    if (error == NULL)
        error = command_make(command, &input, &scratch, &request);
    refused += error != NULL;
    made += error == NULL;
    assert(error == NULL ||
           (strncmp(error, "ERR ", 4) == 0 && strstr(error, "not offered") == NULL));
    assert(error != NULL || request.type != REQUEST_OP || kv_op_is_valid(&request.op));
    assert(error != NULL || request.type != REQUEST_OP ||
           kv_opcode_level((uint32_t)request.op.opcode) <= input.level);
    return 0;
}

size_t fuzz_input(uint64_t *state, uint8_t *bytes)
{
    static uint32_t inputs;
    size_t size = 1 + fuzz_random(state) % 8;

    assert(inputs++ < 1000 ||
           (made > inputs / 20 && refused > inputs / 20)); /* or nothing is tested */
    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)fuzz_random(state);
    return size;
}
