/* Reads input from sockets and parses it into requests.
 *
 * Most reads end at the end of a request. So all connections are read into one shared buffer, and
 * requests are parsed there, in place. A connection has its own buffer only while it has a
 * leftover: the front of a request, or requests that may not be processed yet. That buffer grows
 * with the received bytes, to at most twice their size, whatever size the request announces.
 *
 * Reading is edge-triggered. A short read means that nothing more is there, which saves a second
 * read. But only a separate read shows the end of the stream, so a connection that the client has
 * closed is read until the read returns 0. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/connection.h"
#include "server/client/encode.h"
#include "server/client/forward_codec.h"
#include "server/client/script_op.h"
#include "server/client/text/text.h"
#include "server/client/text/wrong_protocol.h"
#include "server/client/tls_handshake.h"

#define LEFTOVER_SIZE_MIN 64u
#define LARGE_INPUT_SIZE (1u << 20)
#define VALUE_REPLY_OVERHEAD 64u  /* the header and line end of a value's reply */
#define PRESSURE_READ_BYTES 2048u /* size of one read when more than half of the memory is in use */
#define AHEAD_BYTES_MAX (4u << 20) /* bytes that are read ahead while a client is blocked */
/* Forwarded scripts may wait for seconds behind a long one. They leave the rest to reads. */
#define SCRIPTS_AT_ONCE_BYTES (CLIENT_READS_AT_ONCE_BYTES / 8 * 7)

static size_t leftover_size(const struct client *client)
{
    return client->input_end - client->input_start;
}

/* -- Parsing ----------------------------------------------------------------------------------- */

/* Whether this node forwards requests to itself through the connection. They have reserved memory at
 * their clients' connections, until they are done. So they must not wait for memory again, nor in a
 * queue behind a request that does. */
static bool is_own_channel(const struct client *client)
{
    return client->channel != NULL && client->channel->ways.is_own;
}

/* The expected size of the reply to a read, as far as the owner knows it. */
static uint64_t reply_cost(const struct client *client, struct request *request)
{
    const struct clients *clients = client->clients;

    bool is_op = request->type == REQUEST_OP ||
                 (request->type == REQUEST_WAIT && !kv_op_is_write(&request->op));
    /* SCRIPT KILL must not wait for the memory of the scripts that wait for it. */
    if ((!is_op && (request->type != REQUEST_SCRIPT || script_is_kill(request))) ||
        (is_op && kv_record_type_of(&request->op) != KV_RECORD_OP)) /* the reply is one line */
        return 0;
    if (clients->owner.value_size == NULL)
        return clients->limits.value_bytes + VALUE_REPLY_OVERHEAD;
    /* The owner keeps a copy of a read. */
    const bool is_long_read =
        is_op && request->op.arguments_size > CLIENT_TURN_BYTES && !kv_op_is_write(&request->op);
    return (uint64_t)clients->owner.value_size(clients->owner.context, client, request) +
           VALUE_REPLY_OVERHEAD + (is_long_read ? request->op.arguments_size : 0);
}

/* Whether there is memory for the reply to a read. The replies of pending reads must fit the
 * limit of the connection, the memory for all connections, and the limit of a turn, since all
 * reads of a round are served in one turn. A single read is always admitted, even if its value
 * exceeds this node's limits. */
static enum step admit_read(const struct client *client, const struct request *request,
                            uint64_t cost)
{
    const struct clients *clients = client->clients;

    bool is_alone = client->outstanding == 0 && client->output.size == 0;
    uint64_t own = client->output.size + client->reserved_bytes + cost;
    if (!is_alone && own > clients->output_max - clients->output_max / 4)
        return STEP_WAITS;
    if (clients->reserved_bytes == 0 || is_own_channel(client))
        return STEP_DONE;
    /* A very large reply must be admitted some time even if there are always other reads. */
    uint64_t counted =
        cost < CLIENT_READS_AT_ONCE_BYTES / 2 ? cost : CLIENT_READS_AT_ONCE_BYTES / 2;
    /* All scripts have the same cost, so none fits before the first in the queue. */
    if (request->type == REQUEST_SCRIPT &&
        clients->reserved_bytes + counted > SCRIPTS_AT_ONCE_BYTES)
        return STEP_QUEUED;
    if (clients->reserved_bytes + counted > CLIENT_READS_AT_ONCE_BYTES)
        return STEP_STARVES;
    uint64_t all = clients_memory(clients) + clients->reserved_bytes + cost;
    return all > clients->memory_max - clients->memory_max / 4 ? STEP_STARVES : STEP_DONE;
}

