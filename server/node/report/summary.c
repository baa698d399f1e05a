#include "server/node/report/summary.h"

#include <stdio.h>

#include "server/node/effects.h"
#include "server/node/start.h"
#include "server/node/state.h"

/* Whether clients of this node wait for what any entry may bring: events, or entries of streams. */
static bool has_listeners(const struct node *node)
{
    return node->blocked_keys.streams > 0 || clients_want_events(node->clients);
}

/* A summary of another node counts for so long. */
#define FRESH_NS (3 * NODE_PULSE_MS * NODE_NS_PER_MS)

static uint16_t find_marks(const struct node *node)
{
    const struct {
        bool is_so;
        uint16_t mark;
    } marks[] = {
        { node_is_ready(node), PEER_IS_READY },
        { node->raft.barred, PEER_RECOVERS },
        { node->disk.room == NODE_NO_ROOM, PEER_DISK_IS_FULL },
        { node->disk.room == NODE_ROOM_ENDS, PEER_DISK_FILLS_UP },
        { node->disk.is_slow, PEER_DISK_IS_SLOW },
        { node->loop.late_since_ns != 0, PEER_LOOP_IS_LATE },
        { node->commits.are_stalled, PEER_COMMITS_STALLED },
        { has_listeners(node), PEER_HEARS_EVENTS },
    };
    uint16_t found = node_room_marks(node);

    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
        found |= marks[i].is_so ? marks[i].mark : 0;
    return found;
}

struct peer_summary node_summary(struct node *node)
{
    const struct raft *raft = &node->raft;
    struct peer_summary summary = node->pulse.own;
    struct clients_stats clients;
    struct kv_stats kv = { 0 };

    if (node->kv != NULL)
        kv_stats(node->kv, &kv);
    clients_stats(node->clients, &clients);
    summary.term = raft->term;
    summary.leader = raft->leader;
    summary.role = (uint16_t)raft->role;
    summary.marks = find_marks(node);
    summary.last_index = raft->last_index;
    summary.durable_index = raft->durable_index;
    summary.commit_index = raft->commit_index;
    summary.applied_index = node->applied_index;
    summary.keys = kv.keys;
    summary.store_bytes = kv.store_bytes;
    summary.clients = (uint32_t)clients.clients;
    snprintf(summary.version, sizeof summary.version, "%s", RAFTKV_VERSION);
    return summary;
}

/* -- Rates of the last second ------------------------------------------------------------------ */

/* Returns how many a second were added since `before`, which becomes `now`. Adds the new durations
 * to `more`. */
static uint32_t take_rate(struct durations *before, const struct durations *now, uint64_t ns,
                          struct durations *more)
{
    struct durations added = durations_since(now, before);

    *before = *now;
    durations_merge(more, &added);
    return (uint32_t)((added.total * 1000 + ns / 2000000) / (ns / 1000000));
}

static void take_rates(struct node *node, uint64_t ns)
{
    struct node_pulse *pulse = &node->pulse;
    struct durations writes = { 0 }, reads = { 0 }, requests = { 0 }, flushes = { 0 };

    node_sum_requests(node, &writes, &reads);
    pulse->own.writes = take_rate(&pulse->writes, &writes, ns, &requests);
    pulse->own.reads = take_rate(&pulse->reads, &reads, ns, &requests);
    take_rate(&pulse->flushes, storage_flush_times(node->storage), ns, &flushes);
    pulse->own.request_us_p50 = (uint32_t)durations_us(&requests, 50);
    pulse->own.request_us_p99 = (uint32_t)durations_us(&requests, 99);
    pulse->own.flush_us_p99 = (uint32_t)durations_us(&flushes, 99);
}

/* -- Sums of all nodes ------------------------------------------------------------------------- */

static void add_to_beat(struct node_beat *beat, const struct peer_summary *summary)
{
    beat->writes += summary->writes;
    beat->reads += summary->reads;
    if (summary->request_us_p50 > beat->us_p50)
        beat->us_p50 = summary->request_us_p50;
    if (summary->request_us_p99 > beat->us_p99)
        beat->us_p99 = summary->request_us_p99;
}

static void keep_beat(struct node *node)
{
    struct node_pulse *pulse = &node->pulse;
    struct node_beat beat = { .wall_ms = os_wall_ms(node->os) };

    add_to_beat(&beat, &pulse->own);
    for (int i = 0; i < NODE_KNOWN_MAX; i++) {
        const struct node_known *known = &node->known[i];
        if (known->is_linked && known->summary_ns != 0 &&
            node->now_ns - known->summary_ns < FRESH_NS)
            add_to_beat(&beat, &known->summary);
    }
    pulse->beats[pulse->count++ % NODE_PULSES_MAX] = beat;
}

static void send_to_all(struct node *node, const struct peer_summary *summary)
{
    for (int i = 0; i < NODE_KNOWN_MAX; i++)
        if (node->known[i].is_linked)
            peers_send_summary(node->peers, node->known[i].id, summary);
}

static void send_summary(struct node *node)
{
    node->pulse.sent = node_summary(node);
    send_to_all(node, &node->pulse.sent);
}

void node_send_busy(struct node *node)
{
    struct peer_summary summary = node->pulse.sent;

    summary.term = node->raft.term;
    summary.leader = node->raft.leader;
    summary.role = (uint16_t)node->raft.role;
    summary.marks |= PEER_IS_BUSY;
    send_to_all(node, &summary);
}

void node_pulse_turn(struct node *node)
{
    struct node_pulse *pulse = &node->pulse;
    uint64_t ns = node->now_ns - pulse->at_ns;
    /* Rather early than late: so summaries leave in the same turns as heartbeats, and cause no
     * extra wake-ups. */
    uint64_t early_ms = node->config->heartbeat_ms / 2;
    if (early_ms > NODE_PULSE_MS / 2)
        early_ms = NODE_PULSE_MS / 2;
    uint64_t least_ns = (NODE_PULSE_MS - early_ms) * NODE_NS_PER_MS;

    if ((pulse->sent.marks & PEER_HEARS_EVENTS) == 0 && has_listeners(node))
        send_summary(node); /* or the first events would wait for heartbeats */
    if (pulse->at_ns != 0 && ns < least_ns)
        return;
    if (pulse->at_ns != 0)
        take_rates(node, ns);
    pulse->at_ns = node->now_ns;
    if (node->admin.port != NULL)
        keep_beat(node);
    send_summary(node);
}

void node_on_summary(void *context, uint32_t from, const struct peer_summary *summary)
{
    struct node *node = context;
    struct node_known *known = node_known(node, from);

    if (known == NULL)
        return;
    known->summary = *summary;
    known->summary_ns = node->now_ns;
    if ((summary->marks & PEER_IS_BUSY) == 0)
        return;
    node->busy_ns = known->busy_ns = node->now_ns;
    if (summary->leader == node->raft.id) {
        struct raft_event event = { .type = RAFT_HEARD, .heard = { from, summary->term } };
        node_step(node, &event, NULL);
    }
}
