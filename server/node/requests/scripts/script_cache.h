/* The script cache: sources by their SHA-1 hashes, for EVALSHA. A node caches the scripts that its
 * own clients send, and gets others from the other nodes when it needs them (exchange.h).
 *
 * A hash stays a hash: in the forward channel, and in the copy that a leader keeps in case it steps
 * down. Whichever node runs the script looks the source up then. No request holds on to a source:
 * if it is gone from all caches by then, the reply is NOSCRIPT, as if the request had come later.
 *
 * But a leader of release 0.2.0 needs sources. So below feature level 5, the client's node replaces
 * each hash by its source. */
#pragma once

#include "server/client/client.h"
#include "server/script/script.h"

struct node;

extern const char node_no_script[]; /* the error NOSCRIPT */

/* Handles SCRIPT LOAD, EXISTS and FLUSH. */
enum client_verdict node_take_scripts(struct node *node, struct client *client,
                                      const struct request *request);
/* Caches the scripts that a request names, as far as any node has them. Returns false if the request
 * must be held for that. `sender` has forwarded the request, and is waited for without a time limit;
 * RAFT_NODE_NONE: it is from this node's own client. */
bool node_cache_scripts(struct node *node, const struct client *client, const struct kv_op *op,
                        uint32_t sender);
/* Prepares a script request of this node's own client for the leader: below feature level 5, each
 * EVALSHA becomes an EVAL with the source. `resolved` is valid until the next call of this
 * function. Returns NULL or a Redis error. */
const char *node_resolve_scripts(struct node *node, const struct request *request,
                                 struct request *resolved);
/* Copies the cached scripts that a request names into another interpreter. */
void node_copy_scripts(struct node *node, const struct kv_op *op, struct scripts *to);
