/* Calls in the ledger (kv/op/op.h). Clients make a few of them, alone or between MULTI and EXEC; leaders make one by
 * themselves. Each is applied to the reference as it is, and to the shadow as the commands that mean the same.
 *
 * A transaction is known by the values that it writes, as a command is. (A script that only deletes names a second key,
 * which is such a value, and is never there.) Whether it is done or not, the reference
 * says; whether that is right, its client's answer will show (oracle_exec.c). */
#include <inttypes.h>
#include <string.h>

#include "kv/kv.h"
#include "kv/types/hash.h"
#include "tests/sim/rules/oracle_state.h"

/* A call as the operation that a client asks for. */
struct meaning {
    enum op_type type;
    bool writes;
    struct kv_record command; /* of a read: the key alone */
    char key[OP_KEY_MAX];     /* the command's, if it is not in database 0 */
};

static const struct {
    enum kv_opcode opcode;
    enum op_type type;
    bool writes;
    enum kv_record_type command;
} meanings[] = {
    { KV_OP_GET, OP_GET, false, KV_RECORD_SET },
    { KV_OP_GET_VERSION, OP_GETM, false, KV_RECORD_SET },
    { KV_OP_SET, OP_SET, true, KV_RECORD_SET },
    { KV_OP_CAS, OP_CAS, true, KV_RECORD_CAS },
    { KV_OP_DEL, OP_DELETE, true, KV_RECORD_DELETE },
    { KV_OP_HGET, OP_GET, false, KV_RECORD_SET },
    { KV_OP_HSET, OP_SET, true, KV_RECORD_SET },
    { KV_OP_HDEL, OP_DELETE, true, KV_RECORD_DELETE },
};
#define MEANING_COUNT (sizeof meanings / sizeof meanings[0])

/* False: no client asks for that. */
static bool find_meaning(const struct kv_op *call, struct meaning *meaning)
{
    const bool is_of_field =
        call->opcode == KV_OP_HGET || call->opcode == KV_OP_HSET || call->opcode == KV_OP_HDEL;
    const uint16_t allowed = is_of_field ? HSET_OK : KV_AT_FROM_NOW;
    const uint32_t database = is_of_field ? OP_FIELDS : call->database;
    struct kv_argument key = { 0 }, value = { 0 };
    size_t i = 0, offset = 0;

    while (i < MEANING_COUNT && meanings[i].opcode != call->opcode)
        i++;
    if (i == MEANING_COUNT || (call->options & ~allowed) != 0 || call->count > 2u + is_of_field)
        return false;
    if (is_of_field)
        (void)kv_op_next(call, &offset, &key); /* the hash */
    (void)kv_op_next(call, &offset,
                     &key); /* it has what its opcode needs, or it would be no call */
    (void)kv_op_next(call, &offset, &value);
    *meaning = (struct meaning){
        .type = meanings[i].type,
        .writes = meanings[i].writes,
        .command = {
            .type = meanings[i].command,
            .ttl_ms = (uint64_t)call->numbers[0],
            .compare = (uint64_t)call->numbers[1],
            .key_size = (uint16_t)key.size,
            .value_size = value.size,
            .key = key.bytes,
            .value = value.bytes,
        },
    };
    if (database == 0)
        return true;
    if (database > OP_DATABASE_MAX || key.size + 3 > OP_KEY_MAX)
        return false;
    op_key_join(database, key.bytes, key.size, meaning->key);
    meaning->command.key = (const uint8_t *)meaning->key;
    meaning->command.key_size = (uint16_t)strlen(meaning->key);
    return true;
}

/* -- Transactions -------------------------------------------------------------------------------- */

