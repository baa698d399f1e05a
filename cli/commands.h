/* The commands of `raftkv`, in one table. The command line is parsed by it, and
 * the help, the man page and the shell completions are made from it (help.h, generate.h).
 *
 * To add a command, add a row to commands.c in its group, and declare its function in the run.h
 * of its folder. */
#pragma once

#include "cli/syntax.h"

extern const char cli_description[];              /* describes the program, in sentences */
extern const char *const cli_groups[GROUP_COUNT]; /* the headings of the groups */
extern const struct cli_command cli_commands[];
extern const int cli_command_count;
extern const struct cli_syntax cli_syntax; /* these commands, for the parser */

struct cli_exit_row {
    int code;
    const char *text;
};
extern const struct cli_exit_row cli_exits[];
extern const int cli_exit_count;
