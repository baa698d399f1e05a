/* One client connection, and the set of all connections. Private to server/client/.
 *
 * A connection is on these lists, each at most once:
 *
 *     all         from accept until it is forgotten
 *     work        on `runnable`: may be read or parsed now; or on `starved`: its next request is a
 *                 read, and waits for memory for the reply; or on `held`: its next request is a
 *                 write, which the owner will accept later; or on `queued`: it is a script
 *                 that waits for its turn
 *     flush       has something to send, or has to be ended, at the end of this turn
 *                 or on `handshaking`: its TLS handshake can go on; the newest first
 *     unfinished  waits for the rest of a request or TLS handshake; ordered by deadline
 *     stalled     its client does not read replies; ordered by the last progress. Or on `delayed`:
 *                 its client has sent a wrong password; ordered by the time of the reply
 *     lingering   everything is sent, and the client has yet to close; ordered by deadline
 *     operators   was accepted beyond the limit of connections
 *
 * A connection that is closed with requests pending stays on `all`, only to count them, until the
 * last one is completed.
 *
 * client_reply() and client_complete() never close a connection, since the owner may call them
 * while that connection is being parsed. They mark it as closing, and clients_flush() closes it. */
#pragma once

#include "server/base/list.h"
#include "server/client/auth/acl.h"
#include "server/client/client.h"
#include "server/client/output.h"
#include "server/client/protocol.h"
#include "server/client/text/text.h"
#include "server/entry.h"
#include "server/tls/certificates.h"

/* Whether the node is known to have all ACL changes before a connection's next request: see
 * client_await_users(). */
enum users_known { USERS_NOT_ASKED, USERS_ASKED, USERS_KNOWN, USERS_UNKNOWN };

struct client {
    struct clients *clients;
    uint64_t id, request_number;
    struct reactor_source source;    /* its socket */
    struct forward_channel *channel; /* instead of a socket; or NULL */
    struct encryption *tls;          /* of the socket; or NULL */
    struct list_link in_all, in_work, in_flush, in_unfinished, in_stalled, in_lingering,
        in_operators;

    /* Received and not yet parsed: input[input_start, input_end). Parsing needs at least
     * `input_need` bytes. */
    uint8_t *input;
    size_t input_start, input_end, input_capacity, input_need;
    size_t input_space; /* allocated size of `input`; bytes after input_capacity are unused */
    /* how much of a refused text request is still to be skipped, as text_swallow() counts it */
    uint64_t swallow;
    struct session *session;  /* if the client speaks RESP; else NULL */
    struct kv_frozen *frozen; /* frozen.h; or NULL */

    struct output output;
    uint64_t reserved_bytes; /* estimated size of the replies of pending reads */
    uint32_t outstanding;
    uint32_t proof; /* how it has authenticated (auth/acl.h) */

    uint64_t held_until_ns; /* a large request is not offered again before this time */
    uint64_t deadline_ns;   /* while on `unfinished` or `lingering` */
    /* Since when it is on `stalled`, or until when it is delayed; at first: when it connected. */
    uint64_t stalled_ns;

    const struct acl *acl; /* of its user; NULL: everything is allowed */
    uint64_t cookie;
    uint8_t holder;
    uint8_t users_known; /* enum users_known */

    bool is_open;
    bool is_trusted;      /* the client has sent a right password, or needs none */
    bool has_protocol;    /* the protocol is known */
    bool is_readable;     /* there may be something to receive */
    bool has_hung_up;     /* the client has closed: read until the end, even after a short read */
    bool is_at_end;       /* the end has been read */
    bool is_cut_off;      /* ignore further input, as if the end had been read */
    bool has_operated;    /* while on `operators`: has sent a request that is not about keys */
    bool is_ending;       /* takes no more requests; closed when all replies are sent */
    bool is_closing;      /* clients_flush() closes it */
    bool is_send_blocked; /* until the socket is writable again */
    bool is_delayed;      /* neither read nor written until `stalled_ns` */
    bool waits_for_all;   /* the next request must wait until nothing is pending */
    bool is_blocked;      /* its only pending request is a REQUEST_WAIT */
};

