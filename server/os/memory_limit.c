/* How much memory this process can have: cgroups(7), and the kernel's cgroup-v2.rst. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/os/os_linux.h"

/* A file that is missing, or says "max", sets no limit. */
static uint64_t read_limit(const char *path)
{
    FILE *file = fopen(path, "re");
    char text[32], *end;

    if (file == NULL)
        return UINT64_MAX;
    const bool has_text = fgets(text, sizeof text, file) != NULL;
    (void)fclose(file);
    if (!has_text)
        return UINT64_MAX;
    const uint64_t limit = strtoull(text, &end, 10);
    return end == text ? UINT64_MAX : limit;
}

/* The lowest limit of a group and those above it. In a container, only the top may be visible. */
static uint64_t lowest_limit(const char *root, const char *mount, char *group, const char *name)
{
    uint64_t lowest = UINT64_MAX;
    char path[2 * PATH_MAX];

    for (char *end = group + strcspn(group, "\n"); end != NULL; end = strrchr(group, '/')) {
        *end = '\0';
        (void)snprintf(path, sizeof path, "%s%s%s/%s", root, mount, group, name);
        const uint64_t limit = read_limit(path);
        lowest = limit < lowest ? limit : lowest;
    }
    return lowest;
}

uint64_t os_linux_memory_limit(const char *root)
{
    static const char version_2[] = "0::", version_1[] = ":memory:";
    uint64_t lowest = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    char line[PATH_MAX];

    (void)snprintf(line, sizeof line, "%s/proc/self/cgroup", root);
    FILE *groups = fopen(line, "re");
    if (groups == NULL)
        return lowest;
    while (fgets(line, sizeof line, groups) != NULL) {
        char *old = strstr(line, version_1);
        uint64_t limit = UINT64_MAX;
        if (strncmp(line, version_2, strlen(version_2)) == 0)
            limit = lowest_limit(root, "/sys/fs/cgroup", line + strlen(version_2), "memory.max");
        else if (old != NULL)
            limit = lowest_limit(root, "/sys/fs/cgroup/memory", old + strlen(version_1),
                                 "memory.limit_in_bytes");
        lowest = limit < lowest ? limit : lowest;
    }
    (void)fclose(groups);
    return lowest;
}
