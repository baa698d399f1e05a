/* A node: it connects Raft, the store, the storage, peers and clients. It has one thread and no
 * global state: many nodes may run in one process, each with its own `struct os`.
 *
 *     struct node *node = node_new(os, &config, id, NULL, &code, &error);
 *     while (node_turn(node))
 *         ;
 *     code = node_exit_code(node);
 *     node_free(node); */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/error.h"
#include "server/config/config.h"
#include "server/os/os.h"

struct node; /* opaque */

/* Options of the command line, most for a first start. All zero: none. */
struct node_options {
    const char *join_host; /* a member of the cluster to join; NULL: join none */
    uint16_t join_port;    /* the port at which that member listens for other nodes */
    /* the backup to begin with; NULL: none. Not together with join_host */
    const char *restore_file;
    const char *folder;    /* the working directory; NULL: unknown */
    bool is_spawned;       /* server-spawner restarts the process when it ends */
    uint32_t breath_steps; /* steps of work between two looks at the clock; 0: NODE_BREATH_STEPS */
};

/* Opens the ports, loads the data directory and starts to listen. `config` is borrowed while the
 * node lives; `id` is one of its servers; `options` may be NULL. Returns NULL on failure, with
 * `error` and `exit_code` set (see below). */
struct node *node_new(struct os *os, const struct config *config, uint32_t id,
                      const struct node_options *options, int *exit_code, struct error *error);

/* Runs one turn of the loop: waits until there is something to do, and does it. Returns false when
 * the node has stopped: see node_exit_code(). */
bool node_turn(struct node *node);

/* Whether SIGHUP has arrived since the last call: the caller should read the configuration
 * again. */
bool node_wants_config(struct node *node);
/* Call it after reading the configuration again. `changes`: what has changed in `config`, which the
 * node borrows. `error`: why nothing has changed; or NULL. */
void node_on_config(struct node *node, const struct config_changes *changes,
                    const struct error *error);

/* Why the node stopped: NODE_EXIT_OK after SIGTERM or SIGINT; NODE_EXIT_FAILED after a system error
 * that a restart may solve; NODE_EXIT_REFUSED if a restart would not help; NODE_EXIT_REMOVED, only
 * under the spawner, after SIGTERM or SIGINT if the node was removed from the cluster. */
#define NODE_EXIT_OK 0
#define NODE_EXIT_FAILED 1
#define NODE_EXIT_REFUSED 2
#define NODE_EXIT_REMOVED 3
int node_exit_code(const struct node *node);

void node_free(struct node *node); /* accepts NULL */

/* Checks the files that the configuration names, except the data, as a start would. Returns 0, or
 * -errno with `error` set. */
int node_check_files(struct os *os, const struct config *config, struct error *error);
/* Whether clients will accept the certificate, if there is one, from a node at `host`. It starts in
 * any case. Returns as above. */
int node_check_certificate(struct os *os, const struct config *config, const char *host,
                           struct error *error);

/* -- Users (docs/acl.md), checked as a node does ----------------------------------------------- */

#define NODE_RULE_MAX 16384u /* bytes of a rule */

/* These return NULL, or why it is no name of a user, or no rule. `text` gets the rule as nodes store
 * it, with the hash in the place of a password; "": it means nothing here. */
const char *node_check_user(const char *name);
const char *node_read_rule(const char *rule, char text[static NODE_RULE_MAX + 1]);

/* -- Files of a node that does not run --------------------------------------------------------- */

/* Receives messages, line by line, and the progress of the work. */
struct node_listener {
    void *context;
    void (*on_line)(void *context, const char *line);
    void (*on_progress)(void *context, uint64_t bytes, uint64_t of);
};

/* Checks the data directory of a node that does not run, and changes nothing. The lines tell what
 * is there and what is wrong; `on_progress` may be NULL. Returns NODE_EXIT_OK: no damage;
 * NODE_EXIT_FAILED: there is damage, the first in `error`; NODE_EXIT_REFUSED: the directory could
 * not be checked. */
int node_verify(struct os *os, const struct config *config, uint32_t id,
                const struct node_listener *listener, struct error *error);

/* Reads a whole backup of `snapshot save`; the lines tell what is in it. Returns 0, or -errno with
 * the reason; -EBADMSG: it is damaged. */
int node_check_backup(struct os *os, const char *file, const struct node_listener *listener,
                      struct error *error);
/* Creates the data directory of node `id` from a backup, as --restore does. The next start begins a
 * new cluster with it. Returns 0, or -errno with the reason; -EEXIST: the directory is in use, and
 * was not changed. */
int node_restore_backup(struct os *os, const struct config *config, uint32_t id, const char *file,
                        const struct node_listener *listener, struct error *error);
