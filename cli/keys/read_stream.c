#include "cli/keys/read_stream.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/resp/word_list.h"

#define NUMBER_SIZE 24
#define STREAM_ID_SIZE 44

enum stream_stage { STREAM_ENTRIES, STREAM_STATE, STREAM_GROUP, STREAM_PENDING, STREAM_OVER };

struct stream_parts {
    enum stream_stage stage;
    char after[STREAM_ID_SIZE]; /* the last id that was read in this stage; "": none */
    struct buffer ids;          /* three words: last id, entries added, highest deleted id */
    struct buffer groups;       /* that are left, three words each: name, last id, entries read */
};

struct reader {
    struct stream_parts *parts;
    struct resp_client *client;
    struct resp_word key;
    struct buffer *commands;
    struct resp_reply *reply; /* the last one */
};

/* -- Replies ----------------------------------------------------------------------------------- */

static bool next_answer(struct reader *reader)
{
    if (resp_client_read(reader->client, reader->reply))
        return true;
    *reader->reply = (struct resp_reply){ .type = RESP_REPLY_NULL };
    return false;
}

/* Reads an answer. False: it is of another type, or there is none. */
static bool take(struct reader *reader, enum resp_reply_type type)
{
    return next_answer(reader) && reader->reply->type == type;
}

/* Reads the answers that an array has, which are borrowed together. */
static bool take_all(struct reader *reader, int count, struct resp_reply *replies)
{
    if (!take(reader, RESP_REPLY_ARRAY))
        return false;
    *reader->reply = (struct resp_reply){ .type = RESP_REPLY_NULL };
    return resp_client_read_many(reader->client, count, replies);
}

/* Reads so many answers, with all that is in them. */
static bool skip(struct reader *reader, int64_t count)
{
    for (; count > 0; count--) {
        if (!next_answer(reader))
            return false;
        count += reader->reply->type == RESP_REPLY_ARRAY ? reader->reply->number : 0;
    }
    return true;
}

/* -- Commands ---------------------------------------------------------------------------------- */

static void add(struct reader *reader, const void *bytes, size_t size)
{
    word_list_add(reader->commands, bytes, size);
}

static void add_text(struct reader *reader, const char *text)
{
    word_list_add(reader->commands, text, strlen(text));
}

static struct resp_word print(int64_t number, char digits[NUMBER_SIZE])
{
    return (struct resp_word){ digits, (size_t)snprintf(digits, NUMBER_SIZE, "%" PRId64, number) };
}

/* Adds what it tells: a word, the digits of a number, or nothing. */
static void add_answer(struct buffer *words, const struct resp_reply *reply)
{
    char digits[NUMBER_SIZE];
    struct resp_word word = { reply->bytes, reply->type == RESP_REPLY_BULK ? reply->size : 0 };

    if (reply->type == RESP_REPLY_INTEGER)
        word = print(reply->number, digits);
    word_list_add(words, word.bytes, word.size);
}

static size_t begin_command(struct reader *reader, const char *name, const struct resp_word *idle)
{
    const size_t begin = word_list_begin(reader->commands);

    add_text(reader, name);
    add(reader, idle != NULL ? idle->bytes : "", idle != NULL ? idle->size : 0);
    return begin;
}

static void end_command(struct reader *reader, size_t begin)
{
    word_list_end(reader->commands, begin);
}

/* -- Entries ----------------------------------------------------------------------------------- */

/* A range of ids begins after the last one. */
struct from {
    char text[STREAM_ID_SIZE + 1];
};

static struct resp_word next_id(const struct stream_parts *parts, struct from *from)
{
    const char *sign = parts->after[0] == '\0' ? "-" : "(";

    return (struct resp_word){ from->text, (size_t)snprintf(from->text, sizeof from->text, "%s%s",
                                                            sign, parts->after) };
}

