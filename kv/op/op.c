/* Calls: their encoding, the arguments and options that each opcode allows, and the functions that
 * carry them out. */
#include "kv/op/op.h"

#include <assert.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/op/context.h"
#include "kv/op/work.h"
#include "kv/types/acl.h"
#include "kv/types/stream_state.h"

/* -- The table of opcodes ---------------------------------------------------------------------- */

/* The values that a number may have. A number that an opcode does not use is 0. */
enum number {
    NONE,
    ANY,
    SIGNED, /* any whose sign can change */
    COUNT,  /* 0 or more */
    BIT,
    CHOICE, /* 0 to 3 */
    CHOICE_OF_3,
    CHOICE_OF_5,
    TIME,   /* any, if an option says what kind of time it is; otherwise 0 */
    A_TIME, /* as TIME, but the option is required */
    DATABASE,
    TO_DATABASE, /* if KV_TO_GIVEN */
};

/* The properties of an opcode. Arguments come in groups; the first `keys` arguments of each group
 * are keys. With AFTER_KEY, the only key comes first, and then the groups. */
struct opcode {
    const char *name; /* kv_opcode_name() */
    uint8_t level;    /* kv_opcode_level() */
    uint8_t group, keys;
    uint32_t groups_min, groups_max;
    enum number numbers[2];
    uint16_t options;
    uint16_t traits;
    op_cost_fn *cost;
    op_write_fn *carry_out;                    /* NULL: the call changes nothing */
    op_read_fn *reply;                         /* for calls that may change nothing */
    bool (*is_proper)(const struct kv_op *op); /* further checks; or NULL */
    /* Of a key that it writes: Redis's letter for the class, and the name (kv/store/notify.h). */
    const char *event;
};

#define MAKES_KEYS 1 /* kv_opcode_makes_keys() */
#define COPIES 2     /* kv_op_copies() */
#define AFTER_KEY 4
/* The type that the values of all keys must have; without one of these, any. With KV_WITH_OLD among
 * its options, a call looks at the old value only if it has that option. */
#define OF_TYPE(type) (1u << (8 + (type)))
#define OF_STRINGS OF_TYPE(KV_TYPE_STRING)
#define OF_LISTS OF_TYPE(KV_TYPE_LIST)
#define OF_SETS OF_TYPE(KV_TYPE_SET)
#define OF_SORTED OF_TYPE(KV_TYPE_ZSET)
#define OF_HASHES OF_TYPE(KV_TYPE_HASH)
#define OF_STREAMS OF_TYPE(KV_TYPE_STREAM)
#define OF_USERS OF_TYPE(KV_TYPE_STREAM + 1) /* the call is about users, and names no key */
#define TO_ANY 8 /* but the first key, which gets a new value, may have any type */
/* But nothing is done, and no other key looked at, unless the first key exists; or after the first
 * key that exists. */
#define FROM_FIRST 16
#define OF_ONE 32
#define OF_CHANGES 64  /* also reads the stream of changes */
#define TELLS_MUCH 128 /* its answer may be far longer than a value */
#define MANY UINT32_MAX
#define TIMES (KV_AT_FROM_NOW | KV_AT_UNIX)
#define EXPIRE_IF (KV_IF_ABSENT | KV_IF_PRESENT | KV_IF_LATER | KV_IF_EARLIER)
#define ADD_MEMBERS (EXPIRE_IF | KV_COUNT_CHANGED | KV_ADD_SCORE)
#define SET_OPTIONS (KV_IF_ABSENT | KV_IF_PRESENT | KV_WITH_OLD | KV_KEEP_EXPIRY | TIMES)

static bool delete_is_proper(const struct kv_op *op)
{
    return (op->options & KV_WITH_OLD) == 0 || op->count == 1;
}

static bool combination_is_proper(const struct kv_op *op)
{
    return op->numbers[0] != KV_COMBINE_NOT || op->count == 2;
}

/* Whether the second argument is one byte, 0 or 1. */
static bool names_bit(const struct kv_op *op)
{
    struct kv_argument bit = { 0 };
    size_t offset = 0;

    (void)kv_op_next(op, &offset, &bit);
    (void)kv_op_next(op, &offset, &bit);
    return bit.size == 1 && bit.bytes[0] <= 1;
}

static bool publish_is_proper(const struct kv_op *op)
{
    struct kv_argument channel = { 0 };
    size_t offset = 0;

    return kv_op_next(op, &offset, &channel) && channel.size <= KV_CHANNEL_SIZE_MAX;
}

/* Whether a match is wanted, and the third argument, if there is one, is a number. */
static bool names_place(const struct kv_op *op)
{
    struct kv_argument argument = { 0 };
    size_t offset = 0;

    while (kv_op_next(op, &offset, &argument))
        ;
    return op->numbers[0] != 0 && (op->count < 3 || argument.size == 8);
}

/* Whether every second argument from `first` on is a score. */
static bool has_scores(const struct kv_op *op, uint32_t first)
{
    struct kv_argument argument;
    size_t offset = 0;

    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++)
        if (i >= first && (i - first) % 2 == 0 && (argument.size != 8 || !op_is_score(&argument)))
            return false;
    return true;
}

static bool scores_are_proper(const struct kv_op *op)
{
    return has_scores(op, 1) && ((op->options & KV_ADD_SCORE) == 0 || op->count == 3);
}

static bool weights_are_proper(const struct kv_op *op)
{
    return has_scores(op, op->opcode == KV_OP_ZSTORE ? 3 : 1);
}

/* The last two arguments are the bounds of a range of a sorted set. */
static bool range_is_proper(const struct kv_op *op)
{
    const uint32_t kind = op->options & (KV_BY_SCORE | KV_BY_NAME);
    struct kv_argument argument;
    size_t offset = 0;
    bool is_proper = kind != (KV_BY_SCORE | KV_BY_NAME);

    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++) {
        if (i + 2 < op->count)
            continue;
        if (kind == 0)
            is_proper = is_proper && argument.size == 0;
        else if (kind == KV_BY_SCORE)
            is_proper = is_proper && argument.size == 9 && op_is_score(&argument);
        else
            is_proper = is_proper && argument.size > 0 && memchr("-+[(", argument.bytes[0], 4);
    }
    return is_proper;
}

/* The sizes that an argument of a call on streams may have. */
static bool stream_argument_fits(char kind, uint32_t size)
{
    switch (kind) {
    case 'd': /* an id */
        return size == 16;
    case 't': /* or none */
        return size == 16 || size == 0;
    case 'a': /* of a new entry */
        return size == 16 || size == 8 || size == 0;
    case 'r': /* after which XREAD reads */
        return size == 16 || size <= 1;
    case 'n': /* a name */
        return size <= KV_GROUP_NAME_MAX;
    case 's': /* a time and an id */
        return size == 24;
    default:
        return true;
    }
}

