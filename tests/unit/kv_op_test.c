/* Calls, case by case. What is answered is what Redis 7.0 answers to the command of that kind. */
#include <check.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/kv.h"
#include "kv/overlay/overlay.h"
#include "kv/store/notify.h"
#include "tests/unit/forked.h"
#include "tests/unit/kv_counting_allocator.h"
#include "tests/unit/kv_op_text.h"

static const uint8_t hash_key[KV_HASH_KEY_SIZE] = "sixteen byte key";

/* A call, and what is answered; "@700" moves the log clock. */
struct step {
    const char *op, *answer;
};

/* clang-format off */
static const struct {
    const char *name;
    struct step steps[24];
} cases[] = {
    { "set", {
        { "GET k", "null" },
        { "SET k v", "OK" },
        { "GET k", "\"v\"" },
        { "SET k '' ; SET_GET", "\"v\"" },
        { "GET k", "\"\"" },
        { "SET other v ; SET_GET", "null" },
        { "GET other", "\"v\"" },
        { "SET '' v", "OK" },
        { "GET ''", "\"v\"" },
    } },
    { "databases know nothing of each other", {
        { "SET k zero", "OK" },
        { "15 GET k", "null" },
        { "15 SET k last", "OK" },
        { "15 SET l last", "OK" },
        { "GET k", "\"zero\"" },
        { "DBSIZE", "1" },
        { "15 DBSIZE", "2" },
        { "15 DEL k", "1" },
        { "GET k", "\"zero\"" },
        { "15 FLUSHDB", "OK" },
        { "15 DBSIZE", "0" },
        { "DBSIZE", "1" },
        { "3 SET k three", "OK" },
        { "3 FLUSHDB ; 1", "OK" },
        { "DBSIZE", "0" },
        { "3 DBSIZE", "0" },
    } },
    { "keys go from one database to another", {
        { "SET k v ; 100 AT_FROM_NOW", "OK" },
        { "MOVE k k ; 2", "1" },
        { "MOVE k k ; 2", "0" },
        { "GET k", "null" },
        { "2 TTL k", "100" },
        { "SET k w", "OK" },
        { "MOVE k k ; 2", "0" },
        { "2 COPY k k ; 0 COPY_DB COPY_NX", "0" },
        { "2 COPY k k ; 0 COPY_DB", "1" },
        { "GET k", "\"v\"" },
        { "2 GET k", "\"v\"" },
        { "@1100", NULL },
        { "GET k", "null" },
        { "2 GET k", "null" },
    } },
    { "databases are exchanged", {
        { "SET k zero", "OK" },
        { "SWAPDB ; 0 9", "OK" },
        { "GET k", "null" },
        { "9 GET k", "\"zero\"" },
        { "SET k new", "OK" },
        { "SWAPDB ; 9 0", "OK" },
        { "GET k", "\"zero\"" },
        { "9 GET k", "\"new\"" },
        { "SWAPDB ; 9 9", "OK" },
        { "9 GET k", "\"new\"" },
    } },
    { "set if absent", {
        { "SET k 1 ; SET_NX", "OK" },
        { "SET k 2 ; SET_NX", "null" },
        { "SET k 2 ; SET_NX SET_GET", "\"1\"" },
        { "GET k", "\"1\"" },
        { "SET other 2 ; SET_NX SET_GET", "null" },
        { "GET other", "\"2\"" },
    } },
    { "set if present", {
        { "SET k 1 ; SET_XX", "null" },
        { "SET k 1 ; SET_XX SET_GET", "null" },
        { "EXISTS k", "0" },
        { "SET k 1", "OK" },
        { "SET k 2 ; SET_XX", "OK" },
        { "SET k 3 ; SET_XX SET_GET", "\"2\"" },
        { "GET k", "\"3\"" },
    } },
    { "set with a time", {
        { "SET k v ; 100 AT_FROM_NOW", "OK" },
        { "TTL k", "100" },
        { "SET k w ; SET_KEEPTTL", "OK" },
        { "TTL k", "100" },
        { "SET other w ; SET_KEEPTTL", "OK" },
        { "TTL other", "-1" },
        { "@1099", NULL },
        { "GET k", "\"w\"" },
        { "@1100", NULL },
        { "GET k", "null" },
        { "SET k x ; SET_XX", "null" },
        { "SET k x ; 0 AT_FROM_NOW", "!BAD_TIME" },
        { "SET k x ; -1 AT_UNIX", "!BAD_TIME" },
        { "SET k x ; 9223372036854775807 AT_FROM_NOW", "!BAD_TIME" },
        { "SET k x ; 50 AT_UNIX", "OK" },
        { "EXISTS k", "0" },
        { "SET k x ; 200 AT_FROM_NOW", "OK" },
        { "SET k x", "OK" },
        { "TTL k", "-1" },
    } },
    { "set many", {
        { "MSET a 1 b 2 a 3", "OK" },
        { "MGET a b c a", "[\"3\" \"2\" null \"3\"]" },
        { "MSET c 1 a 1 ; MSET_NX", "0" },
        { "GET c", "null" },
        { "MSET c 1 d 2 c 3 ; MSET_NX", "1" },
        { "MGET c d", "[\"3\" \"2\"]" },
        { "EXPIRE a ; 10 AT_FROM_NOW", "1" },
        { "MSET a 1", "OK" },
        { "TTL a", "-1" },
    } },
    { "delete", {
        { "MSET a 1 b 2 c 3", "OK" },
        { "DEL a x b a", "2" },
        { "DEL a", "0" },
        { "DEL c ; DEL_GET", "\"3\"" },
        { "DEL c ; DEL_GET", "null" },
        { "EXISTS a b c", "0" },
    } },
    { "exists, type, length", {
        { "SET k abc", "OK" },
        { "EXISTS k k x k", "3" },
        { "TYPE k", "string" },
        { "TYPE x", "none" },
        { "STRLEN k", "3" },
        { "STRLEN x", "0" },
    } },
    { "fields of a hash", {
        { "HSET h a 1 b 2 a 3", "2" },
        { "HGETALL h", "{\"a\" \"3\" \"b\" \"2\"}" },
        { "HSET h b 5 ; HSET_NX", "0" },
        { "HSET h c 4 ; HSET_OK", "OK" },
        { "HGETALL h ; HGETALL_KEYS", "[\"a\" \"b\" \"c\"]" },
        { "HGETALL h ; HGETALL_VALS", "[\"3\" \"2\" \"4\"]" },
        { "HGET h b", "\"2\"" },
        { "HGET h x", "null" },
        { "HMGET h c x a", "[\"4\" null \"3\"]" },
        { "HEXISTS h a", "1" },
        { "HSTRLEN h x", "0" },
        { "HDEL h a x a", "1" },
        { "HLEN h", "2" },
        { "TYPE h", "hash" },
        { "OBJECT_ENCODING h", "\"listpack\"" },
        { "EXPIRE h ; 10 AT_FROM_NOW", "1" },
        { "HSET h d 1", "1" },
        { "TTL h", "10" },
        { "HDEL h b c d", "3" },
        { "EXISTS h", "0" },
        { "HGETALL h", "{}" },
        { "HMGET h a", "[null]" },
    } },
    { "numbers in fields", {
        { "HINCRBY h n ; 5", "5" },
        { "HINCRBY h n ; -7", "-2" },
        { "HSET h t x m 9223372036854775807", "2" },
        { "HINCRBY h t ; 1", "!FIELD_NOT_A_NUMBER" },
        { "HINCRBY h m ; 1", "!OVERFLOW" },
        { "HINCRBYFLOAT h n 1.5", "\"-0.5\"" },
        { "HINCRBYFLOAT h t 1", "!FIELD_NOT_A_DECIMAL" },
        { "HINCRBYFLOAT h n x", "!NOT_A_DECIMAL" },
        { "HINCRBYFLOAT h new .25", "\"0.25\"" },
        { "HGET h n", "\"-0.5\"" },
    } },
    { "members of a set", {
        { "SADD s b a b c", "3" },
        { "SMEMBERS s", "[\"b\" \"a\" \"c\"]" },
        { "SMISMEMBER s a x", "[1 0]" },
        { "SREM s x b", "1" },
        { "SMOVE s t a", "1" },
        { "SMOVE s t a", "0" },
        { "SMOVE s s c", "1" },
        { "SCARD s", "1" },
        { "SMEMBERS t", "[\"a\"]" },
        { "SMOVE s t c", "1" },
        { "EXISTS s", "0" },
        { "SPOP s ; 1", "null" },
        { "SPOP s ; 1 5 WITH_COUNT", "[]" },
        { "SPOP t ; 1 0 WITH_COUNT", "[]" },
        { "SRANDMEMBER t ; 1 -1 WITH_COUNT", "[\"c\"]" },
        { "SREM t c", "1" },
        { "SPOP t ; 1", "\"a\"" },
        { "EXISTS t", "0" },
    } },
    { "several sets", {
        { "SADD a 1 2 3 4", "4" },
        { "SADD b 3 4 5", "3" },
        { "SADD c 4", "1" },
        { "SCOMBINE a b ; 0", "[\"3\" \"4\"]" },
        { "SCOMBINE a b c ; 1", "[\"1\" \"2\" \"3\" \"4\" \"5\"]" },
        { "SCOMBINE a b x ; 2", "[\"1\" \"2\"]" },
        { "SCOMBINE a x ; 0", "[]" },
        { "SINTERCARD a b", "2" },
        { "SINTERCARD a b ; 1", "1" },
        { "EXPIRE a ; 10 AT_FROM_NOW", "1" },
        { "SSTORE a a b ; 2", "2" },
        { "TTL a", "-1" },
        { "SMEMBERS a", "[\"1\" \"2\"]" },
        { "SET k v", "OK" },
        { "SSTORE k a b ; 1", "5" },
        { "TYPE k", "set" },
        { "SSTORE k a b ; 0", "0" },
        { "EXISTS k", "0" },
    } },
    { "values of another type", {
        { "SET k v", "OK" },
        { "HSET h f v", "1" },
        { "SADD s m", "1" },
        { "HGET k f", "!WRONG_TYPE" },
        { "SADD h m", "!WRONG_TYPE" },
        { "GET s", "!WRONG_TYPE" },
        { "MGET k h s", "[\"v\" null null]" },
        { "SCOMBINE s x k", "!WRONG_TYPE" },
        { "SMOVE s h m", "!WRONG_TYPE" },
        { "APPEND h v", "!WRONG_TYPE" },
        { "BITOP s k k", "1" },
        { "BITOP s k h", "!WRONG_TYPE" },
        { "SET h v ; SET_GET", "!WRONG_TYPE" },
        { "DEL h ; DEL_GET", "!WRONG_TYPE" },
        { "MULTI | GET h | HGET h f", "[!WRONG_TYPE \"v\"]" },
        { "RENAME h k", "OK" },
        { "HGET k f", "\"v\"" },
        { "COPY k l", "1" },
        { "SET k v", "OK" },
        { "HGETALL l", "{\"f\" \"v\"}" },
    } },
    { "values of another type that do not matter", {
        { "SET k v", "OK" },
        { "SMOVE none k m", "0" },
        { "LMOVE none k", "null" },
        { "LPUSH l a b c", "3" },
        { "LMPOP none l k", "[\"l\" \"c\"]" },
        { "LMPOP none k l", "!WRONG_TYPE" },
        { "LMOVE l k", "!WRONG_TYPE" },
        { "ZADD z %00%00%00%00%00%00%f0%3f m", "1" },
        { "SADD s m n", "2" },
        { "ZINTERCARD z s", "1" },
        { "ZMPOP none z k ; 0 1 WITH_COUNT", "[\"z\" [[\"m\" 1]]]" },
        { "ZMPOP k z", "!WRONG_TYPE" },
    } },
    { "what would be no score, and is not wanted", {
        { "ZADD z %00%00%00%00%00%00%f0%7f m", "1" },
        { "ZADD z %00%00%00%00%00%00%f0%ff m ; ZADD_INCR", "!NOT_A_SCORE" },
        { "ZADD z %00%00%00%00%00%00%f0%ff m ; ZADD_INCR ZADD_NX", "null" },
    } },
    { "say", {
        { "LITERAL hello", "\"hello\"" },
        { "LITERAL PONG ; LITERAL_STATUS", "PONG" },
        { "LITERAL ERR%20no ; LITERAL_ERROR", "!ERR%20no" },
    } },
    { "append", {
        { "APPEND k ''", "0" },
        { "EXISTS k", "1" },
        { "APPEND k abc", "3" },
        { "EXPIRE k ; 10 AT_FROM_NOW", "1" },
        { "APPEND k %00d", "5" },
        { "GET k", "\"abc%00d\"" },
        { "TTL k", "10" },
    } },
    { "set a range", {
        { "SETRANGE k '' ; 5", "0" },
        { "EXISTS k", "0" },
        { "SETRANGE k x ; 2", "3" },
        { "GET k", "\"%00%00x\"" },
        { "SET k Hello", "OK" },
        { "SETRANGE k '' ; 90", "5" },
        { "SETRANGE k ipp ; 1", "5" },
        { "GET k", "\"Hippo\"" },
        { "SETRANGE k !! ; 4", "6" },
        { "GET k", "\"Hipp!!\"" },
    } },
    { "combine bits", {
        { "MSET a %ff%0f b %3c c ''", "OK" },
        { "BITOP to a b ; 0", "2" },
        { "GET to", "\"<%00\"" },
        { "BITOP to a b ; 1", "2" },
        { "GET to", "\"%ff%0f\"" },
        { "BITOP to a b a ; 2", "2" },
        { "GET to", "\"<%00\"" },
        { "EXPIRE a ; 10 AT_FROM_NOW", "1" },
        { "BITOP a a ; 3", "2" },
        { "GET a", "\"%00%f0\"" },
        { "TTL a", "-1" },
        { "BITOP a none c ; 1", "0" },
        { "EXISTS a", "0" },
    } },
    { "what two values have in common", {
        { "MSET a ohmytext b mynewtext", "OK" },
        { "LCS a b", "\"mytext\"" },
        { "LCS a b ; 0 1", "6" },
        { "LCS a b ; 0 2", "{\"matches\" [[[4 7] [5 8]] [[2 3] [0 1]]] \"len\" 6}" },
        { "LCS a b ; 4 3", "{\"matches\" [[[4 7] [5 8] 4]] \"len\" 6}" },
        { "LCS a none", "\"\"" },
        { "LCS none none ; 0 2", "{\"matches\" [] \"len\" 0}" },
        { "OBJECT_ENCODING a", "\"embstr\"" },
        { "OBJECT_ENCODING none", "null" },
    } },
    { "get a range", {
        { "SET k abcdef", "OK" },
        { "GETRANGE k ; 0 -1", "\"abcdef\"" },
        { "GETRANGE k ; 1 2", "\"bc\"" },
        { "GETRANGE k ; -3 -2", "\"de\"" },
        { "GETRANGE k ; 4 100", "\"ef\"" },
        { "GETRANGE k ; 3 2", "\"\"" },
        { "GETRANGE k ; 6 9", "\"\"" },
        { "GETRANGE k ; 0 -100", "\"a\"" },
        { "GETRANGE k ; -100 -200", "\"\"" },
        { "GETRANGE k ; -200 -100", "\"a\"" },
        { "GETRANGE k ; -9223372036854775808 9223372036854775807", "\"abcdef\"" },
        { "GETRANGE x ; 0 -1", "\"\"" },
    } },
    { "add", {
        { "INCRBY k ; 5", "5" },
        { "INCRBY k ; -7", "-2" },
        { "GET k", "\"-2\"" },
        { "EXPIRE k ; 10 AT_FROM_NOW", "1" },
        { "INCRBY k ; 2", "0" },
        { "TTL k", "10" },
        { "SET k 9223372036854775806", "OK" },
        { "INCRBY k ; 1", "9223372036854775807" },
        { "INCRBY k ; 1", "!OVERFLOW" },
        { "SET k -9223372036854775808", "OK" },
        { "INCRBY k ; 1", "-9223372036854775807" },
        { "INCRBY k ; -1", "-9223372036854775808" },
        { "INCRBY k ; -1", "!OVERFLOW" },
        { "GET k", "\"-9223372036854775808\"" },
    } },
    { "what is no number", {
        { "MSET a '' b - c 01 d +1 e -0 f 1%20 g %201 h 9223372036854775808", "OK" },
        { "INCRBY a ; 1", "!NOT_A_NUMBER" },
        { "INCRBY b ; 1", "!NOT_A_NUMBER" },
        { "INCRBY c ; 1", "!NOT_A_NUMBER" },
        { "INCRBY d ; 1", "!NOT_A_NUMBER" },
        { "INCRBY e ; 1", "!NOT_A_NUMBER" },
        { "INCRBY f ; 1", "!NOT_A_NUMBER" },
        { "INCRBY g ; 1", "!NOT_A_NUMBER" },
        { "INCRBY h ; 1", "!NOT_A_NUMBER" },
        { "MSET a -9223372036854775809 b 18446744073709551617 c 1.0 d 1a e -00 f 0", "OK" },
        { "INCRBY a ; 1", "!NOT_A_NUMBER" },
        { "INCRBY b ; 1", "!NOT_A_NUMBER" },
        { "INCRBY c ; 1", "!NOT_A_NUMBER" },
        { "INCRBY d ; 1", "!NOT_A_NUMBER" },
        { "INCRBY e ; 1", "!NOT_A_NUMBER" },
        { "INCRBY f ; 1", "1" },
    } },
    { "add decimals", {
        { "INCRBYFLOAT k 10.5", "\"10.5\"" },
        { "INCRBYFLOAT k 0.1", "\"10.6\"" },
        { "INCRBYFLOAT k -5", "\"5.6\"" },
        { "EXPIRE k ; 10 AT_FROM_NOW", "1" },
        { "INCRBYFLOAT k 5.0e3", "\"5005.6\"" },
        { "TTL k", "10" },
        { "INCRBY k ; 1", "!NOT_A_NUMBER" },
        { "INCRBYFLOAT k abc", "!NOT_A_DECIMAL" },
        { "INCRBYFLOAT k 1e64", "!DECIMAL_OVERFLOW" },
        { "SET k %201", "OK" },
        { "INCRBYFLOAT k 1", "!NOT_A_DECIMAL" },
        { "GET k", "\"%201\"" },
    } },
    { "expire", {
        { "EXPIRE k ; 10 AT_FROM_NOW", "0" },
        { "TTL k", "-2" },
        { "SET k v", "OK" },
        { "PERSIST k", "0" },
        { "EXPIRE k ; 10 AT_FROM_NOW", "1" },
        { "TTL k", "10" },
        { "PERSIST k", "1" },
        { "TTL k", "-1" },
        { "GET k", "\"v\"" },
        { "EXPIRE k ; 9223372036854775807 AT_FROM_NOW", "!BAD_TIME" },
        { "EXPIRE x ; 9223372036854775807 AT_FROM_NOW", "!BAD_TIME" },
        { "EXPIRE k ; -9223372036854775808 AT_FROM_NOW", "1" },
        { "EXISTS k", "0" },
        { "DBSIZE", "0" },
        { "SET k v", "OK" },
        { "EXPIRE k ; 1000 AT_UNIX", "1" },
        { "EXISTS k", "0" },
        { "PERSIST k", "0" },
    } },
    { "expire under a condition", {
        { "SET k v", "OK" },
        { "EXPIRE k ; 10 AT_FROM_NOW EXPIRE_XX", "0" },
        { "EXPIRE k ; 10 AT_FROM_NOW EXPIRE_GT", "0" },
        { "EXPIRE k ; 10 AT_FROM_NOW EXPIRE_LT", "1" },
        { "EXPIRE k ; 20 AT_FROM_NOW EXPIRE_LT", "0" },
        { "EXPIRE k ; 10 AT_FROM_NOW EXPIRE_LT", "0" },
        { "EXPIRE k ; 10 AT_FROM_NOW EXPIRE_GT", "0" },
        { "EXPIRE k ; 20 AT_FROM_NOW EXPIRE_NX", "0" },
        { "EXPIRE k ; 20 AT_FROM_NOW EXPIRE_GT", "1" },
        { "TTL k", "20" },
        { "EXPIRE k ; 5 AT_FROM_NOW EXPIRE_XX EXPIRE_LT", "1" },
        { "EXPIRE k ; -5 AT_FROM_NOW EXPIRE_GT", "0" },
        { "EXPIRE k ; -5 AT_FROM_NOW EXPIRE_LT", "1" },
        { "EXISTS k", "0" },
        { "SET k v", "OK" },
        { "EXPIRE k ; 10 AT_FROM_NOW EXPIRE_NX", "1" },
    } },
    { "get and expire", {
        { "GETEX k ; 10 AT_FROM_NOW", "null" },
        { "GETEX k ; 0 AT_FROM_NOW", "null" },
        { "SET k v", "OK" },
        { "GETEX k ; 0 AT_FROM_NOW", "!BAD_TIME" },
        { "GETEX k ; 10 AT_FROM_NOW", "\"v\"" },
        { "TTL k", "10" },
        { "GETEX k ; AT_NEVER", "\"v\"" },
        { "TTL k", "-1" },
        { "GETEX k ; 1 AT_UNIX", "\"v\"" },
        { "GET k", "null" },
    } },
    { "Unix time", {
        { "SET_UNIX_TIME ; 1700000000000", "OK" },
        { "SET k v ; 1700000061499 AT_UNIX", "OK" },
        { "TTL k", "60499" },
        { "TTL k ; TTL_SECONDS", "60" },
        { "TTL k ; AT_UNIX", "1700000061499" },
        { "TTL k ; AT_UNIX TTL_SECONDS", "1700000061" },
        { "EXPIRE k ; 500 AT_FROM_NOW", "1" },
        { "TTL k ; AT_UNIX", "1700000001500" },
        { "TTL k ; TTL_SECONDS", "1" },
        { "EXPIRE k ; 9223372036854775807 AT_UNIX", "1" },
        { "TTL k ; AT_UNIX", "9223372036854775807" },
        { "EXPIRE k ; 9223370336854775807 AT_FROM_NOW", "!BAD_TIME" },
        { "SET k v", "OK" },
        { "TTL k ; AT_UNIX", "-1" },
        { "TTL x ; AT_UNIX TTL_SECONDS", "-2" },
    } },
    { "versions", {
        { "WATCH k", "[0]" },
        { "GET_VERSION k", "null" },
        { "CAS k a ; 0 0", "1" },
        { "CAS k b ; 0 0", "!OTHER_VERSION 1" },
        { "CAS k b ; 0 2", "!OTHER_VERSION 1" },
        { "CAS k b ; 50 1 AT_FROM_NOW", "2" },
        { "GET_VERSION k", "[\"b\" 2 50]" },
        { "PERSIST k", "1" },
        { "GET_VERSION k", "[\"b\" 3 -1]" },
        { "PERSIST k", "0" },
        { "WATCH k x k", "[3 0 3]" },
        { "CAS x b ; 0 2", "!OTHER_VERSION" },
    } },
    { "rename", {
        { "RENAME k l", "!NO_KEY" },
        { "RENAME k k", "!NO_KEY" },
        { "MSET k v l w", "OK" },
        { "EXPIRE k ; 10 AT_FROM_NOW", "1" },
        { "RENAME k l ; RENAME_NX", "0" },
        { "RENAME k k ; RENAME_NX", "0" },
        { "RENAME k k", "OK" },
        { "WATCH k", "[3]" },
        { "RENAME k l", "OK" },
        { "MGET k l", "[null \"v\"]" },
        { "TTL l", "10" },
        { "RENAME l m ; RENAME_NX", "1" },
        { "GET_VERSION m", "[\"v\" 5 10]" },
        { "DBSIZE", "1" },
    } },
    { "copy", {
        { "COPY k l", "0" },
        { "MSET k v l w", "OK" },
        { "EXPIRE k ; 10 AT_FROM_NOW", "1" },
        { "COPY k l ; COPY_NX", "0" },
        { "COPY k l", "1" },
        { "GET_VERSION l", "[\"v\" 4 10]" },
        { "COPY l m ; COPY_NX", "1" },
        { "MGET k l m", "[\"v\" \"v\" \"v\"]" },
        { "COPY m m", "1" },
        { "GET_VERSION m", "[\"v\" 6 10]" },
    } },
    { "bits", {
        { "GETBIT k ; 5", "0" },
        { "SETBIT k ; 7 1", "0" },
        { "GET k", "\"%01\"" },
        { "SETBIT k ; 7 1", "1" },
        { "WATCH k", "[1]" },
        { "SETBIT k ; 7 0", "1" },
        { "EXPIRE k ; 10 AT_FROM_NOW", "1" },
        { "SETBIT k ; 23 0", "0" },
        { "GET k", "\"%00%00%00\"" },
        { "TTL k", "10" },
        { "SETBIT k ; 0 1", "0" },
        { "GETBIT k ; 0", "1" },
        { "GETBIT k ; 1", "0" },
        { "GETBIT k ; 24", "0" },
        { "GETBIT k ; 9223372036854775807", "0" },
        { "SETBIT k ; 800 0", "!TOO_LONG" },
        { "SETBIT k ; 799 1", "0" },
        { "STRLEN k", "100" },
    } },
    { "counting bits", {
        { "BITCOUNT k ; 0 -1", "0" },
        { "SET k foobar", "OK" },
        { "BITCOUNT k ; 0 -1", "26" },
        { "BITCOUNT k ; 0 0", "4" },
        { "BITCOUNT k ; 1 1", "6" },
        { "BITCOUNT k ; 5 30 BITMAP_BIT", "17" },
        { "BITCOUNT k ; 1 -2 BITMAP_BIT", "26" },
        { "BITCOUNT k ; 0 -100", "4" },
        { "BITCOUNT k ; -100 -200", "0" },
        { "BITCOUNT k ; 3 2", "0" },
        { "SET k abcdefghijklmnopqrstuvwxyz", "OK" },
        { "BITCOUNT k ; 0 -1", "112" },
        { "BITCOUNT k ; 3 200 BITMAP_BIT", "105" },
    } },
    { "finding bits", {
        { "BITPOS k %00 ; 0 -1", "0" },
        { "BITPOS k %01 ; 0 -1", "-1" },
        { "BITPOS k %00 ; 5 6 BITPOS_END", "0" },
        { "SET k %ff%f0%00", "OK" },
        { "BITPOS k %00 ; 0 -1", "12" },
        { "BITPOS k %01 ; 2 -1", "-1" },
        { "BITPOS k %00 ; 0 0 BITPOS_END", "-1" },
        { "SET k %ff%ff%ff", "OK" },
        { "BITPOS k %00 ; 0 -1", "24" },
        { "BITPOS k %00 ; 0 -1 BITPOS_END", "-1" },
        { "BITPOS k %00 ; 3 -1", "-1" },
        { "BITPOS k %01 ; -100 -200 BITPOS_END", "0" },
        { "BITPOS k %01 ; 7 15 BITMAP_BIT BITPOS_END", "7" },
        { "SET k ''", "OK" },
        { "BITPOS k %00 ; 0 -1", "-1" },
        { "BITPOS k %01 ; 0 -1", "-1" },
        { "SET k %00%00%00%00%00%00%00%00%00%01", "OK" },
        { "BITPOS k %01 ; 0 -1", "79" },
        { "BITPOS k %01 ; 79 79 BITMAP_BIT BITPOS_END", "79" },
    } },
    { "together", {
        { "MULTI", "[]" },
        { "MULTI | SET k 1 | INCRBY k ; 5 | GET k | SET k a | INCRBY k ; 1 | GET k",
          "[OK 6 \"6\" OK !NOT_A_NUMBER \"a\"]" },
        { "MULTI k 3 ; 1 | SET k b | MGET k l | TTL k", "[OK [\"b\" null] -1]" },
        { "MULTI k 3 ; 1 | SET k c", "null-array" },
        { "GET k", "\"b\"" },
        { "MULTI k 4 l 0 ; 2 | GET k", "[\"b\"]" },
        { "MULTI k 4 l 1 ; 2 | GET k", "null-array" },
        { "MULTI k 4 ; 1 | GET_VERSION k | DBSIZE", "[[\"b\" 4 -1] 1]" },
        { "EXPIRE k ; 5 AT_FROM_NOW", "1" },
        { "@1005", NULL },
        { "MULTI k 5 ; 1 | DBSIZE", "null-array" },
        { "MULTI k 0 ; 1 | EXISTS k", "[0]" },
    } },
    { "looking for keys", {
        { "SCAN ; 0 10", "[\"0\" []]" },
        { "KEYS *", "[]" },
        { "RANDOMKEY ; 5", "null" },
        { "MSET b 1 a 2", "OK" },
        { "SCAN a ; 0 10", "[\"0\" [\"a\"]]" },
        { "SCAN * ; 0 10 SCAN_NO_TYPE", "[\"0\" []]" },
        { "KEYS b", "[\"b\"]" },
        { "DEL a", "1" },
        { "RANDOMKEY ; 5", "\"b\"" },
        { "DBSIZE", "1" },
    } },
    { "memory", {
        { "MEMORY_USAGE k", "null" },
        { "SET k 12345", "OK" },
        { "MEMORY_USAGE k", "30" },
    } },
    { "the value limit", {
        { "SETRANGE k x ; 99", "100" },
        { "APPEND k x", "!TOO_LONG" },
        { "SETRANGE k x ; 100", "!TOO_LONG" },
        { "SETRANGE k x ; 9223372036854775807", "!TOO_LONG" },
        { "SETRANGE x xx ; 99", "!TOO_LONG" },
        { "EXISTS x", "0" },
        { "WATCH k", "[1]" },
    } },
};
/* clang-format on */
#define CASES ((int)(sizeof(cases) / sizeof(cases[0])))

