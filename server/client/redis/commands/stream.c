/* Makes requests about streams. */
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/types/stream.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/commands/stream_id.h"

static const char both_trims[] =
    "ERR syntax error, MAXLEN and MINID options at the same time are not compatible";

/* -- Entries ----------------------------------------------------------------------------------- */

/* What XADD and XTRIM say before the id. */
struct trimming {
    const struct kv_argument *least; /* the id of MINID; or NULL */
    bool has_length, is_about, has_limit;
    int64_t length, limit;
};

/* Reads an option at `*at`, if there is one. */
static const char *read_trimming(const struct command_input *input, uint32_t *at,
                                 struct trimming *trimming)
{
    const bool is_length = argument_is(ARGUMENT(*at), "maxlen");
    const uint32_t more = input->count - *at - 1;
    struct id id;

    if (more == 0)
        return NULL;
    if (argument_is(ARGUMENT(*at), "limit")) {
        if (!argument_number(ARGUMENT(*at + 1), &trimming->limit))
            return command_no_number;
        trimming->has_limit = true;
        *at += 2;
        return trimming->limit < 0 ? "ERR The LIMIT argument must be >= 0." : NULL;
    }
    if (!is_length && !argument_is(ARGUMENT(*at), "minid"))
        return NULL;
    if (trimming->has_length || trimming->least != NULL)
        return both_trims;
    trimming->is_about = argument_is(ARGUMENT(*at + 1), "~");
    const bool has_sign = trimming->is_about || argument_is(ARGUMENT(*at + 1), "=");
    *at += more > 1 && has_sign ? 2 : 1;
    const struct kv_argument *value = ARGUMENT((*at)++);
    if (!is_length) {
        trimming->least = value;
        return id_read(value, 0, &id) ? NULL : id_error;
    }
    trimming->has_length = true;
    if (!argument_number(value, &trimming->length))
        return command_no_number;
    return trimming->length < 0 ? "ERR The MAXLEN argument must be >= 0." : NULL;
}

/* Reads options up to the first argument that is none. */
static const char *read_options(const struct command_input *input, uint32_t *at,
                                struct command_scratch *scratch, struct trimming *trimming)
{
    const bool adds = scratch->op.opcode == KV_OP_XADD;
    const char *error = NULL;

    for (uint32_t last = 0; error == NULL && command_has(input, *at) && *at != last;) {
        last = *at;
        if (adds && argument_is(ARGUMENT(*at), "nomkstream")) {
            scratch->op.options |= XADD_NOMKSTREAM;
            (*at)++;
        } else {
            error = read_trimming(input, at, trimming);
        }
    }
    return error;
}

static const char *set_trimming(const struct command_input *input, struct command_scratch *scratch,
                                const struct trimming *trimming)
{
    struct kv_op *op = &scratch->op;

    if (trimming->limit > 0 && !trimming->has_length && trimming->least == NULL)
        return "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy";
    if (trimming->has_limit && !trimming->is_about)
        return "ERR syntax error, LIMIT cannot be used without the special ~ option";
    op->options |= trimming->has_length ? XTRIM_MAXLEN : 0;
    if (trimming->is_about && input->level >= ENTRY_LEVEL_0_3) /* older nodes trim exactly */
        op->options |= XTRIM_ABOUT;
    op->numbers[0] = trimming->length;
    op->numbers[1] = trimming->limit;
    return NULL;
}

static void add_least(struct command_scratch *scratch, const struct trimming *trimming)
{
    struct id id;

    if (trimming->least != NULL && id_read(trimming->least, 0, &id))
        id_add(scratch, &id);
    else
        id_add_none(scratch);
}

/* Adds the id of a new entry: "*", "ms-*", or a whole one. */
static const char *add_new_id(struct command_scratch *scratch, const struct kv_argument *argument)
{
    const bool is_open =
        argument->size > 2 && memcmp(argument->bytes + argument->size - 2, "-*", 2) == 0;
    const struct kv_argument ms = { argument->bytes, argument->size - 2 * is_open };
    uint8_t bytes[8];
    struct id id;

    if (argument_is(argument, "*")) {
        id_add_none(scratch);
        return NULL;
    }
    if (!id_read(&ms, 0, &id) || (is_open && id.has_seq))
        return id_error;
    bytes_store(bytes, sizeof bytes, id.ms);
    if (is_open)
        command_add_copy(scratch, &(struct kv_argument){ bytes, sizeof bytes });
    else
        id_add(scratch, &id);
    return NULL;
}