/* Whether the arguments are what `kinds` says. After the last kind come more of it, or, if the call
 * is about several keys, all of them again. */
static bool stream_arguments_fit(const struct kv_op *op, const char *kinds, bool has_keys)
{
    const uint32_t count = (uint32_t)strlen(kinds);
    struct kv_argument argument;
    size_t offset = 0;

    for (uint32_t i = 0; kv_op_next(op, &offset, &argument); i++) {
        const uint32_t kind = has_keys ? i % count : i < count ? i : count - 1;
        if (!stream_argument_fits(kinds[kind], argument.size))
            return false;
    }
    return true;
}

static bool stream_is_called(const struct kv_op *op)
{
    switch (op->opcode) {
    case KV_OP_XADD:
        return stream_arguments_fit(op, "kat*", false);
    case KV_OP_XTRIM:
        return stream_arguments_fit(op, "kt", false);
    case KV_OP_XSETID:
        return stream_arguments_fit(op, "kdt", false);
    case KV_OP_XGROUP:
        return stream_arguments_fit(op, op->numbers[0] <= KV_GROUP_SET_ID ? "knt" : "knn", false);
    case KV_OP_XREADGROUP:
        return stream_arguments_fit(op, "ktnn", true);
    case KV_OP_XACK:
        return stream_arguments_fit(op, "knd", false);
    case KV_OP_XCLAIM:
        return stream_arguments_fit(op, "knnsd", false);
    case KV_OP_XAUTOCLAIM:
        return stream_arguments_fit(op, "knnd", false);
    case KV_OP_XREAD:
        return stream_arguments_fit(op, "kr", true);
    case KV_OP_XINFO:
        return (op->numbers[0] >= KV_INFO_CONSUMERS) == (op->count == 2) &&
               stream_arguments_fit(op, "kn", false);
    case KV_OP_XPENDING:
        return op->count != 3 && stream_arguments_fit(op, "knddn", false);
    default: /* XDEL, XRANGE */
        return stream_arguments_fit(op, "kd", false);
    }
}

/* One place for each opcode; those of reads begin in the middle. */
#define READS (KV_OPCODE_PLACES / 2)
#define CHANGE(opcode) [KV_OP_##opcode]
#define READ(opcode) [KV_OP_##opcode - KV_OP_GET + READS]

