/* The leader wakes blocked clients: it logs a pop for those that have been blocked longest on a key with
 * elements (leader_queue.h). */
#include "server/node/requests/blocking/registration.h"
#include "server/node/state.h"

/* Adds a record to the turn's batch. Returns false if it cannot: then `no_space` says what is full,
 * which may last for any time; NULL: try again in a later turn. */
static bool log_record(struct node *node, const struct kv_record *record, const char **no_space)
{
    const struct kv_in_flight in_flight = node_in_flight(node);
    const struct kv_cost no_cost = { 0 };
    const enum kv_opcode opcode = record->op->opcode;
    enum reply_error error;
    struct kv_cost cost;

    *no_space = NULL;
    kv_op_cost(node->kv, record->op, &in_flight, &cost);
    if (node->raft.role != RAFT_LEADER || node->raft.transfer_to != RAFT_NODE_NONE ||
        node_has_long_script(node) || !node_takes_ops(node) || node_awaits_room(node) ||
        node_large_is_next(node) || !node_fits_batch(node, record, &cost))
        return false;
    /* What is put back was in the store before, so it may exceed StoreBytes. */
    const bool puts_back = opcode == KV_OP_LPUSH || opcode == KV_OP_ZADD;
    const char *full = node_why_full(node, record, puts_back ? &no_cost : &cost, &error);
    if (full == NULL)
        node_add_own(node, record, &cost);
    else if (error == REPLY_NO_SPACE)
        *no_space = full;
    return full == NULL;
}

/* Leaves the call nothing but the arguments for this key. */
static void narrow_to_key(struct kv_op *op, const struct registration *registration,
                          const struct blocked_key *key)
{
    struct kv_argument argument;
    size_t begin = 0, end = 0;
    uint32_t i = 0;

    while (registration->keys[i].key != key)
        i++;
    for (uint32_t n = 0; n < (i + 1) * GROUP_ARGUMENTS; n++) {
        begin = n == i * GROUP_ARGUMENTS ? end : begin;
        (void)kv_op_next(op, &end, &argument);
    }
    op->count = GROUP_ARGUMENTS;
    op->arguments += begin;
    op->arguments_size = end - begin;
}

/* The call that takes elements from this key alone: others may have values of another type. NULL: from
 * any. */
static struct kv_op pop_for(const struct registration *registration, const struct blocked_key *key)
{
    struct kv_op op;

    kv_op_read(registration->op, registration->size, &op);
    if (key == NULL || op.opcode == KV_OP_LMOVE)
        return op;
    if (key->kind == BLOCKED_ON_GROUP) {
        narrow_to_key(&op, registration, key);
        return op;
    }
    op.count = 0;
    op.arguments = NULL;
    op.arguments_size = 0;
    kv_op_add(&op, key->bytes, key->size);
    return op;
}

/* Logs a call for the wait, or refuses the wait. `fails_on_wrong_type`: a value of another type is an answer.
 * Returns false if it must be tried again. What is put back is never refused. */
static bool wake(struct node *node, struct registration *registration,
                 const struct blocked_key *key, bool fails_on_wrong_type)
{
    struct kv_op op = pop_for(registration, key);
    const char *no_space;

    node_ask_for_less(node, &op);
    struct kv_record record = kv_record_of(&op);
    record.has_identity = true;
    record.client = registration->origin->identity;
    record.sequence =
        registration->number | (fails_on_wrong_type ? BLOCKED_FAILS_ON_WRONG_TYPE : 0);
    const bool is_logged = log_record(node, &record, &no_space);
    if (!is_logged && (no_space == NULL || registration->key_count == 0))
        return false;
    registration->has_pop = is_logged;
    registration->batch = node->pending.batch_last;
    registration->no_space = no_space;
    list_remove(&registration->in_list);
    if (!is_logged)
        list_append(&node->leader_queue.ended, &registration->in_list);
    registration->is_queued = false;
    leader_requeue(registration);
    return true;
}

