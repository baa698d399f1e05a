/* Accepts connections: up to the limit, and a few more for operators. All others are refused with
 * an error. */
#include <errno.h>
#include <stdlib.h>

#include "server/client/connection.h"
#include "server/client/text/text.h"
#include "server/client/tls_handshake.h"

#define ACCEPTS_PER_TURN 64
#define ACCEPT_PAUSE_NS 100000000u /* after running out of descriptors */

static const char all_in_use[] = "all client connections are in use (Clients)";
static const char all_in_use_resp[] = "-ERR max number of clients reached\r\n"; /* Redis's text */
/* The refusal for a TLS client, before any handshake: a fatal alert, internal_error (RFC 8446,
 * 6.2). */
static const uint8_t all_in_use_tls[] = { 21, 3, 3, 0, 2, 2, 80 };

/* -- The limit --------------------------------------------------------------------------------- */

static bool has_free_connection(const struct clients *clients)
{
    return clients->stats.clients - clients->operator_count < clients->limits.connections;
}

void client_leave_operators(struct client *client)
{
    if (is_linked(&client->in_operators))
        client->clients->operator_count--;
    list_remove(&client->in_operators);
}

bool client_may_ask(struct client *client, const struct request *request)
{
    bool needs_ordinary_connection = request->type == REQUEST_OP || request->type == REQUEST_SCRIPT;
    if (!is_linked(&client->in_operators))
        return true;
    if (needs_ordinary_connection && has_free_connection(client->clients))
        client_leave_operators(client);
    client->has_operated |= !needs_ordinary_connection;
    return !needs_ordinary_connection || !is_linked(&client->in_operators);
}

/* Chooses the refusal for a client's protocol, by the `size` bytes that were received into the
 * shared buffer and are discarded. `is_plain`: the connection is not encrypted. An empty result:
 * use the text protocol. */
static struct iovec find_refusal(const struct clients *clients, ptrdiff_t size, bool is_plain)
{
    const struct clients_limits *limits = &clients->limits;
    const bool speaks_tls = size > 0 ? clients->shared[0] == HANDSHAKE_BYTE : limits->needs_tls;

    if (speaks_tls && is_plain && limits->tls != NULL)
        return (struct iovec){ (void *)(uintptr_t)all_in_use_tls, sizeof all_in_use_tls };
    if (size > 0 && session_detect(clients->shared, (size_t)size) == SESSION_RESP)
        return (struct iovec){ (void *)(uintptr_t)all_in_use_resp, sizeof all_in_use_resp - 1 };
    return (struct iovec){ 0 };
}

void client_refuse(struct client *client)
{
    static const struct reply reply = { .type = REPLY_ERROR,
                                        .error = REPLY_BUSY,
                                        .text = all_in_use };
    struct clients *clients = client->clients;
    struct iovec refusal = { 0 };

    clients->stats.refused++;
    clients_note(clients, "client connection refused", all_in_use);
    if (transport_is_handshaking(client)) { /* no error can be sent before the handshake ends */
        client_close_later(client, NULL, NULL);
        return;
    }
    if (!client->has_protocol)
        refusal =
            find_refusal(clients, transport_receive(client, clients->shared, CLIENT_SHARED_SIZE),
                         client->tls == NULL);
    if (client->session != NULL)
        client_put(client, all_in_use_resp, sizeof all_in_use_resp - 1);
    else if (refusal.iov_len > 0)
        client_put(client, refusal.iov_base, refusal.iov_len);
    else
        client_put_reply(client, &reply);
    client_end(client);
}

/* -- Accepting --------------------------------------------------------------------------------- */

/* The spare descriptor is a timer, since any kind will do. */
void clients_hold_spare(struct clients *clients)
{
    if (clients->spare_fd < 0)
        clients->spare_fd = os_timer_create(clients->os);
    if (clients->spare_fd < 0)
        clients->spare_fd = -1;
}