/* clang-format off */
static const struct opcode opcodes[KV_OPCODE_PLACES] = {
    /* name, level, group, keys, groups: least, most, numbers, options, traits, cost, work */
    CHANGE(SET)           = { "set", 3, 2, 1, 1, 1, { TIME }, SET_OPTIONS, MAKES_KEYS | OF_STRINGS,
                              cost_set, .carry_out = op_set, .event = "$set" },
    CHANGE(MSET)      = { "mset", 3, 2, 1, 1, MANY, { 0 }, KV_IF_ABSENT, MAKES_KEYS, cost_set,
                              .carry_out = op_set_many, .event = "$set" },
    CHANGE(DEL)        = { "del", 3, 1, 1, 1, MANY, { 0 }, KV_WITH_OLD, OF_STRINGS, cost_delete,
                              .carry_out = op_delete, .is_proper = delete_is_proper },
    CHANGE(APPEND)        = { "append", 3, 2, 1, 1, 1, { 0 }, KV_IN_PARTS, MAKES_KEYS | OF_STRINGS,
                              cost_append, .carry_out = op_append, .event = "$append" },
    CHANGE(SETRANGE)     = { "setrange", 3, 2, 1, 1, 1, { COUNT }, KV_IN_PARTS,
                              MAKES_KEYS | OF_STRINGS, cost_set_range, .carry_out = op_set_range,
                              .event = "$setrange" },
    CHANGE(INCRBY)           = { "incrby", 3, 1, 1, 1, 1, { ANY }, 0, MAKES_KEYS | OF_STRINGS,
                              cost_add, .carry_out = op_add, .event = "$incrby" },
    CHANGE(INCRBYFLOAT)   = { "incrbyfloat", 3, 2, 1, 1, 1, { 0 }, 0, MAKES_KEYS | OF_STRINGS,
                              cost_add, .carry_out = op_add_decimal, .event = "$incrbyfloat" },
    CHANGE(EXPIRE)        = { "expire", 3, 1, 1, 1, 1, { A_TIME }, EXPIRE_IF | TIMES, 0,
                              cost_expire, .carry_out = op_expire, .event = "gexpire" },
    CHANGE(PERSIST)       = { "persist", 3, 1, 1, 1, 1, { 0 }, 0, 0, cost_expire,
                              .carry_out = op_persist, .event = "gpersist" },
    CHANGE(GETEX)    = { "getex", 3, 1, 1, 1, 1, { A_TIME }, TIMES | KV_AT_NEVER, OF_STRINGS,
                              cost_get_expire, .carry_out = op_get_expire, .event = "gexpire" },
    CHANGE(RENAME)        = { "rename", 3, 2, 2, 1, 1, { 0 }, KV_IF_ABSENT, 0, cost_rename,
                              .carry_out = op_rename, .event = "grename_to" },
    CHANGE(COPY)          = { "copy", 3, 2, 2, 1, 1, { TO_DATABASE }, KV_IF_ABSENT | KV_TO_GIVEN,
                              MAKES_KEYS | COPIES, cost_copy, .carry_out = op_copy,
                              .event = "gcopy_to" },
    CHANGE(SETBIT)       = { "setbit", 3, 1, 1, 1, 1, { COUNT, BIT }, KV_IN_PARTS,
                              MAKES_KEYS | OF_STRINGS, cost_set_bit, .carry_out = op_set_bit,
                              .event = "$setbit" },
    CHANGE(FLUSHDB)         = { "flushall", 3, 1, 0, 0, 0, { BIT }, 0, 0, cost_clear,
                              .carry_out = op_clear },
    CHANGE(CAS)   = { "cas", 3, 2, 1, 1, 1, { TIME, COUNT }, TIMES, MAKES_KEYS, cost_set,
                              .carry_out = op_set_version, .event = "$set" },
    CHANGE(MULTI)      = { "exec", 3, 1, 0, 0, MANY, { COUNT }, 0, TELLS_MUCH, cost_together,
                              .carry_out = op_multi, .reply = op_multi_read },
    CHANGE(SET_UNIX_TIME) = { NULL, 3, 1, 0, 0, 0, { ANY }, 0, 0, cost_small,
                              .carry_out = op_set_unix_time },
    CHANGE(BITOP)  = { "bitop", 3, 1, 1, 2, MANY, { CHOICE }, 0,
                              MAKES_KEYS | COPIES | TO_ANY | OF_STRINGS, cost_combine,
                              .carry_out = op_combine_bits, .is_proper = combination_is_proper,
                              .event = "$set" },
    CHANGE(BITFIELD) = { "bitfield", 3, 1, 1, 0, MANY, { 0 }, KV_IN_PARTS,
                              MAKES_KEYS | AFTER_KEY | OF_STRINGS, cost_change_fields,
                              .carry_out = op_change_fields, .is_proper = op_fields_are_valid,
                              .event = "$setbit" },
    CHANGE(MOVE)          = { "move", 4, 2, 2, 1, 1, { DATABASE }, 0, 0, cost_rename,
                              .carry_out = op_move, .event = "gmove_to" },
    CHANGE(SWAPDB)          = { "swapdb", 4, 1, 0, 0, 0, { DATABASE, DATABASE }, 0, 0, cost_swap,
                              .carry_out = op_swap },
    CHANGE(PUBLISH)       = { "publish", 4, 2, 0, 1, 1, { BIT }, 0, 0, cost_small,
                              .carry_out = op_publish, .is_proper = publish_is_proper },
    CHANGE(HSET)          = { "hset", 4, 2, 1, 1, MANY, { 0 }, KV_IF_ABSENT | KV_AS_WORD,
                              MAKES_KEYS | AFTER_KEY | OF_HASHES, cost_put,
                              .carry_out = op_put_elements, .event = "hhset" },
    CHANGE(HDEL)          = { "hdel", 4, 1, 1, 1, MANY, { 0 }, 0, AFTER_KEY | OF_HASHES,
                              cost_remove, .carry_out = op_remove_elements, .event = "hhdel" },
    CHANGE(HINCRBY)       = { "hincrby", 4, 1, 1, 1, 1, { ANY }, 0,
                              MAKES_KEYS | AFTER_KEY | OF_HASHES, cost_put,
                              .carry_out = op_add_to_field, .event = "hhincrby" },
    CHANGE(HINCRBYFLOAT)  = { "hincrbyfloat", 4, 2, 1, 1, 1, { 0 }, 0,
                              MAKES_KEYS | AFTER_KEY | OF_HASHES, cost_put,
                              .carry_out = op_add_decimal_to_field, .event = "hhincrbyfloat" },
    CHANGE(SADD)          = { "sadd", 4, 1, 1, 1, MANY, { 0 }, 0, MAKES_KEYS | AFTER_KEY | OF_SETS,
                              cost_put, .carry_out = op_put_elements, .event = "ssadd" },
    CHANGE(SREM)          = { "srem", 4, 1, 1, 1, MANY, { 0 }, 0, AFTER_KEY | OF_SETS, cost_remove,
                              .carry_out = op_remove_elements, .event = "ssrem" },
    CHANGE(SPOP)          = { "spop", 4, 1, 1, 1, 1, { ANY, COUNT }, KV_TO_GIVEN, OF_SETS, cost_pop,
                              .carry_out = op_pop_members, .event = "sspop" },
    CHANGE(SMOVE)         = { "smove", 4, 3, 2, 1, 1, { 0 }, 0, MAKES_KEYS | FROM_FIRST | OF_SETS,
                              cost_move_member, .carry_out = op_move_member, .event = "ssadd" },
    CHANGE(SSTORE)        = { "sinterstore", 4, 1, 1, 2, MANY, { CHOICE_OF_3 }, 0,
                              MAKES_KEYS | COPIES | TO_ANY | OF_SETS, cost_combine_sets,
                              .carry_out = op_store_sets, .event = "ssinterstore" },
    CHANGE(LPUSH)         = { "lpush", 4, 1, 1, 1, MANY, { TIME },
                              KV_AT_RIGHT | KV_IF_PRESENT | TIMES,
                              MAKES_KEYS | AFTER_KEY | OF_LISTS, cost_put, .carry_out = op_push,
                              .event = "llpush" },
    CHANGE(LPOP)          = { "lpop", 4, 1, 1, 1, 1, { 0, COUNT }, KV_AT_RIGHT | KV_TO_GIVEN,
                              OF_LISTS, cost_pop, .carry_out = op_pop, .event = "llpop" },
    CHANGE(LMPOP)         = { "lmpop", 4, 1, 1, 1, MANY, { 0, COUNT }, KV_AT_RIGHT | KV_TO_GIVEN,
                              OF_ONE | OF_LISTS, cost_pop_any, .carry_out = op_pop_any,
                              .event = "llpop" },
    CHANGE(LMOVE)         = { "lmove", 4, 2, 2, 1, 1, { 0 }, KV_AT_RIGHT | KV_TO_RIGHT,
                              MAKES_KEYS | COPIES | FROM_FIRST | OF_LISTS, cost_move_one,
                              .carry_out = op_move_element, .event = "llpush" },
    CHANGE(LSET)          = { "lset", 4, 1, 1, 1, 1, { ANY }, 0, MAKES_KEYS | AFTER_KEY | OF_LISTS,
                              cost_put, .carry_out = op_set_element, .event = "llset" },
    CHANGE(LINSERT)       = { "linsert", 4, 2, 1, 1, 1, { 0 }, KV_AT_RIGHT,
                              MAKES_KEYS | AFTER_KEY | OF_LISTS, cost_insert,
                              .carry_out = op_insert_element, .event = "llinsert" },
    CHANGE(LREM)          = { "lrem", 4, 1, 1, 1, 1, { SIGNED }, 0, AFTER_KEY | OF_LISTS,
                              cost_remove_equal, .carry_out = op_remove_equal, .event = "llrem" },
    CHANGE(LTRIM)         = { "ltrim", 4, 1, 1, 1, 1, { ANY, ANY }, 0, OF_LISTS, cost_remove,
                              .carry_out = op_trim, .event = "lltrim" },
    CHANGE(ZADD)          = { "zadd", 4, 2, 1, 1, MANY, { TIME }, ADD_MEMBERS | TIMES,
                              MAKES_KEYS | AFTER_KEY | OF_SORTED, cost_put,
                              .carry_out = op_put_members, .is_proper = scores_are_proper,
                              .event = "zzadd" },
    CHANGE(ZREM)          = { "zrem", 4, 1, 1, 1, MANY, { 0 }, 0, AFTER_KEY | OF_SORTED,
                              cost_remove, .carry_out = op_remove_elements, .event = "zzrem" },
    CHANGE(ZPOP)          = { "zpopmin", 4, 1, 1, 1, 1, { 0, COUNT }, KV_AT_RIGHT | KV_TO_GIVEN,
                              OF_SORTED, cost_pop, .carry_out = op_pop_scored,
                              .event = "zzpopmin" },
    CHANGE(ZMPOP)         = { "zmpop", 4, 1, 1, 1, MANY, { 0, COUNT }, KV_AT_RIGHT | KV_TO_GIVEN,
                              OF_ONE | OF_SORTED, cost_pop_any, .carry_out = op_pop_scored_any,
                              .event = "zzpopmin" },
    CHANGE(ZREMRANGE)     = { "zremrangebyscore", 4, 3, 1, 1, 1, { ANY, ANY },
                              KV_BY_SCORE | KV_BY_NAME, OF_SORTED, cost_remove,
                              .carry_out = op_remove_members, .is_proper = range_is_proper,
                              .event = "zzremrangebyrank" },
    CHANGE(ZRANGESTORE)   = { "zrangestore", 4, 4, 2, 1, 1, { ANY, ANY },
                              KV_BY_SCORE | KV_BY_NAME | KV_AT_RIGHT,
                              MAKES_KEYS | COPIES | TO_ANY | OF_SORTED, cost_store_range,
                              .carry_out = op_store_members, .is_proper = range_is_proper,
                              .event = "zzrangestore" },
    CHANGE(ZSTORE)        = { "zunionstore", 4, 2, 1, 2, MANY, { CHOICE_OF_3, CHOICE_OF_3 }, 0,
                              MAKES_KEYS | COPIES | TO_ANY | OF_SORTED | OF_SETS, cost_combine_sets,
                              .carry_out = op_store_sets, .is_proper = weights_are_proper,
                              .event = "zzunionstore" },
    CHANGE(XADD)          = { "xadd", 4, 2, 1, 2, MANY, { COUNT, COUNT },
                              KV_TO_GIVEN | KV_IF_PRESENT, MAKES_KEYS | AFTER_KEY | OF_STREAMS,
                              cost_add_entry, .carry_out = op_add_entry,
                              .is_proper = stream_is_called, .event = "txadd" },
    CHANGE(XTRIM)         = { "xtrim", 4, 1, 1, 1, 1, { COUNT, COUNT }, KV_TO_GIVEN,
                              AFTER_KEY | OF_STREAMS, cost_remove, .carry_out = op_trim_stream,
                              .is_proper = stream_is_called, .event = "txtrim" },
    CHANGE(XDEL)          = { "xdel", 4, 1, 1, 1, MANY, { 0 }, 0, AFTER_KEY | OF_STREAMS,
                              cost_remove, .carry_out = op_delete_entries,
                              .is_proper = stream_is_called, .event = "txdel" },
    CHANGE(XSETID)        = { "xsetid", 4, 2, 1, 1, 1, { COUNT }, KV_TO_GIVEN,
                              AFTER_KEY | OF_STREAMS, cost_put, .carry_out = op_set_last_id,
                              .is_proper = stream_is_called, .event = "txsetid" },
    CHANGE(XGROUP)        = { "xgroup", 4, 2, 1, 1, 1, { CHOICE_OF_5, COUNT }, KV_MAKE_STREAM,
                              MAKES_KEYS | AFTER_KEY | OF_STREAMS, cost_change_group,
                              .carry_out = op_change_group, .is_proper = stream_is_called },
    CHANGE(XREADGROUP)    = { "xreadgroup", 4, 4, 1, 1, MANY, { COUNT }, KV_NO_PENDING,
                              TELLS_MUCH | OF_STREAMS, cost_read_group,
                              .carry_out = op_read_group, .is_proper = stream_is_called,
                              .event = "\0xreadgroup" },
    CHANGE(XACK)          = { "xack", 4, 1, 1, 2, MANY, { 0 }, 0, AFTER_KEY | OF_STREAMS,
                              cost_remove, .carry_out = op_acknowledge,
                              .is_proper = stream_is_called, .event = "\0xack" },
    CHANGE(XCLAIM)        = { "xclaim", 4, 1, 1, 4, MANY, { COUNT, COUNT },
                              TIMES | KV_ONLY_IDS | KV_FORCE,
                              TELLS_MUCH | AFTER_KEY | OF_STREAMS, cost_claim,
                              .carry_out = op_claim, .is_proper = stream_is_called,
                              .event = "\0xclaim" },
    CHANGE(XAUTOCLAIM)    = { "xautoclaim", 4, 3, 1, 1, 1, { COUNT, COUNT }, KV_ONLY_IDS,
                              TELLS_MUCH | AFTER_KEY | OF_STREAMS, cost_claim,
                              .carry_out = op_claim_idle, .is_proper = stream_is_called,
                              .event = "\0xautoclaim" },
    CHANGE(ACL_SETUSER)      = { "acl_setuser", 4, 1, 0, 1, KV_USER_WORDS_MAX + 1, { 0 }, 0, OF_USERS,
                              cost_users, .carry_out = op_set_user,
                              .is_proper = op_users_are_valid },
    CHANGE(ACL_DELUSER)  = { "acl_deluser", 4, 1, 0, 1, KV_USER_WORDS_MAX, { 0 }, KV_KEEP_DEFAULT,
                              OF_USERS, cost_users, .carry_out = op_delete_users,
                              .is_proper = op_users_are_valid },

    READ(GET)         = { "get", 3, 1, 1, 1, 1, { 0 }, 0, OF_STRINGS, cost_get, .reply = op_get },
    READ(MGET)    = { "mget", 3, 1, 1, 1, MANY, { 0 }, 0, TELLS_MUCH, cost_get,
                          .reply = op_get_many },
    READ(STRLEN)      = { "strlen", 3, 1, 1, 1, 1, { 0 }, 0, OF_STRINGS, cost_small,
                          .reply = op_length },
    READ(GETRANGE)   = { "getrange", 3, 1, 1, 1, 1, { ANY, ANY }, 0, OF_STRINGS, cost_get,
                          .reply = op_get_range },
    READ(EXISTS)      = { "exists", 3, 1, 1, 1, MANY, { 0 }, 0, 0, cost_small,
                          .reply = op_exists },
    READ(TTL)      = { "ttl", 3, 1, 1, 1, 1, { 0 }, KV_AT_UNIX | KV_IN_SECONDS, 0, cost_small,
                          .reply = op_expiry },
    READ(TYPE)        = { "type", 3, 1, 1, 1, 1, { 0 }, 0, 0, cost_small, .reply = op_type },
    READ(GETBIT)     = { "getbit", 3, 1, 1, 1, 1, { COUNT }, 0, OF_STRINGS, cost_small,
                          .reply = op_get_bit },
    READ(BITCOUNT)  = { "bitcount", 3, 1, 1, 1, 1, { ANY, ANY }, KV_IN_BITS, OF_STRINGS,
                          cost_pass, .reply = op_count_bits },
    READ(BITPOS)    = { "bitpos", 3, 2, 1, 1, 1, { ANY, ANY }, KV_IN_BITS | KV_TO_GIVEN,
                          OF_STRINGS, cost_pass, .reply = op_find_bit, .is_proper = names_bit },
    READ(DBSIZE)        = { "dbsize", 3, 1, 0, 0, 0, { 0 }, 0, 0, cost_small, .reply = op_keys },
    READ(RANDOMKEY)      = { "randomkey", 3, 1, 0, 0, 0, { ANY }, 0, 0, cost_random,
                          .reply = op_random },
    READ(SCAN)        = { "scan", 3, 1, 0, 0, MANY, { COUNT, COUNT },
                          KV_NO_STRINGS | KV_OF_ANY_TYPE, 0, cost_scan, .reply = op_scan },
    READ(KEYS)        = { "keys", 3, 1, 0, 1, MANY, { 0 }, 0, 0, cost_find,
                          .reply = op_find_keys },
    READ(WATCH)     = { "watch", 3, 1, 1, 1, MANY, { 0 }, 0, 0, cost_numbers,
                          .reply = op_version },
    READ(GET_VERSION) = { "getm", 3, 1, 1, 1, 1, { 0 }, 0, OF_STRINGS, cost_get,
                          .reply = op_get_version },
    READ(MEMORY_USAGE)      = { "memory", 3, 1, 1, 1, 1, { 0 }, 0, 0, cost_small, .reply = op_memory },
    READ(LITERAL)         = { NULL, 3, 1, 0, 1, 1, { 0 }, KV_AS_WORD | KV_AS_ERROR, 0, cost_small,
                          .reply = op_say },
    READ(OBJECT_ENCODING)    = { "object", 3, 1, 1, 1, 1, { 0 }, 0, 0, cost_small,
                          .reply = op_encoding },
    READ(BITFIELD_RO)  = { "bitfield_ro", 3, 1, 1, 0, MANY, { 0 }, 0, AFTER_KEY | OF_STRINGS,
                          cost_numbers, .reply = op_get_fields,
                          .is_proper = op_fields_are_valid },
    READ(LCS)      = { "lcs", 3, 2, 2, 1, 1, { COUNT, CHOICE }, 0, OF_STRINGS, cost_common,
                          .reply = op_common },
    READ(HGET)        = { "hget", 4, 1, 1, 1, 1, { 0 }, 0, AFTER_KEY | OF_HASHES, cost_get_values,
                          .reply = op_get_value },
    READ(HMGET)       = { "hmget", 4, 1, 1, 1, MANY, { 0 }, 0, TELLS_MUCH | AFTER_KEY | OF_HASHES,
                          cost_get_values, .reply = op_get_values },
    READ(HGETALL)     = { "hgetall", 4, 1, 1, 1, 1, { 0 }, KV_ONLY_NAMES | KV_ONLY_VALUES,
                          TELLS_MUCH | OF_HASHES, cost_all, .reply = op_all_fields },
    READ(HLEN)        = { "hlen", 4, 1, 1, 1, 1, { 0 }, 0, OF_HASHES, cost_small,
                          .reply = op_count_elements },
    READ(HSTRLEN)     = { "hstrlen", 4, 1, 1, 1, 1, { 0 }, 0, AFTER_KEY | OF_HASHES, cost_small,
                          .reply = op_value_length },
    READ(HEXISTS)     = { "hexists", 4, 1, 1, 1, 1, { 0 }, 0, AFTER_KEY | OF_HASHES, cost_small,
                          .reply = op_has_element },
    READ(HRANDFIELD)  = { "hrandfield", 4, 1, 1, 1, 1, { ANY, SIGNED },
                          KV_TO_GIVEN | KV_WITH_VALUES, TELLS_MUCH | OF_HASHES, cost_some,
                          .reply = op_random_elements },
    READ(HSCAN)       = { "hscan", 4, 1, 1, 0, 1, { COUNT, COUNT }, 0, AFTER_KEY | OF_HASHES,
                          cost_scan_elements, .reply = op_scan_elements },
    READ(SISMEMBER)   = { "sismember", 4, 1, 1, 1, 1, { 0 }, 0, AFTER_KEY | OF_SETS, cost_small,
                          .reply = op_has_element },
    READ(SMISMEMBER)  = { "smismember", 4, 1, 1, 1, MANY, { 0 }, 0, AFTER_KEY | OF_SETS,
                          cost_numbers, .reply = op_has_elements },
    READ(SMEMBERS)    = { "smembers", 4, 1, 1, 1, 1, { 0 }, 0, TELLS_MUCH | OF_SETS, cost_all,
                          .reply = op_all_members },
    READ(SCARD)       = { "scard", 4, 1, 1, 1, 1, { 0 }, 0, OF_SETS, cost_small,
                          .reply = op_count_elements },
    READ(SRANDMEMBER) = { "srandmember", 4, 1, 1, 1, 1, { ANY, SIGNED }, KV_TO_GIVEN,
                          TELLS_MUCH | OF_SETS, cost_some, .reply = op_random_elements },
    READ(SSCAN)       = { "sscan", 4, 1, 1, 0, 1, { COUNT, COUNT }, 0, AFTER_KEY | OF_SETS,
                          cost_scan_elements, .reply = op_scan_elements },
    READ(SCOMBINE)    = { "sinter", 4, 1, 1, 1, MANY, { CHOICE_OF_3 }, 0, TELLS_MUCH | OF_SETS,
                          cost_combine_sets, .reply = op_combine_sets },
    READ(SINTERCARD)  = { "sintercard", 4, 1, 1, 1, MANY, { COUNT }, 0, OF_SETS, cost_combine_sets,
                          .reply = op_count_common },
    READ(LLEN)        = { "llen", 4, 1, 1, 1, 1, { 0 }, 0, OF_LISTS, cost_small,
                          .reply = op_count_elements },
    READ(LINDEX)      = { "lindex", 4, 1, 1, 1, 1, { ANY }, 0, OF_LISTS, cost_one,
                          .reply = op_get_element },
    READ(LRANGE)      = { "lrange", 4, 1, 1, 1, 1, { ANY, ANY }, 0, TELLS_MUCH | OF_LISTS, cost_range,
                          .reply = op_get_elements },
    READ(LPOS)        = { "lpos", 4, 1, 1, 1, 2, { SIGNED, COUNT }, KV_TO_GIVEN,
                          AFTER_KEY | OF_LISTS, cost_find_equal, .reply = op_find_element,
                          .is_proper = names_place },
    READ(ZCARD)       = { "zcard", 4, 1, 1, 1, 1, { 0 }, 0, OF_SORTED, cost_small,
                          .reply = op_count_elements },
    READ(ZSCORE)      = { "zscore", 4, 1, 1, 1, 1, { 0 }, 0, AFTER_KEY | OF_SORTED, cost_small,
                          .reply = op_get_value },
    READ(ZMSCORE)     = { "zmscore", 4, 1, 1, 1, MANY, { 0 }, 0, AFTER_KEY | OF_SORTED,
                          cost_numbers, .reply = op_get_values },
    READ(ZRANK)       = { "zrank", 4, 1, 1, 1, 1, { 0 }, KV_AT_RIGHT, AFTER_KEY | OF_SORTED,
                          cost_small, .reply = op_rank },
    READ(ZCOUNT)      = { "zcount", 4, 3, 1, 1, 1, { ANY, ANY }, KV_BY_SCORE | KV_BY_NAME,
                          OF_SORTED, cost_small, .reply = op_count_members,
                          .is_proper = range_is_proper },
    READ(ZRANGE)      = { "zrange", 4, 3, 1, 1, 1, { ANY, ANY },
                          KV_BY_SCORE | KV_BY_NAME | KV_AT_RIGHT | KV_WITH_VALUES,
                          TELLS_MUCH | OF_SORTED, cost_range,
                          .reply = op_get_members, .is_proper = range_is_proper },
    READ(ZRANDMEMBER) = { "zrandmember", 4, 1, 1, 1, 1, { ANY, SIGNED },
                          KV_TO_GIVEN | KV_WITH_VALUES, TELLS_MUCH | OF_SORTED, cost_some,
                          .reply = op_random_elements },
    READ(ZSCAN)       = { "zscan", 4, 1, 1, 0, 1, { COUNT, COUNT }, 0, AFTER_KEY | OF_SORTED,
                          cost_scan_elements, .reply = op_scan_elements },
    READ(ZCOMBINE)    = { "zunion", 4, 2, 1, 1, MANY, { CHOICE_OF_3, CHOICE_OF_3 }, KV_WITH_VALUES,
                          TELLS_MUCH | OF_SORTED | OF_SETS, cost_combine_sets,
                          .reply = op_combine_sets, .is_proper = weights_are_proper },
    READ(ZINTERCARD)  = { "zintercard", 4, 1, 1, 1, MANY, { COUNT }, 0, OF_SORTED | OF_SETS,
                          cost_combine_sets, .reply = op_count_common },
    READ(XLEN)        = { "xlen", 4, 1, 1, 1, 1, { 0 }, 0, OF_CHANGES | OF_STREAMS, cost_small,
                          .reply = op_count_entries },
    READ(XRANGE)      = { "xrange", 4, 2, 1, 1, 1, { ANY }, KV_AT_RIGHT,
                          TELLS_MUCH | AFTER_KEY | OF_STREAMS, cost_get_entries,
                          .reply = op_get_entries, .is_proper = stream_is_called },
    READ(XREAD)       = { "xread", 4, 2, 1, 1, MANY, { COUNT }, KV_OR_IDS,
                          TELLS_MUCH | OF_CHANGES | OF_STREAMS, cost_read_streams,
                          .reply = op_read_streams, .is_proper = stream_is_called },
    READ(XINFO)       = { "xinfo", 4, 1, 1, 0, 1, { CHOICE_OF_5, COUNT }, 0,
                          TELLS_MUCH | AFTER_KEY | OF_CHANGES | OF_STREAMS, cost_stream_info,
                          .reply = op_stream_info, .is_proper = stream_is_called },
    READ(XPENDING)    = { "xpending", 4, 1, 1, 1, 4, { COUNT, COUNT }, 0,
                          TELLS_MUCH | AFTER_KEY | OF_STREAMS, cost_get_pending,
                          .reply = op_get_pending, .is_proper = stream_is_called },
};
/* clang-format on */

