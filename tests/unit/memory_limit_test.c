/* The limit of a control group is found wherever systemd, Docker and Kubernetes put it. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/os/os_linux.h"

#define FILES_MAX 3
#define TOP "/sys/fs/cgroup"

static const struct {
    const char *name, *groups;
    const char *files[FILES_MAX][2];
    uint64_t limit; /* 0: the machine's memory */
} rows[] = {
    { "a container", "0::/\n", { { TOP "/memory.max", "1000\n" } }, 1000 },
    { "a service", "0::/a/b\n", { { TOP "/a/b/memory.max", "2000\n" } }, 2000 },
    { "a slice above it",
      "0::/a/b\n",
      { { TOP "/a/b/memory.max", "max\n" },
        { TOP "/a/memory.max", "3000\n" },
        { TOP "/memory.max", "4000\n" } },
      3000 },
    { "version 1, in a container that sees only its own group",
      "5:cpu:/x\n4:memory:/docker/x\n0::/\n",
      { { TOP "/memory/memory.limit_in_bytes", "5000\n" } },
      5000 },
    { "no limit", "0::/\n", { { TOP "/memory.max", "max\n" } }, 0 },
    { "none in version 1",
      "4:memory:/\n",
      { { TOP "/memory/memory.limit_in_bytes", "9223372036854771712\n" } },
      0 },
    { "another group's", "0::/a\n", { { TOP "/b/memory.max", "1000\n" } }, 0 },
};

/* Writes a file and the folders above it. `text` NULL: removes them, as far as they are empty. */
static void put(const char *root, const char *name, const char *text)
{
    char path[256];

    (void)snprintf(path, sizeof path, "%s%s", root, name);
    if (text == NULL) {
        while (strlen(path) >= strlen(root) && remove(path) == 0)
            *strrchr(path, '/') = '\0';
        return;
    }
    for (char *at = strchr(path + strlen(root), '/'); at != NULL; at = strchr(at + 1, '/')) {
        *at = '\0';
        (void)mkdir(path, 0700);
        *at = '/';
    }
    FILE *file = fopen(path, "w");
    ck_assert(file != NULL && fputs(text, file) >= 0 && fclose(file) == 0);
}

START_TEST(the_lowest_limit_counts)
{
    const uint64_t machine = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    char root[] = "/tmp/raftkv-groups-XXXXXX";

    ck_assert_ptr_nonnull(mkdtemp(root));
    ck_assert_uint_eq(os_linux_memory_limit(root), machine);
    put(root, "/proc/self/cgroup", rows[_i].groups);
    for (int i = 0; i < FILES_MAX && rows[_i].files[i][0] != NULL; i++)
        put(root, rows[_i].files[i][0], rows[_i].files[i][1]);
    const uint64_t limit = os_linux_memory_limit(root);
    for (int i = 0; i < FILES_MAX && rows[_i].files[i][0] != NULL; i++)
        put(root, rows[_i].files[i][0], NULL);
    put(root, "/proc/self/cgroup", NULL);
    ck_assert_msg(limit == (rows[_i].limit == 0 ? machine : rows[_i].limit), "%s", rows[_i].name);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("memory_limit");
    TCase *tcase = tcase_create("memory_limit");

    tcase_add_loop_test(tcase, the_lowest_limit_counts, 0, (int)(sizeof rows / sizeof rows[0]));
    suite_add_tcase(suite, tcase);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}
