/* Which data directory a member's votes and acknowledgements come from.
 *
 * Raft assumes that no node forgets. A node that comes back with another data directory, or with an
 * older copy of its own, has forgotten, under an id that the others trust. So the member list names
 * the data directory of each member by its incarnation, a random number drawn when the directory
 * was made. The leader records it as soon as it connects to a member whose directory is not listed
 * yet. The first entry of a cluster records the directories of the nodes that elected the first
 * leader.
 *
 *   - A leader, or a follower of a live leader, refuses a node with another directory. Without a
 *     leader, our own member list may be old, and the refused node may be the next leader: so we
 *     accept its connection and answer its requests, since the log decides who may win. But its own
 *     answers do not count.
 *
 *   - A node with an empty log grants no votes, not even to itself, once it knows that the cluster
 *     has begun: a connected node knows the cluster, or has refused us. A candidate that lags may
 *     not know that another directory was here before, and a candidate with an empty log would
 *     begin a second cluster.
 *
 *   - But it votes for a candidate whose member list names this very directory. Unless the
 *     directory is an older copy, it has never held an entry, so it has forgotten none. The leader
 *     that first named it was elected without it, and had everything that an earlier directory had
 *     acknowledged. So the entry that names it comes after all of that, and the candidate has both.
 *
 *   - So a new cluster survives the loss of its first leader if its first entry names all
 *     directories. For that reason, a node that could begin a cluster waits for missing nodes, for
 *     some election timeouts. A node that comes later must first receive an entry. Until then its
 *     vote is not safe: it may be new, and the candidate has everything; or it may have been wiped
 *     while the candidate was down. The two cannot tell which.
 *
 *   - A node that was wiped is sent the log from the first entry on, and the first members trusted
 *     the lost directory. While the newest member list that a node knows names another directory
 *     for it, the node does not stand for election: it may have been the only voter among those
 *     first members. It does grant votes, as the candidate may know that it is trusted again.
 *
 *   - An older copy has the right incarnation. The leader notices that the node lacks entries which
 *     it has acknowledged in this term, and lets it vote again when it has caught up. (A *barred*
 *     node reports its loss itself.)
 *
 * Some cases remain while the other nodes are cut off. Two nodes may elect each other if both have
 * lost their directories, or if one has and the other was never up or received only the first
 * entries. A node whose server.json lists no other node elects itself, so start it with --join. And
 * an older copy, even an empty one, goes unnoticed if it is put in place while no leader is alive
 * that the node has followed.
 *
 * A node with another directory comes back by the operator's `member replace ID ID …`, as a learner
 * first; raft/change.c explains why that is safe. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "server/node/state.h"

/* A vote request carries only these bits of an incarnation (server/peer/frame.h). */
#define DIRECTORY_MASK ((UINT64_C(1) << 48) - 1)

/* -- Recording directories --------------------------------------------------------------------- */

/* The incarnation of the node's directory; 0: the node is not connected. */
static uint64_t incarnation_of(struct node *node, uint32_t id)
{
    if (id == node->self->id)
        return node->incarnation;
    return peers_is_up(node->peers, id) ? node_known(node, id)->incarnation : 0;
}

/* Whether the new member list is the first in which the member has lost its directory. */
static bool has_just_lost(const struct node *node, const struct member *member)
{
    const struct member *former = members_find(&node->members.now, member->id);

    return member->incarnation == 0 && member->id != node->self->id && former != NULL &&
           former->incarnation != 0;
}

bool node_record_directories(struct node *node, struct members *members)
{
    bool is_news = false;

    for (uint32_t i = 0; i < members->count; i++) {
        struct member *member = &members->items[i];
        if (member->incarnation != 0 || has_just_lost(node, member))
            continue;
        member->incarnation = incarnation_of(node, member->id);
        is_news = is_news || member->incarnation != 0;
    }
    return is_news;
}

/* Drops the connections to these members: they may still lead to the processes that had the lost
 * directories, since a machine that loses power does not close them. */
void node_forget_directories(struct node *node, const struct members *next)
{
    for (uint32_t i = 0; i < next->count; i++) {
        uint32_t id = next->items[i].id;
        struct node_known *known = node_known(node, id);
        if (known == NULL || !has_just_lost(node, &next->items[i]))
            continue;
        known->incarnation = 0;
        peers_reconnect(node->peers, id);
    }
}

/* -- Refusing other directories ---------------------------------------------------------------- */

static bool fits(const struct member *member, uint64_t incarnation)
{
    return member->incarnation == 0 || member->incarnation == incarnation;
}

/* A learner may have to lead (raft_hindrance()). If no member list names its directory yet, an
 * earlier directory may have led, in a term that this one does not know. */
