/* Addresses at which nodes accept clients, HOST:PORT, and lists of them. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/error.h"
#include "server/config/config.h"

#define ADDRESSES_MAX 32 /* twice as many as a cluster has members */

#define ADDRESSES_LOCAL_CONFIG "./server.json"

struct address {
    char host[OS_HOST_MAX]; /* a name or a numeric address, IPv6 without brackets */
    uint16_t port;
};

struct addresses {
    bool are_encrypted; /* the list says that the nodes speak TLS */
    int count;
    struct address items[ADDRESSES_MAX];
};

/* Reads a list such as "a:9000,b:9000,[::1]:9000", or "tls://a:9000,b:9000". Returns 0, or -EINVAL
 * with the reason. */
int addresses_parse(const char *text, struct addresses *addresses, struct error *error);
/* Lists the servers of server.json. */
void addresses_of_config(const struct config *config, struct addresses *addresses);

#define ADDRESS_TEXT_MAX (OS_HOST_MAX + 9)
/* Writes HOST:PORT, or [ADDRESS]:PORT for IPv6. Returns `text`. */
const char *address_text(const struct address *address, char text[static ADDRESS_TEXT_MAX]);
