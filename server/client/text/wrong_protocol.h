/* Detects other protocols on a connection that uses the text protocol, and also RESP if the
 * connection did not begin with it (session.h). The first bytes decide, so that nothing after them
 * is taken for a command. This matters because a web page can make a browser send any text as the
 * body of a request, and because the values of Redis and memcached clients are text too. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/client/text/field.h"

enum foreign_front {
    FOREIGN_NONE,      /* probably a line of text */
    FOREIGN_NEED_MORE, /* at least one more byte is needed */
    FOREIGN_SKIPPED,   /* skip `used` bytes: a byte-order mark or telnet command (RFC 854) */
    FOREIGN_PROTOCOL,  /* another protocol, named in `expected` */
};

/* Checks the front of a line. `expected` is a static text. */
enum foreign_front foreign_front(const uint8_t *bytes, size_t size, size_t *used,
                                 const char **expected);

/* Looks for " HTTP/", which is at the end of the first line of each HTTP request. The line may come
 * in pieces: `state` is 0 before the first piece, and FOREIGN_HTTP once it is found. */
#define FOREIGN_HTTP 6u
unsigned foreign_find_http(unsigned state, const uint8_t *bytes, size_t size);
extern const char foreign_http[]; /* the error for HTTP clients */

/* Whether a value may follow a line with an unknown command. That is so if a number follows the
 * key, as in the commands of memcached and in a mistyped `set`. */
bool foreign_may_carry_value(const struct line *line);
