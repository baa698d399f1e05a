#include "server/node/requests/forward/step_down.h"

#include <stdlib.h>

#include "server/base/deadline.h"
#include "server/client/encode.h"
#include "server/client/forward_codec.h"
#include "server/node/effects.h"
#include "server/node/state.h"

/* -- What waits in pending.c ------------------------------------------------------------------- */

/* An operation, and its bytes: the encoded request. The answer of a script follows it. */
struct taken {
    struct pending_request pending;
    struct raft_pos pos; /* of its entry; all zero: it was not proposed */
    uint32_t place;
    size_t offset, size;
};

struct haul {
    struct taken *items;
    size_t count;
    struct buffer bytes;
};

/* The commands of an entry, from which the requests of its writes are restored. */
struct commands {
    struct raft_pos pos;
    uint32_t taken;
    const uint8_t *bytes;
    size_t size;
};

static void next_write(const struct node *node, struct commands *commands, struct kv_op *op)
{
    const struct kv_breath breath = breath_of(&node->steps);
    struct kv_record record;
    size_t size = kv_record_check(commands->bytes, commands->size, &record, &breath);

    commands->bytes += size;
    commands->size -= size;
    commands->taken++;
    *op = kv_record_op(&record);
    if (record.type != KV_RECORD_OP)
        op->options = record.ttl_ms > 0 ? KV_AT_FROM_NOW : 0;
}

static void put(struct node *node, struct haul *haul, const struct request *request)
{
    const struct forward_codec_request made = forward_codec_make_request(request);

    buffer_must_reserve(&haul->bytes, made.size);
    forward_codec_encode_request(&made, buffer_end(&haul->bytes), &node->steps);
    buffer_added(&haul->bytes, made.size);
}

/* A client that looks for the leader by itself is told at once that a read is refused, unless the read
 * follows a pending write: in the same batch, or in one before it. So do all later reads of its
 * connection, and none is refused before an earlier one is answered. */
static bool is_kept(const struct node *node, const struct pending_request *pending,
                    const struct commands *commands)
{
    return pending->client != NULL && !client_is_stream(pending->client) &&
           (pending->type == REQUEST_OP || pending->type == REQUEST_SCRIPT) &&
           (node_serves(node, pending->client) || pending->is_write ||
            pending->after >= node->waiting.batch_first || commands->bytes != NULL);
}

/* Adds the bytes of the request. */
static void copy(struct node *node, struct haul *haul, const struct pending_list *list,
                 const struct pending_request *pending, struct request *request)
{
    request->acl_hash = pending->rights;
    if (pending->type == REQUEST_SCRIPT) {
        buffer_must_add(&haul->bytes, pending_list_asked(list, pending), pending->asked_size);
    } else if (!pending->is_write) {
        kv_op_read(pending_list_asked(list, pending), pending->asked_size, &request->op);
        put(node, haul, request);
    } else if (node_serves(node, pending->client) && haul->bytes.size < DEPOSED_BYTES_MAX) {
        put(node, haul, request);
    }
}

/* SUBSCRIBE: the next leader cannot tell what this node has applied, so it only names an index. The
 * connection has no other request (session_ask_about()). Returns false if too many reads wait. */
static bool ask_again(struct node *node, const struct pending_list *list,
                      const struct pending_request *pending)
{
    struct request request = { .type = REQUEST_OP, .noreply = pending->noreply };

    kv_op_read(pending_list_asked(list, pending), pending->asked_size, &request.op);
    request.is_for_this_node = true;
    client_set_holder(pending->client, HOLDER_STORE);
    return node_read_here(node, pending->client, &request) == CLIENT_PENDING;
}

/* Takes the requests of our own clients. The other operations stay in the list. */
static void take(struct node *node, struct haul *haul, struct pending_list *list,
                 struct commands *commands)
{
    for (size_t i = 0; i < list->count; i++) {
        struct pending_request *pending = &list->ops[i];
        struct request request = { .type = REQUEST_OP, .noreply = pending->noreply };
        size_t offset = haul->bytes.size;
        uint32_t place = commands->taken;

        steps_add(&node->steps);
        if (pending->is_write && commands->size > 0)
            next_write(node, commands, &request.op);
        if (!is_kept(node, pending, commands) ||
            (pending->is_for_this_node && !ask_again(node, list, pending)))
            continue;
        if (!pending->is_for_this_node) {
            copy(node, haul, list, pending, &request);
            haul->items[haul->count++] = (struct taken){
                .pending = *pending,
                .pos = pending->is_write ? commands->pos : (struct raft_pos){ 0 },
                .place = place,
                .offset = offset,
                .size = haul->bytes.size - offset,
            };
        }
        pending->client = NULL;
        node->waiting.count--;
    }
}

static bool take_batch(struct node *node, struct haul *haul, struct node_batch *batch)
{
    struct commands commands, none = { 0 };
    struct entry entry;
    struct error error;

    if (storage_entry(node->storage, batch->index, &entry, &error) < 0) {
        node_fail(node, "cannot read the log", error.text);
        return false;
    }
    commands = (struct commands){ .pos = { entry.term, entry.index } };
    if (entry.kind == ENTRY_COMMANDS) {
        commands.bytes = entry.payload;
        commands.size = entry.size - ENTRY_HEADER_SIZE;
    }
    take(node, haul, &batch->ops, &commands);
    take(node, haul, &batch->after, &none);
    return true;
}

