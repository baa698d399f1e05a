/* The real system's files, and non-blocking flushes.
 *
 * - A flush is Linux AIO's FDSYNC with an eventfd. Submitting it costs about 4 µs, and the kernel
 *   waits for the disk on a thread of its own. The kernel copies the iocb at submission, so nothing
 *   has to outlive os_flush_start().
 * - Files in the locked directory are opened relative to its descriptor. By path, a node whose
 *   directory was renamed would write to, and remove, the files of the directory that replaced
 *   it. */
#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>

#include "server/os/calls.h"

#define FILE_MODE 0640
#define DIR_MODE 0750

_Static_assert(sizeof(void *) == sizeof(uint64_t), "a flush's ticket travels as a pointer");

int os_close(struct os *os, int fd)
{
    if (os != NULL && fd >= 0 && fd == os->flush_fd) {
        (void)io_destroy(os->flush_context); /* waits for the flushes under way */
        os->flush_fd = -1;
        os->flushes_in_flight = 0;
    }
    if (os != NULL && fd >= 0 && fd == os->home_fd)
        os->home_fd = -1;
    /* Never repeated: Linux has closed the descriptor even after EINTR. */
    return code_of(close(fd));
}

/* -- Files ------------------------------------------------------------------------------------- */

/* The rest of a path below the locked directory: "" or "/…". NULL: the path is elsewhere. */
static const char *below_home(const struct os *os, const char *path)
{
    size_t size = os->home_fd < 0 ? 0 : strlen(os->home);
    if (size == 0 || strncmp(path, os->home, size) != 0)
        return NULL;
    return path[size] == '\0' || path[size] == '/' ? path + size : NULL;
}

/* The arguments of openat() and similar calls: a directory, and a path relative to it. */
struct place {
    int from;
    const char *path;
};

static struct place place_of(const struct os *os, const char *path)
{
    const char *rest = below_home(os, path);
    if (rest == NULL)
        return (struct place){ AT_FDCWD, path };
    return (struct place){ os->home_fd, rest[0] == '\0' ? "." : rest + 1 };
}

static int open_dir(const struct os *os, const char *path)
{
    struct place place = place_of(os, path);
    return code_of(RETRY(openat(place.from, place.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)));
}

/* btrfs writes changed data to a new place, unless the file was marked while it was empty. Such a
 * file has no checksums by btrfs, and no compression; our records have their own checksums. */
static int keep_in_place(int fd, unsigned open_flags)
{
    struct statfs system;
    struct stat status;
    int flags = 0;
    if (fstatfs(fd, &system) < 0 || system.f_type != BTRFS_SUPER_MAGIC || fstat(fd, &status) < 0 ||
        ioctl(fd, FS_IOC_GETFLAGS, &flags) < 0 || (flags & FS_NOCOW_FL) != 0)
        return 0;
    if (status.st_size > 0)
        return open_flags & OS_CREATE ? 0 : -EOPNOTSUPP;
    flags = (flags & ~FS_COMPR_FL) | FS_NOCOW_FL;
    (void)ioctl(fd, FS_IOC_SETFLAGS, &flags); /* otherwise overwriting needs free space */
    return 0;
}

int os_open(struct os *os, const char *path, unsigned flags)
{
    struct place place = place_of(os, path);
    int mode = O_RDONLY;
    if (flags & OS_WRITE)
        mode = flags & OS_READ ? O_RDWR : O_WRONLY;
    if (flags & OS_CREATE)
        mode |= O_CREAT;
    if (flags & OS_EXCLUSIVE)
        mode |= O_EXCL;
    int fd = RETRY(openat(place.from, place.path, mode | O_CLOEXEC, FILE_MODE));
    /* A socket cannot be opened by name, and standard input is one if ssh has started us. */
    if (fd < 0 && errno == ENXIO && strcmp(path, "/dev/stdin") == 0)
        fd = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    int code = flags & OS_IN_PLACE ? keep_in_place(fd, flags) : 0;
    return code < 0 ? close_with(fd, code) : fd;
}

ptrdiff_t os_pread(struct os *os, int fd, void *bytes, size_t size, uint64_t offset)
{
    (void)os;
    ssize_t count = RETRY(pread(fd, bytes, size, (off_t)offset));
    if (count < 0 && errno == ESPIPE)
        count = RETRY(read(fd, bytes, size));
    return count < 0 ? -errno : count;
}

ptrdiff_t os_pwritev(struct os *os, int fd, const struct iovec *parts, int part_count,
                     uint64_t offset)
{
    (void)os;
    int count_max = part_count < IOV_MAX ? part_count : IOV_MAX;
    ssize_t count = RETRY(pwritev(fd, parts, count_max, (off_t)offset));
    return count < 0 ? -errno : count;
}

int64_t os_file_size(struct os *os, int fd)
{
    (void)os;
    struct stat status;
    if (fstat(fd, &status) < 0)
        return -errno;
    bool is_stream =
        S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode) || S_ISCHR(status.st_mode);
    return is_stream ? -ESPIPE : (int64_t)status.st_size;
}

