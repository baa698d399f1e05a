/* Messages in the ledger. Clients number them, so each is published once. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "tests/sim/rules/oracle_state.h"

#define CHANGES_BYTES (64u << 20) /* all of a run */

static struct message *get(struct oracle *oracle, uint64_t number)
{
    while (oracle->message_count <= number) {
        oracle->messages = oracle_grow(oracle->messages, oracle->message_count,
                                       &oracle->message_capacity, sizeof *oracle->messages);
        oracle->messages[oracle->message_count++] = (struct message){ 0 };
    }
    return &oracle->messages[number];
}

static void on_message(void *context, const struct kv_message *told)
{
    struct oracle *oracle = context;
    char text[24];

    snprintf(text, sizeof text, "%.*s", (int)told->text.size, (const char *)told->text.bytes);
    uint64_t number = strtoull(text, NULL, 10);
    struct message *message = get(oracle, number);
    if (message->place != 0 || message->was_refused)
        trace_fail(oracle->options.trace, "S17", "message %" PRIu64 " commits, and %s", number,
                   message->place != 0 ? "has done so before" : "was refused");
    message->place = ++oracle->message_last;
    message->moment = oracle_users_now(oracle);
}

void messages_begin(struct oracle *oracle)
{
    oracle->observer = (struct kv_observer){ .on_message = on_message,
                                             .context = oracle,
                                             .changes_max = CHANGES_BYTES };
    kv_observe(oracle->reference, &oracle->observer);
}

bool messages_are_all(const struct kv_op *call)
{
    struct kv_argument argument;
    struct kv_op inner;
    size_t offset = 0;

    if (call->opcode != KV_OP_MULTI || call->count == 0)
        return call->opcode == KV_OP_PUBLISH;
    while (kv_op_next(call, &offset, &argument))
        if (!kv_op_decode(argument.bytes, argument.size, &inner) ||
            (inner.opcode != KV_OP_PUBLISH && inner.opcode != KV_OP_LITERAL))
            return false;
    return true;
}

uint64_t oracle_message_answered(struct oracle *oracle, uint64_t number, enum exec_end end)
{
    struct message *message = get(oracle, number);

    if (end == EXEC_DONE && message->place == 0)
        trace_fail(oracle->options.trace, "S15",
                   "message %" PRIu64 " is acknowledged, and not committed", number);
    if (end == EXEC_REFUSED && message->place != 0)
        trace_fail(oracle->options.trace, "S17", "message %" PRIu64 " was refused, and commits",
                   number);
    message->was_refused = end == EXEC_REFUSED;
    return message->place;
}

uint64_t oracle_message_place(const struct oracle *oracle, uint64_t number)
{
    return number < oracle->message_count ? oracle->messages[number].place : 0;
}

uint64_t oracle_message_moment(const struct oracle *oracle, uint64_t number)
{
    return oracle->messages[number].moment;
}

uint64_t oracle_message_count(const struct oracle *oracle)
{
    return oracle->message_last;
}
