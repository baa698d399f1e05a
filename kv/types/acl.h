/* Users and their rights. They are part of the replicated state: all nodes know the same users at
 * the same entry, and snapshots and backups have them.
 *
 * The rights of a user are words, each followed by a space, as in Redis's ACL SETUSER:
 *
 *     on off              whether anybody may log in as this user
 *     nopass #HASH        any password, or one with this SHA-256
 *     ~KEYS %R~KEYS %W~KEYS &CHANNELS      patterns (kv/base/glob.h); %R and %W: only to read, or write
 *     +COMMAND -COMMAND +@CATEGORY -@CATEGORY +COMMAND|WORD      the last one that fits counts
 *
 * A change is made of the same words and of these, which only take others away: `reset`,
 * `resetpass`, `resetkeys`, `resetchannels`, and `!HASH`. The store does not know the commands: who
 * proposes a change checks its words. */
#pragma once

#include "kv/op/op.h"

/* The user of clients that name none. It always exists, and may do everything until it is
 * changed. */
#define KV_DEFAULT_USER "default"
#define KV_DEFAULT_RIGHTS "on nopass ~* &* +@all "
#define KV_USER_NAME_MAX 256u
#define KV_USER_RIGHTS_MAX 16384u /* bytes of a user's words */
#define KV_USER_WORDS_MAX 256u    /* in a change */
#define KV_USER_HASH_SIZE 65u     /* a word with a hash */

/* An option of ACL DELUSER from feature level 5 on: when the last user is deleted, the default user is
 * stored instead. So the store shows for ever that it has had users. */
#define DELUSER_KEEP_DEFAULT 0x0001u

/* Changes the `*size` bytes of a user's words by one more, as SET_USER does. `rights` has room for
 * the word and a space, and for KV_DEFAULT_RIGHTS. Returns NULL, or why the word is refused: "ERR
 * Error in ACL SETUSER: …". */
const char *kv_change_rights(uint8_t *rights, uint32_t *size, const struct kv_argument *word);

struct kv_user {
    struct kv_argument name, rights;
    uint64_t version; /* another one after each change of any user */
};

/* Calls `visit` for each user that was changed ever and not deleted, in no order. `visit` must not
 * keep the bytes. It takes 0.1 ms to look for them. */
void kv_each_user(const struct kv *kv, void (*visit)(void *context, const struct kv_user *user),
                  void *context);
