#include "tests/unit/peer_hosts.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "server/base/crc32c.h"
#include "server/os/os_linux.h"

struct cluster cluster;

/* -- Hosts ------------------------------------------------------------------------------------- */

static bool on_message(void *context, const struct raft_message *message,
                       const struct entry *entries)
{
    struct host *host = context;
    uint32_t count = message->type == RAFT_APPEND ? message->append.entry_count : 0;

    ck_assert(host->is_up[message->from]);
    ck_assert_uint_eq(message->to, host->id);
    host->messages++;
    host->newest = *message;
    for (uint32_t i = 0; i < count; i++) {
        host->entry_count++;
        host->entry_bytes += entries[i].size;
        host->entry_sum = crc32c((uint32_t)host->entry_sum, entries[i].bytes, entries[i].size);
    }
    if (cluster.on_message != NULL && !cluster.on_message(host, message))
        return false;
    return host->takes_messages;
}

static void on_part(void *context, uint32_t leader, uint64_t term)
{
    struct host *host = context;

    ck_assert(host->is_up[leader]);
    host->parts++;
    host->parts_from = leader;
    host->parts_term = term;
}

static void on_up(void *context, uint32_t id, uint64_t incarnation, uint64_t boot)
{
    ck_assert_uint_ne(incarnation, 0);
    ck_assert_uint_ne(boot, 0);
    struct host *host = context;

    ck_assert_msg(!host->is_up[id], "node %" PRIu32 " came up twice", id);
    host->is_up[id] = true;
    host->ups++;
}

static void on_down(void *context, uint32_t id, const char *why)
{
    struct host *host = context;

    ck_assert_msg(host->is_up[id], "node %" PRIu32 " went down and was not up", id);
    ck_assert_msg(!peers_is_up(host->peers, id), "it is gone when it is told");
    host->is_up[id] = false;
    host->downs++;
    snprintf(host->why_down, sizeof host->why_down, "%s", why);
}

static void on_refused(void *context, const char *who, const char *why)
{
    struct host *host = context;

    ck_assert_int_lt(host->note_count, NOTES_MAX);
    snprintf(host->notes[host->note_count++], sizeof host->notes[0], "%s: %s", who, why);
}

static void on_refused_by_peer(void *context, uint32_t id, enum frame_reason reason,
                               const char *why)
{
    struct host *host = context;

    host->peer_refusal++;
    host->refused_by = id;
    host->refused_for = reason;
    snprintf(host->why_refused, sizeof host->why_refused, "%s", why);
}

struct sockaddr_in loopback(uint16_t port)
{
    return (struct sockaddr_in){ .sin_family = AF_INET,
                                 .sin_port = htons(port),
                                 .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
}

uint16_t free_port(void)
{
    static unsigned next;

    next = next == 0 ? (unsigned)getpid() * 13 : next;
    for (;;) {
        uint16_t port = (uint16_t)(10000 + next++ % 20000);
        int fd = socket(AF_INET, SOCK_STREAM, 0);
        struct sockaddr_in address = loopback(port);
        ck_assert_int_ge(fd, 0);
        int result = bind(fd, (struct sockaddr *)&address, sizeof address);
        ck_assert_int_eq(close(fd), 0);
        if (result == 0)
            return port;
    }
}

void set_cluster(int count)
{
    cluster = (struct cluster){
        .options = { .cluster = "raftkv", .heartbeat_ms = HEARTBEAT_MS },
        .member_count = count,
    };
    for (int i = 0; i < count; i++) {
        struct peers_member *member = &cluster.members[i];
        member->id = (uint32_t)i + 1;
        snprintf(member->targets[0].host, OS_HOST_MAX, "127.0.0.1");
        member->targets[0].port = free_port();
    }
}

static void on_address(void *context, uint32_t from, const struct peer_address *address)
{
    struct host *host = context;

    host->told = *address;
    host->told_by = from;
}

static void on_report(void *context, uint32_t from, const struct peer_report *report)
{
    struct host *host = context;

    ck_assert(host->is_up[from]);
    host->reports++;
    host->report = *report;
}

static struct peers_owner owner_of(struct host *host)
{
    return (struct peers_owner){ .context = host,
                                 .on_message = on_message,
                                 .on_part = on_part,
                                 .on_snapshot = cluster.on_snapshot,
                                 .on_snapshot_reply = cluster.on_snapshot_reply,
                                 .on_address = on_address,
                                 .on_report = on_report,
                                 .on_up = on_up,
                                 .on_down = on_down,
                                 .on_refused = on_refused,
                                 .on_hello = cluster.on_hello,
                                 .on_refused_by_peer = on_refused_by_peer };
}

uint64_t host_now_ns(const struct host *host)
{
    return host->still_ns != 0 ? host->still_ns : os_now_ns(host->os) + host->ahead_ns;
}

static struct host *start_with(uint32_t id, struct peers_options options)
{
    struct host *host = &cluster.hosts[id - 1];
    struct peers_owner owner = owner_of(host);
    struct os_address address;
    int code = 0;

