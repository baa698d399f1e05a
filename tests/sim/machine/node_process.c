#include "tests/sim/machine/node_process.h"

#include <stdio.h>
#include <string.h>

#include "server/node/state.h"
#include "tests/sim/machine/memory.h"

/* What main() does, and says, on standard error. */
static void *start(struct machine *machine, int *exit_code)
{
    struct error error;
    struct node *node =
        node_new(machine->os, machine->config, machine->id, machine->user, exit_code, &error);
    if (node != NULL)
        return node;
    char line[sizeof error.text + 64];
    int size = snprintf(line, sizeof line, "raftkv-server: node %u will not start: %s\n",
                        (unsigned)machine->id, error.text);
    (void)os_log(machine->os, line, (size_t)size < sizeof line ? (size_t)size : sizeof line - 1);
    return NULL;
}

static bool turn(void *process, uint64_t *wake_ns)
{
    *wake_ns = MACHINE_AT_ONCE; /* the wait is the node's own */
    return node_turn(process);
}

static int exit_code(const void *process)
{
    return node_exit_code(process);
}

static void end(void *process)
{
    node_free(process);
}

static const struct raft *raft(const void *process)
{
    return &((const struct node *)process)->raft;
}

static struct kv *kv(const void *process)
{
    return ((const struct node *)process)->kv;
}

static uint64_t applied(const void *process)
{
    return ((const struct node *)process)->applied_index;
}

/* Of the entries first .. last. */
static uint64_t span(const struct storage *storage, uint64_t first, uint64_t last)
{
    return first > last ? 0 : storage_span(storage, first, last);
}

static void sizes(const void *process, struct process_sizes *sizes)
{
    const struct node *node = process;
    const struct node_counters *counters = &node->counters;
    struct storage_stats stats;
    struct peers_stats peers;

    storage_stats(node->storage, &stats);
    peers_stats(node->peers, &peers);
    *sizes = (struct process_sizes){
        .first_index = stats.first_index,
        .snapshot_index = stats.snapshot_index,
        .snapshot_bytes = stats.snapshot_bytes,
        .disk_bytes = stats.log_bytes,
        .bytes_before_snapshot = span(node->storage, stats.first_index, stats.snapshot_index),
        .bytes_since_snapshot = stats.bytes_since_snapshot,
        .bytes = span(node->storage, stats.first_index, node->raft.last_index),
        .saved = counters->snapshots_saved,
        .sent = counters->snapshots_sent,
        .installed = counters->snapshots_installed,
        .failed = counters->snapshots_failed,
        .arrived_bytes = node_is_installing(node) ? node->incoming.received : 0,
        .sent_bytes = peers.sent_bytes,
    };
}

const struct process_type node_process = {
    .name = "node",
    .start = start,
    .turn = turn,
    .exit_code = exit_code,
    .free = end,
    .raft = raft,
    .kv = kv,
    .applied = applied,
    .sizes = sizes,
};

const struct node *node_process_node(const struct machine *machine)
{
    return machine->process;
}

const struct members *node_process_members(const struct machine *machine)
{
    return &node_process_node(machine)->members.applied;
}

void node_process_ask_for_snapshot(struct machine *machine)
{
    struct memory *before = memory_enter(machine->memory);
    (void)node_snapshot_ask(machine->process);
    memory_enter(before);
}

uint64_t node_process_due_ns(const struct machine *machine)
{
    const struct node *node = node_process_node(machine);

    return node->loop.wake_ns <= node->now_ns ? node->loop.wake_ns : 0;
}

static const struct node_known *find_known(const struct node *node, uint32_t id)
{
    for (int i = 0; i < NODE_KNOWN_MAX; i++)
        if (node->known[i].is_used && node->known[i].id == id)
            return &node->known[i];
    return NULL;
}

uint64_t node_process_boot_of(const struct machine *machine, uint32_t id)
{
    const struct node_known *known = find_known(node_process_node(machine), id);

    return known == NULL ? 0 : known->boot;
}

/* It does not vote any more, or will not soon. */
bool node_process_has_noticed(const struct machine *machine, uint32_t id)
{
    const struct node *node = node_process_node(machine);
    const struct node_known *known = find_known(node, id);
    const struct member *member = members_find(&node->members.now, id);

    return (known != NULL && known->has_lost_entries) || member == NULL || member->votes == 0;
}

bool node_process_runs_script(const struct machine *machine)
{
    return machine->process != NULL && node_runs_long_script(machine->process);
}

bool node_process_logs_scripts(const struct machine *machine)
{
    return machine->process != NULL && node_process_node(machine)->entry_ms != 0;
}

uint64_t node_process_chain(const struct machine *machine, uint64_t index)
{
    return storage_chain(node_process_node(machine)->storage, index);
}

uint64_t node_process_given_up(const struct machine *machine)
{
    const struct node_counters *counters = &node_process_node(machine)->counters;

    return counters->unavailable + counters->unknown_outcome;
}

/* What a breath must leave as it is, byte by byte. */
struct untouched {
    uint8_t raft[sizeof(struct raft)];
    uint64_t keys, memory_bytes, applied_index, now_ns, other_calls;
};

static void look_at(const struct machine *machine, struct untouched *seen)
{
    const struct node *node = node_process_node(machine);
    struct kv_stats store = { 0 };

    if (node->kv != NULL)
        kv_stats(node->kv, &store);
    memcpy(seen->raft, &node->raft, sizeof seen->raft);
    seen->keys = store.keys;
    seen->memory_bytes = store.memory_bytes;
    seen->applied_index = node->applied_index;
    seen->now_ns = node->now_ns;
    seen->other_calls = machine->calls - machine->breath_calls;
}

static bool applies_write(const struct node *node)
{
    return node->store_source.size != 0;
}

void node_process_step(struct machine *machine, void (*breathe)(struct node *node))
{
    struct node *node = machine->process;
    struct untouched before, after;

    if (!node->breath.is_allowed || (machine->work.is_of_write && !applies_write(node)) ||
        !machine_work(machine)) {
        breathe(node);
        return;
    }
    do {
        look_at(machine, &before);
        breathe(node);
        look_at(machine, &after);
        if (memcmp(&before, &after, sizeof before) != 0)
            trace_fail(machine->trace, "S38", "node %d does more in a breath than send",
                       machine->slot);
    } while (machine_work(machine));
}
