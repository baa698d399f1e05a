#include "tests/sim/clients/resp_words.h"

#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* -- Requests ------------------------------------------------------------------------------------ */

struct words {
    char *text;
    size_t size;
};

__attribute__((format(printf, 2, 3))) static void put(struct words *words, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    int size =
        vsnprintf(words->text + words->size, RESP_WORDS_MAX - words->size, format, arguments);
    va_end(arguments);
    assert(size >= 0 && words->size + (size_t)size < RESP_WORDS_MAX);
    words->size += (size_t)size;
}

static void put_argument(struct words *words, const char *argument)
{
    put(words, "$%zu\r\n%s\r\n", strlen(argument), argument);
}

static void put_number(struct words *words, uint64_t number)
{
    char digits[24];

    snprintf(digits, sizeof digits, "%" PRIu64, number);
    put_argument(words, digits);
}

static void put_key(struct words *words, const char *key)
{
    size_t size = strlen(key);

    (void)op_key_split(key, &size);
    put(words, "$%zu\r\n%.*s\r\n", size, (int)size, key);
}

void resp_write_key(const char *key, char text[RESP_WORDS_MAX])
{
    struct words words = { .size = 0 };

    words.text = text;
    put_key(&words, key);
}

void resp_write_select(uint32_t database, char text[RESP_WORDS_MAX])
{
    struct words words = { .size = 0 };

    words.text = text;
    put(&words, "*2\r\n");
    put_argument(&words, "SELECT");
    put_number(&words, database);
}

void resp_write_op(const struct op *op, bool is_loud, char front[RESP_WORDS_MAX],
                   char behind[RESP_WORDS_MAX])
{
    static const struct {
        const char *quiet, *loud;
        int count; /* arguments, without those of an expiry */
    } commands[] = {
        [OP_GET] = { "get", "GET", 2 },    [OP_GETM] = { "raftkv.getv", "RAFTKV.GETV", 2 },
        [OP_SET] = { "set", "SET", 3 },    [OP_CAS] = { "raftkv.cas", "RAFTKV.CAS", 4 },
        [OP_DELETE] = { "del", "DEL", 2 },
    };
    static const char *const of_fields[] = {
        [OP_GET] = "HGET", [OP_SET] = "HMSET", [OP_DELETE] = "HDEL"
    };
    const bool is_field = op_is_field(op->key);
    struct words before = { front, 0 }, after = { behind, 0 };
    bool has_value = op->type == OP_SET || op->type == OP_CAS;

    front[0] = behind[0] = '\0';
    put(&before, "*%d\r\n", commands[op->type].count + is_field + (op->ttl_s > 0 ? 2 : 0));
    if (is_field) {
        put_argument(&before, of_fields[op->type]);
        put_argument(&before, OP_HASH);
    } else {
        put_argument(&before, is_loud ? commands[op->type].loud : commands[op->type].quiet);
    }
    put_key(&before, op->key);
    if (op->type == OP_CAS)
        put_number(&before, op->compare);
    if (!has_value)
        return;
    put(&before, "$%" PRIu32 "\r\n", op->value_size);
    put(&after, "\r\n");
    if (op->ttl_s == 0)
        return;
    put_argument(&after, is_loud ? "PX" : "px");
    put_number(&after, op->ttl_s * 1000);
}

/* -- Replies ------------------------------------------------------------------------------------- */

size_t resp_whole(const uint8_t *bytes, size_t size)
{
    const uint8_t *end = memchr(bytes, '\n', size);

    if (end == NULL)
        return 0;
    size_t used = (size_t)(end - bytes) + 1;
    long count = strtol((const char *)bytes + 1, NULL, 10);
    if (*bytes == '$' && count >= 0)
        return used + (size_t)count + 2 <= size ? used + (size_t)count + 2 : 0;
    if (*bytes != '*' && *bytes != '%' && *bytes != '>')
        return used;
    for (long i = 0; i < (*bytes == '%' ? 2 * count : count); i++) {
        size_t one = used < size ? resp_whole(bytes + used, size - used) : 0;
        if (one == 0)
            return 0;
        used += one;
    }
    return used;
}

