#include "cli/terminal/escape.h"

#include <errno.h>
#include <string.h>

#include "server/base/encoding.h"

/* -- Printable characters ---------------------------------------------------------------------- */

/* Characters that a terminal obeys, or that hide or reorder other text: control characters,
 * direction marks, zero-width spaces, tags. */
static const struct {
    uint32_t first, last;
} hidden[] = {
    { 0x00, 0x1f },       { 0x7f, 0x9f },           { 0xad, 0xad },     { 0x61c, 0x61c },
    { 0x180e, 0x180e },   { 0x200b, 0x200f },       { 0x2028, 0x202e }, { 0x2060, 0x206f },
    { 0xd800, 0xdfff },   { 0xfeff, 0xfeff },       { 0xfff0, 0xfffb }, { 0xfffe, 0xffff },
    { 0xe0000, 0xe0fff }, { 0x110000, UINT32_MAX },
};

static bool is_hidden(uint32_t letter)
{
    for (size_t i = 0; i < sizeof hidden / sizeof hidden[0]; i++)
        if (letter >= hidden[i].first && letter <= hidden[i].last)
            return true;
    return false;
}

size_t escape_printable(const uint8_t *bytes, size_t size, bool is_ascii)
{
    uint32_t letter;

    if (size == 0 || (is_ascii && bytes[0] >= 0x80))
        return 0;
    size_t count = encoding_take_utf8(bytes, size, &letter);
    return is_hidden(letter) ? 0 : count;
}

/* -- Bytes to text ----------------------------------------------------------------------------- */

/* How many bytes from the front on can be printed unchanged: up to the first `special` or
 * unprintable character. */
static size_t plain_size(const uint8_t *bytes, size_t size, bool is_ascii, const char *special)
{
    size_t plain = 0;

    while (plain < size && strchr(special, bytes[plain]) == NULL) {
        size_t count = escape_printable(bytes + plain, size - plain, is_ascii);
        if (count == 0)
            break;
        plain += count;
    }
    return plain;
}

/* Errors of the file are checked once, at the end of the program. */
static void print_byte(FILE *file, uint8_t byte)
{
    static const char short_forms[] = "\nn\rr\tt\\\\\"\"";
    static const char digits[] = "0123456789abcdef";

    (void)putc_unlocked('\\', file);
    for (const char *form = short_forms; *form != '\0'; form += 2)
        if ((uint8_t)*form == byte) {
            (void)putc_unlocked(form[1], file);
            return;
        }
    (void)putc_unlocked('x', file);
    (void)putc_unlocked(digits[byte >> 4], file);
    (void)putc_unlocked(digits[byte & 15], file);
}

static void print(FILE *file, const uint8_t *bytes, size_t size, bool is_ascii, const char *special)
{
    while (size > 0) {
        size_t plain = plain_size(bytes, size, is_ascii, special);
        if (plain > 0)
            (void)fwrite(bytes, 1, plain, file);
        bytes += plain;
        size -= plain;
        if (size > 0) {
            print_byte(file, *bytes++);
            size--;
        }
    }
}

void escape_print(FILE *file, const uint8_t *bytes, size_t size, bool is_ascii)
{
    print(file, bytes, size, is_ascii, "\\");
}

void escape_print_word(FILE *file, const uint8_t *bytes, size_t size, bool is_ascii)
{
    bool needs_quotes = size == 0 || bytes[0] == '#' || memchr(bytes, ' ', size) != NULL ||
                        memchr(bytes, '"', size) != NULL;

    if (needs_quotes)
        (void)putc('"', file);
    if (size > 0 && bytes[0] == '-') { /* even in quotes, the word would be read as an option */
        (void)fprintf(file, "\\x2d");
        bytes++;
        size--;
    }
    print(file, bytes, size, is_ascii, needs_quotes ? "\\\"" : "\\");
    if (needs_quotes)
        (void)putc('"', file);
}

void escape_print_argument(FILE *file, const uint8_t *bytes, size_t size, bool is_ascii)
{
    if (size > 0 && (bytes[0] == '-' || bytes[0] == '#')) {
        (void)fprintf(file, "\\x%02x", bytes[0]);
        bytes++;
        size--;
    }
    print(file, bytes, size, is_ascii, "\\\" ");
}

/* -- Text to bytes ----------------------------------------------------------------------------- */

static int hex_digit(char letter)
{
    if (letter >= '0' && letter <= '9')
        return letter - '0';
    letter |= 0x20;
    return letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
}

/* Reads the text after a backslash. Returns how many letters it took; 0: it is no known escape. */
static size_t read_escape(const char *text, uint8_t *byte)
{
    static const char short_forms[] = "n\nr\rt\t\\\\\"\"  ";

    if (text[0] == 'x') {
        int high = hex_digit(text[1]);
        int low = high < 0 ? -1 : hex_digit(text[2]);
        *byte = (uint8_t)(16 * high + low);
        return low < 0 ? 0 : 3;
    }
    for (const char *form = short_forms; *form != '\0' && text[0] != '\0'; form += 2)
        if (*form == text[0]) {
            *byte = (uint8_t)form[1];
            return 1;
        }
    return 0;
}

int escape_read(const char *word, uint8_t *bytes, size_t *size, struct error *error)
{
    size_t count = 0;

    while (*word != '\0') {
        uint8_t byte = (uint8_t)*word++;
        if (byte == '\\') {
            size_t letters = read_escape(word, &byte);
            if (letters == 0)
                return error_set(error, -EINVAL,
                                 "after a backslash comes n, r, t, xHH, a quote, a space or a "
                                 "backslash: write \\\\ for a single one");
            word += letters;
        }
        bytes[count++] = byte;
    }
    *size = count;
    return 0;
}

static bool is_blank(char letter)
{
    return letter == ' ' || letter == '\t' || letter == '\r' || letter == '\n';
}

/* Removes the quotes of a word in place. `*end`: the end of the word; `*at` moves to the text after
 * it. False: a quote is not closed. */
static bool take_word(char **at, char **end)
{
    char *from = *at, *to = *at;
    bool is_quoted = false;

    while (*from != '\0' && (is_quoted || !is_blank(*from))) {
        if (*from == '"') {
            is_quoted = !is_quoted;
            from++;
            continue;
        }
        if (*from == '\\' && from[1] != '\0')
            *to++ = *from++;
        *to++ = *from++;
    }
    *end = to;
    *at = from;
    return !is_quoted;
}

int escape_split(char *line, size_t size, char **words, int word_max, struct error *error)
{
    char *at = line;
    int count = 0;

    if (strlen(line) < size)
        return error_set(error, -EINVAL, "it has a zero byte in it: write \\x00 instead");
    for (;;) {
        while (is_blank(*at))
            at++;
        if (*at == '\0' || *at == '#')
            return count;
        if (count == word_max)
            return error_set(error, -EINVAL, "more than %d words in a line", word_max);
        char *end;
        words[count++] = at;
        if (!take_word(&at, &end))
            return error_set(error, -EINVAL, "a quote has no end");
        bool is_last = *at == '\0';
        *end = '\0';
        if (is_last)
            return count;
        at++;
    }
}
