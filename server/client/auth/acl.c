#include "server/client/auth/acl.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/glob.h"
#include "server/base/sha256.h"
#include "server/client/auth/acl_categories.h"
#include "server/client/redis/arguments.h"
#include "server/client/script_op.h"

static const char no_key[] =
    "NOPERM this user has no permissions to access one of the keys used as arguments";
static const char no_text_key[] = "this user may not use this key";
const char acl_no_channel[] =
    "NOPERM this user has no permissions to access one of the channels used as arguments";

const struct acl acl_of_password_file = { .name = KV_DEFAULT_USER,
                                          .hash = ACL_HASH_FILE,
                                          .is_on = true,
                                          .may_all = true,
                                          .may_operate = true };
const struct acl acl_of_nobody = { .hash = ACL_HASH_NOBODY, .needs_password = true };

/* -- Words ------------------------------------------------------------------------------------- */

const char *acl_next_rule(const struct acl *acl, const char *kinds, uint32_t *at)
{
    while (*at < acl->size) {
        const char *word = acl->words + *at;
        *at += (uint32_t)strlen(word) + 1;
        if (strchr(kinds, *word) != NULL)
            return word;
    }
    return NULL;
}

static bool has_word(const struct acl *acl, const char *wanted)
{
    const char *word;
    uint32_t at = 0;

    while ((word = acl_next_rule(acl, (char[]){ *wanted, '\0' }, &at)) != NULL)
        if (strcmp(word, wanted) == 0)
            return true;
    return false;
}

/* What a word about keys allows. `pattern`: set to its pattern. */
static uint32_t access_of(const char *word, const char **pattern)
{
    const bool is_plain = *word == '~';

    *pattern = word + (is_plain ? 1 : 3);
    return is_plain ? OP_UPDATES : word[1] == 'R' ? OP_READS : OP_WRITES;
}

/* What all words with this very pattern allow together: "%R~a* %W~a*" is "~a*". */
static uint32_t access_to(const struct acl *acl, const char *wanted)
{
    const char *word, *pattern;
    uint32_t at = 0, access = 0;

    while ((word = acl_next_rule(acl, "~%", &at)) != NULL) {
        const uint32_t allowed = access_of(word, &pattern);
        if (strcmp(pattern, wanted) == 0)
            access |= allowed;
    }
    return access;
}

/* Whether a rule such as "+config|get" is about this command. Who bans SET bans RAFTKV.CAS too. */
static bool is_about(const char *rule, const struct command *command,
                     const struct kv_argument *first)
{
    const size_t size = strlen(command->name);
    const char *model = *rule == '-' ? command->acl_model : NULL;

    if (model != NULL && strcmp(rule + 1, model) == 0)
        return true;
    if (rule[1] == '@')
        return strcmp(rule, "+@all") == 0 || strcmp(rule, "-@all") == 0 ||
               command_is_in(command, first, rule + 2);
    if (strncmp(rule + 1, command->name, size) != 0)
        return false;
    return rule[1 + size] == '\0' ||
           (rule[1 + size] == '|' && first != NULL && argument_is(first, rule + 2 + size));
}

/* `first`: the argument after the command's name; or NULL. */
static bool may_run(const struct acl *acl, const struct command *command,
                    const struct kv_argument *first)
{
    bool is_allowed = false;
    const char *rule;
    uint32_t at = 0;

    while ((rule = acl_next_rule(acl, "+-", &at)) != NULL)
        if (is_about(rule, command, first))
            is_allowed = *rule == '+';
    return is_allowed;
}

static bool depends_on_argument(const struct acl *acl, const struct command *command)
{
    const size_t size = strlen(command->name);
    const char *rule;
    uint32_t at = 0;

    while ((rule = acl_next_rule(acl, "+-", &at)) != NULL)
        if (strncmp(rule + 1, command->name, size) == 0 && rule[1 + size] == '|')
            return true;
    return command_has_subcommands(command->name);
}

