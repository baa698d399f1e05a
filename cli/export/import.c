/* Stores the keys of an export (export.c has the format). Requests are sent in batches. If a change
 * of the leader interrupts a batch, the whole batch is sent again, so a `set` may happen twice.
 *
 * An entry of a stream can be added only once, and none before it. So a batch with streams is a
 * transaction: if it finds its entries there when it is sent again, they are all there.
 *
 * A collection gets its time to live when it is whole. If it expired before, the rest of its lines
 * would make it anew, without one. */
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/cli.h"
#include "cli/export/run.h"
#include "cli/keys/run.h"
#include "cli/resp/pace.h"
#include "cli/resp/resp_client.h"
#include "cli/terminal/escape.h"
#include "cli/terminal/line_reader.h"
#include "cli/terminal/progress.h"

#define BATCH_REQUESTS 1024
#define BATCH_BYTES (256u << 10)
#define PATIENCE_NS (30 * 1000000000ull) /* how long a batch is tried again */
/* A collection that is not whole lives so much longer: it still ends if the import is stopped. */
#define UNFINISHED_MS (24 * 3600 * 1000ull)

struct import {
    struct cli *cli;
    FILE *file;
    const char *name;
    struct line_reader reader;
    struct buffer batch;
    int batch_requests, batch_keys;
    /* Of each request in the batch. It is sent when it is full, and a line adds up to four. */
    unsigned long lines[BATCH_REQUESTS + 4];
    unsigned long last_line;  /* that has added requests */
    bool has_streams;         /* the batch has */
    struct buffer collection; /* the key of that of the last line; empty: there is none */
    uint64_t pushed;          /* elements that the lines of this list have added */
    uint64_t ttl_ms;          /* of the collection; 0: none */
    bool is_begun;            /* a part of it is stored: an earlier batch has its first line */
    struct pace pace;
    unsigned long first_line; /* number of the first line in the batch */
    uint64_t keys;            /* stored so far */
    /* The input may be several exports in a row, or a sorted one. Without any first line of an
     * export, the lines were written by hand, and no last line is expected. */
    int begins, ends;  /* how many first and last lines of exports there were */
    uint64_t end_keys; /* the number of keys that the last lines state */
};

/* Nothing of the batch is stored, because of this line. */
static int say_stored(const struct import *import, int code, unsigned long line, const char *reason)
{
    if (import->first_line == 1)
        return cli_say(code, "%s, line %lu: %s. Nothing is stored", import->name, line, reason);
    return cli_say(code, "%s, line %lu: %s. All lines up to %lu are stored", import->name, line,
                   reason, import->first_line - 1);
}

static int refuse_line(const struct import *import, const char *reason)
{
    return say_stored(import, CLI_MISUSED, import->reader.number, reason);
}

/* -- Reading a line ---------------------------------------------------------------------------- */

/* Whether the line begins with `text`. A first line that was cut off inside `text` counts too. */
static bool begins_with(const struct line_reader *reader, const char *text)
{
    bool is_cut = reader->number == 1 && !reader->has_end && reader->size < strlen(text);

    return strncmp(reader->line, text, is_cut ? reader->size : strlen(text)) == 0;
}

/* Takes note of the first and last lines of exports: "# raftkv export 1", "# end: 2 keys". */
static void take_comment(struct import *import)
{
    static const char end[] = "# end: ";

    if (begins_with(&import->reader, "# raftkv export ")) {
        import->begins++;
    } else if (begins_with(&import->reader, end)) {
        import->ends++;
        import->end_keys += strtoull(import->reader.line + sizeof end - 1, NULL, 10);
    }
}

static void put_request(struct import *import, int count, const struct resp_word *words)
{
    assert((size_t)import->batch_requests < sizeof import->lines / sizeof import->lines[0]);
    resp_encode_request(&import->batch, count, words);
    import->lines[import->batch_requests++] = import->last_line;
}

