/* Follower reads: a node that does not lead answers reads from its own store. Many reads share one
 * question to the leader: which entry must the store have applied to show all writes acknowledged
 * so far? The leader answers when a majority has confirmed it. In a group of three, the question
 * itself is that confirmation. The node answers the reads when its store has applied the entry. So
 * each added node adds read capacity.
 *
 * A single read is asked for at once. Reads that arrive while a question is under way wait for its
 * answer, and then share the next question. They wait at most READS_IN_FLIGHT_NS, since on slow
 * links several questions at a time do better. */
#pragma once

#include <stdint.h>

#include "server/client/client.h"
#include "server/node/requests/pending_list.h"

struct node;

#define NODE_READS_MAX 64 /* questions without an answer, or whose reads wait for the store */
#define READS_IN_FLIGHT_NS 1000000u

/* A question to the leader, and its reads. */
struct node_read_index {
    struct pending_list requests;
    uint64_t needed;     /* the index in the answer */
    uint64_t replied_ns; /* when the answer came */
    bool is_refused;     /* the answer has no index: the reads are refused */
    bool has_probe;      /* node_probe_read() */
};

/* The results of node_probe_read(). */
struct read_probes {
    uint64_t count;       /* how many ReadIndex requests with a probe have finished */
    uint64_t finished_ns; /* when the last probe finished; 0: never */
    bool has_succeeded;   /* a read would have been served in place of the last probe */
    char why[256];        /* why the last probe failed */
};

struct node_reads {
    /* A ring of questions by number. Below `first`: the reads are answered; below `told`: the
     * leader has answered; below `last`: the question is sent. */
    struct node_read_index read_indexes[NODE_READS_MAX];
    uint64_t first, replied, last;
    uint64_t asked_ns;            /* when the last question was sent */
    uint64_t count;               /* operations in all questions */
    struct pending_list expiring; /* reads that wait for a key to expire (expired_keys.h) */
    char why[256];                /* the reason of the last refusal */
    struct read_probes probes;
};

/* Adds the read to the next question. */
enum client_verdict node_read_here(struct node *node, struct client *client,
                                   const struct request *request);
/* Asks the leader for an index as for a read, and passes the result to node_on_ready(). Returns
 * false if too many questions wait for an answer. */
bool node_probe_read(struct node *node);
/* Gets the leader's answer to a question: an index, or 0 if there is none. `question` is the value
 * of `last` when node_probe_read() joined it. Returns false if there is no answer yet. Call it in
 * each turn. */
bool node_find_read_index(const struct node *node, uint64_t read_index, uint64_t *index);
/* Call it once a turn. Sends the next question if it has reads and is due. */
void node_request_read_index(struct node *node);
uint64_t node_reads_deadline_ns(const struct node *node); /* 0: no read waits to be asked for */
/* Call it when the oldest question is answered. `clock_ms` is the leader's log clock. */
void node_on_read_index(struct node *node, uint64_t index, uint64_t clock_ms);
/* Call it when the oldest question was lost with its leader. It is asked again. */
void node_on_read_index_lost(struct node *node);
/* Call it when there is no answer to the oldest question. Its reads are refused when it is their
 * turn. */
void node_on_read_index_refused(struct node *node, const char *why);
/* How long a read waits for the store. */
uint64_t node_reads_patience_ns(const struct node *node);
/* Whether this node has lagged for so long that reads should go to the leader. */
bool node_reads_are_late(const struct node *node);
/* Answers the reads whose index the store has applied. */
void node_serve_follower_reads(struct node *node);
void node_reads_release(struct node *node);
