/* Elements of lists, sorted sets and streams, for which clients wait (clients/worker.h). They have a database of their own.
 *
 *     S30  an element reaches one client at most, unless it was held (oracle_held.c); and one that was acknowledged and has reached nobody is still there,
 *          unless who was to get it never heard how its request ended
 *     S31  an entry of a stream is given to one consumer of the group as a new one, and told to that
 *          consumer's client. Each request has a consumer of its own here
 *     S37  an answer that says "there is none" is a read: it was true at some moment since it was asked for
 *
 * An element that comes for a client that has gone is put back. That must not happen to those that wait: of what is
 * taken and put back, or gone, there is no more than requests whose end is not known. None is gone if clients have heard
 * all that was sent to them, and every node has lived on and kept its store. Of a stream, each entry is pending, or its
 * group has not read it. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "kv/held.h"
#include "kv/types/stream_group.h"
#include "tests/sim/rules/oracle_state.h"

#define TAKEN_AT_ONCE 2 /* BLMPOP COUNT 2 */

static struct followed *get(struct oracle *oracle, uint64_t number)
{
    while (oracle->element_count <= number) {
        oracle->elements = oracle_grow(oracle->elements, oracle->element_count,
                                       &oracle->element_capacity, sizeof *oracle->elements);
        oracle->elements[oracle->element_count++] = (struct followed){ 0 };
    }
    return &oracle->elements[number];
}

/* Elements are "e<number>". Returns 0 for everything else. */
static uint64_t number_of(const struct kv_argument *argument)
{
    char text[24] = { 0 };

    if (argument->size < 2 || argument->size >= sizeof text || argument->bytes[0] != 'e')
        return 0;
    memcpy(text, argument->bytes + 1, argument->size - 1);
    return strtoull(text, NULL, 10);
}

/* -- What is there ------------------------------------------------------------------------------- */

/* In the order of enum lack. */
static const char *const keys[] = { "jobs0", "jobs1", "stash0", "stash1", "ranks0", "ranks1" };
static const char *const streams[] = { "log0", "log1" };
#define LACKS_AT_FIRST (((LACK_GROUP1 << 1) - 1) & ~(LACK_LOG0 | LACK_LOG1))

static void keep_number(void *context, const struct kv_reply *answer)
{
    int64_t *number = context;

    if (*number < 0 && answer->type == KV_REPLY_NUMBER)
        *number = answer->number;
}

/* The first number of an answer; -1: it has none. */
static int64_t ask(const struct oracle *oracle, enum kv_opcode opcode, const char *key,
                   int64_t about)
{
    struct kv_op call = { .opcode = opcode, .numbers = { about }, .database = ELEMENTS_DATABASE };
    int64_t number = -1;
    const struct kv_listener listener = { .on_reply = keep_number, .context = &number };

    kv_op_add(&call, (const uint8_t *)key, (uint32_t)strlen(key));
    if (opcode == KV_OP_XINFO || opcode == KV_OP_XPENDING)
        kv_op_add(&call, (const uint8_t *)"all", 3);
    kv_ask(oracle->reference, &call, 0, &listener);
    return number;
}

static uint32_t lacks_at(const struct oracle *oracle, uint64_t moment)
{
    return moment == 0 ? LACKS_AT_FIRST : oracle->lacks[moment - 1];
}

static void note_lacks(struct oracle *oracle)
{
    uint32_t lacks = 0;

    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++)
        if (ask(oracle, *keys[i] == 'r' ? KV_OP_ZCARD : KV_OP_LLEN, keys[i], 0) == 0)
            lacks |= (uint32_t)LACK_JOBS0 << i;
    for (size_t i = 0; i < sizeof streams / sizeof streams[0]; i++) {
        const int64_t unread = ask(oracle, KV_OP_XINFO, streams[i], XINFO_UNREAD);
        if (unread <= 0)
            lacks |= (uint32_t)(unread == 0 ? LACK_LOG0 : LACK_GROUP0) << i;
    }
    if (lacks == lacks_at(oracle, oracle->lack_count))
        return;
    oracle->lacks = oracle_grow(oracle->lacks, oracle->lack_count, &oracle->lack_capacity,
                                sizeof *oracle->lacks);
    oracle->lacks[oracle->lack_count++] = (uint16_t)lacks;
}

uint64_t oracle_lacks_now(const struct oracle *oracle)
{
    return oracle->lack_count;
}

