#include "server/node/requests/numsub.h"

#include <stdlib.h>

#include "server/base/endian.h"
#include "server/node/state.h"

static uint32_t *make_numbers(uint32_t count)
{
    uint32_t *numbers = calloc(count, sizeof *numbers);

    if (numbers == NULL)
        abort();
    return numbers;
}

/* Whether an answer to the last question may still come. */
static bool is_awaited(const struct node *node)
{
    for (int i = 0; i < NODE_KNOWN_MAX && node->known[i].is_used; i++)
        if (node->known[i].is_linked && node->known[i].asked_audience == node->audience.number)
            return node->now_ns - node_calm_since_ns(node, node->audience.asked_ns) <
                   AUDIENCE_MS_MAX * NODE_NS_PER_MS;
    return false;
}

static void ask(struct node *node, const struct subscriber_counts *asked)
{
    struct node_audience *audience = &node->audience;

    node_audience_release(audience);
    *audience = (struct node_audience){
        .number = audience->number + 1,
        .request = asked->request,
        .asked_ns = node->now_ns,
        .count = asked->count,
        .subscribers = make_numbers(asked->count),
    };
    const struct peer_audience question = {
        .number = audience->number,
        .is_sharded = asked->is_sharded,
        .count = asked->count,
        .size = asked->size,
        .bytes = asked->channels,
    };
    for (int i = 0; i < NODE_KNOWN_MAX && node->known[i].is_used; i++) {
        struct node_known *known = &node->known[i];
        if (!known->is_linked)
            continue;
        known->asked_audience = question.number;
        peers_send_audience(node->peers, known->id, &question);
    }
}

bool node_add_audience(void *context, struct subscriber_counts *asked)
{
    struct node *node = context;
    struct node_audience *audience = &node->audience;
    bool is_ours = audience->request == asked->request;

    if (!is_ours && is_awaited(node)) /* answers that nobody has taken hold up nobody */
        return false;
    if (!is_ours)
        ask(node, asked);
    if (is_awaited(node))
        return false;
    for (uint32_t i = 0; i < asked->count; i++)
        asked->subscribers[i] += audience->subscribers[i];
    audience->request = 0;
    clients_offer_held(node->clients);
    return true;
}

static void answer(struct node *node, uint32_t to, const struct peer_audience *question)
{
    struct subscriber_counts audience = {
        .is_sharded = question->is_sharded,
        .count = question->count,
        .size = question->size,
        .channels = question->bytes,
        .subscribers = make_numbers(question->count),
    };
    struct peer_audience reply = *question;
    uint8_t *bytes = (uint8_t *)make_numbers(question->count);

    clients_add_subscriber_counts(node->clients, &audience);
    for (uint32_t i = 0; i < audience.count; i++)
        store_u32(bytes + sizeof(uint32_t) * i, audience.subscribers[i]);
    reply.is_answer = true;
    reply.size = (uint32_t)sizeof(uint32_t) * question->count;
    reply.bytes = bytes;
    peers_send_audience(node->peers, to, &reply);
    free(audience.subscribers);
    free(bytes);
}

void node_on_audience(void *context, uint32_t from, const struct peer_audience *message)
{
    struct node *node = context;
    struct node_audience *audience = &node->audience;
    struct node_known *known = node_known(node, from);

    if (!message->is_answer) {
        answer(node, from, message);
        return;
    }
    if (message->number != known->asked_audience || message->number != audience->number ||
        message->count != audience->count)
        return; /* it comes too late */
    known->asked_audience = 0;
    for (uint32_t i = 0; i < message->count; i++)
        audience->subscribers[i] += load_u32(message->bytes + sizeof(uint32_t) * i);
    clients_offer_held(node->clients);
}

void node_audience_release(struct node_audience *audience)
{
    free(audience->subscribers);
    audience->subscribers = NULL;
}