/* What has not been proposed: the turn's batch, with the part of the scripts, and reads. */
static void take_rest(struct node *node, struct haul *haul)
{
    struct node_waiting *waiting = &node->waiting;
    struct commands none = { 0 };
    struct commands scripts = { .bytes = buffer_front(&node->scripts.commands),
                                .size = node->scripts.commands.size };
    struct commands batch = { 0 };

    if (waiting->size > ENTRY_HEADER_SIZE) {
        batch.bytes = node->large.is_taken ? node->large.shared->bytes : waiting->bytes;
        batch.bytes += ENTRY_HEADER_SIZE;
        batch.size = waiting->size - ENTRY_HEADER_SIZE;
    }
    take(node, haul, &node->scripts.ops, &scripts);
    take(node, haul, &node->long_script.ops, &none);
    take(node, haul, &waiting->ops, &batch);
    take(node, haul, &waiting->ended, &none);
    for (int i = 0; i < NODE_ROUNDS_MAX; i++)
        take(node, haul, &waiting->rounds[i].ops, &none);
}

/* -- The lanes --------------------------------------------------------------------------------- */

static int by_sequence(const void *left, const void *right)
{
    const struct taken *a = left, *b = right;
    return (a->pending.sequence > b->pending.sequence) -
           (a->pending.sequence < b->pending.sequence);
}

static int lane_of(const struct node *node, const struct pending_request *pending)
{
    if (pending->type == REQUEST_SCRIPT)
        return DEPOSED_SCRIPTS;
    return node_serves(node, pending->client) ? DEPOSED_REQUESTS : DEPOSED_TEXT;
}

static uint64_t patience_ms(const struct node *node, int lane)
{
    return lane == DEPOSED_TEXT ? (uint64_t)DEPOSED_ELECTIONS * node->raft.election_ms_max
                                : NODE_DOUBT_MS;
}

static void push(struct node *node, const struct haul *haul, const struct taken *taken)
{
    const struct pending_request *pending = &taken->pending;
    const int number = lane_of(node, pending);
    struct node_lane *lane = &node->deposed.lanes[number];
    const struct node_forwarded forwarded = {
        .client = pending->client,
        .asked_ns = pending->asked_ns,
        .size = (uint32_t)taken->size,
        .pos = taken->pos,
        .place = taken->place,
        .kind = (uint8_t)pending->kind,
        .losses = pending->type == REQUEST_SCRIPT && node->busy_ns > pending->asked_ns,
        .is_write = pending->is_write,
        .noreply = pending->noreply,
    };

    buffer_must_add(&lane->requests, buffer_front(&haul->bytes) + taken->offset, taken->size);
    if (client_holder(pending->client) != HOLDER_REFUSER)
        client_set_holder(pending->client, taken->size == 0 ? HOLDER_REFUSER : HOLDER_DEPOSED);
    node_lane_push(lane, &forwarded);
    if (taken->pos.index == 0)
        return;
    lane->term = taken->pos.term;
    lane->doubted = lane->last;
    lane->doubted_ns = node->now_ns;
    lane->doubt_ms = patience_ms(node, number);
}

void node_depose(struct node *node)
{
    struct node_waiting *waiting = &node->waiting;
    struct haul haul = { 0 };

    if (waiting->count == 0)
        return;
    haul.items = calloc(waiting->count, sizeof *haul.items);
    if (haul.items == NULL)
        abort();
    bool is_read = true;
    for (uint64_t i = waiting->batch_first; i != waiting->batch_last && is_read; i++)
        is_read = take_batch(node, &haul, &waiting->batches[i % NODE_BATCHES_MAX]);
    take_rest(node, &haul);
    qsort(haul.items, haul.count, sizeof *haul.items, by_sequence);
    for (size_t i = 0; i < haul.count; i++)
        push(node, &haul, &haul.items[i]);
    free(haul.items);
    buffer_release(&haul.bytes);
}

/* -- When the outcomes are known --------------------------------------------------------------- */

void node_deposed_turn(struct node *node)
{
    for (int i = 0; i < DEPOSED_COUNT; i++) {
        struct node_lane *lane = &node->deposed.lanes[i];
        if (!node_lane_is_empty(lane))
            node_settle_lane(node, lane);
        while (!node_lane_is_empty(lane) && !node_lane_is_doubted(lane)) {
            const struct node_forwarded *first = node_lane_at(lane, lane->first);
            if (i == DEPOSED_TEXT || client_holder(first->client) == HOLDER_REFUSER) {
                client_expect_refusals(first->client);
                node_refuse_first(node, lane);
                continue;
            }
            node_forward_again(node, first, buffer_front(&lane->requests));
            (void)node_lane_pop(lane);
        }
    }
}

void node_deposed_stop(struct node *node)
{
    for (int i = 0; i < DEPOSED_COUNT; i++)
        node_give_up_doubted(node, &node->deposed.lanes[i]);
    node_deposed_turn(node);
}

void node_deposed_release(struct node *node)
{
    for (int i = 0; i < DEPOSED_COUNT; i++)
        node_lane_release(&node->deposed.lanes[i]);
}

uint64_t node_deposed_deadline_ns(const struct node *node)
{
    uint64_t deadline_ns = 0;

    for (int i = 0; i < DEPOSED_COUNT; i++)
        if (node_lane_is_doubted(&node->deposed.lanes[i]))
            sooner(&deadline_ns, node_doubt_ends_ns(node, &node->deposed.lanes[i]));
    return deadline_ns;
}
