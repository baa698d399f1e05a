#include "tests/unit/kv_op_text.h"

#include <check.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "kv/base/bytes.h"
#include "kv/types/bitmap.h"
#include "kv/types/expire.h"
#include "kv/types/hash.h"
#include "kv/types/keys.h"
#include "kv/types/list.h"
#include "kv/types/scan.h"
#include "kv/types/string.h"
#include "kv/types/zset.h"

#define NAME(opcode) \
    { \
#opcode, KV_OP_##opcode \
    }
#define OPTION(option) \
    { \
#option, option \
    }
#define SHARED(option) \
    { \
#option, KV_##option \
    }

static const struct {
    const char *name;
    uint32_t opcode;
} opcodes[] = {
    NAME(LRANGE),      NAME(ZMSCORE),       NAME(SET),         NAME(MSET),
    NAME(DEL),         NAME(APPEND),        NAME(SETRANGE),    NAME(INCRBY),
    NAME(INCRBYFLOAT), NAME(EXPIRE),        NAME(PERSIST),     NAME(GETEX),
    NAME(RENAME),      NAME(COPY),          NAME(SETBIT),      NAME(FLUSHDB),
    NAME(CAS),         NAME(SET_UNIX_TIME), NAME(MULTI),       NAME(GET),
    NAME(MGET),        NAME(STRLEN),        NAME(GETRANGE),    NAME(EXISTS),
    NAME(TTL),         NAME(TYPE),          NAME(GETBIT),      NAME(BITCOUNT),
    NAME(BITPOS),      NAME(DBSIZE),        NAME(RANDOMKEY),   NAME(SCAN),
    NAME(KEYS),        NAME(WATCH),         NAME(GET_VERSION), NAME(MEMORY_USAGE),
    NAME(LITERAL),     NAME(BITOP),         NAME(LCS),         NAME(OBJECT_ENCODING),
    NAME(MOVE),        NAME(SWAPDB),        NAME(HSET),        NAME(HDEL),
    NAME(HINCRBY),     NAME(HINCRBYFLOAT),  NAME(SADD),        NAME(SREM),
    NAME(SPOP),        NAME(SMOVE),         NAME(SSTORE),      NAME(HGET),
    NAME(HMGET),       NAME(HGETALL),       NAME(HLEN),        NAME(HSTRLEN),
    NAME(HEXISTS),     NAME(HRANDFIELD),    NAME(HSCAN),       NAME(SISMEMBER),
    NAME(SMISMEMBER),  NAME(SMEMBERS),      NAME(SCARD),       NAME(SRANDMEMBER),
    NAME(SSCAN),       NAME(SCOMBINE),      NAME(SINTERCARD),  NAME(PUBLISH),
    NAME(LPUSH),       NAME(LMPOP),         NAME(LMOVE),       NAME(ZADD),
    NAME(ZMPOP),       NAME(ZINTERCARD),    NAME(LTRIM),       NAME(ZREMRANGE),
    NAME(ZRANGESTORE), NAME(ZSTORE),
};

static const struct {
    const char *name;
    uint16_t option;
} options[] = {
    OPTION(SET_NX),       OPTION(SET_XX),         OPTION(SET_GET),       OPTION(SET_KEEPTTL),
    OPTION(MSET_NX),      OPTION(DEL_GET),        OPTION(RENAME_NX),     OPTION(COPY_NX),
    OPTION(COPY_DB),      OPTION(EXPIRE_NX),      OPTION(EXPIRE_XX),     OPTION(EXPIRE_GT),
    OPTION(EXPIRE_LT),    OPTION(TTL_SECONDS),    OPTION(BITMAP_BIT),    OPTION(BITPOS_END),
    OPTION(SCAN_NO_TYPE), OPTION(LITERAL_STATUS), OPTION(LITERAL_ERROR), OPTION(HSET_NX),
    OPTION(HSET_OK),      OPTION(HGETALL_KEYS),   OPTION(HGETALL_VALS),  OPTION(ZADD_NX),
    OPTION(ZADD_XX),      OPTION(ZADD_GT),        OPTION(ZADD_LT),       OPTION(ZADD_INCR),
    OPTION(LPUSH_XX),     SHARED(AT_FROM_NOW),    SHARED(AT_UNIX),       SHARED(AT_NEVER),
    SHARED(WITH_COUNT),   SHARED(WITH_VALUES),
};

