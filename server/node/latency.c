#include "server/node/latency.h"

#include <stddef.h>

#include "server/node/state.h"

#define SCRIPTS KV_OPCODE_INDEXES /* scripts, and transactions that contain scripts */

uint8_t node_kind_of(const struct request *request)
{
    if (request->type == REQUEST_OP)
        return kv_opcode_index(request->op.opcode);
    return request->type == REQUEST_SCRIPT ? SCRIPTS : 0;
}

const char *node_kind_name(int kind)
{
    return kind == SCRIPTS ? "eval" : kv_opcode_name((uint8_t)kind);
}

void node_time_request(struct node *node, uint8_t kind, uint64_t asked_ns)
{
    if (kind != 0)
        durations_add(&node->times.requests[kind], node->now_ns - asked_ns);
}

void node_sum_requests(const struct node *node, struct durations *writes, struct durations *reads)
{
    const int first_read = kv_opcode_index(KV_OP_GET);

    for (int kind = 0; kind < NODE_KIND_COUNT; kind++) {
        bool is_read = kind >= first_read && kind != SCRIPTS;
        durations_merge(is_read ? reads : writes, &node->times.requests[kind]);
    }
}

void node_time_commits(struct node *node)
{
    const struct node_pending *state = &node->pending;
    struct node_times *times = &node->times;

    if (times->committed < state->batch_first)
        times->committed = state->batch_first;
    for (; times->committed < state->batch_last; times->committed++) {
        const struct node_batch *batch = &state->batches[times->committed % NODE_BATCHES_MAX];
        if (batch->index > node->raft.commit_index)
            return;
        durations_add(&times->commit, node->now_ns - batch->proposed_ns);
    }
}
