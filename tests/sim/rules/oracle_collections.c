/* What clients were told of collections. The rules know nothing of hashes, sets and lists: right is what the reference
 * says. It answers each request that writes where that commits, and each read when it is asked and after every entry until
 * its client has an answer. That must be one of these, byte by byte.
 *
 * What was committed when a read was asked, it must show: no leader answers that lacks it.
 *
 * The queue has a rule besides, which the reference might break itself:
 *
 *     S31  an entry reaches one consumer as a new one, and stays pending until somebody asks to acknowledge or delete it */
#include <assert.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/buffer.h"
#include "server/client/redis/lookup.h"
#include "server/client/redis/resp.h"
#include "tests/sim/clients/resp_words.h"
#include "tests/sim/rules/oracle_state.h"

#define ARGUMENTS_MAX 16

struct about_collections {
    uint64_t asked_ns;
    uint64_t index; /* of its entry; 0: it has not committed */
    enum collections_way way;
    int count;
    uint32_t reads;   /* as in struct collections_request */
    bool lacks_reads; /* its entry */
    bool has_ended, was_refused;
    struct buffer read;    /* the call; empty: it writes */
    struct buffer answers; /* right ones, each with a final NUL */
    size_t last;           /* the size of the newest */
    uint32_t takes;        /* a bit for each command that takes new entries out of the queue */
    /* Of its entry in the queue. */
    bool was_taken;  /* a consumer has got it as a new one */
    bool may_go;     /* somebody has asked to acknowledge or delete it */
    bool is_pending; /* in the end */
};

static struct about_collections *get(const struct oracle *oracle, uint64_t number)
{
    assert(number >= 1 && number <= oracle->collections_count);
    return &oracle->collections[number - 1];
}

__attribute__((format(printf, 4, 5))) static _Noreturn void
fail(const struct oracle *oracle, const char *rule, uint64_t number, const char *format, ...)
{
    char what[1024];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(what, sizeof what, format, arguments);
    va_end(arguments);
    trace_fail(oracle->options.trace, rule, "request %" PRIu64 " about collections %s", number,
               what);
}

static void add(struct buffer *buffer, const void *bytes, size_t size)
{
    if (!buffer_reserve(buffer, size))
        abort();
    buffer_add(buffer, bytes, size);
}

/* -- What the reference says --------------------------------------------------------------------- */

struct hearing {
    struct about_collections *request;
    struct buffer text;
    size_t before; /* the last piece */
    bool has_head; /* that of the array which a transaction is answered with */
};

static void hear(void *context, const struct kv_reply *answer)
{
    struct hearing *hearing = context;
    struct kv_reply piece = *answer;
    struct resp_printed printed;

    hearing->before = hearing->text.size;
    if (hearing->has_head) {
        hearing->has_head = false;
        return;
    }
    /* Lua has one null. */
    if (piece.type == KV_REPLY_NULL_ARRAY && hearing->request->way == COLLECTIONS_IN_SCRIPT)
        piece.type = KV_REPLY_NULL;
    resp_print(&piece, RESP_2, &printed);
    add(&hearing->text, printed.head, printed.head_size);
    if (printed.has_bytes) {
        add(&hearing->text, piece.bytes, piece.size);
        add(&hearing->text, "\r\n", 2);
    }
}

/* From now on this answer is right too. */
static void note_answer(struct hearing *hearing)
{
    struct about_collections *request = hearing->request;
    const uint8_t *end = buffer_end(&request->answers);
    const size_t size = hearing->text.size + 1;

    add(&hearing->text, "", 1);
    if (size != request->last || memcmp(end - size, buffer_front(&hearing->text), size) != 0)
        add(&request->answers, buffer_front(&hearing->text), size);
    request->last = size;
    buffer_release(&hearing->text);
}

static void read_again(const struct oracle *oracle, struct about_collections *request)
{
    struct hearing hearing = { .request = request };
    const struct kv_listener listener = { hear, &hearing };
    struct kv_op call;

    kv_op_read(buffer_front(&request->read), request->read.size, &call);
    kv_ask(oracle->reference, &call, shadow_clock_ms(oracle->shadow, oracle->ledger.last),
           &listener);
    note_answer(&hearing);
}

void collections_on_entry(struct oracle *oracle)
{
    size_t *first = &oracle->collections_first;

    while (*first < oracle->collections_count && oracle->collections[*first].has_ended)
        ++*first;
    for (size_t i = *first; i < oracle->collections_count; i++) {
        struct about_collections *request = &oracle->collections[i];
        if (!request->has_ended && request->read.size > 0)
            read_again(oracle, request);
    }
}

/* How many commands the call carries out. `has_answer`: the leader of another node's client has put the answer to its
 * script behind them. */
static int count_commands(const struct kv_op *call, bool *has_answer)
{
    struct kv_argument argument;
    struct kv_op inner = { 0 };
    size_t offset = 0;

    while (call->opcode == KV_OP_MULTI && kv_op_next(call, &offset, &argument))
        (void)kv_op_decode(argument.bytes, argument.size, &inner);
    *has_answer = inner.opcode == KV_OP_LITERAL;
    return call->opcode == KV_OP_MULTI ? (int)call->count - *has_answer : 1;
}

