#include "server/node/requests/reply.h"

#include "server/client/script_op.h"
#include "server/node/state.h"
#include "server/script/stored_reply.h"

/* Replies must leave in request order, so the caller retries after the earlier ones. */
enum client_verdict node_reply_in_order(struct client *client, const struct request *request,
                                        const struct reply *reply)
{
    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    client_reply(client, request, reply);
    return CLIENT_REPLIED;
}

enum client_verdict node_refuse(struct client *client, const struct request *request,
                                enum reply_error error, const char *text, uint64_t *counter)
{
    struct reply reply = { .type = REPLY_ERROR, .error = error, .text = text };
    enum client_verdict verdict = node_reply_in_order(client, request, &reply);

    if (verdict == CLIENT_REPLIED)
        (*counter)++;
    if (verdict == CLIENT_REPLIED && (error == REPLY_NO_SPACE || error == REPLY_REFUSED) &&
        (request->type == REQUEST_OP || request->type == REQUEST_SCRIPT ||
         request->type == REQUEST_WAIT))
        client_note_limit(client, &request->op, text);
    return verdict;
}

enum client_verdict node_reply_elements(struct client *client, const struct request *request,
                                        const struct buffer *elements)
{
    struct kv_listener listener = client_listener(client);

    if (!request->noreply)
        stored_reply_send(buffer_front(elements), elements->size, &listener);
    client_reply(client, request, NULL);
    return CLIENT_REPLIED;
}

enum client_verdict node_reply_error(struct client *client, const struct request *request,
                                     const char *text)
{
    struct buffer elements = { 0 };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    stored_reply_put_error(&elements, text);
    enum client_verdict verdict = node_reply_elements(client, request, &elements);
    buffer_release(&elements);
    return verdict;
}

enum client_verdict node_refuse_as_busy(struct node *node, struct client *client,
                                        const struct request *request)
{
    const enum client_verdict verdict = node_reply_error(client, request, SCRIPT_BUSY);

    node->counters.busy += verdict == CLIENT_REPLIED;
    return verdict;
}

void node_tell_busy(struct node *node, struct client *client)
{
    const struct kv_listener listener = client_listener(client);

    listener.on_reply(listener.context, &(struct kv_reply){ .type = KV_REPLY_ERROR_TEXT,
                                                            .bytes = (const uint8_t *)SCRIPT_BUSY,
                                                            .size = sizeof SCRIPT_BUSY - 1 });
    node->counters.busy++;
}

#define REPLY_BYTES_MAX (UINT64_C(2) << 30) /* the size of a reply must fit 32 bits */

uint64_t node_reply_max(const struct node *node)
{
    const struct config_limits *limits = &node->config->limits;
    const uint64_t half = limits->client_memory_bytes / 2;
    const uint64_t fitting = clients_reply_fitting(limits->client_memory_bytes);
    const uint64_t most = half < REPLY_BYTES_MAX ? half : REPLY_BYTES_MAX;
    const uint64_t least = limits->output_bytes < fitting ? limits->output_bytes : fitting;

    return most > least ? most : least;
}
