/* The commands on hashes. */
#include "kv/types/hash.h"
#include "server/client/redis/commands/elements.h"
#include "server/client/redis/commands/rows.h"

const struct command hash_commands[] = {
    { "hdel", "key value+", OP(HDEL), FAST, "hash", "2.0.0", "delete fields of a hash" },
    { "hexists", "key value", OP(HEXISTS), FAST, "hash", "2.0.0",
      "return whether a hash has a field" },
    { "hget", "key value", OP(HGET), FAST, "hash", "2.0.0",
      "return the value of one field of a hash" },
    { "hgetall", "key", OP(HGETALL), 0, "hash", "2.0.0",
      "return all fields of a hash with their values" },
    { "hincrby", "key value number", OP(HINCRBY), FAST, "hash", "2.0.0",
      "add an integer to a field of a hash" },
    { "hincrbyfloat", "key value value", OP(HINCRBYFLOAT), FAST, "hash", "2.6.0",
      "add a decimal to a field of a hash, exactly" },
    { "hkeys", "key", OP(HGETALL), 0, "hash", "2.0.0", "return the names of all fields of a hash",
      .options = HGETALL_KEYS },
    { "hlen", "key", OP(HLEN), FAST, "hash", "2.0.0", "count the fields of a hash" },
    { "hmget", "key value+", OP(HMGET), FAST, "hash", "2.0.0",
      "return the values of several fields of a hash" },
    { "hmset", "key (value value)+", OP(HSET), FAST, "hash", "2.0.0",
      "set fields of a hash, and reply OK", .options = HSET_OK },
    { "hrandfield", "key random [picks [WITHVALUES]]", OP(HRANDFIELD), 0, "hash", "6.2.0",
      "return random fields of a hash: WITHVALUES", .make = make_hrandfield },
    { "hscan", "key cursor [MATCH value] [COUNT count]", OP(HSCAN), 0, "hash", "2.8.0",
      "return some fields of a hash, and a cursor for the next ones: MATCH COUNT",
      .numbers = { 0, 10 }, .bits = BITS(0, 0) },
    { "hset", "key (value value)+", OP(HSET), FAST, "hash", "2.0.0",
      "set fields of a hash, and count the new ones" },
    { "hsetnx", "key value value", OP(HSET), FAST, "hash", "2.0.0",
      "set a field of a hash unless it exists", .options = HSET_NX },
    { "hstrlen", "key value", OP(HSTRLEN), FAST, "hash", "3.2.0",
      "return the length of the value in a field of a hash" },
    { "hvals", "key", OP(HGETALL), 0, "hash", "2.0.0", "return the values of all fields of a hash",
      .options = HGETALL_VALS },
};