static void count_pending(struct client *client, const struct request *request, uint64_t cost)
{
    client->outstanding++;
    client->clients->outstanding++;
    client->reserved_bytes += cost;
    client->clients->reserved_bytes += cost;
    retries_on_pending(client, request);
}

/* Replies to `auth`, and all requests that come before it. */
static enum step ask_for_password(struct client *client, const struct request *request)
{
    static const struct reply replies[] = {
        [PASSWORD_RIGHT] = { .type = REPLY_DONE },
        [PASSWORD_WRONG] = { .type = REPLY_ERROR,
                             .error = REPLY_REFUSED,
                             .text = "this is not the password" },
        [PASSWORD_UNREAD] = { .type = REPLY_ERROR,
                              .error = REPLY_BUSY,
                              .text = PASSWORD_UNREAD_TEXT },
    };
    static const struct reply none = {
        .type = REPLY_ERROR,
        .error = REPLY_REFUSED,
        .text = "this node asks for a password first: auth <password>",
    };

    const struct kv_argument name = { (const uint8_t *)request->name, request->name_size };

    if (!input_may_reply(client))
        return STEP_WAITS;
    client_put_reply(
        client, request->type != REQUEST_AUTH
                    ? &none
                    : &replies[client_authenticate(
                          client, request->name_size == 0 ? NULL : &name,
                          &(struct kv_argument){ request->password, request->password_size })]);
    return STEP_DONE;
}

static enum step refuse(struct client *client, const struct request *request,
                        const struct reply *refusal)
{
    if (!input_may_reply(client))
        return STEP_WAITS;
    client_reply(client, request, refusal);
    return STEP_DONE;
}

static enum step hand_over(struct client *client, const struct request *request, uint64_t cost)
{
    struct clients *clients = client->clients;

    switch (clients->owner.on_request(clients->owner.context, client, request)) {
    case CLIENT_REPLIED:
        clients->has_read_much = cost >= CLIENT_READS_AT_ONCE_BYTES / 2;
        break;
    case CLIENT_PENDING:
        count_pending(client, request, cost);
        break;
    case CLIENT_ALONE:
        assert(client->outstanding == 0);
        count_pending(client, request, cost);
        client->waits_for_all = true;
        break;
    case CLIENT_LATER:
        client->waits_for_all = client->outstanding > 0;
        return client->waits_for_all ? STEP_WAITS : STEP_NEXT_TURN;
    case CLIENT_FULL:
        clients->is_full = true;
        return STEP_NEXT_TURN;
    case CLIENT_NEXT_TURN:
        return STEP_NEXT_TURN;
    case CLIENT_HELD:
        return STEP_HELD;
    case CLIENT_QUEUED:
        return is_own_channel(client) ? STEP_HELD : STEP_QUEUED;
    }
    clients->stats.requests++;
    client->request_number = ++clients->request_numbers;
    return STEP_DONE;
}

/* Whether a request reads or writes keys. The internal reads of SUBSCRIBE and WATCH, whose replies
 * the client does not see, do not count. */
static bool is_about_keys(const struct request *request)
{
    if (request->type != REQUEST_OP)
        return request->type == REQUEST_SCRIPT || request->type == REQUEST_WAIT;
    return !kv_op_has_flag(&request->op, OP_INTERNAL_READ);
}

/* Whether a request must wait for current ACL users: those that the node executes without the store
 * do. A snapshot goes ahead without a leader, since an operator needs it when a cluster has lost
 * its majority. */
static enum users_need need_of(const struct client *client, const struct request *request)
{
    const bool is_snapshot =
        request->type == REQUEST_SNAPSHOT || request->type == REQUEST_SNAPSHOT_SAVE;