#define CLIENT_NAME_MAX 160 /* client_name() */

#define PASSWORD_HOST_MAX 48 /* an address without its port */
/* An address from which clients have sent passwords. */
struct password_source {
    char host[PASSWORD_HOST_MAX]; /* "": none */
    uint32_t guesses;             /* wrong passwords in a row, up to WAIT_DOUBLED_MAX */
    bool knows_one;               /* a client at this address has sent a right password */
    uint64_t quiet_ns;            /* when the last wrong password gets its reply */
    uint64_t last_ns, noted_ns;
};
#define PASSWORD_SOURCES_MAX 64

/* What client_note_once() has logged, by a hash of the address and the text. */
#define CLIENTS_NOTES_MAX 64
struct clients_note {
    uint32_t hash;
    uint64_t ends_ns; /* until then it is not logged again */
};

/* The entries of ACL LOG. */
#define DENIALS_MAX 128
struct denials {
    uint64_t number; /* the number of the newest entry */
    struct denial {
        uint64_t number, count, last_ns;
        char reason[8], context[9], object[128], user[64], client[CLIENT_NAME_MAX];
    } items[DENIALS_MAX];
};

struct clients {
    struct os *os;
    struct reactor *reactor;
    struct clients_owner owner;
    struct clients_limits limits;
    /* A connection whose output is larger than `output_max` is closed by its next message. One with
     * more than `output_soft` is neither read nor parsed. */
    size_t output_max, output_soft;
    uint64_t memory_max;
    size_t request_max; /* bytes of one command in RESP */

    struct listener *listener;
    bool is_stopped;
    uint64_t accept_paused_ns; /* until then; 0: not paused */
    int spare_fd;              /* to refuse a connection when there is no other; -1: none */

    struct list_link all, runnable, starved, held, flush, unfinished, stalled, lingering, operators;
    struct list_link delayed, handshaking, queued;
    uint64_t shaken_ns; /* when the handshakes of the last turn ended */
    struct password_source password_sources[PASSWORD_SOURCES_MAX];
    bool memory_was_released; /* since `starved` was last tried */
    bool has_completed;       /* a request was completed since `held` was last tried */
    bool is_full;             /* the owner takes no more in this turn */
    bool has_read_much;       /* the current request was a large read, served at once */
    uint64_t held_until_ns;   /* when `held` is tried in any case */
    uint64_t queued_until_ns; /* likewise */
    uint32_t operator_count, frozen_count;

    /* The elements of the current reply to a text client, which can only be printed as a whole. */
    struct kv_reply elements[TEXT_ELEMENTS_MAX];
    uint32_t element_count;

    const struct client *parsing; /* the connection whose input is in use */
    uint64_t large_ns;            /* when parsing began, if its request is large; else 0 */

    struct output_pool pool;
    uint64_t input_memory, tls_memory, reserved_bytes, unsent_bytes, outstanding;
    uint64_t request_numbers; /* the last one given */
    uint64_t now_ns, noted_ns;
    int64_t unix_ms;            /* at the beginning of the turn */
    uint32_t level, level_soon; /* clients_set_level() */
    struct clients_stats stats,
        counted_before; /* `counted_before`: as of the last CONFIG RESETSTAT */
    uint8_t *shared;    /* CLIENT_SHARED_SIZE bytes: the common input buffer */
    struct clients_note notes[CLIENTS_NOTES_MAX];
    struct users users;    /* as the store has them */
    char why_unknown[256]; /* why the last ReadIndex for them failed */
    struct denials denials;
    struct redis *redis; /* protocol.h */
};

/* Limits for one connection in a turn, and for all together. A forward channel has the share of several
 * connections. */
