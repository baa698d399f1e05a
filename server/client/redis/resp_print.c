/* Prints replies as RESP, with Redis's error codes. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/client/redis/resp.h"

__attribute__((format(printf, 2, 3))) static void put(struct resp_printed *printed,
                                                      const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    int size = vsnprintf((char *)printed->head, sizeof printed->head, format, arguments);
    va_end(arguments);
    printed->has_bytes = false;
    printed->head_size = size < (int)sizeof printed->head ? (size_t)size : sizeof printed->head - 1;
}

/* put_words() and put_number() print nearly all replies. snprintf() would take longer than
 * everything else in the reply. */
static void put_words(struct resp_printed *printed, const char *words)
{
    printed->has_bytes = false;
    printed->head_size = strlen(words);
    memcpy(printed->head, words, printed->head_size);
}

uint32_t resp_print_number(uint8_t *text, int64_t number)
{
    uint64_t rest = number < 0 ? 0 - (uint64_t)number : (uint64_t)number;
    uint32_t size = number < 0 ? 2 : 1;

    for (uint64_t bound = 10; bound <= rest; bound *= 10) /* 10^19 is above all, and fits */
        size++;
    text[0] = '-';
    uint8_t *digit = text + size;
    do
        *--digit = (uint8_t)('0' + rest % 10);
    while ((rest /= 10) > 0);
    return size;
}

static void end_line(struct resp_printed *printed, size_t size)
{
    memcpy(printed->head + size, "\r\n", 2);
    printed->head_size = size + 2;
    printed->has_bytes = false;
}

static void put_number(struct resp_printed *printed, char mark, int64_t number)
{
    printed->head[0] = (uint8_t)mark;
    end_line(printed, 1 + resp_print_number(printed->head + 1, number));
}

/* Prints a single line: replaces control characters, and leaves room for the line end. */
static void put_line(struct resp_printed *printed, char mark, const char *code, const char *text)
{
    put(printed, "%c%s%s%.*s", mark, code, *code == '\0' ? "" : " ", RESP_HEAD_MAX - 64, text);
    for (size_t i = 0; i < printed->head_size; i++)
        if (printed->head[i] < ' ' || printed->head[i] == 0x7f)
            printed->head[i] = ' ';
    end_line(printed, printed->head_size);
}

static void put_text(struct resp_printed *printed, char mark, const struct kv_reply *element)
{
    char text[RESP_HEAD_MAX];

    snprintf(text, sizeof text, "%.*s", (int)element->size, (const char *)element->bytes);
    put_line(printed, mark, "", text);
}

void resp_print_error(const char *text, struct resp_printed *printed)
{
    put_line(printed, '-', "", text);
}

static void put_null(enum resp_version version, const char *old, struct resp_printed *printed)
{
    put_words(printed, version == RESP_3 ? "_\r\n" : old);
}

static void put_bytes(struct resp_printed *printed, uint32_t size)
{
    put_number(printed, '$', size);
    printed->has_bytes = true;
}

static const char *const errors[] = {
    [KV_NOT_A_NUMBER] = "ERR value is not an integer or out of range",
    [KV_NOT_A_DECIMAL] = "ERR value is not a valid float",
    [KV_OVERFLOW] = "ERR increment or decrement would overflow",
    [KV_DECIMAL_OVERFLOW] = "ERR increment would produce NaN or Infinity",
    [KV_TOO_LONG] = "ERR string exceeds maximum allowed size (proto-max-bulk-len)",
    [KV_NO_KEY] = "ERR no such key",
    [KV_BAD_TIME] = "ERR invalid expire time",
    [KV_OTHER_VERSION] = "VERSION",
    [KV_TOO_MANY] =
        "ERR the pattern takes too many steps, or a node of the previous release has too many keys",
    [KV_WRONG_TYPE] = "WRONGTYPE Operation against a key holding the wrong kind of value",
    [KV_FIELD_NOT_A_NUMBER] = "ERR hash value is not an integer",
    [KV_FIELD_NOT_A_DECIMAL] = "ERR hash value is not a float",
    [KV_BAD_INDEX] = "ERR index out of range",
    [KV_NOT_A_SCORE] = "ERR resulting score is not a number (NaN)",
    [KV_ID_TOO_SMALL] = "ERR The ID specified in XADD is equal or smaller than the target stream "
                        "top item",
    [KV_NO_MORE_IDS] = "ERR The stream has exhausted the last possible ID, unable to add more "
                       "items",
    [KV_ID_BELOW_LAST] = "ERR The ID specified in XSETID is smaller than the target stream top "
                         "item",
    [KV_ID_BELOW_DELETED] = "ERR The ID specified in XSETID is smaller than current "
                            "max_deleted_entry_id",
    [KV_FEWER_THAN_THERE_ARE] = "ERR The entries_added specified in XSETID is smaller than the "
                                "target stream length",
    [KV_FULL] = "ERR this key has 4 billion elements, which is the limit",
    [KV_NO_GROUP] = "NOGROUP No such key or consumer group",
    [KV_GROUP_EXISTS] = "BUSYGROUP Consumer Group name already exists",
    [KV_IS_CHANGES] =
        "ERR raftkv.changes is the stream of all changes, which nobody writes: XREAD, "
        "XLEN and XINFO STREAM read it",
    [KV_NO_STREAM] =
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you "
        "may want to use the MKSTREAM option to create an empty stream automatically.",
};

