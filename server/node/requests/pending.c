/* The leader's pending requests, and the batches that carry its writes.
 *
 * Every reply belongs to one point in the log. A write gets its reply when its entry is applied.
 * A read is served at one of three points, so that a connection sees its own requests in order,
 * and nothing stale:
 *
 *   - A read that follows a write of its connection in the same turn joins the batch, and is
 *     served between the records before and after it. The entry commits after the read arrived
 *     and in the same term, which proves that there was no other leader.
 *   - Any other read joins the turn's read round. It is served when a majority has confirmed the
 *     round and the store has applied the round's index (dissertation §6.4). With a lease, that
 *     is at once (raft/lease.h).
 *   - But if the connection's last write has a higher index, the read is served after that
 *     write.
 *
 * The round is opened before the turn's batch is sent. So any majority that commits the batch
 * has also confirmed the round, and a released read is always served before a later write of its
 * connection is applied. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/endian.h"
#include "server/client/encode.h"
#include "server/node/effects.h"
#include "server/node/state.h"
#include "server/script/stored_reply.h"

#define BATCH_BYTES_MIN (64u << 10)
#define BATCH_BYTES_KEPT (4u << 20) /* a larger batch goes to the log without a copy */

void node_complete_pending(struct node *node, const struct pending_request *pending,
                           const struct reply *reply)
{
    assert(node->pending.count > 0);
    node->pending.count--;
    if (!client_is_forwarded(pending->client)) /* the forwarding node times a forwarded request */
        node_time_request(node, pending->kind, pending->asked_ns);
    client_complete(pending->client, pending->noreply, reply);
}

/* A membership entry has at most one pending request. */
void node_reply_to_change(struct node *node, const struct pending_list *requests, uint64_t index)
{
    struct reply reply = { .type = REPLY_STORED, .version = index };

    assert(requests->count <= 1);
    if (requests->count > 0)
        node_complete_pending(node, &requests->items[0], &reply);
}

void node_complete_streamed(struct node *node, const struct pending_request *pending)
{
    node_complete_pending(node, pending, NULL);
}

void node_reply_to_script(struct node *node, const struct pending_list *list,
                          const struct pending_request *pending)
{
    struct kv_listener listener = client_listener(pending->client);
    const uint8_t *bytes = pending_list_bytes(list, pending);
    uint32_t front = load_u32(bytes);

    if (!pending->noreply)
        stored_reply_send(bytes + front, pending->size - front, &listener);
    node_complete_streamed(node, pending);
}

/* -- Pending requests -------------------------------------------------------------------------- */

struct pending_request node_make_pending(struct node *node, struct client *client,
                                         const struct request *request)
{
    node->pending.count++;
    return (struct pending_request){
        .sequence = node->pending.sequence++,
        .asked_ns = node->now_ns,
        .kind = node_kind_of(request),
        .client = client,
        .type = request->type & 0xffu,
        .noreply = request->noreply,
        .is_for_this_node = request->is_for_this_node,
        .acl_hash = client_is_forwarded(client) ? request->acl_hash : client_acl_hash(client),
    };
}

static void resize_batch(struct node_pending *state, size_t capacity)
{
    state->shared = shared_resize(state->shared, capacity);
    if (state->shared == NULL)
        abort();
    state->bytes = state->shared->bytes;
    state->capacity = capacity;
}

void node_reserve_batch(struct node_pending *state, size_t size)
{
    if (state->size == 0)
        state->size = ENTRY_HEADER_SIZE;
    size_t needed = state->size + size;
    if (needed > state->capacity)
        resize_batch(state, BATCH_BYTES_MIN + needed + needed / 4);
}

bool node_has_batch_left(const struct node *node)
{
    const struct node_pending *state = &node->pending;

    return state->batch_last - state->batch_first < NODE_BATCHES_MAX - 1;
}

bool node_round_can_open(const struct node *node)
{
    const struct node_pending *state = &node->pending;

    return node->raft.round_count < RAFT_ROUNDS_MAX &&
           state->round_last - state->round_first + 1 < NODE_ROUNDS_MAX;
}

