/* Prints the changes of keys as they come: the stream raftkv.changes (kv/store/change_feed.h). If the node goes
 * away, another one goes on after the last change that was printed. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/cli.h"
#include "cli/keys/run.h"
#include "cli/resp/pace.h"
#include "cli/resp/resp_client.h"
#include "kv/base/glob.h"
#include "kv/kv.h"

#define NS_PER_MS 1000000u
#define CHANGES_AT_ONCE "1000"
#define WORD_SIZE_MAX 48 /* of an id, an event or a number */
#define PATIENCE 6       /* how many time-outs may pass without an answer */
#define STEPS_MAX UINT64_MAX

struct watch {
    struct cli *cli;
    struct resp_client *client;
    char after[WORD_SIZE_MAX]; /* the last change that was printed or passed over */
    const char *database;
    struct resp_word pattern; /* no bytes: all keys */
    int gone;                 /* nodes in a row that no longer have the next change */
    uint64_t heard_ns;        /* when a node has last answered */
};

/* Its parts, by the names that the stream has for them. */
struct change {
    char id[WORD_SIZE_MAX], event[WORD_SIZE_MAX], database[WORD_SIZE_MAX], version[WORD_SIZE_MAX];
    struct buffer key;
    bool has_key;
};

#define WATCH_AGAIN (-1) /* not an exit code: ask again */

static void keep_word(char word[WORD_SIZE_MAX], const struct resp_reply *reply)
{
    (void)snprintf(word, WORD_SIZE_MAX, "%.*s", (int)reply->size, (const char *)reply->bytes);
}

static bool is_word(const struct resp_reply *reply, const char *word)
{
    return reply->type == RESP_REPLY_BULK && reply->size == strlen(word) &&
           memcmp(reply->bytes, word, reply->size) == 0;
}

/* After a temporary error or a lost connection, leaves the node and returns WATCH_AGAIN, until the
 * patience is over. `error` may be NULL. */
static int try_again(struct watch *watch, const struct resp_reply *error)
{
    const struct cli *cli = watch->cli;
    const bool is_over = os_now_ns(cli->os) - watch->heard_ns > PATIENCE * cli->timeout_ns;
    const bool is_gone = error != NULL && error->size > 5 && memcmp(error->bytes, "GONE ", 5) == 0;
    char reason[CONNECTION_REASON_MAX];

    if (is_gone && ++watch->gone < cli->addresses.count) {
        resp_client_close(watch->client); /* another node may have more */
        return WATCH_AGAIN;
    }
    if (error != NULL && (is_over || !resp_error_is_transient(error)))
        return resp_client_print_error(watch->client, error);
    if (is_over)
        return cli_say(CLI_NOT_DONE, "no answer: %s",
                       connection_reason(&watch->client->connection, reason, sizeof reason));
    pace_retry();
    resp_client_close(watch->client);
    return WATCH_AGAIN;
}

/* -- Reading ----------------------------------------------------------------------------------- */

/* Finds the last change: what comes from now on is after it. */
static int find_last(struct watch *watch)
{
    struct resp_reply reply;
    bool is_next = false;

    resp_client_request(
        watch->client, 3,
        (struct resp_word[]){ RESP_WORD("XINFO"), RESP_WORD("STREAM"), RESP_WORD(KV_CHANGES) });
    if (!resp_client_read(watch->client, &reply))
        return try_again(watch, NULL);
    if (reply.type != RESP_REPLY_ARRAY)
        return try_again(watch, &reply);
    for (int64_t left = reply.number; left > 0; left--) {
        if (!resp_client_read(watch->client, &reply))
            return try_again(watch, NULL);
        left += reply.type == RESP_REPLY_ARRAY ? reply.number : 0;
        if (is_next)
            keep_word(watch->after, &reply);
        is_next = is_word(&reply, "last-generated-id");
    }
    return 0;
}

static bool take_change(struct watch *watch, struct change *change)
{
    struct resp_reply head[3], pair[2]; /* array, id, array; name and value */

    buffer_take(&change->key, change->key.size);
    change->has_key = false;
    change->version[0] = '\0';
    if (!resp_client_read_many(watch->client, 3, head))
        return false;
    keep_word(change->id, &head[1]);
    for (int64_t left = head[2].number; left > 0; left -= 2) {
        if (!resp_client_read_many(watch->client, 2, pair))
            return false;
        if (is_word(&pair[0], "event"))
            keep_word(change->event, &pair[1]);
        else if (is_word(&pair[0], "database"))
            keep_word(change->database, &pair[1]);
        else if (is_word(&pair[0], "version"))
            keep_word(change->version, &pair[1]);
        if (!is_word(&pair[0], "key"))
            continue;
        if (!buffer_reserve(&change->key, pair[1].size))
            abort();
        buffer_add(&change->key, pair[1].bytes, pair[1].size);
        change->has_key = true;
    }
    return true;
}

