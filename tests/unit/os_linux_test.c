/* The real system keeps the promises of os.h. */
#define _GNU_SOURCE /* prlimit() */
#include "server/os/os_linux.h"
#include "tests/unit/forked.h"
#include "tests/unit/slow.h"

#include <check.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <malloc.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define MS 1000000u

static struct os *os_new(void)
{
    struct os *os = os_linux_new();
    ck_assert_ptr_nonnull(os);
    return os;
}

static void expect_private(int fd)
{
    ck_assert_int_ge(fd, 0);
    ck_assert_msg((fcntl(fd, F_GETFD) & FD_CLOEXEC) != 0, "another program would inherit it");
}

static void expect_ready(int fd, short events)
{
    struct pollfd ready = { .fd = fd, .events = events };
    ck_assert_int_eq(poll(&ready, 1, 10000), 1);
}

/* -- Time, chance, waiting ---------------------------------------------------------------------- */

START_TEST(clocks_and_chance)
{
    struct os *os = os_new();
    uint64_t before = os_now_ns(os);
    ck_assert_uint_ge(os_now_ns(os), before);
    ck_assert_uint_gt(os_wall_ms(os), 1700000000000u);
    uint8_t first[64] = { 0 }, second[64] = { 0 };
    os_random(os, first, sizeof(first));
    os_random(os, second, sizeof(second));
    ck_assert_int_ne(memcmp(first, second, sizeof(first)), 0);
    ck_assert(first[63] != 0 || first[62] != 0 || first[61] != 0 || first[60] != 0);
    os_linux_free(os);
    os_linux_free(NULL);
}
END_TEST

struct climb {
    struct os *os;
    struct os_stack *stack;
    int depth;
    jmp_buf top;
};

/* Takes half of the stack, and pauses on the way. It leaves as errors of Lua do. */
static int descend(struct climb *climb, int depth)
{
    volatile char frame[OS_STACK_BYTES / 64];

    frame[0] = frame[sizeof frame - 1] = (char)depth;
    climb->depth = depth;
    os_stack_pause(climb->os, climb->stack);
    if (depth == 32)
        longjmp(climb->top, 1);
    return depth < 32 ? descend(climb, depth + 1) + frame[0] : 0;
}

static void climb_down(void *context)
{
    struct climb *climb = context;

    if (setjmp(climb->top) == 0)
        (void)descend(climb, 1);
}

/* The first stack is freed in the middle, and the second may get its place. */
START_TEST(a_function_pauses_at_any_depth_of_its_stack)
{
    struct climb climb = { .os = os_new() };

    for (int last = 16; last <= 32; last += 16) {
        climb.stack = os_stack_new(climb.os, climb_down, &climb);
        for (int depth = 1; depth <= last; depth++) {
            ck_assert(!os_stack_run(climb.os, climb.stack));
            ck_assert_int_eq(climb.depth, depth);
        }
        ck_assert(last < 32 || os_stack_run(climb.os, climb.stack));
        os_stack_free(climb.os, climb.stack);
    }
    os_linux_free(climb.os);
}
END_TEST

/* The two clocks differ by the time in which the machine was suspended. */
START_TEST(suspension_counts_if_it_is_asked_to)
{
    static const clockid_t clocks[] = { CLOCK_MONOTONIC, CLOCK_BOOTTIME };
    struct os *os = os_new();

    for (int i = 0; i < 2; i++) {
        struct timespec now;
        uint64_t before = os_now_ns(os);
        ck_assert_int_eq(clock_gettime(clocks[i], &now), 0);
        uint64_t its_ns = (uint64_t)now.tv_sec * 1000 * MS + (uint64_t)now.tv_nsec;
        ck_assert_uint_ge(its_ns, before);
        ck_assert_uint_le(its_ns, os_now_ns(os));
        int timer = os_timer_create(os);
        ck_assert_int_eq(os_timer_set(os, timer, os_now_ns(os) + 1), 0);
        expect_ready(timer, POLLIN);
        os_close(os, timer);
        os_count_suspension(os);
    }
    os_linux_free(os);
}
END_TEST

START_TEST(epoll_is_edge_triggered)
{
    struct os *os = os_new();
    int epoll = os_epoll_create(os), mark = 0, ends[2];
    struct os_event events[4];
    expect_private(epoll);
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    ck_assert_int_eq(os_epoll_add(os, epoll, ends[0], &mark), 0);
    ck_assert_int_eq(os_epoll_wait(os, epoll, events, 4, false), 1);
    ck_assert_uint_eq(events[0].events, OS_WRITABLE);
    ck_assert_ptr_eq(events[0].data, &mark);
    ck_assert_int_eq(os_epoll_wait(os, epoll, events, 4, false), 0);
    ck_assert_int_eq(write(ends[1], "x", 1), 1);
    ck_assert_int_eq(os_epoll_wait(os, epoll, events, 4, true), 1);
    ck_assert_uint_eq(events[0].events, OS_READABLE | OS_WRITABLE);
    ck_assert_int_eq(os_epoll_wait(os, epoll, events, 4, false), 0);
    ck_assert_int_eq(shutdown(ends[1], SHUT_WR), 0);
    ck_assert_int_eq(os_epoll_wait(os, epoll, events, 4, true), 1);
    ck_assert_uint_eq(events[0].events, OS_READABLE | OS_WRITABLE | OS_HANGUP);
    ck_assert_int_eq(os_epoll_remove(os, epoll, ends[0]), 0);
    close(ends[1]);
    ck_assert_int_eq(os_epoll_wait(os, epoll, events, 4, false), 0);
    ck_assert_int_eq(os_epoll_add(os, epoll, 9999, &mark), -EBADF);
    close(ends[0]);
    os_close(os, epoll);
    os_linux_free(os);
}
END_TEST

START_TEST(a_timer_fires_at_its_time)
{
    struct os *os = os_new();
    int timer = os_timer_create(os);
    expect_private(timer);
    struct pollfd ready = { .fd = timer, .events = POLLIN };
    uint64_t at = os_now_ns(os) + 20 * MS;
    ck_assert_int_eq(os_timer_set(os, timer, at), 0);
    ck_assert_int_eq(poll(&ready, 1, 0), 0);
    expect_ready(timer, POLLIN);
    ck_assert_uint_ge(os_now_ns(os), at);
    os_timer_clear(os, timer);
    ck_assert_int_eq(poll(&ready, 1, 0), 0);
    os_timer_clear(os, timer);                       /* does no harm, and does not block */
    ck_assert_int_eq(os_timer_set(os, timer, 1), 0); /* in the past */
    expect_ready(timer, POLLIN);
    ck_assert_int_eq(os_timer_set(os, timer, os_now_ns(os) + 5 * MS), 0);
    ck_assert_int_eq(os_timer_set(os, timer, 0), 0);
    ck_assert_int_eq(poll(&ready, 1, 30), 0);
    os_close(os, timer);
    os_linux_free(os);
}
END_TEST

START_TEST(signals_become_events)
{
    struct os *os = os_new();
    uint32_t ms;
    int fd = os_signal_create(os);
    expect_private(fd);
    ck_assert_int_eq(os_signal_take(os, fd, &ms), 0);
    raise(SIGTERM);
    expect_ready(fd, POLLIN);
    ck_assert_int_eq(os_signal_take(os, fd, &ms), SIGTERM);
    ck_assert_int_eq(os_signal_take(os, fd, &ms), 0);
    raise(SIGINT);
    ck_assert_int_eq(os_signal_take(os, fd, &ms), SIGINT);
    raise(SIGTERM);
    raise(SIGHUP);
    ck_assert_int_eq(os_signal_take(os, fd, &ms), OS_SIGHUP); /* and each is taken by itself */
    ck_assert_int_eq(os_signal_take(os, fd, &ms), SIGTERM);
    raise(SIGPIPE); /* this would end the process */
    ck_assert_int_eq(os_signal_take(os, fd, &ms), 0);
    os_close(os, fd);
    os_linux_free(os);
}
END_TEST

