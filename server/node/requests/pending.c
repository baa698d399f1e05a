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
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/encode.h"
#include "server/node/effects.h"
#include "server/node/state.h"

#define BATCH_BYTES_MIN (64u << 10)
#define BATCH_BYTES_KEPT (4u << 20) /* a larger batch goes to the log without a copy */

static void complete(struct node *node, const struct pending_request *pending,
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
        complete(node, &ops->ops[0], &reply);
}

void node_complete_streamed(struct node *node, const struct pending_request *pending)
{
    complete(node, pending, NULL);
}

void node_tell_index(const struct node *node, struct client *client, uint64_t index)
{
    struct kv_listener listener = client_listener(client);
    const uint64_t numbers[] = { index, log_clock_ms(&node->clock, node->now_ns) };

    for (int i = 0; i < 2; i++)
        listener.tell(listener.context,
                      &(struct kv_reply){ .type = KV_REPLY_NUMBER, .number = (int64_t)numbers[i] });
}

/* `key`: the place of the call's first key in the store, if known. Returns false if the client waits
 * from now on. */
static bool answer_call(struct node *node, const struct pending_list *list,
                        const struct pending_request *pending, const struct kv_key *key)
{
    struct kv_listener listener = client_listener(pending->client);
    struct kv_op op;

    kv_op_read(pending_list_asked(list, pending), pending->asked_size, &op);
    op.slot = key->slot;
    op.key_hash = key->hash;
    if (op.opcode != KV_OP_LITERAL && !node_has_rights(node, pending->rights)) {
        node_tell_lost_rights(&listener);
        return true;
    }
    const uint64_t clock_ms = log_clock_ms(&node->clock, node->now_ns);
    if (node_may_wait(&op))
        return node_ask_or_wait(node, pending, &op, clock_ms);
    const struct kv_listener *to = pending->noreply ? NULL : &listener;
    if (pending->is_for_this_node &&
        !node_freeze_if_asked(node, pending->client, &op, clock_ms, to))
        return true;
    const uint64_t looked_ns = node->breath.looked_ns;
    steps_add(&node->steps);
    node_ask(node, &op, clock_ms, to);
    if (node->breath.looked_ns != looked_ns)
        node_note_long(node, &op, looked_ns);
    return true;
}

static void answer_read(struct node *node, const struct pending_list *list,
                        const struct pending_request *pending, const struct kv_key *key)
{
    if (pending->type == REQUEST_SCRIPT) {
        node_answer_script(node, list, pending);
        return;
    }
    node->counters.reads++;
    if (pending->type != REQUEST_OP)
        node_tell_index(node, pending->client, node->applied_index);
    else if (!answer_call(node, list, pending, key)) {
        node->waiting.count--;
        return;
    }
    node_complete_streamed(node, pending);
}

void node_answer_read(struct node *node, const struct pending_list *list,
                      const struct pending_request *pending)
{
    answer_read(node, list, pending, &(struct kv_key){ 0 });
}

/* Prefetches the keys of the next reads from `first` on, up to KV_PREFETCH_MAX. */
static void look_ahead(const struct node *node, const struct pending_list *list, size_t first,
                       struct kv_key *keys)
{
    uint32_t count = 0;

    for (size_t i = first; i < list->count && count < KV_PREFETCH_MAX; i++)
        keys[count++] = list->ops[i].type == REQUEST_OP
                            ? kv_op_key(pending_list_asked(list, &list->ops[i]))
                            : (struct kv_key){ 0 };
    kv_prefetch(node->kv, keys, count);
}

