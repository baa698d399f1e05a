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

struct walker {
    struct cli *cli;
    struct store *store;
    const struct walk *walk;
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
    uint64_t moved_ns;  /* when the walk last made progress */
    uint64_t visits_ns; /* time that `visit` took in this step, which the nodes did not work */
};

#define STEP_AGAIN (-1) /* not an exit code: the step must be repeated */

/* After a temporary error or a lost connection, leaves the node and returns STEP_AGAIN, until the
 * patience is over. Returns an exit code after any other error. `error` may be NULL. */
static int try_again(struct walker *walker, const struct store_answer *error)
{
    const struct cli *cli = walker->cli;
    bool is_over = os_now_ns(cli->os) - walker->moved_ns > PATIENCE * cli->timeout_ns;
    uint32_t *page = &walker->collection.page;
    char reason[CONNECTION_REASON_MAX];

    if (error != NULL && store_wants_less(error) && *page > 1) {
        *page = *page > 8 ? *page / 8 : 1;
        store_leave(walker->store);
        return STEP_AGAIN;
    }
    if (error != NULL && (is_over || !store_may_pass(error)))
        return store_refused(walker->store, error);
    if (is_over)
        return cli_say(CLI_NOT_DONE, "no answer: %s",
                       connection_reason(&walker->store->connection, reason, sizeof reason));
    pace_retry();
    store_leave(walker->store);
    return STEP_AGAIN;
}

/* -- Reading keys ------------------------------------------------------------------------------ */

/* Reads the next keys, and the cursor after them. */
static int take_keys(struct walker *walker)
{
    struct store *store = walker->store;
    const struct walk *walk = walker->walk;
    const struct store_word words[] = {
        STORE_TEXT("SCAN"),  { walker->cursor, strlen(walker->cursor) },
        STORE_TEXT("COUNT"), STORE_TEXT(KEYS_AT_ONCE),
        STORE_TEXT("MATCH"), { walk->pattern, walk->pattern_size },
    };
    struct store_answer answer;

    store_ask(store, walk->pattern != NULL ? 6 : 4, words);
    if (!store_answer(store, &answer))
        return try_again(walker, NULL);
    if (answer.type != STORE_ARRAY)
        return try_again(walker, &answer);
    if (!store_answer(store, &answer))
        return try_again(walker, NULL);
    (void)snprintf(walker->next_cursor, sizeof walker->next_cursor, "%.*s", (int)answer.size,
                   (const char *)answer.bytes);
    bool is_whole = store_answer(store, &answer);
    for (int64_t left = is_whole ? answer.number : 0; left > 0 && is_whole; left--) {
        is_whole = store_answer(store, &answer);
        if (is_whole)
            words_add(&walker->keys, answer.bytes, answer.size);
        walker->key_count += is_whole;
    }
    if (is_whole)
        return 0;
    buffer_take(&walker->keys, walker->keys.size);
    walker->key_count = 0;
    return try_again(walker, NULL);
}

/* -- Reading values ---------------------------------------------------------------------------- */

static void visit(struct walker *walker, const struct walk_item *item)
{
    uint64_t began_ns = os_now_ns(walker->cli->os);

    walker->walk->visit(walker->walk->context, item);
    walker->done += item->is_first;
    walker->moved_ns = os_now_ns(walker->cli->os);
    walker->visits_ns += walker->moved_ns - began_ns;
}

static void drop_key(struct walker *walker, size_t size)
{
    buffer_take(&walker->keys, size);
    walker->key_count--;
}

/* Reads the value of the first key, visits it and drops the key. So each key is visited once, even
 * if the node goes away. */
