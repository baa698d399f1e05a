/* COMMAND: lists the commands in Redis's format. All data comes from their rows. */
#include <stdio.h>
#include <string.h>

#include "server/client/auth/acl_categories.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/state.h"
#include "server/client/script_op.h"

static enum step refuse(struct client *client, const char *error)
{
    session_reply_error(client, error);
    return STEP_DONE;
}

static void reply_pair_number(struct client *client, const char *name, int64_t number)
{
    session_reply_text(client, name);
    session_reply_number(client, number);
}

/* -- Words about a command --------------------------------------------------------------------- */

static const struct {
    uint32_t flag;
    const char *name;
} flag_names[] = {
    { COMMAND_WRITE, "write" },         { COMMAND_READONLY, "readonly" },
    { COMMAND_FAST, "fast" },           { COMMAND_DENYOOM, "denyoom" },
    { COMMAND_NO_MULTI, "no_multi" },   { COMMAND_NO_AUTH, "no_auth" },
    { COMMAND_MOVABLE, "movablekeys" }, { COMMAND_BLOCKING, "blocking" },
};
#define FLAG_COUNT (sizeof flag_names / sizeof flag_names[0])

static void reply_flags(struct client *client, const struct command *command)
{
    const uint32_t flags = command_flags(command);
    int64_t count = 0;

    for (size_t i = 0; i < FLAG_COUNT; i++)
        count += (flags & flag_names[i].flag) != 0;
    session_reply_set(client, count);
    for (size_t i = 0; i < FLAG_COUNT; i++)
        if ((flags & flag_names[i].flag) != 0)
            session_reply_status(client, flag_names[i].name);
}

static void reply_categories(struct client *client, const struct command *command)
{
    char name[32];
    int64_t count = 0;

    for (int i = 0; command_categories[i] != NULL; i++)
        count += command_is_in(command, NULL, command_categories[i]);
    session_reply_set(client, count);
    for (int i = 0; command_categories[i] != NULL; i++) {
        if (!command_is_in(command, NULL, command_categories[i]))
            continue;
        snprintf(name, sizeof name, "@%s", command_categories[i]);
        session_reply_status(client, name);
    }
}

/* -- Keys -------------------------------------------------------------------------------------- */

/* How the command accesses its keys. If the table does not say, assume a write, as Redis does. */
static void reply_access(struct client *client, const struct command *command)
{
    bool is_read = (command_flags(command) & COMMAND_READONLY) != 0;

    session_reply_set(client, is_read ? 2 : 3);
    session_reply_status(client, is_read ? "RO" : "RW");
    session_reply_status(client, "access");
    if (!is_read)
        session_reply_status(client, "update");
}

/* Describes where the keys begin and how to find them. */
static void reply_key_specification(struct client *client, const struct command *command,
                                    const struct command_words *words)
{
    bool is_counted = words->key_count != 0;

    if (!is_counted && words->first_key == 0) {
        session_reply_array(client, 0);
        return;
    }
    session_reply_array(client, 1);
    session_reply_map(client, 3);
    session_reply_text(client, "flags");
    reply_access(client, command);
    session_reply_text(client, "begin_search");
    session_reply_map(client, 2);
    session_reply_pair(client, "type", "index");
    session_reply_text(client, "spec");
    session_reply_map(client, 1);
    reply_pair_number(client, "index", is_counted ? words->key_count : words->first_key);
    session_reply_text(client, "find_keys");
    session_reply_map(client, 2);
    session_reply_pair(client, "type", is_counted ? "keynum" : "range");
    session_reply_text(client, "spec");
    session_reply_map(client, 3);
    if (is_counted) {
        reply_pair_number(client, "keynumidx", 0);
        reply_pair_number(client, "firstkey", 1);
        reply_pair_number(client, "keystep", 1);
        return;
    }
    int last = words->last_key;
    reply_pair_number(client, "lastkey", last < 0 ? last : last - words->first_key);
    reply_pair_number(client, "keystep", words->key_step);
    reply_pair_number(client, "limit", 0);
}

struct keys {
    uint32_t first, count, step;
};

/* Those at fixed places come first: ZUNIONSTORE has both. */
enum { FIXED, MOVABLE, KEY_RANGES };

static const char wrong_number[] = "ERR Invalid number of arguments specified for command";
static const char wrong_arguments[] = "ERR Invalid arguments specified for command";

