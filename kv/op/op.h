/* Calls: what a log entry can ask of the store beyond set, cas and delete. Most calls read, change
 * and write a key in one step. So every node carries them out when it applies the entry, in the
 * order of the log.
 *
 * A call is the value of a command of type KV_RECORD_OP, whose other fields are 0. Like the bytes of all
 * commands, its bytes never change:
 *
 *     offset size
 *     0      2    opcode (enum kv_opcode)
 *     2      2    options (KV_IF_ABSENT, …) that the opcode allows
 *     4      4    value limit: a call that would make a longer value answers KV_TOO_LONG and
 *                 changes nothing. It is part of the call because each node has its own limits, and
 *                 all must agree. It does not apply to values that are only renamed, copied or
 *                 given another expiry
 *     8      8    first number, signed; 0 if the opcode does not use it
 *     16     8    second number, the same
 *     24     4    number of arguments
 *     28     4    number of the database: 0 to KV_DATABASES - 1
 *     32     …    the arguments, one after the other: 4 bytes of size, then the bytes
 *
 * Numbers are little-endian. A call has up to KV_OP_SIZE_MAX bytes. Everything that can be checked
 * without the store is checked before a call enters the log: its arguments, options and numbers.
 * kv_op_is_valid() is that check, and each node makes it for every call that it adds to its log.
 *
 * Every change gives a key a new version, also a change of its expiry only. Dead keys count as
 * missing. Expiries are in the log clock. Unix times are converted with the difference from the
 * last KV_OP_SET_UNIX_TIME. An expiry in the past deletes the key. Only KV_OP_EXPIRE accepts a
 * time of 0 or less. The other calls answer it with KV_BAD_TIME, except that KV_OP_GETEX
 * answers null if the key does not exist.
 *
 * To add a call, write its opcode here, a row in op.c, its function, and its twin in the tests
 * (tests/unit/kv_twin_op.c). Its row has the feature level of the coming release, which keeps it
 * from older nodes. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/kv.h"

#define KV_OP_HEADER_SIZE 32
/* Below feature level 5, a call has at most this many kv_op_argument_count(), and KV_VALUE_SIZE_MAX bytes. */
#define KV_OP_ARGUMENTS_MAX 65536u

