/* The real system's clocks, events and signals. Network and files are in sockets.c and files.c.
 *
 * Each function is one system call, or a few that belong together; anything longer belongs above
 * this interface.
 *
 * Two decisions:
 *
 * - epoll is edge-triggered, and a descriptor is watched for all events from the start. So the
 *   steady state makes no epoll_ctl call.
 * - A log line is dropped rather than waited for: a reader of our stderr that stops reading must
 *   not stop the cluster (report.h). */
#include <assert.h>
#include <malloc.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/timerfd.h>
#include <time.h>
#include <unistd.h>

#include "server/os/calls.h"
#include "server/os/stack.h"

#define EVENTS_MAX 512 /* of one epoll_wait; the next one returns the rest */
#define LOG_SLOW_NS 1000000u
#define RETURNED_BYTES (1024 * 1024)

_Static_assert(OS_SIGHUP == SIGHUP, "os.h needs no <signal.h>");

struct os *os_linux_new(void)
{
    if (os_linux_begin() < 0)
        return NULL;
    struct os *os = calloc(1, sizeof(*os));
    if (os == NULL)
        return NULL;
    os->flush_fd = os->home_fd = os->notify_fd = -1;
    os->log.fd = STDERR_FILENO;
    os->clock = CLOCK_MONOTONIC;

#ifdef M_MMAP_THRESHOLD
    /* A fixed threshold: otherwise each large block that is freed raises it, and the process keeps
     * the memory of a burst of large replies. */
    (void)mallopt(M_MMAP_THRESHOLD, 256 * 1024);
    (void)mallopt(M_TRIM_THRESHOLD, -1); /* never: os_return_memory() */
#endif

    /* Raise the soft limit, which only protects programs that use select(). */
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
        limit.rlim_cur = limit.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &limit); /* os_descriptor_limit() returns the result */
    }
    return os;
}

static void free_returned(struct os *os)
{
    for (void **next; os->returning != NULL; os->returning = next) {
        next = *os->returning;
        free(os->returning);
    }
}

void os_linux_free(struct os *os)
{
    if (os != NULL && os->flush_fd >= 0)
        (void)os_close(os, os->flush_fd);
    if (os != NULL && os->notify_fd >= 0)
        (void)os_close(os, os->notify_fd);
    if (os != NULL)
        free_returned(os);
    free(os);
}

/* -- Time and random numbers ------------------------------------------------------------------- */

/* The only difference between the two clocks: clock_gettime(2). */
void os_count_suspension(struct os *os)
{
    os->clock = CLOCK_BOOTTIME;
}

