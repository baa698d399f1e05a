#include "cli/net/addresses.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define ITEM_SHOWN_MAX 80
#define ENCRYPTED "tls://"

static int add(const char *text, size_t size, struct addresses *addresses, struct error *error)
{
    char item[ADDRESS_TEXT_MAX];
    struct address *address = &addresses->items[addresses->count];

    if (addresses->count == ADDRESSES_MAX)
        return error_set(error, -EINVAL, "more than %d addresses", ADDRESSES_MAX);
    (void)snprintf(item, sizeof item, "%.*s", (int)size, text);
    if (size >= sizeof item || !config_parse_address(item, address->host, &address->port))
        return error_set(error, -EINVAL,
                         "'%.*s' is not HOST:PORT, or [ADDRESS]:PORT for IPv6, with the "
                         "ClientPort of a node",
                         size < ITEM_SHOWN_MAX ? (int)size : ITEM_SHOWN_MAX, text);
    addresses->count++;
    return 0;
}

int addresses_parse(const char *text, struct addresses *addresses, struct error *error)
{
    int code = 0;

    addresses->count = 0;
    addresses->are_encrypted = false;
    for (const char *at = text; code == 0 && at != NULL;) {
        if (strncmp(at, ENCRYPTED, sizeof ENCRYPTED - 1) == 0) { /* once, or before each */
            addresses->are_encrypted = true;
            at += sizeof ENCRYPTED - 1;
        }
        size_t size = strcspn(at, ",");
        code = add(at, size, addresses, error);
        at = at[size] == ',' ? at + size + 1 : NULL;
    }
    return code;
}

void addresses_of_config(const struct config *config, struct addresses *addresses)
{
    addresses->are_encrypted = false;
    addresses->count = config->server_count;
    for (int i = 0; i < config->server_count; i++) {
        memcpy(addresses->items[i].host, config->servers[i].host, OS_HOST_MAX);
        addresses->items[i].port = config->servers[i].client_port;
    }
}

const char *address_text(const struct address *address, char text[static ADDRESS_TEXT_MAX])
{
    bool needs_brackets = strchr(address->host, ':') != NULL;

    (void)snprintf(text, ADDRESS_TEXT_MAX, "%s%s%s:%u", needs_brackets ? "[" : "", address->host,
                   needs_brackets ? "]" : "", (unsigned)address->port);
    return text;
}