uint8_t kv_opcode_place(uint32_t opcode)
{
    uint32_t place = opcode < KV_OP_GET ? opcode : opcode - KV_OP_GET + READS;
    bool is_known =
        place < (opcode < KV_OP_GET ? READS : KV_OPCODE_PLACES) && opcodes[place].group != 0;

    return is_known ? (uint8_t)place : 0;
}

const char *kv_opcode_name(uint8_t place)
{
    return opcodes[place].name;
}

bool kv_opcode_makes_keys(uint32_t opcode)
{
    return (opcodes[kv_opcode_place(opcode)].traits & MAKES_KEYS) != 0;
}

static bool is_key(const struct opcode *opcode, uint32_t i)
{
    return (opcode->traits & AFTER_KEY) != 0 ? i == 0 : i % opcode->group < opcode->keys;
}

uint32_t kv_opcode_level(uint32_t opcode)
{
    return opcodes[kv_opcode_place(opcode)].level;
}

/* An opcode that this program does not know has a `group` of 0. */
static const struct opcode *find_opcode(uint32_t opcode)
{
    return &opcodes[kv_opcode_place(opcode)];
}

bool op_takes_type(const struct kv_op *op, enum kv_type type)
{
    return (find_opcode(op->opcode)->traits & OF_TYPE(type)) != 0;
}

