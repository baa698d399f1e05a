/* What clients were told of transactions.
 *
 * A transaction that writes has a place in the ledger, and what its reads show is what stood there before that place,
 * or what it has written itself. One that only reads must have been true as a whole at some moment since it was asked.
 *
 * Which versions a WATCH has seen, nobody says: those of some moment between its question and its answer. So EXEC may
 * do what it was asked if at one such moment all watched keys had the versions that they have where it takes effect,
 * and must not do anything if there was none. It may do nothing only if one of them had another version at such a
 * moment. A script says itself what it compares. All absent keys are alike: that a key was created and deleted meanwhile is not seen (docs/redis/differences.md). */
#include <assert.h>
#include <string.h>

#include "tests/sim/rules/oracle_state.h"

/* -- Moments ------------------------------------------------------------------------------------- */

static uint64_t version_at(const struct oracle *oracle, const char *key, struct shadow_place at,
                           struct shadow_place *next)
{
    struct shadow_place until;
    uint64_t version =
        shadow_version_at(oracle->shadow, (const uint8_t *)key, strlen(key), at, &until);

    if (shadow_before(until, *next))
        *next = until;
    return version;
}

/* The versions of the watched keys at `at`; `next` becomes where one of them changes, if that is sooner. */
static void look(const struct oracle *oracle, const struct oracle_watch *watch,
                 struct shadow_place at, uint64_t versions[ORACLE_WATCHED_MAX],
                 struct shadow_place *next)
{
    for (int i = 0; i < watch->count; i++)
        versions[i] = version_at(oracle, watch->keys[i], at, next);
}

/* Whether the WATCH can have seen the versions of `then`; or, if they have `changed`, others. */
static bool watch_fits(const struct oracle *oracle, const struct oracle_watch *watch,
                       struct shadow_place then, bool changed)
{
    uint64_t seen[ORACLE_WATCHED_MAX] = { 0 }, now[ORACLE_WATCHED_MAX] = { 0 };
    struct shadow_place to = shadow_before(then, watch->to) ? then : watch->to;
    struct shadow_place next = SHADOW_NEVER;

    if (watch->count == 0)
        return !changed;
    look(oracle, watch, then, now, &next);
    for (struct shadow_place at = watch->from; !shadow_before(to, at); at = next) {
        next = SHADOW_NEVER;
        look(oracle, watch, at, seen, &next);
        if ((memcmp(seen, now, sizeof seen) != 0) == changed)
            return true;
    }
    return false;
}

/* -- Answers ------------------------------------------------------------------------------------- */

/* What a read in a transaction that takes effect behind `at` must show: what the transaction has written there, or
 * else what stood there. */
static uint64_t version_to_show(const struct oracle *oracle, const struct exec *exec, int part,
                                struct shadow_place at, struct shadow_place *next)
{
    const struct asked *parts = &oracle->asked[exec->first];
    const char *key = parts[part].op.key;

    for (int i = part - 1; i >= 0; i--)
        if (exec_writes(&parts[i]) && parts[i].effect.status == KV_OK &&
            strcmp(parts[i].op.key, key) == 0)
            return parts[i].effect.version; /* 0: it has deleted it */
    return version_at(oracle, key, at, next);
}

/* Whether this version of a key is of this operation. */
static bool has_written(const struct asked *writer, uint64_t version)
{
    return version != 0 && writer->has_place && writer->effect.status == KV_OK &&
           writer->effect.version == version;
}

static bool shows(const struct oracle *oracle, const struct asked *asked, uint64_t version)
{
    const struct outcome *outcome = &asked->outcome;

    if (outcome->type != OUTCOME_VALUE)
        return outcome->type == OUTCOME_NONE && version == 0;
    if (version == 0 || outcome->written_by == 0 || outcome->written_by >= oracle->asked_count)
        return false;
    const struct asked *writer = &oracle->asked[outcome->written_by];
    return has_written(writer, version) && writer->op.value_size == outcome->value_size &&
           (asked->op.type == OP_GET || outcome->version == version);
}

