/* The exchange of scripts' sources between nodes, so that a hash means the same script everywhere.
 *
 * Sources are not in the log: a script runs once, and only its writes are replicated. Each node has
 * a cache (script_cache.h), and asks all connected nodes in three cases:
 *
 *     FIND    a request names a hash that this node lacks. That is also how the leader gets the
 *             source of a forwarded EVALSHA: once, whichever node leads
 *     LOAD    a client has loaded a new script, which should outlive this node
 *     FLUSH   a client has sent SCRIPT FLUSH
 *
 * The client's request is held until all have replied. A node has one exchange at a time, and at
 * most one message without a reply at each other node. A node that does not reply within
 * EXCHANGE_MS_MAX is left out until it does, so it delays only one request. Nodes of release 0.2.0
 * take no part. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/buffer.h"
#include "server/peer/script.h"

struct client;
struct kv_argument;
struct node;

#define EXCHANGE_MS_MAX 500
/* the most unknown script hashes of one request for which other nodes are asked */
#define EXCHANGE_HASHES_MAX 1024u

struct script_exchange {
    uint64_t number; /* the sequence number of this exchange of scripts */
    /* client_request_number() of the client request that began the exchange; 0: none */
    uint64_t request;
    enum peer_script_kind kind;
    /* the SHA-1 hashes of the scripts to fetch from other nodes, or to send to them */
    struct buffer hashes;
    uint64_t last_message;
};

/* The state of the exchange of scripts with one other node. It lasts as long as the link. */
struct exchange_peer {
    uint64_t exchange; /* the number of the last exchange in which the node took part */
    uint64_t asked; /* the number of the message to which the node has not replied yet; 0: none */
    uint64_t asked_ns;
    size_t next; /* the offset in the exchange's `hashes` of the script that is being transferred */
    uint32_t sent; /* for SCRIPT LOAD: how many bytes of that script were sent */
    /* Partly received scripts: one that this node has asked for, and one that the other node sends
     * after a SCRIPT LOAD. */
    struct buffer found, loaded;
};

/* Whether this node still awaits replies to its last exchange of scripts with other nodes. No other
 * exchange may begin until then. */
bool node_exchange_is_open(const struct node *node);
/* Whether the last exchange of scripts was begun for this client's current request. */
bool node_exchange_is_for(const struct node *node, const struct client *client);
/* Whether node `id` still owes a reply to a message about scripts, even if its time limit has
 * passed. */
bool node_exchange_awaits(struct node *node, uint32_t id);

/* To exchange scripts with the other nodes, call these in order: begin, add each hash of
 * SHA1_TEXT_SIZE bytes, and send. Requests that wait for the exchange are retried when a script or
 * a node's last reply arrives. */
void node_exchange_begin(struct node *node, const struct client *client,
                         enum peer_script_kind kind);
void node_exchange_add(struct node *node, const struct kv_argument *hash);
void node_exchange_send(struct node *node);

void node_on_script(void *context, uint32_t from, const struct peer_script *message);
/* Frees the state of the exchange of scripts with one node. Call it when the link to that node is
 * lost, and when the process ends. */
void exchange_peer_release(struct exchange_peer *peer);
