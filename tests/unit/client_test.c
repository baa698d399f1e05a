/* The client layer against real sockets on the loopback, with an owner that does as it is told.
 * Everything runs in one thread: a test alternates turns of the server with steps of its clients, and
 * waits for events with a deadline, never for time. */
#define _GNU_SOURCE /* for descriptors.h */
#include <arpa/inet.h>
#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/client/client.h"
#include "server/client/forward_codec.h"
#include "server/client/redis/pubsub/subscriptions.h"
#include "server/client/redis/state.h"
#include "server/client/transport.h"
#include "server/os/os_linux.h"
#include "server/reactor.h"
#include "tests/unit/descriptors.h"
#include "tests/unit/forked.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/slow.h"

#define DEADLINE_NS (20000000000u * test_patience())
#define MS 1000000u
#define MIB (1024u * 1024u)

/* -- The owner ---------------------------------------------------------------------------------- */

enum manner {
    AT_ONCE,   /* answers inside on_request, if it may */
    NEXT_TURN, /* answers at the start of the next turn */
    WHEN_TOLD, /* answers when the test says so */
};

struct pending {
    struct client *client;
    enum request_type type;
    enum kv_opcode opcode;
    bool noreply;
    char key[256];
};

struct world {
    struct os *os;
    struct reactor *reactor;
    struct listener listener;
    struct clients *clients;
    uint16_t port;

    enum manner manner;
    struct pending *pending;
    size_t pending_first, pending_count, pending_capacity, pending_most;
    uint64_t version;
    size_t value_size;     /* of the answer to a get; 0: the key itself */
    const char *status;    /* the answer to that; NULL: a short one */
    const char *members;   /* the same */
    struct shared *shared; /* not NULL: where the values of answers stand, and need not be copied */
    int next_turn_left;    /* so many requests are put off first */
    int fulls_left;        /* and so many, with all that would follow in the turn */
    bool queues;           /* all requests but the next `admitted` */
    uint32_t admitted;
    bool holds_writes;  /* that want no answer, while others are pending */
    size_t turns_share; /* not 0: it takes so many a turn, and holds the others */
    size_t taken;       /* in this turn */
    uint64_t hold_ns;   /* it takes so long to find that a write is held */
    size_t requests, put_off, put_behind, held, breaths;
    char last_note[256];
    uint64_t memory_most;
    uint64_t turns;
    bool has_told_all; /* messages, in the last turn */
    uint64_t still_ns; /* not 0: the layer's clock stands here, however slow the machine is */
};

static uint8_t big_value[4 * MIB];

/* What the store would say of the key: false if the request is not about one. */
static bool answer_call(struct world *world, struct client *client, const struct pending *asked)
{
    const struct kv_listener listener = client_listener(client);
    struct kv_reply answer = { .type = KV_REPLY_OK };

    if (asked->type != REQUEST_OP)
        return false;
    if (asked->opcode == KV_OP_DEL) {
        answer = (struct kv_reply){ .type = KV_REPLY_NUMBER, .number = 1 };
    } else if (asked->opcode < KV_OP_GET) {
        answer.number = (int64_t)++world->version;
    } else {
        answer.type = KV_REPLY_BYTES;
        answer.bytes = world->value_size > 0 ? big_value : (const uint8_t *)asked->key;
        answer.size = (uint32_t)(world->value_size > 0 ? world->value_size : strlen(asked->key));
        answer.reference = world->shared;
        if (world->shared != NULL)
            answer.bytes = world->shared->bytes + 10;
    }
    if (!asked->noreply)
        listener.on_reply(listener.context, &answer);
    return true;
}

static struct reply reply_to(struct world *world, enum request_type type)
{
    struct reply reply = { .type = REPLY_STORED };
    switch (type) {
    case REQUEST_STATUS:
        reply.type = REPLY_STATUS;
        reply.text = world->status != NULL ? world->status : "role leader\n";
        break;
    case REQUEST_SCRIPT:
    case REQUEST_SCRIPTS:
    case REQUEST_WAIT:
        break;
    case REQUEST_VERSION:
        reply.type = REPLY_PRODUCT;
        reply.text = "test";
        break;
    case REQUEST_SNAPSHOT:
    case REQUEST_MEMBER_ADD:
    case REQUEST_MEMBER_PROMOTE:
    case REQUEST_MEMBER_REMOVE:
    case REQUEST_MEMBER_REPLACE:
    case REQUEST_SNAPSHOT_SAVE:
        reply.version = world->version;
        break;
    case REQUEST_MEMBERS:
        reply.type = REPLY_MEMBERS;
        reply.text = world->members != NULL ? world->members : "0 voter\n";
        break;
    case REQUEST_TRANSFER:
        reply.type = REPLY_DONE;
        break;
    case REQUEST_OP: /* answer_call() has told it */
        break;
    case REQUEST_INDEX:
    case REQUEST_AUTH:
        ck_abort_msg("request %d should not get here", (int)type);
    }
    return reply;
}

static struct pending pending_of(struct client *client, const struct request *request)
{
    const struct kv_argument *key = &request->op.pair[0];
    struct pending pending = {
        .client = client,
        .type = request->type,
        .opcode = request->op.opcode,
        .noreply = request->noreply,
    };
    if (key->size > 0)
        memcpy(pending.key, key->bytes, key->size);
    return pending;
}

static void keep(struct world *world, struct client *client, const struct request *request)
{
    if (world->pending_first + world->pending_count == world->pending_capacity) {
        if (world->pending_count > 0)
            memmove(world->pending, world->pending + world->pending_first,
                    world->pending_count * sizeof(*world->pending));
        world->pending_first = 0;
        world->pending_capacity = 2 * world->pending_count + 16;
        world->pending = realloc(world->pending, world->pending_capacity * sizeof(*world->pending));
        ck_assert_ptr_nonnull(world->pending);
    }
    world->pending[world->pending_first + world->pending_count++] = pending_of(client, request);
    if (world->pending_count > world->pending_most)
        world->pending_most = world->pending_count;
}

static void on_breath(void *context)
{
    ((struct world *)context)->breaths++;
}

static enum client_verdict on_request(void *context, struct client *client,
                                      const struct request *request)
{
    struct world *world = context;
    bool is_about_server = request->type == REQUEST_STATUS || request->type == REQUEST_VERSION ||
                           request->type == REQUEST_MEMBERS;
    bool is_alone = request->type > REQUEST_MEMBERS;
    if (world->next_turn_left > 0) {
        world->next_turn_left--;
        world->put_off++;
        return CLIENT_NEXT_TURN;
    }
    if (world->fulls_left > 0) {
        world->fulls_left--;
        world->put_off++;
        return CLIENT_FULL;
    }
    if (world->holds_writes && request->noreply && world->pending_count > 0) {
        world->held++;
        for (uint64_t end_ns = os_now_ns(world->os) + world->hold_ns;
             os_now_ns(world->os) < end_ns;)
            ;
        return CLIENT_HELD;
    }
    if (world->queues && world->admitted == 0) {
        world->held++;
        return CLIENT_QUEUED;
    }
    world->admitted -= world->queues;
    if (world->turns_share > 0 && world->taken++ >= world->turns_share)
        return CLIENT_HELD;
    if (world->manner != AT_ONCE && !is_about_server && !is_alone) {
        world->requests++;
        keep(world, client, request);
        return CLIENT_PENDING;
    }
    if (client_outstanding(client) != 0) {
        world->put_behind++;
        return CLIENT_LATER;
    }
    world->requests++;
    if (world->manner != AT_ONCE && is_alone) {
        keep(world, client, request);
        return CLIENT_ALONE;
    }
    const struct pending asked = pending_of(client, request);
    bool is_told = answer_call(world, client, &asked);
    struct reply reply = reply_to(world, request->type);
    client_reply(client, request, is_told ? NULL : &reply);
    const struct kv_argument *key = &request->op.pair[0];
    if (key->size > 0) /* borrowed until the end of the call, whatever the answer did */
        ck_assert_int_eq(memcmp(asked.key, key->bytes, key->size), 0);
    return CLIENT_REPLIED;
}

static uint32_t value_size(void *context, const struct client *client, struct request *request)
{
    const struct world *world = context;
    (void)client;
    return world->value_size > 0 ? (uint32_t)world->value_size : request->op.pair[0].size;
}

static void on_note(void *context, const char *message, const char *why)
{
    struct world *world = context;
    snprintf(world->last_note, sizeof(world->last_note), "%s: %s", message, why);
}

static void complete(struct world *world, size_t count)
{
    for (; count > 0 && world->pending_count > 0; count--) {
        struct pending pending = world->pending[world->pending_first];
        world->pending_first++;
        world->pending_count--;
        bool is_told = answer_call(world, pending.client, &pending);
        struct reply reply = reply_to(world, pending.type);
        client_complete(pending.client, pending.noreply, is_told ? NULL : &reply);
    }
}

/* -- The world ---------------------------------------------------------------------------------- */

static const struct clients_limits usual = {
    .connections = 1000,
    .key_bytes = 250,
    .value_bytes = MIB,
    .pipeline = 1024,
    .output_bytes = 8 * MIB,
    .memory_bytes = 64 * MIB,
    .request_timeout_ms = 10000,
};

static void world_init(struct world *world, const struct clients_limits *limits)
{
    *world = (struct world){ .os = os_linux_new() };
    ck_assert_ptr_nonnull(world->os);
    int signals = os_signal_create(world->os); /* SIGPIPE is ignored from here on */
    ck_assert_int_ge(signals, 0);
    os_close(world->os, signals);
    int code = 0;
    world->reactor = reactor_new(world->os, &code);
    ck_assert_ptr_nonnull(world->reactor);
    struct os_address address;
    ck_assert_int_eq(os_address_parse(world->os, "127.0.0.1", 0, &address), 0);
    struct clients_owner owner = {
        .context = world,
        .on_request = on_request,
        .value_size = value_size,
        .on_note = on_note,
        .steps = { on_breath, world, 1024, 1024 },
    };
    ck_assert_int_eq(listener_bind(&world->listener, world->os, &address), 0);
    world->clients =
        clients_new(world->os, world->reactor, &world->listener, limits, &owner, &code);
    ck_assert_msg(world->clients != NULL, "clients_new: %s", strerror(-code));

    struct sockaddr_in bound;
    socklen_t size = sizeof(bound);
    int result =
        getsockname(world->listener.sockets[0].source.fd, (struct sockaddr *)&bound, &size);
    ck_assert_int_eq(result, 0);
    world->port = ntohs(bound.sin_port);
}

static void world_release(struct world *world)
{
    complete(world, SIZE_MAX);
    clients_free(world->clients);
    reactor_free(world->reactor);
    os_linux_free(world->os);
    free(world->pending);
    world->os = NULL;
}

static void turn_until(struct world *world, uint64_t deadline_ns, bool busy)
{
    uint64_t now_ns = reactor_wait(world->reactor, deadline_ns, busy);
    world->taken = 0;
    if (world->manner == NEXT_TURN)
        complete(world, SIZE_MAX);
    uint64_t steps = 0;
    world->has_told_all = clients_deliver_messages(world->clients, &steps);
    reactor_dispatch(world->reactor, REACTOR_CLIENT);
    clients_turn(world->clients, world->still_ns != 0 ? world->still_ns : now_ns);
    struct clients_stats stats;
    clients_stats(world->clients, &stats);
    if (stats.memory_bytes > world->memory_most)
        world->memory_most = stats.memory_bytes;
    clients_flush(world->clients);
    world->turns++;
}

static void turn(struct world *world)
{
    turn_until(world, 0, true);
}

/* As the node does it: sleeps unless there is work, or a time-out is due. */
static void turn_as_node(struct world *world, uint64_t deadline_ns)
{
    uint64_t own_ns = clients_deadline_ns(world->clients);
    if (own_ns != 0 && own_ns < deadline_ns)
        deadline_ns = own_ns;
    bool busy =
        clients_busy(world->clients) || (world->manner == NEXT_TURN && world->pending_count > 0);
    turn_until(world, deadline_ns, busy);
}

static struct clients_stats stats_of(const struct world *world)
{
    struct clients_stats stats;
    clients_stats(world->clients, &stats);
    return stats;
}

/* -- Its clients -------------------------------------------------------------------------------- */

struct peer {
    int fd;
    const uint8_t *out;
    size_t out_size, out_sent, piece; /* piece: most bytes of one send; 0: no matter */
    uint8_t *in;
    size_t in_size, in_capacity;
    bool is_deaf; /* does not read */
    bool at_end;
    int error;
};

static int peer_socket(void)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    ck_assert_int_ge(fd, 0);
    return fd;
}

static void peer_connect(const struct world *world, struct peer *peer, int fd)
{
    *peer = (struct peer){ .fd = fd };
    struct sockaddr_in to = { .sin_family = AF_INET,
                              .sin_port = htons(world->port),
                              .sin_addr = { htonl(INADDR_LOOPBACK) } };
    ck_assert_int_eq(connect(fd, (const struct sockaddr *)&to, sizeof(to)), 0);
    int yes = 1; /* else Nagle would put small pieces together again */
    ck_assert_int_eq(setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)), 0);
    ck_assert_int_eq(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
}

static void peer_open(const struct world *world, struct peer *peer)
{
    peer_connect(world, peer, peer_socket());
}

static void peer_say(struct peer *peer, const void *bytes, size_t size)
{
    ck_assert(peer->out_sent == peer->out_size);
    peer->out = bytes;
    peer->out_size = size;
    peer->out_sent = 0;
}

static void peer_close(struct peer *peer)
{
    close(peer->fd);
    free(peer->in);
    *peer = (struct peer){ .fd = -1 };
}

static void peer_abort(struct peer *peer)
{
    struct linger linger = { 1, 0 };
    setsockopt(peer->fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
    peer_close(peer);
}

static void peer_send(struct peer *peer)
{
    size_t size = peer->out_size - peer->out_sent;
    if (peer->piece > 0 && size > peer->piece)
        size = peer->piece;
    if (size == 0 || peer->error != 0)
        return;
    ssize_t sent = send(peer->fd, peer->out + peer->out_sent, size, MSG_NOSIGNAL);
    if (sent > 0)
        peer->out_sent += (size_t)sent;
    else if (errno != EAGAIN)
        peer->error = errno;
}

static void peer_receive(struct peer *peer)
{
    for (;;) {
        if (peer->is_deaf || peer->at_end || peer->error != 0)
            return;
        if (peer->in_capacity - peer->in_size < 65536) {
            peer->in_capacity = 2 * peer->in_capacity + 131072;
            peer->in = realloc(peer->in, peer->in_capacity);
            ck_assert_ptr_nonnull(peer->in);
        }
        ssize_t size =
            recv(peer->fd, peer->in + peer->in_size, peer->in_capacity - peer->in_size, 0);
        if (size > 0)
            peer->in_size += (size_t)size;
        else if (size == 0)
            peer->at_end = true;
        else if (errno != EAGAIN)
            peer->error = errno;
        if (size <= 0)
            return;
    }
}

static void step(struct world *world, struct peer *peer)
{
    peer_send(peer);
    turn(world);
    peer_receive(peer);
}

static uint64_t deadline(const struct world *world)
{
    return os_now_ns(world->os) + DEADLINE_NS;
}

static void expect_in(const struct peer *peer, const char *expected)
{
    size_t size = strlen(expected);
    ck_assert_msg(peer->in_size == size && memcmp(peer->in, expected, size) == 0,
                  "expected (%zu bytes)\n%.2000s--- got (%zu bytes)\n%.*s", size, expected,
                  peer->in_size, (int)(peer->in_size < 2000 ? peer->in_size : 2000),
                  (const char *)peer->in);
}

/* Steps until so many bytes have come, or the end. */
static void await_size(struct world *world, struct peer *peer, size_t size)
{
    uint64_t until = deadline(world);
    while ((peer->in_size < size || peer->out_sent < peer->out_size) && !peer->at_end &&
           peer->error == 0) {
        step(world, peer);
        ck_assert_msg(os_now_ns(world->os) < until, "%zu of %zu bytes came in time", peer->in_size,
                      size);
    }
}

static void await_end(struct world *world, struct peer *peer)
{
    uint64_t until = deadline(world);
    while (!peer->at_end && peer->error == 0) {
        step(world, peer);
        ck_assert_msg(os_now_ns(world->os) < until, "the connection was not closed in time");
    }
}

static void await_requests(struct world *world, struct peer *peer, size_t requests)
{
    uint64_t until = deadline(world);
    while (world->requests < requests) {
        step(world, peer);
        ck_assert_msg(os_now_ns(world->os) < until, "%zu of %zu requests came in time",
                      world->requests, requests);
    }
}

/* Until it has sent all, and the server has nothing to do any more. */
static void settle(struct world *world, struct peer *peer)
{
    uint64_t until = deadline(world);
    int quiet = 0;
    while (quiet < 3) {
        size_t sent = peer->out_sent;
        step(world, peer);
        quiet = clients_busy(world->clients) || peer->out_sent != sent ? 0 : quiet + 1;
        ck_assert_msg(os_now_ns(world->os) < until, "did not settle in time");
    }
}

static void expect_talk(struct world *world, struct peer *peer, const char *requests,
                        const char *replies)
{
    peer->in_size = 0;
    peer_say(peer, requests, strlen(requests));
    await_size(world, peer, strlen(replies));
    expect_in(peer, replies);
}

/* A string of requests, "<format with the number>" for 0 to count - 1. */
static char *series(const char *format, int count) __attribute__((format_arg(1)));

static char *series(const char *format, int count)
{
    size_t size = 0, capacity = 64 + (size_t)count * (strlen(format) + 16);
    char *text = malloc(capacity);
    ck_assert_ptr_nonnull(text);
    text[0] = '\0';
    for (int i = 0; i < count; i++)
        size += (size_t)snprintf(text + size, capacity - size, format, i);
    return text;
}

static char *copy_of(const char *front, size_t fill, const char *back)
{
    size_t front_size = strlen(front);
    char *text = malloc(front_size + fill + strlen(back) + 1);
    ck_assert_ptr_nonnull(text);
    memcpy(text, front, front_size);
    memset(text + front_size, 'v', fill);
    strcpy(text + front_size + fill, back);
    return text;
}

static void save(const char *file, const char *bytes, size_t size)
{
    FILE *stream = fopen(file, "w");
    ck_assert_ptr_nonnull(stream);
    ck_assert_uint_eq(fwrite(bytes, 1, size, stream), size);
    ck_assert_int_eq(fclose(stream), 0);
}

/* A world with the password "secret", in a file whose name is given. */
static void guarded_init(struct world *world, struct passwords *passwords, char *file)
{
    struct clients_limits limits = usual;
    struct error error;
    int fd = mkstemp(file);
    ck_assert_int_ge(fd, 0);
    close(fd);
    save(file, "secret\n", 7);
    limits.passwords = passwords;
    world_init(world, &limits);
    ck_assert_int_eq(passwords_read(passwords, world->os, file, &error), 0);
}

/* From 127.0.1.`number`. */
static void peer_open_from(const struct world *world, struct peer *peer, int number)
{
    struct sockaddr_in from = { .sin_family = AF_INET,
                                .sin_addr = { htonl(0x7f000100u + (uint32_t)number) } };
    int fd = peer_socket();
    ck_assert_int_eq(bind(fd, (const struct sockaddr *)&from, sizeof(from)), 0);
    peer_connect(world, peer, fd);
}

/* A connection of its own gives `word`, and is left open. */
static void give(struct world *world, struct peer *peer, int number, const char *word)
{
    peer_open_from(world, peer, number);
    peer_say(peer, word, strlen(word));
    settle(world, peer);
}

static int count_answered(const struct peer *peers, int count)
{
    int answered = 0;
    char byte;
    for (int i = 0; i < count; i++)
        answered += recv(peers[i].fd, &byte, 1, MSG_PEEK) == 1;
    return answered;
}

/* Of each test; what it leaves open is closed behind it. */
static struct world world;
static struct peer peer = { .fd = -1 }, other = { .fd = -1 };

static void end(void)
{
    if (peer.fd >= 0)
        peer_close(&peer);
    if (other.fd >= 0)
        peer_close(&other);
    if (world.os != NULL)
        world_release(&world);
}

/* -- Order -------------------------------------------------------------------------------------- */

static const char talk[] = "set a 0 5\r\nhello\r\n"
                           "get a\r\n"
                           "get\r\n"
                           "delete a\n"
                           "set b 0 1 noreply\r\nx\r\n"
                           "VERSION\r\n"
                           "set c x 3\r\nbye\r\n"
                           "getm bb\r\n"
                           "set a 0 2000000000 noreply x\r\n";
static const char talk_replies[] =
    "OK 1\r\n"
    "VALUE 1\r\na\r\n"
    "ERR_CMD_ERR expected: get <key>\r\n"
    "DELETED\r\n"
    "VERSION test\r\n"
    "ERR_CMD_ERR expected exptime as seconds from now, 0 to 2147483647\r\n"
    "VALUE 2\r\nbb\r\n"
    "ERR_CMD_ERR expected: set <key> <exptime> <numbytes> [noreply], then the value line\r\n";

static const size_t talk_pieces[] = { 1, 2, 3, 7, 50, 1000 };

START_TEST(replies_come_in_order_whoever_answers_and_however_they_were_sent)
{
    static const enum manner manners[] = { AT_ONCE, NEXT_TURN };
    world_init(&world, &usual);
    for (int i = 0; i < 2; i++) {
        world.manner = manners[i];
        world.version = 0;
        peer_open(&world, &peer);
        peer.piece = talk_pieces[_i];
        expect_talk(&world, &peer, talk, talk_replies);
        ck_assert_uint_eq(world.clients->input_memory, 0);
        peer_close(&peer);
    }
}
END_TEST

START_TEST(what_this_layer_answers_waits_for_what_is_pending)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\nget b\r\nfrob\r\nget c\r\n", 27);
    settle(&world, &peer);
    ck_assert_uint_eq(world.requests, 2); /* c must not be asked before frob is answered */
    expect_in(&peer, "");
    complete(&world, 1);
    settle(&world, &peer);
    expect_in(&peer, "VALUE 1\r\na\r\n");
    complete(&world, 1);
    await_requests(&world, &peer, 3);
    complete(&world, 1);
    await_requests(&world, &peer, 3);
    settle(&world, &peer);
    expect_in(
        &peer,
        "VALUE 1\r\na\r\nVALUE 1\r\nb\r\n"
        "ERR_CMD_ERR expected a command: set, cas, get, getm, delete, status, members, member, "
        "transfer, snapshot, auth, version or quit\r\nVALUE 1\r\nc\r\n");
}
END_TEST

