#include "server/node/requests/blocking/blocked_clients.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/deadline.h"
#include "server/node/state.h"

#define FOR_EVER_MS (UINT64_C(1) << 42) /* 139 years */
#define WHY_SIZE_MAX 256                /* of the text of an error */
/* -- All waits --------------------------------------------------------------------------------- */

void node_waits_init(struct node_waits *waits)
{
    list_init(&waits->untold);
    list_init(&waits->told);
    list_init(&waits->woken);
    list_init(&waits->back);
}

/* At least half of the places are free, so the next one is near. */
static uint32_t find_place(struct node_waits *waits)
{
    const uint32_t capacity = waits->capacity;

    if (2 * waits->count >= capacity) {
        waits->capacity = capacity == 0 ? 16 : 2 * capacity;
        waits->places = realloc(waits->places, waits->capacity * sizeof(struct wait *));
        if (waits->places == NULL)
            abort();
        memset(waits->places + capacity, 0, (waits->capacity - capacity) * sizeof(struct wait *));
    }
    do
        waits->last_place = (waits->last_place + 1) % waits->capacity;
    while (waits->places[waits->last_place] != NULL);
    return waits->last_place;
}

static uint64_t bytes_of(uint64_t size, uint32_t keys)
{
    return WAIT_BYTES + size + (uint64_t)keys * WAIT_KEY_BYTES;
}

/* How many keys a call may name. */
static uint32_t keys_of(const struct kv_op *op)
{
    return op->opcode == KV_OP_XREAD        ? op->count / 2
           : op->opcode == KV_OP_XREADGROUP ? op->count / 4
                                            : op->count;
}

struct wait *blocked_add(struct node *node, const struct kv_op *op)
{
    struct node_waits *waits = &node->waits;
    const uint32_t size = (uint32_t)kv_op_size(op), place = find_place(waits);
    struct wait *wait = malloc(sizeof *wait + size);

    if (wait == NULL)
        abort();
    *wait = (struct wait){
        .number = ++waits->last_number << WAIT_PLACE_BITS | place,
        .began_ns = node->now_ns,
        .keys = keys_of(op),
        .size = size,
    };
    kv_op_encode(op, wait->op);
    waits->places[place] = wait;
    waits->count++;
    waits->bytes += bytes_of(size, wait->keys);
    list_append(&waits->untold, &wait->in_list);
    return wait;
}

void blocked_drop(struct node *node, struct wait *wait)
{
    struct node_waits *waits = &node->waits;

    node_drop_readers(node, wait);
    waits->places[WAIT_PLACE(wait->number)] = NULL;
    waits->count--;
    waits->bytes -= bytes_of(wait->size, wait->keys);
    heap_remove(&waits->due, &wait->due);
    list_remove(&wait->in_list);
    free(wait);
}

struct wait *blocked_find(const struct node_waits *waits, uint64_t number)
{
    const uint32_t place = WAIT_PLACE(number);
    struct wait *wait = place < waits->capacity ? waits->places[place] : NULL;

    return wait != NULL && wait->number == (number & ~WAIT_MINDS_TYPE) ? wait : NULL;
}

void node_waits_release(struct node *node)
{
    struct node_waits *waits = &node->waits;

    for (uint32_t i = 0; i < waits->capacity; i++)
        if (waits->places[i] != NULL)
            blocked_drop(node, waits->places[i]);
    free(waits->places);
    heap_release(&waits->due);
    buffer_release(&waits->answer);
}

/* -- Answers ----------------------------------------------------------------------------------- */

/* Answers the client with this one piece, or with `reply`. With neither, it was told the answer. */
void blocked_reply(struct wait *wait, const struct kv_reply *piece, const struct reply *reply)
{
    struct client *client = wait->client;

    wait->client = NULL;
    client_set_cookie(client, 0);
    if (piece != NULL && !wait->noreply) {
        const struct kv_listener listener = client_listener(client);
        listener.tell(listener.context, piece);
    }
    client_complete(client, wait->noreply, reply);
}

void node_complete_wait(struct node *node, struct wait *wait)
{
    blocked_reply(wait, NULL, NULL);
    blocked_drop(node, wait);
}

