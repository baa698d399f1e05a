/* Changes of members and leader by the operator, from the command to the last log entry. */
#pragma once

#include "raft/raft.h"
#include "server/client/client.h"

struct node;

/* Appends the entry that a step with RAFT_CHANGE or RAFT_LEAVE asks for. */
void node_keep_members(struct node *node);
/* Call it once a turn. If this node leads, it does the next steps of changes. */
void node_members_turn(struct node *node);
/* The operator's commands; only the leader takes them. */
enum client_verdict node_take_change(struct node *node, struct client *client,
                                     const struct request *request);
enum client_verdict node_take_transfer(struct node *node, struct client *client,
                                       const struct request *request);
