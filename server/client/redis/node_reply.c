/* Replies from the node and the store, on their way to a RESP client. Some are for the session itself:
 * those to WATCH and SUBSCRIBE, and the placeholders in that to EXEC. */
#include <string.h>

#include "server/client/redis/commands/sentinel.h"
#include "server/client/redis/state.h"

void session_put_reply(struct client *client, const struct reply *reply)
{
    struct session *session = client->session;
    struct resp_printed printed;

    bool is_muted = session->is_muted;
    session->is_muted = false;
    session->is_watch_refused |= session->asked.count > 0 && session->on_reply == NULL;
    session->asked.count = 0; /* the reply will not arrive */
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

/* Logs that a limit of the store was hit. Its reply does not say for which command. */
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

/* How many nested elements this one announces. */
static uint64_t parts_of(const struct kv_reply *element)
{
    switch (element->type) {
    case KV_REPLY_MAP:
        return 2 * (uint64_t)element->number;
    case KV_REPLY_ARRAY:
    case KV_REPLY_PAIRS:
    case KV_REPLY_PAIR:
    case KV_REPLY_STREAMS:
    case KV_REPLY_STREAM:
        return (uint64_t)element->number;
    default:
        return 0;
    }
}

void session_put_element(struct client *client, const struct kv_reply *element)
{
    struct kv_reply counted;

    client->session->reply_balance += 1 - parts_of(element);
    if (element->type == KV_REPLY_ERROR)
        note_limit(client, element->error);
    if (element->form == KV_FORM_SUBSCRIBERS) {
        counted = *element;
        clients_count_subscribers(client->clients, &counted);
        element = &counted;
    }
    if (!session_consumes_reply(client->session, element) &&
        !session_put_own_reply(client, element))
        session_print(client, element);
}

bool session_end_reply(struct client *client, bool noreply)
{
    struct session *session = client->session;
    const bool is_complete = session->reply_balance == (noreply ? 0 : 1);

    session->reply_balance = 0;
    if (!is_complete || client->is_closing)
        return is_complete;
    if (session->asked.count > 0 && session->on_reply != NULL)
        session->on_reply(client);
    else if (session->asked.count > 0)
        session_reply(client, KV_REPLY_OK);
    session->asked.count = 0;
    session->is_muted = false;
    session_forget_own(session);
    client_queue_flush(client);
    return true;
}
