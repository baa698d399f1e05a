/* Histograms of how long requests take, and their stages. They distinguish a slow disk from a slow
 * network or a busy loop. The storage measures flushes (storage_flush_times()), and the loop
 * measures turns.
 *
 * Only applying reads the clock for this, once a turn; all else uses the time of the turn. So a
 * request that is answered in the turn in which it came counts as 0. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/durations.h"
#include "server/client/request.h"

struct node;

/* Kinds of requests about keys, in any protocol: the place of an opcode (kv/op/op.h), or a script.
 * 0: another request, which is not timed. */
#define NODE_KIND_COUNT (KV_OPCODE_INDEXES + 1)

struct node_times {
    struct durations commit; /* as the leader: from the proposal of a batch to its commit */
    struct durations apply;  /* applying in one turn */
    struct durations requests[NODE_KIND_COUNT];
    uint64_t committed; /* batches before this number have been counted */
};

uint8_t node_kind_of(const struct request *request);
/* The name of the command in Redis's protocol; NULL: that kind is not timed. */
const char *node_kind_name(int kind);

/* Records the time of a request that arrived at `asked_ns` and is answered now. */
void node_time_request(struct node *node, uint8_t kind, uint64_t asked_ns);
/* Adds up the times of all writes and of all reads. */
void node_sum_requests(const struct node *node, struct durations *writes, struct durations *reads);
/* Call it when the commit index has moved: records how long the batches took. */
void node_time_commits(struct node *node);
