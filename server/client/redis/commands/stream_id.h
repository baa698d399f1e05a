/* Ids of entries of streams in commands: "ms-seq", or "ms" alone. */
#pragma once

#include "server/client/redis/arguments.h"

extern const char id_error[]; /* it is no id */

struct id {
    uint64_t ms, seq;
    bool has_seq;
};

/* `seq`: the second number if there is none. */
bool id_read(const struct kv_argument *argument, uint64_t seq, struct id *id);

/* These add an id to the op: one that was read; none; those of the input from one argument up to
 * another; and an end of a range, which is an id, "-" or "+", or "(" and an id that is left out.
 * The last two return NULL or an error. */
void id_add(struct command_scratch *scratch, const struct id *id);
void id_add_none(struct command_scratch *scratch);
const char *ids_add(const struct command_input *input, struct command_scratch *scratch,
                    uint32_t from, uint32_t to);
const char *id_add_bound(struct command_scratch *scratch, const struct kv_argument *argument,
                         bool is_end);

/* How long a client may wait. Returns NULL or an error. */
const char *command_read_block(const struct kv_argument *argument, int64_t *ms);
