#include "server/node/encryption.h"

#include <errno.h>
#include <string.h>

#include "server/base/date.h"
#include "server/node/start.h"
#include "server/node/state.h"
#include "server/tls/certificates.h"

#define READ_AGAIN_NS UINT64_C(60000000000)

enum { FOR_NODES, FOR_CLIENTS };

static struct tls_files files_of(const struct config *config, const char *host)
{
    return (struct tls_files){ .certificate = config->certificate_file,
                               .key = config->certificate_key_file,
                               .authorities = config->client_ca_file,
                               .is_certificate_needed = config->needs_client_certificate,
                               .host = host };
}

/* These return 1 if something has changed, 0 or -errno. */
static int read_keys(struct node *node, struct error *error)
{
    const char *file = node->config->cluster_key_file;

    if (file[0] == '\0')
        return 0;
    if (node->tls != NULL)
        return tls_cluster_read(node->tls, file, error);
    node->tls = tls_cluster_new(node->os, file, error);
    return node->tls == NULL ? error->code : 1;
}

static int read_certificate(struct node *node, struct error *error)
{
    const struct tls_files files = files_of(node->config, node->self->host);

    if (files.certificate[0] == '\0')
        return 0;
    if (node->client_tls != NULL)
        return tls_server_read(node->client_tls, &files, error);
    node->client_tls = tls_server_new(node->os, &files, error);
    return node->client_tls == NULL ? error->code : 1;
}

const char *node_certificate_mistake(const struct node *node, char *text)
{
    if (node->client_tls == NULL)
        return NULL;
    return tls_certificate_mistake(tls_server_certificate(node->client_tls), node->self->host,
                                   os_wall_ms(node->os), text);
}

const char *node_certificate_fault(const struct node *node)
{
    const char *text = node->encryption.fault[FOR_CLIENTS].text;

    return text[0] == '\0' ? NULL : text;
}

static void note_certificate(struct node *node)
{
    const struct tls_certificate *certificate = tls_server_certificate(node->client_tls);
    char text[TLS_MISTAKE_MAX], quoted[LOGGER_QUOTE_MAX], date[DATE_SIZE];
    const char *mistake = node_certificate_mistake(node, text);

    if (mistake != NULL)
        logger_write(&node->logger, LOGGER_WARN, "clients will not accept the certificate",
                     "why=%s", logger_quote(mistake, quoted));
    else
        logger_write(&node->logger, LOGGER_INFO, "certificate read", "until=%.*s", DATE_DAY,
                     date_text(certificate->ends_ms, date));
}

int node_start_encryption(struct node *node, struct error *error)
{
    int code = read_keys(node, error);

    if (code >= 0)
        code = read_certificate(node, error);
    node->encryption.read_ns = node->now_ns;
    if (code > 0)
        note_certificate(node);
    return code < 0 ? code : 0;
}

static void note_fault(struct node *node, int whose, int code, const struct error *error)
{
    static const char *const messages[] = {
        [FOR_NODES] = "cluster keys not changed", [FOR_CLIENTS] = "certificate not changed"
    };
    struct error *before = &node->encryption.fault[whose];
    char quoted[LOGGER_QUOTE_MAX];

    if (code < 0 && strcmp(before->text, error->text) != 0)
        logger_write(&node->logger, LOGGER_ERROR, messages[whose], "why=%s",
                     logger_quote(error->text, quoted));
    *before = code < 0 ? *error : (struct error){ 0 };
}

static bool is_public(struct os *os, const char *file)
{
    const int fd = file[0] == '\0' ? -ENOENT : os_open(os, file, OS_READ);

    if (fd < 0)
        return false;
    const bool result = os_is_public(os, fd);
    (void)os_close(os, fd); /* it was only opened */
    return result;
}

void node_warn_of_public_keys(struct node *node)
{
    const char *const files[] = { node->config->cluster_key_file,
                                  node->config->certificate_key_file };
    char quoted[LOGGER_QUOTE_MAX];

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        if (is_public(node->os, files[i]))
            logger_write(&node->logger, LOGGER_WARN, "everyone on this machine can read a key",
                         "file=%s hint=\"chmod o-r FILE\"", logger_quote(files[i], quoted));
}

void node_read_encryption(struct node *node)
{
    struct error error;
    int code = read_keys(node, &error);

    note_fault(node, FOR_NODES, code, &error);
    code = read_certificate(node, &error);
    note_fault(node, FOR_CLIENTS, code, &error);
    if (code > 0) {
        const struct clients_limits limits = node_client_limits(node);
        note_certificate(node);
        clients_change_limits(node->clients, &limits); /* if it is the first one */
    }
    node->encryption.read_ns = node->now_ns;
    node_set_peers_tls(node);
}

uint64_t node_encryption_deadline_ns(const struct node *node)
{
    const struct config *config = node->config;
    const bool has_files =
        config->cluster_key_file[0] != '\0' || config->certificate_file[0] != '\0';

    return has_files ? node->encryption.read_ns + READ_AGAIN_NS : 0;
}

void node_watch_encryption(struct node *node)
{
    const uint64_t deadline_ns = node_encryption_deadline_ns(node);

    if (deadline_ns != 0 && deadline_ns <= node->now_ns)
        node_read_encryption(node);
}

int node_check_encryption(struct os *os, const struct config *config, struct error *error)
{
    const struct tls_files files = files_of(config, config->servers[0].host);
    struct secrets keys;
    int code = 0;

    if (config->cluster_key_file[0] != '\0')
        code = tls_read_keys(&keys, os, config->cluster_key_file, error);
    if (code < 0 || files.certificate[0] == '\0')
        return code;
    struct tls_context *server = tls_server_new(os, &files, error);
    code = server == NULL ? error->code : 0;
    tls_context_free(server);
    return code;
}

int node_check_certificate(struct os *os, const struct config *config, const char *host,
                           struct error *error)
{
    const char *file = config->certificate_file;
    struct tls_certificate certificate;
    char text[TLS_MISTAKE_MAX];

    if (file[0] == '\0')
        return 0;
    int code = tls_certificate_read(os, file, host, &certificate, error);
    if (code < 0 || tls_certificate_mistake(&certificate, host, os_wall_ms(os), text) == NULL)
        return code;
    return error_set(error, -EKEYREJECTED, "CertificateFile: clients will not accept %s: it %s",
                     file, text);
}
