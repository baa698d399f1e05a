/* The leader wakes blocked clients: it logs a pop for those that have been blocked longest on a key with
 * elements (leader_queue.h). */
#include "kv/held.h"
#include "server/client/script_op.h"
#include "server/node/requests/blocking/registration.h"
#include "server/node/state.h"

bool leader_log_record(struct node *node, const struct kv_record *record, const char **no_space)
{
    const struct kv_in_flight in_flight = node_in_flight(node);
    const struct kv_cost no_cost = { 0 };
    const struct kv_op_def *def = kv_op_def(record->op->opcode);
    enum reply_error error;
    struct kv_cost cost;

    *no_space = NULL;
    kv_op_cost(node->kv, record->op, &in_flight, &cost);
    if (node->raft.role != RAFT_LEADER || node->raft.transfer_to != RAFT_NODE_NONE ||
        node_has_long_script(node) || !node_takes_ops(node) || node_awaits_room(node) ||
        node_large_is_next(node) || !node_fits_batch(node, record, &cost))
        return false;
    /* Elements that are put back were in the store before, so they may exceed StoreBytes. */
    const bool puts_back = def->blocks.on == OP_NOT_BLOCKED;
    const char *full = node_why_full(node, record, puts_back ? &no_cost : &cost, &error);
    if (full != NULL) {
        *no_space = error == REPLY_NO_SPACE ? full : NULL;
        return false;
    }
    /* No client waits for the release of a held pop, so a release must not make group commit wait
     * for further writes. */
    if (!kv_op_has_flag(record->op, OP_RELEASES) || node->pending.commands == 0)
        node_group_add_pop(node);
    node_add_own(node, record, &cost);
    return true;
}

/* Narrows an XREADGROUP to the one stream `key`. */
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

/* Returns the client's pop, narrowed to `key`, since its other keys may have the wrong type. If
 * `key` is NULL, the pop keeps all keys. */
static struct kv_op pop_for(const struct registration *registration, const struct blocked_key *key)
{
    struct kv_op op;

    kv_op_read(registration->op, registration->size, &op);
    if (key == NULL || kv_op_moves_element(&op))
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

/* Logs a pop for the client, or refuses the client for lack of space. Returns false if this must
 * be retried in a later turn. An op that puts elements back is never refused. */
static bool wake(struct node *node, struct registration *registration,
                 const struct blocked_key *key, bool fails_on_wrong_type)
{
    struct kv_op op = pop_for(registration, key);
    const char *no_space;

    if (registration->key_count > 0)
        node_ask_for_less(node, &op);
    struct kv_record record = kv_record_of(&op);
    record.has_identity = true;
    record.client = registration->origin->identity;
    record.sequence =
        registration->number | (fails_on_wrong_type ? BLOCKED_FAILS_ON_WRONG_TYPE : 0);
    const bool is_logged = leader_log_record(node, &record, &no_space);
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

/* The most elements that a blocked client's pop can take. */
static int64_t most_of(const struct registration *registration)
{
    struct kv_op op;

    kv_op_read(registration->op, registration->size, &op);
    if (kv_op_def(op.opcode)->blocks.on == OP_ON_GROUP)
        return op.numbers[0] > 0 ? op.numbers[0] : INT64_MAX;
    return op_count_given(&op);
}

static struct registration *oldest_at(const struct blocked_key *key)
{
    return CONTAINER_OF(heap_first(&key->queue), struct queued_key, in_key)->registration;
}

/* If the client's logged pop is a BLMOVE, and another client can be woken on its destination,
 * returns that destination; otherwise NULL. */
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

/* Wakes the longest-blocked clients of a key until `count` elements are taken. XREADGROUP fails
 * on a key of the wrong type; other clients stay blocked. Returns false if the batch is full. */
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

/* How many elements a push adds to a missing key, and which argument is that key. */
static uint32_t count_pushed(const struct kv_op *op, uint32_t *key_position)
{
    const struct op_wakes *wakes = &kv_op_def(op->opcode)->wakes;

    *key_position = wakes->key;
    if (wakes->on == OP_NOT_BLOCKED)
        return 0;
    return wakes->count != NULL ? wakes->count(op) : 1;
}

/* Wakes clients for `count` pushed elements. If the push may add nothing, the pops after it may
 * find nothing. Until that is known, later pushes wake no client: they would skip the clients
 * that have been blocked longest. */
static bool wake_for_pushed(struct node *node, struct blocked_key *key, uint32_t count,
                            bool is_sure)
{
    if (!may_wake_after(node, key))
        return true;
    if (!is_sure)
        key->unsure_batch = node->pending.batch_last;
    return wake_oldest(node, key, count);
}

/* Wakes clients after one op. If the batch is full, the key is checked when the op is applied
 * instead. */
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

/* A transaction or script is one MULTI op, whose arguments are its watched keys and then its
 * ops. */
void node_wake_after(struct node *node, const struct kv_op *op)
{
    struct kv_argument item;
    struct kv_op one;
    size_t offset = 0;

    if (!node_has_blocked_keys(node))
        return;
    if (!kv_op_is_multi(op)) {
        wake_after(node, op, !kv_op_moves_element(op));
        return;
    }
    const uint64_t watched = (uint64_t)op->numbers[0];
    for (uint32_t i = 0; kv_op_next(op, &offset, &item); i++) {
        steps_add_bytes(&node->steps, item.size);
        if (i >= 2 * watched && op_parse(item.bytes, item.size, &one))
            wake_after(node, &one, watched == 0 && !kv_op_moves_element(&one));
    }
}

/* Wakes clients for the elements that a changed key has. Returns false if the batch is full. A
 * key with pops in flight is marked as changed again when they are applied. */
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
        /* the group is gone: all its clients get the error */
        while (is_lost && has_room && key->queue.count > 0)
            has_room = wake_oldest(node, key, 1);
        if (key->queue.count < before)
            key->batch = state->batch_last;
        if (!has_room)
            return false;
    }
    list_remove(&key->in_changed);
    return true;
}

