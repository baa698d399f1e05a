#include "server/node/requests/blocking/leader_queue.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "raft/disks.h"
#include "server/node/requests/blocking/registration.h"
#include "server/node/state.h"

/* Waits that begin in one turn are served in the order in which they came. */
#define ORDER_NS 1000000u

void node_wanted_init(struct node_wanted *wanted)
{
    list_init(&wanted->changed);
    list_init(&wanted->fresh);
    list_init(&wanted->returning);
    list_init(&wanted->ended);
}

/* -- Keys -------------------------------------------------------------------------------------- */

enum awaited_kind leader_kind_of(enum kv_opcode opcode)
{
    return opcode == KV_OP_XREADGROUP                      ? AWAITED_GROUP
           : opcode == KV_OP_XADD                          ? AWAITED_GROUPS
           : opcode == KV_OP_ZMPOP || opcode == KV_OP_ZADD ? AWAITED_SORTED_SET
                                                           : AWAITED_LIST;
}

void node_wanted_changed(struct node *node, struct awaited_key *key)
{
    if ((key->free.count > 0 || key->kind == AWAITED_GROUPS) && !is_linked(&key->in_changed))
        list_append(&node->wanted.changed, &key->in_changed);
}

static void keep_number(void *context, const struct kv_reply *answer)
{
    int64_t *number = context;

    *number = answer->type == KV_REPLY_NUMBER ? answer->number : -1;
}

int64_t leader_count_elements(const struct node *node, const struct awaited_key *key)
{
    static const enum kv_opcode counts[] = {
        [AWAITED_LIST] = KV_OP_LLEN,
        [AWAITED_SORTED_SET] = KV_OP_ZCARD,
        [AWAITED_GROUP] = KV_OP_XINFO,
    };
    struct kv_op op = { .opcode = counts[key->kind], .database = key->database };
    int64_t number = 0;
    const struct kv_listener listener = { .tell = keep_number, .context = &number };

    kv_op_add(&op, key->bytes, key->size);
    if (key->kind == AWAITED_GROUP) {
        op.numbers[0] = KV_INFO_UNREAD;
        kv_op_add(&op, key->bytes + key->size, key->group_size);
    }
    kv_ask(node->kv, &op, log_clock_ms(&node->clock, node->now_ns), &listener);
    return number;
}

/* -- Waits ------------------------------------------------------------------------------------- */

void leader_requeue(struct waiter *waiter)
{
    for (uint32_t i = 0; i < waiter->want_count; i++) {
        struct want *want = &waiter->wants[i];
        if (waiter->is_free && waiter->home->state == WANTED_ABLE)
            heap_add(&want->key->free, &want->in_key);
        else
            heap_remove(&want->key->free, &want->in_key);
    }
}

/* Nothing more is logged for the wait, and its node is to be told so. */
static void finish(struct node *node, struct waiter *waiter)
{
    waiter->is_free = false;
    leader_requeue(waiter);
    list_remove(&waiter->in_list);
    list_append(&node->wanted.ended, &waiter->in_list);
}

void leader_give_back(struct node *node, struct waiter *waiter)
{
    waiter->goes_back = true;
    finish(node, waiter);
}

void leader_keep_blocked(struct node *node, struct waiter *waiter)
{
    list_remove(&waiter->in_list);
    if (waiter->is_over) {
        finish(node, waiter);
    } else if (waiter->home->state == WANTED_NEEDS_SNAPSHOT) {
        leader_give_back(node, waiter);
    } else {
        waiter->is_free = true;
        leader_requeue(waiter);
    }
}

bool leader_has_elements(const struct node *node, const struct waiter *waiter)
{
    for (uint32_t i = 0; i < waiter->want_count; i++)
        if (leader_count_elements(node, waiter->wants[i].key) != 0)
            return true;
    return false;
}

static void look_again(struct node *node, const struct waiter *waiter)
{
    for (uint32_t i = 0; i < waiter->want_count; i++)
        node_wanted_changed(node, waiter->wants[i].key);
}

