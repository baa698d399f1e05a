/* Requests of clients: answered at once, refused, forwarded, or added to the waiting operations
 * (node/requests/pending.c). */
#include <errno.h>
#include <string.h>

#include "server/client/frozen.h"
#include "server/client/script_op.h"
#include "server/node/apply.h"
#include "server/node/effects.h"
#include "server/node/state.h"

#define SMALL_VALUE_SIZE 256
#define ANSWER_BYTES_MAX (UINT64_C(2) << 30) /* sizes of answers have 32 bits */
/* A read of more work counts as if it told as many bytes as take that long, so that few of them are in
 * one turn. */
#define LONG_READ_WORK (1u << 20)
#define BYTES_A_WORK 4
/* The work of the writes that are not applied yet. Other clients wait for those, so further long
 * ones wait at their connections. */
#define WORK_AHEAD_MAX (4 * KV_BATCH_WORK)
/* Nodes below level 5 are silent while they work. For them, the work of one command. */
#define OLD_WORK_MAX (UINT64_C(1) << 28)
/* Copies are taken by a bound, which may be far too high, while all writes under way are charged less
 * than this part of StoreBytes. */
#define UNSURE_PARTS 16
#define NEXT_WRITE_NS \
    50000000u /* a held write is offered again sooner, unless its client has gone */
#define SCRIPT_ANSWER_BYTES 16384 /* expected size; the real one is known when the script has run */

/* Answers the request now, or after the requests before it. */
static enum client_verdict answer(struct client *client, const struct request *request,
                                  const struct reply *reply)
{
    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    client_answer(client, request, reply);
    return CLIENT_ANSWERED;
}

enum client_verdict node_refuse(struct client *client, const struct request *request,
                                enum reply_error error, const char *text, uint64_t *counter)
{
    struct reply reply = { .type = REPLY_ERROR, .error = error, .text = text };
    enum client_verdict verdict = answer(client, request, &reply);

    if (verdict == CLIENT_ANSWERED)
        (*counter)++;
    if (verdict == CLIENT_ANSWERED && (error == REPLY_NO_SPACE || error == REPLY_REFUSED) &&
        (request->type == REQUEST_OP || request->type == REQUEST_SCRIPT ||
         request->type == REQUEST_WAIT))
        client_note_limit(client, &request->op, text);
    return verdict;
}

/* A leader that is being removed leads until the removal has committed, so look in the old list
 * too. */
const char *node_leader_address(struct node *node)
{
    uint32_t id = node->raft.leader;
    const struct member *leader = members_find(&node->members.now, id);

    if (leader == NULL)
        leader = members_find(&node->members.before, id);
    return leader == NULL ? NULL : node_client_address(node, leader);
}

static enum client_verdict refuse_as_no_leader(struct node *node, struct client *client,
                                               const struct request *request)
{
    const struct raft *raft = &node->raft;
    struct node_counters *counters = &node->counters;

    if (raft->role == RAFT_LEADER)
        return node_refuse(client, request, REPLY_UNAVAILABLE,
                           "the leadership is being transferred: try again",
                           &counters->unavailable);
    const char *leader = node_leader_address(node);
    if (leader == NULL)
        return node_refuse(client, request, REPLY_UNAVAILABLE, node_why_no_leader(node),
                           &counters->unavailable);
    return node_refuse(client, request, REPLY_REDIRECT, leader, &counters->redirected);
}

static uint64_t uncommitted_bytes(const struct node *node)
{
    const struct raft *raft = &node->raft;

    if (raft->last_index == raft->commit_index)
        return 0;
    return storage_span(node->storage, raft->commit_index + 1, raft->last_index);
}

/* If no majority had room for a write, it would never commit, and its outcome would be unknown. So
 * the first writes under a new leader wait for one round trip, until the other nodes have reported
 * their room. */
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

/* A limit of the process can stop the log from growing, just as a full disk does. */
static const char *why_log_is_full(const struct node *node)
{
    int code = storage_shortage(node->storage);

    return code == -EFBIG || code == -EMFILE || code == -ENFILE
               ? error_reason(code)
               : "disk: no space left: `raftkv status` says where";
}