#define CLIENT_TURN_BYTES 65536u
#define CLIENT_TURN_REQUESTS 256u
#define CLIENTS_TURN_BYTES (4u << 20)
#define CLIENTS_TURN_REQUESTS 8192u
#define CLIENTS_TURN_SENDS 64u /* each takes about 6 us, since it wakes the client */
/* An incomplete request up to this size is copied to the front of the shared buffer and completed
 * there. A larger one is the front of a large value, and the rest is received in its own buffer. */
#define CLIENT_LEFTOVER_SHARED 16384u
#define CLIENT_SHARED_SIZE (CLIENT_LEFTOVER_SHARED + CLIENT_TURN_BYTES)

#define OUTPUT_MARGIN 4096u /* the largest size of a reply without its value */

/* -- client.c ---------------------------------------------------------------------------------- */

/* Call it when something has changed that may let the connection continue. */
void client_wake(struct client *client);
bool client_may_parse(const struct client *client);
void client_queue_flush(struct client *client);
/* Called by the reactor for the connection's socket. */
void client_on_ready(void *owner, uint32_t events);
/* The client's address, and its name if it has given one: "127.0.0.1:40001 (worker)". */
const char *client_name(const struct client *client, char name[CLIENT_NAME_MAX]);
/* The address without the port, of what client_name() returns. */
void client_cut_host(const char *from, char host[PASSWORD_HOST_MAX]);
/* Logs "<client_name()>: <what>". */
bool client_note(const struct client *client, const char *message, const char *what);
/* Like client_note(), but once a minute for each address: for what a misconfigured client does on
 * every connection. */
void client_note_once(const struct client *client, const char *message, const char *what);
/* Logs at most one line in NOTE_INTERVAL_NS, so that floods do not reach the log. The statistics
 * count all events. Returns false if it did not log. */
bool clients_note(struct clients *clients, const char *message, const char *why);

/* Creates an open connection and adds it to `all`. The caller gives it a socket or a forward channel.
 * Returns NULL if out of memory. */
struct client *client_new(struct clients *clients);

/* -- accept.c ---------------------------------------------------------------------------------- */

/* Called once a turn: accepts waiting connections, up to the turn's budget. */
void clients_accept(struct clients *clients);
bool clients_may_accept(const struct clients *clients);
/* Opens a spare descriptor, to be closed when there are no more descriptors. Its kind does not
 * matter. */
void clients_hold_spare(struct clients *clients);
void clients_stop_listening(struct clients *clients);
/* Whether this connection may send this request. A connection on `operators` may not send
 * requests about keys, unless an ordinary connection is free by now. */
bool client_may_ask(struct client *client, const struct request *request);
/* Refuses a connection because the limit of connections is reached. */
void client_refuse(struct client *client);
/* Removes the connection from `operators`. */
void client_leave_operators(struct client *client);

/* -- reply.c ----------------------------------------------------------------------------------- */

uint64_t clients_memory(const struct clients *clients);
/* Frees `size` bytes of client memory by closing other connections than `client`: first those
 * with the oldest unfinished requests, then the slowest readers. Returns false if that is not
 * enough. */
bool clients_free_memory(struct clients *clients, const struct client *client, size_t size);
void client_put_reply(struct client *client, const struct reply *reply);
/* Adds bytes of a reply. Call client_queue_flush() after the last ones. */
void client_put(struct client *client, const void *bytes, size_t size);
/* Adds the bytes of a value, without a copy if it has a `reference`. client_put_value() also adds a line
 * end. */
void client_put_bytes(struct client *client, const struct kv_reply *value);
void client_put_value(struct client *client, const struct kv_reply *value);
/* Returns this many of client->reserved_bytes for use by others. */
void client_release_reserved(struct client *client, uint64_t bytes);

/* -- close.c ----------------------------------------------------------------------------------- */

/* Closes the connection at the end of the turn, without sending anything more. `counter`: a counter
 * in the statistics, or NULL. */
