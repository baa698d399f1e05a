#include "tests/sim/clients/resp_client.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/clients/resp_words.h"
#include "tests/sim/clients/wire.h"

#define READ_SIZE 4096u
#define TEXT_MAX 2048u

enum asked { ASKED_NOTHING, ASKED_WATCH, ASKED_EXEC, ASKED_SCAN, ASKED_COLLECTIONS };

struct bytes {
    uint8_t *bytes;
    size_t size, capacity;
};

struct resp_client {
    struct resp_client_options options;
    struct net_end *end; /* NULL: there is no connection */
    struct wire *wire;   /* what encrypts it; or NULL */
    int node;
    struct bytes out, in;
    size_t handed; /* bytes of `out` that the network has taken */

    enum asked asked;
    struct oracle_watch watch; /* count 0: nothing is watched */
    bool is_watch_refused;     /* since the last EXEC of this connection */
    bool must_not_run;         /* what is asked is an EXEC after that */
    struct op ops[EXEC_OPS_MAX];
    int op_count;
    int words; /* that come before the answer: to SELECT, MULTI and what follows it */
    struct oracle_scan *scan; /* NULL: none is under way */
    uint64_t cursor;
    char scanned[OP_KEY_MAX]; /* a key in its database */
    uint64_t request;         /* about collections: its number */
};

struct resp_client *resp_client_new(const struct resp_client_options *options)
{
    struct resp_client *client = calloc(1, sizeof *client);

    if (client == NULL)
        abort();
    client->options = *options;
    return client;
}

void resp_client_free(struct resp_client *client)
{
    if (client == NULL)
        return;
    if (client->end != NULL)
        net_close(client->end);
    wire_free(client->wire);
    oracle_scan_free(client->scan);
    free(client->out.bytes);
    free(client->in.bytes);
    free(client);
}

/* -- Ends ---------------------------------------------------------------------------------------- */

__attribute__((format(printf, 2, 3))) static _Noreturn void fail(const struct resp_client *client,
                                                                 const char *format, ...)
{
    char what[160];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    int size = client->in.size < 80 ? (int)client->in.size : 80;
    trace_fail(client->options.trace, "S24", "client %d, connection to n%d: %s; there is '%.*s'",
               client->options.number, client->node, what, size, (const char *)client->in.bytes);
}

static void drop_scan(struct resp_client *client)
{
    oracle_scan_free(client->scan);
    client->scan = NULL;
}

/* What was asked for is over, and the oracle knows it. */
static void end_asked(struct resp_client *client, enum exec_end end)
{
    trace_line(client->options.trace, -1, "client %d of n%d: %s", client->options.number,
               client->node, exec_end_name(end));
    client->asked = ASKED_NOTHING;
}

static void end_exec(struct resp_client *client, const struct exec_outcome *outcome)
{
    client->watch.count = 0;
    oracle_exec_answered(client->options.oracle, client->ops[0].number, outcome);
}

/* Without an answer. What was not handed over whole has certainly no effect. */
static enum exec_end give_up(struct resp_client *client)
{
    enum exec_end end = client->handed < client->out.size ? EXEC_REFUSED : EXEC_UNKNOWN;

    if (client->asked == ASKED_EXEC)
        end_exec(client, &(struct exec_outcome){ .end = end });
    else if (client->asked == ASKED_COLLECTIONS)
        oracle_collections_ended(client->options.oracle, client->request, end);
    end_asked(client, end);
    return end;
}

static void close_connection(struct resp_client *client)
{
    if (client->end != NULL)
        net_close(client->end);
    wire_free(client->wire);
    client->end = NULL;
    client->wire = NULL;
    client->in.size = client->out.size = client->handed = 0;
    client->watch.count = 0;
    client->is_watch_refused = false;
}

void resp_client_hang_up(struct resp_client *client)
{
    if (client->asked != ASKED_NOTHING)
        (void)give_up(client);
    close_connection(client);
}

static void end_and_tell(struct resp_client *client, enum exec_end end)
{
    end_asked(client, end);
    if (client->handed < client->out.size)
        close_connection(client); /* it was refused before it was whole */
    client->options.ended(client->options.context, end);
}

static void on_lost(struct resp_client *client)
{
    if (client->asked == ASKED_NOTHING) {
        close_connection(client);
        return;
    }
    enum exec_end end = give_up(client);
    close_connection(client);
    client->options.ended(client->options.context, end);
}

