/* Client connections: their limits, their work in a turn, and their time-outs. accept.c accepts
 * connections, input.c reads requests, reply.c sends replies, and close.c ends connections.
 *
 * A client that behaves badly must not slow down the others. So there is a rule for each case:
 *
 *     floods of connections    a budget of accepts a turn; an error reply beyond the limit, except
 *                              for operators. The limit leaves descriptors for peers and files
 *     no descriptors left      a spare one is used to send a refusal; then accepting pauses
 *     endless requests         a budget of bytes and requests a turn, round-robin
 *     does not read replies    is not read beyond `output_soft`; a subscriber is closed beyond
 *                              `output_max`
 *     asks for large values    reads wait until there is room for their replies
 *     never ends a request     gets an error and is closed after the request time-out
 *     writes faster than disks writes wait; those of the text protocol with a reply are refused
 *     all of these together    a limit for all buffers; the longest idle holder is closed first
 *
 * Apart from that it is simple. A ready connection is put on the list of work. A turn goes through
 * that list once, and replies collect in the outputs. At the end of the turn, the flush sends each
 * output with one call. */
#include "server/client/client.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/deadline.h"
#include "server/client/connection.h"
#include "server/client/tls_handshake.h"

_Static_assert(REQUEST_HOST_SIZE_MAX == OS_HOST_MAX - 1, "a request names any host");

#define LISTEN_BACKLOG 1024
#define NOTE_INTERVAL_NS 100000000u
#define NOTE_AGAIN_NS UINT64_C(60000000000)
#define STALL_GRACE_NS 1000000000u /* how long a slow reader may hold memory that others need */
#define SMALL_REPLY_BYTES 128u     /* the reply to a request that returns no value */
#define CHANNEL_SHARE 16u          /* a forward channel has many clients, and 16 shares */
#define HELD_NS 20000000u          /* a held write is offered again after this at the latest */
/* A request is parsed again each time it is offered. So a large one that has to wait pauses for
 * LARGE_PAUSES times as long as that took. */
#define LARGE_REQUEST_BYTES (256u << 10)
#define LARGE_PAUSES 4u
/* Descriptors that are reserved for the rest of the node; if there are few, half of all. It needs
 * at most:
 *
 *     33  connections to LogPort that are not identified yet (PEERS_UNAUTHENTICATED_MAX), and its
 *         listener
 *     84  connection attempts to other nodes (PEERS_PLACES times REACH_CALLS_MAX); an open link
 *         has one, and another for the snapshot that is sent on it
 *     20  files: segments, open twice each, segments that entries are read from, incoming and
 *         outgoing snapshots, the lock, a directory that is flushed
 *     10  standard streams, epoll, timer, signals, flushes, the name resolver, the listener for
 *         clients, and the spare one
 *     16  operators (CLIENTS_OPERATORS_MAX)
 *     25  the admin port: its listener, and ADMIN_CONNECTIONS_MAX
 *
 * That is 188. A leader of 9 nodes that sends a snapshot to each of them needs about 75. */
#define RESERVED_DESCRIPTORS 192

/* -- One connection ---------------------------------------------------------------------------- */

bool clients_note(struct clients *clients, const char *message, const char *why)
{
    bool is_too_soon =
        clients->noted_ns != 0 && clients->now_ns - clients->noted_ns < NOTE_INTERVAL_NS;
    if (is_too_soon || clients->owner.on_note == NULL)
        return false;
    clients->noted_ns = clients->now_ns;
    clients->owner.on_note(clients->owner.context, message, why);
    return true;
}

const char *client_name(const struct client *client, char name[CLIENT_NAME_MAX])
{
    char text[64] = "(gone)";
    struct os_address address;

    if (client->channel != NULL)
        snprintf(text, sizeof text, "a client of node %" PRIu32, client->channel->ways.node);
    else if (client->is_open &&
             os_peer_address(client->clients->os, client->source.fd, &address) == 0)
        os_address_format(&address, text, sizeof text);
    const char *own = session_facts(client->session).name;
    snprintf(name, CLIENT_NAME_MAX, *own != '\0' ? "%s (%s)" : "%s", text, own);
    return name;
}

