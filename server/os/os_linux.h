/* The real system: Linux. One for each process, since signals and limits belong to a process.
 *
 * Beyond os.h, os_linux_new() raises the soft limit of descriptors to the hard one. */
#pragma once

#include "server/os/os.h"

/* Every program of ours calls this first; os_linux_new() calls it too (process.c).
 *
 * It opens /dev/null on each standard descriptor that is closed. Otherwise the next file would get
 * its number, and messages for stderr would go into the log's first segment. It also reports each
 * signal that ends the process. Returns 0, or -errno: then the process must end without opening a
 * file. */
int os_linux_begin(void);

/* For the handler of a signal that is to end the process: gives it its default action, which takes
 * place when the handler returns. The first process of a container, to which the kernel delivers no
 * such signal, exits with 128 + `number` at once. */
void os_linux_end_by(int number);

struct os *os_linux_new(void);
void os_linux_free(struct os *os); /* accepts NULL */

/* Blocks SIGHUP, which would end the process, until os_signal_create(). */
void os_linux_hold_hangup(void);

/* An environment variable that server-spawner sets for its nodes: the spawner's process id. */
#define OS_LINUX_SPAWNER "RAFTKV_SPAWNER"
/* Whether that process is our parent. (A process that a node has started inherits the variable
 * too.) */
bool os_linux_is_spawned(void);

/* Writes the working directory to `path` and returns it. NULL: it has no name, or a longer one. */
const char *os_linux_folder(char *path, size_t size);

/* Whether every user of this machine may read the file. False if it does not exist. */
bool os_linux_is_public(const char *path);

/* From now on, a crash leaves no core file, which would hold all keys, values and passwords. To get
 * one nevertheless: prlimit --core=unlimited --pid PID. */
void os_linux_leave_no_core(void);

/* The largest file that this process may write (ulimit -f); UINT64_MAX: no limit. */
uint64_t os_linux_file_limit(void);

/* The most memory that this process can have, in bytes: that of the machine, or the limit of its
 * control group if that is lower. `root` is put before /proc and /sys: "" for this machine's. */
uint64_t os_linux_memory_limit(const char *root);