/* Whether all users may pass the folders that lead to the file; true if these are not known. */
static bool is_within_reach(const char *path)
{
    char *real = realpath(path, NULL), *slash;
    struct stat folder;
    bool is_open = true;

    while (is_open && real != NULL && (slash = strrchr(real, '/')) != NULL && slash != real) {
        *slash = '\0';
        is_open = stat(real, &folder) < 0 || (folder.st_mode & S_IXOTH) != 0;
    }
    free(real);
    return is_open;
}

bool os_is_public(struct os *os, int fd)
{
    (void)os;
    struct stat status;
    char path[32];

    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    return fstat(fd, &status) == 0 && (status.st_mode & S_IROTH) != 0 && is_within_reach(path);
}

bool os_linux_is_public(const char *path)
{
    struct stat status;

    return stat(path, &status) == 0 && (status.st_mode & S_IROTH) != 0 && is_within_reach(path);
}

int os_truncate(struct os *os, int fd, uint64_t size)
{
    (void)os;
    return code_of(RETRY(ftruncate(fd, (off_t)size)));
}

int os_make_zeros(struct os *os, int fd, uint64_t offset, uint64_t size)
{
    (void)os;
    int code = code_of(RETRY(fallocate(fd, FALLOC_FL_ZERO_RANGE, (off_t)offset, (off_t)size)));
    return code == -ENOSYS ? -EOPNOTSUPP : code;
}

int os_fdatasync(struct os *os, int fd)
{
    (void)os;
    /* Not repeated after an error, not even EINTR: a second call may report success for pages that
     * the first one has lost. */
    return code_of(fdatasync(fd));
}

void os_forget(struct os *os, int fd, uint64_t offset, uint64_t size)
{
    (void)os;
    (void)posix_fadvise(fd, (off_t)offset, (off_t)size, POSIX_FADV_DONTNEED);
}

int os_rename(struct os *os, const char *from, const char *to)
{
    struct place old = place_of(os, from), new = place_of(os, to);
    return code_of(renameat(old.from, old.path, new.from, new.path));
}

int os_link(struct os *os, const char *from, const char *to)
{
    struct place old = place_of(os, from), new = place_of(os, to);
    return code_of(linkat(old.from, old.path, new.from, new.path, 0));
}

int os_unlink(struct os *os, const char *path)
{
    struct place place = place_of(os, path);
    return code_of(unlinkat(place.from, place.path, 0));
}

/* Tests this by allocating the space in a nameless file. statvfs() ignores quotas, and on btrfs
 * also files removed within the last half minute. */
bool os_has_space(struct os *os, const char *path, uint64_t size)
{
    struct place place = place_of(os, path);
    int fd = RETRY(openat(place.from, place.path, O_WRONLY | O_TMPFILE | O_CLOEXEC, FILE_MODE));
    if (fd < 0)
        return errno != ENOSPC && errno != EDQUOT;
    int code = code_of(RETRY(fallocate(fd, 0, 0, (off_t)size)));
    close(fd);
    return code != -ENOSPC && code != -EDQUOT;
}

int os_space(struct os *os, int fd, struct os_space *space)
{
    (void)os;
    struct statvfs system;
    if (RETRY(fstatvfs(fd, &system)) < 0)
        return -errno;
    *space = (struct os_space){ .free_bytes = (uint64_t)system.f_bavail * system.f_frsize,
                                .total_bytes = (uint64_t)system.f_blocks * system.f_frsize };
    return 0;
}

int os_mkdir(struct os *os, const char *path)
{
    struct place place = place_of(os, path);
    return code_of(mkdirat(place.from, place.path, DIR_MODE));
}

int os_sync_dir(struct os *os, const char *path)
{
    int fd = open_dir(os, path);
    return fd < 0 ? fd : close_with(fd, code_of(fsync(fd)));
}

int os_list_dir(struct os *os, const char *path, void (*visit)(void *context, const char *name),
                void *context)
{
    int fd = open_dir(os, path);
    if (fd < 0)
        return fd;
    DIR *dir = fdopendir(fd);
    if (dir == NULL)
        return close_with(fd, -errno);
    const struct dirent *entry;
    while (errno = 0, (entry = readdir(dir)) != NULL) {
        bool is_dots = strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0;
        if (!is_dots)
            visit(context, entry->d_name);
    }
    int code = -errno;
    closedir(dir);
    return code;
}

int os_lock(struct os *os, int fd)
{
    (void)os;
    return code_of(RETRY(flock(fd, LOCK_EX | LOCK_NB)));
}

int os_lock_shared(struct os *os, int fd)
{
    (void)os;
    return code_of(RETRY(flock(fd, LOCK_SH | LOCK_NB)));
}

/* Reads only the file's identity. If stat() also asks for its times, the kernel records the next
 * write with a finer clock, and so writes the inode at each flush (fs/inode.c:
 * fill_mg_cmtime()). */
static int identify(int dir_fd, const char *path, struct statx *file)
{
    int flags = path[0] == '\0' ? AT_EMPTY_PATH : 0;
    return RETRY(statx(dir_fd, path, flags, STATX_INO, file));
}