    if (client_is_unproven_guest(client) && is_about_keys(request))
        return USERS_NEEDED;
    if ((!is_snapshot && request->type != REQUEST_SCRIPTS) || !client_acl_may_be_stale(client))
        return USERS_NOT_NEEDED;
    return is_snapshot ? USERS_WANTED : USERS_NEEDED;
}

bool client_is_too_large_for_older(const struct request *request)
{
    const struct kv_op *op = &request->op;

    if (request->type != REQUEST_OP && request->type != REQUEST_SCRIPT &&
        request->type != REQUEST_WAIT)
        return false;
    return kv_record_of(op).value_size > KV_VALUE_SIZE_MAX ||
           (request->type == REQUEST_SCRIPT ? op->count : kv_op_argument_count(op)) >
               KV_OP_ARGUMENTS_MAX;
}

static enum step offer(struct client *client, struct request *request)
{
    static const struct reply too_large = { .type = REPLY_ERROR,
                                            .error = REPLY_REFUSED,
                                            .text = CLIENT_TOO_LARGE_FOR_OLDER };
    const struct clients *clients = client->clients;
    const bool is_text = client->session == NULL && !client_is_forwarded(client);
    struct kv_argument denied;
    const char *why = is_text ? acl_check_text(client->acl, request, &denied) : NULL;
    struct reply refusal = { .type = REPLY_ERROR, .error = REPLY_REFUSED, .text = why };
    enum step step;

    if (why != NULL && input_may_reply(client))
        acl_log_add(client, acl_denial_reason(why), &denied, NULL);
    if (why != NULL || !retries_allow(client, request, &refusal))
        return refuse(client, request, &refusal);
    /* The node at the other end of a forward channel has checked it, and may know the level sooner. */
    if (clients->level < ENTRY_LEVEL_0_3 && !client_is_forwarded(client) &&
        client_is_too_large_for_older(request))
        return clients->level_soon >= ENTRY_LEVEL_0_3 && !clients->is_stopped
                   ? STEP_HELD
                   : refuse(client, request, &too_large);
    if (!client_await_users(client, need_of(client, request), &step))
        return step;
    if (!client_may_ask(client, request)) {
        client->waits_for_all = client->outstanding > 0;
        if (client->waits_for_all)
            return STEP_WAITS;
        client_refuse(client);
        return STEP_ENDS;
    }
    uint64_t cost = reply_cost(client, request);
    if (cost > 0) {
        step = admit_read(client, request, cost);
        if (step != STEP_DONE)
            return step;
    }
    return hand_over(client, request, cost);
}

enum step input_ask(struct client *client, const struct request *request)
{
    return hand_over(client, request, 0);
}

enum step input_offer(struct client *client, const struct request *request)
{
    if (!client->is_trusted || request->type == REQUEST_AUTH)
        return ask_for_password(client, request);
    struct request offered = *request;
    if (!client_is_forwarded(client))
        offered.acl_hash = client_acl_hash(client);
    if (offered.op.arguments_size > KV_BREATH_BYTES && offered.type == REQUEST_OP) {
        const struct kv_breath breath = breath_of(&client->clients->owner.steps);
        kv_op_note_contents(&offered.op, &breath);
    }
    return offer(client, &offered);
}

bool input_may_reply(struct client *client)
{
    client->waits_for_all = client->outstanding > 0;
    return !client->waits_for_all;
}

/* Replies to a request that cannot be parsed. */
static enum step reply_to_malformed(struct client *client, const struct text_parsed *parsed)
{
    client->clients->stats.malformed++;
    if (!parsed->silent) {
        struct reply reply = { .type = REPLY_ERROR,
                               .error = parsed->error,
                               .text = parsed->text,
                               .version = parsed->limit };
        client_put_reply(client, &reply);
    }
    if (parsed->is_foreign)
        client_note_once(client, "client connection ended", parsed->text);
    client->swallow = parsed->swallow; /* 0 unless TEXT_SWALLOW */
    if (parsed->status != TEXT_FATAL)
        return STEP_DONE;
    client_end(client);
    return STEP_ENDS;
}

