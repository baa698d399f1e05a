#include "cli/keys/read_collection.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/keys/read_stream.h"
#include "cli/resp/word_list.h"

#define CURSOR_SIZE_MAX 24
#define TTL_NEVER (-1)
#define TTL_NO_KEY (-2)

enum way { BY_ONE_PAGE, FROZEN, WATCHED };
static const enum way attempts[] = {
    BY_ONE_PAGE, FROZEN, WATCHED, FROZEN, WATCHED, FROZEN, WATCHED
};
#define ATTEMPT_LAST (sizeof attempts / sizeof attempts[0] - 1)

enum outcome {
    GOOD,
    IN_VAIN, /* the key has changed, or cannot be read in this way */
    FAILED,  /* the last answer is the reason */
};

static const struct {
    const char *type, *by_page;
} kinds[] = {
    [SCAN_STRING] = { "string", NULL }, [SCAN_HASH] = { "hash", "HSCAN" },
    [SCAN_SET] = { "set", "SSCAN" },    [SCAN_LIST] = { "list", "LRANGE" },
    [SCAN_ZSET] = { "zset", "ZSCAN" },  [SCAN_STREAM] = { "stream", NULL },
};

struct reader {
    struct collection *collection;
    struct resp_client *client;
    struct resp_word key;
    struct resp_reply *reply; /* the last one */
};

/* -- Replies ----------------------------------------------------------------------------------- */

static struct resp_word word_of(const char *text)
{
    return (struct resp_word){ text, strlen(text) };
}

static void ask_about_key(struct reader *reader, const char *command)
{
    resp_client_request(reader->client, 2, (struct resp_word[]){ word_of(command), reader->key });
}

/* Reads an answer. False: it is of another type, or there is none. */
static bool take(struct reader *reader, enum resp_reply_type type)
{
    if (resp_client_read(reader->client, reader->reply))
        return reader->reply->type == type;
    *reader->reply = (struct resp_reply){ .type = RESP_REPLY_NULL };
    return false;
}

/* What it means that elements were not told. More answers may be on their way. */
static enum outcome give_up(struct reader *reader)
{
    if (!resp_error_is_gone(reader->reply))
        return FAILED;
    resp_client_close(reader->client);
    return IN_VAIN;
}

static bool take_ttl(struct reader *reader)
{
    if (!take(reader, RESP_REPLY_INTEGER))
        return false;
    reader->collection->ttl_ms = reader->reply->number;
    return true;
}

/* Of the last answer. False: there is no such key. */
static bool take_type(struct reader *reader)
{
    const struct resp_reply *reply = reader->reply;
    bool exists = false;

    for (int i = SCAN_STRING; i <= SCAN_STREAM && !exists; i++) {
        reader->collection->type = (enum scan_type)i;
        exists = reply->size == strlen(kinds[i].type) &&
                 memcmp(reply->bytes, kinds[i].type, reply->size) == 0;
    }
    return exists;
}

static bool read_head(struct reader *reader)
{
    ask_about_key(reader, "TYPE");
    ask_about_key(reader, "PTTL");
    if (!take(reader, RESP_REPLY_STATUS))
        return false;
    const bool exists = take_type(reader);
    if (!take_ttl(reader))
        return false;
    if (!exists)
        reader->collection->ttl_ms = TTL_NO_KEY;
    return true;
}

/* -- Elements ---------------------------------------------------------------------------------- */

/* Reads an array of them. */
static bool take_elements(struct reader *reader, int64_t *count)
{
    if (!take(reader, RESP_REPLY_ARRAY))
        return false;
    *count = reader->reply->number;
    for (int64_t left = *count; left > 0; left--) {
        if (!take(reader, RESP_REPLY_BULK))
            return false;
        word_list_add(&reader->collection->words, reader->reply->bytes, reader->reply->size);
    }
    return true;
}

/* Of a list, the cursor is the index of the next element. */
static void ask_for_page(struct reader *reader, const char *cursor)
{
    const struct collection *collection = reader->collection;
    const bool is_list = collection->type == SCAN_LIST;
    char number[CURSOR_SIZE_MAX];

    (void)snprintf(number, sizeof number, "%llu",
                   is_list ? strtoull(cursor, NULL, 10) + collection->page - 1 : collection->page);
    resp_client_request(reader->client, is_list ? 4 : 5,
                        (struct resp_word[]){ word_of(kinds[collection->type].by_page), reader->key,
                                              word_of(cursor), word_of(is_list ? number : "COUNT"),
                                              word_of(number) });
}

/* Moves the cursor behind the page: to "0" after the last. */
static bool take_page(struct reader *reader, char cursor[CURSOR_SIZE_MAX])
{
    const uint32_t page = reader->collection->page;
    int64_t count;

    if (reader->collection->type == SCAN_LIST) {
        if (!take_elements(reader, &count))
            return false;
        (void)snprintf(cursor, CURSOR_SIZE_MAX, "%llu",
                       count < page ? 0 : strtoull(cursor, NULL, 10) + page);
        return true;
    }
    if (!take(reader, RESP_REPLY_ARRAY) || !take(reader, RESP_REPLY_BULK))
        return false;
    (void)snprintf(cursor, CURSOR_SIZE_MAX, "%.*s", (int)reader->reply->size,
                   (const char *)reader->reply->bytes);
    return take_elements(reader, &count);
}