const char *node_why_no_room(const struct node *node, size_t size)
{
    size_t batch_size = node->waiting.size + node->scripts.commands.size;

    if (!storage_room(node->storage, batch_size + size + ENTRY_HEADER_SIZE, false))
        return why_log_is_full(node);
    if (raft_majority_room(&node->raft, true) == RAFT_NO_ROOM) /* this node has room: see above */
        return "disk: a majority of the nodes has no space left: `raftkv status` says where";
    return NULL;
}

/* What writes under way may add to the store: in `grown`, and in `pending`. */
static struct kv_cost cost_ahead(const struct node *node)
{
    const struct node_waiting *waiting = &node->waiting;

    return (struct kv_cost){
        .grown = node_bytes_ahead(node) + waiting->grown + waiting->grown_before,
        .pending = (waiting->given + waiting->given_before) * KV_PENDING_BYTES,
    };
}

/* Whether the store has room for a write, after those that are `ahead`. A full store has a reserve, an
 * eighth of StoreBytes, for writes that serve to make room. */
static bool fits_store(const struct node *node, struct kv_cost ahead, const struct kv_cost *cost)
{
    const uint64_t limit = node->config->limits.store_bytes;
    struct kv_stats stats = { 0 };

    if (node->kv != NULL)
        kv_stats(node->kv, &stats);
    uint64_t bytes = stats.store_bytes + ahead.grown + cost->grown;
    if (cost->grown > 0 && !cost->uses_reserve && bytes > limit)
        return false;
    bytes += ahead.pending + cost->pending;
    return cost->grown + cost->pending == 0 || bytes <= limit + limit / 8;
}

uint64_t node_bytes_ahead(const struct node *node)
{
    return uncommitted_bytes(node) + node->waiting.size + node->scripts.commands.size;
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
    /* A write that is larger than the limit goes alone. */
    if (ahead > 0 && ahead + kv_record_size(record) > node->config->limits.uncommitted_bytes)
        return "UncommittedBytes: too many bytes are waiting to be committed";
    if (!node_has_batch_left(node))
        return "1023 batches are waiting to be committed";
    if (node->commits.are_stalled &&
        raft_majority_room(&node->raft, node->disk.room != NODE_NO_ROOM) == RAFT_ROOM)
        return "nothing commits: the disks of a majority are not responding";

    *error = REPLY_NO_SPACE;
    return node_why_no_space(node, record, cost);
}

/* What the call of a request costs, after the writes of its client that are under way. */
static struct kv_cost cost_of(const struct node *node, const struct client *client,
                              const struct request *request)
{
    struct kv_cost cost = request->cost;

    if (cost.told == 0) {
        const struct kv_in_flight in_flight = node_in_flight_of(node, client);
        if (request->is_frozen)
            kv_op_cost(kv_frozen_store(client_frozen(client)), &request->op, NULL, &cost);
        else
            kv_op_cost(node->kv, &request->op, &in_flight, &cost);
    }
    return cost;
}

/* The older commands (set, cas, delete) cost only their own bytes. A call may also copy, or tell, what
 * others write. */
static struct kv_cost cost_of_command(const struct node *node, const struct client *client,
                                      const struct request *request, const struct kv_record *record)
{
    struct kv_cost cost;

    if (record->type != KV_RECORD_OP)
        return (struct kv_cost){
            .grown = record->type == KV_RECORD_DELETE ? 0 : kv_record_size(record),
            .longest = record->value_size,
        };
    if (node->waiting.collection == 0 && !kv_op_copies(record->op))
        return cost_of(node, client, request);
    const struct kv_in_flight in_flight = node_in_flight(node);
    kv_op_cost(node->kv, record->op, &in_flight, &cost);
    return cost;
}

/* A batch is applied in one turn, so its size is limited: by the number of commands, by their bytes,
 * and by their work. A large command forms its own batch, which is the next one as soon as all of it
 * is copied. */