static void look_up_commands(struct acl *acl)
{
    /* Stands for what the text protocol alone has: member, transfer, snapshot. */
    static const struct command operating = {
        .name = "(operating)", .words = "", .flags = COMMAND_ADMIN, .group = "server"
    };
    uint32_t at = 0;

    for (size_t i = 0; command_at(i) != NULL; i++) {
        assert(i < ACL_COMMANDS_MAX);
        if (may_run(acl, command_at(i), NULL))
            acl->allowed[i / 64] |= UINT64_C(1) << i % 64;
        if (depends_on_argument(acl, command_at(i)))
            acl->by_argument[i / 64] |= UINT64_C(1) << i % 64;
    }
    acl->may_operate = may_run(acl, &operating, NULL);
    acl->may_all = has_word(acl, "~*") && has_word(acl, "&*") && has_word(acl, "+@all") &&
                   acl_next_rule(acl, "-", &at) == NULL;
}

/* -- Whether a change takes anything away ------------------------------------------------------ */

static bool keeps_command(const struct acl *now, const struct acl *before,
                          const struct command *command, const struct kv_argument *first)
{
    return !may_run(before, command, first) || may_run(now, command, first);
}

/* Those that the rules of `named` name: "+select|0". */
static bool keeps_arguments(const struct acl *now, const struct acl *before,
                            const struct acl *named)
{
    const char *rule;
    uint32_t at = 0;

    while ((rule = acl_next_rule(named, "+-", &at)) != NULL) {
        const char *bar = strchr(rule, '|');
        if (bar == NULL)
            continue;
        const struct kv_argument name = { (const uint8_t *)rule + 1, (uint32_t)(bar - rule - 1) };
        const struct kv_argument first = { (const uint8_t *)bar + 1, (uint32_t)strlen(bar + 1) };
        const struct command *command = command_find(&name);
        if (command != NULL && !keeps_command(now, before, command, &first))
            return false;
    }
    return true;
}

static bool keeps_commands(const struct acl *now, const struct acl *before)
{
    struct kv_argument subcommand;

    for (size_t i = 0; i < ACL_COMMANDS_MAX / 64; i++)
        if ((before->allowed[i] & ~now->allowed[i]) != 0)
            return false;
    for (size_t i = 0; command_at(i) != NULL; i++)
        for (size_t k = 0; command_subcommand_at(command_at(i)->name, k, &subcommand); k++)
            if (!keeps_command(now, before, command_at(i), &subcommand))
                return false;
    return (now->may_operate || !before->may_operate) && keeps_arguments(now, before, now) &&
           keeps_arguments(now, before, before);
}

/* Of all wider patterns, only "*" is known to include another one. */
static bool keeps_patterns(const struct acl *now, const struct acl *before)
{
    const char *word, *pattern;
    uint32_t at = 0;

    while ((word = acl_next_rule(before, "&", &at)) != NULL)
        if (!has_word(now, word) && !has_word(now, "&*"))
            return false;
    for (at = 0; (word = acl_next_rule(before, "~%", &at)) != NULL;) {
        (void)access_of(word, &pattern);
        const uint32_t had = access_to(before, pattern);
        if ((had & ~access_to(now, pattern)) != 0 && (had & ~access_to(now, "*")) != 0)
            return false;
    }
    return true;
}

/* `before` NULL: the default user, as it is at first. */
static void inherit_marks(struct acl *now, const struct acl *before)
{
    if (!now->may_all &&
        (before == NULL || !keeps_commands(now, before) || !keeps_patterns(now, before)))
        return;
    now->earlier[now->earlier_count++] = before == NULL ? ACL_HASH_OPEN : before->hash;
    for (uint32_t i = 0; before != NULL && i < before->earlier_count; i++)
        if (now->earlier_count < ACL_EARLIER_MAX)
            now->earlier[now->earlier_count++] = before->earlier[i];
}

bool acl_includes(const struct acl *acl, uint32_t mark)
{
    for (uint32_t i = 0; i < acl->earlier_count; i++)
        if (acl->earlier[i] == mark)
            return true;
    return acl->hash == mark;
}

/* -- Users ------------------------------------------------------------------------------------- */

/* Takes about 0.1 ms, since it looks at each command. */
static struct acl *read_user(const struct kv_user *user, uint32_t mark)
{
    struct acl *acl = calloc(1, sizeof *acl + user->rules.size);