START_TEST(later_means_after_all_that_is_pending)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\nget b\r\nversion\r\nget c\r\n", 30);
    settle(&world, &peer);
    ck_assert_uint_eq(world.pending_count, 2);
    complete(&world, 1);
    settle(&world, &peer);
    expect_in(&peer, "VALUE 1\r\na\r\n");
    ck_assert_uint_eq(world.put_behind, 1); /* not asked again for each of them */
    complete(&world, 1);
    settle(&world, &peer);
    expect_in(&peer, "VALUE 1\r\na\r\nVALUE 1\r\nb\r\nVERSION test\r\n");
    ck_assert_uint_eq(world.pending_count, 1);
    complete(&world, 1);
    settle(&world, &peer);
    expect_in(&peer, "VALUE 1\r\na\r\nVALUE 1\r\nb\r\nVERSION test\r\nVALUE 1\r\nc\r\n");
}
END_TEST

/* One that waits for a change of the cluster: alone on its connection, while others go on. */
START_TEST(alone_means_nothing_before_it_and_nothing_behind)
{
    static const char requests[] = "get a\r\nmember remove 1\r\nget b\r\nfrob\r\nversion\r\n"
                                   "transfer 2\r\nmembers\r\nquit\r\n";
    static const char *const replies[] = {
        "VALUE 1\r\na\r\n",
        "OK 0\r\n",
        ("VALUE 1\r\nb\r\nERR_CMD_ERR expected a command: set, cas, get, getm, delete, status, "
         "members, member, transfer, snapshot, auth, version or quit\r\nVERSION test\r\n"),
        "OK\r\nMEMBER 0 voter\r\nEND\r\n",
    };
    char expected[512] = "";
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer.piece = talk_pieces[_i];
    peer_say(&peer, requests, sizeof(requests) - 1);
    for (int i = 0; i < 4; i++) {
        settle(&world, &peer);
        ck_assert_uint_eq(world.pending_count, 1);
        ck_assert(!clients_busy(world.clients));
        expect_in(&peer, expected);
        complete(&world, 1);
        strcat(expected, replies[i]);
    }
    await_end(&world, &peer);
    expect_in(&peer, expected);
    peer_close(&peer);

    peer_open(&world, &peer);
    peer_open(&world, &other);
    peer_say(&peer, "member promote 3\r\nget a\r\n", 25);
    settle(&world, &peer);
    peer_say(&other, "get b\r\nget c\r\n", 14);
    settle(&world, &other);
    ck_assert_uint_eq(world.pending_count, 3);
    complete(&world, 3);
    await_size(&world, &other, 24);
    expect_in(&other, "VALUE 1\r\nb\r\nVALUE 1\r\nc\r\n");
    settle(&world, &peer);
    expect_in(&peer, "OK 0\r\n");
}
END_TEST

START_TEST(who_is_alone_may_hang_up_meanwhile)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "snapshot save n\r\nget a\r\nge", 26);
    settle(&world, &peer);
    ck_assert_int_eq(shutdown(peer.fd, SHUT_WR), 0);
    settle(&world, &peer);
    complete(&world, 1);
    settle(&world, &peer);
    expect_in(&peer, "OK 0\r\n");
    complete(&world, 1);
    await_end(&world, &peer);
    expect_in(&peer, "OK 0\r\nVALUE 1\r\na\r\n"
                     "ERR_CMD_ERR expected the end of a line before the end of the connection\r\n");
    peer_close(&peer);

    peer_open(&world, &peer);
    peer_say(&peer, "member remove 1\r\nget a\r\n", 24);
    settle(&world, &peer);
    peer_abort(&peer);
    for (int i = 0; i < 5; i++)
        turn(&world);
    ck_assert_uint_eq(world.pending_count, 1);
    uint64_t until = deadline(&world);
    while (stats_of(&world).clients > 0) {
        complete(&world, 1); /* to nobody */
        turn(&world);
        ck_assert(os_now_ns(world.os) < until);
    }
}
END_TEST

START_TEST(who_is_alone_may_wait_longer_than_a_request_may_take)
{
    struct clients_limits limits = usual;
    limits.request_timeout_ms = 100;
    world_init(&world, &limits);
    world.manner = WHEN_TOLD;
    world.still_ns = 1000 * MS;
    peer_open(&world, &peer);
    peer_say(&peer, "member remove 1\r\nget", 20);
    settle(&world, &peer);
    for (int i = 0; i < 5; i++) {
        world.still_ns += 90 * MS;
        settle(&world, &peer);
    }
    complete(&world, 1);
    settle(&world, &peer);
    peer_say(&peer, " a\r\n", 4);
    await_requests(&world, &peer, 2);
    complete(&world, 1);
    settle(&world, &peer);
    expect_in(&peer, "OK 0\r\nVALUE 1\r\na\r\n");
}
END_TEST

START_TEST(next_turn_is_asked_again_each_turn_and_keeps_the_order)
{
    world_init(&world, &usual);
    world.next_turn_left = 5;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\nget b\r\n", 14);
    while (world.put_off < 5) {
        size_t before = world.put_off;
        step(&world, &peer);
        ck_assert_uint_le(world.put_off, before + 1); /* once a turn */
        ck_assert(world.put_off == 0 || clients_busy(world.clients));
    }
    await_size(&world, &peer, 24);
    expect_in(&peer, "VALUE 1\r\na\r\nVALUE 1\r\nb\r\n");
    settle(&world, &peer);
    ck_assert(!clients_busy(world.clients));
}
END_TEST

START_TEST(a_turn_sends_to_so_many_connections_and_the_next_one_to_the_others)
{
    enum { SHARE = CLIENTS_TURN_SENDS, PEERS = SHARE + 10 };
    struct peer peers[PEERS];
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    for (int i = 0; i < PEERS; i++) {
        peer_open(&world, &peers[i]);
        peer_say(&peers[i], "get a\r\n", 7);
        await_requests(&world, &peers[i], (size_t)i + 1);
    }
    complete(&world, PEERS);
    turn(&world);
    ck_assert_int_eq(count_answered(peers, PEERS), SHARE);
    ck_assert(clients_busy(world.clients));
    turn(&world);
    ck_assert_int_eq(count_answered(peers, PEERS), PEERS);
    for (int i = 0; i < PEERS; i++)
        peer_close(&peers[i]);
}
END_TEST

/* Who is refused once is the only one who has been read for nothing. */
START_TEST(when_the_turn_is_full_nobody_else_is_read)
{
    struct peer peers[3];
    world_init(&world, &usual);
    for (int i = 0; i < 3; i++)
        peer_open(&world, &peers[i]);
    settle(&world, &peers[0]);
    world.fulls_left = 2;
    for (int i = 0; i < 3; i++) {
        peer_say(&peers[i], "get a\r\n", 7);
        peer_send(&peers[i]);
    }
    turn(&world);
    ck_assert_uint_eq(world.put_off, 1);
    ck_assert(clients_busy(world.clients));
    turn(&world);
    ck_assert_uint_eq(world.put_off, 2);
    ck_assert_int_eq(count_answered(peers, 3), 0);
    turn(&world);
    ck_assert_int_eq(count_answered(peers, 3), 3);
    for (int i = 0; i < 3; i++)
        peer_close(&peers[i]);
}
END_TEST

START_TEST(ten_thousand_requests_in_one_write)
{
    struct clients_limits limits = usual;
    limits.pipeline = 100;
    world_init(&world, &limits);
    world.manner = _i == 0 ? AT_ONCE : NEXT_TURN;
    peer_open(&world, &peer);
    char *requests = series("set k 0 1\r\nx\r\nget key%05d\r\n", 5000);
    char *replies = malloc(5000 * 64);
    size_t size = 0;
    for (int i = 0; i < 5000; i++)
        size += (size_t)sprintf(replies + size, "OK %d\r\nVALUE 8\r\nkey%05d\r\n", i + 1, i);
    peer_say(&peer, requests, strlen(requests));
    await_size(&world, &peer, size);
    expect_in(&peer, replies);
    ck_assert_uint_eq(world.requests, 10000);
    ck_assert_uint_le(world.pending_most, 100);
    ck_assert_uint_lt(world.memory_most, 512 * 1024);
    free(requests);
    free(replies);
}
END_TEST

START_TEST(a_mark_stays_with_its_connection)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\n", 7);
    await_requests(&world, &peer, 1);
    struct client *client = world.pending[world.pending_first].client;
    ck_assert_uint_eq(client_cookie(client), 0);
    ck_assert_uint_eq(client_outstanding(client), 1);
    client_set_cookie(client, 42);
    ck_assert_uint_eq(client_cookie(client), 42);
}
END_TEST

/* -- Ends --------------------------------------------------------------------------------------- */

START_TEST(after_a_half_close_all_replies_arrive_and_then_the_end)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\nget b\r\nversion\r\nget c", 28);
    peer_send(&peer);
    ck_assert_int_eq(shutdown(peer.fd, SHUT_WR), 0);
    settle(&world, &peer);
    ck_assert(!peer.at_end);
    complete(&world, 1);
    settle(&world, &peer);
    ck_assert(!peer.at_end);
    expect_in(&peer, "VALUE 1\r\na\r\n");
    complete(&world, 1);
    await_end(&world, &peer);
    expect_in(&peer, "VALUE 1\r\na\r\nVALUE 1\r\nb\r\nVERSION test\r\n"
                     "ERR_CMD_ERR expected the end of a line before the end of the connection\r\n");
    ck_assert_int_eq(peer.error, 0);
    ck_assert_uint_eq(stats_of(&world).clients, 0);
}
END_TEST

START_TEST(half_a_request_of_resp_is_refused)
{
    world_init(&world, &usual);
    peer_open(&world, &peer);
    peer_say(&peer, "*2\r\n$3\r\nGET\r\n$1\r\na\r\n*2\r\n$3\r\nGET\r\n", 33);
    peer_send(&peer);
    ck_assert_int_eq(shutdown(peer.fd, SHUT_WR), 0);
    await_end(&world, &peer);
    expect_in(&peer, "$1\r\na\r\n"
                     "-ERR the request is not complete before the end of the connection\r\n");
}
END_TEST

START_TEST(a_half_close_behind_a_silent_request)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\ndelete a noreply\r\n", 25);
    peer_send(&peer);
    shutdown(peer.fd, SHUT_WR);
    await_requests(&world, &peer, 2);
    complete(&world, 1);
    settle(&world, &peer);
    ck_assert(!peer.at_end);
    complete(&world, 1);
    await_end(&world, &peer);
    expect_in(&peer, "VALUE 1\r\na\r\n");
}
END_TEST

START_TEST(a_half_close_with_much_still_to_be_sent)
{
    world_init(&world, &usual);
    world.manner = NEXT_TURN;
    world.value_size = MIB;
    peer_open(&world, &peer);
    char *requests = series("get %d\r\n", 40);
    peer_say(&peer, requests, strlen(requests));
    peer_send(&peer);
    shutdown(peer.fd, SHUT_WR);
    peer.is_deaf = true;
    settle(&world, &peer);
    peer.is_deaf = false;
    await_end(&world, &peer);
    ck_assert_int_eq(peer.error, 0);
    ck_assert_uint_eq(peer.in_size, 40 * (strlen("VALUE 1048576\r\n") + MIB + 2));
    free(requests);
}
END_TEST

START_TEST(quit_ends_after_all_earlier_replies)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\nquit\r\nget b\r\n", 20);
    settle(&world, &peer);
    ck_assert(!peer.at_end);
    complete(&world, 1);
    await_end(&world, &peer);
    expect_in(&peer, "VALUE 1\r\na\r\n");
    ck_assert_int_eq(peer.error, 0);
    ck_assert_uint_eq(world.requests, 1);
}
END_TEST

START_TEST(a_stream_that_cannot_be_followed_is_told_so_and_closed)
{
    world_init(&world, &usual);
    peer_open(&world, &peer);
    /* More than one read takes: the rest must not turn the close into a reset. */
    char *requests = copy_of("get a\r\nset a 0 2\r\nhello\r\n", 150000, "\r\n");
    peer_say(&peer, requests, strlen(requests));
    peer_send(&peer);
    ck_assert_uint_eq(peer.out_sent, peer.out_size);
    await_end(&world, &peer);
    expect_in(&peer, "VALUE 1\r\na\r\n"
                     "ERR_CMD_ERR expected a line end after the numbytes bytes of the value\r\n");
    ck_assert_int_eq(peer.error, 0);
    free(requests);
}
END_TEST

START_TEST(pending_requests_outlive_an_aborted_connection)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\nset b 0 1\r\nx\r\nget c\r\nset d 0 10\r\nhal", 43);
    await_requests(&world, &peer, 3);
    peer_abort(&peer);
    uint64_t until = deadline(&world);
    while (stats_of(&world).clients > 0) {
        turn(&world);
        ck_assert(os_now_ns(world.os) < until);
    }
    ck_assert(clients_drained(world.clients));
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
    ck_assert(world.clients->all.next != &world.clients->all); /* what is pending counts on it */
    complete(&world, 2);
    ck_assert(world.clients->all.next != &world.clients->all);
    complete(&world, 1);
    ck_assert(world.clients->all.next == &world.clients->all);
}
END_TEST

START_TEST(a_connection_may_vanish_with_replies_unsent)
{
    world_init(&world, &usual);
    world.value_size = MIB;
    peer_open(&world, &peer);
    peer.is_deaf = true;
    char *requests = series("get %d\r\n", 100);
    peer_say(&peer, requests, strlen(requests));
    settle(&world, &peer);
    ck_assert_uint_gt(world.clients->unsent_bytes, 0);
    peer_abort(&peer);
    uint64_t until = deadline(&world);
    while (stats_of(&world).clients > 0) {
        turn(&world);
        ck_assert(os_now_ns(world.os) < until);
    }
    ck_assert(clients_drained(world.clients));
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
    free(requests);
}
END_TEST

START_TEST(what_was_asked_before_a_stop_is_answered_and_nothing_else)
{
    struct peer late = { .fd = peer_socket() };
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\n", 7);
    await_requests(&world, &peer, 1);
    peer_say(&peer, "get b\r\nget ", 11);
    peer_send(&peer);
    clients_stop(world.clients); /* and no event has told of b yet */
    ck_assert(!clients_drained(world.clients));
    settle(&world, &peer);
    ck_assert_uint_eq(world.requests, 2);
    peer_say(&peer, "c\r\n", 3);
    settle(&world, &peer);
    ck_assert_uint_eq(world.requests, 2);
    struct sockaddr_in to = { .sin_family = AF_INET,
                              .sin_port = htons(world.port),
                              .sin_addr = { htonl(INADDR_LOOPBACK) } };
    ck_assert_int_eq(connect(late.fd, (const struct sockaddr *)&to, sizeof(to)), -1);
    complete(&world, 2);
    ck_assert(!clients_drained(world.clients));
    await_end(&world, &peer);
    ck_assert(clients_drained(world.clients));
    expect_in(&peer, "VALUE 1\r\na\r\nVALUE 1\r\nb\r\nERR_UNAVAILABLE this node is stopping: use "
                     "another one\r\n");
    peer_close(&peer);
    while (stats_of(&world).clients > 0)
        turn(&world);
    ck_assert(!clients_busy(world.clients));
    ck_assert_uint_eq(clients_deadline_ns(world.clients), 0);
    close(late.fd);
}
END_TEST

/* -- Large values ------------------------------------------------------------------------------- */

START_TEST(a_large_value_in_pieces)
{
    static const size_t pieces[] = { 0, 4000, 65536, 70001 };
    world_init(&world, &usual);
    peer_open(&world, &peer);
    peer.piece = pieces[_i];
    char *requests = copy_of("get x\r\nset a 0 1048576\r\n", MIB, "\r\nget b\r\n");
    expect_talk(&world, &peer, requests, "VALUE 1\r\nx\r\nOK 1\r\nVALUE 1\r\nb\r\n");
    ck_assert_uint_le(world.memory_most, MIB + 65536);
    settle(&world, &peer);
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
    free(requests);
}
END_TEST