/* -- Answers ------------------------------------------------------------------------------------- */

/* What an error says about the effect of what was asked. */
static enum exec_end meaning_of(const struct resp_client *client, const struct text_reply *reply)
{
    switch (reply->kind) {
    case TEXT_REPLY_TIMEOUT:
        return EXEC_UNKNOWN;
    case TEXT_REPLY_UNAVAILABLE:
    case TEXT_REPLY_BUSY:
    case TEXT_REPLY_NO_SPACE:
    case TEXT_REPLY_TOO_LARGE:
    case TEXT_REPLY_REFUSED:
        return EXEC_REFUSED;
    case TEXT_REPLY_BROKEN:
        fail(client, "%s", reply->why);
    default:
        fail(client, "%s is no answer to this", text_reply_name(reply->kind));
    }
}

static struct outcome outcome_of(const struct resp_client *client, const struct text_reply *reply)
{
    struct outcome outcome = { .connection = net_connection(client->end) };

    switch (reply->kind) {
    case TEXT_REPLY_OK:
        outcome.type = OUTCOME_STORED;
        outcome.version = reply->number[0];
        break;
    case TEXT_REPLY_DELETED:
        outcome.type = OUTCOME_DELETED;
        break;
    case TEXT_REPLY_NOT_FOUND:
        outcome.type = OUTCOME_NONE;
        break;
    case TEXT_REPLY_VERSION_DIFFERS:
        outcome.type = OUTCOME_DIFFERS;
        outcome.version = reply->number[0];
        break;
    case TEXT_REPLY_VALUE:
    case TEXT_REPLY_META:
        outcome.type = OUTCOME_VALUE;
        outcome.version = reply->kind == TEXT_REPLY_META ? reply->number[0] : 0;
        outcome.value_size = (uint32_t)reply->number[reply->kind == TEXT_REPLY_META ? 2 : 0];
        outcome.written_by = op_of_value(reply->value, outcome.value_size);
        break;
    default:
        fail(client, "%s is no answer within a transaction", text_reply_name(reply->kind));
    }
    return outcome;
}

/* OK to SELECT and MULTI, and QUEUED to each of what follows; of an error among them, the last answer will say what it
 * means. */
static size_t take_word(struct resp_client *client)
{
    struct text_reply reply;

    resp_reply_parse(client->in.bytes, client->in.size, RESP_ANY, &reply);
    if (reply.kind == TEXT_REPLY_PARTIAL)
        return 0;
    if (reply.kind != TEXT_REPLY_PRODUCT)
        (void)meaning_of(client, &reply);
    client->words--;
    return reply.used;
}

static void check_not_run(const struct resp_client *client, bool has_run)
{
    if (has_run)
        trace_fail(client->options.trace, "S35",
                   "client %d: its WATCH was refused, and EXEC has run", client->options.number);
}

static size_t take_exec(struct resp_client *client, enum exec_end *end)
{
    struct exec_outcome outcome = { .connection = net_connection(client->end) };
    struct text_reply parts[EXEC_OPS_MAX], reply;

    resp_exec_parse(client->in.bytes, client->in.size, client->ops, client->op_count, parts,
                    &reply);
    if (reply.kind == TEXT_REPLY_PARTIAL)
        return 0;
    if (reply.kind == TEXT_REPLY_OK)
        for (int i = 0; i < client->op_count; i++)
            outcome.parts[i] = outcome_of(client, &parts[i]);
    else
        outcome.end =
            reply.kind == TEXT_REPLY_NOT_FOUND ? EXEC_CHANGED : meaning_of(client, &reply);
    if (client->must_not_run) {
        check_not_run(client, outcome.end == EXEC_DONE);
        outcome.end = EXEC_REFUSED;
    }
    if (outcome.end == EXEC_UNKNOWN)
        oracle_told_unknown(client->options.oracle, client->node, false, client->ops[0].number);
    end_exec(client, &outcome);
    *end = outcome.end;
    return reply.used;
}

static size_t take_watch(struct resp_client *client, enum exec_end *end)
{
    struct text_reply reply;

    resp_reply_parse(client->in.bytes, client->in.size, RESP_ANY, &reply);
    if (reply.kind == TEXT_REPLY_PARTIAL)
        return 0;
    *end = reply.kind == TEXT_REPLY_PRODUCT ? EXEC_DONE : meaning_of(client, &reply);
    if (*end == EXEC_DONE)
        oracle_watch_answered(client->options.oracle, &client->watch);
    else
        client->watch.count = 0;
    client->is_watch_refused |= *end != EXEC_DONE;
    return reply.used;
}

