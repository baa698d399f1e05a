/* Clients that are blocked in XREAD BLOCK.
 *
 * XREAD changes nothing, so it is not registered with the leader. The client first does an
 * ordinary linearizable read, which sees all acknowledged writes. If that finds nothing, this
 * node keeps the last id of each stream, and reads again whenever it has applied a change to one
 * of the streams. Timeouts, unblocking and limits are those of all blocked clients
 * (blocked_clients.h). */
#pragma once

#include "kv/kv.h"
#include "kv/types/stream.h"
#include "server/client/client.h"
#include "server/node/requests/blocking/blocked_keys.h"
#include "server/node/requests/pending_list.h"

struct node;
struct blocked_client;

/* The most blocked XREADs that one turn repeats, and the most reply bytes that they produce in
 * it. */
#define READERS_WOKEN_MAX 256u
#define READERS_BYTES_MAX (1u << 20)

/* Makes the non-blocking XREAD that is tried before a client of XREAD BLOCK is blocked. */
struct request node_first_xread(const struct node *node, const struct request *request);
/* Serves the read that node_first_xread() has made. Returns false if the read found nothing: the
 * client is now blocked, and its request must not be completed. */
bool node_xread_or_block(struct node *node, const struct pending_request *pending,
                         const struct kv_op *op, uint64_t clock_ms);
static inline bool node_may_block(const struct kv_op *op)
{
    return xread_may_block(op);
}
void node_wake_readers(struct node *node, struct blocked_key *key);
void node_drop_readers(struct node *node, struct blocked_client *blocked);
/* Repeats the reads of woken XREAD clients. Call it once a turn, after the turn's entries are
 * applied. */
void node_readers_turn(struct node *node);
