/* The entry point for clients' requests: each is replied to, refused, forwarded or made pending. */
#pragma once

#include "server/client/client.h"

struct node;

/* Handles the next request of a connection: clients_owner.on_request. */
enum client_verdict node_on_request(void *context, struct client *client,
                                    const struct request *request);
/* The leader's "HOST PORT" for clients, or NULL if it is unknown. Borrowed until the next call. */
const char *node_leader_address(struct node *node);