static size_t take_scan(struct resp_client *client, enum exec_end *end)
{
    struct text_reply reply;
    struct resp_keys keys;
    const uint8_t *key;
    size_t key_size;

    resp_scan_parse(client->in.bytes, client->in.size, &client->cursor, &keys, &reply);
    if (reply.kind == TEXT_REPLY_PARTIAL)
        return 0;
    *end = reply.kind == TEXT_REPLY_OK ? EXEC_DONE : meaning_of(client, &reply);
    if (*end != EXEC_DONE)
        return reply.used;
    while (resp_next_key(&keys, &key, &key_size)) {
        bool is_hash = key_size == strlen(OP_HASH) && memcmp(key, OP_HASH, key_size) == 0;
        if (!is_hash)
            oracle_scan_shows(client->scan, key, key_size);
        if (op_is_field(client->scanned))
            (void)resp_next_key(&keys, &key, &key_size); /* its value */
    }
    if (client->cursor == 0) {
        oracle_scan_ends(client->scan);
        drop_scan(client);
    }
    return reply.used;
}

static size_t take_collections(struct resp_client *client, enum exec_end *end)
{
    static const char unknown[] = "-UNKNOWN";
    struct oracle *oracle = client->options.oracle;
    const uint8_t *bytes = client->in.bytes;
    const size_t size = resp_whole(bytes, client->in.size);
    struct text_reply reply;

    if (size == 0)
        return 0;
    if (client->must_not_run && *bytes == '*') {
        check_not_run(client, bytes[1] != '-');
        *end = EXEC_REFUSED;
        oracle_collections_ended(oracle, client->request, *end);
        return size;
    }
    if (*bytes != '-' && *bytes != 'E') {
        oracle_collections_answered(oracle, client->request, bytes, size);
        return size;
    }
    trace_line(client->options.trace, -1, "client %d of n%d: %.*s", client->options.number,
               client->node, (int)size - 2, (const char *)bytes);
    resp_reply_parse(bytes, size, RESP_ANY, &reply);
    *end = meaning_of(client, &reply);
    if (size > strlen(unknown) && memcmp(bytes, unknown, strlen(unknown)) == 0)
        oracle_collections_unknown(oracle, client->node, client->request);
    oracle_collections_ended(oracle, client->request, *end);
    return size;
}

/* Before it ends a connection, a node may say why. */
static size_t take_unasked(const struct resp_client *client)
{
    struct text_reply reply;

    resp_reply_parse(client->in.bytes, client->in.size, RESP_ANY, &reply);
    if (reply.kind == TEXT_REPLY_PARTIAL)
        return 0;
    (void)meaning_of(client, &reply);
    return reply.used;
}

/* The reply at the front of what has come, if it is whole. Returns its size; `is_last`: and that ends what was asked,
 * with `end`. */
static size_t take_reply(struct resp_client *client, enum exec_end *end, bool *is_last)
{
    *is_last = client->words == 0;
    if (!*is_last)
        return take_word(client);
    switch (client->asked) {
    case ASKED_WATCH:
        return take_watch(client, end);
    case ASKED_EXEC:
        return take_exec(client, end);
    case ASKED_SCAN:
        return take_scan(client, end);
    case ASKED_COLLECTIONS:
        return take_collections(client, end);
    case ASKED_NOTHING:
        break;
    }
    return take_unasked(client);
}

static void take_replies(struct resp_client *client)
{
    while (client->in.size > 0) {
        enum exec_end end = EXEC_DONE;
        bool is_last;
        size_t used = take_reply(client, &end, &is_last);
        if (used == 0)
            return;
        client->in.size -= used;
        memmove(client->in.bytes, client->in.bytes + used, client->in.size);
        if (is_last && client->asked != ASKED_NOTHING) {
            end_and_tell(client, end);
            return;
        }
    }
}

/* -- The connection ------------------------------------------------------------------------------ */

static void reserve(struct bytes *buffer, size_t size)
{
    if (buffer->size + size <= buffer->capacity)
        return;
    buffer->capacity = 2 * (buffer->size + size);
    buffer->bytes = realloc(buffer->bytes, buffer->capacity);
    if (buffer->bytes == NULL)
        abort();
}

