/* Waiting operations and their answers.
 *
 * Every reply belongs to one point in the log. A write is answered when its entry is applied. A
 * read is answered at one of three points, so that a connection sees its own requests in their
 * order, and nothing stale:
 *
 *   - if it follows a write of its connection in the same turn, it joins the batch, and is answered
 *     between the commands before and after it. The entry commits after the read arrived and in the
 *     same term, which proves that there was no other leader;
 *   - otherwise it joins the turn's read round. It is answered when the round is released and the
 *     store has applied the round's index (dissertation §6.4); with a lease, that is at once
 *     (raft/lease.h);
 *   - but if its connection's last write has a higher index, it is answered after that write.
 *
 * The round is opened before the turn's batch is sent. So any majority that commits the batch has
 * also confirmed the round, and a released read is always answered before a later write of its
 * connection is applied. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/encode.h"
#include "server/node/effects.h"
#include "server/node/state.h"

#define BATCH_BYTES_MIN (64u << 10)
#define BATCH_BYTES_KEPT (4u << 20) /* a larger batch goes to the log without a copy */

void node_complete_pending(struct node *node, const struct pending_request *pending,
                           const struct reply *reply)
{
    assert(node->waiting.count > 0);
    node->waiting.count--;
    if (!client_is_stream(pending->client)) /* the node that forwards it counts it */
        node_time_request(node, pending->kind, pending->asked_ns);
    client_complete(pending->client, pending->noreply, reply);
}

/* At most one operation waits for a change of the members. */
void node_reply_to_change(struct node *node, const struct pending_list *ops, uint64_t index)
{
    struct reply reply = { .type = REPLY_STORED, .version = index };

    assert(ops->count <= 1);
    if (ops->count > 0)
        node_complete_pending(node, &ops->ops[0], &reply);
}

void node_complete_streamed(struct node *node, const struct pending_request *pending)
{
    node_complete_pending(node, pending, NULL);
}

/* -- What waits -------------------------------------------------------------------------------- */

struct pending_request node_make_pending(struct node *node, struct client *client,
                                         const struct request *request)
{
    node->waiting.count++;
    return (struct pending_request){
        .sequence = node->waiting.sequence++,
        .asked_ns = node->now_ns,
        .kind = node_kind_of(request),
        .client = client,
        .type = request->type & 0xffu,
        .noreply = request->noreply,
        .is_for_this_node = request->is_for_this_node,
        .rights = client_is_stream(client) ? request->acl_hash : client_acl_hash(client),
    };
}

static void resize_batch(struct node_waiting *waiting, size_t capacity)
{
    waiting->shared = shared_resize(waiting->shared, capacity);
    if (waiting->shared == NULL)
        abort();
    waiting->bytes = waiting->shared->bytes;
    waiting->capacity = capacity;
}

void node_reserve_batch(struct node_waiting *waiting, size_t size)
{
    if (waiting->size == 0)
        waiting->size = ENTRY_HEADER_SIZE;
    size_t needed = waiting->size + size;
    if (needed > waiting->capacity)
        resize_batch(waiting, BATCH_BYTES_MIN + needed + needed / 4);
}

bool node_has_batch_left(const struct node *node)
{
    const struct node_waiting *waiting = &node->waiting;

    return waiting->batch_last - waiting->batch_first < NODE_BATCHES_MAX - 1;
}

bool node_round_can_open(const struct node *node)
{
    const struct node_waiting *waiting = &node->waiting;

    return node->raft.round_count < RAFT_ROUNDS_MAX &&
           waiting->round_last - waiting->round_first + 1 < NODE_ROUNDS_MAX;
}

struct node_round *node_collecting_round(struct node_waiting *waiting)
{
    return &waiting->rounds[waiting->round_last % NODE_ROUNDS_MAX];
}

/* Returns `number`, the batch of a connection's last write, if it is yet to be applied; otherwise
 * 0. */
uint64_t node_unapplied_batch(const struct node_waiting *waiting, uint64_t number)
{
    return number >= waiting->batch_first && number < waiting->batch_last ? number : 0;
}

