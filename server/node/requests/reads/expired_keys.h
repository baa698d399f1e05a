/* Reads of keys that have expired by the clock, but not yet in the store. A key expires when an
 * entry with a later log clock is applied, and the leader appends such an entry in time
 * (node_expire()). Until then every node still has the key. So a read of the key is deferred
 * until that entry, and later requests of its connection wait too. If no entry commits, because
 * the disks of a majority are full or hang, the read is refused: otherwise it could return the
 * old value for as long as that lasts.
 *
 * This applies only to keys that a request names. Counts and scans show what the store holds. */
#pragma once

#include <stdbool.h>

#include "server/node/requests/pending_list.h"

struct node;

/* Whether a read that is about to be served may have to be deferred. If so, pass each read to
 * node_serve_or_defer_read(). `expiring` lists the reads that are already deferred: the leader's
 * (pending.h) or the follower's (read_index.h). */
bool node_may_hit_expired_key(const struct node *node, const struct pending_list *expiring);
/* Serves or refuses a read of `list`, or defers it by moving it to `expiring`. */
void node_serve_or_defer_read(struct node *node, struct pending_list *expiring,
                              const struct pending_list *list,
                              const struct pending_request *pending);
/* Retries the deferred reads. Call it when the store has taken the clock of a new entry. */
void node_retry_expired_reads(struct node *node);
/* Refuses deferred reads whose keys no entry will expire soon. Call it once a turn. */
void node_watch_expired_reads(struct node *node);
