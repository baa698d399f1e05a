/* Reads lines that the user types. With libedit, the user can edit a line and recall earlier ones.
 * Without it, or without a terminal, lines are read as they come. meson.build chooses
 * editor_libedit.c or editor_plain.c. */
#pragma once

#include <stddef.h>

#include "cli/syntax.h"

struct editor; /* opaque */

/* Tab completes the commands of `syntax`, which is borrowed. */
struct editor *editor_new(const char *prompt, const struct cli_syntax *syntax);
/* Returns the next line, with a NUL after its `size` bytes, borrowed until the next call; NULL at
 * the end of the input. */
char *editor_line(struct editor *editor, size_t *size);
void editor_free(struct editor *editor);
