/* The ledger: what has committed, in the order of the log. An entry joins it in the step in which a
 * leader's commit index first covers it, and at that moment, by the disks' own word, a quorum has it
 * durably (S9). From then on every commit index of every node must agree (S8), and every answer to a
 * client follows from it.
 *
 * Each entry is applied at once to two stores: a reference, which is the product's own kv/ with the
 * cluster's hash key, and the shadow. The two must agree on each command (S19), and the reference's
 * digest at each index is what every node's digest at that index must be (S18). */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "server/node/snapshots/image.h"
#include "tests/sim/rules/oracle_state.h"

#define POS "%" PRIu64 "/%" PRIu64 /* term/index */

/* -- The two stores ------------------------------------------------------------------------------ */

_Noreturn void ledger_fail_entry(const struct oracle *oracle, const struct entry *entry,
                                 const char *rule, const char *why)
{
    trace_fail(oracle->options.trace, rule, "the committed entry " POS " %s", entry->term,
               entry->index, why);
}

static void open_hash(const struct kv *kv, const struct kv_value *value, struct collection *hash)
{
    collection_open(
        hash, kv->items.pages,
        &(struct collection_value){ value->type, value->is_large, value->bytes, value->size });
}

/* The value of a field, without a version. */
static bool get_field(const struct kv *kv, const uint8_t *name, size_t size, struct kv_value *value)
{
    const struct kv_argument field = { name, (uint32_t)size };
    struct collection hash;
    struct element found;

    if (!kv_get(kv, (const uint8_t *)OP_HASH, strlen(OP_HASH), value))
        return false;
    open_hash(kv, value, &hash);
    if (!collection_get(&hash, &field, &found))
        return false;
    *value = (struct kv_value){ .bytes = found.value.bytes, .size = found.value.size };
    return true;
}

bool ledger_agrees_on(const struct oracle *oracle, const uint8_t *key, size_t key_size)
{
    struct kv_value value = { 0 };
    struct shadow_state state = { 0 };
    size_t name_size = key_size;
    uint32_t database = op_key_split((const char *)key, &name_size);
    bool is_field = database == OP_FIELDS;
    bool in_reference =
        is_field ? get_field(oracle->reference, key, name_size, &value)
                 : kv_get(kv_database(oracle->reference, database), key, name_size, &value);
    bool in_shadow = shadow_get(oracle->shadow, key, key_size, &state);

    if (!in_reference || !in_shadow)
        return in_reference == in_shadow;
    return (is_field || value.version == state.version) && value.size == state.value_size &&
           value.expires_ms == state.expires_ms &&
           (!oracle->options.values_by_op ||
            op_of_value(value.bytes, value.size) == state.written_by);
}

static void apply_command(struct oracle *oracle, const struct entry *entry,
                          const struct kv_record *command)
{
    struct kv_result result;
    struct shadow_effect effect;

    if (command->type == KV_RECORD_OP) {
        calls_apply(oracle, entry, command);
        return;
    }
    kv_apply_for(oracle->reference, command, &result);
    shadow_apply(oracle->shadow, command, &effect);
    bool same_version = result.status == KV_NOT_FOUND || command->type == KV_RECORD_DELETE ||
                        result.version == effect.version;
    if (result.status != effect.status || !same_version ||
        !ledger_agrees_on(oracle, command->key, command->key_size))
        ledger_fail_entry(oracle, entry, "S19", "has a command on which store and model disagree");
    if (oracle->options.values_by_op)
        client_on_command(oracle, command, &effect);
}

static void apply_commands(struct oracle *oracle, const struct entry *entry)
{
    const uint8_t *bytes = entry->payload;
    size_t left = entry->size - ENTRY_HEADER_SIZE;
    uint32_t count = 0;

    for (; left > 0; count++) {
        struct kv_record command;
        size_t used = kv_record_decode(bytes, left, &command);
        if (used == 0)
            ledger_fail_entry(oracle, entry, "S8", "holds a command that cannot be read");
        apply_command(oracle, entry, &command);
        bytes += used;
        left -= used;
    }
    if (count != entry->count)
        ledger_fail_entry(oracle, entry, "S8", "has another number of commands than it says");
}

