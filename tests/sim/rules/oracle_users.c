/* What clients may do as users (clients/users.h), while others change that.
 *
 *     S33  what was taken away before a request was asked, it does not use, whichever node answers;
 *          nor does a wait or a subscription, from the change on. Who has a right all the time is
 *          not refused
 *
 * Time is a number here: that of the changes of users that have committed. */
#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/rules/oracle_state.h"

/* -- The ledger ---------------------------------------------------------------------------------- */

/* A leader takes no write before it has applied all changes of users that it begins with. */
void users_on_entry(struct oracle *oracle, const struct entry *entry)
{
    if (entry->term == oracle->newest_term)
        return;
    oracle->newest_term = entry->term;
    oracle->users_before = oracle->user_moment_count;
}

/* Of a call that changes users, the last argument has its number: "~m17" or "m17". */
static struct user_asked *find(const struct oracle *oracle, const struct entry *entry,
                               const struct kv_op *call)
{
    struct kv_argument last = { 0 };
    char text[24] = { 0 };
    size_t offset = 0;

    while (kv_op_next(call, &offset, &last))
        ;
    if (last.size < sizeof text)
        memcpy(text, last.bytes, last.size);
    const char *mark = strchr(text, 'm');
    const uint64_t number = mark == NULL ? 0 : strtoull(mark + 1, NULL, 10);
    if (number == 0 || number > oracle->user_asked_count)
        ledger_fail_entry(oracle, entry, "S17", "changes a user, and no client asked for it");
    return &oracle->user_asked[number - 1];
}

bool users_apply(struct oracle *oracle, const struct entry *entry, const struct kv_op *call)
{
    struct user_moment next = { .index = entry->index };

    if (call->opcode != KV_OP_ACL_SETUSER && call->opcode != KV_OP_ACL_DELUSER)
        return false;
    struct user_asked *asked = find(oracle, entry, call);
    if (asked->moment != 0 || asked->was_refused)
        ledger_fail_entry(oracle, entry, "S17",
                          asked->was_refused ? "changes a user, and was refused"
                                             : "changes a user for the second time");
    calls_apply_to_reference(oracle, call, NULL);
    if (oracle->user_moment_count > 0)
        next = oracle->user_moments[oracle->user_moment_count - 1];
    next.index = entry->index;
    next.changed = asked->change.user;
    uint32_t *has = &next.has[asked->change.user];
    *has = (*has & ~asked->change.takes) | asked->change.gives;
    oracle->user_moments = oracle_grow(oracle->user_moments, oracle->user_moment_count,
                                       &oracle->user_moment_capacity, sizeof *oracle->user_moments);
    oracle->user_moments[oracle->user_moment_count++] = next;
    asked->moment = oracle->user_moment_count;
    return true;
}

/* -- Who changes them ---------------------------------------------------------------------------- */

void oracle_user_change_asked(struct oracle *oracle, const struct user_change *change)
{
    struct memory *before = memory_enter(NULL);

    assert(change->number == oracle->user_asked_count + 1);
    oracle->user_asked = oracle_grow(oracle->user_asked, oracle->user_asked_count,
                                     &oracle->user_asked_capacity, sizeof *oracle->user_asked);
    oracle->user_asked[oracle->user_asked_count++] = (struct user_asked){ .change = *change };
    memory_enter(before);
}

void oracle_user_change_ended(struct oracle *oracle, uint64_t number, enum exec_end end)
{
    struct user_asked *asked = &oracle->user_asked[number - 1];

    asked->was_refused = end == EXEC_REFUSED;
    if (end == EXEC_DONE && asked->moment == 0)
        trace_fail(oracle->options.trace, "S15",
                   "change %" PRIu64 " of a user is acknowledged, and not committed", number);
    if (end == EXEC_REFUSED && asked->moment != 0)
        trace_fail(oracle->options.trace, "S17",
                   "change %" PRIu64 " of a user was refused, and commits", number);
    if (end == EXEC_DONE && asked->moment > oracle->users_known)
        oracle->users_known = asked->moment;
}

uint64_t oracle_user_password(const struct oracle *oracle, int user)
{
    uint64_t number = oracle->user_asked_count;

    while (number > 0 && (oracle->user_asked[number - 1].change.user != user ||
                          oracle->user_asked[number - 1].change.gives < USER_HAS_PASSWORD))
        number--;
    return number;
}

/* -- Who goes by them ---------------------------------------------------------------------------- */

uint64_t oracle_users_now(const struct oracle *oracle)
{
    return oracle->user_moment_count;
}

static uint32_t rights_at(const struct oracle *oracle, int user, uint64_t moment)
{
    return moment == 0 ? 0 : oracle->user_moments[moment - 1].has[user];
}

void oracle_right_asked(const struct oracle *oracle, int node, struct oracle_right *right)
{
    const uint64_t applied = oracle_applied(oracle, node);

    right->known = oracle->users_known;
    right->applied = oracle->user_moment_count;
    while (right->applied > 0 && oracle->user_moments[right->applied - 1].index > applied)
        right->applied--;
}

void oracle_right_used(const struct oracle *oracle, const struct oracle_right *right, uint64_t from,
                       uint64_t until)
{
    if (from < right->known)
        from = right->known;
    for (uint64_t moment = from; moment <= until; moment++)
        if ((right->needs & ~rights_at(oracle, right->user, moment)) == 0)
            return;
    trace_fail(oracle->options.trace, "S33",
               "user %d needs the rights %x for what it gets; from change %" PRIu64 " to %" PRIu64
               ", it has %x at last",
               right->user, right->needs, from, until, rights_at(oracle, right->user, until));
}

void oracle_right_denied(const struct oracle *oracle, const struct oracle_right *right)
{
    const uint64_t now = oracle_users_now(oracle);

    for (uint64_t moment = right->applied; moment <= now; moment++)
        if ((right->needs & ~rights_at(oracle, right->user, moment)) != 0 ||
            (moment > right->applied && oracle->user_moments[moment - 1].changed == right->user))
            return;
    trace_fail(oracle->options.trace, "S33",
               "user %d is refused, and has had the rights %x since change %" PRIu64, right->user,
               right->needs, right->applied);
}