static int take_value(struct walker *walker)
{
    struct store_answer head, parts[3];
    size_t key_size = 0;
    const struct store_word key = words_next(buffer_front(&walker->keys), &key_size);

    if (!store_answer(walker->store, &head))
        return try_again(walker, NULL);
    bool is_string = !store_is_of_type(&head);
    if (head.type == STORE_ERROR && is_string)
        return try_again(walker, &head);
    if (!is_string)
        words_add(&walker->collections, key.bytes, key.size);
    if (head.type == STORE_ARRAY) { /* else the key has expired or was deleted */
        if (!store_answers(walker->store, 3, parts))
            return try_again(walker, NULL);
        walker->group_bytes += parts[0].size;
        visit(walker, &(struct walk_item){ .key = key.bytes,
                                           .key_size = key.size,
                                           .value = parts[0].bytes,
                                           .value_size = parts[0].size,
                                           .version = (uint64_t)parts[1].number,
                                           .ttl_ms = parts[2].number,
                                           .is_first = true });
    }
    drop_key(walker, key_size);
    return 0;
}

/* Requests a group of values. Their sizes are known only when they arrive, so they decide how many
 * the next group has. */
static int take_group(struct walker *walker)
{
    uint32_t count = walker->group < walker->key_count ? walker->group : walker->key_count;

    int code = store_open(walker->store);
    if (code != 0)
        return code;
    walker->group_bytes = 0;
    for (size_t at = 0, i = 0; i < count; i++) {
        const struct store_word key = words_next(buffer_front(&walker->keys), &at);
        store_ask(walker->store, 2, (struct store_word[]){ STORE_TEXT("RAFTKV.GETV"), key });
    }
    for (uint32_t i = 0; i < count && code == 0; i++)
        code = take_value(walker);
    if (walker->group_bytes > GROUP_BYTES && walker->group > 1)
        walker->group /= 2;
    else if (walker->group_bytes < GROUP_BYTES / 2 && count == walker->group)
        walker->group *= 2;
    return code;
}

/* -- Reading collections ----------------------------------------------------------------------- */

static void visit_elements(struct walker *walker, struct walk_item *item,
                           const struct buffer *elements)
{
    for (size_t at = 0; at < elements->size; item->is_first = false, item->place++) {
        const struct store_word name = words_next(buffer_front(elements), &at);
        item->name = name.bytes;
        item->name_size = name.size;
        if (item->type == WALK_HASH || item->type == WALK_SORTED_SET) {
            const struct store_word value = words_next(buffer_front(elements), &at);
            item->value = value.bytes;
            item->value_size = value.size;
        }
        visit(walker, item);
    }
}

static void visit_commands(struct walker *walker, struct walk_item *item,
                           const struct buffer *commands)
{
    for (size_t next = 0; next < commands->size; item->is_first = false) {
        const struct store_word command = words_next(buffer_front(commands), &next);
        size_t at = 0;
        const struct store_word name = words_next(command.bytes, &at);
        item->name = name.bytes;
        item->name_size = name.size;
        item->idle = words_next(command.bytes, &at);
        item->value = (const uint8_t *)command.bytes + at;
        item->value_size = command.size - at;
        visit(walker, item);
    }
}

static void visit_collection(struct walker *walker, const struct store_word *key)
{
    const struct collection *collection = &walker->collection;
    struct walk_item item = { .key = key->bytes,
                              .key_size = key->size,
                              .type = collection->type,
                              .ttl_ms = collection->ttl_ms,
                              .is_first = true };

    if (collection->is_mixed && walker->walk->on_mixed != NULL)
        walker->walk->on_mixed(walker->walk->context, key);
    if (collection->type == WALK_STRING) {
        words_add(&walker->keys, key->bytes, key->size);
        walker->key_count++;
    } else if (collection->type == WALK_STREAM) {
        visit_commands(walker, &item, &collection->words);
    } else {
        visit_elements(walker, &item, &collection->words);
    }
}

/* Tries to read the first collection. Once it is read, visits and drops it. So each is visited once,
 * even if the node goes away. */