bool client_note(const struct client *client, const char *message, const char *what)
{
    char name[CLIENT_NAME_MAX], why[CLIENT_NAME_MAX + 128];

    snprintf(why, sizeof why, "%s: %s", client_name(client, name), what);
    return clients_note(client->clients, message, why);
}

void client_note_once(const struct client *client, const char *message, const char *what)
{
    struct clients *clients = client->clients;
    char name[CLIENT_NAME_MAX], host[PASSWORD_HOST_MAX];

    client_cut_host(client_name(client, name), host);
    const uint32_t hash = crc32c(crc32c(0, host, strlen(host)), what, strlen(what));
    struct clients_note *note = &clients->notes[hash % CLIENTS_NOTES_MAX];
    if ((note->hash != hash || note->ends_ns <= clients->now_ns) &&
        client_note(client, message, what))
        *note = (struct clients_note){ hash, clients->now_ns + NOTE_AGAIN_NS };
}

/* Whether the pipeline may get deeper. A forward channel may exceed the configured depth, as long
 * as small replies to all its pending requests fit a quarter of its output. */
static bool may_ask_more(const struct client *client)
{
    const struct clients *clients = client->clients;

    return client->outstanding < clients->limits.pipeline ||
           (client_is_forwarded(client) &&
            client->outstanding < clients->output_max / 4 / SMALL_REPLY_BYTES);
}

bool client_may_parse(const struct client *client)
{
    const struct clients *clients = client->clients;
    return client->is_open && !client->is_closing && !client->is_ending && !client->waits_for_all &&
           !client->is_delayed && may_ask_more(client) &&
           client->output.size <= clients->output_soft;
}

static bool has_input(const struct client *client)
{
    size_t size = client->input_end - client->input_start;
    return client->is_readable || client->is_at_end || client->is_cut_off ||
           client->clients->is_stopped || (size > 0 && size >= client->input_need);
}

struct client *client_new(struct clients *clients)
{
    struct client *client = calloc(1, sizeof *client);

    if (client == NULL)
        return NULL;
    client->clients = clients;
    client->id = client->request_number = ++clients->request_numbers;
    client->stalled_ns = clients->now_ns;
    client->is_open = true;
    client_begin_login(client);
    list_append(&clients->all, &client->in_all);
    return client;
}

/* Queues the connection as the last runnable one; a TLS handshake goes first in its own queue. */
static void queue_work(struct client *client)
{
    struct clients *clients = client->clients;

    list_append(transport_is_handshaking(client) ? clients->handshaking.next : &clients->runnable,
                &client->in_work);
}

void client_wake(struct client *client)
{
    if (is_linked(&client->in_work))
        return;
    if (client->is_blocked ? input_may_read_ahead(client)
                           : client_may_parse(client) && has_input(client))
        queue_work(client);
}

void client_queue_flush(struct client *client)
{
    if (!is_linked(&client->in_flush))
        list_append(&client->clients->flush, &client->in_flush);
}

void client_on_ready(void *owner, uint32_t events)
{
    struct client *client = owner;
    if (client->is_blocked && ((events & OS_HANGUP) != 0 ||
                               ((events & OS_READABLE) != 0 && transport_has_ended(client)))) {
        client_close(client); /* at once, or a push in this turn could serve it */
        return;
    }
    if (events & OS_HANGUP)
        client->has_hung_up = true;
    if (events & (OS_READABLE | OS_HANGUP))
        client->is_readable = true;
    if (events & (OS_WRITABLE | OS_HANGUP)) {
        client->is_send_blocked = false;
        if (client->output.size > 0 || transport_has_unsent(client))
            client_queue_flush(client);
    }
    if (is_linked(&client->in_lingering) && !is_linked(&client->in_work))
        list_append(&client->clients->runnable, &client->in_work);
    client_wake(client);
}

/* -- The turn ---------------------------------------------------------------------------------- */

static bool has_unfinished_request(const struct client *client)
{
    size_t size = client->input_end - client->input_start;
    bool has_part = size > 0 && size < client->input_need;
    /* A forward channel has no time-out: it is as fast as the link to the other node. */
    return !client->is_ending && !client->is_closing && !client_is_forwarded(client) &&
           (has_part || client->swallow != 0 || transport_is_handshaking(client));
}

