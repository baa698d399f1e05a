/* Pending requests of the leader: writes that wait for their log entry, and reads that wait for
 * their read round. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/kv.h"
#include "raft/raft.h"
#include "server/client/client.h"
#include "server/node/requests/group_commit.h"
#include "server/node/requests/pending_list.h"

struct node;

/* The module that owns a connection's pending requests: client_holder(). Each module replies in
 * request order, but knows nothing of the other modules. So only one module at a time may have
 * requests of a connection. */
enum node_holder {
    HOLDER_LOG,            /* this node is the leader: pending.c */
    HOLDER_LEADER,         /* forwarded to the leader: sender.c */
    HOLDER_STORE,          /* follower reads: read_index.c */
    HOLDER_SCRIPTS,        /* scripts that ran here, ahead of the turn's other writes: eval.c */
    HOLDER_LEADER_SCRIPTS, /* forwarded scripts, which have their own queue */
    HOLDER_DEPOSED,        /* requests that this node took before it stepped down: step_down.c */
    /* as HOLDER_DEPOSED, but some requests were not kept, so none is sent again */
    HOLDER_REFUSER,
};

/* The maximum number of batches that this leader has proposed and not yet applied. */
#define NODE_BATCHES_MAX 1024
/* The maximum number of unserved read rounds: open in Raft, or waiting for the store to catch
 * up. */
#define NODE_ROUNDS_MAX 64

/* A batch that this leader has proposed. `requests` has the writes in the order of their
 * records, with reads in between as they arrived. `after` has released reads that must see this
 * batch. */
struct node_batch {
    uint64_t index;
    uint64_t proposed_ns;
    /* bytes that the batch may add to the store, beyond its records' own size */
    uint64_t memory_bytes;
    /* the sums of these terms over the costs of the batch's ops (struct kv_cost) */
    uint64_t work, pel_entries, page_bytes;
    struct group_members members;
    struct pending_list requests, after;
};

struct node_round {
    uint64_t round;  /* Raft's number for the round; 0: it still collects reads */
    uint64_t needed; /* the reads are served once this index is applied; 0: not confirmed yet */
    struct pending_list requests;
};

/* All pending requests of the leader. */
struct node_pending {
    uint64_t sequence; /* the sequence number of the next request */
    uint64_t count;    /* the number of requests in all lists below */

    /* The turn's batch: space for an entry's header, then records. */
    uint8_t *bytes;
    size_t size, capacity;
    struct shared *shared; /* the allocation that holds `bytes` */
    /* during a proposal: the batch's bytes, if the log may keep them without a copy */
    struct shared *proposed;
    uint32_t commands;
    /* the costs of the turn's batch so far, as in struct node_batch */
    uint64_t memory_bytes, work, pel_entries, page_bytes;
    /* Scripts come first in the entry, so ops that were admitted earlier may copy what the
     * scripts add to keys. `overtaking` is the size of those additions, and `sources` counts the
     * keys that the ops copy from. */
    uint64_t overtaking, sources;
    struct pending_list requests;
    struct pending_spares spares; /* emptied lists of finished batches and rounds, for reuse */

    /* A ring of batches by number. Numbers are never reused, so a connection's client_cookie()
     * never refers to a later batch. The last batch is open: it has no log index yet. */
    struct node_batch batches[NODE_BATCHES_MAX];
    uint64_t batch_first, batch_last; /* batch numbers begin at 1 */
    /* the longest value and element written since the ring was last empty */
    uint32_t value_size_max, element_size_max;
    /* some write since the ring was last empty moves values to other keys (kv_cost.takes) */
    bool takes_values;
    /* the costs of all proposed, unapplied batches, summed */
    uint64_t memory_bytes_before, work_before, pel_entries_before, page_bytes_before;
    /* `moved_weight` of struct kv_in_flight: the weight of the elements that writes in flight may
     * copy or move to other keys. It holds until the batch `moved_weight_batch` is applied. */
    uint64_t moved_weight, moved_weight_batch;
    struct node_round rounds[NODE_ROUNDS_MAX]; /* a ring; the last round still collects reads */
    uint64_t round_first, round_last;
    /* the last ticket that node_confirm_leader() has returned, and the last one whose read round
     * has confirmed this leader */
    uint64_t ticket_last, ticket_confirmed;
    /* confirmed reads that wait for a key to expire (expired_keys.h) */
    struct pending_list expiring;
};

