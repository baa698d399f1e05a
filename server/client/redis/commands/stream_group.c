/* Makes requests about the groups of streams. */
#include <stdio.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/types/stream_group.h"
#include "server/client/redis/commands/rows.h"
#include "server/client/redis/commands/stream_id.h"
#include "server/client/redis/session.h"

static const char name_too_long[] =
    "ERR the name of a group or consumer has at most 1024 bytes here";
_Static_assert(KV_GROUP_NAME_MAX == 1024, "as the error says");

/* Adds the key at `at`, and the names after it: of a group, and of a consumer. */
static const char *add_names(const struct command_input *input, struct command_scratch *scratch,
                             uint32_t at, uint32_t names)
{
    const char *error = command_check_key(input, scratch, ARGUMENT(at));

    command_add_copy(scratch, ARGUMENT(at));
    for (uint32_t i = 1; i <= names && error == NULL; i++) {
        error = ARGUMENT(at + i)->size > KV_GROUP_NAME_MAX ? name_too_long : NULL;
        command_add_copy(scratch, ARGUMENT(at + i));
    }
    return error;
}

static const char *read_count(const struct kv_argument *argument, int64_t *count)
{
    if (!argument_number(argument, count))
        return command_no_number;
    *count = *count < 0 ? 0 : *count;
    return NULL;
}

/* Refuses a subcommand that is `text`, in Redis's words. */
static const char *refuse(const struct command *command, const struct command_input *input,
                          struct command_scratch *scratch, const char *text)
{
    const struct kv_argument *word = ARGUMENT(1);

    snprintf(scratch->error, sizeof scratch->error, "ERR %s '%.*s'. Try %s HELP.", text,
             word->size > 128 ? 128 : (int)word->size, (const char *)word->bytes,
             command->opcode == KV_OP_XGROUP ? "XGROUP" : "XINFO");
    return scratch->error;
}

static const char unknown[] = "unknown subcommand";
static const char misused[] = "unknown subcommand or wrong number of arguments for";

static const char *refuse_count(const struct command *command, struct command_scratch *scratch,
                                const char *subcommand)
{
    snprintf(scratch->error, sizeof scratch->error, "%s '%s|%s' command", command_wrong_count,
             command->name, subcommand);
    return scratch->error;
}

/* -- XGROUP ------------------------------------------------------------------------------------ */

static const struct {
    const char *name;
    int arity;
} actions[] = {
    [XGROUP_CREATE] = { "create", -5 },          [XGROUP_SETID] = { "setid", -5 },
    [XGROUP_DESTROY] = { "destroy", 4 },         [XGROUP_CREATECONSUMER] = { "createconsumer", 5 },
    [XGROUP_DELCONSUMER] = { "delconsumer", 5 },
};
#define ACTIONS (int)(sizeof actions / sizeof actions[0])

/* [MKSTREAM] [ENTRIESREAD number] */
static const char *read_options(const struct command *command, const struct command_input *input,
                                struct command_scratch *scratch)
{
    struct kv_op *op = &scratch->op;
    int64_t read;

    for (uint32_t at = 5; command_has(input, at); at++) {
        if (op->numbers[0] == XGROUP_CREATE && argument_is(ARGUMENT(at), "mkstream")) {
            op->options |= XGROUP_MKSTREAM;
            continue;
        }
        if (!argument_is(ARGUMENT(at), "entriesread") || ++at == input->count)
            return refuse(command, input, scratch, misused);
        if (!argument_number(ARGUMENT(at), &read))
            return command_no_number;
        if (read < -1 || read == INT64_MAX)
            return "ERR value for ENTRIESREAD must be positive or -1";
        op->numbers[1] = read + 1;
    }
    return NULL;
}

static MAKER(make_xgroup)
{
    int action = 0;
    struct id id;

    while (action < ACTIONS && !argument_is(ARGUMENT(1), actions[action].name))
        action++;
    if (action == ACTIONS)
        return refuse(command, input, scratch, unknown);
    if (!command_takes(actions[action].arity, input->count))
        return refuse_count(command, scratch, actions[action].name);
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    scratch->op.numbers[0] = action;
    const bool has_consumer = action >= XGROUP_CREATECONSUMER;
    const char *error = add_names(input, scratch, 2, has_consumer ? 2 : 1);
    if (error == NULL && action <= XGROUP_SETID)
        error = read_options(command, input, scratch);
    if (error != NULL)
        return error;
    if (action == XGROUP_DESTROY || (!has_consumer && argument_is(ARGUMENT(4), "$")))
        id_add_none(scratch);
    else if (action == XGROUP_SETID && argument_is(ARGUMENT(4), "-"))
        id_add(scratch, &(struct id){ 0, 0, true });
    else if (!has_consumer && !id_read(ARGUMENT(4), 0, &id))
        return id_error;
    else if (!has_consumer)
        id_add(scratch, &id);
    return op_make(scratch, request);
}

