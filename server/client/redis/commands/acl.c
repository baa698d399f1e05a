/* ACL: users and their permissions (auth/acl.h). SETUSER and DELUSER are ops for the store; the rest is
 * handled by this node, from what it has applied. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/auth/acl.h"
#include "server/client/auth/acl_categories.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/state.h"

#define GENERATED_BITS_MAX 4096

static enum step refuse(struct client *client, const char *error)
{
    session_reply_error(client, error);
    return STEP_DONE;
}

/* -- What this node has to know ---------------------------------------------------------------- */

/* What this layer handles, and is neither about the client's own connection nor about where the
 * nodes are. Operators need facts about a node most when there is no leader. The first row that
 * fits counts. */
static const struct {
    const char *command, *word; /* NULL: any */
    enum users_need need;
} needs[] = {
    { "acl", "log", USERS_NEEDED },     { "client", "kill", USERS_NEEDED },
    { "client", "list", USERS_WANTED }, { "client", "unblock", USERS_NEEDED },
    { "config", "get", USERS_WANTED },  { "config", NULL, USERS_NEEDED },
    { "info", NULL, USERS_WANTED },     { "memory", "stats", USERS_WANTED },
    { "pubsub", NULL, USERS_NEEDED },   { "raftkv.status", NULL, USERS_WANTED },
};

/* Whether the reply is about users, or checks the password of one that is in the store alone. */
static bool is_about_users(const struct command *command, const struct command_input *input)
{
    if (command->handler == session_auth)
        return input->count == 3 && !acl_is_default_user(ARGUMENT(1));
    for (uint32_t i = 2; command->handler == session_hello && command_has(input, i + 2); i++)
        if (argument_is(ARGUMENT(i), "auth"))
            return !acl_is_default_user(ARGUMENT(i + 1));
    return command->subcommands == session_acl &&
           (argument_is(ARGUMENT(1), "list") || argument_is(ARGUMENT(1), "users") ||
            argument_is(ARGUMENT(1), "getuser"));
}

static enum users_need need_of(const struct client *client, const struct command *command,
                               const struct command_input *input)
{
    if (client->clients->level >= ENTRY_LEVEL_DATABASES && is_about_users(command, input))
        return USERS_NEEDED;
    if (command->handler == session_exec && client_is_unproven_guest(client))
        return USERS_NEEDED;
    if (!client_acl_may_be_stale(client))
        return USERS_NOT_NEEDED;
    if (command->handler == session_exec) /* some commands run before the store sees it */
        return client->session->is_in_multi && client->session->own.count > 0 ? USERS_NEEDED
                                                                              : USERS_NOT_NEEDED;
    for (size_t i = 0; i < sizeof needs / sizeof needs[0]; i++)
        if (strcmp(command->name, needs[i].command) == 0 &&
            (needs[i].word == NULL || argument_is(ARGUMENT(1), needs[i].word)))
            return needs[i].need;
    return USERS_NOT_NEEDED;
}

enum step session_run_handler(struct client *client, const struct command *command,
                              const struct command_input *input)
{
    enum step step;

    if (!input_may_reply(client))
        return STEP_WAITS;
    if (client_await_users(client, need_of(client, command, input), &step))
        return command->handler(client, input);
    if (step == STEP_DONE && command->handler == session_exec)
        session_end_multi(client->session);
    return step;
}

/* -- Changes ----------------------------------------------------------------------------------- */

/* "ERR Error in ACL SETUSER modifier '+foo': <why>". A password is not repeated. */
static const char *explain_word(struct command_scratch *scratch, const struct kv_argument *word,
                                const char *why)
{
    const bool is_secret = word->size > 0 && strchr("><", *word->bytes) != NULL;

    snprintf(scratch->error, sizeof scratch->error, "ERR Error in ACL SETUSER modifier '%.*s': %s",
             is_secret          ? 1
             : word->size > 100 ? 100
                                : (int)word->size,
             (const char *)word->bytes, why);
    return scratch->error;
}

static const char *add_words(const struct command_input *input, struct command_scratch *scratch)
{
    uint8_t text[KV_USER_RULES_BYTES_MAX + ACL_RULE_SPARE];

    for (uint32_t i = 3; command_has(input, i); i++) {
        struct kv_argument word = { text, 0 };
        if (ARGUMENT(i)->size > KV_USER_RULES_BYTES_MAX)
            return "ERR a user has at most 16384 bytes of rules";
        const char *why = acl_parse_rule(ARGUMENT(i), text, &word.size);
        if (why != NULL)
            return explain_word(scratch, ARGUMENT(i), why);
        if (word.size > 0)
            command_add_copy(scratch, &word);
    }
    return NULL;
}