static uint64_t read_clock(clockid_t clock)
{
    struct timespec now;
    int result = clock_gettime(clock, &now);
    assert(result == 0);
    (void)result;
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

uint64_t os_now_ns(struct os *os)
{
    return read_clock(os->clock);
}

uint32_t os_process_id(struct os *os)
{
    (void)os;
    return (uint32_t)getpid();
}

uint64_t os_wall_us(struct os *os)
{
    (void)os;
    struct timespec now;
    int result = clock_gettime(CLOCK_REALTIME, &now);
    assert(result == 0);
    (void)result;
    return (uint64_t)now.tv_sec * 1000000u + (uint64_t)now.tv_nsec / 1000u;
}

void os_random(struct os *os, void *bytes, size_t size)
{
    (void)os;
    uint8_t *at = bytes;
    while (size > 0) {
        ssize_t count = RETRY(getrandom(at, size, 0));
        assert(count > 0); /* available since Linux 3.17; no other error is possible */
        at += count;
        size -= (size_t)count;
    }
}

/* -- Memory ------------------------------------------------------------------------------------ */

#define LARGE_USE_BYTES (4u << 20)
#define PAGE_BYTES 4096
#define MAPPED_BLOCKS_MAX 65536 /* the default of malloc() */

void os_expect_use(struct os *os, void *bytes, size_t size)
{
    (void)os;
#ifdef MADV_HUGEPAGE
    /* All its pages: a part would split the mapping, and realloc() would have to copy it. */
    const uintptr_t from = (uintptr_t)bytes & ~(uintptr_t)(PAGE_BYTES - 1);
    if (size >= LARGE_USE_BYTES) /* an error means that there are no huge pages */
        (void)madvise((void *)from, (uintptr_t)bytes - from + malloc_usable_size(bytes),
                      MADV_HUGEPAGE);
#else
    (void)bytes, (void)size;
#endif
}

/* The most that is fetched at once, since a GiB takes 2 s on a host that provides memory page by
 * page. The rest is fetched when it is used. */
#define AT_ONCE_BYTES (UINT64_C(16) << 30)

/* Makes malloc() use the end of its heap for this: a large block there is allocated and freed, but
 * not returned to the system. */
void os_expect_growth(struct os *os, size_t size)
{
    os->has_room = false;
#ifdef M_MMAP_MAX
    if (size == 0) {
        (void)malloc_trim(0);
        return;
    }
    (void)mallopt(M_MMAP_MAX, 0);
    void *room = malloc(size);
    (void)mallopt(M_MMAP_MAX, MAPPED_BLOCKS_MAX);
    if (room != NULL) {
        os_expect_use(os, room, size);
        os_prefault(os, room, size < AT_ONCE_BYTES ? size : (size_t)AT_ONCE_BYTES);
        os->has_room = size <= AT_ONCE_BYTES;
    }
    free(room);
#else
    (void)size;
#endif
}

void os_prefault(struct os *os, void *bytes, size_t size)
{
    if (os->has_room)
        return; /* these bytes are part of the prepared memory */
#ifdef MADV_POPULATE_WRITE
    uintptr_t from = (uintptr_t)bytes & ~(uintptr_t)(PAGE_BYTES - 1);
    size += (uintptr_t)bytes - from;
    (void)madvise((void *)from, size, MADV_POPULATE_WRITE); /* since Linux 5.14 */
#else
    (void)bytes, (void)size;
#endif
}

/* malloc() takes a large block from the free part of its heap, and only if there is none, from the
 * system. So the blocks that it returns until then are free memory. They are kept until the end, or
 * malloc() would return the same one again. `os` is among the first that the heap had. */
bool os_return_memory(struct os *os)
{
    const uintptr_t page = PAGE_BYTES, heap_end = (uintptr_t)sbrk(0);
    void **block = malloc(RETURNED_BYTES);
    const uintptr_t start = (uintptr_t)block, end = start + RETURNED_BYTES;

    if (start <= (uintptr_t)os || end > heap_end) {
        free(block);
        free_returned(os);
        return false;
    }
    const uintptr_t from = (start + sizeof(*block) + page - 1) & ~(page - 1);
    (void)madvise((void *)from, (end & ~(page - 1)) - from, MADV_DONTNEED);
    *block = os->returning;
    os->returning = block;
    return true;
}

/* -- Stacks ------------------------------------------------------------------------------------ */

struct os_stack *os_stack_new(struct os *os, void (*function)(void *context), void *context)
{
    (void)os;
    return stack_new(function, context);
}

bool os_stack_run(struct os *os, struct os_stack *stack)
{
    (void)os;
    return stack_run(stack);
}

void os_stack_pause(struct os *os, struct os_stack *stack)
{
    (void)os;
    stack_pause(stack);
}

void os_stack_free(struct os *os, struct os_stack *stack)
{
    (void)os;
    stack_free(stack);
}

/* -- Waiting ----------------------------------------------------------------------------------- */

int os_epoll_create(struct os *os)
{
    (void)os;
    return code_of(epoll_create1(EPOLL_CLOEXEC));
}

int os_epoll_add(struct os *os, int epoll_fd, int fd, void *data)
{
    (void)os;
    struct epoll_event event = {
        .events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
        .data = { .ptr = data },
    };
    return code_of(epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event));
}

int os_epoll_remove(struct os *os, int epoll_fd, int fd)
{
    (void)os;
    return code_of(epoll_ctl(epoll_fd, EPOLL_CTL_DEL, fd, NULL));
}

static uint32_t events_of(uint32_t epoll_events)
{
    uint32_t events = 0;
    if (epoll_events & EPOLLIN)
        events |= OS_READABLE;
    if (epoll_events & EPOLLOUT)
        events |= OS_WRITABLE;
    if (epoll_events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR))
        events |= OS_HANGUP;
    return events;
}