static void count_command(struct node_waiting *waiting, size_t size, const struct kv_cost *cost)
{
    if (waiting->batch_first == waiting->batch_last && waiting->commands == 0)
        waiting->value_size_max = waiting->element_size_max = 0, waiting->takes_values = false;
    if (waiting->value_size_max < cost->longest)
        waiting->value_size_max = cost->longest;
    if (waiting->element_size_max < cost->element)
        waiting->element_size_max = cost->element;
    waiting->takes_values |= cost->takes;
    waiting->grown += cost->grown > size ? cost->grown - size : 0;
    waiting->work += cost->work;
    waiting->given += cost->given;
    waiting->added += cost->added;
    waiting->collection += cost->collection;
    if (cost->collection > 0)
        waiting->collection_batch = waiting->batch_last;
    waiting->commands++;
}

static uint64_t weight_of(const struct kv_cost *cost)
{
    return cost->collection + cost->added + cost->longest;
}

void node_count_record(struct node_waiting *waiting, size_t size, const struct kv_cost *cost)
{
    count_command(waiting, size, cost);
    waiting->overtaking += weight_of(cost);
}

uint64_t node_overtaken_bytes(const struct node_waiting *waiting, const struct kv_cost *cost)
{
    return kv_cost_of_copies(waiting->sources, waiting->overtaking + weight_of(cost));
}

void node_wait_for_batch(struct node *node, struct client *client, const struct request *request,
                         const struct kv_record *record, const struct kv_cost *cost)
{
    struct node_waiting *waiting = &node->waiting;
    struct pending_request pending = node_make_pending(node, client, request);
    size_t size = kv_record_size(record);

    node_group_add(node, client,
                   client_is_stream(client) || client_cookie(client) != waiting->batch_last);
    count_command(waiting, size, cost);
    waiting->sources += cost->sources;
    if (node_is_large(record)) {
        waiting->size = node_take_large(node);
    } else {
        node_reserve_batch(waiting, size);
        waiting->size += encode_record(record, waiting->bytes + waiting->size, &node->steps);
    }
    pending.is_write = true;
    pending_list_push(&waiting->ops, &pending, NULL);
    client_set_cookie(client, waiting->batch_last);
}

void node_add_own(struct node *node, const struct kv_record *record, const struct kv_cost *cost)
{
    struct node_waiting *waiting = &node->waiting;
    const struct pending_request pending = { .is_write = true, .type = REQUEST_WAIT };
    size_t size = kv_record_size(record);

    node_group_add_taker(node);
    count_command(waiting, size, cost);
    node_reserve_batch(waiting, size);
    waiting->size += encode_record(record, waiting->bytes + waiting->size, &node->steps);
    pending_list_push(&waiting->ops, &pending, NULL);
}

static struct pending_request make_read(struct node *node, struct client *client,
                                        const struct request *request)
{
    struct pending_request pending = node_make_pending(node, client, request);

    if (request->type == REQUEST_OP)
        pending.asked_size = (uint32_t)kv_op_size(&request->op);
    return pending;
}

static void push_read(struct node *node, struct pending_list *list,
                      const struct pending_request *pending, const struct request *request)
{
    uint8_t *asked = pending_list_add(list, pending);

    if (pending->asked_size > 0)
        encode_op(&request->op, asked, &node->steps);
}

void node_push_read(struct node *node, struct pending_list *list, struct client *client,
                    const struct request *request)
{
    struct pending_request pending = make_read(node, client, request);

    push_read(node, list, &pending, request);
}

void node_refuse_read(struct node *node, const struct pending_request *pending, const char *why)
{
    const struct reply reply = { .type = REPLY_ERROR, .error = REPLY_UNAVAILABLE, .text = why };

    node->counters.unavailable++;
    node_complete_pending(node, pending, &reply);
}

void node_refuse_reads(struct node *node, struct pending_list *list, const char *why)
{
    for (size_t i = 0; i < list->count; i++)
        node_refuse_read(node, &list->ops[i], why);
    pending_list_clear(list);
}

