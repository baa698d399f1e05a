/* Client connections: accepts them, reads and parses requests, keeps replies in order, and enforces
 * limits for each connection. The node decides what to do with a request, through struct
 * clients_owner.
 *
 * Order. The owner gets the requests of one connection in their order. It replies to those that it
 * keeps (CLIENT_PENDING) in the same order, with client_complete(). A request that the owner can
 * reply to at once must not overtake them: while client_outstanding() is not 0, the owner returns
 * CLIENT_LATER and gets the request again. This layer does the same for errors that it replies with
 * itself. CLIENT_ALONE is for a request whose reply may come out of order: it starts when nothing
 * is pending, and the connection is not read until it has its reply.
 *
 * Limits. While a connection has too many pending requests or too many unsent bytes of replies,
 * it is not read and its buffered input is not parsed, so the client is slowed down (backpressure).
 * Pub/Sub messages cannot be slowed down, so a subscriber is closed beyond `output_bytes`. All
 * buffers together stay within `memory_bytes`. An idle connection holds no buffer.
 *
 * Operators. CLIENTS_OPERATORS_MAX connections beyond the limit are accepted for requests that
 * are not about keys, so that an operator can inspect and repair a node whose connections are
 * all in use. */
#pragma once

#include "server/base/steps.h"
#include "server/client/auth/password_file.h"
#include "server/client/request.h"
#include "server/client/transport.h"
#include "server/listener.h"
#include "server/reactor.h"

/* Limit for the replies to reads in one turn, all connections together: about 4 ms of copying. */
#define CLIENT_READS_AT_ONCE_BYTES (8u << 20)

struct clients; /* all client connections of one node; opaque */
struct client;  /* one of them; opaque */
struct tls;
struct tls_context;

enum client_verdict {
    CLIENT_REPLIED,   /* client_reply() was called, or no reply is needed */
    CLIENT_PENDING,   /* client_complete() will be called, exactly once */
    CLIENT_ALONE,     /* like PENDING; no other request is offered until it completes */
    CLIENT_LATER,     /* offer it again when all earlier requests are completed */
    CLIENT_NEXT_TURN, /* offer it again in the next turn */
    CLIENT_FULL,      /* like NEXT_TURN; the batch is full, so offer no other either */
    CLIENT_HELD,      /* offer it again when any request is completed, or after a while */
    /* Like HELD, for requests that all wait for the same thing. They form a queue, and each turn
     * offers them in order until one is queued again. So a long queue costs a turn nothing. */
    CLIENT_QUEUED,
};

#define CLIENTS_OPERATORS_MAX 16

/* For PUBSUB NUMSUB: channels, and the subscriber count of each. */
#define SUBSCRIBER_COUNTS_BYTES_MAX 65536u
struct subscriber_counts {
    uint64_t request; /* client_request_number() of the NUMSUB */
    bool is_sharded;
    uint32_t count, size;    /* channels, and the bytes of their names */
    const uint8_t *channels; /* each name after its size in 4 bytes; borrowed */
    uint32_t *subscribers;   /* the count for each channel */
};

/* Why a blocked client (REQUEST_WAIT) is unblocked. */
enum client_unblock {
    CLIENT_HAS_LEFT,      /* it has disconnected: complete its request now */
    CLIENT_UNBLOCK,       /* CLIENT UNBLOCK: as if it had timed out */
    CLIENT_UNBLOCK_ERROR, /* CLIENT UNBLOCK ERROR */
};

/* The owner's name for a reply whose receipt it awaits. */
struct client_receipt {
    uint64_t number;
    uint32_t database;
};

/* What has become of such a reply (redis/receipts.h). */
enum receipt_outcome {
    RECEIPT_LOST,     /* the connection has ended, and the client may not have the reply */
    RECEIPT_RECEIVED, /* the client has it, and has sent more */
    RECEIPT_QUIET,    /* the client has it, and has kept the connection for some time */
    RECEIPT_CLOSED,   /* the client has it, and has closed the connection in order */
};