    if (acl == NULL)
        abort();
    memcpy(acl->name, user->name.bytes, user->name.size);
    acl->hash = mark;
    acl->size = user->rules.size;
    for (uint32_t i = 0; i < acl->size; i++)
        acl->words[i] = user->rules.bytes[i] == ' ' ? '\0' : (char)user->rules.bytes[i];
    acl->is_on = has_word(acl, "on");
    acl->needs_password = !has_word(acl, "nopass");
    look_up_commands(acl);
    return acl;
}

static int by_name(const void *left, const void *right)
{
    const struct acl *const *a = left, *const *b = right;

    return strcmp((*a)->name, (*b)->name);
}

static int compare_name(const void *name, const void *right)
{
    const struct acl *const *user = right;

    return strcmp(name, (*user)->name);
}

struct acl *users_find(const struct users *users, const struct kv_argument *name)
{
    char text[KV_USER_NAME_MAX + 1] = "";

    if (users->count == 0 || name->size > KV_USER_NAME_MAX ||
        memchr(name->bytes, '\0', name->size) != NULL)
        return NULL;
    memcpy(text, name->bytes, name->size);
    struct acl **found = bsearch(text, users->all, users->count, sizeof *found, compare_name);
    return found == NULL ? NULL : *found;
}

bool acl_is_default_user(const struct kv_argument *name)
{
    return name->size == strlen(KV_DEFAULT_USER) &&
           memcmp(name->bytes, KV_DEFAULT_USER, name->size) == 0;
}

struct load {
    struct users *users;
    const struct users *before;
};

static void add_user(void *context, const struct kv_user *user)
{
    const struct load *load = context;
    struct users *users = load->users;
    const uint32_t mark = (uint32_t)(1 + user->version % (ACL_HASH_NOBODY - 1));
    struct acl *before = users_find(load->before, &user->name), *acl = before;
    struct acl **all = realloc(users->all, (users->count + 1) * sizeof *all);

    if (all == NULL)
        abort();
    if (before != NULL && before->hash == mark) {
        before->is_kept = true;
    } else {
        acl = read_user(user, mark);
        if (before != NULL || acl_is_default_user(&user->name))
            inherit_marks(acl, before);
    }
    users->all = all;
    users->all[users->count++] = acl;
}

void users_load(struct users *users, const struct kv *kv, const struct users *before)
{
    static const struct kv_argument fallback = { (const uint8_t *)KV_DEFAULT_USER,
                                                 sizeof KV_DEFAULT_USER - 1 };
    struct load load = { users, before };

    *users = (struct users){ 0 };
    kv_each_user(kv, add_user, &load);
    if (users->count > 0)
        qsort(users->all, users->count, sizeof *users->all, by_name);
    users->fallback = users_find(users, &fallback);
}

void users_release(struct users *users)
{
    for (uint32_t i = 0; i < users->count; i++) {
        if (!users->all[i]->is_kept)
            free(users->all[i]);
        else
            users->all[i]->is_kept = false;
    }
    free(users->all);
    *users = (struct users){ 0 };
}

bool users_have(const struct users *users, uint64_t mark, const struct acl **acl)
{
    const uint32_t of_user = (uint32_t)mark, proof = (uint32_t)(mark >> 32);

    *acl = NULL;
    if (of_user == ACL_HASH_FILE)
        return true;
    if (of_user == ACL_HASH_OPEN && users->fallback == NULL)
        return users_let_in(users, NULL, proof);
    for (uint32_t i = 0; i < users->count && *acl == NULL; i++)
        if (users->all[i]->hash == of_user)
            *acl = users->all[i];
    if (*acl != NULL) /* the client's node has looked at the proof */
        return (*acl)->is_on;
    for (uint32_t i = 0; i < users->count && *acl == NULL; i++)
        if (acl_includes(users->all[i], of_user))
            *acl = users->all[i];
    return *acl != NULL && users_let_in(users, *acl, proof);
}

static uint32_t proof_of(const char *hash)
{
    char digits[9] = "";

    memcpy(digits, hash, sizeof digits - 1);
    const uint32_t proof = (uint32_t)strtoul(digits, NULL, 16);
    return proof < ACL_PROOF_HASH_MIN ? ACL_PROOF_HASH_MIN : proof;
}

