#include "server/node/requests/blocking/blocked_clients.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/held.h"
#include "server/base/deadline.h"
#include "server/client/script_op.h"
#include "server/node/state.h"

#define FOR_EVER_MS (UINT64_C(1) << 42) /* a timeout of 139 years or more means no timeout */
#define WHY_SIZE_MAX 256                /* the longest error text */
/* -- The table --------------------------------------------------------------------------------- */

void node_blocking_init(struct node_blocking *blocking)
{
    list_init(&blocking->unsent);
    list_init(&blocking->registered);
    list_init(&blocking->woken);
    list_init(&blocking->back);
}

/* Finds a free slot for a blocked client. At least half of the slots are kept free, so the
 * search is short. */
static uint32_t find_slot(struct node_blocking *blocking)
{
    const uint32_t capacity = blocking->capacity;

    if (2 * blocking->count >= capacity) {
        blocking->capacity = capacity == 0 ? 16 : 2 * capacity;
        blocking->slots =
            realloc(blocking->slots, blocking->capacity * sizeof(struct blocked_client *));
        if (blocking->slots == NULL)
            abort();
        memset(blocking->slots + capacity, 0,
               (blocking->capacity - capacity) * sizeof(struct blocked_client *));
    }
    do
        blocking->last_slot = (blocking->last_slot + 1) % blocking->capacity;
    while (blocking->slots[blocking->last_slot] != NULL);
    return blocking->last_slot;
}

static uint64_t bytes_of(uint64_t size, uint32_t keys)
{
    return BLOCKED_BYTES + size + (uint64_t)keys * BLOCKED_KEY_BYTES;
}

/* An upper bound on the number of keys that a blocking op names. */
static uint32_t keys_of(const struct kv_op *op)
{
    const struct op_arguments *arguments = &kv_op_def(op->opcode)->arguments;

    return arguments->repeats_key ? op->count / arguments->repeat : op->count;
}

struct blocked_client *blocked_add(struct node *node, const struct kv_op *op)
{
    struct node_blocking *blocking = &node->blocking;
    const uint32_t size = (uint32_t)kv_op_size(op), slot = find_slot(blocking);
    struct blocked_client *blocked = malloc(sizeof *blocked + size);

    if (blocked == NULL)
        abort();
    *blocked = (struct blocked_client){
        .number = ++blocking->last_number << BLOCKED_SLOT_BITS | slot,
        .began_ns = node->now_ns,
        .releases = kv_op_has_flag(op, OP_RELEASES),
        .returns = kv_op_has_flag(op, OP_RELEASES) && !kv_op_confirms(op),
        .keys = keys_of(op),
        .size = size,
    };
    kv_op_encode(op, blocked->op);
    blocking->slots[slot] = blocked;
    blocking->count++;
    blocking->releases += blocked->releases;
    blocking->returns += blocked->returns;
    blocking->bytes += bytes_of(size, blocked->keys);
    list_append(&blocking->unsent, &blocked->in_list);
    return blocked;
}

void blocked_add_first(struct node *node, const struct kv_op *op)
{
    struct list_link *first = node->blocking.unsent.next;

    if (first != &node->blocking.unsent &&
        !CONTAINER_OF(first, struct blocked_client, in_list)->is_registered &&
        CONTAINER_OF(first, struct blocked_client, in_list)->sent > 0)
        first = first->next;
    const bool is_last = first == &node->blocking.unsent;
    struct blocked_client *blocked = blocked_add(node, op);
    if (is_last)
        return;
    list_remove(&blocked->in_list);
    list_append(first, &blocked->in_list);
}

void blocked_drop(struct node *node, struct blocked_client *blocked)
{
    struct node_blocking *blocking = &node->blocking;

    node_drop_readers(node, blocked);
    blocking->slots[BLOCKED_SLOT(blocked->number)] = NULL;
    blocking->count--;
    blocking->releases -= blocked->releases;
    blocking->returns -= blocked->returns;
    blocking->bytes -= bytes_of(blocked->size, blocked->keys);
    heap_remove(&blocking->due, &blocked->due);
    list_remove(&blocked->in_list);
    free(blocked);
}

