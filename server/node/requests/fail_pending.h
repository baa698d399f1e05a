/* Ends the leader's pending requests when no commit will complete them. */
#pragma once

struct node;

/* Answers everything that waits here, because this node no longer leads or its entries do not
 * commit: `why` says which. */
void node_fail_pending(struct node *node, const char *why);