    *host = (struct host){ .id = id, .os = os_linux_new(), .takes_messages = true };
    host->reactor = reactor_new(host->os, &code);
    ck_assert_ptr_nonnull(host->reactor);
    options.id = id;
    options.incarnation = 1000 + id;
    ck_assert_int_eq(
        os_address_parse(host->os, "127.0.0.1", cluster.members[id - 1].targets[0].port, &address),
        0);
    ck_assert_int_eq(listener_bind(&host->listener, host->os, &address), 0);
    options.listener = &host->listener;
    host->peers = peers_new(host->os, host->reactor, &options, &owner, host_now_ns(host), &code);
    ck_assert_msg(host->peers != NULL, "%s", strerror(-code));
    return host;
}

void tell_members(struct host *host)
{
    struct peers_member members[HOSTS_MAX];
    int count = 0;

    for (int i = 0; i < cluster.member_count; i++) {
        if (cluster.members[i].id != host->id)
            members[count++] = cluster.members[i];
    }
    peers_set_members(host->peers, members, count);
}

struct host *start_host(uint32_t id)
{
    struct host *host = start_with(id, cluster.options);

    tell_members(host);
    return host;
}

struct host *start_joining(uint32_t id, uint32_t seed)
{
    struct peers_options options = cluster.options;

    options.seed = cluster.members[seed - 1].targets[0];
    return start_with(id, options);
}

void stop_host(struct host *host)
{
    if (host->peers == NULL)
        return;
    peers_free(host->peers);
    reactor_free(host->reactor);
    os_linux_free(host->os);
    host->peers = NULL;
}

void turn_host(struct host *host, bool block, uint64_t until_ns)
{
    uint64_t deadline_ns = peers_deadline_ns(host->peers);
    bool is_busy = !block || peers_busy(host->peers);

    if (deadline_ns == 0 || deadline_ns > until_ns)
        deadline_ns = until_ns;
    uint64_t now_ns = reactor_wait(host->reactor, deadline_ns, is_busy);
    reactor_dispatch(host->reactor, REACTOR_PEER);
    peers_turn(host->peers, host->still_ns != 0 ? host->still_ns : now_ns + host->ahead_ns);
    peers_flush(host->peers);
}

void turn_all(void)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        if (cluster.hosts[i].peers != NULL)
            turn_host(&cluster.hosts[i], false, 0);
    }
}

uint64_t real_ms(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / NS_PER_MS;
}

void turn_some(int count)
{
    for (int i = 0; i < count; i++)
        turn_all();
}

void put_forward(struct host *host, uint64_t ms)
{
    if (host->still_ns != 0)
        host->still_ns += ms * NS_PER_MS;
    else
        host->ahead_ns += ms * NS_PER_MS;
}

bool has_note(const struct host *host, const char *text)
{
    for (int i = 0; i < host->note_count; i++) {
        if (strstr(host->notes[i], text) != NULL)
            return true;
    }
    return false;
}

struct peers_stats stats_of(const struct host *host)
{
    struct peers_stats stats;
    peers_stats(host->peers, &stats);
    return stats;
}

int stranger_count(const struct host *host)
{
    int count = 0;
    for (int i = 0; i < PEERS_UNAUTHENTICATED_MAX; i++)
        count += host->peers->unauthenticated[i] != NULL;
    return count;
}

/* -- Strangers: one socket, and bytes ---------------------------------------------------------- */

struct raw raw_dial(const struct host *host)
{
    struct raw raw = { .fd = socket(AF_INET, SOCK_STREAM, 0) };
    struct sockaddr_in address = loopback(cluster.members[host->id - 1].targets[0].port);

    ck_assert_int_ge(raw.fd, 0);
    ck_assert_int_eq(connect(raw.fd, (struct sockaddr *)&address, sizeof address), 0);
    return raw;
}

int raw_listen(uint32_t id, int backlog)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    struct sockaddr_in address = loopback(cluster.members[id - 1].targets[0].port);
    int on = 1;

    ck_assert_int_eq(setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on), 0);
    ck_assert_int_eq(bind(fd, (struct sockaddr *)&address, sizeof address), 0);
    ck_assert_int_eq(listen(fd, backlog), 0);
    ck_assert_int_eq(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
    return fd;
}

struct raw raw_accept(int listener)
{
    struct raw raw = { .fd = -1 };
    uint64_t deadline_ms = real_ms() + DEADLINE_MS;

    while (raw.fd < 0 && real_ms() < deadline_ms) {
        turn_all();
        raw.fd = accept(listener, NULL, NULL);
    }
    ck_assert_int_ge(raw.fd, 0);
    return raw;
}

void raw_say(struct raw *raw, const void *bytes, size_t size)
{
    ck_assert_int_eq(send(raw->fd, bytes, size, MSG_NOSIGNAL), (ssize_t)size);
}