static const char *find_fixed(const struct command_words *words, const struct command_input *asked,
                              struct keys *keys)
{
    const int first = words->first_key, count = (int)asked->count;
    const int last = words->last_key < 0 ? count + words->last_key : words->last_key;

    if (last >= count)
        return wrong_number;
    *keys = (struct keys){ (uint32_t)first, (uint32_t)((last - first) / words->key_step + 1),
                           (uint32_t)words->key_step };
    return NULL;
}

static const char *find_counted(uint32_t at, const struct command_input *asked, struct keys *keys)
{
    int64_t count;

    if (!argument_number(&asked->arguments[at], &count) || count < 0 ||
        count > asked->count - at - 1)
        return wrong_arguments;
    *keys = (struct keys){ at + 1, (uint32_t)count, 1 };
    return NULL;
}

/* The keys are the first half of what follows STREAMS. A group or a consumer may have that name. */
static const char *find_streams(const struct command *command, const struct command_input *asked,
                                struct keys *keys)
{
    uint32_t at = command->options_from > 0 ? command->options_from : 1;

    while (at < asked->count && !argument_is(&asked->arguments[at], "streams"))
        at++;
    if (at + 2 >= asked->count)
        return wrong_arguments;
    *keys = (struct keys){ at + 1, (asked->count - at - 1) / 2, 1 };
    return NULL;
}

/* Finds the keys among the arguments of a command, whether or not the client could run it. Returns
 * NULL or an error. */
static const char *find_keys(const struct command *command, const struct command_input *asked,
                             struct command_scratch *scratch, struct keys keys[KEY_RANGES])
{
    const struct command_words *words = command_words(command, scratch);
    const bool is_movable = (command_flags(command) & COMMAND_MOVABLE) != 0;

    if (!is_movable && words->first_key == 0)
        return "ERR The command has no key arguments";
    if (!command_takes(words->arity, asked->count))
        return wrong_number;
    const char *error = words->first_key == 0 ? NULL : find_fixed(words, asked, &keys[FIXED]);
    if (error != NULL || !is_movable)
        return error;
    if (words->key_count == 0)
        return find_streams(command, asked, &keys[MOVABLE]);
    error = find_counted((uint32_t)words->key_count, asked, &keys[MOVABLE]);
    return command->opcode >= SCRIPT_RUN ? NULL : error; /* as in Redis: a script has none then */
}

static enum step reply_keys(struct client *client, const struct command_input *input,
                            bool with_flags)
{
    struct command_scratch *scratch = &client->clients->redis->memory.scratch;
    const struct command_input asked = { .arguments = ARGUMENT(2), .count = input->count - 2 };
    const struct command *command = command_find(ARGUMENT(2));
    struct keys keys[KEY_RANGES] = { 0 };

    if (command == NULL)
        return refuse(client, "ERR Invalid command specified");
    const char *error = find_keys(command, &asked, scratch, keys);
    if (error != NULL)
        return refuse(client, error);
    session_reply_array(client, keys[FIXED].count + keys[MOVABLE].count);
    for (const struct keys *range = keys; range < keys + KEY_RANGES; range++) {
        for (uint32_t i = 0; i < range->count; i++) {
            const struct kv_argument *key = &asked.arguments[range->first + i * range->step];
            if (with_flags)
                session_reply_array(client, 2);
            session_reply_bytes(client, key->bytes, key->size);
            if (with_flags)
                reply_access(client, command);
        }
    }
    return STEP_DONE;
}

/* COMMAND GETKEYS name argument… */
static enum step get_keys(struct client *client, const struct command_input *input)
{
    return reply_keys(client, input, false);
}

static enum step get_keys_and_flags(struct client *client, const struct command_input *input)
{
    return reply_keys(client, input, true);
}

/* -- Commands ---------------------------------------------------------------------------------- */

/* In the format of Redis 7. There are no tips, and subcommands are not listed. */
static void reply_command(struct client *client, const struct command *command)
{
    const struct command_words *words =
        command_words(command, &client->clients->redis->memory.scratch);

    session_reply_array(client, 10);
    session_reply_text(client, command->name);
    session_reply_number(client, words->arity);
    reply_flags(client, command);
    session_reply_number(client, words->first_key);
    session_reply_number(client, words->last_key);
    session_reply_number(client, words->key_step);
    reply_categories(client, command);
    session_reply_array(client, 0);
    reply_key_specification(client, command, words);
    session_reply_array(client, 0);
}