void client_close_later(struct client *client, const char *why, uint64_t *counter);
/* Takes no more requests from the connection, and closes it when all replies are sent. */
void client_end(struct client *client);
/* Whether the connection can be closed at the end of the turn. */
bool client_is_finished(const struct client *client);
/* Closes a finished connection: at once, or when its client has closed it too. */
void client_close_or_linger(struct client *client);
/* Reads and discards what a lingering client still sends, one piece a turn, until its end. */
void client_drop_input(struct client *client);
/* Closes the connection now. It is freed when none of its requests is pending. */
void client_close(struct client *client);
void client_free(struct client *client); /* frees a closed connection */

/* -- authenticate.c ---------------------------------------------------------------------------- */

enum password_verdict {
    PASSWORD_RIGHT, /* or the client needs none */
    PASSWORD_WRONG,
    PASSWORD_UNREAD, /* not checked: too many wrong ones from this address */
};
#define PASSWORD_UNREAD_TEXT "too many wrong passwords have come from this address: try again later"

/* Checks a password; `user` NULL: the default one. If it is right, the client has that user's ACL
 * from now on. Otherwise the reply is delayed. */
enum password_verdict client_authenticate(struct client *client, const struct kv_argument *user,
                                          const struct kv_argument *password);
const char *client_user(const struct client *client);
/* Resets the login to that of a client that has sent no password: the user that its certificate
 * names; else `default`, if that is open to it; else unauthenticated. */
void client_begin_login(struct client *client);
/* Ends the delay of all connections that were delayed until `until_ns` or earlier. */
void clients_release_delayed(struct clients *clients, uint64_t until_ns);

/* -- user_changes.c ----------------------------------------------------------------------------------- */

/* A follower learns late that a permission was revoked. So a request that the store never checks
 * stays in the input until this node has applied all that was acknowledged before it (a ReadIndex).
 * Then it is parsed again, and checked against the current users. */
enum users_need {
    USERS_NOT_NEEDED,
    USERS_WANTED, /* without a leader, the users that this node knows will do */
    USERS_NEEDED, /* without a leader, the request is refused */
};
/* Whether the client's ACL could have been changed without this node knowing yet. */
bool client_acl_may_be_stale(const struct client *client);
/* Whether its certificate names no user, and its requests cannot say so to the leader: this node has
 * not applied feature level 5. It may be far behind, and know none of the users. */
bool client_is_unproven_guest(const struct client *client);
/* Whether the request may be executed now. If not, `step` is set: STEP_DONE if it is refused. */
bool client_await_users(struct client *client, enum users_need need, enum step *step);
/* Completes the read that client_await_users() has started. `refusal`: NULL, or why it failed. */
void client_on_users_known(struct client *client, const struct reply *refusal);

/* -- acl_log.c --------------------------------------------------------------------------------- */

/* Adds an entry to ACL LOG. `reason`: "auth", "command", "key" or "channel". `user` NULL: the
 * client's. */
void acl_log_add(const struct client *client, const char *reason, const struct kv_argument *object,
                 const struct kv_argument *user);

/* -- input.c ----------------------------------------------------------------------------------- */

struct input_budget {
    size_t bytes;
    uint32_t requests;
};

/* Passes the request to the owner. */
enum step input_offer(struct client *client, const struct request *request);
/* Like input_offer(), but without any check: for this layer's own requests. */
enum step input_ask(struct client *client, const struct request *request);
/* Whether this layer may reply to the request itself now. If false, requests are pending that it
 * must not overtake, and it is offered again later. */
bool input_may_reply(struct client *client);

/* Receives and parses within `budget`, and subtracts what it has used. Returns what the connection
 * waits for: STEP_WAITS, STEP_NEXT_TURN, STEP_STARVES, STEP_HELD or STEP_QUEUED. */
enum step input_run(struct client *client, struct input_budget *budget);
/* Whether the client is blocked, and input_run() would read what it has sent since. */
bool input_may_read_ahead(const struct client *client);
void input_release(struct client *client);
