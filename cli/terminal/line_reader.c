#include "cli/terminal/line_reader.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define PART 8192

/* Reads up to a line end, or until `bytes` is full. */
static size_t read_bytes(FILE *file, char *bytes, size_t size)
{
    size_t count = 0;
    int byte = 0;

    while (count < size && byte != '\n' && (byte = getc_unlocked(file)) != EOF)
        bytes[count++] = (char)byte;
    return count;
}

/* Decodes bytes of the file, and adds them to the text. Returns how many bytes were left over: part
 * of a character, or too few to recognize the encoding. */
static size_t decode(struct line_reader *reader, const char *bytes, size_t size, bool is_last)
{
    size_t mark_size = 0, text_size;

    if (!reader->is_recognized) {
        if (size < ENCODING_HEAD && !is_last)
            return size;
        reader->encoding = encoding_recognize(bytes, size, &mark_size);
        reader->is_recognized = true;
    }
    if (!buffer_reserve(&reader->text, ENCODING_TEXT_MAX(size) + 1)) /* and a NUL at the end */
        abort();
    size_t taken = encoding_decode_part(reader->encoding, bytes + mark_size, size - mark_size,
                                        (char *)buffer_end(&reader->text), &text_size);
    buffer_added(&reader->text, text_size);
    return size - mark_size - taken;
}

static void stop(struct line_reader *reader, int code)
{
    reader->is_over = true;
    reader->code = code;
}

static void read_part(struct line_reader *reader, FILE *file)
{
    char bytes[ENCODING_HEAD + PART];

    errno = 0;
    memcpy(bytes, reader->rest, reader->rest_size);
    size_t count = read_bytes(file, bytes + reader->rest_size, PART);
    if (ferror(file)) {
        stop(reader, errno != 0 ? -errno : -EIO);
        return;
    }
    size_t size = reader->rest_size + count;
    reader->bytes += count;
    reader->rest_size = decode(reader, bytes, size, count == 0);
    if (reader->rest_size >= ENCODING_HEAD || (count == 0 && reader->rest_size > 0))
        stop(reader, -EILSEQ);
    else if (count == 0)
        stop(reader, 0);
    else
        memcpy(reader->rest, bytes + size - reader->rest_size, reader->rest_size);
}

/* Reads until the first line is complete. Returns its end; NULL: the file ended or failed
 * before. */
static const char *find_end(struct line_reader *reader, FILE *file)
{
    struct buffer *text = &reader->text;
    size_t looked_at = 0;

    for (;;) {
        size_t unseen = text->size - looked_at;
        const char *end = unseen > 0 ? memchr(buffer_end(text) - unseen, '\n', unseen) : NULL;
        if (end != NULL || reader->is_over)
            return end;
        looked_at = text->size;
        if (looked_at > LINE_READER_BYTES_MAX)
            stop(reader, -EFBIG);
        else
            read_part(reader, file);
    }
}

int line_reader_next(struct line_reader *reader, FILE *file)
{
    struct buffer *text = &reader->text;

    buffer_take(text, reader->taken);
    reader->taken = 0;
    const char *end = find_end(reader, file);
    if (end == NULL && (reader->code < 0 || text->size == 0))
        return reader->code;
    reader->has_end = end != NULL;
    reader->line = (char *)buffer_end(text) - text->size;
    reader->size = end != NULL ? (size_t)(end - reader->line) : text->size;
    reader->line[reader->size] = '\0';
    reader->taken = reader->size + reader->has_end;
    reader->number++;
    return 1;
}

const char *line_reader_reason(int code)
{
    if (code == -EFBIG)
        return "it is too long";
    return code == -EILSEQ ? "half a character of UTF-16" : strerror(-code);
}

void line_reader_release(struct line_reader *reader)
{
    buffer_release(&reader->text);
    *reader = (struct line_reader){ 0 };
}
