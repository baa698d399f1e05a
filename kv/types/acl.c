#include "kv/types/acl.h"

#include "kv/op/cost.h"

#define TEXT(text) ((struct kv_argument){ (const uint8_t *)(text), sizeof(text) - 1 })
#define NEW_USER "off -@all "

/* -- Rules ------------------------------------------------------------------------------------- */

static bool is_word(const struct kv_argument *word, const char *text)
{
    return word->size == strlen(text) && memcmp(word->bytes, text, word->size) == 0;
}

static bool has_front(const struct kv_argument *word, const char *front)
{
    return word->size >= strlen(front) && memcmp(word->bytes, front, strlen(front)) == 0;
}

/* Whether two rules are equal after prefixes of these lengths. */
static bool ends_like(const struct kv_argument *word, size_t word_front,
                      const struct kv_argument *old, size_t old_front)
{
    return word->size - word_front == old->size - old_front &&
           memcmp(word->bytes + word_front, old->bytes + old_front, old->size - old_front) == 0;
}

/* Whether a new rule about a command or category makes an older rule irrelevant. */
static bool overrules(const struct kv_argument *word, const struct kv_argument *old)
{
    if ((*old->bytes != '+' && *old->bytes != '-') || is_word(word, "+@all") ||
        is_word(word, "-@all"))
        return *old->bytes == '+' || *old->bytes == '-';
    return (old->size == word->size || (old->size > word->size && old->bytes[word->size] == '|')) &&
           memcmp(word->bytes + 1, old->bytes + 1, word->size - 1) == 0;
}

/* Whether a new rule removes this old one from the user. */
static bool replaces(const struct kv_argument *word, const struct kv_argument *old)
{
    const bool is_of_password = *old->bytes == '#' || is_word(old, "nopass");
    const bool is_of_keys = *old->bytes == '~' || *old->bytes == '%';

    if (is_word(word, "on") || is_word(word, "off"))
        return is_word(old, "on") || is_word(old, "off");
    if (is_word(word, "nopass") || is_word(word, "resetpass"))
        return is_of_password;
    if (is_word(word, "~*") || is_word(word, "resetkeys"))
        return is_of_keys;
    if (is_word(word, "&*") || is_word(word, "resetchannels"))
        return *old->bytes == '&';
    switch (*word->bytes) {
    case '#':
        return is_word(old, "nopass") || ends_like(word, 0, old, 0);
    case '!':
        return *old->bytes == '#' && ends_like(word, 1, old, 1);
    case '~':
        return is_of_keys && ends_like(word, 0, old, *old->bytes == '%' ? 2 : 0);
    case '+':
    case '-':
        return overrules(word, old);
    default:
        return ends_like(word, 0, old, 0);
    }
}

/* Whether a rule is stored. Those such as `resetkeys` and `!HASH` only remove other rules. */
static bool stays(const struct kv_argument *word)
{
    return *word->bytes != '!' && !has_front(word, "reset");
}

static bool has(const uint8_t *rules, uint32_t size, const struct kv_argument *wanted)
{
    for (uint32_t at = 0, end; at < size; at = end) {
        const uint8_t *space = (const uint8_t *)memchr(rules + at, ' ', size - at);
        end = (uint32_t)(space - rules) + 1;
        if (end - at - 1 == wanted->size && memcmp(rules + at, wanted->bytes, wanted->size) == 0)
            return true;
    }
    return false;
}

/* Redis's error for a rule that would have no effect; NULL if it has one. */
static const char *why_void(const uint8_t *rules, uint32_t size, const struct kv_argument *word)
{
    const struct kv_argument all_keys = TEXT("~*"), all_channels = TEXT("&*");
    uint8_t hash[KV_USER_HASH_SIZE] = "#";

    if ((*word->bytes == '~' || *word->bytes == '%') && !is_word(word, "~*") &&
        has(rules, size, &all_keys))
        return "ERR Error in ACL SETUSER: Adding a pattern after the * pattern (or the 'allkeys' "
               "flag) is not valid and does not have any effect. Try 'resetkeys' to start with an "
               "empty list of patterns";
    if (*word->bytes == '&' && !is_word(word, "&*") && has(rules, size, &all_channels))
        return "ERR Error in ACL SETUSER: Adding a pattern after the * pattern (or the "
               "'allchannels' flag) is not valid and does not have any effect. Try "
               "'resetchannels' to start with an empty list of channels";
    if (*word->bytes != '!')
        return NULL;
    memcpy(hash + 1, word->bytes + 1, word->size - 1);
    return has(rules, size, &(struct kv_argument){ hash, word->size })
               ? NULL
               : "ERR Error in ACL SETUSER: The password you are trying to remove from the user "
                 "does not exist";
}