static void set_spawner(pid_t pid)
{
    char spawner[32];

    (void)snprintf(spawner, sizeof spawner, "%ld", (long)pid);
    (void)setenv(OS_LINUX_SPAWNER, spawner, 1);
}

/* Runs as a child of the test, which is its spawner if `is_spawned`. Exits with 0 if it is cut off for
 * 300 ms. */
static void wait_for_cut(bool is_spawned, int ready_fd)
{
    uint32_t ms = 0;

    set_spawner(is_spawned ? getppid() : 1);
    struct os *os = os_linux_new();
    int fd = os_signal_create(os);
    (void)!write(ready_fd, "", 1);
    struct pollfd ready = { .fd = fd, .events = POLLIN };
    int taken = 0;
    while (taken == 0 && poll(&ready, 1, 10000) == 1)
        taken = os_signal_take(os, fd, &ms);
    os_linux_free(os);
    _exit(taken == OS_CUT_OFF && ms == 300 ? 0 : taken == SIGTERM ? 1 : 2);
}

static const struct {
    const char *name;
    bool is_spawned, is_queued;
    int ms, expected;
} cuts[] = {
    { "by the spawner", true, true, 300, 0 },
    { "by kill -USR1", true, false, 0, 1 },
    { "without a time", true, true, 0, 1 },
    { "without a spawner", false, true, 300, 1 },
};

START_TEST(only_the_spawner_cuts_a_node_off)
{
    const union sigval ms = { .sival_int = cuts[_i].ms };
    int fds[2], status;
    char byte;

    ck_assert_int_eq(pipe(fds), 0);
    pid_t child = fork();
    if (child == 0)
        wait_for_cut(cuts[_i].is_spawned, fds[1]);
    ck_assert_int_eq(read(fds[0], &byte, 1), 1);
    if (cuts[_i].is_queued)
        ck_assert_int_eq(sigqueue(child, SIGUSR1, ms), 0);
    else
        ck_assert_int_eq(kill(child, SIGUSR1), 0);
    ck_assert_int_eq(kill(child, SIGTERM), 0); /* it is taken after the other one */
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_msg(WIFEXITED(status) && WEXITSTATUS(status) == cuts[_i].expected, "%s: %d",
                  cuts[_i].name, status);
    (void)close(fds[0]);
    (void)close(fds[1]);
}
END_TEST

/* Says on `fd` that it goes on after a stop. */
static void stop_as_node(int fd)
{
    set_spawner(getppid());
    struct os *os = os_linux_new();
    (void)os_signal_create(os);
    raise(SIGSTOP);
    os_linux_free(os);
    (void)!write(fd, "", 1);
    _exit(0);
}

START_TEST(a_stopped_node_goes_on_when_its_spawner_dies)
{
    int fds[2];

    ck_assert_int_eq(pipe(fds), 0);
    if (fork() == 0) { /* the spawner */
        pid_t node = fork();
        if (node == 0)
            stop_as_node(fds[1]);
        (void)waitpid(node, NULL, WUNTRACED);
        _exit(0);
    }
    expect_ready(fds[0], POLLIN);
    (void)close(fds[0]);
    (void)close(fds[1]);
}
END_TEST

/* -- Network ------------------------------------------------------------------------------------ */

static void expect_resolved(struct os *os, const char *host, const char *expected)
{
    struct os_address addresses[OS_ADDRESSES_MAX];
    char text[80] = "";
    int count = os_resolve(os, host, 8000, addresses);
    ck_assert_int_ge(count, 1);
    for (int i = 0; i < count && strcmp(text, expected) != 0; i++)
        os_address_format(&addresses[i], text, sizeof(text));
    ck_assert_str_eq(text, expected);
}

START_TEST(names_are_resolved)
{
    struct os *os = os_new();
    struct os_address address = { 0 };
    char text[80];
    expect_resolved(os, "127.0.0.1", "127.0.0.1:8000");
    expect_resolved(os, "localhost", "127.0.0.1:8000");
    expect_resolved(os, "::1", "[::1]:8000");
    ck_assert_int_eq(os_address_parse(os, "10.1.2.3", 8000, &address), 0);
    os_address_format(&address, text, sizeof(text));
    ck_assert_str_eq(text, "10.1.2.3:8000");
    address = (struct os_address){ 0 };
    ck_assert_int_eq(os_address_parse(os, "localhost", 8000, &address), -ENOENT);
    os_address_format(&address, text, sizeof(text));
    ck_assert_str_eq(text, "(no address)");
    struct os_address none[OS_ADDRESSES_MAX];
    ck_assert_int_lt(os_resolve(os, "256.0.0.1.", 1, none), 0);
    ck_assert_int_eq(os_resolve(os, "bad name", 1, none), -ENOENT);
    static const char *const here[] = { "127.0.0.1", "127.0.1.1", "::1", "::ffff:127.0.0.1" };
    static const char *const elsewhere[] = { "10.0.0.1", "0.0.0.0", "::", "fe80::1",
                                             "::ffff:10.0.0.1" };
    for (int i = 0; i < 4; i++) {
        ck_assert_int_eq(os_address_parse(os, here[i], 1, &address), 0);
        ck_assert(os_address_is_loopback(&address));
    }
    for (int i = 0; i < 5; i++) {
        ck_assert_int_eq(os_address_parse(os, elsewhere[i], 1, &address), 0);
        ck_assert(!os_address_is_loopback(&address));
    }
    os_linux_free(os);
}
END_TEST

static void expect_answers(struct os *os, int fd)
{
    static const struct {
        const char *host;
        int count;
    } rows[] = { { "127.0.0.1", 1 }, { "localhost", 1 }, { "bad name", -ENOENT }, { "::1", 1 } };
    bool is_answered[4] = { false };
    for (uint64_t i = 0; i < 4; i++)
        ck_assert_int_eq(os_lookup_start(os, fd, rows[i].host, 8000, i), 0);
    for (int left = 4; left > 0;) {
        struct os_lookup found;
        char text[80];
        expect_ready(fd, POLLIN);
        while (os_lookup_done(os, fd, &found) == 1) {
            ck_assert_uint_lt(found.ticket, 4);
            ck_assert(!is_answered[found.ticket]);
            is_answered[found.ticket] = true;
            left--;
            if (rows[found.ticket].count < 0) {
                ck_assert_int_eq(found.count, rows[found.ticket].count);
                continue;
            }
            ck_assert_int_ge(found.count, 1);
            for (int i = 0; i < found.count; i++) {
                os_address_format(&found.addresses[i], text, sizeof(text));
                ck_assert(strcmp(text, "127.0.0.1:8000") == 0 || strcmp(text, "[::1]:8000") == 0);
            }
        }
    }
    struct os_lookup none;
    ck_assert_int_eq(os_lookup_done(os, fd, &none), 0);
}

/* This process's only child; 0: it has none. */
static pid_t find_child(void)
{
    char text[64] = "", name[64];
    snprintf(name, sizeof(name), "/proc/self/task/%d/children", (int)getpid());
    int fd = open(name, O_RDONLY | O_CLOEXEC);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_ge(read(fd, text, sizeof(text) - 1), 0);
    close(fd);
    return (pid_t)atoi(text);
}