static const char *check_name(const struct kv_argument *name, bool is_deleted)
{
    if (is_deleted && acl_is_default_user(name))
        return "ERR The 'default' user cannot be removed";
    return acl_check_name(name);
}

/* SETUSER name [rule…], DELUSER name… */
static MAKER(make_acl)
{
    const bool is_deleted = argument_is(ARGUMENT(1), "deluser");
    const char *error = NULL;

    (void)command;
    if (!is_deleted && !argument_is(ARGUMENT(1), "setuser")) {
        snprintf(scratch->error, sizeof scratch->error,
                 "ERR unknown subcommand '%.*s'. Try ACL HELP.",
                 ARGUMENT(1)->size > 128 ? 128 : (int)ARGUMENT(1)->size,
                 (const char *)ARGUMENT(1)->bytes);
        return scratch->error;
    }
    if (input->count < 3)
        return is_deleted ? "ERR wrong number of arguments for 'acl|deluser' command"
                          : "ERR wrong number of arguments for 'acl|setuser' command";
    if (input->count > KV_USER_WORDS_MAX + 2)
        return "ERR at most 255 rules, or 256 users, at once";
    op_begin(input, scratch, is_deleted ? KV_OP_ACL_DELUSER : KV_OP_ACL_SETUSER);
    scratch->op.database = 0;
    if (is_deleted && input->level >= ENTRY_LEVEL_0_3)
        scratch->op.options = DELUSER_KEEP_DEFAULT;
    for (uint32_t i = 2; i < (is_deleted ? input->count : 3) && error == NULL; i++) {
        error = check_name(ARGUMENT(i), is_deleted);
        command_add_copy(scratch, ARGUMENT(i));
    }
    if (error == NULL && !is_deleted)
        error = add_words(input, scratch);
    if (error == NULL && scratch->size > KV_USER_RULES_BYTES_MAX)
        error = "ERR at most 16384 bytes of rules or users at once";
    return error != NULL ? error : op_make(scratch, request);
}

/* -- Users ------------------------------------------------------------------------------------- */

/* Adds all words that begin with one of `kinds`, with a space after each. */
static void add_kinds(struct buffer *text, const struct acl *acl, const char *kinds)
{
    const char *word;
    uint32_t at = 0;

    while ((word = acl_next_rule(acl, kinds, &at)) != NULL) {
        const size_t size = strlen(word);
        if (!buffer_reserve(text, size + 1))
            abort();
        buffer_add(text, word, size);
        buffer_add(text, " ", 1);
    }
}

static void add_text(struct buffer *text, const char *added)
{
    if (!buffer_reserve(text, strlen(added)))
        abort();
    buffer_add(text, added, strlen(added));
}

/* All but the last space. */
static void reply_buffer(struct client *client, struct buffer *text)
{
    session_reply_bytes(client, buffer_front(text), text->size - (text->size > 0));
    buffer_release(text);
}

static void reply_kinds(struct client *client, const struct acl *acl, const char *kinds)
{
    struct buffer text = { 0 };

    add_kinds(&text, acl, kinds);
    reply_buffer(client, &text);
}

/* A line as in Redis's files. */
static void reply_user(struct client *client, const struct acl *acl)
{
    struct buffer text = { 0 };
    uint32_t at = 0;
    const char *channels = acl_next_rule(acl, "&", &at);

    add_text(&text, "user ");
    add_text(&text, acl->name);
    add_text(&text, acl->is_on ? " on " : " off ");
    if (!acl->needs_password)
        add_text(&text, "nopass ");
    add_kinds(&text, acl, "#");
    add_kinds(&text, acl, "~%");
    if (channels == NULL || strcmp(channels, "&*") != 0)
        add_text(&text, "resetchannels ");
    add_kinds(&text, acl, "&");
    add_kinds(&text, acl, "+-");
    reply_buffer(client, &text);
}

static enum step list_all(struct client *client, bool only_names)
{
    const struct users *users = &client->clients->users;
    const bool is_open = users->fallback == NULL; /* the default user has no rules to list */
    bool has_listed_default = !is_open;

