/* Prints help for a terminal, from the table of commands. */
#pragma once

#include <stdio.h>

#include "cli/arguments.h"

/* Prints the answer to --version or --help. Returns false if neither was given. */
bool help_answer(FILE *file, const struct arguments *arguments);

/* Makes a sentence of a description in the table: "print the version" becomes "Print the version.".
 * Returns `sentence`. */
#define HELP_SENTENCE_MAX 256
const char *help_sentence(const char *text, char sentence[static HELP_SENTENCE_MAX]);
