/* Writes RESP replies to a connection, for commands that need no store. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/redis/state.h"

void session_put(struct client *client, const void *bytes, size_t size)
{
    struct buffer *aside = client->session->aside;

    if (aside == NULL) {
        if (!client->session->is_muted)
            client_put(client, bytes, size);
        return;
    }
    if (!buffer_reserve(aside, size))
        abort();
    buffer_add(aside, bytes, size);
}

static void add(struct resp_printed *printed, const void *bytes, size_t size)
{
    if (size > 0)
        memcpy(printed->head + printed->head_size, bytes, size);
    printed->head_size += size;
}

/* A short value is copied into its header: one write to the output costs a third of three. */
void session_print(struct client *client, const struct kv_reply *element)
{
    struct resp_printed printed;

    steps_add(&client->clients->owner.steps);
    resp_print(element, client->session->version, &printed);
    const bool is_short =
        element->reference == NULL && printed.head_size + element->size + 2 <= sizeof printed.head;
    if (printed.has_bytes && is_short) {
        add(&printed, element->bytes, element->size);
        add(&printed, "\r\n", 2);
    }
    session_put(client, printed.head, printed.head_size);
    if (!printed.has_bytes || is_short)
        return;
    if (client->session->aside == NULL && !client->session->is_muted) {
        client_put_value(client, element);
    } else {
        session_put(client, element->bytes, element->size);
        session_put(client, "\r\n", 2);
    }
}

bool session_is_silent(const struct session *session)
{
    return session->is_silent || session->skips > 0;
}

static void put_unless_silent(struct client *client, const struct kv_reply *element)
{
    if (session_is_silent(client->session))
        return;
    session_print(client, element);
    client_queue_flush(client);
}

void session_reply(struct client *client, enum kv_reply_type type)
{
    put_unless_silent(client, &(struct kv_reply){ .type = type });
}

void session_reply_number(struct client *client, int64_t number)
{
    put_unless_silent(client, &(struct kv_reply){ .type = KV_REPLY_NUMBER, .number = number });
}

void session_reply_bytes(struct client *client, const void *bytes, size_t size)
{
    put_unless_silent(client, &(struct kv_reply){
                                  .type = KV_REPLY_BYTES, .bytes = bytes, .size = (uint32_t)size });
}

void session_reply_text(struct client *client, const char *text)
{
    session_reply_bytes(client, text, strlen(text));
}

void session_reply_lines(struct client *client, const void *bytes, size_t size)
{
    char head[32];

    if (client->session->version == RESP_2 || session_is_silent(client->session)) {
        session_reply_bytes(client, bytes, size);
        return;
    }
    session_put(client, head, (size_t)snprintf(head, sizeof head, "=%zu\r\ntxt:", size + 4));
    session_put(client, bytes, size);
    session_put(client, "\r\n", 2);
    client_queue_flush(client);
}

void session_reply_pair(struct client *client, const char *name, const char *value)
{
    session_reply_text(client, name);
    session_reply_text(client, value);
}

void session_reply_status(struct client *client, const char *word)
{
    put_unless_silent(client, &(struct kv_reply){ .type = KV_REPLY_STATUS,
                                                  .bytes = (const uint8_t *)word,
                                                  .size = (uint32_t)strlen(word) });
}

void session_reply_array(struct client *client, int64_t count)
{
    put_unless_silent(client, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .number = count });
}

void session_reply_set(struct client *client, int64_t count)
{
    put_unless_silent(
        client, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .form = KV_FORM_SET, .number = count });
}

void session_reply_map(struct client *client, int64_t count)
{
    put_unless_silent(client, &(struct kv_reply){ .type = KV_REPLY_MAP, .number = count });
}

void session_reply_error(struct client *client, const char *text)
{
    const struct command_input *input = client->session->input;
    struct resp_printed printed;

    if (input != NULL)
        client_note_refused(client, input->arguments, input->count, text);
    if (session_is_silent(client->session))
        return;
    resp_print_error(text, &printed);
    session_put(client, printed.head, printed.head_size);
    client_queue_flush(client);
}
