/* The text protocol: parses requests and prints replies. Pure functions over bytes.
 *
 *     text_parse(bytes, size, …)          what is at the front of the stream:
 *       TEXT_REQUEST, used = 23           handle `request`, continue 23 bytes further
 *       TEXT_NEED_MORE, need = 1048601    call again with at least 1048601 bytes
 *       TEXT_SWALLOW, used = 19           send the error, continue 19 bytes further, and
 *                                         pass the following bytes to text_swallow()
 *
 * The result does not depend on how the stream is divided into pieces.
 *
 * After an error, the next request is expected:
 * - after a line that carries no value: at the next line;
 * - after set or cas with a number as <numbytes>: after the value, whatever else is wrong with the
 *   request, even if the value is far too large. If no line end follows the value: nowhere;
 * - if a value may follow whose length cannot be known: nowhere, since a value must never be taken
 *   for commands. That is so after a set or cas without a valid <numbytes> (also one that needs
 *   more than 63 bits) or with an extra number; after an unknown command that ends with a number;
 *   and after a line longer than TEXT_LINE_SIZE_MAX, unless its command carries no value;
 * - if the first bytes or the first line are those of another protocol (wrong_protocol.h): nowhere. */
#pragma once

#include "server/client/request.h"

#define TEXT_KEY_SIZE_MAX 250
#define TEXT_TTL_SECONDS_MAX 2147483647u
/* The longest allowed line, without its end. */
#define TEXT_LINE_SIZE_MAX 1024

enum text_status {
    TEXT_NEED_MORE, /* the request is not complete: call again with `need` bytes */
    TEXT_REQUEST,   /* `request` is set, and took `used` bytes */
    TEXT_SKIPPED,   /* skip `used` bytes: a byte-order mark or a telnet command */
    TEXT_QUIT,      /* the client wants to close; took `used` bytes */
    TEXT_ERROR,     /* reply with `error`; continue after `used` bytes */
    TEXT_SWALLOW,   /* as TEXT_ERROR, but `swallow` more bytes belong to the request */
    TEXT_FATAL,     /* as TEXT_ERROR, but the start of the next request is unknown: close */
};

struct text_parsed {
    enum text_status status;
    size_t used;
    size_t need;
    uint64_t swallow;
    enum reply_error error; /* REPLY_MALFORMED or REPLY_TOO_LARGE */
    const char *text;       /* REPLY_MALFORMED: what was expected; static */
    uint64_t limit;         /* REPLY_TOO_LARGE: the limit */
    bool silent;            /* valid but too large, with noreply: do not reply */
    bool is_foreign;        /* TEXT_FATAL: another protocol */
    struct request request;
};

/* Parses the request at the front of `bytes`. `value_bytes_max`: the configured limit. */
void text_parse(const uint8_t *bytes, size_t size, uint32_t value_bytes_max,
                struct text_parsed *parsed);

/* For a stream that has ended with these bytes, an incomplete request: describes what is
 * missing. */
#define TEXT_MISSING_MAX 128
void text_missing(const uint8_t *bytes, size_t size, char missing[TEXT_MISSING_MAX]);

#define TEXT_SWALLOW_BROKEN UINT64_MAX
#define TEXT_SWALLOW_HTTP (UINT64_MAX - 1)
/* Continues a TEXT_SWALLOW: returns how many bytes to skip, and updates `swallow`. 0: finished,
 * requests follow. TEXT_SWALLOW_BROKEN: the value did not end with a line end; close.
 * TEXT_SWALLOW_HTTP: the long line was an HTTP request; close. It may leave one byte (a lone '\r')
 * until more have arrived. */
size_t text_swallow(uint64_t *swallow, const uint8_t *bytes, size_t size);

/* Turns the store's reply about one key, with all its `elements`, into that of the text
 * protocol. */
#define TEXT_ELEMENTS_MAX 4
struct reply text_reply_of(const struct kv_reply *elements);
/* An error text: why a value cannot be sent. */
#define TEXT_TOO_LARGE "ERR ClientMemoryBytes: the value is larger than this node may send"

/* A printed reply: `head`, then the value and "\r\n", if there is a value. */
#define TEXT_HEAD_MAX 512 /* longer texts are cut off */
struct text_printed {
    size_t head_size;
    uint8_t head[TEXT_HEAD_MAX];
    const struct kv_reply *value; /* or NULL */
};
void text_print(const struct reply *reply, struct text_printed *printed);

/* Whether the reply must be printed by text_print_lines(): REPLY_STATUS and REPLY_MEMBERS. */
bool text_has_lines(const struct reply *reply);
/* Prints "STAT <line>\r\n" or "MEMBER <line>\r\n" for each line of the reply's text, then END.
 * Returns the full size, but writes at most `size` bytes: call it with size 0 to learn the size. */
size_t text_print_lines(const struct reply *reply, uint8_t *bytes, size_t size);
const char *text_error_code(enum reply_error error); /* "ERR_NOT_FOUND" */
