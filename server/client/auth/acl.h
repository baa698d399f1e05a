/* What the users of the cluster may do: the words of kv/types/acl.h, applied to requests.
 *
 * The store has the users, and clients_change_users() reads them after each change. So a node knows
 * them as they are at the entry that it has applied. What one node has allowed, another carries
 * out: the leader, or this node when it has applied more. So a request has the mark of the rights by
 * which it was allowed, and is refused if the user has lost any of them since, or if the client's login
 * no longer holds. A change that only gives, such as another password, refuses nothing.
 *
 *     bits 0 to 31     the user, as it was after one change: `mark` of struct acl
 *     bits 32 to 63    the proof: by what the client has logged in */
#pragma once

#include "kv/types/acl.h"
#include "server/client/request.h"

struct command;
struct command_input;
struct command_scratch;

#define ACL_COMMANDS_MAX 512u
/* A request is refused if its user was changed more often while it was under way. */
#define ACL_EARLIER_MAX 16u

struct acl {
    char name[KV_USER_NAME_MAX + 1];
    uint32_t hash; /* others for each user, and after each change */
    /* The marks of the user since it last lost a right, as far as this node has seen them; the newest
     * first. */
    uint32_t earlier[ACL_EARLIER_MAX], earlier_count;
    bool is_on, needs_password;
    bool may_all;     /* nothing is forbidden */
    bool may_operate; /* commands of operators: @admin */
    bool is_kept;     /* while others are loaded: it has not changed */
    uint64_t allowed[ACL_COMMANDS_MAX / 64];
    /* For these commands, the answer depends on the first argument. */
    uint64_t by_argument[ACL_COMMANDS_MAX / 64];
    uint32_t size;
    char words[]; /* a NUL after each */
};

/* The marks of who may do everything: nobody has changed the default user yet; or the client has
 * sent a password of this node's PasswordFile, whatever the users are. And of who may do nothing,
 * since the user is gone. */
#define ACL_HASH_OPEN 0u
#define ACL_HASH_FILE UINT32_MAX
#define ACL_HASH_NOBODY (UINT32_MAX - 1)
extern const struct acl acl_of_password_file, acl_of_nobody;

/* A proof is the first 32 bits of a password's hash, or one of these. */
enum {
    ACL_PROOF_UNKNOWN,     /* below feature level 5: it will do where no password is needed */
    ACL_PROOF_NONE,        /* `default` has needed no password */
    ACL_PROOF_CERTIFICATE, /* it names the user */
    ACL_PROOF_GUEST,       /* it names no user, and there were none */
    ACL_PROOF_HASH_MIN,
};

struct users {
    struct acl **all; /* in the order of their names */
    uint32_t count;
    const struct acl *fallback; /* the default user; NULL: it may do everything */
};

/* Reads all users of the store. Those that are as `before` are taken from there: release that next. */
void users_load(struct users *users, const struct kv *kv, const struct users *before);
void users_release(struct users *users);
/* NULL: there is none, or the default user is as it was at first. */
struct acl *users_find(const struct users *users, const struct kv_argument *name);
/* Names of users differ by upper and lower case. */
bool acl_is_default_user(const struct kv_argument *name);
/* Whether a request with this mark may be carried out now. `rights`: set to those of its user; NULL:
 * all. */
bool users_have(const struct users *users, uint64_t hash, const struct acl **acl);
/* Whether who has logged in by this proof, as the user with these rights, is still let in. */
bool users_let_in(const struct users *users, const struct acl *acl, uint32_t proof);
/* Whether the user still has all that it had with this mark. */
bool acl_includes(const struct acl *acl, uint32_t hash);

/* Whether this is a password of the user. `proof`: what the connection is to keep of it. */
bool acl_accepts_password(const struct acl *acl, const struct kv_argument *password,
                          uint32_t *proof);
/* These return NULL, or an error in Redis's words. The first is about the command, the second about
 * the keys and channels of the call that it makes. A call that lists keys is changed to one that
 * lists only those that may be read. */
const char *acl_check_command(const struct command *command, const struct command_input *input,
                              struct command_scratch *scratch);
const char *acl_check_op(const struct acl *acl, const struct command *command,
                         struct command_scratch *scratch, struct request *request);
/* The same for a request of the text protocol. `denied`: as in struct command_scratch. */
const char *acl_check_text(const struct acl *acl, const struct request *request,
                           struct kv_argument *denied);
/* What an error of these three is about, as ACL LOG says it: "command", "key" or "channel". */
const char *acl_denial_reason(const char *error);
extern const char acl_no_channel[]; /* the error */
/* Whether the user may subscribe to a channel. A pattern must be one of those that the user has. */
bool acl_may_subscribe(const struct acl *acl, const struct kv_argument *channel, bool is_pattern);
/* Whether the user may read facts about nodes: has INFO, RAFTKV.STATUS or the commands of
 * operators. */
bool acl_may_monitor(const struct acl *acl);
/* Whether the user may read a key, and so hear of its events. */
bool acl_may_read(const struct acl *acl, const struct kv_argument *key);

/* The next of the words that begin with one of `kinds`, from `*at` on; begin with 0. NULL: none. */
const char *acl_next_rule(const struct acl *acl, const char *kinds, uint32_t *at);
/* Returns NULL, or the error if it is no name of a user. Neither names nor patterns have spaces or
 * control characters: so lists of users are lines. */
const char *acl_check_name(const struct kv_argument *name);
/* Turns a word of ACL SETUSER into that of kv/types/acl.h; `size` 0: it changes nothing here. `text` has
 * room for it and ACL_RULE_SPARE more bytes. Returns NULL, or the reason, mostly in Redis's
 * words. */
#define ACL_RULE_SPARE 72u
const char *acl_parse_rule(const struct kv_argument *word, uint8_t *text, uint32_t *size);