/* The calls, as "arguments; numbers; options -> answer":
 *
 *     SET            key value; time; IF_ABSENT IF_PRESENT WITH_OLD KEEP_EXPIRY -> OK; null if the
 *                    condition does not hold; WITH_OLD: the old value or null, in both cases
 *     MSET           (key value)…; ; IF_ABSENT (sets all or none) -> OK; IF_ABSENT: 1 or 0
 *     DEL            key…; ; WITH_OLD (one key only) -> number of deleted keys; WITH_OLD: the old
 *                    value or null
 *     APPEND         key bytes -> the new length
 *     SETRANGE       key bytes; offset -> the new length. Empty bytes change nothing
 *     INCRBY         key; number to add -> the sum
 *     INCRBYFLOAT    key decimal (kv/base/decimal.h) -> the sum, as bytes
 *     EXPIRE         key; time; IF_ABSENT IF_PRESENT (of an expiry) IF_LATER IF_EARLIER -> 1 or 0
 *     PERSIST        key -> 1 if it had an expiry, else 0
 *     GETEX          key; time or AT_NEVER -> its value or null
 *     RENAME         key new-key; ; IF_ABSENT (of new-key) -> OK; IF_ABSENT: 1 or 0
 *     COPY           key new-key; database of new-key with TO_GIVEN; IF_ABSENT -> 1 or 0
 *     MOVE           key new-key; database of new-key -> 1; 0: no such key, or new-key exists
 *     SETBIT         key; offset, 0 or 1 -> the old bit. Setting a bit to its old value changes
 *                    nothing
 *     BITOP          to key…; enum kv_combination -> the new length of `to`. Shorter values are
 *                    padded with zeros
 *     BITFIELD       key field… (kv/types/bitfield.h) -> array: the value of each field after the change,
 *                    or before it for KV_FIELD_SET; null: the field was not changed
 *     FLUSHDB        ; 1: in all databases -> OK. Deletes all keys
 *     SWAPDB         ; two databases -> OK. Exchanges their keys
 *     CAS            key value; time, expected version (0: no such key) -> the new version
 *     MULTI          (key version)… call…; number of keys -> array of the calls' answers; null
 *                    array if a key has another version (8 bytes; 0: no such key; a ninth byte:
 *                    the key's database, unless 0)
 *     SET_UNIX_TIME  ; Unix time minus the log clock, ms -> OK
 *     ACL_SETUSER    name word… (kv/types/acl.h) -> OK
 *     ACL_DELUSER    name… -> how many there were
 *
 * Of hashes and sets. These have the names of Redis's commands, which they carry out:
 *
 *     HSET           key (field value)…; ; IF_ABSENT (each on its own) AS_WORD -> how many fields
 *                    are new; AS_WORD: OK
 *     HDEL           key field… -> how many there were
 *     HINCRBY        key field; number to add -> the sum
 *     HINCRBYFLOAT   key field decimal -> the sum, as bytes
 *     SADD           key member… -> how many are new
 *     SREM           key member… -> how many there were
 *     SPOP           key; a random number, how many with TO_GIVEN -> set of the members that were
 *                    removed; without TO_GIVEN: a member or null
 *     SMOVE          key key member -> 1; 0: the first set does not have it
 *     SSTORE         to key…; enum kv_set_combination -> the number of members of `to`
 *
 * Of lists. AT_RIGHT: about the end of the list, otherwise about its start:
 *
 *     LPUSH          key element…; time of a new key; AT_RIGHT IF_PRESENT, time -> the new length
 *     LPOP           key; 0, how many with TO_GIVEN; AT_RIGHT -> array or null array; without
 *                    TO_GIVEN: an element or null
 *     LMPOP          key…; 0, how many with TO_GIVEN; AT_RIGHT -> array: the first key with
 *                    elements, array of them; without TO_GIVEN: key, element; null array: none has
 *                    any
 *     LMOVE          key key; ; AT_RIGHT TO_RIGHT -> the element or null
 *     LSET           key element; place (negative: from the end) -> OK
 *     LINSERT        key wanted element; ; AT_RIGHT (of the first that is wanted) -> the new
 *                    length; 0: no such key; -1: no such element
 *     LREM           key element; how many (0: all; negative: from the end) -> how many there were
 *     LTRIM          key; from, to -> OK
 *
 * Of sorted sets. A score is the 8 bytes of a double. AT_RIGHT: from the highest score down. A
 * range is two numbers and two arguments:
 *
 *                    ranks, from and to (negative: from the end); empty arguments
 *     BY_SCORE       how many to leave out, how many then (negative: all); two scores, each with a
 *                    byte more: 1: without this score
 *     BY_NAME        the same numbers; two names behind "[" or, if left out, "("; or "-" or "+"
 *
 *     ZADD           key (score member)…; time of a new key; IF_ABSENT IF_PRESENT IF_LATER (higher) IF_EARLIER
 *                    (lower) COUNT_CHANGED ADD_SCORE (one pair only) -> how many are new, or
 *                    changed too; ADD_SCORE: the new score or null
 *     ZREM           key member… -> how many there were
 *     ZPOP           key; 0, how many with TO_GIVEN; AT_RIGHT -> pairs; without TO_GIVEN: array of
 *                    a member and its score
 *     ZMPOP          as LMPOP, with pairs; without TO_GIVEN: key, member, score
 *     ZREMRANGE      key and a range -> how many there were
 *     ZRANGESTORE    to key and a range; ; AT_RIGHT -> how many
 *     ZSTORE         to "" (key weight)…; enum kv_set_combination, enum kv_aggregate -> the number
 *                    of members of `to`. The keys may be sets: their members have the score 1
 *
 * Of streams. An id is 16 bytes: two numbers. Trimming removes the first entries: with TO_GIVEN, all
 * but as many as the first number says; otherwise those before the least id, unless that is empty.
 * The second number is the most to remove; 0: all of them. Times are those of the log:
 *
 *     XADD           key id least-id (field value)…; how many to keep, at most to remove; TO_GIVEN
 *                    IF_PRESENT (the key) -> the new id, or null. The id may have its first number
 *                    alone, or be empty: then it is made up, from the log clock if need be
 *     XTRIM          key least-id; the same -> how many were removed
 *     XDEL           key id… -> how many there were
 *     XGROUP         key group id-or-consumer; enum kv_group_action, entries read + 1 (0: unknown);
 *                    MAKE_STREAM -> OK; of consumers: 1 or 0, how many entries were pending. An
 *                    empty id: the last one
 *     XREADGROUP     (key id group consumer)…; how many of each (0: all, but of entries that were
 *                    not read as many as kv/types/stream_read_group.c says); NO_PENDING
 *                    -> as XREAD:
 *                    without an id, entries that the group has not read; otherwise those that the
 *                    consumer has got after it and not acknowledged. Null for such as have gone
 *     XACK           key group id… -> how many were pending
 *     XCLAIM         key group consumer (time id) id…; idle for at least ms, times delivered + 1
 *                    (0: as it is); AT_FROM_NOW (ms ago) AT_UNIX FORCE ONLY_IDS -> array of the
 *                    entries that the consumer has now. The group has read up to the first id
 *     XAUTOCLAIM     key group consumer id; idle for at least ms, how many; ONLY_IDS -> array: the
 *                    id to go on with, the same array, array of ids of entries that have gone
 *     XSETID         key id id; how many entries there ever were, with TO_GIVEN -> OK. The last id
 *                    that was given, and the highest that was deleted; empty: as it is
 *
 * A call that changes nothing, and yet is in the log, so that all nodes tell it in one order:
 *
 *     PUBLISH        channel message; 1: a sharded channel -> KV_FORM_SUBSCRIBERS
 *
 * Calls that change nothing. The log has them only within KV_OP_MULTI:
 *
 *     GET            key -> value or null
 *     MGET           key… -> array; null also for values that are not strings
 *     STRLEN         key -> length of its value; 0: no such key
 *     GETRANGE       key; from, to (bytes; negative: from the end) -> that part of the value
 *     EXISTS         key… -> how many exist. A key that is named twice counts twice
 *     TTL            key; ; AT_UNIX IN_SECONDS -> ms until it expires; AT_UNIX: the Unix time; -1:
 *                    never; -2: no such key
 *     TYPE           key -> the word string, hash, set, or none
 *     GETBIT         key; offset -> 0 or 1
 *     BITCOUNT       key; from, to; IN_BITS -> how many bits are 1
 *     BITPOS         key wanted (1 byte: 0 or 1); from, to; IN_BITS TO_GIVEN -> offset of the first
 *                    such bit; -1: none
 *     BITFIELD_RO    key field… -> array of numbers
 *     LCS            key key; shortest match, enum kv_common -> what both values have in common
 *                    (kv/types/lcs.c)
 *     DBSIZE         -> the number of keys, dead keys that are not yet freed included
 *     RANDOMKEY      ; a random number -> a key or null
 *     SCAN           [pattern…] (the first one, and one of the others); cursor, about how many; NO_STRINGS OF_TYPE -> array: cursor as
 *                    bytes, array of keys
 *     KEYS           pattern… (as SCAN) -> array of keys. SCAN does the same in parts
 *     WATCH          key… -> array of their versions; 0: no such key
 *     GET_VERSION    key -> array: value, version, ms left (-1: never expires); null: no such key
 *     OBJECT_ENCODING key -> Redis's name for the encoding: int, embstr or raw; null: no such key
 *     MEMORY_USAGE   key -> about how many bytes it takes; null: no such key
 *     LITERAL        bytes; ; AS_WORD AS_ERROR -> the same bytes: the answer to a PING, or an error
 *                    message, among those of other calls
 *
 *     HGET           key field -> value or null
 *     HMGET          key field… -> array of the same
 *     HGETALL        key; ; ONLY_NAMES ONLY_VALUES -> map; with an option: array
 *     HLEN           key -> the number of fields
 *     HSTRLEN        key field -> length of its value; 0: no such field
 *     HEXISTS        key field -> 1 or 0
 *     HRANDFIELD     key; a random number, how many with TO_GIVEN (negative: with repetitions);
 *                    WITH_VALUES -> array of fields or pairs; without TO_GIVEN: a field or null
 *     HSCAN          key [pattern]; cursor, about how many -> array: cursor as bytes, array of
 *                    fields and values. What is there all the time is visited once or more
 *     SISMEMBER      key member -> 1 or 0
 *     SMISMEMBER     key member… -> array of the same
 *     SMEMBERS       key -> set
 *     SCARD          key -> the number of members
 *     SRANDMEMBER    as HRANDFIELD
 *     SSCAN          as HSCAN, of members
 *     SCOMBINE       key…; enum kv_set_combination -> set
 *     SINTERCARD     key…; stop at this number (0: never) -> how many members all of them have
 *     LLEN           key -> the number of elements
 *     LINDEX         key; place -> the element or null
 *     LRANGE         key; from, to -> array of elements
 *     LPOS           key element [8 bytes: how many to look at]; which one (negative: from the
 *                    end), how many (0: all) with TO_GIVEN -> array of places; without TO_GIVEN: a
 *                    place or null
 *     ZCARD          key -> the number of members
 *     ZSCORE         key member -> its score or null
 *     ZMSCORE        key member… -> array of the same
 *     ZRANK          key member; ; AT_RIGHT -> its rank or null
 *     ZCOUNT         key and a range -> how many
 *     ZRANGE         key and a range; ; AT_RIGHT WITH_VALUES -> array of members or pairs
 *     ZRANDMEMBER    as HRANDFIELD
 *     ZSCAN          as HSCAN, of members and scores
 *     ZCOMBINE       (key weight)…; as ZSTORE; WITH_VALUES -> array of members or pairs
 *     ZINTERCARD     as SINTERCARD
 *     XLEN           key -> the number of entries
 *     XRANGE         key id id; how many (negative: all); AT_RIGHT (from the last one) -> array of
 *                    entries: each an array of its id and an array of fields and values
 *     XREAD          (key id)…; how many of each (0: all); OR_IDS -> streams: a key and its entries after
 *                    the id, or null array. An id of 1 byte: the last entry; an empty one: none
 *     XINFO          key [group]; enum kv_stream_info, how many of each (0: all) -> maps: Redis's
 *                    names, and what is known of the stream, its groups or their consumers
 *     XPENDING       key group [id id [consumer]]; how many, idle for at least ms -> array of
 *                    pending entries between the ids; without them: how many there are, the first,
 *                    the last, and how many each consumer has */
