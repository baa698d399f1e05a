/* Loaded into a node (LD_PRELOAD), it makes its disk a slow one: each flush begins SLOW_FLUSHES_MS late, and none while
 * there is a file SLOW_FLUSHES_WHILE, if that is set. With SLOW_FLUSHES_FROM, it begins when there is that file. */
#define _GNU_SOURCE
#include <assert.h>
#include <errno.h>
#include <libaio.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

struct flush {
    io_context_t context;
    struct iocb wanted;
};

static bool is_slow(void)
{
    const char *begin = getenv("SLOW_FLUSHES_FROM");

    return begin == NULL || access(begin, F_OK) == 0;
}

static void wait_first(void)
{
    const char *file = getenv("SLOW_FLUSHES_WHILE");

    if (!is_slow())
        return;
    (void)usleep(1000 * (unsigned)atoi(getenv("SLOW_FLUSHES_MS")));
    while (file != NULL && access(file, F_OK) == 0)
        (void)usleep(10000);
}

/* Those that block, in the place of the C library's. */
int fsync(int fd)
{
    wait_first();
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    wait_first();
    return (int)syscall(SYS_fdatasync, fd);
}

static void *submit_late(void *argument)
{
    struct flush *flush = argument;
    struct iocb *list[] = { &flush->wanted };

    wait_first();
    long count = syscall(SYS_io_submit, flush->context, 1, list);
    assert(count == 1 || errno == EINVAL); /* the node has ended, and its queue with it */
    (void)close(flush->wanted.aio_fildes);
    free(flush);
    return NULL;
}

/* In the place of libaio's. The node may close its descriptor meanwhile. */
int io_submit(io_context_t context, long count, struct iocb **list)
{
    if (!is_slow()) {
        const long started = syscall(SYS_io_submit, context, count, list);
        return started < 0 ? -errno : (int)started;
    }
    for (long i = 0; i < count; i++) {
        struct flush *flush = malloc(sizeof *flush);
        pthread_t thread;
        assert(flush != NULL);
        *flush = (struct flush){ context, *list[i] };
        flush->wanted.aio_fildes = dup(list[i]->aio_fildes);
        int result = pthread_create(&thread, NULL, submit_late, flush);
        assert(result == 0);
        (void)pthread_detach(thread);
    }
    return (int)count;
}
