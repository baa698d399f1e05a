/* The leader's queues of blocked clients, one for each key, from all nodes (blocked_clients.h).
 *
 * When a write pushes elements, the leader *wakes* clients: it logs pops right after the write,
 * in the same entry. Each element goes to the client that has been blocked longest. A BLMOVE in
 * turn wakes a client that is blocked on its destination. (Scripts come first in an entry, so
 * another script may come between a script's push and the pop.)
 *
 * Only commands that add elements wake clients in that way. Others, such as RENAME, are noticed
 * when they are applied: the store reports the changed keys (kv/store/notify.h), and the leader
 * checks them for elements. The leader also checks a client's keys when the client registers,
 * and when its pop has found nothing. A client has at most one unapplied pop.
 *
 * An element reaches its client only if the origin applies the pop. So the leader skips an
 * origin that does not respond, has a full disk, needs a snapshot, or lacks an entry that
 * committed an election timeout ago. Its clients keep their ranks, but get nothing meanwhile.
 * Some registrations are returned to such an origin, which sends them again when it has caught
 * up:
 *
 *   - those that begin or end while their keys have elements, since the leader may neither pop
 *     for them nor report that the keys are empty;
 *   - all of them if the origin needs a snapshot, after which it could not know that they have
 *     popped nothing.
 *
 * To report that a client has found nothing is a read, so the leader does that only after a read
 * round.
 *
 * If the store or the disks have no space for a client's pop, that client is refused, and the
 * next client has its turn.
 *
 * The leader also logs the releases of held pops, and returns those of origins that it skips or does
 * not know (held_pops.h).
 *
 * The queues belong to one term. A leader that steps down forgets them, and the origins register
 * with the next leader. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/kv.h"
#include "raft/raft.h"
#include "server/base/buffer.h"
#include "server/base/list.h"
#include "server/node/requests/blocking/blocked_keys.h"
#include "server/peer/peer.h"

struct node;
struct registration;

/* The most nodes that can have blocked clients registered with this leader: each connected node,
 * and the leader itself. */
#define ORIGINS_MAX (PEERS_LINKS_MAX + 1)

/* Whether an origin can deliver elements to its clients; if not, why the leader skips it. */
enum origin_state {
    ORIGIN_CAN_DELIVER,
    ORIGIN_SILENT,
    ORIGIN_FULL,
    ORIGIN_LATE,
    ORIGIN_NEEDS_SNAPSHOT
};

/* How quickly a follower receives committed entries. The leader times one entry at a time. */
struct follower_pace {
    uint32_t node;
    uint64_t index, committed_ns;
    /* the follower took too long to receive the timed entry, or the one timed before */
    bool is_late;
};

/* A node's process that has registered blocked clients with this leader. */
struct origin {
    uint32_t node;
    /* the identity of the node's process in the log records of its pops; 0: this entry is unused */
    uint64_t identity;
    struct registration **registrations; /* indexed by BLOCKED_SLOT() of the client's number */
    uint32_t capacity;
    /* the parts received so far of an op that comes in several messages */
    struct buffer op;
    uint64_t op_number; /* the number of the blocked client to which `op` belongs */
    /* the highest client number that the origin has registered, and that client's rank in the
     * queues of blocked clients */
    uint64_t newest, newest_rank;
    enum origin_state state;
    /* the origin has asked for the leader's last log index, and waits for the reply */
    bool is_asked;
    /* the leader reports its last log index to the origin once the batch of this number is in the
     * log */
    uint64_t batch;
};

struct node_leader_queue {
    struct origin origins[ORIGINS_MAX];
    /* how quickly each follower receives committed entries, in the order of Raft's peers */
    struct follower_pace paces[RAFT_PEERS_MAX];
    struct list_link changed; /* blocked keys that have changed, and must be checked for elements */
    /* newly registered blocked clients whose keys have not been checked for elements yet */
    struct list_link fresh;
    /* ops that put elements back or release held pops, in the order in which they must be logged */
    struct list_link returning;
    /* until this time, the ops in `returning` get no log entry of their own: they only join other
     * writes */
    uint64_t returning_ns;
    /* when to look next for held pops whose client's node is gone or cannot deliver (held_pops.h);
     * and the last batch that puts such pops back */
    uint64_t orphans_ns, orphans_batch;
    /* registrations that have ended, and whose clients' nodes are still to be notified */
    struct list_link ended;
    /* the newest confirmed read round for which the notifications in `ended` were checked */
    uint64_t ticket_seen;
    uint64_t last_rank;
    /* a pop for another node's client was applied: notify that node of the commit */
    bool has_served;
};

void node_leader_queue_init(struct node_leader_queue *queue);
/* Forgets all registrations, because the term is over or the process ends. */
void node_leader_queue_clear(struct node *node);
void node_leader_queue_lost(struct node *node, uint32_t peer);
/* Handles an origin's message to the leader: a registration, a cancellation, or a request for
 * the last log index. */
void node_leader_queue_on_message(struct node *node, uint32_t from,
                                  const struct peer_block *message);
/* Logs pops for the clients that are blocked on keys to which `op` pushes. Call it after the op
 * has joined the turn's batch, or the scripts' part of the batch. */
void node_wake_after(struct node *node, const struct kv_op *op);
/* Logs the pops that are due, and replies to origins. Call it once a turn, before the batch is
 * proposed. */
void node_leader_queue_turn(struct node *node);
/* when node_leader_queue_turn() is due; 0: never */
uint64_t node_leader_queue_deadline_ns(const struct node *node);
/* Requeues the clients whose pops are in the turn's batch. Call it before that batch is
 * discarded. */
void node_leader_queue_dropped(struct node *node);
/* Marks a blocked key to be checked for elements in this turn. */
void node_leader_queue_changed(struct node *node, struct blocked_key *key);
/* Returns the registration for which this leader has logged the record, or NULL. */
struct registration *node_leader_queue_find(const struct node *node,
                                            const struct kv_record *record);
/* Call it when the pop that was logged for a blocked client is applied. `has_taken`: the client has
 * its reply, so its registration ends. */
void node_leader_queue_applied(struct node *node, struct registration *registration,
                               bool has_taken);
/* Call it when an applied record has no registration. The record may be the pop of a forgotten
 * client, and its keys are checked again for the clients that were queued after it. */
void node_leader_queue_forgotten(struct node *node, const struct kv_record *record);
