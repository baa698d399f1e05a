#include "cli/secure/folder.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/terminal/line_reader.h"

#define DEFAULT_NAME "secure"
#define PART_PATH_MAX (FOLDER_PATH_MAX + 8)

int folder_find(struct cli *cli, char folder[static CONFIG_PATH_MAX])
{
    const char *wanted = cli_value(cli, OPTION_TO);
    int code = cli_read_config(cli);

    if (code != 0)
        return code;
    const char *file = cli->config.file, *slash = strrchr(file, '/');
    if (wanted == NULL && cli->config.is_stream)
        return cli_say(CLI_MISUSED, "%s has no folder: see --to", file);
    int size = wanted != NULL ? snprintf(folder, CONFIG_PATH_MAX, "%s", wanted)
                              : snprintf(folder, CONFIG_PATH_MAX, "%.*s" DEFAULT_NAME,
                                         slash == NULL ? 0 : (int)(slash - file) + 1, file);
    if (size >= CONFIG_PATH_MAX)
        return cli_say(CLI_MISUSED, "the name of the folder is too long");
    return 0;
}

const char *folder_path(const char *folder, const char *name, char path[static FOLDER_PATH_MAX])
{
    (void)snprintf(path, FOLDER_PATH_MAX, "%s/%s", folder, name);
    return path;
}

int folder_read(const char *folder, const char *name, char *text, size_t size)
{
    struct line_reader reader = { 0 };
    char path[FOLDER_PATH_MAX];
    FILE *file = fopen(folder_path(folder, name, path), "re");
    const char *reason = file == NULL ? strerror(errno) : NULL;
    size_t used = 0;
    int code = 0;

    text[0] = '\0';
    while (reason == NULL && (code = line_reader_next(&reader, file)) > 0) {
        if (used + reader.size + 2 > size)
            reason = "it is too long";
        else
            used += (size_t)snprintf(text + used, size - used, "%s\n", reader.line);
    }
    if (code < 0)
        reason = line_reader_reason(code);
    line_reader_release(&reader);
    if (file != NULL)
        (void)fclose(file); /* only read */
    return reason == NULL ? 0 : cli_say(CLI_MISUSED, "cannot read '%s': %s", path, reason);
}

/* -- Writing ----------------------------------------------------------------------------------- */

/* Lets whoever owns `like` own the file. */
static int give(int file, const char *like)
{
    struct stat owner;

    if (geteuid() != 0 || stat(like, &owner) < 0)
        return 0;
    return fchown(file, owner.st_uid, owner.st_gid) < 0 ? -errno : 0;
}

static int write_text(int file, const char *text)
{
    size_t size = strlen(text);

    while (size > 0) {
        ssize_t count = write(file, text, size);
        if (count < 0 && errno != EINTR)
            return -errno;
        text += count > 0 ? count : 0;
        size -= count > 0 ? (size_t)count : 0;
    }
    return fsync(file) < 0 ? -errno : 0;
}

/* Nodes show them to whoever connects. */
static bool is_certificate(const char *name)
{
    return strcmp(name, FOLDER_AUTHORITY) == 0 || strcmp(name, FOLDER_CERTIFICATE) == 0;
}

/* Writes the text to a new file beside `path`, whose name goes to `part`. */
static int write_part(const struct cli *cli, const struct folder_file *file, const char *path,
                      char part[static PART_PATH_MAX])
{
    (void)snprintf(part, PART_PATH_MAX, "%s.XXXXXX", path);
    int fd = mkostemp(part, O_CLOEXEC); /* only we can read it */
    if (fd < 0) {
        int code = -errno;
        part[0] = '\0';
        return code;
    }
    int code = 0;
    if (access(path, F_OK) == 0 || file->is_for_nodes)
        code = give(fd, access(path, F_OK) == 0 ? path : cli->config.path);
    if (code == 0 && is_certificate(file->name) && fchmod(fd, 0644) < 0)
        code = -errno;
    if (code == 0)
        code = write_text(fd, file->text);
    return close(fd) < 0 && code == 0 ? -errno : code;
}

static int make_folder(const struct cli *cli, const char *folder)
{
    if (mkdir(folder, 0700) < 0)
        return errno == EEXIST ? 0 : -errno;
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    int code = fd < 0 || fchmod(fd, 0711) < 0 ? -errno : give(fd, cli->config.path);
    if (fd >= 0)
        (void)close(fd); /* nothing was written */
    return code;
}

int folder_write(struct cli *cli, const char *folder, const struct folder_file *files, int count)
{
    char parts[FOLDER_FILES_MAX][PART_PATH_MAX], path[FOLDER_PATH_MAX];
    sigset_t before;
    int written = 0;

    assert(count <= FOLDER_FILES_MAX);
    cli_hold_endings(&before); /* a signal leaves no part of a file */
    int code = make_folder(cli, folder);
    for (; written < count && code == 0; written++)
        code = write_part(cli, &files[written], folder_path(folder, files[written].name, path),
                          parts[written]);
    for (int i = 0; i < written; i++) {
        if (code == 0 && rename(parts[i], folder_path(folder, files[i].name, path)) < 0)
            code = -errno;
        if (code != 0)
            (void)unlink(parts[i]);
    }
    if (code == 0)
        (void)os_sync_dir(cli->os, folder); /* where that is not possible, it happens later */
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return code == 0 ? 0
                     : cli_say(CLI_MISUSED, "cannot write in '%s': %s", folder, strerror(-code));
}