static bool may_wake_after(const struct node *node, const struct blocked_key *key)
{
    return key->queue.count > 0 && key->unsure_batch < node->pending.batch_first;
}

/* How many elements the wait takes at most. */
static int64_t most_of(const struct registration *registration)
{
    struct kv_op op;

    kv_op_read(registration->op, registration->size, &op);
    if (op.opcode == KV_OP_XREADGROUP)
        return op.numbers[0] > 0 ? op.numbers[0] : INT64_MAX;
    return (op.options & KV_TO_GIVEN) != 0 ? op.numbers[1] : 1;
}

static struct registration *oldest_at(const struct blocked_key *key)
{
    return CONTAINER_OF(heap_first(&key->queue), struct queued_key, in_key)->registration;
}

/* The list to which the wait moves its element, if another one is to be served there; or NULL. */
static struct blocked_key *fed_by(const struct node *node, const struct registration *registration)
{
    struct kv_argument from, to;
    struct kv_op op;
    size_t offset = 0;

    if (!registration->has_pop || !registration->moves)
        return NULL;
    kv_op_read(registration->op, registration->size, &op);
    (void)(kv_op_next(&op, &offset, &from) && kv_op_next(&op, &offset, &to));
    struct blocked_key *key = blocked_key_find(node, BLOCKED_ON_LIST, op.database, &to);
    return key != NULL && may_wake_after(node, key) ? key : NULL;
}

/* Serves those who have waited longest, until `count` elements are taken. A client that reads for a
 * group does mind if the key has got a value of another type. Returns false if the batch has no room
 * now. */
static bool wake_oldest(struct node *node, struct blocked_key *key, int64_t count)
{
    while (count > 0 && key->queue.count > 0) {
        struct registration *registration = oldest_at(key);
        if (!wake(node, registration, key, key->kind == BLOCKED_ON_GROUP))
            return false;
        count -= registration->has_pop ? most_of(registration) : 0;
        for (struct blocked_key *fed; (fed = fed_by(node, registration)) != NULL;) {
            registration = oldest_at(fed);
            if (!wake(node, registration, fed, false))
                return false;
        }
    }
    return true;
}

/* What a call gives to a key, if it is one of the plain ones. Clients wait for lists and sorted sets
 * that do not exist. */
static uint32_t count_pushed(const struct kv_op *op, uint32_t *key_position)
{
    *key_position = op->opcode == KV_OP_LMOVE;
    switch (op->opcode) {
    case KV_OP_LPUSH:
        return (op->options & KV_IF_PRESENT) != 0 ? 0 : op->count - 1;
    case KV_OP_ZADD:
        return (op->options & KV_IF_PRESENT) != 0 ? 0 : (op->count - 1) / 2;
    case KV_OP_LMOVE:
    case KV_OP_XADD:
        return 1;
    default:
        return 0;
    }
}

/* If the write may bring nothing, the calls behind it may find nothing. Until that is known, other
 * writes serve nobody: they would pass over those who have waited longest. */
static bool wake_for_pushed(struct node *node, struct blocked_key *key, uint32_t count,
                            bool is_sure)
{
    if (!may_wake_after(node, key))
        return true;
    if (!is_sure)
        key->unsure_batch = node->pending.batch_last;
    return wake_oldest(node, key, count);
}

/* If the batch has no room, the key is looked at when the write is applied. */
static void wake_after(struct node *node, const struct kv_op *op, bool is_sure)
{
    struct kv_argument name;
    uint32_t slot;
    size_t offset = 0;

    const uint32_t count = count_pushed(op, &slot);
    if (count == 0)
        return;
    for (uint32_t i = 0; i <= slot; i++)
        (void)kv_op_next(op, &offset, &name);
    struct blocked_key *key =
        blocked_key_find(node, leader_kind_of(op->opcode), op->database, &name);
    if (key == NULL)
        return;
    if (key->kind != BLOCKED_ON_GROUPS) {
        (void)wake_for_pushed(node, key, count, is_sure);
        return;
    }
    for (struct list_link *at = key->groups.next; at != &key->groups; at = at->next)
        if (!wake_for_pushed(node, CONTAINER_OF(at, struct blocked_key, in_groups), count, is_sure))
            return;
}