/* The time-out covers a request from its first to its last byte. */
static void watch_request(struct client *client, bool is_new_request)
{
    bool is_unfinished = has_unfinished_request(client);
    if (is_new_request || !is_unfinished)
        list_remove(&client->in_unfinished);
    if (!is_unfinished || is_linked(&client->in_unfinished))
        return;
    struct clients *clients = client->clients;
    client->deadline_ns = clients->now_ns + (uint64_t)clients->limits.request_timeout_ms * 1000000u;
    list_append(&clients->unfinished, &client->in_unfinished);
}

static bool has_large_request(const struct client *client)
{
    return client->input_end - client->input_start > LARGE_REQUEST_BYTES ||
           session_queued_bytes(client->session) > LARGE_REQUEST_BYTES;
}

uint64_t client_held_until_ns(const struct client *client)
{
    const struct clients *clients = client->clients;

    if (clients->large_ns == 0)
        return clients->now_ns;
    const uint64_t now_ns = os_now_ns(clients->os);
    return now_ns + LARGE_PAUSES * (now_ns - clients->large_ns);
}

static enum step run_large(struct client *client, struct input_budget *budget)
{
    struct clients *clients = client->clients;

    if (clients->now_ns < client->held_until_ns)
        return STEP_HELD;
    clients->large_ns = os_now_ns(clients->os);
    const enum step step = input_run(client, budget);
    if (step == STEP_HELD || step == STEP_STARVES || step == STEP_QUEUED)
        client->held_until_ns = client_held_until_ns(client);
    clients->large_ns = 0;
    return step;
}

/* Connections that have to wait after some requests in this turn. They are queued after those that
 * have had none, or one pipeline would take all capacity that becomes free. */
struct served {
    struct list_link held, starved;
};

static enum step run_client(struct client *client, struct input_budget *total,
                            struct served *served)
{
    struct clients *clients = client->clients;
    uint32_t share = client_is_forwarded(client) ? CHANNEL_SHARE : 1;
    const struct input_budget given = { share * CLIENT_TURN_BYTES, share * CLIENT_TURN_REQUESTS };
    struct input_budget budget = given;
    if (is_linked(&client->in_lingering)) {
        total->bytes -= total->bytes < CLIENT_SHARED_SIZE ? total->bytes : CLIENT_SHARED_SIZE;
        client_drop_input(client);
        return STEP_WAITS;
    }
    clients->parsing = client;
    enum step step =
        has_large_request(client) ? run_large(client, &budget) : input_run(client, &budget);
    clients->parsing = NULL;

    size_t bytes = given.bytes - budget.bytes;
    uint32_t requests = given.requests - budget.requests;
    total->bytes -= bytes < total->bytes ? bytes : total->bytes;
    total->requests -= requests < total->requests ? requests : total->requests;
    watch_request(client, requests > 0);
    if (step == STEP_WAITS)
        return step; /* client_wake() puts it back on the list when something changes */
    list_remove(&client->in_work);
    if (step == STEP_HELD)
        clients->held_until_ns = clients->now_ns + HELD_NS;
    if (step == STEP_QUEUED)
        clients->queued_until_ns = clients->now_ns + HELD_NS;
    struct list_link *held = requests > 0 ? &served->held : &clients->held;
    struct list_link *starved = requests > 0 ? &served->starved : &clients->starved;
    if (step == STEP_NEXT_TURN)
        queue_work(client);
    else if (step == STEP_QUEUED)
        list_append(&clients->queued, &client->in_work);
    else
        list_append(step == STEP_STARVES ? starved : held, &client->in_work);
    return step;
}

static bool has_budget(const struct input_budget *total)
{
    return total->bytes > 0 && total->requests > 0;
}

static void run_list(struct clients *clients, struct list_link *due, struct input_budget *total,
                     struct served *served)
{
    while (!list_is_empty(due) && has_budget(total) && !clients->is_full) {
        struct client *client = CONTAINER_OF(due->next, struct client, in_work);
        list_remove(&client->in_work);
        (void)run_client(client, total, served);
    }
}

/* Serves the queue until a connection has to wait again. That one stays first, unless it has had
 * some requests taken. */
