/* Writes all keys as text that people can read; import.c reads it.
 *
 *     # raftkv export 1
 *     set greeting "hello, world"
 *     set session:5 \x00\x01 --ttl 59.120
 *     hset user:7 name Ada --ttl 3600.000
 *     hset user:7 mail ada@example.org
 *     xadd jobs 1700000000000-0 kind mail
 *     xgroup create jobs workers 1700000000000-0 entriesread 1
 *     xclaim jobs workers ada 0 1700000000000-0 retrycount 2 force justid idle 59120
 *     # end: 4 keys
 *
 * Each line is a command as a user types it. A collection has a line for each element; a stream has
 * those with which Redis makes it (cli/keys/read_stream.h). --ttl is the remaining time to live, which
 * continues at the import, as does the time for which an entry of a stream was idle. The last line shows that the export is
 * complete. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/export/run.h"
#include "cli/keys/scan.h"
#include "cli/resp/resp_client.h"
#include "cli/resp/word_list.h"
#include "cli/terminal/escape.h"
#include "server/os/os_linux.h"

struct export
{
    FILE *file;
    bool is_ascii;
    bool is_shown; /* the export is printed on a terminal */
    uint64_t keys;
    bool has_mixed; /* a collection may be of no single moment */
    int error;      /* errno of the first write that failed; 0: none */
};

static void note_errno(struct export *export)
{
    if (export->error == 0)
        export->error = errno;
}

static void note_error(struct export *export)
{
    if (ferror(export->file) != 0)
        note_errno(export);
}

static void write_word(const struct export *export, const uint8_t *bytes, size_t size)
{
    (void)fputc(' ', export->file);
    escape_print_word(export->file, bytes, size, export->is_ascii);
}

/* Writes a command of a stream. */
static void write_command(const struct export *export, const struct scan_item *item)
{
    (void)fwrite(item->name, 1, item->name_size, export->file);
    write_word(export, item->key, item->key_size);
    for (size_t at = 0; at < item->value_size;) {
        const struct resp_word word = word_list_next(item->value, &at);
        write_word(export, word.bytes, word.size);
    }
    if (item->idle.size > 0) {
        (void)fputs(" idle", export->file);
        write_word(export, item->idle.bytes, item->idle.size);
    }
}

static void write_element(const struct export *export, const struct scan_item *item)
{
    static const char *const commands[] = { "set", "hset", "sadd", "rpush", "zadd" }; /* by type */

    (void)fputs(commands[item->type], export->file);
    write_word(export, item->key, item->key_size);
    if (item->type == SCAN_ZSET) /* the score comes first */
        write_word(export, item->value, item->value_size);
    if (item->type != SCAN_STRING)
        write_word(export, item->name, item->name_size);
    if (item->type == SCAN_STRING || item->type == SCAN_HASH)
        write_word(export, item->value, item->value_size);
}

static void write_key(void *context, const struct scan_item *item)
{
    struct export *export = context;

    if (item->type == SCAN_STREAM)
        write_command(export, item);
    else
        write_element(export, item);
    if (item->ttl_ms >= 0 && item->is_first)
        /* 0 would mean an invalid --ttl, so a key that is about to expire gets 1 ms */
        (void)fprintf(export->file, " --ttl %" PRId64 ".%03d", item->ttl_ms / 1000,
                      (int)(item->ttl_ms % 1000) + (item->ttl_ms == 0));
    (void)fputc('\n', export->file);
    export->keys += item->is_first;
    note_error(export);
}

static void warn_of_mixed(void *context, const struct resp_word *key)
{
    struct export *export = context;
    char *name = NULL;
    size_t size;
    FILE *text = open_memstream(&name, &size);

    if (text == NULL)
        abort(); /* fails only if memory runs out */
    escape_print_word(text, key->bytes, key->size, export->is_ascii);
    if (fclose(text) != 0)
        abort();
    (void)cli_say(0,
                  "key %s may lack elements, or have some twice: the node did not freeze it, "
                  "and it was not seen to stay unchanged. A backup has it as of one moment",
                  name);
    free(name);
    export->has_mixed = true;
}

static int write_all(struct cli *cli, struct export *export)
{
    const struct scan keys = { .wants_values = true,
                               .is_polite = true,
                               .visit = write_key,
                               .on_mixed = warn_of_mixed,
                               .context = export,
                               .file = export->file,
                               /* on a terminal, progress would stand between the keys */
                               .progress = export->is_shown ? NULL : "keys" };

    (void)fprintf(export->file, "# raftkv export 1\n");
    int code = scan_keys(cli, &keys);
    if (code == 0 && export->error == 0)
        (void)fprintf(export->file, "# end: %" PRIu64 " keys\n", export->keys);
    note_error(export);
    return code;
}

/* Tells of what is in no export yet: most users expect all keys. */
static void tell_of_others(struct cli *cli)
{
    uint64_t keys[KV_DATABASES], others = 0;

    if (cli_value(cli, OPTION_DATABASE) != NULL || resp_client_open(resp_client_of(cli)) != 0 ||
        resp_client_count_keys(resp_client_of(cli), keys) != 0)
        return;
    for (int i = 1; i < KV_DATABASES; i++)
        others += keys[i];
    if (others > 0)
        (void)cli_say(
            0, "keys of other databases, which this export does not have: %" PRIu64 " (see --db)",
            others);
}