START_TEST(a_value_byte_by_byte)
{
    world_init(&world, &usual);
    world.still_ns = os_now_ns(world.os);
    peer_open(&world, &peer);
    peer.piece = 1;
    char *requests = copy_of("set a 0 20000\r\n", 20000, "\r\nget b\r\n");
    expect_talk(&world, &peer, requests, "OK 1\r\nVALUE 1\r\nb\r\n");
    free(requests);
}
END_TEST

START_TEST(memory_follows_what_has_come_not_what_was_announced)
{
    world_init(&world, &usual);
    peer_open(&world, &peer);
    char *request = copy_of("set a 0 1048576\r\n", 100000, "");
    for (size_t part = 0; part < 4; part++) {
        static const size_t sizes[] = { 17, 100, 20000, 100017 };
        size_t from = part == 0 ? 0 : sizes[part - 1];
        peer_say(&peer, request + from, sizes[part] - from);
        settle(&world, &peer);
        ck_assert_uint_gt(stats_of(&world).memory_bytes, 0);
        ck_assert_uint_le(stats_of(&world).memory_bytes, 2 * (sizes[part] > 64 ? sizes[part] : 64));
    }
    free(request);
}
END_TEST

/* Each argument announces its own size only, and the request moves whenever it gets more room. */
START_TEST(a_request_of_many_arguments_moves_seldom)
{
    world_init(&world, &usual);
    peer_open(&world, &peer);
    peer_say(&peer, "*201\r\n$3\r\nDEL\r\n", 15);
    settle(&world, &peer);
    char *argument = copy_of("$60000\r\n", 60000, "\r\n");
    size_t space = 0, moves = 0;
    for (int i = 0; i < 199; i++) {
        peer_say(&peer, argument, strlen(argument));
        settle(&world, &peer);
        const struct client *client = CONTAINER_OF(world.clients->all.next, struct client, in_all);
        moves += client->input_space != space;
        space = client->input_space;
    }
    ck_assert_uint_gt(space, 199 * 60000);
    ck_assert_uint_le(moves, 10);
    free(argument);
}
END_TEST

START_TEST(a_value_far_too_large_is_passed_over_with_little_memory)
{
    struct clients_limits limits = usual;
    limits.value_bytes = 1000;
    world_init(&world, &limits);
    peer_open(&world, &peer);
    char *requests = copy_of("set a 0 10000000\r\n", 10000000, "\r\nget b\r\n");
    expect_talk(&world, &peer, requests, "ERR_TOO_LARGE 1000\r\nVALUE 1\r\nb\r\n");
    ck_assert_uint_lt(world.memory_most, 10000);
    free(requests);

    requests = copy_of("set a 0 1001\r\n", 1001, "\r\nset a 0 1000\r\n");
    char *second = copy_of(requests, 1000, "\r\n");
    expect_talk(&world, &peer, second, "ERR_TOO_LARGE 1000\r\nOK 1\r\n");
    free(requests);
    free(second);

    expect_talk(&world, &peer, "set a 0 1001 noreply\r\n", "");
    requests = copy_of("", 1001, "x\r\nget b\r\n"); /* one byte more than announced */
    peer_say(&peer, requests, strlen(requests));
    await_end(&world, &peer);
    expect_in(&peer, "");
    free(requests);
}
END_TEST

/* -- Slow readers ------------------------------------------------------------------------------- */

START_TEST(who_does_not_read_is_not_read)
{
    world_init(&world, &usual);
    world.value_size = 10000;
    peer_open(&world, &peer);
    peer_open(&world, &other);
    peer.is_deaf = true;
    char *requests = series("get %05d\r\n", 3000);
    peer_say(&peer, requests, strlen(requests));
    settle(&world, &peer);
    size_t answered = world.requests;
    ck_assert_uint_lt(answered, 3000);
    ck_assert_uint_le(world.clients->unsent_bytes, world.clients->output_soft + 10100);
    uint64_t turns = world.turns;
    for (uint64_t until = os_now_ns(world.os) + 50 * MS; os_now_ns(world.os) < until;)
        turn_as_node(&world, until);
    ck_assert_uint_le(world.turns - turns, 10); /* and costs nothing */

    world.value_size = 0;
    expect_talk(&world, &other, "get other\r\n", "VALUE 5\r\nother\r\n");
    world.value_size = 10000;

    peer.is_deaf = false;
    await_size(&world, &peer, 3000 * (strlen("VALUE 10000\r\n") + 10000 + 2));
    ck_assert_int_eq(peer.error, 0);
    ck_assert_uint_eq(stats_of(&world).closed_slow_reader, 0);
    free(requests);
}
END_TEST

START_TEST(a_slow_reader_past_the_limit_is_closed_and_the_others_are_served)
{
    struct clients_limits limits = usual;
    limits.value_bytes = 65536;
    limits.output_bytes = MIB;
    limits.memory_bytes = 3 * MIB / 2;
    world_init(&world, &limits);
    world.manner = NEXT_TURN;
    peer_open(&world, &peer);
    peer_open(&world, &other);
    char *requests = series("get %03d\r\n", 1000);
    peer_say(&peer, requests, strlen(requests)); /* small replies: it is trusted with many reads */
    await_size(&world, &peer, 1000 * 14);
    world.manner = WHEN_TOLD;
    world.requests = world.pending_most = 0;
    peer_say(&peer, requests, strlen(requests));
    peer.is_deaf = true;
    settle(&world, &peer);
    ck_assert_uint_gt(world.pending_most, 100);

    peer_say(&other, "get ot", 6); /* not closed for the sake of the first one */
    settle(&world, &other);
    world.value_size = 60000; /* more than all may have */
    complete(&world, 100);
    ck_assert_uint_eq(stats_of(&world).closed_memory, 1);
    ck_assert_uint_le(stats_of(&world).memory_bytes, MIB + 65536);
    world.value_size = 0;
    peer_say(&other, "her\r\n", 5);
    settle(&world, &other);
    complete(&world, SIZE_MAX);
    settle(&world, &other);
    expect_in(&other, "VALUE 5\r\nother\r\n");
    ck_assert_uint_eq(stats_of(&world).clients, 1);
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
    ck_assert_str_eq(world.last_note,
                     "client connection closed: memory for clients is used up (ClientMemoryBytes)");
    free(requests);
}
END_TEST

START_TEST(a_connection_may_be_closed_with_work_at_hand)
{
    struct clients_limits limits = usual;
    limits.value_bytes = 65536;
    limits.output_bytes = MIB;
    limits.memory_bytes = 3 * MIB / 2;
    world_init(&world, &limits);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    char *requests = series("get %03d\r\n", 100);
    peer_say(&peer, requests, strlen(requests));
    await_requests(&world, &peer, 100);
    free(requests);
    world.next_turn_left = 1000;
    peer_say(&peer, "get b\r\n", 7);
    while (world.put_off < 3)
        step(&world, &peer);
    ck_assert(clients_busy(world.clients));
    world.value_size = 60000; /* together more than may be unsent */
    complete(&world, 100);
    await_end(&world, &peer);
    ck_assert_uint_eq(stats_of(&world).clients, 0);
    ck_assert(!clients_busy(world.clients));
    turn(&world);
    ck_assert_uint_le(world.put_off, 4);
    peer_close(&peer);

    world.manner = AT_ONCE;
    world.next_turn_left = 1; /* so that it is parsed from a buffer of its own */
    memset(big_value, 'x', 2 * MIB);
    world.status = (const char *)big_value;
    peer_open(&world, &peer);
    peer_say(&peer, "status\r\nget b\r\n", 15);
    await_end(&world, &peer);
    memset(big_value, 0, 2 * MIB);
    ck_assert_uint_eq(stats_of(&world).closed_memory, 2);
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
}
END_TEST

/* Other nodes may have higher limits, and so may this one have had. The reply comes on top of what it allows, by
 * itself; or, if there is not so much memory, an error that says so. */
START_TEST(a_value_beyond_our_own_limits_is_answered_or_refused_by_name)
{
    struct clients_limits limits = usual;
    limits.value_bytes = 1000;
    limits.output_bytes = MIB;
    limits.memory_bytes = 4 * MIB;
    world_init(&world, &limits);
    world.manner = NEXT_TURN;
    world.value_size = 3 * MIB;
    peer_open(&world, &peer);
    const char *requests = "get a\r\nset b 0 1\r\n1\r\nget c\r\nset d 0 1\r\n2\r\n";
    peer_say(&peer, requests, strlen(requests));
    await_size(&world, &peer, 2 * (strlen("VALUE 3145728\r\n") + 3 * MIB + 2 + strlen("OK 1\r\n")));
    ck_assert_uint_le(world.memory_most, 3 * MIB + 65536);
    ck_assert_uint_eq(stats_of(&world).closed_slow_reader, 0);

    world.value_size = 4 * MIB;
    expect_talk(&world, &peer, "get a\r\n",
                "ERR_TOO_LARGE ClientMemoryBytes: the value is larger than this node may send\r\n");
}
END_TEST

/* It is held for as long as it is being sent, whatever becomes of the key; and counts like a copy. */
START_TEST(a_value_that_is_shared_is_lent_and_not_copied)
{
    world_init(&world, &usual);
    world.value_size = 16 * MIB;
    world.shared = shared_new(world.os, 16 * MIB + 10);
    ck_assert_ptr_nonnull(world.shared);
    memset(world.shared->bytes, 'x', 16 * MIB + 10);
    peer_open(&world, &peer);
    peer.is_deaf = true;
    peer_say(&peer, "get a\r\nversion\r\n", 16);
    settle(&world, &peer);
    ck_assert_uint_eq(world.shared->holders, 2);
    ck_assert_uint_ge(stats_of(&world).memory_bytes, MIB);
    struct shared *shared = world.shared;
    world.shared = NULL;
    shared_drop(shared); /* the key is written again */
    peer.is_deaf = false;
    const size_t head = strlen("VALUE 16777216\r\n");
    await_size(&world, &peer, head + 16 * MIB + 2 + strlen("VERSION test\r\n"));
    ck_assert_int_eq(memcmp(peer.in, "VALUE 16777216\r\nxxx", head + 3), 0);
    ck_assert_int_eq(memcmp(peer.in + head + 16 * MIB - 1, "x\r\nVERSION test\r\n", 17), 0);
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);

    /* The client goes in the middle of it. */
    world.shared = shared = shared_new(world.os, 16 * MIB + 10);
    memset(shared->bytes, 'y', 16 * MIB + 10);
    peer.is_deaf = true;
    peer_say(&peer, "get a\r\n", 7);
    settle(&world, &peer);
    ck_assert_uint_eq(shared->holders, 2);
    peer_abort(&peer);
    while (stats_of(&world).clients > 0)
        turn(&world);
    ck_assert_uint_eq(shared->holders, 1);
    shared_drop(shared);
}
END_TEST

START_TEST(hundreds_of_reads_of_a_mebibyte_are_served_in_bounded_memory)
{
    world_init(&world, &usual);
    world.manner = NEXT_TURN;
    world.value_size = MIB;
    peer_open(&world, &peer);
    const unsigned reads = 250 / test_stride();
    char *requests = series("get %03d\r\n", (int)reads);
    peer_say(&peer, requests, strlen(requests));
    const size_t reply_size = strlen("VALUE 1048576\r\n") + MIB + 2;
    uint64_t until = deadline(&world) + DEADLINE_NS;
    size_t total = 0;
    while (total < reads * reply_size && !peer.at_end && peer.error == 0) {
        step(&world, &peer);
        total += peer.in_size;
        peer.in_size = 0;
        ck_assert_msg(os_now_ns(world.os) < until, "%zu bytes in time", total);
    }
    ck_assert_uint_eq(total, reads * reply_size);
    ck_assert_uint_le(world.memory_most, usual.output_bytes + 65536);
    ck_assert_uint_ge(world.pending_most, 2); /* and not one at a time */
    free(requests);
}
END_TEST

/* However many connections ask: a turn that writes all their replies must stay short. */
START_TEST(reads_of_all_connections_together_fit_into_a_turn)
{
    struct clients_limits limits = usual;
    limits.output_bytes = (uint32_t)(1024 * MIB);
    limits.memory_bytes = 1024 * MIB;
    struct peer peers[4];
    world_init(&world, &limits);
    world.manner = WHEN_TOLD;
    world.value_size = MIB;
    char *requests = series("get %03d\r\n", 100);
    for (int i = 0; i < 4; i++) {
        peer_open(&world, &peers[i]);
        peer_say(&peers[i], requests, strlen(requests));
        settle(&world, &peers[i]);
    }
    ck_assert_uint_ge(world.pending_most, 2);
    ck_assert_uint_le(world.pending_most, 8);
    size_t most = world.pending_most;
    complete(&world, 1);
    settle(&world, &peers[3]); /* and the next one takes its place */
    ck_assert_uint_eq(world.pending_count, most);
    free(requests);
    for (int i = 0; i < 4; i++)
        peer_close(&peers[i]);
}
END_TEST

START_TEST(the_window_opens_when_replies_are_small)
{
    world_init(&world, &usual);
    world.manner = NEXT_TURN;
    peer_open(&world, &peer);
    char *requests = series("get %05d\r\n", 5000);
    peer_say(&peer, requests, strlen(requests));
    await_size(&world, &peer, 5000 * 16);
    ck_assert_uint_ge(world.pending_most, 256);
    ck_assert_uint_le(world.pending_most, usual.pipeline);
    free(requests);
}
END_TEST

/* -- Slow requests ------------------------------------------------------------------------------ */

START_TEST(an_unfinished_request_has_its_time)
{
    static const char *const fronts[] = { "get ", "set a 0 100\r\n1234", "set a x 100\r\n12",
                                          "get a\r\nge", "set a 0 1\r\nx\r" };
    static const char *const answers[] = {
        "ERR_CMD_ERR expected the end of a line within 60 ms (RequestTimeoutMs)\r\n",
        "ERR_CMD_ERR expected 100 bytes of a value and a line end, and only 4 bytes came within 60 "
        "ms "
        "(RequestTimeoutMs)\r\n",
        "ERR_CMD_ERR expected exptime as seconds from now, 0 to 2147483647\r\n",
        "VALUE 1\r\na\r\nERR_CMD_ERR expected the end of a line within 60 ms "
        "(RequestTimeoutMs)\r\n",
        "ERR_CMD_ERR expected a line end after the 1 bytes of the value within 60 ms "
        "(RequestTimeoutMs)\r\n",
    };
    struct clients_limits limits = usual;
    limits.request_timeout_ms = 60;
    world_init(&world, &limits);
    peer_open(&world, &peer);
    peer_open(&world, &other);
    expect_talk(&world, &other, "get a\r\n", "VALUE 1\r\na\r\n");
    ck_assert_uint_eq(clients_deadline_ns(world.clients), 0); /* an idle one has all the time */
    uint64_t begin = os_now_ns(world.os), turns = world.turns;
    peer_say(&peer, fronts[_i], strlen(fronts[_i]));
    peer_send(&peer);
    while (!peer.at_end && peer.error == 0) {
        turn_as_node(&world, begin + DEADLINE_NS);
        peer_receive(&peer);
        ck_assert(os_now_ns(world.os) < begin + DEADLINE_NS);
    }
    ck_assert_uint_ge(os_now_ns(world.os) - begin, 60 * MS);
    ck_assert_uint_le(world.turns - turns, 10);
    ck_assert_uint_eq(stats_of(&world).closed_slow_request, 1);
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
    expect_in(&peer, answers[_i]);
    peer_close(&peer);
    while (stats_of(&world).clients > 1)
        turn(&world);
    ck_assert_uint_eq(clients_deadline_ns(world.clients), 0);
    expect_talk(&world, &other, "get a\r\n", "VALUE 1\r\na\r\n");
}
END_TEST

START_TEST(a_trickle_does_not_win_time_but_each_request_has_its_own)
{
    struct clients_limits limits = usual;
    limits.request_timeout_ms = 100;
    struct peer honest;
    world_init(&world, &limits);
    world.still_ns = os_now_ns(world.os);
    peer_open(&world, &peer);
    peer_open(&world, &honest);
    char *request = copy_of("set a 0 100000\r\n", 100000, "\r\n");
    for (size_t rounds = 0; rounds < 20; rounds++, world.still_ns += 20 * MS) {
        if (!peer.at_end && peer.error == 0)
            (void)send(peer.fd, request + rounds, 1, MSG_NOSIGNAL);
        const char *part = rounds == 0 ? "ge" : "t a\r\nge"; /* always one unfinished */
        ck_assert_int_gt(send(honest.fd, part, strlen(part), MSG_NOSIGNAL), 0);
        await_size(&world, &honest, 12 * rounds);
        settle(&world, &peer);
    }
    ck_assert(peer.at_end || peer.error != 0);
    ck_assert(!honest.at_end && honest.error == 0);
    ck_assert_uint_eq(honest.in_size, 19 * 12);
    ck_assert_uint_eq(stats_of(&world).closed_slow_request, 1);
    free(request);
    peer_close(&peer);
    peer_close(&honest);
}
END_TEST

START_TEST(time_that_we_do_not_read_is_not_counted)
{
    struct clients_limits limits = usual;
    limits.request_timeout_ms = 30;
    limits.pipeline = 1;
    world_init(&world, &limits);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "get a\r\nget b\r\nge", 16); /* b waits for a, and the rest behind b */
    await_requests(&world, &peer, 1);
    for (uint64_t until = os_now_ns(world.os) + 100 * MS; os_now_ns(world.os) < until;)
        turn_as_node(&world, until);
    ck_assert_uint_eq(stats_of(&world).closed_slow_request, 0);
    complete(&world, 1);
    await_requests(&world, &peer, 2);
    complete(&world, 1);
    await_end(&world, &peer); /* now it is the client who is slow */
    expect_in(&peer, "VALUE 1\r\na\r\nVALUE 1\r\nb\r\nERR_CMD_ERR expected the end of a line "
                     "within 30 ms (RequestTimeoutMs)\r\n");
    ck_assert_uint_eq(stats_of(&world).closed_slow_request, 1);
}
END_TEST

START_TEST(nor_is_the_time_in_which_we_wait_for_it_to_read)
{
    struct clients_limits limits = usual;
    limits.request_timeout_ms = 30;
    limits.output_bytes = 32 * MIB;
    world_init(&world, &limits);
    world.still_ns = os_now_ns(world.os);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer.is_deaf = true;
    peer_say(&peer, "get 1\r\nget 2\r\nget 3\r\nget 4\r\nget 5\r\nge", 37);
    await_requests(&world, &peer, 5);
    world.value_size = 4 * MIB;
    complete(&world, 5);
    settle(&world, &peer);
    ck_assert_uint_gt(world.clients->unsent_bytes, world.clients->output_soft);
    peer_say(&peer, "t 6\r\n", 5);
    peer_send(&peer);
    for (int i = 0; i < 10; i++) {
        world.still_ns += 10 * MS;
        turn(&world);
    }
    ck_assert_uint_eq(stats_of(&world).closed_slow_request, 0);
    peer.is_deaf = false;
    await_requests(&world, &peer, 6);
    complete(&world, 1);
    await_size(&world, &peer, 6 * (strlen("VALUE 4194304\r\n") + 4 * MIB + 2));
    ck_assert_int_eq(peer.error, 0);
}
END_TEST

