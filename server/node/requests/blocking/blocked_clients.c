#include "server/node/requests/blocking/blocked_clients.h"

#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/deadline.h"
#include "server/base/endian.h"
#include "server/client/forward_codec.h"
#include "server/node/state.h"
#include "server/script/answer.h"

#define FOR_EVER_MS (UINT64_C(1) << 42) /* 139 years */
#define WHY_SIZE_MAX 256                /* of the text of an error */
#define NO_KEY (-2)                     /* an answer of KV_OP_TTL */
/* A call that puts elements back takes no further one once it has this size. */
#define PUT_BACK_BYTES 32768u
_Static_assert(PUT_BACK_BYTES / 4 < KV_OP_ARGUMENTS_MAX, "also of empty elements");

#define WAIT_OF(at, member) ((struct wait *)(void *)((char *)(at)-offsetof(struct wait, member)))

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

static struct wait *add(struct node *node, const struct kv_op *op)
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

static void drop(struct node *node, struct wait *wait)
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

static struct wait *find(const struct node_waits *waits, uint64_t number)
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
            drop(node, waits->places[i]);
    free(waits->places);
    heap_release(&waits->due);
    buffer_release(&waits->answer);
}

/* -- Answers ----------------------------------------------------------------------------------- */

/* Answers the client with this one piece, or with `reply`. With neither, it was told the answer. */
static void answer(struct wait *wait, const struct kv_reply *piece, const struct reply *reply)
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
    answer(wait, NULL, NULL);
    drop(node, wait);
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
        answer(wait, NULL, &refusal);
        return;
    }
    answer(wait, wait->end == WAIT_UNBLOCKED ? &unblocked : &null, NULL);
}

