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

/* Whether another node's reply to the last subscriber-count request may still arrive. */
static bool is_in_flight(const struct node *node)
{
    for (int i = 0; i < NODE_KNOWN_MAX && node->known[i].is_used; i++)
        if (node->known[i].is_linked && node->known[i].pending_numsub == node->numsub.number)
            return node->now_ns - node_calm_since_ns(node, node->numsub.asked_ns) <
                   NUMSUB_MS_MAX * NODE_NS_PER_MS;
    return false;
}

static void ask(struct node *node, const struct subscriber_counts *asked)
{
    struct node_numsub *numsub = &node->numsub;

    node_numsub_release(numsub);
    *numsub = (struct node_numsub){
        .number = numsub->number + 1,
        .request = asked->request,
        .asked_ns = node->now_ns,
        .count = asked->count,
        .subscribers = make_numbers(asked->count),
    };
    const struct peer_numsub request = {
        .number = numsub->number,
        .is_sharded = asked->is_sharded,
        .count = asked->count,
        .size = asked->size,
        .bytes = asked->channels,
    };
    for (int i = 0; i < NODE_KNOWN_MAX && node->known[i].is_used; i++) {
        struct node_known *known = &node->known[i];
        if (!known->is_linked)
            continue;
        known->pending_numsub = request.number;
        peers_send_numsub(node->peers, known->id, &request);
    }
}

bool node_count_subscribers(void *context, struct subscriber_counts *asked)
{
    struct node *node = context;
    struct node_numsub *numsub = &node->numsub;
    bool is_ours = numsub->request == asked->request;

    /* a finished count that its client has not fetched yet does not hold up other clients */
    if (!is_ours && is_in_flight(node))
        return false;
    if (!is_ours)
        ask(node, asked);
    if (is_in_flight(node))
        return false;
    for (uint32_t i = 0; i < asked->count; i++)
        asked->subscribers[i] += numsub->subscribers[i];
    numsub->request = 0;
    clients_offer_held(node->clients);
    return true;
}

static void send_counts(struct node *node, uint32_t to, const struct peer_numsub *request)
{
    struct subscriber_counts numsub = {
        .is_sharded = request->is_sharded,
        .count = request->count,
        .size = request->size,
        .channels = request->bytes,
        .subscribers = make_numbers(request->count),
    };
    struct peer_numsub reply = *request;
    uint8_t *bytes = (uint8_t *)make_numbers(request->count);

    clients_add_subscriber_counts(node->clients, &numsub);
    for (uint32_t i = 0; i < numsub.count; i++)
        store_u32(bytes + sizeof(uint32_t) * i, numsub.subscribers[i]);
    reply.is_reply = true;
    reply.size = (uint32_t)sizeof(uint32_t) * request->count;
    reply.bytes = bytes;
    peers_send_numsub(node->peers, to, &reply);
    free(numsub.subscribers);
    free(bytes);
}

void node_on_numsub(void *context, uint32_t from, const struct peer_numsub *message)
{
    struct node *node = context;
    struct node_numsub *numsub = &node->numsub;
    struct node_known *known = node_known(node, from);

    if (!message->is_reply) {
        send_counts(node, from, message);
        return;
    }
    if (message->number != known->pending_numsub || message->number != numsub->number ||
        message->count != numsub->count)
        return; /* a late reply to an earlier request */
    known->pending_numsub = 0;
    for (uint32_t i = 0; i < message->count; i++)
        numsub->subscribers[i] += load_u32(message->bytes + sizeof(uint32_t) * i);
    clients_offer_held(node->clients);
}

void node_numsub_release(struct node_numsub *numsub)
{
    free(numsub->subscribers);
    numsub->subscribers = NULL;
}
