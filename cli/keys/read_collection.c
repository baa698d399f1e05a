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
    [WALK_STRING] = { "string", NULL },      [WALK_HASH] = { "hash", "HSCAN" },
    [WALK_SET] = { "set", "SSCAN" },         [WALK_LIST] = { "list", "LRANGE" },
    [WALK_SORTED_SET] = { "zset", "ZSCAN" }, [WALK_STREAM] = { "stream", NULL },
};

struct reader {
    struct collection *collection;
    struct store *store;
    struct store_word key;
    struct store_answer *answer; /* the last one */
};

/* -- Answers ----------------------------------------------------------------------------------- */

static struct store_word word_of(const char *text)
{
    return (struct store_word){ text, strlen(text) };
}

static void ask_about_key(struct reader *reader, const char *command)
{
    store_ask(reader->store, 2, (struct store_word[]){ word_of(command), reader->key });
}

/* Reads an answer. False: it is of another type, or there is none. */
static bool take(struct reader *reader, enum store_answer_type type)
{
    if (store_answer(reader->store, reader->answer))
        return reader->answer->type == type;
    *reader->answer = (struct store_answer){ .type = STORE_NOTHING };
    return false;
}

/* What it means that elements were not told. More answers may be on their way. */
static enum outcome give_up(struct reader *reader)
{
    if (!store_is_gone(reader->answer))
        return FAILED;
    store_leave(reader->store);
    return IN_VAIN;
}

static bool take_ttl(struct reader *reader)
{
    if (!take(reader, STORE_NUMBER))
        return false;
    reader->collection->ttl_ms = reader->answer->number;
    return true;
}

/* Of the last answer. False: there is no such key. */
static bool take_type(struct reader *reader)
{
    const struct store_answer *answer = reader->answer;
    bool exists = false;

    for (int i = WALK_STRING; i <= WALK_STREAM && !exists; i++) {
        reader->collection->type = (enum walk_type)i;
        exists = answer->size == strlen(kinds[i].type) &&
                 memcmp(answer->bytes, kinds[i].type, answer->size) == 0;
    }
    return exists;
}

static bool read_head(struct reader *reader)
{
    ask_about_key(reader, "TYPE");
    ask_about_key(reader, "PTTL");
    if (!take(reader, STORE_WORD))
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
    if (!take(reader, STORE_ARRAY))
        return false;
    *count = reader->answer->number;
    for (int64_t left = *count; left > 0; left--) {
        if (!take(reader, STORE_BYTES))
            return false;
        words_add(&reader->collection->words, reader->answer->bytes, reader->answer->size);
    }
    return true;
}

/* Of a list, the cursor is the place of the next element. */
static void ask_for_page(struct reader *reader, const char *cursor)
{
    const struct collection *collection = reader->collection;
    const bool is_list = collection->type == WALK_LIST;
    char number[CURSOR_SIZE_MAX];

    (void)snprintf(number, sizeof number, "%llu",
                   is_list ? strtoull(cursor, NULL, 10) + collection->page - 1 : collection->page);
    store_ask(reader->store, is_list ? 4 : 5,
              (struct store_word[]){ word_of(kinds[collection->type].by_page), reader->key,
                                     word_of(cursor), word_of(is_list ? number : "COUNT"),
                                     word_of(number) });
}

/* Moves the cursor behind the page: to "0" after the last. */
static bool take_page(struct reader *reader, char cursor[CURSOR_SIZE_MAX])
{
    const uint32_t page = reader->collection->page;
    int64_t count;

    if (reader->collection->type == WALK_LIST) {
        if (!take_elements(reader, &count))
            return false;
        (void)snprintf(cursor, CURSOR_SIZE_MAX, "%llu",
                       count < page ? 0 : strtoull(cursor, NULL, 10) + page);
        return true;
    }
    if (!take(reader, STORE_ARRAY) || !take(reader, STORE_BYTES))
        return false;
    (void)snprintf(cursor, CURSOR_SIZE_MAX, "%.*s", (int)reader->answer->size,
                   (const char *)reader->answer->bytes);
    return take_elements(reader, &count);
}

static bool read_pages(struct reader *reader)
{
    struct collection *collection = reader->collection;
    char cursor[CURSOR_SIZE_MAX] = "0";

    if (collection->type == WALK_STREAM)
        return stream_parts_read(reader->store, &reader->key, collection->page, &collection->words,
                                 reader->answer);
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

    if (reader->collection->type == WALK_STREAM)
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
    struct store_answer answers[3];

    store_ask(reader->store, 1, (struct store_word[]){ STORE_TEXT("MULTI") });
    ask_about_key(reader, "PTTL");
    store_ask(reader->store, 1, (struct store_word[]){ STORE_TEXT("EXEC") });
    *reader->answer = (struct store_answer){ .type = STORE_NOTHING };
    if (!store_answers(reader->store, 3, answers))
        return FAILED;
    if (answers[2].type == STORE_ARRAY)
        return take_ttl(reader) ? GOOD : FAILED;
    *reader->answer = answers[2];
    if (answers[2].type == STORE_NOTHING)
        return IN_VAIN;
    if (store_may_pass(&answers[2]))
        return FAILED;
    store_leave(reader->store); /* the user has no right to one of them */
    return IN_VAIN;
}

static bool has_elements(const struct collection *collection)
{
    return collection->type != WALK_STRING && collection->ttl_ms != TTL_NO_KEY;
}

static enum outcome read_frozen(struct reader *reader)
{
    ask_about_key(reader, "RAFTKV.FREEZE");
    if (!take(reader, STORE_WORD))
        return reader->answer->type == STORE_ERROR && !store_may_pass(reader->answer) ? IN_VAIN
                                                                                      : FAILED;
    const bool is_frozen = take_type(reader) && reader->collection->type != WALK_STRING;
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
    const bool is_watched = take(reader, STORE_WORD);
    if (!is_watched && !store_is_denied(reader->answer))
        return FAILED;
    if (!is_watched && reader->collection->attempt < ATTEMPT_LAST)
        return IN_VAIN;
    if (!read_head(reader))
        return FAILED;
    if (!has_elements(reader->collection)) {
        store_leave(reader->store); /* which ends the watch */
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

bool collection_try(struct collection *collection, struct store *store,
                    const struct store_word *key, struct store_answer *error)
{
    struct reader reader = { collection, store, *key, error };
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
