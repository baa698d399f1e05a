/* The commands on strings. */
#include "kv/types/string.h"
#include "server/client/redis/commands/rows.h"

static MAKER(make_decrby)
{
    const char *error = words_read(command, input, scratch);

    if (error != NULL)
        return error;
    if (scratch->op.numbers[0] == INT64_MIN)
        return "ERR decrement would overflow";
    scratch->op.numbers[0] *= -1;
    return op_make(scratch, request);
}

/* The command has the version before the expiry; in every op, the expiry is the first number. */
static MAKER(make_cas)
{
    const char *error = words_read(command, input, scratch);
    int64_t *numbers = scratch->op.numbers, version = numbers[0];

    numbers[0] = numbers[1];
    numbers[1] = version;
    return error != NULL ? error : op_make(scratch, request);
}

const struct command string_commands[] = {
    { "append", "key value", OP(APPEND), FAST, "string", "2.0.0",
      "add bytes to the end of a string", .options = KV_IN_PARTS },
    { "decr", "key", OP(INCRBY), FAST, "string", "1.0.0", "subtract 1 from the integer in a string",
      .numbers = { -1 } },
    { "decrby", "key number", OP(INCRBY), FAST, "string", "1.0.0",
      "subtract a number from the integer in a string", .make = make_decrby },
    { "get", "key", OP(GET), FAST, "string", "1.0.0", "return the string that a key holds",
      .plain_count = 2 },
    { "getrange", "key number number", OP(GETRANGE), 0, "string", "2.4.0",
      "return the bytes of a string between two offsets" },
    { "getset", "key value", OP(SET), FAST, "string", "1.0.0",
      "store a string and return the one that it replaces", .options = SET_GET },
    { "incr", "key", OP(INCRBY), FAST, "string", "1.0.0", "add 1 to the integer in a string",
      .numbers = { 1 } },
    { "incrby", "key number", OP(INCRBY), FAST, "string", "1.0.0",
      "add a number to the integer in a string" },
    { "incrbyfloat", "key value", OP(INCRBYFLOAT), FAST, "string", "2.6.0",
      "add a decimal to the number in a string, exactly" },
    { "mget", "key+", OP(MGET), FAST, "string", "1.0.0", "return the strings of several keys" },
    { "mset", "(key value)+", OP(MSET), 0, "string", "1.0.1",
      "store strings in several keys at once" },
    { "msetnx", "(key value)+", OP(MSET), 0, "string", "1.0.1",
      "store strings in several keys, only if none of the keys exists", .options = MSET_NX },
    { "psetex", "key ms value", OP(SET), 0, "string", "2.6.0",
      "store a string that expires after some milliseconds" },
    { "raftkv.cas", "key version value [EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms]", OP(CAS),
      FAST, "raftkv", "7.0.0",
      "store a string if its key has a given version; version 0: if the key does not exist",
      .bits = BITS(0), .make = make_cas, .acl_category = "string", .acl_model = "set" },
    { "raftkv.getv", "key", OP(GET_VERSION), FAST, "raftkv", "7.0.0",
      "return a string with its version and the milliseconds until it expires",
      .acl_category = "string", .acl_model = "get" },
    { "set", "key value [NX|XX] [GET] [KEEPTTL|EX seconds|PX ms|EXAT unix-seconds|PXAT unix-ms]",
      OP(SET), 0, "string", "1.0.0", "store a string in a key: EX PX EXAT PXAT KEEPTTL, NX XX, GET",
      .bits = BITS(SET_NX, SET_XX, SET_GET, SET_KEEPTTL), .plain_count = 3 },
    { "setex", "key seconds value", OP(SET), 0, "string", "2.0.0",
      "store a string that expires after some seconds" },
    { "setnx", "key value", OP(MSET), FAST, "string", "1.0.0",
      "store a string unless its key exists", .options = MSET_NX },
    { "setrange", "key offset value", OP(SETRANGE), 0, "string", "2.2.0",
      "overwrite the bytes of a string from an offset on", .options = KV_IN_PARTS },
    { "strlen", "key", OP(STRLEN), FAST, "string", "2.2.0", "count the bytes of a string" },
    { "substr", "key number number", OP(GETRANGE), 0, "string", "1.0.0",
      "return the bytes of a string between two offsets; an old name of GETRANGE" },
};