struct node_round *node_collecting_round(struct node_pending *state)
{
    return &state->rounds[state->round_last % NODE_ROUNDS_MAX];
}

/* The last batch is still open, so it does not count as proposed. */
uint64_t node_unapplied_batch(const struct node_pending *state, uint64_t number)
{
    return number >= state->batch_first && number < state->batch_last ? number : 0;
}

static void count_record(struct node_pending *state, size_t size, const struct kv_cost *cost)
{
    if (state->batch_first == state->batch_last && state->commands == 0)
        state->value_size_max = state->element_size_max = 0, state->takes_values = false;
    if (state->value_size_max < cost->longest)
        state->value_size_max = cost->longest;
    if (state->element_size_max < cost->element)
        state->element_size_max = cost->element;
    state->takes_values |= cost->takes;
    state->memory_bytes += cost->memory_bytes > size ? cost->memory_bytes - size : 0;
    state->work += cost->work;
    state->pel_entries += cost->pel_entries;
    state->page_bytes += cost->page_bytes;
    state->moved_weight += cost->moved_weight;
    if (cost->moved_weight > 0)
        state->moved_weight_batch = state->batch_last;
    state->commands++;
}

static uint64_t weight_of(const struct kv_cost *cost)
{
    return cost->moved_weight + cost->page_bytes + cost->longest;
}

void node_count_record(struct node_pending *state, size_t size, const struct kv_cost *cost)
{
    count_record(state, size, cost);
    state->overtaking += weight_of(cost);
}

uint64_t node_overtaken_bytes(const struct node_pending *state, const struct kv_cost *cost)
{
    return kv_cost_of_copies(state->sources, state->overtaking + weight_of(cost));
}

void node_add_write(struct node *node, struct client *client, const struct request *request,
                    const struct kv_record *record, const struct kv_cost *cost)
{
    struct node_pending *state = &node->pending;
    struct pending_request pending = node_make_pending(node, client, request);
    size_t size = kv_record_size(record);

    node_group_add(node, client,
                   client_is_forwarded(client) || client_cookie(client) != state->batch_last);
    count_record(state, size, cost);
    state->sources += cost->sources;
    if (node_is_large(record)) {
        state->size = node_take_large(node);
    } else {
        node_reserve_batch(state, size);
        state->size += encode_record(record, state->bytes + state->size, &node->steps);
    }
    pending.is_write = true;
    (void)pending_list_add(&state->requests, &pending);
    client_set_cookie(client, state->batch_last);
}

void node_add_own(struct node *node, const struct kv_record *record, const struct kv_cost *cost)
{
    struct node_pending *state = &node->pending;
    const struct pending_request pending = { .is_write = true, .type = REQUEST_WAIT };
    size_t size = kv_record_size(record);

    count_record(state, size, cost);
    node_reserve_batch(state, size);
    state->size += encode_record(record, state->bytes + state->size, &node->steps);
    (void)pending_list_add(&state->requests, &pending);
}

static struct pending_request make_read(struct node *node, struct client *client,
                                        const struct request *request)
{
    struct pending_request pending = node_make_pending(node, client, request);

    if (request->type == REQUEST_OP)
        pending.size = (uint32_t)kv_op_size(&request->op);
    return pending;
}

static void push_read(struct node *node, struct pending_list *list,
                      const struct pending_request *pending, const struct request *request)
{
    uint8_t *bytes = pending_list_add(list, pending);

    if (pending->size > 0)
        encode_op(&request->op, bytes, &node->steps);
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
        node_refuse_read(node, &list->items[i], why);
    pending_list_clear(list);
}

void node_add_read(struct node *node, struct client *client, const struct request *request)
{
    struct node_pending *state = &node->pending;
    uint64_t last_write = client_cookie(client);
    bool rides = state->commands > 0 && last_write == state->batch_last;
    struct pending_request pending = make_read(node, client, request);

    pending.after = node_unapplied_batch(state, last_write);
    push_read(node, rides ? &state->requests : &node_collecting_round(state)->requests, &pending,
              request);
}

