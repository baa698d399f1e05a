/* The commands for keys and values. escape.h converts these from and to text. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/cli.h"
#include "cli/keys/run.h"
#include "cli/keys/scan.h"
#include "cli/resp/resp_client.h"
#include "cli/resp/word_list.h"
#include "cli/terminal/escape.h"

#define VALUE_SIZE_MAX (64u << 20) /* the highest limit that a node can have (ValueBytes) */

/* -- Reading arguments ------------------------------------------------------------------------- */

/* Reads all of stdin, unchanged. The caller frees `bytes`. */
static int read_input(struct resp_word *value, char **bytes)
{
    size_t size = 0, capacity = 1 << 16;

    if (isatty(STDIN_FILENO) == 1)
        (void)cli_say(0, "type the value; Ctrl-D at the beginning of a line ends it");
    *bytes = malloc(capacity);
    while (*bytes != NULL && size <= VALUE_SIZE_MAX) {
        size_t count = fread(*bytes + size, 1, capacity - size, stdin);
        size += count;
        if (count == 0 ||
            feof(stdin) != 0) /* another fread() from a terminal would wait for more input */
            break;
        if (size < capacity)
            continue;
        char *larger = realloc(*bytes, capacity *= 2);
        if (larger == NULL)
            abort();
        *bytes = larger;
    }
    if (*bytes == NULL)
        abort();
    *value = (struct resp_word){ *bytes, size };
    if (size > VALUE_SIZE_MAX)
        return cli_say(CLI_MISUSED, "a value has at most %u bytes", VALUE_SIZE_MAX);
    return ferror(stdin) ? cli_say(CLI_MISUSED, "cannot read the value from stdin") : 0;
}

/* The value is argument `i`, or all of stdin without that argument. */
static int read_value(struct cli *cli, int i, struct resp_word *value, char **bytes)
{
    *bytes = NULL;
    if (i >= cli->arguments.count && cli->reads_lines)
        return cli_say(CLI_MISUSED, "the value is missing");
    return i < cli->arguments.count ? cli_read_word(cli, i, value) : read_input(value, bytes);
}

#define MS_TEXT_MAX 24
#define ID_TEXT_MAX 44 /* of an entry of a stream */

/* Writes the words of the request that set the expiry of --ttl. Returns how many there are; -1
 * after printing that it is not a time. */
static int read_ttl(struct cli *cli, struct resp_word words[static 2], char text[MS_TEXT_MAX])
{
    const char *ttl = cli_value(cli, OPTION_TTL);
    uint64_t ms;

    if (ttl == NULL)
        return 0;
    if (!arguments_seconds(ttl, &ms) || ms == 0) {
        (void)cli_say(CLI_MISUSED, "--ttl: '%s' is no number of seconds above 0", ttl);
        return -1;
    }
    words[0] = (struct resp_word)RESP_WORD("PX");
    words[1] = (struct resp_word){ text, (size_t)snprintf(text, MS_TEXT_MAX, "%" PRIu64, ms) };
    return 2;
}

static int say_no_key(void)
{
    return cli_say(CLI_NO, "there is no such key");
}

/* -- Printing ---------------------------------------------------------------------------------- */

/* Refuses --raw on a terminal, which would obey control characters in the data. */
static int check_raw(const struct cli *cli)
{
    if (cli_value(cli, OPTION_RAW) != NULL && cli->terminal.is_output)
        return cli_say(CLI_MISUSED, "--raw is not for a terminal: send the output to a file");
    return 0;
}

static void end_item(const struct cli *cli)
{
    (void)putchar(cli_value(cli, OPTION_NULL) != NULL ? '\0' : '\n');
}

/* Prints "never", or the seconds to live. */
static void print_ttl(int64_t ttl_ms)
{
    if (ttl_ms < 0)
        printf("never");
    else
        printf("%" PRId64 ".%03d", ttl_ms / 1000, (int)(ttl_ms % 1000));
}

static void print_facts(const struct cli *cli, const struct scan_item *item)
{
    printf("%" PRIu64 " ", item->version);
    print_ttl(item->ttl_ms);
    if (item->type != SCAN_STRING) {
        (void)putchar(' ');
        cli_print_word(cli, item->name, item->name_size);
    }
    for (size_t at = 0; item->type == SCAN_STREAM && at < item->value_size;) {
        const struct resp_word word = word_list_next(item->value, &at);
        (void)putchar(' ');
        cli_print_word(cli, word.bytes, word.size);
    }
    if (item->type != SCAN_SET && item->type != SCAN_STREAM) {
        (void)putchar(' ');
        cli_print_word(cli, item->value, item->value_size);
    }
    end_item(cli);
}

