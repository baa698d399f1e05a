/* The rights of users, at the node that carries out a request (server/client/auth/acl.h).
 *
 * A client's node checks its requests by the users that it has applied. A right that is taken away
 * must end everywhere before the change is answered. So whoever carries a request out compares the
 * mark of the rights by which it was allowed:
 *
 *     a write     the leader, when it takes the request. A new leader takes none before it has
 *                 applied the last change of users in its log
 *     a read      the node that answers it, when its store has come far enough
 *
 * What no store sees, such as CLIENT KILL, waits for a read: client_await_users(). */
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
    const struct kv *known; /* the store whose users the clients know */
    bool have_changed;      /* since then */
    uint64_t until;         /* a new leader: the last entry that changes users */
};

/* Tells the clients of users that have changed. Call it after each command, and when the store was
 * replaced. */
void node_refresh_users(struct node *node);
/* Call it when this node begins to lead. */
void node_find_changes_of_users(struct node *node);
/* Whether the leader must apply more before it knows whether a request is allowed. */
bool node_awaits_users(const struct node *node);
/* Whether a user still has the rights with this mark. */
bool node_acl_is_current(const struct node *node, uint64_t acl_hash);
/* What that user may do now: nothing if it has lost any of them; NULL: everything. */
const struct acl *node_acl_of(const struct node *node, uint64_t acl_hash);
extern const char node_acl_changed_error[]; /* the refusal, in Redis's words */
struct kv_listener;
void node_reply_acl_changed(const struct kv_listener *listener);
