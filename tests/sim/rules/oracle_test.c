/* Each rule of the oracle is seen to fail once, and only when it is broken: a small cluster of real
 * Raft cores, whose disks and logs the test keeps by hand, runs well until the test bends one thing.
 *
 * Rules that several planted bugs break (tests/mutants/caught.txt) need no bending here.
 *
 * A rule that breaks ends the process, so each bending runs in a child, whose last words must name the
 * rule. */
#include <check.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "kv/kv.h"
#include "server/node/snapshots/image.h"
#include "tests/sim/rules/oracle.h"

#define NODES 3
#define LOG_MAX 64
#define BYTES_MAX 512
#define QUEUE_MAX 256

struct kept_entry {
    struct entry entry;
    uint8_t bytes[BYTES_MAX];
};

struct node {
    struct raft raft;
    struct raft_term_run runs[1024];
    struct kept_entry log[LOG_MAX]; /* by index */
    uint64_t last;
    uint64_t untold; /* the first entry that the disk has not told of */
    uint64_t flushed_seq;
    struct kv *kv;
    uint64_t applied;
    bool is_cut; /* nothing goes out or comes in */
};

struct letter {
    struct raft_message message;
    struct kept_entry entries[4];
};

struct rig {
    struct timeline *timeline;
    struct trace *trace;
    struct oracle *oracle;
    int count;
    uint64_t now_ms, clock_ms;
    struct node nodes[NODES];
    struct letter *queue;
    int queue_count;

    /* what the test bends */
    bool hides_votes, hides_entries; /* the disk tells nothing of them */
    bool loses_replies;
    bool begins_barred; /* who starts from now on */
    int bent;           /* the node whose steps are bent */
    void (*bend)(struct rig *rig, struct raft *raft, const struct raft_event *event,
                 struct raft_effects *effects);
};

static uint64_t chain_at(const struct node *node, uint64_t index)
{
    return index == 0 ? 0 : node->log[index].entry.chain;
}

static void keep(struct rig *rig, int slot, const struct entry *entry)
{
    struct node *node = &rig->nodes[slot];
    struct kept_entry *place = &node->log[entry->index];
    memcpy(place->bytes, entry->bytes, entry->size);
    ck_assert_int_eq(entry_parse(place->bytes, entry->size, &place->entry, NULL), ENTRY_GOOD);
    node->last = entry->index;
    if (node->untold > entry->index)
        node->untold = entry->index;
    oracle_appended(rig->oracle, slot, &place->entry);
}

static void seal(struct rig *rig, int slot, enum entry_kind kind, uint8_t *bytes, size_t payload,
                 uint32_t count)
{
    struct node *node = &rig->nodes[slot];
    struct entry entry = { .size = (uint32_t)(ENTRY_HEADER_SIZE + payload),
                           .kind = (uint16_t)kind,
                           .term = node->raft.term,
                           .index = node->raft.last_index,
                           .clock_ms = rig->clock_ms,
                           .count = count };
    entry_seal(bytes, chain_at(node, entry.index - 1), &entry, NULL);
    keep(rig, slot, &entry);
}

static void keep_noop(struct rig *rig, int slot)
{
    uint8_t bytes[BYTES_MAX];
    const struct raft_members *votes = &rig->nodes[slot].raft.members;
    struct entry_genesis genesis = { .identity.feature_level = ENTRY_FEATURE_LEVEL };

    for (uint32_t i = 0; i < votes->count; i++)
        genesis.members.items[i] = (struct member){ .id = votes->items[i].id,
                                                    .votes = votes->items[i].votes,
                                                    .incarnation = 100 + votes->items[i].id,
                                                    .replaces = RAFT_NODE_NONE,
                                                    .client_port = 1,
                                                    .log_port = 2,
                                                    .host = "h" };
    genesis.members.count = votes->count;
    genesis.members.highest_id = votes->items[votes->count - 1].id;
    if (rig->nodes[slot].raft.last_index > 1)
        seal(rig, slot, ENTRY_NOOP, bytes, 0, 0);
    else
        seal(rig, slot, ENTRY_GENESIS, bytes,
             entry_genesis_encode(bytes + ENTRY_HEADER_SIZE, &genesis), 0);
}

static void post(struct rig *rig, int slot, const struct raft_message *message)
{
    const struct node *node = &rig->nodes[slot];
    if (node->is_cut || rig->queue_count == QUEUE_MAX)
        return;
    if (rig->loses_replies && message->type == RAFT_APPEND_REPLY)
        return;
    struct letter *letter = &rig->queue[rig->queue_count++];
    letter->message = *message;
    if (message->type != RAFT_APPEND)
        return;
    for (uint32_t i = 0; i < message->append.entry_count; i++)
        letter->entries[i] = node->log[message->append.prev.index + 1 + i];
}

static void step(struct rig *rig, int slot, struct raft_event *event,
                 const struct kept_entry *entries)
{
    struct node *node = &rig->nodes[slot];
    struct raft_effects effects;
    event->now_ms = rig->now_ms;
    oracle_step_begin(rig->oracle, slot, &node->raft, event);
    raft_step(&node->raft, event, &effects);
    if (rig->bend != NULL && rig->bent == slot)
        rig->bend(rig, &node->raft, event, &effects);
    oracle_step_end(rig->oracle, slot, &node->raft, event, &effects);
    if (effects.drop_from != 0)
        node->last = effects.drop_from - 1;
    if (effects.noop)
        keep_noop(rig, slot);
    else if (effects.first != 0 && event->type == RAFT_APPEND)
        for (uint64_t index = effects.first; index <= effects.last; index++) {
            struct entry entry;
            const uint8_t *bytes = entries[effects.skip + (index - effects.first)].bytes;
            ck_assert_int_eq(entry_parse(bytes, BYTES_MAX, &entry, NULL), ENTRY_GOOD);
            keep(rig, slot, &entry);
        }
    for (int i = 0; i < effects.message_count; i++)
        post(rig, slot, &effects.messages[i]);
}

static void flush(struct rig *rig, int slot)
{
    struct node *node = &rig->nodes[slot];
    if (node->flushed_seq == node->raft.write_seq)
        return;
    if (!rig->hides_votes)
        oracle_durable_vote(rig->oracle, slot, node->raft.term, node->raft.voted_for);
    for (; node->untold <= node->last; node->untold++)
        if (!rig->hides_entries) {
            const struct entry *entry = &node->log[node->untold].entry;
            oracle_durable_entry(rig->oracle, slot, entry->index, entry->term, entry->chain);
        }
    node->flushed_seq = node->raft.write_seq;
    step(rig, slot,
         &(struct raft_event){ .type = RAFT_PERSISTED, .write_seq = node->raft.write_seq }, NULL);
}

static void apply(struct node *node)
{
    while (node->applied < node->raft.commit_index) {
        const struct entry *entry = &node->log[node->applied + 1].entry;
        struct entry_genesis genesis;
        if (entry->kind == ENTRY_GENESIS) {
            ck_assert(
                entry_genesis_decode(entry->payload, entry->size - ENTRY_HEADER_SIZE, &genesis));
            node->kv = kv_new(&node_store_allocator, genesis.identity.hash_key);
        }
        kv_begin(node->kv, entry->clock_ms);
        for (size_t at = ENTRY_HEADER_SIZE; entry->count > 0 && at < entry->size;) {
            struct kv_record command;
            struct kv_result result;
            at += kv_record_decode(entry->bytes + at, entry->size - at, &command);
            kv_apply_for(node->kv, &command, &result);
        }
        node->applied++;
    }
}

static bool send_due(struct rig *rig, int slot)
{
    bool any = false;
    for (uint32_t peer = 1; peer <= (uint32_t)rig->count; peer++)
        if (raft_append_due(&rig->nodes[slot].raft, peer)) {
            step(rig, slot, &(struct raft_event){ .type = RAFT_SEND, .send = { peer, 4 } }, NULL);
            any = true;
        }
    return any;
}

/* The configurations among the entries of an append. */
static uint32_t list_configurations(const struct letter *letter, struct raft_members_at *found)
{
    uint32_t found_count = 0;

    for (uint32_t i = 0; i < letter->message.append.entry_count; i++) {
        const struct entry *entry = &letter->entries[i].entry;
        struct members members;
        if (!entry_kind_has_members(entry->kind))
            continue;
        ck_assert(entry_members(entry, &members));
        found[found_count].index = entry->index;
        members_votes(&members, &found[found_count++].members);
    }
    return found_count;
}

static void hand_over(struct rig *rig, const struct letter *letter)
{
    int to = (int)letter->message.to - 1;
    struct raft_members_at members[4];
    struct raft_event event = { .type = letter->message.type, .message = &letter->message };

    if (rig->nodes[to].is_cut)
        return;
    event.members = members;
    if (event.type == RAFT_APPEND)
        event.members_count = list_configurations(letter, members);
    step(rig, to, &event, letter->entries);
}

/* All that is under way, and what it leads to. */
static bool deliver(struct rig *rig)
{
    int count = rig->queue_count;
    for (int i = 0; i < rig->queue_count; i++) {
        struct letter letter = rig->queue[i];
        hand_over(rig, &letter);
    }
    rig->queue_count = 0;
    return count > 0;
}

/* Until nothing is under way. */
static void pump(struct rig *rig)
{
    for (bool any = true; any;) {
        any = false;
        for (int i = 0; i < rig->count; i++) {
            any |= send_due(rig, i);
            flush(rig, i);
            apply(&rig->nodes[i]);
            oracle_turn_end(rig->oracle, i, &rig->nodes[i].raft, rig->nodes[i].kv,
                            rig->nodes[i].applied);
        }
        for (int i = 0; i < rig->queue_count; i++) {
            struct letter letter = rig->queue[i];
            any = true;
            hand_over(rig, &letter);
        }
        rig->queue_count = 0;
    }
}

