#include "cli/net/addresses.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define ITEM_SHOWN_MAX 80
#define ENCRYPTED "tls://"

static int add(const char *text, size_t size, struct places *places, struct error *error)
{
    char item[PLACE_TEXT_MAX];
    struct place *place = &places->items[places->count];

    if (places->count == PLACES_MAX)
        return error_set(error, -EINVAL, "more than %d addresses", PLACES_MAX);
    (void)snprintf(item, sizeof item, "%.*s", (int)size, text);
    if (size >= sizeof item || !config_parse_address(item, place->host, &place->port))
        return error_set(error, -EINVAL,
                         "'%.*s' is not HOST:PORT, or [ADDRESS]:PORT for IPv6, with the "
                         "ClientPort of a node",
                         size < ITEM_SHOWN_MAX ? (int)size : ITEM_SHOWN_MAX, text);
    places->count++;
    return 0;
}

int places_parse(const char *text, struct places *places, struct error *error)
{
    int code = 0;

    places->count = 0;
    places->are_encrypted = false;
    for (const char *at = text; code == 0 && at != NULL;) {
        if (strncmp(at, ENCRYPTED, sizeof ENCRYPTED - 1) == 0) { /* once, or before each */
            places->are_encrypted = true;
            at += sizeof ENCRYPTED - 1;
        }
        size_t size = strcspn(at, ",");
        code = add(at, size, places, error);
        at = at[size] == ',' ? at + size + 1 : NULL;
    }
    return code;
}

void places_of_config(const struct config *config, struct places *places)
{
    places->are_encrypted = false;
    places->count = config->server_count;
    for (int i = 0; i < config->server_count; i++) {
        memcpy(places->items[i].host, config->servers[i].host, OS_HOST_MAX);
        places->items[i].port = config->servers[i].client_port;
    }
}

const char *place_text(const struct place *place, char text[static PLACE_TEXT_MAX])
{
    bool needs_brackets = strchr(place->host, ':') != NULL;

    (void)snprintf(text, PLACE_TEXT_MAX, "%s%s%s:%u", needs_brackets ? "[" : "", place->host,
                   needs_brackets ? "]" : "", (unsigned)place->port);
    return text;
}
