/* Records what the ACL has denied, in any protocol, for ACL LOG. */
#include <stdio.h>
#include <string.h>

#include "server/client/connection.h"

static bool is_same(const struct denial *a, const struct denial *b)
{
    return strcmp(a->reason, b->reason) == 0 && strcmp(a->context, b->context) == 0 &&
           strcmp(a->object, b->object) == 0 && strcmp(a->user, b->user) == 0;
}

/* The entry for an equal denial; otherwise the oldest, which is to be replaced. */
static struct denial *entry_for(struct denials *denials, const struct denial *denied)
{
    struct denial *oldest = &denials->items[0];

    for (uint32_t i = 0; i < DENIALS_MAX; i++) {
        if (is_same(&denials->items[i], denied))
            return &denials->items[i];
        if (denials->items[i].number < oldest->number)
            oldest = &denials->items[i];
    }
    return oldest;
}

static void note(const struct client *client, const char *reason, const char *context,
                 const struct kv_argument *object, const struct kv_argument *user)
{
    struct denials *denials = &client->clients->denials;
    struct denial denied = { .count = 1,
                             .last_ns = client->clients->now_ns,
                             .number = ++denials->number };

    snprintf(denied.reason, sizeof denied.reason, "%s", reason);
    snprintf(denied.context, sizeof denied.context, "%s", context);
    snprintf(denied.object, sizeof denied.object, "%.*s", (int)object->size,
             (const char *)object->bytes);
    snprintf(denied.user, sizeof denied.user, "%.*s", (int)user->size, (const char *)user->bytes);
    (void)client_name(client, denied.client);
    struct denial *entry = entry_for(denials, &denied);
    if (is_same(entry, &denied))
        denied.count = entry->count + 1;
    *entry = denied;
}

static struct kv_argument argument_of(const char *text)
{
    return (struct kv_argument){ (const uint8_t *)text, (uint32_t)strlen(text) };
}

void acl_log_add(const struct client *client, const char *reason, const struct kv_argument *object,
                 const struct kv_argument *user)
{
    const struct kv_argument own = argument_of(client_user(client));
    const bool is_in_multi = session_facts(client->session).is_in_multi;

    note(client, reason, is_in_multi ? "multi" : "toplevel", object, user != NULL ? user : &own);
}

void acl_log_add_script(const struct client *client, const struct acl *acl, const char *reason,
                        const struct kv_argument *object)
{
    const struct kv_argument user = argument_of(acl->name);

    note(client, reason, "lua", object, &user);
}