static int count_descriptors(pid_t process)
{
    char name[64];
    int count = 0;
    snprintf(name, sizeof(name), "/proc/%d/fd", (int)process);
    DIR *dir = opendir(name);
    ck_assert_ptr_nonnull(dir);
    while (readdir(dir) != NULL)
        count++;
    closedir(dir);
    return count - 2;
}

static void expect_no_child(void)
{
    for (int i = 0; i < 10000 && find_child() != 0; i++)
        (void)poll(NULL, 0, 1);
    ck_assert_int_eq(find_child(), 0);
}

START_TEST(a_helper_looks_names_up_and_ends_with_its_descriptor)
{
    struct os *os = os_new();
    int leaked = dup(1); /* as by a shell that has started us */
    int fd = os_lookup_open(os);
    expect_private(fd);
    expect_answers(os, fd);
    pid_t helper = find_child();
    ck_assert_int_eq(count_descriptors(helper), 3);
    kill(helper,
         SIGINT); /* Ctrl-C, and what a service manager sends to all: the node still needs it */
    kill(helper, SIGTERM);
    kill(helper, SIGHUP);
    expect_answers(os, fd);
    os_close(os, fd);
    expect_no_child();
    close(leaked);
    os_linux_free(os);
}
END_TEST

START_TEST(a_helper_that_dies_is_noticed_and_followed_by_another)
{
    struct os *os = os_new();
    int fd = os_lookup_open(os);
    expect_answers(os, fd);
    kill(find_child(), SIGKILL);
    expect_ready(fd, POLLIN);
    struct os_lookup lookup;
    ck_assert_int_lt(os_lookup_done(os, fd, &lookup), 0);
    ck_assert_int_lt(os_lookup_start(os, fd, "localhost", 1, 1), 0);
    os_close(os, fd);
    expect_no_child(); /* no zombie either */
    fd = os_lookup_open(os);
    expect_answers(os, fd);
    os_close(os, fd);
    os_linux_free(os);
}
END_TEST

/* It looks for questions once it has its name, and needs no memory for that. */
static void wait_until_ready(pid_t helper)
{
    char path[64], name[32] = "";
    snprintf(path, sizeof(path), "/proc/%d/comm", (int)helper);
    for (int i = 0; i < 10000 && strcmp(name, "raftkv-names\n") != 0; i++) {
        FILE *file = fopen(path, "re");
        ck_assert_ptr_nonnull(file);
        ck_assert_ptr_nonnull(fgets(name, sizeof(name), file));
        fclose(file);
        (void)poll(NULL, 0, 1);
    }
    ck_assert_str_eq(name, "raftkv-names\n");
}

/* The process gets so many bytes more. */
static void leave_memory(pid_t process, rlim_t more)
{
    char path[64];
    unsigned long pages = 0;
    snprintf(path, sizeof(path), "/proc/%d/statm", (int)process);
    FILE *file = fopen(path, "re");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_eq(fscanf(file, "%lu", &pages), 1);
    fclose(file);
    struct rlimit limit = { pages * (rlim_t)sysconf(_SC_PAGESIZE) + more, RLIM_INFINITY };
    ck_assert_int_eq(prlimit(process, RLIMIT_AS, &limit, NULL), 0);
}

/* -EAGAIN would say that no name server answers, and none was asked. */
START_TEST(a_helper_that_cannot_ask_does_not_blame_a_name_server)
{
    static const rlim_t rooms[] = { 0, 300000 }; /* the second: not for a thread's stack */
    struct os *os = os_new();
    struct os_lookup lookup;
    int fd = os_lookup_open(os);
    pid_t helper = find_child();
    wait_until_ready(helper);
    leave_memory(helper, rooms[_i]);
    ck_assert_int_eq(os_lookup_start(os, fd, "localhost", 1, 7), 0);
    expect_ready(fd, POLLIN);
    ck_assert_int_eq(os_lookup_done(os, fd, &lookup), 1);
    ck_assert_uint_eq(lookup.ticket, 7);
    ck_assert_int_eq(lookup.count, -ENOBUFS);
    leave_memory(helper, 1u << 30);
    expect_answers(os, fd);
    os_close(os, fd);
    os_linux_free(os);
}
END_TEST

/* A descriptor, or -errno of os_bind(). */
static int listen_at(struct os *os, const struct os_address *address)
{
    int fd = os_bind(os, address);
    if (fd >= 0)
        ck_assert_int_eq(os_listen(os, fd, 16), 0);
    return fd;
}

/* Listens on a port of the system's choice, which goes to `address`. */
static int listen_anywhere(struct os *os, const char *host, struct os_address *address)
{
    ck_assert_int_eq(os_address_parse(os, host, 0, address), 0);
    int fd = listen_at(os, address);
    if (fd < 0)
        return fd;
    socklen_t size = sizeof(address->bytes);
    ck_assert_int_eq(getsockname(fd, (struct sockaddr *)(void *)address->bytes, &size), 0);
    address->size = size;
    return fd;
}

static void expect_stream_options(int fd)
{
    int value = 0;
    socklen_t size = sizeof(value);
    ck_assert_int_eq(getsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &value, &size), 0);
    ck_assert_int_eq(value, 1);
    ck_assert_int_eq(getsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &value, &size), 0);
    ck_assert_int_eq(value, 1);
    ck_assert_int_eq(getsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &value, &size), 0);
    ck_assert_int_eq(value, 120000); /* else it is a quarter of an hour */
    ck_assert_int_eq(fcntl(fd, F_GETFL) & O_NONBLOCK, O_NONBLOCK);
}

START_TEST(two_ends_talk)
{
    struct os *os = os_new();
    struct os_address address, from = { 0 };
    int listener = listen_anywhere(os, "127.0.0.1", &address);
    expect_private(listener);
    ck_assert_int_eq(os_accept(os, listener, &from), -EAGAIN);
    int near = os_connect(os, &address);
    expect_private(near);
    expect_ready(near, POLLOUT);
    ck_assert_int_eq(os_connect_result(os, near), 0);
    expect_ready(listener, POLLIN);
    int far = os_accept(os, listener, &from);
    expect_private(far);
    expect_stream_options(near);
    expect_stream_options(far);
    char text[80];
    os_address_format(&from, text, sizeof(text));
    ck_assert_int_eq(strncmp(text, "127.0.0.1:", 10), 0);

    char bytes[8] = "";
    ck_assert_int_eq(os_recv(os, far, bytes, sizeof(bytes)), -EAGAIN);
    struct iovec parts[] = { { (void *)(uintptr_t) "ab", 2 }, { (void *)(uintptr_t) "cd", 2 } };
    ck_assert_int_eq(os_sendv(os, near, parts, 2), 4);
    expect_ready(far, POLLIN);
    ck_assert_int_eq(os_recv(os, far, bytes, sizeof(bytes)), 4);
    ck_assert_int_eq(memcmp(bytes, "abcd", 4), 0);
    bool is_waiting = true;
    ck_assert_uint_eq(os_trip_ms(os, near, &is_waiting), 1);
    ck_assert(!is_waiting); /* network_test.py has the other case */

    ck_assert_int_eq(os_close(os, near), 0);
    expect_ready(far, POLLIN);
    ck_assert_int_eq(os_recv(os, far, bytes, sizeof(bytes)), 0);
    ck_assert_int_eq(os_sendv(os, far, parts, 2), 4); /* answered with a reset */
    expect_ready(far, POLLERR);
    ptrdiff_t sent = os_sendv(os, far, parts, 2); /* and no SIGPIPE, though nothing ignores it */
    ck_assert(sent == -EPIPE || sent == -ECONNRESET);
    os_close(os, far);
    os_close(os, listener);
    os_linux_free(os);
}
END_TEST