struct blocked_client *blocked_find(const struct node_blocking *blocking, uint64_t number)
{
    const uint32_t slot = BLOCKED_SLOT(number);
    struct blocked_client *blocked = slot < blocking->capacity ? blocking->slots[slot] : NULL;

    return blocked != NULL && blocked->number == (number & ~BLOCKED_FAILS_ON_WRONG_TYPE) ? blocked
                                                                                         : NULL;
}

void node_blocking_release(struct node *node)
{
    struct node_blocking *blocking = &node->blocking;

    for (uint32_t i = 0; i < blocking->capacity; i++)
        if (blocking->slots[i] != NULL)
            blocked_drop(node, blocking->slots[i]);
    free(blocking->slots);
    heap_release(&blocking->due);
    buffer_release(&blocking->reply);
}

/* -- Replies ----------------------------------------------------------------------------------- */

/* Every reply to a blocked client ends here, and detaches the client from its entry. */
void blocked_reply(struct blocked_client *blocked, const struct kv_reply *element,
                   const struct reply *reply)
{
    struct client *client = blocked->client;

    blocked->client = NULL;
    client_set_cookie(client, 0);
    if (element != NULL && !blocked->noreply) {
        const struct kv_listener listener = client_listener(client);
        listener.on_reply(listener.context, element);
    }
    client_complete(client, blocked->noreply, reply);
}

void node_complete_blocked(struct node *node, struct blocked_client *blocked)
{
    blocked_reply(blocked, NULL, NULL);
    blocked_drop(node, blocked);
}

static const char stopping[] = "this node is stopping: use another one";
const char node_cannot_deliver[] =
    "this node is behind the leader, or its disk is full or hangs: use another one";

/* Replies to a client that is unblocked without an element. The leader must have logged no pop
 * for the client, and never will. */
static void reply_to_end(struct node *node, struct blocked_client *blocked)
{
    const struct reply refusal = { .type = REPLY_ERROR,
                                   .error = REPLY_UNAVAILABLE,
                                   .text = stopping };
    static const char text[] = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
    static const struct kv_reply unblocked = { .type = KV_REPLY_ERROR_TEXT,
                                               .bytes = (const uint8_t *)text,
                                               .size = sizeof text - 1 };
    static const struct kv_reply null = { .type = KV_REPLY_NULL_ARRAY };

    if (blocked->end == BLOCKED_STOPPED) {
        node->counters.unavailable++;
        blocked_reply(blocked, NULL, &refusal);
        return;
    }
    blocked_reply(blocked, blocked->end == BLOCKED_UNBLOCKED ? &unblocked : &null, NULL);
}

static void reply_refused(struct node *node, struct blocked_client *blocked,
                          const struct peer_block *message)
{
    char why[WHY_SIZE_MAX];

    snprintf(why, sizeof why, "%.*s", (int)message->size, (const char *)message->bytes);
    if (strcmp(why, SCRIPT_BUSY) == 0) {
        if (!blocked->noreply)
            node_tell_busy(node, blocked->client);
        blocked_reply(blocked, NULL, NULL);
        return;
    }
    node->counters.no_space++;
    blocked_reply(blocked, NULL,
                  &(struct reply){ .type = REPLY_ERROR, .error = REPLY_NO_SPACE, .text = why });
}

/* Whether this or a former leader may have logged a pop for this blocked client. */
static bool may_be_served(const struct blocked_client *blocked)
{
    return blocked->is_registered || blocked->is_in_doubt;
}

/* Drops the entry of a blocked client that has its reply or has disconnected. If the client is
 * registered with the leader, the entry stays until the leader has been notified. */
