/* The member list, as this node knows it. requests/reconfigure.c changes it.
 *
 * Raft knows ids and votes, and decides which configuration is in force; this file adds the
 * addresses. Both keep two configurations: the newest one in log or snapshot, and the one before,
 * which comes back into force if the newest is dropped. */
#include "server/members.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/node/effects.h"
#include "server/node/start.h"
#include "server/node/state.h"

/* -- The member list in force ------------------------------------------------------------------ */

void node_first_members(const struct config *config, struct members *members)
{
    *members = (struct members){ .count = (uint32_t)config->server_count };
    for (int i = 0; i < config->server_count; i++) {
        const struct config_server *server = &config->servers[i];
        uint32_t place = 0;
        for (int k = 0; k < config->server_count; k++)
            place += config->servers[k].id < server->id;
        struct member *member = &members->items[place];
        *member = (struct member){
            .id = server->id,
            .votes = RAFT_VOTER,
            .replaces = RAFT_NODE_NONE,
            .client_port = server->client_port,
            .log_port = server->log_port,
        };
        memcpy(member->host, server->host, sizeof member->host);
        if (members->highest_id < server->id)
            members->highest_id = server->id;
    }
}

bool node_members_pending(const struct node *node)
{
    return node->members.index > node->members.applied_index;
}

/* Ids are never reused, so an id up to the highest one that is not in the list was removed. But if
 * the newest list may still be dropped, another leader may have given the same ids to other nodes.
 * And the list of server.json does not know nodes that were added later. */
bool node_was_removed(const struct node *node, uint32_t id)
{
    const struct node_members *members = &node->members;
    bool is_given = members->index > 0 && id <= members->now.highest_id &&
                    (!node_members_pending(node) || id <= members->before.highest_id);

    return is_given && members_find(&members->now, id) == NULL;
}

/* Adds the member's address in our server.json as a second target, if it differs from the member
 * list. */
static void add_listed(const struct node *node, const struct member *member,
                       struct peers_target *target)
{
    const struct config_server *server = config_find(node->config, member->id);

    if (server == NULL ||
        (server->log_port == member->log_port && strcmp(server->host, member->host) == 0))
        return;
    memcpy(target->host, server->host, OS_HOST_MAX);
    target->port = server->log_port;
}

static bool is_listed(const struct peers_member *list, int count, uint32_t id)
{
    for (int i = 0; i < count; i++)
        if (list[i].id == id)
            return true;
    return false;
}

static int list_peers(const struct node *node, const struct members *members,
                      struct peers_member *list, int count)
{
    for (uint32_t i = 0; i < members->count && count < RAFT_PEERS_MAX; i++) {
        const struct member *member = &members->items[i];
        if (member->id == node->self->id || is_listed(list, count, member->id))
            continue;
        list[count] = (struct peers_member){ .id = member->id,
                                             .incarnation = member->incarnation,
                                             .targets[0].port = member->log_port };
        memcpy(list[count].targets[0].host, member->host, OS_HOST_MAX);
        add_listed(node, member, &list[count++].targets[1]);
    }
    return count;
}

/* Adds the nodes of server.json that are newer than our member list. */
static int list_newer(const struct node *node, struct peers_member *list, int count)
{
    const struct config *config = node->config;

    for (int i = 0; i < config->server_count && count < RAFT_PEERS_MAX; i++) {
        const struct member newer = { .id = config->servers[i].id };
        if (newer.id == node->self->id || newer.id <= node->members.now.highest_id ||
            is_listed(list, count, newer.id))
            continue;
        list[count] = (struct peers_member){ .id = newer.id };
        add_listed(node, &newer, &list[count++].targets[1]);
    }
    return count;
}

/* Members that are being removed stay connected until their removal has committed: one of them may
 * lead, and be needed for that. */
void node_set_peers_members(struct node *node)
{
    struct peers_member list[RAFT_PEERS_MAX];
    int count = list_peers(node, &node->members.now, list, 0);

    if (node_members_pending(node))
        count = list_peers(node, &node->members.before, list, count);
    if (node->members.searches)
        count = list_newer(node, list, count);
    peers_set_members(node->peers, list, count);
}

/* Finds a leader that our member list lacks. If a node has moved and lacks the entries by which the
 * leader became a member, neither finds the other: the leader connects to the old address, and the
 * node does not know the leader. So a node without a leader for long also tries the newer nodes of
 * its server.json, until a leader's log has told it the members. */