/* Applies one rule to the `size` bytes of a user's rules, and returns their new size. */
static uint32_t change(uint8_t *rules, uint32_t size, const struct kv_argument *word)
{
    uint32_t kept = 0;

    for (uint32_t at = 0, end; at < size; at = end) {
        const uint8_t *space = (const uint8_t *)memchr(rules + at, ' ', size - at);
        end = (uint32_t)(space - rules) + 1;
        const struct kv_argument old = { rules + at, end - at - 1 };
        if (replaces(word, &old))
            continue;
        memmove(rules + kept, rules + at, end - at);
        kept += end - at;
    }
    if (stays(word)) {
        memcpy(rules + kept, word->bytes, word->size);
        kept += word->size;
        rules[kept++] = ' ';
    }
    return kept;
}

const char *kv_apply_acl_rule(uint8_t *rules, uint32_t *size, const struct kv_argument *word)
{
    if (is_word(word, "reset")) {
        *size = TEXT(NEW_USER).size;
        memcpy(rules, NEW_USER, *size);
        return NULL;
    }
    const char *refusal = why_void(rules, *size, word);
    if (refusal == NULL)
        *size = change(rules, *size, word);
    return refusal;
}

/* -- Ops --------------------------------------------------------------------------------------- */

static void notify_users(const struct kv *kv)
{
    const struct kv_observer *observer = kv->store->observer;

    if (observer != NULL && observer->on_users != NULL)
        observer->on_users(observer->context);
}

/* The rules that a user has before ACL SETUSER: the stored ones, or those of a new user. */
static struct kv_argument rules_of(const struct found *user, const struct kv_argument *name)
{
    if (user->item.version > 0)
        return (struct kv_argument){ user->item.value, user->item.value_size };
    return is_word(name, KV_DEFAULT_USER) ? TEXT(KV_DEFAULT_RULES) : TEXT(NEW_USER);
}

static void acl_setuser(struct kv *kv, const struct op_context *ctx)
{
    struct kv *users = kv_database_of(kv, KV_USERS);
    struct kv_argument name = { 0 }, word;
    struct found user;
    size_t offset = 0;

    kv->store->observed = NULL; /* users have no keyspace notifications */
    (void)kv_op_next(ctx->op, &offset, &name);
    (void)op_find(users, &name, &user);
    const struct kv_argument before = rules_of(&user, &name);
    const size_t room = before.size + ctx->op->arguments_size + sizeof KV_DEFAULT_RULES;
    uint8_t *rules = op_scratch(users, room);
    uint32_t size = before.size;
    const char *refusal = NULL;
    memcpy(rules, before.bytes, size);
    while (refusal == NULL && kv_op_next(ctx->op, &offset, &word))
        refusal = kv_apply_acl_rule(rules, &size, &word);
    if (refusal == NULL && size > KV_USER_RULES_BYTES_MAX)
        refusal = "ERR a user has at most 16384 bytes of rules";
    if (refusal != NULL) {
        op_reply_error_text(ctx, refusal);
    } else {
        op_write(users, &user.position, &(struct content){ .value = rules, .size = size });
        op_reply_plain(ctx, KV_REPLY_OK);
        notify_users(kv);
    }
    op_scratch_release(users, rules, room);
}

/* Whether all user names and rules have an allowed size, and neither spaces nor NULs. */
static bool users_are_valid(const struct kv_op *op)
{
    const bool are_names = op->opcode == KV_OP_ACL_DELUSER;
    struct kv_argument argument;
    size_t offset = 0;

    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++)
        if (argument.size == 0 || ((are_names || i == 0) && argument.size > KV_USER_NAME_MAX) ||
            memchr(argument.bytes, ' ', argument.size) != NULL ||
            memchr(argument.bytes, '\0', argument.size) != NULL ||
            (*argument.bytes == '!' && argument.size != KV_USER_HASH_SIZE))
            return false;
    return op->arguments_size <= KV_USER_RULES_BYTES_MAX;
}