/* Bounds on what all writes in flight may add to the store: those in the turn's batch, and the
 * unapplied ones in the log. */
static struct kv_in_flight in_flight(const struct node *node)
{
    const struct node_pending *state = &node->pending;
    const uint64_t last = node->raft.last_index;
    uint64_t memory_bytes = state->size + state->memory_bytes + state->memory_bytes_before;

    if (last > node->applied_index)
        memory_bytes += storage_span(node->storage, node->applied_index + 1, last);
    return (struct kv_in_flight){
        .longest = state->value_size_max,
        .takes = state->takes_values,
        .memory_bytes = memory_bytes,
        .pel_entries = state->pel_entries + state->pel_entries_before,
        .element = state->element_size_max,
        .page_bytes = state->page_bytes + state->page_bytes_before,
        .moved_weight = state->moved_weight,
    };
}

struct kv_in_flight node_in_flight_of(const struct node *node, const struct client *client)
{
    const struct node_pending *state = &node->pending;
    uint64_t last_write = client_cookie(client);

    if (last_write < state->batch_first || last_write > state->batch_last)
        return (struct kv_in_flight){ 0 };
    struct kv_in_flight likely = in_flight(node);
    likely.moved_weight = 0;
    return likely;
}

struct kv_in_flight node_in_flight(const struct node *node)
{
    const struct node_pending *state = &node->pending;

    return state->batch_first != state->batch_last || state->commands > 0
               ? in_flight(node)
               : (struct kv_in_flight){ 0 };
}

void node_await_entry(struct node *node, struct client *client, const struct request *request)
{
    struct node_pending *state = &node->pending;
    struct node_batch *batch = &state->batches[state->batch_last % NODE_BATCHES_MAX];
    struct pending_request pending = node_make_pending(node, client, request);

    assert(state->commands == 0);
    assert(batch->requests.count == 0);
    pending.is_write = true;
    (void)pending_list_add(&batch->requests, &pending);
    batch->members = (struct group_members){ 0 };
    batch->memory_bytes = batch->work = batch->pel_entries = batch->page_bytes = 0;
    batch->index = node->raft.last_index;
    batch->proposed_ns = node->now_ns;
    client_set_cookie(client, state->batch_last++);
}

void node_clear_batch(struct node_pending *state)
{
    state->commands = 0;
    state->size = 0;
    state->memory_bytes = state->work = state->pel_entries = state->page_bytes = 0;
    state->overtaking = state->sources = 0;
}

/* -- The turn's batch -------------------------------------------------------------------------- */

bool node_scripts_hold_batch(const struct node *node)
{
    return node->scripts.some_are_held && node->scripts.turn == SCRIPTS_WAIT;
}

/* Moves the scripts' records to the front of the turn's batch. Returns the log clock that the
 * entry must have, or 0 if no script has written. */
static uint64_t put_scripts_first(struct node *node)
{
    struct node_pending *state = &node->pending;
    struct node_scripts *scripts = &node->scripts;
    size_t size = scripts->commands.size;

    if (size == 0)
        return 0;
    node_reserve_batch(state, size);
    uint8_t *first = state->bytes + ENTRY_HEADER_SIZE;
    memmove(first + size, first, state->size - ENTRY_HEADER_SIZE);
    steps_copy(&node->steps, first, buffer_front(&scripts->commands), size);
    state->size += size;
    buffer_take(&scripts->commands, size);
    buffer_let_go(&scripts->commands);
    pending_list_join(&scripts->requests, &state->requests, &node->steps);
    return scripts->clock_ms;
}

/* The node proposes no batch until it has a store. So records in a log prove that its first
 * entry has committed, and a restart relies on that (recall_identity()). Until then the batch
 * grows. The batch also waits during a leadership transfer. */
bool node_can_propose_batch(const struct node *node)
{
    return node->pending.commands > 0 && node->kv != NULL &&
           node->raft.transfer_to == RAFT_NODE_NONE;
}