bool oracle_has_lacked(const struct oracle *oracle, uint64_t since, uint32_t lacks)
{
    for (uint64_t moment = since; moment <= oracle->lack_count; moment++)
        if ((lacks_at(oracle, moment) & lacks) == lacks)
            return true;
    return false;
}

/* -- The ledger ---------------------------------------------------------------------------------- */

/* Counts what the call brings. */
static void count_brought(struct oracle *oracle, const struct entry *entry,
                          const struct kv_op *call)
{
    struct kv_argument argument;
    size_t offset = 0;

    while (
        (call->opcode == KV_OP_LPUSH || call->opcode == KV_OP_ZADD || call->opcode == KV_OP_XADD) &&
        kv_op_next(call, &offset, &argument)) {
        uint64_t number = number_of(&argument);
        if (number == 0)
            continue;
        struct followed *element = get(oracle, number);
        if (element->was_refused)
            ledger_fail_entry(oracle, entry, "S17", "brings an element that was refused");
        oracle->elements_returned += element->has_come;
        element->has_come = true;
        element->brought = oracle_users_now(oracle);
        element->judged = oracle->users_before;
    }
}

/* Whether the call is about elements. The parts of a transaction are all in one database here. */
static bool visit(struct oracle *oracle, const struct entry *entry, const struct kv_op *call)
{
    struct kv_argument argument;
    struct kv_op inner;
    size_t offset = 0;
    bool is_about = false;

    if (call->opcode != KV_OP_MULTI) {
        if (call->database == ELEMENTS_DATABASE)
            count_brought(oracle, entry, call);
        return call->database == ELEMENTS_DATABASE;
    }
    while (kv_op_next(call, &offset, &argument))
        if (kv_op_decode(argument.bytes, argument.size, &inner))
            is_about |= visit(oracle, entry, &inner);
    return is_about;
}

/* What a call is answered with. */
struct taking {
    struct oracle *oracle;
    const struct entry *entry;
    struct group_read *read;      /* NULL: it is no XREADGROUP */
    const struct kv_record *held; /* its record, if it is a held pop; or NULL */
    bool has_taken;
};

static void note_taken(void *context, const struct kv_reply *answer)
{
    struct taking *taking = context;
    const struct kv_argument bytes = { answer->bytes, answer->size };

    if (answer->type != KV_REPLY_BYTES)
        return;
    taking->has_taken = true;
    if (number_of(&bytes) == 0)
        return;
    struct followed *element = get(taking->oracle, number_of(&bytes));
    element->taken = oracle_users_now(taking->oracle);
    if (taking->held != NULL)
        held_note_taken(taking->oracle, taking->entry, taking->held, number_of(&bytes));
    if (taking->read == NULL)
        return;
    if (element->reader != 0)
        ledger_fail_entry(taking->oracle, taking->entry, "S31",
                          "gives an entry of a stream to another consumer as a new one");
    element->reader = (uint64_t)(taking->read - taking->oracle->group_reads) + 1;
    taking->read->given++;
}

/* The consumer's name is "r<number>". */
struct group_read *elements_find_read(const struct oracle *oracle, const struct kv_op *call)
{
    struct kv_argument consumer = { 0 };
    char text[24] = { 0 };
    size_t offset = 0;

    for (int i = 0; i < 4; i++)
        (void)kv_op_next(call, &offset, &consumer);
    if (consumer.size < sizeof text)
        memcpy(text, consumer.bytes, consumer.size);
    const uint64_t number = strtoull(text + 1, NULL, 10);
    return number == 0 || number > oracle->group_read_count ? NULL
                                                            : &oracle->group_reads[number - 1];
}

static struct group_read *get_read(const struct oracle *oracle, const struct entry *entry,
                                   const struct kv_op *call)
{
    struct group_read *read = elements_find_read(oracle, call);

    if (read == NULL)
        ledger_fail_entry(oracle, entry, "S17", "reads for a group, and no client asked for it");
    if (read->was_refused)
        ledger_fail_entry(oracle, entry, "S17", "reads for a group, and was refused");
    return read;
}

