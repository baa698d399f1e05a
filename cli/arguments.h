/* Parses words into a command with its options and arguments: those of the command line, or of a
 * line of input. Uses no I/O.
 *
 * Options may stand anywhere; "--" ends them. A word like -5 is a number, not an option. */
#pragma once

#include <stdbool.h>

#include "cli/syntax.h"
#include "server/base/error.h"

struct arguments {
    const struct cli_syntax *syntax;   /* by which they were parsed */
    const struct cli_command *command; /* NULL: no command was given */
    const char
        *values[OPTION_COUNT]; /* by option. NULL: not given; "": given without a value. Borrowed */
    char **words; /* the arguments of the command; or "member", if its help is wanted. Borrowed */
    int count;
};

/* Changes the order of `words`. Returns 0, or -EINVAL with a line in `error`. With --help, `help`
 * or --version, arguments may be missing. */
int arguments_parse(const struct cli_syntax *syntax, int count, char **words,
                    struct arguments *arguments, struct error *error);

/* Whether `word` is the first of the two words in the command's name, as "member" is in "member
 * add". */
bool arguments_is_group(const char *word, const struct cli_command *command);

/* Reads a whole word as a number from `min` to `max`. False: it is not one. */
bool arguments_number(const char *word, uint64_t min, uint64_t max, uint64_t *number);
/* Reads seconds with up to three decimals, as milliseconds. False: `word` is not such a number. */
bool arguments_seconds(const char *word, uint64_t *ms);
