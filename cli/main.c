/* raftkv: the command line for users and operators of a cluster. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/commands.h"
#include "cli/help/help.h"
#include "cli/repl.h"
#include "cli/resp/resp_client.h"
#include "server/os/os_linux.h"

/* Restores the usual effect of signals, which os_linux_new() has changed for a server: SIGINT,
 * SIGTERM and SIGHUP end the process, and so does writing to a closed pipe. */
static void begin_signals(void)
{
    cli_on_ending(SIG_DFL);
    (void)signal(SIGPIPE, SIG_DFL); /* writing to a socket does not raise it */
}

static int run_command(struct os *os, const struct arguments *arguments)
{
    struct cli cli;

    int code = cli_begin(&cli, os, arguments);
    if (code == 0)
        code = arguments->command != NULL ? arguments->command->run(&cli) : run_lines(&cli);
    resp_client_free(cli.client);
    cli_end(&cli);
    return code;
}

static int run(struct os *os, int count, char **words)
{
    struct arguments arguments;
    struct error error;

    if (arguments_parse(&cli_syntax, count, words, &arguments, &error) < 0)
        return cli_say(CLI_MISUSED, "%s", error.text);
    return help_answer(stdout, &arguments) ? CLI_DONE : run_command(os, &arguments);
}

/* Checks that the output was written: a full disk is an error. */
static int finish(int code)
{
    if (fflush(stdout) == 0 && ferror(stdout) == 0)
        return code;
    return cli_say(CLI_NOT_DONE, "cannot write the output: %s", strerror(errno));
}

int main(int argc, char **argv)
{
    if (os_linux_begin() < 0)
        return cli_say(CLI_NOT_DONE, "cannot open /dev/null in place of a closed descriptor");
    struct os *os = os_linux_new();
    if (os == NULL)
        return cli_say(CLI_NOT_DONE, "out of memory");
    os_linux_leave_no_core();
    begin_signals(); /* after os_linux_new(), which sets signals for a server */
    int code = run(os, argc > 0 ? argc - 1 : 0, argv + 1);
    os_linux_free(os);
    return finish(code);
}
