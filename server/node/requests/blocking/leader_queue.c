#include "server/node/requests/blocking/leader_queue.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "kv/held.h"
#include "kv/types/stream_group.h"
#include "raft/disks.h"
#include "server/base/deadline.h"
#include "server/node/requests/blocking/registration.h"
#include "server/node/state.h"

/* Clients that block within this time of each other are served in the order in which their
 * registrations arrived. */
#define ORDER_NS 1000000u

void node_leader_queue_init(struct node_leader_queue *queue)
{
    list_init(&queue->changed);
    list_init(&queue->fresh);
    list_init(&queue->returning);
    list_init(&queue->ended);
}

/* -- Keys -------------------------------------------------------------------------------------- */

enum blocked_key_kind leader_kind_of(enum kv_opcode opcode)
{
    const struct kv_op_def *def = kv_op_def(opcode);

    if (def->blocks.on == OP_ON_GROUP)
        return BLOCKED_ON_GROUP;
    if (def->wakes.on == OP_ON_GROUP)
        /* an XADD can wake clients of every consumer group of its stream */
        return BLOCKED_ON_GROUPS;
    return def->blocks.on == OP_ON_ZSET || def->wakes.on == OP_ON_ZSET ? BLOCKED_ON_ZSET
                                                                       : BLOCKED_ON_LIST;
}

void node_leader_queue_changed(struct node *node, struct blocked_key *key)
{
    if ((key->queue.count > 0 || key->kind == BLOCKED_ON_GROUPS) && !is_linked(&key->in_changed))
        list_append(&node->leader_queue.changed, &key->in_changed);
}

static void keep_number(void *context, const struct kv_reply *reply)
{
    int64_t *number = context;

    *number = reply->type == KV_REPLY_NUMBER ? reply->number : -1;
}

int64_t leader_count_elements(const struct node *node, const struct blocked_key *key)
{
    static const enum kv_opcode counts[] = {
        [BLOCKED_ON_LIST] = KV_OP_LLEN,
        [BLOCKED_ON_ZSET] = KV_OP_ZCARD,
        [BLOCKED_ON_GROUP] = KV_OP_XINFO,
    };
    struct kv_op op = { .opcode = counts[key->kind], .database = key->database };
    int64_t number = 0;
    const struct kv_listener listener = { .on_reply = keep_number, .context = &number };

    kv_op_add(&op, key->bytes, key->size);
    if (key->kind == BLOCKED_ON_GROUP) {
        op.numbers[0] = XINFO_UNREAD;
        kv_op_add(&op, key->bytes + key->size, key->group_size);
    }
    kv_ask(node->kv, &op, log_clock_ms(&node->clock, node->now_ns), &listener);
    return number;
}

/* -- Registrations----------------------------------------------------------------------------- */

void leader_requeue(struct registration *registration)
{
    for (uint32_t i = 0; i < registration->key_count; i++) {
        struct queued_key *queued_key = &registration->keys[i];
        if (registration->is_queued && registration->origin->state == ORIGIN_CAN_DELIVER)
            heap_add(&queued_key->key->queue, &queued_key->in_key);
        else
            heap_remove(&queued_key->key->queue, &queued_key->in_key);
    }
}

/* Ends a registration: no further pop is logged for it, and its origin will be notified. */
static void finish(struct node *node, struct registration *registration)
{
    registration->is_queued = false;
    leader_requeue(registration);
    list_remove(&registration->in_list);
    list_append(&node->leader_queue.ended, &registration->in_list);
}

void leader_give_back(struct node *node, struct registration *registration)
{
    registration->goes_back = true;
    finish(node, registration);
}

void leader_keep_blocked(struct node *node, struct registration *registration)
{
    list_remove(&registration->in_list);
    if (registration->is_over) {
        finish(node, registration);
    } else if (registration->origin->state == ORIGIN_NEEDS_SNAPSHOT) {
        leader_give_back(node, registration);
    } else {
        registration->is_queued = true;
        leader_requeue(registration);
    }
}

bool leader_has_elements(const struct node *node, const struct registration *registration)
{
    for (uint32_t i = 0; i < registration->key_count; i++)
        if (leader_count_elements(node, registration->keys[i].key) != 0)
            return true;
    return false;
}

static void recheck_keys(struct node *node, const struct registration *registration)
{
    for (uint32_t i = 0; i < registration->key_count; i++)
        node_leader_queue_changed(node, registration->keys[i].key);
}