bool acl_accepts_password(const struct acl *acl, const struct kv_argument *password,
                          uint32_t *proof)
{
    char given[SHA256_TEXT_SIZE + 2] = "#";
    bool is_right = !acl->needs_password;
    const char *word;
    uint32_t at = 0;

    sha256_text(password->bytes, password->size, given + 1);
    while ((word = acl_next_rule(acl, "#", &at)) != NULL) {
        uint8_t differs = 0;
        for (size_t i = 0; i <= SHA256_TEXT_SIZE; i++) /* takes equally long for all */
            differs |= (uint8_t)(word[i] ^ given[i]);
        is_right |= differs == 0;
    }
    *proof = proof_of(given + 1);
    return is_right && acl->is_on;
}

bool users_let_in(const struct users *users, const struct acl *acl, uint32_t proof)
{
    const char *word;
    uint32_t at = 0;

    if (proof == ACL_PROOF_GUEST)
        return users->count == 0;
    if (acl == NULL)
        return true;
    if (!acl->is_on || !acl->needs_password || proof == ACL_PROOF_CERTIFICATE)
        return acl->is_on;
    while ((word = acl_next_rule(acl, "#", &at)) != NULL)
        if (proof_of(word + 1) == proof)
            return true;
    return false;
}

/* -- Commands ---------------------------------------------------------------------------------- */

const char *acl_check_command(const struct command *command, const struct command_input *input,
                              struct command_scratch *scratch)
{
    static const char front[] = "NOPERM this user has no permissions to run the '";
    const struct acl *acl = input->acl;

    if (acl == NULL || acl->may_all || (command->flags & COMMAND_NO_AUTH) != 0)
        return NULL;
    const size_t i = command_number(command);
    const uint64_t bit = UINT64_C(1) << i % 64;
    if ((acl->by_argument[i / 64] & bit) != 0 && input->count > 1
            ? may_run(acl, command, &input->arguments[1])
            : (acl->allowed[i / 64] & bit) != 0)
        return NULL;
    const struct kv_argument word = input->count > 1 && command_has_subcommands(command->name)
                                        ? input->arguments[1]
                                        : (struct kv_argument){ (const uint8_t *)"", 0 };
    const int size = snprintf(scratch->error, sizeof scratch->error, "%s%s%s%.*s' command", front,
                              command->name, word.size > 0 ? "|" : "",
                              word.size > 100 ? 100 : (int)word.size, (const char *)word.bytes);
    scratch->denied =
        (struct kv_argument){ (const uint8_t *)scratch->error + strlen(front),
                              (uint32_t)((size_t)size - strlen(front) - strlen("' command")) };
    return scratch->error;
}

static bool may_run_named(const struct acl *acl, const char *name)
{
    const struct kv_argument argument = { (const uint8_t *)name, (uint32_t)strlen(name) };
    const size_t i = command_number(command_find(&argument));

    return (acl->allowed[i / 64] >> i % 64 & 1) != 0;
}

bool acl_may_monitor(const struct acl *acl)
{
    return acl == NULL || acl->may_all || acl->may_operate || may_run_named(acl, "info") ||
           may_run_named(acl, "raftkv.status");
}

/* -- Keys and channels ------------------------------------------------------------------------- */

static bool fits(const char *pattern, const struct kv_argument *text)
{
    struct glob glob = { (const uint8_t *)pattern, (uint32_t)strlen(pattern), UINT64_MAX };

    return glob_matches(&glob, text->bytes, text->size);
}

/* As in Redis, one pattern must allow all of `access`. 0: any will do. */
static bool may_touch(const struct acl *acl, const struct kv_argument *key, uint32_t access)
{
    const char *word, *pattern;
    uint32_t at = 0;

    while ((word = acl_next_rule(acl, "~%", &at)) != NULL) {
        const uint32_t lacking = access & ~access_of(word, &pattern);
        if ((lacking != access || access == 0) && fits(pattern, key) &&
            (lacking == 0 || (access_to(acl, pattern) & lacking) != 0))
            return true;
    }
    return false;
}

static bool may_read_all(const struct acl *acl)
{
    return (access_to(acl, "*") & OP_READS) != 0;
}

