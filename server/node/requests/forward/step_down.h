/* The requests of this node's own clients that it had taken as the leader, when it is deposed.
 *
 * They are treated like forwarded requests whose leader was lost (in_doubt.h): the log tells which
 * have taken effect, and the others go to the next leader. They have no identity in the log, since
 * this node knows the entry of each write. A write that was not proposed never takes effect.
 *
 * So they move to lanes of their own, in the order in which they came: requests, and scripts, whose
 * commands are first in each entry. When their outcomes are known, those that were not carried out
 * move on to the lanes of forwarded requests.
 *
 * Clients of the text protocol that this node serves only as the leader have a lane too. They are told
 * what has taken effect, and refused what never will. This node may be cut off, and they look for the
 * next leader by themselves: so they do not wait for long. */
#pragma once

#include <stdint.h>

#include "server/node/requests/forward/queue.h"

struct node;

enum { DEPOSED_SCRIPTS, DEPOSED_REQUESTS, DEPOSED_TEXT, DEPOSED_COUNT };

/* The text protocol: so many election time-outs until the outcome is unknown. A link that was cut needs
 * some time too. */
#define DEPOSED_ELECTIONS 2
/* Copied requests of writes. Those beyond it, and those of the text protocol, are not copied: they are
 * refused if they never take effect. So are the other requests of their connections, whose answers would
 * come out of order. */
#define DEPOSED_BYTES_MAX (4u << 20)

struct node_deposed {
    struct forward_queue queues[DEPOSED_COUNT]; /* no stream is ever open */
};

/* Call it when this node is no longer the leader, before its log changes. */
void node_depose(struct node *node);
/* Call it once a turn. */
void node_deposed_turn(struct node *node);
uint64_t node_deposed_deadline_ns(const struct node *node); /* 0: none */
/* Answers all of them, because this node is stopping. */
void node_deposed_stop(struct node *node);
void node_deposed_release(struct node *node);
