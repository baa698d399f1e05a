/* What a node and the leader tell each other about clients that wait for an element
 * (server/node/requests/blocking/blocked_clients.h). */
#pragma once

#include <stdint.h>

#define PEER_BLOCK_BYTES_MAX 65536u /* in one frame */

enum peer_block_kind {
    PEER_BLOCKING_BEGIN, /* to the leader: forget all waits of this node. What is your last entry? */
    PEER_BLOCKING_BEGUN, /* from it: entry `number` */
    PEER_BLOCK_END,      /* to it: this wait is over */
    PEER_BLOCK_ENDED,    /* from it: it has taken nothing, and will not */
    PEER_BLOCK_PART,     /* to it: the first bytes of the next wait's call */
    PEER_BLOCK,          /* to it: log this call when it has something to do */
    PEER_BLOCK_REFUSED,  /* from it: as ENDED, since its call has no space, or the node is behind.
                        * The bytes say why */
    PEER_BLOCK_KIND_END
};

struct peer_block {
    uint64_t term;   /* of the leader */
    uint64_t origin; /* the process whose client waits: `client` in the log (kv/record.h) */
    uint64_t number;
    union {
        uint64_t waited_ns; /* PEER_BLOCK: so far */
        /* PEER_BLOCK_REFUSED: the node may tell the wait again once it has applied this entry. 0: it
         * has no space. Nodes of 0.2.0 take both for that. */
        uint64_t needed;
        uint64_t has_left; /* PEER_BLOCK_END: 1 if its client has. Nodes of 0.2.0 ignore it */
    };
    uint16_t kind;
    uint32_t size;        /* of the last three kinds: 1 to PEER_BLOCK_BYTES_MAX; otherwise 0 */
    const uint8_t *bytes; /* borrowed */
};