/* -- Writing to a file ------------------------------------------------------------------------- */

#define PART_SUFFIX ".part"

/* An export is written to a new file beside the target, and renamed when it is complete and
 * durable. Until then an older export stays, and two exports at the same time do not mix. */
struct target {
    char name[PATH_MAX]; /* the target, with symbolic links resolved */
    /* the new file; "": the target is a device or has no real path, and is written directly */
    char part[PATH_MAX];
};

/* The file to delete if a signal ends the process; NULL: none. Global, because a signal handler has
 * no arguments of its own. */
static _Atomic(const char *) unfinished;

static void on_ending(int number)
{
    const char *name = atomic_load(&unfinished);

    if (name != NULL)
        (void)unlink(name);
    os_linux_end_by(number);
}

/* Deletes the file `name` if a signal ends the process; NULL: no file any more. */
static void keep_clean(const char *name)
{
    atomic_store(&unfinished, name);
    cli_on_ending(name != NULL ? on_ending : SIG_DFL);
}

/* Creates the new file. Signals are blocked until the handler knows its name. Returns -1 with errno
 * on failure. */
static int create_part(struct target *target)
{
    sigset_t before;

    if (snprintf(target->part, sizeof target->part, "%s.XXXXXX" PART_SUFFIX, target->name) >=
        PATH_MAX) {
        errno = ENAMETOOLONG;
        return -1;
    }
    cli_hold_endings(&before);
    int fd = mkostemps(target->part, sizeof PART_SUFFIX - 1, O_CLOEXEC);
    if (fd >= 0)
        keep_clean(target->part);
    (void)sigprocmask(SIG_SETMASK, &before, NULL);
    return fd;
}

/* Opens the target. Only the user can read a new file, since values may be secret; an existing file
 * keeps its permissions. Returns NULL with errno on failure. */
static FILE *open_target(struct target *target, const char *name)
{
    struct stat old;
    int fd;

    *target = (struct target){ 0 };
    bool has_path =
        stat(name, &old) == 0 && S_ISREG(old.st_mode) && realpath(name, target->name) != NULL;
    if (!has_path && lstat(name, &old) == 0) {
        fd = open(name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    } else if (has_path) {
        fd = create_part(target);
        if (fd >= 0)
            /* if this fails, only the user can read the file */
            (void)fchmod(fd, old.st_mode & 0777);
    } else {
        (void)snprintf(target->name, sizeof target->name, "%s", name);
        fd = create_part(target);
    }
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    if (fd >= 0 && file == NULL)
        abort(); /* fails only if memory runs out */
    return file;
}

/* Renames the new file to the target, and makes the name durable. That is not possible if the
 * folder cannot be read, or if its file system does not flush folders (fsync(2): EINVAL). */
static int put_in_place(struct os *os, struct target *target)
{
    if (rename(target->part, target->name) < 0)
        return -errno;
    int code = os_sync_dir(os, dirname(target->name));
    return code == -EACCES || code == -EINVAL ? 0 : code;
}

/* Closes the file, and keeps it if `is_whole` and nothing failed. Returns 0, or the errno of the
 * first failure. */
static int close_target(struct os *os, struct target *target, struct export *export, bool is_whole)
{
    bool has_part = target->part[0] != '\0';

    if (fflush(export->file) != 0 || (has_part && is_whole && fsync(fileno(export->file)) < 0))
        note_errno(export);
    if (fclose(export->file) != 0)
        note_errno(export);
    if (has_part && is_whole && export->error == 0)
        export->error = -put_in_place(os, target);
    if (has_part && !(is_whole && export->error == 0))
        (void)unlink(target->part); /* an incomplete export is deleted */
    keep_clean(NULL);
    return export->error;
}

/* Whether `name` is stdout: "-", or another name of the same file, such as /dev/stdout. The shell
 * may have opened that file for more than the export, so it must not be replaced. */
static bool is_output(const char *name)
{
    struct stat file, output;

    return strcmp(name, "-") == 0 ||
           (stat(name, &file) == 0 && fstat(STDOUT_FILENO, &output) == 0 &&
            file.st_dev == output.st_dev && file.st_ino == output.st_ino);
}

int run_export(struct cli *cli)
{
    bool has_name = cli->arguments.count > 0 && !is_output(cli->arguments.words[0]);
    const char *name = has_name ? cli->arguments.words[0] : NULL;
    struct export export = { .file = stdout,
                             .is_ascii = cli->terminal.is_ascii,
                             .is_shown = name == NULL && cli->terminal.is_output };
    struct target target;

    int code = resp_client_open(resp_client_of(cli));
    if (code != 0)
        return code;
    if (name != NULL) {
        export.is_ascii = false;
        export.file = open_target(&target, name);
        if (export.file == NULL)
            return cli_say(CLI_MISUSED, "cannot write '%s': %s", name, strerror(errno));
    }
    code = write_all(cli, &export);
    if (code == 0)
        tell_of_others(cli);
    /* main() checks stdout for errors */
    if (name != NULL && close_target(cli->os, &target, &export, code == 0) != 0 && code == 0)
        return cli_say(CLI_NOT_DONE, "cannot write '%s': %s", name, strerror(export.error));
    return code == 0 && export.has_mixed ? CLI_NO : code;
}