enum kv_type op_value_type(const struct kv_op *op)
{
    return (enum kv_type)__builtin_ctz(find_opcode(op->opcode)->traits >> 8);
}

/* -- Whether a call is proper ------------------------------------------------------------------ */

/* Sets of options that exclude each other. */
static const uint16_t rivals[] = {
    KV_AT_FROM_NOW | KV_AT_UNIX | KV_AT_NEVER | KV_KEEP_EXPIRY,
    KV_IF_ABSENT | KV_IF_PRESENT,
    KV_IF_ABSENT | KV_IF_LATER | KV_IF_EARLIER,
    KV_AS_WORD | KV_AS_ERROR,
};

static bool options_fit(const struct opcode *opcode, uint32_t options)
{
    if ((options & ~(uint32_t)opcode->options) != 0)
        return false;
    for (size_t i = 0; options != 0 && i < sizeof rivals / sizeof rivals[0]; i++) {
        uint32_t chosen = options & rivals[i];
        if ((chosen & (chosen - 1)) != 0)
            return false;
    }
    return true;
}

static bool number_fits(enum number kind, uint32_t options, int64_t number)
{
    switch (kind) {
    case NONE:
        return number == 0;
    case ANY:
        return true;
    case SIGNED:
        return number != INT64_MIN;
    case COUNT:
        return number >= 0;
    case BIT:
        return number == 0 || number == 1;
    case CHOICE:
        return number >= 0 && number <= 3;
    case CHOICE_OF_3:
        return number >= 0 && number <= 2;
    case CHOICE_OF_5:
        return number >= 0 && number <= 4;
    case TIME:
        return number == 0 || (options & TIMES) != 0;
    case A_TIME:
        return (options & TIMES) != 0 || ((options & KV_AT_NEVER) != 0 && number == 0);
    case TO_DATABASE:
        return number == 0 || ((options & KV_TO_GIVEN) != 0 && number > 0 && number < KV_DATABASES);
    case DATABASE:
        return number >= 0 && number < KV_DATABASES;
    }
    return false;
}

