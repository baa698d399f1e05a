#include "server/client/redis/resp.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* "$0\r\n\r\n": the minimum size of each missing argument. Parsing is still tried after every new
 * byte where an error could show, since the first wrong byte must get a reply. */
#define ARGUMENT_SIZE_MIN 6
#define LENGTH_DIGITS_MAX 10

/* -- Results ----------------------------------------------------------------------------------- */

static void need_more(struct resp_parsed *parsed, size_t need, size_t whole)
{
    parsed->status = RESP_NEED_MORE;
    parsed->need = need;
    parsed->whole = whole;
}

static void refuse(struct resp_parsed *parsed, const char *what)
{
    parsed->status = RESP_FATAL;
    snprintf(parsed->text, sizeof parsed->text, "ERR Protocol error: %s", what);
}

/* -- Arrays of bulk strings -------------------------------------------------------------------- */

enum found { FOUND, FOUND_NOT_YET, FOUND_WRONG };

/* Reads the number at `*at` and its line end, and moves `*at` after them. */
static inline enum found read_number(const uint8_t *bytes, size_t size, size_t *at,
                                     uint64_t *number)
{
    const uint8_t *first = bytes + *at, *end = bytes + size, *digit = first;
    uint64_t sum = 0; /* wrong if there are too many digits */

    for (uint8_t value; digit < end && (value = (uint8_t)(*digit - '0')) <= 9; digit++)
        sum = 10 * sum + value;
    if (digit - first > LENGTH_DIGITS_MAX)
        return FOUND_WRONG;
    if (digit == end)
        return FOUND_NOT_YET;
    if (digit == first || *digit != '\r' || (*first == '0' && digit - first > 1))
        return FOUND_WRONG;
    if (digit + 1 == end)
        return FOUND_NOT_YET;
    if (digit[1] != '\n')
        return FOUND_WRONG;
    *number = sum;
    *at = (size_t)(digit + 2 - bytes);
    return FOUND;
}

/* Reads the number of arguments. A negative number means none. */
static enum found read_count(const uint8_t *bytes, size_t size, size_t *at, uint64_t *count)
{
    bool is_negative = size > 1 && bytes[1] == '-';

    *at = is_negative ? 2 : 1;
    enum found found = read_number(bytes, size, at, count);
    if (found != FOUND || !is_negative)
        return found;
    bool is_zero = *count == 0;
    *count = 0;
    return is_zero ? FOUND_WRONG : FOUND;
}

/* Reads the line before an argument, and moves `*at` after it. Refuses a wrong one. */
static inline enum found read_length(const uint8_t *bytes, size_t size, size_t *at,
                                     uint64_t *length, struct resp_parsed *parsed)
{
    if (bytes[*at] != '$') {
        char what[32];
        snprintf(what, sizeof what, "expected '$', got '%c'",
                 bytes[*at] >= ' ' && bytes[*at] < 0x7f ? bytes[*at] : '?');
        refuse(parsed, what);
        return FOUND_WRONG;
    }
    ++*at;
    enum found found = read_number(bytes, size, at, length);
    if (found == FOUND_WRONG)
        refuse(parsed, "invalid bulk length");
    return found;
}

static void refuse_argument(const struct resp_limits *limits, uint64_t length,
                            uint32_t arguments_after, struct resp_parsed *parsed)
{
    char what[RESP_TEXT_MAX - sizeof "ERR Protocol error:"];

    if (length <= RESP_LENGTH_MAX) {
        parsed->status = length > limits->argument ? RESP_TOO_LONG : RESP_TOO_LARGE;
        parsed->rest = (struct resp_rest){ (uint32_t)length + 2, arguments_after };
        return;
    }
    snprintf(what, sizeof what,
             "invalid bulk length: a value has at most %" PRIu32 " bytes here (ValueBytes)",
             limits->argument);
    refuse(parsed, what);
}

/* Checks the argument at progress->offset. If it is complete, moves the offset after it and returns
 * true. */
static bool pass_argument(const uint8_t *bytes, size_t size, const struct resp_limits *limits,
                          struct resp_progress *progress, struct resp_parsed *parsed)
{
    size_t at = progress->offset, later = (size_t)(progress->left - 1) * ARGUMENT_SIZE_MIN;
    uint64_t length = 0;