static void free_registration(struct node *node, struct registration *registration)
{
    for (uint32_t i = 0; i < registration->key_count; i++) {
        heap_remove(&registration->keys[i].key->queue, &registration->keys[i].in_key);
        blocked_key_unref(node, registration->keys[i].key);
    }
    registration->origin->registrations[BLOCKED_SLOT(registration->number)] = NULL;
    list_remove(&registration->in_list);
    free(registration);
}

static struct registration *find(const struct origin *origin, uint64_t number)
{
    const uint32_t slot = BLOCKED_SLOT(number);
    struct registration *registration =
        slot < origin->capacity ? origin->registrations[slot] : NULL;

    return registration != NULL && registration->number == (number & ~BLOCKED_FAILS_ON_WRONG_TYPE)
               ? registration
               : NULL;
}

static const struct origin *find_origin(const struct node *node, uint64_t identity)
{
    const struct origin *origins = node->leader_queue.origins;

    for (int i = 0; i < ORIGINS_MAX && origins[i].identity != 0; i++)
        if (origins[i].identity == identity)
            return &origins[i];
    return NULL;
}

struct registration *node_leader_queue_find(const struct node *node, const struct kv_record *record)
{
    const struct origin *origin = find_origin(node, record->client);

    return origin != NULL ? find(origin, record->sequence) : NULL;
}

bool leader_can_deliver(const struct node *node, uint64_t identity)
{
    const struct origin *origin = find_origin(node, identity);

    return origin != NULL && origin->state == ORIGIN_CAN_DELIVER;
}

/* How many keys the op may pop from. An op that puts elements back has none. */
static uint32_t count_keys(const struct kv_op *op)
{
    return kv_op_def(op->opcode)->blocks.on == OP_ON_STREAM ? 0 : kv_op_blocking_keys(op);
}

/* Reads the next key that a blocking op names, advances `offset`, and returns a reference to that
 * key's entry in the table of blocked keys. */
static struct blocked_key *ref_next_key(struct node *node, const struct kv_op *op, size_t *offset)
{
    const enum blocked_key_kind kind = leader_kind_of(op->opcode);
    struct kv_argument name, rest, group = { (const uint8_t *)"", 0 };

    (void)kv_op_next(op, offset, &name);
    if (kind == BLOCKED_ON_GROUP)
        (void)(kv_op_next(op, offset, &rest) && kv_op_next(op, offset, &group) &&
               kv_op_next(op, offset, &rest));
    return blocked_key_ref(node, kind, op->database, &name, &group);
}

static void reserve_slot(struct origin *origin, uint32_t slot)
{
    const uint32_t capacity = origin->capacity;

    if (slot < capacity)
        return;
    while (origin->capacity <= slot)
        origin->capacity = origin->capacity == 0 ? 16 : 2 * origin->capacity;
    origin->registrations =
        realloc(origin->registrations, origin->capacity * sizeof(struct registration *));
    if (origin->registrations == NULL)
        abort();
    memset(origin->registrations + capacity, 0,
           (origin->capacity - capacity) * sizeof(struct registration *));
}

/* Returns a registration's rank in the queues: the time at which its client blocked. The network
 * delay is unknown, but an origin numbers its clients in order, and the ranks keep that order. */
static uint64_t rank_of(struct node *node, struct origin *origin, const struct peer_block *message)
{
    struct node_leader_queue *queue = &node->leader_queue;
    const uint64_t waited_ns = message->waited_ns;
    uint64_t rank = waited_ns < node->now_ns ? node->now_ns - waited_ns : 0;

    if (rank <= queue->last_rank && queue->last_rank - rank < ORDER_NS)
        rank = queue->last_rank + 1;
    if (message->number > origin->newest) {
        rank = rank > origin->newest_rank ? rank : origin->newest_rank + 1;
        origin->newest = message->number;
        origin->newest_rank = rank;
    }
    queue->last_rank = rank;
    return rank;
}

/* Queues a newly registered blocked client, or an op that puts elements back, for the leader's next
 * turn. */
static void line_up(struct node *node, struct registration *registration)
{
    struct node_leader_queue *queue = &node->leader_queue;

    if (registration->key_count > 0) {
        list_append(&queue->fresh, &registration->in_list);
        return;
    }
    if (list_is_empty(&queue->returning))
        queue->returning_ns = node->now_ns + HELD_CONFIRM_MS * NODE_NS_PER_MS;
    if (!registration->confirms)
        queue->returning_ns = 0;
    list_append(&queue->returning, &registration->in_list);
}

