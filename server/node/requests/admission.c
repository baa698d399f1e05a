#include "server/node/requests/admission.h"

#include <errno.h>
#include <string.h>

#include "server/client/encode.h"
#include "server/client/frozen.h"
#include "server/node/apply.h"
#include "server/node/state.h"

/* A read with more work than this is charged as if it had a large reply (BYTES_A_WORK for each
 * unit of work), so that one turn takes only a few such reads. */
#define LONG_READ_WORK (1u << 20)
#define BYTES_A_WORK 4
/* The limit on the work of all unapplied writes. Other clients wait for that work, so further
 * expensive writes are held at their connections. */
#define WORK_AHEAD_MAX (4 * KV_BATCH_WORK)
/* The limit on the work of one record below feature level 5: older nodes send no heartbeats
 * while they work. */
#define OLD_WORK_MAX (UINT64_C(1) << 28)
/* A write that copies keys is admitted on its estimated cost, which may be far too high, only
 * while all writes in flight are charged less than StoreBytes / UNSURE_PARTS. */
#define UNSURE_PARTS 16
/* How long a held write stays first in line. It is retried sooner, unless its client has left. */
#define NEXT_WRITE_NS 50000000u
#define SCRIPT_REPLY_BYTES 16384 /* an estimate: the real size is known only after the run */

static uint64_t uncommitted_bytes(const struct node *node)
{
    const struct raft *raft = &node->raft;

    if (raft->last_index == raft->commit_index)
        return 0;
    return storage_span(node->storage, raft->commit_index + 1, raft->last_index);
}

/* If no majority had disk space for a write, the write would never commit, and its outcome would
 * be unknown. So the first writes under a new leader wait one round trip, until the followers
 * have reported their free space. */
bool node_awaits_room(struct node *node)
{
    struct node_commits *commits = &node->commits;
    const struct raft *raft = &node->raft;

    if (commits->room_term == raft->term)
        return false;
    commits->is_room_awaited = raft_majority_room(raft, true) == RAFT_ROOM_UNKNOWN;
    if (!commits->is_room_awaited)
        commits->room_term = raft->term;
    return commits->is_room_awaited;
}

void node_retry_held_writes(struct node *node)
{
    if (!node->commits.is_room_awaited ||
        (node->raft.role == RAFT_LEADER && node_awaits_room(node)))
        return;
    node->commits.is_room_awaited = false;
    clients_offer_held(node->clients);
}

/* A resource limit of the process can stop the log from growing, just as a full disk does. */
static const char *why_log_is_full(const struct node *node)
{
    int code = storage_shortage(node->storage);

    return code == -EFBIG || code == -EMFILE || code == -ENFILE
               ? error_reason(code)
               : "disk: no space left: `raftkv status` says where";
}

const char *node_why_no_room(const struct node *node, size_t size)
{
    size_t batch_size = node->pending.size + node->scripts.commands.size;

    /* check the other nodes' disks first, since the check of the local disk allocates the space */
    if (size >= PEER_ROOM_UNIT && node_majority_lacks_room(node, size))
        return "disk: a majority of the nodes has no space for a write of this size: `raftkv "
               "status` says where";
    if (!storage_room(node->storage, batch_size + size + ENTRY_HEADER_SIZE, false))
        return why_log_is_full(node);
    /* the local disk was checked above */
    if (raft_majority_room(&node->raft, true) == RAFT_NO_ROOM)
        return "disk: a majority of the nodes has no space left: `raftkv status` says where";
    return NULL;
}

/* The bytes that writes in flight may add to the store: data in `memory_bytes`, and entries of
 * consumer groups' PELs in `pel_bytes`. */
static struct kv_cost cost_ahead(const struct node *node)
{
    const struct node_pending *state = &node->pending;

    return (struct kv_cost){
        .memory_bytes = node_bytes_ahead(node) + state->memory_bytes + state->memory_bytes_before,
        .pel_bytes = (state->pel_entries + state->pel_entries_before) * KV_PEL_ENTRY_BYTES,
    };
}

/* Whether the store has space for a write, after the writes in flight (`ahead`). A full store
 * has a reserve, an eighth of StoreBytes, for writes that help to free space. */
