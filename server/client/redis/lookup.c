#include "server/client/redis/lookup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/auth/acl.h"
#include "server/client/redis/arguments.h"
#include "server/client/redis/index.h"

const struct command *command_at(size_t i)
{
    return i < command_letter_starts[COMMAND_LETTERS] ? command_index[i].row : NULL;
}

size_t command_number(const struct command *command)
{
    size_t i = command_letter_starts[command->name[0] - 'a'];

    while (command_index[i].row != command)
        i++;
    return i;
}

/* Compares a name, in upper or lower case, with `other`, as strcmp() does. */
static int compare(const struct kv_argument *name, const char *other)
{
    for (uint32_t i = 0; i < name->size; i++) {
        uint8_t byte = name->bytes[i];
        int lower = byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte;
        if (lower != (uint8_t)other[i] || other[i] == '\0')
            return lower - (uint8_t)other[i] != 0 ? lower - (uint8_t)other[i] : 1;
    }
    return other[name->size] == '\0' ? 0 : -1;
}

const struct command *command_find(const struct kv_argument *name)
{
    const uint32_t letter = name->size == 0 ? COMMAND_LETTERS : (name->bytes[0] | 0x20u) - 'a';

    if (letter >= COMMAND_LETTERS)
        return NULL;
    size_t first = command_letter_starts[letter], end = command_letter_starts[letter + 1];
    while (first < end) {
        size_t middle = first + (end - first) / 2;
        int order = compare(name, command_index[middle].name);
        if (order == 0)
            return command_index[middle].row;
        if (order < 0)
            end = middle;
        else
            first = middle + 1;
    }
    return NULL;
}

bool command_takes(int arity, uint32_t count)
{
    return arity >= 0 ? count == (uint32_t)arity : count >= (uint32_t)-arity;
}

uint32_t command_flags(const struct command *command)
{
    const struct kv_op_def *def = kv_op_def((uint32_t)command->opcode);
    const bool uses_store = def->since_level != 0 && def->acl[0] != OP_ON_CHANNEL;
    uint32_t access = def->apply != NULL ? COMMAND_WRITE : COMMAND_READONLY;
    uint32_t denyoom = (def->flags & OP_DENYOOM) != 0 ? COMMAND_DENYOOM : 0;
    uint32_t movable = strstr(command->words, "key*") != NULL ? COMMAND_MOVABLE : 0;

    return command->flags | (uses_store ? access : 0) | denyoom | movable;
}

const struct command_words *command_words(const struct command *command,
                                          struct command_scratch *scratch)
{
    struct command_words **link = &scratch->words[(uint8_t)command->name[0] % COMMAND_WORDS_LISTS];

    for (; *link != NULL; link = &(*link)->next)
        if ((*link)->text == command->words)
            return *link;
    *link = malloc(sizeof **link);
    if (*link == NULL)
        abort();
    words_parse(*link, command->words);
    return *link;
}

/* Whether the only arguments are a key, and for SET a value. */
static bool is_plain(const struct command *command, const struct command_input *input)
{
    return input->count == command->plain_count;
}

const char *command_check_key(const struct command_input *input, struct command_scratch *scratch,
                              const struct kv_argument *key)
{
    if (key->size <= input->key_max)
        return NULL;
    snprintf(scratch->error, sizeof scratch->error,
             "ERR a key has at most %u bytes here (KeyBytes)", input->key_max);
    return scratch->error;
}

const char *command_check(const struct command *command, const struct command_input *input,
                          struct command_scratch *scratch)
{
    const char *error = acl_check_command(command, input, scratch);

    if (error != NULL)
        return error;
    if (is_plain(command, input))
        return command_check_key(input, scratch, &input->arguments[1]);
    if (kv_opcode_level((uint32_t)command->opcode) > input->level)
        return "ERR this command needs the new version on all nodes: upgrade the others";
    const struct command_words *words = command_words(command, scratch);
    if (!command_takes(words->arity, input->count))
        return command_error(command, scratch, command_wrong_count);
    int last = words->last_key;
    if (last < 0)
        last += (int)input->count;
    for (int i = words->first_key;
         i > 0 && i <= last && command_has(input, (uint32_t)i) && error == NULL;
         i += words->key_step)
        error = command_check_key(input, scratch, &input->arguments[i]);
    return error;
}

static const char *make(const struct command *command, const struct command_input *input,
                        struct command_scratch *scratch, struct request *request)
{
    const char *error = NULL;

    if (is_plain(command, input)) {
        op_begin(input, scratch, (enum kv_opcode)command->opcode);
        command_add_all(input, scratch, 1);
    } else if (command->make != NULL) {
        return command->make(command, input, scratch, request);
    } else {
        error = words_read(command, input, scratch);
    }
    return error != NULL ? error : op_make(scratch, request);
}

const char *command_make(const struct command *command, const struct command_input *input,
                         struct command_scratch *scratch, struct request *request)
{
    const char *error = make(command, input, scratch, request);

    return error != NULL ? error : acl_check_op(input->acl, command, scratch, request);
}

/* Like Redis, shows at most this many bytes of the arguments, with quotes and spaces. */
#define SHOWN_SIZE 128

const char *command_unknown(const struct command_input *input, struct command_scratch *scratch)
{
    const struct kv_argument *name = &input->arguments[0];
    int size =
        snprintf(scratch->error, sizeof scratch->error,
                 "ERR unknown command '%.*s', with args beginning with: ",
                 name->size > SHOWN_SIZE ? SHOWN_SIZE : (int)name->size, (const char *)name->bytes);

    int end = size + SHOWN_SIZE;
    for (uint32_t i = 1; i < input->count && size < end; i++) {
        const struct kv_argument *argument = &input->arguments[i];
        int room = end - size;
        size += snprintf(scratch->error + size, sizeof scratch->error - (size_t)size, "'%.*s' ",
                         argument->size > (uint32_t)room ? room : (int)argument->size,
                         (const char *)argument->bytes);
    }
    return scratch->error;
}
