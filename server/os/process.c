/* What every process of ours sets up first: it has its standard descriptors, and no signal ends it
 * without a message. Unimportant signals are ignored. After SIGPIPE or SIGXFSZ, the write returns
 * an error, which the caller handles. */
#include "server/os/os_linux.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/os/lookup.h"
#include "server/os/report.h"

#define STACK_SIZE (64 * 1024)

/* SIGTTOU: a terminal may stop processes that write in the background (stty tostop). Scripts
 * written for other servers send the last two to make them reopen their logs. */
static const int ignored[] = { SIGPIPE, SIGXFSZ, SIGTTOU, SIGUSR1, SIGUSR2 };

#define ENDING(number, why) \
    { \
        number, "raftkv: ended by " #number why "\n" \
    }

static const struct ending {
    int number;
    const char *line;
} endings[] = {
    ENDING(SIGHUP, ""),    ENDING(SIGINT, ""),
    ENDING(SIGTERM, ""),   ENDING(SIGQUIT, ""),
    ENDING(SIGABRT, ""),   ENDING(SIGSEGV, ""),
    ENDING(SIGBUS, ""),    ENDING(SIGFPE, ""),
    ENDING(SIGILL, ""),    ENDING(SIGSYS, ""),
    ENDING(SIGTRAP, ""),   ENDING(SIGXCPU, ": the limit of processor time (ulimit -t) is used up"),
    ENDING(SIGVTALRM, ""), ENDING(SIGPROF, ""),
    ENDING(SIGPOLL, ""),   ENDING(SIGPWR, ""),
    ENDING(SIGSTKFLT, ""),
};

#define COUNT(table) (sizeof(table) / sizeof((table)[0]))

/* If memory has run out, errno still has the value from malloc() when abort() is called. */
static const char no_memory[] =
    "raftkv: out of memory: look at the limits of this process (ulimit -v, ulimit -d) and of its "
    "control group\n";

static void say(const char *line)
{
    struct report report = { .fd = STDERR_FILENO };

    (void)report_line(&report, line, strlen(line), REPORT_PATIENCE_MS);
}

void os_linux_end_by(int number)
{
    if (getpid() == 1) /* pid_namespaces(7) */
        _exit(128 + number);
    (void)signal(number, SIG_DFL);
    (void)raise(number);
}

static void on_ending(int number)
{
    if (number == SIGABRT && errno == ENOMEM)
        say(no_memory);
    for (size_t i = 0; i < COUNT(endings); i++)
        if (endings[i].number == number)
            say(endings[i].line);
    os_linux_end_by(number);
}

static void on_alarm(int number)
{
    (void)number; /* its only purpose is to interrupt a write in report.c */
}

/* Keeps a different action that the starting process (nohup) or a sanitizer has set. */
static bool is_default(int number)
{
    struct sigaction now;

    return sigaction(number, NULL, &now) == 0 && now.sa_handler == SIG_DFL;
}

/* None of these calls can fail, since the signals exist. */
static void begin_signals(void)
{
    const struct sigaction ending = { .sa_handler = on_ending,
                                      .sa_flags = (int)(SA_RESETHAND | SA_ONSTACK) };
    const struct sigaction alarm = { .sa_handler = on_alarm };
    sigset_t alarms;

    for (size_t i = 0; i < COUNT(ignored); i++)
        (void)signal(ignored[i], SIG_IGN);
    for (size_t i = 0; i < COUNT(endings); i++)
        if (is_default(endings[i].number))
            (void)sigaction(endings[i].number, &ending, NULL);
    (void)sigaction(SIGALRM, &alarm, NULL);
    sigemptyset(&alarms);
    sigaddset(&alarms, SIGALRM);
    (void)sigprocmask(SIG_UNBLOCK, &alarms, NULL);
}

/* After a stack overflow, the handler needs another stack. */
static void begin_stack(void)
{
    stack_t stack;

    if (sigaltstack(NULL, &stack) < 0 || !(stack.ss_flags & SS_DISABLE))
        return;
    void *memory =
        mmap(NULL, STACK_SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED)
        return;
    stack = (stack_t){ .ss_sp = memory, .ss_size = STACK_SIZE };
    (void)sigaltstack(&stack, NULL);
}

static int begin_descriptors(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) >= 0)
            continue;
        int opened = open("/dev/null", O_RDWR);
        if (opened < 0)
            return -errno;
        assert(opened == fd); /* open() returns the lowest free number */
    }
    return 0;
}

int os_linux_begin(void)
{
    lookup_begin();
    int code = begin_descriptors();

    begin_stack();
    begin_signals();
    return code;
}

void os_linux_hold_hangup(void)
{
    sigset_t hangup;

    sigemptyset(&hangup);
    sigaddset(&hangup, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &hangup, NULL); /* cannot fail */
}

bool os_linux_is_spawned(void)
{
    const char *spawner = getenv(OS_LINUX_SPAWNER);

    return spawner != NULL && strtol(spawner, NULL, 10) == (long)getppid();
}

const char *os_linux_folder(char *path, size_t size)
{
    return getcwd(path, size);
}

void os_linux_leave_no_core(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_CORE, &limit) < 0)
        return;
    limit.rlim_cur = 0;
    (void)setrlimit(RLIMIT_CORE, &limit); /* cannot fail: every process may lower its own limit */
}

uint64_t os_linux_file_limit(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_FSIZE, &limit) < 0 || limit.rlim_cur == RLIM_INFINITY)
        return UINT64_MAX;
    return limit.rlim_cur;
}
