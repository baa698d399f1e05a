/* The start of a node, until it serves clients. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/client/client.h"
#include "server/config/config.h"

struct node;

/* The size of a full batch, or of an entry with a value of up to 1 MiB. No room is kept for the few
 * entries that are larger. */
size_t node_usual_entry(const struct config *config);
/* The limits for clients in the current configuration. */
struct clients_limits node_client_limits(struct node *node);
/* Tells the links what the configuration says of TLS. */
void node_set_peers_tls(struct node *node);
/* How many entries this node has not applied, although it knows that they have committed. */
uint64_t node_lag(const struct node *node);
/* Whether this node can answer requests, or redirect them to the leader. */
bool node_is_ready(const struct node *node);
/* Until the node is ready: logs the progress of a long start. */
void node_watch_start(struct node *node);
