/* The core under random delivery, loss, duplication, reordering, cuts, crashes and slow disks, from
 * a seed, with messages of long ago and false news of connections, while logs are compacted, snapshots sent, members changed, and logs damaged. After every step the rules that
 * span nodes are checked by raft_rules.c, and those of one node by raft_check(); in the end the faults
 * stop and the members must work. Where reads go by leases, each clock has a speed of its own.
 *
 *     RAFT_SEED=4711 raft_random_test       runs that one seed, and tells what happens
 *     RAFT_SEEDS=100000 raft_random_test    runs as many, instead of some thousand */
#include <check.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tests/sim/rules/raft_check.h"
#include "tests/unit/raft_cluster.h"
#include "tests/unit/raft_rules.h"
#include "tests/unit/slow.h"

#define SEEDS 3000
#define NODES_MAX RULES_NODES_MAX
#define WIRE_MAX 512
#define OLD_MAX 64
#define PLACED_MAX 2

struct rates { /* of 1000 */
    uint32_t lose, duplicate, reorder, replay, rumour, late_order, crash, restart, cut, heal,
        disconnect, propose, read, transfer, compact, change, leave, damage, meet;
    uint32_t snapshot_start, snapshot_arrive, snapshot_install;
    uint32_t flush;
    uint32_t time_ms_max;
};

/* A snapshot on its way to a node: as it was when its sending began. */
struct transfer {
    bool under_way;
    uint32_t from;
    uint64_t term;
    struct cluster_log snapshot;
};

/* For an index, to read from the store of the node that asks; on its way to one that may lead. */
struct question {
    bool under_way;
    uint32_t to;
    uint64_t term;
    uint64_t committed; /* the ledger's length when it was asked */
};

/* Snapshots in place of which the core has not yet been told, oldest first. */
struct placed {
    int count;
    struct raft_pos pos[PLACED_MAX];
};

/* What became of snapshots that were installed, in all runs. */
struct installs {
    int ignored, kept_log, reset_log, reset_amid_writes, too_old;
};

/* What became of changes of the members, in all runs. */
struct changes {
    int simple, joint, left, refused[RAFT_REFUSED_NO_MAJORITY + 1];
    int taken_back, taken_back_by_snapshot, learnt_by_snapshot;
    int resigned, led_by_no_voter, voted_unknowingly;
};

/* What became of damaged logs, in all runs. */
struct damages {
    int all_lost, part_lost, older_log, again, forbidden, stuck;
    int unbarred, unbarred_by_snapshot, counted_while_barred;
};

struct world {
    uint64_t random;
    uint64_t now_ms;
    int node_count;
    struct rates rates;
    bool has_leases;
    uint64_t speed[NODES_MAX];      /* of each clock, of 1000 */
    bool cut[NODES_MAX][NODES_MAX]; /* from, to */
    /* The first has begun anew with a damaged log, and the second has not yet met it: what is on its way
     * from the old life may still arrive, and nothing that was meant for it. */
    bool unmet[NODES_MAX][NODES_MAX];
    int wire_count;
    /* slots of the wire: the first wire_count hold messages, oldest first */
    int wire_order[WIRE_MAX];
    /* Of those that have arrived, some of long ago; a place whose message is from nobody to nobody is empty. */
    struct cluster_message old[OLD_MAX];
    bool talks;

    struct rules rules;
    struct installs installs;
    struct changes changes;
    struct damages damages;
    uint64_t indices_told;
    int leased_reads; /* that no majority was asked for */
    uint64_t cells[RAFT_EVENT_COUNT]
                  [RAFT_ROLE_COUNT]; /* of the state table: how often each was taken */

    struct cluster_log old_logs[NODES_MAX]; /* what disks held at some time */
    struct transfer transfers[NODES_MAX];   /* by receiver */
    struct placed placed[NODES_MAX];
    struct question questions[NODES_MAX]; /* by who asks */
    struct cluster_node nodes[NODES_MAX];
    struct cluster_message wire[WIRE_MAX];
};

/* For the last words of an abort in the core, which knows no seed. */
static volatile uint64_t running_seed;

