#include "cli/help/help.h"
#include "cli/commands.h"
#include "cli/terminal/columns.h"

#include <stdbool.h>
#include <string.h>

#define TEXT_COLUMN 31

/* Ends the left column, and prints `text` beside it, or below it if the left column is too long. */
static void print_row(FILE *file, int column, const char *text)
{
    if (column > TEXT_COLUMN - 2) {
        (void)fputc('\n', file);
        column = 0;
    }
    (void)fprintf(file, "%*s", TEXT_COLUMN - column, "");
    columns_wrap(file, text, TEXT_COLUMN, TEXT_COLUMN);
}

static void print_option(FILE *file, const struct cli_option_row *option)
{
    int column = fprintf(file, "  ");

    if (option->letter != '\0')
        column += fprintf(file, "-%c, ", option->letter);
    column += fprintf(file, "%s%s%s", option->name, option->value != NULL ? " " : "",
                      option->value != NULL ? option->value : "");
    print_row(file, column, option->text);
}

static void print_exits(FILE *file)
{
    (void)fprintf(file, "\nExit codes\n");
    for (int i = 0; i < cli_exit_count; i++) {
        int column = fprintf(file, "  %-3d ", cli_exits[i].code);
        columns_wrap(file, cli_exits[i].text, column, column);
    }
}

const char *help_sentence(const char *text, char sentence[static HELP_SENTENCE_MAX])
{
    (void)snprintf(sentence, HELP_SENTENCE_MAX, "%s.", text);
    if (sentence[0] >= 'a' && sentence[0] <= 'z')
        sentence[0] = (char)(sentence[0] - 'a' + 'A');
    return sentence;
}

static void print_command_row(FILE *file, const struct cli_command *command)
{
    print_row(file, fprintf(file, "  %s %s", command->name, command->arguments), command->text);
}

static void print_all(FILE *file)
{
    (void)fprintf(file, "Usage: raftkv [OPTION]... COMMAND [ARGUMENT]...\n"
                        "Use and run a cluster of raftkv nodes.\n");
    for (int group = 0; group < GROUP_COUNT; group++) {
        (void)fprintf(file, "\n%s\n", cli_groups[group]);
        for (int i = 0; i < cli_command_count; i++)
            if (cli_commands[i].group == (enum cli_group)group)
                print_command_row(file, &cli_commands[i]);
    }
    (void)fprintf(file, "\nOptions of all commands\n");
    for (int i = 0; i < OPTION_COMMON_COUNT; i++)
        print_option(file, &cli_options[i]);
    print_exits(file);
}

/* Prints the commands that begin with `word`, such as "member". */
static void print_group(FILE *file, const char *word)
{
    (void)fprintf(file, "Usage: raftkv %s COMMAND [ARGUMENT]...\n\n", word);
    for (int i = 0; i < cli_command_count; i++)
        if (arguments_is_group(word, &cli_commands[i]))
            print_command_row(file, &cli_commands[i]);
    (void)fprintf(file, "\nOptions: see raftkv %s COMMAND --help\n", word);
}

static void print_command(FILE *file, const struct cli_command *command)
{
    char sentence[HELP_SENTENCE_MAX];

    (void)fprintf(file, "Usage: raftkv %s%s%s%s\n", command->name,
                  command->options != 0 ? " [OPTION]..." : "",
                  command->arguments[0] != '\0' ? " " : "", command->arguments);
    columns_wrap(file, help_sentence(command->text, sentence), 0, 0);
    if (command->more != NULL) {
        (void)fputc('\n', file);
        columns_wrap(file, command->more, 0, 0);
    }
    if (command->options != 0)
        (void)fprintf(file, "\nOptions\n");
    for (int i = OPTION_COMMON_COUNT; i < OPTION_COUNT; i++)
        if ((command->options & 1u << i) != 0)
            print_option(file, &cli_options[i]);
    (void)fprintf(file, "\nOptions of all commands: see raftkv --help\n");
}

bool help_answer(FILE *file, const struct arguments *arguments)
{
    bool wants_version = arguments->values[OPTION_VERSION] != NULL;

    if (!wants_version && arguments->values[OPTION_HELP] == NULL)
        return false;
    if (wants_version)
        (void)fprintf(file, "raftkv " RAFTKV_VERSION "\n");
    else if (arguments->command != NULL)
        print_command(file, arguments->command);
    else if (arguments->count > 0)
        print_group(file, arguments->words[0]);
    else
        print_all(file);
    return true;
}