/* -- Memory of all ------------------------------------------------------------------------------ */

START_TEST(half_requests_do_not_exceed_the_memory_and_the_oldest_go_first)
{
    struct clients_limits limits = usual;
    limits.value_bytes = 100000;
    limits.output_bytes = 200000;
    limits.pipeline = 16;
    limits.memory_bytes = MIB;
    struct peer peers[40];
    world_init(&world, &limits);
    peer_open(&world, &other);
    char *request = copy_of("set a 0 100000\r\n", 60000, "");
    for (int i = 0; i < 40; i++) {
        peer_open(&world, &peers[i]);
        peer_say(&peers[i], request, strlen(request));
        settle(&world, &peers[i]);
        ck_assert_uint_le(stats_of(&world).memory_bytes, MIB);
    }
    ck_assert_uint_gt(stats_of(&world).closed_memory, 20);
    peer_receive(&peers[0]);
    ck_assert(peers[0].at_end || peers[0].error != 0);
    peer_receive(&peers[39]);
    ck_assert(!peers[39].at_end && peers[39].error == 0);
    expect_talk(&world, &other, "get a\r\n", "VALUE 1\r\na\r\n");
    char *rest = copy_of("", 40000, "\r\n");
    expect_talk(&world, &peers[39], rest, "OK 1\r\n");
    for (int i = 0; i < 40; i++)
        peer_close(&peers[i]);
    free(request);
    free(rest);
}
END_TEST

START_TEST(half_requests_may_go_while_they_are_being_read)
{
    struct clients_limits limits = usual;
    limits.value_bytes = 200000;
    limits.output_bytes = 300000;
    limits.pipeline = 16;
    limits.memory_bytes = MIB;
    struct peer peers[40];
    world_init(&world, &limits);
    char *request = copy_of("set a 0 200000\r\n", 190000, ""); /* more than a turn takes */
    for (int i = 0; i < 40; i++) {
        peer_open(&world, &peers[i]);
        peer_say(&peers[i], request, strlen(request));
    }
    for (int round = 0; round < 50; round++) {
        for (int i = 0; i < 40; i++)
            peer_send(&peers[i]);
        turn(&world);
        ck_assert_uint_le(stats_of(&world).memory_bytes, MIB);
    }
    ck_assert_uint_ge(stats_of(&world).closed_memory, 30);
    ck_assert_uint_ge(stats_of(&world).clients, 1);
    for (int i = 0; i < 40; i++)
        peer_close(&peers[i]);
    free(request);
}
END_TEST

START_TEST(slow_readers_do_not_exceed_the_memory_and_others_are_served)
{
    struct clients_limits limits = usual;
    limits.value_bytes = MIB;
    limits.output_bytes = 8 * MIB;
    limits.memory_bytes = 16 * MIB;
    struct peer peers[16];
    world_init(&world, &limits);
    world.manner = NEXT_TURN;
    world.value_size = MIB;
    char *requests = series("get %d\r\n", 100);
    for (int i = 0; i < 16; i++) {
        peer_open(&world, &peers[i]);
        peers[i].is_deaf = true;
        peer_say(&peers[i], requests, strlen(requests));
    }
    peer_open(&world, &other);
    peer_say(&other, requests, strlen(requests));
    const size_t size = 100 * (strlen("VALUE 1048576\r\n") + MIB + 2);
    uint64_t until = deadline(&world);
    size_t total = 0;
    while (total < size && !other.at_end && other.error == 0) {
        for (int i = 0; i < 16; i++)
            peer_send(&peers[i]);
        step(&world, &other);
        total += other.in_size;
        other.in_size = 0;
        ck_assert_uint_le(stats_of(&world).memory_bytes, limits.memory_bytes);
        ck_assert_msg(os_now_ns(world.os) < until, "%zu bytes in time", total);
    }
    ck_assert_uint_eq(total, size);
    ck_assert_uint_le(world.memory_most, limits.memory_bytes);
    for (int i = 0; i < 16; i++)
        peer_close(&peers[i]);
    free(requests);
}
END_TEST

START_TEST(when_memory_is_used_up_the_reader_that_was_slow_longest_goes)
{
    struct clients_limits limits = usual;
    limits.memory_bytes = 16 * MIB;
    struct peer peers[16];
    world_init(&world, &limits);
    world.value_size = MIB;
    char *requests = series("get %d\r\n", 20);
    const size_t reply_size = strlen("VALUE 1048576\r\n") + MIB + 2;
    for (int i = 0; i < 16; i++) {
        peer_open(&world, &peers[i]);
        peers[i].is_deaf = true;
        peer_say(&peers[i], requests, strlen(requests));
        settle(&world, &peers[i]);
        ck_assert_uint_le(stats_of(&world).memory_bytes, limits.memory_bytes);
    }
    ck_assert_uint_ge(stats_of(&world).closed_memory, 5);
    peer_open(&world, &other);
    peer_say(&other, requests, strlen(requests));
    await_size(&world, &other, 20 * reply_size);
    peers[0].is_deaf = peers[15].is_deaf = false;
    await_end(&world, &peers[0]);
    ck_assert_uint_lt(peers[0].in_size, 20 * reply_size);
    await_size(&world, &peers[15], 20 * reply_size);
    ck_assert_uint_eq(peers[15].in_size, 20 * reply_size);
    for (int i = 0; i < 16; i++)
        peer_close(&peers[i]);
    free(requests);
}
END_TEST

START_TEST(who_waits_for_memory_gets_it_from_those_who_stand_still)
{
    struct clients_limits limits = usual;
    limits.memory_bytes = 16 * MIB;
    struct peer deaf[12], first, second;
    world_init(&world, &limits);
    world.still_ns = os_now_ns(world.os);
    world.value_size = MIB;
    char *requests = series("get %d\r\n", 20);
    for (int i = 0; i < 12; i++) {
        peer_open(&world, &deaf[i]);
        deaf[i].is_deaf = true;
        peer_say(&deaf[i], requests, strlen(requests));
        settle(&world, &deaf[i]);
    }
    ck_assert_uint_gt(stats_of(&world).memory_bytes, 12 * MIB);
    uint64_t closed = stats_of(&world).closed_memory;
    world.manner = WHEN_TOLD;
    peer_open(&world, &first);
    peer_say(&first, "get a\r\n", 7);
    settle(&world, &first);
    ck_assert_uint_eq(world.pending_count, 1);
    peer_open(&world, &second);
    peer_say(&second, "get b\r\n", 7);
    settle(&world, &second);
    ck_assert_uint_eq(world.pending_count, 1); /* the second has to wait, and not by spinning */
    ck_assert(!clients_busy(world.clients));
    world.still_ns += 999 * (uint64_t)MS;
    settle(&world, &second);
    ck_assert_uint_eq(world.pending_count, 1); /* they have a second to read something */
    world.still_ns += MS;
    uint64_t until = deadline(&world);
    while (world.pending_count < 2) {
        step(&world, &second);
        ck_assert(os_now_ns(world.os) < until);
    }
    ck_assert_uint_gt(stats_of(&world).closed_memory, closed);
    for (int i = 0; i < 12; i++)
        peer_close(&deaf[i]);
    peer_close(&first);
    peer_close(&second);
    free(requests);
}
END_TEST

/* -- Connections -------------------------------------------------------------------------------- */

START_TEST(a_connection_over_the_limit_is_told_so)
{
    struct clients_limits limits = usual;
    limits.connections = 3;
    struct peer peers[3], fourth;
    world_init(&world, &limits);
    for (int i = 0; i < 3; i++) {
        peer_open(&world, &peers[i]);
        expect_talk(&world, &peers[i], "get a\r\n", "VALUE 1\r\na\r\n");
    }
    peer_open(&world, &fourth);
    peer_say(&fourth, "get a\r\n", 7);
    peer_send(&fourth);
    await_end(&world, &fourth);
    ck_assert_int_eq(fourth.error, 0); /* no reset, which could destroy the answer */
    expect_in(&fourth, "ERR_BUSY all client connections are in use (Clients)\r\n");
    peer_close(&fourth);
    ck_assert_uint_eq(stats_of(&world).refused, 1);
    while (stats_of(&world).clients > 3)
        turn(&world);
    for (int i = 0; i < 3; i++)
        expect_talk(&world, &peers[i], "get a\r\n", "VALUE 1\r\na\r\n");
    peer_close(&peers[0]);
    while (stats_of(&world).clients == 3)
        turn(&world);
    peer_open(&world, &fourth);
    expect_talk(&world, &fourth, "get a\r\n", "VALUE 1\r\na\r\n");
    peer_close(&fourth);
    peer_close(&peers[1]);
    peer_close(&peers[2]);
}
END_TEST

START_TEST(operators_have_places_of_their_own)
{
    struct clients_limits limits = usual;
    limits.connections = 1;
    struct peer ordinary, silent, operators[CLIENTS_OPERATORS_MAX], late;
    world_init(&world, &limits);
    peer_open(&world, &ordinary);
    expect_talk(&world, &ordinary, "get a\r\n", "VALUE 1\r\na\r\n");
    peer_open(&world, &silent);
    settle(&world, &silent);
    for (int i = 0; i < CLIENTS_OPERATORS_MAX;
         i++) { /* the last one needs the place of the silent one */
        peer_open(&world, &operators[i]);
        expect_talk(&world, &operators[i], "version\r\n", "VERSION test\r\n");
    }
    await_end(&world, &silent);
    expect_in(&silent, "ERR_BUSY all client connections are in use (Clients)\r\n");
    peer_close(&silent);
    peer_open(&world, &late);
    await_end(&world, &late);
    expect_in(&late, "ERR_BUSY all client connections are in use (Clients)\r\n");
    peer_close(&late);

    peer_close(&ordinary);
    while (stats_of(&world).clients > CLIENTS_OPERATORS_MAX)
        turn(&world);
    expect_talk(&world, &operators[0], "get a\r\n",
                "VALUE 1\r\na\r\n"); /* there is a place again */
    peer_say(&operators[1], "get a\r\n", 7);
    peer_send(&operators[1]);
    await_end(&world, &operators[1]);
    for (int i = 0; i < CLIENTS_OPERATORS_MAX; i++)
        peer_close(&operators[i]);
}
END_TEST

START_TEST(calls_need_an_ordinary_place)
{
    struct clients_limits limits = usual;
    limits.connections = 1;
    struct peer ordinary, late;
    world_init(&world, &limits);
    peer_open(&world, &ordinary);
    expect_talk(&world, &ordinary, "get a\r\n", "VALUE 1\r\na\r\n");
    peer_open(&world, &late);
    peer_say(&late, "*2\r\n$4\r\nINCR\r\n$1\r\na\r\n", 21);
    peer_send(&late);
    await_end(&world, &late);
    expect_in(&late, "-ERR max number of clients reached\r\n");
    peer_close(&late);
    peer_close(&ordinary);
}
END_TEST

/* Who is refused before it was read is told so in the protocol that it speaks. */
START_TEST(a_redis_client_is_refused_in_its_words)
{
    struct clients_limits limits = usual;
    limits.connections = 1;
    struct peer ordinary, redis[CLIENTS_OPERATORS_MAX + 1], text;
    world_init(&world, &limits);
    peer_open(&world, &ordinary);
    expect_talk(&world, &ordinary, "get a\r\n", "VALUE 1\r\na\r\n");
    for (int i = 0; i <= CLIENTS_OPERATORS_MAX; i++) { /* all have come before the next turn */
        peer_open(&world, &redis[i]);
        peer_say(&redis[i], "*2\r\n$3\r\nGET\r\n$1\r\na\r\n", 20);
        peer_send(&redis[i]);
    }
    peer_open(&world, &text);
    peer_say(&text, "get a\r\n", 7);
    peer_send(&text);
    for (int i = 0; i <= CLIENTS_OPERATORS_MAX; i++) {
        await_end(&world, &redis[i]);
        expect_in(&redis[i], "-ERR max number of clients reached\r\n");
        peer_close(&redis[i]);
    }
    await_end(&world, &text);
    expect_in(&text, "ERR_BUSY all client connections are in use (Clients)\r\n");
    peer_close(&text);
    peer_close(&ordinary);
}
END_TEST

/* -- RESP ---------------------------------------------------------------------------------------- */

#define ASTRAY "ERR the database that this connection has chosen was refused: SELECT 0 first\r\n"
#define TOO_OLD \
    "ERR databases other than 0 need the new version on all nodes: upgrade the others\r\n"
#define TOO_NEW "-ERR this command needs the new version on all nodes: upgrade the others\r\n"
#define TEN(text) text text text text text text text text text text
#define TT TEN("tttttt") /* 60 of them */
#define OUT_OF_RANGE "-ERR DB index is out of range\r\n"
#define NO_NUMBER "-ERR value is not an integer or out of range\r\n"
#define NOT_HERE(name) \
    "-ERR Can't execute '" name "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET " \
    "are allowed in this context\r\n"

/* What one connection is told, however its requests are cut. Two of these are asked of the owner: `get a`. */
static const struct {
    const char *name, *requests, *replies;
    size_t asked;
} conversations[] = {
    { "nothing is done in another database than the chosen one",
      "ping\r\nselect 16\r\nset a b\r\nget a\r\nselect x\r\nflushall\r\nselect 0\r\nget a\r\n",
      "+PONG\r\n" OUT_OF_RANGE "-" ASTRAY "-" ASTRAY
      "-ERR value is not an integer or out of range\r\n-" ASTRAY "+OK\r\n$1\r\na\r\n",
      1 },
    { "whatever is wrong with SELECT",
      "select x\r\nget a\r\nreset\r\nselect 0 0\r\nget a\r\nreset\r\nmulti\r\nselect x\r\nget "
      "a\r\n",
      NO_NUMBER "-" ASTRAY
                "+RESET\r\n-ERR wrong number of arguments for 'select' command\r\n-" ASTRAY
                "+RESET\r\n+OK\r\n" NO_NUMBER "-" ASTRAY,
      0 },
    { "also if a subscriber has sent it",
      "ping\r\nsubscribe +a\r\nselect 1\r\nunsubscribe\r\nget a\r\n",
      "+PONG\r\n*3\r\n$9\r\nsubscribe\r\n$2\r\n+a\r\n:1\r\n" NOT_HERE(
          "select") "*3\r\n$11\r\nunsubscribe\r\n$2\r\n+a\r\n:0\r\n-" ASTRAY,
      0 },
    { "nor within a transaction, or behind it",
      "ping\r\nmulti\r\nselect 16\r\nset a b\r\nexec\r\nset a b\r\nreset\r\nget a\r\n",
      "+PONG\r\n+OK\r\n" OUT_OF_RANGE "-" ASTRAY
      "-EXECABORT Transaction discarded because of: the database that this connection has chosen "
      "was refused: SELECT 0 first\r\n-" ASTRAY "+RESET\r\n$1\r\na\r\n",
      1 },
    { "nor what follows MULTI in such a state, whatever is chosen there",
      "select 16\r\nmulti\r\nset a b\r\nselect 0\r\nset a b\r\nexec\r\nget a\r\n",
      OUT_OF_RANGE "+OK\r\n-" ASTRAY "+QUEUED\r\n+QUEUED\r\n"
                   "-EXECABORT Transaction discarded because of previous errors.\r\n-" ASTRAY,
      0 },
    { "nor after a transaction that is given up",
      "select 16\r\nmulti\r\ndiscard\r\nget a\r\nmulti\r\nselect 0\r\ndiscard\r\nget a\r\n",
      OUT_OF_RANGE "+OK\r\n+OK\r\n-" ASTRAY "+OK\r\n+QUEUED\r\n+OK\r\n-" ASTRAY, 0 },
    { "older nodes are asked for nothing that they do not know",
      "select 1\r\nselect 0\r\nswapdb 0 0\r\nmove a 1\r\ncopy a a db 1\r\n",
      "-" TOO_OLD "+OK\r\n" TOO_NEW TOO_NEW "-" TOO_OLD, 0 },
    { "but a transaction that is given up has chosen nothing",
      "ping\r\nmulti\r\nselect 16\r\ndiscard\r\nget a\r\nselect 16\r\ndiscard\r\nget a\r\n",
      "+PONG\r\n+OK\r\n" OUT_OF_RANGE "+OK\r\n$1\r\na\r\n" OUT_OF_RANGE
      "-ERR DISCARD without MULTI\r\n-" ASTRAY,
      1 },
    { "a pattern that is longer than any word fits none",
      "command list filterby pattern GE[" TT "]\r\ncommand list filterby pattern GE[" TT "t]\r\n",
      "*1\r\n$3\r\nget\r\n*0\r\n", 0 },
    { "no question is compared with everything a million times",
      "config get " TEN(TEN(TEN("a "))) "\r\nclient list id " TEN(TEN(TEN("1 "))) "\r\n",
      "-ERR too many arguments at once\r\n-ERR too many arguments at once\r\n", 0 },
    { "a subscriber is confirmed, and may do nothing else in RESP 2",
      "ping\r\npsubscribe switch-master [-+]sdown\r\nget a\r\nping\r\npunsubscribe "
      "switch-master\r\n"
      "punsubscribe\r\nunsubscribe\r\nget a\r\n",
      "+PONG\r\n*3\r\n$10\r\npsubscribe\r\n$13\r\nswitch-master\r\n:1\r\n"
      "*3\r\n$10\r\npsubscribe\r\n$9\r\n[-+]sdown\r\n:2\r\n" NOT_HERE(
          "get") "*2\r\n$4\r\npong\r\n$0\r\n\r\n"
                 "*3\r\n$12\r\npunsubscribe\r\n$13\r\nswitch-master\r\n:1\r\n"
                 "*3\r\n$12\r\npunsubscribe\r\n$9\r\n[-+]sdown\r\n:0\r\n"
                 "*3\r\n$11\r\nunsubscribe\r\n$-1\r\n:0\r\n$1\r\na\r\n",
      1 },
    { "who wants silence is told of subscriptions all the same",
      "ping\r\nclient reply off\r\nping\r\nsubscribe +slave\r\nping\r\nunsubscribe "
      "+slave\r\nreset\r\n",
      "+PONG\r\n*3\r\n$9\r\nsubscribe\r\n$6\r\n+slave\r\n:1\r\n"
      "*3\r\n$11\r\nunsubscribe\r\n$6\r\n+slave\r\n:0\r\n+RESET\r\n",
      0 },
    { "a subscription is confirmed when the node has answered",
      "ping\r\nsubscribe +switch-master news\r\nssubscribe news\r\npunsubscribe\r\nunsubscribe "
      "news x\r\n"
      "client reply off\r\nreset\r\nclient reply off\r\npsubscribe n*\r\nreset\r\nget a\r\n",
      "+PONG\r\n*3\r\n$9\r\nsubscribe\r\n$14\r\n+switch-master\r\n:1\r\n"
      "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:2\r\n"
      "*3\r\n$10\r\nssubscribe\r\n$4\r\nnews\r\n:1\r\n"
      "*3\r\n$12\r\npunsubscribe\r\n$-1\r\n:2\r\n"
      "*3\r\n$11\r\nunsubscribe\r\n$4\r\nnews\r\n:1\r\n"
      "*3\r\n$11\r\nunsubscribe\r\n$1\r\nx\r\n:1\r\n" NOT_HERE(
          "client") "+RESET\r\n*3\r\n$10\r\npsubscribe\r\n$2\r\nn*\r\n:1\r\n+RESET\r\n$1\r\na\r\n",
      4 },
    { "messages wait for the last old node", "ping\r\npublish a b\r\nspublish a b\r\nget a\r\n",
      "+PONG\r\n" TOO_NEW TOO_NEW "$1\r\na\r\n", 1 },
    { "what nobody could compare in time is no channel",
      "ping\r\npsubscribe " TEN(TEN("ttttttttttt")) "\r\nget a\r\n",
      "+PONG\r\n-ERR a channel or pattern has at most 1024 bytes here\r\n$1\r\na\r\n", 1 },
};