static enum step parse_text(struct client *client, const uint8_t *bytes, size_t size, size_t *used)
{
    struct text_parsed parsed = { 0 };
    text_parse(bytes, size, client->clients->limits.value_bytes, &parsed);
    enum step step = STEP_NEEDS;
    switch (parsed.status) {
    case TEXT_NEED_MORE:
        client->input_need = parsed.need;
        return STEP_NEEDS;
    case TEXT_REQUEST:
        step = input_offer(client, &parsed.request);
        break;
    case TEXT_SKIPPED:
        step = STEP_DONE;
        break;
    case TEXT_QUIT:
    case TEXT_ERROR:
    case TEXT_SWALLOW:
    case TEXT_FATAL:
        if (!input_may_reply(client))
            return STEP_WAITS;
        if (parsed.status == TEXT_QUIT) {
            client_end(client);
            return STEP_ENDS;
        }
        step = reply_to_malformed(client, &parsed);
        break;
    }
    if (step == STEP_DONE || step == STEP_ENDS)
        *used = parsed.used;
    return step;
}

/* Parses a request that another node forwards for its clients. That node has checked it. */
static enum step parse_forwarded(struct client *client, const uint8_t *bytes, size_t size,
                                 size_t *used)
{
    struct request request = { 0 };
    size_t needed;

    switch (forward_codec_decode_request(bytes, size, &request, &needed,
                                         &client->clients->owner.steps)) {
    case FORWARD_CODEC_NEED_MORE:
        client->input_need = needed;
        return STEP_NEEDS;
    case FORWARD_CODEC_BROKEN:
        client->channel->taken++; /* otherwise it would be sent again */
        client_close_later(client, "another node has sent what is no request",
                           &client->clients->stats.malformed);
        return STEP_ENDS;
    case FORWARD_CODEC_WHOLE:
        break;
    }
    enum step step = input_offer(client, &request);
    if (step == STEP_DONE) {
        *used = needed;
        client->channel->taken++;
    }
    return step;
}

static enum step refuse_plain(struct client *client)
{
    static const char resp[] = "-ERR this port needs TLS: redis-cli --tls, rediss://\r\n";
    static const struct reply reply = { .type = REPLY_ERROR,
                                        .error = REPLY_REFUSED,
                                        .text = "this port needs TLS: raftkv --connect tls://" };

    client_note_once(client, "client refused", "it does not speak TLS (ClientTls)");
    if (client->session != NULL)
        client_put(client, resp, sizeof resp - 1);
    else
        client_put_reply(client, &reply);
    client_end(client);
    return STEP_ENDS;
}

/* STEP_DONE: the protocol is known. */
static enum step begin_protocol(struct client *client, const uint8_t *bytes, size_t size,
                                size_t *used)
{
    const struct clients_limits *limits = &client->clients->limits;

    if (bytes[0] == HANDSHAKE_BYTE && client->tls == NULL && limits->tls != NULL) {
        *used = size;
        return handshake_begin(client, bytes, size) ? STEP_WAITS : STEP_ENDS;
    }
    enum session_speaks speaks = session_detect(bytes, size);
    if (speaks == SESSION_UNDECIDED) {
        client->input_need = size + 1;
        return STEP_NEEDS;
    }
    client->has_protocol = true;
    client_begin_login(client); /* its certificate is known by now */
    if (speaks == SESSION_RESP && !session_begin(client))
        return STEP_ENDS;
    return limits->needs_tls && client->tls == NULL ? refuse_plain(client) : STEP_DONE;
}

static enum step parse_one(struct client *client, const uint8_t *bytes, size_t size, size_t *used)
{
    if (!client->has_protocol) {
        enum step step = begin_protocol(client, bytes, size, used);
        if (step != STEP_DONE)
            return step;
    }
    if (client_is_forwarded(client))
        return parse_forwarded(client, bytes, size, used);
    return client->session != NULL ? session_parse(client, bytes, size, used)
                                   : parse_text(client, bytes, size, used);
}

