#include "server/node/requests/forward/step_down.h"

#include <stdlib.h>

#include "server/base/deadline.h"
#include "server/client/encode.h"
#include "server/client/forward_codec.h"
#include "server/node/effects.h"
#include "server/node/state.h"

/* -- Requests from pending.c ------------------------------------------------------------------- */

/* A pending request taken from the former leader's lists, and the range of its encoded bytes.
 * For a script, the reply follows the request. */
struct taken {
    struct pending_request pending;
    struct raft_pos pos; /* term and index of the request's entry; all zero: it was not proposed */
    uint32_t position;
    size_t offset, size;
};

struct collected {
    struct taken *items;
    size_t count;
    struct buffer bytes;
};

/* A cursor over the records of an entry, from which the requests of its writes are rebuilt. */
struct records {
    struct raft_pos pos;
    uint32_t taken;
    const uint8_t *bytes;
    size_t size;
};

static void next_write(const struct node *node, struct records *records, struct kv_op *op)
{
    const struct kv_breath breath = breath_of(&node->steps);
    struct kv_record record;
    size_t size = kv_record_check(records->bytes, records->size, &record, &breath);

    records->bytes += size;
    records->size -= size;
    records->taken++;
    *op = kv_record_op(&record);
    if (record.type != KV_RECORD_OP)
        op->options = record.ttl_ms > 0 ? KV_AT_FROM_NOW : 0;
}

static void put(struct node *node, struct collected *collected, const struct request *request)
{
    const struct forward_codec_request made = forward_codec_make_request(request);

    buffer_must_reserve(&collected->bytes, made.size);
    forward_codec_encode_request(&made, buffer_end(&collected->bytes), &node->steps);
    buffer_added(&collected->bytes, made.size);
}

/* Whether a pending request moves to a step-down queue. A client that finds the leader by itself
 * has its read refused at once instead, unless the read follows a pending write, in the same
 * batch or an earlier one. All later reads of that connection then follow the write too, so no
 * refusal overtakes an earlier reply. */
static bool is_kept(const struct node *node, const struct pending_request *pending,
                    const struct records *records)
{
    return pending->client != NULL && !client_is_forwarded(pending->client) &&
           (pending->type == REQUEST_OP || pending->type == REQUEST_SCRIPT) &&
           (node_serves(node, pending->client) || pending->is_write ||
            pending->after >= node->pending.batch_first || records->bytes != NULL);
}

/* Appends a pending request's encoded bytes to those collected at the step-down, so that it can be
 * sent to the next leader. */
static void copy(struct node *node, struct collected *collected, const struct pending_list *list,
                 const struct pending_request *pending, struct request *request)
{
    request->acl_hash = pending->acl_hash;
    if (pending->type == REQUEST_SCRIPT) {
        buffer_must_add_long(&collected->bytes, pending_list_bytes(list, pending), pending->size,
                             &node->steps);
    } else if (!pending->is_write) {
        kv_op_read(pending_list_bytes(list, pending), pending->size, &request->op);
        put(node, collected, request);
    } else if (node_serves(node, pending->client) && collected->bytes.size < DEPOSED_BYTES_MAX) {
        put(node, collected, request);
    }
}

/* Restarts a read that only this node can serve, as for SUBSCRIBE, as a follower read: the next
 * leader cannot know what this node has applied, so it only supplies a ReadIndex. The connection
 * has no other request (session_ask_about()). Returns false if too many reads are pending. */
static bool ask_again(struct node *node, const struct pending_list *list,
                      const struct pending_request *pending)
{
    struct request request = { .type = REQUEST_OP, .noreply = pending->noreply };

    kv_op_read(pending_list_bytes(list, pending), pending->size, &request.op);
    request.is_for_this_node = true;
    client_set_holder(pending->client, HOLDER_STORE);
    return node_read_here(node, pending->client, &request) == CLIENT_PENDING;
}

/* Collects the pending requests of this node's own clients from a list. All other requests stay
 * in the list. */
static void take(struct node *node, struct collected *collected, struct pending_list *list,
                 struct records *records)
{
    for (size_t i = 0; i < list->count; i++) {
        struct pending_request *pending = &list->items[i];
        struct request request = { .type = REQUEST_OP, .noreply = pending->noreply };
        size_t offset = collected->bytes.size;
        uint32_t position = records->taken;

        steps_add(&node->steps);
        if (pending->is_write && records->size > 0)
            next_write(node, records, &request.op);
        if (!is_kept(node, pending, records) ||
            (pending->is_for_this_node && !ask_again(node, list, pending)))
            continue;
        if (!pending->is_for_this_node) {
            copy(node, collected, list, pending, &request);
            collected->items[collected->count++] = (struct taken){
                .pending = *pending,
                .pos = pending->is_write ? records->pos : (struct raft_pos){ 0 },
                .position = position,
                .offset = offset,
                .size = collected->bytes.size - offset,
            };
        }
        pending->client = NULL;
        node->pending.count--;
    }
}

static bool take_batch(struct node *node, struct collected *collected, struct node_batch *batch)
{
    struct records records, none = { 0 };
    struct entry entry;
    struct error error;

    if (storage_entry(node->storage, batch->index, &entry, &error) < 0) {
        node_fail(node, "cannot read the log", error.text);
        return false;
    }
    records = (struct records){ .pos = { entry.term, entry.index } };
    if (entry.kind == ENTRY_COMMANDS) {
        records.bytes = entry.payload;
        records.size = entry.size - ENTRY_HEADER_SIZE;
    }
    take(node, collected, &batch->requests, &records);
    take(node, collected, &batch->after, &none);
    return true;
}

