/* The transport of a connection: a socket, plain or encrypted, or a forward channel from another node, which
 * carries the requests of that node's clients (forward_codec.h). Everything else is the same for both. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "server/base/buffer.h"

struct client;

/* Where a forward channel sends its replies. */
struct clients_channel {
    void *context;
    uint32_t node; /* the other node */
    bool is_own;   /* that is this node, which has become the leader with requests on their way */
    /* Returns the number of bytes that were accepted; 0: none now, try again in a later turn. */
    size_t (*send)(void *context, const struct iovec *parts, int part_count);
    /* Called when the channel is closed, as the last call. `taken`: the number of its requests that
     * were passed to the owner. */
    void (*on_end)(void *context, uint64_t taken);
};

struct forward_channel {
    struct clients_channel ways;
    struct buffer input; /* bytes that transport_receive() has yet to return */
    bool has_ended;      /* no more input will come */
    uint64_t taken;
};

struct encryption {
    struct tls *tls;
    size_t unsent, memory; /* its share of the totals in struct clients */
    bool is_handshaking;   /* the handshake is not over */
};

/* Like the functions of os.h on the client's socket, or those of tls.h. */
ptrdiff_t transport_receive(struct client *client, void *bytes, size_t size);
ptrdiff_t transport_send(struct client *client, const struct iovec *parts, int part_count);
void transport_shutdown(struct client *client);
/* Tells an encrypted client that nothing more will come. Call it before transport_shutdown(), and
 * again if it returns false: the socket takes it later. */
bool transport_end(struct client *client);
/* Whether an encrypted client has sent close_notify while it is not being read. It then waits for
 * ours, and its socket reports nothing. Only for a connection that is readable, and stays so. */
bool transport_has_ended(struct client *client);
/* Whether its TLS handshake is not over. */
bool transport_is_handshaking(const struct client *client);
/* Whether encrypted bytes wait for the socket. */
bool transport_has_unsent(const struct client *client);
/* The connection will be closed at the end of the turn, so its memory no longer counts. */
void transport_give_up(struct client *client);
/* The bytes that were taken for sending, and that the client's system has not acknowledged. With TLS
 * they are counted as encrypted, which is more. */
size_t transport_unacknowledged(const struct client *client);
/* Closes the socket, or ends the channel. */
void transport_close(struct client *client);