struct cursor {
    const uint8_t *bytes;
    size_t size, at;
};

/* One element: a line, and of a bulk string the bytes. */
struct element {
    char mark;
    const char *line; /* behind the mark, without its end */
    size_t line_size;
    int64_t number;
    const uint8_t *value; /* NULL: null */
};

static void break_off(struct text_reply *reply, const char *why)
{
    reply->kind = TEXT_REPLY_BROKEN;
    reply->why = why;
}

/* The whole of it, and a sign in front if it is negative. */
static bool read_number(const char *text, size_t size, int64_t *number)
{
    char digits[24];
    char *end;

    if (size == 0 || size >= sizeof digits || (*text != '-' && (*text < '0' || *text > '9')))
        return false;
    memcpy(digits, text, size);
    digits[size] = '\0';
    *number = strtoll(digits, &end, 10);
    return *end == '\0';
}

/* Returns false, with the kind set, if there is no whole one. */
static bool take(struct cursor *cursor, struct element *element, struct text_reply *reply)
{
    const uint8_t *bytes = cursor->bytes + cursor->at;
    size_t left = cursor->size - cursor->at;
    const uint8_t *newline = left == 0 ? NULL : memchr(bytes, '\n', left);

    reply->kind = TEXT_REPLY_PARTIAL;
    if (newline == NULL)
        return false;
    size_t line = (size_t)(newline - bytes) + 1;
    if (line < 3 || bytes[line - 2] != '\r') {
        break_off(reply, "a line that does not end with CRLF");
        return false;
    }
    *element = (struct element){ .mark = (char)bytes[0],
                                 .line = (const char *)bytes + 1,
                                 .line_size = line - 3 };
    bool is_word = element->mark == '+' || element->mark == '-' || element->mark == 'E';
    if (!is_word && (strchr(":$*", element->mark) == NULL ||
                     !read_number(element->line, element->line_size, &element->number))) {
        break_off(reply, "no reply of RESP 2");
        return false;
    }
    cursor->at += line;
    if (element->mark != '$' || element->number < 0)
        return true;
    if (left - line < (size_t)element->number + 2)
        return false;
    element->value = bytes + line;
    cursor->at += (size_t)element->number + 2;
    if (memcmp(element->value + element->number, "\r\n", 2) == 0)
        return true;
    break_off(reply, "a value that does not end where it should");
    return false;
}

/* What an error says by its first word; the rest is for people. */
static void read_error(const struct element *element, struct text_reply *reply)
{
    static const struct {
        const char *code;
        enum text_reply_kind kind;
    } errors[] = {
        { "UNKNOWN ", TEXT_REPLY_TIMEOUT },
        { "CLUSTERDOWN ", TEXT_REPLY_UNAVAILABLE },
        { "LOADING ", TEXT_REPLY_UNAVAILABLE },
        { "TRYAGAIN ", TEXT_REPLY_BUSY },
        { "NOTDONE ", TEXT_REPLY_UNAVAILABLE },
        { "OOM ", TEXT_REPLY_NO_SPACE },
        { "EXECABORT ", TEXT_REPLY_REFUSED },
        { "ERR max number of clients", TEXT_REPLY_BUSY },
        { "ERR the answer may be longer than half of", TEXT_REPLY_TOO_LARGE },
        { "ERR the answer is too long",
          TEXT_REPLY_TOO_LARGE }, /* a program's, which has not written */
        { "ERR two busy leaders were lost", TEXT_REPLY_REFUSED },
        { "ERR Script killed", TEXT_REPLY_REFUSED },
        { "BUSY ", TEXT_REPLY_REFUSED },
        { "ERR this node was built without scripts", TEXT_REPLY_REFUSED },
        { "ERR databases other than 0 need", TEXT_REPLY_REFUSED },
        { "ERR this command needs the new version", TEXT_REPLY_REFUSED },
        { "ERR the database that this connection has chosen", TEXT_REPLY_REFUSED },
        { "ERR ", TEXT_REPLY_MALFORMED },
    };
    static const char version[] = "VERSION ";
    size_t size = sizeof version - 1;

    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (element->line_size > strlen(errors[i].code) &&
            memcmp(element->line, errors[i].code, strlen(errors[i].code)) == 0) {
            reply->kind = errors[i].kind;
            reply->invites_retry =
                (reply->kind == TEXT_REPLY_UNAVAILABLE || reply->kind == TEXT_REPLY_BUSY) &&
                strcmp(errors[i].code, "NOTDONE ") != 0;
            return;
        }
    if (element->line_size <= size || memcmp(element->line, version, size) != 0) {
        break_off(reply, "an error of no known code");
        return;
    }
    reply->number[0] = strtoull(element->line + size, NULL, 10); /* a blank ends it */
    reply->kind = reply->number[0] == 0 ? TEXT_REPLY_NOT_FOUND : TEXT_REPLY_VERSION_DIFFERS;
}

