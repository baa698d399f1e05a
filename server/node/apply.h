/* Applies committed entries to the store, a bounded amount in each turn, and moves the log clock
 * when no write does. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct node;

/* While there are keys that expire, the log records the time at least this often. If a leader dies
 * and no other node knows its clock, because it was alone or all died at once, keys may live longer
 * by this time. It costs an idle node a flush. */
#define NODE_CLOCK_MS 5000u

/* The most commands in one entry. An entry is applied as a whole, since no client may see half of
 * it: so many new keys take 1 ms, and 4,096 took 5. Larger entries could be applied over several
 * turns, but then reads, scripts, snapshots and digests would have to wait for the end of each, and
 * nothing is gained. With 256 connections at depth 16, three nodes need as much processor time for
 * a command as with 4,096, and a tenth more with 512, since each entry has its own flushes. */
#define NODE_ENTRY_COMMANDS_MAX 1024
/* The most commands and bytes that one turn applies, so that heartbeats leave in between. An entry
 * counts as one more command. An entry that would exceed the commands waits for the next turn,
 * unless it is the first; one that reaches the limit of bytes is still applied. */
#define NODE_APPLY_COMMANDS_MAX (NODE_ENTRY_COMMANDS_MAX + 1)
#define NODE_APPLY_BYTES_MAX (4u << 20)
/* So many changes of large collections take several times as long, and on a busy machine all do. So
 * no entry is begun that would end after this time if it took as long as the one before. */
#define NODE_APPLY_NS_MAX (1 * NODE_NS_PER_MS)
/* But before a node serves, a turn applies at least so many bytes: each turn has its own system calls,
 * and where these are slow, a start would take a thousand times as long. */
#define NODE_APPLY_BYTES_MIN (256u << 10)

/* After so many commands, or half of the time, client requests wait for the next turn: reading as
 * many again would take as long. */
#define NODE_APPLY_MANY_COMMANDS (NODE_ENTRY_COMMANDS_MAX / 2)

/* Applies a bounded amount of committed entries, and queues the replies. Returns whether it was
 * much. */
bool node_apply(struct node *node);
/* Tells the store the feature level and this node's limits, if there is a store. */
void node_limit_store(struct node *node);
/* Moves the log clock if no write does, and a key has expired, expired keys are still stored, or
 * the log lags behind the clock. */
void node_expire(struct node *node);
/* If we lead: appends an entry that changes no key. */
void node_move_clock(struct node *node);
/* When the node stops: records the time in the log, if there are keys that expire. */
void node_keep_time(struct node *node);
uint64_t node_expiry_deadline_ns(const struct node *node);
