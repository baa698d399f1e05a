/* Replies: the memory for them, the queue of each connection, and the sending at the end of a
 * turn. */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/connection.h"
#include "server/client/forward_codec.h"
#include "server/client/text/text.h"

/* -- Memory ------------------------------------------------------------------------------------ */

uint64_t clients_memory(const struct clients *clients)
{
    return clients->input_memory + clients->tls_memory + clients->pool.memory_bytes;
}

void client_release_reserved(struct client *client, uint64_t bytes)
{
    assert(bytes <= client->reserved_bytes && bytes <= client->clients->reserved_bytes);
    client->reserved_bytes -= bytes;
    client->clients->reserved_bytes -= bytes;
    client->clients->memory_was_released |= bytes > 0;
}

static bool has_memory(const struct clients *clients, size_t size)
{
    return size == 0 || clients_memory(clients) + size <= clients->memory_max;
}

static struct client *oldest_unfinished(const struct clients *clients, const struct client *except)
{
    for (const struct list_link *at = clients->unfinished.next; at != &clients->unfinished;
         at = at->next) {
        struct client *client = CONTAINER_OF(at, struct client, in_unfinished);
        if (client != except && client != clients->parsing)
            return client;
    }
    return NULL;
}

static struct client *oldest_stalled(const struct clients *clients, const struct client *except)
{
    for (const struct list_link *at = clients->stalled.next; at != &clients->stalled; at = at->next)
        if (CONTAINER_OF(at, struct client, in_stalled) != except)
            return CONTAINER_OF(at, struct client, in_stalled);
    return NULL;
}

bool clients_free_memory(struct clients *clients, const struct client *client, size_t size)
{
    while (!has_memory(clients, size)) {
        const char *why = "unfinished request, while memory for clients is used up";
        struct client *victim = oldest_unfinished(clients, client);
        if (victim == NULL) {
            why = "slow reader, while memory for clients is used up";
            victim = oldest_stalled(clients, client);
        }
        if (victim == NULL)
            return false;
        client_close_later(victim, why, &clients->stats.closed_memory);
    }
    return true;
}

/* -- Replies ----------------------------------------------------------------------------------- */

/* Queues bytes for the client. `shared`: the shared block that holds the bytes, if they need not be
 * copied; or NULL. */
static void put_shared(struct client *client, const void *bytes, size_t size, struct shared *shared)
{
    if (client->is_closing)
        return;
    struct clients *clients = client->clients;
    struct output *output = &client->output;
    const size_t growth = output_growth(output, size);
    /* No other connection is closed for one that has half of the memory. */
    bool is_put = output->size > clients->memory_max / 2
                      ? has_memory(clients, growth)
                      : clients_free_memory(clients, client, growth);
    if (is_put && shared != NULL)
        is_put = output_lend(output, &clients->pool, bytes, size, shared);
    else if (is_put)
        is_put = output_append(output, &clients->pool, bytes, size);
    if (is_put)
        clients->unsent_bytes += size;
    else
        client_close_later(client, "memory for clients is used up (ClientMemoryBytes)",
                           &clients->stats.closed_memory);
}

void client_put(struct client *client, const void *bytes, size_t size)
{
    if (!client->is_closing && output_fill(&client->output, bytes, size))
        client->clients->unsent_bytes += size;
    else
        put_shared(client, bytes, size, NULL);
}

static void put_lines(struct client *client, const struct reply *reply)
{
    size_t size = text_print_lines(reply, NULL, 0);
    uint8_t *bytes = malloc(size);
    if (bytes == NULL) {
        client_close_later(client, "out of memory", &client->clients->stats.closed_memory);
        return;
    }
    text_print_lines(reply, bytes, size);
    client_put(client, bytes, size);
    free(bytes);
}

static void put_text(struct client *client, const struct text_printed *printed)
{
    client_put(client, printed->head, printed->head_size);
    if (printed->value != NULL)
        client_put_value(client, printed->value);
}

void client_put_bytes(struct client *client, const struct kv_reply *value)
{
    if (value->reference != NULL) {
        put_shared(client, value->bytes, value->size, value->reference);
        return;
    }
    for (size_t at = 0, size; at < value->size; at += size) {
        size = steps_piece(&client->clients->owner.steps, value->size - at);
        put_shared(client, value->bytes + at, size, NULL);
    }
}

