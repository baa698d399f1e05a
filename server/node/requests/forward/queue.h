/* A forward queue: the requests that this node has forwarded to the leader, in order, until each
 * has its reply. The queue keeps their bytes, so that they can be sent again. It also keeps the
 * replies of the local store, if that applies a request before the leader's reply arrives
 * (in_doubt.h). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/raft.h"
#include "server/base/buffer.h"
#include "server/base/steps.h"
#include "server/client/client.h"

/* What the log has shown about a forwarded request. */
enum node_outcome {
    FORWARDED_OPEN,       /* the outcome is not known yet */
    FORWARDED_REPLIED,    /* the local store has produced the reply, which is in `kept` */
    FORWARDED_REFUSED,    /* the request never takes effect */
    FORWARDED_REPLY_LOST, /* the request has taken effect, but its reply is lost */
    /* the outcome is unknown: the request's entry may be within a snapshot that this node has
     * installed */
    FORWARDED_IN_SNAPSHOT,
};

/* A forwarded request that has no reply yet. */
struct node_forwarded {
    struct client *client; /* NULL: a ReadIndex request of this node */
    uint64_t asked_ns;
    /* the size of the encoded request; 0: its bytes were not kept, so it cannot be sent again
     * (step_down.h) */
    uint32_t size;
    uint32_t kept; /* the size of the request's reply in the queue's `kept` */
    /* term and index of the request's entry, if this node proposed it as the leader; otherwise
     * zero */
    struct raft_pos pos;
    uint32_t position; /* the index, from 0, of the request's record within the log entry `pos` */
    uint8_t kind;      /* the kind of command, for latency metrics: node_kind_of() */
    uint8_t outcome;
    /* for a script: how many leaders were lost while they may have been running it */
    uint8_t losses;
    /* The request may write. A forwarded script counts as a write, but SCRIPT KILL does not; a
     * script that this node ran before it stepped down counts only if it made a log record. */
    bool is_write;
    bool noreply;
};

struct forward_queue {
    /* The following fields describe the queue's forward channel to the leader: the open one, or
     * else the last one. */
    bool is_open;
    uint64_t number;
    uint32_t leader; /* the node at the other end of the channel */
    uint64_t term;   /* the term in which the channel was opened */
    /* the channel's identity, which the leader puts into the log records of its requests */
    uint64_t identity;
    uint64_t asked, replied; /* bytes sent and received in the channel */
    uint64_t base;           /* the number of the first request that was sent in this channel */
    uint64_t left_ns;        /* since when `leader` is no longer the leader; 0: it still is */
    uint64_t next_ns;        /* no new channel to the same leader opens before this time */
    /* The leader has announced that a long script refuses writes, and takes only the requests below
     * `busy_from`. The channel ends after their replies, and nothing more is sent in it
     * (receiver.h). */
    bool is_busy;
    uint64_t busy_from;

    /* The pending requests: a ring, indexed by request number. Those below `first` have their
     * replies, and are gone. */
    struct node_forwarded *items;
    uint64_t first, last;
    uint32_t capacity;
    struct buffer requests; /* the encoded requests, from `first` on */
    size_t sent;            /* how many bytes of `requests` were sent */
    struct buffer replies;
    /* how many bytes of `replies` are complete elements of a reply whose rest has not arrived */
    size_t partial_bytes;

    /* The following fields track what the log shows about the requests, even while the channel is
     * open. That decides their outcome if it closes (in_doubt.h). The bounds are request
     * numbers. */
    uint64_t seen;     /* the log has shown the outcome of the requests with lower numbers */
    size_t seen_bytes; /* how many bytes of `requests` belong to the requests below `seen` */
    /* requests with lower numbers are in doubt: the leader may have taken them before the channel
     * closed */
    uint64_t in_doubt;
    /* requests with lower numbers may have taken effect within a snapshot that this node has
     * installed */
    uint64_t in_snapshot;
    struct buffer kept;
    size_t kept_before; /* the size of `kept` before the reply that is being added */
    /* when the requests became in doubt, and how long they may wait for their outcome */
    uint64_t in_doubt_ns, doubt_ms;
    /* this node has asked the leader for its last log index, which becomes `until` */
    bool is_asked;
    /* no request of the closed channel is logged after this index; 0: not known */
    uint64_t until;
};

bool forward_queue_is_empty(const struct forward_queue *queue);
/* Returns the request of this number, which is at least `first` and below `last`. */
struct node_forwarded *forward_queue_at(const struct forward_queue *queue, uint64_t number);
/* Adds a request whose bytes are at the end of `requests`. */
void forward_queue_push(struct forward_queue *queue, const struct node_forwarded *forwarded);
/* Removes the first request, with its bytes and its kept reply. */
struct node_forwarded forward_queue_pop(struct forward_queue *queue);
/* Moves the first request to the end of the queue, as if it had just arrived. */
void forward_queue_defer(struct forward_queue *queue, struct steps *steps);
/* The number after the last request that was sent completely. */
uint64_t forward_queue_sent(const struct forward_queue *queue);
/* Calls `ends` for each request in order, and removes those for which it returns true: it has then
 * completed the request. The later requests get lower numbers, so no leader may ever take a removed
 * request, or one after it, under its old number. */
void forward_queue_remove_if(struct forward_queue *queue,
                             bool (*ends)(void *context, uint64_t number,
                                          const struct node_forwarded *forwarded),
                             void *context, struct steps *steps);
/* Removes the requests below `end` whose clients have disconnected. The queue's channel must be
 * closed. */
void forward_queue_drop_gone(struct forward_queue *queue, uint64_t end, struct steps *steps);
void forward_queue_release(struct forward_queue *queue);
