/* The session of a connection that speaks RESP: its settings, its transaction, and the keys that it
 * watches. input.c passes requests to this layer, which turns them into requests for the node.
 * Requests about the connection, or about the server without its store, are handled here
 * (commands/).
 *
 * WATCH asks the node for the versions of keys, and EXEC sends them with the commands. So the
 * check whether a key has changed is made where the commands are applied, even if the leader has
 * changed. Applications do not expect WATCH to fail, and some libraries hide its error. So after
 * a refused WATCH, EXEC runs nothing. */
#pragma once

#include "server/base/buffer.h"
#include "server/base/list.h"
#include "server/client/redis/lookup.h"
#include "server/client/redis/receipts.h"
#include "server/client/redis/resp.h"
#include "server/client/redis/retries.h"

struct client;

#define SESSION_NAME_MAX 64
/* Clients use this version to find out which commands the server has. */
#define SESSION_REDIS_VERSION "7.0.0"

enum subscription_kind { OF_CHANNELS, OF_PATTERNS, OF_SHARDS, SUBSCRIPTION_KINDS };

/* Encoded arguments for a later op. */
struct session_list {
    uint8_t *bytes;
    size_t size, capacity;
    uint32_t count;
};

struct session {
    enum resp_version version;
    struct resp_progress progress;
    struct resp_rest rest;
    char name[SESSION_NAME_MAX + 1], library[SESSION_NAME_MAX + 1];

    /* Elements of the current reply so far, less those that they announce: 1 once it is complete. */
    uint64_t reply_balance;
    size_t whole; /* minimum size of the current request, so that it is read at once */
    bool
        select_failed; /* SELECT has failed, and the client has not yet selected another database */
    bool select_failed_before; /* between MULTI and EXEC: SELECT had failed before MULTI */
    uint32_t database;
    uint32_t queued_database; /* between MULTI and EXEC: the database of the next command */
    bool is_in_multi;
    bool is_aborted;            /* a command between MULTI and EXEC was refused */
    bool is_watch_refused;      /* the next EXEC replies as if a watched key had changed */
    bool has_script;            /* the queued commands include a script */
    uint64_t *memory;           /* counter for the memory of these lists, shared by all clients */
    struct session_list queued; /* the ops since MULTI */
    struct session_list own;    /* queued commands that need no store, with encoded arguments */
    /* The replies to `own`, from EXEC on. An empty one: the command runs when its placeholder is
     * reached. */
    struct session_list replies;
    size_t own_offset, replies_offset; /* the next of each, while EXEC's reply arrives */
    size_t replies_size;               /* the size of all these replies */
    struct buffer *aside;              /* collects replies; NULL: they go to the client */
    struct session_list watched;       /* keys, each followed by its version */
    /* The arguments of WATCH or SUBSCRIBE, while the node's reply to it is awaited. */
    struct session_list asked;
    size_t asked_offset;                     /* the next key whose version arrives */
    void (*on_reply)(struct client *client); /* runs when that reply is complete; NULL: WATCH */
    enum subscription_kind subscribes_to;    /* SUBSCRIBE: the kind of channels */
    bool is_muted; /* the node's next reply is for this layer, not for the client */
    struct list_link subscriptions;          /* in their order */
    uint32_t subscribed[SUBSCRIPTION_KINDS]; /* the number of each kind */
    struct list_link in_subscribers;         /* while it has subscriptions */
    struct client *client;
    struct retries retries;
    struct receipts receipts;

    const struct command_input *input;  /* the command that is handled now; NULL: none */
    const struct member_lines *members; /* while the command is handled (sentinel.c) */

    bool is_silent; /* CLIENT REPLY OFF */
    int skips; /* CLIENT REPLY SKIP: how many requests get no reply, the current one included */

    /* For CLIENT LIST. */
    uint64_t began_ns, last_ns;
    const struct command *last; /* NULL: none */
};

static inline bool session_is_subscriber(const struct session *session)
{
    return is_linked(&session->in_subscribers);
}

/* -- Replies ----------------------------------------------------------------------------------- */

/* Whether the client wants no reply to the current request. */
bool session_is_silent(const struct session *session);

/* These send elements of a reply of this layer. session_put() sends bytes that are already RESP. */
void session_put(struct client *client, const void *bytes, size_t size);
void session_print(struct client *client, const struct kv_reply *element); /* even if silent */
void session_reply(struct client *client, enum kv_reply_type type);
void session_reply_number(struct client *client, int64_t number);
void session_reply_bytes(struct client *client, const void *bytes, size_t size);
void session_reply_text(struct client *client, const char *text); /* as a bulk string */
/* Sends text for people, which has its own type in RESP 3. */
void session_reply_lines(struct client *client, const void *bytes, size_t size);
void session_reply_pair(struct client *client, const char *name, const char *value); /* two texts */
void session_reply_status(struct client *client, const char *word);
void session_reply_array(struct client *client, int64_t count);
void session_reply_set(struct client *client, int64_t count); /* an array in RESP 2 */
/* `count` pairs follow: a map in RESP 3, an array of both in RESP 2. */
void session_reply_map(struct client *client, int64_t count);
void session_reply_error(struct client *client, const char *text); /* "ERR …" */