static void forget(struct node *node, struct blocked_client *blocked)
{
    if (!blocked->is_registered) {
        blocked_drop(node, blocked);
        return;
    }
    blocked->end = BLOCKED_LEFT;
    heap_remove(&node->blocking.due, &blocked->due);
    list_remove(&blocked->in_list);
    list_append(&node->blocking.unsent, &blocked->in_list);
}

/* Fails a blocked client without the leader's confirmation. If a pop for the client is still
 * applied later, its element is put back. */
static void give_up(struct node *node, struct blocked_client *blocked, const char *why)
{
    const bool is_unknown = may_be_served(blocked);
    char doubt[WHY_SIZE_MAX];
    const struct reply reply = {
        .type = REPLY_ERROR,
        .error = is_unknown ? REPLY_TIMEOUT : REPLY_UNAVAILABLE,
        .text = is_unknown ? doubt : why,
    };

    snprintf(doubt, sizeof doubt, "this may or may not have taken an element: %s", why);
    node->counters.unknown_outcome += is_unknown;
    node->counters.unavailable += !is_unknown;
    blocked_reply(blocked, NULL, &reply);
    forget(node, blocked);
}

/* -- The beginning and the end ----------------------------------------------------------------- */

uint64_t node_block_due_ns(const struct node *node, const struct request *request)
{
    const bool is_for_ever = request->wait_ms == 0 || request->wait_ms >= FOR_EVER_MS;

    return is_for_ever ? 0 : node->now_ns + request->wait_ms * NODE_NS_PER_MS;
}

const char *node_why_cannot_block(struct node *node, const struct kv_op *op,
                                  enum reply_error *error)
{
    const uint32_t keys = keys_of(op);

    *error = REPLY_UNAVAILABLE;
    const char *why = node->phase == NODE_RUNNING ? node_lacks_leader(node) : stopping;
    if (why != NULL)
        return why;
    *error = REPLY_REFUSED;
    if (keys > BLOCKED_KEYS_MAX)
        return "a client waits for at most 1024 keys";
    *error = REPLY_BUSY;
    return node->blocking.bytes + bytes_of(kv_op_size(op), keys) > BLOCKING_BYTES_MAX
               ? "clients of this node already wait for 64 MiB of keys"
               : NULL;
}

struct blocked_client *node_block_client(struct node *node, struct client *client,
                                         const struct kv_op *op, bool noreply, uint64_t due_ns)
{
    struct blocked_client *blocked = blocked_add(node, op);

    blocked->client = client;
    blocked->noreply = noreply;
    client_set_cookie(client, blocked->number);
    client_begin_wait(client);
    if (due_ns != 0) {
        blocked->due.rank = due_ns;
        heap_add(&node->blocking.due, &blocked->due);
    }
    return blocked;
}

static void set_due(struct node *node, struct blocked_client *blocked, uint64_t due_ns)
{
    heap_remove(&node->blocking.due, &blocked->due);
    blocked->due.rank = due_ns;
    heap_add(&node->blocking.due, &blocked->due);
}

/* Begins to unblock a client: asks the leader to cancel the registration. If the leader does not
 * confirm that in time, the outcome is unknown. */
static void end(struct node *node, struct blocked_client *blocked, enum blocked_end why)
{
    struct node_blocking *blocking = &node->blocking;

    if (blocked->end != BLOCKED_STILL)
        return;
    blocked->end = why;
    if (blocked->readers != NULL || (why != BLOCKED_TIMED_OUT && !may_be_served(blocked))) {
        reply_to_end(node, blocked);
        blocked_drop(node, blocked);
        return;
    }
    set_due(node, blocked, node->now_ns + NODE_DOUBT_MS * NODE_NS_PER_MS);
    if (!blocked->is_registered)
        return; /* keep the order: the leader may already have the first parts of this op */
    list_remove(&blocked->in_list);
    list_append(&blocking->unsent, &blocked->in_list);
}