static void begin_reference(struct oracle *oracle, const struct entry *entry)
{
    struct entry_genesis genesis;

    if (entry->index != 1 ||
        !entry_genesis_decode(entry->payload, entry->size - ENTRY_HEADER_SIZE, &genesis))
        ledger_fail_entry(oracle, entry, "S8",
                          "is a genesis entry in the wrong place, or malformed");
    oracle->reference = kv_new(&node_store_allocator, genesis.identity.hash_key);
    messages_begin(oracle);
}

static void apply_entry(struct oracle *oracle, const struct known *known)
{
    struct entry entry;

    if (known->bytes == NULL || entry_parse(known->bytes, known->size, &entry, NULL) != ENTRY_GOOD)
        trace_fail(oracle->options.trace, "S8", "entry " POS " commits, and nobody has its bytes",
                   known->term, known->index);
    if (entry.kind == ENTRY_GENESIS)
        begin_reference(oracle, &entry);
    oracle->stats.changes += entry.kind == ENTRY_MEMBERS;
    if (oracle->reference == NULL)
        ledger_fail_entry(oracle, &entry, "S8", "stands before the genesis entry");
    if (entry.clock_ms < shadow_clock_ms(oracle->shadow, entry.index - 1))
        ledger_fail_entry(oracle, &entry, "S19", "sets the log clock back");
    users_on_entry(oracle, &entry);
    oracle->observer.entry = entry.index;
    kv_begin(oracle->reference, entry.clock_ms);
    shadow_begin(oracle->shadow, entry.clock_ms);
    if (entry.kind == ENTRY_COMMANDS)
        apply_commands(oracle, &entry);

    collections_on_entry(oracle);
    oracle->digests = oracle_grow(oracle->digests, (size_t)entry.index - 1,
                                  &oracle->digest_capacity, sizeof *oracle->digests);
    oracle->digests[entry.index - 1] = kv_digest(oracle->reference);
}

/* -- Commits ------------------------------------------------------------------------------------- */

/* A node that has lost a part of its disk since still counts for what it had: the leader may not know yet.
 * Of one that has lost its directory, what it has in another counts only for members that say so. */
static unsigned who_has(const struct oracle *oracle, const struct known *known,
                        const struct configuration *configuration)
{
    unsigned disks = 0;

    for (int i = 0; i < oracle->options.node_count; i++) {
        const struct watched *node = &oracle->nodes[i];
        bool is_former = members_name_lost(oracle, configuration, i);
        const struct mirror *durable = is_former ? &node->lost.durable : &node->durable;
        bool has = mirror_at(durable, known->index) == known;
        bool has_lost = node->was_damaged || node->lacks != NULL;
        if (has || (has_lost && (known->ever_durable >> i & 1) != 0))
            disks |= 1u << i;
    }
    return disks;
}

/* S9 for all entries up to the leader's commit index: a quorum of the newest members in its log has each
 * durably (S13: nobody else counts), and the last one is of the leader's term (§5.4.2). */
static void check_commit_rule(const struct oracle *oracle, int slot, const struct raft *raft)
{
    const struct mirror *log = &oracle->nodes[slot].log;
    const struct configuration *configuration = members_of_log(oracle, log);
    struct voters voters = configuration->voters;

    for (uint64_t index = oracle->ledger.last + 1; index <= raft->commit_index; index++) {
        const struct known *known = mirror_at(log, index);
        unsigned disks = known == NULL ? 0 : who_has(oracle, known, configuration);
        if (!voters_decide(voters, disks))
            trace_fail(oracle->options.trace, "S9",
                       "node %d commits index %" PRIu64
                       ", which is on the disks of %x; of %x and %x must each have a majority",
                       slot, index, disks, voters.now, voters.old == 0 ? voters.now : voters.old);
    }
    if (mirror_at(log, raft->commit_index)->term != raft->term)
        trace_fail(oracle->options.trace, "S9",
                   "node %d leads term %" PRIu64 " and commits up to " POS
                   ", an entry of another term",
                   slot, raft->term, mirror_at(log, raft->commit_index)->term, raft->commit_index);
}

