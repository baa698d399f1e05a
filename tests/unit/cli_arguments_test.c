/* The command line of raftkv. A row is the words behind the program's name. */
#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/arguments.h"
#include "cli/commands.h"
#include "cli/help/help.h"
#include "cli/net/connection.h"
#include "server/os/os_linux.h"

#define WORDS_MAX 8
#define COUNT(table) ((int)(sizeof(table) / sizeof((table)[0])))

static int parse(const char *const *from, struct arguments *arguments, struct error *error)
{
    static char *words[WORDS_MAX + 1]; /* borrowed by the result */
    int count = 0;

    for (; from[count] != NULL; count++)
        words[count] = (char *)(uintptr_t)from[count];
    return arguments_parse(&cli_syntax, count, words, arguments, error);
}

static const struct {
    const char *name;
    const char *words[WORDS_MAX + 1];
    const char *command;
    const char *connect, *output; /* NULL: not given */
} good[] = {
    { "nothing", { NULL }, NULL, NULL, NULL },
    { "a command", { "status" }, "status", NULL, NULL },
    { "an option before it", { "--connect", "a:1", "status" }, "status", "a:1", NULL },
    { "an option after it", { "status", "--connect", "a:1" }, "status", "a:1", NULL },
    { "a value after =", { "status", "--connect=a=b" }, "status", "a=b", NULL },
    { "the short form", { "-o", "json", "status" }, "status", NULL, "json" },
    { "the last of two", { "-o", "text", "status", "--output=json" }, "status", NULL, "json" },
    { "help without a command", { "--help" }, NULL, NULL, NULL },
    { "a command of two words", { "member", "list" }, "member list", NULL, NULL },
    { "an option between them",
      { "member", "-o", "json", "--help", "list" },
      "member list",
      NULL,
      "json" },
    { "a number below 0 is no option", { "set", "k", "-5" }, "set", NULL, NULL },
    { "a rule for a user is no option",
      { "user", "set", "w", "+@all", "-get", "-o", "--connect", "a" },
      "user set",
      "a",
      NULL },
    { "help as a word", { "help", "status" }, "status", NULL, NULL },
    { "help for the first of two words", { "member", "--help" }, NULL, NULL, NULL },
    { "-- ends the options", { "--connect", "a", "--", "status" }, "status", "a", NULL },
};

static bool is_same(const char *one, const char *other)
{
    return one == NULL || other == NULL ? one == other : strcmp(one, other) == 0;
}

START_TEST(words_become_a_command)
{
    struct arguments arguments;
    struct error error;

    ck_assert_msg(parse(good[_i].words, &arguments, &error) == 0, "%s: %s", good[_i].name,
                  error.text);
    const char *command = arguments.command != NULL ? arguments.command->name : NULL;
    ck_assert_msg(is_same(command, good[_i].command), "%s: %s", good[_i].name, command);
    ck_assert_msg(is_same(arguments.values[OPTION_CONNECT], good[_i].connect), "%s", good[_i].name);
    ck_assert_msg(is_same(arguments.values[OPTION_OUTPUT], good[_i].output), "%s", good[_i].name);
}
END_TEST

static const struct {
    const char *words[WORDS_MAX + 1];
    const char *error;
} bad[] = {
    { { "stauts" }, "unknown command 'stauts': did you mean 'status'?" },
    { { "stat" }, "unknown command 'stat': did you mean 'status'?" },
    { { "secure", "init", "--name", "a", "--name", "b" },
      "--name takes all names at once: HOST,..." },
    { { "frobnicate" }, "unknown command 'frobnicate' (see raftkv --help)" },
    { { "" }, "unknown command '' (see raftkv --help)" },
    { { "get", "-key" },
      "unknown option '-key' (see raftkv --help). Put -- before keys and values that begin with a "
      "dash" },
    { { "status", "--conect", "a" }, "unknown option '--conect': did you mean '--connect'?" },
    { { "status", "--connect" }, "--connect needs a value: HOST:PORT,..." },
    { { "status", "--connect=" }, "--connect needs a value: HOST:PORT,..." },
    { { "status", "-o", "xml" }, "--output is one of these: text json" },
    { { "--help=yes" }, "--help takes no value" },
    { { "status", "1" }, "status takes no arguments" },
    { { "put", "a", "b" }, "unknown command 'put': did you mean 'set'?" },
    { { "ls" }, "unknown command 'ls': did you mean 'scan'?" },
    { { "SET", "a", "b" }, "unknown command 'SET': did you mean 'set'?" },
    { { "KEYS", "*" }, "unknown command 'KEYS': did you mean 'scan'?" },
    { { "version" }, "unknown command 'version': did you mean '--version'?" },
    { { "incr", "k" }, "unknown command 'incr': redis-cli has it, and speaks to the same nodes" },
    { { "put", "--help" }, "unknown command 'put': did you mean 'set'?" },
    { { "member" }, "member needs one of these after it: list, add, promote, remove, replace" },
    { { "member", "lits" }, "unknown command 'member lits': did you mean 'member list'?" },
    { { "membr", "list" }, "unknown command 'membr list': did you mean 'member list'?" },
    { { "get" }, "expected: raftkv get KEY" },
    { { "get", "a", "b" }, "expected: raftkv get KEY" },
    { { "set", "a", "b", "c" }, "expected: raftkv set KEY [VALUE]" },
    { { "del" }, "expected: raftkv del KEY..." },
    { { "get", "a", "--ttl", "5" }, "get has no option --ttl (see raftkv get --help)" },
};

