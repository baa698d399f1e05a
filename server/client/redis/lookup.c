/* The table of commands, in the order of their names. */
#include "server/client/redis/lookup.h"

#include <stdio.h>
#include <string.h>

#include "server/client/auth/acl.h"
#include "server/client/redis/arguments.h"
#include "server/client/redis/commands/pubsub.h"
#include "server/client/redis/commands/sentinel.h"
#include "server/client/script_op.h"

/* What answers the command: the store, a script, or this layer. */
#define CALL(opcode_) .opcode = KV_OP_##opcode_
#define SCRIPT(opcode_) .opcode = SCRIPT_##opcode_
#define HERE(function) .answer = session_##function, NULL, 0
#define WORDS_OF(command) .answer = session_run_subcommand, session_##command, 0
/* The store, and this layer to HELP alone. */
#define HELP_OR(opcode_) .answer = session_run_subcommand, session_object, KV_OP_##opcode_
#define BITS(...) ((const uint16_t[WORDS_MAX]){ __VA_ARGS__ })
#define EXPIRE_IF BITS(KV_IF_ABSENT, KV_IF_PRESENT, KV_IF_LATER, KV_IF_EARLIER)

#define READONLY COMMAND_READONLY
#define FAST COMMAND_FAST
#define NO_MULTI COMMAND_NO_MULTI
#define NO_AUTH COMMAND_NO_AUTH
#define PLAIN COMMAND_PLAIN
#define AT_ONCE COMMAND_AT_ONCE
#define SUBSCRIBER COMMAND_SUBSCRIBER
#define BLOCKING COMMAND_BLOCKING

