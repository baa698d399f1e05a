/* Names and rules of users, for those who send them to a node. */
#include <string.h>

#include "server/client/auth/acl.h"
#include "server/node/node.h"

_Static_assert(NODE_RULE_MAX == KV_USER_RULES_BYTES_MAX, "a user may have one rule");

const char *node_check_user(const char *name)
{
    const char *why = acl_check_name(
        &(struct kv_argument){ (const uint8_t *)name, (uint32_t)strnlen(name, UINT32_MAX) });

    return why == NULL ? NULL : why + strlen("ERR ");
}

const char *node_read_rule(const char *rule, char text[static NODE_RULE_MAX + 1])
{
    const struct kv_argument word = { (const uint8_t *)rule,
                                      (uint32_t)strnlen(rule, NODE_RULE_MAX + 1) };
    uint8_t stored[NODE_RULE_MAX + ACL_RULE_SPARE];
    uint32_t size;

    if (word.size > NODE_RULE_MAX)
        return "a user has at most 16384 bytes of rules";
    const char *why = acl_parse_rule(&word, stored, &size);
    if (why != NULL)
        return why;
    memcpy(text, stored,
           size); /* a rule becomes shorter, but for a password, which becomes a hash */
    text[size] = '\0';
    return NULL;
}