void node_votes(const struct node *node, const struct members *members, struct raft_members *votes)
{
    const struct member *self = members_find(members, node->self->id);

    members_votes(members, votes);
    votes->lost_directory = self != NULL && (!fits(self, node->incarnation) ||
                                             (self->votes == 0 && self->incarnation == 0));
}

/* A leader, or a follower of a live leader, has nearly the newest member list. Any other node may
 * lag, and must accept members that it does not know yet. */
static bool has_leader(const struct node *node)
{
    return node->raft.leader != RAFT_NODE_NONE;
}

/* Our own leader is always accepted: the nodes that elected it know better. */
enum peers_verdict node_on_hello(void *context, uint32_t id, uint64_t incarnation)
{
    struct node *node = context;
    const struct members *now = &node->members.now;
    const struct member *member = members_find(now, id);
    const struct member *former =
        node_members_pending(node) ? members_find(&node->members.before, id) : NULL;

    if (now->count == 0 || id == node->raft.leader || (member != NULL && fits(member, incarnation)))
        return PEERS_ACCEPT;
    if (former != NULL && fits(former, incarnation))
        return PEERS_ACCEPT; /* it is being removed, and may lead until the removal has committed */
    /* A member of the previous list may stay after all, with another directory. */
    if (former == NULL && node_was_removed(node, id))
        return PEERS_REMOVED;
    if (!has_leader(node))
        return PEERS_ACCEPT;
    if (member == NULL)
        return PEERS_UNKNOWN;
    node_remember(node, id)->is_refused = true;
    return PEERS_OTHER_DIRECTORY;
}

bool node_replies_count(struct node *node, uint32_t id)
{
    const struct member *member = members_find(&node->members.now, id);

    return !node_has_diverged(node, id) &&
           (member == NULL || fits(member, node_known(node, id)->incarnation));
}

/* Whether other nodes have told us that the cluster exists. Nodes that refuse us as a member know
 * it. */
static bool cluster_has_begun(const struct node *node)
{
    enum frame_reason reason = node->peer_refusal;

    return peers_know_cluster(node->peers) || reason == FRAME_OTHER_DIRECTORY ||
           reason == FRAME_REMOVED_NODE || reason == FRAME_UNKNOWN_NODE;
}

bool node_may_elect(const struct node *node)
{
    return node->raft.last_index > 0 || !cluster_has_begun(node);
}

uint64_t node_directory_of(const struct node *node, uint32_t id)
{
    const struct member *member = members_find(&node->members.now, id);

    return member == NULL ? 0 : member->incarnation & DIRECTORY_MASK;
}

static bool is_directory(uint64_t named, uint64_t incarnation)
{
    return named != 0 && named == (incarnation & DIRECTORY_MASK);
}

bool node_has_named_directory(struct node *node, uint32_t id)
{
    const struct node_known *known = node_known(node, id);

    return known != NULL && is_directory(node_directory_of(node, id), known->incarnation);
}

/* Whether to wait for missing nodes before beginning a cluster: a leader with an empty log begins
 * one, and its first entry can name only directories of connected nodes. */
static bool waits_for_all(const struct node *node)
{
    const struct members *now = &node->members.now;

    if (node->raft.last_index > 0 || node->leaderless.timeouts >= NODE_BEGIN_TIMEOUTS)
        return false;
    for (uint32_t i = 0; i < now->count; i++)
        if (now->items[i].id != node->self->id && !peers_is_up(node->peers, now->items[i].id))
            return true;
    return false;
}

/* Whether another node leads in our term. There can be only one leader, unless a node has forgotten
 * its vote. */
static bool is_second_leader(const struct node *node, const struct raft_message *message)
{
    const struct raft *raft = &node->raft;

    return message->type == RAFT_APPEND && message->term == raft->term &&
           raft->leader != RAFT_NODE_NONE && raft->leader != message->from;
}

bool node_accepts_message(struct node *node, const struct raft_message *message)
{
    if (is_second_leader(node, message))
        node_mark_diverged(node, message->from);
    if (node_has_diverged(node, message->from))
        return false;
    switch (message->type) {
    case RAFT_VOTE:
        return node_may_elect(node) || is_directory(message->vote.directory, node->incarnation);
    case RAFT_VOTE_REPLY:
        return node_may_elect(node) && node_replies_count(node, message->from) &&
               !(message->vote_reply.pre_vote && waits_for_all(node));
    case RAFT_APPEND_REPLY:
        return node_replies_count(node, message->from);
    default:
        return true;
    }
}

/* -- Older copies of a directory --------------------------------------------------------------- */