static void refuse(struct clients *clients, int fd, const char *why)
{
    struct reply reply = { .type = REPLY_ERROR, .error = REPLY_BUSY, .text = why };
    struct text_printed printed;
    text_print(&reply, &printed);
    /* also reads the input; see linger() in close.c */
    struct iovec part =
        find_refusal(clients, os_recv(clients->os, fd, clients->shared, CLIENT_SHARED_SIZE), true);
    if (part.iov_len == 0)
        part = (struct iovec){ printed.head, printed.head_size };
    (void)os_sendv(clients->os, fd, &part, 1); /* the reply is optional, so it may fail */
    (void)os_recv(clients->os, fd, clients->shared, CLIENT_SHARED_SIZE);
    (void)os_close(clients->os, fd);
    clients->stats.refused++;
    clients_note(clients, "client connection refused", why);
}

/* When there are no more descriptors, closes the spare one, to accept the connection and refuse it
 * with an error. */
static void refuse_for_descriptors(struct clients *clients)
{
    if (clients->spare_fd >= 0) {
        (void)os_close(clients->os, clients->spare_fd);
        clients->spare_fd = -1;
        int fd = listener_accept(clients->listener, NULL);
        if (fd >= 0)
            refuse(clients, fd, "no more file descriptors");
        clients_hold_spare(clients);
        if (fd == -EAGAIN)
            return;
    }
    if (clients->spare_fd >= 0)
        return;
    clients->accept_paused_ns = clients->now_ns + ACCEPT_PAUSE_NS;
    clients_note(clients, "cannot accept client connections for now", "no more file descriptors");
}

/* The oldest connection on `operators` that has not yet sent an operator's request. */
static struct client *oldest_silent_operator(const struct clients *clients)
{
    for (const struct list_link *at = clients->operators.next; at != &clients->operators;
         at = at->next)
        if (!CONTAINER_OF(at, struct client, in_operators)->has_operated &&
            !CONTAINER_OF(at, struct client, in_operators)->is_ending)
            return CONTAINER_OF(at, struct client, in_operators);
    return NULL;
}

/* Makes space for a connection beyond the limit, which may be an operator's. Only its first request
 * will show that, so the oldest such connection that has sent nothing is refused instead. */
static bool make_space_for_operator(struct clients *clients)
{
    if (clients->operator_count < CLIENTS_OPERATORS_MAX)
        return true;
    struct client *silent = oldest_silent_operator(clients);
    if (silent == NULL)
        return false;
    client_refuse(silent);
    client_leave_operators(silent);
    return true;
}

static bool client_start(struct clients *clients, int fd)
{
    struct client *client = client_new(clients);
    if (client == NULL)
        return false;
    client->source = (struct reactor_source){
        .fd = fd, .phase = REACTOR_CLIENT, .on_ready = client_on_ready, .owner = client
    };
    if (reactor_add(clients->reactor, &client->source) < 0) {
        client_free(client);
        return false;
    }
    if (!has_free_connection(clients)) {
        list_append(&clients->operators, &client->in_operators);
        clients->operator_count++;
    }
    clients->stats.clients++;
    clients->stats.accepted++;
    return true;
}

static void accept_one(struct clients *clients)
{
    int fd = listener_accept(clients->listener, NULL);
    if (fd == -EAGAIN)
        return;
    if (fd == -EMFILE || fd == -ENFILE)
        refuse_for_descriptors(clients);
    else if (fd < 0) /* mostly out of memory: try again a little later */
        clients->accept_paused_ns = clients->now_ns + ACCEPT_PAUSE_NS;
    else if (!has_free_connection(clients) && !make_space_for_operator(clients))
        refuse(clients, fd, all_in_use);
    else if (!client_start(clients, fd))
        refuse(clients, fd, "out of memory");
}

bool clients_may_accept(const struct clients *clients)
{
    return !clients->is_stopped && clients->accept_paused_ns == 0 &&
           listener_is_ready(clients->listener);
}

void clients_accept(struct clients *clients)
{
    if (clients->accept_paused_ns != 0 && clients->accept_paused_ns <= clients->now_ns) {
        clients->accept_paused_ns = 0;
        clients_hold_spare(clients);
    }
    for (int i = 0; i < ACCEPTS_PER_TURN && clients_may_accept(clients); i++)
        accept_one(clients);
}

void clients_stop_listening(struct clients *clients)
{
    listener_close(clients->listener);
    if (clients->spare_fd >= 0)
        (void)os_close(clients->os, clients->spare_fd);
    clients->spare_fd = -1;
}
