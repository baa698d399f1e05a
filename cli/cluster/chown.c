#include "cli/cluster/chown.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

void chown_find(struct owner *owner, const char *folder)
{
    char path[sizeof owner->like];
    struct stat found;

    (void)snprintf(owner->like, sizeof owner->like, "%s", folder);
    do {
        (void)snprintf(owner->made, sizeof owner->made, "%s", owner->like);
        (void)snprintf(path, sizeof path, "%s", owner->like);
        (void)snprintf(owner->like, sizeof owner->like, "%s", dirname(path));
    } while (stat(owner->like, &found) < 0 && errno == ENOENT);
    if (stat(folder, &found) < 0 || found.st_uid == 0)
        return;
    (void)snprintf(owner->like, sizeof owner->like, "%s", folder);
    char *real = realpath(folder, NULL); /* it may be a link to another disk */
    if (real != NULL && strlen(real) < sizeof owner->made)
        (void)snprintf(owner->made, sizeof owner->made, "%s", real);
    free(real);
}

static int give(int parent, const char *name, const struct stat *to);

static int give_all(int folder, const struct stat *to)
{
    DIR *list = fdopendir(folder);
    const struct dirent *item;
    int code = 0;

    if (list == NULL) {
        code = -errno;
        (void)close(folder);
        return code;
    }
    while (code == 0 && (item = readdir(list)) != NULL)
        if (strcmp(item->d_name, ".") != 0 && strcmp(item->d_name, "..") != 0)
            code = give(folder, item->d_name, to);
    if (code == 0 && fchown(folder, to->st_uid, to->st_gid) < 0)
        code = -errno;
    (void)closedir(list);
    return code;
}

/* A file with a second name stays as it is: whoever may write to its folder could have linked it
 * there from anywhere. */
static int give_file(int parent, const char *name, const struct stat *to)
{
    struct stat found;
    int code = 0;
    int file = openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);

    if (file < 0)
        return -errno;
    if (fstat(file, &found) < 0 ||
        (found.st_nlink == 1 && fchownat(file, "", to->st_uid, to->st_gid, AT_EMPTY_PATH) < 0))
        code = -errno;
    (void)close(file);
    return code;
}

/* Changes the owner of `name` and everything in it: folders after their content, and by descriptor,
 * so that the new owner cannot redirect us with a symbolic link. Returns 0 or -errno. */
static int give(int parent, const char *name, const struct stat *to)
{
    int folder = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

    if (folder >= 0)
        return give_all(folder, to);
    if (errno != ENOTDIR && errno != ELOOP)
        return -errno;
    return give_file(parent, name, to);
}

int chown_give(const struct owner *owner)
{
    struct stat to;

    if (geteuid() != 0 || stat(owner->like, &to) < 0 || to.st_uid == 0)
        return 0;
    int folder = open(owner->made, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int code = folder < 0 ? -errno : give_all(folder, &to);
    if (code < 0)
        return cli_say(CLI_NO, "'%s' belongs to root, and cannot be given to the owner of '%s': %s",
                       owner->made, owner->like, strerror(-code));
    return cli_say(0, "'%s' now belongs to the owner of '%s'", owner->made, owner->like);
}