bool acl_may_read(const struct acl *acl, const struct kv_argument *key)
{
    return acl == NULL || acl->may_all || may_touch(acl, key, OP_READS);
}

bool acl_may_subscribe(const struct acl *acl, const struct kv_argument *channel, bool is_pattern)
{
    const char *word;
    uint32_t at = 0;

    if (acl == NULL || acl->may_all)
        return true;
    while ((word = acl_next_rule(acl, "&", &at)) != NULL)
        if (strcmp(word, "&*") == 0 ||
            (is_pattern ? strlen(word + 1) == channel->size &&
                              memcmp(word + 1, channel->bytes, channel->size) == 0
                        : fits(word + 1, channel)))
            return true;
    return false;
}

/* What the user needs for argument `i` of the op, which is a key: OP_READS, OP_WRITES or both. 0: either. */
static uint32_t access_by(const struct kv_op *op, uint32_t i)
{
    const struct kv_op_def *def = kv_op_def(op->opcode);
    const uint32_t access = i > 0 && def->acl[1] != 0 ? def->acl[1] : def->acl[0];

    return (access & OP_UPDATES) | ((op->options & def->get_option) != 0 ? OP_READS : 0);
}

/* EVAL: the source, then as many keys as the first number says. */
static bool may_run_on_keys(const struct acl *acl, const struct kv_op *script,
                            struct kv_argument *key, struct steps *steps)
{
    const uint32_t access = (script->options & SCRIPT_READS_ONLY) != 0 ? OP_READS : OP_UPDATES;
    size_t offset = 0;

    (void)kv_op_next(script, &offset, key);
    for (int64_t i = 0; i < script->numbers[0] && kv_op_next(script, &offset, key); i++) {
        (void)steps_piece(steps, key->size + acl->size);
        if (!may_touch(acl, key, access))
            return false;
    }
    return true;
}

/* SCAN and KEYS: behind the client's pattern come those of the user (kv/op/op.h). */
static const char *narrow(const struct acl *acl, struct command_scratch *scratch,
                          struct request *request)
{
    static const struct kv_argument any = { (const uint8_t *)"*", 1 };
    static const struct kv_argument none = { (const uint8_t *)"[", 1 }; /* matches no key */
    const char *word, *pattern;
    uint32_t at = 0, count = 0;

    if (scratch->op.count == 0)
        command_add(scratch, &any);
    while ((word = acl_next_rule(acl, "~%", &at)) != NULL) {
        if ((access_of(word, &pattern) & OP_READS) == 0)
            continue;
        command_add(scratch,
                    &(struct kv_argument){ (const uint8_t *)pattern, (uint32_t)strlen(pattern) });
        count++;
    }
    if (count == 0)
        command_add(scratch, &none);
    return op_make(scratch, request);
}

const char *acl_check_op(const struct acl *acl, const struct command *command,
                         struct command_scratch *scratch, struct request *request)
{
    const struct kv_op *op = &request->op;
    struct kv_argument *argument = &scratch->denied;
    size_t offset = 0;

    if (acl == NULL || acl->may_all || request->type == REQUEST_SCRIPTS)
        return NULL;
    *argument = (struct kv_argument){ (const uint8_t *)"*", 1 };
    if (request->type == REQUEST_SCRIPT)
        return may_run_on_keys(acl, op, argument, scratch->steps) ? NULL : no_key;
    const uint32_t needed = kv_op_def(op->opcode)->acl[0];
    if (needed == OP_ON_CHANNEL) {
        (void)kv_op_next(op, &offset, argument);
        return acl_may_subscribe(acl, argument, false) ? NULL : acl_no_channel;
    }
    if ((needed & OP_ON_ALL_KEYS) != 0)
        return (needed & OP_UPDATES & ~access_to(acl, "*")) == 0 ? NULL : no_key;
    if (needed == OP_LISTS_KEYS)
        return may_read_all(acl) ? NULL : narrow(acl, scratch, request);
    for (uint32_t i = 0; kv_op_next(op, &offset, argument); i++) {
        (void)steps_piece(scratch->steps, argument->size + acl->size);
        if (kv_op_has_key_at(op, i) &&
            (!may_touch(acl, argument, access_by(op, i) | command->acl_access) ||
             (kv_is_changes(argument) && !may_read_all(acl)))) /* it names all keys */
            return no_key;
    }
    return NULL;
}