static void check_step(struct kv *kv, const char *name, const struct step *step)
{
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    struct kv_op op;
    struct told told = { 0 };
    struct kv_listener listener = told_listener(&told);

    if (step->op[0] == '@') {
        kv_begin(kv, strtoull(step->op + 1, NULL, 10));
        return;
    }
    size_t size = call_from_text(step->op, bytes);
    if (!kv_op_decode(bytes, size, &op))
        ck_abort_msg("%s: '%s' is no proper call", name, step->op);
    if (kv_op_is_write(&op))
        kv_op_apply(kv, &op, &listener);
    else
        kv_ask(kv, &op, 0, &listener);
    if (strcmp(told.text, step->answer) != 0 || told.depth != 0)
        ck_abort_msg("%s: '%s' is answered by %s", name, step->op, told.text);
}

START_TEST(calls_are_answered_as_redis_does)
{
    struct counting counting = { .fill = 0xa5 };
    struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);
    kv_begin(kv, 1000);
    for (const struct step *step = cases[_i].steps; step->op != NULL; step++)
        check_step(kv, cases[_i].name, step);
    struct kv_stats stats;
    kv_stats(kv, &stats);
    ck_assert_uint_eq(stats.memory_bytes, counting.bytes);
    kv_free(kv);
    ck_assert_uint_eq(counting.blocks, 0);
}
END_TEST

