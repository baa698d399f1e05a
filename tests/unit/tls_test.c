/* Encrypted connections, in pairs over real sockets: that what goes in comes out, whatever the
 * sockets do; and who is refused, by key and by certificate. */
#define _GNU_SOURCE
#include <check.h>
#include <errno.h>
#include <fnmatch.h>
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/os/os_linux.h"
#include "server/tls/make.h"
#include "server/tls/openssl.h"
#include "tests/unit/slow.h"

#define KEY_A "0123456789abcdef0123456789abcdef"
#define KEY_B "fedcba9876543210fedcba9876543210"
#define STUCK_MS (10000 * (int)test_patience())

static struct os *os;

static void save(const char *file, const char *text, mode_t mode)
{
    FILE *stream = fopen(file, "w");
    ck_assert_ptr_nonnull(stream);
    ck_assert_int_ge(fputs(text, stream), 0);
    ck_assert_int_eq(fclose(stream), 0);
    ck_assert_int_eq(chmod(file, mode), 0);
}

static struct tls_context *cluster_of(const char *text)
{
    char file[] = "/tmp/raftkv-keys-XXXXXX";
    struct error error;
    int fd = mkstemp(file);

    ck_assert_int_ge(fd, 0);
    close(fd);
    save(file, text, 0600);
    struct tls_context *cluster = tls_cluster_new(os, file, &error);
    ck_assert_msg(cluster != NULL, "%s", error.text);
    unlink(file);
    return cluster;
}

/* -- Two ends, each driven as a link is: by edges alone ---------------------------------------- */

struct end {
    struct tls_context *context;
    struct tls *tls;
    int fd;
    bool is_readable, is_blocked;
    uint64_t to_send, sent, received;
    int code; /* of the error that has ended it */
};

struct pair {
    struct end ends[2]; /* the first one dials */
    int epoll_fd;
    unsigned seed;
};

