/* What the files of this folder write their commands with. Each file ends with a table of rows (struct
 * command), named after the file, in any order:
 *
 *     const struct command hash_commands[] = {
 *         { "hdel", "key value+", OP(HDEL), FAST, "hash", "2.0.0", "delete fields of a hash" },
 *     };
 *
 * The build reads the names from these tables (make_index.py), so each row begins a line. */
#pragma once

#include "server/client/redis/arguments.h"

/* What executes the command: the store, a script, or a function of the session. */
#define OP(opcode_) .opcode = KV_OP_##opcode_
#define SCRIPT(opcode_) .opcode = SCRIPT_##opcode_
#define HERE(function) .handler = session_##function, NULL, 0
#define SUBCOMMANDS(command) .handler = session_run_subcommand, session_##command, 0
/* The store, except for the subcommand HELP. */
#define HELP_OR(opcode_) .handler = session_run_subcommand, session_object, KV_OP_##opcode_

/* The option that each upper-case word of the syntax sets, in their order. */
#define BITS(...) ((const uint16_t[WORDS_MAX]){ __VA_ARGS__ })
/* Without BITS(), the n-th word sets this bit. */
#define WORD(n) (1u << (n))

#define READONLY COMMAND_READONLY
#define FAST COMMAND_FAST
#define NO_MULTI COMMAND_NO_MULTI
#define NO_AUTH COMMAND_NO_AUTH
#define AT_ONCE COMMAND_AT_ONCE
#define SUBSCRIBER COMMAND_SUBSCRIBER
#define BLOCKING COMMAND_BLOCKING
#define ADMIN COMMAND_ADMIN
#define DANGEROUS COMMAND_DANGEROUS

/* A parser for a command that its syntax alone does not describe: `make` of struct command. */
#define MAKER(name) \
    const char *name(const struct command *command, const struct command_input *input, \
                     struct command_scratch *scratch, struct request *request)
#define ARGUMENT(i) (&input->arguments[i])