bool collections_apply(struct oracle *oracle, const struct entry *entry,
                       const struct kv_record *command, const struct kv_op *call)
{
    const char *mark =
        memmem(command->value, command->value_size, COLLECTIONS_MARK, strlen(COLLECTIONS_MARK));

    if (mark == NULL)
        return false;
    const uint64_t number = strtoull(mark + strlen(COLLECTIONS_MARK), NULL, 10);
    if (number == 0 || number > oracle->collections_count)
        ledger_fail_entry(oracle, entry, "S17", "is about collections, and no client asked for it");
    struct about_collections *request = get(oracle, number);
    if (request->index != 0 || request->was_refused)
        fail(oracle, "S17", number, "commits at %" PRIu64 ", and %s", entry->index,
             request->was_refused ? "was refused" : "has done so before");
    struct hearing hearing = { .request = request, .has_head = call->opcode == KV_OP_MULTI };
    const struct kv_listener listener = { hear, &hearing };
    bool has_answer;

    calls_apply_to_reference(oracle, call, &listener);
    request->index = entry->index;
    request->lacks_reads = count_commands(call, &has_answer) < request->count;
    if (has_answer)
        hearing.text.size = hearing.before;
    note_answer(&hearing);
    return true;
}

/* -- The queue ----------------------------------------------------------------------------------- */

/* Reads the id of an entry: "17-0" is that of request 17. NULL: these bytes are none. */
static struct about_collections *entry_of(const struct oracle *oracle, const char *text)
{
    char *end;
    const uint64_t number = strtoull(text, &end, 10);

    if (end == text || strncmp(end, "-0", 2) != 0 || strchr(" \r", end[2]) == NULL)
        return NULL;
    return number >= 1 && number <= oracle->collections_count ? get(oracle, number) : NULL;
}

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static void note_queue_asked(struct oracle *oracle, struct about_collections *request,
                             const struct collections_request *asked)
{
    for (int i = 0; i < asked->count; i++) {
        const char *words = asked->commands[i], *word = words;
        request->takes |= (uint32_t)begins_with(words, "XREADGROUP") << i;
        if (begins_with(words, "XTRIM " COLLECTIONS_QUEUE)) {
            uint64_t least = strtoull(strrchr(words, ' '), NULL, 10);
            if (least > oracle->queue_trimmed)
                oracle->queue_trimmed = least;
        }
        if (!begins_with(words, "XACK") && !begins_with(words, "XDEL"))
            continue;
        while ((word = strchr(word, ' ')) != NULL) {
            struct about_collections *entry = entry_of(oracle, ++word);
            if (entry != NULL)
                entry->may_go = true;
        }
    }
}

/* `answer` has entries that a consumer gets as new ones; it ends with a line. */
static void note_taken(const struct oracle *oracle, const uint8_t *answer, size_t size)
{
    const char *line = (const char *)answer, *end = line + size;

    for (; line < end; line = (const char *)memchr(line, '\n', (size_t)(end - line)) + 1) {
        struct about_collections *entry = entry_of(oracle, line);
        if (entry == NULL)
            continue;
        if (entry->was_taken)
            fail(oracle, "S31", (uint64_t)(entry - oracle->collections) + 1,
                 "has put an entry into the queue that two consumers get as a new one");
        entry->was_taken = true;
    }
}

static void note_pending(void *context, const struct kv_reply *answer)
{
    char text[24];

    if (answer->type != KV_REPLY_BYTES || answer->size >= sizeof text)
        return;
    (void)snprintf(text, sizeof text, "%.*s\r", (int)answer->size, (const char *)answer->bytes);
    struct about_collections *entry = entry_of(context, text);
    if (entry != NULL)
        entry->is_pending = true;
}

void collections_check_end(struct oracle *oracle)
{
    static const uint8_t lowest[16] = { 0 };
    const struct kv_listener listener = { note_pending, oracle };
    uint8_t highest[16], bytes[128];

    memset(highest, 0xff, sizeof highest);
    const struct kv_argument arguments[] = {
        { (const uint8_t *)COLLECTIONS_QUEUE, strlen(COLLECTIONS_QUEUE) },
        { (const uint8_t *)"g", 1 },
        { lowest, sizeof lowest },
        { highest, sizeof highest },
    };
    struct kv_op call = {
        .opcode = KV_OP_XPENDING, .numbers = { INT32_MAX, 0 }, .count = 4, .arguments = bytes
    };
    for (int i = 0; i < 4; i++)
        call.arguments_size += kv_argument_encode(&arguments[i], bytes + call.arguments_size);
    for (uint32_t i = 0; i < 2 && oracle->reference != NULL; i++) {
        call.database = COLLECTIONS_DATABASE + i;
        kv_ask(oracle->reference, &call, 0, &listener);
    }
    for (uint64_t i = 1; i <= oracle->collections_count; i++) {
        const struct about_collections *entry = get(oracle, i);
        if (entry->was_taken && !entry->may_go && !entry->is_pending && i >= oracle->queue_trimmed)
            fail(oracle, "S31", i,
                 "has put an entry into the queue that a consumer has got, and that is lost");
    }
}