static void run_queued(struct clients *clients, struct input_budget *total, struct served *served)
{
    clients->queued_until_ns = clients->now_ns;
    while (!list_is_empty(&clients->queued) && has_budget(total)) {
        struct client *client = CONTAINER_OF(clients->queued.next, struct client, in_work);
        const uint32_t requests = total->requests;
        list_remove(&client->in_work);
        if (run_client(client, total, served) != STEP_QUEUED)
            continue;
        if (total->requests == requests) {
            list_remove(&client->in_work);
            list_append(clients->queued.next, &client->in_work);
        }
        return;
    }
}

static void run_handshakes(struct clients *clients, struct input_budget *total,
                           struct served *served)
{
    if (list_is_empty(&clients->handshaking))
        return;
    const uint64_t begun_ns = os_now_ns(clients->os);
    const uint64_t end_ns = begun_ns + handshakes_budget_ns(clients, begun_ns);
    do {
        struct client *client = CONTAINER_OF(clients->handshaking.next, struct client, in_work);
        list_remove(&client->in_work);
        (void)run_client(client, total, served);
        clients->shaken_ns = os_now_ns(clients->os);
    } while (!list_is_empty(&clients->handshaking) && clients->shaken_ns < end_ns);
}

void clients_offer_held(struct clients *clients)
{
    clients->has_completed = true;
}

static bool may_offer_held(const struct clients *clients)
{
    return !list_is_empty(&clients->held) &&
           (clients->has_completed || clients->held_until_ns <= clients->now_ns);
}

static void run_clients(struct clients *clients)
{
    struct input_budget total = { CLIENTS_TURN_BYTES, CLIENTS_TURN_REQUESTS };
    struct list_link due, fresh;
    struct served served;
    list_init(&due);
    list_init(&fresh);
    list_init(&served.held);
    list_init(&served.starved);
    if (clients->memory_was_released)
        list_move(&clients->starved, &due);
    clients->memory_was_released = false;
    if (may_offer_held(clients))
        list_move(&clients->held, &due);
    clients->has_completed = false;
    list_move(&clients->runnable, &fresh);
    clients->is_full = false;
    run_handshakes(clients, &total, &served);
    run_list(clients, &due, &total, &served);
    run_queued(clients, &total, &served);
    list_move(&fresh, &due);
    run_list(clients, &due, &total, &served);
    list_move(&served.held, &clients->held);
    list_move(&served.starved, &clients->starved);
    list_move(&clients->runnable, &due); /* the rest is first in the next turn */
    list_move(&due, &clients->runnable);
}

static void expire_requests(struct clients *clients)
{
    while (!list_is_empty(&clients->unfinished)) {
        struct client *client =
            CONTAINER_OF(clients->unfinished.next, struct client, in_unfinished);
        if (client->deadline_ns > clients->now_ns)
            return;
        list_remove(&client->in_unfinished);
        if (!client_may_parse(client)) {
            watch_request(client, true); /* this node does not read it: the time-out begins again */
        } else if (client->output.size > 0 || client->is_cut_off ||
                   transport_is_handshaking(client)) {
            client_close_later(client, "request not complete in time (RequestTimeoutMs)",
                               &clients->stats.closed_slow_request);
        } else {
            clients->stats.closed_slow_request++;
            client_note(client, "client connection ended",
                        "request not complete in time (RequestTimeoutMs)");
            client->is_cut_off = true;
            client_wake(client);
        }
    }
}

static void expire_lingering(struct clients *clients)
{
    while (!list_is_empty(&clients->lingering)) {
        struct client *client = CONTAINER_OF(clients->lingering.next, struct client, in_lingering);
        if (client->deadline_ns > clients->now_ns)
            return;
        client_close(client);
    }
}

/* If others wait for memory, closes connections that hold memory and make no progress. */
static void expire_stalled(struct clients *clients)
{
    while (!list_is_empty(&clients->starved) && !list_is_empty(&clients->stalled)) {
        struct client *client = CONTAINER_OF(clients->stalled.next, struct client, in_stalled);
        if (client->stalled_ns + STALL_GRACE_NS > clients->now_ns)
            return;
        client_close_later(client, "slow reader, while other clients wait for memory",
                           &clients->stats.closed_memory);
    }
}

void clients_turn(struct clients *clients, uint64_t now_ns)
{
    clients->now_ns = now_ns;
    clients->unix_ms = (int64_t)os_wall_ms(clients->os);
    clients_accept(clients);
    clients_release_delayed(clients, now_ns);
    run_clients(clients);
    expire_requests(clients);
    expire_stalled(clients);
    expire_lingering(clients);
    redis_turn(clients);
}