enum kv_opcode {
    KV_OP_SET = 1,
    KV_OP_MSET = 2,
    KV_OP_DEL = 3,
    KV_OP_APPEND = 4,
    KV_OP_SETRANGE = 5,
    KV_OP_INCRBY = 6,
    KV_OP_INCRBYFLOAT = 7,
    KV_OP_EXPIRE = 8,
    KV_OP_PERSIST = 9,
    KV_OP_GETEX = 10,
    KV_OP_RENAME = 11,
    KV_OP_COPY = 12,
    KV_OP_SETBIT = 13,
    KV_OP_FLUSHDB = 14,
    KV_OP_CAS = 15,
    KV_OP_MULTI = 16,
    KV_OP_SET_UNIX_TIME = 17,
    KV_OP_BITOP = 18,
    KV_OP_BITFIELD = 19,
    KV_OP_MOVE = 20,
    KV_OP_SWAPDB = 21,
    KV_OP_PUBLISH = 22,
    KV_OP_HSET = 23,
    KV_OP_HDEL = 24,
    KV_OP_HINCRBY = 25,
    KV_OP_HINCRBYFLOAT = 26,
    KV_OP_SADD = 27,
    KV_OP_SREM = 28,
    KV_OP_SPOP = 29,
    KV_OP_SMOVE = 30,
    KV_OP_SSTORE = 31,
    KV_OP_LPUSH = 32,
    KV_OP_LPOP = 33,
    KV_OP_LMPOP = 34,
    KV_OP_LMOVE = 35,
    KV_OP_LSET = 36,
    KV_OP_LINSERT = 37,
    KV_OP_LREM = 38,
    KV_OP_LTRIM = 39,
    KV_OP_ZADD = 40,
    KV_OP_ZREM = 41,
    KV_OP_ZPOP = 42,
    KV_OP_ZMPOP = 43,
    KV_OP_ZREMRANGE = 44,
    KV_OP_ZRANGESTORE = 45,
    KV_OP_ZSTORE = 46,
    KV_OP_XADD = 47,
    KV_OP_XTRIM = 48,
    KV_OP_XDEL = 49,
    KV_OP_XSETID = 50,
    KV_OP_XGROUP = 51,
    KV_OP_XREADGROUP = 52,
    KV_OP_XACK = 53,
    KV_OP_XCLAIM = 54,
    KV_OP_XAUTOCLAIM = 55,
    KV_OP_ACL_SETUSER = 56,
    KV_OP_ACL_DELUSER = 57,