struct clients_owner {
    void *context;
    enum client_verdict (*on_request)(void *context, struct client *client,
                                      const struct request *request);
    /* The size of the value that this read would return now: never too small, and not much too
     * large, unless the read is much work. It is used to keep the replies of pending reads within the limits. NULL: assume the
     * largest possible value. What else it finds out goes to `request->cost`. */
    uint32_t (*value_size)(void *context, const struct client *client, struct request *request);
    /* Adds the subscribers at other nodes. Returns false if they are not known yet: then the request
     * is offered again, as with CLIENT_HELD. NULL: there are no other nodes. */
    bool (*add_subscriber_counts)(void *context, struct subscriber_counts *counts);
    /* Ends a blocked request. NULL: the owner does not support REQUEST_WAIT. */
    void (*on_unblock)(void *context, struct client *client, enum client_unblock why);
    /* Reports whether a client has got a reply: see client_await_receipt(). */
    void (*on_receipt)(void *context, struct client_receipt receipt, enum receipt_outcome outcome);
    /* Logs an event: a refused or closed connection, and the reason. */
    void (*on_note)(void *context, const char *message, const char *why);
    /* Long loops call steps_add(&clients->owner.steps). */
    struct steps steps;
};

struct clients_limits {
    uint32_t connections;
    uint32_t key_bytes; /* for RESP; the text protocol has its own limit */
    uint32_t value_bytes;
    uint32_t pipeline;
    uint32_t output_bytes;
    uint64_t memory_bytes;
    uint64_t store_bytes; /* the limit of the node's store, only for INFO and CONFIG GET */
    uint32_t request_timeout_ms;
    struct passwords *passwords; /* borrowed; NULL: clients need no password */
    struct tls_context *tls;     /* borrowed, and never changes; NULL: no TLS */
    bool needs_tls;              /* refuse clients that do not use TLS */
    const char *service; /* the service name for Sentinel clients; borrowed; NULL: any name */
};

/* The longest reply that fits into `memory_bytes` of buffers. The rest is for the overhead of its
 * blocks, and for the requests and replies that are buffered beside it. */
static inline uint64_t clients_reply_fitting(uint64_t memory_bytes)
{
    return memory_bytes - memory_bytes / 16;
}

/* Accepts connections from `listener`, which is bound. It borrows the listener until
 * clients_free(), and closes it when it accepts no more, or on failure. Returns NULL on failure,
 * with `code` set (-errno). */
struct clients *clients_new(struct os *os, struct reactor *reactor, struct listener *listener,
                            const struct clients_limits *limits, const struct clients_owner *owner,
                            int *code);
void clients_free(struct clients *clients); /* accepts NULL; closes all */

/* Changes the limits. Connections that had to wait at an old limit may continue now. `passwords`
 * must not change. */
void clients_change_limits(struct clients *clients, const struct clients_limits *limits);

/* Sets the cluster's feature level (server/entry.h), and the one that it is likely to have soon. A
 * command of a higher level waits if that level comes soon, and is refused otherwise. Commands of
 * ENTRY_LEVEL_OPS always pass: the leader holds them until it has raised the level. */
void clients_set_level(struct clients *clients, uint32_t level, uint32_t level_soon);

/* Whether the request needs ENTRY_LEVEL_0_3 for its size. The owner gets none below that level. */
bool client_is_too_large_for_older(const struct request *request);
#define CLIENT_TOO_LARGE_FOR_OLDER \
    "more than 65536 words or 64 MiB at once need the new version on all nodes: upgrade the " \
    "others"

/* Publishes +switch-master for Sentinel clients if the leader, or its address, has changed.
 * `address`: "HOST PORT". */
void clients_announce_leader(struct clients *clients, const char *address);

/* Sets why this node has had no leader for long; NULL: it has one, or had one recently. `why` is
 * borrowed until the next call. Meanwhile the node names no master, and sends Redis clients
 * elsewhere (redis/retries.h). */
void clients_set_leaderless(struct clients *clients, const char *why);

/* Queues a Pub/Sub message for its subscribers (redis/pubsub/subscriptions.h).
 * clients_deliver_messages() sends it. */
struct kv_message;
void clients_publish(struct clients *clients, const struct kv_message *message);
/* Delivers queued Pub/Sub messages. Returns false if the turn has no time for more: then call it
 * again in the next one, and apply nothing until it returns true, so that messages cannot pile up.
 * `steps` begins at 0 in each turn. A step is one delivery, or about ten comparisons with patterns.
 * The maximum takes less than 0.1 ms, and up to 2 ms if all clients need memory that was never
 * used. The last comparison may take 1 ms more (KV_CHANNEL_SIZE_MAX). */
#define CLIENTS_DELIVER_STEPS_MAX 256u
bool clients_deliver_messages(struct clients *clients, uint64_t *steps);
/* Queues a keyspace notification (redis/pubsub/keyspace_events.h). clients_want_events(): whether
 * any client would get one. */
