/* The member list, as the log has it. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "raft/raft.h"
#include "server/base/error.h"
#include "server/config/config.h"
#include "server/members.h"
#include "server/storage/storage.h"

struct cluster_identity;
struct node;

/* The two configurations that Raft knows (raft->members, members_before), with addresses. */
struct node_members {
    struct members now, before;
    uint64_t index, before_index;
    struct members applied; /* in force at the applied index; our snapshots contain this list */
    uint64_t applied_index; /* index of the entry with this list; 0: none is applied */
    struct members wanted;  /* the list that the current change leads to */
    uint64_t next_ns;       /* when to try again to continue a change */
    bool searches;          /* also connect to newer nodes of server.json (node_search_turn) */
};

/* The first member list of a new cluster: the servers of server.json. */
void node_first_members(const struct config *config, struct members *members);
/* A step of Raft has changed the configuration: finds the new lists. */
void node_members_changed(struct node *node, const struct raft_event *event);
/* Whether the member list now comes from another log entry, even if it is the same list. */
bool node_members_moved(const struct node *node);
void node_apply_members(struct node *node, const struct members *members, uint64_t index);
/* At the start: takes the members from the log, else from the loaded snapshot, else from `told`. */
int node_restore_members(struct node *node, const struct storage_recovered *found,
                         const struct members *told, struct error *error);
void node_set_peers_members(struct node *node);
/* Once a turn: decides whether to connect to nodes that our member list does not have yet. */
void node_search_turn(struct node *node);
/* Whether the entry with the newest list is not applied yet: it may not have committed. */
bool node_members_pending(const struct node *node);
/* Whether the id was used by a member that has been removed. */
bool node_was_removed(const struct node *node, uint32_t id);
void node_note_members(struct node *node);
#define NODE_IDS_MAX (16 * RAFT_MEMBERS_MAX)
/* Lists the voters, or the other members: "0 1 4". Writes at most NODE_IDS_MAX bytes. Returns how
 * many. */
size_t node_list_ids(const struct members *members, bool voters, char *text, size_t size);
const char *node_members_text(struct node *node);
/* The role of this node in the cluster: one that `members` prints; "none": not yet a member;
 * "removed"; "other-directory": refused, since the member list names another data directory for it;
 * or "diverged". */
const char *node_membership(const struct node *node);
/* Sets the cluster's identity, and passes it to the links. */
void node_set_identity(struct node *node, const struct cluster_identity *identity);
