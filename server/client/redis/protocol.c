/* The life of sessions and of what they share, as the connection core sees it (client/protocol.h). */
#include <stdlib.h>

#include "server/base/deadline.h"
#include "server/client/redis/arguments.h"
#include "server/client/redis/commands/pubsub.h"
#include "server/client/redis/pubsub/keyspace_events.h"
#include "server/client/redis/pubsub/subscriptions.h"
#include "server/client/redis/state.h"

#define BYTES_KEPT (4u << 20) /* of each part of struct session_memory, between turns */

/* -- All connections --------------------------------------------------------------------------- */

struct redis *redis_new(void)
{
    struct redis *redis = calloc(1, sizeof *redis);
    struct subscriptions *subscriptions = calloc(1, sizeof *subscriptions);

    if (redis == NULL || subscriptions == NULL) {
        free(redis);
        free(subscriptions);
        return NULL;
    }
    subscriptions_init(subscriptions);
    redis->subscriptions = subscriptions;
    keyspace_init(redis);
    list_init(&redis->leaving);
    list_init(&redis->quiet);
    return redis;
}

void redis_free(struct redis *redis)
{
    if (redis == NULL)
        return;
    subscriptions_release(redis->subscriptions);
    free(redis->subscriptions);
    command_scratch_release(&redis->memory.scratch);
    free(redis->memory.arguments);
    free(redis->memory.line);
    free(redis);
}

static void shrink(struct session_memory *memory)
{
    if (memory->scratch.capacity > BYTES_KEPT)
        command_scratch_release(&memory->scratch);
    if (memory->argument_capacity > BYTES_KEPT / sizeof *memory->arguments) {
        free(memory->arguments);
        memory->arguments = NULL;
        memory->argument_capacity = 0;
    }
}

void redis_turn(struct clients *clients)
{
    shrink(&clients->redis->memory);
    retries_turn(clients);
    receipts_turn(clients);
}

uint64_t redis_deadline_ns(const struct clients *clients)
{
    uint64_t deadline_ns = retries_deadline_ns(clients);

    sooner(&deadline_ns, receipts_deadline_ns(clients));
    return deadline_ns;
}

bool redis_is_busy(const struct clients *clients)
{
    return clients->redis->subscriptions->first != NULL;
}

/* -- Which protocol ---------------------------------------------------------------------------- */

/* First words that only Redis has. AUTH exists in both protocols, and means the text protocol. */
static const char *const redis_words[] = { "ping",   "hello",  "info",   "echo",  "command",
                                           "config", "client", "exists", "select" };
#define WORD_SIZE_MAX 7

enum session_speaks session_detect(const uint8_t *bytes, size_t size)
{
    size_t word_size = 0;

    /* `redis-cli --pipe` ends its input with an empty line, even if there is no other input. */
    for (; size > 2 && bytes[0] == '\r' && bytes[1] == '\n'; size -= 2)
        bytes += 2;
    if (bytes[0] == '*')
        return SESSION_RESP;
    while (word_size < size && word_size <= WORD_SIZE_MAX &&
           ((bytes[word_size] | 0x20) >= 'a' && (bytes[word_size] | 0x20) <= 'z'))
        word_size++;
    if (word_size > WORD_SIZE_MAX)
        return SESSION_TEXT;
    if (word_size == size)
        return SESSION_UNDECIDED;
    const struct kv_argument word = { bytes, (uint32_t)word_size };
    bool is_whole = bytes[word_size] == ' ' || bytes[word_size] == '\r' || bytes[word_size] == '\n';
    for (size_t i = 0; i < sizeof redis_words / sizeof redis_words[0] && is_whole; i++)
        if (argument_is(&word, redis_words[i]))
            return SESSION_RESP;
    return SESSION_TEXT;
}

/* -- One connection ---------------------------------------------------------------------------- */

bool session_begin(struct client *client)
{
    client->session = calloc(1, sizeof *client->session);
    if (client->session == NULL) {
        client_close_later(client, "out of memory", &client->clients->stats.closed_memory);
        return false;
    }
    client->session->client = client;
    list_init(&client->session->subscriptions);
    list_init(&client->session->receipts.awaited);
    client->session->version = RESP_2;
    client->session->memory = &client->clients->input_memory;
    client->session->began_ns = client->stalled_ns;
    client->session->last_ns = client->clients->now_ns;
    return true;
}

void session_close(struct client *client)
{
    session_unsubscribe_all(client);
    receipts_on_close(client);
    list_remove(&client->session->retries.in_leaving);
}

void session_free(struct session *session)
{
    if (session == NULL)
        return;
    session_release_lists(session);
    free(session);
}

size_t session_queued_bytes(const struct session *session)
{
    return session != NULL ? session->queued.size : 0;
}

struct session_facts session_facts(const struct session *session)
{
    if (session == NULL)
        return (struct session_facts){ .name = "" };
    return (struct session_facts){
        .name = session->name,
        .request_bytes = session->whole,
        .is_in_multi = session->is_in_multi,
        .is_in_reply = session->reply_balance != 0,
        .is_silent = session_is_silent(session),
        .is_skipping = resp_has_rest(&session->rest),
    };
}

bool session_on_acl_change(struct client *client)
{
    client->session->is_aborted |= client->session->is_in_multi;
    return session_may_keep_subscriptions(client);
}