START_TEST(a_connection_is_told_in_redis_words)
{
    world_init(&world, &usual);
    for (size_t i = 0; i < sizeof(talk_pieces) / sizeof(talk_pieces[0]); i++) {
        peer_open(&world, &peer);
        peer.piece = talk_pieces[i];
        world.requests = 0;
        expect_talk(&world, &peer, conversations[_i].requests, conversations[_i].replies);
        ck_assert_uint_eq(world.requests, conversations[_i].asked);
        peer_close(&peer);
    }
}
END_TEST

/* RESP 2 and 3, by a channel and by a pattern. */
START_TEST(who_listens_to_a_sentinel_hears_of_the_next_leader)
{
    struct peer two, three;
    world_init(&world, &usual);
    peer_open(&world, &two);
    peer_open(&world, &three);
    clients_announce_leader(world.clients, "a 1");
    expect_talk(&world, &two, "ping\r\nsubscribe +switch-master\r\n",
                "+PONG\r\n*3\r\n$9\r\nsubscribe\r\n$14\r\n+switch-master\r\n:1\r\n");
    peer_say(&three, "hello 3\r\npsubscribe [-+]s*\r\n", 28);
    settle(&world, &three);
    two.in_size = three.in_size = 0;
    clients_announce_leader(world.clients, "a 1"); /* again: no news */
    clients_announce_leader(world.clients, "b 2");
    settle(&world, &two);
    settle(&world, &three);
    expect_in(&two, "*3\r\n$7\r\nmessage\r\n$14\r\n+switch-master\r\n$16\r\nmymaster a 1 b 2\r\n");
    expect_in(&three, ">4\r\n$8\r\npmessage\r\n$6\r\n[-+]s*\r\n$14\r\n+switch-master\r\n"
                      "$16\r\nmymaster a 1 b 2\r\n");
    expect_talk(&world, &three, "get a\r\n", "$1\r\na\r\n"); /* in RESP 3 it may do anything */
    peer_close(&two);                                        /* those who have gone are forgotten */
    settle(&world, &three);
    clients_announce_leader(world.clients, "a 1");
    peer_close(&three);
}
END_TEST

static void expect_note(const char *note)
{
    const char *end = strstr(world.last_note, note);
    ck_assert_msg(end != NULL && strcmp(end, note) == 0, "%s", world.last_note);
    world.last_note[0] = '\0';
}

/* Many libraries hide errors, and the operator should not. */
START_TEST(a_refused_command_is_logged_once)
{
    world_init(&world, &usual);
    peer_open(&world, &peer);
    expect_talk(
        &world, &peer, "client setname shop\r\ngeoadd a secret\r\n",
        "+OK\r\n-ERR unknown command 'geoadd', with args beginning with: 'a' 'secret' \r\n");
    ck_assert_ptr_nonnull(strstr(world.last_note, "command refused: 127.0.0.1:"));
    expect_note(" (shop): geoadd: unknown command");
    expect_talk(&world, &peer, "GEOADD\r\n",
                "-ERR unknown command 'GEOADD', with args beginning with: \r\n");
    expect_note("");
    expect_talk(&world, &peer, "set a b what\r\n", "-ERR syntax error\r\n");
    expect_note(": set: syntax error");
    expect_talk(&world, &peer, "bitfield a get u8\r\n", "-ERR syntax error\r\n");
    expect_note(": bitfield: syntax error");
    expect_talk(&world, &peer, "client What\r\n",
                "-ERR unknown subcommand 'What'. Try CLIENT HELP.\r\n");
    expect_note(": client what: unknown subcommand 'What'. Try CLIENT HELP.");
    expect_talk(&world, &peer, "multi\r\ngetex a what\r\ndiscard\r\n", "+OK\r\n+QUEUED\r\n+OK\r\n");
    expect_note(": getex: syntax error");
    expect_talk(&world, &peer, "client reply off\r\ngeopos\r\n", "");
    expect_note(": geopos: unknown command");
    for (int i = 0; i < 2 * REFUSALS_MAX; i++) {
        char text[32];
        snprintf(text, sizeof text, "unknown%d\r\n", i);
        expect_talk(&world, &peer, text, "");
    }
    expect_note(": unknown121: unknown command"); /* the last of 128 */
    peer_close(&peer);
}
END_TEST

/* Publishes the numbers from `first` to `last` in the channel `news`. */
static void publish_numbers(int first, int last)
{
    char text[16];
    for (int i = first; i <= last; i++) {
        const struct kv_message message = {
            .channel = { (const uint8_t *)"news", 4 },
            .text = { (uint8_t *)text, (uint32_t)snprintf(text, sizeof text, "%d", i) },
        };
        clients_publish(world.clients, &message);
    }
}

/* Checks that the peer was told these numbers, and nothing else. */
static void expect_numbers(struct peer *listener, int first, int last)
{
    char *expected = malloc(64 * (size_t)(last - first + 1));
    size_t size = 0;
    ck_assert_ptr_nonnull(expected);
    for (int i = first; i <= last; i++) {
        char text[16];
        int digits = snprintf(text, sizeof text, "%d", i);
        size += (size_t)sprintf(expected + size,
                                "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$%d\r\n%s\r\n", digits, text);
    }
    settle(&world, listener);
    await_size(&world, listener, size);
    expect_in(listener, expected);
    free(expected);
}

/* Who comes or goes meanwhile does not disturb the others, and hears nothing old. */
START_TEST(many_messages_are_told_in_several_turns)
{
    static const char join[] = "*2\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n";
    static const char joined[] = "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n";
    const int last = 4 * CLIENTS_DELIVER_STEPS_MAX;
    struct peer peers[6];
    world_init(&world, &usual);
    for (int i = 0; i < 5; i++) {
        peer_open(&world, &peers[i]);
        expect_talk(&world, &peers[i], join, joined);
        peers[i].in_size = 0;
    }
    publish_numbers(1, last);
    turn(&world);
    ck_assert(!world.has_told_all);
    ck_assert(clients_busy(world.clients));
    peer_abort(&peers[0]);
    peer_open(&world, &peers[5]);
    peer_say(&peers[5], join, sizeof join - 1);
    peer_send(&peers[5]);
    turn(&world);
    turn(&world);
    ck_assert(!world.has_told_all);
    publish_numbers(last + 1, last + 3);
    for (int i = 1; i < 5; i++)
        expect_numbers(&peers[i], 1, last + 3);
    ck_assert(world.has_told_all);
    settle(&world, &peers[5]);
    ck_assert_uint_gt(peers[5].in_size, sizeof joined - 1);
    ck_assert_mem_eq(peers[5].in, joined, sizeof joined - 1);
    memmove(peers[5].in, peers[5].in + sizeof joined - 1, peers[5].in_size -= sizeof joined - 1);
    expect_numbers(&peers[5], last + 1, last + 3);
    clients_close_subscribers(world.clients, "test");
    for (int i = 1; i < 6; i++) {
        await_end(&world, &peers[i]);
        peer_close(&peers[i]);
    }
}
END_TEST

/* Even if none matches. To compare one costs less than to tell a message. */
START_TEST(a_message_is_compared_with_many_patterns_in_several_turns)
{
    enum { PATTERNS = 16 * CLIENTS_DELIVER_STEPS_MAX };
    static char join[32 + 12 * PATTERNS];
    size_t size = (size_t)sprintf(join, "*%d\r\n$10\r\npsubscribe\r\n", PATTERNS + 1);
    size_t answers = 0;
    int turns = 1;
    world_init(&world, &usual);
    peer_open(&world, &peer);
    for (int i = 0; i < PATTERNS; i++) {
        size += (size_t)sprintf(join + size, "$5\r\n%05d\r\n", i);
        answers +=
            (size_t)snprintf(NULL, 0, "*3\r\n$10\r\npsubscribe\r\n$5\r\n%05d\r\n:%d\r\n", i, i + 1);
    }
    peer_say(&peer, join, size);
    await_size(&world, &peer, answers);
    peer.in_size = 0;
    publish_numbers(1, 1);
    for (turn(&world); !world.has_told_all; turn(&world))
        turns++;
    ck_assert_int_gt(turns, 1);
    ck_assert_int_lt(turns, 16);
    settle(&world, &peer);
    ck_assert_uint_eq(peer.in_size, 0);
    peer_close(&peer);
}
END_TEST

/* A name of a service, of which there is one store. */
START_TEST(a_sentinel_names_a_node_that_serves)
{
    static const char ask[] = "ping\r\nsentinel get-master-addr-by-name cache\r\n";
    struct clients_limits named = usual;
    named.service = "shop";
    world_init(&world, &usual);
    peer_open(&world, &peer);
    world.members = "0 voter a 1 11\n1 voter b 2 12 leads\n2 voter c 3 13\n";
    expect_talk(&world, &peer, ask, "+PONG\r\n*2\r\n$1\r\nb\r\n$1\r\n2\r\n");
    world.members = "1 voter b 2 12\n0 voter a 1 11\n2 voter c 3 13\n";
    expect_talk(&world, &peer, ask, "+PONG\r\n*2\r\n$1\r\na\r\n$1\r\n1\r\n"); /* it is node 0 */
    ck_assert_str_eq(world.last_note, "");
    expect_talk(&world, &peer, "sentinel get-master-addr-by-name shop\r\n",
                "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
    ck_assert_ptr_nonnull(strstr(world.last_note, "two Sentinel services: 'cache' and 'shop'"));
    world.last_note[0] = '\0';
    expect_talk(&world, &peer, "sentinel get-master-addr-by-name a\r\n",
                "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
    ck_assert_str_eq(world.last_note, ""); /* once is enough */
    clients_change_limits(world.clients, &named);
    expect_talk(&world, &peer, "sentinel get-master-addr-by-name shop\r\n",
                "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
    expect_talk(&world, &peer, ask, "+PONG\r\n*-1\r\n");
    expect_talk(&world, &peer, "sentinel replicas cache\r\n",
                "-ERR No such master with that name\r\n");
    expect_talk(&world, &peer, "role\r\n",
                "*3\r\n$6\r\nmaster\r\n:0\r\n*2\r\n*3\r\n$1\r\nb\r\n$1\r\n2\r\n$1\r\n0\r\n"
                "*3\r\n$1\r\nc\r\n$1\r\n3\r\n$1\r\n0\r\n");
}
END_TEST

/* -- What libraries repeat (server/client/redis/retries.h) ---------------------------------------- */

/* Sends `requests`, which the owner keeps. The layer's clock stands still from now on. */
static void begin_pipeline(const char *requests)
{
    world_init(&world, &usual);
    clients_set_level(world.clients, ENTRY_LEVEL_KNOWN, 0);
    world.still_ns = os_now_ns(world.os);
    peer_open(&world, &peer);
    expect_talk(&world, &peer, "ping\r\nset earlier pipeline\r\n", "+PONG\r\n+OK\r\n");
    world.manner = WHEN_TOLD;
    peer.in_size = 0;
    peer_say(&peer, requests, strlen(requests));
    await_requests(&world, &peer, 2);
    settle(&world, &peer);
}

static void refuse_first(enum reply_error error)
{
    world.pending_count--;
    client_complete(world.pending[world.pending_first++].client, false,
                    &(struct reply){ .type = REPLY_ERROR, .error = error, .text = "why" });
}

static void look(int count)
{
    for (int i = 0; i < count; i++) {
        world.still_ns += RETRIES_LOOK_NS;
        settle(&world, &peer);
    }
}

#define EARLIER " an earlier request of this connection was refused: connect again\r\n"

/* The first request is refused. ECHO keeps what follows it from the owner until then. */
static const struct {
    const char *requests;
    enum reply_error error;
    const char *replies;
    bool ends;
} refused_pipelines[] = {
    { "get a\r\nset b c\r\n", REPLY_UNAVAILABLE, "-NOTDONE why\r\n+OK\r\n", false },
    { "set a b\r\nset b c\r\n", REPLY_BUSY, "-NOTDONE why\r\n+OK\r\n", false },
    { "set a b\r\nget b\r\n", REPLY_BUSY, "-TRYAGAIN why\r\n$1\r\nb\r\n", true },
    { "get a\r\necho e\r\nset b c\r\nget d\r\n", REPLY_UNAVAILABLE,
      "-CLUSTERDOWN why\r\n$1\r\ne\r\n-CLUSTERDOWN" EARLIER "$1\r\nd\r\n", true },
    { "get a\r\nmulti\r\nset b c\r\nexec\r\neval x 0\r\n", REPLY_BUSY,
      "-TRYAGAIN why\r\n+OK\r\n+QUEUED\r\n-TRYAGAIN" EARLIER "-TRYAGAIN" EARLIER, true },
    { "set a b\r\necho e\r\nset b c\r\n", REPLY_TIMEOUT, "-UNKNOWN why\r\n$1\r\ne\r\n+OK\r\n",
      false },
    { "set a b\r\necho e\r\nset b c\r\n", REPLY_NO_SPACE, "-OOM why\r\n$1\r\ne\r\n+OK\r\n", false },
    { "blpop a 0\r\nset b c\r\n", REPLY_UNAVAILABLE, "", true },
    { "bzpopmin a 0\r\n", REPLY_TIMEOUT, "", true },
    { "blpop a 0\r\n", REPLY_NO_SPACE, "-OOM why\r\n", false },
    { "blmove a b left left 0\r\n", REPLY_TIMEOUT, "-UNKNOWN why\r\n", false },
};

START_TEST(no_write_follows_an_error_that_invites_a_retry)
{
    begin_pipeline(refused_pipelines[_i].requests);
    refuse_first(refused_pipelines[_i].error);
    world.manner = NEXT_TURN;
    await_size(&world, &peer, strlen(refused_pipelines[_i].replies));
    look(2);
    if (refused_pipelines[_i].ends)
        await_end(&world, &peer);
    expect_in(&peer, refused_pipelines[_i].replies);
    ck_assert_int_eq(peer.at_end, refused_pipelines[_i].ends);
}
END_TEST

START_TEST(a_connection_is_not_closed_within_a_pipeline)
{
    begin_pipeline("set a b\r\n");
    clients_set_leaderless(world.clients, "alone");
    look(2 * RETRIES_LOOKS_MAX);
    world.still_ns += RETRIES_LOOK_NS - 1;
    settle(&world, &peer);
    refuse_first(REPLY_TIMEOUT);
    world.still_ns++; /* the rest of the pipeline is on its way */
    settle(&world, &peer);
    expect_talk(&world, &peer, "echo a\r\necho", "$1\r\na\r\n");
    look(2);
    expect_talk(&world, &peer, " b\r\n", "$1\r\nb\r\n");
    look(1);
    await_end(&world, &peer);
}
END_TEST

/* A library that connects again by itself would run the rest unguarded. */
START_TEST(a_connection_is_not_closed_within_a_transaction)
{
    begin_pipeline("watch a\r\n");
    refuse_first(REPLY_UNAVAILABLE);
    look(3);
    expect_talk(&world, &peer, "multi\r\nset a b\r\n", "+OK\r\n+QUEUED\r\n");
    look(3);
    expect_talk(&world, &peer, "exec\r\n", "*-1\r\n");
    look(1);
    await_end(&world, &peer);
}
END_TEST

START_TEST(a_client_that_never_pauses_is_closed_too)
{
    begin_pipeline("get a\r\necho");
    refuse_first(REPLY_UNAVAILABLE);
    look(RETRIES_LOOKS_MAX + 1);
    await_end(&world, &peer);
}
END_TEST

START_TEST(who_was_refused_nothing_stays_if_a_leader_is_back)
{
    begin_pipeline("set a b\r\n");
    clients_set_leaderless(world.clients, "alone");
    look(2);
    clients_set_leaderless(world.clients, NULL);
    world.manner = NEXT_TURN;
    look(2);
    expect_talk(&world, &peer, "set a b\r\n", "+OK\r\n");
}
END_TEST

/* -- Passwords ------------------------------------------------------------------------------------ */

#define REFUSED "ERR_REFUSED this is not the password\r\n"

/* Each wrong one in a row costs twice the time, and nobody else. */
START_TEST(a_wrong_password_is_answered_late)
{
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    guarded_init(&world, &passwords, file);
    peer_open(&world, &peer);
    peer_open(&world, &other);
    expect_talk(&world, &other, "auth secret\r\nget a\r\n", "OK\r\nVALUE 1\r\na\r\n");
    world.still_ns = 1000000 * MS;
    for (uint64_t wait_ms = 100; wait_ms <= 1600; wait_ms *= 2) {
        peer.in_size = 0;
        peer_say(&peer, "auth a\r\n", 8);
        settle(&world, &peer);
        expect_talk(&world, &other, "get a\r\n", "VALUE 1\r\na\r\n");
        expect_in(&peer, "");
        world.still_ns += (wait_ms > 800 ? 800 : wait_ms) * MS - 1;
        settle(&world, &peer);
        expect_in(&peer, "");
        world.still_ns++;
        settle(&world, &peer);
        expect_in(&peer, REFUSED);
    }
    ck_assert_uint_eq(stats_of(&world).wrong_passwords, 5);
    expect_talk(&world, &peer, "auth secret\r\n", "OK\r\n"); /* at once, and all is forgiven */
    peer.in_size = 0;
    peer_say(&peer, "auth a\r\n", 8);
    settle(&world, &peer);
    ck_assert_uint_eq(clients_deadline_ns(world.clients), world.still_ns + 100 * MS);
    clients_stop(world.clients); /* nobody waits for that */
    await_end(&world, &peer);
    expect_in(&peer, REFUSED);
    peer_close(&peer);
    peer_close(&other);
    world_release(&world);
    unlink(file);
}
END_TEST

/* So that others can have its memory. */
START_TEST(a_slow_reader_stays_one_after_a_wrong_password)
{
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    guarded_init(&world, &passwords, file);
    peer_open(&world, &peer);
    expect_talk(&world, &peer, "auth secret\r\n", "OK\r\n");
    world.still_ns = 1000000 * MS;
    world.value_size = 65536;
    peer.is_deaf = true;
    while (list_is_empty(&world.clients->stalled)) {
        peer_say(&peer, "get a\r\n", 7);
        settle(&world, &peer);
    }
    peer_say(&peer, "auth a\r\n", 8);
    settle(&world, &peer);
    ck_assert_uint_eq(stats_of(&world).wrong_passwords, 1);
    world.still_ns += 100 * MS;
    settle(&world, &peer);
    ck_assert(!list_is_empty(&world.clients->stalled));
    peer_close(&peer);
    world_release(&world);
    unlink(file);
}
END_TEST

#define TOO_MANY \
    "ERR_BUSY too many wrong passwords have come from this address: try again later\r\n"

/* After 0.1, 0.2, 0.4 and 0.8 s, and then each 0.1 s; beyond 3.2 s, nothing is looked at. */
static uint64_t answered_ms(int guess)
{
    return guess < 4 ? 100u << guess : 500 + 100 * (uint64_t)guess;
}

START_TEST(connections_of_an_address_guess_one_after_the_other)
{
    enum { READ = 28, ALL = 40 };
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    struct peer peers[ALL], late;
    guarded_init(&world, &passwords, file);
    uint64_t begin_ns = world.still_ns = 1000000 * MS;
    for (int i = 0; i < ALL; i++)
        give(&world, &peers[i], 1, i == ALL - 1 ? "auth secret\r\n" : "auth a\r\n");
    ck_assert_uint_eq(stats_of(&world).wrong_passwords, READ);
    give(&world, &other, 2, "auth secret\r\n"); /* has nothing to do with it */
    expect_in(&other, "OK\r\n");
    for (int i = 0; i < READ; i++) {
        world.still_ns = begin_ns + answered_ms(i) * MS - 1;
        settle(&world, &peers[i]);
        expect_in(&peers[i], "");
        world.still_ns++;
        settle(&world, &peers[i]);
        expect_in(&peers[i], REFUSED);
    }
    for (int i = READ; i < ALL; i++) {
        settle(&world, &peers[i]);
        expect_in(&peers[i], TOO_MANY); /* the right one among them, too */
    }
    give(&world, &late, 1, "auth secret\r\n");
    expect_in(&late, "OK\r\n");
    for (int i = 0; i < ALL; i++)
        peer_close(&peers[i]);
    peer_close(&late);
    peer_close(&other);
    world_release(&world);
    unlink(file);
}
END_TEST

/* Until then, silence does not tell it from a wrong one. */
START_TEST(a_right_password_takes_its_turn_among_guesses)
{
    enum { GUESSES = 24 };
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    struct peer peers[GUESSES], right;
    guarded_init(&world, &passwords, file);
    uint64_t begin_ns = world.still_ns = 1000000 * MS;
    for (int i = 0; i < GUESSES; i++)
        give(&world, &peers[i], 1, "auth a\r\n");
    give(&world, &right, 1, "auth secret\r\n");
    world.still_ns = begin_ns + answered_ms(GUESSES) * MS - 1;
    settle(&world, &right);
    expect_in(&right, "");
    world.still_ns++;
    settle(&world, &right);
    expect_in(&right, "OK\r\n");
    for (int i = 0; i < GUESSES; i++)
        peer_close(&peers[i]);
    peer_close(&right);
    world_release(&world);
    unlink(file);
}
END_TEST

/* An application that is set up wrongly does not lock out its neighbours. */
START_TEST(who_knows_the_password_does_not_wait_for_neighbours)
{
    enum { GUESSES = 40 };
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    struct peer peers[GUESSES], right;
    guarded_init(&world, &passwords, file);
    world.still_ns = 1000000 * MS;
    give(&world, &right, 1, "auth secret\r\n");
    peer_close(&right);
    for (int i = 0; i < GUESSES; i++)
        give(&world, &peers[i], 1, "auth a\r\n");
    ck_assert_uint_eq(stats_of(&world).wrong_passwords, GUESSES);
    give(&world, &right, 1, "auth secret\r\n");
    expect_in(&right, "OK\r\n");
    peer_close(&right);
    world.still_ns += 3200 * MS; /* the longest wait */
    for (int i = 0; i < GUESSES; i++) {
        settle(&world, &peers[i]);
        expect_in(&peers[i], REFUSED);
        peer_close(&peers[i]);
    }
    world_release(&world);
    unlink(file);
}
END_TEST

START_TEST(a_client_with_wrong_settings_is_logged_once_a_minute)
{
    static const struct {
        uint64_t after_ms;
        bool is_logged;
    } visits[] = { { 0, true }, { 1000, false }, { 58000, false }, { 1000, true } };
    world_init(&world, &usual);
    world.still_ns = 1000000 * MS;
    for (size_t i = 0; i < sizeof visits / sizeof visits[0]; i++) {
        world.still_ns += visits[i].after_ms * MS;
        world.last_note[0] = '\0';
        peer_open(&world, &peer);
        peer_say(&peer, "\x16\x03\x01", 3);
        await_size(&world, &peer, 1);
        ck_assert_int_eq(strstr(world.last_note, "CertificateFile") != NULL, visits[i].is_logged);
        peer_close(&peer);
    }
    world_release(&world);
}
END_TEST

/* Changes a user by a word of kv/types/acl.h. */
static void change_user(struct kv *kv, const char *name, const char *word)
{
    const struct kv_argument arguments[] = {
        { (const uint8_t *)name, (uint32_t)strlen(name) },
        { (const uint8_t *)word, (uint32_t)strlen(word) },
    };
    uint8_t bytes[128];
    struct kv_op op = { .opcode = KV_OP_ACL_SETUSER, .count = 2, .arguments = bytes };
    for (int i = 0; i < 2; i++)
        op.arguments_size += kv_argument_encode(&arguments[i], bytes + op.arguments_size);
    kv_op_apply(kv, &op, NULL);
    clients_change_users(world.clients, kv);
}

/* SUBSCRIBE asks the node first, which learns meanwhile that the user has lost the right. */
START_TEST(who_loses_the_right_to_a_channel_while_asking_for_it_does_not_get_it)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");
    world_init(&world, &usual);
    clients_set_level(world.clients, ENTRY_LEVEL_KNOWN, 0);
    change_user(kv, KV_DEFAULT_USER, "-get"); /* from now on, its rights are looked at */
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, "ping\r\nsubscribe news\r\n", 22);
    await_requests(&world, &peer, 1);
    change_user(kv, KV_DEFAULT_USER, "resetchannels");
    complete(&world, 1);
    settle(&world, &peer);
    expect_in(&peer, "+PONG\r\n-NOPERM this user has no permissions to access one of the channels "
                     "used as arguments\r\n");
    peer_close(&peer);
    world_release(&world);
    kv_free(kv);
}
END_TEST

/* The node waits for a second until the client closes its side too. */
START_TEST(a_connection_that_has_ended_may_lose_its_user)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");
    world_init(&world, &usual);
    clients_set_level(world.clients, ENTRY_LEVEL_KNOWN, 0);
    peer_open(&world, &peer);
    peer_say(&peer, "ping\r\nquit\r\n", 12);
    await_end(&world, &peer);
    change_user(kv, KV_DEFAULT_USER, "off");
    turn(&world);
    expect_in(&peer, "+PONG\r\n+OK\r\n");
    ck_assert_uint_eq(stats_of(&world).clients, 1);
    peer_close(&peer);
    world_release(&world);
    kv_free(kv);
}
END_TEST