static enum step swallow_some(struct client *client, const uint8_t *bytes, size_t size,
                              size_t *used)
{
    *used = text_swallow(&client->swallow, bytes, size);
    if (client->swallow == TEXT_SWALLOW_HTTP)
        client_note_once(client, "client connection ended", foreign_http);
    if (client->swallow >= TEXT_SWALLOW_HTTP) {
        client_end(client); /* the request already has its reply */
        return STEP_ENDS;
    }
    if (client->swallow == 0)
        return STEP_DONE;
    client->input_need = size - *used + 1;
    return STEP_NEEDS;
}

/* Parses as much of `bytes` as allowed, and sets `used` to its size. STEP_DONE: the budget is used
 * up, or nothing is left. */
static enum step parse_all(struct client *client, const uint8_t *bytes, size_t size,
                           struct input_budget *budget, size_t *used)
{
    enum step step = STEP_DONE;
    *used = 0;
    client->input_need = 1;
    while (step == STEP_DONE && *used < size && budget->requests > 0) {
        size_t step_used = 0;
        if (client->swallow != 0)
            step = swallow_some(client, bytes + *used, size - *used, &step_used);
        else if (!client_may_parse(client))
            step = STEP_WAITS;
        else
            step = parse_one(client, bytes + *used, size - *used, &step_used);
        *used += step_used;
        budget->requests -= step == STEP_DONE;
        if (client->clients->has_read_much) /* it reserved no memory that would stop the next one */
            budget->requests = 0;
        client->clients->has_read_much = false;
        if (step == STEP_DONE)
            client->users_known = USERS_NOT_ASKED;
    }
    return step;
}

/* -- Leftovers --------------------------------------------------------------------------------- */

/* How much of a buffer counts as memory for clients. The node at the other end of a forward channel has taken
 * the request by its own limits, and would send it again and again if it did not fit here. */
static size_t counted(const struct client *client, size_t capacity)
{
    return capacity > LARGE_INPUT_SIZE && client_is_forwarded(client) ? LARGE_INPUT_SIZE : capacity;
}

void input_release(struct client *client)
{
    client->clients->input_memory -= counted(client, client->input_capacity);
    client->clients->memory_was_released |= client->input_capacity > 0;
    free(client->input);
    client->input = NULL;
    client->input_start = client->input_end = client->input_capacity = client->input_space = 0;
}

/* A large buffer is allocated for the whole request at once, since moving it as it grows would
 * block the loop. The system provides the memory only when it is written. Of many arguments, `most`
 * covers only those whose size is known, so there the space doubles. */
static bool allocate(struct client *client, size_t capacity, size_t most)
{
    size_t space = capacity >= LARGE_INPUT_SIZE && most < SIZE_MAX ? most : capacity;
    if (capacity <= client->input_space)
        return true;
    if (space < 2 * client->input_space)
        space = 2 * client->input_space;
    uint8_t *input = realloc(client->input, space);
    if (input == NULL)
        return false;
    os_expect_use(client->clients->os, input, space);
    client->input = input;
    client->input_space = space;
    return true;
}

/* Grows the buffer to at least `size` bytes, by doubling, but not beyond `most`. */
static bool reserve(struct client *client, size_t size, size_t most)
{
    if (size <= client->input_capacity)
        return true;
    struct clients *clients = client->clients;
    size_t capacity = LEFTOVER_SIZE_MIN;
    while (capacity < size)
        capacity *= 2;
    if (capacity > most && size <= most)
        capacity = most;
    const size_t growth = counted(client, capacity) - counted(client, client->input_capacity);
    if (!clients_free_memory(clients, client, growth)) {
        client_close_later(client, "memory for clients is used up (ClientMemoryBytes)",
                           &clients->stats.closed_memory);
        return false;
    }
    if (!allocate(client, capacity, most)) {
        client_close_later(client, "out of memory", &clients->stats.closed_memory);
        return false;
    }
    clients->input_memory += growth;
    client->input_capacity = capacity;
    return true;
}