/* Whether the op is `ACL SETUSER name off` for a user that exists, which needs no memory. */
static bool switches_off(const struct estimate *estimate)
{
    static const struct kv_argument off = { (const uint8_t *)"off", 3 };
    static const struct kv_argument first = { (const uint8_t *)KV_DEFAULT_USER,
                                              sizeof KV_DEFAULT_USER - 1 };
    struct found user;

    return estimate->op->count == 2 && op_is_same(&estimate->second, &off) &&
           (op_is_same(&estimate->key, &first) ||
            op_find(kv_database(estimate->kv, KV_USERS), &estimate->key, &user));
}

/* Changes of users may use the reserve, so that a user can be locked out however full the store
 * is. */
static void users_cost(const struct estimate *estimate)
{
    const struct kv_op *op = estimate->op;

    if (op->opcode == KV_OP_ACL_SETUSER && !switches_off(estimate))
        estimate->cost->memory_bytes = op->arguments_size + (uint64_t)op->count * COST_ITEM_BYTES;
    estimate->cost->uses_reserve = true;
    cost_replies(estimate, 0);
}

/* ACL_SETUSER username rule… (kv/types/acl.h) -> OK. */
OP_DEFINE(ACL_SETUSER, LEVEL(4), ACL(OP_WITHOUT_KEYS), .name = "acl_setuser",
          .flags = OP_CHANGES_USERS, .arguments = { .values = 1, .optional = KV_USER_WORDS_MAX },
          .is_valid = users_are_valid, .apply = acl_setuser, .cost = users_cost,
          .work = { .once = 32768 });

static void store_default(struct kv *users)
{
    const struct kv_argument name = TEXT(KV_DEFAULT_USER), rules = TEXT(KV_DEFAULT_RULES);
    struct found user;

    (void)op_find(users, &name, &user);
    op_write(users, &user.position, &(struct content){ .value = rules.bytes, .size = rules.size });
}

static void acl_deluser(struct kv *kv, const struct op_context *ctx)
{
    struct kv *users = kv_database_of(kv, KV_USERS);
    struct kv_argument name;
    struct found user;
    size_t offset = 0;
    int64_t count = 0;

    kv->store->observed = NULL;
    while (kv_op_next(ctx->op, &offset, &name)) {
        if (!op_find(users, &name, &user))
            continue;
        op_remove(users, &user.position);
        count++;
    }
    if (count > 0 && users->keys == 0 && (ctx->op->options & DELUSER_KEEP_DEFAULT) != 0)
        store_default(users);
    op_reply_number(ctx, count);
    if (count > 0)
        notify_users(kv);
}

/* ACL_DELUSER username… -> how many users were deleted. */
OP_DEFINE(ACL_DELUSER, LEVEL(4), ACL(OP_WITHOUT_KEYS), .name = "acl_deluser",
          .flags = OP_CHANGES_USERS,
          .arguments = { .values = 1, .optional = KV_USER_WORDS_MAX - 1 },
          .options = DELUSER_KEEP_DEFAULT, .is_valid = users_are_valid, .apply = acl_deluser,
          .cost = users_cost);

/* -- All of them ------------------------------------------------------------------------------- */

struct visitor {
    void (*visit)(void *context, const struct kv_user *user);
    void *context;
};

static void on_key(void *context, const uint8_t *key, size_t key_size, const struct kv_value *value)
{
    const struct visitor *visitor = (const struct visitor *)context;
    const struct kv_user user = {
        .name = { key, (uint32_t)key_size },
        .rules = { value->bytes, value->size },
        .version = value->version,
    };

    visitor->visit(visitor->context, &user);
}

void kv_each_user(const struct kv *kv, void (*visit)(void *context, const struct kv_user *user),
                  void *context)
{
    const struct kv *users = kv_database(kv, KV_USERS);
    struct visitor visitor = { visit, context };

    for (uint32_t slot = 0; slot < KV_SLOTS && users->keys > 0; slot++)
        for (uint64_t cursor = 0; (cursor = kv_scan(users, slot, cursor, on_key, &visitor)) != 0;)
            ;
}
