/* What all RESP connections of a node share: `redis` in struct clients. Private to redis/. */
#pragma once

#include "server/client/connection.h"
#include "server/client/redis/session.h"
#include "server/os/os.h"

/* Memory that all sessions of a node share for the current request. */
struct session_memory {
    struct command_scratch scratch;
    struct kv_argument *arguments;
    uint32_t argument_capacity;
    uint8_t *line; /* RESP_LINE_SIZE_MAX bytes */
    uint64_t requests;
};
/* The commands whose refusal was logged. */
#define REFUSALS_MAX 128
#define REFUSALS_NAME_SIZE 32
struct refusals {
    uint32_t count;
    struct refusal {
        char name[REFUSALS_NAME_SIZE];
        bool is_limit;
    } logged[REFUSALS_MAX];
};

#define SENTINEL_SERVICE_MAX 64 /* longest service name that is stored */

/* What this node's clients have asked and learned. */
struct sentinel {
    char leader[OS_HOST_MAX + 8];         /* "HOST PORT"; "": not known yet */
    char asked[SENTINEL_SERVICE_MAX + 1]; /* the first service name that a client asked for */
    bool has_noted_another;
};

struct redis {
    struct session_memory memory;
    struct refusals refusals;
    struct sentinel sentinel;
    struct subscriptions *subscriptions; /* pubsub/subscriptions.h */
    uint32_t events;                     /* notify-keyspace-events, a bit for each letter */
    struct list_link leaving;            /* sessions that are to be closed: retries.h */
    struct list_link quiet;              /* all awaited receipts: receipts.h */
    const char *why_leaderless;          /* clients_set_leaderless() */
};
