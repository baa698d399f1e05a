/* The categories of Redis's ACL. */
#pragma once

#include "server/client/redis/lookup.h"

/* All of them, without "@"; the last is NULL. */
extern const char *const command_categories[];
/* Whether the command, with this subcommand, is in a category. `subcommand` NULL: any, or none. */
bool command_is_in(const struct command *command, const struct kv_argument *subcommand,
                   const char *category);
/* Whether the command with this name has subcommands, here or in Redis 7.0; and this one. */
bool command_has_subcommands(const char *name);
bool command_has_subcommand(const char *name, const struct kv_argument *subcommand);
/* The i-th of them; false after the last. */
bool command_subcommand_at(const char *name, size_t i, struct kv_argument *subcommand);
/* Whether Redis 7.0 has this command or "@category", and it is not here. Rules for users may name it:
 * they were written for a Redis, and mean nothing here. */
bool command_is_elsewhere(const char *name);