static bool is_wanted(const struct watch *watch, const struct change *change)
{
    struct glob glob = { watch->pattern.bytes, (uint32_t)watch->pattern.size, STEPS_MAX };

    return strcmp(change->database, watch->database) == 0 &&
           (!change->has_key || watch->pattern.bytes == NULL ||
            glob_matches(&glob, buffer_front(&change->key), (uint32_t)change->key.size));
}

static void print_change(const struct watch *watch, const struct change *change)
{
    printf("%s %s %s", change->id, change->event,
           change->version[0] == '\0' ? "0" : change->version);
    if (change->has_key) {
        (void)putchar(' ');
        cli_print_word(watch->cli, buffer_front(&change->key), change->key.size);
    }
    (void)putchar('\n');
}

/* Waits for changes, and prints them. The node answers before the time is up, so that one that hangs
 * is noticed. */
static int take_changes(struct watch *watch, struct change *change)
{
    struct resp_reply reply, head[3]; /* array, name, array */
    char wait_ms[24];

    (void)snprintf(wait_ms, sizeof wait_ms, "%" PRIu64,
                   1 + watch->cli->timeout_ns / (2 * (uint64_t)NS_PER_MS));
    resp_client_request(watch->client, 8,
                        (struct resp_word[]){ RESP_WORD("XREAD"),
                                              RESP_WORD("COUNT"),
                                              RESP_WORD(CHANGES_AT_ONCE),
                                              RESP_WORD("BLOCK"),
                                              { wait_ms, strlen(wait_ms) },
                                              RESP_WORD("STREAMS"),
                                              RESP_WORD(KV_CHANGES),
                                              { watch->after, strlen(watch->after) } });
    if (!resp_client_read(watch->client, &reply))
        return try_again(watch, NULL);
    if (reply.type == RESP_REPLY_ERROR)
        return try_again(watch, &reply);
    watch->gone = 0;
    watch->heard_ns = os_now_ns(watch->cli->os);
    if (reply.type == RESP_REPLY_NULL)
        return WATCH_AGAIN;
    if (!resp_client_read_many(watch->client, 3, head))
        return try_again(watch, NULL);
    for (int64_t left = head[2].number; left > 0; left--) {
        if (!take_change(watch, change))
            return try_again(watch, NULL);
        if (is_wanted(watch, change))
            print_change(watch, change);
        memcpy(watch->after, change->id, sizeof watch->after);
    }
    return fflush(stdout) == 0 ? WATCH_AGAIN : CLI_NOT_DONE; /* main() says why */
}

/* -- The command ------------------------------------------------------------------------------- */

/* Returns what follows the number of 64 bits at the front; NULL: there is none. */
static const char *skip_number(const char *text)
{
    char *end;

    if (*text < '0' || *text > '9')
        return NULL;
    errno = 0;
    (void)strtoull(text, &end, 10);
    return errno == 0 ? end : NULL;
}

static bool is_id(const char *text)
{
    const char *rest = skip_number(text);

    if (rest != NULL && *rest == '-')
        rest = skip_number(rest + 1);
    return rest != NULL && *rest == '\0' && strlen(text) < WORD_SIZE_MAX;
}

static int begin(struct watch *watch)
{
    const char *from = cli_value(watch->cli, OPTION_FROM);
    const char *database = cli_value(watch->cli, OPTION_DATABASE);

    watch->database = database != NULL ? database : "0";
    if (from != NULL && !is_id(from))
        return cli_say(CLI_MISUSED, "--from: '%s' is no id of a change, such as 81231-0", from);
    (void)snprintf(watch->after, sizeof watch->after, "%s", from != NULL ? from : "");
    return watch->cli->arguments.count > 0 ? cli_read_word(watch->cli, 0, &watch->pattern) : 0;
}

int run_watch(struct cli *cli)
{
    struct watch watch = { .cli = cli, .client = resp_client_of(cli) };
    struct change change = { .has_key = false };

    int code = begin(&watch);
    if (code == 0)
        code = resp_client_open(watch.client);
    watch.heard_ns = os_now_ns(cli->os);
    if (code == 0)
        code = WATCH_AGAIN;
    while (code == WATCH_AGAIN) {
        code = resp_client_open_until(watch.client, watch.heard_ns + PATIENCE * cli->timeout_ns);
        if (code == 0 && watch.after[0] == '\0')
            code = find_last(&watch);
        if (code == 0)
            code = take_changes(&watch, &change);
    }
    buffer_release(&change.key);
    if (code == CLI_NOT_DONE && watch.after[0] != '\0')
        return cli_say(code, "to go on: --from %s", watch.after);
    return code;
}