void node_pending_init(struct node_pending *state);
void node_pending_release(struct node_pending *state);
/* Whether another batch may be proposed. */
bool node_has_batch_left(const struct node *node);
/* Whether this turn's reads get their read round in this turn. Otherwise they join the next
 * round that can be opened. The result does not change while clients are read. */
bool node_round_can_open(const struct node *node);
/* Adds a client's write to the turn's batch. The client gets its reply when the batch is
 * applied. */
void node_add_write(struct node *node, struct client *client, const struct request *request,
                    const struct kv_record *record, const struct kv_cost *cost);
/* Adds a record to the turn's batch that the leader itself has made, and that has no pending
 * client. */
void node_add_own(struct node *node, const struct kv_record *record, const struct kv_cost *cost);
/* Also used by scripts, which build their own part of the batch. node_make_pending() makes and
 * counts a pending request. node_reserve_batch() makes space for `size` bytes of records.
 * node_count_record() accounts for a script's record of `size` bytes. node_collecting_round()
 * returns the read round that new reads join. */
struct pending_request node_make_pending(struct node *node, struct client *client,
                                         const struct request *request);
void node_reserve_batch(struct node_pending *state, size_t size);
void node_count_record(struct node_pending *state, size_t size, const struct kv_cost *cost);
/* How many more bytes the batch's other ops may add to the store if a script of this cost is
 * placed before them. */
uint64_t node_overtaken_bytes(const struct node_pending *state, const struct kv_cost *cost);
struct node_round *node_collecting_round(struct node_pending *state);
/* Appends a read, with its encoded op, to a list of pending requests. */
void node_push_read(struct node *node, struct pending_list *list, struct client *client,
                    const struct request *request);
/* These refuse one read, or all reads of a list, which is then empty. */
void node_refuse_read(struct node *node, const struct pending_request *pending, const char *why);
void node_refuse_reads(struct node *node, struct pending_list *list, const char *why);
/* Adds a read to the turn's batch or read round, so that the read sees its connection's earlier
 * writes. */
void node_add_read(struct node *node, struct client *client, const struct request *request);
/* Bounds on what the writes in flight may add to the store. */
struct kv_in_flight node_in_flight(const struct node *node);
/* Like node_in_flight(), but an estimate that ignores elements moved between keys. All zero if
 * this client has no write in flight. */
struct kv_in_flight node_in_flight_of(const struct node *node, const struct client *client);
/* Makes the request pending until the newest entry of the log is applied. */
void node_await_entry(struct node *node, struct client *client, const struct request *request);
void node_reply_to_change(struct node *node, const struct pending_list *requests, uint64_t index);
/* Returns the pending requests of the entry at `index`, which is applied next; NULL if this
 * leader did not propose that entry. */
struct pending_list *node_pending_for(struct node *node, uint64_t index);
/* Ends the oldest batch, once it is applied and its writes have their replies. Returns the reads
 * that waited for the batch, which the caller must serve at once. */
struct pending_list *node_end_batch(struct node *node);
/* Whether node_propose_batch() can propose the turn's batch as one log entry now. */
bool node_can_propose_batch(const struct node *node); /* if false, waiting alone does not help */
void node_propose_batch(struct node *node);
/* Completes a pending request whose reply was already passed to the client's listener. */
void node_complete_streamed(struct node *node, const struct pending_request *pending);
/* Sends a script's reply that was kept in `list`, now that the state which the script has seen
 * is certain. */
void node_reply_to_script(struct node *node, const struct pending_list *list,
                          const struct pending_request *pending);
/* Completes a pending request with `reply`. */
void node_complete_pending(struct node *node, const struct pending_request *pending,
                           const struct reply *reply);
/* Returns the batch `number` if that batch is proposed and not yet applied; otherwise 0. */
uint64_t node_unapplied_batch(const struct node_pending *state, uint64_t number);
/* Discards the records of the turn's batch, and their costs. */
void node_clear_batch(struct node_pending *state);
/* Whether the turn's batch has to wait for scripts. */
bool node_scripts_hold_batch(const struct node *node);