    KV_OP_GET = 256,
    KV_OP_MGET = 257,
    KV_OP_STRLEN = 258,
    KV_OP_GETRANGE = 259,
    KV_OP_EXISTS = 260,
    KV_OP_TTL = 261,
    KV_OP_TYPE = 262,
    KV_OP_GETBIT = 263,
    KV_OP_BITCOUNT = 264,
    KV_OP_BITPOS = 265,
    KV_OP_DBSIZE = 266,
    KV_OP_RANDOMKEY = 267,
    KV_OP_SCAN = 268,
    KV_OP_KEYS = 269,
    KV_OP_WATCH = 270,
    KV_OP_GET_VERSION = 271,
    KV_OP_MEMORY_USAGE = 272,
    KV_OP_LITERAL = 273,
    KV_OP_OBJECT_ENCODING = 274,
    KV_OP_BITFIELD_RO = 275,
    KV_OP_LCS = 276,
    KV_OP_HGET = 277,
    KV_OP_HMGET = 278,
    KV_OP_HGETALL = 279,
    KV_OP_HLEN = 280,
    KV_OP_HSTRLEN = 281,
    KV_OP_HEXISTS = 282,
    KV_OP_HRANDFIELD = 283,
    KV_OP_HSCAN = 284,
    KV_OP_SISMEMBER = 285,
    KV_OP_SMISMEMBER = 286,
    KV_OP_SMEMBERS = 287,
    KV_OP_SCARD = 288,
    KV_OP_SRANDMEMBER = 289,
    KV_OP_SSCAN = 290,
    KV_OP_SCOMBINE = 291,
    KV_OP_SINTERCARD = 292,
    KV_OP_LLEN = 293,
    KV_OP_LINDEX = 294,
    KV_OP_LRANGE = 295,
    KV_OP_LPOS = 296,
    KV_OP_ZCARD = 297,
    KV_OP_ZSCORE = 298,
    KV_OP_ZMSCORE = 299,
    KV_OP_ZRANK = 300,
    KV_OP_ZCOUNT = 301,
    KV_OP_ZRANGE = 302,
    KV_OP_ZRANDMEMBER = 303,
    KV_OP_ZSCAN = 304,
    KV_OP_ZCOMBINE = 305,
    KV_OP_ZINTERCARD = 306,
    KV_OP_XLEN = 307,
    KV_OP_XRANGE = 308,
    KV_OP_XREAD = 309,
    KV_OP_XINFO = 310,
    KV_OP_XPENDING = 311,
};

