/* Connections to one or many nodes, with a deadline for every wait.
 *
 *     struct connection connection;
 *     connection_start(&connection, &network, &address);
 *     connection_send(&connection, "status\r\n", 8);
 *     while (connection.in.size < wanted && connection_wait(&connection, deadline_ns))
 *         ;
 *
 * Data can be sent before a connection is up: it leaves as soon as possible. A helper process looks
 * up names (os_lookup_open), since a name server that does not answer would delay all
 * connections.
 *
 * If the network has a TLS context, connections are encrypted, and nodes must have a certificate
 * for the host of their address. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/net/addresses.h"
#include "server/base/buffer.h"
#include "server/os/os.h"
#include "server/tls/certificates.h"

struct network {
    struct os *os;
    int lookup_fd;           /* to the helper process; -1: no name has been looked up yet */
    uint64_t ticket;         /* number of the newest look-up */
    struct tls_context *tls; /* owned; NULL: connections are not encrypted */
    bool may_be_plain;       /* a node that does not speak TLS is asked again without it */
};

enum connection_state {
    CONNECTION_LOOKING_UP,
    CONNECTION_STARTED, /* connecting to an address */
    CONNECTION_UP,
    CONNECTION_ENDED, /* `code` tells why; `in` still has the data that came before */
};

struct connection {
    struct network *network;
    struct address address;
    enum connection_state state;
    int code;    /* once ENDED: -errno, or 0 if the node closed the connection */
    bool was_up; /* the connection was accepted at some time */
    int fd;      /* -1: not connected */
    uint64_t ticket;
    struct os_address addresses[OS_ADDRESSES_MAX]; /* tried in this order */
    int address_count, address_next;
    struct tls *tls;    /* NULL: not encrypted. Kept until connection_close(), for its reason */
    bool is_plain;      /* the node does not speak TLS, and need not */
    bool may_have_more; /* the last read took all that it could: TLS may hold the rest */
    struct buffer in, out;
};

#define CONNECTION_READ_BYTES \
    (256u << 10) /* bytes read at once: the most that `in` holds beyond the awaited data */

void network_init(struct network *network, struct os *os);
void network_release(struct network *network);

void connection_start(struct connection *connection, struct network *network,
                      const struct address *address);
/* Copies the bytes. */
void connection_send(struct connection *connection, const void *bytes, size_t size);
void connection_close(struct connection *connection); /* accepts a connection that is all zero */

/* Waits until a connection has received data or changed its state. All connections in look-up must
 * be in `connections`. False: the time is up, or all have ended. */
bool connections_wait(struct connection *const *connections, int count, uint64_t deadline_ns);
bool connection_wait(struct connection *connection, uint64_t deadline_ns);
/* Waits until `in` has `size` bytes. False: they will not come, or not in time. */
bool connection_need(struct connection *connection, size_t size, uint64_t deadline_ns);
#define CONNECTION_LINE_MAX (64u << 10) /* nodes send no longer lines */
/* Waits until `in` has a whole line, `offset` bytes after the front. Returns its size with the line
 * end; 0: no line will come, or not in time. */
size_t connection_need_line(struct connection *connection, size_t offset, uint64_t deadline_ns);

#define CONNECTION_FAULT_MAX (ADDRESS_TEXT_MAX + OS_HOST_MAX + TLS_NAMES_MAX + 50)
struct connection_fault {
    char what[CONNECTION_FAULT_MAX]; /* "db0:9000 does not speak TLS yet" */
    char remedy[OS_HOST_MAX + 100];  /* what to do */
    bool is_about_certificate;       /* both sides speak TLS */
};
/* Whether it failed because one side speaks TLS and the other does not, or for a certificate. */
bool connection_find_fault(const struct connection *connection, struct connection_fault *fault);

/* Writes why a connection has ended, or why it did not answer in time, with the node's address.
 * Returns `text`. */
#define CONNECTION_REASON_MAX (sizeof(struct connection_fault) + 2)
const char *connection_reason(const struct connection *connection, char *text, size_t size);
