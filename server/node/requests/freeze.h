/* RAFTKV.FREEZE, with which `raftkv export` reads a busy collection of any size as of one
 * moment.
 *
 * The command is a read at the client's node. It replies with the key's type, and freezes a copy
 * of the collection at that point of the log (client/frozen.h). Later reads of the frozen copy
 * count as the rest of that reply, so they need no ReadIndex. */
#pragma once

#include "server/client/client.h"

struct node;

/* Replies to a request with `is_frozen`. The connection must have no pending request. */
enum client_verdict node_read_frozen(struct node *node, struct client *client,
                                     const struct request *request);
/* Freezes the key if `op` is a RAFTKV.FREEZE. Call it before a read with `is_for_this_node` is
 * served. Returns false if `listener`, which may be NULL, got an error instead. */
bool node_freeze_if_asked(struct node *node, struct client *client, const struct kv_op *op,
                          uint64_t clock_ms, const struct kv_listener *listener);