static const char stopping[] = "this node is stopping: use another one";
const char node_cannot_deliver[] =
    "this node is behind the leader, or its disk is full or hangs: use another one";

/* The leader has logged nothing for the wait, and will not. */
static void answer_end(struct node *node, struct wait *wait)
{
    const struct reply refusal = { .type = REPLY_ERROR,
                                   .error = REPLY_UNAVAILABLE,
                                   .text = stopping };
    static const char text[] = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
    static const struct kv_reply unblocked = { .type = KV_REPLY_ERROR_TEXT,
                                               .bytes = (const uint8_t *)text,
                                               .size = sizeof text - 1 };
    static const struct kv_reply null = { .type = KV_REPLY_NULL_ARRAY };

    if (wait->end == WAIT_STOPPED) {
        node->counters.unavailable++;
        blocked_reply(wait, NULL, &refusal);
        return;
    }
    blocked_reply(wait, wait->end == WAIT_UNBLOCKED ? &unblocked : &null, NULL);
}

static void answer_no_space(struct node *node, struct wait *wait, const struct peer_wait *message)
{
    char why[WHY_SIZE_MAX];

    snprintf(why, sizeof why, "%.*s", (int)message->size, (const char *)message->bytes);
    node->counters.no_space++;
    blocked_reply(wait, NULL,
                  &(struct reply){ .type = REPLY_ERROR, .error = REPLY_NO_SPACE, .text = why });
}

/* Whether a leader may have logged a call for it. */
static bool may_be_served(const struct wait *wait)
{
    return wait->is_known || wait->is_doubted;
}

/* The wait has no client any more. If the leader knows it, it stays until the leader is told. */
static void forget(struct node *node, struct wait *wait)
{
    if (!wait->is_known) {
        blocked_drop(node, wait);
        return;
    }
    wait->end = WAIT_LEFT;
    heap_remove(&node->waits.due, &wait->due);
    list_remove(&wait->in_list);
    list_append(&node->waits.untold, &wait->in_list);
}

/* Ends a wait of which the leader says nothing. If an element still comes, it is put back. */
static void give_up(struct node *node, struct wait *wait, const char *why)
{
    const bool is_unknown = may_be_served(wait);
    char doubt[WHY_SIZE_MAX];
    const struct reply reply = {
        .type = REPLY_ERROR,
        .error = is_unknown ? REPLY_TIMEOUT : REPLY_UNAVAILABLE,
        .text = is_unknown ? doubt : why,
    };

    snprintf(doubt, sizeof doubt, "this may or may not have taken an element: %s", why);
    node->counters.unknown_outcome += is_unknown;
    node->counters.unavailable += !is_unknown;
    blocked_reply(wait, NULL, &reply);
    forget(node, wait);
}

/* -- The beginning and the end ----------------------------------------------------------------- */

uint64_t node_wait_due_ns(const struct node *node, const struct request *request)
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
    if (keys > WAIT_KEYS_MAX)
        return "a client waits for at most 1024 keys";
    *error = REPLY_BUSY;
    return node->waits.bytes + bytes_of(kv_op_size(op), keys) > WAITS_BYTES_MAX
               ? "clients of this node already wait for 64 MiB of keys"
               : NULL;
}

struct wait *node_begin_wait(struct node *node, struct client *client, const struct kv_op *op,
                             bool noreply, uint64_t due_ns)
{
    struct wait *wait = blocked_add(node, op);

    wait->client = client;
    wait->noreply = noreply;
    client_set_cookie(client, wait->number);
    client_begin_wait(client);
    if (due_ns != 0) {
        wait->due.rank = due_ns;
        heap_add(&node->waits.due, &wait->due);
    }
    return wait;
}

static void set_due(struct node *node, struct wait *wait, uint64_t due_ns)
{
    heap_remove(&node->waits.due, &wait->due);
    wait->due.rank = due_ns;
    heap_add(&node->waits.due, &wait->due);
}