static void keep_leftover(struct client *client, const uint8_t *bytes, size_t size)
{
    client->input_start = client->input_end = 0;
    if (client->is_ending)
        size = 0;
    bool is_wasteful =
        client->input_capacity > LEFTOVER_SIZE_MIN && client->input_capacity / 4 > size;
    if (size == 0 || is_wasteful)
        input_release(client);
    if (size == 0 || !reserve(client, size, SIZE_MAX))
        return;
    memcpy(client->input, bytes, size);
    client->input_end = size;
}

static enum step parse_leftover(struct client *client, struct input_budget *budget)
{
    size_t used;
    enum step step = parse_all(client, client->input + client->input_start, leftover_size(client),
                               budget, &used);
    client->input_start += used;
    if (leftover_size(client) == 0 || client->is_ending)
        input_release(client);
    return step;
}

/* -- Receiving --------------------------------------------------------------------------------- */

/* Returns the number of bytes received, or 0. */
static size_t receive(struct client *client, uint8_t *bytes, size_t size,
                      struct input_budget *budget)
{
    struct clients *clients = client->clients;
    if (size > budget->bytes)
        size = budget->bytes;
    if (clients_memory(clients) > clients->memory_max / 2 && size > PRESSURE_READ_BYTES)
        size = PRESSURE_READ_BYTES;
    assert(size > 0);
    ptrdiff_t count = transport_receive(client, bytes, size);
    if (count >= 0)
        receipts_on_receive(client, (size_t)count);
    if (count > 0) {
        budget->bytes -= (size_t)count;
        if ((size_t)count < size && !client->has_hung_up)
            client->is_readable = false;
        return (size_t)count;
    }
    client->is_readable = false;
    if (count == 0)
        client->is_at_end = true;
    else if (count == -ENOMEM)
        client_close_later(client, "out of memory", &clients->stats.closed_memory);
    else if (count != -EAGAIN)
        client_close_later(client, NULL, NULL); /* reset by the client: not worth a log line */
    return 0;
}

static enum step receive_shared(struct client *client, struct input_budget *budget)
{
    uint8_t *shared = client->clients->shared;
    size_t size = leftover_size(client);
    if (size > 0)
        memcpy(shared, client->input + client->input_start, size);
    retries_on_receive(client);
    size_t count = receive(client, shared + size, CLIENT_TURN_BYTES, budget);
    if (count == 0)
        return STEP_NEEDS;
    size += count;
    if (size < client->input_need) {
        keep_leftover(client, shared, size);
        return STEP_NEEDS;
    }
    size_t used;
    enum step step = parse_all(client, shared, size, budget, &used);
    keep_leftover(client, shared + used, size - used);
    return step;
}

static enum step receive_in_place(struct client *client, struct input_budget *budget)
{
    size_t size = leftover_size(client);
    if (client->input_start > 0)
        memmove(client->input, client->input + client->input_start, size);
    client->input_start = 0;
    client->input_end = size;
    assert(client->input_need > size);
    const size_t known = session_facts(client->session).request_bytes;
    const size_t whole = known > client->input_need ? known : client->input_need;
    if (!reserve(client, size + 1, whole))
        return STEP_NEEDS;
    /* Reads only to the end of this request: what follows it belongs in the shared buffer. */
    size_t missing = whole - size;
    size_t space = client->input_capacity - size;
    client->input_end +=
        receive(client, client->input + size, missing < space ? missing : space, budget);
    if (leftover_size(client) < client->input_need)
        return STEP_NEEDS;
    return parse_leftover(client, budget);
}

/* -- The run ----------------------------------------------------------------------------------- */

/* Replies to a request that will never be complete: the client learns what was missing. If the rest
 * of the request was to be skipped, it already has its reply. In a forward channel, the other node
 * sends the request to the next leader. */
