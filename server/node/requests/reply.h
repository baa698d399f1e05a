/* Immediate replies to the request that a connection offers, and the limit on the size of a reply. */
#pragma once

#include "server/base/buffer.h"
#include "server/client/client.h"

struct node;

/* Replies now. Returns CLIENT_LATER instead if earlier requests of the connection are pending. */
enum client_verdict node_reply_in_order(struct client *client, const struct request *request,
                                        const struct reply *reply);
/* Refuses the request: now, or after the requests before it. `counter` counts refusals. */
enum client_verdict node_refuse(struct client *client, const struct request *request,
                                enum reply_error error, const char *text, uint64_t *counter);
/* Answers the current request with these pieces. Nothing else may be pending. */
enum client_verdict node_reply_elements(struct client *client, const struct request *request,
                                        const struct buffer *elements);
/* Answers with an error in Redis's words: now, or after the requests before it. */
enum client_verdict node_reply_error(struct client *client, const struct request *request,
                                     const char *text);
/* The longest answer: half of ClientMemoryBytes, up to 2 GiB; at least OutputBytes. */
uint64_t node_reply_max(const struct node *node);