static void grow_ledger(struct oracle *oracle, int slot, const struct raft *raft)
{
    const struct mirror *log = &oracle->nodes[slot].log;
    uint64_t committed = oracle->ledger.last;

    if (mirror_at(log, committed) != mirror_at(&oracle->ledger, committed))
        trace_fail(oracle->options.trace, "S8",
                   "node %d commits up to %" PRIu64 ", and has not what has committed at %" PRIu64,
                   slot, raft->commit_index, committed);
    check_commit_rule(oracle, slot, raft);
    struct memory *before = memory_enter(NULL);
    for (uint64_t index = committed + 1; index <= raft->commit_index; index++) {
        struct known *known = mirror_at(log, index);
        mirror_put(&oracle->ledger, known);
        oracle->commit_terms =
            oracle_grow(oracle->commit_terms, (size_t)index - 1, &oracle->commit_term_capacity,
                        sizeof *oracle->commit_terms);
        oracle->commit_terms[index - 1] = raft->term;
        apply_entry(oracle, known);
    }
    memory_enter(before);
    oracle->stats.committed = oracle->ledger.last;
    trace_number(oracle->options.trace, oracle->ledger.last);
}

/* A leader that is a member no more steps down in the very step that commits it. */
void ledger_on_commit(struct oracle *oracle, int slot, const struct raft *raft)
{
    const struct raft *before = &oracle->before;
    bool leads =
        raft->role == RAFT_LEADER || (before->role == RAFT_LEADER && before->term == raft->term);

    if (leads && raft->commit_index > oracle->ledger.last)
        grow_ledger(oracle, slot, raft);
    if (raft->commit_index > oracle->ledger.last)
        trace_fail(oracle->options.trace, "S10",
                   "node %d commits up to %" PRIu64
                   ", and no leader has committed more than %" PRIu64,
                   slot, raft->commit_index, oracle->ledger.last);
    if (!leads && raft->commit_index > raft->matched_index)
        trace_fail(oracle->options.trace, "S10",
                   "node %d commits up to %" PRIu64 ", and its log is proven up to %" PRIu64, slot,
                   raft->commit_index, raft->matched_index);
    oracle->nodes[slot].commit_unchecked = true;
}

void ledger_check_late(struct oracle *oracle, int slot)
{
    struct watched *node = &oracle->nodes[slot];
    uint64_t index = node->commit_index;

    if (!node->commit_unchecked)
        return;
    node->commit_unchecked = false;
    if (mirror_at(&node->log, index) != mirror_at(&oracle->ledger, index))
        trace_fail(oracle->options.trace, "S8",
                   "node %d commits up to %" PRIu64 ", and has not the entry " POS
                   " that has committed there",
                   slot, index, mirror_at(&oracle->ledger, index)->term, index);
}

/* -- Turns --------------------------------------------------------------------------------------- */

/* S18. */
static void check_state(struct oracle *oracle, int slot, struct kv *kv)
{
    struct watched *node = &oracle->nodes[slot];
    uint64_t expected = oracle->digests[node->applied_index - 1];
    uint64_t found = kv_digest(kv);

    if (found != expected)
        trace_fail(oracle->options.trace, "S18",
                   "node %d has applied %" PRIu64
                   " entries, and its state has the digest %016" PRIx64 "; it must be %016" PRIx64,
                   slot, node->applied_index, found, expected);
    node->digest = found;
    node->digest_index = node->applied_index;
}