static void reply_docs(struct client *client, const struct command *command)
{
    struct command_scratch *scratch = &client->clients->redis->memory.scratch;
    bool is_constant =
        (command->flags & COMMAND_FAST) != 0 && command_words(command, scratch)->last_key >= 0;

    session_reply_text(client, command->name);
    session_reply_map(client, 4);
    session_reply_pair(client, "summary", command->summary);
    session_reply_pair(client, "since", command->since);
    session_reply_pair(client, "group", command->group);
    session_reply_pair(client, "complexity", is_constant ? "O(1)" : "O(N)");
}

static int64_t command_count(void)
{
    int64_t count = 0;

    while (command_at((size_t)count) != NULL)
        count++;
    return count;
}

static enum step reply_commands(struct client *client)
{
    session_reply_array(client, command_count());
    for (size_t i = 0; command_at(i) != NULL; i++)
        reply_command(client, command_at(i));
    return STEP_DONE;
}

enum step session_describe(struct client *client, const struct command_input *input)
{
    return input->count > 1 ? session_run_subcommand(client, input) : reply_commands(client);
}

static enum step count_commands(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply_number(client, command_count());
    return STEP_DONE;
}

/* COMMAND INFO [name…] */
static enum step reply_info(struct client *client, const struct command_input *input)
{
    if (input->count == 2)
        return reply_commands(client);
    session_reply_array(client, input->count - 2);
    for (uint32_t i = 2; command_has(input, i); i++) {
        const struct command *command = command_find(ARGUMENT(i));
        if (command == NULL)
            session_reply(client, KV_REPLY_NULL);
        else
            reply_command(client, command);
    }
    return STEP_DONE;
}

/* COMMAND DOCS [name…] */
static enum step reply_all_docs(struct client *client, const struct command_input *input)
{
    int64_t count = 0;

    for (uint32_t i = 2; command_has(input, i); i++)
        count += command_find(ARGUMENT(i)) != NULL;
    session_reply_map(client, input->count == 2 ? command_count() : count);
    for (size_t i = 0; input->count == 2 && command_at(i) != NULL; i++)
        reply_docs(client, command_at(i));
    for (uint32_t i = 2; command_has(input, i); i++)
        if (command_find(ARGUMENT(i)) != NULL)
            reply_docs(client, command_find(ARGUMENT(i)));
    return STEP_DONE;
}

/* Whether the filter selects the command. MODULE selects none, since there are no modules. */
static bool is_listed(const struct command *command, const struct kv_argument *filter,
                      const struct kv_argument *value)
{
    for (int i = 0; command_categories[i] != NULL && argument_is(filter, "aclcat"); i++)
        if (argument_is(value, command_categories[i]))
            return command_is_in(command, NULL, command_categories[i]);
    return argument_is(filter, "pattern") && argument_fits(value, command->name);
}

/* COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern] */
static enum step list_names(struct client *client, const struct command_input *input)
{
    bool is_all = input->count == 2;
    int64_t count = 0;

    if (!is_all && (input->count != 5 || !argument_is(ARGUMENT(2), "filterby") ||
                    (!argument_is(ARGUMENT(3), "module") && !argument_is(ARGUMENT(3), "aclcat") &&
                     !argument_is(ARGUMENT(3), "pattern"))))
        return refuse(client, command_syntax_error);
    for (size_t i = 0; command_at(i) != NULL; i++)
        count += is_all || is_listed(command_at(i), ARGUMENT(3), ARGUMENT(4));
    session_reply_array(client, count);
    for (size_t i = 0; command_at(i) != NULL; i++)
        if (is_all || is_listed(command_at(i), ARGUMENT(3), ARGUMENT(4)))
            session_reply_text(client, command_at(i)->name);
    return STEP_DONE;
}

const struct subcommand session_command[] = {
    { "count", 2, count_commands },
    { "docs", -2, reply_all_docs },
    { "getkeys", -3, get_keys },
    { "getkeysandflags", -3, get_keys_and_flags },
    { "info", -2, reply_info },
    { "list", -2, list_names },
    { .name = NULL },
};

const struct command command_commands[] = {
    { "command", "[value+]", .handler = session_describe, session_command, 0, 0, "server", "2.8.13",
      "describe the commands that raftkv has: COUNT DOCS INFO LIST GETKEYS GETKEYSANDFLAGS",
      .acl_category = "connection" },
};
