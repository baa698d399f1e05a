/* Prints the completion scripts for bash, zsh and fish. They complete commands and options, and
 * file names where a file is expected. */
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "cli/commands.h"
#include "cli/help/generate.h"

/* -- The table of commands --------------------------------------------------------------------- */

static size_t first_word_size(const char *name)
{
    return strcspn(name, " ");
}

/* Whether this is the first command in the table with its first word. */
static bool is_first_of_word(int index)
{
    const char *name = cli_commands[index].name;
    size_t size = first_word_size(name);

    for (int i = 0; i < index; i++)
        if (first_word_size(cli_commands[i].name) == size &&
            memcmp(cli_commands[i].name, name, size) == 0)
            return false;
    return true;
}

static const char *second_word(const struct cli_command *command)
{
    const char *space = strchr(command->name, ' ');

    return space != NULL ? space + 1 : NULL;
}

static bool takes_files(const char *names)
{
    return names != NULL && (strstr(names, "FILE") != NULL || strstr(names, "FOLDER") != NULL);
}

/* Prints the second words of all commands that begin like command `index`, with `before` between
 * them. */
static void print_second_words(int index, const char *before)
{
    const char *name = cli_commands[index].name;
    size_t size = first_word_size(name);

    for (int i = index; i < cli_command_count; i++)
        if (first_word_size(cli_commands[i].name) == size &&
            memcmp(cli_commands[i].name, name, size) == 0)
            printf("%s%s", i == index ? "" : before, second_word(&cli_commands[i]));
}

/* -- bash -------------------------------------------------------------------------------------- */

static void print_bash_options(uint32_t wanted)
{
    for (int i = 0; i < OPTION_COUNT; i++)
        if ((wanted & 1u << i) != 0)
            printf(" %s", cli_options[i].name);
}

/* Prints the options that take a value, as a pattern of `case`. */
static void print_bash_valued(void)
{
    const char *before = "";

    for (int i = 0; i < OPTION_COUNT; i++) {
        if (cli_options[i].value == NULL)
            continue;
        printf("%s%s", before, cli_options[i].name);
        before = " | ";
        if (cli_options[i].letter != '\0')
            printf(" | -%c", cli_options[i].letter);
    }
}

static void print_bash_values(void)
{
    for (int i = 0; i < OPTION_COUNT; i++) {
        const struct cli_option_row *option = &cli_options[i];
        if (option->value == NULL)
            continue;
        printf("    %s", option->name);
        if (option->letter != '\0')
            printf(" | -%c", option->letter);
        if (option->words != NULL)
            printf(") files='' list='%s' ;;\n", option->words);
        else
            printf(") files=%s list='' ;;\n", takes_files(option->value) ? "yes" : "''");
    }
}

/* Prints the possible words for a place where no option needs a value, by the words before it. */
static void print_bash_commands(void)
{
    printf("    '') list='");
    for (int i = 0; i < cli_command_count; i++)
        if (is_first_of_word(i))
            printf("%s%.*s", i > 0 ? " " : "", (int)first_word_size(cli_commands[i].name),
                   cli_commands[i].name);
    printf("' ;;\n");
    for (int i = 0; i < cli_command_count; i++) {
        const struct cli_command *command = &cli_commands[i];
        if (second_word(command) != NULL && is_first_of_word(i)) {
            printf("    %.*s) list='", (int)first_word_size(command->name), command->name);
            print_second_words(i, " ");
            printf("' ;;\n");
        }
    }
    for (int i = 0; i < cli_command_count; i++) {
        printf("    '%s'*) options='", cli_commands[i].name);
        print_bash_options(cli_commands[i].options);
        printf("'%s ;;\n", takes_files(cli_commands[i].arguments) ? " files=yes" : "");
    }
}

void page_bash(void)
{
    printf("# Completion of raftkv for bash.\n"
           "_raftkv()\n{\n"
           "    local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD - 1]}\n"
           "    local command='' list='' options='' files='' i\n"
           "    [[ $before == '=' ]] && before=${COMP_WORDS[COMP_CWORD - 2]}\n"
           "    [[ $word == '=' ]] && before=${COMP_WORDS[COMP_CWORD - 1]} word=''\n"
           "    for ((i = 1; i < COMP_CWORD; i++)); do\n"
           "        case ${COMP_WORDS[i]} in\n        ");
    print_bash_valued();
    printf(")\n            [[ ${COMP_WORDS[i + 1]} == '=' ]] && ((i++))\n"
           "            ((i++)) ;;\n"
           "        :) ((i++)) ;; # bash cuts HOST:PORT there\n"
           "        -*) ;;\n"
           "        *) command+=\" ${COMP_WORDS[i]}\" ;;\n"
           "        esac\n    done\n"
           "    case ${command# } in\n");
    print_bash_commands();
    printf("    esac\n"
           "    [[ $word == -* ]] && files='' list=\"$options");
    print_bash_options((1u << OPTION_COMMON_COUNT) - 1);
    printf("\"\n    case $before in\n    :) files='' list='' ;;\n");
    print_bash_values();
    printf("    esac\n"
           "    if [[ $files == yes ]]; then\n"
           "        compopt -o filenames 2>/dev/null\n"
           "        mapfile -t COMPREPLY < <(compgen -f -- \"$word\")\n"
           "    else\n"
           "        mapfile -t COMPREPLY < <(compgen -W \"$list\" -- \"$word\")\n"
           "    fi\n}\n"
           "complete -F _raftkv raftkv\n");
}

