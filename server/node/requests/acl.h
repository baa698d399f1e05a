/* ACL checks at the node that executes a request (server/client/auth/acl.h).
 *
 * The client's node checks a request against the ACL that this node has applied, which may be
 * old. But a revoked permission must end on all nodes before the ACL change is acknowledged. So
 * each request carries a hash of the rules that allowed it, and the executing node checks that
 * hash again:
 *
 *   - for a write, the leader checks when it admits the request. A new leader admits nothing
 *     before it has applied the last ACL change in its log;
 *   - for a read, the serving node checks once its store has applied the read's index.
 *
 * A command that never reaches a store, such as CLIENT KILL, first waits for a read:
 * client_await_users(). */
#pragma once

#include <stdbool.h>
#include <stdint.h>

struct client;
struct entry;
struct kv;
struct node;
struct pending_request;
struct request;
struct acl;

struct node_users {
    const struct kv *known; /* the store from which the client layer has its users */
    bool have_changed;      /* the ACL has changed since the client layer got it */
    uint64_t until;         /* on a new leader: the last log index that changes the ACL */
};

/* Passes changed ACL users to the client layer. Call it after each applied record, and when the
 * store was replaced. */
void node_refresh_users(struct node *node);
/* Searches the unapplied log for ACL changes. Call it when this node becomes the leader. */
void node_find_changes_of_users(struct node *node);
/* Whether the leader must apply more entries before its ACL is current. */
bool node_awaits_users(const struct node *node);
/* Whether a user still has the ACL rules with this hash. */
bool node_acl_is_current(const struct node *node, uint64_t acl_hash);
/* Returns the ACL rules with this hash. If the user has lost any permission, the returned rules
 * allow nothing. NULL: everything is allowed. */
const struct acl *node_acl_of(const struct node *node, uint64_t acl_hash);
/* the NOPERM error for a request whose ACL is outdated */
extern const char node_acl_changed_error[];
struct kv_listener;
void node_reply_acl_changed(const struct kv_listener *listener);
