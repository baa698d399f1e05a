/* A blocked client as the leader sees it. Private to leader_queue.c, which keeps the registrations, and
 * wake.c, which logs their pops. */
#pragma once

#include "server/node/requests/blocking/leader_queue.h"

/* A wait's place at one of its keys. */
struct queued_key {
    struct heap_item in_key;
    struct blocked_key *key;
    struct registration *registration;
};

struct registration {
    struct list_link in_list; /* `fresh`, `returning` or `ended` */
    struct origin *origin;
    uint64_t number;
    uint64_t after;  /* the first look shows all acknowledged writes, once this entry is applied */
    uint64_t batch;  /* that has its call, if it is taken */
    uint64_t ticket; /* of the read round after its end, if it is over */
    bool moves;      /* it is a BLMOVE */
    bool is_queued;  /* it was looked for, and waits for an element */
    bool has_pop;    /* a call was logged for it, and is not applied yet */
    bool is_over;    /* its node wants to hear that it has ended */
    bool has_left;   /* nobody waits any more */
    bool goes_back;  /* to its node, which is passed over */
    const char *no_space; /* why it is refused; NULL: it is not */
    uint32_t key_count, size;
    uint8_t *op;
    struct queued_key keys[];
};

/* The arguments of XREADGROUP for each key: its name, an empty id, a group and a consumer. */
#define GROUP_ARGUMENTS 4

/* What a call takes or gives. */
enum blocked_key_kind leader_kind_of(enum kv_opcode opcode);
/* How many elements the key has in the store; -1: its value is of another type, or its group has
 * gone. */
int64_t leader_count_elements(const struct node *node, const struct blocked_key *key);
/* Puts the wait among those that are served at its keys, or takes it out. */
void leader_requeue(struct registration *registration);
/* The wait has found nothing. */
void leader_keep_blocked(struct node *node, struct registration *registration);
void leader_give_back(struct node *node, struct registration *registration);
bool leader_has_elements(const struct node *node, const struct registration *registration);
/* Logs as many of the pops that are due as the turn's batch can take. */
void leader_wake_turn(struct node *node);
