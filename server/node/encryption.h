/* Keys and certificates, for links to the other nodes and for clients. They are read at the start, on
 * SIGHUP, and once a minute: programs that renew certificates tell nobody. What cannot be read then
 * changes nothing, and is logged once. */
#pragma once

#include <stdint.h>

#include "server/base/error.h"
#include "server/os/os.h"

struct config;
struct node;

struct node_encryption {
    uint64_t read_ns;      /* when the files were read last */
    struct error fault[2]; /* what was wrong with those for nodes, and for clients */
};

/* Reads the files at the start. 0 or -errno, with `error` set. */
int node_start_encryption(struct node *node, struct error *error);
/* Reads them again, and applies the configuration. */
void node_read_encryption(struct node *node);
/* Logs the files with keys that all users of the machine can read. A start has warned of them too. */
void node_warn_of_public_keys(struct node *node);
/* Call it once a turn. */
void node_watch_encryption(struct node *node);
uint64_t node_encryption_deadline_ns(const struct node *node); /* 0: there are no files */

/* Why clients do not accept the node's certificate; NULL: they do, or there is none. `text` has room
 * for TLS_MISTAKE_MAX. */
const char *node_certificate_mistake(const struct node *node, char *text);
/* Why the certificate that the files have now is not used; NULL: it is, or there is none. */
const char *node_certificate_fault(const struct node *node);
/* Reads all files, as a start would. 0 or -errno, with `error` set. */
int node_check_encryption(struct os *os, const struct config *config, struct error *error);