#define LENGTH_OF(array) (sizeof(array) / sizeof((array)[0]))

/* The next word of [*text, end), or false. */
static bool next_word(const char **text, const char *end, char word[CALL_TEXT_SIZE_MAX])
{
    while (*text < end && **text == ' ')
        (*text)++;
    size_t size = 0;
    while (*text < end && **text != ' ')
        word[size++] = *(*text)++;
    word[size] = '\0';
    return size > 0;
}

static uint32_t opcode_of(const char *name)
{
    for (size_t i = 0; i < LENGTH_OF(opcodes); i++)
        if (strcmp(opcodes[i].name, name) == 0)
            return opcodes[i].opcode;
    ck_abort_msg("no opcode '%s'", name);
    return 0;
}

static uint16_t option_of(const char *name)
{
    for (size_t i = 0; i < LENGTH_OF(options); i++)
        if (strcmp(options[i].name, name) == 0)
            return options[i].option;
    ck_abort_msg("no option '%s'", name);
    return 0;
}

/* Bytes behind a word: in place. */
static struct kv_argument unquoted(char *word)
{
    uint32_t size = 0;
    if (strcmp(word, "''") == 0)
        return (struct kv_argument){ (uint8_t *)word, 0 };
    for (const char *at = word; *at != '\0'; at++) {
        char hex[3] = { 0 };
        if (*at == '%') {
            memcpy(hex, at + 1, 2);
            at += 2;
            word[size++] = (char)strtoul(hex, NULL, 16);
        } else {
            word[size++] = *at;
        }
    }
    return (struct kv_argument){ (uint8_t *)word, size };
}

/* One call, without those within it: up to `end`. Returns its size. */
static size_t simple_from_text(const char *text, const char *end, struct kv_op *op, uint8_t *bytes)
{
    char word[CALL_TEXT_SIZE_MAX];
    size_t size = KV_OP_HEADER_SIZE;
    int number = 0;

    ck_assert(next_word(&text, end, word));
    uint32_t database = (uint32_t)strtoul(word, NULL, 10);
    if (word[0] >= '0' && word[0] <= '9')
        ck_assert(next_word(&text, end, word));
    *op = (struct kv_op){ .opcode = (enum kv_opcode)opcode_of(word),
                          .database = database,
                          .value_max = CALL_TEXT_VALUE_MAX };
    while (next_word(&text, end, word) && strcmp(word, ";") != 0) {
        struct kv_argument argument = unquoted(word);
        uint8_t version[8];
        if (op->opcode == KV_OP_MULTI && op->count % 2 == 1) {
            bytes_store(version, 8, strtoull(word, NULL, 10));
            argument = (struct kv_argument){ version, 8 };
        }
        size += kv_argument_encode(&argument, bytes + size);
        op->count++;
    }
    while (next_word(&text, end, word)) {
        if (word[0] == '-' || (word[0] >= '0' && word[0] <= '9'))
            op->numbers[number++] = strtoll(word, NULL, 10);
        else
            op->options |= option_of(word);
    }
    return size;
}

static const char *end_of(const char *text)
{
    const char *bar = strchr(text, '|');
    return bar != NULL ? bar : text + strlen(text);
}

size_t call_from_text(const char *text, uint8_t bytes[CALL_TEXT_SIZE_MAX])
{
    struct kv_op op, inner;
    const char *end = end_of(text);
    size_t size = simple_from_text(text, end, &op, bytes);

    while (*end == '|') {
        uint8_t inner_bytes[CALL_TEXT_SIZE_MAX];
        text = end + 1;
        end = end_of(text);
        struct kv_argument argument = { inner_bytes, 0 };
        argument.size = (uint32_t)simple_from_text(text, end, &inner, inner_bytes);
        kv_op_encode(&inner, inner_bytes);
        size += kv_argument_encode(&argument, bytes + size);
        op.count++;
    }
    kv_op_encode(&op, bytes);
    return size;
}