    session_reply_array(client, users->count + is_open);
    for (uint32_t i = 0; i <= users->count; i++) {
        if (!has_listed_default &&
            (i == users->count || strcmp(users->all[i]->name, KV_DEFAULT_USER) > 0)) {
            session_reply_text(client, only_names ? KV_DEFAULT_USER
                                                  : "user " KV_DEFAULT_USER
                                                    " on nopass ~* &* +@all");
            has_listed_default = true;
        }
        if (i < users->count && only_names)
            session_reply_text(client, users->all[i]->name);
        else if (i < users->count)
            reply_user(client, users->all[i]);
    }
    return STEP_DONE;
}

static enum step list(struct client *client, const struct command_input *input)
{
    (void)input;
    return list_all(client, false);
}

static enum step list_names(struct client *client, const struct command_input *input)
{
    (void)input;
    return list_all(client, true);
}

static void reply_words(struct client *client, const struct acl *acl, const char *kinds,
                        uint32_t front)
{
    uint32_t count = 0, at = 0;
    const char *word;

    while (acl_next_rule(acl, kinds, &at) != NULL)
        count++;
    session_reply_array(client, count);
    at = 0;
    while ((word = acl_next_rule(acl, kinds, &at)) != NULL)
        session_reply_text(client, word + front);
}

static void reply_default(struct client *client)
{
    session_reply_map(client, 6);
    session_reply_text(client, "flags");
    session_reply_set(client, 2);
    session_reply_text(client, "on");
    session_reply_text(client, "nopass");
    session_reply_text(client, "passwords");
    session_reply_array(client, 0);
    session_reply_pair(client, "commands", "+@all");
    session_reply_pair(client, "keys", "~*");
    session_reply_pair(client, "channels", "&*");
    session_reply_text(client, "selectors");
    session_reply_array(client, 0);
}

static enum step get(struct client *client, const struct command_input *input)
{
    const struct users *users = &client->clients->users;
    const struct acl *acl = users_find(users, ARGUMENT(2));

    if (acl == NULL && users->fallback == NULL && acl_is_default_user(ARGUMENT(2))) {
        reply_default(client);
        return STEP_DONE;
    }
    if (acl == NULL) {
        session_reply(client, KV_REPLY_NULL_ARRAY);
        return STEP_DONE;
    }
    session_reply_map(client, 6);
    session_reply_text(client, "flags");
    session_reply_array(client, 1 + !acl->needs_password);
    session_reply_text(client, acl->is_on ? "on" : "off");
    if (!acl->needs_password)
        session_reply_text(client, "nopass");
    session_reply_text(client, "passwords");
    reply_words(client, acl, "#", 1);
    session_reply_text(client, "commands");
    reply_kinds(client, acl, "+-");
    session_reply_text(client, "keys");
    reply_kinds(client, acl, "~%");
    session_reply_text(client, "channels");
    reply_kinds(client, acl, "&");
    session_reply_text(client, "selectors");
    session_reply_array(client, 0);
    return STEP_DONE;
}

static enum step reply_own_name(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply_text(client, client_user(client));
    return STEP_DONE;
}

/* -- Categories and passwords ------------------------------------------------------------------ */

/* CAT [category] */
static enum step list_categories(struct client *client, const struct command_input *input)
{
    const char *category = NULL;
    int64_t count = 0;

    if (input->count > 3)
        return refuse(client, "ERR wrong number of arguments for 'acl|cat' command");
    for (; command_categories[count] != NULL; count++)
        if (input->count == 3 && argument_is(ARGUMENT(2), command_categories[count]))
            category = command_categories[count];
    if (input->count == 2) {
        session_reply_array(client, count);
        for (int64_t i = 0; i < count; i++)
            session_reply_text(client, command_categories[i]);
        return STEP_DONE;
    }
    if (category == NULL) {
        char error[200];
        snprintf(error, sizeof error, "ERR Unknown category '%.*s'",
                 ARGUMENT(2)->size > 128 ? 128 : (int)ARGUMENT(2)->size,
                 (const char *)ARGUMENT(2)->bytes);
        return refuse(client, error);
    }
    count = 0;
    for (size_t i = 0; command_at(i) != NULL; i++)
        count += command_is_in(command_at(i), NULL, category);
    session_reply_array(client, count);
    for (size_t i = 0; command_at(i) != NULL; i++)
        if (command_is_in(command_at(i), NULL, category))
            session_reply_text(client, command_at(i)->name);
    return STEP_DONE;
}