void node_search_turn(struct node *node)
{
    struct node_members *members = &node->members;
    bool searches = members->searches ? !node_is_ready(node)
                                      : members->index > 0 &&
                                            node->leaderless.timeouts >= NODE_LEADERLESS_TIMEOUTS;

    if (searches == members->searches)
        return;
    members->searches = searches;
    node_set_peers_members(node);
}

size_t node_list_ids(const struct members *members, bool voters, char *text, size_t size)
{
    size_t used = 0;

    text[0] = '\0';
    for (uint32_t i = 0; i < members->count; i++)
        if (((members->items[i].votes & RAFT_VOTER) != 0) == voters && used + 16 < size)
            used += (size_t)snprintf(text + used, size - used, "%s%" PRIu32, used == 0 ? "" : " ",
                                     members->items[i].id);
    return used;
}

void node_note_members(struct node *node)
{
    const struct members *now = &node->members.now;
    char voters[NODE_IDS_MAX], others[NODE_IDS_MAX];

    node_list_ids(now, true, voters, sizeof voters);
    node_list_ids(now, false, others, sizeof others);
    logger_write(&node->logger, LOGGER_INFO, "members",
                 "index=%" PRIu64 " voters=\"%s\" others=\"%s\"", node->members.index, voters,
                 others);
}

static void read_members(struct node *node, uint64_t index, struct members *members)
{
    struct entry entry;
    struct error error;

    if (storage_entry(node->storage, index, &entry, &error) < 0)
        node_fail(node, "cannot read the members", error.text);
    else if (!entry_members(&entry, members))
        node_fail(node, "cannot read the members", "the entry that lists them is malformed");
}

/* Finds the member list of the entry at `index`, after Raft's step for `event`. */
static void find_members(struct node *node, const struct raft_event *event, uint64_t index,
                         struct members *members)
{
    const struct node_members *known = &node->members;
    const struct raft_effects *effects = &node->effects;

    if (event->type == RAFT_INSTALLED && index == node->incoming.members_index) {
        *members = node->incoming.members;
    } else if (effects->first != 0 && index >= effects->first) {
        read_members(node, index, members);
    } else if (index == known->index) {
        *members = known->now;
    } else {
        assert(index == known->before_index);
        *members = known->before;
    }
}

/* True also if a new entry has replaced the one that our list came from. */
bool node_members_moved(const struct node *node)
{
    const struct raft *raft = &node->raft;
    const struct raft_effects *effects = &node->effects;
    bool is_kept_now = effects->first != 0 && effects->first <= raft->members_index;

    return is_kept_now || node->members.index != raft->members_index ||
           node->members.before_index != raft->members_before_index;
}

void node_members_changed(struct node *node, const struct raft_event *event)
{
    struct members now, before;

    if (node->phase == NODE_FAILED)
        return;
    find_members(node, event, node->raft.members_index, &now);
    find_members(node, event, node->raft.members_before_index, &before);
    if (node->phase == NODE_FAILED)
        return;
    node_forget_directories(node, &now);
    node_note_moves(node, &now);
    node->members.now = now;
    node->members.before = before;
    node->members.index = node->raft.members_index;
    node->members.before_index = node->raft.members_before_index;
    node_set_peers_members(node);
    peers_recheck_links(node->peers);
    node_note_members(node);
}

void node_set_identity(struct node *node, const struct cluster_identity *identity)
{
    node->identity = *identity;
    storage_keep_cluster(node->storage, identity->cluster_id);
    if (node->peers != NULL)
        peers_set_cluster(node->peers, identity->cluster_id);
}

void node_apply_members(struct node *node, const struct members *members, uint64_t index)
{
    node->members.applied = *members;
    node->members.applied_index = index;
    if (node->peers == NULL || node_members_pending(node))
        return;
    node_set_peers_members(node);
    peers_recheck_links(node->peers); /* members of the previous list no longer count */
}

/* -- Loading the members at the start ---------------------------------------------------------- */

static int restore_one(struct node *node, uint64_t index, struct error *error)
{
    struct node_members *members = &node->members;
    struct entry entry;

    if (index <= members->index) /* the snapshot has this list, or there is none */
        return 0;
    if (storage_entry(node->storage, index, &entry, error) < 0)
        return NODE_EXIT_REFUSED;
    members->before = members->now;
    members->before_index = members->index;
    if (!entry_members(&entry, &members->now)) {
        error_set(error, -EBADMSG, "'%s/%" PRIu32 "': entry %" PRIu64 " has no list of members",
                  node->config->path, node->self->id, index);
        return NODE_EXIT_REFUSED;
    }
    members->index = index;
    return 0;
}