/* The calls between MULTI and EXEC, from `*offset` on; begin with `*offset` 0. False: there are no more. */
static bool next_part(const struct oracle *oracle, const struct entry *entry,
                      const struct kv_op *exec, size_t *offset, struct meaning *part)
{
    struct kv_argument argument;
    struct kv_op call;

    int64_t skipped = *offset == 0 ? 2 * exec->numbers[0] : 0;

    for (int64_t i = 0; i < skipped; i++)
        (void)kv_op_next(exec, offset, &argument); /* what is watched */
    do {
        if (!kv_op_next(exec, offset, &argument))
            return false;
    } while (kv_op_decode(argument.bytes, argument.size, &call) &&
             call.opcode == KV_OP_LITERAL); /* the place of a SELECT, or the answer of a script */
    if (!kv_op_decode(argument.bytes, argument.size, &call) || !find_meaning(&call, part))
        ledger_fail_entry(oracle, entry, "S17", "holds a transaction that no client makes");
    return true;
}

static struct exec *find_exec(const struct oracle *oracle, const struct entry *entry,
                              const struct kv_op *call)
{
    struct meaning part;
    size_t offset = 0;

    while (next_part(oracle, entry, call, &offset, &part)) {
        uint64_t number = op_of_value(part.command.value, part.command.value_size);
        if (number != 0 && number < oracle->asked_count && oracle->asked[number].exec != 0)
            return &oracle->execs[oracle->asked[number].exec - 1];
    }
    ledger_fail_entry(oracle, entry, "S17", "holds a transaction that no client has asked for");
}

static bool is_asked_for(const struct op *op, const struct meaning *part)
{
    const struct kv_record *command = &part->command;

    return op->type == part->type && strlen(op->key) == command->key_size &&
           memcmp(op->key, command->key, command->key_size) == 0 &&
           op->value_size == command->value_size && op->ttl_s * 1000 == command->ttl_ms &&
           op->compare == command->compare;
}

/* Of a script, they are not in the log. */
static int skip_reads(const struct oracle *oracle, const struct exec *exec, int i)
{
    while (exec->is_script && i < exec->count &&
           !exec_writes(&oracle->asked[exec->first + (uint64_t)i]))
        i++;
    return i;
}

static void apply_parts(struct oracle *oracle, const struct entry *entry, const struct kv_op *call,
                        const struct exec *exec)
{
    struct meaning part;
    size_t offset = 0;
    int count = 0;

    for (; next_part(oracle, entry, call, &offset, &part); count++) {
        count = skip_reads(oracle, exec, count);
        struct asked *asked = &oracle->asked[exec->first + (uint64_t)count];
        if (count == exec->count || !is_asked_for(&asked->op, &part))
            ledger_fail_entry(oracle, entry, "S17",
                              "holds another transaction than its client has asked for");
        if (!exec->was_done || !part.writes)
            continue;
        shadow_apply_part(oracle->shadow, &part.command, &asked->effect);
        if (op_is_field(asked->op.key) && part.type == OP_DELETE && asked->effect.status == KV_OK)
            shadow_skip_version(oracle->shadow); /* that of the hash without it */
        asked->has_place = true;
    }
    if (skip_reads(oracle, exec, count) != exec->count)
        ledger_fail_entry(oracle, entry, "S17", "holds a part of a transaction");
}

static uint64_t size_read(const struct oracle *oracle, const struct exec *exec)
{
    struct shadow_state state;
    uint64_t size = 0;

    for (uint64_t i = exec->first; i < exec->first + (uint64_t)exec->count; i++) {
        const struct asked *asked = &oracle->asked[i];
        if (!exec_writes(asked) && shadow_get(oracle->shadow, (const uint8_t *)asked->op.key,
                                              strlen(asked->op.key), &state))
            size += state.value_size;
    }
    return size;
}

