/* All commands in the order of their names. The build writes these tables (make_index.py). */
#pragma once

#include "server/client/redis/lookup.h"

struct command_entry {
    const char *name;
    const struct command *row;
};
extern const struct command_entry command_index[];

/* Where the names with each first letter begin in `command_index`; then the number of commands. */
#define COMMAND_LETTERS 26
extern const uint16_t command_letter_starts[COMMAND_LETTERS + 1];