static const struct command commands[] = {
    { "acl", "value [value+]", .answer = session_run_subcommand, session_acl, KV_OP_ACL_SETUSER,
      NO_MULTI, "server", "6.0.0",
      "manage users and their rights: SETUSER GETUSER DELUSER LIST USERS WHOAMI CAT GENPASS LOG",
      .make = make_acl },
    { "append", "key value", CALL(APPEND), FAST, "string", "2.0.0",
      "add bytes to the end of a string", .options = KV_IN_PARTS },
    { "asking", "", HERE(cluster), FAST, "server", "3.0.0",
      "refused, since raftkv is no Redis Cluster" },
    { "auth", "value [value]", HERE(auth), FAST | NO_MULTI | NO_AUTH, "connection", "1.0.0",
      "log in with a password, or with a user and a password" },
    { "bitcount", "key [number number [BYTE|BIT]]", CALL(BITCOUNT), 0, "bitmap", "2.6.0",
      "count the bits of a string that are 1", .numbers = { 0, -1 }, .bits = BITS(0, KV_IN_BITS) },
    { "bitfield", "key [value+]", CALL(BITFIELD), 0, "bitmap", "3.2.0",
      "read and change integers of any width within a string: GET SET INCRBY OVERFLOW",
      .make = make_bitfield },
    { "bitfield_ro", "key [value+]", CALL(BITFIELD_RO), FAST, "bitmap", "6.0.0",
      "read integers of any width within a string: GET", .make = make_bitfield },
    { "bitop", "(AND|OR|XOR|NOT) key key+", CALL(BITOP), 0, "bitmap", "2.6.0",
      "combine strings bit by bit, and store the result: AND OR XOR NOT", .make = make_bitop },
    { "bitpos", "key wanted [number [last [BYTE|BIT]]]", CALL(BITPOS), 0, "bitmap", "2.8.7",
      "find the first bit of a string that is 0, or 1", .numbers = { 0, -1 },
      .bits = BITS(0, KV_IN_BITS) },
    { "blmove", "key key (LEFT|RIGHT) (LEFT|RIGHT) timeout", CALL(LMOVE), BLOCKING, "list", "6.2.0",
      "move an element from one list to another, or block until there is one",
      .bits = BITS(0, KV_AT_RIGHT, 0, KV_TO_RIGHT) },
    { "blmpop", "timeout numkeys key* (LEFT|RIGHT) [COUNT pieces]", CALL(LMPOP), BLOCKING, "list",
      "7.0.0", "pop elements from the first list that has any, or block until one has: COUNT",
      .bits = BITS(0, KV_AT_RIGHT, 0), .make = make_pop },
    { "blpop", "key+ timeout", CALL(LMPOP), BLOCKING, "list", "2.0.0",
      "pop the head of the first list that has one, or block until one has" },
    { "brpop", "key+ timeout", CALL(LMPOP), BLOCKING, "list", "2.0.0",
      "pop the tail of the first list that has one, or block until one has",
      .options = KV_AT_RIGHT },
    { "brpoplpush", "key key timeout", CALL(LMOVE), BLOCKING, "list", "2.2.0",
      "move the tail of a list to the head of another, or block until there is one",
      .options = KV_AT_RIGHT },
    { "bzmpop", "timeout numkeys key* (MIN|MAX) [COUNT pieces]", CALL(ZMPOP), BLOCKING,
      "sorted-set", "7.0.0",
      "pop members from the first sorted set that has any, or block until one has: COUNT",
      .bits = BITS(0, KV_AT_RIGHT, 0), .make = make_pop },
    { "bzpopmax", "key+ timeout", CALL(ZMPOP), FAST | BLOCKING, "sorted-set", "5.0.0",
      "pop a sorted set's member with the highest score, or block until there is one",
      .options = KV_AT_RIGHT },
    { "bzpopmin", "key+ timeout", CALL(ZMPOP), FAST | BLOCKING, "sorted-set", "5.0.0",
      "pop a sorted set's member with the lowest score, or block until there is one" },
    { "client", "value [value+]", WORDS_OF(client), 0, "connection", "2.4.0",
      "inspect and manage the connections of this node: "
      "ID GETNAME SETNAME SETINFO INFO LIST KILL UNBLOCK REPLY NO-EVICT NO-TOUCH" },
    { "cluster", "value [value+]", HERE(cluster), 0, "server", "3.0.0",
      "refused, since raftkv is no Redis Cluster" },
    { "command", "[value+]", .answer = session_describe, session_command, 0, 0, "server", "2.8.13",
      "describe the commands that raftkv has: COUNT DOCS INFO LIST GETKEYS GETKEYSANDFLAGS" },
    { "config", "value [value+]", WORDS_OF(config), 0, "server", "2.0.0",
      "read settings by their names in Redis, or change notify-keyspace-events: GET SET "
      "RESETSTAT" },
    { "copy", "key key [DB number] [REPLACE]", CALL(COPY), 0, "generic", "6.2.0",
      "copy a value to another key", .make = make_copy },
    { "dbsize", "", CALL(DBSIZE), FAST, "server", "1.0.0", "count the keys of this database" },
    { "decr", "key", CALL(INCRBY), FAST, "string", "1.0.0",
      "subtract 1 from the integer in a string", .numbers = { -1 } },
    { "decrby", "key number", CALL(INCRBY), FAST, "string", "1.0.0",
      "subtract a number from the integer in a string", .make = make_decrby },
    { "del", "key+", CALL(DEL), PLAIN, "generic", "1.0.0", "delete keys" },
    { "discard", "", HERE(discard), FAST | NO_MULTI | AT_ONCE, "transactions", "2.0.0",
      "drop the commands queued since MULTI" },
    { "echo", "value", HERE(echo), FAST, "connection", "1.0.0", "return the argument",
      .make = session_make_constant },
    { "eval", "value script-keys key* [value+]", SCRIPT(RUN), 0, "scripting", "2.6.0",
      "run a Lua script, given its source, the number of keys, keys and arguments",
      .make = make_eval },
    { "eval_ro", "value script-keys key* [value+]", SCRIPT(RUN), READONLY, "scripting", "7.0.0",
      "run a Lua script that may not write, given its source", .options = SCRIPT_READS_ONLY,
      .make = make_eval },
    { "evalsha", "value script-keys key* [value+]", SCRIPT(RUN_KNOWN), 0, "scripting", "2.6.0",
      "run a Lua script that this node knows by its SHA-1", .make = make_eval },
    { "evalsha_ro", "value script-keys key* [value+]", SCRIPT(RUN_KNOWN), READONLY, "scripting",
      "7.0.0", "run a Lua script that may not write, and that this node knows by its SHA-1",
      .options = SCRIPT_READS_ONLY, .make = make_eval },
    { "exec", "", HERE(exec), NO_MULTI | AT_ONCE, "transactions", "1.2.0",
      "run the commands queued since MULTI, with no other command between them" },
    { "exists", "key+", CALL(EXISTS), FAST, "generic", "1.0.0",
      "count how many of the given keys exist" },
    { "expire", "key seconds [NX] [XX] [GT] [LT]", CALL(EXPIRE), FAST, "generic", "1.0.0",
      "let a key expire after some seconds: NX XX GT LT", .bits = EXPIRE_IF, .make = make_expire },
    { "expireat", "key unix-seconds [NX] [XX] [GT] [LT]", CALL(EXPIRE), FAST, "generic", "1.2.0",
      "let a key expire at a Unix time in seconds: NX XX GT LT", .bits = EXPIRE_IF,
      .make = make_expire },
    { "expiretime", "key", CALL(TTL), FAST, "generic", "7.0.0",
      "return the Unix time in seconds at which a key expires",
      .options = KV_AT_UNIX | KV_IN_SECONDS },
    { "flushall", "[ASYNC|SYNC]", CALL(FLUSHDB), 0, "server", "1.0.0",
      "delete all keys of all databases", .bits = BITS(0, 0), .make = make_flushall },
    { "flushdb", "[ASYNC|SYNC]", CALL(FLUSHDB), 0, "server", "1.0.0",
      "delete all keys of this database", .bits = BITS(0, 0) },
    { "function", "value [value+]", HERE(function), 0, "scripting", "7.0.0",
      "accept FLUSH and do nothing, since raftkv has no functions" },
    { "get", "key", CALL(GET), FAST | PLAIN, "string", "1.0.0",
      "return the string that a key holds" },
    { "getbit", "key bit-offset", CALL(GETBIT), FAST, "bitmap", "2.2.0",
      "return one bit of a string" },
    { "getdel", "key", CALL(DEL), FAST, "string", "6.2.0", "delete a key and return its string",
      .options = KV_WITH_OLD },
    { "getex", "key [PERSIST|EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms]", CALL(GETEX), FAST,
      "string", "6.2.0", "return a string and change its expiry", .bits = BITS(KV_AT_NEVER),
      .make = make_getex },
    { "getrange", "key number number", CALL(GETRANGE), 0, "string", "2.4.0",
      "return the bytes of a string between two offsets" },
    { "getset", "key value", CALL(SET), FAST, "string", "1.0.0",
      "store a string and return the one that it replaces", .options = KV_WITH_OLD },
    { "hdel", "key value+", CALL(HDEL), FAST, "hash", "2.0.0", "delete fields of a hash" },
    { "hello", "[value+]", HERE(hello), FAST | NO_MULTI | NO_AUTH, "connection", "6.0.0",
      "choose RESP 2 or 3, and return facts about the server: AUTH SETNAME" },
    { "hexists", "key value", CALL(HEXISTS), FAST, "hash", "2.0.0",
      "return whether a hash has a field" },
    { "hget", "key value", CALL(HGET), FAST, "hash", "2.0.0",
      "return the value of one field of a hash" },
    { "hgetall", "key", CALL(HGETALL), 0, "hash", "2.0.0",
      "return all fields of a hash with their values" },
    { "hincrby", "key value number", CALL(HINCRBY), FAST, "hash", "2.0.0",
      "add an integer to a field of a hash" },
    { "hincrbyfloat", "key value value", CALL(HINCRBYFLOAT), FAST, "hash", "2.6.0",
      "add a decimal to a field of a hash, exactly" },
    { "hkeys", "key", CALL(HGETALL), 0, "hash", "2.0.0", "return the names of all fields of a hash",
      .options = KV_ONLY_NAMES },
    { "hlen", "key", CALL(HLEN), FAST, "hash", "2.0.0", "count the fields of a hash" },
    { "hmget", "key value+", CALL(HMGET), FAST, "hash", "2.0.0",
      "return the values of several fields of a hash" },
    { "hmset", "key (value value)+", CALL(HSET), FAST, "hash", "2.0.0",
      "set fields of a hash, and reply OK", .options = KV_AS_WORD },
    { "hrandfield", "key random [picks [WITHVALUES]]", CALL(HRANDFIELD), 0, "hash", "6.2.0",
      "return random fields of a hash: WITHVALUES", .make = make_hrandfield },
    { "hscan", "key cursor [MATCH value] [COUNT count]", CALL(HSCAN), 0, "hash", "2.8.0",
      "return some fields of a hash, and a cursor for the next ones: MATCH COUNT",
      .numbers = { 0, 10 }, .bits = BITS(0, 0) },
    { "hset", "key (value value)+", CALL(HSET), FAST, "hash", "2.0.0",
      "set fields of a hash, and count the new ones" },
    { "hsetnx", "key value value", CALL(HSET), FAST, "hash", "2.0.0",
      "set a field of a hash unless it exists", .options = KV_IF_ABSENT },
    { "hstrlen", "key value", CALL(HSTRLEN), FAST, "hash", "3.2.0",
      "return the length of the value in a field of a hash" },
    { "hvals", "key", CALL(HGETALL), 0, "hash", "2.0.0",
      "return the values of all fields of a hash", .options = KV_ONLY_VALUES },
    { "incr", "key", CALL(INCRBY), FAST, "string", "1.0.0", "add 1 to the integer in a string",
      .numbers = { 1 } },
    { "incrby", "key number", CALL(INCRBY), FAST, "string", "1.0.0",
      "add a number to the integer in a string" },
    { "incrbyfloat", "key value", CALL(INCRBYFLOAT), FAST, "string", "2.6.0",
      "add a decimal to the number in a string, exactly" },
    { "info", "[value+]", HERE(ask_status), 0, "server", "1.0.0", "return facts about this node" },
    { "keys", "value", CALL(KEYS), 0, "generic", "1.0.0",
      "return all keys of this database that match a pattern" },
    { "latency", "value [value+]", WORDS_OF(latency), 0, "server", "2.8.13",
      "report no latency events, since raftkv records none: HISTORY LATEST RESET HISTOGRAM "
      "DOCTOR" },
    { "lcs", "key key [LEN] [IDX] [MINMATCHLEN number] [WITHMATCHLEN]", CALL(LCS), 0, "string",
      "7.0.0",
      "find the longest common subsequence of two strings: LEN IDX MINMATCHLEN WITHMATCHLEN",
      .make = make_lcs },
    { "lindex", "key number", CALL(LINDEX), 0, "list", "1.0.0",
      "return the element at an index of a list" },
    { "linsert", "key (BEFORE|AFTER) value value", CALL(LINSERT), 0, "list", "2.2.0",
      "insert an element into a list, before or after a given one", .bits = BITS(0, KV_AT_RIGHT) },
    { "llen", "key", CALL(LLEN), FAST, "list", "1.0.0", "count the elements of a list" },
    { "lmove", "key key (LEFT|RIGHT) (LEFT|RIGHT)", CALL(LMOVE), 0, "list", "6.2.0",
      "move an element from one end of a list to an end of another",
      .bits = BITS(0, KV_AT_RIGHT, 0, KV_TO_RIGHT) },
    { "lmpop", "numkeys key* (LEFT|RIGHT) [COUNT pieces]", CALL(LMPOP), 0, "list", "7.0.0",
      "pop elements from the first list that has any: COUNT", .bits = BITS(0, KV_AT_RIGHT, 0),
      .make = make_pop },
    { "lpop", "key [pops]", CALL(LPOP), FAST, "list", "1.0.0",
      "remove elements from the head of a list, and return them", .make = make_pop },
    { "lpos", "key value [RANK number] [COUNT matches] [MAXLEN most]", CALL(LPOS), 0, "list",
      "6.0.6", "return the index of an element in a list: RANK COUNT MAXLEN", .numbers = { 1 },
      .bits = BITS(0, 0, 0), .make = make_from_end },
    { "lpush", "key value+", CALL(LPUSH), FAST, "list", "1.0.0",
      "insert elements at the head of a list" },
    { "lpushx", "key value+", CALL(LPUSH), FAST, "list", "2.2.0",
      "insert elements at the head of a list, only if the list exists", .options = KV_IF_PRESENT },
    { "lrange", "key number number", CALL(LRANGE), 0, "list", "1.0.0",
      "return the elements of a list between two indexes" },
    { "lrem", "key number value", CALL(LREM), 0, "list", "1.0.0",
      "remove the elements of a list that equal a given one", .make = make_from_end },
    { "lset", "key number value", CALL(LSET), 0, "list", "1.0.0",
      "replace the element at an index of a list" },
    { "ltrim", "key number number", CALL(LTRIM), 0, "list", "1.0.0",
      "keep only the elements of a list between two indexes" },
    { "memory", "value [key [SAMPLES number]]", .answer = session_run_subcommand, session_memory,
      KV_OP_MEMORY_USAGE, 0, "server", "4.0.0",
      "estimate the memory of a key, or of this node: USAGE STATS DOCTOR PURGE MALLOC-STATS",
      .make = make_memory },
    { "mget", "key+", CALL(MGET), FAST, "string", "1.0.0", "return the strings of several keys" },
    { "move", "key number", CALL(MOVE), FAST, "generic", "1.0.0", "move a key to another database",
      .make = make_move },
    { "mset", "(key value)+", CALL(MSET), 0, "string", "1.0.1",
      "store strings in several keys at once" },
    { "msetnx", "(key value)+", CALL(MSET), 0, "string", "1.0.1",
      "store strings in several keys, only if none of the keys exists", .options = KV_IF_ABSENT },
    { "multi", "", HERE(multi), FAST | NO_MULTI | AT_ONCE, "transactions", "1.2.0",
      "begin a transaction, whose commands are queued until EXEC" },
    { "object", "value [key]", HELP_OR(OBJECT_ENCODING), 0, "generic", "2.2.3",
      "report how the value of a key is stored: ENCODING REFCOUNT", .make = make_object },
    { "persist", "key", CALL(PERSIST), FAST, "generic", "2.2.0", "remove the expiry of a key" },
    { "pexpire", "key ms [NX] [XX] [GT] [LT]", CALL(EXPIRE), FAST, "generic", "2.6.0",
      "let a key expire after some milliseconds: NX XX GT LT", .bits = EXPIRE_IF,
      .make = make_expire },
    { "pexpireat", "key unix-ms [NX] [XX] [GT] [LT]", CALL(EXPIRE), FAST, "generic", "2.6.0",
      "let a key expire at a Unix time in milliseconds: NX XX GT LT", .bits = EXPIRE_IF,
      .make = make_expire },
    { "pexpiretime", "key", CALL(TTL), FAST, "generic", "7.0.0",
      "return the Unix time in milliseconds at which a key expires", .options = KV_AT_UNIX },
    { "ping", "[value+]", HERE(ping), FAST | SUBSCRIBER, "connection", "1.0.0",
      "return PONG, or the argument", .make = session_make_constant },
    { "psetex", "key ms value", CALL(SET), 0, "string", "2.6.0",
      "store a string that expires after some milliseconds" },
    { "psubscribe", "value+", HERE(subscribe), NO_MULTI | SUBSCRIBER, "pubsub", "2.0.0",
      "receive the messages of all channels that match some patterns" },
    { "pttl", "key", CALL(TTL), FAST, "generic", "2.6.0",
      "return the milliseconds until a key expires" },
    { "publish", "value value", CALL(PUBLISH), FAST, "pubsub", "2.0.0",
      "send a message to the subscribers of a channel, at all nodes", .make = make_publish },
    { "pubsub", "value [value+]", WORDS_OF(pubsub), 0, "pubsub", "2.8.0",
      "list channels and count subscribers: CHANNELS NUMSUB NUMPAT SHARDCHANNELS SHARDNUMSUB" },
    { "punsubscribe", "[value+]", HERE(unsubscribe), NO_MULTI | SUBSCRIBER, "pubsub", "2.0.0",
      "end the subscriptions to some patterns, or to all" },
    { "quit", "[value+]", HERE(quit), FAST | NO_MULTI | NO_AUTH | AT_ONCE | SUBSCRIBER,
      "connection", "1.0.0", "end the connection" },
    { "raftkv.cas", "key version value [EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms]",
      CALL(CAS), FAST, "raftkv", "7.0.0",
      "store a string if its key has a given version; version 0: if the key does not exist",
      .bits = BITS(0), .make = make_cas },
    { "raftkv.freeze", "key", CALL(TYPE), FAST | NO_MULTI, "raftkv", "7.0.0",
      "let this connection read a collection as it is now, and return its type",
      .make = make_freeze },
    { "raftkv.getv", "key", CALL(GET_VERSION), FAST, "raftkv", "7.0.0",
      "return a string with its version and the milliseconds until it expires" },
    { "raftkv.status", "", HERE(ask_status), READONLY, "raftkv", "7.0.0",
      "return this node's status, a name and a value on each line" },
    { "randomkey", "random", CALL(RANDOMKEY), 0, "generic", "1.0.0",
      "return a random key of this database" },
    { "readonly", "", HERE(cluster), FAST, "server", "3.0.0",
      "refused, since raftkv is no Redis Cluster" },
    { "readwrite", "", HERE(cluster), FAST, "server", "3.0.0",
      "refused, since raftkv is no Redis Cluster" },
    { "rename", "key key", CALL(RENAME), 0, "generic", "1.0.0", "give a key another name" },
    { "renamenx", "key key", CALL(RENAME), FAST, "generic", "1.0.0",
      "give a key another name, only if no key has that name", .options = KV_IF_ABSENT },
    { "reset", "", HERE(reset), FAST | NO_MULTI | NO_AUTH | AT_ONCE | SUBSCRIBER, "connection",
      "6.2.0", "put the connection back into the state of a new one" },
    { "role", "", HERE(ask_members), FAST, "server", "2.8.12",
      "return this node's role in replication, and the other nodes" },
    { "rpop", "key [pops]", CALL(LPOP), FAST, "list", "1.0.0",
      "remove elements from the tail of a list, and return them", .options = KV_AT_RIGHT,
      .make = make_pop },
    { "rpoplpush", "key key", CALL(LMOVE), 0, "list", "1.2.0",
      "move the tail of a list to the head of another", .options = KV_AT_RIGHT },
    { "rpush", "key value+", CALL(LPUSH), FAST, "list", "1.0.0",
      "insert elements at the tail of a list", .options = KV_AT_RIGHT },
    { "rpushx", "key value+", CALL(LPUSH), FAST, "list", "2.2.0",
      "insert elements at the tail of a list, only if the list exists",
      .options = KV_AT_RIGHT | KV_IF_PRESENT },
    { "sadd", "key value+", CALL(SADD), FAST, "set", "1.0.0", "add members to a set" },
    { "scan", "cursor [MATCH value] [COUNT count] [TYPE type]", CALL(SCAN), 0, "generic", "2.8.0",
      "return some keys, and a cursor for the next ones: MATCH COUNT TYPE", .numbers = { 0, 10 },
      .bits = BITS(0, 0, 0) },
    { "scard", "key", CALL(SCARD), FAST, "set", "1.0.0", "count the members of a set" },
    { "script", "value [value+]", SCRIPT(LOAD), NO_MULTI, "scripting", "2.6.0",
      "manage the Lua scripts that this node knows, or end a long one: LOAD EXISTS FLUSH KILL",
      .make = make_script },
    { "sdiff", "key+", CALL(SCOMBINE), 0, "set", "1.0.0",
      "return the members of the first set that no other has", .numbers = { KV_SETS_SUBTRACT } },
    { "sdiffstore", "key key+", CALL(SSTORE), 0, "set", "1.0.0",
      "store the members of the first set that no other has", .numbers = { KV_SETS_SUBTRACT } },
    { "select", "value", HERE(select), FAST, "connection", "1.0.0",
      "choose one of 16 databases: 0 to 15" },
    { "sentinel", "value [value+]", .answer = session_ask_sentinel, session_sentinel, 0, 0,
      "server", "2.8.4",
      "answer as a Redis Sentinel, naming the leader: "
      "GET-MASTER-ADDR-BY-NAME MASTER MASTERS REPLICAS SENTINELS MYID CKQUORUM" },
    { "set", "key value [NX|XX] [GET] [KEEPTTL|EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms]",
      CALL(SET), PLAIN, "string", "1.0.0",
      "store a string in a key: EX PX EXAT PXAT KEEPTTL, NX XX, GET",
      .bits = BITS(KV_IF_ABSENT, KV_IF_PRESENT, KV_WITH_OLD, KV_KEEP_EXPIRY) },
    { "setbit", "key bit-offset bit", CALL(SETBIT), 0, "bitmap", "2.2.0",
      "set one bit of a string, and return the old bit", .options = KV_IN_PARTS },
    { "setex", "key seconds value", CALL(SET), 0, "string", "2.0.0",
      "store a string that expires after some seconds" },
    { "setnx", "key value", CALL(MSET), FAST, "string", "1.0.0",
      "store a string unless its key exists", .options = KV_IF_ABSENT },
    { "setrange", "key offset value", CALL(SETRANGE), 0, "string", "2.2.0",
      "overwrite the bytes of a string from an offset on", .options = KV_IN_PARTS },
    { "sinter", "key+", CALL(SCOMBINE), 0, "set", "1.0.0",
      "return the members that several sets have in common", .numbers = { KV_SETS_INTERSECT } },
    { "sintercard", "numkeys key* [LIMIT limit]", CALL(SINTERCARD), 0, "set", "7.0.0",
      "count the members that several sets have in common: LIMIT", .bits = BITS(0),
      .make = make_sintercard },
    { "sinterstore", "key key+", CALL(SSTORE), 0, "set", "1.0.0",
      "store the members that several sets have in common", .numbers = { KV_SETS_INTERSECT } },
    { "sismember", "key value", CALL(SISMEMBER), FAST, "set", "1.0.0",
      "return whether a set has a member" },
    { "slowlog", "value [value+]", WORDS_OF(slowlog), 0, "server", "2.2.12",
      "report no slow commands, since raftkv names those in its log: GET LEN RESET" },
    { "smembers", "key", CALL(SMEMBERS), 0, "set", "1.0.0", "return all members of a set" },
    { "smismember", "key value+", CALL(SMISMEMBER), FAST, "set", "6.2.0",
      "return whether a set has each of several members" },
    { "smove", "key key value", CALL(SMOVE), FAST, "set", "1.0.0",
      "move a member from one set to another" },
    { "spop", "key random [pops]", CALL(SPOP), FAST, "set", "1.0.0",
      "remove random members from a set, and return them" },
    { "spublish", "value value", CALL(PUBLISH), FAST, "pubsub", "7.0.0",
      "send a message to the subscribers of a sharded channel, at all nodes", .numbers = { 1 },
      .make = make_publish },
    { "srandmember", "key random [picks]", CALL(SRANDMEMBER), 0, "set", "1.0.0",
      "return random members of a set" },
    { "srem", "key value+", CALL(SREM), FAST, "set", "1.0.0", "remove members from a set" },
    { "sscan", "key cursor [MATCH value] [COUNT count]", CALL(SSCAN), 0, "set", "2.8.0",
      "return some members of a set, and a cursor for the next ones: MATCH COUNT",
      .numbers = { 0, 10 }, .bits = BITS(0, 0) },
    { "ssubscribe", "value+", HERE(subscribe), NO_MULTI | SUBSCRIBER, "pubsub", "7.0.0",
      "receive the messages of some sharded channels" },
    { "strlen", "key", CALL(STRLEN), FAST, "string", "2.2.0", "count the bytes of a string" },
    { "subscribe", "value+", HERE(subscribe), NO_MULTI | SUBSCRIBER, "pubsub", "2.0.0",
      "receive the messages of some channels, or the events of a Sentinel" },
    { "substr", "key number number", CALL(GETRANGE), 0, "string", "1.0.0",
      "return the bytes of a string between two offsets; an old name of GETRANGE" },
    { "sunion", "key+", CALL(SCOMBINE), 0, "set", "1.0.0",
      "return the members that any of several sets has", .numbers = { KV_SETS_UNITE } },
    { "sunionstore", "key key+", CALL(SSTORE), 0, "set", "1.0.0",
      "store the members that any of several sets has", .numbers = { KV_SETS_UNITE } },
    { "sunsubscribe", "[value+]", HERE(unsubscribe), NO_MULTI | SUBSCRIBER, "pubsub", "7.0.0",
      "end the subscriptions to some sharded channels, or to all" },
    { "swapdb", "number number", CALL(SWAPDB), FAST, "server", "4.0.0", "exchange two databases",
      .make = make_swap },
    { "time", "", HERE(time), FAST, "server", "2.6.0", "return the Unix time of this node" },
    { "touch", "key+", CALL(EXISTS), FAST, "generic", "3.2.1",
      "count how many of the given keys exist; no time of use is recorded" },
    { "ttl", "key", CALL(TTL), FAST, "generic", "1.0.0", "return the seconds until a key expires",
      .options = KV_IN_SECONDS },
    { "type", "key", CALL(TYPE), FAST, "generic", "1.0.0",
      "return the type of a key's value, or none" },
    { "unlink", "key+", CALL(DEL), FAST | PLAIN, "generic", "4.0.0",
      "delete keys, exactly as DEL does" },
    { "unsubscribe", "[value+]", HERE(unsubscribe), NO_MULTI | SUBSCRIBER, "pubsub", "2.0.0",
      "end the subscriptions to some channels, or to all" },
    { "unwatch", "", HERE(unwatch), FAST, "transactions", "2.2.0",
      "forget the keys that this connection has named to WATCH", .make = session_make_constant },
    { "wait", "value value", HERE(wait), 0, "generic", "3.0.0",
      "return at once how many other nodes are sure to have each acknowledged write" },
    { "waitaof", "value value value", HERE(wait), 0, "generic", "7.2.0",
      "return at once how many nodes are sure to have each acknowledged write on disk" },
    { "watch", "key+", HERE(watch), FAST | NO_MULTI | AT_ONCE, "transactions", "2.2.0",
      "let the next EXEC run nothing if one of some keys has changed by then" },
    { "xack", "key value value+", CALL(XACK), FAST, "stream", "5.0.0",
      "acknowledge pending entries of a stream's consumer group", .make = make_xack },
    { "xadd", "key value value value+", CALL(XADD), FAST, "stream", "5.0.0",
      "append an entry to a stream: NOMKSTREAM MAXLEN MINID LIMIT", .make = make_xadd },
    { "xautoclaim", "key value value value value [value+]", CALL(XAUTOCLAIM), FAST, "stream",
      "6.2.0",
      "give a consumer the pending entries of its group that have long been idle: COUNT JUSTID",
      .make = make_xautoclaim },
    { "xclaim", "key value value value value+", CALL(XCLAIM), FAST, "stream", "5.0.0",
      "give a consumer some pending entries of its group, by id: "
      "IDLE TIME RETRYCOUNT FORCE JUSTID LASTID",
      .make = make_xclaim },
    { "xdel", "key value+", CALL(XDEL), FAST, "stream", "5.0.0", "delete entries of a stream by id",
      .make = make_xdel },
    { "xgroup", "value [key [value+]]", HELP_OR(XGROUP), 0, "stream", "5.0.0",
      "manage the consumer groups of a stream: CREATE SETID DESTROY CREATECONSUMER DELCONSUMER",
      .make = make_xgroup },
    { "xinfo", "value [key [value+]]", HELP_OR(XINFO), 0, "stream", "5.0.0",
      "describe a stream, its consumer groups or their consumers: STREAM GROUPS CONSUMERS",
      .make = make_xinfo },
    { "xlen", "key", CALL(XLEN), FAST, "stream", "5.0.0", "count the entries of a stream" },
    { "xpending", "key value [value+]", CALL(XPENDING), 0, "stream", "5.0.0",
      "list the entries that a consumer group has delivered and nobody has acknowledged: IDLE",
      .make = make_xpending },
    { "xrange", "key value value [value+]", CALL(XRANGE), 0, "stream", "5.0.0",
      "return the entries of a stream between two ids: COUNT", .make = make_xrange },
    { "xread", "value value value+", CALL(XREAD), BLOCKING | COMMAND_MOVABLE, "stream", "5.0.0",
      "return the entries of streams after given ids, or block until there are some: "
      "COUNT BLOCK STREAMS",
      .make = make_xread },
    { "xreadgroup", "value value value value value value+", CALL(XREADGROUP),
      BLOCKING | COMMAND_MOVABLE, "stream", "5.0.0",
      "read entries of streams as a consumer of a group: COUNT BLOCK NOACK STREAMS",
      .make = make_xreadgroup },
    { "xrevrange", "key value value [value+]", CALL(XRANGE), 0, "stream", "5.0.0",
      "return the entries of a stream between two ids, newest first: COUNT", .options = KV_AT_RIGHT,
      .make = make_xrange },
    { "xsetid", "key value [value+]", CALL(XSETID), FAST, "stream", "5.0.0",
      "set the last id of a stream: ENTRIESADDED MAXDELETEDID", .make = make_xsetid },
    { "xtrim", "key value value+", CALL(XTRIM), 0, "stream", "5.0.0",
      "remove the oldest entries of a stream: MAXLEN MINID LIMIT", .make = make_xtrim },
    { "zadd", "key value value+", CALL(ZADD), FAST, "sorted-set", "1.2.0",
      "add members to a sorted set, or change their scores: NX XX GT LT CH INCR",
      .make = make_zadd },
    { "zcard", "key", CALL(ZCARD), FAST, "sorted-set", "1.2.0",
      "count the members of a sorted set" },
    { "zcount", "key value value", CALL(ZCOUNT), FAST, "sorted-set", "2.0.0",
      "count the members of a sorted set between two scores", .options = KV_BY_SCORE,
      .numbers = { 0, -1 }, .make = make_range },
    { "zdiff", "numkeys key* [value+]", CALL(ZCOMBINE), 0, "sorted-set", "6.2.0",
      "return the members of the first sorted set that no other has: WITHSCORES",
      .numbers = { KV_SETS_SUBTRACT }, .make = make_zcombine },
    { "zdiffstore", "key numkeys key*", CALL(ZSTORE), 0, "sorted-set", "6.2.0",
      "store the members of the first sorted set that no other has",
      .numbers = { KV_SETS_SUBTRACT }, .make = make_zcombine },
    { "zincrby", "key value value", CALL(ZADD), FAST, "sorted-set", "1.2.0",
      "add a number to the score of a member of a sorted set", .options = KV_ADD_SCORE,
      .make = make_zadd },
    { "zinter", "numkeys key* [value+]", CALL(ZCOMBINE), 0, "sorted-set", "6.2.0",
      "return the members that several sorted sets have in common: WEIGHTS AGGREGATE WITHSCORES",
      .numbers = { KV_SETS_INTERSECT }, .make = make_zcombine },
    { "zintercard", "numsets key* [LIMIT limit]", CALL(ZINTERCARD), 0, "sorted-set", "7.0.0",
      "count the members that several sorted sets have in common: LIMIT", .bits = BITS(0),
      .make = make_sintercard },
    { "zinterstore", "key numkeys key* [value+]", CALL(ZSTORE), 0, "sorted-set", "2.0.0",
      "store the members that several sorted sets have in common: WEIGHTS AGGREGATE",
      .numbers = { KV_SETS_INTERSECT }, .make = make_zcombine },
    { "zlexcount", "key value value", CALL(ZCOUNT), FAST, "sorted-set", "2.8.9",
      "count the members of a sorted set between two names", .options = KV_BY_NAME,
      .numbers = { 0, -1 }, .make = make_range },
    { "zmpop", "numkeys key* (MIN|MAX) [COUNT pieces]", CALL(ZMPOP), 0, "sorted-set", "7.0.0",
      "pop members from the first sorted set that has any: COUNT", .bits = BITS(0, KV_AT_RIGHT, 0),
      .make = make_pop },
    { "zmscore", "key value+", CALL(ZMSCORE), FAST, "sorted-set", "6.2.0",
      "return the scores of several members of a sorted set" },
    { "zpopmax", "key [pops]", CALL(ZPOP), FAST, "sorted-set", "5.0.0",
      "pop the members of a sorted set with the highest scores", .options = KV_AT_RIGHT,
      .make = make_pop },
    { "zpopmin", "key [pops]", CALL(ZPOP), FAST, "sorted-set", "5.0.0",
      "pop the members of a sorted set with the lowest scores", .make = make_pop },
    { "zrandmember", "key random [picks [WITHSCORES]]", CALL(ZRANDMEMBER), 0, "sorted-set", "6.2.0",
      "return random members of a sorted set: WITHSCORES", .make = make_hrandfield },
    { "zrange", "key value value [BYSCORE|BYLEX] [REV] [LIMIT number number] [WITHSCORES]",
      CALL(ZRANGE), 0, "sorted-set", "1.2.0",
      "return the members of a sorted set between two ranks, scores or names: "
      "BYSCORE BYLEX REV LIMIT WITHSCORES",
      .numbers = { 0, -1 }, .bits = BITS(KV_BY_SCORE, KV_BY_NAME, KV_AT_RIGHT, 0, KV_WITH_VALUES),
      .make = make_range },
    { "zrangebylex", "key value value [LIMIT number number]", CALL(ZRANGE), 0, "sorted-set",
      "2.8.9", "return the members of a sorted set between two names: LIMIT", .options = KV_BY_NAME,
      .numbers = { 0, -1 }, .bits = BITS(0), .make = make_range },
    { "zrangebyscore", "key value value [WITHSCORES] [LIMIT number number]", CALL(ZRANGE), 0,
      "sorted-set", "1.0.5",
      "return the members of a sorted set between two scores: WITHSCORES LIMIT",
      .options = KV_BY_SCORE, .numbers = { 0, -1 }, .bits = BITS(KV_WITH_VALUES, 0),
      .make = make_range },
    { "zrangestore", "key key value value [BYSCORE|BYLEX] [REV] [LIMIT number number]",
      CALL(ZRANGESTORE), 0, "sorted-set", "6.2.0",
      "store the members of a sorted set between two ranks, scores or names: "
      "BYSCORE BYLEX REV LIMIT",
      .numbers = { 0, -1 }, .bits = BITS(KV_BY_SCORE, KV_BY_NAME, KV_AT_RIGHT, 0),
      .make = make_range },
    { "zrank", "key value", CALL(ZRANK), FAST, "sorted-set", "2.0.0",
      "return the rank of a member of a sorted set, from the lowest score up" },
    { "zrem", "key value+", CALL(ZREM), FAST, "sorted-set", "1.2.0",
      "remove members from a sorted set" },
    { "zremrangebylex", "key value value", CALL(ZREMRANGE), 0, "sorted-set", "2.8.9",
      "remove the members of a sorted set between two names", .options = KV_BY_NAME,
      .numbers = { 0, -1 }, .make = make_range },
    { "zremrangebyrank", "key value value", CALL(ZREMRANGE), 0, "sorted-set", "2.0.0",
      "remove the members of a sorted set between two ranks", .numbers = { 0, -1 },
      .make = make_range },
    { "zremrangebyscore", "key value value", CALL(ZREMRANGE), 0, "sorted-set", "1.2.0",
      "remove the members of a sorted set between two scores", .options = KV_BY_SCORE,
      .numbers = { 0, -1 }, .make = make_range },
    { "zrevrange", "key value value [WITHSCORES]", CALL(ZRANGE), 0, "sorted-set", "1.2.0",
      "return the members of a sorted set between two ranks, highest score first: WITHSCORES",
      .options = KV_AT_RIGHT, .numbers = { 0, -1 }, .bits = BITS(KV_WITH_VALUES),
      .make = make_range },
    { "zrevrangebylex", "key value value [LIMIT number number]", CALL(ZRANGE), 0, "sorted-set",
      "2.8.9", "return the members of a sorted set between two names, last name first: LIMIT",
      .options = KV_BY_NAME | KV_AT_RIGHT, .numbers = { 0, -1 }, .bits = BITS(0),
      .make = make_range },
    { "zrevrangebyscore", "key value value [WITHSCORES] [LIMIT number number]", CALL(ZRANGE), 0,
      "sorted-set", "2.2.0",
      "return the members of a sorted set between two scores, highest first: WITHSCORES LIMIT",
      .options = KV_BY_SCORE | KV_AT_RIGHT, .numbers = { 0, -1 }, .bits = BITS(KV_WITH_VALUES, 0),
      .make = make_range },
    { "zrevrank", "key value", CALL(ZRANK), FAST, "sorted-set", "2.0.0",
      "return the rank of a member of a sorted set, from the highest score down",
      .options = KV_AT_RIGHT },
    { "zscan", "key cursor [MATCH value] [COUNT count]", CALL(ZSCAN), 0, "sorted-set", "2.8.0",
      "return some members of a sorted set, and a cursor for the next ones: MATCH COUNT",
      .numbers = { 0, 10 }, .bits = BITS(0, 0) },
    { "zscore", "key value", CALL(ZSCORE), FAST, "sorted-set", "1.2.0",
      "return the score of a member of a sorted set" },
    { "zunion", "numkeys key* [value+]", CALL(ZCOMBINE), 0, "sorted-set", "6.2.0",
      "return the members that any of several sorted sets has: WEIGHTS AGGREGATE WITHSCORES",
      .numbers = { KV_SETS_UNITE }, .make = make_zcombine },
    { "zunionstore", "key numkeys key* [value+]", CALL(ZSTORE), 0, "sorted-set", "2.0.0",
      "store the members that any of several sorted sets has: WEIGHTS AGGREGATE",
      .numbers = { KV_SETS_UNITE }, .make = make_zcombine },
};
#define COMMAND_COUNT (sizeof commands / sizeof commands[0])