/* -- What clients tell --------------------------------------------------------------------------- */

/* As the product reads it: in no other way would the words be a call. */
static void make_call(const struct collections_request *asked, struct buffer *call)
{
    struct kv_argument arguments[ARGUMENTS_MAX];
    struct command_input input = { .arguments = arguments,
                                   .key_max = KV_KEY_SIZE_MAX,
                                   .value_max = KV_VALUE_SIZE_MAX,
                                   .database = asked->database,
                                   .level = ENTRY_LEVEL_KNOWN };
    struct command_scratch scratch = { 0 };
    struct request request = { 0 };

    for (const char *word = asked->commands[0]; *word != '\0'; input.count++) {
        const uint32_t size = (uint32_t)strcspn(word, " ");
        assert(input.count < ARGUMENTS_MAX);
        arguments[input.count] = (struct kv_argument){ (const uint8_t *)word, size };
        word += size + (word[size] == ' ');
    }
    const char *error = command_make(command_find(&arguments[0]), &input, &scratch, &request);
    assert(error == NULL);
    if (!buffer_reserve(call, kv_op_size(&request.op)))
        abort();
    kv_op_encode(&request.op, buffer_end(call));
    buffer_added(call, kv_op_size(&request.op));
    command_scratch_release(&scratch);
}

void oracle_collections_asked(struct oracle *oracle, const struct collections_request *asked)
{
    struct memory *before = memory_enter(NULL);

    assert(asked->number == oracle->collections_count + 1);
    oracle->collections = oracle_grow(oracle->collections, oracle->collections_count,
                                      &oracle->collections_capacity, sizeof *oracle->collections);
    struct about_collections *request = &oracle->collections[oracle->collections_count++];
    *request = (struct about_collections){ .asked_ns = oracle_now_ns(oracle),
                                           .way = asked->way,
                                           .count = asked->count,
                                           .reads = asked->reads };
    note_queue_asked(oracle, request, asked);
    if (asked->way == COLLECTIONS_ALONE && asked->reads != 0) {
        make_call(asked, &request->read);
        if (oracle->reference != NULL)
            read_again(oracle, request);
    }
    memory_enter(before);
}

static void end(struct about_collections *request)
{
    request->has_ended = true;
    buffer_release(&request->read);
    buffer_release(&request->answers);
}

/* The answers to those commands that the reference has answered too, with a final NUL. A script has only what it writes in
 * the log, and so may a transaction. */
static struct buffer take_answers(const struct oracle *oracle,
                                  const struct about_collections *request, const uint8_t *answer,
                                  size_t size)
{
    const uint8_t *end = answer + size;
    struct buffer text = { 0 };

    if (request->way != COLLECTIONS_ALONE)
        answer = (const uint8_t *)memchr(answer, '\n', size) + 1;
    for (int i = 0; i < request->count; i++) {
        size = resp_whole(answer, (size_t)(end - answer));
        if (!request->lacks_reads || (request->reads >> i & 1) == 0)
            add(&text, answer, size);
        if ((request->takes >> i & 1) != 0)
            note_taken(oracle, answer, size);
        answer += size;
    }
    add(&text, "", 1);
    return text;
}

void oracle_collections_answered(struct oracle *oracle, uint64_t number, const uint8_t *answer,
                                 size_t size)
{
    struct memory *before = memory_enter(NULL);
    struct about_collections *request = get(oracle, number);
    const uint8_t *right = buffer_front(&request->answers), *last = right;
    const uint8_t *all_end = buffer_end(&request->answers);

    if (request->read.size == 0 && request->index == 0)
        fail(oracle, "S15", number, "is answered, and has not committed");
    struct buffer text = take_answers(oracle, request, answer, size);
    const char *told = (const char *)buffer_front(&text);
    while (right < all_end && strcmp((const char *)right, told) != 0) {
        last = right;
        right += strlen((const char *)right) + 1;
    }
    if (right == all_end)
        fail(oracle, "S16", number, "is answered\n%s\nRight would be, at last,\n%s", told,
             (const char *)last);
    buffer_release(&text);
    end(request);
    memory_enter(before);
}

void oracle_collections_ended(struct oracle *oracle, uint64_t number, enum exec_end how)
{
    struct memory *before = memory_enter(NULL);
    struct about_collections *request = get(oracle, number);

    request->was_refused = how == EXEC_REFUSED;
    if (request->was_refused && request->index != 0)
        fail(oracle, "S17", number, "was refused, and has committed");
    end(request);
    memory_enter(before);
}

void oracle_collections_unknown(const struct oracle *oracle, int node, uint64_t number)
{
    if (!unknown_may_be(oracle, node, false, get(oracle, number)->asked_ns))
        fail(oracle, "S29", number,
             "has an unknown outcome, says a node that lives and has the log");
}

void collections_release(struct oracle *oracle)
{
    for (size_t i = 0; i < oracle->collections_count; i++)
        end(&oracle->collections[i]);
    free(oracle->collections);
}