static const char *bound_of(const struct kv_reply *element)
{
    if (element->number == KV_BOUND_OLD_SEARCH)
        return "ERR this is too much work for nodes of the previous release: a search looks at up "
               "to 48 MiB";
    if (element->number == KV_BOUND_REPLY)
        return "ERR the answer may be longer than half of ClientMemoryBytes: ask for less at a "
               "time";
    return "ERR this is too much work for one command or transaction: the limit is fixed, at about "
           "17 s or 30 million members";
}

/* A double has 53 bits. With this many of them after the point, ten times twice the fraction fits 64. */
#define FRACTION_BITS_MAX 58

/* The fewest digits that are nearer to `bits` / 2^`point`, which is not whole, than to its neighbours
 * (Steele and White, "How to print floating-point numbers accurately", 1990). The C library would be
 * asked up to five times, for 7 µs in all: most of what a range with scores costs. */
static uint32_t print_fraction(uint8_t *text, uint64_t bits, uint32_t point)
{
    const uint64_t one = UINT64_C(2) << point; /* counted in halves of the last bit */
    uint64_t rest = 2 * bits % one, margin = 1, digit;
    uint32_t size = resp_print_number(text, (int64_t)(bits >> point));

    text[size++] = '.';
    do {
        digit = 10 * rest >> (point + 1);
        rest = 10 * rest & (one - 1);
        margin *= 10;
        text[size++] = (uint8_t)('0' + digit);
    } while (rest >= margin && one - rest >= margin);
    if (2 * rest > one || (2 * rest == one && digit % 2 == 1))
        text[size - 1]++; /* never a 9: the digit before would have been the last */
    return size;
}

int resp_print_score(const struct kv_reply *element, char text[RESP_SCORE_MAX])
{
    const uint64_t hidden = UINT64_C(1) << 52, bits = (uint64_t)element->number;
    const uint32_t point = 1075 - (uint32_t)(bits >> 52 & 0x7ff);
    double score;
    int size = 0;

    memcpy(&score, &element->number, sizeof score);
    if (score > -1e17 && score < 1e17 && (double)(int64_t)score == score)
        return (int)resp_print_number((uint8_t *)text, (int64_t)score);
    if (point >= 1 && point <= FRACTION_BITS_MAX) {
        text[0] = '-';
        size = score < 0;
        return size + (int)print_fraction((uint8_t *)text + size, hidden | bits % hidden, point);
    }
    for (int digits = 15; digits <= 17; digits++) {
        size = snprintf(text, RESP_SCORE_MAX, "%.*g", digits, score);
        if (strtod(text, NULL) == score)
            break;
    }
    return size;
}

static void put_score(struct resp_printed *printed, const struct kv_reply *element,
                      enum resp_version version)
{
    char text[RESP_SCORE_MAX];
    const int size = resp_print_score(element, text);

    if (element->form == KV_FORM_DOUBLE && version == RESP_3)
        put_words(printed, ",");
    else
        put_number(printed, '$', size);
    memcpy(printed->head + printed->head_size, text, (size_t)size);
    end_line(printed, printed->head_size + (size_t)size);
}

