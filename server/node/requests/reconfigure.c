/* Changes of the cluster's members: by the operator, and by the leader itself.
 *
 *     member add       adds a learner: it gets all entries, but does not vote
 *     member promote   makes a learner vote, if it has caught up
 *     member replace   adds a learner in place of a voter: as soon as it has caught up, one joint
 *                      change removes the voter and makes the learner vote. The same id twice:
 *                      the node has a new data directory, and votes again when it has caught up
 *     member remove    removes a voter or learner, even one that has never connected
 *
 * Each command makes a log entry, and gets its reply when that is applied. If a joint change needs
 * further steps, the leader of that time does them by itself. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/node/effects.h"
#include "server/node/start.h"
#include "server/node/state.h"

/* -- Changes --- */

/* Appends the membership entry that the last Raft step asks for. Raft decides who votes;
 * everything else comes from `members.wanted`. */
void node_keep_members(struct node *node)
{
    const struct raft_members *votes = &node->raft.members;
    const struct members *now = &node->members.now, *wanted = &node->members.wanted;
    uint8_t bytes[ENTRY_HEADER_SIZE + MEMBERS_SIZE_MAX];
    struct members next = { .count = votes->count, .highest_id = wanted->highest_id };

    for (uint32_t i = 0; i < votes->count; i++) {
        const struct member *member = members_find(wanted, votes->items[i].id);
        next.items[i] = member != NULL ? *member : *members_find(now, votes->items[i].id);
        next.items[i].votes = votes->items[i].votes;
    }
    node_record_directories(node, &next);
    size_t size = members_encode(bytes + ENTRY_HEADER_SIZE, &next);
    node_keep_own_entry(node, ENTRY_MEMBERS, bytes, ENTRY_HEADER_SIZE + size, 0);
}

/* Why Raft refused the last step, or RAFT_ACCEPTED. */
static enum raft_refusal last_refusal(const struct node *node)
{
    return node->phase == NODE_FAILED ? RAFT_REFUSED_NOT_LEADER : node->effects.refusal;
}

static enum raft_refusal change(struct node *node, const struct members *wanted)
{
    struct raft_members votes;
    struct raft_event event = { .type = RAFT_CHANGE, .target = &votes };

    members_votes(wanted, &votes);
    node->members.wanted = *wanted;
    node_step(node, &event, NULL);
    return last_refusal(node);
}

/* Makes a membership change that no operator has requested. Disk space is checked only now,
 * since an idle log reserves none. */
static bool change_by_ourselves(struct node *node, const struct members *wanted)
{
    return storage_room(node->storage, ENTRY_HEADER_SIZE + MEMBERS_SIZE_MAX, false) &&
           change(node, wanted) == RAFT_ACCEPTED;
}

static void leave_joint(struct node *node)
{
    struct raft_event event = { .type = RAFT_LEAVE };

    node->members.wanted = node->members.now;
    node_step(node, &event, NULL);
}

static struct member *find_member(struct members *members, uint32_t id)
{
    for (uint32_t i = 0; i < members->count; i++)
        if (members->items[i].id == id)
            return &members->items[i];
    return NULL;
}

static void drop_member(struct members *members, uint32_t id)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < members->count; i++) {
        if (members->items[i].id == id)
            continue;
        members->items[count] = members->items[i];
        if (members->items[count].replaces == id)
            members->items[count].replaces = RAFT_NODE_NONE;
        count++;
    }
    members->count = count;
}

static void make_voter(struct members *members, uint32_t id)
{
    struct member *member = find_member(members, id);

    member->votes = RAFT_VOTER;
    member->replaces = RAFT_NODE_NONE;
}

/* Makes a member a learner until it has caught up. */
static void make_learner(struct members *members, uint32_t id)
{
    struct member *member = find_member(members, id);

    if ((member->votes & RAFT_VOTER) != 0)
        member->replaces = id;
    member->votes = 0;
}

/* A voter that has lost acknowledged entries becomes a learner: it must not help to elect a leader
 * that lacks them too. A voter that another learner is to replace stays as it is, since it will be
 * removed soon. */
static void try_demotions(struct node *node)
{
    const struct members *now = &node->members.now;

    for (uint32_t i = 0; i < now->count; i++) {
        struct members wanted = *now;
        uint32_t id = now->items[i].id;
        if ((now->items[i].votes & RAFT_VOTER) == 0 || !node_has_lost_entries(node, id))
            continue;
        make_learner(&wanted, id);
        if (members_valid(&wanted) && change_by_ourselves(node, &wanted)) {
            node_clear_loss(node, id);
            return;
        }
    }
}