struct kv_event;
void clients_notify_keyspace_event(struct clients *clients, const struct kv_event *event);
bool clients_want_events(const struct clients *clients);
/* Replaces the reply to PUBLISH (KV_FORM_SUBSCRIBERS) by the number of subscribers at this node. */
void clients_count_subscribers(const struct clients *clients, struct kv_reply *element);
/* Adds the subscribers at this node. Ignores names that do not fit in `size`. */
void clients_add_subscriber_counts(const struct clients *clients, struct subscriber_counts *counts);
/* Closes all connections that have subscriptions, because they would miss messages. */
void clients_close_subscribers(struct clients *clients, const char *why);

/* Reads the users again, since they have changed (kv/types/acl.h). Clients whose user may no longer log
 * in are logged out. */
struct kv;
void clients_change_users(struct clients *clients, const struct kv *kv);
/* Whether nobody needs a password to be the default user. */
bool clients_are_open(const struct clients *clients);
/* Like clients_are_open(), but by the user `default` alone, ignoring PasswordFile. */
bool clients_is_default_open(const struct clients *clients);
/* Whether a user still has the permissions of this ACL hash (auth/acl.h). Sets `acl` to them. */
struct acl;
bool clients_have_acl(const struct clients *clients, uint64_t mark, const struct acl **acl);

/* Checks whether a client of the admin port may read facts about this node: it may if its user can
 * run INFO, or operator commands. Wrong passwords are counted, logged and refused late, together
 * with those that the same address sends to the client port. */
struct clients_visitor {
    const char *from;      /* "10.0.0.1:40001", and a name for the log */
    const struct tls *tls; /* its certificate may name the user; NULL: not encrypted */
    const struct kv_argument *user, *password; /* NULL: none was sent */
    uint64_t reply_ns;                         /* result: when to reply; 0: at once */
};
enum clients_admission {
    CLIENTS_ADMITTED,
    CLIENTS_ASKED,     /* a password is needed */
    CLIENTS_REFUSED,   /* the password is wrong */
    CLIENTS_UNREAD,    /* not checked: too many wrong ones from this address */
    CLIENTS_FORBIDDEN, /* the password is right, but the user lacks permission */
};
/* A user whom the cluster does not know counts as the default one. */
enum clients_admission clients_admit(struct clients *clients, struct clients_visitor *visitor);

/* Offers requests that are CLIENT_HELD or CLIENT_QUEUED again in the next clients_turn(). */
void clients_offer_held(struct clients *clients);

/* Shutdown: accepts no more connections. Requests that have arrived by now get their replies, and
 * then the connections end. */
void clients_stop(struct clients *clients);
/* Whether no connection has an unread or pending request, or an unsent reply. */
bool clients_drained(const struct clients *clients);
/* Whether, in addition, clients have received what was sent, so that the end of this process cannot
 * lose it. */
bool clients_delivered(const struct clients *clients);

/* Call it once a turn, after reactor_dispatch(REACTOR_CLIENT). Parses input that had to wait and
 * may continue now, and ends connections that have timed out. A turn has a budget of bytes and
 * requests, shared round-robin, so that no client waits long for another. */
void clients_turn(struct clients *clients, uint64_t now_ns);
/* Call it last in each turn. Makes one vectored write for each connection with unsent replies. If
 * there are many, the next turn continues. */
void clients_flush(struct clients *clients);
/* After long work, which does not count against clients that are slow to send or read. */
void clients_resume(struct clients *clients, uint64_t now_ns, uint64_t pause_ns);
/* Whether there is work that does not depend on an event: the next turn must not block. */
bool clients_busy(const struct clients *clients);
/* When the next time-out of a connection is due; 0: none. */
uint64_t clients_deadline_ns(const struct clients *clients);

/* The number of requests of this connection that are CLIENT_PENDING. */
uint32_t client_outstanding(const struct client *client);
/* From within on_request(): if the request is held, it is not offered again before this time. Only for a
 * large request is that later than now. */
uint64_t client_held_until_ns(const struct client *client);
/* Replies to the current request, from within on_request(). */
void client_reply(struct client *client, const struct request *request, const struct reply *reply);
/* Replies to the oldest pending request. `noreply`: the request wants no reply. If the connection
 * is closed, the client is freed with its last pending request. */
void client_complete(struct client *client, bool noreply, const struct reply *reply);
/* Call it before refusing all pending requests of the connection: its client may repeat them. */
void client_expect_refusals(struct client *client);
/* Blocks the client: its only pending request, a REQUEST_WAIT, may take for ever. No memory is
 * reserved for the reply, and on_unblock() may end it. */
