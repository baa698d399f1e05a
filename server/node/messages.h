/* Passes Raft's messages on, in both directions, and keeps what is known of each other node. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/raft.h"
#include "server/entry.h"
#include "server/node/requests.h"
#include "server/node/snapshots.h"
#include "server/peer/peer.h"

struct node;

/* Members, and connected nodes that are not members, or no longer. */
#define NODE_KNOWN_MAX (RAFT_PEERS_MAX + PEERS_LINKS_MAX)

/* An entry that is sent to another node in pieces: how much of it was read, and its checksum so
 * far. */
struct node_pieces {
    uint32_t end, sum, expected;
};

/* The last acknowledgement to a node, and when it was sent. */
struct node_acknowledged {
    uint64_t at_ns; /* 0: never on this connection */
    uint64_t term, round, durable_index;
    bool full, barred;
    bool was_left_out; /* an equal answer since then was not sent */
};

/* Another node: a member, or a connected node that is not a member as far as we know. */
struct node_known {
    bool is_used; /* stays set, so all used items come first */
    uint32_t id;
    bool is_linked;             /* connected: between on_up and on_down */
    uint64_t incarnation, boot; /* of the last connection; 0: there was none */
    /* number of the newest stream that its process has begun (node/requests/forward/receiver.c) */
    uint64_t newest_channel;
    /* It was refused because it came back with another data directory. */
    bool is_refused;
    /* What the node has reported of its log on this connection, and our conclusions
     * (node/members/history.c). */
    bool has_report;
    struct peer_report report;
    bool lacks_settled;    /* its log ends before node->compared */
    bool has_contradicted; /* it has sent something that contradicts our log */
    bool found_diverged;   /* we found that its log and ours have diverged; the node is told */
    bool has_diverged;     /* by our finding or by its report */
    /* What earlier processes with the same data directory have acknowledged to us, as the leader of
     * `acked_term`; and whether the current one has less. */
    uint64_t acked_index, acked_term;
    bool has_lost_entries;
    struct peer_address address; /* the address that its process has reported; empty host: none */
    /* our term as leader when it reported the address; 0: we did not lead */
    uint64_t address_term;
    struct node_acknowledged acknowledged; /* the last one that we sent to it */
    struct node_pieces pieces;
    struct peer_summary summary; /* the newest summary from this node */
    uint64_t summary_ns;         /* when it came; 0: none has come on this connection */
    uint64_t busy_ns;            /* when one with PEER_IS_BUSY last came; 0: never */
    uint64_t pending_numsub;     /* the question that it has not answered; 0: none */
    uint64_t lost_ns;            /* when the connection was lost; 0: it is up, or there was none */
    struct node_outgoing outgoing;
    struct exchange_peer exchange;
};

bool node_on_message(void *context, const struct raft_message *message,
                     const struct entry *entries);
void node_on_part(void *context, uint32_t leader, uint64_t term);
void node_on_peer_up(void *context, uint32_t id, uint64_t incarnation, uint64_t boot);
void node_on_peer_down(void *context, uint32_t id, const char *why);
/* Returns what we know of another node, or NULL. Never NULL for a connected node. */
struct node_known *node_known(struct node *node, uint32_t id);
/* The same, but creates a missing entry. For members and connected nodes. */
struct node_known *node_remember(struct node *node, uint32_t id);
void node_on_peer_refused(void *context, const char *who, const char *why);
/* Queues one of Raft's messages, with its entries. */
void node_send_message(struct node *node, const struct raft_message *message);
/* Sends everything that the followers should get, as far as their connections have room, with one
 * write for each connection. */
void node_send(struct node *node);
/* For a breath: queues a heartbeat for each follower. */
void node_send_heartbeats(struct node *node, uint64_t now_ns);