/* An index for tables with one element for each opcode: 1 to KV_OPCODE_PLACES - 1; 0: an unknown
 * opcode. */
#define KV_OPCODE_PLACES 192
uint8_t kv_opcode_place(uint32_t opcode);
/* The name of the Redis command that makes this call; NULL: there is none. */
const char *kv_opcode_name(uint8_t place);
/* Whether the call can add keys or make values longer. */
bool kv_opcode_makes_keys(uint32_t opcode);
/* The first feature level whose nodes know the opcode (server/entry.h); 0: an unknown opcode. */
uint32_t kv_opcode_level(uint32_t opcode);

/* Options. */
#define KV_IF_ABSENT 0x0001u
#define KV_IF_PRESENT 0x0002u
#define KV_IF_LATER 0x0004u /* than the current expiry; "never" is the latest */
#define KV_IF_EARLIER 0x0008u
#define KV_WITH_OLD 0x0010u
#define KV_KEEP_EXPIRY 0x0020u
/* The meaning of the first number in calls that have a time. Without any of these, the key never
 * expires. */
#define KV_AT_FROM_NOW 0x0040u /* ms from the entry's log clock */
#define KV_AT_UNIX 0x0080u     /* Unix time in ms */
#define KV_AT_NEVER 0x0100u    /* KV_OP_GETEX: removes the expiry */
#define KV_IN_SECONDS 0x0200u  /* answer in seconds, rounded as in Redis */
#define KV_IN_BITS 0x0400u     /* from and to count bits, not bytes */
#define KV_TO_GIVEN 0x0800u    /* the client gave the second number, or COPY a database */
#define KV_NO_STRINGS 0x1000u  /* KV_OP_SCAN: no key matches; older nodes have only strings */
#define KV_AS_WORD 0x2000u     /* KV_OP_LITERAL: a protocol word, not user data */
#define KV_AS_ERROR 0x4000u    /* KV_OP_LITERAL: an error message */
/* KV_OP_APPEND, SET_RANGE, SET_BIT, CHANGE_FIELDS: a long value is changed in place, and from then
 * on hashed in parts (kv/store/chunk_hash.h); not with more fields than it has whole parts. Nodes of the previous
 * release do not know this option. */
#define KV_IN_PARTS 0x4000u
/* KV_OP_SCAN: only keys with values of this type. */
#define KV_OF_TYPE(type) ((uint16_t)((1u + (type)) << 9))
#define KV_OF_ANY_TYPE 0x0e00u /* all bits of it */
/* Each call on hashes and sets has bits of its own. */
#define KV_ONLY_NAMES 0x0001u /* KV_OP_HGETALL */
#define KV_ONLY_VALUES 0x0002u
#define KV_WITH_VALUES 0x0001u /* KV_OP_HRANDFIELD */
#define KV_AT_RIGHT 0x0200u    /* of a list; from the highest score down */
#define KV_TO_RIGHT 0x0400u    /* KV_OP_LMOVE: of the second list */
#define KV_BY_SCORE 0x0400u    /* ranges of sorted sets */
#define KV_BY_NAME 0x1000u
#define KV_COUNT_CHANGED 0x0400u /* KV_OP_ZADD */
#define KV_ADD_SCORE 0x1000u
/* KV_OP_ACL_DELUSER, from feature level 5 on: the default user is stored in the place of the last
 * one. So the store shows for ever that there have been users. */
#define KV_KEEP_DEFAULT 0x0001u
#define KV_MAKE_STREAM 0x0001u /* KV_OP_XGROUP */
#define KV_NO_PENDING 0x0001u  /* KV_OP_XREADGROUP */
/* KV_OP_XREAD: if there is nothing, an array of the ids after which to read on, 16 bytes each. */
#define KV_OR_IDS 0x0400u
#define KV_ONLY_IDS 0x0200u /* KV_OP_XCLAIM, XAUTOCLAIM */
#define KV_FORCE 0x0400u    /* KV_OP_XCLAIM: also what is not pending */
/* Never encoded. The time comes from an older command (kv/record.h): unsigned ms from the entry's
 * log clock; 0: never. */
