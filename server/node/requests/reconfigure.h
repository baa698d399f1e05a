/* Membership changes and leadership transfers, from the operator's command to the last log
 * entry. */
#pragma once

#include "raft/raft.h"
#include "server/client/client.h"

struct node;

/* Appends the entry that a step with RAFT_CHANGE or RAFT_LEAVE asks for. */
void node_keep_members(struct node *node);
/* On the leader, does the next steps of membership changes. Call it once a turn. */
void node_members_turn(struct node *node);
/* Handle the operator's `member` commands and leadership transfers. Only the leader takes them. */
enum client_verdict node_take_change(struct node *node, struct client *client,
                                     const struct request *request);
enum client_verdict node_take_transfer(struct node *node, struct client *client,
                                       const struct request *request);