/* Whether the script's key has the value that it wants. */
static bool compares_equal(const struct oracle *oracle, const struct oracle_compare *compare,
                           struct shadow_place at, struct shadow_place *next)
{
    if (compare->written_by == 0)
        return true;
    const struct asked *writer = &oracle->asked[compare->written_by];
    uint64_t version = version_at(oracle, compare->key, at, next);
    return has_written(writer, version);
}

/* What is wrong with the answer if the transaction takes effect behind `at`; NULL: nothing. `next`: where that may
 * be otherwise. */
static const char *whats_wrong(const struct oracle *oracle, const struct exec *exec, bool is_done,
                               struct shadow_place at, struct shadow_place *next)
{
    uint64_t versions[ORACLE_WATCHED_MAX];
    const char *why = NULL;

    *next = SHADOW_NEVER;
    look(oracle, &exec->watch, at, versions, next);
    if (!exec->is_script && !watch_fits(oracle, &exec->watch, at, !is_done))
        why = is_done ? "a watched key had changed, and EXEC has done something"
                      : "no watched key had changed, and EXEC has done nothing";
    if (compares_equal(oracle, &exec->compare, at, next) != is_done && exec->is_script)
        why = is_done ? "the key has another value than the script wants, and it has done something"
                      : "the key has the value that the script wants, and it has done nothing";
    for (int i = 0; i < exec->count && is_done; i++) {
        const struct asked *asked = &oracle->asked[exec->first + (uint64_t)i];
        if (!exec_writes(asked) &&
            !shows(oracle, asked, version_to_show(oracle, exec, i, at, next)))
            why = "its reads are not true at one moment";
    }
    return why;
}

/* Some moment will do. */
static void check_reads(struct oracle *oracle, const struct exec *exec, bool is_done)
{
    const struct asked *asked = &oracle->asked[exec->first];
    struct shadow_place at = client_floor(oracle, asked), next;
    const char *why;

    while ((why = whats_wrong(oracle, exec, is_done, at, &next)) != NULL) {
        if (shadow_before(shadow_end(oracle->shadow), next))
            client_fail(oracle, "S16", asked, why);
        at = next;
    }
    client_saw(oracle, asked, at);
}

static void check_writes(struct oracle *oracle, const struct exec *exec, bool is_done)
{
    struct asked *asked = &oracle->asked[exec->first];
    struct shadow_place before = exec->place, next;

    if (!exec->has_place)
        client_fail(oracle, "S15", asked, "its transaction has not committed");
    if (exec->was_done != is_done)
        client_fail(oracle, "S16", asked, "its transaction took effect in another way");
    if (exec->place.index <= asked->committed ||
        !shadow_before(client_floor(oracle, asked), exec->place))
        client_fail(oracle, "S16", asked, "its transaction took effect before it was asked for");
    before.number--; /* there is a place 0 in front of the first command */
    const char *why = whats_wrong(oracle, exec, is_done, before, &next);
    if (why != NULL)
        client_fail(oracle, "S16", asked, why);
    for (int i = 0; i < exec->count && is_done; i++) {
        if (!exec_writes(&asked[i]))
            continue;
        if (!client_fits_effect(&asked[i].outcome, &asked[i].effect))
            client_fail(oracle, "S16", &asked[i], "it took effect in another way");
        asked[i].outcome.version = asked[i].effect.version; /* which RESP may not have told */
    }
    client_saw(oracle, asked, exec->place);
}

static bool any_writes(const struct oracle *oracle, const struct exec *exec)
{
    for (int i = 0; i < exec->count; i++)
        if (exec_writes(&oracle->asked[exec->first + (uint64_t)i]))
            return true;
    return false;
}

static void check(struct oracle *oracle, const struct exec *exec, bool is_done)
{
    if (any_writes(oracle, exec) && (is_done || !exec->is_script))
        check_writes(oracle, exec, is_done);
    else
        check_reads(oracle, exec, is_done);
}

