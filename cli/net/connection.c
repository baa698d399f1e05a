#include "cli/net/connection.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POLL_NS_PER_MS 1000000u

void network_init(struct network *network, struct os *os)
{
    *network = (struct network){ .os = os, .lookup_fd = -1 };
}

static void end_lookups(struct network *network)
{
    if (network->lookup_fd >= 0)
        (void)os_close(network->os, network->lookup_fd); /* closing it ends the helper process */
    network->lookup_fd = -1;
}

void network_release(struct network *network)
{
    end_lookups(network);
    tls_context_free(network->tls);
    network->tls = NULL;
}

/* -- Connecting to an address ------------------------------------------------------------------ */

static void end(struct connection *connection, int code)
{
    if (connection->fd >= 0)
        /* no data can be lost by an error here */
        (void)os_close(connection->network->os, connection->fd);
    connection->fd = -1;
    connection->state = CONNECTION_ENDED;
    connection->code = code;
}

/* Connects to the next address of the host. `code`: why the previous address failed, which becomes
 * the connection's code if there is no other one. */
static void try_next_address(struct connection *connection, int code)
{
    if (connection->fd >= 0)
        (void)os_close(connection->network->os, connection->fd);
    connection->fd = -1;
    tls_free(connection->tls);
    connection->tls = NULL;
    while (connection->address_next < connection->address_count) {
        const struct os_address *address = &connection->addresses[connection->address_next++];
        connection->fd = os_connect(connection->network->os, address);
        if (connection->fd >= 0) {
            connection->state = CONNECTION_STARTED;
            return;
        }
        code = connection->fd;
    }
    end(connection, code);
}

/* -- Looking up names -------------------------------------------------------------------------- */

static void take_addresses(struct connection *connection, const struct os_lookup *lookup)
{
    if (lookup->count < 0) {
        end(connection, lookup->count);
        return;
    }
    connection->address_count = lookup->count;
    memcpy(connection->addresses, lookup->addresses, sizeof connection->addresses);
    try_next_address(connection, -ENOENT);
}

static void look_up(struct connection *connection)
{
    struct network *network = connection->network;
    const struct address *address = &connection->address;

    if (network->lookup_fd < 0)
        network->lookup_fd = os_lookup_open(network->os);
    connection->ticket = ++network->ticket;
    int code = network->lookup_fd < 0
                   ? network->lookup_fd
                   : os_lookup_start(network->os, network->lookup_fd, address->host, address->port,
                                     network->ticket);
    if (code == 0)
        return;
    /* without the helper process, look the name up here, even if that blocks */
    struct os_lookup lookup;
    lookup.count = os_resolve(network->os, address->host, address->port, lookup.addresses);
    take_addresses(connection, &lookup);
}

/* Takes the results of look-ups. Those of connections that were closed meanwhile are dropped. */
static bool take_lookups(struct connection *const *connections, int count)
{
    struct network *network = connections[0]->network;
    struct os_lookup lookup;
    bool has_moved = false;
    int code;

    while ((code = os_lookup_done(network->os, network->lookup_fd, &lookup)) > 0)
        for (int i = 0; i < count; i++)
            if (connections[i]->state == CONNECTION_LOOKING_UP &&
                connections[i]->ticket == lookup.ticket) {
                take_addresses(connections[i], &lookup);
                has_moved = true;
            }
    for (int i = 0; i < count && code < 0; i++) /* the helper process has ended */
        if (connections[i]->state == CONNECTION_LOOKING_UP) {
            end(connections[i], -EAGAIN);
            has_moved = true;
        }
    if (code < 0)
        end_lookups(network);
    return has_moved;
}

void connection_start(struct connection *connection, struct network *network,
                      const struct address *address)
{
    *connection = (struct connection){ .network = network, .address = *address, .fd = -1 };
    if (os_address_parse(network->os, address->host, address->port, &connection->addresses[0]) ==
        0) {
        connection->address_count = 1;
        try_next_address(connection, -ENOENT);
    } else {
        look_up(connection);
    }
}

