/* Helpers for making requests: they read arguments as words and numbers, and build ops. */
#pragma once

#include "server/client/redis/lookup.h"

extern const char command_syntax_error[];
extern const char command_no_number[];
extern const char command_too_large[];
extern const char command_too_much_work[];
extern const char command_channel_too_long[];
extern const char command_wrong_count[]; /* for command_error() */

/* Whether the argument is this word, in upper or lower case. `word` is in lower case. */
bool argument_is(const struct kv_argument *argument, const char *word);
/* The same for a pattern (kv/base/glob.h). A pattern longer than any word matches none, since it could
 * take very long. */
bool argument_fits(const struct kv_argument *pattern, const char *word);
/* Reads an integer in Redis's form: no space, no '+', no leading 0. */
bool argument_number(const struct kv_argument *argument, int64_t *number);

/* Returns NULL if there is a database of this number, or an error. */
const char *command_check_database(const struct command_input *input, int64_t number);

/* Begins an op for the input's database. Add arguments, set options and numbers in scratch->op,
 * and then turn it into a request with op_make(). */
void op_begin(const struct command_input *input, struct command_scratch *scratch,
              enum kv_opcode opcode);
void command_add(struct command_scratch *scratch, const struct kv_argument *argument);
/* The same for an argument whose bytes do not stay valid until the owner gets the request. */
void command_add_copy(struct command_scratch *scratch, const struct kv_argument *argument);
/* Adds all arguments of the input from `first` on. */
void command_add_all(const struct command_input *input, struct command_scratch *scratch,
                     uint32_t first);
/* For ops whose arguments are all encoded. These add `count` encoded arguments, and an op as one
 * argument. */
void command_add_encoded(struct command_scratch *scratch, const uint8_t *bytes, size_t size,
                         uint32_t count);
void command_add_op(struct command_scratch *scratch, const struct kv_op *op);
const char *op_make(struct command_scratch *scratch, struct request *request);
/* The same for requests that are not ops to the store: REQUEST_SCRIPT or REQUEST_SCRIPTS. */
const char *op_make_script(struct command_scratch *scratch, enum request_type type,
                           struct request *request);

/* Formats an error as "<text> '<command>' command". */
const char *command_error(const struct command *command, struct command_scratch *scratch,
                          const char *text);

/* Returns an error if the key is too long, else NULL. */
const char *command_check_key(const struct command_input *input, struct command_scratch *scratch,
                              const struct kv_argument *key);
