#include "server/client/frozen.h"

#include "server/client/connection.h"

const struct kv_frozen *client_frozen(const struct client *client)
{
    return client->frozen;
}

bool client_freeze(struct client *client, const struct kv *kv, const struct kv_op *op,
                   uint64_t clock_ms)
{
    if (client->clients->frozen_count == CLIENTS_FROZEN_MAX)
        return false;
    client->frozen = kv_freeze(kv, op, clock_ms);
    client->clients->frozen_count += client->frozen != NULL;
    return true;
}

void client_thaw(struct client *client)
{
    client->clients->frozen_count -= client->frozen != NULL;
    kv_frozen_free(client->frozen);
    client->frozen = NULL;
}

void clients_close_frozen(struct clients *clients, const char *why)
{
    for (struct list_link *at = clients->all.next; at != &clients->all; at = at->next) {
        struct client *client = CONTAINER_OF(at, struct client, in_all);
        if (client->frozen == NULL)
            continue;
        client_thaw(client);
        client_close_later(client, why, NULL);
    }
}