/* S34. It shows in a store that was loaded, which shares no pages. The reserve is an eighth more, and a
 * write that fits may be the first of its database. */
static void check_memory(const struct oracle *oracle, int slot, const struct kv *kv)
{
    const uint64_t limit = oracle->options.store_bytes;
    struct kv_stats stats;

    kv_stats(kv, &stats);
    if (limit != 0 && !kv_is_saving(kv) &&
        stats.memory_bytes > limit + limit / 8 + ORACLE_DATABASE_BYTES)
        trace_fail(oracle->options.trace, "S34",
                   "the store of node %d takes %" PRIu64 " bytes, and StoreBytes is %" PRIu64, slot,
                   stats.memory_bytes, limit);
}

void oracle_turn_end(struct oracle *oracle, int slot, const struct raft *raft, struct kv *kv,
                     uint64_t applied_index)
{
    struct watched *node = &oracle->nodes[slot];

    assert(node->runs);
    if (raft->last_index != node->log.last)
        trace_fail(oracle->options.trace, "S6",
                   "node %d counts %" PRIu64 " entries, and has kept %" PRIu64, slot,
                   raft->last_index, node->log.last);
    ledger_check_late(oracle, slot);
    if (applied_index < node->applied_index || applied_index > node->commit_index)
        trace_fail(oracle->options.trace, "S4",
                   "node %d has applied up to %" PRIu64 ", after %" PRIu64
                   "; its commit index is %" PRIu64,
                   slot, applied_index, node->applied_index, node->commit_index);
    node->applied_index = applied_index;
    if (kv == NULL || applied_index == 0 || applied_index == node->digest_index)
        return;
    check_state(oracle, slot, kv);
    check_memory(oracle, slot, kv);
}

/* -- The end ------------------------------------------------------------------------------------- */

static void check_key(void *context, const uint8_t *key, size_t key_size,
                      const struct shadow_state *state)
{
    const struct oracle *oracle = context;

    if (!ledger_agrees_on(oracle, key, key_size))
        trace_fail(oracle->options.trace, "S19",
                   "store and model disagree on the key '%.*s' of version %" PRIu64 " in the end",
                   (int)key_size, (const char *)key, state->version);
}

struct count {
    const struct kv *kv;
    uint64_t keys; /* and fields */
};

static void count_key(void *context, const uint8_t *key, size_t key_size,
                      const struct kv_value *value)
{
    struct count *count = context;
    struct collection hash;

    (void)key;
    (void)key_size;
    if (value->type == KV_TYPE_HASH)
        open_hash(count->kv, value, &hash);
    count->keys += value->type == KV_TYPE_HASH ? collection_count(&hash) : 1;
}

/* A scan may show a key twice, but only while the table grows. */
static uint64_t count_alive(const struct kv *kv)
{
    struct count count = { .kv = kv };

    for (uint32_t slot = 0; slot < KV_SLOTS; slot++) {
        uint64_t cursor = 0;
        if (kv_slot_keys(kv, slot) == 0)
            continue;
        do
            cursor = kv_scan(kv, slot, cursor, count_key, &count);
        while (cursor != 0);
    }
    return count.keys;
}

void ledger_check_end(struct oracle *oracle)
{
    if (oracle->reference == NULL)
        return;
    shadow_each(oracle->shadow, check_key, oracle);
    uint64_t in_reference = 0;
    for (uint32_t i = 0; i < COLLECTIONS_DATABASE; i++) /* the model has no others */
        if (i != ELEMENTS_DATABASE && i != PIPELINE_DATABASE)
            in_reference += count_alive(kv_database(oracle->reference, i));
    uint64_t in_shadow = shadow_count_alive(oracle->shadow);
    if (in_reference != in_shadow)
        trace_fail(oracle->options.trace, "S19",
                   "the store has %" PRIu64 " keys in the end, the model %" PRIu64, in_reference,
                   in_shadow);
}
