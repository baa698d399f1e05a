#include "server/node/requests/fail_pending.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/node/state.h"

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
    node_clear_batch(waiting);
    if (node->large.is_taken)
        node_drop_large(node);

    snprintf(text, sizeof text, "%s: this may or may not take effect", why);
    qsort(all.ops, all.count, sizeof *all.ops, by_sequence);
    for (size_t i = 0; i < all.count; i++) {
        if (node_stream_has_log(node, all.ops[i].client)) {
            all.ops[i].noreply = true;
            node_complete_pending(node, &all.ops[i], &unknown);
            continue;
        }
        bool write = all.ops[i].is_write;
        bool is_question = all.ops[i].type == REQUEST_INDEX; /* it is asked again */
        node->counters.unknown_outcome += write;
        if (write || is_question)
            node_complete_pending(node, &all.ops[i], &unknown);
        else
            node_refuse_read(node, &all.ops[i], why);
    }
    free(all.ops);
}