/* -- zsh --------------------------------------------------------------------------------------- */

/* Prints text for use inside single quotes, with a backslash before each `special` character. */
static void print_quoted(const char *text, const char *special)
{
    for (; *text != '\0'; text++) {
        if (*text == '\'')
            printf("'\\'");
        else if (strchr(special, *text) != NULL)
            printf("\\");
        printf("%c", *text);
    }
}

static void print_zsh_option(const struct cli_option_row *option)
{
    printf("    '%s[", option->name);
    print_quoted(option->text, "[]:\\");
    printf("]");
    if (option->value != NULL) {
        printf(":");
        print_quoted(option->value, ":\\");
        printf(":");
        if (option->words != NULL)
            printf("(%s)", option->words);
        else if (takes_files(option->value))
            printf("_files");
    }
    printf("' \\\n");
}

static void print_zsh_row(const char *name, int size, const char *text)
{
    printf(" '%.*s:", size, name);
    print_quoted(text, ":\\");
    printf("'");
}

void page_zsh(void)
{
    printf("#compdef raftkv\n"
           "# Completion of raftkv for zsh.\n"
           "local -a words_now\nlocal context state state_descr line\ntypeset -A opt_args\n"
           "_arguments -C \\\n");
    for (int i = 0; i < OPTION_COUNT; i++)
        print_zsh_option(&cli_options[i]);
    printf("    '1: :->first' '2: :->second' '*: :_files'\n"
           "case $state in\nfirst)\n    words_now=(");
    for (int i = 0; i < cli_command_count; i++)
        if (is_first_of_word(i))
            print_zsh_row(cli_commands[i].name, (int)first_word_size(cli_commands[i].name),
                          cli_commands[i].text);
    printf(" )\n    _describe command words_now ;;\nsecond)\n    case $line[1] in\n");
    for (int i = 0; i < cli_command_count; i++) {
        size_t size = first_word_size(cli_commands[i].name);
        if (second_word(&cli_commands[i]) == NULL || !is_first_of_word(i))
            continue;
        printf("    %.*s) words_now=(", (int)size, cli_commands[i].name);
        for (int k = i; k < cli_command_count; k++)
            if (strncmp(cli_commands[k].name, cli_commands[i].name, size + 1) == 0)
                print_zsh_row(second_word(&cli_commands[k]), 99, cli_commands[k].text);
        printf(" ) ;;\n");
    }
    printf("    esac\n    if (( $#words_now )); then _describe command words_now; else _files; fi "
           ";;\nesac\n");
}

/* -- fish -------------------------------------------------------------------------------------- */

static void print_fish_option(const struct cli_option_row *option, const char *command)
{
    printf("complete -c raftkv -l %s", option->name + 2);
    if (command != NULL)
        printf(" -n '__fish_seen_subcommand_from %.*s'", (int)first_word_size(command), command);
    if (option->letter != '\0')
        printf(" -s %c", option->letter);
    if (option->words != NULL)
        printf(" -x -a '%s'", option->words);
    else if (option->value != NULL)
        printf(takes_files(option->value) ? " -r -F" : " -x");
    printf(" -d '");
    print_quoted(option->text, "\\");
    printf("'\n");
}

static void print_fish_command(int index)
{
    const struct cli_command *command = &cli_commands[index];
    int size = (int)first_word_size(command->name);

    if (is_first_of_word(index)) {
        printf("complete -c raftkv -n __fish_use_subcommand -a %.*s -d '", size, command->name);
        print_quoted(command->text, "\\");
        printf("'\n");
    }
    if (second_word(command) != NULL) {
        int first = index;
        while (!is_first_of_word(first))
            first--;
        printf("complete -c raftkv -n '__fish_seen_subcommand_from %.*s; and not "
               "__fish_seen_subcommand_from ",
               size, command->name);
        print_second_words(first, " ");
        printf("' -a %s -d '", second_word(command));
        print_quoted(command->text, "\\");
        printf("'\n");
    }
    if (takes_files(command->arguments))
        printf("complete -c raftkv -n '__fish_seen_subcommand_from %s' -F\n",
               second_word(command) != NULL ? second_word(command) : command->name);
    for (int i = OPTION_COMMON_COUNT; i < OPTION_COUNT; i++)
        if ((command->options & 1u << i) != 0)
            print_fish_option(&cli_options[i], command->name);
}

void page_fish(void)
{
    printf("# Completion of raftkv for fish.\ncomplete -c raftkv -f\n");
    for (int i = 0; i < OPTION_COMMON_COUNT; i++)
        print_fish_option(&cli_options[i], NULL);
    for (int i = 0; i < cli_command_count; i++)
        print_fish_command(i);
}
