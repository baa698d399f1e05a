/* Who belongs to the cluster, as the logs say it (S12, S13). A configuration is an entry, and each entry
 * that was ever seen knows the newest one at or before it: so what is in force for a log is what its last
 * entry knows, however it came there, and no rule has to ask the node.
 *
 * What is in force for the cluster is more than one: the newest that has committed, and those behind it that
 * stand in some log, or are on their way to one, and could still commit. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/rules/oracle_state.h"

/* -- Configurations ------------------------------------------------------------------------------ */

static unsigned bit_of(const struct oracle *oracle, uint32_t id)
{
    int slot = oracle_slot_of(oracle, id);

    if (slot < 0)
        trace_fail(oracle->options.trace, "S12", "node %" PRIu32 " is a member, and there is none",
                   id);
    return 1u << slot;
}

static struct voters voters_of(const struct oracle *oracle, const struct raft_members *members)
{
    struct voters voters = { 0, 0 };

    for (uint32_t i = 0; i < members->count; i++) {
        const struct raft_member *member = &members->items[i];
        voters.now |= (member->votes & RAFT_VOTER) != 0 ? bit_of(oracle, member->id) : 0;
        voters.old |= (member->votes & RAFT_OLD_VOTER) != 0 ? bit_of(oracle, member->id) : 0;
    }
    return voters;
}

void members_begin(struct oracle *oracle)
{
    struct configuration *first = &oracle->first;

    for (int slot = 0; slot < oracle->options.first_count; slot++) {
        uint32_t place = 0;
        for (int other = 0; other < oracle->options.first_count; other++)
            place += oracle->options.ids[other] < oracle->options.ids[slot];
        first->votes.items[place] = (struct raft_member){ oracle->options.ids[slot], RAFT_VOTER };
        first->is.all |= 1u << slot;
    }
    first->votes.count = (uint32_t)oracle->options.first_count;
    first->voters = voters_of(oracle, &first->votes);
    first->is.used = first->is.voters = first->is.all;
}

static struct configuration *read_configuration(const struct oracle *oracle,
                                                const struct known *known,
                                                const struct entry *entry)
{
    struct members members;
    struct configuration *made = calloc(1, sizeof *made);

    if (made == NULL)
        abort();
    if (!entry_members(entry, &members))
        trace_fail(oracle->options.trace, "S12", "entry %" PRIu64 "/%" PRIu64 " says no members",
                   known->term, known->index);
    made->entry = known;
    members_votes(&members, &made->votes);
    made->voters = voters_of(oracle, &made->votes);
    made->is.voters = made->voters.now | made->voters.old;
    made->is.is_joint = made->voters.old != 0;
    for (uint32_t i = 0; i < members.count; i++) {
        unsigned bit = bit_of(oracle, members.items[i].id);
        made->is.all |= bit;
        made->is.taking_over |= members.items[i].replaces != RAFT_NODE_NONE ? bit : 0;
        made->is.returning |= members.items[i].replaces == members.items[i].id ? bit : 0;
        made->directories[oracle_slot_of(oracle, members.items[i].id)] =
            members.items[i].incarnation;
    }
    for (int slot = 0; slot < oracle->options.node_count; slot++)
        made->is.used |= oracle->options.ids[slot] <= members.highest_id ? 1u << slot : 0;
    return made;
}

void members_note_entry(struct oracle *oracle, struct known *known, const struct entry *entry)
{
    known->configuration =
        known->previous == NULL ? &oracle->first : known->previous->configuration;
    if (!entry_kind_has_members(entry->kind))
        return;
    oracle->made =
        oracle_grow(oracle->made, oracle->made_count, &oracle->made_capacity, sizeof *oracle->made);
    struct configuration *made = read_configuration(oracle, known, entry);
    oracle->made[oracle->made_count++] = made;
    known->configuration = made;
}

const struct configuration *members_of_log(const struct oracle *oracle, const struct mirror *log)
{
    const struct known *last = mirror_at(log, log->last);

    return last == NULL ? &oracle->first : last->configuration;
}

static uint64_t index_of(const struct configuration *configuration)
{
    return configuration->entry == NULL ? 0 : configuration->entry->index;
}

/* -- Nodes (S12) --------------------------------------------------------------------------------- */

static bool has_committed(const struct oracle *oracle, const struct mirror *log, uint64_t index)
{
    return index <= oracle->ledger.last &&
           mirror_at(log, index) == mirror_at(&oracle->ledger, index);
}

bool members_are(const struct configuration *configuration, const struct raft_members_at *told)
{
    const struct raft_members *votes = &configuration->votes;

    return told->index == index_of(configuration) && told->members.count == votes->count &&
           memcmp(told->members.items, votes->items, votes->count * sizeof votes->items[0]) == 0;
}

/* One that joins knows nobody until its log says who is there. One that has lost its log, and elects nobody
 * until it is back, goes by its file, which may list those of today. */