/* Operations that were moved to another list have no client here. */
void node_answer_reads(struct node *node, struct pending_list *list, struct pending_list *ended)
{
    const bool may_wait = list->count > 0 && node_may_meet_ended(node, ended);
    struct kv_key keys[KV_PREFETCH_MAX];

    for (size_t i = 0; i < list->count; i++) {
        if (i % KV_PREFETCH_MAX == 0)
            look_ahead(node, list, i, keys);
        if (list->ops[i].client == NULL)
            continue;
        if (may_wait)
            node_take_read(node, ended, list, &list->ops[i]);
        else
            answer_read(node, list, &list->ops[i], &keys[i % KV_PREFETCH_MAX]);
    }
    pending_list_clear(list);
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
static uint64_t awaited_batch(const struct node_waiting *waiting, uint64_t number)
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
    complete(node, pending, &reply);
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

    pending.after = awaited_batch(waiting, last_write);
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

static void empty_turns_batch(struct node_waiting *waiting)
{
    waiting->commands = 0;
    waiting->size = 0;
    waiting->grown = waiting->work = waiting->given = waiting->added = 0;
    waiting->overtaking = waiting->sources = 0;
}

/* -- The turn's batch and round ---------------------------------------------------------------- */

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

    node->entry_ms = node_put_scripts_first(node);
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

    empty_turns_batch(waiting);
    if (node->large.is_taken)
        node_drop_large(node);
    if (waiting->capacity > BATCH_BYTES_KEPT) {
        shared_drop(waiting->shared);
        waiting->shared = NULL;
        waiting->bytes = NULL;
        waiting->capacity = 0;
    }
}

/* A ticket is the number of the round that collects reads, plus 1. */
uint64_t node_confirm_leader(struct node *node)
{
    return node->waiting.ticket_last = node->waiting.round_last + 1;
}

/* Whether a ticket has no open round: it is new, or node_fail_waiting() has dropped its round. */
static bool has_lone_ticket(const struct node *node)
{
    const struct node_waiting *waiting = &node->waiting;

    return waiting->ticket_confirmed < waiting->ticket_last && node->raft.role == RAFT_LEADER &&
           (waiting->ticket_last > waiting->round_last ||
            waiting->round_first == waiting->round_last);
}

void node_open_round(struct node *node)
{
    struct node_waiting *waiting = &node->waiting;
    struct raft_event event = { .type = RAFT_READ };
    struct node_round *collecting = node_collecting_round(waiting);
    const uint64_t newest = node->raft.round;

    if ((collecting->ops.count == 0 && !has_lone_ticket(node)) || !node_round_can_open(node))
        return;
    node_step(node, &event, NULL);
    if (node->phase == NODE_FAILED)
        return;
    assert(node->effects.refusal ==
           RAFT_ACCEPTED); /* otherwise the waiting clients were answered */
    node->counters.read_rounds += node->effects.round != newest; /* none with a lease */
    collecting->round = node->effects.round;
    collecting->needed = 0;
    waiting->round_last++;
    assert(node_collecting_round(waiting)->ops.capacity == 0);
    node_collecting_round(waiting)->ops = pending_spares_take(&waiting->spares);
    if (node->effects.released_count > 0) /* released at once: the only voter, or a lease */
        node_release_reads(node, &node->effects.released[node->effects.released_count - 1]);
}

/* Reads of released rounds whose index the store has applied. */
void node_answer_rounds(struct node *node)
{
    struct node_waiting *waiting = &node->waiting;

    while (waiting->round_first != waiting->round_last) {
        struct node_round *round = &waiting->rounds[waiting->round_first % NODE_ROUNDS_MAX];
        if (round->needed == 0 || round->needed > node->applied_index)
            return;
        node_answer_reads(node, &round->ops, &waiting->ended);
        pending_spares_give(&waiting->spares, &round->ops);
        round->round = round->needed = 0;
        waiting->ticket_confirmed = ++waiting->round_first;
    }
}

/* Moves reads to a later batch if their connection has a write there. */
static void move_after_writes(struct node *node, struct pending_list *list, uint64_t needed)
{
    struct node_waiting *waiting = &node->waiting;

    for (size_t i = 0; i < list->count; i++) {
        struct pending_request *pending = &list->ops[i];
        struct node_batch *batch = &waiting->batches[pending->after % NODE_BATCHES_MAX];
        if (awaited_batch(waiting, pending->after) == 0 || batch->index <= needed)
            continue;
        pending_list_push(&batch->after, pending, pending_list_asked(list, pending));
        pending->client = NULL;
    }
}