static const struct {
    const char *op;
    bool meets;
} ended[] = {
    { "GET ends", true },
    { "GET stays", false },
    { "GET later", false },
    { "GET none", false },
    { "MGET stays later none", false },
    { "MGET stays ends", true },
    { "EXISTS later ends", true },
    { "BITPOS ends %01 ; 0 -1", true },
    { "LCS stays ends", true },
    { "LITERAL ends", false },
    { "DBSIZE", false },
    { "MULTI ends 1 ; 1 | GET stays", true },
    { "MULTI stays 3 ; 1 | GET later", false },
    { "MULTI | GET stays | GET ends", true },
};

START_TEST(a_key_whose_time_is_over_is_met_by_all_that_name_it)
{
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    struct counting counting = { 0 };
    struct kv_allocator allocator = counting_allocator(&counting);
    struct kv *kv = kv_new(&allocator, hash_key);
    struct kv_op op;

    kv_begin(kv, 1000);
    check_step(kv, "a key that ends", &(struct step){ "SET ends v ; 100 AT_FROM_NOW", "OK" });
    check_step(kv, "one that ends later", &(struct step){ "SET later v ; 101 AT_FROM_NOW", "OK" });
    check_step(kv, "one that never does", &(struct step){ "SET stays v", "OK" });
    size_t size = call_from_text(ended[_i].op, bytes);
    ck_assert(kv_op_decode(bytes, size, &op));
    ck_assert(!kv_op_hits_expired_key(kv, &op, 1099));
    ck_assert_msg(kv_op_hits_expired_key(kv, &op, 1100) == ended[_i].meets, "%s", ended[_i].op);
    kv_begin(kv, 1100);
    ck_assert(!kv_op_hits_expired_key(kv, &op, 1100)); /* there it is none any more */
    kv_free(kv);
}
END_TEST