static void free_waiter(struct node *node, struct waiter *waiter)
{
    for (uint32_t i = 0; i < waiter->want_count; i++) {
        heap_remove(&waiter->wants[i].key->free, &waiter->wants[i].in_key);
        awaited_let_go(node, waiter->wants[i].key);
    }
    waiter->home->waiters[WAIT_PLACE(waiter->number)] = NULL;
    list_remove(&waiter->in_list);
    free(waiter);
}

static struct waiter *find(const struct wanted_home *home, uint64_t number)
{
    const uint32_t place = WAIT_PLACE(number);
    struct waiter *waiter = place < home->capacity ? home->waiters[place] : NULL;

    return waiter != NULL && waiter->number == (number & ~WAIT_MINDS_TYPE) ? waiter : NULL;
}

struct waiter *node_wanted_find(const struct node *node, const struct kv_record *record)
{
    const struct wanted_home *homes = node->wanted.homes;

    for (int i = 0; i < WANTED_HOMES_MAX && homes[i].identity != 0; i++)
        if (homes[i].identity == record->client)
            return find(&homes[i], record->sequence);
    return NULL;
}

/* How many keys the call may take elements from. That of a wait that puts something back has none. */
static uint32_t wants_of(const struct kv_op *op)
{
    switch (op->opcode) {
    case KV_OP_LMOVE:
        return 1;
    case KV_OP_LMPOP:
    case KV_OP_ZMPOP:
        return op->count;
    case KV_OP_XREADGROUP:
        return op->count / GROUP_ARGUMENTS;
    default:
        return 0;
    }
}

/* Holds the next of these keys. */
static struct awaited_key *hold_next(struct node *node, const struct kv_op *op, size_t *offset)
{
    const enum awaited_kind kind = leader_kind_of(op->opcode);
    struct kv_argument name, rest, group = { (const uint8_t *)"", 0 };

    (void)kv_op_next(op, offset, &name);
    if (kind == AWAITED_GROUP)
        (void)(kv_op_next(op, offset, &rest) && kv_op_next(op, offset, &group) &&
               kv_op_next(op, offset, &rest));
    return awaited_hold(node, kind, op->database, &name, &group);
}

static void reserve_place(struct wanted_home *home, uint32_t place)
{
    const uint32_t capacity = home->capacity;

    if (place < capacity)
        return;
    while (home->capacity <= place)
        home->capacity = home->capacity == 0 ? 16 : 2 * home->capacity;
    home->waiters = realloc(home->waiters, home->capacity * sizeof(struct waiter *));
    if (home->waiters == NULL)
        abort();
    memset(home->waiters + capacity, 0, (home->capacity - capacity) * sizeof(struct waiter *));
}

/* When the wait began. Its time on the way here is not known, but a node numbers its waits in order. */
static uint64_t rank_of(struct node *node, struct wanted_home *home,
                        const struct peer_wait *message)
{
    struct node_wanted *wanted = &node->wanted;
    const uint64_t waited_ns = message->waited_ns;
    uint64_t rank = waited_ns < node->now_ns ? node->now_ns - waited_ns : 0;

    if (rank <= wanted->last_rank && wanted->last_rank - rank < ORDER_NS)
        rank = wanted->last_rank + 1;
    if (message->number > home->newest) {
        rank = rank > home->newest_rank ? rank : home->newest_rank + 1;
        home->newest = message->number;
        home->newest_rank = rank;
    }
    wanted->last_rank = rank;
    return rank;
}