static bool read_pages(struct reader *reader)
{
    struct collection *collection = reader->collection;
    char cursor[CURSOR_SIZE_MAX] = "0";

    if (collection->type == SCAN_STREAM)
        return stream_parts_read(reader->client, &reader->key, collection->page, &collection->words,
                                 reader->reply);
    do {
        ask_for_page(reader, cursor);
        if (!take_page(reader, cursor))
            return false;
    } while (strcmp(cursor, "0") != 0);
    return true;
}

/* -- The ways ---------------------------------------------------------------------------------- */

/* The time to live is no part of the elements' answer. So it is read before and after them. */
static enum outcome confirm_ttl(struct reader *reader)
{
    const bool expired_never = reader->collection->ttl_ms == TTL_NEVER;

    if (!take_ttl(reader))
        return FAILED;
    return expired_never == (reader->collection->ttl_ms == TTL_NEVER) ? GOOD : IN_VAIN;
}

static enum outcome read_by_one_page(struct reader *reader)
{
    char cursor[CURSOR_SIZE_MAX] = "0";

    if (reader->collection->type == SCAN_STREAM)
        return IN_VAIN; /* no page has its groups */
    ask_for_page(reader, cursor);
    ask_about_key(reader, "PTTL");
    if (!take_page(reader, cursor))
        return give_up(reader);
    const enum outcome outcome = confirm_ttl(reader);
    return outcome == GOOD && strcmp(cursor, "0") != 0 ? IN_VAIN : outcome;
}

/* Whether the watched key is as it was. Ends the watch. */
static enum outcome confirm_watched(struct reader *reader)
{
    struct resp_reply replies[3];

    resp_client_request(reader->client, 1, (struct resp_word[]){ RESP_WORD("MULTI") });
    ask_about_key(reader, "PTTL");
    resp_client_request(reader->client, 1, (struct resp_word[]){ RESP_WORD("EXEC") });
    *reader->reply = (struct resp_reply){ .type = RESP_REPLY_NULL };
    if (!resp_client_read_many(reader->client, 3, replies))
        return FAILED;
    if (replies[2].type == RESP_REPLY_ARRAY)
        return take_ttl(reader) ? GOOD : FAILED;
    *reader->reply = replies[2];
    if (replies[2].type == RESP_REPLY_NULL)
        return IN_VAIN;
    if (resp_error_is_transient(&replies[2]))
        return FAILED;
    resp_client_close(reader->client); /* the user has no right to one of them */
    return IN_VAIN;
}

static bool has_elements(const struct collection *collection)
{
    return collection->type != SCAN_STRING && collection->ttl_ms != TTL_NO_KEY;
}

static enum outcome read_frozen(struct reader *reader)
{
    ask_about_key(reader, "RAFTKV.FREEZE");
    if (!take(reader, RESP_REPLY_STATUS))
        return reader->reply->type == RESP_REPLY_ERROR && !resp_error_is_transient(reader->reply)
                   ? IN_VAIN
                   : FAILED;
    const bool is_frozen = take_type(reader) && reader->collection->type != SCAN_STRING;
    if (!read_head(reader))
        return FAILED;
    if (!has_elements(reader->collection))
        return GOOD;
    if (!is_frozen)
        return IN_VAIN; /* it has only just become a collection */
    return read_pages(reader) ? GOOD : give_up(reader);
}

/* A user who has no right to WATCH has nothing of pages, unless nothing else is left. */
static enum outcome read_watched(struct reader *reader)
{
    ask_about_key(reader, "WATCH");
    const bool is_watched = take(reader, RESP_REPLY_STATUS);
    if (!is_watched && !resp_error_is_noperm(reader->reply))
        return FAILED;
    if (!is_watched && reader->collection->attempt < ATTEMPT_LAST)
        return IN_VAIN;
    if (!read_head(reader))
        return FAILED;
    if (!has_elements(reader->collection)) {
        resp_client_close(reader->client); /* which ends the watch */
        return GOOD;
    }
    if (!read_pages(reader))
        return give_up(reader);
    return is_watched ? confirm_watched(reader) : IN_VAIN;
}

static enum outcome read_by(struct reader *reader, enum way way)
{
    if (way != BY_ONE_PAGE)
        return way == FROZEN ? read_frozen(reader) : read_watched(reader);
    if (!read_head(reader))
        return FAILED;
    if (!has_elements(reader->collection))
        return GOOD;
    return read_by_one_page(reader);
}

bool collection_try(struct collection *collection, struct resp_client *client,
                    const struct resp_word *key, struct resp_reply *error)
{
    struct reader reader = { collection, client, *key, error };
    struct buffer *words = &collection->words;

    buffer_take(words, words->size);
    const enum outcome outcome = read_by(&reader, attempts[collection->attempt]);
    if (words->size > collection->size_max)
        collection->size_max = words->size;
    if (outcome == FAILED)
        return false;
    if (collection->ttl_ms == TTL_NO_KEY)
        buffer_take(words, words->size);
    collection->is_mixed = outcome == IN_VAIN && collection->attempt == ATTEMPT_LAST;
    collection->is_read = outcome == GOOD || collection->is_mixed;
    collection->attempt += !collection->is_read;
    return true;
}

void collection_release(struct collection *collection)
{
    buffer_release(&collection->words);
    *collection = (struct collection){ .page = COLLECTION_PAGE };
}
