/* Encrypted connections: TLS over a socket, in the place of os_recv() and os_sendv(), with the same
 * results. Those between nodes are described here, those of clients in certificates.h.
 *
 * Nodes share a key: a line of ClusterKeyFile. TLS 1.3 proves to both sides that the other one has it
 * too, and draws new keys for each connection by ECDHE, so that who learns the key later cannot read
 * what was recorded before. There are no certificates, names or dates. The key proves the cluster, not
 * the node: which node speaks, its frames say (peer/frame.h).
 *
 * All bytes pass through memory: one os_recv() brings many records, and one os_sendv() takes many.
 * engine.h is what the library does for us; this part does the rest, and is the same in the
 * simulator.
 *
 * A caller that reads and writes by edge-triggered events can rely on this:
 *   - tls_recv() returns fewer bytes than asked for only if neither the socket nor the library has
 *     more.
 *   - tls_sendv() takes fewer bytes than given only if the socket is full, or the handshake is not
 *     over. Taken means encrypted: up to TLS_UNSENT_MAX bytes may still wait here, and go out with
 *     the next call, which may have no parts.
 *   - tls_is_blocked() says whether writing has to wait for an event, after each call of either
 *     function: tls_recv() may have to write, and ends the handshake. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/buffer.h"
#include "server/base/error.h"
#include "server/base/secrets.h"
#include "server/os/os.h"

/* Beyond this, nothing is encrypted before the socket has taken some. A record more may be there. */
#define TLS_UNSENT_MAX (64u << 10)
#define TLS_KEY_BYTES_MIN 32 /* of a line: who records a handshake can try out short keys */

/* Reads the keys from `file`. 0 or -errno, with `error` set. */
int tls_read_keys(struct secrets *keys, struct os *os, const char *file, struct error *error);

/* What connections have in common: the keys of the cluster, or certificates. It outlives them. */
struct tls_context;                                 /* opaque */
void tls_context_free(struct tls_context *context); /* accepts NULL */

/* For connections between nodes. NULL, with `error` set: the file is not good, or this program was
 * built without TLS. */
struct tls_context *tls_cluster_new(struct os *os, const char *file, struct error *error);
/* Reads the keys again, for new connections. The first is offered to other nodes, and all are
 * accepted. Returns 0; or -errno, with `error` set and the old keys valid. */
int tls_cluster_read(struct tls_context *context, const char *file, struct error *error);

struct tls; /* opaque: one connection */

enum tls_side { TLS_DIALLED, TLS_DIALS }; /* the latter speaks first */

/* From now on, the connection is encrypted. `unsent` are bytes that go before that, as they are: it
 * is emptied. `received` has come already, and belongs to the handshake. NULL: out of memory. */
struct tls *tls_new(struct tls_context *context, int fd, enum tls_side side, struct buffer *unsent,
                    const uint8_t *received, size_t size);
void tls_free(struct tls *tls); /* accepts NULL; does not close the socket */

/* Like os_recv() and os_sendv(). -EKEYREJECTED: the other side has none of our keys, or one of the
 * sides does not accept the other's certificate. -EPROTO: it does not speak TLS as it should, or its
 * bytes were changed on their way. -EPROTONOSUPPORT: a node that dials us has no cipher or group in
 * common with this system. */
ptrdiff_t tls_recv(struct tls *tls, void *bytes, size_t size);
ptrdiff_t tls_sendv(struct tls *tls, const struct iovec *parts, int part_count);

/* Tells the other side that nothing more will come, so that it need not suspect that the end was cut
 * off. Call it before os_shutdown(). */
void tls_end(struct tls *tls);

/* Whether both sides have proved who they are. */
bool tls_is_open(const struct tls *tls);
/* The other side has said that nothing more will come: tls_recv() returns 0 once all is read. */
bool tls_is_at_end(const struct tls *tls);
/* The same for who does not read now, though the socket is readable. What else it finds, tls_recv()
 * returns later: call that without waiting for an event. */
bool tls_look_for_end(struct tls *tls);
/* Encrypted bytes that wait for the socket, and whether there are any. */
size_t tls_unsent(const struct tls *tls);
bool tls_has_unsent(const struct tls *tls);
/* The memory that the connection takes, about. */
size_t tls_memory(const struct tls *tls);
/* The same, or the handshake is not over: an event will come. */
bool tls_is_blocked(const struct tls *tls);