static void put_expiry(struct import *import, uint64_t ms)
{
    const struct resp_word key = { buffer_front(&import->collection), import->collection.size - 1 };
    char text[24];
    const int size = snprintf(text, sizeof text, "%" PRIu64, ms);

    put_request(import, 3,
                (struct resp_word[]){ RESP_WORD("PEXPIRE"), key, { text, (size_t)size } });
}

static int send_batch(struct import *import);

/* A batch that is sent again may find the key expired. So one with the expiry has all elements, or
 * none. */
static int end_collection(struct import *import)
{
    if (import->ttl_ms > 0 && import->is_begun) {
        int code = send_batch(import);
        if (code != 0)
            return code;
        import->first_line = import->reader.number; /* this line was not in it */
    }
    if (import->ttl_ms > 0)
        put_expiry(import, import->ttl_ms);
    buffer_take(&import->collection, import->collection.size);
    import->ttl_ms = 0;
    import->is_begun = false;
    return 0;
}

static bool is_last_collection(const struct import *import, const struct resp_word *key)
{
    const struct buffer *last = &import->collection;

    return last->size == key->size + 1 && memcmp(buffer_front(last), key->bytes, key->size) == 0;
}

/* Lines of one collection follow one another. The first one begins it anew. */
static void begin_collection(struct import *import, const struct resp_word *key)
{
    struct buffer *last = &import->collection;

    if (!buffer_reserve(last, key->size + 1))
        abort();
    buffer_add(last, key->bytes, key->size);
    buffer_add(last, "", 1);
    import->pushed = 0;
    put_request(import, 2, (struct resp_word[]){ RESP_WORD("DEL"), *key });
    import->batch_keys++;
}

/* A batch may be sent again after a part of it was carried out. So one that goes on with a list
 * first removes what it has added before. */
static void begin_batch_of_list(struct import *import, const struct resp_word *key)
{
    char last[24];

    if (import->batch_requests > 0)
        return;
    int size = snprintf(last, sizeof last, "%" PRIu64, import->pushed - 1);
    put_request(
        import, 4,
        (struct resp_word[]){ RESP_WORD("LTRIM"), *key, RESP_WORD("0"), { last, (size_t)size } });
}

/* Converts the words of a line to bytes, in place. */
static int read_words(const struct import *import, int count, char **texts, struct resp_word *words)
{
    struct error error;

    for (int i = 0; i < count; i++) {
        words[i].bytes = texts[i];
        if (escape_read(texts[i], (uint8_t *)texts[i], &words[i].size, &error) < 0)
            return refuse_line(import, error.text);
    }
    return 0;
}

/* The commands that follow the entries of a stream. They are sent as they are. */
static bool is_about_stream(const char *name)
{
    return strcmp(name, "xsetid") == 0 || strcmp(name, "xgroup") == 0 ||
           strcmp(name, "xclaim") == 0;
}

static int add_command(struct import *import, int count, char **texts, struct resp_word *words)
{
    int code = read_words(import, count, texts, words);

    import->last_line = import->reader.number;
    if (code == 0)
        put_request(import, count, words);
    import->has_streams = true;
    return code;
}

/* Adds the requests of a line. `words` has room for its arguments and for two more. */
static int add_line(struct import *import, const struct arguments *arguments,
                    struct resp_word *words)
{
    const bool is_set = arguments->command->run == run_set;
    const char *ttl = arguments->values[OPTION_TTL];
    char text[24];
    uint64_t ms = 0;

