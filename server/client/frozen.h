/* The collection that a connection has frozen with RAFTKV.FREEZE (kv/overlay/frozen.h). Its later reads of that
 * key are served from it, until it freezes another one, is reset or ends. */
#pragma once

#include <stdbool.h>

#include "kv/overlay/frozen.h"

struct client;
struct clients;

/* The limit for all connections of a node: each may keep a whole deleted collection in memory. */
#define CLIENTS_FROZEN_MAX 8

const struct kv_frozen *client_frozen(const struct client *client); /* NULL: none */
/* kv_freeze() for a client that has none. False: the node has too many. */
bool client_freeze(struct client *client, const struct kv *kv, const struct kv_op *op,
                   uint64_t clock_ms);
void client_thaw(struct client *client); /* frees it, if there is one */
/* Call it before the store is freed or replaced. Closes the connections that have one. */
void clients_close_frozen(struct clients *clients, const char *why);