    if (at == size) {
        need_more(parsed, at + 1, at + ARGUMENT_SIZE_MIN + later);
        return false;
    }
    enum found found = read_length(bytes, size, &at, &length, parsed);
    if (found == FOUND_NOT_YET)
        need_more(parsed, size + 1, size + 1 + later);
    if (found != FOUND)
        return false;
    if (limits->is_unauthenticated && length > RESP_UNAUTHENTICATED_ARGUMENT_SIZE_MAX) {
        refuse(parsed, "unauthenticated bulk length");
        return false;
    }
    size_t end = at + length + 2;
    if (length > limits->argument || end + later > limits->request) {
        parsed->used = at;
        refuse_argument(limits, length, progress->left - 1, parsed);
        return false;
    }
    if (size < end) {
        need_more(parsed, end, end + later);
        return false;
    }
    if (bytes[end - 2] != '\r' || bytes[end - 1] != '\n') {
        refuse(parsed, "invalid bulk length");
        return false;
    }
    if (parsed->found_count == progress->count - progress->left &&
        parsed->found_count < RESP_FOUND_MAX)
        parsed->found[parsed->found_count++] = (struct kv_argument){ bytes + at, (uint32_t)length };
    progress->offset = end;
    progress->left--;
    return true;
}

static void parse_array(const uint8_t *bytes, size_t size, const struct resp_limits *limits,
                        struct resp_progress *progress, struct resp_parsed *parsed)
{
    if (progress->offset == 0) {
        uint64_t count;
        size_t at;
        enum found found = read_count(bytes, size, &at, &count);
        if (found == FOUND_NOT_YET) {
            need_more(parsed, size + 1, size + 1);
            return;
        }
        if (found == FOUND_WRONG || count > RESP_COUNT_MAX) {
            refuse(parsed, "invalid multibulk length");
            return;
        }
        if (limits->is_unauthenticated && count > RESP_UNAUTHENTICATED_ARGUMENTS_MAX) {
            refuse(parsed, "unauthenticated multibulk length");
            return;
        }
        if (count == 0) {
            parsed->status = RESP_SKIPPED;
            parsed->used = at;
            return;
        }
        *progress = (struct resp_progress){ at, (uint32_t)count, (uint32_t)count };
    }
    while (progress->left > 0)
        if (!pass_argument(bytes, size, limits, progress, parsed))
            return;
    if (parsed->found_count < progress->count)
        parsed->found_count = 0;
    parsed->status = RESP_REQUEST;
    parsed->used = progress->offset;
}

/* Reads the number in a line "<mark><number>\r\n" that was checked before. */
static uint32_t take_length(const uint8_t **at)
{
    const uint8_t *digit = *at + 1;
    uint32_t sum = 0;

    for (; *digit != '\r'; digit++)
        sum = 10 * sum + (uint32_t)(*digit - '0');
    *at = digit + 2;
    return sum;
}

/* Skips bytes of the current argument from `*at` on. Returns false if its line end is wrong. */
static bool skip_bytes(const uint8_t *bytes, size_t size, size_t *at, struct resp_rest *rest)
{
    if (rest->bytes <= 2)
        return bytes[(*at)++] == (rest->bytes-- == 2 ? '\r' : '\n');
    const size_t count = size - *at < rest->bytes - 2 ? size - *at : rest->bytes - 2;
    *at += count;
    rest->bytes -= (uint32_t)count;
    return true;
}

void resp_skip(const uint8_t *bytes, size_t size, struct resp_rest *rest,
               struct resp_parsed *parsed)
{
    parsed->status = RESP_SKIPPED;
    parsed->used = 0;
    while (parsed->used < size && resp_has_rest(rest)) {
        size_t at = parsed->used;
        uint64_t length = 0;
        if (rest->bytes > 0) {
            if (skip_bytes(bytes, size, &parsed->used, rest))
                continue;
        } else if (read_length(bytes, size, &at, &length, parsed) != FOUND) {
            break;
        } else if (length <= RESP_LENGTH_MAX) {
            *rest = (struct resp_rest){ (uint32_t)length + 2, rest->arguments - 1 };
            parsed->used = at;
            continue;
        }
        refuse(parsed, "invalid bulk length");
        break;
    }
    if (parsed->status == RESP_SKIPPED && parsed->used == 0)
        need_more(parsed, size + 1, size + 1);
}

bool resp_name(const uint8_t *bytes, const struct resp_progress *progress, struct kv_argument *name)
{
    if (progress->left == progress->count)
        return false;
    (void)take_length(&bytes);
    name->size = take_length(&bytes);
    name->bytes = bytes;
    return true;
}

static uint32_t cut_array(const uint8_t *at, const struct resp_parsed *parsed,
                          struct kv_argument *arguments, struct steps *steps)
{
    for (uint32_t i = 0; i < parsed->found_count; i++)
        arguments[i] = parsed->found[i];
    if (parsed->found_count > 0)
        return parsed->found_count;
    uint32_t count = take_length(&at);

