/* Blocked clients (BLPOP, BLMOVE, BZPOPMIN, XREADGROUP BLOCK and the like) at the node to which
 * they are connected: their *origin*.
 *
 * Blocking writes nothing to the log, so an idle blocked client costs nothing:
 *
 *   1. The origin *registers* the client's op with the leader.
 *   2. When a key has an element, the leader logs a non-blocking *pop* (leader_queue.h). The
 *      pop's record names the origin's process in `client`, and the blocked client in `sequence`
 *      (kv/record.h).
 *   3. All nodes apply the pop. The origin recognises its client, and replies (deliver.c).
 *
 * How BLPOP survives a failover. Registrations die with their leader, but the origin still has
 * every blocked client. When the leader, its term or the link to it changes:
 *
 *   1. The origin asks the leader for its last log index. That also makes the leader forget all
 *      registrations of this origin.
 *   2. The origin applies the log up to that index. If a pop of the old leader has survived, it
 *      is among those entries, and its client gets the element as usual.
 *   3. The origin registers the clients that are still blocked, with their ages, so they keep
 *      their order. No earlier pop can come any more, so no client is served twice.
 *
 * The origin's side of this is sync_with_leader() in blocked_clients.c; the leader's side is
 * send_last_entries() in leader_queue.c.
 *
 * A timeout never hides an element: a client gets its null reply only after the leader has
 * confirmed that it has logged no pop for the client, and will log none. If the origin unblocks
 * a client in any other way, it cancels the registration, or the leader would still pop for it.
 * The leader may also return a registration to an origin that lags (leader_queue.h). The client
 * then stays blocked, and is registered again when the origin has caught up.
 *
 * If the client has disconnected when its pop is applied, the origin puts the element back where
 * it was: it registers a push without a client, which the leader logs at once. A key that the
 * pop had emptied gets its expiry back. An element that BLMOVE has moved stays moved, and an
 * entry that XREADGROUP has read stays in the group's pending list.
 *
 * The outcome is unknown, and the client gets an error that says so, in three cases: a snapshot
 * may cover its pop; the leader does not confirm its cancellation within NODE_DOUBT_MS; or it
 * was registered, and there has been no leader for that long. An element that still arrives
 * afterwards is put back too.
 *
 * All of that relies on the origin: if it dies, or never sees the pop, the element is lost. With
 * "Pops": "at-least-once", the store itself holds the element until the origin has confirmed its
 * delivery (held_pops.h). To put it back is then to release it. And a snapshot leaves no outcome
 * unknown: the origin returns whatever was popped, and the client stays blocked under a new number.
 * It is registered again only after that return, or its own pop could make it find nothing. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/kv.h"
#include "server/base/buffer.h"
#include "server/base/heap.h"
#include "server/base/list.h"
#include "server/client/client.h"
#include "server/peer/block.h"

struct node;
struct reader;

/* The most keys of one blocked client; and the memory for all blocked clients of a node, which
 * also bounds their memory at the leader. */
#define BLOCKED_KEYS_MAX 1024u
#define BLOCKING_BYTES_MAX (64u << 20)
/* the most blocked clients that one turn registers with the leader; after a failover, all must
 * register again */
#define BLOCKING_SENT_MAX 1024u
/* The memory charged for a blocked client besides its op, and for each of its keys. */
#define BLOCKED_BYTES 256u
#define BLOCKED_KEY_BYTES 192u

/* The low bits of a blocked client's number are its slot in the origin's table, which is dense.
 * In the log, the highest bit means that a key of the wrong type fails with WRONGTYPE, instead
 * of counting as empty. */
#define BLOCKED_SLOT_BITS 24
#define BLOCKED_SLOT(number) ((uint32_t)(number) & ((1u << BLOCKED_SLOT_BITS) - 1))
#define BLOCKED_FAILS_ON_WRONG_TYPE (UINT64_C(1) << 63)

enum blocked_end {
    BLOCKED_STILL,
    BLOCKED_TIMED_OUT,
    BLOCKED_UNBLOCKED, /* the client was unblocked by CLIENT UNBLOCK ERROR */
    BLOCKED_STOPPED,
    BLOCKED_LEFT, /* the client has disconnected */
};

/* A blocked client, as the node to which it is connected sees it. The struct also carries ops
 * without a client to the leader: those that put popped elements back or release a held pop.
 * Private to blocking/. */
struct blocked_client {
    /* when the client times out, or its cancellation has been in doubt for too long */
    struct heap_item due;
    /* the link in `unsent`, `registered` or `back` of struct node_blocking; an XREAD is in no
     * list */
    struct list_link in_list;
    uint64_t number, began_ns;
    struct client *client; /* NULL: the op puts elements back, or the client has disconnected */
    /* for XREAD: one reader for each stream. NULL for other commands, whose pop the leader logs */
    struct reader *readers;
    enum blocked_end end;
    bool is_registered; /* the current leader has received the client's whole op */
    bool is_in_doubt;   /* a former leader may have logged a pop for this client */
    /* the store will keep the popped elements until their delivery is confirmed (held_pops.h) */
    bool holds;
    bool releases; /* this entry has no client: its op ends a held pop (held_pops.h) */
    bool returns;  /* the op ends a held pop by putting its elements back */
    bool noreply;
    uint32_t keys;
    uint32_t size, sent; /* the size of `op`, and how much of it was sent to the leader */
    uint8_t op[];
};