void clients_resume(struct clients *clients, uint64_t now_ns, uint64_t pause_ns)
{
    struct list_link *unfinished = &clients->unfinished, *stalled = &clients->stalled;

    clients->now_ns = now_ns;
    for (struct list_link *at = unfinished->next; at != unfinished; at = at->next)
        CONTAINER_OF(at, struct client, in_unfinished)->deadline_ns += pause_ns;
    for (struct list_link *at = stalled->next; at != stalled; at = at->next)
        CONTAINER_OF(at, struct client, in_stalled)->stalled_ns += pause_ns;
}

bool clients_busy(const struct clients *clients)
{
    return clients_may_accept(clients) || !list_is_empty(&clients->runnable) ||
           !list_is_empty(&clients->handshaking) || !list_is_empty(&clients->flush) ||
           redis_is_busy(clients) ||
           (clients->memory_was_released && !list_is_empty(&clients->starved)) ||
           (clients->has_completed &&
            (!list_is_empty(&clients->held) || !list_is_empty(&clients->queued)));
}

uint64_t clients_deadline_ns(const struct clients *clients)
{
    uint64_t deadline_ns = clients->is_stopped ? 0 : clients->accept_paused_ns;
    if (!list_is_empty(&clients->unfinished))
        sooner(&deadline_ns,
               CONTAINER_OF(clients->unfinished.next, struct client, in_unfinished)->deadline_ns);
    if (!list_is_empty(&clients->lingering))
        sooner(&deadline_ns,
               CONTAINER_OF(clients->lingering.next, struct client, in_lingering)->deadline_ns);
    if (!list_is_empty(&clients->held))
        sooner(&deadline_ns, clients->held_until_ns);
    if (!list_is_empty(&clients->queued))
        sooner(&deadline_ns, clients->queued_until_ns);
    if (!list_is_empty(&clients->delayed))
        sooner(&deadline_ns,
               CONTAINER_OF(clients->delayed.next, struct client, in_stalled)->stalled_ns);
    sooner(&deadline_ns, redis_deadline_ns(clients));
    return deadline_ns;
}

/* -- Life of all ------------------------------------------------------------------------------- */

static uint32_t connections_within(const struct clients_limits *limits, int descriptor_limit)
{
    if (descriptor_limit <= 0)
        return limits->connections;
    uint32_t all = (uint32_t)descriptor_limit;
    uint32_t reserved = all / 2 < RESERVED_DESCRIPTORS ? all / 2 : RESERVED_DESCRIPTORS;
    return all - reserved < limits->connections ? all - reserved : limits->connections;
}

/* Raises the limits if needed, so that a pipeline of small replies fits the output, and two such
 * pipelines with the largest value each fit the memory. */
static void set_limits(struct clients *clients, const struct clients_limits *limits)
{
    clients->limits = *limits;
    clients->limits.connections = connections_within(limits, os_descriptor_limit(clients->os));
    if (clients->limits.pipeline == 0)
        clients->limits.pipeline = 1;

    const size_t small = OUTPUT_MARGIN + (size_t)clients->limits.pipeline * SMALL_REPLY_BYTES;
    const uint64_t least = 2 * ((uint64_t)limits->value_bytes + small);
    clients->output_max = limits->output_bytes > small ? limits->output_bytes : small;
    clients->output_soft = clients->output_max / 4;
    clients->memory_max = limits->memory_bytes > least ? limits->memory_bytes : least;
    clients->request_max =
        clients->memory_max < KV_OP_SIZE_MAX ? clients->memory_max : KV_OP_SIZE_MAX;
}

void clients_set_level(struct clients *clients, uint32_t level, uint32_t level_soon)
{
    clients->level = level > ENTRY_LEVEL_OPS ? level : ENTRY_LEVEL_OPS;
    clients->level_soon = level_soon;
}

void clients_change_limits(struct clients *clients, const struct clients_limits *limits)
{
    set_limits(clients, limits);
    for (struct list_link *at = clients->all.next; at != &clients->all; at = at->next)
        client_wake(CONTAINER_OF(at, struct client, in_all));
}