static void list_members(const struct rig *rig, struct raft_restored *restored)
{
    for (int i = 0; i < rig->count; i++)
        restored->members.items[restored->members.count++] =
            (struct raft_member){ (uint32_t)i + 1, RAFT_VOTER };
    restored->members_before = restored->members;
    if (restored->last_index > 0) /* the genesis entry says them */
        restored->members_index = restored->members_before_index = 1;
}

static void start(struct rig *rig, int slot, bool damaged, uint64_t last, uint64_t term,
                  uint32_t voted_for)
{
    struct node *node = &rig->nodes[slot];
    struct raft_config config = { .id = (uint32_t)slot + 1,
                                  .heartbeat_ms = 10,
                                  .election_ms_min = 100,
                                  .election_ms_max = 200,
                                  .seed = 7 + (uint64_t)slot };
    struct raft_restored restored = { .term = term,
                                      .voted_for = voted_for,
                                      .last_index = last,
                                      .runs = node->runs,
                                      .run_capacity = 1024,
                                      .barred = rig->begins_barred };
    list_members(rig, &restored);
    oracle_starting(rig->oracle, slot, damaged);
    for (uint64_t index = 1; index <= last; index++) {
        const struct entry *entry = &node->log[index].entry;
        if (restored.run_count == 0 || node->runs[restored.run_count - 1].term != entry->term)
            node->runs[restored.run_count++] = (struct raft_term_run){ entry->term, index };
        oracle_appended(rig->oracle, slot, entry);
    }
    raft_init(&node->raft, &config, &restored, rig->now_ms);
    oracle_started(rig->oracle, slot, &node->raft);
    kv_free(node->kv);
    node->kv = NULL;
    node->last = last;
    node->untold = last + 1;
    node->applied = node->flushed_seq = 0;
}

static struct rig *rig_new(int count)
{
    struct rig *rig = calloc(1, sizeof *rig);
    ck_assert_ptr_nonnull(rig);
    rig->queue = calloc(QUEUE_MAX, sizeof *rig->queue);
    rig->timeline = timeline_new(1);
    rig->trace = trace_new(rig->timeline, false);
    rig->count = count;
    rig->now_ms = rig->clock_ms = 1000;
    struct oracle_options options = {
        .node_count = count, .ids = { 1, 2, 3 }, .trace = rig->trace, .values_by_op = true
    };
    rig->oracle = oracle_new(&options);
    for (int i = 0; i < count; i++)
        start(rig, i, false, 0, 0, RAFT_NODE_NONE);
    return rig;
}

static void rig_free(struct rig *rig)
{
    for (int i = 0; i < rig->count; i++)
        kv_free(rig->nodes[i].kv);
    oracle_free(rig->oracle);
    trace_free(rig->trace);
    timeline_free(rig->timeline);
    free(rig->queue);
    free(rig);
}

static void elect(struct rig *rig, int slot)
{
    rig->now_ms += 1000;
    rig->clock_ms += 10;
    for (int i = 0; i < 4 && rig->nodes[slot].raft.role != RAFT_LEADER; i++) {
        rig->now_ms += 400;
        step(rig, slot, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
        pump(rig);
    }
}

static void propose(struct rig *rig, int slot, const struct kv_record *commands, uint32_t count)
{
    uint8_t bytes[BYTES_MAX];
    size_t size = 0;
    step(rig, slot, &(struct raft_event){ .type = RAFT_PROPOSE }, NULL);
    for (uint32_t i = 0; i < count; i++)
        size += kv_record_encode(&commands[i], bytes + ENTRY_HEADER_SIZE + size);
    seal(rig, slot, count == 0 ? ENTRY_CLOCK : ENTRY_COMMANDS, bytes, size, count);
}

static void crash(struct rig *rig, int slot)
{
    oracle_crashed(rig->oracle, slot);
}

/* -- Running in a child -------------------------------------------------------------------------- */

/* `run` must end with the words that `rule` is broken; with NULL, it must come to its end. */
static void expect(void (*run)(void), const char *rule)
{
    int pipe_fds[2];
    char text[65536], wanted[64];
    size_t size = 0;
    ck_assert_int_eq(pipe(pipe_fds), 0);
    pid_t child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        (void)dup2(pipe_fds[1], STDERR_FILENO);
        (void)close(pipe_fds[0]);
        run();
        _exit(0);
    }
    (void)close(pipe_fds[1]);
    for (ssize_t got; (got = read(pipe_fds[0], text + size, sizeof text - 1 - size)) > 0;)
        size += (size_t)got;
    text[size] = '\0';
    (void)close(pipe_fds[0]);
    int status = 0;
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    if (rule == NULL) {
        ck_assert_msg(WIFEXITED(status) && WEXITSTATUS(status) == 0, "%s", text);
        return;
    }
    (void)snprintf(wanted, sizeof wanted, "violation of %s: ", rule);
    ck_assert_msg(strstr(text, wanted) != NULL, "wanted %s, got: %s", rule, text);
    ck_assert_msg(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT, "%s", text);
}

struct bending {
    const char *name, *rule;
    void (*run)(void);
};

/* -- Raft ---------------------------------------------------------------------------------------- */

static struct rig *three(void)
{
    struct rig *rig = rig_new(3);
    elect(rig, 0);
    ck_assert_int_eq(rig->nodes[0].raft.role, RAFT_LEADER);
    return rig;
}

