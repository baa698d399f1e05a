/* raftkv-server: one node of a cluster, in the foreground. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/config/config.h"
#include "server/node/node.h"
#include "server/options.h"
#include "server/os/os_linux.h"
#include "server/os/report.h"

#define OWN_MEMORY_BYTES (32u << 20) /* the program, and the buffers of its turns */

static int refuse(const char *what, const struct error *error)
{
    report_say("raftkv-server: %s%s", what, error->text);
    return NODE_EXIT_REFUSED;
}

/* A user in another folder may mean the nodes of the installed service. But if root started a node
 * on their data here, it would leave files that they cannot read. So the service's file is only
 * named, not used. */
static void suggest_service_file(struct os *os, const struct options *options, struct error *error)
{
    if (error->code != -ENOENT || strcmp(options->config_file, OPTIONS_CONFIG_FILE) != 0)
        return;
    int fd = os_open(os, CONFIG_SERVICE_FILE, OS_READ);
    if (fd < 0)
        return;
    (void)os_close(os, fd);
    (void)error_set(error, -ENOENT,
                    "there is no " OPTIONS_CONFIG_FILE " here. That of the installed service is "
                    "taken with --config " CONFIG_SERVICE_FILE);
}

static int read_config(struct os *os, const struct options *options, struct config *config,
                       struct error *error)
{
    int code = config_read(os, options->config_file, config, error);

    if (code == 0)
        code = node_check_files(os, config, error);
    if (code == 0 && options->has_id && config_find(config, options->id) == NULL)
        code = error_set(error, -EINVAL, "%s: Servers: no server has the Id %u", config->file,
                         options->id);
    if (code == 0 && options->has_log_level)
        config->log_level = options->log_level;
    if (code == 0 && options->has_log_format)
        config->log_format = options->log_format;
    return code;
}

/* Changes the configuration that the running node has borrowed. A mistake changes nothing. */
static void read_config_again(struct os *os, const struct options *options, struct config *config,
                              struct node *node)
{
    struct config_changes changes;
    struct config newer;
    struct error error;
    int code;

    if (config->is_stream)
        code = error_set(&error, -ESPIPE, "%s: is a pipe, and cannot be read again", config->file);
    else
        code = read_config(os, options, &newer, &error);
    if (code == 0)
        code = config_update(config, &newer, &changes, &error);
    node_on_config(node, &changes, code < 0 ? &error : NULL);
}

/* If a log segment may become larger than this process's limit, the node would fail in the middle
 * of its work, and again after each start. */
static int check_limits(const struct config *config, struct error *error)
{
    uint64_t limit = os_linux_file_limit();

    if (limit >= config->limits.segment_bytes)
        return 0;
    return error_set(error, -EFBIG,
                     "this process may write files of %" PRIu64
                     " bytes at most (ulimit -f), and a log segment has %" PRIu32
                     " (Limits.SegmentBytes): raise the limit",
                     limit, config->limits.segment_bytes);
}

/* The kernel would end the node before StoreBytes refuses a write, and again at each start. It is
 * no mistake, since the store may never grow so far. */
static void warn_of_memory(const struct config *config)
{
    const struct config_limits *limits = &config->limits;
    const uint64_t has = os_linux_memory_limit("");
    const uint64_t needs = limits->store_bytes + limits->store_bytes / 8 + limits->changes_bytes +
                           limits->log_cache_bytes + OWN_MEMORY_BYTES;

    if (needs > has)
        report_warn("raftkv-server: %s: warning: with a full store a node needs %" PRIu64
                    " MiB of memory, and its machine or control group has %" PRIu64
                    " MiB: lower Limits.StoreBytes, or give it more",
                    config->file, needs >> 20, has >> 20);
}

static int run(struct os *os, const struct options *options, struct config *config)
{
    char folder[CONFIG_PATH_MAX];
    const struct node_options node_options = {
        .join_host = options->has_join ? options->join.host : NULL,
        .join_port = options->join.port,
        .restore_file = options->restore_file,
        .folder = os_linux_folder(folder, sizeof folder),
        .is_spawned = os_linux_is_spawned(),
    };
    struct error error;
    int exit_code;

    if (check_limits(config, &error) < 0)
        return refuse("", &error);
    os_linux_hold_hangup();
    os_linux_leave_no_core();
    struct node *node = node_new(os, config, options->id, &node_options, &exit_code, &error);

    if (node == NULL) {
        report_say("raftkv-server: node %u will not start: %s", options->id, error.text);
        return exit_code;
    }
    while (node_turn(node))
        if (node_wants_config(node))
            read_config_again(os, options, config, node);
    exit_code = node_exit_code(node);
    node_free(node);
    return exit_code;
}

static void print_line(void *context, const char *line)
{
    (void)context;
    printf("%s\n", line);
}

static int verify(struct os *os, const struct config *config, uint32_t id)
{
    const struct node_listener listener = { .on_line = print_line };
    struct error error;
    int exit_code = node_verify(os, config, id, &listener, &error);

    fflush(stdout);
    if (exit_code == 0)
        printf("node %u: all is well\n", id);
    else
        report_say("raftkv-server: node %u: %s", id, error.text);
    return exit_code;
}

static int serve(struct os *os, const struct options *options)
{
    struct config config; /* borrowed by the node, which ends before this function returns */
    struct error error;

    if (read_config(os, options, &config, &error) < 0) {
        suggest_service_file(os, options, &error);
        return refuse("", &error);
    }
    for (int i = 0; config_warning(&config, os_linux_is_public, i, &error); i++)
        report_warn("raftkv-server: %s", error.text);
    if (options->action != OPTIONS_VERIFY)
        warn_of_memory(&config);
    switch (options->action) {
    case OPTIONS_CHECK_CONFIG:
        if (config_is_open(&config, &error))
            report_warn("raftkv-server: %s", error.text);
        if (node_check_certificate(
                os, &config,
                (options->has_id ? config_find(&config, options->id) : config.servers)->host,
                &error) < 0)
            report_warn("raftkv-server: %s", error.text);
        printf("%s: good, %d servers\n", config.file, config.server_count);
        return 0;
    case OPTIONS_VERIFY:
        return verify(os, &config, options->id);
    default:
        return run(os, options, &config);
    }
}

int main(int argc, char **argv)
{
    struct options options;
    struct error error;

    int code = os_linux_begin();
    if (code < 0) {
        error_set_errno(&error, code, "cannot open /dev/null in place of a closed descriptor");
        return refuse("", &error);
    }
    if (options_parse(argc, argv, &options, &error) < 0)
        return refuse("", &error);
    if (options.action == OPTIONS_HELP || options.action == OPTIONS_VERSION) {
        printf("%s", options.action == OPTIONS_HELP ? options_help
                                                    : "raftkv-server " RAFTKV_VERSION "\n");
        return 0;
    }
    struct os *os = os_linux_new();
    if (os == NULL) {
        error_set_errno(&error, -ENOMEM, "cannot start");
        (void)refuse("", &error);
        return NODE_EXIT_FAILED;
    }
    int exit_code = serve(os, &options);
    os_linux_free(os);
    return exit_code;
}