/* Whether the number of arguments matches `count` and the opcode, and all keys among them are short
 * enough. */
static bool arguments_fit(const struct opcode *opcode, const struct kv_op *op,
                          const struct kv_breath *breath)
{
    const uint32_t grouped = op->count - ((opcode->traits & AFTER_KEY) != 0);
    struct kv_argument argument;
    size_t offset = 0, due = KV_BREATH_BYTES;
    uint32_t i = 0;

    if (kv_op_size(op) > KV_OP_SIZE_MAX || grouped > op->count || grouped % opcode->group != 0 ||
        grouped / opcode->group < opcode->groups_min ||
        grouped / opcode->group > opcode->groups_max)
        return false;
    for (; kv_op_next(op, &offset, &argument); i++) {
        if (argument.size > KV_KEY_SIZE_MAX && is_key(opcode, i))
            return false;
        op_breathe_at(breath, offset, &due);
    }
    return i == op->count && offset == op->arguments_size;
}

bool kv_op_check(const struct kv_op *op, const struct kv_breath *breath)
{
    const struct opcode *opcode = find_opcode(op->opcode);

    return opcode->group != 0 && op->value_max <= KV_VALUE_SIZE_MAX &&
           op->database < KV_DATABASES && options_fit(opcode, op->options) &&
           number_fits(opcode->numbers[0], op->options, op->numbers[0]) &&
           number_fits(opcode->numbers[1], op->options, op->numbers[1]) &&
           arguments_fit(opcode, op, breath) &&
           (opcode->is_proper == NULL || opcode->is_proper(op)) &&
           (op->opcode != KV_OP_MULTI || op_multi_is_valid(op, breath));
}