/* GENPASS [bits] */
static enum step generate(struct client *client, const struct command_input *input)
{
    uint8_t bytes[GENERATED_BITS_MAX / 8];
    char text[GENERATED_BITS_MAX / 4];
    int64_t bits = 256;

    if (input->count > 3)
        return refuse(client, "ERR wrong number of arguments for 'acl|genpass' command");
    if (input->count == 3 && !argument_number(ARGUMENT(2), &bits))
        return refuse(client, command_no_number);
    if (bits <= 0 || bits > GENERATED_BITS_MAX)
        return refuse(client, "ERR ACL GENPASS argument must be the number of bits for the output "
                              "password, a positive number up to 4096");
    const size_t size = (size_t)(bits + 3) / 4;
    os_random(client->clients->os, bytes, (size + 1) / 2);
    for (size_t i = 0; i < size; i++)
        text[i] = "0123456789abcdef"[bytes[i / 2] >> 4 * (i % 2) & 15];
    session_reply_bytes(client, text, size);
    return STEP_DONE;
}

/* Users are saved with all other data. */
static enum step save(struct client *client, const struct command_input *input)
{
    (void)input;
    session_reply(client, KV_REPLY_OK);
    return STEP_DONE;
}

static enum step load(struct client *client, const struct command_input *input)
{
    (void)input;
    return refuse(client, "ERR users are not in a file here: all nodes have them, and ACL SETUSER "
                          "changes them");
}

/* -- What was denied --------------------------------------------------------------------------- */

static const struct denial *newest_before(const struct denials *denials, uint64_t number)
{
    const struct denial *newest = NULL;

    for (uint32_t i = 0; i < DENIALS_MAX; i++) {
        const struct denial *one = &denials->items[i];
        if (one->count > 0 && one->number < number &&
            (newest == NULL || one->number > newest->number))
            newest = one;
    }
    return newest;
}

/* LOG [count | RESET] */
static enum step reply_denied(struct client *client, const struct command_input *input)
{
    struct denials *denials = &client->clients->denials;
    const struct denial *one = NULL;
    int64_t count = 10, there = 0;
    uint64_t before = UINT64_MAX;
    char age[32];

    if (input->count > 3)
        return refuse(client, "ERR wrong number of arguments for 'acl|log' command");
    if (input->count == 3 && argument_is(ARGUMENT(2), "reset")) {
        *denials = (struct denials){ .number = denials->number };
        session_reply(client, KV_REPLY_OK);
        return STEP_DONE;
    }
    if (input->count == 3 && !argument_number(ARGUMENT(2), &count))
        return refuse(client, command_no_number);
    for (uint32_t i = 0; i < DENIALS_MAX; i++)
        there += denials->items[i].count > 0;
    count = count < 0 ? 0 : count > there ? there : count;
    session_reply_array(client, count);
    for (; count > 0; count--) {
        one = newest_before(denials, before);
        before = one->number;
        session_reply_map(client, 7);
        session_reply_text(client, "count");
        session_reply_number(client, (int64_t)one->count);
        session_reply_pair(client, "reason", one->reason);
        session_reply_pair(client, "context", one->context);
        session_reply_pair(client, "object", one->object);
        session_reply_pair(client, "username", one->user);
        snprintf(age, sizeof age, "%.3f", (double)(client->clients->now_ns - one->last_ns) / 1e9);
        session_reply_pair(client, "age-seconds", age);
        session_reply_pair(client, "client-info", one->client);
    }
    return STEP_DONE;
}

const struct subcommand session_acl[] = {
    { "cat", -2, list_categories },
    { "genpass", -2, generate },
    { "getuser", 3, get },
    { "list", 2, list },
    { "load", 2, load },
    { "log", -2, reply_denied },
    { "save", 2, save },
    { "users", 2, list_names },
    { "whoami", 2, reply_own_name },
    { .name = NULL },
};

const struct command acl_commands[] = {
    { "acl", "value [value+]", .handler = session_run_subcommand, session_acl, KV_OP_ACL_SETUSER,
      NO_MULTI, "server", "6.0.0",
      "manage users and their permissions: SETUSER GETUSER DELUSER LIST USERS WHOAMI CAT GENPASS "
      "LOG",
      .make = make_acl },
};
