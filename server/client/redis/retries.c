#include "server/client/redis/retries.h"

#include <stddef.h>
#include <string.h>

#include "server/client/redis/state.h"

#define LEAVING(at) CONTAINER_OF(at, struct session, retries.in_leaving)

/* -- Closing between two pipelines ------------------------------------------------------------- */

static bool has_replied_to_all(const struct client *client)
{
    return client->outstanding == 0 && client->input_end == client->input_start &&
           client->output.size == 0;
}

static bool is_in_transaction(const struct session *session)
{
    return session->is_in_multi || session->watched.count > 0 || session->is_watch_refused;
}

static void look_later(struct client *client, uint32_t looks)
{
    struct retries *retries = &client->session->retries;

    list_remove(&retries->in_leaving);
    list_append(&client->clients->redis->leaving, &retries->in_leaving);
    retries->look_ns = client->clients->now_ns + RETRIES_LOOK_NS;
    retries->looks = looks;
}

static void close_soon(struct client *client)
{
    if (!is_linked(&client->session->retries.in_leaving))
        look_later(client, 0);
}

/* Checks a connection that is to be closed. It may stay if it was refused nothing and a leader is
 * back. */
static void look(struct client *client)
{
    struct retries *retries = &client->session->retries;
    const bool is_leaderless = client->clients->redis->why_leaderless != NULL;
    const bool is_busy =
        !has_replied_to_all(client) || client->is_readable || is_in_transaction(client->session);

    list_remove(&retries->in_leaving);
    if (client->is_ending || (!retries->is_refusing && !is_leaderless))
        return;
    if (retries->until_write > 0) {
        look_later(client, 0);
    } else if (is_busy && retries->looks < RETRIES_LOOKS_MAX) {
        look_later(client, retries->looks + 1);
    } else {
        client_note_once(client, "client connection ended",
                         is_leaderless ? "this node has no leader"
                                       : "it was told to try again or elsewhere");
        client_end(client);
    }
}

void retries_turn(struct clients *clients)
{
    while (!list_is_empty(&clients->redis->leaving) &&
           retries_deadline_ns(clients) <= clients->now_ns)
        look(LEAVING(clients->redis->leaving.next)->client);
}

uint64_t retries_deadline_ns(const struct clients *clients)
{
    return list_is_empty(&clients->redis->leaving)
               ? 0
               : LEAVING(clients->redis->leaving.next)->retries.look_ns;
}

void clients_set_leaderless(struct clients *clients, const char *why)
{
    const bool begins = why != NULL && clients->redis->why_leaderless == NULL;

    clients->redis->why_leaderless = why;
    for (struct list_link *at = clients->all.next; begins && at != &clients->all; at = at->next) {
        struct client *client = CONTAINER_OF(at, struct client, in_all);
        if (client->is_open && client->session != NULL)
            close_soon(client);
    }
}

/* -- The writes of a pipeline ------------------------------------------------------------------ */

/* A write without a reply does not count: no library repeats it, or learns that it was refused. */
static bool is_write(const struct request *request)
{
    const bool is_op = request->type == REQUEST_OP || request->type == REQUEST_WAIT;

    return !request->noreply &&
           (request->type == REQUEST_SCRIPT || (is_op && kv_op_is_write(&request->op)));
}

static bool is_blocking_pop(const struct request *request)
{
    return request->type == REQUEST_WAIT && kv_op_def(request->op.opcode)->blocks.put_back != NULL;
}

void retries_on_receive(struct client *client)
{
    if (client->session != NULL && has_replied_to_all(client))
        client->session->retries.has_written = false;
}

void retries_on_parse(struct client *client)
{
    client->session->retries.is_lone_pop = false;
}

void retries_on_pending(struct client *client, const struct request *request)
{
    if (client->session == NULL || !is_write(request))
        return;
    client->session->retries.until_write = client->outstanding;
    client->session->retries.has_written = true;
}

void retries_on_complete(struct client *client)
{
    if (client->session == NULL || client->session->retries.until_write == 0)
        return;
    client->session->retries.until_write--;
    if (is_linked(&client->session->retries.in_leaving))
        look_later(client, 0);
}

void client_expect_refusals(struct client *client)
{
    if (client->session != NULL)
        client->session->retries.until_write = 0;
}

/* -- Refusals ---------------------------------------------------------------------------------- */

bool retries_allow(struct client *client, const struct request *request, struct reply *refusal)
{
    if (client->session == NULL)
        return true;
    struct retries *retries = &client->session->retries;
    const char *why = client->clients->redis->why_leaderless;

    retries->is_lone_pop =
        is_blocking_pop(request) && !retries->has_written && client->outstanding == 0;
    if (!retries->is_refusing || !is_write(request))
        return true;
    *refusal = (struct reply){
        .type = REPLY_ERROR,
        .error = why != NULL ? REPLY_UNAVAILABLE : retries->refusal,
        .text =
            why != NULL ? why : "an earlier request of this connection was refused: connect again",
    };
    return false;
}

static void refuse_writes(struct client *client, enum reply_error error)
{
    client->session->retries.is_refusing = true;
    client->session->retries.refusal = error;
    close_soon(client);
}

void retries_on_tryagain(struct client *client)
{
    refuse_writes(client, REPLY_BUSY);
}

/* Whether the current command is PING, AUTH or HELLO. These run only while nothing else is pending,
 * so the error is theirs. */
static bool is_greeting(const struct session *session)
{
    const char *name = session->input != NULL ? session->last->name : "";

    return strcmp(name, "ping") == 0 || strcmp(name, "auth") == 0 || strcmp(name, "hello") == 0;
}

const char *retries_choose_word(struct client *client, const struct reply *reply)
{
    const struct retries *retries = &client->session->retries;
    const bool is_down = reply->error == REPLY_UNAVAILABLE || reply->error == REPLY_REDIRECT;

    if (retries->is_lone_pop && (is_down || reply->error == REPLY_TIMEOUT)) {
        client_note_once(client, "client connection ended",
                         "it was blocked, and this node cannot get it an element");
        client_end(client);
        return NULL;
    }
    if (!is_down && reply->error != REPLY_BUSY)
        return resp_word_of(reply->error);
    if (retries->until_write > 0)
        return "NOTDONE";
    refuse_writes(client, is_down ? REPLY_UNAVAILABLE : REPLY_BUSY);
    return is_down && is_greeting(client->session) && !retries->has_written
               ? "LOADING"
               : resp_word_of(reply->error);
}

bool retries_refuse_ping(struct client *client)
{
    const struct session *session = client->session;
    const char *why = client->clients->redis->why_leaderless;

    if (why == NULL || session->aside != NULL || session_is_silent(session))
        return false;
    client_put_reply(
        client, &(struct reply){ .type = REPLY_ERROR, .error = REPLY_UNAVAILABLE, .text = why });
    return true;
}
