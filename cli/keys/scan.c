#include "cli/keys/scan.h"

#include <stdio.h>
#include <string.h>

#include "cli/keys/read_collection.h"
#include "cli/resp/pace.h"
#include "cli/resp/resp_client.h"
#include "cli/resp/word_list.h"
#include "cli/terminal/progress.h"

#define KEYS_AT_ONCE "1024"
#define GROUP_BYTES (1u << 20) /* the approximate size of the values that are requested together */
#define GROUP_BEGIN 16
#define CURSOR_SIZE_MAX 24
#define PATIENCE 6 /* how many time-outs may pass without progress */

struct scanner {
    struct cli *cli;
    struct resp_client *client;
    const struct scan *scan;
    char cursor[CURSOR_SIZE_MAX], next_cursor[CURSOR_SIZE_MAX];
    /* The keys of the current step that were not visited yet, each after its size. */
    struct buffer keys;
    uint32_t key_count;
    /* Those of collections, which come after the strings; and what is read of the first. */
    struct buffer collections;
    struct collection collection;
    uint64_t done, all; /* how many keys were visited, and how many there are */
    uint32_t group;     /* how many values are requested together */
    uint64_t group_bytes;
    struct pace pace;
    uint64_t moved_ns;  /* when the scan last made progress */
    uint64_t visits_ns; /* time that `visit` took in this step, which the nodes did not work */
};

#define STEP_AGAIN (-1) /* not an exit code: the step must be repeated */

/* After a temporary error or a lost connection, leaves the node and returns STEP_AGAIN, until the
 * patience is over. Returns an exit code after any other error. `error` may be NULL. */
static int try_again(struct scanner *scanner, const struct resp_reply *error)
{
    const struct cli *cli = scanner->cli;
    bool is_over = os_now_ns(cli->os) - scanner->moved_ns > PATIENCE * cli->timeout_ns;
    uint32_t *page = &scanner->collection.page;
    char reason[CONNECTION_REASON_MAX];

    if (error != NULL && resp_error_is_too_much(error) && *page > 1) {
        *page = *page > 8 ? *page / 8 : 1;
        resp_client_close(scanner->client);
        return STEP_AGAIN;
    }
    if (error != NULL && (is_over || !resp_error_is_transient(error)))
        return resp_client_print_error(scanner->client, error);
    if (is_over)
        return cli_say(CLI_NOT_DONE, "no answer: %s",
                       connection_reason(&scanner->client->connection, reason, sizeof reason));
    pace_retry();
    resp_client_close(scanner->client);
    return STEP_AGAIN;
}

/* -- Reading keys ------------------------------------------------------------------------------ */

/* Reads the next keys, and the cursor after them. */
static int take_keys(struct scanner *scanner)
{
    struct resp_client *client = scanner->client;
    const struct scan *scan = scanner->scan;
    const struct resp_word words[] = {
        RESP_WORD("SCAN"),  { scanner->cursor, strlen(scanner->cursor) },
        RESP_WORD("COUNT"), RESP_WORD(KEYS_AT_ONCE),
        RESP_WORD("MATCH"), { scan->pattern, scan->pattern_size },
    };
    struct resp_reply reply;

    resp_client_request(client, scan->pattern != NULL ? 6 : 4, words);
    if (!resp_client_read(client, &reply))
        return try_again(scanner, NULL);
    if (reply.type != RESP_REPLY_ARRAY)
        return try_again(scanner, &reply);
    if (!resp_client_read(client, &reply))
        return try_again(scanner, NULL);
    (void)snprintf(scanner->next_cursor, sizeof scanner->next_cursor, "%.*s", (int)reply.size,
                   (const char *)reply.bytes);
    bool is_whole = resp_client_read(client, &reply);
    for (int64_t left = is_whole ? reply.number : 0; left > 0 && is_whole; left--) {
        is_whole = resp_client_read(client, &reply);
        if (is_whole)
            word_list_add(&scanner->keys, reply.bytes, reply.size);
        scanner->key_count += is_whole;
    }
    if (is_whole)
        return 0;
    buffer_take(&scanner->keys, scanner->keys.size);
    scanner->key_count = 0;
    return try_again(scanner, NULL);
}

/* -- Reading values ---------------------------------------------------------------------------- */

static void visit(struct scanner *scanner, const struct scan_item *item)
{
    uint64_t began_ns = os_now_ns(scanner->cli->os);

    scanner->scan->visit(scanner->scan->context, item);
    scanner->done += item->is_first;
    scanner->moved_ns = os_now_ns(scanner->cli->os);
    scanner->visits_ns += scanner->moved_ns - began_ns;
}