static bool is_in_force(const struct raft *raft, const struct configuration *found)
{
    const struct raft_members_at told = { raft->members_index, raft->members };
    bool is_told = found->entry == NULL && told.index == 0;

    return members_are(found, &told) || (is_told && (told.members.count == 0 || raft->barred));
}

void members_check(struct oracle *oracle, int slot, const struct raft *raft)
{
    struct watched *node = &oracle->nodes[slot];
    const struct configuration *found = members_of_log(oracle, &node->log);

    if (found == node->configuration && raft->members_index == index_of(found))
        return;
    if (!is_in_force(raft, found))
        trace_fail(oracle->options.trace, "S12",
                   "node %d goes by the members of entry %" PRIu64
                   ", and the newest in its log are those of entry %" PRIu64,
                   slot, raft->members_index, index_of(found));
    if (raft->members_before_index != raft->members_index &&
        !has_committed(oracle, &node->log, raft->members_before_index))
        trace_fail(oracle->options.trace, "S12",
                   "neither the members of entry %" PRIu64 " nor those of entry %" PRIu64
                   " have committed in the log of node %d",
                   raft->members_before_index, raft->members_index, slot);
    node->configuration = found;
}

/* The leader has just made another: its entry has not joined the log yet. */
void members_check_change(const struct oracle *oracle, int slot, const struct raft *raft)
{
    const struct mirror *log = &oracle->nodes[slot].log;
    const struct configuration *before = members_of_log(oracle, log);
    const struct known *newest = mirror_at(log, raft->commit_index);

    if (index_of(before) > raft->commit_index)
        trace_fail(oracle->options.trace, "S12",
                   "node %d changes the members, and those of entry %" PRIu64
                   " have not committed yet",
                   slot, index_of(before));
    if (newest == NULL || newest->term != raft->term)
        trace_fail(oracle->options.trace, "S12",
                   "node %d changes the members before an entry of its term %" PRIu64
                   " has committed",
                   slot, raft->term);
    if (!voters_overlap(before->voters, voters_of(oracle, &raft->members)))
        trace_fail(
            oracle->options.trace, "S12",
            "node %d makes members of which a majority can decide without one of those before",
            slot);
}

/* -- Lost directories (S13) ---------------------------------------------------------------------- */

bool members_name_lost(const struct oracle *oracle, const struct configuration *configuration,
                       int slot)
{
    uint64_t directory = oracle->nodes[slot].lost.directory;

    return directory != 0 && configuration->directories[slot] == directory;
}

bool oracle_is_lost(const struct oracle *oracle, int slot)
{
    return members_name_lost(oracle, members_of_log(oracle, &oracle->ledger), slot);
}

bool members_know_cluster(const struct mirror *log)
{
    struct entry entry = { .kind = ENTRY_NOOP };

    for (uint64_t index = 2; index <= log->last && entry.kind == ENTRY_NOOP; index++) {
        const struct known *known = mirror_at(log, index);
        (void)entry_parse(known->bytes, known->size, &entry, NULL);
    }
    return entry.kind != ENTRY_NOOP;
}

bool oracle_knows_cluster(const struct oracle *oracle, int slot)
{
    return members_know_cluster(&oracle->nodes[slot].durable);
}

bool oracle_is_known(const struct oracle *oracle, int slot, uint32_t broken)
{
    const struct configuration *newest = members_of_log(oracle, &oracle->ledger);
    uint64_t directory = newest->directories[slot];

    if (directory == 0 || oracle_is_lost(oracle, slot))
        return false;
    for (int other = 0; other < oracle->options.node_count; other++) {
        bool counts = ((newest->is.all & ~broken) >> other & 1) != 0 && other != slot;
        const struct mirror *log = &oracle->nodes[other].durable;
        bool names_it = members_of_log(oracle, log)->directories[slot] == directory;
        if (counts && !names_it && !members_know_cluster(log))
            return false;
    }
    return true;
}

/* -- Who has voted (S13) ------------------------------------------------------------------------- */

/* Of those that have voted in a newer term since, nobody knows any more. */
static bool may_have_voted(const struct watched *node, uint64_t term, uint32_t candidate,
                           bool is_self)
{
    uint64_t newest = is_self ? node->durable_term : node->sent_vote_term;
    uint32_t vote = is_self ? node->durable_vote : node->sent_vote;

    return newest > term || (newest == term && vote == candidate) || node->was_damaged;
}

static bool had_voted(const struct lost *lost, uint64_t term, uint32_t candidate)
{
    return lost->vote_term > term || (lost->vote_term == term && lost->vote == candidate);
}

/* By members that somebody has made, committed or not. */
static bool has_ever_voted(const struct oracle *oracle, int slot)
{
    unsigned voters = oracle->first.voters.now;

    for (size_t i = 0; i < oracle->made_count; i++)
        voters |= oracle->made[i]->voters.now;
    return voters >> slot & 1;
}

