/* Why there is no leader, as far as this node knows, and what to do about it: for clients
 * (ERR_UNAVAILABLE), and for the log if it lasts.
 *
 * To add a reason, return its name from find_reason(), and put its words into
 * server/node/troubles.c. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/node/state.h"
#include "server/node/troubles.h"

/* -- Counting voters --------------------------------------------------------------------------- */

/* Whether a connected node would vote. Until its first report, assume yes. */
static enum peer_vote vote_of(struct node *node, uint32_t id)
{
    const struct node_known *known = node_known(node, id);

    if (id == node->self->id)
        return node_own_vote(node);
    if (known == NULL || !known->has_report)
        return PEER_VOTES;
    bool votes_for_us =
        known->report.vote == PEER_HAS_NO_DATA && node_has_named_directory(node, id);
    return votes_for_us ? PEER_VOTES : known->report.vote;
}

static bool is_connected(const struct node *node, uint32_t id)
{
    return id == node->self->id || peers_is_up(node->peers, id);
}

static bool may_vote(struct node *node, uint32_t id)
{
    return is_connected(node, id) && vote_of(node, id) == PEER_VOTES &&
           !node_has_diverged(node, id);
}

/* Whether a majority of the voters would vote. `voter`: the bit in `votes` that selects the
 * voters. */
static bool has_majority(struct node *node, uint32_t voter)
{
    const struct members *now = &node->members.now;
    uint32_t count = 0, votes = 0;

    for (uint32_t i = 0; i < now->count; i++) {
        if ((now->items[i].votes & voter) == 0)
            continue;
        count++;
        votes += may_vote(node, now->items[i].id);
    }
    return count == 0 || votes > count / 2;
}

/* Whether a connected voter, which may be this node, does not vote for this reason. */
static bool has_voter(struct node *node, enum peer_vote vote)
{
    const struct members *now = &node->members.now;

    for (uint32_t i = 0; i < now->count; i++)
        if (now->items[i].votes != 0 && is_connected(node, now->items[i].id) &&
            vote_of(node, now->items[i].id) == vote)
            return true;
    return false;
}

static bool voter_has_diverged(struct node *node)
{
    const struct members *now = &node->members.now;

    for (uint32_t i = 0; i < now->count; i++)
        if (now->items[i].votes != 0 && node_has_diverged(node, now->items[i].id))
            return true;
    return false;
}

/* -- The reason -------------------------------------------------------------------------------- */

/* The reason why this node takes no part in the cluster, and so cannot know whether there is a
 * leader; NULL: it takes part. */
static const char *find_exclusion(const struct node *node)
{
    const char *membership = node_membership(node);

    if (strcmp(membership, "removed") == 0)
        return "removed";
    if (strcmp(membership, "other-directory") == 0)
        return "lost-directory";
    if (node->peer_refusal == FRAME_RIVAL)
        return "rival";
    if (strcmp(membership, "none") == 0)
        return "no-member";
    return strcmp(membership, "diverged") == 0 ? "diverged" : NULL;
}

/* The most specific reason comes first. */
static const char *find_reason(struct node *node)
{
    const char *exclusion = find_exclusion(node);
    enum raft_hindrance hindrance = raft_hindrance(&node->raft);

    if (exclusion != NULL)
        return exclusion;
    if (!has_majority(node, RAFT_VOTER) || !has_majority(node, RAFT_OLD_VOTER)) {
        if (has_voter(node, PEER_HAS_NO_DATA))
            return "voter-without-data";
        if (has_voter(node, PEER_IS_BARRED))
            return "voter-damaged";
        return voter_has_diverged(node) ? "voters-diverged" : "few-voters";
    }
    /* Enough voters, but this node may not win. Another one has had time to. */
    if (node->leaderless.timeouts >= NODE_LEADERLESS_TIMEOUTS) {
        if (hindrance == RAFT_HINDERED_LOST_DIRECTORY)
            return "other-directory";
        if (hindrance == RAFT_HINDERED_BEHIND)
            return "behind";
        if (hindrance == RAFT_HINDERED_NO_ROOM)
            return "full-disk";
    }
    return raft_slowest_disk_ms(&node->raft) >= node->raft.election_ms_min ? "slow-disks"
                                                                           : "election";
}

const char *node_leaderless_reason(struct node *node)
{
    return node->raft.leader == RAFT_NODE_NONE ? find_reason(node) : "none";
}

struct words {
    char why[200], hint[200];
};

static struct words words_of(const char *reason)
{
    const struct trouble *trouble = troubles;
    struct words words;
    char facts[64];

    snprintf(facts, sizeof facts, "reason %s\n", reason);
    while (!trouble_holds(trouble, facts))
        trouble++; /* ends: each reason has a row (tests/pages_test.py) */
    (void)trouble_write(trouble->sentence, facts, words.why, sizeof words.why);
    (void)trouble_write(trouble->advice, facts, words.hint, sizeof words.hint);
    words.hint[0] |= 'a' - 'A'; /* the hint continues a sentence */
    return words;
}

const char *node_why_no_leader(struct node *node)
{
    const struct words words = words_of(find_reason(node));

    snprintf(node->refusal_text, sizeof node->refusal_text, "%s%s: %s",
             find_exclusion(node) != NULL ? "" : "no leader is known: ", words.why, words.hint);
    return node->refusal_text;
}

/* Lists the voters that are connected, or that are not: "0 2". */
static void list_voters(const struct node *node, bool connected, char *text, size_t size)
{
    const struct members *now = &node->members.now;
    size_t used = 0;

    text[0] = '\0';
    for (uint32_t i = 0; i < now->count; i++) {
        uint32_t id = now->items[i].id;
        if (now->items[i].votes != 0 && is_connected(node, id) == connected && used + 16 < size)
            used +=
                (size_t)snprintf(text + used, size - used, "%s%" PRIu32, used == 0 ? "" : " ", id);
    }
}

static void note(struct node *node, const char *reason)
{
    const struct words words = words_of(reason);
    char up[16 * RAFT_MEMBERS_MAX], down[16 * RAFT_MEMBERS_MAX];
    bool is_hindered = raft_hindrance(&node->raft) != RAFT_UNHINDERED;

    list_voters(node, true, up, sizeof up);
    list_voters(node, false, down, sizeof down);
    logger_write(&node->logger, LOGGER_WARN,
                 is_hindered ? "no leader, and this node may not stand for election" : "no leader",
                 "why=\"%s\" hint=\"%s\" connected=\"%s\" missing=\"%s\"", words.why, words.hint,
                 up, down);
}

/* Logs each reason once, after it has lasted for some election timeouts. */
void node_watch_leaderless(struct node *node)
{
    struct node_leaderless *leaderless = &node->leaderless;

    if (node->raft.leader != RAFT_NODE_NONE)
        return;
    leaderless->timeouts++;
    const char *reason = find_reason(node);
    if (leaderless->reason == NULL || strcmp(leaderless->reason, reason) != 0)
        leaderless->reason_timeouts = 0;
    leaderless->reason = reason;
    if (++leaderless->reason_timeouts != NODE_LEADERLESS_TIMEOUTS)
        return;
    note(node, reason);
    if (find_exclusion(node) != NULL)
        clients_close_subscribers(node->clients,
                                  "it would miss messages: this node takes no part in the cluster");
}