/* -- The commands ------------------------------------------------------------------------------ */

static int get_long(struct cli *cli, const struct resp_word *key)
{
    const struct resp_word words[] = { RESP_WORD("RAFTKV.GETV"), *key };
    struct resp_reply reply, parts[3];

    int code = resp_client_call(cli, false, 2, words, &reply);
    if (code != 0)
        return code;
    if (reply.type != RESP_REPLY_ARRAY)
        return say_no_key();
    if (!resp_client_read_many(resp_client_of(cli), 3, parts))
        return cli_say(CLI_NOT_DONE, "the node went away while it answered: try again");
    print_facts(cli, &(struct scan_item){ .value = parts[0].bytes,
                                          .value_size = parts[0].size,
                                          .version = (uint64_t)parts[1].number,
                                          .ttl_ms = parts[2].number });
    return CLI_DONE;
}

int run_get(struct cli *cli)
{
    struct resp_reply reply;
    struct resp_word key;

    int code = check_raw(cli);
    if (code == 0)
        code = cli_read_word(cli, 0, &key);
    if (code == 0 && cli_value(cli, OPTION_LONG) != NULL)
        return get_long(cli, &key);
    if (code == 0)
        code =
            resp_client_call(cli, false, 2, (struct resp_word[]){ RESP_WORD("GET"), key }, &reply);
    if (code != 0)
        return code;
    if (reply.type != RESP_REPLY_BULK)
        return say_no_key();
    if (cli_value(cli, OPTION_RAW) != NULL) {
        (void)fwrite(reply.bytes, 1, reply.size, stdout);
        return CLI_DONE;
    }
    escape_print(stdout, reply.bytes, reply.size, cli->terminal.is_ascii);
    (void)putchar('\n');
    return CLI_DONE;
}

int run_set(struct cli *cli)
{
    struct resp_word words[5] = { RESP_WORD("SET") };
    char ttl[MS_TEXT_MAX], *input = NULL;
    struct resp_reply reply;

    int ttl_words = read_ttl(cli, words + 3, ttl);
    int code = ttl_words < 0 ? CLI_MISUSED : cli_read_word(cli, 0, &words[1]);
    if (code == 0)
        code = read_value(cli, 1, &words[2], &input);
    if (code == 0)
        code = resp_client_call(cli, true, 3 + ttl_words, words, &reply);
    if (code == 0)
        printf("OK\n");
    free(input);
    return code;
}

int run_cas(struct cli *cli)
{
    struct resp_word words[6] = { RESP_WORD("RAFTKV.CAS") };
    char ttl[MS_TEXT_MAX], *input = NULL;
    const char *version = cli->arguments.words[1];
    struct resp_reply reply;
    uint64_t number;

    if (!arguments_number(version, 0, INT64_MAX, &number))
        return cli_say(CLI_MISUSED, "'%s' is no version: get --long prints it; 0: no such key",
                       version);
    words[2] = (struct resp_word){ version, strlen(version) };
    int ttl_words = read_ttl(cli, words + 4, ttl);
    int code = ttl_words < 0 ? CLI_MISUSED : cli_read_word(cli, 0, &words[1]);
    if (code == 0)
        code = read_value(cli, 2, &words[3], &input);
    if (code == 0)
        code = resp_client_call(cli, true, 4 + ttl_words, words, &reply);
    if (code == 0)
        printf("OK %" PRId64 "\n", reply.number);
    free(input);
    return code;
}

/* Writes the element whose words are the arguments, and then the key's expiry. Prints the id of an
 * entry of a stream, which may be new. */
static int put_element(struct cli *cli, const char *command)
{
    const int count = 1 + cli->arguments.count;
    struct resp_word *words = calloc((size_t)count, sizeof *words), unit_and_ms[2];
    char ttl[MS_TEXT_MAX], told[ID_TEXT_MAX] = "OK";
    struct resp_reply reply;

    if (words == NULL)
        abort();
    words[0] = (struct resp_word){ command, strlen(command) };
    const int ttl_words = read_ttl(cli, unit_and_ms, ttl);
    int code = ttl_words < 0 ? CLI_MISUSED : 0;
    for (int i = 1; i < count && code == 0; i++)
        code = cli_read_word(cli, i - 1, &words[i]);
    if (code == 0)
        code = resp_client_call(cli, true, count, words, &reply);
    if (code == 0 && reply.type == RESP_REPLY_BULK)
        (void)snprintf(told, sizeof told, "%.*s", (int)reply.size, (const char *)reply.bytes);
    if (code == 0 && ttl_words > 0)
        code = resp_client_call(
            cli, true, 3, (struct resp_word[]){ RESP_WORD("PEXPIRE"), words[1], unit_and_ms[1] },
            &reply);
    if (code == 0)
        printf("%s\n", told);
    free(words);
    return code;
}