static bool fits_store(const struct node *node, struct kv_cost ahead, const struct kv_cost *cost)
{
    const uint64_t limit = node->config->limits.store_bytes;
    struct kv_stats stats = { 0 };

    if (node->kv != NULL)
        kv_stats(node->kv, &stats);
    uint64_t bytes = stats.store_bytes + ahead.memory_bytes + cost->memory_bytes;
    if (cost->memory_bytes > 0 && !cost->uses_reserve && bytes > limit)
        return false;
    bytes += ahead.pel_bytes + cost->pel_bytes;
    return cost->memory_bytes + cost->pel_bytes == 0 || bytes <= limit + limit / 8;
}

uint64_t node_bytes_ahead(const struct node *node)
{
    return uncommitted_bytes(node) + node->pending.size + node->scripts.commands.size;
}

const char *node_why_no_space(const struct node *node, const struct kv_record *record,
                              const struct kv_cost *cost)
{
    if (!fits_store(node, cost_ahead(node), cost))
        return "memory (StoreBytes): delete keys, or raise the limit";
    return node_why_no_room(node, kv_record_size(record));
}

const char *node_why_full(const struct node *node, const struct kv_record *record,
                          const struct kv_cost *cost, enum reply_error *error)
{
    const uint64_t ahead = node_bytes_ahead(node);

    *error = REPLY_BUSY;
    /* A write that is larger than UncommittedBytes is admitted when no other write is in flight. */
    if (ahead > 0 && ahead + kv_record_size(record) > node->config->limits.uncommitted_bytes)
        return "UncommittedBytes: too many bytes are waiting to be committed";
    if (!node_has_batch_left(node))
        return "1023 batches are waiting to be committed";
    /* While commits are stalled, every write is refused. If full disks may be the cause, the error
     * for a full disk is used, since it tells the client more. */
    const bool is_stalled = node->commits.are_stalled;
    const bool only_hangs =
        is_stalled && raft_majority_room(&node->raft, node->disk.room != NODE_NO_ROOM) == RAFT_ROOM;
    const char *no_space = only_hangs ? NULL : node_why_no_space(node, record, cost);
    if (is_stalled && no_space == NULL)
        return "nothing commits: the disks of a majority are not responding";
    *error = REPLY_NO_SPACE;
    return no_space;
}

/* Estimates the cost of a request's op, allowing for the same client's writes in flight. */
static struct kv_cost cost_of(const struct node *node, const struct client *client,
                              const struct request *request)
{
    struct kv_cost cost = request->cost;

    if (cost.reply_bytes == 0) {
        const struct kv_in_flight in_flight = node_in_flight_of(node, client);
        if (request->is_frozen)
            kv_op_cost(kv_frozen_store(client_frozen(client)), &request->op, NULL, &cost);
        else
            kv_op_cost(node->kv, &request->op, &in_flight, &cost);
    }
    return cost;
}

/* The short records (set, cas, delete) cost only their own bytes. An op may also copy or return
 * data that other clients' writes in flight will add. */
static struct kv_cost cost_of_record(const struct node *node, const struct client *client,
                                     const struct request *request, const struct kv_record *record)
{
    struct kv_cost cost;

    if (record->type != KV_RECORD_OP)
        return (struct kv_cost){
            .memory_bytes = record->type == KV_RECORD_DELETE ? 0 : kv_record_size(record),
            .longest = record->value_size,
        };
    if (node->pending.moved_weight == 0 && !kv_op_copies(record->op))
        return cost_of(node, client, request);
    const struct kv_in_flight in_flight = node_in_flight(node);
    kv_op_cost(node->kv, record->op, &in_flight, &cost);
    return cost;
}

/* A batch is applied in one turn, so its records, bytes and work are limited. A large write
 * forms a batch of its own, which is proposed next once the write is completely copied. */
bool node_fits_batch(const struct node *node, const struct kv_record *record,
                     const struct kv_cost *cost)
{
    const struct node_pending *state = &node->pending;

    return state->commands == 0 ||
           (state->commands < NODE_ENTRY_COMMANDS_MAX &&
            state->size + kv_record_size(record) <= node->config->limits.batch_bytes &&
            state->work + cost->work <= KV_BATCH_WORK);
}

/* Whether a write is held, rather than refused, at a limit that clears as entries commit. Redis
 * clients expect no error there, and forward channels carry their requests. One oversized write
 * is no overload, so it causes no error either. While commits are stalled, only a write that
 * gets no reply is held. */
static bool waits_at_limit(const struct node *node, const struct client *client,
                           const struct request *request, size_t size)
{
    const uint64_t limit = node->config->limits.uncommitted_bytes;

    return request->noreply || request->may_be_held ||
           (!node->commits.are_stalled &&
            (client_speaks_resp(client) || client_is_forwarded(client) || size > limit ||
             uncommitted_bytes(node) > limit));
}