/* Behind the head of an array of three: value, version, ms left. */
static void read_meta(struct cursor *cursor, struct text_reply *reply)
{
    struct element value, version, left;

    if (!take(cursor, &value, reply) || !take(cursor, &version, reply) ||
        !take(cursor, &left, reply))
        return;
    if (value.value == NULL || version.mark != ':' || version.number <= 0 || left.mark != ':' ||
        left.number < -1) {
        break_off(reply, "no value with version and time to live");
        return;
    }
    reply->kind = TEXT_REPLY_META;
    reply->number[0] = (uint64_t)version.number;
    /* 0 ms: its time is up, and the log has not said so yet. In seconds, 0 would be never. */
    reply->number[1] = left.number < 0 ? 0 : (uint64_t)left.number / 1000 + 1;
    if (left.number > 0 && left.number % 1000 == 0)
        reply->number[1]--;
    reply->number[2] = (uint64_t)value.number;
    reply->value = value.value;
}

static bool is_word(const struct element *element, const char *word)
{
    return element->mark == '+' && element->line_size == strlen(word) &&
           memcmp(element->line, word, element->line_size) == 0;
}

static void read_answer(struct cursor *cursor, const struct element *first, int type,
                        struct text_reply *reply)
{
    bool is_null = (first->mark == '$' || first->mark == '*') && first->number == -1;

    if ((type == OP_GET || type == OP_GETM) && is_null) {
        reply->kind = TEXT_REPLY_NOT_FOUND;
    } else if (type == OP_GET && first->value != NULL) {
        reply->kind = TEXT_REPLY_VALUE;
        reply->number[0] = (uint64_t)first->number;
        reply->value = first->value;
    } else if (type == OP_GETM && first->mark == '*' && first->number == 3) {
        read_meta(cursor, reply);
    } else if (type == OP_SET && is_word(first, "OK")) {
        reply->kind = TEXT_REPLY_OK;
    } else if (type == OP_CAS && first->mark == ':' && first->number > 0) {
        reply->kind = TEXT_REPLY_OK;
        reply->number[0] = (uint64_t)first->number;
    } else if (type == OP_DELETE && first->mark == ':' && (uint64_t)first->number <= 1) {
        reply->kind = first->number == 1 ? TEXT_REPLY_DELETED : TEXT_REPLY_NOT_FOUND;
    } else if (type == RESP_ANY && first->mark == '+') {
        reply->kind = TEXT_REPLY_PRODUCT;
    } else {
        break_off(reply, "no answer to this request");
    }
}

/* The first element of a reply. False: it is all that there is of it, and `reply` says what. */
static bool begin(struct cursor *cursor, struct element *first, struct text_reply *reply)
{
    static const char busy[] = "RR_BUSY ";

    *reply = (struct text_reply){ .kind = TEXT_REPLY_PARTIAL };
    if (!take(cursor, first, reply))
        return false;
    reply->used = cursor->at;
    if (first->mark == '-')
        read_error(first, reply);
    else if (first->mark != 'E')
        return true;
    else if (first->line_size > sizeof busy && memcmp(first->line, busy, sizeof busy - 1) == 0)
        reply->kind =
            TEXT_REPLY_BUSY; /* said to whoever comes, before it is known what he speaks */
    else
        break_off(reply, "no reply of RESP 2");
    return false;
}