void client_put_value(struct client *client, const struct kv_reply *value)
{
    client_put_bytes(client, value);
    client_put(client, "\r\n", 2);
}

static void put_element(struct client *client, const struct forward_codec_element *element)
{
    uint8_t head[FORWARD_CODEC_ELEMENT_SIZE];
    struct kv_reply bytes;

    steps_add(&client->clients->owner.steps);
    forward_codec_encode_element(element, head, &bytes);
    client_put(client, head, sizeof head);
    if (bytes.size > 0)
        client_put_bytes(client, &bytes);
}

void client_refuse_more_as_busy(struct client *client)
{
    const struct forward_codec_element busy = {
        .kind = FORWARD_CODEC_BUSY,
        .content.number = (int64_t)client_channel_taken(client),
    };

    if (!client->is_ending)
        put_element(client, &busy);
    client_refuse_more(client);
}

/* A client matches replies to requests by their order alone. After one that is missing, cut short
 * or sent twice, it would take each for that of another request. */
static void close_without_reply(struct client *client)
{
    client_close_later(client, "a request has no whole answer: please report this bug", NULL);
}

/* Ends a reply that was sent element by element. One on a forward channel is checked by the node
 * that gets it. */
static void end_elements(struct client *client, bool noreply)
{
    struct clients *clients = client->clients;
    bool is_collected = clients->element_count > 0;

    clients->element_count = 0;
    if (is_collected) {
        const struct reply reply = text_reply_of(clients->elements);
        client_put_reply(client, &reply);
    } else if (client->session != NULL) {
        if (!session_end_reply(client, noreply))
            close_without_reply(client);
    } else if (client_is_forwarded(client)) {
        put_element(client, &(struct forward_codec_element){ .kind = FORWARD_CODEC_END });
        client_queue_flush(client);
    } else if (!noreply) {
        close_without_reply(client);
    }
}

/* `reply` NULL: it was sent element by element. */
static void end_reply(struct client *client, bool noreply, const struct reply *reply)
{
    if (client->users_known == USERS_ASKED)
        client_on_users_known(client, reply);
    else if (reply == NULL)
        end_elements(client, noreply);
    else if (session_facts(client->session).is_in_reply)
        close_without_reply(client);
    else if (!noreply)
        client_put_reply(client, reply);
}

void client_put_reply(struct client *client, const struct reply *reply)
{
    struct text_printed printed;

    if (client->is_closing)
        return;
    if (client_is_forwarded(client)) {
        put_element(client, &(struct forward_codec_element){ .kind = FORWARD_CODEC_REPLY,
                                                             .reply = *reply });
    } else if (client->session != NULL) {
        session_put_reply(client, reply);
    } else if (text_has_lines(reply)) {
        put_lines(client, reply);
    } else {
        text_print(reply, &printed);
        put_text(client, &printed);
    }
    client_queue_flush(client);
}

/* What to send instead of a value that is too large. It may be from a node with higher limits. */
static const struct kv_reply too_large = {
    .type = KV_REPLY_ERROR_TEXT,
    .bytes = (const uint8_t *)TEXT_TOO_LARGE,
    .size = sizeof TEXT_TOO_LARGE - 1,
};

bool client_can_get(const struct client *client, uint64_t size)
{
    return size <= clients_reply_fitting(client->clients->memory_max);
}

/* Collects all elements of a reply before it is sent. A reply of the text protocol begins with
 * facts that may come last. */
static void collect(void *context, const struct kv_reply *element)
{
    struct client *client = context;
    struct clients *clients = client->clients;

    if (client->is_open && !client->is_closing && clients->element_count < TEXT_ELEMENTS_MAX)
        clients->elements[clients->element_count++] =
            client_can_get(client, element->size) ? *element : too_large;
}

static void on_element(void *context, const struct kv_reply *element)
{
    struct client *client = context;

    if (!client->is_open || client->is_closing) {
        steps_add(&client->clients->owner.steps); /* millions more may follow */
        return;
    }
    if (!client_can_get(client, element->size))
        element = &too_large;
    if (client_is_forwarded(client)) {
        put_element(client, &(struct forward_codec_element){ .kind = FORWARD_CODEC_ELEMENT,
                                                             .content = *element });
        return;
    }
    session_put_element(client, element);
}

struct kv_listener client_listener(struct client *client)
{
    bool is_text = client->session == NULL && !client_is_forwarded(client);

    return (struct kv_listener){ .on_reply = is_text ? collect : on_element, .context = client };
}

