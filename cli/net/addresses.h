/* Addresses at which nodes accept clients, HOST:PORT, and lists of them. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/error.h"
#include "server/config/config.h"

#define PLACES_MAX 32 /* twice as many as a cluster has members */

#define PLACES_LOCAL_CONFIG "./server.json"

struct place {
    char host[OS_HOST_MAX]; /* a name or a numeric address, IPv6 without brackets */
    uint16_t port;
};

struct places {
    bool are_encrypted; /* the list says that the nodes speak TLS */
    int count;
    struct place items[PLACES_MAX];
};

/* Reads a list such as "a:9000,b:9000,[::1]:9000", or "tls://a:9000,b:9000". Returns 0, or -EINVAL
 * with the reason. */
int places_parse(const char *text, struct places *places, struct error *error);
/* Lists the servers of server.json. */
void places_of_config(const struct config *config, struct places *places);

#define PLACE_TEXT_MAX (OS_HOST_MAX + 9)
/* Writes HOST:PORT, or [ADDRESS]:PORT for IPv6. Returns `text`. */
const char *place_text(const struct place *place, char text[static PLACE_TEXT_MAX]);