/* -- What clients tell --------------------------------------------------------------------------- */

void oracle_watch_asked(struct oracle *oracle, struct oracle_watch *watch)
{
    watch->from = oracle->seen;
    watch->first_glimpse = history_begin_glimpses(oracle, watch->count);
    for (int i = 0; i < watch->count; i++) {
        struct glimpse *glimpse = &oracle->glimpses[watch->first_glimpse + (size_t)i];
        glimpse->is_watch = true;
        memcpy(glimpse->key, watch->keys[i], sizeof glimpse->key);
    }
}

void oracle_watch_answered(struct oracle *oracle, struct oracle_watch *watch)
{
    watch->to = shadow_end(oracle->shadow);
    history_end_glimpses(oracle, watch->first_glimpse, watch->count);
}

static void add_exec(struct oracle *oracle, const struct op *ops, const struct exec *exec)
{
    struct memory *before = memory_enter(NULL);

    oracle->execs = oracle_grow(oracle->execs, oracle->exec_count, &oracle->exec_capacity,
                                sizeof *oracle->execs);
    oracle->execs[oracle->exec_count++] = *exec;
    for (int i = 0; i < exec->count; i++) {
        assert(ops[i].is_in_exec);
        assert(ops[i].number == ops[0].number + (uint64_t)i);
        oracle_invoked(oracle, &ops[i]);
        oracle->asked[ops[i].number].exec = oracle->exec_count;
    }
    memory_enter(before);
}

void oracle_exec_asked(struct oracle *oracle, const struct op *ops, int count,
                       const struct oracle_watch *watch)
{
    add_exec(oracle, ops,
             &(struct exec){ .first = ops[0].number, .count = count, .watch = *watch });
    for (int i = 0; i < watch->count; i++)
        oracle->glimpses[watch->first_glimpse + (size_t)i].exec = oracle->exec_count;
}

void oracle_script_asked(struct oracle *oracle, const struct op *ops, int count,
                         const struct oracle_compare *compare)
{
    add_exec(oracle, ops,
             &(struct exec){
                 .first = ops[0].number, .count = count, .is_script = true, .compare = *compare });
}

/* Of an operation that was not carried out, or nobody knows. */
static struct outcome no_answer(const struct exec_outcome *outcome)
{
    bool is_unknown = outcome->end == EXEC_UNKNOWN;

    return (struct outcome){ .type = is_unknown ? OUTCOME_UNKNOWN : OUTCOME_REFUSED,
                             .connection = outcome->connection };
}

void oracle_exec_answered(struct oracle *oracle, uint64_t first, const struct exec_outcome *outcome)
{
    assert(first < oracle->asked_count && oracle->asked[first].exec != 0);
    struct memory *before = memory_enter(NULL);
    struct exec *exec = &oracle->execs[oracle->asked[first].exec - 1];
    bool is_done = outcome->end == EXEC_DONE;

    for (int i = 0; i < exec->count; i++) {
        const struct outcome none = no_answer(outcome);
        (void)client_returned(oracle, first + (uint64_t)i, is_done ? &outcome->parts[i] : &none);
    }
    exec->was_refused =
        outcome->end == EXEC_REFUSED || (outcome->end == EXEC_CHANGED && exec->is_script);
    if (exec->was_refused && exec->has_place)
        client_fail(oracle, "S17", &oracle->asked[first],
                    "its transaction has had no effect, and has committed");
    oracle->stats.refused += outcome->end == EXEC_REFUSED;
    oracle->stats.unknown += outcome->end == EXEC_UNKNOWN;
    oracle->stats.acked += is_done || outcome->end == EXEC_CHANGED;
    if (oracle->options.values_by_op && (is_done || outcome->end == EXEC_CHANGED))
        check(oracle, exec, is_done);
    memory_enter(before);
}
