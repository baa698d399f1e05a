#include "server/node/requests/reads/serve.h"

#include <assert.h>

#include "server/node/effects.h"
#include "server/node/state.h"

void node_reply_read_index(const struct node *node, struct client *client, uint64_t index)
{
    struct kv_listener listener = client_listener(client);
    const uint64_t numbers[] = { index, log_clock_ms(&node->clock, node->now_ns) };

    for (int i = 0; i < 2; i++)
        listener.on_reply(listener.context, &(struct kv_reply){ .type = KV_REPLY_NUMBER,
                                                                .number = (int64_t)numbers[i] });
}

/* Executes a read op. `key` has the slot and hash of its first key, if they are known. Returns
 * false if the client has blocked instead. */
static bool serve_op(struct node *node, const struct pending_list *list,
                     const struct pending_request *pending, const struct kv_key *key)
{
    struct kv_listener listener = client_listener(pending->client);
    struct kv_op op;

    kv_op_read(pending_list_bytes(list, pending), pending->size, &op);
    op.slot = key->slot;
    op.key_hash = key->hash;
    if (!node_acl_is_current(node, pending->acl_hash) && !kv_op_has_flag(&op, OP_CONSTANT_REPLY)) {
        node_reply_acl_changed(&listener);
        return true;
    }
    const uint64_t clock_ms = log_clock_ms(&node->clock, node->now_ns);
    if (node_may_block(&op))
        return node_xread_or_block(node, pending, &op, clock_ms);
    const struct kv_listener *to = pending->noreply ? NULL : &listener;
    if (pending->is_for_this_node &&
        !node_freeze_if_asked(node, pending->client, &op, clock_ms, to))
        return true;
    const uint64_t looked_ns = node->breath.looked_ns;
    steps_add(&node->steps);
    kv_ask(node->kv, &op, clock_ms, to);
    if (node->breath.looked_ns != looked_ns)
        node_note_long(node, &op, looked_ns);
    return true;
}

static void serve_read(struct node *node, const struct pending_list *list,
                       const struct pending_request *pending, const struct kv_key *key)
{
    if (pending->type == REQUEST_SCRIPT) {
        node_reply_to_script(node, list, pending);
        return;
    }
    node->counters.reads++;
    if (pending->type != REQUEST_OP)
        node_reply_read_index(node, pending->client, node->applied_index);
    else if (!serve_op(node, list, pending, key)) {
        node->pending.count--;
        return;
    }
    node_complete_streamed(node, pending);
}

void node_serve_read(struct node *node, const struct pending_list *list,
                     const struct pending_request *pending)
{
    serve_read(node, list, pending, &(struct kv_key){ 0 });
}

/* Prefetches the keys of the next reads from `first` on, up to KV_PREFETCH_MAX. */
static void look_ahead(const struct node *node, const struct pending_list *list, size_t first,
                       struct kv_key *keys)
{
    uint32_t count = 0;

    for (size_t i = first; i < list->count && count < KV_PREFETCH_MAX; i++)
        keys[count++] = list->items[i].type == REQUEST_OP
                            ? kv_op_key(pending_list_bytes(list, &list->items[i]))
                            : (struct kv_key){ 0 };
    kv_prefetch(node->kv, keys, count);
}

/* A request that has moved to another list has no client in this list, and is skipped. */
void node_serve_reads(struct node *node, struct pending_list *list, struct pending_list *expiring)
{
    const bool may_wait = list->count > 0 && node_may_hit_expired_key(node, expiring);
    struct kv_key keys[KV_PREFETCH_MAX];

    for (size_t i = 0; i < list->count; i++) {
        if (i % KV_PREFETCH_MAX == 0)
            look_ahead(node, list, i, keys);
        if (list->items[i].client == NULL)
            continue;
        if (may_wait)
            node_serve_or_defer_read(node, expiring, list, &list->items[i]);
        else
            serve_read(node, list, &list->items[i], &keys[i % KV_PREFETCH_MAX]);
    }
    pending_list_clear(list);
}

/* -- Read rounds ------------------------------------------------------------------------------- */

/* A ticket is the number of the read round that is collecting reads, plus 1. */
uint64_t node_confirm_leader(struct node *node)
{
    return node->pending.ticket_last = node->pending.round_last + 1;
}

/* Whether a ticket of node_confirm_leader() still needs a read round: the ticket is new, or
 * node_fail_pending() has dropped its round. */
static bool has_lone_ticket(const struct node *node)
{
    const struct node_pending *state = &node->pending;

    return state->ticket_confirmed < state->ticket_last && node->raft.role == RAFT_LEADER &&
           (state->ticket_last > state->round_last || state->round_first == state->round_last);
}

void node_open_round(struct node *node)
{
    struct node_pending *state = &node->pending;
    struct raft_event event = { .type = RAFT_READ };
    struct node_round *collecting = node_collecting_round(state);
    const uint64_t newest = node->raft.round;

    if ((collecting->requests.count == 0 && !has_lone_ticket(node)) || !node_round_can_open(node))
        return;
    node_step(node, &event, NULL);
    if (node->phase == NODE_FAILED)
        return;
    assert(node->effects.refusal ==
           RAFT_ACCEPTED); /* a node that had stepped down would have failed these reads */
    node->counters.read_rounds += node->effects.round != newest; /* a lease needs no new round */
    collecting->round = node->effects.round;
    collecting->needed = 0;
    state->round_last++;
    assert(node_collecting_round(state)->requests.capacity == 0);
    node_collecting_round(state)->requests = pending_spares_take(&state->spares);
    /* confirmed at once: this is the only voter, or it has a lease */
    if (node->effects.released_count > 0)
        node_release_reads(node, &node->effects.released[node->effects.released_count - 1]);
}

/* Rounds are served in order, so the loop stops at the first one that is not ready. */
void node_serve_rounds(struct node *node)
{
    struct node_pending *state = &node->pending;

    while (state->round_first != state->round_last) {
        struct node_round *round = &state->rounds[state->round_first % NODE_ROUNDS_MAX];
        if (round->needed == 0 || round->needed > node->applied_index)
            return;
        node_serve_reads(node, &round->requests, &state->expiring);
        pending_spares_give(&state->spares, &round->requests);
        round->round = round->needed = 0;
        state->ticket_confirmed = ++state->round_first;
    }
}

/* Delays confirmed reads that must see a batch later than the log index `needed`, by moving them to
 * that batch. A read must see its connection's last write. A read-only script's reply must wait for
 * the last unapplied entry that the script has seen. */
static void move_after_writes(struct node *node, struct pending_list *list, uint64_t needed)
{
    struct node_pending *state = &node->pending;

    for (size_t i = 0; i < list->count; i++) {
        struct pending_request *pending = &list->items[i];
        struct node_batch *batch = &state->batches[pending->after % NODE_BATCHES_MAX];
        if (node_unapplied_batch(state, pending->after) == 0 || batch->index <= needed)
            continue;
        pending_list_push(&batch->after, pending, pending_list_bytes(list, pending), &node->steps);
        pending->client = NULL;
    }
}

void node_release_reads(struct node *node, const struct raft_released *released)
{
    struct node_pending *state = &node->pending;

    for (uint64_t i = state->round_first; i != state->round_last; i++) {
        struct node_round *round = &state->rounds[i % NODE_ROUNDS_MAX];
        if (round->round > released->round)
            break;
        if (round->needed != 0)
            continue;
        round->needed = released->index;
        move_after_writes(node, &round->requests, round->needed);
    }
    node_serve_rounds(node);
}
