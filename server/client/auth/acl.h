/* The ACL: the rules of kv/types/acl.h, applied to requests.
 *
 * The store has the users, and clients_change_users() reads them after each change. So a node knows
 * them as of the entry that it has applied. A request that one node has allowed is executed later:
 * by the leader, or by this node when it has applied more. So it carries an `acl_hash` of the rules
 * that allowed it, and is refused if the user has lost any permission since, or if the client's
 * login no longer holds. A change that only grants, such as another password, refuses nothing.
 *
 *     bits 0 to 31     the user, as it was after one change: `hash` of struct acl
 *     bits 32 to 63    the proof: how the client has authenticated */
#pragma once

#include "kv/types/acl.h"
#include "server/client/request.h"

struct command;
struct command_input;
struct command_scratch;

#define ACL_COMMANDS_MAX 512u
/* A request is refused if its user was changed more often while it was in flight. */
#define ACL_EARLIER_MAX 16u

struct acl {
    char name[KV_USER_NAME_MAX + 1];
    uint32_t hash; /* differs between users, and after each change */
    /* The user's hashes since it last lost a permission, as far as this node has seen them; the
     * newest first. */
    uint32_t earlier[ACL_EARLIER_MAX], earlier_count;
    bool is_on, needs_password;
    bool may_all;     /* nothing is forbidden */
    bool may_operate; /* may run operator commands: @admin */
    bool is_kept;     /* during a reload: unchanged, and moved to the new list */
    uint64_t allowed[ACL_COMMANDS_MAX / 64];
    /* For these commands, the permission depends on the first argument. */
    uint64_t by_argument[ACL_COMMANDS_MAX / 64];
    uint32_t size;
    char words[]; /* the user's rules, each followed by a NUL */
};

/* Special values of `hash`. OPEN: everything is allowed, since nobody has changed the default user
 * yet. FILE: everything is allowed, since the client has sent a password of this node's
 * PasswordFile. NOBODY: nothing is allowed, since the user is gone. */
#define ACL_HASH_OPEN 0u
#define ACL_HASH_FILE UINT32_MAX
#define ACL_HASH_NOBODY (UINT32_MAX - 1)
extern const struct acl acl_of_password_file, acl_of_nobody;

/* A proof is the first 32 bits of a password's hash, or one of these. */
enum {
    ACL_PROOF_UNKNOWN,     /* below feature level 5; valid where no password is needed */
    ACL_PROOF_NONE,        /* `default` needed no password */
    ACL_PROOF_CERTIFICATE, /* a client certificate names the user */
    ACL_PROOF_GUEST,       /* a certificate that names no user, while there were none */
    ACL_PROOF_HASH_MIN,
};

struct users {
    struct acl **all; /* in the order of their names */
    uint32_t count;
    const struct acl *fallback; /* the default user; NULL: it may do everything */
};

/* Reads all users from the store. Unchanged ones are moved over from `before`, which the caller
 * releases next. */
void users_load(struct users *users, const struct kv *kv, const struct users *before);
void users_release(struct users *users);
/* NULL: no such user, or the default user has never been changed. */
struct acl *users_find(const struct users *users, const struct kv_argument *name);
/* Whether this is the name of the default user. Names are case-sensitive. */
bool acl_is_default_user(const struct kv_argument *name);
/* Whether a request with this ACL hash may be executed now. Sets `acl` to its user's; NULL:
 * everything is allowed. */
bool users_have(const struct users *users, uint64_t hash, const struct acl **acl);
/* Whether a client that authenticated as this user, with this proof, is still logged in. */
bool users_let_in(const struct users *users, const struct acl *acl, uint32_t proof);
/* Whether the user still has all permissions that it had when its hash was `hash`. */
bool acl_includes(const struct acl *acl, uint32_t hash);

/* Whether this is a password of the user. `proof`: what the connection is to keep of it. */
bool acl_accepts_password(const struct acl *acl, const struct kv_argument *password,
                          uint32_t *proof);
/* These return NULL, or Redis's NOPERM error. The first checks the command, the second the keys and
 * channels of its op. An op that lists keys is changed to list only those that may be read. */
const char *acl_check_command(const struct command *command, const struct command_input *input,
                              struct command_scratch *scratch);
const char *acl_check_op(const struct acl *acl, const struct command *command,
                         struct command_scratch *scratch, struct request *request);
/* Checks a request of the text protocol likewise. `denied`: as in struct command_scratch. */
const char *acl_check_text(const struct acl *acl, const struct request *request,
                           struct kv_argument *denied);
/* The reason that ACL LOG shows for an error of acl_check_*(): "command", "key" or "channel". */
const char *acl_denial_reason(const char *error);
extern const char acl_no_channel[]; /* NOPERM for a channel */
/* Whether the user may subscribe to a channel. A pattern must be one of those that the user has. */
bool acl_may_subscribe(const struct acl *acl, const struct kv_argument *channel, bool is_pattern);
/* Whether the user may read facts about nodes: has INFO, RAFTKV.STATUS or the commands of
 * operators. */
bool acl_may_monitor(const struct acl *acl);
/* Whether the user may read a key, and so get its keyspace notifications. */
bool acl_may_read(const struct acl *acl, const struct kv_argument *key);

/* The user's next rule that begins with one of the characters in `kinds`. `*at` is the cursor;
 * start with 0. NULL: no more. */
const char *acl_next_rule(const struct acl *acl, const char *kinds, uint32_t *at);
/* Returns NULL, or an error if `name` is no valid user name. Neither names nor patterns may have
 * spaces or control characters, so that each user fits on a line. */
const char *acl_check_name(const struct kv_argument *name);
/* Turns a rule of ACL SETUSER into the form of kv/types/acl.h; `size` 0: it changes nothing here.
 * `text` must have space for the rule and ACL_RULE_SPARE more bytes. Returns NULL, or the reason
 * for refusing it, mostly in Redis's words. */
#define ACL_RULE_SPARE 72u
const char *acl_parse_rule(const struct kv_argument *word, uint8_t *text, uint32_t *size);
