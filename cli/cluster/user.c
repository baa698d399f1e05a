/* The users of the cluster (docs/acl.md). Names and rules are checked here, as a node does. Of a
 * password, only the hash is sent. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cluster/run.h"
#include "cli/resp/word_list.h"
#include "cli/terminal/escape.h"
#include "cli/terminal/line_reader.h"
#include "kv/types/acl.h"
#include "server/node/node.h"

#define PASSWORD_BYTES 32 /* 256 bits: nobody finds it by its hash */

/* -- Changes ----------------------------------------------------------------------------------- */

/* What ACL SETUSER gets. All zero at first. */
struct change {
    struct buffer words; /* the name and the rules, one after the other (word_list.h) */
    int count;
    size_t size;  /* of the call that a node makes of them */
    bool is_last; /* of several */
    unsigned long line;
};

static const char *add_name(struct change *change, const char *name)
{
    const char *why = node_check_user(name);

    if (why == NULL)
        word_list_add(&change->words, name, strlen(name));
    change->count = why == NULL;
    change->size = kv_argument_size(strlen(name));
    return why;
}

/* Returns why it is no rule; or NULL. */
static const char *add_rule(struct change *change, const char *rule)
{
    char text[NODE_RULE_MAX + 1];
    const char *why = node_read_rule(rule, text);

    if (why != NULL || text[0] == '\0')
        return why;
    if (change->count == KV_USER_WORDS_MAX)
        return "these are more than 255 rules at once";
    change->size += kv_argument_size(strlen(text));
    if (change->size > KV_USER_RULES_BYTES_MAX)
        return "these are more than 16384 bytes of rules at once";
    word_list_add(&change->words, text, strlen(text));
    change->count++;
    return NULL;
}

static struct resp_word name_of(const struct change *change)
{
    size_t at = 0;

    return word_list_next(buffer_front(&change->words), &at);
}

/* Returns 0, or an exit code after printing the reason. */
static int send_change(struct cli *cli, const struct change *change)
{
    struct resp_word words[2 + KV_USER_WORDS_MAX] = { RESP_WORD("ACL"), RESP_WORD("SETUSER") };
    struct resp_reply reply;
    size_t at = 0;

    for (int i = 0; i < change->count; i++)
        words[2 + i] = word_list_next(buffer_front(&change->words), &at);
    /* Done twice, it makes the same user. */
    return resp_client_call(cli, false, 2 + change->count, words, &reply);
}

/* -- user add, set, delete --------------------------------------------------------------------- */

/* Sets `exists`. Returns 0, or an exit code after printing the reason. */
static int find_user(struct cli *cli, const char *name, bool *exists)
{
    struct resp_reply reply;

    *exists = false;
    int code = resp_client_call(
        cli, false, 2, (struct resp_word[]){ RESP_WORD("ACL"), RESP_WORD("USERS") }, &reply);
    for (int64_t left = code == 0 ? reply.number : 0; left > 0; left--) {
        if (!resp_client_read(resp_client_of(cli), &reply))
            return cli_say(CLI_NOT_DONE, "the node has stopped answering");
        *exists |= reply.size == strlen(name) && memcmp(reply.bytes, name, reply.size) == 0;
    }
    return code;
}

/* Adds the rules that were typed. Returns 0, or an exit code after printing the reason. */
static int add_typed(const struct cli *cli, struct change *change)
{
    for (int i = 1; i < cli->arguments.count; i++) {
        const char *rule = cli->arguments.words[i];
        if (!cli->reads_lines && (*rule == '>' || *rule == '<'))
            return cli_say(CLI_MISUSED,
                           "others on this machine can read a password in a command line: let one "
                           "be drawn (--new-password), or type the command into raftkv itself");
        const char *why = add_rule(change, rule);
        if (why != NULL)
            return cli_say(CLI_MISUSED, "'%s': %s", rule, why);
    }
    return 0;
}

/* Adds a rule with a new password, and writes that: 64 letters and digits after the '>'. Returns
 * like add_rule(). */
static const char *draw_password(const struct cli *cli, struct change *change,
                                 char rule[static 2 * PASSWORD_BYTES + 2])
{
    uint8_t bytes[PASSWORD_BYTES];

    os_random(cli->os, bytes, sizeof bytes);
    rule[0] = '>';
    for (size_t i = 0; i < sizeof bytes; i++)
        (void)snprintf(rule + 1 + 2 * i, 3, "%02x", bytes[i]);
    return add_rule(change, rule);
}

static void print_password(const struct cli *cli, const char *rule)
{
    if (cli->terminal.is_output)
        (void)cli_say(0, "this password is shown only now:");
    printf("%s\n", rule + 1);
}

