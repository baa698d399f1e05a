#include "server/node/report/overview.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/node/state.h"
#include "server/node/troubles.h"

/* What is known of a member, for the status page. */
struct view {
    const struct member *member;
    bool is_self, is_linked, has_summary;
    struct peer_summary summary;    /* the last one, even if the node is gone */
    const struct node_known *known; /* NULL: this node, or one that was never connected */
};

static struct view look_at(struct node *node, const struct member *member)
{
    struct view view = { .member = member, .is_self = member->id == node->self->id };

    if (view.is_self) {
        view.is_linked = view.has_summary = true;
        view.summary = node_summary(node);
        return view;
    }
    view.known = node_known(node, member->id);
    view.is_linked = peers_is_up(node->peers, member->id);
    view.has_summary = view.known != NULL && view.known->summary_ns != 0;
    if (view.has_summary)
        view.summary = view.known->summary;
    return view;
}

/* -- Faults ------------------------------------------------------------------------------------ */

/* The facts for server/node/troubles.c that the bits in a summary stand for. */
static const struct {
    uint16_t mark;
    const char *fact;
} marks[] = {
    { PEER_DISK_IS_FULL, "disk_full yes" }, { PEER_DISK_FILLS_UP, "disk_nearly_full yes" },
    { PEER_DISK_IS_SLOW, "slow yes" },      { PEER_RECOVERS, "barred yes" },
    { PEER_LOOP_IS_LATE, "late yes" },      { PEER_COMMITS_STALLED, "stalled yes" },
};

/* Writes each trouble that the facts show, once. `id`: the node; RAFT_NODE_NONE: the cluster. */
static void put_faults(struct node_text *text, uint32_t id, const char *facts)
{
    const char *told = "";
    char what[256], advice[256];

    for (const struct trouble *trouble = troubles; trouble->name != NULL; trouble++) {
        if (strcmp(trouble->name, told) == 0 || !trouble_holds(trouble, facts))
            continue;
        told = trouble->name;
        node_put(text, "%s\n    { \"node\": ", text->bytes[text->size - 1] == '[' ? "" : ",");
        if (id == RAFT_NODE_NONE)
            node_put(text, "null");
        else
            node_put(text, "%" PRIu32, id);
        (void)trouble_write(trouble->sentence, facts, what, sizeof what - 1);
        (void)trouble_write(trouble->advice, facts, advice, sizeof advice - 1);
        node_put(text, ", \"name\": \"%s\", \"what\": ", trouble->name);
        node_put_string(text, strcat(what, "."));
        node_put(text, ", \"advice\": ");
        node_put_string(text, strcat(advice, "."));
        node_put(text, " }");
    }
}

/* Whether the node has another cluster key than most others, as far as this node sees it: if most have
 * another one than this node, it is this node's that is wrong. */
static bool lacks_key(const struct node *node, uint32_t id)
{
    const struct members *now = &node->members.now;
    uint32_t count = 0;

    for (uint32_t i = 0; i < now->count; i++)
        count += peers_lacks_key(node->peers, now->items[i].id);
    const bool is_own_fault = 2 * count > now->count - 1;
    return id == node->self->id ? is_own_fault : !is_own_fault && peers_lacks_key(node->peers, id);
}

static void put_node_faults(struct node *node, struct node_text *text, const struct view *view)
{
    char facts[256];
    struct node_text to = { .bytes = facts, .capacity = sizeof facts };

    node_put(&to, "node %" PRIu32 "\nhas_leader %s\n", view->member->id,
             node->raft.leader == RAFT_NODE_NONE ? "no" : "yes");
    if (lacks_key(node, view->member->id))
        node_put(&to, "lacks_key yes\n");
    else if (!view->is_linked && !peers_lacks_key(node->peers, view->member->id))
        node_put(&to, "linked no\n");
    for (size_t i = 0; i < sizeof marks / sizeof marks[0]; i++)
        if (view->is_linked && view->has_summary && (view->summary.marks & marks[i].mark) != 0)
            node_put(&to, "%s\n", marks[i].fact);
    put_faults(text, view->member->id, facts);
}

/* -- The nodes --------------------------------------------------------------------------------- */

static void put_summary(struct node_text *text, const struct peer_summary *summary)
{
    const struct {
        const char *name;
        uint64_t number;
    } numbers[] = {
        { "term", summary->term },
        { "last_index", summary->last_index },
        { "durable_index", summary->durable_index },
        { "commit_index", summary->commit_index },
        { "applied_index", summary->applied_index },
        { "keys", summary->keys },
        { "store_bytes", summary->store_bytes },
        { "clients", summary->clients },
        { "writes", summary->writes },
        { "reads", summary->reads },
        { "request_us_p50", summary->request_us_p50 },
        { "request_us_p99", summary->request_us_p99 },
        { "flush_us_p99", summary->flush_us_p99 },
    };

    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        node_put(text, ", \"%s\": %" PRIu64, numbers[i].name, numbers[i].number);
    node_put(text, ", \"ready\": %s, \"version\": ",
             (summary->marks & PEER_IS_READY) != 0 ? "true" : "false");
    node_put_string(text, summary->version);
}

