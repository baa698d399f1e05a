#include "server/node/requests/acl.h"

#include <string.h>

#include "server/client/auth/acl.h"
#include "server/client/encode.h"
#include "server/node/state.h"

/* A new leader searches at most this much unapplied log for ACL changes. If there is more, the
 * leader applies all of it before it takes requests. */
#define SEARCHED_BYTES_MAX (1u << 20)

const char node_acl_changed_error[] =
    "NOPERM the rights of this user have changed while the request was under way";

void node_reply_acl_changed(const struct kv_listener *listener)
{
    listener->on_reply(listener->context,
                       &(struct kv_reply){ .type = KV_REPLY_ERROR_TEXT,
                                           .bytes = (const uint8_t *)node_acl_changed_error,
                                           .size = sizeof node_acl_changed_error - 1 });
}

void node_refresh_users(struct node *node)
{
    struct node_users *users = &node->users;

    if ((users->known == node->kv && !users->have_changed) || node->kv == NULL ||
        node->clients == NULL)
        return;
    clients_change_users(node->clients, node->kv);
    users->known = node->kv;
    users->have_changed = false;
}

static bool changes_users(const struct node *node, const struct entry *entry)
{
    const struct kv_breath breath = breath_of(&node->steps);
    const uint8_t *bytes = entry->payload;
    size_t left = entry->size - ENTRY_HEADER_SIZE;
    struct kv_record record;

    while (entry->kind == ENTRY_COMMANDS && left > 0) {
        const size_t size = kv_record_check(bytes, left, &record, &breath);
        if (size == 0)
            return true; /* a malformed record: applying it will fail */
        const struct kv_op op = kv_record_op(&record);
        if (kv_op_has_flag(&op, OP_CHANGES_USERS))
            return true;
        bytes += size;
        left -= size;
    }
    return false;
}

void node_find_changes_of_users(struct node *node)
{
    /* The first entry of the leader's term changes no user, and may have failed to reach the
     * disk. */
    const uint64_t first = node->applied_index + 1, last = node->raft.term_start_index - 1;
    struct entry entry;
    struct error error;

    node->users.until = 0;
    if (first <= last && storage_span(node->storage, first, last) > SEARCHED_BYTES_MAX) {
        node->users.until = last;
        return;
    }
    for (uint64_t index = first; index <= last; index++) {
        if (storage_entry(node->storage, index, &entry, &error) < 0 || changes_users(node, &entry))
            node->users.until = index;
    }
}

bool node_awaits_users(const struct node *node)
{
    return node->applied_index < node->users.until;
}

bool node_acl_is_current(const struct node *node, uint64_t acl_hash)
{
    return node_acl_of(node, acl_hash) != &acl_of_nobody;
}

const struct acl *node_acl_of(const struct node *node, uint64_t acl_hash)
{
    const struct acl *acl;

    return clients_have_acl(node->clients, acl_hash, &acl) ? acl : &acl_of_nobody;
}
