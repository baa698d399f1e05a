/* Loaded into a node (LD_PRELOAD), it makes the clocks stand still within a turn of the loop. A
 * node ends a batch when its time is up, so under callgrind each script would get an entry of its
 * own. */
#define _GNU_SOURCE
#include <signal.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define CLOCKS_MAX 16

static struct timespec times[CLOCKS_MAX];
static uint32_t clocks_read; /* in this turn: a bit for each */

int clock_gettime(clockid_t clock, struct timespec *time)
{
    if (clock < 0 || clock >= CLOCKS_MAX)
        return (int)syscall(SYS_clock_gettime, clock, time);
    if ((clocks_read >> clock & 1) == 0 && syscall(SYS_clock_gettime, clock, &times[clock]) < 0)
        return -1;
    clocks_read |= 1u << clock;
    *time = times[clock];
    return 0;
}

int epoll_wait(int fd, struct epoll_event *events, int event_max, int timeout_ms)
{
    clocks_read = 0;
    return epoll_pwait(fd, events, event_max, timeout_ms, NULL);
}