/* -- connection.c ------------------------------------------------------------------------ */

/* These handle commands that need no request to the node, or make it themselves. Nothing else is
 * pending. When they return, the command has its reply or its request is passed to the node. */
session_handler session_ping, session_echo, session_hello, session_auth, session_select;
session_handler session_quit, session_reset, session_time, session_function, session_cluster;
session_handler session_multi, session_exec, session_discard, session_watch, session_unwatch;
session_handler session_wait;
/* These ask the node for the lines of status or members. session_put_status() or
 * session_put_members() then replies to the command, before this returns. */
session_handler session_ask_status, session_ask_members, session_ask_sentinel;
/* For commands that always have the same reply and change nothing: makes an op that returns it
 * (struct command, `make`). */
const char *session_make_constant(const struct command *command, const struct command_input *input,
                                  struct command_scratch *scratch, struct request *request);
/* Reads the database that SELECT names. Returns NULL, or an error, which the session remembers. */
const char *session_try_database(struct client *client, const struct kv_argument *argument,
                                 uint32_t *database);
/* Makes an op that replies with an error, for a queued command with wrong arguments. */
void session_make_error(const struct command_input *input, struct command_scratch *scratch,
                        const char *error, struct request *request);
/* Stores a name that appears in lists, so it may have no space or control character. Returns false
 * if it is not valid: see session_bad_name. */
bool session_keep_name(char *name, const struct kv_argument *argument);
extern const char session_bad_name[];
/* A subcommand: `COMMAND WORD …`. The last row of a table has no name. */
struct subcommand {
    const char *name;
    int arity; /* as for a command; counts both names */
    session_handler *run;
};
/* Checks the subcommand and the number of its arguments before anything is done, as Redis does.
 * Returns NULL or an error. */
const char *session_check_subcommand(const struct command *command,
                                     const struct command_input *input,
                                     struct command_scratch *scratch);
/* Checks and runs a subcommand. */
session_handler session_run_subcommand;
/* Refuses an unknown subcommand, or replies to HELP with the command's summary. */
session_handler session_refuse_subcommand;

/* Whether this layer handles the command with this subcommand, and not the store. */
bool session_handles(const struct command *command, const struct command_input *input);

/* -- command.c: COMMAND --------------------------------------------------------------- */

session_handler session_describe;
extern const struct subcommand session_command[];

/* -- acl.c: ACL ------------------------------------------------------------------------ */

extern const struct subcommand session_acl[];
/* Runs a command that this layer handles, once the node knows enough of the users for it
 * (client_await_users()). */
enum step session_run_handler(struct client *client, const struct command *command,
                              const struct command_input *input);
/* -- client.c: CLIENT ------------------------------------------------------------------ */

extern const struct subcommand session_client[];

/* -- info.c: CONFIG, INFO, MEMORY and OBJECT ------------------------------------------- */

extern const struct subcommand session_config[];
extern const struct subcommand session_memory[];
extern const struct subcommand session_object[];
/* Always empty, but tools ask for them. */
extern const struct subcommand session_slowlog[];
extern const struct subcommand session_latency[];
/* A node's id in the form of a Redis run id. */
#define SESSION_RUN_ID_SIZE 41
void session_print_run_id(uint64_t id, char run_id[static SESSION_RUN_ID_SIZE]);
/* Replies to the command that asked for the node's status. */
void session_put_status(struct client *client, const char *lines);

/* -- refusal_log.c -------------------------------------------------------------------------------- */

/* As client_note_limit(), for the command with this name. */
void session_note_limit(const struct client *client, const struct kv_argument *name,
                        const char *error);

/* -- multi.c ----------------------------------------------------------------------------- */

/* Queues a request between MULTI and EXEC. */
void session_queue(struct client *client, const struct request *request);
/* Queues a command that needs no store, and a placeholder for its reply. */
void session_queue_own(struct client *client, const struct command_input *input);
/* If `element` is such a placeholder, sends that command's reply and returns true. */
bool session_put_own_reply(struct client *client, const struct kv_reply *element);
/* Forgets these commands and their replies, when the transaction is over. */
void session_forget_own(struct session *session);
void session_forget_watched(struct session *session);
void session_release_lists(struct session *session);
void session_end_multi(struct session *session); /* also forgets the watched keys */
/* Passes the internal read of WATCH or SUBSCRIBE to the node, and keeps the command's arguments in
 * `asked` until the reply. No other request is handled before. */
enum step session_ask_about(struct client *client, const struct command_input *input,
                            const struct request *request);
/* While the reply to WATCH or SUBSCRIBE arrives: stores versions, and returns true, since `element`
 * is not for the client, unless it is an error that refuses WATCH. */
bool session_consumes_reply(struct session *session, const struct kv_reply *element);