/* Of waits, the log has only the calls that serve them, and each is served once. */
static void check_once(struct oracle *oracle, const struct entry *entry,
                       const struct kv_record *command)
{
    for (size_t i = 0; i < SERVED_KEPT; i++)
        if (oracle->served[i].client == command->client &&
            oracle->served[i].sequence == (command->sequence & INT64_MAX))
            ledger_fail_entry(oracle, entry, "S30", "serves a wait that was served before");
    oracle->served[oracle->served_count++ % SERVED_KEPT] =
        (struct served){ command->client, command->sequence & INT64_MAX };
}

bool elements_apply(struct oracle *oracle, const struct entry *entry,
                    const struct kv_record *command, const struct kv_op *call)
{
    struct taking taking = { .oracle = oracle,
                             .entry = entry,
                             .held = kv_op_holds(call) ? command : NULL };
    const struct kv_listener listener = { .on_reply = note_taken, .context = &taking };

    if (!visit(oracle, entry, call))
        return false;
    if (call->opcode == KV_OP_XREADGROUP)
        taking.read = get_read(oracle, entry, call);
    if (kv_op_has_flag(call, OP_RELEASES))
        held_note_release(oracle, entry, command);
    calls_apply_record(oracle, command, &listener);
    note_lacks(oracle);
    if (is_of_wait(command) && taking.has_taken)
        check_once(oracle, entry, command);
    return true;
}

/* -- Clients ------------------------------------------------------------------------------------- */

void oracle_element_pushed(struct oracle *oracle, uint64_t number, enum exec_end end)
{
    struct followed *element = get(oracle, number);

    if (end == EXEC_DONE && !element->has_come)
        trace_fail(oracle->options.trace, "S15",
                   "element %" PRIu64 " is acknowledged, and not committed", number);
    if (end == EXEC_REFUSED && element->has_come)
        trace_fail(oracle->options.trace, "S17", "element %" PRIu64 " was refused, and commits",
                   number);
    element->was_refused = end == EXEC_REFUSED;
}

uint64_t oracle_element_judged(const struct oracle *oracle, uint64_t number)
{
    return oracle->elements[number].judged;
}

uint64_t oracle_element_taken(struct oracle *oracle, uint64_t number)
{
    struct followed *element = get(oracle, number);

    element->repeats += element->was_taken;
    if (!element->has_come || element->repeats > element->returns)
        trace_fail(oracle->options.trace, "S30", "a client gets element %" PRIu64 ", which %s",
                   number, element->was_taken ? "another one has got" : "has not committed");
    element->was_taken = true;
    return element->taken;
}

uint64_t oracle_element_seen(struct oracle *oracle, uint64_t number)
{
    const struct followed *element = get(oracle, number);

    if (!element->has_come)
        trace_fail(oracle->options.trace, "S16",
                   "a client sees element %" PRIu64 ", which has not committed", number);
    return element->brought;
}

uint64_t oracle_group_asked(struct oracle *oracle, int node)
{
    struct memory *before = memory_enter(NULL);

    oracle->group_reads = oracle_grow(oracle->group_reads, oracle->group_read_count,
                                      &oracle->group_read_capacity, sizeof *oracle->group_reads);
    oracle->group_reads[oracle->group_read_count++] =
        (struct group_read){ .node = node, .asked_ns = oracle_now_ns(oracle) };
    memory_enter(before);
    return oracle->group_read_count;
}

uint64_t oracle_group_told(struct oracle *oracle, uint64_t read, uint64_t number)
{
    const struct followed *element = get(oracle, number);

    if (element->reader != read)
        trace_fail(oracle->options.trace, "S31",
                   "the client of consumer %" PRIu64 " is told element %" PRIu64
                   ", which consumer %" PRIu64 " has got",
                   read, number, element->reader);
    oracle->group_reads[read - 1].told++;
    return oracle_element_taken(oracle, number);
}

void oracle_group_ended(struct oracle *oracle, uint64_t number, enum exec_end end)
{
    struct group_read *read = &oracle->group_reads[number - 1];

    read->was_refused = end == EXEC_REFUSED;
    if (end != EXEC_UNKNOWN && read->told != read->given)
        trace_fail(oracle->options.trace, "S31",
                   "consumer %" PRIu64 " has got %" PRIu64
                   " entries, and its client was told %" PRIu64,
                   number, read->given, read->told);
}

void oracle_taker_lost(struct oracle *oracle, bool has_heard_all)
{
    oracle->takers_lost++;
    oracle->takers_heard += has_heard_all;
}

/* -- The end ------------------------------------------------------------------------------------- */