/* The bytes are for ever: these may not change. */
START_TEST(the_layout_is_the_documented_one)
{
    /* clang-format off */
    static const uint8_t expected[] = {
        0x0f, 0x00, 0x40, 0x00,  0x64, 0x00, 0x00, 0x00,
        0x08, 0x07, 0x06, 0x05, 0x04, 0x03, 0x02, 0x01,
        0x18, 0x17, 0x16, 0x15, 0x14, 0x13, 0x12, 0x11,
        0x02, 0x00, 0x00, 0x00,  0x00, 0x00, 0x00, 0x00,
        0x03, 0x00, 0x00, 0x00, 'k', 'e', 'y',
        0x06, 0x00, 0x00, 0x00, 'v', 'a', 'l', 'u', 'e', '!',
    };
    /* clang-format on */
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    size_t size =
        call_from_text("CAS key value! ; 72623859790382856 1230066625199609624 AT_FROM_NOW", bytes);
    ck_assert_uint_eq(size, sizeof(expected));
    ck_assert_mem_eq(bytes, expected, sizeof(expected));
}
END_TEST

static const char *const improper[] = {
    "16 GET k",
    "SWAPDB ; 0 16",
    "SWAPDB ; -1 0",
    "MOVE k k ; 16",
    "COPY k l ; 1",
    "COPY k l ; 16 COPY_DB",
    "FLUSHDB ; 2",
    "SET k",
    "SET k v w",
    "SET k v ; 1",
    "SET k v ; 1 1 AT_UNIX",
    "SET k v ; 1 AT_UNIX AT_FROM_NOW",
    "SET k v ; 1 AT_UNIX SET_KEEPTTL",
    "SET k v ; SET_NX SET_XX",
    "SET k v ; EXPIRE_GT",
    "MSET k v l",
    "DEL k l ; DEL_GET",
    "DEL k ; 1",
    "SETRANGE k v ; -1",
    "EXPIRE k",
    "EXPIRE k ; AT_NEVER",
    "EXPIRE k ; 5 AT_UNIX EXPIRE_NX EXPIRE_GT",
    "EXPIRE k ; 5 AT_UNIX EXPIRE_LT EXPIRE_GT",
    "GETEX k",
    "GETEX k ; 1 AT_NEVER",
    "CAS k v ; 0 -1",
    "SET_UNIX_TIME k ; 5",
    "GET",
    "GET k l",
    "DBSIZE k",
    "SETBIT k ; 1 2",
    "SETBIT k ; -1 1",
    "GETBIT k ; -1",
    "BITPOS k %02 ; 0 -1",
    "BITPOS k '' ; 0 -1",
    "BITPOS k %00%00 ; 0 -1",
    "MULTI ; 1",
    "MULTI k 1 ; 2",
    "MULTI k 1 ; 9223372036854775807",
    "MULTI k 1 ; -1",
    "MULTI k 1",
    "MULTI | GET",
    "MULTI | MULTI",
    "MULTI k 1 l 2 ; 1 | GET k",
    "LITERAL k ; LITERAL_STATUS LITERAL_ERROR",
    "PUBLISH k",
    "PUBLISH k v ; 2",
};