static const char *const errors[] = {
    [KV_NOT_A_NUMBER] = "NOT_A_NUMBER",
    [KV_NOT_A_DECIMAL] = "NOT_A_DECIMAL",
    [KV_OVERFLOW] = "OVERFLOW",
    [KV_DECIMAL_OVERFLOW] = "DECIMAL_OVERFLOW",
    [KV_TOO_LONG] = "TOO_LONG",
    [KV_NO_KEY] = "NO_KEY",
    [KV_BAD_TIME] = "BAD_TIME",
    [KV_OTHER_VERSION] = "OTHER_VERSION",
    [KV_TOO_MANY] = "TOO_MANY",
    [KV_WRONG_TYPE] = "WRONG_TYPE",
    [KV_FIELD_NOT_A_NUMBER] = "FIELD_NOT_A_NUMBER",
    [KV_FIELD_NOT_A_DECIMAL] = "FIELD_NOT_A_DECIMAL",
    [KV_NOT_A_SCORE] = "NOT_A_SCORE",
    [KV_FULL] = "FULL",
};

static void add_text(struct told *told, const char *text)
{
    size_t size = strlen(text);
    ck_assert_uint_lt(told->size + size, sizeof(told->text));
    memcpy(told->text + told->size, text, size + 1);
    told->size += size;
}

static void add_bytes(struct told *told, const struct kv_reply *answer)
{
    char one[8];
    for (uint32_t i = 0; i < answer->size; i++) {
        bool is_plain = answer->bytes[i] > ' ' && answer->bytes[i] < 0x7f;
        (void)snprintf(one, sizeof(one), is_plain ? "%c" : "%%%02x", answer->bytes[i]);
        add_text(told, one);
    }
}

static void add_answer(struct told *told, const struct kv_reply *answer)
{
    char text[64] = "";
    double score;
    switch (answer->type) {
    case KV_REPLY_OK:
        add_text(told, "OK");
        return;
    case KV_REPLY_NULL:
        add_text(told, "null");
        return;
    case KV_REPLY_NULL_ARRAY:
        add_text(told, "null-array");
        return;
    case KV_REPLY_NUMBER:
        (void)snprintf(text, sizeof(text), "%" PRId64, answer->number);
        add_text(told, text);
        return;
    case KV_REPLY_SCORE:
        memcpy(&score, &answer->number, sizeof(score));
        (void)snprintf(text, sizeof(text), "%g", score);
        add_text(told, text);
        return;
    case KV_REPLY_BYTES:
        add_text(told, "\"");
        add_bytes(told, answer);
        add_text(told, "\"");
        return;
    case KV_REPLY_STATUS:
        add_bytes(told, answer);
        return;
    case KV_REPLY_ERROR_TEXT:
        add_text(told, "!");
        add_bytes(told, answer);
        return;
    case KV_REPLY_ARRAY:
    case KV_REPLY_PAIRS:
    case KV_REPLY_PAIR:
    case KV_REPLY_STREAMS:
    case KV_REPLY_STREAM:
        add_text(told, "[");
        return;
    case KV_REPLY_MAP:
        add_text(told, "{");
        return;
    case KV_REPLY_ERROR:
        (void)snprintf(text, sizeof(text), answer->number != 0 ? "!%s %" PRId64 : "!%s",
                       errors[answer->error], answer->number);
        add_text(told, text);
        return;
    }
}

/* One answer is complete: so may be the arrays that it was the last of. */
static void close_arrays(struct told *told)
{
    while (told->depth > 0 && told->open[told->depth - 1] == 0) {
        add_text(told, told->is_map[--told->depth] ? "}" : "]");
    }
}

static void tell(void *context, const struct kv_reply *answer)
{
    struct told *told = (struct told *)context;
    if (told->size > 0 && strchr("[{", told->text[told->size - 1]) == NULL) {
        if (told->depth == 0)
            ck_abort_msg("more than one answer after %s", told->text);
        add_text(told, " ");
    }
    if (told->depth > 0)
        told->open[told->depth - 1]--;
    add_answer(told, answer);
    if (answer->type == KV_REPLY_ARRAY || answer->type == KV_REPLY_MAP ||
        answer->type == KV_REPLY_PAIRS || answer->type == KV_REPLY_PAIR ||
        answer->type == KV_REPLY_STREAMS || answer->type == KV_REPLY_STREAM) {
        bool is_map = answer->type == KV_REPLY_MAP;
        ck_assert_uint_lt((size_t)told->depth, sizeof told->is_map / sizeof told->is_map[0]);
        told->is_map[told->depth] = is_map;
        told->open[told->depth++] = is_map ? 2 * answer->number : answer->number;
    }
    close_arrays(told);
}

struct kv_listener told_listener(struct told *told)
{
    return (struct kv_listener){ .on_reply = tell, .context = told };
}