void node_release_reads(struct node *node, const struct raft_released *released)
{
    struct node_waiting *waiting = &node->waiting;

    for (uint64_t i = waiting->round_first; i != waiting->round_last; i++) {
        struct node_round *round = &waiting->rounds[i % NODE_ROUNDS_MAX];
        if (round->round > released->round)
            break;
        if (round->needed != 0)
            continue;
        round->needed = released->index;
        move_after_writes(node, &round->ops, round->needed);
    }
    node_answer_rounds(node);
}

/* -- When leadership is lost ------------------------------------------------------------------- */

struct waiting_ops {
    struct pending_request *ops;
    size_t count;
};

static void gather(struct waiting_ops *all, struct pending_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->ops[i].client != NULL)
            all->ops[all->count++] = list->ops[i];
    pending_list_clear(list);
}

static int by_sequence(const void *left, const void *right)
{
    const struct pending_request *a = left, *b = right;
    return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

static void gather_all(struct node *node, struct waiting_ops *all)
{
    struct node_waiting *waiting = &node->waiting;

    for (int i = 0; i < NODE_BATCHES_MAX; i++) {
        gather(all, &waiting->batches[i].ops);
        pending_spares_give(&waiting->spares, &waiting->batches[i].ops);
        gather(all, &waiting->batches[i].after);
    }
    for (int i = 0; i < NODE_ROUNDS_MAX; i++) {
        gather(all, &waiting->rounds[i].ops);
        pending_spares_give(&waiting->spares, &waiting->rounds[i].ops);
        waiting->rounds[i].round = waiting->rounds[i].needed = 0;
    }
    gather(all, &waiting->ended);
    gather(all, &waiting->ops);
    gather(all, &node->scripts.ops);
    node_interrupt_script(node);
    gather(all, &node->long_script.ops);
    buffer_take(&node->scripts.commands, node->scripts.commands.size);
}

/* Each connection must be answered in the order of its requests, so all waiting operations are
 * first sorted. Another leader may still commit a write that was proposed, so its outcome is
 * unknown. A read has no outcome. The clients of other nodes learn the outcome from the log
 * (in_doubt.h). */
void node_fail_waiting(struct node *node, const char *why)
{
    struct node_waiting *waiting = &node->waiting;
    char text[128];
    const struct reply unknown = { .type = REPLY_ERROR, .error = REPLY_TIMEOUT, .text = text };
    struct waiting_ops all = { 0 };

    all.ops = calloc(waiting->count + 1, sizeof *all.ops);
    if (all.ops == NULL)
        abort();
    gather_all(node, &all);
    assert(all.count + node->reads.count + node->reads.ended.count == waiting->count);
    node_wanted_dropped(node);
    waiting->round_first = waiting->round_last;
    waiting->batch_first = ++waiting->batch_last;
    waiting->grown_before = waiting->work_before = waiting->given_before = 0;
    waiting->added_before = waiting->collection = 0;
    empty_turns_batch(waiting);
    if (node->large.is_taken)
        node_drop_large(node);

    snprintf(text, sizeof text, "%s: this may or may not take effect", why);
    qsort(all.ops, all.count, sizeof *all.ops, by_sequence);
    for (size_t i = 0; i < all.count; i++) {
        if (node_stream_has_log(node, all.ops[i].client)) {
            all.ops[i].noreply = true;
            complete(node, &all.ops[i], &unknown);
            continue;
        }
        bool write = all.ops[i].is_write;
        bool is_question = all.ops[i].type == REQUEST_INDEX; /* it is asked again */
        node->counters.unknown_outcome += write;
        if (write || is_question)
            complete(node, &all.ops[i], &unknown);
        else
            node_refuse_read(node, &all.ops[i], why);
    }
    free(all.ops);
}

struct pending_list *node_waiting_for(struct node *node, uint64_t index)
{
    struct node_waiting *waiting = &node->waiting;
    struct node_batch *batch = &waiting->batches[waiting->batch_first % NODE_BATCHES_MAX];

    return waiting->batch_first != waiting->batch_last && batch->index == index ? &batch->ops
                                                                                : NULL;
}

void node_end_batch(struct node *node)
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
    node_answer_reads(node, &batch->after, &waiting->ended);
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