static void on_message(void *context, const struct kv_message *message)
{
    char *text = (char *)context;
    size_t size = strlen(text);
    (void)snprintf(text + size, 200 - size, "%s%.*s %.*s,", message->is_sharded ? "sharded " : "",
                   (int)message->channel.size, (const char *)message->channel.bytes,
                   (int)message->text.size, (const char *)message->text.bytes);
}

/* Of a transaction, if it takes place; of a draft, never. */
START_TEST(what_is_published_is_told_when_it_is_applied)
{
    static const char *const calls[] = { "PUBLISH c 1", "PUBLISH c '' ; 1",
                                         "MULTI | PUBLISH d 2 | SET k v | PUBLISH c 3",
                                         "MULTI k 7 ; 1 | PUBLISH c never" };
    struct counting counting = { 0 };
    struct kv_allocator allocator = counting_allocator(&counting);
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    char text[200] = "";
    const struct kv_observer observer = { .on_message = on_message, .context = text };
    struct kv *kv = kv_new(&allocator, hash_key);
    struct kv_overlay *overlay = kv_overlay_new(&allocator, hash_key);
    struct kv_op op;

    kv_begin(kv, 1);
    kv_observe(kv, &observer);
    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        ck_assert(kv_op_decode(bytes, call_from_text(calls[i], bytes), &op));
        ck_assert(kv_op_is_write(&op)); /* or it would not enter the log */
        kv_op_apply(kv, &op, NULL);
    }
    ck_assert_str_eq(text, "c 1,sharded c ,d 2,c 3,");
    kv_overlay_begin(overlay, kv, 1);
    ck_assert(kv_op_decode(bytes, call_from_text("PUBLISH c draft", bytes), &op));
    kv_overlay_apply(overlay, &op, NULL);
    kv_overlay_end(overlay);
    kv_observe(kv, NULL);
    kv_op_apply(kv, &op, NULL);
    ck_assert_str_eq(text, "c 1,sharded c ,d 2,c 3,");
    kv_overlay_free(overlay);
    kv_free(kv);
}
END_TEST

