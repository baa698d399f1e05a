#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "cli/commands.h"
#include "cli/help/generate.h"
#include "cli/help/help.h"

#define MANUAL_WIDTH 76

/* Prints text for mandoc, which wants each sentence on a new line. */
static void print_text(const char *text)
{
    int column = 0;

    while (*text != '\0') {
        int size = (int)strcspn(text, " \n");
        if (column > 0 && column + 1 + size > MANUAL_WIDTH) {
            printf("\n");
            column = 0;
        }
        column += printf("%s", column > 0 ? " " : *text == '.' ? "\\&" : "");
        for (int i = 0; i < size; i++)
            printf(text[i] == '\\' ? "\\e" : "%c", text[i]);
        column += size;
        bool ends_sentence = size > 0 && text[size - 1] == '.';
        text += size;
        if (*text == '\n')
            printf("\n.Pp");
        if (*text == '\n' || (*text == ' ' && ends_sentence)) {
            printf("\n");
            column = 0;
        }
        text += *text != '\0';
    }
    printf("\n");
}

/* Prints a description of the table as a sentence. */
static void print_sentence(const char *text)
{
    char sentence[HELP_SENTENCE_MAX];

    print_text(help_sentence(text, sentence));
}

/* Prints arguments such as "KEY [VALUE]" as macros of mdoc. */
static void print_arguments(const char *arguments)
{
    for (const char *at = arguments; *at != '\0';) {
        size_t size = strcspn(at, " ]");
        if (*at == '[') {
            printf(" Oo");
            at++;
            size--;
        }
        size_t dots = size > 3 && memcmp(at + size - 3, "...", 3) == 0 ? 3 : 0;
        printf(" Ar %.*s%s", (int)(size - dots), at, dots > 0 ? " ..." : "");
        at += size;
        if (*at == ']') {
            printf(" Oc");
            at++;
        }
        at += *at == ' ';
    }
}

static void print_option(const struct cli_option_row *option)
{
    printf(".It ");
    if (option->letter != '\0')
        printf("Fl %c , ", option->letter);
    printf("Fl -%s", option->name + 2);
    if (option->value != NULL)
        printf(" Ar %s", option->value);
    printf("\n");
    print_sentence(option->text);
}

static void print_options(uint32_t wanted)
{
    printf(".Bl -tag -width Ds\n");
    for (int i = 0; i < OPTION_COUNT; i++)
        if ((wanted & 1u << i) != 0)
            print_option(&cli_options[i]);
    printf(".El\n");
}

static void print_commands(void)
{
    printf(".Sh COMMANDS\n");
    for (int group = 0; group < GROUP_COUNT; group++) {
        printf(".Ss %s\n.Bl -tag -width Ds\n", cli_groups[group]);
        for (int i = 0; i < cli_command_count; i++) {
            const struct cli_command *command = &cli_commands[i];
            if (command->group != (enum cli_group)group)
                continue;
            printf(".It Cm %s", command->name);
            print_arguments(command->arguments);
            printf("\n");
            print_sentence(command->text);
            if (command->more != NULL) {
                printf(".Pp\n");
                print_text(command->more);
            }
            if (command->options != 0)
                print_options(command->options);
        }
        printf(".El\n");
    }
}

void page_manual(void)
{
    printf(".Dd December 20, 2026\n.Dt RAFTKV 1\n.Os\n"
           ".Sh NAME\n.Nm raftkv\n.Nd use and run a cluster of raftkv nodes\n"
           ".Sh SYNOPSIS\n.Nm\n.Op Ar option ...\n.Ar command\n.Op Ar argument ...\n"
           ".Sh DESCRIPTION\n");
    print_text(cli_description);
    print_commands();
    printf(".Sh OPTIONS\nAll commands have these:\n");
    print_options((1u << OPTION_COMMON_COUNT) - 1);
    printf(".Sh ENVIRONMENT\n.Bl -tag -width Ds\n"
           ".It Ev RAFTKV_CONNECT\nThe nodes, where neither\n.Fl -connect\nnor\n.Fl -config\nis "
           "given.\n.It Ev RAFTKV_USER , RAFTKV_PASSWORD\nWho logs in, where neither\n.Fl "
           "-user\nnor\n.Fl -password-file\nis given.\n.It Ev RAFTKV_CA\nBeside RAFTKV_CONNECT, "
           "what\n.Fl -ca\nis beside\n.Fl -connect .\n.It Ev NO_COLOR\nIf it is not empty, "
           "nothing is coloured.\n.El\n");
    printf(".Sh EXIT STATUS\n.Bl -tag -width Ds\n");
    for (int i = 0; i < cli_exit_count; i++) {
        printf(".It %d\n", cli_exits[i].code);
        print_sentence(cli_exits[i].text);
    }
    printf(".El\n");
    printf(".Sh EXAMPLES\nSee how a cluster is, and what to do if something is wrong:\n"
           ".Dl raftkv --connect m1:9000 status\n.Pp\nStore a file, and get it back:\n"
           ".Dl raftkv set report < report.pdf\n.Dl raftkv get --raw report > copy.pdf\n.Pp\n"
           "Copy all keys into another cluster:\n"
           ".Dl raftkv --connect a:9000 export | raftkv --connect b:9000 import\n");
}
