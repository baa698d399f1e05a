/* The system interface: every system call of a node goes through here, and nothing else in server/
 * makes one. There are two implementations, chosen at link time: os_linux.c with sockets.c and
 * files.c, and the simulated one of tests/sim/.
 *
 * Functions resemble the system calls that they use. They return 0, a count, a descriptor, or
 * -errno. None blocks unless its comment says so. They repeat calls after EINTR themselves. Times
 * are nanoseconds of a monotonic clock.
 *
 * Every function takes its `struct os *`, since a hundred nodes may share one process. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/uio.h>

struct os; /* opaque; owned by main() or the simulator */

#define OS_HOST_MAX 254 /* with the final NUL */
#define OS_ADDRESS_SIZE 128

/* A socket address as opaque bytes. */
struct os_address {
    uint32_t size;
    _Alignas(8) uint8_t bytes[OS_ADDRESS_SIZE];
};

static inline bool os_address_equal(const struct os_address *one, const struct os_address *other)
{
    return one->size == other->size && memcmp(one->bytes, other->bytes, one->size) == 0;
}

/* -- Time and random numbers ------------------------------------------------------------------- */

/* A monotonic clock. By default, it does not count the time while the machine is suspended.
 * os_count_suspension() changes that; call it before creating timers. */
uint64_t os_now_ns(struct os *os);
void os_count_suspension(struct os *os);
/* The time since 1970, for log lines and for Unix times from users. */
uint64_t os_wall_us(struct os *os);
static inline uint64_t os_wall_ms(struct os *os)
{
    return os_wall_us(os) / 1000u;
}
void os_random(struct os *os, void *bytes, size_t size); /* unpredictable */
uint32_t os_process_id(struct os *os);

/* -- Memory ------------------------------------------------------------------------------------ */

/* The whole of `bytes`, from malloc(), is about to be written. If it is large, huge pages avoid
 * most page faults, if the system has them: 64 MiB take 7 ms instead of 20, or of 180 on some
 * virtual machines. Has no other effect. */
void os_expect_use(struct os *os, void *bytes, size_t size);

/* About `size` bytes in total will be allocated with malloc() and written: fetches that memory from
 * the system now. 0: the growth is over; returns what was not used.
 *
 * For a start, while no client waits. Some virtual machines return memory that was free for a
 * second to their host, and getting a GiB again takes 2 s of processor time. A process that starts
 * right after another one has ended gets that one's memory before it is returned, in 0.1 s. */
void os_expect_growth(struct os *os, size_t size);
/* The `bytes`, from malloc(), are written soon: fetches their pages now, not with a page fault for
 * each. On some virtual machines that takes 22 ms for 64 MiB instead of 260. Has no other
 * effect. */
void os_prefault(struct os *os, void *bytes, size_t size);
/* Returns to the system what malloc() has free, 1 MiB at a time, which takes some 0.1 ms. Call it once
 * a turn until it returns false: then all is returned, but for free blocks below that size.
 *
 * free() returns nothing but large blocks. Otherwise the one call that frees the last block after a
 * large free range would return all of it: 320 MB in 17 ms. */
bool os_return_memory(struct os *os);

/* -- Stacks ------------------------------------------------------------------------------------ */

/* A function with a stack of its own, in this thread: it can pause at any depth, and go on later.
 * os_stack_run() begins or continues it, until it calls os_stack_pause() or returns; true: it has
 * returned. A process has one at a time. */
#define OS_STACK_BYTES (8u << 20)
struct os_stack; /* opaque */
/* NULL: out of memory. */
struct os_stack *os_stack_new(struct os *os, void (*function)(void *context), void *context);
bool os_stack_run(struct os *os, struct os_stack *stack);
void os_stack_pause(struct os *os, struct os_stack *stack);
void os_stack_free(struct os *os, struct os_stack *stack);

/* -- Waiting ----------------------------------------------------------------------------------- */

#define OS_READABLE 1u /* data, a connection, or an expired timer; or the end of the stream */
#define OS_WRITABLE 2u
#define OS_HANGUP 4u /* the peer has closed at least its sending half, or there is an error */

struct os_event {
    uint32_t events;
    void *data; /* as given to os_epoll_add */
};

/* Edge-triggered: each change is reported once. All three events are always watched. */
int os_epoll_create(struct os *os);
int os_epoll_add(struct os *os, int epoll_fd, int fd, void *data);
int os_epoll_remove(struct os *os, int epoll_fd, int fd);
/* Waits until a descriptor is ready if `block` is set; otherwise only checks. */
int os_epoll_wait(struct os *os, int epoll_fd, struct os_event *events, int event_max, bool block);

/* A timer descriptor: readable once os_now_ns() reaches `at_ns` (0: never). */
int os_timer_create(struct os *os);
int os_timer_set(struct os *os, int fd, uint64_t at_ns);
void os_timer_clear(struct os *os, int fd); /* after an expiry */

#define OS_SIGHUP 1
#define OS_CUT_OFF 1000 /* no signal has this number */