/* Collects the requests that were not proposed: the turn's batch, its scripts, and reads. */
static void take_rest(struct node *node, struct collected *collected)
{
    struct node_pending *state = &node->pending;
    struct records none = { 0 };
    struct records scripts = { .bytes = buffer_front(&node->scripts.commands),
                               .size = node->scripts.commands.size };
    struct records batch = { 0 };

    if (state->size > ENTRY_HEADER_SIZE) {
        batch.bytes = node->large.is_taken ? node->large.shared->bytes : state->bytes;
        batch.bytes += ENTRY_HEADER_SIZE;
        batch.size = state->size - ENTRY_HEADER_SIZE;
    }
    take(node, collected, &node->scripts.requests, &scripts);
    take(node, collected, &node->long_script.requests, &none);
    take(node, collected, &state->requests, &batch);
    take(node, collected, &state->expiring, &none);
    for (int i = 0; i < NODE_ROUNDS_MAX; i++)
        take(node, collected, &state->rounds[i].requests, &none);
}

/* -- The queues -------------------------------------------------------------------------------- */

static int by_sequence(const void *left, const void *right)
{
    const struct taken *a = left, *b = right;
    return (a->pending.sequence > b->pending.sequence) -
           (a->pending.sequence < b->pending.sequence);
}

static int queue_of(const struct node *node, const struct pending_request *pending)
{
    if (pending->type == REQUEST_SCRIPT)
        return DEPOSED_SCRIPTS;
    return node_serves(node, pending->client) ? DEPOSED_REQUESTS : DEPOSED_TEXT;
}

static uint64_t patience_ms(const struct node *node, int queue)
{
    return queue == DEPOSED_TEXT ? (uint64_t)DEPOSED_ELECTIONS * node->raft.election_ms_max
                                 : NODE_DOUBT_MS;
}

static void push(struct node *node, const struct collected *collected, const struct taken *taken)
{
    const struct pending_request *pending = &taken->pending;
    const int number = queue_of(node, pending);
    struct forward_queue *queue = &node->deposed.queues[number];
    const struct node_forwarded forwarded = {
        .client = pending->client,
        .asked_ns = pending->asked_ns,
        .size = (uint32_t)taken->size,
        .pos = taken->pos,
        .position = taken->position,
        .kind = (uint8_t)pending->kind,
        .losses = pending->type == REQUEST_SCRIPT && node->busy_ns > pending->asked_ns,
        .is_write = pending->is_write,
        .noreply = pending->noreply,
    };

    buffer_must_add_long(&queue->requests, buffer_front(&collected->bytes) + taken->offset,
                         taken->size, &node->steps);
    if (client_holder(pending->client) != HOLDER_REFUSER)
        client_set_holder(pending->client, taken->size == 0 ? HOLDER_REFUSER : HOLDER_DEPOSED);
    forward_queue_push(queue, &forwarded);
    if (taken->pos.index == 0)
        return;
    queue->term = taken->pos.term;
    queue->in_doubt = queue->last;
    queue->in_doubt_ns = node->now_ns;
    queue->doubt_ms = patience_ms(node, number);
}

void node_depose(struct node *node)
{
    struct node_pending *state = &node->pending;
    struct collected collected = { 0 };

    if (state->count == 0)
        return;
    collected.items = calloc(state->count, sizeof *collected.items);
    if (collected.items == NULL)
        abort();
    bool is_read = true;
    for (uint64_t i = state->batch_first; i != state->batch_last && is_read; i++)
        is_read = take_batch(node, &collected, &state->batches[i % NODE_BATCHES_MAX]);
    take_rest(node, &collected);
    qsort(collected.items, collected.count, sizeof *collected.items, by_sequence);
    for (size_t i = 0; i < collected.count; i++)
        push(node, &collected, &collected.items[i]);
    free(collected.items);
    buffer_release(&collected.bytes);
}

/* -- When the outcomes are known --------------------------------------------------------------- */

void node_deposed_turn(struct node *node)
{
    for (int i = 0; i < DEPOSED_COUNT; i++) {
        struct forward_queue *queue = &node->deposed.queues[i];
        if (!forward_queue_is_empty(queue))
            node_settle_queue(node, queue);
        while (!forward_queue_is_empty(queue) && !forward_queue_is_in_doubt(queue)) {
            const struct node_forwarded *first = forward_queue_at(queue, queue->first);
            if (i == DEPOSED_TEXT || client_holder(first->client) == HOLDER_REFUSER) {
                client_expect_refusals(first->client);
                node_refuse_first(node, queue);
                continue;
            }
            node_forward_again(node, first, buffer_front(&queue->requests));
            (void)forward_queue_pop(queue);
        }
    }
}

void node_deposed_stop(struct node *node)
{
    for (int i = 0; i < DEPOSED_COUNT; i++)
        node_give_up_in_doubt(node, &node->deposed.queues[i]);
    node_deposed_turn(node);
}

void node_deposed_release(struct node *node)
{
    for (int i = 0; i < DEPOSED_COUNT; i++)
        forward_queue_release(&node->deposed.queues[i]);
}

uint64_t node_deposed_deadline_ns(const struct node *node)
{
    uint64_t deadline_ns = 0;

    for (int i = 0; i < DEPOSED_COUNT; i++)
        if (forward_queue_is_in_doubt(&node->deposed.queues[i]))
            sooner(&deadline_ns, node_doubt_ends_ns(node, &node->deposed.queues[i]));
    return deadline_ns;
}
