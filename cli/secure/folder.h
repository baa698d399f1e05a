/* The folder with the keys and certificates of a cluster, beside server.json. An operator has it
 * whole; each node has it without the authority's key.
 *
 *     cluster.key          the nodes prove themselves to each other by it
 *     ca.crt, ca.key       the authority: clients trust whom it has signed
 *     node.crt, node.key   what all nodes show to clients
 *
 * ca.crt can have several certificates, and ca.key the key of each that still signs. The first ones
 * belong together, and sign. */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "cli/cli.h"

#define FOLDER_CLUSTER_KEY "cluster.key"
#define FOLDER_AUTHORITY "ca.crt"
#define FOLDER_AUTHORITY_KEY "ca.key"
#define FOLDER_CERTIFICATE "node.crt"
#define FOLDER_KEY "node.key"

#define FOLDER_PATH_MAX (CONFIG_PATH_MAX + 64)

/* Finds the folder: that of --to, or `secure` beside server.json. Returns 0, or an exit code after
 * printing the reason. */
int folder_find(struct cli *cli, char folder[static CONFIG_PATH_MAX]);
/* The path of a file in it. Returns `path`. */
const char *folder_path(const char *folder, const char *name, char path[static FOLDER_PATH_MAX]);
/* Reads a file of less than `size` bytes as lines of text. Returns like folder_find(). */
int folder_read(const char *folder, const char *name, char *text, size_t size);

#define FOLDER_FILES_MAX 5
struct folder_file {
    const char *name, *text;
    bool is_for_nodes;
};

/* Writes files: all of them, or none. Everyone can read ca.crt and node.crt, whatever the umask; the
 * others only their owner. An old file is replaced at once, in the order of `files`, so that nobody
 * finds a part of one. Makes the folder if there is none.
 *
 * If root does it, a file belongs to the user of the old one; a new one for nodes to the user whom
 * they run as, who has their data. Returns like folder_find(). */
int folder_write(struct cli *cli, const char *folder, const struct folder_file *files, int count);