/* The command of Redis that an op of the text protocol stands for. */
static const char *command_name_of(enum kv_opcode opcode)
{
    const struct kv_op_def *def = kv_op_def(opcode);

    return def->acl_name != NULL ? def->acl_name : def->name;
}

/* NULL, or the command that the user may not run. */
static const char *find_denied(const struct acl *acl, const struct request *request)
{
    switch (request->type) {
    case REQUEST_OP: {
        const char *name = command_name_of(request->op.opcode);
        return may_run_named(acl, name) ? NULL : name;
    }
    case REQUEST_VERSION: /* HELLO tells as much */
        return NULL;
    case REQUEST_STATUS:
        return acl_may_monitor(acl) ? NULL : "status";
    case REQUEST_MEMBERS:
        return acl_may_monitor(acl) || may_run_named(acl, "role") || may_run_named(acl, "sentinel")
                   ? NULL
                   : "members";
    case REQUEST_SNAPSHOT:
    case REQUEST_SNAPSHOT_SAVE:
        return acl->may_operate ? NULL : "snapshot";
    default:
        return acl->may_operate ? NULL : request->type == REQUEST_TRANSFER ? "transfer" : "member";
    }
}

const char *acl_check_text(const struct acl *acl, const struct request *request,
                           struct kv_argument *denied)
{
    size_t offset = 0;

    if (acl == NULL || acl->may_all)
        return NULL;
    const char *name = find_denied(acl, request);
    if (name != NULL) {
        *denied = (struct kv_argument){ (const uint8_t *)name, (uint32_t)strlen(name) };
        return "this user may not run this command";
    }
    if (request->type != REQUEST_OP)
        return NULL;
    (void)kv_op_next(&request->op, &offset, denied);
    return may_touch(acl, denied, access_by(&request->op, 0)) ? NULL : no_text_key;
}

const char *acl_denial_reason(const char *error)
{
    return error == no_key || error == no_text_key ? "key"
           : error == acl_no_channel               ? "channel"
                                                   : "command";
}

/* -- Reading the words of ACL SETUSER ---------------------------------------------------------- */

static const char unknown_command[] = "Unknown command or category name in ACL";
static const char syntax_error[] = "Syntax error";

static const char *read_password(const struct kv_argument *word, uint8_t *text, uint32_t *size)
{
    const bool is_removed = *word->bytes == '<' || *word->bytes == '!';
    const uint8_t *hash = word->bytes + 1;

    if (*word->bytes == '>' || *word->bytes == '<') {
        sha256_text(hash, word->size - 1, (char *)text + 1);
    } else {
        bool is_hash = word->size == SHA256_TEXT_SIZE + 1;
        for (uint32_t i = 1; i < word->size && is_hash; i++)
            is_hash = (word->bytes[i] >= '0' && word->bytes[i] <= '9') ||
                      (word->bytes[i] >= 'a' && word->bytes[i] <= 'f');
        if (!is_hash)
            return "The password hash must be exactly 64 characters and contain only lowercase "
                   "hexadecimal characters";
        memcpy(text + 1, hash, SHA256_TEXT_SIZE);
    }
    *text = is_removed ? '!' : '#';
    *size = SHA256_TEXT_SIZE + 1;
    return NULL;
}

/* %R~ %W~ %RW~ */
static const char *read_keys(const struct kv_argument *word, uint8_t *text, uint32_t *size)
{
    uint32_t i = 1;
    bool reads = false, writes = false;

    for (; i < word->size && word->bytes[i] != '~'; i++) {
        const uint8_t letter = word->bytes[i] & 0xdfu;
        if ((letter != 'R' || reads) && (letter != 'W' || writes))
            return syntax_error;
        reads |= letter == 'R';
        writes |= letter == 'W';
    }
    if (i == word->size || (!reads && !writes))
        return syntax_error;
    const char *front = reads && writes ? "~" : reads ? "%R~" : "%W~";
    memcpy(text, front, strlen(front));
    memcpy(text + strlen(front), word->bytes + i + 1, word->size - i - 1);
    *size = (uint32_t)strlen(front) + word->size - i - 1;
    return NULL;
}