void node_wait_for_round(struct node *node, struct client *client, const struct request *request)
{
    struct node_waiting *waiting = &node->waiting;
    uint64_t last_write = client_cookie(client);
    bool rides = waiting->commands > 0 && last_write == waiting->batch_last;
    struct pending_request pending = make_read(node, client, request);

    pending.after = node_unapplied_batch(waiting, last_write);
    push_read(node, rides ? &waiting->ops : &node_collecting_round(waiting)->ops, &pending,
              request);
}

/* What all writes under way may leave: those that wait, and those in the log. */
static struct kv_in_flight in_flight(const struct node *node)
{
    const struct node_waiting *waiting = &node->waiting;
    const uint64_t last = node->raft.last_index;
    uint64_t grown = waiting->size + waiting->grown + waiting->grown_before;

    if (last > node->applied_index)
        grown += storage_span(node->storage, node->applied_index + 1, last);
    return (struct kv_in_flight){
        .longest = waiting->value_size_max,
        .takes = waiting->takes_values,
        .grown = grown,
        .given = waiting->given + waiting->given_before,
        .element = waiting->element_size_max,
        .added = waiting->added + waiting->added_before,
        .collection = waiting->collection,
    };
}

struct kv_in_flight node_in_flight_of(const struct node *node, const struct client *client)
{
    const struct node_waiting *waiting = &node->waiting;
    uint64_t last_write = client_cookie(client);

    if (last_write < waiting->batch_first || last_write > waiting->batch_last)
        return (struct kv_in_flight){ 0 };
    struct kv_in_flight likely = in_flight(node);
    likely.collection = 0;
    return likely;
}

struct kv_in_flight node_in_flight(const struct node *node)
{
    const struct node_waiting *waiting = &node->waiting;

    return waiting->batch_first != waiting->batch_last || waiting->commands > 0
               ? in_flight(node)
               : (struct kv_in_flight){ 0 };
}

void node_wait_for_entry(struct node *node, struct client *client, const struct request *request)
{
    struct node_waiting *waiting = &node->waiting;
    struct node_batch *batch = &waiting->batches[waiting->batch_last % NODE_BATCHES_MAX];
    struct pending_request pending = node_make_pending(node, client, request);

    assert(waiting->commands == 0);
    assert(batch->ops.count == 0);
    pending.is_write = true;
    pending_list_push(&batch->ops, &pending, NULL);
    batch->members = (struct group_members){ 0 };
    batch->grown = batch->work = batch->given = batch->added = 0;
    batch->index = node->raft.last_index;
    batch->proposed_ns = node->now_ns;
    client_set_cookie(client, waiting->batch_last++);
}

void node_clear_batch(struct node_waiting *waiting)
{
    waiting->commands = 0;
    waiting->size = 0;
    waiting->grown = waiting->work = waiting->given = waiting->added = 0;
    waiting->overtaking = waiting->sources = 0;
}

/* -- The turn's batch -------------------------------------------------------------------------- */

bool node_scripts_hold_batch(const struct node *node)
{
    return node->scripts.some_wait && node->scripts.turn == SCRIPTS_WAIT;
}

/* Puts the scripts' writes before the other commands of the turn's batch. Returns the log clock that
 * its entry must have; 0: there are none. */
static uint64_t put_scripts_first(struct node *node)
{
    struct node_waiting *waiting = &node->waiting;
    struct node_scripts *scripts = &node->scripts;
    size_t size = scripts->commands.size;

    if (size == 0)
        return 0;
    node_reserve_batch(waiting, size);
    uint8_t *first = waiting->bytes + ENTRY_HEADER_SIZE;
    memmove(first + size, first, waiting->size - ENTRY_HEADER_SIZE);
    steps_copy(&node->steps, first, buffer_front(&scripts->commands), size);
    waiting->size += size;
    buffer_take(&scripts->commands, size);
    buffer_let_go(&scripts->commands);
    pending_list_join(&scripts->ops, &waiting->ops);
    return scripts->clock_ms;
}

/* The node proposes nothing until it has a store. So commands in a log prove that its first entry
 * has committed, on which a start relies (recall_identity()). Until then the batch grows. It also
 * waits while the leadership is being transferred. */