static void add(struct node *node, struct wanted_home *home, const struct peer_wait *message,
                const struct kv_op *op)
{
    const uint32_t count = wants_of(op), size = (uint32_t)kv_op_size(op);
    const uint64_t rank = rank_of(node, home, message);
    struct waiter *waiter = malloc(sizeof *waiter + count * sizeof *waiter->wants + size);
    size_t offset = 0;

    if (waiter == NULL)
        abort();
    *waiter = (struct waiter){ .home = home,
                               .number = message->number,
                               .after = node->raft.commit_index,
                               .moves = op->opcode == KV_OP_LMOVE,
                               .want_count = count,
                               .size = size,
                               .op = (uint8_t *)(waiter->wants + count) };
    kv_op_encode(op, waiter->op);
    for (uint32_t i = 0; i < count; i++) {
        waiter->wants[i] = (struct want){
            .in_key.rank = rank,
            .key = hold_next(node, op, &offset),
            .waiter = waiter,
        };
    }
    reserve_place(home, WAIT_PLACE(message->number));
    struct waiter **place = &home->waiters[WAIT_PLACE(message->number)];
    if (*place != NULL) /* its node has forgotten it by now */
        free_waiter(node, *place);
    *place = waiter;
    list_append(count > 0 ? &node->wanted.fresh : &node->wanted.returning, &waiter->in_list);
}

/* -- Messages ---------------------------------------------------------------------------------- */

static void forget_home(struct node *node, struct wanted_home *home)
{
    for (uint32_t i = 0; i < home->capacity; i++)
        if (home->waiters[i] != NULL)
            free_waiter(node, home->waiters[i]);
    free(home->waiters);
    buffer_release(&home->op);
    home->waiters = NULL;
    home->capacity = 0;
    home->newest = home->newest_rank = 0;
    home->is_asked = false;
}

/* The place of the node; a new one if it has none. */
static struct wanted_home *home_of(struct node *node, uint32_t from)
{
    struct wanted_home *home = node->wanted.homes;

    while (home->identity != 0 && home->node != from) {
        home++;
        assert(home < node->wanted.homes + WANTED_HOMES_MAX); /* those that are lost have none */
    }
    return home;
}

/* The used places come first. No wait may know its place. */
static void remove_home(struct node *node, struct wanted_home *home)
{
    struct wanted_home *last = node->wanted.homes + WANTED_HOMES_MAX - 1;

    forget_home(node, home);
    while (last > home && last->identity == 0)
        last--;
    *home = *last;
    for (uint32_t i = 0; i < home->capacity; i++)
        if (home->waiters[i] != NULL)
            home->waiters[i]->home = home;
    *last = (struct wanted_home){ 0 };
}

void node_wanted_lost(struct node *node, uint32_t peer)
{
    struct wanted_home *home = home_of(node, peer);

    if (home->identity != 0)
        remove_home(node, home);
}

void node_forget_wanted(struct node *node)
{
    struct node_wanted *wanted = &node->wanted;

    for (int i = 0; i < WANTED_HOMES_MAX; i++)
        forget_home(node, &wanted->homes[i]);
    *wanted = (struct node_wanted){ 0 };
    node_wanted_init(wanted);
}

/* The bytes come from another node, so they may be anything. */
static void take_call(struct node *node, struct wanted_home *home, const struct peer_wait *message)
{
    struct buffer *parts = &home->op;
    const uint8_t *bytes = message->bytes;
    size_t size = message->size;
    struct kv_op op;

    if (home->call_of != message->number) /* that client has left before all was told */
        buffer_take(parts, parts->size);
    home->call_of = message->number;
    if (parts->size > 0 || message->kind == PEER_WAIT_PART) {
        if (parts->size > KV_VALUE_SIZE_MAX)
            return;
        buffer_must_add(parts, bytes, size);
        bytes = buffer_front(parts);
        size = parts->size;
    }
    if (message->kind == PEER_WAIT_PART)
        return;
    if (find(home, message->number) == NULL && kv_op_decode(bytes, size, &op) &&
        kv_record_type_of(&op) == KV_RECORD_OP)
        add(node, home, message, &op);
    buffer_take(parts, parts->size);
    buffer_let_go(parts);
}