static bool fits_batch(const struct node *node, const struct kv_record *record,
                       const struct kv_cost *cost)
{
    const struct node_waiting *waiting = &node->waiting;

    return waiting->commands == 0 ||
           (waiting->commands < NODE_ENTRY_COMMANDS_MAX &&
            waiting->size + kv_record_size(record) <= node->config->limits.batch_bytes &&
            waiting->work + cost->work <= KV_BATCH_WORK);
}

/* Whether a write waits at a limit that passes as entries commit. Redis's clients do not expect an
 * error there, and streams carry their requests. A write that goes alone is no overload, so it causes
 * no error either. Only one that gets no reply waits even while nothing commits. */
static bool waits_at_limit(const struct node *node, const struct client *client,
                           const struct request *request, size_t size)
{
    const uint64_t limit = node->config->limits.uncommitted_bytes;

    return request->noreply || request->may_be_held ||
           (!node->commits.are_stalled && (client_speaks_resp(client) || client_is_stream(client) ||
                                           size > limit || uncommitted_bytes(node) > limit));
}

/* Of the writes that are held, the one goes first whose connection was served longest ago. Otherwise
 * small ones would always take the room that a large one waits for. */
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

/* Returns why a write of this cost is refused whatever room there is; or NULL. */
static const char *why_too_much(const struct node *node, const struct kv_cost *cost)
{
    if (node_stalls_older(node, cost->work))
        return node_too_much_for_older + strlen("ERR ");
    if (cost->told > node_reply_max(node))
        return "the answer may be longer than half of ClientMemoryBytes: ask for less at a time";
    return NULL;
}

/* Whether a write that copies may not be taken by its bounds. Nobody knows what the entries of earlier
 * leaders bring to keys until they are applied. */
static bool is_unsure(const struct node *node, const struct kv_cost *cost)
{
    return cost->sources > 0 &&
           (node->applied_index < node->raft.term_start_index ||
            cost_ahead(node).grown + cost->grown > node->config->limits.store_bytes / UNSURE_PARTS);
}

/* For a write whose bounds are too high. If it would pass in the store as it is, it waits for the
 * writes under way: it is never refused for what they might do. Without any, `cost` becomes exact. */
static bool waits_for_others(const struct node *node, const struct kv_record *record,
                             struct kv_cost *cost)
{
    const bool is_alone =
        node->applied_index == node->raft.last_index && node->waiting.commands == 0;
    struct kv_cost exact = *cost;

    if (record->type == KV_RECORD_OP)
        kv_op_cost(node->kv, record->op, &(struct kv_in_flight){ .is_exact = true }, &exact);
    if (is_alone)
        *cost = exact;
    return !is_alone && !node->commits.are_stalled && why_too_much(node, &exact) == NULL &&
           fits_store(node, (struct kv_cost){ 0 }, &exact);
}

static enum client_verdict take_command(struct node *node, struct client *client,
                                        const struct request *request,
                                        const struct kv_record *record)
{
    bool is_large = node_is_large(record);
    enum reply_error error;

    /* A read of this connection that waits for a round to open would see this write. */
    if (!node_round_can_open(node) && client_outstanding(client) != 0)
        return CLIENT_LATER;
    if (node_awaits_room(node))
        return CLIENT_HELD;
    struct kv_cost cost = cost_of_command(node, client, request, record);
    if (!is_large && node_large_is_next(node))
        return node_scripts_hold_batch(node) ? CLIENT_HELD : CLIENT_NEXT_TURN;
    if (!is_large && !fits_batch(node, record, &cost))
        return node_scripts_hold_batch(node) ? CLIENT_HELD : CLIENT_FULL;
    if (cost.work > WORK_AHEAD_MAX / NODE_ENTRY_COMMANDS_MAX &&
        node->waiting.work_before > WORK_AHEAD_MAX)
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
            (void)hold_at_limit(node, client); /* it stays the next one */
        return CLIENT_NEXT_TURN;
    }
    if (is_large && node->waiting.commands > 0)
        return node_scripts_hold_batch(node) ? CLIENT_HELD : CLIENT_NEXT_TURN;
    if (node->commits.next_write == client_request_number(client))
        node->commits.next_write_ns = 0;
    node_wait_for_batch(node, client, request, record, &cost);
    if (record->type == KV_RECORD_OP)
        node_serve_behind(node, &request->op);
    return CLIENT_PENDING;
}