bool kv_op_is_write(const struct kv_op *op)
{
    return op->opcode == KV_OP_MULTI ? op_multi_changes(op)
                                     : find_opcode(op->opcode)->carry_out != NULL;
}

bool kv_op_copies(const struct kv_op *op)
{
    struct kv_op inner;
    size_t offset;

    if (op->opcode != KV_OP_MULTI)
        return (find_opcode(op->opcode)->traits & COPIES) != 0;
    op_multi_start(op, &offset);
    while (op_multi_next(op, &offset, &inner))
        if (kv_op_copies(&inner))
            return true;
    return false;
}

/* -- Bytes ------------------------------------------------------------------------------------- */

size_t kv_argument_encode(const struct kv_argument *argument, uint8_t *bytes)
{
    bytes_store(bytes, 4, argument->size);
    if (argument->size > 0)
        memcpy(bytes + 4, argument->bytes, argument->size);
    return kv_argument_size(argument->size);
}

void kv_op_encode_arguments(const struct kv_op *op, uint8_t *bytes)
{
    if (op->arguments == NULL) {
        for (size_t i = 0, at = 0; at < op->arguments_size; i++)
            at += kv_argument_encode(&op->pair[i], bytes + at);
    } else if (op->arguments != bytes && op->arguments_size > 0) {
        memcpy(bytes, op->arguments, op->arguments_size);
    }
}

void kv_op_encode(const struct kv_op *op, uint8_t *bytes)
{
    bytes_store(bytes, 2, op->opcode);
    bytes_store(bytes + 2, 2, op->options);
    bytes_store(bytes + 4, 4, op->value_max);
    bytes_store(bytes + 8, 8, (uint64_t)op->numbers[0]);
    bytes_store(bytes + 16, 8, (uint64_t)op->numbers[1]);
    bytes_store(bytes + 24, 4, op->count);
    bytes_store(bytes + 28, 4, op->database);
    kv_op_encode_arguments(op, bytes + KV_OP_HEADER_SIZE);
}

void kv_op_encode_argument(const struct kv_op *op, uint8_t *bytes)
{
    bytes_store(bytes, 4, kv_op_size(op));
    kv_op_encode(op, bytes + 4);
}

bool op_parse(const uint8_t *bytes, size_t size, struct kv_op *op)
{
    if (size < KV_OP_HEADER_SIZE)
        return false;
    *op = (struct kv_op){
        .opcode = (enum kv_opcode)bytes_load(bytes, 2),
        .options = (uint16_t)bytes_load(bytes + 2, 2),
        .value_max = (uint32_t)bytes_load(bytes + 4, 4),
        .numbers = { (int64_t)bytes_load(bytes + 8, 8), (int64_t)bytes_load(bytes + 16, 8) },
        .count = (uint32_t)bytes_load(bytes + 24, 4),
        .database = (uint32_t)bytes_load(bytes + 28, 4),
        .arguments = bytes + KV_OP_HEADER_SIZE,
        .arguments_size = size - KV_OP_HEADER_SIZE,
    };
    return true;
}

bool kv_op_parse(const uint8_t *bytes, size_t size, struct kv_op *op)
{
    struct kv_argument argument;
    size_t offset = 0;
    uint32_t count = 0;

    if (!op_parse(bytes, size, op) || op->database >= KV_DATABASES)
        return false;
    while (kv_op_next(op, &offset, &argument))
        count++;
    return count == op->count && offset == op->arguments_size;
}

bool kv_op_decode(const uint8_t *bytes, size_t size, struct kv_op *op)
{
    struct kv_op found;
    if (!op_parse(bytes, size, &found) || !kv_op_is_valid(&found))
        return false;
    *op = found;
    return true;
}

void kv_op_read(const uint8_t *bytes, size_t size, struct kv_op *op)
{
    bool is_whole = op_parse(bytes, size, op);
    assert(is_whole);
}

bool kv_op_has_key_at(const struct kv_op *op, uint32_t i)
{
    return is_key(find_opcode(op->opcode), i);
}