/* Among held writes, the one whose connection was served longest ago goes first. Otherwise small
 * writes would always take the space that a large write waits for. */
static bool is_another_next(const struct node *node, const struct client *client)
{
    const struct node_commits *commits = &node->commits;

    return node->now_ns < commits->next_write_ns &&
           commits->next_write < client_request_number(client);
}

static enum client_verdict hold_at_limit(struct node *node, const struct client *client)
{
    if (!is_another_next(node, client)) {
        node->commits.next_write = client_request_number(client);
        node->commits.next_write_ns = client_held_until_ns(client) + NEXT_WRITE_NS;
    }
    return CLIENT_HELD;
}

const char node_too_much_for_older[] =
    "ERR this is too much work for nodes of the previous release: upgrade all nodes";

bool node_stalls_older(const struct node *node, uint64_t work)
{
    return work > OLD_WORK_MAX && node->identity.feature_level < ENTRY_LEVEL_0_3;
}

/* Returns why a write of this cost is refused however much space is free, or NULL. */
static const char *why_too_much(const struct node *node, const struct kv_cost *cost)
{
    if (node_stalls_older(node, cost->work))
        return node_too_much_for_older + strlen("ERR ");
    if (cost->reply_bytes > node_reply_max(node))
        return "the answer may be longer than half of ClientMemoryBytes: ask for less at a time";
    return NULL;
}

/* Whether a write that copies keys cannot be admitted on its estimated cost. A new leader does
 * not know what earlier leaders' entries add to those keys until it has applied them. */
static bool is_unsure(const struct node *node, const struct kv_cost *cost)
{
    return cost->sources > 0 && (node->applied_index < node->raft.term_start_index ||
                                 cost_ahead(node).memory_bytes + cost->memory_bytes >
                                     node->config->limits.store_bytes / UNSURE_PARTS);
}

/* Decides about a write whose estimated cost is too high. If the write fits the store as it is
 * now, it waits for the writes in flight: it is never refused for what they might add. If no
 * write is in flight, `cost` becomes exact. */
static bool waits_for_others(const struct node *node, const struct kv_record *record,
                             struct kv_cost *cost)
{
    const bool is_alone =
        node->applied_index == node->raft.last_index && node->pending.commands == 0;
    struct kv_cost exact = *cost;

    if (record->type == KV_RECORD_OP)
        kv_op_cost(node->kv, record->op, &(struct kv_in_flight){ .is_exact = true }, &exact);
    if (is_alone)
        *cost = exact;
    return !is_alone && !node->commits.are_stalled && why_too_much(node, &exact) == NULL &&
           fits_store(node, (struct kv_cost){ 0 }, &exact);
}

enum client_verdict node_admit_write(struct node *node, struct client *client,
                                     const struct request *request, const struct kv_record *record)
{
    bool is_large = node_is_large(record);
    enum reply_error error;

    /* An earlier read of this connection may still wait for its read round to open, and must not
     * see this write. */
    if (!node_round_can_open(node) && client_outstanding(client) != 0)
        return CLIENT_LATER;
    if (node_awaits_room(node))
        return CLIENT_HELD;
    struct kv_cost cost = cost_of_record(node, client, request, record);
    if (!is_large && node_large_is_next(node))
        return node_scripts_hold_batch(node) ? CLIENT_HELD : CLIENT_NEXT_TURN;
    if (!is_large && !node_fits_batch(node, record, &cost))
        return node_scripts_hold_batch(node) ? CLIENT_HELD : CLIENT_FULL;
    if (cost.work > WORK_AHEAD_MAX / NODE_ENTRY_COMMANDS_MAX &&
        node->pending.work_before > WORK_AHEAD_MAX)
        return CLIENT_HELD;
    const char *full = node_why_full(node, record, &cost, &error);
    if ((full != NULL && !fits_store(node, cost_ahead(node), &cost)) || is_unsure(node, &cost) ||
        why_too_much(node, &cost) != NULL) {
        if (waits_for_others(node, record, &cost))
            return hold_at_limit(node, client);
        if (why_too_much(node, &cost) != NULL)
            return node_refuse(client, request, REPLY_REFUSED, why_too_much(node, &cost),
                               &node->counters.busy);
        full = node_why_full(node, record, &cost, &error);
    }
    if (full != NULL && error == REPLY_BUSY &&
        waits_at_limit(node, client, request, kv_record_size(record)))
        return hold_at_limit(node, client);
    if (full != NULL)
        return node_refuse(client, request, error, full,
                           error == REPLY_BUSY ? &node->counters.busy : &node->counters.no_space);
    if (is_another_next(node, client))
        return CLIENT_HELD;

    if (is_large && !node_copy_large(node, client, record)) {
        if (node->commits.next_write == client_request_number(client))
            (void)hold_at_limit(node, client); /* this write stays first in line */
        return CLIENT_NEXT_TURN;
    }
    if (is_large && node->pending.commands > 0)
        return node_scripts_hold_batch(node) ? CLIENT_HELD : CLIENT_NEXT_TURN;
    if (node->commits.next_write == client_request_number(client))
        node->commits.next_write_ns = 0;
    node_add_write(node, client, request, record, &cost);
    return CLIENT_PENDING;
}