const struct command *command_at(size_t i)
{
    return i < COMMAND_COUNT ? &commands[i] : NULL;
}

/* Compares a name, in upper or lower case, with `other`, as strcmp() does. */
static int compare(const struct kv_argument *name, const char *other)
{
    for (uint32_t i = 0; i < name->size; i++) {
        uint8_t byte = name->bytes[i];
        int lower = byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte;
        if (lower != (uint8_t)other[i] || other[i] == '\0')
            return lower - (uint8_t)other[i] != 0 ? lower - (uint8_t)other[i] : 1;
    }
    return other[name->size] == '\0' ? 0 : -1;
}

const struct command *command_find(const struct kv_argument *name)
{
    size_t first = 0, end = COMMAND_COUNT;

    while (first < end) {
        size_t middle = first + (end - first) / 2;
        int order = compare(name, commands[middle].name);
        if (order == 0)
            return &commands[middle];
        if (order < 0)
            end = middle;
        else
            first = middle + 1;
    }
    return NULL;
}

bool command_takes(int arity, uint32_t count)
{
    return arity >= 0 ? count == (uint32_t)arity : count >= (uint32_t)-arity;
}

uint32_t command_flags(const struct command *command)
{
    bool is_call = kv_opcode_place((uint32_t)command->opcode) != 0;
    uint32_t access = command->opcode == KV_OP_PUBLISH ? 0
                      : command->opcode < KV_OP_GET    ? COMMAND_WRITE
                                                       : COMMAND_READONLY;
    uint32_t denyoom = kv_opcode_makes_keys((uint32_t)command->opcode) ? COMMAND_DENYOOM : 0;
    uint32_t movable = strstr(command->words, "key*") != NULL ? COMMAND_MOVABLE : 0;

    return command->flags | (is_call ? access : 0) | denyoom | movable;
}