/* Adds the words of an entry, and tells its id. */
static bool read_entry(struct reader *reader, char id[STREAM_ID_SIZE])
{
    struct resp_reply *reply = reader->reply;
    const size_t begin = begin_command(reader, "xadd", NULL);

    if (!take(reader, RESP_REPLY_ARRAY) || !take(reader, RESP_REPLY_BULK))
        return false;
    (void)snprintf(id, STREAM_ID_SIZE, "%.*s", (int)reply->size, (const char *)reply->bytes);
    add_text(reader, id);
    if (!take(reader, RESP_REPLY_ARRAY))
        return false;
    for (int64_t left = reply->number; left > 0; left--) {
        if (!take(reader, RESP_REPLY_BULK))
            return false;
        add(reader, reply->bytes, reply->size);
    }
    end_command(reader, begin);
    return true;
}

static bool read_entries(struct reader *reader, uint32_t most)
{
    struct stream_parts *parts = reader->parts;
    char digits[NUMBER_SIZE], id[STREAM_ID_SIZE] = "";
    struct from from;

    resp_client_request(reader->client, 6,
                        (struct resp_word[]){ RESP_WORD("XRANGE"), reader->key,
                                              next_id(parts, &from), RESP_WORD("+"),
                                              RESP_WORD("COUNT"), print(most, digits) });
    if (!take(reader, RESP_REPLY_ARRAY))
        return false;
    const int64_t count = reader->reply->number;
    for (int64_t left = count; left > 0; left--)
        if (!read_entry(reader, id))
            return false;
    if (count > 0)
        memcpy(parts->after, id, sizeof id);
    if (count < most)
        parts->stage = STREAM_STATE;
    return true;
}

/* -- The stream and its groups ----------------------------------------------------------------- */

/* Places in the answer of XINFO STREAM, and in that of XINFO GROUPS about one of them. */
enum { LAST_ID = 7, DELETED_ID = 9, ENTRIES_ADDED = 11, STREAM_FACTS = 14, STREAM_ANSWERS = 20 };
enum { GROUP_NAME = 1, GROUP_LAST_ID = 7, GROUP_READ = 9, GROUP_ANSWERS = 12 };

/* XADD makes an empty stream if it keeps no entry. */
static void make_empty(struct reader *reader)
{
    static const char *const words[] = { "maxlen", "0", "0-1", "x", "y" };
    const size_t begin = begin_command(reader, "xadd", NULL);

    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        add_text(reader, words[i]);
    end_command(reader, begin);
}

/* Adds what follows the entries. */
static void set_ids(struct reader *reader)
{
    static const char *const names[] = { "entriesadded", "maxdeletedid", NULL };
    size_t at = 0;

    if (reader->parts->after[0] == '\0')
        make_empty(reader);
    const size_t begin = begin_command(reader, "xsetid", NULL);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        const struct resp_word word = word_list_next(buffer_front(&reader->parts->ids), &at);
        add(reader, word.bytes, word.size);
        if (names[i] != NULL)
            add_text(reader, names[i]);
    }
    end_command(reader, begin);
}

/* Reads the beginning of an answer to XINFO STREAM, and keeps what set_ids() needs. */
static bool take_ids(struct reader *reader)
{
    struct buffer *ids = &reader->parts->ids;
    struct resp_reply facts[STREAM_FACTS];

    if (!take_all(reader, STREAM_FACTS, facts))
        return false;
    add_answer(ids, &facts[LAST_ID]);
    add_answer(ids, &facts[ENTRIES_ADDED]);
    add_answer(ids, &facts[DELETED_ID]);
    return true;
}

static bool read_head(struct reader *reader)
{
    resp_client_request(
        reader->client, 3,
        (struct resp_word[]){ RESP_WORD("XINFO"), RESP_WORD("STREAM"), reader->key });
    if (!take_ids(reader))
        return false;
    set_ids(reader);
    return skip(reader, STREAM_ANSWERS - STREAM_FACTS);
}