int os_epoll_wait(struct os *os, int epoll_fd, struct os_event *events, int event_max, bool block)
{
    (void)os;
    struct epoll_event ready[EVENTS_MAX];
    int max = event_max < EVENTS_MAX ? event_max : EVENTS_MAX;
    int count = RETRY(epoll_wait(epoll_fd, ready, max, block ? -1 : 0));
    if (count < 0)
        return -errno;
    for (int i = 0; i < count; i++)
        events[i] = (struct os_event){ events_of(ready[i].events), ready[i].data.ptr };
    return count;
}

int os_timer_create(struct os *os)
{
    return code_of(timerfd_create(os->clock, TFD_NONBLOCK | TFD_CLOEXEC));
}

int os_timer_set(struct os *os, int fd, uint64_t at_ns)
{
    (void)os;
    struct itimerspec setting = {
        .it_value = { .tv_sec = (time_t)(at_ns / 1000000000u),
                      .tv_nsec = (long)(at_ns % 1000000000u) },
    };
    return code_of(timerfd_settime(fd, TFD_TIMER_ABSTIME, &setting, NULL));
}

void os_timer_clear(struct os *os, int fd)
{
    (void)os;
    uint64_t expiries;
    ssize_t size = RETRY(read(fd, &expiries, sizeof(expiries)));
    (void)size; /* EAGAIN: the timer was set again meanwhile, which clears it too */
}

int os_signal_create(struct os *os)
{
    (void)os;
    signal(SIGPIPE, SIG_IGN);
    sigset_t taken;
    sigemptyset(&taken);
    sigaddset(&taken, SIGTERM);
    sigaddset(&taken, SIGINT);
    sigaddset(&taken, SIGHUP);
    if (os_linux_is_spawned()) {
        sigaddset(&taken, SIGUSR1);
        /* A spawner that dies while it has stopped us would never let us go on. */
        (void)prctl(PR_SET_PDEATHSIG, SIGCONT); /* cannot fail */
    }
    if (sigprocmask(SIG_BLOCK, &taken, NULL) < 0)
        return -errno;
    return code_of(signalfd(-1, &taken, SFD_NONBLOCK | SFD_CLOEXEC));
}

/* No `kill -USR1` cuts a node off: only the spawner that runs it can, and by sigqueue(), with the
 * time. */
static bool is_from_spawner(const struct signalfd_siginfo *taken)
{
    return taken->ssi_code == SI_QUEUE && taken->ssi_pid == (uint32_t)getppid() &&
           taken->ssi_int > 0;
}

int os_signal_take(struct os *os, int fd, uint32_t *ms)
{
    (void)os;
    struct signalfd_siginfo taken;
    while (RETRY(read(fd, &taken, sizeof(taken))) == (ssize_t)sizeof(taken)) {
        if (taken.ssi_signo != SIGUSR1)
            return (int)taken.ssi_signo;
        if (is_from_spawner(&taken)) {
            *ms = (uint32_t)taken.ssi_int;
            return OS_CUT_OFF;
        }
    }
    return 0;
}

int os_descriptor_limit(struct os *os)
{
    (void)os;
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) < 0)
        return -errno;
    return limit.rlim_cur > INT_MAX ? INT_MAX : (int)limit.rlim_cur;
}

/* -- Messages ---------------------------------------------------------------------------------- */

bool os_log(struct os *os, const char *line, size_t size)
{
    uint64_t now_ns = os_now_ns(os);
    if (now_ns < os->log_again_ns)
        return false;
    bool is_out = report_line(&os->log, line, size < PIPE_BUF ? size : PIPE_BUF, 0);
    uint64_t took_ns = os_now_ns(os) - now_ns;
    /* A slow terminal may take up a twentieth of our time, no more. */
    if (!is_out && took_ns >= LOG_SLOW_NS)
        os->log_again_ns = now_ns + 20 * took_ns;
    return is_out;
}

bool os_log_has_priorities(struct os *os)
{
    return report_is_journal(os->log.fd);
}

_Noreturn void os_exit(struct os *os, int code)
{
    (void)os;
    _exit(code);
}