const struct command_words *command_words(const struct command *command,
                                          struct command_scratch *scratch)
{
    struct command_words *words = &scratch->words[(uint8_t)command->name[0] % COMMAND_WORDS_KEPT];

    words_parse(words, command->words);
    return words;
}

/* Whether the only arguments are a key, and for SET a value. */
static bool is_plain(const struct command *command, const struct command_input *input)
{
    return (command->flags & COMMAND_PLAIN) != 0 &&
           input->count == (command->opcode == KV_OP_SET ? 3 : 2);
}

const char *command_check_key(const struct command_input *input, struct command_scratch *scratch,
                              const struct kv_argument *key)
{
    if (key->size <= input->key_max)
        return NULL;
    snprintf(scratch->error, sizeof scratch->error,
             "ERR a key has at most %u bytes here (KeyBytes)", input->key_max);
    return scratch->error;
}

const char *command_check(const struct command *command, const struct command_input *input,
                          struct command_scratch *scratch)
{
    const char *error = acl_check_command(command, input, scratch);

    if (error != NULL)
        return error;
    if (is_plain(command, input))
        return command_check_key(input, scratch, &input->arguments[1]);
    if (kv_opcode_level((uint32_t)command->opcode) > input->level)
        return "ERR this command needs the new version on all nodes: upgrade the others";
    const struct command_words *words = command_words(command, scratch);
    if (!command_takes(words->arity, input->count))
        return command_error(command, scratch, command_wrong_count);
    int last = words->last_key;
    if (last < 0)
        last += (int)input->count;
    for (int i = words->first_key;
         i > 0 && i <= last && command_has(input, (uint32_t)i) && error == NULL;
         i += words->key_step)
        error = command_check_key(input, scratch, &input->arguments[i]);
    return error;
}

