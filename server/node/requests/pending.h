/* Operations that wait for their entry or their read round, and their answers. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/kv.h"
#include "kv/op/op.h"
#include "raft/raft.h"
#include "server/client/client.h"
#include "server/node/requests/group_commit.h"
#include "server/node/requests/pending_list.h"

struct node;

/* The part of the node that has a connection's unanswered requests: client_holder(). Each part
 * answers in the order of the requests, but knows nothing of the other parts. So only one part at a
 * time may have requests of a connection. */
enum node_holder {
    HOLDER_LOG,            /* this node leads: pending.c */
    HOLDER_LEADER,         /* forwarded to the leader: sender.c */
    HOLDER_STORE,          /* reads: read_index.c */
    HOLDER_SCRIPTS,        /* scripts that ran here before the rest of the turn: eval.c */
    HOLDER_LEADER_SCRIPTS, /* forwarded scripts, which have their own lane */
    HOLDER_DEPOSED,        /* this node led when it took them, and takes no more: step_down.c */
    HOLDER_REFUSER,        /* the same, and it has not kept all of them */
};

/* The maximum number of batches that this leader has proposed and not yet applied. */
#define NODE_BATCHES_MAX 1024
/* The maximum number of read rounds that are not yet answered: open in Raft, or waiting for the
 * store to catch up. */
#define NODE_ROUNDS_MAX 64

/* A batch of this leader. `ops` has the writes in the order of its commands, with reads in between
 * as they were requested. `after` has released reads that must see this batch. */
struct node_batch {
    uint64_t index;
    uint64_t proposed_ns;
    uint64_t grown;              /* bytes that it may add to the store, besides its commands' own */
    uint64_t work, given, added; /* see struct kv_cost */
    struct group_members members;
    struct pending_list requests, after;
};

struct node_round {
    uint64_t round;  /* Raft's number; 0: still collecting reads */
    uint64_t needed; /* answer when this index is applied; 0: not released yet */
    struct pending_list requests;
};

/* Operations that wait to be answered. */
struct node_pending {
    uint64_t sequence; /* of the next operation */
    uint64_t count;    /* operations in all lists below */

    /* The turn's batch: room for a header, then commands. */
    uint8_t *bytes;
    size_t size, capacity;
    struct shared *shared;   /* holds `bytes` */
    struct shared *proposed; /* while a batch is proposed that the log may keep without a copy */
    uint32_t commands;
    uint64_t grown, work, given, added; /* sums for its calls: see struct kv_cost */
    /* Scripts come first in the entry, so what they bring to keys may be copied by commands that were
     * taken before: the weight of that, and the `sources` of those commands. */
    uint64_t overtaking, sources;
    struct pending_list requests;
    struct pending_spares spares; /* lists of ended batches and rounds, for new ones */

    /* A ring of batches by number. Numbers are never reused, so the mark of a connection never
     * refers to a later batch. The last batch is open: it has no index yet. */
    struct node_batch batches[NODE_BATCHES_MAX];
    uint64_t batch_first, batch_last;          /* begin at 1 */
    uint32_t value_size_max, element_size_max; /* the longest since the ring was empty */
    bool takes_values;                         /* since then too: see struct kv_in_flight */
    uint64_t grown_before, work_before, given_before, added_before; /* sums over all of them */
    /* See struct kv_in_flight. It holds until the batch of this number has ended. */
    uint64_t collection, collection_batch;
    struct node_round rounds[NODE_ROUNDS_MAX]; /* a ring; the last round still collects reads */
    uint64_t round_first, round_last;
    uint64_t ticket_last, ticket_confirmed; /* see node_confirm_leader() */
    struct pending_list
        expiring; /* released reads that wait for a key to expire (expired_keys.h) */
};

void node_pending_init(struct node_pending *state);
void node_pending_release(struct node_pending *state);
/* Whether another batch may be proposed. */
bool node_has_batch_left(const struct node *node);
/* Whether the reads of this turn get their round in this turn. Otherwise they join the next round
 * that can be opened. The answer does not change while clients are read. */
bool node_round_can_open(const struct node *node);
/* Adds the write to the turn's batch. It is answered when that is applied. */
void node_add_write(struct node *node, struct client *client, const struct request *request,
                    const struct kv_record *record, const struct kv_cost *cost);
/* The same for a command of the leader's own, which nobody waits for. */
void node_add_own(struct node *node, const struct kv_record *record, const struct kv_cost *cost);
/* Also used by scripts, which make their own part of the batch. node_make_pending() makes a waiting
 * operation. node_reserve_batch() makes room for commands of `size` bytes. node_count_record()
 * counts a script's command of `size` bytes. node_collecting_round() is the round that collects reads. */
struct pending_request node_make_pending(struct node *node, struct client *client,
                                         const struct request *request);
void node_reserve_batch(struct node_pending *state, size_t size);
void node_count_record(struct node_pending *state, size_t size, const struct kv_cost *cost);
/* By how much the batch's other commands may grow the store more, if a script of this cost joins those
 * that come before them. */
uint64_t node_overtaken_bytes(const struct node_pending *state, const struct kv_cost *cost);
struct node_round *node_collecting_round(struct node_pending *state);
/* Adds a read to a list. */
void node_push_read(struct node *node, struct pending_list *list, struct client *client,
                    const struct request *request);
/* These refuse a read, or all reads of a list, which is then empty. */
void node_refuse_read(struct node *node, const struct pending_request *pending, const char *why);
void node_refuse_reads(struct node *node, struct pending_list *list, const char *why);
/* Adds the read to the turn's batch or round, so that it sees earlier writes of its connection. */
void node_add_read(struct node *node, struct client *client, const struct request *request);
/* What the writes under way may leave in the store. */
struct kv_in_flight node_in_flight(const struct node *node);
/* The same as a guess, without what they bring to other keys; all zero if none is of this client. */
struct kv_in_flight node_in_flight_of(const struct node *node, const struct client *client);
/* Lets the request wait until the newest entry of the log is applied. */
void node_await_entry(struct node *node, struct client *client, const struct request *request);
void node_reply_to_change(struct node *node, const struct pending_list *requests, uint64_t index);
/* The operations that wait for the entry at `index`, which is applied next. NULL if it is not an
 * entry of this leader. */
struct pending_list *node_pending_for(struct node *node, uint64_t index);
/* Ends the oldest batch, after it is applied and its writes are answered. */
struct pending_list *node_end_batch(struct node *node);
/* These propose the turn's batch, and open the turn's read round. */
bool node_can_propose_batch(const struct node *node); /* if not, only an event can change that */
void node_propose_batch(struct node *node);
/* Completes an operation whose answer was passed to the client's listener. */
void node_complete_streamed(struct node *node, const struct pending_request *pending);
/* Completes a pending request with `reply`. */
void node_complete_pending(struct node *node, const struct pending_request *pending,
                           const struct reply *reply);
/* Returns the batch `number` if that batch is proposed and not yet applied; otherwise 0. */
uint64_t node_unapplied_batch(const struct node_pending *state, uint64_t number);
/* Discards the records of the turn's batch, and their costs. */
void node_clear_batch(struct node_pending *state);
/* Whether the turn's batch has to wait for scripts. */
bool node_scripts_hold_batch(const struct node *node);
