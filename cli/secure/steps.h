/* What `raftkv secure` tells an operator to do next, as commands and lines to paste. */
#pragma once

#include <stdio.h>

#include "cli/cli.h"

struct steps {
    const struct config *config;
    const char *folder; /* its full path */
    /* Hosts of other machines that need the folder; borrowed. */
    const char *hosts[CONFIG_SERVERS_MAX];
    int host_count;
    bool has_new_cluster_key;
};

/* The full path of the folder. Returns `full`. */
const char *steps_full(const char *folder, char full[static CONFIG_PATH_MAX]);
/* The folder as server.json can name it: if it is below that file's folder, the path from there. */
const char *steps_short(const char *folder, const struct config *config);

/* Fills it in, and asks the system which hosts of server.json are this machine. `folder` is the full
 * path, and borrowed. */
void steps_find(struct steps *steps, const struct cli *cli, const char *folder);

/* How to copy the folder to the other machines; nothing if there are none. */
void steps_print_copies(FILE *file, const struct steps *steps);
/* The lines for server.json. */
void steps_print_lines(FILE *file, const struct steps *steps);
/* The line that lets the nodes of a machine read their files again. `ports`: those for clients, of all
 * nodes. */
void steps_print_reload(FILE *file, bool are_services, const uint16_t *ports, int count);