/* Sends the rules that were typed, after `first` if that is not NULL. `draws`: with a new
 * password. */
static int change_user(struct cli *cli, const char *first, bool draws)
{
    char password[2 * PASSWORD_BYTES + 2];
    struct change change = { 0 };

    const char *why = add_name(&change, cli->arguments.words[0]);
    int code = why != NULL ? cli_say(CLI_MISUSED, "%s", why) : 0;
    if (code == 0 && first != NULL)
        (void)add_rule(&change, first);
    if (code == 0)
        code = add_typed(cli, &change);
    /* It is the last rule, so that none before it takes the password away. */
    if (code == 0 && draws && (why = draw_password(cli, &change, password)) != NULL)
        code = cli_say(CLI_MISUSED, "%s", why);
    if (code == 0)
        code = send_change(cli, &change);
    if (code == 0 && draws)
        print_password(cli, password);
    buffer_release(&change.words);
    return code;
}

int run_user_add(struct cli *cli)
{
    const char *name = cli->arguments.words[0];
    bool exists;

    int code = find_user(cli, name, &exists);
    if (code == 0 && exists)
        code = cli_say(CLI_NO, "there is a user '%s': `raftkv user set` changes it", name);
    return code == 0 ? change_user(cli, "on", true) : code;
}

int run_user_set(struct cli *cli)
{
    const char *name = cli->arguments.words[0];
    const bool draws = cli_value(cli, OPTION_NEW_PASSWORD) != NULL;
    bool exists;

    if (cli->arguments.count == 1 && !draws)
        return cli_say(CLI_MISUSED, "expected: raftkv user set NAME RULE...");
    int code = find_user(cli, name, &exists);
    if (code == 0 && !exists)
        code = cli_say(CLI_NO, "there is no user '%s': `raftkv user add` makes one", name);
    return code == 0 ? change_user(cli, NULL, draws) : code;
}

int run_user_delete(struct cli *cli)
{
    const char *name = cli->arguments.words[0];
    struct resp_reply reply;

    int code = resp_client_call(
        cli, true, 3,
        (struct resp_word[]){ RESP_WORD("ACL"), RESP_WORD("DELUSER"), { name, strlen(name) } },
        &reply);
    if (code == 0 && reply.number == 0)
        return cli_say(CLI_NO, "there is no user '%s'", name);
    return code;
}

/* -- user list --------------------------------------------------------------------------------- */

int run_user_list(struct cli *cli)
{
    struct resp_reply reply;

    int code = resp_client_call(
        cli, false, 2, (struct resp_word[]){ RESP_WORD("ACL"), RESP_WORD("LIST") }, &reply);
    for (int64_t left = code == 0 ? reply.number : 0; left > 0; left--) {
        if (!resp_client_read(resp_client_of(cli), &reply))
            return cli_say(CLI_NOT_DONE, "the node has stopped answering");
        if (cli->terminal.is_output)
            escape_print(stdout, reply.bytes, reply.size, cli->terminal.is_ascii);
        else
            (void)fwrite(reply.bytes, 1, reply.size, stdout); /* as `user import` reads it */
        (void)putchar('\n');
    }
    return code;
}

/* -- user import ------------------------------------------------------------------------------- */

struct user_import {
    struct cli *cli;
    const char *name;
    struct line_reader reader;
    struct change *changes;
    size_t count;
    char why[512]; /* the last rule is wrong */
};

static int refuse_line(const struct user_import *import, unsigned long line, const char *why)
{
    return cli_say(CLI_MISUSED, "%s, line %lu: %s. No user is changed", import->name, line, why);
}

/* What the store makes of the rules of a line so far. */
struct outcome {
    uint8_t rights[KV_USER_RULES_BYTES_MAX + sizeof KV_DEFAULT_RULES];
    uint32_t size;
};

/* Returns why a node or its store would refuse the rule after those before it; or NULL. */
static const char *try_rule(struct change *change, struct outcome *outcome, const char *rule)
{
    size_t at = change->words.size;
    const char *why = add_rule(change, rule);

    if (why != NULL || at == change->words.size)
        return why;
    const struct resp_word added = word_list_next(buffer_front(&change->words), &at);
    why = kv_apply_acl_rule(outcome->rights, &outcome->size,
                            &(struct kv_argument){ added.bytes, (uint32_t)added.size });
    return why == NULL ? NULL : strchr(why, ':') + 2;
}

/* A password is not repeated. */
static const char *explain(struct user_import *import, const char *rule, const char *why)
{
    (void)snprintf(import->why, sizeof import->why, "'%.*s': %s",
                   *rule == '>' || *rule == '<' ? 1 : 100, rule, why);
    return import->why;
}