bool node_log_own(struct node *node, const struct kv_record *record, const char **no_space)
{
    const struct kv_in_flight in_flight = node_in_flight(node);
    const struct kv_cost no_cost = { 0 };
    const enum kv_opcode opcode = record->op->opcode;
    enum reply_error error;
    struct kv_cost cost;

    *no_space = NULL;
    kv_op_cost(node->kv, record->op, &in_flight, &cost);
    if (node->raft.role != RAFT_LEADER || node->raft.transfer_to != RAFT_NODE_NONE ||
        node_has_long_script(node) || !node_takes_ops(node) || node_awaits_room(node) ||
        node_large_is_next(node) || !fits_batch(node, record, &cost))
        return false;
    /* What is put back was in the store before, so it may exceed StoreBytes. */
    const bool puts_back = opcode == KV_OP_LPUSH || opcode == KV_OP_ZADD;
    const char *full = node_why_full(node, record, puts_back ? &no_cost : &cost, &error);
    if (full == NULL)
        node_add_own(node, record, &cost);
    else if (error == REPLY_NO_SPACE)
        *no_space = full;
    return full == NULL;
}

static enum client_verdict take_read(struct node *node, struct client *client,
                                     const struct request *request)
{
    if (node->commits.are_stalled && node->raft.commit_index < node->raft.term_start_index)
        return node_refuse(client, request, REPLY_UNAVAILABLE,
                           "this leader cannot commit the first entry of its term: the disks of a "
                           "majority are full or not responding",
                           &node->counters.unavailable);

    node_wait_for_round(node, client, request);
    return CLIENT_PENDING;
}

/* Another node asks for an index. If its question already confirms this leader, it is answered at
 * once. */
static enum client_verdict take_index(struct node *node, struct client *client,
                                      const struct request *request)
{
    uint32_t from = node_stream_from(client);
    struct raft_event event = { .type = RAFT_PEER_READS, .reader = { from, request->term } };

    if (request->term == 0 || from == node->self->id || client_outstanding(client) > 0 ||
        !node_answers_count(node, from))
        return take_read(node, client, request);
    node_step(node, &event, NULL);
    if (node->effects.read_index == 0)
        return take_read(node, client, request);
    node_tell_index(node, client, node->effects.read_index);
    client_answer(client, request, NULL);
    return CLIENT_ANSWERED;
}

static enum client_verdict take_call(struct node *node, struct client *client,
                                     const struct request *request)
{
    const struct kv_cost no_cost = { 0 };
    struct kv_record record;
    enum reply_error error;

    if (!kv_op_is_write(&request->op))
        return take_read(node, client, request);
    record = kv_record_of(&request->op);
    node_identify(client, &record);
    if (record.type != KV_RECORD_OP || node_takes_ops(node))
        return take_command(node, client, request, &record);
    /* The entry that raises the feature level before the first call needs space too. */
    const char *full = node_why_full(node, &record, &no_cost, &error);
    return full != NULL && error == REPLY_NO_SPACE
               ? node_refuse(client, request, error, full, &node->counters.no_space)
               : CLIENT_HELD;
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
        return SCRIPT_ANSWER_BYTES;
    request->cost = cost_of(node, client, request);
    uint64_t size = request->cost.told;
    if (request->cost.work > LONG_READ_WORK && !kv_op_is_write(&request->op)) {
        const uint64_t work = request->cost.work < CLIENT_READS_AT_ONCE_BYTES / BYTES_A_WORK
                                  ? request->cost.work * BYTES_A_WORK
                                  : CLIENT_READS_AT_ONCE_BYTES;
        size = work > size ? work : size;
    }
    return (uint32_t)(size < node_reply_max(node) ? size : node_reply_max(node));
}

