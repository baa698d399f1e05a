/* A blocked client as the leader sees it. Private to leader_queue.c, which keeps the registrations,
 * wake.c, which logs their pops, and held_pops.c. */
#pragma once

#include "server/node/requests/blocking/leader_queue.h"

/* A blocked client's position in the queue of one of the keys on which it is blocked. */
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
    uint64_t batch; /* if `has_pop`: the number of the batch that has the client's pop */
    /* if `is_over`: the read round that must confirm this leader before the client's node is
     * notified */
    uint64_t ticket;
    bool moves; /* the op is a BLMOVE */
    /* the op confirms the delivery of a held pop, so logging it is not urgent (held_pops.h) */
    bool confirms;
    bool is_queued; /* the keys were checked, and the client waits for an element */
    bool has_pop;   /* a pop was logged for the client, and is not applied yet */
    /* the client's node has cancelled the registration, and awaits the leader's confirmation */
    bool is_over;
    bool has_left; /* the client has disconnected */
    /* the leader hands the client back to its node, which cannot deliver elements now */
    bool goes_back;
    /* the error with which the client is refused for lack of space; NULL: it is not refused */
    const char *no_space;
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
/* Adds a blocked client to the queues of its keys if it waits for an element and its node can
 * deliver one; otherwise removes it from them. */
void leader_requeue(struct registration *registration);
/* Handles a blocked client whose keys have no element: it is queued, unless it was cancelled or
 * must be handed back to its node. */
void leader_keep_blocked(struct node *node, struct registration *registration);
void leader_give_back(struct node *node, struct registration *registration);
bool leader_has_elements(const struct node *node, const struct registration *registration);
/* Whether the node whose process has this identity is known to the leader, and can deliver popped
 * elements to its clients. */
bool leader_can_deliver(const struct node *node, uint64_t identity);
/* Adds a record to the turn's batch. Returns false if it cannot. `no_space` then names what is
 * full, which may stay full for any time; or it is NULL, and the caller should try again in a later
 * turn. */
bool leader_log_record(struct node *node, const struct kv_record *record, const char **no_space);
/* Logs pops for the blocked clients whose keys have elements, as many as fit into the turn's
 * batch. */
void leader_wake_turn(struct node *node);
