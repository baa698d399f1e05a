#include "server/client/tls_handshake.h"

#include <stdlib.h>

#include "server/client/connection.h"

#define TURN_NS 2000000u
#define QUIET_NS 100000u         /* if the rest of a turn takes less, there is no other work */
#define MEMORY_BYTES (24u << 10) /* the memory of one TLS connection */

/* An idle TLS connection keeps its memory, and none of that can be freed for others. So together
 * they get at most half of the limit. */
static bool has_memory(struct clients *clients, const struct client *client)
{
    return clients->tls_memory + MEMORY_BYTES <= clients->memory_max / 2 &&
           clients_free_memory(clients, client, MEMORY_BYTES);
}

bool handshake_begin(struct client *client, const uint8_t *bytes, size_t size)
{
    struct clients *clients = client->clients;
    struct buffer nothing = { 0 };
    struct tls *tls = NULL;

    if (has_memory(clients, client))
        tls = tls_new(clients->limits.tls, client->source.fd, TLS_DIALLED, &nothing, bytes, size);
    if (tls != NULL)
        client->tls = calloc(1, sizeof *client->tls);
    if (client->tls == NULL) {
        tls_free(tls);
        client_close_later(client, "no memory for another one with TLS (ClientMemoryBytes)",
                           &clients->stats.closed_memory);
        return false;
    }
    clients->stats.encrypted++;
    client->tls->tls = tls;
    client->tls->is_handshaking = client->is_readable = true;
    client_wake(client);
    return true;
}

void handshake_look(struct client *client)
{
    if (!client->tls->is_handshaking || !tls_is_open(client->tls->tls))
        return;
    client->tls->is_handshaking = false;
}

uint64_t handshakes_budget_ns(const struct clients *clients, uint64_t now_ns)
{
    const uint64_t others_ns = now_ns - clients->shaken_ns;

    return others_ns < QUIET_NS || others_ns / 3 > TURN_NS ? TURN_NS : others_ns / 3;
}
