/* Simulated clients: what they ask, of whom, and what they make of the answers. One session is one
 * client of the workload; it follows redirects, gives up after a time, tries elsewhere, and tells the
 * oracle of every request and outcome. How a request reaches a node is the transport's business: the text
 * protocol over simulated sockets (text_client.h), or what a test puts in its place. */
#pragma once

#include "tests/sim/clients/op.h"
#include "tests/sim/machine/links.h"
#include "tests/sim/machine/machine.h"
#include "tests/sim/machine/random.h"
#include "tests/sim/machine/timeline.h"
#include "tests/sim/rules/oracle.h"

/* What clients do beside requests about single keys. A run has some of it: a feature that is always on keeps
 * others from their rare states (Groce and others, "Swarm Testing", 2012). */
enum feature {
    FEATURE_TRANSACTIONS = 1 << 0,
    FEATURE_SCRIPTS = 1 << 1,
    FEATURE_SCANS = 1 << 2,
    FEATURE_COLLECTIONS = 1 << 3,
    FEATURE_EXPIRY = 1 << 4,
    FEATURE_WAITS = 1 << 5,
    FEATURE_MESSAGES = 1 << 6,
    FEATURE_CHANGES = 1 << 7,
    FEATURE_USERS = 1 << 8,
    FEATURE_TLS = 1 << 9,
    FEATURE_PIPELINES = 1 << 10,
    FEATURE_FULL_STORE = 1 << 11,   /* StoreBytes is small, and pipelines reach it */
    FEATURE_LONG_WORK = 1 << 12,    /* some steps of commands take seconds */
    FEATURE_LONG_SCRIPTS = 1 << 13, /* in pipelines */
    FEATURES_ALL = (1 << 14) - 1,
};

struct workload { /* drawn by the plan */
    uint32_t features;
    int clients;
    int keys;       /* few: contention; names are "k<number>" */
    bool same_slot; /* all keys in one slot of the store: names are "{s}k<number>" */
    uint32_t get, getm, set, cas, del; /* weights */
    uint32_t expire;                   /* per mille of writes that carry a ttl of 1 .. ttl_s_max */
    uint32_t ttl_s_max;
    uint32_t noreply; /* per mille of writes */
    uint32_t value_bytes_max;
    bool is_encrypted;     /* half of the connections */
    uint32_t large;        /* per mille of values that are not small; 0: 100 */
    int pipeline_max;      /* requests under way on one connection */
    uint64_t think_ns_max; /* between requests */
    uint64_t timeout_ns;   /* then the outcome is unknown */
    uint32_t slow_reader, half_close, hang_up, garbage; /* per mille of connections */
    bool any_node;   /* asks any node, not only the supposed leader */
    uint32_t resp;   /* per mille of clients that speak RESP */
    int transactors; /* more clients, which do (resp_session.h) */
    int workers;     /* and some that wait for elements (worker.h) */
    int idlers;      /* more of these, which only wait, and for long */
    int pipelines;   /* and some that send all kinds of requests at once (pipeline.h) */
    bool has_users;  /* some log in as users, whose rights others change */
};

static inline bool workload_has(const struct workload *workload, uint32_t features)
{
    return (workload->features & features) == features;
}

/* The name of a key, from 0 to `keys` - 1. */
void workload_key(const struct workload *workload, int key, char name[OP_KEY_MAX]);

struct sessions; /* opaque: all clients of a world */

/* How a request reaches a node: returns false if it certainly did not. */
struct transport {
    void *context;
    bool (*submit)(void *context, int client, int node, const struct op *op);
};

struct sessions *sessions_new(const struct workload *workload, int node_count,
                              struct timeline *timeline, struct oracle *oracle, struct trace *trace,
                              uint64_t seed, const struct transport *transport);
void sessions_free(struct sessions *sessions);
/* The outcome of a request; `leader` is the node that a redirect named, -1: none. */
void sessions_on_outcome(struct sessions *sessions, uint64_t op_number,
                         const struct outcome *outcome, int leader);
/* A number for a request of somebody else, who hears of its outcome by himself. */
uint64_t sessions_reserve(struct sessions *sessions);
void sessions_start(struct sessions *sessions);
/* From now on a request that is asked of one of `nodes` (a bit each) must be answered before the client
 * gives up: rule L2. */
void sessions_expect_answers(struct sessions *sessions, uint32_t nodes);
/* Fails the run if that was so of a request that was sent to `node` at `sent_ns`, and has been given up. */
void sessions_on_timeout(const struct sessions *sessions, int node, uint64_t sent_ns);
/* Whether one that was asked of `nodes` from `from_ns` on and before `until_ns` is still open. */
bool sessions_wait_since(const struct sessions *sessions, uint32_t nodes, uint64_t from_ns,
                         uint64_t until_ns);
/* Clients have got another list of addresses: a bit for each node that is in it; at first all are. */
void sessions_list(struct sessions *sessions, uint32_t nodes);
/* This one, or the next that is in the list. */
int sessions_find_node(const struct sessions *sessions, uint64_t node);
/* No new requests; those under way end. */
void sessions_stop(struct sessions *sessions);
bool sessions_idle(const struct sessions *sessions); /* nothing under way */
/* Requests have rising numbers: that of the next; and the highest that was answered with success. */
uint64_t sessions_asked(const struct sessions *sessions);
uint64_t sessions_newest_acked(const struct sessions *sessions);
