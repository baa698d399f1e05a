/* Applies changes of ACL users to the open connections. */
#include <stdio.h>
#include <string.h>

#include "server/client/connection.h"

static uint32_t hash_of(const struct acl *acl)
{
    return acl == NULL ? ACL_HASH_OPEN : acl->hash;
}

/* Below the feature level that has users, requests carry no ACL hash. Below level 5 they carry no
 * proof, which nodes of the previous release would refuse. */
uint64_t client_acl_hash(const struct client *client)
{
    const uint32_t level = client->clients->level;

    if (level < ENTRY_LEVEL_DATABASES)
        return ACL_HASH_OPEN;
    return hash_of(client->acl) | (level < ENTRY_LEVEL_0_3 ? 0 : (uint64_t)client->proof << 32);
}

const char *client_user(const struct client *client)
{
    return client->acl == NULL ? KV_DEFAULT_USER : client->acl->name;
}

bool clients_have_acl(const struct clients *clients, uint64_t hash, const struct acl **acl)
{
    return users_have(&clients->users, hash, acl);
}

/* -- Changes that this node may not know yet --------------------------------------------------- */

/* In a cluster without users, no ReadIndex is needed for this. */
bool client_acl_may_be_stale(const struct client *client)
{
    return client->clients->users.count > 0 && client->acl != &acl_of_password_file;
}

bool client_is_unproven_guest(const struct client *client)
{
    return client->proof == ACL_PROOF_GUEST && client->clients->level < ENTRY_LEVEL_0_3;
}

/* Starts a linearizable read without a result. When it completes, this node has applied every
 * acknowledged change of users. */
static enum step ask(struct client *client)
{
    const struct kv_argument nothing = { (const uint8_t *)"", 0 };
    const struct request request = {
        .type = REQUEST_OP,
        .noreply = true,
        .is_for_this_node = true,
        .op = { .opcode = KV_OP_LITERAL, .count = 1, .pair = { nothing } },
    };

    if (!input_may_reply(client))
        return STEP_WAITS;
    client->users_known = USERS_ASKED;
    const enum step step = input_ask(client, &request);
    if (step != STEP_DONE) {
        client->users_known = USERS_NOT_ASKED;
        return step;
    }
    return input_may_reply(client) ? STEP_NEXT_TURN : STEP_WAITS;
}

void client_on_users_known(struct client *client, const struct reply *refusal)
{
    struct clients *clients = client->clients;

    client->users_known = refusal == NULL ? USERS_KNOWN : USERS_UNKNOWN;
    if (refusal != NULL)
        snprintf(clients->why_unknown, sizeof clients->why_unknown, "%s",
                 refusal->text != NULL ? refusal->text : "there is no leader");
}

bool client_await_users(struct client *client, enum users_need need, enum step *step)
{
    const struct reply refusal = { .type = REPLY_ERROR,
                                   .error = REPLY_UNAVAILABLE,
                                   .text = client->clients->why_unknown };

    if (need == USERS_NOT_NEEDED || client->users_known == USERS_KNOWN)
        return true;
    if (client->users_known == USERS_NOT_ASKED) {
        *step = ask(client);
        return false;
    }
    if (need == USERS_WANTED)
        return true;
    if (!session_facts(client->session).is_silent)
        client_put_reply(client, &refusal);
    *step = STEP_DONE;
    return false;
}

/* -- Changes that it has applied --------------------------------------------------------------- */

/* A blocked client is unblocked at once, so that the next element goes to another one. */
static void close_at_once(struct client *client, const char *why)
{
    client_close_later(client, why, NULL);
    if (client->is_blocked)
        client->clients->owner.on_unblock(client->clients->owner.context, client, CLIENT_HAS_LEFT);
}

/* The client's user has lost a permission. If it may no longer log in, the connection ends. A
 * blocked client, or a subscriber that has lost a channel, is closed and can ask again. An open
 * MULTI is aborted, since its queued commands would not be checked again. */
static void on_acl_change(struct client *client)
{
    if (client->acl == &acl_of_nobody) {
        if (client->is_blocked)
            close_at_once(client, "its user may no longer log in");
        else
            client_end(client);
        return;
    }
    if (client->session == NULL)
        return;
    if (!session_on_acl_change(client) || client->is_blocked)
        close_at_once(client, "the rights of its user have changed");
}

/* The client's ACL after a change of users. It is logged out if its password is no longer valid (it
 * may have logged in at a node that had not applied the change yet), or if it needed none and now
 * would. */
static const struct acl *find_acl(const struct client *client)
{
    const struct users *users = &client->clients->users;
    const char *text = client_user(client);
    const struct kv_argument name = { (const uint8_t *)text, (uint32_t)strlen(text) };
    const struct acl *acl = users_find(users, &name);

    if (acl == NULL && !acl_is_default_user(&name))
        return &acl_of_nobody;
    return users_let_in(users, acl, client->proof) ? acl : &acl_of_nobody;
}

static void look_up_again(struct client *client)
{
    const uint32_t before = hash_of(client->acl);

    if (client->acl == &acl_of_password_file || client_is_forwarded(client))
        return;
    if (!client->is_trusted) {
        client_begin_login(client); /* its certificate may name a new user */
        return;
    }
    if (client->proof == ACL_PROOF_GUEST) {
        client_begin_login(client);
        if (!client->is_trusted)
            client->acl = &acl_of_nobody;
    } else {
        client->acl = find_acl(client);
    }
    if (client->acl != NULL && !acl_includes(client->acl, before))
        on_acl_change(client);
}

void clients_change_users(struct clients *clients, const struct kv *kv)
{
    struct users before = clients->users;

    users_load(&clients->users, kv, &before);
    for (struct list_link *at = clients->all.next, *next; at != &clients->all; at = next) {
        next = at->next;
        if (CONTAINER_OF(at, struct client, in_all)->is_open)
            look_up_again(CONTAINER_OF(at, struct client, in_all));
        else
            CONTAINER_OF(at, struct client, in_all)->acl = &acl_of_nobody;
    }
    users_release(&before);
}