/* A descriptor that becomes readable when the process is asked to stop (SIGTERM, SIGINT), to read
 * its configuration again (OS_SIGHUP), or by `server-spawner --trouble` to be cut off from the other
 * nodes for `*ms` milliseconds (OS_CUT_OFF). os_signal_take() returns which, or 0 for none. SIGPIPE
 * is ignored from then on. */
int os_signal_create(struct os *os);
int os_signal_take(struct os *os, int fd, uint32_t *ms);

/* -- Network: non-blocking TCP ----------------------------------------------------------------- */

/* "127.0.0.1:8000", "[::1]:8000"; for messages. */
void os_address_format(const struct os_address *address, char *text, size_t size);
/* Parses a numeric address. -ENOENT: `host` is a name. */
int os_address_parse(struct os *os, const char *host, uint16_t port, struct os_address *address);
/* Whether only this machine can reach the address. */
bool os_address_is_loopback(const struct os_address *address);

/* Binds a socket to `address` without listening: connections are refused. No other process can bind
 * the address from now on. Old connections of the port do not prevent this. */
int os_bind(struct os *os, const struct os_address *address);
/* Starts to accept connections. 0 or -errno. */
int os_listen(struct os *os, int fd, int backlog);
/* The next connection, or -EAGAIN; -EMFILE or -ENFILE if no descriptor is left. Nagle's algorithm
 * is off. */
int os_accept(struct os *os, int fd, struct os_address *from);
/* Starts to connect. The descriptor becomes writable, or hung up, when the attempt is over. */
int os_connect(struct os *os, const struct os_address *address);
int os_connect_result(struct os *os, int fd); /* 0, or the error */
/* 0: the end of the stream. -EAGAIN: nothing now. A read of fewer than `size` bytes has emptied the
 * socket, and a write of less than all parts has filled it: an event follows when that changes. */
ptrdiff_t os_recv(struct os *os, int fd, void *bytes, size_t size);
ptrdiff_t os_sendv(struct os *os, int fd, const struct iovec *parts, int part_count);
/* Ends the sending half: the other end reads what was sent, and then the end of the stream. */
void os_shutdown(struct os *os, int fd);
/* The bytes sent, the end of the stream included, that the other end's system has not
 * acknowledged. */
size_t os_unacknowledged(struct os *os, int fd);
/* The round trip of a connection in ms, at least 1. `is_waiting`: the system has sent bytes again in
 * vain, and will do so less and less often. */
uint32_t os_trip_ms(struct os *os, int fd, bool *is_waiting);
/* Lets os_close() end the connection at once, at both ends. What has not arrived is lost. */
void os_reset_on_close(struct os *os, int fd);
int os_peer_address(struct os *os, int fd, struct os_address *address);
int os_own_address(struct os *os, int fd, struct os_address *address); /* our end */
int os_close(struct os *os, int fd); /* sockets, files, and all other descriptors */
int os_descriptor_limit(struct os *os);

/* -- Host names -------------------------------------------------------------------------------- */

#define OS_ADDRESSES_MAX 8 /* of one name; further ones are ignored */

/* All addresses of `host`, a name or a numeric address: returns their number, at least 1. Blocks in
 * the system's resolver, for many seconds if no name server answers, so use it only at a start.
 * -ENOENT: no such host; -EAGAIN: no name server answers. */
int os_resolve(struct os *os, const char *host, uint16_t port,
               struct os_address addresses[static OS_ADDRESSES_MAX]);

/* A helper process does look-ups without blocking the caller, each on its own thread. */
#define OS_LOOKUPS_MAX 64 /* at the same time */

struct os_lookup {
    uint64_t ticket; /* as given to os_lookup_start */
    /* The number of addresses, at least 1; or -errno. -ENOENT: no such host; -EAGAIN: no name
     * server answers; -ENOBUFS: the helper lacked resources. */
    int count;
    struct os_address addresses[OS_ADDRESSES_MAX];
};

/* Starts the helper, which ends with this process or when the descriptor is closed. The descriptor
 * is readable when there are answers, and when the helper has ended. */
int os_lookup_open(struct os *os);
/* 0 or -errno; -EAGAIN: too many look-ups are under way. */
int os_lookup_start(struct os *os, int fd, const char *host, uint16_t port, uint64_t ticket);
/* Takes an answer. 1: `lookup` is set; 0: none yet; -errno: the helper has ended, and all look-ups
 * are lost. */
int os_lookup_done(struct os *os, int fd, struct os_lookup *lookup);

/* -- Files ----------------------------------------------------------------------------------------
 * Reads and buffered writes may block for as long as the system's page cache makes them. */

#define OS_READ 1u
#define OS_WRITE 2u
#define OS_CREATE 4u    /* if it does not exist */
#define OS_EXCLUSIVE 8u /* with OS_CREATE: -EEXIST if it exists */
/* Overwriting must take no new space, if the file system has the choice (btrfs). An empty file is
 * marked for this. A file with data and without the mark gives -EOPNOTSUPP, unless OS_CREATE is
 * set. */
