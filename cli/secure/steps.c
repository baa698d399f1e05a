#include "cli/secure/steps.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "cli/secure/folder.h"
#include "cli/status/facts.h"
#include "cli/status/status.h"

/* Whether `host` is this machine: then we could listen there. `has_names` is cleared once no name
 * server answers, so that only one of them is waited for. */
static bool is_here(struct os *os, const char *host, bool *has_names)
{
    struct os_address addresses[OS_ADDRESSES_MAX];
    int count = os_address_parse(os, host, 0, &addresses[0]) == 0 ? 1 : -EAGAIN;

    if (config_is_loopback(host))
        return true;
    if (count < 0 && *has_names) {
        count = os_resolve(os, host, 0, addresses);
        *has_names = count > 0 || count == -ENOENT;
    }
    int fd = count > 0 ? os_bind(os, &addresses[0]) : count;
    if (fd >= 0)
        (void)os_close(os, fd);
    return fd >= 0;
}

static bool is_listed(const struct steps *steps, const char *host)
{
    for (int i = 0; i < steps->host_count; i++)
        if (strcasecmp(steps->hosts[i], host) == 0)
            return true;
    return false;
}

const char *steps_full(const char *folder, char full[static CONFIG_PATH_MAX])
{
    char *real = realpath(folder, NULL);

    (void)snprintf(full, CONFIG_PATH_MAX, "%s", real != NULL ? real : folder);
    free(real);
    return full;
}

void steps_find(struct steps *steps, const struct cli *cli, const char *folder)
{
    bool has_names = true;

    *steps = (struct steps){ .config = &cli->config, .folder = folder };
    for (int i = 0; i < cli->config.server_count; i++) {
        const char *host = cli->config.servers[i].host;
        if (!is_listed(steps, host) && !is_here(cli->os, host, &has_names))
            steps->hosts[steps->host_count++] = host;
    }
}

void steps_print_copies(FILE *file, const struct steps *steps)
{
    const char *slash = strrchr(steps->folder, '/');
    const struct survey_text parent = { slash == steps->folder ? "/" : steps->folder,
                                        slash == steps->folder ? 1 : (int)(slash - steps->folder) };
    const struct survey_text name = { slash + 1, (int)strlen(slash + 1) };
    char where[4 * CONFIG_PATH_MAX + 3], what[4 * CONFIG_PATH_MAX + 3];

    (void)facts_quote(parent, where, sizeof where);
    (void)facts_quote(name, what, sizeof what);
    for (int i = 0; i < steps->host_count; i++)
        (void)fprintf(file,
                      "     tar -C %s -c --exclude=" FOLDER_AUTHORITY_KEY
                      " %s | ssh %s tar -C %s -xp\n",
                      where, what, steps->hosts[i], where);
}

const char *steps_short(const char *folder, const struct config *config)
{
    const char *slash = strrchr(config->file, '/');
    char beside[CONFIG_PATH_MAX];

    (void)snprintf(beside, sizeof beside, "%.*s",
                   slash == NULL ? 1 : (int)(slash - config->file) + 1,
                   slash == NULL ? "." : config->file);
    char *real = realpath(beside, NULL);
    size_t size = real == NULL ? 0 : strlen(real);
    bool is_below = size > 1 && strncmp(folder, real, size) == 0 && folder[size] == '/';
    free(real);
    return is_below ? folder + size + 1 : folder;
}

static void print_key(FILE *file, const char *key, const char *folder, const char *name)
{
    char path[FOLDER_PATH_MAX];

    (void)fprintf(file, "\"%s\": ", key);
    (void)folder_path(folder, name, path);
    status_print_json_text(file, (struct survey_text){ path, (int)strlen(path) });
    (void)fputs(",", file);
}

void steps_print_lines(FILE *file, const struct steps *steps)
{
    const char *folder = steps_short(steps->folder, steps->config);

    (void)fputs("     ", file);
    if (steps->has_new_cluster_key) {
        print_key(file, "ClusterKeyFile", folder, FOLDER_CLUSTER_KEY);
        (void)fputs(" \"PeerTls\": \"allow\",\n     ", file);
    }
    print_key(file, "CertificateFile", folder, FOLDER_CERTIFICATE);
    (void)fputs(" ", file);
    print_key(file, "CertificateKeyFile", folder, FOLDER_KEY);
    (void)fputs("\n", file);
}

/* Processes are found by their ports, since other clusters may run on the same machine. */
void steps_print_reload(FILE *file, bool are_services, const uint16_t *ports, int count)
{
    const char *before = "kill -HUP $(ss -Hltnp";

    if (are_services) {
        (void)fputs("systemctl reload 'raftkv@*'\n", file);
        return;
    }
    for (int i = 0; i < count; i++) {
        int same = 0;
        while (ports[same] != ports[i])
            same++;
        if (same == i)
            (void)fprintf(file, "%s sport = :%u", before, (unsigned)ports[i]);
        before = " or";
    }
    (void)fputs(" | grep -oP 'raftkv-server\",pid=\\K\\d+')\n", file);
}