/* Handles a blocked client that has disconnected. Completing its request frees the connection. */
static void leave(struct node *node, struct blocked_client *blocked)
{
    static const struct reply none = { .type = REPLY_DONE };

    blocked->noreply = true;
    blocked_reply(blocked, NULL, &none);
    forget(node, blocked);
}

void node_on_unblock(void *context, struct client *client, enum client_unblock why)
{
    struct node *node = context;
    struct blocked_client *blocked = blocked_find(&node->blocking, client_cookie(client));

    if (blocked == NULL || blocked->client != client)
        return;
    if (why == CLIENT_HAS_LEFT)
        leave(node, blocked);
    else
        end(node, blocked, why == CLIENT_UNBLOCK_ERROR ? BLOCKED_UNBLOCKED : BLOCKED_TIMED_OUT);
}

static void end_due(struct node *node)
{
    /* after long work (breath.h), the leader gets the whole of NODE_DOUBT_MS again to reply */
    const uint64_t calm_ns = node->busy_ns + NODE_DOUBT_MS * NODE_NS_PER_MS;
    struct heap_item *first;

    while ((first = heap_first(&node->blocking.due)) != NULL && first->rank <= node->now_ns) {
        struct blocked_client *blocked = CONTAINER_OF(first, struct blocked_client, due);
        if (blocked->end == BLOCKED_STILL)
            end(node, blocked, BLOCKED_TIMED_OUT);
        else if (node->now_ns < calm_ns)
            set_due(node, blocked, calm_ns);
        else if (may_be_served(blocked) || node->blocking.state == BLOCKING_CLOSED)
            give_up(node, blocked, "no leader has answered in time");
        else
            give_up(node, blocked, node_cannot_deliver);
    }
}

void node_unblock_all(struct node *node)
{
    const struct node_blocking *blocking = &node->blocking;

    for (uint32_t i = 0; i < blocking->capacity; i++)
        if (blocking->slots[i] != NULL && blocking->slots[i]->client != NULL)
            end(node, blocking->slots[i], BLOCKED_STOPPED);
}

static void give_up_all(struct node *node, const char *why)
{
    const struct node_blocking *blocking = &node->blocking;

    for (uint32_t i = 0; i < blocking->capacity; i++)
        if (blocking->slots[i] != NULL && blocking->slots[i]->client != NULL)
            give_up(node, blocking->slots[i], why);
}

/* Handles a long time without a leader. Clients that have certainly popped nothing are refused.
 * The others stay blocked for NODE_DOUBT_MS, since the log may still show their outcome, unless
 * this node was removed from the cluster. */
static void do_without_leader(struct node *node, const char *why)
{
    const struct node_blocking *blocking = &node->blocking;

    if (node->now_ns >= node_alone_doubt_ns(node) || strcmp(node_membership(node), "removed") == 0)
        give_up_all(node, why);
    for (uint32_t i = 0; i < blocking->capacity; i++) {
        struct blocked_client *blocked = blocking->slots[i];
        if (blocked != NULL && blocked->client != NULL && !may_be_served(blocked))
            give_up(node, blocked, why);
    }
}

void node_fail_blocked(struct node *node)
{
    give_up_all(node, stopping);
}

void blocked_log_lost_element(struct node *node, const char *why)
{
    logger_write(&node->logger, LOGGER_WARN, "an element is lost: its client had disconnected",
                 "why=\"%s\"", why);
}

/* Marks all blocked clients as unregistered, because the leader has forgotten them or is about
 * to. */
static void unregister_all(struct node *node)
{
    struct node_blocking *blocking = &node->blocking;
    struct list_link *next;

    blocking->state = BLOCKING_CLOSED;
    /* the clients register with the leader again, in their original order */
    list_move(&blocking->unsent, &blocking->registered);
    list_move(&blocking->registered, &blocking->unsent);
    for (struct list_link *at = blocking->unsent.next; at != &blocking->unsent; at = next) {
        struct blocked_client *blocked = CONTAINER_OF(at, struct blocked_client, in_list);
        next = at->next;
        blocked->is_in_doubt |= blocked->is_registered;
        blocked->is_registered = false;
        blocked->sent = 0;
        if (blocked->end == BLOCKED_LEFT)
            blocked_drop(node, blocked);
    }
}

