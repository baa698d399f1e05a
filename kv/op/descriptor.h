/* Descriptors: all that the rest of raftkv knows about an op. Each stands beside the op's function, in
 * the file of its type:
 *
 *     OP_DEFINE(APPEND, LEVEL(3), ACL(OP_WRITES), .name = "append", .types = OP_TYPE_STRING,
 *               .arguments = { .keys = 1, .values = 1 }, .apply = append, .cost = append_cost,
 *               .event = { KV_EVENT_STRING, "append" });
 *
 * The comment above it reads "arguments; numbers -> reply". An op without LEVEL() or ACL() does not
 * compile, and an opcode without a descriptor does not link. Other fields may be left out. */
#pragma once

#include "kv/op/cost_terms.h"
#include "kv/op/op.h"
#include "kv/store/event.h"

struct op_context;
struct estimate;

typedef void op_write_fn(struct kv *kv, const struct op_context *ctx);
typedef void op_read_fn(const struct kv *kv, const struct op_context *ctx);
typedef void op_cost_fn(const struct estimate *estimate);

/* What a user's ACL must allow, as Redis sees it. */
enum {
    OP_READS = 0x01,  /* the reply shows the key's value, or depends on it */
    OP_WRITES = 0x02, /* the op changes the key */
    OP_UPDATES = OP_READS | OP_WRITES,
    OP_METADATA = 0x04,     /* the reply shows only a size or a type: either permission will do */
    OP_ON_ALL_KEYS = 0x08,  /* with the above: the user needs that permission for the pattern "*" */
    OP_LISTS_KEYS = 0x10,   /* the user's key patterns are added to the op, and filter its reply */
    OP_ON_CHANNEL = 0x20,   /* the first argument is a Pub/Sub channel */
    OP_WITHOUT_KEYS = 0x40, /* the permission to run the command is enough */
};

/* The types that the values of an op's keys may have. Any other is a WRONGTYPE error. */
#define OP_TYPE(type) (1u << (type))
#define OP_TYPE_STRING OP_TYPE(KV_TYPE_STRING)
#define OP_TYPE_LIST OP_TYPE(KV_TYPE_LIST)
#define OP_TYPE_SET OP_TYPE(KV_TYPE_SET)
#define OP_TYPE_ZSET OP_TYPE(KV_TYPE_ZSET)
#define OP_TYPE_HASH OP_TYPE(KV_TYPE_HASH)
#define OP_TYPE_STREAM OP_TYPE(KV_TYPE_STREAM)

enum {
    OP_DENYOOM = 1 << 0,     /* the op can add keys, or make values longer */
    OP_COPIES = 1 << 1,      /* the op copies stored values, so its memory depends on their size */
    OP_LARGE_REPLY = 1 << 2, /* the op's reply may be far longer than one value */
    /* Exceptions from the WRONGTYPE check. */
    OP_STORES = 1 << 3,            /* the op replaces its first key, which may have any type */
    OP_NEEDS_SOURCE = 1 << 4,      /* if the first key is missing, no other is checked */
    OP_TAKES_FIRST_FOUND = 1 << 5, /* no key after the first existing one is checked */
    OP_READS_FEED = 1 << 6,        /* the key may also be the change feed, read as a stream */
    /* Keyspace notifications, as in Redis. */
    OP_NOTIFIES_NEW = 1 << 7,    /* `new` is sent even if the written key existed before */
    OP_NOTIFIES_NO_DEL = 1 << 8, /* `del` is not sent when the op removes a key */
    /* For overlays, frozen collections and the node. */
    OP_SEARCHES_KEYSPACE = 1 << 9, /* the op names no key, but reads a whole database */
    OP_FLUSHES = 1 << 10,          /* the op empties databases */
    /* the op's copy of a collection takes no memory until either changes */
    OP_SHARES_PAGES = 1 << 11,
    OP_NOT_IN_SCRIPTS = 1 << 12,
    /* the op reads the live store, even if the client has frozen the key */
    OP_NOT_FROZEN = 1 << 13,
    OP_CHANGES_USERS = 1 << 14,
    OP_RELEASES = 1 << 15,  /* the op ends a held pop (kv/held.h) */
    OP_PUTS_BACK = 1 << 16, /* the store may keep such an op to undo a held pop */
    /* With OP_LARGE_REPLY: the reply is not measured beforehand, since each op within this one
     * checks its own part. */
    OP_REPLIES_IN_PARTS = 1 << 17,
    OP_CONSTANT_REPLY = 1 << 18, /* the op shows nothing of the store, so no ACL applies to it */
    OP_INTERNAL_READ = 1 << 19,  /* sent by itself, the op has a reply that no client sees */
};

/* The arguments of an op, in this order: `keys` keys and `values` other arguments; then either up to
 * `optional` more, or one or more groups of `repeat`. */
#define OP_MANY UINT32_MAX
struct op_arguments {
    uint8_t keys, values, repeat;
    bool repeats_key; /* each group begins with a key */
    uint32_t optional;
};

