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
 * most one unanswered piece or question at each other node. A node that does not reply within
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
#define EXCHANGE_HASHES_MAX 1024u /* further unknown hashes of one request are not asked for */

struct script_exchange {
    uint64_t number;  /* counts the exchanges */
    uint64_t request; /* client_request_number() of the request that began it; 0: none */
    enum peer_script_kind kind;
    struct buffer hashes; /* of the sources to find or to send */
    uint64_t last_message;
};

/* The exchange with one other node, on the current link. */
struct exchange_peer {
    uint64_t exchange; /* the number of the last exchange in which it took part */
    uint64_t asked;    /* the number of the message that it has not answered; 0: none */
    uint64_t asked_ns;
    size_t next;   /* the offset in `hashes` of the current source */
    uint32_t sent; /* bytes of that source, for LOAD */
    /* the pieces so far of a source that this node has asked for, and of one that it is sent */
    struct buffer found, loaded;
};

/* Whether replies to the last exchange are still awaited. No other may begin then. */
bool node_exchange_is_open(const struct node *node);
/* Whether the last exchange is for the client's current request. */
bool node_exchange_is_for(const struct node *node, const struct client *client);
/* Whether node `id` has a message to answer, however late it is. */
bool node_exchange_awaits(struct node *node, uint32_t id);

/* An exchange takes three steps: begin it, add hashes of SHA1_TEXT_SIZE bytes, and send it. Held
 * requests are offered again when a source or a node's last reply arrives. */
void node_exchange_begin(struct node *node, const struct client *client,
                         enum peer_script_kind kind);
void node_exchange_add(struct node *node, const struct kv_argument *hash);
void node_exchange_send(struct node *node);

void node_on_script(void *context, uint32_t from, const struct peer_script *message);
/* Call it when the link to that node is lost, and when the process ends. */
void exchange_peer_release(struct exchange_peer *peer);
