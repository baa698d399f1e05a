/* What all commands of `raftkv` share: their arguments, the addresses of the nodes, and messages to
 * the user. */
#pragma once

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>

#include "cli/arguments.h"
#include "cli/net/addresses.h"
#include "cli/net/connection.h"
#include "server/base/error.h"
#include "server/config/config.h"

/* Exit codes. cli_exits in commands.c describes them for users. */
enum cli_exit {
    CLI_DONE = 0,
    CLI_NO = 1,        /* the answer is no: no such key, another version, refused */
    CLI_NOT_DONE = 2,  /* not possible now; nothing has changed */
    CLI_UNCERTAIN = 3, /* a write may or may not have been carried out */
    CLI_MISUSED = 64,  /* the command line is wrong, or a file that it names */
};

#define CLI_PASSWORD_SIZE_MAX 4096

struct cli_terminal {
    bool is_output; /* stdout is a terminal */
    bool is_ascii;  /* stdout is a terminal that does not display UTF-8 */
    /* Escape sequences; "" if the output has no colours. */
    const char *red, *green, *bold, *plain;
};

/* The width of the terminal; 0 if stdout is no terminal, or does not tell. */
int cli_columns(void);

struct resp_client;

struct cli {
    struct os *os;
    struct arguments arguments; /* of the command that is running */
    struct cli_terminal terminal;
    struct network network;
    uint64_t timeout_ns; /* how long to wait for an answer that should come at once */
    bool reads_lines;    /* commands are read from stdin, so no command may read it */
    /* Set by cli_find_nodes(). */
    struct addresses addresses;
    bool has_config;
    struct config config;
    const char *user; /* whose password it is; NULL: of the default user. Borrowed */
    char password[CLI_PASSWORD_SIZE_MAX]; /* "": no password */
    struct resp_client *client;           /* made by resp_client_of() */
};

/* Reads the options that all commands share. Returns 0, or an exit code after printing the
 * reason. */
int cli_begin(struct cli *cli, struct os *os, const struct arguments *arguments);
void cli_end(struct cli *cli);

/* Sends the password, in the text protocol. It must not be "". */
void cli_log_in(const struct cli *cli, struct connection *connection);

/* Finds the nodes: in --connect, --config, RAFTKV_CONNECT, or the server.json of this folder or of
 * the installed service. Returns 0, or an exit code after printing the reason. */
int cli_find_nodes(struct cli *cli);
/* Reads the file of --config, or the default server.json. Returns like cli_find_nodes(). */
int cli_read_config(struct cli *cli);
/* Reads argument `i` as the id of a node that server.json lists. Returns 0, or an exit code after
 * printing the reason. */
int cli_read_server(struct cli *cli, int i, uint32_t *id);

/* Prints one of several words in a line, for a reader at a terminal or for the next program. */
void cli_print_word(const struct cli *cli, const uint8_t *bytes, size_t size);

/* The value of an option; NULL if it was not given. */
const char *cli_value(const struct cli *cli, enum cli_option option);
uint64_t cli_deadline_ns(const struct cli *cli); /* `timeout_ns` from now */

/* Sets the handler of SIGINT, SIGTERM and SIGHUP. Ignored signals stay ignored, so that nohup
 * works. */
void cli_on_ending(void (*handler)(int signal));
/* Blocks these signals. `before` gets the mask to restore. */
void cli_hold_endings(sigset_t *before);
/* Whether one of them has arrived while they were blocked. */
bool cli_has_ending(void);

/* Prints a line on stderr. Quoted data cannot move the cursor: control characters become '?'.
 * Returns `code`. */
int cli_say(int code, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Puts "line NUMBER: " before all further messages, which are about that line of the input. 0 ends
 * it. */
void cli_say_of_line(unsigned long number);
