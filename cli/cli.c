#include "cli/cli.h"

#include <errno.h>
#include <langinfo.h>
#include <locale.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/terminal/escape.h"
#include "cli/terminal/line_reader.h"
#include "cli/terminal/progress.h"
#include "kv/types/acl.h"
#include "server/os/os_linux.h"

#define TIMEOUT_MS 5000
#define NS_PER_MS 1000000u
#define LINE_MAX_SIZE 4096

void cli_print_word(const struct cli *cli, const uint8_t *bytes, size_t size)
{
    if (cli_value(cli, OPTION_RAW) != NULL)
        (void)fwrite(bytes, 1, size, stdout);
    else if (cli->terminal.is_output)
        escape_print_word(stdout, bytes, size, cli->terminal.is_ascii);
    else
        escape_print_argument(stdout, bytes, size, false);
}

const char *cli_value(const struct cli *cli, enum cli_option option)
{
    return cli->arguments.values[option];
}

uint64_t cli_deadline_ns(const struct cli *cli)
{
    return os_now_ns(cli->os) + cli->timeout_ns;
}

/* Global, as stderr is: 0, or the line of the input that messages are about. */
static unsigned long line_number;

void cli_say_of_line(unsigned long number)
{
    line_number = number;
}

int cli_say(int code, const char *format, ...)
{
    char line[LINE_MAX_SIZE];
    va_list arguments;
    int size = 0;

    if (line_number != 0)
        size = snprintf(line, sizeof line, "line %lu: ", line_number);
    va_start(arguments, format);
    size += vsnprintf(line + size, sizeof line - (size_t)size, format, arguments);
    va_end(arguments);
    size_t left = size < 0 ? 0 : (size_t)size < sizeof line ? (size_t)size : sizeof line - 1;
    (void)fflush(stdout); /* earlier output stays above the message */
    (void)fputs("raftkv: ", stderr);
    for (const char *at = line; left > 0;) {
        size_t count = escape_printable((const uint8_t *)at, left, false);
        (void)fwrite(count > 0 || *at == '\n' ? at : "?", 1, count > 0 ? count : 1, stderr);
        left -= count > 0 ? count : 1;
        at += count > 0 ? count : 1;
    }
    if (isatty(STDERR_FILENO) == 1 && size < PROGRESS_WIDTH)
        (void)fprintf(stderr, "%*s", PROGRESS_WIDTH - size, "");
    (void)fputc('\n', stderr);
    return code;
}

/* -- Signals ----------------------------------------------------------------------------------- */

static const int endings[] = { SIGINT, SIGTERM, SIGHUP };
#define ENDING_COUNT (sizeof endings / sizeof endings[0])

void cli_on_ending(void (*handler)(int signal))
{
    for (size_t i = 0; i < ENDING_COUNT; i++)
        if (signal(endings[i], handler) == SIG_IGN)
            (void)signal(endings[i], SIG_IGN);
}

void cli_hold_endings(sigset_t *before)
{
    sigset_t held;

    (void)sigemptyset(&held); /* these calls cannot fail: the signals exist */
    for (size_t i = 0; i < ENDING_COUNT; i++)
        (void)sigaddset(&held, endings[i]);
    (void)sigprocmask(SIG_BLOCK, &held, before);
}

bool cli_has_ending(void)
{
    sigset_t waiting;
    bool has_one = false;

    (void)sigpending(&waiting);
    for (size_t i = 0; i < ENDING_COUNT; i++)
        has_one |= sigismember(&waiting, endings[i]) == 1;
    return has_one;
}

/* -- The terminal ------------------------------------------------------------------------------ */

static void inspect_terminal(struct cli_terminal *terminal)
{
    const char *no_color = getenv("NO_COLOR"), *type = getenv("TERM");
    bool is_dumb = type == NULL || strcmp(type, "dumb") == 0;

    (void)setlocale(LC_CTYPE, "");
    terminal->is_output = isatty(STDOUT_FILENO) == 1;
    terminal->is_ascii = terminal->is_output && strcmp(nl_langinfo(CODESET), "UTF-8") != 0;
    bool has_colours = terminal->is_output && !is_dumb && (no_color == NULL || no_color[0] == '\0');
    terminal->red = has_colours ? "\033[31m" : "";
    terminal->green = has_colours ? "\033[32m" : "";
    terminal->bold = has_colours ? "\033[1m" : "";
    terminal->plain = has_colours ? "\033[0m" : "";
}

int cli_columns(void)
{
    struct winsize size;

    return ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) < 0 ? 0 : size.ws_col;
}