void connection_close(struct connection *connection)
{
    if (connection->network != NULL && connection->fd >= 0)
        (void)os_close(connection->network->os, connection->fd);
    tls_free(connection->tls);
    buffer_release(&connection->in);
    buffer_release(&connection->out);
    *connection = (struct connection){ .fd = -1, .state = CONNECTION_ENDED };
}

/* -- Sending and receiving --------------------------------------------------------------------- */

static void reserve(struct buffer *buffer, size_t size)
{
    if (!buffer_reserve(buffer, size))
        abort(); /* server/os/process.c has printed "out of memory" */
}

void connection_send(struct connection *connection, const void *bytes, size_t size)
{
    reserve(&connection->out, size);
    buffer_add(&connection->out, bytes, size);
}

/* Sends as much as the socket takes. */
static void flush(struct connection *connection)
{
    struct buffer *out = &connection->out;
    struct tls *tls = connection->tls;

    while (connection->state == CONNECTION_UP &&
           (out->size > 0 || (tls != NULL && tls_has_unsent(tls)))) {
        const struct iovec part = { (void *)(uintptr_t)buffer_front(out), out->size };
        ptrdiff_t sent = tls != NULL ? tls_sendv(tls, &part, out->size > 0)
                                     : os_sendv(connection->network->os, connection->fd, &part, 1);
        if (sent == -EAGAIN)
            return;
        if (sent < 0) {
            /* The node has closed the connection. Its last answers can still be read, so the
             * connection ends only when they have been. */
            buffer_take(out, out->size);
            return;
        }
        buffer_take(out, (size_t)sent);
    }
}

/* Whether the node closed the connection, or answered in plain text, when it was asked for TLS. Only
 * then is it right to ask it without: it may have TLS, and a certificate that is not for us. */
static bool speaks_plain(const struct connection *connection, ptrdiff_t code)
{
    const char *reason = connection->tls == NULL ? NULL : tls_reason(connection->tls);

    if (connection->tls == NULL || tls_is_open(connection->tls))
        return false;
    return code == 0 || code == -ECONNRESET || code == -EPIPE ||
           (reason != NULL && strcmp(reason, "it does not speak TLS") == 0);
}

static void receive(struct connection *connection)
{
    struct buffer *in = &connection->in;

    reserve(in, CONNECTION_READ_BYTES);
    ptrdiff_t size = connection->tls != NULL
                         ? tls_recv(connection->tls, buffer_end(in), CONNECTION_READ_BYTES)
                         : os_recv(connection->network->os, connection->fd, buffer_end(in),
                                   CONNECTION_READ_BYTES);
    connection->may_have_more = size == CONNECTION_READ_BYTES;
    if (size > 0) {
        buffer_added(in, (size_t)size);
    } else if (size != -EAGAIN && connection->network->may_be_plain &&
               speaks_plain(connection, size)) {
        connection->is_plain = true;
        connection->address_next--; /* the same address again */
        try_next_address(connection, (int)size);
    } else if (size != -EAGAIN) {
        end(connection, (int)size);
    }
}

/* The connection was accepted. With TLS, this side speaks first. */
static void greet(struct connection *connection)
{
    struct buffer nothing = { 0 };

    connection->state = CONNECTION_UP;
    connection->was_up = true;
    if (connection->network->tls != NULL && !connection->is_plain) {
        connection->tls =
            tls_new(connection->network->tls, connection->fd, TLS_DIALS, &nothing, NULL, 0);
        if (connection->tls == NULL)
            abort();
        int code = tls_expect(connection->tls, connection->address.host);
        if (code < 0)
            end(connection, code);
        else
            receive(connection);
    }
    flush(connection);
}

/* -- Waiting ----------------------------------------------------------------------------------- */