/* Saves a snapshot of this node's store. Every node has its own, whatever its role. */
static enum client_verdict take_snapshot(struct node *node, struct client *client,
                                         const struct request *request)
{
    struct reply reply = { .type = REPLY_STORED };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    if (node->kv == NULL)
        return node_refuse(client, request, REPLY_UNAVAILABLE, "there is no data to save yet",
                           &node->counters.unavailable);
    reply.version = node_snapshot_ask(node);
    if (reply.version == 0)
        return node_refuse(client, request, REPLY_BUSY, "a snapshot is under way",
                           &node->counters.busy);
    return answer(client, request, &reply);
}

static enum client_verdict take_version(struct node *node, struct client *client,
                                        const struct request *request)
{
    const struct reply reply = { .type = REPLY_PRODUCT, .text = RAFTKV_VERSION };

    (void)node;
    return answer(client, request, &reply);
}

static enum client_verdict take_status(struct node *node, struct client *client,
                                       const struct request *request)
{
    struct reply reply = { .type = REPLY_STATUS };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    reply.text = node_status(node);
    return answer(client, request, &reply);
}

static enum client_verdict take_members(struct node *node, struct client *client,
                                        const struct request *request)
{
    struct reply reply = { .type = REPLY_MEMBERS, .version = node->self->id };

    if (client_outstanding(client) != 0)
        return CLIENT_LATER;
    reply.text = node_members_text(node);
    return answer(client, request, &reply);
}

/* The functions that handle requests. */
static const struct {
    enum client_verdict (*take)(struct node *node, struct client *client,
                                const struct request *request);
    bool is_leaders; /* only the leader handles it; other nodes forward it or name the leader */
} requests[] = {
    [REQUEST_OP] = { take_call, true },
    [REQUEST_INDEX] = { take_index, true },
    [REQUEST_SCRIPT] = { node_take_script, true },
    [REQUEST_SCRIPTS] = { node_take_scripts, false },
    [REQUEST_WAIT] = { node_take_wait, false },
    [REQUEST_STATUS] = { take_status, false },
    [REQUEST_VERSION] = { take_version, false },
    [REQUEST_SNAPSHOT] = { take_snapshot, false },
    [REQUEST_MEMBERS] = { take_members, false },
    [REQUEST_MEMBER_ADD] = { node_take_change, true },
    [REQUEST_MEMBER_PROMOTE] = { node_take_change, true },
    [REQUEST_MEMBER_REMOVE] = { node_take_change, true },
    [REQUEST_MEMBER_REPLACE] = { node_take_change, true },
    [REQUEST_TRANSFER] = { node_take_transfer, true },
    [REQUEST_SNAPSHOT_SAVE] = { node_take_backup, false },
};

/* Returns false if another part has requests of this connection. */
static bool may_hold(struct client *client, enum node_holder holder)
{
    if (client_outstanding(client) > 0 && client_holder(client) != holder)
        return false;
    client_set_holder(client, (uint8_t)holder);
    return true;
}

/* Handles a request on a node that does not lead. Clients that speak RESP do not notice it. In the
 * text protocol, the answer names the leader. */
static enum client_verdict pass_on(struct node *node, struct client *client,
                                   const struct request *request)
{
    if (client_is_stream(client))
        return CLIENT_HELD; /* the stream ends soon, and the request goes to the next leader */
    if (script_is_kill(request))
        return client_outstanding(client) == 0 ? node_forward_kill(node, client, request)
                                               : CLIENT_LATER;
    if (request->type == REQUEST_SCRIPT)
        return may_hold(client, HOLDER_LEADER_SCRIPTS) ? node_forward_request(node, client, request)
                                                       : CLIENT_LATER;
    if ((!node_serves(node, client) && !request->is_for_this_node) ||
        request->type != REQUEST_OP) /* operators must connect to the leader */
        return refuse_as_no_leader(node, client, request);
    bool follows_one = client_outstanding(client) > 0 && client_holder(client) == HOLDER_LEADER;
    bool is_for_leader = kv_op_is_write(&request->op) ||
                         (!request->is_for_this_node &&
                          (follows_one || node->kv == NULL || node_reads_are_late(node)));
    if (!may_hold(client, is_for_leader ? HOLDER_LEADER : HOLDER_STORE))
        return CLIENT_LATER;
    return is_for_leader ? node_forward_request(node, client, request)
                         : node_read_here(node, client, request);
}

