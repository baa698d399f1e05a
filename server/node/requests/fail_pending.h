/* Ends the leader's pending requests when no commit will complete them. */
#pragma once

struct node;

/* Fails all pending requests of the leader, because it has stepped down or its entries do not
 * commit. `why` says which. */
void node_fail_pending(struct node *node, const char *why);
