#include "server/node/requests/freeze.h"

#include "server/client/frozen.h"
#include "server/node/state.h"

enum client_verdict node_read_frozen(struct node *node, struct client *client,
                                     const struct request *request)
{
    const struct kv_listener listener = client_listener(client);

    node->counters.reads++;
    kv_ask(kv_frozen_store(client_frozen(client)), &request->op, 0,
           request->noreply ? NULL : &listener);
    client_reply(client, request, NULL);
    return CLIENT_REPLIED;
}

/* A TYPE op with `is_for_this_node` always comes from RAFTKV.FREEZE. */
bool node_freeze_if_asked(struct node *node, struct client *client, const struct kv_op *op,
                          uint64_t clock_ms, const struct kv_listener *listener)
{
    static const char text[] = "ERR 8 connections of this node have frozen a key: that is the most";
    static const struct kv_reply refusal = { .type = KV_REPLY_ERROR_TEXT,
                                             .bytes = (const uint8_t *)text,
                                             .size = sizeof text - 1 };
    _Static_assert(CLIENTS_FROZEN_MAX == 8, "as the text says");

    if (op->opcode != KV_OP_TYPE || client_is_gone(client) ||
        client_freeze(client, node->kv, op, clock_ms))
        return true;
    if (listener != NULL)
        listener->on_reply(listener->context, &refusal);
    return false;
}
