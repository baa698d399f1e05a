/* The *tail* of the leader's log: the entries that it has proposed and not yet applied. A script must
 * see them. To wait until they are applied would stop the log for each flush and round trip. So a
 * turn with scripts replays a short tail on its fresh overlay, and the scripts run on top of that.
 *
 *     store   | entry 7   entry 8 | scripts of this turn -> entry 9
 *     applied | replayed          |
 *
 * No overlay outlives its turn, so the store never changes under one. A script's writes follow the
 * tail in the same term, so they commit only if the tail does. A script that only reads has seen
 * writes that may yet be lost: its reply waits until the tail is applied (eval.h).
 *
 * Each such turn pays for the replay again. So scripts wait for an applied log, and nothing new is
 * proposed meanwhile, if the tail
 *
 *   - is longer than the limits below, or has an entry of an earlier term;
 *   - changes more than keys: users, held pops, members, the feature level or Unix time;
 *   - does not commit, or keeps a write waiting that needs an applied log (admission.c);
 *   - would give a script a wrong result: OOM, since the costs of writes in flight are only upper
 *     bounds; or a change feed that lacks the tail. That script is discarded, and runs again. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct node;

#define TAIL_ENTRIES_MAX 3
/* The most bytes, and the most work (kv/op/work.h), of unapplied entries that are replayed for
 * scripts. Either takes about a millisecond. */
#define TAIL_BYTES_MAX (32u << 10)
#define TAIL_WORK_MAX (1u << 20)

/* Whether the unapplied end of the log is short enough to be replayed, so that scripts can run on
 * top of it. The entries themselves are not read. */
bool node_tail_is_short(const struct node *node);
/* Begins the turn's overlay, and replays the unapplied log entries on it; they must be few
 * (node_tail_is_short()) or none. `clock_ms` is the log clock of the scripts' entry. Returns false,
 * without an overlay, if scripts must wait until the log is applied. */
bool node_begin_overlay_on_tail(struct node *node, uint64_t clock_ms);
