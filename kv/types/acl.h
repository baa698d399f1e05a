/* Users and their ACL rules. They are part of the replicated state: all nodes know the same users at
 * the same entry, and snapshots and backups have them.
 *
 * A user is a list of rules, each followed by a space, as in Redis's ACL SETUSER:
 *
 *     on off              whether anybody may log in as this user
 *     nopass #HASH        any password, or one with this SHA-256
 *     ~KEYS %R~KEYS %W~KEYS &CHANNELS      patterns (kv/base/glob.h); %R and %W: only to read, or write
 *     +COMMAND -COMMAND +@CATEGORY -@CATEGORY +COMMAND|WORD      the last one that fits counts
 *
 * A change is made of the same rules and of these, which only take others away: `reset`,
 * `resetpass`, `resetkeys`, `resetchannels`, and `!HASH`. The store does not know the commands: who
 * proposes a change checks its rules. */
#pragma once

#include "kv/op/op.h"

/* The user of clients that name none. It always exists, and may do everything until it is
 * changed. */
#define KV_DEFAULT_USER "default"
#define KV_DEFAULT_RULES "on nopass ~* &* +@all "
#define KV_USER_NAME_MAX 256u
#define KV_USER_RULES_BYTES_MAX 16384u /* the most bytes of one user's rules */
#define KV_USER_WORDS_MAX 256u         /* the most rules in one ACL SETUSER */
#define KV_USER_HASH_SIZE 65u          /* '#' and a SHA-256 in hexadecimal */

/* An option of ACL DELUSER from feature level 5 on: when the last user is deleted, the default user is
 * stored instead. So the store shows for ever that it has had users. */
#define DELUSER_KEEP_DEFAULT 0x0001u

/* Applies one rule to the `*size` bytes of a user's rules, as ACL SETUSER does. `rules` has room
 * for the new rule and a space, and for KV_DEFAULT_RULES. Returns NULL, or the error. */
const char *kv_apply_acl_rule(uint8_t *rules, uint32_t *size, const struct kv_argument *word);

struct kv_user {
    struct kv_argument name, rules;
    uint64_t version; /* differs between users, and after each change */
};

/* Calls `visit` for each stored user, in no order. The default user is stored only once it has been
 * changed. `visit` must not keep the bytes. The search takes 0.1 ms. */
void kv_each_user(const struct kv *kv, void (*visit)(void *context, const struct kv_user *user),
                  void *context);