static bool is_category(const char *name)
{
    for (size_t i = 0; command_categories[i] != NULL; i++)
        if (strcmp(name, command_categories[i]) == 0)
            return true;
    return strcmp(name, "all") == 0;
}

/* What follows the bar in a rule. A mistyped ban would ban nothing, so it must be a subcommand that
 * there is. Of other commands, a first argument may be allowed: "+select|0". */
static const char *read_subcommand(bool is_ban, const char *name, const struct kv_argument *word)
{
    const uint8_t *bar = memchr(word->bytes, '|', word->size);
    const struct kv_argument first = { word->bytes,
                                       bar == NULL ? word->size : (uint32_t)(bar - word->bytes) };

    if (bar != NULL)
        return !is_ban && command_has_subcommand(name, &first)
                   ? "Allowing first-arg of a subcommand is not supported"
                   : unknown_command;
    if (!is_ban && word->size == 0)
        return syntax_error;
    return command_has_subcommand(name, word) || (!is_ban && !command_has_subcommands(name))
               ? NULL
               : unknown_command;
}

/* +name -name +@category +name|word */
static const char *read_command(uint8_t *text, uint32_t size)
{
    char name[64];
    const uint8_t *bar = memchr(text, '|', size);
    const uint32_t name_size = (uint32_t)(bar == NULL ? size : (uint32_t)(bar - text)) - 1;
    const struct kv_argument command = { text + 1, name_size };

    for (uint32_t i = 1; i < size; i++)
        text[i] = text[i] >= 'A' && text[i] <= 'Z' ? text[i] | 0x20u : text[i];
    if (name_size == 0 || name_size >= sizeof name)
        return unknown_command;
    memcpy(name, text + 1, name_size);
    name[name_size] = '\0';
    const bool is_known = *name == '@' ? is_category(name + 1) : command_find(&command) != NULL;
    if ((!is_known && !command_is_elsewhere(name)) || (*name == '@' && bar != NULL))
        return unknown_command;
    if (bar == NULL)
        return NULL;
    return read_subcommand(*text == '-', name,
                           &(struct kv_argument){ bar + 1, size - name_size - 2 });
}

static bool is_word(const struct kv_argument *word)
{
    for (uint32_t i = 0; i < word->size; i++)
        if (word->bytes[i] <= ' ' || word->bytes[i] == 0x7f)
            return false;
    return true;
}

const char *acl_check_name(const struct kv_argument *name)
{
    if (name->size == 0 || name->size > KV_USER_NAME_MAX)
        return "ERR the name of a user has 1 to 256 bytes";
    return is_word(name) ? NULL : "ERR Usernames can't contain spaces or null characters";
}

const char *acl_parse_rule(const struct kv_argument *word, uint8_t *text, uint32_t *size)
{
    static const char *const others[][2] = {
        { "on", "on" },
        { "off", "off" },
        { "nopass", "nopass" },
        { "reset", "reset" },
        { "resetpass", "resetpass" },
        { "resetkeys", "resetkeys" },
        { "resetchannels", "resetchannels" },
        { "allkeys", "~*" },
        { "allchannels", "&*" },
        { "allcommands", "+@all" },
        { "nocommands", "-@all" },
        { "alldbs", "" },           /* of Valkey: every user has all databases */
        { "clearselectors", "" },   /* there are none */
        { "sanitize-payload", "" }, /* of RESTORE, which is not here */
        { "skip-sanitize-payload", "" },
    };

    if (word->size == 0)
        return syntax_error;
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (argument_is(word, others[i][0])) {
            *size = (uint32_t)strlen(others[i][1]);
            memcpy(text, others[i][1], *size);
            return NULL;
        }
    if (*word->bytes == '(')
        return "There are no selectors: make a user for each of them";
    if (strchr("><#!", *word->bytes) != NULL)
        return read_password(word, text, size);
    if (!is_word(word))
        return syntax_error;
    memcpy(text, word->bytes, word->size);
    *size = word->size;
    switch (*word->bytes) {
    case '%':
        return read_keys(word, text, size);
    case '~':
    case '&':
        return NULL;
    case '+':
    case '-':
        return read_command(text, *size);
    default:
        return syntax_error;
    }
}