static void all_is_well(void)
{
    struct rig *rig = three();
    struct oracle_stats stats;
    char why[200];
    uint64_t term;
    for (int i = 0; i < 5; i++) {
        propose(rig, 0, NULL, 0);
        pump(rig);
    }
    rig->nodes[0].is_cut = true;
    propose(rig, 0, NULL, 0); /* in vain: to be replaced */
    pump(rig);
    elect(rig, 1);
    propose(rig, 1, NULL, 0);
    pump(rig);
    rig->nodes[0].is_cut = false;
    rig->now_ms += 50;
    step(rig, 1, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
    pump(rig);
    step(rig, 1, &(struct raft_event){ .type = RAFT_READ }, NULL);
    pump(rig);
    rig->now_ms += 50;
    step(rig, 1, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
    pump(rig);
    ck_assert_msg(oracle_converged(rig->oracle, 7, why, sizeof why), "%s", why);
    crash(rig, 0);
    ck_assert(!oracle_converged(rig->oracle, 7, why, sizeof why));
    ck_assert(oracle_converged(rig->oracle, 6, why, sizeof why));
    start(rig, 0, false, rig->nodes[0].last, rig->nodes[0].raft.term, rig->nodes[0].raft.voted_for);
    oracle_check_end(rig->oracle);
    oracle_check_history(rig->oracle);
    oracle_stats(rig->oracle, &stats);
    ck_assert_uint_eq(stats.committed, 8);
    ck_assert_uint_eq(stats.elections, 2);
    ck_assert_uint_ge(stats.cells[RAFT_APPEND][RAFT_FOLLOWER], 7);
    ck_assert_int_eq(oracle_newest_leader(rig->oracle, &term), 1);
    ck_assert_uint_eq(term, stats.term_max);
    rig_free(rig);
}

static void a_node_without_disk_votes_twice(void)
{
    struct rig *rig = rig_new(3);
    rig->nodes[1].is_cut = true;
    elect(rig, 0);
    rig->nodes[0].is_cut = true;
    rig->nodes[1].is_cut = false;
    crash(rig, 2);
    start(rig, 2, true, 0, 0, RAFT_NODE_NONE);
    elect(rig, 1);
}

static void two_votes_on_a_disk(void)
{
    struct rig *rig = rig_new(3);
    oracle_durable_vote(rig->oracle, 1, 4, RAFT_NODE_NONE);
    oracle_durable_vote(rig->oracle, 1, 4, 1);
    oracle_durable_vote(rig->oracle, 1, 3, 2); /* told again */
    oracle_durable_vote(rig->oracle, 1, 4, 2);
}

static void restart_with(uint64_t last, uint64_t term, uint32_t voted_for)
{
    struct rig *rig = three();
    propose(rig, 0, NULL, 0);
    pump(rig);
    crash(rig, 1);
    start(rig, 1, false, last, term, voted_for);
}

static void a_restart_with_all(void)
{
    restart_with(2, 1, 1);
}

/* Node 0 has replaced entry 2, and its disk has not told so: either may be found. */
static struct rig *replaced_and_untold(struct kept_entry *old)
{
    struct rig *rig = three();
    rig->nodes[0].is_cut = true;
    propose(rig, 0, NULL, 0);
    pump(rig);
    *old = rig->nodes[0].log[2];
    elect(rig, 1);
    rig->nodes[0].is_cut = false;
    rig->now_ms += 50;
    step(rig, 1, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
    for (int i = 0; i < 8 && rig->nodes[0].log[2].entry.term == 1; i++) {
        flush(rig, 0);
        (void)send_due(rig, 1);
        deliver(rig);
    }
    ck_assert_uint_eq(rig->nodes[0].log[2].entry.term, rig->nodes[1].raft.term);
    return rig;
}

static void crash_and_start(struct rig *rig, const struct kept_entry *second, uint64_t last)
{
    crash(rig, 0);
    rig->nodes[0].log[2] = *second;
    struct kept_entry *place = &rig->nodes[0].log[2];
    ck_assert_int_eq(entry_parse(place->bytes, BYTES_MAX, &place->entry, NULL), ENTRY_GOOD);
    start(rig, 0, false, last, rig->nodes[0].raft.term, rig->nodes[0].raft.voted_for);
}

static void a_restart_with_the_old_entry(void)
{
    struct kept_entry old;
    struct rig *rig = replaced_and_untold(&old);
    crash_and_start(rig, &old, 2);
}

static void a_restart_with_the_new_entry(void)
{
    struct kept_entry old;
    struct rig *rig = replaced_and_untold(&old);
    struct kept_entry new = rig->nodes[0].log[2];
    crash_and_start(rig, &new, 2);
}

static void an_entry_from_nowhere(void)
{
    struct rig *rig = three();
    propose(rig, 0, NULL, 0);
    pump(rig);
    crash(rig, 1);
    struct kept_entry *place = &rig->nodes[1].log[3];
    struct entry entry = { .size = ENTRY_HEADER_SIZE, .kind = ENTRY_NOOP, .term = 1, .index = 3 };
    entry_seal(place->bytes, chain_at(&rig->nodes[1], 2), &entry, NULL);
    place->entry = entry;
    start(rig, 1, false, 3, 1, 1);
}

static void a_disk_that_skips_an_entry(void)
{
    struct rig *rig = three();
    oracle_durable_entry(rig->oracle, 0, 3, 1, 77);
}

static void a_sealed_end(void)
{
    struct rig *rig = rig_new(1);
    oracle_durable_dead_end(rig->oracle, 0, 4);
}

static void bend_drop(struct rig *rig, struct raft *raft, const struct raft_event *event,
                      struct raft_effects *effects)
{
    (void)rig;
    (void)raft;
    (void)event;
    effects->drop_from = 1;
}

static void a_leader_that_drops(void)
{
    struct rig *rig = three();
    rig->bend = bend_drop;
    propose(rig, 0, NULL, 0);
}

static void a_follower_that_drops_what_has_committed(void)
{
    struct rig *rig = three();
    propose(rig, 0, NULL, 0);
    pump(rig);
    rig->bent = 1;
    rig->bend = bend_drop;
    step(rig, 0, &(struct raft_event){ .type = RAFT_READ }, NULL);
    pump(rig);
}

static void other_bytes(void)
{
    struct rig *rig = three();
    struct entry entry = rig->nodes[0].log[1].entry;
    struct entry other;
    uint8_t bytes[BYTES_MAX];
    memcpy(bytes, entry.bytes, entry.size);
    bytes[ENTRY_HEADER_SIZE] ^= 1;
    other = entry;
    other.bytes = bytes;
    crash(rig, 2);
    oracle_starting(rig->oracle, 2, false);
    oracle_appended(rig->oracle, 2, &other);
}

static void another_entry_of_the_same_term(void)
{
    struct rig *rig = three();
    struct entry entry = rig->nodes[0].log[1].entry;
    crash(rig, 2);
    oracle_starting(rig->oracle, 2, false);
    entry.chain ^= 1;
    oracle_appended(rig->oracle, 2, &entry);
}

static void an_entry_that_does_not_continue(void)
{
    struct rig *rig = three();
    uint8_t bytes[BYTES_MAX];
    step(rig, 0, &(struct raft_event){ .type = RAFT_PROPOSE }, NULL);
    struct entry entry = { .size = ENTRY_HEADER_SIZE, .kind = ENTRY_CLOCK, .term = 1, .index = 2 };
    entry_seal(bytes, 4711, &entry, NULL);
    oracle_appended(rig->oracle, 0, &entry);
}

static void an_entry_that_is_not_kept(void)
{
    struct rig *rig = three();
    step(rig, 0, &(struct raft_event){ .type = RAFT_PROPOSE }, NULL);
    step(rig, 0, &(struct raft_event){ .type = RAFT_READ }, NULL);
}

static void bend_sent(struct rig *rig, struct raft *raft, const struct raft_event *event,
                      struct raft_effects *effects)
{
    (void)rig;
    (void)raft;
    (void)event;
    for (int i = 0; i < effects->message_count; i++)
        if (effects->messages[i].append.entry_count > 0)
            effects->messages[i].append.entry_terms[0]++;
}

static void another_log_is_sent(void)
{
    struct rig *rig = three();
    rig->bend = bend_sent;
    propose(rig, 0, NULL, 0);
    pump(rig);
}

static void a_leader_without_what_has_committed(void)
{
    struct rig *rig = three();
    rig->nodes[2].is_cut = true;
    propose(rig, 0, NULL, 0);
    pump(rig);
    rig->nodes[2].is_cut = false;
    rig->nodes[0].is_cut = true;
    crash(rig, 1);
    start(rig, 1, true, 1, 1, 1);
    elect(rig, 2);
}

static void bend_commit(struct rig *rig, struct raft *raft, const struct raft_event *event,
                        struct raft_effects *effects)
{
    (void)rig;
    (void)event;
    raft->commit_index = raft->last_index;
    raft->matched_index = raft->last_index;
    effects->commit_moved = true;
}

/* Node 1 leads; node 0 still has an entry of its own there. */
static void a_commit_of_another_entry(void)
{
    struct rig *rig = three();
    rig->nodes[0].is_cut = true;
    propose(rig, 0, NULL, 0);
    pump(rig);
    elect(rig, 1);
    while (rig->nodes[0].raft.role == RAFT_LEADER) { /* nobody follows: it gives up */
        rig->now_ms += 300;
        step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
    }
    rig->bend = bend_commit;
    step(rig, 0, &(struct raft_event){ .type = RAFT_PEER_LOST, .peer = 2 }, NULL);
    pump(rig);
}

static void a_follower_that_commits_first(void)
{
    struct rig *rig = three();
    propose(rig, 0, NULL, 0);
    rig->loses_replies = true;
    rig->bent = 1;
    rig->bend = bend_commit;
    pump(rig);
}

static void bend_matched(struct rig *rig, struct raft *raft, const struct raft_event *event,
                         struct raft_effects *effects)
{
    (void)rig;
    (void)event;
    (void)effects;
    if (raft->commit_index == 2)
        raft->matched_index = 1;
}

static void a_follower_that_commits_unproven(void)
{
    struct rig *rig = three();
    propose(rig, 0, NULL, 0);
    rig->bent = 1;
    rig->bend = bend_matched;
    pump(rig);
    rig->now_ms += 50;
    step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
    pump(rig);
}

static void bend_release(struct rig *rig, struct raft *raft, const struct raft_event *event,
                         struct raft_effects *effects)
{
    (void)rig;
    (void)raft;
    (void)event;
    for (int i = 0; i < effects->released_count; i++)
        effects->released[i].index--;
}

static void a_read_of_the_past(void)
{
    struct rig *rig = three();
    rig->bend = bend_release;
    step(rig, 0, &(struct raft_event){ .type = RAFT_READ }, NULL);
    pump(rig);
}

static void bend_cell(struct rig *rig, struct raft *raft, const struct raft_event *event,
                      struct raft_effects *effects)
{
    (void)rig;
    (void)raft;
    (void)event;
    effects->handled_as = RAFT_CANDIDATE;
}

static void a_cell_of_another_role(void)
{
    struct rig *rig = three();
    rig->bend = bend_cell;
    step(rig, 0, &(struct raft_event){ .type = RAFT_READ }, NULL);
}

static void another_state(void)
{
    struct rig *rig = three();
    struct kv_result result;
    rig->now_ms += 50;
    step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
    pump(rig);
    propose(rig, 0, NULL, 0);
    kv_apply_for(rig->nodes[1].kv,
                 &(struct kv_record){ .type = KV_RECORD_SET, .key = (uint8_t *)"k", .key_size = 1 },
                 &result);
    rig->now_ms += 50;
    pump(rig);
    step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
    pump(rig);
}

static void a_clock_that_goes_back(void)
{
    struct rig *rig = three();
    rig->clock_ms -= 1;
    propose(rig, 0, NULL, 0);
    pump(rig);
}

/* -- Snapshots: three nodes with five entries each, and what a disk says of a snapshot of them ----- */

static struct rig *three_with_entries(void)
{
    struct rig *rig = three();
    for (int i = 0; i < 5; i++) {
        propose(rig, 0, NULL, 0);
        pump(rig);
        rig->now_ms += 50;
        step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
        pump(rig);
    }
    return rig;
}

/* Of node 0's state: it has applied all. */
static struct oracle_snapshot snapshot_now(const struct rig *rig)
{
    const struct node *node = &rig->nodes[0];
    const struct entry *last = &node->log[node->applied].entry;
    ck_assert_uint_eq(node->applied, node->last);
    return (struct oracle_snapshot){ last->index,
                                     last->term,
                                     last->chain,
                                     kv_digest(node->kv),
                                     { node->raft.members_index, node->raft.members } };
}

static void compact(struct rig *rig, int slot, uint64_t index)
{
    step(rig, slot, &(struct raft_event){ .type = RAFT_COMPACT, .compact_index = index }, NULL);
}

/* With its snapshot, and the log from behind `base` on. */
static void start_behind(struct rig *rig, int slot, struct raft_pos base, uint64_t covered)
{
    struct node *node = &rig->nodes[slot];
    struct raft_config config = { .id = (uint32_t)slot + 1,
                                  .heartbeat_ms = 10,
                                  .election_ms_min = 100,
                                  .election_ms_max = 200,
                                  .seed = 9 };
    struct raft_restored restored = { .term = node->raft.term,
                                      .voted_for = node->raft.voted_for,
                                      .snapshot = base,
                                      .commit_index = covered,
                                      .last_index = node->last,
                                      .runs = node->runs,
                                      .run_capacity = 1024 };
    list_members(rig, &restored);
    crash(rig, slot);
    oracle_starting(rig->oracle, slot, false);
    oracle_begins_behind(rig->oracle, slot, base);
    for (uint64_t index = base.index + 1; index <= node->last; index++) {
        node->runs[0] = (struct raft_term_run){ node->log[index].entry.term, base.index + 1 };
        restored.run_count = 1;
        oracle_appended(rig->oracle, slot, &node->log[index].entry);
    }
    raft_init(&node->raft, &config, &restored, rig->now_ms);
    oracle_started(rig->oracle, slot, &node->raft);
}

static void a_log_that_begins_late(void)
{
    struct rig *rig = three_with_entries();
    struct oracle_snapshot snapshot = snapshot_now(rig);
    for (int slot = 0; slot < 3; slot++) {
        oracle_durable_snapshot(rig->oracle, slot, &snapshot);
        compact(rig, slot, snapshot.index - 2);
    }
    start_behind(rig, 1, (struct raft_pos){ snapshot.term, snapshot.index - 2 }, snapshot.index);
    oracle_turn_end(rig->oracle, 1, &rig->nodes[1].raft, rig->nodes[1].kv, snapshot.index);
    propose(rig, 0, NULL, 0);
    pump(rig);
    rig_free(rig);
}

static void a_snapshot_is_not_found_again(void)
{
    struct rig *rig = three_with_entries();
    struct oracle_snapshot snapshot = snapshot_now(rig);
    oracle_durable_snapshot(rig->oracle, 1, &snapshot);
    start_behind(rig, 1, (struct raft_pos){ 0, 0 }, 0);
}

static void a_rotten_snapshot_is_not_missed(void)
{
    struct rig *rig = three_with_entries();
    struct oracle_snapshot snapshot = snapshot_now(rig);
    oracle_durable_snapshot(rig->oracle, 1, &snapshot);
    crash(rig, 1);
    oracle_rotted(rig->oracle, 1);
    start_behind(rig, 1, (struct raft_pos){ 0, 0 }, 0);
    rig_free(rig);
}

/* Node 2 was cut off, and has an empty kv as all: the entries are nothing but clocks. */
static struct rig *one_behind(struct oracle_snapshot *snapshot)
{
    static const uint8_t hash_key[ENTRY_HASH_KEY_SIZE];
    struct rig *rig = three();
    rig->nodes[2].is_cut = true;
    for (int i = 0; i < 3; i++) {
        propose(rig, 0, NULL, 0);
        pump(rig);
    }
    *snapshot = snapshot_now(rig);
    kv_free(rig->nodes[2].kv);
    rig->nodes[2].kv = kv_new(&node_store_allocator, hash_key);
    kv_begin(rig->nodes[2].kv, rig->clock_ms);
    return rig;
}

static void install(struct rig *rig, const struct oracle_snapshot *snapshot)
{
    struct node *node = &rig->nodes[2];
    const struct raft_members_at members = { 1, rig->nodes[0].raft.members };
    struct raft_event event = { .type = RAFT_INSTALLED,
                                .installed = { snapshot->term, snapshot->index },
                                .installed_members = &members };
    node->log[snapshot->index] = rig->nodes[0].log[snapshot->index];
    step(rig, 2, &event, NULL);
    node->last = node->applied = snapshot->index;
    node->untold = snapshot->index + 1;
    node->is_cut = false;
}

static void go_on(struct rig *rig)
{
    for (int i = 0; i < 4; i++) {
        propose(rig, 0, NULL, 0);
        pump(rig);
        rig->now_ms += 50;
        step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
        pump(rig);
    }
}

static void an_install(void)
{
    struct oracle_snapshot snapshot;
    struct oracle_stats stats;
    char why[200];
    struct rig *rig = one_behind(&snapshot);
    oracle_durable_snapshot(rig->oracle, 2, &snapshot);
    install(rig, &snapshot);
    oracle_durable_base(rig->oracle, 2, snapshot.index, snapshot.term, snapshot.chain);
    go_on(rig);
    if (!oracle_converged(rig->oracle, 7, why, sizeof why))
        abort();
    oracle_stats(rig->oracle, &stats);
    if (stats.installs != 1 || stats.resets != 1)
        abort();
    rig_free(rig);
}

static void an_install_of_another_state(void)
{
    struct oracle_snapshot snapshot;
    struct rig *rig = one_behind(&snapshot);
    oracle_durable_snapshot(rig->oracle, 2, &snapshot);
    install(rig, &snapshot);
    kv_begin(rig->nodes[2].kv, rig->clock_ms + 1);
    oracle_turn_end(rig->oracle, 2, &rig->nodes[2].raft, rig->nodes[2].kv, snapshot.index);
}

/* Node 1 comes back with two of its entries. */
static struct rig *one_has_lost(bool has_rotted, uint32_t voted_for)
{
    struct rig *rig = three_with_entries();
    crash(rig, 1);
    if (has_rotted)
        oracle_rotted(rig->oracle, 1);
    rig->begins_barred = true;
    start(rig, 1, false, 2, 1, voted_for);
    return rig;
}

/* Node 1 is sent whatever it lacks. */
static void heal(struct rig *rig)
{
    for (int other = 0; other < 3; other += 2)
        step(rig, other, &(struct raft_event){ .type = RAFT_PEER_REPLACED, .peer = 2 }, NULL);
    for (int i = 0; i < 3; i++) {
        propose(rig, 0, NULL, 0);
        pump(rig);
        rig->now_ms += 50;
        step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
        pump(rig);
    }
    ck_assert(!rig->nodes[1].raft.barred);
}

static void a_barred_node_gets_all_back(void)
{
    struct rig *rig = one_has_lost(true, 1);
    heal(rig);
    elect(rig, 1);
    ck_assert_int_eq(rig->nodes[1].raft.role, RAFT_LEADER);
    rig_free(rig);
}

/* Node 1 comes back with an empty directory, and the others have heard of that. */
static struct rig *one_has_an_empty_disk(void)
{
    struct rig *rig = three_with_entries();
    crash(rig, 1);
    ck_assert(oracle_is_known(rig->oracle, 1, 0));
    oracle_lost(rig->oracle, 1);
    ck_assert(oracle_is_lost(rig->oracle, 1));
    start(rig, 1, false, 0, 0, RAFT_NODE_NONE);
    for (int other = 0; other < 3; other += 2)
        step(rig, other, &(struct raft_event){ .type = RAFT_PEER_REPLACED, .peer = 2 }, NULL);
    return rig;
}

static void an_empty_disk_that_is_left_alone(void)
{
    struct rig *rig = one_has_an_empty_disk();
    uint64_t committed = oracle_committed(rig->oracle);
    rig->nodes[1].is_cut = true;
    for (int i = 0; i < 3; i++) {
        propose(rig, 0, NULL, 0);
        pump(rig);
        rig->now_ms += 50;
        step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
        pump(rig);
    }
    ck_assert_uint_gt(oracle_committed(rig->oracle), committed);
    rig_free(rig);
}

static void an_older_copy(void)
{
    struct rig *rig = three();
    oracle_copied(rig->oracle, 1);
    uint64_t last = oracle_copied_index(rig->oracle, 1);
    ck_assert(!oracle_can_go_back(rig->oracle, 1)); /* it is no older */
    rig->nodes[2].is_cut = true;
    propose(rig, 0, NULL, 0);
    pump(rig);
    ck_assert(!oracle_can_go_back(rig->oracle, 1)); /* only two have the entry */
    rig->nodes[2].is_cut = false;
    for (int i = 0; i < 3; i++) {
        rig->now_ms += 50;
        step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
        pump(rig);
    }
    crash(rig, 1);
    ck_assert(oracle_can_go_back(rig->oracle, 1));
    oracle_went_back(rig->oracle, 1);
    ck_assert(oracle_lacks(rig->oracle, 1));
    start(rig, 1, false, last, rig->nodes[1].raft.term, rig->nodes[1].raft.voted_for);
    for (int other = 0; other < 3; other += 2)
        step(rig, other, &(struct raft_event){ .type = RAFT_PEER_REPLACED, .peer = 2 }, NULL);
    for (int i = 0; i < 3; i++) {
        rig->now_ms += 50;
        step(rig, 0, &(struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
        pump(rig);
    }
    ck_assert(!oracle_lacks(rig->oracle, 1));
    rig_free(rig);
}

/* What it had to get back after the damage is on the others now, and the copy may vote without it. */
static void a_copy_older_than_a_damage(void)
{
    struct rig *rig = three();
    oracle_copied(rig->oracle, 1);
    uint64_t last = oracle_copied_index(rig->oracle, 1);
    for (int i = 0; i < 3; i++)
        propose(rig, 0, NULL, 0);
    pump(rig);
    crash(rig, 1);
    oracle_rotted(rig->oracle, 1);
    rig->begins_barred = true;
    start(rig, 1, false, last, 1, 1);
    heal(rig);
    crash(rig, 1);
    rig->begins_barred = false;
    start(rig, 1, false, rig->nodes[1].raft.last_index, 1, 1); /* it is not barred any more */
    crash(rig, 1);
    oracle_went_back(rig->oracle, 1);
    start(rig, 1, false, last, 1, 1);
    rig->nodes[0].is_cut = true;
    elect(rig, 2);
    ck_assert_int_eq(rig->nodes[2].raft.role, RAFT_LEADER);
    rig_free(rig);
}

static const struct bending raft_bendings[] = {
    { "nothing is bent", NULL, all_is_well },
    { "two leaders", "S1", a_node_without_disk_votes_twice },
    { "two votes on a disk", "S2", two_votes_on_a_disk },
    { "a restart with all", NULL, a_restart_with_all },
    { "a restart with the old entry", NULL, a_restart_with_the_old_entry },
    { "a restart with the new entry", NULL, a_restart_with_the_new_entry },
    { "a leader that drops", "S5", a_leader_that_drops },
    { "other bytes", "S6", other_bytes },
    { "another entry of the term", "S6", another_entry_of_the_same_term },
    { "an entry that does not continue", "S6", an_entry_that_does_not_continue },
    { "an entry that is not kept", "S6", an_entry_that_is_not_kept },
    { "another log is sent", "S6", another_log_is_sent },
    { "a leader without a commit", "S7", a_leader_without_what_has_committed },
    { "a commit of another entry", "S8", a_commit_of_another_entry },
    { "a committed entry is dropped", "S8", a_follower_that_drops_what_has_committed },
    { "a follower commits first", "S10", a_follower_that_commits_first },
    { "a follower commits unproven", "S10", a_follower_that_commits_unproven },
    { "a read of the past", "S16", a_read_of_the_past },
    { "another state", "S18", another_state },
    { "a clock that goes back", "S19", a_clock_that_goes_back },
    { "a cell of another role", "S20", a_cell_of_another_role },
    { "an entry from nowhere", "S22", an_entry_from_nowhere },
    { "a disk that skips", "S22", a_disk_that_skips_an_entry },
    { "a sealed end", "S22", a_sealed_end },
    { "a log that begins late", NULL, a_log_that_begins_late },
    { "a snapshot is not found again", "S22", a_snapshot_is_not_found_again },
    { "a rotten snapshot is not missed", NULL, a_rotten_snapshot_is_not_missed },
    { "a barred node gets all back", NULL, a_barred_node_gets_all_back },
    { "an older copy", NULL, an_older_copy },
    { "a copy older than a damage", NULL, a_copy_older_than_a_damage },
    { "an empty disk left alone", NULL, an_empty_disk_that_is_left_alone },
    { "an install", NULL, an_install },
    { "an install of another state", "S18", an_install_of_another_state },
};

START_TEST(rules_of_nodes)
{
    expect(raft_bendings[_i].run, raft_bendings[_i].rule);
}
END_TEST

/* -- Clients ------------------------------------------------------------------------------------- */

/* One node: what it proposes commits at once. */
static struct rig *alone(void)
{
    struct rig *rig = rig_new(1);
    elect(rig, 0);
    return rig;
}

static struct op ask(struct rig *rig, uint64_t number, enum op_type type, const char *key)
{
    struct op op = { .number = number, .type = type, .value_size = OP_VALUE_MIN };
    (void)snprintf(op.key, sizeof op.key, "%s", key);
    oracle_invoked(rig->oracle, &op);
    return op;
}

static void commit(struct rig *rig, const struct op *op)
{
    static uint8_t value[OP_VALUE_MIN];
    bool writes = op->type != OP_DELETE;
    struct kv_record command = { .type = op->type == OP_SET   ? KV_RECORD_SET
                                         : op->type == OP_CAS ? KV_RECORD_CAS
                                                              : KV_RECORD_DELETE,
                                 .key = (const uint8_t *)op->key,
                                 .key_size = (uint16_t)strlen(op->key),
                                 .value = writes ? value : NULL,
                                 .value_size = writes ? OP_VALUE_MIN : 0,
                                 .compare = op->compare,
                                 .ttl_ms = 1000 * op->ttl_s };
    op_value(op->number, value, OP_VALUE_MIN);
    propose(rig, 0, &command, 1);
    pump(rig);
}

static void answer_by(struct rig *rig, uint64_t connection, uint64_t number, enum outcome_type type,
                      uint64_t version_or_writer)
{
    struct outcome outcome = { .type = type, .connection = connection };
    if (type == OUTCOME_VALUE) {
        outcome.written_by = version_or_writer;
        outcome.value_size = OP_VALUE_MIN;
    } else {
        outcome.version = version_or_writer;
    }
    oracle_returned(rig->oracle, number, &outcome);
}

static void answer(struct rig *rig, uint64_t number, enum outcome_type type, uint64_t version,
                   uint64_t written_by)
{
    struct outcome outcome = { .type = type,
                               .version = version,
                               .written_by = written_by,
                               .value_size = type == OUTCOME_VALUE ? OP_VALUE_MIN : 0 };
    oracle_returned(rig->oracle, number, &outcome);
}

static void write_and_answer(struct rig *rig, uint64_t number, uint64_t version)
{
    struct op op = ask(rig, number, OP_SET, "a");
    commit(rig, &op);
    answer(rig, number, OUTCOME_STORED, version, 0);
}

static void answers_that_fit(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    ask(rig, 2, OP_GET, "a");
    answer(rig, 2, OUTCOME_VALUE, 0, 1);
    struct op one = ask(rig, 3, OP_DELETE, "a"), two = ask(rig, 4, OP_DELETE, "a");
    struct op late = ask(rig, 5, OP_SET, "a");
    ask(rig, 6, OP_GET, "a");
    commit(rig, &one);
    commit(rig, &late);
    commit(rig, &two);
    answer(rig, 4, OUTCOME_DELETED, 0, 0);
    answer(rig, 6, OUTCOME_VALUE, 0, 5); /* as it was between the deletes */
    answer(rig, 3, OUTCOME_DELETED, 0, 0);
    answer(rig, 5, OUTCOME_UNKNOWN, 0, 0);
    ask(rig, 7, OP_GETM, "a");
    answer(rig, 7, OUTCOME_NONE, 0, 0);
    struct op cas = ask(rig, 8, OP_CAS, "a");
    ask(rig, 9, OP_SET, "a");
    answer(rig, 9, OUTCOME_REFUSED, 0, 0);
    commit(rig, &cas);
    answer(rig, 8, OUTCOME_STORED, 3, 0);
    struct op again = ask(rig, 10, OP_CAS, "a");
    commit(rig, &again);
    answer(rig, 10, OUTCOME_DIFFERS, 3, 0);
    struct op unknown = ask(rig, 11, OP_DELETE, "a");
    commit(rig, &unknown);
    answer(rig, 11, OUTCOME_UNKNOWN, 0, 0);
    ask(rig, 12, OP_GET, "a"); /* open for ever */
    oracle_check_end(rig->oracle);
    oracle_check_history(rig->oracle);
    rig_free(rig);
}

static void an_expiry(struct rig *rig, uint64_t ttl_answered)
{
    struct op op = {
        .number = 1, .type = OP_SET, .key = "a", .value_size = OP_VALUE_MIN, .ttl_s = 5
    };
    oracle_invoked(rig->oracle, &op);
    commit(rig, &op);
    answer(rig, 1, OUTCOME_STORED, 1, 0);
    ask(rig, 2, OP_GETM, "a");
    oracle_returned(rig->oracle, 2,
                    &(struct outcome){ .type = OUTCOME_VALUE,
                                       .version = 1,
                                       .written_by = 1,
                                       .value_size = OP_VALUE_MIN,
                                       .ttl_s = ttl_answered });
}

static void a_value_expires(void)
{
    struct rig *rig = alone();
    an_expiry(rig, 5);
    ask(rig, 3, OP_GET, "a");
    rig->clock_ms += 5000;
    propose(rig, 0, NULL, 0);
    pump(rig);
    answer(rig, 3, OUTCOME_VALUE, 0, 1); /* it was asked before */
    ask(rig, 4, OP_GET, "a");
    answer(rig, 4, OUTCOME_NONE, 0, 0);
    oracle_check_end(rig->oracle);
    oracle_check_history(rig->oracle);
    rig_free(rig);
}

static void a_time_to_live_that_grows(void)
{
    an_expiry(alone(), 6);
}

static void a_time_to_live_forgotten(void)
{
    an_expiry(alone(), 0);
}

static void a_key_gone_before_its_time(void)
{
    struct rig *rig = alone();
    an_expiry(rig, 5);
    rig->clock_ms += 4999;
    propose(rig, 0, NULL, 0);
    pump(rig);
    ask(rig, 3, OP_GET, "a");
    answer(rig, 3, OUTCOME_NONE, 0, 0);
}

static void a_read_of_an_expired_key(void)
{
    struct rig *rig = alone();
    an_expiry(rig, 5);
    rig->clock_ms += 5000;
    propose(rig, 0, NULL, 0);
    pump(rig);
    ask(rig, 3, OP_GET, "a");
    answer(rig, 3, OUTCOME_NONE, 0, 0);
    ask(rig, 4, OP_GET, "a");
    answer(rig, 4, OUTCOME_VALUE, 0, 1);
}

static void an_ack_before_the_commit(void)
{
    struct rig *rig = alone();
    ask(rig, 1, OP_SET, "a");
    answer(rig, 1, OUTCOME_STORED, 1, 0);
}

static void an_ack_of_a_delete_before_the_commit(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    struct op op = ask(rig, 2, OP_DELETE, "a");
    commit(rig, &op);
    ask(rig, 3, OP_DELETE, "a"); /* behind that one */
    answer(rig, 3, OUTCOME_DELETED, 0, 0);
}

static void a_wrong_version(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 2);
}

static void a_read_of_the_value_before(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    write_and_answer(rig, 2, 2);
    ask(rig, 3, OP_GET, "a");
    answer(rig, 3, OUTCOME_VALUE, 0, 1);
}

static void a_read_of_nothing(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    ask(rig, 2, OP_GET, "a");
    answer(rig, 2, OUTCOME_NONE, 0, 0);
}

/* The write is unknown to its client, but a read has seen it: no later one may not. */
static void a_read_behind_a_read(void)
{
    struct rig *rig = alone();
    struct op op = ask(rig, 1, OP_SET, "a");
    ask(rig, 2, OP_GET, "a");
    commit(rig, &op);
    answer(rig, 2, OUTCOME_VALUE, 0, 1);
    ask(rig, 3, OP_GET, "a");
    answer(rig, 3, OUTCOME_NONE, 0, 0);
}

static void a_read_of_what_has_not_committed(void)
{
    struct rig *rig = alone();
    ask(rig, 1, OP_SET, "a");
    ask(rig, 2, OP_GET, "a");
    answer(rig, 2, OUTCOME_VALUE, 0, 1);
}

static void a_write_by_nobody(void)
{
    struct rig *rig = alone();
    struct op op = { .number = 9, .type = OP_SET, .key = "a", .value_size = OP_VALUE_MIN };
    commit(rig, &op);
}

static void a_write_of_another_key(void)
{
    struct rig *rig = alone();
    struct op op = ask(rig, 1, OP_SET, "a");
    op.key[0] = 'b';
    commit(rig, &op);
}

static void a_write_twice(void)
{
    struct rig *rig = alone();
    struct op op = ask(rig, 1, OP_SET, "a");
    commit(rig, &op);
    commit(rig, &op);
}

static void a_refused_write_that_has_committed(void)
{
    struct rig *rig = alone();
    struct op op = ask(rig, 1, OP_SET, "a");
    commit(rig, &op);
    answer(rig, 1, OUTCOME_REFUSED, 0, 0);
}

static void a_refused_write_that_commits_later(void)
{
    struct rig *rig = alone();
    struct op op = ask(rig, 1, OP_SET, "a");
    answer(rig, 1, OUTCOME_REFUSED, 0, 0);
    commit(rig, &op);
}

static void a_refused_delete_that_commits(void)
{
    struct rig *rig = alone();
    struct op op = ask(rig, 1, OP_DELETE, "a");
    answer(rig, 1, OUTCOME_REFUSED, 0, 0);
    commit(rig, &op);
}

/* By number there are enough deletes, but the open one came too late for the second command. */
static void a_delete_of_nobody_in_the_end(void)
{
    struct rig *rig = alone();
    struct op one = ask(rig, 1, OP_DELETE, "a");
    struct op two = ask(rig, 2, OP_DELETE, "a");
    commit(rig, &one);
    commit(rig, &two);
    answer(rig, 1, OUTCOME_NONE, 0, 0);
    ask(rig, 3, OP_DELETE, "a");
    answer(rig, 2, OUTCOME_REFUSED, 0, 0);
    oracle_check_end(rig->oracle);
}

static void an_answer_twice(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    answer(rig, 1, OUTCOME_UNKNOWN, 0, 0);
}

/* The second connection's delete may have been the first one, but that of the first connection has been answered
 * before: what the second was told next is true all the same. */
static void connections_that_are_in_order(void)
{
    struct rig *rig = alone();
    ask(rig, 1, OP_GET, "a");
    struct op set = ask(rig, 2, OP_SET, "a");
    ask(rig, 3, OP_GET, "a");
    struct op one = ask(rig, 4, OP_DELETE, "a"), two = ask(rig, 5, OP_DELETE, "a");
    ask(rig, 6, OP_GET, "a");
    struct op between = ask(rig, 7, OP_SET, "a");
    commit(rig, &set);
    commit(rig, &one);
    commit(rig, &between);
    commit(rig, &two);
    answer_by(rig, 1, 1, OUTCOME_NONE, 0);
    answer_by(rig, 1, 2, OUTCOME_STORED, 1);
    answer_by(rig, 1, 3, OUTCOME_VALUE, 2);
    answer_by(rig, 1, 4, OUTCOME_DELETED, 0);
    answer_by(rig, 2, 5, OUTCOME_DELETED, 0);
    answer_by(rig, 2, 6, OUTCOME_VALUE, 7);
    rig_free(rig);
}

static void a_read_of_what_its_connection_writes_later(void)
{
    struct rig *rig = alone();
    ask(rig, 1, OP_GET, "a");
    struct op op = ask(rig, 2, OP_SET, "a");
    commit(rig, &op);
    answer_by(rig, 1, 1, OUTCOME_VALUE, 2);
    answer_by(rig, 1, 2, OUTCOME_STORED, 1);
}

static void a_read_of_what_its_connection_deletes_later(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    ask(rig, 2, OP_GET, "a");
    struct op op = ask(rig, 3, OP_DELETE, "a");
    commit(rig, &op);
    answer_by(rig, 1, 2, OUTCOME_NONE, 0);
    answer_by(rig, 1, 3, OUTCOME_DELETED, 0);
}

/* By another connection it might: it was asked before the write had committed. */
static void a_read_that_misses_the_write_before_it(void)
{
    struct rig *rig = alone();
    struct op op = ask(rig, 1, OP_SET, "a");
    ask(rig, 2, OP_GET, "a");
    ask(rig, 3, OP_GET, "a");
    commit(rig, &op);
    answer_by(rig, 2, 3, OUTCOME_NONE, 0);
    answer_by(rig, 1, 1, OUTCOME_STORED, 1);
    answer_by(rig, 1, 2, OUTCOME_NONE, 0);
}

static void writes_that_change_places(void)
{
    struct rig *rig = alone();
    struct op one = ask(rig, 1, OP_SET, "a"), two = ask(rig, 2, OP_SET, "b");
    commit(rig, &two);
    commit(rig, &one);
    answer_by(rig, 1, 1, OUTCOME_STORED, 2);
    answer_by(rig, 1, 2, OUTCOME_STORED, 1);
}

/* -- Transactions and scans ---------------------------------------------------------------------- */

struct transaction {
    struct op ops[EXEC_OPS_MAX];
    int count;
};

/* "get a set b": the operations between MULTI and EXEC, numbered from `first` on. */
static struct transaction ask_exec(struct rig *rig, uint64_t first, const char *words,
                                   const struct oracle_watch *watch)
{
    static const struct oracle_watch nothing;
    struct transaction transaction = { 0 };
    char word[8], key[8];

    for (int used; sscanf(words, " %7s %7s%n", word, key, &used) == 2; words += used) {
        struct op *op = &transaction.ops[transaction.count];
        *op = (struct op){ .number = first + (uint64_t)transaction.count++, .is_in_exec = true };
        (void)snprintf(op->key, sizeof op->key, "%s", key);
        while (strcmp(op_type_name(op->type), word) != 0)
            op->type++;
        op->value_size = op->type == OP_SET ? OP_VALUE_MIN : 0;
    }
    oracle_exec_asked(rig->oracle, transaction.ops, transaction.count,
                      watch == NULL ? &nothing : watch);
    return transaction;
}

static size_t make_call(uint8_t *bytes, struct kv_op *call, const struct kv_argument *arguments)
{
    size_t size = KV_OP_HEADER_SIZE;

    kv_op_encode(call, bytes);
    for (uint32_t i = 0; i < call->count; i++)
        size += kv_argument_encode(&arguments[i], bytes + size);
    return size;
}

static size_t make_part(uint8_t *bytes, const struct op *op)
{
    static const enum kv_opcode opcodes[] = {
        [OP_GET] = KV_OP_GET, [OP_SET] = KV_OP_SET, [OP_DELETE] = KV_OP_DEL
    };
    struct kv_op call = { .opcode = opcodes[op->type],
                          .value_max = 100,
                          .count = op->type == OP_SET ? 2 : 1 };
    uint8_t value[OP_VALUE_MIN];
    const struct kv_argument arguments[] = {
        { (const uint8_t *)op->key, (uint32_t)strlen(op->key) }, { value, OP_VALUE_MIN }
    };

    op_value(op->number, value, OP_VALUE_MIN);
    return make_call(bytes, &call, arguments);
}

/* `key` must have `version`; NULL: nothing is watched. */
static void commit_exec(struct rig *rig, const struct transaction *transaction, const char *key,
                        uint64_t version)
{
    uint8_t bytes[BYTES_MAX], parts[EXEC_OPS_MAX][BYTES_MAX / EXEC_OPS_MAX], wanted[8];
    struct kv_argument arguments[2 + EXEC_OPS_MAX];
    struct kv_op call = { .opcode = KV_OP_MULTI, .value_max = 100, .numbers = { 0, 0 } };

    for (int i = 0; i < 8; i++)
        wanted[i] = (uint8_t)(version >> 8 * i);
    if (key != NULL) {
        call.numbers[0] = 1;
        arguments[call.count++] =
            (struct kv_argument){ (const uint8_t *)key, (uint32_t)strlen(key) };
        arguments[call.count++] = (struct kv_argument){ wanted, 8 };
    }
    for (int i = 0; i < transaction->count; i++) {
        size_t size = make_part(parts[i], &transaction->ops[i]);
        arguments[call.count++] = (struct kv_argument){ parts[i], (uint32_t)size };
    }
    size_t size = make_call(bytes, &call, arguments);
    propose(
        rig, 0,
        &(struct kv_record){ .type = KV_RECORD_OP, .value = bytes, .value_size = (uint32_t)size },
        1);
    pump(rig);
}

/* `writers`: of each operation, who has written what it shows; 0: nobody, or it is a write. */
static void answer_exec(struct rig *rig, const struct transaction *transaction, enum exec_end end,
                        const uint64_t *writers)
{
    struct exec_outcome outcome = { .end = end };

    for (int i = 0; i < transaction->count && end == EXEC_DONE; i++) {
        enum op_type type = transaction->ops[i].type;
        outcome.parts[i].type = type == OP_SET      ? OUTCOME_STORED
                                : type == OP_DELETE ? OUTCOME_DELETED
                                : writers[i] == 0   ? OUTCOME_NONE
                                                    : OUTCOME_VALUE;
        outcome.parts[i].written_by = writers[i];
        outcome.parts[i].value_size = writers[i] == 0 ? 0 : OP_VALUE_MIN;
    }
    oracle_exec_answered(rig->oracle, transaction->ops[0].number, &outcome);
}

static struct oracle_watch watch_a(struct rig *rig)
{
    struct oracle_watch watch = { .count = 1, .keys = { "a" } };

    oracle_watch_asked(rig->oracle, &watch);
    oracle_watch_answered(rig->oracle, &watch);
    return watch;
}

static void transactions_that_fit(void)
{
    struct rig *rig = alone();
    struct oracle_watch watch = watch_a(rig);
    struct transaction first = ask_exec(rig, 1, "get a set a get a set b", &watch);
    struct transaction both = ask_exec(rig, 5, "get a get b", NULL);
    struct transaction before = ask_exec(rig, 7, "get a get b", NULL);
    commit_exec(rig, &first, "a", 0);
    answer_exec(rig, &before, EXEC_DONE, (uint64_t[]){ 0, 0 });
    answer_exec(rig, &first, EXEC_DONE, (uint64_t[]){ 0, 0, 2, 0 });
    answer_exec(rig, &both, EXEC_DONE, (uint64_t[]){ 2, 4 });
    watch = watch_a(rig);
    struct op op = ask(rig, 9, OP_SET, "a");
    struct transaction late = ask_exec(rig, 10, "set a delete b", &watch);
    struct transaction late_read = ask_exec(rig, 12, "get b", &watch);
    commit(rig, &op);
    commit_exec(rig, &late, "a", 1);
    answer_exec(rig, &late, EXEC_CHANGED, NULL);
    answer_exec(rig, &late_read, EXEC_CHANGED, NULL);
    answer(rig, 9, OUTCOME_STORED, 3, 0);
    ask(rig, 13, OP_GET, "b");
    answer(rig, 13, OUTCOME_VALUE, 0, 4);
    struct transaction unknown = ask_exec(rig, 14, "delete b set b", NULL);
    answer_exec(rig, &unknown, EXEC_UNKNOWN, NULL);
    commit_exec(rig, &unknown, NULL, 0);
    (void)ask_exec(rig, 16, "delete b set b", NULL); /* open for ever */
    oracle_check_end(rig->oracle);
    oracle_check_history(rig->oracle);
    rig_free(rig);
}

static void a_transaction_seen_in_two_halves(void)
{
    struct rig *rig = alone();
    struct transaction writes = ask_exec(rig, 1, "set a set b", NULL);
    struct transaction reads = ask_exec(rig, 3, "get a get b", NULL);
    commit_exec(rig, &writes, NULL, 0);
    answer_exec(rig, &reads, EXEC_DONE, (uint64_t[]){ 1, 0 });
}

static void a_value_from_the_middle_of_a_transaction(void)
{
    struct rig *rig = alone();
    struct transaction writes = ask_exec(rig, 1, "set a set a", NULL);
    ask(rig, 3, OP_GET, "a");
    commit_exec(rig, &writes, NULL, 0);
    answer(rig, 3, OUTCOME_VALUE, 0, 1);
}

static void an_absence_from_the_middle_of_a_transaction(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    struct transaction writes = ask_exec(rig, 2, "delete a set a", NULL);
    ask(rig, 4, OP_GET, "a");
    commit_exec(rig, &writes, NULL, 0);
    answer(rig, 4, OUTCOME_NONE, 0, 0);
}

static void a_transaction_that_overlooks_a_change(void)
{
    struct rig *rig = alone();
    struct oracle_watch watch = watch_a(rig);
    write_and_answer(rig, 1, 1);
    struct transaction writes = ask_exec(rig, 2, "set a", &watch);
    commit_exec(rig, &writes, NULL, 0);
    answer_exec(rig, &writes, EXEC_DONE, (uint64_t[]){ 0 });
}

static void a_transaction_that_sees_a_change_where_there_is_none(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    struct oracle_watch watch = watch_a(rig);
    struct transaction writes = ask_exec(rig, 2, "set a", &watch);
    commit_exec(rig, &writes, "a", 7);
    answer_exec(rig, &writes, EXEC_CHANGED, NULL);
}

static void a_transaction_that_was_not_done(void)
{
    struct rig *rig = alone();
    struct transaction writes = ask_exec(rig, 1, "set a", NULL);
    commit_exec(rig, &writes, "a", 7);
    answer_exec(rig, &writes, EXEC_DONE, (uint64_t[]){ 0 });
}

static void an_ack_of_a_transaction_too_early(void)
{
    struct rig *rig = alone();
    struct transaction writes = ask_exec(rig, 1, "set a", NULL);
    answer_exec(rig, &writes, EXEC_DONE, (uint64_t[]){ 0 });
}

static void a_transaction_twice(void)
{
    struct rig *rig = alone();
    struct transaction writes = ask_exec(rig, 1, "set a", NULL);
    commit_exec(rig, &writes, NULL, 0);
    commit_exec(rig, &writes, NULL, 0);
}

static void a_part_of_a_transaction(void)
{
    struct rig *rig = alone();
    struct transaction writes = ask_exec(rig, 1, "set a delete b", NULL);
    writes.count--;
    commit_exec(rig, &writes, NULL, 0);
}

static void a_refused_transaction_that_commits(void)
{
    struct rig *rig = alone();
    struct transaction writes = ask_exec(rig, 1, "set a", NULL);
    answer_exec(rig, &writes, EXEC_REFUSED, NULL);
    commit_exec(rig, &writes, NULL, 0);
}

/* "get a set b", if `a` has the value of `written_by`. */
static struct transaction ask_script(struct rig *rig, uint64_t first, uint64_t written_by)
{
    const struct oracle_compare compare = { "a", written_by, OP_VALUE_MIN };
    struct transaction script = { .count = 2 };

    script.ops[0] = (struct op){ .number = first, .key = "a", .is_in_exec = true };
    script.ops[1] = (struct op){ .number = first + 1,
                                 .type = OP_SET,
                                 .key = "b",
                                 .value_size = OP_VALUE_MIN,
                                 .is_in_exec = true };
    oracle_script_asked(rig->oracle, script.ops, script.count, &compare);
    return script;
}

/* Only what it writes is in the log. */
static void commit_script(struct rig *rig, const struct transaction *script)
{
    const struct transaction writes = { .ops = { script->ops[1] }, .count = 1 };

    commit_exec(rig, &writes, NULL, 0);
}

static void scripts_that_fit(void)
{
    struct rig *rig = alone();
    struct transaction early = ask_script(rig, 1, 5);
    answer_exec(rig, &early, EXEC_CHANGED, NULL);
    struct transaction any = ask_script(rig, 3, 0);
    write_and_answer(rig, 5, 1);
    struct transaction script = ask_script(rig, 6, 5);
    commit_script(rig, &any);
    commit_script(rig, &script);
    answer_exec(rig, &script, EXEC_DONE, (uint64_t[]){ 5, 0 });
    answer_exec(rig, &any, EXEC_DONE, (uint64_t[]){ 5, 0 });
    oracle_check_end(rig->oracle);
    oracle_check_history(rig->oracle);
    rig_free(rig);
}

static void a_script_that_sees_an_old_state(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    struct transaction script = ask_script(rig, 2, 1);
    write_and_answer(rig, 4, 2);
    commit_script(rig, &script);
    answer_exec(rig, &script, EXEC_DONE, (uint64_t[]){ 1, 0 });
}

static void a_script_that_has_nothing_to_do_and_writes(void)
{
    struct rig *rig = alone();
    struct transaction script = ask_script(rig, 1, 3);
    commit_script(rig, &script);
    answer_exec(rig, &script, EXEC_CHANGED, NULL);
}

static void a_script_that_overlooks_its_value(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    struct transaction script = ask_script(rig, 2, 1);
    answer_exec(rig, &script, EXEC_CHANGED, NULL);
}

static void show(struct oracle_scan *scan, const char *key)
{
    oracle_scan_shows(scan, (const uint8_t *)key, strlen(key));
}

/* What comes and goes meanwhile may be shown or not. */
static void scans_that_fit(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    struct op other = ask(rig, 2, OP_SET, "b");
    struct oracle_scan *scan = oracle_scan_new(rig->oracle, 0),
                       *late = oracle_scan_new(rig->oracle, 0);
    oracle_scan_asked(scan);
    commit(rig, &other);
    show(scan, "b");
    show(scan, "a");
    oracle_scan_ends(scan);
    oracle_scan_asked(late);
    show(late, "a");
    oracle_scan_ends(late);
    oracle_scan_free(scan);
    oracle_scan_free(late);
    rig_free(rig);
}

static void a_scan_that_leaves_a_key_out(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    struct oracle_scan *scan = oracle_scan_new(rig->oracle, 0);
    oracle_scan_asked(scan);
    write_and_answer(rig, 2, 2);
    oracle_scan_ends(scan);
}

static void a_scan_that_shows_what_is_gone(void)
{
    struct rig *rig = alone();
    write_and_answer(rig, 1, 1);
    struct oracle_scan *scan = oracle_scan_new(rig->oracle, 0);
    struct op op = ask(rig, 2, OP_DELETE, "a");
    commit(rig, &op);
    answer(rig, 2, OUTCOME_DELETED, 0, 0);
    oracle_scan_asked(scan);
    show(scan, "a");
}

/* -- Histories ----------------------------------------------------------------------------------- */

/* What the oracle's own rules would have said is left out: the history alone must say it. */
static struct rig *a_rig_of_history_alone(void)
{
    struct oracle_options options = { .node_count = 1, .ids = { 1 } };
    struct rig *rig = calloc(1, sizeof *rig);
    options.trace = trace_new(timeline_new(1), false);
    rig->oracle = oracle_new(&options);
    return rig;
}

static void a_history_without_an_order(void)
{
    struct rig *rig = a_rig_of_history_alone();
    ask(rig, 1, OP_SET, "a");
    answer(rig, 1, OUTCOME_STORED, 1, 0);
    ask(rig, 2, OP_GET, "a");
    answer(rig, 2, OUTCOME_NONE, 0, 0);
    oracle_check_history(rig->oracle);
}

/* A watched key has been written, and the transaction is done all the same. */
static void a_history_with_a_watch_in_vain(void)
{
    struct rig *rig = a_rig_of_history_alone();
    struct oracle_watch watch = watch_a(rig);
    ask(rig, 1, OP_SET, "a");
    answer(rig, 1, OUTCOME_STORED, 1, 0);
    struct transaction writes = ask_exec(rig, 2, "set b", &watch);
    oracle_exec_answered(
        rig->oracle, writes.ops[0].number,
        &(struct exec_outcome){ .parts = { { .type = OUTCOME_STORED, .version = 2 } } });
    oracle_check_history(rig->oracle);
}

/* Writes of unknown outcome, each read by one of many readers side by side; at the end the first and
 * the second value again. There is no order, but all of them would have to be tried. */
static void a_history_that_takes_too_long_to_judge(void)
{
    struct rig *rig = a_rig_of_history_alone();
    enum { WRITES = 24 };
    for (uint64_t i = 1; i <= WRITES; i++)
        ask(rig, i, OP_SET, "a");
    for (uint64_t i = 1; i <= WRITES; i++)
        ask(rig, WRITES + i, OP_GET, "a");
    for (uint64_t i = 1; i <= WRITES; i++)
        answer(rig, WRITES + i, OUTCOME_VALUE, 0, i);
    for (uint64_t i = 1; i <= 2; i++) {
        ask(rig, 2 * WRITES + i, OP_GET, "a");
        answer(rig, 2 * WRITES + i, OUTCOME_VALUE, 0, i);
    }
    oracle_check_history(rig->oracle);
}

/* As before, but the first value comes last. There is an order, and the ledger has it. */
static void a_history_that_the_ledger_decides(void)
{
    struct rig *rig = alone();
    enum { WRITES = 24 };
    struct op writes[WRITES + 1];
    for (uint64_t i = 1; i <= WRITES; i++)
        writes[i] = ask(rig, i, OP_SET, "a");
    for (uint64_t i = 1; i <= WRITES; i++)
        ask(rig, WRITES + i, OP_GET, "a");
    for (uint64_t i = 1; i <= WRITES; i++) {
        uint64_t number = i % WRITES + 1;
        commit(rig, &writes[number]);
        answer(rig, WRITES + number, OUTCOME_VALUE, 0, number);
    }
    ask(rig, 2 * WRITES + 1, OP_GET, "a");
    answer(rig, 2 * WRITES + 1, OUTCOME_VALUE, 0, 1);
    oracle_check_history(rig->oracle);
    rig_free(rig);
}

static const struct bending client_bendings[] = {
    { "answers that fit", NULL, answers_that_fit },
    { "a value expires", NULL, a_value_expires },
    { "an ack before the commit", "S15", an_ack_before_the_commit },
    { "an ack of a delete too early", "S15", an_ack_of_a_delete_before_the_commit },
    { "a wrong version", "S16", a_wrong_version },
    { "a read of the value before", "S16", a_read_of_the_value_before },
    { "a read of nothing", "S16", a_read_of_nothing },
    { "a read behind a read", "S16", a_read_behind_a_read },
    { "a read of the uncommitted", "S16", a_read_of_what_has_not_committed },
    { "a read of an expired key", "S16", a_read_of_an_expired_key },
    { "a key gone before its time", "S16", a_key_gone_before_its_time },
    { "a time to live that grows", "S19", a_time_to_live_that_grows },
    { "a time to live forgotten", "S19", a_time_to_live_forgotten },
    { "a write by nobody", "S17", a_write_by_nobody },
    { "a write of another key", "S17", a_write_of_another_key },
    { "a write twice", "S17", a_write_twice },
    { "a refused write, committed", "S17", a_refused_write_that_has_committed },
    { "a refused write commits", "S17", a_refused_write_that_commits_later },
    { "a refused delete commits", "S17", a_refused_delete_that_commits },
    { "a delete of nobody", "S17", a_delete_of_nobody_in_the_end },
    { "an answer twice", "S24", an_answer_twice },
    { "connections in order", NULL, connections_that_are_in_order },
    { "a read of its connection's later write", "S16", a_read_of_what_its_connection_writes_later },
    { "and of its later delete", "S15", a_read_of_what_its_connection_deletes_later },
    { "a read that misses the write before it", "S16", a_read_that_misses_the_write_before_it },
    { "writes that change places", "S16", writes_that_change_places },
    { "transactions that fit", NULL, transactions_that_fit },
    { "a transaction in two halves", "S16", a_transaction_seen_in_two_halves },
    { "a value from its middle", "S16", a_value_from_the_middle_of_a_transaction },
    { "an absence from its middle", "S16", an_absence_from_the_middle_of_a_transaction },
    { "a watched change overlooked", "S16", a_transaction_that_overlooks_a_change },
    { "a watched change made up", "S16", a_transaction_that_sees_a_change_where_there_is_none },
    { "a transaction not done", "S16", a_transaction_that_was_not_done },
    { "an ack of one too early", "S15", an_ack_of_a_transaction_too_early },
    { "a transaction twice", "S17", a_transaction_twice },
    { "a part of a transaction", "S17", a_part_of_a_transaction },
    { "a refused transaction commits", "S17", a_refused_transaction_that_commits },
    { "scripts that fit", NULL, scripts_that_fit },
    { "a script that sees an old state", "S16", a_script_that_sees_an_old_state },
    { "one without an effect writes", "S17", a_script_that_has_nothing_to_do_and_writes },
    { "one that overlooks its value", "S16", a_script_that_overlooks_its_value },
    { "scans that fit", NULL, scans_that_fit },
    { "a scan that leaves a key out", "S16", a_scan_that_leaves_a_key_out },
    { "a scan that shows what is gone", "S16", a_scan_that_shows_what_is_gone },
    { "a history without an order", "S16", a_history_without_an_order },
    { "a history with a watch in vain", "S16", a_history_with_a_watch_in_vain },
    { "an undecided history", "history", a_history_that_takes_too_long_to_judge },
    { "one that the ledger decides", NULL, a_history_that_the_ledger_decides },
};

START_TEST(rules_of_clients)
{
    expect(client_bendings[_i].run, client_bendings[_i].rule);
}
END_TEST

START_TEST(the_history_is_written_as_text)
{
    struct rig *rig = alone();
    char path[] = "/tmp/oracle_history_XXXXXX", text[1024];
    int fd = mkstemp(path);
    ck_assert_int_ge(fd, 0);
    struct op op = ask(rig, 1, OP_SET, "a");
    ask(rig, 2, OP_GETM, "a");
    commit(rig, &op);
    answer(rig, 1, OUTCOME_STORED, 1, 0);
    struct op cas = { .number = 3,
                      .type = OP_CAS,
                      .key = "a",
                      .value_size = OP_VALUE_MIN,
                      .compare = 5,
                      .ttl_s = 1 };
    oracle_invoked(rig->oracle, &cas);
    commit(rig, &cas);
    answer(rig, 3, OUTCOME_DIFFERS, 1, 0);
    answer(rig, 2, OUTCOME_VALUE, 1, 1);
    ask(rig, 4, OP_DELETE, "a");
    answer(rig, 4, OUTCOME_UNKNOWN, 0, 0);
    ask(rig, 5, OP_GET, "b");
    answer(rig, 5, OUTCOME_NONE, 0, 0);
    ask(rig, 6, OP_GET, "b");
    answer(rig, 6, OUTCOME_REFUSED, 0, 0);
    oracle_write_history(rig->oracle, path);
    ssize_t size = read(fd, text, sizeof text - 1);
    ck_assert_int_ge(size, 0);
    text[size] = '\0';
    ck_assert_str_eq(text, "raftkv-history 1\n"
                           "1 invoke set a 1\n2 invoke get a\n1 ok version 1\n"
                           "1 invoke cas a 5 3 expires\n1 ok differs 1\n2 ok value 1 1\n"
                           "2 invoke delete a\n2 unknown\n2 invoke get b\n2 ok none\n"
                           "2 invoke get b\n2 fail\n");
    (void)close(fd);
    (void)unlink(path);
    rig_free(rig);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sim_oracle");
    TCase *tests = tcase_create("rules");
    tcase_add_loop_test(tests, rules_of_nodes, 0,
                        (int)(sizeof raft_bendings / sizeof raft_bendings[0]));
    tcase_add_loop_test(tests, rules_of_clients, 0,
                        (int)(sizeof client_bendings / sizeof client_bendings[0]));
    tcase_add_test(tests, the_history_is_written_as_text);
    tcase_set_timeout(tests, 60);
    suite_add_tcase(suite, tests);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed;
}