/* Checks the keys of a new registration: logs a pop if one has elements, or else queues the
 * client. The pop names all keys, since writes in flight may empty some. */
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

/* Returns the oldest new registration if its keys can be checked now; otherwise NULL. */
static struct registration *next_fresh(const struct node *node)
{
    const struct list_link *fresh = &node->leader_queue.fresh;
    struct registration *next =
        list_is_empty(fresh) ? NULL : CONTAINER_OF(fresh->next, struct registration, in_list);

    return next != NULL && next->after <= node->applied_index ? next : NULL;
}

/* Checks the new registrations during a long script, when no pop can be logged. A client whose keys
 * are empty is queued, and so times out on time. The others wait, and get BUSY, as writes do; but an
 * origin of release 0.2.0 would not understand that. */
static void check_during_script(struct node *node)
{
    struct list_link *fresh = &node->leader_queue.fresh, *next;

    for (struct list_link *at = fresh->next; at != fresh; at = next) {
        struct registration *registration = CONTAINER_OF(at, struct registration, in_list);
        const uint32_t origin = registration->origin->node;
        next = at->next;
        if (first_check(node, registration) || !node_script_refuses_writes(node) ||
            (origin != node->self->id && !peers_is_current(node->peers, origin)))
            continue;
        registration->no_space = SCRIPT_BUSY;
        list_remove(at);
        list_append(&node->leader_queue.ended, at);
    }
}

static void put_back(struct node *node)
{
    const struct list_link *returning = &node->leader_queue.returning;
    bool has_room = true;

    while (has_room && !list_is_empty(returning))
        has_room =
            wake(node, CONTAINER_OF(returning->next, struct registration, in_list), NULL, true);
}

/* Once per election timeout, looks for held pops whose client's node is gone or cannot deliver. A
 * new leader waits one timeout first, so that the other nodes can register with it. */
static void watch_orphans(struct node *node, bool may_log)
{
    struct node_leader_queue *queue = &node->leader_queue;

    if (node->raft.role != RAFT_LEADER || node->now_ns < queue->orphans_ns)
        return;
    if (may_log && queue->orphans_ns != 0 && queue->orphans_batch < node->pending.batch_first)
        held_return_orphans(node);
    queue->orphans_ns = node->now_ns + node->raft.election_ms_max * NODE_NS_PER_MS;
}

/* A new leader wakes no client before the first entry of its term is applied, since its store
 * may lack acknowledged writes until then. */
void leader_wake_turn(struct node *node)
{
    struct node_leader_queue *queue = &node->leader_queue;
    bool has_room = node->applied_index >= node->raft.term_start_index;
    struct registration *next;

    if (node_runs_long_script(node)) {
        check_during_script(node);
        return;
    }
    if (has_room && (node->now_ns >= queue->returning_ns || node->phase != NODE_RUNNING))
        put_back(node);
    watch_orphans(node, has_room && node->kv != NULL);
    while (has_room && !list_is_empty(&queue->changed))
        has_room =
            check_key(node, CONTAINER_OF(queue->changed.next, struct blocked_key, in_changed));
    while (has_room && (next = next_fresh(node)) != NULL)
        has_room = first_check(node, next);
    if (has_room && node->pending.commands > 0)
        /* confirmations of held pops join a batch that has other writes, so they cost no flush of
         * their own */
        put_back(node);
}
