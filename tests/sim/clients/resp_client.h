/* A client that speaks RESP and asks for what takes more than one request, or more than one key: WATCH, transactions,
 * scripts, scans. One thing at a time, of any node; the oracle hears of each, and of what came of it. Checks S24.
 *
 *     resp_client_turn_to(client, node, port);
 *     resp_client_watch(client, &keys);
 *     resp_client_exec(client, ops, count);        MULTI, the operations, EXEC: in one piece
 *     resp_client_scan(client, 0, 10);              the next piece of its scan, or the first one of a new scan
 *
 * Each is followed by `ended`, which must not ask for more at once. What is watched is forgotten with the connection; a
 * scan goes on at any node. */
#pragma once

#include "tests/sim/machine/net.h"
#include "tests/sim/rules/oracle.h"

struct resp_client; /* opaque */

struct resp_client_options {
    struct net *net;
    struct trace *trace;
    struct oracle *oracle;
    int number; /* as in struct op */
    bool is_encrypted;
    /* Of WATCH and SCAN the ends are the same, without EXEC_CHANGED. */
    void (*ended)(void *context, enum exec_end end);
    void *context;
};

struct resp_client *resp_client_new(const struct resp_client_options *options);
void resp_client_free(struct resp_client *client); /* accepts NULL */

/* From now on it asks this node: by the connection that it has there, or a new one. */
void resp_client_turn_to(struct resp_client *client, int node, uint16_t port);
/* The connection ends; so does what is under way, with no call of `ended`. */
void resp_client_hang_up(struct resp_client *client);
bool resp_client_is_busy(const struct resp_client *client);

void resp_client_watch(struct resp_client *client, const struct oracle_watch *keys);
bool resp_client_watches(const struct resp_client *client);
/* `ops` are numbered and have `is_in_exec`. */
void resp_client_exec(struct resp_client *client, const struct op *ops, int count);
/* EVAL: as oracle_script_asked(). A delete has a value too, to be known by. */
void resp_client_eval(struct resp_client *client, const struct op *ops, int count,
                      const struct oracle_compare *compare);
/* `keys`: about how many. A scan goes on in the database in which it has begun. */
void resp_client_scan(struct resp_client *client, uint32_t database, uint64_t keys);
bool resp_client_scans(const struct resp_client *client); /* there is more to come */
void resp_client_ask_collections(struct resp_client *client,
                                 const struct collections_request *request);
