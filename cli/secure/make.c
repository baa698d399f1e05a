/* `raftkv secure init`, `renew` and `user`: make keys and certificates, and say what to do with
 * them. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/secure/authority.h"
#include "cli/secure/folder.h"
#include "cli/secure/names.h"
#include "cli/secure/run.h"
#include "cli/secure/steps.h"
#include "server/base/date.h"

/* Besides the hosts of the nodes: tools on their machines use them. */
#define LOCAL_NAMES "localhost,127.0.0.1,::1"
/* If `raftkv` shows it to a node, it is that of no user: their names have no spaces. */
#define NODE_NAME "raftkv node"

/* Adds the hosts of server.json, and of --name. Returns 0, or an exit code after printing the
 * reason. */
static int add_names(struct cli *cli, struct names *names)
{
    const char *more = cli_value(cli, OPTION_NAME);
    struct error error;
    int code = 0;

    for (int i = 0; i < cli->config.server_count && code == 0; i++)
        code = names_add(names, cli->config.servers[i].host, &error);
    if (code == 0)
        code = names_add(names, LOCAL_NAMES, &error);
    if (code == 0 && more != NULL)
        code = names_add(names, more, &error);
    return code == 0 ? 0 : cli_say(CLI_MISUSED, "%s", error.text);
}

/* What a node shows: its certificate, and who has signed it. So `raftkv` trusts the certificates of
 * all nodes, even while they are renewed one after the other. */
struct shown {
    char text[2 * TLS_PEM_MAX];
};

static void show(const struct tls_identity *node, const struct authority *authority,
                 struct shown *shown)
{
    (void)snprintf(shown->text, sizeof shown->text, "%s%s", node->certificate,
                   authority->identity.certificate);
}

static void print_reload(const struct config *config)
{
    uint16_t ports[CONFIG_SERVERS_MAX];

    for (int i = 0; i < config->server_count; i++)
        ports[i] = config->servers[i].client_port;
    steps_print_reload(stdout, strcmp(config->file, CONFIG_SERVICE_FILE) == 0, ports,
                       config->server_count);
}

static const char *day(uint64_t unix_ms, char text[static DATE_SIZE])
{
    (void)date_text(unix_ms, text);
    text[DATE_DAY] = '\0';
    return text;
}

/* The end of a sentence about a certificate. */
static void print_names(const struct names *names, uint64_t ends_ms)
{
    char text[NAMES_TEXT_MAX], date[DATE_SIZE];

    printf("for %s, valid until %s.\n", names_text(names, text), day(ends_ms, date));
}

/* -- The first ones ---------------------------------------------------------------------------- */

/* Refuses a folder that has any of the files. */
static int check_absent(const char *folder, const struct folder_file *files, int count)
{
    char path[FOLDER_PATH_MAX], found[FOLDER_FILES_MAX * 20] = "";
    size_t used = 0;

    for (int i = 0; i < count; i++)
        if (access(folder_path(folder, files[i].name, path), F_OK) == 0)
            used += (size_t)snprintf(found + used, sizeof found - used, "%s%s",
                                     used > 0 ? ", " : "", files[i].name);
    if (used == 0)
        return 0;
    return cli_say(CLI_NO,
                   "'%s' has %s already, and nothing was changed. For another certificate: raftkv "
                   "secure renew",
                   folder, found);
}

static void print_first_steps(const struct cli *cli, const char *folder, bool has_new_cluster_key)
{
    char full[CONFIG_PATH_MAX];
    struct steps steps;
    int number = 1;

    steps_find(&steps, cli, steps_full(folder, full));
    steps.has_new_cluster_key = has_new_cluster_key;
    if (steps.host_count > 0) {
        printf("\n%d. Copy them to the other machines, but for " FOLDER_AUTHORITY_KEY
               ", which signs new certificates, and which no node needs:\n",
               number++);
        steps_print_copies(stdout, &steps);
    }
    printf("\n%d. In server.json, on all machines, add this after the first {\n", number++);
    steps_print_lines(stdout, &steps);
    printf("\n%d. Let the nodes read it, on all machines:\n     ", number++);
    print_reload(&cli->config);
    printf("\nFrom then on, clients may speak TLS, and need not. They trust the nodes by\n"
           "%s/" FOLDER_AUTHORITY ", which is no secret. `raftkv secure status` says who\n"
           "does not speak TLS yet, and how to close the cluster.\n",
           full);
}

int run_secure_init(struct cli *cli)
{
    char folder[CONFIG_PATH_MAX], key[TLS_CLUSTER_KEY_MAX + 1];
    struct authority authority;
    struct tls_identity node;
    struct names names = { 0 };
    struct shown shown;
    struct error error;
    uint64_t ends_ms;

    int code = folder_find(cli, folder);
    if (code != 0)
        return code;
    const struct folder_file files[] = {
        { FOLDER_AUTHORITY, authority.identity.certificate, true },
        { FOLDER_AUTHORITY_KEY, authority.identity.key, false },
        { FOLDER_KEY, node.key, true },
        { FOLDER_CERTIFICATE, shown.text, true },
        { FOLDER_CLUSTER_KEY, key, true },
    };
    /* a cluster that has a key keeps it */
    const bool needs_cluster_key = cli->config.cluster_key_file[0] == '\0';
    const int count = FOLDER_FILES_MAX - !needs_cluster_key;
    code = check_absent(folder, files, count);
    if (code != 0 && cli->config.certificate_file[0] == '\0') /* they are not in use yet */
        print_first_steps(cli, folder, needs_cluster_key);
    if (code == 0)
        code = add_names(cli, &names);
    if (code == 0 && tls_make_cluster_key(key, &error) < 0)
        code = cli_say(CLI_NOT_DONE, "%s", error.text);
    if (code == 0)
        code = authority_make(cli, &authority);
    if (code == 0)
        code = authority_sign(cli, &authority, NODE_NAME, &names, &node, &ends_ms);
    if (code != 0)
        return code;
    (void)strcat(key, "\n");
    show(&node, &authority, &shown);
    code = folder_write(cli, folder, files, count);
    if (code != 0)
        return code;
    printf("Made '%s': keys, and a certificate ", folder);
    print_names(&names, ends_ms);
    print_first_steps(cli, folder, needs_cluster_key);
    return CLI_DONE;
}

