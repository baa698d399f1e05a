#include "server/node/requests/fail_pending.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/node/state.h"

struct gathered {
    struct pending_request *items;
    size_t count;
};

static void gather(struct gathered *all, struct pending_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->items[i].client != NULL)
            all->items[all->count++] = list->items[i];
    pending_list_clear(list);
}

static int by_sequence(const void *left, const void *right)
{
    const struct pending_request *a = left, *b = right;
    return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

static void gather_all(struct node *node, struct gathered *all)
{
    struct node_pending *state = &node->pending;

    for (int i = 0; i < NODE_BATCHES_MAX; i++) {
        gather(all, &state->batches[i].requests);
        pending_spares_give(&state->spares, &state->batches[i].requests);
        gather(all, &state->batches[i].after);
    }
    for (int i = 0; i < NODE_ROUNDS_MAX; i++) {
        gather(all, &state->rounds[i].requests);
        pending_spares_give(&state->spares, &state->rounds[i].requests);
        state->rounds[i].round = state->rounds[i].needed = 0;
    }
    gather(all, &state->expiring);
    gather(all, &state->requests);
    gather(all, &node->scripts.requests);
    node_interrupt_script(node);
    gather(all, &node->long_script.requests);
    buffer_take(&node->scripts.commands, node->scripts.commands.size);
}

/* Each connection must get its replies in the order of its requests, so all pending requests are
 * sorted first. Another leader may still commit a proposed write, so its outcome is unknown. A
 * read is simply refused. For forwarded requests, the sender learns the outcome from the log
 * (in_doubt.h). */
void node_fail_pending(struct node *node, const char *why)
{
    struct node_pending *state = &node->pending;
    char text[128];
    const struct reply unknown = { .type = REPLY_ERROR, .error = REPLY_TIMEOUT, .text = text };
    struct gathered all = { 0 };

    all.items = calloc(state->count + 1, sizeof *all.items);
    if (all.items == NULL)
        abort();
    gather_all(node, &all);
    assert(all.count + node->reads.count + node->reads.expiring.count == state->count);
    node_leader_queue_dropped(node);
    state->round_first = state->round_last;
    state->batch_first = ++state->batch_last;
    state->memory_bytes_before = state->work_before = state->pel_entries_before = 0;
    state->page_bytes_before = state->moved_weight = 0;
    node_clear_batch(state);
    if (node->large.is_taken)
        node_drop_large(node);

    snprintf(text, sizeof text, "%s: this may or may not take effect", why);
    qsort(all.items, all.count, sizeof *all.items, by_sequence);
    for (size_t i = 0; i < all.count; i++) {
        if (node_channel_has_log(node, all.items[i].client)) {
            all.items[i].noreply = true;
            node_complete_pending(node, &all.items[i], &unknown);
            continue;
        }
        bool write = all.items[i].is_write;
        /* its sender retries a ReadIndex */
        bool is_read_index = all.items[i].type == REQUEST_INDEX;
        node->counters.unknown_outcome += write;
        if (write || is_read_index)
            node_complete_pending(node, &all.items[i], &unknown);
        else
            node_refuse_read(node, &all.items[i], why);
    }
    free(all.items);
}
