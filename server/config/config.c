/* server.json is read in three steps. config/json.c refuses invalid JSON, config/keys.c reads every
 * key by a table, and the checks here compare values with each other. */
#include "server/config/config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/encoding.h"
#include "server/config/json.h"
#include "server/config/keys.h"

#define FILE_SHOWN_MAX 400 /* of a file's name, in a message */

/* -- Values against each other ----------------------------------------------------------------- */

static int check_numbers(const struct config *config, struct error *error)
{
    const struct config_limits *limits = &config->limits;
    const struct {
        const char *name;
        uint64_t value, least;
        const char *reason;
    } rules[] = {
        { "ElectionMinMs", config->election_ms_min, 2ull * config->heartbeat_ms,
          "twice HeartbeatMs, or one late heartbeat would start an election" },
        { "ElectionMaxMs", config->election_ms_max, config->election_ms_min, "ElectionMinMs" },
        { "Limits.ClientMemoryBytes", limits->client_memory_bytes, limits->output_bytes,
          "Limits.OutputBytes" },
        { "Limits.SegmentBytes", limits->segment_bytes, (uint64_t)limits->batch_bytes + (1u << 20),
          "Limits.BatchBytes + 1 MiB, so that it holds a batch" },
    };

    for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
        if (rules[i].value < rules[i].least)
            return error_set(error, -EINVAL,
                             "%s: is %" PRIu64 ", and must be at least %" PRIu64 " (%s)",
                             rules[i].name, rules[i].value, rules[i].least, rules[i].reason);
    if (limits->segment_bytes % 4096 != 0)
        return error_set(error, -EINVAL,
                         "Limits.SegmentBytes: is %" PRIu32 ", and must be a multiple of 4096",
                         limits->segment_bytes);
    return 0;
}

#define PORTS 3 /* of each server */

/* Port number `n` of all servers in turn; 0: not set. */
static uint16_t port_of(const struct config *config, int n)
{
    const struct config_server *server = &config->servers[n / PORTS];
    const uint16_t ports[PORTS] = { server->client_port, server->log_port, server->admin_port };

    return ports[n % PORTS];
}

static const char *port_name(int n)
{
    static const char *const names[PORTS] = { "ClientPort", "LogPort", "AdminPort" };

    return names[n % PORTS];
}

static int check_addresses(const struct config *config, struct error *error)
{
    for (int i = 0; i < PORTS * config->server_count; i++) {
        for (int j = 0; j < i; j++) {
            if (port_of(config, i) == 0 || port_of(config, i) != port_of(config, j) ||
                !config_same_word(config->servers[i / PORTS].host, config->servers[j / PORTS].host))
                continue;
            return error_set(error, -EINVAL,
                             "Servers[%d].%s: %d on this host is already Servers[%d].%s", i / PORTS,
                             port_name(i), port_of(config, i), j / PORTS, port_name(j));
        }
    }
    return 0;
}

static int check_ids(const struct config *config, struct error *error)
{
    for (int i = 0; i < config->server_count; i++)
        for (int j = 0; j < i; j++)
            if (config->servers[i].id == config->servers[j].id)
                return error_set(error, -EINVAL,
                                 "Servers[%d].Id: %" PRIu32 " is already the Id of Servers[%d]", i,
                                 config->servers[i].id, j);
    return 0;
}

static int check_hosts(const struct config *config, struct error *error)
{
    for (int i = 0; i < config->server_count && config->server_count > 1; i++)
        if (config_is_everywhere(config->servers[i].host))
            return error_set(error, -EINVAL,
                             "Servers[%d].Host: other nodes cannot connect to %s. Put the node's "
                             "own host name or address here, and add \"Listen\": \"%s\"",
                             i, config->servers[i].host, config->servers[i].host);
    return 0;
}

static int check_tls(const struct config *config, struct error *error)
{
    const bool has_certificate = config->certificate_file[0] != '\0';

    if (config->peer_tls >= CONFIG_TLS_ALLOW && config->cluster_key_file[0] == '\0')
        return error_set(error, -EINVAL, "PeerTls: needs a ClusterKeyFile");
    if (has_certificate != (config->certificate_key_file[0] != '\0'))
        return error_set(error, -EINVAL, "%s: is missing, and belongs to %s",
                         has_certificate ? "CertificateKeyFile" : "CertificateFile",
                         has_certificate ? "CertificateFile" : "CertificateKeyFile");
    if (config->client_tls >= CONFIG_TLS_ALLOW && !has_certificate)
        return error_set(error, -EINVAL, "ClientTls: needs a CertificateFile");
    if (config->client_ca_file[0] != '\0' && !has_certificate)
        return error_set(error, -EINVAL, "ClientCAFile: needs a CertificateFile");
    if (config->needs_client_certificate && config->client_ca_file[0] == '\0')
        return error_set(error, -EINVAL, "ClientCertificates: needs a ClientCAFile");
    return 0;
}