#define KV_AT_OLD 0x8000u

/* These numbers are part of calls, and so of logs: they never change. */
enum kv_combination {
    KV_COMBINE_AND,
    KV_COMBINE_OR,
    KV_COMBINE_XOR,
    KV_COMBINE_NOT /* takes one value */
};
enum kv_set_combination { KV_SETS_INTERSECT, KV_SETS_UNITE, KV_SETS_SUBTRACT };
enum kv_aggregate { KV_TAKE_SUM, KV_TAKE_LOWEST, KV_TAKE_HIGHEST };
enum kv_group_action {
    KV_GROUP_CREATE,
    KV_GROUP_SET_ID,
    KV_GROUP_DESTROY,
    KV_GROUP_CREATE_CONSUMER,
    KV_GROUP_DELETE_CONSUMER
};
enum kv_stream_info {
    KV_INFO_STREAM,
    KV_INFO_FULL,
    KV_INFO_GROUPS,
    KV_INFO_CONSUMERS,
    KV_INFO_UNREAD /* only for the leader: how many entries the group has not read */
};
enum kv_common { KV_COMMON_BYTES, KV_COMMON_SIZE, KV_COMMON_MATCHES, KV_COMMON_MATCHES_AND_SIZES };

/* Of KV_OP_PUBLISH: the work for a message depends on it, since nodes compare it with patterns. */
#define KV_CHANNEL_SIZE_MAX 1024
/* Of the names of groups and consumers. */
#define KV_GROUP_NAME_MAX 1024
/* Cursors are at most this large, because some clients keep them in a double. */
#define KV_CURSOR_MAX ((UINT64_C(1) << 52) - 1)

/* Nodes send these numbers to each other (server/client/forward_codec.h): add new ones at the end. */
enum kv_reply_type {
    KV_REPLY_OK, /* KV_OP_SET: `number` is the new version */
    KV_REPLY_NULL,
    KV_REPLY_NULL_ARRAY,
    KV_REPLY_NUMBER,
    KV_REPLY_BYTES,
    KV_REPLY_STATUS, /* `bytes`: a short protocol word, not user data */
    KV_REPLY_ARRAY,  /* `number` answers follow */
    KV_REPLY_ERROR,
    KV_REPLY_ERROR_TEXT, /* `bytes`: the error message */
    KV_REPLY_MAP,        /* `number` pairs of answers follow */
    KV_REPLY_PAIRS,      /* array: `number` KV_REPLY_PAIR follow, each with two answers */
    KV_REPLY_PAIR,       /* `number` is 2. In RESP 2 the two stand in the outer array */
    KV_REPLY_SCORE,      /* `number`: the 8 bytes of a double */
    KV_REPLY_STREAMS,    /* map: `number` KV_REPLY_STREAM follow, each with two answers */
    KV_REPLY_STREAM,     /* `number` is 2. In RESP 2 the two are an array, and so are all of them */
};

/* The RESP 3 type of an answer, where `type` alone does not determine it. Only scripts give such
 * answers. */
enum kv_form {
    KV_FORM_PLAIN,
    KV_FORM_BOOLEAN,    /* KV_REPLY_NUMBER: 1 or 0 */
    KV_FORM_SET,        /* KV_REPLY_ARRAY */
    KV_FORM_DOUBLE,     /* KV_REPLY_BYTES, as the next two */
    KV_FORM_BIG_NUMBER, /* its digits */
    KV_FORM_VERBATIM,   /* the three letters of its format, the first in the lowest byte */
    KV_FORM_VERSION,    /* KV_REPLY_NUMBER: the new version; in RESP a plain number */
    /* KV_REPLY_NUMBER: the client's node puts in how many it tells the message; until then, `bytes`
     * is the channel, and `number` is that of PUBLISH. */
    KV_FORM_SUBSCRIBERS,
};

enum kv_error {
    KV_NOT_A_NUMBER, /* the value is not a 64-bit integer */
    KV_NOT_A_DECIMAL,
    KV_OVERFLOW,         /* the sum would not be a 64-bit integer */
    KV_DECIMAL_OVERFLOW, /* the sum would have too many digits */
    KV_TOO_LONG,         /* the value would exceed the call's limit */
    KV_NO_KEY,
    KV_BAD_TIME,           /* the expiry is invalid or out of range */
    KV_OTHER_VERSION,      /* `number`: the key's version; 0: no such key */
    KV_TOO_MANY,           /* a pattern takes too many steps for one key or element */
    KV_WRONG_TYPE,         /* the call is about values of another type */
    KV_FIELD_NOT_A_NUMBER, /* as the first two, of a field of a hash */
    KV_FIELD_NOT_A_DECIMAL,
    KV_BAD_INDEX,   /* KV_OP_LSET: no such place */
    KV_NOT_A_SCORE, /* the sum of both infinities */
    /* Of streams. */
    KV_ID_TOO_SMALL, /* KV_OP_XADD: not above the last one */
    KV_NO_MORE_IDS,
    KV_ID_BELOW_LAST, /* KV_OP_XSETID, and the next two */
    KV_ID_BELOW_DELETED,
    KV_FEWER_THAN_THERE_ARE,
    KV_FULL,     /* a collection has OP_ELEMENTS_MAX elements: nothing can be added */
    KV_NO_GROUP, /* or no such key */
    KV_GROUP_EXISTS,
    KV_NO_STREAM,  /* KV_OP_XGROUP */
    KV_IS_CHANGES, /* the stream of changes (kv/store/change_feed.h): only some calls read it */
    KV_TOO_MUCH,   /* `number`: enum kv_bound. Nothing has changed */
    KV_ERROR_COUNT
};