/* -- Another one ------------------------------------------------------------------------------- */

/* Adds the names of the certificate that there is; of none, if it was lost. */
static int add_old_names(const char *folder, struct names *names)
{
    char path[FOLDER_PATH_MAX], text[2 * TLS_PEM_MAX], hosts[NAMES_TEXT_MAX];
    struct error error;

    if (access(folder_path(folder, FOLDER_CERTIFICATE, path), F_OK) < 0)
        return 0;
    int code = folder_read(folder, FOLDER_CERTIFICATE, text, sizeof text);
    if (code != 0)
        return code;
    if (tls_read_hosts(text, hosts, sizeof hosts, &error) < 0 ||
        (hosts[0] != '\0' && names_add(names, hosts, &error) < 0))
        return cli_say(CLI_MISUSED, "%s: %s", path, error.text);
    return 0;
}

static void print_authority(const struct authority *authority, const struct steps *steps)
{
    char date[DATE_SIZE];

    if (authority->has_next)
        printf("\nThe authority itself ends on %s. Give clients the new %s/" FOLDER_AUTHORITY "\n"
               "before that day: it has the next one too.\n",
               day(authority->ends_ms, date), steps->folder);
    else if (authority->is_new)
        printf("\nA new authority has signed it. Clients need the new %s/" FOLDER_AUTHORITY ".\n",
               steps->folder);
    else
        printf("\nClients notice nothing: the authority, which they trust, is the same until %s.\n",
               day(authority->ends_ms, date));
}

int run_secure_renew(struct cli *cli)
{
    char folder[CONFIG_PATH_MAX], full[CONFIG_PATH_MAX];
    struct authority authority;
    struct tls_identity node;
    struct names names = { 0 };
    struct shown shown;
    struct steps steps;
    uint64_t ends_ms;
    /* Until a node has found both, it keeps the old ones: they do not fit together. */
    const struct folder_file files[] = { { FOLDER_KEY, node.key, true },
                                         { FOLDER_CERTIFICATE, shown.text, true } };

    int code = folder_find(cli, folder);
    if (code == 0)
        code = add_names(cli, &names);
    if (code == 0)
        code = add_old_names(folder, &names);
    if (code == 0)
        code = authority_open(cli, folder, &authority);
    if (code == 0)
        code = authority_sign(cli, &authority, NODE_NAME, &names, &node, &ends_ms);
    if (code != 0)
        return code;
    show(&node, &authority, &shown);
    code = folder_write(cli, folder, files, 2);
    if (code != 0)
        return code;
    steps_find(&steps, cli, steps_full(folder, full));
    printf("Made a new certificate ");
    print_names(&names, ends_ms);
    if (steps.host_count > 0)
        printf("\nCopy it to the other machines:\n");
    steps_print_copies(stdout, &steps);
    printf("\nNodes take it within a minute; at once with:\n     ");
    print_reload(&cli->config);
    print_authority(&authority, &steps);
    return CLI_DONE;
}

/* -- Users ------------------------------------------------------------------------------------- */

#define USER_MAX 64 /* characters of a common name */

int run_secure_user(struct cli *cli)
{
    const char *user = cli->arguments.words[0];
    char folder[CONFIG_PATH_MAX], full[CONFIG_PATH_MAX], file[USER_MAX + 8], date[DATE_SIZE];
    struct authority authority;
    struct tls_identity made;
    struct shown shown;
    uint64_t ends_ms;
    const struct folder_file files[] = { { file, shown.text, false } };

    if (user[0] == '\0' || strlen(user) > USER_MAX || strpbrk(user, " /\r\n") != NULL)
        return cli_say(CLI_MISUSED, "the name of a user has 1 to %d bytes, without spaces and /",
                       USER_MAX);
    (void)snprintf(file, sizeof file, "%s.pem", user);
    if (access(file, F_OK) == 0)
        return cli_say(CLI_NO, "'%s' exists already, and was not changed", file);
    int code = folder_find(cli, folder);
    if (code == 0)
        code = authority_open(cli, folder, &authority);
    if (code == 0)
        code = authority_sign(cli, &authority, user, NULL, &made, &ends_ms);
    if (code != 0)
        return code;
    (void)snprintf(shown.text, sizeof shown.text, "%s%s", made.certificate, made.key);
    code = folder_write(cli, ".", files, 1);
    if (code != 0)
        return code;
    printf("%s lets a client in as the user %s until %s: keep it secret.\n", file, user,
           day(ends_ms, date));
    if (cli->config.client_ca_file[0] == '\0')
        printf("Nodes accept it with this in server.json: \"ClientCAFile\": \"%s/" FOLDER_AUTHORITY
               "\"\n",
               steps_short(steps_full(folder, full), &cli->config));
    return CLI_DONE;
}
