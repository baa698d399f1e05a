/* The commands on sets. */
#include "kv/types/set.h"
#include "server/client/redis/commands/elements.h"
#include "server/client/redis/commands/rows.h"

const struct command set_commands[] = {
    { "sadd", "key value+", OP(SADD), FAST, "set", "1.0.0", "add members to a set" },
    { "scard", "key", OP(SCARD), FAST, "set", "1.0.0", "count the members of a set" },
    { "sdiff", "key+", OP(SCOMBINE), 0, "set", "1.0.0",
      "return the members of the first set that no other has", .numbers = { SETS_DIFF } },
    { "sdiffstore", "key key+", OP(SSTORE), 0, "set", "1.0.0",
      "store the members of the first set that no other has", .numbers = { SETS_DIFF } },
    { "sinter", "key+", OP(SCOMBINE), 0, "set", "1.0.0",
      "return the members that several sets have in common", .numbers = { SETS_INTER } },
    { "sintercard", "numkeys key* [LIMIT limit]", OP(SINTERCARD), 0, "set", "7.0.0",
      "count the members that several sets have in common: LIMIT", .bits = BITS(0),
      .make = make_sintercard },
    { "sinterstore", "key key+", OP(SSTORE), 0, "set", "1.0.0",
      "store the members that several sets have in common", .numbers = { SETS_INTER } },
    { "sismember", "key value", OP(SISMEMBER), FAST, "set", "1.0.0",
      "return whether a set has a member" },
    { "smembers", "key", OP(SMEMBERS), 0, "set", "1.0.0", "return all members of a set" },
    { "smismember", "key value+", OP(SMISMEMBER), FAST, "set", "6.2.0",
      "return whether a set has each of several members" },
    { "smove", "key key value", OP(SMOVE), FAST, "set", "1.0.0",
      "move a member from one set to another" },
    { "spop", "key random [pops]", OP(SPOP), FAST, "set", "1.0.0",
      "remove random members from a set, and return them" },
    { "srandmember", "key random [picks]", OP(SRANDMEMBER), 0, "set", "1.0.0",
      "return random members of a set" },
    { "srem", "key value+", OP(SREM), FAST, "set", "1.0.0", "remove members from a set" },
    { "sscan", "key cursor [MATCH value] [COUNT count]", OP(SSCAN), 0, "set", "2.8.0",
      "return some members of a set, and a cursor for the next ones: MATCH COUNT",
      .numbers = { 0, 10 }, .bits = BITS(0, 0) },
    { "sunion", "key+", OP(SCOMBINE), 0, "set", "1.0.0",
      "return the members that any of several sets has", .numbers = { SETS_UNION } },
    { "sunionstore", "key key+", OP(SSTORE), 0, "set", "1.0.0",
      "store the members that any of several sets has", .numbers = { SETS_UNION } },
};