static int check(const struct config *config, struct error *error)
{
    int code = check_ids(config, error);
    if (code == 0)
        code = check_hosts(config, error);
    if (code == 0)
        code = check_addresses(config, error);
    if (code == 0)
        code = check_tls(config, error);
    if (code == 0)
        code = check_numbers(config, error);
    return code;
}

/* -- The file ---------------------------------------------------------------------------------- */

/* For names such as <(...) or /dev/stdin, paths cannot be relative to the file's folder. */
static bool names_descriptor(const char *file)
{
    return strcmp(file, "/dev/stdin") == 0 || strncmp(file, "/dev/fd/", 8) == 0 ||
           strncmp(file, "/proc/", 6) == 0;
}

/* Resolves `path`, the value of the key `name`, relative to the folder of the file. */
static int resolve_path(const struct config *config, const char *name, char path[CONFIG_PATH_MAX],
                        struct error *error)
{
    const char *slash = config->is_stream ? NULL : strrchr(config->file, '/');
    size_t folder_size = slash ? (size_t)(slash - config->file) + 1 : 0;
    size_t size = strlen(path);

    while (size > 1 && path[size - 1] == '/')
        path[--size] = '\0';
    if (path[0] == '/' || size == 0)
        return 0;
    if (folder_size + size >= CONFIG_PATH_MAX)
        return error_set(error, -EINVAL,
                         "%s: is too long: with the file's folder, at most %d"
                         " bytes are possible",
                         name, CONFIG_PATH_MAX - 1);
    memmove(path + folder_size, path, size + 1);
    memcpy(path, config->file, folder_size);
    return 0;
}

static int resolve_paths(struct config *config, struct error *error)
{
    const struct {
        const char *name;
        char *path;
    } paths[] = {
        { "Path", config->path },
        { "PasswordFile", config->password_file },
        { "ClusterKeyFile", config->cluster_key_file },
        { "CertificateFile", config->certificate_file },
        { "CertificateKeyFile", config->certificate_key_file },
        { "ClientCAFile", config->client_ca_file },
    };
    int code = 0;

    for (size_t i = 0; i < sizeof paths / sizeof paths[0] && code == 0; i++)
        code = resolve_path(config, paths[i].name, paths[i].path, error);
    return code;
}

static int parse(const char *text, size_t size, const char *file, bool is_stream,
                 struct config *config, struct error *error)
{
    if (size > CONFIG_FILE_BYTES_MAX)
        return error_set(error, -EFBIG, "has more than %u bytes", CONFIG_FILE_BYTES_MAX);
    cJSON *tree = config_json_parse(text, size, error);
    if (!tree)
        return -EINVAL;
    int code = config_keys_read(tree, config, error);
    cJSON_Delete(tree);
    if (code == 0)
        code = check(config, error);
    if (code < 0)
        return code;
    memcpy(config->file, file, strlen(file) + 1);
    config->is_stream = is_stream;
    return resolve_paths(config, error);
}

/* Completes a message: puts the file's name before it (the end of a long name), and makes it one
 * line, whatever the file or its name contains. */
static int finish_error(struct error *error, int code, const char *file)
{
    size_t size = strlen(file);
    bool is_cut = size > FILE_SHOWN_MAX;

    if (!error)
        return code;
    code = error_prefix(error, code, "%s%s", is_cut ? "..." : "",
                        is_cut ? file + size - FILE_SHOWN_MAX : file);
    for (char *c = error->text; *c != '\0'; c++)
        if ((unsigned char)*c < 0x20 || *c == 0x7f)
            *c = '?';
    return code;
}

static int check_file_name(const char *file, struct error *error)
{
    if (file[0] == '\0')
        return error_set(error, -EINVAL, "the name of the file is empty");
    if (strlen(file) >= CONFIG_PATH_MAX)
        return error_set(error, -ENAMETOOLONG, "the name of the file is longer than %d bytes",
                         CONFIG_PATH_MAX - 1);
    return 0;
}

int config_parse(const char *text, size_t size, const char *file, struct config *config,
                 struct error *error)
{
    int code = check_file_name(file, error);
    if (code == 0)
        code = parse(text, size, file, names_descriptor(file), config, error);
    return code < 0 ? finish_error(error, code, file) : 0;
}

