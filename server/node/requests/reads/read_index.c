#include "server/node/requests/reads/read_index.h"

#include <stdio.h>

#include "server/node/state.h"

/* Follower reads wait this many election timeouts for the local store to catch up. */
#define READS_ELECTIONS 6

static struct node_read_index *at(struct node_reads *reads, uint64_t number)
{
    return &reads->read_indexes[number % NODE_READS_MAX];
}

static bool has_room(const struct node_reads *reads)
{
    return reads->last - reads->first < NODE_READS_MAX - 1;
}

bool node_probe_read(struct node *node)
{
    struct node_reads *reads = &node->reads;

    if (has_room(reads))
        at(reads, reads->last)->has_probe = true;
    return has_room(reads);
}

bool node_find_read_index(const struct node *node, uint64_t read_index, uint64_t *index)
{
    const struct node_reads *reads = &node->reads;

    if (reads->replied <= read_index)
        return false;
    *index = reads->read_indexes[read_index % NODE_READS_MAX].needed;
    return true;
}

enum client_verdict node_read_here(struct node *node, struct client *client,
                                   const struct request *request)
{
    struct node_reads *reads = &node->reads;

    if (!has_room(reads))
        return CLIENT_HELD;
    node_push_read(node, &at(reads, reads->last)->requests, client, request);
    reads->count++;
    return CLIENT_PENDING;
}

static bool has_new_reads(const struct node_reads *reads)
{
    const struct node_read_index *next = &reads->read_indexes[reads->last % NODE_READS_MAX];

    return next->requests.count > 0 || next->has_probe;
}

static uint64_t not_before_ns(const struct node_reads *reads)
{
    return reads->replied == reads->last ? 0 : reads->asked_ns + READS_IN_FLIGHT_NS;
}

uint64_t node_reads_deadline_ns(const struct node *node)
{
    uint64_t ask_ns = not_before_ns(&node->reads);

    if (!has_new_reads(&node->reads))
        return 0;
    return ask_ns == 0 ? NODE_AT_ONCE : ask_ns;
}

void node_request_read_index(struct node *node)
{
    struct node_reads *reads = &node->reads;

    if (!has_new_reads(reads) || node->now_ns < not_before_ns(reads))
        return;
    reads->asked_ns = node->now_ns;
    reads->last++;
    node_forward_read_index(node);
}

uint64_t node_reads_patience_ns(const struct node *node)
{
    return (uint64_t)READS_ELECTIONS * node->raft.election_ms_max * NODE_NS_PER_MS;
}

static bool has_waited_long(const struct node *node, const struct node_read_index *read_index)
{
    return node->now_ns - node_calm_since_ns(node, read_index->replied_ns) >=
           node_reads_patience_ns(node);
}

bool node_reads_are_late(const struct node *node)
{
    const struct node_reads *reads = &node->reads;
    const struct node_read_index *oldest = &reads->read_indexes[reads->first % NODE_READS_MAX];

    return reads->first != reads->replied && oldest->needed > node->applied_index &&
           node->now_ns - oldest->replied_ns >= node->raft.election_ms_min * NODE_NS_PER_MS;
}

static void finish_probe(struct node *node, const char *why)
{
    struct read_probes *probes = &node->reads.probes;

    probes->count++;
    probes->finished_ns = node->now_ns;
    probes->has_succeeded = why == NULL;
    snprintf(probes->why, sizeof probes->why, "%s", why == NULL ? "" : why);
}

/* Reads are served in the order of their ReadIndex requests, even if some are refused, since one
 * connection may have reads in several requests. */
void node_serve_follower_reads(struct node *node)
{
    struct node_reads *reads = &node->reads;

    while (reads->first != reads->replied) {
        struct node_read_index *read_index = at(reads, reads->first);
        if (!read_index->is_refused && read_index->needed > node->applied_index &&
            !has_waited_long(node, read_index))
            return;
        if (!read_index->is_refused && read_index->needed > node->applied_index) {
            read_index->is_refused = true;
            snprintf(reads->why, sizeof reads->why,
                     "this node has not heard of the newest writes for long: ask another one");
        }
        reads->first++;
        reads->count -= read_index->requests.count;
        if (read_index->has_probe)
            finish_probe(node, read_index->is_refused ? reads->why : NULL);
        read_index->has_probe = false;
        if (read_index->is_refused)
            node_refuse_reads(node, &read_index->requests, reads->why);
        else
            node_serve_reads(node, &read_index->requests, &reads->expiring);
    }
}

static void finish_oldest(struct node *node, uint64_t index, bool is_refused)
{
    struct node_reads *reads = &node->reads;
    struct node_read_index *read_index = at(reads, reads->replied++);

    read_index->needed = index;
    read_index->replied_ns = node->now_ns;
    read_index->is_refused = is_refused;
    node_serve_follower_reads(node);
}

void node_on_read_index(struct node *node, uint64_t index, uint64_t clock_ms)
{
    if (node->raft.role != RAFT_LEADER && clock_ms > log_clock_ms(&node->clock, node->now_ns))
        log_clock_set(&node->clock, clock_ms, node->now_ns);
    finish_oldest(node, index, false);
}

void node_on_read_index_lost(struct node *node)
{
    node_forward_read_index(node);
}

void node_on_read_index_refused(struct node *node, const char *why)
{
    snprintf(node->reads.why, sizeof node->reads.why, "%s", why);
    finish_oldest(node, 0, true);
}

void node_reads_release(struct node *node)
{
    for (int i = 0; i < NODE_READS_MAX; i++)
        pending_list_release(&node->reads.read_indexes[i].requests);
    pending_list_release(&node->reads.expiring);
}
