/* Ends connections: at once if nothing can be lost, otherwise when the client has received
 * everything. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "server/client/connection.h"
#include "server/client/frozen.h"

#define LINGER_NS 1000000000u /* the time that a client has to close its side */

static void release_output(struct client *client)
{
    struct clients *clients = client->clients;
    clients->unsent_bytes -= client->output.size;
    clients->memory_was_released |= client->output.size > 0;
    output_release(&client->output, &clients->pool);
    list_remove(&client->in_stalled);
}

void client_free(struct client *client)
{
    list_remove(&client->in_all);
    session_free(client->session);
    free(client->channel);
    free(client);
}

void client_close(struct client *client)
{
    struct clients *clients = client->clients;
    assert(client->is_open);
    transport_close(client);
    client->is_open = false;

    release_output(client);
    input_release(client);
    client_release_reserved(client, client->reserved_bytes);
    clients->outstanding -= client->outstanding;
    list_remove(&client->in_work);
    list_remove(&client->in_flush);
    list_remove(&client->in_unfinished);
    list_remove(&client->in_lingering);
    if (client->session != NULL) {
        session_close(client);
        client_thaw(client);
    }
    clients->stats.clients -= !client_is_forwarded(client);
    client_leave_operators(client);
    clients->accept_paused_ns = 0; /* a descriptor is free again */
    if (client->outstanding == 0)
        client_free(client);
    else if (client->is_blocked)
        clients->owner.on_unblock(clients->owner.context, client, CLIENT_HAS_LEFT);
}

void client_close_later(struct client *client, const char *why, uint64_t *counter)
{
    if (client->is_closing || !client->is_open)
        return;
    client->is_closing = true;
    release_output(client);
    transport_give_up(client);
    if (client != client->clients->parsing) /* otherwise the input is in use */
        input_release(client);
    list_remove(&client->in_unfinished);
    client_queue_flush(client);
    if (counter != NULL)
        ++*counter;
    if (why != NULL)
        clients_note(client->clients, "client connection closed", why);
}

void client_end(struct client *client)
{
    client->is_ending = true;
    client->swallow = 0;
    client_queue_flush(client);
}

bool client_is_finished(const struct client *client)
{
    return client->is_closing || (client->is_ending && client->outstanding == 0 &&
                                  client->output.size == 0 && !transport_has_unsent(client));
}

/* If a socket is closed with unread bytes, or receives more bytes afterwards, the system resets the
 * connection, and the client may lose replies that are still on their way. So the node only closes
 * its sending side. It discards further input until the client closes too, or its time is up. */
static void linger(struct client *client)
{
    struct clients *clients = client->clients;
    transport_shutdown(client);
    list_remove(&client->in_work);
    client->deadline_ns = clients->now_ns + LINGER_NS;
    list_append(&clients->lingering, &client->in_lingering);
    client_drop_input(client);
}

void client_drop_input(struct client *client)
{
    struct clients *clients = client->clients;
    ptrdiff_t count = transport_receive(client, clients->shared, CLIENT_SHARED_SIZE);
    if (count == 0)
        receipts_on_receive(client, 0);
    if (count == 0 || (count < 0 && count != -EAGAIN))
        client_close(client);
    else if (count == CLIENT_SHARED_SIZE || (count > 0 && client->has_hung_up))
        list_append(&clients->runnable, &client->in_work);
}

void client_close_or_linger(struct client *client)
{
    if (client->is_closing || client->is_at_end || client_is_forwarded(client))
        client_close(client); /* the end of a forward channel loses no replies */
    else if (!is_linked(&client->in_lingering) && transport_end(client))
        linger(client);
}