/* Gives a blocked client a new number, under which it registers again. A pop that is still applied
 * for the old number finds no client, so its elements are put back. */
static void renumber(struct node_blocking *blocking, struct blocked_client *blocked)
{
    blocked->number = ++blocking->last_number << BLOCKED_SLOT_BITS | BLOCKED_SLOT(blocked->number);
    if (blocked->client != NULL)
        client_set_cookie(blocked->client, blocked->number);
    blocked->is_registered = blocked->is_in_doubt = false;
    blocked->sent = 0;
    list_remove(&blocked->in_list);
    list_append(blocked->releases ? &blocking->unsent : &blocking->back, &blocked->in_list);
    blocking->awaits_returns |= !blocked->releases;
}

/* A snapshot from the leader may cover the pops of registered clients, so their outcomes become
 * unknown. Held pops (held_pops.h) are the exception: the next turn finds them in the new store. */
void node_blocking_on_snapshot(struct node *node)
{
    struct node_blocking *blocking = &node->blocking;
    uint32_t clients = 0;

    blocking->has_snapshot = true;
    node_all_keys_changed(node);
    for (uint32_t i = 0; i < blocking->capacity; i++) {
        struct blocked_client *blocked = blocking->slots[i];
        if (blocked == NULL || !may_be_served(blocked))
            continue;
        if (blocked->releases || (blocked->holds && blocked->client != NULL)) {
            renumber(blocking, blocked);
        } else if (blocked->client != NULL) {
            give_up(node, blocked, "this node was behind, and got a snapshot instead of the log");
            clients++;
        } else if (blocked->end != BLOCKED_LEFT) {
            blocked_log_lost_element(node, "a snapshot may cover the entry that puts it back");
            blocked_drop(node, blocked);
        }
    }
    if (blocking->awaits_returns) {
        blocking->back_ns = node->now_ns;
        unregister_all(node); /* to learn the index after which no earlier pop can come */
    }
    if (clients > 0)
        logger_write(&node->logger, LOGGER_WARN,
                     "elements may be lost: a snapshot may cover what waiting clients have taken",
                     "clients=%" PRIu32, clients);
}

/* -- The leader -------------------------------------------------------------------------------- */

void node_send_block(struct node *node, uint32_t to, const struct peer_block *message)
{
    if (to == node->self->id)
        node_on_block(node, to, message);
    else
        peers_send_block(node->peers, to, message);
}

static void send_message(struct node *node, enum peer_block_kind kind,
                         const struct blocked_client *blocked)
{
    const struct node_blocking *blocking = &node->blocking;

    node_send_block(
        node, blocking->leader,
        &(struct peer_block){ .term = blocking->term,
                              .origin = blocking->origin,
                              .number = blocked == NULL ? 0 : blocked->number,
                              .has_left = blocked != NULL && blocked->end == BLOCKED_LEFT,
                              .kind = (uint16_t)kind });
}

void node_blocking_lost(struct node *node, uint32_t peer)
{
    if (node->blocking.leader != peer || node->blocking.state == BLOCKING_CLOSED)
        return;
    node_held_on_failover(node);
    unregister_all(node);
}

static bool has_leader(const struct node *node)
{
    return node->kv != NULL && node_takes_channels(node, node->raft.leader);
}

static void sync_with_leader(struct node *node)
{
    struct node_blocking *blocking = &node->blocking;
    const struct raft *raft = &node->raft;

    if (blocking->state != BLOCKING_CLOSED && blocking->term != raft->term)
        unregister_all(node);
    if (blocking->state == BLOCKING_CLOSED && has_leader(node)) {
        blocking->origin = peers_channel_identity(node->peers, node->self->id, 0);
        blocking->state = BLOCKING_SYNCING;
        blocking->leader = raft->leader;
        blocking->term = raft->term;
        blocking->needed = 0;
        send_message(node, PEER_BLOCKING_BEGIN, NULL);
    }
    if (blocking->state == BLOCKING_SYNCING && blocking->needed != 0 &&
        node->applied_index >= blocking->needed)
        blocking->state = BLOCKING_OPEN;
}