static void receive(struct resp_client *client)
{
    for (;;) {
        reserve(&client->in, READ_SIZE);
        ptrdiff_t count =
            wire_recv(client->wire, client->end, client->in.bytes + client->in.size, READ_SIZE);
        if (count == -EAGAIN)
            break;
        if (count <= 0) {
            take_replies(client);
            on_lost(client);
            return;
        }
        client->in.size += (size_t)count;
    }
    take_replies(client);
}

static void send_out(struct resp_client *client)
{
    if (client->end == NULL || net_state(client->end) != NET_OPEN)
        return;
    while (client->handed < client->out.size) {
        struct iovec part = { client->out.bytes + client->handed,
                              client->out.size - client->handed };
        ptrdiff_t count = wire_sendv(client->wire, client->end, &part, 1);
        if (count <= 0)
            return; /* full, or lost: both are heard of */
        client->handed += (size_t)count;
    }
}

static void on_change(void *owner, struct net_end *end)
{
    struct resp_client *client = owner;

    if (net_state(end) == NET_CONNECTING)
        return;
    if (net_state(end) == NET_FAILED && net_readable(end) <= 1) {
        on_lost(client);
        return;
    }
    send_out(client);
    receive(client);
    if (wire_has_opened(client->wire, client->end))
        send_out(client);
}

void resp_client_turn_to(struct resp_client *client, int node, uint16_t port)
{
    assert(client->asked == ASKED_NOTHING);
    if (client->end != NULL && client->node == node)
        return;
    close_connection(client);
    client->node = node;
    if (client->options.is_encrypted)
        client->wire = wire_new();
    client->end = net_connect(client->options.net, LINKS_CLIENTS, node, port, on_change, client);
}

/* -- Asking -------------------------------------------------------------------------------------- */

bool resp_client_is_busy(const struct resp_client *client)
{
    return client->asked != ASKED_NOTHING;
}

bool resp_client_watches(const struct resp_client *client)
{
    return client->watch.count > 0;
}

bool resp_client_scans(const struct resp_client *client)
{
    return client->scan != NULL;
}

/* Words of a request, as many as `count` says. */
__attribute__((format(printf, 2, 3))) static void say(struct resp_client *client,
                                                      const char *format, ...)
{
    va_list arguments;

    reserve(&client->out, TEXT_MAX);
    char *text = (char *)client->out.bytes + client->out.size;
    va_start(arguments, format);
    int size = vsnprintf(text, TEXT_MAX, format, arguments);
    va_end(arguments);
    assert(size >= 0 && (unsigned)size < TEXT_MAX);
    client->out.size += (size_t)size;
}

static void say_value(struct resp_client *client, uint64_t number, uint32_t size)
{
    reserve(&client->out, size);
    op_value(number, client->out.bytes + client->out.size, size);
    client->out.size += size;
}

static void say_op(struct resp_client *client, const struct op *op)
{
    char front[RESP_WORDS_MAX], behind[RESP_WORDS_MAX];

    resp_write_op(op, true, front, behind);
    say(client, "%s", front);
    if (op->value_size > 0)
        say_value(client, op->number, op->value_size);
    say(client, "%s", behind);
}

static void say_select(struct resp_client *client, uint32_t database)
{
    char text[RESP_WORDS_MAX];

    resp_write_select(database, text);
    say(client, "%s", text);
    client->words++;
}

static void say_key(struct resp_client *client, const char *key)
{
    char text[RESP_WORDS_MAX];

    resp_write_key(key, text);
    say(client, "%s", text);
}

static void say_exec(struct resp_client *client)
{
    say(client, "*1\r\n$4\r\nEXEC\r\n");
    client->must_not_run = client->is_watch_refused;
    client->is_watch_refused = false;
}

static void begin(struct resp_client *client, enum asked asked, uint32_t database)
{
    assert(client->asked == ASKED_NOTHING);
    assert(client->end != NULL);
    client->asked = asked;
    client->out.size = client->handed = 0;
    client->words = 0;
    client->must_not_run = false;
    say_select(client, database);
}

void resp_client_watch(struct resp_client *client, const struct oracle_watch *keys)
{
    begin(client, ASKED_WATCH, op_database(keys->keys[0]));
    client->watch = *keys;
    say(client, "*%d\r\n$5\r\nWATCH\r\n", 1 + keys->count);
    for (int i = 0; i < keys->count; i++)
        say_key(client, keys->keys[i]);
    trace_line(client->options.trace, -1, "client %d to n%d: watch %s and %d more",
               client->options.number, client->node, keys->keys[0], keys->count - 1);
    oracle_watch_asked(client->options.oracle, &client->watch);
    send_out(client);
}