struct clients *clients_new(struct os *os, struct reactor *reactor, struct listener *listener,
                            const struct clients_limits *limits, const struct clients_owner *owner,
                            int *code)
{
    struct clients *clients = calloc(1, sizeof(*clients));
    uint8_t *shared = malloc(CLIENT_SHARED_SIZE);
    struct redis *redis = redis_new();
    if (clients == NULL || shared == NULL || redis == NULL) {
        free(clients);
        free(shared);
        redis_free(redis);
        *code = -ENOMEM;
        return NULL;
    }
    clients->os = os;
    clients->reactor = reactor;
    clients->owner = *owner;
    clients->level = ENTRY_LEVEL_OPS;
    clients->shared = shared;
    clients->redis = redis;
    clients->listener = listener;
    clients->spare_fd = -1;
    list_init(&clients->all);
    list_init(&clients->runnable);
    list_init(&clients->starved);
    list_init(&clients->held);
    list_init(&clients->queued);
    list_init(&clients->lingering);
    list_init(&clients->operators);
    list_init(&clients->flush);
    list_init(&clients->unfinished);
    list_init(&clients->stalled);
    list_init(&clients->delayed);
    list_init(&clients->handshaking);
    set_limits(clients, limits);

    int result = listener_start(listener, reactor, REACTOR_CLIENT, LISTEN_BACKLOG);
    if (result < 0) {
        *code = result;
        clients_free(clients);
        return NULL;
    }
    clients_hold_spare(clients);
    if (clients->limits.connections < limits->connections)
        clients_note(clients, "fewer client connections than configured (Clients)",
                     "the limit of file descriptors");
    return clients;
}

void clients_free(struct clients *clients)
{
    if (clients == NULL)
        return;
    clients_stop_listening(clients);
    clients->owner.on_receipt = NULL;
    while (!list_is_empty(&clients->all)) {
        struct client *client = CONTAINER_OF(clients->all.next, struct client, in_all);
        client->outstanding = 0; /* they will never be completed */
        if (client->is_open)
            client_close(client);
        else
            client_free(client);
    }
    redis_free(clients->redis);
    users_release(&clients->users);
    output_pool_release(&clients->pool);
    free(clients->shared);
    free(clients);
}

/* Reads each socket once more, since requests may have arrived whose event is not reported yet. */
void clients_stop(struct clients *clients)
{
    clients->is_stopped = true;
    clients_stop_listening(clients);
    clients_release_delayed(clients, UINT64_MAX);
    for (struct list_link *at = clients->all.next; at != &clients->all; at = at->next) {
        struct client *client = CONTAINER_OF(at, struct client, in_all);
        client->is_readable = true;
        client_wake(client);
    }
}

bool clients_drained(const struct clients *clients)
{
    return clients->outstanding == 0 && clients->unsent_bytes == 0 &&
           list_is_empty(&clients->runnable) && list_is_empty(&clients->held) &&
           list_is_empty(&clients->starved) && list_is_empty(&clients->queued);
}

bool clients_delivered(const struct clients *clients)
{
    for (const struct list_link *at = clients->lingering.next; at != &clients->lingering;
         at = at->next)
        if (transport_unacknowledged(CONTAINER_OF(at, struct client, in_lingering)) > 0)
            return false;
    return true;
}

void clients_list_plain(const struct clients *clients, char text[CLIENTS_PLAIN_TEXT])
{
    size_t used = 0;
    int seen = 0;

    text[0] = '\0';
    for (const struct list_link *at = clients->all.previous;
         at != &clients->all && seen < CLIENTS_PLAIN_MAX; at = at->previous) {
        const struct client *client = CONTAINER_OF(at, struct client, in_all);
        char name[CLIENT_NAME_MAX], host[PASSWORD_HOST_MAX];
        if (!client->is_open || client->tls != NULL || client_is_forwarded(client) ||
            !client->has_protocol)
            continue;
        client_cut_host(client_name(client, name), host);
        seen++;
        if (strstr(text, host) == NULL && used + strlen(host) + 2 < CLIENTS_PLAIN_TEXT)
            used += (size_t)snprintf(text + used, CLIENTS_PLAIN_TEXT - used, "%s%s",
                                     used == 0 ? "" : ",", host);
    }
}

void clients_stats(const struct clients *clients, struct clients_stats *stats)
{
    *stats = clients->stats;
    stats->memory_bytes = clients_memory(clients);
}