void node_wanted_take(struct node *node, uint32_t from, const struct peer_wait *message)
{
    if (node->raft.role != RAFT_LEADER || message->term != node->raft.term || message->home == 0)
        return;
    struct wanted_home *home = home_of(node, from);
    if (message->kind == PEER_WAITS_BEGIN) {
        forget_home(node, home);
        home->node = from;
        home->identity = message->home;
        home->is_asked = true;
        home->batch = node->waiting.batch_last;
        return;
    }
    if (home->identity != message->home)
        return;
    if (message->kind != PEER_WAIT_END) {
        take_call(node, home, message);
        return;
    }
    struct waiter *waiter = find(home, message->number);
    if (waiter == NULL)
        return; /* it has been served: the log tells its node */
    waiter->is_over = true;
    waiter->has_left = message->has_left != 0;
    waiter->ticket = node_confirm_leader(node);
    if (!waiter->is_free)
        return;
    waiter->goes_back = home->state != WANTED_ABLE && leader_has_elements(node, waiter);
    finish(node, waiter);
}

/* The last entry must cover all that was logged for the node's former waits, which may still be in the
 * turn's batch. */
static void tell_last_entries(struct node *node)
{
    const struct node_waiting *waiting = &node->waiting;

    for (int i = 0; i < WANTED_HOMES_MAX && node->wanted.homes[i].identity != 0; i++) {
        struct wanted_home *home = &node->wanted.homes[i];
        if (!home->is_asked || (waiting->commands > 0 && waiting->batch_last == home->batch))
            continue;
        home->is_asked = false;
        node_send_wait(node, home->node,
                       &(struct peer_wait){ .term = node->raft.term,
                                            .home = home->identity,
                                            .number = node->raft.last_index,
                                            .kind = PEER_WAITS_BEGUN });
    }
}

static void tell_ended(struct node *node)
{
    struct list_link *ended = &node->wanted.ended, *next;

    node->wanted.ticket_seen = node->waiting.ticket_confirmed;
    for (struct list_link *at = ended->next; at != ended; at = next) {
        struct waiter *waiter = CONTAINER_OF(at, struct waiter, in_list);
        const char *why = waiter->goes_back ? node_cannot_deliver : waiter->no_space;
        const uint32_t to = waiter->home->node;
        const struct peer_wait message = { .term = node->raft.term,
                                           .home = waiter->home->identity,
                                           .number = waiter->number,
                                           .needed =
                                               waiter->goes_back ? node->raft.commit_index : 0,
                                           .kind =
                                               why == NULL ? PEER_WAIT_ENDED : PEER_WAIT_REFUSED,
                                           .size = why == NULL ? 0 : (uint32_t)strlen(why),
                                           .bytes = (const uint8_t *)why };
        next = at->next;
        if ((why == NULL && waiter->ticket > node->waiting.ticket_confirmed) ||
            node_stream_room(node, to) <= message.size)
            continue;
        free_waiter(node, waiter);
        node_send_wait(node, to, &message);
    }
}

/* -- Nodes that cannot deliver ----------------------------------------------------------------- */

/* A follower that is far behind reaches the watched entry at some time too. It stays late until it has
 * reached one in time. */
static void watch_pace(const struct node *node, const struct raft_peer *peer,
                       struct wanted_pace *pace)
{
    const struct raft *raft = &node->raft;
    const uint64_t limit_ms = raft->election_ms_min + raft_patience_ms(peer->disk_ms);
    const bool is_new = pace->node != peer->id || pace->committed_ns == 0;
    const bool is_overdue = !is_new && peer->match < raft->commit_index &&
                            node->now_ns - pace->committed_ns > limit_ms * NODE_NS_PER_MS;

    if (is_new || peer->match >= pace->index)
        *pace = (struct wanted_pace){ peer->id, raft->commit_index, node->now_ns, is_overdue };
    else
        pace->is_late |= is_overdue;
}

/* The shortest election timeout is a few heartbeats. */
static enum wanted_state state_of(const struct node *node, uint32_t id)
{
    const struct raft *raft = &node->raft;
    const struct raft_peer *peer = raft_find_peer(raft, id);

    if (peer == NULL)
        return id == node->self->id ? WANTED_ABLE : WANTED_SILENT;
    if (peer->needs_snapshot)
        return WANTED_NEEDS_SNAPSHOT;
    if (node->now_ns / NODE_NS_PER_MS > raft_silent_since_ms(peer) + raft->election_ms_min)
        return WANTED_SILENT;
    if (peer->full)
        return WANTED_FULL;
    return node->wanted.paces[peer - raft->peers].is_late ? WANTED_LATE : WANTED_ABLE;
}