START_TEST(a_mistake_is_named)
{
    struct arguments arguments;
    struct error error;

    ck_assert_int_lt(parse(bad[_i].words, &arguments, &error), 0);
    ck_assert_str_eq(error.text, bad[_i].error);
}
END_TEST

START_TEST(the_first_of_two_words_has_help)
{
    static const char *const words[][3] = { { "snapshot", "--help" }, { "help", "snapshot" } };
    struct arguments arguments;
    char text[4096] = "";
    struct error error;

    ck_assert_int_eq(parse(words[_i], &arguments, &error), 0);
    FILE *file = fmemopen(text, sizeof text, "w");
    ck_assert(help_answer(file, &arguments));
    (void)fclose(file);
    ck_assert_ptr_nonnull(strstr(text, "  snapshot save [NAME]"));
    ck_assert_ptr_nonnull(strstr(text, "  snapshot check FILE"));
    ck_assert_ptr_null(strstr(text, "member"));
}
END_TEST

/* What is sorted out here, nobody finds out by trying. */
START_TEST(the_table_is_consistent)
{
    for (int i = 0; i < cli_command_count; i++) {
        const struct cli_command *command = &cli_commands[i];
        ck_assert_msg(command->run != NULL && command->group < GROUP_COUNT, "%s", command->name);
        ck_assert_msg((command->options & ((1u << OPTION_COMMON_COUNT) - 1)) == 0, "%s",
                      command->name);
        for (int k = 0; k < i; k++)
            ck_assert_str_ne(command->name, cli_commands[k].name);
    }
}
END_TEST

static const struct {
    const char *word;
    int64_t ms; /* -1: it is none */
} seconds[] = {
    { "0", 0 },
    { "1", 1000 },
    { "0.5", 500 },
    { "12.345", 12345 },
    { "1.2345", -1 },
    { "1.", -1 },
    { ".5", -1 },
    { "-1", -1 },
    { "1e3", -1 },
    { "", -1 },
    { "99999999999999999999999999", -1 },
};

START_TEST(seconds_have_up_to_three_decimals)
{
    uint64_t ms = 0;
    bool is_good = arguments_seconds(seconds[_i].word, &ms);

    ck_assert_msg(is_good == (seconds[_i].ms >= 0), "%s", seconds[_i].word);
    if (is_good)
        ck_assert_uint_eq(ms, (uint64_t)seconds[_i].ms);
}
END_TEST

static const struct {
    const char *list, *found; /* each with a space before it, or the error */
} lists[] = {
    { "a:1", " a:1" },
    { "a:1,[::1]:9000,10.0.0.1:65535", " a:1 [::1]:9000 10.0.0.1:65535" },
    { "tls://a:1,b:1", " a:1 b:1 by TLS" },
    { "tls://a:1,tls://b:1", " a:1 b:1 by TLS" },
    { "rediss://a:1", "'rediss://a:1' is not HOST:PORT, or [ADDRESS]:PORT for IPv6, with the "
                      "ClientPort of a node" },
    { "a:1,::1:9000",
      "'::1:9000' is not HOST:PORT, or [ADDRESS]:PORT for IPv6, with the ClientPort of a node" },
};

START_TEST(addresses_are_printed_as_they_are_given)
{
    char text[ERROR_TEXT_MAX] = "", one[ADDRESS_TEXT_MAX];
    struct addresses addresses;
    struct error error;

    if (addresses_parse(lists[_i].list, &addresses, &error) < 0)
        (void)snprintf(text, sizeof text, "%s", error.text);
    else
        for (int i = 0; i < addresses.count; i++)
            (void)strcat(strcat(text, " "), address_text(&addresses.items[i], one));
    if (text[0] == ' ' && addresses.are_encrypted)
        (void)strcat(text, " by TLS");
    ck_assert_str_eq(text, lists[_i].found);
}
END_TEST

/* To a link-local address without its link, the system opens no connection. */
START_TEST(an_address_that_cannot_be_used_is_no_unknown_host)
{
    const struct address address = { "fe80::1", 9000 };
    struct connection connection;
    struct network network;
    char text[CONNECTION_REASON_MAX];

    network_init(&network, os_linux_new());
    connection_start(&connection, &network, &address);
    (void)connection_reason(&connection, text, sizeof text); /* another one without IPv6 */
    ck_assert_msg(strncmp(text, "[fe80::1]:9000: ", 16) == 0, "%s", text);
    connection_close(&connection);
    os_linux_free(network.os);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cli_arguments");
    TCase *tcase = tcase_create("arguments");
    SRunner *runner = srunner_create(suite);

    tcase_add_loop_test(tcase, words_become_a_command, 0, COUNT(good));
    tcase_add_loop_test(tcase, a_mistake_is_named, 0, COUNT(bad));
    tcase_add_loop_test(tcase, the_first_of_two_words_has_help, 0, 2);
    tcase_add_test(tcase, the_table_is_consistent);
    tcase_add_loop_test(tcase, seconds_have_up_to_three_decimals, 0, COUNT(seconds));
    tcase_add_loop_test(tcase, addresses_are_printed_as_they_are_given, 0, COUNT(lists));
    tcase_add_test(tcase, an_address_that_cannot_be_used_is_no_unknown_host);
    suite_add_tcase(suite, tcase);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
