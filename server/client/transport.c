#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/connection.h"
#include "server/client/tls_handshake.h"

bool client_speaks_resp(const struct client *client)
{
    return client->session != NULL;
}

bool client_is_forwarded(const struct client *client)
{
    return client->channel != NULL;
}

uint64_t client_channel_taken(const struct client *client)
{
    return client->channel->taken;
}

void *client_channel_context(const struct client *client)
{
    return client->channel->ways.context;
}

/* -- Encrypted sockets ------------------------------------------------------------------------- */

bool transport_is_handshaking(const struct client *client)
{
    return client->tls != NULL && client->tls->is_handshaking;
}

bool transport_has_unsent(const struct client *client)
{
    return client->tls != NULL && client->tls->unsent > 0;
}

/* What waits for the socket goes out when that is writable, whatever else there is to send. */
static void count_tls(struct client *client, size_t unsent, size_t memory)
{
    struct clients *clients = client->clients;

    clients->unsent_bytes += unsent - client->tls->unsent;
    clients->tls_memory += memory - client->tls->memory;
    clients->memory_was_released |= memory < client->tls->memory;
    client->tls->unsent = unsent;
    client->tls->memory = memory;
}

void transport_give_up(struct client *client)
{
    if (client->tls != NULL)
        count_tls(client, 0, 0);
}

static void look_at_tls(struct client *client)
{
    count_tls(client, tls_unsent(client->tls->tls), tls_memory(client->tls->tls));
    client->is_send_blocked |= client->tls->unsent > 0;
    handshake_look(client);
}

/* The end may come with the last bytes, and then without another event. */
static ptrdiff_t receive_tls(struct client *client, void *bytes, size_t size)
{
    ptrdiff_t count = tls_recv(client->tls->tls, bytes, size);

    look_at_tls(client);
    client->has_hung_up |= tls_is_at_end(client->tls->tls);
    if (count == -EKEYREJECTED || count == -EPROTO)
        client_note_once(client, "client connection ended",
                         tls_reason(client->tls->tls) == NULL ? "TLS"
                                                              : tls_reason(client->tls->tls));
    return count;
}

bool transport_has_ended(struct client *client)
{
    if (client->tls == NULL)
        return false;
    client->has_hung_up |= tls_look_for_end(client->tls->tls);
    look_at_tls(client);
    return client->has_hung_up;
}

static ptrdiff_t send_tls(struct client *client, const struct iovec *parts, int part_count)
{
    ptrdiff_t count = tls_sendv(client->tls->tls, parts, part_count);

    look_at_tls(client);
    return count;
}

/* -- All --------------------------------------------------------------------------------------- */

ptrdiff_t transport_receive(struct client *client, void *bytes, size_t size)
{
    if (client->tls != NULL)
        return receive_tls(client, bytes, size);
    if (!client_is_forwarded(client))
        return os_recv(client->clients->os, client->source.fd, bytes, size);
    struct buffer *input = &client->channel->input;
    if (input->size == 0)
        return client->channel->has_ended ? 0 : -EAGAIN;
    if (size > input->size)
        size = input->size;
    memcpy(bytes, buffer_front(input), size);
    buffer_take(input, size);
    buffer_let_go(input);
    return (ptrdiff_t)size;
}

ptrdiff_t transport_send(struct client *client, const struct iovec *parts, int part_count)
{
    if (client->tls != NULL)
        return send_tls(client, parts, part_count);
    if (!client_is_forwarded(client))
        return os_sendv(client->clients->os, client->source.fd, parts, part_count);
    const struct clients_channel *ways = &client->channel->ways;
    size_t taken = ways->send(ways->context, parts, part_count);
    return taken == 0 ? -EAGAIN : (ptrdiff_t)taken;
}

bool transport_end(struct client *client)
{
    if (client->tls == NULL)
        return true;
    tls_end(client->tls->tls);
    look_at_tls(client);
    return !transport_has_unsent(client);
}

void transport_shutdown(struct client *client)
{
    if (client_is_forwarded(client))
        client->channel->has_ended = true; /* a forward channel has no client to wait for */
    else
        os_shutdown(client->clients->os, client->source.fd);
}

size_t transport_unacknowledged(const struct client *client)
{
    if (client_is_forwarded(client))
        return 0;
    return os_unacknowledged(client->clients->os, client->source.fd) +
           (client->tls != NULL ? client->tls->unsent : 0);
}

void transport_close(struct client *client)
{
    if (client->tls != NULL) {
        tls_end(client->tls->tls); /* the client may have ended it first, and waits for the same */
        count_tls(client, 0, 0);
        tls_free(client->tls->tls);
        free(client->tls);
        client->tls = NULL;
        client->clients->stats.encrypted--;
    }
    if (!client_is_forwarded(client)) {
        reactor_remove(client->clients->reactor, &client->source);
        (void)os_close(client->clients->os, client->source.fd);
        return;
    }
    const struct clients_channel ways = client->channel->ways;
    buffer_release(&client->channel->input);
    ways.on_end(ways.context, client->channel->taken);
}

/* -- Forward channels -------------------------------------------------------------------------- */

struct client *clients_open(struct clients *clients, const struct clients_channel *channel)
{
    struct client *client = client_new(clients);
    struct forward_channel *made = calloc(1, sizeof *made);

    if (client == NULL || made == NULL) {
        free(made);
        if (client != NULL)
            client_free(client);
        return NULL;
    }
    made->ways = *channel;
    client->channel = made;
    client->has_protocol = client->is_trusted = true;
    client->acl = NULL; /* each request carries its own ACL hash */
    return client;
}

bool client_feed(struct client *client, const void *bytes, size_t size)
{
    struct buffer *input = &client->channel->input;

    if (!buffer_reserve(input, size))
        return false;
    buffer_add(input, bytes, size);
    client->is_readable = true;
    client_wake(client);
    return true;
}

void client_hang_up(struct client *client)
{
    client->channel->has_ended = true;
    client->is_readable = client->has_hung_up = true;
    client_wake(client);
}

void client_refuse_more(struct client *client)
{
    client->channel->has_ended = true;
    if (!client->is_ending)
        client_end(client);
}

void client_retry(struct client *client)
{
    if (!client->is_open || !client->is_send_blocked)
        return;
    client->is_send_blocked = false;
    client_queue_flush(client);
}
