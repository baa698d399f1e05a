/* Clients that wait for entries of streams (XREAD BLOCK).
 *
 * A read changes nothing, so the leader need not know of it. Such a client first reads as all others
 * do, which shows it all that was acknowledged before. If there is nothing, this node keeps the ids
 * after which it wants to read on, and reads again when it has applied a change of one of the keys.
 * From then on it is a wait like others (blocked_clients.h): its time, its end and its limits are there. */
#pragma once

#include "kv/op/op.h"
#include "server/client/client.h"
#include "server/node/requests/blocking/blocked_keys.h"
#include "server/node/requests/pending_list.h"

struct node;
struct blocked_client;

/* So many clients are read for in a turn, and as many bytes told. */
#define READERS_WOKEN_MAX 256u
#define READERS_BYTES_MAX (1u << 20)

/* Makes the ordinary read with which an XREAD BLOCK begins. */
struct request node_first_xread(const struct node *node, const struct request *request);
/* The same for the call that node_take_reader() has made. Returns false if the client waits from now
 * on, and is not to be completed. */
bool node_xread_or_block(struct node *node, const struct pending_request *pending,
                         const struct kv_op *op, uint64_t clock_ms);
static inline bool node_may_block(const struct kv_op *op)
{
    return op->opcode == KV_OP_XREAD && (op->options & KV_OR_IDS) != 0;
}
void node_wake_readers(struct node *node, struct blocked_key *key);
void node_drop_readers(struct node *node, struct blocked_client *blocked);
/* Call it once a turn, when the turn's entries are applied. */
void node_readers_turn(struct node *node);
