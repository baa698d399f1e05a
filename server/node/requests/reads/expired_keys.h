/* Reads of keys that have expired by the clock, but not yet in the store. A key expires when an
 * entry with a later clock is applied; the leader makes one in time (node_expire()). Until then
 * every node still has the key. So a read of the key waits for that entry, and later requests of
 * its connection wait too. If no entry commits, because the disks of a majority are full or hang,
 * the read is refused: otherwise it could return the old value for as long as that lasts.
 *
 * This applies to keys that a request names. Counts and scans show the content of the store. */
#pragma once

#include <stdbool.h>

#include "server/node/requests/pending_list.h"

struct node;

/* Whether any of the reads that are about to be answered may have to wait. If so, pass each of them
 * to node_serve_or_defer_read(). `ended`: the reads that already wait, for this leader's log (pending.h) or
 * this node's store (read_index.h). */
bool node_may_hit_expired_key(const struct node *node, const struct pending_list *expiring);
/* Answers or refuses the read `op` of `list`, or moves it to `ended` to wait. */
void node_serve_or_defer_read(struct node *node, struct pending_list *expiring,
                              const struct pending_list *list,
                              const struct pending_request *pending);
/* Call it when the store has the clock of a new entry. */
void node_retry_expired_reads(struct node *node);
/* Call it once a turn. Refuses reads for which no entry will come soon. */
void node_watch_expired_reads(struct node *node);