static bool on_ready(struct connection *connection, short events)
{
    if (events == 0)
        return false;
    if (connection->state == CONNECTION_STARTED) {
        int code = os_connect_result(connection->network->os, connection->fd);
        if (code < 0) {
            try_next_address(connection, code);
            return true;
        }
        greet(connection);
        return true;
    }
    if (events & POLLOUT)
        flush(connection);
    if (events & (POLLIN | POLLHUP | POLLERR))
        receive(connection);
    return true;
}

static int timeout_ms(struct os *os, uint64_t deadline_ns)
{
    uint64_t now_ns = os_now_ns(os);

    if (deadline_ns == UINT64_MAX)
        return -1;
    if (deadline_ns <= now_ns)
        return 0;
    uint64_t ms = (deadline_ns - now_ns) / POLL_NS_PER_MS + 1;
    return ms < INT_MAX ? (int)ms : INT_MAX;
}

/* Whether it waits until the socket takes more. With TLS, what is in `out` may wait for an answer of
 * the node instead. */
static bool is_sending(const struct connection *connection)
{
    return connection->state == CONNECTION_STARTED ||
           (connection->tls != NULL ? tls_has_unsent(connection->tls) : connection->out.size > 0);
}

/* Fills `polls` with the events to wait for; false: there are none. */
static bool list_events(struct connection *const *connections, int count, struct pollfd *polls)
{
    bool looks_up = false, has_any = false;

    for (int i = 0; i < count; i++) {
        struct connection *connection = connections[i];
        flush(connection);
        /* poll() ignores an fd of -1 */
        polls[i] = (struct pollfd){ .fd = connection->fd, .events = POLLIN };
        if (is_sending(connection))
            polls[i].events |= POLLOUT;
        looks_up |= connection->state == CONNECTION_LOOKING_UP;
        has_any |= connection->fd >= 0;
    }
    polls[count] = (struct pollfd){ .fd = -1, .events = POLLIN };
    if (looks_up)
        polls[count].fd = connections[0]->network->lookup_fd;
    return has_any || looks_up;
}

/* Reads what poll() does not know of. Returns whether there was any. */
static bool take_rests(struct connection *const *connections, int count)
{
    bool has_moved = false;

    for (int i = 0; i < count; i++) {
        struct connection *connection = connections[i];
        if (connection->tls == NULL || !connection->may_have_more || connection->fd < 0)
            continue;
        receive(connection);
        has_moved = true;
    }
    return has_moved;
}

bool connections_wait(struct connection *const *connections, int count, uint64_t deadline_ns)
{
    struct pollfd *polls = calloc((size_t)count + 1, sizeof *polls);
    struct os *os = connections[0]->network->os;
    bool has_moved = take_rests(connections, count);

    if (polls == NULL)
        abort();
    while (!has_moved && list_events(connections, count, polls)) {
        int ready = poll(polls, (nfds_t)count + 1, timeout_ms(os, deadline_ns));
        if (ready < 0 && errno != EINTR)
            abort(); /* poll() fails here only if memory runs out */
        if (ready == 0)
            break;
        for (int i = 0; i < count && ready > 0; i++)
            has_moved |= on_ready(connections[i], polls[i].revents);
        if (ready > 0 && polls[count].revents != 0)
            has_moved |= take_lookups(connections, count);
    }
    free(polls);
    return has_moved;
}

bool connection_wait(struct connection *connection, uint64_t deadline_ns)
{
    return connections_wait(&connection, 1, deadline_ns);
}

bool connection_need(struct connection *connection, size_t size, uint64_t deadline_ns)
{
    while (connection->in.size < size)
        if (!connection_wait(connection, deadline_ns))
            return false;
    return true;
}

size_t connection_need_line(struct connection *connection, size_t offset, uint64_t deadline_ns)
{
    size_t looked_at = offset;

    for (;;) {
        const uint8_t *front = buffer_front(&connection->in);
        size_t size = connection->in.size;
        const uint8_t *end =
            size > looked_at ? memchr(front + looked_at, '\n', size - looked_at) : NULL;
        if (end != NULL)
            return (size_t)(end - front) + 1 - offset;
        looked_at = size > offset ? size : offset;
        if (size > offset + CONNECTION_LINE_MAX || !connection_wait(connection, deadline_ns))
            return 0;
    }
}