static void answer_no_space(struct node *node, struct wait *wait, const struct peer_wait *message)
{
    char why[WHY_SIZE_MAX];

    snprintf(why, sizeof why, "%.*s", (int)message->size, (const char *)message->bytes);
    node->counters.no_space++;
    answer(wait, NULL,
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
        drop(node, wait);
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
    answer(wait, NULL, &reply);
    forget(node, wait);
}

/* -- The beginning and the end ----------------------------------------------------------------- */

uint64_t node_wait_due_ns(const struct node *node, const struct request *request)
{
    const bool is_for_ever = request->wait_ms == 0 || request->wait_ms >= FOR_EVER_MS;

    return is_for_ever ? 0 : node->now_ns + request->wait_ms * NODE_NS_PER_MS;
}

static const char *why_not(struct node *node, const struct kv_op *op, enum reply_error *error)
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

enum client_verdict node_take_wait(struct node *node, struct client *client,
                                   const struct request *request)
{
    const struct kv_op *op = &request->op;
    enum reply_error error;

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    const char *why = why_not(node, op, &error);
    if (why != NULL)
        return node_refuse(client, request, error, why,
                           error == REPLY_UNAVAILABLE ? &node->counters.unavailable
                                                      : &node->counters.busy);
    if (!kv_op_is_write(op))
        return node_take_reader(node, client, request);
    node_begin_wait(node, client, op, request->noreply, node_wait_due_ns(node, request));
    return CLIENT_ALONE;
}

struct wait *node_begin_wait(struct node *node, struct client *client, const struct kv_op *op,
                             bool noreply, uint64_t due_ns)
{
    struct wait *wait = add(node, op);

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
        drop(node, wait);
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
    answer(wait, NULL, &none);
    forget(node, wait);
}

void node_on_unblock(void *context, struct client *client, enum client_unblock why)
{
    struct node *node = context;
    struct wait *wait = find(&node->waits, client_cookie(client));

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
        struct wait *wait = WAIT_OF(first, due);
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

static void note_loss(struct node *node, const char *why)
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
            note_loss(node, "a snapshot may cover the entry that puts it back");
            drop(node, wait);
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
        struct wait *wait = WAIT_OF(at, in_list);
        next = at->next;
        wait->is_doubted |= wait->is_known;
        wait->is_known = false;
        wait->sent = 0;
        if (wait->end == WAIT_LEFT)
            drop(node, wait);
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
        struct wait *wait = WAIT_OF(waits->untold.next, in_list);
        if (!wait->is_known && !tell_call(node, wait))
            return;
        list_remove(&wait->in_list);
        list_append(&waits->told, &wait->in_list);
        const bool has_left = wait->end == WAIT_LEFT;
        if (wait->end != WAIT_GOES_ON)
            say(node, PEER_WAIT_END, wait);
        if (has_left)
            drop(node, wait);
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
        drop(node, wait);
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
    struct wait *wait = find(waits, message->number);

    if (from != waits->leader || message->term != waits->term || message->home != waits->home)
        return;
    const bool is_open = wait != NULL && wait->client != NULL && wait->is_known;
    if (message->kind == PEER_WAITS_BEGUN && waits->state == WAITS_ASKED) {
        waits->needed = message->number;
    } else if (message->kind == PEER_WAIT_REFUSED && is_open && message->needed != 0) {
        take_back(node, wait, message->needed);
    } else if (message->kind == PEER_WAIT_REFUSED && is_open) {
        answer_no_space(node, wait, message);
        drop(node, wait);
    } else if (message->kind == PEER_WAIT_ENDED && is_open && wait->end != WAIT_GOES_ON) {
        answer_end(node, wait);
        drop(node, wait);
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

/* -- What was taken ---------------------------------------------------------------------------- */

/* The arguments of a call that puts back what a call has taken, by its answer: the key, and elements, or
 * scores and members. */
struct taken {
    struct kv_argument *arguments;
    uint32_t count;
    uint8_t (*scores)[8];
};

static void read_taken(const struct buffer *answer, bool is_sorted, struct taken *taken)
{
    const size_t most = answer->size / FORWARD_CODEC_ELEMENT_SIZE;
    struct kv_reply piece;

    taken->arguments = calloc(most, sizeof *taken->arguments);
    taken->scores = calloc(most, sizeof *taken->scores);
    if (taken->arguments == NULL || taken->scores == NULL)
        abort();
    for (size_t at = 0; at < answer->size;) {
        at += answer_piece(buffer_front(answer) + at, answer->size - at, &piece);
        uint32_t i = taken->count;
        if (piece.type == KV_REPLY_BYTES) {
            taken->arguments[i + (is_sorted && i > 0)] =
                (struct kv_argument){ piece.bytes, piece.size };
            taken->count++;
        } else if (piece.type == KV_REPLY_SCORE) { /* it comes after its member, and goes before */
            store_u64(taken->scores[i], (uint64_t)piece.number);
            taken->arguments[i - 1] = (struct kv_argument){ taken->scores[i], 8 };
            taken->count++;
        }
    }
}

/* What was taken last must return first, so the call goes before all that the leader has not begun to
 * hear. */
static void add_first(struct node *node, const struct kv_op *op)
{
    struct list_link *first = node->waits.untold.next;

    if (first != &node->waits.untold && !WAIT_OF(first, in_list)->is_known &&
        WAIT_OF(first, in_list)->sent > 0)
        first = first->next;
    const bool is_last = first == &node->waits.untold;
    struct wait *wait = add(node, op);
    if (is_last)
        return;
    list_remove(&wait->in_list);
    list_append(first, &wait->in_list);
}

static void add_argument(struct buffer *arguments, const struct kv_argument *argument)
{
    if (!buffer_reserve(arguments, kv_argument_size(argument->size)))
        abort();
    buffer_added(arguments, kv_argument_encode(argument, buffer_end(arguments)));
}

/* Puts back the arguments from `begin` to before `end`. The elements return to the same end of the
 * list, the last one first. Members that are there by now keep their scores. */
static void put_part_back(struct node *node, const struct kv_op *popped, const struct taken *taken,
                          uint32_t begin, uint32_t end)
{
    const bool is_sorted = popped->opcode == KV_OP_ZMPOP;
    const int64_t expires_unix_ms = node->waits.expires_unix_ms;
    struct buffer arguments = { 0 };

    add_argument(&arguments, &taken->arguments[0]);
    for (uint32_t i = 0; i < end - begin; i++)
        add_argument(&arguments, &taken->arguments[is_sorted ? begin + i : end - 1 - i]);
    const struct kv_op op = {
        .opcode = is_sorted ? KV_OP_ZADD : KV_OP_LPUSH,
        .options = (is_sorted ? KV_IF_ABSENT : popped->options & KV_AT_RIGHT) |
                   (expires_unix_ms > 0 ? KV_AT_UNIX : 0),
        .value_max = KV_VALUE_SIZE_MAX,
        .numbers = { expires_unix_ms > 0 ? expires_unix_ms : 0 },
        .database = popped->database,
        .count = 1 + end - begin,
        .arguments = buffer_front(&arguments),
        .arguments_size = arguments.size,
    };
    add_first(node, &op);
    buffer_release(&arguments);
}

static void put_back(struct node *node, const struct kv_record *record)
{
    const struct kv_op popped = kv_record_op(record);
    const bool is_sorted = popped.opcode == KV_OP_ZMPOP;
    struct taken taken = { 0 };

    if (popped.opcode != KV_OP_LMPOP && !is_sorted)
        return;
    read_taken(&node->waits.answer, is_sorted, &taken);
    for (uint32_t begin = 1, end = 1; begin < taken.count; begin = end) {
        for (size_t size = 0; end < taken.count && size < PUT_BACK_BYTES;) {
            end += is_sorted ? 2 : 1;
            size += kv_argument_size(taken.arguments[end - 1].size) +
                    (is_sorted ? kv_argument_size(8) : 0);
        }
        put_part_back(node, &popped, &taken, begin, end);
    }
    free(taken.arguments);
    free(taken.scores);
}

/* A call for a wait of this node was applied. Its answer begins with `first`; see struct hearing. */
static void take_answer(struct node *node, const struct kv_record *record,
                        const struct kv_reply *first)
{
    const bool is_error = first->type == KV_REPLY_ERROR;
    struct wait *wait = find(&node->waits, record->sequence);

    if (wait != NULL && wait->client != NULL) {
        answer(wait, is_error ? first : NULL, NULL);
    } else if (wait != NULL && wait->end != WAIT_LEFT) {
        if (is_error)
            note_loss(node, "its key has a value of another type by now");
    } else if (!is_error) {
        put_back(node, record);
    }
    if (wait != NULL)
        drop(node, wait);
}

static void keep_piece(void *context, const struct kv_reply *piece)
{
    answer_put(context, piece);
}

static void keep_number(void *context, const struct kv_reply *answer)
{
    int64_t *number = context;

    *number = answer->type == KV_REPLY_NUMBER ? answer->number : 0;
}

/* Of the key that the call takes from: the first one that exists. */
static int64_t expiry_of(const struct node *node, const struct kv_record *record)
{
    const struct kv_op taking = kv_record_op(record);
    int64_t expires_unix_ms = NO_KEY;
    const struct kv_listener listener = { .tell = keep_number, .context = &expires_unix_ms };
    struct kv_argument key;
    size_t offset = 0;

    if (taking.opcode != KV_OP_LMPOP && taking.opcode != KV_OP_ZMPOP)
        return NO_KEY;
    while (expires_unix_ms == NO_KEY && kv_op_next(&taking, &offset, &key)) {
        struct kv_op expiry = { .opcode = KV_OP_TTL,
                                .options = KV_AT_UNIX,
                                .database = taking.database };
        kv_op_add(&expiry, key.bytes, key.size);
        kv_ask(node->kv, &expiry, 0, &listener);
    }
    return expires_unix_ms;
}

/* A wait does not mind if its key has got a value of another type. But if there is an element, and
 * BLMOVE cannot move it, that is an answer. */
static bool is_wrong_source(const struct node *node, const struct kv_record *record)
{
    const struct kv_op move = kv_record_op(record);
    struct kv_op length = { .opcode = KV_OP_LLEN, .database = move.database };
    int64_t number = 0;
    const struct kv_listener listener = { .tell = keep_number, .context = &number };
    struct kv_argument from = { 0 };
    size_t offset = 0;

    if (move.opcode != KV_OP_LMOVE || (record->sequence & WAIT_MINDS_TYPE) != 0)
        return (record->sequence & WAIT_MINDS_TYPE) == 0;
    (void)kv_op_next(&move, &offset, &from);
    kv_op_add(&length, from.bytes, from.size);
    kv_ask(node->kv, &length, 0, &listener);
    return number == 0;
}

/* Passes on an answer that has elements. A null or an error is one piece, and may not end the wait. */
struct hearing {
    struct kv_listener to; /* the client, or `waits->answer` if that has gone; or none */
    struct kv_reply first;
    bool has_begun;
};

static bool is_null(const struct kv_reply *piece)
{
    return piece->type == KV_REPLY_NULL || piece->type == KV_REPLY_NULL_ARRAY;
}

static void pass_on(void *context, const struct kv_reply *piece)
{
    struct hearing *hearing = context;

    if (!hearing->has_begun) {
        hearing->has_begun = true;
        hearing->first = *piece;
        if (is_null(piece) || piece->type == KV_REPLY_ERROR)
            hearing->to.tell = NULL;
    }
    if (hearing->to.tell != NULL)
        hearing->to.tell(hearing->to.context, piece);
}

bool node_apply_wait(struct node *node, const struct kv_record *record)
{
    struct node_waits *waits = &node->waits;

    if (!record->has_identity)
        return false;
    struct waiter *waiter = node_wanted_find(node, record);
    const bool is_ours = record->client == waits->home && waits->home != 0;
    if (waiter == NULL)
        node_wanted_forgotten(node, record);
    if (waiter == NULL && !is_ours)
        return false;
    const struct wait *wait = is_ours ? find(waits, record->sequence) : NULL;
    struct hearing hearing = { .has_begun = false };
    if (is_ours && (wait == NULL || wait->client == NULL)) {
        waits->expires_unix_ms = expiry_of(node, record);
        hearing.to = (struct kv_listener){ .tell = keep_piece, .context = &waits->answer };
    } else if (is_ours && !wait->noreply) {
        hearing.to = client_listener(wait->client);
    }
    kv_apply(node->kv, record, &(struct kv_listener){ .tell = pass_on, .context = &hearing });
    const struct kv_reply *first = &hearing.first;
    const bool is_nothing =
        is_null(first) || (first->type == KV_REPLY_ERROR && first->error == KV_WRONG_TYPE &&
                           is_wrong_source(node, record));
    if (waiter != NULL)
        node_wanted_applied(node, waiter, !is_nothing);
    if (is_ours && !is_nothing)
        take_answer(node, record, first);
    buffer_take(&waits->answer, waits->answer.size);
    buffer_let_go(&waits->answer);
    return true;
}
