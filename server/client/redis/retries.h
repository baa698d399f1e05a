/* What Redis's client libraries do by themselves after an error, and how a node makes that safe.
 *
 *     they meet                    and then
 *     CLUSTERDOWN, TRYAGAIN        go-redis sends the pipeline again, if that is its first reply
 *     LOADING                      the same; redis-py takes it for a broken connection, at any place
 *     a broken connection          Sentinel clients ask for the master again, and only then. go-redis
 *                                  and redis-py send the whole pipeline again, ioredis and Lettuce
 *                                  the requests without a reply
 *     any other error              they pass it on; a Celery worker exits
 *
 * So there are these rules:
 *
 *   - After one of those three words, no write of the connection takes effect. Later ones are refused,
 *     and the connection is closed. If a later write is pending already, the word is NOTDONE instead,
 *     which no library knows.
 *   - A node that has had no leader for long closes all connections, so that clients look elsewhere.
 *     It replies to greetings (PING; AUTH and HELLO, if they need a leader) with LOADING, so that
 *     clients and balancers take it for a node that is down. New connections stay until they are
 *     refused something: otherwise clients that have no other node would connect without end.
 *   - A connection is closed between two pipelines, since a write with a reply may be repeated
 *     otherwise. The protocol does not show where one ends. It is taken to have ended when all that
 *     has arrived has its reply, RETRIES_LOOK_NS or more after the last write's. Nor is it closed
 *     between WATCH or MULTI and EXEC: a library that connects again would run the rest unguarded.
 *   - A blocking pop that is refused for lack of a leader, or whose outcome is unknown, gets no error:
 *     the connection is closed, as when a Redis dies. To repeat it does no harm, since an element that
 *     was taken for it is put back. But not after a write in the same pipeline. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/list.h"
#include "server/client/request.h"

struct client;
struct clients;

#define RETRIES_LOOK_NS 100000000u /* between two looks at a connection that is to be closed */
#define RETRIES_LOOKS_MAX 50       /* then it is closed, even if its client never pauses */

/* The retry state of one connection. */
struct retries {
    uint32_t until_write; /* the number of pending requests up to the last write among them */
    bool has_written;     /* the owner has taken a write of the current pipeline */
    bool is_lone_pop; /* the request is a blocking pop, with no write before it in its pipeline */
    bool is_refusing; /* after an error `refusal`, all its writes get the same */
    enum reply_error refusal;

    struct list_link in_leaving; /* it is to be closed; ordered by `look_ns` */
    uint64_t look_ns;
    uint32_t looks;
};

/* Call it before a request is parsed. The connection core calls the other hooks: protocol.h. */
void retries_on_parse(struct client *client);

/* Call it for an error of the node that is about to be sent. Returns its first word; NULL: the
 * connection is closed instead. */
const char *retries_choose_word(struct client *client, const struct reply *reply);
/* Call it after sending TRYAGAIN in another way. */
void retries_on_tryagain(struct client *client);
/* Refuses a PING and returns true if the node has had no leader for long. */
bool retries_refuse_ping(struct client *client);

/* Call it once a turn. Closes the connections that are due. */
void retries_turn(struct clients *clients);
uint64_t retries_deadline_ns(const struct clients *clients); /* 0: none */
