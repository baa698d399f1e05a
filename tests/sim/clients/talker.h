/* A simulated connection that speaks RESP: it sends text, and passes on whole values. Where the workload has
 * TLS, every other one is encrypted. */
#pragma once

#include "tests/sim/clients/resp_session.h"
#include "tests/sim/clients/wire.h"

#define TALKER_IN_SIZE 65536u
#define TALKER_OUT_SIZE 16384u

struct talker {
    const struct resp_sessions_options *options;
    void *owner;
    /* `bytes` are valid until it returns. It may hang up. */
    void (*on_value)(void *owner, const char *bytes, size_t size);
    /* The node has closed the connection. `was_sent`: all that was said has left. */
    void (*on_closed)(void *owner, bool was_sent);

    struct net_end *end; /* NULL: there is no connection */
    struct wire *wire;   /* what encrypts it; or NULL */
    uint32_t connections;
    int node;
    char out[TALKER_OUT_SIZE];
    size_t out_size, handed;
    bool is_at_end; /* of the last connection: all that the node has sent has come */
    uint8_t in[TALKER_IN_SIZE];
    size_t in_size;
};

void talker_connect(struct talker *talker, int node);
void talker_say(struct talker *talker, const char *text); /* all that was said before has left */
void talker_leave(struct talker *talker); /* says no more, and hears what still comes */
void talker_hang_up(struct talker *talker);