    for (uint32_t i = 0; i < count; i++) {
        uint32_t size = take_length(&at);
        arguments[i] = (struct kv_argument){ at, size };
        at += size + 2;
        steps_add(steps);
    }
    return count;
}

/* -- Lines of words ---------------------------------------------------------------------------- */

static bool is_space(uint8_t byte)
{
    return byte == ' ' || (byte >= '\t' && byte <= '\r');
}

static void parse_line(const uint8_t *bytes, size_t size, struct resp_progress *progress,
                       struct resp_parsed *parsed)
{
    size_t window = size < RESP_LINE_SIZE_MAX ? size : RESP_LINE_SIZE_MAX;
    const uint8_t *end = memchr(bytes + progress->offset, '\n', window - progress->offset);

    if (end == NULL) {
        progress->offset = window;
        if (window == RESP_LINE_SIZE_MAX)
            refuse(parsed, "too big inline request");
        else
            need_more(parsed, size + 1, size + 1);
        return;
    }
    parsed->used = (size_t)(end - bytes) + 1;
    while (bytes < end && is_space(*bytes))
        bytes++;
    parsed->status = bytes == end ? RESP_SKIPPED : RESP_REQUEST;
}

static int hex_digit(uint8_t byte)
{
    if (byte >= '0' && byte <= '9')
        return byte - '0';
    byte |= 0x20;
    return byte >= 'a' && byte <= 'f' ? byte - 'a' + 10 : -1;
}

/* Reads an escape sequence in "…", after its backslash. Returns its size. */
static size_t unescape(const uint8_t *at, const uint8_t *end, uint8_t *byte)
{
    static const char names[] = "nrtba", meant[] = "\n\r\t\b\a";
    const char *name = *at == '\0' ? NULL : strchr(names, *at);

    if (*at == 'x' && end - at >= 3 && hex_digit(at[1]) >= 0 && hex_digit(at[2]) >= 0) {
        *byte = (uint8_t)(hex_digit(at[1]) * 16 + hex_digit(at[2]));
        return 3;
    }
    *byte = name == NULL ? *at : (uint8_t)meant[name - names];
    return 1;
}

/* Reads the word at `*at`, and unquotes it in place. Returns false if a quote is not closed, or if
 * text follows the closing quote. */
static bool cut_word(uint8_t **at, const uint8_t *end, struct kv_argument *word)
{
    uint8_t *from = *at, *to = *at, quote = 0;

    word->bytes = to;
    for (; from < end && (quote != 0 || !is_space(*from)); from++) {
        if (quote == 0 && (*from == '"' || *from == '\'')) {
            quote = *from;
        } else if (quote != 0 && *from == quote) {
            quote = 0;
            if (from + 1 < end && !is_space(from[1]))
                return false;
        } else if (quote == '"' && *from == '\\' && from + 1 < end) {
            from += unescape(from + 1, end, to++);
        } else if (quote == '\'' && *from == '\\' && from + 1 < end && from[1] == '\'') {
            *to++ = *++from;
        } else {
            *to++ = *from;
        }
    }
    word->size = (uint32_t)(to - word->bytes);
    *at = from;
    return quote == 0;
}

static uint32_t cut_line(uint8_t *bytes, const struct resp_parsed *parsed,
                         struct kv_argument *arguments)
{
    uint8_t *at = bytes;
    const uint8_t *end = bytes + parsed->used - 1;

    for (uint32_t count = 0;; count++) {
        while (at < end && is_space(*at))
            at++;
        if (at == end)
            return count;
        if (!cut_word(&at, end, &arguments[count]))
            return 0;
    }
}

/* -- Requests ---------------------------------------------------------------------------------- */

void resp_parse(const uint8_t *bytes, size_t size, const struct resp_limits *limits,
                struct resp_progress *progress, struct resp_parsed *parsed)
{
    parsed->used = 0;
    parsed->found_count = 0;
    if (size == 0)
        need_more(parsed, 1, 1);
    else if (bytes[0] == '*')
        parse_array(bytes, size, limits, progress, parsed);
    else
        parse_line(bytes, size, progress, parsed);
}

uint32_t resp_count(const struct resp_progress *progress, const struct resp_parsed *parsed)
{
    return progress->count != 0 ? progress->count : (uint32_t)(parsed->used / 2 + 1);
}

uint32_t resp_arguments(uint8_t *bytes, const struct resp_parsed *parsed,
                        struct kv_argument *arguments, struct steps *steps)
{
    return bytes[0] == '*' ? cut_array(bytes, parsed, arguments, steps)
                           : cut_line(bytes, parsed, arguments);
}