static void drop_key(struct scanner *scanner, size_t size)
{
    buffer_take(&scanner->keys, size);
    scanner->key_count--;
}

/* Reads the value of the first key, visits it and drops the key. So each key is visited once, even
 * if the node goes away. */
static int take_value(struct scanner *scanner)
{
    struct resp_reply head, parts[3];
    size_t key_size = 0;
    const struct resp_word key = word_list_next(buffer_front(&scanner->keys), &key_size);

    if (!resp_client_read(scanner->client, &head))
        return try_again(scanner, NULL);
    bool is_string = !resp_error_is_wrongtype(&head);
    if (head.type == RESP_REPLY_ERROR && is_string)
        return try_again(scanner, &head);
    if (!is_string)
        word_list_add(&scanner->collections, key.bytes, key.size);
    if (head.type == RESP_REPLY_ARRAY) { /* else the key has expired or was deleted */
        if (!resp_client_read_many(scanner->client, 3, parts))
            return try_again(scanner, NULL);
        scanner->group_bytes += parts[0].size;
        visit(scanner, &(struct scan_item){ .key = key.bytes,
                                            .key_size = key.size,
                                            .value = parts[0].bytes,
                                            .value_size = parts[0].size,
                                            .version = (uint64_t)parts[1].number,
                                            .ttl_ms = parts[2].number,
                                            .is_first = true });
    }
    drop_key(scanner, key_size);
    return 0;
}

/* Requests a group of values. Their sizes are known only when they arrive, so they decide how many
 * the next group has. */
static int take_group(struct scanner *scanner)
{
    uint32_t count = scanner->group < scanner->key_count ? scanner->group : scanner->key_count;

    int code = resp_client_open(scanner->client);
    if (code != 0)
        return code;
    scanner->group_bytes = 0;
    for (size_t at = 0, i = 0; i < count; i++) {
        const struct resp_word key = word_list_next(buffer_front(&scanner->keys), &at);
        resp_client_request(scanner->client, 2,
                            (struct resp_word[]){ RESP_WORD("RAFTKV.GETV"), key });
    }
    for (uint32_t i = 0; i < count && code == 0; i++)
        code = take_value(scanner);
    if (scanner->group_bytes > GROUP_BYTES && scanner->group > 1)
        scanner->group /= 2;
    else if (scanner->group_bytes < GROUP_BYTES / 2 && count == scanner->group)
        scanner->group *= 2;
    return code;
}

/* -- Reading collections ----------------------------------------------------------------------- */

static void visit_elements(struct scanner *scanner, struct scan_item *item,
                           const struct buffer *elements)
{
    for (size_t at = 0; at < elements->size; item->is_first = false, item->index++) {
        const struct resp_word name = word_list_next(buffer_front(elements), &at);
        item->name = name.bytes;
        item->name_size = name.size;
        if (item->type == SCAN_HASH || item->type == SCAN_ZSET) {
            const struct resp_word value = word_list_next(buffer_front(elements), &at);
            item->value = value.bytes;
            item->value_size = value.size;
        }
        visit(scanner, item);
    }
}

static void visit_commands(struct scanner *scanner, struct scan_item *item,
                           const struct buffer *commands)
{
    for (size_t next = 0; next < commands->size; item->is_first = false) {
        const struct resp_word command = word_list_next(buffer_front(commands), &next);
        size_t at = 0;
        const struct resp_word name = word_list_next(command.bytes, &at);
        item->name = name.bytes;
        item->name_size = name.size;
        item->idle = word_list_next(command.bytes, &at);
        item->value = (const uint8_t *)command.bytes + at;
        item->value_size = command.size - at;
        visit(scanner, item);
    }
}

static void visit_collection(struct scanner *scanner, const struct resp_word *key)
{
    const struct collection *collection = &scanner->collection;
    struct scan_item item = { .key = key->bytes,
                              .key_size = key->size,
                              .type = collection->type,
                              .ttl_ms = collection->ttl_ms,
                              .is_first = true };

    if (collection->is_mixed && scanner->scan->on_mixed != NULL)
        scanner->scan->on_mixed(scanner->scan->context, key);
    if (collection->type == SCAN_STRING) {
        word_list_add(&scanner->keys, key->bytes, key->size);
        scanner->key_count++;
    } else if (collection->type == SCAN_STREAM) {
        visit_commands(scanner, &item, &collection->words);
    } else {
        visit_elements(scanner, &item, &collection->words);
    }
}