START_TEST(what_an_opcode_may_not_have_is_no_call)
{
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    struct kv_op op = { .count = 12345 };
    size_t size = call_from_text(improper[_i], bytes);
    ck_assert_msg(!kv_op_decode(bytes, size, &op), "%s", improper[_i]);
    ck_assert_uint_eq(op.count, 12345);
}
END_TEST

START_TEST(sizes_that_do_not_add_up_are_no_call)
{
    uint8_t bytes[CALL_TEXT_SIZE_MAX] = { 0 };
    struct kv_op op;
    size_t size = call_from_text("SET key value", bytes);
    for (size_t cut = 0; cut < size; cut++)
        ck_assert_msg(!kv_op_decode(bytes, cut, &op), "cut to %zu", cut);
    ck_assert(kv_op_decode(bytes, size, &op));
    for (size_t more = 1; more < 10; more++)
        ck_assert_msg(!kv_op_decode(bytes, size + more, &op), "%zu more", more);
    for (size_t i = KV_OP_HEADER_SIZE; i < KV_OP_HEADER_SIZE + 4; i++) {
        bytes[i] ^= 0xff;
        ck_assert_msg(!kv_op_decode(bytes, size, &op), "byte %zu", i);
        bytes[i] ^= 0xff;
    }
}
END_TEST

