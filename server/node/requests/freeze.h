/* RAFTKV.FREEZE, by which `raftkv export` reads a busy collection of any size as of one moment.
 *
 * It is a read at the client's node, which answers with the key's type and freezes the collection at
 * that point of the log (client/frozen.h). Reads of what is frozen are the rest of that answer, so they
 * ask no other node. */
#pragma once

#include "server/client/client.h"

struct node;

/* Replies to a request with `is_frozen`. The connection must have no pending request. */
enum client_verdict node_read_frozen(struct node *node, struct client *client,
                                     const struct request *request);
/* Call it before a read with `is_for_this_node` is answered. False: `listener`, which may be NULL, got
 * an error instead. */
bool node_freeze_if_asked(struct node *node, struct client *client, const struct kv_op *op,
                          uint64_t clock_ms, const struct kv_listener *listener);
