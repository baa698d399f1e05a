/* Prints the replies of the text protocol, and turns the store's replies into them. */
#include <assert.h>
#include <string.h>

#include "server/client/script_op.h"
#include "server/client/text/text.h"

static const char *const error_codes[REPLY_ERROR_COUNT] = {
    [REPLY_REDIRECT] = "ERR_REDIRECT",       [REPLY_UNAVAILABLE] = "ERR_UNAVAILABLE",
    [REPLY_TIMEOUT] = "ERR_TIMEOUT",         [REPLY_NOT_FOUND] = "ERR_NOT_FOUND",
    [REPLY_VERSION_DIFFERS] = "ERR_VERSION", [REPLY_MALFORMED] = "ERR_CMD_ERR",
    [REPLY_TOO_LARGE] = "ERR_TOO_LARGE",     [REPLY_BUSY] = "ERR_BUSY",
    [REPLY_NO_SPACE] = "ERR_NO_SPACE",       [REPLY_REFUSED] = "ERR_REFUSED",
};

const char *text_error_code(enum reply_error error)
{
    assert(error < REPLY_ERROR_COUNT);
    return error_codes[error];
}

/* A buffer that drops bytes when it is full, but still counts them. */
struct sink {
    uint8_t *bytes;
    size_t size; /* may exceed `max` */
    size_t max;
};

static void put(struct sink *sink, const void *bytes, size_t size)
{
    size_t space = sink->size < sink->max ? sink->max - sink->size : 0;
    size_t fitting = size < space ? size : space;
    if (fitting > 0)
        memcpy(sink->bytes + sink->size, bytes, fitting);
    sink->size += size;
}

static void put_word(struct sink *sink, const char *word)
{
    put(sink, word, strlen(word));
}

static void put_number(struct sink *sink, uint64_t number)
{
    char digits[20];
    size_t at = sizeof(digits);
    do {
        digits[--at] = (char)('0' + number % 10);
        number /= 10;
    } while (number != 0);
    put(sink, digits + at, sizeof(digits) - at);
}

/* Replaces control characters, which could end the line early. */
static void put_sentence(struct sink *sink, const char *sentence)
{
    for (; *sentence != '\0'; sentence++) {
        uint8_t byte = (uint8_t)*sentence;
        put(sink, byte < 0x20 || byte == 0x7f ? "?" : sentence, 1);
    }
}

static void put_pair(struct sink *sink, const char *word, uint64_t number)
{
    put_word(sink, word);
    put(sink, " ", 1);
    put_number(sink, number);
}

static void put_error(struct sink *sink, const struct reply *reply)
{
    put_word(sink, text_error_code(reply->error));
    bool has_number = reply->error == REPLY_VERSION_DIFFERS ||
                      (reply->error == REPLY_TOO_LARGE && reply->text == NULL);
    if (has_number) {
        put(sink, " ", 1);
        put_number(sink, reply->version);
    } else if (reply->text != NULL) {
        put(sink, " ", 1);
        put_sentence(sink, reply->text);
    }
}

static void put_head(struct sink *sink, const struct reply *reply)
{
    switch (reply->type) {
    case REPLY_STORED:
        put_pair(sink, "OK", reply->version);
        break;
    case REPLY_DONE:
        put_word(sink, "OK");
        break;
    case REPLY_DELETED:
        put_word(sink, "DELETED");
        break;
    case REPLY_VALUE:
        put_pair(sink, "VALUE", reply->value->size);
        break;
    case REPLY_META: /* the time is rounded up, since 0 means never */
        put_pair(sink, "VALUE", reply->version);
        put_pair(sink, "", reply->ttl_ms / 1000 + (reply->ttl_ms % 1000 != 0));
        put_pair(sink, "", reply->value->size);
        break;
    case REPLY_PRODUCT:
        put_word(sink, "VERSION ");
        put_sentence(sink, reply->text);
        break;
    case REPLY_ERROR:
        put_error(sink, reply);
        break;
    case REPLY_STATUS: /* these are printed by text_print_lines() */
    case REPLY_MEMBERS:
        break;
    }
}

bool text_has_lines(const struct reply *reply)
{
    return reply->type == REPLY_STATUS || reply->type == REPLY_MEMBERS;
}

void text_print(const struct reply *reply, struct text_printed *printed)
{
    struct sink sink = { printed->head, 0, TEXT_HEAD_MAX - 2 };
    put_head(&sink, reply);
    printed->value = reply->value;
    printed->head_size = sink.size < sink.max ? sink.size : sink.max;
    memcpy(printed->head + printed->head_size, "\r\n", 2);
    printed->head_size += 2;
}

struct reply text_reply_of(const struct kv_reply *elements)
{
    struct reply reply = { .type = REPLY_STORED, .version = (uint64_t)elements->number };
    int64_t left_ms;

    if (elements->type == KV_REPLY_OK || elements->form == KV_FORM_VERSION)
        return reply;
    if (elements->type == KV_REPLY_BYTES)
        return (struct reply){ .type = REPLY_VALUE, .value = elements };
    if (elements->type == KV_REPLY_ARRAY && elements[1].type == KV_REPLY_BYTES) {
        left_ms = elements[3].number; /* -1: never expires */
        return (struct reply){ .type = REPLY_META,
                               .value = &elements[1],
                               .version = (uint64_t)elements[2].number,
                               .ttl_ms = (uint64_t)(left_ms == 0  ? 1
                                                    : left_ms < 0 ? 0
                                                                  : left_ms) };
    }
    if (elements->type == KV_REPLY_ERROR && elements->error == KV_WRONG_TYPE)
        return (struct reply){ REPLY_ERROR, REPLY_MALFORMED,
                               .text = "the value is no string: read it with a Redis client" };
    if (elements->type == KV_REPLY_ERROR_TEXT && elements->size > 7 &&
        memcmp(elements->bytes, "NOPERM ", 7) == 0)
        return (struct reply){ REPLY_ERROR, REPLY_REFUSED,
                               .text = "the rights of this user have changed meanwhile" };
    if (elements->type == KV_REPLY_ERROR_TEXT && elements->size > 5 &&
        memcmp(elements->bytes, "BUSY ", 5) == 0)
        return (struct reply){ REPLY_ERROR, REPLY_BUSY, .text = &SCRIPT_BUSY[sizeof "BUSY"] };
    reply.type = REPLY_ERROR;
    reply.error = REPLY_NOT_FOUND;
    if (elements->type == KV_REPLY_NUMBER && reply.version > 0)
        reply.type = REPLY_DELETED;
    else if (elements->type == KV_REPLY_ERROR && reply.version > 0)
        reply.error = REPLY_VERSION_DIFFERS;
    else if (elements->type == KV_REPLY_ERROR_TEXT || elements->type == KV_REPLY_ARRAY)
        return (struct reply){ REPLY_ERROR, REPLY_TOO_LARGE, .text = &TEXT_TOO_LARGE[4] };
    return reply;
}

/* NOLINTNEXTLINE(readability-non-const-parameter): written through the sink */
size_t text_print_lines(const struct reply *reply, uint8_t *bytes, size_t size)
{
    assert(text_has_lines(reply));
    const char *text = reply->text;
    struct sink sink = { bytes, 0, size };
    while (*text != '\0') {
        size_t line_size = strcspn(text, "\n");
        put_word(&sink, reply->type == REPLY_STATUS ? "STAT " : "MEMBER ");
        put(&sink, text, line_size);
        put(&sink, "\r\n", 2);
        text += line_size;
        text += *text == '\n';
    }
    put_word(&sink, "END\r\n");
    return sink.size;
}