    if (arguments->count < 2)
        return refuse_line(import, "a line of an import has the value in it");
    for (int i = 0; i < OPTION_COUNT; i++)
        if (i != OPTION_TTL && arguments->values[i] != NULL)
            return refuse_line(import, "--ttl is the only option of a line");
    if (ttl != NULL && (!arguments_seconds(ttl, &ms) || ms == 0))
        return refuse_line(import, "--ttl is no number of seconds above 0");
    words[0] = (struct resp_word){ arguments->command->name, strlen(arguments->command->name) };
    int code = read_words(import, arguments->count, arguments->words, words + 1);
    if (code == 0 && (is_set || !is_last_collection(import, &words[1])))
        code = end_collection(import);
    if (code != 0)
        return code;
    import->last_line = import->reader.number;
    if (is_set) {
        words[3] = (struct resp_word)RESP_WORD("PX");
        words[4] = (struct resp_word){ text, (size_t)snprintf(text, sizeof text, "%" PRIu64, ms) };
        put_request(import, ttl != NULL ? 5 : 3, words);
        import->batch_keys++;
        return 0;
    }
    if (import->collection.size == 0)
        begin_collection(import, &words[1]);
    import->has_streams |= arguments->command->run == run_xadd;
    if (arguments->command->run == run_rpush) {
        begin_batch_of_list(import, &words[1]);
        import->pushed++;
    }
    put_request(import, 1 + arguments->count, words);
    if (ttl != NULL)
        import->ttl_ms = ms;
    return 0;
}

/* Adds what a line says, which has so many words. */
static int take_words(struct import *import, int count, char **texts, struct resp_word *words)
{
    struct arguments arguments;
    struct error error;

    if (is_about_stream(texts[0]))
        return add_command(import, count, texts, words);
    if (arguments_parse(import->cli->arguments.syntax, count, texts, &arguments, &error) < 0)
        return refuse_line(import, error.text);
    if (arguments.command == NULL ||
        (arguments.command->run != run_set && arguments.command->run != run_hset &&
         arguments.command->run != run_sadd && arguments.command->run != run_rpush &&
         arguments.command->run != run_zadd && arguments.command->run != run_xadd))
        return refuse_line(import, "only `set`, `hset`, `sadd`, `rpush`, `zadd`, `xadd` and what "
                                   "streams need can be imported");
    return add_line(import, &arguments, words);
}

/* No line has more words. */
static int words_max(const struct line_reader *reader)
{
    int count = 1;

    for (size_t i = 0; i < reader->size; i++)
        count += strchr(" \t\r", reader->line[i]) != NULL;
    return count;
}

static int take_line(struct import *import)
{
    struct error error;

    if (import->reader.line[0] == '#')
        take_comment(import);
    else if (import->begins > 0 && !import->reader.has_end)
        return 0; /* the file was cut off here, perhaps inside the value; check_end() reports it */
    if (import->begins > 0 && !encoding_is_unicode(import->reader.line, import->reader.size))
        return refuse_line(import, "it is no UTF-8: something has saved the export in a code page");
    const int most = words_max(&import->reader);
    char **texts = malloc((size_t)most * sizeof *texts);
    struct resp_word *words = malloc(((size_t)most + 2) * sizeof *words);
    if (texts == NULL || words == NULL)
        abort();
    int count = escape_split(import->reader.line, import->reader.size, texts, most, &error);
    int code = count < 0   ? refuse_line(import, error.text)
               : count > 0 ? take_words(import, count, texts, words)
                           : 0;
    free(texts);
    free(words);
    return code;
}

/* -- Sending a batch --------------------------------------------------------------------------- */

/* Whether it tells that a transaction which is sent again was carried out before. */
static bool was_done(const struct resp_reply *error)
{
    static const char *const texts[] = { "ERR The ID specified in XADD is equal or smaller",
                                         "BUSYGROUP" };

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        if (error->size >= strlen(texts[i]) &&
            memcmp(error->bytes, texts[i], strlen(texts[i])) == 0)
            return true;
    return false;
}

/* How far a batch has come. */
struct attempt {
    bool is_again;
    struct resp_reply error; /* why it has stopped; RESP_REPLY_NULL: there is no answer */
    int refused;             /* the request that this is about; -1: none */
    bool is_discarded;       /* it was a transaction, and nothing of it is carried out */
};

