/* The commands of `raftkv` and their options, in one table. The command line is parsed by it, and
 * the help, the man page and the shell completions are made from it (help.h, generate.h).
 *
 * To add a command, add a row to commands.c in its group, and declare its function below. */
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

extern const char cli_description[]; /* describes the program, in sentences */
extern const struct cli_option_row cli_options[OPTION_COUNT];
extern const char *const cli_groups[GROUP_COUNT]; /* the headings of the groups */
extern const struct cli_command cli_commands[];
extern const int cli_command_count;

/* Names that etcdctl, consul, kubectl and redis-cli have for our commands, each with a hint. */
struct cli_habit {
    const char *words; /* separated by spaces */
    const char *hint;
};
extern const struct cli_habit cli_habits[];
extern const int cli_habit_count;

struct cli_exit_row {
    int code;
    const char *text;
};
extern const struct cli_exit_row cli_exits[];
extern const int cli_exit_count;

/* What the commands run. Each returns an exit code (cli.h). */
int run_bench(struct cli *cli);
int run_cas(struct cli *cli);
int run_check_config(struct cli *cli);
int run_check_disk(struct cli *cli);
int run_del(struct cli *cli);
int run_export(struct cli *cli);
int run_get(struct cli *cli);
int run_hash(struct cli *cli);
int run_hset(struct cli *cli);
int run_import(struct cli *cli);
int run_member_add(struct cli *cli);
int run_member_list(struct cli *cli);
int run_member_promote(struct cli *cli);
int run_member_remove(struct cli *cli);
int run_member_replace(struct cli *cli);
int run_recover(struct cli *cli);
int run_sadd(struct cli *cli);
int run_rpush(struct cli *cli);
int run_xadd(struct cli *cli);
int run_zadd(struct cli *cli);
int run_scan(struct cli *cli);
int run_secure_init(struct cli *cli);
int run_secure_renew(struct cli *cli);
int run_secure_status(struct cli *cli);
int run_secure_user(struct cli *cli);
int run_set(struct cli *cli);
int run_snapshot_check(struct cli *cli);
int run_snapshot_restore(struct cli *cli);
int run_snapshot_save(struct cli *cli);
int run_status(struct cli *cli);
int run_top(struct cli *cli);
int run_transfer(struct cli *cli);
int run_ttl(struct cli *cli);
int run_user_add(struct cli *cli);
int run_user_delete(struct cli *cli);
int run_user_import(struct cli *cli);
int run_user_list(struct cli *cli);
int run_user_set(struct cli *cli);
int run_verify(struct cli *cli);
int run_watch(struct cli *cli);