static int take_collection(struct walker *walker)
{
    struct collection *collection = &walker->collection;
    const size_t size_before = collection->size_max;
    size_t key_size = 0;
    const struct store_word key = words_next(buffer_front(&walker->collections), &key_size);
    struct store_answer error;

    int code = store_open(walker->store);
    if (code != 0)
        return code;
    const bool is_tried = collection_try(collection, walker->store, &key, &error);
    if (is_tried || collection->size_max > size_before)
        walker->moved_ns = os_now_ns(walker->cli->os);
    if (!is_tried)
        return try_again(walker, error.type == STORE_ERROR ? &error : NULL);
    if (collection->is_read) {
        visit_collection(walker, &key);
        buffer_take(&walker->collections, key_size);
        collection_release(collection);
    }
    return 0;
}

/* A key may become a string after it was found to be a collection. */
static int take_values(struct walker *walker)
{
    int code = 0;

    while (walker->key_count + walker->collections.size > 0 && code == 0)
        code = walker->key_count > 0 ? take_group(walker) : take_collection(walker);
    return code;
}

static void visit_keys(struct walker *walker)
{
    while (walker->key_count > 0) {
        size_t size = 0;
        const struct store_word key = words_next(buffer_front(&walker->keys), &size);
        visit(walker,
              &(struct walk_item){ .key = key.bytes, .key_size = key.size, .is_first = true });
        drop_key(walker, size);
    }
}

/* -- The walk ---------------------------------------------------------------------------------- */

/* The number of keys; 0 if the node does not tell. */
static uint64_t count_keys(struct store *store)
{
    struct store_answer answer;

    store_ask(store, 1, (struct store_word[]){ STORE_TEXT("DBSIZE") });
    return store_answer(store, &answer) && answer.type == STORE_NUMBER ? (uint64_t)answer.number
                                                                       : 0;
}

/* Does one step of the walk. Keys that remain from an interrupted step come first. */
static int go_on(struct walker *walker)
{
    int code = store_open(walker->store);
    if (code != 0)
        return code;
    uint64_t began_ns = os_now_ns(walker->cli->os);
    walker->visits_ns = 0;
    if (walker->key_count == 0 && walker->collections.size == 0)
        code = take_keys(walker);
    if (code == 0 && walker->walk->wants_values)
        code = take_values(walker);
    else if (code == 0)
        visit_keys(walker);
    if (code == 0) {
        memcpy(walker->cursor, walker->next_cursor, sizeof walker->cursor);
        walker->moved_ns = os_now_ns(walker->cli->os);
    }
    if (walker->walk->is_polite && (code != 0 || strcmp(walker->cursor, "0") != 0))
        pace_rest(&walker->pace, os_now_ns(walker->cli->os) - began_ns - walker->visits_ns);
    return code;
}

static bool has_more(const struct walker *walker, int code)
{
    if (walker->walk->file != NULL && ferror(walker->walk->file) != 0)
        return false;
    return code == STEP_AGAIN || (code == 0 && strcmp(walker->cursor, "0") != 0);
}

int walk(struct cli *cli, const struct walk *walk)
{
    struct walker walker = { .cli = cli,
                             .store = store_of(cli),
                             .walk = walk,
                             .cursor = "0",
                             .collection = { .page = COLLECTION_PAGE },
                             .group = GROUP_BEGIN,
                             .moved_ns = os_now_ns(cli->os) };
    struct progress progress;

    int code = store_open(walker.store);
    if (code != 0)
        return code;
    walker.all = walk->progress != NULL ? count_keys(walker.store) : 0;
    progress_begin(&progress, cli->os, walk->progress);
    do {
        code = go_on(&walker);
        if (walk->progress != NULL)
            progress_note(&progress, walker.done, walker.all);
    } while (has_more(&walker, code));
    progress_end(&progress);
    buffer_release(&walker.keys);
    buffer_release(&walker.collections);
    collection_release(&walker.collection);
    return code == STEP_AGAIN ? 0 : code;
}