static void add(struct node *node, struct origin *origin, const struct peer_block *message,
                const struct kv_op *op)
{
    const uint32_t count = count_keys(op), size = (uint32_t)kv_op_size(op);
    const uint64_t rank = rank_of(node, origin, message);
    struct registration *registration =
        malloc(sizeof *registration + count * sizeof *registration->keys + size);
    size_t offset = 0;

    if (registration == NULL)
        abort();
    *registration = (struct registration){ .origin = origin,
                                           .number = message->number,
                                           .after = node->raft.commit_index,
                                           .moves = kv_op_moves_element(op),
                                           .confirms = kv_op_confirms(op),
                                           .key_count = count,
                                           .size = size,
                                           .op = (uint8_t *)(registration->keys + count) };
    kv_op_encode(op, registration->op);
    for (uint32_t i = 0; i < count; i++) {
        registration->keys[i] = (struct queued_key){
            .in_key.rank = rank,
            .key = ref_next_key(node, op, &offset),
            .registration = registration,
        };
    }
    reserve_slot(origin, BLOCKED_SLOT(message->number));
    struct registration **slot = &origin->registrations[BLOCKED_SLOT(message->number)];
    /* the client's node has reused this slot, so it has dropped the client that had it */
    if (*slot != NULL)
        free_registration(node, *slot);
    *slot = registration;
    line_up(node, registration);
}

/* -- Messages ---------------------------------------------------------------------------------- */

static void forget_origin(struct node *node, struct origin *origin)
{
    for (uint32_t i = 0; i < origin->capacity; i++)
        if (origin->registrations[i] != NULL)
            free_registration(node, origin->registrations[i]);
    free(origin->registrations);
    buffer_release(&origin->op);
    origin->registrations = NULL;
    origin->capacity = 0;
    origin->newest = origin->newest_rank = 0;
    origin->is_asked = false;
}

/* Returns the origin entry of node `from`, or an unused entry if the node has none. */
static struct origin *origin_of(struct node *node, uint32_t from)
{
    struct origin *origin = node->leader_queue.origins;

    while (origin->identity != 0 && origin->node != from) {
        origin++;
        /* the array cannot be full, since a disconnected node has no entry */
        assert(origin < node->leader_queue.origins + ORIGINS_MAX);
    }
    return origin;
}

/* Removes an origin. The used entries must stay at the front of the array, so the last one moves
 * into the gap, and its registrations are updated. */
static void remove_origin(struct node *node, struct origin *origin)
{
    struct origin *last = node->leader_queue.origins + ORIGINS_MAX - 1;

    forget_origin(node, origin);
    while (last > origin && last->identity == 0)
        last--;
    *origin = *last;
    for (uint32_t i = 0; i < origin->capacity; i++)
        if (origin->registrations[i] != NULL)
            origin->registrations[i]->origin = origin;
    *last = (struct origin){ 0 };
}

void node_leader_queue_lost(struct node *node, uint32_t peer)
{
    struct origin *origin = origin_of(node, peer);

    if (origin->identity != 0)
        remove_origin(node, origin);
}

void node_leader_queue_clear(struct node *node)
{
    struct node_leader_queue *queue = &node->leader_queue;

    for (int i = 0; i < ORIGINS_MAX; i++)
        forget_origin(node, &queue->origins[i]);
    *queue = (struct node_leader_queue){ 0 };
    node_leader_queue_init(queue);
}

/* Collects the parts of a blocked client's op, and registers the op when it is whole. The bytes
 * come from another node, so they are validated. */
static void receive_op(struct node *node, struct origin *origin, const struct peer_block *message)
{
    struct buffer *parts = &origin->op;
    const uint8_t *bytes = message->bytes;
    size_t size = message->size;
    struct kv_op op;

    /* a new op begins: drop any parts of the previous one, whose client may have disconnected
     * before all were sent */
    if (origin->op_number != message->number)
        buffer_take(parts, parts->size);
    origin->op_number = message->number;
    if (parts->size > 0 || message->kind == PEER_BLOCK_PART) {
        if (parts->size > KV_VALUE_SIZE_MAX)
            return;
        buffer_must_add(parts, bytes, size);
        bytes = buffer_front(parts);
        size = parts->size;
    }
    if (message->kind == PEER_BLOCK_PART)
        return;
    if (find(origin, message->number) == NULL && kv_op_decode(bytes, size, &op) &&
        kv_record_type_of(&op) == KV_RECORD_OP)
        add(node, origin, message, &op);
    buffer_take(parts, parts->size);
    buffer_let_go(parts);
}