START_TEST(a_reset_ends_a_connection_at_both_ends)
{
    struct os *os = os_new();
    struct os_address address;
    struct iovec part = { (void *)(uintptr_t) "ab", 2 };
    char bytes[8];
    int listener = listen_anywhere(os, "127.0.0.1", &address);
    int near = os_connect(os, &address);
    expect_ready(listener, POLLIN);
    int far = os_accept(os, listener, NULL);

    ck_assert_int_eq(os_sendv(os, near, &part, 1), 2);
    os_reset_on_close(os, near);
    ck_assert_int_eq(os_close(os, near), 0);
    expect_ready(far, POLLERR);
    ck_assert_int_eq(os_recv(os, far, bytes, sizeof(bytes)), 2);
    ck_assert_int_eq(os_recv(os, far, bytes, sizeof(bytes)), -ECONNRESET);
    os_close(os, far);
    os_close(os, listener);
    os_linux_free(os);
}
END_TEST

START_TEST(a_full_socket_takes_a_part_and_then_nothing)
{
    struct os *os = os_new();
    struct os_address address;
    int listener = listen_anywhere(os, "127.0.0.1", &address);
    int near = os_connect(os, &address);
    expect_ready(listener, POLLIN);
    int far = os_accept(os, listener, NULL);
    static uint8_t bytes[65536];
    struct iovec parts[2000]; /* more than one system call takes */
    for (int i = 0; i < 2000; i++)
        parts[i] = (struct iovec){ bytes, sizeof(bytes) };
    ptrdiff_t sent = os_sendv(os, near, parts, 2000);
    ck_assert_int_gt(sent, 0);
    ck_assert_int_lt(sent, 2000 * 65536);
    int calls = 0;
    while ((sent = os_sendv(os, near, parts, 2000)) > 0)
        ck_assert_int_lt(++calls, 1000);
    ck_assert_int_eq(sent, -EAGAIN);
    os_close(os, near);
    os_close(os, far);
    os_close(os, listener);
    os_linux_free(os);
}
END_TEST

static void expect_refused(struct os *os, const struct os_address *address)
{
    int fd = os_connect(os, address);
    if (fd < 0) {
        ck_assert_int_eq(fd, -ECONNREFUSED);
        return;
    }
    expect_ready(fd, POLLOUT);
    ck_assert_int_eq(os_connect_result(os, fd), -ECONNREFUSED);
    os_close(os, fd);
}

START_TEST(a_port_is_taken_once_and_free_again_at_once)
{
    struct os *os = os_new();
    struct os_address address;
    int listener = listen_anywhere(os, "127.0.0.1", &address);
    ck_assert_int_eq(os_bind(os, &address), -EADDRINUSE);
    int near = os_connect(os, &address);
    expect_ready(listener, POLLIN);
    int far = os_accept(os, listener, NULL);
    os_close(os, far); /* our end waits in TIME_WAIT and must not hold the port */
    os_close(os, near);
    os_close(os, listener);
    listener = listen_at(os, &address);
    ck_assert_int_ge(listener, 0);
    os_close(os, listener);
    expect_refused(os, &address);
    os_linux_free(os);
}
END_TEST

/* As another program would try it. */
static int bind_with_reuse(const struct os_address *address)
{
    int fd = socket(AF_INET, SOCK_STREAM, 0), yes = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    const struct sockaddr *to = (const struct sockaddr *)(const void *)address->bytes;
    int code = bind(fd, to, address->size) < 0 ? -errno : 0;
    close(fd);
    return code;
}

/* The second time, a connection of the port's last owner waits for its end. */
START_TEST(a_bound_port_is_ours_alone_and_refuses_who_dials)
{
    struct os *os = os_new();
    struct os_address address, any;
    int listener = listen_anywhere(os, "127.0.0.1", &address);
    if (_i == 1) {
        int near = os_connect(os, &address);
        expect_ready(listener, POLLIN);
        os_close(os, os_accept(os, listener, NULL));
        os_close(os, near);
    }
    os_close(os, listener);

    listener = os_bind(os, &address);
    expect_private(listener);
    struct sockaddr_in in;
    memcpy(&in, address.bytes, sizeof(in));
    ck_assert_int_eq(os_address_parse(os, "0.0.0.0", ntohs(in.sin_port), &any), 0);
    ck_assert_int_eq(os_bind(os, &address), -EADDRINUSE);
    ck_assert_int_eq(os_bind(os, &any), -EADDRINUSE);
    ck_assert_int_eq(bind_with_reuse(&address), -EADDRINUSE);
    expect_refused(os, &address);

    ck_assert_int_eq(os_listen(os, listener, 16), 0);
    int near = os_connect(os, &address);
    expect_ready(listener, POLLIN);
    os_close(os, near);
    os_close(os, listener);
    os_linux_free(os);
}
END_TEST

START_TEST(a_connection_to_oneself_is_none)
{
    struct os *os = os_new();
    struct os_address address;
    int fd = listen_anywhere(os, "127.0.0.1", &address);
    os_close(os, fd);
    fd = socket(AF_INET, SOCK_STREAM, 0);
    int yes = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
    const struct sockaddr *to = (const struct sockaddr *)(const void *)address.bytes;
    ck_assert_int_eq(bind(fd, to, address.size), 0);
    ck_assert_int_eq(connect(fd, to, address.size), 0); /* it does succeed */
    ck_assert_int_eq(os_connect_result(os, fd), -ECONNREFUSED);
    os_close(os, fd);
    os_linux_free(os);
}
END_TEST

START_TEST(the_wildcard_of_ipv6_takes_ipv4_too)
{
    struct os *os = os_new();
    struct os_address address, loopback;
    int listener = listen_anywhere(os, "::", &address);
    if (listener == -EAFNOSUPPORT || listener == -EADDRNOTAVAIL) {
        os_linux_free(os);
        return; /* a system without IPv6 */
    }
    struct sockaddr_in6 bound;
    memcpy(&bound, address.bytes, sizeof(bound));
    ck_assert_int_eq(os_address_parse(os, "127.0.0.1", ntohs(bound.sin6_port), &loopback), 0);
    int near = os_connect(os, &loopback);
    expect_ready(listener, POLLIN);
    int far = os_accept(os, listener, NULL);
    ck_assert_int_ge(far, 0);
    os_close(os, far);
    os_close(os, near);
    os_close(os, listener);
    os_linux_free(os);
}
END_TEST

START_TEST(descriptors_run_out_with_a_code)
{
    struct os *os = os_new();
    struct os_address address;
    int listener = listen_anywhere(os, "127.0.0.1", &address);
    int near = os_connect(os, &address);
    expect_ready(listener, POLLIN);
    struct rlimit limit, before;
    getrlimit(RLIMIT_NOFILE, &before);
    limit = before;
    int next = dup(0);
    close(next);
    limit.rlim_cur = (rlim_t)next;
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
    ck_assert_int_eq(os_descriptor_limit(os), next);
    ck_assert_int_eq(os_accept(os, listener, NULL), -EMFILE);
    os_close(os, near);
    os_close(os, listener);
    os_linux_free(os);
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &before), 0);
}
END_TEST