static void reply_to_unfinished(struct client *client)
{
    uint32_t limit_ms = client->clients->limits.request_timeout_ms;
    char missing[TEXT_MISSING_MAX], text[TEXT_MISSING_MAX + 64];
    struct reply reply = { .type = REPLY_ERROR, .error = REPLY_MALFORMED, .text = text };
    if (leftover_size(client) == 0 || client->swallow != 0 || client_is_forwarded(client) ||
        session_facts(client->session).is_skipping)
        return;
    if (client->session != NULL)
        snprintf(missing, sizeof missing, "the request is not complete");
    else
        text_missing(client->input + client->input_start, leftover_size(client), missing);
    if (client->is_at_end)
        snprintf(text, sizeof text, "%s before the end of the connection", missing);
    else if (!client->clients->is_stopped)
        snprintf(text, sizeof text, "%s within %" PRIu32 " ms (RequestTimeoutMs)", missing,
                 limit_ms);
    else
        reply = (struct reply){ .type = REPLY_ERROR,
                                .error = REPLY_UNAVAILABLE,
                                .text = "this node is stopping: use another one" };
    client->clients->stats.malformed += reply.error == REPLY_MALFORMED;
    client_put_reply(client, &reply);
}

/* Ends a connection after the end of its input, once everything is parsed; when this node stops,
 * once there is nothing more to read. */
static enum step end_if_at_end(struct client *client)
{
    bool is_at_end = client->is_at_end || client->is_cut_off || client->clients->is_stopped;
    if (!is_at_end || client->is_ending)
        return STEP_NEEDS;
    if (client->outstanding > 0 && leftover_size(client) > 0) {
        client->waits_for_all = client->is_cut_off = true;
        return STEP_WAITS;
    }
    reply_to_unfinished(client);
    input_release(client);
    client_end(client);
    return STEP_ENDS;
}

static enum step run_once(struct client *client, struct input_budget *budget)
{
    size_t size = leftover_size(client);
    if (size > 0 && size >= client->input_need)
        return parse_leftover(client, budget);
    if (!client->is_readable || client->is_cut_off)
        return end_if_at_end(client);
    if (budget->bytes == 0)
        return STEP_DONE;
    return size > CLIENT_LEFTOVER_SHARED ? receive_in_place(client, budget)
                                         : receive_shared(client, budget);
}

bool input_may_read_ahead(const struct client *client)
{
    const struct clients *clients = client->clients;

    return client->is_blocked && client->is_readable && !client_is_gone(client) &&
           client->input_end < AHEAD_BYTES_MAX &&
           clients_memory(clients) + client->input_capacity < clients->memory_max / 2;
}

/* Reads on while a client is blocked. A disconnect arrives only after all that was sent before it,
 * so pipelined requests must leave the socket, or an element could be popped for a client that has
 * gone. */
static enum step read_ahead(struct client *client, struct input_budget *budget)
{
    const size_t size = leftover_size(client);

    if (client->input_start > size) { /* no sooner, so that each byte is moved about once */
        memmove(client->input, client->input + client->input_start, size);
        client->input_start = 0;
        client->input_end = size;
    }
    while (budget->bytes > 0 && input_may_read_ahead(client) &&
           reserve(client, client->input_end + 1, SIZE_MAX))
        client->input_end += receive(client, client->input + client->input_end,
                                     client->input_capacity - client->input_end, budget);
    if (leftover_size(client) == 0)
        input_release(client);
    if (client->is_at_end || client->has_hung_up)
        client_close_later(client, NULL, NULL);
    return input_may_read_ahead(client) ? STEP_NEXT_TURN : STEP_WAITS;
}

enum step input_run(struct client *client, struct input_budget *budget)
{
    if (leftover_size(client) == 0)
        client->input_need = 1;
    if (client->is_blocked)
        return read_ahead(client, budget);
    while (client_may_parse(client)) {
        if (budget->requests == 0)
            return STEP_NEXT_TURN;
        bool could_receive = client->is_readable && budget->bytes > 0;
        bool could_parse = leftover_size(client) > 0 && leftover_size(client) >= client->input_need;
        enum step step = run_once(client, budget);
        if (step == STEP_NEXT_TURN || step == STEP_STARVES || step == STEP_HELD ||
            step == STEP_QUEUED)
            return step;
        if (step == STEP_WAITS || step == STEP_ENDS)
            return STEP_WAITS;
        if (!could_receive && !could_parse)
            return client->is_readable ? STEP_NEXT_TURN : STEP_WAITS;
    }
    return STEP_WAITS;
}
