/* A lane: the requests that this node has forwarded to the leader, in their order, until they are
 * answered. It keeps their bytes, so that they can be sent again, and the answers of this node's own
 * store, if that has them first (in_doubt.h). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raft/raft.h"
#include "server/base/buffer.h"
#include "server/client/client.h"

/* What the log has told about a request. */
enum node_outcome {
    FORWARDED_OPEN,        /* nothing yet */
    FORWARDED_REPLIED,     /* this node's store has answered it: `kept` bytes */
    FORWARDED_REFUSED,     /* it never takes effect */
    FORWARDED_REPLY_LOST,  /* it has taken effect, and the answer is lost */
    FORWARDED_IN_SNAPSHOT, /* a snapshot may have covered its entry */
};

/* A forwarded request without an answer. */
struct node_forwarded {
    struct client *client; /* NULL: a question of this node */
    uint64_t asked_ns;
    uint32_t size;       /* of its encoded bytes; 0: they were not kept (step_down.h) */
    uint32_t kept;       /* size of its bytes in `kept` */
    struct raft_pos pos; /* step_down.h: of its entry; all zero: none */
    uint32_t position;   /* its command's place in that entry, from 0 */
    uint8_t kind;        /* node_kind_of() */
    uint8_t outcome;
    uint8_t losses; /* scripts: of leaders that were busy */
    bool is_write;  /* or a script, which may write */
    bool noreply;
};

struct forward_queue {
    /* The open stream, or the last one. */
    bool is_open;
    uint64_t number;
    uint32_t leader;         /* the node at the other end */
    uint64_t term;           /* in which it was opened */
    uint64_t identity;       /* of its requests in the log */
    uint64_t asked, replied; /* bytes sent and received in the stream */
    uint64_t base;           /* `first` when the stream was opened */
    uint64_t left_ns;        /* since when `leader` no longer leads; 0: it leads */
    uint64_t next_ns;        /* no new stream to the same leader before this time */

    struct node_forwarded *items; /* a ring by number; those below `first` are answered */
    uint64_t first, last;
    uint32_t capacity;
    struct buffer requests; /* the encoded waiting requests */
    size_t sent;            /* sent bytes of `requests` */
    struct buffer replies;
    size_t partial_bytes; /* bytes of `answers` that are pieces of an incomplete answer */

    /* in_doubt.h. Numbers of requests: */
    uint64_t seen;        /* below it, the log has told the outcome */
    size_t seen_bytes;    /* their bytes in `requests` */
    uint64_t in_doubt;    /* below it, the leader of a closed stream may have taken them */
    uint64_t in_snapshot; /* below it, a snapshot may have covered their entries */
    struct buffer kept;
    size_t kept_before;             /* its size before the answer that is being added */
    uint64_t in_doubt_ns, doubt_ms; /* since when they are doubted, and for how long at most */
    bool is_asked;                  /* the leader was asked for `until` */
    uint64_t until;                 /* it takes none of them after this entry; 0: not known */
};

bool forward_queue_is_empty(const struct forward_queue *queue);
/* The request of this number, from `first` up to `last`. */
struct node_forwarded *forward_queue_at(const struct forward_queue *queue, uint64_t number);
/* Adds a request whose bytes are at the end of `requests`. */
void forward_queue_push(struct forward_queue *queue, const struct node_forwarded *forwarded);
/* Removes the first request, with its bytes and its kept answer. */
struct node_forwarded forward_queue_pop(struct forward_queue *queue);
/* Moves the first request to the end, as if it had just come. */
void forward_queue_defer(struct forward_queue *queue);
/* The number after the last request that was sent completely. */
uint64_t forward_queue_sent(const struct forward_queue *queue);
/* Removes the requests below `end` whose clients have disconnected. No stream may be open. */
void forward_queue_drop_gone(struct forward_queue *queue, uint64_t end);
void forward_queue_release(struct forward_queue *queue);