void client_begin_wait(struct client *client);
/* Call it for a RESP client when its listener has a whole reply, before client_complete().
 * on_receipt() is then called once, unless clients_free() comes first (redis/receipts.h). */
void client_await_receipt(struct client *client, struct client_receipt name, uint64_t now_ns);
/* Whether a string of this size can be sent. If not, the listener sends an error in its place. */
bool client_can_get(const struct client *client, uint64_t size);
/* Whether the connection is closed, so that no reply arrives. */
bool client_is_gone(const struct client *client);
/* To send a reply element by element, pass the elements to this listener, then call
 * client_complete(), or client_reply() for the current request, with a NULL reply. Values must
 * stay valid until then. If the elements are not exactly one complete reply, the connection is
 * closed. */
struct kv_listener client_listener(struct client *client);

/* Logs that a command of this client was refused with `error`, once for each command
 * (redis/refusal_log.c). */
void client_note_refused(const struct client *client, const struct kv_argument *arguments,
                         uint32_t count, const char *error);
/* Logs likewise that an op or a script has reached a limit of the node. */
void client_note_limit(const struct client *client, const struct kv_op *op, const char *error);

/* Adds an entry to ACL LOG for a command that a script of this client has called. */
void acl_log_add_script(const struct client *client, const struct acl *acl, const char *reason,
                        const struct kv_argument *object);
/* The ACL hash that the client's requests carry (auth/acl.h). */
uint64_t client_acl_hash(const struct client *client);

/* CLIENT ID: unique among all connections that this process ever has. */
uint64_t client_id(const struct client *client);
/* The number of the current request, from within on_request(). It stays the same when the request
 * is offered again, and is unique among all connections. */
uint64_t client_request_number(const struct client *client);

/* A cookie that the owner stores with the connection; 0 at first. (The node stores the number of
 * the last write's batch.) */
uint64_t client_cookie(const struct client *client);
void client_set_cookie(struct client *client, uint64_t cookie);
/* A second cookie. (The node stores which of its parts has the connection's pending requests.) */
uint8_t client_holder(const struct client *client);
void client_set_holder(struct client *client, uint8_t holder);

/* -- Forward channels: the clients of other nodes (transport.h, forward_codec.h) --------------- */

/* Opens a connection without a socket. Returns NULL if out of memory. The owner may use it until
 * `on_end`. */
struct client *clients_open(struct clients *clients, const struct clients_channel *channel);
/* Adds bytes of requests. Returns false if out of memory. */
bool client_feed(struct client *client, const void *bytes, size_t size);
/* No more bytes will come: the channel ends when all requests have their replies. */
void client_hang_up(struct client *client);
/* Takes no more requests: the channel ends when those that were taken have their replies. */
void client_refuse_more(struct client *client);
/* Like client_refuse_more(), and tells the sender at once that a long script is the reason
 * (FORWARD_CODEC_BUSY). Not from within on_request(). */
void client_refuse_more_as_busy(struct client *client);
/* Whether the client speaks RESP, and so expects that every node serves it. */
bool client_speaks_resp(const struct client *client);
/* Whether the connection is a forward channel. */
bool client_is_forwarded(const struct client *client);
/* How many requests of the channel the owner has taken, without the current one. */
uint64_t client_channel_taken(const struct client *client);
/* The `context` that the owner passed with the channel. */
void *client_channel_context(const struct client *client);
/* Tries again to send a forward channel's replies. Channels have no event for becoming writable. */
void client_retry(struct client *client);

struct clients_stats {
    uint64_t clients;           /* open connections */
    uint64_t encrypted;         /* those of them that speak TLS */
    uint64_t accepted, refused; /* refused: over the limit of connections or descriptors */
    uint64_t requests, malformed;
    uint64_t wrong_passwords, password_reads_failed; /* of PasswordFile */
    uint64_t closed_slow_reader, closed_slow_request, closed_memory;
    uint64_t memory_bytes; /* buffers in use */
};
void clients_stats(const struct clients *clients, struct clients_stats *stats);
/* Writes the addresses from which clients speak without TLS, without repetition: "10.0.0.3,10.0.0.4".
 * Looks at the newest CLIENTS_PLAIN_MAX of them. */
#define CLIENTS_PLAIN_MAX 256
#define CLIENTS_PLAIN_TEXT 512
void clients_list_plain(const struct clients *clients, char text[CLIENTS_PLAIN_TEXT]);