/* Whether a member lacks too many bytes to vote. Raft counts only entries, but some are large, and
 * writes would wait for such a voter. A follower that keeps up lacks no more committed bytes than
 * are on their way to it. (Uncommitted bytes do not count: all followers lack as many as clients
 * write.) */
static bool is_far_behind(const struct node *node, uint32_t id)
{
    const struct raft_peer *peer = raft_find_peer(&node->raft, id);
    uint64_t on_its_way =
        (uint64_t)node->config->limits.peer_window_bytes + node_usual_entry(node->config);
    struct storage_stats stats;

    storage_stats(node->storage, &stats);
    return peer != NULL &&
           (peer->match + 1 < stats.first_index || /* it needs a snapshot */
            storage_span(node->storage, peer->match + 1, node->raft.commit_index) > on_its_way);
}

/* Replaces a voter by its learner, once that has caught up. */
static void try_replacements(struct node *node)
{
    const struct members *now = &node->members.now;

    for (uint32_t i = 0; i < now->count; i++) {
        struct members wanted = *now;
        uint32_t id = now->items[i].id, old_id = now->items[i].replaces;
        if (old_id == RAFT_NODE_NONE || is_far_behind(node, id))
            continue;
        make_voter(&wanted, id);
        if (old_id != id)
            drop_member(&wanted, old_id);
        if (change_by_ourselves(node, &wanted)) {
            logger_write(&node->logger, LOGGER_INFO, "replacing a member",
                         "old=%" PRIu32 " new=%" PRIu32, old_id, id);
            return;
        }
    }
}

/* Records the members' new data directories, in an entry of their own if no other entry does. */
static void try_directories(struct node *node)
{
    struct members wanted = node->members.now;

    if (node_record_directories(node, &wanted))
        (void)change_by_ourselves(node, &wanted); /* if Raft refuses, a later turn retries */
}

/* Records the members' new addresses. A change of address alone needs no operator. */
static void try_addresses(struct node *node)
{
    struct members wanted = node->members.now;

    if (node_record_addresses(node, &wanted))
        (void)change_by_ourselves(node, &wanted); /* if Raft refuses, a later turn retries */
}

/* The leader checks for due membership changes once a heartbeat, since they wait for other nodes
 * to catch up. */
void node_members_turn(struct node *node)
{
    if (node->raft.role != RAFT_LEADER || node->phase != NODE_RUNNING ||
        node_runs_long_script(node))
        return;
    if (raft_leave_due(&node->raft) && storage_room(node->storage, MEMBERS_SIZE_MAX, true))
        leave_joint(node);
    if (node->now_ns < node->members.next_ns)
        return;
    node->members.next_ns = node->now_ns + node->config->heartbeat_ms * NODE_NS_PER_MS;
    try_demotions(node);
    try_replacements(node);
    try_addresses(node);
    try_directories(node);
}

/* -- The operator's commands ------------------------------------------------------------------- */

/* Edits the member list `wanted` as the request asks. Returns NULL, or why the change is not
 * possible. */
typedef const char *planner(struct node *node, const struct request *request,
                            struct members *wanted);

static const char *why(struct node *node, const char *format, uint32_t id)
{
    snprintf(node->refusal_text, sizeof node->refusal_text, format, id);
    return node->refusal_text;
}

/* The error text for a change that Raft has refused; NULL if it was accepted. */
static const char *refusal_words(enum raft_refusal refusal)
{
    switch (refusal) {
    case RAFT_ACCEPTED:
        return NULL;
    case RAFT_REFUSED_NOT_LEADER:
        return "this node is stopping: use another one";
    case RAFT_REFUSED_TRANSFERRING:
        return "the leadership is being transferred: try again in a moment";
    case RAFT_REFUSED_CHANGING:
        return "another membership change is under way: try again when it is over";
    case RAFT_REFUSED_NOT_READY:
        return "the new leader has not committed an entry yet: try again in a moment";
    case RAFT_REFUSED_BEHIND:
        return "it has not caught up yet: see `members`, and try again";
    case RAFT_REFUSED_NO_MAJORITY:
        return "a majority of the new voters is not responding: start them first";
    default:
        return "at most 9 voters and 16 members are possible, including those that are leaving";
    }
}

/* Whether `request` names a port on which `member` listens. */
static bool has_port_of(const struct member *member, const struct request *request)
{
    uint16_t client_port = member->client_port, log_port = member->log_port;

    return strlen(member->host) == request->host_size &&
           memcmp(member->host, request->host, request->host_size) == 0 &&
           (request->client_port == client_port || request->client_port == log_port ||
            request->log_port == client_port || request->log_port == log_port);
}

