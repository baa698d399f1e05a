#include "server/client/redis/commands/stream_id.h"

#include <string.h>

#include "kv/base/bytes.h"

#define ARGUMENT(i) (&input->arguments[i])

const char id_error[] = "ERR Invalid stream ID specified as stream command argument";

static bool read_number(const uint8_t *text, uint32_t size, uint64_t *number)
{
    uint64_t sum = 0;

    for (uint32_t i = 0; i < size; i++) {
        const uint64_t digit = (uint64_t)(text[i] - '0');
        if (digit > 9 || __builtin_mul_overflow(sum, 10, &sum) ||
            __builtin_add_overflow(sum, digit, &sum))
            return false;
    }
    *number = sum;
    return size > 0;
}

bool id_read(const struct kv_argument *argument, uint64_t seq, struct id *id)
{
    const uint8_t *text = argument->bytes;
    const uint8_t *dash = argument->size > 0 ? memchr(text, '-', argument->size) : NULL;
    const uint32_t size = dash != NULL ? (uint32_t)(dash - text) : argument->size;

    *id = (struct id){ 0, seq, dash != NULL };
    return read_number(text, size, &id->ms) &&
           (dash == NULL || read_number(dash + 1, argument->size - size - 1, &id->seq));
}

void id_add(struct command_scratch *scratch, const struct id *id)
{
    uint8_t bytes[16];

    bytes_store(bytes, 8, id->ms);
    bytes_store(bytes + 8, 8, id->seq);
    command_add_copy(scratch, &(struct kv_argument){ bytes, sizeof bytes });
}

void id_add_none(struct command_scratch *scratch)
{
    command_add_copy(scratch, &(struct kv_argument){ (const uint8_t *)"", 0 });
}

const char *ids_add(const struct command_input *input, struct command_scratch *scratch,
                    uint32_t from, uint32_t to)
{
    struct id id;

    for (uint32_t i = from; i < to; i++) {
        if (!id_read(ARGUMENT(i), 0, &id))
            return id_error;
        id_add(scratch, &id);
    }
    return NULL;
}

const char *id_add_bound(struct command_scratch *scratch, const struct kv_argument *argument,
                         bool is_end)
{
    const bool is_open = argument->size > 1 && argument->bytes[0] == '(';
    const struct kv_argument text = { argument->bytes + is_open, argument->size - is_open };
    const char sign = text.size == 1 && !is_open ? (char)text.bytes[0] : '\0';
    const uint64_t edge = is_end ? UINT64_MAX : 0;
    struct id id = { 0, 0, true };

    if (sign == '+')
        id = (struct id){ UINT64_MAX, UINT64_MAX, true };
    else if (sign != '-' && !id_read(&text, edge, &id))
        return id_error;
    if (is_open && is_end && id.ms == 0 && id.seq == 0)
        return "ERR invalid end ID for the interval";
    if (is_open && !is_end && id.ms == UINT64_MAX && id.seq == UINT64_MAX)
        return "ERR invalid start ID for the interval";
    if (is_open && is_end)
        id.ms -= id.seq-- == 0;
    else if (is_open)
        id.ms += ++id.seq == 0;
    id_add(scratch, &id);
    return NULL;
}

const char *command_read_block(const struct kv_argument *argument, int64_t *ms)
{
    if (!argument_number(argument, ms))
        return "ERR timeout is not an integer or out of range";
    return *ms < 0 ? "ERR timeout is negative" : NULL;
}