/* A line of Redis's: "user NAME RULE...". It says all of the user. */
static const char *read_line(struct user_import *import, char *line)
{
    static const char spaces[] = " \t\r";
    char *rest = NULL;
    const char *word = strtok_r(line, spaces, &rest);

    if (word == NULL || *word == '#')
        return NULL;
    const char *name = strtok_r(NULL, spaces, &rest);
    if (strcmp(word, "user") != 0 || name == NULL)
        return "a line begins with `user` and a name";
    import->changes = reallocarray(import->changes, import->count + 1, sizeof *import->changes);
    if (import->changes == NULL)
        abort();
    struct change *change = &import->changes[import->count++];
    *change = (struct change){ .line = import->reader.number };
    const char *why = add_name(change, name);
    struct outcome outcome;
    outcome.size = 0;
    for (word = "reset"; why == NULL && word != NULL; word = strtok_r(NULL, spaces, &rest)) {
        why = try_rule(change, &outcome, word);
        if (why != NULL)
            return explain(import, word, why);
    }
    return why;
}

static int read_lines(struct user_import *import, FILE *file)
{
    struct line_reader *reader = &import->reader;
    const char *why = NULL;
    int more;

    while (why == NULL && (more = line_reader_next(reader, file)) != 0) {
        if (more < 0) {
            reader->number++; /* the error is in the line that was being read */
            why = line_reader_reason(more);
        } else if (strlen(reader->line) < reader->size) {
            why = "it is no text";
        } else if (!encoding_is_unicode(reader->line, reader->size)) {
            why = "it is no UTF-8: save the file as UTF-8";
        } else {
            why = read_line(import, reader->line);
        }
    }
    return why == NULL ? 0 : refuse_line(import, reader->number, why);
}

static int compare(const void *left, const void *right)
{
    const struct change *one = left, *other = right;
    const struct resp_word a = name_of(one), b = name_of(other);
    const int order = memcmp(a.bytes, b.bytes, a.size < b.size ? a.size : b.size);

    if (one->is_last != other->is_last)
        return one->is_last - other->is_last;
    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

/* Refuses a user who is there twice. */
static int sort_changes(struct user_import *import)
{
    if (import->count > 0)
        qsort(import->changes, import->count, sizeof *import->changes, compare);
    for (size_t i = 1; i < import->count; i++) {
        const unsigned long one = import->changes[i - 1].line, other = import->changes[i].line;
        if (compare(&import->changes[i - 1], &import->changes[i]) == 0)
            return refuse_line(import, one > other ? one : other, "this user is there twice");
    }
    return 0;
}

/* The user whose connection this is comes last, since it may have no right to go on then. It may be
 * logged in by a certificate, so the node is asked for its name. */
static int put_self_last(struct user_import *import)
{
    struct resp_reply self;

    int code =
        resp_client_call(import->cli, false, 2,
                         (struct resp_word[]){ RESP_WORD("ACL"), RESP_WORD("WHOAMI") }, &self);
    for (size_t i = 0; i < import->count && code == 0; i++) {
        const struct resp_word name = name_of(&import->changes[i]);
        import->changes[i].is_last =
            name.size == self.size && memcmp(name.bytes, self.bytes, name.size) == 0;
    }
    return code == 0 ? sort_changes(import) : code;
}

static int send_changes(const struct user_import *import)
{
    for (size_t i = 0; i < import->count; i++) {
        int code = send_change(import->cli, &import->changes[i]);
        if (code != 0)
            return cli_say(code, "%s: stopped at line %lu, after %zu of %zu users", import->name,
                           import->changes[i].line, i, import->count);
    }
    printf("%zu user%s\n", import->count, import->count == 1 ? "" : "s");
    return CLI_DONE;
}

int run_user_import(struct cli *cli)
{
    struct user_import import = { .cli = cli, .name = cli->arguments.words[0] };
    FILE *file = fopen(import.name, "re");

    if (file == NULL)
        return cli_say(CLI_MISUSED, "cannot read '%s': %s", import.name, strerror(errno));
    int code = read_lines(&import, file);
    if (code == 0)
        code = sort_changes(&import);
    if (code == 0)
        code = put_self_last(&import);
    if (code == 0)
        code = send_changes(&import);
    for (size_t i = 0; i < import.count; i++)
        buffer_release(&import.changes[i].words);
    free(import.changes);
    line_reader_release(&import.reader);
    (void)fclose(file); /* no data can be lost: the file was only read */
    return code;
}
