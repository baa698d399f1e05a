/* Held pops ("Pops": "at-least-once"), of the elements of oracle_elements.c:
 *
 *     S40  a held element is never lost: its delivery is confirmed only after a client has got it. It
 *          returns only as the manual allows: by its origin, if the client has not gone on with that
 *          connection or a snapshot has replaced a store; by the leader, once it is ORPHAN_MS old
 *     L16  no element stays held
 *
 * An element may reach one more client for each time that it has returned (S30). */
#include "kv/held.h"
#include "tests/sim/rules/oracle_state.h"

#define ORPHAN_MS 5000 /* docs/redis/queues.md */

void held_note_taken(struct oracle *oracle, const struct entry *entry, const struct kv_record *pop,
                     uint64_t number)
{
    oracle->held =
        oracle_grow(oracle->held, oracle->held_count, &oracle->held_capacity, sizeof *oracle->held);
    oracle->held[oracle->held_count++] = (struct held_element){ .number = number,
                                                                .client = pop->client,
                                                                .sequence = pop->sequence,
                                                                .clock_ms = entry->clock_ms };
    oracle->elements[number].is_held = true;
}

static void check_release(struct oracle *oracle, const struct entry *entry,
                          const struct kv_record *record, const struct held_element *held)
{
    const struct kv_op release = kv_record_op(record);
    struct followed *element = &oracle->elements[held->number];

    element->is_held = false;
    if (kv_op_confirms(&release)) {
        if (!element->was_taken)
            ledger_fail_entry(oracle, entry, "S40", "confirms an element that no client has got");
        return;
    }
    if (!record->has_identity && entry->clock_ms < held->clock_ms + ORPHAN_MS)
        ledger_fail_entry(oracle, entry, "S40", "returns an element that its origin may confirm");
    if (record->has_identity && element->was_kept && element->returns == 0 &&
        !oracle->has_installed)
        ledger_fail_entry(oracle, entry, "S40", "returns an element whose client has gone on");
    element->returns++;
}

void held_note_release(struct oracle *oracle, const struct entry *entry,
                       const struct kv_record *record)
{
    const struct kv_op release = kv_record_op(record);
    size_t kept = 0;

    for (size_t i = 0; i < oracle->held_count; i++) {
        const struct held_element held = oracle->held[i];
        if (held.client == (uint64_t)release.numbers[0] &&
            held.sequence == (uint64_t)release.numbers[1])
            check_release(oracle, entry, record, &held);
        else
            oracle->held[kept++] = held;
    }
    oracle->held_count = kept;
}

void oracle_element_kept(struct oracle *oracle, uint64_t number)
{
    oracle->elements[number].was_kept = true;
}

bool oracle_element_has_returned(const struct oracle *oracle, uint64_t number)
{
    return oracle->elements[number].returns > 0;
}

bool oracle_holds_elements(const struct oracle *oracle)
{
    return oracle->reference != NULL && kv_has_held(oracle->reference);
}
