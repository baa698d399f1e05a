/* Answers to clients that speak RESP: from the node, from the store, and from this layer. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/connection.h"
#include "server/client/redis/commands/pubsub.h"
#include "server/client/redis/commands/sentinel.h"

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

/* Short bytes go out with their header: one piece costs a third of three. */
static void put_piece(struct client *client, const struct kv_reply *answer)
{
    struct resp_printed printed;

    steps_add(&client->clients->owner.steps);
    resp_print(answer, client->session->version, &printed);
    const bool is_short =
        answer->reference == NULL && printed.head_size + answer->size + 2 <= sizeof printed.head;
    if (printed.has_bytes && is_short) {
        add(&printed, answer->bytes, answer->size);
        add(&printed, "\r\n", 2);
    }
    session_put(client, printed.head, printed.head_size);
    if (!printed.has_bytes || is_short)
        return;
    if (client->session->aside == NULL && !client->session->is_muted) {
        client_put_value(client, answer);
    } else {
        session_put(client, answer->bytes, answer->size);
        session_put(client, "\r\n", 2);
    }
}

/* -- From the node and the store --------------------------------------------------------------- */

void session_put_reply(struct client *client, const struct reply *reply)
{
    struct session *session = client->session;
    struct resp_printed printed;

    bool is_muted = session->is_muted;
    session->is_muted = false;
    session->is_watch_refused |= session->asked.count > 0 && session->on_told == NULL;
    session->asked.count = 0; /* the answer will not arrive */
    if (is_muted)
        return;
    if (reply->type == REPLY_STATUS) {
        session_put_status(client, reply->text);
        return;
    }
    if (reply->type == REPLY_MEMBERS) {
        session_put_members(client, reply->text, reply->version);
        return;
    }
    const char *word = retries_choose_word(client, reply);
    if (word == NULL)
        return;
    resp_print_refusal(word, reply, &printed);
    session_put(client, printed.head, printed.head_size);
}

/* The store's own limits. Its answer does not say to which command it belongs. */
static void note_limit(const struct client *client, enum kv_error error)
{
    static const struct {
        enum kv_error error;
        const char *command, *why;
    } limits[] = {
        { KV_TOO_MANY, "a command that lists", "a pattern takes too many steps" },
        { KV_TOO_LONG, "a command on strings", "a value is too long for ValueBytes, or for LCS" },
        { KV_TOO_MUCH, "a command on much data",
          "too much work, or an answer beyond half of ClientMemoryBytes" },
    };

    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        const struct kv_argument command = { (const uint8_t *)limits[i].command,
                                             (uint32_t)strlen(limits[i].command) };
        if (limits[i].error == error)
            session_note_limit(client, &command, limits[i].why);
    }
}

void session_tell(struct client *client, const struct kv_reply *answer)
{
    struct kv_reply counted;

    if (answer->type == KV_REPLY_ERROR)
        note_limit(client, answer->error);
    if (answer->form == KV_FORM_SUBSCRIBERS) {
        counted = *answer;
        clients_count_subscribers(client->clients, &counted);
        answer = &counted;
    }
    if (!session_hears(client->session, answer) && !session_says_own(client, answer))
        put_piece(client, answer);
}

void session_end_told(struct client *client)
{
    struct session *session = client->session;

    if (client->is_closing)
        return;
    if (session->asked.count > 0 && session->on_told != NULL)
        session->on_told(client);
    else if (session->asked.count > 0)
        session_say(client, KV_REPLY_OK);
    session->asked.count = 0;
    session->is_muted = false;
    session_forget_own(session);
    client_queue_flush(client);
}

/* -- From this layer --------------------------------------------------------------------------- */

bool session_is_silent(const struct session *session)
{
    return session->is_silent || session->skips > 0;
}

static void say(struct client *client, const struct kv_reply *answer)
{
    if (session_is_silent(client->session))
        return;
    put_piece(client, answer);
    client_queue_flush(client);
}

void session_say(struct client *client, enum kv_reply_type type)
{
    say(client, &(struct kv_reply){ .type = type });
}

void session_say_number(struct client *client, int64_t number)
{
    say(client, &(struct kv_reply){ .type = KV_REPLY_NUMBER, .number = number });
}

void session_say_bytes(struct client *client, const void *bytes, size_t size)
{
    say(client,
        &(struct kv_reply){ .type = KV_REPLY_BYTES, .bytes = bytes, .size = (uint32_t)size });
}

void session_say_text(struct client *client, const char *text)
{
    session_say_bytes(client, text, strlen(text));
}

void session_say_lines(struct client *client, const void *bytes, size_t size)
{
    char head[32];

    if (client->session->version == RESP_2 || session_is_silent(client->session)) {
        session_say_bytes(client, bytes, size);
        return;
    }
    session_put(client, head, (size_t)snprintf(head, sizeof head, "=%zu\r\ntxt:", size + 4));
    session_put(client, bytes, size);
    session_put(client, "\r\n", 2);
    client_queue_flush(client);
}

void session_say_pair(struct client *client, const char *name, const char *value)
{
    session_say_text(client, name);
    session_say_text(client, value);
}

void session_say_word(struct client *client, const char *word)
{
    say(client, &(struct kv_reply){ .type = KV_REPLY_STATUS,
                                    .bytes = (const uint8_t *)word,
                                    .size = (uint32_t)strlen(word) });
}

void session_say_array(struct client *client, int64_t count)
{
    say(client, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .number = count });
}

void session_say_set(struct client *client, int64_t count)
{
    say(client, &(struct kv_reply){ .type = KV_REPLY_ARRAY, .form = KV_FORM_SET, .number = count });
}

void session_say_map(struct client *client, int64_t count)
{
    say(client, &(struct kv_reply){ .type = KV_REPLY_MAP, .number = count });
}

void session_say_error(struct client *client, const char *text)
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