bool node_can_propose_batch(const struct node *node)
{
    return node->waiting.commands > 0 && node->kv != NULL &&
           node->raft.transfer_to == RAFT_NODE_NONE;
}

void node_propose_batch(struct node *node)
{
    struct node_waiting *waiting = &node->waiting;

    if (!node_can_propose_batch(node))
        return;

    node->entry_ms = put_scripts_first(node);
    struct node_batch *batch = &waiting->batches[waiting->batch_last % NODE_BATCHES_MAX];
    assert(batch->ops.capacity == 0);
    assert(batch->after.count == 0);
    batch->index = node->raft.last_index + 1;
    batch->proposed_ns = node->now_ns;
    batch->ops = waiting->ops;
    waiting->ops = pending_spares_take(&waiting->spares);
    waiting->grown += kv_cost_of_copies(waiting->sources, waiting->overtaking);
    batch->grown = waiting->grown;
    batch->work = waiting->work;
    batch->given = waiting->given;
    batch->added = waiting->added;
    batch->members = node->group.members;
    waiting->grown_before += waiting->grown;
    waiting->work_before += waiting->work;
    waiting->given_before += waiting->given;
    waiting->added_before += waiting->added;
    waiting->batch_last++;

    node->counters.batches++;
    node->counters.commands += waiting->commands;
    const bool gives_bytes = !node->large.is_taken && waiting->size > BATCH_BYTES_KEPT;
    if (gives_bytes)
        resize_batch(waiting, waiting->size);
    waiting->proposed = node->large.is_taken ? node->large.shared
                        : gives_bytes        ? waiting->shared
                                             : NULL;
    uint8_t *bytes = node->large.is_taken ? node->large.shared->bytes : waiting->bytes;
    uint64_t index = node_propose(node, ENTRY_COMMANDS, bytes, waiting->size, waiting->commands);
    node->entry_ms = 0;
    assert(node->phase == NODE_FAILED || index == batch->index);
    (void)index;
    waiting->proposed = NULL;

    node_clear_batch(waiting);
    if (node->large.is_taken)
        node_drop_large(node);
    if (waiting->capacity > BATCH_BYTES_KEPT) {
        shared_drop(waiting->shared);
        waiting->shared = NULL;
        waiting->bytes = NULL;
        waiting->capacity = 0;
    }
}

/* -- Applied batches ------------------------------------------------------------------- */

struct pending_list *node_waiting_for(struct node *node, uint64_t index)
{
    struct node_waiting *waiting = &node->waiting;
    struct node_batch *batch = &waiting->batches[waiting->batch_first % NODE_BATCHES_MAX];

    return waiting->batch_first != waiting->batch_last && batch->index == index ? &batch->ops
                                                                                : NULL;
}

struct pending_list *node_end_batch(struct node *node)
{
    struct node_waiting *waiting = &node->waiting;
    struct node_batch *batch = &waiting->batches[waiting->batch_first % NODE_BATCHES_MAX];

    assert(waiting->grown_before >= batch->grown);
    pending_spares_give(&waiting->spares, &batch->ops);
    waiting->grown_before -= batch->grown;
    waiting->work_before -= batch->work;
    waiting->given_before -= batch->given;
    waiting->added_before -= batch->added;
    /* A later batch may bring what this one has added to another key. */
    waiting->collection =
        waiting->collection_batch <= waiting->batch_first ? 0 : waiting->collection + batch->added;
    waiting->batch_first++;
    node_group_passed(node, batch->members);
    return &batch->after;
}

void node_waiting_init(struct node_waiting *waiting)
{
    waiting->batch_first = waiting->batch_last = 1;
}

void node_waiting_release(struct node_waiting *waiting)
{
    pending_list_release(&waiting->ops);
    pending_list_release(&waiting->ended);
    pending_spares_release(&waiting->spares);
    for (int i = 0; i < NODE_BATCHES_MAX; i++) {
        pending_list_release(&waiting->batches[i].ops);
        pending_list_release(&waiting->batches[i].after);
    }
    for (int i = 0; i < NODE_ROUNDS_MAX; i++)
        pending_list_release(&waiting->rounds[i].ops);
    shared_drop(waiting->shared);
}
