/* What --summary prints: how much was run, what struck whom, and which cells of the state table were
 * taken. */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/rules/raft_check.h"
#include "tests/sim/runner.h"

static const char *const struck_names[STRUCK_COUNT] = {
    [STRUCK_FOLLOWER] = "follower",   [STRUCK_PRE_CANDIDATE] = "pre-cand.",
    [STRUCK_CANDIDATE] = "candidate", [STRUCK_LEADER] = "leader",
    [STRUCK_DOWN] = "down",
};

static double seconds(uint64_t ns)
{
    return (double)ns / 1e9;
}

static double ratio(uint64_t simulated_ns, uint64_t real_ns)
{
    return real_ns == 0 ? 0 : (double)simulated_ns / (double)real_ns;
}

static void print_runs(const struct runner_sums *sums)
{
    printf("%" PRIu64 " runs, %" PRIu64
           " events, %.2f simulated h: %.0f x real time, %.0f x with 5 nodes\n",
           sums->runs, sums->events, seconds(sums->simulated_ns) / 3600,
           ratio(sums->simulated_ns, sums->real_ns),
           ratio(sums->five_simulated_ns, sums->five_real_ns));
    const struct oracle_stats *oracle = &sums->sum.oracle;
    printf("entries committed %" PRIu64 ", elections won %" PRIu64 ", requests %" PRIu64
           " (%" PRIu64 " answered, %" PRIu64 " refused, %" PRIu64 " unknown)\n",
           oracle->committed, oracle->elections, oracle->invoked, oracle->acked, oracle->refused,
           oracle->unknown);
    printf("entries with scripts on top of 0, 1, 2 and 3 unapplied ones: %" PRIu64 ", %" PRIu64
           ", %" PRIu64 ", %" PRIu64 "\n",
           oracle->script_entries[0], oracle->script_entries[1], oracle->script_entries[2],
           oracle->script_entries[3]);
    printf("snapshots %" PRIu64 ", logs cut %" PRIu64 ", installed %" PRIu64 " (%" PRIu64
           " in place of the log); members changed %" PRIu64 " times\n\n",
           oracle->snapshots, oracle->compactions, oracle->installs, oracle->resets,
           oracle->changes);
}

/* A process that is not there cannot be struck. */
static bool strikes(enum fault fault, enum struck role)
{
    if (fault == FAULT_RESTORE)
        return role == STRUCK_DOWN;
    if (role != STRUCK_DOWN)
        return true;
    return fault != FAULT_KILL && fault != FAULT_POWER && fault != FAULT_INSIDE &&
           fault != FAULT_PAUSE && fault != FAULT_TERM && fault != FAULT_SNAPSHOT &&
           fault != FAULT_MEMBERS && fault != FAULT_WIPE && fault != FAULT_ROLLBACK;
}

/* A cell that could be met, and was not. */
static bool vote_needed(const struct runner_sums *sums, enum fault fault, enum struck role)
{
    return strikes(fault, role) && sums->sum.faults[fault][role] == 0;
}

static int count_missed(const struct runner_sums *sums)
{
    int missed = 0;

    for (int fault = 0; fault < FAULT_COUNT; fault++)
        for (int role = 0; role < STRUCK_COUNT; role++)
            missed += vote_needed(sums, (enum fault)fault, (enum struck)role);
    return missed;
}

static void print_faults(const struct runner_sums *sums)
{
    printf("%-12s", "fault");
    for (int role = 0; role < STRUCK_COUNT; role++)
        printf(" %10s", struck_names[role]);
    printf("\n");
    for (int fault = 0; fault < FAULT_COUNT; fault++) {
        printf("%-12s", fault_kinds[fault].name);
        for (int role = 0; role < STRUCK_COUNT; role++) {
            if (strikes((enum fault)fault, (enum struck)role))
                printf(" %10" PRIu64, sums->sum.faults[fault][role]);
            else
                printf(" %10s", "-");
        }
        printf("\n");
    }
}

static int count_wishes_missed(const struct runner_sums *sums)
{
    int missed = 0;

    for (int wish = 0; wish < WISH_COUNT; wish++)
        missed += sums->sum.wishes[wish][WISH_DONE] == 0;
    return missed;
}

static void print_wishes(const struct runner_sums *sums)
{
    static const char *const wishes[WISH_COUNT] = {
#define WISH(name, text) [WISH_##name] = text,
        ADMIN_WISHES(WISH)
#undef WISH
    };

    printf("\n%-12s %10s %10s %10s %10s\n", "operator", "done", "redirected", "refused", "unknown");
    for (int wish = 0; wish < WISH_COUNT; wish++) {
        const uint64_t *fates = sums->sum.wishes[wish];
        printf("%-12s %10" PRIu64 " %10" PRIu64 " %10" PRIu64 " %10" PRIu64 "\n", wishes[wish],
               fates[WISH_DONE], fates[WISH_REDIRECTED], fates[WISH_REFUSED], fates[WISH_UNKNOWN]);
    }
}

/* That each cell is taken which can be, raft_random_test sees to. */
static void print_cells(const struct runner_sums *sums)
{
    printf("\n%-16s", "event");
    for (int role = 0; role < RAFT_ROLE_COUNT; role++)
        printf(" %14s", raft_role_name((enum raft_role)role));
    printf("\n");
    for (int event = 0; event < RAFT_EVENT_COUNT; event++) {
        printf("%-16s", raft_event_name((enum raft_event_type)event));
        for (int role = 0; role < RAFT_ROLE_COUNT; role++)
            printf(" %14" PRIu64, sums->sum.oracle.cells[event][role]);
        printf("\n");
    }
}

bool runner_has_met_all(const struct runner_sums *sums)
{
    return count_missed(sums) == 0 && count_wishes_missed(sums) == 0;
}

void runner_print_summary(const struct runner_sums *sums)
{
    print_runs(sums);
    print_faults(sums);
    print_wishes(sums);
    print_cells(sums);
    printf("\nempty cells among faults and roles: %d; commands of the operator never done: %d\n",
           count_missed(sums), count_wishes_missed(sums));
}