/* Whether the path leads to the open file. Only a missing path or another file gives false. An
 * error such as EACCES, or a file server that does not answer, proves nothing. */
static bool leads_to(const char *path, int fd)
{
    struct statx named, opened;
    if (identify(AT_FDCWD, path, &named) < 0)
        return errno != ENOENT && errno != ENOTDIR && errno != ELOOP;
    return identify(fd, "", &opened) < 0 ||
           (named.stx_ino == opened.stx_ino && named.stx_dev_major == opened.stx_dev_major &&
            named.stx_dev_minor == opened.stx_dev_minor);
}

/* Stores the directory's absolute path. A relative one would still work after the working directory
 * was renamed, but the next process would look elsewhere. */
static void name_home(struct os *os, const char *path)
{
    char folder[PATH_MAX];
    int size = -1;
    if (path[0] != '/' && getcwd(folder, sizeof folder) != NULL)
        size = snprintf(os->home_name, sizeof os->home_name, "%s/%s", folder, path);
    if (size < 0 || size >= (int)sizeof os->home_name || !leads_to(os->home_name, os->home_fd))
        (void)snprintf(os->home_name, sizeof os->home_name, "%s", path);
}

int os_lock_dir(struct os *os, const char *path)
{
    assert(os->home_fd < 0); /* one directory a node, and here one node a process */
    if (strlen(path) >= sizeof os->home)
        return -ENAMETOOLONG;
    int fd = open_dir(os, path);
    int code = fd < 0 ? fd : os_lock(os, fd);
    if (code < 0)
        return fd < 0 ? fd : close_with(fd, code);
    os->home_fd = fd;
    (void)snprintf(os->home, sizeof os->home, "%s", path);
    name_home(os, path);
    return fd;
}

bool os_is_at(struct os *os, int fd, const char *path)
{
    char name[PATH_MAX];
    const char *rest = below_home(os, path);
    if (rest != NULL && snprintf(name, sizeof name, "%s%s", os->home_name, rest) < (int)sizeof name)
        path = name;
    return leads_to(path, fd);
}

/* -- Flushes that do not block ----------------------------------------------------------------- */

int os_flush_open(struct os *os)
{
    assert(os->flush_fd < 0); /* one queue a node, and here one node a process */
    int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (fd < 0)
        return -errno;
    os->flush_context = NULL;
    if (io_setup(OS_FLUSHES_MAX, &os->flush_context) < 0)
        return close_with(fd, -ENOSYS);
    os->flush_fd = fd;
    os->flushes_in_flight = 0;
    return fd;
}

static int submit_flush(struct os *os, struct iocb *flush, uint64_t ticket)
{
    io_set_eventfd(flush, os->flush_fd);
    flush->data = (void *)(uintptr_t)ticket;
    struct iocb *list[] = { flush };
    int result = io_submit(os->flush_context, 1, list); /* libaio returns -errno */
    if (result == -EINVAL)
        return -ENOSYS; /* an old kernel, or a file system without support */
    if (result < 0)
        return result;
    os->flushes_in_flight++;
    return 0;
}

int os_flush_start(struct os *os, int queue_fd, int fd, uint64_t ticket)
{
    assert(queue_fd >= 0 && queue_fd == os->flush_fd);
    if (os->flushes_in_flight == OS_FLUSHES_MAX)
        return -EAGAIN;
    struct iocb flush;
    io_prep_fdsync(&flush, fd);
    return submit_flush(os, &flush, ticket);
}

/* Uses FSYNC, since FDSYNC covers only the data of a file. The kernel keeps the directory open
 * until the end. */
int os_flush_start_dir(struct os *os, int queue_fd, const char *path, uint64_t ticket)
{
    assert(queue_fd >= 0 && queue_fd == os->flush_fd);
    if (os->flushes_in_flight == OS_FLUSHES_MAX)
        return -EAGAIN;
    int fd = open_dir(os, path);
    if (fd < 0)
        return fd;
    struct iocb flush;
    io_prep_fsync(&flush, fd);
    return close_with(fd, submit_flush(os, &flush, ticket));
}

/* The eventfd is never read: edge-triggered epoll reports every signal anyway. Reading the count
 * could lose the event of a flush that did not fit into `flushes`. */
int os_flush_done(struct os *os, int queue_fd, struct os_flush *flushes, int flush_max)
{
    assert(queue_fd >= 0 && queue_fd == os->flush_fd);
    struct io_event events[OS_FLUSHES_MAX];
    int max = flush_max < OS_FLUSHES_MAX ? flush_max : OS_FLUSHES_MAX;
    struct timespec at_once = { 0 };
    int count;
    do
        count = io_getevents(os->flush_context, 0, max, events, &at_once);
    while (count == -EINTR);
    assert(count >= 0); /* any other error means that the context is not ours */
    for (int i = 0; i < count; i++)
        flushes[i] = (struct os_flush){ .ticket = (uint64_t)(uintptr_t)events[i].data,
                                        .result = (int)(long)events[i].res };
    assert(count <= os->flushes_in_flight);
    os->flushes_in_flight -= count;
    return count;
}