int run_hset(struct cli *cli)
{
    return put_element(cli, "HSET");
}

int run_sadd(struct cli *cli)
{
    return put_element(cli, "SADD");
}

int run_rpush(struct cli *cli)
{
    return put_element(cli, "RPUSH");
}

int run_zadd(struct cli *cli)
{
    return put_element(cli, "ZADD");
}

int run_xadd(struct cli *cli)
{
    return put_element(cli, "XADD");
}

int run_del(struct cli *cli)
{
    struct resp_reply reply;
    struct resp_word key;
    int64_t deleted = 0;

    for (int i = 0; i < cli->arguments.count; i++) {
        int code = cli_read_word(cli, i, &key);
        if (code == 0)
            code = resp_client_call(cli, true, 2, (struct resp_word[]){ RESP_WORD("DEL"), key },
                                    &reply);
        if (code != 0)
            return code;
        deleted += reply.number;
    }
    printf("%" PRId64 "\n", deleted);
    return deleted > 0 ? CLI_DONE : CLI_NO;
}

static int get_ttl(struct cli *cli, const struct resp_word *key)
{
    struct resp_reply reply;

    int code =
        resp_client_call(cli, false, 2, (struct resp_word[]){ RESP_WORD("PTTL"), *key }, &reply);
    if (code != 0)
        return code;
    if (reply.number == -2)
        return say_no_key();
    print_ttl(reply.number);
    (void)putchar('\n');
    return CLI_DONE;
}

int run_ttl(struct cli *cli)
{
    const char *time = cli->arguments.count > 1 ? cli->arguments.words[1] : NULL;
    struct resp_word words[3] = { RESP_WORD("PEXPIRE") };
    struct resp_reply reply;
    char text[MS_TEXT_MAX];
    uint64_t ms = 0;

    int code = cli_read_word(cli, 0, &words[1]);
    if (code != 0)
        return code;
    if (time == NULL)
        return get_ttl(cli, &words[1]);
    bool is_never = strcmp(time, "never") == 0;
    if (!is_never && (!arguments_seconds(time, &ms) || ms == 0))
        return cli_say(CLI_MISUSED, "'%s' is no number of seconds above 0, and not 'never'", time);
    if (is_never)
        words[0] = (struct resp_word)RESP_WORD("PERSIST");
    words[2] = (struct resp_word){ text, (size_t)snprintf(text, sizeof text, "%" PRIu64, ms) };
    code = resp_client_call(cli, true, is_never ? 2 : 3, words, &reply);
    if (code != 0)
        return code;
    bool was_changed = reply.number != 0;
    if (!was_changed && is_never) { /* the key may exist without an expiry */
        code = resp_client_call(cli, false, 2, (struct resp_word[]){ RESP_WORD("PTTL"), words[1] },
                                &reply);
        if (code != 0)
            return code;
        was_changed = reply.number == -1;
    }
    if (!was_changed)
        return say_no_key();
    printf("OK\n");
    return CLI_DONE;
}

static void print_key(void *context, const struct scan_item *item)
{
    const struct cli *cli = context;
    const bool has_facts = item->value != NULL || item->name != NULL;

    if (item->key_size == 0 && has_facts)
        (void)fputs("\"\"", stdout); /* without the quotes, the version would be read as the key */
    else
        cli_print_word(cli, item->key, item->key_size);
    if (!has_facts) {
        end_item(cli);
        return;
    }
    (void)putchar(' ');
    print_facts(cli, item);
}

int run_scan(struct cli *cli)
{
    struct scan keys = { .wants_values = cli_value(cli, OPTION_LONG) != NULL,
                         .is_polite = true,
                         .visit = print_key,
                         .context = cli,
                         .file = stdout };
    struct resp_word pattern = { NULL, 0 };

    int code = check_raw(cli);
    if (code == 0 && cli->arguments.count > 0)
        code = cli_read_word(cli, 0, &pattern);
    if (code != 0)
        return code;
    keys.pattern = pattern.bytes;
    keys.pattern_size = pattern.size;
    return scan_keys(cli, &keys);
}
