/* The leader's list of the keys for whose elements clients wait, at any node (blocked_clients.h).
 *
 * When a write brings elements, the leader logs a call that takes them right behind it, in the same
 * entry: one for each element, for those who have waited longest; and behind a BLMOVE, for the wait
 * that it feeds. (Scripts come first in an entry, so another one may come between.)
 *
 * That is done for the commands that add elements. All others, such as RENAME, are noticed when they
 * are applied: the store tells which keys have changed (kv/store/notify.h), and the leader looks whether they
 * have elements. It also looks when a wait begins, and when a call that it has logged has found
 * nothing. Until that is applied, the wait gets no other one.
 *
 * An element reaches its client only if the client's node applies the call. So a node is passed over
 * while it does not reply, has a full disk, needs a snapshot, or lacks an entry that committed an
 * election timeout ago. Its waits keep their turns, but get nothing meanwhile. Some go back to the
 * node, which tells them again when it has caught up: those that begin or end beside elements, which
 * may neither take them nor say that there are none; and all, if the node needs a snapshot, after
 * which it could not know that they have taken nothing.
 *
 * To say that a wait has found nothing is a read: the leader does so only after a read round.
 *
 * A wait whose call finds the store or the disks full is refused, and the next one has its turn.
 *
 * The list belongs to a term. A leader that steps down forgets it, and the nodes tell the next
 * one. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/op/op.h"
#include "kv/op/record.h"
#include "raft/raft.h"
#include "server/base/buffer.h"
#include "server/base/list.h"
#include "server/node/requests/blocking/blocked_keys.h"
#include "server/peer/peer.h"

struct node;
struct registration;

/* Each connected node, and this one. */
#define ORIGINS_MAX (PEERS_LINKS_MAX + 1)

/* Whether a node can deliver elements; if not, why it is passed over. */
enum origin_state {
    ORIGIN_CAN_DELIVER,
    ORIGIN_SILENT,
    ORIGIN_FULL,
    ORIGIN_LATE,
    ORIGIN_NEEDS_SNAPSHOT
};

/* How soon a follower gets what has committed. One entry at a time is watched. */
struct follower_pace {
    uint32_t node;
    uint64_t index, committed_ns;
    bool is_late; /* with this entry, or with the one before */
};

/* A process with clients that wait. */
struct origin {
    uint32_t node;
    uint64_t identity;                   /* 0: not used */
    struct registration **registrations; /* by place: see BLOCKED_SLOT */
    uint32_t capacity;
    struct buffer op;             /* the first parts of the next wait's, */
    uint64_t op_number;           /* which has this number */
    uint64_t newest, newest_rank; /* the highest number of its waits so far, and that one's turn */
    enum origin_state state;
    bool is_asked;  /* it is to be told our last entry, */
    uint64_t batch; /* once this batch is in the log */
};

struct node_leader_queue {
    struct origin origins[ORIGINS_MAX];
    struct follower_pace paces[RAFT_PEERS_MAX]; /* in the order of Raft's peers */
    struct list_link changed;                   /* keys that may have elements */
    struct list_link fresh;                     /* waits whose keys were not looked at yet */
    struct list_link returning; /* waits that put something back, in the order for the log */
    struct list_link ended;     /* their nodes are to be told */
    uint64_t ticket_seen;       /* the newest confirmed read round that these were compared with */
    uint64_t last_rank;
    bool has_served; /* another node's client: that node must learn that the entry has committed */
};

void node_leader_queue_init(struct node_leader_queue *queue);
/* Forgets all, because the term is over, or the process ends. */
void node_leader_queue_clear(struct node *node);
void node_leader_queue_lost(struct node *node, uint32_t peer);
/* Handles a message to the leader. */
void node_leader_queue_on_message(struct node *node, uint32_t from,
                                  const struct peer_block *message);
/* Call it after a command has joined the turn's batch, or the scripts' part of it. Adds the calls of those who wait for what it
 * brings. */
void node_wake_after(struct node *node, const struct kv_op *op);
/* Call it once a turn, before the batch is proposed. */
void node_leader_queue_turn(struct node *node);
uint64_t node_leader_queue_deadline_ns(const struct node *node); /* 0: none */
/* Call it before the turn's batch is dropped. */
void node_leader_queue_dropped(struct node *node);
/* For blocked_keys.c. */
void node_leader_queue_changed(struct node *node, struct blocked_key *key);
/* The wait for which this leader has logged the command; NULL: none. */
struct registration *node_leader_queue_find(const struct node *node,
                                            const struct kv_record *record);
/* Call it when that command is applied. `has_taken`: the wait is over. */
void node_leader_queue_applied(struct node *node, struct registration *registration,
                               bool has_taken);
/* Call it when a command is applied for which node_leader_queue_find() has no wait. The leader may have
 * forgotten one, and others may wait for their turn behind it. */
void node_leader_queue_forgotten(struct node *node, const struct kv_record *record);
