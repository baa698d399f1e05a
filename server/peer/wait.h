/* What a node and the leader tell each other about clients that wait for an element
 * (server/node/requests/blocking/blocked_clients.h). */
#pragma once

#include <stdint.h>

#define PEER_WAIT_BYTES_MAX 65536u /* in one frame */

enum peer_wait_kind {
    PEER_WAITS_BEGIN,  /* to the leader: forget all waits of this node. What is your last entry? */
    PEER_WAITS_BEGUN,  /* from it: entry `number` */
    PEER_WAIT_END,     /* to it: this wait is over */
    PEER_WAIT_ENDED,   /* from it: it has taken nothing, and will not */
    PEER_WAIT_PART,    /* to it: the first bytes of the next wait's call */
    PEER_WAIT,         /* to it: log this call when it has something to do */
    PEER_WAIT_REFUSED, /* from it: as ENDED, since its call has no space, or the node is behind.
                        * The bytes say why */
    PEER_WAIT_KIND_END
};

struct peer_wait {
    uint64_t term; /* of the leader */
    uint64_t home; /* the process whose client waits: `client` in the log (kv/op/record.h) */
    uint64_t number;
    union {
        uint64_t waited_ns; /* PEER_WAIT: so far */
        /* PEER_WAIT_REFUSED: the node may tell the wait again once it has applied this entry. 0: it
         * has no space. Nodes of 0.2.0 take both for that. */
        uint64_t needed;
        uint64_t has_left; /* PEER_WAIT_END: 1 if its client has. Nodes of 0.2.0 ignore it */
    };
    uint16_t kind;
    uint32_t size;        /* of the last three kinds: 1 to PEER_WAIT_BYTES_MAX; otherwise 0 */
    const uint8_t *bytes; /* borrowed */
};