START_TEST(a_key_is_as_long_as_keys_may_be)
{
    static uint8_t bytes[CALL_TEXT_SIZE_MAX + KV_KEY_SIZE_MAX], key[KV_KEY_SIZE_MAX + 1];
    struct kv_argument argument = { key, KV_KEY_SIZE_MAX };
    struct kv_op op = { .opcode = KV_OP_GET, .count = 1 };
    kv_op_encode(&op, bytes);
    size_t size = KV_OP_HEADER_SIZE + kv_argument_encode(&argument, bytes + KV_OP_HEADER_SIZE);
    ck_assert(kv_op_decode(bytes, size, &op));
    argument.size++;
    size = KV_OP_HEADER_SIZE + kv_argument_encode(&argument, bytes + KV_OP_HEADER_SIZE);
    ck_assert(!kv_op_decode(bytes, size, &op));
}
END_TEST

static void count_breath(void *context)
{
    ++*(int *)context;
}

START_TEST(only_its_size_limits_the_arguments_of_a_call)
{
    enum { KEYS = 2 * KV_OP_ARGUMENTS_MAX, SIZE = KV_OP_HEADER_SIZE + 4 * KEYS };
    static uint8_t bytes[4 + SIZE];
    struct kv_op op = { .opcode = KV_OP_MULTI, .count = 1, .arguments = bytes };

    bytes_store(bytes, 4, SIZE);
    kv_op_encode(&(struct kv_op){ .opcode = KV_OP_DEL, .count = KEYS }, bytes + 4);
    op.arguments_size = sizeof bytes; /* the keys are empty */
    int breaths = 0;
    ck_assert(kv_op_check(&op, &(struct kv_breath){ count_breath, &breaths }));
    ck_assert_int_ge(breaths, SIZE / KV_BREATH_BYTES);
    ck_assert_uint_eq(kv_op_argument_count(&op), 1 + KEYS);

    for (uint32_t more = 0; more < 2; more++) {
        op = (struct kv_op){ .opcode = KV_OP_LITERAL };
        kv_op_add(&op, bytes, KV_OP_SIZE_MAX - KV_OP_HEADER_SIZE - 4 + more); /* not read */
        ck_assert(kv_op_is_valid(&op) == (more == 0));
    }
}
END_TEST

