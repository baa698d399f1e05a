#include "server/client/redis/arguments.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/glob.h"
#include "kv/types/pubsub.h"
#include "server/client/encode.h"

#define SCRATCH_SIZE_MIN 4096
#define PATTERN_SIZE_MAX 64

const char command_syntax_error[] = "ERR syntax error";
const char command_wrong_count[] = "ERR wrong number of arguments for";
const char command_channel_too_long[] = "ERR a channel or pattern has at most 1024 bytes here";
_Static_assert(KV_CHANNEL_SIZE_MAX == 1024, "as the error says");
const char command_too_large[] = "ERR a command or transaction has at most 256 MiB: split it";
_Static_assert(KV_OP_SIZE_MAX == 256 << 20, "as the error says");
const char command_too_much_work[] = "ERR too many commands, keys or elements at once: the limit "
                                     "is fixed, at about 17 s of work: split it";
const char command_no_number[] = "ERR value is not an integer or out of range";

static uint8_t to_lower(uint8_t byte)
{
    return byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte;
}

bool argument_is(const struct kv_argument *argument, const char *word)
{
    size_t size = strlen(word);

    if (argument->size != size)
        return false;
    for (size_t i = 0; i < size; i++)
        if (to_lower(argument->bytes[i]) != (uint8_t)word[i])
            return false;
    return true;
}

bool argument_fits(const struct kv_argument *pattern, const char *word)
{
    uint8_t lower[PATTERN_SIZE_MAX];
    struct glob glob = { lower, pattern->size, UINT64_MAX };

    if (pattern->size > sizeof lower)
        return false;
    for (uint32_t i = 0; i < pattern->size; i++)
        lower[i] = to_lower(pattern->bytes[i]);
    return glob_matches(&glob, (const uint8_t *)word, (uint32_t)strlen(word));
}

bool argument_number(const struct kv_argument *argument, int64_t *number)
{
    const uint8_t *at = argument->bytes, *end = at + argument->size;
    uint64_t sum = 0;

    if (at == end)
        return false;
    bool is_negative = *at == '-';
    uint64_t most = (uint64_t)INT64_MAX + is_negative;
    at += is_negative;
    if (at == end || (*at == '0' && argument->size > 1))
        return false;
    for (; at < end; at++) {
        uint8_t digit = (uint8_t)(*at - '0');
        if (digit > 9 || sum > (most - digit) / 10)
            return false;
        sum = sum * 10 + digit;
    }
    *number = is_negative ? (int64_t)(0 - sum) : (int64_t)sum;
    return true;
}

const char *command_check_database(const struct command_input *input, int64_t number)
{
    if (number < 0 || number >= KV_DATABASES)
        return "ERR DB index is out of range";
    if (number > 0 && input->level < ENTRY_LEVEL_DATABASES)
        return "ERR databases other than 0 need the new version on all nodes: upgrade the others";
    return NULL;
}

/* -- Ops --------------------------------------------------------------------------------------- */

static void reserve(struct command_scratch *scratch, size_t more)
{
    size_t needed = scratch->size + more;

    if (needed <= scratch->capacity)
        return;
    scratch->capacity = needed < SCRATCH_SIZE_MIN ? SCRATCH_SIZE_MIN : needed + needed / 4;
    scratch->bytes = realloc(scratch->bytes, scratch->capacity);
    if (scratch->bytes == NULL)
        abort();
}

void command_scratch_release(struct command_scratch *scratch)
{
    for (size_t i = 0; i < COMMAND_WORDS_LISTS; i++) {
        while (scratch->words[i] != NULL) {
            struct command_words *words = scratch->words[i];
            scratch->words[i] = words->next;
            free(words);
        }
    }
    free(scratch->bytes);
    *scratch = (struct command_scratch){ 0 };
}

void op_begin(const struct command_input *input, struct command_scratch *scratch,
              enum kv_opcode opcode)
{
    scratch->size = 0;
    scratch->steps = input->steps;
    scratch->op = (struct kv_op){
        .opcode = opcode,
        .value_max = input->value_max,
        .database = input->database,
    };
}

static uint8_t *add_room(struct command_scratch *scratch, size_t size)
{
    reserve(scratch, size);
    scratch->size += size;
    return scratch->bytes + scratch->size - size;
}

static inline void copy(struct command_scratch *scratch, const struct kv_argument *argument)
{
    uint8_t *room = add_room(scratch, kv_argument_size(argument->size));

    if (scratch->size <= ENCODE_SHORT_BYTES)
        (void)kv_argument_encode(argument, room);
    else
        (void)encode_argument(argument, room, scratch->steps);
}

void command_add_copy(struct command_scratch *scratch, const struct kv_argument *argument)
{
    struct kv_op *op = &scratch->op;

    for (uint32_t i = 0, borrowed = scratch->size == 0 ? op->count : 0; i < borrowed; i++)
        copy(scratch, &op->pair[i]);
    copy(scratch, argument);
    op->count++;
}

void command_add(struct command_scratch *scratch, const struct kv_argument *argument)
{
    if (scratch->size == 0 && scratch->op.count < 2)
        kv_op_add(&scratch->op, argument->bytes, argument->size);
    else
        command_add_copy(scratch, argument);
}

void command_add_all(const struct command_input *input, struct command_scratch *scratch,
                     uint32_t first)
{
    for (uint32_t i = first; i < input->count; i++) /* the copies count steps */
        command_add(scratch, &input->arguments[i]);
}

void command_add_encoded(struct command_scratch *scratch, const uint8_t *bytes, size_t size,
                         uint32_t count)
{
    if (size == 0)
        return;
    steps_copy(scratch->steps, add_room(scratch, size), bytes, size);
    scratch->op.count += count;
}

void command_add_op(struct command_scratch *scratch, const struct kv_op *op)
{
    encode_inner_op(op, add_room(scratch, kv_argument_size(kv_op_size(op))), scratch->steps);
    scratch->op.count++;
}

static bool is_too_much_work(const struct command_scratch *scratch)
{
    const struct kv_breath breath = breath_of(scratch->steps);

    return kv_op_fixed_work(&scratch->op, &breath) > KV_WORK_MAX;
}

const char *op_make_script(struct command_scratch *scratch, enum request_type type,
                           struct request *request)
{
    struct kv_op *op = &scratch->op;

    if (scratch->size > 0) {
        op->arguments = scratch->bytes;
        op->arguments_size = scratch->size;
    }
    if (kv_op_size(op) > KV_OP_SIZE_MAX)
        return command_too_large;
    if (kv_op_size(op) >= KV_OP_HUGE_SIZE && is_too_much_work(scratch))
        return command_too_much_work;
    *request = (struct request){ .type = type, .op = *op };
    return NULL;
}

static bool is_valid(const struct command_scratch *scratch)
{
    if (scratch->op.arguments_size < KV_BREATH_BYTES)
        return kv_op_is_valid(&scratch->op);
    const struct kv_breath breath = breath_of(scratch->steps);
    return kv_op_check(&scratch->op, &breath);
}

const char *op_make(struct command_scratch *scratch, struct request *request)
{
    const char *error = op_make_script(scratch, REQUEST_OP, request);

    if (error == NULL && kv_record_type_of(&scratch->op) == KV_RECORD_OP && !is_valid(scratch))
        return "ERR not offered with these arguments"; /* it would stop every node */
    return error;
}

/* -- Errors ----------------------------------------------------------------------------- */

const char *command_error(const struct command *command, struct command_scratch *scratch,
                          const char *text)
{
    snprintf(scratch->error, sizeof scratch->error, "%s '%s' command", text, command->name);
    return scratch->error;
}