/* Reads the whole file into `text`, which has room for one byte more than allowed. Returns the size
 * or -errno. */
static ptrdiff_t read_text(struct os *os, const char *file, char *text, bool *is_stream)
{
    size_t size = 0;
    int fd = os_open(os, file, OS_READ);
    if (fd < 0)
        return fd;
    *is_stream = names_descriptor(file) || os_file_size(os, fd) == -ESPIPE;

    ptrdiff_t count;
    do {
        count = os_pread(os, fd, text + size, CONFIG_FILE_BYTES_MAX + 1 - size, size);
        if (count > 0)
            size += (size_t)count;
    } while (count > 0 && size <= CONFIG_FILE_BYTES_MAX);
    (void)os_close(os, fd); /* only read */
    return count < 0 ? count : (ptrdiff_t)size;
}

/* Path may name an old folder whose name is not UTF-8. If no such folder exists, the file was
 * probably saved in another code page, and the node would begin with an empty folder next to the
 * intended one. */
static int check_folder(struct os *os, const struct config *config, struct error *error)
{
    int fd = os_open(os, config->path, OS_READ);
    if (fd >= 0)
        (void)os_close(os, fd);
    return fd == -ENOENT ? error_set(error, -EINVAL,
                                     "Path: is not valid UTF-8, and no folder has this name: save "
                                     "the file as UTF-8")
                         : 0;
}

static int read_and_parse(struct os *os, const char *file, struct config *config,
                          struct error *error)
{
    int code = check_file_name(file, error);
    if (code < 0)
        return code;
    char *text = malloc(CONFIG_FILE_BYTES_MAX + 1);
    if (!text)
        return error_set_errno(error, -ENOMEM, "cannot read it");
    bool is_stream = false;
    ptrdiff_t size = read_text(os, file, text, &is_stream);
    if (size < 0)
        code = error_set_errno(error, (int)size, "cannot read it");
    else
        code = parse(text, (size_t)size, file, is_stream, config, error);
    if (code == 0 && !encoding_is_unicode(text, (size_t)size))
        code = check_folder(os, config, error);
    free(text);
    return code;
}

int config_read(struct os *os, const char *file, struct config *config, struct error *error)
{
    int code = read_and_parse(os, file, config, error);
    return code < 0 ? finish_error(error, code, file) : 0;
}

int config_update(struct config *config, const struct config *newer, struct config_changes *changes,
                  struct error *error)
{
    struct config updated = *config;

    config_keys_update(&updated, newer, changes);
    int code = check_numbers(&updated, error);
    if (code < 0)
        return error_prefix(error, code, "%s: takes effect at the next start", newer->file);
    *config = updated;
    return 0;
}

const struct config_server *config_find(const struct config *config, uint32_t id)
{
    for (int i = 0; i < config->server_count; i++)
        if (config->servers[i].id == id)
            return &config->servers[i];
    return NULL;
}

/* -- Warnings ---------------------------------------------------------------------------------- */

bool config_needs_certificates(const struct config *config)
{
    return config->client_tls == CONFIG_TLS_REQUIRE && config->needs_client_certificate;
}

/* If one node is on another machine, all nodes may listen for other machines (node/ports.c). */
bool config_is_open(const struct config *config, struct error *warning)
{
    const bool is_closed = config->password_file[0] != '\0' || config_needs_certificates(config);

    for (int i = 0; i < config->server_count && !is_closed; i++) {
        const struct config_server *server = &config->servers[i];
        const char *host = server->listen[0] != '\0' ? server->listen : server->host;
        if (config_is_loopback(host))
            continue;
        (void)error_set(warning, -EINVAL,
                        "%s: warning: clients of other machines need no password (Servers[%d] "
                        "listens on %s), unless the default user has one: set PasswordFile, or let "
                        "only those reach the ports who may read and write everything",
                        config->file, i, host);
        return true;
    }
    return false;
}

bool config_warning(const struct config *config, bool (*is_public)(const char *path), int i,
                    struct error *warning)
{
    const struct {
        const char *key, *file;
    } secrets[] = { { "PasswordFile", config->password_file },
                    { "ClusterKeyFile", config->cluster_key_file },
                    { "CertificateKeyFile", config->certificate_key_file } };

    for (size_t k = 0; k < sizeof secrets / sizeof secrets[0]; k++) {
        if (!is_public(secrets[k].file) || i-- != 0)
            continue;
        (void)error_set(warning, -EINVAL,
                        "%s: warning: everyone on this machine can read the %s: chmod o-r %s, or "
                        "mount it with mode 0440",
                        config->file, secrets[k].key, secrets[k].file);
        return true;
    }
    return false;
}