bool node_serves(const struct node *node, const struct client *client)
{
    return client_speaks_resp(client) || node->config->forwards_text;
}

uint32_t node_value_size(void *context, const struct client *client, struct request *request)
{
    const struct node *node = context;

    if (node->kv == NULL || (node->raft.role != RAFT_LEADER && !node_serves(node, client)))
        return 0;
    if (request->type == REQUEST_SCRIPT)
        return SCRIPT_REPLY_BYTES;
    request->cost = cost_of(node, client, request);
    uint64_t size = request->cost.reply_bytes;
    if (request->cost.work > LONG_READ_WORK && !kv_op_is_write(&request->op)) {
        const uint64_t work = request->cost.work < CLIENT_READS_AT_ONCE_BYTES / BYTES_A_WORK
                                  ? request->cost.work * BYTES_A_WORK
                                  : CLIENT_READS_AT_ONCE_BYTES;
        size = work > size ? work : size;
    }
    return (uint32_t)(size < node_reply_max(node) ? size : node_reply_max(node));
}

static bool is_too_much(const struct node *node, const struct kv_op *op)
{
    struct kv_in_flight in_flight = node_in_flight(node);
    struct kv_cost cost;

    /* A blocked client is served after the write to its own key. So the estimate of its op leaves
     * out the elements that writes in flight may move or copy between keys. */
    in_flight.moved_weight = 0;
    kv_op_cost(node->kv, op, &in_flight, &cost);
    return why_too_much(node, &cost) != NULL || cost.work > KV_WORK_MAX / 2;
}

/* The COUNT that replaces "no limit" for a blocked stream read, as in Redis. */
#define ENTRIES_AT_ONCE 1000

void node_ask_for_less(const struct node *node, struct kv_op *op)
{
    const bool is_read = kv_op_def(op->opcode)->types == OP_TYPE_STREAM;
    int64_t *count = &op->numbers[is_read ? 0 : 1];

    while ((*count > 1 || (is_read && *count == 0)) && is_too_much(node, op))
        *count = *count == 0 ? ENTRIES_AT_ONCE : *count / 2;
}

/* Whether a huge transaction uses so much of its entry's work budget (kv/op/work.h) that some of
 * its ops may be refused. If it were logged as it is, those ops would fail and the others take
 * effect. */
static bool may_run_short(const struct node *node, const struct kv_op *op,
                          const struct kv_cost *cost)
{
    if (cost->work <= KV_WORK_MAX / 4 || kv_op_size(op) < KV_OP_HUGE_SIZE || !kv_op_is_write(op))
        return false;
    const struct kv_breath breath = breath_of(&node->steps);
    const uint64_t excess = kv_work_excess(kv_op_fixed_work(op, &breath));
    return excess > 0 && excess + cost->work > KV_WORK_MAX;
}

/* The estimated cost of a transaction may be too high even with no write in flight, since each
 * op must allow for the ops before it. Such a transaction runs on an overlay, as a script does,
 * where each op is measured against the state that it finds. */
bool node_multi_needs_overlay(const struct node *node, const struct client *client,
                              const struct request *request)
{
    if (request->type != REQUEST_OP || !kv_op_is_multi(&request->op) || node->kv == NULL)
        return false;
    const struct kv_cost cost = cost_of(node, client, request);
    return why_too_much(node, &cost) != NULL || may_run_short(node, &request->op, &cost) ||
           (cost.moved_weight > 0 && node->raft.role == RAFT_LEADER &&
            !fits_store(node, (struct kv_cost){ 0 }, &cost));
}
