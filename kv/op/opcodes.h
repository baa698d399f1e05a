/* All opcodes. The log and the links between nodes contain these numbers, so they never change.
 * Each has a descriptor in the file of its type: search for OP_DEFINE(NAME. */
#pragma once

/* clang-format off */
/* Ops that enter the log, numbered from 1. */
#define KV_LOGGED_OPCODES(X) \
    X(SET, 1) \
    X(MSET, 2) \
    X(DEL, 3) \
    X(APPEND, 4) \
    X(SETRANGE, 5) \
    X(INCRBY, 6) \
    X(INCRBYFLOAT, 7) \
    X(EXPIRE, 8) \
    X(PERSIST, 9) \
    X(GETEX, 10) \
    X(RENAME, 11) \
    X(COPY, 12) \
    X(SETBIT, 13) \
    X(FLUSHDB, 14) \
    X(CAS, 15) \
    X(MULTI, 16) \
    X(SET_UNIX_TIME, 17) \
    X(BITOP, 18) \
    X(BITFIELD, 19) \
    X(MOVE, 20) \
    X(SWAPDB, 21) \
    X(PUBLISH, 22) \
    X(HSET, 23) \
    X(HDEL, 24) \
    X(HINCRBY, 25) \
    X(HINCRBYFLOAT, 26) \
    X(SADD, 27) \
    X(SREM, 28) \
    X(SPOP, 29) \
    X(SMOVE, 30) \
    X(SSTORE, 31) \
    X(LPUSH, 32) \
    X(LPOP, 33) \
    X(LMPOP, 34) \
    X(LMOVE, 35) \
    X(LSET, 36) \
    X(LINSERT, 37) \
    X(LREM, 38) \
    X(LTRIM, 39) \
    X(ZADD, 40) \
    X(ZREM, 41) \
    X(ZPOP, 42) \
    X(ZMPOP, 43) \
    X(ZREMRANGE, 44) \
    X(ZRANGESTORE, 45) \
    X(ZSTORE, 46) \
    X(XADD, 47) \
    X(XTRIM, 48) \
    X(XDEL, 49) \
    X(XSETID, 50) \
    X(XGROUP, 51) \
    X(XREADGROUP, 52) \
    X(XACK, 53) \
    X(XCLAIM, 54) \
    X(XAUTOCLAIM, 55) \
    X(ACL_SETUSER, 56) \
    X(ACL_DELUSER, 57) \
    X(PFADD, 58) \
    X(PFMERGE, 59) \
    X(RELEASE, 60)

/* Reads, numbered from KV_FIRST_READ. The log contains them only within a transaction. */
#define KV_READ_OPCODES(X) \
    X(GET, 256) \
    X(MGET, 257) \
    X(STRLEN, 258) \
    X(GETRANGE, 259) \
    X(EXISTS, 260) \
    X(TTL, 261) \
    X(TYPE, 262) \
    X(GETBIT, 263) \
    X(BITCOUNT, 264) \
    X(BITPOS, 265) \
    X(DBSIZE, 266) \
    X(RANDOMKEY, 267) \
    X(SCAN, 268) \
    X(KEYS, 269) \
    X(WATCH, 270) \
    X(GET_VERSION, 271) \
    X(MEMORY_USAGE, 272) \
    X(LITERAL, 273) \
    X(OBJECT_ENCODING, 274) \
    X(BITFIELD_RO, 275) \
    X(LCS, 276) \
    X(HGET, 277) \
    X(HMGET, 278) \
    X(HGETALL, 279) \
    X(HLEN, 280) \
    X(HSTRLEN, 281) \
    X(HEXISTS, 282) \
    X(HRANDFIELD, 283) \
    X(HSCAN, 284) \
    X(SISMEMBER, 285) \
    X(SMISMEMBER, 286) \
    X(SMEMBERS, 287) \
    X(SCARD, 288) \
    X(SRANDMEMBER, 289) \
    X(SSCAN, 290) \
    X(SCOMBINE, 291) \
    X(SINTERCARD, 292) \
    X(LLEN, 293) \
    X(LINDEX, 294) \
    X(LRANGE, 295) \
    X(LPOS, 296) \
    X(ZCARD, 297) \
    X(ZSCORE, 298) \
    X(ZMSCORE, 299) \
    X(ZRANK, 300) \
    X(ZCOUNT, 301) \
    X(ZRANGE, 302) \
    X(ZRANDMEMBER, 303) \
    X(ZSCAN, 304) \
    X(ZCOMBINE, 305) \
    X(ZINTERCARD, 306) \
    X(XLEN, 307) \
    X(XRANGE, 308) \
    X(XREAD, 309) \
    X(XINFO, 310) \
    X(XPENDING, 311) \
    X(PFCOUNT, 312)
/* clang-format on */

#define KV_FIRST_READ 256
#define KV_OPCODE_ENUM(name, number) KV_OP_##name = (number),
enum kv_opcode { KV_LOGGED_OPCODES(KV_OPCODE_ENUM) KV_READ_OPCODES(KV_OPCODE_ENUM) };