/* Changes a user by each of these words, and returns its mark. */
static uint32_t change_by_all(struct kv *kv, const char *name, const char *words)
{
    char word[KV_USER_HASH_SIZE + 1];

    for (int size; sscanf(words, "%65s%n", word, &size) == 1; words += size)
        change_user(kv, name, word);
    const struct kv_argument user = { (const uint8_t *)name, (uint32_t)strlen(name) };
    return users_find(&world.clients->users, &user)->hash;
}

#define HASH_1 "11111111" EIGHT("0000000")
#define HASH_2 "22222222" EIGHT("0000000")
#define EIGHT(text) text text text text text text text text

/* A request was allowed by the first rules, to a client with the first password. */
static const struct {
    const char *before, *change;
    bool is_carried_out;
} changes_under_way[] = {
    { "+get", "#" HASH_2, true },
    { "#" HASH_2, "!" HASH_2, true },
    { "#" HASH_2, "!" HASH_1, false },
    { "+get", "nopass", true },
    { "+get", "off", false },
    { "+get", "+set +@list ~a &b", true },
    { "+get", "-get", false },
    { "+get", "-set", true },
    { "+@all -get", "+get", true },
    { "+@all", "-@admin +acl +client +config +latency +slowlog +cluster +role", false },
    { "+client", "-client|kill", false },
    { "+memory", "-@read", false },
    { "+select|1", "+select|2", true },
    { "+select|1", "-select", false },
    { "+select", "-select|1", false },
    { "~a %R~b &c", "~* &*", true },
    { "%R~a", "~a", true },
    { "~a", "resetkeys", false },
    { "&a", "resetchannels", false },
    { "+get", EIGHT("on on "), true },
    { "+get", EIGHT("on on ") "on", false }, /* ACL_EARLIER_MAX */
};

START_TEST(only_a_loss_refuses_a_request_that_is_under_way)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");
    const struct acl *rights;
    world_init(&world, &usual);
    (void)change_by_all(kv, "w", "on #" HASH_1);
    const uint64_t mark = change_by_all(kv, "w", changes_under_way[_i].before);
    (void)change_by_all(kv, "w", changes_under_way[_i].change);
    ck_assert_msg(clients_have_acl(world.clients, mark | UINT64_C(0x11111111) << 32, &rights) ==
                      changes_under_way[_i].is_carried_out,
                  "%s, then %s", changes_under_way[_i].before, changes_under_way[_i].change);
    ck_assert_int_eq(clients_have_acl(world.clients, mark, &rights), /* without a proof */
                     strcmp(changes_under_way[_i].change, "nopass") == 0);
    world_release(&world);
    kv_free(kv);
}
END_TEST

/* A node that has not heard of the first user yet has taken its client for `default`. */
START_TEST(a_certificate_of_no_user_counts_only_while_there_are_none)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");
    const uint64_t guest = (uint64_t)ACL_PROOF_GUEST << 32, plain = (uint64_t)ACL_PROOF_NONE << 32;
    const struct acl *rights;
    world_init(&world, &usual);
    ck_assert(clients_have_acl(world.clients, guest, &rights));
    for (int i = 0; i < 2; i++) {
        change_user(kv, i == 0 ? "reader" : KV_DEFAULT_USER, "on");
        ck_assert(!clients_have_acl(world.clients, guest, &rights));
        ck_assert(clients_have_acl(world.clients, plain, &rights));
        ck_assert(clients_have_acl(world.clients, ACL_HASH_OPEN, &rights)); /* of a new node */
    }
    world_release(&world);
    kv_free(kv);
}
END_TEST

/* A node without a store knows no users, and no feature level at which it could pass the proof on. */
START_TEST(a_node_that_cannot_name_a_guest_to_the_leader_catches_up_first)
{
    world_init(&world, &usual);
    clients_set_level(world.clients, _i == 0 ? 0 : ENTRY_LEVEL_KNOWN, 0);
    peer_open(&world, &peer);
    expect_talk(&world, &peer, "ping\r\n", "+PONG\r\n");
    CONTAINER_OF(world.clients->all.next, struct client, in_all)->proof = ACL_PROOF_GUEST;
    world.manner = WHEN_TOLD;
    peer_say(&peer, "get a\r\n", 7);
    settle(&world, &peer);
    ck_assert_uint_eq(world.pending_count, 1);
    ck_assert_int_eq(world.pending[world.pending_first].opcode,
                     _i == 0 ? KV_OP_LITERAL : KV_OP_GET);
    world.manner = AT_ONCE;
    complete(&world, 1);
    settle(&world, &peer);
    expect_in(&peer, "+PONG\r\n$1\r\na\r\n");
    peer_close(&peer);
    world_release(&world);
}
END_TEST

/* The previous release has stored them. */
START_TEST(rules_that_are_refused_today_still_load)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");
    world_init(&world, &usual);
    clients_set_level(world.clients, ENTRY_LEVEL_KNOWN, 0);
    (void)change_by_all(kv, KV_DEFAULT_USER, "-client|kil +config|get|x -echo|a +get");
    peer_open(&world, &peer);
    expect_talk(
        &world, &peer, "echo a\r\necho b\r\nacl list\r\n",
        "-NOPERM this user has no permissions to run the 'echo' command\r\n$1\r\nb\r\n*1\r\n$73\r\n"
        "user default on nopass ~* &* +@all -client|kil +config|get|x -echo|a +get\r\n");
    peer_close(&peer);
    world_release(&world);
    kv_free(kv);
}
END_TEST

/* What a node answers by itself, and whether it does so where no leader tells it the users. */
static const struct {
    const char *request;
    bool needs_leader;
} own_requests[] = {
    { "acl list", true },
    { "acl log reset", true },
    { "auth other word", true },
    { "client kill id 99", true },
    { "client unblock 99", true },
    { "config resetstat", true },
    { "pubsub channels", true },
    { "script flush", true },
    { "client list", false },
    { "config get port", false },
    { "info", false },
    { "memory stats", false },
    { "raftkv.status", false },
};
#define OWN_REQUESTS ((int)(sizeof own_requests / sizeof own_requests[0]))

/* The client has sent `request` after `before`, and the owner has a question. `kv` has a user. */
static void ask_with_users(struct kv *kv, const char *before, const char *replies,
                           const char *request)
{
    static char line[64];

    world_init(&world, &usual);
    clients_set_level(world.clients, ENTRY_LEVEL_KNOWN, 0);
    change_user(kv, "other", "on");
    change_user(kv, "other", "nopass");
    peer_open(&world, &peer);
    expect_talk(&world, &peer, before, replies);
    peer.in_size = 0;
    world.manner = WHEN_TOLD;
    peer_say(&peer, line, (size_t)snprintf(line, sizeof line, "%s\r\n", request));
    settle(&world, &peer);
    expect_in(&peer, "");
    ck_assert_uint_eq(world.pending_count, 1);
    ck_assert_int_eq(world.pending[world.pending_first].opcode, KV_OP_LITERAL);
    world.manner = AT_ONCE;
}

/* The node learns meanwhile what the leader has acknowledged before. */
static void expect_after_change(const char *before, const char *replies, const char *request,
                                const char *rule, const char *front)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");
    ask_with_users(kv, before, replies, request);
    change_user(kv, KV_DEFAULT_USER, rule);
    complete(&world, 1);
    settle(&world, &peer);
    if (*front != '\0' && peer.in_size > strlen(front))
        peer.in_size = strlen(front);
    expect_in(&peer, front);
    peer_close(&peer);
    world_release(&world);
    kv_free(kv);
}

START_TEST(what_a_node_answers_by_itself_is_judged_by_the_newest_users)
{
    const char *request = own_requests[_i].request;

    expect_after_change("ping\r\n", "+PONG\r\n", request, "off", "");
    expect_after_change("ping\r\n", "+PONG\r\n", request, "-@all",
                        strncmp(request, "auth", 4) == 0 ? "+OK" : "-NOPERM");
}
END_TEST

START_TEST(so_are_transactions_subscriptions_and_snapshots)
{
    expect_after_change("ping\r\nmulti\r\nconfig resetstat\r\n", "+PONG\r\n+OK\r\n+QUEUED\r\n",
                        "exec", "-config", "-EXECABORT");
    expect_after_change("ping\r\n", "+PONG\r\n", "subscribe news", "-subscribe", "-NOPERM");
    expect_after_change("version\r\n", "VERSION test\r\n", "snapshot", "-@admin", "ERR_REFUSED");
}
END_TEST

START_TEST(without_a_leader_a_node_still_says_how_it_is)
{
    static const struct reply refusal = { .type = REPLY_ERROR,
                                          .error = REPLY_UNAVAILABLE,
                                          .text = "there is no leader" };
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");
    ask_with_users(kv, "ping\r\n", "+PONG\r\n", own_requests[_i].request);
    world.still_ns = os_now_ns(world.os); /* or a refusal closes the connection */
    world.pending_count--;
    client_complete(world.pending[world.pending_first].client, true, &refusal);
    settle(&world, &peer);
    ck_assert_uint_gt(peer.in_size, 0);
    ck_assert_int_eq(peer.in[0] == '-', own_requests[_i].needs_leader);
    ck_assert_int_eq(memmem(peer.in, peer.in_size, "no leader", 9) != NULL,
                     own_requests[_i].needs_leader);
    ck_assert_int_eq(memcmp(peer.in, "-LOADING", 8) == 0,
                     strncmp(own_requests[_i].request, "auth", 4) == 0);
    expect_talk(&world, &peer, "ping\r\n", "+PONG\r\n");
    peer_close(&peer);
    world_release(&world);
    kv_free(kv);
}
END_TEST

static const struct reply no_leader = { .type = REPLY_ERROR,
                                        .error = REPLY_UNAVAILABLE,
                                        .text = "no leader" };

/* The owner answers the only pending request with these pieces, and then with `reply`. */
static void complete_with(const struct kv_reply *pieces, int count, const struct reply *reply)
{
    ck_assert_uint_eq(world.pending_count, 1);
    struct client *client = world.pending[world.pending_first].client;
    const struct kv_listener listener = client_listener(client);

    for (int i = 0; i < count; i++)
        listener.on_reply(listener.context, &pieces[i]);
    world.pending_count--;
    client_complete(client, false, reply);
}

static const struct {
    const char *requests;
    int count;
    struct kv_reply pieces[2];
    const struct reply *reply;
} broken_answers[] = {
    { .requests = "get a\r\n" },
    { .requests = "*2\r\n$3\r\nget\r\n$1\r\na\r\n" },
    { "*2\r\n$3\r\nget\r\n$1\r\na\r\n", 2, { { .type = KV_REPLY_NULL }, { 0 } }, NULL },
    { "*2\r\n$4\r\nmget\r\n$1\r\na\r\n", 2, { { .type = KV_REPLY_MAP, .number = 1 } }, NULL },
    { "*2\r\n$3\r\nget\r\n$1\r\na\r\n", 1, { { .type = KV_REPLY_NULL } }, &no_leader },
};

START_TEST(a_request_without_one_whole_answer_ends_its_connection)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    peer_open(&world, &peer);
    peer_say(&peer, broken_answers[_i].requests, strlen(broken_answers[_i].requests));
    await_requests(&world, &peer, 1);
    complete_with(broken_answers[_i].pieces, broken_answers[_i].count, broken_answers[_i].reply);
    ck_assert_ptr_nonnull(strstr(world.last_note, "no whole answer"));
    await_end(&world, &peer);
    expect_in(&peer, "");
    peer_close(&peer);
    world_release(&world);
}
END_TEST

static void expect_exec_runs_nothing(const char *refusal)
{
    world.manner = AT_ONCE;
    settle(&world, &peer);
    ck_assert_msg(peer.in_size > strlen(refusal) && memcmp(peer.in, refusal, strlen(refusal)) == 0,
                  "WATCH is refused with %s", refusal);
    const size_t requests = world.requests;
    expect_talk(&world, &peer, "multi\r\nping\r\nexec\r\n", "+OK\r\n+QUEUED\r\n*-1\r\n");
    ck_assert_uint_eq(world.requests, requests);
    peer_say(&peer, "multi\r\nping\r\nexec\r\n", 19); /* the next one runs */
    await_requests(&world, &peer, requests + 1);
    peer_close(&peer);
    world_release(&world);
}

