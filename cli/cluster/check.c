#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/bench/samples.h"
#include "cli/cli.h"
#include "cli/cluster/run.h"
#include "cli/terminal/progress.h"
#include "server/node/node.h"
#include "server/os/os_linux.h"
#include "server/tls/certificates.h"

/* -- server.json ------------------------------------------------------------------------------- */

/* Names each mistake once, and returns whether the certificate is good for a node. `only`: the node
 * of this machine; NULL: it may be any, and each may have a certificate of its own. */
static bool check_certificate(const struct cli *cli, const struct config_server *only)
{
    struct error error, before = { 0 };
    bool is_good = false;

    for (int i = 0; i < cli->config.server_count; i++) {
        const struct config_server *server = &cli->config.servers[i];
        if (only != NULL && server != only)
            continue;
        if (node_check_certificate(cli->os, &cli->config, server->host, &error) == 0) {
            is_good = true;
        } else if (strcmp(error.text, before.text) != 0) {
            (void)cli_say(0, "%s", error.text);
            before = error;
        }
    }
    return is_good;
}

/* Whether the chain of the certificate may be whole. A node cannot tell: it does not know whom its clients
 * trust. */
static bool check_chain(const struct cli *cli)
{
    const char *file = cli->config.certificate_file;
    struct tls_certificate found;
    struct error error;

    if (file[0] == '\0')
        return true;
    int root = tls_certificate_read(cli->os, file, NULL, &found, &error);
    if (root == 0)
        root = tls_certificate_trace(cli->os, file, &error);
    if (root < 0)
        (void)cli_say(0, "%s", error.text);
    else if (root == TLS_ROOT_OTHER)
        (void)cli_say(0,
                      "CertificateFile: %s does not lead to the " TLS_AUTHORITY_BESIDE
                      " beside it: add the certificate of %s at its end",
                      file, found.authority);
    else if (root == TLS_ROOT_UNKNOWN && tls_certificate_is_alone(&found))
        (void)cli_say(0,
                      "%s: warning: %s is signed by %s, which is not known here: unless clients "
                      "trust that one, add its certificate at the end of the file",
                      cli->config.file, file, found.authority);
    return root == TLS_ROOT_KNOWN || root == TLS_ROOT_UNKNOWN;
}

int run_check_config(struct cli *cli)
{
    struct error error;
    uint32_t id = 0;

    int code = cli_read_config(cli);
    if (code != 0)
        return code;
    if (node_check_files(cli->os, &cli->config, &error) < 0)
        return cli_say(CLI_MISUSED, "%s", error.text);
    if (cli->arguments.count > 0)
        code = cli_read_server(cli, 0, &id);
    if (code != 0)
        return code;
    for (int i = 0; config_warning(&cli->config, os_linux_is_public, i, &error); i++)
        (void)cli_say(0, "%s", error.text);
    if (config_is_open(&cli->config, &error))
        (void)cli_say(0, "%s", error.text);
    if (!check_certificate(cli, cli->arguments.count > 0 ? config_find(&cli->config, id) : NULL) ||
        !check_chain(cli))
        return CLI_NO;
    printf("%s: good, %d server%s\n", cli->config.file, cli->config.server_count,
           cli->config.server_count == 1 ? "" : "s");
    return CLI_DONE;
}

/* -- The disk ---------------------------------------------------------------------------------- */

/* Writes like the log: blocks of 4 KiB into a file that already has its space, with a flush after
 * each block. */
#define FILE_NAME "raftkv-check-disk"
#define FILE_BYTES (16u << 20)
#define BLOCK_BYTES 4096u
#define FLUSHES_MAX 4000
#define SECONDS 3
#define NS_PER_S 1000000000ull

static int write_block(struct os *os, int fd, uint32_t i)
{
    static const uint8_t block[BLOCK_BYTES] = { 1 };
    const struct iovec part = { (void *)(uintptr_t)block, sizeof block };
    ptrdiff_t size = os_pwritev(os, fd, &part, 1, (uint64_t)i * BLOCK_BYTES % FILE_BYTES);

    return size == (ptrdiff_t)sizeof block ? 0 : size < 0 ? (int)size : -ENOSPC;
}

