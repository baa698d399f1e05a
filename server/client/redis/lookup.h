/* Redis's commands. Their rows (commands/) are the one source of requests, of COMMAND, of the checks of
 * arguments and of the list in the manual.
 *
 * A command is handled by the session (HELLO, MULTI, …: session.h), or turned into a request for
 * the node, mostly an op for the store (kv/op/op.h). It is refused until the cluster has the feature
 * level of that op. Commands that are not supported have no row, and are refused as unknown.
 *
 * docs/internals/recipes.md says how to add a command. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/kv.h"
#include "server/base/steps.h"
#include "server/client/redis/syntax.h"
#include "server/client/request.h"
#include "server/entry.h"

/* Flags that COMMAND shows. Most rows omit WRITE, READONLY, DENYOOM and MOVABLE: see
 * command_flags(). */
#define COMMAND_WRITE 0x01u
#define COMMAND_READONLY 0x02u
#define COMMAND_FAST 0x04u
#define COMMAND_DENYOOM 0x08u
#define COMMAND_NO_MULTI 0x10u  /* not between MULTI and EXEC */
#define COMMAND_NO_AUTH 0x20u   /* allowed before a password is sent */
#define COMMAND_MOVABLE 0x40u   /* an argument says how many keys follow */
#define COMMAND_BLOCKING 0x400u /* waits until there is something to take */
/* Internal flags. */
#define COMMAND_PAST_TIME 0x80u   /* its expiry may be 0 or negative */
#define COMMAND_ADMIN 0x800u      /* in the ACL categories @admin and @dangerous */
#define COMMAND_DANGEROUS 0x1000u /* in @dangerous */
#define COMMAND_AT_ONCE 0x100u    /* not queued between MULTI and EXEC */
#define COMMAND_SUBSCRIBER 0x200u /* allowed to subscribers in RESP 2 */

#define COMMAND_WORDS_LISTS 32

/* Memory for the current request. It grows, and is reused. All zero: empty. */
struct command_scratch {
    uint8_t *bytes; /* encoded arguments, if there are more than two */
    size_t size, capacity;
    struct kv_op op;
    struct steps *steps; /* those of the input */
    int64_t wait_ms;     /* see struct request; -1: the command does not wait */
    /* The parsed words of all commands so far, by the first letter of their names. */
    struct command_words *words[COMMAND_WORDS_LISTS];
    char error[384];
    struct kv_argument denied; /* what the user has no right to, if that is the error */
};
void command_scratch_release(struct command_scratch *scratch);

struct command_input {
    const struct kv_argument *arguments; /* includes the command's name */
    uint32_t count;
    uint32_t key_max, value_max; /* bytes */
    int64_t unix_ms;             /* the current time, to check for times that are too large */
    int64_t random;              /* an arbitrary number, different for consecutive requests */
    uint32_t database;           /* selected by the connection or the script */
    uint32_t level;              /* the cluster's feature level (server/entry.h) */
    const struct acl *acl;       /* of the user (acl.h); NULL: everything is allowed */
    struct steps *steps;         /* may be NULL */
};

/* Whether the input has argument `i`. It counts a step, so use it in every loop over arguments. */
static inline bool command_has(const struct command_input *input, uint32_t i)
{
    if (input->steps != NULL)
        steps_add(input->steps);
    return i < input->count;
}

struct client;
typedef enum step session_handler(struct client *client, const struct command_input *input);

struct command {
    const char *name;  /* lower case */
    const char *words; /* syntax.h */
    /* Handles, without the store, the whole command if there is no opcode, otherwise some of its
     * subcommands. */
    session_handler *handler;
    const struct subcommand *subcommands; /* session.h; NULL: none */
    int opcode;                           /* the op that it makes: enum kv_opcode */
    uint32_t flags;
    const char *group;
    const char *since;   /* the first Redis version that has it; ours: 7.0.0 */
    const char *summary; /* for COMMAND DOCS and HELP, which show it without any other */
    /* The op's initial options and numbers, and the options for each word in upper case. `bits`
     * NULL: as described in syntax.h. */
    uint16_t options;
    int64_t numbers[2];
    const uint16_t *bits;
    /* Makes the request. Returns NULL or an error in Redis's words, which is static or in
     * `scratch`. Without an opcode, it is only used for scripts and between MULTI and EXEC. */
    const char *(*make)(const struct command *command, const struct command_input *input,
                        struct command_scratch *scratch, struct request *request);
    /* GET, SET, DEL: with so many arguments, the name included, the syntax need not be parsed. */
    uint8_t plain_count;
    /* For COMMAND GETKEYS of XREADGROUP: no argument before this one is the word STREAMS. */
    uint8_t options_from;

    uint8_t acl_access;       /* OP_READS or OP_WRITES, if Redis asks for more than the op needs */
    const char *acl_category; /* NULL: that of its group */
    const char
        *acl_model; /* for a command of ours: who may not run this one of Redis may not run it */
};

/* Finds a command by its name, in upper or lower case. NULL: unknown. */
const struct command *command_find(const struct kv_argument *name);
/* Whether this arity allows `count` arguments, the name included. */
bool command_takes(int arity, uint32_t count);
/* Parses a command's words. The result is in `scratch`, and valid until another command is
 * parsed. */
const struct command_words *command_words(const struct command *command,
                                          struct command_scratch *scratch);
/* The flags of the row, and those that follow from its opcode and words. */
uint32_t command_flags(const struct command *command);
/* The i-th row, in the order of names; NULL after the last. */
const struct command *command_at(size_t i);
/* The `i` for which command_at() returns this row. */
size_t command_number(const struct command *command);

/* Checks the number of arguments and the sizes of keys. Returns NULL or an error, as above. */
const char *command_check(const struct command *command, const struct command_input *input,
                          struct command_scratch *scratch);
/* Makes the request for a checked command that has an opcode or `make`. Returns NULL or an error,
 * as above. */
const char *command_make(const struct command *command, const struct command_input *input,
                         struct command_scratch *scratch, struct request *request);
/* "unknown command 'foo', with args beginning with: 'bar' ". */
const char *command_unknown(const struct command_input *input, struct command_scratch *scratch);