static MAKER(make_xadd)
{
    struct trimming trimming = { .least = NULL };
    uint32_t at = 2;
    struct id id;

    op_begin(input, scratch, KV_OP_XADD);
    command_add_copy(scratch, ARGUMENT(1));
    const char *error = read_options(input, &at, scratch, &trimming);
    if (error == NULL && at < input->count)
        error = add_new_id(scratch, ARGUMENT(at));
    if (error == NULL)
        error = set_trimming(input, scratch, &trimming);
    if (error != NULL)
        return error;
    if (input->count < at + 3 || (input->count - at) % 2 == 0)
        return command_error(command, scratch, command_wrong_count);
    if (id_read(ARGUMENT(at), 0, &id) && id.ms == 0 && id.seq == 0)
        return "ERR The ID specified in XADD must be greater than 0-0";
    add_least(scratch, &trimming);
    for (at++; command_has(input, at); at++)
        command_add_copy(scratch, ARGUMENT(at));
    return op_make(scratch, request);
}

static MAKER(make_xtrim)
{
    struct trimming trimming = { .least = NULL };
    uint32_t at = 2;

    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    command_add_copy(scratch, ARGUMENT(1));
    const char *error = read_options(input, &at, scratch, &trimming);
    if (error == NULL && at < input->count)
        error = command_syntax_error;
    if (error == NULL)
        error = set_trimming(input, scratch, &trimming);
    if (error == NULL && !trimming.has_length && trimming.least == NULL)
        error = "ERR syntax error, XTRIM must be called with a trimming strategy";
    add_least(scratch, &trimming);
    return error != NULL ? error : op_make(scratch, request);
}

static MAKER(make_xdel)
{
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    command_add_copy(scratch, ARGUMENT(1));
    const char *error = ids_add(input, scratch, 2, input->count);
    return error != NULL ? error : op_make(scratch, request);
}

/* XSETID key id [ENTRIESADDED number] [MAXDELETEDID id] */
static MAKER(make_xsetid)
{
    const struct kv_argument *deleted = NULL;
    struct id id, deleted_id = { 0, 0, true };
    int64_t added = 0;
    bool has_added = false;

    if (!id_read(ARGUMENT(2), 0, &id))
        return id_error;
    for (uint32_t at = 3; command_has(input, at); at += 2) {
        const bool is_added = argument_is(ARGUMENT(at), "entriesadded");
        if (at + 1 == input->count || (!is_added && !argument_is(ARGUMENT(at), "maxdeletedid")))
            return command_syntax_error;
        if (is_added && !argument_number(ARGUMENT(at + 1), &added))
            return command_no_number;
        if (added < 0)
            return "ERR entries_added must be positive";
        has_added |= is_added;
        deleted = is_added ? deleted : ARGUMENT(at + 1);
    }
    if (deleted != NULL && !id_read(deleted, 0, &deleted_id))
        return id_error;
    if (id.ms < deleted_id.ms || (id.ms == deleted_id.ms && id.seq < deleted_id.seq))
        return "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id";
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    scratch->op.options = has_added ? XSETID_ENTRIESADDED : 0;
    scratch->op.numbers[0] = added;
    command_add_copy(scratch, ARGUMENT(1));
    id_add(scratch, &id);
    if (deleted_id.ms != 0 || deleted_id.seq != 0)
        id_add(scratch, &deleted_id);
    else
        id_add_none(scratch);
    return op_make(scratch, request);
}

/* XREVRANGE names the end first. */
static MAKER(make_xrange)
{
    const uint32_t first = command->options == XRANGE_REV ? 3 : 2;
    int64_t count = -1;

    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    command_add_copy(scratch, ARGUMENT(1));
    const char *error = id_add_bound(scratch, ARGUMENT(first), false);
    if (error == NULL)
        error = id_add_bound(scratch, ARGUMENT(5 - first), true);
    for (uint32_t at = 4; command_has(input, at) && error == NULL; at += 2) {
        if (at + 1 == input->count || !argument_is(ARGUMENT(at), "count"))
            return command_syntax_error;
        error = argument_number(ARGUMENT(at + 1), &count) ? NULL : command_no_number;
        count = count < 0 ? 0 : count;
    }
    scratch->op.options = command->options;
    scratch->op.numbers[0] = count;
    return error != NULL ? error : op_make(scratch, request);
}