int node_restore_members(struct node *node, const struct storage_recovered *found,
                         const struct members *told, struct error *error)
{
    struct node_members *members = &node->members;

    members->now = members->applied_index != 0 ? members->applied : *told;
    members->index = members->applied_index;
    members->before = members->now;
    members->before_index = members->index;
    int code = restore_one(node, found->members_index[1], error);
    return code != 0 ? code : restore_one(node, found->members_index[0], error);
}

/* -- Describing the members -------------------------------------------------------------------- */

static const char *role_of(const struct member *member, bool is_joint)
{
    if (member->votes == RAFT_VOTER)
        return is_joint ? "joining" : "voter";
    if ((member->votes & RAFT_VOTER) != 0)
        return "voter";
    return (member->votes & RAFT_OLD_VOTER) != 0 ? "leaving" : "learner";
}

const char *node_membership(const struct node *node)
{
    const struct members *now = &node->members.now;
    const struct member *self = members_find(now, node->self->id);

    if (node->peer_refusal == FRAME_REMOVED_NODE)
        return "removed";
    if (node->peer_refusal == FRAME_OTHER_DIRECTORY)
        return "other-directory";
    if (raft_hindrance(&node->raft) == RAFT_HINDERED_DIVERGED)
        return "diverged";
    if (self != NULL)
        return role_of(self, raft_members_joint(&node->raft.members));
    return node_was_removed(node, node->self->id) ? "removed" : "none";
}

/* How many bytes must still be sent to the peer: the rest of a snapshot, if it needs one, and the
 * log after that. */
static uint64_t bytes_behind(struct node *node, const struct raft_peer *peer)
{
    const struct node_known *known = node_known(node, peer->id);
    uint64_t from = peer->match, bytes = 0;
    struct storage_stats stats;

    storage_stats(node->storage, &stats);
    if (known != NULL && known->outgoing.reader != NULL && from < known->outgoing.file.index) {
        bytes = known->outgoing.file.bytes - known->outgoing.sent;
        from = known->outgoing.file.index;
    } else if (from + 1 < stats.first_index) {
        bytes = stats.snapshot_bytes;
    }
    if (from + 1 < stats.first_index)
        from = stats.first_index - 1;
    return bytes + storage_span(node->storage, from + 1, node->raft.durable_index);
}

/* Adds what only the leader knows: how far the member's log is. */
static void put_progress(struct node_text *text, struct node *node, const struct member *member)
{
    const struct raft *raft = &node->raft;
    const struct raft_peer *peer = raft_find_peer(raft, member->id);

    const struct node_known *known = node_known(node, member->id);

    if (member->id == raft->leader)
        node_put(text, " leads");
    if (known != NULL && known->is_refused)
        node_put(text, " other-directory");
    if (known != NULL && known->has_diverged)
        node_put(text, " diverged");
    if (known != NULL && known->is_linked && known->busy_ns != 0 &&
        node->now_ns - known->busy_ns < node->raft.election_ms_max * NODE_NS_PER_MS)
        node_put(text, " busy");
    if (raft->role != RAFT_LEADER || peer == NULL)
        return;
    if (peer->match < raft->last_index) /* scripts may expect `behind=` at the end of the line */
        node_put(text, " behind_bytes=%" PRIu64, bytes_behind(node, peer));
    node_put(text, " %s behind=%" PRIu64, peers_is_up(node->peers, peer->id) ? "up" : "down",
             raft->last_index - peer->match);
}

const char *node_members_text(struct node *node)
{
    const struct members *now = &node->members.now;
    struct node_text text = { .bytes = node->status_text, .capacity = sizeof node->status_text };
    bool is_joint = raft_members_joint(&node->raft.members);

    for (uint32_t i = 0; i < now->count; i++) {
        const struct member *member = &now->items[i];
        node_put(&text, "%" PRIu32 " %s %s %u %u", member->id, role_of(member, is_joint),
                 member->host, (unsigned)member->client_port, (unsigned)member->log_port);
        if (member->replaces != RAFT_NODE_NONE)
            node_put(&text, " replaces=%" PRIu32, member->replaces);
        put_progress(&text, node, member);
        node_put(&text, "\n");
    }
    text.bytes[text.size] = '\0';
    return text.bytes;
}