void node_leader_queue_on_message(struct node *node, uint32_t from,
                                  const struct peer_block *message)
{
    if (node->raft.role != RAFT_LEADER || message->term != node->raft.term || message->origin == 0)
        return;
    struct origin *origin = origin_of(node, from);
    if (message->kind == PEER_BLOCKING_BEGIN) {
        forget_origin(node, origin);
        origin->node = from;
        origin->identity = message->origin;
        origin->is_asked = true;
        origin->batch = node->pending.batch_last;
        return;
    }
    if (origin->identity != message->origin)
        return;
    if (message->kind != PEER_BLOCK_END) {
        receive_op(node, origin, message);
        return;
    }
    struct registration *registration = find(origin, message->number);
    if (registration == NULL)
        return; /* the client is already served, and its node learns that from the log */
    registration->is_over = true;
    registration->has_left = message->has_left != 0;
    registration->ticket = node_confirm_leader(node);
    if (!registration->is_queued)
        return;
    registration->goes_back =
        origin->state != ORIGIN_CAN_DELIVER && leader_has_elements(node, registration);
    finish(node, registration);
}

/* Reports the last log index to origins that have asked for it. That index must cover all pops
 * for the origin's earlier registrations, so the report waits while the turn's batch may hold
 * one. */
static void send_last_entries(struct node *node)
{
    const struct node_pending *state = &node->pending;

    for (int i = 0; i < ORIGINS_MAX && node->leader_queue.origins[i].identity != 0; i++) {
        struct origin *origin = &node->leader_queue.origins[i];
        if (!origin->is_asked || (state->commands > 0 && state->batch_last == origin->batch))
            continue;
        origin->is_asked = false;
        node_send_block(node, origin->node,
                        &(struct peer_block){ .term = node->raft.term,
                                              .origin = origin->identity,
                                              .number = node->raft.last_index,
                                              .kind = PEER_BLOCKING_BEGUN });
    }
}

static void send_ended(struct node *node)
{
    struct list_link *ended = &node->leader_queue.ended, *next;

    node->leader_queue.ticket_seen = node->pending.ticket_confirmed;
    for (struct list_link *at = ended->next; at != ended; at = next) {
        struct registration *registration = CONTAINER_OF(at, struct registration, in_list);
        const char *why = registration->goes_back ? node_cannot_deliver : registration->no_space;
        const uint32_t to = registration->origin->node;
        const struct peer_block message = {
            .term = node->raft.term,
            .origin = registration->origin->identity,
            .number = registration->number,
            .needed = registration->goes_back ? node->raft.commit_index : 0,
            .kind = why == NULL ? PEER_BLOCK_ENDED : PEER_BLOCK_REFUSED,
            .size = why == NULL ? 0 : (uint32_t)strlen(why),
            .bytes = (const uint8_t *)why
        };
        next = at->next;
        if ((why == NULL && registration->ticket > node->pending.ticket_confirmed) ||
            node_channel_room(node, to) <= message.size)
            continue;
        free_registration(node, registration);
        node_send_block(node, to, &message);
    }
}

/* -- Nodes that cannot deliver ----------------------------------------------------------------- */

/* Times how long a follower needs to get one committed entry. Even a follower that is far behind
 * reaches the watched entry eventually, so it counts as late until it reaches an entry in time. */
static void watch_pace(const struct node *node, const struct raft_peer *peer,
                       struct follower_pace *pace)
{
    const struct raft *raft = &node->raft;
    const uint64_t limit_ms = raft->election_ms_min + raft_patience_ms(peer->disk_ms);
    const bool is_new = pace->node != peer->id || pace->committed_ns == 0;
    const bool is_overdue = !is_new && peer->match < raft->commit_index &&
                            node->now_ns - pace->committed_ns > limit_ms * NODE_NS_PER_MS;

    if (is_new || peer->match >= pace->index)
        *pace = (struct follower_pace){ peer->id, raft->commit_index, node->now_ns, is_overdue };
    else
        pace->is_late |= is_overdue;
}

/* Whether node `id` can deliver popped elements to its blocked clients. A node counts as silent if
 * it has not been heard for the shortest election timeout, which is a few heartbeats. */
static enum origin_state state_of(const struct node *node, uint32_t id)
{
    const struct raft *raft = &node->raft;
    const struct raft_peer *peer = raft_find_peer(raft, id);

    if (peer == NULL)
        return id == node->self->id ? ORIGIN_CAN_DELIVER : ORIGIN_SILENT;
    if (peer->needs_snapshot)
        return ORIGIN_NEEDS_SNAPSHOT;
    if (node->now_ns / NODE_NS_PER_MS > raft_silent_since_ms(peer) + raft->election_ms_min)
        return ORIGIN_SILENT;
    if (peer->full)
        return ORIGIN_FULL;
    return node->leader_queue.paces[peer - raft->peers].is_late ? ORIGIN_LATE : ORIGIN_CAN_DELIVER;
}