enum node_blocking_state {
    /* no leader has this node's blocked clients registered, or the leader may forget them */
    BLOCKING_CLOSED,
    /* this node asks for the leader's last log index, and applies the log up to it */
    BLOCKING_SYNCING,
    BLOCKING_OPEN,
};

struct node_blocking {
    struct blocked_client **slots;
    uint32_t count, capacity, last_slot;
    /* how many entries are no clients, but ops that end a held pop (held_pops.h) */
    uint32_t releases;
    uint32_t returns;  /* how many of those put the elements back */
    bool has_snapshot; /* a snapshot has replaced the store since the last turn */
    uint64_t last_number;
    /* the identity of this process in the log records of its clients' pops; 0: no client has
     * blocked yet */
    uint64_t origin;
    uint64_t bytes; /* memory charged against BLOCKING_BYTES_MAX */
    struct heap due;
    /* `unsent` has the clients with a registration or cancellation still to send; `registered`
     * has those without. */
    struct list_link unsent, registered;
    struct list_link woken; /* XREAD clients whose streams have changed (xread.h) */
    /* blocked clients that the leader has handed back, because this node could not deliver their
     * elements; or that were renumbered after a snapshot */
    struct list_link back;
    /* The clients in `back` register with the leader again once `back_index` is applied, and not
     * before `back_ns`. */
    uint64_t back_index, back_ns;
    /* After a snapshot, `back` also waits until all earlier pops are applied, and have returned. */
    bool awaits_returns;

    enum node_blocking_state state;
    uint32_t leader;
    uint64_t term;
    uint64_t needed; /* the last log index that the leader has reported; 0: not known yet */
    /* until this time after a failover, a client that disconnects does not confirm its held pops
     * (held_pops.h) */
    uint64_t failover_ns;

    /* the reply of the pop being applied, if its client has disconnected */
    struct buffer reply;
    /* the expiry that the key had before the pop being applied, to restore if its elements are put
     * back; 0: none */
    int64_t expires_unix_ms;
};

/* The error for a blocked client that the leader has handed back, because this node cannot deliver
 * elements. */
extern const char node_cannot_deliver[];

void node_blocking_init(struct node_blocking *blocking);
void node_blocking_release(struct node *node);
/* Returns why a client cannot block on this op now, and sets `error`; or NULL if it can. */
const char *node_why_cannot_block(struct node *node, const struct kv_op *op,
                                  enum reply_error *error);
/* The time at which a blocking request times out; 0: never. */
uint64_t node_block_due_ns(const struct node *node, const struct request *request);
struct blocked_client *node_block_client(struct node *node, struct client *client,
                                         const struct kv_op *op, bool noreply, uint64_t due_ns);
/* Completes the request of a blocked client whose listener already has the reply. */
void node_complete_blocked(struct node *node, struct blocked_client *blocked);
/* Unblocks a client after CLIENT UNBLOCK or a disconnect: clients_owner.on_unblock. */
void node_on_unblock(void *context, struct client *client, enum client_unblock why);
/* Applies the record and returns true if it was logged for a blocked client of this node, or by
 * this leader for a blocked client of any node. */
bool node_apply_pop(struct node *node, const struct kv_record *record);
void node_on_block(void *context, uint32_t from, const struct peer_block *message);
/* Sends a peer message about a blocked client, such as a registration or its cancellation. `to` may
 * be this node. */
void node_send_block(struct node *node, uint32_t to, const struct peer_block *message);
/* Updates this node's blocked clients after the link to `peer`, which may be the leader, is
 * lost. */
void node_blocking_lost(struct node *node, uint32_t peer);
/* Updates this node's blocked clients after a snapshot has replaced the store. The snapshot may
 * cover their pops. */
void node_blocking_on_snapshot(struct node *node);
/* Handles timeouts, and sends registrations to the leader. Call it once a turn. */
void node_blocking_turn(struct node *node);
/* when node_blocking_turn() is due; 0: never */
uint64_t node_blocking_deadline_ns(const struct node *node);
/* These unblock all clients because this node is stopping. node_unblock_all() waits for the
 * leader to confirm each cancellation; node_fail_blocked() does not wait. */
void node_unblock_all(struct node *node);
void node_fail_blocked(struct node *node);

/* -- For blocking/ ----------------------------------------------------------------------------- */

/* Adds an entry without a client, which will be registered with the leader. The op is copied. */
struct blocked_client *blocked_add(struct node *node, const struct kv_op *op);
/* Like blocked_add(), for an op that puts popped elements back. The elements popped last must go
 * back first, so the op is queued before all ops that this node has not begun to send to the
 * leader. */
void blocked_add_first(struct node *node, const struct kv_op *op);
/* Returns the blocked client of this number, or NULL. */
struct blocked_client *blocked_find(const struct node_blocking *blocking, uint64_t number);
/* Completes the client's request with one `element`, or with `reply`. If both are NULL, the client's listener already has the reply. */
void blocked_reply(struct blocked_client *blocked, const struct kv_reply *element,
                   const struct reply *reply);
/* Removes a blocked client's entry from this node's table and lists, and frees it. */
void blocked_drop(struct node *node, struct blocked_client *blocked);
/* Logs a warning that a popped element could not be put back. */
void blocked_log_lost_element(struct node *node, const char *why);