static bool take_piece(const struct import *import, struct attempt *attempt)
{
    struct resp_reply *piece = &attempt->error;

    if (!resp_client_read(resp_client_of(import->cli), piece))
        *piece = (struct resp_reply){ .type = RESP_REPLY_NULL };
    else if (piece->type != RESP_REPLY_ERROR ||
             (import->has_streams && attempt->is_again && was_done(piece)))
        return true;
    return false;
}

/* Reads the answers from that to request `first` on, with all that is in them, until one fails. */
static bool take_replies(const struct import *import, int first, struct attempt *attempt)
{
    for (int i = first; i < import->batch_requests; i++) {
        for (int64_t left = 1; left > 0; left--) {
            if (!take_piece(import, attempt)) {
                attempt->refused = attempt->error.type == RESP_REPLY_ERROR ? i : -1;
                return false;
            }
            left += attempt->error.type == RESP_REPLY_ARRAY ? attempt->error.number : 0;
        }
    }
    return true;
}

/* Sends the batch. Returns whether all of it was carried out. */
static bool try_batch(const struct import *import, struct attempt *attempt)
{
    struct resp_client *client = resp_client_of(import->cli);

    attempt->refused = -1;
    attempt->is_discarded = false;
    if (!import->has_streams) {
        resp_client_send(client, &import->batch);
        return take_replies(import, 0, attempt);
    }
    resp_client_request(client, 1, (struct resp_word[]){ RESP_WORD("MULTI") });
    resp_client_send(client, &import->batch);
    resp_client_request(client, 1, (struct resp_word[]){ RESP_WORD("EXEC") });
    if (!take_piece(import, attempt))
        return false;
    attempt->is_discarded = !take_replies(import, 0, attempt); /* QUEUED */
    return !attempt->is_discarded && take_piece(import, attempt) &&
           take_replies(import, 0, attempt);
}

/* Says which line was refused, if any, and what is stored. The requests after a refused one are
 * carried out all the same. */
static int say_stopped(const struct import *import, struct attempt *attempt, int code)
{
    const unsigned long before = import->first_line - 1;

    if (attempt->refused < 0)
        return cli_say(code, "%s: stopped after line %lu. Lines up to %lu may be stored too",
                       import->name, before, import->last_line);
    const unsigned long line = import->lines[attempt->refused];
    if (attempt->is_discarded && attempt->is_again)
        return cli_say(code, "%s, line %lu: it is refused. Lines from %lu on may be missing",
                       import->name, line, import->first_line);
    if (attempt->is_discarded)
        return say_stored(import, code, line, "it is refused");
    if (take_replies(import, attempt->refused + 1, attempt))
        return cli_say(code, "%s, line %lu: it is refused. All other lines up to %lu are stored",
                       import->name, line, import->last_line);
    return cli_say(
        code,
        "%s, line %lu: it is refused. All lines before it are stored, and perhaps others up "
        "to %lu",
        import->name, line, import->last_line);
}

/* Tries it until it is carried out, or refused for good. */
static int store_batch(struct import *import)
{
    struct cli *cli = import->cli;
    struct resp_client *client = resp_client_of(cli);
    const uint64_t began_ns = os_now_ns(cli->os);
    int code = 0;

    for (struct attempt attempt = { .refused = -1 }; code == 0; attempt.is_again = true) {
        const uint64_t sent_ns = os_now_ns(cli->os);
        code = resp_client_open(client);
        if (code != 0 && !attempt.is_again)
            return cli_say(code, "%s: stopped after line %lu", import->name,
                           import->first_line - 1);
        if (code != 0)
            return say_stopped(import, &(struct attempt){ .refused = -1 }, code);
        if (try_batch(import, &attempt)) {
            import->keys += (uint64_t)import->batch_keys;
            pace_rest(&import->pace, os_now_ns(cli->os) - sent_ns);
            return 0;
        }
        const bool is_error = attempt.error.type == RESP_REPLY_ERROR;
        const bool may_pass = !is_error || resp_error_is_transient(&attempt.error);
        if (may_pass)
            attempt.refused = -1; /* no line is to blame */
        if (!may_pass || os_now_ns(cli->os) - began_ns > PATIENCE_NS)
            code = say_stopped(import, &attempt,
                               is_error ? resp_client_print_error(client, &attempt.error)
                                        : cli_say(CLI_NOT_DONE, "the nodes do not answer"));
        resp_client_close(client);
        pace_retry();
    }
    return code;
}