static void watch_home(struct node *node, struct wanted_home *home)
{
    static const char *const reasons[] = {
        [WANTED_SILENT] = "it does not reply",
        [WANTED_FULL] = "its disk is full",
        [WANTED_LATE] = "it lacks committed entries",
        [WANTED_NEEDS_SNAPSHOT] = "it needs a snapshot",
    };
    const enum wanted_state state = state_of(node, home->node);
    uint32_t count = 0;

    if (home->state == state)
        return;
    home->state = state;
    for (uint32_t i = 0; i < home->capacity; i++) {
        if (home->waiters[i] == NULL || !home->waiters[i]->is_free)
            continue;
        leader_keep_blocked(node, home->waiters[i]);
        look_again(node, home->waiters[i]);
        count++;
    }
    if (state != WANTED_ABLE && count > 0)
        logger_write(&node->logger, LOGGER_WARN, "waiting clients are passed over",
                     "peer=%" PRIu32 " clients=%" PRIu32 " why=\"%s\"", home->node, count,
                     reasons[state]);
}

/* -- The turn, and the log --------------------------------------------------------------------- */

void node_wanted_turn(struct node *node)
{
    struct node_wanted *wanted = &node->wanted;

    for (int i = 0; i < node->raft.peer_count && node->raft.role == RAFT_LEADER; i++)
        watch_pace(node, &node->raft.peers[i], &wanted->paces[i]);
    for (int i = 0; i < WANTED_HOMES_MAX && wanted->homes[i].identity != 0; i++)
        watch_home(node, &wanted->homes[i]);
    leader_wake_turn(node);
    tell_ended(node);
    tell_last_entries(node);
}

/* With a lease, or without other voters, a round is confirmed as it is opened: after the waits' turn. */
uint64_t node_wanted_deadline_ns(const struct node *node)
{
    const struct node_wanted *wanted = &node->wanted;

    return !list_is_empty(&wanted->ended) && wanted->ticket_seen != node->waiting.ticket_confirmed
               ? NODE_AT_ONCE
               : 0;
}

void node_wanted_dropped(struct node *node)
{
    struct node_wanted *wanted = &node->wanted;

    for (int i = 0; i < WANTED_HOMES_MAX; i++) {
        for (uint32_t place = 0; place < wanted->homes[i].capacity; place++) {
            struct waiter *waiter = wanted->homes[i].waiters[place];
            if (waiter == NULL || !waiter->is_taken || waiter->batch != node->waiting.batch_last)
                continue;
            waiter->is_taken = false;
            list_append(waiter->want_count > 0 ? &wanted->fresh : &wanted->returning,
                        &waiter->in_list);
        }
    }
    node_all_keys_changed(node); /* those that were to be looked at after these calls */
}

void node_wanted_applied(struct node *node, struct waiter *waiter, bool has_taken)
{
    struct node_wanted *wanted = &node->wanted;

    if (has_taken) {
        wanted->has_served |= waiter->home->node != node->self->id;
        /* The store tells of no change if the call has failed, or has read for a group. */
        look_again(node, waiter);
        free_waiter(node, waiter);
        return;
    }
    if (!waiter->is_taken)
        return; /* an earlier leader has logged it, and the wait's node was faster to apply it */
    waiter->is_taken = false;
    leader_keep_blocked(node, waiter);
    look_again(node, waiter);
}

void node_wanted_forgotten(struct node *node, const struct kv_record *record)
{
    struct kv_argument name;
    size_t offset = 0;

    if (record->type != KV_RECORD_OP || node->raft.role != RAFT_LEADER || !node_awaits_keys(node))
        return;
    const struct kv_op op = kv_record_op(record);
    const uint32_t step = op.opcode == KV_OP_XREADGROUP ? GROUP_ARGUMENTS : 1;
    for (uint32_t i = 0; i < step * wants_of(&op) && kv_op_next(&op, &offset, &name); i++)
        if (i % step == 0)
            node_key_changed(node, op.database, &name);
}
