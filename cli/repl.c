#include "cli/repl.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/commands.h"
#include "cli/help/help.h"
#include "cli/terminal/editor.h"
#include "cli/terminal/escape.h"
#include "cli/terminal/line_reader.h"

#define WORDS_MAX 1024

/* Runs one command. The common options of raftkv itself, such as --connect, hold for all lines; so
 * does --db, unless the line has its own. */
static int run_words(struct cli *cli, int count, char **words)
{
    struct arguments arguments;
    struct error error;

    if (arguments_parse(&cli_syntax, count, words, &arguments, &error) < 0)
        return cli_say(CLI_MISUSED, "%s", error.text);
    if (help_answer(stdout, &arguments))
        return CLI_DONE;
    if (arguments.command == NULL)
        return cli_say(CLI_MISUSED, "the line has options, and no command (see help)");
    for (int i = 0; i < OPTION_COMMON_COUNT; i++) {
        if (arguments.values[i] != NULL)
            return cli_say(CLI_MISUSED, "%s is for all lines: give it to raftkv itself",
                           cli_options[i].name);
        arguments.values[i] = cli->arguments.values[i];
    }
    if (arguments.values[OPTION_DATABASE] == NULL)
        arguments.values[OPTION_DATABASE] = cli->arguments.values[OPTION_DATABASE];
    struct arguments before = cli->arguments;
    cli->arguments = arguments;
    int code = arguments.command->run(cli);
    cli->arguments = before;
    return code;
}

/* Runs one line of input. Returns false at `quit` or `exit`. */
static bool take_line(struct cli *cli, char *line, size_t size, int *code)
{
    char *words[WORDS_MAX];
    struct error error;

    int count = escape_split(line, size, words, WORDS_MAX, &error);
    if (count < 0) {
        *code = cli_say(CLI_MISUSED, "%s", error.text);
        return true;
    }
    if (count == 0)
        return true;
    if (strcmp(words[0], "quit") == 0 || strcmp(words[0], "exit") == 0)
        return false;
    int now = run_words(cli, count, words);
    *code = now != 0 ? now : *code;
    (void)fflush(stdout);
    return true;
}

static int run_typed(struct cli *cli)
{
    struct editor *editor = editor_new("raftkv> ", &cli_syntax);
    int code = 0;
    size_t size;
    char *line;

    do
        line = editor_line(editor, &size);
    while (line != NULL && take_line(cli, line, size, &code));
    if (line == NULL)
        (void)putchar('\n');
    editor_free(editor);
    return CLI_DONE; /* the user has already seen every error */
}

static int run_piped(struct cli *cli)
{
    struct line_reader reader = { 0 };
    int code = 0, more;

    do {
        cli_say_of_line(reader.number + 1);
        more = line_reader_next(&reader, stdin);
    } while (more > 0 && take_line(cli, reader.line, reader.size, &code));
    if (more < 0)
        code = cli_say(CLI_MISUSED, "%s", line_reader_reason(more));
    cli_say_of_line(0);
    line_reader_release(&reader);
    return code;
}

int run_lines(struct cli *cli)
{
    int code = cli_find_nodes(cli);

    cli->reads_lines = true;
    if (code != 0)
        return code;
    return isatty(STDIN_FILENO) == 1 ? run_typed(cli) : run_piped(cli);
}