/* The leader is to forget the wait. If it does not say that it has, the end is unknown. */
static void end(struct node *node, struct wait *wait, enum wait_end why)
{
    struct node_waits *waits = &node->waits;

    if (wait->end != WAIT_GOES_ON)
        return;
    wait->end = why;
    if (wait->readers != NULL || (why != WAIT_TIMED_OUT && !may_be_served(wait))) {
        answer_end(node, wait);
        blocked_drop(node, wait);
        return;
    }
    set_due(node, wait, node->now_ns + NODE_DOUBT_MS * NODE_NS_PER_MS);
    if (!wait->is_known)
        return; /* it keeps its place: perhaps the leader has the first parts of its call */
    list_remove(&wait->in_list);
    list_append(&waits->untold, &wait->in_list);
}

/* The client is freed when its request is completed. */
static void leave(struct node *node, struct wait *wait)
{
    static const struct reply none = { .type = REPLY_DONE };

    wait->noreply = true;
    blocked_reply(wait, NULL, &none);
    forget(node, wait);
}

void node_on_unblock(void *context, struct client *client, enum client_unblock why)
{
    struct node *node = context;
    struct wait *wait = blocked_find(&node->waits, client_cookie(client));

    if (wait == NULL || wait->client != client)
        return;
    if (why == CLIENT_HAS_LEFT)
        leave(node, wait);
    else
        end(node, wait, why == CLIENT_UNBLOCK_ERROR ? WAIT_UNBLOCKED : WAIT_TIMED_OUT);
}

static void end_due(struct node *node)
{
    const uint64_t calm_ns = node->busy_ns + NODE_DOUBT_MS * NODE_NS_PER_MS; /* breath.h */
    struct heap_item *first;

    while ((first = heap_first(&node->waits.due)) != NULL && first->rank <= node->now_ns) {
        struct wait *wait = CONTAINER_OF(first, struct wait, due);
        if (wait->end == WAIT_GOES_ON)
            end(node, wait, WAIT_TIMED_OUT);
        else if (node->now_ns < calm_ns)
            set_due(node, wait, calm_ns);
        else if (may_be_served(wait) || node->waits.state == WAITS_CLOSED)
            give_up(node, wait, "no leader has answered in time");
        else
            give_up(node, wait, node_cannot_deliver);
    }
}

void node_end_waits(struct node *node)
{
    const struct node_waits *waits = &node->waits;

    for (uint32_t i = 0; i < waits->capacity; i++)
        if (waits->places[i] != NULL && waits->places[i]->client != NULL)
            end(node, waits->places[i], WAIT_STOPPED);
}

static void give_up_all(struct node *node, const char *why)
{
    const struct node_waits *waits = &node->waits;

    for (uint32_t i = 0; i < waits->capacity; i++)
        if (waits->places[i] != NULL && waits->places[i]->client != NULL)
            give_up(node, waits->places[i], why);
}

/* Refuses the waits that have certainly taken nothing. The others go on for NODE_DOUBT_MS, since the
 * log may tell; but not to a node that was removed. */
static void do_without_leader(struct node *node, const char *why)
{
    const struct node_waits *waits = &node->waits;

    if (node->now_ns >= node_alone_doubt_ns(node) || strcmp(node_membership(node), "removed") == 0)
        give_up_all(node, why);
    for (uint32_t i = 0; i < waits->capacity; i++) {
        struct wait *wait = waits->places[i];
        if (wait != NULL && wait->client != NULL && !may_be_served(wait))
            give_up(node, wait, why);
    }
}

void node_stop_waits(struct node *node)
{
    give_up_all(node, stopping);
}

void blocked_log_lost_element(struct node *node, const char *why)
{
    logger_write(&node->logger, LOGGER_WARN, "an element is lost: its client had disconnected",
                 "why=\"%s\"", why);
}

/* The calls of waits that were told to a leader may be among the entries that the snapshot covers. */
void node_miss_waits(struct node *node)
{
    const struct node_waits *waits = &node->waits;
    uint32_t clients = 0;

    node_all_keys_changed(node);
    for (uint32_t i = 0; i < waits->capacity; i++) {
        struct wait *wait = waits->places[i];
        if (wait == NULL || !may_be_served(wait))
            continue;
        if (wait->client != NULL) {
            give_up(node, wait, "this node was behind, and got a snapshot instead of the log");
            clients++;
        } else if (wait->end != WAIT_LEFT) {
            blocked_log_lost_element(node, "a snapshot may cover the entry that puts it back");
            blocked_drop(node, wait);
        }
    }
    if (clients > 0)
        logger_write(&node->logger, LOGGER_WARN,
                     "elements may be lost: a snapshot may cover what waiting clients have taken",
                     "clients=%" PRIu32, clients);
}