static void see(void *context, const struct kv_reply *answer)
{
    struct oracle *oracle = context;
    uint64_t number = number_of(&(struct kv_argument){ answer->bytes, answer->size });

    if (answer->type != KV_REPLY_BYTES || number == 0)
        return;
    struct followed *element = get(oracle, number);
    if (element->was_taken && element->repeats == element->returns)
        trace_fail(oracle->options.trace, "S30",
                   "element %" PRIu64 " has reached a client, and is there in the end", number);
    element->is_there = true;
}

/* The entries of a stream, of which the group has read the first `read`. */
struct reading {
    struct oracle *oracle;
    int64_t read;
};

static void see_entry(void *context, const struct kv_reply *answer)
{
    struct reading *reading = context;
    uint64_t number = number_of(&(struct kv_argument){ answer->bytes, answer->size });

    if (answer->type != KV_REPLY_BYTES || number == 0)
        return;
    if (reading->read-- > 0)
        get(reading->oracle, number)->is_there = true;
    else
        see(reading->oracle, answer);
}

static void see_stream(struct oracle *oracle, const char *key)
{
    static const uint8_t ids[2][16] = { { 0 }, { 255, 255, 255, 255, 255, 255, 255, 255 } };
    const int64_t pending = ask(oracle, KV_OP_XPENDING, key, 0);
    const int64_t unread = ask(oracle, KV_OP_XINFO, key, XINFO_UNREAD);
    struct reading reading = { oracle, pending };
    uint8_t bytes[64];
    struct kv_op call = { .opcode = KV_OP_XRANGE,
                          .numbers = { -1 },
                          .database = ELEMENTS_DATABASE,
                          .count = 3,
                          .arguments = bytes };

    if (pending + unread > 0 && pending + unread != ask(oracle, KV_OP_XLEN, key, 0))
        trace_fail(oracle->options.trace, "S30",
                   "of the entries of %s, %" PRId64 " are pending, %" PRId64
                   " are not read, and others are neither",
                   key, pending, unread);
    call.arguments_size = kv_argument_encode(
        &(struct kv_argument){ (const uint8_t *)key, (uint32_t)strlen(key) }, bytes);
    for (int i = 0; i < 2; i++)
        call.arguments_size +=
            kv_argument_encode(&(struct kv_argument){ ids[i], 16 }, bytes + call.arguments_size);
    kv_ask(oracle->reference, &call, 0, &(struct kv_listener){ see_entry, &reading });
}

void elements_check_end(struct oracle *oracle)
{
    const struct kv_listener listener = { .on_reply = see, .context = oracle };
    uint64_t lost = 0;

    if (oracle->reference == NULL)
        return; /* nothing was committed */
    for (size_t i = 0; i < sizeof keys / sizeof keys[0]; i++) {
        const bool is_sorted = *keys[i] == 'r';
        struct kv_op call = { .opcode = is_sorted ? KV_OP_ZRANDMEMBER : KV_OP_LRANGE,
                              .options = is_sorted ? KV_WITH_COUNT : 0,
                              .numbers = { 0, is_sorted ? INT32_MAX : -1 },
                              .database = ELEMENTS_DATABASE };
        kv_op_add(&call, (const uint8_t *)keys[i], (uint32_t)strlen(keys[i]));
        kv_ask(oracle->reference, &call, 0, &listener);
    }
    for (size_t i = 0; i < sizeof streams / sizeof streams[0]; i++)
        see_stream(oracle, streams[i]);
    for (size_t i = 1; i < oracle->element_count; i++)
        lost += oracle->elements[i].has_come && !oracle->elements[i].was_taken &&
                !oracle->elements[i].is_there && !oracle->elements[i].is_held;
    if (!oracle->has_lost_waits &&
        lost > TAKEN_AT_ONCE * (oracle->takers_lost - oracle->takers_heard))
        trace_fail(oracle->options.trace, "S30",
                   "%" PRIu64 " elements are lost, and all but %" PRIu64
                   " clients have heard all that was sent to them",
                   lost, oracle->takers_lost - oracle->takers_heard);
    if (lost + oracle->elements_returned > TAKEN_AT_ONCE * oracle->takers_lost)
        trace_fail(oracle->options.trace, "S30",
                   "%" PRIu64 " elements are lost, and %" PRIu64 " were put back; %" PRIu64
                   " clients do not know how their request has ended",
                   lost, oracle->elements_returned, oracle->takers_lost);
}
