/* Immediate replies to the request that a connection offers, and the limit on the size of a reply. */
#pragma once

#include "server/base/buffer.h"
#include "server/client/client.h"

struct node;

/* Replies now. Returns CLIENT_LATER instead if earlier requests of the connection are pending. */
enum client_verdict node_reply_in_order(struct client *client, const struct request *request,
                                        const struct reply *reply);
/* Refuses the request, and increments `counter`. Returns CLIENT_LATER instead if earlier
 * requests of the connection are pending. */
enum client_verdict node_refuse(struct client *client, const struct request *request,
                                enum reply_error error, const char *text, uint64_t *counter);
/* Replies to the current request with these encoded elements (server/script/stored_reply.h). The
 * connection must have no pending request. */
enum client_verdict node_reply_elements(struct client *client, const struct request *request,
                                        const struct buffer *elements);
/* Replies with a Redis error such as "ERR ...". Returns CLIENT_LATER instead if earlier requests
 * of the connection are pending. */
enum client_verdict node_reply_error(struct client *client, const struct request *request,
                                     const char *text);
/* The size limit of a reply: half of ClientMemoryBytes, up to 2 GiB; or OutputBytes if that is more, as far as such a reply fits into ClientMemoryBytes. */
uint64_t node_reply_max(const struct node *node);
/* The error BUSY, for a write during a long script. node_refuse_as_busy() replies to the current
 * request. node_tell_busy() passes the error to the listener of a pending request, which the caller
 * then completes. */
enum client_verdict node_refuse_as_busy(struct node *node, struct client *client,
                                        const struct request *request);
void node_tell_busy(struct node *node, struct client *client);