static bool is_at(const struct member *member, const struct request *request)
{
    return strlen(member->host) == request->host_size &&
           memcmp(member->host, request->host, request->host_size) == 0 &&
           member->client_port == request->client_port && member->log_port == request->log_port;
}

/* Returns why node `id` cannot use this address, or NULL if it can. */
static const char *refuse_ports(struct node *node, const struct request *request, uint32_t id,
                                const struct members *members)
{
    char host[OS_HOST_MAX];
    memcpy(host, request->host, request->host_size);
    host[request->host_size] = '\0';
    const char *mistake = config_host_mistake(host);

    if (mistake != NULL) {
        snprintf(node->refusal_text, sizeof node->refusal_text, "'%s' is not a host: %s", host,
                 mistake);
        return node->refusal_text;
    }
    if (config_is_everywhere(host))
        return "other nodes cannot connect to this address: give the node's own host name or "
               "address, and use \"Listen\" in its server.json";
    if (request->client_port == request->log_port)
        return "a node needs two ports: one for clients, one for the other nodes";
    for (uint32_t i = 0; i < members->count; i++) {
        const struct member *member = &members->items[i];
        if (member->id == id || !has_port_of(member, request))
            continue;
        if (!is_at(member, request))
            return why(node,
                       "node %" PRIu32
                       " already uses one of these ports on this host: choose another",
                       member->id);
        snprintf(node->refusal_text, sizeof node->refusal_text,
                 "node %" PRIu32
                 " has this address: if it is dead, start the new one with its id, and "
                 "`member replace %" PRIu32 " %" PRIu32 " %s %u %u`",
                 member->id, member->id, member->id, host, request->client_port, request->log_port);
        return node->refusal_text;
    }
    return NULL;
}

static const char *refuse_replaced(struct node *node, uint32_t id, const struct members *members)
{
    for (uint32_t i = 0; i < members->count; i++)
        if (members->items[i].replaces == id && members->items[i].id != id)
            return why(node, "node %" PRIu32 " is already replacing it: remove that one first",
                       members->items[i].id);
    return NULL;
}

static void set_address(struct member *member, const struct request *request)
{
    memset(member->host, 0, sizeof member->host);
    memcpy(member->host, request->host, request->host_size);
    member->client_port = request->client_port;
    member->log_port = request->log_port;
}

/* Adds a new member as a learner. */
static const char *add_new(struct node *node, const struct request *request, uint32_t id,
                           uint32_t replaces, struct members *wanted)
{
    if (members_find(wanted, id) != NULL)
        return why(node, "node %" PRIu32 " is already a member", id);
    if (id <= wanted->highest_id)
        return why(node, "ids are never used again: the lowest free one is %" PRIu32,
                   wanted->highest_id + 1);
    if (wanted->count == RAFT_MEMBERS_MAX)
        return "there are already 16 members, the maximum: remove one first";
    const char *text = refuse_ports(node, request, id, wanted);
    if (text != NULL)
        return text;
    struct member *member = &wanted->items[wanted->count++];
    *member = (struct member){ .id = id, .replaces = replaces };
    set_address(member, request);
    wanted->highest_id = id;
    return NULL;
}

static const char *plan_add(struct node *node, const struct request *request,
                            struct members *wanted)
{
    return add_new(node, request, request->id, RAFT_NODE_NONE, wanted);
}

static const char *plan_promote(struct node *node, const struct request *request,
                                struct members *wanted)
{
    const struct member *member = members_find(wanted, request->id);

    if (member == NULL)
        return why(node, "node %" PRIu32 " is not a member: add it first", request->id);
    if ((member->votes & RAFT_VOTER) != 0)
        return why(node, "node %" PRIu32 " is already a voter", request->id);
    if (!peers_is_up(node->peers, request->id))
        return why(node, "node %" PRIu32 " is not responding: start it and try again, or remove it",
                   request->id);
    if (is_far_behind(node, request->id))
        return refusal_words(RAFT_REFUSED_BEHIND);
    make_voter(wanted, request->id);
    return NULL;
}

static const char *plan_remove(struct node *node, const struct request *request,
                               struct members *wanted)
{
    if (members_find(wanted, request->id) == NULL)
        return why(node, "node %" PRIu32 " is not a member: see `members`", request->id);
    drop_member(wanted, request->id);
    if (!members_valid(wanted))
        return why(node, "node %" PRIu32 " is the only voter: promote another node first",
                   request->id);
    return NULL;
}