START_TEST(all_descriptors_that_we_may_have_are_asked_for)
{
    struct rlimit limit, before;
    getrlimit(RLIMIT_NOFILE, &before);
    limit = before;
    limit.rlim_cur = limit.rlim_max < 100 ? limit.rlim_max : 100;
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
    struct os *os = os_new();
    ck_assert_int_eq(os_descriptor_limit(os), (int)limit.rlim_max);
    os_linux_free(os);
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &before), 0);
}
END_TEST

/* -- Memory ------------------------------------------------------------------------------------- */

static long count_page_faults(void)
{
    struct rusage usage;
    ck_assert_int_eq(getrusage(RUSAGE_SELF, &usage), 0);
    return usage.ru_minflt;
}

/* Since Linux 5.14. */
static bool can_prefault(void)
{
    void *page = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    bool can = madvise(page, 4096, MADV_POPULATE_WRITE) == 0;
    (void)munmap(page, 4096);
    return can;
}

START_TEST(memory_is_there_before_it_is_written)
{
    enum { SIZE = 1 << 20 };
    struct os *os = os_new();
    char *bytes = malloc(SIZE);
    os_prefault(os, bytes, SIZE);
    long before = count_page_faults();
    memset(bytes, 1, SIZE);
    long faults = count_page_faults() - before;
    if (can_prefault() && test_stride() == 1) /* valgrind has page faults of its own */
        ck_assert_int_lt(faults, 16);
    free(bytes);
    os_linux_free(os);
}
END_TEST

/* Whether the system was told that large pages are welcome there. */
static bool takes_large_pages(const void *bytes)
{
    char line[256];
    bool is_here = false, takes = false;
    FILE *file = fopen("/proc/self/smaps", "r");
    ck_assert_ptr_nonnull(file);
    while (fgets(line, sizeof(line), file) != NULL) {
        uintptr_t from, to;
        if (sscanf(line, "%" SCNxPTR "-%" SCNxPTR " ", &from, &to) == 2)
            is_here = from <= (uintptr_t)bytes && (uintptr_t)bytes < to;
        else if (is_here && strncmp(line, "VmFlags:", 8) == 0)
            takes = strstr(line, " hg") != NULL;
    }
    (void)fclose(file);
    return takes;
}

START_TEST(much_memory_comes_in_large_pages)
{
    enum { SIZE = 64 << 20, BLOCKS = 100 };
    if (access("/sys/kernel/mm/transparent_hugepage/enabled", F_OK) != 0 || test_stride() != 1)
        return; /* there are none; or malloc() is not the system's */
    struct os *os = os_new();
    char *bytes = malloc(SIZE), *blocks[BLOCKS];
    os_expect_use(os, bytes, SIZE);
    ck_assert(takes_large_pages(bytes + SIZE / 2));
    free(bytes);

    os_expect_growth(os, SIZE);
    for (int i = 0; i < BLOCKS; i++)
        blocks[i] = malloc(32 * 1024);
    ck_assert(takes_large_pages(blocks[BLOCKS - 1]));
    os_expect_growth(os, 0);
    for (int i = 0; i < BLOCKS; i++)
        free(blocks[i]);
    os_linux_free(os);
}
END_TEST

START_TEST(growth_that_is_expected_has_its_memory_at_once)
{
    enum { SIZE = 64 << 20, BLOCK = 32 * 1024, BLOCKS = SIZE / BLOCK * 3 / 4 };
    if (!can_prefault() || test_stride() != 1)
        return; /* valgrind has page faults of its own */
    struct os *os = os_new();
    static char *blocks[BLOCKS];
    os_expect_growth(os, SIZE);
    long before = count_page_faults();
    for (int i = 0; i < BLOCKS; i++) {
        blocks[i] = malloc(BLOCK);
        memset(blocks[i], 1, BLOCK);
    }
    ck_assert_int_lt(count_page_faults() - before, 16); /* of large pages there would be 24 */
    os_expect_growth(os, 0);
    for (int i = 0; i < BLOCKS; i++)
        free(blocks[i]);
    os_linux_free(os);
}
END_TEST

static long resident_pages(void)
{
    long size, resident;
    FILE *file = fopen("/proc/self/statm", "r");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_eq(fscanf(file, "%ld %ld", &size, &resident), 2);
    (void)fclose(file);
    return resident;
}

/* It counts pages, since the time that one takes depends on the machine. The system's own count is
 * late by up to 64 pages for each processor. */
START_TEST(free_memory_is_returned_a_little_at_a_time)
{
    enum { BLOCK = 32 * 1024, BLOCKS = 4096, PAGES = BLOCKS * (BLOCK / 4096), STEP = 256 };
    if (test_stride() != 1)
        return;                  /* malloc() is not the system's */
    (void)mallopt(M_PERTURB, 0); /* meson asks for it: then free() writes to the block */
    struct os *os = os_new();
    const long late = 64 * sysconf(_SC_NPROCESSORS_CONF);
    static char *blocks[BLOCKS];
    for (int i = 0; i < BLOCKS; i++) {
        blocks[i] = malloc(BLOCK);
        memset(blocks[i], 1, BLOCK);
    }
    const long full = resident_pages();
    for (int i = 0; i < BLOCKS; i++) /* only with the last one, the end of the heap is free */
        free(blocks[i]);
    ck_assert_int_ge(resident_pages(), full - late);

    long before = resident_pages(), now;
    int steps = 0;
    for (bool is_more = true; is_more; before = now, steps++) {
        is_more = os_return_memory(os);
        now = resident_pages();
        ck_assert_int_le(before - now, STEP + late);
    }
    ck_assert_int_le(now, full - PAGES + 2 * STEP + steps + late);
    ck_assert_int_le(steps, PAGES / STEP + 2);
    os_linux_free(os);
}
END_TEST

/* -- Files -------------------------------------------------------------------------------------- */

static char directory[64];