void members_check_votes(const struct oracle *oracle, int slot, const struct raft *raft)
{
    const struct configuration *found = members_of_log(oracle, &oracle->nodes[slot].log);
    unsigned votes = 0;

    for (int i = 0; i < oracle->options.node_count; i++) {
        const struct watched *node = &oracle->nodes[i];
        bool has_voted = members_name_lost(oracle, found, i)
                             ? had_voted(&node->lost, raft->term, raft->id)
                             : may_have_voted(node, raft->term, raft->id, i == slot);
        if (has_voted)
            votes |= 1u << i;
    }
    if (!voters_decide(found->voters, votes))
        trace_fail(oracle->options.trace, "S13",
                   "node %d leads term %" PRIu64 " by the votes of %x, and they are no majority",
                   slot, raft->term, votes);
    if (!has_ever_voted(oracle, slot))
        trace_fail(oracle->options.trace, "S13",
                   "node %d leads term %" PRIu64 ", and nobody has ever made it a voter", slot,
                   raft->term);
}

/* -- The cluster --------------------------------------------------------------------------------- */

/* Whether it stands behind all that has committed, and nothing else has committed in its place. */
static bool can_commit(const struct oracle *oracle, const struct configuration *configuration)
{
    const struct known *known = configuration->entry;

    while (known != NULL && known->index > oracle->ledger.last)
        known = known->previous;
    return known == mirror_at(&oracle->ledger, oracle->ledger.last);
}

void oracle_members(const struct oracle *oracle, struct oracle_members *members)
{
    *members = members_of_log(oracle, &oracle->ledger)->is;
}

bool oracle_members_at(const struct oracle *oracle, uint64_t index, struct oracle_members *members)
{
    const struct known *known = mirror_at(&oracle->ledger, index);

    *members = known == NULL ? oracle->first.is : known->configuration->is;
    return known != NULL;
}

struct wanted_votes {
    uint32_t joining, leaving;
};

/* Who takes another's place must be there, for the other is not needed any more. Who returns to his own may
 * be one more that counts, and is not there. */
static bool can_go_on(const struct configuration *configuration, uint32_t nodes,
                      struct wanted_votes wanted)
{
    const struct oracle_members *is = &configuration->is;
    struct voters voters = configuration->voters;

    voters.now |= wanted.joining | (is->returning & ~nodes);
    voters.now &= ~wanted.leaving;
    return voters_decide(voters, nodes) && (is->taking_over & ~is->returning & ~nodes) == 0;
}

static bool all_can_go_on(const struct oracle *oracle, uint32_t nodes, struct wanted_votes wanted)
{
    if (!can_go_on(members_of_log(oracle, &oracle->ledger), nodes, wanted))
        return false;
    for (size_t i = 0; i < oracle->made_count; i++)
        if (can_commit(oracle, oracle->made[i]) && !can_go_on(oracle->made[i], nodes, wanted))
            return false;
    return true;
}

bool oracle_can_go_on(const struct oracle *oracle, uint32_t nodes)
{
    return all_can_go_on(oracle, nodes, (struct wanted_votes){ 0 });
}

bool oracle_can_change(const struct oracle *oracle, uint32_t nodes, uint32_t joining,
                       uint32_t leaving)
{
    return all_can_go_on(oracle, nodes, (struct wanted_votes){ joining, leaving });
}

/* What its log ends with; of one that is down, at least. */
static const struct known *end_of_log(const struct oracle *oracle, int slot)
{
    const struct watched *node = &oracle->nodes[slot];

    return node->runs ? mirror_at(&node->log, node->log.last) : node->promised;
}

static bool is_newer(const struct known *a, const struct known *b)
{
    if (a == NULL || b == NULL)
        return a != NULL;
    return a->term != b->term ? a->term > b->term : a->index > b->index;
}

/* An empty log votes for nobody where another one has begun. */
static bool votes_for(const struct known *own_end, const struct known *end)
{
    return own_end == NULL ? end == NULL : !is_newer(own_end, end);
}

static bool can_win(const struct oracle *oracle, int slot, uint32_t nodes)
{
    const struct known *last = end_of_log(oracle, slot);
    const struct configuration *own =
        last == NULL || last->configuration == NULL ? &oracle->first : last->configuration;
    uint32_t votes = 0;

    for (int other = 0; other < oracle->options.node_count; other++)
        if ((nodes >> other & 1) != 0 && votes_for(end_of_log(oracle, other), last))
            votes |= 1u << other;
    return (own->is.voters >> slot & 1) != 0 && voters_decide(own->voters, votes);
}

bool oracle_can_elect(const struct oracle *oracle, uint32_t nodes)
{
    for (int slot = 0; slot < oracle->options.node_count; slot++)
        if ((nodes >> slot & 1) != 0 && can_win(oracle, slot, nodes))
            return true;
    return false;
}