void client_reply(struct client *client, const struct request *request, const struct reply *reply)
{
    assert(client->is_open && client->outstanding == 0); /* or it would overtake others */
    end_reply(client, request->noreply, reply);
}

void client_complete(struct client *client, bool noreply, const struct reply *reply)
{
    assert(client->outstanding > 0);
    uint32_t outstanding = client->outstanding--;
    client->is_blocked = false;
    if (!client->is_open) {
        if (client->outstanding == 0)
            client_free(client);
        return;
    }
    client->clients->outstanding--;
    client->clients->has_completed = true;
    retries_on_complete(client);
    client_release_reserved(client, client->reserved_bytes / outstanding);
    if (client->outstanding == 0)
        client->waits_for_all = false;
    end_reply(client, noreply, reply);
    if (client->is_ending)
        client_queue_flush(client);
    client_wake(client);
}

void client_begin_wait(struct client *client)
{
    client->is_blocked = true;
    client_release_reserved(client, client->reserved_bytes);
    if (client->is_readable)
        (void)transport_has_ended(client);
    if (client->has_hung_up) /* there will be no other event */
        client_close_later(client, NULL, NULL);
    client_wake(client);
}

bool client_is_gone(const struct client *client)
{
    return !client->is_open || client->is_closing;
}

uint32_t client_outstanding(const struct client *client)
{
    return client->outstanding;
}

uint64_t client_id(const struct client *client)
{
    return client->id;
}

uint64_t client_request_number(const struct client *client)
{
    return client->request_number;
}

uint64_t client_cookie(const struct client *client)
{
    return client->cookie;
}

void client_set_cookie(struct client *client, uint64_t cookie)
{
    client->cookie = cookie;
}

uint8_t client_holder(const struct client *client)
{
    return client->holder;
}

void client_set_holder(struct client *client, uint8_t holder)
{
    client->holder = holder;
}

/* -- Sending ----------------------------------------------------------------------------------- */

static void mark_progress(struct client *client, bool is_stalled)
{
    list_remove(&client->in_stalled);
    if (!is_stalled)
        return;
    client->stalled_ns = client->clients->now_ns;
    list_append(&client->clients->stalled, &client->in_stalled);
}

/* Makes one vectored write. If it is short, the socket is full, and an event will tell when it is
 * writable again. */
static void send_some(struct client *client)
{
    struct clients *clients = client->clients;
    struct iovec parts[OUTPUT_PARTS_MAX];
    int part_count = output_parts(&client->output, parts);
    size_t size = 0;
    for (int i = 0; i < part_count; i++)
        size += parts[i].iov_len;

    ptrdiff_t sent = transport_send(client, parts, part_count);
    if (sent < 0 && sent != -EAGAIN) {
        client_close_later(client, NULL, NULL); /* the client has closed: not worth a log line */
        return;
    }
    bool has_progress = sent > 0;
    client->is_send_blocked = sent < 0 || (size_t)sent < size || transport_has_unsent(client);
    if (has_progress) {
        output_consume(&client->output, &clients->pool, (size_t)sent);
        receipts_on_send(client, (size_t)sent);
        clients->unsent_bytes -= (size_t)sent;
        clients->memory_was_released = true;
    }
    bool is_newly_stalled = client->is_send_blocked && !is_linked(&client->in_stalled);
    if (has_progress || is_newly_stalled)
        mark_progress(client, client->is_send_blocked);
}

static bool may_send(const struct client *client)
{
    return (client->output.size > 0 || transport_has_unsent(client)) && !client->is_send_blocked &&
           !client->is_delayed;
}

void clients_flush(struct clients *clients)
{
    struct list_link due;
    uint32_t sends = 0;
    list_init(&due);
    list_move(&clients->flush, &due);
    while (!list_is_empty(&due) && sends < CLIENTS_TURN_SENDS) {
        struct client *client = CONTAINER_OF(due.next, struct client, in_flush);
        list_remove(&client->in_flush);
        if (may_send(client)) {
            send_some(client);
            sends++;
        }
        if (client_is_finished(client)) {
            client_close_or_linger(client);
            continue;
        }
        if (may_send(client))
            client_queue_flush(client); /* more parts than one call can send: next turn */
        client_wake(client);
    }
    list_move(&clients->flush, &due); /* the rest is first in the next turn */
    list_move(&due, &clients->flush);
}
