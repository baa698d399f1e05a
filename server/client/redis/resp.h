/* RESP, the protocol of Redis clients, versions 2 and 3: splits requests into arguments, and prints
 * replies. Pure functions over bytes. The meaning of commands is in lookup.h.
 *
 * A request is an array of bulk strings, or a line of words ("inline": `PING\r\n`), quoted as in
 * Redis. The result does not depend on how the stream is divided into pieces. The work is linear in
 * the size of the stream, however small the pieces: `progress` remembers which part of an
 * incomplete request is already checked.
 *
 * After a protocol error, the start of the next request is unknown, so the connection ends with
 * Redis's error message. A request that is only too large is refused as soon as that shows, and
 * its rest is skipped without being kept. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "kv/kv.h"
#include "server/base/steps.h"
#include "server/client/request.h"

/* As in Redis, larger numbers are taken for errors of the protocol. */
#define RESP_COUNT_MAX INT32_MAX
#define RESP_LENGTH_MAX (512u << 20)
#define RESP_LINE_SIZE_MAX (64u * 1024u) /* for lines of words */

enum resp_status {
    RESP_NEED_MORE, /* call again with at least `need` bytes */
    RESP_REQUEST,   /* complete, with `used` bytes: call resp_arguments() */
    RESP_SKIPPED,   /* `used` bytes that mean nothing, such as an empty request */
    RESP_TOO_LONG,  /* an argument is too long: after `used` bytes, call resp_skip() */
    RESP_TOO_LARGE, /* the request is too large: continue as for RESP_TOO_LONG */
    RESP_FATAL,     /* `text` is the error; close the connection */
};

/* The state of an incomplete request. All zero before each request. */
struct resp_progress {
    size_t offset; /* the bytes before it are valid */
    uint32_t count, left;
};

/* What is left of a refused request. All zero: nothing. */
struct resp_rest {
    uint32_t bytes;     /* of the current argument, with its line end */
    uint32_t arguments; /* after that one */
};

struct resp_limits {
    uint32_t argument;       /* longest argument */
    size_t request;          /* longest request */
    bool is_unauthenticated; /* not authenticated: only a few short arguments are allowed */
};
#define RESP_UNAUTHENTICATED_ARGUMENTS_MAX 10
#define RESP_UNAUTHENTICATED_ARGUMENT_SIZE_MAX (16u * 1024u)

#define RESP_TEXT_MAX 112
#define RESP_FOUND_MAX 8
struct resp_parsed {
    enum resp_status status;
    size_t used, need;
    size_t whole; /* RESP_NEED_MORE: the minimum size of the request */
    struct resp_rest rest;
    /* For resp_arguments(): all arguments, if there are at most RESP_FOUND_MAX and the request was
     * complete at the first call. Otherwise found_count is 0. */
    uint32_t found_count;
    struct kv_argument found[RESP_FOUND_MAX];
    char text[RESP_TEXT_MAX]; /* "ERR Protocol error: …" */
};

/* Parses the request at the front of `bytes`. */
void resp_parse(const uint8_t *bytes, size_t size, const struct resp_limits *limits,
                struct resp_progress *progress, struct resp_parsed *parsed);

static inline bool resp_has_rest(const struct resp_rest *rest)
{
    return (rest->bytes | rest->arguments) != 0;
}
/* Instead of resp_parse(), while there is a rest. RESP_SKIPPED, RESP_NEED_MORE or RESP_FATAL. */
void resp_skip(const uint8_t *bytes, size_t size, struct resp_rest *rest,
               struct resp_parsed *parsed);

/* Finds the first argument of an array that was refused. False: it was not complete. */
bool resp_name(const uint8_t *bytes, const struct resp_progress *progress,
               struct kv_argument *name);

/* The number of arguments of the request that was just parsed. For a line of words, an upper
 * bound. */
uint32_t resp_count(const struct resp_progress *progress, const struct resp_parsed *parsed);
/* Splits the request into arguments, which borrow its bytes. Returns their number, or 0 if a quote
 * is not closed: then close the connection. Quoted words are unquoted in place, so pass a copy of a
 * line of words if it may be parsed again. */
uint32_t resp_arguments(uint8_t *bytes, const struct resp_parsed *parsed,
                        struct kv_argument *arguments, struct steps *steps);

enum resp_version { RESP_2 = 2, RESP_3 = 3 };

/* One element of a reply: its header, followed, if `has_bytes`, by the element's bytes and
 * "\r\n". */
#define RESP_HEAD_MAX 512 /* longer texts are cut off */
struct resp_printed {
    size_t head_size;
    bool has_bytes;
    uint8_t head[RESP_HEAD_MAX];
};

/* The text of a KV_REPLY_SCORE: as short as can be without becoming another number. */
#define RESP_SCORE_MAX 32
int resp_print_score(const struct kv_reply *element, char text[RESP_SCORE_MAX]);
/* Writes at most 20 bytes, and returns how many. */
uint32_t resp_print_number(uint8_t *text, int64_t number);

void resp_print(const struct kv_reply *element, enum resp_version version,
                struct resp_printed *printed);
/* Prints the node's errors in the form of Redis errors. `word`: resp_word_of(), unless retries.h
 * chooses another. */
const char *resp_word_of(enum reply_error error);
void resp_print_refusal(const char *word, const struct reply *reply, struct resp_printed *printed);
/* Prints "-<text>". Replaces line ends in the text. */
void resp_print_error(const char *text, struct resp_printed *printed);