static void watch_origin(struct node *node, struct origin *origin)
{
    static const char *const reasons[] = {
        [ORIGIN_SILENT] = "it does not reply",
        [ORIGIN_FULL] = "its disk is full",
        [ORIGIN_LATE] = "it lacks committed entries",
        [ORIGIN_NEEDS_SNAPSHOT] = "it needs a snapshot",
    };
    const enum origin_state state = state_of(node, origin->node);
    uint32_t count = 0;

    if (origin->state == state)
        return;
    origin->state = state;
    for (uint32_t i = 0; i < origin->capacity; i++) {
        if (origin->registrations[i] == NULL || !origin->registrations[i]->is_queued)
            continue;
        leader_keep_blocked(node, origin->registrations[i]);
        recheck_keys(node, origin->registrations[i]);
        count++;
    }
    if (state != ORIGIN_CAN_DELIVER && count > 0)
        logger_write(&node->logger, LOGGER_WARN, "waiting clients are passed over",
                     "peer=%" PRIu32 " clients=%" PRIu32 " why=\"%s\"", origin->node, count,
                     reasons[state]);
}

/* -- The turn, and the log --------------------------------------------------------------------- */

void node_leader_queue_turn(struct node *node)
{
    struct node_leader_queue *queue = &node->leader_queue;

    for (int i = 0; i < node->raft.peer_count && node->raft.role == RAFT_LEADER; i++)
        watch_pace(node, &node->raft.peers[i], &queue->paces[i]);
    for (int i = 0; i < ORIGINS_MAX && queue->origins[i].identity != 0; i++)
        watch_origin(node, &queue->origins[i]);
    leader_wake_turn(node);
    send_ended(node);
    send_last_entries(node);
}

/* With a lease, or without other voters, a read round is confirmed as it opens, which is after
 * node_leader_queue_turn(). Cancellations that wait for the round then need another turn at
 * once. */
uint64_t node_leader_queue_deadline_ns(const struct node *node)
{
    const struct node_leader_queue *queue = &node->leader_queue;
    uint64_t deadline_ns = 0;

    if (!list_is_empty(&queue->ended) && queue->ticket_seen != node->pending.ticket_confirmed)
        return NODE_AT_ONCE;
    if (!list_is_empty(&queue->returning) && queue->returning_ns > node->now_ns)
        deadline_ns = queue->returning_ns;
    if (queue->orphans_ns != 0 && node->kv != NULL && kv_has_held(node->kv))
        sooner(&deadline_ns, queue->orphans_ns);
    return deadline_ns;
}

void node_leader_queue_dropped(struct node *node)
{
    struct node_leader_queue *queue = &node->leader_queue;

    for (int i = 0; i < ORIGINS_MAX; i++) {
        for (uint32_t slot = 0; slot < queue->origins[i].capacity; slot++) {
            struct registration *registration = queue->origins[i].registrations[slot];
            if (registration == NULL || !registration->has_pop ||
                registration->batch != node->pending.batch_last)
                continue;
            registration->has_pop = false;
            line_up(node, registration);
        }
    }
    /* some keys were to be checked for elements when the discarded pops were applied, so check all
     * now */
    node_all_keys_changed(node);
}

void node_leader_queue_applied(struct node *node, struct registration *registration, bool has_taken)
{
    struct node_leader_queue *queue = &node->leader_queue;

    if (has_taken) {
        queue->has_served |=
            registration->origin->node != node->self->id && !registration->confirms;
        /* Check the client's keys again here, since the store reports no changed key if the pop has
         * failed, or was an XREADGROUP. */
        recheck_keys(node, registration);
        free_registration(node, registration);
        return;
    }
    if (!registration->has_pop)
        /* an earlier leader logged this pop, and the client's node applied it before this leader
         * did */
        return;
    registration->has_pop = false;
    leader_keep_blocked(node, registration);
    recheck_keys(node, registration);
}

void node_leader_queue_forgotten(struct node *node, const struct kv_record *record)
{
    struct kv_argument name;
    size_t offset = 0;

    if (record->type != KV_RECORD_OP || node->raft.role != RAFT_LEADER ||
        !node_has_blocked_keys(node))
        return;
    const struct kv_op op = kv_record_op(record);
    const uint32_t step = kv_op_def(op.opcode)->blocks.on == OP_ON_GROUP ? GROUP_ARGUMENTS : 1;
    for (uint32_t i = 0; i < step * count_keys(&op) && kv_op_next(&op, &offset, &name); i++)
        if (i % step == 0)
            node_key_changed(node, op.database, &name);
}