/* What a call has reached. Nodes send these numbers to each other. */
enum kv_bound {
    KV_BOUND_OLD_SEARCH, /* of a search in a list, below level 5 */
    KV_BOUND_WORK,       /* KV_WORK_MAX */
    KV_BOUND_REPLY,      /* kv_limits.reply_max */
};

/* One piece of a call's answer. */
struct kv_reply {
    enum kv_reply_type type;
    enum kv_error error;
    enum kv_form form;
    int64_t number;
    const uint8_t *bytes; /* valid during tell(); a value of the store until the store changes */
    uint32_t size;
    void *reference; /* of a value: see struct kv_value */
};

/* Receives the answer, piece by piece. Must not call the store. */
struct kv_listener {
    void (*tell)(void *context, const struct kv_reply *reply);
    void *context;
};

struct kv_argument {
    const uint8_t *bytes;
    uint32_t size;
};

/* A call. It borrows its bytes. */
struct kv_op {
    enum kv_opcode opcode;
    uint16_t options;
    uint32_t value_max;
    int64_t numbers[2];
    uint32_t database;
    uint32_t count;           /* arguments */
    const uint8_t *arguments; /* encoded as above; NULL: they are in `pair` */
    size_t arguments_size;    /* encoded */
    /* One or two arguments that are not encoded yet, so that a value is copied only once, to its
     * final place. */
    struct kv_argument pair[2];
    /* Not encoded: where the store looks for the first key, if that is known. */
    uint32_t slot;
    uint64_t key_hash; /* 0: not known yet */
};

/* The key of the last changes, a stream that nobody writes (kv/store/change_feed.h). */
#define KV_CHANGES "raftkv.changes"
static inline bool kv_is_changes(const struct kv_argument *key)
{
    return key->size == sizeof KV_CHANGES - 1 &&
           memcmp(key->bytes, KV_CHANGES, sizeof KV_CHANGES - 1) == 0;
}

/* The encoded size of an argument of `size` bytes. */
static inline size_t kv_argument_size(size_t size)
{
    return 4 + size;
}
/* Gets the next argument, or returns false at the end. Start with `*offset` 0. */
static inline bool kv_op_next(const struct kv_op *op, size_t *offset, struct kv_argument *argument)
{
    const size_t left = op->arguments_size - *offset;

    if (left < 4)
        return false;
    if (op->arguments == NULL) {
        *argument = op->pair[*offset > 0];
    } else {
        const uint32_t size = (uint32_t)bytes_load(op->arguments + *offset, 4);
        if (size > left - 4)
            return false;
        *argument = (struct kv_argument){ op->arguments + *offset + 4, size };
    }
    *offset += kv_argument_size(argument->size);
    return true;
}
/* Writes an argument, and returns its encoded size. */
size_t kv_argument_encode(const struct kv_argument *argument, uint8_t *bytes);
/* Adds an argument to a call whose arguments are in `pair`. */
static inline void kv_op_add(struct kv_op *op, const uint8_t *bytes, uint32_t size)
{
    op->pair[op->count++] = (struct kv_argument){ bytes, size };
    op->arguments_size += kv_argument_size(size);
}
/* kv_op_encode() writes the whole call, kv_op_size() bytes. Arguments that are already in place
 * are not copied. */
static inline size_t kv_op_size(const struct kv_op *op)
{
    return KV_OP_HEADER_SIZE + op->arguments_size;
}
void kv_op_encode(const struct kv_op *op, uint8_t *bytes);
/* These write only the arguments, and the whole call as an argument of another call. */
void kv_op_encode_arguments(const struct kv_op *op, uint8_t *bytes);
void kv_op_encode_argument(const struct kv_op *op, uint8_t *bytes);
/* Reads a whole call. Returns false if the bytes are not a valid call. kv_op_read() is for bytes
 * that were checked before. */