static bool read_state(struct reader *reader)
{
    struct stream_parts *parts = reader->parts;
    struct buffer *groups = &parts->groups;
    struct resp_reply facts[GROUP_ANSWERS];

    if (!read_head(reader))
        return false;
    resp_client_request(
        reader->client, 3,
        (struct resp_word[]){ RESP_WORD("XINFO"), RESP_WORD("GROUPS"), reader->key });
    if (!take(reader, RESP_REPLY_ARRAY))
        return false;
    buffer_take(groups, groups->size);
    for (int64_t left = reader->reply->number; left > 0; left--) {
        if (!take_all(reader, GROUP_ANSWERS, facts))
            return false;
        add_answer(groups, &facts[GROUP_NAME]);
        add_answer(groups, &facts[GROUP_LAST_ID]);
        add_answer(groups, &facts[GROUP_READ]);
    }
    parts->stage = groups->size > 0 ? STREAM_GROUP : STREAM_OVER;
    return true;
}

/* -- What a group has delivered ---------------------------------------------------------------- */

struct group {
    struct resp_word name, last_id, read;
    size_t size; /* of its words */
};

static struct group first_group(const struct stream_parts *parts)
{
    const uint8_t *words = buffer_front(&parts->groups);
    struct group group = { .size = 0 };

    group.name = word_list_next(words, &group.size);
    group.last_id = word_list_next(words, &group.size);
    group.read = word_list_next(words, &group.size);
    return group;
}

static size_t begin_of_group(struct reader *reader, const char *name, const struct resp_word *idle)
{
    const size_t begin = begin_command(reader, name, idle);
    const struct group group = first_group(reader->parts);

    add(reader, group.name.bytes, group.name.size);
    return begin;
}

/* Reads the name of a consumer, which is the first of the facts about it. */
static bool read_consumer(struct reader *reader)
{
    const struct resp_reply *reply = reader->reply;

    if (!take(reader, RESP_REPLY_ARRAY))
        return false;
    const int64_t facts = reply->number;
    if (!take(reader, RESP_REPLY_BULK)) /* "name" */
        return false;
    if (!take(reader, RESP_REPLY_BULK))
        return false;
    const size_t begin = begin_of_group(reader, "xgroup createconsumer", NULL);
    add(reader, reply->bytes, reply->size);
    end_command(reader, begin);
    return skip(reader, facts - 2);
}

static void create_group(struct reader *reader)
{
    const struct group group = first_group(reader->parts);
    const size_t begin = begin_of_group(reader, "xgroup create", NULL);

    add(reader, group.last_id.bytes, group.last_id.size);
    if (group.read.size > 0) { /* else it is not known */
        add_text(reader, "entriesread");
        add(reader, group.read.bytes, group.read.size);
    }
    end_command(reader, begin);
}

static bool read_consumers(struct reader *reader)
{
    if (!take(reader, RESP_REPLY_ARRAY))
        return false;
    for (int64_t left = reader->reply->number; left > 0; left--)
        if (!read_consumer(reader))
            return false;
    return true;
}

static bool read_group(struct reader *reader)
{
    create_group(reader);
    resp_client_request(reader->client, 4,
                        (struct resp_word[]){ RESP_WORD("XINFO"), RESP_WORD("CONSUMERS"),
                                              reader->key, first_group(reader->parts).name });
    if (!read_consumers(reader))
        return false;
    reader->parts->stage = STREAM_PENDING;
    reader->parts->after[0] = '\0';
    return true;
}

static void end_group(struct stream_parts *parts)
{
    buffer_take(&parts->groups, first_group(parts).size);
    parts->stage = parts->groups.size > 0 ? STREAM_GROUP : STREAM_OVER;
}

/* What XPENDING tells of an entry. */
enum { PENDING_ID, PENDING_CONSUMER, PENDING_IDLE, PENDING_TIMES, PENDING_ANSWERS };

static void next_pending(const struct buffer *pending, size_t *at, struct resp_word *facts)
{
    for (int i = 0; i < PENDING_ANSWERS; i++)
        facts[i] = word_list_next(buffer_front(pending), at);
}