void raw_hear(struct raw *raw)
{
    ssize_t count = 1;
    while (count > 0 && raw->size < sizeof raw->bytes) {
        count = recv(raw->fd, raw->bytes + raw->size, sizeof raw->bytes - raw->size, MSG_DONTWAIT);
        raw->size += count > 0 ? (size_t)count : 0;
    }
    if (count == 0 || (count < 0 && errno == ECONNRESET))
        raw->ended = true;
}

bool raw_ended(struct raw *raw)
{
    raw_hear(raw);
    return raw->ended;
}

bool raw_has(struct raw *raw, size_t size)
{
    raw_hear(raw);
    return raw->size >= size;
}

struct frame raw_frame(const struct raw *raw)
{
    static struct frame frame;
    static struct entry entries[RAFT_APPEND_ENTRIES_MAX];
    ck_assert_int_eq(frame_decode(raw->bytes, raw->size, &frame, entries), FRAME_WHOLE);
    return frame;
}

struct frame_hello good_hello(uint64_t incarnation, uint64_t boot)
{
    struct frame_hello hello = { .protocol_min = FRAME_PROTOCOL_MIN,
                                 .protocol_max = FRAME_PROTOCOL_MAX,
                                 .features = PEER_FEATURES_0_2,
                                 .incarnation = incarnation,
                                 .boot = boot,
                                 .cluster = "raftkv" };
    struct peers_options first = { .id = 1 };

    hello.servers = handshake_servers(&first, cluster.members + 1, cluster.member_count - 1);
    return hello;
}

void raw_hello(struct raw *raw, uint32_t from, uint32_t to, struct frame_hello hello)
{
    uint8_t bytes[FRAME_HELLO_SIZE];
    raw_say(raw, bytes, frame_encode(FRAME_HELLO, bytes, from, to, &hello));
}

void raw_message(struct raw *raw, const struct raft_message *message)
{
    uint8_t bytes[FRAME_SIZE_MAX];
    raw_say(raw, bytes, frame_encode_message(bytes, message, NULL));
}

struct raw raw_link(struct host *host, uint64_t incarnation, uint64_t boot)
{
    struct raw raw = raw_dial(host);
    int ups = host->ups;

    raw_hello(&raw, 1, host->id, good_hello(incarnation, boot));
    RUN_UNTIL(raw_has(&raw, FRAME_HELLO_SIZE));
    ck_assert_int_eq(raw_frame(&raw).type, FRAME_HELLO);
    ck_assert_int_eq(host->ups, ups + 1);
    raw.size = 0;
    return raw;
}

const struct raft_message a_vote = {
    .type = RAFT_VOTE, .from = 1, .to = 2, .term = 7, .vote = { { 6, 60 }, .pre_vote = true }
};

/* -- Up and down ------------------------------------------------------------------------------- */

void start_pair(void)
{
    set_cluster(2);
    start_host(2);
    start_host(1);
    RUN_UNTIL(cluster.hosts[0].is_up[2] && cluster.hosts[1].is_up[1]);
}

/* -- Appends ----------------------------------------------------------------------------------- */

bool send_append(struct host *from, uint32_t to, struct stream *stream, uint32_t count,
                 uint32_t size)
{
    struct entry entries[RAFT_APPEND_ENTRIES_MAX];
    struct raft_message message = { .type = RAFT_APPEND, .from = from->id, .to = to, .term = 3 };

    if ((size_t)count * size > peers_room(from->peers, to, size))
        return false;
    uint8_t *bytes = malloc((size_t)count * size + 1);
    ck_assert_ptr_nonnull(bytes);
    message.append.prev = (struct raft_pos){ stream->index == 0 ? 0 : 3, stream->index };
    message.append.entry_count = count;
    for (uint32_t i = 0; i < count; i++) {
        uint8_t *at = bytes + (size_t)i * size;
        memset(at, (int)(stream->index * 7), size);
        entries[i] = (struct entry){
            .kind = ENTRY_COMMANDS, .term = 3, .index = ++stream->index, .count = 1, .size = size
        };
        entry_seal(at, stream->chain, &entries[i], NULL);
        stream->chain = entries[i].chain;
        stream->count++;
        stream->bytes += size;
        stream->sum = crc32c(stream->sum, at, size);
        message.append.entry_terms[i] = 3;
    }
    peers_send(from->peers, &message, entries);
    free(bytes); /* copied */
    return true;
}

void expect_works(struct host *two, struct raw *raw)
{
    int messages = two->messages;
    raw_message(raw, &a_vote);
    RUN_UNTIL(two->messages == messages + 1);
}

void stop_all(void)
{
    for (int i = 0; i < HOSTS_MAX; i++) {
        struct host *host = &cluster.hosts[i];
        int up = 0;
        for (int id = 0; id < IDS_MAX; id++)
            up += host->is_up[id];
        ck_assert_int_eq(host->ups - host->downs, up);
        if (host->peers != NULL)
            ck_assert_uint_eq(stats_of(host).up, (uint64_t)up);
        stop_host(host);
    }
}