void resp_reply_parse(const uint8_t *bytes, size_t size, int type, struct text_reply *reply)
{
    struct cursor cursor = { .bytes = bytes, .size = size };
    struct element first;

    if (!begin(&cursor, &first, reply))
        return;
    read_answer(&cursor, &first, type, reply);
    reply->used = cursor.at;
}

/* The answer to SELECT, if operation `i` begins with one. False: it has not come, or is none. */
static bool skip_select(const uint8_t *bytes, size_t size, const struct op *ops, int i,
                        struct text_reply *reply)
{
    struct text_reply word;

    if (!op_selects(ops, i))
        return true;
    resp_reply_parse(bytes + reply->used, size - reply->used, OP_SET, &word);
    if (word.kind != TEXT_REPLY_OK) {
        *reply = word;
        if (word.kind != TEXT_REPLY_PARTIAL)
            break_off(reply, "no answer to SELECT");
        return false;
    }
    reply->used += word.used;
    return true;
}

void resp_exec_parse(const uint8_t *bytes, size_t size, const struct op *ops, int count,
                     struct text_reply *parts, struct text_reply *reply)
{
    struct cursor cursor = { .bytes = bytes, .size = size };
    struct element first;

    if (!begin(&cursor, &first, reply))
        return;
    bool is_null = (first.mark == '*' || first.mark == '$') && first.number == -1;
    int answers = count;
    for (int i = 0; i < count; i++)
        answers += op_selects(ops, i);
    if (!is_null && (first.mark != '*' || first.number != answers)) {
        break_off(reply, "no answer to EXEC");
        return;
    }
    reply->kind = is_null ? TEXT_REPLY_NOT_FOUND : TEXT_REPLY_OK;
    for (int i = 0; i < count && !is_null; i++) {
        if (!skip_select(bytes, size, ops, i, reply))
            return;
        resp_reply_parse(bytes + reply->used, size - reply->used, (int)ops[i].type, &parts[i]);
        if (parts[i].kind == TEXT_REPLY_PARTIAL || parts[i].kind == TEXT_REPLY_BROKEN) {
            *reply = parts[i];
            return;
        }
        reply->used += parts[i].used;
    }
}

void resp_scan_parse(const uint8_t *bytes, size_t size, uint64_t *cursor, struct resp_keys *keys,
                     struct text_reply *reply)
{
    struct cursor at = { .bytes = bytes, .size = size };
    struct element first, next, list, key;
    int64_t number;

    if (!begin(&at, &first, reply) || !take(&at, &next, reply) || !take(&at, &list, reply))
        return;
    if (first.mark != '*' || first.number != 2 || next.value == NULL || list.mark != '*' ||
        !read_number((const char *)next.value, (size_t)next.number, &number) || number < 0) {
        break_off(reply, "no answer to SCAN");
        return;
    }
    size_t begin_of_keys = at.at;
    for (int64_t i = 0; i < list.number; i++) {
        if (!take(&at, &key, reply))
            return;
        if (key.value == NULL) {
            break_off(reply, "no key in the answer to SCAN");
            return;
        }
    }
    *cursor = (uint64_t)number;
    *keys = (struct resp_keys){ bytes + begin_of_keys, at.at - begin_of_keys };
    reply->kind = TEXT_REPLY_OK;
    reply->used = at.at;
}

bool resp_next_key(struct resp_keys *keys, const uint8_t **key, size_t *key_size)
{
    struct cursor at = { .bytes = keys->bytes, .size = keys->size };
    struct text_reply reply;
    struct element element;

    if (keys->size == 0 || !take(&at, &element, &reply))
        return false;
    *key = element.value;
    *key_size = (size_t)element.number;
    *keys = (struct resp_keys){ keys->bytes + at.at, keys->size - at.at };
    return true;
}
