/* Follower reads: a node that is not the leader serves reads from its own store, so each added
 * node adds read capacity.
 *
 * Many reads share one ReadIndex request to the leader: which entry must the store have applied
 * to show all writes acknowledged so far? The leader replies once a majority has confirmed its
 * leadership. In a cluster of three, the request itself is that confirmation. The follower
 * serves the reads when its store has applied the entry.
 *
 * A lone read sends its ReadIndex request at once. Reads that arrive while a request is in
 * flight wait for its reply, and then share the next request. They wait at most
 * READS_IN_FLIGHT_NS, since slow links do better with several requests at a time. */
#pragma once

#include <stdint.h>

#include "server/client/client.h"
#include "server/node/requests/pending_list.h"

struct node;

/* The most ReadIndex requests that have no reply, or whose reads wait for the store. */
#define NODE_READS_MAX 64
#define READS_IN_FLIGHT_NS 1000000u

/* One ReadIndex request to the leader, and the reads that share it. */
struct node_read_index {
    struct pending_list requests;
    uint64_t needed;     /* the log index in the leader's reply */
    uint64_t replied_ns; /* when the leader's reply came */
    bool is_refused;     /* the leader gave no index, so the reads are refused */
    bool has_probe;      /* node_probe_read() has joined this request */
};

/* The results of node_probe_read(). */
struct read_probes {
    uint64_t count;       /* how many ReadIndex requests with a probe have finished */
    uint64_t finished_ns; /* when the last probe finished; 0: never */
    bool has_succeeded;   /* the last probe showed that a read would be served */
    char why[256];        /* why the last probe failed */
};

struct node_reads {
    /* A ring of ReadIndex requests by number. Below `first`, the reads are served; below
     * `replied`, the leader has replied; below `last`, the request is sent. */
    struct node_read_index read_indexes[NODE_READS_MAX];
    uint64_t first, replied, last;
    uint64_t asked_ns;            /* when the last ReadIndex request was sent */
    uint64_t count;               /* the number of reads in the whole ring */
    struct pending_list expiring; /* reads that wait for a key to expire (expired_keys.h) */
    char why[256];                /* the reason for the last refused ReadIndex */
    struct read_probes probes;
};

/* Adds a read to the next ReadIndex request, to be served from the local store. */
enum client_verdict node_read_here(struct node *node, struct client *client,
                                   const struct request *request);
/* Joins the next ReadIndex request without a read, to learn whether a read would succeed. The
 * result goes to `probes`. Returns false if too many requests are pending. */
bool node_probe_read(struct node *node);
/* Gets the result of a ReadIndex request: the index, or 0 if it was refused. `read_index` is the
 * value of `last` when node_probe_read() joined it. Returns false if the leader has not replied
 * yet. Call it in each turn, since the ring is reused. */
bool node_find_read_index(const struct node *node, uint64_t read_index, uint64_t *index);
/* Sends the next ReadIndex request if it has reads and is due. Call it once a turn. */
void node_request_read_index(struct node *node);
/* when the next ReadIndex request is due; 0: no read needs one */
uint64_t node_reads_deadline_ns(const struct node *node);
/* Handles the reply to the oldest ReadIndex request. `clock_ms` is the leader's log clock. */
void node_on_read_index(struct node *node, uint64_t index, uint64_t clock_ms);
/* Sends the oldest ReadIndex request again, because it was lost with its leader. */
void node_on_read_index_lost(struct node *node);
/* Handles the failure of the oldest ReadIndex request. Its reads are refused in their turn. */
void node_on_read_index_refused(struct node *node, const char *why);
/* How long a follower read waits for the local store to catch up. */
uint64_t node_reads_patience_ns(const struct node *node);
/* Whether this node has lagged for so long that reads should be forwarded to the leader. */
bool node_reads_are_late(const struct node *node);
/* Serves the follower reads whose ReadIndex the store has applied. */
void node_serve_follower_reads(struct node *node);
void node_reads_release(struct node *node);
