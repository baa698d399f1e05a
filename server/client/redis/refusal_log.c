/* Logs refused commands: many libraries hide Redis's errors from the application. An operator then
 * sees only that something does not work, or nothing at all.
 *
 * Each command is logged once, with its subcommand; and once more if it reaches a limit of the node,
 * which a mistake in its arguments must not hide. The names of the first REFUSALS_MAX are kept;
 * later ones are not logged. Arguments are not logged, since they may be secret. */
#include <stdio.h>
#include <string.h>

#include "server/client/redis/arguments.h"
#include "server/client/redis/state.h"
#include "server/client/script_op.h"

/* Appends the argument in lower case, as far as there is room. */
static void add_word(char name[REFUSALS_NAME_SIZE], const struct kv_argument *word)
{
    size_t size = strlen(name);

    for (uint32_t i = 0; i < word->size && size < REFUSALS_NAME_SIZE - 1; i++) {
        uint8_t byte = word->bytes[i];
        name[size++] = (char)(byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte);
    }
    name[size] = '\0';
}

/* Remembers a refusal. Returns false if it was logged before, or the table is full. */
static bool is_news(struct refusals *refusals, const struct refusal *refusal)
{
    for (uint32_t i = 0; i < refusals->count; i++)
        if (refusals->logged[i].is_limit == refusal->is_limit &&
            strcmp(refusals->logged[i].name, refusal->name) == 0)
            return false;
    if (refusals->count == REFUSALS_MAX)
        return false;
    refusals->logged[refusals->count++] = *refusal;
    return true;
}

static void note(const struct client *client, const struct refusal *refusal, const char *error)
{
    struct clients *clients = client->clients;
    char who[CLIENT_NAME_MAX], why[512];

    if (!client->is_trusted || clients->owner.on_note == NULL ||
        !is_news(&clients->redis->refusals, refusal))
        return;
    snprintf(why, sizeof why, "%s: %s: %s", client_name(client, who), refusal->name,
             strncmp(error, "ERR ", 4) == 0 ? error + 4 : error);
    clients->owner.on_note(clients->owner.context, "command refused", why);
}

void client_note_refused(const struct client *client, const struct kv_argument *arguments,
                         uint32_t count, const char *error)
{
    const struct command *command = command_find(&arguments[0]);
    struct refusal refusal = { .is_limit = strncmp(error, "OOM ", 4) == 0 };

    if (!refusal.is_limit && strncmp(error, "ERR ", 4) != 0)
        return;
    add_word(refusal.name, &arguments[0]);
    if (command != NULL && command->subcommands != NULL && count > 1) {
        add_word(refusal.name, &(struct kv_argument){ (const uint8_t *)" ", 1 });
        add_word(refusal.name, &arguments[1]);
    }
    note(client, &refusal, command == NULL ? "unknown command" : error);
}

void session_note_limit(const struct client *client, const struct kv_argument *name,
                        const char *error)
{
    struct refusal refusal = { .is_limit = true };

    add_word(refusal.name, name);
    note(client, &refusal, error);
}

/* The command name for an op, since forwarded requests come without their original arguments. */
static const char *name_of(const struct kv_op *op)
{
    const uint8_t index = kv_opcode_index((uint32_t)op->opcode);

    if ((int)op->opcode >= SCRIPT_RUN)
        return "eval";
    return index == 0 ? NULL : kv_opcode_name(index);
}

void client_note_limit(const struct client *client, const struct kv_op *op, const char *error)
{
    const struct session *session = client->session;
    const char *name = name_of(op);

    if (session != NULL && session->input != NULL)
        session_note_limit(client, &session->input->arguments[0], error);
    else if (name != NULL && (session != NULL || client_is_forwarded(client)))
        session_note_limit(
            client, &(struct kv_argument){ (const uint8_t *)name, (uint32_t)strlen(name) }, error);
}
