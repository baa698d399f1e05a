#include "server/client/redis/receipts.h"

#include <stdlib.h>

#include "server/client/redis/state.h"

struct receipt {
    struct list_link in_awaited; /* of its connection */
    struct list_link in_quiet;   /* of all connections, ordered by `due_ns` */
    struct client *client;
    struct client_receipt name;
    uint64_t end; /* the connection's `sent_bytes` once the whole reply is sent */
    uint64_t due_ns;
};

void client_await_receipt(struct client *client, struct client_receipt name, uint64_t now_ns)
{
    struct receipts *receipts = &client->session->receipts;
    struct receipt *receipt = malloc(sizeof *receipt);

    if (receipt == NULL)
        abort();
    *receipt = (struct receipt){ .client = client,
                                 .name = name,
                                 .end = receipts->sent_bytes + client->output.size,
                                 .due_ns = now_ns + RECEIPT_QUIET_NS };
    list_append(&receipts->awaited, &receipt->in_awaited);
    list_append(&client->clients->redis->quiet, &receipt->in_quiet);
}

static void report(struct receipt *receipt, enum receipt_outcome outcome)
{
    const struct clients_owner *owner = &receipt->client->clients->owner;

    list_remove(&receipt->in_awaited);
    list_remove(&receipt->in_quiet);
    if (owner->on_receipt != NULL)
        owner->on_receipt(owner->context, receipt->name, outcome);
    free(receipt);
}

/* How many of the bytes sent the client's system has acknowledged, at least. A connection that is
 * closing has dropped output, so nothing is known of it. */
static uint64_t acknowledged_bytes(const struct client *client)
{
    const uint64_t sent = client->session->receipts.sent_bytes;

    if (client->is_closing)
        return 0;
    const uint64_t missing = transport_unacknowledged(client);
    return sent > missing ? sent - missing : 0;
}

void receipts_on_send(struct client *client, size_t size)
{
    if (client->session != NULL)
        client->session->receipts.sent_bytes += size;
}

void receipts_on_receive(struct client *client, size_t size)
{
    if (client->session == NULL || list_is_empty(&client->session->receipts.awaited))
        return;
    struct list_link *awaited = &client->session->receipts.awaited, *next;
    const uint64_t acknowledged = acknowledged_bytes(client);
    for (struct list_link *at = awaited->next; at != awaited; at = next) {
        struct receipt *receipt = CONTAINER_OF(at, struct receipt, in_awaited);
        next = at->next;
        if (receipt->end > acknowledged)
            return;
        report(receipt, size > 0 ? RECEIPT_RECEIVED : RECEIPT_CLOSED);
    }
}

void receipts_on_close(struct client *client)
{
    struct list_link *awaited = &client->session->receipts.awaited;

    while (!list_is_empty(awaited))
        report(CONTAINER_OF(awaited->next, struct receipt, in_awaited), RECEIPT_LOST);
}

uint64_t receipts_deadline_ns(const struct clients *clients)
{
    const struct list_link *quiet = &clients->redis->quiet;

    return list_is_empty(quiet) ? 0 : CONTAINER_OF(quiet->next, struct receipt, in_quiet)->due_ns;
}

void receipts_turn(struct clients *clients)
{
    struct list_link *quiet = &clients->redis->quiet;

    while (!list_is_empty(quiet) && receipts_deadline_ns(clients) <= clients->now_ns) {
        struct receipt *receipt = CONTAINER_OF(quiet->next, struct receipt, in_quiet);
        if (receipt->end <= acknowledged_bytes(receipt->client)) {
            report(receipt, RECEIPT_QUIET);
            continue;
        }
        receipt->due_ns = clients->now_ns + RECEIPT_QUIET_NS;
        list_remove(&receipt->in_quiet);
        list_append(quiet, &receipt->in_quiet);
    }
}