/* -- XREADGROUP, XACK -------------------------------------------------------------------------- */

struct reading {
    uint32_t group;   /* where its name is, and then that of the consumer */
    uint32_t streams; /* where the keys begin, and then the ids */
    int64_t count, wait_ms;
    uint16_t options;
};

static const char *read_reading(const struct command_input *input, struct reading *reading)
{
    const char *error = NULL;
    uint32_t at = 1;

    while (error == NULL && command_has(input, at) && !argument_is(ARGUMENT(at), "streams")) {
        const uint32_t more = input->count - at - 1;
        if (argument_is(ARGUMENT(at), "noack")) {
            reading->options |= XREADGROUP_NOACK;
            at++;
        } else if (more >= 2 && argument_is(ARGUMENT(at), "group")) {
            reading->group = at + 1;
            at += 3;
        } else if (more >= 1 && argument_is(ARGUMENT(at), "count")) {
            error = read_count(ARGUMENT(at + 1), &reading->count);
            at += 2;
        } else if (more >= 1 && argument_is(ARGUMENT(at), "block")) {
            error = command_read_block(ARGUMENT(at + 1), &reading->wait_ms);
            at += 2;
        } else {
            return command_syntax_error;
        }
    }
    reading->streams = at + 1;
    if (error == NULL && reading->streams >= input->count)
        error = command_syntax_error;
    return error;
}

static const char *add_after(struct command_scratch *scratch, const struct kv_argument *after)
{
    struct id id;

    if (argument_is(after, ">"))
        id_add_none(scratch);
    else if (argument_is(after, "$") || argument_is(after, "+"))
        return "ERR The $ and + IDs are meaningless in the context of XREADGROUP: you want to read "
               "the history of this consumer by specifying a proper ID, or use the > ID to get new "
               "messages. They would just return an empty result set.";
    else if (!id_read(after, 0, &id))
        return id_error;
    else
        id_add(scratch, &id);
    return NULL;
}

/* XREADGROUP GROUP group consumer [COUNT count] [BLOCK ms] [NOACK] STREAMS key… id… */
static MAKER(make_xreadgroup)
{
    struct reading reading = { .wait_ms = -1 };
    bool has_old = false; /* entries that were given before are returned at once */
    const char *error = read_reading(input, &reading);

    if (error != NULL)
        return error;
    const uint32_t streams = (input->count - reading.streams) / 2;
    if ((input->count - reading.streams) % 2 != 0)
        return "ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must "
               "be specified.";
    if (reading.group == 0)
        return "ERR Missing GROUP option for XREADGROUP";
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    scratch->op.numbers[0] = reading.count;
    scratch->op.options = reading.options;
    for (uint32_t i = 0; i < streams && error == NULL; i++) {
        error = add_names(input, scratch, reading.streams + i, 0);
        if (error == NULL)
            error = add_after(scratch, ARGUMENT(reading.streams + streams + i));
        has_old = has_old || !argument_is(ARGUMENT(reading.streams + streams + i), ">");
        for (uint32_t n = 0; n < 2 && error == NULL; n++) {
            error = ARGUMENT(reading.group + n)->size > KV_GROUP_NAME_MAX ? name_too_long : NULL;
            command_add_copy(scratch, ARGUMENT(reading.group + n));
        }
    }
    scratch->wait_ms = has_old ? -1 : reading.wait_ms;
    return error != NULL ? error : op_make(scratch, request);
}

static MAKER(make_xack)
{
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    const char *error = add_names(input, scratch, 1, 1);
    if (error == NULL)
        error = ids_add(input, scratch, 3, input->count);
    return error != NULL ? error : op_make(scratch, request);
}

/* -- XCLAIM, XAUTOCLAIM ------------------------------------------------------------------------ */

/* What XCLAIM says after the ids. */
struct claiming {
    int64_t time;
    struct id read; /* the group's last id at least */
};

static const char *refuse_option(const struct kv_argument *option, struct command_scratch *scratch)
{
    snprintf(scratch->error, sizeof scratch->error, "ERR Unrecognized XCLAIM option '%.*s'",
             option->size > 128 ? 128 : (int)option->size, (const char *)option->bytes);
    return scratch->error;
}