void node_propose_batch(struct node *node)
{
    struct node_pending *state = &node->pending;

    if (!node_can_propose_batch(node))
        return;

    node->entry_ms = put_scripts_first(node);
    struct node_batch *batch = &state->batches[state->batch_last % NODE_BATCHES_MAX];
    assert(batch->requests.capacity == 0);
    assert(batch->after.count == 0);
    batch->index = node->raft.last_index + 1;
    batch->proposed_ns = node->now_ns;
    batch->requests = state->requests;
    state->requests = pending_spares_take(&state->spares);
    state->memory_bytes += kv_cost_of_copies(state->sources, state->overtaking);
    batch->memory_bytes = state->memory_bytes;
    batch->work = state->work;
    batch->pel_entries = state->pel_entries;
    batch->page_bytes = state->page_bytes;
    batch->members = node->group.members;
    state->memory_bytes_before += state->memory_bytes;
    state->work_before += state->work;
    state->pel_entries_before += state->pel_entries;
    state->page_bytes_before += state->page_bytes;
    state->batch_last++;

    node->counters.batches++;
    node->counters.commands += state->commands;
    const bool gives_bytes = !node->large.is_taken && state->size > BATCH_BYTES_KEPT;
    if (gives_bytes)
        resize_batch(state, state->size);
    state->proposed = node->large.is_taken ? node->large.shared
                      : gives_bytes        ? state->shared
                                           : NULL;
    uint8_t *bytes = node->large.is_taken ? node->large.shared->bytes : state->bytes;
    uint64_t index = node_propose(node, ENTRY_COMMANDS, bytes, state->size, state->commands);
    node->entry_ms = 0;
    assert(node->phase == NODE_FAILED || index == batch->index);
    (void)index;
    state->proposed = NULL;

    node_clear_batch(state);
    if (node->large.is_taken)
        node_drop_large(node);
    if (state->capacity > BATCH_BYTES_KEPT) {
        shared_drop(state->shared);
        state->shared = NULL;
        state->bytes = NULL;
        state->capacity = 0;
    }
}

/* -- Applied batches ------------------------------------------------------------------- */

struct pending_list *node_pending_for(struct node *node, uint64_t index)
{
    struct node_pending *state = &node->pending;
    struct node_batch *batch = &state->batches[state->batch_first % NODE_BATCHES_MAX];

    return state->batch_first != state->batch_last && batch->index == index ? &batch->requests
                                                                            : NULL;
}

struct pending_list *node_end_batch(struct node *node)
{
    struct node_pending *state = &node->pending;
    struct node_batch *batch = &state->batches[state->batch_first % NODE_BATCHES_MAX];

    assert(state->memory_bytes_before >= batch->memory_bytes);
    pending_spares_give(&state->spares, &batch->requests);
    state->memory_bytes_before -= batch->memory_bytes;
    state->work_before -= batch->work;
    state->pel_entries_before -= batch->pel_entries;
    state->page_bytes_before -= batch->page_bytes;
    /* A later batch may move or copy the elements that this batch has added to another key. */
    state->moved_weight = state->moved_weight_batch <= state->batch_first
                              ? 0
                              : state->moved_weight + batch->page_bytes;
    state->batch_first++;
    node_group_passed(node, batch->members);
    return &batch->after;
}

void node_pending_init(struct node_pending *state)
{
    state->batch_first = state->batch_last = 1;
}

void node_pending_release(struct node_pending *state)
{
    pending_list_release(&state->requests);
    pending_list_release(&state->expiring);
    pending_spares_release(&state->spares);
    for (int i = 0; i < NODE_BATCHES_MAX; i++) {
        pending_list_release(&state->batches[i].requests);
        pending_list_release(&state->batches[i].after);
    }
    for (int i = 0; i < NODE_ROUNDS_MAX; i++)
        pending_list_release(&state->rounds[i].requests);
    shared_drop(state->shared);
}