static void claim(struct reader *reader, const struct resp_word *facts)
{
    const size_t begin = begin_of_group(reader, "xclaim", &facts[PENDING_IDLE]);

    add(reader, facts[PENDING_CONSUMER].bytes, facts[PENDING_CONSUMER].size);
    add_text(reader, "0");
    add(reader, facts[PENDING_ID].bytes, facts[PENDING_ID].size);
    add_text(reader, "retrycount");
    add(reader, facts[PENDING_TIMES].bytes, facts[PENDING_TIMES].size);
    add_text(reader, "force");
    add_text(reader, "justid");
    end_command(reader, begin);
}

/* Claims those that still have an entry. */
static bool claim_all(struct reader *reader, const struct buffer *pending)
{
    struct resp_word facts[PENDING_ANSWERS];

    for (size_t at = 0; at < pending->size;) {
        next_pending(pending, &at, facts);
        resp_client_request(reader->client, 4,
                            (struct resp_word[]){ RESP_WORD("XRANGE"), reader->key,
                                                  facts[PENDING_ID], facts[PENDING_ID] });
    }
    for (size_t at = 0; at < pending->size;) {
        next_pending(pending, &at, facts);
        if (!take(reader, RESP_REPLY_ARRAY))
            return false;
        if (reader->reply->number > 0)
            claim(reader, facts);
        if (!skip(reader, reader->reply->number))
            return false;
    }
    (void)snprintf(reader->parts->after, STREAM_ID_SIZE, "%.*s", (int)facts[PENDING_ID].size,
                   (const char *)facts[PENDING_ID].bytes);
    return true;
}

static bool read_pending(struct reader *reader, uint32_t most)
{
    struct resp_reply facts[PENDING_ANSWERS];
    struct buffer pending = { 0 };
    char digits[NUMBER_SIZE];
    bool is_read = true;
    struct from from;

    resp_client_request(
        reader->client, 6,
        (struct resp_word[]){ RESP_WORD("XPENDING"), reader->key, first_group(reader->parts).name,
                              next_id(reader->parts, &from), RESP_WORD("+"), print(most, digits) });
    if (!take(reader, RESP_REPLY_ARRAY))
        return false;
    const int64_t count = reader->reply->number;
    for (int64_t left = count; left > 0 && is_read; left--) {
        is_read = take_all(reader, PENDING_ANSWERS, facts);
        for (int i = 0; i < PENDING_ANSWERS && is_read; i++)
            add_answer(&pending, &facts[i]);
    }
    is_read = is_read && (count == 0 || claim_all(reader, &pending));
    if (is_read && count < most)
        end_group(reader->parts);
    buffer_release(&pending);
    return is_read;
}

/* -- Parts ------------------------------------------------------------------------------------- */

static bool read_part(struct reader *reader, uint32_t most)
{
    switch (reader->parts->stage) {
    case STREAM_ENTRIES:
        return read_entries(reader, most);
    case STREAM_STATE:
        return read_state(reader);
    case STREAM_GROUP:
        return read_group(reader);
    case STREAM_PENDING:
        return read_pending(reader, most);
    case STREAM_OVER:
        break;
    }
    return true;
}

static void release(struct stream_parts *parts)
{
    buffer_release(&parts->ids);
    buffer_release(&parts->groups);
}

bool stream_parts_read(struct resp_client *client, const struct resp_word *key, uint32_t most,
                       struct buffer *commands, struct resp_reply *error)
{
    struct stream_parts parts = { .stage = STREAM_ENTRIES };
    struct buffer part = { 0 };
    struct reader reader = { &parts, client, *key, &part, error };

    while (parts.stage != STREAM_OVER && read_part(&reader, most)) {
        if (part.size == 0)
            continue;
        if (!buffer_reserve(commands, part.size))
            abort();
        buffer_add(commands, buffer_front(&part), part.size);
        buffer_take(&part, part.size);
    }
    buffer_release(&part);
    release(&parts);
    return parts.stage == STREAM_OVER;
}