/* Plans `member replace` with the same id twice: the node has a new data directory. */
static const char *plan_new_directory(struct node *node, const struct request *request,
                                      struct members *wanted)
{
    uint32_t id = request->id;
    struct member *member = find_member(wanted, id);

    if (member == NULL)
        return why(node, "node %" PRIu32 " is not a member: add it with a new id", id);
    const char *text = refuse_replaced(node, id, wanted);
    if (text == NULL)
        text = refuse_ports(node, request, id, wanted);
    if (text != NULL)
        return text;
    if (id == node->self->id && !is_at(member, request)) {
        set_address(member, request); /* this node has its data, so only the address changes */
        return NULL;
    }
    set_address(member, request);
    member->incarnation = 0;
    make_learner(wanted, id);
    if (!members_valid(wanted))
        return why(node, "node %" PRIu32 " is the only voter: no other node has all its data", id);
    return NULL;
}

static const char *plan_replace(struct node *node, const struct request *request,
                                struct members *wanted)
{
    const struct member *old = members_find(wanted, request->id);

    if (request->new_id == request->id)
        return plan_new_directory(node, request, wanted);
    if (old == NULL || (old->votes & RAFT_VOTER) == 0)
        return why(node, "node %" PRIu32 " is not a voter: remove it, and add the new node",
                   request->id);
    const char *text = refuse_replaced(node, request->id, wanted);
    return text != NULL ? text : add_new(node, request, request->new_id, request->id, wanted);
}

static planner *planner_of(enum request_type type)
{
    switch (type) {
    case REQUEST_MEMBER_ADD:
        return plan_add;
    case REQUEST_MEMBER_PROMOTE:
        return plan_promote;
    case REQUEST_MEMBER_REMOVE:
        return plan_remove;
    default:
        assert(type == REQUEST_MEMBER_REPLACE);
        return plan_replace;
    }
}

enum client_verdict node_take_change(struct node *node, struct client *client,
                                     const struct request *request)
{
    struct members wanted = node->members.now;

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    if (!node_has_batch_left(node))
        return node_refuse(client, request, REPLY_BUSY,
                           "too many batches are waiting to be committed", &node->counters.busy);
    if (!storage_room(node->storage, node->pending.size + 2 * ENTRY_HEADER_SIZE + MEMBERS_SIZE_MAX,
                      false))
        return node_refuse(client, request, REPLY_NO_SPACE,
                           "disk: no space left: `raftkv status` says where",
                           &node->counters.no_space);
    const char *text = raft_members_joint(&node->raft.members)
                           ? refusal_words(RAFT_REFUSED_CHANGING)
                           : planner_of(request->type)(node, request, &wanted);
    if (text == NULL) {
        node_propose_batch(node); /* earlier requests come first in the log */
        text = refusal_words(change(node, &wanted));
    }
    if (text != NULL)
        return node_refuse(client, request, REPLY_REFUSED, text, &node->counters.refused_changes);
    node_await_entry(node, client, request);
    return CLIENT_ALONE;
}

/* Returns why node `id` cannot be asked to lead, or NULL if it can. */
static const char *why_no_successor(struct node *node, uint32_t id)
{
    const struct member *member = members_find(&node->members.now, id);

    if (id == node->self->id)
        return why(node, "node %" PRIu32 " is already the leader", id);
    if (member == NULL)
        return why(node, "node %" PRIu32 " is not a member: see `members`", id);
    if ((member->votes & RAFT_VOTER) == 0)
        return why(node, "node %" PRIu32 " is not a voter: promote it first", id);
    if (!peers_is_up(node->peers, id))
        return why(node,
                   "node %" PRIu32 " is not responding: start it and try again, or choose another",
                   id);
    return NULL;
}

/* Replies as soon as the leadership transfer has begun. Soon the new leader has all entries and
 * takes over, or the old one continues to lead. */
enum client_verdict node_take_transfer(struct node *node, struct client *client,
                                       const struct request *request)
{
    struct raft_event event = { .type = RAFT_TRANSFER, .peer = request->id };
    struct reply reply = { .type = REPLY_DONE };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    const char *text = why_no_successor(node, request->id);
    if (text == NULL) {
        node_propose_batch(node); /* nothing more enters the log before the new leader */
        node_step(node, &event, NULL);
        text = refusal_words(last_refusal(node));
    }
    if (text != NULL)
        return node_refuse(client, request, REPLY_REFUSED, text, &node->counters.refused_changes);
    client_reply(client, request, &reply);
    return CLIENT_REPLIED;
}