/* -- The leader -------------------------------------------------------------------------------- */

void node_send_wait(struct node *node, uint32_t to, const struct peer_wait *message)
{
    if (to == node->self->id)
        node_on_wait(node, to, message);
    else
        peers_send_wait(node->peers, to, message);
}

static void say(struct node *node, enum peer_wait_kind kind, const struct wait *wait)
{
    const struct node_waits *waits = &node->waits;

    node_send_wait(node, waits->leader,
                   &(struct peer_wait){ .term = waits->term,
                                        .home = waits->home,
                                        .number = wait == NULL ? 0 : wait->number,
                                        .has_left = wait != NULL && wait->end == WAIT_LEFT,
                                        .kind = (uint16_t)kind });
}

/* The leader forgets all waits, or has done so. */
static void close_waits(struct node *node)
{
    struct node_waits *waits = &node->waits;
    struct list_link *next;

    waits->state = WAITS_CLOSED;
    list_move(&waits->untold, &waits->told); /* they are told again in the same order */
    list_move(&waits->told, &waits->untold);
    for (struct list_link *at = waits->untold.next; at != &waits->untold; at = next) {
        struct wait *wait = CONTAINER_OF(at, struct wait, in_list);
        next = at->next;
        wait->is_doubted |= wait->is_known;
        wait->is_known = false;
        wait->sent = 0;
        if (wait->end == WAIT_LEFT)
            blocked_drop(node, wait);
    }
}

void node_waits_lost(struct node *node, uint32_t peer)
{
    if (node->waits.leader == peer && node->waits.state != WAITS_CLOSED)
        close_waits(node);
}

static bool has_leader(const struct node *node)
{
    return node->kv != NULL && node_takes_streams(node, node->raft.leader);
}

static void keep_in_touch(struct node *node)
{
    struct node_waits *waits = &node->waits;
    const struct raft *raft = &node->raft;

    if (waits->state != WAITS_CLOSED && waits->term != raft->term)
        close_waits(node);
    if (waits->state == WAITS_CLOSED && has_leader(node)) {
        waits->home = peers_stream_identity(node->peers, node->self->id, 0);
        waits->state = WAITS_ASKED;
        waits->leader = raft->leader;
        waits->term = raft->term;
        waits->needed = 0;
        say(node, PEER_WAITS_BEGIN, NULL);
    }
    if (waits->state == WAITS_ASKED && waits->needed != 0 && node->applied_index >= waits->needed)
        waits->state = WAITS_OPEN;
}

/* Tells the leader of the wait, in as many parts as there is room for. Returns whether it is told. */
static bool tell_call(struct node *node, struct wait *wait)
{
    const struct node_waits *waits = &node->waits;

    while (wait->sent < wait->size) {
        size_t room = node_stream_room(node, waits->leader);
        uint32_t left = wait->size - wait->sent;
        uint32_t size = left < PEER_WAIT_BYTES_MAX ? left : PEER_WAIT_BYTES_MAX;
        size = size < room ? size : (uint32_t)room;
        if (size == 0)
            return false;
        const struct peer_wait message = {
            .term = waits->term,
            .home = waits->home,
            .number = wait->number,
            .waited_ns = node->now_ns - wait->began_ns,
            .kind = size < left ? PEER_WAIT_PART : PEER_WAIT,
            .size = size,
            .bytes = wait->op + wait->sent,
        };
        wait->sent += size;
        node_send_wait(node, waits->leader, &message);
    }
    wait->is_known = true;
    wait->is_doubted = false;
    return true;
}

static bool may_tell(const struct node *node)
{
    const struct node_waits *waits = &node->waits;

    return waits->state == WAITS_OPEN && !list_is_empty(&waits->untold) &&
           node_stream_room(node, waits->leader) > 0;
}

/* A wait that is over is told all the same, since the leader has to look once: perhaps there are
 * elements. */