static void apply_exec(struct oracle *oracle, const struct entry *entry, const struct kv_op *call,
                       bool is_done)
{
    struct exec *exec = find_exec(oracle, entry, call);
    struct meaning part;
    size_t offset = 0;

    if (exec->has_place)
        ledger_fail_entry(oracle, entry, "S17", "holds a transaction that has committed before");
    if (exec->was_refused)
        ledger_fail_entry(oracle, entry, "S17", "holds a transaction that was refused");
    shadow_begin_parts(oracle->shadow);
    exec->has_place = true;
    exec->was_done = is_done;
    exec->told = size_read(oracle, exec);
    exec->place = shadow_end(oracle->shadow);
    apply_parts(oracle, entry, call, exec);
    while (next_part(oracle, entry, call, &offset, &part))
        if (!ledger_agrees_on(oracle, part.command.key, part.command.key_size))
            ledger_fail_entry(oracle, entry, "S19",
                              "has a transaction on which store and model disagree");
}

/* -- Calls --------------------------------------------------------------------------------------- */

struct heard {
    bool is_any;
    struct kv_reply first;
};

static void hear(void *context, const struct kv_reply *answer)
{
    struct heard *heard = context;

    if (!heard->is_any)
        heard->first = *answer;
    heard->is_any = true;
}

static uint64_t last_version(const struct kv *kv)
{
    struct kv_stats stats;

    kv_stats(kv, &stats);
    return stats.last_version;
}

/* The model does not know the writes since `version`. */
static void skip_versions(struct oracle *oracle, uint64_t version)
{
    for (; version < last_version(oracle->reference); version++)
        shadow_skip_version(oracle->shadow);
}

void calls_apply_to_reference(struct oracle *oracle, const struct kv_op *call,
                              const struct kv_listener *listener)
{
    uint64_t version = last_version(oracle->reference);

    kv_op_apply(oracle->reference, call, listener);
    skip_versions(oracle, version);
}

void calls_apply_record(struct oracle *oracle, const struct kv_record *record,
                        const struct kv_listener *listener)
{
    uint64_t version = last_version(oracle->reference);

    kv_apply(oracle->reference, record, listener);
    skip_versions(oracle, version);
}

static void apply_alone(struct oracle *oracle, const struct entry *entry, const struct kv_op *call,
                        const struct kv_reply *answer)
{
    struct meaning meaning;
    struct shadow_effect effect;

    if (!find_meaning(call, &meaning) || meaning.type != OP_CAS)
        ledger_fail_entry(oracle, entry, "S17", "holds a call that no client makes");
    shadow_apply(oracle->shadow, &meaning.command, &effect);
    bool is_done = answer->type == KV_REPLY_NUMBER;
    if (is_done != (effect.status == KV_OK) || (uint64_t)answer->number != effect.version ||
        !ledger_agrees_on(oracle, meaning.command.key, meaning.command.key_size))
        ledger_fail_entry(oracle, entry, "S19", "has a call on which store and model disagree");
    if (oracle->options.values_by_op)
        client_on_command(oracle, &meaning.command, &effect);
}

void calls_apply(struct oracle *oracle, const struct entry *entry, const struct kv_record *command)
{
    struct heard heard = { 0 };
    const struct kv_listener listener = { .on_reply = hear, .context = &heard };
    struct kv_op call;

    if (!kv_op_decode(command->value, command->value_size, &call))
        ledger_fail_entry(oracle, entry, "S8", "holds a call that cannot be read");
    if (memmem(command->value, command->value_size, PIPELINE_MARK, strlen(PIPELINE_MARK)) != NULL) {
        calls_apply_to_reference(oracle, &call, NULL);
        return;
    }
    if (collections_apply(oracle, entry, command, &call) ||
        elements_apply(oracle, entry, command, &call) || users_apply(oracle, entry, &call))
        return;
    kv_op_apply(oracle->reference, &call, &listener);
    if (call.opcode == KV_OP_SET_UNIX_TIME || messages_are_all(&call))
        return;
    if (call.opcode == KV_OP_MULTI)
        apply_exec(oracle, entry, &call, heard.first.type != KV_REPLY_NULL_ARRAY);
    else
        apply_alone(oracle, entry, &call, &heard.first);
}