/* -- Reasons ----------------------------------------------------------------------------------- */

/* Why the certificate of a node is not accepted, or ours by the node. */
static void explain_certificate(const struct connection *connection, const char *address,
                                struct connection_fault *fault)
{
    static const char for_others[] = "its certificate is for ";
    const char *reason = tls_reason(connection->tls), *host = connection->address.host;

    if (reason == NULL)
        reason = strerror(-connection->code);
    if (strncmp(reason, for_others, sizeof for_others - 1) == 0) {
        (void)snprintf(fault->what, sizeof fault->what, "%s: %s, not %s", address, reason, host);
        (void)snprintf(fault->remedy, sizeof fault->remedy, "raftkv secure renew --name %s", host);
        return;
    }
    (void)snprintf(fault->what, sizeof fault->what, "%s: %s", address, reason);
    (void)snprintf(fault->remedy, sizeof fault->remedy, "%s",
                   strstr(reason, "expired") != NULL ? "raftkv secure renew"
                   : strstr(reason, "not valid before") != NULL
                       ? "compare the clock of this machine with that of the one that made it"
                   : connection->code == -EKEYREJECTED ? "see --ca and --cert"
                                                       : "its log says more");
}

/* Whether the node has answered that it needs TLS. */
static bool is_refused_in_plain(const struct connection *connection)
{
    static const char refusal[] = "this port needs TLS";

    return connection->tls == NULL && connection->in.size > 0 &&
           memmem(buffer_front(&connection->in), connection->in.size, refusal,
                  sizeof refusal - 1) != NULL;
}

bool connection_find_fault(const struct connection *connection, struct connection_fault *fault)
{
    char address[ADDRESS_TEXT_MAX];

    (void)address_text(&connection->address, address);
    fault->is_about_certificate = false;
    if (is_refused_in_plain(connection)) {
        (void)snprintf(fault->what, sizeof fault->what, "%s needs TLS", address);
        (void)snprintf(fault->remedy, sizeof fault->remedy,
                       "give --ca FILE, with the ca.crt of the cluster");
        return true;
    }
    if (connection->state != CONNECTION_ENDED || connection->tls == NULL ||
        tls_is_open(connection->tls))
        return false;
    if (!speaks_plain(connection, connection->code)) {
        explain_certificate(connection, address, fault);
        fault->is_about_certificate = connection->code == -EKEYREJECTED;
        return true;
    }
    (void)snprintf(fault->what, sizeof fault->what, "%s does not speak TLS yet", address);
    (void)snprintf(fault->remedy, sizeof fault->remedy,
                   "add a CertificateFile to its server.json, and let it read that");
    return true;
}

const char *connection_reason(const struct connection *connection, char *text, size_t size)
{
    char address[ADDRESS_TEXT_MAX];
    const char *host = connection->address.host;
    struct connection_fault fault;

    (void)address_text(&connection->address, address);
    if (connection_find_fault(connection, &fault))
        (void)snprintf(text, size, "%s: %s", fault.what, fault.remedy);
    else if (connection->state == CONNECTION_LOOKING_UP || connection->code == -EAGAIN)
        (void)snprintf(text, size, "no name server knows the address of '%s' now", host);
    else if (connection->state == CONNECTION_STARTED)
        (void)snprintf(text, size, "%s does not answer", address);
    else if (connection->state == CONNECTION_UP)
        (void)snprintf(text, size, "%s accepts connections, but does not answer", address);
    else if (connection->code == -ENOENT)
        (void)snprintf(text, size, "there is no host '%s'", host);
    else if (connection->code == -ECONNREFUSED)
        (void)snprintf(text, size, "nothing listens at %s", address);
    else if (connection->code == 0)
        (void)snprintf(text, size, "%s has closed the connection", address);
    else
        (void)snprintf(text, size, "%s: %s", address, strerror(-connection->code));
    return text;
}