/* Decides whether the store is to keep this client's popped elements until they are delivered
 * (held_pops.h). This is decided when the client registers, not when it blocks, since a node that
 * has just started learns the feature level from the log. */
static void choose_holding(const struct node *node, struct blocked_client *blocked)
{
    struct kv_op op;

    kv_op_read(blocked->op, blocked->size, &op);
    if (kv_op_def(op.opcode)->blocks.put_back == NULL)
        return;
    op.options &= (uint16_t)~KV_HOLD;
    op.options |= node_holds_pops(node) && !blocked->noreply ? KV_HOLD : 0;
    kv_op_encode(&op, blocked->op);
}

/* Sends a blocked client's op to the leader, in as many parts as the link has space for. Returns
 * whether the whole op is sent. */
static bool send_op(struct node *node, struct blocked_client *blocked)
{
    const struct node_blocking *blocking = &node->blocking;
    struct kv_op op;

    if (blocked->sent == 0)
        choose_holding(node, blocked);
    while (blocked->sent < blocked->size) {
        size_t room = node_channel_room(node, blocking->leader);
        uint32_t left = blocked->size - blocked->sent;
        uint32_t size = left < PEER_BLOCK_BYTES_MAX ? left : PEER_BLOCK_BYTES_MAX;
        size = size < room ? size : (uint32_t)room;
        if (size == 0)
            return false;
        const struct peer_block message = {
            .term = blocking->term,
            .origin = blocking->origin,
            .number = blocked->number,
            .waited_ns = node->now_ns - blocked->began_ns,
            .kind = size < left ? PEER_BLOCK_PART : PEER_BLOCK,
            .size = size,
            .bytes = blocked->op + blocked->sent,
        };
        blocked->sent += size;
        node_send_block(node, blocking->leader, &message);
    }
    kv_op_read(blocked->op, blocked->size, &op);
    blocked->holds = kv_op_holds(&op);
    blocked->is_registered = true;
    blocked->is_in_doubt = false;
    return true;
}

static bool may_send(const struct node *node)
{
    const struct node_blocking *blocking = &node->blocking;

    return blocking->state == BLOCKING_OPEN && !list_is_empty(&blocking->unsent) &&
           node_channel_room(node, blocking->leader) > 0;
}

/* Sends registrations and cancellations. A client that has already timed out is registered all
 * the same, since the leader must check its keys for elements once. */
static void send_to_leader(struct node *node)
{
    struct node_blocking *blocking = &node->blocking;

    for (uint32_t i = 0; i < BLOCKING_SENT_MAX && may_send(node); i++) {
        struct blocked_client *blocked =
            CONTAINER_OF(blocking->unsent.next, struct blocked_client, in_list);
        if (!blocked->is_registered && !send_op(node, blocked))
            return;
        list_remove(&blocked->in_list);
        list_append(&blocking->registered, &blocked->in_list);
        const bool has_left = blocked->end == BLOCKED_LEFT;
        if (blocked->end != BLOCKED_STILL)
            send_message(node, PEER_BLOCK_END, blocked);
        if (has_left)
            blocked_drop(node, blocked);
    }
}

static bool has_caught_up(const struct node *node)
{
    const struct node_blocking *blocking = &node->blocking;

    return !list_is_empty(&blocking->back) && node->applied_index >= blocking->back_index &&
           !blocking->awaits_returns;
}