int cli_begin(struct cli *cli, struct os *os, const struct arguments *arguments)
{
    const char *timeout = arguments->values[OPTION_TIMEOUT];
    uint64_t timeout_ms = TIMEOUT_MS;

    *cli = (struct cli){ .os = os, .arguments = *arguments };
    network_init(&cli->network, os);
    inspect_terminal(&cli->terminal);
    if (timeout != NULL && (!arguments_seconds(timeout, &timeout_ms) || timeout_ms == 0))
        return cli_say(CLI_MISUSED, "--timeout: '%s' is no number of seconds above 0", timeout);
    cli->timeout_ns = timeout_ms * NS_PER_MS;
    return 0;
}

void cli_end(struct cli *cli)
{
    network_release(&cli->network);
}

/* -- The addresses of the nodes ---------------------------------------------------------------- */

/* Returns the file of --config, or ./server.json as raftkv-server does. If that does not exist, it
 * returns the server.json of the installed service, if there is one. */
static const char *config_file(const struct cli *cli)
{
    const char *file = cli_value(cli, OPTION_CONFIG);

    if (file != NULL)
        return file;
    bool is_service =
        access(ADDRESSES_LOCAL_CONFIG, F_OK) < 0 && access(CONFIG_SERVICE_FILE, F_OK) == 0;
    return is_service ? CONFIG_SERVICE_FILE : ADDRESSES_LOCAL_CONFIG;
}

int cli_read_config(struct cli *cli)
{
    struct error error;

    if (cli->has_config)
        return 0;
    if (config_read(cli->os, config_file(cli), &cli->config, &error) < 0)
        return cli_say(CLI_MISUSED, "%s", error.text);
    cli->has_config = true;
    return 0;
}

int cli_read_server(struct cli *cli, int i, uint32_t *id)
{
    const char *word = cli->arguments.words[i];
    uint64_t number;

    int code = cli_read_config(cli);
    if (code != 0)
        return code;
    if (!arguments_number(word, 0, INT32_MAX, &number) ||
        config_find(&cli->config, (uint32_t)number) == NULL)
        return cli_say(CLI_MISUSED, "%s: Servers: no server has the Id %s", cli->config.file, word);
    *id = (uint32_t)number;
    return 0;
}

/* The password is the first line of the file. */
static int read_password(struct cli *cli, const char *name)
{
    struct line_reader reader = { 0 };
    FILE *file = fopen(name, "re");
    const char *reason = NULL;

    int code = file != NULL ? line_reader_next(&reader, file) : -errno;
    size_t size = code > 0 ? strcspn(reader.line, "\r") : 0;
    if (code < 0)
        reason = line_reader_reason(code);
    else if (size == 0)
        reason = "its first line is empty";
    else if (strlen(reader.line) < reader.size || size >= sizeof cli->password)
        reason = "its first line is no text, or too long";
    else
        memcpy(cli->password, reader.line,
               size); /* cli->password was all zero, so it stays terminated */
    line_reader_release(&reader);
    if (file != NULL)
        (void)fclose(file);
    return reason == NULL
               ? 0
               : cli_say(CLI_MISUSED, "cannot read the password in '%s': %s", name, reason);
}

void cli_log_in(const struct cli *cli, struct connection *connection)
{
    const char *const parts[] = { cli->user == NULL ? "auth" : "login ",
                                  cli->user == NULL ? "" : cli->user, " ", cli->password, "\r\n" };

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        connection_send(connection, parts[i], strlen(parts[i]));
}

/* An empty variable counts as one that is not set. */
static const char *find_variable(const char *name)
{
    const char *value = getenv(name);

    return value != NULL && *value != '\0' ? value : NULL;
}

static int take_password(struct cli *cli, const char *password)
{
    if (strlen(password) >= sizeof cli->password || strpbrk(password, "\r\n") != NULL)
        return cli_say(CLI_MISUSED, "RAFTKV_PASSWORD has more than one line, or is too long");
    memcpy(cli->password, password, strlen(password) + 1);
    return 0;
}

/* The PasswordFile of server.json has passwords of the default user alone. */
static int find_password(struct cli *cli)
{
    const char *file = cli_value(cli, OPTION_PASSWORD_FILE);
    const char *password = find_variable("RAFTKV_PASSWORD");

    if (file != NULL)
        return read_password(cli, file);
    if (password != NULL)
        return take_password(cli, password);
    if (cli_value(cli, OPTION_CERT) != NULL)
        return 0; /* that says who the user is */
    if (cli->user != NULL)
        return cli_say(CLI_MISUSED, "the password of user '%s' is missing: give --password-file",
                       cli->user);
    /* Users without access to the server's password file can still give --password-file. */
    if (cli->has_config && cli->config.password_file[0] != '\0' &&
        access(cli->config.password_file, R_OK) == 0)
        return read_password(cli, cli->config.password_file);
    return 0;
}