/* By a reply, or by the store's first piece, as when the rights have changed on the way. */
START_TEST(exec_runs_nothing_after_a_watch_that_the_node_has_refused)
{
    const struct kv_reply piece = { .type = KV_REPLY_ERROR_TEXT,
                                    .bytes = (const uint8_t *)"NOPERM changed",
                                    .size = 14 };

    world_init(&world, &usual);
    peer_open(&world, &peer);
    expect_talk(&world, &peer, "ping\r\n", "+PONG\r\n");
    peer.in_size = 0;
    world.manner = WHEN_TOLD;
    peer_say(&peer, "watch a\r\n", 9);
    await_requests(&world, &peer, 1);
    complete_with(&piece, _i, _i == 0 ? &no_leader : NULL);
    expect_exec_runs_nothing(_i == 0 ? "-CLUSTERDOWN" : "-NOPERM");
}
END_TEST

static const struct {
    const char *rule, *request, *refusal;
} refused_watches[] = {
    { "-watch", "watch a\r\n", "-NOPERM" },
    { "resetkeys", "watch a\r\n", "-NOPERM" },
    { "on", "watch " TEN(TEN("long")) "\r\n", "-ERR" },
    { "on", "watch\r\n", "-ERR" },
};

START_TEST(nor_after_one_that_this_layer_has_refused)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");

    world_init(&world, &usual);
    change_user(kv, KV_DEFAULT_USER, refused_watches[_i].rule);
    peer_open(&world, &peer);
    expect_talk(&world, &peer, "ping\r\n", "+PONG\r\n");
    peer.in_size = 0;
    peer_say(&peer, refused_watches[_i].request, strlen(refused_watches[_i].request));
    expect_exec_runs_nothing(refused_watches[_i].refusal);
    kv_free(kv);
}
END_TEST

static const struct kv_argument *argument_of(struct kv_argument *argument, const char *text)
{
    if (text == NULL)
        return NULL;
    *argument = (struct kv_argument){ (const uint8_t *)text, (uint32_t)strlen(text) };
    return argument;
}

/* Whether who asks another port may read there, and after how many ms it is answered. */
static void expect_admission(const char *name, const char *word, enum clients_admission expected,
                             uint64_t wait_ms)
{
    struct kv_argument user, password;
    struct clients_visitor visitor = { .from = "127.0.1.1:1 (admin port)",
                                       .user = argument_of(&user, name),
                                       .password = argument_of(&password, word) };

    ck_assert_int_eq(clients_admit(world.clients, &visitor), expected);
    ck_assert_uint_eq(visitor.reply_ns, wait_ms == 0 ? 0 : world.still_ns + wait_ms * MS);
}

START_TEST(passwords_at_another_port_are_judged_with_those_of_clients)
{
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    guarded_init(&world, &passwords, file);
    world.still_ns = 1000000 * MS;
    clients_turn(world.clients, world.still_ns);
    expect_admission(NULL, NULL, CLIENTS_ASKED, 0);
    expect_admission("", "a", CLIENTS_REFUSED, 100);
    ck_assert_str_eq(world.last_note, "client refused: 127.0.1.1:1 (admin port): wrong password");
    expect_admission("default", "b", CLIENTS_REFUSED, 200);
    give(&world, &peer, 1, "auth c\r\n");
    ck_assert_uint_eq(clients_deadline_ns(world.clients), world.still_ns + 400 * MS);
    ck_assert_uint_eq(stats_of(&world).wrong_passwords, 3);
    expect_admission("anybody", "secret", CLIENTS_ADMITTED, 800);
    expect_admission("default", "secret", CLIENTS_ADMITTED, 0);
    peer_close(&peer);
    world_release(&world);
    unlink(file);
}
END_TEST

START_TEST(who_may_run_info_or_operate_may_read_at_another_port)
{
    struct counting counting = { .fill = 0xa5 };
    const struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, (const uint8_t *)"sixteen byte key");
    static const char *const rights[][2] = { { "watcher", "+info" },
                                             { "operator", "+@admin" },
                                             { "worker", "+@read" } };
    world_init(&world, &usual);
    world.still_ns = 1000000 * MS;
    clients_turn(world.clients, world.still_ns);
    for (int i = 0; i < 3; i++) {
        change_user(kv, rights[i][0], "on");
        change_user(kv, rights[i][0], "nopass");
        change_user(kv, rights[i][0], rights[i][1]);
    }
    expect_admission(NULL, NULL, CLIENTS_ADMITTED, 0); /* as a client without a password */
    expect_admission("worker", "a", CLIENTS_ADMITTED, 0);
    change_user(kv, KV_DEFAULT_USER, "-info");
    change_user(kv, KV_DEFAULT_USER, "-@admin");
    expect_admission(NULL, NULL, CLIENTS_ASKED, 0);
    expect_admission("watcher", "a", CLIENTS_ADMITTED, 0);
    expect_admission("operator", "a", CLIENTS_ADMITTED, 0);
    expect_admission("worker", "a", CLIENTS_FORBIDDEN, 0);
    change_user(kv, "watcher", "off");
    expect_admission("watcher", "a", CLIENTS_REFUSED, 100);
    world_release(&world);
    kv_free(kv);
}
END_TEST

START_TEST(the_text_protocol_tells_who_has_lost_a_right)
{
    const char text[] = "NOPERM the rights of this user have changed";
    const struct kv_reply answer = { .type = KV_REPLY_ERROR_TEXT,
                                     .bytes = (const uint8_t *)text,
                                     .size = sizeof text - 1 };
    const struct reply reply = text_reply_of(&answer);
    ck_assert_int_eq(reply.type, REPLY_ERROR);
    ck_assert_int_eq(reply.error, REPLY_REFUSED);
}
END_TEST

START_TEST(before_there_can_be_users_requests_have_no_mark)
{
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    guarded_init(&world, &passwords, file);
    peer_open(&world, &peer);
    expect_talk(&world, &peer, "auth secret\r\n", "OK\r\n");
    const struct client *client = CONTAINER_OF(world.clients->all.next, struct client, in_all);
    ck_assert_uint_eq(client_acl_hash(client), ACL_HASH_OPEN);
    clients_set_level(world.clients, ENTRY_LEVEL_KNOWN, 0);
    ck_assert_uint_eq(client_acl_hash(client), ACL_HASH_FILE);
    peer_close(&peer);
    world_release(&world);
    unlink(file);
}
END_TEST

START_TEST(of_many_addresses_the_oldest_is_forgotten)
{
    enum { BEFORE = 10 }; /* by then, a right one waits for its turn */
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    guarded_init(&world, &passwords, file);
    world.still_ns = 1000000 * MS;
    for (int number = 1; number <= 2; number++)
        for (int i = 0; i < BEFORE; i++, world.still_ns++) {
            give(&world, &peer, number, "auth a\r\n");
            peer_close(&peer);
        }
    for (int i = 0; i < PASSWORD_SOURCES_MAX - 1; i++, world.still_ns++) {
        give(&world, &peer, 10 + i, "auth a\r\n");
        peer_close(&peer);
    }
    give(&world, &peer, 2, "auth secret\r\n");
    expect_in(&peer, "");
    peer_close(&peer);
    give(&world, &peer, 1, "auth secret\r\n");
    expect_in(&peer, "OK\r\n");
    peer_close(&peer);
    world_release(&world);
    unlink(file);
}
END_TEST

START_TEST(wrong_passwords_are_logged_once_a_minute)
{
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    guarded_init(&world, &passwords, file);
    world.still_ns = 1000000 * MS;
    for (int second = 0; second < 70; second++) {
        peer_open(&world, &peer);
        peer_say(&peer, "auth a\r\n", 8);
        settle(&world, &peer);
        bool is_noted = strstr(world.last_note, "127.0.0.1:") != NULL &&
                        strstr(world.last_note, ": wrong password") != NULL;
        ck_assert_msg(is_noted == (second % 60 == 0), "%d s: %s", second, world.last_note);
        world.last_note[0] = '\0';
        peer_close(&peer);
        world.still_ns += 1000 * MS;
    }
    world_release(&world);
    unlink(file);
}
END_TEST

/* The clock of the file is the system's: it is turned back here. */
START_TEST(passwords_that_cannot_be_read_again_stay_valid_and_are_logged_once)
{
    char file[] = "/tmp/raftkv-passwords-XXXXXX";
    struct passwords passwords;
    guarded_init(&world, &passwords, file);
    peer_open(&world, &peer);
    for (int episode = 1; episode <= 2; episode++) {
        unlink(file);
        for (int i = 0; i < 2; i++) {
            passwords.read_ns = 0;
            world.last_note[0] = '\0';
            expect_talk(&world, &peer, "auth secret\r\n", "OK\r\n");
            ck_assert(i == (strstr(world.last_note, "cannot read the passwords again") == NULL));
        }
        ck_assert_uint_eq(stats_of(&world).password_reads_failed, 2 * (uint64_t)episode);
        passwords.read_ns = 0;
        save(file, "\xff\xfes\0e\0c\0r\0e\0t\0\r\0\n\0", 18);
        expect_talk(&world, &peer, "auth secret\r\n", "OK\r\n");
        ck_assert(!passwords.is_stale);
    }
    passwords.read_ns = 0;
    save(file, "\xef\xbb\xbfnew\r\n", 8);
    expect_talk(&world, &peer, "auth new\r\n", "OK\r\n");
    peer_close(&peer);
    world_release(&world);
    unlink(file);
}
END_TEST

/* What `redis-cli --pipe` sends when it has nothing to send. */
START_TEST(an_empty_line_says_nothing_of_the_protocol)
{
    world_init(&world, &usual);
    peer_open(&world, &peer);
    expect_talk(&world, &peer, "\r\n*2\r\n$4\r\nECHO\r\n$1\r\na\r\n", "$1\r\na\r\n");
    peer_close(&peer);
    peer_open(&world, &peer);
    peer.in_size = 0;
    peer_say(&peer, "\r\n", 2); /* and nothing else: text, which tells what it expects */
    await_size(&world, &peer, 11);
    ck_assert_mem_eq(peer.in, "ERR_CMD_ERR", 11);
}
END_TEST

START_TEST(a_held_request_comes_again_when_another_is_done)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    world.holds_writes = true;
    peer_open(&world, &peer);
    peer_open(&world, &other);
    peer_say(&other, "get a\r\n", 7);
    await_requests(&world, &other, 1);
    peer_say(&peer, "set a 0 1 noreply\r\nx\r\nget b\r\n", 29);
    settle(&world, &peer);
    ck_assert_uint_ge(world.held, 1);
    ck_assert_uint_eq(world.requests, 1);
    ck_assert(!clients_busy(world.clients)); /* it waits, and does not spin */
    ck_assert_uint_gt(clients_deadline_ns(world.clients), 0);
    complete(&world, 1);
    await_requests(&world, &peer, 3);
    complete(&world, 2);
    settle(&world, &peer);
    expect_in(&peer, "VALUE 1\r\nb\r\n");
}
END_TEST

START_TEST(a_turn_parses_only_the_front_of_the_queue)
{
    struct peer peers[5];

    world_init(&world, &usual);
    world.queues = true;
    for (int i = 0; i < 5; i++) {
        peer_open(&world, &peers[i]);
        peer_say(&peers[i], "get a\r\n", 7);
        settle(&world, &peers[i]);
    }
    ck_assert(!clients_busy(world.clients)); /* they wait, and do not spin */
    ck_assert_uint_gt(clients_deadline_ns(world.clients), 0);
    for (int i = 0; i < 5; i++) {
        world.held = 0;
        world.admitted = 1;
        clients_offer_held(world.clients);
        turn(&world);
        ck_assert_uint_eq(world.held, i < 4);
        await_size(&world, &peers[i],
                   strlen("VALUE 1\r\na\r\n")); /* in the order of their arrival */
        peer_close(&peers[i]);
    }
}
END_TEST

START_TEST(a_large_held_request_leaves_most_of_the_time_to_others)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    world.holds_writes = true;
    world.hold_ns = 5 * MS;
    peer_open(&world, &peer);
    peer_open(&world, &other);
    peer_say(&other, "get a\r\n", 7);
    await_requests(&world, &other, 1);
    char *request = copy_of("set a 0 300000 noreply\r\n", 300000, "\r\n");
    peer_say(&peer, request, strlen(request));
    while (world.held < 1)
        step(&world, &peer);
    const uint64_t begun_ns = os_now_ns(world.os);
    while (world.held < 5) {
        clients_offer_held(world.clients);
        turn(&world);
    }
    ck_assert_uint_ge(os_now_ns(world.os) - begun_ns, 3 * 5 * world.hold_ns);
    complete(&world, 1);
    await_requests(&world, &peer, 2);
    free(request);
}
END_TEST

START_TEST(many_words_and_long_answers_take_breaths)
{
    enum { WORDS = 20 * 1024 - 1 };
    world_init(&world, &usual);
    peer_open(&world, &peer);
    char *words = series("$5\r\n%05d\r\n", WORDS);
    peer_say(&peer, "*20480\r\n$3\r\nDEL\r\n", 17);
    settle(&world, &peer);
    expect_talk(&world, &peer, words, ":1\r\n");
    ck_assert_uint_ge(world.breaths, 3 * WORDS / 1024); /* to split, to check and to copy */
    free(words);

    world.breaths = 0;
    world.value_size = 4 * MIB;
    peer_say(&peer, "GET a\r\n", 7);
    await_size(&world, &peer, strlen("$4194304\r\n") + 4 * MIB + 2);
    ck_assert_uint_ge(world.breaths, 4);
}
END_TEST

START_TEST(who_is_held_comes_before_those_who_were_served)
{
    struct peer greedy, modest;
    world_init(&world, &usual);
    world.manner = NEXT_TURN;
    world.turns_share = 5;
    peer_open(&world, &greedy);
    peer_open(&world, &modest);
    char *requests = series("set k%05d 0 1\r\nx\r\n", 200);
    peer_say(&greedy, requests, strlen(requests));
    await_requests(&world, &greedy, 5);
    peer_say(&modest, "get a\r\n", 7);
    await_size(&world, &modest, strlen("VALUE 1\r\na\r\n"));
    ck_assert_uint_lt(world.requests, 50);
    await_requests(&world, &greedy, 201);
    free(requests);
    peer_close(&greedy);
    peer_close(&modest);
}
END_TEST

START_TEST(another_protocol_is_named_with_its_address)
{
    world_init(&world, &usual);
    peer_open(&world, &peer);
    char *body = copy_of("POST / HTTP/1.1\r\nHost: a\r\n\r\ndelete a\r\n", 3 * MIB, "");
    peer_say(&peer, body, strlen(body));
    await_end(&world, &peer);
    ck_assert_int_eq(peer.error, 0); /* though it goes on and on */
    expect_in(&peer, "ERR_CMD_ERR expected raftkv's text protocol, not HTTP\r\n");
    ck_assert_uint_eq(world.requests, 0);
    ck_assert_ptr_nonnull(strstr(world.last_note, "127.0.0.1:"));
    ck_assert_ptr_nonnull(strstr(world.last_note, "HTTP"));
    free(body);
}
END_TEST

static int count_descriptors(void)
{
    DIR *dir = opendir("/proc/self/fd");
    ck_assert_ptr_nonnull(dir);
    int count = 0;
    while (readdir(dir) != NULL)
        count++;
    closedir(dir);
    return count - 3; /* ".", ".." and the directory itself */
}

START_TEST(without_descriptors_connections_are_refused_politely)
{
    struct peer peers[10];
    int fds[10];
    struct descriptors descriptors;
    descriptors_init(&descriptors);
    for (int i = 0; i < 10; i++)
        fds[i] = peer_socket();
    world_init(&world, &usual);
    descriptors_leave(&descriptors, 4);
    for (int i = 0; i < 10; i++)
        peer_connect(&world, &peers[i], fds[i]);
    for (int i = 0; i < 10; i++) {
        peer_say(&peers[i], "get a\r\n", 7);
        await_size(&world, &peers[i], 12);
        ck_assert_uint_eq(world.clients->accept_paused_ns, 0);
        if (i < 4)
            expect_in(&peers[i], "VALUE 1\r\na\r\n");
        else
            expect_in(&peers[i], "ERR_BUSY no more file descriptors\r\n");
    }
    ck_assert_uint_eq(stats_of(&world).refused, 6);
    for (int i = 0; i < 10; i++)
        peer_close(&peers[i]);
    world_release(&world);
    descriptors_release(&descriptors);
}
END_TEST

START_TEST(without_even_the_spare_descriptor_accepting_pauses_and_does_not_spin)
{
    struct descriptors descriptors;
    descriptors_init(&descriptors);
    int fds[2] = { peer_socket(), peer_socket() };
    world_init(&world, &usual);
    peer_connect(&world, &other, fds[0]);
    expect_talk(&world, &other, "get a\r\n", "VALUE 1\r\na\r\n");
    os_close(world.os, world.clients->spare_fd);
    world.clients->spare_fd = -1;
    int filler = dup(0);
    descriptors_leave(&descriptors, 0);
    peer_connect(&world, &peer, fds[1]);
    uint64_t turns = world.turns;
    for (uint64_t until = os_now_ns(world.os) + 350 * MS; os_now_ns(world.os) < until;)
        turn_as_node(&world, until);
    ck_assert_uint_le(world.turns - turns, 20);
    ck_assert_uint_ge(world.turns - turns, 3);
    ck_assert(!clients_busy(world.clients));
    ck_assert_uint_ne(clients_deadline_ns(world.clients), 0);
    expect_talk(&world, &other, "get a\r\n", "VALUE 1\r\na\r\n"); /* others notice nothing */

    close(filler);
    descriptors_leave(&descriptors, 10);
    expect_talk(&world, &peer, "get b\r\n", "VALUE 1\r\nb\r\n");
    peer_close(&peer);
    peer_close(&other);
    world_release(&world);
    descriptors_release(&descriptors);
}
END_TEST

/* Lowers the limit for good, or finds that it may not (valgrind keeps the hard one); returns what it
 * is then. world_init() raises the soft limit to the hard one. */
static uint32_t lower_descriptor_limit(rlim_t wanted)
{
    struct rlimit limit = { wanted, wanted };
    if (setrlimit(RLIMIT_NOFILE, &limit) < 0) {
        ck_assert_int_eq(errno, EPERM);
        ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
        ck_assert_uint_gt(limit.rlim_max, wanted);
    }
    return (uint32_t)limit.rlim_max;
}

START_TEST(descriptors_are_left_for_others)
{
    uint32_t most = lower_descriptor_limit(500);
    struct clients_limits limits = usual;
    limits.connections = most + 800;
    world_init(&world, &limits);
    ck_assert_uint_eq(world.clients->limits.connections, most - 192);
    ck_assert_str_eq(world.last_note, "fewer client connections than configured (Clients): "
                                      "the limit of file descriptors");
    world_release(&world);

    limits.connections = most - 100; /* fits into what there is, but not beside what is reserved */
    world_init(&world, &limits);
    ck_assert_uint_eq(world.clients->limits.connections, most - 192);
    world_release(&world);
    limits.connections = most - 250;
    world_init(&world, &limits);
    ck_assert_uint_eq(world.clients->limits.connections, most - 250);
}
END_TEST

