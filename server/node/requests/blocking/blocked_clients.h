/* Requests that wait for an element, such as BLPOP, at the node of their clients.
 *
 * The log knows nothing of a wait. This node tells the leader, which logs the call that takes the
 * element once there is one (leader_queue.h). So an idle wait costs nothing. The call has the identity of
 * the wait (kv/op/record.h): `client` is the number of this process, `sequence` that of the wait. All
 * nodes carry it out, and this one answers its client.
 *
 * Two rules keep a wait from being served twice, and a time-out from hiding an element:
 *
 *   - This node tells the leader of its waits only after it has applied all that may have been logged
 *     for them before. So when the leader, its term or the link to it is new, this node first asks
 *     for the leader's last entry. That also makes the leader forget all waits of this node.
 *   - A wait ends without an element only after the leader has said that it has logged nothing for
 *     it, and will not.
 *
 * If this node ends a wait in any other way, it tells the leader, which would serve it otherwise. While
 * this node is behind, the leader may give a wait back (leader_queue.h). Its client goes on waiting, and the
 * wait is told again when this node has caught up.
 *
 * If the client has gone when the element comes, it is put back where it was taken from: by a wait
 * without a client, whose call the leader logs at once. If the key has gone with the element, it
 * comes back with its expiry. What BLMOVE has moved stays; and
 * what XREADGROUP has read is pending.
 *
 * What remains unknown: a wait whose call a snapshot may cover, one to whose end the leader says
 * nothing for NODE_DOUBT_MS, and one that a leader has known, when there has been none for as long. If
 * an element comes after that, it is put back too. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "kv/op/record.h"
#include "server/base/buffer.h"
#include "server/base/heap.h"
#include "server/base/list.h"
#include "server/client/client.h"
#include "server/peer/block.h"

struct node;
struct reader;

/* Of one wait; and what all waits of a node may take here, which is also what they may take in the
 * leader. */
#define BLOCKED_KEYS_MAX 1024u
#define BLOCKING_BYTES_MAX (64u << 20)
#define BLOCKING_SENT_MAX 1024u /* in one turn: a new leader is to be told of all */
/* What a wait takes besides its call, and besides that for each key. */
#define BLOCKED_BYTES 256u
#define BLOCKED_KEY_BYTES 192u

/* The number of a wait has its place among the node's waits, which are dense, in the lower bits. In the
 * log, the highest bit says that a value of another type is an answer, and not just nothing. */
#define BLOCKED_SLOT_BITS 24
#define BLOCKED_SLOT(number) ((uint32_t)(number) & ((1u << BLOCKED_SLOT_BITS) - 1))
#define BLOCKED_FAILS_ON_WRONG_TYPE (UINT64_C(1) << 63)

enum blocked_end {
    BLOCKED_STILL,
    BLOCKED_TIMED_OUT,
    BLOCKED_UNBLOCKED, /* with an error */
    BLOCKED_STOPPED,
    BLOCKED_LEFT, /* the client has gone */
};

/* Only blocked_clients.c and xread.c look into it. */
struct blocked_client {
    struct heap_item due;     /* when its time is up, or its end is in doubt for too long */
    struct list_link in_list; /* `untold`, `told` or `back`; a wait that reads is in none */
    uint64_t number, began_ns;
    struct client *client; /* NULL: puts something back, or the client has gone */
    struct reader
        *readers; /* one for each key that it reads; NULL: the leader takes elements for it */
    enum blocked_end end;
    bool is_registered; /* to the leader */
    bool is_in_doubt;   /* a former leader may have logged its call */
    bool noreply;
    uint32_t keys;
    uint32_t size, sent; /* bytes of the call */
    uint8_t op[];
};

enum node_blocking_state {
    BLOCKING_CLOSED,  /* no leader knows any wait, or it may forget them */
    BLOCKING_SYNCING, /* the leader was asked for its last entry */
    BLOCKING_OPEN,
};

struct node_blocking {
    struct blocked_client **slots;
    uint32_t count, capacity, last_slot;
    uint64_t last_number;
    uint64_t origin; /* this process, in the log; 0: there was no wait yet */
    uint64_t bytes;  /* see BLOCKING_BYTES_MAX */
    struct heap due;
    struct list_link unsent,
        registered;               /* waits of which the leader is to be told something; the rest */
    struct list_link woken;       /* xread.h */
    struct list_link back;        /* the leader has given them back: they are told again */
    uint64_t back_index, back_ns; /* once this entry is applied, and not before this time */

    enum node_blocking_state state;
    uint32_t leader;
    uint64_t term;
    uint64_t needed; /* the leader's last entry when it was asked; 0: not known yet */

    struct buffer reply;     /* of the call that is applied, if its client has gone */
    int64_t expires_unix_ms; /* when its key was to expire before; -1: never */
};

extern const char node_cannot_deliver[]; /* the error of a wait that was given back */

void node_blocking_init(struct node_blocking *blocking);
void node_blocking_release(struct node *node);
/* Returns why a client cannot block on this op now, and sets `error`; or NULL if it can. */
const char *node_why_cannot_block(struct node *node, const struct kv_op *op,
                                  enum reply_error *error);
/* For xread.c. When the time of a request is up; 0: never. */
uint64_t node_block_due_ns(const struct node *node, const struct request *request);
struct blocked_client *node_block_client(struct node *node, struct client *client,
                                         const struct kv_op *op, bool noreply, uint64_t due_ns);
/* Its client was told the answer. */
void node_complete_blocked(struct node *node, struct blocked_client *blocked);
/* For clients_owner.on_unblock. */
void node_on_unblock(void *context, struct client *client, enum client_unblock why);
/* If the command was logged for a wait of this node, or by this leader for one of any node, applies it
 * and returns true. */
bool node_apply_pop(struct node *node, const struct kv_record *record);
void node_on_block(void *context, uint32_t from, const struct peer_block *message);
/* Sends a message, also to this node itself. */
void node_send_block(struct node *node, uint32_t to, const struct peer_block *message);
/* Call it when the link to `peer` is lost. */
void node_blocking_lost(struct node *node, uint32_t peer);
/* Call it when a snapshot replaces the store. */
void node_blocking_on_snapshot(struct node *node);
/* Call it once a turn. */
void node_blocking_turn(struct node *node);
uint64_t node_blocking_deadline_ns(const struct node *node); /* 0: none */
/* These end all waits, because this node is stopping: as soon as the leader has let go of them, and
 * at once. */
void node_unblock_all(struct node *node);
void node_fail_blocked(struct node *node);

/* -- For deliver.c ----------------------------------------------------------------------------- */

/* Adds an entry without a client, which will be registered with the leader. The op is copied. */
struct blocked_client *blocked_add(struct node *node, const struct kv_op *op);
/* Returns the blocked client of this number, or NULL. */
struct blocked_client *blocked_find(const struct node_blocking *blocking, uint64_t number);
/* Completes the client's request with one `element`, or with `reply`. If both are NULL, the client's listener already has the reply. */
void blocked_reply(struct blocked_client *blocked, const struct kv_reply *element,
                   const struct reply *reply);
/* Removes and frees the entry. */
void blocked_drop(struct node *node, struct blocked_client *blocked);
/* Logs a warning that a popped element could not be put back. */
void blocked_log_lost_element(struct node *node, const char *why);