static const char *read_claiming(const struct command_input *input, uint32_t at,
                                 struct command_scratch *scratch, struct claiming *claiming)
{
    struct kv_op *op = &scratch->op;
    int64_t times;

    for (; command_has(input, at); at++) {
        const bool is_idle = argument_is(ARGUMENT(at), "idle");
        const bool has_value = at + 1 < input->count;
        if (argument_is(ARGUMENT(at), "force")) {
            op->options |= XCLAIM_FORCE;
        } else if (argument_is(ARGUMENT(at), "justid")) {
            op->options |= XCLAIM_JUSTID;
        } else if (has_value && (is_idle || argument_is(ARGUMENT(at), "time"))) {
            if (!argument_number(ARGUMENT(++at), &claiming->time))
                return is_idle ? "ERR Invalid IDLE option argument for XCLAIM"
                               : "ERR Invalid TIME option argument for XCLAIM";
            op->options &= (uint16_t) ~(KV_AT_FROM_NOW | KV_AT_UNIX);
            op->options |= is_idle ? KV_AT_FROM_NOW : KV_AT_UNIX;
        } else if (has_value && argument_is(ARGUMENT(at), "retrycount")) {
            if (!argument_number(ARGUMENT(++at), &times))
                return "ERR Invalid RETRYCOUNT option argument for XCLAIM";
            op->numbers[1] = times < 0 || times == INT64_MAX ? 0 : times + 1;
        } else if (has_value && argument_is(ARGUMENT(at), "lastid")) {
            if (!id_read(ARGUMENT(++at), 0, &claiming->read))
                return id_error;
        } else {
            return refuse_option(ARGUMENT(at), scratch);
        }
    }
    return NULL;
}

/* XCLAIM key group consumer min-idle-time id… */
static MAKER(make_xclaim)
{
    struct claiming claiming = { 0, { 0, 0, true } };
    uint8_t bytes[24];
    uint32_t end = 5;
    struct id id;

    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    const char *error = add_names(input, scratch, 1, 2);
    if (error == NULL && read_count(ARGUMENT(4), &scratch->op.numbers[0]) != NULL)
        error = "ERR Invalid min-idle-time argument for XCLAIM";
    while (command_has(input, end) && id_read(ARGUMENT(end), 0, &id))
        end++;
    if (error == NULL)
        error = read_claiming(input, end, scratch, &claiming);
    if (error != NULL)
        return error;
    bytes_store(bytes, 8, (uint64_t)claiming.time);
    bytes_store(bytes + 8, 8, claiming.read.ms);
    bytes_store(bytes + 16, 8, claiming.read.seq);
    command_add_copy(scratch, &(struct kv_argument){ bytes, sizeof bytes });
    error = ids_add(input, scratch, 5, end);
    return error != NULL ? error : op_make(scratch, request);
}

/* XAUTOCLAIM key group consumer min-idle-time start [COUNT count] [JUSTID] */
static MAKER(make_xautoclaim)
{
    int64_t *numbers = scratch->op.numbers;

    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    numbers[1] = 100;
    const char *error = add_names(input, scratch, 1, 2);
    if (error == NULL && read_count(ARGUMENT(4), &numbers[0]) != NULL)
        error = "ERR Invalid min-idle-time argument for XAUTOCLAIM";
    if (error == NULL)
        error = id_add_bound(scratch, ARGUMENT(5), false);
    for (uint32_t at = 6; command_has(input, at) && error == NULL; at++) {
        if (argument_is(ARGUMENT(at), "justid"))
            scratch->op.options = XCLAIM_JUSTID;
        else if (at + 1 == input->count || !argument_is(ARGUMENT(at), "count"))
            error = command_syntax_error;
        else if (!argument_number(ARGUMENT(++at), &numbers[1]) || numbers[1] < 1 ||
                 numbers[1] > INT64_MAX / 16)
            error = "ERR COUNT must be > 0";
    }
    return error != NULL ? error : op_make(scratch, request);
}

/* -- XPENDING, XINFO --------------------------------------------------------------------------- */