uint64_t node_reply_max(const struct node *node)
{
    const struct config_limits *limits = &node->config->limits;
    const uint64_t half = limits->client_memory_bytes / 2;
    const uint64_t most = half < ANSWER_BYTES_MAX ? half : ANSWER_BYTES_MAX;

    return most > limits->output_bytes ? most : limits->output_bytes;
}

static bool is_too_much(const struct node *node, const struct kv_op *op)
{
    struct kv_in_flight in_flight = node_in_flight(node);
    struct kv_cost cost;

    in_flight.collection = 0; /* a wait is served when its key has been written */
    kv_op_cost(node->kv, op, &in_flight, &cost);
    return why_too_much(node, &cost) != NULL || cost.work > KV_WORK_MAX / 2;
}

/* In a client's place, Redis asks for so many entries of a stream. */
#define ENTRIES_AT_ONCE 1000

void node_ask_for_less(const struct node *node, struct kv_op *op)
{
    const bool is_read = op->opcode == KV_OP_XREAD || op->opcode == KV_OP_XREADGROUP;
    int64_t *count = &op->numbers[is_read ? 0 : 1];

    while ((*count > 1 || (is_read && *count == 0)) && is_too_much(node, op))
        *count = *count == 0 ? ENTRIES_AT_ONCE : *count / 2;
}

/* The bounds of a transaction may be too high even while nothing is under way, since its calls follow
 * each other. Then it is run as a program, where each is measured in the state that it finds. */
static bool needs_draft(const struct node *node, const struct client *client,
                        const struct request *request)
{
    if (request->type != REQUEST_OP || request->op.opcode != KV_OP_MULTI || node->kv == NULL)
        return false;
    const struct kv_cost cost = cost_of(node, client, request);
    return why_too_much(node, &cost) != NULL ||
           (cost.collection > 0 && node->raft.role == RAFT_LEADER &&
            !fits_store(node, (struct kv_cost){ 0 }, &cost));
}

enum client_verdict node_on_request(void *context, struct client *client,
                                    const struct request *request)
{
    struct node *node = context;
    struct request resolved;
    bool leads = node->raft.role == RAFT_LEADER && node->raft.transfer_to == RAFT_NODE_NONE;

    if (request->freezes || request->is_frozen)
        return node_take_frozen(node, client, request);
    if (leads && requests[request->type].is_leaders && request->type != REQUEST_INDEX &&
        node_awaits_users(node))
        return CLIENT_HELD;
    if (leads && node->long_script.ops.count > 0 && node_is_behind_script(request))
        return node_wait_behind_script(node, client, request);
    if (client_is_stream(client) && request->type != REQUEST_INDEX &&
        !node_has_rights(node, request->acl_hash))
        return node_tell_error(client, request, node_lost_rights);
    if (request->type == REQUEST_SCRIPT && !client_is_stream(client)) {
        const char *error = node_resolve_scripts(node, request, &resolved);
        if (error != NULL)
            return node_tell_error(client, request, error);
        request = &resolved;
    }
    if (needs_draft(node, client, request)) {
        resolved = *request;
        resolved.type = REQUEST_SCRIPT;
        request = &resolved;
    }
    if (requests[request->type].is_leaders) {
        if (!leads)
            return pass_on(node, client, request);
        if (!may_hold(client, request->type == REQUEST_SCRIPT ? HOLDER_SCRIPTS : HOLDER_LOG))
            return CLIENT_LATER; /* it has requests from before this node led */
    }
    return requests[request->type].take(node, client, request);
}