uint32_t op_key_database(const struct kv_op *op, uint32_t i)
{
    bool leaves =
        op->opcode == KV_OP_MOVE || (op->opcode == KV_OP_COPY && (op->options & KV_TO_GIVEN) != 0);

    return leaves && i == 1 ? (uint32_t)op->numbers[0] : op->database;
}

struct kv_key kv_op_key(const uint8_t *bytes)
{
    const struct opcode *opcode = find_opcode((uint32_t)bytes_load(bytes, 2));
    const uint8_t *first = bytes + KV_OP_HEADER_SIZE;

    assert(opcode->group != 0);
    if (opcode->keys == 0)
        return (struct kv_key){ .bytes = bytes };
    return (struct kv_key){
        .bytes = first + 4,
        .size = (uint32_t)bytes_load(first, 4),
        .database = (uint32_t)bytes_load(bytes + 28, 4),
    };
}

/* -- Carrying out ------------------------------------------------------------------------------ */

/* Whether the keys have values of the type that the call is about, and room for more where it adds
 * something. If not, answers with an error.
 * What it finds for the first key goes to `first`, where op_find_first() takes it from. */
static bool types_fit(const struct kv *kv, const struct opcode *opcode, struct op_context *ctx,
                      struct found *first)
{
    const bool needs_value = (opcode->options & KV_WITH_OLD) == 0 || op_has(ctx, KV_WITH_OLD);
    struct found other, *found = first;
    struct kv_argument key;
    size_t offset = 0;

    if (opcode->traits < OF_STRINGS || !needs_value)
        return true;
    for (uint32_t i = 0; kv_op_next(ctx->op, &offset, &key); i++) {
        if ((opcode->traits & AFTER_KEY) != 0 && i > 0)
            return true;
        if (!is_key(opcode, i))
            continue;
        if ((opcode->traits & OF_STREAMS) != 0 && kv_is_changes(&key)) {
            if ((opcode->traits & OF_CHANGES) != 0)
                continue;
            op_reply_error(ctx, KV_IS_CHANGES);
            return false;
        }
        bool exists = i == 0 ? op_find_first(kv, ctx, found) : op_find(kv, &key, found);
        ctx->first = first;
        bool may_be_any = i == 0 && (opcode->traits & TO_ANY) != 0;
        if (exists && !may_be_any && (opcode->traits & OF_TYPE(found->item.type)) == 0) {
            op_reply_error(ctx, KV_WRONG_TYPE);
            return false;
        }
        if (!may_be_any && (opcode->traits & MAKES_KEYS) != 0 && op_is_full(&found->item)) {
            op_reply_error(ctx, KV_FULL);
            return false;
        }
        if ((opcode->traits & (exists ? OF_ONE : FROM_FIRST)) != 0)
            return true;
        found = &other;
    }
    return true;
}

const char *op_event(const struct kv_op *op)
{
    return find_opcode(op->opcode)->event;
}

void kv_op_apply(struct kv *kv, const struct kv_op *op, const struct kv_listener *listener)
{
    struct kv *database = kv_database_of(kv, op->database);
    struct op_context ctx = { op, listener, kv->store->clock_ms, NULL };
    const struct opcode *opcode = find_opcode(op->opcode);
    struct found first;

    assert(!kv->store->is_loading);
    assert(opcode->group != 0);
    if (listener != NULL && opcode->carry_out != NULL && (opcode->traits & TELLS_MUCH) != 0 &&
        !reply_is_counted(kv->store)) {
        const struct kv_listener counting = reply_count_begin(kv->store, listener);
        kv_op_apply(kv, op, &counting);
        reply_count_end(kv->store);
        return;
    }
    struct pages *pages = database->items.pages;
    const uint64_t pages_bytes = pages->memory.bytes;
    if (kv_is_observed(kv->store))
        kv->store->observed = op;
    if (opcode->carry_out == NULL && listener != NULL)
        kv_ask(kv, op, kv->store->clock_ms, listener);
    else if (opcode->carry_out != NULL && types_fit(database, opcode, &ctx, &first))
        opcode->carry_out(database, &ctx);
    kv->store->observed = NULL;
    /* Dropped pages count against no limit, and one entry may build a collection anew many times. So a
     * call frees as many as it has taken. */
    if (pages->dropped != 0)
        pages_shrink_to(pages, pages_bytes);
}

/* Whether a read is within its bounds, by the store as it is. If not, answers with an error. */
static bool may_answer(const struct kv *kv, const struct opcode *opcode,
                       const struct op_context *ctx)
{
    const struct store *store = kv->store;

    if (reply_is_counted(store) && store->read_work >= KV_WORK_MAX) {
        work_refuse(ctx, KV_BOUND_WORK);
        return false;
    }
    if ((opcode->traits & TELLS_MUCH) == 0 || ctx->op->opcode == KV_OP_MULTI)
        return !reply_is_counted(store) || reply_fits(store, ctx, 1);
    const uint64_t size = cost_of_reply(kv, ctx);
    if (size > reply_room(store)) /* to find that out may have taken a walk */
        work_count(kv, ctx, size < store->limits.reply_max ? size : store->limits.reply_max);
    return reply_fits(store, ctx, size);
}

void kv_ask(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms,
            const struct kv_listener *listener)
{
    const uint64_t applied_ms = kv->store->clock_ms;
    const struct kv *database = kv_database(kv, op->database);
    struct op_context ctx = { op, listener, clock_ms > applied_ms ? clock_ms : applied_ms, NULL };
    const struct opcode *opcode = find_opcode(op->opcode);
    struct found first;

    assert(opcode->group != 0 && !kv_op_is_write(op));
    if (listener != NULL && types_fit(database, opcode, &ctx, &first) &&
        may_answer(database, opcode, &ctx))
        opcode->reply(database, &ctx);
}

void kv_op_cost(const struct kv *kv, const struct kv_op *op, const struct kv_in_flight *in_flight,
                struct kv_cost *cost)
{
    struct estimate estimate = {
        .kv = kv_database(kv, op->database),
        .op = op,
        .in_flight = in_flight != NULL ? *in_flight : (struct kv_in_flight){ 0 },
        .cost = cost,
    };
    size_t offset = 0;

    (void)(kv_op_next(op, &offset, &estimate.key) && kv_op_next(op, &offset, &estimate.second));
    *cost = (struct kv_cost){
        .takes =
            op->opcode == KV_OP_RENAME || op->opcode == KV_OP_MOVE || op->opcode == KV_OP_SWAPDB,
    };
    find_opcode(op->opcode)->cost(&estimate);
}