#define OS_IN_PLACE 16u

int os_open(struct os *os, const char *path, unsigned flags);
/* A pipe has no offsets: returns the next bytes. */
ptrdiff_t os_pread(struct os *os, int fd, void *bytes, size_t size, uint64_t offset);
ptrdiff_t os_pwritev(struct os *os, int fd, const struct iovec *parts, int part_count,
                     uint64_t offset);
int64_t os_file_size(struct os *os, int fd); /* -ESPIPE: a pipe, terminal or similar */
/* Whether the modes of the open file and of its folders let every user of this machine read it. */
bool os_is_public(struct os *os, int fd);
int os_truncate(struct os *os, int fd, uint64_t size);
/* Makes `size` bytes at `offset` zero and allocates their space, at once, however many there are.
 * -EOPNOTSUPP: the file system cannot do that. After another error, some may have been changed. */
int os_make_zeros(struct os *os, int fd, uint64_t offset, uint64_t size);
int os_fdatasync(struct os *os, int fd); /* blocks until the data is on disk */
/* These bytes have been flushed: the page cache may drop them. Has no other effect. */
void os_forget(struct os *os, int fd, uint64_t offset, uint64_t size);
int os_rename(struct os *os, const char *from, const char *to);
/* Gives the file `from` a second name on the same file system. -EEXIST if `to` exists. -EPERM: the
 * file system has no hard links. */
int os_link(struct os *os, const char *from, const char *to);
int os_unlink(struct os *os, const char *path);
/* Whether the file system of the directory `path` has room for `size` more bytes from us. True if
 * that is unknown. */
bool os_has_space(struct os *os, const char *path, uint64_t size);
/* The file system of an open file or directory: the space left for users other than root, without
 * regard to quotas, and its size. 0 or -errno. */
struct os_space {
    uint64_t free_bytes, total_bytes;
};
int os_space(struct os *os, int fd, struct os_space *space);
int os_mkdir(struct os *os, const char *path); /* its parent must exist; -EEXIST */
/* Makes the names in the directory durable; blocks. -EMFILE, -ENFILE: no descriptor was left, and
 * nothing was flushed. */
int os_sync_dir(struct os *os, const char *path);
/* Calls `visit` for each name in the directory except . and .., in any order. */
int os_list_dir(struct os *os, const char *path, void (*visit)(void *context, const char *name),
                void *context);
/* Takes an exclusive lock on a file that is open for writing (NFS needs that), until it is closed.
 * -EWOULDBLOCK: another process has locked it. */
int os_lock(struct os *os, int fd);
int os_lock_shared(struct os *os, int fd);
/* Opens the directory at `path` and locks it in the same way. While it is open, every path that
 * begins with `path` leads into this directory, even if another one has its name by now. One
 * directory at a time. */
int os_lock_dir(struct os *os, const char *path);
/* Whether `path` still leads to the open file, so that the next process would find it there. True
 * if that is unknown. */
bool os_is_at(struct os *os, int fd, const char *path);

/* -- Flushes that do not block --------------------------------------------------------------------
 * One queue a node. A flush covers all bytes written to `fd` before it was started. */

#define OS_FLUSHES_MAX 12

struct os_flush {
    uint64_t ticket; /* as given to os_flush_start */
    int result;      /* 0, or -errno: an error is final, never retry */
};

/* Opens the queue; its descriptor is readable when flushes are done. -ENOSYS: not available
 * here. */
int os_flush_open(struct os *os);
/* -EAGAIN: OS_FLUSHES_MAX are under way. */
int os_flush_start(struct os *os, int queue_fd, int fd, uint64_t ticket);
/* Starts a flush of the names that are in a directory now. -ENOSYS: this file system supports only
 * os_sync_dir(). */
int os_flush_start_dir(struct os *os, int queue_fd, const char *path, uint64_t ticket);
/* Takes up to `flush_max` finished flushes and returns their number. */
int os_flush_done(struct os *os, int queue_fd, struct os_flush *flushes, int flush_max);

/* -- Messages ---------------------------------------------------------------------------------- */

/* Writes one line to the log (stderr), completely or not at all. False: it would have blocked. */
bool os_log(struct os *os, const char *line, size_t size);

/* Whether the log's reader understands a priority such as "<4>" at the beginning of a line, like
 * journald. */
bool os_log_has_priorities(struct os *os);

/* Sends lines as in sd_notify(3), such as "READY=1", to the service manager that has started this
 * process. 0 or -errno; -ENOENT: there is none; -EAGAIN: it accepts none now. */
int os_notify(struct os *os, const char *lines);
/* The service manager's watchdog: it ends this process after so long without "WATCHDOG=1". 0: no
 * watchdog. */
uint64_t os_watchdog_ns(struct os *os);

/* Ends the process at once with this exit code. What is not durable is lost, as in a power cut. */
_Noreturn void os_exit(struct os *os, int code);