static void enter_directory(void)
{
    strcpy(directory, "/tmp/os_linux_test.XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(directory));
    ck_assert_int_eq(chdir(directory), 0);
}

static void leave_directory(void)
{
    ck_assert_int_eq(chdir("/"), 0);
    ck_assert_int_eq(rmdir(directory), 0);
}

START_TEST(files_are_opened_read_and_written)
{
    struct os *os = os_new();
    ck_assert_int_eq(os_open(os, "a", OS_READ), -ENOENT);
    int fd = os_open(os, "a", OS_READ | OS_WRITE | OS_CREATE | OS_EXCLUSIVE);
    expect_private(fd);
    ck_assert_int_eq(os_open(os, "a", OS_WRITE | OS_CREATE | OS_EXCLUSIVE), -EEXIST);
    struct iovec parts[] = { { (void *)(uintptr_t) "hello ", 6 },
                             { (void *)(uintptr_t) "world", 5 } };
    ck_assert_int_eq(os_pwritev(os, fd, parts, 2, 3), 11);
    ck_assert_int_eq(os_file_size(os, fd), 14);
    char bytes[32] = "";
    ck_assert_int_eq(os_pread(os, fd, bytes, sizeof(bytes), 3), 11);
    ck_assert_str_eq(bytes, "hello world");
    ck_assert_int_eq(os_pread(os, fd, bytes, sizeof(bytes), 14), 0);
    ck_assert_int_eq(os_truncate(os, fd, 5), 0);
    ck_assert_int_eq(os_file_size(os, fd), 5);
    ck_assert_int_eq(os_fdatasync(os, fd), 0);
    os_forget(os, fd, 0, 5);
    ck_assert_int_eq(os_pread(os, fd, bytes, sizeof(bytes), 3), 2); /* from the disk */
    ck_assert_int_eq(memcmp(bytes, "he", 2), 0);
    ck_assert_int_eq(os_close(os, fd), 0);
    ck_assert_int_eq(os_close(os, fd), -EBADF);

    fd = os_open(os, "a", OS_READ);
    ck_assert_int_eq(os_pwritev(os, fd, parts, 2, 0), -EBADF);
    ck_assert_int_eq(os_file_size(os, fd), 5); /* opening does not truncate */
    os_close(os, fd);
    fd = os_open(os, "a", OS_WRITE | OS_CREATE);
    ck_assert_int_eq(os_file_size(os, fd), 5);
    ck_assert_int_eq(os_pread(os, fd, bytes, 1, 0), -EBADF);
    os_close(os, fd);
    ck_assert_int_eq(os_rename(os, "a", "b"), 0);
    ck_assert_int_eq(os_rename(os, "a", "c"), -ENOENT);
    ck_assert_int_eq(os_link(os, "a", "c"), -ENOENT);
    ck_assert_int_eq(os_link(os, "b", "c"), 0);
    ck_assert_int_eq(os_link(os, "b", "c"), -EEXIST);
    ck_assert_int_eq(os_unlink(os, "b"), 0);
    ck_assert_int_eq(os_unlink(os, "b"), -ENOENT);
    fd = os_open(os, "c", OS_READ);
    ck_assert_int_eq(os_file_size(os, fd), 5); /* the file lives on under its other name */
    os_close(os, fd);
    ck_assert_int_eq(os_unlink(os, "c"), 0);
    os_linux_free(os);
}
END_TEST

static void count_name(void *context, const char *name)
{
    int *counts = context;
    counts[strcmp(name, "x") == 0 ? 0 : strcmp(name, "y") == 0 ? 1 : 2]++;
}

START_TEST(directories_are_made_listed_and_flushed)
{
    struct os *os = os_new();
    int counts[3] = { 0 };
    ck_assert_int_eq(os_mkdir(os, "d"), 0);
    ck_assert_int_eq(os_mkdir(os, "d"), -EEXIST);
    ck_assert_int_eq(os_mkdir(os, "no/d"), -ENOENT);
    ck_assert_int_eq(os_mkdir(os, "d/x"), 0);
    os_close(os, os_open(os, "d/y", OS_WRITE | OS_CREATE));
    ck_assert_int_eq(os_list_dir(os, "d", count_name, counts), 0);
    ck_assert_int_eq(counts[0], 1);
    ck_assert_int_eq(counts[1], 1);
    ck_assert_int_eq(counts[2], 0);
    ck_assert_int_eq(os_list_dir(os, "no", count_name, counts), -ENOENT);
    ck_assert_int_eq(os_sync_dir(os, "d"), 0);
    ck_assert_int_eq(os_sync_dir(os, "no"), -ENOENT);
    ck_assert_int_eq(os_sync_dir(os, "d/y"), -ENOTDIR);
    rmdir("d/x");
    os_unlink(os, "d/y");
    rmdir("d");
    os_linux_free(os);
}
END_TEST

START_TEST(a_lock_has_one_holder)
{
    struct os *os = os_new();
    int first = os_open(os, "lock", OS_WRITE | OS_CREATE);
    int second = os_open(os, "lock", OS_WRITE | OS_CREATE);
    ck_assert_int_eq(os_lock(os, first), 0);
    ck_assert_int_eq(os_lock(os, second), -EWOULDBLOCK);
    int reader = os_open(os, "lock", OS_READ), other = os_open(os, "lock", OS_READ);
    ck_assert_int_eq(os_lock_shared(os, reader), -EWOULDBLOCK);
    os_close(os, first);
    ck_assert_int_eq(os_lock_shared(os, reader), 0);
    ck_assert_int_eq(os_lock_shared(os, other), 0);
    ck_assert_int_eq(os_lock(os, second), -EWOULDBLOCK);
    os_close(os, reader);
    os_close(os, other);
    ck_assert_int_eq(os_lock(os, second), 0);
    os_close(os, second);
    os_unlink(os, "lock");
    os_linux_free(os);
}
END_TEST

static void make_file(struct os *os, const char *path)
{
    int fd = os_open(os, path, OS_WRITE | OS_CREATE | OS_EXCLUSIVE);
    ck_assert_int_ge(fd, 0);
    os_close(os, fd);
}

/* Another directory gets its name, and stays as it is, whatever is done by that name. */
START_TEST(a_locked_directory_is_itself_under_any_name)
{
    struct os *os = os_new(), *other = os_new();
    int counts[3] = { 0 };
    ck_assert_int_eq(os_lock_dir(os, "home"), -ENOENT);
    ck_assert_int_eq(os_mkdir(os, "home"), 0);
    int home = os_lock_dir(os, "home");
    expect_private(home);
    ck_assert_int_eq(os_lock_dir(other, "home"), -EWOULDBLOCK);
    make_file(os, "home/y");
    int file = os_open(os, "home/y", OS_READ);
    ck_assert(os_is_at(os, home, "home") && os_is_at(os, file, "home/y"));

    ck_assert_int_eq(rename("home", "moved"), 0);
    ck_assert(!os_is_at(os, home, "home") && !os_is_at(os, file, "home/y"));
    ck_assert_int_eq(os_mkdir(other, "home"), 0);
    make_file(other, "home/y");
    make_file(other, "home2");
    ck_assert(!os_is_at(os, home, "home") && !os_is_at(os, file, "home/y"));
    ck_assert_int_eq(os_unlink(os, "home/y"), 0);
    ck_assert_int_eq(os_unlink(os, "home/y"), -ENOENT);
    make_file(os, "home/a");
    ck_assert_int_eq(os_rename(os, "home/a", "home/b"), 0);
    ck_assert_int_eq(os_link(os, "home/b", "home/c"), 0);
    ck_assert_int_eq(os_mkdir(os, "home/x"), 0);
    ck_assert_int_eq(os_sync_dir(os, "home/x"), 0);
    ck_assert_int_eq(os_list_dir(os, "home", count_name, counts), 0);
    ck_assert(counts[0] == 1 && counts[1] == 0 && counts[2] == 2);
    ck_assert_int_eq(os_unlink(os, "home2"), 0); /* its name only begins so */

    os_close(os, file);
    os_close(os, home);
    ck_assert_int_eq(os_unlink(os, "home/y"), 0); /* now that of the other */
    ck_assert_int_eq(system("test -z \"$(ls home)\" && rm -r home moved"), 0);
    os_linux_free(os);
    os_linux_free(other);
}
END_TEST

static void write_byte(struct os *os, int fd)
{
    const struct iovec part = { .iov_base = "x", .iov_len = 1 };
    ck_assert_int_eq(os_pwritev(os, fd, &part, 1, 0), 1);
}

/* What is written within a tick of the system's clock has the same time. But a file whose times somebody has asked for
 * takes a finer one; then the inode is written with it, and a flush takes half as long again. */
START_TEST(to_look_where_a_file_is_costs_its_next_flush_nothing)
{
    struct os *os = os_new();
    struct timespec before, after;
    struct stat looked_at, other;

    for (int tries = 0;; tries++) { /* other programs may ask for times in between */
        int fds[] = { os_open(os, "looked-at", OS_WRITE | OS_CREATE),
                      os_open(os, "other", OS_WRITE | OS_CREATE) };
        clock_gettime(CLOCK_REALTIME_COARSE, &before);
        write_byte(os, fds[0]);
        ck_assert(os_is_at(os, fds[0], "looked-at"));
        write_byte(os, fds[1]);
        write_byte(os, fds[0]);
        clock_gettime(CLOCK_REALTIME_COARSE, &after);
        ck_assert(fstat(fds[0], &looked_at) == 0 && fstat(fds[1], &other) == 0);
        os_close(os, fds[0]);
        os_close(os, fds[1]);
        ck_assert(os_unlink(os, "looked-at") == 0 && os_unlink(os, "other") == 0);
        bool is_same_tick = before.tv_sec == after.tv_sec && before.tv_nsec == after.tv_nsec;
        if (is_same_tick && looked_at.st_mtim.tv_nsec == other.st_mtim.tv_nsec)
            break;
        ck_assert_int_lt(tries, 1000);
    }
    os_linux_free(os);
}
END_TEST

/* The folder that a process works in goes on under it; the next process begins where its name leads. */
START_TEST(a_working_folder_that_is_renamed_takes_the_directory_away)
{
    struct os *os = os_new();
    ck_assert_int_eq(system("mkdir -p work/home"), 0);
    ck_assert_int_eq(chdir("work"), 0);
    int home = os_lock_dir(os, "home");
    ck_assert(os_is_at(os, home, "home"));
    ck_assert_int_eq(rename("../work", "../moved"), 0);
    ck_assert(!os_is_at(os, home, "home"));
    ck_assert_int_eq(os_mkdir(os, "home/x"), 0);
    os_close(os, home);
    ck_assert_int_eq(chdir(".."), 0);
    ck_assert_int_eq(system("rm -r moved"), 0);
    os_linux_free(os);
}
END_TEST

/* Collects by edge-triggered epoll, as the node does, `step` at a time. */
static void collect_flushes(struct os *os, int queue, int count, int step, uint64_t seen[])
{
    int epoll = os_epoll_create(os), done = 0;
    struct os_event event;
    struct os_flush flushes[OS_FLUSHES_MAX];
    ck_assert_int_eq(os_epoll_add(os, epoll, queue, NULL), 0);
    while (done < count) {
        ck_assert_int_eq(os_epoll_wait(os, epoll, &event, 1, true), 1);
        int taken;
        while ((taken = os_flush_done(os, queue, flushes, step)) > 0) {
            ck_assert_int_le(taken, step);
            for (int i = 0; i < taken; i++) {
                ck_assert_int_eq(flushes[i].result, 0);
                seen[done++] = flushes[i].ticket;
            }
        }
    }
    os_close(os, epoll);
}

START_TEST(flushes_come_back_with_their_tickets)
{
    struct os *os = os_new();
    int fd = os_open(os, "f", OS_WRITE | OS_CREATE);
    int queue = os_flush_open(os);
    if (queue == -ENOSYS) { /* not to be had here: the node then flushes by os_fdatasync() */
        os_close(os, fd);
        os_unlink(os, "f");
        os_linux_free(os);
        return;
    }
    expect_private(queue);
    struct os_flush flush;
    ck_assert_int_eq(os_flush_done(os, queue, &flush, 1), 0);
    for (int round = 0; round < 20; round++) {
        uint64_t seen[OS_FLUSHES_MAX] = { 0 }, all = 0;
        struct iovec part = { (void *)(uintptr_t) "bytes", 5 };
        ck_assert_int_eq(os_pwritev(os, fd, &part, 1, 0), 5);
        for (uint64_t i = 0; i < OS_FLUSHES_MAX; i++)
            ck_assert_int_eq(os_flush_start(os, queue, fd, UINT64_MAX - i), 0);
        ck_assert_int_eq(os_flush_start(os, queue, fd, 0), -EAGAIN);
        collect_flushes(os, queue, OS_FLUSHES_MAX, 1 + round % 8, seen);
        for (int i = 0; i < OS_FLUSHES_MAX; i++)
            all |= (uint64_t)1 << (UINT64_MAX - seen[i]);
        ck_assert_uint_eq(all, (UINT64_C(1) << OS_FLUSHES_MAX) - 1);
    }
    ck_assert_int_eq(os_flush_start(os, queue, 9999, 1), -EBADF);
    ck_assert_int_eq(os_flush_start_dir(os, queue, "no", 1), -ENOENT);
    ck_assert_int_eq(os_flush_start_dir(os, queue, "f", 1), -ENOTDIR);
    uint64_t seen[OS_FLUSHES_MAX] = { 0 };
    ck_assert_int_eq(os_flush_start_dir(os, queue, ".", 5), 0);
    ck_assert_int_eq(os_flush_start(os, queue, fd, 6), 0);
    collect_flushes(os, queue, 2, 2, seen);
    ck_assert_uint_eq(seen[0] + seen[1], 11);
    ck_assert_int_eq(os_flush_start(os, queue, fd, 1), 0);
    os_close(os, queue); /* with one under way */
    queue = os_flush_open(os);
    ck_assert_int_ge(queue, 0);
    ck_assert_int_eq(os_flush_done(os, queue, &flush, 1), 0);
    os_close(os, fd);
    os_unlink(os, "f");
    os_linux_free(os); /* closes the queue */
}
END_TEST

START_TEST(what_cannot_be_flushed_this_way_says_so)
{
    struct os *os = os_new();
    int queue = os_flush_open(os);
    int ends[2];
    ck_assert_int_eq(pipe(ends), 0);
    if (queue >= 0)
        ck_assert_int_eq(os_flush_start(os, queue, ends[1], 1), -ENOSYS);
    close(ends[0]);
    close(ends[1]);
    os_linux_free(os);
}
END_TEST

/* -- Words -------------------------------------------------------------------------------------- */

START_TEST(a_log_line_is_written_whole_or_dropped)
{
    int ends[2], saved = dup(STDERR_FILENO);
    ck_assert_int_eq(pipe(ends), 0);
    ck_assert_int_eq(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    struct os *os = os_new();
    char line[1000];
    memset(line, 'x', sizeof(line) - 1);
    line[sizeof(line) - 1] = '\n';
    int written = 0;
    while (os_log(os, line, sizeof(line)))
        ck_assert_int_lt(++written, 100000);
    bool again = os_log(os, line, sizeof(line));
    dup2(saved, STDERR_FILENO);
    ck_assert_int_gt(written, 0);
    ck_assert(!again);

    ck_assert_int_eq(fcntl(ends[0], F_SETFL, O_NONBLOCK), 0);
    char bytes[1000];
    ssize_t size, total = 0;
    while ((size = read(ends[0], bytes, sizeof(bytes))) > 0) {
        ck_assert_int_eq(size, sizeof(bytes));
        ck_assert_int_eq(memcmp(bytes, line, sizeof(bytes)), 0);
        total += size;
    }
    ck_assert_int_eq(total, written * (ssize_t)sizeof(line));
    close(ends[0]);
    close(ends[1]);
    close(saved);
    os_linux_free(os);
}
END_TEST

START_TEST(a_log_whose_reader_has_gone_does_no_harm)
{
    int ends[2], saved = dup(STDERR_FILENO);
    ck_assert_int_eq(pipe(ends), 0);
    ck_assert_int_eq(dup2(ends[1], STDERR_FILENO), STDERR_FILENO);
    close(ends[0]);
    struct os *os = os_new();
    int signals = os_signal_create(os);
    bool is_written = os_log(os, "x\n", 2);
    dup2(saved, STDERR_FILENO);
    ck_assert(!is_written);
    os_close(os, signals);
    close(ends[1]);
    close(saved);
    os_linux_free(os);
}
END_TEST

/* -- The service manager -------------------------------------------------------------------------- */

/* A path; and a name that is in no file system. */
static const char *const managers[] = { "raftkv-test-notify", "@raftkv-test-notify" };

static int listen_as_manager(const char *name)
{
    struct sockaddr_un address = { .sun_family = AF_UNIX };
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    size_t size = strlen(name);
    memcpy(address.sun_path, name, size);
    if (name[0] == '@')
        address.sun_path[0] = '\0';
    socklen_t all = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
    ck_assert_int_eq(bind(fd, (const struct sockaddr *)&address, all), 0);
    return fd;
}

START_TEST(a_service_manager_is_told)
{
    char folder[] = "/tmp/raftkv-os-XXXXXX", name[80], said[80] = "";
    bool is_path = managers[_i][0] != '@';
    ck_assert_ptr_nonnull(mkdtemp(folder));
    snprintf(name, sizeof name, "%s%s%s%s%d", is_path ? folder : "", is_path ? "/" : "",
             managers[_i], "-", (int)getpid());
    int manager = listen_as_manager(name);
    struct os *os = os_new();
    ck_assert_int_eq(setenv("NOTIFY_SOCKET", name, 1), 0);
    ck_assert_int_eq(os_notify(os, "READY=1\nSTATUS=fine\n"), 0);
    ck_assert_int_eq(recv(manager, said, sizeof said - 1, 0), 20);
    ck_assert_str_eq(said, "READY=1\nSTATUS=fine\n");
    int code = 0;
    for (int i = 0; i < 100000 && code == 0; i++) /* nobody reads: it does not wait */
        code = os_notify(os, "WATCHDOG=1\n");
    ck_assert_int_eq(code, -EAGAIN);
    close(manager);
    ck_assert_int_eq(os_notify(os, "READY=1\n"), -ECONNREFUSED);
    os_linux_free(os);
    unsetenv("NOTIFY_SOCKET");
    unlink(name);
    rmdir(folder);
}
END_TEST

START_TEST(without_a_service_manager_nobody_is_told)
{
    static const char *const names[] = { "", "/", "relative/path", "vsock:2:1234" };
    struct os *os = os_new();
    unsetenv("NOTIFY_SOCKET");
    ck_assert_int_eq(os_notify(os, "READY=1\n"), -ENOENT);
    for (int i = 0; i < 4; i++) {
        setenv("NOTIFY_SOCKET", names[i], 1);
        ck_assert_int_eq(os_notify(os, "READY=1\n"), -ENOENT);
    }
    unsetenv("NOTIFY_SOCKET");
    os_linux_free(os);
}
END_TEST

START_TEST(a_watchdog_is_that_of_this_process)
{
    static const struct {
        const char *us, *pid; /* pid: "": ours */
        uint64_t ns;
    } rows[] = { { NULL, NULL, 0 },         { "60000000", NULL, 60000000000 },
                 { "1", "", 1000 },         { "60000000", "1", 0 },
                 { "0", NULL, 0 },          { "-1", NULL, 0 },
                 { "soon", NULL, 0 },       { "5 s", NULL, 0 },
                 { "60000000", "none", 0 }, { "99999999999999999999", NULL, 0 } };
    struct os *os = os_new();
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char ours[16];
        snprintf(ours, sizeof ours, "%d", (int)getpid());
        unsetenv("WATCHDOG_USEC");
        unsetenv("WATCHDOG_PID");
        if (rows[i].us != NULL)
            setenv("WATCHDOG_USEC", rows[i].us, 1);
        if (rows[i].pid != NULL)
            setenv("WATCHDOG_PID", rows[i].pid[0] == '\0' ? ours : rows[i].pid, 1);
        ck_assert_msg(os_watchdog_ns(os) == rows[i].ns, "row %zu", i);
    }
    unsetenv("WATCHDOG_USEC");
    unsetenv("WATCHDOG_PID");
    os_linux_free(os);
}
END_TEST

START_TEST(the_end_has_a_code)
{
    os_exit(os_new(), 3);
}
END_TEST

int main(void)
{
    if (os_linux_begin() < 0) /* does not come back in the helper of a test */
        return 1;
    Suite *suite = suite_create("os_linux");
    TCase *system = tcase_create("system");
    tcase_set_timeout(system, 30);
    tcase_add_test(system, clocks_and_chance);
    tcase_add_test(system, a_function_pauses_at_any_depth_of_its_stack);
    tcase_add_test(system, memory_is_there_before_it_is_written);
    tcase_add_test(system, much_memory_comes_in_large_pages);
    tcase_add_test(system, growth_that_is_expected_has_its_memory_at_once);
    tcase_add_test(system, free_memory_is_returned_a_little_at_a_time);
    tcase_add_test(system, suspension_counts_if_it_is_asked_to);
    tcase_add_test(system, epoll_is_edge_triggered);
    tcase_add_test(system, a_timer_fires_at_its_time);
    tcase_add_test(system, signals_become_events);
    tcase_add_loop_test(system, only_the_spawner_cuts_a_node_off, 0,
                        (int)(sizeof cuts / sizeof cuts[0]));
    tcase_add_test(system, a_stopped_node_goes_on_when_its_spawner_dies);
    tcase_add_test(system, names_are_resolved);
    tcase_add_test_forked(system, a_helper_looks_names_up_and_ends_with_its_descriptor);
    tcase_add_test_forked(system, a_helper_that_dies_is_noticed_and_followed_by_another);
    TCASE_ADD_FORKED(system, a_helper_that_cannot_ask_does_not_blame_a_name_server, 0, 0, 0, 2);
    tcase_add_test(system, two_ends_talk);
    tcase_add_test(system, a_reset_ends_a_connection_at_both_ends);
    tcase_add_test(system, a_full_socket_takes_a_part_and_then_nothing);
    tcase_add_test(system, a_port_is_taken_once_and_free_again_at_once);
    tcase_add_loop_test(system, a_bound_port_is_ours_alone_and_refuses_who_dials, 0, 2);
    tcase_add_test(system, a_connection_to_oneself_is_none);
    tcase_add_test(system, the_wildcard_of_ipv6_takes_ipv4_too);
    tcase_add_test(system, descriptors_run_out_with_a_code);
    tcase_add_test(system, all_descriptors_that_we_may_have_are_asked_for);
    tcase_add_test(system, a_log_line_is_written_whole_or_dropped);
    tcase_add_test(system, a_log_whose_reader_has_gone_does_no_harm);
    tcase_add_loop_test(system, a_service_manager_is_told, 0, 2);
    tcase_add_test(system, without_a_service_manager_nobody_is_told);
    tcase_add_test(system, a_watchdog_is_that_of_this_process);
    tcase_add_exit_test(system, the_end_has_a_code, 3);
    suite_add_tcase(suite, system);

    TCase *files = tcase_create("files");
    tcase_set_timeout(files, 30);
    tcase_add_checked_fixture(files, enter_directory, leave_directory);
    tcase_add_test(files, files_are_opened_read_and_written);
    tcase_add_test(files, directories_are_made_listed_and_flushed);
    tcase_add_test(files, a_lock_has_one_holder);
    tcase_add_test(files, a_locked_directory_is_itself_under_any_name);
    tcase_add_test(files, to_look_where_a_file_is_costs_its_next_flush_nothing);
    tcase_add_test(files, a_working_folder_that_is_renamed_takes_the_directory_away);
    tcase_add_test(files, flushes_come_back_with_their_tickets);
    tcase_add_test(files, what_cannot_be_flushed_this_way_says_so);
    suite_add_tcase(suite, files);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