void resp_client_exec(struct resp_client *client, const struct op *ops, int count)
{
    assert(count >= 1 && count <= EXEC_OPS_MAX);
    begin(client, ASKED_EXEC, op_database(ops[0].key));
    memcpy(client->ops, ops, (size_t)count * sizeof *ops);
    client->op_count = count;
    say(client, "*1\r\n$5\r\nMULTI\r\n");
    client->words += 1 + count;
    for (int i = 0; i < count; i++) {
        trace_line(client->options.trace, -1, "client %d op %" PRIu64 " to n%d: in exec, %s %s",
                   client->options.number, ops[i].number, client->node, op_type_name(ops[i].type),
                   ops[i].key);
        if (op_selects(ops, i))
            say_select(client, op_database(ops[i].key));
        say_op(client, &ops[i]);
    }
    say_exec(client);
    oracle_exec_asked(client->options.oracle, ops, count, &client->watch);
    send_out(client);
}

static int write_select(const char *key, char *source, size_t room, const char *end)
{
    return snprintf(source, room, "redis.call('select',%" PRIu32 ")%s", op_database(key), end);
}

/* The words in front of the key. */
static const char *command_of(enum op_type type, const char *key)
{
    static const char *const words[] = {
        [OP_GET] = "'get'", [OP_GETM] = "'raftkv.getv'", [OP_SET] = "'set'", [OP_DELETE] = "'del'"
    };
    static const char *const of_fields[] = { [OP_GET] = "'hget','" OP_HASH "'",
                                             [OP_SET] = "'hmset','" OP_HASH "'",
                                             [OP_DELETE] = "'hdel','" OP_HASH "'" };

    return op_is_field(key) ? of_fields[type] : words[type];
}

/* if redis.call('get',KEYS[2])~=ARGV[1] then return false end return {redis.call('del',KEYS[1],ARGV[2])} */
static void write_script(const struct op *ops, int count, const struct oracle_compare *compare,
                         char source[TEXT_MAX])
{
    int size = 0, values = 0;

    if (compare->written_by != 0) {
        size = snprintf(source, TEXT_MAX,
                        "if redis.call(%s,KEYS[%d])~=ARGV[%d] then return false end ",
                        command_of(OP_GET, compare->key), count + 1, ++values);
        size += write_select(ops[0].key, source + size, TEXT_MAX - (size_t)size, " ");
    }
    size += snprintf(source + size, TEXT_MAX - (size_t)size, "return {");
    for (int i = 0; i < count; i++) {
        if (op_selects(ops, i))
            size += write_select(ops[i].key, source + size, TEXT_MAX - (size_t)size, ",");
        size += snprintf(source + size, TEXT_MAX - (size_t)size, "redis.call(%s,KEYS[%d]",
                         command_of(ops[i].type, ops[i].key), i + 1);
        if (ops[i].value_size > 0)
            size += snprintf(source + size, TEXT_MAX - (size_t)size, ",ARGV[%d]", ++values);
        size += snprintf(source + size, TEXT_MAX - (size_t)size, "),");
    }
    size += snprintf(source + size, TEXT_MAX - (size_t)size, "}");
    assert(size < (int)TEXT_MAX);
}

static void say_argument(struct resp_client *client, const char *text)
{
    say(client, "$%zu\r\n", strlen(text));
    say(client, "%s", text);
    say(client, "\r\n");
}

static void say_value_argument(struct resp_client *client, uint64_t number, uint32_t size)
{
    say(client, "$%" PRIu32 "\r\n", size);
    say_value(client, number, size);
    say(client, "\r\n");
}