/* The role of a member. Until its summary arrives, only a leader is known. */
static const char *role_of(const struct node *node, const struct view *view)
{
    if (!view->is_linked)
        return "unreachable";
    if (node->raft.leader == view->member->id)
        return "leader";
    if (!view->has_summary || view->summary.role >= RAFT_ROLE_COUNT)
        return "unknown";
    /* A node that claims to lead is an old leader, or a new one of which we have not heard. */
    return view->summary.role == RAFT_LEADER ? "unknown"
                                             : raft_role_name((enum raft_role)view->summary.role);
}

static void put_node(struct node *node, struct node_text *text, const struct view *view)
{
    uint64_t trip_ns = peers_trip_ns(node->peers, view->member->id);

    node_put(text, "    { \"id\": %" PRIu32 ", \"self\": %s, \"host\": ", view->member->id,
             view->is_self ? "true" : "false");
    node_put_string(text, view->member->host);
    node_put(text, ", \"port\": %u, \"voter\": %s, \"role\": \"%s\"",
             (unsigned)view->member->client_port,
             (view->member->votes & RAFT_VOTER) != 0 ? "true" : "false", role_of(node, view));
    if (trip_ns != 0)
        node_put(text, ", \"round_trip_us\": %" PRIu64, trip_ns / 1000);
    if (!view->is_linked && view->known != NULL && view->known->lost_ns != 0)
        node_put(text, ", \"gone_ms\": %" PRIu64, node_lasted_ms(node, view->known->lost_ns));
    if (view->has_summary)
        put_summary(text, &view->summary);
    node_put(text, " }");
}

/* Writes the sums of one second, by its number. Before the first one, they are zero. */
static void put_beat(struct node_text *text, const struct node_pulse *pulse, uint64_t number)
{
    const struct node_beat *beat = &pulse->beats[number % NODE_PULSES_MAX];

    node_put(text, "[%" PRIu64 ", %" PRIu32 ", %" PRIu32 ", %" PRIu32 ", %" PRIu32 "]",
             beat->wall_ms, beat->writes, beat->reads, beat->us_p50, beat->us_p99);
}

void node_put_cluster(struct node *node, struct node_text *text)
{
    const struct members *now = &node->members.now;
    char reason[96];
    struct view views[RAFT_MEMBERS_MAX];

    node_put(text, "{\n  \"cluster\": ");
    node_put_string(text, node->config->cluster);
    node_put(text,
             ",\n  \"id\": %" PRIu32 ",\n  \"term\": %" PRIu64 ",\n  \"leader\": ", node->self->id,
             node->raft.term);
    if (node->raft.leader == RAFT_NODE_NONE)
        node_put(text, "null");
    else
        node_put(text, "%" PRIu32, node->raft.leader);

    node_put(text, ",\n  \"last_second\": ");
    put_beat(text, &node->pulse, node->pulse.count - 1);
    node_put(text, ",\n  \"nodes\": [\n");
    for (uint32_t i = 0; i < now->count; i++) {
        views[i] = look_at(node, &now->items[i]);
        put_node(node, text, &views[i]);
        node_put(text, i + 1 < now->count ? ",\n" : "\n");
    }
    node_put(text, "  ],\n  \"faults\": [");
    snprintf(reason, sizeof reason, "no_leader There is no leader: \nreason %s\n",
             node_leaderless_reason(node));
    if (node->raft.leader == RAFT_NODE_NONE)
        put_faults(text, RAFT_NODE_NONE, reason);
    for (uint32_t i = 0; i < now->count; i++)
        put_node_faults(node, text, &views[i]);
    node_put(text, "%s]\n}\n", text->bytes[text->size - 1] == '[' ? "" : "\n  ");
}

void node_put_history(struct node *node, struct node_text *text)
{
    const struct node_pulse *pulse = &node->pulse;
    uint64_t first = pulse->count > NODE_PULSES_MAX ? pulse->count - NODE_PULSES_MAX : 0;

    node_put(text, "{\n  \"names\": [\"unix_ms\", \"writes\", \"reads\", \"request_us_p50\", "
                   "\"request_us_p99\"],\n  \"seconds\": [");
    for (uint64_t i = first; i < pulse->count; i++) {
        node_put(text, "%s\n    ", i == first ? "" : ",");
        put_beat(text, pulse, i);
    }
    node_put(text, "\n  ]\n}\n");
}