void node_blocking_turn(struct node *node)
{
    struct node_blocking *blocking = &node->blocking;

    if (blocking->has_snapshot)
        held_return_own(node);
    blocking->has_snapshot = false;
    if (blocking->count == 0)
        return;
    end_due(node);
    const char *why = node_lacks_leader(node);
    if (why != NULL)
        do_without_leader(node, why);
    node_readers_turn(node);
    if (has_caught_up(node) && node->now_ns >= blocking->back_ns)
        list_move(&blocking->back, &blocking->unsent);
    if (!list_is_empty(&blocking->unsent) || !list_is_empty(&blocking->registered) ||
        blocking->awaits_returns)
        sync_with_leader(node);
    if (blocking->state == BLOCKING_OPEN && blocking->returns == 0)
        blocking->awaits_returns = false;
    send_to_leader(node);
}

uint64_t node_blocking_deadline_ns(const struct node *node)
{
    const struct node_blocking *blocking = &node->blocking;
    uint64_t deadline_ns = 0, alone_ns = node_alone_deadline_ns(node);

    if (blocking->count == 0)
        return 0;
    if (may_send(node) || !list_is_empty(&blocking->woken))
        return NODE_AT_ONCE;
    if (blocking->due.count > 0)
        sooner(&deadline_ns, heap_first(&blocking->due)->rank);
    if (has_caught_up(node))
        sooner(&deadline_ns, blocking->back_ns);
    /* a deadline in the past needs no wake-up: the clients that lacked a leader for too long were
     * refused then */
    if (alone_ns > node->now_ns)
        sooner(&deadline_ns, alone_ns);
    else if (node_alone_doubt_ns(node) > node->now_ns)
        sooner(&deadline_ns, node_alone_doubt_ns(node));
    return deadline_ns;
}

/* Handles a blocked client that the leader has handed back because this node cannot deliver
 * elements. A node with a full disk may have all entries and still be skipped, so it waits a
 * heartbeat before it registers the client again. */
static void take_back(struct node *node, struct blocked_client *blocked, uint64_t needed)
{
    struct node_blocking *blocking = &node->blocking;

    if (blocked->end == BLOCKED_STOPPED || blocked->end == BLOCKED_UNBLOCKED) {
        reply_to_end(node, blocked);
        blocked_drop(node, blocked);
        return;
    }
    blocked->is_registered = false;
    blocked->sent = 0;
    list_remove(&blocked->in_list);
    list_append(&blocking->back, &blocked->in_list);
    blocking->back_index = needed;
    blocking->back_ns = node->now_ns + node->raft.heartbeat_ms * NODE_NS_PER_MS;
}

/* Handles a message from the leader about this node's blocked clients. */
static void on_reply(struct node *node, uint32_t from, const struct peer_block *message)
{
    struct node_blocking *blocking = &node->blocking;
    struct blocked_client *blocked = blocked_find(blocking, message->number);

    if (from != blocking->leader || message->term != blocking->term ||
        message->origin != blocking->origin)
        return;
    const bool is_open = blocked != NULL && blocked->client != NULL && blocked->is_registered;
    if (message->kind == PEER_BLOCKING_BEGUN && blocking->state == BLOCKING_SYNCING) {
        blocking->needed = message->number;
    } else if (message->kind == PEER_BLOCK_REFUSED && is_open && message->needed != 0) {
        take_back(node, blocked, message->needed);
    } else if (message->kind == PEER_BLOCK_REFUSED && is_open) {
        reply_refused(node, blocked, message);
        blocked_drop(node, blocked);
    } else if (message->kind == PEER_BLOCK_ENDED && is_open && blocked->end != BLOCKED_STILL) {
        reply_to_end(node, blocked);
        blocked_drop(node, blocked);
    }
}

void node_on_block(void *context, uint32_t from, const struct peer_block *message)
{
    struct node *node = context;

    if (message->kind == PEER_BLOCKING_BEGUN || message->kind == PEER_BLOCK_ENDED ||
        message->kind == PEER_BLOCK_REFUSED)
        on_reply(node, from, message);
    else
        node_leader_queue_on_message(node, from, message);
}
