/* A command has one or two words, followed by its arguments. A line belongs to the row of
 * `commands` whose words it begins with; rows with two words come first. Then the number of fields
 * is checked, and then each argument from left to right. */
#include "server/client/text/admin.h"

#include <assert.h>

#define ARGUMENTS_MAX 5
#define ID_MAX INT32_MAX
#define PORT_MAX UINT16_MAX

enum argument {
    END, /* of a row's arguments */
    ID,
    OLD_ID,
    NEW_ID,
    HOST,
    CLIENT_PORT,
    LOG_PORT,
    NAME,
    MEMBER_COMMAND, /* always an error: valid commands have their own rows */
    ARGUMENT_COUNT
};

struct command {
    const char *word, *second; /* second: NULL if there is only one word */
    enum request_type type;
    const char *expected; /* the error for a wrong number of fields */
    enum argument arguments[ARGUMENTS_MAX + 1];
};

_Static_assert(2 + ARGUMENTS_MAX < FIELDS_MAX, "a field too many must be seen");

static const char bad_member_command[] = "expected add, promote, remove or replace after member";

static const struct command commands[] = {
    { "members", NULL, REQUEST_MEMBERS, "expected: members", { END } },
    { "member",
      "add",
      REQUEST_MEMBER_ADD,
      "expected: member add <id> <host> <clientport> <logport>",
      { ID, HOST, CLIENT_PORT, LOG_PORT, END } },
    { "member", "promote", REQUEST_MEMBER_PROMOTE, "expected: member promote <id>", { ID, END } },
    { "member", "remove", REQUEST_MEMBER_REMOVE, "expected: member remove <id>", { ID, END } },
    { "member",
      "replace",
      REQUEST_MEMBER_REPLACE,
      "expected: member replace <old id> <new id> <host> <clientport> <logport>",
      { OLD_ID, NEW_ID, HOST, CLIENT_PORT, LOG_PORT, END } },
    { "member", NULL, REQUEST_MEMBERS, bad_member_command, { MEMBER_COMMAND, END } },
    { "transfer", NULL, REQUEST_TRANSFER, "expected: transfer <id>", { ID, END } },
    { "snapshot", "save", REQUEST_SNAPSHOT_SAVE, "expected: snapshot save <name>", { NAME, END } },
    { "snapshot", NULL, REQUEST_SNAPSHOT, "expected: snapshot, or snapshot save <name>", { END } },
};
#define COMMAND_COUNT (sizeof(commands) / sizeof(commands[0]))

static const char *const expected_arguments[ARGUMENT_COUNT] = {
    [ID] = "expected <id> as a number, 0 to 2147483647",
    [OLD_ID] = "expected <old id> as a number, 0 to 2147483647",
    [NEW_ID] = "expected <new id> as a number, 0 to 2147483647",
    [HOST] =
        "expected <host> as a name or numeric address, 1 to 253 letters, digits, '.', '_', '-', "
        "':' or '%', the first one no '-'",
    [CLIENT_PORT] = "expected <clientport> as a number, 1 to 65535",
    [LOG_PORT] = "expected <logport> as a number, 1 to 65535",
    [NAME] = "expected <name> as 1 to 64 letters, digits, '.', '_' or '-', the first one no '.' "
             "and no '-'",
    [MEMBER_COMMAND] = bad_member_command,
};

/* -- Arguments --------------------------------------------------------------------------------- */

static bool take_id(const struct field *field, uint32_t *id)
{
    uint64_t number;
    if (field_number(field, ID_MAX, &number) != NUMBER_OK)
        return false;
    *id = (uint32_t)number;
    return true;
}

static bool take_port(const struct field *field, uint16_t *port)
{
    uint64_t number;
    if (field_number(field, PORT_MAX, &number) != NUMBER_OK || number == 0)
        return false;
    *port = (uint16_t)number;
    return true;
}

static bool has_only(const struct field *field, const char *others)
{
    for (size_t i = 0; i < field->size; i++) {
        uint8_t byte = field->bytes[i];
        bool is_letter = (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
        bool is_digit = byte >= '0' && byte <= '9';
        bool is_other = byte != '\0' && strchr(others, byte) != NULL;
        if (!is_letter && !is_digit && !is_other)
            return false;
    }
    return true;
}

/* The same rule as for a Host in server.json. Clients get this name and pass it to their tools,
 * which must not take it for an option. */
static bool take_host(const struct field *field, struct request *request)
{
    if (field->size > REQUEST_HOST_SIZE_MAX || field->bytes[0] == '-' || !has_only(field, "._-:%"))
        return false;
    request->host = (const char *)field->bytes;
    request->host_size = (uint8_t)field->size;
    return true;
}

/* The name becomes part of a file name. */
static bool take_name(const struct field *field, struct request *request)
{
    if (field->size > REQUEST_NAME_SIZE_MAX || field->bytes[0] == '.' || field->bytes[0] == '-' ||
        !has_only(field, "._-"))
        return false;
    request->name = (const char *)field->bytes;
    request->name_size = (uint8_t)field->size;
    return true;
}

static bool take_argument(enum argument argument, const struct field *field,
                          struct request *request)
{
    switch (argument) {
    case ID:
    case OLD_ID:
        return take_id(field, &request->id);
    case NEW_ID:
        return take_id(field, &request->new_id);
    case HOST:
        return take_host(field, request);
    case CLIENT_PORT:
        return take_port(field, &request->client_port);
    case LOG_PORT:
        return take_port(field, &request->log_port);
    case NAME:
        return take_name(field, request);
    case MEMBER_COMMAND:
    case END:
    case ARGUMENT_COUNT:
        break;
    }
    return false;
}

/* -- Commands ---------------------------------------------------------------------------------- */

static const struct command *find_command(const struct line *line)
{
    for (size_t i = 0; i < COMMAND_COUNT; i++) {
        const struct command *command = &commands[i];
        if (line->field_count < 1 || !field_is(&line->fields[0], command->word))
            continue;
        if (command->second == NULL ||
            (line->field_count > 1 && field_is(&line->fields[1], command->second)))
            return command;
    }
    return NULL;
}

/* Returns NULL if all arguments are valid, or what was expected. */
static const char *take_arguments(const struct command *command, const struct line *line,
                                  struct request *request)
{
    int first = command->second == NULL ? 1 : 2, count = 0;
    while (command->arguments[count] != END)
        count++;
    if (line->field_count != first + count)
        return command->expected;
    for (int i = 0; i < count; i++) {
        enum argument argument = command->arguments[i];
        assert(argument < ARGUMENT_COUNT);
        if (!take_argument(argument, &line->fields[first + i], request))
            return expected_arguments[argument];
    }
    return NULL;
}

bool text_admin_parse(const struct line *line, struct request *request, const char **expected)
{
    const struct command *command = find_command(line);
    if (command == NULL)
        return false;
    *request = (struct request){ .type = command->type };
    *expected = take_arguments(command, line, request);
    return true;
}

bool text_admin_knows(const struct field *word)
{
    for (size_t i = 0; i < COMMAND_COUNT; i++)
        if (field_is(word, commands[i].word))
            return true;
    return false;
}
