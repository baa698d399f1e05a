/* A blocked client as the leader sees it. Private to leader_queue.c, which keeps the registrations,
 * wake.c, which logs their pops, and held_pops.c. */
#pragma once

#include "server/node/requests/blocking/leader_queue.h"

/* A registration's position in the queue of one of its keys. */
struct queued_key {
    struct heap_item in_key;
    struct blocked_key *key;
    struct registration *registration;
};

struct registration {
    struct list_link in_list; /* in `fresh`, `returning` or `ended` of struct node_leader_queue */
    struct origin *origin;
    uint64_t number;
    /* the keys are first checked once this index is applied, so that the check sees all
     * acknowledged writes */
    uint64_t after;
    uint64_t batch; /* with `has_pop`: the batch that holds the pop */
    /* with `is_over`: the read round that must be confirmed before the origin is notified */
    uint64_t ticket;
    bool moves;           /* the op is a BLMOVE */
    bool confirms;        /* the op confirms a delivery, which can wait (held_pops.h) */
    bool is_queued;       /* the keys were checked, and the client waits for an element */
    bool has_pop;         /* a pop was logged for the client, and is not applied yet */
    bool is_over;         /* the origin has cancelled the registration, and awaits confirmation */
    bool has_left;        /* the client has disconnected */
    bool goes_back;       /* the registration is returned to its origin, which cannot deliver */
    const char *no_space; /* why the client is refused; NULL: it is not refused */
    uint32_t key_count, size;
    uint8_t *op;
    struct queued_key keys[];
};

/* XREADGROUP has four arguments for each key: the name, an empty id, a group and a consumer. */
#define GROUP_ARGUMENTS 4

/* The kind of blocked key that an opcode pops from or pushes to. */
enum blocked_key_kind leader_kind_of(enum kv_opcode opcode);
/* How many elements the key has in the store; -1: the key has another type, or its consumer
 * group is gone. */
int64_t leader_count_elements(const struct node *node, const struct blocked_key *key);
/* Adds the registration to the queues of its keys if it is queued and its origin can deliver;
 * otherwise removes it from them. */
void leader_requeue(struct registration *registration);
/* Handles a registration that has found no element: it is queued, unless it was cancelled or
 * must be returned. */
void leader_keep_blocked(struct node *node, struct registration *registration);
void leader_give_back(struct node *node, struct registration *registration);
bool leader_has_elements(const struct node *node, const struct registration *registration);
/* Whether the process `identity` is registered as an origin, and can deliver elements. */
bool leader_can_deliver(const struct node *node, uint64_t identity);
/* Adds a record to the turn's batch. Returns false if it cannot: then `no_space` says what is full,
 * which may last for any time; NULL: try again in a later turn. */
bool leader_log_record(struct node *node, const struct kv_record *record, const char **no_space);
/* Logs as many of the pops that are due as the turn's batch can take. */
void leader_wake_turn(struct node *node);