/* Within one term, the part of a follower's log that equals the leader's only grows. */
void node_keep_acknowledged(struct node *node, struct node_known *known, uint64_t incarnation)
{
    const struct raft_peer *peer = raft_find_peer(&node->raft, known->id);

    if (known->acked_term != node->raft.term || known->incarnation != incarnation)
        known->acked_index = 0;
    known->acked_term = node->raft.term;
    known->has_lost_entries = false; /* nothing is known of the new process yet */
    if (node->raft.role == RAFT_LEADER && peer != NULL && known->incarnation == incarnation &&
        peer->match > known->acked_index)
        known->acked_index = peer->match;
}

/* Whether the refusal shows that the follower's log lacks the entry at `index`: it ends before it,
 * or has an entry of another term there. */
static bool lacks(const struct raft *raft, const struct raft_append_reply *refusal, uint64_t index)
{
    /* 0: the entry is compacted, so terms cannot be compared */
    uint64_t term = raft_term_at(raft, index);

    if (refusal->last_index < index || refusal->rejected_index <= index)
        return true;
    return term != 0 && refusal->conflict.term != 0 && refusal->conflict.term != term &&
           refusal->conflict.index <= index;
}

void node_compare_acknowledged(struct node *node, const struct raft_message *message)
{
    const struct raft_append_reply *reply = &message->append_reply;
    struct node_known *known = node_known(node, message->from);
    bool is_to_us = node->raft.role == RAFT_LEADER && message->term == node->raft.term;

    if (!is_to_us || known->acked_term != message->term || known->has_lost_entries ||
        reply->success || reply->barred || !lacks(&node->raft, reply, known->acked_index))
        return;
    known->has_lost_entries = true;
    node->members.next_ns = 0; /* look at the members at once */
    logger_write(
        &node->logger, LOGGER_ERROR, "peer has lost entries that it had acknowledged",
        "peer=%" PRIu32 " incarnation=%016" PRIx64 " acknowledged=%" PRIu64 " has=%" PRIu64
        " hint=\"an older copy of its data directory was put in place, or its disk has lost writes "
        "that it had confirmed. The peer does not vote until it has caught up\"",
        known->id, known->incarnation, known->acked_index, reply->last_index);
}

/* Once the node has all acknowledged entries again, and an entry of this term after them, it may
 * vote: at that point a barred node would be released too (raft/barred.c). */
bool node_has_lost_entries(struct node *node, uint32_t id)
{
    const struct raft_peer *peer = raft_find_peer(&node->raft, id);
    const struct node_known *known = node_known(node, id);

    if (peer == NULL || known == NULL || !known->has_lost_entries ||
        known->acked_term != node->raft.term)
        return false;
    return peer->match < known->acked_index || peer->match < node->raft.term_start_index;
}

void node_clear_loss(struct node *node, uint32_t id)
{
    struct node_known *known = node_known(node, id);

    assert(known != NULL);
    known->has_lost_entries = false;
    known->acked_index = 0;
}

/* -- Refusals by other nodes ------------------------------------------------------------------- */

static void note_peer_refusal(struct node *node, enum frame_reason reason)
{
    const struct config_server *self = node->self;
    char who[OS_HOST_MAX + 32];

    snprintf(who, sizeof who, "%" PRIu32 " %s %u %u", self->id, self->host, self->client_port,
             self->log_port);
    if (reason == FRAME_UNKNOWN_NODE)
        logger_write(&node->logger, LOGGER_INFO, "this node is not a member yet",
                     "hint=\"tell the leader: member add %s\"", who);
    else if (reason == FRAME_REMOVED_NODE)
        logger_write(&node->logger, LOGGER_ERROR, "this node was removed from the cluster",
                     "hint=\"ids are never reused: to come back, it needs a new id and an empty "
                     "data directory\"");
    else if (reason == FRAME_OTHER_DIRECTORY)
        logger_write(
            &node->logger, LOGGER_ERROR, "the cluster knows this node with another data directory",
            "hint=\"votes and entries that this node acknowledged are not in this one, so it takes "
            "no part. Restore the old directory, or tell the leader: member replace %" PRIu32
            " %s\"",
            self->id, who);
}

/* Each connection attempt brings the refusal again. It is logged once, until we have a leader.
 * While we have one, any other node that refuses us knows less than our leader. */
void node_on_refused_by_peer(void *context, uint32_t id, enum frame_reason reason, const char *why)
{
    struct node *node = context;

    (void)why; /* on_refused logs it */
    if ((has_leader(node) && id != node->raft.leader) || reason == node->peer_refusal)
        return;
    node->peer_refusal = reason;
    note_peer_refusal(node, reason);
}
