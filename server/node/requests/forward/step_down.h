/* The pending requests of a leader's own clients when the leader steps down.
 *
 * These requests are treated like forwarded requests whose leader was lost (in_doubt.h): the log
 * shows which have taken effect, and the others go to the next leader. They need no identity in
 * the log, since this node knows the entry of each write. A write that was not proposed never
 * takes effect.
 *
 * The requests move to queues of their own, in arrival order: one for ordinary requests, and one
 * for scripts, whose records are first in each entry. Once the outcomes are known, the requests
 * that were not executed move on to the forward queues.
 *
 * A third queue has the clients of the text protocol that only a leader serves. They get the
 * replies of writes that have taken effect, and refusals for the rest. This node may be cut off,
 * and those clients find the next leader by themselves, so they wait only briefly. */
#pragma once

#include <stdint.h>

#include "server/node/requests/forward/queue.h"

struct node;

enum { DEPOSED_SCRIPTS, DEPOSED_REQUESTS, DEPOSED_TEXT, DEPOSED_COUNT };

/* A write of the text protocol stays in doubt for this many election timeouts; then its outcome
 * is unknown. That also leaves time for a cut link to reconnect. */
#define DEPOSED_ELECTIONS 2
/* The limit on the writes that are copied to be sent again. Writes beyond it, and those of the
 * text protocol, are refused if they never take effect. So are the other requests of their
 * connections, whose replies would otherwise be out of order. */
#define DEPOSED_BYTES_MAX (4u << 20)

struct node_deposed {
    /* the requests that were pending when this node stepped down; these queues never open a
     * channel */
    struct forward_queue queues[DEPOSED_COUNT];
};

/* Moves the pending requests to the step-down queues. Call it when this node stops being the
 * leader, before its log changes. */
void node_depose(struct node *node);
/* Replies to the requests whose outcome is known, or forwards them. Call it once a turn. */
void node_deposed_turn(struct node *node);
/* when requests that are in doubt since the step-down fail with an unknown outcome; 0: there are
 * none */
uint64_t node_deposed_deadline_ns(const struct node *node);
/* Ends the doubt about all requests in the step-down queues, because this node is stopping. */
void node_deposed_stop(struct node *node);
void node_deposed_release(struct node *node);