static const struct {
    const char *op, *key;
    uint32_t database;
} first_keys[] = {
    { "SET key value", "key", 0 }, { "3 MGET a b", "a", 3 },           { "SCAN key", "", 0 },
    { "DBSIZE", "", 0 },           { "MULTI k 1 ; 1 | GET l", "", 0 }, { "GET ''", "", 0 },
};

START_TEST(the_first_key_is_known_without_decoding)
{
    uint8_t bytes[CALL_TEXT_SIZE_MAX];
    (void)call_from_text(first_keys[_i].op, bytes);
    struct kv_key key = kv_op_key(bytes);
    ck_assert_uint_eq(key.size, strlen(first_keys[_i].key));
    ck_assert(memcmp(key.bytes, first_keys[_i].key, key.size) == 0);
    ck_assert_uint_eq(key.database, first_keys[_i].database);
}
END_TEST

int main(void)
{
    TCase *tc = tcase_create("op");
    tcase_add_loop_test(tc, calls_are_answered_as_redis_does, 0, CASES);
    tcase_add_test(tc, the_layout_is_the_documented_one);
    tcase_add_test(tc, what_is_published_is_told_when_it_is_applied);
    tcase_add_loop_test(tc, what_an_opcode_may_not_have_is_no_call, 0,
                        (int)(sizeof(improper) / sizeof(improper[0])));
    tcase_add_test(tc, sizes_that_do_not_add_up_are_no_call);
    tcase_add_test(tc, only_its_size_limits_the_arguments_of_a_call);
    tcase_add_loop_test(tc, the_first_key_is_known_without_decoding, 0,
                        (int)(sizeof(first_keys) / sizeof(first_keys[0])));
    tcase_add_test(tc, a_key_is_as_long_as_keys_may_be);
    tcase_add_loop_test(tc, a_key_whose_time_is_over_is_met_by_all_that_name_it, 0,
                        (int)(sizeof ended / sizeof ended[0]));

    Suite *suite = suite_create("kv_op");
    suite_add_tcase(suite, tc);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