/* The values that one of an op's two numbers may have. */
enum op_number {
    OP_UNUSED, /* must be 0 */
    OP_INTEGER,
    OP_NEGATABLE, /* any integer but INT64_MIN */
    OP_NATURAL,   /* 0 or more */
    OP_BOOLEAN,   /* 0 or 1 */
    OP_ONE_OF_3,  /* 0 to 2 */
    OP_ONE_OF_4,
    OP_ONE_OF_5,
    OP_TIME,          /* any integer if the op has a KV_AT_TIME option; otherwise 0 */
    OP_REQUIRED_TIME, /* any integer with a KV_AT_TIME option, or 0 with KV_AT_NEVER */
    OP_DATABASE,
};

/* The class and the name of a keyspace notification. */
struct op_event {
    char type; /* KV_EVENT_… */
    const char *name;
};

/* What a blocked client waits for. */
enum op_blocked_on { OP_NOT_BLOCKED, OP_ON_LIST, OP_ON_ZSET, OP_ON_GROUP, OP_ON_STREAM };

/* For an op that a client can block on. It waits for the key of each repeated group of arguments, or
 * else for the first key. */
struct op_blocks {
    enum op_blocked_on on;
    /* For pops whose client may be gone when they are applied: the op that puts the popped elements
     * back, still without its arguments. Those are the key, then elements, or scores and members. */
    struct kv_op (*put_back)(const struct kv_op *pop);
};

/* For a write that can serve blocked clients. */
struct op_wakes {
    enum op_blocked_on on;
    uint8_t key; /* the index of the argument that gets elements */
    /* how many elements the op adds if that key is missing; NULL: 1 */
    uint32_t (*count)(const struct kv_op *op);
};

/* The op's fixed work (kv/op/work.h), in about nanoseconds: its time on large or awkward values,
 * apart from the data-dependent work that it reserves when it runs. All nodes must agree on these
 * prices. If both fields are 0, `each` is the default price of the op's type. */
struct op_work {
    uint16_t once;
    uint16_t each; /* the price of each repeated group of arguments; charged at least once */
};

/* The log has short records for the plainest forms of three ops (kv/record.h). */
enum op_short_record { OP_NO_SHORT_RECORD, OP_SHORT_SET, OP_SHORT_CAS, OP_SHORT_DELETE };

#define OP_RIVALS_MAX 3
struct kv_op_def {
    const char *name; /* the op's name in metrics and log messages; NULL: no client sends this op */
    uint8_t since_level; /* the first feature level whose nodes know the op (server/entry.h) */
    /* The ACL permissions needed for the first argument, and for all other keys. If acl[1] is 0,
     * acl[0] holds for all. */
    uint8_t acl[2];
    uint8_t types; /* OP_TYPE_… bits: the types that the op's keys may hold; 0: any type */
    uint32_t flags;

    struct op_arguments arguments;
    enum op_number numbers[2];
    uint16_t options;               /* all option bits that the op accepts, such as SET_NX */
    uint16_t rivals[OP_RIVALS_MAX]; /* sets of mutually exclusive options, such as NX | XX */
    /* The option that makes a write reply with the old value, as in SET GET. With it, the user needs
     * OP_READS too. Without it, the key may have any type. */
    uint16_t get_option;
    bool (*is_valid)(const struct kv_op *op); /* checks what the fields above cannot express */
    /* The database of the op's second key, if that may differ from the op's database. */
    uint32_t (*destination_database)(const struct kv_op *op);

    /* One of these executes a valid op, whose keys have the right types. */
    op_write_fn *apply;
    op_read_fn *read;
    op_cost_fn *cost;
    struct op_work work;
    /* For OP_LARGE_REPLY: a loose bound on the reply's size, cheaper to compute than `cost`. */
    uint64_t (*quick_reply_bound)(const struct kv *kv, const struct op_context *ctx);

    /* The keyspace notification for each key that the op writes. If that depends on the op or on
     * the key, `notify` sends it instead; `version` is the key's new one. */
    struct op_event event;
    void (*notify)(const struct kv *kv, const struct kv_op *op, const struct kv_argument *key,
                   uint64_t version);

    struct op_blocks blocks;
    struct op_wakes wakes;

    enum op_short_record short_record;
    const char *acl_name; /* the command that ACL rules name for a text request; NULL: `name` */
    const char *log_name; /* the op in the warning about long work, as printed; NULL: `name` */
};

#define OP_DEFINE(opcode, level, acl, ...) \
    _Static_assert(OP_NEEDS_LEVEL_##level > 0, "an op needs its feature level"); \
    _Static_assert(OP_NEEDS_ACL_##acl != 0, "an op needs its ACL"); \
    const struct kv_op_def kv_op_def_##opcode = { OP_FIELD_##level, OP_FIELD_##acl, __VA_ARGS__ }
#define OP_NEEDS_LEVEL_LEVEL(level) (level)
#define OP_NEEDS_ACL_ACL(...) (OP_FIRST_OF(__VA_ARGS__, 0))
#define OP_FIRST_OF(first, ...) first
#define OP_FIELD_LEVEL(level) .since_level = (level)
#define OP_FIELD_ACL(...) .acl = { __VA_ARGS__ }

/* Whether argument `i` of such an op is a key. */
static inline bool op_def_has_key_at(const struct kv_op_def *def, uint32_t i)
{
    const struct op_arguments *arguments = &def->arguments;
    const uint32_t fixed = (uint32_t)arguments->keys + arguments->values;

    return i < arguments->keys ||
           (arguments->repeats_key && i >= fixed && (i - fixed) % arguments->repeat == 0);
}