START_TEST(churn_leaves_nothing_behind)
{
    world_init(&world, &usual);
    world.manner = WHEN_TOLD;
    int descriptors = count_descriptors();
    for (int i = 0; i < 3000; i++) {
        peer_open(&world, &peer);
        peer_say(&peer, "get a\r\nset b 0 100\r\nhalf", 24);
        peer_send(&peer);
        turn(&world);
        if (i % 3 == 0)
            peer_abort(&peer);
        else
            peer_close(&peer);
        turn(&world);
        if (i % 7 == 0)
            complete(&world, SIZE_MAX);
    }
    uint64_t until = deadline(&world);
    while (stats_of(&world).clients > 0 || clients_busy(world.clients)) {
        complete(&world, SIZE_MAX);
        turn(&world);
        ck_assert(os_now_ns(world.os) < until);
    }
    complete(&world, SIZE_MAX);
    ck_assert(world.clients->all.next == &world.clients->all);
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
    ck_assert_uint_le(world.clients->pool.free_count, 512);
    ck_assert_uint_eq(stats_of(&world).accepted, 3000);
    ck_assert_int_eq(count_descriptors(), descriptors);
}
END_TEST

START_TEST(idle_connections_hold_no_buffer)
{
    world_init(&world, &usual);
    struct peer *peers = calloc(500, sizeof(*peers));
    for (int i = 0; i < 500; i++) {
        peer_open(&world, &peers[i]);
        expect_talk(&world, &peers[i], "get a\r\nset a 0 3\r\nabc\r\n", "VALUE 1\r\na\r\nOK 1\r\n");
        world.version = 0;
    }
    ck_assert_uint_eq(stats_of(&world).clients, 500);
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
    ck_assert_uint_eq(world.clients->pool.free_count, 1); /* all in turn had the same block */
    ck_assert_uint_le(sizeof(struct client), 368);
    for (int i = 0; i < 500; i++)
        peer_close(&peers[i]);
    free(peers);
}
END_TEST

/* A world where clients may speak TLS; free the context behind it. */
static struct tls_context *encrypted_init(struct clients_limits limits)
{
    char file[] = "/tmp/raftkv-keys-XXXXXX";
    struct error error;
    int fd = mkstemp(file);
    ck_assert_int_ge(fd, 0);
    close(fd);
    save(file, "0123456789abcdef0123456789abcdef\n", 33);
    world_init(&world, &limits);
    limits.tls = tls_cluster_new(world.os, file, &error);
    ck_assert_msg(limits.tls != NULL, "%s", error.text);
    clients_change_limits(world.clients, &limits);
    unlink(file);
    return limits.tls;
}

static const char hello[] = { 0x16, 3, 1, 2, 0 }; /* a handshake begins */

/* Else others would be closed too, where one is enough. */
START_TEST(who_is_closed_for_memory_gives_back_that_of_tls)
{
    struct tls_context *tls = encrypted_init(usual);
    peer_open(&world, &peer);
    peer_say(&peer, hello, sizeof hello);
    settle(&world, &peer);
    ck_assert_uint_ge(stats_of(&world).memory_bytes, 16384);
    client_close_later(CONTAINER_OF(world.clients->all.next, struct client, in_all), NULL, NULL);
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
    await_end(&world, &peer);
    ck_assert_uint_eq(stats_of(&world).memory_bytes, 0);
    peer_close(&peer);
    world_release(&world);
    tls_context_free(tls);
}
END_TEST

/* Turns until the end of the connection. Returns how many bytes have come. */
static size_t receive_encrypted(struct tls *tls)
{
    static uint8_t bytes[65536];
    const uint64_t until = os_now_ns(world.os) + DEADLINE_NS / 4;
    size_t done = 0;
    ptrdiff_t count = -EAGAIN;

    while ((count > 0 || count == -EAGAIN) && os_now_ns(world.os) < until) {
        turn(&world);
        count = tls_recv(tls, bytes, sizeof bytes);
        done += count > 0 ? (size_t)count : 0;
    }
    return done;
}

/* The reply is encrypted as a whole, and the sockets take only a part of it. The client asks for
 * nothing more, and closes its side. */
START_TEST(what_is_encrypted_and_not_sent_yet_is_not_lost)
{
    char request[] = "get k\r\n";
    const int room = 4096;
    struct buffer nothing = { 0 };
    struct tls_context *context = encrypted_init(usual);
    peer_open(&world, &peer);
    struct tls *tls = tls_new(context, peer.fd, TLS_DIALS, &nothing, NULL, 0);
    for (char byte; !tls_is_open(tls); turn(&world))
        ck_assert_int_eq(tls_recv(tls, &byte, 1), -EAGAIN);
    const struct client *client = CONTAINER_OF(world.clients->all.next, struct client, in_all);
    ck_assert_int_eq(setsockopt(client->source.fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
    world.value_size = 30000;
    size_t asked = 0;
    for (; !transport_has_unsent(client); asked++) {
        ck_assert_int_gt(tls_sendv(tls, &(struct iovec){ request, strlen(request) }, 1), 0);
        while (world.requests == asked)
            turn(&world);
    }
    ck_assert_uint_eq(client->output.size, 0);
    ck_assert_int_eq(shutdown(peer.fd, SHUT_WR), 0);
    for (int i = 0; i < 3; i++) /* the node reads the end before the client makes room */
        turn(&world);
    ck_assert_uint_eq(receive_encrypted(tls),
                      asked * (strlen("VALUE 30000\r\n\r\n") + world.value_size));
    tls_free(tls);
    peer_close(&peer);
    world_release(&world);
    tls_context_free(context);
}
END_TEST

/* Words would look like a port without TLS. */
START_TEST(a_client_with_tls_is_refused_by_an_alert)
{
    static const uint8_t alert[] = { 21, 3, 3, 0, 2, 2, 80 };
    struct clients_limits limits = usual;
    struct peer crowd[CLIENTS_OPERATORS_MAX + 1];
    limits.connections = 1;
    struct tls_context *tls = encrypted_init(limits);
    peer_open(&world, &peer);
    expect_talk(&world, &peer, "get a\r\n", "VALUE 1\r\na\r\n");
    for (int i = 0; i <= CLIENTS_OPERATORS_MAX;
         i++) { /* the last one needs the first one's place */
        peer_open(&world, &crowd[i]);
        peer_say(&crowd[i], hello, sizeof hello);
        peer_send(&crowd[i]);
    }
    await_end(&world, &crowd[0]);
    ck_assert_uint_eq(crowd[0].in_size, sizeof alert);
    ck_assert_mem_eq(crowd[0].in, alert, sizeof alert);
    for (int i = 0; i <= CLIENTS_OPERATORS_MAX; i++)
        peer_close(&crowd[i]);
    peer_close(&peer);
    world_release(&world);
    tls_context_free(tls);
}
END_TEST

static size_t send_nowhere(void *context, const struct iovec *parts, int part_count)
{
    (void)context;
    (void)parts;
    (void)part_count;
    return 0;
}

static void forget_stream(void *context, uint64_t taken)
{
    (void)context;
    ck_assert_uint_eq(taken, 0);
}

/* By it, who copies a large request knows whose it is: the first of a stream too. */
START_TEST(no_two_requests_have_one_number)
{
    const struct clients_channel nowhere = { .send = send_nowhere, .on_end = forget_stream };
    world_init(&world, &usual);
    uint64_t one = client_request_number(clients_open(world.clients, &nowhere));
    uint64_t next = client_request_number(clients_open(world.clients, &nowhere));
    ck_assert_uint_ne(one, next);
    ck_assert_uint_ne(one, 0);
}
END_TEST

/* The first in the queue may wait for the memory that the channel's requests have reserved. */
START_TEST(a_channel_of_the_node_itself_waits_in_no_queue)
{
    const struct clients_channel own = { .is_own = true,
                                         .send = send_nowhere,
                                         .on_end = forget_stream };
    const struct request request = { .type = REQUEST_INDEX };
    const struct forward_codec_request made = forward_codec_make_request(&request);
    uint8_t bytes[256];
    struct peer first;

    world_init(&world, &usual);
    world.queues = true;
    peer_open(&world, &first);
    peer_say(&first, "get a\r\n", 7);
    settle(&world, &first);
    ck_assert_uint_le(made.size, sizeof bytes);
    forward_codec_encode_request(&made, bytes, NULL);
    ck_assert(client_feed(clients_open(world.clients, &own), bytes, made.size));
    turn(&world);
    world.held = 0;
    clients_offer_held(world.clients);
    turn(&world);
    ck_assert_uint_eq(world.held, 2); /* both were offered */
    peer_close(&first);
}
END_TEST

START_TEST(who_sends_without_end_leaves_turns_to_others)
{
    struct peer greedy, modest;
    world_init(&world, &usual);
    peer_open(&world, &greedy);
    peer_open(&world, &modest);
    char *requests = series("set k%05d 0 1 noreply\r\nx\r\n", 100000);
    peer_say(&greedy, requests, strlen(requests));
    await_requests(&world, &greedy, 1);
    peer_say(&modest, "get a\r\n", 7);
    peer_send(&modest);
    size_t before = world.requests;
    turn(&world);
    turn(&world);
    ck_assert_uint_le(world.requests - before, 2 * 256 + 1);
    ck_assert(clients_busy(world.clients));
    peer_receive(&modest);
    expect_in(&modest, "VALUE 1\r\na\r\n");
    await_requests(&world, &greedy, 100001);
    settle(&world, &greedy);
    expect_in(&greedy, "");
    free(requests);
    peer_close(&greedy);
    peer_close(&modest);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("client");
    TCase *tcase = tcase_create("client");
    tcase_set_timeout(tcase, 120);
    tcase_add_checked_fixture(tcase, NULL, end);
    tcase_add_loop_test(tcase, replies_come_in_order_whoever_answers_and_however_they_were_sent, 0,
                        (int)(sizeof(talk_pieces) / sizeof(talk_pieces[0])));
    tcase_add_test(tcase, what_this_layer_answers_waits_for_what_is_pending);
    tcase_add_test(tcase, later_means_after_all_that_is_pending);
    tcase_add_loop_test(tcase, alone_means_nothing_before_it_and_nothing_behind, 0,
                        sizeof(talk_pieces) / sizeof(talk_pieces[0]));
    tcase_add_test(tcase, who_is_alone_may_hang_up_meanwhile);
    tcase_add_test(tcase, half_a_request_of_resp_is_refused);
    tcase_add_test(tcase, who_is_alone_may_wait_longer_than_a_request_may_take);
    tcase_add_test(tcase, next_turn_is_asked_again_each_turn_and_keeps_the_order);
    tcase_add_test(tcase, a_turn_sends_to_so_many_connections_and_the_next_one_to_the_others);
    tcase_add_test(tcase, when_the_turn_is_full_nobody_else_is_read);
    tcase_add_loop_test(tcase, ten_thousand_requests_in_one_write, 0, 2);
    tcase_add_test(tcase, a_mark_stays_with_its_connection);
    tcase_add_test(tcase, after_a_half_close_all_replies_arrive_and_then_the_end);
    tcase_add_test(tcase, a_half_close_behind_a_silent_request);
    tcase_add_test(tcase, a_half_close_with_much_still_to_be_sent);
    tcase_add_test(tcase, quit_ends_after_all_earlier_replies);
    tcase_add_test(tcase, a_stream_that_cannot_be_followed_is_told_so_and_closed);
    tcase_add_test(tcase, pending_requests_outlive_an_aborted_connection);
    tcase_add_test(tcase, a_connection_may_vanish_with_replies_unsent);
    tcase_add_test(tcase, what_was_asked_before_a_stop_is_answered_and_nothing_else);
    tcase_add_loop_test(tcase, a_large_value_in_pieces, 0, 4);
    tcase_add_test(tcase, a_value_byte_by_byte);
    tcase_add_test(tcase, memory_follows_what_has_come_not_what_was_announced);
    tcase_add_test(tcase, a_request_of_many_arguments_moves_seldom);
    tcase_add_test(tcase, a_value_far_too_large_is_passed_over_with_little_memory);
    tcase_add_test(tcase, who_does_not_read_is_not_read);
    tcase_add_test(tcase, a_slow_reader_past_the_limit_is_closed_and_the_others_are_served);
    tcase_add_test(tcase, a_connection_may_be_closed_with_work_at_hand);
    tcase_add_test(tcase, a_value_beyond_our_own_limits_is_answered_or_refused_by_name);
    tcase_add_test(tcase, a_value_that_is_shared_is_lent_and_not_copied);
    tcase_add_test(tcase, hundreds_of_reads_of_a_mebibyte_are_served_in_bounded_memory);
    tcase_add_test(tcase, reads_of_all_connections_together_fit_into_a_turn);
    tcase_add_test(tcase, the_window_opens_when_replies_are_small);
    tcase_add_loop_test(tcase, an_unfinished_request_has_its_time, 0, 5);
    tcase_add_test(tcase, a_trickle_does_not_win_time_but_each_request_has_its_own);
    tcase_add_test(tcase, time_that_we_do_not_read_is_not_counted);
    tcase_add_test(tcase, nor_is_the_time_in_which_we_wait_for_it_to_read);
    tcase_add_test(tcase, half_requests_do_not_exceed_the_memory_and_the_oldest_go_first);
    tcase_add_test(tcase, half_requests_may_go_while_they_are_being_read);
    tcase_add_test(tcase, slow_readers_do_not_exceed_the_memory_and_others_are_served);
    tcase_add_test(tcase, when_memory_is_used_up_the_reader_that_was_slow_longest_goes);
    tcase_add_test(tcase, who_waits_for_memory_gets_it_from_those_who_stand_still);
    tcase_add_test(tcase, a_connection_over_the_limit_is_told_so);
    tcase_add_test(tcase, operators_have_places_of_their_own);
    tcase_add_test(tcase, calls_need_an_ordinary_place);
    tcase_add_test(tcase, a_redis_client_is_refused_in_its_words);
    tcase_add_loop_test(tcase, a_connection_is_told_in_redis_words, 0,
                        sizeof(conversations) / sizeof(conversations[0]));
    tcase_add_test(tcase, who_listens_to_a_sentinel_hears_of_the_next_leader);
    tcase_add_test(tcase, a_refused_command_is_logged_once);
    tcase_add_test(tcase, many_messages_are_told_in_several_turns);
    tcase_add_test(tcase, a_message_is_compared_with_many_patterns_in_several_turns);
    tcase_add_test(tcase, a_sentinel_names_a_node_that_serves);
    tcase_add_loop_test(tcase, no_write_follows_an_error_that_invites_a_retry, 0,
                        sizeof refused_pipelines / sizeof refused_pipelines[0]);
    tcase_add_test(tcase, a_connection_is_not_closed_within_a_pipeline);
    tcase_add_test(tcase, a_connection_is_not_closed_within_a_transaction);
    tcase_add_test(tcase, a_client_that_never_pauses_is_closed_too);
    tcase_add_test(tcase, who_was_refused_nothing_stays_if_a_leader_is_back);
    tcase_add_test(tcase, a_wrong_password_is_answered_late);
    tcase_add_test(tcase, a_slow_reader_stays_one_after_a_wrong_password);
    tcase_add_test(tcase, connections_of_an_address_guess_one_after_the_other);
    tcase_add_test(tcase, a_right_password_takes_its_turn_among_guesses);
    tcase_add_test(tcase, who_knows_the_password_does_not_wait_for_neighbours);
    tcase_add_test(tcase, a_client_with_wrong_settings_is_logged_once_a_minute);
    tcase_add_test(tcase, who_loses_the_right_to_a_channel_while_asking_for_it_does_not_get_it);
    tcase_add_test(tcase, a_connection_that_has_ended_may_lose_its_user);
    tcase_add_loop_test(tcase, only_a_loss_refuses_a_request_that_is_under_way, 0,
                        (int)(sizeof changes_under_way / sizeof changes_under_way[0]));
    tcase_add_test(tcase, a_certificate_of_no_user_counts_only_while_there_are_none);
    tcase_add_loop_test(tcase, a_node_that_cannot_name_a_guest_to_the_leader_catches_up_first, 0,
                        2);
    tcase_add_test(tcase, rules_that_are_refused_today_still_load);
    tcase_add_loop_test(tcase, what_a_node_answers_by_itself_is_judged_by_the_newest_users, 0,
                        OWN_REQUESTS);
    tcase_add_test(tcase, so_are_transactions_subscriptions_and_snapshots);
    tcase_add_loop_test(tcase, without_a_leader_a_node_still_says_how_it_is, 0, OWN_REQUESTS);
    tcase_add_loop_test(tcase, a_request_without_one_whole_answer_ends_its_connection, 0,
                        sizeof broken_answers / sizeof broken_answers[0]);
    tcase_add_loop_test(tcase, exec_runs_nothing_after_a_watch_that_the_node_has_refused, 0, 2);
    tcase_add_loop_test(tcase, nor_after_one_that_this_layer_has_refused, 0,
                        sizeof refused_watches / sizeof refused_watches[0]);
    tcase_add_test(tcase, passwords_at_another_port_are_judged_with_those_of_clients);
    tcase_add_test(tcase, who_may_run_info_or_operate_may_read_at_another_port);
    tcase_add_test(tcase, the_text_protocol_tells_who_has_lost_a_right);
    tcase_add_test(tcase, before_there_can_be_users_requests_have_no_mark);
    tcase_add_test(tcase, of_many_addresses_the_oldest_is_forgotten);
    tcase_add_test(tcase, wrong_passwords_are_logged_once_a_minute);
    tcase_add_test(tcase, passwords_that_cannot_be_read_again_stay_valid_and_are_logged_once);
    tcase_add_test(tcase, an_empty_line_says_nothing_of_the_protocol);
    tcase_add_test(tcase, a_held_request_comes_again_when_another_is_done);
    tcase_add_test(tcase, a_turn_parses_only_the_front_of_the_queue);
    tcase_add_test(tcase, a_large_held_request_leaves_most_of_the_time_to_others);
    tcase_add_test(tcase, many_words_and_long_answers_take_breaths);
    tcase_add_test(tcase, who_is_held_comes_before_those_who_were_served);
    tcase_add_test(tcase, another_protocol_is_named_with_its_address);
    tcase_add_test(tcase, without_descriptors_connections_are_refused_politely);
    tcase_add_test(tcase, without_even_the_spare_descriptor_accepting_pauses_and_does_not_spin);
    tcase_add_test_forked(tcase, descriptors_are_left_for_others);
    tcase_add_test(tcase, churn_leaves_nothing_behind);
    tcase_add_test(tcase, idle_connections_hold_no_buffer);
    tcase_add_test(tcase, who_is_closed_for_memory_gives_back_that_of_tls);
    tcase_add_test(tcase, what_is_encrypted_and_not_sent_yet_is_not_lost);
    tcase_add_test(tcase, a_client_with_tls_is_refused_by_an_alert);
    tcase_add_test(tcase, no_two_requests_have_one_number);
    tcase_add_test(tcase, a_channel_of_the_node_itself_waits_in_no_queue);
    tcase_add_test(tcase, who_sends_without_end_leaves_turns_to_others);
    suite_add_tcase(suite, tcase);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