bool kv_op_decode(const uint8_t *bytes, size_t size, struct kv_op *op);
void kv_op_read(const uint8_t *bytes, size_t size, struct kv_op *op);
/* Reads the header, whatever the opcode: for calls that are not for the store. Returns false if
 * number or size of the arguments do not match the header. */
bool kv_op_parse(const uint8_t *bytes, size_t size, struct kv_op *op);
/* Whether this program knows the opcode, and arguments, numbers and options are valid for it. Calls
 * within the call are checked too. */
bool kv_op_check(const struct kv_op *op, const struct kv_breath *breath);
static inline bool kv_op_is_valid(const struct kv_op *op)
{
    return kv_op_check(op, NULL);
}
/* The number of arguments of a valid call, those of calls within it included. */
uint32_t kv_op_argument_count(const struct kv_op *op);
/* Whether argument `i` of a valid call is a key. */
bool kv_op_has_key_at(const struct kv_op *op, uint32_t i);
/* Whether the call can change the store. For KV_OP_MULTI: whether one of its calls can. */
bool kv_op_is_write(const struct kv_op *op);
/* Whether the call copies stored values, so that the size of what it adds depends on them. */
bool kv_op_copies(const struct kv_op *op);

/* The first key of a valid call, for kv_prefetch(); empty if the call names no key. `bytes`: the
 * whole call. */
struct kv_key kv_op_key(const uint8_t *bytes);
/* What a watched version takes in KV_OP_MULTI, at most. Write it; returns its size. */
#define KV_WATCHED_SIZE_MAX 9
uint32_t kv_watched_encode(uint32_t database, uint64_t version, uint8_t *bytes);

/* Carries out a call when its log entry is applied, in the database that it names. `listener` gets
 * the answer; it may be NULL. */
void kv_op_apply(struct kv *kv, const struct kv_op *op, const struct kv_listener *listener);
/* Answers a call that changes nothing. `clock_ms` is the current log clock, from which the
 * remaining time of a key is computed. Whether a key is dead depends only on the last applied
 * clock. */
void kv_ask(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms,
            const struct kv_listener *listener);

/* Whether the call names a key that has expired by `clock_ms` and only exists because the last
 * applied clock is older. */
bool kv_op_hits_expired_key(const struct kv *kv, const struct kv_op *op, uint64_t clock_ms);

/* The memory of a pending entry of a consumer group, at most. */
#define KV_PENDING_BYTES 96u

/* Calls that are guessed to be this much work together, about 8 ms, may share an entry: none is then
 * refused for the work of the others. */
#define KV_BATCH_WORK (UINT64_C(1) << 23)

/* What writes under way may leave: their longest value, by how many bytes the store grows, and
 * whether values may have other keys by then. */
struct kv_in_flight {
    uint32_t longest;
    bool takes;
    uint64_t grown;
    uint64_t given;             /* entries of streams that they give to consumers */
    uint32_t element;           /* the longest that they add to a collection */
    uint64_t added, collection; /* the sums of those in struct kv_cost */
    bool is_exact;              /* the call will find the store as it is now, as in a draft */
};
/* Upper bounds for the cost of a call, for a leader that has to find room for it. `pending` NULL: no
 * write is under way. The bounds of several calls can be added up (kv/op/cost.c). */
struct kv_cost {
    uint64_t grown; /* bytes by which the store may grow, if only while the call runs */
    /* No bound, but a guess at its work (kv/op/work.h), by which to put calls into entries. */
    uint64_t work;
    /* Bytes of the answer, unless writes under way change which entries of a long stream are told, and
     * those are longer (stream_tells_entries()). Beyond kv_limits.reply_max, all bounds may be too low. */
    uint64_t told;
    uint64_t given; /* entries that it may give to a consumer, of those that there are now */
    uint64_t added; /* bytes by which it may make the pages of a collection larger */
    uint64_t
        collection;   /* the weight of elements that it may bring to another key (kv/op/cost.c) */
    uint64_t pending; /* bytes of pending entries and consumers, which `grown` leaves out */
    uint32_t longest; /* the longest value that it may write */
    uint32_t element; /* the longest that it may add to a collection */
    uint32_t sources; /* keys whose values it copies */
    /* What it adds comes with making room or taking rights away, so a full store has a reserve for it.
     * That holds for `pending` in any case. */
    bool uses_reserve;
    bool takes; /* it takes values from their keys, and keeps them */
};
void kv_op_cost(const struct kv *kv, const struct kv_op *op, const struct kv_in_flight *in_flight,
                struct kv_cost *cost);
/* By how much calls with so many `sources` may grow the store because of writes before them, whose
 * `collection` and `added` sum up to `weight`. */
uint64_t kv_cost_of_copies(uint64_t sources, uint64_t weight);
/* Adds the cost of a call to the sum of those before it in the same entry. */
void kv_cost_add(struct kv_cost *sum, const struct kv_op *op, const struct kv_cost *cost);