static int send_batch(struct import *import)
{
    if (import->ttl_ms > 0)
        put_expiry(import, import->ttl_ms + UNFINISHED_MS);
    int code = import->batch_requests > 0 ? store_batch(import) : 0;
    if (code != 0)
        return code;
    buffer_take(&import->batch, import->batch.size);
    import->batch_requests = import->batch_keys = 0;
    import->has_streams = false;
    import->is_begun = import->collection.size > 0;
    import->first_line = import->reader.number + 1;
    return 0;
}

/* -- Reading the file -------------------------------------------------------------------------- */

/* The size of a regular file; 0 for a pipe. */
static uint64_t size_of(FILE *file)
{
    struct stat stat;

    return fstat(fileno(file), &stat) == 0 && S_ISREG(stat.st_mode) ? (uint64_t)stat.st_size : 0;
}

static int take_lines(struct import *import)
{
    uint64_t of = size_of(import->file);
    struct progress progress;
    int code, more;

    progress_begin(&progress, import->cli->os, NULL);
    do {
        more = line_reader_next(&import->reader, import->file);
        if (more < 0) {
            import->reader.number++; /* the error is in the line that was being read */
            code = refuse_line(import, line_reader_reason(more));
            break;
        }
        code = more > 0 ? take_line(import) : end_collection(import);
        bool is_full =
            import->batch_requests >= BATCH_REQUESTS || import->batch.size >= BATCH_BYTES;
        if (code == 0 && (is_full || more == 0)) {
            code = send_batch(import);
            progress_note(&progress, import->reader.bytes, of);
        }
    } while (code == 0 && more > 0);
    progress_end(&progress);
    return code;
}

static int check_end(const struct import *import)
{
    if (import->reader.number == 0)
        return cli_say(CLI_NO, "%s is empty: an export without keys has two lines", import->name);
    if (import->ends < import->begins)
        return cli_say(CLI_NO,
                       "%s: %" PRIu64 " keys are stored, but the last line of an export is "
                       "missing: is the file whole?",
                       import->name, import->keys);
    if (import->begins > 0 && import->end_keys != import->keys)
        return cli_say(CLI_NO, "%s: %" PRIu64 " keys are stored, and its last line says %" PRIu64,
                       import->name, import->keys, import->end_keys);
    printf("%" PRIu64 " key%s\n", import->keys, import->keys == 1 ? "" : "s");
    return CLI_DONE;
}

int run_import(struct cli *cli)
{
    bool has_name = cli->arguments.count > 0 && strcmp(cli->arguments.words[0], "-") != 0;
    struct import import = { .cli = cli,
                             .file = stdin,
                             .name = has_name ? cli->arguments.words[0] : "stdin",
                             .pace = { .writes = true },
                             .first_line = 1 };

    if (!has_name && cli->reads_lines)
        return cli_say(CLI_MISUSED, "the file is missing");
    if (has_name)
        import.file = fopen(import.name, "re");
    if (import.file == NULL)
        return cli_say(CLI_MISUSED, "cannot read '%s': %s", import.name, strerror(errno));
    int code = take_lines(&import);
    if (code == 0)
        code = check_end(&import);
    if (has_name)
        (void)fclose(import.file); /* no data can be lost: the file was only read */
    line_reader_release(&import.reader);
    buffer_release(&import.batch);
    buffer_release(&import.collection);
    return code;
}