/* Prints types that RESP 2 does not have. */
static void put_form(struct resp_printed *printed, const struct kv_reply *element)
{
    uint64_t letters = (uint64_t)element->number;

    switch (element->form) {
    case KV_FORM_PLAIN:
        break;
    case KV_FORM_VERSION:
    case KV_FORM_SUBSCRIBERS:
        put_number(printed, ':', element->number);
        break;
    case KV_FORM_BOOLEAN:
        put_words(printed, element->number != 0 ? "#t\r\n" : "#f\r\n");
        break;
    case KV_FORM_SET:
        put_number(printed, '~', element->number);
        break;
    case KV_FORM_DOUBLE:
        put_text(printed, ',', element);
        break;
    case KV_FORM_BIG_NUMBER:
        put_words(printed, "(");
        printed->has_bytes = true;
        break;
    case KV_FORM_VERBATIM:
        put(printed, "=%" PRIu64 "\r\n%c%c%c:", (uint64_t)element->size + 4, (int)(letters & 0xff),
            (int)(letters >> 8 & 0xff), (int)(letters >> 16 & 0xff));
        printed->has_bytes = true;
        break;
    }
}

void resp_print(const struct kv_reply *element, enum resp_version version,
                struct resp_printed *printed)
{
    if (element->type == KV_REPLY_SCORE) {
        put_score(printed, element, version);
        return;
    }
    if (element->form != KV_FORM_PLAIN && version == RESP_3) {
        put_form(printed, element);
        return;
    }
    switch (element->type) {
    case KV_REPLY_OK:
        put_words(printed, "+OK\r\n");
        break;
    case KV_REPLY_NULL:
        put_null(version, "$-1\r\n", printed);
        break;
    case KV_REPLY_NULL_ARRAY:
        put_null(version, "*-1\r\n", printed);
        break;
    case KV_REPLY_NUMBER:
        put_number(printed, ':', element->number);
        break;
    case KV_REPLY_BYTES:
        put_bytes(printed, element->size);
        break;
    case KV_REPLY_STATUS:
        put_text(printed, '+', element);
        break;
    case KV_REPLY_ARRAY:
        put_number(printed, '*', element->number);
        break;
    case KV_REPLY_MAP:
        if (version == RESP_3)
            put_number(printed, '%', element->number);
        else
            put_number(printed, '*', 2 * element->number);
        break;
    case KV_REPLY_PAIRS:
        put_number(printed, '*', version == RESP_3 ? element->number : 2 * element->number);
        break;
    case KV_REPLY_PAIR:
        put_words(printed, version == RESP_3 ? "*2\r\n" : "");
        break;
    case KV_REPLY_STREAMS:
        put_number(printed, version == RESP_3 ? '%' : '*', element->number);
        break;
    case KV_REPLY_STREAM:
        put_words(printed, version == RESP_3 ? "" : "*2\r\n");
        break;
    case KV_REPLY_SCORE:
        break;
    case KV_REPLY_ERROR_TEXT:
        put_text(printed, '-', element);
        break;
    case KV_REPLY_ERROR:
        if (element->error == KV_OTHER_VERSION)
            put(printed, "-VERSION %" PRId64 " is the key's\r\n", element->number);
        else
            resp_print_error(element->error == KV_TOO_MUCH ? bound_of(element)
                                                           : errors[element->error],
                             printed);
        break;
    }
}

const char *resp_word_of(enum reply_error error)
{
    static const char *const words[REPLY_ERROR_COUNT] = {
        [REPLY_REDIRECT] = "CLUSTERDOWN the leader is",
        [REPLY_UNAVAILABLE] = "CLUSTERDOWN",
        [REPLY_TIMEOUT] = "UNKNOWN",
        [REPLY_MALFORMED] = "ERR",
        [REPLY_TOO_LARGE] = "ERR",
        [REPLY_BUSY] = "TRYAGAIN",
        [REPLY_NO_SPACE] = "OOM",
        [REPLY_REFUSED] = "ERR",
    };

    return words[error];
}

void resp_print_refusal(const char *word, const struct reply *reply, struct resp_printed *printed)
{
    put_line(printed, '-', word, reply->text == NULL ? "" : reply->text);
}
