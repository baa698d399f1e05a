/* Reads lines of text in the encodings that editors use (server/base/encoding.h). A line may
 * contain any bytes, even NULs, so `size` counts. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "server/base/buffer.h"
#include "server/base/encoding.h"

/* Enough for a `set` with the longest possible key and value, each byte written as four letters. */
#define LINE_READER_BYTES_MAX (4ul * ((64ul << 20) + (64ul << 10)) + 1024)

/* Starts all zero. */
struct line_reader {
    char *line; /* the line that the last call read, with a NUL in place of its line end */
    size_t size;
    unsigned long number; /* of this line; the first line is 1 */
    bool has_end;         /* false: the file ended without a line end after this line */
    uint64_t bytes;       /* read from the file so far */
    /* Internal. */
    struct buffer text; /* decoded text: the current line, and what follows it */
    size_t taken;       /* bytes of `text` that the current line takes */
    bool is_over;       /* nothing more can be read */
    int code;           /* why: 0 at the end of the file, or -errno */
    bool is_recognized;
    enum encoding encoding;
    char rest[ENCODING_HEAD]; /* bytes of an incomplete character */
    size_t rest_size;
};

/* Reads the next line, and nothing after its line end. Returns 1; 0 at the end of the file; or
 * -errno: -EFBIG if the line is too long, -EILSEQ if a file in UTF-16 has an invalid character. */
int line_reader_next(struct line_reader *reader, FILE *file);
const char *line_reader_reason(int code); /* describes that -errno */
void line_reader_release(struct line_reader *reader);
