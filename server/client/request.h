/* Requests and replies: the form that is common to all client protocols.
 *
 * A request about keys is an op (kv/op/op.h), to which the store replies element by element. All
 * other requests, and ops that are refused, get one struct reply.
 *
 * To add a command about keys to the text protocol, add a row in `text/parse.c`, and its reply in
 * `text/print.c`. To add another command, add its type as the last one here, the command in
 * `text/parse.c` or `text/admin.c` and in the text of `unknown_command`, and a row in the table in
 * `server/node/requests/dispatch.c`. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/kv.h"

enum request_type {
    REQUEST_OP, /* `op`, for the store */
    REQUEST_STATUS,
    REQUEST_VERSION,
    REQUEST_SNAPSHOT, /* saves this node's store to its disk */
    /* Operator commands: they have no key, and always get a reply. */
    REQUEST_MEMBERS,
    REQUEST_MEMBER_ADD,     /* id, host, ports */
    REQUEST_MEMBER_PROMOTE, /* id */
    REQUEST_MEMBER_REMOVE,  /* id */
    REQUEST_MEMBER_REPLACE, /* id (the old one), new_id, host, ports */
    REQUEST_TRANSFER,       /* of the leadership; id: the new leader */
    REQUEST_SNAPSHOT_SAVE,  /* name */
    REQUEST_AUTH,           /* never passed to the owner */
    /* ReadIndex, from another node: up to which index must it apply before it may read? */
    REQUEST_INDEX,
    REQUEST_SCRIPT,  /* `op`: a script, or a transaction with scripts (script_op.h) */
    REQUEST_SCRIPTS, /* `op`: SCRIPT LOAD, EXISTS or FLUSH (script_op.h) */
    REQUEST_WAIT,    /* `op`, blocking until there is something to take */
};

#define REQUEST_HOST_SIZE_MAX 253
#define REQUEST_NAME_SIZE_MAX 64

struct request {
    enum request_type type;
    bool noreply;
    /* The client gets no reply, so the request waits while the node is busy, and is not refused. */
    bool may_be_held;

    /* A read whose point is that this node has caught up, so it must not be forwarded. */
    bool is_for_this_node;
    bool freezes;        /* RAFTKV.FREEZE, whose op is a TYPE (frozen.h) */
    bool is_frozen;      /* it reads what the client has frozen */
    struct kv_op op;     /* its arguments are valid only during on_request() */
    struct kv_cost cost; /* of the op; all 0 if it is not known (client.h, value_size) */
    /* Identifies the ACL by which the client's node has allowed it (auth/acl.h). */
    uint64_t acl_hash;
    uint64_t term;    /* INDEX: the term of the node that asks; 0: unknown */
    uint64_t wait_ms; /* WAIT: at most so long; 0: for ever */

    const uint8_t *password; /* AUTH; borrowed, too. `name`: the user; none: the default one */
    uint32_t password_size;

    /* Only for operator commands. */
    uint32_t id, new_id;            /* 0 to 2^31 - 1 */
    uint16_t client_port, log_port; /* not 0 */
    uint8_t host_size, name_size;   /* 1 to REQUEST_HOST_SIZE_MAX, to REQUEST_NAME_SIZE_MAX */
    const char *host;               /* as a Host of server.json; borrowed, not NUL-terminated */
    const char *name; /* letters, digits, '.', '_', '-'; the first no '.' or '-'; borrowed */
};

/* The result of handling the request at the front of the input. */
enum step {
    STEP_DONE,      /* continue with the next request */
    STEP_NEEDS,     /* needs more bytes */
    STEP_WAITS,     /* waits for an event */
    STEP_NEXT_TURN, /* offer it again in the next turn */
    STEP_STARVES,   /* waits for memory */
    STEP_HELD,      /* the owner will accept it later */
    STEP_QUEUED,    /* the same, but after those that were queued earlier */
    STEP_ENDS,      /* the connection takes no more requests */
};

/* The error codes of text-protocol.md. Nodes send the numbers of this enum and the next one to each
 * other (forward_codec.h): add new ones at the end. */
enum reply_error {
    REPLY_REDIRECT,
    REPLY_UNAVAILABLE,
    REPLY_TIMEOUT,
    REPLY_NOT_FOUND,
    REPLY_VERSION_DIFFERS,
    REPLY_MALFORMED,
    REPLY_TOO_LARGE,
    REPLY_BUSY,
    REPLY_NO_SPACE,
    REPLY_REFUSED, /* only for operator commands: nothing was done */
    REPLY_ERROR_COUNT
};

enum reply_type {
    /* `version`. Snapshots: the index that they cover; member …: the index of its log entry. */
    REPLY_STORED,
    REPLY_DONE, /* transfer, auth */
    /* The store's reply about one key, for the text protocol: see text_reply_of(). */
    REPLY_DELETED,
    REPLY_VALUE,   /* get: `value` */
    REPLY_META,    /* getm: `value`, `version`, `ttl_ms` */
    REPLY_STATUS,  /* `text`: lines "name value\n" */
    REPLY_MEMBERS, /* `text`: a line for each member; `version`: this node's id */
    REPLY_PRODUCT, /* version: `text` */
    /* `error`; `text`: a sentence, "<host> <port>", or NULL. VERSION_DIFFERS: `version`. TOO_LARGE:
     * `version` is the limit if `text` is NULL. */
    REPLY_ERROR,
};

struct reply {
    enum reply_type type;
    enum reply_error error;
    uint64_t version;
    uint64_t ttl_ms; /* the remaining time; 0: never expires */
    const struct kv_reply *value;
    const char *text;
};