static int find_user(struct cli *cli)
{
    const char *user = cli_value(cli, OPTION_USER);

    if (user == NULL)
        user = find_variable("RAFTKV_USER");
    if (user != NULL && (*user == '\0' || strpbrk(user, " \r\n") != NULL))
        return cli_say(CLI_MISUSED, "--user: the name of a user has no space in it");
    if (user != NULL && strcmp(user, KV_DEFAULT_USER) != 0)
        cli->user = user;
    return 0;
}

/* Prepares encrypted connections, if --connect or --ca asks for them, or server.json names a
 * certificate. `file` has those that are trusted; NULL: those that the system trusts. */
static int trust(struct cli *cli, const char *file)
{
    const char *certificate = cli_value(cli, OPTION_CERT);
    const struct config *config = &cli->config;
    struct tls_files files = { .authorities = file,
                               .certificate = certificate,
                               .key = certificate };
    struct error error;

    if (certificate == NULL && cli->has_config && config->needs_client_certificate &&
        access(config->certificate_key_file, R_OK) == 0) { /* we may do what the nodes do */
        files.certificate = config->certificate_file;
        files.key = config->certificate_key_file;
    }

    if (certificate != NULL && os_linux_is_public(certificate))
        (void)cli_say(0, "warning: everyone on this machine can read the key in '%s'", certificate);
    cli->network.tls = file == config->certificate_file
                           ? tls_client_new_beside(cli->os, &files, &error)
                           : tls_client_new(cli->os, &files, &error);
    if (cli->network.tls != NULL)
        return 0;
    const char *key = strstr(error.text, "File: "); /* of a node's server.json */
    return cli_say(CLI_MISUSED, "%s", key != NULL ? key + 6 : error.text);
}

/* With a server.json, who stands in the nodes' own certificate file is trusted: those who may not
 * read it can still give --ca. */
static int find_certificate(struct cli *cli, const char *file)
{
    const struct config *config = &cli->config;
    bool is_asked =
        file != NULL || cli_value(cli, OPTION_CERT) != NULL || cli->addresses.are_encrypted;
    bool is_named = cli->has_config && config->certificate_file[0] != '\0' &&
                    config->client_tls != CONFIG_TLS_OFF;

    if (file == NULL && is_named && access(config->certificate_file, R_OK) == 0)
        file = config->certificate_file;
    else if (is_named && !is_asked && config->client_tls == CONFIG_TLS_REQUIRE)
        return cli_say(CLI_MISUSED,
                       "the nodes want TLS, and '%s' cannot be read: see --ca, or do it as the "
                       "user who may read it",
                       config->certificate_file);
    if (!is_asked && file == NULL)
        return 0;
    cli->network.may_be_plain = !is_asked && config->client_tls != CONFIG_TLS_REQUIRE;
    return trust(cli, file);
}

/* RAFTKV_CA belongs to RAFTKV_CONNECT: the nodes of a server.json may have no certificate. */
static const char *find_authorities(const struct cli *cli, bool has_list)
{
    const char *file = cli_value(cli, OPTION_CA);
    bool is_from_variable = has_list && cli_value(cli, OPTION_CONNECT) == NULL;

    return file == NULL && (is_from_variable || cli->addresses.are_encrypted)
               ? find_variable("RAFTKV_CA")
               : file;
}

int cli_find_nodes(struct cli *cli)
{
    const char *list = cli_value(cli, OPTION_CONNECT), *from = "--connect";
    struct error error;
    int code = 0;

    if (cli->addresses.count > 0)
        return 0;
    if (list == NULL && cli_value(cli, OPTION_CONFIG) == NULL) {
        list = getenv("RAFTKV_CONNECT");
        from = "RAFTKV_CONNECT";
    }
    if (list != NULL && addresses_parse(list, &cli->addresses, &error) < 0)
        return cli_say(CLI_MISUSED, "%s: %s", from, error.text);
    if (list == NULL && cli_value(cli, OPTION_CONFIG) == NULL && access(config_file(cli), F_OK) < 0)
        return cli_say(CLI_MISUSED,
                       "which nodes? Give --connect HOST:PORT,... or --config FILE, or set "
                       "RAFTKV_CONNECT");
    if (list == NULL || cli_value(cli, OPTION_CONFIG) != NULL)
        code = cli_read_config(cli);
    if (code != 0)
        return code;
    if (list == NULL)
        addresses_of_config(&cli->config, &cli->addresses);
    code = find_user(cli);
    if (code == 0)
        code = find_certificate(cli, find_authorities(cli, list != NULL));
    return code == 0 ? find_password(cli) : code;
}