/* Takes the contexts over. */
static void pair_connect(struct pair *pair, struct tls_context *dials, struct tls_context *dialled)
{
    struct buffer unsent = { 0 };
    int fds[2], room = 4096;

    *pair = (struct pair){ .epoll_fd = epoll_create1(0), .seed = 7 };
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
    for (int i = 0; i < 2; i++) {
        struct end *end = &pair->ends[i];
        struct epoll_event event = { EPOLLIN | EPOLLOUT | EPOLLET, { .ptr = end } };
        ck_assert_int_eq(setsockopt(fds[i], SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
        end->context = i == 0 ? dials : dialled;
        end->fd = fds[i];
        end->tls =
            tls_new(end->context, fds[i], i == 0 ? TLS_DIALS : TLS_DIALLED, &unsent, NULL, 0);
        ck_assert_ptr_nonnull(end->tls);
        end->is_readable = true;
        ck_assert_int_eq(epoll_ctl(pair->epoll_fd, EPOLL_CTL_ADD, fds[i], &event), 0);
    }
}

static void pair_open(struct pair *pair, const char *keys, const char *other_keys)
{
    pair_connect(pair, cluster_of(keys), cluster_of(other_keys));
}

static void pair_close(struct pair *pair)
{
    for (int i = 0; i < 2; i++) {
        tls_free(pair->ends[i].tls);
        tls_context_free(pair->ends[i].context);
        close(pair->ends[i].fd);
    }
    close(pair->epoll_fd);
}

/* Byte number `at` of each stream. */
static uint8_t byte_at(uint64_t at)
{
    return (uint8_t)(at * 7 + (at >> 8) * 13 + (at >> 16));
}

static size_t draw(struct pair *pair, size_t most)
{
    pair->seed = pair->seed * 1103515245u + 12345u;
    size_t bits = (pair->seed >> 8) % 17;
    return 1 + (pair->seed >> 12) % ((size_t)1 << bits) % most;
}

static void receive(struct pair *pair, struct end *end)
{
    static uint8_t bytes[70000];

    while (end->is_readable && end->code == 0) {
        size_t size = draw(pair, sizeof bytes);
        ptrdiff_t count = tls_recv(end->tls, bytes, size);
        end->is_blocked = tls_is_blocked(end->tls);
        if (count < (ptrdiff_t)size)
            end->is_readable = false;
        if (count < 0 && count != -EAGAIN)
            end->code = (int)count;
        for (ptrdiff_t i = 0; i < count; i++)
            ck_assert_uint_eq(bytes[i], byte_at(end->received++));
    }
}

static void send_some(struct pair *pair, struct end *end)
{
    static uint8_t bytes[200000];
    struct iovec parts[5];
    size_t size = 0;
    int count = 0;

    for (; count < 5 && size < end->to_send - end->sent; count++) {
        size_t left = end->to_send - end->sent - size;
        parts[count] = (struct iovec){ bytes + size, draw(pair, 40000) };
        if (parts[count].iov_len > left)
            parts[count].iov_len = left;
        size += parts[count].iov_len;
    }
    for (size_t i = 0; i < size; i++)
        bytes[i] = byte_at(end->sent + i);
    ptrdiff_t done = tls_sendv(end->tls, parts, count);
    end->is_blocked = tls_is_blocked(end->tls);
    ck_assert_msg(done == (ptrdiff_t)size || end->is_blocked,
                  "a short write, and no event to come");
    if (done >= 0)
        end->sent += (uint64_t)done;
    else if (done != -EAGAIN)
        end->code = (int)done;
}

static bool is_over(const struct pair *pair)
{
    const struct end *one = &pair->ends[0], *other = &pair->ends[1];

    return (one->code != 0 && other->code != 0) ||
           (one->received == other->to_send && other->received == one->to_send);
}

static void run(struct pair *pair)
{
    while (!is_over(pair)) {
        struct epoll_event events[2];
        bool is_idle = true;
        for (int i = 0; i < 2; i++) {
            struct end *end = &pair->ends[i];
            is_idle &= !end->is_readable || end->code != 0;
            receive(pair, end);
            bool has_output = end->sent < end->to_send || tls_has_unsent(end->tls);
            if (end->is_blocked || !has_output || end->code != 0)
                continue;
            is_idle = false;
            send_some(pair, end);
        }
        int count = epoll_wait(pair->epoll_fd, events, 2, is_idle ? STUCK_MS : 0);
        ck_assert_msg(count > 0 || !is_idle, "no event comes: %d sent, %d received",
                      (int)pair->ends[0].sent, (int)pair->ends[1].received);
        for (int i = 0; i < count; i++) {
            struct end *end = events[i].data.ptr;
            end->is_readable |= (events[i].events & EPOLLIN) != 0;
            if ((events[i].events & EPOLLOUT) != 0)
                end->is_blocked = false;
        }
    }
}

/* -- What is sent arrives ---------------------------------------------------------------------- */

START_TEST(all_bytes_arrive_in_order_over_narrow_sockets)
{
    struct pair pair;

    pair_open(&pair, KEY_A "\n", KEY_A "\n");
    pair.seed = (unsigned)_i;
    pair.ends[0].to_send = 70000 / test_stride();
    pair.ends[1].to_send = 130000 / test_stride();
    run(&pair);
    ck_assert_int_eq(pair.ends[0].code, 0);
    ck_assert_int_eq(pair.ends[1].code, 0);
    pair_close(&pair);
}
END_TEST

/* -- The library alone, without sockets -------------------------------------------------------- */

static const struct secrets key_a = { .size = sizeof KEY_A - 1, .text = KEY_A };

struct link {
    struct engine *one, *other;
    struct buffer to_one, to_other;
};

static void link_open(struct link *link, struct engine_context *cluster)
{
    char byte;

    *link = (struct link){ 0 };
    link->one = engine_new(cluster, TLS_DIALS, 0, &link->to_one, &link->to_other);
    link->other = engine_new(cluster, TLS_DIALLED, 0, &link->to_other, &link->to_one);
    while (!engine_is_open(link->one) || !engine_is_open(link->other)) {
        ck_assert_int_eq(engine_read(link->one, &byte, 1), -EAGAIN);
        ck_assert_int_eq(engine_read(link->other, &byte, 1), -EAGAIN);
    }
}

static void link_close(struct link *link)
{
    engine_free(link->one);
    engine_free(link->other);
    buffer_release(&link->to_one);
    buffer_release(&link->to_other);
}

/* Links live for months: the keys of a connection change on the way, with 27 bytes more. */
START_TEST(keys_are_renewed_before_they_wear_out)
{
    struct engine_context *cluster = engine_cluster_new(&key_a, NULL);
    struct link link;
    int renewals = 0;
    char byte;

    link_open(&link, cluster);
    for (int i = 0; i < 1 << 17; i++) {
        ck_assert(engine_write(link.one, "x", 1) == 0);
        renewals += link.to_other.size == 1 + 22 + 27;
        ck_assert(engine_read(link.other, &byte, 1) == 1 && byte == 'x');
    }
    ck_assert_int_eq(renewals, 1);
    link_close(&link);
    engine_context_free(cluster);
}
END_TEST

#define CROWD (ENGINE_WARM_MAX + 8)

/* Each connection stops within a record until all others have had their turn: after a read of half
 * of it, or when only its header has come. An old library fails here if it is told to free buffers. */
START_TEST(a_part_of_a_record_stays_with_its_connection)
{
    struct engine_context *cluster = engine_cluster_new(&key_a, NULL);
    struct link links[CROWD];
    uint8_t bytes[1000], got[sizeof bytes];
    const size_t first = _i == 0 ? sizeof bytes / 2 : 0, rest = sizeof bytes - first;

    for (unsigned i = 0; i < CROWD; i++) {
        link_open(&links[i], cluster);
        memset(bytes, (int)i, sizeof bytes);
        ck_assert_int_eq(engine_write(links[i].one, bytes, sizeof bytes), 0);
        struct buffer *wire = &links[i].to_other;
        uint8_t body[sizeof bytes + 22 - SSL3_RT_HEADER_LENGTH];
        const size_t late = first > 0 ? 0 : sizeof body;
        wire->size -= late;
        memcpy(body, buffer_end(wire), late);
        ck_assert_int_eq(engine_read(links[i].other, got, sizeof got / 2),
                         first > 0 ? (ptrdiff_t)first : -EAGAIN);
        ck_assert(buffer_reserve(wire, late));
        buffer_add(wire, body, late);
    }
    for (unsigned i = 0; i < CROWD; i++) {
        memset(bytes, (int)i, sizeof bytes);
        ck_assert_int_eq(engine_read(links[i].other, got, sizeof got), (ptrdiff_t)rest);
        ck_assert_msg(memcmp(got, bytes, rest) == 0, "connection %u has other bytes", i);
        link_close(&links[i]);
    }
    engine_context_free(cluster);
}
END_TEST

static unsigned long pretended_version; /* 0: the true one */
static unsigned frees;                  /* calls of SSL_free_buffers() */
static unsigned buffers;                /* the library's allocations that have room for a record */

unsigned long __real_OpenSSL_version_num(void);
unsigned long __wrap_OpenSSL_version_num(void);
int __real_SSL_free_buffers(SSL *ssl);
int __wrap_SSL_free_buffers(SSL *ssl);

unsigned long __wrap_OpenSSL_version_num(void)
{
    return pretended_version != 0 ? pretended_version : __real_OpenSSL_version_num();
}

int __wrap_SSL_free_buffers(SSL *ssl)
{
    frees++;
    return __real_SSL_free_buffers(ssl);
}

static void *counted_realloc(void *memory, size_t size, const char *file, int line)
{
    (void)file, (void)line;
    buffers -= malloc_usable_size(memory) >= ENGINE_RECORD_MAX;
    memory = realloc(memory, size);
    buffers += malloc_usable_size(memory) >= ENGINE_RECORD_MAX;
    return memory;
}

static void *counted_malloc(size_t size, const char *file, int line)
{
    return counted_realloc(NULL, size, file, line);
}

static void counted_free(void *memory, const char *file, int line)
{
    (void)file, (void)line;
    buffers -= malloc_usable_size(memory) >= ENGINE_RECORD_MAX;
    free(memory);
}

/* The releases on both sides of the mend of CVE-2024-4741. */
static const struct {
    const char *name;
    unsigned long version;
    bool is_mended;
} releases[] = {
    { "3.0.0", 0x30000000, false }, { "3.0.13", 0x300000d0, false }, { "3.0.14", 0x300000e0, true },
    { "3.1.5", 0x30100050, false }, { "3.1.6", 0x30100060, true },   { "3.2.1", 0x30200010, false },
    { "3.2.2", 0x30200020, true },  { "3.3.0", 0x30300000, false },  { "3.3.1", 0x30300010, true },
    { "3.4.0", 0x30400000, true },  { "4.0.0", 0x40000000, true },
};

START_TEST(only_a_mended_library_is_told_to_free_buffers)
{
    struct buffer in = { 0 }, out = { 0 };
    char byte;

    pretended_version = releases[_i].version;
    struct engine_context *cluster = engine_cluster_new(&key_a, NULL);
    pretended_version = frees = 0;
    struct engine *engine = engine_new(cluster, TLS_DIALLED, 0, &in, &out);
    ck_assert_int_eq(engine_read(engine, &byte, 1), -EAGAIN);
    engine_free(engine);
    ck_assert_msg((frees > 0) == releases[_i].is_mended, "%s: %u calls", releases[_i].name, frees);
    engine_context_free(cluster);
}
END_TEST

/* With an old library, and with the one that is there. A link that kept its buffers would have 4. */
START_TEST(idle_connections_keep_no_buffers)
{
    struct link links[CROWD];
    char byte;

    pretended_version = _i == 0 ? releases[0].version : 0;
    struct engine_context *cluster = engine_cluster_new(&key_a, NULL);
    pretended_version = 0;
    const unsigned before = buffers;
    for (unsigned i = 0; i < CROWD; i++) {
        link_open(&links[i], cluster);
        ck_assert_int_eq(engine_write(links[i].one, "x", 1), 0);
        ck_assert_int_eq(engine_read(links[i].other, &byte, 1), 1);
    }
    ck_assert_uint_lt(buffers - before, 2 * CROWD);
    for (unsigned i = 0; i < CROWD; i++)
        link_close(&links[i]);
    engine_context_free(cluster);
}
END_TEST

/* -- Who is refused ---------------------------------------------------------------------------- */

static const struct {
    const char *name, *dials, *dialled;
    int code;
} meetings[] = {
    { "the same key", KEY_A "\n", KEY_A "\r\n", 0 },
    { "another key", KEY_A "\n", KEY_B "\n", -EKEYREJECTED },
    { "the new key is accepted before it is offered", KEY_A "\n", KEY_B "\n" KEY_A "\n", 0 },
    { "the old key is accepted while it is there", KEY_B "\n" KEY_A "\n", KEY_A "\n" KEY_B "\n",
      0 },
    { "only the first is offered", KEY_B "\n" KEY_A "\n", KEY_A "\n", -EKEYREJECTED },
    { "a longer key is another one", KEY_A "\n", KEY_A "0\n", -EKEYREJECTED },
};

START_TEST(nodes_meet_if_they_share_a_key)
{
    struct pair pair;

    pair_open(&pair, meetings[_i].dials, meetings[_i].dialled);
    pair.ends[0].to_send = pair.ends[1].to_send = 10;
    run(&pair);
    for (int i = 0; i < 2; i++)
        ck_assert_msg(pair.ends[i].code == meetings[_i].code, "%s: end %d has %d",
                      meetings[_i].name, i, pair.ends[i].code);
    pair_close(&pair);
}
END_TEST

static unsigned begun; /* connections, in the library */
static bool is_out_of_memory;

void *__real_SSL_new(void *context);
void *__wrap_SSL_new(void *context);

void *__wrap_SSL_new(void *context)
{
    begun++;
    return is_out_of_memory ? NULL : __real_SSL_new(context);
}

/* A node has a budget for the reads of handshakes, and for nothing before them. */
START_TEST(who_was_dialled_does_nothing_before_it_reads)
{
    char user[TLS_USER_MAX], byte;
    struct pair pair;

    struct tls_context *one = cluster_of(KEY_A), *other = cluster_of(KEY_A);
    begun = 0;
    pair_connect(&pair, one, other);
    struct tls *dialled = pair.ends[1].tls;
    ck_assert(!tls_is_open(dialled) && !tls_look_for_end(dialled) && !tls_user(dialled, user));
    ck_assert_int_eq(tls_sendv(dialled, &(struct iovec){ "x", 1 }, 1), -EAGAIN);
    tls_end(dialled);
    ck_assert_uint_eq(begun, 1);
    is_out_of_memory = _i == 1;
    ck_assert_int_eq(tls_recv(dialled, &byte, 1), is_out_of_memory ? -ENOMEM : -EAGAIN);
    is_out_of_memory = false;
    ck_assert_uint_eq(begun, 2);
    pair_close(&pair);
}
END_TEST

START_TEST(keys_can_change_between_two_connections)
{
    char file[] = "/tmp/raftkv-keys-XXXXXX";
    struct error error;
    struct pair pair;
    int fd = mkstemp(file);

    close(fd);
    pair_open(&pair, KEY_B "\n", KEY_A "\n");
    save(file, "short\n", 0600);
    ck_assert_int_eq(tls_cluster_read(pair.ends[1].context, file, &error), -EINVAL);
    save(file, KEY_B "\n", 0600);
    ck_assert_int_eq(tls_cluster_read(pair.ends[1].context, file, &error), 0);
    pair.ends[0].to_send = 10;
    run(&pair);
    ck_assert_int_eq(pair.ends[1].code, 0);
    unlink(file);
    pair_close(&pair);
}
END_TEST

static const struct {
    const char *name, *text, *message;
    mode_t mode;
    int code;
} files[] = {
    { "one key", KEY_A, "", 0640, 0 },
    { "a short key", KEY_A "\ncorrect horse\n", "less than 32 characters", 0600, -EINVAL },
    { "no key", "\n\n", "is empty", 0600, -EINVAL },
    { "a file for everyone", KEY_A "\n", "", 0644, 0 },
};

START_TEST(only_good_files_are_taken)
{
    char file[] = "/tmp/raftkv-keys-XXXXXX";
    struct secrets keys;
    struct error error = { 0 };
    int fd = mkstemp(file);

    close(fd);
    save(file, files[_i].text, files[_i].mode);
    ck_assert_int_eq(tls_read_keys(&keys, os, file, &error), files[_i].code);
    ck_assert_msg(strstr(error.text, files[_i].message) != NULL, "%s: %s", files[_i].name,
                  error.text);
    ck_assert_ptr_null(strstr(error.text, KEY_A));
    unlink(file);
}
END_TEST

/* Each of them ends the connection: with a changed bit, a byte more, a record that comes again, and
 * words of another protocol. */
START_TEST(what_was_changed_on_the_way_is_refused)
{
    struct pair pair;
    uint8_t bytes[256];

    pair_open(&pair, KEY_A "\n", KEY_A "\n");
    pair.ends[0].to_send = pair.ends[1].to_send = 10;
    run(&pair);
    struct end *other = &pair.ends[1];
    ck_assert_int_eq(tls_sendv(pair.ends[0].tls, &(struct iovec){ "hello", 5 }, 1), 5);
    ssize_t size = recv(other->fd, bytes, sizeof bytes, 0);
    ck_assert_int_eq(size, 5 + 22);
    bytes[10] ^= (uint8_t)(_i == 0);
    bytes[0] = _i == 2 ? 'G' : bytes[0];
    ck_assert_int_eq(send(pair.ends[0].fd, bytes, (size_t)size, 0), size);
    if (_i == 1) {
        ck_assert_int_eq(tls_recv(other->tls, bytes + 100, 5), 5);
        ck_assert_int_eq(send(pair.ends[0].fd, bytes, (size_t)size, 0), size);
    }
    ck_assert_int_eq(tls_recv(other->tls, bytes, sizeof bytes), -EPROTO);
    ck_assert_int_lt(tls_recv(other->tls, bytes, sizeof bytes), 0);
    pair_close(&pair);
}
END_TEST

/* -- Certificates ------------------------------------------------------------------------------ */

#define DAY_MS UINT64_C(86400000)

static char folder[] = "/tmp/raftkv-tls-XXXXXX";
static struct tls_identity authority, stranger; /* two that sign */
static uint64_t now_ms; /* read once, so that certificates are whole days apart */

/* The same text for the same name. */
static const char *path_of(const char *name)
{
    static char paths[8][64];
    int i = 0;

    while (paths[i][0] != '\0' && strcmp(strrchr(paths[i], '/') + 1, name) != 0)
        i++;
    snprintf(paths[i], sizeof paths[i], "%s/%s", folder, name);
    return paths[i];
}

static struct tls_identity make(const struct tls_identity *signer, const char *name,
                                const char *host, int first_day, int last_day)
{
    const struct tls_order order = { .name = name,
                                     .hosts = &host,
                                     .host_count = host == NULL ? 0 : 1,
                                     .begins_ms = now_ms + (uint64_t)first_day * DAY_MS,
                                     .ends_ms = now_ms + (uint64_t)last_day * DAY_MS };
    struct tls_identity made;
    struct error error;
    const int code = signer == NULL ? tls_make_authority(&order, &made, &error)
                                    : tls_make_certificate(signer, &order, &made, &error);

    ck_assert_msg(code == 0, "%s", error.text);
    return made;
}

static void save_identity(const char *name, const struct tls_identity *identity)
{
    char file[32];

    snprintf(file, sizeof file, "%s.crt", name);
    save(path_of(file), identity->certificate, 0644);
    snprintf(file, sizeof file, "%s.key", name);
    save(path_of(file), identity->key, 0600);
}

static void make_authorities(void)
{
    os = os_linux_new();
    now_ms = os_wall_ms(os);
    strcpy(folder + strlen(folder) - 6, "XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    authority = make(NULL, "ours", NULL, -1, 9);
    stranger = make(NULL, "theirs", NULL, -1, 9);
    save(path_of("ca.crt"), authority.certificate, 0644);
    save(path_of("other.crt"), stranger.certificate, 0644);
}

static void remove_authorities(void)
{
    static const char *const names[] = { "ca.crt",   "other.crt",  "node.crt",
                                         "node.key", "client.crt", "client.key" };

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        unlink(path_of(names[i]));
    ck_assert_int_eq(rmdir(folder), 0);
    os_linux_free(os);
}

enum signer { NOBODY, OURS, THEIRS };

/* A node with a certificate for `has`, and a client that asks for `wants`. */
static const struct {
    const char *name, *has, *wants;
    int first_day, last_day; /* of the node's certificate */
    enum signer signer;      /* of the client's certificate */
    const char *user;        /* the name in it */
    bool is_needed;          /* the client's certificate */
    const char *reason, *node_reason;
} visits[] = {
    { "a name", "db0", "db0", -1, 1, NOBODY, NULL, false, NULL, NULL },
    { "an address", "10.0.0.3", "10.0.0.3", -1, 1, NOBODY, NULL, false, NULL, NULL },
    { "an address of IPv6", "fd00::3", "fd00:0::3", -1, 1, NOBODY, NULL, false, NULL, NULL },
    { "a user", "db0", "db0", -1, 1, OURS, "worker", true, NULL, NULL },
    { "another name", "db0", "db1", -1, 1, NOBODY, NULL, false, "its certificate is for db0",
      "it does not accept our certificate" },
    { "another address", "10.0.0.3", "10.0.0.4", -1, 1, NOBODY, NULL, false,
      "its certificate is for 10.0.0.3", "it does not accept our certificate" },
    { "an old certificate", "db0", "db0", -2, -1, NOBODY, NULL, false,
      "its certificate has expired", "our certificate has expired" },
    { "an early certificate", "db0", "db0", 1, 2, NOBODY, NULL, false,
      "its certificate is not valid before 2*T*:* UTC", "it does not accept our certificate" },
    { "no user", "db0", "db0", -1, 1, NOBODY, NULL, true, "it asks for a certificate",
      "it has shown no certificate" },
    { "a stranger's user", "db0", "db0", -1, 1, THEIRS, "worker", false,
      "it does not trust who has signed our certificate",
      "its certificate is signed by nobody who is trusted here" },
};

START_TEST(who_comes_with_the_right_certificate_gets_in)
{
    const bool is_good = visits[_i].reason == NULL;
    const struct tls_identity node =
        make(&authority, "node", visits[_i].has, visits[_i].first_day, visits[_i].last_day);
    struct tls_files node_files = { path_of("node.crt"), path_of("node.key"), path_of("ca.crt"),
                                    visits[_i].is_needed, visits[_i].has };
    struct tls_files client_files = { .authorities = path_of("ca.crt") };
    char user[TLS_USER_MAX] = "";
    struct error error = { 0 };
    struct pair pair;

    save_identity("node", &node);
    if (visits[_i].signer != NOBODY) {
        const struct tls_identity client =
            make(visits[_i].signer == OURS ? &authority : &stranger, visits[_i].user, NULL, -1, 1);
        save_identity("client", &client);
        client_files.certificate = path_of("client.crt");
        client_files.key = path_of("client.key");
    }
    struct tls_context *server = tls_server_new(os, &node_files, &error);
    struct tls_context *client = tls_client_new(os, &client_files, &error);
    ck_assert_msg(server != NULL && client != NULL, "%s: %s", visits[_i].name, error.text);
    pair_connect(&pair, client, server);
    ck_assert_int_eq(tls_expect(pair.ends[0].tls, visits[_i].wants), 0);
    pair.ends[0].to_send = pair.ends[1].to_send = 100000;
    run(&pair);
    for (int i = 0; i < 2; i++) {
        const char *wanted = i == 0 ? visits[_i].reason : visits[_i].node_reason;
        const char *reason = tls_reason(pair.ends[i].tls);
        ck_assert_int_eq(pair.ends[i].code, is_good ? 0 : -EKEYREJECTED);
        ck_assert_msg(is_good ? reason == NULL : reason != NULL && fnmatch(wanted, reason, 0) == 0,
                      "%s: end %d says: %s", visits[_i].name, i, reason);
    }
    ck_assert(tls_user(pair.ends[1].tls, user) == (is_good && visits[_i].user != NULL));
    ck_assert_str_eq(user, is_good && visits[_i].user != NULL ? visits[_i].user : "");
    pair_close(&pair);
}
END_TEST

/* After a failure the library is back in a handshake, as it is in the midst of a key update. A client
 * that seemed to have no certificate then would become the default user. */
START_TEST(a_certificate_that_was_shown_stays_so)
{
    static const uint8_t damaged[5 + 32] = { 0x17, 3, 3, 0, 32 };
    const struct tls_identity node = make(&authority, "node", "db0", -1, 1);
    const struct tls_identity ada = make(&authority, "ada", NULL, -1, 1);
    const struct tls_files node_files = { path_of("node.crt"), path_of("node.key"),
                                          .authorities = path_of("ca.crt"), .host = "db0" };
    const struct tls_files client_files = { path_of("client.crt"), path_of("client.key"),
                                            .authorities = path_of("ca.crt") };
    struct error error;
    struct pair pair;
    char byte;

    save_identity("node", &node);
    save_identity("client", &ada);
    pair_connect(&pair, tls_client_new(os, &client_files, &error),
                 tls_server_new(os, &node_files, &error));
    struct tls *dialled = pair.ends[1].tls;
    ck_assert(!tls_shows_other(dialled));
    pair.ends[0].to_send = pair.ends[1].to_send = 1;
    run(&pair);
    ck_assert(tls_shows_other(dialled));
    ck_assert_int_eq(write(pair.ends[0].fd, damaged, sizeof damaged), sizeof damaged);
    ck_assert_int_lt(tls_recv(dialled, &byte, 1), 0);
    ck_assert(!tls_is_open(dialled));
    ck_assert(tls_shows_other(dialled));
    pair_close(&pair);
}
END_TEST

/* A client and a node that have accepted each other. */
static void pair_meet(struct pair *pair)
{
    const struct tls_identity node = make(&authority, "node", "db0", -1, 1);
    const struct tls_files node_files = { path_of("node.crt"), path_of("node.key"), .host = "db0" };
    const struct tls_files client_files = { .authorities = path_of("ca.crt") };
    struct error error;

    save_identity("node", &node);
    pair_connect(pair, tls_client_new(os, &client_files, &error),
                 tls_server_new(os, &node_files, &error));
    pair->ends[0].to_send = pair->ends[1].to_send = 1;
    run(pair);
}

/* After a short write, callers wait until the socket has room again. */
START_TEST(a_socket_that_has_room_takes_many_records)
{
    static uint8_t bytes[TLS_UNSENT_MAX + 30000];
    const int room = 2 * sizeof bytes;
    struct pair pair;

    pair_meet(&pair);
    ck_assert_int_eq(setsockopt(pair.ends[0].fd, SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
    ck_assert_int_eq(tls_sendv(pair.ends[0].tls, &(struct iovec){ bytes, sizeof bytes }, 1),
                     sizeof bytes);
    ck_assert(!tls_is_blocked(pair.ends[0].tls));
    pair_close(&pair);
}
END_TEST

START_TEST(the_end_is_told)
{
    struct pair pair;
    char byte;

    pair_meet(&pair);
    ck_assert_int_eq(tls_sendv(pair.ends[0].tls, &(struct iovec){ "x", 1 }, 1), 1);
    tls_end(pair.ends[0].tls);
    ck_assert(tls_recv(pair.ends[1].tls, &byte, 1) == 1 && byte == 'x');
    ck_assert_int_eq(tls_recv(pair.ends[1].tls, &byte, 1), 0);
    ck_assert(tls_is_at_end(pair.ends[1].tls));
    ck_assert_int_eq(tls_recv(pair.ends[1].tls, &byte, 1), 0);
    pair_close(&pair);
}
END_TEST

/* Where the socket was full, it is told again. What the other side has sent can still be read. */
START_TEST(the_end_can_be_told_twice)
{
    struct pair pair;
    char byte;

    pair_meet(&pair);
    ck_assert_int_eq(tls_sendv(pair.ends[0].tls, &(struct iovec){ "xy", 2 }, 1), 2);
    ck_assert(tls_recv(pair.ends[1].tls, &byte, 1) == 1 && byte == 'x');
    tls_end(pair.ends[1].tls);
    tls_end(pair.ends[1].tls);
    ck_assert(tls_recv(pair.ends[1].tls, &byte, 1) == 1 && byte == 'y');
    ck_assert_int_eq(tls_recv(pair.ends[1].tls, &byte, 1), -EAGAIN);
    pair_close(&pair);
}
END_TEST

/* Each of them leaves the old certificate in use. */
START_TEST(no_bad_certificate_replaces_a_good_one)
{
    struct tls_files papers = { path_of("node.crt"), path_of("node.key"), path_of("ca.crt"), false,
                                "db0" };
    const struct tls_identity node = make(&authority, "node", "db0", -1, 1);
    const struct tls_identity other = make(&authority, "node", "db1", -1, 1);
    const struct tls_identity old = make(&authority, "node", "db0", -2, -1);
    const struct tls_identity newer = make(&authority, "node", "db0", -1, 3);
    struct tls_identity half = newer, locked = newer, upside_down = newer;
    struct error error;

    strcat(strcpy(upside_down.certificate, authority.certificate), newer.certificate);
    half.certificate[strlen(half.certificate) / 2] = '\0';
    strcpy(locked.key, "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n"
                       "-----END ENCRYPTED PRIVATE KEY-----\n");
    save_identity("node", &node);
    struct tls_context *server = tls_server_new(os, &papers, &error);
    ck_assert_msg(server != NULL, "%s", error.text);
    ck_assert_int_eq(tls_server_read(server, &papers, &error), 0);
    const uint64_t ends_ms = tls_server_certificate(server)->ends_ms;

    const struct {
        struct tls_identity identity;
        const char *why;
    } bad[] = {
        { other, "is for db1, not db0" },
        { old, "expired on " },
        { upside_down, "begins with an authority: the node's certificate must come first" },
        { half, "has no certificate in PEM" },
        { locked, "has no private key in PEM" },
        { { .key = "" }, "has no certificate in PEM" },
    };
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        save_identity("node", &bad[i].identity);
        ck_assert_int_lt(tls_server_read(server, &papers, &error), 0);
        ck_assert_msg(strstr(error.text, bad[i].why) != NULL, "%s", error.text);
    }
    save(path_of("node.crt"), newer.certificate, 0644);
    save(path_of("node.key"), node.key, 0600);
    ck_assert_int_eq(tls_server_read(server, &papers, &error), -EKEYREJECTED);
    ck_assert_msg(strstr(error.text, "does not belong to") != NULL, "%s", error.text);
    ck_assert_uint_eq(tls_server_certificate(server)->ends_ms, ends_ms);

    save(path_of("node.key"), newer.key, 0600);
    ck_assert_msg(tls_server_read(server, &papers, &error) == 1, "%s", error.text);
    ck_assert_uint_eq(tls_server_certificate(server)->ends_ms, ends_ms + 2 * DAY_MS);
    tls_context_free(server);
}
END_TEST

/* As with the certificate of a balancer: clients accepted the old one, and it ends soon. */
START_TEST(a_certificate_for_another_name_can_be_renewed)
{
    struct tls_files papers = { path_of("node.crt"), path_of("node.key"), path_of("ca.crt"), false,
                                "db0" };
    const int last_days[] = { 1, 3, -1 };
    struct tls_context *server = NULL;
    uint64_t ends_ms[3];
    struct error error;

    for (int i = 0; i < 3; i++) {
        const struct tls_identity node = make(&authority, "node", "balancer", -2, last_days[i]);
        save_identity("node", &node);
        if (server == NULL)
            server = tls_server_new(os, &papers, &error);
        else
            ck_assert_int_eq(tls_server_read(server, &papers, &error), i == 1 ? 1 : -EKEYREJECTED);
        ck_assert_ptr_nonnull(server);
        ends_ms[i] = tls_server_certificate(server)->ends_ms;
    }
    ck_assert_uint_gt(ends_ms[1], ends_ms[0]);
    ck_assert_uint_eq(ends_ms[2], ends_ms[1]);
    tls_context_free(server);
}
END_TEST

static void set_up(void)
{
    os = os_linux_new();
}

static void tear_down(void)
{
    os_linux_free(os);
}

static const char *const hosts[] = {
    "db0.example.org",      "10.0.0.3",  "::",         "::1", "2001:db8::1", "2001:db8::",
    "2001:db8:0:1:1:1:1:1", "1:0:0:2::", "1::2:0:0:3",
};

/* What `raftkv secure renew` reads in the old certificate goes into the new one. */
START_TEST(hosts_are_told_as_they_were_given)
{
    const struct tls_identity node = make(&authority, "node", hosts[_i], -1, 9);
    struct error error;
    char found[64];

    ck_assert_int_eq(tls_read_hosts(node.certificate, found, sizeof found, &error), 0);
    ck_assert_str_eq(found, hosts[_i]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("tls");
    TCase *tcase = tcase_create("pairs");
    SRunner *runner = srunner_create(suite);

    if (CRYPTO_set_mem_functions(counted_malloc, counted_realloc, counted_free) != 1)
        return EXIT_FAILURE;
    tcase_add_checked_fixture(tcase, set_up, tear_down);
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, all_bytes_arrive_in_order_over_narrow_sockets, 0, 3);
    if (test_stride() == 1) {
        tcase_add_test(tcase, keys_are_renewed_before_they_wear_out);
        tcase_add_loop_test(tcase, a_part_of_a_record_stays_with_its_connection, 0, 2);
        tcase_add_loop_test(tcase, idle_connections_keep_no_buffers, 0, 2);
    }
    tcase_add_loop_test(tcase, only_a_mended_library_is_told_to_free_buffers, 0,
                        sizeof releases / sizeof releases[0]);
    tcase_add_loop_test(tcase, nodes_meet_if_they_share_a_key, 0,
                        sizeof meetings / sizeof meetings[0]);
    tcase_add_loop_test(tcase, who_was_dialled_does_nothing_before_it_reads, 0, 2);
    tcase_add_test(tcase, keys_can_change_between_two_connections);
    tcase_add_loop_test(tcase, only_good_files_are_taken, 0, sizeof files / sizeof files[0]);
    tcase_add_loop_test(tcase, what_was_changed_on_the_way_is_refused, 0, 3);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("certificates");
    tcase_add_checked_fixture(tcase, make_authorities, remove_authorities);
    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, who_comes_with_the_right_certificate_gets_in, 0,
                        sizeof visits / sizeof visits[0]);
    tcase_add_test(tcase, a_certificate_that_was_shown_stays_so);
    tcase_add_test(tcase, a_socket_that_has_room_takes_many_records);
    tcase_add_test(tcase, the_end_is_told);
    tcase_add_test(tcase, the_end_can_be_told_twice);
    tcase_add_test(tcase, no_bad_certificate_replaces_a_good_one);
    tcase_add_test(tcase, a_certificate_for_another_name_can_be_renewed);
    tcase_add_loop_test(tcase, hosts_are_told_as_they_were_given, 0,
                        sizeof hosts / sizeof hosts[0]);
    suite_add_tcase(suite, tcase);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
