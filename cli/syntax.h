/* The options of `raftkv`, and the shape of a row in its table of commands (commands.h). */
#pragma once

#include <stdint.h>

struct cli;

enum cli_option {
    /* Options of every command. */
    OPTION_CONNECT,
    OPTION_CONFIG,
    OPTION_CA,
    OPTION_CERT,
    OPTION_PASSWORD_FILE,
    OPTION_USER,
    OPTION_TIMEOUT,
    OPTION_HELP,
    OPTION_VERSION,
    /* Options of the commands whose `options` have their bit. */
    OPTION_OUTPUT,
    OPTION_DATABASE,
    OPTION_LONG,
    OPTION_RAW,
    OPTION_NULL,
    OPTION_TTL,
    OPTION_LEARNER,
    OPTION_CONTENT,
    OPTION_NODE,
    OPTION_CLIENTS,
    OPTION_SECONDS,
    OPTION_SIZE,
    OPTION_ROUND_TRIP,
    OPTION_FLUSH,
    OPTION_YES,
    OPTION_FROM,
    OPTION_NEW_PASSWORD,
    OPTION_NAME,
    OPTION_TO,
    OPTION_COUNT
};
#define OPTION_COMMON_COUNT (OPTION_VERSION + 1)

struct cli_option_row {
    const char *name;  /* with its dashes: "--output" */
    char letter;       /* the short form: 'o' for -o; 0: none */
    const char *value; /* what the help calls the value; NULL: the option takes no value */
    const char *words; /* all possible values, separated by spaces; NULL: any value */
    const char *text;
};
extern const struct cli_option_row cli_options[OPTION_COUNT];

enum cli_group { GROUP_DATA, GROUP_CLUSTER, GROUP_SECURE, GROUP_FILES, GROUP_CHECKS, GROUP_COUNT };

struct cli_command {
    const char *name; /* one word or two: "get", "member add" */
    /* The arguments: "KEY [VALUE]". Those in brackets are optional, and "..." allows any number
     * more. Shells complete file names for FILE and FOLDER. */
    const char *arguments;
    enum cli_group group;
    uint32_t options;         /* bits 1 << enum cli_option, without the common options */
    int (*run)(struct cli *); /* returns an exit code (cli.h) */
    const char *text;         /* what the command does, in a few words */
    const char *more;         /* more sentences, with '\n' between paragraphs; or NULL */
};

/* Names that etcdctl, consul, kubectl and redis-cli have for our commands, each with a hint. */
struct cli_habit {
    const char *words; /* separated by spaces */
    const char *hint;
};

/* All commands. The parser and the line editor get this as an argument: the table refers to the
 * function of each command, and some of those parse lines themselves. */
struct cli_syntax {
    const struct cli_command *commands;
    int command_count;
    const struct cli_habit *habits;
    int habit_count;
};
