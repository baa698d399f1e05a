#include "server/node/requests/scripts/tail.h"

#include "server/node/state.h"

static uint64_t tail_bytes(const struct node *node)
{
    return storage_span(node->storage, node->applied_index + 1, node->raft.last_index);
}

bool node_tail_is_short(const struct node *node)
{
    const struct raft *raft = &node->raft;
    const uint64_t entries = raft->last_index - node->applied_index;

    if (raft->role != RAFT_LEADER || node->applied_index < raft->term_start_index ||
        entries > TAIL_ENTRIES_MAX || node->pending.work_before > TAIL_WORK_MAX)
        return false;
    if (node->commits.are_stalled || node->now_ns < node->commits.next_write_ns)
        return false;
    const uint64_t bytes = entries == 0 ? 0 : tail_bytes(node);
    return bytes <= TAIL_BYTES_MAX && bytes <= node->config->limits.uncommitted_bytes;
}

/* Whether the log entry at `index` is a batch that this leader has proposed. Only for such an entry
 * are the costs known, and can a script's reply wait until it is applied. */
static bool is_batch(const struct node_pending *pending, uint64_t index)
{
    for (uint64_t i = pending->batch_first; i != pending->batch_last; i++)
        if (pending->batches[i % NODE_BATCHES_MAX].index == index)
            return true;
    return false;
}

/* Replays the records of an unapplied entry on the overlay. The overlay borrows their values for
 * longer than the log keeps them in place. So they are first copied to the buffer `tail`, which has
 * space for all and never moves. */
static bool replay_records(struct node *node, const struct entry *entry)
{
    struct node_scripts *scripts = &node->scripts;
    const uint8_t *bytes = buffer_end(&scripts->tail);
    size_t left = entry->size - ENTRY_HEADER_SIZE;
    struct kv_record record;

    buffer_add(&scripts->tail, entry->payload, left);
    while (left > 0) {
        const size_t size = kv_record_decode(bytes, left, &record);
        if (size == 0 || !kv_overlay_replay(scripts->overlay, &record) ||
            kv_overlay_work(scripts->overlay) > TAIL_WORK_MAX)
            return false;
        bytes += size;
        left -= size;
    }
    return true;
}

static bool replay_entry(struct node *node, uint64_t index)
{
    struct entry entry;
    struct error error;

    if (storage_entry(node->storage, index, &entry, &error) < 0 || entry.clock_ms == 0)
        return false;
    if (index == node->applied_index + 1)
        node_begin_overlay(node, entry.clock_ms);
    else
        kv_overlay_next_entry(node->scripts.overlay, entry.clock_ms);
    return entry.kind == ENTRY_CLOCK ||
           (entry.kind == ENTRY_COMMANDS && is_batch(&node->pending, index) &&
            replay_records(node, &entry));
}

bool node_begin_overlay_on_tail(struct node *node, uint64_t clock_ms)
{
    struct node_scripts *scripts = &node->scripts;
    const uint64_t last = node->raft.last_index;

    if (last == node->applied_index) {
        node_begin_overlay(node, clock_ms);
        return true;
    }
    buffer_take(&scripts->tail, scripts->tail.size);
    buffer_must_reserve(&scripts->tail, TAIL_BYTES_MAX);
    for (uint64_t index = node->applied_index + 1; index <= last; index++) {
        if (replay_entry(node, index))
            continue;
        if (scripts->overlay != NULL)
            kv_overlay_end(scripts->overlay);
        return false;
    }
    kv_overlay_next_entry(scripts->overlay, clock_ms);
    scripts->clock_ms = clock_ms;
    scripts->is_on_tail = true;
    return true;
}