/* XPENDING key group [[IDLE min-idle-time] start end count [consumer]] */
static MAKER(make_xpending)
{
    const bool has_idle = input->count > 3 && argument_is(ARGUMENT(3), "idle");
    const uint32_t first = has_idle ? 5 : 3;
    int64_t *numbers = scratch->op.numbers;

    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    const char *error = add_names(input, scratch, 1, 1);
    if (error != NULL || input->count == 3)
        return error != NULL ? error : op_make(scratch, request);
    if (input->count < first + 3 || input->count > first + 4)
        return command_syntax_error;
    if (has_idle)
        error = read_count(ARGUMENT(4), &numbers[1]);
    if (error == NULL)
        error = read_count(ARGUMENT(first + 2), &numbers[0]);
    if (error == NULL)
        error = id_add_bound(scratch, ARGUMENT(first), false);
    if (error == NULL)
        error = id_add_bound(scratch, ARGUMENT(first + 1), true);
    if (error == NULL && input->count == first + 4 && ARGUMENT(first + 3)->size > KV_GROUP_NAME_MAX)
        error = name_too_long;
    if (input->count == first + 4)
        command_add_copy(scratch, ARGUMENT(first + 3));
    return error != NULL ? error : op_make(scratch, request);
}

/* FULL [COUNT count]. Without a count, the first 10 of everything are returned. */
static const char *read_full(const struct command *command, const struct command_input *input,
                             struct command_scratch *scratch)
{
    int64_t *numbers = scratch->op.numbers;

    numbers[0] = XINFO_FULL;
    numbers[1] = 10;
    if (!argument_is(ARGUMENT(3), "full") || input->count == 5 || input->count > 6 ||
        (input->count == 6 && !argument_is(ARGUMENT(4), "count")))
        return refuse(command, input, scratch, misused);
    if (input->count == 6 && !argument_number(ARGUMENT(5), &numbers[1]))
        return command_no_number;
    numbers[1] = numbers[1] < 0 ? 10 : numbers[1];
    return NULL;
}

/* XINFO STREAM key [FULL [COUNT count]] | GROUPS key | CONSUMERS key group */
static MAKER(make_xinfo)
{
    static const struct {
        const char *name;
        enum kv_stream_info about;
        int arity;
    } subcommands[] = { { "stream", XINFO_STREAM, -3 },
                        { "groups", XINFO_GROUPS, 3 },
                        { "consumers", XINFO_CONSUMERS, 4 } };
    size_t i = 0;

    while (i < 3 && !argument_is(ARGUMENT(1), subcommands[i].name))
        i++;
    if (i == 3)
        return refuse(command, input, scratch, unknown);
    if (!command_takes(subcommands[i].arity, input->count))
        return refuse_count(command, scratch, subcommands[i].name);
    op_begin(input, scratch, (enum kv_opcode)command->opcode);
    scratch->op.numbers[0] = subcommands[i].about;
    const char *error =
        add_names(input, scratch, 2, subcommands[i].about == XINFO_CONSUMERS ? 1 : 0);
    if (error == NULL && subcommands[i].about == XINFO_STREAM && input->count > 3)
        error = read_full(command, input, scratch);
    return error != NULL ? error : op_make(scratch, request);
}

const struct command stream_group_commands[] = {
    { "xack", "key value value+", OP(XACK), FAST, "stream", "5.0.0",
      "acknowledge pending entries of a stream's consumer group", .make = make_xack },
    { "xautoclaim", "key value value value value [value+]", OP(XAUTOCLAIM), FAST, "stream", "6.2.0",
      "give a consumer the pending entries of its group that have long been idle: COUNT JUSTID",
      .make = make_xautoclaim },
    { "xclaim", "key value value value value+", OP(XCLAIM), FAST, "stream", "5.0.0",
      "give a consumer some pending entries of its group, by id: "
      "IDLE TIME RETRYCOUNT FORCE JUSTID LASTID",
      .make = make_xclaim },
    { "xgroup", "value [key [value+]]", HELP_OR(XGROUP), 0, "stream", "5.0.0",
      "manage the consumer groups of a stream: CREATE SETID DESTROY CREATECONSUMER DELCONSUMER",
      .make = make_xgroup },
    { "xinfo", "value [key [value+]]", HELP_OR(XINFO), 0, "stream", "5.0.0",
      "describe a stream, its consumer groups or their consumers: STREAM GROUPS CONSUMERS",
      .make = make_xinfo },
    { "xpending", "key value [value+]", OP(XPENDING), 0, "stream", "5.0.0",
      "list the entries that a consumer group has delivered and nobody has acknowledged: IDLE",
      .make = make_xpending },
    { "xreadgroup", "value value value value value value+", OP(XREADGROUP),
      BLOCKING | COMMAND_MOVABLE, "stream", "5.0.0",
      "read entries of streams as a consumer of a group: COUNT BLOCK NOACK STREAMS",
      .make = make_xreadgroup, .options_from = 4 },
};