static const char *make(const struct command *command, const struct command_input *input,
                        struct command_scratch *scratch, struct request *request)
{
    const char *error = NULL;

    if (is_plain(command, input)) {
        op_begin(input, scratch, (enum kv_opcode)command->opcode);
        command_add_all(input, scratch, 1);
    } else if (command->make != NULL) {
        return command->make(command, input, scratch, request);
    } else {
        error = words_read(command, input, scratch);
    }
    return error != NULL ? error : op_make(scratch, request);
}

const char *command_make(const struct command *command, const struct command_input *input,
                         struct command_scratch *scratch, struct request *request)
{
    const char *error = make(command, input, scratch, request);

    return error != NULL ? error : acl_check_op(input->rights, command, scratch, request);
}

/* Like Redis, shows at most this many bytes of the arguments, with quotes and spaces. */
#define SHOWN_SIZE 128

const char *command_unknown(const struct command_input *input, struct command_scratch *scratch)
{
    const struct kv_argument *name = &input->arguments[0];
    int size =
        snprintf(scratch->error, sizeof scratch->error,
                 "ERR unknown command '%.*s', with args beginning with: ",
                 name->size > SHOWN_SIZE ? SHOWN_SIZE : (int)name->size, (const char *)name->bytes);

    int end = size + SHOWN_SIZE;
    for (uint32_t i = 1; i < input->count && size < end; i++) {
        const struct kv_argument *argument = &input->arguments[i];
        int room = end - size;
        size += snprintf(scratch->error + size, sizeof scratch->error - (size_t)size, "'%.*s' ",
                         argument->size > (uint32_t)room ? room : (int)argument->size,
                         (const char *)argument->bytes);
    }
    return scratch->error;
}