static void say_seed(int signal_number)
{
    char digits[24];
    size_t at = sizeof(digits);
    uint64_t rest = running_seed;
    digits[--at] = '\n';
    do {
        digits[--at] = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    static const char text[] = "to repeat: RAFT_SEED=";
    ssize_t ignored = write(STDERR_FILENO, text, sizeof(text) - 1);
    ignored += write(STDERR_FILENO, digits + at, sizeof(digits) - at);
    (void)ignored; /* nobody is left to be told */
    signal(signal_number, SIG_DFL);
}

static uint64_t draw(struct world *world, uint64_t below)
{
    world->random ^= world->random << 13;
    world->random ^= world->random >> 7;
    world->random ^= world->random << 17;
    return (world->random >> 11) % below;
}

static bool chance(struct world *world, uint32_t of_1000)
{
    return draw(world, 1000) < of_1000;
}

/* What the node's clock says. */
static uint64_t clock_ms(const struct world *world, uint32_t id)
{
    return world->now_ms * world->speed[id] / 1000;
}

static void tell(const struct world *world, const struct cluster_node *node,
                 const struct raft_event *event)
{
    const struct raft *raft = &node->raft;
    if (world->talks)
        fprintf(stderr,
                "%6" PRIu64 " ms  node %" PRIu32 " %-13s -> %-13s term %" PRIu64 " last %" PRIu64
                " durable %" PRIu64 " commit %" PRIu64 "\n",
                world->now_ms, raft->id, raft_event_name(event->type), raft_role_name(raft->role),
                raft->term, raft->last_index, raft->durable_index, raft->commit_index);
}

static void put_on_wire(struct world *world, const struct cluster_node *node,
                        const struct raft_message *message)
{
    if (world->wire_count == WIRE_MAX || world->cut[message->from][message->to])
        return;
    if (world->unmet[message->from][message->to] || world->unmet[message->to][message->from])
        return;
    if (chance(world, world->rates.lose))
        return;
    cluster_pack(node, message, &world->wire[world->wire_order[world->wire_count++]]);
}

static void note_members(struct world *world, const struct raft *before, const struct raft *after,
                         const struct raft_event *event, const struct raft_effects *effects)
{
    struct changes *changes = &world->changes;
    bool votes = raft_find_member(&after->members, after->id) != NULL &&
                 raft_find_member(&after->members, after->id)->votes != 0;
    if (event->type == RAFT_CHANGE || event->type == RAFT_LEAVE)
        changes->refused[effects->refusal]++;
    if (event->type == RAFT_CHANGE && effects->refusal == RAFT_ACCEPTED) {
        changes->joint += raft_members_joint(&after->members);
        changes->simple += !raft_members_joint(&after->members);
    }
    changes->left += event->type == RAFT_LEAVE && effects->refusal == RAFT_ACCEPTED;
    changes->taken_back += effects->drop_from != 0 && effects->drop_from <= before->members_index;
    changes->learnt_by_snapshot += event->type == RAFT_INSTALLED && effects->members_changed;
    changes->taken_back_by_snapshot += effects->log_reset &&
                                       before->members_index > before->commit_index &&
                                       before->members_index != after->members_index;
    bool wins = before->role != RAFT_LEADER && after->role == RAFT_LEADER;
    changes->led_by_no_voter += wins && !votes;
    changes->resigned += before->role == RAFT_LEADER && after->role == RAFT_FOLLOWER && !votes &&
                         after->members_index <= after->commit_index;
    changes->voted_unknowingly += !votes && effects->save_vote &&
                                  after->voted_for != RAFT_NODE_NONE &&
                                  after->voted_for != after->id;
}

static void note_bar(struct world *world, const struct raft *before, const struct raft *after,
                     const struct raft_event *event, const struct raft_effects *effects)
{
    struct damages *damages = &world->damages;
    damages->unbarred += effects->unbarred;
    damages->unbarred_by_snapshot += effects->unbarred && event->type == RAFT_INSTALLED;
    if (effects->commit_moved && before->role == RAFT_LEADER) {
        for (int i = 0; i < after->peer_count; i++) {
            const struct raft_peer *peer = &after->peers[i];
            damages->counted_while_barred +=
                world->nodes[peer->id].raft.barred && peer->match >= after->commit_index;
        }
    }
}

/* S16, for reads elsewhere. */
static void check_index(struct world *world, const struct raft *raft,
                        const struct raft_event *event, const struct raft_effects *effects)
{
    if (event->type != RAFT_PEER_READS || effects->read_index == 0)
        return;
    rules_require(effects->read_index >= world->questions[event->reader.peer].committed,
                  "S16: no index of the past");
    rules_require(effects->read_index <= raft->commit_index, "S16: no index of the future");
    world->indices_told++;
}

static void step(struct world *world, struct cluster_node *node, struct raft_event event,
                 const struct cluster_body *bodies)
{
    const struct raft before = node->raft;
    struct raft_effects effects;

    event.now_ms = clock_ms(world, node->raft.id);
    world->cells[event.type][before.role]++;
    cluster_step(node, &event, bodies, &effects);
    tell(world, node, &event);
    rules_step(&world->rules, node, before.role, event.type, &effects);
    note_members(world, &before, &node->raft, &event, &effects);
    note_bar(world, &before, &node->raft, &event, &effects);
    check_index(world, &node->raft, &event, &effects);
    world->leased_reads +=
        event.type == RAFT_READ && effects.released_count > 0 && node->raft.round == before.round;
    for (int i = 0; i < effects.message_count; i++)
        put_on_wire(world, node, &effects.messages[i]);
}

static struct cluster_node *any_node(struct world *world)
{
    return &world->nodes[draw(world, (uint64_t)world->node_count)];
}

static void pull_appends(struct world *world, struct cluster_node *node, uint32_t entries_max)
{
    for (int i = 0; i < world->node_count; i++) {
        uint32_t peer = (uint32_t)i;
        for (int turn = 0; turn < 8 && raft_append_due(&node->raft, peer); turn++)
            step(world, node,
                 (struct raft_event){ .type = RAFT_SEND, .send = { peer, entries_max } }, NULL);
    }
}

static void flush(struct world *world, struct cluster_node *node, int count)
{
    cluster_flush(node, count);
    step(world, node, (struct raft_event){ .type = RAFT_PERSISTED, .write_seq = node->disk.seq },
         NULL);
}

static void flush_some(struct world *world, struct cluster_node *node)
{
    bool full = node->write_count > CLUSTER_WRITES_MAX - 4;
    if (node->write_count > 0 && (full || chance(world, world->rates.flush)))
        flush(world, node, 1 + (int)draw(world, (uint64_t)node->write_count));
}

static void take_off_wire(struct world *world, int place)
{
    int slot = world->wire_order[place];
    world->wire_count--;
    for (int i = place; i < world->wire_count; i++)
        world->wire_order[i] = world->wire_order[i + 1];
    world->wire_order[world->wire_count] = slot;
}

static void deliver(struct world *world)
{
    if (world->wire_count == 0)
        return;
    int place =
        chance(world, world->rates.reorder) ? (int)draw(world, (uint64_t)world->wire_count) : 0;
    const struct cluster_message packed = world->wire[world->wire_order[place]];
    /* What stands behind it waits too: so its receiver may campaign by itself first. */
    if (packed.message.type == RAFT_TIMEOUT_NOW && chance(world, world->rates.late_order))
        return;
    if (!chance(world, world->rates.duplicate))
        take_off_wire(world, place);
    bool is_of_old_life = world->unmet[packed.message.from][packed.message.to] ||
                          world->unmet[packed.message.to][packed.message.from];
    if (!is_of_old_life)
        world->old[draw(world, OLD_MAX)] = packed;
    struct cluster_node *node = &world->nodes[packed.message.to];
    if (!node->up || world->cut[packed.message.from][packed.message.to] ||
        world->unmet[packed.message.to][packed.message.from])
        return;
    step(world, node,
         (struct raft_event){ .type = packed.message.type, .message = &packed.message },
         packed.bodies);
}

/* A message that has arrived before is on its way again, whatever has become of both ends since. */
static void replay(struct world *world)
{
    const struct cluster_message *old = &world->old[draw(world, OLD_MAX)];
    const struct raft_message *message = &old->message;
    bool is_empty = message->from == message->to;
    if (is_empty || world->wire_count == WIRE_MAX || world->unmet[message->from][message->to] ||
        world->unmet[message->to][message->from])
        return;
    world->wire[world->wire_order[world->wire_count++]] = *old;
}

/* The node has lost what these were about. */
static void forget_old(struct world *world, uint32_t id)
{
    for (int i = 0; i < OLD_MAX; i++)
        if (world->old[i].message.from == id || world->old[i].message.to == id)
            world->old[i] = (struct cluster_message){ 0 };
}

/* A connection is said to be lost, or its other end to have begun anew, and neither is true; or it has room when
 * nothing is due; or a part of a large append has come, and the rest never will; or the node was busy. */
static void spread_rumour(struct world *world, struct cluster_node *node)
{
    static const enum raft_event_type types[] = { RAFT_PEER_LOST, RAFT_PEER_REPLACED, RAFT_SEND,
                                                  RAFT_HEARD, RAFT_PAUSED };
    struct raft_event event = { .type = types[draw(world, 5)] };
    uint32_t peer = (uint32_t)draw(world, (uint64_t)world->node_count);
    if (peer == node->raft.id)
        return;
    if (event.type == RAFT_SEND)
        event.send.peer = peer;
    else if (event.type == RAFT_HEARD)
        event.heard.from = peer, event.heard.term = node->raft.term;
    else if (event.type == RAFT_PAUSED)
        event.pause_ms = draw(world, 1 + clock_ms(world, node->raft.id) - node->raft.now_ms);
    else
        event.peer = peer;
    step(world, node, event, NULL);
}

static void lose_connection(struct world *world, uint32_t a, uint32_t b)
{
    for (int place = world->wire_count - 1; place >= 0; place--) {
        const struct raft_message *message = &world->wire[world->wire_order[place]].message;
        bool between =
            (message->from == a && message->to == b) || (message->from == b && message->to == a);
        if (between)
            take_off_wire(world, place);
    }
    if (world->nodes[a].up)
        step(world, &world->nodes[a], (struct raft_event){ .type = RAFT_PEER_LOST, .peer = b },
             NULL);
    if (world->nodes[b].up)
        step(world, &world->nodes[b], (struct raft_event){ .type = RAFT_PEER_LOST, .peer = a },
             NULL);
}

/* The node takes a snapshot of its own now and then, and lets go of some of what it covers. */
static void compact(struct world *world, struct cluster_node *node)
{
    const struct raft *raft = &node->raft;
    uint64_t saved = node->disk.snapshot.last;

    if (raft->durable_term == raft->term && raft->commit_index > saved) {
        cluster_save(node, saved + 1 + draw(world, raft->commit_index - saved));
        rules_snapshot(&world->rules, &node->disk.snapshot);
        saved = node->disk.snapshot.last;
    }
    uint64_t most = saved < raft->commit_index ? saved : raft->commit_index;
    if (most > raft->durable_index)
        most = raft->durable_index;
    uint64_t least = raft->snapshot.index;
    if (most > least)
        step(world, node,
             (struct raft_event){ .type = RAFT_COMPACT,
                                  .compact_index = least + 1 + draw(world, most - least) },
             NULL);
}

static void send_snapshots(struct world *world, const struct cluster_node *node)
{
    for (int i = 0; i < world->node_count; i++) {
        struct transfer *transfer = &world->transfers[i];
        if (transfer->under_way || world->unmet[i][node->raft.id] ||
            !raft_snapshot_due(&node->raft, (uint32_t)i) ||
            !chance(world, world->rates.snapshot_start))
            continue;
        rules_require(node->disk.snapshot.last >= node->raft.snapshot.index,
                      "S14: no gap between snapshot and log");
        transfer->under_way = true;
        transfer->from = node->raft.id;
        transfer->term = node->raft.term;
        transfer->snapshot = node->disk.snapshot;
    }
}

/* All of it has come: it goes in place, if it is from our leader, and the term in which it was sent is ours and on
 * the disk. */
static void receive_snapshot(struct world *world, struct cluster_node *node)
{
    const struct raft *raft = &node->raft;
    struct transfer *transfer = &world->transfers[raft->id];
    struct placed *placed = &world->placed[raft->id];
    struct raft_pos pos = cluster_snapshot_pos(&transfer->snapshot);
    bool lost = raft->term > transfer->term || world->cut[transfer->from][raft->id];

    if (!transfer->under_way || placed->count == PLACED_MAX)
        return;
    transfer->under_way = !lost;
    if (lost || raft->leader != transfer->from || raft->term != transfer->term ||
        raft->durable_term != raft->term)
        return;
    transfer->under_way = false;
    if (!raft_snapshot_wanted(raft, pos))
        return;
    world->installs.too_old += pos.index < world->nodes[transfer->from].log.base;
    cluster_place(node, &transfer->snapshot);
    rules_snapshot(&world->rules, &node->disk.snapshot);
    placed->pos[placed->count++] = pos;
}

static void note_install(struct world *world, const struct raft *before, const struct raft *after)
{
    struct installs *installs = &world->installs;
    if (after->snapshot.index > before->snapshot.index) {
        installs->reset_log++;
        installs->reset_amid_writes += before->write_count > 0;
    } else if (after->commit_index > before->commit_index) {
        installs->kept_log++;
    } else {
        installs->ignored++;
    }
}

static void install(struct world *world, struct cluster_node *node)
{
    struct placed *placed = &world->placed[node->raft.id];
    const struct raft before = node->raft;
    const struct raft_pos pos = placed->pos[0];

    placed->pos[0] = placed->pos[1];
    placed->count--;
    step(world, node, (struct raft_event){ .type = RAFT_INSTALLED, .installed = pos }, NULL);
    note_install(world, &before, &node->raft);
}

static void snapshots_move(struct world *world, struct cluster_node *node)
{
    if (chance(world, world->rates.compact))
        compact(world, node);
    send_snapshots(world, node);
    if (chance(world, world->rates.snapshot_arrive))
        receive_snapshot(world, node);
    if (world->placed[node->raft.id].count > 0 && chance(world, world->rates.snapshot_install))
        install(world, node);
}

/* A crash: writes that have not reached the disk are gone, or part of them has. */
static void crash(struct world *world, struct cluster_node *node)
{
    uint32_t id = node->raft.id;
    cluster_flush(node, (int)draw(world, (uint64_t)node->write_count + 1));
    cluster_crash(node);
    world->transfers[id].under_way = false;
    world->placed[id].count = 0; /* the next start finds what is in place */
    bool noticed = chance(world, 700);
    for (int i = 0; noticed && i < world->node_count; i++) {
        if ((uint32_t)i != id)
            lose_connection(world, id, (uint32_t)i);
    }
}

static void cut_at_random(struct world *world)
{
    bool one_way = chance(world, 300);
    bool side[NODES_MAX];
    for (int i = 0; i < world->node_count; i++)
        side[i] = chance(world, 500);
    for (int a = 0; a < world->node_count; a++) {
        for (int b = 0; b < world->node_count; b++)
            world->cut[a][b] = side[a] != side[b] && (!one_way || side[a]);
    }
}

static void ask_for_index(struct world *world, const struct cluster_node *node)
{
    struct question *question = &world->questions[node->raft.id];
    if (question->under_way)
        return;
    *question = (struct question){ true, any_node(world)->raft.id, node->raft.term,
                                   world->rules.ledger_count };
}

static void hear_question(struct world *world, uint32_t from)
{
    struct question *question = &world->questions[from];
    struct cluster_node *to = &world->nodes[question->to];
    if (!question->under_way || !to->up)
        return;
    question->under_way = false;
    step(world, to,
         (struct raft_event){ .type = RAFT_PEER_READS, .reader = { from, question->term } }, NULL);
}

static void client_asks(struct world *world, struct cluster_node *node)
{
    if (chance(world, world->rates.propose) && node->log.last < CLUSTER_LOG_MAX - 128)
        step(world, node, (struct raft_event){ .type = RAFT_PROPOSE }, NULL);
    if (chance(world, world->rates.read))
        step(world, node, (struct raft_event){ .type = RAFT_READ }, NULL);
    if (chance(world, world->rates.read))
        step(world, node, (struct raft_event){ .type = RAFT_TELL }, NULL);
    if (chance(world, world->rates.read))
        ask_for_index(world, node);
    if (chance(world, 100))
        hear_question(world, node->raft.id);
    if (chance(world, world->rates.transfer)) {
        uint32_t peer = (uint32_t)draw(world, (uint64_t)world->node_count + 1);
        if (peer == (uint32_t)world->node_count)
            peer = RAFT_NODE_NONE;
        step(world, node, (struct raft_event){ .type = RAFT_TRANSFER, .peer = peer }, NULL);
    }
}

/* Ids from 0 on, four bits each, as in raft_cluster.h: what is to become of one of them. */
static uint64_t with_member(uint64_t packed, uint32_t id, bool is_member, uint32_t votes)
{
    uint64_t bits = is_member ? 8 | votes : 0;
    return (packed & ~(UINT64_C(15) << (4 * id))) | bits << (4 * id);
}

/* A member comes as a learner, is promoted, demoted, or goes: whoever it is. */
static uint64_t change_someone(struct world *world, const struct raft_members *now, uint64_t packed)
{
    uint32_t id = (uint32_t)draw(world, (uint64_t)world->node_count);
    const struct raft_member *member = raft_find_member(now, id);
    if (member == NULL)
        return with_member(packed, id, true, 0);
    if (draw(world, 3) == 0)
        return with_member(packed, id, false, 0);
    return with_member(packed, id, true, member->votes == 0 ? RAFT_VOTER : 0);
}

/* One change as a rule; sometimes some at once, or none. */
static void ask_for_change(struct world *world, struct cluster_node *node)
{
    const struct raft_members now = node->raft.members;
    uint64_t packed = cluster_pack_members(&now);
    for (uint64_t count = draw(world, 3) == 0 ? draw(world, 6) : 1; count > 0; count--)
        packed = change_someone(world, &now, packed);
    struct raft_members target = cluster_unpack_members(packed);
    step(world, node, (struct raft_event){ .type = RAFT_CHANGE, .target = &target }, NULL);
}

/* A node that does not lead is asked for both steps of a change too: it must refuse. */
static void members_change(struct world *world, struct cluster_node *node)
{
    if (chance(world, world->rates.change) && node->log.last < CLUSTER_LOG_MAX - 128)
        ask_for_change(world, node);
    bool is_asked = raft_leave_due(&node->raft) || node->raft.role != RAFT_LEADER;
    if (is_asked && chance(world, world->rates.leave))
        step(world, node, (struct raft_event){ .type = RAFT_LEAVE }, NULL);
}

/* -- Damage --------------------------------------------------------------------------------------- */

/* Who is not needed for a majority of these members: what is barred cannot help to elect a leader, who
 * alone can lift the bar. `damaged` counts among the barred. */
static bool can_elect(const struct world *world, const struct raft_members *members,
                      uint32_t damaged)
{
    uint32_t votes[] = { RAFT_VOTER, RAFT_OLD_VOTER };
    for (int i = 0; i < 2; i++) {
        uint32_t voters = 0;
        uint32_t able = 0;
        for (uint32_t k = 0; k < members->count; k++) {
            const struct raft_member *member = &members->items[k];
            bool has_vote = (member->votes & votes[i]) != 0;
            bool is_barred = member->id == damaged || world->nodes[member->id].disk.barred;
            voters += has_vote;
            able += has_vote && !is_barred;
        }
        if (voters > 0 && 2 * able <= voters)
            return false;
    }
    return true;
}

/* A majority keeps its logs, by every configuration that may be in force. */
static bool may_damage(const struct world *world, uint32_t id)
{
    for (int i = 0; i < world->node_count; i++) {
        const struct raft *raft = &world->nodes[i].raft;
        if (!can_elect(world, &raft->members, id) || !can_elect(world, &raft->members_before, id))
            return false;
    }
    return world->nodes[id].disk.lost_count < CLUSTER_LOST_MAX;
}

/* The log is cut, or is what it was some time ago, or some of that; or it is gone. */
static void damage(struct world *world, struct cluster_node *node)
{
    uint32_t id = node->raft.id;
    struct damages *damages = &world->damages;
    bool is_older = draw(world, 2) == 0;
    const struct cluster_log left = is_older ? world->old_logs[id] : node->disk.log;
    uint64_t last = draw(world, 4) == 0 ? 0 : draw(world, left.last + 1);

    if (!may_damage(world, id)) {
        damages->forbidden++;
        return;
    }
    damages->again += node->disk.barred;
    damages->all_lost += last == 0;
    damages->part_lost += last > 0;
    damages->older_log += is_older && last > 0;
    cluster_damage(node, &left, last);
    forget_old(world, id);
    for (int i = 0; i < world->node_count; i++)
        world->unmet[id][i] = (uint32_t)i != id;
}

/* A new connection: what was on the old one is gone, and who has begun anew says so. */
static void meet(struct world *world, uint32_t a, uint32_t b)
{
    bool a_is_new = world->unmet[a][b];
    bool b_is_new = world->unmet[b][a];
    world->unmet[a][b] = world->unmet[b][a] = false;
    lose_connection(world, a, b);
    if (a_is_new)
        step(world, &world->nodes[b], (struct raft_event){ .type = RAFT_PEER_REPLACED, .peer = a },
             NULL);
    if (b_is_new)
        step(world, &world->nodes[a], (struct raft_event){ .type = RAFT_PEER_REPLACED, .peer = b },
             NULL);
}

static void meet_some(struct world *world)
{
    for (uint32_t a = 0; a < (uint32_t)world->node_count; a++) {
        for (uint32_t b = 0; b < (uint32_t)world->node_count; b++) {
            bool both_up = world->nodes[a].up && world->nodes[b].up;
            if (world->unmet[a][b] && both_up && chance(world, world->rates.meet))
                meet(world, a, b);
        }
    }
}

/* The others notice, or do not, that the node has begun anew. */
static void restart(struct world *world, struct cluster_node *node)
{
    if (chance(world, world->rates.damage))
        damage(world, node);
    world->old_logs[node->raft.id] = node->disk.log;
    cluster_restart(node, clock_ms(world, node->raft.id));
    for (int i = 0; i < world->node_count; i++) {
        if (world->nodes[i].up && (uint32_t)i != node->raft.id && chance(world, 500))
            step(world, &world->nodes[i],
                 (struct raft_event){ .type = RAFT_PEER_REPLACED, .peer = node->raft.id }, NULL);
    }
}

static void faults_strike(struct world *world)
{
    struct cluster_node *node = any_node(world);
    if (node->up && chance(world, world->rates.crash))
        crash(world, node);
    if (!node->up && chance(world, world->rates.restart))
        restart(world, node);
    meet_some(world);
    if (chance(world, world->rates.replay))
        replay(world);
    if (node->up && chance(world, world->rates.rumour))
        spread_rumour(world, node);
    if (chance(world, world->rates.cut))
        cut_at_random(world);
    if (chance(world, world->rates.heal))
        memset(world->cut, 0, sizeof(world->cut));
    if (chance(world, world->rates.disconnect)) {
        uint32_t other = any_node(world)->raft.id;
        if (other != node->raft.id)
            lose_connection(world, node->raft.id, other);
    }
}

/* A turn: time passes, each node does some of what it has to do, some messages arrive. */
static void turn(struct world *world)
{
    world->now_ms += draw(world, world->rates.time_ms_max + 1);
    faults_strike(world);
    for (int i = 0; i < world->node_count; i++) {
        struct cluster_node *node = &world->nodes[i];
        if (!node->up)
            continue;
        if (clock_ms(world, node->raft.id) >= node->raft.deadline_ms)
            step(world, node, (struct raft_event){ .type = RAFT_TIMEOUT }, NULL);
        client_asks(world, node);
        members_change(world, node);
        snapshots_move(world, node);
        pull_appends(world, node, (uint32_t)draw(world, 6));
        flush_some(world, node);
    }
    for (uint64_t count = draw(world, 2 * (uint64_t)world->node_count + 1); count > 0; count--)
        deliver(world);
}

/* Each run has faults of its own: all at once hide each other. */
static void draw_rates(struct world *world)
{
    struct rates *rates = &world->rates;
    static const uint32_t losses[] = { 0, 0, 20, 200 };
    static const uint32_t flushes[] = { 1000, 700, 200, 40 };
    static const uint32_t compacts[] = { 0, 20, 100, 400 };
    static const uint32_t arrivals[] = { 50, 300, 1000 };
    static const uint32_t changes[] = { 0, 20, 100, 400 };
    *rates = (struct rates){
        .lose = losses[draw(world, 4)],
        .duplicate = draw(world, 2) ? 150 : 0,
        .reorder = draw(world, 2) ? 300 : 0,
        .replay = draw(world, 2) ? 200 : 0,
        .rumour = draw(world, 3) ? 0 : 30,
        .late_order = draw(world, 2) ? 970 : 0,
        .crash = draw(world, 2) ? 30 : 0,
        .restart = 150,
        .cut = draw(world, 2) ? 20 : 0,
        .heal = 60,
        .disconnect = draw(world, 2) ? 30 : 0,
        .propose = 100 + (uint32_t)draw(world, 600),
        .read = (uint32_t)draw(world, 300),
        .transfer = draw(world, 3) == 0 ? 20 : 0,
        .compact = compacts[draw(world, 4)],
        .change = changes[draw(world, 4)],
        .leave = arrivals[draw(world, 3)],
        .damage = losses[draw(world, 4)] * 4,
        .meet = arrivals[draw(world, 3)],
        .snapshot_start = 300,
        .snapshot_arrive = arrivals[draw(world, 3)],
        .snapshot_install = arrivals[draw(world, 3)],
        .flush = flushes[draw(world, 4)],
        .time_ms_max = 1 + (uint32_t)draw(world, 20),
    };
}

/* The founders know of each other; the rest are to join, and know nobody. */
static void create_nodes(struct world *world, int founders)
{
    struct raft_config config = {
        .heartbeat_ms = 20,
        .election_ms_min = 100,
        .election_ms_max = 200,
        .leases = world->has_leases,
    };
    struct raft_members members = { .count = (uint32_t)founders };
    const struct raft_members unknown = { 0 };
    for (uint32_t i = 0; i < members.count; i++)
        members.items[i] = (struct raft_member){ i, RAFT_VOTER };
    for (int i = 0; i < world->node_count; i++) {
        config.id = (uint32_t)i;
        config.seed = draw(world, UINT64_MAX);
        cluster_create(&world->nodes[i], &config, i < founders ? &members : &unknown,
                       clock_ms(world, config.id));
    }
}

/* As far from each other as leases allow (raft/lease.h). */
static void draw_clocks(struct world *world)
{
    world->has_leases = draw(world, 2) == 0;
    for (int i = 0; i < NODES_MAX; i++)
        world->speed[i] = world->has_leases ? 900 + 20 * draw(world, 11) : 1000;
}

static void create_world(struct world *world, uint64_t seed)
{
    world->random = seed * 0x9e3779b97f4a7c15u + 1;
    for (int i = 0; i < 8; i++)
        (void)draw(world, 2);
    world->now_ms = 1000;
    int founders = 1 + (int)draw(world, RAFT_VOTERS_MAX);
    world->node_count = founders + (int)draw(world, 4);
    world->wire_count = 0;
    for (int i = 0; i < WIRE_MAX; i++)
        world->wire_order[i] = i;
    for (int i = 0; i < NODES_MAX; i++) {
        world->transfers[i].under_way = false;
        world->placed[i].count = 0;
        world->questions[i].under_way = false;
    }
    memset(world->cut, 0, sizeof(world->cut));
    memset(world->unmet, 0, sizeof(world->unmet));
    memset(world->old, 0, sizeof(world->old));
    for (int i = 0; i < NODES_MAX; i++)
        world->old_logs[i].base = world->old_logs[i].last = 0;
    draw_rates(world);
    draw_clocks(world);
    create_nodes(world, founders);
    for (int i = 0; i < world->node_count; i++)
        world->old_logs[i].entries[0] = world->nodes[i].disk.log.entries[0];
    rules_init(&world->rules, world->nodes, world->node_count);
}

static void stop_faults(struct world *world)
{
    world->rates = (struct rates){ .leave = 1000,
                                   .snapshot_start = 1000,
                                   .snapshot_arrive = 1000,
                                   .snapshot_install = 1000,
                                   .meet = 1000,
                                   .flush = 1000,
                                   .time_ms_max = 2 };
    memset(world->cut, 0, sizeof(world->cut));
    for (int i = 0; i < world->node_count; i++) {
        if (!world->nodes[i].up)
            restart(world, &world->nodes[i]);
    }
}

static struct cluster_node *find_leader(struct world *world)
{
    struct cluster_node *leader = NULL;
    for (int i = 0; i < world->node_count; i++) {
        struct cluster_node *node = &world->nodes[i];
        if (node->raft.role == RAFT_LEADER &&
            (leader == NULL || leader->raft.term < node->raft.term))
            leader = node;
    }
    return leader;
}

/* All members, learners too. Who has been removed, or is not yet here, may do as it likes. */
static bool all_agree_with(const struct world *world, const struct raft *leader)
{
    for (uint32_t i = 0; i < leader->members.count; i++) {
        const struct raft *raft = &world->nodes[leader->members.items[i].id].raft;
        if (raft->leader != leader->id || raft->commit_index < leader->last_index)
            return false;
    }
    return leader->commit_index == leader->last_index && !raft_members_joint(&leader->members);
}

/* Turns without faults until nothing is under way: one leader, and all members have committed its
 * log. */
static bool settles(struct world *world)
{
    for (int turns = 0; turns < 4000; turns++) {
        for (int i = 0; i < 8; i++)
            deliver(world);
        turn(world);
        const struct cluster_node *leader = find_leader(world);
        if (leader == NULL || world->wire_count > 0)
            continue;
        const struct raft *raft = &leader->raft;
        bool idle = raft->transfer_to == RAFT_NODE_NONE && raft->round_count == 0;
        if (idle && all_agree_with(world, raft))
            return true;
    }
    return false;
}

/* What the group then still can do: write and read, with one leader that stays. */
static void check_service(struct world *world)
{
    struct cluster_node *leader = find_leader(world);
    uint64_t last = leader->raft.last_index;
    uint64_t reads = world->rules.reads_released;
    step(world, leader, (struct raft_event){ .type = RAFT_PROPOSE }, NULL);
    step(world, leader, (struct raft_event){ .type = RAFT_READ }, NULL);
    rules_require(settles(world), "liveness: a proposal reaches all");
    rules_require(leader->raft.role == RAFT_LEADER, "liveness: a healthy leader stays");
    rules_require(world->rules.ledger_count > last, "liveness: a proposal commits");
    rules_require(world->rules.reads_released > reads, "liveness: a read is released");
}

/* False if all are. */
static bool take_in_the_rest(struct world *world, struct cluster_node *leader)
{
    uint64_t packed = cluster_pack_members(&leader->raft.members);
    for (uint32_t id = 0; id < (uint32_t)world->node_count; id++) {
        if (raft_find_member(&leader->raft.members, id) == NULL)
            packed = with_member(packed, id, true, 0);
    }
    if (leader->raft.members.count == (uint32_t)world->node_count)
        return false;
    struct raft_members all = cluster_unpack_members(packed);
    step(world, leader, (struct raft_event){ .type = RAFT_CHANGE, .target = &all }, NULL);
    return true;
}

/* Whoever is no member becomes a learner. One that was removed may be in a higher term: that costs an
 * election each, and perhaps the change. */
static void check_joining(struct world *world)
{
    for (int tries = 0; take_in_the_rest(world, find_leader(world)); tries++) {
        rules_require(tries < NODES_MAX, "liveness: all can become members");
        rules_require(settles(world), "liveness: new learners catch up");
    }
}

/* A leader has just made a voter of a node that has just been damaged, and could not know: now nobody
 * wins without its vote. That is beyond what is promised, like the loss of a majority. */
static bool is_stuck(const struct world *world)
{
    for (int i = 0; i < world->node_count; i++) {
        const struct raft *raft = &world->nodes[i].raft;
        if (!raft->barred && !can_elect(world, &raft->members, RAFT_NODE_NONE))
            return true;
    }
    return false;
}

static void check_liveness(struct world *world)
{
    stop_faults(world);
    if (is_stuck(world)) {
        world->damages.stuck++;
        return;
    }
    rules_require(settles(world), "liveness: a leader is found and all catch up");
    check_service(world);
    check_joining(world);
    check_service(world);
}

static void run_seed(struct world *world, uint64_t seed)
{
    running_seed = seed;
    create_world(world, seed);
    int turns = 100 + (int)draw(world, 300);
    for (int i = 0; i < turns; i++)
        turn(world);
    check_liveness(world);
    for (int i = 0; i < world->node_count; i++)
        cluster_destroy(&world->nodes[i]);
}

/* Some of everything, or the runs prove nothing of it. */
static void check_installs(const struct installs *installs)
{
    ck_assert_int_gt(installs->reset_log, 0);
    ck_assert_int_gt(installs->reset_amid_writes, 0);
    ck_assert_int_gt(installs->kept_log, 0);
    ck_assert_int_gt(installs->ignored, 0);
    ck_assert_int_gt(installs->too_old, 0);
}

static void check_changes(const struct changes *changes)
{
    ck_assert_int_gt(changes->simple, 0);
    ck_assert_int_gt(changes->joint, 0);
    ck_assert_int_gt(changes->left, 0);
    for (int i = RAFT_REFUSED_CHANGING; i <= RAFT_REFUSED_NO_MAJORITY; i++)
        ck_assert_msg(changes->refused[i] > 0, "%s", raft_refusal_name((enum raft_refusal)i));
    ck_assert_int_gt(changes->refused[RAFT_REFUSED_TRANSFERRING], 0);
    ck_assert_int_gt(changes->taken_back, 0);
    ck_assert_int_gt(changes->taken_back_by_snapshot, 0);
    ck_assert_int_gt(changes->learnt_by_snapshot, 0);
    ck_assert_int_gt(changes->resigned, 0);
    ck_assert_int_gt(changes->led_by_no_voter, 0);
    ck_assert_int_gt(changes->voted_unknowingly, 0);
}

static void check_damages(const struct damages *damages)
{
    ck_assert_int_lt(damages->stuck, SEEDS / 100);
    ck_assert_int_gt(damages->all_lost, 0);
    ck_assert_int_gt(damages->part_lost, 0);
    ck_assert_int_gt(damages->older_log, 0);
    ck_assert_int_gt(damages->again, 0);
    ck_assert_int_gt(damages->forbidden, 0);
    ck_assert_int_gt(damages->unbarred, 0);
    ck_assert_int_gt(damages->unbarred_by_snapshot, 0);
    ck_assert_int_gt(damages->counted_while_barred, 0);
}

/* What a correct group of nodes never meets. A snapshot is put in place only by a follower of the leader that has
 * sent it. A leader meets no other leader of its term. A candidate is alone in its term: it has sent no append in
 * it that could be answered. A node that is told to campaign has followed the leader of that very term. And logs
 * diverge only where a majority has forgotten what had committed, which raft_diverged_test has. */
static bool is_impossible(enum raft_event_type event, enum raft_role role)
{
    if (event == RAFT_PEER_DIVERGED)
        return true;
    if (event == RAFT_INSTALLED)
        return role != RAFT_FOLLOWER;
    if (role == RAFT_LEADER)
        return event == RAFT_APPEND || event == RAFT_TIMEOUT_NOW;
    return role == RAFT_CANDIDATE && (event == RAFT_APPEND_REPLY || event == RAFT_TIMEOUT_NOW);
}

static void check_cells(const struct world *world)
{
    for (int event = 0; event < RAFT_EVENT_COUNT; event++)
        for (int role = 0; role < RAFT_ROLE_COUNT; role++)
            ck_assert_msg(world->cells[event][role] > 0 ||
                              is_impossible((enum raft_event_type)event, (enum raft_role)role),
                          "%s as %s never came", raft_event_name((enum raft_event_type)event),
                          raft_role_name((enum raft_role)role));
}

START_TEST(every_seed_keeps_the_rules)
{
    struct world *world = calloc(1, sizeof(*world));
    const char *seed = getenv("RAFT_SEED");

    ck_assert_ptr_nonnull(world);
    signal(SIGABRT, say_seed);
    if (seed != NULL) {
        world->talks = true;
        run_seed(world, strtoull(seed, NULL, 10));
    } else {
        const char *seeds = getenv("RAFT_SEEDS");
        uint64_t last = seeds == NULL ? SEEDS : strtoull(seeds, NULL, 10);
        for (uint64_t i = 1; i <= last; i += test_stride())
            run_seed(world, i);
        if (seeds == NULL && test_stride() == 1) {
            check_installs(&world->installs);
            check_changes(&world->changes);
            check_damages(&world->damages);
            check_cells(world);
            ck_assert_uint_gt(world->indices_told, 0);
            ck_assert_int_gt(world->leased_reads, 0);
        }
    }
    free(world);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("raft_random");
    TCase *tests = tcase_create("seeds");
    tcase_add_test(tests, every_seed_keeps_the_rules);
    tcase_set_timeout(tests, getenv("RAFT_SEEDS") == NULL ? 120 : 36000);
    suite_add_tcase(suite, tests);

    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed;
}