static int measure(struct cli *cli, int fd, struct samples *samples)
{
    struct os *os = cli->os;
    struct progress progress;
    int code = 0;

    for (uint32_t i = 0; i < FILE_BYTES / BLOCK_BYTES && code == 0; i++)
        code = write_block(os, fd, i);
    if (code == 0)
        code = os_fdatasync(os, fd);
    uint64_t end_ns = os_now_ns(os) + SECONDS * NS_PER_S;
    progress_begin(&progress, os, "flushes");
    for (uint32_t i = 0; i < FLUSHES_MAX && code == 0 && os_now_ns(os) < end_ns; i++) {
        uint64_t began_ns = os_now_ns(os);
        code = write_block(os, fd, i);
        if (code == 0)
            code = os_fdatasync(os, fd);
        samples_add(samples, os_now_ns(os) - began_ns);
        progress_note(&progress, i, 0);
    }
    progress_end(&progress);
    return code;
}

/* A write takes one flush and an election takes two. So the flush time is compared with the time
 * that a follower waits for its leader. */
static int judge_disk(const struct cli *cli, const char *folder, struct samples *samples)
{
    uint64_t election_ns = (cli->has_config ? cli->config.election_ms_min : 150) * 1000000ull;
    uint64_t p50_ns = samples_ns(samples, 500), p99_ns = samples_ns(samples, 990);
    char p50[SAMPLES_TEXT_MAX], p99[SAMPLES_TEXT_MAX], most[SAMPLES_TEXT_MAX];

    printf("%s: %zu flushes, p50 %s, p99 %s, max %s\n", folder, samples->count,
           samples_text(p50_ns, p50), samples_text(p99_ns, p99),
           samples_text(samples_ns(samples, 1000), most));
    if (p99_ns >= election_ns / 2) {
        printf("too slow: a leader may lose its lead to it. Use another disk, or raise "
               "ElectionMinMs to %" PRIu64 "\n",
               4 * p99_ns / 1000000);
        return CLI_NO;
    }
    printf(p99_ns >= election_ns / 15 ? "usable: some writes take as long as its slow flushes\n"
                                      : "good\n");
    return CLI_DONE;
}

/* Cuts the path down to the first folder that exists. */
static void climb(char *folder)
{
    char *slash = folder;

    while (slash != NULL && access(folder, F_OK) < 0 && errno == ENOENT) {
        slash = strrchr(folder, '/');
        if (slash != NULL && slash != folder)
            *slash = '\0';
        else
            slash = NULL;
    }
}

/* Finds the folder to test: the argument, or the Path of server.json. Path does not exist before
 * the first start of a node: then it is the folder that will hold it. */
static int find_folder(struct cli *cli, char folder[static CONFIG_PATH_MAX])
{
    bool is_given = cli->arguments.count > 0;
    int code = is_given ? 0 : cli_read_config(cli);

    if (code != 0)
        return code;
    const char *wanted = is_given ? cli->arguments.words[0] : cli->config.path;
    if (snprintf(folder, CONFIG_PATH_MAX, "%s", wanted) >= CONFIG_PATH_MAX)
        return cli_say(CLI_MISUSED, "the name of the folder is too long");
    if (!is_given)
        climb(folder);
    return 0;
}

int run_check_disk(struct cli *cli)
{
    struct samples samples = { 0 };
    char folder[CONFIG_PATH_MAX], path[CONFIG_PATH_MAX + sizeof FILE_NAME + 1];

    int code = find_folder(cli, folder);
    if (code != 0)
        return code;
    (void)snprintf(path, sizeof path, "%s/" FILE_NAME, folder); /* `path` has room for both */
    int fd = os_open(cli->os, path, OS_READ | OS_WRITE | OS_CREATE | OS_EXCLUSIVE);
    if (fd < 0)
        return cli_say(CLI_MISUSED, "cannot make '%s': %s", path, strerror(-fd));
    /* the file is deleted when it is closed, even if this process is killed */
    (void)os_unlink(cli->os, path);
    int error = measure(cli, fd, &samples);
    (void)os_close(cli->os, fd);
    code = error < 0 ? cli_say(CLI_NO, "cannot write '%s': %s", path, strerror(-error))
                     : judge_disk(cli, folder, &samples);
    samples_release(&samples);
    return code;
}