/* A transaction or script may have many calls, behind its watched keys. */
void node_wake_after(struct node *node, const struct kv_op *op)
{
    struct kv_argument item;
    struct kv_op one;
    size_t offset = 0;

    if (!node_has_blocked_keys(node))
        return;
    if (op->opcode != KV_OP_MULTI) {
        wake_after(node, op, op->opcode != KV_OP_LMOVE);
        return;
    }
    const uint64_t watched = (uint64_t)op->numbers[0];
    for (uint32_t i = 0; kv_op_next(op, &offset, &item); i++) {
        steps_add_bytes(&node->steps, item.size);
        if (i >= 2 * watched && kv_op_decode(item.bytes, item.size, &one))
            wake_after(node, &one, watched == 0 && one.opcode != KV_OP_LMOVE);
    }
}

/* Returns false if the batch has no room now. A key whose calls are under way is marked again when they
 * are applied. */
static bool check_key(struct node *node, struct blocked_key *key)
{
    struct node_pending *state = &node->pending;

    if (key->kind == BLOCKED_ON_GROUPS)
        for (struct list_link *at = key->groups.next; at != &key->groups; at = at->next)
            node_leader_queue_changed(node, CONTAINER_OF(at, struct blocked_key, in_groups));
    if (key->queue.count > 0 && key->batch < state->batch_first) {
        const int64_t count = leader_count_elements(node, key);
        const uint32_t before = key->queue.count;
        const bool is_lost = count < 0 && key->kind == BLOCKED_ON_GROUP;
        bool has_room = wake_oldest(node, key, count);
        while (is_lost && has_room && key->queue.count > 0) /* all are to hear of it */
            has_room = wake_oldest(node, key, 1);
        if (key->queue.count < before)
            key->batch = state->batch_last;
        if (!has_room)
            return false;
    }
    list_remove(&key->in_changed);
    return true;
}

/* The first look: takes what is there, or lets the wait begin. The call has all keys, since writes
 * under way may empty some. */
static bool first_check(struct node *node, struct registration *registration)
{
    if (registration->has_left || !leader_has_elements(node, registration))
        leader_keep_blocked(node, registration);
    else if (registration->origin->state != ORIGIN_CAN_DELIVER)
        leader_give_back(node, registration);
    else
        return wake(node, registration, NULL, true);
    return true;
}

/* The oldest wait that can be looked for now; NULL: there is none. */
static struct registration *next_fresh(const struct node *node)
{
    const struct list_link *fresh = &node->leader_queue.fresh;
    struct registration *next =
        list_is_empty(fresh) ? NULL : CONTAINER_OF(fresh->next, struct registration, in_list);

    return next != NULL && next->after <= node->applied_index ? next : NULL;
}

static void put_back(struct node *node)
{
    const struct list_link *returning = &node->leader_queue.returning;
    bool has_room = true;

    while (has_room && !list_is_empty(returning))
        has_room =
            wake(node, CONTAINER_OF(returning->next, struct registration, in_list), NULL, true);
}

/* Before the first entry of its term is applied, a leader may lack acknowledged writes. */
void leader_wake_turn(struct node *node)
{
    struct node_leader_queue *queue = &node->leader_queue;
    bool has_room = node->applied_index >= node->raft.term_start_index;
    struct registration *next;

    if (has_room)
        put_back(node);
    while (has_room && !list_is_empty(&queue->changed))
        has_room =
            check_key(node, CONTAINER_OF(queue->changed.next, struct blocked_key, in_changed));
    while (has_room && (next = next_fresh(node)) != NULL)
        has_room = first_check(node, next);
}