/* Tries to read the first collection. Once it is read, visits and drops it. So each is visited once,
 * even if the node goes away. */
static int take_collection(struct scanner *scanner)
{
    struct collection *collection = &scanner->collection;
    const size_t size_before = collection->size_max;
    size_t key_size = 0;
    const struct resp_word key = word_list_next(buffer_front(&scanner->collections), &key_size);
    struct resp_reply error;

    int code = resp_client_open(scanner->client);
    if (code != 0)
        return code;
    const bool is_tried = collection_try(collection, scanner->client, &key, &error);
    if (is_tried || collection->size_max > size_before)
        scanner->moved_ns = os_now_ns(scanner->cli->os);
    if (!is_tried)
        return try_again(scanner, error.type == RESP_REPLY_ERROR ? &error : NULL);
    if (collection->is_read) {
        visit_collection(scanner, &key);
        buffer_take(&scanner->collections, key_size);
        collection_release(collection);
    }
    return 0;
}

/* A key may become a string after it was found to be a collection. */
static int take_values(struct scanner *scanner)
{
    int code = 0;

    while (scanner->key_count + scanner->collections.size > 0 && code == 0)
        code = scanner->key_count > 0 ? take_group(scanner) : take_collection(scanner);
    return code;
}

static void visit_keys(struct scanner *scanner)
{
    while (scanner->key_count > 0) {
        size_t size = 0;
        const struct resp_word key = word_list_next(buffer_front(&scanner->keys), &size);
        visit(scanner,
              &(struct scan_item){ .key = key.bytes, .key_size = key.size, .is_first = true });
        drop_key(scanner, size);
    }
}

/* -- The walk ---------------------------------------------------------------------------------- */

/* The number of keys; 0 if the node does not tell. */
static uint64_t count_keys(struct resp_client *client)
{
    struct resp_reply reply;

    resp_client_request(client, 1, (struct resp_word[]){ RESP_WORD("DBSIZE") });
    return resp_client_read(client, &reply) && reply.type == RESP_REPLY_INTEGER
               ? (uint64_t)reply.number
               : 0;
}

/* Does one step of the scan. Keys that remain from an interrupted step come first. */
static int go_on(struct scanner *scanner)
{
    int code = resp_client_open(scanner->client);
    if (code != 0)
        return code;
    uint64_t began_ns = os_now_ns(scanner->cli->os);
    scanner->visits_ns = 0;
    if (scanner->key_count == 0 && scanner->collections.size == 0)
        code = take_keys(scanner);
    if (code == 0 && scanner->scan->wants_values)
        code = take_values(scanner);
    else if (code == 0)
        visit_keys(scanner);
    if (code == 0) {
        memcpy(scanner->cursor, scanner->next_cursor, sizeof scanner->cursor);
        scanner->moved_ns = os_now_ns(scanner->cli->os);
    }
    if (scanner->scan->is_polite && (code != 0 || strcmp(scanner->cursor, "0") != 0))
        pace_rest(&scanner->pace, os_now_ns(scanner->cli->os) - began_ns - scanner->visits_ns);
    return code;
}

static bool has_more(const struct scanner *scanner, int code)
{
    if (scanner->scan->file != NULL && ferror(scanner->scan->file) != 0)
        return false;
    return code == STEP_AGAIN || (code == 0 && strcmp(scanner->cursor, "0") != 0);
}

int scan_keys(struct cli *cli, const struct scan *scan)
{
    struct scanner scanner = { .cli = cli,
                               .client = resp_client_of(cli),
                               .scan = scan,
                               .cursor = "0",
                               .collection = { .page = COLLECTION_PAGE },
                               .group = GROUP_BEGIN,
                               .moved_ns = os_now_ns(cli->os) };
    struct progress progress;

    int code = resp_client_open(scanner.client);
    if (code != 0)
        return code;
    scanner.all = scan->progress != NULL ? count_keys(scanner.client) : 0;
    progress_begin(&progress, cli->os, scan->progress);
    do {
        code = go_on(&scanner);
        if (scan->progress != NULL)
            progress_note(&progress, scanner.done, scanner.all);
    } while (has_more(&scanner, code));
    progress_end(&progress);
    buffer_release(&scanner.keys);
    buffer_release(&scanner.collections);
    collection_release(&scanner.collection);
    return code == STEP_AGAIN ? 0 : code;
}
