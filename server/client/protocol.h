/* All that the connection core asks of redis/, which implements these functions. The core handles
 * sockets, buffers, order and limits, and sees nothing else of RESP; check_layers lists the same
 * names. The text protocol needs no such face: text/ is pure functions, below the core. */
#pragma once

#include "server/client/request.h"

struct client;
struct clients;
struct redis;   /* what all RESP connections of a node share; opaque */
struct session; /* the RESP state of one connection; opaque */

/* -- All connections --------------------------------------------------------------------------- */

struct redis *redis_new(void);        /* NULL if out of memory */
void redis_free(struct redis *redis); /* accepts NULL; no session may be left */
/* Call it once a turn. Closes connections that are due, and frees what large requests needed. */
void redis_turn(struct clients *clients);
uint64_t redis_deadline_ns(const struct clients *clients); /* for redis_turn(); 0: none */
bool redis_is_busy(const struct clients *clients);         /* Pub/Sub messages are queued */

/* -- One connection ---------------------------------------------------------------------------- */

/* The first bytes of a connection determine its protocol until it is closed: RESP begins with `*`,
 * or with a first word that only Redis has. Empty lines before them are ignored. */
enum session_speaks { SESSION_TEXT, SESSION_RESP, SESSION_UNDECIDED };
enum session_speaks session_detect(const uint8_t *bytes, size_t size);

/* Gives the client a session. Returns false if out of memory; the client will then be closed. */
bool session_begin(struct client *client);
/* The connection is closed, but requests may still be pending: ends its subscriptions. */
void session_close(struct client *client);
void session_free(struct session *session); /* accepts NULL */

struct session_facts {
    const char *name;     /* CLIENT SETNAME; "": none */
    size_t request_bytes; /* the minimum size of the request that is being received */
    bool is_in_multi;
    bool is_in_reply; /* some elements of a reply have been sent */
    bool is_silent;   /* CLIENT REPLY: the current request gets no reply */
    bool is_skipping; /* the rest of a request that was too large is being discarded */
};
/* Accepts NULL, for another protocol: then all facts are empty. */
struct session_facts session_facts(const struct session *session);
/* The bytes of the commands that are queued since MULTI; 0 for a NULL session. Each turn asks it of
 * each client with input, so it is not among the facts above. */
size_t session_queued_bytes(const struct session *session);

/* The client's user has lost a permission: aborts its transaction. Returns false if the user may no
 * longer have one of the client's subscriptions. */
bool session_on_acl_change(struct client *client);

/* -- Requests and replies ---------------------------------------------------------------------- */

/* Handles the request at the front of `bytes`, if it is complete and allowed now. Then `used` is
 * set. */
enum step session_parse(struct client *client, const uint8_t *bytes, size_t size, size_t *used);

/* Sends a reply of the node: an error, its status or its members. */
void session_put_reply(struct client *client, const struct reply *reply);
/* Send the store's reply to an op, element by element, and end it. session_end_reply() returns false
 * unless the elements were exactly one reply, or none with `noreply`. */
void session_put_element(struct client *client, const struct kv_reply *element);
bool session_end_reply(struct client *client, bool noreply);

/* These make the automatic retries of client libraries safe (redis/retries.h), and ignore other
 * protocols. Call them before more is received, when the owner keeps a request, and before one is
 * completed. */
void retries_on_receive(struct client *client);
void retries_on_pending(struct client *client, const struct request *request);
void retries_on_complete(struct client *client);
/* Call it before the owner gets a request. Returns false if it must be refused, with `refusal`. */
bool retries_allow(struct client *client, const struct request *request, struct reply *refusal);

/* These find out whether a client has got a reply (redis/receipts.h), and ignore other protocols. Call
 * them when the transport has taken `size` bytes, and when it has received `size` bytes; 0: their end. */
void receipts_on_send(struct client *client, size_t size);
void receipts_on_receive(struct client *client, size_t size);
