/* Which data directory belongs to which member, so that wiped, swapped and older ones are
 * noticed. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/raft.h"
#include "server/members.h"
#include "server/peer/peer.h"

struct node;
struct node_known;

/* Like members_votes(), and also whether the list names another directory for this node. */
void node_votes(const struct node *node, const struct members *members, struct raft_members *votes);
enum peers_verdict node_on_hello(void *context, uint32_t id, uint64_t incarnation);
void node_on_refused_by_peer(void *context, uint32_t id, enum frame_reason reason, const char *why);
/* Puts the directories of connected nodes into `members` where they are missing. False: nothing
 * changed. */
bool node_record_directories(struct node *node, struct members *members);
/* Before `next` comes into force: forgets the directory of each member for which the list no longer
 * names one. */
void node_forget_directories(struct node *node, const struct members *next);
/* How many election timeouts a node that could begin a cluster waits for nodes that are not
 * connected. */
#define NODE_BEGIN_TIMEOUTS 4

/* Whether this node may vote for any candidate, and stand for election itself. False if its log is
 * empty although the cluster has begun. */
bool node_may_elect(const struct node *node);
/* The directory that our member list names for the node, in the form that a vote request carries;
 * 0: none. */
uint64_t node_directory_of(const struct node *node, uint32_t id);
/* Whether the node's directory is the one in our member list. */
bool node_has_named_directory(struct node *node, uint32_t id);
/* Whether Raft may see the message. */
bool node_accepts_message(struct node *node, const struct raft_message *message);
/* Whether the node's answers count: its log has the same history as ours, and its directory is the
 * listed one. */
bool node_replies_count(struct node *node, uint32_t id);
/* Keeps what a node had acknowledged to us before it restarted, with a directory of this
 * incarnation. Call it before Raft and `known` are updated. */
void node_keep_acknowledged(struct node *node, struct node_known *known, uint64_t incarnation);
/* Checks whether a RAFT_APPEND_REPLY shows that the node has lost entries which it acknowledged. */
void node_compare_acknowledged(struct node *node, const struct raft_message *message);
/* For a leader: whether the member has lost acknowledged entries and has not received them again.
 * It does not vote until node_clear_loss(). */
bool node_has_lost_entries(struct node *node, uint32_t id);
void node_clear_loss(struct node *node, uint32_t id);