void resp_client_eval(struct resp_client *client, const struct op *ops, int count,
                      const struct oracle_compare *compare)
{
    bool compares = compare->written_by != 0;
    int keys = count + compares, values = compares;
    char source[TEXT_MAX], number[12];

    assert(count >= 1 && count <= EXEC_OPS_MAX);
    begin(client, ASKED_EXEC, op_database(compares ? compare->key : ops[0].key));
    memcpy(client->ops, ops, (size_t)count * sizeof *ops);
    client->op_count = count;
    for (int i = 0; i < count; i++)
        values += ops[i].value_size > 0;
    write_script(ops, count, compare, source);
    snprintf(number, sizeof number, "%d", keys);
    trace_line(client->options.trace, -1, "client %d op %" PRIu64 " to n%d: eval %.100s",
               client->options.number, ops[0].number, client->node, source);
    say(client, "*%d\r\n", 3 + keys + values);
    say_argument(client, "EVAL");
    say_argument(client, source);
    say_argument(client, number);
    for (int i = 0; i < count; i++)
        say_key(client, ops[i].key);
    if (compares) {
        say_key(client, compare->key);
        say_value_argument(client, compare->written_by, compare->value_size);
    }
    for (int i = 0; i < count; i++)
        if (ops[i].value_size > 0)
            say_value_argument(client, ops[i].number, ops[i].value_size);
    oracle_script_asked(client->options.oracle, ops, count, compare);
    send_out(client);
}

void resp_client_scan(struct resp_client *client, uint32_t database, uint64_t keys)
{
    char cursor[24], count[24];

    if (client->scan == NULL) {
        client->scan = oracle_scan_new(client->options.oracle, database);
        client->cursor = 0;
        op_key_join(database, (const uint8_t *)"k", 1, client->scanned);
    }
    begin(client, ASKED_SCAN, op_database(client->scanned));
    oracle_scan_asked(client->scan);
    snprintf(cursor, sizeof cursor, "%" PRIu64, client->cursor);
    snprintf(count, sizeof count, "%" PRIu64, keys);
    if (op_is_field(client->scanned))
        say(client, "*5\r\n$5\r\nHSCAN\r\n$1\r\n" OP_HASH "\r\n");
    else
        say(client, "*4\r\n$4\r\nSCAN\r\n");
    say(client, "$%zu\r\n%s\r\n$5\r\nCOUNT\r\n$%zu\r\n%s\r\n", strlen(cursor), cursor,
        strlen(count), count);
    trace_line(client->options.trace, -1, "client %d to n%d: scan %s count %s",
               client->options.number, client->node, cursor, count);
    send_out(client);
}

/* -- Collections --------------------------------------------------------------------------------- */

static void say_command(struct resp_client *client, const char *words)
{
    int count = 1;

    for (const char *sign = words; *sign != '\0'; sign++)
        count += *sign == ' ';
    say(client, "*%d\r\n", count);
    for (; count > 0; count--) {
        const int size = (int)strcspn(words, " ");
        say(client, "$%d\r\n%.*s\r\n", size, size, words);
        words += size + 1;
    }
}

/* return {redis.call('LPUSH','l1','number:7'),redis.pcall('LPOP','l2')}
 *
 * If there is no room for the first one, that ends the script, and nothing is written. */
static void say_script(struct resp_client *client, const struct collections_request *request)
{
    char source[TEXT_MAX] = "return {";
    size_t size = strlen(source);

    for (int i = 0; i < request->count; i++) {
        size += (size_t)snprintf(source + size, sizeof source - size,
                                 i == 0 ? "redis.call('" : "redis.pcall('");
        for (const char *sign = request->commands[i]; *sign != '\0'; sign++)
            size += (size_t)snprintf(source + size, sizeof source - size,
                                     *sign == ' ' ? "','" : "%c", *sign);
        size += (size_t)snprintf(source + size, sizeof source - size, "'),");
    }
    size += (size_t)snprintf(source + size, sizeof source - size, "}");
    assert(size < sizeof source);
    say(client, "*3\r\n");
    say_argument(client, "EVAL");
    say_argument(client, source);
    say_argument(client, "0");
}

void resp_client_ask_collections(struct resp_client *client,
                                 const struct collections_request *request)
{
    const bool is_exec = request->way == COLLECTIONS_IN_EXEC;

    begin(client, ASKED_COLLECTIONS, request->database);
    client->request = request->number;
    for (int i = 0; i < request->count; i++)
        trace_line(client->options.trace, -1, "client %d request %" PRIu64 " to n%d: %s",
                   client->options.number, request->number, client->node, request->commands[i]);
    if (is_exec)
        say_command(client, "MULTI");
    if (request->way == COLLECTIONS_IN_SCRIPT)
        say_script(client, request);
    for (int i = 0; i < request->count && request->way != COLLECTIONS_IN_SCRIPT; i++)
        say_command(client, request->commands[i]);
    if (is_exec) {
        say_exec(client);
        client->words += 1 + request->count;
    }
    oracle_collections_asked(client->options.oracle, request);
    send_out(client);
}