/* -- Reading several --------------------------------------------------------------------------- */

/* Adds a key of XREAD and the id after which it is to be read. */
static const char *add_stream(const struct command_input *input, struct command_scratch *scratch,
                              const struct kv_argument *key, const struct kv_argument *after)
{
    const char *error = command_check_key(input, scratch, key);
    struct id id;

    if (error != NULL)
        return error;
    command_add_copy(scratch, key);
    if (argument_is(after, "$"))
        id_add_none(scratch);
    else if (argument_is(after, "+"))
        command_add_copy(scratch, after);
    else if (argument_is(after, ">"))
        return "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
               "<consumer> option.";
    else if (id_read(after, 0, &id))
        id_add(scratch, &id);
    else
        return id_error;
    return NULL;
}

/* XREAD [COUNT count] [BLOCK ms] STREAMS key… id… */
static MAKER(make_xread)
{
    const char *error = NULL;
    int64_t count = 0, wait_ms = -1;
    uint32_t at = 1;

    for (; command_has(input, at) && !argument_is(ARGUMENT(at), "streams"); at += 2) {
        if (argument_is(ARGUMENT(at), "group") || argument_is(ARGUMENT(at), "noack"))
            return "ERR The GROUP and NOACK options are only supported by XREADGROUP. You called "
                   "XREAD instead.";
        const bool blocks = argument_is(ARGUMENT(at), "block");
        if (at + 1 == input->count || (!blocks && !argument_is(ARGUMENT(at), "count")))
            return command_syntax_error;
        error = blocks ? command_read_block(ARGUMENT(at + 1), &wait_ms) : NULL;
        if (error != NULL)
            return error;
        if (!blocks && !argument_number(ARGUMENT(at + 1), &count))
            return command_no_number;
    }
    if (at + 1 >= input->count)
        return command_syntax_error;
    const uint32_t streams = (input->count - ++at) / 2;
    if ((input->count - at) % 2 != 0)
        return "ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be "
               "specified.";
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    scratch->wait_ms = wait_ms;
    scratch->op.numbers[0] = count > 0 ? count : 0;
    for (uint32_t i = at; i < at + streams && error == NULL; i++)
        error = add_stream(input, scratch, ARGUMENT(i), ARGUMENT(i + streams));
    return error != NULL ? error : op_make(scratch, request);
}

const struct command stream_commands[] = {
    { "xadd", "key value value value+", OP(XADD), FAST, "stream", "5.0.0",
      "append an entry to a stream: NOMKSTREAM MAXLEN MINID LIMIT", .make = make_xadd },
    { "xdel", "key value+", OP(XDEL), FAST, "stream", "5.0.0", "delete entries of a stream by id",
      .make = make_xdel },
    { "xlen", "key", OP(XLEN), FAST, "stream", "5.0.0", "count the entries of a stream" },
    { "xrange", "key value value [value+]", OP(XRANGE), 0, "stream", "5.0.0",
      "return the entries of a stream between two ids: COUNT", .make = make_xrange },
    { "xread", "value value value+", OP(XREAD), BLOCKING | COMMAND_MOVABLE, "stream", "5.0.0",
      "return the entries of streams after given ids, or block until there are some: "
      "COUNT BLOCK STREAMS",
      .make = make_xread },
    { "xrevrange", "key value value [value+]", OP(XRANGE), 0, "stream", "5.0.0",
      "return the entries of a stream between two ids, newest first: COUNT", .options = XRANGE_REV,
      .make = make_xrange },
    { "xsetid", "key value [value+]", OP(XSETID), FAST, "stream", "5.0.0",
      "set the last id of a stream: ENTRIESADDED MAXDELETEDID", .make = make_xsetid },
    { "xtrim", "key value value+", OP(XTRIM), 0, "stream", "5.0.0",
      "remove the oldest entries of a stream: MAXLEN MINID LIMIT", .make = make_xtrim },
};
