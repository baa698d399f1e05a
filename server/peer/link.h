/* A link: one connection to another node, or an unauthenticated one that has not sent a hello yet.
 * It moves bytes between a socket and two buffers, and remembers the events from the reactor.
 * peer.c and meet.c interpret the bytes and decide when to close a link.
 *
 * The reactor's dispatch only sets flags. All work happens in peers_turn() and peers_flush(), where
 * the time is known and no caller is using a link. One exception: large borrowed data is sent at
 * once, without a copy (peers_send()). */
#pragma once

#include "server/base/buffer.h"
#include "server/base/shared.h"
#include "server/peer/window.h"
#include "server/reactor.h"
#include "server/tls/tls.h"

/* The columns of the table in messages.c. */
enum link_state {
    LINK_UNAUTHENTICATED, /* has dialled us, and not sent its hello yet */
    LINK_GREETING,        /* dialled by us: waits for the answer to our hello */
    LINK_UP,              /* both hellos have been exchanged */
    LINK_TABLE_STATES,
    LINK_CALL = LINK_TABLE_STATES, /* dialled by us, and not connected yet */
};

/* Room for one read. It begins at the first size, and doubles up to the second when a read fills
 * it. */
#define LINK_READ_BYTES_MIN (8u << 10)
#define LINK_READ_BYTES_MAX (256u << 10)
#define LINK_NAME_MAX 192

/* How much of an entry has been sent or received in pieces. */
struct piecewise {
    uint64_t index, chain;
    uint32_t size, done;   /* bytes; 0: no entry */
    uint32_t idle_periods; /* since the last piece arrived */
};

struct link {
    struct os *os;
    struct reactor *reactor;
    struct reactor_source source;
    struct tls *tls; /* NULL: the connection is not encrypted */
    enum link_state state;
    bool is_ours;      /* dialled by us */
    struct peer *peer; /* the node at the other end; NULL for an unauthenticated link */
    char name[LINK_NAME_MAX];

    /* Events from the reactor that have not been handled yet. */
    bool readable;      /* there may be more to read */
    bool ended;         /* the other end has closed: read up to the end */
    bool writable;      /* the connection attempt has finished */
    bool write_blocked; /* the socket was full, or TLS begins: wait for an event */
    int broken;         /* -errno: the next turn drops the link; 0: no error */

    struct buffer input, output;
    size_t read_bytes;  /* room for the next read */
    size_t wanted;      /* the frame in `input` needs so many bytes to be complete */
    uint64_t part_term; /* the term of that frame if it is an append; otherwise 0 */
    size_t appended;    /* bytes of entries in the last append queued */
    uint64_t opened_ns, heard_ns, sent_ns;
    uint64_t timed_echo,
        timed_ns;     /* the echo that peers_time() waits for (0: none), and when it was sent */
    uint64_t trip_ns; /* the last measured round trip; 0: none */
    /* an unauthenticated link's hello waits for this echo (meet.c); 0: none */
    uint64_t pending_echo;
    bool has_rival; /* the echo was answered: another process has the same id */

    struct piecewise pieces_in, pieces_out; /* pieces.c */
    struct shared *pieces;                  /* the pieces received so far, or NULL */

    /* The second stream (frame.h), and the limit for data in flight. */
    struct buffer bulk_in, bulk_out;
    uint64_t bulk_received, bulk_sent; /* positions in the stream */
    struct window window;
};

/* Takes over `fd`, and closes it even on failure. NULL: `code` is set. */
struct link *link_new(struct os *os, struct reactor *reactor, int fd, enum link_state state,
                      uint64_t now_ns, int *code);
void link_free(struct link *link); /* accepts NULL; closes the socket */

/* From now on, the connection is encrypted. What is queued goes before that, as it is; what has come
 * after the first `used` bytes of `input` belongs to TLS. False: out of memory. */
bool link_encrypt(struct link *link, struct tls_context *cluster, size_t used);

/* Reads once, at most `size_max` bytes, into `input`. Returns the count; 0: nothing now; or -errno,
 * with -EPIPE for the end of the stream. */
ptrdiff_t link_receive(struct link *link, size_t size_max);
/* Whether link_send() has something to do. */
bool link_has_output(const struct link *link);
/* Writes `output` once. Returns the number of bytes sent. An error sets `broken`. */
size_t link_send(struct link *link);
/* Writes `output` once, with the `lent` bytes inserted after its first `front` bytes. What cannot
 * be sent now is copied to `output`. */
#define LINK_LENT_MAX 64
size_t link_send_lent(struct link *link, size_t front, const struct iovec *lent, int lent_count);
/* Frees memory left over from a peak. Call it from time to time. */
void link_tidy(struct link *link);