static void tell_leader(struct node *node)
{
    struct node_waits *waits = &node->waits;

    for (uint32_t i = 0; i < WAITS_TOLD_MAX && may_tell(node); i++) {
        struct wait *wait = CONTAINER_OF(waits->untold.next, struct wait, in_list);
        if (!wait->is_known && !tell_call(node, wait))
            return;
        list_remove(&wait->in_list);
        list_append(&waits->told, &wait->in_list);
        const bool has_left = wait->end == WAIT_LEFT;
        if (wait->end != WAIT_GOES_ON)
            say(node, PEER_WAIT_END, wait);
        if (has_left)
            blocked_drop(node, wait);
    }
}

static bool has_caught_up(const struct node *node)
{
    return !list_is_empty(&node->waits.back) && node->applied_index >= node->waits.back_index;
}

void node_waits_turn(struct node *node)
{
    struct node_waits *waits = &node->waits;

    if (waits->count == 0)
        return;
    end_due(node);
    const char *why = node_lacks_leader(node);
    if (why != NULL)
        do_without_leader(node, why);
    node_readers_turn(node);
    if (has_caught_up(node) && node->now_ns >= waits->back_ns)
        list_move(&waits->back, &waits->untold);
    if (!list_is_empty(&waits->untold) || !list_is_empty(&waits->told))
        keep_in_touch(node);
    tell_leader(node);
}

uint64_t node_waits_deadline_ns(const struct node *node)
{
    const struct node_waits *waits = &node->waits;
    uint64_t deadline_ns = 0, alone_ns = node_alone_deadline_ns(node);

    if (waits->count == 0)
        return 0;
    if (may_tell(node) || !list_is_empty(&waits->woken))
        return NODE_AT_ONCE;
    if (waits->due.count > 0)
        sooner(&deadline_ns, heap_first(&waits->due)->rank);
    if (has_caught_up(node))
        sooner(&deadline_ns, waits->back_ns);
    if (alone_ns > node->now_ns) /* later, no wait is left that it ends */
        sooner(&deadline_ns, alone_ns);
    else if (node_alone_doubt_ns(node) > node->now_ns)
        sooner(&deadline_ns, node_alone_doubt_ns(node));
    return deadline_ns;
}

/* A node with a full disk may have all entries, and is passed over all the same. So it asks again only
 * after a heartbeat. */
static void take_back(struct node *node, struct wait *wait, uint64_t needed)
{
    struct node_waits *waits = &node->waits;

    if (wait->end == WAIT_STOPPED || wait->end == WAIT_UNBLOCKED) {
        answer_end(node, wait);
        blocked_drop(node, wait);
        return;
    }
    wait->is_known = false;
    wait->sent = 0;
    list_remove(&wait->in_list);
    list_append(&waits->back, &wait->in_list);
    waits->back_index = needed;
    waits->back_ns = node->now_ns + node->raft.heartbeat_ms * NODE_NS_PER_MS;
}

/* What the leader says. */
static void hear(struct node *node, uint32_t from, const struct peer_wait *message)
{
    struct node_waits *waits = &node->waits;
    struct wait *wait = blocked_find(waits, message->number);

    if (from != waits->leader || message->term != waits->term || message->home != waits->home)
        return;
    const bool is_open = wait != NULL && wait->client != NULL && wait->is_known;
    if (message->kind == PEER_WAITS_BEGUN && waits->state == WAITS_ASKED) {
        waits->needed = message->number;
    } else if (message->kind == PEER_WAIT_REFUSED && is_open && message->needed != 0) {
        take_back(node, wait, message->needed);
    } else if (message->kind == PEER_WAIT_REFUSED && is_open) {
        answer_no_space(node, wait, message);
        blocked_drop(node, wait);
    } else if (message->kind == PEER_WAIT_ENDED && is_open && wait->end != WAIT_GOES_ON) {
        answer_end(node, wait);
        blocked_drop(node, wait);
    }
}

void node_on_wait(void *context, uint32_t from, const struct peer_wait *message)
{
    struct node *node = context;

    if (message->kind == PEER_WAITS_BEGUN || message->kind == PEER_WAIT_ENDED ||
        message->kind == PEER_WAIT_REFUSED)
        hear(node, from, message);
    else
        node_wanted_take(node, from, message);
}
